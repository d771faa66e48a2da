//! What a program gives to the service, beside the configuration.

use std::fmt;
use std::sync::Arc;

use bridge_control::Control;
use bridge_core::{BoxFuture, Clock, Name};
use bridge_lease::LeaseStore;
use bridge_runtime::Annotate;
use tokio::runtime::Handle;

use crate::config::LogLevel;
use crate::registry::Registry;
use crate::reload::config_file::ConfigFile;

/// What a program gives to the service. The default is enough to run a bridge.
#[derive(Debug, Clone, Default)]
pub struct Environment {
    /// The transports and the stores. With a `file`, the service uses the registry of that file.
    pub registry: Registry,
    /// The file of the configuration. Without it, the file is not watched, and the admin API cannot
    /// reload it.
    pub file: Option<ConfigFile>,
    /// The runtime for HTTP requests, so that they do not delay messages. The default is the
    /// runtime that starts the service.
    pub listeners: Option<Handle>,
    /// Called on a thread of the store that has become idle, so that the allocator can return the
    /// free memory of that thread.
    pub on_idle: Option<fn()>,
    /// Whether commands on this machine can reach the bridge at a socket in its data folder.
    pub has_socket: bool,
    /// The log of the program, for the operator's page.
    pub log: Option<Arc<dyn Log>>,
    /// Exports a span for each message.
    pub traces: Option<Arc<dyn TraceExporter>>,
    /// Replaces the clock of the machine, whose jumps are recorded in the data folder.
    pub clock: Option<Arc<dyn Clock>>,
    /// Replaces the store that the configuration names for the lease of the exclusive sessions.
    pub lease_store: Option<Arc<dyn LeaseStore>>,
    /// Whether the program calls [`Observer::check`](crate::Observer::check) itself. Otherwise the
    /// service does so once a second.
    pub checks_conditions: bool,
}

/// The subscriber that receives the events of `tracing`.
pub trait Log: Send + Sync + fmt::Debug {
    /// How many lines could not be written.
    fn lost_lines(&self) -> u64;

    /// A reload has read this level from the configuration.
    fn set_level(&self, level: LogLevel);
}

/// Sends distributed traces to a collector.
pub trait TraceExporter: Send + Sync + fmt::Debug {
    /// The function that names the span in each outgoing message.
    fn annotate(&self) -> Annotate;

    /// Begins to export the messages that `control` shows, in tasks of `runtime`. The service awaits
    /// the returned future when it stops.
    fn start(
        &self,
        bridge: &Name,
        control: &Control,
        metrics: &prometheus::Registry,
        runtime: &Handle,
    ) -> BoxFuture<'static, ()>;
}

impl Environment {
    /// The runtime for HTTP requests.
    pub(crate) fn listener_runtime(&self) -> Handle {
        self.listeners.clone().unwrap_or_else(Handle::current)
    }
}
