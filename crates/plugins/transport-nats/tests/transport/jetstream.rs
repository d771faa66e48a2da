//! NATS JetStream: the conformance suite, and what only NATS has.

use std::ops::Range;
use std::time::Duration;

use bridge_system_tests::recipe::{self, PLANT, Recipe};
use bridge_system_tests::transports::{
    command, edit, has_condition, has_counts, holding, receiving,
};
use bridge_testkit::systems::{JetStream, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{
    CertificateAuthority, CutMode, Mosquitto, RawClient, RawProperty, RawPublish, executable,
    wait_for,
};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};

bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    JetStream,
    executable()
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    JetStream,
    executable(),
    login
);
bridge_testkit::transport_conformance!(JetStream, executable(), round_trip);
bridge_testkit::transport_conformance!(JetStream, executable(), closing);

async fn sending(nats: &JetStream, binding: &str) -> ConformanceSetup {
    let session = format!("url: '{}'", nats.destination().0);
    ConformanceSetup::sending(executable(), &session, binding).await
}

async fn connection_losses(site: &ConformanceSetup) -> u64 {
    let metrics = site.bridge.metrics().await;
    let losses = metrics.whole(
        "bridge_session_connection_losses_total",
        &[("session", "other")],
    );
    losses.unwrap()
}

/// The only consumer of the stream `numbers`.
async fn consumer(nats: &JetStream) -> serde_json::Value {
    let mut list = nats.client().values("api CONSUMER.LIST.numbers {}").await;
    list[0]["consumers"][0].take()
}

/// The next messages have these numbers.
async fn receives(subscriber: &mut RawClient, numbers: Range<u64>) {
    for number in numbers {
        assert_eq!(
            subscriber.recv(TIMEOUT).await.unwrap().text(),
            number.to_string()
        );
    }
}

async fn stop(site: &mut ConformanceSetup) {
    site.bridge.sigterm();
    assert!(site.bridge.wait().await.success());
}

#[tokio::test]
async fn the_recipe_carries_a_reading_out_and_a_command_back() {
    let (plant, nats) = tokio::join!(Mosquitto::start(), JetStream::start_with(""));
    let client = nats.client();
    client.run("stream sensors", "").await;
    client.run("stream commands", "").await;
    let ports = [(PLANT, plant.port()), ("localhost:4222", nats.port())];
    let recipe = Recipe::run(executable(), "nats.yaml", &ports).await;
    recipe.command("check --connect").await;
    let mut reader = recipe::subscriber(&plant, "commands/#").await;

    recipe::publish_as_in("docs/src/nats.md", &[&plant]).await;
    client.run("write commands.pump.a/b", "stop").await;

    recipe.settled("telemetry", "to-nats", 1, 0).await;
    let reading = client.values("show sensors").await.remove(0);
    assert_eq!(reading["subject"], "sensors.boiler");
    assert_eq!(
        recipe::next(&mut reader, 1).await,
        ["commands/pump/a%2Fb stop"]
    );
}

