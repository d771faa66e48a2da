//! Errors in routes: topic filters, templates, prefixes, loops, and fields without an effect.

use super::{GOOD, after, check, refused, with};

#[test]
fn filters() {
    let topics = |topics: &str| with(r#"["sensors/#"]"#, topics);
    let cases = [
        ("no filter", topics("[]")),
        ("an empty filter", topics(r#"[""]"#)),
        ("# in the middle", topics(r#"["sensors/#/x"]"#)),
        ("# in a level", topics(r#"["sensors/x#"]"#)),
        ("+ in a level", topics(r#"["sensors+/x"]"#)),
        (
            "a share group without a filter",
            topics(r#"["$share/group"]"#),
        ),
        (
            "a share group without a name",
            topics(r#"["$share//sensors/#"]"#),
        ),
        (
            "a wildcard in a share group",
            topics(r#"["$share/+/sensors"]"#),
        ),
        ("a zero byte", topics(r#"["a\0b"]"#)),
        (
            "a filter that is too long",
            topics(&format!("[\"{}\"]", "x/".repeat(40_000))),
        ),
        ("the second of three", topics(r#"["a", "b/#/c", "d"]"#)),
    ];
    insta::assert_snapshot!("filters", refused(cases));
}

#[test]
fn no_local_is_reported_where_it_is_forbidden_or_has_no_effect() {
    let asked = |more: &str| {
        after("    url: mqtt://localhost:1883", more)
            .replace("session: plant\n", "session: plant\n      no_local: true\n")
    };
    let status = "    status: { topic: bridges/7 }";
    let cases = [
        (
            "on a shared subscription",
            asked(status).replace("sensors/#", "$share/g/sensors/#"),
        ),
        (
            "on MQTT 3.1.1",
            asked(&format!("    protocol: 3.1.1\n{status}")),
        ),
        (
            "where another client id publishes",
            asked("    publisher_client_id: writer").replace("session: cloud", "session: plant"),
        ),
        ("where nothing is published", asked("    keep_alive: 30s")),
        (
            "not a flag",
            asked(status).replace("no_local: true", "no_local: 1"),
        ),
    ];
    insta::assert_snapshot!("no_local", refused(cases));
    let (said, satisfied) = check(asked(status).as_bytes());
    assert!(
        satisfied,
        "the status of a session that is only read from: {said}"
    );
}

#[test]
fn templates() {
    let topic = |topic: &str| with(r#""plants/7/{topic}""#, topic);
    let cases = [
        ("an empty template", topic(r#""""#)),
        ("an unknown placeholder", topic(r#""plants/{topik}""#)),
        ("a placeholder without an end", topic(r#""plants/{topic""#)),
        ("a brace without a beginning", topic(r#""plants/topic}""#)),
        ("a level of letters", topic(r#""plants/{topic[last]}""#)),
        ("an empty range", topic(r#""{topic[2..1]}""#)),
        ("a wildcard", topic(r#""plants/+/{topic}""#)),
        ("in a block text", topic("|-\n          plants/#")),
        (
            "a level that no topic has",
            topic(r#""x/{topic[2]}""#).replace("sensors/#", "sensors/+"),
        ),
        (
            "nothing left of the topic",
            topic(r#""{topic[1..]}""#).replace("sensors/#", "sensors"),
        ),
    ];
    insta::assert_snapshot!("templates", refused(cases));
}

#[test]
fn prefixes() {
    let prefix = |fields: &str| with(r#"topic: "plants/7/{topic}""#, fields);
    let cases = [
        (
            "beside a template",
            after("        session: cloud", "        strip_prefix: sensors/"),
        ),
        ("half a level to strip", prefix("strip_prefix: sensors")),
        ("half a level to add", prefix("add_prefix: plants")),
        ("a wildcard", prefix("add_prefix: \"plants/+/\"")),
        ("a wildcard to strip", prefix("strip_prefix: \"sensors/#\"")),
        (
            "not at the front of the filter",
            prefix("strip_prefix: plants/"),
        ),
        (
            "a lone #",
            prefix("strip_prefix: sensors/").replace("sensors/#", "#"),
        ),
        ("a lone slash", prefix("strip_prefix: /")),
        (
            "a filter equal to the prefix",
            prefix("strip_prefix: sensors/").replace("sensors/#", "sensors/"),
        ),
    ];
    insta::assert_snapshot!("prefixes", refused(cases));
    for (fields, filter) in [
        ("strip_prefix: \"\"", "sensors/#"),
        ("add_prefix: \"\"", "sensors/#"),
        ("strip_prefix: sensors/", "sensors/#"),
        ("strip_prefix: sensors/", "$share/group/sensors/#"),
        ("strip_prefix: /", "/#"),
        ("strip_prefix: //", "//#"),
        ("add_prefix: /", "sensors/#"),
        ("add_prefix: //", "#"),
        ("add_prefix: \"{topic}/\"", "#"),
        (
            "{ }\n        strip_prefix: sensors/1/\n        add_prefix: x/",
            "sensors/1/#",
        ),
    ] {
        let text = prefix(fields.trim_start_matches("{ }\n        ")).replace("sensors/#", filter);
        let (said, satisfied) = check(text.as_bytes());
        assert!(satisfied, "{fields}:\n{said}");
    }
}

/// The valid configuration with an additional route in the other direction.
fn back(filter: &str, topic: &str) -> String {
    format!(
        "{GOOD}  back:\n    from: {{ session: cloud, topics: [\"{filter}\"] }}\n    bindings: {{ plant: {{ session: plant, topic: \"{topic}\" }} }}\n"
    )
}

/// A session at a third broker, to put before the routes.
const THIRD: &str = "  third: { url: \"mqtt://localhost:1885\", client_id: third }\nroutes:";

/// Sessions `a`, `b` and `c` at three brokers, with more fields for the first two, and routes.
fn sites([a, b]: [&str; 2], routes: &[&str]) -> String {
    let routes: Vec<_> = routes.iter().map(|route| format!("  {route}\n")).collect();
    let c = match routes.concat() {
        all if all.contains("session: c") => {
            "  c: { url: \"mqtt://localhost:1885\", client_id: c }\n"
        }
        _ => "",
    };
    format!(
        "bridge: {{ id: x }}\ndata_dir: data\nsessions:\n  \
         a: {{ url: \"mqtt://localhost:1883\", client_id: a, {a} }}\n  \
         b: {{ url: \"mqtt://localhost:1884\", client_id: b, {b} }}\n{c}routes:\n{}",
        routes.concat()
    )
}

const XYZ: &str = "xyz: { direction: both, from: { session: a, topics: [xyz/#] }, bindings: { b: { session: b } } }";
const ARCHIVE: &str =
    "archive: { from: { session: b, topics: [\"#\"] }, bindings: { c: { session: c } } }";

#[test]
fn invalid_two_way_routes_are_refused() {
    let xyz = |from: &str, to: &str| sites(["", ""], &[&XYZ.replace(from, to)]);
    let second = "publisher_client_id: second";
    let forward = XYZ.replace("direction: both, ", "");
    let cases = [
        (
            "a template",
            xyz("session: b", "session: b, topic: \"p/{topic}\""),
        ),
        (
            "two bindings",
            xyz("bindings: {", "bindings: { c: { session: c },"),
        ),
        (
            "one session",
            xyz("session: b", "session: a, add_prefix: p/"),
        ),
        ("a long name", xyz("xyz:", &format!("{}:", "x".repeat(60)))),
        (
            "the name of the way back",
            sites(["", ""], &[XYZ, &forward.replace("xyz:", "xyz-back:")]),
        ),
        ("two connections on both sides", sites([second; 2], &[XYZ])),
        ("replicas", sites(["client_id_suffix: nonce"; 2], &[XYZ])),
        (
            "a route that would miss messages",
            sites(["", ""], &[XYZ, ARCHIVE]),
        ),
    ];
    insta::assert_snapshot!("both_directions", refused(cases));
    let http = sites(["", ""], &[XYZ]).replace(
        "mqtt://localhost:1884\", client_id: b",
        "http://localhost/\"",
    );
    let chain = sites(
        ["", "protocol: 3.1.1, bridge_bit: true"],
        &[&forward, ARCHIVE],
    );
    for (text, words) in [
        (
            http,
            if cfg!(feature = "http") {
                "needs MQTT on both sides"
            } else {
                "built without"
            },
        ),
        (
            chain,
            "archive/c would miss the messages that xyz/b publishes",
        ),
        (
            xyz("xyz/#", "$share/g/xyz/#"),
            "a shared subscription cannot have No Local",
        ),
    ] {
        let (said, satisfied) = check(text.as_bytes());
        assert!(!satisfied && said.contains(words), "{said}");
    }
}

#[test]
fn an_echo_from_one_broker_is_a_warning_and_so_is_an_overlap_on_mqtt_3_1_1() {
    let overlapping = XYZ.replace("xyz/#", "s/line1/#, s/+/alarm");
    for (fields, route, words) in [
        (
            "publisher_client_id: second",
            XYZ,
            "remove `publisher_client_id`",
        ),
        (
            "protocol: 3.1.1, bridge_bit: false",
            XYZ,
            "appear again at `a`",
        ),
        (
            "client_id_suffix: nonce, session_mode: ephemeral",
            XYZ,
            "each replica receives",
        ),
        (
            "protocol: 3.1.1",
            &overlapping,
            "both match `s/line1/alarm`",
        ),
    ] {
        let (said, satisfied) = check(sites(["", fields], &[route]).as_bytes());
        assert!(satisfied && said.contains(words), "{said}");
    }
}

#[test]
fn ordered_by_is_refused_where_it_cannot_work() {
    let ordered = XYZ.replace("both,", "both, ordered_by: b,");
    let with = |from: &str, to: &str| sites(["", ""], &[&ordered.replace(from, to)]);
    let opposed = ordered.replace("xyz:", "other:").replace("by: b", "by: a");
    for (text, words) in [
        (with("direction: both,", ""), "only one direction"),
        (
            with("session: b", "session: c"),
            "does not use the session `b`",
        ),
        (with("by: b", "by: nobody"), "nobody"),
        (
            with("session: b", "session: b, retain: never"),
            "changes the retain flag",
        ),
        (with("session: b", "session: b, qos: 0"), "can lose values"),
        (with("session: b", "session: b, max_hops: 1"), "second hop"),
        (sites(["", "protocol: 3.1.1"], &[&ordered]), "cannot mark"),
        (
            sites(["publisher_client_id: p", ""], &[&ordered]),
            "here: the session publishes",
        ),
        (
            sites(["", "client_id_suffix: nonce"], &[&ordered]),
            "here: with `client_id_suffix`",
        ),
        (
            sites(["", ""], &[&ordered, &opposed]),
            "lets the other broker order",
        ),
    ] {
        let (said, satisfied) = check(text.as_bytes());
        assert!(!satisfied && said.contains(words), "{words}: {said}");
    }
}

#[test]
fn two_way_routes_that_need_no_warning() {
    let meant = ARCHIVE.replace("topics:", "no_local: true, topics:");
    let mesh = [("a", "b", "c"), ("b", "c", "a"), ("c", "a", "b")].map(|(from, x, y)| {
        format!("{from}: {{ from: {{ session: {from}, topics: [\"#\"] }}, bindings: {{ x: {{ session: {x} }}, y: {{ session: {y} }} }} }}")
    });
    let second_session = sites(
        ["", ""],
        &[XYZ, &ARCHIVE.replace("session: b", "session: b2")],
    )
    .replace(
        "routes:",
        "  b2: { url: \"mqtt://localhost:1884\", client_id: b2 }\nroutes:",
    );
    for text in [
        sites(["", ""], &[XYZ]),
        sites(["", ""], &[XYZ, &meant]),
        sites(["", ""], &mesh.each_ref().map(String::as_str)),
        second_session,
    ] {
        let (said, satisfied) = check(text.as_bytes());
        assert!(satisfied && !said.contains("warning"), "{text}{said}");
    }
}

#[test]
fn loops() {
    let both = back("#", "{topic}")
        .replace("sensors/#", "#")
        .replace("plants/7/{topic}", "{topic}");
    let own =
        |topic: &str| with("session: cloud", "session: plant").replace("plants/7/{topic}", topic);
    let cases = [
        (
            "the same broker by another name",
            both.replace("session: cloud, topics", "session: alias, topics")
                .replace(
                    "routes:",
                    "  alias: { url: \"mqtt://127.0.0.1:1884\", client_id: alias }\nroutes:",
                ),
        ),
        ("into its own filter", own("sensors/again/{topic}")),
        ("onto its own topic", own("{topic}")),
        (
            "a ring of three brokers",
            both.replace("{ plant: { session: plant,", "{ third: { session: third,")
                .replace("routes:", THIRD)
                + "  on: { from: { session: third, topics: [\"#\"] }, bindings: { plant: { session: plant } } }\n",
        ),
    ];
    insta::assert_snapshot!("loops", refused(cases));
    for (name, text) in [
        // No Local ends these.
        ("# in both directions", both.clone()),
        (
            "a prefix taken off again",
            back("plants/7/#", "{topic[2..]}"),
        ),
        ("prefixes that would grow", back("#", "sensors/{topic}")),
        ("apart by topics", back("commands/#", "{topic}")),
        ("apart by a prefix", back("commands/#", "sensors/{topic}")),
        ("to another topic of the same broker", own("copies/{topic}")),
        (
            "there and back once",
            back("plants/7/#", "from-cloud/{topic}"),
        ),
        // The route takes the message with the new prefix once more, and then no longer.
        (
            "twice through one route",
            back("a/#", "b/{topic}")
                .replace(r#"["sensors/#"]"#, r#"["a/#", "b/#"]"#)
                .replace("plants/7/{topic}", "{topic}"),
        ),
        // `#` does not match topics that begin with `$`.
        ("$SYS", back("#", "{topic}").replace("sensors/#", "$SYS/#")),
    ] {
        let (said, satisfied) = check(text.as_bytes());
        assert!(satisfied, "{name}:\n{said}");
    }
}

#[test]
fn fields_that_do_nothing() {
    let cases = [
        (
            "dead letters without end",
            GOOD.replace(
                "        session: cloud",
                "        session: cloud\n        dead_letters: { max_entries: 0, on_full: drop }",
            ),
        ),
        (
            "a listener without a port",
            format!("{GOOD}monitor: {{ listen: 127.0.0.1 }}\n"),
        ),
        (
            "a listener by name",
            format!("{GOOD}monitor: {{ listen: \"localhost:9090\" }}\n"),
        ),
        (
            "a listener on a port alone",
            format!("{GOOD}monitor: {{ listen: \":9090\" }}\n"),
        ),
    ];
    insta::assert_snapshot!("effects", refused(cases));
}

#[test]
fn a_save_interval_that_no_route_can_use_gets_a_warning() {
    let one_way = after("    client_id: plant-7-up", "    save_interval: 1m");
    let two_way = one_way
        .replace("    from:", "    direction: both\n    from:")
        .replace("topic: \"plants/7/{topic}\"", "add_prefix: plants/7/");
    for (text, is_warned) in [(one_way, false), (two_way, true)] {
        let (said, satisfied) = check(text.as_bytes());
        assert!(satisfied, "{said}");
        let has_warning = said.contains("`save_interval` repairs only one-way routes");
        assert_eq!(has_warning, is_warned, "{said}");
    }
}
