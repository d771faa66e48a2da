//! The messages that a lane has in memory, with an ordered index for each state.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included};
use std::time::Duration;

use bridge_core::{Message, MessageId, QoS, Quantity, Seq, Topic};
use slab::Slab;

use super::deferrals::Deferrals;
use super::entry::{DeliveryState, EntryOrigin, LaneEntry, SendOrder, StorageState};
use super::ordered::OrderedMap;

/// Identifies an entry while it is in the lane. An entry is not removed while the destination or
/// the store still has to answer for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EntryHandle(usize);

/// A set of entries that is indexed. [`Membership::of`] says which entries are in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EntryGroup {
    /// Only in memory, and could be written to the queue.
    Unwritten,
    Writing,
    Stored,
    /// Waiting, and stored.
    Prefetched,
    /// Waiting, and not stored.
    Arrived,
    /// Waiting, and sent before the queue.
    LiveFirst,
    Parked,
    InFlight,
    /// Deferred and in flight, unless it is a probe. The queue waits for these (I08).
    Retrying,
    Retained,
    Done,
    /// The store can be asked to write the dead letter.
    GivenUp,
    /// The store moves the entry to the dead letters. Its usage may not count the dead letter yet.
    DeadLetterMove,
}

const GROUPS: usize = EntryGroup::DeadLetterMove as usize + 1;

/// The entries of a lane.
#[derive(Debug, Default)]
pub(crate) struct LaneEntries {
    all: Slab<LaneEntry>,
    index: EntryIndex,
    arrivals: u64,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct EntryIndex {
    /// The members of each group, and their bytes.
    groups: [(OrderedMap<EntryHandle>, u64); GROUPS],
    /// The entries that were offered as retained messages.
    retained: BTreeMap<(Topic, SendOrder), EntryHandle>,
    writing: BTreeSet<MessageId>,
}

/// Everything that the index knows about an entry.
#[derive(Debug, Clone, Copy)]
struct Membership {
    /// One bit for each group, and [`Self::RETAIN_OFFERED`].
    bits: u16,
    position: SendOrder,
    size: u64,
}

// === impl EntryHandle ===

impl EntryHandle {
    /// The handle as the tag of a [`Reply`](bridge_core::Reply).
    pub(crate) const fn tag(self) -> usize {
        self.0
    }

    pub(crate) const fn of_tag(tag: usize) -> Self {
        Self(tag)
    }
}

// === impl LaneEntries ===

impl LaneEntries {
    /// The number for a message that has just arrived.
    pub(crate) const fn next_number(&mut self) -> u64 {
        self.arrivals += 1;
        self.arrivals
    }

    pub(crate) fn insert(&mut self, entry: LaneEntry) -> EntryHandle {
        let handle = EntryHandle(self.all.vacant_key());
        self.index.add(handle, &entry, Membership::of(&entry));
        self.all.insert(entry);
        handle
    }

    pub(crate) fn remove(&mut self, handle: EntryHandle) -> Option<LaneEntry> {
        let entry = self.all.try_remove(handle.0)?;
        self.index.remove(&entry, Membership::of(&entry));
        Some(entry)
    }

    /// Changes an entry, but neither its message nor its topic.
    pub(crate) fn update<T>(
        &mut self,
        handle: EntryHandle,
        change: impl FnOnce(&mut LaneEntry) -> T,
    ) -> Option<T> {
        let entry = self.all.get_mut(handle.0)?;
        let mut before = Membership::of(entry);
        let result = change(entry);
        let mut after = Membership::of(entry);
        if (before.position, before.size) == (after.position, after.size) {
            (before.bits, after.bits) = (before.bits & !after.bits, after.bits & !before.bits);
        }
        self.index.remove(entry, before);
        self.index.add(handle, entry, after);
        Some(result)
    }

    pub(crate) fn set_delivery(&mut self, handle: EntryHandle, delivery: DeliveryState) {
        self.update(handle, |entry| entry.delivery = delivery);
    }

