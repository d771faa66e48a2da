//! Tests of the Helm chart and the plain manifests with a real API server. `cargo xtask kubernetes`
//! runs them.

use std::fs;
use std::process::Command;

use bridge_testkit::{ApiServer, helm};
use serde_json::{Value, json};

use crate::deployment::kubernetes::SECRETS;
use crate::deployment::{check, items, root, yaml};

/// Values of the chart, and the kinds of the objects that they add to the ConfigMap and the Services.
const VARIANTS: [(&str, &str); 6] = [
    (
        "leasePair.enabled=true",
        "PodDisruptionBudget Role RoleBinding ServiceAccount StatefulSet",
    ),
    ("pair.enabled=true", "PodDisruptionBudget StatefulSet"),
    ("scaleOut.enabled=true", "Deployment PodDisruptionBudget"),
    (
        "sharedQueue.enabled=true",
        "Deployment HorizontalPodAutoscaler NetworkPolicy PodDisruptionBudget",
    ),
    (
        "sharedQueue.enabled=true,sharedQueue.autoscaler.enabled=false,\
         sharedQueue.networkPolicy.enabled=false",
        "Deployment PodDisruptionBudget",
    ),
    (
        "pair.enabled=true,pair.storageClassName=fast,exampleSecret=true,secretName=passwords,\
         imagePullSecrets[0].name=registry,nodeSelector.disk=ssd,tolerations[0].operator=Exists,\
         podAnnotations.team=plant",
        "PodDisruptionBudget Secret StatefulSet",
    ),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs Kubernetes"]
async fn the_chart_and_the_plain_manifests_work_in_a_cluster() {
    let server = ApiServer::start().await;
    // The server warns of a workload whose pods it would refuse.
    let label = "label namespace default pod-security.kubernetes.io/warn=restricted";
    server.kubectl(label, "").await;
    each_variant_of_the_chart_is_accepted(&server).await;
    the_plain_manifests_are_accepted(&server).await;
    in_a_pod_check_tries_the_lease_with_the_service_account(&server).await;
}

/// All releases are in one namespace, so their names must not collide either.
async fn each_variant_of_the_chart_is_accepted(server: &ApiServer) {
    for (number, (values, kinds)) in VARIANTS.into_iter().enumerate() {
        let values = format!("--set leasePair.enabled=false --set {values}");
        let rendered = server
            .helm(&format!("template v{number} . {values}"), "")
            .await;
        let stored = server
            .kubectl("create --validate=strict -o json -f -", &rendered)
            .await;
        let stored = serde_json::Deserializer::from_str(&stored).into_iter();
        let stored: Vec<Value> = stored.map(Result::unwrap).collect();
        let kind = |object: &Value| object["kind"].as_str().unwrap().to_owned();
        let mut found: Vec<_> = stored.iter().map(kind).collect();
        found.retain(|kind| kind != "ConfigMap" && kind != "Service");
        found.sort();
        assert_eq!(found.join(" "), kinds, "{values}");
        assert_eq!(check_what_pods_mount(&stored), 1, "{values}");
    }
}

async fn the_plain_manifests_are_accepted(server: &ApiServer) {
    let files = fs::read_dir(root().join("config/kubernetes")).unwrap();
    let files = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap());
    let all = files.collect::<Vec<_>>().join("---\n");
    let stored = server
        .kubectl("apply --validate=strict -o json -f -", &all)
        .await;
    let stored: Vec<_> = items(&serde_json::from_str::<Value>(&stored).unwrap()["items"])
        .cloned()
        .collect();
    assert_eq!(check_what_pods_mount(&stored), 4);
}

/// Runs `mqtt-bridge check` for each workload, with only the files that its pods mount. Returns the
/// number of workloads.
fn check_what_pods_mount(objects: &[Value]) -> usize {
    let pods = objects
        .iter()
        .filter_map(|object| object.pointer("/spec/template/spec"));
    let pods: Vec<_> = pods.collect();
    for pod in &pods {
        let volume = |name: &str| {
            items(&pod["volumes"])
                .find(|one| one["name"] == name)
                .unwrap()
        };
        let folder = tempfile::tempdir().unwrap();
        for item in items(&volume("secrets")["secret"]["items"]) {
            let file = folder.path().join(item["path"].as_str().unwrap());
            fs::write(file, "swordfish-0123456789").unwrap();
        }
        let mounted = &volume("config")["configMap"];
        let config_map = objects.iter().find(|object| {
            object["kind"] == "ConfigMap" && object["metadata"]["name"] == mounted["name"]
        });
        let text = &config_map.unwrap()["data"][mounted["items"][0]["key"].as_str().unwrap()];
        let text = text.as_str().unwrap();
        let file = folder.path().join("bridge.yaml");
        fs::write(
            &file,
            text.replace(SECRETS, folder.path().to_str().unwrap()),
        )
        .unwrap();
        check(&file, &["--deny-warnings"], &[]).unwrap_or_else(|said| panic!("{said}"));
    }
    pods.len()
}

