//! Changing the settings of a binding, or removing it, while its worker runs.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bridge_core::Sink;
use parking_lot::MutexGuard;
use tokio::sync::oneshot;
use tracing::info;

use super::{RunningBinding, SinkSlots};
use crate::delivery::lane::LaneConfig;
use crate::delivery::session::SessionShare;

impl RunningBinding {
    /// Locks the sink slots. Where both locks are needed, the lane is locked first.
    fn outlets(&self) -> MutexGuard<'_, SinkSlots> {
        self.sink_slots.lock()
    }

    /// The current destination; `None` when the worker of the binding has ended.
    pub(crate) fn sink(&self) -> Option<Arc<dyn Sink>> {
        self.outlets().now.clone()
    }

    /// The settings that take effect when no message is being sent.
    pub(super) fn next_config(&self) -> Option<Arc<LaneConfig>> {
        (self.outlets().next.as_ref()).map(|(config, ..)| config.clone())
    }

    /// Whether the worker of the binding has ended.
    pub(crate) fn has_ended(&self) -> bool {
        self.outlets().now.is_none()
    }

    /// Marks the binding as ended: its worker is gone.
    pub(crate) fn end(&self) {
        let mut outlets = self.outlets();
        (outlets.now, outlets.next, outlets.restart_work) = (None, None, None);
        self.ended.cancel();
    }

    /// Applies new settings, at once or as soon as no message is being sent. Returns `false` if the
    /// worker of a removed binding has already ended.
    pub(crate) fn apply_settings(
        &self,
        config: &Arc<LaneConfig>,
        sink: Arc<dyn Sink>,
        share: SessionShare,
    ) -> bool {
        let mut lane = self.lane();
        let mut outlets = self.outlets();
        let Some(now) = &outlets.now else {
            return false;
        };
        let same = outlets.next.is_none()
            && Arc::ptr_eq(now, &sink)
            && lane.config().key == config.key
            && lane.config().spec.topic == config.spec.topic
            && lane.config().spec.bundling() == config.spec.bundling()
            && lane.config().spec.envelope.order_by == config.spec.envelope.order_by;
        let was_removed = lane.lifecycle().mark_configured();
        outlets.has_new_metrics |= was_removed || self.key() != config.key;
        *self.key.write() = config.key.clone();
        (self.steps.write()).clone_from(&config.steps);
        if same && !was_removed {
            lane.reconfigure(config.clone());
        } else {
            lane.lifecycle().set_restarting(true);
            outlets.next = Some((config.clone(), share, sink));
        }
        drop((outlets, lane));
        self.wake.notify_one();
        true
    }

    /// This replica has taken over the queues of another one, or of an earlier process.
    pub(crate) fn read_after_adoption(&self) {
        let has_messages = self.usage().waiting() > 0;
        (self.adoptions).fetch_add(has_messages.into(), Ordering::Relaxed);
        self.read_again();
    }

    /// Lets the binding read its queue again from the beginning.
    pub(crate) fn read_again(&self) {
        let mut lane = self.lane();
        let mut outlets = self.outlets();
        // If new settings are pending, the lane restarts and reads its queue again anyway.
        if let (Some(sink), None) = (outlets.now.clone(), &outlets.next) {
            let share = lane.session().join(self.wake.clone());
            lane.lifecycle().set_restarting(true);
            outlets.next = Some((lane.config().clone(), share, sink));
        }
        drop((outlets, lane));
        self.wake.notify_one();
    }

    /// Lets the binding find the messages that another replica has added to its queue. Only deferred
    /// messages need a restart of the lane.
    pub fn find_adopted(&self, has_deferred: bool) {
        if has_deferred {
            return self.read_again();
        }
        self.lane().rewind(&self.usage());
        self.wake.notify_one();
    }

    /// Restarts the lane, and calls `work` at the moment when the lane uses no entry of the store. So
    /// `work` may remove entries from the store. Returns `None` if the restart has no such moment.
    /// If the future is dropped before that moment, `work` is not called.
    pub async fn at_restart<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let (sender, result) = oneshot::channel();
        self.outlets().restart_work = Some(Box::new(|| {
            if !sender.is_closed() {
                // The caller may stop waiting just now.
                let _ = sender.send(work());
            }
        }));
        self.read_again();
        result.await.ok()
    }

    /// The binding was removed from the configuration, so nothing more arrives. It stores its
    /// messages, and ends.
    pub(crate) fn remove(&self) {
        let mut lane = self.lane();
        let usage = self.usage();
        lane.lifecycle().mark_removed();
        drop(lane);
        info!(
            event = "binding_removed",
            binding = %self.key(),
            queued = usage.queue.entries,
            deferred = usage.deferred.entries,
            "the binding was removed from the configuration"
        );
        self.wake.notify_one();
    }

    /// Lets the next settings take effect. Returns `false` if there are none, or if the bridge
    /// stops: then the worker ends.
    pub(crate) fn start_next_settings(&self, stopping: bool) -> bool {
        let mut lane = self.lane();
        let mut outlets = self.outlets();
        if let Some((config, share, sink)) = outlets.next.take().filter(|_| !stopping) {
            let usage = self.usage();
            lane.restart(config.clone(), share, &usage);
            if std::mem::take(&mut outlets.has_new_metrics) {
                // The new metrics start at zero. Count all stored and in-memory messages as carried
                // over, so that the ledger balances (I24).
                config.metrics.set_carried_over(&usage);
                let in_memory = i64::try_from(lane.in_memory().count());
                config
                    .metrics
                    .add_carried_over(in_memory.unwrap_or_default());
            }
            if let Some(work) = outlets.restart_work.take()
                && !lane.uses_stored_entries()
            {
                work();
            }
            outlets.now = Some(sink);
            return true;
        }
        outlets.now = None;
        false
    }
}
