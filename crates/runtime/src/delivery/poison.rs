//! Finds the messages on which a broker closes the connection. Some brokers refuse in this way (I06).
//!
//! If a connection ends while one message is in flight, this is a *strike* against the message.
//! From then on, messages go first if the broker has already accepted their topic and their size.
//! Every other message is a *probe*: it is sent alone, when the [budget](ProbeBudget) allows the
//! loss of another connection.
//!
//! A second strike counts only if the broker has accepted another message since the first. So an
//! outage never adds strikes. At the third strike, the message counts as refused. If there are no
//! other messages, it also counts as refused when its probes have ended three connections that were
//! stable until then.
//!
//! If the broker accepts a suspect, the line has ended that connection. The search then ends, and
//! the other suspects are sent like all messages, until a connection ends again.

use std::collections::HashMap;
use std::hash::BuildHasher;
use std::time::Duration;

use bridge_core::Topic;
use foldhash::quality::RandomState;

/// After this many strikes, the message counts as refused.
const MAX_STRIKES: u8 = 3;
/// After this many answered probes in a row, unknown messages are sent like all others again.
const PROBES_UNTIL_TRUSTED: u8 = 16;
/// At least this many of the latest accepted topics are remembered.
const MIN_REMEMBERED_TOPICS: usize = 14_000;
/// Below this size, a message counts as large only at four times the largest accepted one.
const SMALL_MESSAGE_BYTES: u64 = 1_024;
/// The longest pause between probes. Brokers that limit connects allow three in a minute.
const MAX_PAUSE: Duration = Duration::from_secs(20);
/// While other messages wait, the pause between probes is this many times longer.
const BUSY_FACTOR: u32 = 8;

/// What the broker of one session has accepted and refused. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct PoisonDetector {
    /// The number of accepted messages.
    accepted: u64,
    /// For the hash of each accepted topic, the value of `accepted` after its latest message. When
    /// the first map is full, it replaces the second.
    topics: [HashMap<u64, u64, RandomState>; 2],
    hasher: RandomState,
    /// The value of `accepted` when the broker began to refuse a topic that it had accepted. Its
    /// access rules have changed then, so a topic is trusted only if it was accepted later.
    trusted_after: u64,
    /// The size of the largest accepted message.
    largest: u64,
    /// The size of the smallest message that was found too large.
    too_large: Option<u64>,
    /// The broker has refused a topic by closing, so one strike is enough for an unknown topic.
    closes_on_topics: bool,
    probes_left: u8,
    /// The broker has accepted a suspect on this connection.
    blames_line: bool,
    /// The value of `accepted` at the latest strike, and the time of that strike.
    last_strike: Option<(u64, Duration)>,
    budget: ProbeBudget,
}

/// Limits how often probes end the connection. After a probe has ended it, the next probe waits for
/// as long as the reconnect took. The pause shrinks only slowly, because a broker that limits the
/// rate of connections delays only some of the reconnects.
#[derive(Debug, Default)]
struct ProbeBudget {
    /// When the probe that ended the connection was sent. Cleared at the reconnect.
    lost_at: Option<Duration>,
    reconnected_at: Duration,
    pause: Duration,
}

/// The evidence against one key. Times are monotonic.
#[derive(Debug, Clone, Default)]
pub(crate) struct PoisonEvidence {
    strikes: u8,
    /// How many messages the session had accepted at the first and at the latest strike.
    accepted_at_first: u64,
    accepted_at_latest: u64,
    /// The next strike counts even if no further message is accepted.
    confirming: bool,
    /// How many probes since the latest strike have proved nothing, and how many of these ended a
    /// stable connection.
    inconclusive: u32,
    stable: u8,
    /// The size of the smallest message on which a connection has ended.
    smallest: Option<u64>,
    /// The time of the first strike.
    since: Option<Duration>,
    /// The earliest time of the next probe, and how long the connection must have been up by then.
    /// Both apply only while the broker accepts no other message.
    not_before: Duration,
    min_uptime: Duration,
}

