//! Tokens by the client credentials grant of OAuth 2 (RFC 6749 §4.4).

use std::sync::Arc;
use std::time::Duration;

use bridge_core::BoxFuture;
use hyper::header::CONTENT_TYPE;
use hyper::{StatusCode, Uri};
use oauth2::basic::BasicClient;
use oauth2::{
    AsyncHttpClient, AuthType, ClientId, ClientSecret, HttpRequest, HttpResponse,
    RequestTokenError, Scope, TokenResponse as _, TokenUrl,
};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::{CHECK_INTERVAL, Login, RECHECK_DELAY};
use crate::credentials::fallback::{TimedSecret, doubled};
use crate::credentials::{CredentialSource, Credentials, LoginError, RenewalFault};
use crate::dial::{DialError, DialTarget, HttpProxy, Resolver};
use crate::http::{HttpConnection, HttpError, read_body};
use crate::keys::{KeyError, Password, Secret};
use crate::url::HttpUrl;

/// The lifetime of a token if its server names none.
const DEFAULT_LIFETIME: Duration = Duration::from_hours(1);
/// The longest lifetime that is believed.
const MAX_LIFETIME: Duration = Duration::from_hours(24);
/// A token is not used in the last tenth of its lifetime, or for this time if that is shorter. A request needs
/// time to arrive, and the clocks of two servers differ.
const EXPIRY_MARGIN: Duration = Duration::from_secs(30);
/// The first and the longest delay after a failed request.
const RETRY_DELAY: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(8));
/// The first and the longest time between two tokens that are requested because logins fail.
const REPLACEMENT_DELAY: (Duration, Duration) = (Duration::from_secs(1), Duration::from_mins(5));
/// How long one request may take. It is below the default `connect_timeout`, so that a session shows this error.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);
/// The largest answer. So a token always fits into a field of MQTT.
const MAX_ANSWER_BYTES: usize = 65_535;

/// A client of a token server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OAuth2Client {
    /// The URL that issues tokens, with its TLS settings.
    pub url: HttpUrl,
    /// The name under which the token server knows the bridge.
    pub id: String,
    /// The secret of the client.
    pub secret: Password,
    /// How `client_id` and the secret are sent.
    pub authentication: ClientAuthentication,
    /// The scopes, separated by spaces.
    pub scope: Option<String>,
    /// The parameter `audience`, which some servers require.
    pub audience: Option<String>,
}

/// How a client sends its id and its secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClientAuthentication {
    /// In the header `Authorization`.
    Basic,
    /// In the form.
    Body,
}

/// The current token of one client. It is renewed in the background when half of its lifetime has passed.
pub(super) struct TokenCache {
    client: Arc<OAuth2Client>,
    /// The secret of the client, which falls back like any other.
    pub(super) login: Login,
    resolver: Resolver,
    /// The running request. Many callers cause only one.
    request: tokio::sync::Mutex<Option<AbortOnDropHandle<()>>>,
    state: Arc<Mutex<TokenState>>,
}

struct TokenState {
    token: Option<TimedSecret>,
    /// When the next request is due.
    renew_at: Instant,
    /// The error of the latest request, and how many have failed in a row before it.
    failure: Option<(KeyError, u32)>,
    /// A login with the token has failed, so callers wait for the next request.
    is_suspect: bool,
    /// How many tokens in a row were replaced because a login failed, and when the next one may be.
    replaced: (u32, Instant),
}

/// Sends the request of the library on a connection of the bridge.
struct TokenTransport<'a> {
    url: &'a HttpUrl,
    resolver: &'a Resolver,
    login: &'a Login,
    credentials: &'a Credentials,
    status: Mutex<Option<StatusCode>>,
}

