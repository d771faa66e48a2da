//! Counts the messages that arrive at the destination, independently of the bridge.

use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Deserialize;

use super::client::DemoClient;
use super::traffic::{AUDIT, Kind, Sample};

/// The messages that a subscriber at the destination has received.
#[derive(Debug, Default)]
pub(crate) struct Arrivals {
    seen: HashSet<u64>,
    latest: Option<u64>,
    tally: Counts,
}

/// The numbers of received messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Counts {
    /// Different messages.
    pub(crate) distinct: u64,
    /// How many of them are audit messages.
    pub(crate) audits: u64,
    /// Messages that arrived again.
    pub(crate) duplicates: u64,
    /// Readings that arrived for the first time after one with a higher number.
    pub(crate) overtaken: u64,
    /// Messages whose topic or payload differs from the published one.
    pub(crate) altered: u64,
}

#[derive(Deserialize)]
struct Numbered {
    seq: u64,
}

impl Arrivals {
    /// Counts a message.
    pub(crate) fn arrived(&mut self, prefix: &str, topic: &str, payload: &[u8]) {
        let Ok(Numbered { seq }) = serde_json::from_slice(payload) else {
            self.tally.altered += 1;
            return;
        };
        let topic = topic.strip_prefix(prefix);
        let kind = if topic == Some(AUDIT) {
            Kind::Audit
        } else {
            Kind::Reading
        };
        let expected = Sample::new(seq, kind);
        if topic != Some(expected.topic) || payload != expected.payload.as_bytes() {
            self.tally.altered += 1;
        }
        if !self.seen.insert(seq) {
            self.tally.duplicates += 1;
            return;
        }
        self.tally.distinct += 1;
        if kind == Kind::Audit {
            // A redriven message arrives after newer ones.
            self.tally.audits += 1;
            return;
        }
        if self.latest.is_some_and(|latest| latest > seq) {
            self.tally.overtaken += 1;
        }
        self.latest = self.latest.max(Some(seq));
    }

    /// The numbers so far.
    pub(crate) const fn tally(&self) -> Counts {
        self.tally
    }

    /// How many of the `published` messages have not arrived.
    pub(crate) fn missing(&self, published: u64) -> u64 {
        (0..published)
            .filter(|seq| !self.seen.contains(seq))
            .count() as u64
    }
}

/// A subscriber at the destination.
pub(crate) struct Subscriber {
    client: DemoClient,
    arrivals: Arc<Mutex<Arrivals>>,
}

impl Subscriber {
    /// Subscribes to everything under `prefix` at the broker at `port`.
    pub(crate) async fn start(port: u16, prefix: &'static str) -> anyhow::Result<Self> {
        let arrivals = Arc::new(Mutex::new(Arrivals::default()));
        let counted = arrivals.clone();
        let client = DemoClient::start("demo-observer", port, move |message| {
            counted.lock().arrived(
                prefix,
                &String::from_utf8_lossy(&message.topic),
                &message.payload,
            );
        });
        client.subscribe(&format!("{prefix}#")).await?;
        Ok(Self { client, arrivals })
    }

    /// The numbers so far.
    pub(crate) fn tally(&self) -> Counts {
        self.arrivals.lock().tally()
    }

    /// How many of the `published` messages have not arrived.
    pub(crate) fn missing(&self, published: u64) -> u64 {
        self.arrivals.lock().missing(published)
    }

    /// Disconnects.
    pub(crate) async fn stop(self) -> anyhow::Result<()> {
        self.client.stop().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PREFIX: &str = "plants/7/";

    fn after(numbers: &[u64]) -> Arrivals {
        let mut arrivals = Arrivals::default();
        for &seq in numbers {
            let sample = Sample::new(seq, Kind::Reading);
            let topic = format!("{PREFIX}{}", sample.topic);
            arrivals.arrived(PREFIX, &topic, sample.payload.as_bytes());
        }
        arrivals
    }

    #[test]
    fn a_message_that_arrives_again_is_a_duplicate_and_not_out_of_order() {
        assert_eq!(
            after(&[0, 1, 2, 1, 2, 3]).tally(),
            Counts {
                distinct: 4,
                duplicates: 2,
                ..Counts::default()
            }
        );
    }

    #[test]
    fn a_message_that_first_arrives_after_a_later_one_is_out_of_order() {
        assert_eq!(after(&[0, 2, 1, 3]).tally().overtaken, 1);
    }

    #[test]
    fn a_message_that_has_not_arrived_is_missing() {
        assert_eq!(after(&[0, 3]).missing(4), 2);
        assert_eq!(after(&[0, 1, 2, 3]).missing(4), 0);
    }

    #[test]
    fn a_redriven_audit_message_is_not_out_of_order() {
        let mut arrivals = after(&[0, 2]);
        let audit = Sample::new(1, Kind::Audit);
        arrivals.arrived(PREFIX, "plants/7/audit/login", audit.payload.as_bytes());
        let expected = Counts {
            distinct: 3,
            audits: 1,
            ..Counts::default()
        };
        assert_eq!(arrivals.tally(), expected);
    }

    #[test]
    fn another_payload_or_topic_is_an_altered_message() {
        let mut arrivals = after(&[0]);
        let sample = Sample::new(1, Kind::Reading);
        arrivals.arrived(PREFIX, sample.topic, sample.payload.as_bytes());
        arrivals.arrived(PREFIX, "plants/7/x", b"\xff");
        let reading = Sample::new(2, Kind::Reading);
        arrivals.arrived(PREFIX, "plants/7/audit/login", reading.payload.as_bytes());
        assert_eq!(arrivals.tally().altered, 3);
    }
}
