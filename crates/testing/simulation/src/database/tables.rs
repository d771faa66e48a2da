//! The tables of the simulated database. All owners are replicas of the same bridge.

use std::collections::BTreeMap;
use std::sync::Arc;

use bridge_core::{
    BindingKey, DeadLetterInfo, DeadLetterSelector, MessageId, Placement, Quantity, ReadFrom,
    ReadLimit, RetainedKey, RetainedRecord, Seq, StoredEntry, StoredMessage, Timestamp,
};
use bridge_queue_postgres::{
    BacklogTransfer, BlockIndex, BlockIndexEntry, CommitResult, DeadLetterTotals, KeptEntry,
    MovedEntry, OpenedQueues, OtherOwner, OwnerNote, QueueOwner, RedrivenDeadLetter,
    RemovedDeadLetter, RetainedUpdates, SettledRange, TransactionBatch, block_of,
};
use tokio::time::Instant;

/// Messages have gone from one member of a group to another one.
#[derive(Debug, Clone)]
pub struct QueueMove {
    /// When the transaction was carried out.
    pub at: Instant,
    /// The member that had them.
    pub from: String,
    /// The member that gets them.
    pub to: String,
    /// In a transfer, the member whose messages they are. An adoption has none.
    pub of: Option<String>,
    /// Whether some of them are deferred.
    pub has_deferred: bool,
}

/// How many kept messages one transaction adopts. It is small, so that worlds have several pages.
const ADOPT_PAGE_SIZE: usize = 20;

/// The tables. A clone costs little, because it shares the messages.
#[derive(Debug, Clone, Default)]
pub(super) struct Tables {
    /// The owners, each with the number of its latest batch.
    owners: BTreeMap<String, (QueueOwner, u64)>,
    notes: BTreeMap<String, OwnerNote>,
    exchanges: BTreeMap<String, Vec<u8>>,
    blocks: BTreeMap<u64, Block>,
    latest_block: u64,
    kept: BTreeMap<(BindingKey, u64), KeptMessage>,
    retained: BTreeMap<RetainedKey, RetainedRecord>,
    /// For the judge: the dead letters that an operator has deleted. A process that is killed before
    /// it gets the answer does not count them.
    pub(super) deleted: Vec<(BindingKey, Arc<StoredMessage>)>,
    /// For the judge.
    pub(super) moves: Vec<QueueMove>,
}

#[derive(Debug, Clone, Default)]
struct Block {
    owner: String,
    messages: BTreeMap<u64, (Vec<BindingKey>, Arc<StoredMessage>)>,
    done: Vec<SettledRange>,
}

/// A message outside of a block.
#[derive(Debug, Clone)]
pub(super) struct KeptMessage {
    owner: String,
    replica: String,
    place: Placement,
    message: Arc<StoredMessage>,
}

impl Block {
    /// The messages that are not settled, once for each binding.
    fn waiting(&self) -> impl Iterator<Item = &StoredMessage> {
        self.messages
            .iter()
            .flat_map(move |(number, (bindings, message))| {
                let is_open = move |binding: &&BindingKey| {
                    let mut done = self.done.iter();
                    !done.any(|it| (it.first..=it.last).contains(number) && it.binding == **binding)
                };
                bindings.iter().filter(is_open).map(move |_| &**message)
            })
    }
}

impl KeptMessage {
    pub(super) const fn dead_letter(&self) -> Option<&DeadLetterInfo> {
        match &self.place {
            Placement::DeadLetter(info) => Some(info),
            Placement::Queue | Placement::Deferred(_) => None,
        }
    }

    fn gone(&self, name: &str) -> RemovedDeadLetter {
        RemovedDeadLetter {
            own: self.owner == name,
            size: size_of(&self.message),
            more: u32::try_from(self.dead_letter().map_or(0, DeadLetterInfo::size)).unwrap(),
            received: self.message.received,
        }
    }
}

fn size_of(message: &StoredMessage) -> u32 {
    u32::try_from(message.message.size()).unwrap()
}

