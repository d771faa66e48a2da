//! Keeps the records of the source sessions in a document that other replicas may write too.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, StateStore, StoreError, process_task};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::record::SourceRecord;

/// How long a call to the store may take.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a change of subscriptions waits until it is recorded.
const SAVE_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay before a failed write is repeated.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// A document, and the task that writes the records of this replica into it.
#[derive(Debug)]
pub(super) struct SourceDocument {
    wanted: watch::Sender<Vec<SourceRecord>>,
    /// The records of the latest attempt to write.
    attempted: watch::Receiver<Vec<SourceRecord>>,
    _writing: AbortOnDropHandle<()>,
}

impl SourceDocument {
    /// Reads the document, and returns the records for which `is_own` holds. A document that cannot be
    /// read counts as empty, because messages have to flow all the same.
    pub(super) async fn open(
        (store, name): (Arc<dyn StateStore>, &'static str),
        clock: Arc<dyn Clock>,
        is_own: impl Fn(&SourceRecord) -> bool,
    ) -> (Self, Vec<SourceRecord>) {
        let loaded = in_time(store.load(name)).await.map_err(|it| it.to_string());
        let records = loaded.and_then(|text| parse(text.as_deref()).map_err(|it| it.to_string()));
        let mut records = records.unwrap_or_else(|error| {
            warn!(
                event = "routing_forgotten",
                document = name,
                error,
                "cannot read the record of the source sessions: if a route has moved to another \
                 session, the messages that the broker holds for the old one are not forwarded"
            );
            Vec::new()
        });
        records.retain(is_own);
        let (wanted, changes) = watch::channel(records.clone());
        let (attempts, attempted) = watch::channel(records.clone());
        let writing = keep_saved((store, name), changes, attempts);
        let document = Self {
            wanted,
            attempted,
            _writing: AbortOnDropHandle::new(tokio::spawn(process_task(clock, writing))),
        };
        (document, records)
    }

    /// Replaces the records of this replica. They are written in the background.
    pub(super) fn set(&self, records: Vec<SourceRecord>) {
        if *self.wanted.borrow() != records {
            self.wanted.send_replace(records);
        }
    }

    /// Waits a short time until the records are written, or the store has failed.
    pub(super) async fn saved(&self) {
        let (wanted, mut attempted) = (self.wanted.borrow().clone(), self.attempted.clone());
        // The task goes on trying, and logs a failure.
        let _ = timeout(SAVE_TIMEOUT, attempted.wait_for(|it| *it == wanted)).await;
    }
}

async fn keep_saved(
    (store, name): (Arc<dyn StateStore>, &'static str),
    mut changes: watch::Receiver<Vec<SourceRecord>>,
    attempts: watch::Sender<Vec<SourceRecord>>,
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
            let text = (!all.is_empty()).then(|| serde_json::json!(all).to_string());
            (text, ())
        });
        let result = in_time(update).await;
        attempts.send_replace(own.clone());
        let Err(error) = result else {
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

fn parse(text: Option<&str>) -> serde_json::Result<Vec<SourceRecord>> {
    serde_json::from_str(text.unwrap_or("[]"))
}

async fn in_time<T>(call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    let after = STORE_TIMEOUT;
    let result = timeout(after, call).await;
    result.unwrap_or(Err(StoreError::Unanswered { after }))
}
