//! The executable with other systems than Mosquitto: other brokers, databases, HTTP servers and a browser.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a failed unwrap or index fails the test"
)]

mod brokers;
mod page;
#[cfg(feature = "http")]
mod recipes;
mod replicas;
#[cfg(feature = "otlp")]
mod traces;
#[cfg(all(feature = "http", feature = "redis"))]
mod transports;
