//! HTTP: the conformance suite, and what only HTTP has.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bridge_system_tests::transports::{assert_hidden_from_viewers, command, holding, receiving};
use bridge_testkit::systems::{HttpApp, Nginx, ServerMessage};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{
    CertificateAuthority, PortLease, RawProperty, RawPublish, TlsFront, TunnelProxy, executable,
    http, wait_for, wait_until,
};

bridge_testkit::transport_conformance!(Nginx, executable(), memory);
bridge_testkit::transport_conformance!(Nginx, executable());
bridge_testkit::transport_conformance!(Nginx, executable(), login);
bridge_testkit::transport_conformance!(Nginx, executable(), closing);

async fn to_app(session: &str, binding: &str) -> (HttpApp, ConformanceSetup) {
    let app = HttpApp::start().await;
    let session = format!(
        "url: 'http://127.0.0.1:{}/v1?code=hidden', {session}",
        app.port()
    );
    let site = ConformanceSetup::sending(executable(), &session, binding).await;
    site.is_in(&["live"]).await;
    (app, site)
}

#[tokio::test]
async fn templates_make_the_request_and_a_publisher_cannot_change_its_login() {
    let binding = "method: PUT, path: 'things/{topic}', query: { unit: '{header[unit]}' }, id_header: Idempotency-Key, forward_headers: ['*']";
    let (app, site) = to_app(
        "username: me, password: pw, headers: { X-Api-Key: Köln }",
        binding,
    )
    .await;
    let pairs = [
        ("unit", "a&b"),
        ("Authorization", "Bearer x"),
        ("x-api-key", "x"),
        ("Content-Length", "99"),
        ("a b", "ä"),
        ("Bridge-Topic", "x"),
    ];
    site.publish([pairs
        .iter()
        .fold(RawPublish::new("a b", "7"), |message, (name, value)| {
            message.with(RawProperty::user(name, value))
        })])
    .await;
    site.until(|ledger| ledger.delivered == 1).await;
    let (head, body) = &app.accepted()[0];
    assert_eq!(
        [&head.method, &head.target, body],
        ["PUT", "/v1/things/a%20b?code=hidden&unit=a%26b", "7"]
    );
    assert_eq!(
        ["authorization", "x-api-key", "a%20b"].map(|name| head.header(name).unwrap()),
        ["Basic bWU6cHc=", "Köln", "ä"]
    );
    assert!(head.header("idempotency-key").is_some());
    assert_eq!(head.header("bridge-topic"), Some("a b"));
    assert!(
        head.headers.iter().all(|(_, value)| !value.ends_with('x')),
        "{head:?}"
    );
    for (arguments, expected) in [
        ("status", "http://127.0.0.1"),
        ("explain x", "method: PUT"),
        ("check --connect --publish", "things/bridge-check  accepted"),
    ] {
        let (succeeded, output) = command(&site, arguments).await;
        assert!(
            succeeded && output.contains(expected) && !output.contains("hidden"),
            "{output}"
        );
    }
}

#[tokio::test]
#[ignore = "long suite: it measures the time between requests"]
async fn i19_retry_after_is_honoured_and_no_overload_or_outage_spends_an_attempt() {
    let (app, site) = to_app("", "max_attempts: 1").await;
    let mut answers = [
        "429 No\nretry-after: 2\n\nslow down",
        "503 No",
        "408 No",
        "425 No",
        "502 No",
        "504 No",
    ]
    .into_iter();
    let times = Arc::new(Mutex::new(Vec::new()));
    let noted = times.clone();
    app.answer(move |_, _| {
        noted.lock().unwrap().push(Instant::now());
        answers.next().unwrap_or("200 OK").to_owned()
    });
    site.publish([RawPublish::new("t", "1")]).await;
    site.is_in(&["overloaded"]).await;
    let conditions = site.api("GET", "conditions").await.to_string();
    assert!(
        conditions.contains("HTTP 429 Too Many Requests: slow down"),
        "{conditions}"
    );
    site.until(|ledger| ledger.delivered == 1).await;
    let times = times.lock().unwrap();
    assert!(
        times.len() >= 7 && times[1] - times[0] >= Duration::from_secs(2),
        "{times:?}"
    );
    assert_eq!(
        site.bridge.output().matches("address_unavailable").count(),
        1
    );
}

