//! Brokers that are connected but do not work correctly, and slow receivers on our side.

use std::time::Duration;

use bridge_core::{Answer, QoS, ReasonCode, Sink, Unanswered};
use bridge_testkit::{
    Behaviour, Mosquitto, Proxy, PublishReply, RawAckKind, RawClient, RawPublish, ScriptedBroker,
    wait_until,
};
use bridge_transport::MqttReader;
use futures_util::future::join_all;

use crate::common::{
    DEADLINE, admit, code, config, message, publish, reader, subscribed, take, up, within, writer,
};

#[tokio::test]
async fn a_broker_that_answers_pings_and_not_one_publish_is_given_up() {
    let broker = ScriptedBroker::behaving(Behaviour::new().reply(|received| {
        if received.connection == 0 && received.publish.payload == "stuck" {
            PublishReply::Silence
        } else {
            PublishReply::Accept
        }
    }))
    .await;
    let mut settings = config(broker.port(), "w");
    settings.keep_alive = Duration::from_secs(5);
    settings.answer_timeout = Duration::from_secs(3);
    settings.max_in_flight = 2.try_into().unwrap();
    let writer = writer(settings);
    let stuck = admit(&writer, message("t", "stuck", QoS::AtLeastOnce)).await;
    let others = async {
        // The other messages are answered, and this must not hide the missing answer.
        while writer.stats().answer_timeouts == 0 {
            publish(&writer, message("t", "other", QoS::AtLeastOnce)).await;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    within("it is noticed", others).await;
    assert_eq!(
        within("told", stuck).await,
        Answer::Unanswered(Unanswered::TimedOut)
    );
    let answer = publish(&writer, message("t", "stuck", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
    assert_eq!(broker.connections(), 2);
}

#[tokio::test]
async fn only_the_oldest_of_the_ignored_messages_has_timed_out() {
    let broker = ScriptedBroker::behaving(Behaviour::new().reply(|_| PublishReply::Silence)).await;
    let mut settings = config(broker.port(), "w");
    settings.answer_timeout = Duration::from_secs(1);
    let writer = writer(settings);
    let first = admit(&writer, message("t", "1", QoS::AtLeastOnce)).await;
    let second = admit(&writer, message("t", "2", QoS::AtLeastOnce)).await;
    assert_eq!(
        within("both end", join_all([first, second])).await,
        [Unanswered::TimedOut, Unanswered::AfterAnother].map(Answer::Unanswered)
    );
}

#[tokio::test]
async fn half_an_exchange_of_qos_2_is_noticed_as_well() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        connection.accept(&[]).await;
        let publish = connection.expect_publish().await;
        connection.pubrec(publish.id, 0).await;
        connection.expect_ack(RawAckKind::PubRel).await;
        connection.behave(&Behaviour::new()).await;
    })
    .await;
    let mut settings = config(broker.port(), "w");
    settings.answer_timeout = Duration::from_millis(300);
    let writer = writer(settings);
    let answer = publish(&writer, message("t", "x", QoS::ExactlyOnce)).await;
    assert_eq!(answer, Answer::Unanswered(Unanswered::TimedOut));
    assert_eq!(writer.stats().answer_timeouts, 1);
}

#[tokio::test]
async fn a_peer_that_stops_reading_is_given_up_at_the_deadline() {
    let broker = Mosquitto::start().await;
    let proxy = Proxy::start(broker.port()).await;
    let mut settings = config(proxy.port(), "w");
    settings.write_timeout = Duration::from_millis(100);
    settings.answer_timeout = Duration::from_secs(60);
    settings.keep_alive = Duration::from_secs(60);
    let writer = writer(settings);
    up(&writer, 0).await;
    proxy.stall();
    let began = std::time::Instant::now();
    let mut stuck = Vec::new();
    for _ in 0..40 {
        let large = message("t", vec![0; 1024 * 1024], QoS::AtLeastOnce);
        match writer.publish(large.into()).await {
            Ok(admitted) => stuck.push(admitted),
            Err(_) => break,
        }
    }
    assert!(!stuck.is_empty());
    for answer in within("all are told", join_all(stuck)).await {
        assert!(matches!(answer, Answer::Unanswered(_)));
    }
    assert!(
        began.elapsed() < Duration::from_secs(30),
        "long before the keep-alive"
    );
    proxy.resume();
    up(&writer, 1).await;
    let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert!(!code(&answer).is_refusal());
}

#[tokio::test]
async fn a_broker_that_answers_no_ping_is_given_up() {
    let broker = ScriptedBroker::behaving(Behaviour::new().without_pings()).await;
    let mut settings = config(broker.port(), "w");
    settings.keep_alive = Duration::from_secs(1);
    let writer = writer(settings);
    up(&writer, 1).await;
    assert_eq!(writer.stats().connection_losses, 1);
}

#[tokio::test]
async fn a_broker_that_never_welcomes_is_given_up() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        if connection.number() == 0 {
            connection.expect_connect().await;
            connection.until_closed().await;
        } else {
            connection.accept(&[]).await;
            connection.behave(&Behaviour::new()).await;
        }
    })
    .await;
    let mut settings = config(broker.port(), "w");
    settings.connect_timeout = Duration::from_secs(3);
    let writer = writer(settings);
    up(&writer, 0).await;
    let stats = writer.stats();
    assert_eq!((stats.connect_failures, stats.connects), (1, 1));
    assert!(writer.link().is_up());
}

// === a receiver on our side that stops taking messages ===

/// A reader that has received `messages`, of which none was taken for five keep-alives.
async fn stalled(messages: impl IntoIterator<Item = RawPublish>) -> (Mosquitto, MqttReader) {
    const KEEP_ALIVES: usize = 5;
    let broker = Mosquitto::start().await;
    let mut settings = config(broker.port(), "r");
    // With two seconds, a ping may be one second late on a busy machine.
    settings.keep_alive = Duration::from_secs(2);
    let reader = reader(settings, "t");
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    assert!(source.publish_all(messages, 1000).await.lost.is_none());
    // The broker closes the connection of a client that is silent for 1.5 keep-alives.
    let pings = || broker.log().matches("Received PINGREQ from r").count();
    let before = pings();
    wait_until("pings leave", DEADLINE, || pings() >= before + KEEP_ALIVES).await;
    let log = broker.log();
    let events: Vec<_> = log.lines().filter(|it| !it.contains("PUBLISH")).collect();
    assert_eq!(reader.stats().connects, 1, "{events:#?}");
    (broker, reader)
}

#[tokio::test]
async fn a_flood_of_qos_0_that_nobody_takes_is_bounded_and_pings_leave_in_time() {
    let flood = (0..10_000).map(|n: u32| RawPublish::new("t", n.to_string()).qos(0));
    let (_broker, reader) = stalled(flood).await;
    assert!(reader.stats().dropped_qos0 > 1000);
    for n in 0..4096 {
        assert_eq!(take(&reader).await.payload, n.to_string());
    }
}

#[tokio::test]
async fn i28_pings_leave_in_time_while_there_is_no_room_for_what_comes() {
    // More bytes than the inbox may contain.
    let large = |n| RawPublish::new("t", vec![n; 3 << 20]);
    let (_broker, reader) = stalled((0..15).map(large)).await;
    for n in 0..15 {
        assert_eq!(take(&reader).await.payload[0], n);
    }
    assert_eq!(reader.stats().connects, 1);
}
