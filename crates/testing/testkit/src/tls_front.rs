//! Adds TLS in front of a port without TLS, like a load balancer.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::copy_bidirectional;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{RootCertStore, ServerConfig, ServerConnection};

use crate::acceptor::Acceptor;
use crate::certificates::CertifiedKeyFiles;
use crate::network::{ServerPort, Stream, Upstream};

/// What a client has shown to a [`TlsFront`] in its handshake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Handshake {
    /// The requested server name. A client sends none if it connects to an address.
    pub server_name: Option<String>,
    /// The negotiated application protocol.
    pub alpn: Option<String>,
    /// The certificate of the client, in the format of [`CertifiedKeyFiles::der`].
    pub client: Option<Vec<u8>>,
    /// Whether the connection uses TLS 1.3 and not 1.2.
    pub is_1_3: bool,
}

/// The settings of a [`TlsFront`]; created by [`TlsFront::builder`].
#[derive(Debug, Clone)]
#[must_use = "a builder starts nothing before `start`"]
pub struct TlsFrontBuilder {
    server: CertifiedKeyFiles,
    authority: Option<PathBuf>,
    alpn: Vec<Vec<u8>>,
    only_1_2: bool,
}

impl TlsFrontBuilder {
    /// Accepts only clients with a certificate from this authority.
    pub fn clients_of(mut self, authority: impl Into<PathBuf>) -> Self {
        self.authority = Some(authority.into());
        self
    }

    /// Sets the supported application protocols, the preferred one first. A client that offers only
    /// other protocols is refused.
    pub fn alpn(mut self, protocols: &[&str]) -> Self {
        let protocols = protocols.iter();
        self.alpn = protocols.map(|name| name.as_bytes().to_vec()).collect();
        self
    }

    /// Supports only TLS 1.2, like an old appliance.
    pub fn only_1_2(mut self) -> Self {
        self.only_1_2 = true;
        self
    }

    /// Starts in front of this port, in memory or of 127.0.0.1. Nothing has to listen there yet.
    ///
    /// # Panics
    /// If the port cannot be bound or a certificate cannot be read.
    pub async fn start(self, upstream: u16) -> TlsFront {
        let upstream = Upstream::find(upstream);
        let port = ServerPort::in_front_of(upstream);
        let listener = port.listen().await;
        let shared = Arc::new(TlsFrontShared {
            config: Mutex::new(self.config()),
            handshakes: Mutex::default(),
            failures: Mutex::default(),
        });
        let of_task = Arc::clone(&shared);
        let acceptor = Acceptor::serving(listener, move |client| {
            let shared = Arc::clone(&of_task);
            async move { shared.carry(&client, upstream).await }
        });
        TlsFront {
            port,
            builder: self,
            shared,
            _acceptor: acceptor,
        }
    }

    fn config(&self) -> Arc<ServerConfig> {
        let versions = if self.only_1_2 {
            &[&TLS12][..]
        } else {
            &[&TLS12, &TLS13][..]
        };
        // Name the provider, because another crate in the build may add a second one.
        let provider = bridge_net::keys::crypto_provider();
        let config = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(versions)
            .expect("versions that the provider knows");
        let config = match &self.authority {
            None => config.with_no_client_auth(),
            Some(authority) => {
                let mut roots = RootCertStore::empty();
                let authority = CertificateDer::from_pem_file(authority);
                roots
                    .add(authority.expect("the authority's certificate"))
                    .expect("a certificate that can be trusted");
                let verifier =
                    WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
                config.with_client_cert_verifier(verifier.expect("an authority"))
            }
        };
        let key = PrivateKeyDer::from_pem_file(&self.server.key).expect("the server's key");
        let mut config = config
            .with_single_cert(vec![self.server.der().into()], key)
            .expect("a certificate with its key");
        config.alpn_protocols.clone_from(&self.alpn);
        Arc::new(config)
    }
}

/// Decrypts TLS and forwards the data. On drop, all its connections are closed.
#[derive(Debug)]
pub struct TlsFront {
    port: ServerPort,
    builder: TlsFrontBuilder,
    shared: Arc<TlsFrontShared>,
    _acceptor: Acceptor,
}

#[derive(Debug)]
struct TlsFrontShared {
    config: Mutex<Arc<ServerConfig>>,
    handshakes: Mutex<Vec<Handshake>>,
    failures: Mutex<Vec<String>>,
}

impl TlsFront {
    /// The settings for a front with this certificate.
    pub const fn builder(server: CertifiedKeyFiles) -> TlsFrontBuilder {
        TlsFrontBuilder {
            server,
            authority: None,
            alpn: Vec::new(),
            only_1_2: false,
        }
    }

    /// Starts with this certificate in front of this port.
    pub async fn start(server: CertifiedKeyFiles, upstream: u16) -> Self {
        Self::builder(server).start(upstream).await
    }

    /// The port to connect to.
    pub const fn port(&self) -> u16 {
        self.port.number()
    }

    /// Uses this certificate for new connections.
    pub fn present(&mut self, server: CertifiedKeyFiles) {
        self.builder.server = server;
        *self.shared.config.lock() = self.builder.config();
    }

    /// The handshakes that have succeeded so far.
    pub fn handshakes(&self) -> Vec<Handshake> {
        self.shared.handshakes.lock().clone()
    }

    /// The errors of failed handshakes so far, from the view of the server.
    pub fn failures(&self) -> Vec<String> {
        self.shared.failures.lock().clone()
    }
}

impl TlsFrontShared {
    async fn carry(&self, client: &Stream, upstream: Upstream) -> io::Result<()> {
        let config = Arc::clone(&self.config.lock());
        let mut client = match TlsAcceptor::from(config).accept(client).await {
            Ok(client) => client,
            Err(error) => {
                self.failures.lock().push(error.to_string());
                return Err(error);
            }
        };
        self.handshakes
            .lock()
            .push(Handshake::of(client.get_ref().1));
        let server = upstream.connect().await?;
        copy_bidirectional(&mut client, &mut &server).await?;
        Ok(())
    }
}

impl Handshake {
    fn of(connection: &ServerConnection) -> Self {
        use tokio_rustls::rustls::ProtocolVersion::TLSv1_3;
        let alpn = connection.alpn_protocol();
        let client = connection.peer_certificates().and_then(<[_]>::first);
        Self {
            server_name: connection.server_name().map(str::to_owned),
            alpn: alpn.map(|name| String::from_utf8_lossy(name).into_owned()),
            client: client.map(|certificate| certificate.to_vec()),
            is_1_3: connection.protocol_version() == Some(TLSv1_3),
        }
    }
}
