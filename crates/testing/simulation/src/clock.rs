//! The simulated clocks of a world.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bridge_core::{Clock, ClockHistory, Timestamp};
use bridge_testkit::SeededRng;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

/// The first time of the wall clock: a date in December 2026.
pub(crate) const BEGINNING: Timestamp = Timestamp::from_millis(1_797_000_000_000);

/// A monotonic clock that follows the virtual time, and a wall clock that can jump.
#[derive(Debug)]
pub struct SimClock {
    begun: Instant,
    /// How many milliseconds the wall clock is ahead of the virtual time.
    ahead: AtomicI64,
}

impl SimClock {
    /// Clocks that start now.
    pub fn new() -> Self {
        Self {
            begun: Instant::now(),
            ahead: AtomicI64::new(0),
        }
    }

    /// Sets the wall clock forward or back.
    pub fn jump(&self, seconds: i64) {
        self.ahead.fetch_add(seconds * 1000, Ordering::Relaxed);
    }
}

impl Default for SimClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for SimClock {
    fn wall(&self) -> Timestamp {
        let now = BEGINNING.after(self.begun.elapsed()).as_millis();
        Timestamp::from_millis(now.saturating_add_signed(self.ahead.load(Ordering::Relaxed)))
    }

    fn monotonic(&self) -> Duration {
        self.begun.elapsed()
    }
}

/// The clocks of one process. While the process is halted, time passes but its tasks do not run.
#[derive(Debug)]
pub struct ProcessClock {
    clock: Arc<SimClock>,
    /// The tasks that were woken while the process was halted; `None` if it runs.
    halted: Mutex<Option<Vec<Waker>>>,
    /// How many milliseconds the monotonic clock is behind.
    behind: AtomicU64,
    history: ClockHistory,
    /// When its machine was started.
    booted: Instant,
}

impl ProcessClock {
    /// The clocks of a running process on a machine that has `booted`. It continues the `history` of the process
    /// before it.
    pub fn new(clock: Arc<SimClock>, booted: Instant, history: &ClockHistory) -> Self {
        let (saved, _) = history.serialize_if_changed(None).unwrap();
        let history = ClockHistory::resume(&saved, Some(&format!("{booted:?}")));
        Self {
            history: history.unwrap(),
            booted,
            clock,
            halted: Mutex::new(None),
            behind: AtomicU64::new(0),
        }
    }

    fn halted(&self) -> MutexGuard<'_, Option<Vec<Waker>>> {
        self.halted.lock()
    }

    /// Whether the process is halted.
    pub fn is_halted(&self) -> bool {
        self.halted().is_some()
    }

    /// Halts the process.
    pub fn halt(&self) {
        self.halted().get_or_insert_default();
    }

    /// Hides a time from the monotonic clock of the process.
    pub fn hide(&self, time: Duration) {
        let millis = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        self.behind.fetch_add(millis, Ordering::Relaxed);
    }

    /// Continues the process. All missed wake-ups happen now, in random order.
    pub fn go_on(&self, chance: &mut SeededRng) {
        let mut tasks = self.halted().take().unwrap_or_default();
        while !tasks.is_empty() {
            let next = usize::try_from(chance.below(tasks.len() as u64)).unwrap_or(0);
            tasks.swap_remove(next).wake();
        }
    }
}

impl Clock for ProcessClock {
    fn wall(&self) -> Timestamp {
        self.clock.wall()
    }

    fn monotonic(&self) -> Duration {
        let behind = Duration::from_millis(self.behind.load(Ordering::Relaxed));
        self.clock.monotonic().saturating_sub(behind)
    }

    fn history(&self) -> &ClockHistory {
        let read = || (self.wall(), self.booted.elapsed());
        // The same world gets the same ids.
        let period = || self.clock.monotonic().as_millis() % u128::from(u32::MAX);
        (self.history).observe(read, || period().try_into().unwrap());
        &self.history
    }

    fn poll_running(&self, cx: &mut Context<'_>) -> Poll<()> {
        match &mut *self.halted() {
            Some(tasks) => {
                tasks.push(cx.waker().clone());
                Poll::Pending
            }
            None => Poll::Ready(()),
        }
    }
}
