//! The past of the bridge: its incidents, and its counts over time.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The incidents of a period.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct IncidentList {
    /// The one that began last comes first.
    pub items: Vec<IncidentView>,
    /// Whether earlier ones are left out. Ask again with the `since` of the last one as `until`.
    pub more: bool,
    /// Why incidents may be missing.
    pub gaps: Vec<String>,
}

/// A condition that the bridge has had, or a time in which it did not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct IncidentView {
    /// The type of the condition, or `bridge_stopped`, `bridge_killed` or `replica_killed`.
    #[serde(rename = "type")]
    #[schema(example = "destination_down")]
    pub kind: String,
    /// `critical`, `warning` or `info`: the highest severity that it has had.
    pub severity: String,
    /// When it began. For a kill: the time of the last record before it.
    #[schema(format = DateTime)]
    pub since: String,
    /// When it ended, or when the process that had it ended; absent while it lasts.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// What was wrong, in one sentence.
    pub summary: String,
    /// Why. Only the log has the words of a server, because they may repeat a part of a payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The times, the summary and the cause in one sentence.
    pub text: String,
    /// What an operator can do about a condition of this type.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
    /// The sessions that it was about.
    pub sessions: Vec<String>,
    /// The bindings that it has affected, as `route/binding`; empty if there were more than 100.
    pub bindings: Vec<String>,
    /// The replica that had it, if the replicas share their trail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replica: Option<String>,
}

/// The counts of a period.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct HistoryView {
    /// The time between two points.
    pub step_seconds: u64,
    /// The oldest first. There is none before the beginning of the trail, and none at all without a trail.
    pub points: Vec<PointView>,
    /// The times in which the numbers are 0 because nothing was recorded, in words.
    pub gaps: Vec<String>,
}

/// The sums over all bindings from one point to the next. A message counts once for each of its bindings. All numbers
/// are 0 while the bridge does not run.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PointView {
    /// When the counting began.
    #[schema(format = DateTime)]
    pub at: String,
    /// Messages from the sources, before the steps.
    pub received: u64,
    /// Messages that a step has dropped.
    pub filtered: u64,
    /// Messages that a destination has accepted.
    pub delivered: u64,
    /// Messages that a policy has dropped.
    pub dropped: u64,
    /// Messages that became dead letters.
    pub dead_lettered: u64,
    /// The most messages that were in the queues at one time.
    pub queued: u64,
    /// The most deferred messages at one time.
    pub deferred: u64,
    /// The most dead letters at one time.
    pub dead_letters: u64,
}
