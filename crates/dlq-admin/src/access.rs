//! Gives each call its least role, and keeps the content of messages from viewers.

use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::MethodRouter;
use serde_json::Value;

use crate::app::AppState;
use crate::auth::{AccessRole, Principal};
use crate::problem::Problem;
use crate::request::is_media;

/// A router that takes no call without its least role.
#[derive(Default)]
pub(crate) struct RoleRouter(pub(crate) Router<Arc<AppState>>);

impl RoleRouter {
    pub(crate) fn route(
        self,
        path: &str,
        least: AccessRole,
        call: MethodRouter<Arc<AppState>>,
    ) -> Self {
        let call = call.route_layer(from_fn_with_state(least, authorize));
        Self(self.0.route(path, call))
    }
}

async fn authorize(
    State(least): State<AccessRole>,
    who: Principal,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    who.require(least, "this call")?;
    let response = next.run(request).await;
    if who.reads_content() || !is_media(response.headers(), "application/json") {
        return Ok(response);
    }
    let (mut head, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await;
    let body = body.map_err(|_| Problem::defect())?;
    let mut value = serde_json::from_slice(&body).map_err(|_| Problem::defect())?;
    hide_http_bodies(&mut value);
    head.headers.remove(header::CONTENT_LENGTH);
    Ok(Response::from_parts(head, Body::from(value.to_string())))
}

/// Cuts a text behind the status in `HTTP 422 Unprocessable Entity: body`. Many servers repeat the
/// request in the body of an error, and that text is a part of dead letters, conditions and log events.
pub(crate) fn hide_http_body(text: &mut String) {
    let end = text.match_indices("HTTP ").find_map(|(at, word)| {
        let status = text.get(at + word.len()..)?;
        status.get(..3)?.parse::<u16>().ok()?;
        Some(at + word.len() + status.find(": ")?)
    });
    if let Some(end) = end {
        text.replace_range(end.., " (the rest needs the role reader)");
    }
}

/// Works on a whole response, so that no view can forget it. Only fields with topics are left
/// alone: they never have the words of a server.
fn hide_http_bodies(value: &mut Value) {
    match value {
        Value::String(text) => hide_http_body(text),
        Value::Array(items) => items.iter_mut().for_each(hide_http_bodies),
        Value::Object(fields) => fields
            .iter_mut()
            .filter(|(name, _)| !name.ends_with("topic") && !name.ends_with("topics"))
            .for_each(|(_, value)| hide_http_bodies(value)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_body_of_an_http_error_is_hidden_wherever_it_is_quoted() {
        let mut value = json!({
            "items": [{ "why": "the HTTP session: refused, “HTTP 400 Bad Request: bad \"x\": 7”" }],
            "kept": ["HTTP 503 Service Unavailable", "HTTP ü: no status"],
            "topic": "logs/HTTP 404: x",
        });
        let kept = value["kept"].clone();
        hide_http_bodies(&mut value);
        let why =
            "the HTTP session: refused, “HTTP 400 Bad Request (the rest needs the role reader)";
        assert_eq!(
            value,
            json!({ "items": [{ "why": why }], "kept": kept, "topic": "logs/HTTP 404: x" })
        );
    }
}
