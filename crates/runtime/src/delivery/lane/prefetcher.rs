//! What a lane has read from the store.
//!
//! The queue is read once, in order, a little ahead of the offers. The payload of a parked message is
//! read again when the message is due.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Quantity, ReadLimit, Seq, StoreError, StoreUsage, StoredEntry, StoredMessage, Topic, View,
};

use crate::delivery::order::Deferrals;

/// How many messages of the queue are kept in memory ahead of the offers, and are read at once. The
/// share of the lane limits their bytes.
pub(super) const READ_AHEAD: usize = 512;
/// The same for parked messages.
pub(super) const PARKED_PAGE: usize = 256;
/// An entry counts as damaged if the disk fails on it for this long. So a bad block does not stop the
/// binding for ever (I11).
const UNREADABLE_AFTER: Duration = Duration::from_secs(60);
/// At most this much of the time between two failed reads counts as failure. In a longer gap the
/// lane was not reading, for example during an outage.
const MAX_READ_PAUSE: Duration = Duration::from_secs(1);

/// The purpose of a read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ReadPurpose {
    /// The deferred messages of earlier runs.
    Deferrals,
    /// The next part of the queue.
    Queue,
    /// The payload of this parked message, and of the entries after it.
    Parked(View, Topic, Seq),
    /// The next messages of a [spilled](crate::delivery::order::Scheduler::spill) key, which has this range.
    Spilled(Topic, RangeInclusive<Seq>),
    /// This many entries behind this one, for [`queue.keep: newest`](super::replacing).
    Newest(View, Option<Seq>, usize),
}

/// The progress of reading.
#[derive(Debug)]
pub(super) struct Prefetcher {
    queue: ReadCursor,
    deferred: ReadCursor,
    /// Set while some deferred messages of an earlier run are unread because they do not fit into
    /// memory.
    excess: Option<DeferredExcess>,
    running: Option<RunningRead>,
    /// Set while an operator reads the store: the entries that have been removed since that read
    /// began.
    operator_read: Option<BTreeSet<Seq>>,
    /// After a failure, no read begins before this monotonic time.
    retry_at: Duration,
    /// Whether the next completed write ends the wait for `retry_at` early.
    awaits_write: bool,
    failing: Option<FailingEntry>,
    /// The latest page that was read for a parked message.
    cache: BTreeMap<Seq, Arc<StoredMessage>>,
    cache_bytes: u64,
}

/// What happens to a deferred message that is refused again, while further deferred messages do not
/// fit into memory. The lane can read those only after the ones in memory have left.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DeferredExcess {
    /// The message stays deferred until its window is over.
    Waits,
    /// The message becomes a dead letter at once.
    Overflows,
}

/// The entry on which the disk fails.
#[derive(Debug)]
struct FailingEntry {
    seq: Seq,
    /// The monotonic time of the latest failure.
    latest: Duration,
    /// How long it has failed, without the times in which the lane did not read.
    lasted: Duration,
}

#[derive(Debug)]
struct ReadCursor {
    /// The lane knows all entries up to this one.
    read_to: Option<Seq>,
    unread: Unread,
}

/// Which entries after the cursor the lane may not know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Unread {
    None,
    UpTo(Seq),
    /// All entries of an earlier run.
    All,
}

#[derive(Debug)]
struct RunningRead {
    purpose: ReadPurpose,
    /// Whether entries were stored or evicted during the read. The result may lack them.
    grown: bool,
    /// Whether an eviction moved the queue's cursor back during the read. The result is then
    /// discarded, because it would skip the evicted entry.
    rewound: bool,
    /// The entries that were removed during the read. The result may still contain them.
    removed: BTreeSet<Seq>,
}

/// Whether `quantity` has not reached either part of `limit`.
pub(super) const fn is_below(quantity: Quantity, limit: ReadLimit) -> bool {
    quantity.entries < limit.entries as u64 && quantity.bytes < limit.bytes
}

