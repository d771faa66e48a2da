//! Finds the window or the rate that limits a backlog. For the design see
//! `docs/dev/design-operators.md#conditions`.
//!
//! A window is also full if the bandwidth is low or the destination is slow, and a larger one would not
//! help then. But it cannot carry more than its size in each round trip (Little's law). So a window is
//! the limit only if the measured rate comes close to that, for the shortest latency that was seen.

use std::time::Duration;

use bridge_core::{LinkState, Sink};

use crate::BindingSpec;
use crate::delivery::lane::LaneStatus;

/// A rate is the average over once or twice this time.
const PERIOD: Duration = Duration::from_secs(2);
/// A shorter measurement gives no rate.
const MIN_PERIOD: Duration = Duration::from_millis(900);
/// A limit counts as reached from this share of it.
const REACHED_PERCENT: u64 = 75;
/// The same for a window, if a declared rate seems to be reached too.
const CLEARLY_REACHED_PERCENT: u64 = 90;
/// Other transports than MQTT send up to this many messages in one request. All of them have the same
/// latency, also with a low bandwidth, so it says nothing about a window of this size.
const FULL_REQUEST: u64 = 1_000;

/// What a binding, or all bindings of a session, have recently sent.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Throughput {
    /// Verdicts per second, once that is known.
    verdicts: Option<u64>,
    /// Acknowledgements per second.
    acknowledged: u64,
    min_latency: Option<Duration>,
}

/// The monotonic time, the verdicts and the acknowledgements at the beginnings of the last two periods.
#[derive(Debug, Default)]
pub(crate) struct ThroughputMeter(Option<[(Duration, u64, u64); 2]>);

impl ThroughputMeter {
    /// Notes the counters of a lane, and returns its recent rates.
    pub(crate) fn update(&mut self, lane: &LaneStatus, now: Duration) -> Throughput {
        let activity = &lane.activity;
        // The time of an outage or of a pause is no part of the average.
        (self.0).take_if(|_| lane.head_failed || lane.paused.is_some());
        let sample = (now, activity.verdicts, activity.acknowledged);
        let [older, newer] = self.0.get_or_insert([sample; 2]);
        if now >= newer.0 + PERIOD {
            (*older, *newer) = (*newer, sample);
        }
        let time = Some(now.saturating_sub(older.0)).filter(|time| *time >= MIN_PERIOD);
        let rate = |count: u64, before: u64| {
            let count = u128::from(count.saturating_sub(before));
            u64::try_from((count * 1_000).div_ceil(time?.as_millis())).ok()
        };
        Throughput {
            verdicts: rate(activity.verdicts, older.1),
            acknowledged: rate(activity.acknowledged, older.2).unwrap_or_default(),
            min_latency: activity.min_latency,
        }
    }
}

impl Throughput {
    /// Adds a binding to the sum of its session.
    pub(crate) fn include(&mut self, binding: Self) {
        self.acknowledged += binding.acknowledged;
        self.min_latency = self
            .min_latency
            .into_iter()
            .chain(binding.min_latency)
            .min();
    }

    /// The limit at which a binding with this throughput sends, with the setting that would help.
    /// `session` is the sum for `sink`.
    pub(crate) fn limit(
        mut self,
        spec: &BindingSpec,
        sink: &dyn Sink,
        session: Self,
    ) -> Option<String> {
        let catch_up = spec.catch_up_limit().filter(|(rate, _)| {
            (self.verdicts).is_some_and(|sent| sent * 100 >= rate * REACHED_PERCENT)
        });
        let declared = sink.throttled_by().or(catch_up.map(|(_, text)| text));
        // One bundle is in flight at a time, whatever the windows are.
        let (LinkState::Up { limits, .. }, None) = (sink.link(), spec.bundling()) else {
            return declared;
        };
        let percent = match declared {
            Some(_) => CLEARLY_REACHED_PERCENT,
            None => REACHED_PERCENT,
        };
        // How many messages all connections have in flight when the window of the busiest one is full.
        let shared = u64::from(limits.window) * 100 / sink.busiest_percent().max(1);
        let own = u64::from(spec.max_in_flight.get());
        let is_measurable = spec.envelope.order_by.is_none() || own < FULL_REQUEST;
        if spec.envelope.order_by.is_none() {
            // On one connection, the latency of a binding includes the wait behind the other bindings.
            self.min_latency = session.min_latency;
        }
        if own < shared && is_measurable && self.fills(own, percent) {
            Some(spec.describe_window())
        } else if session.fills(shared, percent) {
            sink.describe_window().or(declared)
        } else {
            declared
        }
    }

    /// Whether the rate is at least `percent` of the highest one that `window` allows.
    fn fills(self, window: u64, percent: u64) -> bool {
        let latency = self.min_latency.unwrap_or_default().as_micros();
        u128::from(self.acknowledged) * latency * 100 >= u128::from(window * percent) * 1_000_000
    }
}
