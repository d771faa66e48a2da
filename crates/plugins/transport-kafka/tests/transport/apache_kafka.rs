//! What the mock cluster cannot show: the conformance suite with its faults, refused batches, a cluster, logins,
//! rights, and groups that Kafka forgets.

use std::ops::Range;

use bridge_system_tests::transports::{command, has_condition, receiving, slow_network};
use bridge_testkit::systems::{ApacheKafka, HttpApp, KafkaServer, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{RawClient, RawPublish, executable, unsigned_token, wait_for};

bridge_testkit::transport_conformance!(
    #[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
    #[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
    KafkaServer,
    executable()
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
    KafkaServer,
    executable(),
    login
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
    KafkaServer,
    executable(),
    round_trip
);

fn lines(numbers: Range<u32>) -> String {
    numbers.map(|number| number.to_string() + "\n").collect()
}

/// Receives until the last of `numbers` has arrived. They have to be new, and in their order. Returns how many
/// earlier numbers have come again.
async fn receive(subscriber: &mut RawClient, numbers: Range<u32>) -> u32 {
    let (mut next, mut repeats) = (numbers.start, 0);
    while next < numbers.end {
        let payload = subscriber.recv(TIMEOUT).await.unwrap().payload;
        let number: u32 = str::from_utf8(&payload).unwrap().parse().unwrap();
        assert!(
            number <= next,
            "{next} is lost, or {number} has overtaken it"
        );
        repeats += u32::from(number < next);
        next = next.max(number + 1);
    }
    repeats
}

#[tokio::test]
#[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
async fn i07_messages_go_there_and_back_in_order_while_the_leaders_of_a_cluster_are_killed() {
    const ROUND: u32 = 3_000;
    let mut kafka = ApacheKafka::start(3).await;
    kafka.client("create numbers 3", "").await;
    let session = kafka.session();
    let there = ConformanceSetup::sending(executable(), &session, "topic: numbers").await;
    let back = receiving(&session, "[numbers]", "outbox").await;
    let (mut subscriber, mut repeats) = (back.subscriber().await, 0);
    for first in [0, ROUND, 2 * ROUND] {
        let leader = kafka.leader("numbers").await;
        let message = |number: u32| RawPublish::new("numbers", number.to_string());
        let (middle, end) = (first + ROUND / 2, first + ROUND);
        there.publish((first..middle).map(message)).await;
        tokio::join!(
            kafka.kill(leader),
            there.publish((middle..end).map(message))
        );
        there
            .until(|ledger| ledger.delivered == u64::from(end))
            .await;
        repeats += receive(&mut subscriber, first..end).await;
        kafka.restart(leader).await;
    }
    println!("{repeats} duplicates from the source");
    let stored = kafka.client("read numbers", "").await;
    let mut seen = std::collections::HashSet::new();
    let first_copies: Vec<_> = stored.lines().filter(|line| seen.insert(*line)).collect();
    assert_eq!(
        first_copies,
        lines(0..3 * ROUND).lines().collect::<Vec<_>>()
    );
    println!(
        "{} duplicates at Kafka",
        stored.lines().count() - seen.len()
    );
}

#[tokio::test]
#[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
async fn i37_a_source_reads_on_where_it_was_if_kafka_forgets_its_group_or_its_topic() {
    let kafka = ApacheKafka::start(1).await;
    kafka.client("create numbers 1", "").await;
    kafka.client("write numbers", &lines(9_000..9_010)).await;
    let session = format!("{}, group: readers, start: latest", kafka.session());
    let mut site = receiving(&session, "[numbers]", "outbox").await;
    let mut subscriber = site.subscriber().await;
    // Until the member has its partition, `latest` skips what is written.
    wait_for("the first record arrives", TIMEOUT, async || {
        kafka.client("write numbers", "0").await;
        (site.until(|_| true).await.delivered > 0).then_some(())
    })
    .await;
    kafka.client("write numbers", &lines(1..10)).await;
    receive(&mut subscriber, 0..10).await;
    let faults: [(&[&str], _); 2] = [
        (&["forget readers"], 10..20),
        // The new topic is longer than the old position.
        (&["delete numbers", "create numbers 1"], 20..220),
    ];
    for (actions, numbers) in faults {
        site.bridge.sigterm();
        assert!(site.bridge.wait().await.success());
        for action in actions {
            kafka.client(action, "").await;
        }
        kafka.client("write numbers", &lines(numbers.clone())).await;
        site.bridge.relaunch();
        // The records with the timestamp of the last one come again.
        assert!(receive(&mut subscriber, numbers).await < 10);
    }
}

#[tokio::test]
#[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
async fn check_connect_fails_for_each_right_that_the_user_lacks() {
    let kafka = ApacheKafka::start(1).await;
    kafka.client("create numbers 1", "").await;
    let session = format!("{}, group: readers", kafka.session_with_login());
    let there =
        ConformanceSetup::sending(executable(), &kafka.session_with_login(), "topic: numbers")
            .await;
    let back = receiving(&session, "[numbers]", "outbox").await;
    let mut subscriber = back.subscriber().await;
    kafka.client("allow TOPIC numbers WRITE", "").await;
    there.publish([RawPublish::new("numbers", "0")]).await;
    has_condition(&there, "IdempotentWrite").await;
    for (site, words, right) in [
        (
            &there,
            "IdempotentWrite",
            "BROKER kafka-cluster IDEMPOTENT_WRITE",
        ),
        (&back, "Group authorization failed", "GROUP readers READ"),
        (&back, "the right Read", "TOPIC numbers READ"),
    ] {
        let (succeeded, output) = command(site, "check --connect").await;
        assert!(!succeeded && output.contains(words), "{output}");
        kafka.client(&format!("allow {right}"), "").await;
    }
    for site in [&there, &back] {
        let (succeeded, output) = command(site, "check --connect").await;
        assert!(succeeded, "{output}");
    }
    receive(&mut subscriber, 0..1).await;
}

/// With small batches, librdkafka has many behind the refused one, as on a busy machine.
#[tokio::test]
#[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
async fn no_record_overtakes_a_batch_that_kafka_refuses() {
    let kafka = KafkaServer::start().await;
    let session = format!(
        "url: '{}', properties: {{ batch.num.messages: '10' }}",
        kafka.destination().0
    );
    let site = ConformanceSetup::sending(executable(), &session, "topic: numbers").await;
    // The first batch of a producer is refused, and later one in the middle of the pipeline.
    let message = |number: u32| match number {
        0 | 75 => KafkaServer::bad_message(),
        number => RawPublish::new("numbers", number.to_string()),
    };
    let mut expected = Vec::new();
    for part in [0..50, 50..150] {
        site.pause(true).await;
        site.publish(part.clone().map(message)).await;
        site.until(|ledger| ledger.received == u64::from(part.end))
            .await;
        site.pause(false).await;
        site.until(|ledger| ledger.delivered + ledger.dead_letters == u64::from(part.end))
            .await;
        expected.extend(
            part.filter(|number| ![0, 75].contains(number))
                .map(|number| number.to_string()),
        );
    }
    let arrivals = kafka
        .arrivals()
        .await
        .into_iter()
        .map(|arrival| arrival.payload);
    assert_eq!(arrivals.collect::<Vec<_>>(), expected);
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn a_large_message_crosses_a_slow_network_to_kafka_and_back() {
    let kafka = KafkaServer::start().await;
    kafka.cluster.client("create large 1", "").await;
    let (url, proxy) = kafka.destination();
    slow_network::sends(&url, proxy, "topic: large").await;
    // The source asks for its topics after ten seconds, while the record is still on its way.
    proxy.bandwidth(slow_network::NARROW.map(|bits| bits / 4));
    slow_network::receives(&url, "answer_timeout: 4s, connect_timeout: 3s").await;
}

#[tokio::test]
#[ignore = "long suite: Apache Kafka is a large download, and slow to start"]
async fn both_directions_log_in_with_oauthbearer_and_outlive_their_first_tokens() {
    const LIFETIME: i64 = 10;
    let (kafka, issuer) = (KafkaServer::start().await, HttpApp::start().await);
    issuer.answer(|_, _| {
        let token = unsigned_token("rotating", LIFETIME);
        format!("200 OK\n\n{{\"access_token\":\"{token}\",\"expires_in\":{LIFETIME}}}")
    });
    let session = format!(
        "url: '{}', oauth2: {{ token_url: 'http://127.0.0.1:{}', client_id: me, client_secret: pw }}",
        kafka.cluster.login_url(),
        issuer.port()
    );
    let there =
        ConformanceSetup::sending(executable(), &session, "topic: numbers, max_attempts: 1").await;
    let back = receiving(&session, "[numbers]", "outbox").await;
    back.subscribed().await;
    let (mut subscriber, mut number) = (back.subscriber().await, 0);
    // Each of the two bridges gets a token every five seconds.
    while issuer.accepted().len() < 16 {
        there
            .publish([RawPublish::new("numbers", number.to_string())])
            .await;
        receive(&mut subscriber, number..number + 1).await;
        number += 1;
    }
    for site in [&there, &back] {
        assert!(!site.bridge.output().contains("eyJ"), "a token is shown");
    }
}
