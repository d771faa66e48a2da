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

use crate::keep_alive::PingDeadline;

/// After this much silence, a broker that is busy or owes an answer gets a PINGREQ.
const PROBE_AFTER: Duration = Duration::from_secs(2);
/// The shortest time in which a busy broker has to answer. With [`PROBE_AFTER`], this leaves three
/// seconds to reconnect before 100 messages/s have filled the default queue of Mosquitto.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// A pause of the broker can cause a longer round trip, so a busy connection measures it again.
const LONG_ROUND_TRIP: Duration = Duration::from_secs(1);
/// The time from an answer to the next PINGREQ that measures a long round trip.
const MEASURE_EVERY: Duration = Duration::from_secs(10);
/// What each message adds to the load, a leaky bucket that drains in real time.
const LOAD_PER_MESSAGE: Duration = Duration::from_millis(500);
/// From this load on, the connection is busy until the load has drained.
const BUSY_LOAD: Duration = Duration::from_secs(5);
const MAX_LOAD: Duration = Duration::from_secs(15);
/// The narrowest healthy line carries this many bytes within [`Timeouts::write`].
const BYTES_PER_TIMEOUT: u32 = 16 << 10;
/// More bytes in buffers do not extend a deadline further.
const MAX_BUFFERED: u32 = 256 << 10;
/// A PINGREQ follows this many bytes of QoS 0 without another request.
const PING_EVERY_BYTES: u64 = 8 << 10;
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
pub(crate) struct ConnectionProgress {
    sent: SentCounts,
    confirmed: SentCounts,
    /// The requests that the broker may not have read yet, in order.
    in_transit: VecDeque<UnconfirmedRequest>,
    /// The numbers of the requests for whose answers a message waits, in order.
    unanswered: VecDeque<u64>,
    /// When the time for the answer to the oldest of them began.
    answer_timer_start: Duration,
    pings_answered: u64,
    /// The total number of bytes written.
    written: u64,
    /// When bytes were last written that the broker needs to answer the next ping.
    last_write: Duration,
    /// By how many bytes the window for QoS 0 is larger than [`MIN_WINDOW`].
    extra_window: u64,
    /// The shortest time in which the broker has answered the CONNECT or a request.
    round_trip: Duration,
    /// When a [`LONG_ROUND_TRIP`] is measured again.
    measure_at: Duration,
    /// When the load will have drained.
    drained: Duration,
    busy_until: Duration,
}

/// What a connection has carried up to some point.
#[derive(Debug, Clone, Copy, Default)]
struct SentCounts {
    requests: u64,
    pings: u64,
    message_bytes: u64,
    qos0_bytes: u64,
    qos0_messages: u64,
}

#[derive(Debug)]
struct UnconfirmedRequest {
    /// The counts including this request.
    counts: SentCounts,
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

impl ConnectionProgress {
    pub(crate) const fn connected(&mut self, round_trip: Duration) {
        self.round_trip = round_trip;
    }

    /// Forgets the connection but not its load: a busy source fills its queue on the next one too.
    pub(crate) fn reset(&mut self) {
        *self = Self {
            drained: self.drained,
            busy_until: self.busy_until,
            ..Self::default()
        };
    }

    /// Counts the connection as busy for the next seconds.
    pub(crate) fn assume_busy(&mut self, now: Duration) {
        self.busy_until = self.busy_until.max(now + BUSY_LOAD);
    }

    /// No message could arrive for this time, so the load has not drained.
    pub(crate) fn keep_load(&mut self, time: Duration) {
        self.drained += time;
        self.busy_until += time;
    }

    // === towards the broker ===

    /// Records a QoS 0 message. Returns whether a PINGREQ should follow.
    pub(crate) fn sent_qos0(&mut self, bytes: u64, now: Duration) -> bool {
        self.sent.message_bytes += bytes;
        self.sent.qos0_bytes += bytes;
        self.sent.qos0_messages += 1;
        self.carried_a_message(now);
        let last = self.in_transit.back();
        let covered = last.map_or(&self.confirmed, |request| &request.counts);
        self.sent.qos0_bytes - covered.qos0_bytes >= PING_EVERY_BYTES
    }

    /// Records a PUBLISH of `bytes` bytes or a PUBREL. Returns the number of the request.
    pub(crate) fn sent_request(&mut self, bytes: u64, end: u64, now: Duration) -> u64 {
        self.sent.message_bytes += bytes;
        self.push(end, now);
        self.sent.requests
    }

    /// Records that a message waits for the answer to `request`.
    pub(crate) fn expect_answer(&mut self, request: u64, now: Duration) {
        let at = self.unanswered.partition_point(|older| *older < request);
        self.unanswered.insert(at, request);
        if at == 0 {
            self.restart_answer_timer(now);
        }
    }

    pub(crate) fn sent_ping(&mut self, end: u64, now: Duration) {
        self.sent.pings += 1;
        self.push(end, now);
    }

    fn push(&mut self, end: u64, sent: Duration) {
        self.sent.requests += 1;
        let counts = self.sent;
        self.in_transit
            .push_back(UnconfirmedRequest { counts, end, sent });
    }

    /// Bytes behind the next ping are no progress: the buffers of a dead line take them too.
    pub(crate) fn written(&mut self, total: u64, now: Duration) {
        let last = self.up_to_next_ping().next_back();
        if total > self.written && last.is_some_and(|last| last.end > self.written) {
            self.last_write = now;
        }
        self.written = total;
    }

    /// The requests in transit up to and including the first ping. The broker may delay the answers
    /// to the others, so it may be silent until all of them have crossed the line.
    fn up_to_next_ping(&self) -> impl DoubleEndedIterator<Item = &UnconfirmedRequest> {
        let ping = self
            .in_transit
            .partition_point(|request| request.counts.pings == self.confirmed.pings);
        self.in_transit.iter().take(ping + 1)
    }

