//! Tests of the command line: its output for people and for scripts, and its exit status.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a failed unwrap or index fails the test"
)]
#![cfg_attr(
    not(feature = "full"),
    allow(
        dead_code,
        unused_imports,
        reason = "some helpers serve only tests that need a feature"
    )
)]

mod admin;
mod bad_configs;
#[cfg(feature = "demo")]
mod demo;
mod deployment;
mod docs;
mod import;
#[cfg(target_os = "linux")]
mod limits;
mod offline;
mod steps;
#[cfg(all(feature = "full", feature = "kafka"))]
mod transports;

use std::fmt::Write as _;
use std::path::Path;
use std::process::{Command, Output};

const TWO_ROUTES: &str = r#"bridge: { id: plant-7 }
data_dir: /var/lib/mqtt-bridge
sessions:
  plant: { url: "mqtt://localhost:1883", client_id: "plant-7${REPLICA:-}" }
  cloud: { url: "mqtt://localhost:1884", client_id: "plant-7-up${REPLICA:-}", max_in_flight: 20 }
routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#", "$share/group/sensors/+/state"] }
    bindings:
      cloud: { session: cloud, topic: "plants/7/{topic}" }
      levels: { session: cloud, topic: "rooms/{topic[2]}", qos: 0, retain: never, max_in_flight: 1 }
  alarms:
    from: { session: plant, topics: ["alarms/#"], qos: 2 }
    expect_every: 90s
    bindings:
      cloud: { session: cloud, retain: always }
  commands:
    from: { session: cloud, topics: ["commands/#"] }
    delivery: outbox
    bindings:
      plant: { session: plant, on_expired: dead_letter, queue: { max_entries: 10, on_full: drop_newest } }
"#;

fn bridge(folder: &Path, args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .args(args)
        .current_dir(folder)
        .env_clear()
        .env("TZ", "UTC")
        .output()
        .unwrap()
}

/// The exit status, standard output and standard error of a command.
fn said(output: &Output) -> String {
    let text = |bytes: &[u8]| {
        // The budgets depend on the machine.
        let text = String::from_utf8(bytes.to_vec()).unwrap();
        let budgets = [("    budgets: ", "\n"), ("  \"budgets\": {", "},\n")];
        budgets.iter().fold(text, |text, (from, to)| {
            let parts = text.split_once(from);
            let parts = parts.and_then(|(before, rest)| Some([before, rest.split_once(to)?.1]));
            parts.map_or_else(|| text.clone(), |parts| parts.concat())
        })
    };
    let code = output.status.code().unwrap();
    let mut all = format!("exit status {code}\n");
    for (name, bytes) in [("stdout", &output.stdout), ("stderr", &output.stderr)] {
        if !bytes.is_empty() {
            write!(all, "--- {name}\n{}", text(bytes)).unwrap();
        }
    }
    all
}

fn folder_with(text: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("bridge.yaml"), text).unwrap();
    folder
}

