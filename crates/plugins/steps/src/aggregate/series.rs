//! The windows of one key: all that a reading within `lateness` can still change.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_core::codec::{ByteReader, DecodeError, put_long, put_varint};
use bridge_core::{DurableState, EventTime, MessageId, ResultBasis};
use bytes::Bytes;

use super::counter::{CounterHistory, Curve, Increase};
use super::field::{FieldSums, Point, Ties};
use super::window::{Fields, Share, Shares, TimeWindow, result_id};
use super::{AddError, Aggregate, Numbers, ReadingKind};

/// The first byte of the state of a key. That of version 0.1.0 began with a time, so with a lower byte.
const VERSION: u8 = 0xfe;
const VERSION_0_2: u8 = 0xff;
/// A gap between two readings of a counter gets results for this many of its latest windows. The first of these
/// also has the increase of the earlier ones.
const MAX_GAP_WINDOWS: usize = 1_000;
const NANOSECOND: Duration = Duration::from_nanos(1);
/// The last readings of this many fields outlast their windows. The oldest one is forgotten first.
const MAX_CARRIED: usize = 1_000;
/// A reading with a wrong clock gets its time of arrival. This many such readings in a row do not
/// move the watermark, so that the rest of a backlog does not count as late. Further ones do move
/// it, or a clock that stays wrong would keep all windows in memory.
const MAX_IGNORED_ARRIVALS: u8 = 100;
/// The first readings of a key may have a wrong clock. If the key has more windows than this and no watermark, the
/// device has no clock, and the times of arrival move the watermark.
const MAX_WINDOWS_WITHOUT_WATERMARK: usize = 2;

#[derive(Debug)]
pub(super) struct Series {
    /// A window that ends at this time or earlier is forgotten, so its readings are too late.
    pub(super) watermark: EventTime,
    /// How many more readings without a time of their own leave the watermark where it is.
    ignored_arrivals: u8,
    /// The time of the reading that has arrived last. It moves the watermark when the next one confirms it.
    latest: EventTime,
    /// The end of the latest window that is forgotten.
    final_until: EventTime,
    /// The last reading of each level in the forgotten windows, encoded.
    carried: Bytes,
    counters: BTreeMap<String, CounterHistory>,
    /// In the order of their times. They do not overlap.
    windows: Vec<TimeWindow>,
}

/// The key whose windows change, with its step and its state.
pub(super) struct SeriesContext<'a> {
    pub(super) key: &'a [u8],
    pub(super) step: &'a Aggregate,
    pub(super) state: &'a mut dyn DurableState,
}

/// The [`Curve`] of each counter, in the order of their names.
struct Curves(Vec<(String, Curve)>);

impl Default for Series {
    fn default() -> Self {
        Self {
            watermark: EventTime::default(),
            ignored_arrivals: MAX_IGNORED_ARRIVALS,
            latest: EventTime::default(),
            final_until: EventTime::default(),
            carried: Bytes::new(),
            counters: BTreeMap::new(),
            windows: Vec::new(),
        }
    }
}

impl Series {
    pub(super) fn load(cx: &SeriesContext<'_>) -> Result<Self, AddError> {
        let series = cx.state.load(cx.key).map(|bytes| Self::decode(&bytes));
        series.transpose().map(Option::unwrap_or_default)
    }

    /// A time that is not too late.
    pub(super) fn latest(&self) -> EventTime {
        self.latest.max(self.watermark).after(NANOSECOND)
    }

    /// The earliest time that is behind all readings of the counters; `None` without a counter.
    pub(super) fn next_count_time(&self) -> Option<EventTime> {
        let latest = self.counters.values().filter_map(CounterHistory::latest);
        Some(latest.max()?.after(NANOSECOND))
    }

    /// Takes the counts back that lie behind `now`, unless a window that has them is final.
    pub(super) fn move_counts_before(&mut self, now: EventTime) {
        if self.watermark < now {
            let counters = self.counters.values_mut();
            counters.for_each(|it| it.move_before(now, self.watermark));
        }
    }

    pub(super) fn has_unsent(&self) -> bool {
        self.windows.iter().any(TimeWindow::is_unsent) || self.has_unopened_gap()
    }

