//! Probes and metrics.

use std::collections::BTreeSet;
use std::fs;
use std::time::Instant;

use bridge_testkit::{
    Behaviour, BridgeProcess, CertificateAuthority, Mosquitto, PortLease, PublishReply,
    RawProperty, RawPublish, ScriptedBroker, TestConfig, wait_for,
};

use crate::fixture::{Bridge, BridgeBuilder, Fixture, TIMEOUT, eventually, publish};

const LEVELS: [&str; 5] = ["live", "started", "connected", "subscribed", "full"];

/// Waits until `/readyz` is ready at `level` and all lower levels, and not at the higher ones.
async fn until_ready_up_to(bridge: &BridgeProcess, level: &str) {
    let expected: Vec<_> = LEVELS.iter().map(|other| ready_at(other, level)).collect();
    wait_for(&format!("ready up to {level}"), TIMEOUT, async || {
        let mut statuses = Vec::new();
        for level in LEVELS {
            let path = format!("/readyz?level={level}");
            statuses.push(bridge.get(&path).await.unwrap().status);
        }
        (statuses == expected).then_some(())
    })
    .await;
    let default = bridge.get("/readyz").await.unwrap().status;
    assert_eq!(default, ready_at("subscribed", level));
    assert_eq!(bridge.get("/livez").await.unwrap().status, 200);
}

fn ready_at(asked: &str, reached: &str) -> u16 {
    let place = |level| LEVELS.iter().position(|other| *other == level);
    if place(asked) <= place(reached) {
        200
    } else {
        503
    }
}

#[tokio::test]
async fn readiness_follows_the_sessions_up_and_down() {
    let mut source = Mosquitto::start().await;
    let mut destination = Mosquitto::start().await;
    let config = TestConfig::between(source.url(), destination.url());
    source.stop().await;
    destination.stop().await;
    let bridge = Bridge::builder(&config).ready_at("live").start().await;
    until_ready_up_to(&bridge, "started").await;
    source.restart().await;
    until_ready_up_to(&bridge, "subscribed").await;
    destination.restart().await;
    until_ready_up_to(&bridge, "full").await;
    destination.stop().await;
    until_ready_up_to(&bridge, "subscribed").await;
    source.stop().await;
    until_ready_up_to(&bridge, "started").await;
    assert_eq!(bridge.get("/readyz?level=fine").await.unwrap().status, 400);
    let elsewhere = bridge.get("/").await.unwrap();
    assert_eq!(elsewhere.status, 404);
    assert!(elsewhere.body.contains("/metrics"), "says what there is");
}

/// The names of the metrics in the tables of `metrics.md`.
fn named_in_the_book() -> BTreeSet<String> {
    const CHAPTER: &str = include_str!("../../../../../docs/src/metrics.md");
    let rows = CHAPTER.lines().filter_map(|line| line.strip_prefix("| `"));
    rows.filter_map(|row| row.split(['{', '`']).next())
        .map(str::to_owned)
        .collect()
}

/// The names of the metrics of a bridge in which every metric has a value. It has accepted, refused
/// and dropped a message, and has a client certificate and a lease.
async fn exposed_by_a_bridge() -> BTreeSet<String> {
    let authority = CertificateAuthority::new();
    let client = authority.client("plant");
    let builder = Mosquitto::builder().mutual_tls(&authority.server(), authority.certificate());
    let source = builder.start().await;
    let refusing = Behaviour::new().reply(|received| match received.publish.topic.as_str() {
        "refused" => PublishReply::Code(0x99),
        _ => PublishReply::Accept,
    });
    let fine = ScriptedBroker::behaving(refusing).await;
    let nobody = PortLease::take();
    let builder = BridgeBuilder::from_yaml(&format!(
        "sessions:\n\
             \x20 plant:\n\
             \x20   url: \"mqtts://127.0.0.1:{}\"\n\
             \x20   tls: {{ ca_file: {}, certificate_file: {}, key_file: {} }}\n\
             \x20   client_id: plant\n\
             \x20 fine: {{ url: \"{}\", client_id: fine }}\n\
             \x20 away:\n\
             \x20   url: \"mqtt://127.0.0.1:{}\"\n\
             \x20   client_id: away\n\
             \x20   session_mode: exclusive\n\
             lease: {{ store: file, path: lease }}\n\
             routes:\n\
             \x20 all:\n\
             \x20   from: {{ session: plant, topics: [\"#\"] }}\n\
             \x20   bindings:\n\
             \x20     fine: {{ session: fine, steps: [dedupe: {{}}] }}\n\
             \x20     away: {{ session: away, queue: {{ max_entries: 1, on_full: drop_newest }} }}\n",
        source.mutual_tls_port(),
        authority.certificate().display(),
        client.certificate.display(),
        client.key.display(),
        fine.url(),
        nobody.port(),
    ));
    let bridge = builder.start().await;
    let accepted = RawPublish::new("accepted", "x").with(RawProperty::MessageExpiry(60));
    publish(source.port(), [accepted, RawPublish::new("refused", "x")]).await;
    wait_for("one is refused and one is dropped", TIMEOUT, async || {
        let metrics = bridge.metrics().await;
        let dead = metrics.whole("bridge_queue_dead_lettered_total", &[("binding", "fine")])?;
        let dropped = metrics.whole("bridge_dropped_total", &[("binding", "away")])?;
        (dead == 1 && dropped == 1).then_some(())
    })
    .await;
    let metrics = bridge.metrics().await;
    let names = metrics.samples().iter().map(|sample| sample.name.clone());
    let names: BTreeSet<String> = names.collect();
    let is_histogram = |name: &str| names.contains(&format!("{name}_bucket"));
    let family = |name: &String| {
        let parts = ["_bucket", "_sum", "_count"];
        let mut families = parts.iter().filter_map(|part| name.strip_suffix(part));
        let histogram = families.find(|family| is_histogram(family));
        histogram.unwrap_or(name).to_owned()
    };
    names.iter().map(family).collect()
}