#[tokio::test]
async fn i19_a_message_that_breaks_the_server_is_given_up_and_can_be_redriven() {
    let (app, site) = to_app("", "max_attempts: 3").await;
    app.answer(|_, body| {
        match body {
            "error" => "500 Oops\n\nnull pointer",
            "crash" => "",
            _ => "200 OK",
        }
        .to_owned()
    });
    site.publish(["error", "crash", "fine"].map(|payload| RawPublish::new("t", payload)))
        .await;
    site.until(|ledger| ledger.delivered == 1 && ledger.dead_letters == 2)
        .await;
    let letters = site.api("GET", "dead-letters").await["items"].take();
    assert!(
        letters
            .to_string()
            .contains("HTTP 500 Internal Server Error: null pointer"),
        "{letters}"
    );
    for letter in letters.as_array().unwrap() {
        assert!(
            letter["reason"] == "retries_exhausted" && letter["attempts"].as_u64() >= Some(3),
            "{letter}"
        );
    }
    app.answer(|_, _| "200 OK".to_owned());
    let (succeeded, output) = command(
        &site,
        "dead-letters redrive --reason retries_exhausted --yes",
    )
    .await;
    assert!(succeeded, "{output}");
    site.until(|ledger| ledger.delivered == 3).await;
    assert_eq!(app.accepted().len(), 3);
}

#[tokio::test]
async fn i06_a_server_that_returns_just_after_a_broken_request_spends_no_attempt() {
    let (app, site) = to_app("", "max_attempts: 1").await;
    let mut answers = [""].into_iter();
    app.answer(move |_, _| answers.next().unwrap_or("200 OK").to_owned());
    site.publish([RawPublish::new("t", "1")]).await;
    let ledger = site
        .until(|ledger| ledger.delivered + ledger.dead_letters == 1)
        .await;
    assert_eq!(ledger.dead_letters, 0);
}

#[tokio::test]
async fn an_oauth_token_is_reused_until_the_server_revokes_it() {
    let (issuer, mut number) = (HttpApp::start().await, 0);
    issuer.answer(move |_, _| {
        number += 1;
        match number {
            2 => "401 No\n\n{\"error\":\"invalid_client\"}".to_owned(),
            _ => format!("200 OK\n\n{{\"access_token\":\"t{number}\",\"expires_in\":600}}"),
        }
    });
    let session = format!(
        "oauth2: {{ token_url: 'http://127.0.0.1:{}/token', client_id: me, client_secret: pw, scope: a b }}",
        issuer.port()
    );
    let (app, site) = to_app(&session, "max_attempts: 1").await;
    for (valid, delivered) in [("Bearer t1", 2), ("Bearer t3", 4), ("Bearer t4", 6)] {
        app.answer(move |head, _| {
            if head.header("authorization") == Some(valid) {
                "200 OK"
            } else {
                "401 No"
            }
            .to_owned()
        });
        site.publish(["1", "2"].map(|payload| RawPublish::new("t", payload)))
            .await;
        site.until(|ledger| ledger.delivered == delivered).await;
    }
    let asked = issuer.accepted();
    assert_eq!(
        (asked.len(), asked[0].0.header("authorization")),
        (3, Some("Basic bWU6cHc="))
    );
    assert_eq!(asked[0].1, "grant_type=client_credentials&scope=a+b");
    assert!(site.bridge.output().contains("invalid_client"));
}

