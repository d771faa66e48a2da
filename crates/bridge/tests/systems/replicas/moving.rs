//! `mqtt-bridge queue move`: from the journal of one bridge to the queue that replicas share, and back.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    DeadLetterInfo, DeferInfo, DeliveryStore as _, Message, MessageId, MessageStage, Name,
    Placement, PutTarget, Reason, ReasonCode, RedriveOrigin, StoredMessage, Timestamp, Topic, View,
};
use bridge_queue::{Journal, JournalOptions, JournalSnapshot};
use bridge_testkit::{
    BindingLedger, BridgeProcess, Installation, MessageCollector, Postgres, TestConfig, wait_for,
    wait_until,
};
use tokio::time::sleep;

use crate::replicas::group::{BRIDGE, Group, Reading, TIMEOUT};

/// A bridge with a journal, between the brokers of a group.
struct Single {
    installation: Installation,
    /// Messages wait in the journal.
    alone: TestConfig,
    /// Messages wait in the database of the group.
    shared: TestConfig,
}

impl Single {
    fn beside(group: &Group, reading: Reading) -> Self {
        let config = TestConfig::between(group.source.url(), group.destination.url());
        let config = config.topics(&["t/#"]);
        let mode = match reading {
            Reading::Shared => "persistent",
            Reading::Ephemeral => "ephemeral",
            Reading::Exclusive => "exclusive",
        };
        let store = format!(
            "store: {{ postgres: {{ url: \"{}\", lease_ttl: 5s }} }}",
            group.database.socket_url(Postgres::USER)
        );
        let shared = config
            .clone()
            .top(store)
            .plant(format!("session_mode: {mode}"));
        let alone = config.plant("session_mode: persistent");
        Self {
            installation: Installation::new(&alone),
            alone,
            shared,
        }
    }

    /// Stops the destination, and runs the bridge until this many messages wait in its journal.
    async fn fill(&self, group: &mut Group, count: u64) {
        let mut bridge = self.installation.bridge(BRIDGE).start().await;
        group.destination.stop().await;
        group.publish_numbers(0..count).await;
        wait_for("the messages are queued", TIMEOUT, async || {
            let ledger = BindingLedger::of(&bridge.metrics().await, "all", "out");
            (ledger.queued == count).then_some(())
        })
        .await;
        bridge.sigterm();
        let status = bridge.wait().await;
        assert_eq!(status.code(), Some(0), "{}", bridge.output());
    }

    fn begin_move(&self, to: &str) -> BridgeProcess {
        self.installation.reconfigure(&self.shared);
        let command = BridgeProcess::builder(BRIDGE).args(["queue", "move", "--to", to]);
        let command = command.arg("--config").arg(self.installation.config_path());
        command.spawn()
    }

    async fn move_to(&self, to: &str) {
        let mut command = self.begin_move(to);
        let status = command.wait().await;
        assert_eq!(status.code(), Some(0), "{}", command.output());
    }

    /// Runs the bridge with the shared queue while messages are left in the journal.
    async fn warns_of_its_journal(&self, count: u64) {
        self.installation.reconfigure(&self.shared);
        let mut bridge = self.installation.bridge(BRIDGE).start().await;
        wait_until("the log says what is left", TIMEOUT, || {
            let left = format!("event=\"journal_left\" messages={count}");
            bridge.stderr().contains(&left)
        })
        .await;
        bridge.sigterm();
        bridge.wait().await;
    }

    /// Runs the bridge with its journal until all messages have arrived.
    async fn deliver(&self, group: &mut Group, collector: &MessageCollector, count: u64) {
        group.restart_destination(collector, &[]).await;
        self.installation.reconfigure(&self.alone);
        let _bridge = self.installation.bridge(BRIDGE).start().await;
        collector.until(count, TIMEOUT).await;
    }
}

/// Everything that the journal in this data folder has, without the numbers of the entries.
fn content(folder: &Path) -> Vec<String> {
    let mut snapshot = JournalSnapshot::of(folder).unwrap();
    let mut all = Vec::new();
    for binding in snapshot.bindings() {
        for view in [View::Queue, View::Deferred, View::DeadLetters] {
            snapshot.visit(&binding, view, |_, entry| {
                let entry = entry.unwrap();
                let (message, why) = (entry.message, (entry.deferred, entry.dead_letter));
                all.push(format!("{binding} {view:?} {message:?} {why:?}"));
            });
        }
    }
    all
}

