//! Tests of the whole delivery: a runtime over a real journal, between a test source and test
//! sinks.
//!
//! They run in one thread and in simulated time, which only passes while all tasks wait. So a test
//! that waits for something must sleep: a loop around `yield_now` stops the clock.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test says what it expects by unwrapping it"
)]

mod bounds;
mod catching_up;
mod deferral;
mod delete;
mod drain;
mod expiry;
mod find;
mod fixture;
mod given_up;
mod holding;
mod job;
mod large;
mod lists;
mod live;
mod long_lines;
mod offline;
mod operator;
mod poison;
mod poison_isolation;
mod redrive;
mod replay;
mod retained;
mod schedule;
mod steps;
mod transfer;
mod write_behind;
