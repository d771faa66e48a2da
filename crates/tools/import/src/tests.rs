//! `tests/cli/import.rs` of the executable checks the results, and `tests/e2e/migration/mosquitto.rs` compares
//! them with Mosquitto.

use std::io;
use std::path::{Path, PathBuf};

use proptest::prelude::*;

use crate::conf::CONNECTION_OPTIONS;
use crate::{ConfFiles, ImportSettings, NoteKind, SecretPlace, Translation, translate};

struct MemoryFiles<'a>(&'a [(&'a str, &'a str)]);

impl ConfFiles for MemoryFiles<'_> {
    fn read(&self, file: &Path) -> io::Result<Vec<u8>> {
        let found = self
            .0
            .iter()
            .find(|(path, text)| Path::new(path) == file && *text != "unreadable");
        found
            .map(|(_, text)| text.as_bytes().to_vec())
            .ok_or(io::Error::other("cannot be read"))
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        let all = self.0.iter().map(|(path, _)| PathBuf::from(path));
        let paths: Vec<_> = all.filter(|path| path.parent() == Some(folder)).collect();
        Some(paths)
            .filter(|paths| !paths.is_empty())
            .ok_or(io::Error::other("cannot be read"))
    }

    fn locate(&self, path: &Path) -> PathBuf {
        Path::new("/m").join(path)
    }

    fn canonical(&self, file: &Path) -> PathBuf {
        file.to_owned()
    }
}

fn of_files(files: &[(&str, &str)]) -> Translation {
    let settings = ImportSettings {
        hostname: "gw",
        data_dir: "data",
        secrets: SecretPlace::Files("bridge"),
    };
    translate(Path::new("/m/m.conf"), &MemoryFiles(files), &settings).unwrap()
}

/// The translation of one connection with these lines.
fn of_connection(lines: &str) -> Translation {
    of_files(&[(
        "/m/m.conf",
        &format!("connection c\naddress far\nnotifications false\n{lines}"),
    )])
}

/// The fields on one line, without comments.
fn fields(translation: &Translation) -> String {
    let lines = translation.yaml.lines().map(str::trim);
    lines
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .collect::<Vec<_>>()
        .join(" ")
}

fn notes(translation: &Translation) -> String {
    translation
        .notes
        .iter()
        .filter(|note| note.kind != NoteKind::Limit)
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join("\n")
}