/// A connection has ended because of a message, or while only this message was in flight.
#[derive(Debug)]
pub(crate) struct Strike<'a> {
    pub(crate) topic: &'a Topic,
    pub(crate) size: u64,
    pub(crate) kind: StrikeKind,
    /// When the connection began, when the message was sent, and when the connection ended.
    pub(crate) connected_at: Duration,
    pub(crate) sent_at: Duration,
    pub(crate) now: Duration,
    /// `deferred.retry_interval` of the binding.
    pub(crate) retry_interval: Duration,
    /// `deferred.window` of the binding.
    pub(crate) retry_window: Duration,
}

/// How the message of a [`Strike`] was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StrikeKind {
    /// As the first message of a slow start.
    Unplanned,
    Probe,
    /// As a probe for [`PoisonDetector::size_to_probe`].
    SizeProbe,
    /// As a probe of a topic that is already known to end connections.
    KnownTopic,
    /// As the retry of a message that was deferred because of its size.
    KnownSize,
    /// The broker did not answer it.
    TimedOut,
}

/// What the broker refuses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PoisonCause {
    /// Every message of the topic.
    Topic,
    /// Messages of this size.
    Size,
    /// Only this message: the broker has accepted later ones of its topic.
    Message,
}

// === impl PoisonDetector ===

impl PoisonDetector {
    /// The broker has acknowledged a message.
    pub(crate) fn accepted(&mut self, topic: &Topic, size: u64) {
        self.accepted += 1;
        self.largest = self.largest.max(size);
        self.too_large.take_if(|limit| *limit <= size);
        let [recent, older] = &mut self.topics;
        recent.insert(self.hasher.hash_one(topic), self.accepted);
        if recent.len() >= MIN_REMEMBERED_TOPICS {
            *older = std::mem::take(recent);
        }
    }

    /// The broker has answered a probe. `cleared` says that it has accepted a suspect.
    pub(crate) fn probe_answered(&mut self, cleared: bool) {
        self.probes_left = self.probes_left.saturating_sub(1);
        if cleared {
            self.budget = ProbeBudget::default();
            self.probes_left = 0;
            self.blames_line = true;
        }
    }

    /// Whether suspects are sent like other messages. They keep their evidence.
    pub(crate) const fn blames_line(&self) -> bool {
        self.blames_line
    }

    /// The broker has accepted a message that counted as refused, so the learnt limits are forgotten.
    pub(crate) fn was_wrong(&mut self) {
        (self.closes_on_topics, self.too_large, self.budget) = Default::default();
    }

    /// Forgets that the broker has accepted a topic. Returns whether this was known.
    pub(crate) fn forget(&mut self, topic: &Topic) -> bool {
        let hash = self.hasher.hash_one(topic);
        let [recent, older] = &mut self.topics;
        recent.remove(&hash).or(older.remove(&hash)).is_some()
    }

    /// Whether messages are sent as probes if the broker has not accepted their topic or their size
    /// yet.
    pub(crate) const fn is_probing(&self) -> bool {
        self.probes_left > 0
    }

    /// Whether a message has to be sent as a probe.
    pub(crate) fn needs_probe(&self, topic: &Topic, size: u64) -> bool {
        self.is_probing() && (!self.is_trusted(topic) || self.is_large(size, 1))
    }

    /// Whether a message was accepted since the latest strike.
    pub(crate) fn connection_works(&self) -> bool {
        self.last_strike
            .is_none_or(|(accepted, _)| accepted != self.accepted)
    }

    /// When the budget allows the next probe. `busy` says whether other messages could be sent.
    pub(crate) fn next_probe_at(&self, busy: bool) -> Duration {
        let factor = if busy { BUSY_FACTOR } else { 1 };
        self.budget.reconnected_at + (self.budget.pause * factor).min(MAX_PAUSE)
    }

    /// When a topic that is known to end connections may be retried. Without an accepted message, the
    /// retry proves something only on a stable connection.
    pub(crate) fn next_retry_at(&self, retry_interval: Duration) -> Duration {
        let strike = self.last_strike.filter(|_| !self.connection_works());
        strike.map_or(Duration::ZERO, |(_, at)| at.saturating_add(retry_interval))
    }

