//! The settings of a binding that its policies need.

use std::time::Duration;

use bridge_core::Backoff;

/// The first delay after a refusal for now. Most quotas are counted per second.
const FIRST_OVERLOAD_DELAY: Duration = Duration::from_millis(100);

/// The settings of the policies of one lane.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PolicySettings {
    pub(crate) max_attempts: u32,
    /// `deferred.window`.
    pub(crate) retry_window: Duration,
    /// `deferred.retry_interval`.
    pub(crate) retry_interval: Duration,
    /// Whether all messages go to the same path, topic or stream (I35).
    pub(crate) fixed_address: bool,
    pub(crate) backoff: Backoff,
    /// The random numbers for the delays.
    pub(crate) random: fn() -> u32,
}

impl PolicySettings {
    /// The back-off after this many failures in a row.
    pub(crate) fn delay(&self, failures: u32) -> Duration {
        self.backoff.delay(failures, (self.random)())
    }

    /// The back-off after this many refusals for now in a row.
    pub(crate) fn overload_delay(&self, refusals: u32) -> Duration {
        let shorter = Backoff::try_new(FIRST_OVERLOAD_DELAY, self.backoff.max_delay());
        shorter
            .unwrap_or(self.backoff)
            .delay(refusals, (self.random)())
    }
}
