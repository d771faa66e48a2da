//! One binding: its settings, its store, and its [lane](crate::delivery::lane) behind one short lock. The
//! worker, the intake of the source and the operator share it.
//!
//! The store is called under this lock, so that the order of arrival is the order in the queue.

mod operator;
mod settings;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use bridge_core::{
    BindingKey, Clock, DeliveryStore, Name, Placement, PutTarget, Reason, Seq, Sink, StoreFuture,
    StoreUsage, StoredMessage, Timestamp,
};
use futures_util::future::FutureExt;
use parking_lot::{Mutex, MutexGuard, RwLock};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

pub use self::operator::{BindingPurge, GiveUpError, InjectError, inject};
use crate::delivery::lane::{Lane, LaneConfig, LaneStatus};
use crate::delivery::order::EntryHandle;
use crate::delivery::queues::BindingQueues;
use crate::delivery::session::SessionShare;
use crate::settlement::SettlementToken;
use crate::steps::BindingSteps;
use crate::telemetry::ages::{AgeTracker, ClockReading};
use crate::telemetry::metrics::LaneGauges;

/// A binding: one destination of a route.
pub struct RunningBinding {
    /// Changes with a rename.
    key: RwLock<BindingKey>,
    /// The key of its queue, which never changes.
    pub queue_key: BindingKey,
    /// Cancelled when the worker has ended.
    pub(crate) ended: CancellationToken,
    pub(crate) store: Arc<BindingQueues>,
    pub(crate) clock: Arc<dyn Clock>,
    /// Wakes the worker when there may be something to do.
    pub(crate) wake: Arc<Notify>,
    /// How often the binding has got messages from another replica or an earlier process while it ran.
    pub(crate) adoptions: AtomicU64,
    /// The steps of the latest configuration. They apply at once, even if the lane still runs with
    /// its old settings.
    steps: RwLock<Option<BindingSteps>>,
    /// Pending writes to the store. The worker takes them from here and awaits their results.
    puts: Mutex<Vec<(EntryHandle, StoreFuture<Seq>)>>,
    lane: Mutex<Lane>,
    sink_slots: Mutex<SinkSlots>,
}

/// The current destination, and the settings that take effect when no message is being sent.
struct SinkSlots {
    /// `None` when the worker of the binding has ended.
    now: Option<Arc<dyn Sink>>,
    next: Option<(Arc<LaneConfig>, SessionShare, Arc<dyn Sink>)>,
    /// Whether the next settings have new metrics, because the binding was renamed, or was removed
    /// and added again.
    has_new_metrics: bool,
    /// See [`RunningBinding::at_restart`].
    restart_work: Option<Box<dyn FnOnce() + Send>>,
}

impl fmt::Debug for RunningBinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Binding({})", self.key())
    }
}

impl RunningBinding {
    pub(crate) fn new(
        config: Arc<LaneConfig>,
        sink: Arc<dyn Sink>,
        share: SessionShare,
        wake: Arc<Notify>,
        store: Arc<BindingQueues>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let usage = store.usage(&config.spec.queue_key);
        config.metrics.set_carried_over(&usage);
        let mut time = AgeTracker::new(ClockReading::of(&*clock));
        time.inherit(clock.history().jumps());
        Self {
            key: RwLock::new(config.key.clone()),
            queue_key: config.spec.queue_key.clone(),
            steps: RwLock::new(config.steps.clone()),
            ended: CancellationToken::new(),
            lane: Mutex::new(Lane::new(config, share, time, &usage)),
            sink_slots: Mutex::new(SinkSlots {
                now: Some(sink),
                next: None,
                has_new_metrics: false,
                restart_work: None,
            }),
            store,
            clock,
            wake,
            adoptions: AtomicU64::default(),
            puts: Mutex::default(),
        }
    }

    /// The name of the route and the name of the binding.
    pub fn key(&self) -> BindingKey {
        self.key.read().clone()
    }

    /// The steps for a message that arrives; `None` if the route has none at all.
    pub(crate) fn steps(&self) -> Option<BindingSteps> {
        self.steps.read().clone()
    }

    /// Adds a message that becomes a dead letter at once.
    pub(crate) fn arrive_failed(
        &self,
        message: &Arc<StoredMessage>,
        token: SettlementToken,
        reason: Reason,
        why: String,
    ) {
        self.lane().arrive_failed(message, token, reason, why);
        self.wake.notify_one();
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Lane> {
        self.lane.lock()
    }

    /// Locks the lane after updating its time.
    pub(crate) fn lane(&self) -> MutexGuard<'_, Lane> {
        let now = ClockReading::of(&*self.clock);
        let mut lane = self.lock();
        lane.advance_time(now, || self.clock.history().jumps());
        lane
    }

