//! Exact windows and alarms, with readings that are late, swapped, or from a wrong clock (I38).

use super::{check, gives, test};

/// The start of each test, in seconds since 1970.
const START: i64 = 1_767_225_600;
/// Readings are `[time, value]`.
const TIME: &str = "time: '.[0]'";

/// Runs the steps on readings that arrive at the start. Each has its seconds before that, and its value.
#[track_caller]
fn of_readings(steps: &str, readings: &[(i64, &str)], expected: &[&str]) {
    with_readings(&format!("{TIME}, {steps}"), readings, expected);
}

/// The same for steps that read the time themselves.
#[track_caller]
fn with_readings(steps: &str, readings: &[(i64, &str)], expected: &[&str]) {
    let message = |(ago, value): &(i64, &str)| format!("payload: '[{}, {value}]'", START - ago);
    let messages: Vec<_> = readings.iter().map(message).collect();
    let messages: Vec<_> = messages.iter().map(String::as_str).collect();
    gives(steps, &messages, expected);
}

#[test]
fn i38_readings_that_change_places_at_the_end_of_a_window_correct_its_result() {
    of_readings(
        "aggregate: { every: 1m, value: '.[1]' }, transform: '[.mean, .revision, .correction]'",
        &[(120, "20"), (60, "95"), (61, "30")],
        &["'[20, 1, null]'", "'[25, 2, true]'", "'[95, 1, null]'"],
    );
}

#[test]
fn i38_a_sum_has_exactly_the_digits_of_its_readings() {
    of_readings(
        "aggregate: { every: 1m, value: '.[1]' }, transform: '\"sum \\(.sum)\"'",
        &[(3, "0.1"), (2, "18446744073709551615"), (1, "2e-1")],
        &["sum 18446744073709551615.3"],
    );
}

#[test]
fn a_reading_beyond_the_lateness_follows_the_policy_and_spoils_no_window() {
    let readings = [(600, "1"), (60, "2"), (59, "0"), (590, "4"), (170, "8")];
    for (late, result) in [("dead_letter", &["step_failed"][..]), ("drop", &[])] {
        let steps =
            format!("aggregate: {{ every: 1m, value: '.[1]', late: {late} }}, transform: .sum");
        of_readings(&steps, &readings, &[&["1"], result, &["8", "2"]].concat());
    }
}

#[test]
fn i38_a_clock_that_is_ahead_makes_no_right_reading_late() {
    let steps = "aggregate: { every: 1m, value: '.[1]' }, transform: .sum";
    // Nine minutes may be true, and six hours are not.
    let readings = [(30, "1"), (-540, "2"), (20, "4"), (-6 * 3_600, "8")];
    of_readings(steps, &readings, &["1", "5", "step_failed", "2"]);
}

#[test]
fn i38_one_wrong_clock_does_not_make_the_rest_of_a_backlog_late() {
    let readings = [(7_200, "1"), (START, "2"), (7_190, "4"), (7_000, "8")];
    let steps = "time: { from: '.[0]', on_wrong_clock: use_arrival }, aggregate: { every: 1m, value: '.[1]' }, transform: .sum";
    with_readings(steps, &readings, &["1", "5", "8", "2"]);
    // The bridge has never seen this key with a right clock.
    let readings = [(START, "1"), (START, "2"), (7_190, "4"), (7_000, "8")];
    with_readings(steps, &readings, &["4", "8", "3"]);
}

#[test]
fn i43_a_reading_with_a_wrong_time_is_in_no_window_but_may_be_forwarded() {
    let readings = [(START, "136"), (2, "20")];
    let steps = "transform: '{v: .[1]}', aggregate: { every: 1m, value: .v }, transform: .mean";
    of_readings(steps, &readings, &["step_failed", "20"]);
    of_readings("transform: '.[1]'", &readings, &["136", "20"]);
}

