//! Declared limits and presets.

use std::num::{NonZeroU32, NonZeroU64};

use bridge_testkit::CertificateAuthority;
use bridge_transport::{Protocol, QosUnavailable, RetainUnavailable};

use super::*;

const EVENTS: &str = "devices/d/messages/events/";
const COMMANDS: &str = "devices/d/messages/devicebound/#";

/// The session `s` has `fields`, reads `filters`, and publishes to `topic`.
fn text(fields: &str, filters: &[&str], topic: &str) -> String {
    let url = if fields.contains("url:") {
        ""
    } else {
        "url: mqtts://h,"
    };
    format!(
        r#"bridge: {{ id: b }}
data_dir: d
sessions:
  a: {{ url: mqtt://localhost, client_id: a }}
  s: {{ {url} client_id: d, {fields} }}
routes:
  up: {{ from: {{ session: a, topics: ["x/#"] }}, bindings: {{ b: {{ session: s, topic: "{topic}" }} }} }}
  down: {{ from: {{ session: s, topics: {filters:?} }}, bindings: {{ b: {{ session: a, add_prefix: down/ }} }} }}
"#
    )
}

fn session(fields: &str) -> SessionConfig {
    mqtt(&good(&text(fields, &[COMMANDS], EVENTS)), "s").clone()
}

#[test]
fn a_preset_fills_the_fields_that_the_file_leaves_out() {
    let aws = session("preset: aws-iot, limits: { rate: 80/s }");
    assert_eq!(aws.limits.rate, NonZeroU32::new(80));
    assert_eq!(aws.limits.bandwidth, NonZeroU64::new(512 * 1024));
    assert_eq!(aws.max_in_flight.get(), 100);
    assert_eq!(aws.qos_unavailable, QosUnavailable::Downgrade);
    let own = session("preset: aws-iot, max_in_flight: 7, limits: { bandwidth: 2 kB/s }");
    assert_eq!(own.max_in_flight.get(), 7);
    assert_eq!(own.limits.bandwidth, NonZeroU64::new(2_000));
    let hub = session("preset: azure-iot-hub, on_qos_unavailable: refuse");
    assert_eq!(
        (hub.protocol, hub.max_in_flight.get()),
        (Protocol::V311, 20)
    );
    assert_eq!(hub.qos_unavailable, QosUnavailable::Refuse);
    let grid = session("preset: azure-event-grid");
    let expiry = Duration::from_secs(8 * 3_600);
    assert_eq!(grid.kind, SessionKind::Persistent { expiry });
    assert_eq!(grid.retain_unavailable, RetainUnavailable::Strip);
}

#[test]
fn aws_iot_gets_its_alpn_protocol_only_on_port_443() {
    let authority = CertificateAuthority::new();
    let client = authority.client("d");
    let (certificate, key) = (client.certificate.display(), client.key.display());
    let alpn = |url: &str| {
        let tls = format!("tls: {{ certificate_file: {certificate}, key_file: {key} }}");
        let session = session(&format!("preset: aws-iot, url: \"{url}\", {tls}"));
        session.brokers.first.tls.unwrap().alpn
    };
    assert_eq!(alpn("mqtts://h:443"), ["x-amzn-mqtt-ca"]);
    assert_eq!(alpn("mqtts://h"), [""; 0]);
    assert!(!alpn("wss://h/mqtt").contains(&"x-amzn-mqtt-ca".to_owned()));
}

#[test]
fn a_preset_alone_causes_no_warning() {
    for (preset, topic) in [
        ("aws-iot", "{topic}"),
        ("azure-iot-hub", EVENTS),
        ("thingsboard", "v1/devices/me/telemetry"),
    ] {
        let (config, report) = validate(&text(&format!("preset: {preset}"), &[COMMANDS], topic));
        let shown = report.render(ColorMode::Plain);
        assert!(config.is_some() && !report.has_warnings(), "{shown}");
    }
}

#[test]
fn event_grid_gets_a_warning_as_a_source_until_the_file_accepts_the_loss() {
    let both_ways = |more: &str| text(&format!("preset: azure-event-grid, {more}"), &["a"], "t");
    let destination = both_ways("").split_once("  down:").unwrap().0.to_owned();
    for (text, warns) in [
        (both_ways(""), true),
        (both_ways("session_expiry: 1h"), false),
        (both_ways("session_mode: ephemeral"), false),
        (destination, false),
    ] {
        let (config, report) = validate(&text);
        let shown = report.render(ColorMode::Plain);
        assert!(config.is_some(), "{shown}");
        assert_eq!(shown.contains("during a restart"), warns, "{text}{shown}");
    }
}

#[test]
fn what_the_limits_or_the_service_do_not_allow_is_reported() {
    let hub = |more: &str| {
        text(
            &format!("preset: azure-iot-hub, {more}"),
            &[COMMANDS],
            EVENTS,
        )
    };
    let with = |fields: &str| text(fields, &["a", "b", "c"], "t");
    let errors = [
        (with("limits: { max_filters: 2 }"), "have 3 topic filters"),
        (with("limits: { bandwidth: 100/s }"), "like 512 KiB/s"),
        (with("limits: { max_qos: 3 }"), "out of range"),
        (
            with("preset: azure-iot-hub"),
            "only the topic filters of the device",
        ),
        (
            with("preset: thingsboard, publisher_client_id: p"),
            "one connection for each device",
        ),
        (hub("protocol: 5"), "only MQTT 3.1.1"),
        (hub("client_id_suffix: nonce"), "only the id of the device"),
        (hub("status: { topic: s }"), "only on the telemetry topic"),
    ];
    let warnings = [
        (with("preset: aws-iot, keep_alive: 10s"), "from 30s to 20m"),
        (
            with("preset: aws-iot, max_in_flight: 101"),
            "allows 100 unanswered",
        ),
        (
            with("preset: azure-event-grid, url: mqtt://h"),
            "only connections with TLS",
        ),
        (
            text("preset: azure-iot-hub", &[COMMANDS], "{topic}"),
            "topics that azure-iot-hub does not have",
        ),
    ];
    for (cases, is_usable) in [(&errors[..], false), (&warnings[..], true)] {
        for (text, expected) in cases {
            let (config, report) = validate(text);
            let shown = report.render(ColorMode::Plain);
            assert!(shown.contains(expected), "{expected}: {shown}");
            assert_eq!(config.is_some(), is_usable, "{shown}");
        }
    }
    good(&with("limits: { max_filters: 3 }"));
}

#[test]
fn several_connections_are_refused_where_they_cannot_work() {
    let both_ways = |fields: &str| text(&format!("connections: 3, {fields}"), &["a"], "t");
    let with = |fields: &str| {
        both_ways(fields)
            .split_once("  down:")
            .unwrap()
            .0
            .to_owned()
    };
    for (text, expected) in [
        (both_ways(""), "can only publish"),
        (
            with("preset: thingsboard"),
            "one connection for each device",
        ),
        (with("url: [mqtts://h, mqtts://i]"), "different brokers"),
        (
            with("protocol: 3.1.1").replace("topic:", "qos: 2, topic:"),
            "set `qos: 1`",
        ),
        (
            with("url: mqtt://localhost").replace("client_id: a", "client_id: d-c3"),
            "with the client id `d-c3`",
        ),
    ] {
        let (config, report) = validate(&text);
        let shown = report.render(ColorMode::Plain);
        assert!(
            config.is_none() && shown.contains(expected),
            "{expected}: {shown}"
        );
    }
    let (config, report) = validate(&with("protocol: 3.1.1").replace("topic:", "qos: 1, topic:"));
    assert!(config.is_some() && report.render(ColorMode::Plain).contains("`%c`"));
    let config = good(&with("preset: aws-iot"));
    assert_eq!(config.routes[0].bindings[0].max_in_flight.get(), 3_300);
}
