//! A destination that does not support retained messages.

use bridge_testkit::{Behaviour, RawProperty, RawPublish};

use crate::fixture::{Fixture, ScriptedFixture};

/// Sends a retained message, on the live path and from the queue, to a destination that does not
/// support retained messages.
async fn where_nothing_is_retained(policy: &str) -> ScriptedFixture {
    let behaviour = Behaviour::new().connack([RawProperty::RetainAvailable(0)]);
    let mut env = Fixture::scripted(behaviour, |config| {
        config.cloud(format!("on_retain_unavailable: {policy}"))
    })
    .await;
    let messages = || ["before", "behind"].map(|topic| RawPublish::new(topic, "x"));
    let [before, behind] = messages();
    let retained = RawPublish::new("retained", "x").retained();
    env.publish([before, retained.clone(), behind]).await;
    env.drained(3).await;
    env.cut_uplink().await;
    let [before, behind] = messages();
    env.publish([before, retained, behind]).await;
    env.queued(3).await;
    env.uplink_mut().accept().await;
    env.drained(6).await;
    assert_eq!(env.destination.connections(), 2, "one for each outage");
    env
}

#[tokio::test]
async fn a_retained_message_goes_without_its_flag_and_is_counted_where_that_is_wanted() {
    let env = where_nothing_is_retained("strip").await;
    let expected = ["before", "retained", "behind"].repeat(2);
    assert_eq!(env.arrived(), expected);
    let arrived = env.destination.publishes();
    assert!(arrived.iter().all(|received| !received.publish.retain));
    let metrics = env.metrics().await;
    let stripped = metrics.whole(
        r#"bridge_session_adapted_total{reason="retain_stripped"}"#,
        &[],
    );
    assert_eq!(stripped, Some(2));
    assert_eq!(env.ledger().await.delivered, 6);
}

#[tokio::test]
async fn a_retained_message_is_a_dead_letter_where_nothing_else_is_wanted() {
    let env = where_nothing_is_retained("refuse").await;
    assert_eq!(env.arrived(), ["before", "behind"].repeat(2));
    assert_eq!(
        env.metric(
            "bridge_queue_dead_lettered_total",
            &[("reason", "retain_unavailable")]
        )
        .await,
        Some(2)
    );
}
