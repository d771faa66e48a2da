//! Brokers that are connected but do not work correctly, and slow receivers on our side.

use std::time::Duration;

use bridge_core::{Answer, QoS, ReasonCode, Sink, Unanswered};
use bridge_testkit::{
    Behaviour, Proxy, PublishReply, RawAckKind, RawPacket, RawPublish, ScriptedBroker,
};
use bridge_transport::MqttReader;
use futures_util::future::join_all;
use tokio::time::Instant;

use crate::common::{
    admit, code, config, message, publish, reader, subscribed, take, up, within, writer,
};
use crate::world::{accepting, behaving, flood};

#[tokio::test(start_paused = true)]
async fn a_broker_that_answers_pings_and_not_one_publish_is_given_up() {
    let broker = behaving(Behaviour::new().reply(|received| {
        if received.connection == 0 && received.publish.payload == "stuck" {
            PublishReply::Silence
        } else {
            PublishReply::Accept
        }
    }));
    let mut settings = config(broker.port(), "w");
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

#[tokio::test(start_paused = true)]
async fn only_the_oldest_of_the_ignored_messages_has_timed_out() {
    let broker = behaving(Behaviour::new().reply(|_| PublishReply::Silence));
    let writer = writer(config(broker.port(), "w"));
    let first = admit(&writer, message("t", "1", QoS::AtLeastOnce)).await;
    let second = admit(&writer, message("t", "2", QoS::AtLeastOnce)).await;
    assert_eq!(
        within("both end", join_all([first, second])).await,
        [Unanswered::TimedOut, Unanswered::AfterAnother].map(Answer::Unanswered)
    );
}

#[tokio::test(start_paused = true)]
async fn half_an_exchange_of_qos_2_is_noticed_as_well() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let publish = connection.expect_publish().await;
        connection.pubrec(publish.id, 0).await;
        connection.expect_ack(RawAckKind::PubRel).await;
        connection.behave(&Behaviour::new()).await;
    });
    let settings = config(broker.port(), "w");
    let answer_timeout = settings.answer_timeout;
    let writer = writer(settings);
    let began = Instant::now();
    let answer = publish(&writer, message("t", "x", QoS::ExactlyOnce)).await;
    // The time begins when a ping after two seconds shows that the broker has read the PUBREL.
    assert_eq!(began.elapsed().as_secs(), 2 + answer_timeout.as_secs());
    assert_eq!(answer, Answer::Unanswered(Unanswered::TimedOut));
    assert_eq!(writer.stats().answer_timeouts, 1);
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_stops_reading_is_given_up_at_the_deadline() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let mut settings = config(proxy.port(), "w");
    settings.write_timeout = Duration::from_millis(100);
    settings.answer_timeout = Duration::from_secs(60);
    settings.keep_alive = Duration::from_secs(10);
    let writer = writer(settings);
    up(&writer, 0).await;
    proxy.stall();
    let began = Instant::now();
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
        began.elapsed() < Duration::from_secs(15),
        "soon after the keep-alive: {:?}",
        began.elapsed()
    );
    proxy.resume();
    up(&writer, 1).await;
    let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert!(!code(&answer).is_refusal());
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_answers_no_ping_is_given_up() {
    let broker = behaving(Behaviour::new().without_pings());
    let mut settings = config(broker.port(), "w");
    settings.keep_alive = Duration::from_secs(1);
    let writer = writer(settings);
    up(&writer, 1).await;
    assert_eq!(writer.stats().connection_losses, 1);
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_sends_no_connack_times_out() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        if connection.number() == 0 {
            connection.expect_connect().await;
            connection.until_closed().await;
        } else {
            connection.accept(&[]).await;
            connection.behave(&Behaviour::new()).await;
        }
    });
    let settings = config(broker.port(), "w");
    let connect_timeout = settings.connect_timeout;
    let writer = writer(settings);
    let began = Instant::now();
    up(&writer, 0).await;
    assert_eq!(began.elapsed().as_secs(), connect_timeout.as_secs());
    let stats = writer.stats();
    assert_eq!((stats.connect_failures, stats.connects), (1, 1));
    assert!(writer.link().is_up());
}

// === a receiver on our side that stops taking messages ===

/// A reader that has received `messages`, of which none was taken for five keep-alives.
async fn stalled(
    messages: impl IntoIterator<Item = RawPublish>,
) -> ((ScriptedBroker, Proxy), MqttReader) {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let settings = config(proxy.port(), "r");
    let keep_alive = settings.keep_alive;
    let reader = reader(settings, "t");
    subscribed(&reader).await;
    flood(&broker, messages).await;
    for round in 0..5 {
        let before = broker.packets().len();
        tokio::time::sleep(keep_alive).await;
        let mut sent = broker.packets().into_iter().skip(before);
        assert!(
            sent.any(|it| it == (0, RawPacket::PingReq)),
            "no ping in keep-alive {round}"
        );
    }
    assert_eq!(reader.stats().connects, 1);
    ((broker, proxy), reader)
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_qos_0_that_nobody_takes_is_bounded_and_pings_leave_in_time() {
    let messages = (0..10_000).map(|n: u32| RawPublish::new("t", n.to_string()).qos(0));
    let (_broker, reader) = stalled(messages).await;
    assert!(reader.stats().dropped_qos0 > 1000);
    for n in 0..4096 {
        assert_eq!(take(&reader).await.payload, n.to_string());
    }
}

#[tokio::test(start_paused = true)]
async fn i28_pings_leave_in_time_while_there_is_no_room_for_what_comes() {
    // More bytes than the inbox may contain.
    let large = |n| RawPublish::new("t", vec![n; 3 << 20]);
    let (_broker, reader) = stalled((0..15).map(large)).await;
    for n in 0..15 {
        assert_eq!(take(&reader).await.payload[0], n);
    }
    assert_eq!(reader.stats().connects, 1);
}
