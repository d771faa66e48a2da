//! Numbered messages from a publisher to the recipients.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_testkit::{Mosquitto, Proxy, RawClient, RawPublish};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::logins::{BridgePort, Logins};
use crate::fixture::{eventually, publish, subscriber};

/// The access rules of a recipient at its start.
pub(super) const ALLOW_ALL: &str = "pattern readwrite #";
/// The least time between two numbers of new traffic.
const INTERVAL: Duration = Duration::from_millis(20);

/// Publishes each number twice for each stream: to `STREAM/event`, and as a retained message of
/// `STREAM/0`, `STREAM/1` or `STREAM/2`. Tests count the events, because no replay repeats them.
pub(super) struct Traffic {
    client: RawClient,
    streams: Vec<&'static str>,
    /// The next number.
    pub(super) sent: u64,
    /// How many topics still get values. If all did, later values would hide a wrong one.
    pub(super) changing: u64,
    /// The retained messages of each stream, by the last level of the topic.
    pub(super) values: BTreeMap<String, String>,
}

/// A destination broker with a subscriber, and the bridge's line to it.
pub(super) struct Recipient {
    pub(super) broker: Mosquitto,
    pub(super) port: BridgePort,
    pub(super) line: Proxy,
    payloads: Arc<Mutex<BTreeMap<String, Vec<u64>>>>,
    _subscriber: JoinSet<()>,
}

// === impl Traffic ===

impl Traffic {
    pub(super) async fn to(source: &Mosquitto, streams: &[&'static str]) -> Self {
        Self {
            client: RawClient::connect(source.port(), "traffic").await.unwrap(),
            streams: streams.to_vec(),
            sent: 0,
            changing: 3,
            values: BTreeMap::new(),
        }
    }

    /// Publishes the next `count` numbers, and returns them.
    pub(super) async fn send(&mut self, count: u64) -> Range<u64> {
        let numbers = self.sent..self.sent + count;
        let mut messages = Vec::new();
        for number in numbers.clone() {
            let (level, text) = ((number % self.changing).to_string(), number.to_string());
            for stream in &self.streams {
                let to = |level: &str| RawPublish::new(format!("{stream}/{level}"), text.clone());
                messages.extend([to(&level).retained(), to("event")]);
            }
            self.values.insert(level, text);
        }
        let report = self.client.publish_all(messages, 100).await;
        report.expect_all_accepted();
        self.sent = numbers.end;
        numbers
    }

    /// Clears the last value that still changes. It gets no further values.
    pub(super) async fn clear_a_value(&mut self) {
        self.changing -= 1;
        let level = self.changing.to_string();
        for stream in &self.streams {
            let empty = RawPublish::new(format!("{stream}/{level}"), "").retained();
            assert!(self.client.publish(empty).await.unwrap() < 0x80);
        }
        self.values.remove(&level);
    }

    /// Publishes for as long as `work` takes.
    pub(super) async fn during(&mut self, work: impl AsyncFnOnce()) {
        let (is_done, begun) = (Cell::new(false), Instant::now());
        let live = async {
            while !is_done.get() {
                self.send(1).await;
                // A slow machine must not get much more to do.
                sleep(INTERVAL.max(begun.elapsed() / 10)).await;
            }
        };
        tokio::join!(live, async {
            Box::pin(work()).await;
            is_done.set(true);
        });
    }
}

// === impl Recipient ===

impl Recipient {
    pub(super) async fn start(logins: Logins) -> Self {
        let (broker, port) = logins
            .start(Mosquitto::builder().terse().acl(ALLOW_ALL))
            .await;
        let mut client = subscriber(broker.port()).await;
        let payloads = Arc::new(Mutex::new(BTreeMap::<_, Vec<_>>::new()));
        let (shared, mut tasks) = (Arc::clone(&payloads), JoinSet::new());
        tasks.spawn(async move {
            while let Ok(batch) = client.recv_batch().await {
                let mut payloads = shared.lock().unwrap();
                for message in batch {
                    let number = message.text().parse::<u64>();
                    payloads.entry(message.topic).or_default().extend(number);
                }
            }
        });
        Self {
            line: Proxy::start(port.number).await,
            broker,
            port,
            payloads,
            _subscriber: tasks,
        }
    }

    /// The events of a stream, in the order of their arrival.
    pub(super) fn events(&self, stream: &str) -> Vec<u64> {
        let payloads = self.payloads.lock().unwrap();
        let events = payloads.get(&format!("{stream}/event"));
        events.cloned().unwrap_or_default()
    }

    /// Waits until the subscriber has all messages that the broker has accepted.
    pub(super) async fn barrier(&self) {
        let before = self.events("barrier").len();
        publish(self.broker.port(), [RawPublish::new("barrier/event", "0")]).await;
        let has_arrived = || self.events("barrier").len() > before;
        eventually("the barrier", has_arrived).await;
    }
}