fn assert_once_and_in_order(collector: &MessageCollector) {
    let tally = collector.tally();
    assert_eq!((tally.duplicates(), tally.out_of_order()), (0, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i08_a_pair_goes_on_with_the_journal_of_a_single_bridge_in_order() {
    const MESSAGES: u64 = 2_000;
    let mut group = Group::start(0, Reading::Exclusive).await;
    let collector = group.collector().await;
    let single = Single::beside(&group, Reading::Exclusive);
    single.fill(&mut group, MESSAGES).await;
    single.move_to("postgres").await;
    group.restart_destination(&collector, &[]).await;
    group.add().await;
    group.add().await;
    collector.until(MESSAGES, TIMEOUT).await;
    assert_once_and_in_order(&collector);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_runs_takes_over_what_was_moved_and_prevents_the_way_back() {
    const MESSAGES: u64 = 2_000;
    let mut group = Group::start(0, Reading::Shared).await;
    let collector = group.collector().await;
    let single = Single::beside(&group, Reading::Shared);
    single.fill(&mut group, MESSAGES).await;
    group.restart_destination(&collector, &[]).await;
    group.add().await;
    single.move_to("postgres").await;
    collector.until(MESSAGES, TIMEOUT).await;
    assert_once_and_in_order(&collector);
    let mut refused = single.begin_move("journal");
    let status = refused.wait().await;
    assert_eq!(status.code(), Some(3), "{}", refused.output());
    let said = refused.stderr();
    assert!(said.contains("runs; stop all replicas"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_go_back_to_the_journal() {
    const MESSAGES: u64 = 2_000;
    for reading in [Reading::Shared, Reading::Exclusive] {
        let mut group = Group::start(0, reading).await;
        let collector = group.collector().await;
        let single = Single::beside(&group, reading);
        single.fill(&mut group, MESSAGES).await;
        single.warns_of_its_journal(MESSAGES).await;
        single.move_to("postgres").await;
        single.move_to("journal").await;
        single.deliver(&mut group, &collector, MESSAGES).await;
        assert_once_and_in_order(&collector);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_move_that_is_killed_and_repeated_loses_and_doubles_nothing() {
    const MESSAGES: u64 = 20_000;
    let mut group = Group::start(0, Reading::Shared).await;
    let collector = group.collector().await;
    let single = Single::beside(&group, Reading::Shared);
    single.fill(&mut group, MESSAGES).await;
    for to in ["postgres", "journal"] {
        for pause in [50, 100, 200, 400, 800, 1_600].map(Duration::from_millis) {
            let mut command = single.begin_move(to);
            sleep(pause).await;
            command.kill().await;
        }
        single.move_to(to).await;
    }
    single.deliver(&mut group, &collector, MESSAGES).await;
    assert_once_and_in_order(&collector);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_changes_on_the_way_to_the_database_and_back() {
    let group = Group::start(0, Reading::Shared).await;
    let single = Single::beside(&group, Reading::Shared);
    let folder = single.installation.data_dir();
    let (journal, _) = Journal::open(&folder, JournalOptions::default()).unwrap();
    let (first_refusal, last_refusal) = (Timestamp::from_millis(1), Timestamp::from_millis(2));
    let deferred = Placement::Deferred(DeferInfo {
        reason: Reason::Broker(ReasonCode::NOT_AUTHORIZED),
        first_refusal,
        last_refusal,
        attempts: 3,
        overtaken: true,
    });
    let given_up = Placement::DeadLetter(DeadLetterInfo {
        reason: Reason::PacketTooLarge,
        reason_string: Some("more than 1 KiB".to_owned()),
        first_refusal,
        last_refusal,
        attempts: 1,
    });
    for (number, here, there) in [
        (1, Placement::Queue, Placement::Queue),
        (2, deferred, Placement::Queue),
        (3, given_up.clone(), given_up),
    ] {
        let received = Timestamp::from_millis(number);
        let mut message = Message::new(Topic::parse("t/1").unwrap(), vec![0, 159]);
        message.retain = true;
        message.properties.user_properties = vec![("a".to_owned(), "\u{e4}".to_owned())].into();
        let stored = StoredMessage {
            id: MessageId::new(received, [7; 10]),
            cause: Some(RedriveOrigin {
                id: MessageId::new(received, [8; 10]),
                redrives: 2,
            }),
            original: None,
            stage: MessageStage::Ready,
            session: Name::parse("plant").unwrap(),
            received,
            message,
        };
        let to = [("all/out", here), ("gone/out", there)];
        let to = to.map(|(binding, placement)| PutTarget {
            binding: binding.parse().unwrap(),
            placement,
        });
        journal.put(Arc::new(stored), to.into()).await.unwrap();
    }
    journal.close();
    let before = content(&folder);
    assert_eq!(before.len(), 6);

    single.move_to("postgres").await;
    let places = "SELECT bridge, place FROM bridge_waiting GROUP BY 1, 2 ORDER BY 2";
    assert_eq!(
        group.database.sql(places).await,
        "test|dead_letter\ntest|deferred\ntest|queue"
    );
    single.move_to("journal").await;
    assert_eq!(content(&folder), before);
    assert_eq!(group.database.sql(places).await, "");
}
