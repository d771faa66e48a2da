//! The journal as the runtime uses it: a [`Store`] over one folder.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use bridge_core::{
    BindingKey, DeadLetterSelector, DeliveryStore, Exchanges, MessageId, Move, MoveResult, Name,
    Placement, PutTarget, Quantity, ReadFrom, ReadLimit, Reason, RetainedKey, RetainedRecords,
    RetainedStore, Seq, Store, StoreError, StoreFuture, StoreResources, StoreUsage, StoredEntry,
    StoredMessage, Timestamp, Topic, View,
};
use futures_channel::oneshot;
use parking_lot::Mutex;

use crate::disk::lock::{self, FolderLock};
use crate::disk::{FileSystem, FolderLayout, OnSync, RealFileSystem};
use crate::index::segments::SegmentState;
use crate::index::space::JournalBudget;
use crate::index::{EntryView, SlotId};
use crate::open::open;
use crate::open::report::RecoveryReport;
use crate::options::{JournalOptions, OpenError, io_error};
use crate::read::{JournalReader, ReadJob, ReadSelection, ReaderJob};
use crate::shared::{
    DelayedPuts, JournalShared, JournalState, JournalStats, MoveKind, PutRequest, PutSlot,
    Responder, WriteRequest, retained,
};
use crate::write::JournalWriter;
use crate::write::pipeline::WritePipeline;

/// The durable store: see the [crate's documentation](crate).
#[derive(Debug)]
pub struct Journal {
    shared: Arc<JournalShared>,
    reader: Mutex<Option<Sender<ReaderJob>>>,
    threads: Mutex<Vec<JoinHandle<()>>>,
    lock: Mutex<Option<FolderLock>>,
}

impl Journal {
    /// Opens the journal in `folder`. Creates the folder if it does not exist.
    ///
    /// Damaged data is set aside under `quarantine/` and reported; it never prevents the journal
    /// from opening. This reads all segments and blocks until it has finished.
    ///
    /// # Errors
    ///
    /// - [`OpenError::NotCreated`] if the folder cannot be created.
    /// - [`OpenError::Locked`] if another process uses the folder.
    /// - [`OpenError::NewerFormat`] if a newer version wrote the journal.
    /// - [`OpenError::Io`] if a file cannot be read or written.
    pub fn open(
        folder: &Path,
        options: JournalOptions,
    ) -> Result<(Self, RecoveryReport), OpenError> {
        Self::open_on(Arc::new(RealFileSystem::default()), folder, options)
    }

    /// Like [`Journal::open`], and calls `on_sync` with the duration of each sync of a file.
    ///
    /// # Errors
    ///
    /// The errors of [`Journal::open`].
    pub fn open_timed(
        folder: &Path,
        options: JournalOptions,
        on_sync: OnSync,
    ) -> Result<(Self, RecoveryReport), OpenError> {
        let on_sync = Some(on_sync);
        Self::open_on(Arc::new(RealFileSystem { on_sync }), folder, options)
    }

    /// Opens an existing journal, but does not create one. It also checks that the journal belongs
    /// to the current user: otherwise the bridge could not use its files afterwards.
    ///
    /// # Errors
    ///
    /// Returns [`OpenError::NoJournal`] if the folder has no journal, [`OpenError::WrongOwner`] if
    /// the journal belongs to another user, and the errors of [`Journal::open`].
    pub fn open_existing(
        folder: &Path,
        options: JournalOptions,
    ) -> Result<(Self, RecoveryReport), OpenError> {
        lock::check_usable(&FolderLayout::new(folder).lock(), folder)?;
        Self::open(folder, options)
    }

    pub(crate) fn open_on(
        disk: Arc<dyn FileSystem>,
        folder: &Path,
        options: JournalOptions,
    ) -> Result<(Self, RecoveryReport), OpenError> {
        let no_thread = |source| io_error("start a thread for", folder, source);
        let (opened, lock, report) = open(disk, folder, options)?;
        let shared = opened.shared.clone();
        let pipeline = WritePipeline::start(shared.clone()).map_err(no_thread)?;
        let writer = JournalWriter::new(opened, pipeline);
        let (mut journal, reader) = Self::new(shared, lock);
        let spawn = |name: &str, work: Box<dyn FnOnce() + Send>| {
            let thread = std::thread::Builder::new().name(name.to_owned());
            thread.spawn(work).map_err(no_thread)
        };
        let threads = journal.threads.get_mut();
        threads.push(spawn("journal-write", Box::new(move || writer.run()))?);
        threads.push(spawn("journal-read", Box::new(move || reader.run()))?);
        Ok((journal, report))
    }

