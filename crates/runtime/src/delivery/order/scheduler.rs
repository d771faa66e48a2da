//! The keys that wait while the others go on (I06, I08).
//!
//! A key waits if the destination has refused it, if it may end the connection, or if an older
//! message of it needs its answer first. The messages of such a key are *parked* here, without their
//! payloads, behind a [`KeyGate`]. A key that does not wait is not known here and costs nothing.
//!
//! A key with very many messages is *spilled*: only its first ones are parked, and the others are a
//! range of the queue, which the lane reads again in time. So a key needs little memory, whatever its
//! backlog (I35).

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::RangeInclusive;
use std::time::Duration;

use bridge_core::{Reason, Seq, Timestamp, Topic};

use super::entries::EntryHandle;
use super::entry::{FailedAttempts, OfferKind, SendOrder};
use super::oversized::OversizedMessages;
use crate::delivery::poison::PoisonEvidence;

/// The memory for a parked message of the queue.
const PARKED_BYTES: u64 = 130;
/// The time between two retries of [`KeyClass::Closing`] keys, however many there are.
const CLOSING_RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// After a message is given up, all messages of its key that are offered within this time inherit
/// its failures. If only the next message did, one accepted message among failing ones would
/// restart the retry window of the key.
const INHERITANCE_LASTS: Duration = Duration::from_secs(10);

/// A spilled key is read again when it has fewer parked messages before its range. A
/// [bypass](OfferKind::Bypass) needs that many.
const REFILL_BELOW: usize = 6;

/// What the messages of a key wait for. Times are monotonic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum KeyGate {
    /// They do not wait: they are sent in their order, before the queue.
    #[default]
    Open,
    /// They wait until this time. Then the first message is offered, and the others wait for its
    /// answer.
    Until(Duration),
    /// They wait for a probe, because it is not known yet whether the broker accepts the first
    /// message.
    Untried,
    /// They wait for the answer to this entry.
    Answer(EntryHandle),
    /// The broker has refused the key at this time. Deferred messages that were overdue then become
    /// dead letters without an offer, because each offer would cost a connection.
    GiveUp(Duration),
}

/// Why the messages of a key are deferred.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KeyRefusal {
    pub(crate) reason: Reason,
    /// Whether the broker closes the connection when it refuses the key.
    pub(crate) closes: bool,
}

/// What the next offer of a key risks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum KeyClass {
    /// The offer has no known risk.
    Safe,
    /// The connection has ended on the key, but the key may not be the cause.
    Suspect,
    /// See [`KeyGate::Untried`].
    Untried,
    /// The broker is known to close the connection on the key.
    Closing,
    /// The message is one of the [`OversizedMessages`]. Its key does not wait.
    Oversized,
    /// Like `Closing`, but the key has no messages. It is remembered until its retry would be due.
    Empty,
}

/// The next message of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Scheduled {
    pub(crate) key: Topic,
    pub(crate) position: SendOrder,
    pub(crate) class: KeyClass,
    /// From when it may be offered, on the monotonic clock.
    pub(crate) at: Duration,
    pub(crate) kind: OfferKind,
}

/// The waiting keys of a lane.
#[derive(Debug, Default)]
pub(crate) struct Scheduler {
    keys: HashMap<Topic, KeyQueue>,
    /// The keys of each class that have a next step, in the order of their turns.
    ranks: BTreeMap<KeyClass, BTreeSet<(Rank, Topic)>>,
    /// The parked messages that are not deferred.
    queued: BTreeMap<SendOrder, Topic>,
    /// The failures of the parked messages whose entries are not in memory.
    failures: BTreeMap<Seq, FailedAttempts>,
    /// The spilled keys that have to be read again, each with the start of its range.
    refills: BTreeSet<(Seq, Topic)>,
    /// The class of the latest probe. The classes take turns, so that none of them starves.
    last_probe: Option<KeyClass>,
    next_closing_retry: Duration,
    /// The sum of [`key_bytes`] for all keys.
    key_bytes: u64,
    pub(crate) oversized: OversizedMessages,
}

