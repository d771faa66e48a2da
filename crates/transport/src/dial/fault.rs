//! Why a broker cannot be reached, and what is likely to help.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use tokio_rustls::rustls::{self, AlertDescription, CertificateError};
use tokio_tungstenite::tungstenite;

use crate::Endpoint;
use crate::certificate_unusable;

/// An endpoint that could not be reached.
#[derive(Debug, thiserror::Error)]
#[error("{endpoint}: {fault}")]
pub(crate) struct DialError {
    endpoint: String,
    #[source]
    fault: Fault,
}

impl DialError {
    pub(super) fn new(endpoint: &Endpoint, fault: Fault) -> Self {
        Self {
            endpoint: endpoint.to_string(),
            fault,
        }
    }
}

/// Why a connection attempt failed. Where the cause can be guessed, the text says what to do.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Fault {
    // === the socket ===
    #[error("cannot resolve the name {host}: {source}")]
    Name {
        host: String,
        #[source]
        source: io::Error,
    },
    #[error("the name {host} has no address")]
    NoAddress { host: String },
    #[error("cannot connect to {at}: {source}{}", hint(source))]
    Connect {
        at: SocketAddr,
        #[source]
        source: io::Error,
    },
    #[error("no answer from {at}; a firewall may block the connection")]
    Silent { at: SocketAddr },
    #[error("cannot connect to {}: {source}{}", path.display(), hint(source))]
    Unix {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("timed out after {within:?} while {doing}")]
    TimedOut {
        doing: &'static str,
        within: Duration,
    },
    #[error("the lease has ended: the session must not send anything")]
    Fenced,
    #[error("{0}")]
    Socket(io::Error),

    // === another kind of server answers ===
    #[error("this port expects TLS; use mqtts:// or wss://")]
    SpeaksTls,
    #[error("the server speaks HTTP; use ws:// or wss://, or the port for plain MQTT")]
    SpeaksHttp,
    #[error("the server does not speak TLS; use mqtt:// or ws:// for a port without TLS")]
    NotTls,
    #[error(
        "the connection was closed during the TLS handshake; \
         if this port does not use TLS, use mqtt:// or ws://"
    )]
    ClosedInHandshake,

    // === the broker's certificate ===
    #[error(
        "the broker's certificate comes from an unknown authority; \
         set tls.ca_file to a file with the certificate of that authority"
    )]
    UnknownIssuer,
    #[error("the broker's certificate has expired; renew it, or correct the clock of this machine")]
    Expired,
    #[error("the broker's certificate is not valid yet; check the clock of this machine")]
    NotValidYet,
    #[error(
        "the broker's certificate is not for this name{}; \
         use a name from the certificate in the URL or in tls.server_name",
        names(held)
    )]
    WrongName { held: Vec<String> },
    #[error("the broker's certificate cannot be used: {}", certificate_unusable(.0))]
    Certificate(CertificateError),
    #[error(
        "{name:?} is not a valid server name; \
         set tls.server_name to a name from the broker's certificate"
    )]
    ServerName { name: String },
    #[error("the broker does not know this server name; set tls.server_name to one that it uses")]
    NameUnknown,

    // === our own certificate ===
    #[error(
        "the broker asks for a client certificate; \
         set tls.certificate_file and tls.key_file"
    )]
    ClientCertificateWanted,
    #[error(
        "the broker does not accept our client certificate ({0:?}); \
         it must be valid, and issued by an authority that the broker trusts"
    )]
    ClientCertificateRefused(AlertDescription),
    #[error(
        "the broker refuses the TLS handshake; it may require a client certificate \
         (tls.certificate_file, tls.key_file), or support none of our ciphers"
    )]
    HandshakeRefused,

    // === TLS otherwise ===
    #[error(
        "broker and bridge support no common TLS version or cipher ({0}); see tls.minimum_version"
    )]
    TlsIncompatible(String),
    #[error("the broker accepts none of the protocols in tls.alpn")]
    Alpn,
    #[error("TLS: {0}")]
    Tls(rustls::Error),
    #[error("a defect: the keys for TLS are missing; please report it")]
    NoTlsKeys,

    // === WebSocket ===
    #[error("the path {path:?} is not valid in a URL")]
    WebSocketPath { path: String },
    #[error(
        "the header {name} cannot be sent: its name or value is not valid, \
         or the bridge sets it itself"
    )]
    WebSocketHeader { name: String },
    #[error("{}", refused_upgrade(*status))]
    WebSocketRefused { status: u16 },
    #[error(
        "the connection was closed before the WebSocket was open; \
         if this port uses TLS, use wss://, and if it is for plain MQTT, use mqtt://"
    )]
    ClosedInUpgrade,
    #[error("the server does not support MQTT over WebSocket (subprotocol mqtt)")]
    NoSubprotocol,
    #[error("the server is not a WebSocket server: {0}")]
    NotWebSocket(Box<tungstenite::Error>),
    #[error("the broker sent a text frame, but MQTT needs binary frames (MQTT 5 §6)")]
    TextFrame,
    #[error("the broker closed the WebSocket: {code} {reason:?}")]
    WebSocketClosed { code: u16, reason: String },
    #[error(
        "WebSocket message too long: it has more than {most} bytes; set max_packet_size higher \
         than the message, or set on_too_large: withhold"
    )]
    WebSocketMessageTooLong { most: usize },
    #[error("WebSocket: {0}")]
    WebSocket(Box<tungstenite::Error>),

    // === the proxy ===
    #[error("the proxy: {0}")]
    ProxyUnreachable(Box<Fault>),
    #[error("the proxy requires a user name and a password (407); set proxy.username")]
    ProxyCredentialsWanted,
    #[error("the proxy refuses the user name or the password (407)")]
    ProxyCredentialsRefused,
    #[error("the proxy refuses to connect to the broker (HTTP {status}){}", refused_way(*status))]
    ProxyRefused { status: u16 },
    #[error("the server is not an HTTP proxy")]
    ProxyNotHttp,
    #[error("the proxy closed the connection: {0}")]
    ProxyLost(io::Error),
}

