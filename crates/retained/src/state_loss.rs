//! Decides whether a broker may lack the retained messages that the session has published.
//!
//! A broker that restarts without persistence loses its sessions together with its retained
//! messages. So a session that it does not resume is the sign, unless a read-back shows the truth. For the design see
//! `docs/dev/design-mqtt.md#retained-messages`.

use std::time::Duration;

use crate::ReadBackResult;

/// What is known about the brokers of a session. All instants are times of the same monotonic clock.
#[derive(Debug)]
pub struct StateLossDetector {
    /// The session asks its brokers to keep it.
    is_persistent: bool,
    has_several_brokers: bool,
    /// The broker of the latest connection that could publish.
    broker: Option<String>,
    /// `true` once that broker has resumed the session; `false` if a refusal has lost it before that.
    keeps_sessions: Option<bool>,
    is_publishing: bool,
    /// When that connection ended, or the session began.
    ended: Duration,
    /// Since then, a broker has had no session.
    had_no_session: bool,
    /// Since then, an attempt to connect has failed.
    was_away: bool,
    lost: Option<Duration>,
    /// The bridge itself is closing the connection.
    is_closing: bool,
    cut_off_at: Option<Duration>,
    /// The value of `cut_off_at` when the latest connection began to publish.
    cut_off_before: Option<Duration>,
}

impl StateLossDetector {
    /// A session with so many broker addresses begins.
    pub const fn new(is_persistent: bool, brokers: usize, now: Duration) -> Self {
        Self {
            is_persistent,
            has_several_brokers: brokers > 1,
            broker: None,
            keeps_sessions: None,
            is_publishing: false,
            ended: now,
            had_no_session: false,
            was_away: false,
            lost: None,
            is_closing: false,
            cut_off_at: None,
            cut_off_before: None,
        }
    }

    /// See [`Sink::state_lost`](bridge_core::Sink::state_lost).
    pub const fn lost(&self) -> Option<Duration> {
        self.lost
    }

    /// See [`Sink::cut_off_at`](bridge_core::Sink::cut_off_at).
    pub const fn cut_off_at(&self) -> Option<Duration> {
        self.cut_off_at
    }

    /// The bridge closes the connection on purpose.
    pub const fn closing(&mut self) {
        self.is_closing = true;
    }

    /// A broker has accepted a connection.
    pub const fn connected(&mut self, session_present: bool) {
        self.had_no_session |= !session_present;
    }

    /// The connection to `broker` begins to publish. `after_refusal` says that the broker has closed
    /// the last one with a message open. That explains a missing session only at a broker that keeps
    /// no sessions: a broker that dies looks the same.
    pub fn publishing(&mut self, broker: &str, after_refusal: bool, read_back: ReadBackResult) {
        let had_no_session = std::mem::take(&mut self.had_no_session);
        let was_away = std::mem::take(&mut self.was_away);
        let is_same = self.broker.as_deref() == Some(broker);
        let is_refusal = after_refusal && self.keeps_sessions == Some(false);
        self.keeps_sessions = match (had_no_session, is_same) {
            (false, _) => Some(true),
            (true, true) => self.keeps_sessions.or(after_refusal.then_some(false)),
            (true, false) => None,
        };
        let seems_lost = match self.broker.replace(broker.to_owned()) {
            // An earlier process may have used another broker.
            None => had_no_session || self.has_several_brokers,
            Some(_) if !is_same => true,
            // A broker never has an ephemeral session, so only an outage suggests a restart.
            Some(_) => had_no_session && !is_refusal && (self.is_persistent || was_away),
        };
        self.is_publishing = true;
        let is_lost;
        (is_lost, self.cut_off_at) = match read_back {
            ReadBackResult::Kept => (false, self.cut_off_before),
            ReadBackResult::Unproven => (false, self.cut_off_at),
            ReadBackResult::Lost => (true, self.cut_off_before),
            ReadBackResult::LostSince(time) => (seems_lost, Some(time)),
            ReadBackResult::Unknown => (seems_lost, self.cut_off_at),
        };
        self.cut_off_before = self.cut_off_at;
        if is_lost {
            self.lost = Some(self.ended);
        }
    }

    /// A connection has ended, or an attempt to connect. The broker was last heard at `last_received`.
    pub const fn ended(&mut self, last_received: Duration, now: Duration) {
        let is_planned = std::mem::replace(&mut self.is_closing, false);
        if std::mem::replace(&mut self.is_publishing, false) {
            if !is_planned {
                self.cut_off_at = Some(last_received);
            }
            self.ended = now;
        } else {
            self.was_away = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether each connection finds a loss. A connection is the name of its broker, with `+` if the
    /// session is present and with `!` after a refusal; `-` is a failed attempt.
    fn losses(is_persistent: bool, brokers: usize, connections: &str) -> Vec<bool> {
        let mut state = StateLossDetector::new(is_persistent, brokers, Duration::ZERO);
        let mut losses = Vec::new();
        for (second, connection) in (1..).zip(connections.split(' ')) {
            if connection != "-" {
                let before = state.lost();
                state.connected(connection.ends_with('+'));
                state.publishing(
                    connection.trim_end_matches(['+', '!']),
                    connection.ends_with('!'),
                    ReadBackResult::Unknown,
                );
                losses.push(state.lost() != before);
            }
            state.ended(Duration::ZERO, Duration::from_secs(second));
        }
        losses
    }

    #[test]
    fn a_missing_session_or_another_broker_is_a_loss_and_a_reconnect_is_not() {
        assert_eq!(losses(true, 1, "a+ a+ - a+ a"), [false, false, false, true]);
        assert_eq!(losses(true, 2, "a+ a+ b+ a+"), [true, false, true, true]);
        assert_eq!(losses(false, 1, "a a - a"), [true, false, true]);
    }

    #[test]
    fn i44_a_read_back_counts_more_than_the_session_and_leaves_no_doubt_about_a_cut() {
        use ReadBackResult::{Kept, Lost, LostSince, Unknown};
        for (has_session, read_back, is_lost, is_in_doubt) in [
            (false, Kept, false, false),
            (true, Lost, true, false),
            (true, LostSince(Duration::ZERO), false, true),
            (false, LostSince(Duration::ZERO), true, true),
            (true, Unknown, false, true),
        ] {
            let mut state = StateLossDetector::new(true, 1, Duration::ZERO);
            state.connected(true);
            state.publishing("a", false, Unknown);
            state.ended(Duration::ZERO, Duration::ZERO);
            state.connected(has_session);
            state.publishing("a", false, read_back);
            let found = (state.lost().is_some(), state.cut_off_at().is_some());
            assert_eq!(found, (is_lost, is_in_doubt), "{read_back:?}");
        }
    }

    #[test]
    fn a_refusal_explains_a_missing_session_only_if_the_broker_never_resumes() {
        assert_eq!(losses(true, 1, "a a! a!"), [true, true, false]);
        assert_eq!(losses(true, 1, "a+ a! a!"), [false, true, true]);
    }
}
