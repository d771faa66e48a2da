//! The durable state of the steps of one route, with its timers, and the records that it is stored in.
//!
//! A record is one byte for its version, and then any number of changes:
//!
//! | field | encoding |
//! |---|---|
//! | key: the name of the step, NUL, and the key of the step; or NUL, the number of a result, and `p` while it is postponed | length u32, bytes |
//! | topic; empty if the key is deleted, and then nothing follows | length u32, bytes |
//! | value | length u32, bytes |
//! | when its timer expires on the clock of the table, in milliseconds plus one; 0 without a timer | varint |
//!
//! Two kinds of key are no entries. The key [`CLOCK`] has the time of that clock in place of a timer. The key
//! [`SEEN`] with the name of a step has further digests of messages for that step, eight bytes each.
//! A key behind [`DELTA`] has the [difference](delta) to its value before.

mod delta;
mod seen;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::codec::{ByteReader, DecodeError, put_long, put_varint};
use bridge_core::{Bytes, Topic, digest_of};
use foldhash::fast::RandomState;

use self::delta::DeltaEncoder;
use self::seen::SeenMessages;

/// Version 1 had no clock, so its timers read like those of a clock at 0. Version 2 had no deltas.
const VERSION: u8 = 3;
const SEEN: &[u8] = b"\x01";
const CLOCK: &[u8] = b"\x02";
const DELTA: &[u8] = b"\x03";
/// The topic of a change that is no entry.
const NO_TOPIC: &str = "-";
/// The memory of one key beside its bytes: its places in the tables, and their free places.
const KEY_OVERHEAD: u64 = 300;
/// The size at which a snapshot continues in another record.
const SNAPSHOT_RECORD_BYTES: usize = 256 << 10;

pub(super) type TableKey = Arc<[u8]>;

/// What a step has saved under one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SavedValue {
    pub(super) value: Bytes,
    /// For the results of the timer.
    pub(super) topic: Topic,
}

#[derive(Debug)]
pub(crate) struct DurableTable {
    entries: HashMap<TableKey, TableEntry, RandomState>,
    /// The timers, sorted by the earliest time at which each can expire. Restarting a timer does
    /// not update this time, so it may expire later.
    places: BTreeSet<(Duration, TableKey)>,
    /// The keys by the digests of their topics. It is built for the first [`Self::delete_topic`].
    by_topic: Option<BTreeSet<(u64, TableKey)>>,
    /// The keys that have changed since the last record, each with the value that the records give it.
    changed: HashMap<TableKey, Option<Bytes>, RandomState>,
    /// The messages that have changed the state, by the name of each step.
    seen: BTreeMap<Bytes, SeenMessages>,
    /// For how long the source has delivered messages, in all runs of the bridge.
    clock: Duration,
    /// Whether a record is needed even if no key has changed.
    is_clock_due: bool,
    bytes: u64,
    /// The bytes of the tables of all routes.
    all_bytes: Arc<AtomicU64>,
}

#[derive(Debug)]
struct TableEntry {
    saved: SavedValue,
    timer: Option<Timer>,
    /// Its place in [`DurableTable::places`].
    place: Option<Duration>,
}

/// The times are those of the clock of the table.
#[derive(Debug, Clone, Copy)]
struct Timer {
    expires: Duration,
    /// The expiry time in the stored records. It may be a little later than `expires`, so that not
    /// every restart of the timer needs a write.
    written: Duration,
}

impl SavedValue {
    /// Its memory with `key`, in bytes.
    pub(super) fn size(&self, key: &[u8]) -> u64 {
        KEY_OVERHEAD + (key.len() + self.value.len() + self.topic.as_str().len()) as u64
    }

    fn index_entry(&self, key: &TableKey) -> (u64, TableKey) {
        (digest_of(self.topic.as_str().as_bytes()), key.clone())
    }
}

