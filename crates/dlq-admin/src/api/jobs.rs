//! Jobs: redrives, resends, deletes and exports of any number of messages.

use std::fmt::Display;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bridge_control::{ControlError, EntryResult, JobId, JobObserver, JobState, JobStatus, JobTask};
use parking_lot::{Mutex, MutexGuard};
use tracing::error;

use crate::api::replicas::ask_others;
use crate::app::AppState;
use crate::audit::{AuditGuard, AuditRecord};
use crate::auth::Principal;
use crate::mailbox::ForwardedResponse;
use crate::problem::{Elsewhere, Problem, ProblemDetails, ProblemKind};
use crate::request::{Json, NoBody, Path, Query};
use crate::types::{DeletedView, HeldUpView, JobList, JobOutcomesView, JobView};

/// The most jobs in a list.
const MAX_LISTED: usize = 100;

/// Writes what a job does to the audit log.
#[derive(Debug)]
pub(super) struct JobAudit(Mutex<AuditGuard>);

/// List the latest jobs, the newest first. A job is listed until the process that has run it ends; a resend
/// then continues.
#[utoipa::path(
    get, path = "/api/v1/jobs", tag = "jobs", operation_id = "jobs",
    responses(
        (status = 200, description = "The latest 100 jobs", body = JobList),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    who: Principal,
    query: Query,
) -> Result<Json<JobList>, Problem> {
    query.end()?;
    let items = app.control.jobs()?.into_iter().map(Into::into).collect();
    let mut list = JobList {
        items,
        gaps: Vec::new(),
    };
    if app.has_shared_queue() && !who.is_forwarded {
        add_jobs_of_others(&app, &who, &mut list).await;
    }
    Ok(Json(list))
}

async fn add_jobs_of_others(app: &AppState, who: &Principal, list: &mut JobList) {
    let request = app.forwarded(who, "GET", "/api/v1/jobs");
    let Ok(others) = ask_others(app, &request, |_| false).await else {
        let gap = "the jobs of other replicas are missing, because the database does not answer";
        return list.gaps.push(gap.to_owned());
    };
    for (replica, state) in others {
        match state.answer().and_then(ForwardedResponse::json::<JobList>) {
            Some(other) => list.items.extend(other.items),
            None => list.gaps.push(format!(
                "the jobs of replica {replica} are missing, because it does not answer"
            )),
        }
    }
    // An id begins with its time. A resend that has moved is `interrupted` at its former replica.
    let key = |job: &JobView| (job.id.clone(), job.state != "interrupted");
    list.items.sort_by_key(|job| std::cmp::Reverse(key(job)));
    list.items.dedup_by(|later, first| later.id == first.id);
    list.items.truncate(MAX_LISTED);
}

