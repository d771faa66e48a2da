//! Who gets the results of a redrive: the call that waits for it, or the observer of its job.

use std::collections::HashMap;
use std::sync::Arc;

use bridge_runtime::operator::WatchReceiver;
use parking_lot::Mutex;

use crate::{ControlShared, EntryId, EntryResult, JobId, JobObserver, JobStatus};

/// Keeps the results for a call, until the call hands its redrive over to an observer.
#[derive(Debug)]
pub(crate) struct RedriveReport(Mutex<Recipient>);

#[derive(Debug)]
enum Recipient {
    Call {
        results: Vec<EntryResult>,
        /// What becomes of the entries that have moved, if the call waits for that.
        watched: HashMap<EntryId, WatchReceiver>,
        has_ended: bool,
    },
    Job(Arc<dyn JobObserver>),
}

impl RedriveReport {
    pub(crate) fn of_call() -> Arc<Self> {
        Arc::new(Self(Mutex::new(Recipient::Call {
            results: Vec::new(),
            watched: HashMap::new(),
            has_ended: false,
        })))
    }

    pub(crate) fn of_job(observer: Arc<dyn JobObserver>) -> Arc<Self> {
        Arc::new(Self(Mutex::new(Recipient::Job(observer))))
    }

    /// Whether a call waits for the results.
    pub(super) fn is_awaited(&self) -> bool {
        matches!(*self.0.lock(), Recipient::Call { .. })
    }

    /// Lets the call learn what becomes of an entry. `watch` is only called if there is a call.
    pub(super) fn watch(&self, id: &EntryId, watch: impl FnOnce() -> WatchReceiver) {
        if let Recipient::Call { watched, .. } = &mut *self.0.lock() {
            watched.insert(id.clone(), watch());
        }
    }

    /// Lists the job, and gives the results so far and all later ones to `observer`. Returns `None`, and changes
    /// nothing, if the redrive has ended meanwhile.
    pub(crate) fn hand_over(
        &self,
        shared: &ControlShared,
        (id, is_dry_run): (JobId, bool),
        observer: Arc<dyn JobObserver>,
    ) -> Option<JobStatus> {
        let mut recipient = self.0.lock();
        let Recipient::Call {
            results,
            has_ended: false,
            ..
        } = &*recipient
        else {
            return None;
        };
        if !is_dry_run {
            observer.on_results(id, results);
        }
        *recipient = Recipient::Job(observer);
        shared.list_job(id)
    }

    /// The results for the call, and what becomes of the entries that have moved.
    pub(crate) fn take(&self) -> (Vec<EntryResult>, HashMap<EntryId, WatchReceiver>) {
        match &mut *self.0.lock() {
            Recipient::Call {
                results, watched, ..
            } => (std::mem::take(results), std::mem::take(watched)),
            Recipient::Job(_) => Default::default(),
        }
    }
}

impl JobObserver for RedriveReport {
    fn on_results(&self, job: JobId, more: &[EntryResult]) {
        match &mut *self.0.lock() {
            Recipient::Call { results, .. } => results.extend_from_slice(more),
            Recipient::Job(observer) => observer.on_results(job, more),
        }
    }

    fn ended(&self, job: &JobStatus) {
        match &mut *self.0.lock() {
            Recipient::Call { has_ended, .. } => *has_ended = true,
            Recipient::Job(observer) => observer.ended(job),
        }
    }
}
