//! What the steps `aggregate`, `alarm` and `decode: sparkplug` have to send, computed from everything that
//! was published (I38). These functions see all readings at once, and share no code with the steps.

use std::collections::BTreeMap;

use serde_json::Value;

/// One number of one device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct MeterReading {
    /// When it was taken, in milliseconds since 1970.
    pub millis: i64,
    /// Its value in thousandths, so that sums are exact.
    pub thousandths: i64,
}

/// Some numbers of the result of each window, by the start of the window in milliseconds since 1970.
/// Each number is in thousandths.
pub type WindowNumbers = BTreeMap<i64, Vec<i64>>;

/// A value in thousandths as a decimal number.
pub fn decimal(thousandths: i64) -> String {
    let (sign, size) = (if thousandths < 0 { "-" } else { "" }, thousandths.abs());
    format!("{sign}{}.{:03}", size / 1_000, size % 1_000)
}

/// `count`, `sum`, `min` and `max` of the windows that are `length` milliseconds long.
pub fn sums(readings: &[MeterReading], length: i64) -> WindowNumbers {
    let mut windows = WindowNumbers::new();
    for reading in readings {
        let (start, value) = (reading.millis / length * length, reading.thousandths);
        let numbers = windows.entry(start).or_insert(vec![0, 0, value, value]);
        let [count, sum, min, max] = numbers[..] else {
            unreachable!("a window has four numbers")
        };
        *numbers = vec![count + 1_000, sum + value, min.min(value), max.max(value)];
    }
    windows
}

/// The `increase` of a counter that rises evenly between its true readings. It has begun again at 0 if it falls.
/// A part of an increase is rounded down.
pub fn increases(readings: &[MeterReading], length: i64) -> WindowNumbers {
    let sorted = in_time_order(readings);
    let used_until = |time: i64| -> i64 {
        let part = |[from, to]: &[MeterReading; 2]| {
            let fell = to.thousandths < from.thousandths;
            let whole = to.thousandths - if fell { 0 } else { from.thousandths };
            match time {
                _ if time >= to.millis => whole,
                _ if time <= from.millis => 0,
                _ => whole * (time - from.millis) / (to.millis - from.millis),
            }
        };
        sorted.array_windows().map(part).sum()
    };
    // A reading at the very end of a window belongs to it.
    let numbers = sorted.iter().map(|it| (it.millis - 1) / length);
    let numbers = numbers.clone().min().unwrap_or(1)..=numbers.max().unwrap_or(0);
    let window = |start| (start, vec![used_until(start + length) - used_until(start)]);
    numbers.map(|it| it * length).map(window).collect()
}

/// The true count in thousandths of a meter that has run for `millis`. Its consumption is uneven.
pub const fn true_count(millis: i64) -> i64 {
    1_000_000 + millis + millis / 7_000 * 5_000
}

/// The `mean` of a value that holds until the next reading, rounded to thousandths.
pub fn means_over_time(readings: &[MeterReading], length: i64) -> WindowNumbers {
    let sorted = in_time_order(readings);
    let mean = |start: i64| {
        let ends = sorted.iter().skip(1).map(|it| it.millis).chain([i64::MAX]);
        let (mut area, mut covered) = (0, 0);
        for (reading, until) in sorted.iter().zip(ends) {
            let held = (until.min(start + length) - reading.millis.max(start)).max(0);
            (area, covered) = (area + reading.thousandths * held, covered + held);
        }
        (start, vec![(2 * area + covered).div_euclid(2 * covered)])
    };
    let starts = sorted.iter().map(|it| it.millis / length * length);
    starts.map(mean).collect()
}

/// Readings with the same time keep their order.
fn in_time_order(readings: &[MeterReading]) -> Vec<MeterReading> {
    let mut sorted = readings.to_vec();
    sorted.sort_by_key(|reading| reading.millis);
    sorted
}