/// Half of a page. The next read begins when less than this is prefetched.
pub(super) const fn low_water(page: ReadLimit) -> ReadLimit {
    ReadLimit {
        entries: page.entries / 2,
        bytes: page.bytes / 2,
    }
}

impl ReadPurpose {
    /// The read of a parked message, which may be deferred.
    pub(super) fn parked(key: Topic, seq: Seq, deferrals: &Deferrals) -> Self {
        let view = (deferrals.get(&key, seq)).map_or(View::Queue, |_| View::Deferred);
        Self::Parked(view, key, seq)
    }
}

impl Prefetcher {
    pub(super) fn new(usage: &StoreUsage) -> Self {
        let cursor = |stored: Quantity| ReadCursor {
            read_to: None,
            unread: if stored.entries > 0 {
                Unread::All
            } else {
                Unread::None
            },
        };
        Self {
            queue: cursor(usage.queue),
            deferred: cursor(usage.deferred),
            excess: None,
            running: None,
            operator_read: None,
            retry_at: Duration::ZERO,
            awaits_write: false,
            failing: None,
            cache: BTreeMap::new(),
            cache_bytes: 0,
        }
    }

    /// Whether all deferred messages are known. Before that, no other message may be offered.
    pub(super) fn knows_deferrals(&self) -> bool {
        self.deferred.unread == Unread::None
    }

    pub(super) const fn excess(&self) -> Option<DeferredExcess> {
        self.excess
    }

    pub(super) const fn set_excess(&mut self, excess: Option<DeferredExcess>) {
        self.excess = excess;
    }

    /// The lane has no room for this deferred message, so a later read has to return it again.
    pub(super) fn not_restored(&mut self, seq: Seq) {
        (self.deferred.read_to, self.deferred.unread) = (before(seq), Unread::All);
        self.excess = Some(DeferredExcess::Waits);
    }

    /// Whether the queue may have entries that the lane does not know.
    pub(super) fn is_behind(&self) -> bool {
        self.queue.unread != Unread::None
    }

    /// Whether no further read of the queue returns this entry.
    pub(super) fn has_read(&self, seq: Seq) -> bool {
        Some(seq) <= self.queue.read_to
    }

    /// Whether the lane has read all entries of the queue that are older than `seq`. Pass `None`
    /// for a message that is not stored: it comes after the whole queue.
    pub(super) fn reaches(&self, seq: Option<Seq>) -> bool {
        !self.is_behind() || seq.is_some_and(|seq| self.has_read(seq))
    }

    pub(super) const fn is_reading(&self) -> bool {
        self.running.is_some()
    }

    pub(super) fn may_read(&self, now: Duration) -> bool {
        self.running.is_none() && self.retry_at <= now
    }

    pub(super) const fn retry_at(&self) -> Duration {
        self.retry_at
    }

    /// The queue has a new entry. Unless the lane keeps it `in_memory`, a later read returns it.
    pub(super) fn appended(&mut self, seq: Seq, in_memory: bool) {
        if std::mem::take(&mut self.awaits_write) {
            self.retry_at = Duration::ZERO;
        }
        if self.has_read(seq) {
            return;
        }
        let queue = &mut self.queue;
        match (queue.unread, in_memory) {
            (Unread::None, true) => queue.read_to = Some(seq),
            (Unread::UpTo(_), true) => {}
            (Unread::UpTo(last), false) => queue.unread = Unread::UpTo(last.max(seq)),
            (Unread::None | Unread::All, _) => queue.unread = Unread::UpTo(seq),
        }
        if let Some(running) = &mut self.running {
            running.grown |= !in_memory;
        }
    }