#[tokio::test]
async fn the_stream_drops_a_message_that_is_sent_again_and_no_publisher_controls_the_stream() {
    let nats = JetStream::start().await;
    nats.client()
        .run(r#"stream numbers {"allow_rollup_hdrs":true}"#, "")
        .await;
    let site = sending(&nats, "").await;
    site.is_in(&["live"]).await;
    let proxy = nats.destination().1;
    proxy.stall_answers();
    let message = |n: u32| {
        RawPublish::new("numbers", n.to_string())
            .with(RawProperty::user("Nats-Rollup", "all"))
            .with(RawProperty::user("Nats-Msg-Id", "same"))
    };
    site.publish((0..100).map(message)).await;
    wait_for("the stream has a message", TIMEOUT, async || {
        (nats.stored().await > 0).then_some(())
    })
    .await;
    proxy.cut(CutMode::Reset);
    proxy.resume();
    site.until(|ledger| ledger.delivered == 100).await;
    assert_eq!(nats.arrivals().await.len(), 100);

    edit(
        &site,
        "session: other,",
        "session: other, message_id: '{payload}',",
    )
    .await;
    site.publish([7, 7].map(message)).await;
    site.until(|ledger| (ledger.delivered, ledger.dropped) == (101, 1))
        .await;
}

#[tokio::test]
#[ignore = "long suite: it measures the time of a backlog"]
async fn i35_forbidden_silent_and_impossible_subjects_cost_only_themselves() {
    let nats = JetStream::start().await;
    // With such a subscriber, the server does not say that a subject has no stream.
    let monitor = tokio::net::TcpStream::connect(("127.0.0.1", nats.port())).await;
    let mut monitor = BufReader::new(monitor.unwrap()).lines();
    let greeting = b"CONNECT {\"verbose\":false}\r\nSUB silent.> 1\r\nPING\r\n";
    monitor.get_mut().write_all(greeting).await.unwrap();
    while monitor.next_line().await.unwrap().unwrap() != "PONG" {}
    let site = sending(&nats, "subject: \"{topic|replace('-', '.')}\"").await;
    let message = |n: u32| match n % 10 {
        1..=3 => RawPublish::new(format!("denied-{n}"), "bad"),
        4 => RawPublish::new(format!("silent-{n}"), "bad"),
        _ if n == 5 => RawPublish::new("a b", "bad"),
        _ if n == 6 => RawPublish::new("numbers", vec![0; 2 << 20]),
        _ => RawPublish::new("numbers", n.to_string()),
    };
    site.pause(true).await;
    site.publish((0..1_000).map(message)).await;
    site.until(|ledger| ledger.queued == 1_000).await;
    let began = tokio::time::Instant::now();
    site.pause(false).await;

    has_counts(&site, |it| {
        (it.delivered, it.deferred, it.dead_letters) == (598, 400, 2)
    })
    .await;
    assert!(
        began.elapsed() < Duration::from_secs(20),
        "it has waited for `answer_timeout`"
    );
    assert_eq!(nats.arrivals().await.len(), 598);
    site.publish([RawPublish::new("denied-again", "bad")]).await;
    wait_for(
        "a condition has the text of the server",
        TIMEOUT,
        async || {
            let conditions = site.api("GET", "conditions").await.to_string();
            conditions.contains("Permissions Violation").then_some(())
        },
    )
    .await;
    assert!(
        !site.bridge.output().contains("session_connection_lost"),
        "I01"
    );
}

#[tokio::test]
#[ignore = "long suite: it waits 3 s for a delivery that must not come"]
async fn i19_a_message_that_waits_in_the_bridge_is_not_delivered_again() {
    let mut nats = JetStream::start().await;
    let session = JetStream::session(&nats.source().0);
    let site = holding(&session, "[numbers]").await;
    site.subscribed().await;
    site.pause(true).await;
    nats.feed(0..4).await;
    has_counts(&site, |ledger| ledger.queued == 1).await;
    // Three times `ack_wait` have to pass without an event.
    let end = tokio::time::Instant::now() + Duration::from_secs(3);
    let consumer = wait_for("the time passes", TIMEOUT, async || {
        let mut list = nats.client().values("api CONSUMER.LIST.numbers {}").await;
        (tokio::time::Instant::now() > end).then(|| list[0]["consumers"][0].take())
    })
    .await;
    assert_eq!(consumer["num_ack_pending"], 3);
    assert_eq!(consumer["delivered"]["consumer_seq"], 4, "{consumer}");

    // The server would give up messages with this limit.
    let mut config = consumer["config"].clone();
    config["max_deliver"] = 5.into();
    let name = consumer["name"].as_str().unwrap();
    let body = serde_json::json!({ "stream_name": "numbers", "config": config });
    site.bridge.pause();
    for request in [
        format!("CONSUMER.DELETE.numbers.{name} null"),
        format!("CONSUMER.DURABLE.CREATE.numbers.{name} {body}"),
    ] {
        let answer = nats.client().values(&format!("api {request}")).await;
        assert!(answer[0]["error"].is_null(), "{answer:?}");
    }
    nats.source().1.cut(CutMode::Reset);
    site.bridge.resume();
    has_condition(&site, "max_deliver: -1").await;
}

#[tokio::test]
async fn i27_i29_a_missing_or_forbidden_stream_costs_only_its_filter_and_a_deleted_one_is_reported()
{
    let mut nats = JetStream::start().await;
    let session = JetStream::session(&nats.source().0);
    nats.client().run("stream secret", "").await;
    let site = receiving(&session, "[late/+, secret, numbers]", "outbox").await;
    let mut subscriber = site.subscriber().await;
    has_condition(&site, "no stream has the subjects `late.*`").await;
    let (succeeded, said) = command(&site, "check --connect").await;
    assert!(!succeeded && said.contains("`late.*`"), "{said}");
    has_condition(&site, "Permissions Violation").await;
    nats.feed(0..1).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "numbers");

    // The new stream begins with the same sequence number.
    for payload in ["first", "second"] {
        nats.client().run("delete late", "").await;
        nats.client().run("stream late", "").await;
        nats.client().run("write late.a", payload).await;
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), payload);
    }
    has_condition(&site, "source_loss").await;
    assert!(
        !site.bridge.output().contains("filter=numbers"),
        "a forbidden filter stops another"
    );
    assert!(!site.bridge.output().contains("session_connection_lost"));
}