impl DurableTable {
    pub(super) fn new(all_bytes: Arc<AtomicU64>) -> Self {
        Self {
            entries: HashMap::default(),
            places: BTreeSet::new(),
            by_topic: None,
            changed: HashMap::default(),
            seen: BTreeMap::new(),
            clock: Duration::ZERO,
            is_clock_due: false,
            bytes: 0,
            all_bytes,
        }
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<&SavedValue> {
        self.entries.get(key).map(|entry| &entry.saved)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&TableKey, &SavedValue)> {
        self.entries.iter().map(|(key, entry)| (key, &entry.saved))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Saves a key, and starts its timer. Returns whether this has to be written.
    pub(super) fn set(
        &mut self,
        key: TableKey,
        saved: SavedValue,
        timer: Option<Duration>,
    ) -> bool {
        let old = self.entries.get(&key);
        let old_value = old.map(|old| old.saved.value.clone());
        let same = old.filter(|old| old.saved == saved);
        let before = same.map(|old| old.timer.map(|timer| timer.written));
        let timer = timer.map(|length| {
            let expires = self.clock.saturating_add(length);
            let is_near = |written: Duration| (expires..expires + length / 2).contains(&written);
            let written = match before {
                Some(Some(written)) if is_near(written) => written,
                Some(_) => expires + length / 4,
                None => expires,
            };
            Timer { expires, written }
        });
        let is_changed = before != Some(timer.map(|timer| timer.written));
        let key = self.insert(key, saved, timer);
        if is_changed {
            self.changed.entry(key).or_insert(old_value);
        }
        is_changed
    }

    /// Deletes a key. Returns whether this has to be written.
    pub(super) fn delete(&mut self, key: &[u8]) -> bool {
        let removed = self.remove(key);
        let was_there = removed.is_some();
        self.changed.extend(removed.map(|key| (key, None)));
        was_there
    }

    /// Returns the key that the table keeps.
    fn insert(&mut self, key: TableKey, saved: SavedValue, timer: Option<Timer>) -> TableKey {
        let old = self.entries.remove_entry(&key);
        let (key, old) = old.map_or((key, None), |(key, old)| (key, Some(old)));
        let old_size = old.as_ref().map_or(0, |old| old.saved.size(&key));
        self.resize(old_size, saved.size(&key));
        if let Some(index) = &mut self.by_topic {
            if let Some(old) = &old {
                index.remove(&old.saved.index_entry(&key));
            }
            index.insert(saved.index_entry(&key));
        }
        let before = old.and_then(|old| old.place);
        let place = timer.map(|timer| timer.expires.min(before.unwrap_or(timer.expires)));
        if place != before {
            before.inspect(|at| _ = self.places.remove(&(*at, key.clone())));
            self.places.extend(place.map(|at| (at, key.clone())));
        }
        let entry = TableEntry {
            saved,
            timer,
            place,
        };
        self.entries.insert(key.clone(), entry);
        key
    }

    fn remove(&mut self, key: &[u8]) -> Option<TableKey> {
        let (key, old) = self.entries.remove_entry(key)?;
        self.resize(old.saved.size(&key), 0);
        if let Some(index) = &mut self.by_topic {
            index.remove(&old.saved.index_entry(&key));
        }
        (old.place).inspect(|at| _ = self.places.remove(&(*at, key.clone())));
        Some(key)
    }

    fn resize(&mut self, old: u64, new: u64) {
        self.bytes = self.bytes + new - old;
        (self.all_bytes).fetch_add(new.wrapping_sub(old), Ordering::Relaxed);
    }

    /// Deletes the state of a step, and returns the number of its keys.
    pub(super) fn delete_all(&mut self, step: &[u8]) -> usize {
        let keys = self.entries.keys().filter(|key| key.starts_with(step));
        let keys: Vec<_> = keys.cloned().collect();
        for key in &keys {
            self.delete(key);
        }
        let seen = self.seen.remove(step);
        self.resize(seen.map_or(0, |seen| seen.bytes()), 0);
        keys.len()
    }

    /// Deletes the keys of a step that a message of `topic` has saved last.
    pub(super) fn delete_topic(&mut self, step: &[u8], topic: &Topic) {
        let index = self.by_topic.get_or_insert_with(|| {
            let entries = self.entries.iter();
            entries.map(|(key, it)| it.saved.index_entry(key)).collect()
        });
        let digest = digest_of(topic.as_str().as_bytes());
        let from_first = index.range((digest, TableKey::from(step))..);
        let own = from_first.take_while(|(it, key)| *it == digest && key.starts_with(step));
        let keys: Vec<_> = own.map(|(_, key)| key.clone()).collect();
        for key in &keys {
            self.delete(key);
        }
    }

    // === the messages that a step has seen ===

    pub(super) fn has_seen(&self, step: &[u8], digest: u64) -> bool {
        self.seen.get(step).is_some_and(|it| it.contains(digest))
    }

    pub(super) fn add_seen(&mut self, step: &Bytes, digest: u64) {
        let seen = self.seen.entry(step.clone()).or_default();
        let before = seen.bytes();
        seen.insert(digest);
        let after = seen.bytes();
        self.resize(before, after);
    }

    // === timers ===

    pub(crate) const fn clock(&self) -> Duration {
        self.clock
    }

    pub(crate) fn advance(&mut self, time: Duration) {
        self.clock = self.clock.saturating_add(time);
    }

    /// Takes back time that should not have counted.
    pub(crate) fn rewind(&mut self, time: Duration) {
        self.clock = self.clock.saturating_sub(time);
    }

    /// Lets the next record say how far the timers are.
    pub(super) fn save_clock(&mut self) {
        self.is_clock_due = !self.places.is_empty();
    }

    /// When the first timer expires, if that is not after `until`.
    pub(crate) fn first_deadline(&mut self, until: Duration) -> Option<Duration> {
        loop {
            let (at, key) = self.places.first().filter(|(at, _)| *at <= until)?;
            let entry = self.entries.get_mut(key)?;
            let expires = entry.timer?.expires;
            if expires <= *at {
                return Some(*at);
            }
            entry.place = Some(expires);
            let (_, key) = self.places.pop_first()?;
            self.places.insert((expires, key));
        }
    }

    /// Runs only the timers of the keys that are `wanted`. The others keep theirs for later.
    pub(super) fn select_timers(&mut self, wanted: impl Fn(&[u8]) -> bool) {
        self.places.clear();
        for (key, entry) in &mut self.entries {
            entry.place = entry.timer.filter(|_| wanted(key)).map(|it| it.expires);
            self.places.extend(entry.place.map(|at| (at, key.clone())));
        }
    }

    /// Shortens each timer to the time that `longest` returns for its key and its value.
    pub(super) fn limit_timers(&mut self, longest: impl Fn(&[u8], &Bytes) -> Option<Duration>) {
        for (key, entry) in &mut self.entries {
            if let Some(timer) = &mut entry.timer
                && let Some(length) = longest(key, &entry.saved.value)
            {
                timer.expires = timer.expires.min(self.clock.saturating_add(length));
            }
        }
    }

    /// Removes the first timer that expires at `until` or earlier, and returns its key with its topic.
    pub(super) fn expire(&mut self, until: Duration) -> Option<(TableKey, Topic)> {
        self.first_deadline(until)?;
        let (_, key) = self.places.first()?.clone();
        let saved = self.get(&key)?.clone();
        let topic = saved.topic.clone();
        self.set(key.clone(), saved, None);
        Some((key, topic))
    }

    // === records ===

    pub(super) fn has_changes(&self) -> bool {
        !self.changed.is_empty() || self.is_clock_due
    }

    /// For a table that is never written, or has just been read.
    pub(super) fn forget_changes(&mut self) {
        self.changed.clear();
        for seen in self.seen.values_mut() {
            seen.take_new();
        }
    }

    /// The records to write. The first one has all changes, so that a crash cannot divide them. A
    /// snapshot goes on with the other keys, and then no older record is needed.
    pub(super) fn take_records(&mut self, is_snapshot: bool) -> Vec<Vec<u8>> {
        let has_changes = self.has_changes();
        let changed = std::mem::take(&mut self.changed);
        let (mut records, mut record) = (Vec::new(), vec![VERSION]);
        self.is_clock_due = false;
        if self.is_empty() {
            // No window is left in which a redelivery could be counted twice, so the digests are
            // not needed.
            self.seen.clear();
            self.resize(self.bytes, 0);
        }
        if !has_changes && (!is_snapshot || self.is_empty()) {
            return records;
        }
        encode(&mut record, CLOCK, Some((NO_TOPIC, &[], Some(self.clock))));
        let mut deltas = DeltaEncoder::default();
        for (key, old) in &changed {
            let parts = self.entries.get(key).map(TableEntry::parts);
            let both = old.as_ref().zip(parts).filter(|_| !is_snapshot);
            match both.and_then(|(old, (topic, new, time))| {
                Some((topic, deltas.between(old, new)?, time))
            }) {
                Some((topic, delta, time)) => encode(
                    &mut record,
                    &[DELTA, key].concat(),
                    Some((topic, &delta, time)),
                ),
                None => encode(&mut record, key, parts),
            }
        }
        for (step, seen) in &mut self.seen {
            let new = seen.take_new();
            // A snapshot puts all digests into this first record, because they have to be read back
            // in order, the oldest first.
            let digests = if is_snapshot { seen.all() } else { new };
            if !digests.is_empty() {
                let key = [SEEN, step].concat();
                encode(&mut record, &key, Some((NO_TOPIC, &digests, None)));
            }
        }
        let others = is_snapshot
            .then(|| self.entries.iter())
            .into_iter()
            .flatten();
        for (key, entry) in others.filter(|(key, _)| !changed.contains_key(*key)) {
            if record.len() >= SNAPSHOT_RECORD_BYTES {
                records.push(std::mem::replace(&mut record, vec![VERSION]));
            }
            encode(&mut record, key, Some(entry.parts()));
        }
        records.push(record);
        records
    }

    /// Applies a record that was read from the store.
    pub(super) fn apply_record(&mut self, record: &[u8]) -> Result<(), DecodeError> {
        let mut reader = ByteReader::new(record);
        if reader.u8()? > VERSION {
            return Err(DecodeError("the state is from a newer version"));
        }
        while !reader.is_empty() {
            let (key, topic) = (reader.long()?, reader.text()?);
            if topic.is_empty() {
                self.remove(key);
                continue;
            }
            let value = reader.long()?;
            let time = reader.varint()?.checked_sub(1).map(Duration::from_millis);
            if key == CLOCK {
                self.clock = time.unwrap_or_default();
            } else if let Some(step) = key.strip_prefix(SEEN) {
                let step = Bytes::copy_from_slice(step);
                for digest in value.as_chunks().0 {
                    self.add_seen(&step, u64::from_le_bytes(*digest));
                }
            } else if let Some((key, value)) = self.value_in(key, value) {
                let topic = Topic::parse(topic).map_err(|_| DecodeError("a topic is invalid"))?;
                let saved = SavedValue { value, topic };
                let timer = time.map(|written| Timer {
                    expires: written,
                    written,
                });
                self.insert(key.into(), saved, timer);
            }
        }
        self.forget_changes();
        Ok(())
    }

    /// The key and the value that a change gives. A delta gives none if its record is stored twice, or if the records
    /// before it are removed, because a snapshot follows.
    fn value_in<'a>(&self, key: &'a [u8], value: &[u8]) -> Option<(&'a [u8], Bytes)> {
        match key.strip_prefix(DELTA) {
            Some(key) => Some((key, delta::apply(&self.get(key)?.value, value)?.into())),
            None => Some((key, Bytes::copy_from_slice(value))),
        }
    }
}

impl Drop for DurableTable {
    fn drop(&mut self) {
        self.all_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// The topic, the value and the time of a change.
type ChangeParts<'a> = (&'a str, &'a [u8], Option<Duration>);

impl TableEntry {
    fn parts(&self) -> ChangeParts<'_> {
        let SavedValue { value, topic } = &self.saved;
        (topic.as_str(), value, self.timer.map(|it| it.written))
    }
}

fn encode(out: &mut Vec<u8>, key: &[u8], parts: Option<ChangeParts<'_>>) {
    put_long(out, key);
    put_long(out, parts.map_or("", |(topic, ..)| topic).as_bytes());
    if let Some((_, value, time)) = parts {
        put_long(out, value);
        let time = time.map_or(0, |time| time.as_millis() + 1);
        put_varint(out, u64::try_from(time).unwrap_or(u64::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn save(table: &mut DurableTable, key: &str, value: &str, timer: Option<u32>) -> bool {
        let saved = SavedValue {
            value: value.to_owned().into(),
            topic: Topic::parse("t").unwrap(),
        };
        table.set(key.as_bytes().into(), saved, timer.map(|it| SECOND * it))
    }

    fn expired_after(table: &mut DurableTable, seconds: u32) -> String {
        table.advance(SECOND * seconds);
        let keys = std::iter::from_fn(|| table.expire(table.clock()));
        keys.map(|(key, _)| char::from(key[0])).collect()
    }

    #[test]
    fn a_timer_counts_from_its_last_start() {
        let mut table = DurableTable::new(Arc::default());
        for (key, seconds) in [("a", 10), ("b", 10), ("c", 30), ("d", 30)] {
            save(&mut table, key, "", Some(seconds));
        }
        assert_eq!(expired_after(&mut table, 9), "");
        save(&mut table, "a", "", Some(10));
        save(&mut table, "d", "", Some(2));
        assert_eq!(expired_after(&mut table, 2), "bd");
        assert_eq!(expired_after(&mut table, 7), "");
        assert_eq!(expired_after(&mut table, 1), "a");
        assert_eq!(expired_after(&mut table, 1_000), "c");
    }

    #[test]
    fn a_timer_goes_on_after_a_restart_and_is_never_early() {
        let (mut table, mut log) = (DurableTable::new(Arc::default()), Vec::new());
        for _ in 0..1_000 {
            table.advance(SECOND);
            save(&mut table, "a", "", Some(100));
            log.extend(table.take_records(false));
        }
        assert!(log.len() <= 41, "{} writes", log.len());
        table.advance(60 * SECOND);
        table.save_clock();
        log.extend(table.take_records(false));
        let mut read = DurableTable::new(Arc::default());
        for record in &log {
            read.apply_record(record).unwrap();
        }
        assert_eq!(expired_after(&mut read, 39), "");
        assert_eq!(expired_after(&mut read, 26), "a");
    }

    #[test]
    fn a_record_is_as_large_as_its_change_and_may_be_read_twice() {
        let (mut table, mut read) = (
            DurableTable::new(Arc::default()),
            DurableTable::new(Arc::default()),
        );
        let number = |n: u64| n.wrapping_mul(0x9E37_79B9_7F4A_7C15).to_string();
        for first in 0..20 {
            let value: String = (first..first + 500).map(number).collect();
            save(&mut table, "a", &value, None);
            let record = table.take_records(false).concat();
            assert!(first == 0 || record.len() < 150, "{} bytes", record.len());
            read.apply_record(&record)
                .and_then(|()| read.apply_record(&record))
                .unwrap();
            assert_eq!(read.get(b"a"), table.get(b"a"));
        }
    }

    #[test]
    fn the_records_give_the_same_table_from_any_snapshot_on() {
        let all_bytes = Arc::<AtomicU64>::default();
        let (mut table, mut log) = (DurableTable::new(all_bytes.clone()), Vec::new());
        for round in 0..60_u32 {
            for number in 0..20 {
                let key = ((round * 7 + number * 13) % 200).to_string();
                save(
                    &mut table,
                    &key,
                    &"x".repeat(round as usize * 100),
                    Some(round).filter(|it| it % 2 == 0),
                );
            }
            table.delete(round.to_string().as_bytes());
            table.add_seen(&"step".into(), round.into());
            if round % 25 == 0 {
                log.clear();
            }
            log.extend(table.take_records(round % 25 == 0));
            let mut read = DurableTable::new(Arc::default());
            for record in &log {
                read.apply_record(record).unwrap();
            }
            assert!(read.bytes() == table.bytes() && !read.has_changes());
            assert!((0..=round.into()).all(|digest| read.has_seen(b"step", digest)));
            assert!(
                table
                    .iter()
                    .all(|(key, saved)| read.get(key) == Some(saved))
            );
        }
        assert_eq!(all_bytes.load(Ordering::Relaxed), table.bytes());
        drop(table);
        assert_eq!(all_bytes.load(Ordering::Relaxed), 0);
    }
}