#[test]
fn check_prints_text_for_people() {
    let folder = folder_with(TWO_ROUTES);
    let short = bridge(folder.path(), &["check", "bridge.yaml"]).stdout;
    assert_eq!(
        short,
        b"ok: bridge.yaml: sessions 2, routes 3, bindings 4\n"
    );
    let good = said(&bridge(folder.path(), &["check", "-v", "bridge.yaml"]));
    insta::assert_snapshot!(good, @r"
    exit status 0
    --- stdout
    ok: bridge.yaml: sessions 2, routes 3, bindings 4
        at least once: telemetry/cloud, commands/plant
        at most once: telemetry/levels
        exactly once: alarms/cloud
    note: alarms: a power cut takes the broker on this machine back to its last save, so messages of QoS 2 can then be lost or arrive twice; only a battery prevents that
    ");
}

#[test]
fn check_shows_the_budgets_and_the_outage_that_they_cover() {
    let limits = "limits: { memory: 128 MiB, disk: 100 MiB }\nroutes:";
    let folder = folder_with(
        &TWO_ROUTES
            .replace("routes:", limits)
            .replace("max_entries: 10, ", ""),
    );
    let answer = bridge(folder.path(), &["check", "--verbose"]).stdout;
    let answer = String::from_utf8(answer).unwrap();
    let line =
        "budgets: memory 128.0 MiB, disk 100.0 MiB (0 B used), enough for an outage of 18m 14s";
    assert!(answer.contains(line), "{answer}");
}

#[test]
fn i41_a_further_route_does_not_lengthen_the_outage_that_check_promises() {
    let outage = |more: &str| {
        let folder = folder_with(&format!(
            "bridge: {{ id: shop }}
data_dir: data
limits: {{ memory: 128 MiB, disk: 10 GiB }}
sessions:
  plant: {{ url: 'mqtt://plant', client_id: a }}
  cloud: {{ url: 'mqtt://cloud', client_id: a }}
routes:
  a: {{ from: {{ session: plant, topics: [a] }}, bindings: {{ out: {{ session: cloud, queue: {{ max_entries: 6000 }} }} }} }}
{more}"
        ));
        let answer = bridge(folder.path(), &["check", "bridge.yaml", "--json"]).stdout;
        let answer: serde_json::Value = serde_json::from_slice(&answer).unwrap();
        answer["budgets"]["covered_outage_seconds"].clone()
    };
    let status =
        "  b: { from: { session: plant, topics: [b] }, bindings: { out: { session: cloud } } }";
    assert_eq!([outage(""), outage(status)], [60, 60]);
}

#[test]
fn i39_check_says_what_each_binding_promises_and_why_not_more() {
    let folder = folder_with(
        "bridge: { id: shop }
data_dir: /var/lib/mqtt-bridge
sessions:
  shop: { url: 'mqtt://shop', client_id: a }
  office: { url: 'mqtt://office', client_id: b }
  screen: { url: 'mqtt://screen', client_id: c, session_mode: ephemeral }
  spare: { url: ['mqtt://east', 'mqtt://west'], client_id: d }
routes:
  orders:
    from: { session: shop, topics: ['orders/#'], qos: 2 }
    bindings:
      office: { session: office }
      screen: { session: screen }
      copy: { session: office, add_prefix: copy/, qos: 1 }
      ticker: { session: screen, add_prefix: ticker/, qos: 0 }
      live: { session: office, add_prefix: live/, catch_up: { order: live_first } }
      spare: { session: spare }
  points:
    from: { session: shop, topics: ['points/#'], qos: 2 }
    steps: [time: .t, influx_line: { measurement: m, fields: '{v}' }]
    bindings: { office: { session: office } }
  readings:
    from: { session: shop, topics: ['readings/#'], qos: 1 }
    bindings: { office: { session: office }, raised: { session: screen, qos: 2 } }
",
    );
    let said = said(&bridge(folder.path(), &["check", "--verbose"]));
    for line in [
        "exactly once: orders/office, points/office",
        "at least once, because the session `screen` is ephemeral: orders/screen",
        "at least once, because the binding has a lower `qos`: orders/copy",
        "at most once, because the binding has a lower `qos`: orders/ticker",
        "at least once, because the binding has `catch_up.order: live_first`: orders/live",
        "at least once, because the session `spare` has several brokers in `url`: orders/spare",
        "at least once, because `from.qos` is not 2: readings/raised",
        "at least once: readings/office",
    ] {
        assert!(said.contains(&format!("    {line}\n")), "{line}: {said}");
    }
}

#[test]
fn check_prints_json_for_scripts() {
    let spoilt = TWO_ROUTES
        .replace("session: cloud, retain", "session: clod, retain")
        .replace("expect_every: 90s", "expect_every: 90")
        .replace("\"commands/#\"", "\"commands/#\", \"commands/x\"");
    let folder = folder_with(&spoilt);
    insta::assert_snapshot!(
        "check_json_bad",
        said(&bridge(folder.path(), &["check", "--json", "bridge.yaml"]))
    );
    let folder = folder_with(TWO_ROUTES);
    let good = said(&bridge(folder.path(), &["check", "--json", "bridge.yaml"]));
    insta::assert_snapshot!("check_json_good", good);
}

#[test]
fn a_warning_fails_the_check_with_deny_warnings() {
    let doubtful = TWO_ROUTES
        .replace("max_in_flight: 20", "protocol: 3.1.1")
        .replace("mqtt://localhost:1884", "mqtts://broker.example.com")
        .replace(
            "protocol: 3.1.1",
            "tls: { insecure_skip_verify: true }, protocol: 3.1.1",
        );
    let folder = folder_with(&doubtful);
    let mut all = String::new();
    for args in [
        vec!["check", "bridge.yaml"],
        vec!["check", "bridge.yaml", "--deny-warnings"],
        vec!["check", "bridge.yaml", "--deny-warnings", "--json"],
    ] {
        let answer = said(&bridge(folder.path(), &args));
        writeln!(all, "### mqtt-bridge {}\n{answer}", args.join(" ")).unwrap();
    }
    insta::assert_snapshot!("check_deny_warnings", all);
    let folder = folder_with(TWO_ROUTES);
    let good = bridge(folder.path(), &["check", "bridge.yaml", "--deny-warnings"]);
    assert!(good.status.success(), "{}", said(&good));
}

#[test]
fn explain_says_what_becomes_of_a_topic() {
    let folder = folder_with(TWO_ROUTES);
    let mut all = String::new();
    for args in [
        vec!["explain", "sensors/boiler/1"],
        vec!["explain", "sensors/state"],
        vec!["explain", "sensors/1/state"],
        vec!["explain", "alarms/fire"],
        vec!["explain", "commands/stop"],
        vec!["explain", "nothing/takes/this"],
        vec!["explain", "alarms/fire", "--session", "cloud"],
        vec!["explain", "alarms/fire", "--session", "moon"],
        vec!["explain", "alarms/#"],
        vec!["explain", ""],
    ] {
        let asked = args.join(" ");
        let args = [args, vec!["--config", "bridge.yaml"]].concat();
        let answer = said(&bridge(folder.path(), &args));
        writeln!(all, "### mqtt-bridge {asked}\n{answer}").unwrap();
    }
    insta::assert_snapshot!("explain", all);
}

#[test]
fn explain_prints_json_for_scripts() {
    let folder = folder_with(TWO_ROUTES);
    for (topic, snapshot) in [
        ("sensors/state", "explain_json"),
        ("nothing", "explain_json_nothing"),
    ] {
        let args = ["explain", topic, "--json", "--config", "bridge.yaml"];
        insta::assert_snapshot!(snapshot, said(&bridge(folder.path(), &args)));
    }
}

#[test]
fn explain_of_a_bad_file_says_what_is_wrong() {
    let folder = folder_with("bridge: { id: x }\n");
    let output = bridge(folder.path(), &["explain", "a", "--config", "bridge.yaml"]);
    assert_eq!(output.status.code(), Some(1));
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("the field `sessions` is missing"), "{error}");
}

