//! A destination that refuses a message by closing the connection. MQTT 3.1.1 has no other way.

use bridge_testkit::{Behaviour, Mosquitto, PublishReply, ReceivedPublish};

use crate::fixture::{DENYING, Fixture, messages};

fn closing_on_bad() -> Behaviour {
    Behaviour::new().reply(|received: &ReceivedPublish| {
        if received.publish.topic == "bad" {
            PublishReply::Close
        } else {
            PublishReply::Accept
        }
    })
}

#[tokio::test]
async fn i06_live_messages_that_close_the_connection_are_identified_on_both_mqtt_versions() {
    for protocol in ["3.1.1", "5"] {
        let env = Fixture::scripted(closing_on_bad(), |config| {
            config.cloud(format!("protocol: \"{protocol}\""))
        })
        .await;
        env.publish(messages(&["a", "bad", "b", "c", "bad", "d", "e", "f"]))
            .await;
        let ledger = env
            .until("the rest flows", |ledger| {
                (ledger.delivered, ledger.deferred) == (6, 2)
            })
            .await;
        assert_eq!(ledger.dead_letters, 0, "{ledger}");
        let connections = env.destination.connections();
        env.publish(messages(&["bad", "g"])).await;
        env.until("what comes later lines up", |ledger| {
            (ledger.delivered, ledger.deferred) == (7, 3)
        })
        .await;
        assert_eq!(env.destination.connections(), connections, "{protocol}");
    }
}

#[tokio::test]
async fn i06_permitted_messages_pass_a_broker_that_closes_after_each_refusal() {
    // With an unlimited queue, Mosquitto 2.0.11 closes the connection after it has answered.
    let destination = Mosquitto::builder().acl(DENYING).max_queued_messages(0);
    let env = Fixture::to(destination, |it| it.route("delivery: outbox")).await;
    for round in 0..5 {
        env.publish(messages(&[&format!("denied/{round}"), "good/1", "good/2"]))
            .await;
    }
    env.until("only the denied ones wait", |ledger| {
        (ledger.delivered, ledger.deferred, ledger.dead_letters) == (10, 5, 0)
    })
    .await;
    let connects = env.connects("cloud").await;
    assert!(connects > 1 || env.destination.version() != "2.0.11");
    env.assert_no_collision();
}
