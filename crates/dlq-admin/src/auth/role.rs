//! The roles of tokens.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a token allows. Each role includes the roles before it.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum AccessRole {
    /// Sees the state, and where messages are, but never their content.
    Viewer,
    /// Also reads payloads and headers; changes nothing.
    Reader,
    /// Also redrives, gives up, pauses, resumes, reconnects and resyncs.
    Operator,
    /// Also deletes, imports and injects messages, and reloads the configuration.
    Admin,
}

impl fmt::Display for AccessRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Viewer => "viewer",
            Self::Reader => "reader",
            Self::Operator => "operator",
            Self::Admin => "admin",
        })
    }
}
