//! The memory allocator of the program. This crate has the only unsafe code that the program has of its own:
//! the declarations of two functions of mimalloc. For the design see
//! `docs/adr/0043-the-cost-of-a-message-and-of-a-route.md`.

use std::cell::Cell;
use std::ffi::{c_int, c_long};
use std::time::{Duration, Instant};

pub use mimalloc::MiMalloc;

/// `mi_option_purge_delay` in `mimalloc.h`.
const PURGE_DELAY: c_int = 15;
const PURGE_DELAY_MS: c_long = 50;
const COLLECT_INTERVAL: Duration = Duration::from_secs(1);

// SAFETY: the signatures are those in `mimalloc.h`. The first function checks the number of the option, and
// stores one number. The second one touches only memory that is free, and any thread may call it.
unsafe extern "C" {
    safe fn mi_option_set_default(option: c_int, value: c_long);
    safe fn mi_collect(force: bool);
}

/// Lets mimalloc give free memory back to the kernel after 50 ms, unless `MIMALLOC_PURGE_DELAY` is set.
/// Call this before the program starts a thread.
///
/// By default, mimalloc waits for a second, and often takes new pages for a large message meanwhile. While a queue of
/// large messages drains, that can be twice the memory that is in use (I34).
pub fn release_free_memory_early() {
    mi_option_set_default(PURGE_DELAY, PURGE_DELAY_MS);
}

/// Gives free memory back to the kernel, at most once a second in each thread. Call this before a thread
/// waits for work.
///
/// mimalloc has no thread of its own, and returns memory only while it is used. So a process that is idle
/// after a burst would keep the memory of that burst.
pub fn release_free_memory() {
    thread_local! {
        static LATEST: Cell<Option<Instant>> = const { Cell::new(None) };
    }
    if LATEST
        .get()
        .is_none_or(|at| at.elapsed() >= COLLECT_INTERVAL)
    {
        mi_collect(true);
        LATEST.set(Some(Instant::now()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    // SAFETY: as above.
    unsafe extern "C" {
        safe fn mi_option_get(option: c_int) -> c_long;
    }

    /// The default shows that the number still belongs to this option after an update of mimalloc.
    #[test]
    fn the_delay_is_shortened_from_its_default_of_a_second() {
        assert_eq!(mi_option_get(PURGE_DELAY), 1_000);
        release_free_memory_early();
        assert_eq!(mi_option_get(PURGE_DELAY), PURGE_DELAY_MS);
    }
}
