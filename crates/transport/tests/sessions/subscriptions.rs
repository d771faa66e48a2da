//! Refused subscriptions, and messages that no broker should send.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{Backoff, QoS, ReasonCode, Source, SourceState};
use bridge_testkit::{
    Behaviour, RawAckKind, RawPacket, RawProperty, RawPublish, RawSubAck, ScriptedBroker,
    wait_until,
};
use bridge_transport::{MqttReader, ReaderTuning};

use crate::common::{DEADLINE, config, reader, subscribed, subscription, take, within};
use crate::world::{accepting, behaving, clock};

#[tokio::test(start_paused = true)]
async fn a_refused_filter_is_asked_for_again_while_the_other_runs() {
    let allowed = Arc::new(AtomicBool::new(false));
    let behaviour = Behaviour::new()
        .suback({
            let allowed = Arc::clone(&allowed);
            move |filter| match filter {
                "closed/#" if !allowed.load(Ordering::SeqCst) => 0x87,
                // A reason code that the standard does not define.
                "odd/#" if !allowed.load(Ordering::SeqCst) => 0xE5,
                _ => 1,
            }
        })
        .after_subscribe([RawPublish::new("open/1", "x").qos(0)]);
    let broker = behaving(behaviour);
    let short = Duration::from_millis(50);
    let tuning = ReaderTuning {
        resubscribe: Backoff::try_new(short, short).unwrap(),
        ..ReaderTuning::default()
    };
    let reader = MqttReader::start_tuned(
        config(broker.port(), "r"),
        ["open/#", "closed/#", "odd/#"]
            .map(|filter| subscription(filter, QoS::AtLeastOnce))
            .to_vec(),
        clock(),
        tuning,
    );
    assert_eq!(take(&reader).await.payload, "x");
    wait_until("the refusals are known", DEADLINE, || {
        reader.stats().refused_subscriptions == 2
    })
    .await;
    assert_eq!(reader.state(), SourceState::Connected);
    let refused = reader.refused_subscriptions();
    assert_eq!(refused[0].subscription.filter.as_str(), "closed/#");
    assert_eq!(refused[0].code, ReasonCode::NOT_AUTHORIZED);
    assert!(refused[1].code.is_refusal());

    allowed.store(true, Ordering::SeqCst);
    subscribed(&reader).await;
    assert_eq!(reader.refused_subscriptions(), []);
    assert_eq!(broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_connection_that_ends_with_its_suback_leaves_no_reader_subscribed() {
    for _ in 0..20 {
        let broker = ScriptedBroker::in_memory(|mut connection| async move {
            if connection.number() > 0 {
                // The broker does not answer later connections.
                return connection.until_closed().await;
            }
            connection.accept(&[]).await;
            let subscribe = connection.expect_subscribe().await;
            connection.suback(subscribe.id, &[1]).await;
            connection.close();
        });
        let reader = reader(config(broker.port(), "r"), "t");
        wait_until("it comes again", DEADLINE, || broker.connections() == 2).await;
        assert_eq!(reader.state(), SourceState::Down);
    }
}

#[tokio::test(start_paused = true)]
async fn a_subscription_asks_for_the_retain_flag_as_published() {
    let broker = accepting();
    let reader = reader(config(broker.port(), "r"), "a/#");
    subscribed(&reader).await;
    let options = broker
        .packets()
        .into_iter()
        .find_map(|(_, packet)| match packet {
            RawPacket::Subscribe(subscribe) => subscribe.filters.first().cloned(),
            _ => None,
        });
    // The options: QoS 2, Retain As Published (bit 3), retained messages only with new
    // subscriptions (bit 4).
    assert_eq!(options, Some(("a/#".to_owned(), 0b01_1010)));
}

#[tokio::test(start_paused = true)]
async fn more_filters_than_one_packet_asks_for_are_all_granted() {
    let broker = accepting();
    let filters: Vec<_> = (0..20)
        .map(|n| subscription(&format!("f/{n}"), QoS::AtLeastOnce))
        .collect();
    let reader = MqttReader::start(config(broker.port(), "r"), filters, clock());
    subscribed(&reader).await;
    let asked: usize = broker
        .packets()
        .iter()
        .map(|(_, packet)| match packet {
            RawPacket::Subscribe(subscribe) => subscribe.filters.len(),
            _ => 0,
        })
        .sum();
    assert_eq!(asked, 20);
}

/// A PUBLISH with these bytes as its topic.
fn with_topic(topic: &[u8], qos: u8, id: u16) -> Vec<u8> {
    let mut body = u16::try_from(topic.len()).unwrap().to_be_bytes().to_vec();
    body.extend_from_slice(topic);
    if qos > 0 {
        body.extend(id.to_be_bytes());
    }
    body.push(0);
    body.extend_from_slice(b"payload");
    let mut packet = vec![0x30 | (qos << 1), u8::try_from(body.len()).unwrap()];
    packet.append(&mut body);
    packet
}

#[tokio::test(start_paused = true)]
async fn an_invalid_topic_is_replaced_and_acknowledged_in_its_turn() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        let mut bytes = RawPacket::Publish(RawPublish::new("t", "before").qos(1).id(1)).encode();
        bytes.extend(with_topic(b"a\0b", 1, 2));
        bytes.extend(with_topic(b"a/#", 0, 0));
        bytes.extend(with_topic(&[0xC3, 0x28], 2, 3));
        bytes.extend(with_topic(b"", 1, 4));
        bytes.extend(RawPacket::Publish(RawPublish::new("t", "after").qos(1).id(5)).encode());
        connection.send(&bytes).await;
        assert_eq!(connection.expect_ack(RawAckKind::PubAck).await.id, 1);
        assert_eq!(connection.expect_ack(RawAckKind::PubAck).await.id, 2);
        assert_eq!(connection.expect_ack(RawAckKind::PubRec).await.id, 3);
        assert_eq!(connection.expect_ack(RawAckKind::PubAck).await.id, 4);
        connection.ack(RawAckKind::PubRel, 3, 0).await;
        assert_eq!(connection.expect_ack(RawAckKind::PubAck).await.id, 5);
        assert_eq!(connection.expect_ack(RawAckKind::PubComp).await.id, 3);
        connection.until_closed().await;
    });
    let reader = reader(config(broker.port(), "r"), "t");
    assert_eq!(take(&reader).await.payload, "before");
    for shown in [r"a\x00b", r"a/\x23", r"\xc3(", ""] {
        let topic = take(&reader).await.topic;
        assert_eq!(topic.as_str(), format!("$invalid/{shown}"));
    }
    assert_eq!(take(&reader).await.payload, "after");
    wait_until("all is acknowledged", DEADLINE, || {
        let acks = broker.packets();
        acks.iter()
            .filter(|(_, packet)| matches!(packet, RawPacket::Ack(_)))
            .count()
            == 6
    })
    .await;
    assert_eq!(broker.connections(), 1);
    reader.close().await;
}

