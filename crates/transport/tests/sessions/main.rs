//! Sessions against real and scripted brokers.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "the code of tests, their helpers and scripts too: failing loudly is what it is for"
)]

mod acknowledgements;
mod broker_overrides;
mod common;
mod connectivity;
mod crossing;
mod denied_then_allowed;
mod drain;
mod drop_counter;
mod endings;
mod exclusive;
mod half_open;
mod hostile;
mod limits;
mod logs;
mod many_refusals;
mod order;
mod progress;
mod reason_codes;
mod recovery;
mod redeliveries;
mod resuming;
mod shutdown;
mod silent_peers;
mod stale_subscriptions;
mod status;
mod subscriptions;
mod takeovers;
mod tls_and_websocket;
mod two_way;
mod unanswered;
mod version_311;
