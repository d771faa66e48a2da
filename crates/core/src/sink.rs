//! The contract of a destination: publish in two steps, and learn what became of each message.

use std::fmt;
use std::time::Duration;

use crate::{
    AckPacket, BoxFuture, Message, Outage, QoS, Reason, ReasonCode, ReconnectOutcome, Refusal,
    Template, TemplateValue,
};

/// A session that publishes messages to a broker, or to another system.
///
/// ```text
///   publish(a) ──admitted──► answer of a ┐
///   publish(b) ──admitted──► answer of b ├─ arrive in any order, each exactly once
///   publish(c) ──admitted──► answer of c ┘
///        order of admission = order on the wire
/// ```
///
/// Publishing has two steps, so that many messages can be in flight and still stay in order.
/// [`Sink::publish`] completes when the message has its place in the window (step one). The
/// [`AnswerFuture`] that it returns completes with the broker's answer for that message, or with
/// the information that no answer will arrive (step two). A sink may send admitted messages
/// together, as a batch. Each of them still gets its own answer.
///
/// Promises of an implementation:
/// - A refusal is an [`Answer::Answered`] or an [`Answer::Refused`]. It neither ends the connection
///   nor affects other messages, also not those of the same batch (I01).
/// - A destination that is unavailable or overloaded changes the [`LinkState`]. This is never an
///   [`Answer::Failed`], because it says nothing about a message.
/// - When a connection ends, each unanswered message that it carried completes at once with
///   [`Answer::Unanswered`]. The sink never sends a message again after its answer.
/// - The number of unanswered messages never exceeds the broker's Receive Maximum.
/// - A message that this broker can never accept is refused locally, before it is sent (I05).
/// - The sink never counts attempts and never gives up a message (I19).
pub trait Sink: Send + Sync + fmt::Debug {
    /// Waits for a free place in the window, and takes it.
    ///
    /// If one task makes all calls, messages are sent in the order of the calls. Returns
    /// [`AdmissionError::LinkDown`] as soon as there is no connection: it does not wait for one.
    fn publish(&self, outgoing: Outgoing) -> BoxFuture<'_, Result<AnswerFuture, AdmissionError>>;

    /// The current state of the connection.
    fn link(&self) -> LinkState;

    /// Why the link is not up, if the transport knows the reason.
    fn outage(&self) -> Option<Outage> {
        None
    }

    /// The configured limit for which [`Sink::publish`] lets messages wait at present, in words.
    fn throttled_by(&self) -> Option<String> {
        None
    }

    /// Connects immediately if the sink is waiting for its next attempt to connect.
    fn reconnect_now(&self) -> ReconnectOutcome {
        ReconnectOutcome::NotWaiting
    }

    /// Set once a destination that retains values seems to have lost its state: it may lack what was
    /// published before this time of the monotonic clock. The value changes with each such loss,
    /// before the link is up again.
    fn state_lost(&self) -> Option<Duration> {
        None
    }

    /// Completes when the link differs from `seen`, and returns the new one.
    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState>;

    /// Waits a moment for the answers to admitted messages, disconnects from the broker, and stops.
    fn close(&self) -> BoxFuture<'_, ()>;
}

/// A message to publish, already mapped for this destination.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outgoing {
    /// The message. Its topic says where it goes, and its user properties are its headers.
    pub message: Message,
    /// The settings of the binding that only its transport understands, with their templates filled
    /// in for this message: for example the `key` of a Kafka record.
    pub parameters: Vec<(String, TemplateValue)>,
}

impl Outgoing {
    /// The value of a parameter, if the binding has it.
    pub fn value(&self, name: &str) -> Option<&TemplateValue> {
        let found = self.parameters.iter().find(|(known, _)| known == name);
        found.map(|(_, value)| value)
    }

    /// The value of a parameter, if the binding has it and it is text. A missing value is empty.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        std::str::from_utf8(self.value(name)?.as_bytes()).ok()
    }
}

impl From<Message> for Outgoing {
    fn from(message: Message) -> Self {
        Self {
            message,
            parameters: Vec::new(),
        }
    }
}

/// What a binding adds to each message. The default adds nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Envelope {
    /// The name of the header for the id of the message.
    pub id_header: Option<String>,
    /// Further headers. They replace user properties of the same name; an empty value only removes
    /// these.
    pub headers: Vec<(String, Template)>,
    /// The templates of [`Outgoing::parameters`].
    pub parameters: Vec<(String, Template)>,
}

impl Envelope {
    /// The template of a parameter, if the binding has it.
    pub fn parameter(&self, name: &str) -> Option<&Template> {
        let found = self.parameters.iter().find(|(known, _)| known == name);
        found.map(|(_, template)| template)
    }
}

/// The second step of a publish: completes with the answer.
pub type AnswerFuture = BoxFuture<'static, Answer>;

