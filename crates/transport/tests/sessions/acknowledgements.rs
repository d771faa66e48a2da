//! Acknowledgements are sent in order, and only on the connection that they belong to.

use bridge_core::Source;
use bridge_testkit::{
    Behaviour, CutMode, Proxy, RawAckKind, RawConnAck, RawPacket, RawPublish, ScriptedBroker,
    wait_until,
};
use bridge_transport::ReaderTuning;

use crate::common::{DEADLINE, config, next, reader, receive, take};
use crate::world::behaving;

/// A broker that resumes the session, and sends these packets after each SUBACK.
fn sending(messages: impl Into<Vec<RawPublish>>) -> Behaviour {
    Behaviour::new()
        .connacks(|connection| RawConnAck::with_session(connection > 0))
        .after_subscribe(messages)
}

/// The acknowledgements that a broker has received, with the number of their connection.
fn acks(broker: &ScriptedBroker) -> Vec<(usize, RawAckKind, u16)> {
    let packets = broker.packets();
    let acks = packets
        .into_iter()
        .filter_map(|(connection, packet)| match packet {
            RawPacket::Ack(ack) => Some((connection, ack.kind, ack.id)),
            _ => None,
        });
    acks.collect()
}

fn numbered(count: u16, qos: u8) -> Vec<RawPublish> {
    (1..=count)
        .map(|id| RawPublish::new("t", id.to_string()).qos(qos).id(id))
        .collect()
}

#[tokio::test(start_paused = true)]
async fn acknowledgements_are_sent_in_order_although_messages_settle_out_of_order() {
    let broker = behaving(sending(numbered(20, 1)));
    let reader = reader(config(broker.port(), "r"), "t");
    let mut deliveries = receive(&reader, 20).await;
    // The last message is settled first, and the first one at the end.
    while let Some(delivery) = deliveries.pop() {
        delivery.acknowledge.settled();
    }
    wait_until("all are acknowledged", DEADLINE, || {
        acks(&broker).len() == 20
    })
    .await;
    let ids: Vec<u16> = acks(&broker).into_iter().map(|(_, _, id)| id).collect();
    assert_eq!(ids, (1..=20).collect::<Vec<u16>>());
}

#[tokio::test(start_paused = true)]
async fn an_acknowledgement_after_a_reconnect_harms_neither_connection_nor_message() {
    let broker = behaving(sending(numbered(3, 1)));
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(config(proxy.port(), "r"), "t");
    let old = receive(&reader, 3).await;
    proxy.cut(CutMode::Reset);
    let new = receive(&reader, 3).await;
    for delivery in old {
        delivery.acknowledge.settled();
    }
    assert_eq!(
        acks(&broker),
        [],
        "these belong to a connection that is gone"
    );
    for delivery in new {
        delivery.acknowledge.settled();
    }
    wait_until("the new ones are acknowledged", DEADLINE, || {
        acks(&broker).len() == 3
    })
    .await;
    let expected: Vec<_> = (1..=3).map(|id| (1, RawAckKind::PubAck, id)).collect();
    assert_eq!(acks(&broker), expected);
    let stats = reader.stats();
    assert_eq!((stats.late_acknowledgements, stats.connects), (3, 2));
}

#[tokio::test(start_paused = true)]
async fn a_qos_2_message_is_released_on_the_next_connection() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(connection.number() > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        if connection.number() == 0 {
            for id in [1, 2] {
                let publish = RawPublish::new("t", id.to_string()).qos(2).id(id);
                connection.publish(publish).await;
            }
            assert_eq!(connection.expect_ack(RawAckKind::PubRec).await.id, 1);
            assert_eq!(connection.expect_ack(RawAckKind::PubRec).await.id, 2);
            // The second message looks as if it had been lost with the connection.
        } else {
            connection.ack(RawAckKind::PubRel, 1, 0).await;
            let mut again = RawPublish::new("t", "2").qos(2).id(2);
            again.dup = true;
            connection.publish(again).await;
            let answer = connection.expect_ack(RawAckKind::PubComp).await;
            assert_eq!((answer.id, answer.code), (1, 0));
            assert_eq!(connection.expect_ack(RawAckKind::PubRec).await.id, 2);
            connection.ack(RawAckKind::PubRel, 2, 0x92).await;
            let answer = connection.expect_ack(RawAckKind::PubComp).await;
            assert_eq!(answer.id, 2);
            connection
                .publish(RawPublish::new("t", "3").qos(2).id(2))
                .await;
            assert_eq!(connection.expect_ack(RawAckKind::PubRec).await.id, 2);
            connection.until_closed().await;
        }
    });
    let reader = reader(config(broker.port(), "r"), "t");
    for expected in ["1", "2", "3"] {
        assert_eq!(take(&reader).await.payload, expected, "each once");
    }
    wait_until("all is acknowledged", DEADLINE, || acks(&broker).len() == 6).await;
    reader.close().await;
}

#[tokio::test(start_paused = true)]
async fn a_message_sent_twice_on_one_connection_is_acknowledged_once() {
    let mut twice = numbered(1, 1);
    twice.extend(numbered(2, 1));
    let broker = behaving(sending(twice));
    let reader = reader(config(broker.port(), "r"), "t");
    for delivery in receive(&reader, 2).await {
        delivery.acknowledge.settled();
    }
    wait_until("both are acknowledged", DEADLINE, || {
        acks(&broker).len() == 2
    })
    .await;
    assert_eq!(broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_message_left_on_a_lost_connection_does_not_end_the_next_one() {
    let broker = behaving(sending(numbered(2, 1)));
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(config(proxy.port(), "r"), "t");
    drop(receive(&reader, 2).await);
    proxy.cut(CutMode::Reset);
    for delivery in receive(&reader, 2).await {
        delivery.acknowledge.settled();
    }
    tokio::time::sleep(ReaderTuning::default().leave_pacing * 3).await;
    assert_eq!(reader.stats().connects, 2);
}

/// The broker remembers QoS 2 messages that this process has never received.
#[tokio::test(start_paused = true)]
async fn a_new_process_ends_the_exchanges_of_qos_2_that_the_old_one_began() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(true);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        // First the messages that were received and not released (§4.4).
        connection.ack(RawAckKind::PubRel, 7, 0).await;
        let answer = connection.expect_ack(RawAckKind::PubComp).await;
        assert_eq!(answer.id, 7);
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        let mut again = RawPublish::new("t", "again").qos(2).id(8);
        again.dup = true;
        connection.publish(again).await;
        assert_eq!(connection.expect_ack(RawAckKind::PubRec).await.id, 8);
        connection.ack(RawAckKind::PubRel, 8, 0).await;
        assert_eq!(connection.expect_ack(RawAckKind::PubComp).await.id, 8);
        connection.until_closed().await;
    });
    let reader = reader(config(broker.port(), "r"), "t");
    let delivery = next(&reader).await;
    assert!(delivery.redelivered);
    assert_eq!(delivery.message.payload, "again");
    delivery.acknowledge.settled();
    wait_until("both exchanges have ended", DEADLINE, || {
        acks(&broker).len() == 3
    })
    .await;
    assert_eq!(broker.connections(), 1);
    reader.close().await;
}
