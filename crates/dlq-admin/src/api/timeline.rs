//! What has happened to the bridge in the past: its incidents, and its counts over time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use bridge_core::{BindingKey, Timestamp};
use bridge_runtime::{ConditionType, Severity, TrailQuery};
use bridge_trail::{FoundIncidents, GapCause, Incident, MessageCounts, Trail, TrailGap};
use tokio::time::timeout;

use super::messages::hints;
use super::selection::invalid;
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{Json, Query, count, instant};
use crate::types::{HistoryView, IncidentList, IncidentView, MAX_PAGE_SIZE, PointView};

/// The default of `limit`.
const DEFAULT_INCIDENTS: u64 = 100;
/// How many incidents a search for messages names, and how long it waits for them.
const INCIDENTS_OF_A_SEARCH: usize = 10;
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);
/// From how many of the latest incidents a search chooses them.
const CANDIDATES: usize = 1_000;
/// The incidents in which messages were lost.
const LOSSES: [ConditionType; 5] = [
    ConditionType::SourceLoss,
    ConditionType::DestinationLoss,
    ConditionType::MessagesDropped,
    ConditionType::MessagesUnrouted,
    ConditionType::StoreDamaged,
];
/// The default period of the history.
const DEFAULT_HISTORY: Duration = Duration::from_hours(6);
/// A longer period gets points for several minutes each.
const MAX_POINTS: u64 = 1_440;
const MINUTE_MILLIS: u64 = 60_000;

