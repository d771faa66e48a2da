//! The in-memory index of each binding, and the changes that are not written yet. This module does
//! no I/O.
//!
//! The index has only the number, the size and the time of each entry. So counts cost nothing, and
//! a page of the queue is one query for known numbers.

mod blocks;
mod members;
mod slot;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::codec::DecodeError;
use bridge_core::{
    BindingKey, ChangeNumber, Exchanges, Move, MoveResult, Placement, PutTarget, QueueDigest,
    ReadLimit, RecordSequence, RetainedRecords, Seq, StoreError, StoreUsage, StoredMessage,
    Timestamp, View,
};
use futures_channel::oneshot;

pub(crate) use self::blocks::waiting_in;
use self::members::{GroupState, PendingTransfer};
use self::slot::{BindingState, EntryMetadata, view_of};
use crate::database::{
    CommitResult, MovedEntry, NewMessage, RedrivenDeadLetter, RemovedDeadLetter, RetainedUpdates,
    SettledRange, TransactionBatch, block_of, numbers_of,
};

/// The most requests, and the most bytes of messages, that are written together.
const MAX_BATCH: (usize, u64) = (4_096, 4 << 20);
/// How long settled entries wait for other changes before they are written alone.
const SETTLE_DELAY: Duration = Duration::from_millis(100);
/// A block gets no more messages after this time, so that its table can be dropped soon.
const BLOCK_AGE: Duration = Duration::from_secs(3_600);
/// A block gets no more messages when its messages have this many bytes.
const BLOCK_BYTES: u64 = 256 << 20;
/// A block with this many bytes is dropped as soon as nothing is left in it.
const LARGE_BLOCK_BYTES: u64 = 32 << 20;
/// If a full block has only this many entries left after [`STRAGGLER_AGE`], they are moved out of
/// it.
const MAX_STRAGGLERS: u64 = 10_000;
const STRAGGLER_AGE: Duration = Duration::from_secs(600);
/// The delay before the next attempt to drop a block that was locked by a reader.
const DROP_RETRY_DELAY: Duration = Duration::from_secs(60);
/// The pause after a failure.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The channel for the answer to a caller.
pub(crate) type ResultSender<T> = oneshot::Sender<Result<T, StoreError>>;

/// A request to the writer. Requests are carried out in the order of the calls.
#[derive(Debug)]
pub(crate) enum StoreRequest {
    Put(PendingPut),
    Move(Move, ResultSender<MoveResult>),
    Flush(ResultSender<()>),
}

#[derive(Debug)]
pub(crate) struct PendingPut {
    message: Arc<StoredMessage>,
    to: Vec<PutTarget>,
    /// The epoch of each binding at the time of the call: see [`BindingState::epoch`].
    epochs: Vec<u64>,
    answer: ResultSender<Seq>,
}

impl PendingPut {
    /// Lets the later puts of its bindings fail, until `resume` is called.
    fn refuse_those_behind(&self, slots: &mut HashMap<BindingKey, BindingState>) {
        for (to, epoch) in self.to.iter().zip(&self.epochs) {
            if let Some(slot) = slots.get_mut(&to.binding) {
                slot.failed = slot.failed.max(Some(*epoch));
            }
        }
    }
}

/// A table with messages.
#[derive(Debug)]
struct BlockState {
    /// How many entries are left in it.
    entries: u64,
    /// Since when it gets no more messages.
    full_since: Duration,
}

/// The block that gets new messages.
#[derive(Debug)]
struct ActiveBlock {
    block: u64,
    next: u64,
    bytes: u64,
    since: Duration,
}

/// The next step of the writer.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "there is one step at a time")]
pub(crate) enum WriterStep {
    /// Write a batch.
    Commit(PendingBatch),
    /// A new block is needed.
    NewBlock,
    /// Drop a block in which nothing is left.
    Drop(u64),
    /// Nothing before this time.
    Idle(Option<Duration>),
}

