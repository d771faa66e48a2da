//! Changes each field of the reference configuration while a bridge uses it.

use std::fs;
use std::path::Path;
use std::process::Command;

use bridge_testkit::{BridgeProcess, PortLease};
use serde_json::Value;

use crate::fixture::{BRIDGE, TOKEN};

const REFERENCE: &str = include_str!("../../../../../config/reference.yaml");

const MOVED: &str = "moved_from: old-plant";
const WITH_OLD_SESSION: &str = "\nsessions:\n  \
    old-plant: { url: 'mqtt://localhost:1', client_id: old, session_mode: exclusive }\n";

/// The changes: the old text and the new text. A change applies to every line with the old text.
const CHANGES: &[(&str, &str)] = &[
    ("  id: plant-7\n", "  id: plant-8\n"),
    ("instance_id: plant-7-0", "instance_id: plant-7-1"),
    ("\ndata_dir: ", "\ndata_dir: other-"),
    ("memory: 128 MiB", "memory: 256 MiB"),
    ("disk: 2 GiB", "disk: 3 GiB"),
    ("on_audit_failure: continue", "on_audit_failure: refuse"),
    ("keep: 7d", "keep: 30d"),
    ("keep: 24h", "keep: 48h"),
    ("# archive: off", "archive: off"),
    ("\n  max_bytes: 1 GiB", "\n  max_bytes: 2 GiB"),
    ("drain_timeout: 30s", "drain_timeout: 20s"),
    ("watch: true", "watch: false"),
    ("removed: []", "removed: [old]"),
    ("threads: 1", "threads: 2"),
    ("log_level: info", "log_level: debug"),
    (
        "token: ${ADMIN_TOKEN}",
        "token: ${ADMIN_TOKEN}\n  tokens: { bob: { role: viewer, token: another-long-token } }",
    ),
    ("lease_ttl: 15s", "lease_ttl: 20s"),
    ("  name: plant-7\n", "  name: plant-9\n"),
    (
        "url: postgres://bridge@db.example.com",
        "url: postgres://bridge@db2.example.com",
    ),
    ("url: mqtt://localhost:1883", "url: mqtt://localhost:1884"),
    ("    protocol: 5\n", "    protocol: 3.1.1\n"),
    ("client_id: plant-7\n", "client_id: plant-8\n"),
    (
        "publisher_client_id: plant-7-pub",
        "publisher_client_id: plant-7-out",
    ),
    ("session_mode: exclusive", "session_mode: persistent"),
    ("session_expiry: 7d", "session_expiry: 8d"),
    ("keep_alive: 30s", "keep_alive: 31s"),
    ("connect_timeout: 10s", "connect_timeout: 11s"),
    ("answer_timeout: 20s", "answer_timeout: 21s"),
    ("write_timeout: 10s", "write_timeout: 11s"),
    ("      min: 1s", "      min: 2s"),
    ("      max: 1m", "      max: 2m"),
    ("max_in_flight: 1000\n", "max_in_flight: 900\n"),
    ("# preset: aws-iot", "preset: aws-iot"),
    ("# limits:\n", "limits: { rate: 100/s }\n"),
    ("receive_maximum: 256", "receive_maximum: 255"),
    ("# source_window:\n", "source_window: { messages: 20 }\n"),
    ("# drop_counter: ", "drop_counter: "),
    ("max_packet_size: 4 MiB", "max_packet_size: 5 MiB"),
    ("on_too_large: report", "on_too_large: withhold"),
    (
        "on_qos_unavailable: downgrade_to_1",
        "on_qos_unavailable: refuse",
    ),
    (
        "on_retain_unavailable: refuse",
        "on_retain_unavailable: strip",
    ),
    ("restore_retained: true", "restore_retained: false"),
    ("save_interval: 60s", "save_interval: 30s"),
    (
        "topic: bridges/plant-7/status",
        "topic: bridges/plant-8/status",
    ),
    ("online: online", "online: \"yes\""),
    ("offline: offline", "offline: \"no\""),
    (
        "- mqtts://cloud.example.com",
        "- mqtts://cloud2.example.com",
    ),
    (
        "- wss://cloud.example.com/mqtt",
        "- wss://cloud.example.com/ws",
    ),
    ("fail_back: 5m", "fail_back: 6m"),
    (
        "server_name: cloud.example.com",
        "server_name: other.example.com",
    ),
    ("minimum_version: 1.2", "minimum_version: 1.3"),
    ("insecure_skip_verify: false", "insecure_skip_verify: true"),
    ("X-Tenant: plant-7", "X-Tenant: plant-8"),
    (
        "url: http://proxy.example.com:3128",
        "url: http://proxy.example.com:3129",
    ),
    ("client_id: plant-7-up", "client_id: plant-7-down"),
    ("client_id_suffix: hostname", "client_id_suffix: nonce"),
    ("username: plant-7", "username: plant-8"),
    (
        "password: ${CLOUD_PASSWORD:-only-for-this-sample}",
        "password: another",
    ),
    (
        "topics: [\"sensors/#\", \"alarms/+/state\"]",
        "topics: [\"sensors/#\"]",
    ),
    ("except: [\"sensors/test/#\"]", "except: [\"sensors/x/#\"]"),
    ("      qos: 1\n", "      qos: 2\n"),
    ("retained_replays: auto", "retained_replays: skip"),
    ("delivery: store_and_forward", "delivery: outbox"),
    ("trail_key: .order.id", "trail_key: order-id"),
    (".temp != null", ".temp > 0"),
    ("deadband: 2", "deadband: 0.25"),
    ("expect_every: 15m", "expect_every: 20m"),
    ("        topic: \"{topic}\"", "        topic: \"x/{topic}\""),
    ("qos: auto", "qos: 1"),
    ("retain: keep", "retain: never"),
    ("max_in_flight: 100\n", "max_in_flight: 99\n"),
    ("max_entries: 1000000\n", "max_entries: 1000001\n"),
    ("    max_bytes: 1 GiB", "    max_bytes: 2 GiB"),
    ("on_full: backpressure", "on_full: drop_oldest"),
    ("max_age: 7d", "max_age: 6d"),
    ("qos0: keep", "qos0: drop"),
    ("keep: all", "keep: newest"),
    ("window: 15m", "window: 16m"),
    ("retry_interval: 2m", "retry_interval: 3m"),
    ("on_full: discard_commonest", "on_full: hold"),
    ("on_expired: drop", "on_expired: dead_letter"),
    ("    id: plant\n", "    id: works\n"),
    ("id: telemetry/cloud", "id: readings/uplink"),
    (
        "send to it.\n    retired: false",
        "send to it.\n    retired: true",
    ),
    ("`.\n    retired: false", "`.\n    retired: true"),
    ("        retired: false", "        retired: true"),
    ("retired: false", "retired: true"),
    ("# moved_from: old-plant", MOVED),
    ("rate: 500/s", "rate: 400/s"),
    ("order: oldest_first", "order: live_first"),
    ("max_hops: 8", "max_hops: 9"),
    ("max_attempts: 10", "max_attempts: 3"),
    ("headers: { origin", "headers: { source"),
    ("forward_headers: [unit", "forward_headers: [scale"),
    ("id_header: message-id", "id_header: id"),
    ("topic: bundles/plant-7", "topic: bundles/plant-8"),
    ("max_messages: 1000", "max_messages: 100"),
    ("max_bytes: 512 KiB", "max_bytes: 64 KiB"),
    ("linger: 10ms", "linger: 50ms"),
    ("bundles/office", "bundles/lab"),
    ("unpack: [\"recipes/#\"]", "unpack: [\"recipes/7/#\"]"),
    ("strip_prefix: \"alarms/\"", "strip_prefix: \"\""),
    (
        "add_prefix: \"plants/7/alarms/\"",
        "add_prefix: \"plants/8/alarms/\"",
    ),
];

