//! What `bridge-control` needs of a runtime to carry out the requests of an operator.

use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use bridge_core::{BindingKey, Clock, Durability, MemoryBudget, Name, Store, StoreError};
use bridge_trail::Trail;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::info;

pub use crate::delivery::binding::{
    BindingPurge, GiveUpError, InjectError, RunningBinding, inject,
};
pub use crate::delivery::lane::{
    DeliveryProgress, LaneConfig, Reachability, WatchReceiver, WatchResult,
};
use crate::delivery::queues::BindingQueues;
use crate::memory::RuntimeMemory;
pub use crate::reconcile::restore::resync;
use crate::telemetry::metrics::RuntimeMetrics;
use crate::telemetry::tap::Taps;
pub use crate::telemetry::tap::TooManyTaps;
pub use crate::topology::{SharedTopology, Topology};
use crate::{
    BindingSpec, QueueNames, QueueRecorder, ResendTrial, RouteSpec, StatusReader, TapFilter,
    TapReceiver,
};

/// The parts of a runtime that stay the same while its routes change. It keeps the store open.
#[derive(Debug)]
pub struct RuntimeHandle {
    /// The routes, sessions and bindings.
    pub topology: SharedTopology,
    /// The queues by the names of their bindings.
    pub store: Arc<dyn Store>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Records what became of each message.
    pub trail: Trail,
    /// Reads the conditions, which say why a message waits.
    pub status: StatusReader,
    /// Whether workers send waiting messages, so that a full queue becomes shorter.
    pub is_delivering: bool,
    /// The running calls of operators. A stop waits for them before it flushes the store.
    pub tasks: TaskTracker,
    /// Cancelled when a stop begins: no call may begin any more.
    pub stopping: CancellationToken,
    /// Cancelled when the time for a stop is over: no call may wait for the store any more.
    pub given_up: CancellationToken,
    pub(crate) queues: Arc<BindingQueues>,
    /// The open taps, which show messages as they pass.
    pub(crate) taps: Taps,
    recorder: OnceLock<Arc<QueueRecorder>>,
}

impl RuntimeHandle {
    pub(crate) fn new(
        store: Arc<dyn Store>,
        budget: MemoryBudget,
        clock: Arc<dyn Clock>,
        metrics: RuntimeMetrics,
        trail: Trail,
        is_delivering: bool,
    ) -> Arc<Self> {
        let topology = SharedTopology::default();
        let queues = Arc::new(BindingQueues {
            retained: (store.retained_store().records().cloned()).unwrap_or_default(),
            offers: parking_lot::Mutex::default(),
            exchanges: store.exchanges().cloned().unwrap_or_default(),
            store,
            names: topology.names.clone(),
            memory: RuntimeMemory::new(budget),
        });
        Arc::new(Self {
            status: StatusReader::new(
                topology.clone(),
                queues.clone(),
                clock.clone(),
                metrics,
                trail.clone(),
            ),
            topology,
            store: queues.clone(),
            clock,
            trail,
            is_delivering,
            tasks: TaskTracker::new(),
            stopping: CancellationToken::new(),
            given_up: CancellationToken::new(),
            queues,
            taps: Taps::default(),
            recorder: OnceLock::new(),
        })
    }

    /// Lets no further call begin. Running calls continue to their end.
    pub(crate) fn stop_calls(&self) {
        self.stopping.cancel();
        self.tasks.close();
    }

    // === the record of the queues ===

    /// Lets each binding use the queues that `recorder` knows for it, and follow its pauses. The first
    /// recorder also records pauses and moved queues from now on.
    pub fn use_record(&self, recorder: &Arc<QueueRecorder>) {
        self.recorder.get_or_init(|| recorder.clone());
        self.use_names(&self.topology.current().routes);
        self.follow_pauses();
    }

    /// Pauses or resumes each binding, as the recorder says.
    pub fn follow_pauses(&self) {
        for binding in self.topology.current().bindings.values() {
            self.follow_pause(binding);
        }
    }

    /// How many records of retained topics the memory budget allows.
    pub fn retained_limit(&self) -> u64 {
        self.queues.memory.budget.retained_records()
    }

    /// The recorder of the first call of [`Self::use_record`].
    pub fn recorder(&self) -> Option<&Arc<QueueRecorder>> {
        self.recorder.get()
    }

    /// The key in the store for the name of a binding or of an orphaned queue.
    pub fn queue_key(&self, name: &BindingKey) -> BindingKey {
        self.queues.queue_key(name)
    }

    /// The name under which operators see the messages that are stored under this key.
    pub fn name_of(&self, stored: &BindingKey) -> BindingKey {
        self.queues.name_of(stored)
    }

    /// The keys under which the messages of a binding are stored.
    pub fn stored_keys(&self, binding: &RunningBinding) -> Vec<BindingKey> {
        let names = self.topology.names.current();
        names.parts(&binding.queue_key).to_vec()
    }

    /// Pauses or resumes `binding` in this process. Returns whether this changes anything.
    pub fn set_paused(&self, binding: &RunningBinding, paused: bool) -> bool {
        let apply = |paused| binding.pause(paused);
        match self.recorder.get() {
            Some(recorder) => recorder.with_pause(&binding.queue_key, Some(paused), apply),
            None => apply(paused),
        }
    }

