//! Sends messages of the archive to one binding again.

use std::collections::HashSet;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::response::Response;
use bridge_control::{Control, EntryId, InterruptedResend, Resend, Selection};
use bridge_core::{BindingKey, Clock, Timestamp};
use bridge_trail::Actor;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::sleep;
use tracing::warn;

use super::configuration::require_applied_file;
use super::jobs::{JobAudit, accepted};
use super::selection::{FilterDisplay, invalid, read, require_dead_letters};
use crate::app::AppState;
use crate::audit::Auditor;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Path, Query};
use crate::types::{JobView, MessageQuery, ResendRequest};

/// The request is a part of the record of the job, which is written again and again.
pub(super) const MAX_IDS: usize = 1_000;
const MAX_RATE: u32 = 1_000_000;
/// How often a replica looks for resends that no replica is running.
const RESUME_INTERVAL: Duration = Duration::from_secs(5);

/// A request as the record of its job has it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RecordedRequest {
    binding: String,
    /// The time from which its ages count, in milliseconds.
    at: u64,
    request: ResendRequest,
}

/// Send messages of the archive to this binding again, through its present steps, the oldest first.
///
/// The job takes only messages that the route takes, and reaches no other binding. It replaces no
/// newer retained message, and continues after a restart; then a few messages may come twice. It is refused with
/// 409 while the configuration file differs from what runs.
#[utoipa::path(
    post, path = "/api/v1/bindings/{route}/{binding}/resend", tag = "jobs", operation_id = "resend",
    params(
        ("route" = String, Path, description = "The name of the route", example = "telemetry"),
        ("binding" = String, Path, description = "The name of the binding", example = "cloud"),
    ),
    request_body = ResendRequest,
    responses(
        (status = 202, description = "The job has begun", body = JobView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn resend(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path((route, binding)): Path<(String, String)>,
    query: Query,
    request: Request,
) -> Result<Response, Problem> {
    query.end()?;
    let request = request::json(request).await?;
    let recorded = RecordedRequest::new(format!("{route}/{binding}"), app.clock.wall(), request);
    let resend = recorded.validate(&app.control)?;
    if app.has_shared_queue() && !resend.dry_run && app.control.is_on_standby_for(&resend.binding) {
        return Err(Problem::on_standby());
    }
    require_applied_file(&app).await?;
    // A dry run says which messages match, so it is a search.
    let action = if resend.dry_run { "search" } else { "resend" };
    let (record, control) = (app.audit(&who, action, &resend.about), app.control.clone());
    let start = move |audited: Arc<JobAudit>| async move { control.resend(resend, audited).await };
    Ok(accepted(
        app.spawn_change(JobAudit::start(record, start)).await?,
    ))
}

/// Continues each resend that a stop, a crash or the loss of a replica has interrupted. Never returns.
pub async fn resume_resends(control: Control, clock: Arc<dyn Clock>) {
    let auditor = Auditor::new(control.trail(), clock);
    let mut logged = HashSet::new();
    loop {
        // A store that fails is a condition of its own.
        for interrupted in control.interrupted_resends().await.unwrap_or_default() {
            let job = interrupted.id();
            if let Err(problem) = resume(&control, &auditor, interrupted).await
                && logged.insert((job, problem.detail().to_owned()))
            {
                warn!(event = "resend_not_resumed", %job, error = problem.detail(), "cannot continue a resend; retrying, and logging each new reason once");
            }
        }
        sleep(RESUME_INTERVAL).await;
    }
}

async fn resume(
    control: &Control,
    auditor: &Auditor,
    interrupted: InterruptedResend,
) -> Result<(), Problem> {
    let recorded = RecordedRequest::deserialize(interrupted.request())
        .map_err(|error| Problem::new(ProblemKind::Invalid, error.to_string()))?;
    let resend = recorded.validate(control)?;
    let actor = the_bridge(format!("the interrupted job {}", interrupted.id()));
    let record = auditor.record(actor, "resend", &resend.about);
    let start = |audited: Arc<JobAudit>| control.resume_resend(interrupted, resend, audited);
    JobAudit::start(record, start).await.map(drop)
}

/// The actor of what the bridge does by itself. Its name has a space, so no token can have it.
pub(super) fn the_bridge(via: String) -> Actor {
    Actor {
        name: "the bridge".to_owned(),
        via,
        role: None,
        peer: None,
        offline: false,
    }
}

impl RecordedRequest {
    pub(super) const fn new(binding: String, now: Timestamp, request: ResendRequest) -> Self {
        Self {
            binding,
            at: now.as_millis(),
            request,
        }
    }

    pub(super) fn validate(&self, control: &Control) -> Result<Resend, Problem> {
        let (request, now) = (&self.request, Timestamp::from_millis(self.at));
        let binding = self.binding.parse::<BindingKey>();
        let binding = binding.map_err(|_| bridge_control::ControlError::NoSuchBinding)?;
        let filter = request.filter.validate(now, control)?;
        if !filter.which.matches_binding(&binding) {
            return Err(invalid(
                "filter",
                "its route or binding is not the one in the path",
            ));
        }
        let since = filter.which.since.or(filter.given_up.since);
        let until = filter.which.until.or(filter.given_up.until);
        if since
            .zip(until)
            .is_some_and(|(since, until)| since >= until)
        {
            return Err(invalid("since", "it must be earlier than `until`"));
        }
        let dead_letters = self.dead_letters(&binding, now, control)?;
        if dead_letters.is_some() {
            require_dead_letters(filter.state)?;
        }
        let selection = MessageQuery {
            route: None,
            binding: None,
            ..request.filter.clone()
        };
        let selects_all = selection == MessageQuery::default() && dead_letters.is_none();
        if selects_all && !request.confirm && !request.dry_run {
            let detail =
                "an empty selection resends all messages of the route: add `\"confirm\": true`";
            return Err(Problem::new(ProblemKind::ConfirmationNeeded, detail).field("confirm"));
        }
        if request
            .rate
            .is_some_and(|rate| !(1..=MAX_RATE).contains(&rate))
        {
            return Err(invalid(
                "rate",
                &format!("it must be a whole number from 1 to {MAX_RATE}"),
            ));
        }
        let of_letters = match &dead_letters {
            Some(Selection::Ids(ids)) => {
                format!(", originals of {} named dead letters,", ids.len())
            }
            Some(Selection::Matching { filter, .. } | Selection::All(filter)) => {
                format!(", originals of {},", FilterDisplay(filter))
            }
            None => String::new(),
        };
        Ok(Resend {
            about: format!(
                "{}{of_letters} to {binding}",
                selection.describe("archived messages")
            ),
            binding,
            filter,
            dead_letters,
            rate: request.rate.and_then(NonZeroU32::new),
            dry_run: request.dry_run,
            allows_unverified: request.unverified,
            counted_at: read("counted_at", request.counted_at.as_ref(), |text| {
                request::instant(text, now)
            })?,
            request: json!(self),
        })
    }

    fn dead_letters(
        &self,
        binding: &BindingKey,
        now: Timestamp,
        control: &Control,
    ) -> Result<Option<Selection>, Problem> {
        let request = &self.request;
        let entries = (request.filter.entry.as_ref())
            .filter(|_| request.dead_letters.is_none())
            .map(|ids| ids.split(',').map(str::to_owned).collect());
        match (
            &request.dead_letters,
            request.dead_letter_ids.clone().or(entries),
        ) {
            (None, None) => Ok(None),
            (Some(_), Some(_)) => Err(invalid(
                "dead_letter_ids",
                "use either this or `dead_letters`",
            )),
            (Some(query), None) => {
                let filter = query.dead_letters(now, control)?;
                if !filter.matches_binding(binding) {
                    return Err(invalid(
                        "dead_letters",
                        "its route or binding is not the one in the path",
                    ));
                }
                Ok(Some(Selection::All(filter)))
            }
            (None, Some(ids)) if ids.len() > MAX_IDS => Err(invalid(
                "dead_letter_ids",
                &format!("at most {MAX_IDS} are allowed; use `dead_letters`"),
            )),
            (None, Some(ids)) => {
                let parse = |id: &String| {
                    id.parse()
                        .ok()
                        .filter(|id: &EntryId| id.binding == *binding)
                };
                let ids: Option<_> = ids.iter().map(parse).collect();
                let wrong = || {
                    invalid(
                        "dead_letter_ids",
                        "each one must be the entry id of a dead letter of this binding",
                    )
                };
                Ok(Some(Selection::Ids(ids.ok_or_else(wrong)?)))
            }
        }
    }
}
