//! Tests of what Helm makes of the chart. `e2e/containers` runs the result in real pods.

use std::fs;
use std::process::Command;

use bridge_testkit::helm;
use serde_json::{Value, json};

use crate::deployment::{drain_timeout, read, yaml};

fn config() -> Value {
    json!({
        "bridge": { "id": "plant-7" },
        "data_dir": "/var/lib/mqtt-bridge",
        "monitor": { "listen": "0.0.0.0:9090" },
        "admin": { "listen": "127.0.0.1:8080", "token": "only-for-this-test" },
        "store": { "postgres": { "url": "postgres://bridge@db/bridge" } },
        "sessions": {
            "plant": { "url": "mqtt://plant", "client_id": "a", "session_mode": "exclusive" },
            "cloud": { "url": "mqtt://cloud", "client_id": "a", "client_id_suffix": "hostname" },
        },
        "routes": { "all": {
            "from": { "session": "plant", "topics": ["a"] },
            "bindings": { "out": { "session": "cloud" } },
        } },
    })
}

/// Sets the field at a path such as `bridge.id`.
fn edited(mut config: Value, path: &str, value: Value) -> Value {
    *path.split('.').fold(&mut config, |at, name| &mut at[name]) = value;
    config
}

/// The values of a file in the folder `examples`.
fn example(name: &str) -> Value {
    let file = format!("config/helm/mqtt-bridge/examples/{name}.yaml");
    yaml::document(&read(&file))
}

/// The output of a command of Helm for the release `bridge`, or its error.
fn run_helm(command: &[&str], values: &Value) -> Result<String, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, values.to_string()).unwrap();
    let mut helm = helm().into_std();
    helm.args(command).args(["bridge", ".", "--values"]);
    let output = helm.arg(file.path()).output().unwrap();
    if output.status.success() {
        return Ok(String::from_utf8(output.stdout).unwrap());
    }
    Err(String::from_utf8(output.stderr).unwrap())
}

/// The manifests, or the error of Helm.
fn render(values: &Value) -> Result<String, String> {
    run_helm(&["template"], values)
}

/// The text that Helm prints after an installation.
fn notes(values: &Value) -> String {
    let said = run_helm(&["install", "--dry-run=client"], values).unwrap();
    said.split_once("NOTES:").expect(&said).1.to_owned()
}

/// The first manifest of this kind.
fn manifest(values: &Value, kind: &str) -> Value {
    let manifests = render(values).unwrap();
    let line = format!("\nkind: {kind}\n");
    let mut documents = manifests.split("\n---\n");
    yaml::document(documents.find(|it| it.contains(&line)).expect(kind))
}

/// Like [`manifest`], with the default values and this configuration.
fn object(config: &Value, kind: &str) -> Value {
    manifest(&json!({ "config": config.to_string() }), kind)
}

fn checksum(config: &Value) -> String {
    let manifests = render(&json!({ "config": config.to_string() })).unwrap();
    let line = manifests.lines().find(|line| line.contains("checksum/"));
    line.unwrap().to_owned()
}

fn needs_restart(old: &Value, new: &Value) -> bool {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("old"), old.to_string()).unwrap();
    fs::write(folder.path().join("new"), new.to_string()).unwrap();
    let mut plan = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"));
    plan.args(["plan", "new", "--from", "old", "--json"]);
    let output = plan.current_dir(&folder).output().unwrap();
    let plan = serde_json::from_slice::<Value>(&output.stdout);
    let plan = plan.unwrap_or_else(|_| panic!("{output:?}"));
    plan["restart"][0].is_string()
}

