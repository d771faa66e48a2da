//! Tests that run the binary between real brokers. Each module is a capability of the bridge, and
//! `fixture` starts it for them.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "helpers of tests: failing loudly is what they are for"
)]
#![cfg_attr(
    not(feature = "full"),
    allow(
        dead_code,
        unused_imports,
        reason = "some helpers serve only tests that need a feature"
    )
)]

mod admin;
mod archive;
mod chaos;
mod connections;
#[cfg(feature = "postgres")]
mod containers;
mod dead_letters;
mod defaults;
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
