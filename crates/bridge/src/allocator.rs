//! The memory allocator of the program, and when it returns memory to the kernel.

use std::cell::Cell;
use std::ffi::c_long;
use std::time::{Duration, Instant};

use bridge_core::MemoryBudget;
use mimalloc::MiMalloc;
use mimalloc::sys::mi_option_purge_delay;

/// Each message needs about twenty allocations. The allocator of musl, which the packages would
/// have, takes one lock for all threads.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

const PURGE_DELAY_MS: c_long = 50;
const SMALL_BUDGET: u64 = 128 << 20;
const COLLECT_INTERVAL: Duration = Duration::from_secs(1);

/// Lets mimalloc give free memory back to the kernel after 50 ms, unless `MIMALLOC_PURGE_DELAY` is set.
/// Call this before the program starts a thread.
///
/// By default, mimalloc waits for a second, and often takes new pages for a large message meanwhile. While a queue of
/// large messages drains, that can be twice the memory that is in use (I34).
pub(crate) fn release_free_memory_early() {
    set_purge_delay(PURGE_DELAY_MS);
}

/// With a small `budget`, lets mimalloc give free memory back at once. Call this before the service starts.
///
/// During a fetch of many retained messages, even a short delay keeps about 15 MiB of free pages (I34).
pub(crate) fn fit_to(budget: MemoryBudget) {
    if budget.bytes() < SMALL_BUDGET {
        set_purge_delay(0);
    }
}

fn set_purge_delay(millis: c_long) {
    if std::env::var_os("MIMALLOC_PURGE_DELAY").is_none() {
        mimalloc::option_set(mi_option_purge_delay, millis);
    }
}

/// Gives free memory back to the kernel, at most once a second in each thread. Call this before a thread
/// waits for work.
///
/// mimalloc has no thread of its own, and returns memory only while it is used. So a process that is idle
/// after a burst would keep the memory of that burst.
pub(crate) fn release_free_memory() {
    thread_local! {
        static LATEST: Cell<Option<Instant>> = const { Cell::new(None) };
    }
    if LATEST
        .get()
        .is_none_or(|at| at.elapsed() >= COLLECT_INTERVAL)
    {
        mimalloc::collect(true);
        LATEST.set(Some(Instant::now()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_is_shortened_from_its_default_of_a_second() {
        assert_eq!(mimalloc::option_get(mi_option_purge_delay), 1_000);
        release_free_memory_early();
        assert_eq!(mimalloc::option_get(mi_option_purge_delay), PURGE_DELAY_MS);
        for (budget, delay) in [(SMALL_BUDGET, PURGE_DELAY_MS), (MemoryBudget::MIN, 0)] {
            fit_to(MemoryBudget::new(budget));
            assert_eq!(mimalloc::option_get(mi_option_purge_delay), delay);
        }
    }
}
