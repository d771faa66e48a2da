//! Builds and runs the chapters "Write a transport" and "Write a step" as a reader would.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use bridge_testkit::transport_conformance::TIMEOUT;
use bridge_testkit::{BindingLedger, Installation, Mosquitto, RawClient, RawPublish};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

const TRANSPORT: &str = include_str!("../../../../../docs/dev/write-a-transport.md");
const STEP: &str = include_str!("../../../../../docs/dev/write-a-step.md");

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

fn root() -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    root.canonicalize().unwrap()
}

/// The package of a chapter, in a folder outside the repository.
fn package(chapter: &str) -> TempDir {
    let (root, folder) = (root(), tempfile::tempdir().unwrap());
    let manifest = blocks(chapter, "toml").replace("../mqtt-bridge", root.to_str().unwrap());
    fs::create_dir(folder.path().join("src")).unwrap();
    fs::write(folder.path().join("Cargo.toml"), manifest).unwrap();
    fs::write(folder.path().join("src/main.rs"), blocks(chapter, "rust")).unwrap();
    fs::copy(root.join("Cargo.lock"), folder.path().join("Cargo.lock")).unwrap();
    folder
}

fn succeeded(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {errors}");
    String::from_utf8(output.stdout).unwrap()
}

fn finds_its_dependencies(chapter: &str) {
    let (folder, manifest) = (package(chapter), blocks(chapter, "toml"));
    let mut cargo = Command::new(env!("CARGO"));
    let tree = cargo.args(["tree", "--offline", "--depth", "1"]);
    succeeded(tree.current_dir(&folder));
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

#[test]
fn a_program_of_the_book_has_the_allocator_of_the_bridge() {
    assert_has_the_allocator(Path::new(env!("CARGO_BIN_EXE_my-steps")));
}

/// mimalloc reserves memory only when the program allocates with it.
fn assert_has_the_allocator(program: &Path) {
    let mut command = Command::new(program);
    let output = command.arg("--version").env("MIMALLOC_VERBOSE", "1");
    let said = String::from_utf8(output.output().unwrap().stderr).unwrap();
    assert!(said.contains("mimalloc: reserved"), "{said}");
}

#[tokio::test]
async fn the_transport_of_the_book_carries_messages_in_both_directions() {
    carries_messages(Path::new(env!("CARGO_BIN_EXE_my-bridge"))).await;
}

#[tokio::test]
#[ignore = "long suite: it compiles the whole bridge once more"]
async fn the_transport_of_the_book_is_built_outside_the_repository_with_the_files_of_its_image() {
    let folder = package(TRANSPORT);
    // Later runs use the compiled libraries again.
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("my-bridge");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--offline", "--config", "profile.dev.debug=false"]);
    succeeded(cargo.env("CARGO_TARGET_DIR", &target).current_dir(&folder));
    let program = target.join("debug/my-bridge");
    assert_has_the_allocator(&program);
    carries_messages(&program).await;

    let commands = blocks(TRANSPORT, "sh");
    let collect = commands.lines().find(|line| line.contains("files.sh"));
    let collect = (collect
        .unwrap()
        .replace("../mqtt-bridge", root().to_str().unwrap()))
    .replace("target/release/my-bridge", program.to_str().unwrap());
    succeeded(
        Command::new("sh")
            .args(["-c", &collect])
            .current_dir(&folder),
    );
    // The program sees only the files of the image.
    let mut alone = Command::new("unshare");
    alone.args(["--map-root-user", "--root", "image/root"]);
    let schema = succeeded((alone.args(["/usr/bin/mqtt-bridge", "schema"])).current_dir(&folder));
    for words in ["between label and value", "RabbitMQ", "JetStream", "s3://"] {
        assert!(schema.contains(words), "{words}");
    }
}

async fn expect_line(stream: &mut BufReader<TcpStream>, expected: &str) {
    let mut line = String::new();
    stream.read_line(&mut line).await.unwrap();
    assert_eq!(line, expected);
}

async fn carries_messages(program: &Path) {
    let broker = Mosquitto::start().await;
    let display = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let scale = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let installation = Installation::with(|monitor| {
        let yaml = blocks(TRANSPORT, "yaml")
            .replace("mqtt://localhost:1883", &broker.url())
            .replace("localhost:7000", &display.local_addr().unwrap().to_string())
            .replace("localhost:7001", &scale.local_addr().unwrap().to_string());
        format!("{yaml}monitor: {{ listen: '127.0.0.1:{monitor}' }}\n")
    });
    let mut bridge = installation.bridge(program).start().await;
    let mut client = RawClient::connect(broker.port(), "sensor").await.unwrap();
    client
        .publish_all(
            ["21", "hot", "22"].map(|payload| RawPublish::new("sensors/boiler", payload)),
            1,
        )
        .await
        .expect_all_accepted();
    let conversation = async {
        let mut stream = BufReader::new(display.accept().await.unwrap().0);
        for (payload, answer) in [
            ("21", "BUSY\n"),
            ("21", "OK\n"),
            ("hot", "NO not a number\n"),
            ("22", "OK\n"),
        ] {
            expect_line(&mut stream, &format!("boiler={payload}\n")).await;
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

    client.subscribe(&[("weights/#", 1)]).await.unwrap();
    // Each reading has a new connection.
    let weigh = async |line: &str, answer: &str| {
        let mut stream = BufReader::new(scale.accept().await.unwrap().0);
        expect_line(&mut stream, "READ\n").await;
        stream.write_all(line.as_bytes()).await.unwrap();
        expect_line(&mut stream, answer).await;
    };
    let conversation = async {
        weigh("nonsense\n", "NO\n").await;
        weigh("flour=25\n", "OK\n").await;
    };
    tokio::time::timeout(TIMEOUT, conversation).await.unwrap();
    // A reading that the bridge has acknowledged survives a crash.
    bridge.kill().await;
    bridge.relaunch();
    let weight = client.recv(TIMEOUT).await.unwrap();
    assert_eq!(
        format!("{} {}", weight.topic, weight.text()),
        "weights/flour 25"
    );
}
