//! The durable state of the steps of one route, with its timers, and the records that it is stored in.
//!
//! A record is one byte for its version, and then any number of changes:
//!
//! | field | encoding |
//! |---|---|
//! | key: the name of the step, NUL, and the key of the step; or NUL and the number of a result | length u32, bytes |
//! | topic; empty if the key is deleted, and then nothing follows | length u32, bytes |
//! | value | length u32, bytes |
//! | timer in milliseconds plus one; 0 without a timer | varint |

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::codec::{ByteReader, DecodeError, put_long, put_varint};
use bridge_core::{Bytes, Topic};
use foldhash::fast::RandomState;

const VERSION: u8 = 1;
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
    pub(super) timer: Option<Duration>,
}

#[derive(Debug)]
pub(crate) struct DurableTable {
    entries: HashMap<TableKey, TableEntry, RandomState>,
    /// No timer expires before its place here. A timer that is started again keeps its place.
    deadlines: BTreeSet<(Duration, TableKey)>,
    /// The keys that have changed since the last record.
    changed: HashSet<TableKey, RandomState>,
    /// For how long the source has delivered messages.
    clock: Duration,
    /// The timers count from this time at the earliest.
    restarted: Duration,
    bytes: u64,
    /// The bytes of the tables of all routes.
    all_bytes: Arc<AtomicU64>,
}

#[derive(Debug)]
struct TableEntry {
    saved: SavedValue,
    started: Duration,
    /// Its place in [`DurableTable::deadlines`].
    deadline: Option<Duration>,
}

impl SavedValue {
    /// Its memory with `key`, in bytes.
    pub(super) fn size(&self, key: &[u8]) -> u64 {
        KEY_OVERHEAD + (key.len() + self.value.len() + self.topic.as_str().len()) as u64
    }
}

