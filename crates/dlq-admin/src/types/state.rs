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

/// Something that is wrong now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConditionView {
    /// What kind of thing is wrong. Later versions may have more types.
    #[serde(rename = "type")]
    #[schema(example = "destination_down")]
    pub kind: String,
    /// `critical` if messages do not move, `warning` if a person should look, or `info`.
    pub severity: String,
    /// When it began.
    #[schema(format = DateTime)]
    pub since: String,
    /// What is wrong, in one sentence.
    #[schema(example = "destination cloud is not connected")]
    pub summary: String,
    /// Why, if possible in the words of the other side.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// When the bridge tries again, if that is known.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_attempt: Option<String>,
    /// The summary, the cause and the times in one sentence, as the log and `/readyz` have it.
    pub text: String,
    /// What an operator can do.
    pub remedy: String,
    /// The name of the section in the chapter "What is wrong?" of the book.
    pub runbook: String,
    /// The sessions that it is about.
    pub sessions: Vec<String>,
    /// The routes that it affects.
    pub routes: Vec<String>,
    /// The bindings that it affects, as `route/binding`.
    pub bindings: Vec<String>,
    /// The other replica that has the condition; absent for the replica that answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replica: Option<String>,
}

/// The bridge as a whole. With a shared queue, the messages and the alarms are those of all replicas.
/// `configured`, `role`, `leave`, `sessions_down` and `budgets` are those of `replica`.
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
    /// The name of the replica that answers, if the configuration is one for several replicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replica: Option<String>,
    /// `active` or `standby`; absent if no session is exclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The replica that holds the lease of the exclusive sessions, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_holder: Option<String>,
    /// A number that grows each time a replica gets the lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_token: Option<u64>,
    /// The progress of this replica, if it leaves its `$share` group or has left it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leave: Option<LeaveView>,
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
    /// How far back the archive reaches; absent without one.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub archive_begins: Option<String>,
    /// The budgets for memory and disk.
    #[serde(default)]
    pub budgets: BudgetsView,
    /// How many alarms of the step `alarm` are raised now.
    #[serde(default)]
    pub alarms_raised: usize,
    /// The newest 1,000 of these alarms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alarms: Vec<AlarmView>,
}

/// An alarm of the step `alarm` that is raised now.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AlarmView {
    /// The route with the step.
    pub route: String,
    /// What the alarm is about: a topic, or the output of `key`.
    pub key: String,
    /// `condition` or `silence`.
    pub cause: String,
    /// When it was raised; absent if version 0.1.0 has raised it.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
}

/// The budgets for memory and disk, and the outage that they cover.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct BudgetsView {
    /// The budget for memory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_bytes: Option<u64>,
    /// The budget for the journal, the trail and the archive; absent if the messages wait in a database.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_bytes: Option<u64>,
    /// What the journal and the trail take.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_used_bytes: Option<u64>,
    /// How long all destinations may be away before the first queue is full, at the rate of the last
    /// minute; absent if no message has arrived in this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub covered_outage_seconds: Option<u64>,
}

/// A binding that is no longer in the configuration, but still has messages.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RemovedBinding {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// How many messages wait there.
    pub waiting: u64,
    /// How many dead letters it has.
    #[serde(default)]
    pub dead_letters: u64,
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
    /// The connection that reads. Absent if nothing is read any more, and for an exclusive session
    /// on standby.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<ConnectionView>,
    /// The connection that writes. Absent if nothing is written, and for an exclusive session on
    /// standby.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination: Option<ConnectionView>,
    /// The bytes that its connections have sent since the session started, with TLS. Absent for other
    /// transports than MQTT.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sent_bytes: Option<u64>,
    /// The bytes that they have received.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub received_bytes: Option<u64>,
}

/// One connection of a session.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ConnectionView {
    /// The MQTT client id, or the consumer group; empty if the connection has neither.
    pub client_id: String,
    /// `down` or `connected`. The connection that reads can also be `subscribed`, and the one that
    /// writes `overloaded`.
    pub state: String,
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
    /// `store_and_forward` or `outbox`.
    pub delivery: String,
    /// The names of its bindings.
    pub bindings: Vec<String>,
    /// When it has received its latest message; absent if there was none since the start.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_received: Option<String>,
    /// The longest usual time between two messages, if the configuration has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect_every_seconds: Option<u64>,
    /// The steps of the route and of its bindings. A viewer gets none, because an expression may name contents.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<ExpressionView>,
}

