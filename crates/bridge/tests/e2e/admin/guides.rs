//! The guides of the book, run as they are printed, and the clients that generators make of the API.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use bridge_testkit::{
    Mosquitto, RawPublish, generator_folder, npm_folder, require_program, search_path, wait_for,
};
use serde_json::json;
use tokio::process::Command;

use crate::fixture::{
    BridgeBuilder, CommandOutput, DENYING, DESTINATION, Fixture, GRANTING, SHORT_DEFERRAL, SOURCE,
    TIMEOUT, TOKEN, assert_says, tested_program,
};

fn file(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// The fenced blocks of a language in a part of a chapter.
fn blocks<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let fenced = text.split("```").skip(1).step_by(2);
    let own = fenced.filter_map(|it| it.strip_prefix(language)?.strip_prefix('\n'));
    own.collect()
}

/// A bridge with the route `telemetry`, which has these steps.
async fn telemetry(steps: &str, destination: bridge_testkit::MosquittoBuilder) -> Fixture {
    let yaml = format!(
        "archive: {{ keep: 1h }}
sessions:
  plant: {{ url: '{SOURCE}', client_id: bridge }}
  cloud: {{ url: '{DESTINATION}', client_id: bridge }}
routes:
  telemetry:
    from: {{ session: plant, topics: ['sensors/#'] }}
    steps: [{steps}]
    bindings: {{ cloud: {{ session: cloud, {SHORT_DEFERRAL} }} }}
"
    );
    let source = Mosquitto::builder().persistence(false).start();
    let (source, destination) = tokio::join!(source, destination.start());
    let builder = BridgeBuilder::from_yaml(&yaml).with_admin();
    builder.between(source, destination).await
}

/// Runs a script that has to succeed in the folder of the installation, and returns its output.
async fn bash(env: &Fixture, script: &str) -> String {
    let config = env.installation.config_path();
    let script = format!("mqtt-bridge() {{ \"$PROGRAM\" \"$@\"; }}\n{script}");
    let mut bash = Command::new("bash");
    bash.args(["-euo", "pipefail", "-c", &script])
        .current_dir(config.parent().unwrap())
        .env("PATH", search_path())
        .env("PROGRAM", tested_program())
        .env("BRIDGE_CONFIG", &config)
        .env("API", format!("{}/api/v1", env.admin_url()))
        .env("TOKEN", TOKEN)
        .env("NO_PROXY", "127.0.0.1");
    let child = bash.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let said = CommandOutput::of(child.unwrap()).await;
    assert_eq!(said.code, 0, "{script}\n{}", said.all());
    said.out
}

async fn until_answer(env: &Fixture, path: &str, words: &str) {
    let has_words = async || {
        env.admin()
            .get(path)
            .await
            .to_string()
            .contains(words)
            .then_some(())
    };
    wait_for(words, TIMEOUT, has_words).await;
}