#[test]
fn i25_a_bad_file_stops_the_start() {
    let folder = folder_with(&TWO_ROUTES.replace("retain: always", "retian: always"));
    let log = |format| {
        let args = ["run", "bridge.yaml", "--log", "off", "--log-format", format];
        let output = bridge(folder.path(), &args);
        assert_eq!(output.status.code(), Some(1), "{}", said(&output));
        String::from_utf8(output.stderr).unwrap()
    };
    let error = "bridge.yaml:16:32: routes.alarms.bindings.cloud.retian: unknown field `retian`";
    let remedy = "did you mean `retain`?";
    let event: serde_json::Value = serde_json::from_str(&log("json")).unwrap();
    for (field, value) in [
        ("level", "ERROR"),
        ("event", "config_error"),
        ("message", error),
        ("remedy", remedy),
    ] {
        assert_eq!(event[field], value, "{event}");
    }
    let text = log("text");
    let expected = format!(" ERROR {error} event=\"config_error\" remedy=\"{remedy}\"\n");
    assert!(text.ends_with(&expected), "{text}");
}

#[test]
fn the_reason_for_a_failed_start_is_logged() {
    let folder = folder_with(&TWO_ROUTES.replace("/var/lib/mqtt-bridge", ".").replace(
        "topics: [\"alarms/#\"]",
        "topics: [\"alarms/#\", \"alarms/x\"]",
    ));
    std::fs::write(
        folder.path().join("journal"),
        "a file in the place of a folder",
    )
    .unwrap();
    let args = ["run", "bridge.yaml", "--log-format", "json"];
    let output = bridge(folder.path(), &args);
    assert_eq!(output.status.code(), Some(1), "{}", said(&output));
    let lines = String::from_utf8(output.stderr).unwrap();
    let events: Vec<serde_json::Value> = lines
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(events.len(), 2, "{lines}");
    assert_eq!(events[0]["event"], "config_warning");
    assert_eq!(events[0]["level"], "WARN");
    assert_eq!(events[1]["event"], "failed");
    assert_eq!(events[1]["level"], "ERROR");
    let time = events[1]["timestamp"].as_str().unwrap();
    assert_eq!(time.len(), "2025-11-30T07:00:00.042Z".len(), "{time}");
    let text = said(&bridge(folder.path(), &["run", "bridge.yaml"]));
    assert!(text.contains(" WARN bridge.yaml:13:"), "{text}");
    assert!(
        !text.contains('\x1b'),
        "no colours where no terminal is: {text}"
    );
}

