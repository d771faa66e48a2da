//! What an operator can do with a message that is queued or deferred.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{ReadLimit, Reason, Seq, StoreError, StoredEntry, StoredMessage, View};
use bridge_runtime::operator::{GiveUpError, WatchResult};
use tokio::time::Instant;

use crate::{
    Control, ControlError, ControlShared, EntryId, EntryOutcome, FoundMessage, RedriveVerdict,
};

/// How long to wait until the store has a dead letter.
const STORE_TIMEOUT: Duration = Duration::from_secs(10);
const ONE: ReadLimit = ReadLimit {
    entries: 1,
    bytes: 0,
};

impl Control {
    /// A complete message that is queued or deferred at any replica; `None` if it does not wait any more.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store or the entry cannot be read.
    pub async fn waiting(
        &self,
        id: &EntryId,
    ) -> Result<Option<(FoundMessage, Arc<StoredMessage>)>, ControlError> {
        let shared = self.running()?;
        if let Some(entry) = shared.entry(id).await? {
            let stored = entry.message.clone()?;
            return Ok(Some((shared.located(id, entry, &stored), stored)));
        }
        let entry = shared.entry_at_peers(id).await?;
        let Some(entry) = entry.filter(|entry| entry.dead_letter.is_none()) else {
            return Ok(None);
        };
        let stored = entry.message.clone()?;
        let sent_to = shared.sent_to(&id.binding, &stored);
        let place = shared.location_at_peers(&id.binding, entry);
        Ok(Some((
            shared.found(&id.binding, &stored, sent_to, place),
            stored,
        )))
    }

    /// Whether the message is queued or deferred at this replica, which can then try it or give it up.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store cannot be read.
    pub async fn waits_here(&self, id: &EntryId) -> Result<bool, ControlError> {
        Ok(self.running()?.entry(id).await?.is_some())
    }

    /// For each binding whose messages are delayed at this replica, the reason in words.
    pub fn obstacles(&self) -> BTreeMap<String, String> {
        let obstacles = self.running().map(|shared| shared.obstacles());
        let obstacles = obstacles.unwrap_or_default().into_iter();
        obstacles
            .map(|(binding, condition)| (binding.to_string(), condition.to_string()))
            .collect()
    }

    /// Retries a waiting message now, or the message that it waits behind. Returns what became of
    /// it within `wait`; `None` if it does not wait any more.
    ///
    /// # Errors
    ///
    /// - [`ControlError::NoSuchBinding`] if the configuration does not have the binding.
    /// - [`ControlError::Store`] if the store or the entry cannot be read.
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    pub async fn try_now(
        &self,
        id: &EntryId,
        wait: Duration,
    ) -> Result<Option<RedriveVerdict>, ControlError> {
        let shared = self.running()?;
        let binding = shared.runtime.topology.binding(&id.binding);
        let binding = binding.ok_or(ControlError::NoSuchBinding)?;
        let Some(entry) = shared.entry(id).await? else {
            return Ok(None);
        };
        let stored = entry.message?;
        let watched = binding.watch(stored.id);
        binding.try_now(id.seq, &stored);
        if let Some(sink) = shared
            .runtime
            .topology
            .current()
            .sinks
            .get(&binding.config().spec.sink)
        {
            sink.reconnect_now();
        }
        // If the message left before it was watched, the watcher is never told.
        let has_left = shared.entry(id).await?.is_none();
        let wait = if has_left { Duration::ZERO } else { wait };
        let deadline = Instant::now() + wait;
        let verdict = shared.verdict(&id.binding, Some(watched), deadline);
        Ok(match verdict.await {
            Some(RedriveVerdict::Queued) => {
                shared.entry(id).await?.map(|entry| match entry.deferred {
                    Some(_) => RedriveVerdict::Deferred,
                    None => RedriveVerdict::Queued,
                })
            }
            verdict => verdict,
        })
    }

    /// Turns a waiting message into a dead letter. An operator can redrive it later.
    ///
    /// # Errors
    ///
    /// - [`ControlError::NoSuchBinding`] if the configuration does not have the binding.
    /// - [`ControlError::Store`] if the store or the entry cannot be read.
    /// - [`ControlError::Busy`] if other running calls have selected too many entries.
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    /// - [`ControlError::Failed`] if the task of the call panics.
    pub async fn give_up(&self, id: &EntryId) -> Result<EntryOutcome, ControlError> {
        let shared = self.running()?;
        let binding = shared.runtime.topology.binding(&id.binding);
        let binding = binding.ok_or(ControlError::NoSuchBinding)?;
        let id = id.clone();
        shared
            .clone()
            .detached(1, async move {
                let Some(entry) = shared.entry(&id).await? else {
                    return Ok(EntryOutcome::NotFound);
                };
                let stored = entry.message?;
                let watched = binding.watch(stored.id);
                match binding.give_up(id.seq, &stored, entry.deferred.as_ref()) {
                    Ok(()) => {}
                    Err(GiveUpError::DeadLettersFull) => return Ok(EntryOutcome::DeadLettersFull),
                    Err(GiveUpError::BeingSent) => return Ok(EntryOutcome::BeingSent),
                }
                Ok(match tokio::time::timeout(STORE_TIMEOUT, watched).await {
                    Ok(Ok(WatchResult::Dead(_, _, Reason::GivenUpByOperator))) => {
                        EntryOutcome::GivenUp
                    }
                    // The message was delivered or dropped at the same moment.
                    Ok(_) => EntryOutcome::NotFound,
                    Err(_) => EntryOutcome::Unanswered,
                })
            })
            .await
    }
}

impl ControlShared {
    /// Reads an entry of the queue or of the deferred messages.
    pub(crate) async fn entry(&self, id: &EntryId) -> Result<Option<StoredEntry>, StoreError> {
        for view in [View::Queue, View::Deferred] {
            if let Some(entry) = self.entry_in(view, id).await? {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    /// Reads an entry of one view.
    pub(crate) async fn entry_in(
        &self,
        view: View,
        id: &EntryId,
    ) -> Result<Option<StoredEntry>, StoreError> {
        let before = id.seq.get().saturating_sub(1);
        let after = (before > 0).then(|| Seq::new(before));
        let page = self
            .runtime
            .store
            .read(&id.binding, view, after, ONE)
            .await?;
        Ok(page.into_iter().find(|entry| id.may_name(entry)))
    }

    fn located(&self, id: &EntryId, entry: StoredEntry, stored: &StoredMessage) -> FoundMessage {
        let sent_to = self.sent_to(&id.binding, stored);
        let obstacle = self.obstacles().remove(&id.binding);
        let place = self.location_of(entry, id.clone(), None, obstacle);
        self.found(&id.binding, stored, sent_to, place)
    }

    /// Where a message waits, in words; `None` if it does not wait any more.
    pub(crate) async fn find_view(&self, id: &EntryId) -> Option<String> {
        let entry = self.entry(id).await.ok()??;
        let stored = entry.message.clone().ok()?;
        Some(self.located(id, entry, &stored).place.to_string())
    }
}
