//! Retained messages that both sides write, and values of QoS 0 on a dead line.

use std::fs;
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, CutMode, Installation, Mosquitto, Proxy, RawPublish, TestConfig, wait_for,
    wait_until,
};

use super::{
    BOTH, CLOUD, FORWARD, PLANT, PREFIXED, Site, expect_each_message_once, numbers, sorted,
};
use crate::fixture::{BRIDGE, TIMEOUT, publish, said, subscriber, values_below};

const TOPICS: usize = 20;

fn ordered(routes: &str, by: &str) -> String {
    routes.replace("both,", &format!("both, ordered_by: {by},"))
}

/// A retained message for each of the topics that begin with `prefix`.
fn values(prefix: &str, payload: &str) -> Vec<RawPublish> {
    let value = |n| RawPublish::new(format!("{prefix}{n}"), payload.to_owned()).retained();
    (0..TOPICS).map(value).collect()
}

fn all(name: &str, payload: &str) -> Vec<String> {
    sorted((0..TOPICS).map(|n| format!("{name}{n}={payload}")))
}

impl Site {
    async fn write(&self, side: usize, name: &str, payload: &str) {
        let prefix = format!("{}{name}", self.prefixes[side]);
        self.publish(side, values(&prefix, payload)).await;
    }

    /// The values that both brokers have when everything has crossed.
    async fn equal_values(&mut self) -> Vec<String> {
        self.seen_after_markers(&[CLOUD, PLANT, CLOUD, PLANT]).await;
        let at = |side: usize| values_below(self.brokers[side].port(), self.prefixes[side]);
        let (plant, cloud) = tokio::join!(at(PLANT), at(CLOUD));
        assert_eq!(plant, cloud, "{}", self.bridge.output());
        plant
    }

    async fn reload(&self, routes: &str) {
        let replaced = || {
            self.bridge
                .stderr()
                .matches("leftover_subscription_ended")
                .count()
        };
        let before = replaced();
        self.set_routes(routes);
        self.bridge.sighup();
        wait_until("the subscription is replaced", TIMEOUT, || {
            replaced() > before
        })
        .await;
    }
}

#[tokio::test]
async fn ordered_brokers_end_equal_after_the_first_start_and_after_an_outage() {
    let always = BOTH.replace("#]", "#], qos: 0, retained_replays: always");
    for (session, routes, prefix) in [
        ("", ordered(PREFIXED, "cloud"), "p/7/a"),
        ("", ordered(BOTH, "plant"), "xyz/a"),
        (
            "",
            ordered(&BOTH.replace("#]", "#, +/a1], qos: 2"), "cloud"),
            "xyz/a",
        ),
        ("", ordered(&always, "cloud"), "xyz/a"),
        ("session_mode: ephemeral", ordered(BOTH, "cloud"), "xyz/a"),
    ] {
        println!("{session} {routes}");
        let at_plant = values("xyz/a", "plant").into_iter().map(|it| (PLANT, it));
        let at_cloud = values(prefix, "cloud").into_iter().map(|it| (CLOUD, it));
        let mut site = Site::with_retained(session, &routes, at_plant.chain(at_cloud)).await;
        assert_eq!(site.equal_values().await.len(), TOPICS);
        site.cut().await;
        for (name, plant, cloud) in [
            ("a", "1", "2"),
            ("b", "1", "2"),
            ("c", "", "2"),
            ("d", "1", ""),
        ] {
            site.write(PLANT, name, plant).await;
            site.write(CLOUD, name, cloud).await;
        }
        site.repair().await;
        assert_eq!(site.equal_values().await.len(), 3 * TOPICS);
    }
}