#[derive(Debug, Default)]
struct KeyQueue {
    gate: KeyGate,
    refusal: Option<KeyRefusal>,
    evidence: Option<Box<PoisonEvidence>>,
    /// How often in a row the key was refused for now.
    retries: u32,
    /// Set after a refusal for now.
    burst: Option<KeyBurst>,
    /// The deferred messages, and whether the store has finished moving each.
    deferred: BTreeMap<Seq, bool>,
    queued: BTreeMap<SendOrder, ParkedMessage>,
    /// The part of the queue with the messages of the key that wait and are not in `queued`.
    spilled: Option<RangeInclusive<Seq>>,
    /// The failures with which the next offered messages begin.
    inherited: Option<Box<FailedAttempts>>,
    /// The place of the key in [`Scheduler::ranks`].
    turn: Option<(KeyClass, Rank)>,
}

/// A key that was refused for now is sent in bursts, each twice as long as the one before.
#[derive(Debug, Clone, Copy)]
struct KeyBurst {
    length: u32,
    sent: u32,
}

#[derive(Debug)]
struct ParkedMessage {
    size: u64,
    /// The destination has retained a newer message.
    overtaken: bool,
}

/// The order of the keys within a class; the lowest is first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    priority: u64,
    at: Duration,
    position: SendOrder,
}

/// The memory for a key that waits. The scheduler may have two copies of its text, and the deferrals a
/// third one.
pub(crate) fn key_bytes(key: &Topic) -> u64 {
    900 + 3 * key.as_str().len() as u64
}

// === impl Scheduler ===

impl Scheduler {
    pub(crate) fn is_empty(&self) -> bool {
        self.keys.is_empty() && self.oversized.is_empty()
    }

    pub(crate) fn key_count(&self) -> usize {
        self.keys.len()
    }

    /// Whether a message is parked that is not deferred.
    pub(crate) fn has_parked(&self) -> bool {
        !(self.queued.is_empty() && self.refills.is_empty())
    }

    /// The memory for the parked messages that are not deferred, in bytes.
    pub(crate) fn parked_memory(&self) -> u64 {
        (self.queued.len() + self.failures.len()) as u64 * PARKED_BYTES
    }

    /// The memory for the keys, the parked messages and the oversized messages, in bytes.
    pub(crate) fn memory(&self) -> u64 {
        self.key_bytes + self.parked_memory() + self.oversized.memory()
    }

    /// Returns the scheduler's own copy of `key` if it has one, so that the messages of a key share
    /// one allocation.
    fn shared(&self, key: &Topic) -> Topic {
        let known = self.keys.get_key_value(key);
        known.map_or(key, |(known, _)| known).clone()
    }

    /// The gate of a key; `None` if the key does not wait.
    pub(crate) fn gate(&self, key: &Topic) -> Option<KeyGate> {
        self.keys.get(key).map(|queue| queue.gate)
    }

    /// Whether a message has to wait behind the other messages of its key. A live message passes
    /// deferred ones (I10), unless the broker may close the connection on it.
    pub(crate) fn holds(&self, key: &Topic, live: bool) -> bool {
        self.keys.get(key).is_some_and(|queue| {
            let only_deferred = queue.queued.is_empty() && queue.evidence.is_none();
            !(live && only_deferred && queue.defers().is_some_and(|refusal| !refusal.closes))
        })
    }

    /// Set while messages of the key from the queue are deferred without an offer.
    pub(crate) fn refusal(&self, key: &Topic) -> Option<KeyRefusal> {
        self.keys.get(key)?.defers()
    }

    /// Whether the broker is known to close the connection on a key.
    pub(crate) fn closes(&self, key: &Topic) -> bool {
        self.refusal(key).is_some_and(|refusal| refusal.closes)
    }

    /// Whether a key waits for a time after `now`.
    pub(crate) fn waits_after(&self, key: &Topic, now: Duration) -> bool {
        matches!(self.gate(key), Some(KeyGate::Until(at)) if at > now)
    }

