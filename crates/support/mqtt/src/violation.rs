//! Violations of the protocol that end a connection.

use bridge_core::ReasonCode;

/// Why nothing more may be read from a connection. The texts contain nothing that the broker sent,
/// so they are safe to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolViolation {
    /// The packet is larger than the Maximum Packet Size that the broker was told, MQTT 5
    /// §3.1.2.11.4, or it is an answer of unreasonable length.
    #[error("the broker sent a packet of {size} bytes, but at most {maximum} are allowed")]
    TooLarge {
        /// The whole length of the packet.
        size: usize,
        /// The largest length that is allowed.
        maximum: usize,
    },
    /// MQTT 5 §1.5.5.
    #[error("the broker sent a packet whose length field has more than four bytes")]
    Overlong,
    /// The packet does not have the form that MQTT 5 §3 requires.
    #[error("the broker sent a malformed {packet}")]
    Malformed {
        /// The packet's name.
        packet: &'static str,
    },
    /// MQTT 5 §3.2: the first packet of a broker is the CONNACK.
    #[error("the broker sent {packet} before its CONNACK")]
    TooSoon {
        /// The packet's name.
        packet: &'static str,
    },
    /// Only clients may send this packet, or the broker has already sent it.
    #[error("the broker sent {packet}, which it must not send")]
    Unexpected {
        /// The packet's name.
        packet: &'static str,
    },
    /// MQTT 5 §4.12: the broker continues the authentication. The client has only one token to send.
    #[error(
        "the broker asks for a further step of the authentication, but the bridge can only send a token"
    )]
    Challenge,
    /// MQTT 5 §3.3.2.3.4: without the alias, the topic of the message is unknown.
    #[error("the broker sent a message with the topic alias {alias}, which it has not defined")]
    UnknownAlias {
        /// The alias.
        alias: u16,
    },
}

impl ProtocolViolation {
    /// The reason code to disconnect with, MQTT 5 §4.13.
    pub const fn code(self) -> ReasonCode {
        ReasonCode::new(match self {
            // Packet too large.
            Self::TooLarge { .. } => 0x95,
            // Malformed packet.
            Self::Overlong | Self::Malformed { .. } => 0x81,
            // Protocol error.
            Self::TooSoon { .. } | Self::Unexpected { .. } | Self::Challenge => 0x82,
            // Topic alias invalid.
            Self::UnknownAlias { .. } => 0x94,
        })
    }
}
