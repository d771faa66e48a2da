//! Keeps the idempotency keys of settled messages across restarts (decision 46).
//!
//! The keys are in a ring of small documents, because a [`StateStore`] can only replace a whole
//! document. The first line of a document is its number, which grows for ever. Each further line is
//! one request. Replicas that share the store append to the same ring.

use std::sync::Arc;

use bridge_core::{Name, StateStore, StoreError};
use data_encoding::HEXLOWER;

use crate::idempotency::{KeyedRequest, REMEMBERED, fingerprint};

/// A full document has 22 kB.
const KEYS_PER_DOCUMENT: usize = 500;
/// One more than the remembered keys need, because the newest document is not full.
const DOCUMENTS: u64 = (REMEMBERED / KEYS_PER_DOCUMENT) as u64 + 1;

pub(crate) struct KeyLog {
    store: Arc<dyn StateStore>,
    /// The name of a session may be too long for the name of a document.
    session_digest: String,
    /// The number of the newest document that is known.
    newest: u64,
}

impl KeyLog {
    pub(crate) fn new(store: Arc<dyn StateStore>, session: &Name) -> Self {
        Self {
            store,
            session_digest: HEXLOWER.encode(&fingerprint(&[session.as_str().as_bytes()])),
            newest: 0,
        }
    }

    /// All requests, the oldest first. Damaged lines are left out.
    pub(crate) async fn load(&mut self) -> Result<Vec<KeyedRequest>, StoreError> {
        let mut documents = Vec::new();
        for place in 0..DOCUMENTS {
            let Some(text) = self.store.load(&self.name(place)).await? else {
                break;
            };
            let requests: Vec<_> = text.lines().filter_map(KeyedRequest::decode).collect();
            documents.extend(number(&text).map(|number| (number, requests)));
        }
        documents.sort_by_key(|(number, _)| *number);
        self.newest = documents.last().map_or(0, |(number, _)| *number);
        Ok(documents
            .into_iter()
            .flat_map(|(_, requests)| requests)
            .collect())
    }

    /// Adds requests durably.
    pub(crate) async fn append(&mut self, mut requests: &[KeyedRequest]) -> Result<(), StoreError> {
        while !requests.is_empty() {
            let (name, newest) = (self.name(self.newest), self.newest);
            let change = |old: Option<&str>| {
                let mut text = match old.and_then(|old| Some((number(old)?, old))) {
                    // Another replica has gone round the ring.
                    Some((found, old)) if found > newest => {
                        return (Some(old.to_owned()), (found, 0));
                    }
                    Some((found, old)) if found == newest => old.to_owned(),
                    _ => format!("{newest}\n"),
                };
                let room = (KEYS_PER_DOCUMENT + 1).saturating_sub(text.lines().count());
                for request in requests.iter().take(room) {
                    text.extend([request.encode().as_str(), "\n"]);
                }
                let next = newest.wrapping_add((room <= requests.len()).into());
                (Some(text), (next, room))
            };
            let (next, room) = self.store.update(&name, change).await?;
            self.newest = next;
            requests = requests.get(room..).unwrap_or_default();
        }
        Ok(())
    }

    fn name(&self, number: u64) -> String {
        format!("idempotency.{}.{}", self.session_digest, number % DOCUMENTS)
    }
}

fn number(document: &str) -> Option<u64> {
    document.lines().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use bridge_core::{MemoryState, Message};

    use super::*;

    #[tokio::test]
    async fn two_replicas_keep_the_latest_keys_in_a_bounded_ring() {
        let store: Arc<dyn StateStore> = Arc::new(MemoryState::default());
        let log = |session: &str| KeyLog::new(store.clone(), &session.parse().unwrap());
        let message = Message::new("t".parse().unwrap(), "");
        let all: Vec<_> = (0..REMEMBERED + 1_234)
            .map(|number| KeyedRequest::new(&number.to_be_bytes(), &message))
            .collect();
        let (mut idle, mut busy) = (log("a"), log("a"));
        let (most, last) = all.split_at(all.len() - 3);
        for requests in most.chunks(777) {
            busy.append(requests).await.unwrap();
        }
        idle.append(last).await.unwrap();
        let loaded = log("a").load().await.unwrap();
        assert!(loaded == all[1_000..], "{} keys", loaded.len());
        assert!(log("b").load().await.unwrap().is_empty());
    }
}
