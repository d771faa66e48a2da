//! An upgrade from the program of the previous release, between brokers that keep its sessions.

use std::collections::BTreeMap;
use std::ops::Range;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use bridge_testkit::{
    BindingLedger, CutMode, Mosquitto, Postgres, Proxy, RawClient, RawPublish, previous_release,
    wait_for,
};

use super::windows::{AFTER, BEFORE, METERS, assert_results, install, readings, start};
use crate::fixture::{
    BRIDGE, BridgeBuilder, TIMEOUT, assert_says, eventually, publish, subscriber, take_down, values,
};

const MORE_ROUTES: &str = "  orders:
    from: { session: plant, topics: [orders], qos: 2 }
    bindings: { out: { session: cloud } }
  devices:
    direction: both
    from: { session: plant, topics: ['devices/#'] }
    bindings: { out: { session: cloud } }
";

fn orders(numbers: Range<u32>) -> impl Iterator<Item = RawPublish> {
    numbers.map(|number| RawPublish::new("orders", number.to_string()).qos(2))
}

fn device(name: &str, state: &'static str) -> [RawPublish; 1] {
    [RawPublish::new(format!("devices/{name}"), state).retained()]
}

/// An installation with all routes. It runs the program to which the returned link points.
fn installation(urls: [String; 2], database: Option<&Postgres>) -> (BridgeBuilder, PathBuf) {
    let mut builder = install(urls, database);
    if database.is_some() {
        builder = builder.replace(
            "client_id: cloud",
            "client_id: cloud, session_mode: exclusive",
        );
    }
    builder
        .installation
        .edit(|text| text.to_owned() + MORE_ROUTES);
    let link = builder.installation.config_path().with_file_name("program");
    let process = builder.installation.bridge(&link);
    (builder.launched_by(&|_| process.clone()), link)
}

/// Replaces the program, as a package manager does.
fn point(link: &Path, program: impl AsRef<Path>) {
    if link.is_symlink() {
        std::fs::remove_file(link).unwrap();
    }
    symlink(program, link).unwrap();
}

async fn until_both_have(brokers: [&Mosquitto; 2], state: &str) {
    let expected: BTreeMap<_, _> = ["devices/a", "devices/b"]
        .map(|topic| (topic.to_owned(), state.to_owned()))
        .into();
    for broker in brokers {
        let has_them = async || (values(broker.port()).await == expected).then_some(());
        wait_for("the retained messages have crossed", TIMEOUT, has_them).await;
    }
}

/// Receives until `count` different messages of the one-way routes have arrived. Returns the first copy of
/// each, and the repeats.
async fn arrivals(client: &mut RawClient, count: usize) -> [Vec<RawPublish>; 2] {
    let (mut first, mut repeats) = (Vec::<RawPublish>::new(), Vec::new());
    while first.len() < count {
        let next = client.recv(TIMEOUT).await;
        let next = next.unwrap_or_else(|error| panic!("{error:?} after {first:#?}"));
        let is_same = |it: &RawPublish| (&it.topic, &it.payload) == (&next.topic, &next.payload);
        if first.iter().any(is_same) {
            repeats.push(next);
        } else if !next.topic.starts_with("devices/") {
            first.push(next);
        }
    }
    [first, repeats]
}

fn order_numbers(messages: &[RawPublish]) -> Vec<u32> {
    let orders = messages.iter().filter(|it| it.topic == "orders");
    let number = |it: &RawPublish| str::from_utf8(&it.payload).unwrap().parse().unwrap();
    orders.map(number).collect()
}

/// How many different messages the one-way routes deliver, with this number of orders.
fn expected(orders: usize) -> usize {
    readings(BEFORE.start..AFTER.end).count() + 2 * METERS.len() + orders
}

