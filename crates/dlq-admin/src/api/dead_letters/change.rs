//! Redrives and deletes dead letters.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use bridge_control::{
    DeadLetterFilter, EntryId, EntryOutcome, EntryResult, JobKind, MAX_PER_CALL, RedriveOptions,
    Selection,
};

use super::redriven::add_those_of_others;
use crate::api::configuration::require_applied_file;
use crate::api::delivery::{is_failure, why};
use crate::api::jobs;
use crate::api::selection::FilterDisplay;
use crate::app::AppState;
use crate::audit::AuditRecord;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, Query, batch_status, truncated};
use crate::types::{
    DeleteRequest, DeleteResponse, DeleteResult, JobView, MessageQuery, RedriveRequest,
    RedriveResponse, RedriveResult,
};

/// Redrive dead letters. Each one goes to the end of the queue of the binding that has given it up.
///
/// The status is 200 if all of them have moved. It is 207 if one has not moved, or was refused
/// again during `wait`. The redrive continues if the client disconnects. It is refused with 409 while the
/// configuration file differs from what runs.
#[utoipa::path(
    post, path = "/api/v1/dead-letters/redrive", tag = "dead letters", operation_id = "redrive",
    request_body = RedriveRequest,
    params(("wait" = Option<String>, Query, example = "10s",
            description = "How long to wait for the results, up to 60s. A number means seconds")),
    responses(
        (status = 200, description = "All of them have moved", body = RedriveResponse),
        (status = 202, description = "A job has begun", body = JobView),
        (status = 207, description = "At least one has not moved: each result says why",
         body = RedriveResponse),
        (status = "default", description = "An error: nothing was changed", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn redrive(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
    request: Request,
) -> Result<Response, Problem> {
    let wait = query.take("wait", request::wait)?;
    query.end()?;
    let input: RedriveRequest = request::json(request).await?;
    require_applied_file(&app).await?;
    let dry_run = input.dry_run;
    let reads_content = input
        .filter
        .as_ref()
        .is_some_and(MessageQuery::reads_content);
    let chosen = DeleteRequest {
        ids: input.ids,
        filter: input.filter,
        limit: input.limit,
        confirm: input.confirm || dry_run,
        job: input.job,
    };
    if chosen.job {
        if dry_run || wait.is_some() {
            let field = if dry_run { "dry_run" } else { "wait" };
            let detail = "a job has neither `dry_run` nor `wait`";
            return Err(Problem::new(ProblemKind::Invalid, detail).field(field));
        }
        let filter = chosen.job_filter(&app)?;
        return jobs::begin(&app, &who, JobKind::Redrive, filter).await;
    }
    let selection = chosen.validate(&app)?;
    let record = if dry_run && reads_content {
        record(&app, &who, "search", &selection)
    } else if dry_run {
        record(&app, &who, "redrive, dry run", &selection).log_only()
    } else {
        record(&app, &who, "redrive", &selection)
    };
    let options = RedriveOptions {
        dry_run,
        wait: wait.filter(|wait| !wait.is_zero()),
    };
    let (shared, control) = (app.clone(), app.control.clone());
    let redriven = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let results = control.redrive(selection, options).await;
        let mut results = results.map_err(|error| {
            act.ended(&error);
            Problem::from(error)
        })?;
        add_those_of_others(&shared, &who, &mut results).await;
        let moved = results.iter().filter(|result| result.outcome.is_success());
        let moved = moved.count();
        if !dry_run {
            act.record_outcomes(results.iter().map(audit_outcome));
        }
        let word = if dry_run { "would move" } else { "moved" };
        act.ended(format_args!("{moved} of {} {word}", results.len()));
        Ok((results, moved))
    });
    let (results, moved) = redriven.await?;
    let succeeded = results.iter().all(is_success);
    let answer = RedriveResponse {
        requested: results.len(),
        moved,
        results: results.into_iter().map(Into::into).collect(),
    };
    Ok((batch_status(succeeded), Json(answer)).into_response())
}

/// Delete dead letters. They cannot be restored.
///
/// Their payloads leave the store too. Their originals stay in the archive: see `POST /api/v1/messages/delete`.
/// The status is 200 if all of them were deleted, and 207 if one was not.
#[utoipa::path(
    post, path = "/api/v1/dead-letters/delete", tag = "dead letters", operation_id = "delete",
    request_body = DeleteRequest,
    responses(
        (status = 200, description = "All of them were deleted", body = DeleteResponse),
        (status = 202, description = "A job has begun", body = JobView),
        (status = 207, description = "At least one was not deleted: each result says why",
         body = DeleteResponse),
        (status = "default", description = "An error", body = ProblemDetails,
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
    let chosen: DeleteRequest = request::json(request).await?;
    if chosen.job {
        let filter = chosen.job_filter(&app)?;
        return jobs::begin(&app, &who, JobKind::Delete, filter).await;
    }
    let selection = chosen.validate(&app)?;
    let record = record(&app, &who, "delete", &selection);
    let (shared, control) = (app.clone(), app.control.clone());
    let deleted = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let results = control.delete(selection).await;
        let mut results = results.map_err(|error| {
            act.ended(&error);
            Problem::from(error)
        })?;
        add_those_of_others(&shared, &who, &mut results).await;
        let deleted = results.iter().filter(|result| result.outcome.is_success());
        let deleted = deleted.count();
        act.record_outcomes(results.iter().map(audit_outcome));
        let summary = format!("{deleted} of {} deleted", results.len());
        if deleted > 0
            && let Err(error) = control.scrub().await
        {
            act.ended(format_args!("{summary}; {error}"));
            return Err(error.into());
        }
        act.ended(summary);
        Ok((results, deleted))
    });
    let (results, deleted) = deleted.await?;
    let succeeded = deleted == results.len();
    let answer = DeleteResponse {
        requested: results.len(),
        deleted,
        results: results.into_iter().map(Into::into).collect(),
    };
    Ok((batch_status(succeeded), Json(answer)).into_response())
}

