//! The limits that a broker enforces but does not announce. For the design see
//! `docs/dev/design-mqtt.md#declared-limits`.

use std::num::{NonZeroU32, NonZeroU64};
use std::time::Duration;

use bridge_config::types::{bandwidth, duration, rate, size};
use bridge_core::quantity::{show_duration, show_size};
use bridge_core::{ConnectionLimits, QoS};
use schemars::JsonSchema;
use serde::Deserialize;

/// The limits of the broker that the session keeps to; a limit that is left out does not apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
pub struct SessionLimits {
    /// How many messages the session publishes per second, for all bindings together.
    #[schemars(transform = rate("1/s", "1000000/s"))]
    pub rate: Option<NonZeroU32>,
    /// How many bytes of PUBLISH packets the session sends per second.
    #[schemars(transform = bandwidth("100 B/s", "10 GiB/s"))]
    pub bandwidth: Option<NonZeroU64>,
    /// The largest message that the session publishes, with its topic and properties; a larger one
    /// becomes a dead letter.
    #[schemars(transform = size("128 B", "255 MiB"))]
    pub max_message_size: Option<u32>,
    /// The highest QoS with which the session publishes and subscribes.
    #[schemars(range(min = 0, max = 2))]
    pub max_qos: Option<u8>,
    /// How many topic filters the routes of the session may have.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub max_filters: Option<usize>,
    /// How many SUBSCRIBE and UNSUBSCRIBE packets the session sends per second.
    #[schemars(transform = rate("1/s", "1000000/s"))]
    pub subscribe_rate: Option<NonZeroU32>,
    /// The shortest time between two attempts to connect.
    #[schemars(transform = duration("0s", "1h"))]
    pub connect_interval: Option<Duration>,
}

impl SessionLimits {
    /// These limits, and those of `defaults` where these have none.
    pub(crate) fn or(self, defaults: Self) -> Self {
        Self {
            rate: self.rate.or(defaults.rate),
            bandwidth: self.bandwidth.or(defaults.bandwidth),
            max_message_size: self.max_message_size.or(defaults.max_message_size),
            max_qos: self.max_qos.or(defaults.max_qos),
            max_filters: self.max_filters.or(defaults.max_filters),
            subscribe_rate: self.subscribe_rate.or(defaults.subscribe_rate),
            connect_interval: self.connect_interval.or(defaults.connect_interval),
        }
    }

    /// The highest QoS that the session may use.
    pub(crate) fn highest_qos(&self) -> QoS {
        let declared = self.max_qos.and_then(QoS::from_u8);
        declared.unwrap_or(QoS::ExactlyOnce)
    }

    /// The stricter of these limits and those that a broker has announced.
    pub(crate) fn restrict(&self, announced: ConnectionLimits) -> ConnectionLimits {
        let sizes = [announced.maximum_packet_size, self.max_message_size];
        ConnectionLimits {
            maximum_packet_size: sizes.into_iter().flatten().min(),
            maximum_qos: announced.maximum_qos.min(self.highest_qos()),
            ..announced
        }
    }

    /// The limits that apply: their fields and their values, as in the configuration file.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&'static str, String)> + use<> {
        let per_second = |rate| format!("{rate}/s");
        let bandwidth = self.bandwidth.map(|bytes| show_size(bytes.get()) + "/s");
        let size = self.max_message_size.map(|bytes| show_size(bytes.into()));
        let interval = self.connect_interval.map(show_duration);
        let all = [
            ("limits.rate", self.rate.map(per_second)),
            ("limits.bandwidth", bandwidth),
            ("limits.max_message_size", size),
            ("limits.max_qos", self.max_qos.map(|n| n.to_string())),
            (
                "limits.max_filters",
                self.max_filters.map(|n| n.to_string()),
            ),
            ("limits.subscribe_rate", self.subscribe_rate.map(per_second)),
            ("limits.connect_interval", interval),
        ];
        all.into_iter()
            .filter_map(|(name, value)| Some((name, value?)))
    }
}
