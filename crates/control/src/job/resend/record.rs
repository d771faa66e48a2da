//! The record of the running resends, which lets them continue after a restart, or at another replica.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Document, StateStore, StoreError, Stored};
use bridge_trail::TrailPosition;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::reader::FAILURES;
use crate::job::{JobId, JobOutcomes, JobState, JobStatus};
use crate::{Control, ControlError, ControlShared};

/// The record of each job, by its id.
static DOCUMENT: Document<Records> = Document::json("resends", 1);
/// How long a request to the store may take.
const TIMEOUT: Duration = Duration::from_secs(5);
/// A running job changes its record at least this often.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
/// A replica continues a job whose record has not changed for this long.
const ABANDONED_AFTER: Duration = Duration::from_secs(10);

type Records = BTreeMap<String, ResendRecord>;

/// One running resend.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ResendRecord {
    /// The key of the queue, so that the job follows a rename, and reaches no other binding (I33).
    queue: String,
    request: serde_json::Value,
    /// A random number of the run that works on the job.
    owner: u32,
    /// The replica of that run, if it is known.
    pub(super) replica: Option<String>,
    heartbeats: u64,
    /// All selected messages up to this position of the archive are in the queue.
    position: Option<String>,
    looked_at: u64,
    matched: u64,
    done: u64,
    failed: BTreeMap<String, u64>,
    outcomes: JobOutcomes,
    notes: Vec<String>,
}

/// A resend that no replica is running.
#[derive(Debug, Clone)]
pub struct InterruptedResend {
    pub(super) id: JobId,
    pub(super) record: ResendRecord,
}

/// Keeps the record of one job up to date. Without a store, it does nothing.
#[derive(Debug)]
pub(super) struct RecordKeeper {
    state: Option<Arc<dyn StateStore>>,
    id: String,
    /// Locked during a write, so that an older record never replaces a newer one.
    record: Mutex<ResendRecord>,
}

// === impl ResendRecord ===

impl ResendRecord {
    pub(super) fn new(queue: &BindingKey, request: serde_json::Value) -> Self {
        Self {
            queue: queue.to_string(),
            request,
            ..Self::default()
        }
    }

    pub(super) fn queue(&self) -> Option<BindingKey> {
        self.queue.parse().ok()
    }

    pub(super) fn position(&self) -> Option<TrailPosition> {
        self.position.as_ref()?.parse().ok()
    }

    /// Gives `job` the recorded counts.
    pub(super) fn restore(&self, job: &mut JobStatus) {
        (job.looked_at, job.among) = (self.looked_at, self.looked_at);
        (job.matched, job.done, job.outcomes) = (self.matched, self.done, self.outcomes);
        let failed = FAILURES
            .into_iter()
            .filter_map(|name| Some((name, *self.failed.get(name)?)));
        (job.failed, job.notes) = (failed.collect(), self.notes.clone());
    }
}

// === impl InterruptedResend ===

impl InterruptedResend {
    /// The id of the job.
    pub const fn id(&self) -> JobId {
        self.id
    }

    /// The [request](super::Resend::request) with which it began.
    pub const fn request(&self) -> &serde_json::Value {
        &self.record.request
    }
}

// === impl Control ===

impl Control {
    /// The resends that a stop or a crash has interrupted, and that this replica can continue. If
    /// replicas share the record, this watches it for ten seconds: a job that runs changes it.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the record cannot be read.
    pub async fn interrupted_resends(&self) -> Result<Vec<InterruptedResend>, ControlError> {
        let (records, _) = self.running()?.resend_records().await?;
        let (shared, jobs) = (self.running()?, self.jobs()?);
        let interrupted = records.into_iter().filter_map(|(id, record)| {
            let (id, queue) = (id.parse().ok()?, record.queue()?);
            let is_known = jobs
                .iter()
                .any(|job| job.id == id && job.state != JobState::Interrupted);
            (!is_known && shared.sends_here(&queue)).then_some(InterruptedResend { id, record })
        });
        Ok(interrupted.collect())
    }
}

// === impl ControlShared ===

impl ControlShared {
    /// A resend that some replica is running, as `the resend ID at replica NAME`. This may take ten seconds.
    pub(in crate::job) async fn running_resend(&self) -> Result<Option<String>, StoreError> {
        let (_, mut running) = self.resend_records().await?;
        Ok(running
            .pop_first()
            .map(|(id, record)| match record.replica {
                Some(replica) => format!("the resend {id} at replica {replica}"),
                None => format!("the resend {id}"),
            }))
    }

