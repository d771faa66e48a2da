//! The status of a session at a real broker, which publishes wills.

use std::time::Duration;

use bridge_core::{QoS, ReasonCode, Sink, Source};
use bridge_testkit::{CutMode, Mosquitto, Proxy, RawClient, RawPublish};
use bridge_transport::{MqttReader, Protocol};

use crate::common::{
    STATUS_TOPIC, code, config, message, publish, reader, subscribed, subscription, take, up,
    with_status, within, writer,
};
use crate::world::clock;

/// The retained message of the status topic that a new subscriber gets.
async fn retained(broker: &Mosquitto) -> String {
    let mut client = RawClient::connect(broker.port(), "").await.unwrap();
    client.subscribe(&[(STATUS_TOPIC, 1)]).await.unwrap();
    let message = client.recv(Duration::from_secs(5)).await;
    message.map_or_else(
        |_| "nothing".to_owned(),
        |message| String::from_utf8(message.payload.to_vec()).unwrap(),
    )
}

async fn becomes(broker: &Mosquitto, expected: &str) {
    within(expected, async {
        while retained(broker).await != expected {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: it waits 7 s for a will that must not come"]
async fn after_quick_reconnects_the_status_is_online() {
    let broker = Mosquitto::start().await;
    for protocol in [Protocol::V5, Protocol::V311] {
        let proxy = Proxy::start(broker.port()).await;
        let mut settings = with_status(config(proxy.port(), "w"));
        settings.protocol = protocol;
        let first = writer(settings.clone());
        for cut in 0..10 {
            let epoch = up(&first, cut).await;
            assert_eq!(epoch, cut + 1);
            // The connection is lost during the birth message, or after it.
            if cut % 2 == 0 {
                publish(&first, message("t", "x", QoS::AtLeastOnce)).await;
            }
            proxy.cut(if cut % 3 == 0 {
                CutMode::Finish
            } else {
                CutMode::Reset
            });
        }
        up(&first, 10).await;
        publish(&first, message("t", "x", QoS::AtLeastOnce)).await;
        // Longer than the delay of a will.
        tokio::time::sleep(Duration::from_secs(7)).await;
        assert_eq!(retained(&broker).await, "online", "{protocol}");
        within("close", first.close()).await;
        becomes(&broker, "offline").await;

        // The session is gone without a DISCONNECT, so the broker publishes the will.
        let second = writer(settings);
        up(&second, 0).await;
        publish(&second, message("t", "x", QoS::AtLeastOnce)).await;
        assert_eq!(retained(&broker).await, "online", "{protocol}");
        drop(second);
        proxy.cut(CutMode::Reset);
        becomes(&broker, "offline").await;
    }
}

#[tokio::test]
#[ignore = "long suite: it waits 7 s for a will that must not come"]
async fn a_client_that_takes_over_its_own_half_open_connection_is_online() {
    let broker = Mosquitto::start().await;
    let proxy = Proxy::start(broker.port()).await;
    let first = writer(with_status(config(proxy.port(), "w")));
    up(&first, 0).await;
    becomes(&broker, "online").await;
    // The broker does not notice that the first connection is lost.
    proxy.stall();
    drop(first);
    let second = writer(with_status(config(broker.port(), "w")));
    up(&second, 0).await;
    publish(&second, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(retained(&broker).await, "online");
    proxy.cut(CutMode::Reset);
    tokio::time::sleep(Duration::from_secs(7)).await;
    assert_eq!(retained(&broker).await, "online");
}

#[tokio::test]
#[ignore = "long suite: it waits 10 s for the second birth message"]
async fn a_late_will_of_an_old_connection_does_not_stay_the_status() {
    let broker = Mosquitto::start().await;
    let writer = writer(with_status(config(broker.port(), "w")));
    up(&writer, 0).await;
    becomes(&broker, "online").await;
    // Like a broker that publishes the will of the last connection late.
    let mut late = RawClient::connect(broker.port(), "late").await.unwrap();
    let will = RawPublish::new(STATUS_TOPIC, "offline").qos(1).retained();
    late.publish(will).await.unwrap();
    assert_eq!(retained(&broker).await, "offline");
    becomes(&broker, "online").await;
}

#[tokio::test]
async fn with_no_local_a_session_does_not_receive_its_own_status() {
    let broker = Mosquitto::start().await;
    for (no_local, expected) in [(false, STATUS_TOPIC), (true, "other")] {
        let mut all = subscription("#", QoS::AtLeastOnce);
        all.no_local = no_local;
        let settings = with_status(config(broker.port(), "r"));
        let reader = MqttReader::start(settings, vec![all], clock());
        subscribed(&reader).await;
        let mut other = RawClient::connect(broker.port(), "other").await.unwrap();
        other
            .publish(RawPublish::new("other", "x").qos(1))
            .await
            .unwrap();
        assert_eq!(
            take(&reader).await.topic.as_str(),
            expected,
            "no_local: {no_local}"
        );
        within("close", reader.close()).await;
    }
}

/// With `max_queued_messages 0`, Mosquitto closes the connection after each denied publish.
#[tokio::test]
async fn i06_a_status_topic_that_the_broker_refuses_by_closing_does_not_cost_the_session() {
    let broker = Mosquitto::builder()
        .denying(STATUS_TOPIC)
        .max_queued_messages(0)
        .start()
        .await;
    for protocol in [Protocol::V5, Protocol::V311] {
        let mut settings = with_status(config(broker.port(), &format!("w-{protocol}")));
        settings.protocol = protocol;
        let writer = writer(settings);
        let mut settings = with_status(config(broker.port(), &format!("r-{protocol}")));
        settings.protocol = protocol;
        let reader = reader(settings, "a");
        subscribed(&reader).await;
        for n in 0..20 {
            let answer = publish(&writer, message("a", n.to_string(), QoS::AtLeastOnce)).await;
            assert_eq!(code(&answer), ReasonCode::SUCCESS);
            assert_eq!(&take(&reader).await.payload[..], n.to_string().as_bytes());
        }
        assert!(writer.stats().connects <= 4, "{:?}", writer.stats());
        assert!(reader.stats().connects <= 4, "{:?}", reader.stats());
        within("close", async {
            writer.close().await;
            reader.close().await;
        })
        .await;
    }
}