#[test]
fn the_file_comes_from_argument_option_or_environment() {
    let folder = folder_with(TWO_ROUTES);
    for args in [
        vec!["check", "bridge.yaml"],
        vec!["check", "--config", "bridge.yaml"],
        vec!["check", "-c", "bridge.yaml"],
    ] {
        let output = bridge(folder.path(), &args);
        assert!(output.status.success(), "{}", said(&output));
    }
    let output = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .arg("check")
        .current_dir(folder.path())
        .env_clear()
        .env("BRIDGE_CONFIG", "bridge.yaml")
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", said(&output));
    // An argument comes before the environment.
    let output = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .args(["check", "missing.yaml"])
        .current_dir(folder.path())
        .env_clear()
        .env("BRIDGE_CONFIG", "bridge.yaml")
        .output()
        .unwrap();
    assert!(said(&output).contains("missing.yaml"), "{}", said(&output));
    let output = bridge(Path::new("/"), &["check"]);
    let answer = said(&output);
    assert!(answer.contains("/etc/mqtt-bridge/bridge.yaml"), "{answer}");
}

#[test]
fn a_password_file_is_beside_the_file() {
    let folder = folder_with(&TWO_ROUTES.replace(
        "max_in_flight: 20",
        "username: u, password_file: secrets/cloud, max_in_flight: 20",
    ));
    std::fs::create_dir(folder.path().join("secrets")).unwrap();
    std::fs::write(folder.path().join("secrets/cloud"), "p@:/%#\n").unwrap();
    let file = folder.path().join("bridge.yaml");
    let output = bridge(Path::new("/"), &["check", file.to_str().unwrap()]);
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn the_schema_is_json() {
    let output = bridge(Path::new("/"), &["schema"]);
    assert!(output.status.success());
    let schema: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(schema["properties"]["routes"].is_object());
}

#[test]
fn completions_are_printed_for_every_shell() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let output = bridge(Path::new("/"), &["completions", shell]);
        assert!(output.status.success(), "{shell}");
        let script = String::from_utf8(output.stdout).unwrap();
        for word in ["explain", "dead-letters", "verify"] {
            assert!(script.contains(word), "{shell}: {word}");
        }
    }
}

