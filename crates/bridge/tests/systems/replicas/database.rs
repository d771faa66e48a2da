//! PostgreSQL as it is operated: failovers, backups, rights, publications and poolers.

use std::fs;

use bridge_testkit::{
    Installation, MessageCollector, Mosquitto, PgBouncer, Postgres, RawClient, TestConfig,
    numbered, trickle, wait_for, wait_until,
};
use tokio::process::Command;
use tokio::sync::oneshot;

use crate::PROGRAM;
use crate::replicas::group::{Group, Reading, TIMEOUT};

impl Group {
    async fn until_logged(&self, replica: usize, event: &str) {
        let bridge = &self.replicas[replica].bridge;
        wait_until(event, TIMEOUT, || bridge.output().contains(event)).await;
    }

    /// Waits until `/readyz` of a replica has these words.
    async fn until_shown(&self, replica: usize, words: &str) -> String {
        wait_for(words, TIMEOUT, async || {
            let answer = self.replicas[replica].bridge.get("/readyz").await.ok()?;
            answer.body.contains(words).then_some(answer.body)
        })
        .await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn a_replica_that_loses_its_queue_keeps_its_ephemeral_session() {
    const WAITING: u64 = 400;
    const ALL: u64 = 3_000;
    let mut group = Group::start(2, Reading::Ephemeral).await;
    let collector = group.collector().await;
    group.destination.stop().await;
    group.publish_numbers(0..WAITING).await;
    group.until_stored(WAITING).await;
    group.replicas[0].bridge.pause();
    // Half of them wait at the source, in the session of the halted replica.
    group.publish_numbers(WAITING..ALL).await;
    group.until_logged(1, "queue_adopted").await;
    group.replicas[0].bridge.resume();
    group.until_logged(0, "queue_lost").await;
    // The replica stores them in a queue that it has opened again.
    group.until_stored(ALL).await;
    group.restart_destination(&collector, &[0, 1]).await;
    collector.until(ALL, TIMEOUT).await;
    collector.barrier().await;
    assert_eq!(collector.tally().duplicates(), 0);
}

/// The connection that publishes is also the one that reads.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn a_halt_does_not_end_an_ephemeral_session_that_also_publishes() {
    const MESSAGES: u64 = 1_000;
    let database = Postgres::start().await;
    let broker = Mosquitto::builder().max_queued_messages(1_000_000).terse();
    let broker = broker.start().await;
    let installation = Installation::with(|port| {
        format!(
            r#"bridge: {{ id: test }}
data_dir: data
monitor: {{ listen: "127.0.0.1:{port}" }}
store: {{ postgres: {{ url: "{}", password_file: "{}", lease_ttl: 5s }} }}
sessions:
  plant: {{ url: "{}", client_id: plant, session_mode: ephemeral }}
routes:
  all: {{ from: {{ session: plant, topics: ["t/#"] }}, bindings: {{ out: {{ session: plant, topic: "out/{{topic}}" }} }} }}
"#,
            database.url(),
            database.password_file().display(),
            broker.url(),
        )
    });
    let bridge = installation.bridge(PROGRAM).start().await;
    let collector = MessageCollector::start(broker.port(), "out/#").await;
    bridge.pause();
    let mut client = RawClient::connect(broker.port(), "sender").await.unwrap();
    let messages = (0..MESSAGES).map(|number| numbered("t", number, 64));
    client
        .publish_all(messages, 256)
        .await
        .expect_all_accepted();
    wait_for("its lease has ended", TIMEOUT, async || {
        let ended = "SELECT bool_and(expires_at < now()) FROM bridge_lease";
        (database.sql(ended).await == "t").then_some(())
    })
    .await;
    bridge.resume();
    collector.until(MESSAGES, TIMEOUT).await;
}

/// How the database loses its latest commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Loss {
    Failover,
    Restore,
}

