//! Tests that run the binary between real brokers.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "helpers of tests: failing loudly is what they are for"
)]

mod admin;
mod admin_cli;
mod alerts;
mod archive;
mod bounds;
mod brokers;
mod bundles;
mod certificates;
mod chaos;
mod clouds;
mod collision;
mod containers;
mod content;
mod denied_filters;
mod disk;
mod durable_steps;
mod erase;
mod events;
mod exclusive;
mod fan_out;
mod full;
mod growth;
mod health;
mod hostile;
mod import;
mod invariants;
mod judged;
mod leave;
mod log;
mod long_line;
mod many_routes;
mod mapping;
mod memory;
mod monitor;
mod one_connection;
mod policy;
mod reach;
mod redrive;
mod refused;
mod refused_head;
mod releases;
mod reload;
mod restart;
mod retained;
mod scale_out;
mod second_chance;
mod setup;
mod shutdown;
mod socket;
mod sources;
mod steps;
mod suspicion;
mod told;
mod two_way;
mod unbound;
mod verdicts;
mod views;
