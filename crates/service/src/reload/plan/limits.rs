//! Finds the waiting messages that the new limits of a binding would drop.

use std::collections::HashSet;
use std::hash::BuildHasher as _;
use std::time::Duration;

use bridge_core::{BindingKey, Quantity, ReadLimit, StoreUsage, StoredMessage, Timestamp, View};
use bridge_runtime::{BindingSpec, KeepPolicy, OnExpired, OnFull, Qos0Policy};
use tokio::time::timeout;

use super::StoredQueues;

/// How much is read at a time.
const PAGE_LIMIT: ReadLimit = ReadLimit {
    entries: 1_024,
    bytes: 1 << 20,
};
/// How long the count for one queue may take. Then the plan only says that messages may be dropped.
const COUNT_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether `new` drops waiting messages that `old` keeps. Without `old`, whether it has such a limit.
pub(super) fn are_stricter(old: Option<&BindingSpec>, new: &BindingSpec) -> bool {
    // A lower number drops more.
    let limits = |spec: &BindingSpec| {
        let queue = &spec.queue;
        let drops_oldest = queue.on_full == OnFull::DropOldest;
        let max_age = queue.max_age.filter(|_| spec.on_expired == OnExpired::Drop);
        [
            max_age.map(|age| age.as_secs()),
            drops_oldest.then_some(queue.max_entries),
            drops_oldest.then_some(queue.max_bytes),
            (queue.qos0 == Qos0Policy::Drop).then_some(0),
            (queue.keep == KeepPolicy::Newest).then_some(0),
        ]
        .map(|limit| limit.unwrap_or(u64::MAX))
    };
    let mut pairs = limits(new)
        .into_iter()
        .zip(old.map_or([u64::MAX; 5], limits));
    pairs.any(|(new, old)| new < old)
        || old.is_some_and(|old| {
            old.on_expired != new.on_expired && new.on_expired == OnExpired::Drop
        })
}

/// How many of the messages under the keys `parts` the limits of `spec` drop; `None` if the store does
/// not say this in time.
pub(super) async fn count_dropped(
    stored: &StoredQueues<'_>,
    parts: &[BindingKey],
    spec: &BindingSpec,
    usage: &StoreUsage,
) -> Option<u64> {
    let (mut dropped, mut queue) = (0, usage.own_queue().on_disk());
    let mut keys = HashSet::new();
    let counting = async {
        for key in parts.iter().filter(|_| usage.waiting() > 0) {
            for view in [View::Deferred, View::Queue] {
                let mut after = None;
                loop {
                    let page = stored.store.read(key, view, after, PAGE_LIMIT).await.ok()?;
                    let Some(last) = page.last() else { break };
                    after = Some(last.seq);
                    for message in page.iter().flat_map(|entry| &entry.message) {
                        let is_surplus = view == View::Queue
                            && spec.queue.on_full == OnFull::DropOldest
                            && (queue.entries > spec.queue.max_entries
                                || queue.bytes > spec.queue.max_bytes);
                        if is_surplus {
                            let bytes = Quantity::one(message.message.size()).on_disk().bytes;
                            queue.entries = queue.entries.saturating_sub(1);
                            queue.bytes = queue.bytes.saturating_sub(bytes);
                        }
                        // All messages of a key but one are replaced.
                        let mut is_replaced = || {
                            let own = spec.replacement_key(message, &spec.queue_key.route);
                            let own = own.filter(|_| view == View::Queue);
                            own.is_some_and(|it| !keys.insert(keys.hasher().hash_one(it)))
                        };
                        let is_dropped = is_surplus || drops(spec, view, message, stored.now);
                        dropped += u64::from(is_dropped || is_replaced());
                    }
                }
            }
        }
        Some(dropped)
    };
    timeout(COUNT_TIMEOUT, counting).await.ok()?
}

fn drops(spec: &BindingSpec, view: View, stored: &StoredMessage, now: Timestamp) -> bool {
    let expiry = stored.message.properties.message_expiry;
    let has_expired = spec
        .queue
        .max_age
        .is_some_and(|most| view == View::Queue && now.since(stored.arrived()) > most)
        || expiry.is_some_and(|most| now.since(stored.received).as_secs() >= most.into());
    (has_expired && spec.on_expired == OnExpired::Drop) || spec.drops_in_outage(stored)
}