#[tokio::test]
async fn a_credentials_file_logs_in_and_a_wrong_authority_is_explained() {
    let (folder, authority) = (tempfile::tempdir().unwrap(), CertificateAuthority::new());
    let nats = JetStream::start_with(&JetStream::credentials(folder.path()).await).await;
    let file = folder.path().join("user.creds").display().to_string();
    nats.client()
        .run(&format!("stream numbers {file}"), "")
        .await;
    let site = sending(&nats, "").await;
    site.publish([RawPublish::new("numbers", "1")]).await;
    has_condition(&site, "authorization violation").await;
    edit(
        &site,
        "other: {",
        &format!("other: {{ credentials_file: {file},"),
    )
    .await;
    site.until(|ledger| ledger.delivered == 1).await;

    let (server, client) = (authority.server(), authority.client("bridge"));
    let ca = authority.certificate().display().to_string();
    let nats = JetStream::start_with(&format!(
        "authorization {{ token: t0ken }}\ntls {{ cert_file: '{}', key_file: '{}', ca_file: '{ca}', verify: true }}",
        server.certificate.display(),
        server.key.display()
    ))
    .await;
    let session = format!(
        "url: 'natss://localhost:{}', token: t0ken, tls: {{ certificate_file: {}, key_file: {} }}",
        nats.port(),
        client.certificate.display(),
        client.key.display()
    );
    let site = ConformanceSetup::sending(executable(), &session, "subject: nowhere").await;
    site.publish([RawPublish::new("numbers", "1")]).await;
    has_condition(&site, "ca_file").await;
    edit(&site, "tls: {", &format!("tls: {{ ca_file: {ca},")).await;
    has_condition(&site, "no stream has the subject `nowhere`").await;
}

#[tokio::test]
async fn i07_two_bindings_to_one_stream_each_store_their_copy_of_each_part() {
    let nats = JetStream::start().await;
    let route = "from: { session: mqtt, topics: [t] }, steps: [split: '.[]'], bindings: { \
        out: { session: other, subject: numbers.a }, copy: { session: other, subject: numbers.b } }";
    let site = ConformanceSetup::start(
        executable(),
        &JetStream::session(&nats.destination().0),
        route,
    )
    .await;
    site.subscribed().await;
    site.publish([RawPublish::new("t", "[1, 2]")]).await;
    wait_for("the stream has four", TIMEOUT, async || {
        (nats.stored().await == 4).then_some(())
    })
    .await;
}

#[tokio::test]
async fn i32_a_message_that_the_client_cannot_parse_stops_only_its_stream_until_it_is_removed() {
    let mut nats = JetStream::start().await;
    nats.client().run("stream good", "").await;
    let mut publisher = tokio::net::TcpStream::connect(("127.0.0.1", nats.port()))
        .await
        .unwrap();
    let bad =
        b"CONNECT {\"headers\":true}\r\nHPUB numbers 18 19\r\nNATS/1.0\r\na: \xff\r\n\r\n1\r\n";
    publisher.write_all(bad).await.unwrap();
    let site = receiving(
        &JetStream::session(&nats.source().0),
        "[numbers, good]",
        "outbox",
    )
    .await;
    let mut subscriber = site.subscriber().await;
    has_condition(&site, "`numbers` ends, before the messages from 1 on").await;
    let losses = connection_losses(&site).await;
    for payload in ["a", "b", "c"] {
        nats.client().run("write good", payload).await;
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), payload);
    }
    assert_eq!(connection_losses(&site).await, losses);
    assert!(!site.bridge.output().contains("filter=good"));
    nats.client()
        .run(r#"api STREAM.MSG.DELETE.numbers {"seq":1}"#, "")
        .await;
    nats.feed(7..8).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "7");
    site.subscribed().await;
}

