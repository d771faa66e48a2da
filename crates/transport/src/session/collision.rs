//! Finds a collision of client ids on a busy connection, if the broker only closes (I17).
//!
//! On a busy line, messages are in flight at every close, so each single close looks like a refusal
//! or like a cut. Two things tell a collision from those:
//!
//! - A refused message is refused again. If later connections carry all messages that were in flight
//!   at a close, the close is *cleared*: it was no refusal (I06).
//! - Cuts end, or leave the connection open for a while. In a collision, the other client returns
//!   within seconds, every time. So the detector waits for a long row of short connections.
//!
//! A message that is not sent again (QoS 0, or acknowledged just before the close) is cleared by
//! another one with the same topic and a similar size.
//!
//! If the connections are so short that no message passes, no close can be cleared. Then the session
//! publishes nothing at the start of a connection: a close during this silence is no refusal.

use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;
use std::time::Duration;

use bridge_core::{Message, QoS};

use super::reconnect::STABLE_AFTER;

/// A row begins with connections that are shorter than this.
const SHORT_UPTIME: Duration = Duration::from_secs(3);
/// The score at which a collision is suspected: twelve closes, or three times as many resets.
const COLLISION_SCORE: u32 = 36;
/// A broker closes the connection in an orderly way, unless it has unread bytes. A network resets it.
const CLOSE_SCORE: u32 = 3;
const RESET_SCORE: u32 = 1;
/// A close during a silence counts this many times.
const SILENT_FACTOR: u32 = 4;
/// After this many connections in a row on which no message has passed, a silence begins. After each
/// silence that the connection survives, four times as many are needed, unless the session has
/// waited [`LONG_WAIT`] for a connection.
const FRUITLESS_CLOSES: usize = 5;
/// After such a back-off, a silence costs little, and many more connections would take minutes.
const LONG_WAIT: Duration = Duration::from_secs(3);
/// A silence is twice as long as the last connection, or as long as the longest wait for a
/// connection if that is more, within these bounds.
const SILENCE: RangeInclusive<Duration> = Duration::from_millis(100)..=Duration::from_millis(1_500);
/// This many later connections can clear a close. A close that is not cleared lowers the score.
const MAX_OPEN_CLOSES: usize = 8;
/// A broker that refuses a QoS 0 message closes the connection within this time.
const QOS0_GRACE: Duration = Duration::from_secs(1);
/// A connection with more messages than this is not recorded any further.
const MAX_MESSAGES: usize = 100_000;

/// The hashes by which a message is recognised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Fingerprint {
    /// Of the topic and the payload.
    content: u64,
    /// Of the topic and the order of magnitude of the size.
    kind: u64,
}

/// The messages of the latest connections. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct CollisionDetector {
    /// Messages are recorded only from a suspicious close until the next stable connection.
    recording: bool,
    /// When the current connection sent its first message.
    began: Option<Duration>,
    /// The messages of the current connection. Each one has passed if the connection is still open
    /// at its time; without a time it is not accepted yet.
    messages: HashMap<Fingerprint, Option<Duration>>,
    /// The closes that are not cleared yet, the oldest first.
    open_closes: VecDeque<UnclearedClose>,
    /// The number of closes in this row.
    closes: usize,
    /// The number of the latest close that was cleared.
    latest_cleared: usize,
    score: u32,
    latest_uptime: Duration,
    latest_end: Option<Duration>,
    /// The longest wait for a connection since a message has passed or a connection has survived
    /// its silence.
    longest_wait: Duration,
    /// How many connections in a row have sent messages, of which none has passed.
    fruitless: usize,
    /// The end of the silence of the current connection, if it has one.
    silent_until: Option<Duration>,
    survived_silences: u32,
}

#[derive(Debug)]
struct UnclearedClose {
    number: usize,
    score: u32,
    /// The hashes of the messages that may have caused it.
    suspects: HashSet<u64>,
}

/// How a connection has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CloseKind {
    /// The broker closed it in an orderly way, without a reason.
    Closed,
    /// It was reset.
    Reset,
    /// It ended without a reason on a packet that is no message of a binding.
    OnRequest,
    /// The reason is known.
    Explained,
}