#[tokio::test]
async fn i07_a_source_answers_202_only_when_the_message_has_settled() {
    let port = PortLease::take();
    let session = format!(
        "url: 'http://127.0.0.1:{}/in', token: t, settle_timeout: 2s, max_body_size: 1 KiB",
        port.port()
    );
    let site = holding(&session, "['a/#']").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    let ask = async |method, path, token, body: &str| {
        http::request(
            port.port(),
            method,
            path,
            &[("authorization", token), ("idempotency-key", "k")],
            body,
        )
        .await
        .unwrap()
    };
    site.pause(true).await;
    let (is_queued, said) = command(&site, "inject route a/queued").await;
    assert!(is_queued, "{said}");
    let answer = ask("POST", "/in/a/x%20y", "Bearer t", "1").await;
    assert_eq!(
        (answer.status, answer.header("retry-after")),
        (503, Some("5"))
    );
    site.pause(false).await;
    for (method, path, token, body, status) in [
        ("POST", "/in/a/x%20y", "bearer t", "1", 202),
        ("POST", "/in/a/x%20y", "Bearer t", "2", 422),
        ("POST", "/in/a/x", "Bearer u", "1", 401),
        ("GET", "/in/a/x", "Bearer t", "", 405),
        ("POST", "/in/b", "Bearer t", "1", 404),
        ("POST", "/ina/x", "Bearer t", "1", 404),
        ("POST", "/in/a/%23", "Bearer t", "1", 400),
        ("POST", "/in/a/%0a", "Bearer t", "1", 400),
        ("POST", "/in/a/x", "Bearer t", &"1".repeat(1_025), 413),
    ] {
        assert_eq!(
            ask(method, path, token, body).await.status,
            status,
            "{method} {path}"
        );
    }
    assert_eq!(site.until(|ledger| ledger.delivered > 1).await.received, 1);
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "a/queued");
    let message = subscriber.recv(TIMEOUT).await.unwrap();
    assert_eq!(message.topic, "a/x y");
    assert_eq!(
        ServerMessage::from(message).headers,
        [("idempotency-key".into(), "k".into())].into()
    );
}

#[tokio::test]
async fn a_final_slash_does_not_matter_and_a_refused_request_is_a_condition() {
    let port = PortLease::take();
    let session = format!("url: 'http://127.0.0.1:{}/hidden'", port.port());
    let site = holding(&session, "['a/+', 'b/', 'c/+', 'c/d/']").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    let status = async |method, path| {
        http::request(port.port(), method, path, &[], "1")
            .await
            .unwrap()
            .status
    };
    for (path, topic) in [
        ("/hidden/a/x/", "a/x"),
        ("/hidden/b", "b/"),
        ("/hidden/b/", "b/"),
        ("/hidden/c/d/", "c/d/"),
        ("/hidden/c/d", "c/d"),
    ] {
        assert_eq!(status("POST", path).await, 202, "{path}");
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, topic);
    }
    assert_eq!(
        [status("GET", "/").await, status("POST", "/hidden/a").await],
        [405, 404]
    );
    let conditions = wait_for("the refusal is shown", TIMEOUT, async || {
        let conditions = site.api("GET", "conditions").await.to_string();
        conditions
            .contains("requests_refused")
            .then_some(conditions)
    })
    .await;
    let cause = "1 since the start, the latest for “/a”, with 404 (no route takes";
    assert!(
        conditions.contains(cause) && !conditions.contains("hidden"),
        "{conditions}"
    );
}

#[tokio::test]
async fn a_client_that_logs_in_only_after_a_401_does_not_count_as_refused() {
    let port = PortLease::take();
    let url = format!("http://127.0.0.1:{}", port.port());
    let site = holding(&format!("url: '{url}', username: u, password: p"), "['#']").await;
    site.subscribed().await;
    let (none, login) = (&[][..], &[("authorization", "Basic dTpw")][..]);
    // Only the last request is a second one without a login.
    for (headers, status) in [(none, 401), (login, 202), (none, 401), (none, 401)] {
        let answer = http::request(port.port(), "POST", "/t", headers, "1").await;
        assert_eq!(answer.unwrap().status, status);
    }
    let conditions = wait_for("the refusal is shown", TIMEOUT, async || {
        let conditions = site.api("GET", "conditions").await.to_string();
        conditions.contains("with 401").then_some(conditions)
    })
    .await;
    assert!(conditions.contains("1 since the start"), "{conditions}");
}

