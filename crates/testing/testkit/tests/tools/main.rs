//! The tools do what the other tests rely on.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a failed unwrap or index fails the test"
)]

mod browser;
mod client;
mod listeners;
mod mosquitto;
mod process;
mod proxy;
mod scripted;
