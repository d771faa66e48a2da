//! Importing dead letters that this bridge or another one has exported.

use std::collections::VecDeque;
use std::sync::Arc;

use bridge_core::{BindingKey, Cause, DeadLetterInfo, MessageId, StoredMessage};
use tokio::sync::{OwnedMutexGuard, Semaphore};

use super::inject::tokens;
use super::recent::Recent;
use super::{Control, ControlError, EntryId, MOST_AT_ONCE, Outcome, Shared};
use crate::binding::NotTaken;
use crate::lane::{Fate, Watched};

/// How many imports, and how many bytes of them, the store handles at a time. Later ones follow
/// when earlier ones are on disk.
const AT_ONCE: usize = 256;
const BYTES_AT_ONCE: u64 = 1 << 20;

/// An exported dead letter that is to be stored again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Import {
    /// The binding that gets it.
    pub binding: BindingKey,
    /// The message as it was exported.
    pub stored: StoredMessage,
    /// Why it was given up.
    pub info: DeadLetterInfo,
}

/// The binding and the exported id of a message.
type Origin = (BindingKey, MessageId);

/// The latest imports, by what was imported.
pub(super) type Imports = Recent<Origin, EntryId>;

/// The right to import. Only one caller has it at a time; dropping it gives it back.
#[derive(Debug)]
pub struct Importer {
    control: Control,
    imports: OwnedMutexGuard<Imports>,
}

impl Control {
    /// Begins an import, if no other import is running. Call this before reading the lines of the
    /// import, so that only one import is in memory at a time.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or
    /// [`ControlError::ImportUnderWay`] if another import is running.
    pub fn importer(&self) -> Result<Importer, ControlError> {
        let imports = self.running()?.imports.clone().try_lock_owned();
        Ok(Importer {
            control: self.clone(),
            imports: imports.map_err(|_| ControlError::ImportUnderWay)?,
        })
    }
}

impl Importer {
    /// Stores dead letters that this bridge or another one has exported. Keeps the given order, and
    /// returns the result of each. One call takes at most [`MOST_AT_ONCE`].
    ///
    /// An import that has begun is finished, also when the future is dropped. Repeating the same
    /// call then changes nothing, unless the bridge was restarted in between. A stop ends the
    /// import: the remaining dead letters are not stored.
    ///
    /// # Errors
    ///
    /// A failure of a single dead letter is part of its result. The whole call fails with:
    ///
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    /// - [`ControlError::TooMany`] if the call names more than [`MOST_AT_ONCE`] entries.
    /// - [`ControlError::Busy`] if other running calls have selected too many entries.
    /// - [`ControlError::Failed`] if the task of the call panics.
    pub async fn import(self, all: Vec<Import>) -> Result<Vec<Outcome>, ControlError> {
        let shared = self.control.running()?;
        let work = shared.clone();
        work.detached(all.len(), async move {
            let mut pipeline = Pipeline {
                shared,
                imports: self.imports,
                shares: Arc::new(Semaphore::new(MOST_AT_ONCE)),
                under_way: VecDeque::new(),
                outcomes: Vec::with_capacity(all.len()),
            };
            for import in all {
                pipeline.begin(import).await;
            }
            while !pipeline.under_way.is_empty() {
                pipeline.first_ends().await;
            }
            Ok(pipeline.outcomes)
        })
        .await
    }
}

/// Sends several imports to the store at a time, so that one sync of the disk serves many of them.
/// Imports and outcomes keep the given order.
struct Pipeline {
    shared: Arc<Shared>,
    imports: OwnedMutexGuard<Imports>,
    /// One permit for each import that has not settled.
    shares: Arc<Semaphore>,
    under_way: VecDeque<Begun>,
    outcomes: Vec<Outcome>,
}

struct Begun {
    origin: Origin,
    size: u64,
    /// The watcher that tells the result, or the outcome if it is already known.
    put: Result<Watched, Outcome>,
}

impl Pipeline {
    /// Stores one import as soon as there is room for it, unless it was already imported or the
    /// bridge stops.
    async fn begin(&mut self, import: Import) {
        let Import {
            binding,
            mut stored,
            info,
        } = import;
        let size = stored.message.size();
        let origin = (binding, stored.id);
        while !self.has_place(&origin, size) {
            self.first_ends().await;
        }
        stored.cause = Some(Cause {
            id: stored.id,
            redrives: stored.redrives(),
        });
        stored.id = self.shared.new_id();
        let stored = Arc::new(stored);
        let mut put = self.put(&origin, &stored, &info).await;
        while matches!(put, Err(Outcome::StoreFailed(_))) && !self.under_way.is_empty() {
            // The store holds the failed puts until it works again, and this import has to wait
            // with them.
            self.first_ends().await;
            put = self.put(&origin, &stored, &info).await;
        }
        self.under_way.push_back(Begun { origin, size, put });
    }

    fn has_place(&self, origin: &Origin, size: u64) -> bool {
        let bytes: u64 = self.under_way.iter().map(|begun| begun.size).sum();
        self.under_way.len() < AT_ONCE
            && (bytes == 0 || bytes + size <= BYTES_AT_ONCE)
            // The same message again has to wait, because the result of the first import decides.
            && self.under_way.iter().all(|begun| begun.origin != *origin)
    }

    async fn put(
        &self,
        origin: &Origin,
        stored: &Arc<StoredMessage>,
        info: &DeadLetterInfo,
    ) -> Result<Watched, Outcome> {
        let shared = &self.shared;
        if let Some(made) = self.imports.get(origin) {
            // A deleted dead letter may be imported again. A redriven one still exists as a
            // message.
            let is_deleted =
                matches!(shared.letter(made).await, Ok(None)) && !shared.moves().know(made);
            if !is_deleted {
                return Err(Outcome::AlreadyImported(made.clone()));
            }
        }
        let binding = shared.serving.binding(&origin.0);
        let binding = binding.ok_or(Outcome::BindingNotFound)?;
        if shared.stopping.is_cancelled() {
            return Err(Outcome::Stopping);
        }
        let share = self.shares.clone().try_acquire_owned();
        let (mut tokens, _) = tokens(share.map_err(|_| Outcome::StoreFailed(None))?, 1);
        let token = tokens.pop().ok_or(Outcome::StoreFailed(None))?;
        let watched = binding.watch(stored.id);
        match binding.import(stored, token, info.clone()) {
            Ok(()) => Ok(watched),
            Err(NotTaken::Full) => Err(Outcome::DeadLettersFull),
            Err(NotTaken::StoreFails) => Err(Outcome::StoreFailed(None)),
        }
    }

    /// Waits for the end of the first import. Every put gets an answer, also while the bridge
    /// stops. Only if the store does not answer before the time for the stop is over, the outcome
    /// stays unknown.
    async fn first_ends(&mut self) {
        let Some(Begun { origin, put, .. }) = self.under_way.pop_front() else {
            return;
        };
        let outcome = match put {
            Err(outcome) => outcome,
            Ok(watched) => tokio::select! {
                biased;
                came = watched => match came {
                    Ok(Fate::Dead(seq, _)) => {
                        let binding = origin.0.clone();
                        let made = EntryId { binding, seq };
                        self.imports.insert(origin, made.clone());
                        Outcome::Imported(made)
                    }
                    Ok(_) => Outcome::StoreFailed(None),
                    Err(_) => Outcome::Unanswered,
                },
                () = self.shared.given_up.cancelled() => Outcome::Unanswered,
            },
        };
        self.outcomes.push(outcome);
    }
}
