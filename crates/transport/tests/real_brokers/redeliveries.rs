//! Messages that a real broker repeats in a resumed session (MQTT 5 §4.4).

use std::collections::HashMap;
use std::time::Duration;

use bridge_core::{Delivery, QoS};
use bridge_testkit::{Mosquitto, RawClient, RawPublish};
use bridge_transport::MqttReader;

use crate::common::{config, next, subscribed, subscription};
use crate::world::clock;

fn payload(delivery: &Delivery) -> &[u8] {
    &delivery.message.payload
}

/// Under a flood, Mosquitto sends far more messages than our Receive Maximum allows, and repeats
/// all of them.
#[tokio::test]
#[ignore = "long suite: it measures the rate of duplicates under a flood"]
async fn a_source_that_restarts_under_load_loses_nothing_and_doubles_next_to_nothing() {
    const COUNT: u32 = 20_000;
    let mut broker = Mosquitto::builder().persistence(true).start().await;
    let reader = MqttReader::start(
        config(broker.port(), "r"),
        vec![subscription("t/#", QoS::AtLeastOnce)],
        clock(),
    );
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    let flood = (0..COUNT).map(|n| RawPublish::new(format!("t/{}", n % 16), n.to_string()).qos(1));
    assert!(source.publish_all(flood, 1000).await.lost.is_none());

    let mut seen = HashMap::new();
    let mut held: Vec<Delivery> = Vec::new();
    let mut restarts = 0;
    loop {
        // If nothing arrives for a while, settle all messages that are held. Otherwise the test
        // could wait for ever: acknowledgements are sent in the order of arrival, and the broker
        // sends no more until it gets one.
        let delivery = tokio::select! {
            biased;
            delivery = next(&reader) => delivery,
            () = tokio::time::sleep(Duration::from_millis(100)), if !held.is_empty() => {
                for delivery in held.drain(..) {
                    delivery.acknowledge.settled();
                }
                continue;
            }
        };
        if payload(&delivery) == b"last" {
            delivery.acknowledge.settled();
            break;
        }
        let number = std::str::from_utf8(payload(&delivery)).unwrap();
        let number: u32 = number.parse().unwrap();
        *seen.entry(number).or_insert(0_u32) += 1;
        held.push(delivery);
        // Settle the messages late, so that many are unsettled at each moment.
        if held.len() == 80 {
            for delivery in held.drain(..40) {
                delivery.acknowledge.settled();
            }
        }
        if restarts < 2 && seen.len() >= COUNT as usize / 3 * (restarts + 1) {
            restarts += 1;
            broker.restart().await;
        }
        if seen.len() == COUNT as usize && !held.is_empty() {
            for delivery in held.drain(..) {
                delivery.acknowledge.settled();
            }
            subscribed(&reader).await;
            let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
            let last = RawPublish::new("t/0", "last").qos(1);
            source.publish(last).await.unwrap();
        }
    }
    let twice: u32 = seen.values().map(|times| times - 1).sum();
    let stats = reader.stats();
    println!("{twice} came twice, {stats:?}");
    assert_eq!((seen.len(), stats.sessions_lost), (COUNT as usize, 0));
    assert!(stats.connects > 1, "{stats:?}");
    assert!(stats.redeliveries_recognised >= 40, "{stats:?}");
    assert!(twice <= COUNT / 100, "{twice} came twice, {stats:?}");
}
