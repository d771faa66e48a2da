//! The transport without the executable: error codes on demand, and the offsets of a group.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Answer, LinkState, Message, Permission, Refusal, Sink as _, Source as _, SystemClock,
};
use bridge_testkit::transport_conformance::TIMEOUT;
use bridge_testkit::{ScriptedPermit, wait_until};
use bridge_transport_kafka::{Kafka, KafkaOptions};
use bridge_transport_kit::{
    Address, BatchSink, ReceiverSource, SessionReader as _, SessionSettings, SessionWriter as _,
    Transport as _,
};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr as Error};
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};

use crate::mock;

fn cluster() -> (mock::Cluster, Arc<SessionSettings<KafkaOptions>>) {
    let (cluster, port) = mock::start(3);
    cluster.create_topic("t", 1, 3).unwrap();
    let address = Address {
        host: "127.0.0.1".to_owned(),
        port,
    };
    let settings = SessionSettings::new(
        "k".parse().unwrap(),
        &Kafka.description().schemes[0],
        address,
        bridge_config::from_yaml("{}").unwrap(),
    );
    (
        cluster,
        Arc::new(SessionSettings {
            answer_timeout: Duration::from_secs(6),
            receive_maximum: 3,
            ..settings
        }),
    )
}

/// Returns a function that asks for the committed offset.
fn observer(servers: &str) -> impl Fn() -> Offset + use<> {
    let observer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", servers)
        .set("group.id", "k.k")
        .create()
        .unwrap();
    move || {
        let mut asked = TopicPartitionList::new();
        asked.add_partition("t", 0);
        observer
            .committed_offsets(asked, TIMEOUT)
            .unwrap()
            .elements()[0]
            .offset()
    }
}

async fn send(sink: &BatchSink, topic: &str) -> Answer {
    wait_until("the link is up", TIMEOUT, || sink.link().is_up()).await;
    sink.publish(Message::new(topic.parse().unwrap(), "x").into())
        .await
        .unwrap()
        .await
}

