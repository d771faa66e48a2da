//! The durable store of the bridge: one journal on disk that contains the queue, the deferred
//! messages and the dead letters of each binding.
//!
//! [`Journal`] keeps the promises of [`bridge_core::Store`], also after a power cut. Every write
//! that it has acknowledged is on disk. A move, or a put for several bindings, is one record.
//! Damaged data is set aside and reported, and never prevents a start. The journal does not count
//! attempts, and never gives up or drops a message.
//!
//! ```text
//! put, apply, flush ──► requests ──► writer ──► batch: one write, one fdatasync ──► index, answers
//! settle ─► index (at once) ─► pending settles ───┘    (the next batch is prepared during this)
//! read ─► index ─► reader ─► frames
//! ```
//!
//! The page `docs/dev/journal-format.md` describes the format on disk.
//!
//! ```
//! use std::sync::Arc;
//! use bridge_core::*;
//! use bridge_queue::{Journal, JournalOptions};
//!
//! # let folder = tempfile::tempdir()?;
//! let (journal, report) = Journal::open(folder.path(), JournalOptions::default())?;
//! assert!(report.is_clean());
//! let binding = BindingKey::new(Name::parse("telemetry")?, Name::parse("cloud")?);
//! let message = StoredMessage {
//!     id: MessageId::new(Timestamp::default(), [0; 10]),
//!     cause: None,
//!     original: None,
//!     exchange: None,
//!     stage: MessageStage::Ready,
//!     session: Name::parse("plant")?,
//!     received: Timestamp::default(),
//!     message: Message::new(Topic::parse("sensors/1")?, "21.5"),
//! };
//! let destination = PutTarget { binding: binding.clone(), placement: Placement::Queue };
//! let stored = journal.put(Arc::new(message), vec![destination]);
//! futures_executor::block_on(stored)?;
//! assert_eq!(journal.usage(&binding).queue.entries, 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod disk;
mod format;
mod index;
mod inspect;
mod journal;
mod open;
mod options;
mod read;
mod shared;
#[cfg(any(test, fuzzing, feature = "simulation"))]
mod testing;
mod write;

pub use disk::OnSync;
pub use disk::lock::LockHolder;
pub use index::space::JournalBudget;
pub use inspect::snapshot::JournalSnapshot;
pub use inspect::store::ReadOnlyStore;
pub use inspect::{
    BindingInfo, CorruptEntry, Inspection, QuarantineFile, SegmentInfo, Verification, ViewInfo,
};
pub use journal::Journal;
pub use open::report::{Damage, DamageKind, RecoveryReport};
pub use open::salvage::DamagedRecord;
pub use open::{LockedFolder, lock_folder};
pub use options::{JournalOptions, OpenError};
pub use shared::JournalStats;
#[cfg(any(test, fuzzing))]
pub use testing::hostile;
#[cfg(any(test, fuzzing, feature = "simulation"))]
pub use testing::simulation;
