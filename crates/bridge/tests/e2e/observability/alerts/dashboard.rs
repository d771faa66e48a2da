//! The queries of the dashboard for Grafana, in a real Prometheus.

use bridge_testkit::{Prometheus, RawPublish, wait_for};
use regex_lite::Regex;
use serde_json::Value;

use super::rules;
use crate::fixture::{Fixture, TIMEOUT};

/// Turns minutes into seconds. Prometheus scrapes every second, so that is like a scrape every minute.
fn in_seconds(text: &str) -> String {
    let minutes = Regex::new(r"(\[|offset |for: )(\d+)m\b").unwrap();
    minutes.replace_all(text, "${1}${2}s").into_owned()
}

fn panels() -> Vec<Value> {
    let text = include_str!("../../../../../../config/grafana/bridge.json");
    let dashboard: Value =
        serde_json::from_str(&in_seconds(text).replace("$job", "bridge")).unwrap();
    dashboard["panels"].as_array().unwrap().clone()
}

/// The results of all queries of a panel.
async fn values(prometheus: &Prometheus, panel: &Value) -> Vec<f64> {
    let mut values = Vec::new();
    for target in panel["targets"].as_array().unwrap() {
        values.extend(prometheus.query(target["expr"].as_str().unwrap()).await);
    }
    values
}

/// Waits until all numbers of the first row have this colour. Without data, Grafana uses the lowest threshold.
async fn until_all_are(prometheus: &Prometheus, colour: &str) {
    for panel in panels().iter().filter(|it| it["type"] == "stat") {
        // A query for a range would keep showing the last value from before an outage.
        assert_eq!(panel["targets"][0]["instant"], true, "{}", panel["title"]);
        let steps = &panel["fieldConfig"]["defaults"]["thresholds"]["steps"];
        let what = format!("{} is {colour}", panel["title"]);
        wait_for(&what, TIMEOUT, async || {
            let value = values(prometheus, panel).await.pop();
            let mut steps = steps.as_array().unwrap().iter();
            let step = steps.rfind(|it| it["value"].as_f64() <= value)?;
            (step["color"] == colour).then_some(())
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "long suite: it waits for the alerts of Prometheus"]
async fn i32_missing_data_is_never_green() {
    let rules = in_seconds(&std::fs::read_to_string(rules()).unwrap());
    let prometheus = Prometheus::start(&rules).await;
    prometheus.until("BridgeMissing", None, true).await;
    until_all_are(&prometheus, "red").await;

    let mut env = Fixture::start(|config| config).await;
    let port = env.bridge.monitor_port();
    prometheus.watch(port);
    prometheus.until("BridgeMissing", None, false).await;
    until_all_are(&prometheus, "green").await;
    for panel in panels() {
        let title = panel["title"].as_str().unwrap();
        let has_data = async || {
            env.publish([RawPublish::new("a", "1")]).await;
            let values = values(&prometheus, &panel).await;
            let is_rate = title.ends_with("per second");
            (!is_rate || values.iter().any(|it| *it > 0.0)).then_some(())
        };
        wait_for(&format!("{title} has its data"), TIMEOUT, has_data).await;
    }

    env.bridge.kill().await;
    prometheus.until("BridgeDown", Some(port), true).await;
    until_all_are(&prometheus, "red").await;

    prometheus.forget(port);
    prometheus.until("BridgeDown", Some(port), false).await;
    prometheus.until("BridgeMissing", None, true).await;
    until_all_are(&prometheus, "red").await;
}
