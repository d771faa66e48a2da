//! Queues without a binding: gives them to another binding.

use std::sync::Arc;

use axum::extract::{Request, State};
use bridge_control::ControlError;
use bridge_core::BindingKey;

use super::replicas::synchronize_now;
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, Path, Query};
use crate::types::{ReassignRequest, ReassignResponse};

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
    Path((route, binding)): Path<(String, String)>,
    query: Query,
    request: Request,
) -> Result<Json<ReassignResponse>, Problem> {
    query.end()?;
    let input: ReassignRequest = request::json(request).await?;
    let from = format!("{route}/{binding}").parse::<BindingKey>();
    let from = from.map_err(|_| ControlError::NoSuchQueue)?;
    require_unused_by_others(&app, &from).await?;
    let to = input.to.parse::<BindingKey>().ok();
    let to = to.filter(|to| app.bridge.described().binding(to).is_some());
    let to = to.ok_or_else(|| {
        let detail = "the configuration has no such binding; write it as route/binding";
        Problem::new(ProblemKind::Invalid, detail).field("to")
    })?;
    if app.has_shared_queue() && app.control.lacks_queue(&from) {
        return Err(Problem::from(ControlError::NoSuchQueue).elsewhere());
    }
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

/// Checks that no other replica has the binding. During a rollout, a replica with the old file sees
/// messages of bindings that only the new file has.
pub(super) async fn require_unused_by_others(
    app: &AppState,
    key: &BindingKey,
) -> Result<(), Problem> {
    synchronize_now(app).await?;
    let queue = app.control.queue_key(key).to_string();
    let others = app.others.lock();
    let user = others.views.iter().find(|replica| {
        let mut bindings = replica.bindings.as_array().into_iter().flatten();
        bindings.any(|view| view.get("queue_id").is_some_and(|id| *id == queue))
    });
    user.map_or(Ok(()), |replica| {
        let detail = format!(
            "the configuration of replica {} has the binding {key}; wait until all replicas use the \
             same file",
            replica.name
        );
        Err(Problem::new(ProblemKind::QueueInUse, detail))
    })
}
