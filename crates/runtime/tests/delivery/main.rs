//! Tests of the whole delivery: a runtime over a real journal, between a test source and test
//! sinks.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test says what it expects by unwrapping it"
)]

mod at_rest;
mod bounds;
mod catching_up;
mod deferral;
mod field_cases;
mod find;
mod fixture;
mod given_up;
mod holding;
mod job;
mod large;
mod lists;
mod live;
mod operator;
mod redrive;
mod replay;
mod retained;
mod schedule;
mod suspicion;
mod suspicion_alone;
mod transfer;
mod winding_down;
mod write_behind;