#[cfg(feature = "postgres")]
#[test]
#[ignore = "long suite: it needs Helm"]
fn the_pods_roll_for_the_edits_for_which_plan_asks_for_a_restart() {
    let (old, old_checksum) = (config(), checksum(&config()));
    for (path, value) in [
        ("bridge.id", json!("plant-8")),
        ("bridge.instance_id", json!("a")),
        ("limits.memory", json!("100 MiB")),
        ("store.postgres.url", json!("postgres://bridge@db/other")),
        ("trail", json!("off")),
        ("archive.keep", json!("1h")),
        ("routes.all.archive.keep", json!("1h")),
        ("admin.listen", json!("127.0.0.1:8081")),
        ("admin.token", json!("another-token-for-this-test")),
        ("monitor.listen", json!("[::]:9090")),
        ("threads", json!(2)),
        ("sessions.plant.session_mode", json!("persistent")),
        ("sessions.cloud.connections", json!(1)),
        ("sessions.cloud.connections", json!(2)),
        ("sessions.cloud.url", json!("mqtt://other")),
        ("routes.all.bindings.out.topic", json!("b")),
        ("drain_timeout", json!("10s")),
        ("log_level", json!("debug")),
        ("removed", json!(["old/out"])),
    ] {
        let new = edited(config(), path, value);
        let rolls = checksum(&new) != old_checksum;
        assert_eq!(rolls, needs_restart(&old, &new), "{path}");
    }
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_pods_roll_for_each_edit_if_they_do_not_watch_their_file() {
    let old = edited(config(), "reload.watch", json!(false));
    let new = edited(old.clone(), "log_level", json!("debug"));
    assert_ne!(checksum(&old), checksum(&new));
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_pods_have_volumes_unless_the_messages_wait_in_postgresql() {
    let with_journal = edited(config(), "store", json!({ "journal": {} }));
    for (config, has_volumes) in [(config(), false), (with_journal, true)] {
        let manifests = render(&json!({ "config": config.to_string() })).unwrap();
        assert_eq!(manifests.contains("volumeClaimTemplates"), has_volumes);
    }
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn a_release_of_0_2_0_keeps_its_stateful_set_its_volumes_and_its_folders() {
    let with_journal = edited(config(), "store", json!({ "journal": {} }));
    for name in ["bridge", "mqtt-bridge"] {
        let data = format!("/var/lib/{name}");
        let config = edited(with_journal.clone(), "data_dir", json!(data));
        let set = object(&config, "StatefulSet");
        let spec = &set["spec"];
        // `bridge` is the name of the release.
        assert_eq!(set["metadata"]["name"], "bridge");
        assert_eq!(spec["serviceName"], "bridge");
        let selector = json!({
            "app.kubernetes.io/name": "mqtt-bridge",
            "app.kubernetes.io/instance": "bridge",
        });
        assert_eq!(spec["selector"]["matchLabels"], selector);
        let claim = &spec["volumeClaimTemplates"][0];
        assert_eq!(claim["metadata"], json!({ "name": "data" }));
        let mounts = spec["template"]["spec"]["containers"][0]["volumeMounts"].as_array();
        let paths: Vec<_> = mounts.unwrap().iter().map(|it| &it["mountPath"]).collect();
        let folders = [format!("/etc/{name}"), format!("/run/secrets/{name}"), data];
        assert_eq!(json!(paths), json!(folders));
    }
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_pods_of_the_jobs_get_labels_and_annotations_but_no_service_selects_them() {
    let values = json!({
        "config": config().to_string(),
        "podLabels": { "team": "red", "app.kubernetes.io/name": "mqtt-bridge" },
        "podAnnotations": { "mesh": "none" },
    });
    let manifests = render(&values).unwrap();
    let objects = manifests.split("\n---\n");
    let jobs: Vec<_> = objects.filter(|it| it.contains("kind: Job")).collect();
    assert_eq!(jobs.len(), 2);
    for job in jobs {
        assert!(job.contains("team: red"), "{job}");
        assert!(job.contains("mesh: none"), "{job}");
        assert!(!job.contains("app.kubernetes.io/"), "{job}");
    }
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_chart_refuses_values_that_would_lose_messages_or_not_run() {
    let with = |path, value| json!({ "config": edited(config(), path, value).to_string() });
    let lease = |field: &str| with("lease", json!({ "store": "kubernetes", field: "Other_7" }));
    for (values, remedy) in [
        (json!({}), "--set-file config="),
        (json!({ "config": "{" }), "is not YAML"),
        (json!({ "leasePair": {} }), "leasePair"),
        (with("data_dir", json!("/tmp")), "the volume is mounted"),
        (with("monitor.listen", json!("[::1]:9090")), "the probes"),
        (lease("name"), "the Role needs this name"),
        (lease("namespace"), "remove lease.namespace"),
    ] {
        let said = render(&values).expect_err(remedy);
        assert!(said.contains(remedy), "{remedy}: {said}");
    }
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn admin_calls_are_balanced_only_between_pods_that_share_their_queue() {
    let with_journal = edited(config(), "store", json!({ "journal": {} }));
    let rendered = |config: &Value, replicas: u32, port: u16| {
        let ports = json!([{ "name": "admin", "containerPort": port }]);
        render(&json!({ "config": config.to_string(), "replicas": replicas, "extraPorts": ports }))
    };
    let said = rendered(&with_journal, 2, 8080).unwrap_err();
    assert!(said.contains("bridge-0.bridge:8080"), "{said}");
    // `kubectl scale` can add a second pod.
    rendered(&with_journal, 1, 8080).unwrap_err();
    rendered(&with_journal, 2, 8088).unwrap();
    rendered(&config(), 2, 8080).unwrap();
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_installation_of_a_group_with_volumes_says_that_a_pod_has_to_leave() {
    let mut values = example("share-group");
    let config = yaml::document(values["config"].as_str().unwrap());
    values["config"] = json!(edited(config, "store", json!({ "journal": {} })).to_string());
    for (replicas, pod) in [(json!(3), "bridge-2"), (Value::Null, "bridge-NUMBER")] {
        values["replicas"] = replicas;
        let notes = notes(&values);
        let command = format!("exec {pod} -- mqtt-bridge leave");
        assert!(notes.contains(&command), "{notes}");
        assert!(notes.contains("covers only one pod"), "{notes}");
        assert!(!notes.contains("needs no command"), "{notes}");
    }
    // `helm template` prints no notes.
    assert!(render(&values).unwrap().contains("`mqtt-bridge leave`"));
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_examples_need_no_command_before_a_pod_is_removed() {
    for (name, is_group) in [("share-group", true), ("exclusive-pair", false)] {
        let values = example(name);
        let notes = notes(&values);
        assert_eq!(notes.contains("needs no command"), is_group, "{notes}");
        assert!(!notes.contains("covers only one pod"), "{notes}");
        for text in [notes, render(&values).unwrap()] {
            assert!(!text.contains("mqtt-bridge leave"), "{text}");
        }
    }
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_number_of_pods_can_be_left_to_an_autoscaler() {
    for replicas in [Some(3), Some(0), None] {
        let values = edited(example("share-group"), "replicas", json!(replicas));
        let set = manifest(&values, "StatefulSet");
        let expected = replicas.map(Value::from);
        assert_eq!(set["spec"].get("replicas"), expected.as_ref());
    }
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn a_pod_is_confined_and_may_use_only_its_own_leases() {
    let with_lease = edited(config(), "lease.store", json!("kubernetes"));
    for (config, has_token) in [(&config(), false), (&with_lease, true)] {
        let pod = &object(config, "StatefulSet")["spec"]["template"]["spec"];
        assert_eq!(pod["automountServiceAccountToken"], has_token);
        let security = &pod["containers"][0]["securityContext"];
        assert_eq!(security["readOnlyRootFilesystem"], true);
    }
    let rule = json!({
        "apiGroups": ["coordination.k8s.io"],
        "resources": ["leases"],
        "resourceNames": ["plant-7", "plant-7.state"],
        "verbs": ["get", "update", "create"],
    });
    assert_eq!(object(&with_lease, "Role")["rules"], json!([rule]));
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn a_pod_has_probes_a_name_in_the_dns_and_the_time_to_drain() {
    let pod = &object(&config(), "StatefulSet")["spec"]["template"]["spec"];
    for (probe, path) in [
        ("startupProbe", "/livez"),
        ("livenessProbe", "/livez"),
        ("readinessProbe", "/readyz?level=started"),
    ] {
        assert_eq!(pod["containers"][0][probe]["httpGet"]["path"], path);
    }
    let drain = drain_timeout(&read("config/reference.yaml")).as_secs();
    assert!(pod["terminationGracePeriodSeconds"].as_u64().unwrap() >= drain + 20);
    assert_eq!(object(&config(), "Service")["spec"]["clusterIP"], "None");
}

#[test]
#[ignore = "long suite: it needs Helm"]
fn the_pods_the_jobs_and_the_role_get_an_existing_service_account() {
    let config = edited(config(), "lease.store", json!("kubernetes"));
    let values = json!({
        "config": config.to_string(),
        "serviceAccount": { "name": "own" },
        "priorityClassName": "high",
        "imagePullPolicy": "Always",
        "affinity": { "podAntiAffinity": {} },
        "extraPorts": [{ "name": "in", "containerPort": 7, "protocol": "UDP" }],
    });
    let manifests = render(&values).unwrap();
    for (text, count) in [
        ("\nkind: ServiceAccount\n", 0),
        ("serviceAccountName: own\n", 3),
        ("{ kind: ServiceAccount, name: own }", 1),
        (" high\n", 3),
        (" Always\n", 3),
        ("podAntiAffinity", 1),
        ("port: 7, protocol: UDP", 1),
    ] {
        assert_eq!(manifests.matches(text).count(), count, "{text}");
    }
}
