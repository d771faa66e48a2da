//! What the steps make of payloads and of time. `check` runs each case on the code of the live path.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a failed unwrap or index fails the test"
)]

mod meters;
mod sparkplug;

use std::fmt::Write as _;
use std::process::Command;

/// The output of `check` for this configuration. Beside it are a Protobuf file and a JSON Schema.
fn check_file(text: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let proto = "syntax = \"proto3\"; message Reading { sint32 t = 1; uint64 total = 2; }";
    let files = [
        ("bridge.yaml", text),
        ("r.proto", proto),
        ("r.json", r#"{"required": ["t"]}"#),
    ];
    for (name, text) in files {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let mut check = Command::new(bridge_testkit::executable());
    check
        .args(["check", "--verbose", "bridge.yaml"])
        .current_dir(&folder);
    let output = check.env_clear().env("TZ", "UTC").output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// The output of `check` for a route with `fields`, and a binding with `binding`.
fn check(fields: &str, binding: &str, test: &str) -> String {
    let file = format!(
        r##"bridge: {{ id: plant-7 }}
data_dir: /var/lib/mqtt-bridge
sessions:
  plant: {{ url: "mqtt://localhost:1883", client_id: plant-7 }}
  cloud: {{ url: "mqtt://localhost:1884", client_id: plant-7-up }}
routes:
  r:
    from: {{ session: plant, topics: ["#"] }}
    {fields}
    bindings: {{ b: {{ {binding} }} }}
tests:
  case:
{test}"##
    );
    let file = if binding.contains("path:") {
        file.replace(
            r#"mqtt://localhost:1884", client_id: plant-7-up"#,
            r#"http://localhost""#,
        )
    } else {
        file
    };
    check_file(&file)
}

/// Each message is the fields of a test message; its topic is `a` unless it has one. A day passes at the end.
fn test(messages: &[&str], expected: &[&str]) -> String {
    let mut test = "    wait: 1d\n    messages:\n".to_owned();
    for message in messages {
        let topic = if message.contains("topic:") {
            ""
        } else {
            "topic: a, "
        };
        writeln!(test, "      - {{ {topic}{message} }}").unwrap();
    }
    test + &format!("    expect: {{ r/b: [{}] }}\n", expected.join(", "))
}

#[track_caller]
fn gives(steps: &str, messages: &[&str], expected: &[&str]) {
    let output = check(
        &format!("steps: [{steps}]"),
        "session: cloud",
        &test(messages, expected),
    );
    assert!(output.contains("tests 1"), "{output}");
}

/// Binary, `[INFO] up`, JSON with a final NUL, `nan`, `1.`, and a `°` of Latin-1.
const ODD: [&str; 6] = [
    "payload_base64: /wAB",
    "payload: '[INFO] up'",
    "payload_base64: eyJ0IjoxfQA=",
    r#"payload: '{"t":nan}'"#,
    r#"payload: '{"t":1.}'"#,
    "payload_base64: eyJ0IjoiMjGwQyJ9",
];

#[test]
fn a_payload_is_parsed_only_if_an_expression_reads_it() {
    gives(
        r#"filter: '$topic == "a"', sample: { every: 1s, key: $bytes }"#,
        &ODD,
        &["{}"; 6],
    );
    gives(
        r#"filter: '$topic == "a" or .t > 1', transform: '$bytes | length'"#,
        &ODD[..2],
        &["3", "9"],
    );
    gives(
        r#"transform: 'if ($text | startswith("[INFO]")) then {log: $text[7:]} end'"#,
        &ODD[1..3],
        &[r#"'{"log":"up"}'"#, "step_failed"],
    );
    gives(
        "transform: '$bytes as [$first] | reduce $bytes[] as $byte ($first; . + $byte)'",
        &ODD[..1],
        &["511"],
    );
    gives("transform: 'try .t catch 0'", &ODD[..1], &["step_failed"]);
}

#[test]
fn decode_repairs_and_reads_other_formats() {
    gives(
        "decode: lenient_json, transform: .t",
        &ODD[2..],
        &["1", "'null'", "1", "21°C"],
    );
    gives(
        "decode: cbor",
        &["payload_base64: oWF0OCc=", "payload: '{}'"],
        &[r#"'{"t":-40}'"#, "step_failed"],
    );
    gives(
        "decode: { format: protobuf, proto_file: r.proto }",
        &["payload_base64: CE8="],
        &[r#"'{"t":-40,"total":0}'"#],
    );
    gives(
        "validate: r.json",
        &[r#"payload: '{"t":1}'"#, "payload: '{}'"],
        &[r#"'{"t":1}'"#, "step_failed"],
    );
}

#[test]
fn a_new_birth_of_a_sparkplug_node_ends_the_births_of_its_devices() {
    // A birth with the Int8 `t` under alias 0, and data with only that alias and the bits of -1.
    let (birth, data) = (
        "topic: spBv1.0/g/DBIRTH/n/d, payload_base64: EgkKAXQQACABUAA=",
        "topic: spBv1.0/g/DDATA/n/d, payload_base64: EgUQAFD/AQ==",
    );
    let node = [
        "topic: spBv1.0/g/NBIRTH/n, payload_base64: CAE=",
        "topic: spBv1.0/g/NBIRTH/n, payload_base64: CAI=",
    ];
    gives(
        "decode: sparkplug, transform: '[.metrics[] | .name, .value]'",
        &[data, node[0], birth, data, node[1], data],
        &[
            "step_failed",
            "'[]'",
            r#"'["t",0]'"#,
            r#"'["t",-1]'"#,
            "'[]'",
            "step_failed",
        ],
    );
}

#[test]
fn a_time_is_read_in_any_usual_spelling_and_never_in_a_guessed_zone() {
    let spellings = [
        "1.7841096E9",
        "1784109600",
        "1784109600000",
        "1784109600000000",
        "1784109600000000000",
        "1784109600.0",
        "'\"1784109600\"'",
        "2026-07-15T10:00:00Z",
        "2026-07-15 12:00:00+0200",
        "2026-07-15T12:00:00",
        "'Wed, 15 Jul 2026 10:00:00 GMT'",
    ]
    .map(|it| format!("payload: {it}, after: 20d"));
    let mut messages = vec!["payload: 0, after: 200d"];
    messages.extend(spellings.iter().map(String::as_str));
    gives(
        "time: { from: ., zone: Europe/Berlin }, filter: . != 0, transform: $time",
        &messages,
        &["1784109600"; 11],
    );
    gives(
        "time: { from: ., zone: UTC, format: '%d.%m.%Y %H:%M' }, transform: $time",
        &["payload: 15.07.2026 10:00, after: 200d"],
        &["1784109600"],
    );
    gives(
        "time: { from: ., on_wrong_clock: dead_letter }",
        &[
            "payload: 2026-07-15T12:00:00",
            "payload: 'null'",
            "payload: -1",
            "payload: 1e30",
            "payload: NaN",
        ],
        &["step_failed"; 5],
    );
}

#[test]
fn a_backlog_is_sampled_by_the_times_of_its_readings() {
    let readings: Vec<_> = (0..45)
        .map(|third| {
            format!(
                "payload: {}",
                1_767_000_000_000_u64 + third / 3 * 1_000 + third % 3 * 300
            )
        })
        .collect();
    gives(
        "time: ., sample: { every: 1s }",
        &readings.iter().map(String::as_str).collect::<Vec<_>>(),
        &[&["{}"; 15][..], &["'1767000014600'"]].concat(),
    );
}

#[test]
fn the_clearing_of_a_retained_message_calls_no_webhook_and_clears_no_alarm() {
    let clear = ["payload: '', retain: true"];
    let output = check(
        "steps: [filter: .t > 1]",
        "session: cloud, path: /hook",
        &test(&clear, &[]),
    );
    assert!(output.contains("tests 1"), "{output}");
    gives("alarm: { raise: .t > 1 }", &clear, &[]);
    gives("filter: .t > 1", &clear, &["''"]);
}

#[test]
fn a_test_fails_if_a_template_reads_a_field_that_a_step_has_removed() {
    let (binding, message) = (
        "session: cloud, topic: 'to/{.site}', headers: { unit: '{.unit}' }",
        [r#"payload: '{"site":"x","unit":"K"}'"#],
    );
    let run = |steps: &str, expected| {
        check(
            &format!("steps: [{steps}]"),
            binding,
            &test(&message, &[expected]),
        )
    };
    assert!(
        run("transform: '{unit}'", r#"'{"unit":"K"}'"#)
            .contains("gets the dead letter `topic_invalid`")
    );
    assert!(run("", "{ topic: to/x, headers: { unit: K } }").contains("tests 1"));
    assert!(run("", "{ topic: to/y }").contains("gets the topic `to/x`"));
    assert!(run("", "{ headers: { unit: C } }").contains("gets the header unit with `K`"));
    assert!(run("", "{ at: 1s }").contains("gets it after 0"));
}

#[test]
fn a_window_has_the_sums_of_each_field_and_closes_at_a_later_reading_or_when_idle() {
    let first = r#"'{"key": "a", "start": "2026-01-01T00:00:00.000Z", "end": "2026-01-01T00:01:00.000Z", "revision": 2, "count": 2, "fields": {
        "t": {"count": 2, "mean": 1.5, "min": -1, "max": 4, "sum": 3, "last": -1}, "h": {"count": 1, "mean": 0, "min": 0, "max": 0, "sum": 0, "last": 0}}}'"#;
    gives(
        "aggregate: { every: 1m, value: '{t, h}' }",
        &[
            r#"payload: '{"t":4,"h":0}'"#,
            r#"payload: '{"t":-1}', after: 59s"#,
            r#"payload: '{"t":"x"}'"#,
            r#"payload: '{"t":9}', after: 1s"#,
        ],
        &[
            "step_failed",
            &format!("{{ payload: {}, at: 1m }}", first.replace('\n', "")),
            "{ at: 3m }",
        ],
    );
}

#[test]
fn a_message_with_a_part_that_fails_adds_none_of_its_parts_to_a_window() {
    gives(
        "split: '.[]', aggregate: { every: 1m, value: . }, transform: .sum",
        &["payload: '[1, 2]'", "payload: '[4, null]'"],
        &["step_failed", "3"],
    );
}

#[test]
fn an_alarm_with_a_duration_gives_the_same_changes_on_time_and_in_a_backlog() {
    let steps = "time: '.[0]', alarm: { raise: '.[1] > 80', clear: '.[1] < 70', for: 1m }, transform: '[.state, $time - 1767225600, .reading[1]]'";
    let readings = [
        (0, 90),
        (30, 60),
        (40, 85),
        (70, 95),
        (200, 75),
        (210, 60),
        (220, 99),
    ];
    for is_on_time in [true, false] {
        let times = readings.iter().map(|it| it.0);
        let messages =
            readings
                .iter()
                .zip([0].into_iter().chain(times))
                .map(|((at, value), before)| {
                    format!(
                        "payload: '[{}, {value}]', after: {}s",
                        1_767_225_600 + at,
                        if is_on_time {
                            at - before
                        } else if *at == 0 {
                            999
                        } else {
                            0
                        }
                    )
                });
        let messages: Vec<_> = messages.collect();
        let expected = [
            r#"'["raised", 100, 85]'"#,
            r#"'["cleared", 210, 60]'"#,
            r#"'["raised", 280, 99]'"#,
        ];
        gives(
            steps,
            &messages.iter().map(String::as_str).collect::<Vec<_>>(),
            &expected,
        );
    }
}

#[test]
fn an_alarm_can_watch_averages() {
    let steps = "aggregate: { every: 1m, value: . }, alarm: { raise: .mean > 50 }, transform: .reading.mean";
    gives(
        steps,
        &[
            "payload: 90",
            "payload: 0",
            "payload: 60, after: 1m",
            "payload: 0, after: 1m",
        ],
        &["{ payload: 60, at: 2m }", "{ payload: 0, at: 4m }"],
    );
}

#[test]
fn no_name_and_no_value_can_break_a_line_for_influxdb() {
    gives(
        "influx_line: { measurement: 'a b', tags: .tags, fields: .fields, integers: ['n'], precision: s }",
        &[
            r#"payload: '{"tags":{"z":"x=1, y","e":"","a":7},"fields":{"n":2.0,"s":"\"\\","o":{"p q":[true,null]},"f":1}}'"#,
            r#"payload: '{"tags":{"a":"x\n"},"fields":{"f":1}}'"#,
            r#"payload: '{"tags":{"a":"x\\"},"fields":{"f":1}}'"#,
            r#"payload: '{"tags":{},"fields":{"f":null}}'"#,
            r#"payload: '{"tags":{},"fields":{"n":1.5}}'"#,
        ],
        &[
            r#"'a\ b,a=7,z=x\=1\,\ y f=1,n=2i,o_p\ q_0=true,s="\"\\" 1767225600'"#,
            "step_failed",
            "step_failed",
            "step_failed",
            "step_failed",
        ],
    );
}

#[test]
fn readings_that_arrive_in_one_millisecond_stay_separate_points_in_their_order() {
    gives(
        "influx_line: { measurement: m }",
        &[
            r#"payload: '{"a": 1}'"#,
            r#"payload: '{"a": 2}'"#,
            r#"payload: '{"a": 2}'"#,
            r#"payload: '{"a": 4}'"#,
            r#"payload: '{"a": 5}', after: 1ms"#,
        ],
        &[
            "m a=1 1767225600000000000",
            "m a=2 1767225600000000001",
            "m a=2 1767225600000000002",
            "m a=4 1767225600000000003",
            "m a=5 1767225600001000000",
        ],
    );
    // With its own time, a repeated reading is the same point.
    gives(
        "time: .t, influx_line: { measurement: m }",
        &[r#"payload: '{"t": 1767225599}'"#; 2],
        &["m t=1767225599 1767225599000000000"; 2],
    );
    // The recipes for devices fall back to the time of arrival.
    gives(
        "time: '.t // $received', influx_line: { measurement: m }",
        &[r#"payload: '{"a": 1}'"#, r#"payload: '{"a": 2}'"#],
        &["m a=1 1767225600000000000", "m a=2 1767225600000000001"],
    );
}

#[test]
fn check_refuses_a_durable_step_where_its_state_would_have_no_single_owner() {
    let recipe = include_str!("../../../../../config/averages.yaml");
    for (right, wrong, words) in [
        (
            "      - transform:",
            "      - alarm: { silent_after: 1h }\n      - alarm: { silent_after: 2h }\n      - transform:",
            "the same state",
        ),
        ("\"sensors/+\"", "\"$share/g/sensors/+\"", "with `$share`"),
        (
            "-averages }",
            "-averages, session_mode: exclusive }",
            "after a failover",
        ),
        (
            "sessions:",
            "store: { postgres: { url: \"postgres://bridge@localhost/bridge\" } }\nsessions:",
            "a part of it",
        ),
    ] {
        let output = check_file(&recipe.replace(right, wrong));
        assert!(
            output.contains("keeps state across restarts") && output.contains(words),
            "{output}"
        );
    }
}
