//! Records which conditions were announced, so that a later process can publish their ends.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Document, StateStore, StoreError, Stored};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use super::EventSource;
use super::announcer::Announcement;

static DOCUMENT: Document<Record> = Document::json("announced-conditions.json", 1);
/// How long a call to the store may take, and the time until the next one.
const INTERVAL: Duration = Duration::from_secs(5);
/// In a shared record, a process has ended if it has not renewed its entry for this long.
const MAX_SILENCE: Duration = Duration::from_secs(30);

/// The entries of the processes, each by a random name.
type Record = BTreeMap<String, ProcessEntry>;

#[derive(Debug, Serialize, Deserialize)]
struct ProcessEntry {
    /// The id of the session of events.
    session: String,
    /// Grows while the process runs, if the record is shared.
    renewals: u64,
    announcements: Vec<Announcement>,
}

/// Keeps the record in one store up to date.
struct RecordKeeper {
    source: Arc<EventSource>,
    store: Arc<dyn StateStore>,
    is_shared: bool,
    process: String,
    renewals: u64,
    /// The renewals of each other process, and since when they have stayed the same.
    others: BTreeMap<String, (u64, Instant)>,
}

impl EventSource {
    /// Records the announced conditions in `store`, and takes over those of processes that have ended. If the
    /// store `is_shared`, other replicas use it at the same time. Never returns.
    pub async fn keep_record(self: Arc<Self>, store: Arc<dyn StateStore>, is_shared: bool) {
        let (mut changes, mut has_failed) = (self.announcements_changed.subscribe(), false);
        let mut keeper = RecordKeeper {
            source: self,
            store,
            is_shared,
            process: format!("{:016x}", rand::random::<u64>()),
            renewals: 0,
            others: BTreeMap::new(),
        };
        loop {
            changes.mark_unchanged();
            let saved = timeout(INTERVAL, keeper.update()).await;
            let saved = saved.unwrap_or(Err(StoreError::Unanswered { after: INTERVAL }));
            if let Err(error) = &saved {
                // While the store was away, no process could renew its entry.
                keeper.others.clear();
                if !has_failed {
                    warn!(
                        event = "announcements_not_recorded",
                        %error,
                        "cannot read or write {DOCUMENT}; retrying; if the bridge restarts meanwhile, the event for the end of a condition may be missing"
                    );
                }
            }
            has_failed = saved.is_err();
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = sleep(INTERVAL), if has_failed || is_shared => {}
            }
        }
    }
}

impl RecordKeeper {
    async fn update(&mut self) -> Result<(), StoreError> {
        let session = self.source.settings.session_id.to_string();
        // Each process that still runs writes its entry again.
        let stored = DOCUMENT.read(&*self.store).await?;
        let mut record = stored.or_if_unreadable(Record::new);
        record.retain(|process, entry| *process != self.process && entry.session == session);
        self.others.retain(|process, (renewals, _)| {
            record
                .get(process)
                .is_some_and(|it| it.renewals == *renewals)
        });
        let is_standby = self.source.published.lock().is_standby;
        record.retain(|process, entry| {
            let seen = self.others.entry(process.clone());
            let (_, since) = seen.or_insert((entry.renewals, Instant::now()));
            !self.is_shared || (since.elapsed() >= MAX_SILENCE && !is_standby)
        });
        // Take over the announcements before they are removed from the record. A write that reports
        // a failure may still have removed them.
        for ended in record.values() {
            self.source.inherit(&ended.announcements);
        }
        self.renewals += u64::from(self.is_shared);
        let announcements = self.source.unfinished_announcements();
        let change = |stored: Stored<Record>| {
            let mut all = stored.or_if_unreadable(Record::new);
            all.retain(|process, _| *process != self.process && !record.contains_key(process));
            if !announcements.is_empty() {
                let entry = ProcessEntry {
                    session: session.clone(),
                    renewals: self.renewals,
                    announcements: announcements.clone(),
                };
                all.insert(self.process.clone(), entry);
            }
            ((!all.is_empty()).then_some(all), ())
        };
        DOCUMENT.update(&*self.store, change).await
    }
}
