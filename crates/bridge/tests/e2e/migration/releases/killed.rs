//! What a release leaves when it is killed at work: unfinished QoS 2 exchanges with both brokers, retained
//! records, a paused binding, a signed trail and a lease.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use bridge_testkit::{BindingLedger, Postgres, RawClient, RawPublish, wait_for};

use super::brokers::Brokers;
use super::windows::start;
use super::{assert_no_damage, copy, releases_from, store};
use crate::fixture::{
    Bridge, BridgeBuilder, TIMEOUT, assert_no_more, assert_says, eventually, publish, stdout_of,
    subscriber, values_below,
};

/// The first release whose data has this part.
const FIRST: &str = "0.3.0";

/// The route `pump` does not catch up, because that would renew the record that the release has written.
const ROUTES: &str = "routes:
  orders:
    from: { session: plant, topics: [orders], qos: 2 }
    bindings: { out: { session: cloud } }
  reports:
    from: { session: plant, topics: [reports] }
    bindings: { out: { session: cloud } }
  pump:
    from: { session: plant, topics: [pump], retained_replays: forward }
    bindings: { out: { session: cloud, deferred: { window: 1s, retry_interval: 1s } } }
  devices:
    direction: both
    from: { session: plant, topics: ['devices/#'] }
    bindings: { out: { session: cloud } }
";

/// Where the bridge keeps its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Setup {
    /// One process with a data folder.
    Single,
    /// The active replica of a pair, with a data folder and a lease in a file.
    FileLease,
    /// The active replica of a pair, with everything in PostgreSQL.
    Database,
}

/// The files of a bridge, and its database if it has one.
struct Site {
    builder: BridgeBuilder,
    database: Option<Postgres>,
    /// The folder with the configuration file.
    folder: PathBuf,
}

impl Setup {
    /// Its folder in that of a release.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Single => "killed",
            Self::FileLease => "killed-with-lease",
            Self::Database => "killed-with-database",
        }
    }

    /// A pair without a shared queue does not deliver exactly once.
    fn keeps_exchanges(self) -> bool {
        self != Self::FileLease
    }
}

impl Site {
    /// An installation without data, with a new signing key.
    async fn new(setup: Setup, brokers: &Brokers) -> Self {
        let mut database = None;
        let (mode, top) = match setup {
            Setup::Single => ("persistent", String::new()),
            Setup::FileLease => {
                let lease = "lease: { store: file, path: shared/lease, lease_ttl: 10s }";
                ("exclusive", lease.to_owned())
            }
            Setup::Database => (
                "exclusive",
                store(database.insert(Postgres::start().await), ""),
            ),
        };
        let builder = BridgeBuilder::from_yaml(&format!(
            "trail: {{ keep: 3650d, signing_key: trail.key }}\narchive: {{ keep: 3650d }}\n{top}\n{}\n{ROUTES}",
            brokers.sessions("bridge", mode)
        ));
        let builder = builder.replace("id: test", "id: test, instance_id: edge");
        let folder = builder.installation.config_path().with_file_name("");
        fs::create_dir(folder.join("shared")).unwrap();
        let keygen = format!("trail keygen {0}trail.key {0}trail.pub", folder.display());
        stdout_of(&builder.installation, &keygen).await;
        Self {
            builder: builder.with_admin().ready_at("full"),
            database,
            folder,
        }
    }

    /// An installation with the data in `kept`.
    async fn restore(setup: Setup, brokers: &Brokers, kept: &Path) -> Self {
        let site = Self::new(setup, brokers).await;
        if let Some(database) = &site.database {
            let dump = fs::read_to_string(kept.join("database.sql")).unwrap();
            database.sql(&dump).await;
        } else {
            copy(&kept.join("data"), &site.folder.join("data"));
        }
        if setup == Setup::FileLease {
            copy(&kept.join("shared"), &site.folder.join("shared"));
        }
        site
    }
}

fn orders(numbers: Range<u32>) -> impl Iterator<Item = RawPublish> {
    numbers.map(|number| RawPublish::new("orders", number.to_string()).qos(2))
}

fn retained(topic: &str, value: &'static str) -> [RawPublish; 1] {
    [RawPublish::new(topic, value).retained()]
}

async fn until_at(bridge: &Bridge, route: &str, is_reached: impl Fn(&BindingLedger) -> bool) {
    bridge.until_at((route, "out"), route, is_reached).await;
}

