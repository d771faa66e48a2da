//! Finds messages, and retries or gives up waiting ones.

mod hints;
mod view;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use bridge_core::MessageId;
use bridge_runtime::{
    EntryId, FindCursor, MessageFilter, MessageState, Outcome, RedriveVerdict, TrailQuery,
};
use serde::Deserialize;
use utoipa::IntoParams;

use self::view::{GivenUpView, MessagePage, MessageWhole, TriedView};
use super::dead_letters::change::status;
use super::dead_letters::failed;
use super::dead_letters::filter::{read, topics};
use crate::admin::App;
use crate::audit::Act;
use crate::auth::Who;
use crate::problem::{Kind, Problem, ProblemDetails};
use crate::request::{Json, Path, Query, count, instant, name};

/// The default size of a page.
const PAGE: u64 = 100;
/// The largest page.
const LARGEST_PAGE: u64 = 1_000;
/// The longest time to wait for the result of a try, in seconds.
const LONGEST_WAIT: u64 = 60;

/// Selects messages. Each field narrows the search.
#[derive(Debug, Clone, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Wanted {
    /// A topic filter that matches the topic at the source or at the destination.
    #[param(example = "sensors/+/temperature")]
    topic: Option<String>,
    /// A text that the topic at the source or at the destination contains.
    contains: Option<String>,
    /// The id of the message. This also finds messages that were redriven from it.
    id: Option<String>,
    /// The name of the route.
    route: Option<String>,
    /// The name of the binding.
    binding: Option<String>,
    /// Received at this time (RFC 3339) or later. An age also works: `90s`, `15m`, `2h`, `7d`.
    since: Option<String>,
    /// Received before this time, or longer ago than this age.
    until: Option<String>,
    /// `in_progress`, `queued`, `deferred`, `dead_letter`, `delivered` or `dropped`.
    state: Option<String>,
}

impl Wanted {
    fn take(query: &mut Query) -> Result<Self, Problem> {
        let mut text = |name| query.take(name, |text| Ok(text.to_owned()));
        Ok(Self {
            topic: text("topic")?,
            contains: text("contains")?,
            id: text("id")?,
            route: text("route")?,
            binding: text("binding")?,
            since: text("since")?,
            until: text("until")?,
            state: text("state")?,
        })
    }

    fn checked(&self, app: &App) -> Result<MessageFilter, Problem> {
        let now = app.clock.wall();
        Ok(MessageFilter {
            which: TrailQuery {
                topics: topics(self.topic.as_ref(), self.contains.as_ref())?,
                ids: read("id", self.id.as_ref(), |text| {
                    text.parse::<MessageId>().map_err(|error| error.to_string())
                })?
                .into_iter()
                .collect(),
                route: read("route", self.route.as_ref(), name)?,
                binding: read("binding", self.binding.as_ref(), name)?,
                since: read("since", self.since.as_ref(), |text| instant(text, now))?,
                until: read("until", self.until.as_ref(), |text| instant(text, now))?,
                ..TrailQuery::default()
            },
            state: read("state", self.state.as_ref(), MessageState::parse)?,
        })
    }
}

/// Find messages at each of their bindings. The waiting messages come first, and then those that
/// have left the bridge, the latest first.
#[utoipa::path(
    get, path = "/api/v1/messages", tag = "messages", operation_id = "find",
    params(
        Wanted,
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000,
         description = "The largest number of entries on the page; 100 by default"),
        ("cursor" = Option<String>, Query,
         description = "The `next` of the previous page"),
    ),
    responses(
        (status = 200, description = "One page", body = MessagePage),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    _: Who,
    mut query: Query,
) -> Result<Json<MessagePage>, Problem> {
    let filter = Wanted::take(&mut query)?.checked(&app)?;
    let limit = query.take("limit", count(1, LARGEST_PAGE))?.unwrap_or(PAGE);
    let cursor = query.take("cursor", |text| {
        let cursor = text.parse::<FindCursor>();
        cursor.map_err(|error| error.to_string())
    })?;
    query.end()?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let page = app.control.find(&filter, limit, cursor.as_ref()).await;
    let page = page.map_err(failed)?;
    let hints = if page.messages.is_empty() {
        hints::hints(&page, &filter, &*app.observed)
    } else {
        Vec::new()
    };
    Ok(Json(MessagePage::of(page, hints)))
}

