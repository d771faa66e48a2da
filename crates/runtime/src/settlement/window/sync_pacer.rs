//! Decides how long the messages of one source may wait for a common sync. For the design see
//! `docs/dev/design-delivery.md#shared-syncs`.
//!
//! A sync writes about 16 kB to the device, however small its message is. So with steady traffic the
//! store collects a group of messages for each sync. Their acknowledgements wait too, so a group must
//! not use up the window of the source:
//!
//! - A group has at most half of the largest possible window, and twice the estimate. So the estimate
//!   grows with the groups.
//! - A group that has reached the estimate may have filled the window. It goes on only as long as each
//!   next message comes within a tenth of a second.
//! - A group ends after twice its usual time. If the source has fallen silent, its window may be full,
//!   and the next groups have half the size.
//! - Nothing is delayed while the source has a backlog. Its messages then come in a rush, or the last
//!   one of a group comes only after the previous group was acknowledged.

use std::time::Duration;

use super::estimate::WindowEstimate;

/// Nothing is delayed for this long after a sign of a backlog.
const BACKLOG_PAUSE: Duration = Duration::from_secs(1);
/// A group that may have filled the window waits this long for its next message.
const MAX_TRIAL: Duration = Duration::from_millis(100);
/// After a longer pause the traffic is not steady, and few syncs can be saved.
const MAX_PAUSE: Duration = Duration::from_millis(1_500);
/// The rate is measured over this time. Groups stay small for as long after one silence.
const PERIOD: Duration = Duration::from_secs(5);
/// Groups stay small for this time after two silences in a row, or until the rate has doubled or
/// halved: a publisher with regular pauses looks like a full window.
const LONG_BACKOFF: Duration = Duration::from_secs(600);
/// Messages that follow each other faster than this come from a backlog.
const RUSH_GAP: Duration = Duration::from_micros(500);
/// A larger group would save little, and would need more memory.
const MAX_GROUP_BYTES: u64 = 256 << 10;
/// The smallest message counts as this much, which limits the number of QoS 0 messages in a group.
const MIN_MESSAGE_BYTES: u64 = 256;

/// What a new message means for the puts of its source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SyncDelay {
    Unchanged,
    /// The group before it is synced now, and nothing is delayed.
    End,
    /// The group before it is synced now. It begins a group that may wait this long.
    Begin(Duration),
    /// It joins a group, which may wait this long from now on.
    Reschedule(Duration),
}

/// The groups of one source. Times are monotonic.
#[derive(Debug, Default)]
pub(super) struct SyncPacer {
    latest: Duration,
    /// The beginning of this period, and its messages that needed a place in the window.
    period: (Duration, u32),
    /// The mean time between such messages in the last period; `None` until traffic is steady.
    gap: Option<Duration>,
    silence: Option<SourceSilence>,
    no_delay_before: Duration,
    group: Option<SyncGroup>,
}

/// The source has fallen silent after `places` messages of a group, and no group was larger since.
#[derive(Debug)]
struct SourceSilence {
    places: u32,
    limits_until: Duration,
    gap: Duration,
}

/// The messages that wait for the next sync.
#[derive(Debug)]
struct SyncGroup {
    began: Duration,
    delay: Duration,
    /// When it is synced: after `delay`, or earlier if it may have filled the window.
    due: Duration,
    /// When the latest place was taken.
    grew: Duration,
    places: u32,
    max_places: u32,
    bytes: u64,
}

