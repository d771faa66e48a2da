//! The state that all bindings to one destination session share: how many messages are being sent,
//! and which binding may send alone.
//!
//! Some brokers refuse a message by closing the connection. The refused message is known only if it
//! was the only one in flight. So after such a close the session sends one message at first, and
//! doubles the number after each accepted one. For a [probe](crate::delivery::poison), a binding
//! waits for a turn, in which no other binding sends.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{AdaptiveLimit, LimitGrowth, Topic};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use crate::delivery::poison::PoisonDetector;
use crate::memory::SessionMemory;

/// A binding waits this long for the answers to other messages. Then its probe is sent beside them,
/// because one of them may never be answered.
const TURN_TIMEOUT: Duration = Duration::from_secs(2);

/// The traffic of one session.
#[derive(Debug, Default)]
pub(crate) struct SinkSession {
    state: Mutex<SinkSessionState>,
    memory: SessionMemory,
}

#[derive(Debug)]
struct SinkSessionState {
    in_flight: u64,
    detector: PoisonDetector,
    /// How many messages may be sent at a time. It is reduced after a connection has ended on
    /// unanswered messages.
    limit: AdaptiveLimit,
    /// No message was sent since the limit was reduced. Other connections of the session may still
    /// answer older messages, and that must not raise the limit.
    is_restarting: bool,
    /// The bindings that send alone, or wait for that, in the order in which they asked.
    turns: VecDeque<usize>,
    /// Wakes the binding with this number.
    wakes: BTreeMap<usize, Arc<Notify>>,
    next_number: usize,
}

/// The part of one binding in the traffic of a session.
#[derive(Debug)]
pub(crate) struct SessionShare {
    session: Arc<SinkSession>,
    number: usize,
    in_flight: u64,
    /// Set while the binding sends alone or waits for that: the monotonic time at which the wait ends.
    turn_deadline: Option<Duration>,
}

impl SinkSession {
    fn lock(&self) -> MutexGuard<'_, SinkSessionState> {
        self.state.lock()
    }

    pub(crate) const fn memory(&self) -> &SessionMemory {
        &self.memory
    }

    /// Adds a binding to the session. `wake` wakes the binding.
    pub(crate) fn join(self: &Arc<Self>, wake: Arc<Notify>) -> SessionShare {
        let mut state = self.lock();
        let number = state.next_number;
        state.next_number += 1;
        state.wakes.insert(number, wake);
        SessionShare {
            session: self.clone(),
            number,
            in_flight: 0,
            turn_deadline: None,
        }
    }
}

impl Default for SinkSessionState {
    fn default() -> Self {
        Self {
            in_flight: 0,
            detector: PoisonDetector::default(),
            limit: AdaptiveLimit::new(u16::MAX.into(), LimitGrowth::BY_ONE),
            is_restarting: false,
            turns: VecDeque::new(),
            wakes: BTreeMap::new(),
            next_number: 0,
        }
    }
}

impl SinkSessionState {
    fn is_below_limit(&self) -> bool {
        (self.limit.reduced()).is_none_or(|limit| self.in_flight < limit)
    }

    /// Wakes every binding, because one of them may be able to send now.
    fn wake(&self) {
        for wake in self.wakes.values() {
            wake.notify_one();
        }
    }
}

impl SessionShare {
    pub(crate) const fn session(&self) -> &Arc<SinkSession> {
        &self.session
    }

    /// Reserves a place for one message. Returns `None` if this binding may not send now; it is
    /// woken when that may have changed. Otherwise returns whether the message is sent alone.
    pub(crate) fn begin(&mut self, now: Duration) -> Option<bool> {
        if self.turn_deadline.is_some_and(|deadline| deadline <= now)
            && self.session.lock().in_flight > 0
        {
            self.release_turn();
        }
        let mut state = self.session.lock();
        let free = match state.turns.front() {
            Some(first) => *first == self.number && state.in_flight == 0,
            None => state.is_below_limit(),
        };
        if !free {
            return None;
        }
        self.in_flight += 1;
        state.in_flight += 1;
        state.is_restarting = false;
        Some(!state.turns.is_empty() || state.limit.get() == 1)
    }

    /// Whether a further message could be sent beside those in flight.
    pub(crate) fn has_room(&self) -> bool {
        let state = self.session.lock();
        state.turns.is_empty() && state.is_below_limit()
    }

    /// The broker has accepted a message with this topic and size. `None` is a message of QoS 0, which
    /// has no answer and so proves nothing.
    pub(crate) fn accepted(&self, message: Option<(&Topic, u64)>) {
        let mut state = self.session.lock();
        if state.limit.reduced().is_some()
            || (message.is_some() && !state.detector.connection_works())
        {
            state.wake();
        }
        if let Some((topic, size)) = message {
            state.detector.accepted(topic, size);
        }
        if !state.is_restarting {
            let limit = state.limit.get();
            state.limit.grow(limit);
        }
    }

