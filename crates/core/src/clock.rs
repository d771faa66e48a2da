//! Clocks that are passed in, so that tests of code that depends on time do not have to wait.

mod history;
mod jumps;

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};

pub use self::history::{ArrivalTime, ClockHistory, ClockRepair};
pub use self::jumps::ClockJumps;
use crate::Timestamp;

/// A source of time.
pub trait Clock: Send + Sync + fmt::Debug + 'static {
    /// The wall clock, for times that are stored or shown.
    fn wall(&self) -> Timestamp;
    /// The time since an arbitrary start. It never goes backwards; use it for pacing and deadlines.
    fn monotonic(&self) -> Duration;

    /// The history of the wall clock up to this moment, also that from before this process. It is empty if
    /// this clock records none. Each call looks at the clock, so it notices a jump that has just happened.
    fn history(&self) -> &ClockHistory {
        static NONE: ClockHistory = ClockHistory::NONE;
        &NONE
    }

    /// Pending while a simulation halts the process that uses this clock; the task is woken when
    /// the process continues. A real clock is always ready.
    fn poll_running(&self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

/// Wraps `work` so that it pauses while a simulation halts the process that uses `clock`.
///
/// All results have one type, so tokio's code for a task is compiled once and not for each caller.
pub fn process_task<'a, T: 'a>(
    clock: Arc<dyn Clock>,
    work: impl Future<Output = T> + Send + 'a,
) -> Pin<Box<dyn Future<Output = T> + Send + 'a>> {
    let mut work = Box::pin(work);
    Box::pin(poll_fn(move |cx| {
        ready!(clock.poll_running(cx));
        work.as_mut().poll(cx)
    }))
}

/// The machine's own clocks.
///
/// On Linux the monotonic clock continues while the machine sleeps (`CLOCK_BOOTTIME`), unlike
/// [`std::time::Instant`]. A lease expires for the other replicas during that time, and its holder
/// has to know this when it wakes up. The timers of the runtime do stop while the machine sleeps,
/// so a deadline may be noticed late, but it is noticed.
#[derive(Debug, Clone, Copy)]
pub struct SystemClock {
    start: Duration,
}

impl SystemClock {
    /// A clock whose monotonic time begins now.
    pub fn new() -> Self {
        Self {
            start: since_boot(),
        }
    }

    /// The time since the machine was started.
    pub fn uptime() -> Duration {
        since_boot()
    }
}

impl Default for SystemClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for SystemClock {
    #[expect(
        clippy::disallowed_methods,
        reason = "the one place where the wall clock is read"
    )]
    fn wall(&self) -> Timestamp {
        let since = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        Timestamp::default().after(since)
    }

    fn monotonic(&self) -> Duration {
        since_boot().saturating_sub(self.start)
    }
}

fn since_boot() -> Duration {
    #[cfg(any(target_os = "linux", target_os = "android"))]
    let clock = ClockId::Boottime;
    #[cfg(not(any(target_os = "linux", target_os = "android")))]
    let clock = ClockId::Monotonic;
    // Both clocks count up from zero, in seconds and a fraction below one.
    Duration::try_from(clock_gettime(clock)).unwrap_or_default()
}

/// A clock that only moves when a test moves it. Wall time and monotonic time can be moved
/// separately.
#[derive(Debug)]
pub struct ManualClock(Mutex<(Timestamp, Duration)>);

impl ManualClock {
    /// A clock whose wall time is `start` and whose monotonic time is zero.
    pub fn new(start: Timestamp) -> Self {
        Self(Mutex::new((start, Duration::ZERO)))
    }

    fn with<T>(&self, act: impl FnOnce(&mut (Timestamp, Duration)) -> T) -> T {
        act(&mut self.0.lock())
    }

    /// Lets `by` pass on both clocks.
    pub fn advance(&self, by: Duration) {
        self.with(|(wall, monotonic)| {
            *wall = wall.after(by);
            *monotonic += by;
        });
    }

    /// Sets the wall clock alone, as an administrator or NTP does.
    pub fn set_wall(&self, to: Timestamp) {
        self.with(|(wall, _)| *wall = to);
    }
}

impl Clock for ManualClock {
    fn wall(&self) -> Timestamp {
        self.with(|(wall, _)| *wall)
    }

    fn monotonic(&self) -> Duration {
        self.with(|(_, monotonic)| *monotonic)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wall_clock_set_back_never_makes_a_negative_age() {
        let clock = ManualClock::new(Timestamp::from_millis(10_000));
        let then = clock.wall();
        clock.advance(Duration::from_secs(3));
        assert_eq!(clock.wall().since(then), Duration::from_secs(3));
        clock.set_wall(Timestamp::from_millis(1));
        assert_eq!(clock.wall().since(then), Duration::ZERO);
        assert_eq!(clock.monotonic(), Duration::from_secs(3));
    }
}
