//! What operators change in the record of the queues: pauses, and the binding of a queue.

use std::time::Duration;

use bridge_core::{BindingKey, StoreError};
use bridge_runtime::QueueRecord;
use tokio::time::timeout;

use crate::{Control, ControlError};

/// How long a move waits until a removed binding has ended.
const END_TIMEOUT: Duration = Duration::from_secs(10);

impl Control {
    /// The key in the store for the name of a binding or of an orphaned queue.
    pub fn queue_key(&self, name: &BindingKey) -> BindingKey {
        let shared = self.shared.upgrade();
        shared.map_or_else(|| name.clone(), |shared| shared.runtime.queue_key(name))
    }

    /// Makes a pause or its end last beyond a restart, and reach the replicas that share the store.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::NotRecorded`].
    /// It then holds in this process, and the next write of the record saves it.
    pub async fn record_pause(&self, key: &BindingKey) -> Result<(), ControlError> {
        if let Some(recorder) = self.running()?.runtime.recorder() {
            recorder
                .save_pause(&self.queue_key(key))
                .await
                .map_err(ControlError::NotRecorded)?;
        }
        Ok(())
    }

    /// Pauses and resumes the bindings now, as the record of the replicas says.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if the
    /// record cannot be read.
    pub async fn follow_pauses(&self) -> Result<(), ControlError> {
        let runtime = &self.running()?.runtime;
        runtime.refresh_names().await?;
        runtime.follow_pauses();
        Ok(())
    }

    /// Whether this replica has no messages under a name that the configuration does not have either.
    pub fn lacks_queue(&self, name: &BindingKey) -> bool {
        let found = self
            .running()
            .and_then(|shared| shared.require_unbound(name));
        found == Err(ControlError::NoSuchQueue)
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
        if !shared.runtime.topology.current().bindings.contains_key(to) {
            return Err(ControlError::NoSuchBinding);
        }
        shared.require_unbound(from)?;
        let (from, to) = (self.queue_key(from), self.queue_key(to));
        if bridge_runtime::is_state_queue(&from) {
            return Err(ControlError::StateQueue);
        }
        let recorder = shared.runtime.recorder();
        let recorder = recorder.ok_or(ControlError::NotRecorded(StoreError::Closed))?;
        let ended = timeout(END_TIMEOUT, shared.runtime.until_ended(&from)).await;
        ended.map_err(|_| ControlError::StillSending)?;
        let edit = |record: &mut QueueRecord| record.reassign(&from, &to);
        recorder
            .edit(&edit)
            .await
            .map_err(ControlError::NotRecorded)?;
        shared.runtime.use_record(recorder);
        Ok(())
    }
}
