//! Records which restores have begun, so that the next process or another replica finishes them.
//!
//! The record is one JSON document: `{ "SOURCE_ID DESTINATION_ID": "begun" | "finished" }`. A source and a
//! destination have no entry before their first connection.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Name, StateStore, StoreError};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

const DOCUMENT: &str = "restores.json";
/// How long a restore waits for the store.
const STORE_TIMEOUT: Duration = Duration::from_secs(3);

/// How far the latest restore from one source to one destination is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RestoreStage {
    Begun,
    /// Also if no restore was needed so far.
    Finished,
}

/// The entry of one source and one destination.
#[derive(Debug)]
pub(crate) struct RestoreRecord {
    store: Arc<dyn StateStore>,
    key: String,
}

impl RestoreRecord {
    pub(crate) fn new(store: Arc<dyn StateStore>, source_id: &Name, destination_id: &Name) -> Self {
        let key = format!("{source_id} {destination_id}");
        Self { store, key }
    }

    pub(super) async fn read(&self) -> Result<Option<RestoreStage>, StoreError> {
        let text = in_time(self.store.load(DOCUMENT)).await?;
        Ok(parse(text.as_deref()).remove(&self.key))
    }

    pub(super) async fn write(&self, stage: RestoreStage) -> Result<(), StoreError> {
        let update = self.store.update(DOCUMENT, |text| {
            let mut all = parse(text);
            all.insert(self.key.clone(), stage);
            (Some(serde_json::json!(all).to_string()), ())
        });
        in_time(update).await
    }
}

/// A damaged record counts as an empty one, because the bridge can always start (I34).
fn parse(text: Option<&str>) -> BTreeMap<String, RestoreStage> {
    let all = text.and_then(|text| serde_json::from_str(text).ok());
    all.unwrap_or_default()
}

async fn in_time<T>(call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    let after = STORE_TIMEOUT;
    let result = timeout(after, call).await;
    result.unwrap_or(Err(StoreError::Unanswered { after }))
}
