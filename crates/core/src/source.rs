//! The contract of a source: it keeps each message until the message is acknowledged.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Weak;
use std::time::Duration;

use crate::{
    BoxFuture, Message, Outage, QoS, ReadLimit, Receipt, ReconnectOutcome, RetainedError,
    RetainedReplay, RetainedRequest, SourceExchange, Timestamp, Topic, TopicFilter, TwoWayObserver,
};

/// A session that receives messages from a broker.
///
/// Promises of an implementation:
/// - The source keeps a message until it is acknowledged: after a crash or a lost connection it
///   delivers the message again (QoS 1 and 2; a QoS 0 message is delivered only once).
/// - Acknowledgements are sent in the order in which the messages arrived, whatever order they are
///   given in (MQTT 5 §4.6). An acknowledgement for a message of an earlier connection is dropped
///   without harm: the source delivers that message again.
/// - The number of open messages is limited (Receive Maximum): while too many are neither
///   acknowledged nor left, the source delivers no more.
pub trait Source: Send + Sync + fmt::Debug {
    /// The next message, or `None` when the source is closed. Only one caller at a time. Dropping the future
    /// loses no message.
    fn next(&self) -> BoxFuture<'_, Option<Delivery>>;

    /// Adds the messages that [`Source::next`] would return without waiting to `run`, until they reach
    /// `limit`. Bytes count as in [`Message::size`]. The default adds none.
    fn take_ready(&self, run: &mut VecDeque<Delivery>, limit: ReadLimit) {
        let _ = (run, limit);
    }

    /// Tells the source that the caller counts attempts and writes dead letters for this
    /// subscription (I19). From now on the transport must not count attempts, give up messages or
    /// let them expire. Messages that are not acknowledged are kept and delivered again, without
    /// limit.
    ///
    /// Called for every new subscription, before the first [`Source::next`]. `group` is the share
    /// group of a shared subscription. The default does nothing, which is correct for every
    /// transport without its own limit on attempts, such as MQTT.
    ///
    /// The call may wait, for example to change a setting at the server. If it fails, the caller
    /// takes no messages and repeats the call later.
    fn mark_subscription_owned<'a>(
        &'a self,
        stream: &'a TopicFilter,
        group: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), MarkOwnedError>> {
        let _ = (stream, group);
        Box::pin(async { Ok(()) })
    }

    /// The next message that the source has acknowledged by itself, because it could not deliver
    /// it. Only one caller at a time. The future can be dropped without missing a message. The
    /// default never returns.
    fn discarded(&self) -> BoxFuture<'_, DiscardedMessage> {
        Box::pin(std::future::pending())
    }

    /// The current state of the source.
    fn state(&self) -> SourceState;

    /// Whether the source delivers a message again after it was [left](Receipt::leave). A
    /// source that does not keep unacknowledged messages would lose it.
    fn redelivers(&self) -> bool {
        true
    }

    /// Whether each message that comes again is marked as [`Delivery::redelivered`].
    fn marks_redeliveries(&self) -> bool {
        true
    }

    /// Whether senders put logins into headers of any name. Then the bridge keeps only the headers that
    /// the routes of this source name (I43).
    fn headers_carry_logins(&self) -> bool {
        false
    }

    /// Begins an orderly stop. Some sources lose unacknowledged messages when their session ends.
    /// Such a source ends its subscriptions now, and the caller must still take and settle the
    /// messages that it has already received: see [`UnsettledMessages`].
    ///
    /// The default is for a persistent session, in which every message stays with the source.
    fn begin_drain(&self) -> UnsettledMessages {
        UnsettledMessages::Kept
    }

    /// Sends the acknowledgements that were given so far, disconnects from the broker, and stops.
    fn close(&self) -> BoxFuture<'_, ()>;

    /// The connection to the server, for a source that can report on it.
    fn connection(&self) -> &dyn SourceConnection {
        &()
    }

    /// The retained messages, for a source that has them.
    fn retained(&self) -> &dyn RetainedSource {
        &()
    }

    /// The limits for unacknowledged messages, for a source that reads ahead.
    fn flow_control(&self) -> &dyn FlowControl {
        &()
    }
}

