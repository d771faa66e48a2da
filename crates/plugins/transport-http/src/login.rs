//! The header `Authorization`, and the secrets that a source expects.

use std::time::Duration;

use bridge_transport_kit::LinkFault;
use bridge_transport_kit::keys::{KeyError, Password, Secret};
use data_encoding::BASE64;
use hyper::header::HeaderValue;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::settings::HttpOptions;

/// After this time, a source reads the file of a secret again.
const READ_AGAIN: Duration = Duration::from_secs(2);

/// A secret that lets a client in. It never falls back to an old value, so it ends with its file.
#[derive(Default)]
pub(crate) struct ExpectedSecret(Mutex<Option<(Secret, Instant)>>);

impl ExpectedSecret {
    pub(crate) async fn get(&self, password: &Password) -> Result<Secret, KeyError> {
        let mut latest = self.0.lock().await;
        if let Some((secret, _)) = latest.as_ref().filter(|(_, at)| at.elapsed() < READ_AGAIN) {
            return Ok(secret.clone());
        }
        *latest = None;
        let secret = password.read().await?;
        *latest = Some((secret.clone(), Instant::now()));
        Ok(secret)
    }
}

/// The value of the header: basic with a user name, otherwise bearer. `None` if the session has no login.
pub(crate) fn authorization(
    options: &HttpOptions,
    secret: Option<&Secret>,
) -> Result<Option<HeaderValue>, LinkFault> {
    let secret = secret.map(Secret::expose);
    let text = match options.login.username() {
        Some(user) => {
            let pair = format!("{user}:{}", secret.unwrap_or_default());
            Some(format!("Basic {}", BASE64.encode(pair.as_bytes())))
        }
        None => secret.map(|token| format!("Bearer {token}")),
    };
    let value = text.map(|text| HeaderValue::from_bytes(text.as_bytes()));
    value.transpose().map_err(|_| {
        LinkFault::unavailable("the token contains a character that a header cannot have")
    })
}