/// The database has the first 300 messages, and loses the next 200.
async fn goes_back_in_time(reading: Reading, loss: Loss) {
    let mut group = Group::prepare(reading).await;
    if loss == Loss::Failover {
        group.follower = Some(group.database.follower().await);
    }
    group.add().await;
    if reading == Reading::Exclusive {
        group.active().await;
        group.replicas[0].bridge.ready().await;
        group.until_logged(0, "session_connected").await;
        group.add().await;
    }
    let collector = group.collector().await;
    group.destination.stop().await;
    group.publish_numbers(0..300).await;
    group.until_stored(300).await;
    if let Some(follower) = &mut group.follower {
        wait_for("the standby has them", TIMEOUT, async || {
            let stored = follower.sql("SELECT count(*) FROM bridge_waiting").await;
            (stored == "300").then_some(())
        })
        .await;
        follower.stop().await;
    } else {
        group.database.back_up().await;
    }
    group.publish_numbers(300..500).await;
    group.until_stored(500).await;
    // The replica has seen the commits, and has acknowledged the messages.
    wait_for("all have settled", TIMEOUT, async || {
        let ledger = group.ledger(0).await;
        (ledger.queued == 500 && ledger.in_progress == 0).then_some(())
    })
    .await;
    if let Some(follower) = &mut group.follower {
        group.database.kill().await;
        follower.restart().await;
        group.fail_over().await;
    } else {
        group.database.restore().await;
    }

    let shown = group.until_shown(0, "the database went back in time").await;
    assert!(shown.contains("of the 200 messages"), "{shown}");
    group.publish_numbers(500..800).await;
    group.until_stored(600).await;
    let all: Vec<_> = (0..group.replicas.len()).collect();
    group.restart_destination(&collector, &all).await;
    collector.until(600, TIMEOUT).await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!(tally.missing(800), (300..500).collect::<Vec<_>>());
    assert_eq!((tally.out_of_order(), tally.damaged()), (0, 0));
    group.until_stored(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it replaces the database, and waits for the leases"]
async fn after_a_failover_to_a_standby_that_lags_the_loss_is_reported_and_delivery_goes_on() {
    goes_back_in_time(Reading::Ephemeral, Loss::Failover).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it replaces the database, and waits for the leases"]
async fn a_pair_goes_on_in_order_after_a_failover_to_a_standby_that_lags() {
    goes_back_in_time(Reading::Exclusive, Loss::Failover).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it replaces the database, and waits for the leases"]
async fn after_a_backup_was_restored_the_loss_is_reported_and_delivery_goes_on() {
    goes_back_in_time(Reading::Shared, Loss::Restore).await;
}

/// The backup is older than the tables.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it replaces the database, and waits for the leases"]
async fn a_replica_goes_on_with_a_database_that_has_become_empty() {
    let mut group = Group::prepare(Reading::Shared).await;
    group.route = "delivery: outbox";
    group.database.back_up().await;
    group.add().await;
    let collector = group.collector().await;
    group.publish_numbers(0..100).await;
    collector.until(100, TIMEOUT).await;
    group.database.restore().await;
    group.publish_numbers(100..200).await;
    collector.until(200, TIMEOUT).await;
    group.until_shown(0, "the database went back in time").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it replaces the database, and waits for the leases"]
async fn a_search_names_the_records_that_the_trail_has_lost() {
    let group = Group::start(1, Reading::Shared).await;
    let until_found = async |count: usize| {
        let what = format!("the trail has {count} messages");
        wait_for(&what, TIMEOUT, async || {
            let found = group.ask(0, "GET", "messages?limit=100", "").await;
            // A search also finds the messages in flight, which have no record yet.
            let items = found["items"].as_array()?;
            let are_recorded = items.iter().all(|item| item["state"] == "delivered");
            (are_recorded && items.len() == count).then_some(found)
        })
        .await
    };
    group.publish_numbers(0..10).await;
    until_found(10).await;
    group.database.back_up().await;
    group.publish_numbers(10..15).await;
    until_found(15).await;
    group.database.restore().await;
    group.publish_numbers(15..35).await;
    let found = until_found(30).await;
    assert!(found["gaps"].to_string().contains("deleted"), "{found}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it replaces the database, and waits for the leases"]
async fn a_replica_that_starts_does_not_use_the_former_primary() {
    let mut group = Group::with_follower(1, Reading::Exclusive).await;
    let collector = group.collector().await;
    group.active().await;
    group.until_logged(0, "session_connected").await;
    group.publish_numbers(0..100).await;
    collector.until(100, TIMEOUT).await;
    // The replica that starts has the same configuration, with the former primary first.
    let new = group.follower.take().unwrap();
    group.url = Some(group.database.url_with(&new));
    group.database.kill().await;
    new.sql("ALTER SYSTEM RESET synchronous_standby_names")
        .await;
    new.promote().await;
    // The former primary boots again when the running replica has found the new one.
    let renewals = "SELECT sum(renewals) FROM bridge_lease";
    let promoted = new.sql(renewals).await;
    bridge_testkit::wait_for("the new primary is used", TIMEOUT, async || {
        (new.sql(renewals).await != promoted).then_some(())
    })
    .await;
    group.database.set("synchronous_standby_names", "").await;
    let written = "SELECT (SELECT count(*) FROM bridge_owner), sum(renewals), sum(token) \
                     FROM bridge_lease";
    group.add().await;
    let owners = "SELECT count(*) FROM bridge_owner WHERE NOT exclusive";
    assert_eq!(new.sql(owners).await, "2");
    let before = group.database.sql(written).await;
    group.publish_numbers(100..1_600).await;
    collector.until(1_600, TIMEOUT).await;
    assert_eq!(collector.tally().out_of_order(), 0);
    assert_eq!(group.database.sql(written).await, before);
    assert!(!group.logs().contains("session_taken_over"));
}

/// What `check --connect` says, and whether it has succeeded.
async fn check(installation: &Installation) -> (bool, String) {
    let mut command = Command::new(PROGRAM);
    command.args(["check", "--connect", "--config"]);
    let output = command.arg(installation.config_path()).output().await;
    let output = output.unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8(text).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_that_can_lose_a_commit_are_named_in_the_log_and_by_check() {
    // The databases of the tests have `fsync = off`.
    let mut group = Group::start(1, Reading::Shared).await;
    group.until_logged(0, "database_not_durable").await;
    let (passed, said) = check(&group.replicas[0].installation).await;
    assert!(passed && said.contains("has `fsync = off`, so"), "{said}");

    // Without a synchronous standby, `remote_write` does no harm.
    let weak = "ALTER DATABASE bridge SET synchronous_commit = remote_write";
    group.database.sql(weak).await;
    group.database.set("fsync", "on").await;
    let (passed, said) = check(&group.replicas[0].installation).await;
    assert!(passed && !said.contains("power failure"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_without_its_login_or_its_rights_is_not_ready_and_says_why() {
    // This replica has made the tables.
    let group = Group::start(1, Reading::Shared).await;
    let database = &group.database;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("password");
    let login = format!(
        "url: \"{}\", password_file: \"{}\"",
        database.url(),
        file.display()
    );
    let login = format!("{login}, lease_ttl: 5s");
    let queue = format!("store: {{ postgres: {{ {login} }} }}");
    let lease = format!("lease: {{ store: postgres, {login} }}");
    let (create, update) = ("CREATE ON SCHEMA public", "UPDATE ON bridge_lease");
    for (store, mode, right, words) in [
        (&queue, "ephemeral", None, "password authentication failed"),
        (&queue, "ephemeral", Some(create), "may not create tables"),
        (&lease, "exclusive", Some(update), "bridge_lease"),
    ] {
        let password = right.map_or("wrong", |_| Postgres::PASSWORD);
        fs::write(&file, password).unwrap();
        if let Some(right) = right {
            let from = "bridge, pg_database_owner, PUBLIC";
            database.sql(&format!("REVOKE {right} FROM {from}")).await;
        }
        let config = TestConfig::between(group.source.url(), group.destination.url());
        let config = config.top(store).plant(format!("session_mode: {mode}"));
        let installation = Installation::new(&config.topics(&["t/#"]));
        let (passed, said) = check(&installation).await;
        assert!(!passed && said.contains(words), "{said}");

        let mut bridge = installation.bridge(PROGRAM).spawn();
        wait_for(words, TIMEOUT, async || {
            let answer = bridge.get("/readyz?level=started").await.ok()?;
            assert_eq!(answer.status, 503, "{}", answer.body);
            answer.body.contains(words).then_some(())
        })
        .await;
        fs::write(&file, Postgres::PASSWORD).unwrap();
        if let Some(right) = right {
            database.sql(&format!("GRANT {right} TO bridge")).await;
        }
        let (passed, said) = check(&installation).await;
        assert!(passed, "{said}");
        // A new lease in a table that exists is written only after `lease_ttl`.
        if store == &queue {
            bridge.ready().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn space_is_freed_although_a_publication_has_all_tables() {
    let mut group = Group::start(1, Reading::Shared).await;
    let collector = group.collector().await;
    let published = "CREATE PUBLICATION everything FOR ALL TABLES";
    group.database.sql(published).await;
    group.destination.stop().await;
    group.publish_numbers(0..500).await;
    group.until_stored(500).await;
    // The next replica adopts the table, and drops it when it has sent the messages.
    group.replicas[0].bridge.sigterm();
    group.replicas[0].bridge.wait().await;
    group.restart_destination(&collector, &[]).await;
    group.add().await;
    collector.until(500, TIMEOUT).await;
    wait_for("the space is freed", TIMEOUT, async || {
        let rows = "SELECT (SELECT count(*) FROM bridge_message) + count(*) FROM bridge_done";
        (group.database.sql(rows).await == "0").then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_cannot_be_dropped_is_reported() {
    let mut group = Group::start(1, Reading::Shared).await;
    let collector = group.collector().await;
    group.destination.stop().await;
    group.publish_numbers(0..10).await;
    group.until_stored(10).await;
    let view = "CREATE VIEW report AS SELECT number FROM bridge_message_1";
    group.database.sql(view).await;
    group.replicas[0].bridge.sigterm();
    group.replicas[0].bridge.wait().await;
    group.restart_destination(&collector, &[]).await;
    group.add().await;
    group.until_logged(1, "other objects depend on it").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs PgBouncer"]
async fn replicas_work_behind_pgbouncer_and_no_setting_reaches_its_other_clients() {
    let mut group = Group::prepare(Reading::Exclusive).await;
    let weak = "ALTER DATABASE bridge SET synchronous_commit = off";
    group.database.sql(weak).await;
    let pooler = PgBouncer::start(&group.database).await;
    let session = "SELECT name, setting FROM pg_settings UNION ALL \
                   SELECT 'locks', count(*)::text FROM pg_locks WHERE locktype = 'advisory'";
    let before = pooler.sql(&group.database, session).await;
    (group.url, group.route) = (Some(pooler.url()), "delivery: outbox");
    group.add().await;
    group.add().await;
    let collector = group.collector().await;
    let active = group.active().await;
    group.until_logged(active, "session_connected").await;
    group.replicas[active].bridge.ready().await;
    let (stop, stopped) = oneshot::channel();
    let trickle = tokio::spawn(trickle(group.source.port(), stopped));
    collector.until(200, TIMEOUT).await;
    group.replicas[active].bridge.sigterm();
    group.replicas[active].bridge.wait().await;
    collector.until(collector.distinct() + 200, TIMEOUT).await;
    stop.send(()).unwrap();
    collector.until(trickle.await.unwrap(), TIMEOUT).await;
    assert_eq!(collector.tally().out_of_order(), 0);
    assert_eq!(pooler.sql(&group.database, session).await, before);
}
