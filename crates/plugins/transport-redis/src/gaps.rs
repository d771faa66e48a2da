//! Finds entries that were deleted before their group had read them (I29).
//!
//! Redis 7 counts the entries that were added to a stream, and those that a group has read. If the
//! group has skipped entries, its count is lower than its place in the stream. Redis 8 and Valkey correct
//! the count at the next read. Then it has grown by more than the consumers have read.

use std::collections::HashMap;
use std::time::Duration;

use redis::{FromRedisValue, Value};

/// The reply of `XINFO STREAM`, or one item in the reply of `XINFO GROUPS` or `XINFO CONSUMERS`.
pub(crate) type InfoReply = HashMap<String, Value>;

/// The count of a group is wrong.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CountCorrection {
    /// How many entries the group has skipped.
    pub(crate) skipped: u64,
    /// The arguments for `XGROUP SETID`, with which the gap is reported only once.
    pub(crate) last_delivered: String,
    pub(crate) entries_read: u64,
}

/// Watches one group, for the time of one connection.
#[derive(Debug, Default)]
pub(crate) struct GapDetector {
    /// Whether the count of the group has been right. After a restart or a failover of Redis 7.0, it
    /// is too low although nothing was skipped.
    trusts_count: bool,
    /// The group at the latest comparison.
    pub(crate) seen: InfoReply,
    /// The count of the group if only this consumer has read since then, and has skipped nothing.
    expected: Option<u64>,
}

impl GapDetector {
    /// This consumer has read so many new entries.
    pub(crate) fn has_read(&mut self, entries: usize) {
        self.expected = self
            .expected
            .map(|count| count.saturating_add(entries as u64));
    }

    /// How many entries `group` has passed since the latest comparison that this consumer has not read.
    pub(crate) fn passed(&self, group: &InfoReply) -> u64 {
        let counts = field::<u64>(group, "entries-read").zip(self.expected);
        counts.map_or(0, |(read, expected)| read.saturating_sub(expected))
    }

    /// `None` if the count is right, or if the place of the group is not known.
    pub(crate) fn compare(
        &mut self,
        stream: &InfoReply,
        group: InfoReply,
    ) -> Option<CountCorrection> {
        self.expected = field(&group, "entries-read");
        self.seen = group;
        let added: u64 = field(stream, "entries-added")?;
        let length: u64 = field(stream, "length")?;
        let last_delivered: String = field(&self.seen, "last-delivered-id")?;
        let last = id(&last_delivered)?;
        let id_of = |name| id(&field::<String>(stream, name)?);
        let is_at_end = last >= id_of("last-generated-id")?;
        let place = if is_at_end {
            added
        } else if length == 0 || last < id_of("recorded-first-entry-id")? {
            added.saturating_sub(length)
        } else {
            return None;
        };
        let is_trusted = std::mem::replace(&mut self.trusts_count, true) || !is_at_end;
        // A new group has no count.
        let read: Option<u64> = field(&self.seen, "entries-read");
        if read.is_some_and(|read| read >= place) {
            return None;
        }
        self.expected = Some(place);
        Some(CountCorrection {
            skipped: read.filter(|_| is_trusted).map_or(0, |read| place - read),
            last_delivered,
            entries_read: place,
        })
    }
}

/// Whether the reply of `XINFO CONSUMERS` shows that only the consumer `name` was active in this `time`.
pub(crate) fn is_only_reader(consumers: Value, name: &str, time: Duration) -> bool {
    let is_harmless = |consumer: &InfoReply| {
        field::<String>(consumer, "name").is_some_and(|it| it == name)
            || field(consumer, "idle").is_some_and(|idle| Duration::from_millis(idle) > time)
    };
    let consumers = Vec::<InfoReply>::from_redis_value(consumers);
    consumers.is_ok_and(|all| all.iter().all(is_harmless))
}

pub(crate) fn field<T: FromRedisValue>(reply: &InfoReply, name: &str) -> Option<T> {
    T::from_redis_value_ref(reply.get(name)?).ok()
}

/// The two numbers in the id of an entry.
pub(crate) fn id(text: &str) -> Option<(u64, u64)> {
    let (time, sequence) = text.split_once('-')?;
    Some((time.parse().ok()?, sequence.parse().ok()?))
}
