//! Messages that a broker repeats in a resumed session, while the reader still has them or has
//! settled them in the meantime (MQTT 5 §4.4).

use bridge_core::{Delivery, Source, SourceState};
use bridge_testkit::{
    Behaviour, CutMode, Proxy, RawAckKind, RawConnAck, RawPacket, RawPublish, ScriptedBroker,
    wait_until,
};
use bridge_transport::MqttReader;

use crate::common::{DEADLINE, config, next, reader, receive, subscribed, take};
use crate::world::behaving;

/// Whether the broker still has the session when it accepts the connection with this number.
type Resumes = fn(usize) -> bool;

/// A broker that sends the nth list after the SUBACK of the nth connection, and resumes its session
/// on those connections.
fn sending(lists: Vec<Vec<RawPublish>>, resumes: Resumes) -> ScriptedBroker {
    ScriptedBroker::in_memory(move |mut connection| {
        let messages = lists.get(connection.number()).cloned();
        let behaviour = Behaviour::new()
            .connacks(move |number| RawConnAck::with_session(number > 0 && resumes(number)))
            .after_subscribe(messages.unwrap_or_default());
        async move { connection.behave(&behaviour).await }
    })
}

fn publish(id: u16, content: &str, qos: u8) -> RawPublish {
    RawPublish::new("t", content.to_owned()).qos(qos).id(id)
}

fn again(id: u16, content: &str, qos: u8) -> RawPublish {
    let mut publish = publish(id, content, qos);
    publish.dup = true;
    publish
}

/// The acknowledgements that a broker has received, with the number of their connection.
fn acks(broker: &ScriptedBroker) -> Vec<(usize, u16)> {
    let packets = broker.packets();
    let acks = packets
        .into_iter()
        .filter_map(|(connection, packet)| match packet {
            RawPacket::Ack(ack) if matches!(ack.kind, RawAckKind::PubAck | RawAckKind::PubRec) => {
                Some((connection, ack.id))
            }
            _ => None,
        });
    acks.collect()
}

async fn acknowledged(broker: &ScriptedBroker, expected: &[(usize, u16)]) {
    wait_until("they are acknowledged", DEADLINE, || {
        acks(broker).len() >= expected.len()
    })
    .await;
    assert_eq!(acks(broker), expected);
}

/// Cuts the connection and waits until the reader has noticed.
async fn cut(proxy: &Proxy, reader: &MqttReader) {
    let losses = reader.stats().connection_losses;
    proxy.cut(CutMode::Reset);
    wait_until("the loss is noticed", DEADLINE, || {
        reader.stats().connection_losses > losses
    })
    .await;
}

async fn recognised(reader: &MqttReader, count: u64) {
    wait_until("redeliveries are recognised", DEADLINE, || {
        reader.stats().redeliveries_recognised == count
    })
    .await;
}

fn payload(delivery: &Delivery) -> &[u8] {
    &delivery.message.payload
}

