//! The counter of the messages that a broker has dropped, which a session reads by default.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::{QoS, Sink as _, Source as _};
use bridge_testkit::{Behaviour, RawPacket, RawPublish, RawSubAck, ScriptedBroker};
use bridge_transport::{
    Address, Brokers, DropCounterTopic, Endpoint, MqttWriter, SessionConfig, SessionState,
    WriterIdentity,
};
use tokio::time::sleep;

use crate::common::{
    config, is_accepted, message, next, reader, reading, subscribed, take, up, writer,
};
use crate::world::{behaving, clock, send_all};

/// A scripted broker answers for the usual topic by itself.
const COUNTER: &str = "$SYS/dropped";
const MINUTE: Duration = Duration::from_secs(60);
/// The broker sends no value.
const HIDDEN: u64 = u64::MAX;

fn counting(port: u16) -> SessionConfig {
    SessionConfig {
        drop_counter: Some(DropCounterTopic {
            topic: COUNTER.parse().unwrap(),
            is_declared: false,
        }),
        ..config(port, "r")
    }
}

/// How a broker answers a subscription to the counter.
#[derive(Debug, Clone)]
enum Counter {
    Value(Arc<AtomicU64>),
    Close,
    CodeAndClose,
}

fn broker(counter: Counter) -> ScriptedBroker {
    ScriptedBroker::in_memory(move |mut connection| {
        let counter = counter.clone();
        async move {
            connection.accept(&[]).await;
            while let Some(packet) = connection.read_packet().await {
                match packet {
                    RawPacket::Subscribe(asked) if asked.filters[0].0 == COUNTER => {
                        let Counter::Value(value) = &counter else {
                            if matches!(counter, Counter::CodeAndClose) {
                                connection.suback(asked.id, &[0x87]).await;
                            }
                            return connection.finish().await;
                        };
                        connection.suback(asked.id, &[0]).await;
                        let value = value.load(Ordering::Relaxed);
                        if value != HIDDEN {
                            let message = RawPublish::new(COUNTER, value.to_string());
                            connection.publish(message.qos(0)).await;
                        }
                    }
                    RawPacket::Subscribe(asked) => {
                        let codes = vec![1; asked.filters.len()];
                        connection.suback(asked.id, &codes).await;
                    }
                    RawPacket::Unsubscribe(asked) => {
                        let answer = RawSubAck {
                            id: asked.id,
                            properties: Vec::new(),
                            codes: vec![0; asked.filters.len()],
                        };
                        connection.send_packet(&RawPacket::UnsubAck(answer)).await;
                    }
                    RawPacket::Publish(publish) => connection.puback(publish.id, 0).await,
                    RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                    RawPacket::Disconnect(_) => return,
                    _ => {}
                }
            }
        }
    })
}

fn with_value(value: u64) -> (ScriptedBroker, impl Fn(u64)) {
    let value = Arc::new(AtomicU64::new(value));
    let broker = broker(Counter::Value(value.clone()));
    (broker, move |new| value.store(new, Ordering::Relaxed))
}

fn requests(broker: &ScriptedBroker) -> usize {
    let is_request = |(_, packet): &(usize, RawPacket)| matches!(packet, RawPacket::Subscribe(asked) if asked.filters[0].0 == COUNTER);
    broker.packets().into_iter().filter(is_request).count()
}

#[tokio::test(start_paused = true)]
async fn i43_a_rise_at_a_source_counts_after_an_absence_or_a_hold_up_and_not_otherwise() {
    let ((broker, set), record) = (with_value(7), SessionState::default());
    let start = || reading((counting(broker.port()), record.clone()), &["#"]);
    let first = start();
    sleep(MINUTE).await;
    set(100);
    sleep(MINUTE).await;
    assert_eq!(first.stats().broker_dropped, 0, "for another client");
    first.close().await;

    set(600);
    let second = start();
    sleep(MINUTE).await;
    assert_eq!(second.stats().broker_dropped, 500, "during the absence");

    let packet = RawPacket::Publish(RawPublish::new("t", "1").qos(1).id(1));
    broker.send_packet_to_all(&packet).await;
    let held = next(&second).await;
    assert_eq!(held.message.topic.as_str(), "t");
    sleep(MINUTE).await;
    set(640);
    held.acknowledge.settled();
    sleep(MINUTE).await;
    let stats = second.stats();
    assert_eq!((stats.broker_dropped, stats.received), (540, 1));
}

