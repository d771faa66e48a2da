//! Tests that run the binary between real brokers.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "helpers of tests: failing loudly is what they are for"
)]

mod admin;
mod archive;
mod chaos;
mod connections;
mod containers;
mod dead_letters;
mod delivery;
mod fixture;
mod migration;
mod observability;
mod refusals;
mod reload;
mod replicas;
mod resources;
mod retained;
mod steps;
mod two_way;