#[tokio::test(start_paused = true)]
async fn aliases_are_resolved_and_what_belongs_to_the_connection_stays_there() {
    let broker = behaving(
        Behaviour::new().after_subscribe([
            RawPublish::new("long/topic", "1")
                .qos(0)
                .with(RawProperty::TopicAlias(3))
                .with(RawProperty::SubscriptionId(9))
                .with(RawProperty::user("b", "1"))
                .with(RawProperty::ContentType("text/plain".to_owned()))
                .with(RawProperty::user("a", "2")),
            RawPublish::new("", "2")
                .qos(0)
                .with(RawProperty::TopicAlias(3)),
        ]),
    );
    let reader = reader(config(broker.port(), "r"), "long/#");
    let (first, second) = (take(&reader).await, take(&reader).await);
    assert_eq!(first.topic, second.topic);
    assert_eq!(second.payload, "2");
    let pairs = |pairs: &[(&str, &str)]| -> Vec<(String, String)> {
        let own = pairs.iter();
        own.map(|(k, v)| ((*k).to_owned(), (*v).to_owned()))
            .collect()
    };
    assert_eq!(
        first.properties.user_properties.to_vec(),
        pairs(&[("b", "1"), ("a", "2")])
    );
    assert_eq!(first.properties.content_type.as_deref(), Some("text/plain"));
    assert_eq!(second.properties, bridge_core::Properties::default());
}

