//! How a binding has changed over the last seconds. Times are monotonic.

use std::collections::VecDeque;
use std::time::Duration;

use bridge_core::Quantity;

use super::throughput::ThroughputMeter;
use crate::delivery::lane::{LanePhase, LaneStatus};
use crate::route::covered_outage::ArrivalRate;

/// The length of the queue is noted at most this often.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The rate of growth is the average of this many samples.
const MAX_SAMPLES: usize = 60;
/// A queue grows if it is longer than this many samples ago.
const GROWTH_SAMPLES: usize = 4;
/// The rate of arrivals is the average over once or twice this time.
const RATE_PERIOD: Duration = Duration::from_secs(30);

/// The facts about a binding that need several status checks to observe.
#[derive(Debug, Default)]
pub(crate) struct BindingTrend {
    /// Messages wait for a destination that is connected, and none of them gets a verdict.
    pub(crate) sending: StallWatch,
    /// Requests to the store are open, and none of them gets an answer.
    pub(crate) storing: StallWatch,
    /// The route should receive messages, and none arrives.
    pub(crate) receiving: StallWatch,
    /// Messages wait for room in the queue.
    pub(crate) overflowing: StallWatch,
    pub(crate) throughput: ThroughputMeter,
    /// No message gets a verdict, for whatever reason.
    verdicts: StallWatch,
    /// The lengths of the queue since it was last empty.
    lengths: VecDeque<(Duration, Quantity)>,
    /// What had arrived at the beginnings of the last two periods.
    arrived: Option<[(Duration, Quantity); 2]>,
}

/// Measures for how long a counter has not changed although it should.
#[derive(Debug, Default)]
pub(crate) struct StallWatch(Option<(u64, Duration)>);

/// How fast a queue has grown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct QueueGrowth {
    pub(crate) rate: ArrivalRate,
    /// Whether it is longer than at any time of the last minute, apart from its last seconds. On a slow line,
    /// the few messages that wait for their answers vary in number, and that is no growth.
    pub(crate) is_recent: bool,
}

impl BindingTrend {
    /// Notes the present state. `reads` is false while the binding gets no new messages, because it
    /// is retired or its source is on standby.
    /// `awaits_turn` is true while its messages wait for a limit of the session, which is no stall.
    pub(crate) fn update(
        &mut self,
        lane: &LaneStatus,
        queue: Quantity,
        reads: bool,
        awaits_turn: bool,
        now: Duration,
    ) {
        let activity = &lane.activity;
        // A paused binding waits only for the answers to the messages that it has sent before.
        let is_idle = lane.paused.is_some() && lane.in_flight == 0;
        let may_send = !is_idle && lane.phase != LanePhase::LinkDown && !awaits_turn;
        self.overflowing.update(lane.waits_for_room, 0, now);
        self.sending
            .update(lane.has_waiting && may_send, activity.verdicts, now);
        self.storing
            .update(lane.awaits_store, activity.store_answers, now);
        self.receiving.update(reads, activity.received, now);
        self.verdicts.update(true, activity.verdicts, now);
        self.note_length(queue, now);
    }

    /// Notes what has arrived so far, and returns the recent rate.
    pub(crate) fn arrival_rate(&mut self, lane: &LaneStatus, now: Duration) -> ArrivalRate {
        let (entries, bytes) = (lane.activity.arrivals, lane.activity.arrived_bytes);
        let sample = (now, Quantity { entries, bytes });
        let [older, newer] = self.arrived.get_or_insert([sample; 2]);
        if now >= newer.0 + RATE_PERIOD {
            (*older, *newer) = (*newer, sample);
        }
        let arrived = Quantity {
            entries: entries.saturating_sub(older.1.entries),
            bytes: bytes.saturating_sub(older.1.bytes),
        };
        ArrivalRate::new(arrived, now.saturating_sub(older.0))
    }

    fn note_length(&mut self, queue: Quantity, now: Duration) {
        if queue.entries == 0 {
            self.lengths = VecDeque::new();
        } else if self
            .lengths
            .back()
            .is_none_or(|(at, _)| now >= *at + SAMPLE_INTERVAL * 9 / 10)
        {
            if self.lengths.len() == MAX_SAMPLES {
                self.lengths.pop_front();
            }
            self.lengths.push_back((now, queue));
        }
    }

    /// The growth of the queue in the last minute. A queue that has become shorter in the last seconds does not grow.
    pub(crate) fn growth(&self) -> Option<QueueGrowth> {
        self.growth_since(Duration::ZERO)
    }

