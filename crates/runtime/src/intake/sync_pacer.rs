//! Decides how long the messages of one source may wait for a common sync (decision 42).
//!
//! A sync writes about 16 kB to the device, however small its message is. So with steady traffic the
//! store collects a group of messages for each sync. Their acknowledgements wait too, so a group must
//! not use up the window of the source:
//!
//! - A group has at most half of the window that the transport expects.
//! - That window may be wrong, so a group is no larger than one that the source has completed before.
//!   From time to time, the next group may be twice as large.
//! - A group that is not complete after twice its usual time ends too, and the next ones are smaller.
//! - If the source falls silent twice after the same number of messages, that is its real window. It
//!   replaces the expected one, so the source is not held up again by a larger group.
//! - Messages that come in a rush are not delayed: the source has a backlog, and needs all its window.
//! - The same holds if a group has spent most of its time waiting for its last message. The source
//!   could send that message only after the previous group was acknowledged.
//!
//! The times are those at which messages were received. A jump of the clock looks like a pause.

use std::time::Duration;

use bridge_core::Timestamp;

/// No message waits longer for its sync.
const MAX_DELAY: Duration = Duration::from_secs(1);
/// After a longer pause the traffic is not steady, and few syncs can be saved.
const MAX_PAUSE: Duration = Duration::from_millis(1_500);
/// The rate is measured for this time before the first delay, and then again and again. After each
/// period, a larger group is tried.
const PERIOD: Duration = Duration::from_secs(5);
/// A window that was found holds for this time, or until the rate has doubled: a publisher with
/// regular pauses looks like a full window.
const FOUND_WINDOW_LIFETIME: Duration = Duration::from_secs(600);
/// A pause of more than this many average gaps between messages suggests a full window.
const MIN_SILENT_GAPS: u32 = 5;
/// A shorter pause suggests it too, if the next message comes within this time after the group ends.
const PROMPT_ANSWER: Duration = Duration::from_millis(50);
/// The smallest window that is tried.
const FIRST_WINDOW: u64 = 4;
/// Messages that follow each other faster than this come from a backlog.
const RUSH_GAP: Duration = Duration::from_micros(500);
/// A larger group would save little, and would need more memory.
const MAX_GROUP_BYTES: u64 = 256 << 10;
/// The smallest message counts as this much, which limits the number of QoS 0 messages in a group.
const MIN_MESSAGE_BYTES: u64 = 256;

/// A message that has arrived.
#[derive(Debug, Clone, Copy)]
pub(super) struct PacedMessage {
    pub(super) received: Timestamp,
    pub(super) bytes: u64,
    /// Whether it keeps a place in the window of the source until it is acknowledged.
    pub(super) is_in_window: bool,
}

/// The groups of one source.
#[derive(Debug, Default)]
pub(super) struct SyncPacer {
    latest: Timestamp,
    /// The beginning of this period, and its messages that needed a place in the window.
    period: (Timestamp, u32),
    /// The mean time between such messages in the last period; `None` until traffic is steady.
    gap: Option<Duration>,
    /// The source has completed a group with this window. If its messages were delivered live, the real
    /// window may be smaller; then the first group of an outage times out.
    proven_window: u64,
    tries_more: bool,
    /// The places of the latest group in which the source has fallen silent.
    silent_after: Option<u64>,
    found: Option<FoundWindow>,
    no_delay_before: Timestamp,
    group: Option<SyncGroup>,
}

/// A window that is smaller than the transport expects.
#[derive(Debug)]
struct FoundWindow {
    places: u64,
    at: Timestamp,
    gap: Duration,
}

/// The messages that wait for the next sync.
#[derive(Debug)]
struct SyncGroup {
    began: Timestamp,
    delay: Duration,
    /// When the latest place was taken.
    grew: Timestamp,
    /// The places of the window that are used. The message that takes the last one of `window`
    /// begins the next group.
    places: u64,
    window: u64,
    bytes: u64,
}

impl SyncPacer {
    /// Call this before the message is stored. A result ends the group before this message, and says
    /// how long this message and the next ones may wait. `window` is [`bridge_core::Source::window`].
    /// `is_urgent` says that more than the acknowledgement waits for the write.
    pub(super) fn arrive(
        &mut self,
        message: PacedMessage,
        window: impl FnOnce() -> u64,
        is_urgent: impl Fn() -> bool,
    ) -> Option<Duration> {
        let now = message.received;
        let (places, bytes) = (
            u64::from(message.is_in_window),
            message.bytes.max(MIN_MESSAGE_BYTES),
        );
        let ended = self.group.is_some().then_some(Duration::ZERO);
        if let Some(mut group) = self.group.take() {
            if now < group.began || now.since(group.began) >= group.delay {
                self.timed_out(&group, now);
            } else if group.places + places >= group.window {
                self.completed(&group, now);
            } else if group.bytes + bytes <= MAX_GROUP_BYTES && !is_urgent() {
                (group.places, group.bytes) = (group.places + places, group.bytes + bytes);
                if message.is_in_window {
                    group.grew = now;
                }
                self.group = Some(group);
            }
        }
        self.measure(message);
        if self.group.is_some() {
            return None;
        }
        let Some(gap) = self.gap.filter(|_| now >= self.no_delay_before) else {
            return ended;
        };
        let window = self.next_window(window());
        if places >= window || bytes > MAX_GROUP_BYTES || is_urgent() {
            return ended;
        }
        let gaps = u32::try_from(2 * window).unwrap_or(u32::MAX);
        let delay = gap.saturating_mul(gaps).min(MAX_DELAY);
        self.group = Some(SyncGroup {
            began: now,
            delay,
            grew: now,
            places,
            window,
            bytes,
        });
        Some(delay)
    }

