//! The database of a `$share` group whose two members were killed while their destination was away.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::Path;

use bridge_testkit::{Postgres, RawPublish, wait_for};

use super::brokers::Brokers;
use super::{assert_no_damage, releases_from, store};
use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT, publish, subscriber, take_down};

/// These wait in the queues of the members.
const QUEUED: Range<u32> = 0..6;
/// These wait in the sessions of the members at the source.
const AT_THE_SOURCE: Range<u32> = 6..12;

fn jobs(numbers: Range<u32>) -> impl Iterator<Item = RawPublish> {
    numbers.map(|number| RawPublish::new("jobs", number.to_string()))
}

async fn member(name: &str, brokers: &Brokers, database: &Postgres) -> Bridge {
    let builder = BridgeBuilder::from_yaml(&format!(
        "trail: {{ keep: 3650d }}\n{}\n{}
routes:
  all:
    from: {{ session: plant, topics: ['$share/group/jobs'] }}
    bindings: {{ out: {{ session: cloud }} }}
",
        store(database, "member_timeout: 15s"),
        brokers.sessions(name, "persistent"),
    ));
    let id = format!("id: test, instance_id: {name}");
    builder.replace("id: test", &id).start().await
}

/// Writes the dump and the data of the brokers to `kept`.
pub(super) async fn keep(kept: &Path) {
    let (mut brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    take_down(&mut brokers.to_cloud).await;
    let mut members = [
        member("north", &brokers, &database).await,
        member("south", &brokers, &database).await,
    ];
    publish(brokers.plant.port(), jobs(QUEUED)).await;
    let query = "SELECT count(*), count(DISTINCT replica) FROM bridge_waiting";
    wait_for("both members have messages", TIMEOUT, async || {
        (database.sql(query).await == format!("{}|2", QUEUED.len())).then_some(())
    })
    .await;
    for member in &mut members {
        member.kill().await;
    }
    publish(brokers.plant.port(), jobs(AT_THE_SOURCE)).await;
    fs::create_dir_all(kept).unwrap();
    brokers.keep(kept).await;
    fs::write(kept.join("database.sql"), database.dump().await).unwrap();
}

#[tokio::test]
async fn i41_one_member_delivers_the_queues_and_the_sessions_of_a_whole_group() {
    for release in releases_from("0.3.0") {
        let kept = release.join("group");
        let (brokers, database) = tokio::join!(Brokers::restore(&kept), Postgres::start());
        let dump = fs::read_to_string(kept.join("database.sql")).unwrap();
        database.sql(&dump).await;
        let mut receiver = subscriber(brokers.cloud.port()).await;

        // Only the database knows the client id of the other member.
        let north = member("north", &brokers, &database).await;

        let mut missing: BTreeSet<_> = (QUEUED.start..AT_THE_SOURCE.end).collect();
        while !missing.is_empty() {
            let job = receiver.recv(3 * TIMEOUT).await;
            let job = job.unwrap_or_else(|_| panic!("{missing:?} are missing\n{}", north.output()));
            missing.remove(&job.text().parse().unwrap());
        }
        assert_no_damage(&north);
    }
}
