//! The state that all calls of the admin API share.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bridge_control::Control;
use bridge_core::{BoxFuture, Clock};
use bridge_runtime::Trail;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Semaphore;
use tokio_util::task::TaskTracker;
use tracing::error;

use crate::audit::{AuditRecord, Auditor};
use crate::auth::{Auth, Principal};
use crate::bridge::ManagedBridge;
use crate::concurrency::ConcurrencyLimits;
use crate::forbidden::ForbiddenCalls;
use crate::mailbox::{CallState, ForwardedRequest, ForwardedResponse, Mailbox};
use crate::problem::{Problem, ProblemKind};
use crate::quotations::QuotationReaders;
use crate::rates::RateWindow;
use crate::types::{AlarmView, ConditionView, RemovedBinding, ReplicaRole, ReplicaView};

/// How often the counters, and the files of tokens and certificates, are read again.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How often a bridge that starts is asked whether its stores are open.
const OPENING_INTERVAL: Duration = Duration::from_millis(50);

/// What every call can use.
pub(crate) struct AppState {
    pub(crate) bridge: Arc<dyn ManagedBridge>,
    pub(crate) control: Control,
    pub(crate) auth: Arc<Auth>,
    pub(crate) auditor: Auditor,
    forbidden: Mutex<ForbiddenCalls>,
    quotation_readers: Mutex<QuotationReaders>,
    pub(crate) limits: Arc<ConcurrencyLimits>,
    /// Locked while a call reads the actions in the trail.
    reading_actions: Arc<tokio::sync::Mutex<()>>,
    /// Locked while a call tries a message against steps.
    pub(crate) explaining: Arc<tokio::sync::Mutex<()>>,
    pub(crate) clock: Arc<dyn Clock>,
    rates: Mutex<RateWindow>,
    pub(crate) others: Mutex<OtherReplicas>,
    /// Reaches the other replicas; `None` without a shared queue.
    pub(crate) mailbox: Option<Arc<Mailbox>>,
    /// Taken for an exchange with the other replicas, so that an older state cannot replace a newer one.
    pub(crate) exchange_turn: Semaphore,
    /// Taken during a call of `leave`. Meanwhile, the other replicas do not count on this one.
    pub(crate) leave_turn: Semaphore,
    /// The changes that have not ended yet, even if their client has disconnected.
    pub(crate) changes: TaskTracker,
    /// False if a command reads a data folder without knowing its configuration.
    pub(crate) has_configuration: bool,
}

impl AppState {
    pub(crate) fn new(
        bridge: Arc<dyn ManagedBridge>,
        control: Control,
        auth: Arc<Auth>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let mailbox = bridge
            .shared_state()
            .map(|store| Arc::new(Mailbox::new(store, auth.clone())));
        if mailbox.is_some() {
            let described = bridge.described();
            auth.share_sessions(&described.bridge);
            control.name_replica(described.replica.as_deref().unwrap_or_default());
        }
        Self {
            mailbox,
            auditor: Auditor::new(control.trail(), clock.clone()),
            forbidden: Mutex::default(),
            quotation_readers: Mutex::default(),
            limits: Arc::default(),
            reading_actions: Arc::default(),
            explaining: Arc::default(),
            bridge,
            control,
            auth,
            clock,
            rates: Mutex::default(),
            others: Mutex::default(),
            exchange_turn: Semaphore::new(1),
            leave_turn: Semaphore::new(1),
            changes: TaskTracker::new(),
            has_configuration: true,
        }
    }

    /// Waits until the bridge has reached its stores for the first time.
    pub(crate) async fn until_stores_are_open(&self) {
        while !self.bridge.has_opened_stores() {
            tokio::time::sleep(OPENING_INTERVAL).await;
        }
    }

    /// A request of `who` for another replica, without a body.
    pub(crate) fn forwarded(&self, who: &Principal, method: &str, uri: &str) -> ForwardedRequest {
        let described = self.bridge.described();
        ForwardedRequest {
            client: who.forwarded_by(described.replica.as_deref().unwrap_or_default()),
            method: method.to_owned(),
            uri: uri.to_owned(),
            body: String::new(),
        }
    }

    /// See [`Mailbox::ask`]. Without a shared queue, nobody is asked.
    pub(crate) async fn ask(
        &self,
        to: &[ReplicaView],
        request: &ForwardedRequest,
        is_enough: fn(&ForwardedResponse) -> bool,
    ) -> Vec<CallState> {
        let Some(mailbox) = &self.mailbox else {
            return Vec::new();
        };
        let is_running = |process_id: &str| self.others.lock().is_running(process_id);
        mailbox.ask((to, &is_running), request, is_enough).await
    }

    /// Answers the calls of other replicas with `routes`. Never returns.
    pub(crate) async fn answer_calls(&self, routes: axum::Router) {
        let Some(mailbox) = &self.mailbox else {
            return std::future::pending().await;
        };
        // No other replica knows this process earlier.
        self.until_stores_are_open().await;
        mailbox
            .answer_calls(routes, || self.others.lock().views.is_empty())
            .await;
    }

