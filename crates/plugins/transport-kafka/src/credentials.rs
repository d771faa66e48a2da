//! The credentials of librdkafka's clients, and the tokens that they ask for.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock as _, SystemClock};
use bridge_transport_kit::credentials::Credentials;
use rdkafka::client::OAuthToken;
use tokio::sync::watch;

/// The lifetime that librdkafka is told, so that it asks for the current token every few seconds. The lifetime of
/// a token in a file is not known. The cluster reads the real one from the token.
const ASKING_INTERVAL: Duration = Duration::from_secs(2);

/// The credentials of the clients of one connection of a session.
#[derive(Clone)]
pub(crate) struct KafkaLogin {
    pub(crate) credentials: Arc<Credentials>,
    /// Changes when a later login has worked.
    pub(crate) accepted: watch::Receiver<Option<Arc<Credentials>>>,
}

impl KafkaLogin {
    /// The token for the next connection to a broker, and for the next re-authentication (KIP-368).
    pub(crate) fn token(&self) -> Result<OAuthToken, Box<dyn Error>> {
        let later = self.accepted.borrow();
        let later = later.as_ref().filter(|_| later.has_changed());
        let token = later.unwrap_or(&self.credentials).secret();
        Ok(OAuthToken {
            token: token.ok_or("the session has no token")?.expose().to_owned(),
            principal_name: "bridge".to_owned(),
            lifetime_ms: SystemClock::new()
                .wall()
                .after(ASKING_INTERVAL)
                .as_millis()
                .try_into()?,
        })
    }
}
