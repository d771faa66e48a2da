//! RabbitMQ: the conformance suite, and what only RabbitMQ has. A server needs ten seconds to start,
//! so a test has several cases.

use std::collections::BTreeSet;

use bridge_system_tests::recipe::{self, PLANT, Recipe};
use bridge_system_tests::transports::{command, edit, has_condition, holding, receiving};
use bridge_testkit::systems::{RabbitmqServer, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{
    CertificateAuthority, Mosquitto, PortLease, RawProperty, RawPublish, executable, wait_for,
};

bridge_testkit::transport_conformance!(RabbitmqServer, executable(), memory);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    RabbitmqServer,
    executable()
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    RabbitmqServer,
    executable(),
    login
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    RabbitmqServer,
    executable(),
    round_trip
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    RabbitmqServer,
    executable(),
    closing
);

const SOON_GIVEN_UP: &str = "max_attempts: 1, deferred: { window: 1s, retry_interval: 1s }";

async fn sending(rabbitmq: &RabbitmqServer, binding: &str) -> ConformanceSetup {
    let session = format!("url: '{}'", rabbitmq.destination().0);
    ConformanceSetup::sending(executable(), &session, binding).await
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn the_recipe_carries_a_reading_out_and_a_command_back() {
    let (plant, rabbitmq) = tokio::join!(Mosquitto::start(), RabbitmqServer::start());
    let client = rabbitmq.client();
    client.run("bind numbers sensors.#", "").await;
    client.run("declare commands", "").await;
    let ports = [(PLANT, plant.port()), ("localhost:5672", rabbitmq.port())];
    let recipe = Recipe::run(executable(), "rabbitmq.yaml", &ports).await;
    recipe.command("check --connect").await;
    let mut reader = recipe::subscriber(&plant, "commands/#").await;

    recipe::publish_as_in("docs/src/rabbitmq.md", &[&plant]).await;
    let properties = r#"{"content_type":"text/plain","expiration":"600000","priority":3,"timestamp":1700000000,"app_id":"erp","headers":{"n":7,"t":{"a":[true]}}}"#;
    client
        .run(&format!("write commands {properties}"), "stop")
        .await;

    recipe.settled("telemetry", "to-rabbitmq", 1, 0).await;
    let reading = client.values("show numbers").await.remove(0);
    assert_eq!(reading["routing_key"], "sensors.boiler");
    assert_eq!(reading["delivery_mode"], 2);
    assert_eq!(
        reading["message_id"],
        reading["headers"]["bridge-message-id"]
    );
    let command = reader.recv(TIMEOUT).await.unwrap();
    assert_eq!(command.text(), "stop");
    for property in [
        RawProperty::ContentType("text/plain".to_owned()),
        RawProperty::user("n", "7"),
        RawProperty::user("amqp-priority", "3"),
        RawProperty::user("amqp-timestamp", "1700000000"),
        RawProperty::user("amqp-app-id", "erp"),
        RawProperty::user("t", r#"{"a":[true]}"#),
    ] {
        assert!(command.properties.contains(&property), "{command:?}");
    }
    let is_expiry = |it: &RawProperty| matches!(it, RawProperty::MessageExpiry(500..=600));
    assert!(command.properties.iter().any(is_expiry), "{command:?}");
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn i35_a_wrong_vhost_and_a_missing_or_forbidden_exchange_make_no_dead_letter() {
    let rabbitmq = RabbitmqServer::start().await;
    rabbitmq.client().run("bind numbers #", "").await;
    let session = format!("url: '{}/elsewhere'", rabbitmq.destination().0);
    let binding = format!("exchange: missing, {SOON_GIVEN_UP}");
    let site = ConformanceSetup::sending(executable(), &session, &binding).await;
    site.publish((0..500).map(|n| RawPublish::new(format!("t{}", n % 50), n.to_string())))
        .await;
    for (words, wrong, next) in [
        ("vhost elsewhere not found", "/elsewhere", "/%2F"),
        (
            "no exchange 'missing'",
            "exchange: missing",
            "exchange: amq.fanout",
        ),
        (
            "write access to exchange 'amq.fanout'",
            "amq.fanout",
            "amq.topic",
        ),
    ] {
        has_condition(&site, words).await;
        let (succeeded, said) = command(&site, "check --connect").await;
        assert!(!succeeded && said.contains(words), "{said}");
        edit(&site, wrong, next).await;
    }
    let ledger = site.until(|it| it.delivered + it.dead_letters == 500).await;
    assert_eq!(ledger.dead_letters, 0);
    assert!(command(&site, "check --connect").await.0);
    assert_eq!(
        rabbitmq.arrivals().await.len(),
        500,
        "a check stores nothing"
    );
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn i02_messages_that_close_the_channel_or_are_returned_cost_only_themselves() {
    let rabbitmq = RabbitmqServer::start_with("", "max_message_size = 8192").await;
    rabbitmq.client().run("bind numbers good.#", "").await;
    let binding = format!("routing_key: \"{{topic|replace('-', '.')}}\", {SOON_GIVEN_UP}");
    let site = sending(&rabbitmq, &binding).await;
    let message = |n: u32| match n % 500 {
        100 => RawPublish::new(format!("denied-{n}"), "bad"),
        200 => RawPublish::new("good-1", vec![b'1'; 10_000]),
        // RabbitMQ would close the channel for a text in this header, so the bridge renames it.
        300 => RawPublish::new("good-2", n.to_string()).with(RawProperty::user("CC", "x")),
        400 => RawPublish::new("g".repeat(256), "bad"),
        _ if n % 10 == 5 => RawPublish::new(format!("unbound-{n}"), "bad"),
        _ => RawPublish::new(format!("good-{}", n % 7), n.to_string()),
    };
    site.pause(true).await;
    site.publish((0..2_000).map(message)).await;
    site.until(|ledger| ledger.queued == 2_000).await;
    site.pause(false).await;

    site.until(|it| (it.delivered, it.dead_letters) == (1_788, 212))
        .await;
    let arrivals = rabbitmq.arrivals().await;
    let distinct: BTreeSet<_> = arrivals.iter().map(|it| &it.payload).collect();
    assert_eq!(
        distinct.len(),
        1_788,
        "a returned message counts as delivered"
    );
    println!("{} duplicates", arrivals.len() - distinct.len());
    let letters = site.api("GET", "dead-letters?limit=500").await.to_string();
    for words in ["NO_ROUTE", "access to topic", "larger than", "255 bytes"] {
        assert!(letters.contains(words), "{words}");
    }
    assert!(
        !site.bridge.output().contains("session_connection_lost"),
        "I01"
    );
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn i19_a_full_queue_and_a_memory_alarm_are_conditions_and_keep_the_order() {
    let rabbitmq = RabbitmqServer::start().await;
    let small = r#"declare small {"x-queue-type":"classic","x-max-length":150,"x-overflow":"reject-publish"}"#;
    rabbitmq.client().run(small, "").await;
    let site = sending(&rabbitmq, &format!("exchange: '', {SOON_GIVEN_UP}")).await;
    let numbers = |all: std::ops::Range<u32>| all.map(|n| RawPublish::new("small", n.to_string()));
    site.publish(numbers(0..200)).await;
    has_condition(&site, "a queue is full").await;
    rabbitmq.arrivals_at("small").await;
    site.until(|ledger| ledger.delivered == 200).await;

    rabbitmq.set_full(true).await;
    site.publish(numbers(200..250)).await;
    has_condition(&site, "low on memory").await;
    rabbitmq.set_full(false).await;
    site.until(|ledger| ledger.delivered == 250).await;

    let mut next = 0;
    for arrival in rabbitmq.arrivals_at("small").await {
        let number: u32 = arrival.payload.parse().unwrap();
        assert!(number <= next, "{number} has overtaken {next}");
        next = next.max(number + 1);
    }
    assert_eq!(next, 250);
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of RabbitMQ"]
async fn i19_waiting_in_the_bridge_does_not_use_up_the_delivery_limit_of_a_quorum_queue() {
    let rabbitmq = RabbitmqServer::start_with("", "consumer_timeout = 500").await;
    let often = "eval application:set_env(rabbit,channel_tick_interval,100).";
    rabbitmq.control(often).await;
    let client = rabbitmq.client();
    client
        .run(r#"declare few {"x-delivery-limit":2}"#, "")
        .await;
    let (url, proxy) = rabbitmq.source();
    let site = holding(&format!("url: '{url}'"), "[few]").await;
    site.subscribed().await;
    site.pause(true).await;
    let (is_queued, said) = command(&site, "inject route few 0").await;
    assert!(is_queued, "{said}");
    client.run("write few", "1 2 3").await;
    // RabbitMQ ends the channel, and takes the messages back.
    has_condition(&site, "timed out").await;
    wait_for("`consumer_timeout` has passed", TIMEOUT, async || {
        (client.run("count few", "").await.trim() == "3").then_some(())
    })
    .await;
    for count in 1..=5 {
        proxy.cut(bridge_testkit::CutMode::Reset);
        wait_for("the bridge connects again", TIMEOUT, async || {
            let metrics = site.bridge.metrics().await;
            let connects = metrics.whole("bridge_session_connects_total", &[("session", "other")]);
            (connects? > count).then_some(())
        })
        .await;
    }
    assert_eq!(
        client.run("count few", "").await.trim(),
        "3",
        "RabbitMQ has them"
    );
    let mut subscriber = site.subscriber().await;
    site.pause(false).await;
    // The copies of the bridge, and then those of RabbitMQ.
    let arrivals = subscriber.collect(7, TIMEOUT).await.unwrap();
    let payloads: Vec<_> = arrivals.iter().map(RawPublish::text).collect();
    assert_eq!(payloads, ["0", "1", "2", "3", "1", "2", "3"]);
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn i27_i28_unusable_queues_and_odd_messages_cost_only_themselves() {
    let rabbitmq = RabbitmqServer::start().await;
    let client = rabbitmq.client();
    client.run("declare secret", "").await;
    client
        .run(r#"declare log {"x-queue-type":"stream"}"#, "")
        .await;
    let session = format!("url: '{}'", rabbitmq.source().0);
    let site = receiving(&session, "[late, secret, log, numbers]", "outbox").await;
    let mut subscriber = site.subscriber().await;
    has_condition(&site, "no queue 'late'").await;
    has_condition(&site, "read access to queue 'secret'").await;
    let (succeeded, said) = command(&site, "check --connect").await;
    for words in [
        "no queue 'late'",
        "read access to queue 'secret'",
        "this is a stream",
    ] {
        assert!(!succeeded && said.contains(words), "{said}");
    }
    assert!(!said.contains("queue 'numbers'"), "{said}");

    for queue in ["numbers", "late"] {
        client.run(&format!("declare {queue}"), "").await;
        client.run(&format!("write {queue}"), "1").await;
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, queue);
    }
    assert!(site.bridge.output().contains("rabbit_stream_queue"));
    client.run("write-odd numbers", "").await;
    let odd = subscriber.collect(3, TIMEOUT).await.unwrap();
    let key = RawProperty::user("amqp-routing-key", "=?base64?Y2Fm6Q==?=");
    assert!(odd[0].properties.contains(&key), "{odd:?}");
    let id = RawProperty::CorrelationData(vec![0xff, 0xfe, 1].into());
    assert!(odd[1].properties.contains(&id), "{odd:?}");
    assert!(format!("{:?}", odd[2]).contains("amqp-unreadable-headers"));

    client.run("delete numbers", "").await;
    has_condition(&site, "no queue 'numbers'").await;
    client.run("write late", "2").await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "2");
    assert!(!site.bridge.output().contains("session_connection_lost"));
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_large_messages_that_wait_stay_at_rabbitmq_and_cost_no_connection() {
    let rabbitmq = RabbitmqServer::start().await;
    let client = rabbitmq.client();
    client
        .run(r#"declare large {"x-queue-type":"classic"}"#, "")
        .await;
    let session = format!("url: 'amqp://127.0.0.1:{}'", rabbitmq.port());
    let site = holding(&session, "[large]").await;
    site.subscribed().await;
    site.pause(true).await;
    let line = "1".repeat(500_000) + "\n";
    client.run("write large", &line.repeat(600)).await;
    wait_for("the bridge holds messages", TIMEOUT, async || {
        let metrics = site.bridge.metrics().await;
        metrics
            .whole("bridge_source_unsettled_bytes", &[])
            .filter(|bytes| *bytes > 0)
    })
    .await;

    let status = std::fs::read_to_string(format!("/proc/{}/status", site.bridge.pid().unwrap()));
    let status = status.unwrap();
    let (_, rest) = status.split_once("RssAnon:").unwrap();
    let kib: u64 = rest.split_whitespace().next().unwrap().parse().unwrap();
    assert!(kib < 160 << 10, "{kib} KiB for 300 MB");
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == 600).await;
    assert!(!site.bridge.output().contains("session_connection_lost"));
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn the_second_url_works_over_tls_with_a_client_certificate_as_the_login() {
    let (authority, port, closed) = (
        CertificateAuthority::new(),
        PortLease::take(),
        PortLease::take(),
    );
    let (server, guest) = (authority.server(), authority.client("guest"));
    let ca = authority.certificate();
    let config = format!(
        "listeners.ssl.default = 127.0.0.1:{}\nssl_options.cacertfile = {}\nssl_options.certfile = {}\n\
         ssl_options.keyfile = {}\nssl_options.verify = verify_peer\nssl_cert_login_from = common_name\n\
         auth_mechanisms.1 = EXTERNAL\nauth_mechanisms.2 = PLAIN\n",
        port.port(),
        ca.display(),
        server.certificate.display(),
        server.key.display()
    );
    let rabbitmq = RabbitmqServer::start_with("rabbitmq_auth_mechanism_ssl", &config).await;
    let session = format!(
        "url: ['amqps://localhost:{}', 'amqps://localhost:{}'], tls: {{ ca_file: {}, certificate_file: {}, key_file: {} }}",
        closed.port(),
        port.port(),
        ca.display(),
        guest.certificate.display(),
        guest.key.display()
    );
    let site = ConformanceSetup::sending(executable(), &session, "exchange: ''").await;
    site.publish([RawPublish::new("numbers", "1")]).await;
    site.until(|ledger| ledger.delivered == 1).await;
    assert_eq!(rabbitmq.arrivals().await.len(), 1);
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn the_headers_cc_and_bcc_make_no_dead_letter() {
    let rabbitmq = RabbitmqServer::start().await;
    let site = sending(&rabbitmq, "exchange: ''").await;
    let message = |name| RawPublish::new("numbers", "1").with(RawProperty::user(name, "[\"a\"]"));
    site.publish(["CC", "BCC"].map(message)).await;
    site.until(|ledger| ledger.delivered == 2).await;
    assert_eq!(rabbitmq.arrivals().await.len(), 2);
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn i37_a_message_on_which_rabbitmq_closes_the_connection_costs_one_message() {
    let rabbitmq = RabbitmqServer::start().await;
    let client = rabbitmq.client();
    client
        .run(r#"declare log {"x-queue-type":"stream"}"#, "")
        .await;
    client.run("bind log #", "").await;
    client.run("bind numbers #", "").await;
    let site = sending(&rabbitmq, "max_attempts: 3").await;
    let mut delivered = 0;
    // First with all messages behind the bad one in its key, and then with other keys.
    for (round, keys) in [(1, 1), (2, 10)] {
        let message = |n: u64| {
            let message =
                RawPublish::new(format!("t{}", n % keys), (round * 1_000 + n).to_string());
            match n {
                40 => message.with(RawProperty::user("x-amqp-1.0-properties", "bad")),
                _ => message,
            }
        };
        site.pause(true).await;
        site.publish((0..=340).map(message)).await;
        site.until(|ledger| ledger.queued == 341).await;
        site.pause(false).await;
        delivered += 340;
        site.until(|it| (it.delivered, it.dead_letters) == (delivered, round))
            .await;
    }
    let arrivals = rabbitmq.arrivals().await;
    let good = arrivals
        .iter()
        .map(|it| &it.payload)
        .filter(|it| !it.ends_with("040"));
    assert_eq!(good.collect::<BTreeSet<_>>().len(), 680);
    println!("{} duplicates", arrivals.len() - 680);
    let letters = site.api("GET", "dead-letters").await.to_string();
    assert!(letters.contains("541"), "{letters}");
}

#[tokio::test]
#[ignore = "long suite: RabbitMQ needs ten seconds to start, so the gate has only three of its tests"]
async fn i08_with_strict_order_a_bounded_queue_with_a_slow_consumer_keeps_each_key_in_order() {
    const COUNT: u32 = 1_500;
    let rabbitmq = RabbitmqServer::start().await;
    let client = rabbitmq.client();
    let small = r#"declare small {"x-queue-type":"classic","x-max-length":100,"x-overflow":"reject-publish"}"#;
    client.run(small, "").await;
    let site = sending(
        &rabbitmq,
        "exchange: '', routing_key: small, strict_order: true",
    )
    .await;
    site.pause(true).await;
    let message = |n: u32| RawPublish::new(format!("t{}", n % 10), n.to_string());
    site.publish((0..COUNT).map(message)).await;
    site.until(|ledger| ledger.queued == u64::from(COUNT)).await;
    site.pause(false).await;
    has_condition(&site, "a queue is full").await;
    let output = client.run(&format!("read-slowly small {COUNT}"), "").await;
    let mut arrived: Vec<u32> = output.lines().map(|it| it.parse().unwrap()).collect();
    let mut expected: Vec<_> = (0..COUNT).collect();
    for numbers in [&mut arrived, &mut expected] {
        numbers.sort_by_key(|n| n % 10);
    }
    assert_eq!(arrived, expected);
}