    /// Whether [`Self::flush`] would open windows between two readings of a counter.
    fn has_unopened_gap(&self) -> bool {
        let pairs = self.windows.iter().zip(self.windows.iter().skip(1));
        let mut gaps = pairs.filter(|(before, after)| {
            before.end < after.start
                && self.watermark < after.start
                && after.kind == ReadingKind::Counter
        });
        self.windows.len() < MAX_GAP_WINDOWS
            && gaps.any(|(before, after)| {
                let mut spans = self.counters.values().filter_map(|it| it.curve().span());
                spans.any(|(first, last)| first <= before.end && after.start < last)
            })
    }

    /// The end of the latest window that has changed after its result was sent.
    fn corrected_until(&self) -> Option<EventTime> {
        let window = self
            .windows
            .iter()
            .rfind(|it| it.was_sent() && it.is_unsent());
        window.map(|it| it.end)
    }

    /// The index of the window with `time`. If there is none, this opens the part of its period that no other
    /// window has: those may be from other settings.
    pub(super) fn window_at(
        &mut self,
        time: EventTime,
        cx: &SeriesContext<'_>,
    ) -> Result<usize, AddError> {
        let index = self.windows.partition_point(|window| window.end <= time);
        let (earlier, later) = self.windows.split_at(index);
        if later.first().is_some_and(|window| window.start <= time) {
            return Ok(index);
        }
        let (start, end) = cx.step.calendar.window_of(time).ok_or(AddError::NoWindow)?;
        let start = earlier.last().map_or(start, |window| window.end.max(start));
        let end = later.first().map_or(end, |window| window.start.min(end));
        if end <= self.watermark {
            return Err(AddError::Late);
        }
        let window = TimeWindow::new(cx.key, (start, end), cx.step.kind, cx.state);
        self.windows.insert(index, window);
        Ok(index)
    }

    /// Adds a reading to the window at `index`, and returns the id of the result that will have it. After an
    /// error, the series must not be saved.
    pub(super) fn add(
        &mut self,
        index: usize,
        (time, ties): (EventTime, Ties),
        numbers: Numbers,
    ) -> Result<MessageId, AddError> {
        let from_it = self
            .windows
            .get_mut(index..)
            .and_then(<[_]>::split_first_mut);
        let (window, later) = from_it.ok_or(AddError::NoWindow)?;
        let (mut fields, mut new_last) = (window.fields()?, Vec::new());
        for (name, value) in numbers {
            let (point, has_successors) = (Point { time, value }, !later.is_empty());
            let own_name = has_successors.then(|| name.clone());
            if window.kind == ReadingKind::Counter {
                let counter = self.counters.entry(name.clone()).or_default();
                counter.insert(point.clone(), ties);
            }
            let is_last = match fields.entry(name) {
                Entry::Occupied(sums) => sums.into_mut().add((point, ties), self.watermark)?,
                Entry::Vacant(place) => place.insert(FieldSums::new(window.kind, point)).count == 1,
            };
            new_last.extend(own_name.filter(|_| is_last));
        }
        window.set_fields(&fields)?;
        (window.count, window.revision) = (window.count + 1, window.revision + 1);
        // The next window of a level begins with the last value of this one.
        for next in later.iter_mut().filter(|it| it.kind == ReadingKind::Level) {
            if new_last.is_empty() {
                break;
            }
            let fields = next.fields()?;
            let changed = new_last.extract_if(.., |name| fields.contains_key(name));
            next.revision += u64::from(changed.count() > 0);
        }
        Ok(window.next_id)
    }

    /// Goes on after the reading with this `time` was added to the window at `index`: sends the results that are
    /// due, and forgets the final windows. `newest` is the time that may move the watermark. Returns by how much the
    /// counters have changed in all.
    pub(super) fn advance(
        &mut self,
        (index, time): (usize, EventTime),
        (newest, is_own_time): (EventTime, bool),
        cx: &mut SeriesContext<'_>,
    ) -> Result<Increase, AddError> {
        let changed = self.windows.get(index).map(|it| it.start);
        let watermark = self.next_watermark(newest, is_own_time, cx.step.lateness);
        let curves = self.curves();
        self.open_gap_windows(&curves, watermark, cx)?;
        self.watermark = watermark;
        let change = self.divide(&curves, changed)?;
        // A late reading of a counter takes a part of the increase from the next window. If that one is
        // corrected, the window of the reading has to be sent too, or the total would be too low.
        let until = time
            .max(watermark)
            .max(self.corrected_until().unwrap_or_default());
        self.send(&curves, until, cx)?;
        self.forget_final(&curves)?;
        Ok(change)
    }

