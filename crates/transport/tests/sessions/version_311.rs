//! Sessions with MQTT 3.1.1: what works as with MQTT 5, and what is lost.

use std::num::NonZeroU16;
use std::time::Duration;

use bridge_core::{LinkState, QoS, ReasonCode, Sink, Source, SourceState};
use bridge_testkit::{
    Behaviour, PublishReply, RawAck, RawAckKind, RawConnAck, RawPacket, RawPublish, ScriptedBroker,
    wait_until,
};
use bridge_transport::MqttReader;
use futures_util::future::join_all;

use crate::common::{
    DEADLINE, admit, code, config_311, message, next, publish, reader, subscription, take, up,
    within, writer,
};
use crate::world::{accepting, behaving, clock};

const ALL: [QoS; 3] = [QoS::AtMostOnce, QoS::AtLeastOnce, QoS::ExactlyOnce];

#[tokio::test(start_paused = true)]
async fn a_refused_filter_is_asked_for_again_and_the_others_run() {
    let broker = behaving(
        Behaviour::new()
            .suback(|filter| if filter == "open" { 1 } else { 0x80 })
            .after_subscribe([RawPublish::new("open", "x").id(1)]),
    );
    let filters = ["open", "closed"].map(|f| subscription(f, QoS::AtLeastOnce));
    let reader = MqttReader::start(config_311(broker.port(), "r"), filters.to_vec(), clock());
    assert_eq!(take(&reader).await.payload, "x");
    wait_until("the refusal is known", DEADLINE, || {
        let refused = reader.refused_subscriptions();
        refused.len() == 1 && refused[0].code == ReasonCode::new(0x80)
    })
    .await;
    assert_eq!(reader.state(), SourceState::Connected);
    reader.close().await;
}

