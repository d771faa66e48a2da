//! A reader and a writer on one connection.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{Answer, Backoff, Permission, QoS, Sink, Source, SourceState, Unanswered};
use bridge_testkit::{
    Behaviour, ClientOptions, CutMode, Mosquitto, ProtocolLevel, Proxy, PublishReply, Rabbitmq,
    RawClient, RawConnAck, RawPacket, RawPublish, ScriptedBroker, ScriptedPermit, wait_until,
};
use bridge_transport::{MqttReader, MqttWriter, Protocol, SessionConfig, SessionKind};

use crate::common::{
    DEADLINE, admit, code, config, message, next, publish, reader, subscribed, subscription, take,
    up, within,
};

async fn both(config: SessionConfig) -> (MqttReader, MqttWriter) {
    let reader = reader(config, "in");
    let writer = reader.writer(None);
    subscribed(&reader).await;
    up(&writer, 0).await;
    (reader, writer)
}

async fn is_accepted(writer: &MqttWriter) -> bool {
    let answer = publish(writer, message("out", "x", QoS::AtLeastOnce)).await;
    !code(&answer).is_refusal()
}

async fn send(broker: &Mosquitto, messages: impl IntoIterator<Item = RawPublish>) {
    let mut client = RawClient::connect(broker.port(), "sender").await.unwrap();
    client.publish_all(messages, 20).await.expect_all_accepted();
    client.ping().await.unwrap();
}

/// Messages of 1 MiB, more than the inbox takes. Each begins with its number.
fn too_many_bytes() -> impl Iterator<Item = RawPublish> {
    (0..40).map(|number| RawPublish::new("in", vec![number; 1 << 20]))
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
async fn i29_an_ephemeral_session_counts_what_it_drops_to_get_an_answer() {
    let broker = Mosquitto::builder().terse().start().await;
    let (reader, writer) = both(SessionConfig {
        kind: SessionKind::Ephemeral,
        keep_alive: Duration::from_secs(2),
        ..config(broker.port(), "both")
    })
    .await;
    send(&broker, too_many_bytes()).await;
    assert!(is_accepted(&writer).await);
    let stats = reader.stats();
    assert!(stats.dropped_overflow > 0, "{stats:?}");
    assert_eq!(stats.received + stats.dropped_overflow, 40);
}

#[tokio::test]
async fn i34_a_session_with_a_small_inbox_uses_its_reserve_before_it_drops_messages() {
    let broker = Mosquitto::builder().terse().start().await;
    let (reader, writer) = both(SessionConfig {
        kind: SessionKind::Ephemeral,
        keep_alive: Duration::from_secs(2),
        ..config(broker.port(), "both")
    })
    .await;
    reader.limit_memory(1 << 20, 10 << 20);
    send(&broker, too_many_bytes().take(8)).await;
    assert!(reader.stats().received <= 2, "no answer is late yet");
    assert!(is_accepted(&writer).await);
    for number in 0..8 {
        assert_eq!(take(&reader).await.payload[0], number);
    }
    assert_eq!(reader.stats().dropped_overflow, 0);
}

#[tokio::test]
async fn i31_a_flood_of_qos_0_delays_no_answer_for_long() {
    let broker = Mosquitto::builder().terse().start().await;
    // Without a writer, the reader would wait for half of the keep-alive.
    let (reader, writer) = both(SessionConfig {
        keep_alive: Duration::from_secs(600),
        ..config(broker.port(), "both")
    })
    .await;
    let flood = (0..6_000).map(|_| RawPublish::new("in", vec![0; 200]).qos(0));
    send(&broker, flood).await;
    assert!(is_accepted(&writer).await);
    assert!(reader.stats().dropped_qos0 > 0);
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
async fn a_broker_that_hangs_on_a_pubrel_still_gets_qos_2_messages_after_a_restart() {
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
async fn a_drain_ends_with_its_connection_while_the_writer_goes_on() {
    let broker = Mosquitto::start().await;
    let proxy = Proxy::start(broker.port()).await;
    let (reader, writer) = both(SessionConfig {
        kind: SessionKind::Ephemeral,
        ..config(proxy.port(), "both")
    })
    .await;
    let subscribes = || broker.log().matches("Received SUBSCRIBE").count();
    let before = subscribes();
    proxy.stall();
    reader.begin_drain();
    proxy.cut(CutMode::Reset);
    assert!(within("the drain ends", reader.next()).await.is_none());
    proxy.resume();
    up(&writer, 1).await;
    assert!(is_accepted(&writer).await);
    assert_eq!(subscribes(), before);
}

#[tokio::test]
async fn i27_a_subscribe_waits_for_the_answers_so_that_a_close_has_one_cause() {
    let behaviour = Behaviour::new().reply(|_| PublishReply::Silence);
    let broker = ScriptedBroker::behaving(behaviour).await;
    let (reader, writer) = both(config(broker.port(), "both")).await;
    let subscribes = |connection| {
        let packets = broker.packets().into_iter();
        packets
            .filter(|(at, packet)| *at == connection && matches!(packet, RawPacket::Subscribe(_)))
            .count()
    };
    // Two closes on a single filter would mean that the broker refuses it.
    for round in 0..3 {
        let answer = admit(&writer, message("denied", "x", QoS::AtLeastOnce)).await;
        let before = subscribes(round);
        let filters = ["in".to_owned(), format!("new/{round}")];
        let filters = filters.map(|filter| subscription(&filter, QoS::ExactlyOnce));
        reader.set_subscriptions(filters.to_vec().into());
        wait_until("the message has arrived", DEADLINE, || {
            broker.publish_count() > round
        })
        .await;
        broker.close_all();
        assert_eq!(
            answer.await,
            Answer::Unanswered(Unanswered::MayHaveBeenSent)
        );
        assert_eq!(subscribes(round), before);
    }
    subscribed(&reader).await;
    let stats = reader.stats();
    assert_eq!(
        (stats.refused_subscriptions, stats.suspected_collisions),
        (0, 0)
    );
}

#[tokio::test]
async fn i18_the_permit_of_a_writer_also_fences_the_connection_of_its_reader() {
    let broker = Mosquitto::start().await;
    let reader = reader(config(broker.port(), "both"), "in");
    subscribed(&reader).await;
    let granted = Permission::Granted {
        token: 0,
        until: Duration::MAX,
        fence: Duration::MAX,
    };
    let permit = Arc::new(ScriptedPermit::new(granted));
    let writer = reader.writer(Some(permit.clone()));
    assert!(is_accepted(&writer).await);
    assert_eq!(reader.stats().connects, 1);
    permit.set(Permission::Withheld);
    wait_until("it has disconnected", DEADLINE, || {
        !writer.stats().connected
    })
    .await;
    permit.set(granted);
    up(&writer, 1).await;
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
async fn i31_a_missing_suback_does_not_stop_publishing() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        connection.accept(&[]).await;
        let first = connection.expect_subscribe().await;
        connection.suback(first.id, &[2]).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Publish(publish) => connection.puback(publish.id, 0).await,
                RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                _ => {}
            }
        }
    })
    .await;
    let (reader, writer) = both(SessionConfig {
        answer_timeout: DEADLINE * 10,
        ..config(broker.port(), "both")
    })
    .await;
    let filters = ["in", "new"].map(|filter| subscription(filter, QoS::ExactlyOnce));
    reader.set_subscriptions(filters.to_vec().into());
    wait_until("the second SUBSCRIBE has arrived", DEADLINE, || {
        let mut packets = broker.packets();
        packets.retain(|(_, packet)| matches!(packet, RawPacket::Subscribe(_)));
        packets.len() == 2
    })
    .await;
    assert!(is_accepted(&writer).await);
    assert_eq!(broker.connections(), 1);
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