    /// Creates the journal and its reader.
    pub(crate) fn new(shared: Arc<JournalShared>, lock: FolderLock) -> (Self, JournalReader) {
        let (reader, jobs) = mpsc::channel();
        let jobs = JournalReader::new(shared.clone(), jobs);
        let journal = Self {
            shared,
            reader: Mutex::new(Some(reader)),
            threads: Mutex::default(),
            lock: Mutex::new(Some(lock)),
        };
        (journal, jobs)
    }

    /// A journal whose writer does nothing by itself; the test runs its steps.
    #[cfg(test)]
    pub(crate) fn with_idle_writer(
        disk: Arc<dyn FileSystem>,
        folder: &Path,
        options: JournalOptions,
    ) -> (Self, JournalWriter) {
        let (opened, lock, _) = open(disk, folder, options).unwrap();
        let shared = opened.shared.clone();
        let pipeline = WritePipeline::start(shared.clone()).unwrap();
        let writer = JournalWriter::new(opened, pipeline);
        (Self::new(shared, lock).0, writer)
    }

    /// Writes all pending requests, including settles, and stops. Later requests fail. This blocks
    /// until the disk has answered. `Drop` calls it too.
    pub fn close(&self) {
        self.shared.lock().closing = true;
        self.shared.wake();
        let lock = |reader: &Mutex<Option<Sender<ReaderJob>>>| {
            drop(reader.lock().take());
        };
        lock(&self.reader);
        let mut threads = self.threads.lock();
        for thread in threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!(
                    event = "journal_thread_panicked",
                    "a thread of the journal panicked; what it had not written yet is not stored"
                );
            }
        }
        drop(threads);
        drop(self.lock.lock().take());
    }

    /// Sets the space that the journal may take, and the bindings that have a guaranteed share of
    /// it. [`DeliveryStore::usage`] then says how much room each binding has, and compaction keeps the files
    /// within the budget as long as the callers keep to this room.
    ///
    /// If some bindings have more than the budget allows, the others still get their shares, as far as
    /// the journal stays below `volume`: the bytes at which it would fill its disk.
    pub fn set_budget(&self, budget: JournalBudget, volume: u64, bindings: &[BindingKey]) {
        let index = &mut self.shared.lock().index;
        let slots: Vec<_> = bindings.iter().map(|key| index.intern(key)).collect();
        index.space.set_budget(budget, volume, &slots);
        self.shared.wake();
    }

    /// Wakes `waker` each time that a write finds the disk full, so that other files can give way.
    /// Only the first waker is kept.
    pub fn wake_when_full(&self, waker: std::task::Waker) {
        drop(self.shared.on_full.set(waker));
    }

    /// Calls `on_idle` on a thread of the journal that has had no work for a second, and has freed its
    /// buffers. An allocator with a heap for each thread can return that memory only from there.
    /// Only the first function is kept.
    pub fn call_when_idle(&self, on_idle: fn()) {
        self.shared.on_idle.get_or_init(|| on_idle);
    }

    /// Whether the file `retained-records` was damaged or unreadable when the journal was opened.
    pub fn has_lost_retained_records(&self) -> bool {
        self.shared.retained_file.is_damaged
    }

    /// The metrics of the journal.
    pub fn stats(&self) -> JournalStats {
        let guard = self.shared.lock();
        let segments = &guard.index.segments;
        JournalStats {
            segments: segments.iter().len() as u64,
            bytes: segments.iter().map(|segment| segment.bytes).sum(),
            needed_bytes: segments.iter().map(SegmentState::needed_bytes).sum(),
            ..guard.stats
        }
    }

    fn read_page(
        &self,
        binding: &BindingKey,
        what: ReadSelection,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        self.submit_read(binding, |slot, answer| {
            ReaderJob::Read(ReadJob {
                slot,
                what,
                limit,
                answer,
            })
        })
    }

    /// Sends a job for `binding` to the reader. For an unknown binding, the answer is empty.
    fn submit_read<T: Default + Send + 'static>(
        &self,
        binding: &BindingKey,
        job: impl FnOnce(SlotId, Responder<T>) -> ReaderJob,
    ) -> StoreFuture<T> {
        let Some(slot) = self.shared.lock().index.slot_of(binding) else {
            return ready(Ok(T::default()));
        };
        let (answer, result) = oneshot::channel();
        let job = job(slot, answer);
        let reader = self.reader.lock();
        let sent = reader.as_ref().is_some_and(|jobs| jobs.send(job).is_ok());
        drop(reader);
        if sent {
            self.shared.wake_reader();
            answered(result)
        } else {
            ready(Err(StoreError::Closed))
        }
    }

    fn usage_of(state: &mut JournalState, key: &BindingKey) -> StoreUsage {
        let Some(slot) = state.index.slot_of(key) else {
            return StoreUsage {
                room: state.index.space.room(None),
                ..StoreUsage::default()
            };
        };
        let [queue, deferred, dead] = state.index.quantities(slot);
        let head = state.index.head(slot).map(|(seq, it)| (seq, it.received));
        let (first, head) = head.unzip();
        let room = state.index.space.room(Some(slot));
        let traffic = state.pending(slot);
        StoreUsage {
            room,
            queue: sum(queue, traffic.queued),
            deferred: sum(deferred, traffic.deferred),
            dead_letters: sum(dead, traffic.dead),
            oldest: head.or_else(|| traffic.received.front().copied()),
            first: first.map(Seq::new),
            ..StoreUsage::default()
        }
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        self.close();
    }
}

