//! A redrive never replaces a newer retained message.

use bridge_testkit::{Mosquitto, RawClient, RawPublish};

use super::{PROTOCOLS, mqtt, start_bridge};
use crate::fixture::{
    Bridge, GRANTING, TIMEOUT, dead_letter_ids, eventually, publish, stdout_of, subscriber,
    until_acknowledged, values,
};

/// A bridge with dead letters, whose destination accepts everything now.
struct Refused {
    source: Mosquitto,
    cloud: Mosquitto,
    bridge: Bridge,
    subscriber: RawClient,
}

fn retained(values: &[(&str, &str)]) -> Vec<RawPublish> {
    let value = |(topic, text): &(&str, &str)| RawPublish::new(*topic, (*text).to_owned());
    values.iter().map(|it| value(it).retained()).collect()
}

impl Refused {
    async fn start(binding: &str, refused: &[(&str, &str)]) -> Self {
        let source = Mosquitto::start().await;
        let cloud = Mosquitto::builder().acl("topic read #\n").start().await;
        let sessions = [
            mqtt("plant", &source.url(), PROTOCOLS[0]),
            mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
        ];
        // A catch-up would send the newest messages again after a kill.
        let route = format!(
            "all: {{ from: {{ session: plant, topics: ['#'], retained_replays: forward }}, \
             bindings: {{ out: {{ session: cloud, {binding} deferred: {{ window: 1s, retry_interval: 1s }} }} }} }}"
        );
        let bridge = start_bridge(&sessions, &[&route]).await;
        bridge.until_live("all/out", 1).await;
        publish(source.port(), retained(refused)).await;
        bridge
            .until("all are refused", |it| {
                it.dead_letters == refused.len() as u64
            })
            .await;
        cloud.reload(GRANTING).await;
        Self {
            subscriber: subscriber(cloud.port()).await,
            source,
            cloud,
            bridge,
        }
    }

    /// The payloads that arrive next; a `*` marks the retain flag.
    async fn next(&mut self, count: usize) -> Vec<String> {
        let messages = self.subscriber.collect(count, TIMEOUT).await.unwrap();
        let flag = |it: &RawPublish| if it.retain { "*" } else { "" };
        messages
            .iter()
            .map(|it| format!("{}{}", it.text(), flag(it)))
            .collect()
    }

    /// The retained payloads. No further message may have arrived.
    async fn values(&mut self) -> Vec<String> {
        publish(self.source.port(), [RawPublish::new("end/end", "end")]).await;
        assert_eq!(self.next(1).await, ["end"]);
        values(self.cloud.port()).await.into_values().collect()
    }
}

#[tokio::test]
async fn a_redriven_value_is_retained_only_if_it_is_the_newest_also_after_a_restart() {
    for how in ["running", "restarted", "killed", "offline"] {
        let old = [("door", "OPEN"), ("alarm", "ON"), ("pump", "RUNS")];
        let mut refused = Refused::start("", &old).await;
        publish(
            refused.source.port(),
            retained(&[("door", "CLOSED"), ("alarm", "")]),
        )
        .await;
        assert_eq!(refused.next(2).await, ["CLOSED*", "*"]);
        refused
            .bridge
            .until("they are delivered", |it| it.delivered == 2)
            .await;
        match how {
            "running" => {}
            "killed" => {
                until_acknowledged(&refused.source, "plant", 5).await;
                let file = refused
                    .bridge
                    .installation
                    .data_dir()
                    .join("retained-records");
                let has_both = || std::fs::metadata(&file).is_ok_and(|it| it.len() >= 3 * 56);
                eventually("the times are written", has_both).await;
                refused.bridge.kill().await;
            }
            _ => refused.bridge.stop().await,
        }
        if how == "offline" {
            let redrive = "dead-letters redrive --offline --config FILE --all --yes";
            stdout_of(&refused.bridge.installation, redrive).await;
        }
        if how != "running" {
            refused.bridge.start_again().await;
        }
        if how != "offline" {
            refused.bridge.run("dead-letters redrive --all --yes").await;
        }
        assert_eq!(refused.next(3).await, ["OPEN", "ON", "RUNS*"], "{how}");
        assert_eq!(refused.values().await, ["CLOSED", "RUNS"], "{how}");
    }
}

#[tokio::test]
async fn a_redrive_does_not_replace_a_newer_value_that_is_still_queued() {
    // Both source topics have the same topic at the destination.
    let mut refused = Refused::start("topic: door,", &[("a/door", "OPEN")]).await;
    refused.bridge.run("bindings pause all/out").await;
    publish(refused.source.port(), retained(&[("b/door", "CLOSED")])).await;
    refused
        .bridge
        .until("it is queued", |it| it.queued == 1)
        .await;
    refused.bridge.run("dead-letters redrive --all --yes").await;
    refused.bridge.run("bindings resume all/out").await;
    assert_eq!(refused.next(2).await, ["CLOSED*", "OPEN"]);
    assert_eq!(refused.values().await, ["CLOSED"]);
}

#[tokio::test]
async fn the_newest_of_a_burst_wins_in_whatever_order_it_is_redriven() {
    let burst = ["0", "1", "2", "3", "4"].map(|text| ("door", text));
    let mut refused = Refused::start("", &burst).await;
    let mut ids = dead_letter_ids(&refused.bridge.json("dead-letters list").await);
    ids.reverse();
    refused.bridge.run("bindings pause all/out").await;
    for number in [1, 0, 4, 2, 3] {
        refused
            .bridge
            .run(&format!("dead-letters redrive {} --yes", ids[number]))
            .await;
    }
    refused.bridge.run("bindings resume all/out").await;
    assert_eq!(refused.next(5).await, ["1*", "0", "4*", "2", "3"]);
    assert_eq!(refused.values().await, ["4"]);
}
