//! Accepts the connections of a source: a limited number, each with deadlines.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, TopicFilter};
use bridge_net::http::{ServerLimits, serve};
use bridge_net::keys::{Reload, ServerCertificate};
use bridge_transport_kit::{LinkFault, Receiver, RefusedFilters, SourceInbox};
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::endpoint::HttpEndpoint;
use crate::settings::HttpSettings;

const LIMITS: ServerLimits = ServerLimits {
    // Further connections wait, so that the journal and the other sessions can still open files.
    connections: 512,
    evict_after: Duration::from_secs(1),
    head: Duration::from_secs(15),
    stall: Duration::from_secs(30),
    lifetime: Duration::from_secs(300),
    last_request: Duration::from_secs(300),
    // At a stop, every request has its answer. A client that does not read it has to send again.
    grace: Duration::from_secs(1),
    head_size: 64 << 10,
    half_close: true,
};
/// How often the files of the certificate are checked.
const RELOAD_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) struct HttpListener {
    pub(crate) settings: Arc<HttpSettings>,
    pub(crate) filters: Vec<TopicFilter>,
}

impl HttpListener {
    async fn bind(&self) -> std::io::Result<TcpListener> {
        let address = &self.settings.url.address;
        TcpListener::bind((address.host.as_str(), address.port)).await
    }

    async fn certificate(&self) -> Result<Option<Arc<ServerCertificate>>, LinkFault> {
        let Some(tls) = self.settings.tls.clone() else {
            return Ok(None);
        };
        let read = spawn_blocking(|| ServerCertificate::read(tls)).await;
        Ok(Some(Arc::new(read.map_err(LinkFault::unavailable)??)))
    }

    /// Checks the files of the certificate for ever.
    async fn renew(&self, certificate: Option<Arc<ServerCertificate>>) {
        while let Some(certificate) = certificate.clone() {
            sleep(RELOAD_INTERVAL).await;
            if let Ok(Reload::Unusable(error)) = spawn_blocking(move || certificate.reload()).await
            {
                let session = &self.settings.name;
                warn!(event = "session_keys_not_renewed", %session, %error, "the old certificate stays in use");
            }
        }
        std::future::pending::<()>().await;
    }

    async fn listen(&self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        let certificate = self.certificate().await?;
        let listener = self.bind().await.map_err(|error| cannot_listen(&error))?;
        let endpoint = Arc::new(HttpEndpoint::new(
            self.settings.clone(),
            self.filters.clone(),
            inbox.clone(),
        ));
        inbox.subscribed(&Vec::new());
        let stop = CancellationToken::new();
        let serving = serve(
            listener,
            certificate.clone(),
            LIMITS,
            stop.clone(),
            move |request, _| {
                let endpoint = endpoint.clone();
                async move { endpoint.answer(request).await }
            },
        );
        tokio::join!(serving, async {
            tokio::select! {
                () = inbox.closed() => stop.cancel(),
                () = self.renew(certificate) => {}
            }
        });
        Ok(())
    }
}

impl Receiver for HttpListener {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.listen(inbox))
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(async {
            self.certificate().await?;
            match self.bind().await {
                // The running bridge may have the port.
                Err(error) if error.kind() != ErrorKind::AddrInUse => Err(cannot_listen(&error)),
                _ => Ok(Vec::new()),
            }
        })
    }
}

fn cannot_listen(error: &std::io::Error) -> LinkFault {
    LinkFault::Unavailable(format!(
        "cannot listen: {error}; the URL of an HTTP source is a free address of this machine"
    ))
}
