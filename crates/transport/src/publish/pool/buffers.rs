//! How many messages may wait for each connection of a pool.
//!
//! Without buffers, a burst on one topic would leave the other connections idle. But a buffered message
//! cannot be paused, and it delays the other bindings. So a buffer takes only as many messages and bytes
//! as the fastest connection has recently sent in one second.

use std::time::Duration;

use bridge_core::Quantity;

/// The buffers of all connections. Times are monotonic.
#[derive(Debug)]
pub(super) struct BufferLevels(Vec<BufferLevel>);

#[derive(Debug, Clone, Default)]
struct BufferLevel {
    waiting: Quantity,
    /// The second in which the connection has last sent a message.
    second: u64,
    /// How many it has sent in the second before, and in that second.
    sent: [Quantity; 2],
}

impl BufferLevels {
    pub(super) fn new(connections: usize) -> Self {
        Self(vec![BufferLevel::default(); connections])
    }

    /// An empty buffer always has room.
    pub(super) fn has_room(&self, index: usize, now: Duration) -> bool {
        let waiting = self.0.get(index).map_or_default(|it| it.waiting);
        let mut rates = self.0.iter().flat_map(|it| it.sent_until(now));
        waiting.entries == 0
            || rates.any(|rate| waiting.entries < rate.entries && waiting.bytes < rate.bytes)
    }

    pub(super) fn added(&mut self, index: usize, bytes: u64) {
        if let Some(level) = self.0.get_mut(index) {
            level.waiting += Quantity { entries: 1, bytes };
        }
    }

    /// `sent_at` is `None` if the message was not sent.
    pub(super) fn removed(&mut self, index: usize, bytes: u64, sent_at: Option<Duration>) {
        let Some(level) = self.0.get_mut(index) else {
            return;
        };
        level.waiting.entries = level.waiting.entries.saturating_sub(1);
        level.waiting.bytes = level.waiting.bytes.saturating_sub(bytes);
        if let Some(now) = sent_at {
            let [previous, mut current] = level.sent_until(now);
            current += Quantity { entries: 1, bytes };
            (level.second, level.sent) = (now.as_secs(), [previous, current]);
        }
    }

    /// The share of the recent messages that the busiest connection has sent, in percent.
    pub(super) fn busiest_percent(&self, now: Duration) -> u64 {
        let sent = self.0.iter().map(|it| {
            it.sent_until(now)
                .iter()
                .map(|sent| sent.entries)
                .sum::<u64>()
        });
        match (sent.clone().max(), sent.sum::<u64>()) {
            (Some(most), all @ 1..) => (most * 100).div_ceil(all),
            _ => 100 / self.0.len().max(1) as u64,
        }
    }

    pub(super) fn total(&self) -> u64 {
        self.0.iter().map(|it| it.waiting.entries).sum()
    }
}

impl BufferLevel {
    /// How many messages were sent in the previous second, and in the current one.
    fn sent_until(&self, now: Duration) -> [Quantity; 2] {
        match (now.as_secs().saturating_sub(self.second), self.sent) {
            (0, sent) => sent,
            (1, [_, previous]) => [previous, Quantity::default()],
            _ => [Quantity::default(); 2],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_small_messages_make_no_room_for_as_many_large_ones() {
        let (mut levels, now) = (BufferLevels::new(2), Duration::from_secs(7));
        for _ in 0..300 {
            levels.added(0, 30);
            levels.removed(0, 30, Some(now));
        }
        levels.added(0, 10_000);
        assert!(!levels.has_room(0, now));
    }

    #[test]
    fn only_messages_that_were_sent_make_a_buffer_larger() {
        let now = Duration::from_secs(7);
        for sent_at in [None, Some(now)] {
            let mut levels = BufferLevels::new(2);
            for _ in 0..10 {
                levels.added(0, 100);
                levels.removed(0, 100, sent_at);
            }
            levels.added(1, 100);
            assert_eq!(levels.has_room(1, now), sent_at.is_some());
        }
    }
}