#[tokio::test(start_paused = true)]
async fn a_packet_larger_than_declared_ends_the_connection_and_is_not_read() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        if connection.number() == 0 {
            // Only the header is sent: the length in it is enough.
            connection.send(&[0x30, 0xFF, 0xFF, 0xFF, 0x7F]).await;
            connection.until_closed().await;
        } else {
            connection
                .publish(RawPublish::new("t", "x").qos(1).id(1))
                .await;
            connection.behave(&Behaviour::new()).await;
        }
    });
    let reader = reader(config(broker.port(), "r"), "t");
    assert_eq!(take(&reader).await.payload, "x");
    assert_eq!(reader.stats().connection_losses, 1);
}

/// RabbitMQ 4 looks up the identifiers of a message only when it sends the message.
#[tokio::test(start_paused = true)]
async fn a_copy_for_a_fetch_that_comes_after_its_unsuback_is_not_forwarded() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection
            .accept(&[RawProperty::SubscriptionIdAvailable(1)])
            .await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Subscribe(it) => {
                    connection.suback(it.id, &vec![0; it.filters.len()]).await;
                }
                RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                RawPacket::Unsubscribe(it) => {
                    let answer = RawSubAck {
                        id: it.id,
                        properties: Vec::new(),
                        codes: vec![0; it.filters.len()],
                    };
                    let mut first = RawPublish::new("t", "first").qos(0);
                    first.properties.push(RawProperty::SubscriptionId(1));
                    connection.publish(first).await;
                    connection.send_packet(&RawPacket::UnsubAck(answer)).await;
                    connection
                        .publish(RawPublish::new("t", "copy").qos(0))
                        .await;
                    connection
                        .publish(RawPublish::new("t", "live").qos(1).id(1))
                        .await;
                }
                _ => {}
            }
        }
    });
    let reader = reader(config(broker.port(), "r"), "t");
    assert_eq!(take(&reader).await.payload, "first");
    assert_eq!(take(&reader).await.payload, "live");
    let copy = within("the copy is reported", reader.discarded()).await;
    assert_eq!(copy.reason, bridge_core::DiscardReason::OverlapCopy);
}

#[tokio::test(start_paused = true)]
async fn i44_fetched_messages_without_room_do_not_count_as_lost() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection
            .accept(&[RawProperty::SubscriptionIdAvailable(1)])
            .await;
        while let Some(packet) = connection.read_packet().await {
            let RawPacket::Subscribe(request) = packet else {
                connection.send_packet(&RawPacket::PingResp).await;
                continue;
            };
            connection.suback(request.id, &[1]).await;
            if request.filters[0].0 != "t/+/#" {
                continue;
            }
            for number in 0..5_000 {
                let mut replay = RawPublish::new(format!("t/{number}"), "on")
                    .qos(0)
                    .retained();
                replay.properties.clone_from(&request.properties);
                connection.publish(replay).await;
            }
        }
    });
    let settings = config(broker.port(), "r");
    let keep_alive = settings.keep_alive;
    let reader = reader(settings, "t/+");
    // The inbox has room for 4,096.
    let has_all = || reader.stats().received >= 5_000;
    wait_until("all are read", keep_alive, has_all).await;
    assert_eq!(reader.stats().dropped_qos0, 0);
}