    /// When a key is retried that is refused for now. `delay` gives the back-off for a number of
    /// refusals in a row.
    pub(crate) fn retry_time(
        &self,
        key: &Topic,
        now: Duration,
        delay: impl Fn(u32) -> Duration,
    ) -> Duration {
        match self.keys.get(key).map(|queue| (queue.gate, queue.retries)) {
            // Another message that was in flight at the same time has set the gate.
            Some((KeyGate::Until(at), _)) if at > now => at,
            known => now + delay(known.map_or(1, |(_, retries)| retries.saturating_add(1))),
        }
    }

    pub(crate) fn evidence(&self, key: &Topic) -> Option<&PoisonEvidence> {
        self.keys.get(key)?.evidence.as_deref()
    }

    /// Whether this message of the queue is parked.
    pub(crate) fn is_parked(&self, seq: Seq) -> bool {
        self.queued.contains_key(&SendOrder::Stored(seq))
    }

    /// The part of the queue with the spilled messages of a key.
    pub(crate) fn spilled(&self, key: &Topic) -> Option<&RangeInclusive<Seq>> {
        self.keys.get(key)?.spilled.as_ref()
    }

    /// A spilled key whose next messages have to be read, with its range.
    pub(crate) fn next_refill(&self) -> Option<(Topic, RangeInclusive<Seq>)> {
        let (_, key) = self.refills.first()?;
        Some((key.clone(), self.spilled(key)?.clone()))
    }

    /// Whether the entry `seq`, from a page that begins at `start`, may be parked for a spilled
    /// key. The page must cover the key's range up to this entry, so that no message is skipped.
    /// Also, the key must need a refill or have fewer than `max_parked` parked messages.
    pub(crate) fn takes_refill(
        &self,
        key: &Topic,
        start: Seq,
        seq: Seq,
        max_parked: usize,
    ) -> bool {
        self.keys.get(key).is_some_and(|queue| {
            let spilled = queue.spilled.as_ref();
            spilled.is_some_and(|range| start <= *range.start() && range.contains(&seq))
                && (queue.queued.len() < max_parked || queue.refill_from().is_some())
        })
    }

    /// The oldest parked message of the queue.
    pub(crate) fn oldest_stored(&self) -> Option<(Seq, &Topic)> {
        match self.queued.first_key_value()? {
            (SendOrder::Stored(seq), key) => Some((*seq, key)),
            (SendOrder::Memory(_), _) => None,
        }
    }

    /// The first message of a key that has fewer than `size` bytes, unless the key is deferred.
    pub(crate) fn first_smaller(&self, key: &Topic, size: u64) -> Option<SendOrder> {
        let queue = self.keys.get(key).filter(|queue| queue.refusal.is_none())?;
        let below = |size| queue.queued.iter().find(|(_, parked)| parked.size < size);
        // A message of nearly the same size would most likely end the connection too.
        let smaller = below(size - size / 4).or_else(|| below(size));
        smaller.map(|(position, _)| *position)
    }

    /// The message of a key behind the one at `position`, unless the key is deferred.
    pub(crate) fn next_after(&self, key: &Topic, position: SendOrder) -> Option<SendOrder> {
        let queue = self.keys.get(key).filter(|queue| queue.refusal.is_none())?;
        let mut later = queue.queued.range(position..).map(|(later, _)| *later);
        later.find(|later| *later != position && queue.is_before_spilled(*later))
    }

    pub(crate) fn failures(&self, seq: Seq) -> Option<FailedAttempts> {
        self.failures.get(&seq).copied()
    }

    /// How many messages have their failures here.
    pub(crate) fn failed(&self) -> usize {
        self.failures.len()
    }

