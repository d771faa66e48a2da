//! Page sessions: the client sends the token once, and then uses a cookie that no script can read.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use tracing::info;
use utoipa::ToSchema;

use crate::app::AppState;
use crate::auth::{AccessRole, Principal};
use crate::concurrency::SMALL_BYTES;
use crate::listener::Peer;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, Query};

/// The request to log in.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LoginRequest {
    /// The admin token.
    #[schema(format = Password)]
    token: String,
}

/// The client that is logged in.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct LoginResponse {
    /// The name of the token.
    #[schema(example = "alice")]
    name: String,
    /// What the client may do.
    role: AccessRole,
    /// The name, and how the client has logged in.
    #[schema(example = "alice (page session 9c1f03ab of token 9f86d0)")]
    who: String,
    /// Whether the client can only read.
    read_only: bool,
}

/// A logout that has not reached all replicas.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct LogoutResponse {
    /// The replicas that may accept the cookie until they have read the database again. While the database
    /// is unavailable, there may be further ones.
    unconfirmed: Vec<String>,
}

impl From<&Principal> for LoginResponse {
    fn from(who: &Principal) -> Self {
        Self {
            who: who.to_string(),
            name: who.name.clone(),
            role: who.role,
            read_only: who.role < AccessRole::Operator,
        }
    }
}

/// Show who is logged in.
#[utoipa::path(
    get, path = "/api/v1/session", tag = "session", operation_id = "who",
    responses(
        (status = 200, description = "The client", body = LoginResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn show(who: Principal, query: Query) -> Result<Json<LoginResponse>, Problem> {
    query.end()?;
    Ok(Json(LoginResponse::from(&who)))
}

/// Open a page session. Until the session ends, its cookie replaces the token.
#[utoipa::path(
    post, path = "/api/v1/session", tag = "session", operation_id = "log_in",
    request_body = LoginRequest,
    responses(
        (status = 200, description = "The session is open; `Set-Cookie` has its cookie",
         body = LoginResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
    security(()),
)]
pub(crate) async fn open(
    State(app): State<Arc<AppState>>,
    peer: Peer,
    query: Query,
    request: Request,
) -> Result<Response, Problem> {
    query.end()?;
    let headers = request.headers().clone();
    // Anybody can send this request, and it takes no turn.
    let login: Result<LoginRequest, Problem> = request::json_within(request, SMALL_BYTES).await;
    // The message of the parser could contain a part of the token.
    let login = login.map_err(|problem| {
        problem.with_detail_of(
            ProblemKind::Invalid,
            "the body must be an object with the text `token`",
        )
    })?;
    let opened = app.auth.log_in(&login.token, &headers, peer).await?;
    info!(
        target: "audit",
        event = "login",
        who = %opened.who,
        peer = %peer.address.ip(),
        "a page session was opened"
    );
    let who = Json(LoginResponse::from(&opened.who));
    Ok(([(header::SET_COOKIE, opened.cookie)], who).into_response())
}

/// End the page session.
#[utoipa::path(
    delete, path = "/api/v1/session", tag = "session", operation_id = "log_out",
    responses(
        (status = 204, description = "The session has ended, and its cookie is no longer valid"),
        (status = 207, description = "The session has ended here, but not yet at all replicas",
         body = LogoutResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn close(
    State(app): State<Arc<AppState>>,
    who: Principal,
    query: Query,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    query.end()?;
    let cookie = app.auth.log_out(&headers, *who.peer());
    info!(target: "audit", event = "logout", who = %who, peer = %who.peer().address.ip());
    let cookie = [(header::SET_COOKIE, cookie)];
    let unconfirmed = match super::replicas::refresh_others(&app, &who).await {
        Ok(names) if names.is_empty() => {
            return Ok((StatusCode::NO_CONTENT, cookie).into_response());
        }
        Ok(names) => names,
        Err(_) => {
            let others = app.others.lock();
            others.views.iter().map(|it| it.name.clone()).collect()
        }
    };
    let answer = Json(LogoutResponse { unconfirmed });
    Ok((StatusCode::MULTI_STATUS, cookie, answer).into_response())
}
