//! Subscriptions of an earlier configuration that a real broker still has.

use bridge_core::Source;
use bridge_testkit::{Mosquitto, RawClient, RawPublish};

use crate::common::{config, reading, remembering, subscribed, take, within};
use crate::world::gone;

#[tokio::test]
async fn a_filter_that_is_configured_no_more_ends_at_the_broker() {
    let broker = Mosquitto::start().await;
    let settings = remembering(config(broker.port(), "r"));
    let first = reading(settings.clone(), &["kept", "dropped/#"]);
    subscribed(&first).await;
    within("close", first.close()).await;
    gone(&broker, "r", 1).await;

    let second = reading(settings.clone(), &["kept", "new"]);
    subscribed(&second).await;
    assert_eq!(second.stats().leftover_subscriptions, 1);
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    for topic in ["dropped/1", "kept", "dropped/2", "new"] {
        source
            .publish(RawPublish::new(topic, topic).qos(1))
            .await
            .unwrap();
    }
    for expected in ["kept", "new"] {
        assert_eq!(take(&second).await.payload, expected);
    }
    within("close", second.close()).await;
    gone(&broker, "r", 2).await;

    // The subscription has ended for good, and the rest of the session continues.
    let third = reading(settings, &["kept", "new"]);
    subscribed(&third).await;
    assert_eq!(third.stats().leftover_subscriptions, 0);
    assert_eq!(third.stats().sessions_lost, 0);
}
