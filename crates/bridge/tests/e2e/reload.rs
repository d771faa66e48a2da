//! Reloads of a changed configuration while messages pass.

mod editing;
mod edits;
mod every_field;
mod load;
mod logins;
mod orphaned_queues;
mod plan;
mod queues;
mod remedies;
mod sources;
mod traffic;
mod watcher;

use std::cell::Cell;
use std::fs;
use std::time::Duration;

use bridge_testkit::{
    BridgeProcess, Installation, MessageCollector, Mosquitto, RawPublish, numbered, wait_for,
    wait_until,
};

use crate::fixture::{BRIDGE, TIMEOUT, publish, subscriber, until_live};

/// The metric that is 1 while the configuration file is in use.
const RUNS: &str = "bridge_config_last_reload_successful";

/// A bridge and its configuration file, which a test changes.
struct Site {
    source: Mosquitto,
    destination: Mosquitto,
    installation: Installation,
    bridge: BridgeProcess,
}

impl Site {
    async fn start(routes: &str) -> Self {
        let source = Mosquitto::builder().persistence(true).start().await;
        let destination = Mosquitto::builder().persistence(true).start().await;
        let (plant, cloud) = (source.url(), destination.url());
        let installation = Installation::with(|port| {
            format!(
                "bridge: {{ id: test }}\n\
                 data_dir: data\n\
                 monitor: {{ listen: \"127.0.0.1:{port}\" }}\n\
                 sessions:\n\
                 \x20 plant: {{ url: \"{plant}\", client_id: plant }}\n\
                 \x20 cloud: {{ url: \"{cloud}\", client_id: cloud, reconnect: {{ min: 20ms, max: 200ms }} }}\n\
                 \x20 spare: {{ url: \"{cloud}\", client_id: spare, keep_alive: 30s }}\n\
                 routes:\n{routes}"
            )
        });
        let bridge = installation.bridge(BRIDGE).start().await;
        Self {
            source,
            destination,
            installation,
            bridge,
        }
    }

    fn yaml(&self) -> String {
        fs::read_to_string(self.installation.config_path()).unwrap()
    }

    /// Replaces the configuration file, as an editor does.
    fn write(&self, yaml: &str) {
        self.installation.edit(|_| yaml.to_owned());
    }

    /// Writes the file and asks for a reload. Waits until the bridge uses the file (`runs`), or
    /// reports that it cannot.
    async fn reload(&self, yaml: &str, runs: bool) {
        let before = self.outcomes(runs);
        self.write(yaml);
        self.bridge.sighup();
        wait_until("the reload", TIMEOUT, || self.outcomes(runs) > before).await;
        let metrics = self.bridge.metrics().await;
        assert_eq!(metrics.whole(RUNS, &[]), Some(u64::from(runs)));
    }

    fn outcomes(&self, runs: bool) -> usize {
        let event = if runs {
            "config_reloaded"
        } else {
            "config_kept"
        };
        self.bridge.stderr().matches(event).count()
    }
}

/// How often a client has connected, according to the log of the broker.
fn connects(broker: &Mosquitto, client_id: &str) -> usize {
    broker.log().matches(&format!(" as {client_id} (")).count()
}

fn route(name: &str, filter: &str, binding: &str) -> String {
    format!(
        "\x20 {name}: {{ from: {{ session: plant, topics: [\"{filter}\"] }}, bindings: {{ out: {binding} }} }}\n"
    )
}

#[tokio::test]
async fn a_route_is_added_changed_and_removed_and_no_session_connects_anew() {
    let one = route("one", "one/#", "{ session: cloud }");
    let site = Site::start(&one).await;
    let mut subscriber = subscriber(site.destination.port()).await;
    let base = site.yaml();
    site.reload(
        &(base.clone() + &route("two", "two/#", "{ session: cloud, topic: \"a/{topic}\" }")),
        true,
    )
    .await;
    let arrives = async |subscriber: &mut bridge_testkit::RawClient, sent: &str, came: &str| {
        // Repeat the message, because the bridge may not be subscribed yet.
        let message = wait_for(came, TIMEOUT, async || {
            publish(site.source.port(), [RawPublish::new(sent, "x")]).await;
            subscriber.recv(Duration::from_millis(500)).await.ok()
        })
        .await;
        assert_eq!(message.topic, came);
        // The repetitions arrive before this message.
        publish(site.source.port(), [RawPublish::new(sent, "last")]).await;
        while subscriber.recv(TIMEOUT).await.unwrap().text() != "last" {}
    };
    arrives(&mut subscriber, "two/x", "a/two/x").await;
    site.reload(
        &(base.clone() + &route("two", "two/#", "{ session: cloud, topic: \"b/{topic}\" }")),
        true,
    )
    .await;
    arrives(&mut subscriber, "two/x", "b/two/x").await;
    site.reload(&(base + "removed: [two/out]\n"), true).await;
    publish(
        site.source.port(),
        ["two/x", "one/x"].map(|topic| RawPublish::new(topic, "x")),
    )
    .await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "one/x");
    assert_eq!(connects(&site.source, "plant"), 1);
    assert_eq!(connects(&site.destination, "cloud"), 1);
}