async fn until_device_is(brokers: &Brokers, value: &str) {
    for port in [brokers.plant.port(), brokers.cloud.port()] {
        wait_for("both brokers have the value", TIMEOUT, async || {
            (values_below(port, "devices/").await == [format!("a={value}")]).then_some(())
        })
        .await;
    }
}

/// The next messages, as `topic payload`.
async fn next(receiver: &mut RawClient, count: usize) -> Vec<String> {
    let arrived = receiver.collect(count, TIMEOUT).await.unwrap();
    let shown = |it: &RawPublish| format!("{} {}", it.topic, it.text());
    arrived.iter().map(shown).collect()
}

/// The fencing token of the lease of the exclusive sessions; `None` without a lease.
async fn lease_token(folder: &Path, database: Option<&Postgres>) -> Option<u64> {
    if let Some(database) = database {
        let query = "SELECT token FROM bridge_lease WHERE name = 'test'";
        return Some(database.sql(query).await.parse().unwrap());
    }
    let record = fs::read_to_string(folder.join("shared/lease")).ok()?;
    let token = record.lines().find_map(|it| it.strip_prefix("token "));
    Some(token.unwrap().parse().unwrap())
}

/// Runs the release, kills it, and writes its data and that of the brokers to `kept`.
pub(super) async fn keep(setup: Setup, kept: &Path) {
    let brokers = Brokers::start().await;
    let (plant, cloud) = (&brokers.plant, &brokers.cloud);
    let site = Site::new(setup, &brokers).await;
    let mut bridge = start(site.builder).await;

    // The older value of the pump is a dead letter, and the newer one is delivered.
    cloud.reload("topic readwrite devices/#\n").await;
    publish(plant.port(), retained("pump", "running")).await;
    until_at(&bridge, "pump", |it| it.dead_letters == 1).await;
    cloud.reload(Brokers::ALLOW_ALL).await;
    publish(plant.port(), retained("pump", "stopped")).await;
    until_at(&bridge, "pump", |it| it.delivered == 1).await;
    publish(plant.port(), retained("devices/a", "old")).await;
    until_device_is(&brokers, "old").await;
    bridge.run("bindings pause reports/out").await;
    publish(plant.port(), [RawPublish::new("reports", "monday")]).await;
    until_at(&bridge, "reports", |it| it.queued == 1).await;
    // A kill may cost the last second of the trail, and a stop does not.
    bridge.stop().await;
    bridge.start_again().await;

    if setup.keeps_exchanges() {
        // After a restart, the first exchange waits for other answers of the cloud.
        publish(plant.port(), orders(0..1)).await;
        until_at(&bridge, "orders", |it| it.delivered == 1).await;
        // The cloud has these orders, and waits for their PUBREL.
        brokers.to_cloud.stall_answers();
        publish(plant.port(), orders(1..4)).await;
        let has_them = || cloud.log().matches("Sending PUBREC to bridge").count() == 4;
        eventually("the cloud has answered", has_them).await;
        brokers.to_cloud.stall();
        // The plant never gets the PUBREC of these.
        brokers.to_plant.stall_clients();
        publish(plant.port(), orders(4..7)).await;
        until_at(&bridge, "orders", |it| it.queued == 6).await;
    }
    bridge.kill().await;

    fs::create_dir_all(kept).unwrap();
    brokers.keep(kept).await;
    fs::copy(site.folder.join("trail.pub"), kept.join("trail.pub")).unwrap();
    if let Some(database) = &site.database {
        fs::write(kept.join("database.sql"), database.dump().await).unwrap();
    } else {
        copy(&site.folder.join("data"), &kept.join("data"));
    }
    if setup == Setup::FileLease {
        copy(&site.folder.join("shared"), &kept.join("shared"));
    }
}

