//! The settings for auditors. For the design see
//! `docs/dev/design-storage.md#evidence-for-an-auditor`.

use std::path::PathBuf;

use crate::signing::SigningKey;

/// How a trail records actions, and whether it is signed.
#[derive(Debug, Clone, Default)]
pub struct AuditOptions {
    /// The key that signs each block.
    pub signing_key: Option<SigningKey>,
    /// The folder in which commands leave their actions.
    pub data_dir: Option<PathBuf>,
    /// Whether an action is refused if it cannot be recorded.
    pub refuses_unrecorded: bool,
}
