//! Finds the credentials that the cluster accepts.

use std::sync::Arc;

use bridge_transport_kit::LinkFault;
use bridge_transport_kit::credentials::Credentials;
use rdkafka::producer::{DeliveryResult, Producer as _, ProducerContext, ThreadedProducer};

use crate::KafkaSettings;
use crate::client::{self, ClientErrors, blocking, drop_elsewhere};
use crate::credentials::KafkaLogin;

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
