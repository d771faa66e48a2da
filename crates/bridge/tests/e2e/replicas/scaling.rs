//! The two ways to grow beyond one machine, with the files of the book, and the limit of their database.

use std::fs;
use std::ops::Range;
use std::time::{Duration, Instant};

use bridge_testkit::{
    BindingLedger, MessageCollector, Mosquitto, Postgres, RawClient, numbered, wait_for,
};
use futures_util::future::join_all;

use super::share_group::on_host;
use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT};

const CHAPTER: &str = include_str!("../../../../../docs/src/scale-out.md");
/// The positions of the files in the chapter.
const GROUP: usize = 1;
const PARTS: usize = 2;

struct Brokers {
    source: Mosquitto,
    destination: Mosquitto,
}

impl Brokers {
    async fn start() -> Self {
        let broker = || Mosquitto::builder().max_queued_messages(1_000_000).terse();
        Self {
            source: broker().max_inflight_messages(1_000).start().await,
            destination: broker().max_inflight_messages(1_000).start().await,
        }
    }

    /// A file of the chapter, with the servers of the test.
    fn file(&self, position: usize, database: &Postgres) -> String {
        let block = CHAPTER.split("```yaml").nth(position + 1).unwrap();
        let (url, password) = (database.url(), database.password_file());
        let login = format!("'{url}', password_file: '{}'", password.display());
        (block.split("```").next().unwrap())
            .replace("/var/lib/mqtt-bridge", "data")
            .replace("\"postgres://bridge@db.example.com/bridge\"", &login)
            .replace("mqtt://plant.example.com", &self.source.url())
            .replace("mqtts://cloud.example.com", &self.destination.url())
    }

    async fn publish(&self, part: &str, numbers: Range<u64>, size: usize) {
        let client = RawClient::connect(self.source.port(), part).await;
        let topic = format!("sensors/{part}");
        let messages = numbers.map(|number| numbered(&topic, number, size));
        let report = client.unwrap().publish_all(messages, 500).await;
        report.expect_all_accepted();
    }

    async fn collector(&self) -> MessageCollector {
        MessageCollector::start(self.destination.port(), "sensors/#").await
    }
}

/// The route and the binding of both files.
const TELEMETRY: (&str, &str) = ("telemetry", "cloud");

fn with_monitor(file: &str) -> BridgeBuilder {
    BridgeBuilder::new(&|port| format!("{file}monitor: {{ listen: '127.0.0.1:{port}' }}\n"))
}

async fn of_part(file: &str, part: &str) -> Bridge {
    with_monitor(file)
        .process(|it| it.env("PART", part))
        .start()
        .await
}

async fn of_host(file: &str, host: &str) -> Bridge {
    let builder = with_monitor(file).launched_by(&|path| on_host(host, path));
    builder.start().await
}

async fn until_ledger(replica: &Bridge, what: &str, condition: &dyn Fn(&BindingLedger) -> bool) {
    BindingLedger::until(replica, TELEMETRY, what, 4 * TIMEOUT, condition).await;
}

