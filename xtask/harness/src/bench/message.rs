//! The messages of a run on the wire. Each has its number and the time at which it was published.

use std::fmt::Write as _;
use std::io::Write as _;
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bridge_testkit::{ProtocolLevel, RawPublish, SeededRng};

use super::load::Load;

/// The number and the time, at the beginning of each payload.
const STAMP_BYTES: usize = 16;

/// The steps of a load with steps. They keep the length of the payload, and the place of its stamp.
pub(super) const STEPS: &str =
    "[{ filter: '(.temp | tonumber) > 40' }, { transform: '.temp += 1' }]";
/// With steps, the payload is JSON. It begins with this text, and the stamp in 32 hexadecimal digits.
const JSON_START: &str = r#"{"stamp":""#;
/// The text behind the stamp, before and after the steps.
const JSON_PUBLISHED: &str = r#"","temp":41,"device":"pump-17","time":1798500000,"pressure":1013.25,"ok":true,"phases":[229.8,230.4,231.1],"note":""#;
const JSON_TRANSFORMED: &str = r#"","temp":42,"#;
const JSON_END: &str = r#""}"#;

/// About 4 MB of readings in JSON, which is more than a block of the archive holds.
static READINGS: LazyLock<String> = LazyLock::new(|| {
    let mut rng = SeededRng::new(1);
    (0..50_000).fold(String::new(), |mut text, second| {
        let [device, temp, pressure] = [500, 10_000, 2_000].map(|bound| rng.below(bound));
        let _ = write!(text, r#"{{"device":"pump-{device}","time":17985{second:05},"temp":{temp},"pressure":{pressure},"ok":true}}"#);
        text
    })
});

/// Writes and reads the PUBLISH packets of a load, without an allocation for each.
#[derive(Debug)]
pub(super) struct MessageFormat {
    /// For each topic, the beginning of its packets up to the packet identifier.
    heads: Vec<Vec<u8>>,
    /// A packet of QoS 0 has no identifier.
    id_bytes: usize,
    /// The empty properties of MQTT 5.
    properties: &'static [u8],
    /// The length of the payload after the stamp.
    filling: usize,
    /// Each message takes its filling from another place in these, so that the archive has to work.
    readings: &'static [u8],
    is_json: bool,
}

/// For each topic, the number of the message that has to arrive next.
#[derive(Debug)]
pub(super) struct ExpectedOrder(Vec<u64>);

/// A message that has arrived at the destination.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ArrivedMessage {
    pub(super) number: u64,
    /// When it was published, counted from the beginning of the run.
    pub(super) published: Duration,
    pub(super) puback: Option<[u8; 4]>,
}

/// How the messages of a run have arrived.
#[derive(Debug, Default)]
pub(super) struct Timings {
    /// The time from the first published byte to the arrival of the last message.
    pub(super) took: Duration,
    /// The time from publishing to arrival, for each message.
    pub(super) latencies: Vec<Duration>,
}

impl MessageFormat {
    pub(super) fn new(load: Load, protocol: ProtocolLevel) -> Self {
        let properties: &[u8] = match protocol {
            ProtocolLevel::V311 => &[],
            ProtocolLevel::V5 => &[0],
        };
        let id_bytes = if load.qos == 0 { 0 } else { 2 };
        let head = |topic| {
            let mut head = Vec::new();
            let publish = RawPublish::new(load.topic(topic), vec![0; load.payload]);
            publish.qos(load.qos).put_as(&mut head, protocol);
            head.truncate(head.len() - load.payload - properties.len() - id_bytes);
            head
        };
        Self {
            heads: (0..load.topics()).map(head).collect(),
            id_bytes,
            properties,
            filling: load.payload - STAMP_BYTES,
            readings: READINGS.as_bytes(),
            is_json: load.steps,
        }
    }

    /// Appends a PUBLISH. A packet identifier is used again only after 65,535 messages.
    pub(super) fn put(&self, number: u64, now: Duration, out: &mut Vec<u8>) {
        let id = u16::try_from(number % 0xFFFF).unwrap_or_default() + 1;
        let nanos = u64::try_from(now.as_nanos()).unwrap_or(u64::MAX);
        let head = self.heads.get(topic_index(number, self.heads.len()));
        out.extend_from_slice(head.map_or(&[], Vec::as_slice));
        if self.id_bytes > 0 {
            out.extend_from_slice(&id.to_be_bytes());
        }
        out.extend_from_slice(self.properties);
        if self.is_json {
            let end = out.len() + STAMP_BYTES + self.filling;
            // Writing into a Vec cannot fail.
            let _ = write!(out, "{JSON_START}{number:016x}{nanos:016x}{JSON_PUBLISHED}");
            out.resize(end - JSON_END.len(), b'x');
            out.extend_from_slice(JSON_END.as_bytes());
            return;
        }
        out.extend_from_slice(&number.to_be_bytes());
        out.extend_from_slice(&nanos.to_be_bytes());
        let start = usize::try_from(number)
            .unwrap_or_default()
            .wrapping_mul(self.filling);
        let end = out.len() + self.filling;
        let mut part = self
            .readings
            .get(start % self.readings.len()..)
            .unwrap_or_default();
        while out.len() < end {
            out.extend_from_slice(part.get(..end - out.len()).unwrap_or(part));
            part = self.readings;
        }
    }

