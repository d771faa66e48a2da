//! Tests the admin API of a running bridge with schemathesis. This program sends valid and invalid
//! requests, and checks the answers against the `OpenAPI` description.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use bridge_testkit::{Installation, Mosquitto, PortLease, RawClient, RawPublish, http, wait_for};
use serde_json::Value;

use xtask::build::Build;
use xtask::setup::{self, schemathesis_folder};
use xtask::step::{root, shown};

/// The admin token of the bridge under test.
const TOKEN: &str = "schemathesis-0123456789";
/// For how many seconds schemathesis sends requests.
const SECONDS: &str = "45";
/// How long the whole run may take, also on a slow or busy machine.
const DEADLINE: Duration = Duration::from_secs(300);
const TIMEOUT: Duration = Duration::from_secs(30);

/// The path of the program. It may not be installed yet.
fn program() -> PathBuf {
    schemathesis_folder().join("bin/schemathesis")
}

/// Builds the bridge, starts it between brokers, produces some dead letters, and runs schemathesis.
pub(crate) fn run() -> Result<()> {
    setup::require(&setup::named(&["Mosquitto", "Python", "schemathesis"]))?;
    let bridge = xtask::build::program(Build::Optimized)?;
    let runtime = tokio::runtime::Runtime::new().context("cannot start threads")?;
    runtime.block_on(try_out(&bridge))
}

async fn try_out(program_of_bridge: &Path) -> Result<()> {
    let source = Mosquitto::start().await;
    let fine = Mosquitto::start().await;
    let refusing = Mosquitto::builder().acl("topic read #\n").start().await;
    let admin = PortLease::take();
    let installation = Installation::with(|port| {
        format!(
            "bridge: {{ id: tried }}\n\
             data_dir: data\n\
             monitor: {{ listen: \"127.0.0.1:{port}\" }}\n\
             admin: {{ listen: \"127.0.0.1:{}\", token: {TOKEN} }}\n\
             sessions:\n\
             \x20 plant: {{ url: \"{}\", client_id: plant }}\n\
             \x20 fine: {{ url: \"{}\", client_id: fine }}\n\
             \x20 refusing: {{ url: \"{}\", client_id: refusing }}\n\
             routes:\n\
             \x20 all:\n\
             \x20   from: {{ session: plant, topics: [\"#\"] }}\n\
             \x20   bindings:\n\
             \x20     fine: {{ session: fine }}\n\
             \x20     refusing: {{ session: refusing }}\n",
            admin.port(),
            source.url(),
            fine.url(),
            refusing.url(),
        )
    });
    let mut bridge = installation.bridge(program_of_bridge).start().await;
    let bearer = format!("Bearer {TOKEN}");
    let port = admin.port();
    let asked = async |path: &str| {
        let headers = [("authorization", bearer.as_str())];
        let answer = http::request(port, "GET", path, &headers, "").await.ok()?;
        serde_json::from_str::<Value>(&answer.body).ok()
    };
    // Wait until no message has to go through a queue: a refused message from the queue is deferred
    // first, and becomes a dead letter only later.
    wait_for("the bindings are live", TIMEOUT, async || {
        let bindings = asked("/api/v1/bindings").await?;
        let items = bindings.get("items")?.as_array()?;
        let is_live = |item: &Value| item.get("state").is_some_and(|state| state == "live");
        items.iter().all(is_live).then_some(())
    })
    .await;
    let messages = (0..50).map(|n| RawPublish::new(format!("t/{n}"), format!("{{\"n\": {n}}}")));
    let mut client = RawClient::connect(source.port(), "publisher").await?;
    client
        .publish_all(messages, 100)
        .await
        .expect_all_accepted();
    client.disconnect().await?;
    wait_for("there are dead letters", TIMEOUT, async || {
        let page = asked("/api/v1/dead-letters").await?;
        (page.get("total")?.as_u64() == Some(50)).then_some(())
    })
    .await;

    // Without this parameter, an export that lacks rows breaks its connection on purpose.
    let settings = "[[operations]]\ninclude-operation-id = \"export_messages\"\nparameters = { allow_incomplete = \"true\" }\n";
    std::fs::write(schemathesis_folder().join("schemathesis.toml"), settings)?;
    let mut command = Command::new(program());
    command
        // schemathesis reads its settings from its working directory, and writes a cache there.
        .current_dir(schemathesis_folder())
        .arg("run")
        .arg(root().join("spec/openapi.yaml"))
        .args(["--url", &format!("http://127.0.0.1:{port}")])
        .args(["--header", &format!("Authorization: {bearer}")])
        .args(["--checks", "all"])
        // `positive_data_acceptance`: some texts, such as names and topic filters, have rules that
        // the schema does not contain.
        .args(["--exclude-checks", "positive_data_acceptance"])
        .args(["--exclude-operation-id", "log_in"])
        .args(["--exclude-operation-id", "log_out"])
        // schemathesis cannot produce lines of JSON.
        .args(["--exclude-operation-id", "import"])
        // schemathesis waits for the end of each answer, but the answer of a tap does not end.
        .args(["--exclude-operation-id", "tap"])
        // With `wait`, an answer can take up to 60 s.
        .args(["--max-response-time", "65"])
        // Send the same requests each time, so that a new failure comes from a change of the code.
        .args(["--seed", "1", "--max-time", SECONDS, "--max-examples", "40"])
        .args(["--request-timeout", "70"])
        // Workers are threads, and each parses Python source. In Python 3.11 that fails now and then
        // if two threads do it at once (python/cpython#106905).
        .args(["--workers", "1"])
        .env("PYTHONDONTWRITEBYTECODE", "1");
    let words = shown(&command);
    let mut command = tokio::process::Command::from(command);
    // schemathesis checks its time limit only between requests, so it needs a second limit.
    let status = tokio::time::timeout(DEADLINE, command.kill_on_drop(true).status()).await;
    let status = status.with_context(|| format!("schemathesis did not end within {DEADLINE:?}"))?;
    let status = status.with_context(|| format!("cannot run {words}"))?;
    if let Some(status) = bridge.try_wait() {
        bail!("the bridge has ended: {status}\n{}", bridge.output());
    }
    if !status.success() {
        println!("{}", bridge.stderr());
        bail!(
            "the admin API does not behave as spec/openapi.yaml says: {words} ended with {status}"
        );
    }
    Ok(())
}