/// The readings that change an alarm, if all come in their order. The first one raises it, the second one
/// clears it, and so on.
pub fn alarm_changes(readings: &[MeterReading], above: i64, below: i64) -> Vec<MeterReading> {
    let mut changes = Vec::new();
    for reading in readings {
        let is_raised = changes.len() % 2 == 1;
        if (!is_raised && reading.thousandths > above) || (is_raised && reading.thousandths < below)
        {
            changes.push(*reading);
        }
    }
    changes
}

/// The `fields` of the highest revision of each window among `results`, in thousandths.
pub fn final_numbers(results: &[Value], fields: &[&str]) -> WindowNumbers {
    let mut results: Vec<_> = results.iter().collect();
    results.sort_by_key(|result| result["revision"].as_u64());
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the values of tests are small"
    )]
    let number = |result: &Value, field: &str| {
        let value = result[field].as_f64().unwrap_or(f64::MAX);
        let nearest = (value * 1_000.0 + 0.5 + 1e-7).floor();
        // Only a mean may have further digits. A sum of floats would have them too.
        let is_exact = field == "mean" || (nearest / 1_000.0).total_cmp(&value).is_eq();
        if is_exact { nearest as i64 } else { i64::MAX }
    };
    let window = |result: &Value| {
        let numbers = fields.iter().map(|field| number(result, field));
        (millis_of(&result["start"]), numbers.collect())
    };
    results.into_iter().map(window).collect()
}

/// The windows that differ, in words.
pub fn differences(expected: &WindowNumbers, got: &WindowNumbers) -> Vec<String> {
    let extra = got.keys().filter(|start| !expected.contains_key(start));
    let starts = expected.keys().chain(extra);
    let different = starts.filter(|start| expected.get(start) != got.get(start));
    let describe = |start| {
        let (got, expected) = (got.get(start), expected.get(start));
        format!("the window at {start} has {got:?} thousandths, not {expected:?}")
    };
    different.map(describe).collect()
}

/// A time of RFC 3339 in milliseconds since 1970.
pub fn millis_of(time: &Value) -> i64 {
    let time: jiff::Timestamp = time.as_str().unwrap().parse().unwrap();
    time.as_millisecond()
}

/// A Sparkplug node with three metrics of the type `UInt32`. Each birth gives them other aliases.
#[derive(Debug, Clone, Copy)]
pub struct SparkplugNode {
    /// How many births it has had before the present one.
    pub births: u64,
}

impl SparkplugNode {
    /// The name of the metric that has `value`.
    pub fn name_of(self, value: u64) -> String {
        format!("m{}", (value + self.births) % 3)
    }

    /// The payload of its `NBIRTH`. Like that of [`Self::data`], it is Protobuf (Sparkplug 3.0 §6.4.1).
    pub fn birth(self, millis: u64, seq: u64) -> Vec<u8> {
        let metric = |alias| {
            let name = bytes_field(1, self.name_of(alias).as_bytes());
            let numbers = [(2, alias), (4, 7), (10, 0)].map(number_field);
            bytes_field(2, &[name, numbers.concat()].concat())
        };
        let header = [(1, millis), (3, seq)].map(number_field);
        [header.concat(), [0, 1, 2].map(metric).concat()].concat()
    }

    /// The payload of an `NDATA` with one value, and only the alias of its metric.
    pub fn data(millis: u64, seq: u64, value: u64) -> Vec<u8> {
        let metric = [(2, value % 3), (10, value)].map(number_field).concat();
        let header = [(1, millis), (3, seq)].map(number_field);
        [header.concat(), bytes_field(2, &metric)].concat()
    }
}

/// A Protobuf field with this tag and this number.
pub fn number_field((tag, number): (u64, u64)) -> Vec<u8> {
    [varint(tag << 3), varint(number)].concat()
}

/// A Protobuf field with a text or a message.
pub fn bytes_field(tag: u64, bytes: &[u8]) -> Vec<u8> {
    let length = varint(bytes.len() as u64);
    [varint(tag << 3 | 2), length, bytes.to_vec()].concat()
}

fn varint(number: u64) -> Vec<u8> {
    let low = number.to_le_bytes()[0] & 0x7f;
    match number >> 7 {
        0 => vec![low],
        rest => [vec![low | 0x80], varint(rest)].concat(),
    }
}
