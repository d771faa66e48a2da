//! Data folders and databases of earlier releases: this version delivers their messages, and reads their
//! archive, their trail and the state of their steps.

#[cfg(all(feature = "full", feature = "kafka"))]
mod book;
mod brokers;
#[cfg(feature = "postgres")]
mod group;
mod killed;
#[cfg(feature = "postgres")]
mod previous;
#[cfg(feature = "postgres")]
mod tables;
mod windows;

use std::path::{Path, PathBuf};
use std::{env, fs};

use bridge_testkit::{Mosquitto, Postgres, RawPublish, TestConfig};

use crate::fixture::{Bridge, TIMEOUT, json_of, publish, stdout_of, subscriber};

/// Each folder in it has the name of a release.
const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/releases");

/// Each topic with a number above 5 raises an alarm.
fn with_alarms(source: &Mosquitto, destination: &Mosquitto) -> TestConfig {
    TestConfig::between(source.url(), destination.url())
        .top("archive: { keep: 3650d }")
        .top("trail: { keep: 3650d }")
        .route("steps: [alarm: { raise: '. > 5' }, transform: .state]")
}

/// The section `store` for this database, with more `fields`.
pub(super) fn store(database: &Postgres, fields: &str) -> String {
    let (url, password) = (database.url(), Postgres::PASSWORD);
    format!("store: {{ postgres: {{ url: '{url}', password: '{password}', {fields} }} }}")
}

/// Copies a data folder, without its socket and without the files that only keep space free.
fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in from.read_dir().unwrap() {
        let entry = entry.unwrap().path();
        let target = to.join(entry.file_name().unwrap());
        if entry.is_dir() {
            copy(&entry, &target);
        } else if entry.ends_with("lock") {
            // Its text has the name of the host.
            fs::write(&target, "").unwrap();
        } else if entry.is_file() && !["reserve", ".spare"].iter().any(|it| entry.ends_with(it)) {
            fs::copy(&entry, &target).unwrap();
        }
    }
}

/// The folder of each release.
fn releases() -> Vec<PathBuf> {
    let releases: Vec<PathBuf> = fs::read_dir(FOLDER)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    assert!(!releases.is_empty());
    releases
}

/// The folders of the release `first` and of the later ones.
fn releases_from(first: &str) -> impl Iterator<Item = PathBuf> {
    fn numbers(version: &str) -> Vec<u32> {
        version.split('.').map(|it| it.parse().unwrap()).collect()
    }
    let first = numbers(first);
    let releases = releases().into_iter();
    releases.filter(move |it| numbers(it.file_name().unwrap().to_str().unwrap()) >= first)
}

/// Checks that the bridge has not reported any of its data as unreadable.
fn assert_no_damage(bridge: &Bridge) {
    for words in ["document_unreadable", "damaged", "retained_records_lost"] {
        assert_eq!(bridge.logged(words), 0, "{}", bridge.output());
    }
}

#[tokio::test]
async fn the_data_of_earlier_releases_is_read_and_delivered() {
    for release in releases() {
        let source = Mosquitto::start().await;
        let destination = Mosquitto::start().await;
        let mut arrivals = subscriber(destination.port()).await;
        let builder = Bridge::builder(&with_alarms(&source, &destination));
        let installation = &builder.installation;
        copy(&release.join("alarms"), &installation.data_dir());

        // It fails if there is damage.
        stdout_of(installation, "journal verify DATA").await;
        let dead = json_of(installation, "dead-letters list DATA").await;
        assert_eq!(dead["dead_letters"][0]["topic"], "dead", "{dead}");
        let found = stdout_of(installation, "find DATA --text 4713").await;
        assert!(
            found.contains("second") && found.contains("merged"),
            "{found}"
        );
        let redrive = "dead-letters redrive --offline --config FILE --all --yes";
        stdout_of(installation, redrive).await;
        let bridge = builder.start().await;
        let arrived = arrivals.collect(4, TIMEOUT).await.unwrap();
        let mut topics: Vec<_> = arrived.iter().map(|message| &*message.topic).collect();
        // Other topics may overtake a deferred message.
        topics.retain(|topic| *topic != "deferred");
        assert_eq!(topics, ["first", "second", "dead"], "{}", release.display());
        bridge
            .until("all are delivered", |ledger| {
                ledger.is_drained() && ledger.delivered == 4
            })
            .await;
        // Only an alarm that is still raised can be cleared.
        publish(source.port(), [RawPublish::new("first", "0")]).await;
        let arrived = arrivals.collect(1, TIMEOUT).await.unwrap();
        assert_eq!(&*arrived[0].payload, b"cleared");
        assert_no_damage(&bridge);
    }
}

/// `cargo xtask release` runs it: writes each part that the data of the release `RELEASE` lacks.
/// `BRIDGE_PROGRAM` may name the program of that release.
#[cfg(all(feature = "full", feature = "kafka"))]
#[tokio::test]
#[ignore = "a tool: it writes the data for the other tests of this module"]
async fn keep_the_data_of_this_release() {
    let release = Path::new(FOLDER).join(env::var("RELEASE").expect("RELEASE names the version"));
    let missing = |part| Some(release.join(part)).filter(|folder| !folder.exists());
    if let Some(folder) = missing("alarms") {
        keep_alarms(&folder).await;
    }
    if missing("windows").is_some() {
        windows::keep(&release).await;
    }
    for setup in [
        killed::Setup::Single,
        killed::Setup::FileLease,
        killed::Setup::Database,
    ] {
        if let Some(folder) = missing(setup.name()) {
            killed::keep(setup, &folder).await;
        }
    }
    if let Some(folder) = missing("group") {
        group::keep(&folder).await;
    }
    if let Some(file) = missing("book.txt") {
        book::keep(&file).await;
    }
}

/// Writes a data folder in which two messages wait, one is deferred and one is a dead letter.
async fn keep_alarms(folder: &Path) {
    let source = Mosquitto::start().await;
    let acl = "topic write first\ntopic write second\ntopic read #\n";
    let mut destination = Mosquitto::builder().acl(acl).start().await;
    let config = |window: &str| {
        with_alarms(&source, &destination)
            .route("delivery: outbox")
            .binding(format!(
                "deferred: {{ window: {window}, retry_interval: 1s }}"
            ))
    };
    let later = config("1h");
    let mut bridge = Bridge::start(&config("1s")).await;
    publish(source.port(), [RawPublish::new("dead", "4710")]).await;
    bridge
        .until("it is a dead letter", |ledger| ledger.dead_letters == 1)
        .await;
    bridge.stop().await;

    bridge.installation.reconfigure(&later);
    bridge.start_again().await;
    publish(source.port(), [RawPublish::new("deferred", "4711")]).await;
    bridge
        .until("it is deferred", |ledger| ledger.deferred == 1)
        .await;
    destination.stop().await;
    let waiting = [
        RawPublish::new("first", "4712"),
        RawPublish::new("second", "4713"),
    ];
    publish(source.port(), waiting).await;
    bridge.queued(2).await;
    bridge.stop().await;
    copy(&bridge.installation.data_dir(), folder);
}
