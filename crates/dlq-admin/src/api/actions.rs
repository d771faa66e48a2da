//! Lists who did what.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use axum::extract::State;
use bridge_core::Timestamp;
use bridge_trail::{GapCause, OperatorAction, Trail};

use super::messages::hints;
use super::selection::{invalid, read};
use crate::app::AppState;
use crate::audit::ACTIONS;
use crate::auth::{PASSED_ON, Principal};
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Json, Query, count, instant};
use crate::types::{ActionPage, ActionQuery, ActionView, MAX_PAGE_SIZE};

/// The default size of a page.
const DEFAULT_PAGE_SIZE: u64 = 100;
/// List who did what, the newest first: every change, and every reading of payloads.
#[utoipa::path(
    get, path = "/api/v1/actions", tag = "actions", operation_id = "actions",
    params(
        ActionQuery,
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000,
         description = "The largest number of actions on the page; 100 by default"),
        ("cursor" = Option<String>, Query, description = "The `next` of the previous page"),
    ),
    responses(
        (status = 200, description = "One page", body = ActionPage),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    _: Principal,
    mut query: Query,
) -> Result<Json<ActionPage>, Problem> {
    let mut text = |name| query.take(name, str::parse::<String>);
    let asked = ActionQuery {
        who: text("who")?,
        action: text("action")?,
        entry: text("entry")?,
        id: text("id")?,
        since: text("since")?,
        until: text("until")?,
    };
    let cursor = text("cursor")?;
    let limit = query.take("limit", count(1, MAX_PAGE_SIZE))?;
    let limit = usize::try_from(limit.unwrap_or(DEFAULT_PAGE_SIZE)).unwrap_or(usize::MAX);
    query.end()?;
    if asked
        .action
        .as_deref()
        .is_some_and(|it| !ACTIONS.contains(&it))
    {
        return Err(invalid(
            "action",
            &format!("it must be one of: {}", ACTIONS.join(", ")),
        ));
    }
    let time = |text: &str| instant(text, app.clock.wall());
    let since = read("since", asked.since.as_ref(), time)?;
    let until = read("until", asked.until.as_ref(), time)?;
    if until.is_some() && since > until {
        return Err(invalid("until", "it is before `since`"));
    }
    let is_complete = app.auditor.flush().await;
    let found =
        app.read_trail(move |trail| Ok((trail.actions(since)?, gaps(trail, since, until)?)));
    let (recorded, mut gaps) = found.await?;
    let mut actions = recorded.actions;
    if recorded.is_damaged {
        let gap = "actions or their outcomes may be missing, because the trail or a file of an offline command is damaged: `mqtt-bridge trail verify` says more";
        gaps.push(gap.to_owned());
    }
    if !is_complete {
        let gap = "the newest actions may not be in the trail yet: the log of the bridge has them";
        gaps.push(gap.to_owned());
    }
    // An id begins with its time, so the ids have the order of the list.
    actions.retain(|action| {
        asked.matches(action)
            && since.is_none_or(|since| action.at >= since)
            && until.is_none_or(|until| action.at < until)
            && cursor.as_ref().is_none_or(|cursor| action.id < *cursor)
    });
    let has_more = actions.len() > limit;
    actions.truncate(limit);
    let next = actions.last().filter(|_| has_more).map(|it| it.id.clone());
    let items = actions.into_iter().map(|it| view(it, asked.id.is_some()));
    let items = items.collect();
    Ok(Json(ActionPage { items, next, gaps }))
}

/// Why actions of this period may be missing.
fn gaps(
    trail: &Trail,
    since: Option<Timestamp>,
    until: Option<Timestamp>,
) -> io::Result<Vec<String>> {
    if trail.is_off() {
        let gap = "only the log has the actions, because the trail is off or could not be opened";
        return Ok(vec![gap.to_owned()]);
    }
    let found = trail.gaps(since, until)?;
    let mut gaps = hints::periods(&found.gaps, |cause| *cause != GapCause::Stopped);
    if found.is_incomplete || trail.has_unreported_loss() {
        let gap = "actions may be missing, because some records of the trail could not be written: the log of the bridge has them";
        gaps.push(gap.to_owned());
    }
    Ok(gaps)
}

impl ActionQuery {
    fn matches(&self, action: &OperatorAction) -> bool {
        let is = |asked: &Option<String>, value: &str| asked.as_ref().is_none_or(|it| it == value);
        let concerns = |entry: &String| {
            let is_named = |id| action.groups_of(&id).next().is_some();
            action.what == *entry || entry.parse().is_ok_and(is_named)
        };
        // The command line and the page show the name with this remark.
        let offline = self
            .who
            .as_ref()
            .and_then(|who| who.strip_suffix(" (offline)"));
        let name = &action.actor.name;
        (is(&self.who, name)
            || is(&self.who, name.trim_end_matches(PASSED_ON))
            || (action.actor.offline && offline == Some(name.as_str())))
            && is(&self.action, &action.action)
            && is(&self.id, &action.id)
            && self.entry.as_ref().is_none_or(concerns)
    }
}

fn view(action: OperatorAction, with_entries: bool) -> ActionView {
    let mut entries = BTreeMap::<_, Vec<_>>::new();
    for group in action.entries.iter().filter(|_| with_entries) {
        entries
            .entry(group.outcome.clone())
            .or_default()
            .extend(group.ids());
    }
    ActionView {
        id: action.id,
        at: action.at.to_string(),
        who: action.actor.name,
        via: action.actor.via,
        offline: action.actor.offline,
        role: action.actor.role,
        peer: action.actor.peer,
        action: action.action,
        what: action.what,
        ended: action.ended.as_ref().map(|end| end.at.to_string()),
        outcome: action.ended.map(|end| end.outcome),
        entries,
    }
}
