//! HTTP and strangers: repeated, signed and forged requests, and the headers of publishers.

use std::io::Read as _;
use std::time::{Duration, Instant};

use bridge_system_tests::transports::{command, holding, receiving};
use bridge_testkit::systems::{HttpApp, ServerMessage};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{PortLease, RawProperty, RawPublish, executable, http, wait_until};
use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

async fn listening(fields: &str) -> (PortLease, ConformanceSetup) {
    let port = PortLease::take();
    let session = format!("url: 'http://127.0.0.1:{}', {fields}", port.port());
    let site = receiving(&session, "['#']", "outbox").await;
    site.subscribed().await;
    (port, site)
}

async fn post(port: &PortLease, headers: &[(&str, &str)], body: &str) -> u16 {
    let answer = http::request_within(TIMEOUT, port.port(), "POST", "/t", headers, body).await;
    answer.unwrap().status
}

#[tokio::test]
async fn a_key_survives_a_kill_if_and_only_if_its_message_has_settled() {
    let port = PortLease::take();
    let session = format!(
        "url: 'http://127.0.0.1:{}', settle_timeout: 2s",
        port.port()
    );
    let mut site = holding(&session, "['#']").await;
    site.subscribed().await;
    site.pause(true).await;
    let mut subscriber = site.subscriber().await;
    let send = async |key, body| post(&port, &[("idempotency-key", key)], body).await;
    assert_eq!(send("a", "1").await, 202);
    site.kill_and_start().await;
    assert_eq!([send("a", "1").await, send("a", "other").await], [202, 422]);
    assert_eq!(send("b", "2").await, 503);
    site.kill_and_start().await;
    site.pause(false).await;
    for (key, body) in [("b", "2"), ("a", "1"), ("c", "3")] {
        assert_eq!(send(key, body).await, 202);
    }
    for payload in ["1", "2", "3"] {
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, payload);
    }
}

/// The secret, the body and the signature are the example in the documentation of GitHub.
#[tokio::test]
async fn a_source_takes_only_signed_requests() {
    let (port, site) = listening("signature: { secret: \"It's a Secret to Everybody\" }").await;
    let mut subscriber = site.subscriber().await;
    let signed = [(
        "X-Hub-Signature-256",
        "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17",
    )];
    assert_eq!(post(&port, &[], "Hello, World!").await, 401);
    assert_eq!(post(&port, &signed, "Hello, World?").await, 401);
    assert_eq!(post(&port, &signed, "Hello, World!").await, 202);
    let message = ServerMessage::from(subscriber.recv(TIMEOUT).await.unwrap());
    assert!(
        message.payload == "Hello, World!" && message.headers.is_empty(),
        "{message:?}"
    );

    // The secret is never sent, and it counts as a login. Without TLS, a request can be repeated.
    let path = site.installation.config_path();
    let local = format!("127.0.0.1:{}", port.port());
    let open = std::fs::read_to_string(&path)
        .unwrap()
        .replace(&local, "0.0.0.0:1");
    let path = path.with_file_name("open.yaml");
    std::fs::write(&path, open).unwrap();
    let (succeeded, output) = command(&site, &format!("check {}", path.display())).await;
    assert!(!succeeded && output.contains("send it again"), "{output}");
    assert!(!output.contains("everybody"), "{output}");
}

#[tokio::test]
async fn one_bridge_signs_what_another_one_checks_and_a_publisher_cannot_choose_the_id() {
    let signature = "signature: { secret: whsec_c2VjcmV0, format: standard_webhooks }";
    let (port, far) = listening(signature).await;
    let session = format!("url: 'http://127.0.0.1:{}', {signature}", port.port());
    let near = ConformanceSetup::sending(executable(), &session, "path: t").await;
    let forged = |_| RawPublish::new("t", "1").with(RawProperty::user("webhook-id", "same"));
    near.publish((0..2).map(forged)).await;
    far.until(|ledger| ledger.delivered == 2).await;
}

#[tokio::test]
async fn a_web_page_cannot_send_a_message_unless_it_is_allowed() {
    let (port, site) = listening("allowed_origins: ['https://app.example']").await;
    let rebound = format!("http://127.0.0.1:{}", port.port());
    for (name, value, status) in [
        ("origin", "https://evil.example", 403),
        ("origin", "https://app.example.evil.example", 403),
        ("origin", "null", 403),
        ("origin", &rebound, 403),
        ("sec-fetch-site", "cross-site", 403),
        ("origin", "https://app.example", 202),
        // Another bridge sends the user properties of a message as headers.
        ("origin", "plant-7", 202),
        // The `fetch` of Node.js sends this header.
        ("sec-fetch-mode", "cors", 202),
    ] {
        assert_eq!(post(&port, &[(name, value)], "1").await, status, "{value}");
    }
    assert_eq!(site.until(|ledger| ledger.delivered >= 3).await.received, 3);
    assert_eq!(site.bridge.output().matches("origin_refused").count(), 1);
}

