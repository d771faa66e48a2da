//! Queues, drains and pauses follow their bindings through reloads and restarts.

use std::fs;
use std::ops::Range;

use bridge_testkit::{Mosquitto, Proxy, RawClient, RawPublish};

use crate::admin_cli::site::run;
use crate::retained::rig::{Rig, mqtt, values};
use crate::setup::{TIMEOUT, publish, subscriber};

const BACKLOG: u64 = 1_500;
const OLD: &str = "old: { from: { session: plant, topics: [a/#, b/#] }, \
                   bindings: { out: { session: cloud, on_removed: drain } } }";
const OTHER: &str = "other: { from: { session: plant, topics: [z] }, bindings: { out: { session: plant, topic: zz } } }";

/// A bridge whose line to the destination is closed, with a backlog at the binding `old/out`.
struct Backlog {
    rig: Rig,
    source: Mosquitto,
    cloud: Mosquitto,
    line: Proxy,
    subscriber: RawClient,
}

#[derive(Debug, Clone, Copy)]
enum By {
    Reload,
    Kill,
}

impl Backlog {
    async fn start() -> Self {
        let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
        let mut line = Proxy::start(cloud.port()).await;
        let sessions = [
            mqtt("plant", &source.url(), "protocol: 5"),
            mqtt("cloud", &line.url(), "protocol: 5"),
        ];
        let rig = Rig::start(&sessions, &[OLD, OTHER]).await;
        line.refuse().await;
        line.cut(bridge_testkit::CutMode::Reset);
        let subscriber = subscriber(cloud.port()).await;
        let backlog = Self {
            rig,
            source,
            cloud,
            line,
            subscriber,
        };
        backlog.publish(0..BACKLOG).await;
        backlog.rig.until("old", |it| it.queued == BACKLOG).await;
        backlog
    }

    /// Publishes the numbers as retained values of one topic.
    async fn publish(&self, numbers: Range<u64>) {
        let value = |number: u64| RawPublish::new("b/1", number.to_string()).retained();
        publish(self.source.port(), numbers.map(value)).await;
    }

    fn edit(&self, old: &str, new: &str) {
        let path = self.rig.installation.config_path();
        let yaml = fs::read_to_string(&path).unwrap();
        assert!(yaml.contains(old), "{old}");
        fs::write(path, yaml.replace(old, new)).unwrap();
    }

    async fn apply(&mut self, by: By) {
        if let By::Reload = by {
            let said = self.rig.ask("reload").await;
            assert_eq!(said.code, 0, "{}", said.all());
        } else {
            self.rig.bridge.kill().await;
            self.restart().await;
        }
    }

    async fn plan(&self) -> String {
        let path = self.rig.installation.config_path();
        run(&["plan", "--config", path.to_str().unwrap()], &[], b"")
            .await
            .all()
    }

    async fn restart(&mut self) {
        self.rig.bridge.relaunch();
        self.rig.bridge.first_metrics().await;
    }

    /// Opens the line. All numbers have to arrive in their order; a number may be repeated.
    async fn delivers(&mut self, count: u64) {
        self.line.accept().await;
        let mut next = 0;
        while next < count {
            let message = self.subscriber.recv(TIMEOUT).await;
            let message =
                message.unwrap_or_else(|_| panic!("no {next}\n{}", self.rig.bridge.stderr()));
            let number: u64 = message.text().parse().unwrap();
            assert!(number <= next, "{number} has passed {next}");
            next = next.max(number + 1);
        }
    }

    async fn ends_with_value(&self, route: &str, value: u64) {
        self.rig
            .until(route, |it| it.queued == 0 && it.balances())
            .await;
        assert_eq!(values(self.cloud.port()).await["b/1"], value.to_string());
    }
}

#[tokio::test]
async fn a_queue_follows_a_rename_in_its_order_also_through_a_second_one_and_a_kill() {
    for by in [By::Reload, By::Kill] {
        let mut site = Backlog::start().await;
        site.edit("old:", "new:");
        site.edit("  cloud:", "  uplink:");
        site.edit("session: cloud", "session: uplink");
        let plan = site.plan().await;
        let expected = "binding new/out: takes over the queue of old/out (1500 messages wait)";
        assert!(plan.contains(expected), "{plan}");
        site.apply(by).await;
        site.rig
            .until("new", |it| it.queued >= BACKLOG && it.balances())
            .await;
        site.publish(BACKLOG..BACKLOG + 100).await;
        site.edit("new:", "newest:");
        site.apply(By::Kill).await;
        site.delivers(BACKLOG + 100).await;
        site.ends_with_value("newest", BACKLOG + 99).await;
    }
}

#[tokio::test]
async fn plan_shows_without_a_bridge_what_the_start_will_do_and_renamed_from_works_later() {
    let mut site = Backlog::start().await;
    site.rig.stop().await;
    site.edit("old:", "new:");
    site.edit(
        "session: cloud, on_removed: drain",
        "session: cloud, topic: \"{topic[0..]}\"",
    );
    let plan = site.plan().await;
    assert!(plan.contains("binding new/out: is new"), "{plan}");
    assert!(
        plan.contains("old/out: is removed; its waiting messages are still sent (1500"),
        "{plan}"
    );
    site.restart().await;
    site.edit("new: {", "new: { renamed_from: old,");
    site.apply(By::Reload).await;
    site.rig.until("new", |it| it.queued >= BACKLOG).await;
    site.delivers(BACKLOG).await;
    site.ends_with_value("new", BACKLOG - 1).await;
}

