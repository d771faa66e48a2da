//! Meters with a true consumption, whose readings are spoiled afterwards. The results of `aggregate` are compared
//! with that truth (I42).

use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use bridge_core::{
    DurableState, EventTime, MessageId, Payload, Remembered, ResultBasis, Step as _,
    StepArrivalKind, StepError, StepInput, StepState, Timestamp, Topic, UserProperties,
};
use bridge_steps::{Aggregate, AggregateSettings, DuplicatePolicy, LatePolicy, ReadingKind};
use bridge_testkit::SeededRng;
use bridge_testkit::readings::{decimal, final_numbers};
use bytes::Bytes;
use serde_json::Value;

use crate::chain::jq;

const BEGIN: i64 = 1_767_225_600_000;
const QUARTER: i64 = 900_000;
const DAY: i64 = 96 * QUARTER;

/// One reading. Times are milliseconds, and counts are thousandths.
#[derive(Debug, Clone, Copy)]
struct Reading {
    taken: i64,
    /// What the meter has used since its first reading, without what its resets have hidden.
    used: i64,
    /// The time and the count that the meter has sent.
    sent: (i64, i64),
    is_spoiled: bool,
}

/// The state of one step, without timers.
#[derive(Default)]
struct MemoryState {
    values: HashMap<Vec<u8>, Bytes>,
    results: Vec<Value>,
}

/// The readings of one meter, about one for each quarter. One in `rarity` is spoiled, and there are as many resets.
/// Two good readings lie between any two faults.
fn readings_of_a_meter(rng: &mut SeededRng, days: i64, rarity: u64) -> Vec<Reading> {
    let mut below = |bound: i64| rng.below(bound.cast_unsigned()).cast_signed();
    let (mut all, mut used, mut count) = (Vec::<Reading>::new(), 0, 50_000_000 + below(1_000_000));
    let (last, mut quiet_until) = (days * 96, 3);
    // The quarters near which a reading with a wrong time has landed.
    let mut landings = Vec::new();
    for quarter in 0..=last {
        let (taken, increase) = (BEGIN + quarter * QUARTER + below(60_000), 1 + below(3_000));
        (used, count) = (used + increase, count + increase);
        let is_quiet = quarter < quiet_until || quarter > last - 3;
        let is_quiet = is_quiet || landings.iter().any(|it: &i64| (it - quarter).abs() <= 3);
        let fault = if is_quiet {
            5
        } else {
            below(4 * rarity.cast_signed())
        };
        let mut sent = (taken, count);
        match fault {
            0 => sent.1 = below(count),
            1 => sent.1 = count + below(1 << 40),
            2 if quarter + 200 < last => {
                let ahead = 8 + below(190);
                landings.push(quarter + ahead);
                sent.0 += ahead * QUARTER + QUARTER / 2;
            }
            3 => sent.0 -= below(DAY),
            // A counter that is reset again soon looks like one that rises.
            4 if count > 1_000_000 => {
                count = below(increase);
                (used, sent.1) = (used - increase + count, count);
            }
            _ => {}
        }
        if fault <= 4 {
            // A time that is behind is not too late for the next `lateness`.
            quiet_until = quarter + 12;
        }
        let is_spoiled = sent != (taken, count);
        all.push(Reading {
            taken,
            used,
            sent,
            is_spoiled,
        });
    }
    all
}

/// What the bridge gets. Each day, a power cut loses some readings, and the broker repeats some others.
fn delivered(readings: &[Reading], rng: &mut SeededRng) -> Vec<Reading> {
    let mut all = Vec::new();
    for day in readings.chunks(96) {
        let cut = 20 + usize::try_from(rng.below(50)).unwrap();
        let (before, after) = day.split_at(cut.min(day.len()));
        let is_safe = |it: &[Reading]| {
            it.windows(2)
                .all(|it| !it[1].is_spoiled && it[0].sent.1 < it[1].sent.1)
        };
        let is_lost = day.get(cut - 4..cut + 16).is_some_and(is_safe);
        let lost = if is_lost {
            usize::try_from(rng.below(12)).unwrap()
        } else {
            0
        };
        let repeated = before
            .get(before.len().saturating_sub(3)..)
            .unwrap_or_default();
        all.extend(before.iter().chain(repeated).chain(&after[lost..]));
    }
    all
}

/// The increase of each window, by its start. `sent` has the time and the count of each reading, and `arrival` gives
/// the time of the bridge for that of a reading.
fn increases(
    mut state: MemoryState,
    sent: impl Iterator<Item = (i64, i64)>,
    (every, arrival): (&str, fn(i64) -> i64),
) -> BTreeMap<i64, i64> {
    let step = Aggregate::new(AggregateSettings {
        every: every.to_owned(),
        zone: None,
        value: jq("."),
        kind: ReadingKind::Counter,
        key: None,
        idle: None,
        lateness: Some(Duration::from_secs(2 * 3_600)),
        late: LatePolicy::Drop,
        duplicates: DuplicatePolicy::Count,
        forget_after: Duration::from_secs(86_400),
        id: None,
    });
    let (step, topic) = (step.unwrap(), Topic::parse("m").unwrap());
    let time = |millis: i64| Timestamp::from_millis(millis.cast_unsigned());
    for sent in sent {
        let input = StepInput {
            topic: &topic,
            headers: &UserProperties::default(),
            received: time(arrival(sent.0)),
            arrival: StepArrivalKind::First,
            payload: &Payload::new(decimal(sent.1)).at(time(sent.0).into()),
            is_revision: false,
            work_left: &Cell::new(1_000_000),
        };
        step.apply(&input, &mut state).unwrap();
        let size: usize = state.values.values().map(Bytes::len).sum();
        assert!(size < 6_000, "the state has {size} bytes");
    }
    step.on_end(b"\"m\"", &mut state).unwrap();
    let windows = final_numbers(&state.results, &["increase"]).into_iter();
    windows.map(|(start, it)| (start, it[0])).collect()
}