const fn sum(a: Quantity, b: Quantity) -> Quantity {
    Quantity {
        entries: a.entries + b.entries,
        bytes: a.bytes + b.bytes,
    }
}

fn answered<T: Send + 'static>(answer: oneshot::Receiver<Result<T, StoreError>>) -> StoreFuture<T> {
    Box::pin(async move { answer.await.unwrap_or(Err(StoreError::Closed)) })
}

fn ready<T: Send + 'static>(result: Result<T, StoreError>) -> StoreFuture<T> {
    Box::pin(std::future::ready(result))
}

impl DeliveryStore for Journal {
    fn put(&self, message: Arc<StoredMessage>, to: Vec<PutTarget>) -> StoreFuture<Seq> {
        let size = message.message.size();
        let maximum = self.shared.options.max_message_bytes;
        if size > maximum {
            // This message can never be stored, so the following messages do not have to wait for
            // it: refuse only this one.
            return ready(Err(StoreError::TooLarge { size, maximum }));
        }
        let (answer, result) = oneshot::channel();
        let mut guard = self.shared.lock();
        let state = &mut *guard;
        if state.closing || state.closed {
            return ready(Err(StoreError::Closed));
        }
        let mut places = Vec::with_capacity(to.len());
        for PutTarget { binding, placement } in to {
            let slot = state.index.intern(&binding);
            let name = state.index.name(slot);
            let view = EntryView::of(&placement).view();
            (state.index.space).add(slot, view, Quantity::one(size).on_disk().bytes);
            let traffic = state.pending(slot);
            if placement == Placement::Queue {
                traffic.received.push_back(message.received);
            }
            let quantity = traffic.quantity(&placement);
            quantity.entries += 1;
            quantity.bytes += size;
            places.push(PutSlot {
                slot,
                name,
                placement,
                epoch: traffic.epoch,
            });
        }
        let wakes = state.delay_put(&message);
        state.requests.push_back(WriteRequest::Put(PutRequest {
            message,
            places,
            answer,
        }));
        drop(guard);
        if wakes {
            self.shared.wake();
        }
        answered(result)
    }

    fn resume(&self, binding: &BindingKey) {
        let mut state = self.shared.lock();
        let slot = state.index.intern(binding);
        let traffic = state.pending(slot);
        if traffic.failed >= Some(traffic.epoch) {
            traffic.epoch += 1;
        }
    }

    fn settle(&self, binding: &BindingKey, done: &[Seq]) {
        let mut guard = self.shared.lock();
        let state = &mut *guard;
        let slot = state.index.slot_of(binding);
        // No record follows for an entry of another queue.
        let unknown = done.iter().map(|seq| seq.get());
        let unknown =
            unknown.filter(|seq| slot.and_then(|it| state.index.view_of(it, *seq)).is_none());
        self.shared
            .exchanges
            .mark_removed(binding, unknown.map(|seq| seq..=seq));
        let Some(slot) = slot else { return };
        let before = state.settles;
        for seq in done {
            let seq = seq.get();
            match state.pending(slot).moving.get_mut(&seq) {
                Some(count) => {
                    *count += 1;
                    state.requests.push_back(WriteRequest::Settle { slot, seq });
                }
                None => state.settle_at_once(slot, seq),
            }
        }
        // The writer sleeps until the first settle is due, or without a limit if there was none.
        let wake = !state.requests.is_empty()
            || (before == 0 && state.settles > 0)
            || state.settles >= self.shared.options.settle_count;
        drop(guard);
        if wake {
            self.shared.wake();
        }
    }

