//! The sums of one window. They name their own times and fields, so they stay valid when the settings change.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use bridge_core::codec::{ByteReader, DecodeError, put_long, put_varint};
use bridge_core::{MessageId, Payload, StepError, Timestamp};
use bytes::Bytes;
use serde_json::Value;

/// The most bytes of a window: about 300 fields.
const MAX_WINDOW_BYTES: usize = 16 << 10;

/// The numbers of one message. A single number has the empty name.
pub(super) struct WindowReading {
    pub(super) time: Timestamp,
    pub(super) values: Vec<(String, f64)>,
}

pub(super) struct TimeWindow {
    /// The id of its result.
    pub(super) id: MessageId,
    pub(super) start: Timestamp,
    /// The first time that is not in the window.
    pub(super) end: Timestamp,
    /// A digest of the reading that came last.
    last_digest: u64,
    count: u64,
    /// Empty when the window is closed.
    fields: BTreeMap<String, FieldSums>,
}

struct FieldSums {
    count: u64,
    sum: f64,
    min: f64,
    max: f64,
    /// The value with the latest time, and that time.
    last: (f64, Timestamp),
}

impl WindowReading {
    fn digest(&self) -> u64 {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&self.time.as_millis().to_le_bytes());
        for (name, value) in &self.values {
            hasher.update(name.as_bytes()).update(&value.to_le_bytes());
        }
        u64::from_le_bytes(
            hasher
                .finalize()
                .as_bytes()
                .first_chunk()
                .copied()
                .unwrap_or_default(),
        )
    }
}

impl TimeWindow {
    /// The empty window of this `length` that has `time`.
    pub(super) fn new(id: MessageId, time: Timestamp, length: Duration) -> Self {
        let into = time
            .as_millis()
            .checked_rem(length.as_millis().try_into().unwrap_or(0));
        let start = Timestamp::from_millis(time.as_millis() - into.unwrap_or(0));
        Self {
            id,
            start,
            end: start.after(length),
            last_digest: 0,
            count: 0,
            fields: BTreeMap::new(),
        }
    }

    pub(super) fn is_open(&self) -> bool {
        !self.fields.is_empty()
    }

    pub(super) fn takes(&self, time: Timestamp) -> bool {
        self.is_open() && (self.start..self.end).contains(&time)
    }

    /// Whether the reading that came last has the same time and the same values.
    pub(super) fn ends_with(&self, reading: &WindowReading) -> bool {
        self.last_digest == reading.digest()
    }

    pub(super) fn add(&mut self, reading: &WindowReading) {
        (self.count, self.last_digest) = (self.count + 1, reading.digest());
        for (name, value) in &reading.values {
            let (value, last) = (*value, (*value, reading.time));
            let new = FieldSums {
                count: 0,
                sum: 0.0,
                min: value,
                max: value,
                last,
            };
            let sums = self.fields.entry(name.clone()).or_insert(new);
            (sums.count, sums.sum) = (sums.count + 1, sums.sum + value);
            (sums.min, sums.max) = (sums.min.min(value), sums.max.max(value));
            if reading.time >= sums.last.1 {
                sums.last = last;
            }
        }
    }

    pub(super) fn close(&mut self) {
        self.fields.clear();
    }

    /// `key` is JSON. The time of the result is the start of the window.
    pub(super) fn result(&self, key: &[u8], is_late: bool) -> Payload {
        let Self {
            start, end, count, ..
        } = self;
        let key = String::from_utf8_lossy(key);
        let mut json = format!(r#"{{"key":{key},"start":"{start}","end":"{end}","count":{count}"#);
        // Writing into a String cannot fail.
        if let Some(sums) = self.fields.get("") {
            let _ = write!(json, ",{}", sums.json());
        }
        let named = self.fields.iter().filter(|(name, _)| !name.is_empty());
        let named = named.map(|(name, sums)| {
            format!(
                r#"{}:{{"count":{},{}}}"#,
                Value::from(name.as_str()),
                sums.count,
                sums.json()
            )
        });
        let named = named.collect::<Vec<_>>().join(",");
        if !named.is_empty() {
            let _ = write!(json, r#","fields":{{{named}}}"#);
        }
        json.push_str(if is_late { r#","late":true}"# } else { "}" });
        Payload::new(json).at(self.start)
    }

    pub(super) fn encode(&self) -> Result<Bytes, StepError> {
        let mut out = Vec::with_capacity(128);
        out.extend(
            self.id
                .to_bytes()
                .into_iter()
                .chain(self.last_digest.to_le_bytes()),
        );
        for number in [self.start.as_millis(), self.end.as_millis(), self.count] {
            put_varint(&mut out, number);
        }
        for (name, sums) in &self.fields {
            put_long(&mut out, name.as_bytes());
            put_varint(&mut out, sums.count);
            out.extend(
                [sums.sum, sums.min, sums.max, sums.last.0]
                    .map(f64::to_le_bytes)
                    .as_flattened(),
            );
            put_varint(&mut out, sums.last.1.as_millis());
        }
        let too_many = || {
            StepError::new(
                "the window has too many different fields; name those that you need in `value`",
            )
        };
        (out.len() <= MAX_WINDOW_BYTES)
            .then(|| out.into())
            .ok_or_else(too_many)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut from = ByteReader::new(bytes);
        let mut window = Self {
            id: MessageId::from_bytes(from.array()?),
            last_digest: from.u64()?,
            start: Timestamp::from_millis(from.varint()?),
            end: Timestamp::from_millis(from.varint()?),
            count: from.varint()?,
            fields: BTreeMap::new(),
        };
        while !from.is_empty() {
            let (name, count) = (from.text()?.to_owned(), from.varint()?);
            let mut float = || from.array().map(f64::from_le_bytes);
            let (sum, min, max, last) = (float()?, float()?, float()?, float()?);
            let last = (last, Timestamp::from_millis(from.varint()?));
            window.fields.insert(
                name,
                FieldSums {
                    count,
                    sum,
                    min,
                    max,
                    last,
                },
            );
        }
        Ok(window)
    }
}

impl FieldSums {
    /// Its fields without braces. A whole number has no fraction.
    fn json(&self) -> String {
        let Self {
            count,
            sum,
            min,
            max,
            last: (last, _),
        } = self;
        #[expect(clippy::cast_precision_loss, reason = "a count is far below 2^53")]
        let mean = sum / *count as f64;
        format!(r#""mean":{mean},"min":{min},"max":{max},"sum":{sum},"last":{last}"#)
    }
}
