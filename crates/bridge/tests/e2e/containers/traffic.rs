//! A publisher at the plant that goes on while a test works on the pods.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_testkit::{RawClient, RawPublish, numbered, wait_until};
use serde_json::json;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::TIMEOUT;

/// The rate at the beginning, in messages a second.
pub(super) const FULL_RATE: u64 = 50;

/// Publishes numbered messages, and a reading of a meter with each.
pub(super) struct Traffic {
    /// The time of the first reading, in seconds since 1970. A window begins then.
    start: u64,
    state: Arc<TrafficState>,
    stop: CancellationToken,
    task: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct TrafficState {
    /// The number of messages that the broker has accepted.
    published: AtomicU64,
    /// The messages below this number are published without a pause.
    burst_end: AtomicU64,
    /// The highest number of messages in a second, apart from bursts.
    rate: AtomicU64,
}

impl Traffic {
    pub(super) fn new() -> Self {
        let yesterday = jiff::Timestamp::now().as_second().unsigned_abs() - 86_400;
        Self {
            start: yesterday / 60 * 60,
            state: Arc::default(),
            stop: CancellationToken::new(),
            task: None,
        }
    }

    pub(super) fn begin(&mut self, port: u16) {
        self.set_rate(FULL_RATE);
        let (start, state, stop) = (self.start, self.state.clone(), self.stop.clone());
        self.task = Some(tokio::spawn(async move {
            let mut client = RawClient::connect(port, "traffic").await.unwrap();
            while !stop.is_cancelled() {
                let first = state.published.load(Ordering::Relaxed);
                let end = state.burst_end.load(Ordering::Relaxed).max(first + 1);
                let messages = (first..end)
                    .flat_map(|number| [numbered("sensors", number, 64), reading(start, number)]);
                client.publish_all(messages, 20).await.expect_all_accepted();
                state.published.store(end, Ordering::Relaxed);
                let rate = state.rate.load(Ordering::Relaxed);
                sleep(Duration::from_millis(1_000 / rate)).await;
            }
        }));
    }

    pub(super) fn set_rate(&self, per_second: u64) {
        self.state.rate.store(per_second, Ordering::Relaxed);
    }

    /// Publishes this many messages at once.
    pub(super) async fn burst(&self, count: u64) {
        let end = self.published() + count;
        self.state.burst_end.store(end, Ordering::Relaxed);
        let is_published = || self.published() >= end;
        wait_until("the burst is published", TIMEOUT, is_published).await;
    }

    pub(super) fn published(&self) -> u64 {
        self.state.published.load(Ordering::Relaxed)
    }

    pub(super) fn reading(&self, number: u64) -> RawPublish {
        reading(self.start, number)
    }

    /// Returns the number of messages.
    pub(super) async fn end(&mut self) -> u64 {
        self.stop.cancel();
        self.task.take().unwrap().await.unwrap();
        self.published()
    }
}

fn reading(start: u64, number: u64) -> RawPublish {
    let payload = json!({ "time": start + number, "value": number });
    RawPublish::new("meter", payload.to_string())
}