#[tokio::test]
async fn the_guide_with_curl_leads_from_a_refusal_to_its_redrive() {
    let _ = ["curl", "jq"].map(require_program);
    let guide = fs::read_to_string(file("../../docs/src/api-guide.md")).unwrap();
    let (before, after) = guide.split_once("Allow the topic at the cloud").unwrap();
    let env = telemetry("", Mosquitto::builder().acl(DENYING)).await;
    env.publish([RawPublish::new("sensors/door", "open")]).await;
    until_answer(&env, "/conditions", r#""type":"dead_letters""#).await;
    let mut receiver = env.subscriber().await;

    let looked = bash(&env, &blocks(before, "sh").concat()).await;
    env.destination.reload(GRANTING).await;
    let redriven = bash(
        &env,
        &[blocks(before, "sh")[0], &blocks(after, "sh").concat()].concat(),
    )
    .await;

    assert_says(&looked, &blocks(before, "text"));
    assert_eq!(redriven, blocks(after, "text").concat());
    assert_eq!(receiver.recv(TIMEOUT).await.unwrap().text(), "open");
}

#[tokio::test]
async fn i32_curl_finds_an_outage_a_loss_a_kill_a_greedy_filter_and_a_silent_meter_of_the_night() {
    let _ = ["curl", "jq"].map(require_program);
    let mut env = telemetry("filter: '.value > 100'", Mosquitto::builder()).await;
    let reading = |meter: u32| RawPublish::new(format!("sensors/{meter}"), r#"{"value":7}"#);
    env.publish([1, 2, 3].map(reading)).await;
    until_answer(&env, "/topics", r#""total":3"#).await;
    env.destination.stop().await;
    env.source.kill().await;
    env.source.restart().await;
    for incident in ["destination_down", "source_loss"] {
        until_answer(&env, "/incidents", incident).await;
    }
    env.bridge.kill().await;
    env.destination.restart().await;
    env.start_again().await;
    env.publish([1, 3, 1, 3].map(reading)).await;
    until_answer(&env, "/bindings", r#""dropped":4"#).await;

    let guide = fs::read_to_string(file("../../docs/src/last-night.md")).unwrap();
    let said = bash(&env, &blocks(&guide, "sh").concat()).await;

    let filter = "telemetry/cloud route.1.filter: 4 in, 4 dropped, 0 out";
    assert_says(
        &said,
        &[
            "destination_down",
            "source_loss",
            "bridge_killed",
            filter,
            "drops",
        ],
    );
    let first_topic = said.lines().rev().nth(2).unwrap();
    assert_says(first_topic, &["sensors/2"]);
}

/// Runs a script of `tests/clients` against a bridge that has refused the readings of two customers.
async fn run_generated_client(script: &str) {
    let env = telemetry("", Mosquitto::builder().acl(DENYING)).await;
    let reading =
        |customer: u32| RawPublish::new("sensors/1", json!({ "customer": customer }).to_string());
    env.publish([1, 2].map(reading)).await;
    until_answer(&env, "/dead-letters", r#""total":2"#).await;
    env.destination.reload(GRANTING).await;
    let mut receiver = env.subscriber().await;
    let guide = fs::read_to_string(file("../../docs/src/api-guide.md")).unwrap();
    let setup = format!(
        "{}api openapi.json > openapi.json\necho '{}' > python-client.yaml\nPATH=\"{}:{}:$PATH\"\n",
        blocks(&guide, "sh")[0],
        blocks(&guide, "yaml")[0],
        generator_folder().join("bin").display(),
        npm_folder().join("node_modules/.bin").display(),
    );

    let said = bash(&env, &(setup + script)).await;

    let expected = "listed 2\nredriven 2\nexported 1 2\nresent 1\nerased 1\nexported 2\n";
    assert!(said.ends_with(expected), "{said}");
    for customer in [1, 2, 2] {
        assert_eq!(
            receiver.recv(TIMEOUT).await.unwrap().payload,
            reading(customer).payload
        );
    }
}

#[tokio::test]
#[ignore = "long suite: it needs openapi-python-client"]
async fn a_generated_client_in_python_lists_redrives_exports_resends_and_erases() {
    run_generated_client(&format!(
        "openapi-python-client generate --path openapi.json --config python-client.yaml --fail-on-warning
PYTHONPATH=mqtt-bridge-client python {}",
        file("tests/clients/operate.py").display()
    ))
    .await;
}

#[tokio::test]
#[ignore = "long suite: it needs openapi-typescript"]
async fn a_generated_client_in_typescript_lists_redrives_exports_resends_and_erases() {
    run_generated_client(&format!(
        "openapi-typescript openapi.json --default-non-nullable=false --output api.d.ts
ln -s {} node_modules
cp {} operate.mts
tsc --strict --module nodenext --target es2022 --skipLibCheck operate.mts
node operate.mjs",
        npm_folder().join("node_modules").display(),
        file("tests/clients/operate.mts").display()
    ))
    .await;
}

#[tokio::test]
async fn the_calls_with_curl_in_the_chapters_on_export_and_erasing_work() {
    let _ = ["curl", "jq"].map(require_program);
    let env = telemetry("", Mosquitto::builder()).await;
    let reading = r#"{"customer":42,"temperature":-3.2,"unit":"°C"}"#;
    env.publish([RawPublish::new("sensors/yard", reading)])
        .await;
    until_answer(&env, "/topics", r#""total":1"#).await;
    let chapters = ["api-guide", "export", "erase"]
        .map(|it| fs::read_to_string(file(&format!("../../docs/src/{it}.md"))).unwrap());
    let calls = chapters[1..].iter().flat_map(|it| blocks(it, "sh"));
    let calls: String = calls.filter(|it| it.starts_with("api ")).collect();

    let said = bash(
        &env,
        &format!("{}{calls}cat day.csv", blocks(&chapters[0], "sh")[0]),
    )
    .await;

    assert_says(&said, &["topic,temp,unit", ",sensors/yard,-3.2,°C"]);
    until_answer(&env, "/jobs", r#""archived":1"#).await;
}