#[test]
fn i43_a_reading_that_a_gateway_has_repeated_counts_once() {
    let steps = "aggregate: { every: 1m, value: '.[1]' }, transform: .sum";
    of_readings(steps, &[(3, "1"), (2, "1"), (3, "1"), (2, "1")], &["2"]);
}

#[test]
fn i43_a_reset_is_undone_if_the_counter_returns_to_its_old_count() {
    let steps =
        "aggregate: { every: 1h, value: '.[1]', kind: counter }, transform: '[.increase, .resets]'";
    for (values, expected) in [
        (
            &["9000", "9001", "0", "0", "9003", "9004", "9005"][..],
            "'[5, 0]'",
        ),
        (&["9001", "9002", "-1", "-1"], "'[0, 1]'"),
        (&["9001", "9002", "-1", "-1", "9003", "9004"], "'[3, 0]'"),
        (&["9000", "9001", "0", "0.5", "1", "9003"], "'[3, 0]'"),
        (&[&["9000"][..], &["0"; 80], &["9005"]].concat(), "'[5, 0]'"),
        (&["9002", "0", "0", "9001.9", "9003"], "'[1, 0]'"),
        // A counter of one day passes the count of the day before.
        (&["9", "10", "0", "0.5", "5", "11"], "'[12, 1]'"),
    ] {
        let readings: Vec<_> = (1..=900).rev().zip(values.iter().copied()).collect();
        of_readings(steps, &readings, &[expected]);
    }
}

#[test]
fn i43_a_reading_without_its_value_clears_no_alarm() {
    for conditions in [
        "raise: '.[1] > 80'",
        "raise: '.[1] + 1 > 80'",
        "raise: '.[1] > 80 or .[2] > 90'",
        "raise: '.[1] > 80', clear: '.[1] < 75'",
        "raise: '.[1] > 80', clear: '.[1] > 75 | not'",
        "raise: '.[1] > 80', clear: '.[2] < 0 or .[1] < 75'",
    ] {
        let steps = format!("alarm: {{ {conditions} }}, transform: .state");
        of_readings(&steps, &[(3, "90"), (2, "null")], &["raised"]);
        of_readings(
            &steps,
            &[(3, "90"), (2, "null"), (1, "70")],
            &["raised", "cleared"],
        );
    }
}

#[test]
fn i43_a_reading_without_its_value_does_not_end_the_wait_of_an_alarm() {
    let steps = "alarm: { raise: '.[1] > 80', for: 1m }, transform: .state";
    of_readings(steps, &[(30, "90"), (20, "null")], &["raised"]);
    of_readings(steps, &[(30, "90"), (20, "70")], &[]);
}

#[test]
fn a_deadline_that_is_a_date_of_digits_is_not_taken_for_milliseconds() {
    gives(
        "deadline: .",
        &["payload: '20200101000000'"],
        &["step_failed"],
    );
    let described = "deadline: { from: ., format: '%Y%m%d%H%M%S', zone: UTC }";
    gives(described, &["payload: '20200101000000'"], &[]);
    let never = r#"payload: '"2999-12-31T23:59:59Z"'"#;
    gives("deadline: ., transform: type", &[never], &["string"]);
}

#[test]
fn a_deadline_is_read_in_any_unit_and_drops_what_comes_after_it() {
    let times = [
        format!("{}", START - 1),
        format!("{}000", START - 1),
        format!("{}000", START + 60),
        "\"2026-01-01T00:01:00Z\"".to_owned(),
    ];
    let messages = times.map(|time| format!("payload: '[{time}]'"));
    let messages = messages.each_ref().map(String::as_str);
    gives(
        "deadline: '.[0]', transform: '.[0] | type'",
        &messages,
        &["number", "string"],
    );
}

#[test]
fn a_hot_reading_with_a_wrong_clock_is_newer_than_the_backlog_around_it() {
    let readings = [(7_200, "70"), (START, "95"), (7_190, "70")];
    let steps = "alarm: { raise: '.[1] > 80', for: 1m }, transform: .state";
    of_readings(steps, &readings, &["raised"]);
}

