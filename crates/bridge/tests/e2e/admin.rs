//! The admin API, and the commands that ask a running bridge.

pub(crate) mod api;
mod audit;
mod commands;
mod find;
mod reconnect;
mod security;
pub(crate) mod site;
mod socket;
mod waiting_messages;