#[tokio::test]
async fn i33_a_drain_begins_with_a_restart_and_goes_on_after_a_kill() {
    for by in [By::Reload, By::Kill] {
        let mut site = Backlog::start().await;
        site.edit(OLD, "");
        site.apply(by).await;
        site.apply(By::Kill).await;
        site.delivers(BACKLOG).await;
    }
}

#[tokio::test]
async fn i08_after_a_split_the_new_route_does_not_pass_the_old_queue() {
    for by in [By::Reload, By::Kill] {
        let mut site = Backlog::start().await;
        let split = "new: { from: { session: plant, topics: [b/#] }, bindings: { out: { session: cloud } } }";
        site.edit(OLD, &format!("{}\n  {split}", OLD.replace(", b/#", "")));
        site.apply(by).await;
        site.publish(BACKLOG..BACKLOG + 100).await;
        site.delivers(BACKLOG + 100).await;
        site.ends_with_value("new", BACKLOG + 99).await;
    }
}

#[tokio::test]
async fn i33_a_route_that_is_renamed_and_split_at_once_first_sends_its_old_queue() {
    for by in [By::Reload, By::Kill] {
        let mut site = Backlog::start().await;
        site.edit("drain", "dead_letter");
        site.apply(By::Reload).await;
        let part = |name, without| OLD.replace("old", name).replace(without, "");
        let parts = format!("{}\n  {}", part("one", ", b/#"), part("two", "a/#, "));
        site.edit(&OLD.replace("drain", "dead_letter"), &parts);
        let plan = site.plan().await;
        let expected = "old/out: is removed; its waiting messages are still sent (1500";
        assert!(plan.contains(expected), "{plan}");
        site.apply(by).await;
        site.publish(BACKLOG..BACKLOG + 100).await;
        site.delivers(BACKLOG + 100).await;
        site.ends_with_value("two", BACKLOG + 99).await;
    }
}

#[tokio::test]
async fn i08_a_split_that_is_undone_while_both_queues_wait_keeps_the_order() {
    let mut site = Backlog::start().await;
    let split = format!(
        "{}\n  {}",
        OLD.replace(", b/#", ""),
        OLD.replace("old", "new").replace("a/#, ", "")
    );
    site.edit(OLD, &split);
    site.apply(By::Reload).await;
    site.publish(BACKLOG..BACKLOG + 100).await;
    site.rig.until("new", |it| it.queued >= 100).await;
    site.edit(&split, OLD);
    site.apply(By::Reload).await;
    site.publish(BACKLOG + 100..BACKLOG + 200).await;
    site.delivers(BACKLOG + 200).await;
    site.ends_with_value("old", BACKLOG + 199).await;
}

#[tokio::test]
async fn a_pause_and_the_dead_letters_follow_a_rename_and_survive_a_kill() {
    let mut site = Backlog::start().await;
    site.edit("on_removed: drain", "on_removed: dead_letter");
    site.apply(By::Reload).await;
    site.edit(OLD.replace("drain", "dead_letter").as_str(), "#OLD");
    site.apply(By::Kill).await;
    site.rig.logs("removed_binding_dead_lettered", 1).await;
    site.edit("#OLD", &OLD.replace("old:", "new:"));
    site.apply(By::Reload).await;
    assert_eq!(site.rig.ask("bindings pause new/out").await.code, 0);
    site.edit("new:", "newest:");
    site.apply(By::Kill).await;
    let said = site
        .rig
        .ask("dead-letters redrive --route newest --yes")
        .await;
    assert_eq!(said.code, 0, "{}", said.all());
    site.rig.until("newest", |it| it.dead_letters == 0).await;
    let said = site.rig.ask("bindings resume newest/out --json").await;
    let answer: serde_json::Value = serde_json::from_str(&said.out).unwrap();
    assert_eq!(answer["changed"], true, "{}", said.all());
    site.line.accept().await;
    // Redriven values of one topic are sent one at a time, which is slow on a busy machine.
    for count in (100..=BACKLOG).step_by(100) {
        site.rig.until("newest", |it| it.delivered >= count).await;
    }
    site.ends_with_value("newest", BACKLOG - 1).await;
}

#[tokio::test]
async fn i33_new_client_ids_on_a_two_way_route_send_no_message_back() {
    for by in [By::Reload, By::Kill] {
        let (a, b) = (Mosquitto::start().await, Mosquitto::start().await);
        let sessions = [
            mqtt("one", &a.url(), "protocol: 5"),
            mqtt("two", &b.url(), "protocol: 5"),
        ];
        let route = "both: { from: { session: one, topics: [t/#] }, direction: both, bindings: { out: { session: two } } }";
        let mut rig = Rig::start(&sessions, &[route]).await;
        let (mut at_a, mut at_b) = (subscriber(a.port()).await, subscriber(b.port()).await);
        let numbers = |numbers: Range<u64>| numbers.map(|n| RawPublish::new("t/1", n.to_string()));
        rig.bridge.pause();
        publish(a.port(), numbers(0..200)).await;
        let path = rig.installation.config_path();
        let yaml = fs::read_to_string(&path).unwrap();
        fs::write(path, yaml.replace("client_id: ", "client_id: new-")).unwrap();
        if let By::Reload = by {
            rig.bridge.sighup();
            rig.bridge.resume();
        } else {
            rig.bridge.kill().await;
            rig.bridge.relaunch();
        }
        rig.logs("handover_finished", 2).await;
        while at_b.recv(TIMEOUT).await.unwrap().text() != "199" {}
        // This message is behind everything that has come back.
        publish(b.port(), numbers(200..201)).await;
        for number in 0..=200 {
            assert_eq!(
                at_a.recv(TIMEOUT).await.unwrap().text(),
                number.to_string(),
                "{by:?}"
            );
        }
    }
}
