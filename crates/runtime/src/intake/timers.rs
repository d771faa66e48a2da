//! Runs the timers of the durable steps of one source, and ends the steps that are retired.
//!
//! The clock of the timers stands still while the source is away or behind. A timer that has expired runs only
//! when the source has been read up to that moment. So neither an outage nor a backlog looks like the silence
//! of a device.

use std::time::Duration;

use bridge_core::{SourceState, SourceWindow, Timestamp};
use tokio::time::{Instant, sleep};

use super::Intake;
use super::steps::StepDebt;
use crate::steps::{MAX_WRITE_WAIT, RouteSteps};

/// The resolution of the timers.
const TICK: Duration = Duration::from_millis(100);
/// A message that is unacknowledged for longer, or a later answer to a ping, is a sign of a delay.
const LATE_AFTER: Duration = Duration::from_secs(1);
/// This many timers run before other tasks get their turn.
const TIMERS_AT_ONCE: usize = 128;
/// The longest pause after a slow answer of the source.
const MAX_PAUSE: Duration = Duration::from_secs(5);

impl Intake {
    /// Never returns.
    pub(super) async fn run_timers(&self) {
        loop {
            if self.router.routes().states().next().is_none() {
                self.router.replaced_for_timers.notified().await;
            }
            // Run both concurrently, so that results are still sent while `count_time` waits for
            // the source.
            tokio::select! {
                biased;
                () = self.count_time() => {}
                () = self.send_last_results() => {}
            }
        }
    }

    /// Never returns.
    async fn count_time(&self) {
        // The time that the timers have counted since the connection was last known to work.
        let (mut unproven, mut received) = (Duration::ZERO, self.metrics.received.get());
        let mut next_look = Duration::ZERO;
        loop {
            let began = self.clock.monotonic();
            sleep(TICK).await;
            let now = self.clock.monotonic();
            // Count at most two ticks. If the process was suspended, it could not receive messages,
            // so that time is not a silence of a device.
            let passed = now.saturating_sub(began).min(2 * TICK);
            let before = std::mem::replace(&mut received, self.metrics.received.get());
            if before != received || self.source.state() == SourceState::Down {
                unproven = Duration::ZERO;
            }
            if self.is_held_up() {
                continue;
            }
            unproven += passed;
            if self.advance_timers(passed) && now >= next_look {
                self.run_when_caught_up(std::mem::take(&mut unproven)).await;
                // Under load, asking the source takes long and may slow it down.
                let took = self.clock.monotonic().saturating_sub(now);
                next_look = now + took + (4 * took).min(MAX_PAUSE);
            }
        }
    }

    /// Sends the results that no binding has yet, and those of retired steps. Returns when no route has a state.
    async fn send_last_results(&self) {
        let mut debt = StepDebt::default();
        while self.router.routes().states().next().is_some() {
            sleep(TICK).await;
            self.send_unsent_results(&mut debt);
            self.pay(&mut debt).await;
            while self.end_retired_steps() {
                tokio::task::yield_now().await;
            }
        }
    }

    /// Sends the alarms that still wait for their write when the intake ends. Otherwise they would wait for the
    /// next start.
    pub(super) async fn send_urgent_results(&self) {
        let deadline = Instant::now() + MAX_WRITE_WAIT + 2 * TICK;
        let has_urgent = || self.router.routes().states().any(|it| it.has_urgent());
        while has_urgent() && Instant::now() < deadline {
            self.send_unsent_results(&mut StepDebt::default());
            sleep(TICK).await;
        }
    }

    /// Runs the timers that have expired, as soon as the source has been read up to now.
    async fn run_when_caught_up(&self, unproven: Duration) {
        let (asked, received) = (self.clock.monotonic(), self.metrics.received.get());
        let mut is_caught_up = self.source.connection().caught_up().await;
        let took = self.clock.monotonic().saturating_sub(asked);
        if is_caught_up && took > LATE_AFTER {
            // The broker may have been halted, and has yet to read what the devices have sent.
            sleep(took.min(MAX_PAUSE)).await;
            is_caught_up = self.source.connection().caught_up().await;
        }
        if !is_caught_up {
            if self.metrics.received.get() == received {
                // The connection may have been dead since it was last known to work, so take that
                // time back from the timers.
                let routes = self.router.routes();
                let states = routes.with_timers().filter_map(|it| it.state.as_ref());
                states.for_each(|state| state.table.lock().rewind(unproven));
            }
            return;
        }
        while !self.is_held_up() && self.advance_timers(Duration::ZERO) {
            self.run_expired_timers();
            tokio::task::yield_now().await;
        }
        self.advance_timers(took.min(LATE_AFTER));
    }

    /// Ends some keys of the steps that get no more messages. Returns whether there were any.
    fn end_retired_steps(&self) -> bool {
        let (routes, now) = (self.router.routes(), self.ordered_now());
        let _lock = self.memory.steps.state_lock.lock();
        let mut all = routes.with_ends();
        let emitted =
            all.find_map(|(steps, is_drained)| steps.end_keys(is_drained, TIMERS_AT_ONCE, now));
        let Some(emitted) = emitted else {
            return false;
        };
        self.postpone_results(emitted);
        true
    }

    /// The time for a result. It is not before that of an earlier result, also if the clock is behind (I42).
    fn ordered_now(&self) -> Timestamp {
        self.clock.history().ordered(self.clock.wall())
    }

    fn send_unsent_results(&self, debt: &mut StepDebt) {
        let routes = self.router.routes();
        let _lock = self.memory.steps.state_lock.lock();
        for state in routes.states() {
            state.release_overdue(self.clock.monotonic());
            self.dispatch_unsent(&routes, state, debt);
        }
    }

    /// Whether the state cannot be written, or the source may have messages that it cannot deliver because earlier
    /// ones do not settle.
    fn is_held_up(&self) -> bool {
        let (window, routes, now) = (
            self.source.flow_control().window(),
            self.router.routes(),
            self.clock.monotonic(),
        );
        let may_be_full = window.in_use >= window.messages.min(SourceWindow::SMALLEST)
            || self.is_short_of_memory();
        let mut writes = routes
            .states()
            .filter_map(|state| Some(now.saturating_sub(state.waiting.lock().as_ref()?.0)));
        let mut lanes = routes.bindings().map(|binding| binding.status());
        writes.any(|waited| waited > LATE_AFTER)
            || (may_be_full
                && lanes
                    .any(|lane| lane.waits_for_room || lane.unacknowledged_for > Some(LATE_AFTER)))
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
            }
        }
        has_expired
    }

    /// Whether the broker refuses only filters of other routes. These must not stop the timers of
    /// this route (I27).
    fn refuses_only_others(&self, steps: &RouteSteps) -> bool {
        let refused = self.source.connection().refused();
        !refused.is_empty()
            && !refused
                .iter()
                .any(|(filter, _)| steps.spec.overlaps(filter))
    }

    fn run_expired_timers(&self) {
        let (routes, now) = (self.router.routes(), self.ordered_now());
        let _lock = self.memory.steps.state_lock.lock();
        for steps in routes.with_timers() {
            // A timer may have been started just before a tick.
            let clock = steps.state.as_ref().map(|state| state.table.lock().clock());
            let until = clock.unwrap_or_default().saturating_sub(TICK);
            let expired = std::iter::from_fn(|| steps.run_timer(until, now));
            for emitted in expired.take(TIMERS_AT_ONCE) {
                self.postpone_results(emitted);
            }
        }
    }
}
