//! The packets that a broker sends. On MQTT 3.1.1 some fields are absent.

use bridge_core::{Message, QoS, ReasonCode};

/// A packet from a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Packet {
    /// The answer to a CONNECT.
    ConnAck(ConnAck),
    /// A message.
    Publish(Publish),
    /// PUBACK, PUBREC, PUBREL or PUBCOMP.
    Ack(Ack),
    /// The answer to a SUBSCRIBE.
    SubAck(SubAck),
    /// The answer to an UNSUBSCRIBE. On MQTT 3.1.1 it has no codes and means that all filters were
    /// removed.
    UnsubAck(SubAck),
    /// The answer to a PINGREQ.
    PingResp,
    /// The broker ends the connection and gives the reason.
    Disconnect(Disconnect),
    /// The broker has accepted new Authentication Data, MQTT 5 §4.12.1.
    Authenticated,
}

/// A CONNACK, MQTT 5 §3.2. Properties that the broker does not send have the default of the
/// standard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnAck {
    /// The broker still has the session.
    pub session_present: bool,
    /// Whether the broker accepts the connection.
    pub code: ReasonCode,
    /// How many QoS 1 and 2 messages may be unanswered.
    pub receive_maximum: u16,
    /// The largest packet in bytes that the broker accepts.
    pub maximum_packet_size: Option<u32>,
    /// The highest QoS that the broker accepts.
    pub maximum_qos: QoS,
    /// How many topic aliases the broker accepts.
    pub topic_alias_maximum: u16,
    /// Whether the broker supports retained messages.
    pub retain_available: bool,
    /// Whether the broker supports filters with wildcards.
    pub wildcards_available: bool,
    /// Whether the broker supports shared subscriptions.
    pub shared_available: bool,
    /// Whether the broker supports subscription identifiers; never on MQTT 3.1.1.
    pub subscription_ids_available: bool,
    /// The keep-alive in seconds that replaces the client's.
    pub keep_alive: Option<u16>,
    /// How many seconds the broker keeps the session, if this differs from the request.
    pub session_expiry: Option<u32>,
    /// The client id that the broker assigned.
    pub client_id: Option<String>,
    /// The reason string of the broker.
    pub reason_string: Option<String>,
    /// Another broker that the client should use.
    pub server_reference: Option<String>,
}

/// A PUBLISH, MQTT 5 §3.3.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Publish {
    /// The packet id; 0 for QoS 0.
    pub packet_id: u16,
    /// The QoS of this delivery.
    pub qos: QoS,
    /// The broker has marked the packet as sent before.
    pub dup: bool,
    /// The identifiers of the subscriptions for which the broker sends this copy, MQTT 5 §3.3.4.
    pub subscription_ids: Vec<u32>,
    /// The message, or why it cannot be used and has to be set aside.
    pub content: Result<Message, UnusableMessage>,
}

/// Why a received message cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Hash, thiserror::Error)]
pub enum UnusableMessage {
    /// The message is larger than the client accepts; the broker was not told this limit.
    #[error("it has {size} bytes")]
    TooLarge {
        /// The topic, with invalid characters replaced.
        topic: String,
        /// The size of the packet in bytes.
        size: usize,
    },
}

/// An acknowledgement, or the release of a message of QoS 2.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ack {
    /// The type of the packet.
    pub kind: AckKind,
    /// The packet id of the message that it acknowledges.
    pub packet_id: u16,
    /// The reason code; success if the broker sends none, as on MQTT 3.1.1.
    pub code: ReasonCode,
    /// The reason string of the broker, cut to about 500 bytes.
    pub reason_string: Option<String>,
}

/// The four packets with this common form.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AckKind {
    /// The answer to a message of QoS 1.
    PubAck,
    /// The first answer to a message of QoS 2.
    PubRec,
    /// The sender of a QoS 2 message has received the PUBREC.
    PubRel,
    /// The second answer to a message of QoS 2.
    PubComp,
}

impl AckKind {
    pub(crate) const fn first_byte(self) -> u8 {
        match self {
            Self::PubAck => 0x40,
            Self::PubRec => 0x50,
            Self::PubRel => 0x62,
            Self::PubComp => 0x70,
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::PubAck => "PUBACK",
            Self::PubRec => "PUBREC",
            Self::PubRel => "PUBREL",
            Self::PubComp => "PUBCOMP",
        }
    }
}

/// A SUBACK or UNSUBACK.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubAck {
    /// The packet id of the request.
    pub packet_id: u16,
    /// One code for each filter, in the order of the request.
    pub codes: Vec<ReasonCode>,
    /// The reason string of the broker.
    pub reason_string: Option<String>,
}

/// A DISCONNECT, MQTT 5 §3.14.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disconnect {
    /// The reason code.
    pub code: ReasonCode,
    /// The reason string of the broker.
    pub reason_string: Option<String>,
    /// Another broker that the client should use.
    pub server_reference: Option<String>,
}