    /// Whether the next strike would count.
    pub(crate) const fn is_conclusive(&self, evidence: &PoisonEvidence) -> bool {
        evidence.strikes == 0 || evidence.confirming || evidence.accepted_at_latest != self.accepted
    }

    /// Returns the size of a suspect if that size may be the cause, and no other key shows that the
    /// connection works. A smaller message of the same key is then sent to test the connection.
    pub(crate) fn size_to_probe(&self, evidence: &PoisonEvidence) -> Option<u64> {
        let is_stuck =
            (evidence.inconclusive > 0 || evidence.strikes > 1) && !self.is_conclusive(evidence);
        evidence
            .smallest
            .filter(|size| is_stuck && self.is_large(*size, 1))
    }

    /// The broker has closed the connection on a message that was sent at `sent_at`.
    pub(crate) const fn connection_spent(&mut self, sent_at: Duration) {
        (self.probes_left, self.budget.lost_at) = (PROBES_UNTIL_TRUSTED, Some(sent_at));
    }

    pub(crate) fn reconnected(&mut self, at: Duration) {
        self.blames_line = false;
        let budget = &mut self.budget;
        if let Some(lost_at) = budget.lost_at.take() {
            let cost = at.saturating_sub(lost_at).min(MAX_PAUSE);
            (budget.reconnected_at, budget.pause) = (at, cost.max(budget.pause * 31 / 32));
        }
    }

    /// Adds a strike to the evidence. Returns what the broker refuses, if that is clear now. `delay`
    /// gives the back-off for a number of probes that have proved nothing.
    pub(crate) fn strike(
        &mut self,
        evidence: &mut PoisonEvidence,
        strike: &Strike<'_>,
        delay: impl Fn(u32) -> Duration,
    ) -> Option<PoisonCause> {
        let worked = self.connection_works() && self.accepted > 0;
        let counts = match strike.kind {
            StrikeKind::KnownTopic => worked,
            StrikeKind::SizeProbe => false,
            _ => self.is_conclusive(evidence),
        };
        evidence.add(strike, counts.then_some(self.accepted), delay);
        self.last_strike = Some((self.accepted, strike.now));
        self.blames_line = false;
        match strike.kind {
            StrikeKind::TimedOut => {}
            StrikeKind::Unplanned => self.probes_left = PROBES_UNTIL_TRUSTED,
            _ => self.connection_spent(strike.sent_at),
        }
        if strike.kind == StrikeKind::KnownSize {
            return (worked || strike.had_old_connection()).then_some(PoisonCause::Size);
        }
        let known = self.last_accepted(strike.topic);
        // For a topic that was never accepted, the topic is the more likely cause.
        let margin = if known.is_some() { 1 } else { 2 };
        let cause = match strike.kind {
            StrikeKind::KnownTopic => PoisonCause::Topic,
            _ if self.largest > 0
                && evidence
                    .smallest
                    .is_some_and(|size| self.is_large(size, margin)) =>
            {
                PoisonCause::Size
            }
            StrikeKind::TimedOut if known > Some(evidence.accepted_at_first) => {
                PoisonCause::Message
            }
            _ => PoisonCause::Topic,
        };
        if counts
            && evidence.strikes == 2
            && (strike.kind, cause) == (StrikeKind::Probe, PoisonCause::Topic)
            && self.is_trusted(strike.topic)
        {
            self.trusted_after = self.trusted_after.max(evidence.accepted_at_first);
        }
        // A message is blamed for its size only if another one was accepted before each strike.
        evidence.confirming = counts
            && evidence.strikes > 1
            && (cause == PoisonCause::Topic || strike.kind == StrikeKind::TimedOut);
        let has_precedent = match cause {
            PoisonCause::Size => self
                .too_large
                .is_some_and(|limit| limit - limit / 4 <= strike.size),
            PoisonCause::Topic | PoisonCause::Message => self.closes_on_topics && known.is_none(),
        };
        // The broker accepts other messages of this topic, and a deferral would make them wait. So
        // this message is retried from the queue until its retry window is over (I10).
        let has_time_left = cause == PoisonCause::Message
            && evidence
                .since
                .is_some_and(|since| strike.sent_at.saturating_sub(since) < strike.retry_window);
        if has_time_left {
            return None;
        }
        let is_proven = match strike.kind {
            StrikeKind::SizeProbe => false,
            _ if !counts => strike.was_stable() && evidence.stable >= MAX_STRIKES,
            StrikeKind::KnownTopic => true,
            StrikeKind::Probe if worked && has_precedent => true,
            _ => evidence.strikes >= MAX_STRIKES,
        };
        match is_proven.then_some(cause)? {
            PoisonCause::Topic => self.closes_on_topics |= worked,
            PoisonCause::Size if worked && !has_precedent => self.too_large = Some(strike.size),
            PoisonCause::Size | PoisonCause::Message => {}
        }
        Some(cause)
    }