#[test]
fn each_option_becomes_its_field() {
    for (lines, expected) in [
        (
            "",
            r#"c-local: url: "mqtt://localhost:1883" client_id: "local.gw.c" reconnect: { min: 100ms, max: 500ms } c-remote: url: "mqtt://far:1883" client_id: "gw.c" protocol: 3.1.1 bridge_bit: true bridge_bit_fallback: true keep_alive: 60s reconnect: { max: 30s }"#,
        ),
        (
            "clientid old",
            r#"client_id: "local.old" reconnect: { min: 100ms, max: 500ms } c-remote: url: "mqtt://far:1883" client_id: "old""#,
        ),
        (
            "addresses a:1 ::1:2 [fe80::1%eth0] A:1 # b",
            r#"["mqtt://a:1", "mqtt://[::1]:2", "mqtt://[fe80::1%25eth0]:1883"] fail_back: 5s"#,
        ),
        (
            "address a b\nround_robin true",
            r#""mqtt://b:1883"] client_id"#,
        ),
        (
            "username u\npassword p # q",
            r#"username: "u" password_file: "bridge.c-remote.password" allow_plaintext_credentials: true"#,
        ),
        (
            "local_clientid l\nlocal_username u\nlocal_password p",
            r#"client_id: "l" username: "u" password_file: "bridge.c-local.password" reconnect"#,
        ),
        (
            "cleansession true\ntry_private false",
            "session_mode: ephemeral protocol: 3.1.1 bridge_bit: false",
        ),
        (
            "bridge_protocol_version mqttv50\nbridge_session_expiry_interval 90\nbridge_receive_maximum 7",
            "protocol: 5 on_qos_unavailable: downgrade on_retain_unavailable: strip receive_maximum: 7 session_expiry: 90s keep",
        ),
        (
            "keepalive_interval 1\nrestart_timeout 10",
            "keep_alive: 5s reconnect: { max: 10s }",
        ),
        ("restart_timeout 2 99999", "{ max: 3600s }"),
        (
            "bridge_capath /etc/ssl/certs/",
            r#"url: "mqtts://far:1883""#,
        ),
        (
            "bridge_cafile my ca.pem\nbridge_certfile /c\nbridge_keyfile /k\nbridge_alpn mqtt\nbridge_tls_version tlsv1.3",
            r#"tls: ca_file: "/m/my ca.pem" certificate_file: "/c" key_file: "/k" alpn: ["mqtt"] minimum_version: 1.3"#,
        ),
        ("bridge_capath /certs", r#"ca_file: "c-remote-ca.pem""#),
        (
            "bridge_psk 00\nbridge_identity i",
            r#"url: "mqtts://far:1883""#,
        ),
        (
            "notifications true",
            r#"status: { topic: "$SYS/broker/connection/gw.c/state", online: "1", offline: "0" }"#,
        ),
        ("bridge_outgoing_retain false", "retain: never"),
        (
            "bridge_max_packet_size 5000",
            "limits: max_message_size: 5000 B",
        ),
        (
            "max_inflight_messages 3\nmax_packet_size 9000000",
            "max_in_flight: 3 max_packet_size: 9000000 B",
        ),
        (
            "address a1-ats.iot.eu-west-1.amazonaws.com:8883",
            "preset: aws-iot",
        ),
        (
            "address hub.azure-devices.net:8883",
            "preset: azure-iot-hub",
        ),
        (
            "address n.westeurope-1.ts.eventgrid.azure.net:8883",
            "preset: azure-event-grid",
        ),
        ("address thingsboard.cloud", "preset: thingsboard"),
        (
            "address notthingsboard.cloud",
            r#":1883" client_id: "gw.c""#,
        ),
    ] {
        let fields = fields(&of_connection(&format!("topic t\n{lines}")));
        assert!(fields.contains(expected), "{lines}\n{fields}");
    }
}

#[test]
fn a_large_window_is_not_copied_where_the_remote_broker_could_lose_messages() {
    for (window, lines, is_copied) in [
        (1_000, "topic t out 2", false),
        (0, "topic t both 2", false),
        (21, "topic t out 1\ntopic u out 2", false),
        (5, "topic t out 2", true),
        (1_000, "topic t out 1\ntopic u in 2", true),
        (
            1_000,
            "topic t out 2\nbridge_protocol_version mqttv50",
            true,
        ),
    ] {
        let translation = of_connection(&format!("{lines}\nmax_inflight_messages {window}"));
        let has_field = fields(&translation).contains("max_in_flight");
        let has_note = notes(&translation).contains("`max_inflight_messages` is not translated");
        assert_eq!((has_field, has_note), (is_copied, !is_copied), "{lines}");
    }
    let cloud = "address thingsboard.cloud\ntopic t out 2\nmax_inflight_messages 100";
    assert!(!notes(&of_connection(cloud)).contains("max_inflight_messages"));
}

#[test]
fn qos_0_is_kept_only_where_mosquitto_keeps_it() {
    for (lines, drops) in [
        ("", true),
        ("queue_qos0_messages true", false),
        ("start_type lazy", false),
        ("upgrade_outgoing_qos true", false),
        ("queue_qos0_messages true\ncleansession true", true),
        (
            "queue_qos0_messages true\ncleansession true\nlocal_cleansession false",
            false,
        ),
    ] {
        let fields = fields(&of_connection(&format!("topic t out 1\n{lines}")));
        assert_eq!(fields.contains("qos0: drop"), drops, "{lines}");
    }
}

#[test]
fn topic_lines_become_routes() {
    for (lines, expected) in [
        (
            "topic #",
            r##"c-out-1: from: session: c-local topics: ["#"] qos: 0 retained_replays: always bindings: remote: session: c-remote queue"##,
        ),
        (
            "topic a/# IN 2 l/ r/ # why",
            r#"session: c-remote topics: ["r/a/#"] qos: 2 retained_replays: always bindings: local: session: c-local strip_prefix: "r/" add_prefix: "l/""#,
        ),
        (
            "topic a/# both 1 \"\" r/",
            r#"c-both-1: direction: both from: session: c-local topics: ["a/#"] qos: 1 bindings: remote: session: c-remote add_prefix: "r/""#,
        ),
        (
            "topic \"\" out 1 a/b {c}",
            r#"topics: ["a/b"] qos: 1 retained_replays: always bindings: remote: session: c-remote topic: "{{c}}""#,
        ),
        (
            "topic t/+/x out 1 a- b_",
            r#"strip_prefix: "a-t/" add_prefix: "b_t/""#,
        ),
        (
            "topic \"a b/#\" out 1 \"c d/\" \"\"",
            r#"topics: ["c d/a b/#"]"#,
        ),
        (
            "topic $share/g/a/# in 1 l/ \"\"",
            "session: c-local qos: keep queue",
        ),
        (
            "topic a out 1\ntopic b out 1\ntopic a out 1",
            r#"topics: ["a", "b"]"#,
        ),
        (
            "topic # out 0\ntopic alarm out 2",
            r##"topics: ["#"] except: ["alarm"] qos: 0"##,
        ),
        (
            "topic # out 2\ntopic a/# out 0 \"\" x/",
            r##"topics: ["#"] except: ["a/#"] qos: 2"##,
        ),
        (
            "topic +/b out 0 \"\" x/\ntopic a/+ out 2 \"\" y/",
            r#"topics: ["a/+"] except: ["+/b"]"#,
        ),
    ] {
        let fields = fields(&of_connection(lines));
        assert!(fields.contains(expected), "{lines}\n{fields}");
    }
}

#[test]
fn the_local_session_uses_the_listener_that_needs_the_fewest_changes() {
    for (lines, url, note) in [
        (
            "port 1884\nbind_address 10.0.0.1",
            "mqtt://10.0.0.1:1884",
            "needs a login",
        ),
        (
            "allow_anonymous true\nlistener 8883\ncertfile c\nlistener 9001\nprotocol websockets\nlistener 1885 ::",
            "mqtt://[::1]:1885",
            "",
        ),
        (
            "allow_anonymous true\nlistener 9001 0.0.0.0\nprotocol websockets",
            "ws://localhost:9001",
            "",
        ),
        (
            "per_listener_settings true\nlistener 1883\nacl_file a\nlistener 0 /run/m.sock\nallow_anonymous true",
            "mqtt+unix:///run/m.sock",
            "",
        ),
        (
            "allow_anonymous true\nlistener 8883\ncertfile c",
            "mqtts://localhost:8883",
            "needs TLS",
        ),
        (
            "allow_anonymous true\nlistener 1883\nmount_point a/",
            "mqtt://localhost:1883",
            "`mount_point`",
        ),
        (
            "allow_anonymous false",
            "mqtt://localhost:1883",
            "needs a login",
        ),
    ] {
        let translation = of_connection(&format!("topic t\n{lines}"));
        let (fields, notes) = (fields(&translation), notes(&translation));
        assert!(
            fields.contains(&format!("c-local: url: \"{url}\"")),
            "{lines}\n{fields}"
        );
        assert!(
            notes.contains(note) && notes.is_empty() == note.is_empty(),
            "{lines}\n{notes}"
        );
    }
}

#[test]
fn only_the_options_of_the_chosen_listener_apply_to_the_local_session() {
    let of = |lines| of_connection(&format!("topic t\nallow_anonymous true\n{lines}"));
    let downgrades = |lines| fields(&of(lines)).contains("downgrade");
    assert!(downgrades("listener 1\nmax_qos 1\nlistener 2\nmax_qos 2"));
    assert!(!downgrades("listener 1\nlistener 2\nmax_qos 1"));

    let closed = "listener 1\nlistener_allow_anonymous false";
    assert!(notes(&of(closed)).contains("needs a login"));
    let second_is_open = of("listener 1\nlistener_allow_anonymous false\nlistener 2");
    assert!(fields(&second_is_open).contains("mqtt://localhost:2"));
}

#[test]
fn clientid_prefixes_is_named_also_with_per_listener_settings() {
    let lines = "topic t\nper_listener_settings true\nclientid_prefixes x-\nlistener 1883";
    assert!(notes(&of_connection(lines)).contains("`clientid_prefixes`"));
}

#[test]
fn a_ca_file_that_replaces_the_authorities_of_the_system_is_named() {
    let of = |lines| {
        notes(&of_connection(&format!(
            "topic t\nbridge_tls_use_os_certs true\n{lines}"
        )))
    };
    assert!(of("bridge_cafile ca").contains("only the authorities of `tls.ca_file`"));
    assert_eq!(of(""), "");
}

#[test]
fn included_files_are_read_once_and_in_the_order_of_mosquitto() {
    let block = "connection c\naddress far\ntopic t\nnotifications false\n";
    let translation = of_files(&[
        (
            "/m/m.conf",
            "include_dir d\ninclude_dir /m\ninclude_dir /m/d\ninclude_dir /none",
        ),
        ("/m/d/b.conf", block),
        ("/m/d/B.conf", block),
        ("/m/d/a.conf", &format!("{block}include_dir /m")),
        ("/m/d/a.conf.old", block),
        ("/m/d/c.conf", "topic t"),
        ("/m/d/d.conf", "unreadable"),
    ]);
    assert_eq!(
        translation.connections,
        ["/m/d/a.conf:1", "/m/d/B.conf:1", "/m/d/b.conf:1"]
    );
    let notes = notes(&translation);
    for expected in [
        "to do: /m/d/c.conf:1: `topic` needs a `connection` line",
        "to do: /m/m.conf:1: `/m/d/d.conf` cannot be read",
        "to do: /m/m.conf:4: `/none` cannot be read",
        "differs: /m/d/a.conf:5: Mosquitto ignores `include_dir`",
    ] {
        assert!(notes.contains(expected), "{expected}\n{notes}");
    }
    assert_eq!(notes.lines().count(), 4, "{notes}");
}

#[test]
fn no_option_of_a_connection_is_left_out_in_silence() {
    for name in CONNECTION_OPTIONS.split(' ') {
        let (before, value) = match name {
            "notifications_local_only" | "notification_topic" => ("notifications true", "1"),
            "round_robin" => ("address a b", "true"),
            "try_private" | "bridge_outgoing_retain" => ("", "false"),
            "bridge_tls_use_os_certs" => ("", "true"),
            "bridge_identity" => continue,
            _ => ("bridge_protocol_version mqttv50\nbridge_cafile ca", "1"),
        };
        let without = of_connection(&format!("topic t out 1\n{before}\n"));
        let with = of_connection(&format!("topic t out 1\n{before}\n{name} {value}"));
        assert!(
            fields(&with) != fields(&without) || notes(&with) != notes(&without),
            "{name}"
        );
    }
}

#[test]
fn each_way_to_do_worse_is_named_only_where_it_applies() {
    for (text, with, without) in [
        ("`persistence true`", "topic t", "topic t\npersistence true"),
        ("`max_queued_messages`", "topic t", "topic t in"),
        (
            "loses incoming",
            "topic t in 1\ncleansession true",
            "topic t in 1",
        ),
        (
            "can come back",
            "topic t both 1\ncleansession true",
            "topic t both 1",
        ),
        (
            "`tls.crl_file`",
            "topic t\nbridge_cafile ca.pem\nbridge_require_ocsp true",
            "topic t\nbridge_cafile ca.pem",
        ),
        ("matches no `topic`", "topic t both", "topic t"),
        ("their order", "topic a\ntopic b out 1", "topic a\ntopic b"),
        ("`r` itself", "topic # both 1 l/ r/", "topic # out 1 l/ r/"),
        (
            "fall back",
            "topic t\nbridge_protocol_version mqttv50",
            "topic t",
        ),
        (
            "refuses the bridge bit",
            "topic t both\nconnection d\ntopic t both",
            "topic t both\nconnection d\ntopic t",
        ),
        ("the rate", "topic t\naddress thingsboard.cloud", "topic t"),
        ("`max_qos`", "topic t\nmax_qos 1", "topic t\nmax_qos 2"),
        ("the budgets", "topic t\nmax_queued_messages 0", "topic t"),
    ] {
        let is_named = |lines| {
            of_connection(lines)
                .notes
                .iter()
                .any(|note| note.to_string().contains(text))
        };
        assert!(is_named(with) && !is_named(without), "{text}");
    }
}

#[test]
fn options_of_the_broker_cause_no_note() {
    let lines = "topic t\npersistence true\nlog_dest stdout\nplugin_opt_password x\nuser mosquitto\n  # remark\r\n";
    assert_eq!(notes(&of_connection(lines)), "");
}

#[test]
fn a_first_configuration_has_the_topic_that_kafka_requires() {
    let has_topic = |destination: &str| {
        let mut settings = crate::FirstSettings::default();
        settings.destination.url = Some(destination.to_owned());
        let text = crate::first_configuration(&settings, &["#".to_owned()]);
        text.contains(r#"topic: "messages""#)
    };
    assert!(has_topic("kafka://k:9092"));
    assert!(!has_topic("mqtt://b"));
}

proptest! {
    #[test]
    fn i25_no_line_causes_a_panic_or_a_line_of_its_own_in_the_result(
        lines in prop::collection::vec(
            (
                prop::sample::select(format!("{CONNECTION_OPTIONS} connection listener topic topic").split(' ').map(str::to_owned).collect::<Vec<_>>()),
                "(both|in| | |\"|#|\\+|/|:|-?[0-9]{1,20}|\\$\\{|\\\\|\r|\u{85}|\u{2028}|ä|evil: ){0,8}",
            ),
            0..12,
        )
    ) {
        let lines: Vec<_> = lines.iter().map(|(name, value)| format!("{name} {value}")).collect();
        let yaml = of_connection(&format!("topic t\n{}", lines.join("\n"))).yaml;
        let has_line_break = yaml.contains(['\r', '\u{85}', '\u{2028}']);
        prop_assert!(!has_line_break, "{yaml:?}");
        for line in yaml.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
            let has_variable = line.replace("$${", "").contains("${");
            prop_assert!(!has_variable && !line.starts_with("evil:"), "{line}");
        }
    }
}
