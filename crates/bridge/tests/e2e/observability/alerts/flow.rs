//! Messages that are late or stand still although the sessions are connected.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::Duration;

use bridge_core::{MemoryBudget, RetainedKey, RetainedStore as _, Timestamp};
use bridge_queue::{Journal, JournalOptions};
use bridge_runtime::ConditionType as Type;
use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    Behaviour, Mosquitto, PortLease, Proxy, RawClient, RawPublish, ScriptedBroker, ShiftedClock,
    TestConfig, http, wait_for,
};

use super::views::{Views, admin_section, command, with_admin};
use super::{answering, fires};
use crate::fixture::{Bridge, BridgeBuilder, Fixture, TIMEOUT, Withholding, publish};

pub(super) async fn all(views: &Views) {
    tokio::join!(
        full_queue(views),
        refusing(views),
        failing_step(views),
        stalled(views),
        slow(views),
        silent(views),
        not_subscribed(views),
        overloaded(views),
        retired(views),
        unrouted(views),
        refused_request(views),
        unrecognised_replays(views),
        slow_catch_up(views),
        different_brokers(views),
        lowered_qos(views),
        too_many_retained_topics(views),
        steps(views),
        own_clock(views),
    );
}

fn numbers(topic: &str, count: usize) -> impl Iterator<Item = RawPublish> {
    (0..count).map(move |n| RawPublish::new(topic, n.to_string()))
}

/// One full queue beside a healthy route of the same source.
async fn full_queue(views: &Views) {
    let (source, mut cloud, near) =
        tokio::join!(Mosquitto::start(), Mosquitto::start(), Mosquitto::start());
    cloud.stop().await;
    let archive = "  archive:\n    from: { session: plant, topics: [a] }\n    \
                   bindings: { cloud: { session: cloud, queue: { max_entries: 5 } } }\n";
    let (admin, plant, cloud, near) = (admin_section(), source.url(), cloud.url(), near.url());
    let builder = BridgeBuilder::from_yaml(&format!(
        "{admin}\n\
             sessions:\n  plant: {{ url: '{plant}', client_id: a }}\n  \
             cloud: {{ url: '{cloud}', client_id: b }}\n  near: {{ url: '{near}', client_id: c }}\n\
             routes:\n{archive}  alarms:\n    from: {{ session: plant, topics: [b] }}\n    \
             bindings: {{ near: {{ session: near }} }}\n"
    ));
    let bridge = builder.start().await;
    let (prometheus, port) = (&views.prometheus, bridge.monitor_port());
    prometheus.watch(port);
    publish(source.port(), numbers("a", 10)).await;
    views
        .show(
            &bridge,
            Type::QueueFull,
            "the queue of archive/cloud is full",
        )
        .await;
    let held_up = "source plant is held up: the queue of archive/cloud is full";
    views.show(&bridge, Type::SourceHeldUp, held_up).await;
    let status = command(&bridge, &["status"]).await.unwrap();
    let healthy = status
        .lines()
        .find(|line| line.trim_start().starts_with("alarms/near "));
    assert!(healthy.unwrap().contains("source_held_up"), "{status}");
    let found = command(&bridge, &["find", "a", "--limit", "1"])
        .await
        .unwrap();
    assert!(
        found.contains("destination cloud is not connected"),
        "{found}"
    );
    prometheus
        .until("BridgeMessagesStopped", Some(port), true)
        .await;
    fires(prometheus, port, "BridgeQueueFull", async || {
        bridge
            .installation
            .edit(|file| file.replace(archive, "") + "removed: [archive/cloud]\n");
        bridge.sighup();
    })
    .await;
    views.end(&bridge, Type::SourceHeldUp).await;
    views
        .show(
            &bridge,
            Type::QueueOrphaned,
            "claims the queue of archive/cloud",
        )
        .await;
    prometheus
        .until("BridgeQueueUnattended", Some(port), true)
        .await;
}

async fn retired(views: &Views) {
    let mut env = Fixture::start(with_admin).await;
    env.destination.stop().await;
    env.publish(numbers("a", 3)).await;
    env.queued(3).await;
    let successor = "      next: { session: cloud, add_prefix: next/ }";
    env.installation
        .edit(|file| format!("{file}        retired: true\n{successor}\n"));
    views.show(&env.bridge, Type::Retiring, "all/out").await;
    env.destination.restart().await;
    views.show(&env.bridge, Type::Removable, "all/out").await;
    views.end(&env.bridge, Type::Retiring).await;
    let old = "      out:\n        session: cloud\n        retired: true\n";
    env.replace(old, "");
    views.end(&env.bridge, Type::Removable).await;
}

