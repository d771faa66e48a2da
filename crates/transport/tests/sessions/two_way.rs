//! A reader and a writer on one connection.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Answer, Backoff, Permission, QoS, Source, Unanswered};
use bridge_testkit::{
    Behaviour, CutMode, Proxy, PublishReply, RawConnAck, RawPacket, RawPublish, ScriptedBroker,
    ScriptedPermit, wait_until,
};
use bridge_transport::{Protocol, SessionConfig, SessionKind};
use tokio::time::Instant;

use crate::common::{
    DEADLINE, admit, both, code, config, is_accepted, message, publish, reader, subscribed,
    subscription, take, too_many_bytes, up, within,
};
use crate::world::{accepting, behaving, flood};

#[tokio::test(start_paused = true)]
async fn i29_an_ephemeral_session_counts_what_it_drops_to_get_an_answer() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let (reader, writer) = both(SessionConfig {
        kind: SessionKind::Ephemeral,
        ..config(proxy.port(), "both")
    })
    .await;
    flood(&broker, too_many_bytes()).await;
    assert!(is_accepted(&writer).await);
    let stats = reader.stats();
    assert!(stats.dropped_overflow > 0, "{stats:?}");
    assert_eq!(stats.received + stats.dropped_overflow, 40);
}

#[tokio::test(start_paused = true)]
async fn i34_a_session_with_a_small_inbox_uses_its_reserve_before_it_drops_messages() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let (reader, writer) = both(SessionConfig {
        kind: SessionKind::Ephemeral,
        ..config(proxy.port(), "both")
    })
    .await;
    reader.flow_control().limit_memory(1 << 20, 10 << 20);
    flood(&broker, too_many_bytes().take(8)).await;
    assert!(reader.stats().received <= 2, "no answer is late yet");
    assert!(is_accepted(&writer).await);
    for number in 0..8 {
        assert_eq!(take(&reader).await.payload[0], number);
    }
    assert_eq!(reader.stats().dropped_overflow, 0);
}

#[tokio::test(start_paused = true)]
async fn i31_a_flood_of_qos_0_delays_no_answer_for_long() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    // Without a writer, the reader would wait for half of the keep-alive.
    let (reader, writer) = both(SessionConfig {
        keep_alive: Duration::from_secs(600),
        ..config(proxy.port(), "both")
    })
    .await;
    let messages = (0..6_000).map(|_| RawPublish::new("in", vec![0; 200]).qos(0));
    flood(&broker, messages).await;
    assert!(is_accepted(&writer).await);
    assert!(reader.stats().dropped_qos0 > 0);
}

#[tokio::test(start_paused = true)]
async fn a_drain_ends_with_its_connection_while_the_writer_goes_on() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let (reader, writer) = both(SessionConfig {
        kind: SessionKind::Ephemeral,
        ..config(proxy.port(), "both")
    })
    .await;
    let subscribes = || {
        let packets = broker.packets().into_iter();
        packets
            .filter(|(_, packet)| matches!(packet, RawPacket::Subscribe(_)))
            .count()
    };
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

#[tokio::test(start_paused = true)]
async fn i27_a_subscribe_waits_for_the_answers_so_that_a_close_has_one_cause() {
    let behaviour = Behaviour::new().reply(|_| PublishReply::Silence);
    let broker = behaving(behaviour);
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

#[tokio::test(start_paused = true)]
async fn i18_the_permit_of_a_writer_also_fences_the_connection_of_its_reader() {
    let broker = accepting();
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

#[tokio::test(start_paused = true)]
async fn i31_a_missing_suback_does_not_stop_publishing() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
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
    });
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

#[tokio::test(start_paused = true)]
async fn i06_refusals_do_not_lengthen_the_back_off_of_a_resumed_session() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(connection.number() > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        while let Some(RawPacket::Subscribe(request)) = connection.read_packet().await {
            connection.suback(request.id, &[2]).await;
        }
        connection.close();
    });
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

#[tokio::test(start_paused = true)]
async fn i06_a_late_close_behind_an_acknowledgement_is_no_collision() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let request = connection.expect_subscribe().await;
        connection.suback(request.id, &[2]).await;
        let denied = connection.expect_publish().await;
        connection.puback(denied.id, 0).await;
        // Mosquitto on a busy machine.
        tokio::time::sleep(Duration::from_millis(40)).await;
        connection.close();
    });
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

/// RabbitMQ 3.10 accepts QoS 2 as QoS 1, and reads nothing more after a PUBREL.
#[tokio::test(start_paused = true)]
async fn a_broker_that_hangs_on_a_pubrel_still_gets_qos_2_messages_after_a_restart() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(connection.number() > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Subscribe(request) => connection.suback(request.id, &[1]).await,
                RawPacket::Publish(publish) => connection.puback(publish.id, 0).await,
                RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                RawPacket::Ack(_) => return connection.until_closed().await,
                _ => {}
            }
        }
    });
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
        began.elapsed() < Duration::from_secs(3),
        "no answer_timeout is needed"
    );
    let answer = publish(&writer, message("out", "x", QoS::ExactlyOnce)).await;
    assert!(!code(&answer).is_refusal());
    assert_eq!(reader.stats().suspected_collisions, 0);
}