impl Tables {
    // === owners ===

    pub(super) fn owns(&self, owner: &QueueOwner) -> bool {
        let own = self.owners.get(&owner.name);
        own.is_some_and(|(own, _)| own.token == owner.token)
    }

    pub(super) fn open(&mut self, owner: &QueueOwner) -> Option<OpenedQueues> {
        let name = &owner.name;
        let own = self.owners.entry(name.clone());
        let (own, batch) = own.or_insert_with(|| (owner.clone(), 0));
        if own.token > owner.token {
            return None;
        }
        own.token = owner.token;
        let batch = *batch;
        Some(OpenedQueues {
            batch,
            exchanges: self.exchanges.get(name).cloned().unwrap_or_default(),
            ..self.of(name)
        })
    }

    /// The blocks and the kept messages of an owner.
    fn of(&self, name: &str) -> OpenedQueues {
        let blocks = self.blocks.iter();
        let blocks = blocks.filter(|(_, block)| block.owner == name);
        let kept = self.kept.iter();
        let kept = kept.filter(|(_, kept)| kept.owner == name && kept.dead_letter().is_none());
        let kept = kept.map(|((binding, number), kept)| KeptEntry {
            binding: binding.clone(),
            number: *number,
            deferred: matches!(kept.place, Placement::Deferred(_)),
            received: kept.message.received,
            size: size_of(&kept.message),
        });
        OpenedQueues {
            batch: 0,
            blocks: blocks.map(|(number, _)| *number).collect(),
            kept: kept.collect(),
            has_more: false,
            exchanges: Vec::new(),
        }
    }

    /// The member whose process this owner is. The owner of a transfer has none.
    pub(super) fn member_of(&self, name: &str) -> Option<String> {
        let (owner, _) = self.owners.get(name)?;
        (owner.token > 0).then(|| owner.replica.clone())
    }

    pub(super) fn adopt(&mut self, to: &str, from: &str) -> OpenedQueues {
        let mut adopted = self.of(from);
        if adopted.kept.len() > ADOPT_PAGE_SIZE {
            adopted.kept.truncate(ADOPT_PAGE_SIZE);
            (adopted.blocks, adopted.has_more) = (Vec::new(), true);
            self.owners
                .entry(from.to_owned())
                .and_modify(|(owner, _)| owner.token = 0);
            for entry in &adopted.kept {
                let kept = self.kept.entry((entry.binding.clone(), entry.number));
                kept.and_modify(|kept| to.clone_into(&mut kept.owner));
            }
            return adopted;
        }
        let mut blocks = adopted.blocks.iter().map(|number| &self.blocks[number]);
        if let Some((from, to)) = self.member_of(from).zip(self.member_of(to))
            && from != to
            && (!adopted.kept.is_empty() || blocks.any(|it| it.waiting().next().is_some()))
        {
            self.moves.push(QueueMove {
                at: Instant::now(),
                from,
                to,
                of: None,
                has_deferred: adopted.kept.iter().any(|it| it.deferred),
            });
        }
        self.owners.remove(from);
        self.notes.remove(from);
        let blocks = self.blocks.values_mut();
        for block in blocks.filter(|block| block.owner == from) {
            to.clone_into(&mut block.owner);
        }
        let kept = self.kept.values_mut();
        let waits = |kept: &&mut KeptMessage| kept.dead_letter().is_none();
        for kept in kept.filter(waits).filter(|kept| kept.owner == from) {
            to.clone_into(&mut kept.owner);
        }
        adopted
    }

    pub(super) fn last_batch(&self, name: &str) -> u64 {
        self.owners[name].1
    }

    pub(super) fn leave(&mut self, name: &str) {
        let OpenedQueues { blocks, kept, .. } = self.of(name);
        if blocks.is_empty() && kept.is_empty() {
            self.owners.remove(name);
            self.notes.remove(name);
            self.exchanges.remove(name);
        }
    }