    /// Reads a PUBLISH of at most QoS 1. `body` begins after the length of the packet.
    pub(super) fn read(&self, body: &[u8]) -> Result<ArrivedMessage> {
        let read = || {
            let (length, rest) = body.split_first_chunk()?;
            let after_topic = rest.get(usize::from(u16::from_be_bytes(*length))..)?;
            let (id, rest) = after_topic.split_at_checked(self.id_bytes)?;
            let payload = rest.len().checked_sub(STAMP_BYTES + self.filling)?;
            let (number, nanos) = self.stamp(rest.get(payload..)?)?;
            Some(ArrivedMessage {
                number,
                published: Duration::from_nanos(nanos),
                puback: id.first_chunk().map(|&[high, low]| [0x40, 2, high, low]),
            })
        };
        read().context("a message that is not from this benchmark")
    }

    /// The number and the time in a payload. `None` for JSON that has not passed the steps.
    fn stamp(&self, payload: &[u8]) -> Option<(u64, u64)> {
        if self.is_json {
            let text = str::from_utf8(payload).ok()?.strip_prefix(JSON_START)?;
            let number = |at| u64::from_str_radix(text.get(at..at + 16)?, 16).ok();
            text.get(32..)?.strip_prefix(JSON_TRANSFORMED)?;
            return number(0).zip(number(16));
        }
        let number = |at| Some(u64::from_be_bytes(*payload.get(at..)?.first_chunk()?));
        number(0).zip(number(8))
    }
}

impl ExpectedOrder {
    pub(super) fn new(load: Load) -> Self {
        Self((0..load.topics().into()).collect())
    }

    /// Fails unless the message with this number is the next one of its topic.
    pub(super) fn check(&mut self, number: u64) -> Result<()> {
        let topics = self.0.len();
        let expected = self.0.get_mut(topic_index(number, topics));
        let expected = expected.context("a message of no topic")?;
        ensure!(
            number == *expected,
            "message {number} arrived instead of message {expected}"
        );
        *expected += topics as u64;
        Ok(())
    }
}

fn topic_index(number: u64, topics: usize) -> usize {
    usize::try_from(number % topics as u64).unwrap_or_default()
}

impl Timings {
    /// The latency that this percentage of the messages has not exceeded.
    pub(super) fn percentile(&mut self, percent: usize) -> Duration {
        let Some(last) = self.latencies.len().checked_sub(1) else {
            return Duration::ZERO;
        };
        *self.latencies.select_nth_unstable(last * percent / 100).1
    }
}

#[cfg(test)]
mod tests {
    use bridge_testkit::RawPacket;
    use bridge_testkit::codec::RawFrame;

    use super::*;

    #[test]
    fn a_message_is_a_valid_packet_with_the_topic_of_its_route_and_reads_back() {
        let load = Load {
            routes: 3,
            ..Load::DEFAULT
        };
        for protocol in [ProtocolLevel::V311, ProtocolLevel::V5] {
            let (format, mut bytes) = (MessageFormat::new(load, protocol), Vec::new());
            let published = Duration::from_micros(9);
            format.put(5, published, &mut bytes);
            let frame = RawFrame::take(&mut bytes[..].into()).unwrap().unwrap();
            let expected = ArrivedMessage {
                number: 5,
                published,
                puback: Some([0x40, 2, 0, 6]),
            };
            assert_eq!(format.read(&frame.body).unwrap(), expected);
            let RawPacket::Publish(packet) = RawPacket::decode_as(frame, protocol).unwrap() else {
                panic!("no PUBLISH");
            };
            assert_eq!(
                (packet.topic, packet.payload.len()),
                ("bench/plant-0002/press-01/temperature".to_owned(), 256)
            );
        }
    }

    #[test]
    fn a_message_for_steps_is_json_and_counts_only_if_it_was_transformed() {
        let load = Load {
            steps: true,
            ..Load::DEFAULT
        };
        let (format, mut bytes) = (MessageFormat::new(load, ProtocolLevel::V5), Vec::new());
        format.put(5, Duration::from_nanos(9), &mut bytes);
        let payload = str::from_utf8(&bytes[bytes.len() - load.payload..]).unwrap();
        serde_json::from_str::<serde_json::Value>(payload).unwrap();
        assert_eq!(format.stamp(payload.as_bytes()), None);
        let transformed = payload.replace(":41,", ":42,");
        assert_eq!(format.stamp(transformed.as_bytes()), Some((5, 9)));
    }

    #[test]
    fn percentiles_count_from_the_shortest_latency() {
        let mut timings = Timings::default();
        assert_eq!(timings.percentile(50), Duration::ZERO);
        timings.latencies = (0..=100).rev().map(Duration::from_millis).collect();
        assert_eq!(timings.percentile(50), Duration::from_millis(50));
        assert_eq!(timings.percentile(99), Duration::from_millis(99));
    }
}
