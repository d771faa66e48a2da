//! Bounds the time, the memory and the stack that one message can take.
//!
//! Work is paid with fuel before it is done. One unit pays for about 10 ns, or for about 10 bytes of
//! new memory. Fuel is counted, not measured, so a busy machine does not change a result.
//!
//! jaq cannot be interrupted, and an expression could catch an error with `try`. So [`stop`] unwinds
//! the stack up to [`run`]. It does not call the panic hook.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use bridge_core::{Payload, StepError, StepInput};

use crate::failure::{Failure, MAX_BYTES};

#[cfg(not(panic = "unwind"))]
compile_error!("the steps stop an expression by unwinding: build with `panic = \"unwind\"`");

/// The fuel for one call of [`run`], and how much more each byte of its payload gives. This bounds the memory
/// that is in use at a time. All calls for one message also share its [`bridge_core::work_budget`].
const FUEL: u64 = 2_000_000;
const FUEL_PER_BYTE: u64 = 4;
/// The fuel for the memory and the bookkeeping of each new message.
const FUEL_PER_PART: usize = 200;
/// The stack that an expression may take. Threads of Rust and of tokio have 2 MiB.
const MAX_STACK: usize = 512 * 1024;
/// The stack that the usual expressions stay within. Frames are larger without optimization.
const SHALLOW_STACK: usize = if cfg!(debug_assertions) {
    64 * 1024
} else {
    8 * 1024
};

thread_local! {
    // These are thread-local, because jaq's operators have no argument through which to pass them.
    static FUEL_LEFT: Cell<u64> = const { Cell::new(0) };
    static STACK_START: Cell<usize> = const { Cell::new(0) };
    static PAYLOAD: RefCell<Option<Payload>> = const { RefCell::new(None) };
}

/// Does `work` with the fuel that the message has left. The other functions of this module may only be
/// called inside of `work`.
pub(crate) fn run<T>(
    input: &StepInput<'_>,
    work: impl FnOnce() -> Result<T, Failure>,
) -> Result<T, StepError> {
    run_with_failure(input, work).map_err(StepError::new)
}

/// Like [`run`], for a caller that tells failures apart.
pub(crate) fn run_with_failure<T>(
    input: &StepInput<'_>,
    work: impl FnOnce() -> Result<T, Failure>,
) -> Result<T, Failure> {
    let most = FUEL + FUEL_PER_BYTE * input.payload.bytes().len().min(MAX_BYTES) as u64;
    let fuel = input.work_left.get().min(most);
    FUEL_LEFT.set(fuel);
    STACK_START.set(stack_address());
    PAYLOAD.set(Some(input.payload.clone()));
    let result = catch_unwind(AssertUnwindSafe(work));
    PAYLOAD.take();
    input
        .work_left
        .update(|left| left - (fuel - FUEL_LEFT.get()));
    result.unwrap_or_else(|cause| match cause.downcast() {
        Ok(failure) => Err(*failure),
        Err(panic) => resume_unwind(panic),
    })
}

/// The payload of the message that [`run`] works on.
pub(crate) fn payload() -> Option<Payload> {
    PAYLOAD.with_borrow(Clone::clone)
}

/// Ends [`run`] with this failure.
#[cold]
pub(crate) fn stop(failure: Failure) -> ! {
    resume_unwind(Box::new(failure))
}

/// Takes fuel, or stops.
#[inline]
pub(crate) fn charge(units: usize) {
    match FUEL_LEFT.get().checked_sub(units as u64) {
        Some(left) => FUEL_LEFT.set(left),
        None => stop(Failure::OutOfFuel),
    }
}

/// Pays for reading or copying `bytes` bytes once.
#[inline]
pub(crate) fn charge_bytes(bytes: usize) {
    charge(1 + bytes / 4);
}

/// Pays for a new message with this many bytes.
pub(crate) fn charge_part(bytes: usize) {
    charge(FUEL_PER_PART + bytes / 4);
}

/// Takes fuel at a place that jaq can reach by recursion.
#[inline]
pub(crate) fn charge_nested(units: usize) {
    if stack_used() > MAX_STACK {
        stop(Failure::OutOfStack);
    }
    charge(units);
}

/// Pays for an item of `.[]` or `..`, which returns through each iterator on the stack.
pub(crate) fn charge_item() {
    charge_nested(3 + stack_used().saturating_sub(SHALLOW_STACK / 4) / (SHALLOW_STACK / 128));
}

#[inline]
fn stack_used() -> usize {
    STACK_START.get().abs_diff(stack_address())
}

#[inline]
fn stack_address() -> usize {
    let marker = 0_u8;
    std::ptr::from_ref(&marker).addr()
}
