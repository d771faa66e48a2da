//! Meters with a true consumption, whose readings are spoiled afterwards. The results of `aggregate` are compared
//! with that truth (I42).

use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use bridge_core::{
    ArrivalTime, ClockHistory, DurableState, EventTime, MessageId, Payload, Remembered,
    ResultBasis, Step as _, StepArrivalKind, StepError, StepInput, StepOutput, StepState,
    Timestamp, Topic, UserProperties,
};
use bridge_steps::{
    Aggregate, AggregateSettings, DuplicatePolicy, LatePolicy, OwnTime, ReadingKind, TimeSettings,
    WrongClockPolicy,
};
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

/// When each reading arrives at a gateway that boots once a day. Its clock is then minutes, hours or years behind, until
/// it is set some hours later. `taken` has the true time of each reading.
fn arrivals_at_a_gateway(
    taken: impl Iterator<Item = i64>,
    rng: &mut SeededRng,
) -> Vec<ArrivalTime> {
    let mut below = |bound: i64| rng.below(bound.cast_unsigned()).cast_signed();
    let mut history = ClockHistory::new(None);
    let (mut now, mut next_cut, mut error, mut corrected) = (0, BEGIN + DAY / 2, 0, 0);
    let arrival = |taken: i64| {
        let before = now;
        now = taken.max(now) + 1_000;
        if now >= next_cut {
            let saved = history.serialize_if_changed(None).map(|(json, _)| json);
            history = ClockHistory::resume(&saved.unwrap(), None).unwrap();
            let behind = [120_000, 12 * QUARTER, 1_000 * DAY, 20_000 * DAY];
            error = before - now - behind[usize::try_from(below(4)).unwrap()];
            (next_cut, corrected) = (next_cut + DAY, now + below(DAY / 3));
        } else if now >= corrected {
            error = 0;
        }
        let uptime = Duration::from_millis((now - BEGIN).cast_unsigned());
        history.observe(|| (time(now + error), uptime), || 0);
        history.arrival_of(history.stamp(MessageId::new(time(now + error), [0; 10])))
    };
    taken.map(arrival).collect()
}

const fn time(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis.cast_unsigned())
}

/// The increase of each window, by its start. `sent` has the time and the count of each reading, and its arrival.
fn increases(
    mut state: MemoryState,
    sent: impl Iterator<Item = ((i64, i64), ArrivalTime)>,
    every: &str,
) -> BTreeMap<i64, i64> {
    let own_time = OwnTime::new(TimeSettings {
        from: jq(".[0]"),
        zone: None,
        unit: None,
        format: None,
        max_age: Duration::from_secs(365 * 86_400),
        on_wrong_clock: Some(WrongClockPolicy::DeadLetter),
        key: None,
    });
    let own_time = own_time.unwrap();
    let step = Aggregate::new(AggregateSettings {
        every: every.to_owned(),
        zone: None,
        value: jq(".[1]"),
        kind: ReadingKind::Counter,
        key: None,
        idle: None,
        lateness: Some(Duration::from_secs(2 * 3_600)),
        late: LatePolicy::Drop,
        duplicates: DuplicatePolicy::Count,
        forget_after: Some(Duration::from_secs(86_400)),
        id: None,
    });
    let (step, topic) = (step.unwrap(), Topic::parse("m").unwrap());
    for ((millis, count), received) in sent {
        let input = StepInput {
            topic: &topic,
            headers: &UserProperties::default(),
            received,
            arrival: StepArrivalKind::First,
            payload: &Payload::new(format!("[{millis},{}]", decimal(count))),
            is_revision: false,
            is_retained: false,
            work_left: &Cell::new(1_000_000),
        };
        let Ok(StepOutput::Replace(timed)) = own_time.apply(&input, &mut state) else {
            continue;
        };
        let payload = &timed[0];
        step.apply(&StepInput { payload, ..input }, &mut state)
            .unwrap();
        let size: usize = state.values.values().map(Bytes::len).sum();
        assert!(size < 6_000, "the state has {size} bytes");
    }
    step.on_end(b"\"m\"", &mut state).unwrap();
    let windows = final_numbers(&state.results, &["increase"]).into_iter();
    windows.map(|(start, it)| (start, it[0])).collect()
}

