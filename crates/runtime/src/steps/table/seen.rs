//! The digests of the latest messages that have changed the state of one step (I38).

use std::collections::{HashSet, VecDeque};

use foldhash::fast::RandomState;

/// This many are remembered. An MQTT broker has at most 65,535 messages without an acknowledgement.
const REMEMBERED: usize = 100_000;
/// The memory of one digest, in the list and in the set with its free places.
const DIGEST_BYTES: u64 = 24;

#[derive(Debug, Default)]
pub(super) struct SeenMessages {
    /// The oldest one comes first.
    order: VecDeque<u64>,
    all: HashSet<u64, RandomState>,
    /// How many at the end of `order` are in no record yet.
    unwritten: usize,
}

impl SeenMessages {
    pub(super) fn contains(&self, digest: u64) -> bool {
        self.all.contains(&digest)
    }

    pub(super) fn insert(&mut self, digest: u64) {
        if !self.all.insert(digest) {
            return;
        }
        if self.order.len() == REMEMBERED {
            let oldest = self.order.pop_front();
            oldest.inspect(|oldest| _ = self.all.remove(oldest));
        }
        self.order.push_back(digest);
        self.unwritten = self.order.len().min(self.unwritten + 1);
    }

    pub(super) fn bytes(&self) -> u64 {
        self.order.len() as u64 * DIGEST_BYTES
    }

    /// The digests since the last call.
    pub(super) fn take_new(&mut self) -> Vec<u8> {
        let count = std::mem::take(&mut self.unwritten);
        self.bytes_from(self.order.len() - count)
    }

    pub(super) fn all(&self) -> Vec<u8> {
        self.bytes_from(0)
    }

    fn bytes_from(&self, first: usize) -> Vec<u8> {
        let digests = self.order.range(first..);
        digests.flat_map(|digest| digest.to_le_bytes()).collect()
    }
}
