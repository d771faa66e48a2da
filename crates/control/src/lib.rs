//! What an operator can do with a bridge: find messages, look at dead letters, redrive, resend or
//! delete them, and pause bindings.
//!
//! The crate delivers nothing. It reads the store and the trail, and asks the bindings of
//! `bridge-runtime` for each change. A [`Controller`] owns the state of all calls, and gives out
//! [`Control`]s.

mod dead_letter;
mod export;
mod filter;
mod find;
mod groups;
mod import;
mod inject;
mod job;
mod list;
mod moves;
mod outcome;
mod recent;
mod reconnect;
mod record;
mod redrive_call;
mod resync;
mod scan;
mod waiting;

use std::sync::{Arc, OnceLock, Weak};

use bridge_core::{
    BindingKey, ClockHistory, InvalidStep, MessageId, Name, PeerQueues, ReadFrom, ReadLimit,
    RetainedError, Seq, Step, StoreError, Timestamp,
};
use bridge_runtime::operator::{RuntimeHandle, TooManyTaps};
use bridge_runtime::{TapFilter, TapReceiver};
use bridge_trail::{Trail, TrailQuery};
use futures_util::future::try_join_all;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

pub use bridge_core::{EntryId, InvalidEntryId};

pub use self::dead_letter::{DeadLetter, DeadLetterSummary};
pub use self::export::{DeadLetterExport, Exported};
pub use self::filter::{DeadLetterFilter, DeadLetterSearch, MAX_PER_CALL, Selection};
pub use self::find::{
    ArchiveSearch, ContentFilter, FOR_EVER, FindCursor, FoundMessage, FoundPage, InvalidCursor,
    MessageFilter, MessageLocation, MessageState, SilentTopics, SingleTrial, StepPreview,
    TopicActivity, UnknownState,
};
pub use self::groups::{DeadLetterGroup, DeadLetterGroups};
use self::import::RecentImports;
pub use self::import::{DeadLetterImport, Importer};
pub use self::inject::{InjectReport, InjectTarget};
use self::job::JobTable;
pub use self::job::{
    DeleteRole, DeletedCounts, Deletion, Export, ExportFormat, InterruptedResend, JOB_WARNINGS,
    JobId, JobObserver, JobOutcomes, JobStall, JobState, JobStatus, JobTask, MessageExport,
    PartResults, PartRunner, Redrive, RedriveOptions, Resend,
};
pub use self::list::{ListCursor, ListPage, MatchCount};
use self::moves::MoveTracker;
pub use self::outcome::{EntryOutcome, EntryResult, RedriveVerdict};
pub use self::redrive_call::RedriveAnswer;

/// How many entries all running calls together may have selected.
const MAX_SELECTED: usize = 1_000_000;
/// A page ends early when its topics and payloads have this many bytes (I34).
const MAX_PAGE_BYTES: usize = 1 << 20;
/// How many test messages may be unsettled.
const MAX_INJECTED: usize = 64;

/// Compiles the jq expressions of calls.
pub trait CompileExpression: Send + Sync + std::fmt::Debug {
    /// A step that passes the messages for which the expression is true.
    ///
    /// # Errors
    /// The expression is invalid.
    fn filter(&self, expression: &str) -> Result<Arc<dyn Step>, InvalidStep>;

    /// A step that replaces a payload with the list of all outputs of the expression.
    ///
    /// # Errors
    /// The expression is invalid.
    fn outputs(&self, expression: &str) -> Result<Arc<dyn Step>, InvalidStep>;
}

/// Owns the state of all calls to one runtime. It keeps the store open until it is dropped.
#[derive(Debug)]
pub struct Controller(Arc<ControlShared>);

/// Gives an operator control over running routes. It is cheap to clone, and may be kept while the
/// routes stop: calls then fail with [`ControlError::Stopping`].
#[derive(Debug, Clone)]
pub struct Control {
    /// Weak, so that a caller that still holds a `Control` does not keep the store open.
    shared: Weak<ControlShared>,
    compiler: Option<Arc<dyn CompileExpression>>,
}