/// The readings are a backlog, so that each wrong time is plausible.
fn much_later() -> impl Iterator<Item = ArrivalTime> {
    std::iter::repeat(time(BEGIN + 100 * DAY).into())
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
        let fresh = arrivals_at_a_gateway(readings.iter().map(|it| it.taken), &mut rng);
        let backlog: Vec<_> = much_later().take(readings.len()).collect();
        let arrivals = if meter % 2 == 0 { fresh } else { backlog };
        for (every, length) in [("15m", QUARTER), ("1d", DAY)] {
            let sent = readings
                .iter()
                .map(|it| it.sent)
                .zip(arrivals.iter().copied());
            let windows = increases(MemoryState::default(), sent, every);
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
fn i42_false_counts_near_each_other_or_near_the_beginning_change_no_total() {
    let cases: [(&[i64], i64); 7] = [
        (&[8_999, 9_000, 9_001, 0, 9_003, 0, 9_005, 9_006], 7),
        (
            &[8_999, 9_000, 9_001, 99_999, 9_003, 99_999, 9_005, 9_006],
            7,
        ),
        (&[8_999, 9_000, 9_001, 0, 9_001, 0, 9_001, 9_002], 3),
        (&[9_000, 9_002, 99_999, 9_001, 9_002, 9_003], 3),
        (&[9_000, 0, 9_002, 9_003], 3),
        // A net meter falls. Its first reading is not confirmed.
        (
            &[9_000, 9_010, 9_020, 9_010, 99_999, 8_990, 9_000, 9_010],
            10,
        ),
        (&[9_000, 0, 8_980, 8_970, 8_980, 8_990], 10),
    ];
    for (counts, total) in cases {
        let sent = (1..)
            .zip(counts)
            .map(|(number, count)| (BEGIN + number * QUARTER, count * 1_000));
        let windows = increases(MemoryState::default(), sent.zip(much_later()), "15m");
        assert_eq!(windows.values().sum::<i64>(), total * 1_000, "{counts:?}");
    }
}

#[test]
fn i42_counts_without_a_time_keep_their_windows_after_the_clock_was_ahead() {
    for (wrong, quarters) in [
        (2..3, 10),
        (12..13, 10),
        (12..13, 90),
        (12..17, 6),
        (0..1, 10),
    ] {
        let sent = (0..40).map(|number| {
            let shown = BEGIN + (number + i64::from(wrong.contains(&number)) * quarters) * QUARTER;
            ((shown, number * 1_000), time(shown).into())
        });
        let windows = increases(MemoryState::default(), sent, "15m");
        assert_eq!(windows.values().sum::<i64>(), 39_000, "{wrong:?}");
        let is_even = windows.values().all(|it| (0..=2_000).contains(it));
        assert!(is_even, "{wrong:?}: {windows:?}");
    }
}

/// The book lists this under "Known failures". When it is corrected, no window has more than two readings.
#[test]
fn known_failure_counts_without_a_time_gather_behind_final_windows_in_the_future() {
    let sent = (0..60).map(|number| {
        let shown = BEGIN + (number + i64::from((12..15).contains(&number)) * 30) * QUARTER;
        ((shown, number * 1_000), time(shown).into())
    });
    let windows = increases(MemoryState::default(), sent, "15m");
    assert_eq!(windows.values().sum::<i64>(), 59_000);
    assert!(windows.values().any(|it| *it > 5_000), "{windows:?}");
}

#[test]
fn i42_a_clock_of_the_bridge_that_is_set_back_costs_no_increase() {
    for hours in [1, 5, 20, 9_000] {
        // The readings have no time of their own.
        let sent = (0..200).map(|number| {
            let set_back = if number < 100 { 0 } else { hours * 4 * QUARTER };
            let shown = BEGIN + number * 601_000 - set_back;
            ((shown, number * 1_000), time(shown).into())
        });
        let windows = increases(MemoryState::default(), sent, "15m");
        assert_eq!(windows.values().sum::<i64>(), 199_000, "{hours} hours");
        assert!(windows.values().all(|it| *it >= 0), "{windows:?}");
    }
}

#[test]
fn i42_readings_without_a_time_keep_their_windows_while_the_clock_is_behind() {
    let taken = (0..10 * 96).map(|quarter| BEGIN + quarter * QUARTER);
    let arrivals = arrivals_at_a_gateway(taken, &mut SeededRng::new(1));
    assert!(arrivals.iter().filter(|it| it.is_clock_behind()).count() > 50);
    let reading = |(number, it): (i64, ArrivalTime)| {
        ((it.time.as_millis().cast_signed(), number * 1_000), it)
    };
    let windows = increases(
        MemoryState::default(),
        (0..).zip(arrivals).map(reading),
        "15m",
    );
    assert_eq!(windows.values().sum::<i64>(), 959_000);
    assert!(
        windows.values().all(|it| (0..=2_000).contains(it)),
        "{windows:?}"
    );
}

#[test]
fn a_counter_goes_on_with_the_state_of_version_0_2_0() {
    // The window until minute 15 is final, and has ended with 103. Then came 104, 110, a reset to 2, and 5.
    let saved = "ffff3faa34a1738618640f000000000000000028287a237386180001670028287a2373861800505606f57386180104040001\
        9b76e863a0700080000000000000004f00000000000000040002dd0000010200016e0098f12caf73861800010500d8b66a3f\
        73861800016800010b01032100000000e08c536973861800016e00901b44857386180001020098f12caf738618000105";
    let saved = data_encoding::HEXLOWER.decode(saved.as_bytes()).unwrap();
    let mut state = MemoryState::default();
    state.values.insert(b"\"m\"".to_vec(), saved.into());
    let sent = [(BEGIN + 2 * QUARTER, 9_000), (BEGIN + 3 * QUARTER, 10_000)];
    assert_eq!(
        Vec::from_iter(increases(state, sent.into_iter().zip(much_later()), "15m")),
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
