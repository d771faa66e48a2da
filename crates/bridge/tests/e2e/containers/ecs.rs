//! The container of the task definition for ECS, in a real Docker engine. ECS itself is not involved.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use bridge_testkit::containers::{shell, try_shell, with_docker};
use bridge_testkit::{
    CertificateAuthority, MessageCollector, Mosquitto, Postgres, numbered, wait_for,
};
use serde_json::Value;

use super::TIMEOUT;
use crate::fixture::{BRIDGE, publish};

const DEFINITION: &str = include_str!("../../../../../config/ecs/task-definition.json");
const TASKS: [&str; 2] = ["task-a", "task-b"];
/// The address of the machine in the default network of Docker.
const GATEWAY: &str = "172.17.0.1";

#[tokio::test]
#[ignore = "long suite: it needs Docker"]
async fn two_tasks_without_a_file_are_a_pair_that_loses_no_message() {
    let test = async {
        let authority = CertificateAuthority::new();
        let identity = authority.server_named(&["cloud.example.com", "postgres.example.com"]);
        let plant = Mosquitto::start().await;
        let cloud = Mosquitto::builder().tls(&identity).start().await;
        let database = Postgres::start_with_tls(&identity).await;
        let rules = database.sql("SHOW hba_file").await;
        shell(&format!(
            "echo 'hostssl all all all scram-sha-256' >>{rules}"
        ))
        .await;
        database.sql("SELECT pg_reload_conf()").await;
        for (port, local) in [
            (1883, plant.port()),
            (8883, cloud.tls_port()),
            (5432, database.port()),
        ] {
            expose(port, local).await;
        }
        let definition: Value = serde_json::from_str(DEFINITION).unwrap();
        let container = &definition["containerDefinitions"][0];
        let password = fs::read_to_string(database.password_file()).unwrap();
        for task in TASKS {
            start(task, container, password.trim(), &authority.certificate()).await;
        }

        let collector = MessageCollector::start(cloud.port(), "plants/7/sensors/#").await;
        let active = wait_for("a task has subscribed", TIMEOUT, async || {
            for (number, task) in TASKS.into_iter().enumerate() {
                let said = try_shell(&format!("docker exec {task} mqtt-bridge health")).await;
                if said.is_ok_and(|said| said.contains("role: active")) {
                    return Some(number);
                }
            }
            None
        });
        let active = active.await;
        let (active, standby) = (TASKS[active], TASKS[1 - active]);
        shell(&format!(
            "docker exec {standby} mqtt-bridge bindings pause telemetry/cloud"
        ))
        .await;
        publish(plant.port(), (0..100).map(|n| numbered("sensors", n, 64))).await;
        wait_for("they are stored", TIMEOUT, async || {
            (database.sql("SELECT count(*) FROM bridge_waiting").await == "100").then_some(())
        })
        .await;

        shell(&format!(
            "docker stop --time {} {active}",
            container["stopTimeout"]
        ))
        .await;
        let status = shell(&format!(
            "docker inspect --format '{{{{.State.ExitCode}}}}' {active}"
        ))
        .await;
        assert_eq!(status.trim(), "0", "the task has stopped in order");
        shell(&format!("docker rm --volumes {active}")).await;
        publish(plant.port(), (100..200).map(|n| numbered("sensors", n, 64))).await;
        shell(&format!(
            "docker exec {standby} mqtt-bridge bindings resume telemetry/cloud"
        ))
        .await;
        collector.until(200, TIMEOUT).await;
        assert_eq!(collector.tally().out_of_order(), 0);
    };
    with_docker(BRIDGE, Box::pin(test)).await;
}

/// Lets containers reach `local_port` of 127.0.0.1 at `port` of [`GATEWAY`].
async fn expose(port: u16, local_port: u16) {
    shell(&format!(
        "echo 1 >/proc/sys/net/ipv4/conf/docker0/route_localnet
         iptables -t nat -I PREROUTING -d {GATEWAY} -p tcp --dport {port} -j DNAT --to-destination 127.0.0.1:{local_port}"
    ))
    .await;
}

/// Starts `container`, and waits for its health check. Only the names of the servers, the trusted authority and
/// the values of the secrets are those of the test.
async fn start(task: &str, container: &Value, database_password: &str, authority: &Path) {
    let list = |value: &Value| value.as_array().unwrap().clone();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let mut words = vec![format!("--name={task}")];
    for variable in list(&container["environment"]) {
        words.push(format!(
            "--env={}={}",
            text(&variable["name"]),
            text(&variable["value"])
        ));
    }
    for secret in list(&container["secrets"]) {
        let name = text(&secret["name"]);
        let value = if name == "DATABASE_PASSWORD" {
            database_password
        } else {
            "only-for-this-test"
        };
        words.push(format!("--env={name}={value}"));
    }
    let mounts = list(&container["mountPoints"]).into_iter();
    words.extend(mounts.map(|mount| format!("--volume={}", text(&mount["containerPath"]))));
    words.push(format!(
        "--read-only={}",
        container["readonlyRootFilesystem"]
    ));
    words.extend(
        ["plant", "cloud", "postgres"]
            .map(|host| format!("--add-host={host}.example.com:{GATEWAY}")),
    );
    fs::set_permissions(authority, Permissions::from_mode(0o644)).unwrap();
    words.push(format!(
        "--volume={}:/etc/ssl/certs/ca-certificates.crt:ro",
        authority.display()
    ));
    words.push(std::env::var("IMAGE").unwrap());
    words.extend(list(&container["command"]).iter().map(text));
    shell(&format!("docker run --detach {}", quoted(&words))).await;

    let check: Vec<_> = list(&container["healthCheck"]["command"])
        .iter()
        .map(text)
        .collect();
    assert_eq!(check[0], "CMD", "the image has no shell");
    let check = format!("docker exec {task} {}", quoted(&check[1..]));
    shell(&format!(
        "for _ in {{1..120}}; do {check} && exit; sleep 0.5; done; docker logs {task}; exit 1"
    ))
    .await;
}

fn quoted(words: &[String]) -> String {
    let words = words
        .iter()
        .map(|word| format!("'{}'", word.replace('\'', r"'\''")));
    words.collect::<Vec<_>>().join(" ")
}
