//! Reloads of the configuration file.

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
    /// `added`, `changed`, `renamed` or `removed`.
    pub change: String,
    /// The former name of a renamed binding, as `route/binding`.
    #[serde(default)]
    pub renamed_from: Option<String>,
    /// The fields of the binding or of its route that are different.
    pub fields: Vec<String>,
    /// What happens to the waiting messages of a removed binding: `keep`, `drain` or `dead_letter`.
    pub on_removed: Option<String>,
    /// How many messages wait there to be sent.
    pub waiting: u64,
}
