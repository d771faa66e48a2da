//! Tracks how far the broker has read a connection, and derives the deadlines from that. For the
//! design see `docs/dev/design-mqtt.md#deadlines`.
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
use crate::window::{ByteWindow, WindowMark, time_on_slowest_line};

/// After this much silence, a broker that is busy or owes an answer gets a PINGREQ.
const PROBE_AFTER: Duration = Duration::from_secs(2);
/// The shortest time in which a busy broker has to answer. With [`PROBE_AFTER`], this leaves three
/// seconds to reconnect before 100 messages/s have filled the default queue of Mosquitto.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// A pause of the broker can cause a longer round trip, so a busy connection measures it again.
const LONG_ROUND_TRIP: Duration = Duration::from_secs(1);
/// The time from an answer to the next PINGREQ that measures a long round trip.
const MEASURE_EVERY: Duration = Duration::from_secs(10);
/// What each received message adds to the load, a leaky bucket that drains in real time.
const LOAD_PER_MESSAGE: Duration = Duration::from_millis(500);
/// From this load on, the connection is busy until the load has drained. Only a source is ever busy:
/// its queue overflows during a long wait, but messages for a destination wait in the bridge.
const BUSY_LOAD: Duration = Duration::from_secs(5);
const MAX_LOAD: Duration = Duration::from_secs(15);
/// The narrowest healthy line carries this many bytes within [`Timeouts::write`].
const BYTES_PER_TIMEOUT: u32 = 16 << 10;
/// About the bytes that TCP, IP and TLS add to a message.
const PACKET_OVERHEAD: u64 = 80;
/// More bytes in buffers do not extend a deadline further.
const MAX_BUFFERED: u32 = 256 << 10;
/// A PINGREQ follows this many bytes of QoS 0 without another request.
const PING_EVERY_BYTES: u64 = 8 << 10;
/// A PINGREQ shares its packet with a QoS 0 message, if the latest request is at least this old.
const PING_EVERY: Duration = Duration::from_millis(1_500);
/// How long the client holds back messages that need longer than the keep-alive. The line may be faster
/// then.
const TOO_SLOW_FOR: Duration = Duration::from_secs(600);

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
    /// When the latest request, and the latest QoS 0 message, were sent.
    last_request: Option<Duration>,
    last_qos0: Duration,
    window: ByteWindow,
    unfinished: Option<UnfinishedMessage>,
    /// When a [`LONG_ROUND_TRIP`] is measured again.
    measure_at: Duration,
    /// When the load will have drained.
    drained: Duration,
    busy_until: Duration,
    /// How long the messages of the broker may have kept the line from carrying the next answer.
    receive_time: Duration,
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
    mark: WindowMark,
}

/// The smallest message that was still crossing the line when the broker closed the connection, after
/// more than the keep-alive.
#[derive(Debug, Clone, Copy)]
struct UnfinishedMessage {
    bytes: u64,
    /// Until when messages of this size are not sent. One close alone may have another reason.
    too_slow_until: Duration,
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
    pub(crate) fn connected(&mut self, round_trip: Duration, now: Duration) {
        self.window = ByteWindow::new(round_trip, now);
    }

