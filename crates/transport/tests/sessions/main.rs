//! Sessions against scripted brokers, in simulated time and on connections in memory.
//!
//! Every test has `start_paused`, so a timeout costs nothing and the load of the machine changes
//! nothing. Only the jitter of the delays is random. No test may open a real socket, because the
//! clock does not wait for one: such tests are in `real_brokers`.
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
mod lines;

mod acknowledgements;
mod broker_overrides;
mod drain;
mod drop_counter;
mod endings;
mod exclusive;
mod failover;
mod half_open;
mod hostile;
mod limits;
mod logs;
mod many_refusals;
mod progress;
mod reason_codes;
mod recovery;
mod redeliveries;
mod rotation;
mod shutdown;
mod silent_peers;
mod slow_lines;
mod stale_subscriptions;
mod status;
mod subscriptions;
mod takeovers;
mod tls_and_websocket;
mod two_way;
mod unanswered;
mod version_311;
mod world;
