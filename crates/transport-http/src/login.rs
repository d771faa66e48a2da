//! The header `Authorization` of a session: basic, bearer, or a token by OAuth 2.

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
use tokio::time::Instant;

use crate::connection::PooledConnection;
use crate::settings::{ClientAuthentication, HttpSettings, OAuth2Settings};

/// After this time, files with secrets are read again.
pub(crate) const READ_AGAIN: Duration = Duration::from_secs(10);
/// For how many seconds a token is used at most, also if its server names no lifetime.
const LONGEST_LIFETIME: u64 = 3_600;

/// The current value of `Authorization`, and when it has to be renewed. The lock is held during a
/// renewal, so that many requests cause only one.
#[derive(Default)]
pub(crate) struct Authorization(Mutex<Option<(Option<HeaderValue>, Instant)>>);

impl Authorization {
    /// The value of the header; `None` if the session has no login. It is renewed if it is due, or
    /// if it is the value that the server has `refused`.
    pub(crate) async fn get(
        &self,
        settings: &HttpSettings,
        refused: Option<&HeaderValue>,
    ) -> Result<Option<HeaderValue>, LinkFault> {
        let mut current = self.0.lock().await;
        if let Some((value, due)) = &*current
            && Instant::now() < *due
            && (refused.is_none() || refused != value.as_ref())
        {
            return Ok(value.clone());
        }
        let (text, lifetime) = obtain(settings).await?;
        let value = text.map(HeaderValue::try_from).transpose();
        let value = value.map_err(|_| {
            LinkFault::unavailable("the token contains a character that a header cannot have")
        })?;
        *current = Some((value.clone(), Instant::now() + lifetime));
        Ok(value)
    }
}

async fn obtain(settings: &HttpSettings) -> Result<(Option<String>, Duration), LinkFault> {
    let options = &settings.options;
    if let Some(oauth2) = &options.oauth2 {
        let url = HttpUrl::parse(&oauth2.token_url).map_err(LinkFault::unavailable)?;
        let token = fetch_token(settings, oauth2, &url).await;
        let (token, lifetime) = token.map_err(|fault| {
            LinkFault::Unavailable(format!("no OAuth 2 token from {url}: {fault}"))
        })?;
        return Ok((Some(format!("Bearer {token}")), lifetime));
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
    Ok((text, READ_AGAIN))
}

fn basic(user: &str, password: &str) -> String {
    format!(
        "Basic {}",
        BASE64.encode(format!("{user}:{password}").as_bytes())
    )
}

/// Asks for a token. Returns it with the time after which it should be renewed.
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
            "HTTP {}: {error}",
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
    Ok((token.to_owned(), Duration::from_secs(seconds) * 4 / 5))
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
