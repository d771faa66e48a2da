mod bundles;
mod identity;
mod limits;
mod queueing;
mod reach;
mod schema;
mod store;
mod strange;

use std::path::Path;

use bridge_core::quantity::{parse_duration, parse_size};
use bridge_core::{QoS, Topic};
use bridge_dlq_admin::{Token, TokenOrigin};
use bridge_runtime::{
    DeadLetterBounds, DeferralSpec, DeliveryMode, OnDeadLettersFull, OnExpired, OnFull,
    RetainPolicy,
};
use bridge_transport::{
    Address, Brokers, Endpoint, MqttLogin, Password, Secret, SessionConfig, SessionKind,
};

use bridge_config::{ColorMode, Host, Nonce, Report, SourceFile};
use serde_json::Value;

use super::*;
use crate::Registry;

/// A machine that a test makes up.
struct Imagined;

impl Host for Imagined {
    fn variable(&self, name: &str) -> Option<Result<String, ()>> {
        match name {
            "ADMIN_TOKEN" => Some(Ok("s3cret-0123456789".to_owned())),
            "CLOUD_PASSWORD" => Some(Ok("s3cret: # \n{".to_owned())),
            "GATEWAY" => Some(Ok("north".to_owned())),
            "RAW" => Some(Err(())),
            _ => None,
        }
    }

    fn hostname(&self) -> Result<String, bridge_config::HostnameError> {
        Ok("edge-1".to_owned())
    }

    fn nonce(&self) -> Nonce {
        Nonce::draw::<String>(Ok(0x0bad_cafe), || unreachable!("there is randomness"))
    }
}

fn validate(text: &str) -> (Option<Config>, Report) {
    validate_bytes(text.as_bytes().to_vec())
}

fn validate_bytes(bytes: Vec<u8>) -> (Option<Config>, Report) {
    let path = Path::new("bridge.yaml");
    let source = SourceFile::decode(path.display().to_string(), bytes);
    Registry::default().validate_source(source, path, &Imagined)
}

pub(crate) fn good(text: &str) -> Config {
    let (config, report) = validate(text);
    config.unwrap_or_else(|| panic!("{}", report.render(ColorMode::Plain)))
}

fn mqtt<'a>(config: &'a Config, session: &str) -> &'a SessionConfig {
    config.sessions[&name(session)].downcast_ref().unwrap()
}

fn sample(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config");
    std::fs::read_to_string(folder.join(name)).unwrap()
}

#[cfg(all(feature = "json-schema", feature = "postgres", feature = "protobuf"))]
fn samples() -> Vec<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config");
    let mut names: Vec<String> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| Path::new(name).extension().is_some_and(|e| e == "yaml"))
        // The tests of the program check these, because only the program has their transports.
        .filter(|name| {
            let others = [
                "folder",
                "http",
                "influxdb",
                "kafka",
                "nats",
                "rabbitmq",
                "redis",
                "redis-pubsub",
                "s3",
                "webhook",
            ];
            !others.contains(&name.trim_end_matches(".yaml"))
        })
        .collect();
    names.sort();
    names
}

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

#[test]
fn the_minimal_sample_gives_the_expected_settings() {
    let config = good(&sample("minimal.yaml"));
    assert_eq!(config.bridge_id, name("plant-7"));
    assert!(config.data_dir.ends_with("minimal-data"));
    assert_eq!(config.trail.unwrap().max_bytes, 1 << 30);
    assert_eq!(config.admin, None);
    assert_eq!(config.monitor, None);
    assert_eq!(config.drain_timeout, Duration::from_secs(30));
    let plant = mqtt(&config, "plant");
    assert_eq!(
        plant.brokers,
        Brokers::one(Endpoint::tcp(Address {
            host: "localhost".to_owned(),
            port: 1883
        }))
    );
    assert_eq!(plant.client_id, "plant-7");
    assert_eq!(plant.publisher_client_id, None);
    let expiry = SessionKind::NO_EXPIRY;
    assert_eq!(plant.kind, SessionKind::Persistent { expiry });
    assert_eq!(plant.login, MqttLogin::default());
    let [route] = config.routes.as_slice() else {
        panic!("one route, not {:?}", config.routes);
    };
    assert_eq!(route.source, name("plant"));
    assert_eq!(route.mode, DeliveryMode::StoreAndForward);
    assert_eq!(route.subscriptions[0].filter.as_str(), "sensors/#");
    assert_eq!(route.subscriptions[0].qos, QoS::AtLeastOnce);
    let binding = &route.bindings[0];
    assert_eq!(binding.topic.as_str(), "plants/7/{topic}");
    assert_eq!(binding.qos, None);
    assert_eq!(binding.retain, RetainPolicy::Keep);
    assert_eq!(binding.max_in_flight, plant.max_in_flight);
    assert_eq!(binding.queue.on_full, OnFull::Backpressure);
    assert_eq!(binding.on_expired, OnExpired::Drop);
}

