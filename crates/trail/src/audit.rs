//! The settings for auditors, and what the writer shares with the callers of a trail for them
//! (ADR 30).

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use crate::signing::{Checkpoint, SigningKey};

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

#[derive(Debug, Default)]
pub(crate) struct AuditState {
    pub(crate) options: AuditOptions,
    /// The newest durable block of this process, without the name of the bridge and the signature.
    head: Mutex<Option<Checkpoint>>,
}

impl AuditState {
    pub(crate) fn new(options: AuditOptions) -> Self {
        let head = Mutex::default();
        Self { options, head }
    }

    pub(crate) fn set_head(&self, head: Checkpoint) {
        *self.head.lock().unwrap_or_else(PoisonError::into_inner) = Some(head);
    }

    /// `None` without a key, or if this process has written no block yet.
    pub(crate) fn checkpoint(&self, bridge: &str) -> Option<Checkpoint> {
        let mut head = self
            .head
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()?;
        bridge.clone_into(&mut head.bridge);
        Some(head.signed(self.options.signing_key.as_ref()?))
    }
}
