//! Several clients at a real broker, with one client id or with one each.

use std::num::NonZeroU16;

use bridge_core::{QoS, Sink, Source};
use bridge_testkit::{Mosquitto, RawClient, RawPublish, wait_for};
use bridge_transport::MqttReader;

use crate::common::{
    DEADLINE, config, message, publish, subscribed, subscription, up, within, writer,
};
use crate::world::clock;

#[tokio::test]
async fn a_shared_subscription_gives_each_message_to_one_of_those_that_have_an_id_each() {
    const MESSAGES: usize = 300;
    let broker = Mosquitto::start().await;
    let filters = vec![subscription("$share/g/t/#", QoS::AtLeastOnce)];
    let readers: Vec<_> = ["r-1", "r-2", "r-3"]
        .map(|client_id| {
            let mut settings = config(broker.port(), client_id);
            settings.receive_maximum = NonZeroU16::new(10).unwrap();
            MqttReader::start(settings, filters.clone(), clock())
        })
        .into();
    for reader in &readers {
        subscribed(reader).await;
    }
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    let messages = (0..MESSAGES).map(|n| RawPublish::new("t/x", n.to_string()).qos(1));
    let published = tokio::spawn(async move {
        source.publish_all(messages, 50).await.expect_all_accepted();
    });
    let mut taken = Vec::new();
    let mut parts = [0_usize; 3];
    while taken.len() < MESSAGES {
        let nexts = readers.iter().map(|reader| Box::pin(reader.next()));
        let nexts = futures_util::future::select_all(nexts);
        let (delivery, which, _) = within("a message comes", nexts).await;
        let delivery = delivery.unwrap();
        delivery.acknowledge.settled();
        taken.push(delivery.message.payload);
        parts[which] += 1;
    }
    published.await.unwrap();
    taken.sort();
    taken.dedup();
    assert_eq!(taken.len(), MESSAGES, "each once");
    assert!(parts.iter().all(|part| *part > 0), "{parts:?}");
    for reader in &readers {
        assert_eq!(reader.stats().takeovers, 0);
    }
}

#[tokio::test]
async fn i17_two_sessions_at_a_mosquitto_that_only_closes_suspect_each_other() {
    let broker = Mosquitto::start().await;
    let [one, other] = [(); 2].map(|()| writer(config(broker.port(), "w")));
    let suspected = wait_for("a collision is suspected", DEADLINE, async || {
        let stats = [one.stats(), other.stats()];
        let suspected = stats.map(|stats| stats.suspected_collisions);
        (suspected[0] + suspected[1] >= 2).then_some(suspected)
    })
    .await;
    assert_eq!(
        (one.stats().takeovers, other.stats().takeovers),
        (0, 0),
        "{suspected:?}"
    );
    within("one stops", one.close()).await;
    up(&other, 0).await;
    publish(&other, message("t", "x", QoS::AtLeastOnce)).await;
}
