//! Decides when to send the retained messages again that a broker may have lost, because it saves them only at
//! intervals. Durations are times of the monotonic clock.

use std::time::Duration;

use bridge_core::Timestamp;

use crate::FetchDamping;

/// The repairs from one source to one destination.
#[derive(Debug, Default)]
pub struct RepairSchedule {
    interval: Duration,
    /// The latest value of [`Sink::cut_off_at`](bridge_core::Sink::cut_off_at).
    cut_off_at: Option<Duration>,
    /// The writes since this time of the wall clock may be lost.
    since: Option<Timestamp>,
    not_before: Duration,
    /// A repair writes its topics again, so on a flapping line each one would cause the next.
    damping: FetchDamping,
}

impl RepairSchedule {
    /// The broker saves at this `interval`. The cut at `cut_off_at` needs no repair.
    pub fn new(interval: Duration, cut_off_at: Option<Duration>) -> Self {
        Self {
            interval,
            cut_off_at,
            ..Self::default()
        }
    }

    /// The writes since this time may be lost.
    pub fn request(&mut self, since: Timestamp) {
        self.since = Some(self.since.map_or(since, |earlier| earlier.min(since)));
    }

    /// Takes the time of the latest cut.
    pub fn observe(&mut self, cut_off_at: Option<Duration>, now: Duration, wall: Timestamp) {
        let is_new = std::mem::replace(&mut self.cut_off_at, cut_off_at) != cut_off_at;
        if is_new && let Some(at) = cut_off_at {
            self.request(wall.before(now.saturating_sub(at) + self.interval));
        }
    }

    /// From which time on the writes have to be sent again, and how long that has to wait.
    pub fn due(&self, now: Duration) -> Option<(Timestamp, Duration)> {
        Some((self.since?, self.not_before.saturating_sub(now)))
    }

    /// Whether all cuts up to this one are repaired.
    pub fn is_repaired(&self, cut_off_at: Option<Duration>) -> bool {
        self.cut_off_at == cut_off_at && self.since.is_none()
    }

    /// The repair has ended.
    pub fn done(&mut self, has_fetched: bool, now: Duration) {
        self.since = None;
        if has_fetched {
            self.damping.fetched(now);
            self.not_before = now + self.interval.max(self.damping.delay(now));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_cuts_within_one_interval_cost_one_more_fetch_that_covers_them_all() {
        let (at, wall) = (Duration::from_secs, |it: u64| {
            Timestamp::from_millis(it * 1_000)
        });
        let mut schedule = RepairSchedule {
            interval: at(60),
            ..RepairSchedule::default()
        };
        schedule.observe(None, at(90), wall(1_090));
        assert_eq!(schedule.due(at(90)), None);
        // The broker was last heard at 100 s, and the bridge notices the cut 30 s later.
        schedule.observe(Some(at(100)), at(130), wall(1_130));
        assert_eq!(schedule.due(at(130)), Some((wall(1_040), at(0))));
        schedule.done(true, at(130));
        for cut in [140, 150, 150] {
            schedule.observe(Some(at(cut)), at(cut), wall(1_000 + cut));
        }
        assert_eq!(schedule.due(at(150)), Some((wall(1_080), at(40))));
    }
}
