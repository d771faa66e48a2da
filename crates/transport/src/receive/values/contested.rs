//! Saves the [contested topics](crate::retained::ordering), because a conflict can outlast the process.
//!
//! The record is a JSON list of digests, which only grows. An unnecessary topic causes only
//! duplicates, so all sessions share one record. The first retained message of a topic is
//! acknowledged after the write: if the process dies before, the broker sends that retained message
//! again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Acknowledge, Receipt, StateStore, StoreError};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::receive::ReaderShared;
use crate::retained::ordering::MAX_CONTESTED;

const DOCUMENT: &str = "contested-topics";
/// How long an acknowledgement or a connection waits for the store.
const STORE_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The acknowledgements that wait for the next write.
#[derive(Debug, Default)]
pub(in crate::receive) struct UnsavedTopics {
    waiting: Mutex<Vec<Arc<JointAck>>>,
    added: Notify,
}

/// Acknowledges a message when the routes have settled it and the write of the record has ended.
#[derive(Debug, Default)]
struct JointAck(Mutex<Option<Receipt>>);

#[derive(Debug)]
struct AckAfterSave(Receipt, Arc<JointAck>);

impl UnsavedTopics {
    /// Asks for a write, and delays this acknowledgement until then.
    pub(in crate::receive) fn add(&self, acknowledge: Receipt) -> Receipt {
        let joint = Arc::<JointAck>::default();
        let mut waiting = self.waiting.lock();
        waiting.push(Arc::clone(&joint));
        self.added.notify_one();
        Receipt::new(AckAfterSave(acknowledge, joint))
    }

    fn take(&self) -> Vec<Arc<JointAck>> {
        std::mem::take(&mut self.waiting.lock())
    }
}

impl Acknowledge for AckAfterSave {
    fn settled(self: Box<Self>) {
        let Self(acknowledge, joint) = *self;
        *joint.0.lock() = Some(acknowledge);
    }

    fn leave(self: Box<Self>) {
        self.0.leave();
    }
}

impl Drop for JointAck {
    fn drop(&mut self) {
        if let Some(acknowledge) = self.0.get_mut().take() {
            acknowledge.settled();
        }
    }
}

/// Reads the record, if the session needs it and does not have it.
pub(in crate::receive) async fn load(shared: &ReaderShared, store: &Arc<dyn StateStore>) {
    if shared.writer.order().needs_restore() && merge(shared, store).await.is_err() {
        shared.unsaved_topics.added.notify_one();
    }
}

/// Keeps the record up to date until the session has `ended`.
pub(in crate::receive) async fn keep_saved(
    shared: &ReaderShared,
    store: &Arc<dyn StateStore>,
    ended: &CancellationToken,
) {
    let (mut fails, mut wanted) = (false, shared.wanted.subscribe());
    loop {
        tokio::select! {
            biased;
            () = shared.unsaved_topics.added.notified() => {}
            () = ended.cancelled() => return,
            () = sleep(RETRY_INTERVAL), if fails => {}
            Ok(()) = wanted.changed() => {
                load(shared, store).await;
                continue;
            }
        }
        let _waiting = shared.unsaved_topics.take();
        let result = merge(shared, store).await;
        if let (Err(error), false) = (&result, fails) {
            warn!(
                event = "contested_topics_not_saved",
                session = %shared.config.name,
                %error,
                "cannot read or save which retained topics both sides write; retrying; if the \
                 bridge stops before that, the brokers may differ until you run `mqtt-bridge resync`"
            );
        }
        fails = result.is_err();
    }
}

/// Merges the topics of the session and of the record, and updates both. A damaged record is
/// replaced.
async fn merge(shared: &ReaderShared, store: &Arc<dyn StateStore>) -> Result<(), StoreError> {
    let update = store.update(DOCUMENT, |text| {
        let saved = text.and_then(|text| serde_json::from_str(text).ok());
        let mut topics: BTreeSet<u64> = saved.unwrap_or_default();
        if topics.len() < MAX_CONTESTED {
            topics.extend(shared.writer.order().contested());
        }
        let text = (!topics.is_empty()).then(|| serde_json::json!(topics).to_string());
        (text, topics)
    });
    let after = STORE_TIMEOUT;
    let topics = timeout(after, update).await;
    let topics = topics.unwrap_or(Err(StoreError::Unanswered { after }))?;
    shared.writer.order().restore(topics);
    Ok(())
}
