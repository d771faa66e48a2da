//! Attacks on a bridge: forged texts, idle connections, and plans that probe for secrets.

use std::time::Duration;

use bridge_core::escape::is_unsafe;
use bridge_testkit::{
    Behaviour, CertificateAuthority, PortLease, PublishReply, RawAck, RawAckKind, RawPacket,
    RawProperty, RawPublish, ScriptedBroker, TestConfig, http,
};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::fixture::{Bridge, BridgeBuilder, Fixture, TIMEOUT, TOKEN, stdout_of};

/// Tries to be a formula, a line of the audit log, a field, and a command for the terminal.
const FORGERY: &str = "=1*7\" who=root\n2026-01-01T00:00:00.000Z  INFO event=\"audit\" \
                       \r\x1b[2J\u{9b}2J\u{85}\u{2028}\u{202e}end";

/// Shorter than every timeout of the listeners, so a timeout cannot have made the room.
const PROMPTLY: Duration = Duration::from_secs(4);

type Scripted = Fixture<ScriptedBroker, ScriptedBroker>;

/// Starts a bridge with an admin API, which has these further fields, between two scripted brokers.
async fn start(builder: BridgeBuilder, admin_fields: &str, destination: Behaviour) -> Scripted {
    let builder = builder.with_admin_fields(&format!("token: \"${{TOKEN}}\", {admin_fields}"));
    let builder = builder.process(|it| it.env("SECRET", "hunter2").env("TOKEN", TOKEN));
    let source = ScriptedBroker::accepting().await;
    let destination = ScriptedBroker::behaving(destination).await;
    let env = builder.between(source, destination).await;
    env.until_live("out", 1).await;
    env
}

async fn send_a_forgery(source: &ScriptedBroker, topic: &str) {
    let message = RawPublish::new(topic, FORGERY).id(1);
    let packet = RawPacket::Publish(message.with(RawProperty::user(FORGERY, FORGERY)));
    source.send_packet_to_all(&packet).await;
}

async fn plan(bridge: &Bridge, text: &str) -> (u16, Value) {
    let bearer = format!("Bearer {TOKEN}");
    let headers = [
        ("authorization", bearer.as_str()),
        ("content-type", "application/yaml"),
    ];
    let path = "/api/v1/config/plan";
    let answer = http::request(bridge.admin().0, "POST", path, &headers, text).await;
    let answer = answer.unwrap();
    (answer.status, serde_json::from_str(&answer.body).unwrap())
}

fn assert_harmless(what: &str, text: &str) {
    assert!(text.contains("1*7"), "{what} lacks the text:\n{text}");
    let text = text.replace("\r\n", "\n");
    let found = text.chars().find(|c| is_unsafe(*c) && *c != '\n');
    assert_eq!(found, None, "{what}:\n{text}");
    let forged = text.lines().find(|line| line.starts_with("2026-01-01T00"));
    assert_eq!(forged, None, "{what}:\n{text}");
}

/// Lets the destination refuse a message that has [`FORGERY`] in each of its texts.
async fn refusing_a_forgery(log_format: &str) -> Scripted {
    let refusing = Behaviour::new().reply(|received| {
        let mut ack = RawAck::new(RawAckKind::PubAck, received.publish.id, 0x99);
        ack.properties
            .push(RawProperty::ReasonString(FORGERY.to_owned()));
        PublishReply::Packet(Box::new(RawPacket::Ack(ack)))
    });
    let args = ["--log-format", log_format, "--log", "debug"];
    let builder = Fixture::builder(|config| config).process(|it| it.args(args));
    let env = start(builder, "", refusing).await;
    send_a_forgery(&env.source, FORGERY).await;
    env.until("a dead letter", |ledger| ledger.dead_letters == 1)
        .await;
    env
}

