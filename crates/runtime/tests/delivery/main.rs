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
mod drain;
mod eviction;
mod expiry;
mod given_up;
mod holding;
mod live;
mod long_lines;
mod newest;
mod poison;
mod poison_isolation;
mod qos_0;
mod queue_path;
mod retained;
mod schedule;
mod slow_lines;
mod steps;
mod unrouted;
mod write_behind;