/// The book lists this under "Known failures". When it is corrected, both brokers have `new`.
#[tokio::test]
async fn known_failure_a_restore_replaces_a_newer_value_of_the_destination() {
    let mut site = Site::start("session_mode: ephemeral", BOTH).await;
    site.write(PLANT, "a", "old").await;
    assert_eq!(site.equal_values().await.len(), TOPICS);
    let config = site.installation.config_path();
    let order = |order: &str| format!("bindings {order} xyz/out --config {}", config.display());
    // After a failed attempt to connect, the cloud may have restarted without its values.
    site.cut().await;
    wait_until("an attempt fails", TIMEOUT, || {
        site.bridge.stderr().contains("session_connect_failed")
    })
    .await;
    // The pause stands for the time that the restored values need to reach the cloud.
    said(&site.installation, &order("pause")).await;
    site.line.accept().await;
    site.until_queued(("xyz", "out"), TOPICS as u64).await;
    site.write(CLOUD, "a", "new").await;
    said(&site.installation, &order("resume")).await;
    site.seen().await;
    let at = |side: usize| values_below(site.brokers[side].port(), site.prefixes[side]);
    assert_eq!(at(PLANT).await, all("a", "new"));
    assert_eq!(at(CLOUD).await, all("a", "old"));
}

/// The book lists this under "Known failures". When it is corrected, the plant keeps `new`.
#[tokio::test]
async fn known_failure_an_old_retained_message_comes_back_after_a_route_was_retired() {
    let mut site = Site::start("protocol: 5", BOTH).await;
    site.write(PLANT, "a", "old").await;
    assert_eq!(site.equal_values().await.len(), TOPICS);
    site.reload(&BOTH.replace("both,", "both, retired: true,"))
        .await;
    wait_until("both sources are drained", TIMEOUT, || {
        site.bridge.stderr().matches("source_drained").count() >= 2
    })
    .await;
    // The pause stands for the time that the new messages need to reach the cloud.
    let config = site.installation.config_path();
    let pause = format!("bindings pause xyz/out --config {}", config.display());
    said(&site.installation, &pause).await;
    site.write(PLANT, "a", "new").await;
    site.set_routes(BOTH);
    site.bridge.sighup();
    wait_for("the plant has the old messages", TIMEOUT, async || {
        let retained = values_below(site.brokers[PLANT].port(), site.prefixes[PLANT]).await;
        (retained == all("a", "old")).then_some(())
    })
    .await;
}

/// The fetch at the empty hub ends after the bridge has begun to publish there.
#[tokio::test]
#[ignore = "long suite: it publishes at a fixed rate for seconds"]
async fn i08_no_value_comes_back_from_a_distant_hub_that_was_empty_at_first() {
    let (plant, hub) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let line = Proxy::start(hub.port()).await;
    line.delay(Duration::from_millis(350));
    let config = TestConfig::between(plant.url(), line.url()).route("direction: both");
    let installation = Installation::new(&config.topics(&["t/#"]));
    let mut watcher = subscriber(plant.port()).await;
    let mut pace = tokio::time::interval(Duration::from_millis(100));
    let writing = async {
        for number in 0..60 {
            pace.tick().await;
            let value = RawPublish::new(format!("t/{}", number % 20), number.to_string());
            publish(plant.port(), [value.retained()]).await;
        }
    };
    let (_bridge, ()) = tokio::join!(installation.bridge(BRIDGE).start(), writing);
    publish(hub.port(), [RawPublish::new("t/marker", "end")]).await;
    let seen = watcher.collect(61, TIMEOUT).await.unwrap();
    let expected = (0..60).map(|it| it.to_string()).chain(["end".to_owned()]);
    assert_eq!(
        seen.iter().map(RawPublish::text).collect::<Vec<_>>(),
        expected.collect::<Vec<_>>()
    );
}

