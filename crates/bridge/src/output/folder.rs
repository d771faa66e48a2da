//! What every answer from a data folder says about the folder itself.

use bridge_queue::{JournalSnapshot, LockHolder};
use serde_json::{Value, json};

use super::text::Text;

/// Who uses a data folder, and whether its journal is damaged.
#[derive(Debug, Clone)]
pub(crate) struct FolderStatus {
    pub(crate) holder: LockHolder,
    pub(crate) undamaged: bool,
}

impl FolderStatus {
    pub(crate) fn of(snapshot: &JournalSnapshot) -> Self {
        Self {
            holder: snapshot.holder().clone(),
            undamaged: snapshot.report().is_clean(),
        }
    }

    /// The beginning of an answer: a line that names the process that uses the folder, if any.
    pub(crate) fn header(&self) -> Text {
        let mut text = Text::default();
        match &self.holder {
            LockHolder::Nobody => {}
            LockHolder::Process(name) => text.line(format!(
                "a bridge is running here ({name}); this is a snapshot"
            )),
            LockHolder::Unknown(why) => text.line(format!(
                "cannot find out whether a bridge is running here: {why}"
            )),
        }
        text
    }

    /// A warning that something may be missing, if the journal is damaged. Else empty.
    pub(crate) const fn damage_warning(&self) -> &'static str {
        if self.undamaged {
            ""
        } else {
            "the journal is damaged, so something may be missing here: see `mqtt-bridge journal verify`\n"
        }
    }

    /// The field `bridge` of an answer in JSON.
    pub(crate) fn holder_json(&self) -> Value {
        match &self.holder {
            LockHolder::Nobody => json!({ "running": false }),
            LockHolder::Process(name) => json!({ "running": true, "holder": name }),
            LockHolder::Unknown(why) => json!({ "running": null, "problem": why }),
        }
    }
}
