//! The readings of one counter, and how far it has risen at any time. One reading proves nothing (I42).
//!
//! | the counter shows | the value in brackets |
//! |---|---|
//! | 9001, (0), 9003 | is an outlier: its neighbours are in order, and it is not between them |
//! | 9001, (2), 3 | is a reset, which the next reading has confirmed |
//! | 9001, 0, 0, (9003) | undoes the reset: the counter is back at its old count |
//! | 9001, (2) | does not count yet |
//! | 9001, (9500) | counts until the next reading shows that it is an outlier |
//!
//! Between two readings that count, the counter is taken to rise evenly.

use std::ops::{AddAssign, Sub};

use bigdecimal::num_bigint::BigInt;
use bigdecimal::{BigDecimal, Signed as _};
use bridge_core::EventTime;
use bridge_core::codec::{ByteReader, DecodeError, put_varint};

use super::field::{Point, Ties, decimal, put_decimal};

/// This many of the latest readings are kept. Of the older ones, only those at the borders of windows are.
const RECENT: usize = 32;
/// The next reading counts, unless it is far off. Otherwise values that zigzag would all be outliers.
const MAX_OUTLIERS_IN_A_ROW: usize = 2;
/// A part of an increase has this many decimals, or as many as the increase has.
const PART_DECIMALS: i64 = 3;

/// The flags of a stored reading.
const HAS_SUMMARY: u8 = 1;
const HAS_OLD_COUNT: u8 = 2;

/// What has happened to a counter in a period.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Increase {
    pub(super) amount: BigDecimal,
    pub(super) resets: i64,
    pub(super) outliers: i64,
}

#[derive(Debug, Default)]
pub(super) struct CounterHistory {
    /// The increase from the end of the final windows to the first reading, which then counts for certain. It is
    /// negative if those windows have a part of the increase behind that reading. `None` before a window is final.
    base: Option<Increase>,
    /// In the order of their times.
    readings: Vec<CounterReading>,
}

#[derive(Debug)]
struct CounterReading {
    point: Point,
    /// The increase since the reading before, if the readings between the two were removed. Both count for certain.
    summary: Option<Increase>,
    /// [`CurvePoint::old_count`], if the readings before this one were removed.
    old_count: Option<OldCount>,
}

/// The count before a fall, for as long as the counter has stayed near 0, and so may still return.
#[derive(Debug, Clone)]
struct OldCount {
    count: BigDecimal,
    /// What a return takes back.
    counted_since: Increase,
}

/// The increase of a [`CounterHistory`] over time, counted from the end of its final windows.
#[derive(Debug)]
pub(super) struct Curve(Vec<CurvePoint>);

/// There is one for each reading.
#[derive(Debug)]
struct CurvePoint {
    time: EventTime,
    counts: bool,
    total: Increase,
    old_count: Option<OldCount>,
}

// === impl Increase ===

impl Increase {
    fn between(from: &BigDecimal, to: &BigDecimal) -> Self {
        let is_reset = is_reset(from, to);
        Self {
            amount: if is_reset { to.clone() } else { to - from },
            resets: is_reset.into(),
            outliers: 0,
        }
    }

    /// The increase from `from` to `to`, which takes the reset back if the counter returns to its `old_count`.
    /// Changes that count.
    fn step(from: &BigDecimal, to: &BigDecimal, old_count: &mut Option<OldCount>) -> Self {
        if let Some(old) = old_count.take_if(|old| old.is_reached_by(to)) {
            let mut whole = Self::between(&old.count, to);
            whole.outliers = old.counted_since.resets.min(1);
            return &whole - &old.counted_since;
        }
        let increase = Self::between(from, to);
        if increase.resets > 0 {
            old_count.get_or_insert_with(|| OldCount::new(from));
        }
        old_count.take_if(|old| to * 10 > old.count);
        if let Some(old) = old_count {
            old.counted_since += &increase;
        }
        increase
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        put_decimal(out, &self.amount);
        put_varint(out, self.resets.cast_unsigned());
        put_varint(out, self.outliers.cast_unsigned());
    }

