//! The state that all calls of the admin API share.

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
use crate::history::History;
use crate::problem::{Problem, ProblemKind};
use crate::rates::RateWindow;
use crate::types::{ConditionView, ReplicaView};

/// How often the counters, and the files of tokens and certificates, are read again.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// What every call can use.
pub(crate) struct AppState {
    pub(crate) bridge: Arc<dyn ManagedBridge>,
    pub(crate) control: Control,
    pub(crate) auth: Arc<Auth>,
    pub(crate) auditor: Auditor,
    /// Locked while a call reads the actions in the trail.
    reading_actions: Arc<tokio::sync::Mutex<()>>,
    pub(crate) clock: Arc<dyn Clock>,
    rates: Mutex<RateWindow>,
    history: Mutex<History>,
    pub(crate) others: Mutex<OtherReplicas>,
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
        Self {
            auditor: Auditor::new(control.trail(), clock.clone()),
            reading_actions: Arc::default(),
            bridge,
            control,
            auth,
            clock,
            rates: Mutex::default(),
            history: Mutex::default(),
            others: Mutex::default(),
            exchange_turn: Semaphore::new(1),
            leave_turn: Semaphore::new(1),
            changes: TaskTracker::new(),
            has_configuration: true,
        }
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

    pub(crate) fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock()
    }

    /// Waits until all changes have ended.
    pub(crate) async fn end(&self) {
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
}

/// What another replica has last said about its place in the `$share` group.
#[derive(Debug)]
pub(crate) struct MemberReport {
    /// Whether the replica is subscribed and does not leave.
    pub(crate) stays: bool,
    /// How long ago the replica said so.
    pub(crate) age: Duration,
}