/// Show one queued or deferred message with its payload. The audit log records that it was read.
#[utoipa::path(
    get, path = "/api/v1/messages/{entry}", tag = "messages", operation_id = "show_message",
    params(("entry" = String, Path, description = "The `entry` from a search",
            example = "telemetry~cloud~4711")),
    responses(
        (status = 200, description = "The message", body = MessageWhole),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    who: Who,
    Path(id): Path<String>,
    query: Query,
) -> Result<Json<MessageWhole>, Problem> {
    query.end()?;
    let id = entry(&id)?;
    let act = Act::new(&who, "read", &id);
    let found = app.control.waiting(&id).await.map_err(failed);
    let found = match found {
        Ok(None) => Err(not_there(&app, &id).await),
        Ok(Some(found)) => Ok(found),
        Err(problem) => Err(problem),
    };
    act.ended(if found.is_ok() {
        "shown"
    } else {
        "nothing was shown"
    });
    let (found, stored) = found?;
    Ok(Json(MessageWhole::of(found, &stored)))
}

/// Try to send a waiting message now. If it waits behind other messages, the bridge tries these:
/// the first message of the queue, or the older deferred messages of the same topic.
///
/// The status is 200 if the message was delivered. It is 207 if the message was refused or dropped,
/// or still waits.
#[utoipa::path(
    post, path = "/api/v1/messages/{entry}/try", tag = "messages", operation_id = "try_message",
    params(
        ("entry" = String, Path, description = "The `entry` from a search"),
        ("wait" = Option<u64>, Query, maximum = 60,
         description = "How many seconds to wait for the result; 5 by default"),
    ),
    responses(
        (status = 200, description = "It was delivered", body = TriedView),
        (status = 207, description = "It was refused or dropped, or still waits", body = TriedView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn try_now(
    State(app): State<Arc<App>>,
    who: Who,
    Path(id): Path<String>,
    mut query: Query,
) -> Result<Response, Problem> {
    let wait = query.take("wait", count(0, LONGEST_WAIT))?.unwrap_or(5);
    query.end()?;
    let id = entry(&id)?;
    let act = Act::new(&who, "try", &id);
    let verdict = app.control.try_now(&id, Duration::from_secs(wait)).await;
    let verdict = match verdict.map_err(failed) {
        Ok(None) => Err(not_there(&app, &id).await),
        Ok(Some(verdict)) => Ok(verdict),
        Err(problem) => Err(problem),
    };
    match &verdict {
        Ok(verdict) => act.ended(verdict.as_str()),
        Err(_) => act.ended("nothing was tried"),
    }
    let verdict = verdict?;
    // If the message still waits, the answer also says where.
    let waits = match verdict {
        RedriveVerdict::Queued | RedriveVerdict::Deferred => {
            app.control.waiting(&id).await.map_err(failed)?
        }
        _ => None,
    };
    let code = status(verdict == RedriveVerdict::Delivered);
    Ok((
        code,
        Json(TriedView::of(&id, &verdict, waits.map(|(found, _)| found))),
    )
        .into_response())
}

/// Give up a waiting message: it becomes a dead letter, which can be redriven.
#[utoipa::path(
    post, path = "/api/v1/messages/{entry}/give-up", tag = "messages", operation_id = "give_up_message",
    params(("entry" = String, Path, description = "The `entry` from a search")),
    responses(
        (status = 200, description = "It is a dead letter", body = GivenUpView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn give_up(
    State(app): State<Arc<App>>,
    who: Who,
    Path(id): Path<String>,
    query: Query,
) -> Result<Response, Problem> {
    query.end()?;
    let id = entry(&id)?;
    let mut act = Act::new(&who, "give up", &id).begins();
    let control = app.control.clone();
    let letter = id.clone();
    let outcome = app.act(async move {
        let outcome = control.give_up(&letter).await;
        match &outcome {
            Ok(outcome) => act.ended(outcome.as_str()),
            Err(error) => act.ended(error),
        }
        outcome.map_err(failed)
    });
    let refused = |kind, why: &dyn Display| Err(Problem::new(kind, why.to_string()));
    match outcome.await? {
        Outcome::GivenUp => {
            let view = GivenUpView {
                dead_letter: id.to_string(),
            };
            Ok((StatusCode::OK, Json(view)).into_response())
        }
        Outcome::BeingSent => refused(
            Kind::BeingSent,
            &"the message is being sent right now; search again to see what became of it",
        ),
        Outcome::DeadLettersFull => refused(
            Kind::QueueFull,
            &"there is no room for more dead letters at this binding",
        ),
        Outcome::Unanswered => refused(
            Kind::StoreUnavailable,
            &"the store did not answer in time; search again to see what became of the message",
        ),
        _ => Err(not_there(&app, &id).await),
    }
}

fn entry(text: &str) -> Result<EntryId, Problem> {
    text.parse().map_err(|_| {
        Problem::not_found("no message with this id waits here: use the `entry` from a search")
    })
}

async fn not_there(app: &App, id: &EntryId) -> Problem {
    Problem::not_found(match app.control.get(id).await {
        Ok(Some(_)) => "it is a dead letter, which `mqtt-bridge dead-letters` can show and redrive",
        _ => "the message no longer waits there; search again to see what became of it",
    })
}
