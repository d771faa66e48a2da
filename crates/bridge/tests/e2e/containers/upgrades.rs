//! What `helm upgrade` and a node drain do, with volumes and with the lease in Kubernetes.

use std::process::Stdio;

use bridge_testkit::containers::{shell, with_kubernetes};
use bridge_testkit::{RawClient, RawPublish, http, wait_for};
use tokio::process::Command;

use super::TIMEOUT;
use super::release::{ADMIN_TOKEN, Release, until_ready};
use crate::fixture::{BRIDGE, publish};

/// Each pod reads from the plant, so each one notices its outage.
const VALUES: &str = r#"
envFrom: [{ prefix: SECRET_, secretRef: { name: bridge } }]
extraPorts: [{ name: hooks, containerPort: 8088 }]
serviceAccount: { annotations: { example.com/role: uploader } }
podSecurityContext: { runAsUser: 1234, fsGroup: 5678 }
config: |
  bridge: { id: plant-7 }
  data_dir: /var/lib/mqtt-bridge
  monitor: { listen: "0.0.0.0:9090" }
  admin: { listen: "127.0.0.1:8080", token_file: /run/secrets/mqtt-bridge/admin-token }
  lease: { store: kubernetes }
  threads: 1
  sessions:
    alarms: { url: "mqtt://plant.example.com", client_id: alarms, session_mode: exclusive }
    group: { url: "mqtt://plant.example.com", client_id: group, client_id_suffix: hostname, session_mode: ephemeral }
    hooks: { url: "http://0.0.0.0:8088/in", allow_anonymous: true }
    cloud:
      url: mqtts://cloud.example.com
      client_id: up
      client_id_suffix: hostname
      username: "${SECRET_user}"
  routes:
    alarms: { from: { session: alarms, topics: [alarm] }, bindings: { cloud: { session: cloud } } }
    group: { from: { session: group, topics: [$share/g/a] }, bindings: { cloud: { session: cloud } } }
    hooks: { from: { session: hooks, topics: [hook] }, bindings: { cloud: { session: cloud } } }
"#;

#[tokio::test]
#[ignore = "long suite: it needs Kubernetes"]
async fn an_upgrade_is_refused_or_applied_and_an_outage_of_the_brokers_stalls_nothing() {
    let test = async {
        let mut release = Release::install(VALUES.to_owned(), 2).await;
        the_values_take_effect(&release).await;
        the_page_is_reached_by_a_forwarded_port().await;
        a_bad_file_changes_nothing(&release).await;
        release.plant.stop().await;
        release.cloud.stop().await;
        a_setting_that_needs_a_restart_rolls_the_pods(&mut release).await;
        a_drain_evicts_each_pod(&release).await;
        release.plant.restart().await;
        release.cloud.restart().await;
        the_values_take_effect(&release).await;
    };
    with_kubernetes(BRIDGE, Box::pin(test)).await;
}