/// One step as the configuration file has it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ExpressionView {
    /// The binding that has it; absent for a step of the route.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub binding: Option<String>,
    /// Its list, its position and its name, as in `route.1.filter`.
    pub step: String,
    /// Its expression, or its settings as JSON. Variables are not expanded, and what may be a secret is `•••`.
    pub expression: String,
}

/// One binding.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BindingView {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// The `id` settings to which its queue belongs, as `route/binding@session@bridge`.
    pub queue_id: String,
    /// The session that it publishes to.
    pub session: String,
    /// The template for the topic at the destination.
    pub topic: String,
    /// The QoS to publish with; absent if messages keep their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub qos: Option<u8>,
    /// `exactly once`, `at least once` or `at most once`. If the route asks for QoS 2 and cannot have it,
    /// `, because` and the reason follow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub arrives: Option<String>,
    /// `live`, `replaying`, `blocked`, `link_down`, `overloaded`, `recalling` or `paused`. In place of
    /// the first two, the type of a critical condition that affects the binding.
    pub state: String,
    /// Whether an operator has paused it.
    pub paused: bool,
    /// Whether the latest attempt to send the first message of the queue has failed.
    pub blocked: bool,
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
    /// The steps of the route and of the binding, in their order; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<StepView>,
}

/// What one step has done with the messages for a binding, since the start.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StepView {
    /// Its list, its position and its name, as in `route.1.filter`.
    pub step: String,
    /// The messages that have reached it.
    #[serde(default, rename = "in")]
    pub input: u64,
    /// The messages that have come out of it.
    #[serde(default, rename = "out")]
    pub output: u64,
    /// The messages that it has dropped.
    pub dropped: u64,
    /// The messages that it has made a part of a result.
    pub merged: u64,
    /// The further parts of splits, and the results that it has emitted.
    pub added: u64,
    /// The messages that it has failed on; they became dead letters.
    pub failed: u64,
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
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct MessageRates {
    /// Messages from the source, before the steps.
    #[serde(default)]
    pub incoming: f64,
    /// Messages that the binding has received, after the steps.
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
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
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

/// The progress of a replica that leaves its `$share` group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LeaveView {
    /// The client ids with which the replica was a member.
    pub client_ids: Vec<String>,
    /// Whether the replica has left, so that it can be removed.
    pub done: bool,
    /// What is left to do, in words.
    #[schema(example = json!(["binding telemetry/cloud: waiting messages: 457"]))]
    pub remaining: Vec<String>,
    /// What the operator has to check when the replica has left, in words.
    pub warnings: Vec<String>,
}

/// What a replica does. `active` has the lease of the exclusive sessions, and `standby` waits for it.
/// `member` has no exclusive session. `leaving` and `left` follow a call of `leave`. `silent` has not
/// reported for ten seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplicaRole {
    /// The replica has the lease of the exclusive sessions.
    Active,
    /// The replica waits for that lease.
    Standby,
    /// No session is exclusive.
    Member,
    /// The replica was told to leave its group.
    Leaving,
    /// The replica has left its group, and can be removed.
    Left,
    /// The replica has not reported for ten seconds.
    Silent,
}

impl ReplicaRole {
    /// The name in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Standby => "standby",
            Self::Member => "member",
            Self::Leaving => "leaving",
            Self::Left => "left",
            Self::Silent => "silent",
        }
    }
}

/// A replica that shares its store with others.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReplicaView {
    /// `bridge.instance_id` of its configuration.
    pub name: String,
    /// Its role.
    pub role: ReplicaRole,
    /// Whether this is the replica that answers.
    #[serde(default)]
    pub is_self: bool,
    /// When it has shown its bindings last.
    #[schema(format = DateTime)]
    pub seen: String,
    /// Its bindings.
    // Passed on unchanged, because the other replica may have another version.
    #[schema(value_type = Vec<BindingView>)]
    pub bindings: Value,
    /// The id of its process in the mailbox; `None` for the replica that answers.
    #[serde(skip)]
    pub(crate) process_id: Option<String>,
}
