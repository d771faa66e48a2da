//! An upgrade with a backlog and with open windows, in a data folder and in PostgreSQL.

use std::fs;
use std::ops::Range;
use std::path::Path;

use bridge_testkit::{BindingLedger, Mosquitto, Postgres, RawPublish, wait_for};
use serde_json::{Value, json};

use super::{assert_no_damage, copy, releases, store};
use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT, assert_no_more, publish, subscriber};

pub(super) const METERS: [u32; 2] = [1, 2];
/// Each meter has one reading in each minute, and a window has ten minutes. So the old version
/// closes the first window, and leaves the second one open.
pub(super) const BEFORE: Range<u32> = 0..15;
/// The last reading after the upgrade closes the second window.
pub(super) const AFTER: Range<u32> = 15..21;
/// The readings have fixed times, which must never become too old.
const MAX_AGE: &str = ", max_age: 36500d";

/// Version 0.1.0 has added binary fractions, in which quarters are exact.
fn value(meter: u32, minute: u32) -> f64 {
    f64::from(1000 * meter + minute * minute) + 0.25
}

pub(super) fn readings(minutes: Range<u32>) -> impl Iterator<Item = RawPublish> {
    minutes.flat_map(|minute| {
        METERS.map(|meter| {
            let time = format!("2024-01-01T00:{minute:02}:00Z");
            let reading = json!({ "time": time, "value": value(meter, minute) });
            RawPublish::new(format!("meters/{meter}"), reading.to_string())
        })
    })
}

/// `urls` are those of the source and of the destination.
pub(super) fn install(urls: [String; 2], database: Option<&Postgres>) -> BridgeBuilder {
    let [source, destination] = urls;
    let mode = database.map_or("persistent", |_| "exclusive");
    let store = database.map_or_else(String::new, |database| store(database, ""));
    BridgeBuilder::new(&|monitor| {
        format!(
            "bridge: {{ id: test, instance_id: edge }}
data_dir: data
monitor: {{ listen: '127.0.0.1:{monitor}' }}
{store}
sessions:
  plant: {{ url: '{source}', client_id: plant, session_mode: {mode} }}
  cloud: {{ url: '{destination}', client_id: cloud }}
routes:
  all:
    from: {{ session: plant, topics: ['meters/+'] }}
    bindings:
      raw: {{ session: cloud }}
      sums:
        session: cloud
        topic: 'sums/{{topic[1]}}'
        steps:
          - time: {{ from: .time{MAX_AGE} }}
          - aggregate: {{ every: 10m, value: .value, idle: 1d }}
"
        )
    })
}

/// Starts a program, and waits for its subscription. A standby is ready without one.
pub(super) async fn start(builder: BridgeBuilder) -> Bridge {
    let mut bridge = builder.start().await;
    wait_for("the source is connected", TIMEOUT, async || {
        let metrics = bridge.metrics().await;
        let connected = metrics.whole("bridge_session_connected", &[("session", "plant")]);
        connected.filter(|connections| *connections > 0)
    })
    .await;
    bridge.ready().await;
    bridge
}

/// Writes the data folder and the dump of a release.
pub(super) async fn keep(release: &Path) {
    let bridge = fill(release, None).await;
    copy(&bridge.installation.data_dir(), &release.join("windows"));
    let database = Postgres::start().await;
    fill(release, Some(&database)).await;
    fs::write(release.join("windows.sql"), database.dump().await).unwrap();
}

/// Runs the release while its destination is unavailable.
async fn fill(release: &Path, database: Option<&Postgres>) -> Bridge {
    let (source, mut destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let builder = install([source.url(), destination.url()], database);
    if release.ends_with("0.1.0") {
        builder.installation.edit(|text| text.replace(MAX_AGE, ""));
    }
    destination.stop().await;
    let mut bridge = start(builder).await;
    publish(source.port(), readings(BEFORE)).await;
    for (binding, count) in [("raw", readings(BEFORE).count()), ("sums", METERS.len())] {
        let is_queued = |ledger: &BindingLedger| ledger.queued == count as u64;
        bridge
            .until_at(("all", binding), "all wait", is_queued)
            .await;
    }
    bridge.stop().await;
    bridge
}

/// Runs this version on the data of a release, and compares all that arrives with the readings.
async fn upgrade(release: &Path, database: Option<&Postgres>) {
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let builder = install([source.url(), destination.url()], database);
    if let Some(database) = database {
        let dump = fs::read_to_string(release.join("windows.sql")).unwrap();
        database.sql(&dump).await;
    } else {
        copy(&release.join("windows"), &builder.installation.data_dir());
    }
    let mut arrivals = subscriber(destination.port()).await;
    let mut bridge = start(builder).await;
    publish(source.port(), readings(AFTER)).await;

    let count = readings(BEFORE.start..AFTER.end).count() + 2 * METERS.len();
    let arrived = arrivals.collect(count, TIMEOUT).await;
    let arrived = arrived.unwrap_or_else(|error| panic!("{error:?}\n{}", bridge.output()));
    println!("the data of {}", release.display());
    assert_results(&arrived);
    bridge.stop().await;
    assert_no_more(destination.port(), &mut arrivals).await;
    assert_no_damage(&bridge);
}

/// Checks that each reading from before and after the upgrade has arrived, and counts once in its sum.
pub(super) fn assert_results(arrived: &[RawPublish]) {
    let sent: Vec<_> = readings(BEFORE.start..AFTER.end).collect();
    for meter in METERS {
        let topic = format!("meters/{meter}");
        assert_eq!(payloads(arrived, &topic), payloads(&sent, &topic));
        let results = payloads(arrived, &format!("sums/{meter}"));
        let results = results
            .iter()
            .map(|it| (it["count"].as_u64(), it["sum"].as_f64()));
        let sums = [0..10, 10..20].map(|window| window.map(|it| value(meter, it)).sum::<f64>());
        let expected = sums.map(|sum| (Some(10), Some(sum)));
        assert_eq!(results.collect::<Vec<_>>(), expected);
    }
}

fn payloads(messages: &[RawPublish], topic: &str) -> Vec<Value> {
    let messages = messages.iter().filter(|it| it.topic == topic);
    messages
        .map(|it| serde_json::from_slice(&it.payload).unwrap())
        .collect()
}

#[tokio::test]
async fn a_data_folder_with_a_backlog_and_open_windows_is_upgraded_without_loss() {
    for release in releases() {
        upgrade(&release, None).await;
    }
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn a_database_with_a_backlog_and_open_windows_is_upgraded_without_loss() {
    for release in releases() {
        let database = Postgres::start().await;
        upgrade(&release, Some(&database)).await;
        let version = database.sql("SELECT version FROM bridge_schema").await;
        assert_eq!(version, "4", "earlier releases have to refuse these tables");
    }
}