    pub(super) fn decode(from: &mut ByteReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            amount: decimal(from)?,
            resets: from.varint()?.cast_signed(),
            outliers: from.varint()?.cast_signed(),
        })
    }
}

impl AddAssign<&Self> for Increase {
    fn add_assign(&mut self, other: &Self) {
        self.amount += &other.amount;
        self.resets += other.resets;
        self.outliers += other.outliers;
    }
}

impl Sub for &Increase {
    type Output = Increase;

    fn sub(self, other: Self) -> Increase {
        Increase {
            amount: &self.amount - &other.amount,
            resets: self.resets - other.resets,
            outliers: self.outliers - other.outliers,
        }
    }
}

// === impl OldCount ===

impl OldCount {
    fn new(count: &BigDecimal) -> Self {
        Self {
            count: count.clone(),
            counted_since: Increase::default(),
        }
    }

    /// A meter that has rebooted may go on from a count that it has saved a little earlier.
    fn is_reached_by(&self, count: &BigDecimal) -> bool {
        count * 10 >= &self.count * 9 && *count < &self.count * 2
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_decimal(out, &self.count);
        self.counted_since.encode(out);
    }

    fn decode(from: &mut ByteReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            count: decimal(from)?,
            counted_since: Increase::decode(from)?,
        })
    }
}

// === impl CounterHistory ===

impl CounterHistory {
    /// A counter whose final windows end with this reading.
    pub(super) fn after(point: Point) -> Self {
        let mut counter = Self::default();
        counter.append(point, None);
        counter.base = Some(Increase::default());
        counter
    }

    /// Adds the newest reading. With a `summary`, it follows readings that are not known any more.
    pub(super) fn append(&mut self, point: Point, summary: Option<Increase>) {
        self.readings.push(CounterReading {
            point,
            summary,
            old_count: None,
        });
    }

    pub(super) fn latest(&self) -> Option<EventTime> {
        self.readings.last().map(|it| it.point.time)
    }

    /// Moves the readings whose time is `now` or later to even distances between the last other one and `now`. None
    /// is moved before `earliest`.
    pub(super) fn move_before(&mut self, now: EventTime, earliest: EventTime) {
        let kept = self.readings.partition_point(|it| it.point.time < now);
        let (kept, moved) = self.readings.split_at_mut(kept);
        let mut time = kept.last().map_or(now, |it| it.point.time.max(earliest));
        let distance = now.since(time) / u32::try_from(moved.len() + 1).unwrap_or(u32::MAX);
        for reading in moved {
            time = time.after(distance);
            reading.point.time = time;
        }
    }

    /// The value of the latest reading that counts.
    pub(super) fn last_count(self) -> Option<BigDecimal> {
        let Curve(points) = self.curve();
        let (reading, _) = self
            .readings
            .into_iter()
            .zip(points)
            .rfind(|(_, it)| it.counts)?;
        Some(reading.point.value)
    }

    /// Adds a reading at its place in time.
    pub(super) fn insert(&mut self, point: Point, ties: Ties) {
        let index = (self.readings).partition_point(|it| ties.is_behind(&point, &it.point));
        let (earlier, later) = self.readings.split_at_mut(index);
        if let Some(before) = earlier.last().map(|it| &it.point) {
            // A copy of a reading must not confirm that reading.
            if (before.time, &before.value) == (point.time, &point.value) {
                return;
            }
            if let Some(after) = later.first_mut()
                && let Some(summary) = &mut after.summary
            {
                let is_outlier = is_outside(&point.value, &before.value, &after.point.value);
                summary.outliers += i64::from(is_outlier && summary.resets == 0);
                return;
            }
        }
        let reading = CounterReading {
            point,
            summary: None,
            old_count: None,
        };
        self.readings.insert(index, reading);
    }