#[tokio::test]
async fn two_bridges_speak_https_with_certificates_and_a_reload_changes_them() {
    let (authority, port) = (CertificateAuthority::new(), PortLease::take());
    let session = |own: &bridge_testkit::CertifiedKeyFiles| {
        let [ca, certificate, key] = [&authority.certificate(), &own.certificate, &own.key]
            .map(|path| path.display().to_string());
        format!(
            "url: 'https://127.0.0.1:{}', tls: {{ ca_file: {ca}, certificate_file: {certificate}, key_file: {key} }}",
            port.port()
        )
    };
    let far = receiving(&session(&authority.server()), "['#']", "outbox").await;
    far.subscribed().await;
    let expired = session(&authority.expired_client("old"));
    let near =
        ConformanceSetup::sending(executable(), &expired, "path: '{topic}', max_attempts: 1").await;
    near.publish([RawPublish::new("t", "1")]).await;
    near.until(|ledger| ledger.queued == 1).await;
    let (path, next) = (
        near.installation.config_path(),
        near.installation.config_path().with_file_name("next.yaml"),
    );
    std::fs::write(
        &next,
        std::fs::read_to_string(&path)
            .unwrap()
            .replace(&expired, &session(&authority.client("new"))),
    )
    .unwrap();
    let (_, plan) = command(&near, &format!("plan {}", next.display())).await;
    assert!(plan.contains("session other: reconnects"), "{plan}");
    std::fs::rename(next, path).unwrap();
    near.bridge.sighup();
    far.until(|ledger| ledger.delivered == 1).await;
}

#[tokio::test]
async fn i05_too_many_headers_cost_one_message_and_a_refusal_shows_no_secret() {
    let (app, site) = to_app("token: very-secret", "forward_headers: [h*]").await;
    app.answer(|head, _| format!("400 No\n\nwhat is {:?}", head.header("authorization")));
    let many = (0..24_572).fold(RawPublish::new("t", "1"), |message, number| {
        message.with(RawProperty::user(&format!("h{number}"), "1"))
    });
    site.publish([many, RawPublish::new("t", "2")]).await;
    site.until(|ledger| ledger.dead_letters == 2).await;
    let letters = site.api("GET", "dead-letters").await.to_string();
    assert!(
        letters.contains("more than 1000 headers") && letters.contains("Bearer •••"),
        "{letters}"
    );
}

#[tokio::test]
async fn i43_only_a_reader_sees_a_payload_that_a_refusal_repeats() {
    let (app, site) = to_app("", "").await;
    app.answer(|_, _| "422 No\n\ninvalid: top-secret".to_owned());
    site.publish([RawPublish::new("t", "top-secret")]).await;
    site.until(|ledger| ledger.dead_letters == 1).await;
    assert_hidden_from_viewers(&site, "top-secret").await;
}

#[tokio::test]
async fn a_secret_of_a_binding_is_masked_where_a_server_repeats_it() {
    // Every test process has this variable.
    let secret = std::env::var("CARGO_MANIFEST_DIR").unwrap();
    let binding = "headers: { X-Site: 'at ${CARGO_MANIFEST_DIR}', X-Key: 'Key a-literal-key' }, \
                   query: { code: '${CARGO_MANIFEST_DIR}', db: telemetry }";
    let (app, site) = to_app("", binding).await;
    app.answer(|head, _| {
        let [site, key] = ["x-site", "x-key"].map(|name| head.header(name).unwrap_or_default());
        format!("400 No\n\n{site}; {key}; {}", head.target)
    });
    site.publish([RawPublish::new("t", "1")]).await;
    site.until(|ledger| ledger.dead_letters == 1).await;
    let letters = site.api("GET", "dead-letters").await.to_string();
    let masked = "at •••; •••; /v1?code=hidden&code=•••&db=telemetry";
    assert!(letters.contains(masked), "{letters}");
    let log = site.bridge.output();
    assert!(log.contains("HTTP 400") && !log.contains(&secret), "{log}");
    let (_, checked) = command(&site, "check --connect --publish").await;
    assert!(checked.contains("code=•••&db=telemetry"), "{checked}");
}

