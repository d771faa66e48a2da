//! Jobs, which redrive or delete many dead letters.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A job and its progress.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct JobView {
    /// The id of the job.
    pub id: String,
    /// `redrive`, `delete` or `purge`. A purge also counts waiting messages.
    pub kind: String,
    /// The selected dead letters, in words.
    pub about: String,
    /// `running`, `done`, `cancelled` or `failed`.
    pub state: String,
    /// How many dead letters it has to check.
    pub among: u64,
    /// How many of them it has checked.
    pub looked_at: u64,
    /// How many of the checked ones match its filter.
    pub matched: u64,
    /// How many of the matching ones it has moved or deleted.
    pub done: u64,
    /// How many of the matching ones have failed, by outcome.
    pub failed: BTreeMap<String, u64>,
    /// The bindings at which the job cannot continue for now. It continues at the others.
    pub held_up: Vec<HeldUpView>,
    /// When it began.
    #[schema(format = DateTime)]
    pub started: String,
    /// When it ended; absent while it runs.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<String>,
}

/// A binding at which a job cannot continue for now.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct HeldUpView {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// `queue_full` or `store_failed`.
    pub by: String,
    /// Since when nothing has moved there. After ten minutes, the rest counts as failed.
    #[schema(format = DateTime)]
    pub since: String,
}
