//! The errors of all stores.

use std::time::Duration;

use crate::Seq;

/// Why a store could not do something. A failed request has had no effect and may be repeated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The disk is full. The bridge stops reading from the sources until there is space again
    /// (I14).
    #[error("the disk under {place} is full; free some space")]
    Full {
        /// The data folder.
        place: String,
    },
    /// An earlier put for the same binding failed, and [`resume`](crate::DeliveryStore::resume) has not been called yet.
    #[error("an earlier message for this binding could not be stored")]
    Behind,
    /// The operating system failed.
    #[error("cannot {action} {place}: {error}")]
    Io {
        /// What the store tried to do: `write`, `sync`, `read`.
        action: &'static str,
        /// The file or folder.
        place: String,
        /// The error text of the operating system.
        error: String,
    },
    /// The data on disk differs from what was written.
    #[error("entry {seq} in {place} is damaged and cannot be read")]
    Damaged {
        /// The entry.
        seq: Seq,
        /// The file.
        place: String,
    },
    /// The message is larger than the store accepts.
    #[error("the message has {size} bytes, but the store accepts at most {maximum}")]
    TooLarge {
        /// Its size in bytes.
        size: u64,
        /// The limit of the store in bytes.
        maximum: u64,
    },
    /// The disk or the database does not answer.
    #[error("the store has not answered for {after:?}")]
    Unanswered {
        /// How long the store has waited.
        after: Duration,
    },
    /// The store has been closed.
    #[error("the store is closed")]
    Closed,
}

impl StoreError {
    /// Whether the same request may succeed later without a change to the message.
    pub const fn is_transient(&self) -> bool {
        !matches!(self, Self::Damaged { .. } | Self::TooLarge { .. })
    }
}
