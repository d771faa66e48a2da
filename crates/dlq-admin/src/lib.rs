//! The bridge over HTTP: the admin API and the web page, which need a login, and the monitor with
//! probes and metrics, which needs none.
//!
//! This crate shows state and passes on commands; it decides nothing about a message. It reaches a
//! running bridge through [`bridge_runtime`] and through an implementation of [`ManagedBridge`]. It
//! never reads a configuration file, opens a store or uses MQTT.
//!
//! ```text
//!   TcpListener ─► listener   a limited number of connections with deadlines, with or without TLS
//!                     ├─► monitor   liveness, readiness and metrics: no secrets, no login
//!                     └─► guard   security headers, login, stopping, panics
//!                           ├─► page   files, which use the API like any other client
//!                           └─► api    one module for each subject, one function for each call
//!                                 ├─► audit     who changed or read what
//!                                 └─► mailbox   calls that another replica has to answer
//! ```
//!
//! [`AdminSocket`] has the same API for commands on the machine of the bridge.
//! If no bridge is running, [`OfflineApi`] answers the calls that do not need one, within its own
//! process.
//!
//! [`types`] has the requests and responses, and [`client`] builds the calls that use them.
//! `spec/openapi.yaml` describes every call. It is generated from the types and functions here: see
//! [`openapi()`].

mod access;
mod admin;
mod api;
mod app;
mod audit;
mod auth;
mod bridge;
pub mod client;
mod concurrency;
mod error;
mod forbidden;
mod guard;
mod listener;
mod local;
mod mailbox;
mod monitor;
mod page;
mod problem;
mod quotations;
mod rates;
mod request;
mod settings;
mod socket;
pub mod types;

pub use admin::{Admin, AdminOptions};
pub use api::openapi::openapi;
pub use api::remake::remake_after_clock_corrections;
pub use api::resend::resume_resends;
pub use audit::{ACTIONS, AuditGuard, AuditRecord, Auditor, NotRecorded};
pub use auth::{AccessRole, NamedToken, Token, TokenOrigin};
pub use bridge::{
    BridgeInfo, LeaseHolder, LeaseStatus, ManagedBridge, ReloadError, SessionSummary,
};
pub use error::{FileError, InvalidToken, StartError};
pub use listener::TlsFiles;
pub use local::OfflineApi;
pub use monitor::Monitor;
pub use settings::{AdminAccess, AdminSecret, AdminSection, MonitorSection};
pub use socket::AdminSocket;
pub use types::{PlannedBinding, PlannedSession, ReloadPlan};