#[tokio::test]
async fn a_refused_message_forges_nothing_in_the_log_in_commands_and_in_exports() {
    let mut env = refusing_a_forgery("text").await;
    let admin = env.admin();
    for path in [
        "/dead-letters",
        "/dead-letters/export",
        "/messages/export?state=dead_letter",
    ] {
        assert_harmless(path, &admin.ask("GET", path, "").await.body);
    }
    let letters = admin.get("/dead-letters").await;
    assert_eq!(letters["items"][0]["topic"], FORGERY);
    env.bridge.stop().await;

    let log = env.stderr();
    assert_harmless("the log", &log);
    let audit = log.lines().filter(|line| line.contains("event=\"audit\""));
    assert!(
        audit.clone().count() > 0 && !audit.collect::<String>().contains("1*7"),
        "{log}"
    );
    // What is left without the quoted parts are the real fields.
    let unquoted = log.replace(r"\\", "").replace("\\\"", "");
    let unquoted: String = unquoted.split('"').step_by(2).collect();
    assert!(!unquoted.contains("who=root"), "{log}");

    let id = letters["items"][0]["id"].as_str().unwrap();
    for command in [
        "dead-letters list DATA",
        "dead-letters list DATA --json",
        &format!("dead-letters show {id} DATA"),
        "dead-letters export DATA",
        "find DATA #",
        "trail export DATA",
    ] {
        assert_harmless(command, &stdout_of(&env.installation, command).await);
    }
    let csv = stdout_of(&env.installation, "trail export DATA --format csv").await;
    assert_harmless("CSV", &csv);
    assert!(
        csv.contains(",\"'=1*7") && !csv.contains(",\"=1*7"),
        "{csv}"
    );
}

#[tokio::test]
async fn the_log_as_json_escapes_a_text_and_keeps_its_value() {
    let env = refusing_a_forgery("json").await;
    env.until_logged("\"event\":\"refused\"", 1).await;
    let log = env.stderr();
    assert_harmless("the log", &log);
    let mut events = log
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    assert!(events.any(|event| event["topic"] == FORGERY), "{log}");
}