fn hint(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => "; is the broker running, and is this its port?",
        io::ErrorKind::NotFound => "; is the broker running, and is this its socket?",
        io::ErrorKind::PermissionDenied => "; the bridge needs write permission for the socket",
        _ => "",
    }
}

fn names(held: &[String]) -> String {
    match held {
        [] => String::new(),
        held => {
            let held: Vec<&str> = held.iter().map(|name| bare(name)).collect();
            format!(", but for {}", held.join(", "))
        }
    }
}

/// The plain name from a certificate. The TLS library shows it as `DnsName("…")`.
fn bare(shown: &str) -> &str {
    let inner = shown.split_once('(').map(|(_, rest)| rest);
    let inner = inner.and_then(|rest| rest.strip_suffix(')'));
    inner.unwrap_or(shown).trim_matches('"')
}

fn refused_upgrade(status: u16) -> String {
    let why = match status {
        401 | 403 => "it requires a login; see websocket.headers",
        404 => "there is none at this path",
        426 => "it requires another version of the protocol",
        200..=299 => "it answered, but not as a WebSocket; is this the right path?",
        300..=399 => "it redirects to another address",
        _ => "it refused the request",
    };
    format!("no WebSocket (HTTP {status}): {why}")
}

fn refused_way(status: u16) -> &'static str {
    match status {
        403 | 405 => "; it may not permit this host and port",
        502..=504 => "; it cannot reach the broker",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_a_certificate_are_shown_plainly() {
        let held = ["DnsName(\"a.example\")", "IpAddress(127.0.0.1)", "plain"];
        let held = held.map(str::to_owned);
        let said = Fault::WrongName {
            held: held.to_vec(),
        };
        let said = said.to_string();
        assert!(
            said.contains("but for a.example, 127.0.0.1, plain;"),
            "{said}"
        );
    }
}