#[test]
fn every_field_is_copied_to_its_setting() {
    let config = good(
        r#"
bridge: { id: b }
data_dir: data
trail: off
drain_timeout: 5s
admin: { listen: "[::1]:8081", token: "0123456789abcdef" }
monitor: { listen: "[::1]:9090" }
sessions:
  a:
    url: mqtt://[fe80::1%25eth0]:1884
    client_id: a
    publisher_client_id: a-writes
    session_mode: persistent
    client_id_suffix: hostname
    assert_stable_client_identity: true
    session_expiry: 2h
    username: u
    password: "${CLOUD_PASSWORD}"
    allow_plaintext_credentials: true
    keep_alive: 7s
    connect_timeout: 1s
    answer_timeout: 2s
    write_timeout: 3s
    reconnect: { min: 10ms, max: 20ms }
    max_in_flight: 5
    receive_maximum: 6
    max_packet_size: 1 KiB
  b: { url: mqtt://localhost, client_id: b, client_id_suffix: nonce, max_in_flight: 17 }
routes:
  r:
    from: { session: a, topics: [x/#, k], qos: 2 }
    delivery: store_and_forward
    bindings:
      one: { session: b, strip_prefix: "", add_prefix: "p/", qos: 0, retain: always, max_in_flight: 2 }
      two: { session: b, topic: "{route}/{topic}", qos: 2, retain: never, on_expired: dead_letter }
  s:
    from: { session: a, topics: [z] }
    delivery: outbox
    bindings:
      one: { session: b, topic: z2, queue: { max_entries: 3, max_bytes: 4 KiB, on_full: drop_newest }, deferred: { window: 1h, retry_interval: 9s, max_entries: 4, max_bytes: 5 KiB }, dead_letters: { max_entries: 6, max_bytes: 7 KiB, on_full: hold } }
"#,
    );
    assert_eq!(config.data_dir, Path::new("data"));
    assert_eq!(config.trail, None);
    assert_eq!(config.drain_timeout, Duration::from_secs(5));
    assert_eq!(config.monitor, Some("[::1]:9090".parse().unwrap()));
    let admin = config.admin.clone().unwrap();
    assert_eq!(admin.listen, "[::1]:8081".parse().unwrap());
    let token = Token::parse("0123456789abcdef").unwrap();
    assert_eq!(admin.tokens[0].origin, TokenOrigin::Text(token));
    assert_eq!(admin.tls, None);
    let a = mqtt(&config, "a");
    assert_eq!(a.brokers.to_string(), "mqtt://[fe80::1%eth0]:1884");
    assert_eq!(a.client_id, "a-edge-1");
    assert_eq!(a.publisher_client_id.as_deref(), Some("a-writes-edge-1"));
    let expiry = Duration::from_secs(7_200);
    assert_eq!(a.kind, SessionKind::Persistent { expiry });
    let expected = Secret::new("s3cret: # \n{".to_owned());
    assert_eq!(
        a.login,
        MqttLogin::with_password("u", Password::Text(expected))
    );
    assert_eq!(a.keep_alive, Duration::from_secs(7));
    assert_eq!(a.connect_timeout, Duration::from_secs(1));
    assert_eq!(a.answer_timeout, Duration::from_secs(2));
    assert_eq!(a.write_timeout, Duration::from_secs(3));
    assert_eq!(a.backoff.delay(9, u32::MAX), Duration::from_millis(20));
    assert_eq!(a.max_in_flight.get(), 5);
    assert_eq!(a.receive_maximum.get(), 6);
    assert_eq!(a.max_packet_size, 1_024);
    let b = mqtt(&config, "b");
    assert_eq!(b.client_id, "b-0badcafe");
    assert_eq!(b.publisher_client_id, None);
    assert_eq!(b.kind, SessionKind::Ephemeral);
    let [r, s] = config.routes.as_slice() else {
        panic!("two routes");
    };
    assert_eq!(r.subscriptions.len(), 2);
    assert_eq!(r.subscriptions[1].qos, QoS::ExactlyOnce);
    assert_eq!(r.mode, DeliveryMode::StoreAndForward);
    let [one, two] = r.bindings.as_slice() else {
        panic!("two bindings");
    };
    assert_eq!(one.topic.as_str(), "p/{topic}");
    assert_eq!(one.qos, Some(QoS::AtMostOnce));
    assert_eq!(one.retain, RetainPolicy::Always);
    assert_eq!(one.max_in_flight.get(), 2);
    assert_eq!(two.qos, Some(QoS::ExactlyOnce));
    assert_eq!(two.retain, RetainPolicy::Never);
    assert_eq!(two.on_expired, OnExpired::DeadLetter);
    assert_eq!(two.max_in_flight.get(), 17, "the session's");
    assert_eq!(s.mode, DeliveryMode::Outbox);
    let queue = s.bindings[0].queue;
    assert_eq!((queue.max_entries, queue.max_bytes), (3, 4_096));
    assert_eq!(queue.on_full, OnFull::DropNewest);
    let deferral = DeferralSpec {
        window: Duration::from_secs(3_600),
        retry_interval: Duration::from_secs(9),
        max_entries: 4,
        max_bytes: 5_120,
    };
    assert_eq!(s.bindings[0].deferral, deferral);
    let dead_letters = DeadLetterBounds {
        max_entries: 6,
        max_bytes: 7_168,
        on_full: OnDeadLettersFull::Hold,
    };
    assert_eq!(s.bindings[0].dead_letters, dead_letters);
    assert_eq!(one.deferral.window, Duration::from_secs(900));
    assert_eq!(
        one.dead_letters.on_full,
        OnDeadLettersFull::DiscardCommonest
    );
}

#[cfg(feature = "postgres")]
#[test]
fn the_lease_fields_are_copied_to_their_settings() {
    use bridge_lease::LeaseSettings;
    use bridge_postgres::PostgresSettings;

    let with = |bridge: &str, lease: &str| {
        let text = format!(
            "bridge: {bridge}\ndata_dir: d\nlease: {lease}\nsessions:\n  \
             a: {{ url: mqtt://localhost, client_id: a, session_mode: exclusive }}\nroutes:\n  \
             r: {{ from: {{ session: a, topics: [x] }}, bindings: {{ out: {{ session: a, add_prefix: y/ }} }} }}\n"
        );
        good(&text).lease.unwrap()
    };
    let lease = with("{ id: b }", "{ store: file, path: bridge.lease }");
    assert_eq!(lease.store, LeaseLocation::File("bridge.lease".into()));
    assert_eq!(lease.name, name("b"), "that of the bridge");
    assert_eq!(lease.instance_id, "edge-1", "that of the machine");
    assert_eq!(lease.settings, LeaseSettings::default());

    let lease = with(
        "{ id: b, instance_id: b-0 }",
        "{ store: postgres, url: postgres://u@db/x, name: c, lease_ttl: 2s }",
    );
    let database = PostgresSettings::parse("postgres://u@db/x").unwrap();
    assert_eq!(lease.store, LeaseLocation::Postgres(Box::new(database)));
    assert_eq!((lease.name, lease.instance_id.as_str()), (name("c"), "b-0"));
    assert_eq!(
        lease.settings,
        LeaseSettings::of_ttl(Duration::from_secs(2))
    );

    // The limit of MQTT for a text does not apply to a database.
    let password = "x".repeat(70_000);
    let fields = format!("{{ store: postgres, url: postgres://u@db/x, password: {password} }}");
    let database = PostgresSettings::parse("postgres://u@db/x").unwrap();
    let database = database.with_password(Password::Text(Secret::new(password)));
    let store = LeaseLocation::Postgres(Box::new(database));
    assert_eq!(with("{ id: b }", &fields).store, store);
}

#[cfg(all(feature = "json-schema", feature = "postgres", feature = "protobuf"))]
#[test]
fn secrets_are_in_no_debug_output() {
    let text = sample("reference.yaml");
    let config = good(&text);
    assert!(!format!("{config:?}").contains("s3cret"));
    let (_, report) = validate("password: s3cret\n");
    assert!(!format!("{report:?}").contains("s3cret"), "{report:?}");
}

/// Every field of the top level and of MQTT: its path, its name and its schema.
fn all_fields() -> Vec<(String, String, Value)> {
    fn walk(path: &str, schema: &Value, all: &mut Vec<(String, String, Value)>) {
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let path = format!("{path}.{name}");
            walk(&path, field, all);
            all.push((path, name.clone(), field.clone()));
        }
        let kinds = schema["anyOf"].as_array().into_iter().flatten();
        for inner in kinds.chain(schema.get("additionalProperties")) {
            walk(path, inner, all);
        }
    }
    let (mut all, stores) = (
        Vec::new(),
        [crate::storage::kind_of(Arc::new(
            crate::storage::postgres::PostgresProvider,
        ))],
    );
    walk(
        "",
        &super::schema(&[&crate::Mqtt], &stores, &[]).publish(""),
        &mut all,
    );
    assert!(all.len() > 100, "{}", all.len());
    all
}

/// The default of a field that is not a section, as the file would have it.
fn default_of(field: &Value) -> Option<String> {
    match field.get("default")? {
        Value::Object(_) => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

#[test]
fn every_default_and_every_bound_can_be_read() {
    for (path, _, field) in all_fields() {
        assert!(
            field["description"].is_string(),
            "{path} has no description"
        );
        let Some(text) = default_of(&field) else {
            continue;
        };
        if let Some(range) = field["$comment"].as_str() {
            let (min, max) = range
                .trim_start_matches("from ")
                .split_once(" to ")
                .unwrap();
            let read = |text: &str| {
                if min.ends_with('B') {
                    u128::from(parse_size(text).unwrap())
                } else {
                    parse_duration(text).unwrap().as_millis()
                }
            };
            assert!((read(min)..=read(max)).contains(&read(&text)), "{path}");
        }
        let wrong = schema::against(&field, &field["default"], &path);
        assert_eq!(wrong, Vec::<String>::new());
    }
}

#[test]
fn the_reference_sample_shows_every_field_with_its_default() {
    let text = sample("reference.yaml");
    for (path, name, field) in all_fields() {
        let lines: Vec<&str> = text
            .lines()
            .map(|line| line.trim_start_matches([' ', '#']))
            .filter(|line| line.starts_with(&format!("{name}:")))
            .collect();
        let inline = text.contains(&format!(" {name}: "));
        assert!(
            !lines.is_empty() || inline,
            "{path} is not in the reference"
        );
        // Where several sections have a field of that name, one line shows each default.
        let unlike = ["delivery", "min", "max"];
        if let Some(default) = default_of(&field)
            && !unlike.contains(&name.as_str())
        {
            let shown = lines.iter().any(|line| {
                line.contains(&default) || line.contains(default.trim_start_matches('0'))
            });
            assert!(shown, "{path}: {default} is not in {lines:?}");
        }
    }
}

#[test]
fn defaults_are_merged_from_an_extension_field() {
    let config = good(
        r#"
x-session: &session { username: plant, keep_alive: 20s, connect_timeout: 3s }
x-slow: &slow { keep_alive: 40s, answer_timeout: 30s }
bridge: { id: b, x-owner: me }
data_dir: data
sessions:
  a: { <<: *session, url: "mqtt://localhost:1", client_id: a, keep_alive: 10s }
  b: { <<: [*slow, *session], url: "mqtt://localhost:2", client_id: b }
routes:
  r: { from: { session: a, topics: [x] }, bindings: { one: { session: b, topic: t } } }
"#,
    );
    let [a, b] = ["a", "b"].map(|session| mqtt(&config, session));
    let seconds = |session: &SessionConfig| {
        [
            session.keep_alive,
            session.connect_timeout,
            session.answer_timeout,
        ]
        .map(|time| time.as_secs())
    };
    assert_eq!(seconds(a)[..2], [10, 3], "its own field comes first");
    assert_eq!(seconds(b), [40, 3, 30], "then the first of the list");
    assert_eq!(b.login.username.as_deref(), Some("plant"));
}

#[test]
fn two_brokers_are_bridged_both_ways_without_what_came_from_the_other() {
    let both = |east: &str, west: &str| {
        format!(
            r##"
bridge: {{ id: b }}
data_dir: data
sessions:
  east: {{ url: "mqtt://localhost:1", client_id: b }}
  west: {{ url: "mqtt://localhost:2", client_id: b }}
routes:
  there: {{ from: {{ session: east, topics: ["#"]{east} }}, bindings: {{ w: {{ session: west, topic: "east/{{topic}}" }} }} }}
  back: {{ from: {{ session: west, topics: ["#"]{west} }}, bindings: {{ e: {{ session: east, topic: "west/{{topic}}" }} }} }}
"##
        )
    };
    let config = good(&both(r#", except: ["west/#"]"#, r#", except: ["east/#"]"#));
    let takes = |topic: &str| {
        let topic = Topic::parse(topic).unwrap();
        config
            .routes
            .iter()
            .map(|route| route.matches(&topic))
            .collect::<Vec<_>>()
    };
    assert_eq!(takes("a/b"), [true, true]);
    assert_eq!(takes("west/a"), [false, true]);
    for (east, west) in [
        ("", ""),
        (r#", except: ["west/a"]"#, r#", except: ["east/+"]"#),
    ] {
        // Without these exceptions, the routes need No Local.
        let routes = good(&both(east, west)).routes;
        assert!(routes.iter().all(|route| route.subscriptions[0].no_local));
    }
}

#[test]
fn a_file_that_cannot_be_read_shows_no_secret() {
    for text in [
        "x-cloud: &pw hunter2: Kz9\npassword: *pw\n",
        "a:\n  password:\n  hunter2\nb: 1\n",
        "a:\n  password: |\n  hunter2\nb: 1\n",
        "password: xSecret_hunter2: y\n",
    ] {
        let (config, report) = validate(text);
        let said = report.render(ColorMode::Plain);
        assert!(config.is_none() && !said.contains("hunter2"), "{said}");
    }
}

#[test]
fn a_required_field_is_missing_though_an_extension_is_named_like_it() {
    let text = r#"
bridge: { id: b }
data_dir: data
sessions:
  a: { url: "mqtt://localhost:1", client_id: a }
  b: { url: "mqtt://localhost:2", client_id: b }
routes:
  r: { from: { session: a, x-topics: [x] }, bindings: { one: { session: b, topic: t } } }
"#;
    let (config, report) = validate(text);
    let said = report.render(ColorMode::Plain);
    assert!(
        config.is_none() && said.contains("`topics` is missing"),
        "{said}"
    );
}

#[test]
fn what_is_merged_is_checked_and_its_secrets_stay_hidden() {
    let text = r#"
x-one: &one { keep_alive: 10s, keep_alive: 20s, password: hunter2, passwrd: hunter2 }
bridge: { id: b }
data_dir: data
sessions:
  a: { <<: *one, url: "mqtt://localhost:1", client_id: a, username: u, password: other }
"#;
    let (config, report) = validate(text);
    let said = report.render(ColorMode::Plain);
    assert!(
        config.is_none() && said.contains("`keep_alive` appears twice"),
        "{said}"
    );
    assert!(!said.contains("hunter2"), "{said}");
}

/// The admin API accepts such texts. A client that has only the token must not see the environment
/// of the bridge.
#[test]
fn an_error_in_a_text_that_is_sent_shows_no_value_of_a_variable() {
    let secret = std::env::var("CARGO_PKG_NAME").expect("cargo sets it");
    let (registry, place) = (Registry::default(), Path::new("/etc/bridge.yaml"));
    let text = |one: &str, two: &str| {
        let session = |name, id| format!("  {name}: {{ url: \"mqtt://h\", client_id: {id} }}\n");
        let sessions = session("one", one) + &session("two", two);
        let text = sample("minimal.yaml");
        let text = text.replacen("sessions:\n", &format!("sessions:\n{sessions}"), 1);
        text.into_bytes()
    };
    // YAML reads `\x24` as `$`, so the second text contains a variable as well.
    for variable in ["\"${CARGO_PKG_NAME}\"", r#""\x24{CARGO_PKG_NAME}""#] {
        let running = SourceFile::decode(String::new(), text(variable, "other")).unwrap();
        let permitted = registry.load_for(running, place).unwrap().0.references;
        let errors = |text| registry.parse_for(text, place, &permitted).unwrap_err();
        let shown = errors(text("same", "same")).join("\n");
        assert!(shown.contains("already connects"), "{shown}");
        let shown = errors(text(variable, &secret)).join("\n");
        assert!(shown.contains("sessions.two.client_id"), "{shown}");
        assert!(!shown.contains(&secret), "{shown}");
    }
}

#[test]
fn both_directions_are_the_two_routes_that_one_would_write() {
    let routes = |routes: &str| {
        let sessions =
            "sessions:\n  a: { url: mqtt://a, client_id: x }\n  b: { url: mqtt://b, client_id: x }";
        good(&format!(
            "bridge: {{ id: x }}\ndata_dir: data\n{sessions}\nroutes:\n{routes}"
        ))
        .routes
    };
    let forward = r#"
    from: { session: a, topics: [s/#, s/+/state], except: ["+/test/#", s/x], qos: 2 }
    bindings: { b: { session: b, strip_prefix: s/, add_prefix: p/7/, max_attempts: 3 } }"#;
    let back = r"
    from: { session: b, topics: [p/7/#, p/7/+/state], except: [p/7/test/#, p/7/x], qos: 2 }
    bindings: { back: { session: a, strip_prefix: p/7/, add_prefix: s/, max_attempts: 3 } }";
    let both = routes(&format!("  r:\n    direction: both{forward}"));
    assert_eq!(both, routes(&format!("  r:{forward}\n  r-back:{back}")));
    let mut subscriptions = both.iter().flat_map(|route| &route.subscriptions);
    assert!(subscriptions.all(|asked| asked.no_local));
}
