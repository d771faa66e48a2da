//! The windows of one key: all that a reading within `lateness` can still change.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use bridge_core::codec::{ByteReader, DecodeError, put_long};
use bridge_core::{DurableState, EventTime, MessageId, ResultBasis, StepError};
use bytes::Bytes;

use super::field::{FieldSums, Point, Ties};
use super::window::{Fields, TimeWindow, result_id};
use super::{AddError, Aggregate, Numbers, ReadingKind};

/// The first byte of the state of a key. That of version 0.1.0 began with a time, so with a lower byte.
const VERSION: u8 = 0xff;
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
    /// The last reading of each counter or level in the forgotten windows, encoded.
    carried: Bytes,
    /// In the order of their times. They do not overlap.
    windows: Vec<TimeWindow>,
}

impl Default for Series {
    fn default() -> Self {
        Self {
            watermark: EventTime::default(),
            ignored_arrivals: MAX_IGNORED_ARRIVALS,
            carried: Bytes::new(),
            windows: Vec::new(),
        }
    }
}

impl Series {
    pub(super) fn load(key: &[u8], state: &dyn DurableState) -> Result<Self, StepError> {
        let series = state.load(key).map(|bytes| Self::decode(&bytes));
        series
            .transpose()
            .map(Option::unwrap_or_default)
            .map_err(StepError::new)
    }

    pub(super) fn has_unsent(&self) -> bool {
        self.windows.iter().any(TimeWindow::is_unsent)
    }

    /// The end of the latest window that has changed after its result was sent.
    pub(super) fn corrected_until(&self) -> Option<EventTime> {
        let window = self
            .windows
            .iter()
            .rfind(|it| it.was_sent() && it.is_unsent());
        window.map(|it| it.end)
    }

