//! The memory allocator of the program. This crate has the only unsafe code that the program has of its own:
//! the declaration of one function of mimalloc. For the design see
//! `docs/adr/0043-the-cost-of-a-message-and-of-a-route.md`.

use std::ffi::{c_int, c_long};

pub use mimalloc::MiMalloc;

/// `mi_option_purge_delay` in `mimalloc.h`.
const PURGE_DELAY: c_int = 15;
const PURGE_DELAY_MS: c_long = 50;

// SAFETY: the signature is that in `mimalloc.h`. The function checks the number of the option, and stores
// one number.
unsafe extern "C" {
    safe fn mi_option_set_default(option: c_int, value: c_long);
}

/// Lets mimalloc give free memory back to the kernel after 50 ms, unless `MIMALLOC_PURGE_DELAY` is set.
/// Call this before the program starts a thread.
///
/// By default, mimalloc waits for a second, and often takes new pages for a large message meanwhile. While a queue of
/// large messages drains, that can be twice the memory that is in use (I34).
pub fn release_free_memory_early() {
    mi_option_set_default(PURGE_DELAY, PURGE_DELAY_MS);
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
