//! The orderly end of a session that the broker does not keep.

use std::time::Duration;

use bridge_core::{QoS, Source, UnsettledMessages};
use bridge_testkit::{
    BrokerConnection, RawPacket, RawPublish, RawSubAck, RawUnsubscribe, ScriptedBroker, wait_until,
};
use bridge_transport::DesiredSubscriptions;

use crate::common::{
    DEADLINE, config, ephemeral, next, reader, receive, subscribed, subscription, take,
    take_the_rest, within,
};
use crate::world::accepting;

const SHARED: &str = "$share/g/t";

fn numbered(id: u16) -> RawPublish {
    RawPublish::new("t", id.to_string()).id(id)
}

async fn unsuback(connection: &BrokerConnection, unsubscribe: &RawUnsubscribe, code: u8) {
    let answer = RawSubAck {
        id: unsubscribe.id,
        properties: Vec::new(),
        codes: vec![code; unsubscribe.filters.len()],
    };
    connection.send_packet(&RawPacket::UnsubAck(answer)).await;
}

/// Grants one subscription and sends messages for it.
async fn granted(connection: &mut BrokerConnection, messages: &[u16]) {
    connection.accept(&[]).await;
    let subscribe = connection.expect_subscribe().await;
    connection.suback(subscribe.id, &[1]).await;
    for id in messages {
        connection.publish(numbered(*id)).await;
    }
}

/// A description of the packets that a client sent after it had subscribed.
fn said(broker: &ScriptedBroker) -> Vec<String> {
    let packets = broker.packets().into_iter();
    let said = packets.filter_map(|(_, packet)| match packet {
        RawPacket::Unsubscribe(unsubscribe) => {
            Some(format!("no more {}", unsubscribe.filters.join(" ")))
        }
        RawPacket::Ack(ack) => Some(format!("{:?} {}", ack.kind, ack.id)),
        RawPacket::Disconnect(_) => Some("goodbye".to_owned()),
        _ => None,
    });
    said.collect()
}

async fn goodbye(broker: &ScriptedBroker) {
    wait_until("the broker hears goodbye", DEADLINE, || {
        said(broker).last().is_some_and(|last| last == "goodbye")
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_ephemeral_session_unsubscribes_settles_and_disconnects() {
    // The fourth message is in flight during the UNSUBSCRIBE, and two more wait until there is room
    // for them.
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        granted(&mut connection, &[1, 2, 3]).await;
        let mut acknowledged = 0;
        let mut asked = 0;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Unsubscribe(unsubscribe) => {
                    if asked == 0 {
                        connection.publish(numbered(4)).await;
                    }
                    asked += 1;
                    unsuback(&connection, &unsubscribe, 0).await;
                }
                RawPacket::Ack(_) => {
                    acknowledged += 1;
                    match acknowledged {
                        4 => connection.publish(numbered(5)).await,
                        5 => connection.publish(numbered(6)).await,
                        _ => {}
                    }
                }
                _ => {}
            }
        }
    });
    let reader = reader(ephemeral(broker.port()), SHARED);
    let held = receive(&reader, 3).await;
    assert_eq!(reader.begin_drain(), UnsettledMessages::Lost);
    assert_eq!(take(&reader).await.payload, "4".as_bytes());
    let before = said(&broker);
    assert_eq!(before, [format!("no more {SHARED}")], "before all else");
    for delivery in held {
        delivery.acknowledge.settled();
    }
    assert_eq!(take_the_rest(&reader).await, ["5", "6"]);
    within("it closes", reader.close()).await;
    goodbye(&broker).await;
    let mut said = said(&broker);
    let asked = said.len();
    said.dedup();
    said.retain(|said| !said.starts_with("no more"));
    let in_order = [1, 2, 3, 4, 5, 6].map(|id| format!("PubAck {id}"));
    assert_eq!(said[..6], in_order, "each, in order");
    assert_eq!(said[6..], ["goodbye"]);
    assert!(asked < 20, "asked again and again: {asked}");
    assert_eq!(broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_session_that_the_broker_keeps_is_not_unsubscribed() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        granted(&mut connection, &[1, 2]).await;
        connection.until_closed().await;
    });
    let reader = reader(config(broker.port(), "r"), "t");
    let held = receive(&reader, 1).await;
    assert_eq!(reader.begin_drain(), UnsettledMessages::Kept);
    within("it closes", reader.close()).await;
    assert!(reader.next().await.is_none(), "the broker keeps it");
    drop(held);
    goodbye(&broker).await;
    assert_eq!(said(&broker), ["goodbye"]);
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_never_answers_the_unsubscribe_is_left_after_its_time() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        granted(&mut connection, &[1, 2, 3]).await;
        connection.until_closed().await;
    });
    let reader = reader(ephemeral(broker.port()), "t");
    subscribed(&reader).await;
    reader.begin_drain();
    assert_eq!(take_the_rest(&reader).await, ["1", "2", "3"]);
    within("it closes", reader.close()).await;
    goodbye(&broker).await;
    let expected = ["no more t", "PubAck 1", "PubAck 2", "PubAck 3", "goodbye"];
    let mut said = said(&broker);
    // Messages that were settled before the UNSUBSCRIBE are acknowledged before it.
    said.sort_by_key(|said| expected.iter().position(|expected| expected == said));
    assert_eq!(said, expected);
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_goes_on_sending_is_listened_to_until_the_session_is_closed() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        granted(&mut connection, &[1]).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Ack(ack) => connection.publish(numbered(ack.id + 1)).await,
                RawPacket::Unsubscribe(asked) => unsuback(&connection, &asked, 0x87).await,
                _ => {}
            }
        }
    });
    let reader = reader(ephemeral(broker.port()), "t");
    subscribed(&reader).await;
    reader.begin_drain();
    for number in 1..=200 {
        assert_eq!(take(&reader).await.payload, number.to_string().as_bytes());
    }
    let last = next(&reader).await;
    within("it closes", reader.close()).await;
    last.acknowledge.settled();
    assert!(
        take_the_rest(&reader).await.is_empty(),
        "nothing was read ahead"
    );
    goodbye(&broker).await;
}

