//! Retained messages that a source sends because the bridge has subscribed: replays.

pub(crate) mod observer;
pub(crate) mod record;
pub(crate) mod records;

use std::sync::Arc;
use std::time::Duration;

use crate::{BindingKey, QoS, Timestamp, TopicFilter};

/// Marks a [`Delivery`](crate::Delivery) that is not new: the broker has sent it from its retained
/// messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetainedReplay {
    /// The bindings for which the retained message was requested; the list may be empty. `None`
    /// stands for the bindings of every route that does not skip replays.
    pub bindings: Option<Arc<[BindingKey]>>,
    /// The QoS to forward the retained message with. The source may have sent it with a lower one.
    pub qos: QoS,
    /// See [`RetainedRequest::written_since`].
    pub written_since: Option<Timestamp>,
    /// Whether it may cross a two-way route. Only a comparison, a resync or `ordered_by` allows that (I44).
    pub crosses: bool,
}

impl RetainedReplay {
    /// A replay for these bindings, without `written_since`, that crosses no two-way route.
    pub const fn new(bindings: Option<Arc<[BindingKey]>>, qos: QoS) -> Self {
        Self {
            bindings,
            qos,
            written_since: None,
            crosses: false,
        }
    }
}

/// Asks a source to send its retained messages again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetainedRequest {
    /// The topic filters of the routes.
    pub filters: Vec<TopicFilter>,
    /// The bindings that get the retained messages.
    pub bindings: Arc<[BindingKey]>,
    /// A filter is left out if the source has begun to send its retained messages to all bindings
    /// at this time of the monotonic clock or later.
    pub unless_sent_since: Option<Duration>,
    /// A binding needs a message only if it has written its topic at this time or later.
    pub written_since: Option<Timestamp>,
    /// Why the retained messages are needed.
    pub purpose: FetchPurpose,
}

/// Why a source is asked for its retained messages again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FetchPurpose {
    /// A destination has lost them. The request is answered when they are stored or delivered.
    Restore,
    /// An operator has asked for them.
    Resync,
    /// An old backlog may have replaced them at a destination.
    AfterBacklog,
    /// The source was not connected for a while. It sends only the messages of one-way topics that differ from those
    /// that the bindings have got, and only if it can tell them from new messages.
    CatchUp,
    /// A destination may have lost the latest ones, although nothing shows that. Like [`Self::Restore`], but the source
    /// sends them only if it can tell them from new messages.
    Precaution,
    /// The brokers of a two-way route are compared. The [observers](crate::TwoWayObserver) see each message, and
    /// the bindings get those that have changed.
    Compare,
}

impl FetchPurpose {
    /// Whether each lost connection can cause such a fetch for a one-way route, so that it has to be harmless.
    pub const fn is_routine(self) -> bool {
        matches!(self, Self::CatchUp | Self::Precaution)
    }
}

/// Why a source has not sent all its retained messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RetainedError {
    /// The protocol of the source has no retained messages.
    #[error("its source is not an MQTT broker, and so has no retained messages")]
    Unsupported,
    /// MQTT 5 §4.8.2.
    #[error(
        "it has only shared subscriptions (`$share`), for which a broker sends no retained messages"
    )]
    Shared,
    /// There is no connection, or it does not have its subscriptions yet.
    #[error("its source is not connected; try again when `mqtt-bridge status` shows it connected")]
    Disconnected,
    /// The broker has granted none of the filters.
    #[error("the source broker refuses its subscriptions; see `mqtt-bridge status`")]
    Refused,
    /// The connection has ended before the last retained message.
    #[error(
        "the connection to its source ended before all retained messages had arrived; try again"
    )]
    Interrupted,
    /// The retained messages have arrived, but without the mark of a [`RetainedReplay`].
    #[error(
        "its source has sent {values} retained messages that look like new messages, so steps that \
         drop repeats have dropped them; use `protocol: 5` and allow the filters that fetch retained messages, or \
         restart the bridge, which clears the state of the steps, and try again"
    )]
    Unrecognised {
        /// How many retained messages arrived.
        values: u64,
    },
    /// The broker or the bridge had no room for all retained messages.
    #[error(
        "only {values} retained messages arrived, and the bridge or the broker had no room for the others; \
         wait until the bindings have caught up, or raise the broker's queue limit (in Mosquitto: \
         max_queued_messages) above the number of retained messages, and try again"
    )]
    Incomplete {
        /// How many retained messages arrived.
        values: u64,
    },
}
