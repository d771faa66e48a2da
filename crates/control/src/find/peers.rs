//! Searching the messages that wait at other replicas.

use std::sync::Arc;
use std::time::Instant;

use bridge_core::{PeerQueues, ReadLimit, Seq, StoreError, StoredEntry, View};

use super::cursor::{SearchProgress, WaitingPosition};
use super::{MessageFilter, MessageLocation, READ_LIMIT, SearchBatch, TIME_BUDGET, VIEWS};
use crate::{Control, ControlError, ControlShared, EntryId};

impl Control {
    /// Lets searches also find the messages that wait at other replicas. Only the first call has an
    /// effect.
    pub fn search_peers(&self, peers: Arc<dyn PeerQueues>) {
        if let Ok(shared) = self.running() {
            shared.peers.get_or_init(|| peers);
        }
    }
}

impl ControlShared {
    /// The dead letter with this id, if it still exists. Without a running bridge, the dead letters
    /// of a shared queue are not in the store of this process.
    pub(super) async fn dead_letter_entry(
        &self,
        id: &EntryId,
    ) -> Result<Option<StoredEntry>, StoreError> {
        let Some(peers) = self.peers.get().filter(|_| !self.runtime.is_delivering) else {
            return self.entry_in(View::DeadLetters, id).await;
        };
        let one = ReadLimit {
            entries: 1,
            ..READ_LIMIT
        };
        let mut entries = peers.read(id.seq, one).await?.entries.into_iter();
        let found = entries.find(|(stored, entry)| {
            self.runtime.name_of(stored) == id.binding && entry.seq == id.seq
        });
        Ok(found
            .map(|(_, entry)| entry)
            .filter(|entry| entry.dead_letter.is_some()))
    }

    /// Adds to `batch`. Sets its `next` if the batch is full or the time is over before the end.
    pub(super) async fn find_at_peers(
        &self,
        filter: &MessageFilter,
        most: usize,
        from: &SearchProgress<WaitingPosition>,
        batch: &mut SearchBatch<WaitingPosition>,
    ) -> Result<(), ControlError> {
        let is_wanted = VIEWS.into_iter().any(|view| filter.includes_view(view));
        let Some(peers) = self.peers.get().filter(|_| is_wanted) else {
            return Ok(());
        };
        let reached = match from {
            SearchProgress::After(WaitingPosition::Peer(seq, binding)) => (*seq, binding.as_ref()),
            _ => (Seq::new(0), None),
        };
        let (mut next, began) = (Some(reached.0), Instant::now());
        while let Some(seq) = next {
            if batch.found.len() >= most || began.elapsed() >= TIME_BUDGET {
                batch.next = SearchProgress::After(WaitingPosition::Peer(seq, None));
                break;
            }
            let page = peers.read(seq, READ_LIMIT).await?;
            next = page.next;
            let mut entries = page.entries;
            for (binding, _) in &mut entries {
                *binding = self.runtime.name_of(binding);
            }
            entries.sort_by_key(|(binding, entry)| (entry.seq, binding.clone()));
            for (binding, entry) in entries {
                let view = match (&entry.deferred, &entry.dead_letter) {
                    (_, Some(_)) => View::DeadLetters,
                    (Some(_), None) => View::Deferred,
                    (None, None) => View::Queue,
                };
                if (entry.seq, Some(&binding)) <= reached
                    || !filter.includes_view(view)
                    || !filter.which.matches_binding(&binding)
                {
                    continue;
                }
                let Ok(stored) = &entry.message else {
                    batch.damaged += 1;
                    continue;
                };
                let sent_to = self.sent_to(&binding, stored);
                let facts = Some(super::facts_of(&entry));
                if !self.matches(filter, &binding, (stored, facts), sent_to.as_ref()) {
                    continue;
                }
                let seq = entry.seq;
                let place = match entry.dead_letter {
                    Some(info) => {
                        let binding = binding.clone();
                        let id = EntryId { binding, seq };
                        MessageLocation::DeadLetter { id, info }
                    }
                    None => MessageLocation::AtReplica {
                        replica: entry.replica.unwrap_or_default(),
                        deferred: entry.deferred,
                    },
                };
                let found = self.found(&binding, stored, sent_to, place);
                let position = WaitingPosition::Peer(seq, Some(binding));
                batch.found.push((found, position));
            }
        }
        Ok(())
    }
}
