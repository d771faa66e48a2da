//! Lets the other replicas run their parts of a delete.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::response::Response;
use bridge_control::{DeleteRole, Deletion, JobId, PartResults, PartRunner};
use bridge_core::{BoxFuture, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::api::jobs::{JobAudit, accepted};
use crate::api::replicas::synchronize_now;
use crate::app::AppState;
use crate::auth::Principal;
use crate::mailbox::{CallState, ForwardedRequest};
use crate::problem::Problem;
use crate::request;
use crate::types::{DeleteMessagesRequest, JobView, ReplicaRole, ReplicaView};

/// The path at which a replica starts its part. Only other replicas reach it.
pub(crate) const PATH: &str = "/replica/delete";
/// The pause between two questions for the progress of a part.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often such a question is repeated if it gets no answer.
const MAX_REPEATS: u32 = 2;

/// The body of the request for a part.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct PartRequest {
    pub(super) request: DeleteMessagesRequest,
    /// The time from which the ages in the request count, in milliseconds.
    pub(super) at: u64,
    /// The selection in words.
    pub(super) about: String,
}

/// The parts of one delete.
pub(super) struct DeleteParts {
    pub(super) app: Arc<AppState>,
    pub(super) who: Principal,
    pub(super) request: PartRequest,
}

/// Why a part has no result.
#[derive(Debug, thiserror::Error)]
enum PartError {
    #[error("it does not answer")]
    Unanswered,
    #[error("{0}")]
    Refused(String),
}

/// Starts the part of this replica.
pub(crate) async fn start(
    State(app): State<Arc<AppState>>,
    who: Principal,
    request: Request,
) -> Result<Response, Problem> {
    let PartRequest { request, at, about } = request::json(request).await?;
    let deletion = Deletion {
        filter: (request.filter).validate(Timestamp::from_millis(at), &app.control)?,
        about,
        keeps_archive: request.keep_archive,
        dry_run: false,
        role: DeleteRole::Part,
    };
    let (record, control) = (
        app.audit(&who, "delete", &deletion.about),
        app.control.clone(),
    );
    let start = move |audited: Arc<JobAudit>| ready(control.delete_messages(deletion, audited));
    let job = app.spawn_change(JobAudit::start(record, start)).await?;
    Ok(accepted(job))
}

impl PartRunner for DeleteParts {
    fn delete(&self, job: JobId, cancelled: CancellationToken) -> BoxFuture<'_, PartResults> {
        Box::pin(async move {
            let mut all = PartResults::default();
            if synchronize_now(&self.app).await.is_err() {
                all.failed += 1;
                let note = "the other replicas were not asked, because the database has failed";
                all.notes.push(note.to_owned());
                return all;
            }
            let others = self.app.others.lock().views.clone();
            for replica in others.iter().take_while(|_| !cancelled.is_cancelled()) {
                if replica.role == ReplicaRole::Silent {
                    // Most likely it has ended. The job finds its stored messages in the database.
                    all.notes.push(format!(
                        "remains: what is in the memory of replica {}, which does not answer",
                        replica.name
                    ));
                    continue;
                }
                let part = self.run(replica, job, &cancelled).await;
                add_part(&mut all, &replica.name, part);
            }
            all
        })
    }
}

impl DeleteParts {
    /// Starts the part of `replica`, and waits for its end.
    async fn run(
        &self,
        replica: &ReplicaView,
        whole: JobId,
        cancelled: &CancellationToken,
    ) -> Result<JobView, PartError> {
        let request = PartRequest {
            about: format!("{}, as a part of job {whole}", self.request.about),
            ..self.request.clone()
        };
        let mut part = self
            .ask(replica, "POST", PATH, json!(request).to_string())
            .await?;
        let path = format!("/api/v1/jobs/{}", part.id);
        let mut unanswered = 0;
        while part.state == "running" {
            sleep(POLL_INTERVAL).await;
            let asked = if cancelled.is_cancelled() {
                self.ask(replica, "POST", &format!("{path}/cancel"), String::new())
                    .await
            } else {
                self.ask(replica, "GET", &path, String::new()).await
            };
            match asked {
                Ok(newer) => (part, unanswered) = (newer, 0),
                Err(PartError::Unanswered) if unanswered < MAX_REPEATS => unanswered += 1,
                // What the part has deleted so far still counts.
                Err(why) => {
                    part.notes.push(format!("the part has not finished: {why}"));
                    break;
                }
            }
        }
        Ok(part)
    }

    async fn ask(
        &self,
        replica: &ReplicaView,
        method: &str,
        path: &str,
        body: String,
    ) -> Result<JobView, PartError> {
        let (app, to) = (&*self.app, std::slice::from_ref(replica));
        let request = ForwardedRequest {
            body,
            ..app.forwarded(&self.who, method, path)
        };
        match app.ask(to, &request, |_| true).await.pop() {
            Some(CallState::Answered(answer)) => answer.json().ok_or_else(|| {
                let problem: Value = answer.json().unwrap_or_default();
                let detail = problem.get("detail").and_then(Value::as_str);
                PartError::Refused(detail.unwrap_or("it has another version").to_owned())
            }),
            _ => Err(PartError::Unanswered),
        }
    }
}

impl std::fmt::Debug for DeleteParts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DeleteParts").finish_non_exhaustive()
    }
}

fn add_part(all: &mut PartResults, replica: &str, part: Result<JobView, PartError>) {
    match part {
        Ok(part) => {
            let deleted = part.deleted.unwrap_or_default();
            all.deleted.waiting += deleted.waiting;
            all.deleted.dead_letters += deleted.dead_letters;
            all.deleted.archived += deleted.archived;
            let failed: u64 = part.failed.values().sum();
            all.failed += failed.max(u64::from(part.state != "done"));
            let notes = part.notes.iter();
            all.notes
                .extend(notes.map(|note| format!("at replica {replica}, {note}")));
        }
        Err(why) => {
            all.failed += 1;
            all.notes.push(format!(
                "replica {replica} may not have run its part: {why}"
            ));
        }
    }
}
