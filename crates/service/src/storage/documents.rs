//! Logs the stored documents that cannot be read, and shows them as a condition (I14).

use std::collections::BTreeSet;
use std::sync::Arc;

use bridge_core::{BoxFuture, DocumentFault, StateStore, StoreError};
use bridge_runtime::{ConditionType, Symptom};
use parking_lot::Mutex;
use tracing::error;

/// Further faults are only logged, so that a store that damages each write cannot fill the memory.
const MAX_FAULTS: usize = 64;

/// The faults that this process has found. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct DocumentFaults(Arc<Mutex<BTreeSet<DocumentFault>>>);

/// A store that passes its reports to [`DocumentFaults`].
#[derive(Debug)]
struct WatchedState {
    store: Arc<dyn StateStore>,
    faults: DocumentFaults,
}

// === impl DocumentFaults ===

impl DocumentFaults {
    /// `store`, with its faults reported here.
    pub(crate) fn watch(&self, store: Arc<dyn StateStore>) -> Arc<dyn StateStore> {
        let faults = self.clone();
        Arc::new(WatchedState { store, faults })
    }

    /// It lasts until the process ends, like that of a damaged journal.
    pub(crate) fn symptom(&self) -> Option<Symptom> {
        let causes: Vec<_> = self.0.lock().iter().map(ToString::to_string).collect();
        if causes.is_empty() {
            return None;
        }
        let summary = "the bridge has found a stored document that it cannot read";
        Some(Symptom::new(ConditionType::StoreDamaged, summary).because(causes.join("; ")))
    }

    fn add(&self, fault: DocumentFault) {
        let mut faults = self.0.lock();
        if faults.contains(&fault) {
            return;
        }
        error!(
            event = "document_unreadable",
            %fault,
            "cannot read a stored document; no waiting message is lost, but check the pauses and \
             the subscriptions: see \"Documents\" in the book"
        );
        if faults.len() < MAX_FAULTS {
            faults.insert(fault);
        }
    }
}

// === impl WatchedState ===

impl StateStore for WatchedState {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        self.store.load(name)
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        self.store.replace(name, old, new)
    }

    fn report(&self, fault: DocumentFault) {
        self.faults.add(fault);
    }
}
