//! The steps through the contract `Step`, as the runtime calls them.

#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing)]

mod chain;
mod expressions;
mod hostile;
mod jq;
mod meters;
mod sample;
mod state;
mod tables;
