//! A Prometheus server that scrapes bridges and evaluates alert rules.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use crate::http;
use crate::port::PortLease;
use crate::program::{Server, installed, require_program};
use crate::wait::wait_for;

const TIMEOUT: Duration = Duration::from_secs(60);

/// A running Prometheus, which scrapes its targets every second. It is killed on drop.
#[derive(Debug)]
pub struct Prometheus {
    port: PortLease,
    folder: TempDir,
    targets: Mutex<Vec<String>>,
    server: Server,
}

impl Prometheus {
    /// Starts Prometheus with these alert rules.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn start(rules: &str) -> Self {
        let program = require_program("prometheus");
        let folder = tempfile::Builder::new()
            .prefix("bridge-prometheus-")
            .tempdir()
            .expect("a temporary folder");
        let at = |name: &str| folder.path().join(name);
        let config = json!({
            "global": { "scrape_interval": "1s", "evaluation_interval": "1s" },
            "rule_files": [at("rules.yaml")],
            "scrape_configs": [{
                "job_name": "bridge",
                "file_sd_configs": [{ "files": [at("targets.json")], "refresh_interval": "1s" }],
            }],
        });
        fs::write(at("prometheus.yaml"), config.to_string()).expect("the folder is writable");
        fs::write(at("rules.yaml"), rules).expect("the folder is writable");
        fs::write(at("targets.json"), "[]").expect("the folder is writable");
        let port = PortLease::take();
        let flag = |name: &str, path: PathBuf| format!("--{name}={}", path.display());
        let mut command = Command::new(program);
        command
            .arg(flag("config.file", at("prometheus.yaml")))
            .arg(flag("storage.tsdb.path", at("data")))
            .arg(format!("--web.listen-address=127.0.0.1:{}", port.port()));
        let mut prometheus = Self {
            server: Server::start(&mut command, &at("log")),
            port,
            folder,
            targets: Mutex::default(),
        };
        wait_for("Prometheus answers", TIMEOUT, async || {
            let ended = prometheus.server.has_ended();
            assert!(!ended, "{}", prometheus.server.log());
            let answer = http::get(prometheus.port.port(), "/-/ready").await.ok()?;
            (answer.status == 200).then_some(())
        })
        .await;
        prometheus
    }

    /// Adds the metrics at this port of 127.0.0.1 to the targets.
    ///
    /// # Panics
    /// If its folder cannot be written.
    pub fn watch(&self, port: u16) {
        self.change_targets(|targets| targets.push(target(port)));
    }

    /// Removes the target at this port, as a service discovery does when a pod is gone.
    ///
    /// # Panics
    /// If its folder cannot be written.
    pub fn forget(&self, port: u16) {
        self.change_targets(|targets| targets.retain(|it| *it != target(port)));
    }

    /// The values of an instant query.
    ///
    /// # Panics
    /// If Prometheus refuses the query.
    pub async fn query(&self, expression: &str) -> Vec<f64> {
        let encoded: String = form_urlencoded::byte_serialize(expression.as_bytes()).collect();
        let path = format!("/api/v1/query?query={encoded}");
        let answer = http::get(self.port.port(), &path).await;
        let body = answer.expect("Prometheus answers").body;
        let answer: Value = serde_json::from_str(&body).expect("the answer is JSON");
        let samples = answer["data"]["result"].as_array();
        let samples = samples.unwrap_or_else(|| panic!("{expression}: {body}"));
        let value = |it: &Value| it["value"][1].as_str()?.parse().ok();
        samples.iter().filter_map(value).collect()
    }

    fn change_targets(&self, change: impl FnOnce(&mut Vec<String>)) {
        let mut targets = self.targets.lock().expect("no panic while it is held");
        change(&mut targets);
        let text = json!([{ "targets": *targets }]).to_string();
        let path = |name: &str| self.folder.path().join(name);
        // Write a new file and rename it, because Prometheus could read a half-written one.
        fs::write(path("targets.new"), text).expect("the folder is writable");
        fs::rename(path("targets.new"), path("targets.json")).expect("the folder is writable");
    }

    /// Waits until the alert fires, or stops firing, for the target at this port. Use `None` for an
    /// alert about the whole job.
    ///
    /// # Panics
    /// If this does not happen in time.
    pub async fn until(&self, alert: &str, port: Option<u16>, fires: bool) {
        let what = if fires { "fires" } else { "is over" };
        wait_for(&format!("{alert} {what}"), TIMEOUT, async || {
            let answer = http::get(self.port.port(), "/api/v1/alerts").await.ok()?;
            let answer: Value = serde_json::from_str(&answer.body).ok()?;
            let alerts = answer["data"]["alerts"].as_array()?;
            let is_firing = alerts.iter().any(|it| {
                let of = &it["labels"]["instance"];
                it["labels"]["alertname"] == alert
                    && it["state"] == "firing"
                    && port.is_none_or(|port| *of == target(port))
            });
            (is_firing == fires).then_some(())
        })
        .await;
    }
}

fn target(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

/// Runs `promtool`. Returns whether it succeeded, and its output.
///
/// # Panics
/// If it cannot be run.
pub async fn promtool(arguments: &[&str], path: &Path) -> (bool, String) {
    let output = installed("promtool").args(arguments).arg(path).output();
    let output = output.await.expect("promtool runs");
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said).into_owned();
    (output.status.success(), said)
}
