//! Keeps the idempotency keys of settled messages across restarts. For the design see
//! `docs/dev/design-transports.md#http`.
//!
//! The keys are in a ring of small documents, because a [`StateStore`] can only replace a whole
//! document. The first line of a document is its number, which grows for ever. Each further line is
//! one request. Replicas that share the store append to the same ring.

use std::sync::Arc;

use bridge_core::{Document, Name, StateStore, StoreError, Stored};
use data_encoding::HEXLOWER;

use crate::idempotency::{KeyedRequest, REMEMBERED, fingerprint};

/// Its name ends with the digest of the session and its place in the ring.
static DOCUMENT: Document<KeyPage> = Document::text("idempotency.", 1, KeyPage::decode, |page| {
    Some(page.encode())
});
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

/// The content of one document.
struct KeyPage {
    number: u64,
    requests: Vec<KeyedRequest>,
}

// === impl KeyLog ===

impl KeyLog {
    pub(crate) fn new(store: Arc<dyn StateStore>, session: &Name) -> Self {
        Self {
            store,
            session_digest: HEXLOWER.encode(&fingerprint(&[session.as_str().as_bytes()])),
            newest: 0,
        }
    }

    /// All requests, the oldest first. Those of an unreadable document are missing.
    pub(crate) async fn load(&mut self) -> Result<Vec<KeyedRequest>, StoreError> {
        let mut pages = Vec::new();
        for place in 0..DOCUMENTS {
            match self.document(place).read(&*self.store).await? {
                Stored::Found(page) => pages.push(page),
                Stored::Unreadable => {}
                Stored::Missing => break,
            }
        }
        pages.sort_by_key(|page| page.number);
        self.newest = pages.last().map_or(0, |page| page.number);
        Ok(pages.into_iter().flat_map(|page| page.requests).collect())
    }

    /// Adds requests durably.
    pub(crate) async fn append(&mut self, mut requests: &[KeyedRequest]) -> Result<(), StoreError> {
        while !requests.is_empty() {
            let (document, newest) = (self.document(self.newest), self.newest);
            let change = |stored| {
                let mut page = match stored {
                    // Another replica has gone round the ring.
                    Stored::Found(page @ KeyPage { number, .. }) if number > newest => {
                        return (Some(page), (number, 0));
                    }
                    Stored::Found(page) if page.number == newest => page,
                    _ => KeyPage {
                        number: newest,
                        requests: Vec::new(),
                    },
                };
                let room = KEYS_PER_DOCUMENT.saturating_sub(page.requests.len());
                page.requests.extend(requests.iter().take(room));
                let next = newest.wrapping_add((room <= requests.len()).into());
                (Some(page), (next, room))
            };
            let (next, room) = document.update(&*self.store, change).await?;
            self.newest = next;
            requests = requests.get(room..).unwrap_or_default();
        }
        Ok(())
    }

    fn document(&self, number: u64) -> Document<KeyPage> {
        let place = number % DOCUMENTS;
        DOCUMENT.with_suffix(format_args!("{}.{place}", self.session_digest))
    }
}

// === impl KeyPage ===

impl KeyPage {
    fn decode(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        Some(Self {
            number: lines.next()?.parse().ok()?,
            requests: lines.map(KeyedRequest::decode).collect::<Option<_>>()?,
        })
    }

    fn encode(&self) -> String {
        let mut text = format!("{}\n", self.number);
        for request in &self.requests {
            text.extend([request.encode().as_str(), "\n"]);
        }
        text
    }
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
