//! A destination that refuses a message by closing the connection. MQTT 3.1.1 has no other way.

use bridge_testkit::{Behaviour, PublishReply, ReceivedPublish};

use crate::fixture::scripted::Judged;
use crate::fixture::until;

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
        let judged = Judged::start(closing_on_bad(), |config| {
            config.cloud(format!("protocol: \"{protocol}\""))
        })
        .await;
        judged
            .publish(&["a", "bad", "b", "c", "bad", "d", "e", "f"])
            .await;
        let ledger = until(&judged.bridge, "the rest flows", |ledger| {
            (ledger.delivered, ledger.deferred) == (6, 2)
        })
        .await;
        assert_eq!(ledger.dead_letters, 0, "{ledger}");
        let connections = judged.destination.connections();
        judged.publish(&["bad", "g"]).await;
        until(&judged.bridge, "what comes later lines up", |ledger| {
            (ledger.delivered, ledger.deferred) == (7, 3)
        })
        .await;
        assert_eq!(judged.destination.connections(), connections, "{protocol}");
    }
}