#[tokio::test(start_paused = true)]
async fn a_session_that_drains_does_not_reconnect() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        granted(&mut connection, &[1, 2]).await;
        while let Some(packet) = connection.read_packet().await {
            if matches!(packet, RawPacket::Unsubscribe(_)) {
                return;
            }
        }
    });
    let lost = reader(ephemeral(broker.port()), "t");
    let held = receive(&lost, 1).await;
    lost.begin_drain();
    assert_eq!(take_the_rest(&lost).await, ["2"], "what has come is there");
    assert_eq!(broker.connections(), 1);
    drop(held);

    let nowhere = reader(ephemeral(1), "t");
    nowhere.begin_drain();
    assert!(take_the_rest(&nowhere).await.is_empty(), "nor begins to");
}

#[tokio::test(start_paused = true)]
async fn what_is_left_with_the_broker_is_not_waited_for() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        granted(&mut connection, &[1, 2]).await;
        while let Some(packet) = connection.read_packet().await {
            if let RawPacket::Unsubscribe(asked) = packet {
                unsuback(&connection, &asked, 0).await;
            }
        }
    });
    let reader = reader(ephemeral(broker.port()), "t");
    let mut held = receive(&reader, 2).await;
    reader.begin_drain();
    held.remove(0).acknowledge.leave();
    drop(held);
    assert!(take_the_rest(&reader).await.is_empty());
    within("it closes", reader.close()).await;
    goodbye(&broker).await;
    assert!(!said(&broker).iter().any(|said| said.starts_with("PubAck")));
}

#[tokio::test(start_paused = true)]
async fn a_session_that_is_closed_connects_again_only_when_it_is_wanted_again() {
    let broker = accepting();
    let reader = reader(config(broker.port(), "r"), "t");
    subscribed(&reader).await;
    reader.set_subscriptions(DesiredSubscriptions {
        disconnects: true,
        ..DesiredSubscriptions::default()
    });
    goodbye(&broker).await;
    tokio::time::sleep(Duration::from_secs(3_600)).await;
    assert_eq!(broker.connections(), 1);
    reader.set_subscriptions(vec![subscription("t", QoS::AtLeastOnce)].into());
    subscribed(&reader).await;
    assert_eq!(broker.connections(), 2);
}