/// Why a whole call failed. Errors that concern single entries are in the results.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ControlError {
    /// The bridge is stopping.
    #[error("the bridge is stopping; try again when it runs")]
    Stopping,
    /// The store could not be read.
    #[error("the store cannot be read")]
    Store(#[from] StoreError),
    /// The call selects more entries than one call may.
    #[error("one call takes at most {MAX_PER_CALL} dead letters; use a job")]
    TooMany,
    /// No route of the configuration uses such a session. The names are those of the sessions in use.
    #[error("no route uses a session with this name; the sessions are {}", .0.join(", "))]
    NoSuchSession(Vec<String>),
    /// The configuration has no such route.
    #[error("there is no such route")]
    NoSuchRoute,
    /// The configuration has no such binding.
    #[error("there is no such binding; `mqtt-bridge status` lists the routes and their bindings")]
    NoSuchBinding,
    /// The queue is not one of messages.
    #[error("this queue has the state of steps, and no messages; put the steps back, or delete it")]
    StateQueue,
    /// A removed binding waits for the answers to messages that it has sent.
    #[error(
        "the removed binding has stopped sending, and still waits for its destination; try again"
    )]
    StillSending,
    /// The record of the queues could not be written.
    #[error(
        "this is not saved, so it would not last beyond a restart or reach other replicas: {0}"
    )]
    NotRecorded(StoreError),
    /// No messages are stored under this name.
    #[error("no messages are stored here under this name")]
    NoSuchQueue,
    /// The queue belongs to a binding of the configuration.
    #[error("the configuration has this binding; only an orphaned queue can be reassigned")]
    QueueInUse,
    /// Another replica serves the route.
    #[error("this replica is on standby for the route, so only the active replica can do this")]
    OnStandby,
    /// The source of the route has not sent all its retained messages.
    #[error("cannot fetch the retained messages of the route: {0}")]
    NotResynced(RetainedError),
    /// The route does not take messages of this topic.
    #[error("no topic filter of the route matches this topic")]
    TopicNotMatched,
    /// No binding of the route can make a valid topic from this one.
    #[error("no binding can publish this message: the topic at the destination would be invalid")]
    TopicInvalid,
    /// The queue of one of the bindings has no room. Nothing was stored.
    #[error("the queue is full; make room first")]
    QueueFull,
    /// The store fails now. Nothing was stored.
    #[error("the store fails now; see the log")]
    StoreFails,
    /// Other running calls have selected as many entries as fit into memory.
    #[error("too many jobs or redrives are running; try again later")]
    Busy,
    /// Only one import can run at a time.
    #[error("another import is running; try again when it has ended")]
    ImportInProgress,
    /// The highest number of taps is open.
    #[error("{0} taps are open, and more are not possible; close one first")]
    TooManyTaps(usize),
    /// The configuration has no archive, or it could not be opened.
    #[error(
        "the bridge has no archive, so it has no originals; add `archive: {{ keep: 24h }}` to the file, and restart"
    )]
    NoArchive,
    /// The trail does not cover some selected blocks of the archive. This is an error if the trail is signed, or if it
    /// shows a change of the archive.
    #[error(
        "nothing was sent: the trail does not prove that the bridge wrote the archived messages from {from} to {to}. \
         {}; `mqtt-bridge trail verify` says more. To send them anyway, add --unverified, or `\"unverified\": true` in the API",
        .change.as_ref().map_or_else(
            || "That is normal for messages from before version 0.3.0, from just before a crash, or from before the present signing key".to_owned(),
            |change| format!("They may be forged, because somebody has changed the archive ({change})"),
        )
    )]
    Unverified {
        /// The first arrival in these blocks.
        from: bridge_core::Timestamp,
        /// The last one.
        to: bridge_core::Timestamp,
        /// The first change that the comparison has found.
        change: Option<String>,
    },
    /// The archive cannot be read or changed.
    #[error("the archive cannot be used: {0}")]
    Archive(String),
    /// A resend selects too many messages by their state.
    #[error("more than {0} messages have this state; narrow the selection, for example by time")]
    TooManyOriginals(usize),
    /// A delete would have to remember too many originals.
    #[error(
        "the selection leads to more than {0} archived messages; delete them in parts, for example by time"
    )]
    TooManyToDelete(usize),
    /// A delete cannot run beside another delete or a resend.
    #[error(
        "a delete cannot run beside another delete or a resend; `mqtt-bridge jobs show` lists the jobs"
    )]
    DeleteConflict,
    /// A delete cannot run beside the resend of a replica with the same shared queue.
    #[error("a delete cannot run beside {0}; wait for its end, or cancel it")]
    ResendRunning(String),
    /// Entries are deleted, but the store still has their bytes.
    #[error(
        "the messages are deleted, but their payloads are still in the store; run a delete again when it works"
    )]
    NotScrubbed(#[source] StoreError),
    /// A task has panicked.
    #[error("the call failed: {0}")]
    Failed(String),
}