impl DeleteRequest {
    /// The filter of a job, which takes all dead letters that match.
    fn job_filter(self, app: &AppState) -> Result<DeadLetterFilter, Problem> {
        if self.limit.is_some() {
            let detail = "a job has no limit: it takes all dead letters that match the filter";
            return Err(Problem::new(ProblemKind::Invalid, detail).field("limit"));
        }
        match self.validate(app)? {
            Selection::Matching { filter, .. } => Ok(filter),
            Selection::Ids(_) => Err(Problem::new(
                ProblemKind::Invalid,
                "a job needs `filter` instead of `ids`",
            )
            .field("ids")),
        }
    }

    /// Checks the selection.
    pub(crate) fn validate(self, app: &AppState) -> Result<Selection, Problem> {
        let invalid =
            |field: &str, detail: &str| Problem::new(ProblemKind::Invalid, detail).field(field);
        match (self.ids, self.filter) {
            (Some(_), Some(_)) => Err(invalid("ids", "`ids` and `filter` are both set")),
            (None, None) => Err(invalid(
                "ids",
                "select the dead letters with `ids` or `filter`",
            )),
            (Some(_), None) if self.limit.is_some() => {
                Err(invalid("limit", "`limit` needs `filter`"))
            }
            (Some(ids), None) if ids.is_empty() => Err(invalid("ids", "the list is empty")),
            (Some(ids), None) if ids.len() > MAX_PER_CALL => {
                Err(invalid("ids", &format!("at most {MAX_PER_CALL} at a time")))
            }
            (Some(ids), None) => {
                let parsed = ids.iter().enumerate().map(|(place, text)| {
                    text.parse::<EntryId>().map_err(|error| {
                        let detail = format!("{error}; found {:?}", truncated(text));
                        invalid(&format!("ids[{place}]"), &detail)
                    })
                });
                Ok(Selection::Ids(parsed.collect::<Result<_, _>>()?))
            }
            (None, Some(input)) => {
                let filter = input.dead_letters(app.clock.wall(), &app.control)?;
                if filter.is_empty() && !self.confirm {
                    return Err(Problem::new(
                        ProblemKind::ConfirmationNeeded,
                        "an empty filter selects all dead letters: add `\"confirm\": true`",
                    )
                    .field("confirm"));
                }
                let limit = self.limit.unwrap_or(MAX_PER_CALL as u64);
                if !(1..=MAX_PER_CALL as u64).contains(&limit) {
                    return Err(invalid(
                        "limit",
                        &format!("it must be a whole number from 1 to {MAX_PER_CALL}"),
                    ));
                }
                let limit = usize::try_from(limit).unwrap_or(MAX_PER_CALL);
                Ok(Selection::Matching { filter, limit })
            }
        }
    }
}

fn record(
    app: &AppState,
    who: &Principal,
    action: &'static str,
    selection: &Selection,
) -> AuditRecord {
    match selection {
        Selection::Ids(ids) => app.audit(who, action, "").of(ids),
        Selection::Matching { filter, limit } => {
            let filter = FilterDisplay(filter);
            app.audit(who, action, format_args!("at most {limit} of {filter}"))
        }
    }
}

/// The outcome for a dead letter, and its verdict as a remark for the log.
fn audit_outcome(result: &EntryResult) -> (&EntryId, &'static str, String) {
    let remark = match &result.outcome {
        EntryOutcome::Moved {
            verdict: Some(verdict),
            ..
        } => format!(", {}", verdict.as_str()),
        _ => String::new(),
    };
    (&result.id, result.outcome.as_str(), remark)
}

/// Whether the message moved, and did not become a dead letter again as far as is known.
fn is_success(result: &EntryResult) -> bool {
    match &result.outcome {
        EntryOutcome::Moved { verdict, .. } => !is_failure(verdict.as_ref()),
        outcome => outcome.is_success(),
    }
}

impl From<EntryResult> for RedriveResult {
    fn from(result: EntryResult) -> Self {
        let verdict = match &result.outcome {
            EntryOutcome::Moved { verdict, .. } => verdict.as_ref(),
            _ => None,
        };
        let (reason, dead_letter) = why(verdict);
        Self {
            verdict: verdict.map(|verdict| verdict.as_str().to_owned()),
            reason,
            dead_letter,
            id: result.id.to_string(),
            outcome: result.outcome.as_str().to_owned(),
            message_id: message_id(&result.outcome),
            whereabouts: match result.outcome {
                EntryOutcome::Moved { waits, .. } => waits,
                _ => None,
            },
        }
    }
}

impl From<EntryResult> for DeleteResult {
    fn from(result: EntryResult) -> Self {
        Self {
            id: result.id.to_string(),
            outcome: result.outcome.as_str().to_owned(),
            message_id: message_id(&result.outcome),
        }
    }
}

/// The new id of the message after the redrive.
fn message_id(outcome: &EntryOutcome) -> Option<String> {
    match outcome {
        EntryOutcome::Moved { message_id, .. } | EntryOutcome::AlreadyRedriven { message_id } => {
            Some(message_id.to_string())
        }
        _ => None,
    }
}