/// Lines without a change of their own.
const WITHOUT_EFFECT: &[&str] = &[
    // The test needs the listeners at their addresses.
    "listen:",
    "store: postgres",
    // These fields only allow something that this file does not do.
    "allow_plaintext_credentials: false",
    "allow_temporary_data_dir: false",
    "assert_stable_client_identity: false",
    // This route has several bindings. The tests of two-way routes reload the direction.
    "direction: forward",
    // This has no effect, because nothing is published with the client id that reads.
    "no_local: false",
    "session: plant",
    "session: cloud",
];

/// Lines that have to be removed together with a change, because they do not fit.
const NOT_BESIDE: &[(&str, &[&str])] = &[
    (
        "    protocol: 3.1.1\n",
        &[
            "    session_expiry: 7d",
            "    receive_maximum: 256",
            "    on_too_large: report",
            "    on_qos_unavailable: downgrade_to_1",
            "    on_retain_unavailable: refuse",
        ],
    ),
    (
        "session_mode: persistent",
        &[
            "lease:",
            "  store: postgres",
            "  url: postgres://bridge@db.example.com:5432/bridge",
            "  allow_plaintext_credentials: false",
            "  name: plant-7",
            "  lease_ttl: 15s",
        ],
    ),
];

/// Checks that every line of the file is in one of the lists.
#[test]
fn no_field_of_the_reference_is_left_out() {
    let says = |line: &&str| {
        let text = line.trim();
        !text.is_empty() && !text.starts_with('#') && !text.ends_with(':')
    };
    for line in REFERENCE.lines().filter(says) {
        let whole = format!("\n{line}\n");
        let changes = CHANGES.iter().any(|(now, _)| whole.contains(now));
        let has_none = WITHOUT_EFFECT.iter().any(|now| whole.contains(now));
        assert!(changes || has_none, "nothing changes {line:?}");
    }
}