/// Waits until the replica has the lease, and has subscribed.
async fn until_active(replica: &Bridge) {
    wait_for("it is active", TIMEOUT, async || {
        let ready = replica.get("/readyz?level=full").await.ok()?;
        (ready.status == 200 && ready.body.contains("role: active")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_group_grows_from_one_replica_to_three_and_each_carries_its_share() {
    let (brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let (file, collector) = (brokers.file(GROUP, &database), brokers.collector().await);
    let mut replicas = vec![of_host(&file, "edge-0").await];
    brokers.publish("a", 0..300, 64).await;
    for host in ["edge-1", "edge-2"] {
        replicas.push(of_host(&file, host).await);
    }
    brokers.publish("a", 300..1_200, 64).await;
    collector.until(1_200, TIMEOUT).await;
    for (replica, share) in replicas.iter().zip([600, 300, 300]) {
        until_ledger(replica, "its share", &|it| it.delivered == share).await;
    }
    collector.barrier().await;
    assert_eq!(collector.tally().duplicates(), 0);
}

/// The active replica of the north is killed with a backlog. The south has to go on meanwhile.
#[tokio::test]
async fn i08_bridges_that_divide_the_topics_keep_their_order_in_one_database() {
    let (brokers, database) = tokio::join!(Brokers::start(), Postgres::start());
    let file = brokers.file(PARTS, &database);
    let file = file.replace("password_file:", "lease_ttl: 5s, password_file:");
    let mut active = of_part(&file, "north").await;
    until_active(&active).await;
    let standby = of_part(&file, "north").await;
    // Each collector needs a broker of its own.
    let other = Mosquitto::builder().max_queued_messages(10_000).terse();
    let other = other.start().await;
    let to_other = file.replace(&brokers.destination.url(), &other.url());
    let south = of_part(&to_other, "south").await;
    until_active(&south).await;
    let collectors = [
        brokers.collector().await,
        MessageCollector::start(other.port(), "sensors/#").await,
    ];
    let publish = async |numbers: Range<u64>| {
        join_all(["north", "south"].map(|part| brokers.publish(part, numbers.clone(), 64))).await;
    };

    brokers.destination.pause();
    publish(0..2_000).await;
    wait_for("the backlog is stored", TIMEOUT, async || {
        let count = "SELECT count(*) FROM bridge_waiting WHERE bridge = 'plant-7-north'";
        (database.sql(count).await == "2000").then_some(())
    })
    .await;
    active.kill().await;
    brokers.destination.resume();
    publish(2_000..3_000).await;
    for collector in &collectors {
        collector.until(3_000, 2 * TIMEOUT).await;
        collector.barrier().await;
        assert_eq!(collector.tally().out_of_order(), 0);
    }
    until_ledger(&standby, "it has sent", &BindingLedger::is_drained).await;
    until_ledger(&south, "only its own", &|it| it.delivered == 3_000).await;
    assert_eq!(collectors[1].tally().duplicates(), 0);
}

/// The CPU time of processes, with that of their children that have ended.
fn cpu_time(pids: impl IntoIterator<Item = u32>) -> Duration {
    let stats = pids.into_iter();
    let stats = stats.filter_map(|pid| fs::read_to_string(format!("/proc/{pid}/stat")).ok());
    let ticks = stats.map(|stat| {
        let times = stat.rsplit_once(')').unwrap().1.split_whitespace();
        let times = times.skip(11).take(4).map(|it| it.parse::<u64>().unwrap());
        times.sum::<u64>()
    });
    Duration::from_millis(10 * ticks.sum::<u64>())
}

/// What the database has used so far.
struct DatabaseUsage {
    at: Instant,
    cpu: Duration,
    wal_bytes: u64,
}

impl DatabaseUsage {
    async fn now(database: &Postgres) -> Self {
        let pids = "SELECT pid FROM pg_stat_activity UNION \
                    SELECT split_part(pg_read_file('postmaster.pid'), E'\\n', 1)::int";
        let pids = database.sql(pids).await;
        let wal = database.sql("SELECT pg_current_wal_lsn() - '0/0'").await;
        Self {
            at: Instant::now(),
            cpu: cpu_time(pids.lines().map(|pid| pid.parse().unwrap())),
            wal_bytes: wal.parse().unwrap(),
        }
    }

    /// Prints the cost of a message since `self`, and returns its CPU time.
    async fn report(&self, database: &Postgres, load: &str, messages: u32) -> Duration {
        let rate = f64::from(messages) / self.at.elapsed().as_secs_f64();
        let now = Self::now(database).await;
        let cpu = now.cpu.saturating_sub(self.cpu) / messages;
        let wal = (now.wal_bytes - self.wal_bytes) / u64::from(messages);
        println!("{load}: {rate:.0} messages/s; PostgreSQL: {cpu:.1?} CPU, {wal} bytes of WAL");
        cpu
    }
}

const MEASURED: u32 = 80_000;
const PAYLOAD: usize = 256;

/// The destination keeps up: the publisher waits until each burst has arrived.
async fn measure_live(database: &Postgres) -> Duration {
    const BURST: u16 = 200;
    let brokers = Brokers::start().await;
    let replica = of_part(&brokers.file(PARTS, database), "live").await;
    until_active(&replica).await;
    let collector = brokers.collector().await;
    let before = DatabaseUsage::now(database).await;
    for first in (0..u64::from(MEASURED)).step_by(BURST.into()) {
        let end = first + u64::from(BURST);
        brokers.publish("live", first..end, PAYLOAD).await;
        collector.until(end, TIMEOUT).await;
    }
    before.report(database, "sent at once", MEASURED).await
}

/// Lets `count` bridges store and send messages that wait at their sources. Returns the CPU time of the
/// database for one message.
async fn measure_stored(database: &Postgres, count: u32) -> Duration {
    let delivery = "    delivery: outbox\n    bindings:";
    let (each, mut replicas, mut servers) = (u64::from(MEASURED / count), vec![], vec![]);
    for number in 0..count {
        let (brokers, part) = (Brokers::start().await, format!("{count}-{number}"));
        let file = brokers
            .file(PARTS, database)
            .replace("    bindings:", delivery);
        let mut replica = of_part(&file, &part).await;
        until_active(&replica).await;
        replica.sigterm();
        replica.wait().await;
        brokers.publish(&part, 0..each, PAYLOAD).await;
        servers.push((brokers.collector().await, brokers));
        replicas.push(replica);
    }
    let before = DatabaseUsage::now(database).await;
    for replica in &mut replicas {
        replica.relaunch();
    }
    for (replica, (collector, _)) in replicas.iter().zip(&servers) {
        collector.until(each, 4 * TIMEOUT).await;
        until_ledger(replica, "all is sent", &BindingLedger::is_drained).await;
    }
    let load = format!("stored, bridges: {count}");
    let cpu = before.report(database, &load, MEASURED).await;
    let bridges = cpu_time(replicas.iter().filter_map(|it| it.pid())) / MEASURED;
    println!("  the bridges: {bridges:.1?} CPU");
    cpu
}

/// The same rows in statements of 1,000, which the server makes by itself.
async fn measure_bare_insert(database: &Postgres) -> Duration {
    let table = "CREATE TABLE bare (LIKE bridge_message INCLUDING ALL)";
    database.sql(table).await;
    let before = DatabaseUsage::now(database).await;
    let insert = format!(
        "DO $$ DECLARE id uuid := gen_random_uuid(); payload bytea := repeat('x', {PAYLOAD}); BEGIN \
           FOR low IN 1..{MEASURED} BY 1000 LOOP \
             INSERT INTO bare SELECT number, '{{telemetry/cloud}}', id, NULL, NULL, 'plant', now(), \
               'sensors/north/1', payload, 1, false, NULL, {PAYLOAD} \
               FROM generate_series(low, low + 999) AS number; \
             COMMIT; \
           END LOOP; END $$"
    );
    database.sql(&insert).await;
    before.report(database, "bare INSERT", MEASURED).await
}

/// The figures of `docs/src/sizing.md`. It compares CPU times, which depend little on what else the machine does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures a rate"]
async fn the_cost_of_a_message_in_postgresql() {
    let mut database = Postgres::start().await;
    for (name, value) in [
        ("fsync", "on"),
        ("shared_buffers", "256MB"),
        ("max_wal_size", "4GB"),
        ("autovacuum", "on"),
    ] {
        database.set(name, value).await;
    }
    let live = measure_live(&database).await;
    let one = measure_stored(&database, 1).await;
    let four = measure_stored(&database, 4).await;
    let bare = measure_bare_insert(&database).await;
    assert!(live < one, "a message that is sent at once is not stored");
    assert!(
        one < 15 * bare,
        "a stored message has become more expensive"
    );
    assert!(four < 3 * one, "bridges in one database hinder each other");
}