impl SyncPacer {
    /// A message has arrived that takes 0 or 1 `places` in the window.
    pub(super) fn arrive(
        &mut self,
        (places, bytes): (u32, u64),
        window: &WindowEstimate,
        is_urgent: impl Fn() -> bool,
        now: Duration,
    ) -> SyncDelay {
        let bytes = bytes.max(MIN_MESSAGE_BYTES);
        let max_bytes = window.max_delayed_bytes().min(MAX_GROUP_BYTES);
        let ended = if self.group.is_some() {
            SyncDelay::End
        } else {
            SyncDelay::Unchanged
        };
        self.measure(places, now);
        if let Some(mut group) = self.group.take() {
            self.silence.take_if(|it| group.places > it.places + 1);
            if now >= group.due {
                self.timed_out(&group, window.source.is_declared, now);
            } else if group.places + places > group.max_places || group.bytes + bytes > max_bytes {
                let took = now.saturating_sub(group.began);
                let was_held_up = group.places > 1 && now > group.grew + took / 4 * 3;
                if took < RUSH_GAP * group.places || was_held_up {
                    self.no_delay_before = now + BACKLOG_PAUSE;
                }
            } else if !is_urgent() {
                (group.places, group.bytes) = (group.places + places, group.bytes + bytes);
                group.grew = if places > 0 { now } else { group.grew };
                let before = group.due;
                // This message may be allowed less time than the first one of the group.
                let age = now.saturating_sub(group.began);
                group.delay = group.delay.min(age + window.source.max_sync_delay);
                group.due = group.deadline(window);
                let delay = group.due.saturating_sub(now);
                let is_moved = group.due != before;
                self.group = Some(group);
                return if is_moved {
                    SyncDelay::Reschedule(delay)
                } else {
                    SyncDelay::Unchanged
                };
            }
        }
        let Some(gap) = self.gap.filter(|_| now >= self.no_delay_before) else {
            return ended;
        };
        let silence = self.silence.as_ref().filter(|it| now < it.limits_until);
        let largest = silence.map_or(window.source.messages, |it| it.places.into());
        let max_places = u32::try_from((largest / 2).min(2 * window.messages() + 1));
        // A group of one message saves nothing.
        let max_places = max_places.ok().filter(|it| *it > 1).unwrap_or(0);
        if places > max_places
            || 2 * bytes > max_bytes
            || window.source.max_sync_delay.is_zero()
            || is_urgent()
        {
            return ended;
        }
        let delay = gap
            .saturating_mul(2 * max_places + 2)
            .min(window.source.max_sync_delay);
        let mut group = SyncGroup {
            began: now,
            delay,
            due: now,
            grew: now,
            places,
            max_places,
            bytes,
        };
        group.due = group.deadline(window);
        SyncDelay::Begin(self.group.insert(group).due.saturating_sub(now))
    }

    fn measure(&mut self, places: u32, now: Duration) {
        if now > self.latest + MAX_PAUSE {
            (self.period, self.gap) = ((now, 0), None);
        }
        (self.latest, self.period.1) = (now, self.period.1.saturating_add(places));
        if now >= self.period.0 + PERIOD {
            let gap = now.saturating_sub(self.period.0) / self.period.1.max(1);
            (self.period, self.gap) = ((now, 0), Some(gap));
            // After a burst, the usual time of a group is too short, and each pause looks like a silence.
            (self.silence).take_if(|it| gap < it.gap / 2 || gap > it.gap * 2);
        }
    }

    /// The source had nothing more to send, or its window was full.
    fn timed_out(&mut self, group: &SyncGroup, is_declared: bool, now: Duration) {
        let has_failed_a_trial = group.due < group.began + group.delay;
        if has_failed_a_trial || (group.places > 0 && group.grew < group.began + group.delay / 2) {
            // Allow a difference of one. The first message of a group may have been part of the
            // previous sync, and then its place in the window was already free.
            let is_same = |it: &SourceSilence| it.places.abs_diff(group.places) <= 1;
            let is_again = !is_declared && self.silence.as_ref().is_some_and(is_same);
            self.silence = Some(SourceSilence {
                places: group.places,
                limits_until: now + if is_again { LONG_BACKOFF } else { PERIOD },
                gap: self.gap.unwrap_or(MAX_PAUSE),
            });
        }
    }
}

