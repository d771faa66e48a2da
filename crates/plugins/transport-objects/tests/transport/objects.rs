//! S3 and folders: the conformance suite, and what only objects have. DuckDB reads the results.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use bridge_system_tests::recipe::{self, PLANT, Recipe};
use bridge_system_tests::transports::{command, edit, has_condition, has_counts};
use bridge_testkit::systems::{SeaweedFs, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{
    CertificateAuthority, Installation, Mosquitto, RawPublish, TlsFront, executable, wait_for,
};

mod s3 {
    use super::{SeaweedFs, executable};

    bridge_testkit::transport_conformance!(SeaweedFs, executable(), memory);
    bridge_testkit::transport_conformance!(
        #[ignore = "long suite: its server or its client is slow to start"]
        SeaweedFs,
        executable(),
        destination
    );
    bridge_testkit::transport_conformance!(
        #[ignore = "long suite: its server or its client is slow to start"]
        SeaweedFs,
        executable(),
        login
    );
}

async fn writing(binding: &str) -> (ConformanceSetup, PathBuf) {
    let site = ConformanceSetup::sending(executable(), "url: 'file://./out'", binding).await;
    let folder = site.installation.config_path().with_file_name("out");
    (site, folder)
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

fn numbers(all: std::ops::Range<u32>) -> impl Iterator<Item = RawPublish> {
    all.map(|n| RawPublish::new(format!("t{}", n % 10), n.to_string()))
}

#[tokio::test]
async fn the_recipe_for_a_folder_gives_the_answer_of_its_page() {
    const PAGE: &str = "docs/src/objects.md";
    let plant = Mosquitto::start().await;
    let text = recipe::read("config/folder.yaml").replace("10s", "100ms");
    let recipe = Recipe::of_text(executable(), text, &[(PLANT, plant.port())]).await;
    let folder = recipe.installation.config_path().with_file_name("");
    recipe.command("check --connect").await;
    assert!(
        !folder.join("telemetry").exists(),
        "a check creates nothing"
    );

    recipe::publish_as_in(PAGE, &[&plant]).await;
    recipe::publish(&plant, &[("sensors/lamp", "ON")]).await;
    recipe.command("check --connect --publish").await;

    recipe.settled("telemetry", "to-disk", 2, 0).await;
    let python = bridge_testkit::systems::clients_folder().join("bin/python");
    let script = "import duckdb, sys; duckdb.sql('SET enable_progress_bar = false'); \
        print(duckdb.sql(sys.argv[1]).fetchall()[0][1:])";
    let mut query = tokio::process::Command::new(python);
    query.args(["-c", script, &recipe::block(PAGE, "sql")]);
    let output = query.current_dir(folder).output().await.unwrap();
    assert_eq!(output.stdout, b"('sensors/boiler', 21.5)\n", "{output:?}");
}

#[tokio::test]
async fn the_recipe_for_s3_takes_its_credentials_from_the_environment_and_from_a_profile() {
    let (plant, server) = tokio::join!(Mosquitto::start(), SeaweedFs::start());
    let authority = CertificateAuthority::new();
    let front = TlsFront::start(authority.server(), server.port()).await;
    let text = recipe::read("config/s3.yaml")
        .replace(PLANT, &format!("127.0.0.1:{}", plant.port()))
        .replace("my-bucket", "test")
        .replace("linger: 1m", "linger: 10ms")
        .replace(
            "# region: eu-central-1",
            &format!("tls: {{ ca_file: {} }}", authority.certificate().display()),
        );
    let installation =
        Installation::with(|port| format!("{text}monitor: {{ listen: '127.0.0.1:{port}' }}\n"));
    let file = installation.config_path().with_file_name("credentials");
    let keys = format!(
        "aws_access_key_id = bridge\naws_secret_access_key = {}",
        SeaweedFs::SECRET
    );
    fs::write(&file, format!("[plant]\n{keys}\n")).unwrap();
    let endpoint = format!("https://localhost:{}", front.port());
    for (count, variables) in (1..).zip([
        [
            ("AWS_ACCESS_KEY_ID", "bridge"),
            ("AWS_SECRET_ACCESS_KEY", SeaweedFs::SECRET),
        ],
        [
            ("AWS_SHARED_CREDENTIALS_FILE", file.to_str().unwrap()),
            ("AWS_PROFILE", "plant"),
        ],
    ]) {
        let builder = installation
            .bridge(executable())
            .env("AWS_ENDPOINT_URL", &endpoint);
        let builder = variables
            .iter()
            .fold(builder, |builder, (name, value)| builder.env(name, value));
        let mut bridge = builder.start().await;
        recipe::publish_as_in("docs/src/objects.md", &[&plant]).await;
        wait_for("the object is stored", TIMEOUT, async || {
            (server.arrivals_at("telemetry").await.len() == count).then_some(())
        })
        .await;
        bridge.sigterm();
        assert!(bridge.wait().await.success());
    }
}

#[tokio::test]
async fn i35_a_missing_s3_bucket_and_missing_credentials_are_explained() {
    let server = SeaweedFs::start().await;
    let key = "access_key_id: admin, secret_access_key: admin-secret";
    let session = format!(
        "url: 's3://missing', endpoint: '{}', {key}",
        server.destination().0
    );
    let site = ConformanceSetup::sending(executable(), &session, "").await;
    has_condition(&site, "NoSuchBucket").await;
    let (succeeded, said) = command(&site, "check --connect").await;
    assert!(!succeeded && said.contains("NoSuchBucket"), "{said}");

    site.installation.edit(|text| text.replace(key, ""));
    let mut check = tokio::process::Command::new(executable());
    check
        .args(["check", "--connect"])
        .arg(site.installation.config_path());
    // No test asks the metadata service of its machine.
    check
        .env_clear()
        .env("HOME", "/nonexistent")
        .env("AWS_METADATA_ENDPOINT", "http://127.0.0.1:1");
    let said = String::from_utf8(check.output().await.unwrap().stdout).unwrap();
    assert!(said.contains("found no credentials"), "{said}");
}

#[tokio::test]
async fn i07_messages_wait_in_the_queue_until_their_object_is_full_or_old() {
    let (mut site, folder) = writing("batch: { max_messages: 100, linger: 1h }").await;
    site.publish(numbers(0..250)).await;
    has_counts(&site, |ledger| {
        (ledger.delivered, ledger.queued) == (200, 50)
    })
    .await;
    assert_eq!(files(&folder).len(), 2);
    assert_eq!(
        site.api("GET", "conditions").await["items"],
        serde_json::json!([])
    );

    edit(&site, "1h", "1s").await;
    site.until(|ledger| ledger.delivered == 250).await;

    edit(&site, "linger: 1s", "linger: 1h").await;
    site.publish(numbers(250..260)).await;
    has_counts(&site, |ledger| ledger.queued == 10).await;
    site.bridge.sigterm();
    assert!(site.bridge.wait().await.success());
    site.installation.edit(|text| text.replace("1h", "1s"));
    site.bridge.relaunch();
    site.subscribed().await;
    site.until(|ledger| ledger.delivered == 10).await;
    let rows = SeaweedFs::read_folder(&folder).await;
    let payloads: Vec<_> = rows
        .iter()
        .map(|row| row["payload"].as_str().unwrap())
        .collect();
    assert_eq!(
        payloads,
        (0..260).map(|n| n.to_string()).collect::<Vec<_>>()
    );
    let date = rows[0]["date"].as_str().unwrap();
    assert!(rows[0]["received"].as_str().unwrap().starts_with(date));
}

#[tokio::test]
async fn i07_kills_leave_no_partial_file_and_lose_no_binary_payload() {
    let (mut site, folder) = writing("batch: { max_messages: 50, linger: 10ms }").await;
    let payload = |n: u32| [&[0xff, b'\n', 0][..], &n.to_be_bytes().repeat(500)].concat();
    for round in 0..6 {
        let all = round * 1_000..(round + 1) * 1_000;
        site.publish(all.map(|n| RawPublish::new("t", payload(n))))
            .await;
        site.kill_and_start().await;
    }
    site.publish([RawPublish::new("t", payload(6_000))]).await;
    let expected: BTreeSet<_> = (0..=6_000).map(payload).collect();
    wait_for("all payloads are in files", TIMEOUT, async || {
        let rows = SeaweedFs::read_folder(&folder).await;
        let texts = rows.iter().map(|row| row["payload"].as_str().unwrap());
        let payloads = texts.map(|text| data_encoding::BASE64.decode(text.as_bytes()).unwrap());
        (payloads.collect::<BTreeSet<_>>() == expected).then_some(())
    })
    .await;
    site.until(bridge_testkit::BindingLedger::is_drained).await;
    for file in files(&folder) {
        assert!(file.to_string_lossy().ends_with(".jsonl.gz"), "{file:?}");
    }
}

#[tokio::test]
async fn i07_two_bridges_with_the_same_names_lose_nothing_in_one_folder() {
    let folder = tempfile::tempdir().unwrap();
    let session = format!("url: 'file://{}'", folder.path().display());
    let write = async |all: std::ops::Range<u32>| {
        let site = ConformanceSetup::sending(
            executable(),
            &session,
            "batch: { max_messages: 2, linger: 10ms }",
        )
        .await;
        site.publish(numbers(all)).await;
        site.until(|ledger| ledger.delivered == 500).await;
    };
    tokio::join!(write(0..500), write(500..1_000));
    let rows = SeaweedFs::read_folder(folder.path()).await;
    let payloads = rows.iter().map(|row| row["payload"].as_str().unwrap());
    let found: BTreeSet<u32> = payloads.map(|text| text.parse().unwrap()).collect();
    assert_eq!(found, (0..1_000).collect());
}

#[tokio::test]
async fn i08_late_readings_make_few_files_and_keep_their_order_within_their_folder() {
    let (site, folder) =
        writing("path: 'day={.day}', batch: { max_messages: 100, linger: 1h }").await;
    let reading = |n: u32| format!(r#"{{"day":{},"n":{n}}}"#, n % 2);
    site.publish((0..400).map(|n| RawPublish::new("t", reading(n))))
        .await;
    site.until(|ledger| ledger.delivered == 400).await;
    for day in 0..2 {
        let folder = folder.join(format!("day={day}"));
        assert_eq!(files(&folder).len(), 2);
        let rows = SeaweedFs::read_folder(&folder).await;
        let found: Vec<_> = rows
            .iter()
            .map(|row| row["payload"].as_str().unwrap())
            .collect();
        assert_eq!(
            found,
            (day..400).step_by(2).map(reading).collect::<Vec<_>>()
        );
    }
}

#[tokio::test]
async fn i35_a_blocked_folder_holds_the_binding_and_a_bad_name_costs_one_message() {
    let given_up = "max_attempts: 1, deferred: { window: 1s, retry_interval: 1s }";
    let (site, folder) = writing(&format!("batch: {{ linger: 10ms }}, {given_up}")).await;
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("route"), "").unwrap();
    site.publish(numbers(0..100)).await;
    has_condition(&site, "Not a directory").await;
    let (succeeded, said) = command(&site, "check --connect").await;
    assert!(!succeeded && said.contains("not a directory"), "{said}");
    assert_eq!(site.until(|ledger| ledger.queued == 100).await.deferred, 0);
    fs::remove_file(folder.join("route")).unwrap();
    site.until(|ledger| ledger.delivered == 100).await;

    edit(&site, "batch:", "path: '{topic}', batch:").await;
    site.publish(["..", &"a".repeat(300)].map(|topic| RawPublish::new(topic, "1")))
        .await;
    site.until(|ledger| (ledger.delivered, ledger.dead_letters) == (101, 1))
        .await;
    assert_eq!(files(&folder.join("%2E%2E")).len(), 1);
}

#[tokio::test]
async fn i14_messages_for_a_folder_wait_while_the_volume_is_full() {
    let volume = Installation::with(|_| String::new());
    let _holder = volume.mount_volume(1).await;
    let filler = volume.data_dir().join("filler");
    assert!(fs::write(&filler, vec![1; 2 << 20]).is_err());
    let session = format!("url: 'file://{}'", volume.data_dir().display());
    let site = ConformanceSetup::sending(executable(), &session, "batch: { linger: 10ms }").await;
    site.publish(numbers(0..100)).await;
    has_condition(&site, "No space left on device").await;
    fs::remove_file(filler).unwrap();
    site.until(|ledger| ledger.delivered == 100).await;
    assert_eq!(SeaweedFs::read_folder(&volume.data_dir()).await.len(), 100);
}

#[tokio::test]
async fn i12_a_queue_whose_latest_attempt_has_failed_does_not_wait_for_linger() {
    let (site, folder) = writing("batch: { linger: 1h, max_messages: 3 }").await;
    site.is_in(&["live"]).await;
    fs::write(&folder, "").unwrap();
    site.publish(numbers(0..5)).await;
    has_condition(&site, "not a directory").await;
    site.until(|ledger| ledger.queued == 5).await;
    fs::remove_file(folder).unwrap();
    site.until(|ledger| ledger.delivered == 5).await;
}

#[tokio::test]
async fn i43_nobody_reads_a_file_who_cannot_read_the_data_folder() {
    use std::os::unix::fs::PermissionsExt as _;

    let (mut site, folder) = writing("path: '{topic}', batch: { max_messages: 1 }").await;
    for (topic, mode) in [("first", 0o755), ("second", 0o700)] {
        fs::set_permissions(
            site.installation.data_dir(),
            fs::Permissions::from_mode(mode),
        )
        .unwrap();
        site.kill_and_start().await;
        site.subscribed().await;
        site.publish([RawPublish::new(topic, "1")]).await;
        let folder = folder.join(topic);
        bridge_testkit::wait_until("the file is written", TIMEOUT, || {
            !files(&folder).is_empty()
        })
        .await;
        for path in files(&folder).iter().chain([&folder]) {
            let found = fs::metadata(path).unwrap().permissions().mode() & 0o777;
            assert_eq!(found & !(mode & 0o750), 0, "{}: {found:o}", path.display());
        }
    }
}
