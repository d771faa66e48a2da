//! The layers around every call. They check the login and whether the bridge is stopping, add the
//! security headers, and answer with an error after a panic.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderName, HeaderValue, Method, header};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use bridge_net::http::ConnectionSlot;
use futures_util::FutureExt as _;
use tokio::time::timeout;
use tracing::{error, warn};

use crate::api::SESSION;
use crate::app::AppState;
use crate::auth::Principal;
use crate::client::SUDO_HEADER;
use crate::listener::Peer;
use crate::problem::{Problem, ProblemKind};

/// If a call has not begun to answer after this time, the client gets an error. A change that the
/// call has started continues.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);
/// When a client that got no answer may try again.
const RETRY: Duration = Duration::from_secs(5);

/// The security headers: the page loads nothing from elsewhere, cannot be shown in a frame, and no
/// script can turn a text into markup or code (`trusted-types`). Browsers do not guess media types,
/// and do not store answers. Only the files of the page have their own `Cache-Control`.
const HEADERS: [(HeaderName, &str); 7] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
         connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
         require-trusted-types-for 'script'; trusted-types 'none'",
    ),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store"),
    (
        HeaderName::from_static("cross-origin-opener-policy"),
        "same-origin",
    ),
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        "same-origin",
    ),
];

/// Adds the layers to `routes`.
pub(crate) fn with_login(routes: Router<Arc<AppState>>, app: &Arc<AppState>) -> Router {
    with_fallbacks(routes)
        .layer(from_fn_with_state(app.clone(), authenticate))
        .layer(from_fn(secure_response))
        .layer(from_fn_with_state(app.clone(), add_state))
        .with_state(app.clone())
}

/// Like [`with_login`], but every request comes from `who`.
pub(crate) fn without_login(
    routes: Router<Arc<AppState>>,
    app: &Arc<AppState>,
    who: Principal,
) -> Router {
    with_fallbacks(routes)
        .layer(from_fn_with_state((app.clone(), who), as_client))
        .layer(from_fn(secure_response))
        .layer(from_fn_with_state(app.clone(), add_state))
        .with_state(app.clone())
}

/// Like [`with_login`], for requests that another replica has passed on with their client.
pub(crate) fn for_replicas(routes: Router<Arc<AppState>>, app: &Arc<AppState>) -> Router {
    with_fallbacks(routes)
        .layer(from_fn(secure_response))
        .layer(from_fn_with_state(app.clone(), add_state))
        .with_state(app.clone())
}

fn with_fallbacks(routes: Router<Arc<AppState>>) -> Router<Arc<AppState>> {
    routes
        .fallback(unknown_path)
        .method_not_allowed_fallback(wrong_method)
}

async fn unknown_path() -> Problem {
    Problem::not_found("this path does not exist; spec/openapi.yaml lists all calls")
}

async fn wrong_method() -> Problem {
    Problem::new(
        ProblemKind::MethodNotAllowed,
        "the methods of this path are in the header Allow",
    )
}

/// Sets `who` as the client of every request.
async fn as_client(
    State((app, who)): State<(Arc<AppState>, Principal)>,
    mut request: Request,
    next: Next,
) -> Response {
    // The monitor's routes say this in their own way.
    if app.bridge.is_stopping() && request.uri().path().starts_with("/api") {
        return Problem::stopping().into_response();
    }
    let caller = request.headers().get(SUDO_HEADER);
    let who = who.with_sudo(caller.and_then(|value| value.to_str().ok()));
    request.extensions_mut().insert(who);
    next.run(request).await
}

/// Checks the login, and that the bridge is not stopping.
async fn authenticate(
    State(app): State<Arc<AppState>>,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(peer) = request.extensions().get::<Peer>().copied() else {
        return Problem::defect().into_response();
    };
    let path = request.uri().path();
    let logs_in = path == SESSION && request.method() == Method::POST;
    if path.starts_with("/api") && !logs_in {
        let who = app.auth.identify(request.method(), request.headers(), peer);
        match who.await {
            Ok(who) => drop(request.extensions_mut().insert(who)),
            Err(refusal) => return Problem::from(refusal).into_response(),
        }
    }
    // Strangers must not end a tap or an export by filling the listener.
    if request.extensions().get::<Principal>().is_some()
        && let Some(slot) = request.extensions().get::<ConnectionSlot>()
    {
        slot.protect();
    }
    if app.bridge.is_stopping() {
        return Problem::stopping().into_response();
    }
    // The files of the page may be cached, so only answers of the API get a cookie.
    let is_call = request.extensions().get::<Principal>().is_some();
    let renewed = is_call.then(|| app.auth.renewed_cookie(request.headers(), peer));
    let mut response = next.run(request).await;
    if let Some(cookie) = renewed.flatten() {
        response
            .headers_mut()
            .entry(header::SET_COOKIE)
            .or_insert(cookie);
    }
    response
}

/// Gives the state to the layers of a call, which are made before the state exists.
async fn add_state(State(app): State<Arc<AppState>>, mut request: Request, next: Next) -> Response {
    request.extensions_mut().insert(app.limits.clone());
    request.extensions_mut().insert(app);
    next.run(request).await
}

/// Adds the security headers to every answer, and answers with an error after a panic or a
/// time-out.
async fn secure_response(request: Request, next: Next) -> Response {
    let path = request.uri().path().to_owned();
    let call = AssertUnwindSafe(next.run(request)).catch_unwind();
    let mut response = match timeout(CALL_TIMEOUT, call).await {
        Ok(Ok(response)) => response,
        Ok(Err(_)) => {
            // The panic hook has already printed the cause.
            error!(event = "call_failed", path, "a defect; please report it");
            Problem::defect().into_response()
        }
        Err(_) => {
            warn!(
                event = "call_too_slow",
                path, "no answer within {CALL_TIMEOUT:?}; a change that has begun continues"
            );
            Problem::new(
                ProblemKind::NoAnswer,
                "a change that has begun continues, and the audit log will have its result; check \
                 the state before you send the request again",
            )
            .retry_after(RETRY)
            .into_response()
        }
    };
    for (name, value) in HEADERS {
        let headers = response.headers_mut();
        headers
            .entry(name)
            .or_insert(HeaderValue::from_static(value));
    }
    response
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use axum::routing::get;
    use hyper::service::Service as _;
    use hyper_util::service::TowerToHyperService;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_call_that_times_out_gets_503_with_retry_after() {
        let routes = Router::new()
            .route("/", get(std::future::pending::<()>))
            .layer(from_fn(secure_response));
        let request = Request::new(Body::empty());
        let answer = TowerToHyperService::new(routes).call(request).await;
        let answer = answer.unwrap();
        assert_eq!(answer.status(), 503);
        assert_eq!(answer.headers()["content-type"], crate::problem::MEDIA_TYPE);
        assert_eq!(answer.headers()[header::RETRY_AFTER], "5");
    }
}