/// Why a token server gives no token. No message contains the body of an answer, which may have a secret.
#[derive(Debug, thiserror::Error)]
enum TokenError {
    #[error(transparent)]
    Keys(#[from] KeyError),
    #[error("{}", .0.with_remedy().replace(" tls.", " oauth2.tls.").replace("`tls.", "`oauth2.tls."))]
    Dial(DialError),
    #[error(transparent)]
    Http(HttpError),
    #[error("no answer within {REQUEST_TIMEOUT:?}")]
    Timeout,
    /// The text is only an error code of OAuth 2, so it is no quotation.
    #[error("HTTP {0}: {1:.100}")]
    Refused(StatusCode, String),
    #[error("HTTP {0}, and {1}; check `token_url`")]
    Unusable(StatusCode, &'static str),
    #[error("the URL is not valid: {0}")]
    Url(String),
}

// === impl TokenCache ===

impl TokenCache {
    pub(super) fn new(
        client: &OAuth2Client,
        proxy: Option<HttpProxy>,
        earlier: Option<&Self>,
    ) -> Self {
        let source = CredentialSource {
            secret: Some(client.secret.clone().into()),
            tls: client.url.tls.clone(),
            proxy,
        };
        let earlier = earlier.filter(|earlier| earlier.client.url == client.url);
        let now = Instant::now();
        Self {
            client: Arc::new(client.clone()),
            login: Login::after(source, earlier.map(|earlier| &earlier.login)),
            resolver: Resolver::default(),
            request: tokio::sync::Mutex::default(),
            state: Arc::new(Mutex::new(TokenState {
                token: None,
                renew_at: now,
                failure: None,
                is_suspect: false,
                replaced: (0, now),
            })),
        }
    }

    /// A valid token. This waits for the server only if there is none, or if it may have been revoked.
    pub(super) async fn get(&self) -> Result<TimedSecret, KeyError> {
        let mut request = self.request.lock().await;
        request.take_if(|task| task.is_finished());
        if request.is_none() && self.state.lock().renew_at <= Instant::now() {
            *request = Some(AbortOnDropHandle::new(tokio::spawn(self.renew())));
        }
        let must_wait = self.state.lock().must_wait();
        if let Some(task) = request.as_mut().filter(|_| must_wait) {
            let ended = task.await;
            *request = None;
            ended.map_err(|defect| KeyError::Defect(defect.to_string()))?;
        }
        let state = self.state.lock();
        state.valid_token().ok_or_else(|| match &state.failure {
            Some((error, _)) => error.clone(),
            None => no_token(
                &self.client,
                "the token expired before the response arrived",
            ),
        })
    }

    /// Asks for a token at once if the secret of the client is new, so that a wrong one is noticed early.
    pub(super) fn check(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let is_due = self.login.check().await.is_some_and(|it| it.is_due());
            let mut state = self.state.lock();
            if is_due && state.failure.is_none() {
                state.renew_at = Instant::now();
            }
        })
    }

    pub(super) fn check_delay(&self) -> Duration {
        let left = self.state.lock().renew_at - Instant::now();
        left.clamp(RECHECK_DELAY, CHECK_INTERVAL)
    }

    /// The latest token, also if it has expired.
    pub(super) fn latest(&self) -> Option<TimedSecret> {
        self.state.lock().token.clone()
    }

    pub(super) fn faults(&self) -> Vec<RenewalFault> {
        let mut faults = self.login.faults();
        for fault in &mut faults {
            if let RenewalFault::Refused { what, .. } = fault {
                *what = "credentials for the token server";
            }
        }
        let failure = self.state.lock().failure.clone();
        faults.extend(failure.map(|(error, _)| RenewalFault::NoToken(error)));
        faults
    }

    /// A login with `token` has failed. The server may have revoked it, so a new one is requested.
    pub(super) fn may_be_revoked(&self, token: &TimedSecret) {
        let (mut state, now) = (self.state.lock(), Instant::now());
        let (count, not_before) = state.replaced;
        if state.token.as_ref() == Some(token) && not_before <= now && state.failure.is_none() {
            (state.is_suspect, state.renew_at) = (true, now);
            state.replaced = (count + 1, now + doubled(REPLACEMENT_DELAY, count));
        }
    }

    pub(super) fn accepted(&self) {
        let (count, not_before) = &mut self.state.lock().replaced;
        if std::mem::take(count) > 1 {
            *not_before = Instant::now() + REPLACEMENT_DELAY.0;
        }
    }

    fn renew(&self) -> BoxFuture<'static, ()> {
        let (client, login) = (self.client.clone(), self.login.clone());
        let (resolver, state) = (self.resolver.clone(), self.state.clone());
        Box::pin(async move {
            let began = Instant::now();
            let request = |credentials| request_token(&client, &resolver, &login, credentials);
            let answer = timeout(REQUEST_TIMEOUT, login.log_in(request)).await;
            let answer = answer.unwrap_or(Err(TokenError::Timeout));
            let answer = answer.map_err(|error| no_token(&client, error));
            state.lock().record(answer, began, Instant::now());
        })
    }
}

impl TokenState {
    fn valid_token(&self) -> Option<TimedSecret> {
        let is_valid = |token: &TimedSecret| token.expires_at > Some(Instant::now());
        self.token.clone().filter(is_valid)
    }

    /// After a failure, callers get that error at once. They would otherwise wait for each further request.
    fn must_wait(&self) -> bool {
        self.failure.is_none() && (self.is_suspect || self.valid_token().is_none())
    }

    /// The lifetime of a token counts from when its request `began`.
    fn record(
        &mut self,
        answer: Result<(Secret, Duration), KeyError>,
        began: Instant,
        now: Instant,
    ) {
        self.is_suspect = false;
        match answer {
            Ok((value, lifetime)) => {
                let expires_at = Some(began + lifetime - EXPIRY_MARGIN.min(lifetime / 10));
                (self.token, self.failure) = (Some(TimedSecret { value, expires_at }), None);
                self.renew_at = began + lifetime / 2;
            }
            Err(error) => {
                let earlier = self.failure.as_ref();
                let count = earlier.map_or(0, |(_, count)| count.saturating_add(1));
                if count == 0 {
                    warn!(event = "credential_renewal_failed", %error, "cannot get a new token; retrying");
                }
                self.failure = Some((error, count));
                self.renew_at = now + doubled(RETRY_DELAY, count);
            }
        }
    }
}

fn no_token(client: &OAuth2Client, why: impl std::fmt::Display) -> KeyError {
    KeyError::NoToken {
        server: client.url.to_string(),
        why: why.to_string(),
    }
}