/// What a [`Source`] knows about its connection. The defaults are for a source without one.
pub trait SourceConnection: Send + Sync {
    /// Completes when the server has answered a new request, or the connection has ended. Until then,
    /// [`Source::state`] may not know of a connection that is dead. The default completes at once.
    fn round_trip(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Completes when [`Source::next`] has given out all messages that the server had at the time of the
    /// call, as far as the source can know. Returns `false` if the connection has ended before.
    fn caught_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { true })
    }

    /// Why there is no connection, if the transport knows the reason.
    fn outage(&self) -> Option<Outage> {
        None
    }

    /// Connects immediately if the source is waiting for its next attempt to connect.
    fn reconnect_now(&self) -> ReconnectOutcome {
        ReconnectOutcome::NotWaiting
    }

    /// The requested filters that the broker does not grant at the moment, each with the reason.
    fn refused(&self) -> Vec<(TopicFilter, String)> {
        Vec::new()
    }

    /// For a source that is a server: the requests of clients that it has refused, if there are any.
    fn refused_requests(&self) -> Option<RefusedRequests> {
        None
    }
}

/// The requests that a source has refused since its start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedRequests {
    /// How many there are.
    pub count: u64,
    /// Where the client has sent the latest one. The client has chosen this text.
    pub path: String,
    /// Why it was refused.
    pub reason: String,
}

impl SourceConnection for () {}

/// A [`Source`] whose server keeps the latest message of each topic. The defaults are for a server that
/// does not.
pub trait RetainedSource: Send + Sync {
    /// Asks for the retained messages again. They arrive through [`Source::next`], each marked as a
    /// [`RetainedReplay`] for the bindings of the request. Completes with their number when they
    /// have arrived. Dropping the future does not end the fetch.
    fn fetch_retained(
        &self,
        request: RetainedRequest,
    ) -> BoxFuture<'_, Result<u64, RetainedError>> {
        let _ = request;
        Box::pin(async { Err(RetainedError::Unsupported) })
    }

    /// Completes when the source has another connection than `earlier`, and can
    /// [catch up](crate::FetchPurpose::CatchUp). Returns the number of this connection. The default never completes.
    fn connected_after(&self, earlier: Option<u64>) -> BoxFuture<'_, u64> {
        let _ = earlier;
        Box::pin(std::future::pending())
    }

    /// Tells `observer` about the two-way topics, for as long as it exists.
    fn observe(&self, observer: Weak<dyn TwoWayObserver>) {
        drop(observer);
    }

    /// The last fetch of a [comparison](crate::FetchPurpose::Compare) has ended, and its repairs are sent. The source
    /// may reconnect now, if these fetches have made that necessary.
    fn end_comparison(&self) {}

    /// Whether a fetch has overflowed the server. The source does not catch up until a resync has succeeded.
    fn has_overflowed(&self) -> bool {
        false
    }

    /// The filters whose retained messages have arrived without the mark of a [`RetainedReplay`].
    fn unrecognised_replays(&self) -> Vec<TopicFilter> {
        Vec::new()
    }
}

impl RetainedSource for () {}

/// How far a [`Source`] reads ahead. The defaults are for a source that waits for each acknowledgement.
pub trait FlowControl: Send + Sync {
    /// Says how many bytes of received messages may wait for [`Source::next`] from now on (I34). One
    /// message may exceed the limit. A source may use `reserve` more, but only if it would otherwise
    /// have to drop messages or read them again.
    fn limit_memory(&self, bytes: u64, reserve: u64) {
        let _ = (bytes, reserve);
    }

    /// What is known about the window of the source. Called for each run of messages.
    fn window(&self) -> SourceWindow {
        SourceWindow::default()
    }
}

impl FlowControl for () {}

/// How much a source delivers without an acknowledgement. The bridge delays at most half of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SourceWindow {
    /// The largest possible number of messages.
    pub messages: u64,
    /// Whether the user has declared `messages`. If not, the bridge estimates the real number.
    pub is_declared: bool,
    /// Above this many unacknowledged bytes, the source may drop messages.
    pub bytes: u64,
    /// How many messages are unacknowledged now; 0 if the transport does not count them.
    pub in_use: u64,
    /// No message waits longer for a common sync.
    pub max_sync_delay: Duration,
    /// The same for a message whose destination is away. The store then has to keep the only copy that
    /// survives a power cut of the source.
    pub outage_sync_delay: Duration,
}

impl SourceWindow {
    /// No usual broker stops at fewer unacknowledged messages than this, unless the bridge asks for that.
    pub const SMALLEST: u64 = 10;
    /// The default of [`Self::max_sync_delay`].
    pub const USUAL_SYNC_DELAY: Duration = Duration::from_secs(1);
}

