//! Messages that the destination does not answer, or that wait for too long.

use bridge_testkit::{
    Behaviour, PublishReply, RawProperty, RawPublish, ReceivedPublish, wait_for, wait_until,
};

use crate::fixture::scripted::Judged;
use crate::fixture::{TIMEOUT, ledger, of_session, publish, until_drained, until_queued};

#[tokio::test]
#[ignore = "long suite: it waits 4 s for an answer"]
async fn a_destination_that_pings_and_never_answers_a_message_is_noticed() {
    let deaf = Behaviour::new().reply(|received: &ReceivedPublish| {
        if received.connection == 0 {
            PublishReply::Silence
        } else {
            PublishReply::Accept
        }
    });
    let judged = Judged::start(deaf, |config| {
        config
            // This timeout must end only once: on the next connection, the answers arrive sooner.
            .cloud("answer_timeout: 4s")
            .cloud("max_in_flight: 1")
    })
    .await;
    judged.publish(&["a", "b", "c"]).await;
    until_drained(&judged.bridge, 3).await;
    assert_eq!(judged.arrived(), ["a", "a", "b", "c"]);
    let metrics = judged.bridge.metrics().await;
    assert_eq!(
        metrics.whole("bridge_publish_unanswered_total", &[]),
        Some(1)
    );
    let timeouts = of_session(
        &judged.bridge,
        "bridge_session_answer_timeouts_total",
        "cloud",
    );
    assert_eq!(timeouts.await, 1);
}

#[tokio::test]
#[ignore = "long suite: it waits 5 s for an expiry"]
async fn an_expiry_counts_down_in_the_queue_and_what_is_expired_is_counted() {
    let mut judged = Judged::start(Behaviour::new(), |config| config).await;
    judged.publish_to_the_queue(&[]).await;
    let messages = [4, 60].map(|s| RawPublish::new("t", "x").with(RawProperty::MessageExpiry(s)));
    publish(judged.source.port(), messages).await;
    until_queued(&judged.bridge, 2).await;
    wait_for("both have waited for five seconds", TIMEOUT, async || {
        let metrics = judged.bridge.metrics().await;
        let age = metrics.whole("bridge_queue_oldest_age_seconds", &[])?;
        (age >= 5).then_some(())
    })
    .await;
    judged.line.accept().await;
    let after = until_drained(&judged.bridge, 2).await;
    assert_eq!((after.delivered, after.dropped), (1, 1), "{after}");
    let metrics = judged.bridge.metrics().await;
    let expired = metrics.whole("bridge_dropped_total", &[("policy", "expired")]);
    assert_eq!(expired, Some(1));
    wait_until("it arrives", TIMEOUT, || {
        judged.destination.publish_count() == 1
    })
    .await;
    let arrived = judged.destination.publishes();
    let left = arrived[0]
        .publish
        .properties
        .iter()
        .find_map(|property| match property {
            RawProperty::MessageExpiry(seconds) => Some(*seconds),
            _ => None,
        });
    assert!(
        (20..=55).contains(&left.unwrap()),
        "{left:?} of 60 s after 5 s"
    );
}

#[tokio::test]
async fn a_small_queue_leaves_with_the_source_what_it_has_no_room_for() {
    let queue = "queue: { max_entries: 1, on_full: backpressure }";
    let mut judged = Judged::start(Behaviour::new(), |config| config.binding(queue)).await;
    judged.publish(&["before"]).await;
    until_drained(&judged.bridge, 1).await;
    judged.publish_to_the_queue(&["queued"]).await;
    judged.publish(&["held"]).await;
    wait_for("it is held", TIMEOUT, async || {
        (ledger(&judged.bridge).await.received == 3).then_some(())
    })
    .await;
    judged.bridge.sigterm();
    assert!(judged.bridge.wait().await.success());
    judged.line.accept().await;
    judged.bridge.relaunch();
    judged.bridge.ready().await;
    let after = until_drained(&judged.bridge, 1).await;
    assert_eq!((after.carried_over, after.received), (1, 1), "{after}");
    assert_eq!(judged.arrived(), ["before", "queued", "held"]);
}
