//! The newest stored entry of each key, and the entries that are replaced.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

use bridge_core::{Seq, StoredMessage, View};

use crate::delivery::lane::LaneConfig;
use crate::delivery::order::LaneEntries;
use crate::memory::PoolShare;
use crate::{KeepPolicy, ReplacementKey};

/// The memory for a key, without its text.
const KEY_BYTES: u64 = 200;

/// The index of one lane.
#[derive(Debug)]
pub(in crate::delivery::lane) struct NewestEntries {
    by_key: HashMap<ReplacementKey, KeyState>,
    /// The keys that have kept the place of a replaced entry, by that place.
    places: BTreeMap<Seq, ReplacementKey>,
    /// The replaced entries that the store still has.
    replaced: BTreeSet<Seq>,
    /// Those of them that the lane has not tried to drop yet. One that is in flight has to wait.
    to_drop: BTreeSet<Seq>,
    /// The entries that are deferred, and not in the queue.
    deferred: BTreeSet<Seq>,
    /// Set while the store may have entries that are not known here.
    scan: Option<QueueScan>,
    memory: PoolShare,
    bytes: u64,
    /// Whether a key has found no memory. Its messages are not replaced.
    is_full: bool,
}

/// A stored message.
#[derive(Debug, Clone, Copy)]
pub(super) struct QueuedEntry {
    pub(super) seq: Seq,
    pub(super) size: u64,
}

#[derive(Debug, Default)]
struct KeyState {
    /// `None` from the moment at which a message that is not stored has replaced the entry.
    newest: Option<QueuedEntry>,
    /// The number of the entry with which the key began to wait, if that was replaced.
    place: Option<Seq>,
}

/// Reads the deferred messages, and then the queue.
#[derive(Debug)]
struct QueueScan {
    view: View,
    read_to: Option<Seq>,
    /// The first entry that was stored during the scan. All later ones are known too.
    known_from: Option<Seq>,
}

impl QueuedEntry {
    pub(super) fn of(seq: Seq, stored: &StoredMessage) -> Self {
        let size = stored.message.size();
        Self { seq, size }
    }
}

impl NewestEntries {
    /// `None` if the binding keeps all messages.
    pub(in crate::delivery::lane) fn of(config: &LaneConfig) -> Option<Self> {
        (config.spec.queue.keep == KeepPolicy::Newest).then(|| Self {
            by_key: HashMap::new(),
            places: BTreeMap::new(),
            replaced: BTreeSet::new(),
            to_drop: BTreeSet::new(),
            deferred: BTreeSet::new(),
            scan: Some(QueueScan {
                view: View::Deferred,
                read_to: None,
                known_from: None,
            }),
            memory: PoolShare::new(&config.memory.keys, Arc::default()),
            bytes: 0,
            is_full: false,
        })
    }

    pub(in crate::delivery::lane) const fn is_full(&self) -> bool {
        self.is_full
    }

    // === keys ===

    /// Adds an entry of `view`. Of two entries with one key, the older one is replaced. `keeps_place` says
    /// whether the key keeps the place of that one.
    pub(super) fn add(
        &mut self,
        key: ReplacementKey,
        entry: QueuedEntry,
        view: View,
        keeps_place: impl FnOnce(Seq) -> bool,
    ) {
        if view == View::Deferred {
            self.deferred.insert(entry.seq);
        }
        if self.is_replaced(&key, entry.seq) {
            self.replaced.insert(entry.seq);
            self.to_drop.insert(entry.seq);
            return;
        }
        if !self.by_key.contains_key(&key) {
            let bytes = self.bytes + memory_of(&key);
            if bytes > self.memory.fair() || !self.memory.reserve(bytes) {
                self.is_full = true;
                return;
            }
            self.bytes = bytes;
        }
        let older = self.newest_of(&key).map(|it| it.seq);
        if let Some(older) = older.filter(|it| *it != entry.seq) {
            self.replace_entry(&key, older, keeps_place(older));
        }
        self.by_key.entry(key).or_default().newest = Some(entry);
    }

    /// A message that is not stored replaces the entry `seq`, and takes its place.
    pub(super) fn replace(&mut self, key: &ReplacementKey, seq: Seq) {
        self.replace_entry(key, seq, true);
    }

    fn replace_entry(&mut self, key: &ReplacementKey, seq: Seq, keeps_place: bool) {
        self.replaced.insert(seq);
        self.to_drop.insert(seq);
        let Some(state) = self.by_key.get_mut(key) else {
            return;
        };
        state.newest = None;
        if keeps_place && state.place.is_none() {
            state.place = Some(seq);
            self.places.insert(seq, key.clone());
        }
    }

