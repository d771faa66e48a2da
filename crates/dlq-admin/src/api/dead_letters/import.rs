//! Imports dead letters that an export has written.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use bridge_control::{DeadLetterImport, EntryOutcome, MAX_PER_CALL};
use bridge_core::{
    BindingKey, DeadLetterInfo, Message, MessageId, MessageStage, OriginalRef, Reason,
    RedriveOrigin, StepId, StoredMessage, Timestamp,
};
use serde::Deserialize;

use crate::api::delivery::{base64, qos, topic};
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, Query, batch_status, instant, name};
use crate::request::{InvalidValue, field};
use crate::types::{CauseView, ImportResponse, ImportResult, PropertiesInput, UnreadableEntry};

/// The largest body.
const BODY: usize = 32 << 20;
/// The longest text of MQTT, in bytes.
const MAX_TEXT_BYTES: usize = 65_535;

/// The outcome for an entry that the export could not read.
const UNREADABLE: &str = "unreadable";

/// One line of an export.
#[derive(Debug, Deserialize)]
struct ImportLine {
    route: String,
    binding: String,
    message_id: String,
    cause: Option<CauseView>,
    original_id: Option<String>,
    reason: String,
    reason_string: Option<String>,
    first_refusal: String,
    last_refusal: String,
    attempts: u32,
    session: String,
    received: String,
    topic: String,
    qos: u8,
    retain: bool,
    payload: String,
    payload_text: Option<String>,
    properties: PropertiesInput,
    stage: Option<MessageStage>,
    time: Option<String>,
    emitted_by: Option<String>,
}

/// Import dead letters that this bridge or another one has exported. Each one is a line of JSON.
///
/// The bridge checks all lines before it keeps any. It leaves out entries that the export could not
/// read. The status is 200 if all lines are kept, 207 if one is not, and 429 while another import
/// is running.
#[utoipa::path(
    post, path = "/api/v1/dead-letters/import", tag = "dead letters", operation_id = "import",
    request_body(content = String, content_type = "application/x-ndjson",
                 description = "At most 10,000 lines and 32 MiB"),
    responses(
        (status = 200, description = "All of them are kept", body = ImportResponse),
        (status = 207, description = "At least one is not kept: each result says why",
         body = ImportResponse),
        (status = "default", description = "An error: nothing was changed", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn import(
    State(app): State<Arc<AppState>>,
    who: Principal,
    query: Query,
    request: Request,
) -> Result<Response, Problem> {
    query.end()?;
    if !request::is_media(request.headers(), "application/x-ndjson") {
        return Err(Problem::new(
            ProblemKind::NotJson,
            "send lines of JSON, with `Content-Type: application/x-ndjson`",
        ));
    }
    // Before the body is read, so that only one import at a time is in memory.
    let importer = app.control.importer()?;
    let bytes = request::body(request, BODY).await?;
    let mut all = Vec::new();
    for (number, line) in (1..).zip(bytes.split(|byte| *byte == b'\n')) {
        if line.trim_ascii().is_empty() {
            continue;
        }
        if all.len() >= MAX_PER_CALL {
            let detail = format!("at most {MAX_PER_CALL} at a time");
            return Err(Problem::new(ProblemKind::Invalid, detail).at(number, 1));
        }
        let import = match request::parse::<ImportLine>(line) {
            Ok(line) => Some(line.validate(app.clock.wall())),
            Err(_) if is_unreadable(line) => None,
            Err(problem) => return Err(problem.on_line(number)),
        };
        let import = import.transpose();
        all.push((number, import.map_err(|problem| problem.at(number, 1))?));
    }
    let (lines, imports): (Vec<usize>, Vec<Option<DeadLetterImport>>) = all.into_iter().unzip();
    let readable: Vec<bool> = imports.iter().map(Option::is_some).collect();
    let imports: Vec<DeadLetterImport> = imports.into_iter().flatten().collect();
    let messages: Vec<MessageId> = imports.iter().map(|import| import.stored.id).collect();
    let record = app.audit(&who, "import", "").of(&messages);
    let done = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let outcomes = importer.import(imports).await.map_err(|error| {
            act.ended(&error);
            Problem::from(error)
        })?;
        let outcomes_by_id = messages.iter().zip(&outcomes).map(|(message, outcome)| {
            let id = imported_id(outcome).unwrap_or_else(|| message.to_string());
            (id, outcome.as_str(), String::new())
        });
        act.record_outcomes(outcomes_by_id);
        let mut outcomes = outcomes.iter();
        let results = lines.into_iter().zip(readable).map(|(line, readable)| {
            let outcome = readable.then(|| outcomes.next()).flatten();
            ImportResult {
                line,
                outcome: outcome.map_or(UNREADABLE, EntryOutcome::as_str).to_owned(),
                id: outcome.and_then(imported_id),
            }
        });
        let results: Vec<_> = results.collect();
        let kept = results.iter().filter(|result| result.id.is_some()).count();
        act.ended(format_args!("{kept} of {} kept", results.len()));
        Ok((results, kept))
    });
    let (results, kept) = done.await?;
    let succeeded = kept == results.len();
    let answer = ImportResponse {
        requested: results.len(),
        kept,
        results,
    };
    Ok((batch_status(succeeded), Json(answer)).into_response())
}

