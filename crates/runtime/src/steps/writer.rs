//! Keeps the durable state of one route in the store, as a log of records under the key of a queue.
//!
//! If another replica may have written, the writer forgets its memory, leaves the waiting messages with
//! their source, and reads the log again, as after a crash.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{
    Clock, Message, MessageId, Name, Placement, PutTarget, ReadLimit, Seq, Store, StoreError,
    StoredMessage, Topic, View,
};
use parking_lot::Mutex;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::durable::RouteState;
use super::table::DurableTable;
use crate::settlement::SettledRun;

/// The session and the topic of a record.
const RECORD_NAME: &str = "step-state";
const READ_LIMIT: ReadLimit = ReadLimit {
    entries: 1_024,
    bytes: 1 << 20,
};
/// How often a replica on standby looks whether it has become active.
const STANDBY_CHECK: Duration = Duration::from_millis(100);
/// How often a failing store is tried. This does not grow, because the queue of the source fills up meanwhile.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// What a record costs in the store beside its changes, in bytes.
const RECORD_OVERHEAD: u64 = 200;
/// A snapshot replaces the records when they are this much larger than the table.
const COMPACTION_BYTES: u64 = 256 << 10;

pub(crate) struct StateWriter {
    pub(crate) state: Arc<RouteState>,
    pub(crate) store: Arc<dyn Store>,
    pub(crate) clock: Arc<dyn Clock>,
    /// See [`StepMemory::state_lock`](super::StepMemory::state_lock).
    pub(crate) state_lock: Arc<Mutex<()>>,
    /// The writer writes what is left, and ends.
    pub(crate) stop: CancellationToken,
}

/// The records that the store has.
#[derive(Default)]
struct StateLog {
    records: Vec<Seq>,
    bytes: u64,
}

impl StateWriter {
    pub(crate) async fn run(self) {
        while !self.stop.is_cancelled() {
            tokio::select! {
                biased;
                () = self.state.outdated.notified() => {}
                _ = self.load_and_write() => {}
            }
            let _lock = self.state_lock.lock();
            self.state.replace_table(None);
            *self.state.waiting.lock() = None;
        }
    }

    /// Returns when it has to stop, or to begin again.
    async fn load_and_write(&self) -> Option<()> {
        let load = async {
            // The store may learn only later that another replica has taken over.
            while self.state.has_lost_lease.load(Ordering::Relaxed)
                || !self.store.queue_ownership().sends(&self.state.queue)
            {
                sleep(STANDBY_CHECK).await;
            }
            self.retry(|| self.load()).await
        };
        let (table, mut log) = self.stop.run_until_cancelled(load).await??;
        self.state.replace_table(Some(table));
        loop {
            let group = self.state.sync_group.lock().clone();
            if let Some(group) = group {
                tokio::select! {
                    biased;
                    () = self.stop.cancelled() => {}
                    () = self.state.urgent.notified() => {}
                    () = group.reached(&*self.clock) => {}
                }
            }
            let changed = self.state.changed.notified();
            if !self.write_batch(&mut log).await?
                && self.stop.run_until_cancelled(changed).await.is_none()
            {
                break;
            }
        }
        self.state.table.lock().save_clock();
        self.write_batch(&mut log).await.map(drop)
    }

    async fn load(&self) -> Result<(DurableTable, StateLog), StoreError> {
        let (mut table, mut log) = (self.state.empty_table(), StateLog::default());
        loop {
            let after = log.records.last().copied();
            let page = (self
                .store
                .read(&self.state.queue, View::Queue, after, READ_LIMIT))
            .await?;
            if page.is_empty() {
                return Ok((table, log));
            }
            for entry in page {
                log.records.push(entry.seq);
                log.bytes += RECORD_OVERHEAD + entry.size();
                let applied = match entry.message {
                    Ok(stored) => table
                        .apply_record(&stored.message.payload)
                        .map_err(|it| it.to_string()),
                    Err(error) if error.is_transient() => return Err(error),
                    Err(error) => Err(error.to_string()),
                };
                if let Err(error) = applied {
                    error!(
                        event = "step_state_damaged",
                        route = %self.state.queue.route,
                        error,
                        "a record of the state of the steps cannot be read; the next results may lack readings"
                    );
                }
            }
        }
    }

    /// Writes the changes so far. Returns whether there were any; `None` after a failure during a stop.
    async fn write_batch(&self, log: &mut StateLog) -> Option<bool> {
        let (messages, results, records, is_snapshot, is_empty) = {
            let _lock = self.state_lock.lock();
            let results = self.state.take_postponed();
            let mut table = self.state.table.lock();
            let messages = std::mem::take(&mut *self.state.unwritten.lock());
            if !table.has_changes() && messages.is_empty() {
                return Some(false);
            }
            // An empty table leaves no queue behind.
            let is_empty = table.is_empty();
            let is_snapshot = is_empty || log.bytes > table.bytes() + COMPACTION_BYTES;
            (
                messages,
                results,
                table.take_records(is_snapshot),
                is_snapshot,
                is_empty,
            )
        };
        let mut obsolete = if is_snapshot {
            std::mem::take(log).records
        } else {
            Vec::new()
        };
        for record in records {
            log.bytes += RECORD_OVERHEAD + record.len() as u64;
            let record = self.message_of(record)?;
            log.records.push(self.retry(|| self.put(&record)).await?);
        }
        if is_empty {
            obsolete.append(&mut std::mem::take(log).records);
        }
        if !obsolete.is_empty() {
            self.store.settle(&self.state.queue, &obsolete);
        }
        self.state.release(results);
        let mut settled = SettledRun::default();
        for token in messages {
            settled.push(token);
        }
        Some(true)
    }

    fn message_of(&self, record: Vec<u8>) -> Option<Arc<StoredMessage>> {
        let (session, now) = (Name::parse(RECORD_NAME).ok()?, self.clock.wall());
        let message = Message::new(Topic::parse(RECORD_NAME).ok()?, record);
        let id = MessageId::new(now, rand::random());
        Some(Arc::new(StoredMessage::new(id, session, now, message)))
    }

    async fn put(&self, record: &Arc<StoredMessage>) -> Result<Seq, StoreError> {
        let binding = self.state.queue.clone();
        let to = vec![PutTarget {
            binding,
            placement: Placement::Queue,
        }];
        let stored = self.store.put(record.clone(), to).await;
        stored.inspect_err(|_| self.store.resume(&self.state.queue))
    }

    /// Calls the store until it succeeds. `None` after a failure during a stop.
    async fn retry<T, F: Future<Output = Result<T, StoreError>>>(
        &self,
        call: impl Fn() -> F,
    ) -> Option<T> {
        let since = self.clock.monotonic();
        *self.state.waiting.lock() = Some((since, None));
        for failures in 1_u64.. {
            let error = match call().await {
                Ok(result) => {
                    *self.state.waiting.lock() = None;
                    return Some(result);
                }
                Err(error) => error,
            };
            if failures == 1 {
                warn!(
                    event = "step_state_unavailable",
                    route = %self.state.queue.route,
                    %error,
                    "cannot read or write the state of the steps, so the source waits; retrying"
                );
            }
            *self.state.waiting.lock() = Some((since, Some(error.to_string())));
            let delay = sleep(RETRY_INTERVAL);
            self.stop.run_until_cancelled(delay).await?;
        }
        None
    }
}
