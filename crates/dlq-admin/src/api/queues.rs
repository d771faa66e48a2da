//! Queues without a binding: gives them to another binding, or purges them.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::Response;
use bridge_control::{ControlError, DeadLetterFilter, JobKind};
use bridge_core::BindingKey;

use super::jobs;
use super::replicas::synchronize_now;
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, Path, Query};
use crate::types::{JobView, PurgeRequest, ReassignRequest, ReassignResponse};

/// Give the waiting messages and the dead letters of an orphaned queue to another binding.
///
/// That binding sends them with its own settings, among its own messages in the order of arrival.
/// The status is 409 if the configuration of this replica or of another one has the binding.
#[utoipa::path(
    post, path = "/api/v1/queues/{route}/{binding}/reassign", tag = "delivery",
    operation_id = "reassign", request_body = ReassignRequest,
    params(("route" = String, Path), ("binding" = String, Path)),
    responses(
        (status = 200, description = "The other binding has the messages", body = ReassignResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn reassign(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(path): Path<(String, String)>,
    query: Query,
    request: Request,
) -> Result<Json<ReassignResponse>, Problem> {
    query.end()?;
    let input: ReassignRequest = request::json(request).await?;
    let from = unused_by_others(&app, &path).await?;
    let to = input.to.parse::<BindingKey>().ok();
    let to = to.filter(|to| app.bridge.described().binding(to).is_some());
    let to = to.ok_or_else(|| {
        let detail = "the configuration has no such binding; write it as route/binding";
        Problem::new(ProblemKind::Invalid, detail).field("to")
    })?;
    let record = app.audit(&who, "reassign", format!("queue {from} to {to}"));
    let control = app.control.clone();
    let moved = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let moved = control.move_queue(&from, &to).await;
        moved.inspect_err(|error| act.ended(error))?;
        act.ended("done");
        Ok(ReassignResponse {
            from: from.to_string(),
            to: to.to_string(),
        })
    });
    moved.await.map(Json)
}

/// Delete the waiting messages and the dead letters of an orphaned queue. They cannot be restored.
///
/// If replicas share their queue, the job deletes the messages that wait at this replica, and the
/// dead letters of all. The status is 409 if the configuration of this replica or of another one has
/// the binding.
#[utoipa::path(
    post, path = "/api/v1/queues/{route}/{binding}/purge", tag = "delivery",
    operation_id = "purge", request_body = PurgeRequest,
    params(("route" = String, Path), ("binding" = String, Path)),
    responses(
        (status = 202, description = "A job has begun", body = JobView),
        (status = "default", description = "An error: nothing was changed", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn purge(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(path): Path<(String, String)>,
    query: Query,
    request: Request,
) -> Result<Response, Problem> {
    query.end()?;
    let input: PurgeRequest = request::json(request).await?;
    let key = unused_by_others(&app, &path).await?;
    if !input.confirm {
        let detail = "purged messages cannot be restored: set `confirm` to true";
        return Err(Problem::new(ProblemKind::ConfirmationNeeded, detail).field("confirm"));
    }
    jobs::begin(&app, &who, JobKind::Purge, DeadLetterFilter::of(&key)).await
}

/// The binding in a path, unless another replica has it. During a rollout, a replica with the old
/// file sees messages of bindings that only the new file has.
async fn unused_by_others(
    app: &AppState,
    (route, binding): &(String, String),
) -> Result<BindingKey, Problem> {
    let key = format!("{route}/{binding}").parse::<BindingKey>();
    let key = key.map_err(|_| ControlError::NoSuchQueue)?;
    synchronize_now(app).await?;
    let queue = app.control.queue_key(&key).to_string();
    let others = app.others.lock();
    let user = others.views.iter().find(|replica| {
        let mut bindings = replica.bindings.as_array().into_iter().flatten();
        bindings.any(|view| view.get("queue_id").is_some_and(|id| *id == queue))
    });
    user.map_or(Ok(key.clone()), |replica| {
        let detail = format!(
            "the configuration of replica {} has the binding {key}; wait until all replicas use the \
             same file",
            replica.name
        );
        Err(Problem::new(ProblemKind::QueueInUse, detail))
    })
}