#[tokio::test]
async fn i06_refusals_do_not_lengthen_the_back_off_of_a_resumed_session() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(connection.number() > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        while let Some(RawPacket::Subscribe(request)) = connection.read_packet().await {
            connection.suback(request.id, &[2]).await;
        }
        connection.close();
    })
    .await;
    let (_reader, writer) = both(SessionConfig {
        protocol: Protocol::V311,
        backoff: Backoff::try_new(DEADLINE * 10, DEADLINE * 20).unwrap(),
        ..config(broker.port(), "both")
    })
    .await;
    for _ in 0..6 {
        let answer = publish(&writer, message("denied", "x", QoS::AtLeastOnce)).await;
        assert_eq!(answer, Answer::Unanswered(Unanswered::MayHaveBeenSent));
    }
}

#[tokio::test]
async fn i06_a_late_close_behind_an_acknowledgement_is_no_collision() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        connection.accept(&[]).await;
        let request = connection.expect_subscribe().await;
        connection.suback(request.id, &[2]).await;
        let denied = connection.expect_publish().await;
        connection.puback(denied.id, 0).await;
        // Mosquitto on a busy machine.
        tokio::time::sleep(Duration::from_millis(40)).await;
        connection.close();
    })
    .await;
    let (reader, writer) = both(SessionConfig {
        protocol: Protocol::V311,
        ..config(broker.port(), "both")
    })
    .await;
    // Enough closes for both ways in which a collision is found.
    for epoch in 1..=16 {
        publish(&writer, message("denied", "x", QoS::AtLeastOnce)).await;
        up(&writer, epoch).await;
    }
    assert_eq!(reader.stats().suspected_collisions, 0);
}
