//! Publishes numbered messages, also across restarts of the broker.

use std::time::Duration;

use tokio::sync::watch;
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

/// The result of a [`Feeder`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FeedReport {
    /// How many messages were sent again, because the broker went away before it had answered. The
    /// broker may have them twice.
    pub sent_again: u64,
    /// The time from the first message to the last answer.
    pub elapsed: Duration,
}

/// A publisher that repeats messages until the broker has acknowledged all of them. It is stopped
/// on drop.
#[derive(Debug)]
pub struct Feeder {
    task: JoinHandle<FeedReport>,
    /// How many messages may be published.
    open: watch::Sender<u64>,
}

impl Feeder {
    /// Publishes `load` below `topic` at this port of 127.0.0.1.
    pub fn start(port: u16, topic: &str, load: FeedLoad) -> Self {
        Self::start_with(port, topic, load, load.messages)
    }

    /// Like [`Feeder::start`], but pauses after the `first` messages until [`Feeder::go_on`].
    pub fn start_with(port: u16, topic: &str, load: FeedLoad, first: u64) -> Self {
        let topic = topic.to_owned();
        let (open, opened) = watch::channel(first);
        Self {
            task: tokio::spawn(async move { feed(port, &topic, load, opened).await }),
            open,
        }
    }

    /// Publishes the remaining messages.
    pub fn go_on(&self) {
        self.open.send_replace(u64::MAX);
    }

    /// Whether the broker has acknowledged all messages.
    pub fn is_finished(&self) -> bool {
        self.task.is_finished()
    }

    /// Waits until the broker has acknowledged all messages.
    ///
    /// # Panics
    /// If the broker refuses a message, or stays away.
    pub async fn finish(mut self) -> FeedReport {
        (&mut self.task).await.expect("the feeder gets through")
    }
}

impl Drop for Feeder {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn feed(
    port: u16,
    topic: &str,
    load: FeedLoad,
    mut opened: watch::Receiver<u64>,
) -> FeedReport {
    let began = Instant::now();
    let mut sent_again = 0;
    let mut next = 0;
    let mut end = began + TIMEOUT;
    while next < load.messages {
        let open = opened.wait_for(|open| *open > next).await;
        // If the sender is gone, the task is about to be stopped.
        let last = open.map_or(load.messages, |open| *open).min(load.messages);
        let mut client = match RawClient::connect(port, "testkit-feeder").await {
            Ok(client) => client,
            Err(error) => {
                assert!(Instant::now() < end, "the broker is away: {error}");
                sleep(RETRY_DELAY).await;
                continue;
            }
        };
        let messages = (next..last).map(|number| numbered(topic, number, load.size));
        let report = client.publish_all(messages, WINDOW).await;
        assert_eq!(report.refused(), [], "the broker refuses");
        // The broker answers in order, so after the first gap there are no more answers.
        let answered = report.codes.iter().take_while(|code| code.is_some());
        let answered = answered.count();
        sent_again += (report.codes.len() - answered) as u64;
        next += answered as u64;
        end = Instant::now() + TIMEOUT;
        if next == load.messages
            && let Ok(()) = client.disconnect().await
        {
            break;
        }
    }
    FeedReport {
        sent_again,
        elapsed: began.elapsed(),
    }
}
