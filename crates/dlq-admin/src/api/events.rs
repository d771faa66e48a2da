//! The rates of the last hours, and the latest events of the log.

use std::sync::Arc;

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;

use crate::app::AppState;
use crate::auth::Principal;
use crate::bridge::LogEvent;
use crate::history::{Point, STEP};
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Json, Query};
use crate::types::List;

/// The last hours of the bridge.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HistoryView {
    /// The time between two points.
    step_seconds: u64,
    /// The oldest first; six hours at most.
    points: Vec<PointView>,
}

/// The sums over all bindings at one moment.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PointView {
    #[schema(format = DateTime)]
    at: String,
    /// Messages per second since the previous point.
    received: f64,
    /// Messages per second since the previous point.
    delivered: f64,
    /// Messages in the queues.
    queued: u64,
    /// Deferred messages.
    deferred: u64,
    /// Dead letters.
    dead_letters: u64,
}

/// An event of the log.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct EventView {
    #[schema(format = DateTime)]
    at: String,
    /// `error`, `warn` or `info`.
    level: &'static str,
    /// The name of the event, as in the log.
    #[schema(example = "session_connection_lost")]
    event: String,
    /// What has happened.
    text: String,
}

/// Show the rates, queues and dead letters of the last hours.
#[utoipa::path(
    get, path = "/api/v1/history", tag = "state", operation_id = "history",
    responses(
        (status = 200, description = "The last hours", body = HistoryView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn history(
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<HistoryView>, Problem> {
    query.end()?;
    let points = app.history().points().map(PointView::from).collect();
    Ok(Json(HistoryView {
        step_seconds: STEP.as_secs(),
        points,
    }))
}

/// Show the latest events of the log, the newest first; 200 at most.
#[utoipa::path(
    get, path = "/api/v1/events", tag = "state", operation_id = "events",
    responses(
        (status = 200, description = "The events", body = List<EventView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn events(
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<List<EventView>>, Problem> {
    query.end()?;
    let events = app.bridge.events().into_iter().rev();
    Ok(Json(List {
        items: events.map(Into::into).collect(),
    }))
}

impl From<&Point> for PointView {
    fn from(point: &Point) -> Self {
        Self {
            at: point.at.to_string(),
            received: point.received,
            delivered: point.delivered,
            queued: point.queued,
            deferred: point.deferred,
            dead_letters: point.dead_letters,
        }
    }
}

impl From<LogEvent> for EventView {
    fn from(event: LogEvent) -> Self {
        Self {
            at: event.at.to_string(),
            level: event.level,
            event: event.event,
            text: event.text,
        }
    }
}
