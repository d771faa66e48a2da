//! Finds entries that were deleted before their group had read them (I29).
//!
//! Redis 7 counts the entries that were added to a stream, and those that a group has read. If the
//! group has skipped entries, its count is lower than its place in the stream.

use std::collections::HashMap;

use redis::{FromRedisValue, Value};

/// The reply of `XINFO STREAM`, or one group in the reply of `XINFO GROUPS`.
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
}

impl GapDetector {
    /// `None` if the count is right, or if the place of the group is not known.
    pub(crate) fn compare(
        &mut self,
        stream: &InfoReply,
        group: InfoReply,
    ) -> Option<CountCorrection> {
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
        Some(CountCorrection {
            skipped: read.filter(|_| is_trusted).map_or(0, |read| place - read),
            last_delivered,
            entries_read: place,
        })
    }
}

pub(crate) fn field<T: FromRedisValue>(reply: &InfoReply, name: &str) -> Option<T> {
    T::from_redis_value_ref(reply.get(name)?).ok()
}

fn id(text: &str) -> Option<(u64, u64)> {
    let (time, sequence) = text.split_once('-')?;
    Some((time.parse().ok()?, sequence.parse().ok()?))
}
