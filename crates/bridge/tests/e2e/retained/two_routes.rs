//! Two routes write one topic of a destination.

use bridge_testkit::{BindingLedger, Mosquitto, RawPublish};

use super::{mqtt, start_bridge, until_same_values};
use crate::fixture::{publish, values_below};

#[tokio::test]
async fn i44_the_backlog_of_a_route_does_not_replace_the_newer_message_of_another_route() {
    const FIRST: (&str, &str) = ("first", "out");
    let route = |name: &str, topics: &str| {
        format!(
            "{name}: {{ from: {{ session: plant, topics: [{topics}] }}, bindings: {{ out: {{ session: cloud }} }} }}"
        )
    };
    let door = |state: &'static str| [RawPublish::new("door", state).retained()];
    for restarts in [false, true] {
        let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
        let sessions = [
            mqtt("plant", &plant.url(), ""),
            mqtt("cloud", &cloud.url(), ""),
        ];
        let before = route("first", "door, other");
        let mut bridge = start_bridge(&sessions, &[&before]).await;
        bridge.run("bindings pause first/out").await;
        publish(plant.port(), door("open")).await;
        bridge
            .until_at(FIRST, "it waits", |it| it.queued == 1)
            .await;

        let after = [route("first", "other"), route("second", "door")];
        bridge.replace(&before, &after.join("\n  "));
        bridge.run("reload").await;
        publish(plant.port(), door("closed")).await;
        until_same_values(cloud.port(), plant.port()).await;
        if restarts {
            bridge.restart().await;
        }
        bridge.run("bindings resume first/out").await;
        let is_sent = |it: &BindingLedger| it.delivered == 1;
        bridge.until_at(FIRST, "it is sent", is_sent).await;
        let values = values_below(cloud.port(), "").await;
        assert_eq!(values, ["door=closed"], "restarts: {restarts}");
    }
}
