//! The recipe for a fleet of gateways.

use std::time::{Duration, Instant};

use bridge_system_tests::recipe::{
    CLOUD, PLANT, Recipe, TIMEOUT, block, blocks, next, publish, read, subscriber,
};
use bridge_testkit::{CutMode, Mosquitto, Postgres, Proxy, RawClient, RawPublish, wait_for};
use serde_json::Value;

use crate::PROGRAM;

const PAGE: &str = "docs/src/fleet.md";
/// The centre has this long to show a change.
const LIMIT: Duration = Duration::from_secs(60);

/// Waits until the dashboard lists `count` gateways, and only these with a problem.
async fn until_shown(database: &Postgres, count: usize, problems: &[&str]) {
    let dashboard: Value = serde_json::from_str(&read("config/grafana/fleet.json")).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let queries: Vec<_> = panels
        .map(|it| it["targets"][0]["rawSql"].as_str().unwrap())
        .collect();
    let began = Instant::now();
    let rows = wait_for(
        &format!("the centre shows {problems:?}"),
        LIMIT,
        async || {
            let table = database.sql(queries.last().unwrap()).await;
            let shown = table.lines().take_while(|row| !row.contains("|ok|"));
            let is_right = shown.clone().count() == problems.len()
                && shown
                    .zip(problems)
                    .all(|(row, start)| row.starts_with(start));
            (is_right && table.lines().count() == count).then_some(table)
        },
    )
    .await;
    println!("after {:.1?}:\n{rows}", began.elapsed());
    wait_for(
        "the first four panels count all gateways",
        LIMIT,
        async || {
            let mut counted = 0;
            for (panel, query) in queries.iter().enumerate() {
                let answer = database.sql(query).await;
                counted += if panel < 4 {
                    answer.parse().unwrap()
                } else {
                    0
                };
            }
            (counted == count).then_some(())
        },
    )
    .await;
}

/// Cuts the line of one gateway, fills the queue of another, and kills a third. `edit` changes both files.
async fn the_centre_shows_three_faults_and_their_ends(count: usize, edit: fn(String) -> String) {
    let (hub, mut database) = tokio::join!(Mosquitto::start(), Postgres::start());
    database.require_no_password().await;
    database
        .sql(&format!("SET ROLE bridge; {}", block(PAGE, "sql")))
        .await;
    let text = edit(read("config/fleet-centre.yaml")).replace(":5432/fleet", ":5432/bridge");
    let ports = [(CLOUD, hub.port()), ("localhost:5432", database.port())];
    let centre = Recipe::of_text(PROGRAM, text, &ports).await;
    let (mut line, mut gateways) = (Proxy::start(hub.port()).await, Vec::new());
    for number in 0..count {
        let plant = Mosquitto::start().await;
        let text = edit(read("config/fleet-gateway.yaml"))
            .replace("${GATEWAY}", &format!("gateway-{number}"))
            .replace(
                "{topic}\" }",
                "{topic}\", queue: { max_entries: 5 }, dead_letters: { max_entries: 5 } }",
            );
        let uplink = if number == 0 { line.port() } else { hub.port() };
        let gateway =
            Recipe::of_text(PROGRAM, text, &[(PLANT, plant.port()), (CLOUD, uplink)]).await;
        gateways.push((gateway, plant));
    }
    until_shown(&database, count, &[]).await;

    line.stall();
    let (full, plant) = &gateways[1];
    full.command("bindings pause telemetry/centre").await;
    publish(plant, &[("sensors/boiler", "21"); 10]).await;
    gateways[2].0.bridge.kill().await;
    let problems = [
        "gateway-0|silent|",
        "gateway-1|critical|",
        "gateway-2|silent|",
    ];
    until_shown(&database, count, &problems).await;

    line.cut(CutMode::Reset);
    line.resume();
    line.accept().await;
    gateways[1]
        .0
        .command("bindings resume telemetry/centre")
        .await;
    gateways[2].0.bridge.relaunch();
    until_shown(&database, count, &[]).await;
    gateways[1].0.settled("telemetry", "centre", 10, 0).await;

    // A gateway is removed.
    let mut client = RawClient::connect(hub.port(), "operator").await.unwrap();
    let clear = RawPublish {
        retain: true,
        ..RawPublish::new("fleet/gone/status", "")
    };
    client.publish_all([clear], 1).await.expect_all_accepted();
    centre.finds("fleet/gone/status", &["dropped"]).await;
    let dead = centre.command("dead-letters list").await;
    assert!(!dead.contains("fleet/gone"), "{dead}");
}

#[tokio::test]
async fn the_centre_shows_a_cut_a_full_and_a_killed_gateway_and_their_recovery() {
    let quick = |text: String| {
        text.replace("interval: 10s", "interval: 1s")
            .replace("35s", "8s")
    };
    the_centre_shows_three_faults_and_their_ends(4, quick).await;
}

#[tokio::test]
#[ignore = "long suite: it runs fifty gateways with the times of the recipe"]
async fn the_centre_shows_each_fault_of_fifty_gateways_within_a_minute() {
    the_centre_shows_three_faults_and_their_ends(50, |text| text).await;
}

#[tokio::test]
async fn a_device_gets_its_periodic_message_also_while_the_centre_is_away() {
    let (plant, mut hub) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let text = read("config/fleet-gateway.yaml").replace("interval: 10s", "interval: 1s");
    let text = text.replace("${GATEWAY}", "north") + blocks(PAGE, "yaml").last().unwrap();
    let mut device = subscriber(&plant, "devices/#").await;
    let _gateway =
        Recipe::of_text(PROGRAM, text, &[(PLANT, plant.port()), (CLOUD, hub.port())]).await;
    device.recv(TIMEOUT).await.unwrap();
    hub.stop().await;
    assert_eq!(
        next(&mut device, 4).await,
        ["devices/inverter/keepalive ping"; 4]
    );
}