    /// The most written bytes between two requests, up to the next ping.
    fn largest_gap(&self) -> u64 {
        let (mut largest, mut before) = (0, self.confirmed.message_bytes);
        for request in self.up_to_next_ping() {
            let gap = request.counts.message_bytes - before;
            let unwritten = request.end.saturating_sub(self.written);
            largest = gap.saturating_sub(unwritten).max(largest);
            before = request.counts.message_bytes;
        }
        largest
    }

    // === from the broker ===

    pub(crate) fn answered(&mut self, request: u64, now: Duration) {
        while self.confirmed.requests < request && self.confirm_next(now) {}
        let found = self.unanswered.binary_search(&request);
        if let Ok(at) = found {
            self.unanswered.remove(at);
        }
        if found == Ok(0) {
            self.restart_answer_timer(now);
        }
        self.carried_a_message(now);
    }

    pub(crate) fn ping_answered(&mut self, now: Duration) {
        self.pings_answered = self.sent.pings.min(self.pings_answered + 1);
        while self.confirmed.pings < self.pings_answered && self.confirm_next(now) {}
    }

    fn confirm_next(&mut self, now: Duration) -> bool {
        let Some(request) = self.in_transit.pop_front() else {
            return false;
        };
        if !self.is_oldest_confirmed() {
            self.restart_answer_timer(now);
        }
        let bytes = request.counts.qos0_bytes - self.confirmed.qos0_bytes;
        let delay = now.saturating_sub(request.sent);
        self.round_trip = self.round_trip.min(delay);
        self.measure_at = now + MEASURE_EVERY;
        if delay > TARGET_DELAY + self.round_trip {
            self.extra_window = self.extra_window.saturating_sub(bytes);
        } else if self.unconfirmed_qos0_bytes() >= self.extra_window / 2 {
            self.extra_window = (self.extra_window + bytes).min(MAX_WINDOW - MIN_WINDOW);
        }
        self.confirmed = request.counts;
        true
    }

    pub(crate) fn carried_a_message(&mut self, now: Duration) {
        let load = (self.drained.saturating_sub(now) + LOAD_PER_MESSAGE).min(MAX_LOAD);
        self.drained = now + load;
        if load >= BUSY_LOAD {
            self.busy_until = self.drained;
        }
    }

    /// Restarts the time for the answer to the oldest request.
    pub(crate) const fn restart_answer_timer(&mut self, now: Duration) {
        self.answer_timer_start = now;
    }

    pub(crate) const fn latest_request(&self) -> u64 {
        self.sent.requests
    }

    pub(crate) const fn has_read(&self, request: u64) -> bool {
        request <= self.confirmed.requests
    }

    pub(crate) const fn pings(&self) -> std::ops::Range<u64> {
        self.pings_answered..self.sent.pings
    }

    /// Whether the broker has read every request.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.in_transit.is_empty()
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

    /// Since when the next answer is awaited; `None` if no message waits.
    pub(crate) fn waiting_since(&self) -> Option<Duration> {
        self.unanswered.front().map(|_| self.answer_timer_start)
    }

    fn is_oldest_confirmed(&self) -> bool {
        let oldest = self.unanswered.front();
        oldest.is_some_and(|number| *number <= self.confirmed.requests)
    }

    /// When the oldest request has to be answered; `None` until the broker has read it.
    pub(crate) fn answer_due(&self, timeouts: Timeouts) -> Option<Duration> {
        self.is_oldest_confirmed()
            .then(|| self.answer_timer_start.saturating_add(timeouts.answer))
    }

    /// Whether a PINGREQ should measure the round trip now. That ping has no deadline of its own.
    pub(crate) fn should_measure_round_trip(&self, now: Duration) -> bool {
        self.round_trip > LONG_ROUND_TRIP
            && self.is_confirmed()
            && (self.measure_at..self.busy_until).contains(&now)
    }

    /// When to ping a broker that has been silent since `last_received`, and how long to wait then.
    pub(crate) fn probe(&self, last_received: Duration, timeouts: Timeouts) -> PingDeadline {
        let mut probe = PingDeadline::IDLE;
        let next = self.in_transit.front();
        let congested = self.is_congested().then_some(last_received);
        if let Some(since) = self.waiting_since().or(congested) {
            // Incoming messages confirm nothing, so they postpone only a second ping.
            let has_pinged = self.sent.pings > self.confirmed.pings;
            let since = if has_pinged {
                since.max(last_received)
            } else {
                since
            };
            let after = PROBE_AFTER.min(timeouts.answer / 4).min(timeouts.write);
            probe.at = self.answer_due(timeouts).unwrap_or(since + after);
            probe.timeout = timeouts.answer;
        }
        if last_received + PROBE_AFTER <= self.busy_until {
            let timeout = BUSY_TIMEOUT.max(timeouts.answer / 4) + self.round_trip * 2;
            probe.at = probe.at.min(last_received + PROBE_AFTER);
            probe.timeout = probe.timeout.min(timeout);
        }
        if next.is_some_and(|next| {
            next.counts.message_bytes > self.confirmed.message_bytes && next.end > self.written
        }) {
            probe.timeout = probe.timeout.min(timeouts.write);
        }
        let buffered = u32::try_from(self.largest_gap());
        let buffered = buffered.unwrap_or(u32::MAX).min(MAX_BUFFERED);
        probe.transfer = timeouts.write.saturating_mul(buffered) / BYTES_PER_TIMEOUT;
        probe.last_write = self.last_write;
        probe
    }
}
