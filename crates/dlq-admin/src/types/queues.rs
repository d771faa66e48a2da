//! Queues without a binding.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Gives the queue of a removed binding to another binding.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReassignRequest {
    /// The binding that sends the messages from now on.
    #[schema(example = "telemetry/cloud")]
    pub to: String,
}

/// A queue that has a binding again.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReassignResponse {
    /// The removed binding.
    pub from: String,
    /// The binding that has its messages now.
    pub to: String,
}
