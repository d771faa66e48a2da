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
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;

use crate::Address;
use crate::credentials::{CredentialSource, Credentials, Login};
use crate::keys::{Secret, Tls};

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
    logins: Arc<Mutex<Vec<Login>>>,
}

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
            logins: Arc::default(),
        }
    }

    /// The resolver, for a library that opens its sockets itself.
    pub const fn resolver(&self) -> &Resolver {
        &self.resolver
    }

    /// Connects to a server, with the files of `target` as they are now.
    ///
    /// # Errors
    /// If a file of `target` cannot be used, or if a step fails or does not end in time.
    pub fn dial<'a>(
        &'a self,
        target: DialTarget<'a>,
    ) -> BoxFuture<'a, Result<MaybeTlsStream, DialError>> {
        Box::pin(async move {
            let (login, deadline) = (self.login(target), target.deadline());
            let reading = async { Ok::<_, DialError>(login.current().await?) };
            let credentials = deadline.run("reading the credentials", reading).await?;
            self.open(target, &login, &credentials, &deadline).await
        })
    }

    /// Connects to a server with `credentials`, which `login` has made for the same TLS settings and proxy.
    ///
    /// # Errors
    /// If a step fails or does not end in time.
    pub fn dial_with<'a>(
        &'a self,
        target: DialTarget<'a>,
        login: &'a Login,
        credentials: &'a Credentials,
    ) -> BoxFuture<'a, Result<MaybeTlsStream, DialError>> {
        Box::pin(async move {
            self.open(target, login, credentials, &target.deadline())
                .await
        })
    }

    async fn open(
        &self,
        target: DialTarget<'_>,
        login: &Login,
        credentials: &Credentials,
        deadline: &Deadline,
    ) -> Result<MaybeTlsStream, DialError> {
        let proxy = target
            .proxy
            .map(|proxy| (proxy, credentials.proxy_password()));
        let socket = connect(target.address, proxy, &self.resolver, deadline, |tcp| tcp).await?;
        let Some(tls) = target.tls else {
            return Ok(Either::Left(socket));
        };
        let stream = encrypt(socket, &target.address.host, tls, credentials, deadline).await;
        if matches!(stream, Err(DialError::UnknownIssuer)) {
            login.reload_trust_store();
        }
        stream.map(Either::Right)
    }

    /// The login for `target`. It is kept, so that the trust store of the system is not loaded for each connection.
    fn login(&self, target: DialTarget<'_>) -> Login {
        let source = CredentialSource {
            secret: None,
            tls: target.tls.cloned(),
            proxy: target.proxy.cloned(),
        };
        let mut logins = self.logins.lock();
        let known = logins.iter().find(|login| *login.source() == source);
        known.cloned().unwrap_or_else(|| {
            let login = Login::new(source);
            logins.push(login.clone());
            login
        })
    }
}

impl DialTarget<'_> {
    fn deadline(&self) -> Deadline {
        Deadline::after(self.timeout, &DialTimings::default())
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