#[test]
fn i38_readings_of_a_counter_with_one_time_give_one_increase_in_either_order() {
    let steps = "aggregate: { every: 1m, value: '.[1]', kind: counter }, transform: .increase";
    for [one, other] in [["5001", "5002"], ["5002", "5001"]] {
        of_readings(
            steps,
            &[(30, "5000"), (20, one), (20, other), (10, "5003")],
            &["3"],
        );
    }
}

#[test]
fn i38_a_clock_that_jumps_back_or_stands_still_does_not_delay_an_alarm() {
    for second in [START - 6 * 3_600, START] {
        let messages = [
            format!("payload: '[{START}, 95]'"),
            format!("payload: '[{second}, 96]', after: 30s"),
        ];
        let at = "{ at: 1m }";
        let steps = format!("{TIME}, alarm: {{ raise: '.[1] > 80', for: 1m }}");
        gives(&steps, &messages.each_ref().map(String::as_str), &[at]);
    }
}

#[test]
fn i38_a_delayed_reading_makes_no_alarm_of_a_short_peak() {
    let steps = "alarm: { raise: '.[1] > 80', for: 1m }";
    of_readings(
        steps,
        &[(5, "95"), (3_600, "95"), (4, "95"), (3, "70")],
        &[],
    );
    // These come in their order, but over a slow line.
    let messages = [(-1, 95, 1), (9, 95, 55), (19, 70, 20)]
        .map(|(at, value, after)| format!("payload: '[{}, {value}]', after: {after}s", START + at));
    gives(
        &format!("{TIME}, {steps}"),
        &messages.each_ref().map(String::as_str),
        &[],
    );
}

#[test]
fn i38_the_times_of_the_changes_of_an_alarm_never_fall() {
    let steps = "alarm: { raise: '.[1] > 80' }, transform: '.time[11:19]'";
    let times = ["'23:59:51'", "'23:59:52'", "'23:59:52'"];
    of_readings(steps, &[(9, "90"), (8, "70"), (3_600, "120")], &times);
}

#[test]
fn i38_a_clock_that_is_wrong_for_one_reading_does_not_reset_a_counter() {
    let steps = "aggregate: { every: 1h, value: '.[1]', kind: counter }, transform: .increase";
    let readings = [(900, "5000"), (500, "5001"), (800, "5002"), (100, "5004")];
    of_readings(steps, &readings, &["4"]);
}

#[test]
fn i38_a_window_that_a_late_reading_opens_is_sent_before_the_correction_of_the_next_one() {
    let steps = "aggregate: { every: 1m, value: '.[1]', kind: counter, lateness: 10m }, transform: .increase";
    let readings = [
        (220, "100"),
        (210, "101"),
        (90, "111"),
        (30, "113"),
        (150, "104"),
    ];
    of_readings(
        steps,
        &readings,
        &["3.5", "5", "3.5", "2.5", "5", "4.5", "1"],
    );
}

#[test]
fn i38_a_negative_counter_that_falls_was_not_reset() {
    let steps =
        "aggregate: { every: 1h, value: '.[1]', kind: counter }, transform: '[.increase, .resets]'";
    let readings = [(900, "1"), (800, "-5"), (700, "-1000"), (600, "-1001")];
    of_readings(steps, &readings, &["'[-1002, 0]'"]);
}

