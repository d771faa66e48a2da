//! Searching the messages that wait in a shared queue.
//!
//! A replica reads its own waiting messages from the database too. So each replica finds the same
//! messages in the same order, and can continue the search of another one.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{BindingKey, PeerQueues, ReadLimit, Seq, StoreError, StoredEntry, View};
use tokio::time::timeout;

use super::cursor::{SearchProgress, WaitingPosition};
use super::{MessageFilter, MessageLocation, READ_LIMIT, SearchBatch, TIME_BUDGET, VIEWS};
use crate::{Control, ControlError, ControlShared, EntryId};

/// How long a search waits until the database knows the latest deliveries of this replica.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

impl Control {
    /// Lets searches and deletes read the messages of all replicas. Only the first call has an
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
        if self.peers.get().is_none() || self.runtime.is_delivering {
            return self.entry_in(View::DeadLetters, id).await;
        }
        let entry = self.entry_at_peers(id).await?;
        Ok(entry.filter(|entry| entry.dead_letter.is_some()))
    }

    /// The entry with this id, if another replica has it.
    pub(crate) async fn entry_at_peers(
        &self,
        id: &EntryId,
    ) -> Result<Option<StoredEntry>, StoreError> {
        let Some(peers) = self.peers.get() else {
            return Ok(None);
        };
        let one = ReadLimit {
            entries: 1,
            ..READ_LIMIT
        };
        let mut entries = peers.read(id.seq, one).await?.entries.into_iter();
        let found = entries.find(|(stored, entry)| {
            self.runtime.name_of(stored) == id.binding && id.may_name(entry)
        });
        Ok(found.map(|(_, entry)| entry))
    }

    /// Where an entry of the shared queue is.
    pub(crate) fn location_at_peers(
        &self,
        binding: &BindingKey,
        entry: StoredEntry,
    ) -> MessageLocation {
        let id = EntryId::of(binding, &entry);
        if let Some(info) = entry.dead_letter {
            return MessageLocation::DeadLetter { id, info };
        }
        let served = self.runtime.topology.binding(binding);
        let window = served.map(|binding| binding.config().spec.deferral.window);
        let until = entry.deferred.as_ref().zip(window);
        MessageLocation::AtReplica {
            entry: id,
            until: until.map(|(info, window)| info.first_refusal.after(window)),
            replica: entry.replica.unwrap_or_default(),
            deferred: entry.deferred,
        }
    }

    /// Adds to `batch`. Sets its `next` if the batch is full or the time is over before the end.
    pub(super) async fn find_at_peers(
        &self,
        filter: &MessageFilter,
        most: usize,
        from: &SearchProgress<WaitingPosition>,
        batch: &mut SearchBatch<WaitingPosition>,
    ) -> Result<(), ControlError> {
        // A running replica reads the dead letters from its store.
        let is_read_here = |view| view != View::DeadLetters || !self.runtime.is_delivering;
        let is_wanted = VIEWS
            .into_iter()
            .any(|view| is_read_here(view) && filter.includes_view(view));
        let Some(peers) = self.peers.get().filter(|_| is_wanted) else {
            return Ok(());
        };
        let reached = match from {
            SearchProgress::After(WaitingPosition::Peer(seq, binding)) => (*seq, binding.as_ref()),
            _ => (Seq::new(0), None),
        };
        if self.runtime.is_delivering {
            // If this fails, the search shows messages as queued that were delivered a moment ago.
            drop(timeout(FLUSH_TIMEOUT, self.runtime.store.flush()).await);
        }
        let (mut next, began) = (Some(reached.0), Instant::now());
        while let Some(seq) = next {
            if batch.found.len() >= most.min(batch.fitting() + 1) || began.elapsed() >= TIME_BUDGET
            {
                batch.next = SearchProgress::After(WaitingPosition::Peer(seq, None));
                break;
            }
            let page = peers.read_all(seq, READ_LIMIT).await?;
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
                let Ok(stored) = &entry.message.clone() else {
                    batch.damaged += 1;
                    continue;
                };
                let sent_to = self.sent_to(&binding, stored);
                let facts = Some(super::facts_of(&entry));
                if !self.matches(filter, &binding, (stored, facts), sent_to.as_ref()) {
                    continue;
                }
                let seq = entry.seq;
                let place = self.location_at_peers(&binding, entry);
                let found = self.found(&binding, stored, sent_to, place);
                let found = found.with_payload(filter, stored);
                let position = WaitingPosition::Peer(seq, Some(binding));
                batch.found.push((found, position));
            }
        }
        Ok(())
    }
}