/// The result of publishing an admitted message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// A destination without MQTT reason codes has accepted the message.
    Accepted,
    /// A destination without MQTT reason codes has refused the message, with these words.
    Refused(Refusal, String),
    /// An MQTT broker has answered. For QoS 0, the message was written to the socket.
    Answered {
        /// The packet that answered.
        by: AckPacket,
        /// The broker's reason code, unchanged even if the standard does not define it.
        code: ReasonCode,
        /// The broker's reason string, if it sent one.
        reason_string: Option<String>,
    },
    /// No answer will arrive.
    Unanswered(Unanswered),
    /// The destination failed on this message without a verdict: an HTTP 500, a timeout, an error
    /// of a processor. The connection is up, and the message may be sent again; the caller counts
    /// the attempts (I19). MQTT brokers never cause this answer.
    Failed {
        /// The kind of failure.
        reason: Reason,
        /// The error text of the destination, if it gave one.
        detail: Option<String>,
    },
}

/// What is known about a message that was not answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unanswered {
    /// No byte of the message was written to the socket.
    NeverSent,
    /// Some or all of the message was written to the socket: the broker may have it.
    MayHaveBeenSent,
    /// Like [`Unanswered::MayHaveBeenSent`], but the connection ended because the session was no
    /// longer permitted to connect. This says nothing about the message.
    SteppedDown,
    /// The destination may have the message, but it is unavailable or overloaded. This says nothing
    /// about the message.
    Interrupted,
    /// Like [`Unanswered::MayHaveBeenSent`], but the connection ended because of another message,
    /// which the broker refused or did not answer in time.
    AfterAnother,
    /// The broker did not answer this message in time, so the connection was ended. It may have
    /// answered other messages during that time.
    TimedOut,
}

/// Why a message was not admitted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdmissionError {
    /// There is no connection. This says nothing about the message.
    LinkDown,
    /// This broker can never accept the message.
    Refused(LocalRefusal),
}

/// Why a message is refused for good without asking the broker (I05).
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LocalRefusal {
    /// MQTT 5 §3.2.2.3.6.
    #[error("the packet has {size} bytes, but the broker accepts at most {maximum}")]
    PacketTooLarge {
        /// Encoded size in bytes.
        size: u64,
        /// The broker's Maximum Packet Size, or the limit of the protocol.
        maximum: u64,
    },
    /// MQTT 5 §3.3.2.1.
    #[error("the topic is not valid for publishing")]
    TopicInvalid,
    /// MQTT 5 §1.5.4: a property contains NUL, or is longer than 65,535 bytes.
    #[error("a property contains NUL or is longer than 65535 bytes")]
    PropertyInvalid,
    /// MQTT 5 §3.2.2.3.5.
    #[error("the broker does not support retained messages")]
    RetainUnavailable,
    /// MQTT 5 §3.2.2.3.4.
    #[error("the broker accepts at most QoS {maximum}")]
    QosUnavailable {
        /// The broker's Maximum QoS.
        maximum: QoS,
    },
}

impl LocalRefusal {
    /// The reason for the dead letter.
    pub const fn reason(&self) -> Reason {
        match self {
            Self::PacketTooLarge { .. } => Reason::PacketTooLarge,
            Self::TopicInvalid => Reason::TopicInvalid,
            // The standard would call such a packet malformed.
            Self::PropertyInvalid => Reason::Broker(ReasonCode::MALFORMED_PACKET),
            Self::RetainUnavailable => Reason::RetainUnavailable,
            Self::QosUnavailable { .. } => Reason::QosUnavailable,
        }
    }
}

/// The state of the connection to a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkState {
    /// The destination is unavailable: there is no connection.
    Down,
    /// The destination answers, but accepts no messages for now: it is full, or limits their rate.
    Overloaded,
    /// Connected: messages can be published.
    Up {
        /// The number of this connection within the session, from 1.
        epoch: u64,
        /// The broker closed the previous connection because it refused a message. In this case
        /// deferred messages keep their retry interval; after any other reconnect they are retried
        /// immediately (I10).
        after_refusal: bool,
        /// The limits that the broker announced.
        limits: ConnectionLimits,
    },
}

impl LinkState {
    /// Whether messages can be published.
    pub const fn is_up(&self) -> bool {
        matches!(self, Self::Up { .. })
    }
}

/// The limits from a broker's CONNACK, MQTT 5 §3.2.2.3.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// How many QoS 1 and 2 messages may be unanswered: the broker's limit or the configured one,
    /// whichever is lower.
    pub window: u16,
    /// The largest packet in bytes that the broker accepts.
    pub maximum_packet_size: Option<u32>,
    /// The highest QoS that the broker accepts.
    pub maximum_qos: QoS,
    /// Whether the broker supports retained messages.
    pub retain_available: bool,
}