#[test]
fn i38_a_backlog_of_a_slow_device_keeps_its_interval_in_the_repeated_hour() {
    for times in [
        ["01:30:00", "02:00:00", "02:30:00", "02:00:01"],
        ["01:20:00", "02:00:00", "02:40:00", "02:20:00"],
        ["00:25:00", "01:15:00", "02:05:00", "02:55:00"],
        ["01:15:00", "02:05:00", "02:55:00", "02:45:20"],
    ] {
        let messages = times.map(|time| format!("payload: 2025-10-26T{time}"));
        // Each reading is in a later minute than the one before it, so none is late.
        gives(
            "time: { from: ., zone: Europe/Berlin }, aggregate: { every: 1m, value: '1' }, transform: .count",
            &messages.each_ref().map(String::as_str),
            &["1"; 4],
        );
    }
    // A gap of almost an hour is no interval, if the time rises behind it.
    let messages =
        ["01:06:00", "02:05:30", "02:05:32"].map(|it| format!("payload: 2025-10-26T{it}"));
    gives(
        "time: { from: ., zone: Europe/Berlin }, aggregate: { every: 1m, value: '1' }, transform: .count",
        &messages.each_ref().map(String::as_str),
        &["1", "2"],
    );
}

#[test]
fn check_warns_of_a_counter_whose_wrong_clocks_get_the_time_of_arrival() {
    for (time, is_warned) in [
        ("{ from: .t, on_wrong_clock: use_arrival }", true),
        (".t", false),
        ("$received", false),
        ("{ from: .t, on_wrong_clock: dead_letter }", false),
    ] {
        let steps =
            format!("steps: [time: {time}, aggregate: {{ every: 1m, value: .t, kind: counter }}]");
        let output = check(&steps, "session: cloud", &test(&["payload: 1"], &["{}"]));
        assert_eq!(output.contains("look like a reset"), is_warned, "{output}");
    }
}

#[test]
fn i38_fresh_readings_in_the_repeated_hour_get_the_meaning_of_their_arrival() {
    let steps = r#"steps: [time: { from: ., zone: Europe/Berlin }, transform: '$time | strftime("%H:%M")']"#;
    for (second, minutes, expected) in [
        ("02:10:01", 60, "'01:10'"),
        ("02:20:00", 70, "'01:20'"),
        ("02:55:00", 45, "'00:55'"),
    ] {
        let second = format!("payload: 2025-10-26T{second}, after: {minutes}m");
        let test = test(
            &["payload: 2025-10-26T02:10:00", &second],
            &["'00:10'", expected],
        );
        let test = format!("    start: 2025-10-26T00:10:01Z\n{test}");
        let output = check(steps, "session: cloud", &test);
        assert!(output.contains("tests 1"), "{output}");
    }
}

#[test]
fn i38_a_backlog_that_arrives_in_the_repeated_hour_keeps_its_times() {
    let times = [
        "01:45", "02:00", "02:15", "02:45", "02:40", "02:00", "02:15",
    ];
    let messages = times.map(|time| format!("payload: 2025-10-26T{time}:00"));
    let expected = [
        "23:45", "00:00", "00:15", "00:45", "00:40", "01:00", "01:15",
    ]
    .map(|it| format!("'{it}'"));
    let test = test(
        &messages.each_ref().map(String::as_str),
        &expected.each_ref().map(String::as_str),
    );
    let steps = r#"steps: [time: { from: ., zone: Europe/Berlin }, transform: '$time | strftime("%H:%M")']"#;
    let output = check(
        steps,
        "session: cloud",
        &format!("    start: 2025-10-26T01:20:00Z\n{test}"),
    );
    assert!(output.contains("tests 1"), "{output}");
}

#[test]
fn i43_a_backlog_that_begins_in_the_repeated_hour_is_read_in_order() {
    let steps = r#"steps: [time: { from: ., zone: Europe/Berlin }, transform: '$time | strftime("%H:%M")']"#;
    for (times, expected) in [
        (
            ["26T02:30", "26T02:45", "26T02:00"],
            ["00:30", "00:45", "01:00"],
        ),
        (
            ["25T22:30", "26T00:30", "26T02:30"],
            ["20:30", "22:30", "00:30"],
        ),
        (
            ["25T20:30", "25T23:30", "26T02:30"],
            ["18:30", "21:30", "00:30"],
        ),
        (
            ["25T21:30", "26T00:30", "26T02:30"],
            ["19:30", "22:30", "01:30"],
        ),
    ] {
        let messages = times.map(|time| format!("payload: 2025-10-{time}:00"));
        let expected = expected.map(|it| format!("'{it}'"));
        let test = test(
            &messages.each_ref().map(String::as_str),
            &expected.each_ref().map(String::as_str),
        );
        let test = format!("    start: 2025-10-26T06:00:00Z\n{test}");
        let output = check(steps, "session: cloud", &test);
        assert!(output.contains("tests 1"), "{output}");
    }
}

