//! The migrations of the tables in PostgreSQL.

use std::fs;

use bridge_testkit::{Mosquitto, Postgres, wait_for};
use futures_util::future::join_all;

use super::releases;
use super::windows::install;
use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT};

/// The version, and each column, index and constraint. It leaves out the partitions, which come and go, and
/// `bridge_retained`, which only 0.2.0 and earlier use.
const STRUCTURE: &str = "
SELECT 'version ' || version FROM bridge_schema
 UNION ALL
SELECT * FROM (
    SELECT concat_ws(' ', table_name, column_name, data_type, is_nullable, column_default)
      FROM information_schema.columns WHERE table_schema = 'public'
     UNION ALL
    SELECT tablename || ' ' || indexdef FROM pg_indexes WHERE schemaname = 'public'
     UNION ALL
    SELECT conrelid::regclass || ' ' || pg_get_constraintdef(oid) FROM pg_constraint
     WHERE connamespace = 'public'::regnamespace
) AS parts (part) WHERE part !~ '^bridge_(message_[0-9]+|retained) '
 ORDER BY 1";

fn replica(brokers: &(Mosquitto, Mosquitto), database: &Postgres, number: u32) -> BridgeBuilder {
    let builder = install([brokers.0.url(), brokers.1.url()], Some(database));
    let builder = builder.replace("instance_id: edge", &format!("instance_id: edge-{number}"));
    builder.replace("client_id: cloud", &format!("client_id: cloud-{number}"))
}

/// Starts three replicas at the same time, and returns the structure of the tables when all have their queues.
async fn structure_after_a_start(database: &Postgres) -> String {
    let brokers = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let replicas = (0..3).map(|number| replica(&brokers, database, number).start());
    let replicas: Vec<Bridge> = join_all(replicas).await;
    let query = "SELECT count(DISTINCT replica) FROM bridge_owner WHERE replica LIKE 'edge-%'";
    wait_for("all have opened their queues", TIMEOUT, async || {
        (database.sql(query).await == "3").then_some(())
    })
    .await;
    // The first document makes this table.
    wait_for("a document is saved", TIMEOUT, async || {
        let table = database.sql("SELECT to_regclass('bridge_state')").await;
        (!table.is_empty()).then_some(())
    })
    .await;
    let log = database.log();
    assert!(!log.contains("already exists"), "{log}");
    assert!(!log.contains("deadlock"), "{log}");
    drop(replicas);
    database.sql(STRUCTURE).await
}

#[tokio::test]
async fn replicas_that_start_together_give_the_tables_of_each_release_the_structure_of_new_ones() {
    let new = structure_after_a_start(&Postgres::start().await).await;
    for release in releases() {
        let database = Postgres::start().await;
        let dump = fs::read_to_string(release.join("windows.sql")).unwrap();
        database.sql(&dump).await;
        let migrated = structure_after_a_start(&database).await;
        assert_eq!(migrated, new, "{}", release.display());
    }
}

#[tokio::test]
async fn tables_with_an_unknown_migration_are_refused_and_stay_as_they_are() {
    let brokers = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let database = Postgres::start().await;
    let dump = fs::read_to_string(releases()[0].join("windows.sql")).unwrap();
    database.sql(&dump).await;
    database.sql("UPDATE bridge_schema SET version = 999").await;
    let before = database.sql(STRUCTURE).await;
    let bridge = replica(&brokers, &database, 0).spawn();
    bridge.until_logged("have version 999", 1).await;
    assert_eq!(database.sql(STRUCTURE).await, before);
}