    /// Forgets a message that leaves the lane. `seq` is `None` if it was never stored.
    pub(super) fn remove(&mut self, key: &ReplacementKey, seq: Option<Seq>) {
        if let Some(seq) = &seq {
            self.replaced.remove(seq);
            self.to_drop.remove(seq);
            self.deferred.remove(seq);
        }
        if (self.by_key.get(key)).is_some_and(|it| it.newest.map(|it| it.seq) == seq) {
            self.end_wait(key);
            self.by_key.remove(key);
            self.bytes -= memory_of(key);
            self.memory.set_used(self.bytes);
            self.by_key.shrink_to(4 * self.by_key.len() + 16);
            self.is_full &= !self.by_key.is_empty();
        }
    }

    pub(super) fn newest_of(&self, key: &ReplacementKey) -> Option<QueuedEntry> {
        self.by_key.get(key)?.newest
    }

    pub(super) fn is_replaced(&self, key: &ReplacementKey, seq: Seq) -> bool {
        self.replaced.contains(&seq) || self.newest_of(key).is_some_and(|it| it.seq > seq)
    }

    pub(super) fn view_of(&self, seq: Seq) -> View {
        if self.deferred.contains(&seq) {
            View::Deferred
        } else {
            View::Queue
        }
    }

    // === places ===

    /// The earliest place that a key has kept, and the entry that is sent there. If a topic has a retained
    /// message and another one, the older of them goes first, unless it is in flight already.
    pub(super) fn longest_waiting(&self, entries: &LaneEntries) -> Option<(Seq, Seq)> {
        self.places.iter().find_map(|(place, key)| {
            let own = self.newest_of(key)?.seq;
            let other = self.newest_of(&key.with_other_flag()).map(|it| it.seq);
            let other = other.filter(|it| *it < own && !entries.is_in_flight(*it));
            Some((*place, other.unwrap_or(own)))
        })
    }

    /// The entry for this place cannot pass the queue.
    pub(super) fn give_up_place(&mut self, place: Seq) {
        if let Some(key) = self.places.get(&place).cloned() {
            self.end_wait(&key);
        }
    }

    /// A key has had its turn.
    pub(super) fn end_wait(&mut self, key: &ReplacementKey) {
        if let Some(place) = self.by_key.get_mut(key).and_then(|it| it.place.take()) {
            self.places.remove(&place);
        }
    }

    // === dropping ===

    /// The oldest entry to drop, and how many there are.
    pub(super) fn next_to_drop(&self) -> Option<(Seq, usize)> {
        Some((*self.to_drop.first()?, self.to_drop.len()))
    }

    /// The store has finished deferring an entry, so the lane can drop it now if it is replaced.
    pub(in crate::delivery::lane) fn deferral_saved(&mut self, seq: Seq) {
        self.to_drop.extend(self.replaced.get(&seq));
    }

    pub(super) fn take_to_drop(&mut self, seq: Seq) {
        self.to_drop.remove(&seq);
    }

    /// A read of `view` has returned all entries behind `after`, up to `last`. If one of them cannot be
    /// dropped now, it is dropped when its turn comes.
    pub(super) fn was_read(&mut self, view: View, after: Option<Seq>, last: Option<Seq>) {
        let read = (
            after.map_or(Unbounded, Excluded),
            last.map_or(Unbounded, Included),
        );
        let is_in_view = |seq: &Seq| self.deferred.contains(seq) == (view == View::Deferred);
        self.to_drop.extract_if(read, is_in_view).for_each(drop);
    }

    // === the entries of an earlier run ===

    pub(in crate::delivery::lane) const fn is_scanning(&self) -> bool {
        self.scan.is_some()
    }

    /// During the scan: the view and the entry behind which it goes on.
    pub(super) fn scanned_to(&self) -> Option<(View, Option<Seq>)> {
        self.scan.as_ref().map(|scan| (scan.view, scan.read_to))
    }

    /// The scan has read up to `last`; `None` if the view had no more entries.
    pub(super) fn scanned(&mut self, last: Option<Seq>) {
        self.scan.take_if(|scan| {
            scan.read_to = last;
            if scan.view == View::Queue {
                return last.is_none() || scan.known_from.is_some_and(|first| last >= Some(first));
            }
            if last.is_none() {
                scan.view = View::Queue;
            }
            false
        });
    }

    /// The lane has stored a message at the end of the queue.
    pub(in crate::delivery::lane) fn appended(&mut self, seq: Seq) {
        if let Some(scan) = &mut self.scan {
            scan.known_from.get_or_insert(seq);
        }
    }
}

fn memory_of(key: &ReplacementKey) -> u64 {
    KEY_BYTES + key.key.len() as u64
}
