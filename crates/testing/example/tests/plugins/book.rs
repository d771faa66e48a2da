//! Builds and runs the chapters "Write a transport" and "Write a step" as a reader would.

use std::fs;
use std::path::Path;
use std::process::Command;

use bridge_testkit::transport_conformance::TIMEOUT;
use bridge_testkit::{BindingLedger, Installation, Mosquitto, RawClient, RawPublish};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

const TRANSPORT: &str = include_str!("../../../../../docs/src/write-a-transport.md");
const STEP: &str = include_str!("../../../../../docs/src/write-a-step.md");

/// All blocks of a chapter in one language.
fn blocks(chapter: &str, language: &str) -> String {
    let blocks = chapter.split("```").skip(1).step_by(2);
    blocks
        .filter_map(|block| block.strip_prefix(language))
        .collect()
}

/// `build.rs` has compiled the code of the chapter in this package, which has the same dependencies.
#[test]
fn the_package_of_the_book_finds_its_dependencies_outside_the_workspace() {
    [TRANSPORT, STEP]
        .into_iter()
        .for_each(finds_its_dependencies);
}

fn finds_its_dependencies(chapter: &str) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let (root, folder) = (root.canonicalize().unwrap(), tempfile::tempdir().unwrap());
    let manifest = blocks(chapter, "toml").replace("../bridge", root.to_str().unwrap());
    fs::create_dir(folder.path().join("src")).unwrap();
    fs::write(folder.path().join("Cargo.toml"), &manifest).unwrap();
    fs::write(folder.path().join("src/main.rs"), blocks(chapter, "rust")).unwrap();
    fs::copy(root.join("Cargo.lock"), folder.path().join("Cargo.lock")).unwrap();
    let mut cargo = Command::new(env!("CARGO"));
    let tree = cargo.args(["tree", "--offline", "--depth", "1"]);
    let tree = tree.current_dir(&folder).output().unwrap();
    assert!(tree.status.success(), "{tree:?}");
    let code = blocks(chapter, "rust");
    let used = code
        .lines()
        .filter_map(|line| line.strip_prefix("use ")?.split(':').next());
    for name in used.filter(|name| *name != "std") {
        let line = format!("\n{} = ", name.replace('_', "-"));
        assert!(manifest.contains(&line), "the package lacks {name}");
    }
}

#[test]
fn the_step_of_the_book_passes_the_test_in_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let check = |yaml: String| {
        fs::write(folder.path().join("bridge.yaml"), yaml).unwrap();
        let mut program = Command::new(env!("CARGO_BIN_EXE_my-steps"));
        let program = program.args(["check", "bridge.yaml"]).current_dir(&folder);
        String::from_utf8(program.output().unwrap().stdout).unwrap()
    };
    for (factor, expected) in [
        ("0.5", "bindings 1, tests 1"),
        ("2", "as message 2, meters/usage gets `84`"),
        ("0", "every difference would be 0"),
    ] {
        let said = check(blocks(STEP, "yaml").replace("0.5", factor));
        assert!(said.contains(expected), "{said}");
    }
}

#[tokio::test]
async fn the_transport_of_the_book_carries_messages() {
    let (broker, server) = (
        Mosquitto::start().await,
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
    );
    let installation = Installation::with(|monitor| {
        let yaml = blocks(TRANSPORT, "yaml")
            .replace("mqtt://localhost:1883", &broker.url())
            .replace("localhost:7000", &server.local_addr().unwrap().to_string());
        format!("{yaml}monitor: {{ listen: '127.0.0.1:{monitor}' }}\n")
    });
    let bridge = installation
        .bridge(env!("CARGO_BIN_EXE_my-bridge"))
        .start()
        .await;
    let mut client = RawClient::connect(broker.port(), "sensor").await.unwrap();
    client
        .publish_all(
            ["21", "hot", "22"].map(|payload| RawPublish::new("sensors/boiler", payload)),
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
    tokio::time::timeout(TIMEOUT, conversation).await.unwrap();
    BindingLedger::until(
        &bridge,
        ("telemetry", "to-panel"),
        "all have settled",
        TIMEOUT,
        |ledger| ledger.delivered == 2 && ledger.dead_letters == 1,
    )
    .await;
}
