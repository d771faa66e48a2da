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

const COUNT: u32 = 20_000;

#[tokio::test]
#[ignore = "long suite: it measures the rate of duplicates under a flood"]
async fn a_source_that_restarts_under_load_loses_nothing_and_doubles_next_to_nothing() {
    // The first packet ids of a session cannot be recognised. Here they are acknowledged before the flood, or no
    // other message has their topics.
    for (earlier, topics) in [(1_000, 16), (0, COUNT)] {
        let twice = duplicates_of_a_flood(earlier, topics).await;
        assert!(
            twice <= COUNT / 100,
            "{twice} came twice on {topics} topics"
        );
    }
}

/// The first repeats are not recognised, so thousands of later ones follow them.
#[tokio::test]
#[ignore = "long suite: it measures the rate of duplicates under a flood"]
async fn i44_a_flood_at_the_start_of_a_session_ends_with_the_newest_message_of_each_topic() {
    duplicates_of_a_flood(0, 16).await;
}

/// Restarts a source twice during a flood on this many `topics`, after the session has settled `earlier` messages.
/// Checks that nothing is lost and that no topic goes on from an older message, and returns the number of duplicates.
///
/// Under a flood, Mosquitto sends far more messages than our Receive Maximum allows, and repeats
/// all of them.
async fn duplicates_of_a_flood(earlier: u32, topics: u32) -> u32 {
    let mut broker = Mosquitto::builder().persistence(true).start().await;
    let reader = MqttReader::start(
        config(broker.port(), "r"),
        vec![subscription("t/#", QoS::AtLeastOnce)],
        clock(),
    );
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    for _ in 0..earlier {
        source
            .publish(RawPublish::new("t/earlier", "").qos(1))
            .await
            .unwrap();
        next(&reader).await.acknowledge.settled();
    }
    let flood =
        (0..COUNT).map(|n| RawPublish::new(format!("t/{}", n % topics), n.to_string()).qos(1));
    assert!(source.publish_all(flood, 1000).await.lost.is_none());

    let mut seen = HashMap::new();
    let mut last_of_topic = HashMap::new();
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
        let before = last_of_topic.insert(number % topics, number);
        if !seen.contains_key(&number) {
            assert_eq!(before, number.checked_sub(topics), "before {number}");
        }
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
    assert!(
        stats.redeliveries_recognised + u64::from(twice) >= 40,
        "{stats:?}"
    );
    assert!(last_of_topic.values().all(|last| last + topics >= COUNT));
    twice
}
