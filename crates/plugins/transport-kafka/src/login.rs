//! Finds the credentials that the cluster accepts, and gives librdkafka its tokens.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock as _, SystemClock};
use bridge_transport_kit::LinkFault;
use bridge_transport_kit::credentials::Credentials;
use rdkafka::client::OAuthToken;
use rdkafka::producer::{DeliveryResult, Producer as _, ProducerContext, ThreadedProducer};
use tokio::sync::watch;

use crate::KafkaSettings;
use crate::client::{self, ClientErrors, blocking, drop_elsewhere};

/// The lifetime that librdkafka is told, so that it asks for the current token every few seconds. The lifetime of
/// a token in a file is not known. The cluster reads the real one from the token.
const ASKING_INTERVAL: Duration = Duration::from_secs(2);

/// The credentials of the clients of one connection of a session.
#[derive(Clone)]
pub(crate) struct KafkaLogin {
    pub(crate) credentials: Arc<Credentials>,
    /// Changes when a later login has worked.
    accepted: watch::Receiver<Option<Arc<Credentials>>>,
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

impl ProducerContext for ClientErrors {
    type DeliveryOpaque = ();

    fn delivery(&self, _: &DeliveryResult<'_>, (): ()) {}
}

/// Returns the context for clients that use the accepted credentials. librdkafka would repeat a refused login
/// for ever, so a client of its own tests them.
pub(crate) async fn log_in(settings: Arc<KafkaSettings>) -> Result<ClientErrors, LinkFault> {
    let login = settings.login(settings.options.token.secret(&settings.options.login));
    let attempt = |credentials: Arc<Credentials>| {
        let has_login = credentials.secret().is_some() || credentials.certificate().is_some();
        let accepted = login.watch_accepted();
        let errors = ClientErrors::new(
            settings.clone(),
            KafkaLogin {
                credentials,
                accepted,
            },
        );
        async move {
            if has_login {
                ask_cluster(&errors).await?;
            }
            Ok(errors)
        }
    };
    login.log_in(attempt).await
}

async fn ask_cluster(errors: &ClientErrors) -> Result<(), LinkFault> {
    let (config, context) = (client::config(errors, &[]), errors.clone());
    let asking = blocking(move || {
        let producer = config.create_with_context::<_, ThreadedProducer<_>>(context.clone());
        let producer = producer.map_err(LinkFault::unavailable)?;
        let metadata = producer.client().fetch_metadata(None, context.timeout());
        let result = metadata.map(drop).map_err(|error| context.explain(&error));
        drop_elsewhere(producer);
        result
    });
    tokio::select! {
        biased;
        answer = asking => answer?,
        fault = errors.login_refused() => Err(fault),
    }
}
