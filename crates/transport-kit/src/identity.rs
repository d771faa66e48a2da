//! The client ids and the mode of each session. They are determined once and stay the same while
//! the process runs.

use schemars::JsonSchema;
use serde::Deserialize;

/// What the broker keeps while the bridge is disconnected (`session_mode`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// The broker keeps subscriptions and messages, until the session expires.
    Persistent,
    /// The broker keeps nothing.
    Ephemeral,
    /// Like `persistent`, but only the replica that holds the lease connects.
    Exclusive,
}

impl Mode {
    /// The word in the configuration file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Persistent => "persistent",
            Self::Ephemeral => "ephemeral",
            Self::Exclusive => "exclusive",
        }
    }
}

/// What is added to the client ids, so that replicas have different ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Suffix {
    /// `-` and the hostname.
    Hostname,
    /// `-` and eight random hex digits, new at each start.
    Nonce,
}

impl Suffix {
    /// The word in the configuration file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Hostname => "hostname",
            Self::Nonce => "nonce",
        }
    }
}

/// A session's mode and client ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// What the broker keeps while the bridge is disconnected.
    pub mode: Mode,
    /// What is added to the client ids.
    pub suffix: Option<Suffix>,
    /// The client id of the connection that reads, or of the only connection.
    pub client_id: String,
    /// The same without the suffix.
    pub base_client_id: String,
    /// The client id of the connection that writes, if the session has two connections.
    pub publisher_client_id: Option<String>,
}
