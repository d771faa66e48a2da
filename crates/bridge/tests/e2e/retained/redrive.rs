//! A redrive never replaces a newer retained message.

use bridge_testkit::{Mosquitto, RawClient, RawPublish};

use super::values::{PROTOCOLS, Rig, mqtt, values};
use crate::admin::site::ids;
use crate::fixture::{TIMEOUT, publish, said, subscriber, until_live};

const DENYING: &str = "topic read #\n";
const GRANTING: &str = "topic readwrite #\n";

/// A bridge with dead letters, whose destination accepts everything now.
struct Refused {
    source: Mosquitto,
    cloud: Mosquitto,
    rig: Rig,
    subscriber: RawClient,
}

fn retained(values: &[(&str, &str)]) -> Vec<RawPublish> {
    let value = |(topic, text): &(&str, &str)| RawPublish::new(*topic, (*text).to_owned());
    values.iter().map(|it| value(it).retained()).collect()
}

impl Refused {
    async fn start(binding: &str, refused: &[(&str, &str)]) -> Self {
        let source = Mosquitto::start().await;
        let cloud = Mosquitto::builder().acl(DENYING).start().await;
        let sessions = [
            mqtt("plant", &source.url(), PROTOCOLS[0]),
            mqtt("cloud", &cloud.url(), PROTOCOLS[0]),
        ];
        let route = format!(
            "all: {{ from: {{ session: plant, topics: ['#'] }}, bindings: {{ out: {{ session: cloud, \
             {binding} deferred: {{ window: 1s, retry_interval: 1s }} }} }} }}"
        );
        let rig = Rig::start(&sessions, &[&route]).await;
        until_live(&rig.bridge, "all/out", 1).await;
        publish(source.port(), retained(refused)).await;
        rig.until("all", |it| it.dead_letters == refused.len() as u64)
            .await;
        cloud.reload(GRANTING).await;
        Self {
            subscriber: subscriber(cloud.port()).await,
            source,
            cloud,
            rig,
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

    async fn ask(&self, words: &str) {
        let said = self.rig.ask(words).await;
        assert_eq!(said.code, 0, "{}", said.all());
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
        let mut site = Refused::start("", &old).await;
        publish(
            site.source.port(),
            retained(&[("door", "CLOSED"), ("alarm", "")]),
        )
        .await;
        assert_eq!(site.next(2).await, ["CLOSED*", "*"]);
        site.rig.until("all", |it| it.delivered == 2).await;
        match how {
            "running" => {}
            "killed" => {
                crate::delivery::restart::until_acknowledged(&site.source, "plant", 5).await;
                let file = site.rig.installation.data_dir().join("retained");
                let has_both = || std::fs::metadata(&file).is_ok_and(|it| it.len() >= 40);
                bridge_testkit::wait_until("the times are written", TIMEOUT, has_both).await;
                site.rig.bridge.kill().await;
            }
            _ => site.rig.stop().await,
        }
        if how == "offline" {
            let file = site.rig.installation.config_path();
            let redrive = format!(
                "dead-letters redrive --offline --config {} --all --yes",
                file.display()
            );
            said(&site.rig.installation, &redrive).await;
        }
        if how != "running" {
            site.rig.start_again().await;
        }
        if how != "offline" {
            site.ask("dead-letters redrive --all --yes").await;
        }
        assert_eq!(site.next(3).await, ["OPEN", "ON", "RUNS*"], "{how}");
        assert_eq!(site.values().await, ["CLOSED", "RUNS"], "{how}");
    }
}

#[tokio::test]
async fn a_redrive_does_not_replace_a_newer_value_that_is_still_queued() {
    // Both source topics have the same topic at the destination.
    let mut site = Refused::start("topic: door,", &[("a/door", "OPEN")]).await;
    site.ask("bindings pause all/out").await;
    publish(site.source.port(), retained(&[("b/door", "CLOSED")])).await;
    site.rig.until("all", |it| it.queued == 1).await;
    site.ask("dead-letters redrive --all --yes").await;
    site.ask("bindings resume all/out").await;
    assert_eq!(site.next(2).await, ["CLOSED*", "OPEN"]);
    assert_eq!(site.values().await, ["CLOSED"]);
}

#[tokio::test]
async fn the_newest_of_a_burst_wins_in_whatever_order_it_is_redriven() {
    let burst = ["0", "1", "2", "3", "4"].map(|text| ("door", text));
    let mut site = Refused::start("", &burst).await;
    let mut ids = ids(&site.rig.ask("dead-letters list --json").await.json());
    ids.reverse();
    site.ask("bindings pause all/out").await;
    for number in [1, 0, 4, 2, 3] {
        site.ask(&format!("dead-letters redrive {} --yes", ids[number]))
            .await;
    }
    site.ask("bindings resume all/out").await;
    assert_eq!(site.next(5).await, ["1*", "0", "4*", "2", "3"]);
    assert_eq!(site.values().await, ["4"]);
}
