//! The executable with the mock cluster: the part of the conformance suite that needs no faults, and what only
//! Kafka has.

use bridge_system_tests::recipe::{self, PLANT, Recipe};
use bridge_system_tests::transports::{command, receiving};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT, destination, source};
use bridge_testkit::{Mosquitto, RawProperty, RawPublish, executable};
use rdkafka::Message as _;
use rdkafka::producer::FutureRecord;

use crate::mock::MockKafka;

#[tokio::test]
async fn i08_messages_are_sent_in_order_with_their_headers() {
    Box::pin(
        destination::i08_messages_are_sent_in_order_with_their_headers::<MockKafka>(executable()),
    )
    .await;
}

#[tokio::test]
async fn i02_a_refused_message_of_a_batch_costs_one_message() {
    Box::pin(
        destination::i02_a_refused_message_of_a_batch_costs_one_message::<MockKafka>(executable()),
    )
    .await;
}

#[tokio::test]
async fn i08_messages_are_received_in_order_and_once_across_a_stop() {
    Box::pin(source::i08_messages_are_received_in_order_and_once_across_a_stop::<MockKafka>(executable())).await;
}

#[tokio::test]
async fn telemetry_reaches_kafka_and_a_command_reaches_its_device() {
    let topics = [("telemetry", 1), ("commands", 1)];
    let (plant, kafka) = tokio::join!(Mosquitto::start(), MockKafka::with_topics(&topics));
    let ports = [(PLANT, plant.port()), ("localhost:9092", kafka.port)];
    let recipe = Recipe::run(executable(), "kafka.yaml", &ports).await;
    let mut device = recipe::subscriber(&plant, "commands/#").await;

    recipe::publish_as_in("docs/src/kafka.md", &[&plant]).await;
    let command = |payload: &'static str| FutureRecord::to("commands").payload(payload);
    kafka.write(command("to nobody")).await;
    kafka.write(command("stop").key(&b"pump-3"[..])).await;

    assert_eq!(recipe::next(&mut device, 1).await, ["commands/pump-3 stop"]);
    recipe.settled("commands", "to-plant", 1, 1).await;
    recipe.settled("telemetry", "to-kafka", 1, 0).await;
    let records = kafka.records("telemetry");
    let records = records
        .iter()
        .map(|it| (it.key().unwrap(), it.payload().unwrap()));
    assert_eq!(
        records.collect::<Vec<_>>(),
        [(&b"sensors/boiler"[..], &b"21.5"[..])]
    );
}

#[tokio::test]
async fn templates_choose_key_and_partition_and_impossible_records_cost_only_themselves() {
    let kafka = MockKafka::with_topics(&[("t", 3)]).await;
    let binding = "topic: '{topic}', key: 'of-{topic}', partition: '{header[line]}', deferred: { window: 1s, retry_interval: 1s }";
    let site = ConformanceSetup::sending(executable(), &kafka.fields(), binding).await;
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
    let records = kafka.records("t");
    assert!(
        records.len() == 1 && records[0].partition() == 2 && records[0].key().unwrap() == b"of-t",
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
    let kafka = MockKafka::with_topics(&[("t", 2)]).await;
    let session = kafka.fields();
    for (binding, words) in [
        ("topic: t, partition: '1'", None),
        ("topic: t, partition: '2'", Some("no partition 2")),
        ("topic: typo", Some("does not exist")),
    ] {
        let site = ConformanceSetup::sending(executable(), &session, binding).await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert_eq!(succeeded, words.is_none(), "{output}");
        assert!(output.contains(words.unwrap_or_default()), "{output}");
    }
    let site = receiving(&session, "[t]", "outbox").await;
    let (succeeded, output) = command(&site, "check --connect").await;
    assert!(succeeded && output.contains("t  granted"), "{output}");
}

#[tokio::test]
async fn a_record_keeps_key_and_timestamp_and_its_key_can_be_a_topic() {
    let kafka = MockKafka::with_topics(&[("in", 1), ("in.copy", 1)]).await;
    let route = "from: { session: other, topics: [in] }, bindings: { \
        out: { session: other, topic: '{topic}.copy' }, \
        keys: { session: mqtt, topic: \"keys/{header[kafka-key]|default('none')}/{.n}\" } }";
    let session = kafka.fields();
    let site = ConformanceSetup::start(executable(), &session, route).await;
    let mut subscriber = site.subscriber().await;
    // `a/b`, bytes that are not text, an empty key, and no key.
    let keys: [Option<&[u8]>; 4] = [Some(b"a/b"), Some(b"\xff\0"), Some(b""), None];
    let sent: Vec<_> = keys.into_iter().zip(1_700_000_000_001_i64..).collect();
    for (&(key, timestamp), n) in sent.iter().zip(1..) {
        let payload = format!(r#"{{"n":{n}}}"#);
        let record = FutureRecord::to("in")
            .payload(&*payload)
            .timestamp(timestamp);
        kafka.write(FutureRecord { key, ..record }).await;
    }
    site.until(|ledger| ledger.delivered == 4).await;
    let records = kafka.records("in.copy");
    let kept = records
        .iter()
        .map(|it| (it.key(), it.timestamp().to_millis().unwrap()));
    assert_eq!(kept.collect::<Vec<_>>(), sent);
    let topics = subscriber.collect(4, TIMEOUT).await.unwrap();
    assert_eq!(
        [&topics[0].topic, &topics[3].topic],
        ["keys/a/b/1", "keys/none/4"]
    );
}

#[tokio::test]
async fn levels_become_a_kafka_topic_and_a_publisher_cannot_choose_the_key() {
    let kafka = MockKafka::with_topics(&[("a.b", 1)]).await;
    let route = r#"from: { session: mqtt, topics: ['a/#'] }, bindings: { out: { session: other, topic: "{topic|replace('/', '.')}", timestamp: "{.at}" } }"#;
    let session = kafka.fields();
    let site = ConformanceSetup::start(executable(), &session, route).await;
    site.subscribed().await;
    let payloads = [r#"{"at": "noon"}"#, r#"{"at": "2023-11-14T22:13:20Z"}"#];
    let message = |json| RawPublish::new("a/b", json).with(RawProperty::user("kafka-key", "x"));
    site.publish(payloads.map(message)).await;
    site.until(|ledger| ledger.delivered == 1 && ledger.dead_letters == 1)
        .await;
    let record = &kafka.records("a.b")[0];
    assert_eq!(record.key().unwrap(), b"a/b");
    assert_eq!(record.timestamp().to_millis(), Some(1_700_000_000_000));
}

bridge_testkit::transport_conformance!(bridge_testkit::systems::KafkaServer, executable(), memory);
