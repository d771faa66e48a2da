//! Describing in words where a message is.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{DeadLetterInfo, DeferInfo, Timestamp};
use bridge_runtime::{Condition, ConditionType};
use bridge_trail::{MessageOutcome, OutcomeKind, PayloadDigest};

use crate::EntryId;

/// The state of a message at its binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageState {
    /// In memory: it has just arrived, and its source is not acknowledged yet.
    InProgress,
    /// In the queue.
    Queued,
    /// Refused by an access rule of the broker, and retried for some minutes.
    Deferred,
    /// The binding has given it up.
    DeadLetter,
    /// Accepted by the destination, or sent to it with QoS 0.
    Delivered,
    /// A step has made it a part of a result.
    Merged,
    /// Dropped by a policy of the configuration.
    Dropped,
}

/// A text is not the name of a [`MessageState`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("it must be one of {}", MessageState::ALL.map(MessageState::as_str).join(", "))]
pub struct UnknownState;

impl MessageState {
    /// All states.
    const ALL: [Self; 7] = [
        Self::InProgress,
        Self::Queued,
        Self::Deferred,
        Self::DeadLetter,
        Self::Delivered,
        Self::Merged,
        Self::Dropped,
    ];

    /// The name of the state in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::InProgress => "in_progress",
            Self::Queued => "queued",
            Self::Deferred => "deferred",
            Self::DeadLetter => "dead_letter",
            Self::Delivered => "delivered",
            Self::Merged => "merged",
            Self::Dropped => "dropped",
        }
    }

    /// Finds a state by its name.
    ///
    /// # Errors
    ///
    /// Fails if no state has this name. The error lists all names.
    pub fn parse(text: &str) -> Result<Self, UnknownState> {
        let known = Self::ALL.into_iter().find(|state| state.as_str() == text);
        known.ok_or(UnknownState)
    }

    /// The outcome that the trail records; `None` for a message that still waits.
    pub(crate) const fn end(self) -> Option<OutcomeKind> {
        match self {
            Self::InProgress | Self::Queued | Self::Deferred => None,
            Self::DeadLetter => Some(OutcomeKind::DeadLetter),
            Self::Delivered => Some(OutcomeKind::Delivered),
            Self::Merged => Some(OutcomeKind::Merged),
            Self::Dropped => Some(OutcomeKind::Dropped),
        }
    }
}

/// Where a message is, with all that is known about it there.
#[derive(Debug, Clone)]
pub enum MessageLocation {
    /// The message is in memory.
    InProgress {
        /// Whether it was sent and has no answer yet.
        in_flight: bool,
        /// The condition that delays the messages of its binding.
        obstacle: Option<Arc<Condition>>,
    },
    /// The message is in the queue.
    Queued {
        /// Its id in the store.
        entry: EntryId,
        /// How many messages are before it, if they were counted.
        ahead: Option<u64>,
        /// Whether it was sent and has no answer yet.
        in_flight: bool,
        /// Whether older messages of its topic are deferred. The message becomes deferred too when
        /// its turn comes.
        joins: bool,
        /// The condition that delays the messages of its binding.
        obstacle: Option<Arc<Condition>>,
    },
    /// The message is deferred.
    Deferred {
        /// Its id in the store.
        entry: EntryId,
        /// The reason, the times of the refusals, and the number of attempts.
        info: DeferInfo,
        /// When the binding gives it up.
        until: Option<Timestamp>,
        /// When the bridge retries the first message of its topic.
        next_try: Option<Timestamp>,
        /// The condition that delays the messages of its binding.
        obstacle: Option<Arc<Condition>>,
    },
    /// The message is a dead letter.
    DeadLetter {
        /// Its id in the store.
        id: EntryId,
        /// Why the binding has given it up.
        info: DeadLetterInfo,
    },
    /// The message waits in a shared queue.
    AtReplica {
        /// Its id in the store.
        entry: EntryId,
        /// The name of the replica that sends it.
        replica: String,
        /// Why the message is deferred; `None` if it is in the queue.
        deferred: Option<DeferInfo>,
        /// When the binding gives up a deferred message.
        until: Option<Timestamp>,
    },
    /// The message is not in the bridge any more.
    Left {
        /// When it left the binding.
        ended: Timestamp,
        /// How long the binding had it.
        took: Duration,
        /// What became of it.
        outcome: MessageOutcome,
        /// The digest of its payload.
        digest: PayloadDigest,
        /// The id that it had as a dead letter.
        dead_letter: Option<EntryId>,
    },
}

impl MessageLocation {
    /// The state of the message.
    pub const fn state(&self) -> MessageState {
        match self {
            Self::InProgress { .. } => MessageState::InProgress,
            Self::Queued { .. } | Self::AtReplica { deferred: None, .. } => MessageState::Queued,
            Self::Deferred { .. } | Self::AtReplica { .. } => MessageState::Deferred,
            Self::DeadLetter { .. } => MessageState::DeadLetter,
            Self::Left { outcome, .. } => match outcome {
                MessageOutcome::Delivered | MessageOutcome::Sent => MessageState::Delivered,
                MessageOutcome::DeadLetter(_) => MessageState::DeadLetter,
                MessageOutcome::Merged(_) => MessageState::Merged,
                MessageOutcome::Dropped(_) | MessageOutcome::Discarded(_) => MessageState::Dropped,
            },
        }
    }

