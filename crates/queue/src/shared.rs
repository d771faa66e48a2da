//! The state that the callers, the writer and the reader of a journal share: the index and the
//! pending requests.

pub(crate) mod retained;

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

use bridge_core::{
    DeadLetterInfo, DeferInfo, Exchanges, MessageId, MoveResult, Name, Placement, Quantity,
    QueueDigest, RetainedRecords, Seq, StoreError, StoredMessage, Timestamp, View,
};
use futures_channel::oneshot;
use parking_lot::{Mutex, MutexGuard};

use crate::disk::{FileSystem, FolderLayout};
use crate::index::{JournalIndex, SlotId};
use crate::options::JournalOptions;

/// The pause before settles and the changes of exchanges are written again after a failure.
pub(crate) const SETTLE_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The writer and the reader free their buffers after this time without work.
pub(crate) const IDLE_AFTER: Duration = Duration::from_secs(1);

/// The channel for the answer to a caller.
pub(crate) type Responder<T> = oneshot::Sender<Result<T, StoreError>>;

/// Settled entries, grouped by binding.
pub(crate) type Settles = Vec<(SlotId, Vec<u64>)>;

/// A request to the writer. Requests are handled in the order of the calls.
#[derive(Debug)]
pub(crate) enum WriteRequest {
    Put(PutRequest),
    Move {
        slot: SlotId,
        seq: u64,
        change: MoveKind,
        answer: Responder<MoveResult>,
    },
    /// A settle of an entry with a pending move. It is handled after the move.
    Settle {
        slot: SlotId,
        seq: u64,
    },
    Flush(Responder<()>),
}

#[derive(Debug)]
pub(crate) struct PutRequest {
    pub(crate) message: Arc<StoredMessage>,
    pub(crate) places: Vec<PutSlot>,
    pub(crate) answer: Responder<Seq>,
}

#[derive(Debug)]
pub(crate) struct PutSlot {
    pub(crate) slot: SlotId,
    /// The name of the binding in records.
    pub(crate) name: Arc<str>,
    pub(crate) placement: Placement,
    /// The epoch of the binding at the time of the call: see `PendingWrites::epoch`.
    pub(crate) epoch: u64,
}

#[derive(Debug)]
pub(crate) enum MoveKind {
    Defer(DeferInfo),
    DeadLetter(DeadLetterInfo),
    Redrive(MessageId),
    Delete,
}

/// The pending requests of one binding.
#[derive(Debug, Default)]
pub(crate) struct PendingWrites {
    /// Accepted puts that are not durable yet.
    pub(crate) queued: Quantity,
    pub(crate) deferred: Quantity,
    pub(crate) dead: Quantity,
    /// The times at which the pending messages for the queue were received, in order.
    pub(crate) received: VecDeque<Timestamp>,
    /// How many times `resume` has allowed puts again after a failure.
    pub(crate) epoch: u64,
    /// Puts of this epoch and all earlier ones fail.
    pub(crate) failed: Option<u64>,
    /// Settled entries that are not written to disk yet.
    pub(crate) settled: Vec<u64>,
    /// Entries with pending moves, and the number of these moves.
    pub(crate) moving: HashMap<u64, u32>,
}

/// The puts among the requests that may wait for a later sync.
#[derive(Debug, Default)]
pub(crate) struct DelayedPuts {
    pub(crate) count: usize,
    /// For each of their source sessions: the delay, and when the writer first saw it.
    waits: BTreeMap<Name, (Duration, Option<Duration>)>,
}

#[derive(Debug)]
pub(crate) struct JournalState {
    pub(crate) index: JournalIndex,
    pub(crate) requests: VecDeque<WriteRequest>,
    /// The callers of `scrub` that the writer does not know yet.
    pub(crate) scrubs: Vec<Responder<Vec<String>>>,
    /// From which message on the puts of a source session may wait, and for how long.
    pub(crate) put_delays: BTreeMap<Name, (MessageId, Duration)>,
    pub(crate) delayed: DelayedPuts,
    pending: Vec<PendingWrites>,
    /// The number of pending settles.
    pub(crate) settles: usize,
    settles_since: Option<Duration>,
    /// After a failure, settles are not written before this time.
    settles_not_before: Option<Duration>,
    pub(crate) closing: bool,
    /// The writer has ended, so no request gets an answer any more.
    pub(crate) closed: bool,
    pub(crate) stats: JournalStats,
}