    /// The index of the window with `time`. If there is none, this opens the part of `bounds` that no other
    /// window has: those may be from other settings.
    pub(super) fn window_at(
        &mut self,
        time: EventTime,
        bounds: impl FnOnce() -> Option<(EventTime, EventTime)>,
        open: impl FnOnce((EventTime, EventTime)) -> TimeWindow,
    ) -> Result<usize, AddError> {
        let index = self.windows.partition_point(|window| window.end <= time);
        let (earlier, later) = self.windows.split_at(index);
        if later.first().is_some_and(|window| window.start <= time) {
            return Ok(index);
        }
        let (start, end) = bounds().ok_or(AddError::NoWindow)?;
        let start = earlier.last().map_or(start, |window| window.end.max(start));
        let end = later.first().map_or(end, |window| window.start.min(end));
        if end <= self.watermark {
            return Err(AddError::Late);
        }
        self.windows.insert(index, open((start, end)));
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
            let is_last = match fields.entry(name) {
                Entry::Occupied(sums) => {
                    sums.into_mut()
                        .add(window.kind, (point, ties), self.watermark)?
                }
                Entry::Vacant(place) => place.insert(FieldSums::new(window.kind, point)).count == 1,
            };
            new_last.extend(own_name.filter(|_| is_last));
        }
        window.set_fields(&fields)?;
        (window.count, window.revision) = (window.count + 1, window.revision + 1);
        // The next window of a counter or a level begins with the last value of this one.
        for next in later.iter_mut().filter(|it| it.kind != ReadingKind::Sample) {
            if new_last.is_empty() {
                break;
            }
            let fields = next.fields()?;
            let changed = new_last.extract_if(.., |name| fields.contains_key(name));
            next.revision += u64::from(changed.count() > 0);
        }
        Ok(window.next_id)
    }

    /// Emits the result of each window that has changed and `is_due`.
    pub(super) fn send(
        &mut self,
        key: &[u8],
        step: &Aggregate,
        state: &mut dyn DurableState,
        is_due: impl Fn(&TimeWindow) -> bool,
    ) -> Result<(), StepError> {
        let damaged = |error| StepError::new(AddError::Damaged(error));
        for index in 0..self.windows.len() {
            let Some((window, earlier)) = self
                .windows
                .get_mut(..=index)
                .and_then(<[_]>::split_last_mut)
            else {
                break;
            };
            if !window.is_unsent() || !is_due(window) {
                continue;
            }
            let fields = window.fields().map_err(damaged)?;
            let (mut before, mut since) = (BTreeMap::new(), window.start);
            let mut previous = BTreeSet::new();
            if window.kind != ReadingKind::Sample {
                before = last_readings(&fields, earlier, &self.carried).map_err(damaged)?;
                // If no earlier reading of a field is known, the result may depend on a reading of
                // any age. Then `since` is the epoch.
                let times = fields.keys().map(|name| before.get(name).map(|it| it.time));
                since = times.min().flatten().unwrap_or_default();
                let points = fields.keys().filter_map(|name| before.get(name));
                let bounds = points.filter_map(|it| step.calendar.window_of(step.within(it.time)));
                previous.extend(bounds.map(|(start, _)| result_id(key, start, 0, state)));
            }
            let basis = ResultBasis {
                since,
                lateness: step.lateness,
                window: result_id(key, window.start, 0, state),
                previous,
            };
            state.emit(
                window.next_id,
                window.result(key, &fields, &before),
                Some(basis),
            );
            window.note_sent(key, state);
        }
        Ok(())
    }

    /// Moves the watermark, and forgets the windows before it. Their results must have been sent
    /// already.
    pub(super) fn advance(
        &mut self,
        watermark: EventTime,
        is_own_time: bool,
    ) -> Result<(), StepError> {
        if is_own_time {
            self.ignored_arrivals = MAX_IGNORED_ARRIVALS;
        } else if self.watermark == EventTime::default()
            && self.windows.len() > MAX_WINDOWS_WITHOUT_WATERMARK
        {
            self.ignored_arrivals = 0;
        } else if self.ignored_arrivals > 0 {
            self.ignored_arrivals -= 1;
            return Ok(());
        }
        self.watermark = self.watermark.max(watermark);
        let ended = self.windows.partition_point(|it| it.end <= self.watermark);
        for window in self
            .windows
            .drain(..ended)
            .filter(|it| it.kind != ReadingKind::Sample)
        {
            let carried = carry(&self.carried, &window);
            self.carried = carried.map_err(|error| StepError::new(AddError::Damaged(error)))?;
        }
        Ok(())
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(512);
        out.push(VERSION);
        out.extend(self.watermark.as_nanos().to_le_bytes());
        out.push(self.ignored_arrivals);
        put_long(&mut out, &self.carried);
        for window in &self.windows {
            window.encode(&mut out);
        }
        out.into()
    }

    fn decode(bytes: &Bytes) -> Result<Self, AddError> {
        let mut from = ByteReader::new(bytes);
        if from.u8()? != VERSION {
            let (mut window, fields) = TimeWindow::decode_first_version(bytes)?;
            window.set_fields(&fields)?;
            return Ok(Self {
                watermark: if fields.is_empty() {
                    window.end
                } else {
                    window.start
                },
                ignored_arrivals: 0,
                carried: Bytes::new(),
                windows: Vec::from_iter((!fields.is_empty()).then_some(window)),
            });
        }
        let mut series = Self {
            watermark: EventTime::from_nanos(from.u64()?),
            ignored_arrivals: from.u8()?,
            carried: bytes.slice_ref(from.long()?),
            windows: Vec::new(),
        };
        while !from.is_empty() {
            series.windows.push(TimeWindow::decode(&mut from, bytes)?);
        }
        Ok(series)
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
        let result = window.result(b"1", &window.fields().unwrap(), &BTreeMap::new());
        let numbers = r#""count":2,"mean":21.75,"min":20,"max":23.5,"sum":43.5,"last":20}"#;
        assert!(series.has_unsent() && result.bytes().ends_with(numbers.as_bytes()));
    }
}