#[tokio::test]
#[ignore = "long suite: it measures the time of 40 logins"]
async fn wrong_tokens_are_logged_and_slowed_and_the_right_one_still_works() {
    let (port, site) = listening("token: the-right-token").await;
    let began = Instant::now();
    for _ in 0..40 {
        assert_eq!(
            post(&port, &[("authorization", "Bearer a-guess")], "1").await,
            401
        );
    }
    assert!(
        began.elapsed() >= Duration::from_secs(1),
        "{:?}",
        began.elapsed()
    );
    assert_eq!(
        post(&port, &[("authorization", "Bearer the-right-token")], "1").await,
        202
    );
    let lines = || site.bridge.output().matches("source_login_failed").count();
    wait_until("the log has the first ones", TIMEOUT, || lines() >= 10).await;
    assert!(lines() < 12 && !site.bridge.output().contains("a-guess"));
}

#[tokio::test]
async fn a_source_refuses_everybody_while_the_file_of_its_secret_is_gone() {
    let signature = "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17";
    let refuses = async |fields: &str, secret: &str, header: (&str, &str)| {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        std::fs::write(&path, secret).unwrap();
        let (port, _site) = listening(&fields.replace("FILE", path.to_str().unwrap())).await;
        let send = async || post(&port, &[header], "Hello, World!").await;
        assert_eq!(send().await, 202);

        std::fs::remove_file(&path).unwrap();

        let is_refused = async || (send().await == 503).then_some(());
        bridge_testkit::wait_for("the secret has ended", TIMEOUT, is_refused).await;
        std::fs::write(&path, secret).unwrap();
        assert_eq!(send().await, 202, "{fields}");
    };
    tokio::join!(
        refuses("token_file: FILE", "abc", ("authorization", "Bearer abc")),
        refuses(
            "username: me, password_file: FILE",
            "pw",
            ("authorization", "Basic bWU6cHc=")
        ),
        refuses(
            "signature: { secret_file: FILE }",
            "It's a Secret to Everybody",
            ("X-Hub-Signature-256", signature)
        ),
    );
}

#[tokio::test]
async fn no_spelling_lets_a_publisher_set_a_header_of_the_session_or_the_binding() {
    let app = HttpApp::start().await;
    let session = format!(
        "url: 'http://127.0.0.1:{}', headers: {{ X-Tenant: ours }}",
        app.port()
    );
    let binding = "headers: { X-Site-Id: ours, X-User: '' }, forward_headers: ['*']";
    let site = ConformanceSetup::sending(executable(), &session, binding).await;
    let names = [
        "X_Tenant",
        "x.tenant",
        "X~Tenant",
        "X*Site!ID",
        "X_Site-ID",
        "X_User",
        "Content_Length",
        "Content_Type",
        "Transfer_Encoding",
        "X.Forwarded.For",
        "bridge_message_id",
        "bridge_topic",
    ];
    let message = RawPublish::new("t", "1").with(RawProperty::user("own_name", "kept"));
    let forge = |message: RawPublish, name| message.with(RawProperty::user(name, "forged"));
    site.publish([names.into_iter().fold(message, forge)]).await;
    site.until(|ledger| ledger.delivered == 1).await;
    let (head, _) = &app.accepted()[0];
    assert!(
        head.headers.iter().all(|(_, value)| value != "forged"),
        "{head:?}"
    );
    assert_eq!(
        ["x-tenant", "x-site-id", "own_name"].map(|name| head.header(name)),
        [Some("ours"), Some("ours"), Some("kept")]
    );
}

#[tokio::test]
async fn a_token_that_the_server_repeats_with_escapes_is_not_shown() {
    let app = HttpApp::start().await;
    app.answer(|head, _| {
        let echo = head.header("authorization").unwrap().replace('/', "\\/");
        format!("400 No\n\n{{\"got\":\"{echo}\"}}")
    });
    let session = format!(
        "url: 'http://127.0.0.1:{}', token: hunter/ö/hunter",
        app.port()
    );
    let site = ConformanceSetup::sending(executable(), &session, "").await;
    site.publish([RawPublish::new("t", "1")]).await;
    site.until(|ledger| ledger.dead_letters == 1).await;
    let shown = site.api("GET", "dead-letters").await.to_string() + &site.bridge.output();
    assert!(
        shown.contains("Bearer •••") && !shown.contains("hunter"),
        "{shown}"
    );
}

#[tokio::test]
async fn check_connect_fails_for_a_server_of_another_protocol() {
    let broker = bridge_testkit::Mosquitto::builder().start().await;
    for scheme in ["http", "redis"] {
        let session = format!(
            "url: '{scheme}://127.0.0.1:{}', answer_timeout: 2s",
            broker.port()
        );
        let site = ConformanceSetup::sending(executable(), &session, "").await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert!(!succeeded, "{output}");
    }
}