/// State that all calls share.
#[derive(Debug)]
struct ControlShared {
    runtime: Arc<RuntimeHandle>,
    compiler: OnceLock<Arc<dyn CompileExpression>>,
    /// Reads the messages of all replicas, if they share their queue.
    peers: OnceLock<Arc<dyn PeerQueues>>,
    /// The name of this replica.
    replica: OnceLock<String>,
    moves: Mutex<MoveTracker>,
    selection_permits: Arc<Semaphore>,
    /// Limits the number of test messages that have not settled.
    inject_permits: Arc<Semaphore>,
    /// Locked by the import that runs.
    imports: Arc<tokio::sync::Mutex<RecentImports>>,
    jobs: Mutex<JobTable>,
    /// Only one search reads the trail at a time.
    searching: Arc<tokio::sync::Mutex<()>>,
    /// Only one search reads payloads at a time.
    searching_content: Arc<tokio::sync::Mutex<()>>,
    /// Only one call at a time reads many messages to count them.
    counting: tokio::sync::Mutex<()>,
}

impl Controller {
    /// Prepares the calls to a running or an offline runtime.
    pub fn new(runtime: Arc<RuntimeHandle>) -> Self {
        Self(Arc::new(ControlShared {
            runtime,
            compiler: OnceLock::new(),
            peers: OnceLock::new(),
            replica: OnceLock::new(),
            moves: Mutex::default(),
            selection_permits: Arc::new(Semaphore::new(MAX_SELECTED)),
            inject_permits: Arc::new(Semaphore::new(MAX_INJECTED)),
            imports: Arc::default(),
            jobs: Mutex::default(),
            searching: Arc::default(),
            searching_content: Arc::default(),
            counting: tokio::sync::Mutex::default(),
        }))
    }

    /// Lets searches and exports use expressions. Only the first call counts.
    pub fn with_expressions(self, compile: Arc<dyn CompileExpression>) -> Self {
        self.0.compiler.get_or_init(|| compile);
        self
    }

    /// A control for callers. It does not keep the store open.
    pub fn control(&self) -> Control {
        Control::of(&self.0)
    }
}

impl ControlShared {
    /// Every binding that matches `filter` and has dead letters, also if it is not in the
    /// configuration.
    async fn bindings(&self, filter: &DeadLetterFilter) -> Result<Vec<BindingKey>, StoreError> {
        let mut bindings = self.known_bindings(filter);
        if let Some(peers) = self.running_peers() {
            let keys = peers.with_dead_letters().await?;
            let names = keys.iter().map(|key| self.runtime.name_of(key));
            bindings.extend(names.filter(|name| filter.matches_binding(name)));
            bindings.sort();
            bindings.dedup();
        }
        Ok(bindings)
    }

    /// Like [`Self::bindings`], for all dead letters.
    async fn all_with_dead_letters(&self) -> Result<Vec<BindingKey>, StoreError> {
        self.bindings(&DeadLetterFilter::default()).await
    }

    /// Like [`Self::bindings`], without asking a shared store. The dead letters of the last seconds may
    /// be missing, if other replicas have made them.
    fn known_bindings(&self, filter: &DeadLetterFilter) -> Vec<BindingKey> {
        let mut bindings = self.runtime.store.bindings();
        bindings.retain(|key| filter.matches_binding(key));
        bindings.retain(|key| self.runtime.store.has_dead_letters(key));
        bindings
    }

