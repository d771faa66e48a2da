//! Records which restores have begun, so that the next process or another replica finishes them.
//!
//! The record is one JSON document: `{ "SOURCE_ID DESTINATION_ID": "begun" | "finished" }`. A source and a
//! destination have no entry before their first connection.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Document, Name, StateStore, StoreError};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

static DOCUMENT: Document<Stages> = Document::json("restores.json", 1);
/// The key of the stage of all sources and destinations that have no entry.
const OTHERS: &str = "*";
/// How long a restore waits for the store.
const STORE_TIMEOUT: Duration = Duration::from_secs(3);

type Stages = BTreeMap<String, RestoreStage>;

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
        let stored = in_time(DOCUMENT.read(&*self.store)).await?;
        let all = stored.or_if_unreadable(all_begun);
        Ok(all.get(&self.key).or_else(|| all.get(OTHERS)).copied())
    }

    pub(super) async fn write(&self, stage: RestoreStage) -> Result<(), StoreError> {
        let update = DOCUMENT.update(&*self.store, |stored| {
            let mut all = stored.or_if_unreadable(all_begun);
            all.insert(self.key.clone(), stage);
            (Some(all), ())
        });
        in_time(update).await
    }
}

/// Without the record, any restore may be unfinished. One restore too many only repeats retained messages.
fn all_begun() -> Stages {
    [(OTHERS.to_owned(), RestoreStage::Begun)].into()
}

async fn in_time<T>(call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    let after = STORE_TIMEOUT;
    let result = timeout(after, call).await;
    result.unwrap_or(Err(StoreError::Unanswered { after }))
}

#[cfg(test)]
mod tests {
    use bridge_core::MemoryState;

    use super::*;

    #[tokio::test]
    async fn i14_after_damage_each_restore_counts_as_begun_until_it_has_finished() {
        let store = Arc::new(MemoryState::default());
        let damaged = store.replace("restores.json", None, Some("{"));
        assert!(damaged.await.unwrap());
        let [a, b] = ["a", "b"].map(|name| Name::parse(name).unwrap());
        let there = RestoreRecord::new(store.clone(), &a, &b);
        let back = RestoreRecord::new(store, &b, &a);
        assert_eq!(there.read().await, Ok(Some(RestoreStage::Begun)));
        there.write(RestoreStage::Finished).await.unwrap();
        assert_eq!(there.read().await, Ok(Some(RestoreStage::Finished)));
        assert_eq!(back.read().await, Ok(Some(RestoreStage::Begun)));
    }
}
