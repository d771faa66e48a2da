//! Messages that contain their number, and counts of those that arrived.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::RawClient;
use crate::codec::RawPublish;

/// The number of digits at the start of a payload.
const DIGITS: usize = 12;
/// The messages use this many topics in turn, so that the order is also checked across topics.
const TOPICS: u64 = 8;

/// The QoS 1 message with this number and a payload of `size` bytes (at least 12). Its topic is one
/// of a few below `topic`.
pub fn numbered(topic: &str, number: u64, size: usize) -> RawPublish {
    RawPublish::new(
        format!("{topic}/{}", number % TOPICS),
        payload(number, size),
    )
}

/// Publishes a few hundred numbered messages per second below the topic `t`, until `stop` is called.
/// Returns the number of messages.
pub async fn trickle(port: u16, mut stop: oneshot::Receiver<()>) -> u64 {
    const BATCH_SIZE: u64 = 20;
    let client = RawClient::connect(port, "trickle").await;
    let mut client = client.expect("a broker that accepts the client");
    let mut published = 0;
    while stop.try_recv().is_err() {
        let batch = (published..published + BATCH_SIZE).map(|number| numbered("t", number, 64));
        client.publish_all(batch, 20).await.expect_all_accepted();
        published += BATCH_SIZE;
        sleep(Duration::from_millis(50)).await;
    }
    client.disconnect().await.expect("a connection to close");
    published
}

/// The number, followed by bytes that only this number has.
fn payload(number: u64, size: usize) -> Bytes {
    let mut payload = format!("{number:0DIGITS$}").into_bytes();
    let filler = number.wrapping_mul(0x9E37_79B9_7F4A_7C15).to_le_bytes();
    let length = size.saturating_sub(DIGITS);
    payload.extend_from_slice(&filler.repeat(length.div_ceil(filler.len()))[..length]);
    payload.into()
}

/// Counts the numbered messages that arrive.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ArrivalCounts {
    /// How many times each number arrived, without the repetitions by the broker that we read from.
    times: Vec<u32>,
    distinct: u64,
    duplicates: u64,
    redelivered: u64,
    out_of_order: u64,
    /// The highest number of each topic.
    highest: BTreeMap<u64, u64>,
    out_of_order_in_topic: u64,
    damaged: u64,
}

impl ArrivalCounts {
    /// Counts one arrival.
    pub fn record(&mut self, message: &RawPublish) {
        match number_of(&message.payload) {
            Some(number) => self.record_number(number, message.dup),
            None => self.damaged += 1,
        }
    }

    /// Counts one arrival of `number`, with this DUP flag.
    pub(crate) fn record_number(&mut self, number: u64, dup: bool) {
        let index = usize::try_from(number).expect("a number that was given out");
        let last = self.times.len();
        if index >= last {
            self.times.resize(index + 1, 0);
        }
        if self.times[index] == 0 {
            self.distinct += 1;
            self.out_of_order += u64::from(index < last);
            let highest = self.highest.entry(number % TOPICS).or_default();
            self.out_of_order_in_topic += u64::from(number < *highest);
            *highest = number.max(*highest);
        } else if dup {
            // The broker that we read from sets this flag when it repeats a message that we have
            // not acknowledged.
            self.redelivered += 1;
            return;
        } else {
            self.duplicates += 1;
        }
        self.times[index] += 1;
    }

    /// How many different numbers have arrived.
    pub const fn distinct(&self) -> u64 {
        self.distinct
    }

    /// One more than the highest number that has arrived.
    pub const fn end(&self) -> u64 {
        self.times.len() as u64
    }

    /// How many messages arrived again.
    pub const fn duplicates(&self) -> u64 {
        self.duplicates
    }

    /// How many messages were repeated by the broker that we read from.
    pub const fn redelivered(&self) -> u64 {
        self.redelivered
    }

    /// How many numbers arrived for the first time after a higher number.
    pub const fn out_of_order(&self) -> u64 {
        self.out_of_order
    }

    /// How many numbers arrived for the first time after a higher number of the same topic.
    pub const fn out_of_order_in_topic(&self) -> u64 {
        self.out_of_order_in_topic
    }

    /// How many messages had a payload that was never sent.
    pub const fn damaged(&self) -> u64 {
        self.damaged
    }

    /// The numbers below `count` that have not arrived.
    pub fn missing(&self, count: u64) -> Vec<u64> {
        let came = |number: &u64| {
            let index = usize::try_from(*number).unwrap_or(usize::MAX);
            self.times.get(index).is_some_and(|times| *times > 0)
        };
        (0..count).filter(|number| !came(number)).collect()
    }
}

/// The number in a payload, if the whole payload is right for this number.
pub fn number_of(bytes: &Bytes) -> Option<u64> {
    let digits = str::from_utf8(bytes.get(..DIGITS)?).ok()?;
    let number = digits.parse().ok()?;
    (payload(number, bytes.len()) == bytes).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(numbers: &[u64]) -> ArrivalCounts {
        let mut tally = ArrivalCounts::default();
        for number in numbers {
            tally.record(&numbered("t", *number, 32));
        }
        tally
    }

    #[test]
    fn messages_that_arrive_once_and_in_order_have_no_faults() {
        let tally = tally(&[0, 1, 2]);
        assert_eq!((tally.distinct(), tally.duplicates()), (3, 0));
        assert_eq!((tally.out_of_order(), tally.damaged()), (0, 0));
        assert_eq!(tally.missing(3), Vec::<u64>::new());
        assert_eq!(tally.missing(5), [3, 4]);
    }

    #[test]
    fn a_window_that_comes_again_is_duplicates_and_no_disorder() {
        let tally = tally(&[0, 1, 2, 1, 2, 3]);
        assert_eq!((tally.distinct(), tally.duplicates()), (4, 2));
        assert_eq!(tally.out_of_order(), 0);
    }

    #[test]
    fn a_first_arrival_after_a_higher_number_is_disorder() {
        assert_eq!(tally(&[0, 2, 1]).out_of_order(), 1);
        assert_eq!(tally(&[0, 2, 1]).out_of_order_in_topic(), 0);
        assert_eq!(tally(&[0, 1 + TOPICS, 1]).out_of_order_in_topic(), 1);
    }

    #[test]
    fn a_redelivery_is_not_counted_as_a_duplicate() {
        let mut tally = tally(&[0]);
        let mut again = numbered("t", 0, 32);
        again.dup = true;
        tally.record(&again);
        assert_eq!((tally.duplicates(), tally.redelivered()), (0, 1));
    }

    #[test]
    fn a_changed_payload_is_damage() {
        let mut tally = ArrivalCounts::default();
        let mut payload = payload(7, 64).to_vec();
        payload[40] ^= 1;
        tally.record(&RawPublish::new("t/7", payload));
        tally.record(&RawPublish::new("t/7", "short"));
        assert_eq!((tally.damaged(), tally.distinct()), (2, 0));
    }
}