async fn unrecognised_replays(views: &Views) {
    let mut env = Fixture::start(|config| {
        let config = with_admin(config).topics(&["v/#"]);
        config.plant("protocol: 3.1.1").plant("bridge_bit: true")
    })
    .await;
    env.bridge.kill().await;
    env.publish([RawPublish::new("v/a", "1").retained()]).await;
    env.replace("topics:", "retained_replays: skip, topics:");
    env.bridge.relaunch();
    views
        .show(&env.bridge, Type::ReplaysUnrecognised, "cannot skip")
        .await;
}

/// The condition outlasts a restart, so that no start repeats the fetch.
async fn slow_catch_up(views: &Views) {
    let (source, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let line = Proxy::start(source.port()).await;
    let states = (0..1_000).map(|n| RawPublish::new(format!("v/{n}"), "1").retained());
    publish(source.port(), states).await;
    let config = with_admin(TestConfig::between(line.url(), cloud.url())).topics(&["v/#"]);
    let builder = Bridge::builder(&config).replace("qos: 2", "qos: 1");
    let mut bridge = builder.start().await;
    bridge.drained(1_000).await;
    bridge.stop().await;
    line.bandwidth(Some(24_000));
    bridge.start_again().await;
    views
        .show(&bridge, Type::RetainedIncomplete, "does not fetch")
        .await;
    bridge.stop().await;
    line.bandwidth(None);
    bridge.start_again().await;
    views
        .show(&bridge, Type::RetainedIncomplete, "does not fetch")
        .await;
    assert!(command(&bridge, &["resync", "all"]).await.is_some());
    views.end(&bridge, Type::RetainedIncomplete).await;
}

async fn different_brokers(views: &Views) {
    let (plant, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    for (broker, payload) in [(&plant, "on"), (&cloud, "off")] {
        publish(broker.port(), [RawPublish::new("t/a", payload).retained()]).await;
    }
    let config = with_admin(TestConfig::between(plant.url(), cloud.url()));
    let bridge = Bridge::start(&config.route("direction: both")).await;
    views
        .show(&bridge, Type::RetainedDiffers, "different retained")
        .await;
    let (prometheus, port) = (&views.prometheus, bridge.monitor_port());
    prometheus.watch(port);
    prometheus
        .until("BridgeRetainedDiffers", Some(port), true)
        .await;
    assert!(command(&bridge, &["resync", "all"]).await.is_some());
    views.end(&bridge, Type::RetainedDiffers).await;
}

async fn lowered_qos(views: &Views) {
    let env = Fixture::to(Mosquitto::builder().config_line("max_qos 1"), with_admin).await;
    views
        .show(&env.bridge, Type::QosLowered, "lacks QoS 2")
        .await;
}

/// A data folder has more records than the memory budget has room for.
async fn too_many_retained_topics(views: &Views) {
    let mut env = Fixture::start(|config| with_admin(config).route("direction: both")).await;
    env.bridge.stop().await;
    let (journal, _) =
        Journal::open(&env.installation.data_dir(), JournalOptions::default()).unwrap();
    let (records, at) = (journal.records().unwrap(), Timestamp::from_millis(1));
    for topic in records.usage().records..MemoryBudget::new(0).retained_records() {
        records.note(RetainedKey { session: 1, topic }, at, at);
    }
    drop(journal);
    env.installation
        .edit(|yaml| format!("limits: {{ memory: 64 MiB }}\n{yaml}"));
    env.bridge.start_again().await;
    env.publish([RawPublish::new("t/a", "1").retained()]).await;
    views
        .show(
            &env.bridge,
            Type::RetainedRecordsFull,
            "has forgotten the older half",
        )
        .await;
    let (prometheus, port) = (&views.prometheus, env.bridge.monitor_port());
    prometheus.watch(port);
    prometheus
        .until("BridgeRetainedRecordsFull", Some(port), true)
        .await;
}

/// The broker has a backlog for a filter that the file has lost.
async fn unrouted(views: &Views) {
    let mut env = Fixture::start(|config| with_admin(config).topics(&["old/#"])).await;
    env.bridge.kill().await;
    env.publish(numbers("old/a", 1)).await;
    env.replace("old/#", "new/#");
    env.bridge.relaunch();
    let (prometheus, port) = (&views.prometheus, env.bridge.monitor_port());
    prometheus.watch(port);
    views
        .show(&env.bridge, Type::MessagesUnrouted, "no route")
        .await;
    prometheus
        .until("BridgeMessagesDropped", Some(port), true)
        .await;
}

async fn refused_request(views: &Views) {
    let (cloud, lease) = (Mosquitto::start().await, PortLease::take());
    let yaml = format!(
        "{}
sessions: {{ hooks: {{ url: 'http://127.0.0.1:{}/in' }}, cloud: {{ url: '{}', client_id: b }} }}
routes:
  all: {{ from: {{ session: hooks, topics: [a] }}, bindings: {{ out: {{ session: cloud }} }} }}
",
        admin_section(),
        lease.port(),
        cloud.url()
    );
    let bridge = BridgeBuilder::from_yaml(&yaml).start().await;
    let answer = http::request(lease.port(), "POST", "/in/b", &[], "1").await;
    assert_eq!(answer.unwrap().status, 404);
    views.show(&bridge, Type::RequestsRefused, "“/b”").await;
}

async fn failing_step(views: &Views) {
    let env = Fixture::start(|config| with_admin(config.route("steps: [filter: .on]"))).await;
    env.publish(vec![RawPublish::new("t/a", "{}"); 3]).await;
    let failing = "a step fails on each new message of all/out";
    views.show(&env.bridge, Type::StepFailing, failing).await;
    env.publish([RawPublish::new("t/a", r#"{"on": true}"#)])
        .await;
    views.end(&env.bridge, Type::StepFailing).await;
}

/// Every message is refused.
async fn refusing(views: &Views) {
    let (source, code) = (Mosquitto::start().await, Arc::new(AtomicU8::new(0x87)));
    let destination = answering(&code).await;
    let config = TestConfig::between(source.url(), destination.url());
    let config = config
        .route("delivery: outbox")
        .binding("deferred: { retry_interval: 1s }");
    let bridge = Bridge::start(&with_admin(config)).await;
    publish(source.port(), numbers("a", 5)).await;
    let refusing = "destination cloud refuses all messages of all/out: not_authorized (0x87)";
    views
        .show(&bridge, Type::DestinationRefusing, refusing)
        .await;
    views
        .show(&bridge, Type::MessagesDeferred, "not_authorized")
        .await;
    code.store(0, Ordering::SeqCst);
    views.end(&bridge, Type::DestinationRefusing).await;
    views.end(&bridge, Type::MessagesDeferred).await;
}

async fn stalled(views: &Views) {
    let (source, destination) = (Mosquitto::start().await, Withholding::start().await);
    let config = TestConfig::between(source.url(), destination.broker.url());
    let bridge = Bridge::start(&with_admin(config.cloud("answer_timeout: 10m"))).await;
    bridge.until_live("all/out", 1).await;
    publish(source.port(), numbers("a", 1)).await;
    views
        .show(
            &bridge,
            Type::DestinationStalled,
            "it is connected, but does not answer",
        )
        .await;
    destination.release().await;
    views.end(&bridge, Type::DestinationStalled).await;
}

/// A backlog may leave at two messages a second, and then five a second arrive.
async fn slow(views: &Views) {
    let mut env =
        Fixture::start(|config| with_admin(config).binding("catch_up: { rate: 2/s }")).await;
    env.destination.stop().await;
    env.publish(numbers("a", 500)).await;
    env.queued(500).await;
    // Only messages that have waited for five seconds are sent at that rate.
    wait_for("the backlog is old", TIMEOUT, async || {
        let age = env.metric("bridge_queue_oldest_age_seconds", &[]).await?;
        (age > 7).then_some(())
    })
    .await;
    env.destination.restart().await;
    views
        .show(&env.bridge, Type::CatchingUp, "sent at 2 per second")
        .await;
    let mut client = RawClient::connect(env.source.port(), "steady")
        .await
        .unwrap();
    let steady = async {
        let mut ticks = tokio::time::interval(Duration::from_millis(50));
        loop {
            ticks.tick().await;
            client.publish(RawPublish::new("a", "new")).await.unwrap();
        }
    };
    tokio::select! {
        () = views.show(&env.bridge, Type::QueueGrowing, "and its queue will be full in about") => {}
        () = steady => {}
    }
    views.end(&env.bridge, Type::QueueGrowing).await;
}

/// A device with a wrong clock has more alarms than the memory takes. A meter sends a false 0.
async fn steps(views: &Views) {
    let steps = r#"steps: [time: '0', split: 'range(1000) + .', alarm: { raise: 'true', for: 1h, key: '"\(.) \($topic)"' }]"#;
    let env = Fixture::start(|config| {
        with_admin(config)
            .route(steps)
            .top("limits: { memory: 64 MiB }")
    })
    .await;
    let topic = "t".repeat(900);
    env.publish((0..5).map(|n| RawPublish::new(&topic, (n * 1_000).to_string())))
        .await;
    views
        .show(&env.bridge, Type::WrongClock, "have a wrong clock")
        .await;
    views
        .show(
            &env.bridge,
            Type::StepMemoryFull,
            "have no memory for more state",
        )
        .await;

    let steps = "steps: [aggregate: { every: 1d, value: ., kind: counter }]";
    let env = Fixture::start(|config| with_admin(config).route(steps)).await;
    env.publish(["9001", "0", "9003"].map(|count| RawPublish::new("t/meter", count)))
        .await;
    views
        .show(&env.bridge, Type::CounterJumped, "is left out: “t/meter”")
        .await;
}

/// The machine has booted in 2001, and gets the right time later.
async fn own_clock(views: &Views) {
    let clock = ShiftedClock::showing(1_000_000_000);
    let steps = "steps: [transform: $received]";
    let builder = Fixture::builder(|config| with_admin(config).route(steps));
    let builder = builder.process(|process| clock.apply_to(process));
    let env = builder.between_persistent_brokers().await;
    env.publish(numbers("t/a", 1)).await;
    env.drained(1).await;
    views
        .show(&env.bridge, Type::ClockBehind, "is behind")
        .await;
    clock.jump(800_000_000);
    views.end(&env.bridge, Type::ClockBehind).await;
    views
        .show(&env.bridge, Type::ClockCorrected, "all/out has used it")
        .await;
}

/// The source withdraws the right to read, and does not say so.
async fn silent(views: &Views) {
    let source = Mosquitto::builder().acl("topic readwrite #").start().await;
    let every = |config| with_admin(config).route("expect_every: 2s");
    let builder = Fixture::builder(every);
    let env = builder.between(source, Mosquitto::start().await).await;
    let mut client = RawClient::connect(env.source.port(), "steady")
        .await
        .unwrap();
    let steady = async {
        let mut ticks = tokio::time::interval(Duration::from_millis(200));
        loop {
            ticks.tick().await;
            client.publish(RawPublish::new("a", "new")).await.unwrap();
        }
    };
    let withdraw = async {
        env.drained(1).await;
        env.source.reload("topic write #").await;
        views
            .show(
                &env.bridge,
                Type::RouteSilent,
                "no message arrives from source plant for all/out",
            )
            .await;
        let status = command(&env.bridge, &["status"]).await.unwrap();
        assert!(
            status.contains("last received") && !status.contains("nothing since the start"),
            "{status}"
        );
        env.source.reload("topic readwrite #").await;
        views.end(&env.bridge, Type::RouteSilent).await;
    };
    tokio::select! {
        () = withdraw => {}
        () = steady => {}
    }
}

async fn not_subscribed(views: &Views) {
    let answers = Arc::new(AtomicBool::new(false));
    let is_answering = Arc::clone(&answers);
    let source = ScriptedBroker::start(move |mut connection| {
        let answers = is_answering.load(Ordering::SeqCst);
        async move {
            if answers {
                return connection.behave(&Behaviour::new()).await;
            }
            connection.accept(&[]).await;
            connection.until_closed().await;
        }
    })
    .await;
    let destination = ScriptedBroker::accepting().await;
    let config = TestConfig::between(source.url(), destination.url());
    let patient = config.plant("answer_timeout: 10m").plant("keep_alive: 10m");
    let bridge = Bridge::builder(&with_admin(patient)).spawn();
    views
        .show(
            &bridge,
            Type::SourceNotSubscribed,
            "source plant has not granted",
        )
        .await;
    answers.store(true, Ordering::SeqCst);
    source.close_all();
    views.end(&bridge, Type::SourceNotSubscribed).await;
}

async fn overloaded(views: &Views) {
    let (source, app) = (Mosquitto::start().await, HttpApp::start().await);
    let url = format!("http://127.0.0.1:{}/", app.port());
    let config = with_admin(TestConfig::between(source.url(), url));
    let builder =
        BridgeBuilder::new(&|port| config.to_yaml(port).replace("client_id: bridge-cloud", ""));
    let bridge = builder.start().await;
    bridge.until_live("all/out", 1).await;
    app.answer(|_, _| "429 No\nretry-after: 5\n\nslow down".to_owned());
    publish(source.port(), numbers("a", 1)).await;
    views
        .show(
            &bridge,
            Type::DestinationOverloaded,
            "HTTP 429 Too Many Requests: slow down",
        )
        .await;
    app.answer(|_, _| "200 OK\n\n".to_owned());
    views.end(&bridge, Type::DestinationOverloaded).await;
}
