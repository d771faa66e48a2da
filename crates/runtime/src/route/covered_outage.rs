//! How long an outage of all destinations may last before the first queue is full.

use std::time::Duration;

use bridge_core::{Quantity, StoreUsage};

use crate::QueueBounds;

const HOUR_MILLIS: u128 = 3_600_000;

/// How many messages and bytes arrive at a binding in an hour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ArrivalRate(Quantity);

impl ArrivalRate {
    /// The rate at which `arrived` has come within `time`.
    pub fn new(arrived: Quantity, time: Duration) -> Self {
        let hourly = |count: u64| {
            let rate = (u128::from(count) * HOUR_MILLIS).checked_div(time.as_millis());
            u64::try_from(rate.unwrap_or(0)).unwrap_or(u64::MAX)
        };
        Self(Quantity {
            entries: hourly(arrived.entries),
            bytes: hourly(arrived.bytes),
        })
    }
}

/// How long the queues of `bindings` take messages if none leaves. The first limit counts: the bounds
/// of a queue, the room of its binding in the store, or the room that all share. `None` if no
/// messages arrive.
pub fn covered_outage<'a>(
    bindings: impl IntoIterator<Item = (&'a QueueBounds, &'a StoreUsage, ArrivalRate)>,
) -> Option<Duration> {
    let (mut times, mut all, mut shared) = (Vec::new(), Quantity::default(), None);
    for (bounds, usage, ArrivalRate(hourly)) in bindings {
        let (entries, bytes) = (bounds.max_entries, bounds.max_bytes);
        let within_bounds = Quantity { entries, bytes }.saturating_sub(usage.own_queue().on_disk());
        times.extend(time_to_fill(within_bounds, hourly.on_disk()));
        all += hourly.on_disk();
        if let Some(room) = usage.room.map(|room| room.queue) {
            times.extend(time_to_fill(room, hourly.on_disk()));
            shared = shared.max(Some((room.bytes, room.entries)));
        }
    }
    let shared = shared.and_then(|(bytes, entries)| time_to_fill(Quantity { entries, bytes }, all));
    times.into_iter().chain(shared).min()
}

fn time_to_fill(room: Quantity, hourly: Quantity) -> Option<Duration> {
    let seconds = |room: u64, hourly: u64| {
        u64::try_from((u128::from(room) * 3_600).checked_div(hourly.into())?).ok()
    };
    let times = [
        seconds(room.entries, hourly.entries),
        seconds(room.bytes, hourly.bytes),
    ];
    times.into_iter().flatten().min().map(Duration::from_secs)
}

#[cfg(test)]
mod tests {
    use bridge_core::StoreRoom;

    use super::*;
    use crate::{OnFull, Qos0Policy};

    #[test]
    fn the_limit_that_is_reached_first_ends_the_covered_outage() {
        let seconds = |max_entries, bytes, bindings| {
            let bounds = QueueBounds {
                max_entries,
                max_bytes: u64::MAX,
                on_full: OnFull::Backpressure,
                max_age: None,
                qos0: Qos0Policy::Keep,
                keep: crate::KeepPolicy::All,
            };
            let entries = u64::MAX;
            let (queue, dead_letters) = (Quantity { entries, bytes }, Quantity::default());
            let usage = StoreUsage {
                room: Some(StoreRoom {
                    queue,
                    dead_letters,
                }),
                ..StoreUsage::default()
            };
            let rate = ArrivalRate::new(Quantity::one(920), Duration::from_millis(100));
            covered_outage(vec![(&bounds, &usage, rate); bindings]).map(|time| time.as_secs())
        };
        assert_eq!(seconds(600, 1_000_000, 1), Some(60));
        assert_eq!(seconds(6_000, 1_000_000, 1), Some(100));
        assert_eq!(seconds(6_000, 1_000_000, 4), Some(25));
        assert_eq!(seconds(6_000, 1_000_000, 0), None);
    }
}