/// List the incidents that overlap a period: each condition with its beginning and its end, and the times in which
/// the bridge did not run. They last as long as the trail. The one that began last comes first.
#[utoipa::path(
    get, path = "/api/v1/incidents", tag = "state", operation_id = "incidents",
    params(
        ("since" = Option<String>, Query, example = "12h",
         description = "The beginning of the period, as a time (RFC 3339) or an age; that of the trail by default"),
        ("until" = Option<String>, Query, description = "The end of the period; now by default"),
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000,
         description = "The largest number of incidents; 100 by default"),
    ),
    responses(
        (status = 200, description = "The incidents", body = IncidentList),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn incidents(
    State(app): State<Arc<AppState>>,
    _: Principal,
    mut query: Query,
) -> Result<Json<IncidentList>, Problem> {
    let (since, until) = period(&mut query, app.clock.wall())?;
    let limit = query.take("limit", count(1, MAX_PAGE_SIZE))?;
    let limit = usize::try_from(limit.unwrap_or(DEFAULT_INCIDENTS)).unwrap_or(usize::MAX);
    query.end()?;
    let clock = app.clock.history().clone();
    let read = move |trail: &Trail| {
        let found = trail.incidents(&clock, &|it| it.overlaps(since, until), limit)?;
        let gaps = gaps(trail, &found, (since, until))?;
        Ok((found, gaps))
    };
    app.auditor.flush().await;
    let (found, gaps) = app.read_trail(read).await?;
    Ok(Json(IncidentList {
        items: found.incidents.into_iter().map(Into::into).collect(),
        more: found.has_more,
        gaps,
    }))
}

/// Count the messages of each minute of a period. The counts last as long as the trail. A period of more than a day
/// has one point for several minutes. The present minute has no point yet.
#[utoipa::path(
    get, path = "/api/v1/history", tag = "state", operation_id = "history",
    params(
        ("since" = Option<String>, Query, example = "12h",
         description = "The beginning of the period, as a time (RFC 3339) or an age; six hours before its end by default"),
        ("until" = Option<String>, Query, description = "The end of the period; now by default"),
    ),
    responses(
        (status = 200, description = "The counts", body = HistoryView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn history(
    State(app): State<Arc<AppState>>,
    _: Principal,
    mut query: Query,
) -> Result<Json<HistoryView>, Problem> {
    let now = app.clock.wall();
    let (since, until) = period(&mut query, now)?;
    query.end()?;
    let until = until.map_or(now, |until| until.min(now));
    let since = since.unwrap_or(until.before(DEFAULT_HISTORY));
    let clock = app.clock.history().clone();
    let read = move |trail: &Trail| {
        let minute_of = |time: Timestamp| time.as_millis() / MINUTE_MILLIS;
        let end = minute_of(until);
        let first = trail.begins().map_or(end, |it| minute_of(it.max(since)));
        let step = end.saturating_sub(first).div_ceil(MAX_POINTS).max(1);
        let start_of = |minute: u64| Timestamp::from_millis(minute * MINUTE_MILLIS);
        let mut counted = BTreeMap::<_, MessageCounts>::new();
        trail.visit_minutes(start_of(first), &clock, &mut |at, replica, counts| {
            let minute = minute_of(at);
            if minute < end {
                let point = minute - (minute - first) % step;
                counted.entry((point, replica)).or_default().extend(&counts);
            }
        })?;
        let points = (first..end).step_by(usize::try_from(step).unwrap_or(usize::MAX));
        let point = |minute| {
            let mut sum = MessageCounts::default();
            for (_, counts) in counted.range((minute, None)..(minute + 1, None)) {
                sum.add(counts);
            }
            PointView::of(start_of(minute), sum)
        };
        let gaps = trail.gaps(Some(since), Some(until))?.gaps;
        Ok(HistoryView {
            step_seconds: step * 60,
            points: points.map(point).collect(),
            gaps: hints::describe_periods(&gaps, |_| true, TrailGap::in_history),
        })
    };
    app.auditor.flush().await;
    Ok(Json(app.read_trail(read).await?))
}

/// The incidents that may explain what a search for messages has found, or has not found. They lie in the
/// period of the search. If that has no beginning, it begins with the `earliest` message that was found.
pub(super) async fn of_search(
    app: &AppState,
    which: &TrailQuery,
    earliest: Option<Timestamp>,
) -> Result<Vec<IncidentView>, Problem> {
    let (which, since) = (which.clone(), which.begins().or(earliest));
    let read = app.read_trail(move |trail| {
        let is_own = |name: &String| {
            let binding = name.parse::<BindingKey>();
            binding.is_ok_and(|it| which.matches_recorded_binding(&it))
        };
        // The gaps of the search already name each kill.
        let is_wanted = |it: &Incident| {
            it.overlaps(since, which.until)
                && it.severity != Severity::Info.as_str()
                && !it.kind.ends_with("_killed")
                && (it.bindings.is_empty() || it.bindings.iter().any(is_own))
        };
        trail.incidents(&which.clock, &is_wanted, CANDIDATES)
    });
    let late = |_| Problem::new(ProblemKind::StoreUnavailable, "the trail is slow");
    let found = timeout(SEARCH_TIMEOUT, read).await.map_err(late)??;
    let chosen = losses_first(found.incidents).into_iter();
    Ok(chosen.map(Into::into).collect())
}

/// The incidents that a search names. `incidents` begins with the latest one. A loss comes before all others,
/// because a bad line makes so many incidents that they would hide it.
fn losses_first(mut incidents: Vec<Incident>) -> Vec<Incident> {
    incidents.sort_by_key(|it| LOSSES.iter().all(|loss| loss.as_str() != it.kind));
    incidents.truncate(INCIDENTS_OF_A_SEARCH);
    incidents
}

fn period(
    query: &mut Query,
    now: Timestamp,
) -> Result<(Option<Timestamp>, Option<Timestamp>), Problem> {
    let since = query.take("since", |text| instant(text, now))?;
    let until = query.take("until", |text| instant(text, now))?;
    if since.zip(until).is_some_and(|(since, until)| until < since) {
        return Err(invalid("until", "it is before `since`"));
    }
    Ok((since, until))
}

/// Why incidents of this period may be missing.
fn gaps(
    trail: &Trail,
    found: &FoundIncidents,
    (since, until): (Option<Timestamp>, Option<Timestamp>),
) -> std::io::Result<Vec<String>> {
    if trail.is_off() {
        let gap = "only the log has the incidents, because the trail is off or could not be opened";
        return Ok(vec![gap.to_owned()]);
    }
    let missing = trail.gaps(since, until)?;
    // The other gaps are incidents themselves.
    let mut gaps = hints::periods(&missing.gaps, |cause| {
        !matches!(
            cause,
            GapCause::Stopped | GapCause::Killed | GapCause::SilentReplica(_)
        )
    });
    if found.is_damaged || missing.is_incomplete || trail.has_unreported_loss() {
        let gap = "incidents may be missing, because some records of the trail are damaged or could not be written: the log of the bridge has them";
        gaps.push(gap.to_owned());
    }
    Ok(gaps)
}

impl PointView {
    fn of(at: Timestamp, counts: MessageCounts) -> Self {
        Self {
            at: at.to_string(),
            received: counts.received,
            filtered: counts.filtered,
            delivered: counts.delivered,
            dropped: counts.dropped,
            dead_lettered: counts.dead_lettered,
            queued: counts.queued,
            deferred: counts.deferred,
            dead_letters: counts.dead_letters,
        }
    }
}

impl From<Incident> for IncidentView {
    fn from(incident: Incident) -> Self {
        let time = match incident.until {
            Some(until) => format!("from {} to {until}", incident.since),
            None => format!("since {}", incident.since),
        };
        let place = (incident.replica.as_ref()).map(|name| format!(" at replica {name}"));
        let cause = incident.cause.as_ref().map(|cause| format!(": {cause}"));
        let mut kinds = ConditionType::ALL.iter();
        let kind = kinds.find(|it| it.as_str() == incident.kind);
        Self {
            text: format!(
                "{time}{}: {}{}",
                place.unwrap_or_default(),
                incident.summary,
                cause.unwrap_or_default()
            ),
            remedy: kind.map(|it| it.remedy().to_owned()),
            kind: incident.kind,
            severity: incident.severity,
            since: incident.since.to_string(),
            until: incident.until.map(|until| until.to_string()),
            summary: incident.summary,
            cause: incident.cause,
            sessions: incident.sessions,
            bindings: incident.bindings,
            replica: incident.replica,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_names_an_old_loss_before_many_later_outages() {
        let incident = |number| Incident {
            kind: if number == 3 {
                "source_loss"
            } else {
                "destination_down"
            }
            .to_owned(),
            severity: "warning".to_owned(),
            since: Timestamp::from_millis(number),
            until: None,
            summary: String::new(),
            cause: None,
            sessions: Vec::new(),
            bindings: Vec::new(),
            replica: None,
        };
        let named = losses_first((0..30).rev().map(incident).collect());
        let numbers: Vec<_> = named.iter().map(|it| it.since.as_millis()).collect();
        assert_eq!(numbers, [3, 29, 28, 27, 26, 25, 24, 23, 22, 21]);
    }
}