    /// The settings of the binding.
    pub fn config(&self) -> Arc<LaneConfig> {
        self.lock().config().clone()
    }

    /// What the binding has in the store.
    pub fn usage(&self) -> StoreUsage {
        self.store.usage(&self.queue_key)
    }

    pub(crate) fn status(&self) -> LaneStatus {
        self.lane().status(&|| self.usage())
    }

    /// Updates the gauges of the binding. A binding whose worker has ended has no gauges.
    pub(crate) fn refresh_metrics(&self, now: Timestamp, on_standby: &dyn Fn(&Name) -> bool) {
        let (usage, lane) = (self.usage(), self.lock());
        if !self.has_ended() {
            // After a rename, the lane keeps the old name while it waits for its new settings.
            let next = self.next_config();
            let status = lane.status(&|| usage);
            let blocked = status.is_blocked(&usage) && !on_standby(&lane.config().spec.sink);
            let age = usage.oldest_age(now).as_secs();
            let metrics = &next.as_ref().unwrap_or(lane.config()).metrics;
            let gauges = LaneGauges {
                blocked,
                paused: status.paused.is_some(),
                held_dead_letters: status.held_dead_letters,
                counted: status.counted,
                open: status.open,
            };
            metrics.set_usage(&usage, age, &gauges);
        }
    }

    /// Asks the store to store a message. Call it with the lane locked, so that the worker awaits
    /// the answers in the order of the puts.
    pub(crate) fn put(
        &self,
        handle: EntryHandle,
        message: Arc<StoredMessage>,
        placement: Placement,
    ) {
        let binding = self.queue_key.clone();
        let to = vec![PutTarget { binding, placement }];
        self.track_put(handle, self.store.put(message, to));
    }

    /// Tells the worker to await the answer to a put.
    fn track_put(&self, handle: EntryHandle, pending: StoreFuture<Seq>) {
        let mut puts = self.puts.lock();
        puts.push((handle, pending));
    }

    /// Returns the puts since the last call, in their order.
    pub(crate) fn take_puts(&self) -> Vec<(EntryHandle, StoreFuture<Seq>)> {
        std::mem::take(&mut *self.puts.lock())
    }
}

/// Sorts bindings by their queues. Several bindings are always locked in this order, so that two
/// threads cannot wait for each other.
pub(crate) fn in_one_order(bindings: &mut [Arc<RunningBinding>]) {
    bindings.sort_by_key(|binding| binding.queue_key.clone());
}

/// Gives one message to each binding, in one step. Some bindings offer it to their destinations.
/// For all others it is stored together, as one record (I09).
pub(crate) fn dispatch(
    message: &Arc<StoredMessage>,
    bindings: &[Arc<RunningBinding>],
    tokens: impl IntoIterator<Item = SettlementToken>,
    now: ClockReading,
) {
    // All locks are held until the put is made, so no worker can come in between and reorder.
    let mut guards = Vec::new();
    let (mut parts, mut destinations) = (Vec::new(), Vec::new());
    for (binding, token) in bindings.iter().zip(tokens) {
        let mut lane = binding.lock();
        // The intake reads the clock once for several messages. A worker on another thread may have
        // given the lane a later time since, and the lane's time must not go back.
        if now.monotonic >= lane.now() && now != lane.time().now() {
            lane.advance_time(now, || binding.clock.history().jumps());
        }
        let (handle, is_stored) = lane.arrive(message, token, &|| binding.usage());
        if is_stored {
            destinations.push(PutTarget {
                binding: binding.queue_key.clone(),
                placement: Placement::Queue,
            });
            parts.push((binding.clone(), handle));
        } else {
            binding.wake.notify_one();
        }
        if is_stored || bindings.len() > 1 {
            guards.push(lane);
        }
    }
    put(message, destinations, &parts);
}

/// Stores one message for several bindings, as one record.
fn put(
    message: &Arc<StoredMessage>,
    destinations: Vec<PutTarget>,
    parts: &[(Arc<RunningBinding>, EntryHandle)],
) {
    match parts {
        [] => {}
        [(binding, handle)] => {
            binding.track_put(*handle, binding.store.put(message.clone(), destinations));
            binding.wake.notify_one();
        }
        [(first, _), ..] => {
            let pending = first.store.put(message.clone(), destinations).shared();
            for (binding, handle) in parts {
                binding.track_put(*handle, Box::pin(pending.clone()));
                binding.wake.notify_one();
            }
        }
    }
}