    /// Releases the place of a message, and the turn if the message had it.
    pub(crate) fn end(&mut self, had_turn: bool) {
        if had_turn {
            self.release_turn();
        }
        self.in_flight = self.in_flight.saturating_sub(1);
        let mut state = self.session.lock();
        state.in_flight = state.in_flight.saturating_sub(1);
        if state.limit.reduced().is_some() || (state.in_flight == 0 && !state.turns.is_empty()) {
            state.wake();
        }
    }

    /// A message that is sent alone gets no answer, so other messages may be sent too.
    pub(crate) fn end_isolation(&mut self) {
        self.release_turn();
        let mut state = self.session.lock();
        let in_flight = state.in_flight;
        state.limit.grow(in_flight);
        state.wake();
    }

    pub(crate) const fn turn_deadline(&self) -> Option<Duration> {
        self.turn_deadline
    }

    /// Asks for the right to send alone.
    pub(crate) fn request_turn(&mut self, now: Duration) {
        if self.turn_deadline.is_none() {
            self.turn_deadline = Some(now + TURN_TIMEOUT);
            self.session.lock().turns.push_back(self.number);
        }
    }

    pub(crate) fn release_turn(&mut self) {
        if self.turn_deadline.take().is_some() {
            let mut state = self.session.lock();
            state.turns.retain(|turn| *turn != self.number);
            state.wake();
        }
    }

    /// The connection has ended on unanswered messages, so the session sends one message at a time
    /// at first.
    pub(crate) fn slow_start(&self) {
        let mut state = self.session.lock();
        state.limit.restart(1);
        state.is_restarting = true;
    }

    /// Calls `with` while the session is locked.
    pub(crate) fn detector<T>(&self, with: impl FnOnce(&mut PoisonDetector) -> T) -> T {
        with(&mut self.session.lock().detector)
    }
}

impl Drop for SessionShare {
    fn drop(&mut self) {
        self.release_turn();
        let mut state = self.session.lock();
        state.in_flight = state.in_flight.saturating_sub(self.in_flight);
        state.wakes.remove(&self.number);
        state.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::ZERO;

    fn two() -> (SessionShare, SessionShare) {
        let session = Arc::new(SinkSession::default());
        (session.join(Arc::default()), session.join(Arc::default()))
    }

    #[test]
    fn i06_late_answers_of_other_connections_do_not_end_a_slow_start() {
        let (mut one, mut other) = two();
        assert!(one.begin(NOW).and(other.begin(NOW)).is_some());
        one.slow_start();
        one.end(false);
        other.accepted(None);
        other.end(false);
        assert_eq!((one.begin(NOW), other.begin(NOW)), (Some(true), None));
    }

    #[test]
    fn i06_after_a_close_the_session_sends_one_message_and_doubles_the_limit_with_each_success() {
        let (mut one, mut other) = two();
        assert_eq!(
            (one.begin(NOW), other.begin(NOW)),
            (Some(false), Some(false))
        );
        one.slow_start();
        assert_eq!(one.begin(NOW), None);
        one.end(false);
        other.end(false);
        assert_eq!((other.begin(NOW), one.begin(NOW)), (Some(true), None));
        other.accepted(None);
        other.end(false);
        assert_eq!(
            (one.begin(NOW), other.begin(NOW)),
            (Some(false), Some(false))
        );
        assert_eq!(one.begin(NOW), None);
        one.accepted(None);
        one.end(false);
        assert_eq!(
            (one.begin(NOW), one.begin(NOW), one.begin(NOW)),
            (Some(false), Some(false), Some(false))
        );
    }

    #[test]
    fn i06_a_probe_does_not_stop_the_session_for_a_message_that_is_never_answered() {
        let (mut one, mut other) = two();
        assert_eq!(other.begin(NOW), Some(false));
        one.request_turn(NOW);
        assert_eq!((one.begin(NOW), other.begin(NOW)), (None, None));
        assert_eq!(
            (one.begin(TURN_TIMEOUT), other.begin(TURN_TIMEOUT)),
            (Some(false), Some(false))
        );
    }

    #[test]
    fn i06_a_turn_ends_with_its_message_or_with_its_binding() {
        let (mut one, mut other) = two();
        assert_eq!(other.begin(NOW), Some(false));
        one.request_turn(NOW);
        other.request_turn(NOW);
        assert_eq!((one.begin(NOW), other.begin(NOW)), (None, None));
        other.end(false);
        assert_eq!((other.begin(NOW), one.begin(NOW)), (None, Some(true)));
        assert_eq!(one.begin(NOW), None, "it is alone");
        one.end(true);
        assert_eq!((one.begin(NOW), other.begin(NOW)), (None, Some(true)));
        drop(other);
        assert_eq!(one.begin(NOW), Some(false));
    }
}