    pub(super) fn others(&self, name: &str) -> Vec<OtherOwner> {
        let owners = self.owners.values();
        let others = owners.filter(|(owner, _)| owner.name != name);
        let other = |(owner, _): &(QueueOwner, u64)| OtherOwner {
            name: owner.name.clone(),
            replica: owner.replica.clone(),
            note: self.notes.get(&owner.name).cloned().unwrap_or_default(),
        };
        others.map(other).collect()
    }

    // === blocks ===

    pub(super) fn new_block(&mut self, owner: String) -> u64 {
        self.latest_block += 1;
        let block = Block {
            owner,
            ..Block::default()
        };
        self.blocks.insert(self.latest_block, block);
        self.latest_block
    }

    pub(super) fn drop_block(&mut self, block: u64) {
        self.blocks.remove(&block);
    }

    /// Returns `None` if there is no such block.
    pub(super) fn load(&self, block: u64) -> Option<BlockIndex> {
        let block = self.blocks.get(&block)?;
        let mut content = BlockIndex {
            done: block.done.clone(),
            ..BlockIndex::default()
        };
        for (number, (bindings, message)) in &block.messages {
            content.messages.push(BlockIndexEntry {
                number: *number,
                received: message.received,
                size: size_of(message),
                bindings: u32::try_from(content.bindings.len()).unwrap(),
            });
            content.bindings.push(bindings.clone());
        }
        Some(content)
    }

    // === batches ===

    pub(super) fn commit(&mut self, name: &str, batch: TransactionBatch) -> CommitResult {
        if let Some((_, latest)) = self.owners.get_mut(name) {
            *latest = batch.number;
        }
        for new in batch.new {
            self.put(new.number, new.queues, new.message);
        }
        for entry in batch.moved {
            self.move_entry(name, entry);
        }
        let redriven = batch
            .redriven
            .into_iter()
            .map(|one| self.redrive(name, one));
        let redriven = redriven.collect();
        let deleted = batch.deleted.into_iter().map(|key| {
            let kept = self.take_dead_letter(&key)?;
            self.deleted.push((key.0, kept.message.clone()));
            Some(kept.gone(name))
        });
        let deleted = deleted.collect();
        for key in batch.done_kept {
            let kept = self.kept.get(&key);
            if kept.is_some_and(|kept| kept.dead_letter().is_none()) {
                self.kept.remove(&key);
            }
        }
        if let Some(transfer) = batch.transfer {
            self.transfer(name, transfer);
        }
        self.notes
            .extend(batch.note.map(|note| (name.to_owned(), note)));
        (self.exchanges).extend(batch.exchanges.map(|it| (name.to_owned(), it)));
        for done in batch.done {
            self.block(done.first).done.push(done);
        }
        for (key, record) in batch.retained.entries {
            let known = self.retained.entry(key).or_default();
            *known = known.merged(record, Timestamp::from_millis(u64::MAX));
        }
        CommitResult { redriven, deleted }
    }

    /// The block of a message. A transaction would fail without it.
    fn block(&mut self, number: u64) -> &mut Block {
        let block = self.blocks.get_mut(&block_of(number));
        block.expect("a block that nobody has dropped")
    }

    fn put(&mut self, number: u64, queues: Vec<BindingKey>, message: Arc<StoredMessage>) {
        let before = self
            .block(number)
            .messages
            .insert(number, (queues, message));
        assert!(before.is_none(), "two messages have the number {number}");
    }

    fn move_entry(&mut self, name: &str, entry: MovedEntry) {
        let MovedEntry {
            binding,
            number,
            kept,
            to,
        } = entry;
        let (owner, replica) = (name.to_owned(), self.owners[name].0.replica.clone());
        let key = (binding.clone(), number);
        if kept {
            if let Some(kept) = self.kept.get_mut(&key) {
                (kept.owner, kept.replica, kept.place) = (owner, replica, to);
            }
            return;
        }
        let block = self.block(number);
        block.done.push(SettledRange {
            binding,
            first: number,
            last: number,
        });
        let (_, message) = &block.messages[&number];
        let kept = KeptMessage {
            owner,
            replica,
            place: to,
            message: message.clone(),
        };
        let before = self.kept.insert(key, kept);
        assert!(before.is_none(), "message {number} was kept already");
    }

