//! Addresses, and connections to them.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_util::either::Either;

use crate::LinkFault;
use crate::keys::{Tls, client_config};

/// A host and a TCP port.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Address {
    /// A host name, or an IPv4 or IPv6 address without brackets. A scope (`fe80::1%eth0`) is kept.
    pub host: String,
    /// The TCP port.
    pub port: u16,
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl Address {
    /// Whether the address is on this machine.
    pub fn is_loopback(&self) -> bool {
        let host = self.host.trim_end_matches('.').to_ascii_lowercase();
        host == "localhost"
            || host.ends_with(".localhost")
            || host
                .parse::<IpAddr>()
                .is_ok_and(|ip| ip.to_canonical().is_loopback())
    }

    /// Opens a TCP connection, which is encrypted if there is `tls`. The caller limits the time.
    pub async fn dial(
        &self,
        tls: Option<&Tls>,
    ) -> Result<Either<TcpStream, TlsStream<TcpStream>>, LinkFault> {
        let stream = TcpStream::connect((self.host.as_str(), self.port)).await?;
        configure_socket(&stream)?;
        let Some(tls) = tls else {
            return Ok(Either::Left(stream));
        };
        let (config, _) = tls.read(client_config).await?;
        let name = tls.server_name.as_ref().unwrap_or(&self.host);
        let name = ServerName::try_from(name.clone()).map_err(LinkFault::away)?;
        let stream = TlsConnector::from(Arc::new(config))
            .connect(name, stream)
            .await;
        stream
            .map(Either::Right)
            .map_err(|error| LinkFault::Away(format!("TLS failed: {error}")))
    }
}

/// Sets the options that every outgoing TCP connection needs.
pub fn configure_socket(stream: &TcpStream) -> std::io::Result<()> {
    // Without this limit the kernel takes megabytes at once, and writes show no progress. Some
    // sandboxes do not have the option; the connection works there too.
    #[cfg(target_os = "linux")]
    let _ = socket2::SockRef::from(stream).set_tcp_notsent_lowat(64 << 10);
    // Without this option, an acknowledgement could wait for the next packet.
    stream.set_nodelay(true)
}