#[tokio::test]
async fn the_book_names_every_metric_and_every_metric_it_names_exists() {
    let named = named_in_the_book();
    let mut exposed = exposed_by_a_bridge().await;
    // It only exists while a queue has no binding. The tests of such queues read it.
    exposed.insert("bridge_unbound_messages".to_owned());
    assert!(
        named.len() > 20,
        "the chapter's tables are not understood: {named:?}"
    );
    let unnamed: Vec<_> = exposed.difference(&named).collect();
    assert!(
        unnamed.is_empty(),
        "not in docs/src/metrics.md: {unnamed:?}"
    );
    let absent: Vec<_> = named.difference(&exposed).collect();
    assert!(
        absent.is_empty(),
        "in docs/src/metrics.md alone: {absent:?}"
    );
}

#[tokio::test]
async fn delivered_messages_count_with_their_time_in_the_bridge_also_after_a_restart() {
    let mut env = Fixture::start(|config| config).await;
    env.until_live("all/out", 1).await;
    let began = Instant::now();
    env.destination.stop().await;
    env.publish(["a", "b", "c"].map(|topic| RawPublish::new(topic, "x")))
        .await;
    env.queued(3).await;
    let queued = Instant::now();
    let metrics = env.metrics().await;
    let syncs = ["count", "sum"].map(|of| {
        let name = format!("bridge_journal_sync_duration_seconds_{of}");
        metrics.sum(&name, &[]).unwrap()
    });
    assert!(syncs[0] >= 1.0 && syncs[1] > 0.0, "{syncs:?}");
    env.bridge.restart().await;
    let least = queued.elapsed().as_secs_f64();
    env.destination.restart().await;
    env.drained(0).await;
    let most = began.elapsed().as_secs_f64();
    env.until_live("all/out", 2).await;
    env.publish([RawPublish::new("d", "x")]).await;
    env.drained(1).await;
    let metrics = env.metrics().await;
    let count = |name: &str| metrics.whole(&format!("bridge_{name}_seconds_count"), &[]);
    assert_eq!(count("delivery_duration"), Some(4));
    assert_eq!(count("queue_wait"), Some(3));
    let sum = |name: &str| metrics.count(&format!("bridge_{name}_seconds_sum"), &[]);
    let waited = sum("queue_wait");
    // The clock of the messages counts whole milliseconds.
    assert!(
        (3.0 * (least - 0.001)..=3.0 * (most + 0.001)).contains(&waited),
        "{least} s to {most} s each: {waited} s"
    );
    assert!(sum("delivery_duration") >= waited);
}

/// The number of threads with this name.
fn threads(bridge: &BridgeProcess, name: &str) -> usize {
    let tasks = fs::read_dir(format!("/proc/{}/task", bridge.pid().unwrap())).unwrap();
    // Ignore errors: a thread may end while the list is read.
    let names = tasks.filter_map(|task| fs::read_to_string(task.ok()?.path().join("comm")).ok());
    names.filter(|comm| comm.trim() == name).count()
}

#[tokio::test]
async fn one_thread_carries_messages_unless_told_otherwise_and_another_one_answers() {
    let source = ScriptedBroker::accepting().await;
    let destination = ScriptedBroker::accepting().await;
    let start = async |more: Option<&str>| {
        let config = TestConfig::between(source.url(), destination.url());
        Bridge::start(&more.into_iter().fold(config, TestConfig::top)).await
    };
    let one = start(None).await;
    let three = start(Some("threads: 3")).await;
    // The threads that open files at the start end after a short time.
    eventually("one thread, and three", || {
        (threads(&one, "messages"), threads(&three, "messages")) == (1, 3)
    })
    .await;
    assert!(threads(&one, "listeners") >= 1);
}
