//! The first part of a purge: drops the waiting messages of a binding that is not in the
//! configuration. Each one is counted (I24) and gets a record in the trail (I30).

use std::time::Duration;

use bridge_core::{BindingKey, ReadLimit, StoredEntry, Timestamp, View};
use bridge_trail::{DropPolicy, MessageOutcome, TrailRecord};
use tokio::time::timeout;

use super::JobKind;
use super::worker::JobWorker;
use crate::{ControlError, EntryId, EntryOutcome, EntryResult};

/// How much is read and dropped at a time.
const PAGE_LIMIT: ReadLimit = ReadLimit {
    entries: 1_024,
    bytes: 1 << 20,
};
/// How long a purge waits for the trail before each page.
const TRAIL_TIMEOUT: Duration = Duration::from_secs(10);

impl JobWorker {
    /// Drops the waiting messages if the job is a purge, and returns their number. The future can be
    /// dropped at any time.
    pub(super) async fn purge(&self) -> Result<u64, ControlError> {
        let key = self.filter.whole_binding();
        let Some(key) = key.filter(|_| self.kind == JobKind::Purge) else {
            return Ok(0);
        };
        let (shared, mut purged) = (&self.shared, 0);
        shared.runtime.refresh_names().await?;
        if !self.may_purge(&key) {
            return Ok(0);
        }
        shared.runtime.until_ended(&key).await;
        shared.runtime.status.show_unbound(&key);
        let waiting = shared.runtime.store.usage(&key).waiting();
        shared.change_job(self.id, |job| job.among += waiting);
        for view in [View::Deferred, View::Queue] {
            let mut after = None;
            loop {
                // The trail would lose records that come faster than it writes them.
                let is_recorded =
                    timeout(TRAIL_TIMEOUT, shared.runtime.trail.flush()).await == Ok(true);
                if !is_recorded && shared.runtime.trail.refuses_unrecorded() {
                    return Err(ControlError::StoreFails);
                }
                shared.runtime.refresh_names().await?;
                let page = shared
                    .runtime
                    .store
                    .read(&key, view, after, PAGE_LIMIT)
                    .await?;
                let Some(last) = page.last().filter(|_| self.may_purge(&key)) else {
                    break;
                };
                // Another replica may own the messages by now.
                if !shared.runtime.store.queue_ownership().may_send(&key) {
                    return Err(ControlError::StoreFails);
                }
                after = Some(last.seq);
                purged += page.len() as u64;
                self.drop_page(&key, &page);
                shared.runtime.store.flush().await?;
            }
        }
        Ok(purged)
    }

    /// Whether there still are messages without a binding. If the binding is back, the job is
    /// cancelled.
    pub(super) fn may_purge(&self, key: &BindingKey) -> bool {
        let unbound = self.shared.require_unbound(key);
        if unbound == Err(ControlError::QueueInUse) {
            self.cancelled.cancel();
        }
        unbound.is_ok()
    }

    fn drop_page(&self, key: &BindingKey, page: &[StoredEntry]) {
        let shared = &self.shared;
        let seqs: Vec<_> = page.iter().map(|entry| entry.seq).collect();
        shared.runtime.store.settle(key, &seqs);
        shared.runtime.count_purged(key, page.len());
        let now = shared.runtime.clock.wall();
        for entry in page {
            self.record(key, entry, now);
        }
        shared.change_job(self.id, |job| {
            job.looked_at += page.len() as u64;
            job.matched += page.len() as u64;
        });
        self.on_results(seqs.into_iter().map(|seq| EntryResult {
            id: EntryId {
                binding: key.clone(),
                seq,
            },
            outcome: EntryOutcome::Deleted,
        }));
    }

    /// An entry that cannot be read is only in the results of the job.
    fn record(&self, key: &BindingKey, entry: &StoredEntry, now: Timestamp) {
        let Ok(stored) = &entry.message else { return };
        let outcome = MessageOutcome::Dropped(DropPolicy::Purged);
        let times = (now, now.since(stored.arrived()));
        let record = || TrailRecord::of(stored, (key.clone(), None), outcome, times);
        self.shared.runtime.trail.record(&stored.message, record);
    }
}
