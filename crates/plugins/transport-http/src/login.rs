//! The header `Authorization` of a session: basic, bearer, or a token by OAuth 2.

use std::sync::Arc;
use std::time::Duration;

use bridge_net::dial::DialTarget;
use bridge_net::url::HttpUrl;
use bridge_transport_kit::LinkFault;
use bridge_transport_kit::keys::{Secret, Tls};
use bytes::Bytes;
use data_encoding::BASE64;
use hyper::Request;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};
use tokio_util::task::AbortOnDropHandle;

use crate::connection::PooledConnection;
use crate::renewal::{READ_AGAIN, log_failed_renewal};
use crate::settings::{ClientAuthentication, HttpSettings, OAuth2Settings};

/// For how many seconds a token is used at most, also if its server names no lifetime.
const LONGEST_LIFETIME: u64 = 3_600;
/// How long requests wait for a renewal while the old value is still valid.
const RENEWAL_WAIT: Duration = Duration::from_millis(500);

/// The current value of `Authorization`. Many requests cause only one renewal.
#[derive(Default)]
pub(crate) struct Authorization(Mutex<AuthorizationState>);

#[derive(Default)]
struct AuthorizationState {
    current: Option<Credential>,
    /// The running renewal, and until when requests wait for it.
    renewal: Option<(Renewal, Instant)>,
    /// The latest renewal has failed, and the log has said so.
    is_failing: bool,
}

type Renewal = AbortOnDropHandle<Result<Credential, LinkFault>>;

struct Credential {
    value: Option<HeaderValue>,
    renew_at: Instant,
    /// `None` for a secret that is valid until the server refuses it.
    expires_at: Option<Instant>,
}

impl Authorization {
    /// The value of the header; `None` if the session has no login. It is renewed if it is due, or
    /// if it is the value that the server has `refused`. A valid value is used while its renewal
    /// hangs or fails.
    pub(crate) async fn get(
        &self,
        settings: &Arc<HttpSettings>,
        refused: Option<&HeaderValue>,
    ) -> Result<Option<HeaderValue>, LinkFault> {
        let has_ended = |it: &Credential, now| {
            it.expires_at.is_some_and(|at| at <= now)
                || (refused.is_some() && refused == it.value.as_ref())
        };
        self.get_unless(settings, has_ended).await
    }

    /// The value that a client of a source has to send. It never falls back to an old value: a secret that lets somebody
    /// in ends with its file.
    pub(crate) async fn expected(
        &self,
        settings: &Arc<HttpSettings>,
    ) -> Result<Option<HeaderValue>, LinkFault> {
        self.get_unless(settings, |it, now| it.renew_at <= now)
            .await
    }

    async fn get_unless(
        &self,
        settings: &Arc<HttpSettings>,
        has_ended: impl Fn(&Credential, Instant) -> bool,
    ) -> Result<Option<HeaderValue>, LinkFault> {
        let state = &mut *self.0.lock().await;
        let now = Instant::now();
        state.current.take_if(|it| has_ended(it, now));
        if let Some(current) = state.current.as_ref().filter(|it| now < it.renew_at) {
            return Ok(current.value.clone());
        }
        // The result of a renewal that no request has taken for long may be outdated.
        (state.renewal)
            .take_if(|(task, deadline)| task.is_finished() && now > *deadline + READ_AGAIN);
        let (renewal, deadline) = state.renewal.get_or_insert_with(|| {
            let task = tokio::spawn(Credential::obtain(settings.clone()));
            let wait = RENEWAL_WAIT * u32::from(!state.is_failing);
            (AbortOnDropHandle::new(task), now + wait)
        });
        let result = match &state.current {
            Some(current) => match timeout_at(*deadline, renewal).await {
                Ok(result) => result,
                Err(_) => return Ok(current.value.clone()),
            },
            None => renewal.await,
        };
        state.renewal = None;
        let result = result.map_err(LinkFault::unavailable).flatten();
        let was_failing = std::mem::replace(&mut state.is_failing, result.is_err());
        match (result, &mut state.current) {
            (Ok(renewed), current) => Ok(current.insert(renewed).value.clone()),
            (Err(fault), None) => Err(fault),
            (Err(fault), Some(current)) => {
                if !was_failing {
                    log_failed_renewal(&settings.name, &fault);
                }
                current.renew_at = Instant::now() + READ_AGAIN;
                Ok(current.value.clone())
            }
        }
    }
}

