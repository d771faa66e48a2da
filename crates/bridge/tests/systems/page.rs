//! Tests of the operator's page in a real browser, with a running bridge between real brokers.

mod accessible;
mod counting;
mod desk;
mod fates;
mod keyboard;
mod many_routes;
mod night_call;
mod operate;
mod resend;
mod roles;
mod screenshots;
mod stage;
mod standby;
mod strangers;
mod tail;
mod trouble;
