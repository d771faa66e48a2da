//! Why a connection failed or has ended.

use std::io;
use std::time::Duration;

use bridge_core::secrets::quote;
use bridge_core::{DisconnectClass, ReasonCode};
use bridge_mqtt::{ConnAck, Disconnect, ProtocolViolation};
use bridge_net::dial::is_closed;
use bridge_net::keys::KeyError;

use crate::dial::EndpointError;

/// A reason code with the reason string of the broker, if it sent one.
pub(crate) type BrokerReason = (ReasonCode, Option<String>);

/// Why a connection failed or has ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DisconnectReason {
    /// The session closed the connection itself.
    #[error("closed by the bridge")]
    Closed,
    /// The session had to close the connection: another replica has the lease, or may have it.
    #[error("the lease has ended")]
    SteppedDown,
    /// MQTT 5 §3.2.2.2.
    #[error("the broker refused the connection: {}{}", broker_reason(.0), remedy(.0.0))]
    Refused(BrokerReason),
    /// MQTT 5 §4.12.1.
    #[error("the broker refused the renewed token: {}", broker_reason(.0))]
    RenewalRefused(BrokerReason),
    /// MQTT 5 §3.14.
    #[error("the broker disconnected: {}", broker_reason(.0))]
    Disconnected(BrokerReason),
    /// MQTT 5 §4.11.
    #[error("the broker redirects the session to another broker: {}", broker_reason(.answer))]
    Redirected {
        /// The reason code, 0x9C or 0x9D.
        answer: BrokerReason,
        /// The other broker, if it was named.
        to: Option<String>,
    },
    /// The broker cannot be reached.
    #[error(transparent)]
    Unreachable(#[from] EndpointError),
    /// There are no usable credentials.
    #[error(transparent)]
    Keys(#[from] KeyError),
    /// The broker closed the connection and gave no reason.
    #[error("the broker closed the connection without a reason")]
    ClosedByPeer,
    /// The network failed, or a layer below MQTT.
    #[error("{0}")]
    Failed(#[from] io::Error),
    /// The connection was open, but ended before the CONNACK.
    #[error(
        "the connection was closed before the broker had answered; is this a port for TLS \
         (mqtts://) or WebSocket (ws://), or does the broker need another version of MQTT \
         (protocol)?"
    )]
    ClosedUnanswered,
    /// The connection is open, but no CONNACK arrives.
    #[error("connected, but the broker did not answer CONNECT within connect_timeout")]
    NoConnAck,
    /// MQTT 5 §4.13.
    #[error("{0}")]
    ProtocolError(ProtocolViolation),
    /// The broker no longer answers anything.
    #[error("the broker has sent nothing for {0:.1?}")]
    KeepAliveTimeout(Duration),
    /// The broker answers pings, but not this request.
    #[error("the broker did not answer a {what} for {after:.1?}")]
    Unanswered {
        /// The packet that was not answered.
        what: &'static str,
        /// How long the session has waited.
        after: Duration,
    },
}

impl DisconnectReason {
    /// The ending for a CONNACK that refuses the connection.
    pub(super) fn refused(connack: ConnAck) -> Self {
        let answer = (connack.code, connack.reason_string);
        let to = connack.server_reference;
        if is_redirect(answer.0) {
            Self::Redirected { answer, to }
        } else {
            Self::Refused(answer)
        }
    }

    /// The ending for a DISCONNECT of the broker.
    pub(super) fn disconnected(disconnect: Disconnect) -> Self {
        let answer = (disconnect.code, disconnect.reason_string);
        let to = disconnect.server_reference;
        if is_redirect(answer.0) {
            Self::Redirected { answer, to }
        } else {
            Self::Disconnected(answer)
        }
    }

    /// Converts the ending of a connection on which the broker has not answered yet.
    pub(super) fn before_an_answer(self) -> Self {
        match self {
            Self::ClosedByPeer => Self::ClosedUnanswered,
            Self::Failed(error) if error.get_ref().is_none() && is_closed(&error) => {
                Self::ClosedUnanswered
            }
            other => other,
        }
    }

    /// Whether the connection was closed or cut without a reason.
    pub(crate) fn is_unexplained(&self) -> bool {
        match self {
            Self::ClosedByPeer => true,
            Self::Failed(error) => is_closed(error),
            _ => false,
        }
    }

