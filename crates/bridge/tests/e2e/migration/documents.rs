//! Stored documents that are damaged, or that a newer program has written (I14).

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use bridge_testkit::{Mosquitto, Postgres, RawPublish, TestConfig, wait_for};

use crate::fixture::{Bridge, TIMEOUT, assert_says, publish, subscriber};

const DAMAGED: &str = r#"{"cut":"#;
const NEWER: &str = "version 99\n{}";

/// The beginnings of the names of the documents that each start reads.
const NAMES: [&str; 5] = [
    "client-ids.json",
    "clock",
    "filters-",
    "queues.json",
    "restores.json",
];

/// A stopped bridge that has written its documents. One of its two bindings is paused.
struct Stopped {
    bridge: Bridge,
    source: Mosquitto,
    destination: Mosquitto,
    database: Option<Postgres>,
}

impl Stopped {
    async fn new(database: Option<Postgres>) -> Self {
        let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
        let mut config = TestConfig::between(source.url(), destination.url());
        if let Some(database) = &database {
            let store = super::releases::store(database, "");
            config = config.top(store).plant("session_mode: exclusive");
        }
        let builder = Bridge::builder(&config).with_admin();
        let other = "    bindings:\n      other: { session: cloud, topic: other }\n";
        let builder = builder.replace("    bindings:\n", other);
        let bridge = builder.ready_at("full").start().await;
        bridge.run("bindings pause all/other").await;
        let mut env = Self {
            bridge,
            source,
            destination,
            database,
        };
        wait_for("the documents are written", TIMEOUT, async || {
            let all = env.documents().await;
            let has = |start: &&str| all.keys().any(|name| name.starts_with(start));
            NAMES.iter().all(has).then_some(())
        })
        .await;
        env.bridge.stop().await;
        env
    }

    /// The file `clock` with its copies, and the documents in the folder `state`.
    fn files(&self) -> BTreeMap<String, PathBuf> {
        let data = self.bridge.installation.data_dir();
        let folders = [(data.join("state"), ""), (data, "clock")];
        let mut files = BTreeMap::new();
        for (folder, start) in folders.iter().filter(|(it, _)| it.is_dir()) {
            for entry in folder.read_dir().unwrap().map(Result::unwrap) {
                let name = entry.file_name().into_string().unwrap();
                if name.starts_with(start) && !name.starts_with('.') {
                    files.insert(name, entry.path());
                }
            }
        }
        files
    }

    /// The text of each document, by its name.
    async fn documents(&self) -> BTreeMap<String, String> {
        let mut all = BTreeMap::new();
        if let Some(database) = &self.database {
            let query = "SELECT json_object_agg(name, document) FROM bridge_state";
            all = serde_json::from_str(&database.sql(query).await).unwrap();
        }
        for (name, path) in self.files() {
            // A temporary file may be gone by now.
            if let Ok(text) = fs::read_to_string(path) {
                all.insert(name, text);
            }
        }
        all
    }

    /// Gives each document this text, and starts the bridge. It has to deliver, and to name each document in its
    /// log and in a condition. Returns these names.
    async fn start_with(&mut self, text: &str) -> Vec<String> {
        let mut names: Vec<_> = self.documents().await.into_keys().collect();
        names.retain(|name| NAMES.iter().any(|start| name.starts_with(start)));
        for path in self.files().values() {
            fs::write(path, text).unwrap();
        }
        if let Some(database) = &self.database {
            let update = format!("UPDATE bridge_state SET document = '{text}'");
            database.sql(&update).await;
        }
        let mut receiver = subscriber(self.destination.port()).await;
        self.bridge.start_with_empty_log().await;
        publish(self.source.port(), [RawPublish::new("t", "4711")]).await;
        assert_eq!(receiver.recv(TIMEOUT).await.unwrap().text(), "4711");
        for name in &names {
            let words = format!("the document {name} ");
            self.bridge.until_logged(&words, 1).await;
            let conditions = self.bridge.admin().get("/conditions").await.to_string();
            assert_says(&conditions, &["store_damaged", &words]);
        }
        let log = self.bridge.stderr();
        let events = log.lines().filter(|it| it.contains("document_unreadable"));
        assert_eq!(
            events.filter(|it| it.contains("client-ids.json")).count(),
            1
        );
        names
    }

    /// A new pause has to survive a restart.
    async fn pause_and_restart(&mut self) {
        self.bridge.run("bindings pause all/other").await;
        self.bridge.restart().await;
        self.bridge.until_status("paused").await;
        self.bridge.stop().await;
    }
}

async fn keeps_the_damaged_texts(database: Option<Postgres>) {
    let mut env = Stopped::new(database).await;
    let names = env.start_with(DAMAGED).await;
    env.pause_and_restart().await;
    let all = env.documents().await;
    for name in names {
        let mut own = all.iter().filter(|(it, _)| it.starts_with(&name));
        assert!(own.any(|(_, text)| text == DAMAGED), "{name}: {all:#?}");
    }
}

async fn leaves_the_newer_texts(database: Option<Postgres>) {
    let mut env = Stopped::new(database).await;
    let names = env.start_with(NEWER).await;
    env.pause_and_restart().await;
    let all = env.documents().await;
    for name in names {
        assert_eq!(all[&name], NEWER, "{name}");
    }
}

#[tokio::test]
async fn i14_damaged_documents_in_a_data_folder_are_reported_and_kept_and_the_bridge_delivers() {
    keeps_the_damaged_texts(None).await;
}

#[tokio::test]
async fn i14_newer_documents_in_a_data_folder_stay_as_they_are_and_the_bridge_delivers() {
    leaves_the_newer_texts(None).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn i14_damaged_documents_in_a_database_are_reported_and_kept_and_the_bridge_delivers() {
    keeps_the_damaged_texts(Some(Postgres::start().await)).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn i14_newer_documents_in_a_database_stay_as_they_are_and_the_bridge_delivers() {
    leaves_the_newer_texts(Some(Postgres::start().await)).await;
}

#[tokio::test]
async fn i14_a_running_bridge_writes_its_pauses_again_if_their_document_is_damaged() {
    // Each of these is valid JSON.
    for damage in [
        |text: &str| text.replace("paused", "pauzed"),
        |_: &str| "{}".to_owned(),
    ] {
        let mut env = Stopped::new(None).await;
        env.bridge.start_again().await;
        let file = &env.files()["queues.json"];
        fs::write(file, damage(&fs::read_to_string(file).unwrap())).unwrap();
        env.bridge.run("bindings resume all/out").await;
        env.bridge.until_logged("queues.json is damaged", 1).await;
        env.bridge.restart().await;
        env.bridge.until_status("paused").await;
    }
}
