//! Loads the [`AppliedConfig`] from the store, reconciles it with the configuration, and saves it.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{StateStore, Store, StoreError, StoreUsage, Timestamp};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tracing::{error, info, warn};

use super::AppliedConfig;

/// How long a start, a reload or an operator waits for the store.
const STORE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a start waits for a local disk. Only the record knows which bindings are paused.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(60);

/// Reads and writes the record. If the store fails, the bridge goes on with what it knows, and
/// [`ConfigRecorder::refresh`] tries again.
#[derive(Debug)]
pub struct ConfigRecorder {
    state: Arc<dyn StateStore>,
    /// The store, if only this process uses it. Otherwise nobody knows whether a queue is empty.
    own_store: Option<Arc<dyn Store>>,
    known: Mutex<KnownRecord>,
}

#[derive(Debug, Default)]
struct KnownRecord {
    /// The configuration of this process; `None` if it only reads the record.
    wanted: Option<AppliedConfig>,
    /// Its earlier configurations that were never saved, the oldest first. They may name renames.
    unsaved: Vec<AppliedConfig>,
    /// The document when it was last read or written.
    stored: Option<String>,
    /// That document, reconciled with `wanted`.
    applied: Arc<AppliedConfig>,
    is_unsaved: bool,
    /// The store has been asked before.
    was_asked: bool,
}

impl ConfigRecorder {
    /// A recorder that knows nothing yet. `own_store` is `None` if replicas share the queues.
    pub fn new(state: Arc<dyn StateStore>, own_store: Option<Arc<dyn Store>>) -> Self {
        Self {
            state,
            own_store,
            known: Mutex::default(),
        }
    }

    /// Whether replicas share the record.
    pub const fn is_shared(&self) -> bool {
        self.own_store.is_none()
    }

    /// The record as this process knows it.
    pub async fn applied(&self) -> Arc<AppliedConfig> {
        self.known.lock().await.applied.clone()
    }

    /// Reconciles the record with another configuration, and saves it.
    pub async fn apply(&self, mut wanted: AppliedConfig, now: Timestamp) -> Arc<AppliedConfig> {
        wanted.applied_at = now.as_millis();
        let mut known = self.known.lock().await;
        // If another replica has already recorded this change, it is not made a second time.
        let saved = known
            .stored
            .as_deref()
            .filter(|_| !known.is_unsaved)
            .map(parse);
        let own = self.reconcile(&known.applied, &wanted);
        known.applied = Arc::new(match saved {
            Some(saved) => self
                .reconcile(&saved, &wanted)
                .with_order_of(&known.applied, &own),
            None => own,
        });
        let earlier = known.wanted.replace(wanted).filter(|_| known.is_unsaved);
        known.unsaved.extend(earlier);
        known.is_unsaved = true;
        if let Err(error) = self.synchronize(&mut known, &|_| {}).await {
            warn!(
                event = "applied_not_recorded",
                %error,
                "cannot read or write the record of the applied configuration; retrying; until \
                 then, the messages of a binding that was renamed before the start may wait"
            );
        }
        let KnownRecord {
            wanted, applied, ..
        } = &mut *known;
        if let Some(wanted) = wanted {
            wanted.keep_queues_of(applied);
        }
        applied.clone()
    }

    /// Reads what other replicas have recorded, and saves what is not saved yet.
    ///
    /// # Errors
    /// The store has failed or has not answered.
    pub async fn refresh(&self) -> Result<Arc<AppliedConfig>, StoreError> {
        let mut known = self.known.lock().await;
        if self.is_shared() || known.is_unsaved || known.wanted.is_none() {
            self.synchronize(&mut known, &|_| {}).await?;
        }
        Ok(known.applied.clone())
    }

    /// Changes the record, and saves it.
    ///
    /// # Errors
    /// The store has failed or has not answered.
    pub async fn edit(
        &self,
        edit: &(dyn Fn(&mut AppliedConfig) + Sync),
    ) -> Result<Arc<AppliedConfig>, StoreError> {
        let mut known = self.known.lock().await;
        known.is_unsaved = true;
        self.synchronize(&mut known, edit).await?;
        Ok(known.applied.clone())
    }

    /// Only a change at this process is written. So a replica with the old file does not undo what
    /// one with the new file has recorded.
    async fn synchronize(
        &self,
        known: &mut KnownRecord,
        edit: &(dyn Fn(&mut AppliedConfig) + Sync),
    ) -> Result<(), StoreError> {
        let name = AppliedConfig::DOCUMENT;
        let is_first = !std::mem::replace(&mut known.was_asked, true);
        let after = if is_first && !self.is_shared() {
            FIRST_READ_TIMEOUT
        } else {
            STORE_TIMEOUT
        };
        let exchange = async {
            loop {
                let stored = self.state.load(name).await?;
                if stored != known.stored {
                    let mut theirs = stored.as_deref().map(parse).unwrap_or_default();
                    let at_start = known.wanted.iter().filter(|_| known.stored.is_none());
                    for (old, new) in at_start.flat_map(|wanted| theirs.renames(wanted)) {
                        info!(
                            event = "config_change",
                            "binding {new}: takes over the queue of {old}"
                        );
                    }
                    for earlier in &known.unsaved {
                        theirs = self.reconcile(&theirs, earlier);
                    }
                    let mut ours = known.wanted.as_ref().map(|it| self.reconcile(&theirs, it));
                    if let Some(ours) = ours.as_mut().filter(|_| !known.is_unsaved) {
                        ours.spare_bindings_of(&theirs);
                    }
                    (known.applied, known.stored) = (Arc::new(ours.unwrap_or(theirs)), stored);
                }
                if !known.is_unsaved {
                    return Ok(());
                }
                let mut next = AppliedConfig::clone(&known.applied);
                edit(&mut next);
                // Maps with texts as keys always serialize.
                let text = serde_json::to_string(&next).ok();
                let (old, new) = (known.stored.as_deref(), text.as_deref());
                if old == new || self.state.replace(name, old, new).await? {
                    (known.applied, known.stored, known.is_unsaved) = (Arc::new(next), text, false);
                    known.unsaved.clear();
                    return Ok(());
                }
            }
        };
        let answer = timeout(after, exchange).await;
        answer.unwrap_or(Err(StoreError::Unanswered { after }))
    }

    fn reconcile(&self, applied: &AppliedConfig, wanted: &AppliedConfig) -> AppliedConfig {
        applied.reconcile(wanted, &|name| {
            let both = self.own_store.as_ref().zip(name.parse().ok());
            both.is_some_and(|(store, key)| store.usage(&key) == StoreUsage::default())
        })
    }
}

/// A damaged record counts as an empty one, because the bridge can always start (I34).
fn parse(text: &str) -> AppliedConfig {
    serde_json::from_str(text).unwrap_or_else(|error| {
        error!(
            event = "applied_record_damaged",
            %error,
            "the record of the applied configuration is damaged: pauses and former names are \
             forgotten; `mqtt-bridge status` shows the queues that now have no binding"
        );
        AppliedConfig::default()
    })
}