    /// The next message of a class. It may not be due yet.
    pub(crate) fn first(&self, class: KeyClass) -> Option<Scheduled> {
        if class == KeyClass::Oversized {
            return self.oversized.first().map(|(seq, key, at)| Scheduled {
                key: key.clone(),
                position: SendOrder::Stored(seq),
                class,
                at,
                kind: OfferKind::Oversized,
            });
        }
        let (rank, key) = self.ranks.get(&class)?.first()?;
        let kind = match (class, self.gate(key)?) {
            (KeyClass::Safe, KeyGate::Open) => OfferKind::Pipelined,
            (KeyClass::Safe, _) => OfferKind::Retry,
            _ => OfferKind::Probe,
        };
        Some(Scheduled {
            key: key.clone(),
            position: rank.position,
            class,
            at: self.due_at(class, *rank),
            kind,
        })
    }

    /// The next message of each class that is sent as a probe, in the order of their turns.
    pub(crate) fn probes(&self) -> impl Iterator<Item = Scheduled> {
        let mut classes = [
            KeyClass::Suspect,
            KeyClass::Untried,
            KeyClass::Closing,
            KeyClass::Oversized,
        ];
        classes.sort_by_key(|class| Some(*class) <= self.last_probe);
        classes.into_iter().filter_map(|class| self.first(class))
    }

    /// When the first deferred message of a key is retried; `None` if there is none, or if it is in
    /// flight.
    pub(crate) fn next_retry(&self, key: &Topic) -> Option<Duration> {
        let Some(queue) = self
            .keys
            .get(key)
            .filter(|queue| !queue.deferred.is_empty())
        else {
            return self.oversized.first().map(|(.., at)| at);
        };
        queue.turn.map(|(class, rank)| self.due_at(class, rank))
    }

    fn due_at(&self, class: KeyClass, rank: Rank) -> Duration {
        match class {
            KeyClass::Closing => rank.at.max(self.next_closing_retry),
            _ => rank.at,
        }
    }

    // === messages ===

    /// Parks a message that is not deferred. The gate of a new key is open.
    pub(crate) fn park(&mut self, key: &Topic, position: SendOrder, size: u64) {
        self.queued.insert(position, self.shared(key));
        let overtaken = false;
        self.update(key, |queue| {
            queue
                .queued
                .entry(position)
                .or_insert(ParkedMessage { size, overtaken });
        });
    }

    /// Adds a stored message to the spilled range of its key, instead of parking it. This happens
    /// if the key already has a range, or has `max_parked` older parked messages. Returns whether
    /// the message was spilled.
    pub(crate) fn spill(&mut self, key: &Topic, seq: Seq, max_parked: usize) -> bool {
        let position = SendOrder::Stored(seq);
        let range = self.keys.get(key).and_then(|queue| match &queue.spilled {
            Some(range) => (*range.start() <= seq).then(|| *range.start()..=seq.max(*range.end())),
            None if queue.queued.len() < max_parked => None,
            None => (queue
                .queued
                .range(..position)
                .nth(max_parked.saturating_sub(1)))
            .map(|_| seq..=seq),
        });
        let spills = range.is_some();
        if spills {
            self.update(key, |queue| queue.spilled = range);
            self.remove(key, position);
        }
        spills
    }

    /// The spilled messages of a key up to `last` are parked now.
    pub(crate) fn refilled(&mut self, key: &Topic, last: Seq) {
        let next = Seq::new(last.get().saturating_add(1));
        self.update(key, |queue| {
            let rest = queue.spilled.take().map(|range| next..=*range.end());
            queue.spilled = rest.filter(|rest| !rest.is_empty());
        });
    }

    /// The next offered message of a key begins with these failures, and with the shortest back-off.
    pub(crate) fn inherit_failures(&mut self, key: &Topic, failures: FailedAttempts) {
        if let Some(queue) = self.keys.get_mut(key) {
            (queue.inherited, queue.retries) = (Some(Box::new(failures)), 0);
        }
    }

    /// The failures that a message of this key inherits if it is offered `now`.
    pub(crate) fn take_inherited_failures(
        &mut self,
        key: &Topic,
        now: Timestamp,
    ) -> Option<FailedAttempts> {
        let inherited = &mut self.keys.get_mut(key)?.inherited;
        let failures = **inherited.as_ref()?;
        inherited.take_if(|_| now.since(failures.first) >= INHERITANCE_LASTS);
        Some(failures)
    }

