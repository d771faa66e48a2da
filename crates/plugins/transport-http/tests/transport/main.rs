//! The executable with HTTP servers and clients.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a failed unwrap or index fails the test"
)]

mod http;
mod http_load;
mod http_timeouts;
mod webhooks;
