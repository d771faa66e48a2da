//! Opens a connection to a server: name, socket, proxy and TLS, in this order.
//!
//! [`TcpDialer::dial`](crate::TcpDialer::dial) does all steps. A caller that needs its own layer directly above the socket
//! calls [`connect`] and [`encrypt`] itself.

mod deadline;
mod error;
mod proxy;
mod resolver;
mod tcp;
mod tls;

use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;

use crate::Address;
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

impl DialTarget<'_> {
    pub(crate) fn deadline(&self) -> Deadline {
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