/// Opens `count` connections that each send one of `beginnings`, wait, and connect again as soon as
/// they are closed. They end when the result is dropped.
async fn crowd(port: u16, count: usize, beginnings: &[&'static [u8]]) -> JoinSet<()> {
    let mut strangers = JoinSet::new();
    for &beginning in beginnings.iter().cycle().take(count) {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        strangers.spawn(async move {
            loop {
                let _ = stream.write_all(beginning).await;
                let _ = stream.read_to_end(&mut Vec::new()).await;
                stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
            }
        });
    }
    strangers
}

const IDLE: [&[u8]; 3] = [
    b"",
    b"GET /livez HTTP/1.1\r\nhos",
    b"POST /api/v1/session HTTP/1.1\r\nhost: x\r\ncontent-type: application/json\r\ncontent-length: 99\r\n\r\n{",
];

#[tokio::test]
#[ignore = "long suite: it measures the time of an answer"]
async fn idle_connections_starve_neither_a_probe_nor_an_operator_nor_a_tap() {
    let env = start(Fixture::builder(|config| config), "", Behaviour::new()).await;
    let mut tap = TcpStream::connect(("127.0.0.1", env.admin().0))
        .await
        .unwrap();
    let ask =
        format!("GET /api/v1/tap HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {TOKEN}\r\n\r\n");
    tap.write_all(ask.as_bytes()).await.unwrap();
    let mut tap = BufReader::new(tap).lines();
    assert_eq!(tap.next_line().await.unwrap().unwrap(), "HTTP/1.1 200 OK");

    let _at_monitor = crowd(env.bridge.monitor_port(), 190, &IDLE[..2]).await;
    let _at_admin = crowd(env.admin().0, 300, &IDLE).await;
    let admin = env.admin();
    for _ in 0..3 {
        let both = async { tokio::join!(env.get("/livez"), admin.get("/bindings")) };
        let (probe, _) = timeout(PROMPTLY, both).await.expect("both are served");
        assert_eq!(probe.unwrap().status, 200);
    }
    send_a_forgery(&env.source, "seen/by/the/tap").await;
    let seen = async {
        let line = async |tap: &mut tokio::io::Lines<_>| tap.next_line().await.unwrap();
        while !line(&mut tap)
            .await
            .expect("the tap is open")
            .contains("seen/by")
        {}
    };
    timeout(TIMEOUT, seen).await.unwrap();
    assert_eq!(env.logged("listener_full"), 2);
}

#[tokio::test]
#[ignore = "long suite: it measures the time of an answer"]
async fn connections_that_stop_in_the_tls_handshake_do_not_starve_an_operator() {
    let authority = CertificateAuthority::new();
    let files = authority.server();
    let (certificate, key) = (files.certificate.display(), files.key.display());
    let tls = format!("tls: {{ certificate_file: {certificate}, key_file: {key} }}");
    let env = start(Fixture::builder(|config| config), &tls, Behaviour::new()).await;
    let _crowd = crowd(env.admin().0, 300, &[b"", b"\x16\x03\x01\x02\x00\x01"]).await;
    let command = format!(
        "jobs show --url https://127.0.0.1:{} --token-file {} --ca-file {}",
        env.admin().0,
        env.token_file().display(),
        authority.certificate().display()
    );
    let answer = timeout(PROMPTLY * 2, stdout_of(&env.installation, &command)).await;
    assert!(answer.expect("the operator is served").contains("no jobs"));
}

#[cfg(feature = "http")]
#[tokio::test]
#[ignore = "long suite: it measures the time of an answer"]
async fn bodies_that_never_end_do_not_starve_an_http_source() {
    let (port, destination) = (PortLease::take(), ScriptedBroker::accepting().await);
    let builder = BridgeBuilder::from_yaml(&format!(
        "sessions:
  web: {{ url: 'http://127.0.0.1:{}' }}
  cloud: {{ url: '{}', client_id: c }}
routes:
  all: {{ from: {{ session: web, topics: ['#'] }}, bindings: {{ out: {{ session: cloud }} }} }}
",
        port.port(),
        destination.url()
    ));
    let _bridge = builder.start().await;
    let _crowd = crowd(port.port(), 530, &IDLE[2..]).await;
    let answer = timeout(
        PROMPTLY * 2,
        http::request(port.port(), "POST", "/t", &[], "1"),
    )
    .await;
    assert_eq!(answer.expect("the client is served").unwrap().status, 202);
}

#[tokio::test]
async fn plan_tells_nothing_about_files_and_variables_and_a_reload_does_not_hang_on_a_pipe() {
    let login = |config: TestConfig| config.cloud("username: u").cloud("password: ${SECRET}");
    let env = start(Fixture::builder(login), "", Behaviour::new()).await;
    let path = env.installation.config_path();
    let running = std::fs::read_to_string(&path).unwrap();
    let fifo = path.with_file_name("fifo");
    let made = std::process::Command::new("mkfifo").arg(&fifo).status();
    assert!(made.unwrap().success());
    let (status, same) = plan(&env, &running).await;
    assert_eq!(
        (status, &same["changes"], &same["unchecked"]),
        (200, &json!([]), &json!([]))
    );

    // Each text gets the same answer, whatever stands in the place of `?`.
    let files = [
        "/etc/passwd",
        "/etc",
        "/no/such/file",
        "/etc/passwd/x",
        "/dev/zero",
        "fifo",
    ];
    let (password, url) = ("password: ${SECRET}", "url: mqtt://127.0.0.1");
    let token = "token: \"${TOKEN}\"";
    let tls = "tls: { ca_file: ?, certificate_file: ?, key_file: ? }\n    url: mqtts://127.0.0.1";
    for (from, to, values, status) in [
        (password, "password_file: ?", &files[..], 200),
        (url, tls, &files, 200),
        (token, "token_file: ?", &files, 200),
        ("data_dir: data", "data_dir: ?", &files, 200),
        (password, "password: ${?}", &["PATH", "UNSET"], 200),
        (
            "id: test",
            "id: \"${?}\"",
            &["SECRET", "PATH", "UNSET"],
            200,
        ),
        (
            "data_dir",
            "threads: ${?}\ndata_dir",
            &["SECRET", "UNSET"],
            422,
        ),
        (token, "token: ?", &[TOKEN, "another-guess-0123456789"], 200),
        (password, "password: ?", &["hunter2", "hunter3"], 200),
    ] {
        assert!(running.contains(from), "{from}");
        let mut answers = Vec::new();
        for value in values {
            answers.push(plan(&env, &running.replacen(from, &to.replace('?', value), 1)).await);
        }
        answers.dedup();
        assert_eq!(
            (answers.len(), answers[0].0),
            (1, status),
            "{to}: {answers:?}"
        );
        assert_ne!(answers[0].1, same, "{to}");
    }
    let with_fifo = running.replace(password, "password_file: fifo");
    let (_, plan) = plan(&env, &with_fifo).await;
    assert_eq!(plan["unchecked"], json!(["sessions.cloud.password_file"]));

    let admin = env.admin();
    let reload = async || admin.ask("POST", "/config/reload", "").await;
    std::fs::write(&path, with_fifo).unwrap();
    assert!(reload().await.body.contains("not a regular file"));
    std::fs::rename(&fifo, &path).unwrap();
    assert!(reload().await.body.contains("not a regular file"));
    std::fs::remove_file(&path).unwrap();
    std::fs::write(&path, running).unwrap();
    assert_eq!(reload().await.status, 200);
}
