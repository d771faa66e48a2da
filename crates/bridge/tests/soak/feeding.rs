//! A publisher at the source. The test can pause and stop it.

use std::sync::Arc;
use std::time::Duration;

use bridge_testkit::{RawClient, RawProperty, RawPublish, SeededRng, numbered};
use tokio::sync::{Mutex, MutexGuard, watch};
use tokio::task::JoinHandle;

/// The largest number of messages in one batch.
const BATCH: u64 = 50;
/// The time between two batches.
const PACE: Duration = Duration::from_millis(100);
/// The expiry of messages that have one.
const EXPIRY_SECONDS: u32 = 2;

/// Publishes numbered messages below `soak`; stopped on drop.
pub(crate) struct Feeding {
    next: Arc<Mutex<(RawClient, u64)>>,
    fed: watch::Receiver<u64>,
    task: JoinHandle<()>,
}

/// Whether the message with this number has an expiry.
pub(crate) const fn expires(number: u64) -> bool {
    number % 16 == 5
}

fn message(number: u64) -> RawPublish {
    let message = numbered("soak", number, 64);
    if expires(number) {
        message.with(RawProperty::MessageExpiry(EXPIRY_SECONDS))
    } else {
        message
    }
}

impl Feeding {
    pub(crate) async fn start(port: u16, seed: u64) -> Self {
        let client = RawClient::connect(port, "soak-feeder").await.unwrap();
        let next = Arc::new(Mutex::new((client, 0)));
        let (tell, fed) = watch::channel(0);
        let task = tokio::spawn(feed(next.clone(), tell, SeededRng::new(seed)));
        Self { next, fed, task }
    }

    /// How many messages the source has received.
    pub(crate) fn fed(&self) -> u64 {
        *self.fed.borrow()
    }

    /// Stops publishing until the guard is dropped.
    pub(crate) async fn pause(&self) -> MutexGuard<'_, (RawClient, u64)> {
        self.next.lock().await
    }

    /// Publishes a last message without expiry, and returns the number of all messages.
    pub(crate) async fn finish(&self) -> u64 {
        // With this lock, the task is not inside of a batch.
        let mut next = self.next.lock().await;
        self.task.abort();
        while expires(next.1) {
            publish(&mut next, 1).await;
        }
        publish(&mut next, 1).await;
        next.1
    }
}

impl Drop for Feeding {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn publish(next: &mut (RawClient, u64), count: u64) {
    let (client, first) = next;
    let messages = (*first..*first + count).map(message);
    client
        .publish_all(messages, 100)
        .await
        .expect_all_accepted();
    *first += count;
}

async fn feed(next: Arc<Mutex<(RawClient, u64)>>, tell: watch::Sender<u64>, mut chance: SeededRng) {
    loop {
        let mut guard = next.lock().await;
        publish(&mut guard, 1 + chance.below(BATCH)).await;
        tell.send_replace(guard.1);
        drop(guard);
        tokio::time::sleep(PACE).await;
    }
}