    /// The queues of all replicas, if this process is one of these replicas.
    fn running_peers(&self) -> Option<&Arc<dyn PeerQueues>> {
        self.peers.get().filter(|_| self.runtime.is_delivering)
    }

    /// Checks that the route and the binding of `filter` are in the configuration or in the store.
    fn require_known(&self, filter: Option<&DeadLetterFilter>) -> Result<(), ControlError> {
        let Some(filter) = filter else {
            return Ok(());
        };
        let (topology, stored) = (
            self.runtime.topology.current(),
            self.runtime.store.bindings(),
        );
        let mut known = topology.bindings.keys().chain(&stored);
        let is_named = filter.route.is_some() || filter.binding.is_some();
        if is_named && !known.any(|key| filter.matches_binding(key)) {
            return Err(ControlError::NoSuchBinding);
        }
        Ok(())
    }

    /// Checks that messages are stored under `key`, and that the configuration has no such binding.
    fn require_unbound(&self, key: &BindingKey) -> Result<(), ControlError> {
        if self.runtime.topology.binding(key).is_some() {
            return Err(ControlError::QueueInUse);
        }
        let name = self.runtime.name_of(&self.runtime.queue_key(key));
        let is_stored = self.runtime.store.bindings().contains(&name);
        is_stored.then_some(()).ok_or(ControlError::NoSuchQueue)
    }

    /// How many dead letters of `bindings` match the filter, as far as this is known without
    /// reading the messages.
    async fn count(
        &self,
        bindings: &[BindingKey],
        filter: &DeadLetterFilter,
    ) -> Result<u64, StoreError> {
        let which = filter.given_up();
        let counts = bindings
            .iter()
            .map(|key| self.runtime.store.count_dead_letters(key, which));
        try_join_all(counts)
            .await
            .map(|counts| counts.into_iter().sum())
    }

    fn new_id(&self) -> MessageId {
        let id = MessageId::new(self.runtime.clock.wall(), rand::random());
        self.runtime.clock.history().stamp(id)
    }

    /// When the message or the job `id` has begun, as a time that is later for a later one (I42).
    fn ordered_time(&self, id: MessageId) -> Timestamp {
        self.runtime.clock.history().arrival_of(id).for_comparison()
    }

    /// Runs `work` in a task of its own, so that it continues when the caller disconnects.
    async fn detached<T: Send + 'static>(
        &self,
        asked: usize,
        work: impl Future<Output = Result<T, ControlError>> + Send + 'static,
    ) -> Result<T, ControlError> {
        if asked > MAX_PER_CALL {
            return Err(ControlError::TooMany);
        }
        let share = u32::try_from(asked).unwrap_or(u32::MAX);
        let share = self.selection_permits.clone().try_acquire_many_owned(share);
        let share = share.map_err(|_| ControlError::Busy)?;
        let task = self.runtime.tasks.spawn(async move {
            let _share = share;
            work.await
        });
        match task.await {
            Ok(result) => result,
            Err(failure) if failure.is_cancelled() => Err(ControlError::Stopping),
            Err(failure) => Err(ControlError::Failed(failure.to_string())),
        }
    }

    /// Reads one dead letter; `None` if there is none with this id.
    async fn dead_letter(&self, id: &EntryId) -> Result<Option<DeadLetter>, StoreError> {
        let (entries, bytes) = (1, 0);
        let limit = ReadLimit { entries, bytes };
        let from = ReadFrom::Before(Some(Seq::new(id.seq.get().saturating_add(1))));
        let which = DeadLetterFilter::default().given_up();
        let found = self
            .runtime
            .store
            .read_dead_letters(&id.binding, which, from, limit);
        let found = found.await?.pop().filter(|entry| id.may_name(entry));
        found
            .map(|entry| DeadLetter::of(&id.binding, entry))
            .transpose()
    }
}

impl Control {
    /// The history of the clock of the bridge, which corrects times of arrival.
    pub fn clock_history(&self) -> ClockHistory {
        let shared = self.running();
        shared.map_or(ClockHistory::NONE, |it| it.runtime.clock.history().clone())
    }

    fn of(shared: &Arc<ControlShared>) -> Self {
        Self {
            shared: Arc::downgrade(shared),
            compiler: shared.compiler.get().cloned(),
        }
    }

