//! Stores each batch as one object.

use bridge_core::{Answer, BoxFuture, Outgoing};
use bridge_transport_kit::{BatchSlot, LinkFault, Sender};
use object_store::path::Path;
use tokio::sync::Semaphore;

use crate::object::{self, Object};

/// How many objects of a session are compressed and stored at a time.
pub(crate) const PARALLEL_OBJECTS: usize = 8;

/// A bucket or a folder.
pub(crate) trait ObjectStorage: Send + Sync {
    /// Stores the whole object or nothing. The answer is for all its messages.
    fn put(
        &self,
        folder: Path,
        object: Object,
    ) -> impl Future<Output = Result<Answer, LinkFault>> + Send;

    /// Says why no object can be stored in `folder`, if that shows without storing one.
    fn probe(&self, folder: Path)
    -> impl Future<Output = Result<Option<String>, LinkFault>> + Send;
}

pub(crate) struct ObjectSender<S> {
    storage: S,
    permits: Semaphore,
}

impl<S> ObjectSender<S> {
    pub(crate) const fn new(storage: S) -> Self {
        Self {
            storage,
            permits: Semaphore::const_new(PARALLEL_OBJECTS),
        }
    }
}

impl<S: ObjectStorage> Sender for ObjectSender<S> {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async {
            let Some(first) = batch.first() else {
                return Ok(());
            };
            let folder = object::folder(&first.outgoing.message.topic);
            // After a fault, the calls that wait here end at once instead of failing one by one.
            let Ok(_permit) = self.permits.acquire().await else {
                return Ok(());
            };
            let messages: Vec<_> = batch.iter().map(|slot| slot.outgoing.clone()).collect();
            let compressing = tokio::task::spawn_blocking(move || Object::of(&messages));
            let object = compressing.await.map_err(LinkFault::unavailable)??;
            let answer = self.storage.put(folder, object).await;
            if matches!(answer, Err(LinkFault::Unavailable(_))) {
                self.permits.close();
            }
            let answer = answer?;
            for slot in batch {
                slot.answer = Some(answer.clone());
            }
            Ok(())
        })
    }

    fn probe<'a>(&'a self, test: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        Box::pin(self.storage.probe(object::folder(&test.message.topic)))
    }
}