/// Starts this version in place of the killed one, between the same brokers.
async fn take_over(setup: Setup, kept: &Path) {
    println!("the data in {}", kept.display());
    let brokers = Brokers::restore(kept).await;
    let (plant, cloud) = (&brokers.plant, &brokers.cloud);
    let site = Site::restore(setup, &brokers, kept).await;
    let old_token = lease_token(&site.folder, site.database.as_ref()).await;
    assert_eq!(old_token.is_some(), setup != Setup::Single);
    let old_key = kept.join("trail.pub");
    let verify = format!("trail verify -c FILE --public-key {}", old_key.display());
    let verified = stdout_of(&site.builder.installation, &verify).await;
    assert_says(&verified, &["that the bridge wrote"]);
    let mut receiver = subscriber(cloud.port()).await;
    let mut values = next(&mut receiver, 2).await;
    values.sort();
    assert_eq!(values, ["devices/a old", "pump stopped"]);

    let mut bridge = start(site.builder).await;

    let token = lease_token(&site.folder, site.database.as_ref()).await;
    assert!(token > old_token || setup == Setup::Single, "{token:?}");
    if setup == Setup::FileLease {
        assert_says(&bridge.stderr(), &["lease_held_by_another"]);
    }
    if setup.keeps_exchanges() {
        publish(plant.port(), orders(7..9)).await;
        let expected: Vec<_> = (1..9).map(|it| format!("orders {it}")).collect();
        assert_eq!(next(&mut receiver, 8).await, expected);
        // The plant has repeated three orders, and only the two new ones count as received.
        assert_says(&plant.log(), &["Sending PUBLISH to bridge (d1, q2"]);
        until_at(&bridge, "orders", |it| {
            (it.received, it.delivered) == (2, 8)
        })
        .await;
    }

    bridge.run("dead-letters redrive --all --yes").await;
    let redriven = receiver.recv(TIMEOUT).await.unwrap();
    let is_kept = redriven.retain;
    assert_eq!(
        (redriven.text(), is_kept),
        ("running", false),
        "an old value"
    );

    assert_says(&bridge.run("actions").await, &["pause", "reports/out"]);
    until_at(&bridge, "reports", |it| (it.queued, it.delivered) == (1, 0)).await;
    bridge.run("bindings resume reports/out").await;
    assert_eq!(next(&mut receiver, 1).await, ["reports monday"]);

    bridge.stop().await;
    assert_no_more(cloud.port(), &mut receiver).await;
    assert_no_damage(&bridge);
    let both_keys = format!("{verify} --public-key {}trail.pub", site.folder.display());
    stdout_of(&bridge.installation, &both_keys).await;
}

/// Both brokers have lost the sessions, so both replay their values. Only the retained record says that the
/// value in the cloud is a copy.
async fn get_replays(setup: Setup, kept: &Path) {
    let brokers = Brokers::start().await;
    publish(brokers.cloud.port(), retained("devices/a", "old")).await;
    publish(brokers.plant.port(), retained("devices/a", "new")).await;
    let site = Site::restore(setup, &brokers, kept).await;
    let mut at_plant = subscriber(brokers.plant.port()).await;
    let bridge = start(site.builder).await;
    until_device_is(&brokers, "new").await;
    // A replay would come back before this message.
    publish(brokers.cloud.port(), [RawPublish::new("devices/b", "live")]).await;
    let arrived = next(&mut at_plant, 2).await;
    assert_eq!(arrived, ["devices/a new", "devices/b live"]);
    assert_no_damage(&bridge);
}

fn kept(setup: Setup) -> impl Iterator<Item = PathBuf> {
    releases_from(FIRST).map(move |release| release.join(setup.name()))
}

#[tokio::test]
async fn i39_the_exchanges_pauses_records_and_signed_trail_in_a_data_folder_are_taken_over() {
    for kept in kept(Setup::Single) {
        take_over(Setup::Single, &kept).await;
    }
}

#[tokio::test]
async fn i18_the_lease_in_a_file_is_respected_and_the_pauses_beside_it_are_taken_over() {
    for kept in kept(Setup::FileLease) {
        take_over(Setup::FileLease, &kept).await;
    }
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn i39_the_exchanges_pauses_records_signed_trail_and_lease_in_a_database_are_taken_over() {
    for kept in kept(Setup::Database) {
        take_over(Setup::Database, &kept).await;
    }
}

#[tokio::test]
async fn i44_the_retained_records_in_a_data_folder_keep_an_old_copy_from_coming_back() {
    for kept in kept(Setup::Single) {
        get_replays(Setup::Single, &kept).await;
    }
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn i44_the_retained_records_in_a_database_keep_an_old_copy_from_coming_back() {
    for kept in kept(Setup::Database) {
        get_replays(Setup::Database, &kept).await;
    }
}
