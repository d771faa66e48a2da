//! The contract of a destination: send a run of messages, and learn what became of each. A *run* is
//! several messages that are handed over in one call.

pub(crate) mod answers;

use std::fmt;
use std::future::poll_fn;
use std::time::Duration;

use crate::{
    AckPacket, Answers, BindingKey, BoxFuture, EntryKey, InvalidTemplate, Message, Outage,
    PluginSettings, QoS, Quantity, Reason, ReasonCode, ReconnectOutcome, Refusal, Reply, Template,
    TemplateValue, Topic, mqtt_header,
};

/// A session that publishes messages to a broker, or to another system.
///
/// ```text
///   send([a, b, c]) ──admitted──► the reply of each message: in any order, exactly once
///        for each sender, order of admission = order on the wire
/// ```
///
/// Publishing has two steps, so that many messages can be in flight and still stay in order.
/// [`Sink::send`] completes when the messages have their places in the window (step one). The
/// [`Reply`] of each message gets the broker's answer, or the information that no answer will
/// arrive (step two). A sink may send admitted messages together, as a batch. Each of them still
/// gets its own answer.
///
/// Promises of an implementation:
/// - A refusal is an [`Answer::Answered`] or an [`Answer::Refused`]. It neither ends the connection
///   nor affects other messages, also not those of the same batch (I01).
/// - Only a fault of the whole destination changes the [`LinkState`]. A fault of one address is an
///   [`Answer::Unavailable`] or an [`Answer::Overloaded`] (I35). Neither is an [`Answer::Failed`],
///   because it says nothing about a message.
/// - With a [`Dispatch`], only the messages of one key keep their order. After an answer that is not
///   [final](Answer::is_final), later messages of the key are not sent until the caller has read it.
/// - With several [connections](ConnectionLimits::connections), only the messages of one topic keep
///   their order.
/// - When a connection ends, each unanswered message that it carried completes at once with
///   [`Answer::Unanswered`]. The sink never sends a message again after its answer.
/// - Each [`Answer::AwaitsConfirmation`] is confirmed, or else reported when its connection ends.
/// - The number of unanswered messages never exceeds the broker's Receive Maximum.
/// - A message that this broker can never accept is refused locally, before it is sent (I05).
/// - The sink never counts attempts and never gives up a message (I19).
pub trait Sink: Send + Sync + fmt::Debug {
    /// Admits the messages in their order, and waits for places in the window where necessary. A
    /// message that is not admitted has its [`AdmissionError`] when the call completes.
    ///
    /// The messages of one [sender](Reply::sender) are sent in the order of its calls. The call never waits
    /// for a connection: all remaining messages get [`AdmissionError::Unavailable`].
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()>;

    /// How many messages, and how many bytes, one call of [`Sink::send`] should get. A run ends with
    /// the message that reaches one of them. The caller keeps further messages, so that they can still be
    /// stored, expire or be passed.
    fn room(&self) -> Quantity {
        Quantity::default()
    }

