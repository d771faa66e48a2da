//! Keeps the records of the source sessions in a document that other replicas may write too.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, StateStore, StoreError, process_task};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::record::SourceRecord;

/// How long a call to the store may take.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a change of subscriptions waits until it is recorded.
const SAVE_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay before a failed call is repeated.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A store, and the name of a document in it.
type DocumentPlace = (Arc<dyn StateStore>, &'static str);

/// A record in a document.
#[derive(Serialize, Deserialize)]
struct StoredRecord {
    #[serde(flatten)]
    record: SourceRecord,
    /// All earlier feeds are late. Older versions of the bridge need this field, and write only this.
    overtaken: bool,
}

/// A document with records. It is first read, and then written.
#[derive(Debug)]
pub(super) struct SourceDocument {
    place: DocumentPlace,
    clock: Arc<dyn Clock>,
    reading: JoinSet<Vec<SourceRecord>>,
    writer: Option<DocumentWriter>,
}

/// The task that writes the records of this replica.
#[derive(Debug)]
struct DocumentWriter {
    wanted: watch::Sender<Vec<SourceRecord>>,
    /// The records of the latest attempt to write.
    attempted: watch::Receiver<Vec<SourceRecord>>,
    /// The records of the latest write that has succeeded.
    stored: watch::Receiver<Vec<SourceRecord>>,
    _task: AbortOnDropHandle<()>,
}

impl SourceDocument {
    pub(super) fn new(place: DocumentPlace, clock: Arc<dyn Clock>) -> Self {
        Self {
            place,
            clock,
            reading: JoinSet::new(),
            writer: None,
        }
    }

    pub(super) const fn store(&self) -> &Arc<dyn StateStore> {
        &self.place.0
    }

    /// Reads the records with one attempt; `None` if the store has failed.
    pub(super) async fn read_now(&self) -> Option<Vec<SourceRecord>> {
        read(&self.place).await.ok()
    }

    /// Reads the records in the background. After `limit` the document counts as empty, because
    /// messages have to flow all the same.
    pub(super) fn start_reading(&mut self, limit: Option<Duration>) {
        let (place, name) = (self.place.clone(), self.place.1);
        let attempts = async move {
            let mut fails = false;
            loop {
                match read(&place).await {
                    Ok(records) => return records,
                    Err(error) if !std::mem::replace(&mut fails, true) => warn!(
                        event = "routing_unread",
                        document = name,
                        %error,
                        "cannot read the record of the source sessions; retrying"
                    ),
                    Err(_) => {}
                }
                sleep(RETRY_DELAY).await;
            }
        };
        let reading = async move {
            let Some(limit) = limit else {
                return attempts.await;
            };
            let records = timeout(limit, attempts).await;
            records
                .inspect_err(|error| log_forgotten(name, error))
                .unwrap_or_default()
        };
        self.reading
            .spawn(process_task(self.clock.clone(), reading));
    }

    /// The result of [`Self::start_reading`]. The future can be dropped at any time.
    pub(super) async fn records(&mut self) -> Vec<SourceRecord> {
        match self.reading.join_next().await {
            Some(records) => records.unwrap_or_default(),
            None => pending().await,
        }
    }

    /// From now on this replica writes the document, which has these records of its own.
    pub(super) fn open(&mut self, own: &[SourceRecord]) {
        let (wanted, changes) = watch::channel(own.to_vec());
        let (attempts, attempted) = watch::channel(own.to_vec());
        let (successes, stored) = watch::channel(own.to_vec());
        let writing = process_task(
            self.clock.clone(),
            keep_saved(self.place.clone(), changes, attempts, successes),
        );
        self.writer = Some(DocumentWriter {
            wanted,
            attempted,
            stored,
            _task: AbortOnDropHandle::new(tokio::spawn(writing)),
        });
    }

    pub(super) const fn is_open(&self) -> bool {
        self.writer.is_some()
    }

    /// Whether the store has the present routing of this session.
    pub(super) fn has_stored(&self, record: &SourceRecord) -> bool {
        let is_equal = |it: &SourceRecord| it.is_same(record) && it.feeds == record.feeds;
        let writer = self.writer.as_ref();
        writer.is_some_and(|writer| writer.stored.borrow().iter().any(is_equal))
    }

    /// Stops reading and writing.
    pub(super) fn close(&mut self) {
        (self.reading, self.writer) = (JoinSet::new(), None);
    }

    /// Replaces the records of this replica, if the document is open. They are written in the
    /// background.
    pub(super) fn set(&self, records: Vec<SourceRecord>) {
        if let Some(writer) = self
            .writer
            .as_ref()
            .filter(|it| *it.wanted.borrow() != records)
        {
            writer.wanted.send_replace(records);
        }
    }

    /// Waits a short time until the records are written, or the store has failed.
    pub(super) async fn saved(&self) {
        let Some(writer) = &self.writer else { return };
        let (wanted, mut attempted) = (writer.wanted.borrow().clone(), writer.attempted.clone());
        // The task goes on trying, and logs a failure.
        let _ = timeout(SAVE_TIMEOUT, attempted.wait_for(|it| *it == wanted)).await;
    }
}

/// A damaged document counts as empty.
pub(super) async fn read((store, name): &DocumentPlace) -> Result<Vec<SourceRecord>, StoreError> {
    let text = in_time(store.load(name)).await?;
    let records = parse(text.as_deref()).inspect_err(|error| log_forgotten(name, error));
    Ok(records.unwrap_or_default())
}

fn log_forgotten(document: &str, error: &dyn std::error::Error) {
    warn!(
        event = "routing_forgotten",
        document,
        %error,
        "cannot read the record of the source sessions: if a route has moved to another session, \
         the messages that the broker has for the old one are not forwarded"
    );
}

async fn keep_saved(
    (store, name): DocumentPlace,
    mut changes: watch::Receiver<Vec<SourceRecord>>,
    attempts: watch::Sender<Vec<SourceRecord>>,
    successes: watch::Sender<Vec<SourceRecord>>,
) {
    // The records of this replica that the document may have.
    let mut written = attempts.borrow().clone();
    let mut fails = false;
    while fails || changes.changed().await.is_ok() {
        let own = changes.borrow_and_update().clone();
        let new = own.iter().filter(|record| !written.contains(record));
        written.extend(new.cloned().collect::<Vec<_>>());
        let update = store.update(name, |text| {
            // A damaged document was reported when it was read.
            let mut all = parse(text).unwrap_or_default();
            all.retain(|record| !written.iter().any(|own| own.is_same(record)));
            all.extend(own.iter().cloned());
            ((!all.is_empty()).then(|| to_text(all)), ())
        });
        let result = in_time(update).await;
        attempts.send_replace(own.clone());
        let Err(error) = result else {
            successes.send_replace(own.clone());
            (written, fails) = (own, false);
            continue;
        };
        if !std::mem::replace(&mut fails, true) {
            warn!(
                event = "routing_not_remembered",
                document = name,
                %error,
                "cannot save the record of the source sessions; retrying"
            );
        }
        let _ = timeout(RETRY_DELAY, changes.changed()).await;
    }
}

pub(super) fn parse(text: Option<&str>) -> serde_json::Result<Vec<SourceRecord>> {
    let stored: Vec<StoredRecord> = serde_json::from_str(text.unwrap_or("[]"))?;
    let records = stored.into_iter().map(|mut stored| {
        if stored.overtaken {
            stored.record.stop_waiting();
        }
        stored.record
    });
    Ok(records.collect())
}

pub(super) fn to_text(records: Vec<SourceRecord>) -> String {
    let stored = records.into_iter().map(|record| StoredRecord {
        overtaken: !record.earlier.is_empty() && !record.is_awaited(),
        record,
    });
    serde_json::json!(stored.collect::<Vec<_>>()).to_string()
}

async fn in_time<T>(call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    let after = STORE_TIMEOUT;
    let result = timeout(after, call).await;
    result.unwrap_or(Err(StoreError::Unanswered { after }))
}