    pub(super) fn curve(&self) -> Curve {
        let mut total = self.base.clone().unwrap_or_default();
        let (mut counted, mut before, mut skipped) = (None, None, 0);
        let mut points = Vec::with_capacity(self.readings.len());
        let mut old_count = None;
        for (index, reading) in self.readings.iter().enumerate() {
            let CounterReading { point, summary, .. } = reading;
            let (value, next) = (&point.value, self.readings.get(index + 1));
            let is_certain = summary.is_some()
                || next.is_some_and(|it| it.summary.is_some())
                || (index == 0 && self.base.is_some());
            let mut after = next.map(|it| &it.point.value);
            // Only the third reading shows whether the first or the second one is false.
            if let Some(third) = self.readings.get(2).filter(|_| index == 0)
                && after.is_some_and(|second| is_reset(value, second))
            {
                after = Some(&third.point.value);
            }
            // A reading that was left out for being far off says nothing about the next one.
            if let Some((left_out, counted)) = before.zip(counted).filter(|_| skipped > 0)
                && (is_reset(counted, left_out) || is_reset(left_out, counted))
            {
                before = Some(counted);
            }
            let is_left_out = match after {
                Some(after) if is_false_reset(value, counted.or(before), after) => true,
                Some(_) if skipped >= MAX_OUTLIERS_IN_A_ROW => false,
                _ => is_doubtful(value, [before, after], counted),
            };
            let counts = is_certain || !is_left_out;
            match (counts, summary, counted) {
                // The first reading seems false, but the counter may return to it.
                (false, _, None) if index == 0 && next.is_some() => {
                    total.outliers += 1;
                    old_count = Some(OldCount::new(value));
                }
                (false, ..) => total.outliers += i64::from(next.is_some()),
                (true, Some(summary), _) => {
                    total += summary;
                    old_count.clone_from(&reading.old_count);
                }
                (true, None, Some(from)) => total += &Increase::step(from, value, &mut old_count),
                (true, None, None) if index == 0 => old_count.clone_from(&reading.old_count),
                (true, None, None) => drop(old_count.take_if(|old| value * 10 > old.count)),
            }
            (counted, skipped) = if counts {
                (Some(value), 0)
            } else {
                (counted, skipped + 1)
            };
            before = Some(value);
            points.push(CurvePoint {
                time: point.time,
                counts,
                total: total.clone(),
                old_count: old_count.clone(),
            });
        }
        Curve(points)
    }

    /// Removes the readings that no result needs any more. `newly_final_until` is the end of the windows that have
    /// just become final, and `windows` has the start and the end of the others. `curve` is the present [`Self::curve`].
    pub(super) fn compact(
        &mut self,
        Curve(points): &Curve,
        newly_final_until: Option<EventTime>,
        windows: impl DoubleEndedIterator<Item = (EventTime, EventTime)>,
    ) {
        let behind = |time: EventTime| points.partition_point(|it| it.time <= time);
        // The latest window comes first, so that the indexes of the earlier ones stay valid.
        for (start, end) in windows.rev() {
            // The two readings at each border stay, because a late reading may come between them.
            let last = behind(end)
                .saturating_sub(1)
                .min(points.len().saturating_sub(RECENT));
            let inner = points.iter().enumerate().take(last).skip(behind(start) + 1);
            let mut inner = inner.filter(|(_, it)| it.counts);
            if let Some(((first, from), (last, to))) = inner.next().zip(inner.next_back())
                && let Some(reading) = self.readings.get_mut(last).filter(|_| last > first + 1)
            {
                reading.summary = Some(&to.total - &from.total);
                reading.old_count.clone_from(&to.old_count);
                self.readings.drain(first + 1..last);
            }
        }
        let Some(final_until) = newly_final_until else {
            return;
        };
        let mut finals = points.iter().enumerate().take(behind(final_until));
        if let Some((first, point)) = finals.rfind(|(_, it)| it.counts) {
            self.base = Some(&point.total - &total_at(points, final_until));
            self.readings.drain(..first);
            if let Some(reading) = self.readings.first_mut() {
                reading.summary = None;
                reading.old_count.clone_from(&point.old_count);
            }
        }
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.push(self.base.is_some().into());
        if let Some(base) = &self.base {
            base.encode(out);
        }
        put_varint(out, self.readings.len() as u64);
        for reading in &self.readings {
            reading.point.encode(out);
            out.push(
                (u8::from(reading.summary.is_some()) * HAS_SUMMARY)
                    | (u8::from(reading.old_count.is_some()) * HAS_OLD_COUNT),
            );
            if let Some(summary) = &reading.summary {
                summary.encode(out);
            }
            if let Some(old_count) = &reading.old_count {
                old_count.encode(out);
            }
        }
    }

