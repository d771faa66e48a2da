//! Opens a connection to a server: name, socket, proxy and TLS, in this order.
//!
//! [`TcpDialer::dial`] does all steps. A caller that needs its own layer directly above the socket
//! calls [`connect`] and [`encrypt`] itself.

mod deadline;
mod error;
mod proxy;
mod resolver;
mod tcp;
mod tls;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::ClientConfig;
use tokio_util::either::Either;
use tracing::warn;

use crate::Address;
use crate::keys::{KeyError, KeyRing, Secret, Tls, client_config};

pub use deadline::{Deadline, DialTimings};
pub use error::DialError;
pub use proxy::HttpProxy;
pub use resolver::Resolver;
pub use tls::{bare_host, encrypt, is_closed};

/// The name of the step that looks up the host, in [`DialTimings`] and [`DialError::TimedOut`].
pub const RESOLVING: &str = "resolving the name";

/// A connection, plain or encrypted.
pub type MaybeTlsStream = Either<TcpStream, TlsStream<TcpStream>>;

/// A server, and how to connect to it.
#[derive(Debug, Clone, Copy)]
pub struct DialTarget<'a> {
    /// The host and the port.
    pub address: &'a Address,
    /// The encryption, if any.
    pub tls: Option<&'a Tls>,
    /// The proxy to connect through, if any.
    pub proxy: Option<&'a HttpProxy>,
    /// The time limit for all steps together.
    pub timeout: Duration,
}

/// Opens connections. A dialer and its clones share running DNS look-ups and TLS configurations.
///
/// All dialers are equal, so that settings that contain one can be compared.
#[derive(Debug, Clone, Default)]
pub struct TcpDialer {
    resolver: Resolver,
    configs: Arc<Mutex<TlsConfigs>>,
}

type TlsConfigs = Vec<(Tls, KeyRing<ClientConfig>)>;

impl PartialEq for TcpDialer {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for TcpDialer {}

impl TcpDialer {
    /// A dialer that tries these addresses, whatever the host is. If there are none, it looks the
    /// host up.
    pub fn with_addresses(addresses: Vec<SocketAddr>) -> Self {
        Self {
            resolver: Resolver::fixed(addresses),
            configs: Arc::default(),
        }
    }

    /// The resolver, for a library that opens its sockets itself.
    pub const fn resolver(&self) -> &Resolver {
        &self.resolver
    }

    /// Connects to a server.
    ///
    /// # Errors
    /// If a file of `target` cannot be used, or if a step fails or does not end in time.
    pub fn dial<'a>(
        &'a self,
        target: DialTarget<'a>,
    ) -> BoxFuture<'a, Result<MaybeTlsStream, DialError>> {
        Box::pin(async move {
            let deadline = Deadline::after(target.timeout, &DialTimings::default());
            let login = target.proxy.and_then(|proxy| proxy.credentials.as_ref());
            let password = match login {
                Some((_, password)) => Some(
                    deadline
                        .run("reading the keys", async {
                            Ok::<_, DialError>(password.read().await?)
                        })
                        .await?,
                ),
                None => None,
            };
            let proxy = target.proxy.map(|proxy| (proxy, password.as_ref()));
            let socket =
                connect(target.address, proxy, &self.resolver, &deadline, |tcp| tcp).await?;
            let Some(tls) = target.tls else {
                return Ok(Either::Left(socket));
            };
            let reading = async { Ok::<_, DialError>(self.tls_config(tls).await?) };
            let config = deadline.run("reading the keys", reading).await?;
            let stream = encrypt(socket, &target.address.host, tls, config, &deadline).await;
            if matches!(stream, Err(DialError::UnknownIssuer)) {
                self.reload_trust_store();
            }
            stream.map(Either::Right)
        })
    }

    /// The configuration for `tls`. It is built again only when its files have changed, so the
    /// trust store of the system is not loaded for each connection. While changed files cannot be
    /// used, the old configuration stays.
    ///
    /// # Errors
    /// If the files have never been valid, or if the system trusts no authority.
    pub async fn tls_config(&self, tls: &Tls) -> Result<Arc<ClientConfig>, KeyError> {
        let log = |error: &KeyError| {
            warn!(
                event = "session_keys_not_renewed",
                reason = %error,
                "cannot use the changed TLS files: the old ones stay in use"
            );
        };
        self.ring(tls).take(log).await
    }

    fn ring(&self, tls: &Tls) -> KeyRing<ClientConfig> {
        let mut configs = self.configs();
        if let Some((_, ring)) = configs.iter().find(|(known, _)| known == tls) {
            return ring.clone();
        }
        let settings = tls.clone();
        let ring = KeyRing::new(tls.files().cloned().collect(), true, move |contents| {
            Ok(client_config(&settings, contents)?.0)
        });
        configs.push((tls.clone(), ring.clone()));
        ring
    }

    /// Makes the next connection load the trust store again. This is for a server with an unknown
    /// authority, which an administrator may add to the store.
    pub fn reload_trust_store(&self) {
        for (_, ring) in &*self.configs() {
            ring.reload_trust_store();
        }
    }

    fn configs(&self) -> MutexGuard<'_, TlsConfigs> {
        self.configs.lock()
    }
}

