//! A device that sends bad values costs only itself (I35).

use std::time::{Duration, Instant};

use bridge_system_tests::transports::bad_devices::{
    assert_half_the_rate, assert_in_order, readings,
};
use bridge_testkit::systems::{PostgresTable, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{RawPublish, executable, wait_for};

/// A table without a partition for negative numbers.
const PARTITIONS: &str = "SET ROLE bridge; \
    CREATE TABLE parts (n bigserial, payload integer) PARTITION BY RANGE (payload); \
    CREATE TABLE recent PARTITION OF parts FOR VALUES FROM (0) TO (MAXVALUE)";

async fn to_table(database: &PostgresTable, table: &str) -> ConformanceSetup {
    let (url, proxy) = database.destination();
    proxy.delay(Duration::from_millis(10));
    let binding = format!("table: {table}, columns: {{ payload: '{{payload}}' }}");
    ConformanceSetup::sending(executable(), &format!("url: '{url}'"), &binding).await
}

#[tokio::test]
#[ignore = "long suite: it compares two rates"]
async fn i35_good_devices_keep_half_their_rate_at_a_database() {
    let database = PostgresTable::start().await;
    let good = assert_half_the_rate(&to_table(&database, "numbers").await).await;
    let rows = "SELECT payload FROM numbers ORDER BY n";
    let rows = database.server.sql(rows).await;
    assert_in_order(rows.lines().map(|row| row.parse().unwrap()), good);
}

#[tokio::test]
#[ignore = "long suite: it sends 150,000 messages"]
async fn i35_rows_without_a_partition_wait_on_disk_and_arrive_in_order_when_it_exists() {
    const OLD: u64 = 150_000;
    let database = PostgresTable::start().await;
    database.server.sql(PARTITIONS).await;
    let site = to_table(&database, "parts").await;
    site.publish((1..=OLD).map(|number| RawPublish::new("old", format!("-{number}"))))
        .await;
    site.publish(readings(0..1_000, 0)).await;
    site.until(|ledger| ledger.delivered == 1_000).await;
    let create = "SET ROLE bridge; CREATE TABLE old PARTITION OF parts DEFAULT";
    database.server.sql(create).await;
    let ledger = site
        .until(|ledger| ledger.delivered + ledger.dead_letters == OLD + 1_000)
        .await;
    assert!(ledger.dead_letters <= 1, "{ledger:?}");
    let unordered = "SELECT count(*), count(*) FILTER (WHERE payload >= before) \
        FROM (SELECT payload, lag(payload) OVER (ORDER BY n) AS before FROM old) AS rows";
    let expected = format!("{}|0", OLD - ledger.dead_letters);
    assert_eq!(database.server.sql(unordered).await, expected);
}

#[tokio::test]
#[ignore = "long suite: it measures a time"]
async fn i35_a_good_row_behind_36000_bad_ones_arrives_within_a_minute_after_the_window() {
    const BAD: u64 = 36_000;
    let database = PostgresTable::start().await;
    database.server.sql(PARTITIONS).await;
    let session = format!(
        "url: 'postgres://bridge@127.0.0.1:{}/bridge'",
        database.server.port()
    );
    let binding = "table: parts, columns: { payload: '{payload}' }, \
        max_attempts: 3, deferred: { window: 10s }";
    let site = ConformanceSetup::sending(executable(), &session, binding).await;
    let began = Instant::now();
    site.publish((1..=BAD).map(|number| RawPublish::new("old", format!("-{number}"))))
        .await;
    site.publish([RawPublish::new("old", "7")]).await;
    wait_for("the good row arrives", TIMEOUT, async || {
        site.publish([RawPublish::new("other", "1")]).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
        let found = "SELECT count(*) FROM parts WHERE payload = 7";
        (database.server.sql(found).await == "1").then_some(())
    })
    .await;
    let took = began.elapsed();
    println!("the good row has arrived after {took:.1?}");
    assert!(took < Duration::from_secs(10 + 60), "{took:?}");
    site.until(|ledger| ledger.dead_letters == BAD).await;
}