    /// Sends all results. If the key `ends`, no increase waits for a later window.
    pub(super) fn flush(&mut self, ends: bool, cx: &mut SeriesContext<'_>) -> Result<(), AddError> {
        let (curves, all) = (self.curves(), EventTime::from_nanos(u64::MAX));
        self.open_gap_windows(&curves, all, cx)?;
        if ends {
            self.watermark = all;
        }
        self.divide(&curves, None)?;
        self.send(&curves, all, cx)
    }

    /// Sends all results, and begins again at the earlier `time`. Each counter goes on from its last count.
    pub(super) fn restart(
        &mut self,
        time: EventTime,
        cx: &mut SeriesContext<'_>,
    ) -> Result<(), AddError> {
        self.flush(true, cx)?;
        for (name, counter) in std::mem::take(self).counters {
            let last = counter.last_count().map(|value| Point { time, value });
            self.counters
                .extend(last.map(|it| (name, CounterHistory::after(it))));
        }
        Ok(())
    }

    /// One reading makes no window final: the watermark follows the older one of the last two (I42).
    fn next_watermark(
        &mut self,
        time: EventTime,
        is_own_time: bool,
        lateness: Duration,
    ) -> EventTime {
        if is_own_time {
            self.ignored_arrivals = MAX_IGNORED_ARRIVALS;
        } else if self.watermark == EventTime::default()
            && self.windows.len() > MAX_WINDOWS_WITHOUT_WATERMARK
        {
            self.ignored_arrivals = 0;
        } else if self.ignored_arrivals > 0 {
            self.ignored_arrivals -= 1;
            return self.watermark;
        }
        match std::mem::replace(&mut self.latest, time) {
            // A copy of a reading does not confirm its time.
            before if before == time => self.watermark,
            before => self.watermark.max(before.min(time).before(lateness)),
        }
    }

    fn curves(&self) -> Curves {
        let curves = self
            .counters
            .iter()
            .map(|(name, it)| (name.clone(), it.curve()));
        Curves(curves.collect())
    }

    /// Opens the windows without readings between two readings of a counter: those within `lateness`, and those up
    /// to the next `watermark`. The others wait for the watermark, so that a long gap needs no memory.
    fn open_gap_windows(
        &mut self,
        Curves(curves): &Curves,
        watermark: EventTime,
        cx: &SeriesContext<'_>,
    ) -> Result<(), AddError> {
        let spans = curves.iter().filter_map(|(_, curve)| curve.span());
        let span = spans.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
        let Some((first, last)) = span.filter(|_| cx.step.kind == ReadingKind::Counter) else {
            return Ok(());
        };
        let (first, last) = (first.max(self.watermark), last.before(NANOSECOND));
        let recent = first.max(last.before(cx.step.lateness));
        for (from, mut time) in [(recent, last), (first, last.min(watermark))] {
            for _ in 0..MAX_GAP_WINDOWS {
                if time < from {
                    break;
                }
                let index = self.window_at(time, cx)?;
                let start = self.windows.get(index).map(|it| it.start);
                time = start.unwrap_or_default().before(NANOSECOND);
            }
        }
        Ok(())
    }

    /// Gives each window its share of the increase of each counter. The window that begins at `changed` already has
    /// a new revision. Returns by how much the shares have changed in all.
    fn divide(
        &mut self,
        Curves(curves): &Curves,
        changed: Option<EventTime>,
    ) -> Result<Increase, AddError> {
        let (mut change, mut previous_end) = (Increase::default(), None);
        for window in self
            .windows
            .iter_mut()
            .filter(|it| it.kind == ReadingKind::Counter)
        {
            // A window also has all that belongs to final periods before it, and that no other window has.
            let from = if window.start <= self.watermark {
                previous_end
            } else {
                Some(window.start)
            };
            let (old, mut shares) = (window.shares()?, Shares::new());
            let read = (changed == Some(window.start) || old.is_empty()).then(|| window.fields());
            let read = read.transpose()?.unwrap_or_default();
            for (name, curve) in curves {
                let before = from.map_or_default(|it| curve.at(it));
                let increase = &curve.at(window.end) - &before;
                let (first, last) = curve.span().unwrap_or_default();
                let covered = last
                    .min(window.end)
                    .since(first.max(from.unwrap_or(self.final_until)));
                let is_listed = old.contains_key(name) || read.contains_key(name);
                if is_listed || !covered.is_zero() || increase != Increase::default() {
                    change += &increase;
                    shares.insert(name.clone(), Share { increase, covered });
                }
            }
            change = old
                .values()
                .fold(change, |change, it| &change - &it.increase);
            let is_changed = window.set_shares(&shares);
            window.revision += u64::from(is_changed && changed != Some(window.start));
            previous_end = Some(window.end);
        }
        Ok(change)
    }

