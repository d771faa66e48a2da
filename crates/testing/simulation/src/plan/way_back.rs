//! Worlds with a way back: a route leads from a destination back to the source. So the sessions to both
//! brokers read and write on one connection.

use std::time::Duration;

use bridge_runtime::{OnExpired, OnFull};
use bridge_testkit::SeededRng;
use bridge_testkit::codec::RawPublish;
use serde::{Deserialize, Serialize};

use super::{Binding, Draw, Plan, SOURCE};

/// The seed `WAY_BACK + n` gives the world of the seed `n` with a way back.
pub const WAY_BACK: u64 = 1_000_000_000;
/// The name of the route back, and of its binding.
pub const BACK: &str = "back";
/// The number of its first message.
const FIRST_NUMBER: u64 = 2_000_000;

/// The traffic from a destination to the source. No broker refuses it, and no policy drops it.
#[derive(Debug, Serialize, Deserialize)]
pub struct WayBack {
    /// The broker at which the messages are published.
    pub host: &'static str,
    /// The binding to the source.
    pub binding: Binding,
    /// The messages, with their times.
    #[serde(with = "super::scenario::messages")]
    pub messages: Vec<(Duration, RawPublish)>,
}

impl Plan {
    /// Adds messages on the way back, at the times of other messages and when faults begin.
    pub(super) fn with_way_back(self, seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        let forward = self.messages.iter().map(|(at, _)| *at);
        let mut times: Vec<_> = forward.step_by(self.messages.len().div_ceil(100)).collect();
        for fault in &self.faults {
            let before = || Duration::from_millis(draw.between(0, 20));
            let before = std::iter::repeat_with(before).take(5);
            times.extend(before.map(|before| fault.at.saturating_sub(before)));
        }
        times.sort_unstable();
        // The judge of a world under load counts the writes, and QoS 2 always needs some.
        let highest_qos = if self.bottleneck.is_some() { 1 } else { 2 };
        let messages = (FIRST_NUMBER..).zip(times).map(|(number, at)| {
            let topic = format!("c/{}", draw.between(0, 2));
            let publish = RawPublish::new(topic, number.to_string());
            (at, publish.qos(draw.pick(&[1, 2]).min(highest_qos)))
        });
        let messages = messages.collect();
        let binding = Binding {
            route: BACK,
            name: BACK,
            host: SOURCE,
            own_session: false,
            max_in_flight: draw.pick(&[1, 50]),
            max_entries: draw.pick(&[5, 10_000]),
            on_full: OnFull::Backpressure,
            qos: None,
            max_deferred: 10_000,
            max_dead_letters: 10_000,
            on_expired: OnExpired::DeadLetter,
        };
        let way_back = WayBack {
            host: self.bindings[0].host,
            binding,
            messages,
        };
        Self {
            seed,
            way_back: Some(way_back),
            ..self
        }
    }
}
