//! Builds and runs the chapter "Write a transport" as its reader would.

use std::fs;
use std::path::Path;

use bridge_testkit::transport_conformance::PATIENCE;
use bridge_testkit::{Installation, Ledger, Mosquitto, Publish, RawClient};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::process::Command;

/// All blocks of the chapter in one language.
fn blocks(language: &str) -> String {
    let chapter = include_str!("../../../../docs/src/write-a-transport.md");
    let blocks = chapter.split("```").skip(1).step_by(2);
    blocks
        .filter_map(|block| block.strip_prefix(language))
        .collect()
}

#[tokio::test]
async fn the_transport_of_the_book_is_built_outside_the_workspace_and_carries_messages() {
    let (root, folder) = (
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../..")
            .canonicalize()
            .unwrap(),
        tempfile::tempdir().unwrap(),
    );
    fs::create_dir(folder.path().join("src")).unwrap();
    fs::write(
        folder.path().join("Cargo.toml"),
        blocks("toml").replace("../bridge", root.to_str().unwrap()),
    )
    .unwrap();
    fs::write(folder.path().join("src/main.rs"), blocks("rust")).unwrap();
    fs::copy(root.join("Cargo.lock"), folder.path().join("Cargo.lock")).unwrap();
    // This folder is kept, so only the first run compiles the libraries.
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("write-a-transport");
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .args([
            "build",
            "--offline",
            "--config",
            "profile.dev.debug=false",
            "--target-dir",
        ])
        .arg(&target);
    let built = cargo.current_dir(&folder).output().await.unwrap();
    assert!(
        built.status.success(),
        "{}",
        String::from_utf8_lossy(&built.stderr)
    );

    let (broker, server) = (
        Mosquitto::start().await,
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
    );
    let installation = Installation::with(|monitor| {
        let yaml = blocks("yaml")
            .replace("mqtt://localhost:1883", &broker.url())
            .replace("localhost:7000", &server.local_addr().unwrap().to_string());
        format!("{yaml}monitor: {{ listen: '127.0.0.1:{monitor}' }}\n")
    });
    let bridge = installation
        .bridge(target.join("debug/my-bridge"))
        .start()
        .await;
    let mut client = RawClient::connect(broker.port(), "sensor").await.unwrap();
    client
        .publish_all(
            ["21", "hot", "22"].map(|payload| Publish::new("sensors/boiler", payload)),
            1,
        )
        .await
        .expect_all_accepted();
    let conversation = async {
        let mut stream = BufReader::new(server.accept().await.unwrap().0);
        for (payload, answer) in [
            ("21", "BUSY\n"),
            ("21", "OK\n"),
            ("hot", "NO not a number\n"),
            ("22", "OK\n"),
        ] {
            let mut line = String::new();
            stream.read_line(&mut line).await.unwrap();
            assert_eq!(line, format!("boiler={payload}\n"));
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    };
    tokio::time::timeout(PATIENCE, conversation).await.unwrap();
    Ledger::until(
        &bridge,
        ("telemetry", "to-panel"),
        "all have settled",
        PATIENCE,
        |ledger| ledger.delivered == 2 && ledger.dead_letters == 1,
    )
    .await;
}
