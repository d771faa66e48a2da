//! The sections `trail` and `archive` of the configuration file.

use std::path::PathBuf;
use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::{SecretFile, duration, size};
use bridge_core::{BindingKey, Topic};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::signing::SigningKey;
use crate::writer::TrailRetention;

/// The trail.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct TrailSection {
    /// How long the record of a message is kept; a file is deleted when all its records are older.
    #[schemars(transform = duration("1h", "3650d"), extend("default" = "7d"))]
    keep: Duration,
    /// The space for the records, on the disk or, for all replicas together, in the database of the
    /// shared queue; the bridge deletes the oldest ones first.
    #[schemars(transform = size("1 MiB", "1024 GiB"), extend("default" = "1 GiB"))]
    max_bytes: u64,
    /// A file with the private Ed25519 key that signs the trail; `mqtt-bridge trail keygen` makes one.
    signing_key: Option<SecretFile>,
    /// Where the bridge sends signed checkpoints, which show later whether the end of the trail was
    /// removed; needs `signing_key`.
    checkpoints: Option<CheckpointSection>,
    /// What happens to an action of an operator while the trail cannot be written.
    #[schemars(extend("default" = "continue"))]
    on_audit_failure: OnAuditFailure,
}

/// The archive.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct ArchiveSection {
    /// How long a received message is kept; it is deleted at most a sixteenth of this time, and a
    /// minute, later.
    #[schemars(transform = duration("1m", "3650d"), extend("default" = "24h"))]
    pub keep: Duration,
    /// The space for the compressed messages, on the disk or, for all replicas together, in the
    /// database of the shared queue; the bridge deletes the oldest ones first.
    #[schemars(transform = size("1 MiB", "1024 GiB"), extend("default" = "1 GiB"))]
    pub max_bytes: u64,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct CheckpointSection {
    /// The binding that sends them, as `route/binding`.
    binding: String,
    /// Their topic; the `topic` of the binding applies to it, as to a topic of the source.
    #[schemars(extend("default" = "bridge/checkpoints"))]
    topic: String,
    /// The time between two checkpoints.
    #[schemars(transform = duration("1s", "24h"), extend("default" = "5m"))]
    every: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum OnAuditFailure {
    /// It is done. The log has it at once, and the trail when it works again.
    Continue,
    /// It is refused.
    Refuse,
}

/// The checked settings of a trail, apart from its retention.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditSettings {
    /// The file with the private key.
    pub signing_key: Option<PathBuf>,
    /// Where checkpoints go.
    pub checkpoints: Option<CheckpointSettings>,
    /// Whether an action is refused if it cannot be recorded.
    pub refuses_unrecorded: bool,
}

/// Where checkpoints go, and how often.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckpointSettings {
    /// The binding that sends them.
    pub binding: BindingKey,
    /// Their topic before the template of the binding.
    pub topic: Topic,
    /// The time between two of them.
    pub every: Duration,
}

impl TrailSection {
    /// Checks the section.
    pub fn check(self, section: &Cursor<'_>) -> (TrailRetention, AuditSettings) {
        let field = section.at("signing_key");
        if let Some(file) = &self.signing_key
            && let Some(text) = field.accept_file(file.read())
            && let Err(why) = SigningKey::parse(text.as_bytes())
        {
            field.reject_file::<()>(why);
        }
        if self.checkpoints.is_some() && !section.has("signing_key") {
            section.key("checkpoints").error(
                "checkpoints need a key that signs them",
                "add `signing_key`; `mqtt-bridge trail keygen` makes one",
            );
        }
        let checkpoints = self.checkpoints;
        let audit = AuditSettings {
            signing_key: self.signing_key.map(|file| file.path().to_owned()),
            checkpoints: checkpoints.and_then(|it| it.check(&section.at("checkpoints"))),
            refuses_unrecorded: self.on_audit_failure == OnAuditFailure::Refuse,
        };
        let (keep, max_bytes) = (self.keep, self.max_bytes);
        (TrailRetention { keep, max_bytes }, audit)
    }
}

impl CheckpointSection {
    fn check(self, section: &Cursor<'_>) -> Option<CheckpointSettings> {
        let topic = section.at("topic").accept(Topic::parse(&self.topic), "");
        let field = section.at("binding");
        let binding = self.binding.parse::<BindingKey>().ok().filter(|key| {
            let route = section.root().at("routes").at(key.route.as_str());
            route.at("bindings").has(key.binding.as_str())
        });
        let binding = binding.ok_or_else(|| format!("there is no binding `{}`", field.shown()));
        Some(CheckpointSettings {
            binding: field.accept(binding, "name one as `route/binding`")?,
            topic: topic?,
            every: self.every,
        })
    }
}