/// Starts the bridge again with this memory budget.
async fn set_memory(site: &mut ConformanceSetup, budget: &str) {
    let with_budget = |text: &str| format!("limits: {{ memory: {budget} }}\n{text}");
    site.installation.edit(with_budget);
    site.kill_and_start().await;
}

/// Sends a request with these further headers, and with the beginning of its body.
async fn begin_post(port: &PortLease, headers: &str, body: &[u8]) -> TcpStream {
    let head = format!("POST /t HTTP/1.1\r\nhost: x\r\n{headers}\r\n\r\n");
    let address = ("127.0.0.1", port.port());
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.write_all(body).await.unwrap();
    stream
}

async fn status_line(mut stream: TcpStream) -> String {
    let mut line = [0; 12];
    stream.read_exact(&mut line).await.unwrap();
    String::from_utf8_lossy(&line).into_owned()
}

/// A budget of 256 MiB allows 8 MiB.
#[tokio::test]
async fn i43_the_largest_body_follows_from_the_memory_budget() {
    const LARGEST: usize = 8 << 20;
    let (port, mut site) = listening("settle_timeout: 5m").await;
    set_memory(&mut site, "256 MiB").await;
    let mut subscriber = site.subscriber().await;
    assert_eq!(post(&port, &[], &"x".repeat(LARGEST)).await, 202);
    let length = format!("content-length: {}", LARGEST + 1);
    let refused = begin_post(&port, &length, b"").await;
    assert_eq!(status_line(refused).await, "HTTP/1.1 413");
    for (size, expected) in [(LARGEST + 1, "HTTP/1.1 413"), (LARGEST, "HTTP/1.1 202")] {
        let plain = vec![b'x'; size];
        let mut body = Vec::new();
        let mut encoder = GzEncoder::new(&plain[..], flate2::Compression::fast());
        encoder.read_to_end(&mut body).unwrap();
        let headers = format!("content-encoding: gzip\r\ncontent-length: {}", body.len());
        let sent = begin_post(&port, &headers, &body).await;
        assert_eq!(status_line(sent).await, expected, "{size} bytes");
    }
    for _ in 0..2 {
        let arrived = subscriber.recv(TIMEOUT).await.unwrap();
        assert_eq!(arrived.payload.len(), LARGEST);
    }
}

#[tokio::test]
async fn i34_a_large_body_that_stalls_delays_no_ordinary_one() {
    // More than the buffers of a socket hold, so the bridge has reserved its memory when all is written.
    const SIZE: usize = 48 << 20;
    let (port, mut site) = listening("settle_timeout: 5m, answer_timeout: 1h").await;
    set_memory(&mut site, "2 GiB").await;
    let mut chunk = format!("{SIZE:x}\r\n").into_bytes();
    chunk.resize(chunk.len() + SIZE, b'x');
    let _stalled = begin_post(&port, "transfer-encoding: chunked", &chunk).await;
    assert_eq!(post(&port, &[], &"y".repeat(1 << 20)).await, 202);
}

#[tokio::test]
async fn i34_open_chunked_uploads_delay_neither_a_plain_body_nor_a_compressed_one() {
    let (port, _site) = listening("settle_timeout: 5m, answer_timeout: 1h").await;
    let chunk = format!("{:x}\r\n{}\r\n", 9_000, "x".repeat(9_000));
    let mut uploads = Vec::new();
    for _ in 0..8 {
        uploads.push(begin_post(&port, "transfer-encoding: chunked", chunk.as_bytes()).await);
    }
    assert_eq!(post(&port, &[], &"y".repeat(20_000)).await, 202);
    let mut body = Vec::new();
    let mut encoder = GzEncoder::new(&b"21.5"[..], flate2::Compression::fast());
    encoder.read_to_end(&mut body).unwrap();
    let headers = format!("content-encoding: gzip\r\ncontent-length: {}", body.len());
    let compressed = begin_post(&port, &headers, &body).await;
    assert_eq!(status_line(compressed).await, "HTTP/1.1 202");
    for mut upload in uploads {
        upload.write_all(b"0\r\n\r\n").await.unwrap();
        assert_eq!(status_line(upload).await, "HTTP/1.1 202");
    }
}

