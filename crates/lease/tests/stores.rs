//! Tests of the stores for leases: the common contract, and the particular behaviour of each store.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "test code should fail loudly"
)]

#[cfg(feature = "kubernetes")]
#[path = "stores/api_server.rs"]
mod api_server;
#[path = "stores/contract.rs"]
mod contract;
#[path = "stores/file.rs"]
mod file;
#[path = "stores/postgres.rs"]
mod postgres;
#[path = "stores/processes.rs"]
mod processes;
#[path = "stores/rivals.rs"]
mod rivals;