impl SyncGroup {
    /// When the group has to be synced, unless another message comes.
    fn deadline(&self, window: &WindowEstimate) -> Duration {
        let end = self.began + self.delay;
        let is_trial =
            !window.source.is_declared && u64::from(self.places) >= window.messages().max(1);
        if is_trial {
            return end.min(self.grew + MAX_TRIAL);
        }
        end
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use bridge_core::SourceWindow;

    use super::*;

    const SECONDS: u64 = 120;
    /// Times in microseconds.
    const SYNC: u64 = 2_000;

    /// A source with its real window, the window that its transport expects, and its round trip.
    #[derive(Debug, Clone, Copy)]
    struct TestSource {
        window: usize,
        expected: SourceWindow,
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
        /// The longest time for which the window was full while its messages waited for their sync.
        longest_hold: u64,
    }

    /// A publisher at `rate`, and a store that takes all messages and syncs one group at a time.
    fn run(source: TestSource, rate: u64) -> PacedRun {
        run_with(source, |now| now * rate / 1_000_000)
    }

    /// Like [`run`]. `published_by` gives the number of messages up to a time.
    fn run_with(source: TestSource, published_by: impl Fn(u64) -> u64) -> PacedRun {
        let mut held = 0;
        let (mut pacer, mut window) = (SyncPacer::default(), WindowEstimate::default());
        let mut run = PacedRun::default();
        // When each place of the window becomes free, for the messages whose sync has begun.
        let mut free_at = VecDeque::new();
        let (mut unsynced, mut delay, mut due, mut busy_until) = (0, 0, u64::MAX, 0);
        for now in (0..SECONDS * 1_000_000).step_by(250) {
            while free_at.front().is_some_and(|at| *at <= now) {
                free_at.pop_front();
            }
            let published = published_by(now);
            while run.received < published && free_at.len() + unsynced < source.window {
                let syncing = free_at.iter().filter(|at| **at > now + source.round_trip);
                let (mut seen, at) = (source.expected, Duration::from_micros(now));
                seen.in_use = (syncing.count() + unsynced + 1) as u64;
                window.observe(seen, at);
                let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap();
                match pacer.arrive((1, 100), &window, || false, at) {
                    SyncDelay::Unchanged => {}
                    SyncDelay::End => (delay, due) = (0, now),
                    SyncDelay::Begin(new) if unsynced == 0 => delay = micros(new),
                    SyncDelay::Begin(new) => (delay, due) = (micros(new), now),
                    SyncDelay::Reschedule(new) if due <= now => delay = micros(new),
                    SyncDelay::Reschedule(new) => (delay, due) = (micros(new), u64::MAX),
                }
                (run.received, unsynced) = (run.received + 1, unsynced + 1);
                due = due.min(now + delay);
            }
            run.backlog = run.backlog.max(published - run.received);
            if published > run.received {
                run.last_wait = now / 1_000_000;
            }
            held = if unsynced == source.window {
                held + 250
            } else {
                0
            };
            run.longest_hold = run.longest_hold.max(held);
            if due <= now && busy_until <= now {
                busy_until = now + SYNC;
                free_at.extend(vec![busy_until + source.round_trip; unsynced]);
                (run.syncs, unsynced, due) = (run.syncs + 1, 0, u64::MAX);
            }
        }
        run
    }

    fn source(window: usize, messages: u64, round_trip: u64) -> TestSource {
        let expected = SourceWindow {
            messages,
            bytes: 64 << 10,
            ..SourceWindow::default()
        };
        TestSource {
            window,
            expected,
            round_trip,
        }
    }

    #[test]
    fn steady_traffic_shares_its_syncs() {
        for (window, is_declared, rate, most) in [
            (256, false, 12, 2),
            (256, false, 100, 2),
            (20, false, 12, 2),
            (20, false, 100, 11),
            // Slower messages cannot show the window within a tenth of a second.
            (256, true, 5, 2),
            (20, true, 5, 2),
        ] {
            let mut source = source(window, window as u64, 500);
            source.expected.is_declared = is_declared;
            let run = run(source, rate);
            let at_the_start = rate * PERIOD.as_secs();
            let per_second = (run.syncs - at_the_start).div_ceil(SECONDS);
            assert!(per_second <= most, "{window} at {rate}/s: {run:?}");
            assert_eq!(run.backlog, 0, "{window} at {rate}/s");
        }
    }

    #[test]
    fn steady_traffic_shares_its_syncs_again_soon_after_a_burst() {
        for (rate, seconds) in [(5_000, 6), (10_000, 8), (20_000, 11)] {
            // The burst begins after 20 seconds. Without it, there are 100 messages a second.
            let burst = |now: u64| now.saturating_sub(20_000_000).min(seconds * 1_000_000);
            let published = |now| now / 10_000 + burst(now) * rate / 1_000_000;
            let run = run_with(source(256, 256, 500), published);
            // The syncs of the start and of the burst, and one for each message of 15 seconds.
            let most = 500 + seconds * 1_000_000 / SYNC + 1_500;
            assert!(run.syncs <= most, "{rate}/s for {seconds} s: {run:?}");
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
                // A window that lasts exactly as long as a group causes no silence.
                let just_fits = rate == window as u64 && run.backlog <= 1;
                assert!(
                    run.last_wait <= 30 || just_fits,
                    "{window} at {rate}/s: {run:?}"
                );
            }
        }
    }