    /// Changes all entries, and keeps those for which `change` returns true. Their handles stay valid.
    pub(crate) fn retain(&mut self, mut change: impl FnMut(&mut LaneEntry) -> bool) {
        self.all.retain(|_, entry| change(entry));
        self.index = self.build_index();
    }

    /// Frees the unused capacity after a burst, if more than `capacity` entries are allocated.
    pub(crate) fn shrink(&mut self, capacity: usize) {
        if self.all.capacity() > capacity.max(4 * self.all.len()).max(16) {
            self.all.shrink_to_fit();
        }
    }

    fn build_index(&self) -> EntryIndex {
        let mut index = EntryIndex::default();
        for (key, entry) in &self.all {
            index.add(EntryHandle(key), entry, Membership::of(entry));
        }
        index
    }

    pub(crate) fn get(&self, handle: EntryHandle) -> Option<&LaneEntry> {
        self.all.get(handle.0)
    }

    /// All entries, in no particular order.
    pub(crate) fn all(&self) -> impl Iterator<Item = &LaneEntry> + Clone {
        self.all.iter().map(|(_, entry)| entry)
    }

    /// The members of a group, the oldest first.
    pub(crate) fn of(
        &self,
        group: EntryGroup,
    ) -> impl DoubleEndedIterator<Item = (EntryHandle, &LaneEntry)> {
        let handles = self.group(group).0.values();
        handles.filter_map(|handle| Some((*handle, self.get(*handle)?)))
    }

    /// The oldest member of a group.
    pub(crate) fn first(&self, group: EntryGroup) -> Option<(EntryHandle, &LaneEntry)> {
        let handle = self.group(group).0.first()?;
        Some((*handle, self.get(*handle)?))
    }

    /// The oldest entry that waits for its turn or is in flight.
    pub(crate) fn oldest_active(&self) -> Option<&LaneEntry> {
        let groups = [
            EntryGroup::InFlight,
            EntryGroup::Prefetched,
            EntryGroup::LiveFirst,
            EntryGroup::Arrived,
        ];
        let firsts = groups.into_iter().filter_map(|group| self.first(group));
        firsts
            .map(|(_, entry)| entry)
            .min_by_key(|entry| entry.position())
    }

    /// When the oldest message in flight was offered.
    pub(crate) fn oldest_offer(&self) -> Option<Duration> {
        let (_, entry) = self.first(EntryGroup::InFlight)?;
        entry.offer().map(|offer| offer.at)
    }

    /// The oldest message that is only in memory and waits for an offer.
    pub(crate) fn first_unsent(&self) -> Option<(EntryHandle, &LaneEntry)> {
        let mut unwritten = self.of(EntryGroup::Unwritten);
        unwritten.find(|(_, entry)| entry.is_unsent())
    }

    /// Whether a stored message was sent and has no answer yet.
    pub(crate) fn is_in_flight(&self, seq: Seq) -> bool {
        (self.find(EntryGroup::InFlight, SendOrder::Stored(seq))).is_some()
    }

    pub(crate) fn find(&self, group: EntryGroup, position: SendOrder) -> Option<EntryHandle> {
        self.group(group).0.get(position).copied()
    }

    pub(crate) fn find_stored(&self, seq: Seq) -> Option<EntryHandle> {
        self.find(EntryGroup::Stored, SendOrder::Stored(seq))
    }

    pub(crate) fn quantity(&self, group: EntryGroup) -> Quantity {
        let (members, bytes) = self.group(group);
        Quantity {
            entries: members.len() as u64,
            bytes: *bytes,
        }
    }

    pub(crate) fn has(&self, group: EntryGroup) -> bool {
        !self.group(group).0.is_empty()
    }

    /// Whether the store has every entry.
    pub(crate) fn are_all_stored(&self) -> bool {
        self.all.len() == self.group(EntryGroup::Stored).0.len()
    }

    /// Whether the store has not answered the write of this message yet.
    pub(crate) fn is_writing(&self, id: MessageId) -> bool {
        self.index.writing.contains(&id)
    }