#[tokio::test]
#[ignore = "long suite: it waits 15 s for a token to expire"]
async fn a_valid_token_is_used_while_its_renewal_fails() {
    let (issuer, mut number) = (HttpApp::start().await, 0);
    issuer.answer(move |_, _| {
        number += 1;
        match number {
            1 => "200 OK\n\n{\"access_token\":\"t\",\"expires_in\":15}",
            _ => "503 No",
        }
        .to_owned()
    });
    let session = format!(
        "oauth2: {{ token_url: 'http://127.0.0.1:{}', client_id: me, client_secret: pw }}",
        issuer.port()
    );
    let (_app, site) = to_app(&session, "").await;
    let has_logged = |event| site.bridge.output().contains(event);
    let mut sent = 0;
    while !has_logged("credential_renewal_failed") {
        assert!(!has_logged("session_connection_lost"));
        site.publish([RawPublish::new("t", "1")]).await;
        sent += 1;
        site.until(|ledger| ledger.delivered == sent).await;
    }
    // The token expires three seconds after its renewal was due.
    bridge_testkit::wait_for("the expired token is not used", TIMEOUT, async || {
        site.publish([RawPublish::new("t", "1")]).await;
        has_logged("no OAuth 2 token").then_some(())?;
        has_logged("session_connection_lost").then_some(())
    })
    .await;
}

#[tokio::test]
async fn i35_requests_and_tokens_go_through_the_proxy_and_its_refusal_is_no_verdict() {
    let (app, issuer, authority) = (
        HttpApp::start().await,
        HttpApp::start().await,
        CertificateAuthority::new(),
    );
    issuer.answer(|_, _| "200 OK\n\n{\"access_token\":\"t\"}".to_owned());
    let proxy = TunnelProxy::start().await;
    let mut fronts = Vec::new();
    for (name, port) in [
        ("app.example", app.port()),
        ("login.example", issuer.port()),
    ] {
        let front = TlsFront::start(authority.server_named(&[name]), port).await;
        proxy.lead(&format!("{name}:443"), front.port());
        fronts.push(front);
    }
    proxy.require("Basic another");
    let session = format!(
        "url: 'https://app.example', tls: {{ ca_file: {0} }}, \
         oauth2: {{ token_url: 'https://login.example', client_id: me, client_secret: pw, tls: {{ ca_file: {0} }} }}, \
         proxy: {{ url: 'http://127.0.0.1:{1}', username: u, password: p }}",
        authority.certificate().display(),
        proxy.port()
    );
    let site = ConformanceSetup::sending(executable(), &session, "max_attempts: 1").await;
    site.publish([RawPublish::new("t", "1")]).await;
    wait_until("the log has the refusal", TIMEOUT, || {
        site.bridge
            .output()
            .contains("the proxy refuses the user name or the password")
    })
    .await;
    proxy.require("Basic dTpw");
    site.until(|ledger| ledger.delivered == 1).await;
    let (head, _) = &app.accepted()[0];
    assert_eq!(
        ["host", "authorization", "proxy-authorization"].map(|name| head.header(name)),
        [Some("app.example"), Some("Bearer t"), None]
    );
}

#[test]
fn a_proxy_is_refused_at_a_source_and_where_it_would_expose_credentials() {
    let from = "from: { session: web, topics: [t] }, bindings: { out: { session: mqtt } }";
    let to = "from: { session: mqtt, topics: [t] }, bindings: { out: { session: web } }";
    for (session, route, expected) in [
        (
            "url: 'http://127.0.0.1:1', proxy: { url: 'http://p:1' }",
            from,
            "a source listens, so it uses no proxy",
        ),
        (
            "url: 'https://a', proxy: { url: 'http://p:1', username: u, password: x }",
            to,
            "the proxy `p:1`",
        ),
        (
            "url: 'http://localhost', token: x, proxy: { url: 'http://p:1' }",
            to,
            "`localhost:80`",
        ),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = format!(
            "sessions: {{ mqtt: {{ url: 'mqtt://localhost', client_id: c }}, web: {{ {session} }} }}\n\
             routes: {{ all: {{ {route} }} }}"
        );
        std::fs::write(&file, text).unwrap();
        let output = std::process::Command::new(executable())
            .arg("check")
            .arg(file.path())
            .output()
            .unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(
            !output.status.success() && report.contains(expected),
            "{report}"
        );
    }
}