/// The readings are a backlog, so that each wrong time is plausible.
const fn much_later(_: i64) -> i64 {
    BEGIN + 100 * DAY
}

fn compare_with_the_truth(meters: u64, days: i64, rarity: u64) {
    for meter in 0..meters {
        let mut rng = SeededRng::new(meter);
        let readings = delivered(&readings_of_a_meter(&mut rng, days, rarity), &mut rng);
        // In 10, 14, 12, 20, either 14 or 12 is false, and nobody can tell which one. So neither bounds a window.
        let is_ambiguous = |four: &&[Reading]| {
            let [a, b, c, d] = [0, 1, 2, 3].map(|at| four[at].sent.1);
            a <= c && c < b && b <= d
        };
        let mut as_sent = readings.clone();
        as_sent.sort_by_key(|it| it.sent);
        as_sent.dedup_by_key(|it| it.sent);
        let ambiguous = as_sent.windows(4).filter(is_ambiguous);
        let ambiguous: Vec<_> = ambiguous
            .flat_map(|it| [it[1].taken, it[2].taken])
            .collect();
        let is_good = |it: &&Reading| !it.is_spoiled && !ambiguous.contains(&it.taken);
        let mut good: Vec<_> = readings.iter().filter(is_good).collect();
        good.sort_by_key(|it| it.taken);
        // The least and the most that the meter can have used until `time`.
        let used_until = |time: i64| {
            let next = good.partition_point(|it| it.taken <= time);
            [next.saturating_sub(1), next.min(good.len() - 1)].map(|it| good[it].used)
        };
        for (every, length) in [("15m", QUARTER), ("1d", DAY)] {
            let sent = readings.iter().map(|it| it.sent);
            let windows = increases(MemoryState::default(), sent, (every, much_later));
            let total = good[good.len() - 1].used - good[0].used;
            assert_eq!(
                windows.values().sum::<i64>(),
                total,
                "meter {meter}, {every}"
            );
            for (start, increase) in windows {
                let ([least_before, most_before], [least, most]) =
                    (used_until(start), used_until(start + length));
                let possible = (least - most_before).max(0)..=most - least_before;
                assert!(
                    possible.contains(&increase),
                    "meter {meter}: the {every} from {start} have {increase}, not {possible:?}"
                );
            }
        }
    }
}

#[test]
fn i42_spoiled_readings_change_no_total_and_no_window_by_more_than_their_neighbours() {
    compare_with_the_truth(12, 4, 20);
}

#[test]
#[ignore = "long suite: it computes three million readings"]
fn i42_a_month_of_1_000_meters_has_the_true_totals() {
    compare_with_the_truth(1_000, 30, 1_000);
}

#[test]
fn i42_a_clock_of_the_bridge_that_is_set_back_by_hours_costs_no_increase() {
    for hours in [1, 5, 20] {
        // The readings have no time of their own.
        let sent = (0..200).map(|number| {
            let set_back = if number < 100 { 0 } else { hours * 4 * QUARTER };
            let time = BEGIN + number * 601_000 - set_back;
            (time, number * 1_000)
        });
        let windows = increases(MemoryState::default(), sent, ("15m", |time| time));
        assert_eq!(windows.values().sum::<i64>(), 199_000, "{hours} hours");
        assert!(windows.values().all(|it| *it >= 0), "{windows:?}");
    }
}

#[test]
fn a_counter_goes_on_with_the_state_of_version_0_2_0() {
    // The window until minute 15 is final, and has ended with 103. Then came 104, 110, a reset to 2, and 5.
    let saved = "ffff3faa34a1738618640f000000000000000028287a237386180001670028287a2373861800505606f57386180104040001\
        9b76e863a0700080000000000000004f00000000000000040002dd0000010200016e0098f12caf73861800010500d8b66a3f\
        73861800016800010b01032100000000e08c536973861800016e00901b44857386180001020098f12caf738618000105";
    let byte = |at| u8::from_str_radix(&saved[at..at + 2], 16).unwrap();
    let saved = (0..saved.len()).step_by(2).map(byte).collect();
    let mut state = MemoryState::default();
    state.values.insert(b"\"m\"".to_vec(), saved);
    let sent = [(BEGIN + 2 * QUARTER, 9_000), (BEGIN + 3 * QUARTER, 10_000)];
    assert_eq!(
        Vec::from_iter(increases(state, sent.into_iter(), ("15m", much_later))),
        [(BEGIN + QUARTER, 16_000), (BEGIN + 2 * QUARTER, 1_000)]
    );
}

impl StepState for MemoryState {
    fn recall(&mut self, _: &[u8]) -> Option<Remembered> {
        None
    }

    fn remember(&mut self, _: &[u8], _: Bytes) {}

    fn durable(&mut self) -> Result<&mut dyn DurableState, StepError> {
        Ok(self)
    }
}

impl DurableState for MemoryState {
    fn load(&self, key: &[u8]) -> Option<Bytes> {
        self.values.get(key).cloned()
    }

    fn has_seen(&self) -> bool {
        false
    }

    fn save(&mut self, key: &[u8], value: Bytes, _: Option<Duration>) -> Result<(), StepError> {
        self.values.insert(key.to_vec(), value);
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) {
        self.values.remove(key);
    }

    fn result_id(&self, _: &[u8], time: EventTime) -> MessageId {
        MessageId::new(time.to_parts().0, Default::default())
    }

    fn emit(&mut self, _: MessageId, payload: Payload, _: Option<ResultBasis>) {
        self.results
            .push(serde_json::from_slice(payload.bytes()).unwrap());
    }
}