#[tokio::test(start_paused = true)]
async fn i43_silence_is_no_refusal() {
    let ((broker, set), record) = (with_value(HIDDEN), SessionState::default());
    let start = || reading((counting(broker.port()), record.clone()), &["t"]);
    let first = start();
    subscribed(&first).await;
    first.close().await;
    set(500);
    let second = start();
    sleep(MINUTE).await;
    assert_eq!(second.stats().broker_dropped, 500);
}

#[tokio::test(start_paused = true)]
async fn i43_a_rise_at_a_destination_counts_only_during_a_backlog() {
    let (broker, set) = with_value(7);
    let mut settings = counting(broker.port());
    settings.max_in_flight = 20.try_into().unwrap();
    let writer = writer(settings);
    up(&writer, 0).await;
    set(40);
    assert!(is_accepted(&writer).await);
    sleep(MINUTE * 60).await;
    assert_eq!(requests(&broker), 1, "only the trial");

    for _ in 0..100 {
        send_all(&writer, vec![message("t", "1", QoS::AtLeastOnce); 20]).await;
    }
    set(901);
    sleep(MINUTE).await;
    set(2_000);
    sleep(MINUTE).await;
    let stats = writer.stats();
    let counted = (stats.destination_dropped, stats.broker_dropped);
    assert_eq!(
        (counted, stats.odd_packets, stats.connects),
        ((861, 0), 0, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn i43_a_refusal_or_a_close_is_remembered_and_counts_as_no_fault() {
    let with_code = || behaving(Behaviour::new().suback(|it| if it == COUNTER { 0x87 } else { 1 }));
    let brokers: [(&dyn Fn() -> ScriptedBroker, u64); 3] = [
        (&with_code, 1),
        (&|| broker(Counter::Close), 2),
        (&|| broker(Counter::CodeAndClose), 2),
    ];
    for (new_broker, first_connects) in brokers {
        let (source, destination) = (new_broker(), new_broker());
        let record = SessionState::default();
        for connects in [first_connects, 1] {
            let reader = reading((counting(source.port()), record.clone()), &["t"]);
            let (settings, identity) = (counting(destination.port()), WriterIdentity::ClientId);
            let writer =
                MqttWriter::start_with_state(settings, identity, clock(), None, record.clone());
            assert!(is_accepted(&writer).await, "at the first attempt");
            subscribed(&reader).await;
            sleep(MINUTE * 120).await;
            for stats in [reader.stats(), writer.stats()] {
                let faults = stats.connection_losses
                    + stats.suspected_collisions
                    + stats.refused_subscriptions;
                assert_eq!((stats.connects, faults), (connects, 0), "{stats:?}");
            }
            tokio::join!(reader.close(), writer.close());
        }
        assert_eq!((requests(&source), requests(&destination)), (1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_declared_counter_is_asked_for_again_after_a_refusal() {
    let broker = behaving(Behaviour::new().suback(|it| if it == COUNTER { 0x87 } else { 1 }));
    let mut settings = counting(broker.port());
    settings.drop_counter.as_mut().unwrap().is_declared = true;
    let reader = reader(settings, "t");
    sleep(MINUTE * 10).await;
    assert!(
        (3..10).contains(&requests(&broker)),
        "{}",
        requests(&broker)
    );
    assert_eq!(reader.connection().refused().len(), 0);
}

#[tokio::test(start_paused = true)]
async fn i43_the_counter_of_a_distant_source_costs_a_few_kilobytes_a_day() {
    let (broker, _) = with_value(7);
    let mut settings = counting(broker.port());
    settings.brokers = Brokers::one(Endpoint::tcp(Address {
        host: "cloud.example.com".to_owned(),
        port: broker.port(),
    }));
    let reader = reader(settings, "t");
    sleep(MINUTE * 60 * 24).await;
    assert!(
        (90..=100).contains(&requests(&broker)),
        "{}",
        requests(&broker)
    );
    let packet = RawPacket::Publish(RawPublish::new("t", "1").qos(0));
    broker.send_packet_to_all(&packet).await;
    assert_eq!(take(&reader).await.payload, "1");
}
