//! Settings of a queue that cannot do what their user expects.

use super::*;

/// What `check` says about a route from the session `from` to the session `to`, and whether it is valid.
fn checked(from: &str, to: &str, route: &str, binding: &str) -> (bool, String) {
    let (config, report) = validate(&format!(
        r"bridge: {{ id: b }}
data_dir: d
sessions:
  from: {{ url: mqtt://a, client_id: a, {from} }}
  to: {{ url: mqtt://b, client_id: b, {to} }}
routes:
  r: {{ {route}, bindings: {{ out: {{ session: to, {binding} }} }} }}
"
    ));
    (config.is_some(), report.render(ColorMode::Plain))
}

const COMMANDS: &str = "from: { session: from, topics: ['commands/#'] }";

#[test]
fn max_age_gets_a_warning_if_a_message_can_wait_longer_at_its_source() {
    let filtered = format!("{COMMANDS}, steps: [filter: '$received < .valid_until']");
    for (source, route, warns) in [
        ("", COMMANDS, true),
        ("session_expiry: 6s", COMMANDS, true),
        ("session_expiry: 5s", COMMANDS, false),
        ("session_mode: ephemeral", COMMANDS, false),
        ("", &filtered, false),
    ] {
        let (is_valid, text) = checked(source, "", route, "queue: { max_age: 5s }");
        assert!(is_valid, "{text}");
        assert_eq!(
            text.contains("Message Expiry Interval"),
            warns,
            "{source} {route}: {text}"
        );
    }
}

#[test]
fn keep_newest_is_refused_where_an_old_message_could_arrive_last() {
    let binding = "queue: { keep: newest }, catch_up: { order: live_first }";
    let (is_valid, text) = checked("", "", COMMANDS, binding);
    assert!(
        !is_valid && text.contains("remove `catch_up.order`"),
        "{text}"
    );
    assert!(checked("", "", COMMANDS, "queue: { keep: newest }").0);
}

#[test]
fn sparkplug_on_several_connections_gets_a_warning_unless_it_is_decoded() {
    let sparkplug = "from: { session: from, topics: ['plant/spBv1.0/#'] }";
    let decoded = format!("{sparkplug}, steps: [decode: {{ format: sparkplug }}]");
    for (destination, route, warns) in [
        ("connections: 2", sparkplug, true),
        ("", sparkplug, false),
        ("connections: 2", COMMANDS, false),
        ("connections: 2", &decoded, false),
    ] {
        let (is_valid, text) = checked("", destination, route, "");
        assert!(is_valid, "{text}");
        assert_eq!(
            text.contains("Sparkplug needs the order"),
            warns,
            "{route}: {text}"
        );
    }
}

#[test]
#[cfg(all(feature = "amqp", feature = "redis"))]
fn max_age_gets_a_warning_at_a_source_with_a_queue_or_a_stream() {
    for url in ["redis://a", "amqp://a"] {
        let (_, report) = validate(&format!(
            "bridge: {{ id: b }}
data_dir: d
sessions: {{ from: {{ url: '{url}' }}, to: {{ url: mqtt://b, client_id: b }} }}
routes:
  r: {{ from: {{ session: from, topics: [t] }}, bindings: {{ out: {{ session: to, queue: {{ max_age: 5s }} }} }} }}
"
        ));
        let text = report.render(ColorMode::Plain);
        assert!(text.contains("does not count the time"), "{url}: {text}");
    }
}

#[test]
#[cfg(feature = "redis")]
fn a_binding_from_or_to_a_session_without_acknowledgements_promises_at_most_once() {
    let config = good(
        "bridge: { id: b }
data_dir: d
sessions:
  mqtt: { url: mqtt://a, client_id: a }
  channels: { url: 'redis+pubsub://r' }
  streams: { url: 'redis://r' }
  events: { url: 'bridge://events' }
routes:
  a: { from: { session: mqtt, topics: [a] }, bindings: { out: { session: channels } } }
  b: { from: { session: mqtt, topics: [b], qos: 2 }, bindings: { out: { session: channels } } }
  c: { from: { session: channels, topics: [c] }, bindings: { out: { session: mqtt } } }
  d: { from: { session: events, topics: ['conditions/#'] }, bindings: { out: { session: mqtt } } }
  e: { from: { session: mqtt, topics: [e] }, bindings: { out: { session: streams } } }
",
    );
    let promises = crate::Promise::of_all(&config).map(|(key, it)| format!("{key}: {it}"));
    assert_eq!(
        promises.collect::<Vec<_>>(),
        [
            "a/out: at most once",
            "b/out: at most once, because the session `channels` has no acknowledgements",
            "c/out: at most once",
            "d/out: at most once",
            "e/out: at least once",
        ]
    );
}

#[test]
fn on_change_without_a_heartbeat_is_refused_in_a_group() {
    for (filter, fields, is_refused) in [
        ("$share/g/t", "", true),
        ("$share/g/t", "heartbeat: 1m", false),
        ("t", "", false),
    ] {
        let route = format!("from: {{ session: from, topics: ['{filter}'] }}");
        let steps = format!("steps: [on_change: {{ {fields} }}]");
        let (_, text) = checked("", "", &route, &steps);
        assert_eq!(text.contains("error: "), is_refused, "{text}");
        assert_eq!(
            text.contains("take a change for a repeat"),
            is_refused,
            "{filter} {fields}: {text}"
        );
    }
}

#[test]
fn a_sample_without_durable_state_is_refused_behind_an_on_change_without_a_heartbeat() {
    let (sample, on_change) = ("sample: { every: 1s }", "on_change: {}");
    let qos_2 = "from: { session: from, topics: [t], qos: 2 }";
    for (from, first, second, is_refused) in [
        (qos_2, on_change, sample, true),
        (qos_2, "on_change: { heartbeat: 1m }", sample, false),
        (qos_2, sample, on_change, false),
        (COMMANDS, on_change, sample, false),
        (COMMANDS, sample, sample, false),
    ] {
        for (of_route, of_binding) in [
            (format!("[{first}, {second}]"), String::new()),
            (format!("[{first}]"), format!("steps: [{second}]")),
        ] {
            let route = format!("{from}, steps: {of_route}");
            let (_, text) = checked("", "", &route, &of_binding);
            assert_eq!(text.contains("error: "), is_refused, "{text}");
            assert_eq!(
                text.contains("`sample` can drop"),
                is_refused,
                "{route} {of_binding}: {text}"
            );
        }
    }
}

#[test]
fn i43_only_the_budgets_and_the_declared_limits_apply() {
    const GIB: u64 = 1 << 30;
    let shared = "store: { postgres: { url: 'postgres://u@db/x' } }";
    let mut cases = vec![
        ("", "", [u64::MAX; 3]),
        ("", "queue: { max_bytes: 1 GiB }", [GIB, u64::MAX, u64::MAX]),
    ];
    if cfg!(feature = "postgres") {
        cases.extend([
            (shared, "", [GIB; 3]),
            (shared, "queue: { max_bytes: 1 KiB }", [1_024, GIB, GIB]),
            (shared, "queue: { max_bytes: 8 GiB }", [8 * GIB; 3]),
        ]);
    }
    for (store, fields, expected) in cases {
        let config = good(&format!(
            r"bridge: {{ id: b }}
data_dir: d
{store}
sessions:
  from: {{ url: mqtt://a, client_id: a, session_mode: {mode} }}
  to: {{ url: mqtt://b, client_id: b, session_mode: {mode} }}
routes:
  r: {{ {COMMANDS}, bindings: {{ out: {{ session: to, {fields} }} }} }}
",
            mode = if store.is_empty() {
                "persistent"
            } else {
                "exclusive"
            },
        ));
        let it = &config.routes[0].bindings[0];
        let bytes = [
            it.queue.max_bytes,
            it.deferral.max_bytes,
            it.dead_letters.max_bytes,
        ];
        assert_eq!(bytes, expected, "{store} {fields}");
        let entries = [
            it.queue.max_entries,
            it.deferral.max_entries,
            it.dead_letters.max_entries,
        ];
        assert_eq!(entries, [u64::MAX; 3]);
    }
}