#[tokio::test]
async fn a_message_with_a_status_line_is_a_message() {
    let nats = JetStream::start().await;
    let odd = b"CONNECT {\"headers\":true}\r\nHPUB numbers 16 17\r\nNATS/1.0 503\r\n\r\n1\r\n";
    let site = receiving(&JetStream::session(&nats.source().0), "[numbers]", "outbox").await;
    let mut subscriber = site.subscriber().await;
    let mut publisher = tokio::net::TcpStream::connect(("127.0.0.1", nats.port()))
        .await
        .unwrap();
    publisher.write_all(odd).await.unwrap();
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "1");
}

#[tokio::test]
async fn i07_a_consumer_that_would_withhold_payloads_is_refused() {
    let nats = JetStream::start().await;
    let site = receiving(&JetStream::session(&nats.source().0), "[numbers]", "outbox").await;
    site.subscribed().await;
    site.bridge.pause();
    let list = nats.client().values("api CONSUMER.LIST.numbers {}").await;
    let consumer = &list[0]["consumers"][0];
    let name = consumer["name"].as_str().unwrap();
    for (field, value) in [("headers_only", true.into()), ("max_bytes", 4096.into())] {
        let mut body =
            serde_json::json!({ "stream_name": "numbers", "config": consumer["config"] });
        body["config"][field] = value;
        for request in [
            format!("api CONSUMER.DELETE.numbers.{name} null"),
            format!("api CONSUMER.DURABLE.CREATE.numbers.{name} {body}"),
        ] {
            nats.client().run(&request, "").await;
        }
        let (succeeded, said) = command(&site, "check --connect").await;
        assert!(!succeeded && said.contains(field), "{said}");
    }
    site.bridge.resume();
}

#[tokio::test]
async fn i27_a_filter_outside_the_named_stream_is_refused_and_a_mirror_is_read() {
    let mut nats = JetStream::start().await;
    let session = JetStream::session(&nats.source().0);
    let site = receiving(&format!("{session}, stream: numbers"), "[other]", "outbox").await;
    has_condition(&site, "does not have the subjects `other`").await;

    let mirror = r#"stream copy {"subjects":[],"mirror":{"name":"numbers"}}"#;
    nats.client().run(mirror, "").await;
    let site = receiving(&format!("{session}, stream: copy"), "[numbers]", "outbox").await;
    let mut subscriber = site.subscriber().await;
    nats.feed(7..8).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "7");
}

#[tokio::test]
async fn i37_messages_that_are_lost_with_a_connection_come_first_and_do_not_wait_for_ack_wait() {
    let mut nats = JetStream::start().await;
    let site = receiving(
        &format!("url: '{}', ack_wait: 1h", nats.source().0),
        "[numbers]",
        "outbox",
    )
    .await;
    site.subscribed().await;
    let (mut subscriber, mut fed) = (site.subscriber().await, 0);
    for _ in 0..2 {
        // A request for messages lasts a second, so the server may have none when the messages come.
        loop {
            let (_, proxy) = nats.source();
            let mut publisher = nats.client().producer("numbers");
            let (mut input, mut output) = (
                publisher.stdin.take().unwrap(),
                publisher.stdout.take().unwrap(),
            );
            let mut publish = async |number: u64| {
                input
                    .write_all(format!("{number}\n").as_bytes())
                    .await
                    .unwrap();
                assert_eq!(output.read_u8().await.unwrap(), b'y');
            };
            publish(fed).await;
            receives(&mut subscriber, fed..fed + 1).await;
            proxy.stall_answers();
            for number in fed + 1..fed + 20 {
                publish(number).await;
            }
            let is_lost = consumer(&nats).await["num_ack_pending"].as_u64() > Some(1);
            proxy.cut(CutMode::Reset);
            proxy.resume();
            nats.feed(fed + 20..fed + 40).await;
            receives(&mut subscriber, fed + 1..fed + 40).await;
            fed += 40;
            if is_lost {
                break;
            }
        }
    }
    assert!(!site.bridge.output().contains("subscription_refused"));
    assert!(!site.bridge.output().contains("entries_trimmed"));
}

#[tokio::test]
async fn i37_a_consumer_that_is_deleted_while_the_bridge_is_stopped_reads_on_where_it_was() {
    let mut nats = JetStream::start().await;
    nats.feed(0..10).await;
    let session = format!("url: '{}', start: latest", nats.source().0);
    let mut site = receiving(&session, "[numbers]", "outbox").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    nats.feed(10..20).await;
    receives(&mut subscriber, 10..20).await;
    stop(&mut site).await;

    let name = consumer(&nats).await["name"].as_str().unwrap().to_owned();
    nats.client()
        .run(&format!("api CONSUMER.DELETE.numbers.{name} null"), "")
        .await;
    nats.feed(20..120).await;
    site.bridge.relaunch();
    receives(&mut subscriber, 20..120).await;
    let output = site.bridge.output();
    assert!(output.contains("group_restored") && !output.contains("entries_trimmed"));
}