#[test]
fn bash_completes_the_words_after_a_command() {
    let script = bridge(Path::new("/"), &["completions", "bash"]).stdout;
    let script = String::from_utf8(script).unwrap()
        + "COMP_WORDS=(mqtt-bridge dead-letters re) COMP_CWORD=2
           _mqtt__bridge mqtt-bridge re dead-letters
           echo ${COMPREPLY[@]}";
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, script).unwrap();
    let bash = std::process::Command::new("bash").arg(file.path()).output();
    assert_eq!(String::from_utf8_lossy(&bash.unwrap().stdout), "redrive\n");
}

#[test]
fn the_file_in_the_current_folder_is_used_if_no_other_one_is_named() {
    let folder = folder_with(TWO_ROUTES);
    for args in [&["check"][..], &["explain", "sensors/1"]] {
        let output = bridge(folder.path(), args);
        assert!(output.status.success(), "{}", said(&output));
    }
    let answer = said(&bridge(folder.path(), &["status"]));
    assert!(answer.contains("admin.sock"), "{answer}");
    let answer = said(&bridge(folder.path(), &["check", "-c", "option.yaml"]));
    assert!(answer.contains("option.yaml"), "{answer}");
    let output = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .arg("check")
        .current_dir(folder.path())
        .env("BRIDGE_CONFIG", "variable.yaml")
        .output();
    let answer = said(&output.unwrap());
    assert!(answer.contains("variable.yaml"), "{answer}");
}

#[test]
fn the_help_groups_the_commands_and_has_examples() {
    let help = said(&bridge(Path::new("/"), &["--help"]));
    // The demo is a feature, and its line is the only one that depends on the build.
    let lines = help.lines().filter(|line| !line.starts_with("  demo"));
    insta::assert_snapshot!("help", lines.collect::<Vec<_>>().join("\n"));
}

#[test]
fn the_version_is_that_of_the_crate() {
    let output = bridge(Path::new("/"), &["--version"]);
    let version = String::from_utf8(output.stdout).unwrap();
    assert_eq!(
        version,
        format!("mqtt-bridge {}\n", env!("CARGO_PKG_VERSION"))
    );
}

#[test]
fn only_commands_that_log_have_log_options() {
    for command in ["check", "explain", "status", "dead-letters list", "schema"] {
        let mut args: Vec<&str> = command.split(' ').collect();
        args.push("--help");
        let help = said(&bridge(Path::new("/"), &args));
        assert!(!help.contains("--log"), "{command}: {help}");
    }
    let folder = folder_with(TWO_ROUTES);
    let ran = |args: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"));
        command.args(args).env("BRIDGE_LOG", "bridge=loud");
        command.current_dir(folder.path()).output().unwrap()
    };
    let checked = ran(&["check", "bridge.yaml"]);
    assert!(checked.status.success(), "{}", said(&checked));
    let run = said(&ran(&["run", "bridge.yaml"]));
    assert!(run.contains("--log"), "{run}");
}

#[test]
fn a_wrong_command_line_is_explained() {
    for (args, hint) in [
        (vec!["chekc"], "check"),
        (vec!["run", "--log", "bridge=loud", "x.yaml"], "--log"),
        (vec!["run", "--log-format", "xml", "x.yaml"], "json"),
        (vec!["dead-letters", "show", "1"], "32 hexadecimal digits"),
        (
            vec!["check", "a.yaml", "--config", "b.yaml"],
            "cannot be used with",
        ),
        (
            vec![
                "resend",
                "energy~days~324~9c1f03ab",
                "energy~quarters~323~9c1f03ab",
            ],
            "belong to energy/days and to energy/quarters",
        ),
        (
            vec![
                "resend",
                "energy~days~324~9c1f03ab",
                "--binding",
                "energy/quarters",
            ],
            "belong to energy/days, and can be resent only there",
        ),
        (
            vec!["resend", "energy~days~324~9c1f03ab", "--route", "other"],
            "belong to energy/days, and can be resent only there",
        ),
    ] {
        let output = bridge(Path::new("/"), &args);
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(error.contains(hint), "{args:?}: {error}");
    }
}
