//! Runs the timers of the durable steps of one source. Their clock stands still while a device could not
//! be heard, so that an outage does not look like its silence.

use std::time::Duration;

use bridge_core::SourceState;
use tokio::time::sleep;

use super::steps::StepDebt;
use super::{Intake, UNSETTLED_PARTS};
use crate::steps::RouteSteps;

/// A timer expires up to two ticks late.
const TICK: Duration = Duration::from_millis(100);
/// After this time with unsettled messages and without new ones, the window of the source may be full.
const HELD_UP_AFTER: Duration = Duration::from_secs(1);
/// So many timers run before the intake waits for the memory of their results.
const TIMERS_AT_ONCE: usize = 128;

impl Intake {
    /// Never returns.
    pub(super) async fn run_timers(&self) {
        let mut held_up = Duration::ZERO;
        loop {
            if self.router.routes().with_timers().next().is_none() {
                self.router.replaced_for_timers.notified().await;
                continue;
            }
            let (began, received) = (self.clock.monotonic(), self.metrics.received.get());
            sleep(TICK).await;
            // A process that was halted has heard nothing meanwhile.
            let passed = self.clock.monotonic().saturating_sub(began).min(2 * TICK);
            let is_heard = self.metrics.received.get() != received;
            let may_wait =
                !is_heard && self.unsettled.available_permits() < UNSETTLED_PARTS as usize;
            held_up = if may_wait {
                held_up + passed
            } else {
                Duration::ZERO
            };
            if held_up > HELD_UP_AFTER || !self.advance_timers(passed) {
                continue;
            }
            if !is_heard {
                self.confirm_connection().await;
            }
            let mut debt = StepDebt::default();
            while self.advance_timers(Duration::ZERO) {
                self.run_expired_timers(&mut debt);
                self.pay(&mut debt).await;
                tokio::task::yield_now().await;
            }
        }
    }

    /// Waits for a proof that the connection is alive. After a late answer, the devices get as much time
    /// again: the broker may have been halted.
    async fn confirm_connection(&self) {
        let asked = self.clock.monotonic();
        self.source.round_trip().await;
        if self.advance_timers(Duration::ZERO) {
            sleep(self.clock.monotonic().saturating_sub(asked)).await;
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
        let refused = self.source.refused();
        !refused.is_empty()
            && !refused
                .iter()
                .any(|(filter, _)| steps.spec.overlaps(filter))
    }

    fn run_expired_timers(&self, debt: &mut StepDebt) {
        let (routes, now) = (self.router.routes(), self.clock.wall());
        let _turn = self.memory.steps.turn.lock();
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
