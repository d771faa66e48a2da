//! How long the next answer can take on a narrow line that works. No I/O.
//!
//! A server answers a batch only when it has all of it, and buffers on the way hide how far it has come.

use std::time::Duration;

use tokio::time::Instant;

/// The narrowest line that is expected: 64 kbit/s.
const BYTES_PER_SECOND: u64 = 8_000;
/// Calls that begin within this time share the line. Later ones do not count, because new messages would
/// otherwise excuse a silent server for ever.
const TOGETHER: Duration = Duration::from_secs(1);

/// The bytes in the running calls of a session.
#[derive(Debug, Default)]
pub(super) struct Transfer {
    running: u64,
    /// Since when an answer is due, and the bytes that may have to pass before it.
    awaited: Option<(Instant, u64)>,
}

impl Transfer {
    pub(super) fn call_begins(&mut self, bytes: u64, now: Instant) {
        self.running += bytes;
        let (since, awaited) = self.awaited.get_or_insert((now, 0));
        if now < *since + TOGETHER {
            *awaited = self.running;
        }
    }

    pub(super) fn call_ends(&mut self, bytes: u64, now: Instant) {
        self.running = self.running.saturating_sub(bytes);
        self.awaited = (self.running > 0).then_some((now, self.running));
    }

    /// See [`Sink::transfer_time`](bridge_core::Sink::transfer_time).
    pub(super) fn time(&self) -> Duration {
        let bytes = self.awaited.map_or(0, |(_, bytes)| bytes);
        Duration::from_millis(bytes / (BYTES_PER_SECOND / 1_000))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i32_calls_that_begin_while_the_server_is_silent_give_it_no_more_time() {
        let (mut transfer, began) = (Transfer::default(), Instant::now());
        for second in [0, 0, 1, 2] {
            transfer.call_begins(8_000, began + Duration::from_secs(second));
        }
        assert_eq!(transfer.time(), Duration::from_secs(2));
        let times = [(); 4].map(|()| {
            transfer.call_ends(8_000, began + Duration::from_secs(3));
            transfer.time().as_secs()
        });
        assert_eq!(times, [3, 2, 1, 0]);
    }
}