    /// The lane has removed an entry of the queue from memory, so a later read has to return it.
    pub(super) fn evicted(&mut self, seq: Seq) {
        let (rewinds, queue) = (self.has_read(seq), &mut self.queue);
        let last = queue.read_to.map_or(seq, |read_to| read_to.max(seq));
        queue.unread = match queue.unread {
            Unread::None => Unread::UpTo(last),
            Unread::UpTo(end) => Unread::UpTo(end.max(last)),
            Unread::All => Unread::All,
        };
        queue.read_to = queue.read_to.min(before(seq));
        if let Some(running) = &mut self.running {
            (running.grown, running.rewound) = (true, running.rewound || rewinds);
        }
    }

    /// Reads the queue again from its beginning.
    pub(super) const fn rewind(&mut self) {
        (self.queue.read_to, self.queue.unread) = (None, Unread::All);
        if let Some(running) = &mut self.running {
            (running.grown, running.rewound) = (true, true);
        }
    }

    /// An entry has left the queue or the deferred messages.
    pub(super) fn removed(&mut self, seq: Seq) {
        if let Some(running) = &mut self.running {
            running.removed.insert(seq);
        }
        if let Some(removed) = &mut self.operator_read {
            removed.insert(seq);
        }
    }

    /// With `Some`, starts to record removed entries for an operator's read, beginning with
    /// `removed`. With `None`, stops.
    pub(super) fn set_operator_read(&mut self, removed: Option<BTreeSet<Seq>>) {
        self.operator_read = removed;
    }

    pub(super) const fn has_operator_read(&self) -> bool {
        self.operator_read.is_some()
    }

    /// Whether an entry that the read of an operator has returned is certainly still there.
    pub(super) fn is_still_stored(&self, seq: Seq) -> bool {
        (self.operator_read.as_ref()).is_some_and(|removed| !removed.contains(&seq))
    }

    /// Begins a read. Returns the view, the entry after which it begins, and the maximum number of
    /// entries.
    pub(super) fn begin(&mut self, purpose: ReadPurpose) -> (View, Option<Seq>, usize) {
        let request = match &purpose {
            ReadPurpose::Deferrals => (View::Deferred, self.deferred.read_to, PARKED_PAGE),
            ReadPurpose::Queue => (View::Queue, self.queue.read_to, READ_AHEAD),
            ReadPurpose::Parked(view, _, seq) => (*view, before(*seq), PARKED_PAGE),
            ReadPurpose::Spilled(_, range) => (View::Queue, before(*range.start()), READ_AHEAD),
            ReadPurpose::Newest(view, after, entries) => (*view, *after, READ_AHEAD.min(*entries)),
        };
        self.running = Some(RunningRead {
            purpose,
            grown: false,
            rewound: false,
            removed: BTreeSet::new(),
        });
        request
    }

    pub(super) fn failed(&mut self, retry_at: Duration) {
        (self.running, self.retry_at, self.awaits_write) = (None, retry_at, false);
    }

    /// Reads the queue again from `seq`, when a write has its answer, or at `retry_at`.
    pub(super) fn await_write(&mut self, seq: Seq, retry_at: Duration) {
        self.evicted(seq);
        (self.retry_at, self.awaits_write) = (retry_at, true);
    }

    /// Ends `page` before the first entry that may be readable later, so that no message passes that
    /// entry (I08). If it is the first of the page, the whole read has failed.
    pub(super) fn readable_part(
        &mut self,
        mut page: Vec<StoredEntry>,
        now: Duration,
    ) -> Result<Vec<StoredEntry>, StoreError> {
        let failure = |entry: &StoredEntry| {
            let error = entry.message.as_ref().err()?;
            error.is_transient().then(|| (entry.seq, error.clone()))
        };
        let is_readable = |seq| page.iter().any(|it| it.seq == seq && it.message.is_ok());
        self.failing.take_if(|it| is_readable(it.seq));
        let mut damaged = 0;
        if let Some((seq, error)) = page.first().and_then(failure) {
            self.failing.take_if(|it| it.seq != seq);
            let failing = self.failing.get_or_insert(FailingEntry {
                seq,
                latest: now,
                lasted: Duration::ZERO,
            });
            failing.lasted += now.saturating_sub(failing.latest).min(MAX_READ_PAUSE);
            failing.latest = now;
            if failing.lasted < UNREADABLE_AFTER {
                return Err(error);
            }
            damaged = page.iter().map_while(failure).count();
        }
        let rest = page.iter().skip(damaged);
        let length = damaged + rest.take_while(|entry| failure(entry).is_none()).count();
        page.truncate(length);
        Ok(page)
    }