#[tokio::test(start_paused = true)]
async fn a_redelivered_unsettled_message_is_handed_out_once_and_acknowledged_on_the_new_connection()
{
    for qos in [1, 2] {
        let first = vec![publish(1, "a", qos), publish(2, "b", qos)];
        let second = vec![again(1, "a", qos), again(2, "b", qos), publish(3, "c", qos)];
        let broker = sending(vec![first, second], |_| true);
        let proxy = Proxy::start(broker.port()).await;
        let reader = reader(config(proxy.port(), "r"), "t");
        let mut held = receive(&reader, 2).await;
        cut(&proxy, &reader).await;
        recognised(&reader, 2).await;
        let third = next(&reader).await;
        assert_eq!(payload(&third), b"c");
        third.acknowledge.settled();
        held.pop().unwrap().acknowledge.settled();
        assert_eq!(acks(&broker), [], "the first has not settled");
        held.pop().unwrap().acknowledge.settled();
        acknowledged(&broker, &[(1, 1), (1, 2), (1, 3)]).await;
        let stats = reader.stats();
        assert_eq!((stats.late_acknowledgements, stats.redelivered), (0, 2));
        reader.close().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_redelivered_message_in_the_inbox_keeps_its_place_and_is_handed_out_once() {
    let first = vec![publish(1, "a", 1), publish(2, "b", 1)];
    let second = vec![again(1, "a", 1), again(2, "b", 1), publish(3, "c", 1)];
    let broker = sending(vec![first, second], |_| true);
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(config(proxy.port(), "r"), "t");
    wait_until("both have come", DEADLINE, || reader.stats().received == 2).await;
    cut(&proxy, &reader).await;
    recognised(&reader, 2).await;
    for expected in ["a", "b", "c"] {
        assert_eq!(take(&reader).await.payload, expected);
    }
    acknowledged(&broker, &[(1, 1), (1, 2), (1, 3)]).await;
}

#[tokio::test(start_paused = true)]
async fn what_settles_between_two_connections_is_acknowledged_when_it_comes_again() {
    for qos in [1, 2] {
        let first = vec![publish(1, "a", qos), publish(2, "b", qos)];
        // The broker only repeats the first message. This connection does not know the second one.
        let second = vec![again(1, "a", qos)];
        let broker = sending(vec![first, second], |_| true);
        let mut proxy = Proxy::start(broker.port()).await;
        let reader = reader(config(proxy.port(), "r"), "t");
        let held = receive(&reader, 2).await;
        proxy.refuse().await;
        proxy.cut(CutMode::Reset);
        wait_until("the loss is noticed", DEADLINE, || {
            reader.state() == SourceState::Down
        })
        .await;
        for delivery in held {
            delivery.acknowledge.settled();
        }
        proxy.accept().await;
        recognised(&reader, 1).await;
        acknowledged(&broker, &[(1, 1)]).await;
        assert_eq!(reader.stats().late_acknowledgements, 2);
        reader.close().await;
        assert_eq!(acks(&broker), [(1, 1)], "nobody asked for the second");
    }
}

#[tokio::test(start_paused = true)]
async fn what_was_left_comes_again_in_order_with_what_waits_behind_it() {
    let messages = |make: fn(u16, &str, u8) -> RawPublish| {
        vec![make(1, "a", 1), make(2, "b", 1), make(3, "c", 1)]
    };
    let broker = sending(vec![messages(publish), messages(again)], |_| true);
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(config(proxy.port(), "r"), "t");
    let left = next(&reader).await;
    wait_until("all have come", DEADLINE, || reader.stats().received == 3).await;
    left.acknowledge.leave();
    cut(&proxy, &reader).await;
    wait_until("all have come again", DEADLINE, || {
        reader.stats().redelivered == 3
    })
    .await;
    for expected in ["a", "b", "c"] {
        let delivery = next(&reader).await;
        assert_eq!(payload(&delivery), expected.as_bytes());
        assert!(delivery.redelivered);
        delivery.acknowledge.settled();
    }
    acknowledged(&broker, &[(1, 1), (1, 2), (1, 3)]).await;
    assert_eq!(reader.stats().redeliveries_recognised, 0);
}

#[tokio::test(start_paused = true)]
async fn another_message_under_the_same_packet_id_is_handed_out() {
    // In turn: other content; no DUP flag; another session than before.
    let cases: [(RawPublish, Resumes); 3] = [
        (again(1, "b", 1), |_| true),
        (publish(1, "a", 1), |_| true),
        (again(1, "a", 1), |_| false),
    ];
    for (second, resumes) in cases {
        let lists = vec![vec![publish(1, "a", 1)], vec![second.clone()]];
        let broker = sending(lists, resumes);
        let proxy = Proxy::start(broker.port()).await;
        let reader = reader(config(proxy.port(), "r"), "t");
        let old = next(&reader).await;
        cut(&proxy, &reader).await;
        let new = next(&reader).await;
        assert_eq!(payload(&new), second.payload);
        old.acknowledge.settled();
        assert_eq!(reader.stats().late_acknowledgements, 1);
        assert_eq!(acks(&broker), [], "the old one is not the new one");
        new.acknowledge.settled();
        acknowledged(&broker, &[(1, 1)]).await;
        reader.close().await;
    }
}

/// Another client had the session in between. It released the packet id, and then received another
/// message with this id.
#[tokio::test(start_paused = true)]
async fn a_message_of_qos_2_under_an_id_that_another_client_seems_to_have_had_is_handed_out() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        let number = connection.number();
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(number > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        match number {
            2 => {
                connection.publish(publish(1, "a", 2)).await;
                // The connection is lost before the PUBREL.
                connection.expect_ack(RawAckKind::PubRec).await;
            }
            3 => {
                connection.publish(again(1, "b", 2)).await;
                connection.behave(&Behaviour::new()).await;
            }
            _ => connection.behave(&Behaviour::new()).await,
        }
    });
    let reader = reader(config(broker.port(), "r"), "t");
    for _ in 0..2 {
        subscribed(&reader).await;
        broker.close_all();
        let ended = || reader.state() == SourceState::Down;
        wait_until("the connection ends", DEADLINE, ended).await;
    }
    assert_eq!(take(&reader).await.payload, "a");
    let other = next(&reader).await;
    assert_eq!(payload(&other), b"b");
    assert_eq!(acks(&broker), [(2, 1)], "it has not settled");
    assert_eq!(reader.stats().suspected_collisions, 1);
    assert_eq!(reader.stats().redeliveries_recognised, 0);
}

