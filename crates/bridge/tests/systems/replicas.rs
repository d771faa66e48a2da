//! Replicas that share their queue in PostgreSQL.

mod archive;
mod audit;
mod database;
mod dead_letters;
mod faults;
pub(crate) mod group;
pub(crate) mod one_address;
mod operations;
mod own_volumes;
mod pair;
mod search;
mod step_state;
mod store_change;
mod takeover;
mod unbound_queues;