    /// The records that no replica changes, and the others.
    async fn resend_records(&self) -> Result<(Records, Records), StoreError> {
        let Some(recorder) = self.runtime.recorder().cloned() else {
            return Ok(Default::default());
        };
        let load = async || {
            let stored = within_timeout(DOCUMENT.read(&**recorder.state())).await?;
            // No resend can continue without its record.
            Ok::<_, StoreError>(stored.or_if_unreadable(Records::new))
        };
        let mut records = load().await?;
        if !recorder.is_shared() || records.is_empty() {
            return Ok((records, Records::new()));
        }
        sleep(ABANDONED_AFTER).await;
        let mut later = load().await?;
        records.retain(|id, record| later.get(id) == Some(record));
        later.retain(|id, _| !records.contains_key(id));
        Ok((records, later))
    }
}

// === impl RecordKeeper ===

impl RecordKeeper {
    pub(super) fn new(state: Option<Arc<dyn StateStore>>, id: JobId, record: ResendRecord) -> Self {
        let owner = rand::random();
        Self {
            state,
            id: id.to_string(),
            record: Mutex::new(ResendRecord { owner, ..record }),
        }
    }

    /// Saves the record for this run, if the store still has `stored`.
    pub(super) async fn claim(&self, stored: Option<ResendRecord>) -> Result<(), ControlError> {
        let record = self.record.lock().await;
        let claimed = self
            .replace(|old| old == stored.as_ref(), Some(&record))
            .await;
        let claimed = claimed.map_err(ControlError::NotRecorded)?;
        claimed.then_some(()).ok_or(ControlError::Busy)
    }

    /// Saves the progress. If the store fails, a restart repeats more messages.
    pub(super) async fn save(&self, position: TrailPosition, job: &JobStatus) {
        let mut record = self.record.lock().await;
        record.position = Some(position.to_string());
        (record.looked_at, record.matched, record.done) = (job.looked_at, job.matched, job.done);
        record.failed = job
            .failed
            .iter()
            .map(|(name, count)| ((*name).to_owned(), *count))
            .collect();
        (record.outcomes, record.notes) = (job.outcomes, job.notes.clone());
        self.write(&record).await;
    }

    /// Shows the other replicas that the job runs. Returns when one of them has taken it over.
    pub(super) async fn keep_alive(&self) {
        loop {
            sleep(HEARTBEAT_INTERVAL).await;
            let mut record = self.record.lock().await;
            record.heartbeats += 1;
            if self.write(&record).await == Some(false) {
                return;
            }
        }
    }

    /// Removes the record of a job that has ended. This retries until `given_up`, because otherwise
    /// the next start would continue the job.
    pub(super) async fn remove(&self, given_up: &CancellationToken) {
        let owner = self.record.lock().await.owner;
        let is_own = |old: Option<&ResendRecord>| old.is_some_and(|old| old.owner == owner);
        let removing = async {
            while self.replace(is_own, None).await.is_err() {
                sleep(HEARTBEAT_INTERVAL).await;
            }
        };
        given_up.run_until_cancelled(removing).await;
    }

    /// Returns whether this run still owns the job; `None` if the store has failed.
    async fn write(&self, record: &ResendRecord) -> Option<bool> {
        let is_own = |old: Option<&ResendRecord>| old.is_some_and(|old| old.owner == record.owner);
        self.replace(is_own, Some(record)).await.ok()
    }

    /// Replaces the record if the stored one `is_expected`. Returns whether it was.
    async fn replace(
        &self,
        is_expected: impl Fn(Option<&ResendRecord>) -> bool,
        new: Option<&ResendRecord>,
    ) -> Result<bool, StoreError> {
        let Some(state) = &self.state else {
            return Ok(true);
        };
        let change = |stored: Stored<Records>| {
            // An unreadable document does not say that another run has taken the job.
            let is_unreadable = matches!(stored, Stored::Unreadable);
            let mut records = stored.or_if_unreadable(Records::new);
            let replaces = is_unreadable || is_expected(records.get(&self.id));
            if replaces {
                match new {
                    Some(new) => records.insert(self.id.clone(), new.clone()),
                    None => records.remove(&self.id),
                };
            }
            ((!records.is_empty()).then_some(records), replaces)
        };
        within_timeout(DOCUMENT.update(&**state, change)).await
    }
}

async fn within_timeout<T>(
    request: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let answer = timeout(TIMEOUT, request).await;
    answer.unwrap_or(Err(StoreError::Unanswered { after: TIMEOUT }))
}
