//! What the listeners need to know about the bridge.

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;

use bridge_core::{BindingKey, BoxFuture, Name, Replicas, StateStore, Timestamp};
use bridge_runtime::{BindingSpec, RouteSpec, RuntimeStatus};
use prometheus::proto::MetricFamily;

use crate::auth::NamedToken;
use crate::types::ReloadPlan;

/// What the listeners need to know about the bridge.
pub trait ManagedBridge: Send + Sync + 'static {
    /// The status of the bridge; `None` when it is stopping. It leaves out the sessions that a
    /// replica on standby does not connect.
    fn status(&self) -> Option<RuntimeStatus>;
    /// Whether the bridge is stopping. This is cheaper than [`Self::status`].
    fn is_stopping(&self) -> bool {
        self.status().is_none()
    }
    /// Whether the store of the queue and that of the lease have been usable at least once.
    fn has_opened_stores(&self) -> bool {
        true
    }
    /// The alarms of steps that are raised now, each with its route; the newest one first.
    fn raised_alarms(&self) -> Vec<(Name, bridge_core::RaisedAlarm)> {
        Vec::new()
    }
    /// The current values of all metrics.
    fn metrics(&self) -> Vec<MetricFamily>;
    /// The metrics from which rates are made: see [`StatusReader::message_counters`](bridge_runtime::StatusReader::message_counters).
    fn message_counters(&self) -> Vec<MetricFamily> {
        self.metrics()
    }
    /// The parts of the bridge: its routes and its sessions.
    fn described(&self) -> Arc<BridgeInfo>;
    /// The sent and the received bytes of each session that counts them.
    fn session_bytes(&self) -> BTreeMap<Name, (u64, u64)> {
        BTreeMap::new()
    }
    /// The state of the lease; `None` if no session is exclusive.
    fn lease(&self) -> Option<LeaseStatus>;
    /// The replicas that share their store with this one.
    fn replicas(&self) -> Option<Arc<dyn Replicas>> {
        None
    }
    /// The documents that these replicas share.
    fn shared_state(&self) -> Option<Arc<dyn StateStore>> {
        None
    }
    /// The client ids with which this replica is, or was, a member of a `$share` group.
    fn member_ids(&self) -> Vec<String> {
        Vec::new()
    }
    /// What the operator has to check when this replica has left, in words.
    fn leave_warnings(&self) -> Vec<String> {
        Vec::new()
    }
    /// Lets this replica begin to leave its group. [`RuntimeStatus::leave`] has the progress.
    fn leave(&self) {}
    /// The configuration that is in use, as JSON. Its variables are not expanded, and its secrets are masked.
    fn redacted_configuration(&self) -> Option<Arc<str>> {
        None
    }
    /// When the configuration that is in use was read. `None` without a file.
    fn configured(&self) -> Option<Timestamp> {
        None
    }
    /// Whether the configuration file now differs from the one that is in use.
    fn has_unapplied_file(&self) -> BoxFuture<'_, bool> {
        Box::pin(ready(false))
    }
    /// The tokens of the configuration that is in use; `None` if they never change.
    fn tokens(&self) -> Option<Vec<NamedToken>> {
        None
    }
    /// Reads the configuration file again and applies the changes. Returns one line for each
    /// change. `force` confirms a change that would be refused.
    ///
    /// # Errors
    /// If the file is invalid or needs a restart, or if the bridge is stopping.
    fn reload(&self, force: bool) -> BoxFuture<'_, Result<Vec<String>, ReloadError>> {
        let _ = force;
        Box::pin(ready(Err(ReloadError::NoFile)))
    }
    /// Says what a reload would change if the configuration file contained this text.
    ///
    /// # Errors
    /// If the text is not a valid configuration, or if the bridge is stopping.
    fn plan(&self, text: Vec<u8>) -> BoxFuture<'_, Result<ReloadPlan, ReloadError>> {
        let _ = text;
        Box::pin(ready(Err(ReloadError::NoFile)))
    }
}

/// Why a reload has changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReloadError {
    /// The file cannot be used: a line for each reason.
    #[error("{}", .0.join("\n"))]
    Invalid(Vec<String>),
    /// The file changes fields that need a restart.
    #[error("this file needs a restart, because it changes {}", .0.join(", "))]
    NeedsRestart(Vec<String>),
    /// The file would orphan, leave or drop messages: a line for each reason, with its remedy.
    #[error("{}", .0.join("\n"))]
    Refused(Vec<String>),
    /// A program has started the bridge without a file.
    #[error("this bridge was started without a configuration file: restart it to change it")]
    NoFile,
    /// The bridge is stopping.
    #[error("the bridge is stopping")]
    Stopping,
}

/// The state of the lease, as this replica knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseStatus {
    /// Whether this replica holds the lease. If not, it is on standby.
    pub active: bool,
    /// The replica that holds the lease, if it is known.
    pub holder: Option<LeaseHolder>,
}

impl LeaseStatus {
    /// The role of this replica in one word.
    pub(crate) const fn role(&self) -> &'static str {
        if self.active { "active" } else { "standby" }
    }
}

/// The replica that holds a lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseHolder {
    /// The name of the replica.
    pub owner: String,
    /// A number that grows each time a replica gets the lease.
    pub token: u64,
}

/// The parts of a bridge, without their current state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BridgeInfo {
    /// Its name.
    pub bridge: Name,
    /// The name of this replica, if the configuration is one for several replicas.
    pub replica: Option<String>,
    /// Whether the replicas share their queue.
    pub has_shared_queue: bool,
    /// The version of the program.
    pub version: &'static str,
    /// Its routes, in the order of the configuration.
    pub routes: Vec<RouteSpec>,
    /// How often the messages of each binding arrive, in words.
    pub promises: BTreeMap<BindingKey, String>,
    /// Its sessions.
    pub sessions: Vec<SessionSummary>,
}

impl BridgeInfo {
    /// The binding with this key.
    pub(crate) fn binding(&self, key: &BindingKey) -> Option<&BindingSpec> {
        let route = self.routes.iter().find(|route| route.name == key.route)?;
        route
            .bindings
            .iter()
            .find(|binding| binding.name == key.binding)
    }
}

/// The facts about a session, without secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionSummary {
    /// Its name.
    pub name: Name,
    /// The URLs of its brokers.
    pub brokers: Vec<String>,
    /// The name of its transport.
    pub transport: &'static str,
    /// The version of MQTT; empty for other transports, like `mode`.
    pub protocol: String,
    /// The client id of the connection that reads, if there is one.
    pub reads_as: Option<String>,
    /// The client id of the connection that writes, if there is one.
    pub writes_as: Option<String>,
    /// What the broker keeps while the bridge is disconnected: `ephemeral` or `persistent`.
    pub mode: String,
    /// Whether only the replica with the lease connects.
    pub is_exclusive: bool,
}