/// A batch with its requests.
#[derive(Debug, Default)]
pub(crate) struct PendingBatch {
    pub(crate) batch: TransactionBatch,
    requests: Vec<(StoreRequest, RequestOutcome)>,
    /// It only makes room, and fails if one of its messages cannot be read.
    pub(crate) only_compacts: bool,
    transfer: Option<PendingTransfer>,
    /// The latest change of the exchanges that the batch has.
    exchanges_through: ChangeNumber,
}

/// The answer to a request when its batch is durable.
#[derive(Debug, Clone, Copy)]
enum RequestOutcome {
    Put(u64),
    /// The index of the moved entry in the batch.
    Moved(usize),
    Redriven(usize),
    Deleted(usize),
    NotThere,
    Flushed,
}

#[derive(Debug, Default)]
pub(crate) struct QueueState {
    slots: HashMap<BindingKey, BindingState>,
    /// The number of queued and deferred messages of all bindings. Dead letters are not in memory.
    indexed_entries: u64,
    blocks: BTreeMap<u64, BlockState>,
    active_block: Option<ActiveBlock>,
    /// The highest block of the entries that were adopted. New messages go into a higher one.
    highest_adopted: u64,
    /// The `since` for the next query of retained messages: see [`RetainedUpdates::next`].
    unknown_retained: Option<u64>,
    pub(crate) exchanges: Arc<Exchanges>,
    pub(crate) retained: Arc<RetainedRecords>,
    /// Whether this store writes the changed records also if it has nothing else to write.
    pub(crate) writes_retained: bool,
    requests: VecDeque<StoreRequest>,
    /// The number of the latest batch.
    batch: u64,
    settled_since: Option<Duration>,
    not_before: Duration,
    /// No block is dropped before this time, because a reader had locked one.
    drop_not_before: Duration,
    /// Whether the disk of the database was full at the latest attempt.
    disk_is_full: bool,
    /// A batch that may change dead letters has no result yet. The database may count it already.
    moves_in_flight: bool,
    /// The blocks of the entries that the index had when the queues were last lost.
    lost_blocks: BTreeSet<u64>,
    /// A batch that empties a block has no result yet.
    compaction_in_flight: bool,
    group: GroupState,
}

impl QueueState {
    // === calls ===

    pub(crate) fn put(
        &mut self,
        message: Arc<StoredMessage>,
        to: Vec<PutTarget>,
        answer: ResultSender<Seq>,
    ) {
        let size = message.message.size();
        let mut epochs = Vec::with_capacity(to.len());
        for PutTarget { binding, placement } in &to {
            let slot = self.slots.entry(binding.clone()).or_default();
            if *placement == Placement::Queue {
                slot.received.push_back(message.received);
            }
            if let Some(coming) = slot.pending_puts.get_mut(view_of(placement)) {
                (coming.entries, coming.bytes) = (coming.entries + 1, coming.bytes + size);
            }
            epochs.push(slot.epoch);
        }
        self.requests.push_back(StoreRequest::Put(PendingPut {
            message,
            to,
            epochs,
            answer,
        }));
    }

    pub(crate) fn submit(&mut self, request: StoreRequest) {
        if let StoreRequest::Move(Move::DeadLetter { binding, seq, .. }, _) = &request {
            self.exchanges
                .mark_removed(binding, [seq.get()..=seq.get()]);
        }
        self.requests.push_back(request);
    }

    pub(crate) fn resume(&mut self, binding: &BindingKey) {
        if let Some(slot) = self.slots.get_mut(binding)
            && slot.failed >= Some(slot.epoch)
        {
            slot.epoch += 1;
        }
    }

    /// Removes entries that have left the queue. Returns whether the writer has to be woken.
    pub(crate) fn settle(&mut self, binding: &BindingKey, done: &[Seq]) -> bool {
        // No batch follows for an entry of another queue.
        let unknown = done.iter().map(|seq| seq.get());
        let unknown = unknown.filter(|number| self.place(binding, *number).is_none());
        self.exchanges
            .mark_removed(binding, unknown.map(|it| it..=it));
        let Some(slot) = self.slots.get_mut(binding) else {
            return false;
        };
        let mut any = false;
        for seq in done {
            let number = seq.get();
            let Some(row) = slot.remove(number) else {
                // It was in flight when the queues were lost, and counts as delivered here (I24).
                slot.carried_over += i64::from(self.lost_blocks.contains(&block_of(number)));
                continue;
            };
            any = true;
            self.indexed_entries -= 1;
            if row.kept {
                slot.settled_kept.push(number);
            } else {
                slot.settled.push(number);
                count_removed(&mut self.blocks, number);
            }
        }
        self.limit_shares(binding);
        // Otherwise it wakes by itself after `SETTLE_DELAY`.
        any && self.settled_since.is_none()
    }