#[test]
fn i43_a_counter_keeps_its_count_through_a_long_silence() {
    let steps = "steps: [aggregate: { every: 365d, idle: 1h, value: ., kind: counter }, transform: .increase]";
    let messages = ["payload: '1000'", "payload: '1500', after: 40d"];
    let test = test(&messages, &["'0'", "'500'"]);
    let output = check(
        steps,
        "session: cloud",
        &format!("    start: 2026-01-01T00:00:00Z\n{test}"),
    );
    assert!(output.contains("tests 1"), "{output}");
}

#[test]
fn equal_readings_count_each_unless_they_are_declared_to_be_duplicates() {
    for (duplicates, sum) in [("count", "3"), ("drop", "2")] {
        let steps = format!(
            "aggregate: {{ every: 1m, value: '.[1]', duplicates: {duplicates} }}, transform: .sum"
        );
        of_readings(&steps, &[(9, "1"), (8, "1"), (9, "1")], &[sum]);
    }
}

#[test]
fn i38_the_increase_of_a_counter_spans_windows_and_resets() {
    let steps = "aggregate: { every: 15m, value: '.[1]', kind: counter }, transform: '[.increase, .rate, .resets]'";
    let values = ["0", "1", "2", "3", "4", "0.5", "3.5"];
    let mut readings: Vec<_> = (0..).map(|at| 1_800 - 300 * at).zip(values).collect();
    let first = ["'[0, null, 0]'", "'[3, 0.0033333333333333335, 0]'"];
    of_readings(
        steps,
        &readings,
        &[&first[..], &["'[4.5, 0.005, 1]'"]].concat(),
    );
    // Without the reading before it, the reset looks like an outlier.
    readings[4..].rotate_left(1);
    let results = ["'[0.5, 0.0005555555555555556, 0]'", "'[4.5, 0.005, 1]'"];
    of_readings(steps, &readings, &[&first[..], &results].concat());
}

#[test]
fn i38_a_late_reading_of_a_counter_corrects_the_next_window_too() {
    of_readings(
        "aggregate: { every: 1m, value: '.[1]', kind: counter }, transform: .increase",
        &[(100, "10"), (0, "20"), (60, "12")],
        &["4", "6", "2", "8"],
    );
}

const INCREASE: &str =
    "value: '.[1]', kind: counter }, transform: '[.increase, .resets, .outliers]'";

#[test]
fn i42_one_false_count_is_left_out() {
    for false_count in ["0", "99999", "-1", "8999"] {
        let readings = [
            (50, "9000"),
            (40, "9001"),
            (30, false_count),
            (20, "9003"),
            (10, "9004"),
        ];
        of_readings(
            &format!("aggregate: {{ every: 1h, {INCREASE}"),
            &readings,
            &["'[4, 0, 1]'"],
        );
    }
}

#[test]
fn i42_a_reset_counts_when_the_next_reading_confirms_it() {
    let steps = format!("aggregate: {{ every: 1h, {INCREASE}");
    let readings = [(50, "9000"), (40, "9001"), (30, "2"), (30, "2"), (20, "3")];
    of_readings(&steps, &readings[..4], &["'[1, 0, 0]'"]);
    of_readings(&steps, &readings, &["'[4, 1, 0]'"]);
}

