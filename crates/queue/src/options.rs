//! The options for opening a journal, and the errors.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bridge_core::MemoryBudget;

/// The limits of a journal. The defaults suit both a small edge device and a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JournalOptions {
    /// The size at which a new segment begins; 16 KiB to 1 GiB.
    pub segment_bytes: u64,
    /// The maximum number of records that share one fsync.
    pub batch_records: usize,
    /// The maximum number of bytes that share one fsync. A single message may be larger.
    pub batch_bytes: usize,
    /// The maximum delay until a settle is written. If a crash comes before that, the message is
    /// delivered twice.
    pub settle_delay: Duration,
    /// The number of pending settles at which they are written at once.
    pub settle_count: usize,
    /// The largest message that the journal takes, by `Message::size`.
    pub max_message_bytes: u64,
    /// Reserved space, so that a full disk can be drained.
    pub reserve_bytes: u64,
    /// Up to this many unneeded bytes are accepted before anything is copied to free them.
    pub slack_bytes: u64,
    /// Whether the time of each retained message is kept also while the journal has no messages. A
    /// resend from the archive needs these times (I08).
    pub keeps_retained_times: bool,
    /// The most records of retained topics; see [`MemoryBudget::retained_records`].
    pub retained_records: u64,
}

impl Default for JournalOptions {
    fn default() -> Self {
        Self {
            segment_bytes: 8 << 20,
            batch_records: 1024,
            // Enough for four messages of 1 MiB with their topics.
            batch_bytes: (4 << 20) + (64 << 10),
            settle_delay: Duration::from_millis(100),
            settle_count: 4096,
            max_message_bytes: 256 << 20,
            reserve_bytes: 1 << 20,
            slack_bytes: 32 << 20,
            keeps_retained_times: false,
            retained_records: MemoryBudget::default().retained_records(),
        }
    }
}

impl JournalOptions {
    /// Limits all options to the values that the format supports.
    pub(crate) fn checked(mut self) -> Self {
        self.segment_bytes = self.segment_bytes.clamp(16 << 10, 1 << 30);
        self.batch_records = self.batch_records.max(1);
        self.batch_bytes = self.batch_bytes.clamp(4 << 10, 256 << 20);
        self.settle_count = self.settle_count.max(1);
        self.max_message_bytes = self.max_message_bytes.min(1 << 30);
        self
    }
}

/// Why a journal could not be opened. Damage is not a reason: it is set aside and reported.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process uses the folder.
    #[error("{} is in use by {holder}; stop it, or use another data folder", place.display())]
    Locked {
        /// The lock file.
        place: PathBuf,
        /// The description of the other process.
        holder: String,
    },
    /// The data folder does not exist, and cannot be created.
    #[error("cannot create {}; for a systemd service, use /var/lib/mqtt-bridge", place.display())]
    NotCreated {
        /// The folder.
        place: PathBuf,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
    /// The folder contains no journal, and none is to be created.
    #[error("there is no journal in {}", place.display())]
    NoJournal {
        /// The folder.
        place: PathBuf,
    },
    /// The journal belongs to another user, who could not read the files that this process writes.
    #[error(
        "{} belongs to the user with id {owner}, but this command runs as the user with id {own}; \
         run it as the owner", place.display()
    )]
    WrongOwner {
        /// A file of the journal.
        place: PathBuf,
        /// The user id of the owner.
        owner: u32,
        /// The user id of this process.
        own: u32,
    },
    /// A newer version of this program wrote the journal.
    #[error(
        "{} has the journal format {found}, but this version supports only {known}; use the newer \
         version, or another data folder", place.display()
    )]
    NewerFormat {
        /// The segment.
        place: PathBuf,
        /// The format of the segment.
        found: u16,
        /// The format that this program knows.
        known: u16,
    },
    /// The operating system failed.
    #[error("cannot {action} {}", place.display())]
    Io {
        /// The operation that failed.
        action: &'static str,
        /// The file or folder.
        place: PathBuf,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
}

pub(crate) fn io_error(action: &'static str, place: &Path, source: io::Error) -> OpenError {
    OpenError::Io {
        action,
        place: place.to_owned(),
        source,
    }
}