    /// [Sends](Sink::send) a single message. Completes when it is admitted. A message of QoS 0 gets
    /// [`Answer::WRITTEN`].
    fn publish(&self, outgoing: Outgoing) -> BoxFuture<'_, Result<AnswerFuture, AdmissionError>> {
        let mut answers = Answers::default();
        let reply = answers.reply(0);
        let admitted = self.send(vec![Publication { outgoing, reply }]);
        Box::pin(async move {
            admitted.await;
            if let Some(error) = answers.admission_error() {
                return Err(error);
            }
            let answer: AnswerFuture = Box::pin(async move {
                poll_fn(|cx| answers.poll_ready(cx)).await;
                let answer = answers.take().find_map(|(_, result)| result.ok());
                match answer {
                    Some(Answer::AwaitsConfirmation(_)) => Answer::WRITTEN,
                    Some(answer) => answer,
                    None => Answer::Unanswered(Unanswered::NeverSent),
                }
            });
            Ok(answer)
        })
    }

    /// A binding needs its answers now. The sink may answer the admitted messages that are not sent yet with
    /// [`Unanswered::Recalled`], and asks the destination to confirm each [`Answer::AwaitsConfirmation`].
    fn recall(&self, binding: &BindingKey) {
        let _ = binding;
    }

    /// The current state of the connection.
    fn link(&self) -> LinkState;

    /// Why the link is not up, if the transport knows the reason.
    fn outage(&self) -> Option<Outage> {
        None
    }

    /// The configured limit for which [`Sink::send`] lets messages wait at present, in words.
    fn throttled_by(&self) -> Option<String> {
        None
    }

    /// How many admitted messages still wait in a buffer for the limit of [`Sink::throttled_by`], or
    /// for the window. The destination owes no answer for them.
    fn buffered(&self) -> u64 {
        0
    }

    /// The share of the recent messages that has taken the busiest of the
    /// [connections](ConnectionLimits::connections), in percent.
    fn busiest_percent(&self) -> u64 {
        100
    }

    /// What sets [`ConnectionLimits::window`], and which setting would allow more, in words.
    fn describe_window(&self) -> Option<String> {
        None
    }

    /// How long a slow network would need for the bytes that must be transferred before the next
    /// answer. Until then, a missing answer does not show that the destination hangs.
    fn transfer_time(&self) -> Duration {
        Duration::ZERO
    }

    /// Connects immediately if the sink is waiting for its next attempt to connect.
    fn reconnect_now(&self) -> ReconnectOutcome {
        ReconnectOutcome::NotWaiting
    }

    /// Set once a destination that retains messages seems to have lost its state: it may lack what
    /// was published before this time of the monotonic clock. The value changes with each such
    /// loss, before the link is up again.
    fn state_lost(&self) -> Option<Duration> {
        None
    }

    /// Whether the destination gets its retained messages again after it has [lost its state](Self::state_lost).
    fn restores_retained(&self) -> bool {
        true
    }

    /// How often the destination saves its retained messages, if it does not save each one at once.
    fn save_interval(&self) -> Option<SaveInterval> {
        None
    }

    /// The monotonic time of the last data on the latest lost connection. The destination may have crashed
    /// then. If it shows what it has kept, the value is corrected before the link is up again.
    fn cut_off_at(&self) -> Option<Duration> {
        None
    }

    /// Completes when the link differs from `seen`, and returns the new one.
    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState>;

    /// Waits a moment for the answers to admitted messages, disconnects from the broker, and stops.
    fn close(&self) -> BoxFuture<'_, ()>;
}

/// How often a destination saves its retained messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SaveInterval {
    /// The file says so.
    Declared(Duration),
    /// The bridge assumes a minute.
    Assumed,
}

impl SaveInterval {
    /// The time between two saves.
    pub const fn length(self) -> Duration {
        match self {
            Self::Declared(length) => length,
            Self::Assumed => Duration::from_secs(60),
        }
    }
}

/// A message, and where its answer goes.
#[derive(Debug)]
pub struct Publication {
    /// The message.
    pub outgoing: Outgoing,
    /// Gets the answer.
    pub reply: Reply,
}

/// A message to publish, already mapped for this destination.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outgoing {
    /// The message. Its topic says where it goes, and its user properties are its headers.
    pub message: Message,
    /// The fields of the binding that only its transport understands, in the type of that transport.
    pub settings: PluginSettings,
    /// The results of the templates among these fields, by the name of the field: for example the `key`
    /// of a Kafka record.
    pub parameters: Vec<(String, TemplateValue)>,
    /// Set if the binding has [`Envelope::order_by`].
    pub dispatch: Option<Dispatch>,
    /// The time until the message expires, by its own interval or by `queue.max_age`. A sink in which it
    /// has waited longer may answer [`Unanswered::Recalled`].
    pub expires_in: Option<Duration>,
    /// Set for a stored message of QoS 2. A sink whose [`Exchanges`](crate::Exchanges) know this entry continues
    /// its exchange, so that the message arrives once (I39).
    pub entry: Option<EntryKey>,
}

/// Which messages a message has to follow, and with which ones it may share a batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dispatch {
    /// The binding. A batch has the messages of only one.
    pub binding: BindingKey,
    /// Messages of the binding with the same key keep their order (I08).
    pub key: Topic,
    /// The setting `batch` of the binding.
    pub batch: Option<BatchLimits>,
    /// With `batch`: the values of [`Envelope::headers`]. A request has only one set of headers.
    pub headers: Vec<String>,
    /// The message tests whether its key works again, so it is sent alone.
    pub is_retry: bool,
    /// The binding may have no room for further messages until it gets answers, or its queue is
    /// blocked. So a batch should not wait for further messages.
    pub fills_window: bool,
}

/// When a batch is complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchLimits {
    /// The highest number of messages.
    pub max_messages: u16,
    /// The highest sum of [`Message::size`]. Only a batch of one message has more.
    pub max_bytes: u64,
    /// How long the first message waits for further ones.
    pub linger: Duration,
}

/// What a binding keeps the order by.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OrderBy {
    /// The topic with which the message has arrived.
    Topic,
    /// The result of a template; the topic, if the result is empty.
    Template(Template),
    /// Nothing: each message may pass every other one.
    Nothing,
}