    fn transfer(&mut self, from: &str, transfer: BacklogTransfer) {
        let BacklogTransfer {
            to,
            binding,
            entries,
        } = transfer;
        let mut has_deferred = false;
        for (number, is_kept) in entries {
            let key = (binding.clone(), number);
            let (place, message) = match self.kept.remove(&key) {
                Some(kept) if is_kept => (kept.place, kept.message),
                None if !is_kept => (
                    Placement::Queue,
                    self.block(number).messages[&number].1.clone(),
                ),
                _ => panic!("the index is wrong about the place of message {number}"),
            };
            has_deferred |= matches!(place, Placement::Deferred(_));
            let kept = KeptMessage {
                owner: to.name.clone(),
                replica: to.replica.clone(),
                place,
                message,
            };
            self.kept.insert(key, kept);
        }
        self.moves.push(QueueMove {
            at: Instant::now(),
            from: self.owners[from].0.replica.clone(),
            to: to.replica.clone(),
            of: to.name.rsplit('/').next().map(str::to_owned),
            has_deferred,
        });
        self.owners.entry(to.name.clone()).or_insert((to, 0));
    }

    fn take_dead_letter(&mut self, key: &(BindingKey, u64)) -> Option<KeptMessage> {
        self.kept.get(key)?.dead_letter()?;
        self.kept.remove(key)
    }

    fn redrive(&mut self, name: &str, redriven: RedrivenDeadLetter) -> Option<RemovedDeadLetter> {
        let RedrivenDeadLetter {
            binding,
            from,
            number,
            id,
        } = redriven;
        let kept = self.take_dead_letter(&(binding.clone(), from))?;
        let message = (*kept.message).clone().redriven(id);
        self.put(number, vec![binding], Arc::new(message));
        Some(kept.gone(name))
    }

    /// Moves a dead letter into a queue of `to`, and returns its new number.
    pub(super) fn redrive_for(
        &mut self,
        to: &QueueOwner,
        key: &(BindingKey, u64),
        id: MessageId,
    ) -> Option<u64> {
        let letter = self.take_dead_letter(key)?;
        self.owners
            .entry(to.name.clone())
            .or_insert_with(|| (to.clone(), 0));
        // The number is the first of a block without a table.
        self.latest_block += 1;
        let number = self.latest_block << 20;
        let kept = KeptMessage {
            owner: to.name.clone(),
            replica: letter.replica.clone(),
            place: Placement::Queue,
            message: Arc::new((*letter.message).clone().redriven(id)),
        };
        self.kept.insert((key.0.clone(), number), kept);
        Some(number)
    }

    // === reading ===

    /// Every message that has not left, once for each binding.
    pub(super) fn stored(&self) -> impl Iterator<Item = &StoredMessage> {
        let kept = self.kept.values().map(|kept| &*kept.message);
        self.blocks.values().flat_map(Block::waiting).chain(kept)
    }

    pub(super) fn dead_messages(&self) -> impl Iterator<Item = &StoredMessage> {
        let kept = self.kept.values();
        let dead = kept.filter(|kept| matches!(kept.place, Placement::DeadLetter(_)));
        dead.map(|kept| &*kept.message)
    }

    pub(super) fn read(&self, binding: &BindingKey, entries: &[(u64, bool)]) -> Vec<StoredEntry> {
        let found = entries.iter().filter_map(|(number, kept)| {
            if *kept {
                let kept = self.kept.get(&(binding.clone(), *number))?;
                return Some(stored_entry(*number, &kept.message, &kept.place));
            }
            let (_, message) = self.blocks.get(&block_of(*number))?.messages.get(number)?;
            Some(stored_entry(*number, message, &Placement::Queue))
        });
        found.collect()
    }

