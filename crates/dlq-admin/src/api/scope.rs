//! What the answer to a call covers: the whole bridge, or one replica (I41).

use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderValue, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bridge_core::escape::escape_json;
use serde_json::json;

use super::replicas::ask_others;
use crate::app::AppState;
use crate::auth::Principal;
use crate::client::REPLICA_HEADER;
use crate::mailbox::{CallState, ForwardedRequest, ForwardedResponse};
use crate::problem::{self, Elsewhere, Problem, ProblemKind};
use crate::request::{self, is_media};

/// The field of an answer that names the one replica which the answer covers.
pub(crate) const FIELD: &str = "only_replica";

/// What a call covers if the replicas share their queue. With a volume each, every call covers only the
/// replica that gets it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The whole bridge. Each replica can answer by itself.
    Bridge,
    /// The whole bridge. A replica that cannot do the work itself passes the call to the others. Whoever can
    /// write to the database can make such a call, so it must allow nothing that they cannot do anyway.
    Forwarded,
    /// The process that gets the call.
    Process,
}

/// Brings a call to the replica that can answer it, and names that replica if the answer covers no other.
pub(crate) async fn apply(
    State(scope): State<Scope>,
    who: Principal,
    request: Request,
    next: Next,
) -> Response {
    let Some(app) = request.extensions().get::<Arc<AppState>>().cloned() else {
        return Problem::defect().into_response();
    };
    let described = app.bridge.described();
    let Some(replica) = described.replica.as_deref().filter(|_| !who.is_forwarded) else {
        return next.run(request).await;
    };
    let wanted = request.headers().get(REPLICA_HEADER);
    if let Some(wanted) = wanted.filter(|it| it.as_bytes() != replica.trim().as_bytes()) {
        let wanted = request::truncated(&String::from_utf8_lossy(wanted.as_bytes()));
        let detail = format!(
            "the request is for replica {wanted}, but has reached replica {replica}; nothing was done"
        );
        return Problem::new(ProblemKind::OtherReplica, detail).into_response();
    }
    match scope {
        Scope::Bridge if described.has_shared_queue => next.run(request).await,
        Scope::Forwarded if described.has_shared_queue => {
            forward(&app, &who, request, next).await.into_response()
        }
        _ => with_replica(next.run(request).await, replica)
            .await
            .into_response(),
    }
}

/// Runs the call here. If its answer says that the work is elsewhere, asks the other replicas.
async fn forward(
    app: &AppState,
    who: &Principal,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let (head, body) = request.into_parts();
    let body = request::body(Request::from_parts(head.clone(), body), request::BODY).await?;
    let forwarded = ForwardedRequest {
        body: String::from_utf8_lossy(&body).into_owned(),
        ..app.forwarded(who, head.method.as_str(), &head.uri.to_string())
    };
    let own = next.run(Request::from_parts(head, Body::from(body))).await;
    if own.extensions().get::<Elsewhere>().is_none() {
        return Ok(own);
    }
    let is_done = |answer: &ForwardedResponse| answer.is_success() && !answer.is_elsewhere;
    choose_answer(own, &ask_others(app, &forwarded, is_done).await?)
}

/// Chooses among the answer of this replica, which has done nothing, and those of the others.
fn choose_answer(own: Response, others: &[(String, CallState)]) -> Result<Response, Problem> {
    let answers = others.iter().filter_map(|(_, state)| state.answer());
    let best = answers.min_by_key(|answer| (answer.is_elsewhere, answer.status));
    let best = best.filter(|it| !it.is_elsewhere || it.status < own.status().as_u16());
    let is_success = best.map_or(own.status().is_success(), ForwardedResponse::is_success);
    let unanswered = others.iter().filter(|(_, state)| state.answer().is_none());
    match (
        unanswered.max_by_key(|(_, state)| matches!(state, CallState::Taken)),
        best,
    ) {
        // An error of one replica must not hide that another one may have done the work.
        (Some((replica, state @ CallState::Taken)), _) if !is_success => {
            Err(no_answer(replica, state))
        }
        (_, Some(answer)) if is_success || !answer.is_elsewhere => Ok(answer.to_http()),
        (Some((replica, state)), _) if !is_success => Err(no_answer(replica, state)),
        (_, Some(answer)) => Ok(answer.to_http()),
        (_, None) => Ok(own),
    }
}