impl OrderBy {
    /// Parses the setting `order_by`.
    ///
    /// # Errors
    /// The text is not a template.
    pub fn parse(text: &str) -> Result<Self, InvalidTemplate> {
        match text {
            "{topic}" => Ok(Self::Topic),
            "" => Ok(Self::Nothing),
            text => Template::parse(text).map(Self::Template),
        }
    }
}

impl fmt::Display for OrderBy {
    /// A text that [`OrderBy::parse`] turns into the same value.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic => f.write_str("{topic}"),
            Self::Template(template) => template.fmt(f),
            Self::Nothing => Ok(()),
        }
    }
}

impl Outgoing {
    /// Messages with the same key keep their order.
    pub fn key(&self) -> &Topic {
        let dispatch = self.dispatch.as_ref();
        dispatch.map_or(&self.message.topic, |dispatch| &dispatch.key)
    }

    /// See [`Dispatch::is_retry`].
    pub fn is_retry(&self) -> bool {
        self.dispatch.as_ref().is_some_and(|it| it.is_retry)
    }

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
            settings: PluginSettings::default(),
            parameters: Vec::new(),
            dispatch: None,
            entry: None,
            expires_in: None,
        }
    }
}

/// What a binding adds to each message, and how it sends it. The default adds nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Envelope {
    /// The name of the header for the id of the message.
    pub id_header: Option<String>,
    /// Further headers. They replace user properties of the same name; an empty value only removes
    /// these.
    pub headers: Vec<(String, Template)>,
    /// The setting `forward_headers`: the user properties of a message that reach the destination, beside
    /// those that the bridge itself works with. `None` means all.
    pub forward_headers: Option<Vec<String>>,
    /// Whether the destination may read punctuation in the name of a header as `-`. Then the headers
    /// of the binding also replace these spellings.
    pub folds_header_names: bool,
    /// See [`Outgoing::settings`].
    pub settings: PluginSettings,
    /// The fields in `settings` that are no templates, as text. Only `explain` uses them.
    pub shown_settings: Vec<(String, String)>,
    /// The templates of [`Outgoing::parameters`].
    pub parameters: Vec<(String, Template)>,
    /// The parameter by which the destination decides which of two messages is the newer one. A time of
    /// arrival in it does not fall when the clock is set back (I42).
    pub ordering_parameter: Option<String>,
    /// Whether a message replaces the earlier one of its key at the destination.
    pub upserts: bool,
    /// The key of a message. With `None`, as for MQTT, it is the topic at the destination, and the
    /// sink sends all messages in their order.
    pub order_by: Option<OrderBy>,
    /// The setting `batch`.
    pub batch: Option<BatchLimits>,
    /// Whether all messages go to the same path, topic or stream (I35).
    pub fixed_address: bool,
    /// Whether the messages of one key all go to the same address. Then no good message can wait behind one
    /// whose address is missing.
    pub has_address_per_key: bool,
    /// What the setting `mqtt_header` asks for.
    pub mqtt_header: mqtt_header::HeaderPolicy,
    /// Whether rules at the server decide who gets a message, as at an exchange of AMQP. Then its topic
    /// does not show whether a route reads it again.
    pub is_routed_by_server: bool,
    /// Whether a message of QoS 0 is published with QoS 1, as long as the binding keeps up.
    pub raises_qos_0: bool,
    /// The binding adds this mark to a user property of each message, and refuses one that comes back with it.
    pub loop_mark: Option<String>,
    /// The secrets in the headers and parameters. They are masked in the text of an answer.
    pub secrets: Vec<String>,
}

/// The headers that the bridge itself works with: its own, and those for duplicates and for traces.
const ALWAYS_FORWARDED: [&str; 13] = [
    "bridge-dead-letter",
    "bridge-destination",
    "bridge-echo",
    "bridge-hops",
    "bridge-message-id",
    "bridge-reason",
    "bridge-reason-string",
    crate::REPAIR_PROPERTY,
    "bridge-topic",
    "bridge-via",
    "idempotency-key",
    "traceparent",
    "tracestate",
];

impl Envelope {
    /// Removes the user properties that the binding does not [forward](Self::forward_headers).
    pub fn remove_unlisted(&self, properties: &mut crate::UserProperties) {
        if let Some(listed) = &self.forward_headers {
            Self::keep_listed(listed, properties);
        }
    }