impl Fingerprint {
    fn of(message: &Message) -> Self {
        let mut hasher = DefaultHasher::new();
        (&message.topic, message.payload.len().checked_ilog2()).hash(&mut hasher);
        let kind = hasher.finish();
        if message.qos != QoS::AtMostOnce {
            message.payload.hash(&mut hasher);
        }
        let content = hasher.finish();
        Self { content, kind }
    }
}

impl CollisionDetector {
    /// Records a message that is sent. The result is for [`CollisionDetector::accepted`].
    pub(crate) fn sent(&mut self, message: &Message, now: Duration) -> Option<Fingerprint> {
        if !self.recording {
            return None;
        }
        if now >= *self.began.get_or_insert(now) + STABLE_AFTER
            || self.messages.len() >= MAX_MESSAGES
        {
            self.reset();
            return None;
        }
        let fingerprint = Fingerprint::of(message);
        let is_qos0 = message.qos == QoS::AtMostOnce;
        let passes_at = is_qos0.then_some(now + QOS0_GRACE);
        self.messages.entry(fingerprint).or_insert(passes_at);
        (!is_qos0).then_some(fingerprint)
    }

    /// The broker has accepted a message. It has passed if the connection stays open for `grace`.
    pub(crate) fn accepted(&mut self, fingerprint: Fingerprint, now: Duration, grace: Duration) {
        if let Some(known) = self.messages.get_mut(&fingerprint) {
            known.get_or_insert(now + grace);
            return;
        }
        // The answer has arrived together with the close.
        for close in &mut self.open_closes {
            if close.suspects.remove(&fingerprint.content) && !grace.is_zero() {
                close.suspects.insert(fingerprint.kind);
            }
        }
    }

    /// For how long a connection that could begin to publish now should not do so.
    pub(crate) fn begin_silence(&mut self, now: Duration) -> Option<Duration> {
        let wait = now.saturating_sub(self.latest_end.unwrap_or(now));
        self.longest_wait = self.longest_wait.max(wait);
        let rounds = if self.longest_wait < LONG_WAIT {
            4_usize.saturating_pow(self.survived_silences)
        } else {
            1
        };
        if self.fruitless < FRUITLESS_CLOSES.saturating_mul(rounds) {
            return None;
        }
        let wanted = (self.latest_uptime * 2).max(self.longest_wait);
        let silence = wanted.clamp(*SILENCE.start(), *SILENCE.end());
        self.silent_until = Some(now + silence);
        Some(silence)
    }

    /// Whether a suspicious close has begun a row.
    pub(crate) const fn is_recording(&self) -> bool {
        self.recording
    }

    /// Ends the row.
    pub(crate) fn reset(&mut self) {
        *self = Self::default();
    }

    /// Records the end of a connection. Returns whether another client most
    /// likely has the same client id.
    pub(crate) fn ended(&mut self, kind: CloseKind, uptime: Duration, now: Duration) -> bool {
        if kind == CloseKind::Explained || uptime >= STABLE_AFTER {
            self.reset();
            return false;
        }
        let was_silent = self.silent_until.take().map(|until| now < until);
        if was_silent == Some(false) {
            self.survived_silences += 1;
            self.longest_wait = Duration::ZERO;
        }
        self.latest_uptime = uptime;
        self.latest_end = Some(now);
        let suspects = self.take_suspects(now);
        if !std::mem::replace(&mut self.recording, true) || kind == CloseKind::OnRequest {
            return false;
        }
        // In the second half of a row, the other client may already wait longer and longer.
        if uptime >= SHORT_UPTIME && self.score < COLLISION_SCORE / 2 {
            self.score = self.score.saturating_sub(CLOSE_SCORE);
            return false;
        }
        let score = match kind {
            CloseKind::Closed => CLOSE_SCORE,
            _ => RESET_SCORE,
        };
        self.closes += 1;
        self.open_closes.push_back(UnclearedClose {
            number: self.closes,
            score: score
                * if was_silent == Some(true) {
                    SILENT_FACTOR
                } else {
                    1
                },
            suspects,
        });
        self.open_closes.retain(|close| {
            let is_old = close.number + MAX_OPEN_CLOSES <= self.closes;
            if close.suspects.is_empty() {
                self.score = self.score.saturating_add(close.score);
                self.latest_cleared = self.latest_cleared.max(close.number);
            } else if is_old {
                self.score = self.score.saturating_sub(1);
            }
            !close.suspects.is_empty() && !is_old
        });
        // The latest closes cannot be cleared yet. If more are open, refusals have begun.
        self.score >= COLLISION_SCORE && self.latest_cleared + 3 >= self.closes
    }