/// A received QoS 2 message that is not released is only known by its packet id (MQTT 5 §4.3.3). At
/// another broker, this id belongs to another message.
#[tokio::test(start_paused = true)]
async fn a_message_of_qos_2_under_an_id_that_another_broker_has_not_released_is_handed_out() {
    let first = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        connection.publish(publish(1, "a", 2)).await;
        // The broker shuts down before the PUBREL.
        connection.expect_ack(RawAckKind::PubRec).await;
        connection.disconnect(0x8B).await;
    });
    // The other broker also has an old session of this client.
    let resuming = Behaviour::new().connacks(|_| RawConnAck {
        session_present: true,
        ..RawConnAck::default()
    });
    let second = resuming.after_subscribe(vec![again(1, "b", 2)]);
    let second = behaving(second);
    let mut settings = config(first.port(), "r");
    settings.brokers.rest = vec![config(second.port(), "r").brokers.first];
    let reader = reader(settings, "t");
    assert_eq!(take(&reader).await.payload, "a");
    let other = next(&reader).await;
    assert_eq!(payload(&other), b"b");
    assert_eq!(acks(&second), [], "it has not settled");
    other.acknowledge.settled();
    acknowledged(&second, &[(0, 1)]).await;
    assert_eq!(reader.stats().redeliveries_recognised, 0);
}

#[tokio::test(start_paused = true)]
async fn two_connections_lost_in_a_row_double_nothing() {
    let first = vec![publish(1, "a", 1), publish(2, "b", 1), publish(3, "c", 1)];
    let second = vec![again(1, "a", 1)];
    let third = vec![again(1, "a", 1), again(2, "b", 1), again(3, "c", 1)];
    let broker = sending(vec![first, second, third], |_| true);
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(config(proxy.port(), "r"), "t");
    let held = receive(&reader, 3).await;
    cut(&proxy, &reader).await;
    recognised(&reader, 1).await;
    cut(&proxy, &reader).await;
    recognised(&reader, 4).await;
    for delivery in held {
        delivery.acknowledge.settled();
    }
    acknowledged(&broker, &[(2, 1), (2, 2), (2, 3)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_late_acknowledgement_is_not_sent_before_the_message_is_redelivered() {
    let broker = sending(vec![vec![publish(1, "a", 1)], Vec::new()], |_| true);
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(config(proxy.port(), "r"), "t");
    let held = next(&reader).await;
    cut(&proxy, &reader).await;
    subscribed(&reader).await;
    held.acknowledge.settled();
    let late = || reader.stats().late_acknowledgements == 1;
    assert!(late());
    tokio::time::sleep(DEADLINE).await;
    assert_eq!(acks(&broker), [], "this connection has not seen it");
}
