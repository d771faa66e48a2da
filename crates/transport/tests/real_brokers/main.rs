//! Sessions against real brokers, on real sockets.
//!
//! These tests show that the parts fit together. They wait for conditions, and never for a fixed
//! time. Rules about time are proved in `sessions`.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "the code of tests, their helpers and scripts too: failing loudly is what it is for"
)]

#[path = "../shared/common.rs"]
mod common;
#[path = "../shared/connectivity.rs"]
mod connectivity;
#[path = "../shared/lines.rs"]
#[expect(dead_code, reason = "only `sessions` looks at the levels")]
mod lines;

mod acknowledgements;
mod crossing;
mod denied_then_allowed;
mod disconnect;
mod drain;
mod drop_counter;
mod exclusive;
mod failover;
mod layers;
mod order;
mod recovery;
mod redeliveries;
mod resuming;
mod rotation;
mod stale_subscriptions;
mod status;
mod takeovers;
mod two_way;
mod version_311;
mod world;