    /// Keeps the failures of a parked message whose entry leaves the memory.
    pub(crate) fn keep_failures(&mut self, seq: Seq, failures: FailedAttempts) {
        self.failures.insert(seq, failures);
    }

    /// A parked message was stored, and so has a new position.
    pub(crate) fn moved(&mut self, key: &Topic, from: SendOrder, to: SendOrder) {
        self.queued.remove(&from);
        self.queued.insert(to, self.shared(key));
        self.update(key, |queue| {
            let parked = queue.queued.remove(&from);
            queue.queued.extend(parked.map(|parked| (to, parked)));
        });
    }

    /// Parks a deferred message. It is not offered until it is parked as `saved`. Returns whether
    /// it was [overtaken](Self::overtake) while it waited in the queue.
    pub(crate) fn park_deferred(
        &mut self,
        key: &Topic,
        seq: Seq,
        reason: Reason,
        saved: bool,
    ) -> bool {
        self.queued.remove(&SendOrder::Stored(seq));
        self.failures.remove(&seq);
        if reason == Reason::SuspectedTooLarge {
            self.oversized.insert(seq, key, saved);
            return false;
        }
        self.update(key, |queue| {
            let closes = false;
            queue.refusal.get_or_insert(KeyRefusal { reason, closes });
            queue.deferred.insert(seq, saved);
            let parked = queue.queued.remove(&SendOrder::Stored(seq));
            parked.is_some_and(|parked| parked.overtaken)
        })
    }

    /// Removes a message, and its key if nothing else waits there. Returns whether the message was
    /// [overtaken](Self::overtake).
    pub(crate) fn remove(&mut self, key: &Topic, position: SendOrder) -> bool {
        self.queued.remove(&position);
        if let SendOrder::Stored(seq) = position {
            self.failures.remove(&seq);
            if self.oversized.remove(seq) {
                return false;
            }
        }
        self.update(key, |queue| {
            if let SendOrder::Stored(seq) = position {
                queue.deferred.remove(&seq);
            }
            let parked = queue.queued.remove(&position);
            if queue.is_empty() && !matches!(queue.gate, KeyGate::Answer(_)) {
                queue.gate = KeyGate::Open;
            }
            parked.is_some_and(|parked| parked.overtaken)
        })
    }

    /// The destination has retained the message at `position`, before older ones of its key.
    pub(crate) fn overtake(&mut self, key: &Topic, position: SendOrder) {
        if let Some(queue) = self.keys.get_mut(key) {
            for (_, older) in queue.queued.range_mut(..position) {
                older.overtaken = true;
            }
        }
    }

    // === gates ===

    /// Sets the gate of a key that has parked messages, or that waits for an answer.
    pub(crate) fn set_gate(&mut self, key: &Topic, gate: KeyGate) {
        self.update(key, |queue| queue.gate = gate);
    }

    /// The destination has refused a key. It is retried at `retry_at`. Returns its parked messages
    /// that are not stored, and removes them: only stored messages can be deferred.
    pub(crate) fn refuse(
        &mut self,
        key: &Topic,
        mut refusal: KeyRefusal,
        retry_at: Duration,
    ) -> Vec<SendOrder> {
        let in_memory = self.update(key, |queue| {
            refusal.closes |= queue.refusal.is_some_and(|before| before.closes);
            (queue.refusal, queue.gate) = (Some(refusal), KeyGate::Until(retry_at));
            queue.queued.split_off(&SendOrder::Memory(0))
        });
        for position in in_memory.keys() {
            self.queued.remove(position);
        }
        in_memory.into_keys().collect()
    }

    /// The next offer of a key is a probe with this evidence.
    pub(crate) fn suspect(&mut self, key: &Topic, evidence: Box<PoisonEvidence>) {
        self.update(key, |queue| {
            if queue.defers().is_none_or(|refusal| !refusal.closes) {
                queue.gate = KeyGate::Until(evidence.not_before());
            }
            queue.evidence = Some(evidence);
        });
    }

