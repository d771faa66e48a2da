//! The one estimate of how many messages a source sends without an acknowledgement.

use std::time::Duration;

use bridge_core::SourceWindow;

/// An observed count is used for one or two of these periods. It has to expire, because a window
/// can shrink with a new connection, and Mosquitto sometimes sends more than its window.
const PERIOD: Duration = Duration::from_secs(1);
/// The smallest default window of a broker (RabbitMQ). A higher count is not trusted, because the
/// broker may have sent more than its window.
const MAX_TRUSTED: u64 = 10;

/// The most unacknowledged messages that the source has recently had. Times are monotonic.
#[derive(Debug, Default)]
pub(super) struct WindowEstimate {
    pub(super) source: SourceWindow,
    /// The highest counts of the previous period and of this one.
    peaks: (u64, u64),
    period_began: Duration,
}

impl WindowEstimate {
    pub(super) fn observe(&mut self, source: SourceWindow, now: Duration) {
        let age = now.saturating_sub(self.period_began);
        if age >= 2 * PERIOD {
            (self.peaks, self.period_began) = ((0, 0), now);
        } else if age >= PERIOD {
            (self.peaks, self.period_began) = ((self.peaks.1, 0), self.period_began + PERIOD);
        }
        (self.source, self.peaks.1) = (source, self.peaks.1.max(source.in_use));
    }

    pub(super) fn messages(&self) -> u64 {
        if self.source.is_declared {
            return self.source.messages;
        }
        self.peaks.0.max(self.peaks.1)
    }

    /// With this many unacknowledged messages, the source may have to wait.
    pub(super) fn full_at(&self) -> u64 {
        if self.source.is_declared {
            return self.messages().div_ceil(2);
        }
        self.messages().clamp(1, MAX_TRUSTED)
    }

    /// How many bytes may wait. The other half is for the messages that arrive during the write.
    pub(super) const fn max_delayed_bytes(&self) -> u64 {
        self.source.bytes / 2
    }
}