/// Opens a socket to `address`, through the proxy if there is one. The proxy comes with its current
/// password. `wrap` gets the socket before the first byte is sent.
///
/// # Errors
/// If the name has no address that accepts the connection in time, or if the proxy opens no tunnel.
pub async fn connect<S: AsyncRead + AsyncWrite + Unpin>(
    address: &Address,
    proxy: Option<(&HttpProxy, Option<&Secret>)>,
    resolver: &Resolver,
    deadline: &Deadline,
    wrap: impl FnOnce(TcpStream) -> S,
) -> Result<S, DialError> {
    let Some((proxy, password)) = proxy else {
        return tcp::connect(address, resolver, deadline).await.map(wrap);
    };
    let stream = tcp::connect(&proxy.address, resolver, deadline).await;
    let mut socket = wrap(stream.map_err(|error| DialError::ProxyUnreachable(Box::new(error)))?);
    let password = password.map_or("", Secret::expose);
    let login = proxy
        .credentials
        .as_ref()
        .map(|(name, _)| (name.as_str(), password));
    let tunnel = proxy::tunnel(&mut socket, address, login);
    deadline.run("waiting for the proxy", tunnel).await?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use bridge_testkit::CertificateAuthority;

    use super::*;
    use crate::keys::{ClientCertificate, Trust};

    #[tokio::test]
    async fn a_tls_configuration_is_built_again_only_when_its_files_change() {
        let authority = CertificateAuthority::new();
        let (old, new) = (authority.client("old"), authority.client("new"));
        let tls = Tls {
            trust: Trust::File(authority.certificate()),
            client: Some(ClientCertificate {
                certificate: old.certificate.clone(),
                key: old.key.clone(),
            }),
            ..Tls::default()
        };
        let dialer = TcpDialer::default();
        let first = dialer.tls_config(&tls).await.unwrap();
        let second = dialer.clone().tls_config(&tls).await.unwrap();
        assert!(Arc::ptr_eq(&first, &second), "nothing has changed");
        old.replace_certificate_with(&new);
        let half = dialer.tls_config(&tls).await.unwrap();
        assert!(Arc::ptr_eq(&first, &half), "half a pair is not used");
        let never_valid = TcpDialer::default().tls_config(&tls).await;
        assert!(matches!(never_valid, Err(KeyError::KeyMismatch { .. })));
        old.replace_key_with(&new);
        let renewed = dialer.tls_config(&tls).await.unwrap();
        assert!(!Arc::ptr_eq(&first, &renewed), "the files have changed");
        dialer.reload_trust_store();
        let reloaded = dialer.tls_config(&tls).await.unwrap();
        assert!(
            !Arc::ptr_eq(&renewed, &reloaded),
            "the trust store may have changed"
        );
    }
}