    /// The waiting entries that have the same key as the entry `handle` and are older.
    pub(crate) fn older_waiting(&self, handle: EntryHandle) -> Vec<EntryHandle> {
        // A message that was sent before the queue (`live_first`) does not wait for older messages.
        let Some(entry) = self.get(handle).filter(|entry| !entry.live_first) else {
            return Vec::new();
        };
        let older = |group| {
            self.of(group)
                .take_while(|(_, older)| older.position() < entry.position())
        };
        older(EntryGroup::Prefetched)
            .chain(older(EntryGroup::Arrived))
            .filter_map(|(handle, older)| (older.key() == entry.key()).then_some(handle))
            .collect()
    }

    /// The older entries with the key of `entry` that were offered as retained messages.
    pub(crate) fn older_retained(
        &self,
        entry: &LaneEntry,
    ) -> impl DoubleEndedIterator<Item = (EntryHandle, &LaneEntry)> {
        let oldest = (entry.key().clone(), SendOrder::Stored(Seq::new(0)));
        let older = self
            .index
            .retained
            .range(oldest..(entry.key().clone(), entry.position()));
        older.filter_map(|(_, handle)| Some((*handle, self.get(*handle)?)))
    }

    /// Like [`Self::older_retained`], for the newer entries.
    fn newer_retained(&self, entry: &LaneEntry) -> impl Iterator<Item = (EntryHandle, &LaneEntry)> {
        let newest = (entry.key().clone(), SendOrder::Memory(u64::MAX));
        let newer = self.index.retained.range((
            Excluded((entry.key().clone(), entry.position())),
            Included(newest),
        ));
        newer.filter_map(|(_, handle)| Some((*handle, self.get(*handle)?)))
    }

    /// The retained message of the same key, in flight, whose answer `entry` has to wait for. There
    /// are three cases. If the other message is newer, `entry` must not replace it at the broker.
    /// If it is older and has QoS 2, the broker may retain it only at the end of the exchange, so
    /// it could replace `entry`. If `entry` was redriven or adopted, an earlier entry may be the newer one.
    pub(crate) fn competing_value(
        &self,
        entry: &LaneEntry,
        message: &Message,
    ) -> Option<EntryHandle> {
        if !message.retain {
            return None;
        }
        let newer = self
            .newer_retained(entry)
            .find_map(|(handle, newer)| newer.offer().map(|_| handle));
        let is_redriven = entry.message.cause.is_some();
        if newer.is_some() {
            return newer;
        }
        let mut older = self.older_retained(entry).rev();
        let (handle, older, offer) =
            older.find_map(|(handle, older)| Some((handle, older, older.offer()?)))?;
        let is_late = is_redriven || entry.message.received < older.message.received;
        // Only the PUBREL of a stored message of QoS 2 waits for the store, so that of another one could pass it.
        let is_stored_qos2 =
            |it: &LaneEntry| it.seq().is_some() && it.message.message.qos == QoS::ExactlyOnce;
        let may_pass =
            message.qos != QoS::ExactlyOnce || (is_stored_qos2(older) && !is_stored_qos2(entry));
        (is_late || (offer.exactly_once && may_pass)).then_some(handle)
    }

    /// Whether an older retained message with the key of `entry` could be sent again after a crash,
    /// and replace `entry` at the broker.
    pub(crate) fn has_older_value(&self, entry: &LaneEntry, deferrals: &Deferrals) -> bool {
        deferrals.is_pending(entry.key(), None) || self.older_retained(entry).next().is_some()
    }

    /// Whether the destination has retained a message of the key of `entry` that was received later.
    pub(crate) fn has_newer_value(&self, entry: &LaneEntry) -> bool {
        let mut others = self.older_retained(entry).chain(self.newer_retained(entry));
        others.any(|(_, other)| {
            matches!(other.delivery, DeliveryState::Retained)
                && other.message.received > entry.message.received
        })
    }