    /// Emits the result of each window that has changed, and ends at `until` or earlier.
    fn send(
        &mut self,
        curves: &Curves,
        until: EventTime,
        cx: &mut SeriesContext<'_>,
    ) -> Result<(), AddError> {
        for index in 0..self.windows.len() {
            let Some((window, earlier)) = self
                .windows
                .get_mut(..=index)
                .and_then(<[_]>::split_last_mut)
            else {
                break;
            };
            if !window.is_unsent() || window.end > until {
                continue;
            }
            let (fields, shares, mut before) =
                (window.fields()?, window.shares()?, BTreeMap::new());
            // The times of the readings before and behind the window on which its result depends.
            let mut neighbours = Vec::new();
            if window.kind == ReadingKind::Level {
                before = last_readings(&fields, earlier, &self.carried)?;
                neighbours.extend(
                    fields
                        .keys()
                        .map(|name| [before.get(name).map(|it| it.time), None]),
                );
            }
            let own = curves
                .0
                .iter()
                .filter(|(name, _)| shares.contains_key(name));
            neighbours.extend(own.map(|(_, curve)| curve.neighbours(window.start, window.end)));
            let basis = basis_of(window, &neighbours, cx);
            let result = window.result(cx.key, (&fields, &shares), &before);
            cx.state.emit(window.next_id, result, Some(basis));
            window.note_sent(cx.key, cx.state);
        }
        Ok(())
    }

    /// Forgets the windows before the watermark. Their results must have been sent already.
    fn forget_final(&mut self, Curves(curves): &Curves) -> Result<(), AddError> {
        let ended = self.windows.partition_point(|it| it.end <= self.watermark);
        for window in self.windows.drain(..ended) {
            self.final_until = window.end;
            if window.kind == ReadingKind::Level {
                self.carried = carry(&self.carried, &window)?;
            }
        }
        for (counter, (_, curve)) in self.counters.values_mut().zip(curves) {
            let windows = self.windows.iter().map(|it| (it.start, it.end));
            counter.compact(curve, (ended > 0).then_some(self.final_until), windows);
        }
        while self.counters.len() > MAX_CARRIED {
            let oldest = self.counters.iter().min_by_key(|(_, it)| it.latest());
            let oldest = oldest.map(|(name, _)| name.clone());
            self.counters.remove(&oldest.unwrap_or_default());
        }
        Ok(())
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(512);
        out.push(VERSION);
        out.extend(self.watermark.as_nanos().to_le_bytes());
        out.push(self.ignored_arrivals);
        put_long(&mut out, &self.carried);
        for time in [self.latest, self.final_until] {
            out.extend(time.as_nanos().to_le_bytes());
        }
        put_varint(&mut out, self.counters.len() as u64);
        for (name, counter) in &self.counters {
            put_long(&mut out, name.as_bytes());
            counter.encode(&mut out);
        }
        for window in &self.windows {
            window.encode(&mut out);
        }
        out.into()
    }

    pub(super) fn decode(bytes: &Bytes) -> Result<Self, AddError> {
        let mut from = ByteReader::new(bytes);
        let version = from.u8()?;
        if ![VERSION, VERSION_0_2].contains(&version) {
            let (mut window, fields) = TimeWindow::decode_first_version(bytes)?;
            window.set_fields(&fields)?;
            return Ok(Self {
                watermark: if fields.is_empty() {
                    window.end
                } else {
                    window.start
                },
                ignored_arrivals: 0,
                windows: Vec::from_iter((!fields.is_empty()).then_some(window)),
                ..Self::default()
            });
        }
        let mut series = Self {
            watermark: EventTime::from_nanos(from.u64()?),
            ignored_arrivals: from.u8()?,
            carried: bytes.slice_ref(from.long()?),
            ..Self::default()
        };
        if version == VERSION {
            [series.latest, series.final_until] =
                [from.u64()?, from.u64()?].map(EventTime::from_nanos);
            for _ in 0..from.varint()? {
                let name = from.text()?.to_owned();
                series
                    .counters
                    .insert(name, CounterHistory::decode(&mut from)?);
            }
        }
        while !from.is_empty() {
            let window = TimeWindow::decode(&mut from, bytes, version == VERSION)?;
            series.windows.push(window);
        }
        if version == VERSION_0_2 {
            series.take_over_counters()?;
        }
        Ok(series)
    }

