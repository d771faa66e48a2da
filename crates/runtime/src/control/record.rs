//! What operators change in the record of the applied configuration: pauses, and the binding of a
//! queue.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::BindingKey;
use tokio::time::{sleep, timeout};

use super::{Control, ControlError, ControlShared};
use crate::{AppliedConfig, ConfigRecorder, QueueNames};

/// How long a move waits until a binding that was draining has ended, and how often it looks.
const END_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Control {
    /// From now on, pauses and moved queues are recorded by `recorder`.
    pub fn record_with(&self, recorder: Arc<ConfigRecorder>) {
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
    /// - [`ControlError::QueueInUse`] if it has `from`, and [`ControlError::NoSuchQueue`] if `from` has
    ///   no messages.
    /// - [`ControlError::StillSending`] if `from` was draining, and has messages in flight.
    /// - [`ControlError::NotApplied`] if the record is of another configuration.
    /// - [`ControlError::NotRecorded`] if the store fails, and [`ControlError::Stopping`].
    pub async fn move_queue(&self, from: &BindingKey, to: &BindingKey) -> Result<(), ControlError> {
        let shared = self.running()?;
        if !shared.topology.current().bindings.contains_key(to) {
            return Err(ControlError::NoSuchBinding);
        }
        shared.require_unbound(from)?;
        let recorder = shared.recorder.get().ok_or(ControlError::NotApplied)?;
        let ended = timeout(END_TIMEOUT, shared.end_drain(from)).await;
        ended.map_err(|_| ControlError::StillSending)??;
        let edit = |applied: &mut AppliedConfig| applied.move_queues(from, to);
        let applied = recorder.edit(&edit).await;
        shared.use_queues(&*applied.map_err(ControlError::NotRecorded)?);
        let is_moved = shared.topology.names.current().present(from) == to;
        is_moved.then_some(()).ok_or(ControlError::NotApplied)
    }
}

impl ControlShared {
    /// Reads the record now. Another replica may just have given a queue to a binding.
    pub(super) async fn refresh_names(&self) -> Result<(), ControlError> {
        if let Some(recorder) = self.recorder.get() {
            self.use_queues(&*recorder.refresh().await?);
        }
        Ok(())
    }

    /// Lets a removed binding stop sending for good, and waits until its messages in flight have
    /// settled.
    pub(super) async fn end_drain(&self, key: &BindingKey) -> Result<(), ControlError> {
        let draining = || {
            let topology = self.topology.current();
            let sending = topology.sending(key).cloned();
            sending.filter(|_| !topology.bindings.contains_key(key))
        };
        // The bridge resumes a drain that the record has.
        if let Some(recorder) = self.recorder.get().filter(|_| draining().is_some()) {
            let edit = |applied: &mut AppliedConfig| applied.end_drain(key);
            let edited = recorder.edit(&edit).await;
            edited.map_err(ControlError::NotRecorded)?;
        }
        while let Some(binding) = draining() {
            binding.end_drain();
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    fn use_queues(&self, applied: &AppliedConfig) {
        let names = Arc::new(applied.queue_names());
        // Another replica has moved this queue. Its drain would read the messages of the new binding.
        let topology = self.topology.current();
        for binding in &topology.removed {
            if topology
                .bindings
                .contains_key(names.present(&binding.key()))
            {
                binding.end_drain();
            }
        }
        let before = self.topology.names.replace(names.clone());
        if before == names {
            return;
        }
        for (key, binding) in &topology.bindings {
            if before.of(key).first() != names.of(key).first() {
                binding.lane().rename_queue();
            }
            let only_in = |one: &QueueNames, other: &QueueNames| {
                let names = one
                    .of(key)
                    .iter()
                    .filter(|name| !other.of(key).contains(name));
                let usage = names.map(|name| self.queues.store.usage(name));
                let entries = usage
                    .map(|it| it.queue.entries + it.deferred.entries + it.dead_letters.entries);
                i64::try_from(entries.sum::<u64>()).unwrap_or(i64::MAX)
            };
            let (gained, lost) = (only_in(&names, &before), only_in(&before, &names));
            if gained > 0 || lost > 0 {
                let more = gained - lost;
                binding.config().metrics.add_carried_over(more);
                binding.read_again();
            }
        }
    }
}
