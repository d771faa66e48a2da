//! The counter of the messages that a broker has dropped.

use bridge_core::{QoS, Source};
use bridge_testkit::{Mosquitto, RawClient, RawPublish, wait_until};
use bridge_transport::{DropCounterTopic, MqttReader, ReaderTuning, SessionState};

use crate::common::{DEADLINE, config, subscription, take};
use crate::world::{clock, gone, kept_for};

fn counting(port: u16, filter: &str, state: &SessionState) -> MqttReader {
    let mut config = config(port, "r");
    config.drop_counter = Some(DropCounterTopic {
        topic: "sys/dropped".parse().unwrap(),
        is_declared: true,
    });
    let (wanted, tuning) = (
        vec![subscription(filter, QoS::AtLeastOnce)],
        ReaderTuning::default(),
    );
    MqttReader::start_with_state(config, wanted.into(), clock(), tuning, None, state.clone())
}

async fn set_counter(broker: &Mosquitto, value: &'static str) {
    let mut client = RawClient::connect(broker.port(), "counter").await.unwrap();
    let mut message = RawPublish::new("sys/dropped", value).qos(1);
    message.retain = true;
    client.publish(message).await.unwrap();
}

/// Waits until the broker has answered this many requests, and the reader has the last answer.
async fn polled(broker: &Mosquitto, reader: &MqttReader, times: usize) {
    let replies = || broker.log().matches("PUBLISH to r (d0, q0, r1").count();
    wait_until("the counter is read", DEADLINE, || replies() >= times).await;
    reader.backlog_settled().await;
}

#[tokio::test]
async fn i29_each_rise_counts_once_and_the_broker_keeps_nothing_for_the_counter() {
    let broker = Mosquitto::builder().config_line("queue_qos0_messages true");
    let (broker, state) = (broker.start().await, SessionState::default());
    // The counter falls when the broker restarts.
    let values = [("50", 0), ("70", 20), ("70", 0), ("x", 0), ("3", 3)];
    for (start, (value, rise)) in (1..).zip(values) {
        set_counter(&broker, value).await;
        let reader = counting(broker.port(), "t", &state);
        polled(&broker, &reader, start).await;
        let counted = reader.stats();
        assert_eq!(
            (counted.broker_dropped, counted.received),
            (rise, 0),
            "{value}"
        );
        reader.close().await;
        gone(&broker, "r", start).await;
    }
    set_counter(&broker, "4").await;
    assert!(kept_for(&broker, "r").await.is_empty());
}

#[tokio::test]
async fn a_route_for_the_topic_of_the_counter_gets_each_value_once() {
    for filter in ["sys/dropped", "sys/#"] {
        let (broker, state) = (Mosquitto::start().await, SessionState::default());
        set_counter(&broker, "1").await;
        for (value, next, rise) in [("1", "5", 0), ("5", "6", 4)] {
            let reader = counting(broker.port(), filter, &state);
            assert_eq!(take(&reader).await.payload, value, "{filter}");
            reader.backlog_settled().await;
            let counted = reader.stats();
            assert_eq!(
                (counted.broker_dropped, counted.received),
                (rise, 1),
                "{filter}"
            );
            reader.close().await;
            set_counter(&broker, next).await;
        }
    }
}