    /// Takes the exchanges that the database has, after the entries of the queues.
    pub(crate) fn load_exchanges(&self, bytes: &[u8]) -> Result<(), DecodeError> {
        let loaded = self.exchanges.load(bytes);
        let slots = self
            .slots
            .iter()
            .map(|(key, slot)| (QueueDigest::of(key), slot));
        let slots: BTreeMap<_, _> = slots.collect();
        self.exchanges.finish_loading(|entry| {
            let slot = slots.get(&entry.queue);
            slot.is_some_and(|slot| slot.find(entry.seq.get()).is_some())
        });
        loaded
    }

    /// The argument for the next query of the latest retained messages.
    pub(crate) const fn unknown_retained(&self) -> Option<u64> {
        self.unknown_retained
    }

    /// Learns the records of retained topics that all replicas have written.
    pub(crate) fn update_retained(&mut self, updates: &RetainedUpdates, now: Timestamp) {
        self.unknown_retained = Some(updates.next);
        let is_cut = updates.entries.len() as u64 >= self.retained.usage().limit;
        let oldest = updates.entries.last().filter(|_| is_cut);
        let forgotten = oldest.map(|(_, record)| record.sequence);
        (self.retained).merge(&updates.entries, forgotten.unwrap_or_default(), now);
    }

    pub(crate) fn has_dead_letters(&self, binding: &BindingKey) -> bool {
        let slot = self.slots.get(binding);
        slot.is_some_and(|slot| slot.dead.all > 0)
    }

    /// How many messages have come to each binding from other owners or earlier runs since the last
    /// call, minus those that other replicas have taken.
    pub(crate) fn take_carried_over(&mut self) -> BTreeMap<BindingKey, i64> {
        let slots = self.slots.iter_mut();
        let taken = slots.map(|(key, slot)| (key.clone(), std::mem::take(&mut slot.carried_over)));
        taken.collect()
    }

    pub(crate) fn usage(&self, binding: &BindingKey) -> StoreUsage {
        let slot = self.slots.get(binding);
        slot.map_or_else(StoreUsage::default, BindingState::usage)
    }

    pub(crate) fn bindings(&self) -> Vec<BindingKey> {
        let waits = |slot: &BindingState| {
            let StoreUsage {
                queue, deferred, ..
            } = slot.usage();
            queue.entries + deferred.entries + slot.dead.all > 0
        };
        let waiting = self.slots.iter().filter(|(_, slot)| waits(slot));
        let mut keys: Vec<_> = waiting.map(|(key, _)| key.clone()).collect();
        keys.sort_unstable();
        keys
    }

