//! A file without any further setting loses nothing that the bridge could have kept (I43).

use std::fmt::Display;
use std::time::Duration;

use bridge_testkit::{CutMode, Installation, Mosquitto, RawPublish, TestConfig};

use crate::fixture::{
    Bridge, Fixture, SHORT_DEFERRAL, TIMEOUT, assert_no_more, publish, run, subscriber,
};

fn at_most_once(topic: &str, payload: impl Display) -> RawPublish {
    RawPublish::new(topic, payload.to_string()).qos(0)
}

#[tokio::test]
async fn i43_a_refused_message_of_qos_0_is_a_dead_letter() {
    let builder = Fixture::builder(|config| config.binding(SHORT_DEFERRAL));
    let env = builder.start_denying().await;
    // The last message has an answer, so the broker has read all before the publisher leaves.
    let denied = (0..200).map(|n| at_most_once("denied/1", n));
    env.publish(denied.chain([RawPublish::new("good/1", "x")]))
        .await;
    env.until("each has its verdict", |ledger| {
        (ledger.delivered, ledger.dead_letters) == (1, 200)
    })
    .await;
}

#[tokio::test]
async fn i43_a_qos_in_the_file_wins() {
    for (field, with_qos) in [
        ("session: cloud", "session: cloud\n        qos: keep"),
        ("session: cloud", "session: cloud\n        qos: 0"),
        ("qos: 2", "qos: 0"),
    ] {
        let builder = Fixture::builder(|config| config).replace(field, with_qos);
        let env = builder.to(Mosquitto::builder()).await;
        let mut subscriber = env.subscriber().await;
        env.publish([at_most_once("t", "x")]).await;
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().qos, 0);
    }
}

#[tokio::test]
async fn i43_after_a_cut_the_newest_message_is_the_last_one_whatever_its_qos() {
    let builder = Fixture::builder(|config| config).with_uplink();
    let env = builder.ready_at("full").to(Mosquitto::builder()).await;
    let mut subscriber = env.subscriber().await;
    // The first answer tells the bridge that the line is fast.
    env.publish([RawPublish::new("door", "first")]).await;
    env.until("it is delivered", |ledger| ledger.delivered == 1)
        .await;
    env.uplink().stall_answers();
    env.publish([RawPublish::new("door", "open")]).await;
    env.publish([at_most_once("door", "closed")]).await;
    subscriber.collect(3, TIMEOUT).await.unwrap();
    env.uplink().cut(CutMode::Reset);
    env.uplink().resume();
    let repeated = subscriber.collect(2, TIMEOUT).await.unwrap();
    let texts: Vec<_> = repeated.iter().map(RawPublish::text).collect();
    assert_eq!(texts, ["open", "closed"]);
}

#[tokio::test]
async fn i43_a_loop_between_two_bridges_ends_by_itself() {
    // With a prefix, the topic is a new one in each round.
    for binding in ["retain: keep", "add_prefix: again/"] {
        let [east, west] = [Mosquitto::start().await, Mosquitto::start().await];
        let mut subscriber = subscriber(west.port()).await;
        let mut bridges = Vec::new();
        for (from, to) in [(&east, &west), (&west, &east)] {
            let config = TestConfig::between(from.url(), to.url()).binding(binding);
            bridges.push(Bridge::start(&config).await);
        }
        publish(east.port(), [RawPublish::new("t", "x")]).await;
        let reason = [("reason", "too_many_hops")];
        bridges[0]
            .until_metric("bridge_queue_dead_lettered_total", &reason, 1)
            .await;
        subscriber.recv(TIMEOUT).await.unwrap();
        bridges[1].stop().await;
        assert_no_more(west.port(), &mut subscriber).await;
    }
}