#[tokio::test]
#[ignore = "long suite: it publishes at a fixed rate for seconds"]
async fn i08_a_restore_waits_for_the_newer_values_in_a_backlog() {
    let (mut plant, hub) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut line = Proxy::start(hub.port()).await;
    let config = TestConfig::between(plant.url(), line.url()).route("direction: both");
    let installation = Installation::new(&config.topics(&["t/#"]));
    let _bridge = installation.bridge(BRIDGE).start().await;
    let mut at_hub = subscriber(hub.port()).await;
    publish(plant.port(), values("t/", "old")).await;
    at_hub.collect(TOPICS, TIMEOUT).await.unwrap();
    line.refuse().await;
    line.cut(CutMode::Reset);
    line.delay(Duration::from_millis(100));
    let subscriptions = |plant: &Mosquitto| plant.log().matches("SUBACK to bridge").count();
    let before = subscriptions(&plant);
    plant.restart().await;
    wait_until("the bridge has subscribed again", TIMEOUT, || {
        subscriptions(&plant) > before
    })
    .await;
    let mut pace = tokio::time::interval(Duration::from_millis(100));
    for round in 0..40 {
        pace.tick().await;
        let count = if round < 25 { 1 } else { 60 };
        let others = (0..count).map(|_| RawPublish::new("t/other", "x"));
        publish(plant.port(), others).await;
    }
    publish(plant.port(), values("t/", "new")).await;
    let mut watcher = subscriber(plant.port()).await;
    watcher.collect(TOPICS, TIMEOUT).await.unwrap();
    line.accept().await;
    let restored = watcher.collect(TOPICS, TIMEOUT).await.unwrap();
    assert!(restored.iter().all(|it| it.text() == "new"), "{restored:?}");
}

#[tokio::test]
async fn a_conflict_is_resolved_after_a_kill_and_other_messages_still_appear_once() {
    let mut site = Site::start("", &ordered(BOTH, "cloud")).await;
    site.write(PLANT, "own", "1").await;
    assert_eq!(site.seen().await, [all("own", "1"), all("own", "1")]);
    // The values of the cloud replace those of the plant, which are still on their way up.
    site.line.delay(Duration::from_millis(50));
    site.cut().await;
    site.publish(PLANT, (0..900).map(|n| site.message(PLANT, "backlog", n)))
        .await;
    site.write(PLANT, "a", "plant").await;
    site.write(CLOUD, "a", "cloud").await;
    let acknowledged = |site: &Site| {
        site.brokers[CLOUD]
            .log()
            .matches("PUBACK from bridge")
            .count()
    };
    let before = acknowledged(&site);
    site.repair().await;
    wait_until("the cloud has forgotten its messages", TIMEOUT, || {
        acknowledged(&site) > before + 2 * TOPICS
    })
    .await;
    site.bridge.kill().await;
    site.line.delay(Duration::ZERO);
    site.start_again().await;
    assert_eq!(
        site.equal_values().await,
        [all("a", "plant"), all("own", "1")].concat()
    );

    site.write(PLANT, "own", "2").await;
    site.publish(
        PLANT,
        (0..9).map(|n| site.message(PLANT, "a1", n).qos(n % 3)),
    )
    .await;
    let once = sorted(numbers("a1", 9).chain(all("own", "2")));
    assert_eq!(site.seen().await, [once.clone(), once]);
}

#[tokio::test]
async fn two_plants_and_their_hub_end_equal_when_all_write_at_once() {
    let mut site = Site::start("", &ordered(PREFIXED, "cloud")).await;
    let second = Mosquitto::builder().stock().start().await;
    let yaml = fs::read_to_string(site.installation.config_path()).unwrap();
    let rest = yaml[yaml.find("sessions:").unwrap()..]
        .replace(&site.brokers[PLANT].url(), &second.url())
        .replacen("client_id: bridge", "client_id: second, protocol: 3.1.1", 1)
        .replace("client_id: bridge", "client_id: second");
    let installation = Installation::with(|port| {
        format!(
            "bridge: {{ id: second }}\ndata_dir: data\nmonitor: {{ listen: \"127.0.0.1:{port}\" }}\n{rest}"
        )
    });
    let _bridge = installation.bridge(BRIDGE).start().await;
    let mut at_second = crate::fixture::subscriber(second.port()).await;
    site.line.delay(Duration::from_millis(20));
    for [one, hub, two] in [["1", "2", "3"], ["", "1", "1"], ["4", "5", "6"]] {
        tokio::join!(
            site.write(PLANT, "a", one),
            site.write(CLOUD, "a", hub),
            publish(second.port(), values("xyz/a", two)),
        );
    }
    publish(second.port(), [RawPublish::new("xyz/up", "")]).await;
    while site.subscribers[PLANT].recv(TIMEOUT).await.unwrap().topic != "xyz/up" {}
    let expected = site.equal_values().await;
    let marker = format!("marker {}", site.markers);
    while at_second.recv(TIMEOUT).await.unwrap().text() != marker {}
    assert_eq!(expected.len(), TOPICS);
    assert_eq!(values_below(second.port(), "xyz/").await, expected);
    assert_eq!(site.seen().await, [[""; 0]; 2], "nothing goes round");
}

