//! Keeps only the newest waiting message of each key, with `queue.keep: newest`.
//!
//! A message replaces the older one when it is stored or delivered, or when it needs the room of that one.
//! The lane remembers only the number of the newest entry of each key. A replaced message is read once more,
//! for the trail.

mod index;

use bridge_core::{Quantity, Seq, StoredEntry, StoredMessage, View};
use bridge_trail::DropPolicy;

pub(super) use self::index::NewestEntries;
use self::index::QueuedEntry;
use super::prefetcher::{READ_AHEAD, ReadPurpose, before};
use super::{Lane, UsageFn};
use crate::ReplacementKey;
use crate::delivery::order::{DeliveryState, EntryGroup, EntryHandle, LaneEntry, Offer};

impl Lane {
    /// The key of a message, if it replaces others.
    fn replacement_key(&self, message: &StoredMessage) -> Option<ReplacementKey> {
        self.newest.as_ref()?;
        (self.config.spec).replacement_key(message, &self.config.key.route)
    }

    /// The index, with the key of an entry, and its number if it is stored.
    fn indexed(
        &mut self,
        handle: EntryHandle,
    ) -> Option<(&mut NewestEntries, ReplacementKey, Option<Seq>)> {
        let entry = self.entries.get(handle)?;
        let (key, seq) = (self.replacement_key(&entry.message)?, entry.seq());
        Some((self.newest.as_mut()?, key, seq))
    }

    /// A stored message waits, for the first time or again. It replaces an older one, or is replaced.
    pub(super) fn note_waiting(&mut self, handle: EntryHandle, view: View) {
        let Some((seq, message)) =
            (self.entries.get(handle)).and_then(|it| Some((it.seq()?, &it.message)))
        else {
            return;
        };
        let (key, can_send) = (self.replacement_key(message), self.can_send());
        let Some((newest, key)) = self.newest.as_mut().zip(key) else {
            return;
        };
        let other = newest.newest_of(&key.with_other_flag());
        // Only a key that waits for a slow destination needs its place. After an outage, the queue
        // keeps the order of arrival.
        let keeps_place = |older| can_send && !self.entries.is_in_flight(older);
        newest.add(key, QueuedEntry::of(seq, message), view, keeps_place);
        // While this message was in flight, a newer one of its topic was allowed to pass the queue.
        let newer = other.filter(|it| it.seq > seq);
        if let Some(newer) = newer.and_then(|it| self.entries.find_stored(it.seq)) {
            self.entries.update(newer, |entry| entry.live_first = false);
        }
    }

    /// The turn of an entry has come. Returns whether it is replaced.
    pub(super) fn takes_turn_or_is_replaced(&mut self, handle: EntryHandle) -> bool {
        let Some((newest, key, Some(seq))) = self.indexed(handle) else {
            return false;
        };
        let is_replaced = newest.is_replaced(&key, seq);
        if !is_replaced {
            newest.end_wait(&key);
        }
        is_replaced
    }

    /// The destination has accepted an entry. It may have passed a deferred one of its key.
    pub(super) fn note_accepted(&mut self, handle: EntryHandle, offer: &Offer) {
        // Messages are stored in their order. So each stored one is older, unless the store refused this one.
        if !offer.unstorable
            && let Some((newest, key, None)) = self.indexed(handle)
            && let Some(older) = newest.newest_of(&key)
        {
            newest.replace(&key, older.seq);
        }
    }

    /// An entry leaves the queue or the deferred messages.
    pub(super) fn note_leaving(&mut self, handle: EntryHandle) {
        if let Some((newest, key, seq)) = self.indexed(handle) {
            newest.remove(&key, seq);
        }
    }

    /// The queue has no room for the message `new`. If that of the older message is enough, the older one
    /// is replaced now. Returns whether room may be about to become free.
    pub(super) fn replace_for_room(&mut self, new: EntryHandle, usage: UsageFn<'_>) -> bool {
        let Some(entry) = self
            .entries
            .get(new)
            .filter(|_| !self.lifecycle.is_stopping())
        else {
            return false;
        };
        let key = self.replacement_key(&entry.message);
        let older = key
            .as_ref()
            .and_then(|key| self.newest.as_ref()?.newest_of(key));
        let older = older.filter(|older| {
            let stored = self.entries.find_stored(older.seq);
            let bounds = self.bounds(usage()).without(older.size);
            stored.is_none_or(|it| self.entries.get(it).is_some_and(LaneEntry::is_unsent))
                && bounds.fit_queue(Quantity::default(), entry.size())
        });
        let Some(newest) = &mut self.newest else {
            return false;
        };
        if let Some((key, older)) =
            key.zip(older.filter(|it| newest.view_of(it.seq) == View::Queue))
        {
            newest.replace(&key, older.seq);
        }
        // The older message may be among those that are being written.
        newest.is_scanning()
            || newest.next_to_drop().is_some()
            || self.entries.has(EntryGroup::Writing)
    }