#[test]
fn i42_a_false_count_that_has_closed_a_window_is_taken_back() {
    let readings = [(90, "10"), (50, "4010"), (30, "16")];
    let results = ["'[3000, 0, 0]'", "'[3, 0, 0]'", "'[3, 0, 1]'"];
    of_readings(
        &format!("aggregate: {{ every: 1m, {INCREASE}"),
        &readings,
        &results,
    );
}

#[test]
fn i42_one_time_that_is_ahead_makes_no_window_final() {
    let readings = [(7_190, "1"), (600, "2"), (7_180, "4"), (7_100, "8")];
    let steps = "aggregate: { every: 1m, value: '.[1]' }, transform: .sum";
    of_readings(steps, &readings, &["1", "5", "8", "2"]);
}

#[test]
fn a_meter_that_reports_a_second_late_is_billed_in_the_right_quarter() {
    let readings = [(2_699, "0"), (1_799, "900"), (899, "900")];
    let results = ["'[899, 0, 0]'", "'[1, 0, 0]'", "'[0, 0, 0]'"];
    of_readings(
        &format!("aggregate: {{ every: 15m, {INCREASE}"),
        &readings,
        &results,
    );
}

#[test]
fn the_increase_of_a_gap_is_divided_between_its_windows_and_adds_up() {
    let steps = "aggregate: { every: 1m, value: '.[1]', kind: counter, lateness: 1s }, transform: '[.count, .increase]'";
    // The windows that are older than `lateness` wait until the next reading confirms the time.
    let readings = [(300, "0"), (120, "1"), (60, "1")];
    let results = [
        "'[1, 0]'",
        "'[1, 0.334]'",
        "'[0, 0.333]'",
        "'[0, 0.333]'",
        "'[1, 0]'",
    ];
    of_readings(steps, &readings, &results);
    // Without a next reading, they wait for `idle`.
    of_readings(steps, &readings[..2], &results[..4]);
}

#[test]
fn i38_an_alarm_can_drop_readings_that_are_published_again() {
    let readings = [(9, "90"), (8, "70"), (9, "90"), (8, "70")];
    for (duplicates, states) in [
        ("drop", &["raised", "cleared"][..]),
        ("count", &["raised", "cleared", "raised", "cleared"]),
    ] {
        let steps =
            format!("alarm: {{ raise: '.[1] > 80', duplicates: {duplicates} }}, transform: .state");
        of_readings(&steps, &readings, states);
    }
}

#[test]
fn check_says_what_a_power_cut_costs_with_a_broker_on_the_same_machine() {
    let output = |more| {
        let steps = format!("steps: [time: $received, aggregate: {{ every: 1m, value: . {more}}}]");
        check(&steps, "session: cloud", &test(&["payload: 1"], &["{}"]))
    };
    assert!(output(", duplicates: count").contains("`duplicates: drop`"));
    assert!(!output("").contains("`duplicates: drop`"));
}

#[test]
fn i38_the_mean_of_a_value_that_is_sent_on_change_is_that_over_time() {
    of_readings(
        "aggregate: { every: 15m, value: '.[1]', kind: level }, transform: '[(.mean | round), .min, .max]'",
        &[(2_000, "0"), (600, "2000"), (540, "0")],
        &["'[0, 0, 0]'", "'[133, 0, 2000]'"],
    );
}

#[test]
fn i38_a_backlog_with_local_times_crosses_the_end_of_summer_time() {
    for (minutes, count) in [(5, "12"), (30, "2"), (60, "1")] {
        let local = |hour| {
            (0..60)
                .step_by(minutes)
                .map(move |minute| format!("payload: 2025-10-26T0{hour}:{minute:02}:00"))
        };
        let messages: Vec<_> = [0, 1, 2, 2, 3].into_iter().flat_map(local).collect();
        gives(
            "time: { from: ., zone: Europe/Berlin }, aggregate: { every: 1h, value: '1' }, transform: .count",
            &messages.iter().map(String::as_str).collect::<Vec<_>>(),
            &[count; 5],
        );
    }
}

