//! Reloads of the configuration file.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a reload has changed.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReloadResponse {
    /// One line for each change. Empty if the file is the same as before.
    #[schema(example = json!(["binding telemetry/cloud: is new"]))]
    pub changes: Vec<String>,
}

/// What a reload of a configuration file would change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReloadPlan {
    /// Changed fields that need a restart. If there are any, a reload changes nothing.
    pub restart: Vec<String>,
    /// Every change in words.
    pub changes: Vec<String>,
    /// The sessions that change.
    pub sessions: Vec<PlannedSession>,
    /// The bindings that change.
    pub bindings: Vec<PlannedBinding>,
    /// The queues that have messages. If these are not known: the queues that are not simply kept.
    pub queues: Vec<PlannedQueue>,
    /// Why a reload without `force` is refused, with the lines to add. Empty if it is not.
    pub refusals: Vec<String>,
    /// The fields whose variable or file was not read, because the running configuration does not
    /// have it in this field. The plan assumes that they are right.
    #[serde(default)]
    pub unchecked: Vec<String>,
}

/// What would happen to a session.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PlannedSession {
    /// Its name.
    pub session: String,
    /// `connects`, `reconnects`, `closes`, or `subscribes` if it stays connected and changes its
    /// subscriptions.
    pub change: String,
}

/// What would happen to a binding.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PlannedBinding {
    /// Its route.
    pub route: String,
    /// Its name.
    pub binding: String,
    /// `added`, `changed` or `removed`.
    pub change: String,
    /// The fields of the binding or of its route that are different.
    pub fields: Vec<String>,
}

/// What would happen to the messages of a queue. A number is null if it is not known.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PlannedQueue {
    /// Its `id` settings, as `route/binding@session@bridge`.
    pub queue: String,
    /// The binding of the new file that sends it, as `route/binding`.
    pub binding: Option<String>,
    /// How many messages wait.
    pub waiting: Option<u64>,
    /// How many dead letters it has.
    pub dead_letters: Option<u64>,
    /// How many waiting messages the new limits drop.
    pub dropped: Option<u64>,
    /// What happens to the waiting messages.
    pub fate: QueueFate,
}

/// What happens to waiting messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum QueueFate {
    /// They are sent as before.
    Kept,
    /// They are sent with another URL, login or address.
    Redirected,
    /// They stay stored, and no binding sends them.
    Orphaned,
    /// New limits drop some of them.
    Dropped,
}

impl fmt::Display for PlannedQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "queue {}: ",
            self.binding.as_ref().unwrap_or(&self.queue)
        )?;
        match self.waiting {
            None => f.write_str("messages may wait")?,
            Some(1) => f.write_str("1 message waits")?,
            Some(count) => write!(f, "{count} messages wait")?,
        }
        if let Some(count @ 1..) = self.dead_letters {
            write!(f, " (dead letters: {count})")?;
        }
        f.write_str(match (self.fate, self.dropped) {
            (QueueFate::Kept, _) => "; the queue is kept",
            (QueueFate::Redirected, _) => {
                "; the queue goes elsewhere, because its URL, login, topic or other address changes (for another recipient, retire the binding instead)"
            }
            (QueueFate::Orphaned, _) => "; the queue is orphaned: it stays stored, and is not sent",
            (QueueFate::Dropped, None) => "; the new limits may drop some",
            (QueueFate::Dropped, Some(count)) => return write!(f, "; the new limits drop {count}"),
        })
    }
}

/// The configuration that is in use.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ConfigurationView {
    /// The fields of the file. `spec/configuration.json` describes them.
    #[schema(value_type = Object)]
    pub configuration: serde_json::Value,
    /// When the file was read.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configured: Option<String>,
}