    /// Lets a key wait until its [`Self::retry_time`]. Set `in_bursts` if the sink may send a
    /// message although the previous one was refused. The key then resumes with short bursts.
    pub(crate) fn back_off(&mut self, key: &Topic, until: Duration, in_bursts: bool) {
        self.update(key, |queue| {
            if queue.gate != KeyGate::Until(until) {
                queue.retries = queue.retries.saturating_add(1);
                queue.burst = in_bursts.then_some(KeyBurst { length: 1, sent: 0 });
                queue.gate = KeyGate::Until(until);
            }
        });
    }

    /// A message is offered as the entry `handle`. Returns the evidence against its key.
    pub(crate) fn offered(
        &mut self,
        message: &Scheduled,
        handle: EntryHandle,
        now: Duration,
        retry_interval: Duration,
    ) -> Option<Box<PoisonEvidence>> {
        if message.kind.is_probe() {
            self.last_probe = Some(message.class);
        }
        if message.class == KeyClass::Oversized {
            self.oversized.retry_at(now.saturating_add(retry_interval));
            return None;
        }
        if message.class == KeyClass::Closing {
            self.next_closing_retry = now + CLOSING_RETRY_INTERVAL.min(retry_interval);
        }
        self.update(&message.key, |queue| {
            let ends_burst = queue.burst.as_mut().is_some_and(|burst| {
                burst.sent = burst.sent.saturating_add(1);
                burst.sent == burst.length
            });
            queue.gate = match message.kind {
                OfferKind::Pipelined if !ends_burst => KeyGate::Open,
                _ => KeyGate::Answer(handle),
            };
            queue.evidence.take()
        })
    }

    /// The offer of an entry has ended. If its key still waits for this answer, the key is
    /// released.
    pub(crate) fn answered(&mut self, key: &Topic, handle: EntryHandle, accepted: bool) {
        if self.gate(key) == Some(KeyGate::Answer(handle)) {
            self.update(key, |queue| {
                queue.gate = KeyGate::Until(Duration::ZERO);
                if accepted {
                    (queue.gate, queue.refusal, queue.retries) = (KeyGate::Open, None, 0);
                    if let Some(burst) = &mut queue.burst {
                        (burst.length, burst.sent) = (burst.length.saturating_mul(2), 0);
                    }
                }
            });
        }
    }

    /// Retries a key at `at`, if it would wait longer.
    pub(crate) fn retry_by(&mut self, key: &Topic, at: Duration) {
        if matches!(self.gate(key), Some(KeyGate::Until(later)) if later > at) {
            self.set_gate(key, KeyGate::Until(at));
        }
    }

    /// Calls [`Self::retry_by`] for all keys of a class.
    pub(crate) fn retry_all_by(&mut self, class: KeyClass, at: Duration) {
        if class == KeyClass::Oversized {
            self.oversized.retry_by(at);
        }
        for (_, key) in self.ranks.get(&class).cloned().unwrap_or_default() {
            self.retry_by(&key, at);
        }
    }

    /// The broker has accepted a message that was deferred on suspicion. So the other suspicions may be
    /// wrong too, and are tested now.
    pub(crate) fn retry_suspected(&mut self, now: Duration) {
        self.next_closing_retry = now;
        self.oversized.retry_by(now);
        if let Some(next) = self.first(KeyClass::Closing) {
            self.retry_by(&next.key, now);
        }
    }

    /// Forgets the [`KeyClass::Empty`] keys whose time is over.
    pub(crate) fn expire(&mut self, now: Duration) {
        while let Some(empty) = self.first(KeyClass::Empty).filter(|empty| empty.at <= now) {
            self.set_gate(&empty.key, KeyGate::Open);
        }
    }

