//! Explains why a connection has ended.
//!
//! A close without a reason means that **the line broke**. Any other cause needs more:
//!
//! | cause | evidence | who acts on it |
//! |---|---|---|
//! | takeover | the broker says 0x8E | the [back-off](crate::session::reconnect) (I17) |
//! | refusal | the broker has just refused something, or only one packet can be the reason | the reader or the binding, which send it again alone before they believe it (I06, I27) |
//! | suspected collision | three closes in a row that no packet explains | the back-off (I17) |
//!
//! On a busy line, some message could explain every close. So after a long row of short connections,
//! the session publishes nothing at the start of the next one: the *idle test*. If the connection
//! survives that time, the messages were the reason, and the next test needs a row four times as long.
//! Two tests never follow each other, so a line that breaks still carries messages (I36).

use std::ops::RangeInclusive;
use std::time::Duration;

use bridge_core::Unanswered;

use super::AFTER_QOS0;
use crate::connection::{DisconnectReason, IMMEDIATE_CLOSE};

/// How many closes in a row that no packet explains are a suspected collision.
pub(crate) const SUSPICIOUS_CLOSES: u32 = 3;
/// How many short, busy connections in a row lead to the first idle test. A connection without
/// progress counts twice, because a back-off follows it.
const CLOSES_UNTIL_TEST: u32 = 12;
/// An idle test is twice as long as the longest of these connections, within these bounds.
const IDLE_TEST: RangeInclusive<Duration> = Duration::from_millis(250)..=Duration::from_secs(2);
/// A close within this time after a refusal belongs to the refusal.
const AFTER_A_REFUSAL: Duration = Duration::from_secs(2);
/// Why a connection has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum CloseCause {
    /// The line broke, or the broker went away.
    #[default]
    LineBroke,
    /// The bridge or the broker has ended the connection for a known reason.
    Stated,
    /// The broker said 0x8E.
    Takeover,
    /// A guess: another client has the same client id, or the line breaks again and again.
    SuspectedCollision,
    /// The broker may have refused a message by closing.
    RefusedMessage,
    /// The broker may have refused the unanswered SUBSCRIBE or UNSUBSCRIBE by closing.
    RefusedRequest,
    /// The broker has refused a filter with a reason code, and then closed.
    RefusedFilter,
}

/// The state of a connection at its end. Durations are times before the end.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CloseFacts {
    /// The broker has accepted a message or sent one.
    pub(crate) made_progress: bool,
    /// The broker has answered a SUBSCRIBE or UNSUBSCRIBE, or has kept the subscriptions.
    pub(crate) subscribed: bool,
    /// The number of unanswered messages.
    pub(crate) messages: usize,
    /// The number of unanswered SUBSCRIBE and UNSUBSCRIBE packets.
    pub(crate) requests: usize,
    /// The number of QoS 0 messages that no later answer has confirmed.
    pub(crate) unconfirmed_qos0: u64,
    /// Received messages were not acknowledged yet.
    pub(crate) was_receiving: bool,
    /// On MQTT 3.1.1, a PUBREL was unanswered. A broker without QoS 2 may close on it.
    pub(crate) was_releasing: bool,
    /// The birth message was unanswered.
    pub(crate) birth_in_flight: bool,
    /// The last answer, if it has refused a message.
    pub(crate) refused_message: Option<Duration>,
    /// The last answer, if it has refused a filter.
    pub(crate) refused_filter: Option<Duration>,
    /// The last acknowledgement on MQTT 3.1.1, where a broker may acknowledge a message that it denies
    /// and then close. It is zero if the ping behind the acknowledgement has no answer.
    pub(crate) acknowledged: Option<Duration>,
    /// The last QoS 0 message.
    pub(crate) qos0_written: Option<Duration>,
}

/// The closes since the last stable connection or failed attempt.
#[derive(Debug, Default)]
pub(crate) struct CloseHistory {
    /// The closes that no packet explains, and the takeovers.
    unexplained: u32,
    /// The latest closes in a row that looked like refusals.
    refusals: u32,
    /// The short, busy connections since the last idle test that a connection has survived.
    busy: u32,
    /// The longest uptime of those among them that made progress.
    longest_uptime: Option<Duration>,
    survived_tests: u32,
    /// The latest connection has ended during its idle test.
    ended_in_test: bool,
    /// The cause of the latest close.
    latest: CloseCause,
}

/// After this time, a connection shows that no other client wants the same client id.
pub(crate) const STABLE_AFTER: Duration = Duration::from_secs(30);

// === impl CloseCause ===

impl CloseCause {
    pub(crate) const fn is_refusal(self) -> bool {
        matches!(self, Self::RefusedMessage) || self.is_refused_subscription()
    }

    pub(crate) const fn is_refused_subscription(self) -> bool {
        matches!(self, Self::RefusedRequest | Self::RefusedFilter)
    }

    /// Whether another client may have used the session.
    pub(crate) const fn is_collision(self) -> bool {
        matches!(self, Self::Takeover | Self::SuspectedCollision)
    }
}

// === impl CloseFacts ===

