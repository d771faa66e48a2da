//! Checks the role of a client, records forbidden calls, keeps the content of messages from viewers, and records
//! that others have seen it.

use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bridge_core::secrets::hide_in_field;
use serde_json::Value;

use crate::app::AppState;
use crate::auth::{AccessRole, Principal};
use crate::problem::{Forbidden, Problem};
use crate::quotations::has_quotation;
use crate::request::is_media;

/// Refuses a client with less than the role `least`. Records this, and also a refusal by the call itself.
pub(crate) async fn authorize(
    State(least): State<AccessRole>,
    who: Principal,
    request: Request,
    next: Next,
) -> Response {
    let app = request.extensions().get::<Arc<AppState>>().cloned();
    let (method, uri) = (request.method().clone(), request.uri().clone());
    let response = match who.require(least, "this call") {
        Ok(()) => next.run(request).await,
        Err(refusal) => Problem::from(refusal).into_response(),
    };
    if let Some((app, Forbidden(why))) = app.zip(response.extensions().get()) {
        // The query is left out: it may have content that a reader of the trail must not see.
        app.record_forbidden(&who, format_args!("{method} {}", uri.path()), why);
    }
    response
}

/// Takes the content of messages out of the answer for a viewer.
pub(crate) async fn hide_content(
    who: Principal,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let response = next.run(request).await;
    if who.reads_content() || !is_media(response.headers(), "application/json") {
        return Ok(response);
    }
    let (mut head, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await;
    let body = body.map_err(|_| Problem::defect())?;
    let mut value = serde_json::from_slice(&body).map_err(|_| Problem::defect())?;
    hide_quotations("", &mut value);
    head.headers.remove(header::CONTENT_LENGTH);
    Ok(Response::from_parts(head, Body::from(value.to_string())))
}

/// Records that a reader has seen what a viewer would not. This is for the calls that are open to viewers. The
/// other calls record themselves.
pub(crate) async fn record_quotations(
    State(least): State<AccessRole>,
    who: Principal,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    // The first replica records a forwarded call. An offline command could read the data folder without a record.
    let is_recorded_elsewhere = least != AccessRole::Viewer || who.is_forwarded;
    if is_recorded_elsewhere || !who.reads_content() || who.actor().offline {
        return Ok(next.run(request).await);
    }
    let app = request.extensions().get::<Arc<AppState>>().cloned();
    let app = app.ok_or_else(Problem::defect)?;
    // The query is left out: it may have content that a reader of the trail must not see.
    let call = format!("{} {}", request.method(), request.uri().path());
    let response = next.run(request).await;
    if !is_media(response.headers(), "application/json") {
        return Ok(response);
    }
    let (head, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await;
    let body = body.map_err(|_| Problem::defect())?;
    if str::from_utf8(&body).is_ok_and(has_quotation) {
        app.record_quotation(&who, call);
    }
    Ok(Response::from_parts(head, Body::from(body)))
}

/// Works on a whole response, so that no view can forget it. `field` is the name of `value`.
fn hide_quotations(field: &str, value: &mut Value) {
    match value {
        Value::String(text) => hide_in_field(field, text),
        Value::Array(items) => {
            for item in items {
                hide_quotations(field, item);
            }
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                hide_quotations(name, value);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const HIDDEN: &str =
        "(the text needs the role reader; see `mqtt-bridge status` or the dead letter)";

    #[test]
    fn the_text_of_a_destination_is_hidden_wherever_it_is_quoted() {
        let mut value = json!({
            "items": [{ "why": "rejected, “no ”7“ here”, 3 times", "reason_string": "bad: 7" }],
            "cut": "rejected, “no 7",
            "kept": ["connection refused", { "reason_string": null }],
            "topic": "logs/“x”",
        });
        let kept = value["kept"].clone();
        hide_quotations("", &mut value);
        let expected = json!({
            "items": [{ "why": format!("rejected, {HIDDEN}, 3 times"), "reason_string": HIDDEN }],
            "cut": format!("rejected, {HIDDEN}"),
            "kept": kept,
            "topic": "logs/“x”",
        });
        assert_eq!(value, expected);
    }
}
