//! The steps through the contract `Step`, as the runtime calls them.

#![allow(clippy::unwrap_used, clippy::panic)]

mod chain;
mod expressions;
mod hostile;
mod state;
