//! Messages that the destination does not answer, or that wait for too long.

use bridge_testkit::{Behaviour, PublishReply, RawProperty, RawPublish, ReceivedPublish, wait_for};

use crate::fixture::{Fixture, TIMEOUT, eventually, messages};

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
    let env = Fixture::scripted(deaf, |config| {
        config
            // This timeout must end only once: on the next connection, the answers arrive sooner.
            .cloud("answer_timeout: 4s")
            .cloud("max_in_flight: 1")
    })
    .await;
    env.publish(messages(&["a", "b", "c"])).await;
    env.drained(3).await;
    assert_eq!(env.arrived(), ["a", "a", "b", "c"]);
    let metrics = env.metrics().await;
    assert_eq!(
        metrics.whole("bridge_publish_unanswered_total", &[]),
        Some(1)
    );
    let timeouts = env.of_session("bridge_session_answer_timeouts_total", "cloud");
    assert_eq!(timeouts.await, 1);
}

#[tokio::test]
#[ignore = "long suite: it waits 5 s for an expiry"]
async fn an_expiry_counts_down_in_the_queue_and_what_is_expired_is_counted() {
    let mut env = Fixture::scripted(Behaviour::new(), |config| config).await;
    env.publish_to_the_queue(&[]).await;
    let messages = [4, 60].map(|s| RawPublish::new("t", "x").with(RawProperty::MessageExpiry(s)));
    env.publish(messages).await;
    env.queued(2).await;
    wait_for("both have waited for five seconds", TIMEOUT, async || {
        let metrics = env.metrics().await;
        let age = metrics.whole("bridge_queue_oldest_age_seconds", &[])?;
        (age >= 5).then_some(())
    })
    .await;
    env.uplink_mut().accept().await;
    let after = env.drained(2).await;
    assert_eq!((after.delivered, after.dropped), (1, 1), "{after}");
    let metrics = env.metrics().await;
    let expired = metrics.whole("bridge_dropped_total", &[("policy", "expired")]);
    assert_eq!(expired, Some(1));
    eventually("it arrives", || env.destination.publish_count() == 1).await;
    let arrived = env.destination.publishes();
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