/// The entry id of the dead letter at this bridge, if there is one.
fn imported_id(outcome: &EntryOutcome) -> Option<String> {
    match outcome {
        EntryOutcome::Imported(id) | EntryOutcome::AlreadyImported(id) => Some(id.to_string()),
        _ => None,
    }
}

/// Whether this is the line of an entry that the export could not read.
fn is_unreadable(line: &[u8]) -> bool {
    serde_json::from_slice(line).is_ok_and(|entry: UnreadableEntry| entry.unreadable)
}

impl ImportLine {
    fn validate(self, now: Timestamp) -> Result<DeadLetterImport, Problem> {
        let mut message = Message::new(
            topic("topic", &self.topic)?,
            base64("payload", &self.payload)?,
        );
        if (self.payload_text).is_some_and(|text| text.as_bytes() != message.payload) {
            let detail = "the text differs from `payload`; write the new payload into `payload` as base64, and remove `payload_text`";
            return Err(Problem::new(ProblemKind::Invalid, detail).field("payload_text"));
        }
        message.qos = qos(self.qos)?;
        message.retain = self.retain;
        message.properties = self.properties.validate()?;
        let cause = self.cause.map(|cause| {
            let id = field(
                "cause.message_id",
                &cause.message_id,
                str::parse::<MessageId>,
            )?;
            let redrives = cause.redrives;
            Ok::<_, Problem>(RedriveOrigin { id, redrives })
        });
        let moment = |text: &str| instant(text, now);
        let step = |text: &str| StepId::parse(text).ok_or(InvalidValue::Step);
        let time = self
            .time
            .map(|text| field("time", &text, str::parse::<bridge_core::EventTime>))
            .transpose()?;
        let emitted_by = self
            .emitted_by
            .map(|text| field("emitted_by", &text, step))
            .transpose()?;
        let original = self
            .original_id
            .or_else(|| emitted_by.map(|_| self.message_id.clone()));
        let original = original.map(|text| {
            let original = OriginalRef::of(field("original_id", &text, str::parse::<MessageId>)?);
            Ok::<_, Problem>(Arc::new(OriginalRef {
                time,
                emitted_by,
                ..original
            }))
        });
        let reason_string = self.reason_string;
        if reason_string
            .as_ref()
            .is_some_and(|text| text.len() > MAX_TEXT_BYTES)
        {
            let detail = "a text in MQTT has at most 65,535 bytes";
            return Err(Problem::new(ProblemKind::Invalid, detail).field("reason_string"));
        }
        let reason = field("reason", &self.reason, str::parse::<Reason>)?;
        Ok(DeadLetterImport {
            binding: BindingKey::new(
                field("route", &self.route, name)?,
                field("binding", &self.binding, name)?,
            ),
            stored: StoredMessage {
                id: field("message_id", &self.message_id, str::parse::<MessageId>)?,
                cause: cause.transpose()?,
                original: original.transpose()?,
                exchange: None,
                // Without the field, a message that has failed in a step must not be sent as it is.
                stage: self.stage.unwrap_or(match reason {
                    Reason::StepFailed => MessageStage::BeforeSteps,
                    Reason::InvalidBundle => MessageStage::InvalidBundle,
                    Reason::Unrouted => MessageStage::Unrouted,
                    _ => MessageStage::Ready,
                }),
                session: field("session", &self.session, name)?,
                received: field("received", &self.received, moment)?,
                message,
            },
            info: DeadLetterInfo {
                reason,
                reason_string,
                first_refusal: field("first_refusal", &self.first_refusal, moment)?,
                last_refusal: field("last_refusal", &self.last_refusal, moment)?,
                attempts: self.attempts,
            },
        })
    }
}
