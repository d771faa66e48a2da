//! Exports the messages of a selection with their payloads, as CSV or JSON Lines.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bridge_control::{Export, ExportFormat, MessageExport};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};

use crate::api::jobs::JobAudit;
use crate::app::AppState;
use crate::auth::Principal;
use crate::client::JOB_HEADER;
use crate::problem::{Problem, ProblemDetails};
use crate::request::{InvalidValue, Query, boolean};
use crate::types::{JobView, MessageQuery};

/// Export messages with their payloads. A row is a message as it was received, the oldest first, after the `decode` of
/// its route. With the state `queued`, `deferred` or `dead_letter`, it is a stored message, after the steps.
///
/// The export is a job, which shows its progress and can be cancelled. If rows are missing, the last line says why, and
/// the answer ends without its last HTTP chunk, so that the client fails.
#[utoipa::path(
    get, path = "/api/v1/messages/export", tag = "messages", operation_id = "export_messages",
    params(
        MessageQuery,
        ("format" = Option<String>, Query, pattern = "^(csv|jsonl)$",
         description = "`csv`, or `jsonl` for one object of JSON on each line, which is the default"),
        ("columns" = Option<String>, Query, example = "{temp: .temperature, unit}",
         description = "A jq expression that makes an object of the payload. Its fields are the columns behind `message_id`, \
                        `received` and `topic`. Each output is a row"),
        ("allow_incomplete" = Option<bool>, Query,
         description = "End the answer normally although the job is `incomplete`. Read the job to learn what is missing"),
        ("dry_run" = Option<bool>, Query, description = "Only check the request"),
    ),
    responses(
        (status = 200, description = "The rows",
         headers(("Bridge-Job" = String, description = "The id of the job")),
         content((String = "text/csv"), (String = "application/x-ndjson"))),
        (status = 204, description = "With `dry_run`: the request is valid"),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn export(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
) -> Result<Response, Problem> {
    let asked = MessageQuery::take(&mut query)?;
    let format = query.take("format", |text| match text {
        "csv" => Ok(ExportFormat::Csv),
        "jsonl" => Ok(ExportFormat::JsonLines),
        _ => Err("it must be csv or jsonl"),
    })?;
    let columns = query.take("columns", |text| {
        let columns = app.control.compile_columns(text);
        columns.map_err(InvalidValue::Expression)
    })?;
    let allows_incomplete = query.take("allow_incomplete", boolean)? == Some(true);
    let is_dry_run = query.take("dry_run", boolean)? == Some(true);
    query.end()?;
    let export = Export {
        filter: asked.validate_with_names(&app).await?,
        about: asked.describe("messages"),
        format: format.unwrap_or(ExportFormat::JsonLines),
        columns,
    };
    if is_dry_run {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let (format, audit) = (export.format, app.audit(&who, "export", &export.about));
    let audit = JobAudit::begin(audit).await?;
    let export = app.control.export_messages(export, audit.clone());
    let export = export.inspect_err(|error| audit.record_end(error))?;
    let (media, extension) = match format {
        ExportFormat::Csv => ("text/csv; charset=utf-8", "csv"),
        ExportFormat::JsonLines => ("application/x-ndjson", "jsonl"),
    };
    let file = format!("attachment; filename=\"messages.{extension}\"");
    let headers = [
        (header::CONTENT_TYPE, media.to_owned()),
        (header::CONTENT_DISPOSITION, file),
        (
            HeaderName::from_static(JOB_HEADER),
            export.job.id.to_string(),
        ),
    ];
    // A token that is withdrawn ends its export too.
    let is_allowed = move || app.auth.still_accepts(&who);
    let chunks = stream::unfold(Some(export), move |export| {
        let is_allowed = is_allowed();
        async move {
            let mut export = export?;
            let why = if !is_allowed {
                "the token is no longer valid".to_owned()
            } else if let Some(rows) = export.next().await {
                return Some((vec![Ok(rows)], Some(export)));
            } else {
                why_incomplete(export, allows_incomplete).await?
            };
            Some((
                vec![Ok(format.error_line(&why)), Err(io::Error::other(why))],
                None,
            ))
        }
    });
    let chunks = chunks.flat_map(stream::iter).then(after_flush);
    Ok((headers, Body::from_stream(chunks)).into_response())
}

/// Waits for the end of the job; `None` if the answer may end normally.
async fn why_incomplete(export: MessageExport, allows_incomplete: bool) -> Option<String> {
    let job = match export.end().await {
        Ok(job) => JobView::from(job),
        Err(stopping) => return Some(stopping.to_string()),
    };
    let is_accepted = job.state == "done" || (job.state == "incomplete" && allows_incomplete);
    let parts = [format!("the export is {}", job.state)]
        .into_iter()
        .chain(job.notes);
    (!is_accepted).then(|| parts.collect::<Vec<_>>().join("; "))
}

/// An error closes the connection at once. So the server first gets a turn to write the lines before it.
async fn after_flush(chunk: io::Result<Bytes>) -> io::Result<Bytes> {
    if chunk.is_err() {
        tokio::task::yield_now().await;
    }
    chunk
}
