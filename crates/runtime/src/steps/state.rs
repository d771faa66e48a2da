//! What all steps remember, within one share of the memory budget (I34).
//!
//! A message is remembered at once, so that a repeat right behind it is dropped. But it counts only
//! when it has settled: until then, the repeat is not acknowledged, and if the message is left with
//! its source, it is forgotten.
//!
//! A message that has settled can still end as a dead letter, or be dropped from the queue. Its keys are not
//! known then. So the state has one entry for each topic, with the arrival time of the newest such message.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Bytes, DeviceFault, DurableState, EventTime, MemoryBudget, Message, Remembered, StepError,
    StepState, Timestamp, Topic, short_digest_of,
};
use foldhash::fast::RandomState;
use parking_lot::{Mutex, MutexGuard};

use super::durable::{StateBudget, StateTransaction};
use crate::settlement::SettlementToken;

/// The memory of one key beside its value, with the free places of its table.
const KEY_OVERHEAD: u64 = 200;

/// The beginning of the BLAKE3 digest of a step and a key.
type KeyDigest = [u8; 16];

/// The state of all steps.
#[derive(Debug)]
pub(crate) struct StepMemory {
    max_bytes: u64,
    tables: Mutex<StateTables>,
    pub(crate) durable: StateBudget,
    /// Locked while a message or a timer changes durable state and dispatches its results. So no
    /// record contains only a part of such a change, and results keep their order. It is taken
    /// before the lock of a lane.
    pub(crate) state_lock: Arc<Mutex<()>>,
}

/// When the young table has half of the memory, it replaces the old one. A key that is used moves to
/// the young table, so the keys that were not used for the longest time are forgotten.
#[derive(Debug, Default)]
struct StateTables {
    young: HashMap<KeyDigest, StateEntry, RandomState>,
    young_bytes: u64,
    old: HashMap<KeyDigest, StateEntry, RandomState>,
    /// Counts the entries that were written.
    writes: u64,
    /// The keys that were forgotten for lack of memory.
    evicted: u64,
    /// Whether a message was ever left with its source.
    has_left: bool,
    /// Whether a message that had passed the steps was ever not delivered.
    has_undelivered: bool,
}

#[derive(Debug)]
struct StateEntry {
    /// A copy, because a slice could keep a large buffer alive.
    value: Box<[u8]>,
    at: Duration,
    /// The value of [`StateTables::writes`].
    number: u64,
    is_retained: bool,
    /// The digest of the topic of the message, and its time of arrival.
    topic: u32,
    received: Timestamp,
    message: Option<Arc<PendingMessage>>,
}

/// Whether a remembered message has settled.
#[derive(Debug)]
pub(crate) struct PendingMessage(Mutex<PendingState>);

#[derive(Debug)]
enum PendingState {
    /// With the repeats that wait for it.
    Unsettled(Vec<SettlementToken>),
    Settled,
    Left,
}

/// The state, as the steps see it for one message.
pub(crate) struct StateAccess<'a> {
    memory: &'a StepMemory,
    topic: &'a Topic,
    pub(super) now: Duration,
    /// The reading's own time, which counts in place of `now`.
    pub(super) own_time: Option<EventTime>,
    /// The faults that a step has found, each with its device.
    pub(super) faults: Vec<(DeviceFault, String)>,
    /// Set while a durable step runs.
    pub(super) transaction: Option<StateTransaction>,
    /// The generation of the route, the binding, and the position of the step.
    step: [u64; 3],
    /// Nothing is recalled, and a key is forgotten instead of remembered.
    bypass: bool,
    /// Nothing is recalled, because this message was left with its source before.
    was_left: bool,
    /// Whether the message is retained. It is then no repeat of an equal message without the retain
    /// flag, because the destination has not retained that one.
    pub(super) is_retained: bool,
    pub(super) received: Timestamp,
    /// The unsettled messages that the running step has recalled.
    recalled: Vec<Arc<PendingMessage>>,
    /// Set if a step has remembered this message.
    pub(crate) own: Option<Arc<PendingMessage>>,
    /// The unsettled messages because of which a step has dropped this one.
    pub(crate) followed: Vec<Arc<PendingMessage>>,
}

// === impl StepMemory ===

impl StepMemory {
    pub(crate) fn new(budget: MemoryBudget) -> Self {
        Self {
            max_bytes: budget.step_state(),
            tables: Mutex::default(),
            durable: StateBudget::new(budget.durable_step_state()),
            state_lock: Arc::default(),
        }
    }

    pub(crate) fn forget_all(&self) {
        let mut tables = self.tables();
        *tables = StateTables {
            evicted: tables.evicted,
            ..StateTables::default()
        };
    }

