//! Runs the timers of the durable steps of one source. Their clock stands still while the source
//! cannot deliver, so that an outage does not look like the silence of a device.

use std::time::Duration;

use bridge_core::SourceState;
use tokio::time::sleep;

use super::Intake;
use super::steps::StepDebt;
use crate::steps::RouteSteps;

/// The resolution of the timers.
const TICK: Duration = Duration::from_millis(100);
/// A message that is unacknowledged for longer, or a later answer to a ping, is a sign of a delay.
const LATE_AFTER: Duration = Duration::from_secs(1);
/// A broker may stop at this many unacknowledged messages, whatever the bridge has allowed.
const SMALLEST_WINDOW: u64 = 10;
/// So many timers run before the intake waits for the memory of their results.
const TIMERS_AT_ONCE: usize = 128;

impl Intake {
    /// Never returns.
    pub(super) async fn run_timers(&self) {
        let mut debt = StepDebt::default();
        loop {
            if self.router.routes().states().next().is_none() {
                self.router.replaced_for_timers.notified().await;
                continue;
            }
            let (began, received) = (self.clock.monotonic(), self.metrics.received.get());
            sleep(TICK).await;
            // A process that was halted has received nothing meanwhile.
            let passed = self.clock.monotonic().saturating_sub(began).min(2 * TICK);
            self.resend_results(&mut debt);
            if !self.is_held_up() && self.advance_timers(passed) {
                if self.metrics.received.get() == received {
                    self.confirm_connection().await;
                }
                while self.advance_timers(Duration::ZERO) {
                    self.run_expired_timers(&mut debt);
                    self.pay(&mut debt).await;
                    tokio::task::yield_now().await;
                }
            }
            self.pay(&mut debt).await;
        }
    }

    fn resend_results(&self, debt: &mut StepDebt) {
        let routes = self.router.routes();
        let _lock = self.memory.steps.state_lock.lock();
        routes
            .states()
            .for_each(|state| self.dispatch_unsent(&routes, state, debt));
    }

    /// Whether the source may have messages that it cannot deliver, because earlier ones do not settle.
    fn is_held_up(&self) -> bool {
        let (window, routes, now) = (
            self.source.flow_control().window(),
            self.router.routes(),
            self.clock.monotonic(),
        );
        let may_be_full =
            window.in_use >= window.messages.min(SMALLEST_WINDOW) || self.is_short_of_memory();
        let mut writes = routes
            .states()
            .filter_map(|state| Some(now.saturating_sub(state.waiting.lock().as_ref()?.0)));
        let mut lanes = routes.bindings().map(|binding| binding.status());
        may_be_full
            && (writes.any(|waited| waited > LATE_AFTER)
                || lanes
                    .any(|lane| lane.waits_for_room || lane.unacknowledged_for > Some(LATE_AFTER)))
    }

    /// Waits for a proof that the connection is alive. After a late answer it waits as long again, because the
    /// broker may have been halted, and has yet to read what the devices have sent.
    async fn confirm_connection(&self) {
        let asked = self.clock.monotonic();
        self.source.connection().round_trip().await;
        let took = self.clock.monotonic().saturating_sub(asked);
        if took <= LATE_AFTER {
            self.advance_timers(took);
        } else if self.advance_timers(Duration::ZERO) {
            sleep(took).await;
        }
    }

    /// Returns whether a timer has expired.
    fn advance_timers(&self, time: Duration) -> bool {
        let (state, mut has_expired) = (self.source.state(), false);
        for steps in self.router.routes().with_timers() {
            let is_subscribed = state == SourceState::Subscribed
                || (state == SourceState::Connected && self.refuses_only_others(steps));
            let Some(mut table) = steps.state.as_ref().map(|state| state.table.lock()) else {
                continue;
            };
            if is_subscribed {
                table.advance(time);
                let until = table.clock().saturating_sub(TICK);
                has_expired |= table.first_deadline(until).is_some();
            } else {
                table.restart_timers();
            }
        }
        has_expired
    }

    /// A filter that the broker refuses costs only its own route (I27).
    fn refuses_only_others(&self, steps: &RouteSteps) -> bool {
        let refused = self.source.connection().refused();
        !refused.is_empty()
            && !refused
                .iter()
                .any(|(filter, _)| steps.spec.overlaps(filter))
    }

    fn run_expired_timers(&self, debt: &mut StepDebt) {
        let (routes, now) = (self.router.routes(), self.clock.wall());
        let _lock = self.memory.steps.state_lock.lock();
        for steps in routes.with_timers() {
            // A timer may have been started just before a tick.
            let clock = steps.state.as_ref().map(|state| state.table.lock().clock());
            let until = clock.unwrap_or_default().saturating_sub(TICK);
            let expired = std::iter::from_fn(|| steps.run_timer(until, now));
            for emitted in expired.take(TIMERS_AT_ONCE) {
                self.dispatch_results(&routes, emitted, debt);
            }
        }
    }
}