    /// How many messages were accepted up to the latest one of a topic, if the topic is known.
    pub(crate) fn last_accepted(&self, topic: &Topic) -> Option<u64> {
        let hash = self.hasher.hash_one(topic);
        self.topics
            .iter()
            .find_map(|topics| topics.get(&hash).copied())
    }

    fn is_trusted(&self, topic: &Topic) -> bool {
        self.last_accepted(topic) > Some(self.trusted_after)
    }

    /// Whether a message is more than `margin` times as large as every accepted one.
    const fn is_large(&self, size: u64, margin: u64) -> bool {
        if size < SMALL_MESSAGE_BYTES {
            self.largest > 0 && size > 4 * self.largest
        } else {
            size > margin * self.largest
        }
    }
}

// === impl PoisonEvidence ===

impl PoisonEvidence {
    /// Sorts suspects whose next strike would count before the others.
    pub(crate) const fn priority(&self) -> u64 {
        if self.strikes == 0 || self.confirming {
            0
        } else {
            self.accepted_at_latest + 1
        }
    }

    pub(crate) const fn not_before(&self) -> Duration {
        self.not_before
    }

    pub(crate) const fn min_uptime(&self) -> Duration {
        self.min_uptime
    }

    /// `counted` is the number of accepted messages, if the strike counts.
    fn add(&mut self, strike: &Strike<'_>, counted: Option<u64>, delay: impl Fn(u32) -> Duration) {
        self.smallest = Some(strike.size.min(self.smallest.unwrap_or(u64::MAX)));
        if let Some(accepted) = counted {
            self.strikes = self.strikes.saturating_add(1);
            if self.strikes == 1 {
                self.accepted_at_first = accepted;
            }
            (self.accepted_at_latest, self.inconclusive, self.stable) = (accepted, 0, 0);
        } else {
            self.inconclusive = self.inconclusive.saturating_add(1);
            self.stable = self.stable.saturating_add(strike.was_stable().into());
        }
        let suspected_for = strike
            .now
            .saturating_sub(*self.since.get_or_insert(strike.now));
        (self.not_before, self.min_uptime) = if suspected_for < strike.retry_interval {
            (strike.now + delay(self.inconclusive), Duration::ZERO)
        } else {
            // A little longer than `Strike::was_stable` requires.
            (strike.now, strike.retry_interval * 5 / 8)
        };
    }
}

// === impl Strike ===

impl Strike<'_> {
    /// Whether the connection existed for half a retry interval before the message was sent.
    fn had_old_connection(&self) -> bool {
        self.sent_at.saturating_sub(self.connected_at) >= self.retry_interval / 2
    }

    /// Whether the connection was old when the message was sent, and then ended quickly: within a
    /// tenth of its age.
    fn was_stable(&self) -> bool {
        let before = self.sent_at.saturating_sub(self.connected_at);
        self.had_old_connection() && self.now.saturating_sub(self.sent_at) <= before / 10
    }
}

#[cfg(test)]
mod tests;
