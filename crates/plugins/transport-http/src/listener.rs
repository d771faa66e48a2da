//! Accepts the connections of a source: a limited number, each with deadlines.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, StoreError, TopicFilter};
use bridge_net::http::{ServerLimits, serve};
use bridge_net::keys::{Reload, ServerCertificate, Trust};
use bridge_transport_kit::credentials::CredentialSource;
use bridge_transport_kit::{LinkFault, Receiver, RefusedFilters, SourceInbox};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use crate::endpoint::{HttpEndpoint, SaveRequest};
use crate::idempotency::KnownKeys;
use crate::key_log::KeyLog;
use crate::settings::HttpSettings;
use crate::signature::SignatureSettings;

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
/// How often keys are saved while no request waits for this.
const SAVE_INTERVAL: Duration = Duration::from_millis(200);
/// How long the saving of keys may delay the answers.
const SAVE_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct HttpListener {
    pub(crate) settings: Arc<HttpSettings>,
    pub(crate) filters: Vec<TopicFilter>,
}

impl HttpListener {
    async fn bind(&self) -> std::io::Result<TcpListener> {
        let address = &self.settings.url.address;
        let host = match crate::settings::exposure(&self.settings) {
            Some(_) => "127.0.0.1",
            None => address.host.as_str(),
        };
        TcpListener::bind((host, address.port)).await
    }

    async fn certificate(&self) -> Result<Option<Arc<ServerCertificate>>, LinkFault> {
        let Some(tls) = self.settings.tls.clone() else {
            return Ok(None);
        };
        let read = spawn_blocking(|| ServerCertificate::read(tls)).await;
        Ok(Some(Arc::new(read.map_err(LinkFault::unavailable)??)))
    }

    /// Makes it a condition if a file is unusable that lets clients in. The source itself never uses these logins,
    /// because they would fall back to an old secret.
    fn watch_files(&self) {
        let HttpSettings {
            options,
            tls,
            credentials,
            ..
        } = &*self.settings;
        let signature = options
            .signature
            .as_ref()
            .and_then(SignatureSettings::secret);
        let login = CredentialSource {
            secret: options.secret(),
            tls: tls.clone().filter(|tls| tls.trust != Trust::System),
            proxy: None,
        };
        credentials.login("clients", login);
        let signature = CredentialSource {
            secret: signature.map(Into::into),
            ..CredentialSource::default()
        };
        credentials.login("signature of clients", signature);
    }

    /// Checks the files of the certificate for ever.
    async fn renew(&self, certificate: Option<Arc<ServerCertificate>>) {
        while let Some(certificate) = certificate.clone() {
            sleep(RELOAD_INTERVAL).await;
            let reload = move || (certificate.reload(), certificate.refuses_everybody());
            let session = &self.settings.name;
            match spawn_blocking(reload).await {
                Ok((Reload::Unusable(error), true)) => {
                    error!(event = "source_refuses_everybody", %session, %error, "the source refuses every client until `ca_file` and `crl_file` can be used again");
                }
                Ok((Reload::Unusable(error), false)) => {
                    warn!(event = "session_keys_not_renewed", %session, %error, "the old certificate stays in use");
                }
                _ => {}
            }
        }
        std::future::pending::<()>().await;
    }

    /// Saves the keys of settled messages until the source is closed. The requests that are `waiting`
    /// for this share one write.
    async fn save_keys(
        &self,
        mut log: KeyLog,
        endpoint: Arc<HttpEndpoint>,
        mut waiting: mpsc::Receiver<SaveRequest>,
        inbox: &SourceInbox,
    ) {
        let (mut is_failing, mut is_last_round) = (false, false);
        while !is_last_round {
            let mut requests = Vec::new();
            // A message may also settle after its client has stopped waiting.
            tokio::select! {
                _ = waiting.recv_many(&mut requests, LIMITS.connections) => {}
                () = sleep(SAVE_INTERVAL) => {}
                () = inbox.closed() => is_last_round = true,
            }
            let settled = endpoint.keys().take_settled();
            if !settled.is_empty() {
                let saved = self.in_time(SAVE_TIMEOUT, log.append(&settled)).await;
                if let Some(error) = saved.as_ref().err().filter(|_| !is_failing) {
                    self.log_failure(error);
                }
                is_failing = saved.is_err();
            }
            drop(requests);
        }
    }

    async fn in_time<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        timeout(limit, work).await.unwrap_or_else(|_| {
            Err(StoreError::Io {
                action: "use",
                place: format!("the idempotency keys of session {}", self.settings.name),
                error: format!("no answer within {limit:?}"),
            })
        })
    }

    /// The source goes on without the store, because a duplicate is better than a refused message.
    fn log_failure(&self, error: &StoreError) {
        warn!(event = "idempotency_keys_not_kept", session = %self.settings.name, %error, "a request that is repeated after a restart may add a second message; check the disk or the database");
    }

    async fn listen(&self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        self.watch_files();
        let certificate = self.certificate().await?;
        let listener = self.bind().await.map_err(|error| cannot_listen(&error))?;
        let mut log = KeyLog::new(inbox.documents(), &self.settings.id);
        let loaded = self
            .in_time(self.settings.connect_timeout, log.load())
            .await;
        let loaded = loaded.inspect_err(|error| self.log_failure(error));
        let keys = KnownKeys::of_settled(loaded.unwrap_or_default());
        let (saves, waiting) = mpsc::channel(LIMITS.connections);
        let endpoint = Arc::new(HttpEndpoint::new(
            self.settings.clone(),
            &self.filters,
            inbox.clone(),
            keys,
            saves,
        ));
        let saving = self.save_keys(log, endpoint.clone(), waiting, inbox);
        inbox.subscribed(&Vec::new());
        let stop = CancellationToken::new();
        let serving = serve(
            listener,
            certificate.clone(),
            LIMITS,
            stop.clone(),
            move |request, peer: SocketAddr| {
                let endpoint = endpoint.clone();
                async move { endpoint.answer(request, peer.ip()).await }
            },
        );
        tokio::join!(serving, saving, async {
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
            if let Some(signature) = &self.settings.options.signature
                && let Some(secret) = signature.secret()
            {
                signature.usable_key(&secret.read().await?)?;
            }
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
        "cannot listen: {error}; the URL of an HTTP source is a free network address of this machine"
    ))
}