#[tokio::test]
async fn an_expired_certificate_of_a_source_is_explained_and_a_renewed_one_is_used() {
    let (authority, port) = (CertificateAuthority::new(), PortLease::take());
    let (own, url) = (
        authority.expired_server(),
        format!("url: 'https://localhost:{}'", port.port()),
    );
    let session = format!(
        "{url}, tls: {{ certificate_file: {}, key_file: {} }}",
        own.certificate.display(),
        own.key.display()
    );
    let far = receiving(&session, "['#']", "outbox").await;
    far.subscribed().await;
    let session = format!(
        "{url}, tls: {{ ca_file: {} }}",
        authority.certificate().display()
    );
    let near =
        ConformanceSetup::sending(executable(), &session, "path: '{topic}', max_attempts: 1").await;
    near.publish([RawPublish::new("t", "1")]).await;
    wait_until("the log has the reason", TIMEOUT, || {
        near.bridge
            .output()
            .contains("the server's certificate has expired")
    })
    .await;
    let renewed = authority.server();
    own.replace_certificate_with(&renewed);
    own.replace_key_with(&renewed);
    far.until(|ledger| ledger.delivered == 1).await;
}

#[tokio::test]
async fn a_new_secret_that_is_refused_with_400_falls_back_and_a_bad_message_is_still_refused() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("token");
    std::fs::write(&file, "old").unwrap();
    let (app, site) = to_app(&format!("token_file: {}", file.display()), "").await;
    app.answer(|head, body| {
        let is_good = head.header("authorization") == Some("Bearer old") && body != "bad";
        if is_good { "200 OK" } else { "400 Bad Request" }.to_owned()
    });
    let mut rounds = 0;
    while !site.bridge.output().contains("credentials_not_renewed") {
        site.publish(["bad", "good"].map(|it| RawPublish::new("t", it)))
            .await;
        rounds += 1;
        let ledger = site
            .until(|it| it.delivered + it.dead_letters == 2 * rounds)
            .await;
        assert_eq!(ledger.delivered, rounds);
        if rounds == 1 {
            std::fs::write(&file, "new").unwrap();
        }
    }
    // The server changes while the old secret is tried first.
    app.answer(|head, _| {
        let is_good = head.header("authorization") == Some("Bearer new");
        if is_good { "200 OK" } else { "400 Bad Request" }.to_owned()
    });
    site.publish([RawPublish::new("t", "good")]).await;
    let ledger = site
        .until(|it| it.delivered + it.dead_letters > 2 * rounds)
        .await;
    assert_eq!(ledger.dead_letters, rounds);
}

#[tokio::test]
async fn a_token_server_that_repeats_the_request_shows_no_secret() {
    let issuer = HttpApp::start().await;
    issuer.answer(|head, _| {
        format!(
            "401 No\n\n{{\"error\":\"bad: {}\"}}",
            head.header("authorization").unwrap()
        )
    });
    let session = format!(
        "url: 'http://127.0.0.1:1', oauth2: {{ token_url: 'http://127.0.0.1:{}', client_id: me, client_secret: pw }}",
        issuer.port()
    );
    let site = ConformanceSetup::sending(executable(), &session, "").await;
    wait_until("it is logged", TIMEOUT, || {
        site.bridge.output().contains("HTTP 401")
    })
    .await;
    assert!(!site.bridge.output().contains("bWU6cHc"));
}

#[tokio::test]
async fn i43_a_request_has_the_type_of_its_body_and_any_value_in_its_path() {
    let (app, site) = to_app(
        "",
        "path: \"to/{header[to]|default('x/y')}\", steps: [decode: cbor]",
    )
    .await;
    let message =
        |to| RawPublish::new("a", &b"\xa1\x61t\x15"[..]).with(RawProperty::user("to", to));
    let cbor = RawProperty::ContentType("application/cbor".into());
    site.publish([message("+4930123456"), message("a/b#50% ä").with(cbor)])
        .await;
    site.until(|ledger| ledger.delivered == 2).await;
    let requests = app.accepted();
    let seen = requests.iter().map(|(head, body)| {
        [
            head.target.as_str(),
            head.header("content-type").unwrap(),
            body,
        ]
    });
    assert_eq!(
        seen.collect::<Vec<_>>(),
        [
            [
                "/v1/to/%2B4930123456?code=hidden",
                "application/json",
                r#"{"t":21}"#
            ],
            [
                "/v1/to/a%2Fb%2350%25%20%C3%A4?code=hidden",
                "application/json",
                r#"{"t":21}"#
            ],
        ]
    );
}
