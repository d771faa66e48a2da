//! A real broker whose ACL first denies a topic, and later grants it.

use bridge_testkit::{Mosquitto, RawPublish};

use crate::fixture::{DENYING, Fixture, GRANTING, TIMEOUT, json_of};

/// A bridge to a broker that grants `good/#` and nothing else.
async fn denying(lines: &[&str]) -> Fixture {
    Fixture::to(Mosquitto::builder().acl(DENYING), |config| {
        let config = config.binding("deferred: { retry_interval: 1s }");
        lines
            .iter()
            .fold(config, |config, line| config.route(*line))
    })
    .await
}

/// Checks in the log of the broker that the bridge has connected only once.
async fn connected_once(env: &Fixture) {
    let log = env.destination.log();
    assert_eq!(log.matches(" as bridge-cloud ").count(), 1, "{log}");
    let connects = env.connects("cloud");
    assert_eq!(connects.await, 1);
}

#[tokio::test]
async fn i10_what_an_acl_denies_is_recovered_first_on_the_same_connection_once_it_is_granted() {
    let env = denying(&["delivery: outbox"]).await;
    let mut subscriber = env.subscriber().await;
    let publish = |range: std::ops::Range<u32>| {
        range.map(|n| {
            let topic = if n % 2 == 0 { "denied/1" } else { "good/1" };
            RawPublish::new(topic, n.to_string())
        })
    };
    env.publish(publish(0..20)).await;
    env.until("the granted ones pass", |ledger| {
        (ledger.delivered, ledger.deferred) == (10, 10)
    })
    .await;
    for n in 0..10 {
        let message = subscriber.recv(TIMEOUT).await.unwrap();
        assert_eq!(message.text(), (2 * n + 1).to_string());
    }
    assert!(
        env.destination
            .log()
            .contains("Denied PUBLISH from bridge-cloud ")
    );
    let log = env.output();
    let known = log.lines().filter(|line| line.contains("deferred"));
    let known: Vec<_> = known.filter(|l| l.contains("not_authorized")).collect();
    assert_eq!(known.len(), 1, "{log}");
    assert!(known[0].contains("denied/1"), "{}", known[0]);
    connected_once(&env).await;

    env.destination.reload(GRANTING).await;
    let ledger = env.drained(20).await;
    assert_eq!((ledger.delivered, ledger.dead_letters), (20, 0), "{ledger}");
    env.publish(publish(20..30)).await;
    let recovered = (0..10).map(|n| 2 * n);
    for n in recovered.chain(20..30) {
        let message = subscriber.recv(TIMEOUT).await.unwrap();
        assert_eq!(message.text(), n.to_string());
    }
    env.drained(30).await;
    connected_once(&env).await;
    let metrics = env.metrics().await;
    for name in [
        "bridge_queue_deferred_total",
        "bridge_queue_deferred_recovered_total",
    ] {
        assert_eq!(metrics.whole(name, &[]), Some(10), "{name}");
    }
}

#[tokio::test]
async fn i01_i04_live_an_acl_costs_the_denied_message_and_neither_the_connection_nor_the_next() {
    let env = denying(&[]).await;
    env.until_live("all/out", 1).await;
    let mut subscriber = env.subscriber().await;
    env.publish(["good/1", "denied/1", "good/2"].map(|topic| RawPublish::new(topic, "before")))
        .await;
    let ledger = env.drained(3).await;
    assert_eq!((ledger.delivered, ledger.dead_letters), (2, 1), "{ledger}");
    for topic in ["good/1", "good/2"] {
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, topic);
    }
    let letters = json_of(&env.installation, "dead-letters list DATA").await;
    let letter = &letters["dead_letters"][0];
    assert_eq!(letter["topic"], "denied/1", "{letters}");
    assert_eq!(letter["reason"], "not_authorized", "{letters}");
    assert_eq!(letter["code"], 0x87, "{letters}");

    env.destination.reload(GRANTING).await;
    env.publish([RawPublish::new("denied/1", "after")]).await;
    let message = subscriber.recv(TIMEOUT).await.unwrap();
    assert_eq!(
        (message.topic.as_str(), message.text()),
        ("denied/1", "after")
    );
    let ledger = env.drained(4).await;
    assert_eq!((ledger.delivered, ledger.dead_letters), (3, 1), "{ledger}");
    connected_once(&env).await;
}