    /// Its id in the store, as long as it is there.
    pub const fn entry(&self) -> Option<&EntryId> {
        match self {
            Self::Queued { entry, .. }
            | Self::Deferred { entry, .. }
            | Self::AtReplica { entry, .. } => Some(entry),
            Self::DeadLetter { id, .. } => Some(id),
            Self::InProgress { .. } | Self::Left { .. } => None,
        }
    }
}

impl fmt::Display for MessageLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::InProgress {
                in_flight,
                obstacle,
            } => {
                f.write_str(if *in_flight {
                    "being sent"
                } else {
                    "not sent yet"
                })?;
                write_obstacle(f, obstacle.as_ref())
            }
            Self::Queued {
                in_flight: true,
                obstacle: None,
                ..
            } => f.write_str("queued, and being sent; the destination has not answered yet"),
            Self::Queued {
                ahead,
                joins,
                obstacle,
                ..
            } => {
                match ahead {
                    _ if obstacle
                        .as_ref()
                        .is_some_and(|one| one.kind == ConditionType::QueueOrphaned) =>
                    {
                        f.write_str("queued")?;
                    }
                    _ if *joins => {
                        f.write_str("queued; older messages of its topic are deferred")?;
                    }
                    Some(0) => f.write_str("queued, the next one to be sent")?,
                    Some(1) => f.write_str("queued behind 1 other")?,
                    Some(ahead) => write!(f, "queued behind {ahead} others")?,
                    None => f.write_str("queued")?,
                }
                write_obstacle(f, obstacle.as_ref())
            }
            Self::Deferred {
                info,
                until,
                next_try,
                obstacle,
                ..
            } => {
                if info.attempts == 0 {
                    f.write_str("waits behind an older deferred message of its topic")?;
                } else {
                    f.write_str("deferred")?;
                }
                if let Some(until) = until {
                    write!(f, " until {until}")?;
                }
                if let Some(next) = next_try {
                    write!(f, ", next try {next}")?;
                }
                write!(f, ": {}", info.reason)?;
                write_obstacle(f, obstacle.as_ref())
            }
            Self::AtReplica {
                replica,
                deferred: None,
                ..
            } => write!(f, "queued at replica {replica}"),
            Self::AtReplica {
                replica,
                deferred: Some(info),
                until,
                ..
            } => {
                write!(f, "deferred at replica {replica}")?;
                if let Some(until) = until {
                    write!(f, " until {until}")?;
                }
                write!(f, ": {}", info.reason)
            }
            Self::DeadLetter { id, info } => {
                write!(
                    f,
                    "dead letter {id} since {}: {}",
                    info.last_refusal, info.reason
                )?;
                match &info.reason_string {
                    Some(detail) => write!(f, ", “{detail}”"),
                    None => Ok(()),
                }
            }
            Self::Left {
                ended,
                took,
                outcome,
                ..
            } => match outcome {
                MessageOutcome::Delivered => {
                    write!(f, "delivered {ended} after {}", DisplayDuration(*took))
                }
                MessageOutcome::Sent => {
                    let took = DisplayDuration(*took);
                    write!(f, "sent with QoS 0 {ended} after {took}")
                }
                // The alternate form is for a caller that knows what happened later.
                MessageOutcome::DeadLetter(reason) if f.alternate() => {
                    write!(f, "became a dead letter {ended} ({reason})")
                }
                MessageOutcome::DeadLetter(reason) => write!(
                    f,
                    "became a dead letter {ended} ({reason}), and was redriven or deleted later"
                ),
                MessageOutcome::Merged(result) => {
                    write!(
                        f,
                        "merged {ended} into a result, which has its own id: {result}"
                    )
                }
                MessageOutcome::Dropped(policy) => write!(f, "dropped {ended}: {}", policy.why()),
                MessageOutcome::Discarded(reason) => {
                    write!(f, "dropped on arrival {ended}: {}", reason.why())
                }
            },
        }
    }
}

fn write_obstacle(f: &mut fmt::Formatter<'_>, obstacle: Option<&Arc<Condition>>) -> fmt::Result {
    match obstacle {
        Some(obstacle) => write!(f, "; {obstacle}"),
        None => Ok(()),
    }
}

/// Prints a duration with enough digits to tell 0.4 ms from 40 ms.
struct DisplayDuration(Duration);

impl fmt::Display for DisplayDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (seconds, millis) = (self.0.as_secs(), self.0.as_secs_f64() * 1_000.0);
        match seconds {
            0 if millis < 10.0 => write!(f, "{millis:.1} ms"),
            0 => write!(f, "{millis:.0} ms"),
            1..60 => write!(f, "{:.1} s", self.0.as_secs_f64()),
            60..3_600 => write!(f, "{} min {} s", seconds / 60, seconds % 60),
            3_600..86_400 => write!(f, "{} h {} min", seconds / 3_600, seconds / 60 % 60),
            _ => write!(f, "{} d {} h", seconds / 86_400, seconds / 3_600 % 24),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_precision_of_a_duration_depends_on_its_length() {
        for (micros, text) in [
            (400, "0.4 ms"),
            (40_000, "40 ms"),
            (1_500_000, "1.5 s"),
            (125_000_000, "2 min 5 s"),
            (7_260_000_000, "2 h 1 min"),
            (90_000_000_000, "1 d 1 h"),
        ] {
            assert_eq!(
                DisplayDuration(Duration::from_micros(micros)).to_string(),
                text
            );
        }
    }
}
