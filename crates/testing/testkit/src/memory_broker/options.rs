//! The settings of a broker in memory.

use std::num::{NonZeroU16, NonZeroU32};
use std::time::Duration;

use bridge_core::Quantity;

/// A limit in entries and in bytes, as counted by [`bridge_core::Message::size`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryLimits {
    /// The largest number of messages.
    pub max_entries: u64,
    /// The largest number of bytes.
    pub max_bytes: u64,
}

impl MemoryLimits {
    pub(crate) const fn have_room(&self, kept: Quantity, size: u64) -> bool {
        kept.entries < self.max_entries && kept.bytes.saturating_add(size) <= self.max_bytes
    }
}

/// The limits of a [`MemoryBroker`](crate::memory_broker::MemoryBroker), and when it gives up a message of a
/// subscription without an owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryBrokerOptions {
    /// The limit for the messages of one subscription. When it is full, a publish is refused for
    /// now (0x97); a QoS 0 message is dropped for this subscription and counted.
    pub waiting: MemoryLimits,
    /// How many messages one source may have unacknowledged.
    pub max_in_flight: NonZeroU16,
    /// The delay before a message that was left is delivered again.
    pub redelivery_delay: Duration,
    /// After this time, a message that was neither settled nor left counts as a failed delivery.
    pub stale_after: Duration,
    /// After this many failed deliveries, a message becomes a native dead letter.
    pub max_deliveries: NonZeroU32,
    /// The limit for the native dead letters of one subscription; further ones are only counted.
    pub dead_letters: MemoryLimits,
    /// The limit for retained messages; `None` if the broker does not support them.
    pub retained: Option<MemoryLimits>,
}

impl Default for MemoryBrokerOptions {
    fn default() -> Self {
        let many = MemoryLimits {
            max_entries: 10_000,
            max_bytes: 64 << 20,
        };
        Self {
            waiting: many,
            max_in_flight: const { NonZeroU16::new(100).unwrap() },
            redelivery_delay: Duration::from_secs(1),
            stale_after: Duration::from_secs(30),
            max_deliveries: const { NonZeroU32::new(5).unwrap() },
            dead_letters: MemoryLimits {
                max_entries: 1_000,
                ..many
            },
            retained: Some(many),
        }
    }
}