    /// Changes the state of a key, and updates its place in `ranks` and `refills`. A key that no
    /// longer waits is removed.
    fn update<T>(&mut self, key: &Topic, change: impl FnOnce(&mut KeyQueue) -> T) -> T {
        let queue = self.keys.entry(key.clone()).or_insert_with(|| {
            self.key_bytes += key_bytes(key);
            KeyQueue::default()
        });
        let refill = queue.refill_from();
        let result = change(queue);
        if refill != queue.refill_from() {
            if let Some(start) = refill {
                self.refills.remove(&(start, key.clone()));
            }
            let start = queue.refill_from();
            self.refills.extend(start.map(|start| (start, key.clone())));
        }
        let turn = queue.next_rank();
        let before = std::mem::replace(&mut queue.turn, turn);
        if before != turn {
            if let Some((class, rank)) = before {
                self.ranks
                    .entry(class)
                    .or_default()
                    .remove(&(rank, key.clone()));
            }
            if let Some((class, rank)) = turn {
                self.ranks
                    .entry(class)
                    .or_default()
                    .insert((rank, key.clone()));
            }
        }
        if turn.is_none() && queue.is_empty() && !matches!(queue.gate, KeyGate::Answer(_)) {
            self.keys.remove(key);
            self.key_bytes -= key_bytes(key);
            if self.keys.capacity() > 4 * self.keys.len().max(4) {
                self.keys.shrink_to_fit();
            }
        }
        result
    }
}

// === impl KeyQueue ===

impl KeyQueue {
    fn is_empty(&self) -> bool {
        self.deferred.is_empty() && self.queued.is_empty() && self.spilled.is_none()
    }

    /// Whether no spilled message is older than the one at `position`.
    fn is_before_spilled(&self, position: SendOrder) -> bool {
        let spilled = self.spilled.as_ref();
        spilled.is_none_or(|range| position < SendOrder::Stored(*range.start()))
    }

    /// The start of the spilled range, if it has to be read.
    fn refill_from(&self) -> Option<Seq> {
        let start = *self.spilled.as_ref()?.start();
        let mut parked = self.queued.range(..SendOrder::Stored(start));
        parked.nth(REFILL_BELOW - 1).is_none().then_some(start)
    }

    fn defers(&self) -> Option<KeyRefusal> {
        self.refusal.filter(|_| self.gate != KeyGate::Open)
    }

    fn next_rank(&self) -> Option<(KeyClass, Rank)> {
        let turn = |class, priority, at, position| {
            Some((
                class,
                Rank {
                    priority,
                    at,
                    position,
                },
            ))
        };
        let is_next = |position: &SendOrder| self.is_before_spilled(*position);
        let queued = self.queued.keys().next().copied().filter(is_next);
        if let Some(stored @ SendOrder::Stored(_)) = queued
            && self.defers().is_some()
        {
            // The key is refused, so this message has to be deferred too. That needs no offer, so
            // it is due at once, whatever the gate is.
            return turn(KeyClass::Safe, 0, Duration::ZERO, stored);
        }
        let deferred = match self.deferred.first_key_value() {
            Some((_, false)) => return None,
            first => first.map(|(seq, _)| SendOrder::Stored(*seq)),
        };
        let first = deferred.filter(is_next).into_iter().chain(queued).min();
        let closes = self.refusal.is_some_and(|refusal| refusal.closes);
        match (self.gate, &self.evidence) {
            (KeyGate::Answer(_), _) => None,
            (KeyGate::Open | KeyGate::GiveUp(_), _) => {
                turn(KeyClass::Safe, 0, Duration::ZERO, first?)
            }
            (KeyGate::Untried, _) => {
                // Probe the key with the most parked messages first, because a success releases all
                // of them.
                let priority = self.queued.len().leading_zeros().into();
                turn(KeyClass::Untried, priority, Duration::ZERO, first?)
            }
            (KeyGate::Until(at), _) if closes => match first {
                Some(first) => turn(KeyClass::Closing, 0, at, first),
                None => turn(KeyClass::Empty, 0, at, SendOrder::Memory(0)),
            },
            (KeyGate::Until(at), Some(evidence)) => {
                turn(KeyClass::Suspect, evidence.priority(), at, first?)
            }
            (KeyGate::Until(at), None) => turn(KeyClass::Safe, 0, at, first?),
        }
    }
}
