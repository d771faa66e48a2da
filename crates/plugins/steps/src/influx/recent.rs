//! The latest points of one series of InfluxDB, so that a further reading with the same time overwrites none.

use bytes::Bytes;

/// This many points of a series are remembered.
const MAX_POINTS: usize = 16;

/// Of the points that have their time for themselves, only this many are. So those that share a time stay longer.
const MAX_SINGLE_POINTS: usize = 4;

/// The latest points of a series. The oldest comes first.
#[derive(Debug)]
pub(super) struct RecentPoints(Vec<RecentPoint>);

/// The times are in the unit `precision`.
#[derive(Debug, Clone, Copy)]
struct RecentPoint {
    /// The time of the reading.
    time: u64,
    /// The time of its point.
    written: u64,
    digest: u64,
}

impl RecentPoints {
    pub(super) fn decode(bytes: &[u8]) -> Self {
        let (numbers, _) = bytes.as_chunks();
        let points = numbers.as_chunks().0.iter().map(|numbers| {
            let [time, written, digest] = numbers.map(u64::from_le_bytes);
            RecentPoint {
                time,
                written,
                digest,
            }
        });
        Self(points.collect())
    }

    pub(super) fn encode(&self) -> Bytes {
        let numbers = self
            .0
            .iter()
            .flat_map(|it| [it.time, it.written, it.digest]);
        numbers.flat_map(u64::to_le_bytes).collect()
    }

    /// Adds a reading, and returns the time of its point. A repeat gets the time that it has had before. Without a
    /// `digest`, a reading is never a repeat. A source repeats readings in their order, so only a point behind
    /// `last_repeat` can be the same reading.
    pub(super) fn place(
        &mut self,
        time: u64,
        digest: Option<u64>,
        may_be_repeat: bool,
        last_repeat: Option<u64>,
    ) -> u64 {
        let same_time = || self.0.iter().filter(|it| it.time == time);
        // A new reading is a repeat only if it equals the latest one of its time. If it equals an earlier one,
        // the value has changed back.
        let is_equal = |it: &&RecentPoint| Some(it.digest) == digest;
        let last_repeat = last_repeat.filter(|last| same_time().any(|it| it.written == *last));
        let repeated = same_time()
            .filter(|it| may_be_repeat && Some(it.written) > last_repeat)
            .find(is_equal);
        if let Some(equal) = repeated.or_else(|| same_time().next_back().filter(is_equal)) {
            return equal.written;
        }
        let mut written = same_time().next_back().map_or(time, |it| it.written);
        while self.0.iter().any(|it| it.written == written) && written < u64::MAX {
            written += 1;
        }
        let digest = digest.unwrap_or_default();
        self.0.push(RecentPoint {
            time,
            written,
            digest,
        });
        let is_single =
            |point: &RecentPoint| self.0.iter().filter(|it| it.time == point.time).count() == 1;
        if self.0.iter().filter(|it| is_single(it)).count() > MAX_SINGLE_POINTS
            && let Some(oldest) = self.0.iter().position(is_single)
        {
            self.0.remove(oldest);
        }
        self.0.drain(..self.0.len().saturating_sub(MAX_POINTS));
        written
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of the points. Each reading has its time, its value, and whether it is a redelivery.
    fn written(readings: &[(u64, u64, bool)]) -> Vec<u64> {
        let (mut saved, mut last_repeat) = (Bytes::new(), None);
        let place = |&(time, value, is_repeat): &(u64, u64, bool)| {
            let mut recent = RecentPoints::decode(&saved);
            let written = recent.place(time, Some(time * 1_000 + value), is_repeat, last_repeat);
            (saved, last_repeat) = (recent.encode(), is_repeat.then_some(written));
            written
        };
        readings.iter().map(place).collect()
    }

    #[test]
    fn each_change_with_one_time_gets_a_point_of_its_own() {
        let changes: Vec<_> = (0..40).map(|number| (100, number % 2, false)).collect();
        assert_eq!(written(&changes), (100..140).collect::<Vec<_>>());
    }

    #[test]
    fn a_redelivery_keeps_its_time_after_the_series_has_gone_on() {
        let first = [
            (50, 1, false),
            (100, 1, false),
            (100, 2, false),
            (200, 3, false),
        ];
        let again = [
            (50, 1, true),
            (100, 2, true),
            (200, 3, true),
            (200, 4, true),
        ];
        assert_eq!(
            written(&[first, again].concat()),
            [50, 100, 101, 200, 50, 101, 200, 201]
        );
    }

    #[test]
    fn a_redelivery_that_the_step_has_never_seen_leaves_the_last_value_at_the_last_point() {
        let first = [1, 0, 1].map(|value| (100, value, false));
        let again = [0, 1, 0].map(|value| (100, value, true));
        assert_eq!(
            written(&[first, again].concat()),
            [100, 101, 102, 101, 102, 103]
        );
    }

    #[test]
    fn a_late_reading_does_not_overwrite_a_recent_point_with_its_time() {
        let readings = [(100, 1, false), (200, 2, false), (100, 3, false)];
        assert_eq!(written(&readings), [100, 200, 101]);
    }

    #[test]
    fn late_readings_that_come_only_as_redeliveries_get_points_of_their_own() {
        let readings = [
            (200, 1, false),
            (100, 7, true),
            (100, 8, true),
            (100, 9, true),
        ];
        assert_eq!(written(&readings), [200, 100, 101, 102]);
    }

    #[test]
    fn a_reading_does_not_overwrite_a_point_that_was_moved_to_its_time() {
        assert_eq!(
            written(&[(7, 1, false), (7, 2, false), (8, 3, false)]),
            [7, 8, 9]
        );
    }
}
