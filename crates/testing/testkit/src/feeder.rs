//! Publishes numbered messages, also across restarts of the broker.

use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::client::RawClient;
use crate::numbered::numbered;

/// The pause between two attempts to connect.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// How long the broker may be unreachable.
const TIMEOUT: Duration = Duration::from_secs(120);
/// How many messages wait for an answer at a time. The broker may ask for fewer.
const WINDOW: usize = 256;

/// The messages to publish.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FeedLoad {
    /// How many messages, numbered from 0.
    pub messages: u64,
    /// The size of each payload in bytes, at least 12.
    pub size: usize,
}

/// A publisher that repeats messages until the broker has acknowledged all of them. It is stopped
/// on drop.
#[derive(Debug)]
pub struct Feeder {
    task: JoinHandle<()>,
}

impl Feeder {
    /// Publishes `load` below `topic` at this port of 127.0.0.1.
    pub fn start(port: u16, topic: &str, load: FeedLoad) -> Self {
        let topic = topic.to_owned();
        Self {
            task: tokio::spawn(async move { feed(port, &topic, load).await }),
        }
    }

    /// Waits until the broker has acknowledged all messages.
    ///
    /// # Panics
    /// If the broker refuses a message, or stays away.
    pub async fn finish(mut self) {
        (&mut self.task).await.expect("the feeder gets through");
    }
}

impl Drop for Feeder {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn feed(port: u16, topic: &str, load: FeedLoad) {
    let mut next = 0;
    let mut end = Instant::now() + TIMEOUT;
    while next < load.messages {
        let mut client = match RawClient::connect(port, "testkit-feeder").await {
            Ok(client) => client,
            Err(error) => {
                assert!(Instant::now() < end, "the broker is away: {error}");
                sleep(RETRY_DELAY).await;
                continue;
            }
        };
        let messages = (next..load.messages).map(|number| numbered(topic, number, load.size));
        let report = client.publish_all(messages, WINDOW).await;
        assert_eq!(report.refused(), [], "the broker refuses");
        // The broker answers in order, so after the first gap there are no more answers.
        let answered = report.codes.iter().take_while(|code| code.is_some());
        let answered = answered.count();
        next += answered as u64;
        end = Instant::now() + TIMEOUT;
        if next == load.messages
            && let Ok(()) = client.disconnect().await
        {
            break;
        }
    }
}