    /// Ends the record of a connection. Its passed messages are no suspects of earlier closes any
    /// more. Returns its own suspects.
    fn take_suspects(&mut self, now: Duration) -> HashSet<u64> {
        let (mut passed, mut suspects) = (HashSet::new(), HashSet::new());
        self.began = None;
        for (message, passes_at) in std::mem::take(&mut self.messages) {
            match passes_at {
                Some(at) if at <= now => passed.extend([message.content, message.kind]),
                Some(_) => suspects.extend([message.kind]),
                None => suspects.extend([message.content]),
            }
        }
        if passed.is_empty() {
            self.fruitless += usize::from(!suspects.is_empty());
        } else {
            self.fruitless = 0;
            self.longest_wait = Duration::ZERO;
        }
        let earlier = self.open_closes.iter_mut().map(|close| &mut close.suspects);
        for suspects in earlier.chain([&mut suspects]) {
            suspects.retain(|suspect| !passed.contains(suspect));
        }
        suspects
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Topic;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// What becomes of a message on one connection.
    #[derive(Clone, Copy)]
    enum Fate {
        Accepted,
        AcceptedAtTheClose,
        Unanswered,
        /// QoS 0, written at the start of the connection.
        WrittenEarly,
        WrittenAtTheClose,
    }
    use Fate::*;

    /// Ends 100 connections. `messages` has the topics, payloads and fates for the number of a
    /// connection. Returns the numbers of the connections after which a collision is suspected.
    fn suspected<const N: usize>(
        kind: CloseKind,
        uptime: impl Fn(u32) -> Duration,
        messages: impl Fn(u32) -> [(&'static str, u32, Fate); N],
    ) -> Vec<u32> {
        let (mut detector, mut now) = (CollisionDetector::default(), SECOND);
        let ends_in_a_collision = |number: &u32| {
            let end = now + uptime(*number);
            for (topic, payload, fate) in messages(*number) {
                let mut message =
                    Message::new(Topic::parse(topic).unwrap(), format!("{payload:8}"));
                message.qos = match fate {
                    WrittenEarly | WrittenAtTheClose => QoS::AtMostOnce,
                    _ => QoS::AtLeastOnce,
                };
                let at = if matches!(fate, WrittenAtTheClose) {
                    end
                } else {
                    now
                };
                match (detector.sent(&message, at), fate) {
                    (Some(sent), Accepted) => detector.accepted(sent, now, Duration::ZERO),
                    (Some(sent), AcceptedAtTheClose) => detector.accepted(sent, end, SECOND),
                    _ => {}
                }
            }
            now = end;
            detector.ended(kind, uptime(*number), end)
        };
        (1..=100).filter(ends_in_a_collision).collect()
    }

    /// Each connection carries the message that was in flight at the last close.
    fn busy(number: u32) -> [(&'static str, u32, Fate); 2] {
        [("t", number - 1, Accepted), ("t", number, Unanswered)]
    }

    #[test]
    fn a_long_row_of_closes_whose_messages_pass_later_is_a_collision() {
        let from = |first| (first..=100).collect::<Vec<_>>();
        assert_eq!(suspected(CloseKind::Closed, |_| SECOND, busy), from(14));
        assert_eq!(suspected(CloseKind::Reset, |_| SECOND, busy), from(38));
        let qos0 = |_| [("t", 0, WrittenEarly), ("t", 1, WrittenAtTheClose)];
        assert_eq!(suspected(CloseKind::Closed, |_| SECOND * 2, qos0), from(13));
        // The other client has noticed it first, and waits longer.
        let damped = |number| SECOND * if number < 10 { 1 } else { 20 };
        assert_eq!(suspected(CloseKind::Closed, damped, busy), from(14));
    }

    #[test]
    fn cuts_that_pause_or_leave_some_seconds_between_them_are_no_collision() {
        let in_tens = |number| SECOND * if number % 11 == 0 { 30 } else { 1 };
        assert_eq!(suspected(CloseKind::Closed, in_tens, busy), [0; 0]);
        assert_eq!(suspected(CloseKind::Closed, |_| SECOND * 5, busy), [0; 0]);
        assert_eq!(suspected(CloseKind::Explained, |_| SECOND, busy), [0; 0]);
    }

    #[test]
    fn i06_closes_on_messages_that_never_pass_are_no_collision() {
        for (topic, fate) in [
            ("denied", Unanswered),
            ("denied", AcceptedAtTheClose),
            ("denied", WrittenAtTheClose),
            // The broker refuses a payload on a topic that it accepts.
            ("t", Unanswered),
        ] {
            let messages = |number| {
                let [earlier, latest] = busy(number);
                [earlier, latest, (topic, 1_000 + number / 3, fate)]
            };
            assert_eq!(
                suspected(CloseKind::Closed, |_| SECOND * 2, messages),
                [0; 0]
            );
        }
        assert_eq!(suspected(CloseKind::OnRequest, |_| SECOND, busy), [0; 0]);
    }

    /// Every connection ends 50 ms after its start, or after its first QoS 0 message. Returns the
    /// numbers of those with a silence, and of the first one after which a collision is suspected.
    fn too_short_for_qos0(closes_on_the_message: bool) -> (Vec<u32>, Option<u32>) {
        let (mut detector, mut now) = (CollisionDetector::default(), SECOND);
        let mut message = Message::new(Topic::parse("t").unwrap(), "x");
        message.qos = QoS::AtMostOnce;
        let mut silences = Vec::new();
        let suspected = (1..=200).find(|number| {
            let (began, silence) = (now, detector.begin_silence(now));
            silences.extend(silence.map(|_| *number));
            if silence.is_none() || closes_on_the_message {
                now += silence.unwrap_or_default();
                detector.sent(&message, now);
            }
            now += SECOND / 20;
            detector.ended(CloseKind::Closed, now.saturating_sub(began), now)
        });
        (silences, suspected)
    }

    #[test]
    fn i06_i17_a_rare_silence_tells_a_collision_from_refusals_if_no_message_passes() {
        assert_eq!(too_short_for_qos0(false), (vec![7, 8, 9], Some(9)));
        assert_eq!(too_short_for_qos0(true), (vec![7, 22, 82], None));
    }

    /// Another client ends each connection after `millis`. A close after a QoS 0 message looks like
    /// a refusal, so a back-off follows. Returns the number of the first connection after which a
    /// collision is suspected.
    fn suspected_with_back_off(millis: impl Fn(u32) -> u64) -> Option<u32> {
        let (mut detector, mut now) = (CollisionDetector::default(), SECOND);
        let mut message = Message::new(Topic::parse("t").unwrap(), "x");
        message.qos = QoS::AtMostOnce;
        (1..=200).find(|number| {
            let uptime = Duration::from_millis(millis(*number));
            let silence = detector.begin_silence(now).unwrap_or_default();
            let end = now + uptime;
            if silence < uptime {
                detector.sent(&message, now + silence);
                now += SECOND * 4;
            }
            now += uptime;
            detector.ended(CloseKind::Closed, uptime, end)
        })
    }

    #[test]
    fn a_client_that_returns_late_does_not_hide_a_collision_during_the_back_off() {
        let slower = |number: u32| if number < 7 { 50 } else { 300 };
        assert_eq!(suspected_with_back_off(slower), Some(9));
        // The seventh connection survives even the longest silence.
        let late_once = |number: u32| if number == 7 { 2_000 } else { 50 };
        assert_eq!(suspected_with_back_off(late_once), Some(11));
    }

    #[test]
    fn an_answer_that_arrives_with_the_close_clears_it() {
        let mut detector = CollisionDetector::default();
        let suspected = (1..100).find(|number| {
            let message = Message::new(Topic::parse("t").unwrap(), number.to_string());
            let sent = detector.sent(&message, SECOND);
            let is_collision = detector.ended(CloseKind::Closed, SECOND, SECOND);
            if let Some(sent) = sent {
                detector.accepted(sent, SECOND, Duration::ZERO);
            }
            is_collision
        });
        assert_eq!(suspected, Some(14));
    }

    #[test]
    fn i06_refusals_after_a_collision_are_not_damped() {
        let messages = |number| {
            let [earlier, latest] = busy(number);
            let fate = if number < 50 { Accepted } else { Unanswered };
            [earlier, latest, ("other", 0, fate)]
        };
        let suspected = suspected(CloseKind::Closed, |_| SECOND, messages);
        assert_eq!(suspected.last(), Some(&52));
    }
}
