//! What an operator asks for, with a runtime over a real journal, between a test source and test sinks.
//!
//! Most tests run in one thread and in simulated time, which only passes while all tasks wait. So a
//! test that waits for something must sleep: a loop around `yield_now` stops the clock.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test says what it expects by unwrapping it"
)]

mod bindings;
mod controlled;
mod delete;
mod find;
mod job;
mod large;
mod lists;
mod offline;
mod redrive;
mod steps;
mod transfer;
