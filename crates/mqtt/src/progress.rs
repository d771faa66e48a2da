//! Tracks how far the broker has read a connection, and derives the deadlines from that
//! (decision 24).
//!
//! Written bytes may wait in buffers for a long time. Only an answer confirms that the broker has
//! read a request, and so everything before it. A request is a PINGREQ, a PUBREL, or a PUBLISH of
//! QoS 1 or 2.
//!
//! ```text
//!   ── confirmed ──┤ QoS 0, QoS 0, PINGREQ │ QoS 1 │ QoS 0, QoS 1 │ QoS 0 ──►
//!                  └─ must cross the line ─┘
//!                     before the next answer
//! ```

use std::collections::VecDeque;
use std::time::Duration;

use crate::keep_alive::Probe;

/// After this much silence, a broker that is busy or owes an answer gets a PINGREQ.
const PROBE_AFTER: Duration = Duration::from_secs(2);
/// The shortest time in which a busy broker has to answer. With [`PROBE_AFTER`], this leaves three
/// seconds to reconnect before 100 messages/s have filled the default queue of Mosquitto.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// What each message adds to the load, a leaky bucket that drains in real time.
const LOAD_OF_A_MESSAGE: Duration = Duration::from_millis(500);
/// From this load on, the connection is busy until the load has drained.
const BUSY_LOAD: Duration = Duration::from_secs(5);
const MAX_LOAD: Duration = Duration::from_secs(15);
/// The narrowest healthy line carries this many bytes within [`Timeouts::write`].
const BYTES_PER_TIMEOUT: u32 = 16 << 10;
/// More bytes in buffers do not extend a deadline further.
const MAX_BUFFERED: u32 = 256 << 10;
/// A PINGREQ follows this many bytes of QoS 0 without another request.
const PING_EVERY: u64 = 8 << 10;
/// The bounds of the window for unconfirmed bytes of QoS 0.
const MIN_WINDOW: u64 = 32 << 10;
const MAX_WINDOW: u64 = 4 << 20;
/// The window shrinks if bytes wait in buffers for longer.
const TARGET_DELAY: Duration = Duration::from_secs(1);

/// How long a connection may make no progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timeouts {
    /// For an answer, after the broker has read the message and has answered all older ones.
    pub answer: Duration,
    /// For the line to carry 16 KiB.
    pub write: Duration,
}

/// The progress of one connection. All instants are times of the same monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    sent: Totals,
    confirmed: Totals,
    /// The requests that the broker may not have read yet, in order.
    unconfirmed: VecDeque<Request>,
    /// The requests without an answer, except pings: their numbers, and when they were sent.
    unanswered: VecDeque<(u64, Duration)>,
    /// The oldest unanswered request is not to blame for the time before this instant.
    excused_until: Duration,
    pings_answered: u64,
    /// The total number of bytes written.
    written: u64,
    /// When bytes were last written that the broker needs for its next answer.
    advanced: Duration,
    /// By how many bytes the window for QoS 0 is larger than [`MIN_WINDOW`].
    extra_window: u64,
    /// The time from CONNECT to CONNACK.
    round_trip: Duration,
    /// When the load will have drained.
    drained: Duration,
    busy_until: Duration,
}

/// What a connection has carried up to some point.
#[derive(Debug, Clone, Copy, Default)]
struct Totals {
    requests: u64,
    pings: u64,
    message_bytes: u64,
    qos0_bytes: u64,
    qos0_messages: u64,
}

#[derive(Debug)]
struct Request {
    /// The totals including this request.
    totals: Totals,
    /// The position in the connection after its last byte.
    end: u64,
    sent: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            answer: Duration::from_secs(20),
            write: Duration::from_secs(10),
        }
    }
}

impl Progress {
    pub(crate) const fn connected(&mut self, round_trip: Duration) {
        self.round_trip = round_trip;
    }

    // === towards the broker ===

    /// Records a QoS 0 message. Returns whether a PINGREQ should follow.
    pub(crate) fn sent_qos0(&mut self, bytes: u64, now: Duration) -> bool {
        self.sent.message_bytes += bytes;
        self.sent.qos0_bytes += bytes;
        self.sent.qos0_messages += 1;
        self.carried_a_message(now);
        let last = self.unconfirmed.back();
        let covered = last.map_or(&self.confirmed, |request| &request.totals);
        self.sent.qos0_bytes - covered.qos0_bytes >= PING_EVERY
    }

    /// Records a PUBLISH of `bytes` bytes or a PUBREL. Returns the number of the request.
    pub(crate) fn sent_request(&mut self, bytes: u64, end: u64, now: Duration) -> u64 {
        self.sent.message_bytes += bytes;
        self.push(end, now);
        self.unanswered.push_back((self.sent.requests, now));
        self.sent.requests
    }

    pub(crate) fn sent_ping(&mut self, end: u64, now: Duration) {
        self.sent.pings += 1;
        self.push(end, now);
    }

    fn push(&mut self, end: u64, sent: Duration) {
        self.sent.requests += 1;
        let totals = self.sent;
        self.unconfirmed.push_back(Request { totals, end, sent });
    }