    fn measure(&mut self, message: PacedMessage) {
        let now = message.received;
        if now < self.latest || now.since(self.latest) > MAX_PAUSE {
            (self.period, self.gap, self.no_delay_before) = ((now, 0), None, now);
        }
        self.latest = now;
        let (began, count) = &mut self.period;
        *count = count.saturating_add(message.is_in_window.into());
        if now.since(*began) >= PERIOD {
            let gap = now.since(*began) / (*count).max(1);
            (self.period, self.gap, self.tries_more) = ((now, 0), Some(gap), true);
            self.found.take_if(|found| {
                now < found.at || now.since(found.at) > FOUND_WINDOW_LIFETIME || gap < found.gap / 2
            });
        }
    }

    /// The places of the window that the next group uses. With 1, only QoS 0 messages wait.
    fn next_window(&mut self, expected: u64) -> u64 {
        let found = self.found.as_ref().map(|found| found.places);
        let most = found.map_or(expected, |found| found.min(expected)) / 2 + 1;
        self.tries_more &= self.proven_window < most;
        let wanted = if self.tries_more {
            (2 * self.proven_window).max(FIRST_WINDOW)
        } else {
            self.proven_window
        };
        // A group of one message saves nothing.
        Some(wanted.min(most)).filter(|it| *it > 2).unwrap_or(1)
    }

    fn completed(&mut self, group: &SyncGroup, now: Timestamp) {
        self.proven_window = self.proven_window.max(group.window);
        self.silent_after.take_if(|it| *it + 1 < group.window);
        let gaps = u32::try_from(group.places).unwrap_or(u32::MAX);
        let (took, last_pause) = (now.since(group.began), now.since(group.grew));
        let source_waits = took < RUSH_GAP * gaps || last_pause > took / 4 * 3;
        if !self.tries_more && source_waits {
            self.no_delay_before = now.after(MAX_DELAY);
        }
    }

