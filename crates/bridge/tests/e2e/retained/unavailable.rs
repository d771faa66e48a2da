//! A destination that does not support retained messages.

use bridge_testkit::{Behaviour, RawProperty, RawPublish};

use crate::fixture::scripted::Judged;
use crate::fixture::{ledger, publish, until_drained, until_queued};

/// Sends a retained message, on the live path and from the queue, to a destination that does not
/// support retained messages.
async fn where_nothing_is_retained(policy: &str) -> Judged {
    let behaviour = Behaviour::new().connack([RawProperty::RetainAvailable(0)]);
    let mut judged = Judged::start(behaviour, |config| {
        config.cloud(format!("on_retain_unavailable: {policy}"))
    })
    .await;
    let messages = || ["before", "behind"].map(|topic| RawPublish::new(topic, "x"));
    let [before, behind] = messages();
    let retained = RawPublish::new("retained", "x").retained();
    publish(judged.source.port(), [before, retained.clone(), behind]).await;
    until_drained(&judged.bridge, 3).await;
    judged.lose_the_line().await;
    let [before, behind] = messages();
    publish(judged.source.port(), [before, retained, behind]).await;
    until_queued(&judged.bridge, 3).await;
    judged.line.accept().await;
    until_drained(&judged.bridge, 6).await;
    assert_eq!(judged.destination.connections(), 2, "one for each outage");
    judged
}

#[tokio::test]
async fn a_retained_message_goes_without_its_flag_and_is_counted_where_that_is_wanted() {
    let judged = where_nothing_is_retained("strip").await;
    let expected = ["before", "retained", "behind"].repeat(2);
    assert_eq!(judged.arrived(), expected);
    let arrived = judged.destination.publishes();
    assert!(arrived.iter().all(|received| !received.publish.retain));
    let metrics = judged.bridge.metrics().await;
    let stripped = metrics.whole(
        r#"bridge_session_adapted_total{reason="retain_stripped"}"#,
        &[],
    );
    assert_eq!(stripped, Some(2));
    assert_eq!(ledger(&judged.bridge).await.delivered, 6);
}

#[tokio::test]
async fn a_retained_message_is_a_dead_letter_where_nothing_else_is_wanted() {
    let judged = where_nothing_is_retained("refuse").await;
    assert_eq!(judged.arrived(), ["before", "behind"].repeat(2));
    assert_eq!(judged.dead_lettered("retain_unavailable").await, Some(2));
}
