//! One window of one key. It names its own times and fields, so it stays valid when the settings change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use bigdecimal::BigDecimal;
use bridge_core::codec::{ByteReader, DecodeError, put_long, put_varint};
use bridge_core::{DurableState, EventTime, MessageId, Payload, Timestamp};
use bytes::Bytes;
use serde_json::Value;

use super::counter::{CounterHistory, Increase};
use super::field::{FieldSums, Point, nanos, plain, quotient};
use super::{AddError, ReadingKind};

/// The most fields of a window, and the most bytes of their names.
const MAX_FIELDS: usize = 500;
const MAX_NAME_BYTES: usize = 16 << 10;
/// The place of a kind in this list is its number in the state.
const KINDS: [ReadingKind; 3] = [
    ReadingKind::Sample,
    ReadingKind::Counter,
    ReadingKind::Level,
];

/// The numbers of a counter in a window without any of its readings.
const NO_READING: &str = r#""mean":null,"min":null,"max":null,"sum":null,"last":null"#;

pub(super) type Fields = BTreeMap<String, FieldSums>;
pub(super) type Shares = BTreeMap<String, Share>;

/// The part of the increase of a counter that belongs to a window.
#[derive(Debug)]
pub(super) struct Share {
    pub(super) increase: Increase,
    /// How much of the window lies between readings of the counter.
    pub(super) covered: Duration,
}

#[derive(Debug)]
pub(super) struct TimeWindow {
    pub(super) start: EventTime,
    /// The start of the next window.
    pub(super) end: EventTime,
    pub(super) kind: ReadingKind,
    pub(super) count: u64,
    /// Counts the changes of its result. This does not depend on when results were sent, so the same readings
    /// give the same revision after a crash, and in a resend.
    pub(super) revision: u64,
    /// The revision of its latest result; 0 before the first one.
    sent: u64,
    /// The id of its next result. The trail needs it as soon as a reading is merged.
    pub(super) next_id: MessageId,
    /// Encoded, because most readings change only one of the windows of their key.
    fields: Bytes,
    /// The encoded [`Shares`] of its counters.
    shares: Bytes,
}

impl TimeWindow {
    /// An empty window.
    pub(super) fn new(
        key: &[u8],
        (start, end): (EventTime, EventTime),
        kind: ReadingKind,
        state: &dyn DurableState,
    ) -> Self {
        Self {
            start,
            end,
            kind,
            count: 0,
            revision: 0,
            sent: 0,
            next_id: result_id(key, start, 0, state),
            fields: Bytes::new(),
            shares: Bytes::new(),
        }
    }

    pub(super) const fn was_sent(&self) -> bool {
        self.sent > 0
    }

    /// Whether it has changed since its latest result.
    pub(super) const fn is_unsent(&self) -> bool {
        self.sent < self.revision
    }

    /// Its present revision is sent.
    pub(super) fn note_sent(&mut self, key: &[u8], state: &dyn DurableState) {
        self.sent = self.revision;
        self.next_id = result_id(key, self.start, self.revision, state);
    }

    pub(super) fn fields(&self) -> Result<Fields, DecodeError> {
        self.decode_fields(self.kind == ReadingKind::Level)
    }

    fn decode_fields(&self, has_progress: bool) -> Result<Fields, DecodeError> {
        let (mut from, mut fields) = (ByteReader::new(&self.fields), Fields::new());
        while !from.is_empty() {
            fields.insert(
                from.text()?.to_owned(),
                FieldSums::decode(&mut from, has_progress)?,
            );
        }
        Ok(fields)
    }

    pub(super) fn set_fields(&mut self, fields: &Fields) -> Result<(), AddError> {
        if fields.len() > MAX_FIELDS
            || fields.keys().map(String::len).sum::<usize>() > MAX_NAME_BYTES
        {
            return Err(AddError::TooManyFields);
        }
        let mut out = Vec::with_capacity(self.fields.len() + 64);
        for (name, sums) in fields {
            put_long(&mut out, name.as_bytes());
            sums.encode(&mut out);
        }
        self.fields = out.into();
        Ok(())
    }

    /// Moves the readings of its counters to `counters`. Version 0.2.0 has kept them in the windows.
    pub(super) fn move_counters(
        &mut self,
        counters: &mut BTreeMap<String, CounterHistory>,
    ) -> Result<(), AddError> {
        let mut fields = self.decode_fields(true)?;
        for (name, sums) in &mut fields {
            let Some((first, amount, resets)) = sums.take_progress() else {
                continue;
            };
            let counter = counters.entry(name.clone()).or_default();
            counter.append(first, None);
            if sums.count > 1 {
                let summary = Increase {
                    amount,
                    resets,
                    outliers: 0,
                };
                counter.append(sums.last.clone(), Some(summary));
            }
        }
        self.set_fields(&fields)
    }

    pub(super) fn shares(&self) -> Result<Shares, DecodeError> {
        let (mut from, mut shares) = (ByteReader::new(&self.shares), Shares::new());
        while !from.is_empty() {
            let (name, increase) = (from.text()?.to_owned(), Increase::decode(&mut from)?);
            let covered = Duration::from_nanos(from.varint()?);
            shares.insert(name, Share { increase, covered });
        }
        Ok(shares)
    }

    /// Returns whether they have changed.
    pub(super) fn set_shares(&mut self, shares: &Shares) -> bool {
        let mut out = Vec::with_capacity(self.shares.len() + 16);
        for (name, Share { increase, covered }) in shares {
            put_long(&mut out, name.as_bytes());
            increase.encode(&mut out);
            put_varint(&mut out, covered.as_nanos().try_into().unwrap_or(u64::MAX));
        }
        std::mem::replace(&mut self.shares, out.into()) != self.shares
    }