#[tokio::test]
async fn ordered_by_can_be_added_and_removed_and_check_says_when_it_is_missing() {
    for by_reload in [true, false] {
        let mut site = Site::start("", BOTH).await;
        for (routes, is_ordered) in [(&*ordered(BOTH, "cloud"), true), (BOTH, false)] {
            site.cut().await;
            site.write(PLANT, "a", &format!("plant {is_ordered}")).await;
            site.write(CLOUD, "a", &format!("cloud {is_ordered}")).await;
            site.repair().await;
            site.seen().await;
            if by_reload {
                site.reload(routes).await;
            } else {
                site.stop().await;
                site.set_routes(routes);
                site.start_again().await;
            }
            // The values are fetched after the subscription is replaced, so markers can pass them.
            wait_for("the fetched values have crossed", TIMEOUT, async || {
                let at = |side: usize| values_below(site.brokers[side].port(), site.prefixes[side]);
                (at(PLANT).await == at(CLOUD).await).then_some(())
            })
            .await;
            assert_eq!(site.equal_values().await.len(), TOPICS);
            let command = format!("check {}", site.installation.config_path().display());
            let checked = said(&site.installation, &command).await;
            assert_eq!(
                checked.contains("only one side may write"),
                !is_ordered,
                "{checked}"
            );
        }
        expect_each_message_once(&mut site, "No Local is back").await;
    }
}

#[tokio::test]
async fn a_plant_that_has_lost_its_values_gets_its_own_ones_back_from_the_hub() {
    let mut site = Site::start("", &ordered(BOTH, "cloud")).await;
    site.write(PLANT, "a", "1").await;
    site.seen().await;
    site.brokers[PLANT].restart().await;
    wait_for("the values are restored", TIMEOUT, async || {
        (values_below(site.brokers[PLANT].port(), "xyz/").await == all("a", "1")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn i08_a_retained_qos_0_message_lost_on_a_dead_connection_is_sent_again() {
    let always = BOTH.replace("#]", "#], qos: 0, retained_replays: always");
    for protocol in ["protocol: 5", "protocol: 3.1.1, bridge_bit: true"] {
        for (routes, restarts) in [(FORWARD, false), (&always, false), (&always, true)] {
            let mut site = Site::start(protocol, routes).await;
            site.write(PLANT, "a", "old").await;
            site.write(PLANT, "b", "old").await;
            site.seen_after_markers(&[PLANT, PLANT]).await;
            site.line.refuse().await;
            site.line.stall();
            let newer = [values("xyz/a", "new"), values("xyz/b", "")].concat();
            site.publish(PLANT, newer.into_iter().map(|it| it.qos(0)))
                .await;
            wait_for("the bridge has the values", TIMEOUT, async || {
                let ledger = BindingLedger::of(&site.bridge.metrics().await, "xyz", "out");
                (ledger.received >= 4 * TOPICS as u64 + 2).then_some(())
            })
            .await;
            site.line.cut(CutMode::Reset);
            if restarts {
                site.stop().await;
            }
            let log = || site.brokers[CLOUD].log();
            let is_closed =
                || log().contains("Client bridge closed") || log().contains("Client bridge disc");
            wait_until("the line is cut", TIMEOUT, is_closed).await;
            site.line.resume();
            site.line.accept().await;
            if restarts {
                site.start_again().await;
            }
            site.seen_after_markers(&[PLANT]).await;
            let values = if routes == FORWARD {
                values_below(site.brokers[CLOUD].port(), "xyz/").await
            } else {
                site.equal_values().await
            };
            assert_eq!(values, all("a", "new"), "{protocol}, {routes}, {restarts}");
        }
    }
}