    pub(super) fn decode(from: &mut ByteReader<'_>) -> Result<Self, DecodeError> {
        let base = (from.u8()? != 0)
            .then(|| Increase::decode(from))
            .transpose()?;
        let mut readings = Vec::new();
        for _ in 0..from.varint()? {
            let (point, flags) = (Point::decode(from)?, from.u8()?);
            readings.push(CounterReading {
                point,
                summary: (flags & HAS_SUMMARY != 0)
                    .then(|| Increase::decode(from))
                    .transpose()?,
                old_count: (flags & HAS_OLD_COUNT != 0)
                    .then(|| OldCount::decode(from))
                    .transpose()?,
            });
        }
        Ok(Self { base, readings })
    }
}

// === impl Curve ===

impl Curve {
    /// The times of the first and of the last reading that count.
    pub(super) fn span(&self) -> Option<(EventTime, EventTime)> {
        let times = self.0.iter().filter(|it| it.counts).map(|it| it.time);
        times.clone().next().zip(times.clone().next_back())
    }

    /// The times of the readings that count, and that are next to a window on each side.
    pub(super) fn neighbours(&self, start: EventTime, end: EventTime) -> [Option<EventTime>; 2] {
        let times = || self.0.iter().filter(|it| it.counts).map(|it| it.time);
        let behind = times().find(|it| *it >= end);
        [times().rfind(|it| *it <= start), behind]
    }

    /// The increase up to `time`. The differences of such values add up exactly.
    pub(super) fn at(&self, time: EventTime) -> Increase {
        total_at(&self.0, time)
    }
}

fn total_at(points: &[CurvePoint], time: EventTime) -> Increase {
    let (earlier, later) = points.split_at(points.partition_point(|it| it.time <= time));
    let mut total = earlier.last().map_or_default(|it| it.total.clone());
    let from = earlier.iter().rfind(|it| it.counts);
    if let Some((from, to)) = from.zip(later.iter().find(|it| it.counts)) {
        let whole = (&to.total.amount - &from.total.amount).normalized();
        let scale = whole.fractional_digit_count().max(PART_DECIMALS);
        let (digits, _) = whole.with_scale(scale).into_bigint_and_scale();
        let [passed, all] = [time, to.time].map(|it| BigInt::from(it.since(from.time).as_nanos()));
        total.amount += BigDecimal::new(digits * passed / all, scale);
    }
    total
}

/// A small fall is no reset, because a reset would add the whole count. Home Assistant has the same limit of 10 %
/// for its sensors of the class `total_increasing`. The counter of a net meter can fall below 0, but a fall to just
/// below 0 is like one to 0: many meters show -1 while they have no count.
fn is_reset(from: &BigDecimal, to: &BigDecimal) -> bool {
    to * 10 > -from && to * 10 < from * 9
}

/// Whether the neighbours of `value` are in order, and it is not between them.
fn is_outside(value: &BigDecimal, before: &BigDecimal, after: &BigDecimal) -> bool {
    before <= after && !(before..=after).contains(&value)
}

/// Whether there would be a reset with `value`, but not without it.
fn is_false_reset(value: &BigDecimal, before: Option<&BigDecimal>, after: &BigDecimal) -> bool {
    before.is_some_and(|it| (is_reset(it, value) || is_reset(value, after)) && !is_reset(it, after))
}

/// Whether `value` does not count, for now. `counted` is the latest earlier value that does.
fn is_doubtful(
    value: &BigDecimal,
    neighbours: [Option<&BigDecimal>; 2],
    counted: Option<&BigDecimal>,
) -> bool {
    match neighbours {
        [Some(before), Some(after)] => is_outside(value, before, after),
        [None, Some(after)] => value > after && !after.is_negative(),
        [_, None] => counted.is_some_and(|it| value < it && !it.is_negative()),
    }
}
