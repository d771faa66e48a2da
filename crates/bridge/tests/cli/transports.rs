//! The configuration of all transports: samples, schema and errors.

use std::process::Command;

use bridge_config::Schema;
use bridge_service::PostgresTransport;
use bridge_transport_kit::{Transport, TransportProvider as _};

use crate::deployment::{schema, yaml};

const PROGRAM: &str = env!("CARGO_BIN_EXE_mqtt-bridge");
const SCHEMA: &str = include_str!("../../../../spec/configuration.json");

fn check(text: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("bridge.yaml"), text).unwrap();
    let output = Command::new(PROGRAM)
        .args(["check", "bridge.yaml"])
        .current_dir(&folder)
        .output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

#[test]
fn the_schema_is_published_as_it_is() {
    let output = Command::new(PROGRAM).arg("schema").output().unwrap();
    assert!(
        output.stdout == SCHEMA.as_bytes(),
        "spec/configuration.json is out of date: run `cargo xtask spec`"
    );
}

/// The fields that only this transport has.
fn own_fields<T: Transport>(_: &T) -> Schema {
    Schema::of::<T::Options>().and(&Schema::of::<T::Binding>())
}

#[test]
fn every_sample_is_good_matches_the_schema_and_shows_every_field() {
    for (text, fields) in [
        (
            include_str!("../../../../config/http.yaml"),
            own_fields(&bridge_service::Http),
        ),
        (
            include_str!("../../../../config/kafka.yaml"),
            own_fields(&bridge_service::Kafka),
        ),
        (
            include_str!("../../../../config/postgres.yaml"),
            PostgresTransport
                .session_schema()
                .and(&PostgresTransport.binding_schema()),
        ),
        (
            include_str!("../../../../config/redis.yaml"),
            own_fields(&bridge_service::Redis),
        ),
        (
            include_str!("../../../../config/rabbitmq.yaml"),
            own_fields(&bridge_service::Amqp),
        ),
        (
            include_str!("../../../../config/nats.yaml"),
            own_fields(&bridge_service::Nats),
        ),
    ] {
        assert!(check(text).starts_with("ok: "), "{}", check(text));
        schema::against(SCHEMA, "", &yaml::document(text)).unwrap();
        schema::against(
            SCHEMA,
            "",
            &yaml::document(&text.replace(", client_id: ", ", x-client-id: ")),
        )
        .unwrap_err();
        for field in fields.fields() {
            assert!(text.contains(field), "{field}");
        }
    }
}

#[test]
fn i43_a_source_with_only_a_signature_is_refused_if_requests_cross_a_network_without_tls() {
    for (host, more, is_refused) in [
        ("0.0.0.0", "", true),
        ("0.0.0.0", "allow_plaintext_credentials: true", false),
        ("127.0.0.1", "", false),
    ] {
        let report = check(&format!(
            "bridge: {{ id: b }}
data_dir: data
sessions:
  m: {{ url: 'mqtt://localhost', client_id: m }}
  h: {{ url: 'http://{host}:8088', signature: {{ secret: s }}, {more} }}
routes:
  r: {{ from: {{ session: h, topics: [a] }}, bindings: {{ m: {{ session: m }} }} }}
"
        ));
        assert_eq!(report.contains("ok: "), !is_refused, "{report}");
        assert_eq!(report.contains("can send it again"), is_refused, "{report}");
    }
}

#[test]
fn i25_each_mistake_has_its_place_and_its_remedy() {
    let report = check(
        r#"bridge: { id: b }
data_dir: data
sessions:
  m: { url: "mqtt://localhost", client_id: m }
  h: { url: "http://example.com/hook/hunter2", token: hunter2, username: me, client_id: h }
  in: { url: "https://0.0.0.0:8443" }
  k: { url: "kafka://k/t", properties: { acks: "0", linger: hunter2 } }
  r: { url: "redis://localhost/first" }
  u: { url: ["redis://:hunter2@r", "redis://s"] }
routes:
  out:
    from: { session: m, topics: ["s/#"] }
    bindings:
      a: { session: h, path: "x?y=1", method: GET, retain: always }
      b: { session: k, topic: "{topic}" }
      c: { session: k, topic: t, partition: first, key: "{no}" }
  in:
    from: { session: in, topics: [a], qos: 2 }
    bindings: { a: { session: u, headers: { x: "{topic[5]}" } } }
  circle:
    from: { session: r, topics: [a, "b/#"] }
    bindings: { a: { session: r } }
"#,
    );
    assert!(!report.contains("hunter2"), "{report}");
    insta::assert_snapshot!(report);
}

#[test]
fn i25_each_mistake_with_rabbitmq_nats_objects_and_channels_has_its_place_and_its_remedy() {
    let report = check(
        r#"bridge: { id: b }
data_dir: data
sessions:
  m: { url: "mqtt://localhost", client_id: m }
  a: { url: "amqp://localhost/a/b?heartbeat=5" }
  j: { url: "nats://localhost", username: me, token: hunter2, tls_first: true }
  s: { url: "s3://localhost:9000/bucket", access_key_id: me, endpoint: "localhost:9000" }
  f: { url: "file://telemetry" }
  p: { url: "redis+pubsub://localhost/1", separator: ":" }
routes:
  out:
    from: { session: m, topics: ["s/#"] }
    bindings:
      a: { session: j, subject: "a b" }
      b: { session: f, path: "{received|strftime('%')}" }
      d: { session: p, headers: { a: b } }
      c: { session: s, batch: { linger: 2h } }
  a: { from: { session: a, topics: ["q/#"] }, bindings: { m: { session: m } } }
  j: { from: { session: j, topics: ["x.>", "y/#"] }, bindings: { m: { session: m } } }
  o: { from: { session: j, topics: [y/1] }, bindings: { m: { session: m } } }
  p: { from: { session: p, topics: ["z:*", "z:a"] }, bindings: { m: { session: m } } }
  f: { from: { session: f, topics: [a] }, bindings: { m: { session: m } } }
"#,
    );
    assert!(!report.contains("hunter2"), "{report}");
    insta::assert_snapshot!(report);
}

#[test]
fn a_loop_is_reported_only_where_a_message_comes_back() {
    for (from, to, binding, is_loop) in [
        ("amqp://localhost", "amqp://localhost", "exchange: ''", true),
        (
            "amqp://localhost",
            "amqp://localhost/%2F",
            "exchange: ''",
            true,
        ),
        (
            "amqp://localhost",
            "amqp://localhost",
            "exchange: audit",
            false,
        ),
        (
            "amqp://localhost/a",
            "amqp://localhost/b",
            "exchange: ''",
            false,
        ),
        ("redis://localhost/0", "redis://localhost", "", true),
        ("redis://localhost/1", "redis://localhost/2", "", false),
        (
            "redis+pubsub://localhost",
            "redis+pubsub://localhost",
            "",
            true,
        ),
        ("redis+pubsub://localhost", "redis://localhost", "", false),
    ] {
        let target = if to.starts_with("amqp") {
            "routing_key: '{topic}',"
        } else {
            ""
        };
        let report = check(&format!(
            "bridge: {{ id: b }}\ndata_dir: data\nsessions: {{ from: {{ url: '{from}' }}, to: {{ url: '{to}' }} }}\n\
             routes: {{ r: {{ from: {{ session: from, topics: [orders] }}, bindings: {{ b: {{ session: to, {target} {binding} }} }} }} }}\n"
        ));
        let expected = if is_loop { "in a loop" } else { "ok: " };
        assert!(report.contains(expected), "{from} {to} {binding}: {report}");
    }
}
