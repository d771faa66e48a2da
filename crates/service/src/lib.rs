//! The bridge as a library. The executable, the demo and the simulator all start it through this
//! crate.
//!
//! A [`Registry`] says which transports and stores a program has, and reads configuration files.
//! [`Service`] runs one configuration. The crate has no global state, so one process can run several
//! bridges. It never installs a log subscriber or a signal handler.
//!
//! ```no_run
#![doc = include_str!("../examples/embed.rs")]
//! ```

mod cluster;
mod config;
mod environment;
mod error;
mod events;
mod expressions;
mod observer;
mod promise;
mod registry;
mod reload;
mod service;
mod sessions;
mod storage;
mod telemetry;

pub use bridge_config::{OpenChoice, References};
pub use bridge_dlq_admin::{ReloadError, ReloadPlan};
pub use bridge_transport::Mqtt;
#[cfg(feature = "amqp")]
pub use bridge_transport_amqp::Amqp;
#[cfg(feature = "http")]
pub use bridge_transport_http::Http;
#[cfg(feature = "kafka")]
pub use bridge_transport_kafka::Kafka;
pub use bridge_transport_kit::{Identity, Mode, Suffix};
#[cfg(feature = "nats")]
pub use bridge_transport_nats::Nats;
#[cfg(feature = "objects")]
pub use bridge_transport_objects::{FOLDER, S3};
#[cfg(feature = "postgres")]
pub use bridge_transport_postgres::PostgresTransport;
#[cfg(feature = "redis")]
pub use bridge_transport_redis::{PubSub, Redis};
pub use config::limits::LimitSettings;
pub use config::store::{SharedQueue, StoreConfig};
pub use config::tables::LoadedTables;
pub use config::{Config, LogLevel, ReloadSettings};
pub use environment::{Environment, Log, TraceExporter};
pub use error::ServiceError;
pub use expressions::ExpressionCompiler;
pub use observer::{Observer, describe};
pub use promise::Promise;
pub use registry::Registry;
pub use reload::config_file::{ConfigFile, log_warnings};
pub use reload::plan::{StoredQueues, plan};
pub use service::Service;
pub use sessions::session_use;
pub use sessions::value_recorder::{RecordValuesError, record_values};
pub use storage::clock::TrackedClock;
pub use storage::disk::DiskBudget;
pub use storage::journal::journal_options;
pub use storage::postgres::{
    DatabaseCheck, check_database, shared_archive, shared_messages, shared_trail,
};
pub use storage::shared::{Replica, SharedDatabase};
pub use storage::{ARCHIVE, OpenStore, StoreContext, StoreProvider, TRAIL, state_of};
pub use telemetry::metrics::Samples;