impl DurableTable {
    pub(super) fn new(all_bytes: Arc<AtomicU64>) -> Self {
        Self {
            entries: HashMap::default(),
            deadlines: BTreeSet::new(),
            changed: HashSet::default(),
            clock: Duration::ZERO,
            restarted: Duration::ZERO,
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

    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Saves or deletes a key, and starts its timer. Returns whether this has to be written.
    pub(super) fn set(&mut self, key: TableKey, new: Option<SavedValue>) -> bool {
        let old = self.entries.remove_entry(&key);
        let is_changed = old.as_ref().map(|(_, old)| &old.saved) != new.as_ref();
        let (key, old) = old.map_or((key, None), |(key, old)| (key, Some(old)));
        let old_size = old.as_ref().map_or(0, |old| old.saved.size(&key));
        let new_size = new.as_ref().map_or(0, |new| new.size(&key));
        self.bytes = self.bytes + new_size - old_size;
        (self.all_bytes).fetch_add(new_size.wrapping_sub(old_size), Ordering::Relaxed);

        let wanted =
            (new.as_ref().and_then(|new| new.timer)).map(|it| self.clock.saturating_add(it));
        let before = old.and_then(|old| old.deadline);
        let deadline = wanted.map(|wanted| wanted.min(before.unwrap_or(wanted)));
        if deadline != before {
            before.inspect(|at| _ = self.deadlines.remove(&(*at, key.clone())));
            self.deadlines.extend(deadline.map(|at| (at, key.clone())));
        }
        if is_changed {
            self.changed.insert(key.clone());
        }
        let started = self.clock;
        self.entries.extend(new.map(|saved| {
            (
                key,
                TableEntry {
                    saved,
                    started,
                    deadline,
                },
            )
        }));
        is_changed
    }

    /// Deletes the keys that begin with `prefix`, and returns their number.
    pub(super) fn delete_all(&mut self, prefix: &[u8]) -> usize {
        let keys = self.entries.keys().filter(|key| key.starts_with(prefix));
        let keys: Vec<_> = keys.cloned().collect();
        for key in &keys {
            self.set(key.clone(), None);
        }
        keys.len()
    }

    // === timers ===

    pub(crate) const fn clock(&self) -> Duration {
        self.clock
    }

    pub(crate) fn advance(&mut self, time: Duration) {
        self.clock = self.clock.saturating_add(time);
    }

    /// Lets each timer begin again with its whole duration.
    pub(crate) const fn restart_timers(&mut self) {
        self.restarted = self.clock;
    }

    /// When the first timer expires, if that is not after `until`.
    pub(crate) fn first_deadline(&mut self, until: Duration) -> Option<Duration> {
        loop {
            let (at, key) = self.deadlines.first().filter(|(at, _)| *at <= until)?;
            let entry = self.entries.get_mut(key)?;
            let real = (entry.started.max(self.restarted)).saturating_add(entry.saved.timer?);
            if real <= *at {
                return Some(*at);
            }
            entry.deadline = Some(real);
            let (_, key) = self.deadlines.pop_first()?;
            self.deadlines.insert((real, key));
        }
    }

    /// Runs only the timers of the keys that are `wanted`. The others keep theirs for later.
    pub(super) fn select_timers(&mut self, wanted: impl Fn(&[u8]) -> bool) {
        self.deadlines.clear();
        for (key, entry) in &mut self.entries {
            if entry.deadline.is_none() {
                entry.started = self.clock;
            }
            entry.deadline = entry
                .saved
                .timer
                .filter(|_| wanted(key))
                .map(|timer| entry.started.saturating_add(timer));
            self.deadlines
                .extend(entry.deadline.map(|at| (at, key.clone())));
        }
    }

    /// Removes the first timer that expires at `until` or earlier, and returns its key with its topic.
    pub(super) fn expire(&mut self, until: Duration) -> Option<(TableKey, Topic)> {
        self.first_deadline(until)?;
        let (_, key) = self.deadlines.first()?.clone();
        let saved = SavedValue {
            timer: None,
            ..self.get(&key)?.clone()
        };
        let topic = saved.topic.clone();
        self.set(key.clone(), Some(saved));
        Some((key, topic))
    }

    // === records ===

    pub(super) fn has_changes(&self) -> bool {
        !self.changed.is_empty()
    }

    /// For a table that is never written.
    pub(super) fn forget_changes(&mut self) {
        self.changed.clear();
    }

    /// The records to write. The first one has all changes, so that a crash cannot divide them. A
    /// snapshot goes on with the other keys, and then no older record is needed.
    pub(super) fn take_records(&mut self, is_snapshot: bool) -> Vec<Vec<u8>> {
        let changed = std::mem::take(&mut self.changed);
        let (mut records, mut record) = (Vec::new(), vec![VERSION]);
        for key in &changed {
            encode(&mut record, key, self.get(key));
        }
        let others = is_snapshot.then(|| self.iter()).into_iter().flatten();
        for (key, saved) in others.filter(|(key, _)| !changed.contains(*key)) {
            if record.len() >= SNAPSHOT_RECORD_BYTES {
                records.push(std::mem::replace(&mut record, vec![VERSION]));
            }
            encode(&mut record, key, Some(saved));
        }
        records.extend((record.len() > 1).then_some(record));
        records
    }

    /// Applies a record that was read from the store.
    pub(super) fn replay(&mut self, record: &[u8]) -> Result<(), DecodeError> {
        let mut reader = ByteReader::new(record);
        if reader.u8()? != VERSION {
            return Err(DecodeError("the state is from a newer version"));
        }
        while !reader.is_empty() {
            let key: TableKey = reader.long()?.into();
            let saved = match reader.text()? {
                "" => None,
                topic => Some(SavedValue {
                    topic: Topic::parse(topic).map_err(|_| DecodeError("a topic is invalid"))?,
                    value: Bytes::copy_from_slice(reader.long()?),
                    timer: reader.varint()?.checked_sub(1).map(Duration::from_millis),
                }),
            };
            self.set(key.clone(), saved);
            self.changed.remove(&key);
        }
        Ok(())
    }
}

impl Drop for DurableTable {
    fn drop(&mut self) {
        self.all_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

fn encode(out: &mut Vec<u8>, key: &[u8], saved: Option<&SavedValue>) {
    put_long(out, key);
    put_long(out, saved.map_or("", |it| it.topic.as_str()).as_bytes());
    if let Some(saved) = saved {
        put_long(out, &saved.value);
        let timer = saved.timer.map_or(0, |timer| timer.as_millis() + 1);
        put_varint(out, u64::try_from(timer).unwrap_or(u64::MAX));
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
            timer: timer.map(|seconds| SECOND * seconds),
        };
        table.set(key.as_bytes().into(), Some(saved))
    }

    fn expired_after(table: &mut DurableTable, seconds: u32) -> String {
        table.advance(SECOND * seconds);
        let keys = std::iter::from_fn(|| table.expire(table.clock()));
        keys.map(|(key, _)| char::from(key[0])).collect()
    }

    #[test]
    fn a_timer_counts_from_its_last_start_and_from_the_last_outage() {
        let mut table = DurableTable::new(Arc::default());
        for (key, seconds) in [("a", 10), ("b", 10), ("c", 30), ("d", 30)] {
            save(&mut table, key, "", Some(seconds));
        }
        assert_eq!(expired_after(&mut table, 9), "");
        assert!(!save(&mut table, "a", "", Some(10)), "nothing to write");
        save(&mut table, "d", "", Some(2));
        assert_eq!(expired_after(&mut table, 2), "bd");
        table.restart_timers();
        assert_eq!(expired_after(&mut table, 9), "");
        assert_eq!(expired_after(&mut table, 20), "a");
        assert_eq!(expired_after(&mut table, 1_000), "c");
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
            table.set(round.to_string().as_bytes().into(), None);
            if round % 25 == 0 {
                log.clear();
            }
            log.extend(table.take_records(round % 25 == 0));
            let mut read = DurableTable::new(Arc::default());
            for record in &log {
                read.replay(record).unwrap();
            }
            assert!(read.bytes() == table.bytes() && !read.has_changes());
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
