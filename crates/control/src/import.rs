//! Importing dead letters that this bridge or another one has exported.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, DeadLetterInfo, MessageId, RedriveOrigin, StoreError, StoredMessage,
};
use bridge_runtime::operator::InjectError;
use bridge_runtime::operator::{WatchReceiver, WatchResult};
use tokio::sync::{OwnedMutexGuard, Semaphore};

use crate::recent::RecentMap;
use crate::scan::{DeadLetterScan, ReadOrder};
use crate::{
    Control, ControlError, ControlShared, DeadLetterFilter, EntryId, EntryOutcome, MAX_PER_CALL,
};

/// How many imports, and how many bytes of them, the store handles at a time. Later ones follow
/// when earlier ones are on disk.
const MAX_IN_FLIGHT: usize = 256;
const MAX_BYTES_IN_FLIGHT: u64 = 1 << 20;

/// An exported dead letter that is to be stored again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetterImport {
    /// The binding that gets it.
    pub binding: BindingKey,
    /// The message as it was exported.
    pub stored: StoredMessage,
    /// Why it was given up.
    pub info: DeadLetterInfo,
}

/// The binding and the exported id of a message.
type ImportKey = (BindingKey, MessageId);

/// The latest imports, by what was imported.
pub(crate) type RecentImports = RecentMap<ImportKey, EntryId>;

/// The right to import. Only one caller has it at a time; dropping it gives it back.
#[derive(Debug)]
pub struct Importer {
    control: Control,
    imports: OwnedMutexGuard<RecentImports>,
}

impl Control {
    /// Begins an import, if no other import is running. Call this before reading the lines of the
    /// import, so that only one import is in memory at a time.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or
    /// [`ControlError::ImportInProgress`] if another import is running.
    pub fn importer(&self) -> Result<Importer, ControlError> {
        let imports = self.running()?.imports.clone().try_lock_owned();
        Ok(Importer {
            control: self.clone(),
            imports: imports.map_err(|_| ControlError::ImportInProgress)?,
        })
    }
}

impl Importer {
    /// Stores dead letters that this bridge or another one has exported. Keeps the given order, and
    /// returns the result of each. One call takes at most [`MAX_PER_CALL`].
    ///
    /// A dead letter that its binding already has is left out, so a call can be repeated. An import that
    /// has begun is finished, also when the future is dropped. A stop ends the import: the remaining dead
    /// letters are not stored.
    ///
    /// # Errors
    ///
    /// A failure of a single dead letter is part of its result. The whole call fails with:
    ///
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    /// - [`ControlError::Store`] if the existing dead letters cannot be read.
    /// - [`ControlError::TooMany`] if the call names more than [`MAX_PER_CALL`] entries.
    /// - [`ControlError::Busy`] if other running calls have selected too many entries.
    /// - [`ControlError::Failed`] if the task of the call panics.
    pub async fn import(
        self,
        all: Vec<DeadLetterImport>,
    ) -> Result<Vec<EntryOutcome>, ControlError> {
        let shared = self.control.running()?;
        let work = shared.clone();
        work.detached(all.len(), async move {
            let mut existing = find_existing(&shared, &all).await?;
            let mut pipeline = ImportPipeline {
                shared,
                imports: self.imports,
                permits: Arc::new(Semaphore::new(MAX_PER_CALL)),
                in_flight: VecDeque::new(),
                outcomes: Vec::with_capacity(all.len()),
            };
            for (line, import) in all.into_iter().enumerate() {
                pipeline.begin(import, existing.remove(&line)).await;
            }
            while !pipeline.in_flight.is_empty() {
                pipeline.complete_oldest().await;
            }
            Ok(pipeline.outcomes)
        })
        .await
    }
}

/// Finds the indexes in `all` whose dead letter is already in the store: the original, or a copy from an
/// earlier import. A copy keeps `last_refusal`, so only that range of times is read.
async fn find_existing(
    shared: &Arc<ControlShared>,
    all: &[DeadLetterImport],
) -> Result<HashMap<usize, EntryId>, StoreError> {
    // After a correction of the clock, an export has other times than the store.
    let has_same_times = !shared.runtime.clock.history().has_corrections();
    let refusals = (all.iter().filter(|_| has_same_times)).map(|it| it.info.last_refusal);
    let filter = DeadLetterFilter {
        since: refusals.clone().min(),
        until: refusals.max().map(|it| it.after(Duration::from_millis(1))),
        ..DeadLetterFilter::default()
    };
    let mut bindings = shared.bindings(&filter).await?;
    bindings.retain(|binding| all.iter().any(|it| it.binding == *binding));
    let mut lines = HashMap::<_, Vec<_>>::new();
    for (line, import) in all.iter().enumerate() {
        lines
            .entry(import.stored.id)
            .or_default()
            .push((line, import));
    }
    let mut scan = DeadLetterScan::new(ReadOrder::OldestFirst, bindings, filter);
    let mut existing = HashMap::new();
    while let Some(found) = scan.next(shared).await? {
        let Ok(Some(letter)) = found.letter else {
            continue;
        };
        let ids = [Some(letter.stored.id), letter.stored.cause.map(|it| it.id)];
        for (line, import) in ids
            .iter()
            .flatten()
            .filter_map(|id| lines.get(id))
            .flatten()
        {
            if import.binding == letter.id.binding && is_unchanged(&import.stored, &letter.stored) {
                existing.insert(*line, letter.id.clone());
            }
        }
    }
    Ok(existing)
}

