//! Changing the settings of a binding, or removing it, while its worker runs.

use std::sync::{Arc, MutexGuard, PoisonError};

use bridge_core::Sink;
use tracing::info;

use super::{RunningBinding, SinkHandle, SinkSlots};
use crate::OnRemoved;
use crate::lane::LaneConfig;
use crate::session::SessionShare;

impl RunningBinding {
    /// Locks the sink slots. Where both locks are needed, the lane is locked first.
    fn outlets(&self) -> MutexGuard<'_, SinkSlots> {
        let outlets = self.sink_slots.lock();
        outlets.unwrap_or_else(PoisonError::into_inner)
    }

    /// The current destination; `None` when the worker of the binding has ended.
    pub(crate) fn sink(&self) -> Option<Arc<dyn Sink>> {
        let outlets = self.outlets();
        outlets
            .now
            .as_ref()
            .map(|sink_handle| sink_handle.sink.clone())
    }

    /// Whether the worker of the binding has ended.
    pub(crate) fn has_ended(&self) -> bool {
        self.outlets().now.is_none()
    }

    /// Marks the binding as ended: its worker is gone.
    pub(crate) fn end(&self) {
        let mut outlets = self.outlets();
        (outlets.now, outlets.next) = (None, None);
    }

    /// Applies new settings, at once or as soon as no message is being sent. Returns `false` if the
    /// worker of a removed binding has already ended.
    pub(crate) fn apply_settings(
        &self,
        config: &Arc<LaneConfig>,
        sink_handle: SinkHandle,
        share: SessionShare,
    ) -> bool {
        let mut lane = self.lane();
        let mut outlets = self.outlets();
        let Some(now) = &outlets.now else {
            return false;
        };
        let same = outlets.next.is_none()
            && Arc::ptr_eq(&now.sink, &sink_handle.sink)
            && lane.config().spec.topic == config.spec.topic;
        let was_removed = lane.lifecycle().mark_configured();
        if same && !was_removed {
            lane.reconfigure(config.clone());
        } else {
            lane.lifecycle().set_restarting(true);
            outlets.next = Some((config.clone(), share, sink_handle));
        }
        drop((outlets, lane));
        self.wake.notify_one();
        true
    }

    /// Lets the binding read its queue again from the beginning.
    pub(crate) fn read_again(&self, sink_handle: SinkHandle, share: SessionShare) {
        // New settings that wait to take effect do this too.
        if self.outlets().next.is_none() {
            self.set_sink(sink_handle, share);
        }
    }

    /// Lets a removed binding, which still sends its waiting messages, use another session.
    pub(crate) fn set_sink(&self, sink_handle: SinkHandle, share: SessionShare) {
        let mut lane = self.lane();
        let mut outlets = self.outlets();
        if outlets.now.is_some() {
            let config = lane.config().clone();
            lane.lifecycle().set_restarting(true);
            outlets.next = Some((config, share, sink_handle));
        }
        drop((outlets, lane));
        self.wake.notify_one();
    }

    /// The binding was removed from the configuration, so nothing more arrives.
    pub(crate) fn remove(&self) {
        let mut lane = self.lane();
        let (then, usage) = (lane.config().spec.on_removed, self.usage());
        lane.lifecycle().mark_removed(then);
        drop(lane);
        info!(
            event = "binding_removed",
            binding = %self.key,
            queued = usage.queue.entries,
            deferred = usage.deferred.entries,
            on_removed = ?then,
            "the binding was removed from the configuration"
        );
        self.wake.notify_one();
    }

    /// Whether the binding was removed and its waiting messages should become dead letters.
    pub(crate) fn dead_letters_its_queue(&self) -> bool {
        self.lock().lifecycle().removed() == Some(OnRemoved::DeadLetter)
    }

    /// Lets the next settings take effect. Returns `false` if there are none, or if the bridge
    /// stops: then the worker ends.
    pub(crate) fn start_next_settings(&self, stopping: bool) -> bool {
        let mut lane = self.lane();
        let mut outlets = self.outlets();
        if let Some((config, share, sink_handle)) = outlets.next.take().filter(|_| !stopping) {
            lane.restart(config, share, &self.usage());
            outlets.now = Some(sink_handle);
            return true;
        }
        if lane.lifecycle().removed().is_some() {
            lane.config().metrics.forget();
        }
        outlets.now = None;
        false
    }
}