    /// The growth since the last verdict, if that is some seconds ago. On a slow line the queue is never empty,
    /// and the time before an outage must not lower the rate during it.
    pub(crate) fn growth_in_outage(&self) -> Option<QueueGrowth> {
        let (now, _) = self.lengths.back()?;
        let last_verdict = now.saturating_sub(self.verdicts.lasts(*now));
        let (recent_at, _) = self.lengths.iter().nth_back(GROWTH_SAMPLES)?;
        if last_verdict <= *recent_at {
            self.growth_since(last_verdict)
        } else {
            self.growth()
        }
    }

    fn growth_since(&self, since: Duration) -> Option<QueueGrowth> {
        let (now, last) = self.lengths.back()?;
        let (_, recent) = self.lengths.iter().nth_back(GROWTH_SAMPLES)?;
        let (began, first) = self.lengths.iter().find(|(at, _)| *at >= since)?;
        let by = Quantity {
            entries: last.entries.saturating_sub(first.entries),
            bytes: last.bytes.saturating_sub(first.bytes),
        };
        let time = now.saturating_sub(*began);
        let earlier = self.lengths.iter().rev().skip(GROWTH_SAMPLES);
        let longest = earlier.map(|(_, length)| length.entries).max()?;
        (by.entries > 0 && last.entries >= recent.entries).then_some(QueueGrowth {
            rate: ArrivalRate::new(by, time),
            is_recent: last.entries > longest,
        })
    }
}

impl StallWatch {
    pub(crate) fn update(&mut self, should_change: bool, counter: u64, now: Duration) {
        let unchanged = self.0.filter(|(known, _)| *known == counter);
        self.0 = unchanged.or(Some((counter, now))).filter(|_| should_change);
    }

    pub(crate) fn lasts(&self, now: Duration) -> Duration {
        self.0
            .map_or(Duration::ZERO, |(_, since)| now.saturating_sub(since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn growth(lengths: impl IntoIterator<Item = u64>) -> Option<QueueGrowth> {
        let mut trend = BindingTrend::default();
        for (second, entries) in (0..).zip(lengths) {
            let bytes = entries * 100;
            trend.note_length(Quantity { entries, bytes }, Duration::from_secs(second));
        }
        trend.growth()
    }

    #[test]
    fn a_queue_grows_at_the_rate_of_the_last_minute() {
        let growth = growth((1..100).map(|second| 500 + second.max(30) * 10)).unwrap();
        let (entries, bytes) = (10, 1_000);
        let rate = ArrivalRate::new(Quantity { entries, bytes }, Duration::from_secs(1));
        assert_eq!(growth.rate, rate);
    }

    #[test]
    fn in_an_outage_a_queue_grows_at_the_rate_since_the_last_verdict() {
        let mut trend = BindingTrend::default();
        for second in 0..=55_u64 {
            // Three messages always wait for their answers. The last answer comes after 50 seconds.
            let (now, entries) = (
                Duration::from_secs(second),
                3 + second.saturating_sub(50) * 10,
            );
            trend.verdicts.update(true, second.min(50), now);
            trend.note_length(Quantity { entries, bytes: 0 }, now);
        }
        let rate = ArrivalRate::new(
            Quantity {
                entries: 10,
                bytes: 0,
            },
            Duration::from_secs(1),
        );
        assert_eq!(trend.growth_in_outage().unwrap().rate, rate);
    }

    #[test]
    fn a_queue_that_drains_in_large_steps_does_not_grow_between_them() {
        let mut trend = BindingTrend::default();
        for second in 0..30_u64 {
            let (now, steps) = (Duration::from_secs(second), second / 10);
            trend.verdicts.update(true, steps, now);
            let entries = 1_000 + second - steps * 100;
            trend.note_length(Quantity { entries, bytes: 0 }, now);
        }
        assert_eq!(trend.growth(), None);
    }

    #[test]
    fn known_failure_a_queue_that_grows_slowly_does_not_grow_after_each_bundle() {
        let length = |second: u64| 1_000 + second * 24 - second / 6 * 100;
        assert!(growth((0..=29).map(length)).is_some());
        assert_eq!(growth((0..=30).map(length)), None);
    }

    #[test]
    fn a_queue_whose_length_only_varies_has_not_grown_recently() {
        let is_recent = |last| growth([0, 3, 4, 3, 3, 3, 3, last]).unwrap().is_recent;
        assert!(!is_recent(4) && is_recent(5));
    }

    #[test]
    fn a_queue_that_drains_after_a_burst_does_not_grow() {
        assert_eq!(growth([1, 900, 800, 700, 600, 500]), None);
        assert_eq!(growth([5, 5, 5, 5, 5, 5]), None);
        assert_eq!(growth([1, 2, 3, 4, 5, 0, 7]), None);
    }
}
