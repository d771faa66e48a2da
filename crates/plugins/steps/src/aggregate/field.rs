//! The arithmetic of one number in one window. The result does not depend on the order of the readings.

use std::time::Duration;

use bigdecimal::num_bigint::BigInt;
use bigdecimal::{BigDecimal, ToPrimitive as _, Zero as _};
use bridge_core::EventTime;
use bridge_core::codec::{ByteReader, DecodeError, put_long, put_short, put_varint};

use super::{AddError, ReadingKind};

/// A late reading of a level has to find its neighbours among this many readings.
const MAX_RECENT: u64 = 1_000;

/// One value with its time.
#[derive(Debug, Clone)]
pub(super) struct Point {
    pub(super) time: EventTime,
    pub(super) value: BigDecimal,
}

/// Which of two readings with the same time comes first.
#[derive(Debug, Clone, Copy)]
pub(super) enum Ties {
    ByArrival,
    /// The lower value comes first. A counter is not reset within one tick of its clock.
    ByValue,
}

impl Ties {
    /// Whether the `new` reading comes behind a `known` one.
    pub(super) fn is_behind(self, new: &Point, known: &Point) -> bool {
        match self {
            Self::ByArrival => new.time >= known.time,
            Self::ByValue => (new.time, &new.value) >= (known.time, &known.value),
        }
    }
}

#[derive(Debug)]
pub(super) struct FieldSums {
    pub(super) count: u64,
    pub(super) sum: BigDecimal,
    pub(super) min: BigDecimal,
    pub(super) max: BigDecimal,
    /// The reading with the latest time.
    pub(super) last: Point,
    /// Only for a level.
    pub(super) progress: Option<Progress>,
}

/// How a level has changed from each reading to the next. Version 0.2.0 also had this for a counter.
#[derive(Debug)]
pub(super) struct Progress {
    first: Point,
    /// Each value times the nanoseconds for which it held, from `first` to the last reading. For a counter, its
    /// increase.
    area: BigDecimal,
    /// Only for a counter.
    resets: i64,
    /// The readings between which a late one may still come, encoded in the order of their times.
    recent: Vec<u8>,
    recent_count: u64,
}

/// The value of `from`, times the nanoseconds until `to`.
fn area(from: &Point, to: &Point) -> BigDecimal {
    &from.value * nanos(to.time.since(from.time))
}

pub(super) fn nanos(time: Duration) -> BigDecimal {
    time.as_nanos().into()
}

impl FieldSums {
    pub(super) fn new(kind: ReadingKind, point: Point) -> Self {
        Self {
            count: 1,
            sum: point.value.clone(),
            min: point.value.clone(),
            max: point.value.clone(),
            progress: (kind == ReadingKind::Level).then(|| Progress {
                first: point.clone(),
                area: BigDecimal::default(),
                resets: 0,
                recent: point.encoded(),
                recent_count: 1,
            }),
            last: point,
        }
    }

    /// Adds a reading. No later one will be older than `watermark`. Returns whether it is the last one now.
    pub(super) fn add(
        &mut self,
        (point, ties): (Point, Ties),
        watermark: EventTime,
    ) -> Result<bool, AddError> {
        if let Some(progress) = &mut self.progress {
            progress.insert((&point, ties), (&self.last, self.count))?;
            progress.forget_before(watermark)?;
        }
        self.count += 1;
        self.sum += &point.value;
        if point.value < self.min {
            self.min.clone_from(&point.value);
        } else if point.value > self.max {
            self.max.clone_from(&point.value);
        }
        let is_last = ties.is_behind(&point, &self.last);
        if is_last {
            self.last = point;
        }
        Ok(is_last)
    }

