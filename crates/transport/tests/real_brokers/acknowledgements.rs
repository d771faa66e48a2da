//! What a real broker keeps and repeats if it gets no acknowledgement.

use std::time::Duration;

use bridge_core::{QoS, Source};
use bridge_testkit::{Mosquitto, RawClient, RawPublish, wait_until};
use bridge_transport::{MqttReader, ReaderTuning, SessionConfig};

use crate::common::{
    DEADLINE, config, message, next, publish, reader, receive, subscribed, subscription, take,
    within, writer,
};
use crate::world::{clock, gone, kept_for};

#[tokio::test]
async fn what_is_left_with_the_broker_comes_again_and_the_rest_does_not() {
    let broker = Mosquitto::start().await;
    let tuning = ReaderTuning {
        leave_pacing: Duration::from_millis(300),
        ..ReaderTuning::default()
    };
    let reader = MqttReader::start_tuned(
        config(broker.port(), "r"),
        vec![subscription("t", QoS::AtLeastOnce)],
        clock(),
        tuning,
    );
    subscribed(&reader).await;
    let writer = writer(config(broker.port(), "w"));
    for n in 0..4_u8 {
        publish(&writer, message("t", vec![n], QoS::AtLeastOnce)).await;
    }
    let mut deliveries = receive(&reader, 4).await.into_iter();
    deliveries.next().unwrap().acknowledge.settled();
    deliveries.next().unwrap().acknowledge.leave();
    deliveries.next().unwrap().acknowledge.settled();
    drop(deliveries.next().unwrap());
    let mut again = receive(&reader, 2).await;
    again.sort_by_key(|delivery| delivery.message.payload.clone());
    for (delivery, expected) in again.into_iter().zip([1_u8, 3]) {
        assert_eq!(delivery.message.payload, vec![expected]);
        assert!(delivery.redelivered);
        delivery.acknowledge.settled();
    }
    assert_eq!(reader.stats().connects, 2);
    assert_eq!(reader.stats().connection_losses, 0);
    reader.close().await;

    gone(&broker, "r", 2).await;
    assert_eq!(kept_for(&broker, "r").await, [], "all were acknowledged");
}

#[tokio::test]
async fn i08_nothing_overtakes_what_is_left_with_the_broker() {
    let broker = Mosquitto::start().await;
    let tuning = ReaderTuning {
        leave_pacing: Duration::from_secs(1),
        ..ReaderTuning::default()
    };
    let topics = vec![subscription("t", QoS::ExactlyOnce)];
    let reader = MqttReader::start_tuned(config(broker.port(), "r"), topics, clock(), tuning);
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    for (text, qos) in [("left", 1), ("behind it", 2)] {
        source
            .publish(RawPublish::new("t", text).qos(qos))
            .await
            .unwrap();
        if text == "left" {
            next(&reader).await.acknowledge.leave();
            wait_until("it is left", DEADLINE, || reader.stats().left == 1).await;
        }
    }
    assert_eq!(take(&reader).await.payload, "left");
    assert_eq!(take(&reader).await.payload, "behind it");
    assert_eq!(reader.stats().connects, 2);
}

#[tokio::test]
async fn what_the_bridge_does_not_acknowledge_holds_the_broker_back() {
    let broker = Mosquitto::start().await;
    let mut settings = config(broker.port(), "r");
    settings.receive_maximum = 5.try_into().unwrap();
    let reader = reader(settings, "t");
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    for n in 0..50_u8 {
        source
            .publish(RawPublish::new("t", vec![n]).qos(1))
            .await
            .unwrap();
    }
    let held = receive(&reader, 5).await;
    // This answer arrives behind all that the broker has sent on the connection.
    publish(&reader.writer(None), message("other", "", QoS::AtLeastOnce)).await;
    assert_eq!(reader.stats().received, 5, "the Receive Maximum");
    for delivery in held {
        delivery.acknowledge.settled();
    }
    for n in 5..50_u8 {
        assert_eq!(within("next", take(&reader)).await.payload, vec![n]);
    }
}

#[tokio::test]
async fn i07_a_restarted_process_gets_what_it_did_not_acknowledge_and_what_came_meanwhile() {
    comes_to_the_restarted_process(config).await;
}

/// Runs the test with the configuration that `session` creates.
pub(crate) async fn comes_to_the_restarted_process(session: fn(u16, &str) -> SessionConfig) {
    for qos_of_taken in [1, 2] {
        let broker = Mosquitto::start().await;
        let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
        let first = reader(session(broker.port(), "r"), "t");
        subscribed(&first).await;
        for (n, qos) in [("settled", 1), ("taken", qos_of_taken), ("waiting", 1)] {
            source
                .publish(RawPublish::new("t", n).qos(qos))
                .await
                .unwrap();
        }
        assert_eq!(take(&first).await.payload, "settled");
        let taken = next(&first).await;
        first.close().await;
        gone(&broker, "r", 1).await;
        taken.acknowledge.settled();
        drop(first);
        source
            .publish(RawPublish::new("t", "meanwhile").qos(2))
            .await
            .unwrap();

        let second = reader(session(broker.port(), "r"), "t");
        for expected in ["taken", "waiting", "meanwhile"] {
            assert_eq!(take(&second).await.payload, expected);
        }
        assert_eq!(second.stats().sessions_lost, 0);
    }
}