/// A mount namespace gives the program the files that Kubernetes puts into a pod.
async fn in_a_pod_check_tries_the_lease_with_the_service_account(server: &ApiServer) {
    let folder = tempfile::tempdir().unwrap();
    let account = folder.path().join("secrets/kubernetes.io/serviceaccount");
    fs::create_dir_all(&account).unwrap();
    let token = server.kubectl("create token bridge-lease-pair", "").await;
    fs::write(account.join("token"), token.trim()).unwrap();
    fs::write(account.join("namespace"), "default").unwrap();
    fs::copy(server.authority(), account.join("ca.crt")).unwrap();
    let lease_report = |lease: Value| {
        let file = folder.path().join("bridge.yaml");
        let plant =
            json!({ "url": "mqtt://127.0.0.1:1", "client_id": "a", "session_mode": "exclusive" });
        let config = json!({
            "bridge": { "id": "plant-7-events" },
            "data_dir": "data",
            "lease": lease,
            "sessions": { "plant": plant },
            "routes": { "all": {
                "from": { "session": "plant", "topics": ["a"] },
                "bindings": { "out": { "session": "plant", "topic": "b" } },
            } },
        });
        fs::write(&file, config.to_string()).unwrap();
        let output = Command::new("unshare")
            .args(["--map-root-user", "--mount", "sh", "-c"])
            .arg(r#"mount --bind "$0" /var/run && exec "$1" check --connect --json "$2""#)
            .args([
                folder.path(),
                env!("CARGO_BIN_EXE_mqtt-bridge").as_ref(),
                &file,
            ])
            .env_remove("KUBECONFIG")
            .env("KUBERNETES_SERVICE_HOST", "127.0.0.1")
            .env("KUBERNETES_SERVICE_PORT", server.port().to_string())
            .output()
            .unwrap();
        let answer = serde_json::from_slice::<Value>(&output.stdout).ok();
        let report = answer.and_then(|answer| answer.get("lease").cloned());
        report.unwrap_or_else(|| panic!("{output:?}"))
    };
    let report = lease_report(json!({ "store": "kubernetes" }));
    assert_eq!(report["usable"], true, "{report}");
    let report = lease_report(json!({ "store": "kubernetes", "namespace": "kube-system" }));
    let why = report["why_not"].as_str().unwrap();
    assert!(
        why.contains("cannot get the Lease kube-system/plant-7-events"),
        "{why}"
    );
}

#[test]
#[ignore = "long suite: it needs Kubernetes"]
fn the_chart_refuses_a_configuration_that_would_lose_messages_or_not_run() {
    let values = yaml::document(&crate::deployment::read("config/helm/bridge/values.yaml"));
    let folder = tempfile::tempdir().unwrap();
    for (workload, from, to, remedy) in [
        (
            "scaleOut",
            "max_entries: 100,",
            "max_entries: 1001,",
            "would be lost with a pod",
        ),
        (
            "leasePair",
            "/var/lib/bridge",
            "/tmp",
            "the volume is mounted there",
        ),
        (
            "leasePair",
            "0.0.0.0:9090",
            "127.0.0.1:9090",
            "the probes ask there",
        ),
        (
            "leasePair",
            "plant-7-events",
            "Plant_7",
            "the Role needs this name",
        ),
        (
            "leasePair",
            "store: kubernetes",
            "store: kubernetes, namespace: b",
            "remove lease.namespace",
        ),
    ] {
        let config = values[workload]["config"]
            .as_str()
            .unwrap()
            .replace(from, to);
        let file = folder.path().join("values.json");
        let changed = json!({ workload: { "enabled": true, "config": config } });
        fs::write(&file, changed.to_string()).unwrap();
        let mut template = helm().into_std();
        let output = template
            .args(["template", ".", "--values"])
            .arg(file)
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && said.contains(remedy),
            "{remedy}: {said}"
        );
    }
}
