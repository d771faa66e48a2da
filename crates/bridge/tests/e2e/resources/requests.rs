//! A request that expands when it is parsed gets its refusal, and takes little memory.

use bridge_testkit::http;

use crate::fixture::{Fixture, TIMEOUT, TOKEN};

const YAML: &str = "application/yaml";
const JSON: &str = "application/json";
const LINES: &str = "application/x-ndjson";

#[tokio::test]
async fn i34_requests_that_expand_are_refused_within_64_mib() {
    let builder = Fixture::builder(|config| config.top("limits: { memory: 64 MiB }"));
    let env = builder.with_admin().between_persistent_brokers().await;
    let (file, long) = (env.yaml(), "x".repeat(50_000));
    let aliases = format!("{file}\nx-a: &a {long}\nx-b: [{}]", "*a, ".repeat(12_000));
    let values = format!("{file}\nx-a: [{}]", "{},".repeat(300_000));
    let ids = format!(r#"{{"ids": [{}""]}}"#, r#""","#.repeat(340_000));
    let pairs = r#"["",""],"#.repeat(1_500_000);
    let properties = format!(r#"{{"properties": {{"user_properties": [{pairs}["",""]]}}}}"#);
    let bearer = format!("Bearer {TOKEN}");
    for (call, media, body, words) in [
        ("config/plan", YAML, aliases, "too much data"),
        ("config/plan", YAML, values, "too much data"),
        ("dead-letters/redrive", JSON, ids, "at most 10000"),
        ("dead-letters/import", LINES, properties, "missing field"),
    ] {
        let headers = [("authorization", &*bearer), ("content-type", media)];
        let (port, path) = (env.admin().0, format!("/api/v1/{call}"));
        let answer = http::request_within(4 * TIMEOUT, port, "POST", &path, &headers, &body);
        let answer = answer.await.unwrap();
        assert!(answer.body.contains(words), "{call}: {answer:?}");
        let peak = env.peak_memory_mib();
        assert!(peak < 64, "{call}: {peak} MiB");
    }
}