#[tokio::test]
async fn a_compressed_body_arrives_decoded_and_cannot_exceed_the_limit() {
    let (port, site) = listening("max_body_size: 4 KiB").await;
    let mut subscriber = site.subscriber().await;
    let (level, text, bomb) = (
        flate2::Compression::best(),
        &b"21.5"[..],
        vec![b' '; 1 << 20],
    );
    let bodies: [(_, Box<dyn std::io::Read>, _); 7] = [
        ("gzip", Box::new(GzEncoder::new(&bomb[..], level)), "413"),
        ("gzip", Box::new(text), "400"),
        ("br", Box::new(text), "415"),
        ("GZIP", Box::new(GzEncoder::new(text, level)), "202"),
        ("deflate", Box::new(ZlibEncoder::new(text, level)), "202"),
        ("deflate", Box::new(DeflateEncoder::new(text, level)), "202"),
        ("identity", Box::new(text), "202"),
    ];
    for (coding, mut encoder, status) in bodies {
        let (mut body, mut answer) = (Vec::new(), String::new());
        encoder.read_to_end(&mut body).unwrap();
        let head = format!(
            "POST /t HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-encoding: {coding}\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        let mut stream = TcpStream::connect(("127.0.0.1", port.port()))
            .await
            .unwrap();
        stream
            .write_all(&[head.as_bytes(), &body].concat())
            .await
            .unwrap();
        stream.read_to_string(&mut answer).await.unwrap();
        assert!(
            answer.starts_with(&format!("HTTP/1.1 {status}")),
            "{coding}: {answer}"
        );
        if status == "202" {
            let message = ServerMessage::from(subscriber.recv(TIMEOUT).await.unwrap());
            assert!(
                message.payload == "21.5" && message.headers.is_empty(),
                "{message:?}"
            );
        }
    }
}

#[tokio::test]
async fn i43_only_the_listed_properties_of_a_publisher_become_headers() {
    for (binding, expected) in [("", None), ("forward_headers: [X-UNIT-*]", Some("sent"))] {
        let app = HttpApp::start().await;
        let session = format!("url: 'http://127.0.0.1:{}'", app.port());
        let site = ConformanceSetup::sending(executable(), &session, binding).await;
        let names = ["X-User", "bridge-user", "x-unit-of-v", "traceparent"];
        let add = |message: RawPublish, name| message.with(RawProperty::user(name, "sent"));
        site.publish([names.into_iter().fold(RawPublish::new("t", "1"), add)])
            .await;
        site.until(|ledger| ledger.delivered == 1).await;
        let (head, _) = &app.accepted()[0];
        assert_eq!(
            names.map(|name| head.header(name)),
            [None, None, expected, Some("sent")]
        );
    }
}

#[tokio::test]
async fn i43_only_the_listed_headers_of_a_request_reach_subscribers() {
    let port = PortLease::take();
    let session = format!("url: 'http://127.0.0.1:{}'", port.port());
    let route = "from: { session: other, topics: ['#'] }, bindings: { \
        out: { session: mqtt, topic: 'plain/{header[x-event]}' }, \
        listed: { session: mqtt, topic: listed, forward_headers: [X-Event] } }";
    let site = ConformanceSetup::start(executable(), &session, route).await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    let headers = [("X-Auth-Token", "top-secret"), ("X-Event", "push")];
    let answer = http::request(port.port(), "POST", "/t?key=top-secret", &headers, "1").await;
    assert_eq!(answer.unwrap().status, 202);
    for message in subscriber.collect(2, TIMEOUT).await.unwrap() {
        let properties = format!("{:?}", message.properties);
        assert!(
            ["plain/push", "listed"].contains(&&*message.topic),
            "{message:?}"
        );
        assert!(!properties.contains("top-secret"), "{properties}");
        assert_eq!(properties.contains("push"), message.topic == "listed");
    }
}

#[tokio::test]
async fn i43_a_dead_letter_has_only_the_headers_that_its_route_names() {
    let port = PortLease::take();
    let session = format!("url: 'http://127.0.0.1:{}'", port.port());
    let route = "from: { session: other, topics: ['#'] }, trail_key: X-Order, \
        steps: [{ filter: '$headers[\"x-step\"] != null' }], bindings: { out: { session: mqtt, \
        topic: '{header[x-topic]}/{header[x-absent]}', forward_headers: [X-List*] } }";
    let site = ConformanceSetup::start(executable(), &session, route).await;
    site.subscribed().await;
    let headers = [
        ("X-Auth-Token", "top-secret"),
        ("X-Order", "for-the-trail"),
        ("X-Step", "for-the-step"),
        ("X-Topic", "for-the-topic"),
        ("X-Listed", "for-the-destination"),
    ];
    let answer = http::request(port.port(), "POST", "/t?key=top-secret", &headers, "1").await;
    assert_eq!(answer.unwrap().status, 202);
    site.until(|ledger| ledger.dead_letters == 1).await;
    let (succeeded, letters) = command(&site, "dead-letters export").await;
    assert!(succeeded, "{letters}");
    for (name, value) in headers {
        let is_named = name != "X-Auth-Token";
        assert_eq!(letters.contains(value), is_named, "{name}: {letters}");
    }
}