    /// Whether the broker has named a reason that no packet of the session can have caused: it shuts
    /// down, or redirects the session, or reports a keep-alive timeout, a takeover, or the maximum
    /// connect time (MQTT 5 §3.14.2.1).
    pub(crate) const fn concerns_the_connection(&self) -> bool {
        match self {
            Self::Disconnected((code, _)) => matches!(code.get(), 0x8B | 0x8D | 0x8E | 0xA0),
            Self::Redirected { .. } | Self::RenewalRefused(_) => true,
            _ => false,
        }
    }

    /// Whether the broker may have closed the connection because no packet came within the keep-alive.
    pub(crate) fn may_be_keep_alive_timeout(&self) -> bool {
        self.is_unexplained() || matches!(self, Self::Disconnected((code, _)) if code.get() == 0x8D)
    }

    /// Whether the broker is busy, or reports a rate or a quota (MQTT 5 §3.14.2.1).
    pub(crate) const fn is_overload(&self) -> bool {
        matches!(self, Self::Disconnected((code, _)) if matches!(code.get(), 0x89 | 0x96 | 0x97 | 0x9F))
    }

    /// Whether a broker can refuse a packet in this way.
    pub(crate) fn may_be_refusal(&self) -> bool {
        self.is_unexplained()
            || (matches!(self, Self::Disconnected(_)) && !self.concerns_the_connection())
    }

    /// Whether the broker or the network has stopped working, which no message is to blame for.
    pub(crate) fn is_outage(&self) -> bool {
        use io::ErrorKind::{HostUnreachable, NetworkDown, NetworkUnreachable, TimedOut};
        match self {
            Self::KeepAliveTimeout(_) => true,
            Self::Failed(error) => matches!(
                error.kind(),
                TimedOut | HostUnreachable | NetworkUnreachable | NetworkDown
            ),
            _ => false,
        }
    }

    /// Whether an attempt has failed because the broker or the line is down, and not because of a
    /// login, a certificate or another setting.
    pub(crate) fn is_unreachable(&self) -> bool {
        match self {
            Self::Unreachable(error) => error.is_unreachable(),
            // "Server unavailable", from a broker that starts or stops.
            Self::Refused((code, _)) => code.get() == 0x88,
            Self::ClosedUnanswered | Self::NoConnAck | Self::Keys(KeyError::NoToken { .. }) => true,
            _ => self.is_unexplained() || self.is_outage(),
        }
    }

    /// Whether an attempt with other credentials might have worked.
    pub(crate) fn may_concern_the_login(&self) -> bool {
        match self {
            Self::Unreachable(error) => !error.is_unreachable() || error.has_reached_server(),
            _ => !self.refuses_version(),
        }
    }

    /// Whether a server has accepted the socket of this failed attempt, for example a load balancer.
    pub(crate) fn has_reached_server(&self) -> bool {
        match self {
            Self::Unreachable(error) => error.has_reached_server(),
            Self::Keys(_) => false,
            _ => true,
        }
    }

    /// Whether the broker said that it lacks this version of MQTT, which includes the bridge bit.
    pub(crate) const fn refuses_version(&self) -> bool {
        matches!(self, Self::Refused((code, _)) if code.get() == 0x84)
    }

    /// Whether a broker may refuse a version in this way.
    pub(crate) const fn may_refuse_version(&self) -> bool {
        self.refuses_version() || matches!(self, Self::ClosedUnanswered)
    }

    /// The same for the bridge bit. A broker that does not know the bit may misread the login or the client id.
    pub(crate) const fn may_refuse_bridge_bit(&self) -> bool {
        self.may_refuse_version()
            || matches!(self, Self::Refused((code, _)) if matches!(code.get(), 0x85..=0x87))
    }

    /// Whether the broker said that another client has taken over the session.
    pub(crate) fn is_takeover(&self) -> bool {
        matches!(self, Self::Disconnected((code, _)) if code.rule().closing == DisconnectClass::TakenOver)
    }
}

const fn is_redirect(code: ReasonCode) -> bool {
    matches!(code.get(), 0x9C | 0x9D)
}

fn broker_reason((code, text): &BrokerReason) -> String {
    match text {
        Some(text) => format!("{code}, {}", quote(text)),
        None => code.to_string(),
    }
}

/// A hint that is likely to help when the broker refuses the connection.
const fn remedy(code: ReasonCode) -> &'static str {
    match code.get() {
        0x84 => {
            "; set protocol to a version that the broker supports; with protocol 3.1.1 and a \
             two-way route, try bridge_bit: false"
        }
        0x85 => "; the broker does not accept this client_id",
        0x86 | 0x87 => "; is the login right, and may this client connect?",
        0x8C => "; the broker does not know this authentication_method",
        _ => "",
    }
}