    /// Forgets the connection but not its load: a busy source fills its queue on the next one too.
    pub(crate) fn reset(&mut self) {
        *self = Self {
            drained: self.drained,
            busy_until: self.busy_until,
            unfinished: self.unfinished,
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

    /// One packet of the broker has needed the line for this time.
    pub(crate) fn received_for(&mut self, time: Duration) {
        self.keep_load(time);
        self.receive_time += time;
    }

    // === towards the broker ===

    /// Records a QoS 0 message. Returns whether a PINGREQ should follow.
    pub(crate) fn sent_qos0(&mut self, bytes: u64, now: Duration) -> bool {
        self.sent.message_bytes += bytes;
        self.sent.qos0_bytes += bytes;
        self.sent.qos0_messages += 1;
        self.window.sent(bytes, now);
        self.last_qos0 = now;
        self.sent.qos0_bytes - self.covered().qos0_bytes >= PING_EVERY_BYTES
            || self.last_request.is_none_or(|at| now >= at + PING_EVERY)
    }

    /// Records a PUBLISH of `bytes` bytes or a PUBREL. Returns the number of the request.
    pub(crate) fn sent_request(&mut self, bytes: u64, end: u64, now: Duration) -> u64 {
        self.sent.message_bytes += bytes;
        self.push(bytes, end, now);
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
        self.push(0, end, now);
    }

    fn push(&mut self, bytes: u64, end: u64, now: Duration) {
        if self.in_transit.is_empty() {
            self.receive_time = Duration::ZERO;
        }
        self.sent.requests += 1;
        self.last_request = Some(now);
        self.window.sent(bytes, now);
        let (counts, mark) = (self.sent, self.window.mark(now));
        self.in_transit
            .push_back(UnconfirmedRequest { counts, end, mark });
    }

    /// What the broker has read when it has answered all requests.
    fn covered(&self) -> &SentCounts {
        let last = self.in_transit.back();
        last.map_or(&self.confirmed, |request| &request.counts)
    }

    /// The other end has taken bytes of an unfinished write.
    pub(crate) const fn write_progressed(&mut self, now: Duration) {
        self.last_write = now;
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
        let bytes = request.counts.message_bytes - self.confirmed.message_bytes;
        self.unfinished.take_if(|it| it.bytes <= bytes);
        self.measure_at = now + MEASURE_EVERY;
        self.window.confirmed(request.mark, now);
        (self.confirmed, self.receive_time) = (request.counts, Duration::ZERO);
        true
    }

    pub(crate) fn received_a_message(&mut self, bytes: u64, now: Duration) {
        self.receive_time += time_on_slowest_line(bytes + PACKET_OVERHEAD);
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

    pub(crate) const fn unconfirmed_qos0(&self) -> u64 {
        self.sent.qos0_messages - self.confirmed.qos0_messages
    }

    /// When a PINGREQ has to follow the latest QoS 0 message; `None` if a request follows it.
    pub(crate) fn qos0_ping_at(&self) -> Option<Duration> {
        (self.sent.qos0_messages > self.covered().qos0_messages)
            .then(|| self.last_qos0 + PROBE_AFTER)
    }

    // === the window ===

    pub(crate) const fn window(&self) -> &ByteWindow {
        &self.window
    }

    /// See [`ByteWindow::begins_measurement`].
    pub(crate) fn begins_measurement(&mut self, now: Duration) -> bool {
        self.window.begins_measurement(now)
    }

    /// Whether the broker has been silent for longer than its next answer should take.
    pub(crate) fn is_overdue(&self, last_received: Duration, now: Duration) -> bool {
        let oldest = self.in_transit.front();
        oldest.is_some_and(|it| now >= self.window.overdue_at(it.mark, last_received))
    }

    /// Whether messages are unconfirmed, and no ping is in transit.
    pub(crate) const fn lacks_ping(&self) -> bool {
        self.sent.message_bytes > self.confirmed.message_bytes
            && self.sent.pings == self.confirmed.pings
    }

    /// See [`Client::transfer_time`](crate::Client::transfer_time).
    pub(crate) fn transfer_time(&self, last_received: Duration) -> Duration {
        self.in_transit.front().map_or(Duration::ZERO, |oldest| {
            let (since, bytes) = self.window.crossing(oldest.mark);
            let receiving = last_received.saturating_sub(since).min(self.receive_time);
            self.window.time_for(bytes).max(receiving)
        })
    }

    /// The broker has closed the connection. Returns whether a large message had been crossing the line for
    /// longer than `keep_alive`.
    pub(crate) fn closed_by_broker(&mut self, keep_alive: Duration, now: Duration) -> bool {
        let oldest = self.in_transit.front();
        let (since, bytes) = oldest.map_or((now, 0), |it| self.window.crossing(it.mark));
        if bytes < BYTES_PER_TIMEOUT.into() || now.saturating_sub(since) < keep_alive {
            return false;
        }
        // These bytes may include some QoS 0 messages before the large one.
        let bytes = bytes - PING_EVERY_BYTES;
        self.unfinished = Some(match self.unfinished {
            None => UnfinishedMessage {
                bytes,
                too_slow_until: Duration::ZERO,
            },
            Some(earlier) => UnfinishedMessage {
                bytes: earlier.bytes.min(bytes),
                too_slow_until: now + TOO_SLOW_FOR,
            },
        });
        true
    }

    /// See [`Client::too_slow_from`](crate::Client::too_slow_from).
    pub(crate) fn too_slow_from(&self, now: Duration) -> Option<u64> {
        let unfinished = self.unfinished.filter(|it| now < it.too_slow_until);
        unfinished.map(|it| it.bytes)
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
        self.window.shortest_round_trip() > LONG_ROUND_TRIP
            && self.is_confirmed()
            && (self.measure_at..self.busy_until).contains(&now)
    }

    /// When to ping a broker that has been silent since `last_received`, and how long to wait then.
    pub(crate) fn probe(&self, last_received: Duration, timeouts: Timeouts) -> PingDeadline {
        let mut probe = PingDeadline::IDLE;
        let next = self.in_transit.front().map(|request| request.mark.at);
        let qos0 = next.filter(|_| self.unconfirmed_qos0() > 0);
        if let Some(since) = self.waiting_since().or(qos0) {
            // Incoming messages confirm nothing, so they postpone only a second ping.
            let has_pinged = self.sent.pings > self.confirmed.pings;
            let since = if has_pinged {
                since.max(last_received)
            } else {
                since
            };
            let after = PROBE_AFTER.min(timeouts.answer / 4).min(timeouts.write);
            probe.at = self.answer_due(timeouts).unwrap_or(since + after);
        }
        if last_received + PROBE_AFTER <= self.busy_until {
            probe.at = probe.at.min(last_received + PROBE_AFTER);
            probe.timeout =
                BUSY_TIMEOUT.max(timeouts.answer / 4) + self.window.shortest_round_trip() * 2;
        }
        let buffered = u32::try_from(self.largest_gap());
        let buffered = buffered.unwrap_or(u32::MAX).min(MAX_BUFFERED);
        probe.transfer = timeouts.write.saturating_mul(buffered) / BYTES_PER_TIMEOUT;
        probe.last_write = self.last_write;
        probe
    }
}
