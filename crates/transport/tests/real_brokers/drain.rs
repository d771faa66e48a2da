//! The orderly end of a session that a real broker does not keep.

use std::num::NonZeroU16;

use bridge_core::{QoS, Source};
use bridge_testkit::{Mosquitto, RawClient, RawPublish, wait_until};
use bridge_transport::{MqttReader, Protocol, SessionConfig};

use crate::common::{DEADLINE, ephemeral, next, subscribed, subscription, take_the_rest, within};
use crate::world::{clock, has_unsubscribed};

const SHARED: &str = "$share/g/t";

/// Checks what a real broker does with queued messages after an UNSUBSCRIBE: it sends them when
/// there is room.
async fn all_that_was_queued_comes(filter: &str, qos: u8, adjust: impl FnOnce(&mut SessionConfig)) {
    const COUNT: usize = 300;
    let broker = Mosquitto::start().await;
    let mut settings = ephemeral(broker.port());
    settings.receive_maximum = NonZeroU16::new(5).unwrap();
    adjust(&mut settings);
    let wanted = vec![subscription(filter, QoS::from_u8(qos).unwrap())];
    let reader = MqttReader::start(settings, wanted, clock());
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    let message = |number: usize| RawPublish::new("t", number.to_string()).qos(qos);
    let report = source.publish_all((0..COUNT).map(message), 50).await;
    report.expect_all_accepted();
    let first = next(&reader).await;
    reader.begin_drain();
    wait_until("it has unsubscribed", DEADLINE, || {
        has_unsubscribed(&broker)
    })
    .await;
    let late = source.publish_all([message(COUNT)], 1).await;
    late.expect_all_accepted();
    first.acknowledge.settled();
    let expected: Vec<_> = (1..COUNT).map(|number| number.to_string()).collect();
    assert_eq!(take_the_rest(&reader).await, expected);
    within("it closes", reader.close()).await;
}

#[tokio::test]
async fn queued_messages_arrive_before_the_end() {
    all_that_was_queued_comes("t", 1, |_| {}).await;
}

#[tokio::test]
async fn queued_messages_of_a_shared_subscription_arrive_before_the_end() {
    all_that_was_queued_comes(SHARED, 1, |_| {}).await;
}

#[tokio::test]
async fn queued_qos_2_messages_arrive_before_the_end() {
    all_that_was_queued_comes(SHARED, 2, |_| {}).await;
}

#[tokio::test]
async fn queued_messages_arrive_before_the_end_on_mqtt_311() {
    all_that_was_queued_comes("t", 1, |settings| settings.protocol = Protocol::V311).await;
}
