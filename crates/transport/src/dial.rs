//! Opens a stream of MQTT bytes to an endpoint: socket, proxy, TLS and WebSocket, in this order.
//!
//! The connection that uses the stream only sees MQTT bytes, whatever the layers below are.

mod fault;
pub(crate) mod gate;
mod socket;
mod stream;
mod tcp_counts;
mod websocket;

use std::sync::Arc;
use std::time::Duration;

use bridge_net::credentials::Credentials;
use bridge_net::dial::{self, Deadline, DialError, DialTimings, Resolver};

use crate::dial::gate::ConnectionPermit;
use crate::stats::Counters;
use crate::{BrokerAddress, Endpoint, Network};

use socket::{Io, Socket};

pub(crate) use fault::{EndpointError, EndpointFault};
pub(crate) use socket::SocketHandle;
pub(crate) use stream::BrokerStream;
pub(crate) use tcp_counts::{TcpCounts, TcpProgress};

/// The options for opening a connection.
#[derive(Debug, Clone)]
pub(crate) struct DialOptions {
    /// The time limit for all steps together.
    pub(crate) within: Duration,
    /// The largest MQTT packet that is accepted.
    pub(crate) max_packet_size: u32,
    /// Must permit each write.
    pub(crate) pass: ConnectionPermit,
    /// Counts the bytes.
    pub(crate) counters: Arc<Counters>,
    /// The network that opens the socket.
    pub(crate) network: Network,
    /// Records the steps and their durations.
    pub(crate) steps: DialTimings,
}

/// Opens a stream to a broker. `resolver` looks up its host name.
pub(crate) async fn connect(
    endpoint: &Endpoint,
    credentials: &Credentials,
    resolver: &Resolver,
    terms: DialOptions,
) -> Result<BrokerStream, EndpointError> {
    open(endpoint, credentials, resolver, &terms)
        .await
        .map_err(|fault| EndpointError::new(endpoint, fault))
}

async fn open(
    endpoint: &Endpoint,
    credentials: &Credentials,
    resolver: &Resolver,
    terms: &DialOptions,
) -> Result<BrokerStream, EndpointFault> {
    let deadline = Deadline::after(terms.within, &terms.steps);
    let socket = reach(endpoint, credentials, resolver, terms, &deadline).await?;
    let stream = match &endpoint.tls {
        None => BrokerStream::plain(socket),
        Some(tls) => {
            let host = host(&endpoint.place);
            BrokerStream::encrypted(
                dial::encrypt(socket, host, tls, credentials.tls(), &deadline).await?,
            )
        }
    };
    let Some(websocket) = &endpoint.websocket else {
        return Ok(stream);
    };
    let request = websocket::request(endpoint, websocket)?;
    let opening = stream.within_websocket(request, terms.max_packet_size);
    deadline.run("opening the WebSocket", opening).await
}

/// Opens the socket to the broker, through the proxy if there is one.
async fn reach(
    endpoint: &Endpoint,
    credentials: &Credentials,
    resolver: &Resolver,
    terms: &DialOptions,
    deadline: &Deadline,
) -> Result<Socket, EndpointFault> {
    let socket = |io| Socket::new(io, terms.pass.clone(), terms.counters.clone());
    if let Network::Embedded(dialer) = &terms.network {
        let dialing = async {
            dialer
                .dial(&endpoint.place)
                .await
                .map_err(DialError::Socket)
        };
        let line = deadline.run("connecting", dialing).await?;
        return Ok(socket(Io::Embedded(line)));
    }
    match &endpoint.place {
        BrokerAddress::Tcp(address) => {
            let proxy = endpoint.proxy.as_ref();
            let proxy = proxy.map(|proxy| (proxy, credentials.proxy_password()));
            let fenced = |stream| socket(Io::Tcp(stream));
            Ok(dial::connect(address, proxy, resolver, deadline, fenced).await?)
        }
        BrokerAddress::Unix(path) => deadline.run("connecting", Io::unix(path)).await.map(socket),
    }
}

/// The host of a broker. A Unix socket always belongs to this machine.
fn host(place: &BrokerAddress) -> &str {
    match place {
        BrokerAddress::Tcp(address) => &address.host,
        BrokerAddress::Unix(_) => "localhost",
    }
}

#[cfg(test)]
mod tests;
