//! The rules for `batch` on an MQTT binding, and for `from.unpack`.

use super::*;

/// The errors and warnings about these routes between the brokers `a` and `b`.
fn report(routes: &str) -> String {
    let sessions = "{ a: { url: mqtt://a, client_id: x }, b: { url: mqtt://b, client_id: x } }";
    let text = format!("bridge: {{ id: x }}\ndata_dir: d\nsessions: {sessions}\nroutes:\n{routes}");
    validate(&text).1.render(ColorMode::Plain)
}

#[test]
fn the_checks_follow_the_topic_of_a_bundle_and_the_topics_inside() {
    let route = |name: &str, from: &str, binding: &str| {
        format!("  {name}: {{ from: {{ {from} }}, bindings: {{ out: {{ {binding} }} }} }}\n")
    };
    let pack = |fields| route("up", "session: a, topics: [s/#]", fields);
    let unpack = |filter, fields| {
        let from = format!("session: b, topics: [bundles/up], unpack: ['{filter}']");
        route("open", &from, fields)
    };
    let down = route("down", "session: b, topics: [s/#]", "session: a");
    let both = |route: String| route.replace("from:", "direction: both, from:");
    let batch = "session: b, batch: {}";
    for (routes, expected) in [
        (
            pack(batch) + &unpack("s/#", "session: b, strip_prefix: s/, add_prefix: t/"),
            None,
        ),
        (
            unpack("s/#", "session: a, strip_prefix: bundles/"),
            Some("do not begin with"),
        ),
        (unpack("#", "session: b"), Some("would go round in a loop")),
        (
            pack(batch) + &down,
            Some("if a bridge unpacks these bundles"),
        ),
        (
            pack("session: a, batch: { topic: s/all }"),
            Some("would go round in a loop"),
        ),
        (
            pack("session: b, batch: { topic: 'b/{topic}' }"),
            Some("cannot have placeholders"),
        ),
        (
            pack("session: b, batch: { topic: b/# }"),
            Some("this is not a topic"),
        ),
        (
            unpack("$share/g/s", "session: a"),
            Some("cannot contain a shared"),
        ),
        (both(pack(batch)), Some("cannot be used with `batch`")),
        (
            both(unpack("s/#", "session: a")),
            Some("cannot be used with `from.unpack`"),
        ),
    ] {
        let report = report(&routes);
        match expected {
            Some(words) => assert!(report.contains(words), "{routes}{report}"),
            None => assert!(!report.contains("-->"), "{routes}{report}"),
        }
    }
}

#[test]
fn bundles_on_mqtt_3_1_1_get_a_warning_without_a_declared_size_limit() {
    for (session, binding, warns) in [
        ("protocol: 3.1.1", "batch: {}", true),
        (
            "protocol: 3.1.1, limits: { max_message_size: 4 MiB }",
            "batch: {}",
            false,
        ),
        ("protocol: 3.1.1, preset: aws-iot", "batch: {}", false),
        ("protocol: 3.1.1", "", false),
        ("", "batch: {}", false),
    ] {
        let (config, report) = validate(&format!(
            "bridge: {{ id: x }}
data_dir: d
sessions:
  a: {{ url: mqtt://a, client_id: x }}
  b: {{ url: mqtts://b, client_id: x, {session} }}
routes:
  r: {{ from: {{ session: a, topics: [t] }}, bindings: {{ out: {{ session: b, {binding} }} }} }}
"
        ));
        let text = report.render(ColorMode::Plain);
        assert!(config.is_some(), "{text}");
        assert_eq!(
            text.contains("drops a bundle"),
            warns,
            "{session} {binding}: {text}"
        );
    }
}