    /// Its fields as JSON without braces. `before` is the last reading of a level before the window.
    pub(super) fn json(
        &self,
        (start, end): (EventTime, EventTime),
        before: Option<&Point>,
    ) -> String {
        let (mut min, mut max) = (&self.min, &self.max);
        let mut mean = quotient(&self.sum, &self.count.into());
        if let Some(Progress { first, area, .. }) = &self.progress {
            let mut area = area + &self.last.value * nanos(end.since(self.last.time));
            let before = before.filter(|_| first.time > start);
            if let Some(Point { value, .. }) = before {
                area += value * nanos(first.time.since(start));
                (min, max) = (min.min(value), max.max(value));
            }
            mean = quotient(
                &area,
                &nanos(end.since(before.map_or(first.time, |_| start))),
            );
        }
        let [min, max, sum, last] = [min, max, &self.sum, &self.last.value].map(plain);
        format!(r#""mean":{mean},"min":{min},"max":{max},"sum":{sum},"last":{last}"#)
    }

    /// Takes what version 0.2.0 has kept of a counter: its first reading, its increase since then, and its resets.
    pub(super) fn take_progress(&mut self) -> Option<(Point, BigDecimal, i64)> {
        let progress = self.progress.take()?;
        Some((progress.first, progress.area, progress.resets))
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        put_varint(out, self.count);
        for number in [&self.sum, &self.min, &self.max] {
            put_decimal(out, number);
        }
        self.last.encode(out);
        if let Some(progress) = &self.progress {
            progress.first.encode(out);
            put_decimal(out, &progress.area);
            put_varint(out, progress.resets.cast_unsigned());
            put_varint(out, progress.recent_count);
            put_long(out, &progress.recent);
        }
    }

    pub(super) fn decode(
        from: &mut ByteReader<'_>,
        has_progress: bool,
    ) -> Result<Self, DecodeError> {
        let progress = |from: &mut ByteReader<'_>| {
            Ok(Progress {
                first: Point::decode(from)?,
                area: decimal(from)?,
                resets: from.varint()?.cast_signed(),
                recent_count: from.varint()?,
                recent: from.long()?.to_vec(),
            })
        };
        Ok(Self {
            count: from.varint()?,
            sum: decimal(from)?,
            min: decimal(from)?,
            max: decimal(from)?,
            last: Point::decode(from)?,
            progress: has_progress.then(|| progress(from)).transpose()?,
        })
    }
}

impl Progress {
    /// Replaces the area between the neighbours of `point` with the two areas before and behind it.
    fn insert(
        &mut self,
        (point, ties): (&Point, Ties),
        (last, count): (&Point, u64),
    ) -> Result<(), AddError> {
        let place = if ties.is_behind(point, last) {
            self.area += area(last, point);
            self.recent.len()
        } else if !ties.is_behind(point, &self.first) {
            self.area += area(point, &self.first);
            self.first = point.clone();
            // `recent` must have no gaps. If older readings were already removed from it, this one
            // cannot be put at its start.
            if self.recent_count < count {
                return Ok(());
            }
            0
        } else {
            let (mut from, mut before) = (ByteReader::new(&self.recent), None);
            let (place, after) = loop {
                let place = self.recent.len() - from.rest().len();
                match Point::decode(&mut from)? {
                    next if !ties.is_behind(point, &next) => break (place, next),
                    next => before = Some(next),
                }
            };
            let before = before.ok_or(AddError::Late)?;
            self.area -= area(&before, &after);
            self.area += area(&before, point);
            self.area += area(point, &after);
            place
        };
        self.recent.splice(place..place, point.encoded());
        self.recent_count += 1;
        Ok(())
    }

    /// Keeps the readings from `watermark` on, and the one before them.
    fn forget_before(&mut self, watermark: EventTime) -> Result<(), DecodeError> {
        let (mut from, mut kept) = (ByteReader::new(&self.recent), self.recent.len());
        Point::decode(&mut from)?;
        while !from.is_empty() {
            let rest = from.rest().len();
            if Point::decode(&mut from)?.time >= watermark && self.recent_count <= MAX_RECENT {
                break;
            }
            (kept, self.recent_count) = (rest, self.recent_count - 1);
        }
        self.recent.drain(..self.recent.len() - kept);
        Ok(())
    }
}

impl Point {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.extend(self.time.as_nanos().to_le_bytes());
        put_decimal(out, &self.value);
    }

    fn encoded(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.encode(&mut out);
        out
    }

    pub(super) fn decode(from: &mut ByteReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            time: EventTime::from_nanos(from.u64()?),
            value: decimal(from)?,
        })
    }
}

/// The number of digits behind the point, and then all digits as an integer. Both are far below their limits,
/// because the step limits the numbers that it takes.
pub(super) fn put_decimal(out: &mut Vec<u8>, number: &BigDecimal) {
    let (digits, scale) = number.as_bigint_and_scale();
    out.extend(i8::try_from(scale).unwrap_or_default().to_le_bytes());
    put_short(out, &digits.to_signed_bytes_le());
}

pub(super) fn decimal(from: &mut ByteReader<'_>) -> Result<BigDecimal, DecodeError> {
    let scale = i8::from_le_bytes(from.array()?).into();
    Ok(BigDecimal::new(
        BigInt::from_signed_bytes_le(from.short()?),
        scale,
    ))
}

/// The number as JSON. A whole number has no fraction.
pub(super) fn plain(number: &BigDecimal) -> String {
    number.normalized().to_plain_string()
}

/// The nearest float as JSON; `null` if the divisor is 0.
pub(super) fn quotient(dividend: &BigDecimal, divisor: &BigDecimal) -> String {
    let quotient = (!divisor.is_zero()).then(|| (dividend / divisor).to_f64());
    quotient
        .flatten()
        .map_or_else(|| "null".to_owned(), |it| it.to_string())
}
