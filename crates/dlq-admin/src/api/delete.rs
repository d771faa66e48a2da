//! Deletes messages from queues, dead letters and the archive.

pub(crate) mod parts;

use std::future::ready;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::Response;
use bridge_control::{DeleteRole, Deletion, MessageState};
use bridge_core::BindingKey;

use self::parts::{DeleteParts, PartRequest};
use super::jobs::{JobAudit, accepted};
use super::queues::require_unused_by_others;
use super::selection::invalid;
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Query};
use crate::types::{DeleteMessagesRequest, JobView, MessageQuery};

/// Delete messages from queues, dead letters and the archive, and remove their payloads from the store.
///
/// The job counts first. Its `notes` name what remains. If replicas share their queue, it deletes the
/// messages of all of them.
#[utoipa::path(
    post, path = "/api/v1/messages/delete", tag = "jobs", operation_id = "delete_messages",
    request_body = DeleteMessagesRequest,
    responses(
        (status = 202, description = "The job has begun", body = JobView),
        (status = "default", description = "An error: nothing was changed", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn delete(
    State(app): State<Arc<AppState>>,
    who: Principal,
    query: Query,
    request: Request,
) -> Result<Response, Problem> {
    query.end()?;
    let input: DeleteMessagesRequest = request::json(request).await?;
    let now = app.clock.wall();
    let filter = input.filter.validate(now, &app.control)?;
    if !matches!(
        filter.state,
        None | Some(MessageState::Queued | MessageState::Deferred | MessageState::DeadLetter)
    ) {
        let detail = "only `queued`, `deferred` and `dead_letter` are stored; without a state, the \
                      archive is searched too";
        return Err(invalid("state", detail));
    }
    if input.filter == MessageQuery::default() && !input.confirm && !input.dry_run {
        let detail = "an empty selection deletes all messages: add `\"confirm\": true`";
        return Err(Problem::new(ProblemKind::ConfirmationNeeded, detail).field("confirm"));
    }
    if let (Some(route), Some(binding)) = (&filter.which.route, &filter.which.binding) {
        let key = BindingKey::new(route.clone(), binding.clone());
        if app.bridge.described().binding(&key).is_none() {
            require_unused_by_others(&app, &key).await?;
        }
    }
    let mut about = input.filter.describe("messages");
    if input.keep_archive {
        about.push_str(", but not in the archive");
    }
    // A dry run says which messages match, so it is a search.
    let action = if input.dry_run { "search" } else { "delete" };
    let (record, control) = (app.audit(&who, action, &about), app.control.clone());
    let parts = DeleteParts {
        app: app.clone(),
        who,
        request: PartRequest {
            request: input.clone(),
            at: now.as_millis(),
            about: about.clone(),
        },
    };
    let deletion = Deletion {
        role: DeleteRole::Whole(app.mailbox.as_ref().map(|_| Arc::new(parts) as _)),
        filter,
        about,
        keeps_archive: input.keep_archive,
        dry_run: input.dry_run,
    };
    let start = move |audited: Arc<JobAudit>| ready(control.delete_messages(deletion, audited));
    Ok(accepted(
        app.spawn_change(JobAudit::start(record, start)).await?,
    ))
}