    /// The condition for a [`ContentFilter`].
    ///
    /// # Errors
    ///
    /// The expression is invalid, or the controller has no [expressions](Controller::with_expressions).
    pub fn compile_filter(&self, expression: &str) -> Result<Arc<dyn Step>, InvalidStep> {
        self.compiler()?.filter(expression)
    }

    /// The columns of an [`Export`]. Each output of the expression is an object, and becomes a row.
    ///
    /// # Errors
    ///
    /// As for [`Self::compile_filter`].
    pub fn compile_columns(&self, expression: &str) -> Result<Arc<dyn Step>, InvalidStep> {
        self.compiler()?.outputs(expression)
    }

    fn compiler(&self) -> Result<&dyn CompileExpression, InvalidStep> {
        let missing = || InvalidStep::new("this program has no expressions", "");
        self.compiler.as_deref().ok_or_else(missing)
    }

    /// Checks that a route and a binding with these names exist: in the configuration, in the store, or in the trail (I41).
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::NoSuchBinding`] if they do not, or [`ControlError::Stopping`].
    pub async fn require_binding(
        &self,
        route: Option<Name>,
        binding: Option<Name>,
    ) -> Result<(), ControlError> {
        let shared = self.running()?;
        let named = DeadLetterFilter {
            route: route.clone(),
            binding: binding.clone(),
            ..DeadLetterFilter::default()
        };
        if shared.require_known(Some(&named)).is_ok() {
            return Ok(());
        }
        let named = TrailQuery {
            route,
            binding,
            ..TrailQuery::default()
        };
        // If the trail cannot say it now, the name may be right.
        let is_flushed = shared.flush_trail().await;
        let found = shared.search_trail(named, 1).await;
        let is_absent = found.is_ok_and(|it| it.records.is_empty() && it.next.is_none());
        if is_absent && (is_flushed || shared.runtime.trail.is_off()) {
            return Err(ControlError::NoSuchBinding);
        }
        Ok(())
    }

    /// One complete dead letter; `None` if there is none with this id.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store or the entry cannot be read.
    pub async fn get(&self, id: &EntryId) -> Result<Option<DeadLetter>, ControlError> {
        Ok(self.running()?.dead_letter(id).await?)
    }

    /// Shows messages while they pass, at most `most` a second. Dropping the result closes the tap.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or
    /// [`ControlError::TooManyTaps`] if no further tap may be opened.
    pub fn tap(&self, filter: TapFilter, most: u32) -> Result<TapReceiver, ControlError> {
        Ok(self.running()?.runtime.tap(filter, most)?)
    }

    /// Shows every message that a binding is done with, without its payload. At most `waiting` of them wait for the
    /// reader, and further ones are left out. Dropping the receiver ends it.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or
    /// [`ControlError::TooManyTaps`] if no further tap may be opened.
    pub fn tap_outcomes(&self, waiting: usize) -> Result<TapReceiver, ControlError> {
        Ok(self.running()?.runtime.tap_outcomes(waiting)?)
    }

    /// Whether this replica sends the new messages of `route`. With a shared queue, a standby does not.
    pub fn serves(&self, route: &Name) -> bool {
        let Ok(shared) = self.running() else {
            return false;
        };
        let topology = shared.runtime.topology.current();
        let mut bindings = topology.bindings.keys().filter(|key| key.route == *route);
        bindings.all(|key| shared.runtime.store.queue_ownership().sends(key))
    }

    /// The trail, which also records what operators do. After a stop, this is one that is off.
    pub fn trail(&self) -> Trail {
        let shared = self.shared.upgrade();
        shared.map_or_default(|shared| shared.runtime.trail.clone())
    }

    fn running(&self) -> Result<Arc<ControlShared>, ControlError> {
        let shared = self.shared.upgrade();
        shared
            .filter(|shared| !shared.runtime.stopping.is_cancelled())
            .ok_or(ControlError::Stopping)
    }
}

impl From<TooManyTaps> for ControlError {
    fn from(TooManyTaps(limit): TooManyTaps) -> Self {
        Self::TooManyTaps(limit)
    }
}
