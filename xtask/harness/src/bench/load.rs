//! The messages of a run.

use std::time::Duration;

use anyhow::{Result, bail};
use clap::ValueEnum;

/// The topic filter for all messages.
pub(super) const FILTER: &str = "bench/#";

/// The least number of messages that are between publisher and receiver at any time. With this
/// number the contender always has work, but no broker has a long queue, whose cost would be
/// measured as well.
const IN_FLIGHT: u64 = 1_000;

/// The least number of topics. With one topic, each table of topics would always be in the cache of the CPU.
const TOPICS: u16 = 100;

/// The brokers on both sides of a contender.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum BrokerKind {
    /// Two Mosquitto processes. They need more CPU than most contenders
    Mosquitto,
    /// Two brokers in this program that cost nearly nothing, so the contender is the limit
    Minimal,
}

/// The messages of a run, and the conditions under which they are sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Load {
    /// The number of messages.
    pub(super) messages: u64,
    /// The size of a payload in bytes. At least 16, for the number and the time of the message.
    pub(super) payload: usize,
    /// How many messages may be unanswered on each connection of the contender.
    pub(super) window: u16,
    /// The extra delay between a message to the destination and its answer.
    pub(super) round_trip: Duration,
    /// How many messages are published per second. `None` means as many as possible.
    pub(super) rate: Option<u32>,
    pub(super) brokers: BrokerKind,
    /// The number of routes of our bridge. The messages take them in turn.
    pub(super) routes: u16,
    /// The number of bindings of each route. Each has its own destination session.
    pub(super) fan_out: u8,
    /// Whether the payloads are JSON, and each route has a filter and a transform.
    pub(super) steps: bool,
    /// The QoS of the publisher. The receiver uses at most QoS 1.
    pub(super) qos: u8,
    /// Whether the contender uses TLS to the destination.
    pub(super) tls: bool,
}

impl Load {
    /// The load if no argument changes it.
    pub(super) const DEFAULT: Self = Self {
        messages: 100_000,
        payload: 256,
        window: 256,
        round_trip: Duration::ZERO,
        rate: None,
        brokers: BrokerKind::Mosquitto,
        routes: 1,
        fan_out: 1,
        steps: false,
        qos: 1,
        tls: false,
    };

    /// The number of topics. The messages take them in turn.
    pub(super) fn topics(&self) -> u16 {
        TOPICS.next_multiple_of(self.routes)
    }

    /// The topic with this index. The topics belong to the routes in turn.
    pub(super) fn topic(&self, index: u16) -> String {
        let (route, press) = (index % self.routes, index / self.routes);
        format!("bench/plant-{route:04}/press-{press:02}/temperature")
    }

    /// How many messages are between publisher and receiver at least, until the last one is
    /// published. This is at least two windows, because one window may be full at the destination
    /// while the next one is at the source.
    pub(super) fn in_flight(&self) -> u64 {
        IN_FLIGHT.max(2 * u64::from(self.window))
    }

    /// When to publish the message with this number, counted from the first message.
    pub(super) fn due(&self, number: u64) -> Duration {
        let rate = self.rate.map_or(f64::INFINITY, f64::from);
        #[expect(clippy::cast_precision_loss, reason = "far below 2^52 messages")]
        Duration::from_secs_f64(number as f64 / rate)
    }
}

/// The topic filter of a route.
pub(super) fn filter_of(route: u16) -> String {
    format!("bench/plant-{route:04}/#")
}

/// Reads a round trip from the command line: `100ms`, or `1s`.
pub(super) fn round_trip(text: &str) -> Result<Duration> {
    match bridge_core::quantity::parse_duration(text) {
        Ok(time) if (2..=2_000).contains(&time.as_millis()) => Ok(time),
        _ => bail!("write a time from 2ms to 2s with its unit, such as 100ms"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_trip_has_a_unit_and_bounds() {
        for (text, millis) in [
            ("100ms", Some(100)),
            ("2ms", Some(2)),
            ("2s", Some(2_000)),
            ("1ms", None),
            ("3s", None),
            ("100", None),
            ("ms", None),
            ("1.5s", Some(1_500)),
            ("-5ms", None),
            ("99999999999999999999s", None),
            ("", None),
        ] {
            let read = round_trip(text).ok();
            assert_eq!(read, millis.map(Duration::from_millis), "{text:?}");
        }
    }
}