    /// Version 0.2.0 has kept the readings of a counter like those of a level.
    fn take_over_counters(&mut self) -> Result<(), AddError> {
        let is_counter = |it: &TimeWindow| it.kind == ReadingKind::Counter;
        if self.windows.first().is_some_and(is_counter) {
            for (name, point) in decode_carried(&std::mem::take(&mut self.carried))? {
                self.counters.insert(name, CounterHistory::after(point));
            }
        }
        let mut windows = self.windows.iter_mut().filter(|it| is_counter(it));
        windows.try_for_each(|window| window.move_counters(&mut self.counters))
    }
}

/// What a resend needs to know of the result of `window`. `neighbours` has, for each counter or level, the times of
/// the readings before and behind the window on which the result depends.
fn basis_of(
    window: &TimeWindow,
    neighbours: &[[Option<EventTime>; 2]],
    cx: &SeriesContext<'_>,
) -> ResultBasis {
    // If no earlier reading of a field is known, the result may depend on a reading of any age.
    let earliest = neighbours
        .iter()
        .map(|[before, _]| before.unwrap_or_default())
        .min();
    let times = neighbours.iter().flatten().flatten();
    let bounds = times.filter_map(|time| cx.step.calendar.window_of(cx.step.within(*time)));
    let id_of = |start| result_id(cx.key, start, 0, cx.state);
    ResultBasis {
        since: earliest.unwrap_or(window.start),
        lateness: cx.step.lateness,
        window: id_of(window.start),
        neighbours: bounds
            .map(|(start, _)| id_of(start))
            .collect::<BTreeSet<_>>(),
    }
}

/// The last reading of each of `fields` in the `earlier` windows, or else in those that are forgotten.
fn last_readings(
    fields: &Fields,
    earlier: &[TimeWindow],
    carried: &[u8],
) -> Result<BTreeMap<String, Point>, DecodeError> {
    let mut found = decode_carried(carried)?;
    let mut missing: Vec<_> = fields.keys().collect();
    for window in earlier.iter().rev() {
        if missing.is_empty() {
            break;
        }
        let mut own = window.fields()?;
        let known = missing
            .extract_if(.., |name| own.contains_key(*name))
            .collect::<Vec<_>>();
        found.extend(
            known
                .into_iter()
                .filter_map(|name| Some((name.clone(), own.remove(name)?.last))),
        );
    }
    Ok(found)
}

/// `carried` with the last readings of `window`.
fn carry(carried: &[u8], window: &TimeWindow) -> Result<Bytes, DecodeError> {
    let mut all = decode_carried(carried)?;
    all.extend(
        window
            .fields()?
            .into_iter()
            .map(|(name, sums)| (name, sums.last)),
    );
    let (mut all, mut out) = (Vec::from_iter(all), Vec::new());
    all.sort_by_key(|(_, point)| std::cmp::Reverse(point.time));
    for (name, point) in all.iter().take(MAX_CARRIED) {
        put_long(&mut out, name.as_bytes());
        point.encode(&mut out);
    }
    Ok(out.into())
}

fn decode_carried(bytes: &[u8]) -> Result<BTreeMap<String, Point>, DecodeError> {
    let (mut from, mut all) = (ByteReader::new(bytes), BTreeMap::new());
    while !from.is_empty() {
        all.insert(from.text()?.to_owned(), Point::decode(&mut from)?);
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use bridge_core::codec::put_varint;

    use super::*;

    #[test]
    fn an_open_window_of_version_0_1_0_keeps_its_sums() {
        // Its id, a digest, its start, its end and its count. Then one field without a name.
        let mut old = vec![1; 24];
        for number in [60_000, 120_000, 2] {
            put_varint(&mut old, number);
        }
        old.extend([0, 0, 0, 0, 2]);
        old.extend([43.5, 20.0, 23.5, 20.0].map(f64::to_le_bytes).concat());
        put_varint(&mut old, 61_000);
        let series = Series::decode(&Series::decode(&old.into()).unwrap().encode()).unwrap();
        let window = &series.windows[0];
        let result = window.result(
            b"1",
            (&window.fields().unwrap(), &Shares::new()),
            &BTreeMap::new(),
        );
        let numbers = r#""count":2,"mean":21.75,"min":20,"max":23.5,"sum":43.5,"last":20}"#;
        assert!(series.has_unsent() && result.bytes().ends_with(numbers.as_bytes()));
    }
}
