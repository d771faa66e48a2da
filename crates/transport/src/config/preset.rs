//! What the vendors of cloud services document about their brokers. The chapter "Cloud services" of
//! the book links to the documentation of each service.

use std::fmt;
use std::num::{NonZeroU16, NonZeroU32, NonZeroU64};
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;

use super::SessionLimits;

/// A cloud service whose documented limits are the defaults of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Preset {
    /// AWS IoT Core.
    AwsIot,
    /// Azure IoT Hub, in its smallest tier.
    AzureIotHub,
    /// The MQTT broker of Azure Event Grid.
    AzureEventGrid,
    /// One device of ThingsBoard Cloud.
    Thingsboard,
}

impl Preset {
    pub(crate) fn limits(self) -> SessionLimits {
        let common = SessionLimits {
            rate: NonZeroU32::new(100),
            max_qos: Some(1),
            ..SessionLimits::default()
        };
        match self {
            Self::AwsIot => SessionLimits {
                bandwidth: NonZeroU64::new(512 << 10),
                max_message_size: Some(128 << 10),
                max_filters: Some(50),
                connect_interval: Some(Duration::from_secs(1)),
                ..common
            },
            Self::AzureIotHub => SessionLimits {
                max_message_size: Some(256 << 10),
                max_filters: Some(5),
                ..common
            },
            Self::AzureEventGrid => SessionLimits {
                rate: NonZeroU32::new(1_000),
                bandwidth: NonZeroU64::new(1_000_000),
                max_message_size: Some(512 << 10),
                max_filters: Some(50),
                subscribe_rate: NonZeroU32::new(5),
                ..common
            },
            // 600 messages a minute.
            Self::Thingsboard => SessionLimits {
                rate: NonZeroU32::new(10),
                max_message_size: Some(64 << 10),
                ..common
            },
        }
    }

    /// How many messages may be unanswered, if the vendor says so.
    pub(crate) const fn max_in_flight(self) -> Option<NonZeroU16> {
        match self {
            Self::AwsIot => NonZeroU16::new(100),
            Self::AzureEventGrid => NonZeroU16::new(1_000),
            Self::AzureIotHub | Self::Thingsboard => None,
        }
    }

    /// The shortest and the longest keep-alive in seconds, if the vendor names a range.
    pub(crate) const fn keep_alive(self) -> Option<(u64, u64)> {
        match self {
            Self::AwsIot => Some((30, 1_200)),
            Self::AzureIotHub => Some((1, 1_177)),
            Self::AzureEventGrid => Some((1, 1_160)),
            Self::Thingsboard => None,
        }
    }
}

impl fmt::Display for Preset {
    /// The word in the configuration file.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::AwsIot => "aws-iot",
            Self::AzureIotHub => "azure-iot-hub",
            Self::AzureEventGrid => "azure-event-grid",
            Self::Thingsboard => "thingsboard",
        })
    }
}