    /// Whether the replicas keep their waiting messages in one database.
    pub(crate) const fn has_shared_queue(&self) -> bool {
        self.mailbox.is_some()
    }

    /// `who` requests this. `action` is a verb, and `what` is for example a filter or a binding.
    pub(crate) fn audit(
        &self,
        who: &Principal,
        action: &'static str,
        what: impl Display,
    ) -> AuditRecord {
        self.auditor.record(who.actor(), action, what)
    }

    /// Records that the answer to `call` shows a quotation to `who`, unless a recent record covers that. Nothing
    /// waits for the trail, because the status has to answer while the disk hangs.
    pub(crate) fn record_quotation(&self, who: &Principal, call: impl Display) {
        let now = self.clock.monotonic();
        let is_recorded = self.quotation_readers.lock().add(&who.name, now);
        if is_recorded {
            let what = format_args!("texts that may quote messages, first in {call}");
            let record = self.audit(who, "read", what);
            record.done("shown; this record covers the next hour");
        }
    }

    /// Records a call that the role of `who` does not allow, or only counts it if there are too many.
    pub(crate) fn record_forbidden(&self, who: &Principal, call: impl Display, why: &str) {
        let is_recorded = self
            .forbidden
            .lock()
            .add(who.actor(), self.clock.monotonic());
        if is_recorded {
            self.audit(who, "forbidden", call).refused(why);
        }
    }

    /// Records the number of the calls that were only counted, once their minute is over at `now`, or else at once.
    pub(crate) fn record_forbidden_counts(&self, now: Option<Duration>) {
        let counts = self.forbidden.lock().take_unrecorded(now);
        for (actor, count) in counts {
            let what = format_args!("further calls within a minute: {count}");
            let record = self.auditor.record(actor, "forbidden", what);
            record.refused("the role does not allow them");
        }
    }

    /// Reads the trail in a thread that may block. Only one call at a time does, also after its
    /// client has disconnected, because it has all actions in memory.
    pub(crate) async fn read_trail<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Trail) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Problem> {
        let turn = self.reading_actions.clone().lock_owned().await;
        let trail = self.auditor.trail.clone();
        let found = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            read(&trail)
        });
        let found = found.await.map_err(io::Error::other).flatten();
        found.map_err(|error| {
            // The error may contain paths of this machine, so the answer does not repeat it.
            error!(event = "call_store_failed", %error, "the trail cannot be read");
            let detail = "the trail cannot be read; the bridge's log says why (call_store_failed)";
            Problem::new(ProblemKind::StoreUnavailable, detail)
        })
    }

    pub(crate) fn rates(&self) -> MutexGuard<'_, RateWindow> {
        self.rates.lock()
    }

    /// Waits until all changes have ended.
    pub(crate) async fn end(&self) {
        self.record_forbidden_counts(None);
        self.changes.close();
        self.changes.wait().await;
    }

    /// Runs a change in its own task. So the change ends, and its result is recorded, even if the
    /// client disconnects. The client gets its answer after the trail has the result.
    pub(crate) async fn spawn_change<T: Send + 'static>(
        &self,
        act: impl Future<Output = Result<T, Problem>> + Send + 'static,
    ) -> Result<T, Problem> {
        let act: BoxFuture<'static, _> = Box::pin(act);
        let result = self.changes.spawn(act).await;
        // If this fails, the trail logs it and tries again. The change is made anyway.
        self.auditor.flush().await;
        result.unwrap_or_else(|failure| {
            error!(event = "call_failed", error = %failure, "a defect; please report it");
            Err(Problem::defect())
        })
    }
}

/// What the other replicas have shown last.
#[derive(Debug, Default)]
pub(crate) struct OtherReplicas {
    pub(crate) views: Vec<ReplicaView>,
    pub(crate) conditions: Vec<ConditionView>,
    /// The latest report of each replica that is not silent.
    pub(crate) reports: Vec<MemberReport>,
    /// The newest raised alarms of each replica that is not silent.
    pub(crate) alarms: Vec<AlarmView>,
    /// How many alarms are raised at these replicas.
    pub(crate) alarms_raised: usize,
    pub(crate) removed_bindings: Vec<RemovedBinding>,
    /// Why messages are delayed, by the name of the replica and then of the binding.
    pub(crate) obstacles: BTreeMap<String, BTreeMap<String, String>>,
}

impl OtherReplicas {
    /// Whether the process with this id has reported lately.
    pub(crate) fn is_running(&self, process_id: &str) -> bool {
        let mut running = self
            .views
            .iter()
            .filter(|it| it.role != ReplicaRole::Silent);
        running.any(|replica| replica.process_id.as_deref() == Some(process_id))
    }
}

/// What another replica has last said about its place in the `$share` group.
#[derive(Debug)]
pub(crate) struct MemberReport {
    /// Whether the replica is subscribed and does not leave.
    pub(crate) stays: bool,
    /// How long ago the replica said so.
    pub(crate) age: Duration,
}
