//! A reader and a writer on one connection to a real broker.

use std::time::{Duration, Instant};

use bridge_core::{Answer, QoS, Sink, Source, SourceState, Unanswered};
use bridge_testkit::{
    ClientOptions, CutMode, Mosquitto, ProtocolLevel, Proxy, Rabbitmq, RawClient, RawPacket,
    RawPublish, wait_until,
};
use bridge_transport::{Protocol, SessionConfig};

use crate::common::{
    DEADLINE, both, code, config, is_accepted, message, next, publish, reader, subscribed, take,
    too_many_bytes, up,
};

async fn send(broker: &Mosquitto, messages: impl IntoIterator<Item = RawPublish>) {
    let mut client = RawClient::connect(broker.port(), "sender").await.unwrap();
    client.publish_all(messages, 20).await.expect_all_accepted();
    client.ping().await.unwrap();
}

#[tokio::test]
async fn i31_a_full_inbox_delays_no_answer_for_long_and_loses_nothing() {
    let broker = Mosquitto::builder().terse().start().await;
    let (reader, writer) = both(config(broker.port(), "both")).await;
    send(&broker, too_many_bytes()).await;
    assert!(is_accepted(&writer).await);
    let stats = reader.stats();
    assert!(stats.left > 0 && stats.received <= 33, "{stats:?}");
    assert_eq!(stats.connects, 1, "no reconnect while there is no room");
    for number in 0..40 {
        assert_eq!(take(&reader).await.payload[0], number);
    }
    assert_eq!(reader.stats().connection_losses, 0);
}

#[tokio::test]
async fn i31_a_source_that_is_held_back_does_not_keep_the_writer_from_reconnecting() {
    let broker = Mosquitto::builder().max_inflight_messages(0).start().await;
    let proxy = Proxy::start(broker.port()).await;
    let (reader, writer) = both(SessionConfig {
        protocol: Protocol::V311,
        ..config(proxy.port(), "both")
    })
    .await;
    send(&broker, (0..200).map(|_| RawPublish::new("in", "x"))).await;
    wait_until("all have arrived", DEADLINE, || {
        reader.stats().received == 200
    })
    .await;
    proxy.cut(CutMode::Reset);
    up(&writer, 1).await;
    assert!(is_accepted(&writer).await);
}

#[tokio::test]
async fn a_packet_id_that_a_killed_process_has_left_swallows_no_message() {
    for (protocol, level) in [
        (Protocol::V5, ProtocolLevel::V5),
        (Protocol::V311, ProtocolLevel::V311),
    ] {
        let broker = Mosquitto::start().await;
        let mut receiver = RawClient::connect(broker.port(), "receiver").await.unwrap();
        receiver.subscribe(&[("out", 1)]).await.unwrap();
        let killed = ClientOptions::new("both").protocol(level).resumed(DEADLINE);
        let mut killed = killed.connect(broker.port()).await.unwrap();
        // Mosquitto 2.0.11 compares the content, so the new message has to be an equal one.
        let unfinished = RawPacket::Publish(RawPublish::new("out", "x").qos(2).id(1));
        killed.send(&unfinished.encode_as(level)).await.unwrap();
        killed.read_packet(DEADLINE).await.unwrap();
        killed.reset();

        let settings = config(broker.port(), "both");
        let (reader, writer) = both(SessionConfig {
            protocol,
            ..settings
        })
        .await;
        let answer = publish(&writer, message("out", "x", QoS::ExactlyOnce)).await;
        assert!(!code(&answer).is_refusal());
        receiver
            .collect(2, DEADLINE)
            .await
            .expect("the old and the new message");
        assert_eq!(reader.stats().odd_packets, 0);
    }
}

#[tokio::test]
#[ignore = "long suite: it needs RabbitMQ and measures a time"]
async fn rabbitmq_that_hangs_on_a_pubrel_still_gets_qos_2_messages_after_a_restart() {
    let broker = Rabbitmq::start().await;
    let settings = SessionConfig {
        protocol: Protocol::V311,
        ..config(broker.port(), "both")
    };
    let earlier = reader(settings.clone(), "in");
    subscribed(&earlier).await;
    earlier.close().await;
    let (reader, writer) = both(settings).await;
    let began = Instant::now();
    let answer = publish(&writer, message("out", "x", QoS::ExactlyOnce)).await;
    assert_eq!(
        answer,
        Answer::Unanswered(Unanswered::Interrupted),
        "no message is blamed"
    );
    assert!(
        began.elapsed() < Duration::from_secs(10),
        "no answer_timeout is needed"
    );
    let answer = publish(&writer, message("out", "x", QoS::ExactlyOnce)).await;
    assert!(!code(&answer).is_refusal());
    assert_eq!(reader.stats().suspected_collisions, 0);
}

#[tokio::test]
async fn the_connection_stays_until_both_sides_are_closed() {
    let broker = Mosquitto::start().await;
    let (reader, writer) = both(config(broker.port(), "both")).await;
    writer.close().await;
    send(&broker, [RawPublish::new("in", "first")]).await;
    let first = next(&reader).await;
    let writer = reader.writer(None);
    reader.close().await;
    assert!(reader.state() == SourceState::Down && reader.next().await.is_none());
    first.acknowledge.settled();
    send(&broker, [RawPublish::new("in", "second")]).await;
    assert!(is_accepted(&writer).await);
    writer.close().await;
    assert_eq!(
        (writer.stats().connects, writer.stats().connected),
        (1, false)
    );
    let (later, _) = both(config(broker.port(), "both")).await;
    assert_eq!(
        take(&later).await.payload,
        "second",
        "only the first is acknowledged"
    );
}

#[tokio::test]
async fn i31_a_full_inbox_does_not_keep_the_connack_out() {
    let broker = Mosquitto::builder().terse().start().await;
    let proxy = Proxy::start(broker.port()).await;
    let (reader, writer) = both(config(proxy.port(), "both")).await;
    send(&broker, too_many_bytes()).await;
    wait_until("the inbox is full", DEADLINE, || {
        reader.stats().received >= 32
    })
    .await;
    proxy.cut(CutMode::Reset);
    // The session does not read, so it notices the cut when it writes.
    publish(&writer, message("out", "x", QoS::AtLeastOnce)).await;
    up(&writer, 1).await;
    assert!(is_accepted(&writer).await);
    for number in 0..40 {
        assert_eq!(take(&reader).await.payload[0], number);
    }
}

#[tokio::test]
async fn a_value_that_a_killed_process_has_left_replaces_no_newer_one() {
    let broker = Mosquitto::start().await;
    let killed = ClientOptions::new("both").resumed(DEADLINE);
    let mut killed = killed.connect(broker.port()).await.unwrap();
    let mut old = RawPublish::new("value", "old").qos(2).id(7);
    old.retain = true;
    let unfinished = RawPacket::Publish(old).encode_as(ProtocolLevel::V5);
    killed.send(&unfinished).await.unwrap();
    killed.read_packet(DEADLINE).await.unwrap();
    killed.reset();

    let (_reader, writer) = both(config(broker.port(), "both")).await;
    let mut new = message("value", "new", QoS::AtLeastOnce);
    new.retain = true;
    publish(&writer, new).await;
    publish(&writer, message("out", "x", QoS::ExactlyOnce)).await;
    let mut receiver = RawClient::connect(broker.port(), "receiver").await.unwrap();
    receiver.subscribe(&[("value", 1)]).await.unwrap();
    assert_eq!(receiver.recv(DEADLINE).await.unwrap().payload, b"new"[..]);
}
