//! Trying steps before the bridge runs: `check`, `tests` and `explain --payload`.

use crate::{bridge, folder_with, said};

const ALARMS: &str = r#"bridge: { id: plant-7 }
data_dir: /var/lib/mqtt-bridge
sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7 }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-up }
routes:
  alarms:
    from: { session: plant, topics: ["sensors/#"] }
    steps:
      - split: '.[]'
      - filter: '.temp > 80'
    bindings:
      chat:
        session: cloud
        steps:
          - on_change: { value: .temp, deadband: 0.5, heartbeat: 1m }
          - transform: |
              {text: "\($topic) is at \(.temp) °C",
               unit: $headers.unit}
tests:
  hot:
    messages:
      - { topic: sensors/a, payload: '[{"temp": 90}, {"temp": 20}]', headers: { unit: C } }
      - { topic: sensors/a, payload: '[{"temp": 90.1}]' }
      - { topic: sensors/a, payload: '[{"temp": 90.2}]', after: 1m }
      - { topic: sensors/a, payload: '[' }
      - { topic: sensors/a, payload: '', retain: true }
    expect:
      alarms/chat:
        - '{"unit": "C", "text": "sensors/a is at 90 °C"}'
        - '{"text": "sensors/a is at 90.2 °C", "unit": null}'
        - step_failed
        - ''
"#;

/// What `check` says about a route with this filter and these steps.
fn checked(filter: &str, steps: &str) -> String {
    let (start, _) = ALARMS.split_once("    steps:").unwrap();
    let start = start.replace("sensors/#", filter);
    let file =
        format!("{start}    steps: [{steps}]\n    bindings: {{ up: {{ session: cloud }} }}\n");
    said(&bridge(
        folder_with(&file).path(),
        &["check", "--verbose", "bridge.yaml"],
    ))
}

#[test]
fn check_advises_to_drop_the_duplicates_of_a_broker_on_the_same_machine() {
    let advises = |steps| checked("a/#", steps).contains("`duplicates: drop`");
    assert!(advises(
        "time: .t, alarm: { raise: .hot, duplicates: count }"
    ));
    assert!(!advises("time: .t, alarm: { raise: .hot }"));
}

#[test]
fn check_says_where_readings_with_one_time_cannot_be_kept_apart() {
    let steps = "time: .t, influx_line: { measurement: m, fields: '{v}' }";
    let says_so = |filter| checked(filter, steps).contains("can become one point");
    assert!(says_so("$share/group/a/#"));
    assert!(!says_so("a/#"));
    let with_qos_2 = checked(r#"a/#"], qos: 2, except: ["a/b"#, steps);
    assert!(
        with_qos_2.contains("can become one point") && with_qos_2.contains("exactly once"),
        "{with_qos_2}"
    );
}

#[test]
fn check_runs_the_tests_of_the_file() {
    let output = bridge(folder_with(ALARMS).path(), &["check", "bridge.yaml"]);
    assert!(
        said(&output).contains("bindings 1, tests 1"),
        "{}",
        said(&output)
    );
}

#[test]
fn i25_check_points_at_the_mistake_in_a_step_or_a_test() {
    let mut all = String::new();
    for (right, wrong) in [
        (".temp > 80", ".temp > $limit"),
        ("'.temp > 80'", r#""\"ä\" == nothing""#),
        ("$headers.unit", "$header.unit"),
        ("value: .temp", "value: .temp +"),
        ("deadband: 0.5", "deadband: -1"),
        ("- filter:", "- fliter:"),
        ("      - filter:", "        filter:"),
        (
            "    steps:\n      - split",
            "    direction: both\n    steps:\n      - split",
        ),
        (".temp > 80", ".temp > 10"),
        ("        - ''\n", ""),
        ("alarms/chat:", "alarms/mail:"),
    ] {
        let folder = folder_with(&ALARMS.replace(right, wrong));
        let output = bridge(folder.path(), &["check", "--verbose", "bridge.yaml"]);
        assert_eq!(output.status.code(), Some(1), "{wrong}");
        all.push_str(&said(&output));
    }
    insta::assert_snapshot!(all);
}

#[test]
fn explain_shows_the_result_of_each_step_also_while_a_test_fails() {
    let folder = folder_with(&ALARMS.replace("- step_failed", "- wrong"));
    let mut all = String::new();
    for payload in [r#"[{"temp":90},{"temp":20}]"#, r#"[{"temp":20}]"#, "7"] {
        let args = ["explain", "sensors/a", "--config", "bridge.yaml"];
        let message = ["--payload", payload, "--header", "unit=C"];
        let text = said(&bridge(folder.path(), &[args, message].concat()));
        all.extend(
            text.split_inclusive('\n')
                .filter(|line| line.contains("  step ")),
        );
        all.push('\n');
    }
    insta::assert_snapshot!(all);
}