/// The metrics of a journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct JournalStats {
    /// The number of segment files.
    pub segments: u64,
    /// The total length of these files.
    pub bytes: u64,
    /// The bytes that are still needed.
    pub needed_bytes: u64,
    /// The bytes written since the journal was opened.
    pub written_bytes: u64,
    /// The number of syncs since the journal was opened.
    pub syncs: u64,
    /// The records written since the journal was opened.
    pub records: u64,
    /// The number of failed writes since the journal was opened, for any reason.
    pub write_failures: u64,
    /// How many times a segment was abandoned because its data could not be made durable.
    pub sealed_segments: u64,
    /// The bytes that were copied to free the rest of their segments.
    pub copied_bytes: u64,
    /// Whether the disk was full at the last attempt to store a message.
    pub full: bool,
}

#[derive(Debug)]
pub(crate) struct JournalShared {
    state: Mutex<JournalState>,
    writer: OnceLock<Waker>,
    /// Wakes a reader that does not wait on a channel.
    reader: OnceLock<Waker>,
    /// See [`crate::Journal::wake_when_full`].
    pub(crate) on_full: OnceLock<Waker>,
    /// See [`crate::Journal::call_when_idle`].
    pub(crate) on_idle: OnceLock<fn()>,
    pub(crate) exchanges: Arc<Exchanges>,
    pub(crate) retained: Arc<RetainedRecords>,
    /// What the start has found in the file of these records.
    pub(crate) retained_file: retained::LoadedFile,
    pub(crate) disk: Arc<dyn FileSystem>,
    pub(crate) layout: FolderLayout,
    pub(crate) options: JournalOptions,
}

impl JournalShared {
    pub(crate) fn new(
        index: JournalIndex,
        exchanges: Exchanges,
        disk: Arc<dyn FileSystem>,
        layout: FolderLayout,
        options: JournalOptions,
    ) -> Self {
        let retained = Arc::new(RetainedRecords::new(options.retained_records));
        let slots = index.keys().map(|(slot, key)| (QueueDigest::of(key), slot));
        let slots: BTreeMap<_, _> = slots.collect();
        exchanges.finish_loading(|entry| {
            let view = slots
                .get(&entry.queue)
                .and_then(|slot| index.view_of(*slot, entry.seq.get()));
            matches!(view, Some(View::Queue | View::Deferred))
        });
        Self {
            exchanges: Arc::new(exchanges),
            retained_file: retained::load(&*disk, &layout, &retained),
            retained,
            state: Mutex::new(JournalState {
                index,
                requests: VecDeque::new(),
                scrubs: Vec::new(),
                put_delays: BTreeMap::new(),
                delayed: DelayedPuts::default(),
                pending: Vec::new(),
                settles: 0,
                settles_since: None,
                settles_not_before: None,
                closing: false,
                closed: false,
                stats: JournalStats::default(),
            }),
            writer: OnceLock::new(),
            reader: OnceLock::new(),
            on_full: OnceLock::new(),
            on_idle: OnceLock::new(),
            disk,
            layout,
            options,
        }
    }

    /// A poisoned lock can be ignored: if a panic leaves the state inconsistent, the writer has
    /// ended as well.
    pub(crate) fn lock(&self) -> MutexGuard<'_, JournalState> {
        self.state.lock()
    }

    /// Registers the current thread, so that it is woken when there is something to write.
    pub(crate) fn register_waker(&self) {
        let _ = self.writer.set(Arc::new(Unpark(thread::current())).into());
    }

    /// Registers `waker`, so that it is woken when there is something to write or to read.
    #[cfg(any(test, fuzzing, feature = "simulation"))]
    pub(crate) fn wake_for_all(&self, waker: &Waker) {
        let _ = self.writer.set(waker.clone());
        let _ = self.reader.set(waker.clone());
    }

    /// Wakes the writer. This is cheap while the writer is awake. A writer that has not started yet
    /// looks for requests before it sleeps.
    pub(crate) fn wake(&self) {
        if let Some(writer) = self.writer.get() {
            writer.wake_by_ref();
        }
    }

    pub(crate) fn wake_reader(&self) {
        if let Some(reader) = self.reader.get() {
            reader.wake_by_ref();
        }
    }
}