    fn apply(&self, change: Move) -> StoreFuture<MoveResult> {
        let (binding, seq, change) = match change {
            Move::Defer { binding, seq, info } => (binding, seq, MoveKind::Defer(info)),
            Move::DeadLetter { binding, seq, info } => {
                // The destination has refused the message, so it may get a new packet id if the move fails.
                self.shared
                    .exchanges
                    .mark_removed(&binding, [seq.get()..=seq.get()]);
                (binding, seq, MoveKind::DeadLetter(info))
            }
            Move::Redrive { binding, seq, id } => (binding, seq, MoveKind::Redrive(id)),
            Move::Delete { binding, seq } => (binding, seq, MoveKind::Delete),
        };
        let (answer, result) = oneshot::channel();
        let mut state = self.shared.lock();
        if state.closing || state.closed {
            return ready(Err(StoreError::Closed));
        }
        let Some(slot) = state.index.slot_of(&binding) else {
            return ready(Ok(MoveResult::NotFound));
        };
        let seq = seq.get();
        *state.pending(slot).moving.entry(seq).or_insert(0) += 1;
        state.requests.push_back(WriteRequest::Move {
            slot,
            seq,
            change,
            answer,
        });
        drop(state);
        self.shared.wake();
        answered(result)
    }

    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        self.read_page(binding, ReadSelection::View(view, after), limit)
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        Self::usage_of(&mut self.shared.lock(), binding)
    }

    fn flush(&self) -> StoreFuture<()> {
        let (answer, result) = oneshot::channel();
        let mut state = self.shared.lock();
        if state.closing || state.closed {
            return ready(Err(StoreError::Closed));
        }
        state.requests.push_back(WriteRequest::Flush(answer));
        drop(state);
        self.shared.wake();
        answered(result)
    }

    fn retained_store(&self) -> &dyn RetainedStore {
        self
    }

    fn exchanges(&self) -> Option<&Arc<Exchanges>> {
        Some(&self.shared.exchanges)
    }

    fn resources(&self) -> &dyn StoreResources {
        self
    }
}

impl RetainedStore for Journal {
    fn records(&self) -> Option<&Arc<RetainedRecords>> {
        Some(&self.shared.retained)
    }

    fn retained(
        &self,
        binding: &BindingKey,
        topic: &Topic,
        received: Timestamp,
        now: Timestamp,
    ) -> Option<StoreFuture<()>> {
        let mut state = self.shared.lock();
        let usage = Self::usage_of(&mut state, binding);
        // Only a stored message can be redriven later, or be given to this binding with the queue of
        // another one. So without an archive, the live path alone writes nothing.
        if usage.queue.entries + usage.deferred.entries + usage.dead_letters.entries > 0
            || state.index.has_entries()
            || self.shared.options.keeps_retained_times
        {
            drop(state);
            let key = RetainedKey::of_queue(binding, topic);
            self.shared.retained.note(key, received, now);
        }
        None
    }

    fn has_newer(&self, binding: &BindingKey, topic: &Topic, message: &StoredMessage) -> bool {
        // Only a redriven or resent message can be out of order. Other messages are not compared by
        // time, because the clock may have been set back.
        message.cause.is_some() && {
            let (records, key) = (&self.shared.retained, RetainedKey::of_queue(binding, topic));
            let key = match records.received(key) {
                Some(_) => key,
                None => retained::key_of_0_2(binding, topic),
            };
            records.has_newer(key, message.received)
        }
    }
}

impl StoreResources for Journal {
    fn indexed_entries(&self) -> u64 {
        self.shared.lock().index.entries()
    }

    fn delay_puts(&self, session: &Name, delay: Option<(MessageId, Duration)>) {
        let mut state = self.shared.lock();
        match delay {
            Some(delay) => state.put_delays.insert(session.clone(), delay),
            None => state.put_delays.remove(session),
        };
        let DelayedPuts { count, .. } = std::mem::take(&mut state.delayed);
        drop(state);
        if count > 0 {
            self.shared.wake();
        }
    }

    fn reschedule_puts(&self, session: &Name, delay: Duration) {
        if self.shared.lock().reschedule_puts(session, delay) {
            self.shared.wake();
        }
    }
}

impl Store for Journal {
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        self.read_page(binding, ReadSelection::DeadLetters(which, from), limit)
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        self.submit_read(binding, |slot, answer| ReaderJob::CountDeadLetters {
            slot,
            which,
            answer,
        })
    }

    fn dead_letter_reasons(&self, binding: &BindingKey) -> Vec<(Reason, u64)> {
        let index = &self.shared.lock().index;
        let slot = index.slot_of(binding);
        slot.map_or_else(Vec::new, |slot| index.dead_letter_reasons(slot))
    }

    fn bindings(&self) -> Vec<BindingKey> {
        let mut state = self.shared.lock();
        let keys: Vec<BindingKey> = state.index.keys().map(|(_, key)| key.clone()).collect();
        let waits = |key: &BindingKey| {
            let StoreUsage {
                queue,
                deferred,
                dead_letters,
                ..
            } = Self::usage_of(&mut state, key);
            queue.entries + deferred.entries + dead_letters.entries > 0
        };
        keys.into_iter().filter(waits).collect()
    }

    fn scrub(&self) -> StoreFuture<Vec<String>> {
        let (answer, result) = oneshot::channel();
        let mut state = self.shared.lock();
        if state.closing || state.closed {
            return ready(Err(StoreError::Closed));
        }
        state.scrubs.push(answer);
        drop(state);
        self.shared.wake();
        answered(result)
    }
}