#[tokio::test]
async fn i25_a_file_that_cannot_be_used_changes_nothing_and_everyone_is_told_until_it_is_corrected()
{
    let site = Site::start(&route("one", "#", "{ session: cloud }")).await;
    let mut subscriber = subscriber(site.destination.port()).await;
    let good = site.yaml();
    // The bridge notices the change by itself.
    site.write(&good.replace("topics", "topcs"));
    let told = "warning: the changed configuration file is not in use: ";
    let answer = wait_for("it is told", TIMEOUT, async || {
        let answer = site.bridge.get("/readyz").await.unwrap();
        assert_eq!(answer.status, 200, "the bridge goes on");
        answer.body.contains(told).then_some(answer.body)
    })
    .await;
    assert!(answer.contains("unknown field `topcs`"), "{answer}");
    assert_eq!(site.bridge.metrics().await.whole(RUNS, &[]), Some(0));
    publish(site.source.port(), [RawPublish::new("t", "x")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "t");
    site.reload(&good.replace("data_dir: data", "data_dir: other"), false)
        .await;
    let answer = site.bridge.get("/readyz").await.unwrap().body;
    assert!(
        answer.contains("this file needs a restart, because it changes data_dir"),
        "{answer}"
    );
    site.reload(&good, true).await;
    let answer = site.bridge.get("/readyz").await.unwrap().body;
    assert_eq!(answer, "ready\n");
}

/// Replaces a subscription by a wider one and back, while messages arrive through it.
#[tokio::test]
#[ignore = "long suite: it reloads under a load of 20,000 messages"]
async fn another_topic_filter_of_a_session_loses_no_message_of_its_other_routes() {
    let site = Site::start(&route("one", "t/#", "{ session: cloud }")).await;
    let collector = MessageCollector::start(site.destination.port(), "t/#").await;
    let narrow = site.yaml();
    let wide = narrow.clone() + &route("all", "#", "{ session: cloud, topic: \"all/{topic}\" }");
    let narrow = narrow + "removed: [all/out]\n";
    let (reloads, is_fed) = (Cell::new(0), Cell::new(false));
    let feeding = async {
        let mut fed = 0_u64;
        while fed < 20_000 || reloads.get() < 3 {
            let messages = (fed..fed + 1_000).map(|number| numbered("t", number, 64));
            publish(site.source.port(), messages).await;
            fed += 1_000;
            // This limits the backlog at the source if a reload is slow.
            collector.until(fed.saturating_sub(20_000), TIMEOUT).await;
        }
        is_fed.set(true);
        fed
    };
    let reloading = async {
        let files = [&wide, &narrow].into_iter().cycle();
        for file in files.take_while(|_| !is_fed.get()) {
            site.reload(file, true).await;
            reloads.set(reloads.get() + 1);
        }
    };
    let (fed, ()) = tokio::join!(feeding, reloading);
    collector.until(fed, TIMEOUT).await;
    assert_eq!(connects(&site.source, "plant"), 1);
}

#[tokio::test]
async fn what_waits_at_a_removed_binding_is_kept_and_sent_when_the_binding_returns() {
    let mut site = Site::start(&route("other", "other/#", "{ session: spare }")).await;
    let with = site.yaml() + &route("one", "t/#", "{ session: cloud }");
    let without = site.yaml() + "removed: [one/out]\n";
    let collector = MessageCollector::start(site.destination.port(), "t/#").await;
    site.reload(&with, true).await;
    until_live(&site.bridge, "one/out", 1).await;
    site.destination.stop().await;
    publish(site.source.port(), (0..50).map(|n| numbered("t", n, 64))).await;
    wait_for("the queue", TIMEOUT, async || {
        let metrics = site.bridge.metrics().await;
        (metrics.whole("bridge_queue_depth", &[("route", "one")]) == Some(50)).then_some(())
    })
    .await;
    site.reload(&without, true).await;
    // No binding takes these messages.
    publish(site.source.port(), (50..60).map(|n| numbered("t", n, 64))).await;
    site.destination.restart().await;
    let kept = crate::fixture::asked(&site.installation, "status DATA").await;
    assert_eq!(kept["bindings"][0]["queue"]["entries"], 50, "{kept}");
    site.reload(&with, true).await;
    collector.until(50, TIMEOUT).await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.distinct(), tally.duplicates()), (50, 0));
}
