//! Tests of the operator's page in a real browser, with a running bridge between real brokers.

mod accessibility;
mod connection;
mod counts;
mod driver;
mod escaping;
mod fixture;
mod keyboard;
mod many_routes;
mod night;
mod operations;
mod redrive;
mod replicas;
mod resend;
mod roles;
mod screenshots;
mod search;
mod tail;