impl Default for SourceWindow {
    /// A sender that waits for each answer, and drops nothing.
    fn default() -> Self {
        Self {
            messages: 1,
            is_declared: false,
            bytes: u64::MAX,
            max_sync_delay: Self::USUAL_SYNC_DELAY,
            outage_sync_delay: Self::USUAL_SYNC_DELAY,
            in_use: 0,
        }
    }
}

/// Why a subscription could not be [marked as owned](Source::mark_subscription_owned).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MarkOwnedError {
    /// The source was created without this subscription.
    #[error("the source does not have this subscription")]
    NoSuchSubscription,
    /// The server is unavailable or has refused. The text is the reason.
    #[error("{0}")]
    Server(String),
}

/// The state of a source, in the order in which it connects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceState {
    /// No connection.
    Down,
    /// Connected, but the broker has not granted every subscription (yet).
    Connected,
    /// The broker has granted every subscription.
    Subscribed,
}

/// What happens to received but unsettled messages in an orderly stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnsettledMessages {
    /// The source keeps them and delivers them to its next client: take no more messages.
    Kept,
    /// They are lost with the session: take and settle messages until [`Source::next`] returns
    /// `None`. It does so when no more messages can arrive and all are settled.
    Lost,
}

/// A subscription to request from a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscription {
    /// The topics.
    pub filter: TopicFilter,
    /// The highest QoS with which the source may deliver.
    pub qos: QoS,
    /// Whether the source must not send back the messages that this client itself publishes (MQTT 5
    /// §3.8.3.1).
    ///
    /// The broker compares client ids. If the same session publishes on a second connection with
    /// another client id, these messages do arrive. The option is not sent with a shared
    /// subscription, where the standard forbids it.
    pub no_local: bool,
}

/// A message that has arrived, and the right to acknowledge it.
#[derive(Debug)]
pub struct Delivery {
    /// The message as it was published: the topic alias is resolved, the retain flag is unchanged.
    pub message: Message,
    /// When it was received.
    pub received: Timestamp,
    /// The source has marked the message as sent before (the DUP flag).
    pub redelivered: bool,
    /// Set if the broker is known to have sent this retained message because the bridge subscribed.
    pub replay: Option<RetainedReplay>,
    /// Set for a message of QoS 2, if the store keeps the exchanges of this source (I39).
    pub exchange: Option<SourceExchange>,
    /// Acknowledges the message.
    pub acknowledge: Receipt,
}

impl ReadLimit {
    /// Adds the deliveries that `next` has to `run`, for [`Source::take_ready`].
    pub fn fill(self, run: &mut VecDeque<Delivery>, mut next: impl FnMut() -> Option<Delivery>) {
        let mut bytes = 0;
        while run.len() < self.entries
            && bytes < self.bytes
            && let Some(delivery) = next()
        {
            bytes += delivery.message.size();
            run.push_back(delivery);
        }
    }
}

/// What is known about a message that a source could not deliver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscardedMessage {
    /// Its topic, if it had a valid one.
    pub topic: Option<Topic>,
    /// The size of its packet in bytes; 0 if it is not known.
    pub size: u64,
    /// When it was received.
    pub received: Timestamp,
    /// Why it was not delivered.
    pub reason: DiscardReason,
    /// How many discarded messages before this one are not reported, because nobody took them in
    /// time.
    pub unreported: u64,
}

/// Why the bridge has acknowledged a message without giving it to a binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DiscardReason {
    /// No route takes its topic.
    Unrouted,
    /// It is larger than the session accepts.
    TooLarge,
    /// Its topic is invalid.
    InvalidTopic,
    /// A text in its properties is invalid.
    InvalidProperties,
    /// The source has sent it once for each of several filters, and another copy is forwarded.
    OverlapCopy,
}

impl DiscardReason {
    /// All reasons.
    pub const ALL: [Self; 5] = [
        Self::Unrouted,
        Self::TooLarge,
        Self::InvalidTopic,
        Self::InvalidProperties,
        Self::OverlapCopy,
    ];

    /// The name that the API and the trail use.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unrouted => "unrouted",
            Self::TooLarge => "too_large_to_receive",
            Self::InvalidTopic => "invalid_topic",
            Self::InvalidProperties => "invalid_properties",
            Self::OverlapCopy => "overlap_copy",
        }
    }

    /// The reason in words.
    pub const fn why(self) -> &'static str {
        match self {
            Self::Unrouted => "no route takes its topic",
            Self::TooLarge => "it was larger than max_packet_size of its session",
            Self::InvalidTopic => "its topic was invalid",
            Self::InvalidProperties => "a text in its properties was invalid",
            Self::OverlapCopy => "it was a second copy for an overlapping filter",
        }
    }
}
