//! The protocol versions, and what MQTT 3.1.1 does not support.

use std::fmt;
use std::num::NonZeroU16;

/// The version of MQTT for a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Protocol {
    /// MQTT 5.
    #[default]
    V5,
    /// MQTT 3.1.1. A broker cannot refuse a message here: some brokers acknowledge and drop
    /// messages that they do not permit, others close the connection.
    V311,
}

/// With a round trip of 100 ms, this window allows 10,000 messages a second.
const WINDOW: NonZeroU16 = NonZeroU16::new(1000).expect("1000 is not 0");
/// The default window of Mosquitto (`max_inflight_messages`). On MQTT 5 it announces this number.
/// On MQTT 3.1.1 it cannot, and Mosquitto 2.0.11 acknowledges further messages but loses some of
/// them.
const WINDOW_311: NonZeroU16 = NonZeroU16::new(20).expect("20 is not 0");

/// A feature that a protocol version does not support.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnsupportedFeature {
    /// A stable name for the feature.
    pub name: &'static str,
    /// Whether this matters for a session that publishes.
    pub writing: bool,
    /// Whether this matters for a session that receives.
    pub reading: bool,
    /// The consequence, as a sentence without the full stop.
    pub meaning: &'static str,
}

impl Protocol {
    /// The features that this version does not support, the most important first; none for MQTT 5.
    pub const fn unsupported_features(self) -> &'static [UnsupportedFeature] {
        match self {
            Self::V5 => &[],
            Self::V311 => &UNSUPPORTED_IN_311,
        }
    }

    /// How many published messages may be unanswered if the configuration does not say it. A broker
    /// cannot announce its limit on MQTT 3.1.1, so the default there is a number that every broker
    /// can handle.
    pub const fn default_window(self) -> NonZeroU16 {
        match self {
            Self::V5 => WINDOW,
            Self::V311 => WINDOW_311,
        }
    }
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::V5 => "5",
            Self::V311 => "3.1.1",
        })
    }
}

/// The longest client id that every broker must accept on MQTT 3.1.1 (§3.1.3.1); many accept longer
/// ones.
pub const PORTABLE_CLIENT_ID: usize = 23;

const UNSUPPORTED_IN_311: [UnsupportedFeature; 8] = [
    UnsupportedFeature {
        name: "refusals",
        writing: true,
        reading: false,
        meaning: "a broker cannot refuse a message: Mosquitto acknowledges and drops messages \
                  that it does not permit, so the bridge cannot see the loss; other brokers \
                  close the connection",
    },
    UnsupportedFeature {
        name: "message_expiry",
        writing: true,
        reading: true,
        meaning: "messages do not expire at the broker, and arrive without an expiry",
    },
    UnsupportedFeature {
        name: "properties",
        writing: true,
        reading: true,
        meaning: "content type, response topic, correlation data and user properties are left out",
    },
    UnsupportedFeature {
        name: "retain_as_published",
        writing: false,
        reading: true,
        meaning: "the broker clears the retain flag of all messages except those that it sends \
                  for a new subscription, so the destination does not retain them; \
                  `bridge_bit` helps with brokers that support it",
    },
    UnsupportedFeature {
        name: "no_local",
        writing: false,
        reading: true,
        meaning: "a route whose filters match the session's own status topic receives that \
                  status too",
    },
    UnsupportedFeature {
        name: "shared_subscriptions",
        writing: false,
        reading: true,
        meaning: "$share is not part of the protocol: some brokers support it anyway, others \
                  grant the filter and send nothing",
    },
    UnsupportedFeature {
        name: "session_expiry",
        writing: false,
        reading: true,
        meaning: "the broker decides how long it keeps a persistent session, possibly for ever",
    },
    UnsupportedFeature {
        name: "takeover",
        writing: true,
        reading: true,
        meaning: "the broker closes the connection without a reason when another client connects \
                  with the same client id; the bridge suspects this only when it happens \
                  repeatedly",
    },
];
