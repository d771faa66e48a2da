//! Steps under kills, and with hostile payloads.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use bridge_testkit::{Mosquitto, RawPublish, wait_for};
use serde_json::{Value, json};

use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT, publish, subscriber};

/// A bridge between two brokers, with these lines below `routes`.
async fn start(plant: &Mosquitto, cloud: &Mosquitto, routes: &str) -> Bridge {
    let (plant, cloud) = (plant.url(), cloud.url());
    let builder = BridgeBuilder::from_yaml(&format!(
        "sessions:
  plant: {{ url: '{plant}', client_id: plant }}
  cloud: {{ url: '{cloud}', client_id: cloud }}
routes:{routes}"
    ));
    builder.with_admin().start().await
}

#[tokio::test]
#[ignore = "long suite: it kills the bridge 20 times under load"]
async fn i07_with_20_kills_under_load_on_change_and_dedupe_lose_no_change_and_no_first_copy() {
    const KILLS: u64 = 20;
    const ROUND: u64 = 150;
    const TOPICS: u64 = 5;
    let broker = || Mosquitto::builder().max_queued_messages(100_000).start();
    let (plant, cloud) = (broker().await, broker().await);
    let routes = r#"
  all:
    from: { session: plant, topics: ["t/#"] }
    steps: [dedupe: { id: .id }]
    bindings:
      first: { session: cloud, topic: "first" }
      changes: { session: cloud, topic: "changes/{topic}", steps: [on_change: { ignore: [.id] }] }
"#;
    let mut bridge = start(&plant, &cloud, routes).await;
    let mut receiver = subscriber(cloud.port()).await;
    // Each topic has its value three times, and then returns to the value before.
    let value = |id: u64| id / TOPICS / 3 % 2;
    let copies = |id: u64| {
        let payload = json!({ "id": id, "value": value(id) }).to_string();
        vec![RawPublish::new(format!("t/{}", id % TOPICS), payload); 2]
    };
    let mut dropped = 0;
    for round in 0..KILLS {
        let load = publish(
            plant.port(),
            (round * ROUND..(round + 1) * ROUND).flat_map(copies),
        );
        let kill = async {
            dropped += wait_for("the steps drop repeats", TIMEOUT, async || {
                let dropped = bridge
                    .metric("bridge_step_dropped_total", &[])
                    .await
                    .unwrap_or(0);
                (dropped > 10 * round).then_some(dropped)
            })
            .await;
            bridge.kill().await;
        };
        tokio::join!(load, kill);
        bridge.start_again().await;
    }
    let all = KILLS * ROUND;
    let mut first: BTreeSet<_> = (0..all).collect();
    let mut changes: BTreeSet<_> = (0..all)
        .filter(|id| (id / TOPICS).is_multiple_of(3))
        .collect();
    let mut arrivals = BTreeMap::<_, u64>::new();
    while !(first.is_empty() && changes.is_empty()) {
        let message = receiver.recv(TIMEOUT).await;
        let message = message.unwrap_or_else(|_| panic!("lost: {first:?}, changes {changes:?}"));
        let payload: Value = serde_json::from_slice(&message.payload).unwrap();
        let is_first = message.topic == "first";
        let missing = if is_first { &mut first } else { &mut changes };
        missing.remove(&payload["id"].as_u64().unwrap());
        *arrivals.entry(is_first).or_default() += 1;
    }
    println!(
        "{} messages; arrived (first copies: true): {arrivals:?}; dropped {dropped}",
        2 * all
    );
    assert!(arrivals[&false] < arrivals[&true], "{arrivals:?}");
}

#[tokio::test]
async fn i25_a_hostile_payload_costs_one_dead_letter_and_a_redrive_runs_the_corrected_step() {
    let (plant, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let routes = r#"
  hostile:
    from: { session: plant, topics: ["in"] }
    steps:
      - filter: '.v != 0'
      - transform: '[.v * .scale, range(.n // 0), (.text // "1" | tonumber)]'
    bindings: { out: { session: cloud } }
  other:
    from: { session: plant, topics: ["other"] }
    bindings: { out: { session: cloud } }
"#;
    let bridge = start(&plant, &cloud, routes).await;
    let (admin, mut receiver) = (bridge.admin(), subscriber(cloud.port()).await);
    let hostile = [
        r#"{"v":"x","scale":1000000000000}"#.to_owned(),
        r#"{"v":1,"scale":1,"n":1000000000000}"#.to_owned(),
        format!(r#"{{"v":1,"scale":1,"text":"{}"}}"#, "[".repeat(20_000)),
        "[".repeat(20_000),
        format!(r#"{{"v":{},"scale":2}}"#, "9".repeat(2_000_000)),
    ];
    let good = [r#"{"v":0}"#.to_owned(), r#"{"v":2,"scale":3}"#.to_owned()];
    let messages = hostile.iter().chain(&good).flat_map(|payload| {
        [
            RawPublish::new("in", payload.clone()),
            RawPublish::new("other", "flows"),
        ]
    });
    publish(plant.port(), messages).await;
    let arrived = receiver.collect(8, TIMEOUT).await.unwrap();
    let changed = arrived.iter().filter(|message| message.topic == "in");
    assert_eq!(changed.map(RawPublish::text).collect::<Vec<_>>(), ["[6,1]"]);
    let hostile = ("hostile", "out");
    bridge
        .until_at(hostile, "five dead letters", |it| {
            it.dead_letters == 5 && it.received == 6
        })
        .await;

    let steps = admin.get("/bindings").await["items"][0]["steps"].clone();
    let counts = |step, input: u64, dropped: u64, failed: u64| json!({ "step": step, "in": input, "out": input - dropped - failed, "dropped": dropped, "merged": 0, "added": 0, "failed": failed });
    assert_eq!(
        steps,
        json!([
            counts("route.1.filter", 7, 1, 2),
            counts("route.2.transform", 4, 0, 3)
        ])
    );
    wait_for("`find` names the step", TIMEOUT, async || {
        let found = admin.get("/messages?state=dropped").await;
        (found["items"][0]["reason"] == "route.1.filter").then_some(())
    })
    .await;

    let file = bridge.installation.config_path();
    let corrected = fs::read_to_string(&file).unwrap();
    fs::write(&file, corrected.replace("'[.v * .scale,", "'[.v] # ")).unwrap();
    bridge.sighup();
    bridge.until_logged("config_reloaded", 1).await;
    let body = r#"{"filter": {"reason": "step_failed"}}"#;
    let answer = admin.ask("POST", "/dead-letters/redrive", body).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    let redriven = receiver.collect(3, TIMEOUT).await.unwrap();
    let texts: Vec<_> = redriven.iter().map(RawPublish::text).collect();
    assert_eq!(texts, [r#"["x"]"#, "[1]", "[1]"]);
    bridge
        .until_at(hostile, "two stay", |it| {
            it.dead_letters == 2 && it.delivered == 4
        })
        .await;
}
