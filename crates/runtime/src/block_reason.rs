//! What prevents a binding from sending. The API, the command line and the page use the same words.

use std::fmt;
use std::num::NonZeroU32;
use std::sync::Arc;

use bridge_core::{LinkState, Name, Outage, StoreUsage, Timestamp};

use crate::HeadRefusals;
use crate::binding::RunningBinding;
use crate::lane::{LanePhase, LaneStatus};
use crate::topology::Topology;

/// What prevents a binding from sending, or slows it down.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BlockReason {
    /// The configuration does not have the binding any more.
    Removed,
    /// An operator has paused the binding.
    Paused {
        /// Since when.
        since: Timestamp,
    },
    /// The session that the binding publishes to has no connection.
    NotConnected {
        /// The session.
        session: Name,
        /// The reason, if the transport knows it.
        outage: Option<Outage>,
    },
    /// The destination accepts no messages for now.
    Overloaded {
        /// The session.
        session: Name,
        /// The reason string of the destination.
        outage: Outage,
    },
    /// Messages that were given up cannot be stored as dead letters.
    NoDeadLetters {
        /// The number of messages.
        messages: u64,
        /// Since when.
        since: Timestamp,
    },
    /// The destination refuses the first message of the queue for now.
    Refused(Arc<HeadRefusals>),
    /// The destination did not answer the first message at the latest attempt.
    NotAnswered,
    /// The queue may belong to another replica: this one could not renew its lease.
    NoLease,
    /// The binding sends waiting messages only at this rate per second.
    SlowedDown(NonZeroU32),
}

impl BlockReason {
    /// The obstacle of `binding`, if there is one.
    pub(crate) fn of(
        served: &Topology,
        binding: &RunningBinding,
        usage: &StoreUsage,
        status: &LaneStatus,
    ) -> Option<Self> {
        let config = binding.config();
        let spec = &config.spec;
        if let Some(since) = status.paused {
            return Some(Self::Paused { since });
        }
        if let Some(sink) = served
            .sinks
            .get(&spec.sink)
            .filter(|sink| !sink.link().is_up())
        {
            let session = spec.sink.clone();
            return Some(match (sink.link(), sink.outage()) {
                (LinkState::Overloaded, Some(outage)) => Self::Overloaded { session, outage },
                (_, outage) => Self::NotConnected { session, outage },
            });
        }
        if let Some(since) = status.held_dead_letters_since {
            let messages = status.held_dead_letters;
            return Some(Self::NoDeadLetters { messages, since });
        }
        if usage.queue.entries > 0 && !binding.store.may_send(&binding.key) {
            return Some(Self::NoLease);
        }
        if crate::runtime::is_blocked(usage, status) {
            return Some(status.held.clone().map_or(Self::NotAnswered, Self::Refused));
        }
        let rate = spec
            .catch_up
            .rate
            .filter(|_| status.phase == LanePhase::Replaying);
        rate.map(Self::SlowedDown)
    }

    /// Since when the obstacle exists, if that is known.
    pub fn since(&self) -> Option<Timestamp> {
        match self {
            Self::Paused { since } | Self::NoDeadLetters { since, .. } => Some(*since),
            Self::NotConnected { outage, .. } => outage.as_ref().map(|outage| outage.since),
            Self::Overloaded { outage, .. } => Some(outage.since),
            Self::Refused(held) => Some(held.since),
            Self::Removed | Self::NotAnswered | Self::NoLease | Self::SlowedDown(_) => None,
        }
    }

    /// When the binding or its session tries again, if that is known.
    pub fn next_attempt(&self) -> Option<Timestamp> {
        match self {
            Self::NotConnected { outage, .. } => outage.as_ref()?.next_attempt,
            Self::Overloaded { outage, .. } => outage.next_attempt,
            Self::Refused(held) => Some(held.next_attempt),
            _ => None,
        }
    }
}

impl fmt::Display for BlockReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Removed => f.write_str(
                "the binding is not in the configuration any more: the message waits until the \
                 binding returns",
            ),
            Self::NoLease => f.write_str(
                "this replica could not renew the lease of its queue in the database, so waiting \
                 messages are not sent",
            ),
            Self::Paused { since } => write!(f, "paused by an operator since {since}"),
            Self::NotConnected {
                session,
                outage: Some(outage),
            } => write!(f, "session {session} is not connected {outage}"),
            Self::NotConnected {
                session,
                outage: None,
            } => write!(f, "session {session} is not connected"),
            Self::Overloaded { session, outage } => {
                write!(f, "session {session} is overloaded {outage}")
            }
            Self::NoDeadLetters { messages, since } => {
                let messages = match messages {
                    1 => "1 refused message".to_owned(),
                    more => format!("{more} refused messages"),
                };
                write!(
                    f,
                    "since {since}, {messages} cannot be kept as dead letters: there is no room, \
                     or the store fails"
                )
            }
            Self::Refused(held) => held.fmt(f),
            Self::NotAnswered => f.write_str(
                "the destination did not answer the first message at the latest attempt; retrying",
            ),
            Self::SlowedDown(rate) => {
                write!(
                    f,
                    "waiting messages are sent at {rate} per second (catch_up)"
                )
            }
        }
    }
}
