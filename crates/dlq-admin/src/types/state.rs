//! The state of the bridge, its sessions, routes, bindings and replicas.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// A complete list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct List<T> {
    /// The entries.
    pub items: Vec<T>,
}

/// The bridge as a whole.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BridgeView {
    /// The name of the bridge.
    pub id: String,
    /// The version of the program.
    pub version: String,
    /// The current time of the machine.
    #[schema(format = DateTime)]
    pub now: String,
    /// When the configuration that is in use was read.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configured: Option<String>,
    /// Why the current configuration file is not in use, one line for each reason. Empty while it
    /// is in use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub configuration_problems: Vec<String>,
    /// The name of this replica, if replicas share their store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replica: Option<String>,
    /// Why the store that replicas share cannot be used. Absent while it works.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store_problem: Option<String>,
    /// `active` or `standby`; absent if no session is exclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The replica that holds the lease of the exclusive sessions, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_holder: Option<String>,
    /// A number that grows each time a replica gets the lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_token: Option<u64>,
    /// The number of sessions.
    pub sessions: usize,
    /// The number of sessions that are missing a connection.
    pub sessions_down: usize,
    /// The number of routes.
    pub routes: usize,
    /// The number of bindings.
    pub bindings: usize,
    /// The number of bindings whose queue is blocked.
    pub blocked: usize,
    /// The number of messages in all queues.
    pub queued: u64,
    /// The number of deferred messages.
    pub deferred: u64,
    /// The number of dead letters.
    pub dead_letters: u64,
    /// Bindings that are no longer in the configuration, but still have waiting messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_bindings: Vec<RemovedBinding>,
}

/// A binding that is no longer in the configuration, but still sends its waiting messages.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RemovedBinding {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// How many messages wait there.
    pub waiting: u64,
}

/// One session.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SessionView {
    /// Its name.
    pub name: String,
    /// The URLs of its brokers, without anything secret.
    pub brokers: Vec<String>,
    /// `MQTT`, `HTTP`, `Kafka`, `Redis Streams`, or the name of another transport.
    pub transport: String,
    /// The version of MQTT; empty for other transports.
    pub protocol: String,
    /// What the broker keeps while the bridge is disconnected: `ephemeral` or `persistent`.
    /// Empty for other transports than MQTT.
    pub mode: String,
    /// The connection that reads. Absent if nothing is read, and for an exclusive session on
    /// standby.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<ConnectionView>,
    /// The connection that writes. Absent if nothing is written, and for an exclusive session on
    /// standby.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination: Option<ConnectionView>,
}

/// One connection of a session.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ConnectionView {
    /// The MQTT client id, or the consumer group; empty if the connection has neither.
    pub client_id: String,
    /// `down` or `connected`. The connection that reads can also be `subscribed`, and the one that
    /// writes `overloaded`.
    pub state: String,
    /// Why the connection is down or overloaded; absent while it works.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<OutageView>,
}

/// Why a connection is missing.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OutageView {
    /// The complete reason in one sentence.
    pub why: String,
    /// Since when the connection is missing.
    #[schema(format = DateTime)]
    pub since: String,
    /// The address that was tried last.
    #[schema(example = "mqtts://broker.example:8883")]
    pub address: String,
    /// Why the latest attempt failed, or the connection ended, in the words of the broker or the
    /// system.
    #[schema(example = "connection refused")]
    pub reason: String,
    /// When the next attempt begins; absent during an attempt, and while the session waits for its
    /// lease.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_attempt: Option<String>,
}

/// One route.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RouteView {
    /// Its name.
    pub name: String,
    /// The session that it reads from.
    pub session: String,
    /// Its topic filters.
    pub topics: Vec<String>,
    /// The topic filters that the broker refuses.
    pub refused_topics: Vec<String>,
    /// `store_and_forward`, `outbox` or `direct_hold`.
    pub delivery: String,
    /// The names of its bindings.
    pub bindings: Vec<String>,
}

/// One binding.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BindingView {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// The session that it publishes to.
    pub session: String,
    /// The template for the topic at the destination.
    pub topic: String,
    /// The QoS to publish with; absent if messages keep their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub qos: Option<u8>,
    /// `live`, `replaying`, `blocked`, `link_down`, `overloaded`, `recalling` or `paused`.
    pub state: String,
    /// Whether an operator has paused it.
    pub paused: bool,
    /// Whether the latest attempt to send the first message of the queue has failed.
    pub blocked: bool,
    /// Why nothing moves, since when, and what happens next; absent while it moves.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// Since when nothing moves, if that is known.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// When the binding or its session tries again, if that is known.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_attempt: Option<String>,
    /// The refusals of the first message of the queue. Absent if it is not refused, or if the
    /// latest attempt got no answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub head: Option<HeadView>,
    /// The messages in the queue.
    pub queue: QueueSize,
    /// The deferred messages.
    pub deferred: QueueSize,
    /// The dead letters.
    pub dead_letters: QueueSize,
    /// How long the first message of the queue has waited.
    pub oldest_seconds: u64,
    /// Messages that the binding has not settled yet.
    pub in_progress: u64,
    /// Messages that were given up, and are held in memory until they can be kept as dead letters.
    pub held_dead_letters: u64,
    /// Messages per second over about the last ten seconds; absent in the first seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rates: Option<MessageRates>,
    /// Messages since the start; absent in the first seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub totals: Option<MessageTotals>,
}

/// The refusals of the first message of a queue. They are not final: the bridge tries again.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct HeadView {
    /// The reason of the latest refusal.
    #[schema(example = "quota_exceeded")]
    pub reason: String,
    /// Its MQTT 5 reason code, if a broker gave it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<u8>,
    /// The first 200 characters of the text that the broker sent with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason_string: Option<String>,
    /// When the first refusal was.
    #[schema(format = DateTime)]
    pub since: String,
    /// When the latest refusal was.
    #[schema(format = DateTime)]
    pub latest: String,
    /// How many refusals there were in a row.
    pub times: u32,
    /// When the next attempt begins; absent during an attempt.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_attempt: Option<String>,
}

/// A number of messages, and their size.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueueSize {
    /// The number of messages.
    pub entries: u64,
    /// Their size in bytes.
    pub bytes: u64,
}

/// Messages per second.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MessageRates {
    /// Messages that the binding has received.
    pub received: f64,
    /// Messages that the destination has accepted.
    pub delivered: f64,
    /// The delivered messages that came from the queue.
    pub replayed: f64,
    /// Messages that became dead letters.
    pub dead_lettered: f64,
    /// Messages that a policy has dropped.
    pub dropped: f64,
}

/// Messages since the start.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MessageTotals {
    /// Messages that the binding has received.
    pub received: u64,
    /// Messages that the destination has accepted.
    pub delivered: u64,
    /// The delivered messages that came from the queue.
    pub replayed: u64,
    /// Messages that became dead letters.
    pub dead_lettered: u64,
    /// Messages that a policy has dropped.
    pub dropped: u64,
}

/// Another replica.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReplicaView {
    /// `bridge.instance_id` of its configuration.
    pub name: String,
    /// When it has shown its bindings last.
    #[schema(format = DateTime)]
    pub seen: String,
    /// Its bindings.
    // Passed on unchanged, because the other replica may have another version.
    #[schema(value_type = Vec<BindingView>)]
    pub bindings: Value,
}
