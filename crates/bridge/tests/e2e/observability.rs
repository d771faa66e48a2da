//! Probes, metrics, alerts, events and the log.

#[cfg(feature = "full")]
mod alerts;
mod binding_status;
mod events;
mod health_check;
mod log;
mod monitor;
mod timeline;
