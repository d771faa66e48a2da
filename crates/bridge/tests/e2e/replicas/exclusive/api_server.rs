//! A pair whose lease is in a real API server of Kubernetes. `cargo xtask containers` runs these tests.

use bridge_testkit::{Installation, MessageCollector, Mosquitto, TestConfig, numbered};

use super::pair::{Destination, Pair};
use super::store::{Away, Store};
use super::{LEASE_TTL, killed_under_load, some_more};
use crate::fixture::{BRIDGE, Bridge, TIMEOUT, eventually, publish};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs Kubernetes"]
async fn i18_a_pair_loses_nothing_when_the_active_is_killed_or_the_api_server_is_away() {
    let store = killed_under_load(Store::kubernetes().await).await;

    let mut pair = Pair::start(store, Destination::OfEach).await;
    let active = pair.active().await;
    pair.store.take_away(Away::Gone).await;
    pair.until_logged(active, "lease_lost", 1).await;
    let all = some_more(&pair, 0).await;
    pair.store.bring_back(Away::Gone).await;
    pair.collector.until(all, TIMEOUT).await;
    assert_eq!(pair.collector.tally().missing(all), Vec::<u64>::new());
    pair.never_two_at_once();
    let log = pair.bridge(active).stderr();
    assert!(
        !log.contains("failed with error"),
        "the client logs each attempt:\n{log}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs Kubernetes"]
async fn a_pause_holds_whichever_replica_is_told_or_becomes_active() {
    // No replica gets a new Lease before this time has passed.
    let ttl = std::time::Duration::from_secs(20);
    super::a_pause_holds_for_the_pair(Store::kubernetes().await, ttl).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs Kubernetes"]
async fn a_pod_with_an_empty_data_folder_knows_the_subscriptions_by_the_lease() {
    let store = Store::kubernetes().await;
    let (source, destination) = (Mosquitto::start().await, Mosquitto::start().await);
    let collector = MessageCollector::start(destination.port(), "#").await;
    let pod = async |filter: &str| {
        let config = TestConfig::between(source.url(), destination.url())
            .topics(&[filter])
            .top(store.config(LEASE_TTL))
            .plant("session_mode: exclusive");
        let builder =
            Bridge::builder(&config).process(|it| it.env("KUBECONFIG", store.kubeconfig()));
        let bridge = builder.start().await;
        eventually("it has subscribed", || source.log().contains(filter)).await;
        bridge
    };
    let send = async |numbers: std::ops::Range<u64>| {
        publish(
            source.port(),
            numbers.map(|number| numbered("s/temp", number, 64)),
        )
        .await;
    };
    let mut old = pod("s/temp/+").await;
    send(0..1).await;
    collector.until(1, TIMEOUT).await;
    old.stop().await;
    send(1..100).await;

    let _new = pod("s/#").await;
    eventually("the old filter is unsubscribed", || {
        let log = source.log();
        log.contains("\ts/temp/+\n")
    })
    .await;
    send(100..200).await;
    collector.until(200, TIMEOUT).await;
    let tally = collector.tally();
    assert_eq!((tally.missing(200).len(), tally.duplicates()), (0, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs Kubernetes"]
async fn check_says_whether_the_lease_can_be_used() {
    let store = Store::kubernetes().await;
    for (more, is_usable) in [("", true), (", namespace: kube-system", false)] {
        let config = TestConfig::between("mqtt://127.0.0.1:1", "mqtt://127.0.0.1:2")
            .top(format!("lease: {{ store: kubernetes{more} }}"))
            .plant("session_mode: exclusive");
        let installation = Installation::new(&config);
        let mut check = tokio::process::Command::new(BRIDGE);
        check.args(["check", "--connect", "--json"]);
        check.arg(installation.config_path());
        let output = check.env("KUBECONFIG", store.kubeconfig()).output().await;
        let answer: serde_json::Value = serde_json::from_slice(&output.unwrap().stdout).unwrap();
        assert_eq!(answer["lease"]["usable"], is_usable, "{answer}");
    }
}