    /// The durable entries of a page, and whether each is kept. The first one is returned whatever
    /// its size.
    pub(crate) fn page(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> Vec<(u64, bool)> {
        let slot = self.slots.get(binding);
        let entries = slot.map(|slot| match view {
            View::Queue => &slot.queue,
            View::Deferred | View::DeadLetters => &slot.deferred,
        });
        let from = after.map_or(0, |seq| seq.get().saturating_add(1));
        let (mut page, mut room) = (Vec::new(), limit.bytes);
        for (number, row) in entries.into_iter().flat_map(|all| all.rows.iter_from(from)) {
            let size = u64::from(row.size);
            if !page.is_empty() && (page.len() >= limit.entries || size > room) {
                break;
            }
            room = room.saturating_sub(size);
            page.push((number, row.kept));
        }
        page
    }

    /// Where an entry is now: whether it is kept.
    pub(crate) fn place(&self, binding: &BindingKey, number: u64) -> Option<bool> {
        Some(self.slots.get(binding)?.find(number)?.kept)
    }

    // === the writer ===

    /// The next step of the writer.
    pub(crate) fn next(&mut self, now: Duration, closing: bool) -> WriterStep {
        if let Some(draft) = self.draft_transfer() {
            return WriterStep::Commit(draft);
        }
        // Also while messages come all the time. Otherwise the disk would fill up.
        if !closing
            && self.not_before.max(self.drop_not_before) <= now
            && let Some(work) = self.free_space(now)
        {
            return work;
        }
        if !self.requests.is_empty() {
            return if self.needs_block(now) {
                WriterStep::NewBlock
            } else {
                let draft = self.draft();
                let TransactionBatch {
                    moved,
                    redriven,
                    deleted,
                    ..
                } = &draft.batch;
                self.moves_in_flight = moved.len() + redriven.len() + deleted.len() > 0;
                WriterStep::Commit(draft)
            };
        }
        if self.not_before > now && !closing {
            return WriterStep::Idle(Some(self.not_before));
        }
        // On a full disk, the settled ranges cannot be written. At a stop they are not needed if
        // all blocks are dropped.
        if self.has_unwritten() && !(closing && self.disk_is_full && self.leaves_nothing()) {
            let since = *self.settled_since.get_or_insert(now);
            let due = since + SETTLE_DELAY;
            return if due <= now
                || closing
                || self.retained.is_awaited()
                || self.exchanges.has_unsaved()
            {
                WriterStep::Commit(self.draft())
            } else {
                WriterStep::Idle(Some(due))
            };
        }
        if closing {
            return WriterStep::Idle(None);
        }
        let due = self
            .full_blocks()
            .filter_map(|(_, block)| match block.entries {
                0 => Some(self.drop_not_before),
                1..=MAX_STRAGGLERS => {
                    Some(self.drop_not_before.max(block.full_since + STRAGGLER_AGE))
                }
                _ => None,
            });
        WriterStep::Idle(due.min())
    }

    /// A step that frees disk space.
    fn free_space(&mut self, now: Duration) -> Option<WriterStep> {
        if self.has_an_empty_block() {
            self.end_block(now);
        }
        let empty = self.full_blocks().find(|(_, block)| block.entries == 0);
        if let Some((block, _)) = empty {
            return Some(WriterStep::Drop(block));
        }
        if self.disk_is_full {
            // Moving the rest needs space.
            return None;
        }
        self.block_to_compact(now)?;
        // If a message cannot be read, this fails, and is tried again later.
        self.drop_later(now);
        self.compaction_in_flight = true;
        Some(WriterStep::Commit(self.compact_block(now)))
    }

    fn has_unwritten(&self) -> bool {
        let mut slots = self.slots.values();
        self.group.is_note_due
            || self.exchanges.has_unsaved()
            || (self.writes_retained && self.retained.has_unsaved())
            || slots.any(|slot| !slot.settled.is_empty() || !slot.settled_kept.is_empty())
    }

    /// Whether the next request needs a number and there is none.
    fn needs_block(&self, now: Duration) -> bool {
        let numbered = |request: &StoreRequest| {
            matches!(
                request,
                StoreRequest::Put(_) | StoreRequest::Move(Move::Redrive { .. }, _)
            )
        };
        let is_full = |active_block: &ActiveBlock| {
            active_block.next >= numbers_of(active_block.block).end
                || active_block.bytes >= BLOCK_BYTES
                || now.saturating_sub(active_block.since) >= BLOCK_AGE
        };
        self.requests.front().is_some_and(numbered)
            && self.active_block.as_ref().is_none_or(is_full)
    }

    /// The next messages go into a new block. Its numbers are higher than all that exist.
    pub(crate) fn end_block(&mut self, now: Duration) {
        let filled = self.active_block.take();
        if let Some(filled) = filled.and_then(|filled| self.blocks.get_mut(&filled.block)) {
            filled.full_since = now;
        }
    }

    /// New messages go into this block from now on.
    pub(crate) fn activate_block(&mut self, block: u64, now: Duration) {
        self.end_block(now);
        self.blocks.insert(
            block,
            BlockState {
                entries: 0,
                full_since: now,
            },
        );
        self.active_block = Some(ActiveBlock {
            block,
            next: numbers_of(block).start,
            bytes: 0,
            since: now,
        });
        // The block was made before an adoption, and is activated after it.
        self.continue_after_block(self.highest_adopted, now);
    }

    /// Ends the active block if it is lower than `block`. Returns `true` then, or if no block is active:
    /// the caller has to flush, because messages that are being written may have lower numbers.
    pub(crate) fn continue_after_block(&mut self, block: u64, now: Duration) -> bool {
        self.highest_adopted = self.highest_adopted.max(block);
        let is_behind = self.active_block.as_ref().is_none_or(|it| it.block < block);
        if is_behind {
            self.end_block(now);
        }
        is_behind
    }

    /// Puts settled entries and requests into a batch. An entry that an earlier request of the
    /// batch changes has to wait for the next one.
    fn draft(&mut self) -> PendingBatch {
        let mut draft = PendingBatch::default();
        draft.batch.number = self.batch + 1;
        self.settled_since = None;
        draft.batch.note = std::mem::take(&mut self.group.is_note_due).then(|| self.note());
        for (binding, slot) in &mut self.slots {
            let (settled, kept) = (
                std::mem::take(&mut slot.settled),
                std::mem::take(&mut slot.settled_kept),
            );
            draft.batch.done.extend(slot.ranges(binding, settled));
            let kept = kept.into_iter().map(|number| (binding.clone(), number));
            draft.batch.done_kept.extend(kept);
        }
        draft.batch.retained = (self.retained).unsaved(RecordSequence::default(), usize::MAX);
        let (mut touched, mut room) = (HashSet::new(), MAX_BATCH.1);
        while let Some(request) = self.requests.front() {
            let size = match request {
                StoreRequest::Put(put) => put.message.message.size(),
                _ => 0,
            };
            let is_first = draft.requests.is_empty();
            if !is_first && (draft.requests.len() >= MAX_BATCH.0 || size > room) {
                break;
            }
            if let StoreRequest::Move(change, _) = request {
                let (Move::Defer { binding, seq, .. }
                | Move::DeadLetter { binding, seq, .. }
                | Move::Redrive { binding, seq, .. }
                | Move::Delete { binding, seq }) = change;
                // Two replicas that both redrive and delete could wait for one another.
                let mixed = match change {
                    Move::Redrive { .. } => !draft.batch.deleted.is_empty(),
                    Move::Delete { .. } => !draft.batch.redriven.is_empty(),
                    Move::Defer { .. } | Move::DeadLetter { .. } => false,
                };
                if mixed || !touched.insert((binding.clone(), *seq)) {
                    break;
                }
            }
            let Some(outcome) = self.plan(&mut draft.batch) else {
                break;
            };
            room = room.saturating_sub(size);
            if let Some(request) = self.requests.pop_front() {
                draft.requests.push((request, outcome));
            }
        }
        self.draft_exchanges(&mut draft);
        draft
    }

    /// Adds the exchanges to a batch, if they have changed or its messages change them.
    fn draft_exchanges(&self, draft: &mut PendingBatch) {
        let mut stored = Vec::new();
        for (request, outcome) in &draft.requests {
            if let (StoreRequest::Put(put), RequestOutcome::Put(_)) = (request, outcome)
                && let Some(exchange) = put.message.exchange
                && self.exchanges.begin_storing(exchange)
            {
                for to in &put.to {
                    exchange.encode_stored(QueueDigest::of(&to.binding), &mut stored);
                }
            }
        }
        if self.exchanges.has_unsaved() || !stored.is_empty() {
            let (snapshot, through) = self.exchanges.snapshot();
            (draft.batch.exchanges, draft.exchanges_through) =
                (Some([snapshot, stored].concat()), through);
        }
    }

    /// Adds the next request to the batch. Returns `None` if it needs a number and there is none.
    fn plan(&mut self, batch: &mut TransactionBatch) -> Option<RequestOutcome> {
        let change = match self.requests.front()? {
            StoreRequest::Flush(_) => return Some(RequestOutcome::Flushed),
            StoreRequest::Put(put) => {
                let slots = &self.slots;
                let is_behind = |(to, epoch): (&PutTarget, &u64)| {
                    let slot = slots.get(&to.binding);
                    slot.is_some_and(|slot| slot.failed >= Some(*epoch))
                };
                if put.to.iter().zip(&put.epochs).any(is_behind) {
                    // At once, or a later put of this batch overtakes it at its other bindings.
                    put.refuse_those_behind(&mut self.slots);
                    return Some(RequestOutcome::NotThere);
                }
                let size = put.message.message.size();
                let number = number(&mut self.active_block, size)?;
                batch.put(number, put);
                return Some(RequestOutcome::Put(number));
            }
            StoreRequest::Move(change, _) => change.clone(),
        };
        let (binding, seq, to) = match change {
            Move::Defer { binding, seq, info } => (binding, seq, Placement::Deferred(info)),
            Move::DeadLetter { binding, seq, info } => (binding, seq, Placement::DeadLetter(info)),
            Move::Redrive { binding, seq, id } => {
                let number = number(&mut self.active_block, 0)?;
                batch.redriven.push(RedrivenDeadLetter {
                    binding,
                    from: seq.get(),
                    number,
                    id,
                });
                return Some(RequestOutcome::Redriven(batch.redriven.len() - 1));
            }
            Move::Delete { binding, seq } => {
                batch.deleted.push((binding, seq.get()));
                return Some(RequestOutcome::Deleted(batch.deleted.len() - 1));
            }
        };
        let number = seq.get();
        let row = self.slots.get(&binding).and_then(|slot| slot.find(number));
        let Some(EntryMetadata { kept, .. }) = row else {
            return Some(RequestOutcome::NotThere);
        };
        batch.moved.push(MovedEntry {
            binding,
            number,
            kept,
            to,
        });
        Some(RequestOutcome::Moved(batch.moved.len() - 1))
    }

    /// The requests of a batch are durable: applies them, and answers the callers.
    pub(crate) fn complete_batch(&mut self, draft: PendingBatch, committed: &CommitResult) {
        (
            self.disk_is_full,
            self.moves_in_flight,
            self.compaction_in_flight,
        ) = (false, false, false);
        let PendingBatch {
            batch,
            requests,
            transfer,
            exchanges_through,
            ..
        } = draft;
        self.batch = batch.number;
        for done in &batch.done {
            self.exchanges
                .mark_removed(&done.binding, [done.first..=done.last]);
        }
        for (binding, number) in &batch.done_kept {
            self.exchanges.mark_removed(binding, [*number..=*number]);
        }
        self.exchanges.mark_saved(exchanges_through);
        if let Some(transfer) = transfer {
            self.end_transfer(transfer, Ok(()));
        }
        let rest = batch.moved.iter();
        for entry in rest.filter(|entry| entry.to == Placement::Queue) {
            self.moved(entry);
        }
        for (request, outcome) in requests {
            match (request, outcome) {
                (StoreRequest::Put(put), RequestOutcome::Put(number)) => {
                    self.put_ended(&put);
                    self.insert(&put, number);
                    // The caller may have stopped waiting; the same is true below.
                    let _ = put.answer.send(Ok(Seq::new(number)));
                }
                (StoreRequest::Put(put), _) => self.put_failed(put, StoreError::Behind),
                (StoreRequest::Flush(answer), _) => drop(answer.send(Ok(()))),
                (StoreRequest::Move(change, answer), outcome) => {
                    let moved = self.answer_to(&change, outcome, &batch, committed);
                    let _ = answer.send(Ok(moved));
                }
            }
        }
    }

    fn answer_to(
        &mut self,
        change: &Move,
        outcome: RequestOutcome,
        batch: &TransactionBatch,
        committed: &CommitResult,
    ) -> MoveResult {
        let (binding, from) = match change {
            Move::Defer { seq, .. } | Move::DeadLetter { seq, .. } => {
                let RequestOutcome::Moved(at) = outcome else {
                    return MoveResult::NotFound;
                };
                if let Some(entry) = batch.moved.get(at) {
                    self.moved(entry);
                }
                return MoveResult::Done { seq: *seq };
            }
            Move::Redrive { binding, seq, .. } | Move::Delete { binding, seq } => (binding, *seq),
        };
        let (gone, redriven) = match outcome {
            RequestOutcome::Redriven(at) => (committed.redriven.get(at), batch.redriven.get(at)),
            RequestOutcome::Deleted(at) => (committed.deleted.get(at), None),
            _ => (None, None),
        };
        let Some(Some(RemovedDeadLetter {
            size,
            more,
            received,
            own,
        })) = gone.copied()
        else {
            return MoveResult::NotFound;
        };
        let slot = self.slots.entry(binding.clone()).or_default();
        if own {
            slot.dead_letters(u64::from(size) + u64::from(more), false);
        } else {
            // It has left the books of another replica, and comes into those of this one.
            slot.carried_over += 1;
            slot.dead.all = slot.dead.all.saturating_sub(1);
            slot.dead_changes += 1;
        }
        let Some(redriven) = redriven else {
            return MoveResult::Done { seq: from };
        };
        let row = EntryMetadata {
            received,
            size,
            kept: false,
        };
        self.indexed_entries += slot.queue.insert(redriven.number, row);
        count_added(&mut self.blocks, redriven.number);
        MoveResult::Done {
            seq: Seq::new(redriven.number),
        }
    }

    /// Applies the move of an entry. It may have settled since the batch was drafted.
    fn moved(&mut self, entry: &MovedEntry) {
        let Some(slot) = self.slots.get_mut(&entry.binding) else {
            return;
        };
        let in_queue = slot.queue.rows.get(entry.number).is_some();
        let Some(row) = slot.remove(entry.number) else {
            if !matches!(entry.to, Placement::DeadLetter(_)) {
                slot.settled_kept.push(entry.number);
            }
            return;
        };
        if !row.kept {
            count_removed(&mut self.blocks, entry.number);
        }
        let row = EntryMetadata { kept: true, ..row };
        self.indexed_entries -= 1;
        self.indexed_entries += match &entry.to {
            Placement::Queue if in_queue => slot.queue.insert(entry.number, row),
            Placement::Queue | Placement::Deferred(_) => slot.deferred.insert(entry.number, row),
            Placement::DeadLetter(info) => {
                slot.dead_letters(u64::from(row.size) + info.size(), true);
                0
            }
        };
        let of_others = self.limit_shares(&entry.binding);
        if let Some(slot) = self.slots.get_mut(&entry.binding) {
            slot.adopted_dead_letters += of_others;
        }
    }

    fn insert(&mut self, put: &PendingPut, number: u64) {
        let size = u32::try_from(put.message.message.size()).unwrap_or(u32::MAX);
        let row = EntryMetadata {
            received: put.message.received,
            size,
            kept: false,
        };
        for PutTarget { binding, placement } in &put.to {
            if let Some(exchange) = put.message.exchange {
                self.exchanges
                    .mark_stored(exchange, QueueDigest::of(binding));
            }
            let slot = self.slots.entry(binding.clone()).or_default();
            self.indexed_entries += match placement {
                Placement::Queue => {
                    count_added(&mut self.blocks, number);
                    slot.queue.insert(number, row)
                }
                Placement::Deferred(_) => slot
                    .deferred
                    .insert(number, EntryMetadata { kept: true, ..row }),
                Placement::DeadLetter(info) => {
                    slot.dead_letters(u64::from(size) + info.size(), true);
                    0
                }
            };
        }
    }

    /// The requests of a batch have failed, and nothing was changed.
    pub(crate) fn fail(&mut self, draft: PendingBatch, error: &StoreError) {
        (self.moves_in_flight, self.compaction_in_flight) = (false, false);
        self.disk_is_full = matches!(error, StoreError::Full { .. });
        self.exchanges.mark_failed(error);
        if let Some(transfer) = draft.transfer {
            return self.end_transfer(transfer, Err(error.clone()));
        }
        self.group.is_note_due |= draft.batch.note.is_some();
        for SettledRange {
            binding,
            first,
            last,
        } in draft.batch.done
        {
            // The range has no other entries of this binding, so its ends are enough.
            if let Some(slot) = self.slots.get_mut(&binding) {
                slot.settled.push(first);
                slot.settled.extend((last > first).then_some(last));
            }
        }
        for (binding, number) in draft.batch.done_kept {
            if let Some(slot) = self.slots.get_mut(&binding) {
                slot.settled_kept.push(number);
            }
        }
        for (request, outcome) in draft.requests {
            match (request, outcome) {
                (StoreRequest::Put(put), RequestOutcome::Put(_)) => {
                    self.put_failed(put, error.clone());
                }
                (StoreRequest::Put(put), _) => self.put_failed(put, StoreError::Behind),
                (request, _) => refuse(request, error),
            }
        }
    }

    /// All waiting requests fail.
    pub(crate) fn fail_all(&mut self, error: &StoreError) {
        self.disk_is_full |= matches!(error, StoreError::Full { .. });
        self.cancel_transfer(error);
        for request in std::mem::take(&mut self.requests) {
            match request {
                StoreRequest::Put(put) => self.put_failed(put, error.clone()),
                request => refuse(request, error),
            }
        }
    }

    /// Answers a failed put, and refuses the puts behind it until `resume` is called.
    fn put_failed(&mut self, put: PendingPut, error: StoreError) {
        self.put_ended(&put);
        put.refuse_those_behind(&mut self.slots);
        let _ = put.answer.send(Err(error));
    }

    fn put_ended(&mut self, put: &PendingPut) {
        let size = put.message.message.size();
        for PutTarget { binding, placement } in &put.to {
            let Some(slot) = self.slots.get_mut(binding) else {
                continue;
            };
            if *placement == Placement::Queue {
                slot.received.pop_front();
            }
            if let Some(coming) = slot.pending_puts.get_mut(view_of(placement)) {
                coming.entries = coming.entries.saturating_sub(1);
                coming.bytes = coming.bytes.saturating_sub(size);
            }
        }
    }
}

impl TransactionBatch {
    /// Adds a new message. If it is deferred or a dead letter at a binding, the same batch also
    /// moves it there.
    fn put(&mut self, number: u64, put: &PendingPut) {
        let mut queues = Vec::with_capacity(put.to.len());
        for PutTarget { binding, placement } in &put.to {
            if *placement == Placement::Queue {
                queues.push(binding.clone());
            } else {
                self.moved.push(MovedEntry {
                    binding: binding.clone(),
                    number,
                    kept: false,
                    to: placement.clone(),
                });
            }
        }
        self.new.push(NewMessage {
            number,
            message: put.message.clone(),
            queues,
        });
    }
}

fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

fn refuse(request: StoreRequest, error: &StoreError) {
    let error = error.clone();
    match request {
        StoreRequest::Put(put) => drop(put.answer.send(Err(error))),
        StoreRequest::Move(_, answer) => drop(answer.send(Err(error))),
        StoreRequest::Flush(answer) => drop(answer.send(Err(error))),
    }
}

/// The next number of the block that is being filled.
fn number(active_block: &mut Option<ActiveBlock>, size: u64) -> Option<u64> {
    let active_block = active_block.as_mut()?;
    let number = active_block.next;
    if number >= numbers_of(active_block.block).end {
        return None;
    }
    active_block.next += 1;
    active_block.bytes += size;
    Some(number)
}

fn count_added(blocks: &mut BTreeMap<u64, BlockState>, number: u64) {
    if let Some(block) = blocks.get_mut(&block_of(number)) {
        block.entries += 1;
    }
}

fn count_removed(blocks: &mut BTreeMap<u64, BlockState>, number: u64) {
    if let Some(block) = blocks.get_mut(&block_of(number)) {
        block.entries = block.entries.saturating_sub(1);
    }
}
