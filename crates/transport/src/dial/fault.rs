//! Why a broker cannot be reached, and what is likely to help.

use std::io;
use std::path::PathBuf;

use bridge_net::dial::DialError;
use tokio_tungstenite::tungstenite;

use crate::Endpoint;

/// An endpoint that could not be reached.
#[derive(Debug, thiserror::Error)]
#[error("{endpoint}: {fault}")]
pub(crate) struct EndpointError {
    endpoint: String,
    #[source]
    fault: Box<EndpointFault>,
}

impl EndpointError {
    /// Whether the certificate of the broker is from an authority that is not trusted.
    pub(crate) fn has_unknown_issuer(&self) -> bool {
        matches!(*self.fault, EndpointFault::Dial(DialError::UnknownIssuer))
    }

    /// Whether the broker or the way to it is down. A gateway says so with HTTP 502 to 504.
    pub(crate) fn is_unreachable(&self) -> bool {
        match &*self.fault {
            EndpointFault::Dial(error) | EndpointFault::NotTls(error) => matches!(
                error,
                DialError::Name { .. }
                    | DialError::NoAddress { .. }
                    | DialError::Connect { .. }
                    | DialError::Silent { .. }
                    | DialError::TimedOut { .. }
                    | DialError::Socket(_)
                    | DialError::ClosedInHandshake
                    | DialError::ProxyUnreachable(_)
                    | DialError::ProxyLost(_)
                    | DialError::ProxyRefused { status: 502..=504 }
            ),
            EndpointFault::Unix { .. }
            | EndpointFault::ClosedInUpgrade
            | EndpointFault::WebSocketRefused { status: 502..=504 } => true,
            _ => false,
        }
    }

    /// Whether the attempt has failed in the handshake of TLS or WebSocket.
    pub(crate) fn has_reached_server(&self) -> bool {
        matches!(
            *self.fault,
            EndpointFault::NotTls(_)
                | EndpointFault::ClosedInUpgrade
                | EndpointFault::WebSocketRefused { .. }
        )
    }

    pub(super) fn new(endpoint: &Endpoint, fault: EndpointFault) -> Self {
        Self {
            endpoint: endpoint.to_string(),
            fault: Box::new(fault),
        }
    }
}

/// Why a connection attempt failed. Where the cause can be guessed, the text says what to do.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EndpointFault {
    // === the socket ===
    #[error("{}", .0.with_remedy())]
    Dial(DialError),
    #[error("cannot connect to {}: {source}{}", path.display(), hint(source))]
    Unix {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("the lease has ended: the session must not send anything")]
    Fenced,

    // === another kind of server answers ===
    #[error("this port expects TLS; use mqtts:// or wss://")]
    SpeaksTls,
    #[error("the server speaks HTTP; use ws:// or wss://, or the port for plain MQTT")]
    SpeaksHttp,
    #[error("{0}; if this port does not use TLS, use mqtt:// or ws://")]
    NotTls(DialError),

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
}

impl From<DialError> for EndpointFault {
    fn from(error: DialError) -> Self {
        match error {
            DialError::NotTls | DialError::ClosedInHandshake => Self::NotTls(error),
            error => Self::Dial(error),
        }
    }
}

fn hint(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => "; is the broker running, and is this its port?",
        io::ErrorKind::NotFound => "; is the broker running, and is this its socket?",
        io::ErrorKind::PermissionDenied => "; the bridge needs write permission for the socket",
        _ => "",
    }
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

#[cfg(test)]
mod tests {
    use bridge_core::ReasonCode;

    use super::*;
    use crate::connection::DisconnectReason;

    #[test]
    fn a_refused_login_or_certificate_is_not_an_unreachable_broker() {
        let dial = |error| {
            DisconnectReason::Unreachable(EndpointError {
                endpoint: String::new(),
                fault: Box::new(EndpointFault::Dial(error)),
            })
        };
        let connack = |code| DisconnectReason::Refused((ReasonCode::new(code), None));
        let (at, error) = (
            ([127, 0, 0, 1], 1).into(),
            io::ErrorKind::ConnectionRefused.into(),
        );
        for (reason, expected) in [
            (dial(DialError::Connect { at, error }), true),
            (DisconnectReason::ClosedUnanswered, true),
            (connack(0x88), true),
            (connack(0x86), false),
            (dial(DialError::Expired), false),
            (dial(DialError::ProxyCredentialsRefused), false),
        ] {
            assert_eq!(reason.is_unreachable(), expected, "{reason}");
        }
    }
}