impl Credential {
    async fn obtain(settings: Arc<HttpSettings>) -> Result<Self, LinkFault> {
        let now = Instant::now();
        let (text, lifetime) = obtain(&settings).await?;
        let value = text.map(HeaderValue::try_from).transpose();
        let value = value.map_err(|_| {
            LinkFault::unavailable("the token contains a character that a header cannot have")
        })?;
        Ok(Self {
            value,
            renew_at: now + lifetime.map_or(READ_AGAIN, |lifetime| lifetime * 4 / 5),
            expires_at: lifetime.map(|lifetime| now + lifetime),
        })
    }
}

/// The value of the header, and the lifetime of a token by OAuth 2.
async fn obtain(settings: &HttpSettings) -> Result<(Option<String>, Option<Duration>), LinkFault> {
    let options = &settings.options;
    if let Some(oauth2) = &options.oauth2 {
        let url = HttpUrl::parse(&oauth2.token_url).map_err(LinkFault::unavailable)?;
        let token = fetch_token(settings, oauth2, &url).await;
        let (token, lifetime) = token.map_err(|fault| {
            LinkFault::Unavailable(format!("no OAuth 2 token from {url}: {fault}"))
        })?;
        return Ok((Some(format!("Bearer {token}")), Some(lifetime)));
    }
    let text = match &options.login.username {
        Some(user) => Some(basic(
            user,
            settings
                .secret(options.login.password())
                .await?
                .as_ref()
                .map_or("", Secret::expose),
        )),
        None => settings
            .secret(options.token())
            .await?
            .map(|token| format!("Bearer {}", token.expose())),
    };
    Ok((text, None))
}

fn basic(user: &str, password: &str) -> String {
    format!(
        "Basic {}",
        BASE64.encode(format!("{user}:{password}").as_bytes())
    )
}

/// Asks for a token. Returns it with its lifetime.
async fn fetch_token(
    settings: &HttpSettings,
    oauth2: &OAuth2Settings,
    url: &HttpUrl,
) -> Result<(String, Duration), LinkFault> {
    let secret = settings.secret(oauth2.secret()).await?;
    let request = token_request(oauth2, url, secret.as_ref().map_or("", Secret::expose))
        .map_err(LinkFault::unavailable)?;
    let tls = url.tls.is_some().then(|| Tls {
        server_name: None,
        ..settings.tls.clone().unwrap_or_default()
    });
    let target = DialTarget {
        address: &url.address,
        tls: tls.as_ref(),
        ..settings.dial_target()
    };
    let mut connection = PooledConnection::open(settings, target).await?;
    let response = connection.exchange(settings, request).await?;
    let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    let text = |name| body.get(name).and_then(Value::as_str);
    let Some(token) = text("access_token").filter(|_| response.status().is_success()) else {
        // The rest of the body is not shown, because it may contain a secret.
        let error = text("error").unwrap_or("the answer has no `access_token`");
        return Err(LinkFault::Unavailable(format!(
            "HTTP {}: “{error}”",
            response.status()
        )));
    };
    // Some servers send the number as a text.
    let seconds = body
        .get("expires_in")
        .and_then(Value::as_u64)
        .or_else(|| text("expires_in")?.parse().ok());
    let seconds = seconds
        .unwrap_or(LONGEST_LIFETIME)
        .clamp(1, LONGEST_LIFETIME);
    Ok((token.to_owned(), Duration::from_secs(seconds)))
}

/// RFC 6749 §4.4.2 and §2.3.1.
fn token_request(
    oauth2: &OAuth2Settings,
    url: &HttpUrl,
    secret: &str,
) -> hyper::http::Result<Request<Bytes>> {
    let id = oauth2.client_id.as_str();
    let mut form = form_urlencoded::Serializer::new(String::new());
    form.append_pair("grant_type", "client_credentials");
    for (name, value) in [("scope", &oauth2.scope), ("audience", &oauth2.audience)] {
        form.extend_pairs(value.as_ref().map(|value| (name, value)));
    }
    let mut request = Request::post(url.path.expose())
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .header(ACCEPT, "application/json");
    if oauth2.client_authentication == ClientAuthentication::Body {
        form.extend_pairs([("client_id", id), ("client_secret", secret)]);
    } else {
        let encoded =
            |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        request = request.header(AUTHORIZATION, basic(&encoded(id), &encoded(secret)));
    }
    request.body(form.finish().into())
}