    /// Keeps the user properties that match a name in `listed`, and those that the bridge itself works with.
    /// A `*` at the end of a name stands for any text.
    pub fn keep_listed(listed: &[String], properties: &mut crate::UserProperties) {
        let matches = |pattern: &str, name: &str| match pattern.strip_suffix('*') {
            Some(start) => {
                (name.get(..start.len())).is_some_and(|it| it.eq_ignore_ascii_case(start))
            }
            None => name.eq_ignore_ascii_case(pattern),
        };
        let patterns = || listed.iter().map(String::as_str).chain(ALWAYS_FORWARDED);
        properties.remove(|name| !patterns().any(|pattern| matches(pattern, name)));
    }

    /// How long a message may wait on purpose for the rest of its batch.
    pub fn linger(&self) -> Duration {
        self.batch.map_or(Duration::ZERO, |batch| batch.linger)
    }

    /// The template of a parameter, if the binding has it.
    pub fn parameter(&self, name: &str) -> Option<&Template> {
        let found = self.parameters.iter().find(|(known, _)| known == name);
        found.map(|(_, template)| template)
    }
}

/// The second step of [`Sink::publish`]: completes with the answer.
pub type AnswerFuture = BoxFuture<'static, Answer>;

/// The result of publishing an admitted message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// A destination without MQTT reason codes has accepted the message.
    Accepted,
    /// The destination has stored nothing, because it already has this message or a newer one.
    Skipped,
    /// The destination keeps nothing, and nobody has received the message there.
    NoSubscriber,
    /// A destination without MQTT reason codes has refused the message, with this explanation.
    Refused(Refusal, String),
    /// The address of the message takes nothing at present, or refuses the login. Other addresses of
    /// the destination may work. This says nothing about the message.
    Unavailable(String),
    /// Like [`Answer::Unavailable`], because of the load or of a quota.
    Overloaded {
        /// What the destination has said.
        detail: String,
        /// The pause that the destination asks for.
        retry_after: Option<Duration>,
    },
    /// A message of QoS 0 was written to the socket, and must not be sent again. A
    /// [`Confirmation`](crate::Confirmation) with this number follows.
    AwaitsConfirmation(u64),
    /// An MQTT broker has answered.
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
    /// The destination failed on this message without a verdict: an HTTP 500, or a timeout.
    /// The connection is up, and the message may be sent again; the caller counts
    /// the attempts (I19), if the message has a [`Dispatch`]. MQTT brokers never cause this answer.
    Failed {
        /// The kind of failure.
        reason: Reason,
        /// The error text of the destination, if it gave one.
        detail: Option<String>,
    },
}

impl Answer {
    /// Like [`Answer::AwaitsConfirmation`], if no confirmation follows.
    pub const WRITTEN: Self = Self::Answered {
        by: AckPacket::Written,
        code: ReasonCode::SUCCESS,
        reason_string: None,
    };

    /// Whether this answer is final, so that the message is not sent again. Only for destinations
    /// without MQTT reason codes.
    pub const fn is_final(&self) -> bool {
        matches!(
            self,
            Self::Accepted
                | Self::Skipped
                | Self::NoSubscriber
                | Self::Refused(Refusal::Rejected | Refusal::TooLarge, _)
        )
    }

    /// What the destination has said about the message.
    pub const fn detail_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::Refused(_, detail)
            | Self::Unavailable(detail)
            | Self::Overloaded { detail, .. } => Some(detail),
            Self::Failed { detail, .. } => detail.as_mut(),
            Self::Answered { reason_string, .. } => reason_string.as_mut(),
            Self::Accepted
            | Self::Skipped
            | Self::NoSubscriber
            | Self::AwaitsConfirmation(_)
            | Self::Unanswered(_) => None,
        }
    }
}

/// What is known about a message that was not answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unanswered {
    /// No byte of the message was written to the socket.
    NeverSent,
    /// The message was not sent, although the link is up: an older message of its key has to be sent
    /// again, the binding has [recalled](Sink::recall) it, or it has expired in a buffer of the sink.
    Recalled,
    /// The message was not sent, because the broker has closed the connection twice before a message of
    /// this size had crossed the line.
    TooSlow,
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
    /// The sink cannot send now: it has no connection, the connection has changed, or the sink is closed. This
    /// says nothing about the message.
    Unavailable,
    /// Many older messages of its key wait in the sink. The message should wait for their answers,
    /// and leave its place in the window to other keys. Only with a [`Dispatch`].
    KeyBusy,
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
        /// For how long the session has kept the connection idle on purpose before the link came up.
        idle_for: Duration,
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
    /// How many connections carry messages side by side. Each has such a window.
    pub connections: u8,
    /// The largest packet in bytes that the broker accepts.
    pub maximum_packet_size: Option<u32>,
    /// The highest QoS that the broker accepts.
    pub maximum_qos: QoS,
    /// Whether the broker supports retained messages.
    pub retain_available: bool,
}