    /// A remembered message is left with its source. Later messages of its key may settle meanwhile,
    /// so it could look like a repeat of one of them when it comes again.
    pub(crate) fn note_left(&self, message: &Message) {
        StateAccess::new(self, &message.topic, Duration::ZERO).write(left_key(message), &[], None);
        self.tables().has_left = true;
    }

    /// A message of the route with this `generation` has passed its steps, and will not be delivered.
    pub(super) fn note_undelivered(&self, generation: u64, topic: &Topic, received: Timestamp) {
        let key = undelivered_key(generation, topic_digest(topic));
        let mut access = StateAccess::new(self, topic, Duration::ZERO);
        let newest = self.tables().get(&key).map(|entry| entry.received);
        access.received = received.max(newest.unwrap_or_default());
        access.write(key, &[], None);
        self.tables().has_undelivered = true;
    }

    /// How many keys are remembered, and how many were forgotten for lack of memory.
    pub(crate) fn keys(&self) -> (u64, u64) {
        let tables = self.tables();
        let kept = tables.young.len() + tables.old.len();
        (kept as u64, tables.evicted)
    }

    fn tables(&self) -> MutexGuard<'_, StateTables> {
        self.tables.lock()
    }
}

// === impl StateTables ===

impl StateTables {
    fn get(&self, key: &KeyDigest) -> Option<&StateEntry> {
        self.young.get(key).or_else(|| self.old.get(key))
    }

    /// Whether the message of `entry`, or a later one of its topic, was not delivered.
    fn is_undelivered(&self, generation: u64, entry: &StateEntry) -> bool {
        if !self.has_undelivered {
            return false;
        }
        let newest = self.get(&undelivered_key(generation, entry.topic));
        newest.is_some_and(|it| it.number > entry.number && it.received >= entry.received)
    }

    fn remove(&mut self, key: &KeyDigest) -> Option<StateEntry> {
        let young = self.young.remove(key);
        let young = young.inspect(|entry| self.young_bytes -= entry.size());
        young.or_else(|| self.old.remove(key))
    }

    /// Adds a key that is in neither table.
    fn insert(&mut self, key: KeyDigest, entry: StateEntry, max_bytes: u64) {
        if entry.size() > max_bytes / 8 {
            self.evicted += 1;
            return;
        }
        if self.young_bytes + entry.size() > max_bytes / 2 {
            self.evicted += self.old.len() as u64;
            (self.old, self.young_bytes) = (std::mem::take(&mut self.young), 0);
        }
        self.young_bytes += entry.size();
        self.young.insert(key, entry);
    }
}

impl StateEntry {
    fn size(&self) -> u64 {
        KEY_OVERHEAD + self.value.len() as u64
    }
}

// === impl PendingMessage ===

impl PendingMessage {
    /// Settles the token of a repeat when this message settles. If this message is left with its
    /// source, the repeat is left too.
    pub(crate) fn follow(&self, token: SettlementToken) {
        match &mut *self.state() {
            PendingState::Unsettled(repeats) => repeats.push(token),
            PendingState::Settled => token.settled(),
            PendingState::Left => token.leave(),
        }
    }