#[tokio::test]
async fn i01_an_error_of_a_topic_is_a_verdict_and_a_lack_of_replicas_is_an_overload() {
    let (cluster, settings) = cluster();
    cluster
        .topic_error(
            "secret",
            Error::RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED,
        )
        .unwrap();
    cluster
        .topic_error("missing", Error::RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
        .unwrap();
    let sink = BatchSink::start(&Kafka, settings, Arc::new(SystemClock::new()), None);
    // A known error costs no time, or the test would not end (I06).
    for (topic, expected) in [
        ("secret", Refusal::Forbidden),
        ("missing", Refusal::NotFound),
    ]
    .repeat(200)
    {
        let answer = send(&sink, topic).await;
        assert!(
            matches!(answer, Answer::Refused(refusal, _) if refusal == expected),
            "{topic}: {answer:?}"
        );
    }
    cluster.request_errors(
        RDKafkaApiKey::Produce,
        &[Error::RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS; 200],
    );
    assert!(matches!(send(&sink, "t").await, Answer::Unavailable(_)));
    assert!(sink.link().is_up(), "I35");
    cluster.clear_request_errors(RDKafkaApiKey::Produce);
    assert_eq!(send(&sink, "t").await, Answer::Accepted);
    assert_eq!(sink.stats().connects, 1);
}

#[tokio::test]
async fn i35_a_topic_that_takes_no_record_makes_no_dead_letter() {
    let (cluster, settings) = cluster();
    let sink = BatchSink::start(&Kafka, settings, Arc::new(SystemClock::new()), None);
    cluster.request_errors(
        RDKafkaApiKey::Produce,
        &[Error::RD_KAFKA_RESP_ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT],
    );
    let answer = send(&sink, "t").await;
    assert!(
        matches!(answer, Answer::Refused(Refusal::NotFound, _)),
        "{answer:?}"
    );
    assert_eq!(send(&sink, "t").await, Answer::Accepted);
}

#[tokio::test]
async fn i02_a_refusal_is_a_verdict_only_for_a_record_that_was_sent_alone() {
    let (cluster, settings) = cluster();
    let sink = BatchSink::start(&Kafka, settings, Arc::new(SystemClock::new()), None);
    let invalid = Error::RD_KAFKA_RESP_ERR_INVALID_RECORD;
    // The shared producer gets the first refusal, and an isolated one the second.
    cluster.request_errors(RDKafkaApiKey::Produce, &[invalid; 2]);
    let answer = send(&sink, "t").await;
    assert!(
        matches!(&answer, Answer::Refused(Refusal::Rejected, why) if why.contains("InvalidRecord")),
        "{answer:?}"
    );
    cluster.request_errors(RDKafkaApiKey::Produce, &[invalid]);
    assert_eq!(
        send_many(&sink, "t", 0..10).await,
        vec![Answer::Accepted; 10]
    );
    assert_eq!(sink.stats().connects, 1, "I01");
}

#[tokio::test]
async fn i18_nothing_is_sent_without_the_permit() {
    let (_cluster, settings) = cluster();
    let permit = Arc::new(ScriptedPermit::new(Permission::Withheld));
    let sink = BatchSink::start(
        &Kafka,
        settings,
        Arc::new(SystemClock::new()),
        Some(permit.clone()),
    );
    for token in [1, 2] {
        permit.grant(token, TIMEOUT, TIMEOUT);
        assert_eq!(send(&sink, "t").await, Answer::Accepted);
        permit.withhold();
        assert!(matches!(send(&sink, "t").await, Answer::Unanswered(_)));
        assert_eq!(sink.link(), LinkState::Down);
    }
}

#[tokio::test]
async fn i07_an_offset_is_committed_when_all_records_before_it_have_settled() {
    let (cluster, settings) = cluster();
    let clock = Arc::new(SystemClock::new());
    let sink = BatchSink::start(&Kafka, settings.clone(), clock.clone(), None);
    for _ in 0..40 {
        assert_eq!(send(&sink, "t").await, Answer::Accepted);
    }
    let committed = observer(&cluster.bootstrap_servers());
    let source =
        ReceiverSource::start(&Kafka, settings, vec!["t".parse().unwrap()], clock).unwrap();
    let next = async |offset: u32| {
        let delivery = tokio::time::timeout(TIMEOUT, source.next())
            .await
            .unwrap()
            .unwrap();
        assert!(
            delivery
                .message
                .properties
                .user_properties
                .to_vec()
                .contains(&("kafka-offset".to_owned(), offset.to_string()))
        );
        delivery.acknowledge
    };
    // The fourth record comes with the pause of the partition, because the inbox stays full.
    let [first, held, third, fourth] = [next(0).await, next(1).await, next(2).await, next(3).await];
    third.settled();
    fourth.settled();
    for offset in 4..40 {
        next(offset).await.settled();
    }
    first.settled();
    wait_until("the first record is committed", TIMEOUT, || {
        committed() != Offset::Invalid
    })
    .await;
    assert_eq!(committed(), Offset::Offset(1));
    held.leave();
    next(1).await.settled();
    source.close().await;
    assert_eq!(committed(), Offset::Offset(40));
}

#[tokio::test]
async fn i07_start_latest_is_committed_before_the_first_record_arrives() {
    let (cluster, mut settings) = cluster();
    Arc::make_mut(&mut settings).options = bridge_config::from_yaml("start: latest").unwrap();
    let (clock, committed) = (
        Arc::new(SystemClock::new()),
        observer(&cluster.bootstrap_servers()),
    );
    let sink = BatchSink::start(&Kafka, settings.clone(), clock.clone(), None);
    assert_eq!(send(&sink, "t").await, Answer::Accepted);
    let source =
        ReceiverSource::start(&Kafka, settings, vec!["t".parse().unwrap()], clock).unwrap();
    let (first, _) = tokio::join!(tokio::time::timeout(TIMEOUT, source.next()), async {
        wait_until("the end is committed", TIMEOUT, || {
            committed() == Offset::Offset(1)
        })
        .await;
        send(&sink, "t").await
    });
    let headers = first
        .unwrap()
        .unwrap()
        .message
        .properties
        .user_properties
        .to_vec();
    assert!(headers.contains(&("kafka-offset".to_owned(), "1".to_owned())));
    source.close().await;
}

#[tokio::test]
async fn a_topic_that_may_be_described_but_not_read_is_refused_until_it_may() {
    let (cluster, settings) = cluster();
    let (clock, topics) = (Arc::new(SystemClock::new()), vec!["t".parse().unwrap()]);
    let sink = BatchSink::start(&Kafka, settings.clone(), clock.clone(), None);
    assert_eq!(send(&sink, "t").await, Answer::Accepted);
    let mut receiver = Kafka.receiver(settings.clone(), &topics).unwrap();
    assert_eq!(receiver.probe().await, Ok(Vec::new()));
    cluster.request_errors(
        RDKafkaApiKey::Fetch,
        &vec![Error::RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED; 5_000],
    );
    let refused = receiver.probe().await.unwrap();
    assert!(refused[0].1.contains("needs the right Read"), "{refused:?}");

    let source = ReceiverSource::start(&Kafka, settings, topics, clock).unwrap();
    let (first, ()) = tokio::join!(tokio::time::timeout(TIMEOUT, source.next()), async {
        wait_until("the topic is refused", TIMEOUT, || {
            source.connection().refused() == refused
        })
        .await;
        assert_eq!(source.state(), bridge_core::SourceState::Connected);
        cluster.clear_request_errors(RDKafkaApiKey::Fetch);
    });
    assert!(first.unwrap().is_some());
    wait_until("the topic is granted", TIMEOUT, || {
        source.connection().refused().is_empty()
    })
    .await;
    source.close().await;
}

#[tokio::test]
#[ignore = "long suite: it waits for a timeout of 6 s"]
async fn i32_a_source_is_down_while_its_group_does_not_finish_a_rebalance() {
    let (cluster, settings) = cluster();
    let (clock, topics) = (Arc::new(SystemClock::new()), vec!["t".parse().unwrap()]);
    let sink = BatchSink::start(&Kafka, settings.clone(), clock.clone(), None);
    assert_eq!(send(&sink, "t").await, Answer::Accepted);
    cluster.request_errors(
        RDKafkaApiKey::JoinGroup,
        &vec![Error::RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS; 5_000],
    );
    let source = ReceiverSource::start(&Kafka, settings, topics, clock).unwrap();
    let (first, ()) = tokio::join!(tokio::time::timeout(2 * TIMEOUT, source.next()), async {
        wait_until("the outage names the rebalance", TIMEOUT, || {
            format!("{:?}", source.connection().outage()).contains("has not finished its rebalance")
        })
        .await;
        cluster.clear_request_errors(RDKafkaApiKey::JoinGroup);
    });
    assert!(first.unwrap().is_some());
    wait_until("the outage is over", TIMEOUT, || {
        source.connection().outage().is_none()
    })
    .await;
    source.close().await;
}

#[tokio::test]
async fn records_that_kafka_deletes_unread_are_counted() {
    let (_cluster, settings) = cluster();
    let clock = Arc::new(SystemClock::new());
    let sink = BatchSink::start(&Kafka, settings.clone(), clock.clone(), None);
    assert_eq!(send(&sink, "t").await, Answer::Accepted);
    let start = || {
        let topics = vec!["t".parse().unwrap()];
        ReceiverSource::start(&Kafka, settings.clone(), topics, clock.clone()).unwrap()
    };
    let next = async |source: &ReceiverSource| {
        tokio::time::timeout(TIMEOUT, source.next())
            .await
            .unwrap()
            .unwrap()
    };
    let source = start();
    next(&source).await.acknowledge.settled();
    source.close().await;
    // A partition of this cluster keeps 5 MB.
    for _ in 0..12 {
        let large = Message::new("t".parse().unwrap(), vec![0; 900_000]);
        assert_eq!(
            sink.publish(large.into()).await.unwrap().await,
            Answer::Accepted
        );
    }
    let source = start();
    let headers = next(&source)
        .await
        .message
        .properties
        .user_properties
        .to_vec();
    let (_, offset) = headers
        .iter()
        .find(|(name, _)| name == "kafka-offset")
        .unwrap();
    let skipped = offset.parse::<u64>().unwrap() - 1;
    assert!(skipped > 1);
    assert_eq!(source.stats().deleted_unread, skipped);
    source.close().await;
}

/// Admits messages with one key, and returns their answers.
async fn send_many(sink: &BatchSink, topic: &str, numbers: std::ops::Range<u32>) -> Vec<Answer> {
    wait_until("the link is up", TIMEOUT, || sink.link().is_up()).await;
    let mut pending = Vec::new();
    for number in numbers {
        let message = Message::new(topic.parse().unwrap(), number.to_string());
        pending.push(sink.publish(message.into()).await.unwrap());
    }
    let mut answers = Vec::new();
    for answer in pending {
        answers.push(answer.await);
    }
    answers
}

/// This cluster does not check sequence numbers, like Kafka before the first batch of a producer.
#[tokio::test]
async fn twenty_thousand_records_stay_in_order_when_batches_are_too_large() {
    let (cluster, settings) = cluster();
    let sink = BatchSink::start(&Kafka, settings, Arc::new(SystemClock::new()), None);
    let (fine, large) = (
        Error::RD_KAFKA_RESP_ERR_NO_ERROR,
        Error::RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE,
    );
    cluster.request_errors(RDKafkaApiKey::Produce, &[large, fine]);
    assert!(
        send_many(&sink, "t", 0..10_000)
            .await
            .iter()
            .all(|answer| *answer == Answer::Accepted)
    );
    cluster.request_errors(RDKafkaApiKey::Produce, &[large, large, fine, large]);
    assert!(
        send_many(&sink, "t", 10_000..20_000)
            .await
            .iter()
            .all(|answer| *answer == Answer::Accepted)
    );
    assert_eq!(sink.stats().connects, 1, "I01");
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", cluster.bootstrap_servers())
        .set("group.id", "test")
        .create()
        .unwrap();
    let mut start = TopicPartitionList::new();
    start
        .add_partition_offset("t", 0, Offset::Beginning)
        .unwrap();
    consumer.assign(&start).unwrap();
    let mut payloads = consumer
        .iter()
        .map(|record| record.unwrap().payload().unwrap().to_vec());
    for number in 0..20_000 {
        assert_eq!(payloads.next().unwrap(), number.to_string().as_bytes());
    }
}

#[tokio::test]
#[ignore = "long suite: it waits for a timeout of 6 s"]
async fn a_topic_without_a_leader_does_not_delay_another_one() {
    let (cluster, settings) = cluster();
    cluster.create_topic("stuck", 1, 1).unwrap();
    cluster.partition_leader("stuck", 0, None).unwrap();
    let sink = BatchSink::start(&Kafka, settings, Arc::new(SystemClock::new()), None);
    let stuck = send_many(&sink, "stuck", 0..10);
    tokio::pin!(stuck);
    let mut rounds = 0;
    let answers = loop {
        let healthy = send_many(&sink, "t", 0..10);
        tokio::select! {
            biased;
            answers = &mut stuck => break answers,
            answers = healthy => assert!(answers.iter().all(|answer| *answer == Answer::Accepted)),
        }
        rounds += 1;
    };
    assert!(
        rounds >= 10 && matches!(answers[0], Answer::Unavailable(_)),
        "{rounds} {answers:?}"
    );
    assert_eq!(send(&sink, "t").await, Answer::Accepted);
    cluster.partition_leader("stuck", 0, Some(1)).unwrap();
    assert_eq!(send(&sink, "stuck").await, Answer::Accepted);
}