    #[test]
    fn i31_trying_an_unknown_window_holds_the_source_for_a_tenth_of_a_second_at_most() {
        for window in [1, 2, 5, 10] {
            for (rate, burst_at) in [
                (5, 6_100_000),
                (5, 60_100_000),
                (20, 5_300_000),
                (50, 31_000_000),
            ] {
                // 3,000 more messages come at 2,000 a second.
                let published = |now: u64| {
                    now * rate / 1_000_000 + (now.saturating_sub(burst_at) / 500).min(3_000)
                };
                let run = run_with(source(window, 20, 500), published);
                assert!(
                    run.longest_hold <= 100_000 + SYNC,
                    "{window} at {rate}/s: {run:?}"
                );
            }
        }
    }

    #[test]
    fn i36_a_wrong_window_never_keeps_a_message_at_the_source_for_two_seconds() {
        for (window, rate) in [(1, 3), (2, 3), (8, 20), (20, 100), (32, 150), (95, 100)] {
            for (round_trip, is_declared) in [(500, false), (100_000, false), (500, true)] {
                let mut source = source(window, 256, round_trip);
                source.expected.is_declared = is_declared;
                let run = run(source, rate);
                assert!(run.backlog < 2 * rate, "{source:?} at {rate}/s: {run:?}");
            }
        }
    }

    #[test]
    fn i31_a_distant_source_that_needs_most_of_its_window_keeps_its_rate() {
        // A window of 20 carries almost 200 messages/s here, and half of it fewer than 100.
        let run = run(source(20, 20, 100_000), 150);
        assert!(run.backlog < 150, "{run:?}");
    }

    #[test]
    fn i43_a_message_with_a_short_delay_ends_the_long_group_that_it_joins() {
        let (mut pacer, mut window) = (SyncPacer::default(), WindowEstimate::default());
        let mut seen = source(256, 256, 0).expected;
        seen.is_declared = true;
        let mut now = Duration::ZERO;
        let mut arrive = |seen| {
            now += Duration::from_millis(10);
            window.observe(seen, now);
            pacer.arrive((1, 100), &window, || false, now)
        };
        let long = SyncDelay::Begin(Duration::from_secs(1));
        assert!((0..1_000).any(|_| arrive(seen) == long));
        seen.max_sync_delay = Duration::from_millis(100);
        assert_eq!(arrive(seen), SyncDelay::Reschedule(seen.max_sync_delay));
        assert_eq!(arrive(seen), SyncDelay::Unchanged);
    }

    #[test]
    fn the_pauses_of_irregular_traffic_are_not_taken_for_a_full_window() {
        for (rate, is_declared, most_percent) in [
            (5.0, true, 75),
            (10.0, true, 20),
            (30.0, false, 20),
            (100.0, false, 3),
        ] {
            let (mut pacer, mut seconds, mut random) = (SyncPacer::default(), 1_000.0, 1_u32);
            let (mut syncs, mut window) = (0, WindowEstimate::default());
            for _ in 0..100_000 {
                random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                seconds -= ((f64::from(random) + 1.0) / 2_f64.powi(32)).ln() / rate;
                let (mut seen, now) = (
                    source(256, 256, 0).expected,
                    Duration::from_secs_f64(seconds),
                );
                let waiting = pacer.group.as_ref().filter(|it| now < it.due);
                seen.is_declared = is_declared;
                seen.in_use = waiting.map_or(0, |it| u64::from(it.places)) + 1;
                window.observe(seen, now);
                let delay = pacer.arrive((1, 100), &window, || false, now);
                let begins = matches!(delay, SyncDelay::Begin(_));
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