fn no_answer(replica: &str, state: &CallState) -> Problem {
    let detail = match state {
        CallState::Taken => format!(
            "replica {replica} may have carried out this call, but has not answered; check the state \
             before you send the request again"
        ),
        _ => format!(
            "this may concern replica {replica}, which does not answer; nothing was done. If that \
             replica has ended, another one takes over its messages within a minute"
        ),
    };
    Problem::new(ProblemKind::NoAnswer, detail).retry_after(std::time::Duration::from_secs(5))
}

/// Adds the name of `replica` to the headers, and to a body that is one JSON object.
async fn with_replica(response: Response, replica: &str) -> Result<Response, Problem> {
    let (mut head, mut body) = response.into_parts();
    if let Ok(name) = HeaderValue::from_bytes(replica.trim().as_bytes()) {
        head.headers.insert(REPLICA_HEADER, name);
    }
    if is_media(&head.headers, "application/json") || is_media(&head.headers, problem::MEDIA_TYPE) {
        let bytes = to_bytes(body, usize::MAX).await;
        let bytes = bytes.map_err(|_| Problem::defect())?;
        // A body may have a large payload, so it is not parsed. Each answer has at least one field.
        let fields = bytes.strip_prefix(b"{").ok_or_else(Problem::defect)?;
        let first = escape_json(&format!("{{\"{FIELD}\":{},", json!(replica)));
        body = Body::from([first.as_bytes(), fields].concat());
        head.headers.remove(header::CONTENT_LENGTH);
    }
    Ok(Response::from_parts(head, body))
}

#[cfg(test)]
mod tests {
    use axum::http::StatusCode;

    use super::*;
    use crate::mailbox::CallState::{NotTaken, Taken};

    fn answer(status: u16, is_elsewhere: bool) -> CallState {
        let answer =
            json!({ "status": status, "is_elsewhere": is_elsewhere, "headers": {}, "body": "" });
        CallState::Answered(serde_json::from_value(answer).unwrap())
    }

    /// The status that the client gets, or the text of the error about a replica that has not answered.
    fn chosen(own: u16, [a, b]: [CallState; 2]) -> String {
        let own = StatusCode::from_u16(own).unwrap().into_response();
        match choose_answer(own, &[("a".to_owned(), a), ("b".to_owned(), b)]) {
            Ok(response) => response.status().as_u16().to_string(),
            Err(problem) => problem.detail().to_owned(),
        }
    }

    #[test]
    fn i41_no_error_hides_a_replica_that_has_or_may_have_done_the_work() {
        let (elsewhere, here) = (|it| answer(it, true), |it| answer(it, false));
        for (own, others, expected) in [
            (404, [here(200), Taken], "200"),
            (404, [here(409), here(200)], "200"),
            (404, [here(409), Taken], "replica b may have carried out"),
            (404, [Taken, NotTaken], "replica a may have carried out"),
            (404, [here(409), NotTaken], "409"),
            (404, [elsewhere(404), NotTaken], "may concern replica b"),
            (404, [elsewhere(404), here(503)], "503"),
            (404, [elsewhere(503), elsewhere(404)], "404"),
            (503, [elsewhere(503), elsewhere(404)], "404"),
            (200, [elsewhere(404), Taken], "200"),
        ] {
            let chosen = chosen(own, others.clone());
            assert!(chosen.contains(expected), "{own}, {others:?}: {chosen}");
        }
    }
}
