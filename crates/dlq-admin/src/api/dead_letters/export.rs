//! Exports dead letters, one line of JSON for each.

use std::fmt::Display;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use bridge_control::{ControlError, DeadLetterExport, DeadLetterFilter};
use bridge_core::escape::escape_json;
use bytes::Bytes;
use futures_util::stream;
use serde::Serialize;
use tracing::error;

use crate::api::selection::FilterDisplay;
use crate::app::AppState;
use crate::audit::AuditGuard;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::request::Query;
use crate::types::{DeadLetterDetail, MessageQuery, UnreadableEntry};

/// The rest of an export. If it is dropped before its end, the client has disconnected, and the
/// audit log says so.
struct ExportStream {
    _permit: Option<tokio::sync::OwnedSemaphorePermit>,
    app: Arc<AppState>,
    /// `None` after the end is in the audit log.
    act: Option<AuditGuard>,
    /// `None` before the export has begun.
    export: Option<DeadLetterExport>,
    written: u64,
    unreadable: u64,
    filter: DeadLetterFilter,
}

/// Export the dead letters that match a filter, with their payloads, the oldest first. Each one is
/// a line of JSON.
///
/// If the answer ends without its last HTTP chunk, the export was cut off, or `where` has failed on a dead letter.
#[utoipa::path(
    get, path = "/api/v1/dead-letters/export", tag = "dead letters", operation_id = "export",
    params(MessageQuery),
    responses(
        (status = 200, description = "One line for each", body = String,
         content_type = "application/x-ndjson"),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn export(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
) -> Result<Response, Problem> {
    let input = MessageQuery::take(&mut query)?;
    query.end()?;
    input.require_known_binding(&app).await?;
    let filter = input.dead_letters(app.clock.wall(), &app.control)?;
    // No client on the network may lock out an operator at the local socket.
    let permit = who
        .has_token()
        .then(|| app.limits.exports.clone().try_acquire_owned());
    let permit = permit.transpose().map_err(|_| ControlError::Busy)?;
    let act = app.audit(&who, "export", FilterDisplay(&filter));
    let act = act.begin().await?;
    let mut left = ExportStream {
        _permit: permit,
        act: Some(act),
        export: None,
        written: 0,
        unreadable: 0,
        filter: filter.clone(),
        app,
    };
    match left.app.control.export(filter).await {
        Ok(export) => left.export = Some(export),
        Err(error) => {
            left.end(&error);
            return Err(Problem::from(error));
        }
    }
    let lines = stream::unfold(Some(left), |left| async {
        let mut left = left?;
        match left.line().await {
            Ok(Some(line)) => Some((Ok(line), Some(left))),
            Ok(None) if left.filter.take_expression_failures().is_some() => {
                left.log_end("cut off, because `where` has failed on some dead letters");
                // This lets the server write the lines before the error closes the connection.
                tokio::task::yield_now().await;
                Some((
                    Err(ControlError::Failed("`where` has failed".to_owned())),
                    None,
                ))
            }
            Ok(None) => {
                left.log_end("complete");
                None
            }
            Err(why) => {
                error!(event = "call_store_failed", error = %why, "an export was cut off");
                left.log_end("cut off, because the store fails or the bridge stops");
                Some((Err(why), None))
            }
        }
    });
    let media = [(header::CONTENT_TYPE, "application/x-ndjson")];
    Ok((media, Body::from_stream(lines)).into_response())
}

impl ExportStream {
    /// The next line; `None` at the end.
    async fn line(&mut self) -> Result<Option<Bytes>, ControlError> {
        let Some(export) = &mut self.export else {
            return Ok(None);
        };
        Ok(match export.next().await? {
            None => None,
            Some((_, Ok(letter))) => {
                self.written += 1;
                Some(line_of(&DeadLetterDetail::of(&letter, &self.app)))
            }
            Some((id, Err(_))) => {
                self.unreadable += 1;
                let id = id.to_string();
                Some(line_of(&UnreadableEntry {
                    id,
                    unreadable: true,
                }))
            }
        })
    }

    fn log_end(&mut self, how: &str) {
        let (written, unreadable) = (self.written, self.unreadable);
        self.end(format_args!(
            "{written} written, {unreadable} unreadable; {how}"
        ));
    }

    fn end(&mut self, outcome: impl Display) {
        if let Some(mut act) = self.act.take() {
            act.ended(outcome);
        }
    }
}

impl Drop for ExportStream {
    fn drop(&mut self) {
        self.log_end("cut off, because the client disconnected");
    }
}

/// Serializing texts, numbers and lists cannot fail.
fn line_of(entry: &impl Serialize) -> Bytes {
    (escape_json(&serde_json::to_string(entry).unwrap_or_default()) + "\n").into()
}
