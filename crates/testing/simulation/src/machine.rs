//! Replaces the random numbers and the clocks of the machine. The random numbers of a world come
//! from its seed, and its clocks follow the virtual time of tokio.
//!
//! `rand` and the hash maps of the standard library ask the C library for random numbers, and
//! `std::time::Instant` asks it for the time. The two functions here replace those of the C library
//! in the whole program. In the thread of a world they use the seed, and in every other thread they
//! ask the kernel. So a seed can be repeated exactly.
#![allow(
    unsafe_code,
    reason = "the two functions have the signatures of the C library"
)]

use std::cell::{Cell, RefCell};
use std::mem::MaybeUninit;
use std::time::Duration;

use bridge_testkit::SeededRng;
use rustix::rand::GetRandomFlags;
use rustix::time::{ClockId, Timespec};
use tokio::time::Instant;

/// The first time of the clocks in a world: a date in December 2026.
const BEGINNING: Duration = Duration::from_secs(1_797_000_000);

thread_local! {
    static CHANCE: RefCell<Option<SeededRng>> = const { RefCell::new(None) };
    /// When the clocks of this thread began to follow the virtual time.
    static BEGUN: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// From now on, random numbers in this thread come from `seed`.
pub fn seed(seed: u64) {
    CHANCE.set(Some(SeededRng::new(seed)));
}

/// From now on, the clocks of this thread follow the virtual time. Call this within the tokio
/// runtime.
pub fn follow_virtual_time() {
    let now = Instant::now();
    BEGUN.set(Some(now));
}

/// Replaces `getrandom` of the C library.
///
/// # Safety
/// `buffer` must be valid for writes of `length` bytes, as the C library requires.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut MaybeUninit<u8>, length: usize, flags: u32) -> isize {
    if length == 0 {
        return 0;
    }
    // SAFETY: the caller guarantees that the buffer has this length.
    let buffer = unsafe { std::slice::from_raw_parts_mut(buffer, length) };
    let simulated = CHANCE.with_borrow_mut(|chance| {
        let chance = chance.as_mut()?;
        for byte in &mut *buffer {
            byte.write(chance.below(256).to_le_bytes()[0]);
        }
        Some(length)
    });
    let filled = simulated.map_or_else(
        || {
            let flags = GetRandomFlags::from_bits_retain(flags);
            rustix::rand::getrandom(buffer, flags).map(|(filled, _)| filled.len())
        },
        Ok,
    );
    // This sets no error number. A caller that gets -1 uses another source or fails.
    filled.map_or(-1, |filled| isize::try_from(filled).unwrap_or(isize::MAX))
}

/// Replaces `clock_gettime` of the C library.
///
/// # Safety
/// `time` must be valid for a write, as the C library requires.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: i32, time: *mut Timespec) -> i32 {
    // `take` prevents endless recursion: outside the runtime, tokio asks the clock of the machine,
    // which is this function.
    let passed = BEGUN.take().map(|begun| {
        let passed = begun.elapsed();
        BEGUN.set(Some(begun));
        BEGINNING + passed
    });
    let now = match (passed, clock) {
        (Some(passed), _) => Timespec::try_from(passed).unwrap_or(Timespec {
            tv_sec: i64::MAX,
            tv_nsec: 0,
        }),
        (None, 0 | 5) => rustix::time::clock_gettime(ClockId::Realtime),
        (None, 2) => rustix::time::clock_gettime(ClockId::ProcessCPUTime),
        (None, 3) => rustix::time::clock_gettime(ClockId::ThreadCPUTime),
        (None, 7) => rustix::time::clock_gettime(ClockId::Boottime),
        (None, _) => rustix::time::clock_gettime(ClockId::Monotonic),
    };
    // SAFETY: the caller guarantees that `time` can be written.
    unsafe { time.write(now) };
    0
}