#[test]
fn i38_a_hot_reading_raises_the_alarm_whatever_its_time() {
    let steps = "alarm: { raise: '.[1] > 80' }, transform: .state";
    // The clock of the device is in the year 2000, or only a little behind.
    for ago in [START - 946_684_800, 3_600] {
        of_readings(
            steps,
            &[(9, "90"), (8, "70"), (ago, "120")],
            &["raised", "cleared", "raised"],
        );
    }
}

#[test]
fn i38_only_the_newest_reading_clears_an_alarm() {
    let steps = "alarm: { raise: '.[1] > 80' }, transform: '[.state, .reading[1]]'";
    of_readings(
        steps,
        &[(9, "90"), (7, "91"), (5, "92"), (6, "70"), (4, "71")],
        &[r#"'["raised", 90]'"#, r#"'["cleared", 71]'"#],
    );
}

#[test]
fn i38_readings_keep_their_nanoseconds_and_overwrite_no_other_point() {
    let messages = [("00025", 1), ("0005", 2), ("0005", 3), ("0005", 2)];
    let messages =
        messages.map(|(fraction, value)| format!("payload: '[{START}.{fraction}, {value}]'"));
    let messages = messages.each_ref().map(String::as_str);
    let steps = |precision| {
        format!(
            "{TIME}, influx_line: {{ measurement_from: $topic, fields: '{{v: .[1]}}', precision: {precision} }}"
        )
    };
    let line = |value, nanos| format!("a v={value} {START}000{nanos}");
    let lines = [
        line(1, 250_000),
        line(2, 500_000),
        line(3, 500_001),
        line(2, 500_002),
    ];
    gives(
        &steps("ns"),
        &messages,
        &lines.each_ref().map(String::as_str),
    );
    gives(
        &steps("s"),
        &messages[..2],
        &[&format!("a v=1 {START}"), "step_failed"],
    );
}

#[test]
fn the_correction_of_a_window_replaces_its_point() {
    let start = (START - 120) * 1_000_000_000;
    of_readings(
        "aggregate: { every: 1m, value: '.[1]' }, filter: .sum < 9, influx_line: { measurement: m, fields: '{sum}' }",
        &[(120, "1"), (60, "9"), (61, "2")],
        &[&format!("m sum=1 {start}"), &format!("m sum=3 {start}")],
    );
}

#[test]
fn the_step_time_and_the_templates_read_a_number_in_the_same_way() {
    let binding = r#"session: cloud, headers: { own: "{time}", read: "{.t|unix_time('s')}" }"#;
    let message = [r#"payload: '{"t": 1.767225599000000001E9}'"#];
    let time = "2025-12-31T23:59:59.000000001Z";
    let expected = format!("{{ headers: {{ own: {time}, read: {time} }} }}");
    let output = check("steps: [time: .t]", binding, &test(&message, &[&expected]));
    assert!(output.contains("tests 1"), "{output}");
}

#[test]
fn check_says_where_a_reading_may_count_twice_and_what_is_wrong_with_a_window() {
    let aggregate = |more| format!("aggregate: {{ value: ., {more} }}");
    for (steps, words) in [
        (aggregate("every: 1m"), "may count twice"),
        (
            format!(
                "{}, {}",
                aggregate("every: 1m"),
                aggregate("every: 1h, id: h")
            ),
            "as a further reading",
        ),
        (aggregate("every: 1s, lateness: 1h"), "write at most 1m40s"),
        (aggregate("every: 5mo"), "do not divide a year"),
        (
            aggregate("every: 7m, zone: Europe/Berlin"),
            "do not fit the days",
        ),
    ] {
        let output = check(
            &format!("steps: [{steps}]"),
            "session: cloud",
            &test(&["payload: 1"], &["{}"]),
        );
        assert!(output.contains(words), "{output}");
    }
}
