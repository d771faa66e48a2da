//! What operators did.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects actions. Each field narrows the list.
#[derive(Debug, Clone, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ActionQuery {
    /// The name of a token or of a user.
    pub who: Option<String>,
    /// The `action`, such as `delete`.
    pub action: Option<String>,
    /// Only actions on this entry.
    #[param(example = "telemetry~cloud~4711~9c1f03ab")]
    pub entry: Option<String>,
    /// Only the action with this id, with its `entries`.
    pub id: Option<String>,
    /// Begun at this time (RFC 3339) or later. An age also works: `90s`, `15m`, `2h`, `7d`.
    pub since: Option<String>,
    /// Begun before this time, or longer ago than this age.
    pub until: Option<String>,
}

/// Something that an operator did.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ActionView {
    /// The id of the action. The log has it as `call`.
    pub id: String,
    /// When it began.
    #[schema(format = DateTime)]
    pub at: String,
    /// The name of the token or of the user, or what caused a reload.
    #[schema(example = "alice")]
    pub who: String,
    /// How the name is known.
    #[schema(example = "token 9f86d0")]
    pub via: String,
    /// Whether a command worked on the data folder. Then the bridge has not checked the name.
    pub offline: bool,
    /// The role of the token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The address that the request came from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer: Option<String>,
    /// What was done.
    #[schema(example = "delete")]
    pub action: String,
    /// What it was done to.
    pub what: String,
    /// When it ended.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<String>,
    /// The result. Absent if the action still runs, or if the process died during it: then it may
    /// have been done completely, partly or not at all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
    /// With `id`: the entry ids, by their outcome. `requested` has those of the request.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub entries: BTreeMap<String, Vec<String>>,
}

/// One page of actions, the newest first.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ActionPage {
    /// The actions.
    pub items: Vec<ActionView>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// Why actions may be missing.
    pub gaps: Vec<String>,
}