/// Wakes the writer of a journal, as long as the journal exists.
pub(crate) struct JournalWaker(pub(crate) Weak<JournalShared>);

impl Wake for JournalWaker {
    fn wake(self: Arc<Self>) {
        if let Some(shared) = self.0.upgrade() {
            JournalShared::wake(&shared);
        }
    }
}

/// Wakes a parked thread.
struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.0.unpark();
    }
}

impl PendingWrites {
    /// The number and size of the accepted puts for this placement.
    pub(crate) const fn quantity(&mut self, placement: &Placement) -> &mut Quantity {
        match placement {
            Placement::Queue => &mut self.queued,
            Placement::Deferred(_) => &mut self.deferred,
            Placement::DeadLetter(_) => &mut self.dead,
        }
    }
}

impl JournalState {
    pub(crate) fn pending(&mut self, slot: SlotId) -> &mut PendingWrites {
        let number = slot.number();
        if self.pending.len() <= number {
            self.pending.resize_with(number + 1, PendingWrites::default);
        }
        // The vector is long enough after the resize.
        #[expect(clippy::indexing_slicing, reason = "resized to hold the number above")]
        &mut self.pending[number]
    }

    /// Counts the put of `message` as delayed, if it may wait. Returns whether the writer has to
    /// learn of it now.
    pub(crate) fn delay_put(&mut self, message: &StoredMessage) -> bool {
        let delay = self.put_delays.get(&message.session);
        let Some(&(_, delay)) = delay.filter(|(first, _)| *first <= message.id) else {
            return true;
        };
        self.delayed.count += 1;
        let waits = &mut self.delayed.waits;
        let is_first = !waits.contains_key(&message.session);
        if is_first {
            waits.insert(message.session.clone(), (delay, None));
        }
        is_first
    }

    /// Lets the delayed puts of `session` wait for `delay` from now on. Returns whether the writer
    /// has to learn of it now.
    pub(crate) fn reschedule_puts(&mut self, session: &Name, delay: Duration) -> bool {
        if let Some((_, of_later_puts)) = self.put_delays.get_mut(session) {
            *of_later_puts = delay;
        }
        let wait = self.delayed.waits.get_mut(session);
        wait.map(|wait| *wait = (delay, None)).is_some()
    }

    /// Until when the requests may wait, if all of them are delayed puts.
    pub(crate) fn delayed_until(&mut self, now: Duration) -> Option<Duration> {
        if self.delayed.count != self.requests.len() {
            return None;
        }
        let waits = self.delayed.waits.values_mut();
        let ends = waits.map(|(delay, since)| since.get_or_insert(now).saturating_add(*delay));
        ends.min()
    }

    /// The latest time at which the pending settles have to be written, if there are any.
    pub(crate) fn settles_due_at(
        &mut self,
        options: &JournalOptions,
        now: Duration,
    ) -> Option<Duration> {
        if self.settles == 0 {
            return None;
        }
        let since = *self.settles_since.get_or_insert(now);
        let due = if self.settles >= options.settle_count {
            since
        } else {
            // A full queue drops a message for each put. These settles share the sync of the puts.
            let own = since.saturating_add(options.settle_delay);
            self.delayed_until(now).map_or(own, |puts| puts.max(own))
        };
        Some(self.settles_not_before.map_or(due, |hold| hold.max(due)))
    }

    /// Removes and returns the settled entries that are not written yet, by binding.
    pub(crate) fn take_settles(&mut self) -> Settles {
        self.settles = 0;
        self.settles_since = None;
        self.settles_not_before = None;
        let mut taken = Vec::new();
        for (number, pending) in self.pending.iter_mut().enumerate() {
            if !pending.settled.is_empty() {
                taken.push((SlotId::new(number), std::mem::take(&mut pending.settled)));
            }
        }
        taken
    }

    /// Puts back settles that could not be written.
    pub(crate) fn return_settles(&mut self, taken: Settles, now: Duration) {
        for (slot, seqs) in taken {
            for seq in seqs {
                self.settle_later(slot, seq);
            }
        }
        if self.settles > 0 {
            self.settles_not_before = Some(now.saturating_add(SETTLE_RETRY_DELAY));
        }
    }

    /// Adds a settled entry that has to be written to disk.
    pub(crate) fn settle_later(&mut self, slot: SlotId, seq: u64) {
        self.pending(slot).settled.push(seq);
        self.settles += 1;
    }
}