    /// The dead letters of a binding that `which` selects, in order.
    pub(super) fn chosen(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> impl DoubleEndedIterator<Item = (u64, &KeptMessage)> {
        let all = self
            .kept
            .range((binding.clone(), 0)..=(binding.clone(), u64::MAX));
        let all = all.map(|((_, number), kept)| (*number, kept));
        all.filter(move |(_, kept)| kept.dead_letter().is_some_and(|info| which.matches(info)))
    }

    pub(super) fn dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> Vec<StoredEntry> {
        let chosen = self.chosen(binding, which);
        let page: Vec<_> = match from {
            ReadFrom::After(seq) => chosen
                .filter(|(number, _)| seq.is_none_or(|seq| *number > seq.get()))
                .collect(),
            ReadFrom::Before(seq) => chosen
                .rev()
                .filter(|(number, _)| seq.is_none_or(|seq| *number < seq.get()))
                .collect(),
        };
        let (mut result, mut bytes) = (Vec::new(), 0);
        for (number, kept) in page {
            let next = stored_entry(number, &kept.message, &kept.place);
            bytes += next.size();
            if !result.is_empty() && (result.len() >= limit.entries || bytes > limit.bytes) {
                break;
            }
            result.push(next);
        }
        result
    }

    pub(super) fn has(&self, name: &str, adopted: &OpenedQueues) -> bool {
        let (blocks, kept) = (adopted.blocks.iter(), adopted.kept.iter());
        let blocks = blocks.map(|block| self.blocks.get(block).map(|block| &block.owner));
        let kept = kept.map(|kept| {
            let kept = self.kept.get(&(kept.binding.clone(), kept.number));
            kept.map(|kept| &kept.owner)
        });
        blocks
            .chain(kept)
            .all(|owner| owner.is_some_and(|owner| owner == name))
    }

    /// The dead letters of an owner that is gone count at the latest owner of the same replica, or else at
    /// the first owner.
    pub(super) fn totals(&self, name: &str) -> Vec<(BindingKey, DeadLetterTotals)> {
        let owners = self.owners.values().map(|(owner, _)| owner);
        let running = owners.filter(|owner| !owner.exclusive && owner.token > 0);
        let running: BTreeMap<_, _> = running.map(|it| (&it.replica, &*it.name)).collect();
        let first = running.values().min();
        let mut totals: BTreeMap<BindingKey, DeadLetterTotals> = BTreeMap::new();
        for ((binding, _), kept) in &self.kept {
            if kept.dead_letter().is_some() {
                let RemovedDeadLetter {
                    size, more, own, ..
                } = kept.gone(name);
                let total = totals.entry(binding.clone()).or_default();
                total.all += 1;
                let successor = running.get(&kept.replica);
                if own
                    || successor.or(first) == Some(&name) && !self.owners.contains_key(&kept.owner)
                {
                    let letter = Quantity::one(u64::from(size) + u64::from(more));
                    total.own += letter;
                    if !own && successor.is_none() {
                        total.adopted += letter;
                    }
                }
            }
        }
        totals.into_iter().collect()
    }

    pub(super) fn retained_at(&self, key: RetainedKey) -> Option<Timestamp> {
        self.retained.get(&key).map(|record| record.received)
    }

    pub(super) fn retained(&self, limit: u64) -> RetainedUpdates {
        let mut entries: Vec<_> = self.retained.clone().into_iter().collect();
        entries.sort_by_key(|(_, record)| std::cmp::Reverse(record.sequence));
        entries.truncate(limit.try_into().unwrap());
        RetainedUpdates { entries, next: 0 }
    }
}

fn stored_entry(number: u64, message: &Arc<StoredMessage>, place: &Placement) -> StoredEntry {
    let (deferred, dead_letter) = match place.clone() {
        Placement::Queue => (None, None),
        Placement::Deferred(info) => (Some(info), None),
        Placement::DeadLetter(info) => (None, Some(info)),
    };
    StoredEntry {
        seq: Seq::new(number),
        message: Ok(message.clone()),
        deferred,
        dead_letter,
        replica: None,
    }
}
