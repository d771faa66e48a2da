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
use std::time::Duration;

use bridge_testkit::{MessageCollector, Mosquitto, RawClient, RawPublish, numbered, wait_for};

use crate::fixture::{Bridge, BridgeBuilder, DESTINATION, Fixture, SOURCE, TIMEOUT, subscriber};

/// The metric that is 1 while the configuration file is in use.
const RUNS: &str = "bridge_config_last_reload_successful";

/// Starts a bridge with these routes from the session `plant` to `cloud` and `spare`.
async fn start(routes: &str) -> Fixture {
    let builder = BridgeBuilder::from_yaml(&format!(
        "sessions:
  plant: {{ url: '{SOURCE}', client_id: plant }}
  cloud: {{ url: '{DESTINATION}', client_id: cloud, reconnect: {{ min: 20ms, max: 200ms }} }}
  spare: {{ url: '{DESTINATION}', client_id: spare, keep_alive: 30s }}
routes:
{routes}"
    ));
    builder.between_persistent_brokers().await
}

/// Replaces the configuration file, as an editor does.
fn write(bridge: &Bridge, yaml: &str) {
    bridge.installation.edit(|_| yaml.to_owned());
}

/// Writes the file and asks for a reload. Waits until the bridge uses the file (`runs`), or reports that
/// it cannot.
async fn reload(bridge: &Bridge, yaml: &str, runs: bool) {
    let event = if runs {
        "config_reloaded"
    } else {
        "config_kept"
    };
    let before = bridge.logged(event);
    write(bridge, yaml);
    bridge.sighup();
    bridge.until_logged(event, before + 1).await;
    assert_eq!(bridge.metric(RUNS, &[]).await, Some(u64::from(runs)));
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
    let env = start(&one).await;
    let mut subscriber = subscriber(env.destination.port()).await;
    let base = env.yaml();
    reload(
        &env,
        &(base.clone() + &route("two", "two/#", "{ session: cloud, topic: \"a/{topic}\" }")),
        true,
    )
    .await;
    let arrives = async |subscriber: &mut RawClient, sent: &str, came: &str| {
        // Repeat the message, because the bridge may not be subscribed yet.
        let message = wait_for(came, TIMEOUT, async || {
            env.publish([RawPublish::new(sent, "x")]).await;
            subscriber.recv(Duration::from_millis(500)).await.ok()
        })
        .await;
        assert_eq!(message.topic, came);
        // The repetitions arrive before this message.
        env.publish([RawPublish::new(sent, "last")]).await;
        while subscriber.recv(TIMEOUT).await.unwrap().text() != "last" {}
    };
    arrives(&mut subscriber, "two/x", "a/two/x").await;
    reload(
        &env,
        &(base.clone() + &route("two", "two/#", "{ session: cloud, topic: \"b/{topic}\" }")),
        true,
    )
    .await;
    arrives(&mut subscriber, "two/x", "b/two/x").await;
    reload(&env, &(base + "removed: [two/out]\n"), true).await;
    env.publish(["two/x", "one/x"].map(|topic| RawPublish::new(topic, "x")))
        .await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "one/x");
    assert_eq!(connects(&env.source, "plant"), 1);
    assert_eq!(connects(&env.destination, "cloud"), 1);
}

#[tokio::test]
async fn i25_a_file_that_cannot_be_used_changes_nothing_and_everyone_is_told_until_it_is_corrected()
{
    let env = start(&route("one", "#", "{ session: cloud }")).await;
    let mut subscriber = subscriber(env.destination.port()).await;
    let good = env.yaml();
    // The bridge notices the change by itself.
    write(&env, &good.replace("topics", "topcs"));
    let told = "warning: the changed configuration file is not in use: ";
    let answer = wait_for("it is told", TIMEOUT, async || {
        let answer = env.get("/readyz").await.unwrap();
        assert_eq!(answer.status, 200, "the bridge goes on");
        answer.body.contains(told).then_some(answer.body)
    })
    .await;
    assert!(answer.contains("unknown field `topcs`"), "{answer}");
    assert_eq!(env.metric(RUNS, &[]).await, Some(0));
    env.publish([RawPublish::new("t", "x")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "t");
    reload(
        &env,
        &good.replace("data_dir: data", "data_dir: other"),
        false,
    )
    .await;
    let answer = env.get("/readyz").await.unwrap().body;
    assert!(
        answer.contains("this file needs a restart, because it changes data_dir"),
        "{answer}"
    );
    reload(&env, &good, true).await;
    let answer = env.get("/readyz").await.unwrap().body;
    assert_eq!(answer, "ready\n");
}

/// Replaces a subscription by a wider one and back, while messages arrive through it.
#[tokio::test]
#[ignore = "long suite: it reloads under a load of 20,000 messages"]
async fn another_topic_filter_of_a_session_loses_no_message_of_its_other_routes() {
    let env = start(&route("one", "t/#", "{ session: cloud }")).await;
    let collector = MessageCollector::start(env.destination.port(), "t/#").await;
    let narrow = env.yaml();
    let wide = narrow.clone() + &route("all", "#", "{ session: cloud, topic: \"all/{topic}\" }");
    let narrow = narrow + "removed: [all/out]\n";
    let (reloads, is_fed) = (Cell::new(0), Cell::new(false));
    let feeding = async {
        let mut fed = 0_u64;
        while fed < 20_000 || reloads.get() < 3 {
            let messages = (fed..fed + 1_000).map(|number| numbered("t", number, 64));
            env.publish(messages).await;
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
            reload(&env, file, true).await;
            reloads.set(reloads.get() + 1);
        }
    };
    let (fed, ()) = tokio::join!(feeding, reloading);
    collector.until(fed, TIMEOUT).await;
    assert_eq!(connects(&env.source, "plant"), 1);
}