    /// Bytes behind the next request are no progress: the buffers of a dead line take them too.
    pub(crate) fn written(&mut self, total: u64, now: Duration) {
        if total > self.written && self.unwritten() > 0 {
            self.advanced = now;
        }
        self.written = total;
    }

    /// How many more bytes have to be written before the broker can answer.
    fn unwritten(&self) -> u64 {
        let next = self.unconfirmed.front();
        next.map_or(0, |next| next.end.saturating_sub(self.written))
    }

    // === from the broker ===

    pub(crate) fn answered(&mut self, request: u64, now: Duration) {
        while self.confirmed.requests < request && self.confirm_next(now) {}
        let found = self
            .unanswered
            .binary_search_by_key(&request, |open| open.0);
        if let Ok(at) = found {
            self.unanswered.remove(at);
        }
        if found == Ok(0) {
            self.excuse(now);
        }
        self.carried_a_message(now);
    }

    pub(crate) fn ping_answered(&mut self, now: Duration) {
        self.pings_answered = self.sent.pings.min(self.pings_answered + 1);
        while self.confirmed.pings < self.pings_answered && self.confirm_next(now) {}
    }

    fn confirm_next(&mut self, now: Duration) -> bool {
        let Some(request) = self.unconfirmed.pop_front() else {
            return false;
        };
        if !self.is_oldest_confirmed() {
            self.excuse(now);
        }
        let bytes = request.totals.qos0_bytes - self.confirmed.qos0_bytes;
        if now.saturating_sub(request.sent) > TARGET_DELAY + self.round_trip {
            self.extra_window = self.extra_window.saturating_sub(bytes);
        } else if self.unconfirmed_qos0_bytes() >= self.extra_window / 2 {
            self.extra_window = (self.extra_window + bytes).min(MAX_WINDOW - MIN_WINDOW);
        }
        self.confirmed = request.totals;
        true
    }

    pub(crate) fn carried_a_message(&mut self, now: Duration) {
        let load = (self.drained.saturating_sub(now) + LOAD_OF_A_MESSAGE).min(MAX_LOAD);
        self.drained = now + load;
        if load >= BUSY_LOAD {
            self.busy_until = self.drained;
        }
    }

    /// Restarts the time for the answer to the oldest request.
    pub(crate) const fn excuse(&mut self, now: Duration) {
        self.excused_until = now;
    }

    // === QoS 0 ===

    const fn unconfirmed_qos0_bytes(&self) -> u64 {
        self.sent.qos0_bytes - self.confirmed.qos0_bytes
    }

    pub(crate) const fn unconfirmed_qos0(&self) -> u64 {
        self.sent.qos0_messages - self.confirmed.qos0_messages
    }

    pub(crate) const fn is_congested(&self) -> bool {
        self.unconfirmed_qos0_bytes() >= MIN_WINDOW + self.extra_window
    }

    // === deadlines ===

    /// When the oldest unanswered request was sent.
    pub(crate) fn oldest(&self) -> Option<Duration> {
        self.unanswered.front().map(|(_, sent)| *sent)
    }

    fn is_oldest_confirmed(&self) -> bool {
        let oldest = self.unanswered.front();
        oldest.is_some_and(|(number, _)| *number <= self.confirmed.requests)
    }

    /// When the oldest request has to be answered; `None` until the broker has read it.
    pub(crate) fn answer_due(&self, timeouts: Timeouts) -> Option<Duration> {
        self.is_oldest_confirmed()
            .then(|| self.excused_until.saturating_add(timeouts.answer))
    }

    /// When to ping a broker that was last `heard` at this instant, and how long to wait then.
    pub(crate) fn probe(&self, heard: Duration, timeouts: Timeouts) -> Probe {
        let mut probe = Probe::IDLE;
        let next = self.unconfirmed.front();
        let congested = self.is_congested().then_some(heard);
        if let Some(since) = self.oldest().or(congested) {
            let after = PROBE_AFTER.min(timeouts.answer / 4).min(timeouts.write);
            probe.at = self
                .answer_due(timeouts)
                .unwrap_or(since.max(heard) + after);
            probe.timeout = timeouts.answer;
        }
        if heard + PROBE_AFTER <= self.busy_until {
            let timeout = BUSY_TIMEOUT.max(timeouts.answer / 4) + self.round_trip * 2;
            probe.at = probe.at.min(heard + PROBE_AFTER);
            probe.timeout = probe.timeout.min(timeout);
        }
        let ahead = next.map_or(0, |next| {
            next.totals.message_bytes - self.confirmed.message_bytes
        });
        if ahead > 0 && self.unwritten() > 0 {
            probe.timeout = probe.timeout.min(timeouts.write);
        }
        let buffered = u32::try_from(ahead.saturating_sub(self.unwritten()));
        let buffered = buffered.unwrap_or(u32::MAX).min(MAX_BUFFERED);
        probe.transfer = timeouts.write.saturating_mul(buffered) / BYTES_PER_TIMEOUT;
        probe.advanced = self.advanced;
        probe
    }
}
