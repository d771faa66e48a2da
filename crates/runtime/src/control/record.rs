//! What operators change in the record of the queues: pauses, and the binding of a queue.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, StoreError};
use tokio::time::timeout;
use tracing::info;

use super::{Control, ControlError, ControlShared};
use crate::delivery::binding::RunningBinding;
use crate::{QueueNames, QueueRecord, QueueRecorder, RouteSpec};

/// How long a move waits until a removed binding has ended.
const END_TIMEOUT: Duration = Duration::from_secs(10);

impl Control {
    /// Lets each binding use the queues that `recorder` knows for it, and follow its pauses. The first
    /// recorder also records pauses and moved queues from now on.
    pub fn use_record(&self, recorder: &Arc<QueueRecorder>) {
        if let Ok(shared) = self.running() {
            shared.recorder.get_or_init(|| recorder.clone());
            shared.use_names(&shared.topology.current().routes);
            for binding in shared.topology.current().bindings.values() {
                shared.follow_pause(binding);
            }
        }
    }

    /// The key in the store for the name of a binding or of an orphaned queue.
    pub fn queue_key(&self, name: &BindingKey) -> BindingKey {
        let shared = self.shared.upgrade();
        shared.map_or_else(|| name.clone(), |shared| shared.queues.queue_key(name))
    }

    /// Makes a pause or its end last beyond a restart, and reach the replicas that share the store.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::NotRecorded`].
    /// It then holds in this process, and the next write of the record saves it.
    pub async fn record_pause(&self, key: &BindingKey) -> Result<(), ControlError> {
        if let Some(recorder) = self.running()?.recorder.get() {
            recorder
                .save_pause(&self.queue_key(key))
                .await
                .map_err(ControlError::NotRecorded)?;
        }
        Ok(())
    }

    /// Gives the waiting messages and the dead letters of the orphaned queue `from` to the binding
    /// `to`. They are not copied, and keep their order of arrival.
    ///
    /// # Errors
    ///
    /// - [`ControlError::NoSuchBinding`] if the configuration does not have `to`.
    /// - [`ControlError::QueueInUse`] if it has `from`, and [`ControlError::NoSuchQueue`] if `from` has
    ///   no messages.
    /// - [`ControlError::StateQueue`] if `from` has the state of steps.
    /// - [`ControlError::StillSending`] if `from` was just removed, and has messages in flight.
    /// - [`ControlError::NotRecorded`] if the store fails, and [`ControlError::Stopping`].
    pub async fn move_queue(&self, from: &BindingKey, to: &BindingKey) -> Result<(), ControlError> {
        let shared = self.running()?;
        if !shared.topology.current().bindings.contains_key(to) {
            return Err(ControlError::NoSuchBinding);
        }
        shared.require_unbound(from)?;
        let (from, to) = (self.queue_key(from), self.queue_key(to));
        if crate::is_state_queue(&from) {
            return Err(ControlError::StateQueue);
        }
        let recorder = shared.recorder.get();
        let recorder = recorder.ok_or(ControlError::NotRecorded(StoreError::Closed))?;
        let ended = timeout(END_TIMEOUT, shared.until_ended(&from)).await;
        ended.map_err(|_| ControlError::StillSending)?;
        let edit = |record: &mut QueueRecord| record.reassign(&from, &to);
        recorder
            .edit(&edit)
            .await
            .map_err(ControlError::NotRecorded)?;
        self.use_record(recorder);
        Ok(())
    }
}

impl ControlShared {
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
    pub(super) async fn refresh_names(&self) -> Result<(), ControlError> {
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
    pub(super) async fn until_ended(&self, name: &BindingKey) {
        let (topology, queue) = (self.topology.current(), self.queues.queue_key(name));
        for binding in topology.removed.iter().filter(|it| it.queue_key == queue) {
            binding.ended.cancelled().await;
        }
    }

    /// Uses the names in `routes`. A running binding that gains or loses messages reads its queue again.
    pub(crate) fn use_names(&self, routes: &[RouteSpec]) {
        let record = self
            .recorder
            .get()
            .map(|it| it.record())
            .unwrap_or_default();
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
}
