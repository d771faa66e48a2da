//! Notices a world that never ends.
//!
//! The limits are in CPU time. On a busy machine, a healthy world can need any amount of real time.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// A world that uses more CPU time is in an endless loop. The longest ones need a tenth of it.
const CPU_LIMIT: Duration = Duration::from_secs(if cfg!(debug_assertions) { 600 } else { 60 });
/// How often the CPU time is checked.
const INTERVAL: Duration = Duration::from_secs(10);
/// A world never waits for the machine. So it is in a deadlock if it gets less CPU time than
/// [`LEAST_PROGRESS`] during this many checks, for which the process did get the CPU.
const CHECKS: u32 = 18;
const LEAST_PROGRESS: Duration = Duration::from_millis(10);

/// Why a world has no result.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoResult {
    #[error("the world has panicked")]
    Panicked,
    #[error("the world did not end within {CPU_LIMIT:?} of CPU time")]
    EndlessLoop,
    #[error("the world is in a deadlock: it has not ended, and uses no CPU time")]
    Deadlock,
}

/// Waits for the result of the only world of this process.
pub(crate) fn wait_for<T>(result: &Receiver<T>) -> Result<T, NoResult> {
    loop {
        let before = cpu_time();
        for _ in 0..CHECKS {
            match result.recv_timeout(INTERVAL) {
                Ok(result) => return Ok(result),
                Err(RecvTimeoutError::Disconnected) => return Err(NoResult::Panicked),
                Err(_) if cpu_time() > CPU_LIMIT => return Err(NoResult::EndlessLoop),
                Err(RecvTimeoutError::Timeout) => {}
            }
        }
        if cpu_time() < before + LEAST_PROGRESS {
            return Err(NoResult::Deadlock);
        }
    }
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}