/// Runs a `mqtt-bridge` command. Returns its exit status, and its output.
async fn said(command: &str, files: &[&Path]) -> (i32, String) {
    let mut bridge = Command::new(BRIDGE);
    bridge.args(command.split(' ')).args(files).env_clear();
    bridge.env("ADMIN_TOKEN", TOKEN);
    let output = tokio::task::spawn_blocking(move || bridge.output());
    let output = output.await.unwrap().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (
        output.status.code().unwrap(),
        String::from_utf8(text).unwrap(),
    )
}

#[cfg(all(feature = "http", feature = "postgres"))]
#[tokio::test]
#[ignore = "long suite: it starts the program 400 times"]
async fn each_change_takes_effect_while_the_bridge_runs_or_is_said_to_need_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let [admin, monitor] = [(); 2].map(|()| PortLease::take());
    let reference = REFERENCE
        .replace("data_dir: /var/lib/mqtt-bridge", "data_dir: data")
        .replace("127.0.0.1:8080", &format!("127.0.0.1:{}", admin.port()))
        .replace("127.0.0.1:9090", &format!("127.0.0.1:{}", monitor.port()));
    let [file, old, new] =
        ["bridge.yaml", "old.yaml", "new.yaml"].map(|name| folder.path().join(name));
    fs::write(&file, &reference).unwrap();
    fs::write(&old, &reference).unwrap();
    let bridge = BridgeProcess::builder(BRIDGE)
        .arg("run")
        .arg(&file)
        .env("ADMIN_TOKEN", TOKEN)
        .monitor_port(monitor.port())
        .ready_path("/readyz?level=live");
    let bridge = bridge.start().await;
    let (mut applied, mut restart) = (0, 0);
    for (now, then) in CHANGES {
        let mut changed = reference.replace(now, then);
        assert_ne!(changed, reference, "{now:?} is not there");
        let beside = NOT_BESIDE.iter().filter(|(change, _)| change == then);
        for line in beside.flat_map(|(_, lines)| *lines) {
            changed = changed.replace(&format!("\n{line}\n"), "\n");
        }
        if *then == MOVED {
            changed = changed.replace("\nsessions:\n", WITH_OLD_SESSION);
        }
        fs::write(&new, &changed).unwrap();
        let (code, plan) = said("plan --json --config", &[&old, &new]).await;
        assert!([0, 4, 5].contains(&code), "{then:?}: {plan}");
        // Warnings may follow the plan.
        let mut values = serde_json::Deserializer::from_str(&plan).into_iter();
        let plan: Value = values.next().unwrap().unwrap();
        let needs_restart = plan["restart"] != serde_json::json!([]);
        let is_refused = plan["refusals"] != serde_json::json!([]);
        let expected = (is_refused, needs_restart && !is_refused);
        assert_eq!((code == 4, code == 5), expected, "{then:?}: {plan}");
        fs::write(&file, &changed).unwrap();
        let (code, answer) = said("reload --force --config", &[&old]).await;
        assert_eq!(
            code == 0,
            !needs_restart,
            "{then:?}: {answer}\n{}",
            bridge.output()
        );
        if needs_restart {
            assert!(answer.contains("needs a restart"), "{then:?}: {answer}");
            restart += 1;
            continue;
        }
        assert!(
            !answer.contains("nothing has changed"),
            "{then:?} has no effect"
        );
        let (code, again) = said("reload --config", &[&old]).await;
        assert_eq!(
            (code, again.lines().next()),
            (0, Some("nothing has changed")),
            "{then:?}"
        );
        applied += 1;
        fs::write(&file, &reference).unwrap();
        let (code, answer) = said("reload --force --config", &[&old]).await;
        assert_eq!(code, 0, "back from {then:?}: {answer}");
    }
    println!("{applied} changes took effect, {restart} need a restart");
    assert!(applied > 50, "{applied}");
}