    /// `key` is JSON. `before` has the last reading of each level before the window. The time of the result is the
    /// start of the window.
    pub(super) fn result(
        &self,
        key: &[u8],
        (fields, shares): (&Fields, &Shares),
        before: &BTreeMap<String, Point>,
    ) -> Payload {
        let Self {
            start,
            end,
            count,
            revision,
            ..
        } = self;
        let key = String::from_utf8_lossy(key);
        let mut json = format!(
            r#"{{"key":{key},"start":"{start}","end":"{end}","revision":{revision},"count":{count}"#
        );
        let numbers = |name: &str| {
            let sums = fields
                .get(name)
                .map(|it| it.json((*start, *end), before.get(name)));
            let increase = shares.get(name).map(Share::json);
            sums.unwrap_or_else(|| NO_READING.to_owned()) + &increase.unwrap_or_default()
        };
        let mut all: BTreeSet<_> = fields
            .keys()
            .chain(shares.keys())
            .map(String::as_str)
            .collect();
        // Writing into a String cannot fail.
        if all.remove("") {
            let _ = write!(json, ",{}", numbers(""));
        }
        let named = all.into_iter().map(|name| {
            let (text, count) = (Value::from(name), fields.get(name).map_or(0, |it| it.count));
            format!(r#"{text}:{{"count":{count},{}}}"#, numbers(name))
        });
        let named = named.collect::<Vec<_>>().join(",");
        if !named.is_empty() {
            let _ = write!(json, r#","fields":{{{named}}}"#);
        }
        json.push_str(if self.was_sent() {
            r#","correction":true}"#
        } else {
            "}"
        });
        Payload::new(json).at(self.start)
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.extend(self.start.as_nanos().to_le_bytes());
        out.extend(self.end.as_nanos().to_le_bytes());
        let kind = KINDS
            .iter()
            .position(|kind| *kind == self.kind)
            .unwrap_or(0);

        for number in [kind as u64, self.count, self.revision, self.sent] {
            put_varint(out, number);
        }

        out.extend(self.next_id.to_bytes());
        put_long(out, &self.fields);
        put_long(out, &self.shares);
    }

    /// `from` reads a part of `whole`. A window of version 0.2.0 has no shares.
    pub(super) fn decode(
        from: &mut ByteReader<'_>,
        whole: &Bytes,
        has_shares: bool,
    ) -> Result<Self, DecodeError> {
        Ok(Self {
            start: EventTime::from_nanos(from.u64()?),
            end: EventTime::from_nanos(from.u64()?),
            kind: *KINDS
                .get(usize::from(from.u8()?))
                .ok_or(DecodeError("the kind of a window is unknown"))?,
            count: from.varint()?,
            revision: from.varint()?,
            sent: from.varint()?,
            next_id: MessageId::from_bytes(from.array()?),
            fields: whole.slice_ref(from.long()?),
            shares: whole.slice_ref(if has_shares { from.long()? } else { &[] }),
        })
    }

    /// Reads the only window that version 0.1.0 kept for a key. It has no fields if it is closed.
    pub(super) fn decode_first_version(bytes: &[u8]) -> Result<(Self, Fields), DecodeError> {
        let mut from = ByteReader::new(bytes);
        let time =
            |from: &mut ByteReader<'_>| from.varint().map(|it| Timestamp::from_millis(it).into());
        let (next_id, _digest) = (MessageId::from_bytes(from.array()?), from.u64()?);
        let (start, end, count) = (time(&mut from)?, time(&mut from)?, from.varint()?);
        let mut fields = Fields::new();
        while !from.is_empty() {
            let (name, count) = (from.text()?.to_owned(), from.varint()?);
            let mut number = || {
                let text = f64::from_le_bytes(from.array()?).to_string();
                let number = text.parse::<BigDecimal>().unwrap_or_default();
                Ok::<_, DecodeError>(
                    number.with_scale(number.fractional_digit_count().min(super::MAX_PLACES)),
                )
            };
            let (sum, min, max, value) = (number()?, number()?, number()?, number()?);
            let (last, progress) = (
                Point {
                    time: time(&mut from)?,
                    value,
                },
                None,
            );
            fields.insert(
                name,
                FieldSums {
                    count,
                    sum,
                    min,
                    max,
                    last,
                    progress,
                },
            );
        }
        let window = Self {
            start,
            end,
            kind: ReadingKind::Sample,
            count,
            revision: count,
            sent: 0,
            next_id,
            fields: Bytes::new(),
            shares: Bytes::new(),
        };
        Ok((window, fields))
    }
}

impl Share {
    /// Its fields as JSON, each behind a comma.
    fn json(&self) -> String {
        let Increase {
            amount,
            resets,
            outliers,
        } = &self.increase;
        let (increase, rate) = (
            plain(amount),
            quotient(amount, &(nanos(self.covered) / 1_000_000_000)),
        );
        format!(r#","increase":{increase},"rate":{rate},"resets":{resets},"outliers":{outliers}"#)
    }
}

/// The id of the result that follows the one with the revision `sent`.
pub(super) fn result_id(
    key: &[u8],
    start: EventTime,
    sent: u64,
    state: &dyn DurableState,
) -> MessageId {
    let numbers = [start.as_nanos(), sent].map(u64::to_le_bytes);
    state.result_id(&[key, numbers.as_flattened()].concat(), start)
}