#[tokio::test]
async fn i43_bridges_with_the_same_names_in_a_chain_are_no_loop() {
    let brokers = [
        Mosquitto::start().await,
        Mosquitto::start().await,
        Mosquitto::start().await,
    ];
    let mut subscriber = subscriber(brokers[2].port()).await;
    let mut bridges = Vec::new();
    for [from, to] in brokers.array_windows() {
        bridges.push(Bridge::start(&TestConfig::between(from.url(), to.url())).await);
    }
    publish(brokers[0].port(), [RawPublish::new("t", "x")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "x");
}

#[tokio::test]
async fn i43_the_largest_message_follows_from_the_memory_budget() {
    let env = Fixture::to(Mosquitto::builder(), |config| {
        config.top("limits: { memory: 1 GiB }")
    })
    .await;
    let mut subscriber = env.subscriber().await;
    let payload = vec![b'x'; 20 << 20];
    env.publish([RawPublish::new("picture", payload.clone())])
        .await;
    let arrived = subscriber.recv(Duration::from_secs(60)).await.unwrap();
    assert!(arrived.payload == payload, "the payload differs");
}

#[tokio::test]
async fn i43_a_flood_of_failed_steps_neither_pushes_out_a_refusal_nor_holds_up_the_source() {
    let builder = Fixture::builder(|config| {
        config
            .top("limits: { disk: 16 MiB }")
            .route("steps: [{ filter: '(.temp | tonumber) > 80' }]")
            .binding(SHORT_DEFERRAL)
    });
    let env = builder.start_denying().await;
    let reading = |topic, size| {
        let padding = "x".repeat(size);
        RawPublish::new(topic, format!(r#"{{"temp": 90, "note": "{padding}"}}"#))
    };
    let picture = || RawPublish::new("good/camera", vec![0xff; 50_000]);
    env.publish((0..300).map(|_| picture())).await;
    env.until("the dead letters are full", |it| it.dropped > 0)
        .await;
    env.publish((0..20).map(|_| reading("denied/1", 10_000)))
        .await;
    env.publish((0..50).map(|_| picture())).await;
    env.publish([reading("good/1", 0)]).await;
    env.until("all have ended", |it| {
        it.delivered == 1 && it.dead_letters + it.dropped == 370
    })
    .await;
    let list = env.json("dead-letters list --reason not_authorized").await;
    assert_eq!(list["dead_letters"].as_array().unwrap().len(), 20);
    env.until_status("has no room for more dead letters").await;
}

#[tokio::test]
async fn i43_the_backlog_of_an_earlier_filter_is_kept_until_the_route_takes_it_again() {
    let mut env = Fixture::start(|config| {
        config
            .topics(&["new/#", "old/#"])
            .route("steps: [{ transform: '. + 100' }]")
    })
    .await;
    let mut subscriber = env.subscriber().await;
    env.stop().await;
    env.publish((0..5).map(|n| RawPublish::new("old/1", n.to_string())))
        .await;
    env.replace("old/#", "other/#");
    env.start_again().await;
    env.until("they are kept", |it| it.dead_letters == 5).await;

    env.stop().await;
    env.replace("other/#", "old/#");
    env.start_again().await;
    env.run("dead-letters redrive --reason unrouted --yes")
        .await;
    let arrived = subscriber.collect(5, TIMEOUT).await.unwrap();
    let texts: Vec<_> = arrived.iter().map(RawPublish::text).collect();
    assert_eq!(texts, ["100", "101", "102", "103", "104"]);
}

#[tokio::test]
async fn i43_a_data_folder_in_memory_has_to_be_accepted_by_name() {
    let config = TestConfig::between("mqtt://127.0.0.1:1", "mqtt://127.0.0.1:2");
    let installation = Installation::new(&config);
    let _volume = installation.mount_volume(16).await;
    let file = installation.config_path();
    let check = async || run(&["check", file.to_str().unwrap()], &[], b"").await;
    let refused = check().await;
    assert_eq!(refused.code, 1);
    assert!(refused.out.contains("is in memory"), "{}", refused.out);
    installation.reconfigure(&config.top("allow_temporary_data_dir: true"));
    let accepted = check().await;
    assert_eq!(accepted.code, 0, "{}", accepted.out);
    assert_eq!(accepted.out.lines().count(), 1, "{}", accepted.out);
}

#[tokio::test]
async fn i34_with_a_data_folder_in_memory_both_budgets_together_fit_into_the_memory() {
    let config = TestConfig::between("mqtt://127.0.0.1:1", "mqtt://127.0.0.1:2")
        .top("allow_temporary_data_dir: true");
    let installation = Installation::new(&config);
    let info = std::fs::read_to_string("/proc/meminfo").unwrap();
    let total = info.lines().find_map(|it| it.strip_prefix("MemTotal:"));
    let kib: u64 = total.unwrap().replace("kB", "").trim().parse().unwrap();
    // The volume is twice as large as the memory. It takes none while it is empty.
    let _volume = installation.mount_volume(kib / 512).await;
    let file = installation.config_path();
    let budgets = async || {
        let checked = run(&["check", "--json", file.to_str().unwrap()], &[], b"").await;
        let budgets = checked.json()["budgets"].clone();
        ["memory_bytes", "disk_bytes"].map(|name| budgets[name].as_u64().unwrap())
    };
    let [memory, disk] = budgets().await;
    assert!(memory + disk < kib * 1_024, "{memory} + {disk}");

    installation.edit(|yaml| format!("limits: {{ disk: {kib} KiB }}\n{yaml}"));
    assert_eq!(budgets().await, [memory, kib * 1_024], "a declared limit");
}

/// On Linux, a listener on all addresses also answers at 127.0.0.2.
#[cfg(feature = "http")]
#[tokio::test]
async fn i43_a_bridge_with_data_starts_with_its_exposed_listeners_closed() {
    use tokio::net::TcpStream;

    let ports = [(); 2].map(|()| bridge_testkit::PortLease::take());
    let [admin, source] = ports.each_ref().map(bridge_testkit::PortLease::port);
    let mut env = Fixture::start(|config| {
        let token = crate::fixture::TOKEN;
        config.top(format!(
            "admin: {{ listen: '0.0.0.0:{admin}', token: {token}, allow_plaintext_credentials: true }}"
        ))
    })
    .await;
    env.stop().await;
    let hooks =
        format!("sessions:\n  hooks: {{ url: 'http://0.0.0.0:{source}', allow_anonymous: true }}");
    env.replace("sessions:", &hooks);
    let route = "routes:\n  in: { from: { session: hooks, topics: ['#'] }, bindings: { out: { session: cloud } } }";
    env.replace("routes:", route);
    let answers = async |host: &str, port| TcpStream::connect((host, port)).await.is_ok();
    for is_accepted in [true, false] {
        env.start_again().await;
        for port in [admin, source] {
            let is_open = async || answers("127.0.0.1", port).await.then_some(());
            bridge_testkit::wait_for("it listens", TIMEOUT, is_open).await;
            assert_eq!(answers("127.0.0.2", port).await, is_accepted);
        }
        if is_accepted {
            env.stop().await;
            env.replace(", allow_plaintext_credentials: true", "");
            env.replace(", allow_anonymous: true", "");
        }
    }
    let mut subscriber = env.subscriber().await;
    env.publish([RawPublish::new("t", "x")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "x");
    env.until_logged("choice_missing", 1).await;
}

#[tokio::test]
async fn i43_an_old_message_does_not_return_behind_a_newer_one_after_a_restart() {
    let [east, west] = [Mosquitto::start().await, Mosquitto::start().await];
    let mut there = Bridge::start(&TestConfig::between(east.url(), west.url())).await;
    let back = Bridge::builder(&TestConfig::between(west.url(), east.url()));
    let mut back = back.replace("bridge-", "back-").start().await;
    let mut subscriber = subscriber(west.port()).await;
    back.stop().await;
    for state in ["open", "closed"] {
        there.restart().await;
        publish(east.port(), [RawPublish::new("door", state)]).await;
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), state);
    }
    back.start_again().await;
    there
        .until("both have returned", |it| it.dead_letters == 2)
        .await;
    back.stop().await;
    assert_no_more(west.port(), &mut subscriber).await;
}
