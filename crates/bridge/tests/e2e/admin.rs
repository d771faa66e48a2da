//! The admin API, and the commands that ask a running bridge.

mod api;
mod audit;
mod commands;
mod configuration;
mod find;
mod guides;
#[cfg(feature = "redis")]
mod reconnect;
mod secrets;
mod security;
mod socket;
mod waiting_messages;