    /// The message has settled, or is left with its source.
    pub(crate) fn end(&self, is_settled: bool) {
        let end = if is_settled {
            PendingState::Settled
        } else {
            PendingState::Left
        };
        let before = std::mem::replace(&mut *self.state(), end);
        if let PendingState::Unsettled(repeats) = before {
            for token in repeats {
                self.follow(token);
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, PendingState> {
        self.0.lock()
    }
}

// === impl StateAccess ===

impl<'a> StateAccess<'a> {
    pub(super) const fn new(memory: &'a StepMemory, topic: &'a Topic, now: Duration) -> Self {
        Self {
            memory,
            topic,
            now,
            own_time: None,
            faults: Vec::new(),
            transaction: None,
            step: [0; 3],
            bypass: false,
            was_left: false,
            is_retained: false,
            received: Timestamp::from_millis(0),
            recalled: Vec::new(),
            own: None,
            followed: Vec::new(),
        }
    }

    pub(super) const fn set_bypass(&mut self, bypass: bool) {
        self.bypass = bypass;
    }

    /// See [`StepMemory::note_left`].
    pub(crate) fn recognise(&mut self, message: &Message) {
        let mut tables = self.memory.tables();
        self.was_left = tables.has_left && tables.remove(&left_key(message)).is_some();
    }

    /// Says which step runs next.
    pub(super) fn select(&mut self, (generation, binding): (u64, usize), position: usize) {
        self.step = [generation, binding as u64, position as u64];
        self.recalled.clear();
    }

    /// The step has decided about one message.
    pub(super) fn decided(&mut self, is_dropped: bool) {
        for other in self.recalled.drain(..).filter(|_| is_dropped) {
            let mut known = self.followed.iter().chain(&self.own);
            if !known.any(|known| Arc::ptr_eq(known, &other)) {
                self.followed.push(other);
            }
        }
    }

    /// From now on, messages of this topic recall nothing that the route has remembered so far.
    pub(super) fn clear_topic(&self, generation: u64) {
        self.write(self.clearing_key(generation), &[], None);
    }

    fn time(&self) -> Duration {
        self.own_time
            .map_or(self.now, |time| Duration::from_nanos(time.as_nanos()))
    }

    fn clearing_key(&self, generation: u64) -> KeyDigest {
        digest([generation, u64::MAX, 0], self.topic.as_str().as_bytes())
    }

    fn write(&self, key: KeyDigest, value: &[u8], message: Option<Arc<PendingMessage>>) {
        let mut tables = self.memory.tables();
        tables.remove(&key);
        tables.writes += 1;
        let entry = StateEntry {
            value: value.into(),
            at: self.time(),
            number: tables.writes,
            is_retained: self.is_retained,
            topic: topic_digest(self.topic),
            received: self.received,
            message,
        };
        tables.insert(key, entry, self.memory.max_bytes);
    }
}

impl StepState for StateAccess<'_> {
    fn recall(&mut self, key: &[u8]) -> Option<Remembered> {
        if self.bypass || self.was_left {
            return None;
        }
        let (key, [generation, ..]) = (digest(self.step, key), self.step);
        let mut tables = self.memory.tables();
        let mut entry = tables.remove(&key)?;
        if self.is_retained && !entry.is_retained {
            return None;
        }
        let clearing = tables.get(&self.clearing_key(generation));
        if clearing.is_some_and(|clearing| clearing.number > entry.number) {
            return None;
        }
        if let Some(message) = entry.message.take() {
            match &*message.state() {
                PendingState::Left => return None,
                PendingState::Settled => {}
                PendingState::Unsettled(_) => entry.message = Some(message.clone()),
            }
        }
        self.recalled.extend(entry.message.clone());
        let remembered = Remembered {
            value: Bytes::copy_from_slice(&entry.value),
            age: self.time().abs_diff(entry.at),
            is_undelivered: tables.is_undelivered(generation, &entry),
        };
        tables.insert(key, entry, self.memory.max_bytes);
        Some(remembered)
    }

    fn remember(&mut self, key: &[u8], value: Bytes) {
        let key = digest(self.step, key);
        if self.bypass {
            self.memory.tables().remove(&key);
            return;
        }
        let unsettled = || PendingMessage(Mutex::new(PendingState::Unsettled(Vec::new())));
        let own = self
            .own
            .get_or_insert_with(|| Arc::new(unsettled()))
            .clone();
        self.write(key, &value, Some(own));
    }

    fn report(&mut self, fault: DeviceFault, device: &str) {
        if (self.faults.last()).is_none_or(|last| (last.0, last.1.as_str()) != (fault, device)) {
            self.faults.push((fault, device.to_owned()));
        }
    }

    fn durable(&mut self) -> Result<&mut dyn DurableState, StepError> {
        match &mut self.transaction {
            Some(transaction) => Ok(transaction),
            None => Err(StepError::new("the step has not declared its durability")),
        }
    }
}

fn topic_digest(topic: &Topic) -> u32 {
    short_digest_of(topic.as_str().as_bytes())
}

fn undelivered_key(generation: u64, topic: u32) -> KeyDigest {
    digest([generation, u64::MAX, 2], &topic.to_le_bytes())
}

fn left_key(message: &Message) -> KeyDigest {
    let topic = digest([0; 3], message.topic.as_str().as_bytes());
    let topic = topic.first_chunk().copied().unwrap_or_default();
    digest([u64::from_le_bytes(topic), u64::MAX, 1], &message.payload)
}

fn digest(step: [u64; 3], key: &[u8]) -> KeyDigest {
    let mut hasher = blake3::Hasher::new();
    hasher.update(step.map(u64::to_le_bytes).as_flattened());
    let whole = hasher.update(key).finalize();
    whole.as_bytes().first_chunk().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i34_the_state_stays_within_its_memory_and_keeps_the_keys_that_are_used() {
        let memory = StepMemory {
            max_bytes: 100_000,
            ..StepMemory::new(MemoryBudget::default())
        };
        let topic = Topic::parse("t").unwrap();
        let mut state = StateAccess::new(&memory, &topic, Duration::ZERO);
        state.remember(b"used", "value".into());
        for number in 0..10_000_u32 {
            state.remember(&number.to_le_bytes(), Bytes::new());
            assert!(state.recall(b"used").is_some(), "after {number} keys");
            assert!(memory.keys().0 * KEY_OVERHEAD <= 100_000);
        }
        assert_eq!(state.recall(&0_u32.to_le_bytes()), None);
        assert_eq!(memory.keys().0 + memory.keys().1, 10_001);
        state.remember(b"used", vec![0; 50_000].into());
        assert_eq!(state.recall(b"used"), None, "not the older value either");
    }
}