/// Returns a new token with its lifetime.
async fn request_token(
    client: &OAuth2Client,
    resolver: &Resolver,
    login: &Login,
    credentials: Arc<Credentials>,
) -> Result<(Secret, Duration), TokenError> {
    let url = TokenUrl::new(client.url.to_string());
    let secret = credentials.secret().map_or("", Secret::expose);
    let library = BasicClient::new(ClientId::new(client.id.clone()))
        .set_client_secret(ClientSecret::new(secret.to_owned()))
        .set_token_uri(url.map_err(|error| TokenError::Url(error.to_string()))?)
        .set_auth_type(match client.authentication {
            ClientAuthentication::Basic => AuthType::BasicAuth,
            ClientAuthentication::Body => AuthType::RequestBody,
        });
    let mut request = library.exchange_client_credentials();
    request = request.add_scopes(client.scope.clone().map(Scope::new));
    if let Some(audience) = &client.audience {
        request = request.add_extra_param("audience", audience);
    }
    let transport = TokenTransport {
        url: &client.url,
        resolver,
        login,
        credentials: &credentials,
        status: Mutex::default(),
    };
    let answer = request.request_async(&transport).await;
    let status = transport.status.into_inner().unwrap_or_default();
    let unusable = |why| TokenError::Unusable(status, why);
    let answer = answer.map_err(|error| match error {
        RequestTokenError::Request(error) => error,
        RequestTokenError::ServerResponse(response) => {
            // Any other text may repeat the request, with the secret in some encoding.
            let code: &str = response.error().as_ref();
            let is_code = code.bytes().all(|it| it.is_ascii_lowercase() || it == b'_');
            let code = if is_code { code } else { "•••" };
            TokenError::Refused(
                status,
                bridge_core::secrets::mask(code, [secret].into_iter()),
            )
        }
        RequestTokenError::Parse(..) | RequestTokenError::Other(_) => {
            unusable("the response has no `access_token`")
        }
    })?;
    let lifetime = answer.expires_in().unwrap_or(DEFAULT_LIFETIME);
    let token = answer.access_token().secret();
    // RFC 6749 §A.12.
    if token.is_empty() || !token.bytes().all(|byte| (0x20..0x7F).contains(&byte)) {
        return Err(unusable(
            "the token is empty, or has a character that is not allowed",
        ));
    }
    let lifetime = lifetime.clamp(Duration::from_secs(1), MAX_LIFETIME);
    Ok((Secret::new(token.clone()), lifetime))
}

// === impl TokenTransport ===

impl<'c> AsyncHttpClient<'c> for TokenTransport<'_> {
    type Error = TokenError;
    type Future = BoxFuture<'c, Result<HttpResponse, TokenError>>;

    fn call(&'c self, mut request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let path = Uri::try_from(self.url.path.expose());
            *request.uri_mut() = path.map_err(|error| TokenError::Url(error.to_string()))?;
            let target = DialTarget {
                proxy: self.login.source().proxy.as_ref(),
                ..self.url.target(REQUEST_TIMEOUT)
            };
            let deadline = target.deadline();
            let stream = (self.login).dial(target, self.resolver, self.credentials, &deadline);
            let mut connection =
                HttpConnection::to(target, stream.await.map_err(TokenError::Dial)?).await?;
            let response = connection.send(request.map(Into::into), REQUEST_TIMEOUT);
            let (mut response, mut body) = (response.await?, Vec::new());
            read_body(response.body_mut(), &mut body, MAX_ANSWER_BYTES).await?;
            *self.status.lock() = Some(response.status());
            response.headers_mut().remove(CONTENT_TYPE);
            if response.status().is_success() {
                *response.status_mut() = StatusCode::OK;
            }
            Ok(response.map(|_| standard_form(&body).unwrap_or(body)))
        })
    }
}

/// The library follows the standard strictly. Real servers send the lifetime as a text, the scopes as a list, or
/// no type.
fn standard_form(body: &[u8]) -> Option<Vec<u8>> {
    let mut fields: Map<String, Value> = serde_json::from_slice(body).ok()?;
    let seconds = fields.get("expires_in").and_then(|value| match value {
        Value::String(text) => text.parse().ok(),
        number => number.as_f64(),
    });
    let lifetime = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    // Some servers send 0 for a token that does not expire.
    let lifetime = lifetime.filter(|it| !it.is_zero()).map(|it| it.as_secs());
    fields.retain(|name, _| name == "access_token" || name == "error");
    fields.insert("expires_in".to_owned(), lifetime.into());
    fields.insert("token_type".to_owned(), "bearer".into());
    serde_json::to_vec(&fields).ok()
}

impl From<HttpError> for TokenError {
    fn from(error: HttpError) -> Self {
        match error {
            HttpError::Dial(error) => Self::Dial(error),
            error => Self::Http(error),
        }
    }
}

impl LoginError for TokenError {
    fn may_be_refusal(&self) -> bool {
        !matches!(self, Self::Refused(status, _) | Self::Unusable(status, _) if status.is_server_error())
    }
}