    /// Ends the read, and removes the entries from `page` that have left meanwhile.
    pub(super) fn finish(&mut self, page: &mut Vec<StoredEntry>) -> Option<ReadPurpose> {
        let running = self.running.take()?;
        let last = page.last().map(|entry| entry.seq);
        page.retain(|entry| !running.removed.contains(&entry.seq));
        match running.purpose {
            ReadPurpose::Deferrals => self.deferred.advance(last),
            ReadPurpose::Queue if running.rewound => page.clear(),
            ReadPurpose::Queue if last.is_none() && running.grown => {}
            ReadPurpose::Queue => self.queue.advance(last),
            ReadPurpose::Spilled(..) | ReadPurpose::Newest(..) => {}
            ReadPurpose::Parked(..) => {
                let readable = |entry: &StoredEntry| Some((entry.seq, entry.message.clone().ok()?));
                self.cache = page.iter().filter_map(readable).collect();
                self.cache_bytes = page.iter().map(StoredEntry::size).sum();
            }
        }
        Some(running.purpose)
    }

    pub(super) fn cached(&self, seq: Seq) -> Option<&Arc<StoredMessage>> {
        self.cache.get(&seq)
    }

    pub(super) fn clear_cache(&mut self) {
        self.cache.clear();
        self.cache_bytes = 0;
    }

    pub(super) fn cache_size(&self) -> Quantity {
        Quantity {
            entries: self.cache.len() as u64,
            bytes: self.cache_bytes,
        }
    }
}

pub(super) fn before(seq: Seq) -> Option<Seq> {
    seq.get().checked_sub(1).map(Seq::new)
}

impl ReadCursor {
    /// A page has ended with the entry `last`, or was empty.
    fn advance(&mut self, last: Option<Seq>) {
        self.read_to = self.read_to.max(last);
        if last.is_none() || matches!(self.unread, Unread::UpTo(end) if Some(end) <= last) {
            self.unread = Unread::None;
        }
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{Message, MessageId, Name, Timestamp};

    use super::*;

    #[test]
    fn i08_an_entry_counts_as_damaged_only_after_a_minute_of_failed_reads_in_a_row() {
        let failure = StoreError::Io {
            action: "read",
            place: "the test".into(),
            error: "input/output error".into(),
        };
        let (at, topic) = (Timestamp::from_millis(1), Topic::parse("t").unwrap());
        let (id, session) = (MessageId::new(at, [0; 10]), Name::parse("s").unwrap());
        let stored = Arc::new(StoredMessage::new(id, session, at, Message::new(topic, "")));
        let mut prefetcher = Prefetcher::new(&StoreUsage::default());
        let mut goes_on = |message, second| {
            let entry = StoredEntry {
                seq: Seq::new(1),
                message,
                deferred: None,
                dead_letter: None,
                replica: None,
            };
            let now = Duration::from_secs(second);
            prefetcher.readable_part(vec![entry], now).is_ok()
        };
        assert!((0..59).all(|second| !goes_on(Err(failure.clone()), second)));
        assert!(goes_on(Ok(stored), 59));
        assert!(!goes_on(Err(failure.clone()), 60));
        // The lane did not read during the gap, so the gap does not count as time of failure.
        assert!((600..659).all(|second| !goes_on(Err(failure.clone()), second)));
        assert!(goes_on(Err(failure), 659));
    }
}