#[tokio::test]
async fn i29_messages_that_the_limit_of_a_stream_deletes_unread_are_a_condition() {
    for (subjects, words) in [
        (r#"["numbers"]"#, "before the bridge had read them: 400"),
        (
            r#"["numbers","others"]"#,
            "some may have been for the bridge",
        ),
    ] {
        let mut nats = JetStream::start().await;
        let config =
            format!(r#"stream numbers {{"subjects":{subjects},"discard":"old","max_msgs":100}}"#);
        nats.client().run(&config, "").await;
        let mut site = receiving(
            &format!("url: '{}'", nats.source().0),
            "[numbers]",
            "outbox",
        )
        .await;
        site.subscribed().await;
        let mut subscriber = site.subscriber().await;
        nats.feed(0..10).await;
        receives(&mut subscriber, 0..10).await;
        stop(&mut site).await;
        assert!(!site.bridge.output().contains("entries_trimmed"));

        nats.feed(10..510).await;
        site.bridge.relaunch();
        receives(&mut subscriber, 410..510).await;
        has_condition(&site, words).await;
    }
}

#[tokio::test]
async fn i37_a_filter_reads_all_its_streams_and_a_later_one_from_its_beginning() {
    let nats = JetStream::start_with("").await;
    let client = nats.client();
    let create = async |name: &str, payload| {
        client
            .run(
                &format!(r#"stream {name} {{"subjects":["plant.{name}.>"]}}"#),
                "",
            )
            .await;
        client.run(&format!("write plant.{name}.t"), payload).await;
    };
    create("a", "excluded").await;
    create("b", "excluded").await;
    let session = format!("url: '{}', start: latest", nats.source().0);
    let mut site = receiving(&session, "[plant/#]", "outbox").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    assert!(command(&site, "check --connect").await.0);
    for (number, subject) in [(0, "plant.a.t"), (1, "plant.b.t")] {
        client
            .run(&format!("write {subject}"), &number.to_string())
            .await;
        receives(&mut subscriber, number..number + 1).await;
    }

    create("c", "2").await;
    receives(&mut subscriber, 2..3).await;
    stop(&mut site).await;
    create("d", "3").await;
    site.bridge.relaunch();
    receives(&mut subscriber, 3..4).await;
}

#[tokio::test]
async fn ordinary_topics_and_property_names_make_no_dead_letter() {
    let nats = JetStream::start().await;
    let route = "from: { session: mqtt, topics: ['#'] }, bindings: { out: { session: other } }";
    let site = ConformanceSetup::start(
        executable(),
        &format!("url: '{}'", nats.destination().0),
        route,
    )
    .await;
    site.subscribed().await;
    let message = |level| {
        RawPublish::new(format!("numbers/{level}"), "1").with(RawProperty::user("device name", "x"))
    };
    site.publish(["a", "Living room", "10.0.0.7", "a/", ">"].map(message))
        .await;
    site.until(|ledger| ledger.delivered == 5).await;
    let stored = nats.client().values("show numbers").await;
    let subjects: Vec<_> = stored
        .iter()
        .map(|it| &it["subject"].as_str().unwrap()[8..])
        .collect();
    assert_eq!(
        subjects,
        ["a", "Living%20room", "10%2E0%2E0%2E7", "a.%", "%3E"]
    );
    assert_eq!(stored[0]["headers"]["device%20name"], "x");
}

#[tokio::test]
async fn i07_messages_of_a_deleted_stream_are_not_acknowledged_to_its_successor() {
    let mut nats = JetStream::start().await;
    let site = holding(&JetStream::session(&nats.source().0), "[numbers]").await;
    site.subscribed().await;
    site.pause(true).await;
    nats.feed(0..10).await;
    wait_for("the bridge holds messages", TIMEOUT, async || {
        (consumer(&nats).await["num_ack_pending"] == 9).then_some(())
    })
    .await;
    nats.set_missing("numbers", true).await;
    nats.set_missing("numbers", false).await;
    has_condition(&site, "source_loss").await;
    let mut subscriber = site.subscriber().await;
    site.pause(false).await;
    receives(&mut subscriber, 0..10).await;
    nats.feed(10..20).await;
    receives(&mut subscriber, 10..20).await;
}
