//! The memory budget, and the share of it that each part of the bridge gets (I34). For the design see
//! `docs/dev/design-storage.md#the-memory-budget`.

const MIB: u64 = 1 << 20;
/// The bytes of one message at one binding in the index of a store.
const INDEX_ENTRY_BYTES: u64 = 32;
/// A packet of MQTT and a record of a store are a little larger.
const MAX_MESSAGE_BYTES: u64 = 255 * MIB;
/// The most records of retained topics with any budget. This limits their file and the time to read it.
const MAX_RETAINED_RECORDS: u64 = 1_000_000;

/// How much memory the bridge may use for everything that grows. All shares are in bytes.
///
/// Buffers have a largest size, because larger ones make nothing faster. What the shares leave over is
/// for the batches of the store, and for the admin API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryBudget {
    bytes: u64,
    /// See [`Self::with_cache_limit`].
    cache_limit: u64,
}

impl MemoryBudget {
    /// The smallest budget in bytes.
    pub const MIN: u64 = 64 * MIB;
    /// The bytes of one record of a retained topic, with its place in the table.
    pub const RETAINED_RECORD_BYTES: u64 = 80;

    /// A budget of `bytes`, or of [`Self::MIN`] if that is more.
    pub const fn new(bytes: u64) -> Self {
        Self {
            bytes: if bytes < Self::MIN { Self::MIN } else { bytes },
            cache_limit: u64::MAX,
        }
    }

    /// For tests: the bindings get at most `bytes` for messages, and as much for topics that wait. So a
    /// few small messages reach these limits.
    #[must_use]
    pub const fn with_cache_limit(mut self, bytes: u64) -> Self {
        self.cache_limit = bytes;
        self
    }

    /// The whole budget.
    pub const fn bytes(self) -> u64 {
        self.bytes
    }

    /// For the messages that all sources have received, until they have settled.
    pub fn sources(self) -> u64 {
        self.share(15).min(36 * MIB)
    }

    /// Extra memory for a source whose connection also publishes. The source has to read further
    /// messages to reach the broker's answers behind them. Without this memory, those messages may
    /// be lost.
    pub const fn source_reserve(self) -> u64 {
        self.share(16)
    }

    /// For the messages that all bindings have in flight, or have read ahead.
    pub fn bindings(self) -> u64 {
        self.share(20).min(36 * MIB).min(self.cache_limit)
    }

    /// The largest message that a source takes by default. It can have four of them in memory, for which a
    /// large budget has room because its buffers do not grow.
    pub fn largest_message(self) -> u64 {
        self.share(4).clamp(4 * MIB, MAX_MESSAGE_BYTES)
    }

    /// For the records that the trail has not written yet.
    pub fn trail(self) -> u64 {
        self.share(12).min(64 * MIB)
    }

    /// For the messages that the archive has not written yet.
    pub fn archive(self) -> u64 {
        self.share(2).min(32 * MIB)
    }

    /// For what all bindings know about the topics that wait, and about their deferred messages.
    pub fn waiting_topics(self) -> u64 {
        self.share(12).min(self.cache_limit)
    }

    /// How many records of retained topics the bridge may have. What they use is taken from the index.
    pub fn retained_records(self) -> u64 {
        let bytes = self.share(32).min(self.cache_limit / 50);
        (bytes / Self::RETAINED_RECORD_BYTES).clamp(1, MAX_RETAINED_RECORDS)
    }

    /// For what all steps remember.
    pub const fn step_state(self) -> u64 {
        self.share(4)
    }

    /// For what all steps keep across a restart. What they use of it is taken from the index.
    pub const fn durable_step_state(self) -> u64 {
        self.share(16)
    }

    /// For the tables of expressions. They take three times their size from the index, because a reload has the old
    /// table, the file and the new table in memory.
    pub const fn tables(self) -> u64 {
        self.share(10)
    }

    /// How many entries of the index take as much memory as `bytes`.
    pub const fn as_index_entries(bytes: u64) -> u64 {
        bytes / INDEX_ENTRY_BYTES
    }

    /// How much memory so many entries of the index take.
    pub const fn index_bytes(entries: u64) -> u64 {
        entries.saturating_mul(INDEX_ENTRY_BYTES)
    }

    /// How many entries the index of the store may have: one for each message at each binding.
    pub const fn index_entries(self) -> u64 {
        self.share(42) / INDEX_ENTRY_BYTES
    }

    /// With a budget of 128 MiB, each part is 1 MiB.
    const fn share(self, parts: u64) -> u64 {
        self.bytes / 128 * parts
    }
}

impl Default for MemoryBudget {
    /// For a machine whose memory is not known.
    fn default() -> Self {
        Self::new(1024 * MIB)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i34_the_shares_fit_into_every_budget_and_the_buffers_do_not_grow_with_a_large_one() {
        for budget in [0, 128 * MIB, 1 << 30, 1 << 40].map(MemoryBudget::new) {
            let buffers = budget.sources() + budget.bindings();
            let tables = budget.waiting_topics() + budget.step_state();
            let index = budget.index_entries() * INDEX_ENTRY_BYTES;
            let reserves = budget.source_reserve() + budget.trail() + budget.archive();
            assert!(buffers + reserves + tables + index < budget.bytes());
            assert!(budget.retained_records() * MemoryBudget::RETAINED_RECORD_BYTES < index);
            assert!(buffers <= 72 * MIB);
        }
    }
}
