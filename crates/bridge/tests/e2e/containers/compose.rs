//! `docker-compose.yml` in a real Docker engine.

use bridge_testkit::containers::{self, with_docker};
use bridge_testkit::{BindingLedger, MessageCollector, ScrapedMetrics, http, numbered, wait_for};

use super::TIMEOUT;
use crate::fixture::{BRIDGE, publish};

const FILE: &str = include_str!("../../../../../docker-compose.yml");
/// The ports that the file publishes.
const PLANT: u16 = 1883;
const CLOUD: u16 = 1884;
const ADMIN: [u16; 2] = [8081, 8082];
const MONITOR: [u16; 2] = [9091, 9092];
const REPLICAS: [&str; 2] = ["bridge-a", "bridge-b"];

#[tokio::test]
#[ignore = "long suite: it needs Docker"]
async fn the_commands_of_the_compose_file_show_a_message_crossing() {
    with_docker(BRIDGE, async {
        let output = run_the_commands_at_the_top().await;
        assert!(output.contains("plants/7/sensors/boiler 21.5"), "{output}");
        the_refused_message_is_a_dead_letter().await;
        each_replica_has_a_page().await;
        the_replicas_share_the_work_and_take_over().await;
    })
    .await;
}

/// The secrets are in the environment, so that the test writes no `.env` into the checkout.
async fn shell(line: &str) -> String {
    let secrets = "export ADMIN_TOKEN=only-for-this-test LEASE_PASSWORD=only-for-this-test";
    containers::shell(&format!("{secrets}\n{line}")).await
}

/// Compares the output of each command with the line behind it, if the file shows one.
async fn run_the_commands_at_the_top() -> String {
    let (mut all, mut last) = (String::new(), String::new());
    let top = FILE.lines().take_while(|line| line.starts_with('#'));
    for line in top.filter_map(|line| line.strip_prefix("#   ")) {
        if line.contains("> .env") {
            the_secrets_are_made_in_another_folder(line).await;
        } else if let Some(command) = line.strip_prefix("$ ") {
            last = shell(command).await;
            all += &last;
        } else {
            assert_eq!(last.trim(), line);
        }
    }
    all
}

async fn the_secrets_are_made_in_another_folder(command: &str) {
    let script =
        format!("cd $(mktemp -d)\n{command}\nstat -c %a .env\nsed -E 's/=[0-9a-f]{{64}}$//' .env");
    let output = containers::shell(&script).await;
    assert_eq!(output.trim(), "600\nADMIN_TOKEN\nLEASE_PASSWORD");
}

async fn the_refused_message_is_a_dead_letter() {
    let lists = shell(
        "docker compose exec bridge-a mqtt-bridge dead-letters list
         docker compose exec bridge-b mqtt-bridge dead-letters list",
    );
    let lists = lists.await;
    assert_eq!(lists.matches("not_authorized").count(), 1, "{lists}");
}

async fn each_replica_has_a_page() {
    for port in ADMIN {
        assert!(http::get(port, "/").await.unwrap().body.contains("<html"));
        let token = [("Authorization", "Bearer only-for-this-test")];
        let answer = http::request(port, "GET", "/api/v1/conditions", &token, "").await;
        assert_eq!(answer.unwrap().status, 200);
    }
}

async fn the_replicas_share_the_work_and_take_over() {
    let collector = MessageCollector::start(CLOUD, "plants/7/+/+").await;
    publish(PLANT, (0..1_000).map(|n| numbered("sensors", n, 64))).await;
    collector.until(1_000, TIMEOUT).await;
    for replica in 0..2 {
        let ledger = BindingLedger::of(&metrics(replica).await, "telemetry", "cloud");
        assert!(ledger.received > 250, "hardly took part: {ledger}");
    }

    let active = wait_for("a replica has subscribed to alarms", TIMEOUT, async || {
        for replica in 0..2 {
            let holds_lease = metrics(replica).await.whole("bridge_lease_held", &[]) == Some(1);
            if holds_lease && http::get(MONITOR[replica], "/readyz").await.ok()?.status == 200 {
                return Some(REPLICAS[replica]);
            }
        }
        None
    })
    .await;
    publish(PLANT, (1_000..1_100).map(|n| numbered("alarms", n, 64))).await;
    collector.until(1_100, TIMEOUT).await;
    shell(&format!("docker compose stop {active}")).await;
    publish(PLANT, (1_100..1_200).map(|n| numbered("alarms", n, 64))).await;
    collector.until(1_200, TIMEOUT).await;
}

async fn metrics(replica: usize) -> ScrapedMetrics {
    let answer = http::get(MONITOR[replica], "/metrics?detail=full").await;
    ScrapedMetrics::parse(&answer.unwrap().body).unwrap()
}
