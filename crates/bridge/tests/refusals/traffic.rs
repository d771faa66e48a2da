//! A publisher with a steady rate, a subscriber, and the delay of each message between them.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_testkit::{ClientOptions, ProtocolLevel, RawClient, RawPublish};
use tokio::task::JoinHandle;
use tokio::time::{Instant, Interval, interval};

/// The time between two permitted messages.
const PACE: Duration = Duration::from_millis(50);
/// There is one denied message for this many permitted ones.
const PERMITTED_PER_DENIED: usize = 4;
/// The first denied message comes after this many permitted ones, which is after two seconds.
const PERMITTED_AT_FIRST: usize = 40;

/// Publishes permitted messages at a steady rate, and denied ones in between.
pub(crate) struct Publisher {
    client: RawClient,
    permitted: Vec<String>,
    denied: Vec<String>,
    pace: Interval,
    beats: usize,
    sent: Vec<Sent>,
}

/// A message that was published. Its payload is its number.
pub(crate) struct Sent {
    pub(crate) number: usize,
    pub(crate) at: Instant,
    pub(crate) is_denied: bool,
}

impl Publisher {
    /// Connects to a broker that permits all of these topics.
    pub(crate) async fn start(
        port: u16,
        protocol: ProtocolLevel,
        permitted: Vec<String>,
        denied: Vec<String>,
    ) -> Self {
        let options = ClientOptions::new("publisher").protocol(protocol);
        Self {
            client: options.connect(port).await.unwrap(),
            permitted,
            denied,
            pace: interval(PACE),
            beats: 0,
            sent: Vec::new(),
        }
    }

    /// Publishes for the time `lasts`.
    pub(crate) async fn publish_for(&mut self, lasts: Duration) {
        let end = Instant::now() + lasts;
        while Instant::now() < end {
            self.pace.tick().await;
            self.publish(false, self.beats).await;
            self.beats += 1;
            if !self.denied.is_empty()
                && self.beats > PERMITTED_AT_FIRST
                && self.beats.is_multiple_of(PERMITTED_PER_DENIED)
            {
                self.publish(true, self.beats / PERMITTED_PER_DENIED).await;
            }
        }
    }

    /// Publishes one message. `turn` selects its topic.
    async fn publish(&mut self, is_denied: bool, turn: usize) {
        let topics = if is_denied {
            &self.denied
        } else {
            &self.permitted
        };
        let number = self.sent.len();
        let message = RawPublish::new(&topics[turn % topics.len()], number.to_string());
        self.sent.push(Sent {
            number,
            at: Instant::now(),
            is_denied,
        });
        let code = self.client.publish(message).await.unwrap();
        assert!(code < 0x80, "the publisher's own broker refuses: {code:#x}");
    }

    /// All published messages.
    pub(crate) fn sent(&self) -> &[Sent] {
        &self.sent
    }
}

/// Records when each message arrives. Stopped on drop.
pub(crate) struct Subscriber {
    arrivals: Arc<Mutex<HashMap<usize, Instant>>>,
    task: JoinHandle<()>,
}

impl Subscriber {
    /// Subscribes to all permitted topics.
    pub(crate) async fn start(port: u16, protocol: ProtocolLevel) -> Self {
        Self::of("permitted/#", port, protocol).await
    }

    /// Subscribes to one filter.
    pub(crate) async fn of(filter: &str, port: u16, protocol: ProtocolLevel) -> Self {
        let options = ClientOptions::new("subscriber").protocol(protocol);
        let mut client = options.connect(port).await.unwrap();
        let codes = client.subscribe(&[(filter, 1)]).await;
        assert_eq!(codes.unwrap(), [1]);
        let arrivals = Arc::new(Mutex::new(HashMap::new()));
        let noted = Arc::clone(&arrivals);
        let task = tokio::spawn(async move {
            while let Ok(messages) = client.recv_batch().await {
                let now = Instant::now();
                let mut noted = noted.lock().unwrap();
                for message in messages {
                    // Record only the first arrival, because a message may arrive twice.
                    let number = message.text().parse().unwrap();
                    noted.entry(number).or_insert(now);
                }
            }
        });
        Self { arrivals, task }
    }

    /// When the message first arrived.
    pub(crate) fn arrival(&self, number: usize) -> Option<Instant> {
        assert!(!self.task.is_finished(), "the subscriber lost its broker");
        self.arrivals.lock().unwrap().get(&number).copied()
    }

    pub(crate) fn has_all<'a>(&self, sent: impl IntoIterator<Item = &'a Sent>) -> bool {
        let mut sent = sent.into_iter();
        sent.all(|sent| self.arrival(sent.number).is_some())
    }

    /// How long these messages took.
    pub(crate) fn delays<'a>(&self, sent: impl IntoIterator<Item = &'a Sent>) -> Delays {
        let arrival = |sent: &Sent| Some(self.arrival(sent.number)?.duration_since(sent.at));
        let mut delays: Vec<_> = sent.into_iter().map(arrival).collect();
        // Messages that have not arrived come last.
        delays.sort_by_key(|delay| delay.unwrap_or(Duration::MAX));
        Delays {
            median: delays.get(delays.len() / 2).copied().flatten(),
            longest: delays.iter().rev().find_map(|delay| *delay),
        }
    }
}

impl Drop for Subscriber {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// How long messages took.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Delays {
    /// `None` if half of the messages have not arrived.
    pub(crate) median: Option<Duration>,
    /// The longest delay of the messages that have arrived.
    pub(crate) longest: Option<Duration>,
}

/// A delay for the table.
pub(crate) fn shown(delay: Option<Duration>) -> String {
    delay.map_or_else(
        || "never".to_owned(),
        |delay| format!("{:.2} s", delay.as_secs_f64()),
    )
}
