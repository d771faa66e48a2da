//! Opens a stream of MQTT bytes to an endpoint: socket, proxy, TLS and WebSocket, in this order.
//!
//! The connection that uses the stream only sees MQTT bytes, whatever the layers below are.

mod deadline;
mod fault;
mod proxy;
mod resolver;
mod socket;
mod stream;
mod tcp;
mod tls;
mod websocket;

use std::time::Duration;

use crate::keys::Keys;
use crate::session::gate::Pass;
use crate::{Endpoint, Network, Place};

use deadline::Deadline;
pub(crate) use deadline::Steps;
use socket::Socket;

pub(crate) use fault::{DialError, Fault};
pub(crate) use resolver::Resolver;
pub(crate) use socket::SocketHandle;
pub(crate) use stream::Stream;
pub(crate) use tls::closed;

/// The options for opening a connection.
#[derive(Debug, Clone)]
pub(crate) struct DialOptions {
    /// The time limit for all steps together.
    pub(crate) within: Duration,
    /// The largest MQTT packet that is accepted.
    pub(crate) max_packet_size: u32,
    /// Must permit each write.
    pub(crate) pass: Pass,
    /// The network that opens the socket.
    pub(crate) network: Network,
    /// Records the steps and their durations.
    pub(crate) steps: Steps,
}

/// Opens a stream to a broker. `resolver` looks up its host name.
pub(crate) async fn connect(
    endpoint: &Endpoint,
    keys: &Keys,
    resolver: &mut Resolver,
    terms: DialOptions,
) -> Result<Stream, DialError> {
    open(endpoint, keys, resolver, &terms)
        .await
        .map_err(|fault| DialError::new(endpoint, fault))
}

async fn open(
    endpoint: &Endpoint,
    keys: &Keys,
    resolver: &mut Resolver,
    terms: &DialOptions,
) -> Result<Stream, Fault> {
    let deadline = Deadline::after(terms.within, &terms.steps);
    let socket = reach(endpoint, keys, resolver, terms, &deadline).await?;
    let stream = match (&endpoint.tls, &keys.tls) {
        (None, _) => Stream::plain(socket),
        (Some(tls), Some(config)) => {
            let name = tls::server_name(endpoint, tls)?;
            let shaking = tls::encrypt(socket, name, config.clone());
            Stream::encrypted(deadline.run("doing the TLS handshake", shaking).await?)
        }
        // This cannot happen: the keys were built for the same endpoint.
        (Some(_), None) => return Err(Fault::NoTlsKeys),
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
    keys: &Keys,
    resolver: &mut Resolver,
    terms: &DialOptions,
    deadline: &Deadline,
) -> Result<Socket, Fault> {
    if let Network::Embedded(dialer) = &terms.network {
        let dialing = async { dialer.dial(&endpoint.place).await.map_err(Fault::Socket) };
        let line = deadline.run("connecting", dialing).await?;
        return Ok(Socket::embedded(line, terms.pass.clone()));
    }
    let resolve = async |host: &str, port| resolver.resolve(host, port).await;
    match (&endpoint.place, &endpoint.proxy) {
        (Place::Tcp(address), None) => {
            let stream = tcp::connect(address, deadline, resolve).await?;
            Ok(Socket::tcp(stream, terms.pass.clone()))
        }
        (Place::Tcp(address), Some(proxy)) => {
            let stream = tcp::connect(&proxy.address, deadline, resolve)
                .await
                .map_err(|fault| Fault::ProxyUnreachable(Box::new(fault)))?;
            let mut socket = Socket::tcp(stream, terms.pass.clone());
            let credentials = proxy.credentials.as_ref().map(|(name, _)| {
                let password = keys.proxy_password.as_ref();
                (
                    name.as_str(),
                    password.map_or("", |password| password.expose()),
                )
            });
            let tunnel = proxy::tunnel(&mut socket, address, credentials);
            deadline.run("waiting for the proxy", tunnel).await?;
            Ok(socket)
        }
        (Place::Unix(path), _) => {
            let connecting = Socket::unix(path, terms.pass.clone());
            deadline.run("connecting", connecting).await
        }
    }
}

#[cfg(test)]
mod tests;
