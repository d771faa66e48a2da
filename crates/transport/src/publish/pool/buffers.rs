//! How many messages may wait for each connection of a pool.
//!
//! Without buffers, a burst on one topic would leave the other connections idle. But a buffered message
//! cannot be paused, and it delays the other bindings. So a buffer takes only as many messages as the
//! fastest connection has recently sent in one second.

use std::time::Duration;

/// The buffers of all connections. Times are monotonic.
#[derive(Debug)]
pub(super) struct BufferLevels(Vec<BufferLevel>);

#[derive(Debug, Clone, Default)]
struct BufferLevel {
    waiting: u64,
    /// The second in which the connection has last sent a message.
    second: u64,
    /// How many it has sent in the second before, and in that second.
    sent: [u64; 2],
}

impl BufferLevels {
    pub(super) fn new(connections: usize) -> Self {
        Self(vec![BufferLevel::default(); connections])
    }

    /// An empty buffer always has room.
    pub(super) fn has_room(&self, index: usize, now: Duration) -> bool {
        let waiting = self.0.get(index).map_or(0, |it| it.waiting);
        let mut rates = self.0.iter().flat_map(|it| it.sent_until(now));
        waiting == 0 || rates.any(|rate| waiting < rate)
    }

    pub(super) fn added(&mut self, index: usize) {
        if let Some(level) = self.0.get_mut(index) {
            level.waiting += 1;
        }
    }

    /// `sent_at` is `None` if the message was not sent.
    pub(super) fn removed(&mut self, index: usize, sent_at: Option<Duration>) {
        let Some(level) = self.0.get_mut(index) else {
            return;
        };
        level.waiting = level.waiting.saturating_sub(1);
        if let Some(now) = sent_at {
            let [previous, current] = level.sent_until(now);
            (level.second, level.sent) = (now.as_secs(), [previous, current + 1]);
        }
    }

    /// The share of the recent messages that the busiest connection has sent, in percent.
    pub(super) fn busiest_percent(&self, now: Duration) -> u64 {
        let sent = self
            .0
            .iter()
            .map(|it| it.sent_until(now).iter().sum::<u64>());
        match (sent.clone().max(), sent.sum::<u64>()) {
            (Some(most), all @ 1..) => (most * 100).div_ceil(all),
            _ => 100 / self.0.len().max(1) as u64,
        }
    }

    pub(super) fn total(&self) -> u64 {
        self.0.iter().map(|it| it.waiting).sum()
    }
}

impl BufferLevel {
    /// How many messages were sent in the previous second, and in the current one.
    const fn sent_until(&self, now: Duration) -> [u64; 2] {
        match (now.as_secs().saturating_sub(self.second), self.sent) {
            (0, sent) => sent,
            (1, [_, previous]) => [previous, 0],
            _ => [0, 0],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_messages_that_were_sent_make_a_buffer_larger() {
        let now = Duration::from_secs(7);
        for sent_at in [None, Some(now)] {
            let mut levels = BufferLevels::new(2);
            for _ in 0..10 {
                levels.added(0);
                levels.removed(0, sent_at);
            }
            levels.added(1);
            assert_eq!(levels.has_room(1, now), sent_at.is_some());
        }
    }
}