    /// Drops the replaced messages, and lets the key that has waited longest go next. May begin a read for
    /// that.
    pub(super) fn review_newest(&mut self) {
        if self.newest.is_none() || self.lifecycle.is_stopping() || self.lifecycle.is_restarting() {
            return;
        }
        let read = self
            .drop_replaced()
            .or_else(|| self.advance_longest_waiting());
        // The store has to learn of the dropped messages first, or the read would return them.
        if let Some(purpose) = read.filter(|_| self.effects.is_empty()) {
            let read = self.begin_read(purpose);
            self.effects.extend(read);
        }
    }

    /// Returns the read that is needed to go on.
    fn drop_replaced(&mut self) -> Option<ReadPurpose> {
        loop {
            let newest = self.newest.as_mut()?;
            let Some((seq, count)) = newest.next_to_drop() else {
                let (view, after) = newest.scanned_to()?;
                return Some(ReadPurpose::Newest(view, after, READ_AHEAD));
            };
            let Some(handle) = self.entries.find_stored(seq) else {
                return Some(ReadPurpose::Newest(newest.view_of(seq), before(seq), count));
            };
            newest.take_to_drop(seq);
            self.drop_if_waiting(handle);
        }
    }

    fn drop_if_waiting(&mut self, handle: EntryHandle) {
        let delivery = self.entries.get(handle).map(|entry| &entry.delivery);
        if matches!(
            delivery,
            Some(DeliveryState::Waiting | DeliveryState::Parked)
        ) && self.may_drop(handle, DropPolicy::Replaced)
        {
            self.drop_message(handle, DropPolicy::Replaced);
        }
    }

    /// Lets the newest message of a key pass the queue, if the place of a message that it has replaced is
    /// reached. Otherwise a key that changes faster than the queue moves would never be sent.
    fn advance_longest_waiting(&mut self) -> Option<ReadPurpose> {
        let (place, seq) = self.newest.as_ref()?.longest_waiting(&self.entries)?;
        let next = self.entries.first(EntryGroup::Prefetched);
        if !self.can_send()
            || self.entries.has(EntryGroup::LiveFirst)
            || next.is_some_and(|(_, entry)| entry.seq() < Some(place))
        {
            return None;
        }
        let Some(handle) = self.entries.find_stored(seq) else {
            return Some(ReadPurpose::Newest(View::Queue, before(seq), 1));
        };
        let waits = self.entries.update(handle, |entry| {
            entry.live_first = matches!(entry.delivery, DeliveryState::Waiting);
            entry.live_first
        });
        if waits != Some(true) {
            self.newest.as_mut()?.give_up_place(place);
        }
        None
    }

    /// Processes a [`ReadPurpose::Newest`]: the entries behind `after`, up to `last`.
    pub(super) fn read_newest(
        &mut self,
        view: View,
        after: Option<Seq>,
        page: Vec<StoredEntry>,
        last: Option<Seq>,
    ) {
        let keyed = |entry: StoredEntry| {
            let message = entry.message.ok()?;
            Some((
                entry.seq,
                self.replacement_key(&message)?,
                message,
                entry.deferred,
            ))
        };
        let page: Vec<_> = page.into_iter().filter_map(keyed).collect();
        let Some(newest) = &mut self.newest else {
            return;
        };
        if newest.scanned_to() == Some((view, after)) {
            for (seq, key, message, _) in &page {
                newest.add(key.clone(), QueuedEntry::of(*seq, message), view, |_| false);
            }
            newest.scanned(last);
        }
        let longest = newest.longest_waiting(&self.entries);
        let longest = longest.filter(|(_, seq)| {
            view == View::Queue && before(*seq) == after && self.entries.find_stored(*seq).is_none()
        });
        let next = longest.map(|(_, seq)| seq);
        let is_wanted =
            |(seq, key, ..): &(_, _, _, _)| newest.is_replaced(key, *seq) || next == Some(*seq);
        let wanted: Vec<_> = page.into_iter().filter(is_wanted).collect();
        newest.was_read(view, after, last);
        for (seq, _, message, deferred) in wanted {
            if next == Some(seq) {
                self.prefetched(seq, message);
            } else if self.must_finish(seq, &message) {
                // It stays in the queue, and is read again when its turn comes.
                self.reporter.must_finish(DropPolicy::Replaced, &self.time);
            } else if let Some(handle) = self.load_waiting(seq, &message, deferred.as_ref()) {
                self.drop_if_waiting(handle);
            }
        }
        // The message is parked, damaged or gone.
        if let Some((place, _)) =
            longest.filter(|(_, seq)| self.entries.find_stored(*seq).is_none())
            && let Some(newest) = &mut self.newest
        {
            newest.give_up_place(place);
        }
    }
}