impl CloseFacts {
    /// What the end means for the messages in flight. Only [`Unanswered::MayHaveBeenSent`] lets a
    /// binding suspect a message or its size.
    pub(crate) fn verdict(&self, reason: &DisconnectReason) -> Unanswered {
        if reason.is_outage() || reason.concerns_the_connection() {
            Unanswered::Interrupted
        } else if self.follows_a_refusal() && self.cause(reason).is_refusal() {
            Unanswered::AfterAnother
        } else if self.requests > 0 || self.was_releasing {
            Unanswered::Interrupted
        } else {
            Unanswered::MayHaveBeenSent
        }
    }

    /// What this close says by itself.
    fn cause(&self, reason: &DisconnectReason) -> CloseCause {
        let is_bare = reason.is_unexplained();
        let is_single = self.messages + self.requests == 1;
        let may_be_denied = self.was_releasing
            || is_within(self.acknowledged, IMMEDIATE_CLOSE)
            || is_within(self.qos0_written, AFTER_QOS0);
        match reason {
            _ if reason.is_takeover() => CloseCause::Takeover,
            _ if reason.is_outage() => CloseCause::LineBroke,
            _ if !reason.may_be_refusal() => CloseCause::Stated,
            _ if is_within(self.refused_filter, AFTER_A_REFUSAL) => CloseCause::RefusedFilter,
            _ if is_single && self.requests == 1 && self.unconfirmed_qos0 == 0 => {
                CloseCause::RefusedRequest
            }
            _ if reason.is_overload() => CloseCause::Stated,
            _ if is_single || self.follows_a_refusal() || (is_bare && may_be_denied) => {
                CloseCause::RefusedMessage
            }
            _ if is_bare => CloseCause::LineBroke,
            _ => CloseCause::Stated,
        }
    }

    fn follows_a_refusal(&self) -> bool {
        is_within(
            self.refused_message.or(self.refused_filter),
            AFTER_A_REFUSAL,
        )
    }

    fn was_busy(&self) -> bool {
        self.made_progress && (self.messages + self.requests > 1 || self.was_receiving)
    }
}

fn is_within(age: Option<Duration>, limit: Duration) -> bool {
    age.is_some_and(|age| age < limit)
}

// === impl CloseHistory ===

impl CloseHistory {
    /// Why the last connection has ended.
    pub(crate) const fn latest(&self) -> CloseCause {
        self.latest
    }

    /// Whether a young connection was closed without a reason.
    pub(crate) const fn has_closes(&self) -> bool {
        self.unexplained > 0 || self.refusals > 0 || self.busy > 0
    }

    /// For how long the next connection publishes nothing.
    pub(crate) fn idle_test(&self) -> Duration {
        let is_due = if self.is_suspicious() {
            self.latest == CloseCause::RefusedMessage
        } else {
            self.busy >= CLOSES_UNTIL_TEST.saturating_mul(4_u32.saturating_pow(self.survived_tests))
        };
        let length = self
            .longest_uptime
            .map_or(Duration::MAX, |uptime| uptime * 2);
        length.clamp(*IDLE_TEST.start(), *IDLE_TEST.end())
            * u32::from(is_due && !self.ended_in_test)
    }

    /// Explains the end of a connection that was open for `uptime`.
    pub(crate) fn explain(
        &mut self,
        reason: &DisconnectReason,
        facts: &CloseFacts,
        uptime: Duration,
    ) -> CloseCause {
        let mut cause = facts.cause(reason);
        let is_in_test = uptime < self.idle_test();
        if !is_in_test && !self.idle_test().is_zero() {
            *self = Self {
                survived_tests: self.survived_tests.saturating_add(1),
                ..Self::default()
            };
        }
        if uptime >= STABLE_AFTER || !(reason.is_unexplained() || reason.is_takeover()) {
            *self = Self::default();
        } else if cause.is_refusal() {
            self.count_refusal(facts);
            if cause == CloseCause::RefusedMessage && !facts.follows_a_refusal() {
                self.count_busy(facts, uptime);
            }
        } else if cause == CloseCause::LineBroke
            && facts.was_busy()
            && !is_in_test
            && !self.is_suspicious()
        {
            self.count_busy(facts, uptime);
        } else {
            (self.unexplained, self.refusals) = (self.unexplained.saturating_add(1), 0);
            if cause == CloseCause::LineBroke && self.is_suspicious() {
                cause = CloseCause::SuspectedCollision;
            }
        }
        (self.latest, self.ended_in_test) = (cause, is_in_test);
        cause
    }

    const fn is_suspicious(&self) -> bool {
        self.unexplained >= SUSPICIOUS_CLOSES
    }

    fn count_refusal(&mut self, facts: &CloseFacts) {
        self.refusals = self.refusals.saturating_add(1);
        // A single close among refusals was a refusal too: the broker was slow to close.
        if facts.follows_a_refusal()
            || (self.refusals >= SUSPICIOUS_CLOSES && !self.is_suspicious())
        {
            self.unexplained = 0;
        }
    }

    fn count_busy(&mut self, facts: &CloseFacts, uptime: Duration) {
        if uptime < *IDLE_TEST.end() && !facts.birth_in_flight {
            self.busy = self
                .busy
                .saturating_add(if facts.made_progress { 1 } else { 2 });
            self.longest_uptime = self
                .longest_uptime
                .max(facts.made_progress.then_some(uptime));
        }
    }
}

#[cfg(test)]
mod tests;
