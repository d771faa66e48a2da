//! The network that opens the connections of a session.

use std::fmt;
use std::io;
use std::sync::Arc;

use bridge_core::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite};

use super::BrokerAddress;

/// A stream of bytes in both directions.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// Opens connections instead of the operating system, for programs that embed this crate.
pub trait Dialer: fmt::Debug + Send + Sync {
    /// Connects to `place`. The connection is closed when the returned stream is dropped.
    fn dial(&self, place: &BrokerAddress) -> BoxFuture<'_, io::Result<Box<dyn Duplex>>>;
}

/// The network that opens the connections of a session. Proxies only work with [`Network::System`].
#[derive(Debug, Clone, Default)]
pub enum Network {
    /// The operating system.
    #[default]
    System,
    /// The program that embeds this crate.
    Embedded(Arc<dyn Dialer>),
}

impl PartialEq for Network {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::System, Self::System) => true,
            (Self::Embedded(one), Self::Embedded(other)) => Arc::ptr_eq(one, other),
            _ => false,
        }
    }
}

impl Eq for Network {}
