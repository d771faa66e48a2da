//! Probes, metrics, alerts, events and the log.

mod alerts;
mod binding_status;
mod events;
mod health_check;
mod log;
mod monitor;