    /// Pauses or resumes `binding`, as the record says.
    pub(crate) fn follow_pause(&self, binding: &RunningBinding) {
        let Some(recorder) = self.recorder.get() else {
            return;
        };
        let follow = |paused| binding.pause(paused).then_some(paused);
        if let Some(paused) = recorder.with_pause(&binding.queue_key, None, follow) {
            info!(
                event = "pause_followed",
                binding = %binding.config().key,
                paused,
                "an operator has asked another replica or an earlier run for this"
            );
        }
    }

    /// Reads the record now. Another replica may just have given a queue to a binding.
    ///
    /// # Errors
    /// The record cannot be read.
    pub async fn refresh_names(&self) -> Result<(), StoreError> {
        if let Some(recorder) = self.recorder.get().filter(|it| it.is_shared()) {
            let stored = self.queues.store.bindings();
            recorder
                .read(&self.topology.current().routes, &stored)
                .await?;
            self.use_names(&self.topology.current().routes);
        }
        Ok(())
    }

    /// Waits until the removed binding of an orphaned queue has stored its last messages.
    pub async fn until_ended(&self, name: &BindingKey) {
        let (topology, queue) = (self.topology.current(), self.queues.queue_key(name));
        for binding in topology.removed.iter().filter(|it| it.queue_key == queue) {
            binding.ended.cancelled().await;
        }
    }

    /// Uses the names in `routes`. A running binding that gains or loses messages reads its queue again.
    pub(crate) fn use_names(&self, routes: &[RouteSpec]) {
        let record = self.recorder.get().map_or_default(|it| it.record());
        let names = Arc::new(QueueNames::new(routes, &record));
        let before = self.topology.names.replace(names.clone());
        for binding in self.topology.current().bindings.values() {
            let queue = &binding.queue_key;
            let only_in = |one: &QueueNames, other: &QueueNames| {
                let parts = one.parts(queue).iter();
                let parts = parts.filter(|part| !other.parts(queue).contains(part));
                let usage = parts.map(|part| self.queues.store.usage(part));
                let entries = usage.map(|it| it.waiting() + it.dead_letters.entries);
                i64::try_from(entries.sum::<u64>()).unwrap_or(i64::MAX)
            };
            let (gained, lost) = (only_in(&names, &before), only_in(&before, &names));
            if gained > 0 || lost > 0 {
                binding.config().metrics.add_carried_over(gained - lost);
                binding.read_again();
            }
        }
    }

    // === steps ===

    /// Lets the steps forget all messages, because another replica may have sent newer ones. The durable
    /// steps of the sessions for which `is_exclusive` holds read their state again, when this replica `has_lease`.
    pub fn forget_step_state(&self, has_lease: bool, is_exclusive: impl Fn(&Name) -> bool) {
        self.queues.memory.steps.forget_all();
        for (route, state) in &self.topology.current().states {
            // With a lease, only the routes of exclusive sessions move to another replica.
            if is_exclusive(&route.source) {
                state.has_lost_lease.store(!has_lease, Ordering::Relaxed);
                state.outdated.notify_one();
            }
        }
    }

    /// Whether the messages of the binding with this queue go through a step whose durable state depends on all
    /// earlier messages.
    pub fn has_durable_steps(&self, queue: &BindingKey) -> bool {
        self.topology
            .current()
            .in_order()
            .any(|(route, binding, _)| {
                let mut steps = route.steps_of(binding);
                binding.queue_key == *queue
                    && steps.any(|it| {
                        it.step.durability() != Durability::Volatile && !it.step.holds_messages()
                    })
            })
    }

    /// The steps of a binding for a resend, with a state of their own.
    pub fn resend_trial(&self, route: &RouteSpec, binding: &BindingSpec) -> ResendTrial {
        ResendTrial::new(
            route,
            binding,
            self.queues.memory.budget,
            self.clock.history().clone(),
        )
    }

    // === taps and metrics ===

    /// Shows messages while they pass, at most `most` a second. Dropping the result closes the tap.
    ///
    /// # Errors
    /// No further tap may be opened.
    pub fn tap(&self, filter: TapFilter, most: u32) -> Result<TapReceiver, TooManyTaps> {
        self.taps.open(filter, most)
    }

    /// Shows every message that a binding is done with. At most `waiting` of them wait for the reader.
    ///
    /// # Errors
    /// No further tap may be opened.
    pub fn tap_outcomes(&self, waiting: usize) -> Result<TapReceiver, TooManyTaps> {
        self.taps.tap_outcomes(waiting)
    }

    /// Counts the redrive of one dead letter by its outcome.
    pub fn count_redrive(&self, binding: &BindingKey, outcome: &str) {
        self.status.metrics.redriven(binding, outcome, 1);
    }

    /// Counts one deleted dead letter.
    pub fn count_deleted(&self, binding: &BindingKey) {
        self.status.metrics.dead_letter_deleted(binding);
    }

    /// Counts waiting messages that an operator has purged.
    pub fn count_purged(&self, binding: &BindingKey, messages: usize) {
        let metrics = self.status.metrics.binding(binding);
        (0..messages).for_each(|_| metrics.purged());
    }
}
