//! The address of a broker, and how to connect to it.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use super::{Address, HttpProxy, Tls};

/// The brokers of a session: one, or several of which the session uses one at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Brokers {
    /// The preferred broker.
    pub first: Endpoint,
    /// The other brokers, in the order in which they are tried when the one before cannot be
    /// reached.
    pub rest: Vec<Endpoint>,
    /// How long the session uses another broker before it tries the preferred one again; with `None`,
    /// a source follows its messages, and a destination stays until that connection ends.
    pub fail_back: Option<Duration>,
}

impl Brokers {
    /// One broker.
    pub const fn one(endpoint: Endpoint) -> Self {
        Self {
            first: endpoint,
            rest: Vec::new(),
            fail_back: None,
        }
    }

    /// All brokers, the preferred one first.
    pub fn iter(&self) -> impl Iterator<Item = &Endpoint> {
        std::iter::once(&self.first).chain(&self.rest)
    }
}

impl fmt::Display for Brokers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.first.fmt(f)?;
        for endpoint in &self.rest {
            write!(f, ", {endpoint}")?;
        }
        Ok(())
    }
}

/// One address of a broker, with all layers of the connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    /// The address of the socket.
    pub place: BrokerAddress,
    /// Encryption, if any.
    pub tls: Option<Tls>,
    /// WebSocket settings, if MQTT runs over a WebSocket (MQTT 5 §6).
    pub websocket: Option<WebSocket>,
    /// The HTTP proxy to connect through (`CONNECT`), if any; TCP only.
    pub proxy: Option<HttpProxy>,
}

impl Endpoint {
    /// Whether the broker runs on this machine.
    pub fn is_local(&self) -> bool {
        match &self.place {
            BrokerAddress::Unix(_) => true,
            BrokerAddress::Tcp(address) => address.is_loopback() && self.proxy.is_none(),
        }
    }

    /// Plain TCP.
    pub const fn tcp(address: Address) -> Self {
        Self {
            place: BrokerAddress::Tcp(address),
            tls: None,
            websocket: None,
            proxy: None,
        }
    }
}

impl fmt::Display for Endpoint {
    /// As a URL without secrets: a query or a long path may contain a token, so it is left out.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = match (&self.websocket, &self.tls) {
            (None, None) => "mqtt",
            (None, Some(_)) => "mqtts",
            (Some(_), None) => "ws",
            (Some(_), Some(_)) => "wss",
        };
        match &self.place {
            BrokerAddress::Tcp(address) => write!(f, "{scheme}://{address}")?,
            BrokerAddress::Unix(path) => write!(f, "{scheme}+unix://{}", path.display())?,
        }
        match &self.websocket {
            Some(WebSocket { path, .. }) => {
                let (path, query) = path
                    .split_once('?')
                    .map_or((&**path, ""), |it| (it.0, "?…"));
                // The usual paths are short: `/mqtt`, `/ws`.
                write!(f, "{}{query}", if path.len() > 8 { "/…" } else { path })
            }
            None => Ok(()),
        }
    }
}

/// The address of a broker's socket.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum BrokerAddress {
    /// A TCP address.
    Tcp(Address),
    /// A Unix socket on this machine.
    Unix(PathBuf),
}

/// The settings of a WebSocket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebSocket {
    /// The path of the request, beginning with a slash, with a query if there is one.
    pub path: String,
    /// Additional headers of the request; their values may be secret.
    pub headers: Vec<(String, super::Secret)>,
}