    /// The source had nothing more to send, or its window was full.
    fn timed_out(&mut self, group: &SyncGroup, now: Timestamp) {
        if group.places == 0 {
            return;
        }
        let silence = group.delay.saturating_sub(group.grew.since(group.began));
        let gap = self.gap.unwrap_or(MAX_DELAY);
        let goes_on_at_once = now.since(group.began) < group.delay + PROMPT_ANSWER;
        if silence > group.delay / 2 && (silence > gap * MIN_SILENT_GAPS || goes_on_at_once) {
            // The first message of a group may have shared the previous sync, and left its place.
            let before = self.silent_after.replace(group.places);
            let same = before.filter(|before| before.abs_diff(group.places) <= 1);
            if let Some(before) = same {
                let (places, at) = (before.min(group.places), now);
                self.found = Some(FoundWindow { places, at, gap });
            }
            self.proven_window = group.places / 2 + 1;
        } else if self.tries_more || group.delay < MAX_DELAY {
            // Before the longest delay, the source has had twice the time that it needs.
            self.proven_window = group.places;
        }
        self.tries_more = false;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    const SECONDS: u64 = 120;
    /// Times in microseconds.
    const SYNC: u64 = 2_000;

    /// A source with its real window, the window that its transport expects, and its round trip.
    #[derive(Debug, Clone, Copy)]
    struct TestSource {
        window: usize,
        expected: u64,
        round_trip: u64,
    }

    #[derive(Debug, Default)]
    struct PacedRun {
        received: u64,
        syncs: u64,
        /// The most messages that have waited at the source.
        backlog: u64,
        /// The latest second in which a message has waited there.
        last_wait: u64,
    }

    /// A publisher at `rate`, and a store that takes all messages and syncs one group at a time.
    fn run(source: TestSource, rate: u64) -> PacedRun {
        run_with(SyncPacer::default(), source, rate)
    }

    fn run_with(mut pacer: SyncPacer, source: TestSource, rate: u64) -> PacedRun {
        let mut run = PacedRun::default();
        // When each place of the window becomes free, for the messages whose sync has begun.
        let mut free_at = VecDeque::new();
        let (mut unsynced, mut delay, mut due, mut busy_until) = (0, 0, u64::MAX, 0);
        for now in (0..SECONDS * 1_000_000).step_by(250) {
            while free_at.front().is_some_and(|at| *at <= now) {
                free_at.pop_front();
            }
            let published = now * rate / 1_000_000;
            while run.received < published && free_at.len() + unsynced < source.window {
                let message = PacedMessage {
                    received: Timestamp::from_millis(1_000_000 + now / 1_000),
                    bytes: 100,
                    is_in_window: true,
                };
                if let Some(new) = pacer.arrive(message, || source.expected, || false) {
                    delay = u64::try_from(new.as_micros()).unwrap();
                    if unsynced > 0 {
                        due = now;
                    }
                }
                (run.received, unsynced) = (run.received + 1, unsynced + 1);
                due = due.min(now + delay);
            }
            run.backlog = run.backlog.max(published - run.received);
            if published > run.received {
                run.last_wait = now / 1_000_000;
            }
            if due <= now && busy_until <= now {
                busy_until = now + SYNC;
                free_at.extend(vec![busy_until + source.round_trip; unsynced]);
                (run.syncs, unsynced, due) = (run.syncs + 1, 0, u64::MAX);
            }
        }
        run
    }

    fn source(window: usize, expected: u64, round_trip: u64) -> TestSource {
        TestSource {
            window,
            expected,
            round_trip,
        }
    }

    #[test]
    fn steady_traffic_shares_its_syncs() {
        for (window, rate, most) in [(256, 10, 2), (256, 100, 2), (20, 10, 2), (20, 100, 11)] {
            let run = run(source(window, window as u64, 500), rate);
            let at_the_start = rate * PERIOD.as_secs();
            let per_second = (run.syncs - at_the_start).div_ceil(SECONDS);
            assert!(per_second <= most, "{window} at {rate}/s: {run:?}");
            assert_eq!(run.backlog, 0, "{window} at {rate}/s");
        }
    }

    #[test]
    fn i31_a_source_with_a_backlog_is_as_fast_as_without_delays_whatever_its_window() {
        for (window, expected) in [(1, 20), (2, 20), (5, 20), (10, 20), (20, 20), (20, 256)] {
            for round_trip in [500, 20_000, 100_000] {
                let delayed = run(source(window, expected, round_trip), 50_000);
                let at_once = run(source(window, 1, round_trip), 50_000);
                assert!(
                    delayed.received * 100 >= at_once.received * 90,
                    "{window}, {expected}, {round_trip}: {delayed:?} for {at_once:?}"
                );
            }
        }
    }

    #[test]
    fn i31_a_window_that_is_smaller_than_expected_never_fills_the_queue_of_the_source() {
        for (window, rate) in [
            (1, 10),
            (1, 300),
            (3, 500),
            (5, 100),
            (20, 100),
            (20, 3_000),
        ] {
            let run = run(source(window, 256, 500), rate);
            assert!(run.backlog < 150, "{window} at {rate}/s: {run:?}");
        }
    }

    #[test]
    fn i31_a_small_window_is_found_once_and_its_source_never_waits_again() {
        for window in 1..=10 {
            for rate in [3, 12, 20, 100] {
                let run = run(source(window, 20, 500), rate);
                assert!(run.last_wait <= 30, "{window} at {rate}/s: {run:?}");
            }
        }
    }

    #[test]
    fn i31_a_window_that_only_an_outage_shows_does_not_limit_the_rate() {
        // Messages that are delivered live complete groups of any size.
        let pacer = SyncPacer {
            proven_window: 11,
            ..SyncPacer::default()
        };
        let run = run_with(pacer, source(8, 20, 500), 20);
        assert!(run.last_wait <= 30, "{run:?}");
    }

    #[test]
    fn i31_a_distant_source_that_needs_most_of_its_window_keeps_its_rate() {
        // A window of 20 carries almost 200 messages/s here, and half of it fewer than 100.
        let run = run(source(20, 20, 100_000), 150);
        assert!(run.backlog < 150, "{run:?}");
    }

    #[test]
    fn the_pauses_of_irregular_traffic_are_not_taken_for_a_full_window() {
        for (rate, most_percent) in [(5.0, 75), (10.0, 20), (100.0, 3)] {
            let (mut pacer, mut seconds, mut random) = (SyncPacer::default(), 1_000.0, 1_u32);
            let mut syncs = 0;
            for _ in 0..100_000 {
                random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                seconds -= ((f64::from(random) + 1.0) / 2_f64.powi(32)).ln() / rate;
                let message = PacedMessage {
                    received: Timestamp::default().after(Duration::from_secs_f64(seconds)),
                    bytes: 100,
                    is_in_window: true,
                };
                let begins = pacer.arrive(message, || 256, || false).is_some();
                syncs += u32::from(begins || pacer.group.is_none());
            }
            assert!(syncs <= most_percent * 1_000, "{syncs} syncs at {rate}/s");
        }
    }

    #[test]
    fn a_sender_that_waits_for_each_answer_is_never_delayed() {
        let run = run(source(1, 1, 500), 100);
        assert_eq!((run.syncs, run.backlog), (run.received, 0));
    }
}