/// The previous release is killed with a backlog, open time windows, a two-way route, and QoS 2 exchanges
/// that are unfinished at both brokers.
async fn upgrade(database: Option<&Postgres>) {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let lines = [
        Proxy::start(plant.port()).await,
        Proxy::start(cloud.port()).await,
    ];
    let [to_plant, to_cloud] = &lines;
    let mut receiver = subscriber(cloud.port()).await;
    let (builder, link) = installation(lines.each_ref().map(Proxy::url), database);
    point(&link, previous_release());
    let mut bridge = start(builder).await;
    publish(plant.port(), device("a", "old")).await;
    publish(cloud.port(), device("b", "old")).await;
    until_both_have([&plant, &cloud], "old").await;

    // The cloud has these orders, and waits for their PUBREL. New messages must not get their packet ids.
    to_cloud.stall_answers();
    publish(plant.port(), orders(0..5)).await;
    let has_them = || cloud.log().matches("Sending PUBREC to cloud").count() == 5;
    eventually("the cloud has answered", has_them).await;
    to_cloud.stall();
    publish(plant.port(), readings(BEFORE).chain(device("a", "new"))).await;
    // Some are in flight on the stalled line, so the ledger does not balance.
    let until_queued = async |(route, binding), count: usize| {
        wait_for("all wait", TIMEOUT, async || {
            let ledger = BindingLedger::of(&bridge.metrics().await, route, binding);
            (ledger.queued == count as u64).then_some(())
        })
        .await;
    };
    until_queued(("all", "raw"), readings(BEFORE).count()).await;
    until_queued(("all", "sums"), METERS.len()).await;
    until_queued(("devices", "out"), 1).await;
    // The plant never gets the PUBREC of these.
    to_plant.stall_clients();
    publish(plant.port(), orders(5..10)).await;
    until_queued(("orders", "out"), 10).await;
    bridge.kill().await;
    for line in &lines {
        line.cut(CutMode::Reset);
        line.resume();
    }
    publish(cloud.port(), device("b", "new")).await;

    point(&link, BRIDGE);
    bridge.start_again().await;
    publish(plant.port(), readings(AFTER).chain(orders(10..30))).await;
    let [arrived, repeats] = arrivals(&mut receiver, expected(30)).await;
    assert_results(&arrived);
    assert_eq!(order_numbers(&arrived), (0..30).collect::<Vec<_>>());
    let doubled = order_numbers(&repeats);
    assert!(doubled.is_empty(), "{doubled:?}");
    until_both_have([&plant, &cloud], "new").await;
    bridge.stop().await;

    point(&link, previous_release());
    bridge.relaunch();
    if database.is_some() {
        // It waits for tables that it can use, and connects no source meanwhile.
        bridge
            .until_logged("and this program knows version", 1)
            .await;
        bridge.stop().await;
    } else {
        assert_eq!(bridge.wait().await.code(), Some(1), "{}", bridge.output());
        assert_says(&bridge.stderr(), &["but this version supports only"]);
    }

    // The refusal has left the data as it was.
    point(&link, BRIDGE);
    bridge.start_again().await;
    publish(plant.port(), orders(30..31)).await;
    let [arrived, _] = arrivals(&mut receiver, 1).await;
    assert_eq!(order_numbers(&arrived), [30]);
}

#[tokio::test]
#[ignore = "long suite: it needs the program of the previous release"]
async fn a_data_folder_in_use_is_upgraded_without_loss_and_then_refused_by_the_previous_release() {
    upgrade(None).await;
}

#[tokio::test]
#[ignore = "long suite: it needs the program of the previous release"]
async fn a_database_in_use_is_upgraded_without_loss_and_then_refused_by_the_previous_release() {
    upgrade(Some(&Postgres::start().await)).await;
}

#[tokio::test]
#[ignore = "long suite: it needs the program of the previous release"]
async fn a_pair_is_upgraded_from_the_previous_release_one_replica_after_the_other() {
    let (plant, cloud, database) =
        tokio::join!(Mosquitto::start(), Mosquitto::start(), Postgres::start());
    let mut uplink = Proxy::start(cloud.port()).await;
    let mut receiver = subscriber(cloud.port()).await;
    let (builder, link) = installation([plant.url(), uplink.url()], Some(&database));
    point(&link, previous_release());
    let mut old = start(builder).await;
    let (builder, link) = installation([plant.url(), uplink.url()], Some(&database));
    point(&link, BRIDGE);
    let builder = builder.replace("instance_id: edge", "instance_id: second");
    let _new = builder.start().await;

    // The old replica goes on beside the new one, and leaves it a backlog.
    take_down(&mut uplink).await;
    publish(plant.port(), readings(BEFORE).chain(orders(0..10))).await;
    let is_queued = |ledger: &BindingLedger| ledger.queued == 10;
    old.until_at(("orders", "out"), "all wait", is_queued).await;
    old.stop().await;
    uplink.accept().await;

    publish(plant.port(), readings(AFTER).chain(orders(10..20))).await;
    let [arrived, repeats] = arrivals(&mut receiver, expected(20)).await;
    assert_results(&arrived);
    assert_eq!(order_numbers(&arrived), (0..20).collect::<Vec<_>>());
    assert!(repeats.is_empty(), "{repeats:?}");
}