    #[expect(
        clippy::indexing_slicing,
        reason = "there is an element for each group"
    )]
    const fn group(&self, group: EntryGroup) -> &(OrderedMap<EntryHandle>, u64) {
        &self.index.groups[group as usize]
    }

    /// The index that is updated step by step has to equal one that is built anew.
    #[cfg(test)]
    pub(crate) fn assert_consistent(&self) {
        assert_eq!(self.build_index(), self.index);
    }
}

// === impl EntryIndex ===

impl EntryIndex {
    fn add(&mut self, handle: EntryHandle, entry: &LaneEntry, to: Membership) {
        for bit in to.bits() {
            if let Some((members, bytes)) = self.groups.get_mut(bit) {
                members.insert(to.position, handle);
                *bytes += to.size;
            }
            if bit == EntryGroup::Writing as usize {
                self.writing.insert(entry.message.id);
            } else if bit == Membership::RETAIN_OFFERED {
                self.retained
                    .insert((entry.key().clone(), to.position), handle);
            }
        }
    }

    fn remove(&mut self, entry: &LaneEntry, from: Membership) {
        for bit in from.bits() {
            if let Some((members, bytes)) = self.groups.get_mut(bit) {
                members.remove(from.position);
                *bytes = bytes.saturating_sub(from.size);
            }
            if bit == EntryGroup::Writing as usize {
                self.writing.remove(&entry.message.id);
            } else if bit == Membership::RETAIN_OFFERED {
                self.retained.remove(&(entry.key().clone(), from.position));
            }
        }
    }
}

// === impl Membership ===

impl Membership {
    const RETAIN_OFFERED: usize = GROUPS;

    fn of(entry: &LaneEntry) -> Self {
        use DeliveryState::{Done, GivenUp, InFlight, Parked, Retained, Waiting};
        let bit = |group: EntryGroup| 1 << group as u16;
        let storage = match (entry.storage, &entry.delivery) {
            (StorageState::Memory(_), GivenUp { .. }) => 0,
            (StorageState::Memory(_), InFlight(offer)) if offer.unstorable => 0,
            (StorageState::Memory(_), _) => bit(EntryGroup::Unwritten),
            (StorageState::Writing(_), _) => bit(EntryGroup::Writing),
            (StorageState::Stored(_), _) => bit(EntryGroup::Stored),
        };
        let deferred = entry.origin == EntryOrigin::Deferred;
        let delivery = match (&entry.delivery, entry.storage) {
            (Waiting, _) if entry.origin == EntryOrigin::Operator => 0,
            (Waiting, _) if entry.live_first => bit(EntryGroup::LiveFirst),
            (Waiting, StorageState::Stored(_)) => bit(EntryGroup::Prefetched),
            (Waiting, _) => bit(EntryGroup::Arrived),
            (Parked, _) => bit(EntryGroup::Parked),
            (InFlight(offer), _) if deferred && !offer.kind.is_probe() => {
                bit(EntryGroup::InFlight) | bit(EntryGroup::Retrying)
            }
            (InFlight(_), _) => bit(EntryGroup::InFlight),
            (Retained, _) => bit(EntryGroup::Retained),
            (Done, _) => bit(EntryGroup::Done),
            (
                GivenUp {
                    requested: false, ..
                },
                StorageState::Memory(_) | StorageState::Stored(_),
            ) => bit(EntryGroup::GivenUp),
            (GivenUp { .. }, StorageState::Stored(_)) => bit(EntryGroup::DeadLetterMove),
            (GivenUp { .. }, _) => 0,
        };
        Self {
            bits: storage | delivery | u16::from(entry.retain.offered) << Self::RETAIN_OFFERED,
            position: entry.position(),
            size: entry.size(),
        }
    }

    /// The numbers of the bits that are set.
    fn bits(self) -> impl Iterator<Item = usize> {
        let mut bits = self.bits;
        std::iter::from_fn(move || {
            let lowest = bits.trailing_zeros() as usize;
            bits &= bits.checked_sub(1)?;
            Some(lowest)
        })
    }
}
