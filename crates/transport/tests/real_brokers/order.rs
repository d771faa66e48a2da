//! Many messages are in flight at a time, and stay in order.

use bridge_core::{LinkState, QoS, Sink};
use bridge_testkit::Mosquitto;
use futures_util::future::join_all;

use crate::common::{admit, code, config, message, reader, subscribed, take, up, writer};

async fn many_messages_keep_their_order(window: u16) {
    let count = (2 * u32::from(window)).max(5_000);
    let broker = Mosquitto::builder()
        .max_inflight_messages(window)
        .terse()
        .start()
        .await;
    let mut settings = config(broker.port(), "in");
    settings.receive_maximum = window.try_into().unwrap();
    let reader = reader(settings, "t");
    let mut settings = config(broker.port(), "out");
    settings.max_in_flight = window.try_into().unwrap();
    let writer = writer(settings);
    up(&writer, 0).await;
    assert!(matches!(writer.link(), LinkState::Up { limits, .. } if limits.window == window));
    subscribed(&reader).await;
    let sending = async {
        let mut answers = Vec::new();
        for n in 0..count {
            let admitted = admit(&writer, message("t", n.to_be_bytes(), QoS::AtLeastOnce));
            answers.push(tokio::spawn(admitted.await));
        }
        join_all(answers).await
    };
    let receiving = async {
        for n in 0..count {
            assert_eq!(take(&reader).await.payload, n.to_be_bytes().as_slice());
        }
    };
    let (answers, ()) = tokio::join!(sending, receiving);
    for answer in answers {
        assert!(!code(&answer.unwrap()).is_refusal());
    }
    assert_eq!(writer.stats().connects, 1);
    assert_eq!(reader.stats().connects, 1);
}

#[tokio::test]
async fn many_messages_keep_their_order_in_a_window_of_20() {
    many_messages_keep_their_order(20).await;
}

#[tokio::test]
async fn many_messages_keep_their_order_in_a_window_of_1000() {
    many_messages_keep_their_order(1_000).await;
}

#[tokio::test]
async fn many_messages_keep_their_order_in_a_window_of_10000() {
    many_messages_keep_their_order(10_000).await;
}
