//! The executable with other systems than Mosquitto: other brokers, databases, a collector and a browser.
//! The tests of a transport are in its crate, in `crates/plugins`.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a failed unwrap or index fails the test"
)]

mod brokers;
mod page;
mod recipes;
mod replicas;
mod traces;

const PROGRAM: &str = env!("CARGO_BIN_EXE_mqtt-bridge");
