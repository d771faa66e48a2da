//! Kafka: the conformance suite, and what only Kafka has.

use bridge_testkit::systems::{SystemUnderTest as _, Tansu};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{RawProperty, RawPublish};
use serde_json::json;

use crate::transports::{PROGRAM, command};

bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    Tansu,
    PROGRAM
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    Tansu,
    PROGRAM,
    login
);
bridge_testkit::transport_conformance!(
    #[ignore = "long suite: its server or its client is slow to start"]
    Tansu,
    PROGRAM,
    round_trip
);

#[tokio::test]
async fn templates_choose_key_and_partition_and_impossible_records_cost_only_themselves() {
    let kafka = Tansu::in_memory().await;
    kafka.create("t", 3).await;
    let binding = "topic: '{topic}', key: 'of-{topic}', partition: '{header[line]}', deferred: { window: 1s, retry_interval: 1s }";
    let site = ConformanceSetup::sending(
        PROGRAM,
        &format!("url: 'kafka://{}'", kafka.address()),
        binding,
    )
    .await;
    let messages = [
        ("t", "9", 1),
        ("t", "x", 1),
        ("no name", "0", 1),
        ("t", "0", 2 << 20),
        ("t", "2", 1),
    ];
    site.publish(messages.map(|(topic, line, size)| {
        RawPublish::new(topic, vec![b'1'; size]).with(RawProperty::user("line", line))
    }))
    .await;
    site.until(|ledger| ledger.delivered == 1 && ledger.dead_letters == 4)
        .await;
    let records = kafka.records("t").await;
    assert!(
        records.len() == 1 && records[0]["partition"] == 2 && records[0]["key"] == "of-t",
        "{records:?}"
    );
    let letters = site.api("GET", "dead-letters").await;
    let mut reasons: Vec<_> = letters["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|letter| letter["reason"].as_str().unwrap())
        .collect();
    reasons.sort_unstable();
    assert_eq!(reasons, ["not_found", "rejected", "rejected", "too_large"]);
    let (succeeded, output) = command(&site, "check --connect").await;
    assert!(succeeded && output.contains("other kafka://"), "{output}");
}

#[tokio::test]
async fn check_connect_fails_for_a_missing_topic_or_partition() {
    let kafka = Tansu::in_memory().await;
    kafka.create("t", 2).await;
    let session = format!("url: 'kafka://{}'", kafka.address());
    for (binding, words) in [
        ("topic: t, partition: '1'", None),
        ("topic: t, partition: '2'", Some("no partition 2")),
        ("topic: typo", Some("does not exist")),
    ] {
        let site = ConformanceSetup::sending(PROGRAM, &session, binding).await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert_eq!(succeeded, words.is_none(), "{output}");
        assert!(output.contains(words.unwrap_or_default()), "{output}");
    }
    let site = crate::transports::receiving(&session, "[t]", "outbox").await;
    let (succeeded, output) = command(&site, "check --connect").await;
    assert!(succeeded && output.contains("t  granted"), "{output}");
}

#[tokio::test]
async fn a_record_keeps_key_and_timestamp_and_its_key_can_be_a_topic() {
    let kafka = Tansu::in_memory().await;
    kafka.create("in", 1).await;
    kafka.create("in.copy", 1).await;
    let route = "from: { session: other, topics: [in] }, bindings: { \
        out: { session: other, topic: '{topic}.copy' }, \
        keys: { session: mqtt, topic: \"keys/{header[kafka-key]|default('none')}/{.n}\" } }";
    let session = format!("url: 'kafka://{}'", kafka.address());
    let site = ConformanceSetup::start(PROGRAM, &session, route).await;
    let mut subscriber = site.subscriber().await;
    // `a/b`, bytes that are not text, an empty key, and no key.
    let keys = [json!("612f62"), json!("ff00"), json!(""), json!(null)];
    let lines = keys.iter().zip(1_u64..).map(|(key, n)| {
        json!([key, 1_700_000_000_000 + n, format!(r#"{{"n":{n}}}"#)]).to_string() + "\n"
    });
    kafka
        .client("in write-keys", &lines.collect::<String>())
        .await;
    site.until(|ledger| ledger.delivered == 4).await;
    let records = kafka.records("in.copy").await;
    let kept = records.iter().map(|it| json!([it["key"], it["timestamp"]]));
    let expected = json!([
        ["a/b", 1_700_000_000_001_u64],
        ["\u{ff}\0", 1_700_000_000_002_u64],
        ["", 1_700_000_000_003_u64],
        [null, 1_700_000_000_004_u64]
    ]);
    assert_eq!(kept.collect::<serde_json::Value>(), expected);
    let topics = subscriber.collect(4, TIMEOUT).await.unwrap();
    assert_eq!(
        [&topics[0].topic, &topics[3].topic],
        ["keys/a/b/1", "keys/none/4"]
    );
}

#[tokio::test]
async fn levels_become_a_kafka_topic_and_a_publisher_cannot_choose_the_key() {
    let kafka = Tansu::in_memory().await;
    kafka.create("a.b", 1).await;
    let route = r#"from: { session: mqtt, topics: ['a/#'] }, bindings: { out: { session: other, topic: "{topic|replace('/', '.')}", timestamp: "{.at}" } }"#;
    let session = format!("url: 'kafka://{}'", kafka.address());
    let site = ConformanceSetup::start(PROGRAM, &session, route).await;
    site.subscribed().await;
    let payloads = [r#"{"at": "noon"}"#, r#"{"at": "2023-11-14T22:13:20Z"}"#];
    let message = |json| RawPublish::new("a/b", json).with(RawProperty::user("kafka-key", "x"));
    site.publish(payloads.map(message)).await;
    site.until(|ledger| ledger.delivered == 1 && ledger.dead_letters == 1)
        .await;
    let record = &kafka.records("a.b").await[0];
    assert!(
        record["key"] == "a/b" && record["timestamp"] == 1_700_000_000_000_u64,
        "{record}"
    );
}

/// With small batches, librdkafka has many behind the refused one, as on a busy machine.
#[tokio::test]
async fn no_record_overtakes_a_batch_that_kafka_refuses() {
    let kafka = Tansu::start().await;
    let session = format!(
        "url: '{}', properties: {{ batch.num.messages: '10' }}",
        kafka.destination().0
    );
    let site = ConformanceSetup::sending(PROGRAM, &session, "topic: numbers").await;
    // The first batch of a producer is refused, and later one in the middle of the pipeline.
    let message = |number: u32| match number {
        0 | 75 => Tansu::bad_message(),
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
