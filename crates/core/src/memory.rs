//! The memory budget, and the share of it that each part of the bridge gets (I34). For the design see
//! `docs/adr/0041-one-memory-budget.md`.

const MIB: u64 = 1 << 20;
/// The bytes of one message at one binding in the index of a store.
const INDEX_ENTRY_BYTES: u64 = 32;

/// How much memory the bridge may use for everything that grows. All shares are in bytes.
///
/// Buffers have a largest size, because larger ones make nothing faster. What the shares leave over is
/// for the batches of the store, and for the admin API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryBudget(u64);

impl MemoryBudget {
    /// The smallest budget in bytes.
    pub const MIN: u64 = 64 * MIB;

    /// A budget of `bytes`, or of [`Self::MIN`] if that is more.
    pub const fn new(bytes: u64) -> Self {
        Self(if bytes < Self::MIN { Self::MIN } else { bytes })
    }

    /// The whole budget.
    pub const fn bytes(self) -> u64 {
        self.0
    }

    /// For the messages that all sources have received, until they have settled.
    pub fn sources(self) -> u64 {
        self.share(15).min(36 * MIB)
    }

    /// For the messages that all bindings have in flight, or have read ahead.
    pub fn bindings(self) -> u64 {
        self.share(20).min(36 * MIB)
    }

    /// For the records that the trail has not written yet.
    pub fn trail(self) -> u64 {
        self.share(12).min(64 * MIB)
    }

    /// For what all bindings know about the topics that wait, and about their deferred messages.
    pub const fn waiting_topics(self) -> u64 {
        self.share(12)
    }

    /// For the times of the retained values that the destinations have.
    pub const fn retained_topics(self) -> u64 {
        self.share(4)
    }

    /// How many entries the index of the store may have: one for each message at each binding.
    pub const fn index_entries(self) -> u64 {
        self.share(42) / INDEX_ENTRY_BYTES
    }

    /// With a budget of 128 MiB, each part is 1 MiB.
    const fn share(self, parts: u64) -> u64 {
        self.0 / 128 * parts
    }
}

impl Default for MemoryBudget {
    /// For a machine whose memory is not known.
    fn default() -> Self {
        Self(1024 * MIB)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i34_the_shares_fit_into_every_budget_and_the_buffers_do_not_grow_with_a_large_one() {
        for budget in [0, 128 * MIB, 1 << 30, 1 << 40].map(MemoryBudget::new) {
            let buffers = budget.sources() + budget.bindings();
            let tables = budget.waiting_topics() + budget.retained_topics();
            let index = budget.index_entries() * INDEX_ENTRY_BYTES;
            assert!(buffers + budget.trail() + tables + index < budget.bytes());
            assert!(buffers <= 72 * MIB);
        }
    }
}