/// Show one job and its progress.
#[utoipa::path(
    get, path = "/api/v1/jobs/{id}", tag = "jobs", operation_id = "job",
    params(("id" = String, Path, description = "The `id` from the start of the job")),
    responses(
        (status = 200, description = "The job", body = JobView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn show(
    State(app): State<Arc<AppState>>,
    _: Principal,
    Path(id): Path<String>,
    query: Query,
) -> Result<Response, Problem> {
    query.end()?;
    let job = app.control.job(parse(&id)?)?;
    let job = job.ok_or_else(|| unknown().elsewhere())?;
    let may_have_moved = job.state == JobState::Interrupted;
    let mut response = Json(JobView::from(job)).into_response();
    if may_have_moved {
        response.extensions_mut().insert(Elsewhere);
    }
    Ok(response)
}

/// Cancel a job. What it has already done is not undone.
#[utoipa::path(
    post, path = "/api/v1/jobs/{id}/cancel", tag = "jobs", operation_id = "cancel",
    params(("id" = String, Path, description = "The `id` from the start of the job")),
    responses(
        (status = 200, description = "The job", body = JobView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn cancel(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(id): Path<String>,
    query: Query,
    _: NoBody,
) -> Result<Json<JobView>, Problem> {
    query.end()?;
    let id = parse(&id)?;
    if app.has_shared_queue() {
        match app.control.job(id)?.map(|job| job.state) {
            None => return Err(unknown().elsewhere()),
            Some(JobState::Interrupted) => return Err(Problem::on_standby()),
            Some(_) => {}
        }
    }
    let record = app.audit(&who, "cancel", format!("job {id}"));
    let mut act = record.begin().await?;
    match app.control.cancel_job(id) {
        Ok(Some(job)) => {
            // The job stops a moment later, and then records what it has done.
            let was_running = job.state == JobState::Running;
            act.ended(if was_running {
                "cancelled"
            } else {
                "nothing changed"
            });
            Ok(Json(job.into()))
        }
        Ok(None) => {
            act.ended("there is no such job");
            Err(unknown())
        }
        Err(error) => {
            act.ended(&error);
            Err(Problem::from(error))
        }
    }
}

/// The answer for a job that has begun.
pub(super) fn accepted(job: JobStatus) -> Response {
    let location = HeaderValue::from_str(&format!("/api/v1/jobs/{}", job.id));
    let mut response = (StatusCode::ACCEPTED, Json(JobView::from(job))).into_response();
    if let Ok(location) = location {
        response.headers_mut().insert(header::LOCATION, location);
    }
    response
}

impl JobAudit {
    /// Records the beginning of work that is a job, or may become one.
    pub(super) async fn begin(record: AuditRecord) -> Result<Arc<Self>, Problem> {
        Ok(Arc::new(Self(Mutex::new(record.begin().await?))))
    }

    /// Records the beginning of a job, and lets `start` start it.
    pub(super) async fn start<F>(
        record: AuditRecord,
        start: impl FnOnce(Arc<Self>) -> F,
    ) -> Result<JobStatus, Problem>
    where
        F: Future<Output = Result<JobStatus, ControlError>>,
    {
        let audited = Self::begin(record).await?;
        let job = start(audited.clone())
            .await
            .inspect_err(|error| audited.record_end(error));
        job.map_err(|error| match error {
            ControlError::OnStandby => Problem::new(ProblemKind::NotResent, error.to_string()),
            other => other.into(),
        })
    }

    pub(super) fn guard(&self) -> MutexGuard<'_, AuditGuard> {
        self.0.lock()
    }

    pub(super) fn record_end(&self, outcome: impl Display) {
        self.guard().ended(outcome);
    }
}

impl JobObserver for JobAudit {
    fn on_results(&self, job: JobId, results: &[EntryResult]) {
        let results = results
            .iter()
            .map(|EntryResult { id, outcome }| (id, outcome.as_str(), format!(" by job {job}")));
        self.guard().record_outcomes(results);
    }

    fn ended(&self, job: &JobStatus) {
        self.record_end(format_args!("job {} {}", job.id, summary(job)));
    }
}

fn summary(job: &JobStatus) -> String {
    if let JobState::Failed(why) = &job.state {
        error!(
            event = "job_failed",
            job = %job.id,
            error = %why,
            cause = std::error::Error::source(why).map(tracing::field::display),
            "start the job again for the remaining messages"
        );
    }
    let (state, failed) = (job.state_name(), job.failed_messages());
    let refused = Some(job.outcomes.refused).filter(|count| *count > 0);
    let refused = refused.map_or_default(|count| format!(", {count} refused"));
    let archived = Some(job.deleted.archived).filter(|count| *count > 0);
    let archived = archived.map_or_default(|count| format!(" ({count} in the archive)"));
    let progress = JobView::from(job.clone()).progress();
    format!("{state}: {progress}{archived}, {failed} failed{refused}")
}

fn parse(id: &str) -> Result<JobId, Problem> {
    id.parse().map_err(|_| unknown())
}

fn unknown() -> Problem {
    Problem::not_found("there is no such job; a bridge forgets its jobs when its process ends")
}

impl From<JobStatus> for JobView {
    fn from(job: JobStatus) -> Self {
        let state = job.state_name().to_owned();
        let failed = job.failed.into_iter();
        let held_up = job.held_up.into_iter().map(|(key, held)| HeldUpView {
            route: key.route.to_string(),
            binding: key.binding.to_string(),
            by: held.by.as_str().to_owned(),
            since: held.since.to_string(),
        });
        let deleted = matches!(job.task, JobTask::Delete { .. }).then_some(DeletedView {
            waiting: job.deleted.waiting,
            dead_letters: job.deleted.dead_letters,
            archived: job.deleted.archived,
            with_other_data: job.deleted.with_other_data,
        });
        let (kind, about, of_dead_letters, dry_run) = match job.task {
            JobTask::Redrive { about, dry_run } => ("redrive", about, true, dry_run),
            JobTask::Export { about } => ("export", about, false, false),
            JobTask::Delete { about, dry_run } => ("delete", about, false, dry_run),
            JobTask::Resend {
                about,
                of_dead_letters,
                dry_run,
                ..
            } => ("resend", about, of_dead_letters, dry_run),
        };
        let failure = match &job.state {
            // The error of a store may contain paths of this machine.
            JobState::Failed(ControlError::Store(_)) => {
                Some("the store cannot be read; see the log".to_owned())
            }
            JobState::Failed(why) => Some(why.to_string()),
            _ => None,
        };
        Self {
            id: job.id.to_string(),
            kind: kind.to_owned(),
            about,
            of_dead_letters,
            dry_run,
            outcomes: JobOutcomesView {
                queued: job.outcomes.queued,
                delivered: job.outcomes.delivered,
                refused: job.outcomes.refused,
                deferred: job.outcomes.deferred,
                dropped: job.outcomes.dropped,
            },
            deleted,
            notes: failure.into_iter().chain(job.notes).collect(),
            state,
            among: job.among,
            looked_at: job.looked_at,
            matched: job.matched,
            done: job.done,
            failed: failed
                .map(|(outcome, count)| (outcome.to_owned(), count))
                .collect(),
            held_up: held_up.collect(),
            started: job.started.to_string(),
            ended: job.ended.map(|ended| ended.to_string()),
        }
    }
}
