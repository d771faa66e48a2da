//! Replicas that share their queue in PostgreSQL.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "helpers of tests: failing loudly is what they are for"
)]

mod audit;
mod database;
mod faults;
mod finding;
mod group;
mod letters;
mod moving;
mod pair;
mod takeover;
mod unbound;
mod whole;
