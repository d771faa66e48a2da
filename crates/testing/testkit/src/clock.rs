//! A clock for tests in simulated time.

use std::time::Duration;

use bridge_core::{Clock, Timestamp};
use tokio::time::Instant;

/// The time of Tokio's timers. With `start_paused`, it only advances when all tasks wait.
#[derive(Debug)]
pub struct TokioClock(Instant);

impl TokioClock {
    /// The wall time at which each of these clocks starts.
    pub const START: Timestamp = Timestamp::from_millis(1_764_486_000_000);

    /// A clock that starts now.
    pub fn new() -> Self {
        Self(Instant::now())
    }
}

impl Default for TokioClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for TokioClock {
    fn wall(&self) -> Timestamp {
        Self::START.after(self.0.elapsed())
    }

    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }
}