/// A line that an operator has corrected is a new dead letter, although it has the old id.
fn is_unchanged(line: &StoredMessage, stored: &StoredMessage) -> bool {
    line.message == stored.message && line.stage == stored.stage
}

/// Sends several imports to the store at a time, so that one sync of the disk serves many of them.
/// Imports and outcomes keep the given order.
struct ImportPipeline {
    shared: Arc<ControlShared>,
    imports: OwnedMutexGuard<RecentImports>,
    /// One permit for each import that has not settled.
    permits: Arc<Semaphore>,
    in_flight: VecDeque<PendingImport>,
    outcomes: Vec<EntryOutcome>,
}

struct PendingImport {
    origin: ImportKey,
    size: u64,
    /// The watcher that tells the result, or the outcome if it is already known.
    put: Result<WatchReceiver, EntryOutcome>,
}

impl ImportPipeline {
    /// Stores one import as soon as there is room for it, unless its dead letter is `existing`,
    /// it was already imported, or the bridge stops.
    async fn begin(&mut self, import: DeadLetterImport, existing: Option<EntryId>) {
        let DeadLetterImport {
            binding,
            mut stored,
            info,
        } = import;
        let size = stored.message.size();
        let origin = (binding, stored.id);
        while !self.has_room(&origin, size) {
            self.complete_oldest().await;
        }
        stored.cause = Some(RedriveOrigin {
            id: stored.id,
            redrives: stored.redrives(),
        });
        stored.id = self.shared.new_id();
        let stored = Arc::new(stored);
        let mut put = match existing {
            Some(existing) => Err(EntryOutcome::AlreadyImported(existing)),
            None => self.put(&origin, &stored, &info).await,
        };
        while matches!(put, Err(EntryOutcome::StoreFailed(_))) && !self.in_flight.is_empty() {
            // The store holds the failed puts until it works again, and this import has to wait
            // with them.
            self.complete_oldest().await;
            put = self.put(&origin, &stored, &info).await;
        }
        self.in_flight
            .push_back(PendingImport { origin, size, put });
    }

    fn has_room(&self, origin: &ImportKey, size: u64) -> bool {
        let bytes: u64 = self.in_flight.iter().map(|begun| begun.size).sum();
        self.in_flight.len() < MAX_IN_FLIGHT
            && (bytes == 0 || bytes + size <= MAX_BYTES_IN_FLIGHT)
            // A second import of the same message waits, because it depends on the result of the
            // first.
            && self.in_flight.iter().all(|begun| begun.origin != *origin)
    }

    async fn put(
        &self,
        origin: &ImportKey,
        stored: &Arc<StoredMessage>,
        info: &DeadLetterInfo,
    ) -> Result<WatchReceiver, EntryOutcome> {
        let shared = &self.shared;
        if let Some(made) = self.imports.get(origin) {
            let is_there = match shared.dead_letter(made).await {
                Ok(Some(letter)) => is_unchanged(stored, &letter.stored),
                // A deleted dead letter may be imported again. A redriven one still exists as a message.
                Ok(None) => shared.moves().contains(made),
                Err(_) => true,
            };
            if is_there {
                return Err(EntryOutcome::AlreadyImported(made.clone()));
            }
        }
        let binding = shared.runtime.topology.binding(&origin.0);
        let binding = binding.ok_or(EntryOutcome::BindingNotFound)?;
        if shared.runtime.stopping.is_cancelled() {
            return Err(EntryOutcome::Stopping);
        }
        let share = self.permits.clone().try_acquire_owned();
        let share = share.map_err(|_| EntryOutcome::StoreFailed(None))?;
        let watched = binding.watch(stored.id);
        match binding.import(stored, share, info.clone()) {
            Ok(()) => Ok(watched),
            Err(InjectError::Full) => Err(EntryOutcome::DeadLettersFull),
            Err(InjectError::StoreFails) => Err(EntryOutcome::StoreFailed(None)),
        }
    }

    /// Waits for the end of the first import. Every put gets an answer, also while the bridge
    /// stops. The outcome stays unknown only if the store does not answer before the stop times
    /// out.
    async fn complete_oldest(&mut self) {
        let Some(PendingImport { origin, put, .. }) = self.in_flight.pop_front() else {
            return;
        };
        let outcome = match put {
            Err(outcome) => outcome,
            Ok(watched) => tokio::select! {
                biased;
                result = watched => match result {
                    Ok(WatchResult::Dead(seq, message, _)) => {
                        let made = EntryId::new(&origin.0, seq, message);
                        self.imports.insert(origin, made.clone());
                        EntryOutcome::Imported(made)
                    }
                    Ok(_) => EntryOutcome::StoreFailed(None),
                    Err(_) => EntryOutcome::Unanswered,
                },
                () = self.shared.runtime.given_up.cancelled() => EntryOutcome::Unanswered,
            },
        };
        self.outcomes.push(outcome);
    }
}
