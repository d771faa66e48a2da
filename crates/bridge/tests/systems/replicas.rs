//! Replicas that share their queue in PostgreSQL.

mod archive;
mod audit;
mod database;
mod faults;
mod finding;
pub(crate) mod group;
mod letters;
mod pair;
mod step_state;
mod store_change;
mod takeover;
mod unbound;
mod whole;
