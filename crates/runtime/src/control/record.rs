//! What operators change in the record of the applied configuration: pauses, and the binding of a
//! queue.

use std::sync::Arc;

use bridge_core::BindingKey;

use super::{Control, ControlError, ControlShared};
use crate::{AppliedConfig, QueueNames, Recorder};

impl Control {
    /// From now on, pauses and moved queues are recorded by `recorder`.
    pub fn record_with(&self, recorder: Arc<Recorder>) {
        if let Ok(shared) = self.running() {
            shared.recorder.get_or_init(|| recorder);
        }
    }

    /// Lets each binding use the queues that `applied` gives it.
    pub fn use_queues(&self, applied: &AppliedConfig) {
        if let Ok(shared) = self.running() {
            shared.use_queues(applied);
        }
    }

    /// The former names of the bindings.
    pub fn queue_names(&self) -> Arc<QueueNames> {
        let names = self.running().map(|shared| shared.topology.names.current());
        names.unwrap_or_default()
    }

    /// Makes a pause or its end last beyond a restart. A store that replicas share does this by itself.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::NotRecorded`].
    pub async fn record_pause(&self, key: &BindingKey, paused: bool) -> Result<(), ControlError> {
        let shared = self.running()?;
        if let Some(recorder) = shared.recorder.get().filter(|it| !it.is_shared()) {
            let edit = |applied: &mut AppliedConfig| applied.set_paused(key, paused);
            recorder
                .edit(&edit)
                .await
                .map_err(ControlError::NotRecorded)?;
        }
        Ok(())
    }

    /// Gives the waiting messages and the dead letters of `from`, which is no binding of the
    /// configuration, to the binding `to`. They are not copied, and keep their order of arrival.
    ///
    /// # Errors
    ///
    /// - [`ControlError::NoSuchBinding`] if the configuration does not have `to`.
    /// - [`ControlError::QueueInUse`] if a binding has or still sends the queue `from`.
    /// - [`ControlError::NotRecorded`] if the store fails, and [`ControlError::Stopping`].
    pub async fn move_queue(&self, from: &BindingKey, to: &BindingKey) -> Result<(), ControlError> {
        let shared = self.running()?;
        let topology = shared.topology.current();
        if !topology.bindings.contains_key(to) {
            return Err(ControlError::NoSuchBinding);
        }
        let names = shared.topology.names.current();
        let is_unused = topology.sending(names.present(from)).is_none();
        let recorder = shared.recorder.get().filter(|_| is_unused);
        let recorder = recorder.ok_or(ControlError::QueueInUse)?;
        let edit = |applied: &mut AppliedConfig| applied.move_queues(from, to);
        let applied = recorder.edit(&edit).await;
        shared.use_queues(&*applied.map_err(ControlError::NotRecorded)?);
        Ok(())
    }
}

impl ControlShared {
    fn use_queues(&self, applied: &AppliedConfig) {
        let names = Arc::new(applied.queue_names());
        let before = self.topology.names.replace(names.clone());
        if before == names {
            return;
        }
        for (key, binding) in &self.topology.current().bindings {
            let gained = names
                .of(key)
                .iter()
                .filter(|name| !before.of(key).contains(name));
            let usage = gained.map(|name| self.queues.store.usage(name));
            let entries =
                usage.map(|it| it.queue.entries + it.deferred.entries + it.dead_letters.entries);
            if let entries @ 1.. = entries.sum::<u64>() {
                let more = i64::try_from(entries).unwrap_or(i64::MAX);
                binding.config().metrics.add_carried_over(more);
                binding.read_again();
            }
        }
    }
}
