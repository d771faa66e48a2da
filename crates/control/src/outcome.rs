//! The results of single entries that an operator changes.

use bridge_core::{BindingKey, MessageId, Reason, Seq, StoreError};
use bridge_runtime::operator::WatchResult;

use crate::EntryId;

/// The result of one entry of a redrive, a delete or a job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EntryResult {
    /// Which entry.
    pub id: EntryId,
    /// What became of it.
    pub outcome: EntryOutcome,
}

/// The outcome of redriving, deleting or importing one entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EntryOutcome {
    /// The message is back in the queue of its binding.
    Moved {
        /// The new id of the message.
        message_id: MessageId,
        /// The number of the entry in the queue.
        seq: Seq,
        /// What became of the message since then, if the caller waited for that.
        verdict: Option<RedriveVerdict>,
        /// Where the message waits, in words, if the caller waited and the message has not settled
        /// yet.
        waits: Option<Box<str>>,
    },
    /// A redrive would move the entry. Nothing was changed.
    WouldMove,
    /// The entry was deleted for good.
    Deleted,
    /// The message is a dead letter now. It has a new id, and names the exported message as its
    /// cause.
    Imported(EntryId),
    /// The binding already has this dead letter, or this process has imported and then redriven it.
    /// Nothing was changed.
    AlreadyImported(EntryId),
    /// The message was waiting, and is a dead letter now.
    GivenUp,
    /// The message is being sent or moved now. Nothing was changed.
    BeingSent,
    /// There is no such entry: it has left, or the id is of another store.
    NotFound,
    /// The configuration has no such binding. Nothing was changed.
    BindingNotFound,
    /// An earlier redrive has already moved the entry.
    AlreadyRedriven {
        /// The id that the message has had since then.
        message_id: MessageId,
    },
    /// The expiry interval of the message is over. The entry stays where it is.
    Expired,
    /// The queue of the binding has no room. The entry stays where it is.
    QueueFull,
    /// A resend waits until the destination has taken its earlier messages.
    DestinationBehind,
    /// The binding has no room for more dead letters. The message was not imported.
    DeadLettersFull,
    /// The store failed, and nothing was changed. An import does not know the error.
    StoreFailed(Option<StoreError>),
    /// The bridge is stopping. Nothing was changed.
    Stopping,
    /// The store has not answered in time. The outcome is unknown until somebody looks into the
    /// store.
    Unanswered,
}

/// What became of a redriven or injected message while the caller waited.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RedriveVerdict {
    /// The destination accepted it.
    Delivered,
    /// It was given up.
    Refused {
        /// The reason.
        reason: Reason,
        /// The text of the server, or the error of the step.
        reason_string: Option<Box<str>>,
        /// The id of the dead letter.
        dead_letter: EntryId,
    },
    /// The broker refused it because of its access rules, or the message waits behind such a
    /// message of its topic.
    Deferred,
    /// A policy of the configuration dropped it.
    Dropped {
        /// The name of the policy in the metrics.
        policy: &'static str,
    },
    /// It is still in the queue.
    Queued,
}

impl EntryOutcome {
    /// The name of the outcome in the API, the metrics and the audit log.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Moved { .. } => "moved",
            Self::WouldMove => "would_move",
            Self::Deleted => "deleted",
            Self::Imported(_) => "imported",
            Self::AlreadyImported(_) => "already_imported",
            Self::GivenUp => "given_up",
            Self::BeingSent => "being_sent",
            Self::NotFound => "not_found",
            Self::BindingNotFound => "binding_not_found",
            Self::AlreadyRedriven { .. } => "already_redriven",
            Self::Expired => "expired",
            Self::QueueFull => "queue_full",
            Self::DestinationBehind => "destination_behind",
            Self::DeadLettersFull => "dead_letters_full",
            Self::StoreFailed(_) => "store_failed",
            Self::Stopping => "stopping",
            Self::Unanswered => "unanswered",
        }
    }

    /// Whether the entry is now where the caller wanted it, or would be.
    pub const fn is_success(&self) -> bool {
        matches!(
            self,
            Self::Moved { .. }
                | Self::WouldMove
                | Self::Deleted
                | Self::GivenUp
                | Self::Imported(_)
                | Self::AlreadyImported(_)
        )
    }

    /// Whether a later attempt may succeed.
    pub(crate) const fn is_transient(&self) -> bool {
        match self {
            Self::QueueFull => true,
            Self::StoreFailed(Some(failure)) => failure.is_transient(),
            _ => false,
        }
    }
}

impl From<StoreError> for EntryOutcome {
    fn from(failure: StoreError) -> Self {
        match failure {
            StoreError::Closed => Self::Stopping,
            failure => Self::StoreFailed(Some(failure)),
        }
    }
}

impl RedriveVerdict {
    /// The name of the verdict in the API.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Delivered => "delivered",
            Self::Refused { .. } => "refused",
            Self::Deferred => "deferred",
            Self::Dropped { .. } => "dropped",
            Self::Queued => "queued",
        }
    }

    pub(crate) fn of(binding: &BindingKey, result: WatchResult) -> Self {
        match result {
            WatchResult::Delivered => Self::Delivered,
            WatchResult::Deferred => Self::Deferred,
            WatchResult::Dropped(policy) => Self::Dropped {
                policy: policy.as_str(),
            },
            WatchResult::Dead(seq, message, reason) => Self::Refused {
                reason,
                reason_string: None,
                dead_letter: EntryId::new(binding, seq, message),
            },
        }
    }
}