async fn the_values_take_effect(release: &Release) {
    let account = shell("kubectl get serviceaccount bridge --output yaml").await;
    assert!(account.contains("example.com/role: uploader"), "{account}");
    let owners = shell(r#"stat --format %u:%g "$WORK"/volumes/*/journal"#).await;
    assert_eq!(owners, "1234:5678\n1234:5678\n");

    let mut reader = RawClient::connect(release.cloud.port(), "reader")
        .await
        .unwrap();
    let filters = [("alarm", 1), ("hook", 1)];
    reader.subscribe(&filters).await.unwrap();
    release.subscriber("alarms").await;
    publish(release.plant.port(), [RawPublish::new("alarm", "fire")]).await;
    assert_eq!(reader.recv(TIMEOUT).await.unwrap().topic, "alarm");
    // The API server passes the request on to a ready pod of the Service.
    let service = "/api/v1/namespaces/default/services/bridge-ports:hooks/proxy";
    shell(&format!(
        "echo 1 | kubectl create --raw {service}/in/hook -f -"
    ))
    .await;
    assert_eq!(reader.recv(TIMEOUT).await.unwrap().topic, "hook");
}

async fn the_page_is_reached_by_a_forwarded_port() {
    let mut forward = Command::new("kubectl");
    forward.args(["port-forward", "bridge-0", "8080"]);
    let forward = forward.stdout(Stdio::null()).kill_on_drop(true);
    let _running = forward.spawn().unwrap();
    let page = wait_for("the port is forwarded", TIMEOUT, async || {
        http::get(8080, "/").await.ok()
    });
    assert!(page.await.body.contains("<html"));
    let token = format!("Bearer {ADMIN_TOKEN}");
    let token = [("Authorization", token.as_str())];
    let answer = http::request(8080, "GET", "/api/v1/conditions", &token, "").await;
    assert_eq!(answer.unwrap().status, 200);
}

async fn a_bad_file_changes_nothing(release: &Release) {
    let state = async || {
        let file = shell("kubectl get configmap bridge --output yaml").await;
        (file, release.containers().await)
    };
    let before = state().await;
    for (from, to, job, words) in [
        ("threads: 1", "thraeds: 1", "check", "thraeds"),
        ("/admin-token", "/missing", "check", "cannot be read"),
        ("alarms: { from", "new: { from", "plan", "id: alarms/cloud"),
        ("id: plant-7", "id: plant-8", "plan", "the bridge id"),
    ] {
        let said = release.try_upgrade(&VALUES.replace(from, to)).await;
        let said = said.expect_err(to);
        let job = format!("bridge-{job}");
        assert!(said.contains(&job) && said.contains(words), "{said}");
        let log = shell(&format!("kubectl logs job/{job}")).await;
        assert!(log.contains(words), "{log}");
        assert_eq!(state().await, before, "{to}");
    }
    let store = "store: { postgres: { url: 'postgres://bridge@postgres.example.com/bridge' } }";
    let values = VALUES.replace("lease: { store: kubernetes }", store);
    let said = release.try_upgrade(&values).await.unwrap_err();
    assert!(said.contains("kubectl delete statefulset"), "{said}");
    assert_eq!(state().await, before, "another store");
    let values = VALUES.replace("/var/lib/mqtt-bridge", "/var/lib/bridge");
    let said = release.try_upgrade(&values).await.unwrap_err();
    assert!(said.contains("data_dir has changed"), "{said}");
    assert_eq!(state().await, before, "another data_dir");
}

async fn a_setting_that_needs_a_restart_rolls_the_pods(release: &mut Release) {
    let before = release.containers().await;
    release.values = VALUES.replace("threads: 1", "threads: 2");
    release.upgrade().await;
    let after = release.containers().await;
    assert!(after.iter().all(|id| !before.contains(id)), "no rollout");
    for pod in release.pods() {
        let health = format!("kubectl exec {pod} -- mqtt-bridge health --level started");
        let health = shell(&health).await;
        assert!(health.contains("critical: "), "no outage: {health}");
        assert!(!health.contains("is not in use"), "{health}");
    }
}

/// There is only one node, so it takes each pod back before the next one is evicted.
async fn a_drain_evicts_each_pod(release: &Release) {
    let drain = |pod: &str, timeout: &str| {
        let selector = format!("statefulset.kubernetes.io/pod-name={pod}");
        format!("kubectl drain node --pod-selector {selector} --timeout {timeout}")
    };
    for (pod, other) in [("bridge-0", "bridge-1"), ("bridge-1", "bridge-0")] {
        let before = release.containers().await;
        shell(&drain(pod, "2m")).await;
        let said = shell(&format!("! {} 2>&1", drain(other, "2s"))).await;
        assert!(said.contains("disruption budget"), "both are gone: {said}");
        shell("kubectl uncordon node").await;
        until_ready(pod).await;
        assert_ne!(release.containers().await, before);
    }
}
