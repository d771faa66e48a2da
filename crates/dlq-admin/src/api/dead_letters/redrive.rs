//! Redrives dead letters.

use std::future::ready;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use bridge_control::{
    EntryId, EntryOutcome, EntryResult, MAX_PER_CALL, Redrive, RedriveAnswer, RedriveOptions,
    Selection,
};

use super::redriven::add_those_of_others;
use crate::api::configuration::require_applied_file;
use crate::api::delivery::{is_failure, reason_string, why};
use crate::api::jobs::{JobAudit, accepted};
use crate::api::selection::FilterDisplay;
use crate::app::AppState;
use crate::audit::AuditRecord;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, Query, batch_status, truncated};
use crate::types::{JobView, MessageQuery, RedriveRequest, RedriveResponse, RedriveResult};

/// Redrive any number of dead letters. Each one goes to the end of the queue of the binding that has given it up.
///
/// The status is 200 if all of them have moved. It is 207 if one has not moved, or was refused again during `wait`. It
/// is 202 if they are more than 10,000, or have not all moved after 20 seconds: the redrive then continues as a job. It
/// also continues if the client disconnects. It is refused with 409 while the configuration file differs from what runs.
#[utoipa::path(
    post, path = "/api/v1/dead-letters/redrive", tag = "dead letters", operation_id = "redrive",
    request_body = RedriveRequest,
    params(("wait" = Option<String>, Query, example = "10s",
            description = "How long to wait for the results, up to 60s. A number means seconds")),
    responses(
        (status = 200, description = "All of them have moved", body = RedriveResponse),
        (status = 202, description = "The redrive continues as this job", body = JobView),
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
    let wait = wait.filter(|wait| !wait.is_zero());
    query.end()?;
    let input: RedriveRequest = request::json(request).await?;
    require_applied_file(&app).await?;
    let (dry_run, is_job) = (input.dry_run, input.job);
    if wait.is_some() && (dry_run || is_job) {
        let detail = "it cannot be used with `dry_run`, which sends nothing, or with `job`, which answers at once";
        return Err(Problem::new(ProblemKind::Invalid, detail).field("wait"));
    }
    let reads_content = input
        .filter
        .as_ref()
        .is_some_and(MessageQuery::reads_content);
    let selection = input.validate(&app)?;
    let record = if dry_run && reads_content {
        record(&app, &who, "search", &selection)
    } else if dry_run {
        record(&app, &who, "redrive, dry run", &selection).log_only()
    } else {
        record(&app, &who, "redrive", &selection)
    };
    let redrive = Redrive {
        about: describe(&selection),
        selection,
        options: RedriveOptions { dry_run, wait },
    };
    if is_job {
        let control = app.control.clone();
        let start = move |audit: Arc<JobAudit>| ready(control.start_redrive(redrive, audit));
        return Ok(accepted(
            app.spawn_change(JobAudit::start(record, start)).await?,
        ));
    }
    let shared = app.clone();
    let work = async move { redrive_and_answer(&shared, &who, record, redrive).await };
    app.spawn_change(work).await
}

async fn redrive_and_answer(
    app: &AppState,
    who: &Principal,
    record: AuditRecord,
    redrive: Redrive,
) -> Result<Response, Problem> {
    let (audit, dry_run) = (JobAudit::begin(record).await?, redrive.options.dry_run);
    let answer = app
        .control
        .redrive_or_start_job(redrive, audit.clone())
        .await;
    let (mut results, expression_failures) = match answer.inspect_err(|it| audit.record_end(it))? {
        RedriveAnswer::Job(job) => return Ok(accepted(*job)),
        RedriveAnswer::Ended {
            results,
            expression_failures,
        } => (results, expression_failures),
    };
    add_those_of_others(app, who, &mut results).await;
    let moved = results.iter().filter(|it| it.outcome.is_success()).count();
    if !dry_run {
        audit
            .guard()
            .record_outcomes(results.iter().map(audit_outcome));
    }
    let word = if dry_run { "would move" } else { "moved" };
    audit.record_end(format_args!("{moved} of {} {word}", results.len()));
    let succeeded = results.iter().all(is_success) && expression_failures == 0;
    let answer = RedriveResponse {
        requested: results.len(),
        moved,
        expression_failures: Some(expression_failures).filter(|count| *count > 0),
        results: results.into_iter().map(Into::into).collect(),
    };
    Ok((batch_status(succeeded), Json(answer)).into_response())
}

impl RedriveRequest {
    /// Checks the selection.
    fn validate(self, app: &AppState) -> Result<Selection, Problem> {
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
                if filter.is_empty() && !self.confirm && !self.dry_run {
                    return Err(Problem::new(
                        ProblemKind::ConfirmationNeeded,
                        "an empty filter selects all dead letters: add `\"confirm\": true`",
                    )
                    .field("confirm"));
                }
                let Some(limit) = self.limit else {
                    return Ok(Selection::All(filter));
                };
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
        Selection::Matching { .. } | Selection::All(_) => {
            app.audit(who, action, describe(selection))
        }
    }
}

fn describe(selection: &Selection) -> String {
    match selection {
        Selection::Ids(ids) => format!("{} named dead letters", ids.len()),
        Selection::Matching { filter, limit } => {
            format!("at most {limit} of {}", FilterDisplay(filter))
        }
        Selection::All(filter) => FilterDisplay(filter).to_string(),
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
            reason_string: reason_string(verdict),
            dead_letter,
            id: result.id.to_string(),
            outcome: result.outcome.as_str().to_owned(),
            message_id: message_id(&result.outcome),
            whereabouts: match result.outcome {
                EntryOutcome::Moved { waits, .. } => waits.map(Into::into),
                _ => None,
            },
        }
    }
}

/// The new message id after the redrive.
fn message_id(outcome: &EntryOutcome) -> Option<String> {
    match outcome {
        EntryOutcome::Moved { message_id, .. } | EntryOutcome::AlreadyRedriven { message_id } => {
            Some(message_id.to_string())
        }
        _ => None,
    }
}