#[tokio::test(start_paused = true)]
async fn the_window_is_the_configured_one_and_order_is_kept_in_it() {
    let broker = accepting();
    let mut settings = config_311(broker.port(), "w");
    settings.max_in_flight = NonZeroU16::new(50).unwrap();
    let writer = writer(settings);
    up(&writer, 0).await;
    let LinkState::Up { limits, .. } = writer.link() else {
        panic!("the link is up");
    };
    assert_eq!((limits.window, limits.maximum_packet_size), (50, None));
    let mut answers = Vec::new();
    for n in 0..500_u16 {
        let qos = ALL[usize::from(n % 3)];
        let sent = message("t", n.to_be_bytes(), qos);
        answers.push(tokio::spawn(admit(&writer, sent).await));
    }
    for answer in within("all are answered", join_all(answers)).await {
        assert_eq!(code(&answer.unwrap()), ReasonCode::SUCCESS);
    }
    let received = broker.publishes();
    let payloads = received
        .iter()
        .map(|received| &received.publish.payload[..]);
    let expected: Vec<_> = (0..500_u16).map(u16::to_be_bytes).collect();
    assert!(payloads.eq(expected.iter().map(|n| &n[..])));
    assert_eq!(broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_takeover_is_a_close_without_a_reason() {
    let broker = accepting();
    let writer = writer(config_311(broker.port(), "w"));
    let epoch = up(&writer, 0).await;
    broker.close_all();
    up(&writer, epoch).await;
    let stats = writer.stats();
    assert_eq!((stats.connection_losses, stats.takeovers), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn what_was_unanswered_when_the_broker_closed_may_have_been_sent() {
    let broker = behaving(Behaviour::new().reply(|received| {
        if received.publish.topic == "bad" {
            PublishReply::Close
        } else {
            PublishReply::Accept
        }
    }));
    let writer = writer(config_311(broker.port(), "w"));
    let answer = publish(&writer, message("bad", "x", QoS::AtLeastOnce)).await;
    assert_eq!(
        answer,
        bridge_core::Answer::Unanswered(bridge_core::Unanswered::MayHaveBeenSent)
    );
    up(&writer, 1).await;
    let answer = publish(&writer, message("good", "x", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
}

#[tokio::test(start_paused = true)]
async fn a_refused_connection_says_why_and_is_tried_again() {
    let broker = behaving(Behaviour::new().connacks(|number| RawConnAck {
        code: if number < 5 {
            1 + u8::try_from(number).unwrap()
        } else {
            0
        },
        ..RawConnAck::default()
    }));
    let writer = writer(config_311(broker.port(), "w"));
    up(&writer, 0).await;
    assert_eq!(writer.stats().connect_failures, 5);
}

#[tokio::test(start_paused = true)]
async fn what_is_too_large_is_acknowledged_counted_and_does_not_come_again() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        connection
            .publish(RawPublish::new("t", "before").id(1))
            .await;
        for (qos, id) in [(0, 0), (1, 2), (2, 3)] {
            let large = RawPublish::new("large", vec![b'x'; 1 << 20])
                .qos(qos)
                .id(id);
            connection.publish(large).await;
        }
        let invalid = RawPublish::new("a/#", "x").id(4);
        connection.publish(invalid).await;
        connection
            .publish(RawPublish::new("t", "after").id(5))
            .await;
        for (kind, id) in [
            (RawAckKind::PubAck, 1),
            (RawAckKind::PubAck, 2),
            (RawAckKind::PubRec, 3),
            (RawAckKind::PubAck, 4),
            (RawAckKind::PubAck, 5),
        ] {
            assert_eq!(connection.expect_ack(kind).await.id, id);
        }
        connection.ack(RawAckKind::PubRel, 3, 0).await;
        assert_eq!(connection.expect_ack(RawAckKind::PubComp).await.id, 3);
        connection.until_closed().await;
    });
    let mut settings = config_311(broker.port(), "r");
    settings.max_packet_size = 1000;
    let reader = reader(settings, "t");
    assert_eq!(take(&reader).await.payload, "before");
    assert_eq!(take(&reader).await.topic.as_str(), r"$invalid/a/\x23");
    assert_eq!(take(&reader).await.payload, "after");
    wait_until("all is acknowledged", DEADLINE, || {
        let acks = broker.packets();
        let acks = acks.iter().filter(|(_, p)| matches!(p, RawPacket::Ack(_)));
        acks.count() == 6
    })
    .await;
    let stats = reader.stats();
    assert_eq!(stats.too_large, 3);
    assert_eq!(broker.connections(), 1);
    reader.close().await;
}

#[tokio::test(start_paused = true)]
async fn a_message_that_is_not_acknowledged_comes_again_after_a_reconnect() {
    let broker = behaving(
        Behaviour::new()
            .connacks(|number| RawConnAck::with_session(number > 0))
            .after_subscribe([RawPublish::new("t", "x").qos(2).id(7)]),
    );
    let reader = reader(config_311(broker.port(), "r"), "t");
    let first = next(&reader).await;
    broker.reset_all();
    wait_until("the session is resumed", DEADLINE, || {
        reader.stats().connects == 2
    })
    .await;
    let repeated = RawPacket::Publish(RawPublish::new("t", "x").qos(2).id(7));
    broker.send_packet_to_all(&repeated).await;
    let again = next(&reader).await;
    assert_eq!(again.message.payload, "x");
    first.acknowledge.settled();
    again.acknowledge.settled();
    wait_until("it is completed", DEADLINE, || {
        let packets = broker.packets();
        let completed =
            |p: &RawPacket| matches!(p, RawPacket::Ack(ack) if ack.kind == RawAckKind::PubComp);
        packets.iter().any(|(_, packet)| completed(packet))
    })
    .await;
    assert_eq!(reader.stats().late_acknowledgements, 1);
    assert_eq!(broker.connections(), 2);
    within("close", reader.close()).await;
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_reads_nothing_more_is_left_at_the_deadline() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        if connection.number() > 0 {
            return connection.behave(&Behaviour::new()).await;
        }
        // The broker stops reading, and keeps the socket open.
        std::future::pending::<()>().await;
    });
    let mut settings = config_311(broker.port(), "w");
    settings.write_timeout = Duration::from_millis(100);
    settings.keep_alive = Duration::from_secs(10);
    let writer = writer(settings);
    up(&writer, 0).await;
    let large = vec![message("t", vec![0; 1 << 20], QoS::AtLeastOnce); 20];
    let unanswered = within("all end", crate::world::send_all(&writer, large)).await;
    assert!(
        unanswered
            .iter()
            .all(|answer| matches!(answer, bridge_core::Answer::Unanswered(_)))
    );
    up(&writer, 1).await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_may_take_qos_2_as_qos_1() {
    let broker = behaving(Behaviour::new().reply(|received| {
        let ack = RawAck::new(RawAckKind::PubAck, received.publish.id, 0);
        PublishReply::Packet(Box::new(RawPacket::Ack(ack)))
    }));
    let writer = writer(config_311(broker.port(), "w"));
    for _ in 0..300 {
        let answer = publish(&writer, message("t", "x", QoS::ExactlyOnce)).await;
        assert_eq!(code(&answer), ReasonCode::SUCCESS);
    }
    assert_eq!((broker.connections(), broker.publish_count()), (1, 300));
}
