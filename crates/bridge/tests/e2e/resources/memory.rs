//! The memory budget holds, whatever is published (I34).
//!
//! Each test sends several times what its budget could hold. With `BRIDGE_FULL_SIZE=1` the tests have
//! larger sizes, and `--nocapture` shows their figures. `BRIDGE_PROGRAM`
//! names an optimised build, whose whole resident memory is then checked too.

use std::fmt::Write as _;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bridge_testkit::{
    ArrivalCounts, Installation, MessageCollector, Mosquitto, PortLease, Postgres, RawProperty,
    RawPublish, TestConfig, numbered, trickle, wait_for,
};
use tokio::io::{AsyncBufReadExt as _, BufReader};

use crate::fixture::{BridgeBuilder, Fixture, publish, stdout_of};

const MIB: usize = 1 << 20;
/// With `topic`, a restarted Mosquitto 2.0.11 drops the messages for the collector until that has connected again.
const ALLOWED: &str = "pattern readwrite #\n";
const DENIED: &str = "topic read #\ntopic write testkit/#\n";

/// The value for a short test, or the one for the full size.
fn sized(short: u64, full: u64) -> u64 {
    let is_full = std::env::var_os("BRIDGE_FULL_SIZE").is_some();
    if is_full { full } else { short }
}

fn timeout() -> Duration {
    Duration::from_secs(sized(120, 1_800))
}

/// The highest memory use of the processes of a test so far, in KiB.
#[derive(Debug, Default)]
struct PeakMemory {
    pid: Option<u32>,
    resident: u64,
    /// Without the code of the program, of which a debug build has much more.
    anonymous: u64,
}

impl PeakMemory {
    fn measure(&mut self) -> Option<()> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid?)).ok()?;
        let kib = |name| -> Option<u64> {
            let line = status.lines().find_map(|line| line.strip_prefix(name))?;
            line.trim().trim_end_matches(" kB").parse().ok()
        };
        self.resident = self.resident.max(kib("VmHWM:")?);
        self.anonymous = self.anonymous.max(kib("RssAnon:")?);
        Some(())
    }
}

/// A fixture with a small budget, whose memory is measured and whose destination is away. Route `n` takes
/// the topics below `t/n`.
struct Measured {
    env: Fixture,
    peak: Arc<Mutex<PeakMemory>>,
}

/// What differs between the configurations of the tests.
#[derive(Default)]
struct Options<'a> {
    more_routes: u64,
    binding: &'a str,
    database: Option<&'a Postgres>,
    /// The bridge reads from an HTTP source at this port.
    http_port: Option<u16>,
    has_admin: bool,
}

impl Measured {
    async fn start(options: Options<'_>) -> Self {
        let source = Mosquitto::builder().terse().start().await;
        let destination = Mosquitto::builder().terse().persistence(true).acl(ALLOWED);
        let mut destination = destination.start().await;
        // The broker keeps the session of the collector, which would not wait for a long outage.
        drop(MessageCollector::start(destination.port(), "t/#").await);
        destination.stop().await;
        let store = options.database.map_or_else(String::new, |database| {
            let (url, password) = (database.url(), database.password_file());
            let login = format!("url: '{url}', password_file: '{}'", password.display());
            format!("store: {{ postgres: {{ {login} }} }}")
        });
        let plant = options.http_port.map_or_else(
            || format!("url: '{}', client_id: plant", source.url()),
            |port| format!("url: 'http://127.0.0.1:{port}', settle_timeout: 5m"),
        );
        let mut yaml = format!(
            "limits: {{ memory: {} MiB }}
{store}
sessions:
  plant: {{ {plant} }}
  cloud: {{ url: '{}', client_id: cloud, reconnect: {{ min: 20ms, max: 200ms }} }}
routes:
",
            sized(64, 128),
            destination.url()
        );
        for n in 0..=options.more_routes {
            let from = format!("{{ session: plant, topics: ['t/{n}/#'] }}");
            let out = format!("{{ session: cloud, {} }}", options.binding);
            writeln!(
                yaml,
                "  r{n}: {{ from: {from}, bindings: {{ out: {out} }} }}"
            )
            .unwrap();
        }
        let mut builder = BridgeBuilder::from_yaml(&yaml);
        if options.has_admin {
            builder = builder.with_admin();
        }
        Self::watch(builder.between(source, destination).await)
    }

    fn watch(env: Fixture) -> Self {
        let peak = Arc::new(Mutex::new(PeakMemory::default()));
        peak.lock().unwrap().pid = env.pid();
        let watched = Arc::downgrade(&peak);
        std::thread::spawn(move || {
            while let Some(peak) = watched.upgrade() {
                peak.lock().unwrap().measure();
                #[expect(clippy::disallowed_methods, reason = "this thread only takes samples")]
                std::thread::sleep(Duration::from_millis(10));
            }
        });
        Self { env, peak }
    }

    /// Waits until `condition` is true for the numbers of queued, deferred and dead messages.
    async fn until(&self, what: &str, condition: impl Fn([u64; 3]) -> bool) -> [u64; 3] {
        wait_for(what, timeout(), async || {
            // The metrics of many routes take the time of the bridge.
            tokio::time::sleep(Duration::from_millis(100)).await;
            let metrics = self.env.metrics().await;
            let sum = |name: &str| metrics.whole(&format!("bridge_{name}"), &[]).unwrap_or(0);
            assert_eq!(sum("dropped_total"), 0);
            let stored = ["queue_depth", "queue_deferred", "dead_letters"].map(sum);
            condition(stored).then_some(stored)
        })
        .await
    }

    async fn queue(&self, count: u64, message: impl Fn(u64) -> RawPublish) {
        publish(self.env.source.port(), (0..count).map(message)).await;
        self.until("all are queued", |[queued, ..]| queued == count)
            .await;
    }

    async fn start_again(&mut self) {
        self.env.bridge.relaunch();
        self.peak.lock().unwrap().pid = self.env.bridge.pid();
        self.env.bridge.ready().await;
    }

    /// Changes the budget of the next start, in MiB, and forgets the memory of earlier runs.
    fn change_budget(&self, from: u64, to: u64) {
        let text = |mib| format!("memory: {mib} MiB");
        let yaml = self.env.yaml().replace(&text(from), &text(to));
        std::fs::write(self.env.installation.config_path(), yaml).unwrap();
        *self.peak.lock().unwrap() = PeakMemory::default();
    }

    /// Restarts the bridge. The destination returns, and refuses everything.
    async fn destination_refuses(&mut self) -> MessageCollector {
        self.env.stop().await;
        let collector = self.destination_returns().await;
        self.env.destination.reload(DENIED).await;
        self.start_again().await;
        collector
    }

    async fn destination_returns(&mut self) -> MessageCollector {
        self.env.destination.restart().await;
        MessageCollector::start(self.env.destination.port(), "t/#").await
    }

    /// The destination returns, and the bridge is restarted while it sends `count` messages.
    async fn drain(mut self, name: &str, count: u64) -> ArrivalCounts {
        let collector = self.destination_returns().await;
        collector.until(count / 4, timeout()).await;
        self.env.stop().await;
        self.start_again().await;
        self.finish(&collector, name, count).await
    }

    /// The destination refuses `count` queued messages, each with a topic of its own, and accepts the
    /// deferred ones after a restart. The others are dead letters.
    async fn refuse(&mut self, count: u64, length: usize) -> MessageCollector {
        self.queue(count, |n| unique(n, length)).await;
        let collector = self.destination_refuses().await;
        let is_refused =
            |[queued, deferred, dead]: [u64; 3]| (queued, deferred + dead) == (0, count);
        let [_, deferred, dead] = self.until("all are refused", is_refused).await;
        assert!(deferred > 0 && dead > 0, "{deferred} and {dead}");
        self.env.stop().await;
        self.env.destination.reload(ALLOWED).await;
        self.start_again().await;
        // The restart has room for all deferred messages, so it makes no further dead letters.
        self.until("they are sent", |stored| stored == [0, 0, dead])
            .await;
        collector.until(deferred, timeout()).await;
        collector
    }

    /// Checks that all messages have arrived, and that the memory was within the budget.
    async fn finish(self, collector: &MessageCollector, name: &str, count: u64) -> ArrivalCounts {
        collector.until(count, timeout()).await;
        self.until("nothing is left", |stored| stored == [0; 3])
            .await;
        let tally = collector.tally();
        assert_eq!((tally.missing(count).len(), tally.damaged()), (0, 0));
        self.report(name, count);
        tally
    }

    fn report(&self, name: &str, count: u64) {
        let mut peak = self.peak.lock().unwrap();
        peak.measure().unwrap();
        let (resident, anonymous) = (peak.resident >> 10, peak.anonymous >> 10);
        #[expect(clippy::print_stderr, reason = "the figures for the book")]
        {
            eprintln!("{name}: {count} messages, RSS {resident} MiB, RssAnon {anonymous} MiB");
        }
        assert!(anonymous <= sized(64, 128), "{anonymous} MiB");
        let is_optimised = std::env::var_os("BRIDGE_PROGRAM").is_some();
        assert!(
            !is_optimised || resident < sized(64, 128) + 32,
            "{resident} MiB"
        );
    }
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn an_idle_bridge_returns_the_memory_of_a_backlog() {
    let mut measured = Measured::start(Options::default()).await;
    let pid = measured.env.bridge.pid();
    let in_use = || {
        let mut now = PeakMemory {
            pid,
            ..PeakMemory::default()
        };
        now.measure().unwrap();
        now.anonymous
    };
    let before = in_use();
    measured.queue(400, |n| numbered("t/0", n, MIB / 4)).await;
    let collector = measured.destination_returns().await;
    collector.until(400, timeout()).await;
    let burst = measured.peak.lock().unwrap().anonymous - before;
    wait_for("less than a third remains", timeout(), async || {
        (in_use().saturating_sub(before) < burst / 3).then_some(())
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: it watches an idle bridge for some seconds"]
async fn an_idle_bridge_keeps_the_threads_that_watch_its_files_and_its_disk() {
    let measured = Measured::start(Options::default()).await;
    let folder = format!("/proc/{}/task", measured.env.bridge.pid().unwrap());
    let watchers = || -> Vec<_> {
        let threads = std::fs::read_dir(&folder).unwrap().flatten();
        let names = threads.map(|thread| thread.path().join("comm"));
        names
            .filter(|path| {
                std::fs::read_to_string(path)
                    .is_ok_and(|it| matches!(it.trim(), "poll" | "read-file"))
            })
            .collect()
    };
    // Each of them works once a second.
    wait_for(
        "both threads last for three seconds",
        timeout(),
        async || {
            let before = watchers();
            tokio::time::sleep(Duration::from_secs(3)).await;
            (before.len() == 2 && watchers() == before).then_some(())
        },
    )
    .await;
}

/// A message with a topic of its own, which has at least `length` bytes.
fn unique(number: u64, length: usize) -> RawPublish {
    RawPublish {
        topic: format!("t/0/{number:0length$}"),
        ..numbered("t", number, 32)
    }
}

async fn large_messages(database: Option<&Postgres>, name: &str) {
    let count = sized(96, 600);
    let measured = Measured::start(Options {
        database,
        ..Options::default()
    })
    .await;
    measured.queue(count, |n| numbered("t/0", n, MIB)).await;
    assert_eq!(measured.drain(name, count).await.out_of_order(), 0);
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn a_queue_of_large_messages_is_sent_within_the_budget() {
    large_messages(None, "1 MiB").await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn a_queue_of_large_messages_in_postgresql_is_sent_within_the_budget() {
    large_messages(Some(&Postgres::start().await), "1 MiB, PostgreSQL").await;
}

async fn many_routes(routes: u64, each: u64, size: usize) {
    let more_routes = routes - 1;
    let measured = Measured::start(Options {
        more_routes,
        ..Options::default()
    })
    .await;
    let message = |n| numbered(&format!("t/{}", n % routes), n, size);
    measured.queue(routes * each, message).await;
    measured
        .drain(&format!("{routes} routes, {size} B"), routes * each)
        .await;
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn many_routes_in_an_outage_share_the_budget() {
    many_routes(100, sized(50, 250), 16_000).await;
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_routes_whose_messages_are_larger_than_their_shares_take_turns() {
    many_routes(sized(40, 100), 2, 2 * MIB).await;
}

async fn deferred_topics(name: &str, count: u64, length: usize) {
    let mut measured = Measured::start(Options {
        // A redrive fills only half of the queue.
        binding: "queue: { max_entries: 2000000 }",
        ..Options::default()
    })
    .await;
    let collector = measured.refuse(count, length).await;
    let deferred = collector.distinct();
    measured.env.stop().await;
    let redrive = "dead-letters redrive --offline --all --yes --config FILE";
    stdout_of(&measured.env.installation, redrive).await;
    measured.start_again().await;
    measured
        .finish(
            &collector,
            &format!("{name}, {deferred} of them deferred"),
            count,
        )
        .await;
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn refused_topics_beyond_the_budget_become_dead_letters_and_none_is_lost() {
    deferred_topics("refused topics", sized(6_000, 1_000_000), 8).await;
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn topics_that_a_larger_budget_has_deferred_are_sent_within_a_small_one() {
    let (count, budget, large) = (sized(9_000, 1_000_000), sized(64, 128), 32 << 10);
    let mut measured = Measured::start(Options {
        binding: "deferred: { window: 2h, retry_interval: 1h }",
        ..Options::default()
    })
    .await;
    measured.queue(count, |n| unique(n, 8)).await;
    measured.change_budget(budget, large);
    let collector = measured.destination_refuses().await;
    measured
        .until("all are deferred", |stored| stored == [0, count, 0])
        .await;
    measured.env.stop().await;
    measured.change_budget(large, budget);
    measured.env.destination.reload(ALLOWED).await;
    measured.start_again().await;
    measured
        .finish(&collector, "deferred topics at a restart", count)
        .await;
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_large_dead_letters_of_many_routes_are_listed_within_the_budget() {
    let routes = sized(80, 300);
    let measured = Measured::start(Options {
        more_routes: routes - 1,
        binding: "queue: { max_age: 1s }, on_expired: dead_letter",
        has_admin: true,
        ..Options::default()
    })
    .await;
    let messages = (0..routes).map(|n| numbered(&format!("t/{n}"), n, MIB));
    publish(measured.env.source.port(), messages).await;
    measured
        .until("all have expired", |stored| stored == [0, 0, routes])
        .await;
    let listed = stdout_of(
        &measured.env.installation,
        "dead-letters list --config FILE",
    )
    .await;
    assert!(listed.contains(&format!("t/{}", routes - 1)), "{listed}");
    measured.report("a list of dead letters", routes);
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_messages_of_qos_0_and_2_stay_within_the_budget() {
    let count = sized(400, 3_000);
    for qos in [0, 2] {
        let measured = Measured::start(Options::default()).await;
        let message = |n| RawPublish {
            qos,
            ..numbered("t/0", n, 200_000)
        };
        measured.queue(count, message).await;
        measured.report(&format!("QoS {qos}, 200 kB"), count);
    }
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn refused_topics_in_postgresql_stay_within_the_budget() {
    let (database, count) = (Postgres::start().await, sized(400, 200_000));
    let mut measured = Measured::start(Options {
        database: Some(&database),
        ..Options::default()
    })
    .await;
    let length = usize::try_from(sized(30_000, 8)).unwrap();
    measured.refuse(count, length).await;
    measured.report("refused topics, PostgreSQL", count);
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_long_topics_count_with_their_length() {
    deferred_topics("refused topics of 30 kB", sized(900, 5_000), 30_000).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_the_retained_topics_of_a_shared_queue_stay_within_the_budget() {
    let (count, database) = (sized(1_300, 200_000), Postgres::start().await);
    let length = usize::try_from(sized(30_000, 1_000)).unwrap();
    let database = Some(&database);
    let measured = Measured::start(Options {
        database,
        ..Options::default()
    })
    .await;
    measured
        .queue(count, |n| unique(n, length).retained())
        .await;
    measured.drain("retained topics, PostgreSQL", count).await;
}

/// On a busy machine, its run with MQTT 3.1.1 shows a defect that the book lists under "Known failures".
#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_a_two_way_route_with_100_000_retained_topics_stays_within_64_mib() {
    const COUNT: u64 = 100_000;
    for protocol in ["5", "3.1.1"] {
        let broker = || {
            Mosquitto::builder()
                .terse()
                .max_queued_messages(1_000_000)
                .start()
        };
        let (plant, cloud) = (broker().await, broker().await);
        let session = |broker: &Mosquitto| {
            format!(
                "{{ url: '{}', client_id: b, protocol: {protocol} }}",
                broker.url()
            )
        };
        let builder = BridgeBuilder::from_yaml(&format!(
            "limits: {{ memory: 64 MiB }}
sessions: {{ plant: {}, cloud: {} }}
routes:
  r: {{ direction: both, from: {{ session: plant, topics: ['t/+/state'] }}, bindings: {{ out: {{ session: cloud }} }} }}
",
            session(&plant),
            session(&cloud)
        ));
        let mut measured = Measured::watch(builder.between(plant, cloud).await);
        let write = async |port, payload: &'static str| {
            let value = |n| RawPublish::new(format!("t/{n}/state"), payload).retained();
            publish(port, (0..COUNT).map(value)).await;
        };
        let until_delivered = async |measured: &Measured, least: u64| {
            wait_for("all are delivered", Duration::from_secs(600), async || {
                tokio::time::sleep(Duration::from_millis(500)).await;
                let metrics = measured.env.metrics().await;
                let count = |name, labels| metrics.whole(name, labels).unwrap_or(0);
                assert_eq!(
                    count("bridge_delivered_total", &[("route", "r-back")]),
                    0,
                    "none comes back"
                );
                let replays = count(
                    "bridge_source_replays_skipped_total",
                    &[("session", "cloud")],
                );
                (count("bridge_delivered_total", &[]) >= COUNT && replays >= least).then_some(())
            })
            .await;
        };
        write(measured.env.source.port(), "old").await;
        until_delivered(&measured, 0).await;
        // All topics change while the bridge is dead, and a wider filter brings all replays of both brokers.
        measured.env.bridge.kill().await;
        write(measured.env.source.port(), "new").await;
        measured.env.replace("t/+/state", "t/#");
        measured.start_again().await;
        until_delivered(&measured, 1).await;
        let peak = measured.peak.lock().unwrap().anonymous;
        println!(
            "100,000 retained topics on a two-way route, MQTT {protocol}: {} MiB",
            peak >> 10
        );
        assert!(peak < 64 << 10, "{peak} KiB");
        let log = measured.env.stderr();
        assert!(!log.contains("retained_records_full") && !log.contains("source_loss"));
    }
}

#[tokio::test]
#[ignore = "long suite: it sends 100,000 messages"]
async fn i34_a_search_by_topic_with_100_000_topics_stays_within_64_mib() {
    const COUNT: u64 = 100_000;
    let broker = || {
        Mosquitto::builder()
            .terse()
            .max_queued_messages(1_000_000)
            .start()
    };
    let builder = Fixture::builder(|config| config.top("limits: { memory: 64 MiB }"));
    let measured = Measured::watch(builder.between(broker().await, broker().await).await);
    let reading = |number| RawPublish::new(format!("plants/7/meters/{number:020}/energy"), "1");
    measured.env.publish((0..COUNT).map(reading)).await;

    let found = wait_for("all are counted", timeout(), async || {
        let found = measured.env.json("find # --by-topic --limit 3").await;
        (found["total"] == COUNT).then_some(found)
    })
    .await;

    assert_eq!(found["items"][0]["topic"], reading(0).topic);
    measured.report("100,000 topics", COUNT);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it has a million messages"]
async fn i34_a_million_messages_are_exported_within_64_mib_while_traffic_flows() {
    const COUNT: u64 = 1_000_000;
    const BATCH: u64 = 5_000;
    let limits = "limits: { memory: 64 MiB }\narchive: { keep: 24h }";
    let builder = Fixture::builder(|config| config.top(limits).route("delivery: outbox"));
    let broker = || {
        Mosquitto::builder()
            .terse()
            .max_queued_messages(100_000)
            .start()
    };
    let measured = Measured::watch(builder.between(broker().await, broker().await).await);
    let env = &measured.env;
    let reading =
        |n: u64| RawPublish::new(format!("meters/{}", n % 100), format!(r#"{{"n":{n}}}"#));
    for batch in 0..COUNT / BATCH {
        env.publish((batch * BATCH..(batch + 1) * BATCH).map(reading))
            .await;
        env.drained((batch + 1) * BATCH).await;
    }
    let arrived = MessageCollector::start(env.destination.port(), "t/#").await;
    let (stop, stopped) = tokio::sync::oneshot::channel();
    let traffic = tokio::spawn(trickle(env.source.port(), stopped));

    for selection in ["meters/#", "meters/# --state delivered"] {
        let (began, before) = (Instant::now(), arrived.distinct());
        let export = env.command(&format!("find {selection} --export csv --columns {{n}}"));
        let mut export = { export }.stderr(Stdio::inherit()).spawn().unwrap();
        let mut command = PeakMemory {
            pid: export.id(),
            ..PeakMemory::default()
        };
        let mut lines = BufReader::new(export.stdout.take().unwrap()).lines();
        assert_eq!(
            lines.next_line().await.unwrap().unwrap(),
            "message_id,received,topic,n"
        );
        for n in 0..COUNT {
            let line = lines.next_line().await.unwrap().unwrap();
            assert!(
                line.ends_with(&format!(",meters/{},{n}", n % 100)),
                "{n}: {line}"
            );
            if n.is_multiple_of(1_000) {
                command.measure();
            }
        }
        assert_eq!(lines.next_line().await.unwrap(), None);
        assert!(export.wait().await.unwrap().success());
        let (time, passed) = (began.elapsed(), arrived.distinct() - before);
        println!(
            "{selection}: {time:?}, {command:?} in the command; {passed} other messages passed"
        );
        assert!(
            command.anonymous < 16 << 10 && passed > 0,
            "{command:?}, {passed}"
        );
    }

    stop.send(()).unwrap();
    arrived.until(traffic.await.unwrap(), timeout()).await;
    measured.report("an export of a million messages", COUNT);
}

/// A message with 100 kB of empty user properties.
fn with_empty_properties(number: u64) -> RawPublish {
    let empty = || RawProperty::user("", "");
    (0..20_000).fold(numbered("t/0", number, 32), |message, _| {
        message.with(empty())
    })
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn empty_user_properties_take_no_more_memory_than_they_count() {
    let count = sized(80, 500);
    let measured = Measured::start(Options::default()).await;
    measured.queue(count, with_empty_properties).await;
    measured.drain("empty properties", count).await;
}

#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn max_bytes_counts_empty_user_properties() {
    let binding = "queue: { max_bytes: 1 MiB }";
    let mut measured = Measured::start(Options {
        binding,
        ..Options::default()
    })
    .await;
    publish(
        measured.env.source.port(),
        (0..20).map(with_empty_properties),
    )
    .await;
    // Each takes 160 kB in the journal. After a restart, the sizes come from its records.
    for _ in 0..2 {
        wait_for("the queue is full", timeout(), async || {
            measured.env.stderr().contains("queue_full").then_some(())
        })
        .await;
        measured
            .until("six are queued", |[queued, ..]| queued == 6)
            .await;
        let bytes = measured.env.metric("bridge_queue_bytes", &[]).await;
        assert!((960_000..1 << 20).contains(&bytes.unwrap()), "{bytes:?}");
        measured.env.bridge.kill().await;
        measured.start_again().await;
    }
    let collector = measured.destination_returns().await;
    measured.finish(&collector, "max_bytes", 20).await;
}

#[cfg(feature = "http")]
#[tokio::test]
#[ignore = "long suite: it measures memory"]
async fn i34_many_large_request_bodies_at_once_wait_for_memory() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpStream;

    let (count, port) = (sized(100, 400), PortLease::take());
    let http_port = Some(port.port());
    let measured = Measured::start(Options {
        http_port,
        ..Options::default()
    })
    .await;
    let listens = async || TcpStream::connect(("127.0.0.1", port.port())).await.ok();
    wait_for("the source listens", timeout(), listens).await;
    let mut requests = tokio::task::JoinSet::new();
    for number in 0..count {
        let (port, message) = (port.port(), numbered("t/0", number, MIB));
        requests.spawn(async move {
            let head = format!("POST /t/0/x HTTP/1.1\r\nhost: h\r\ncontent-length: {MIB}\r\n\r\n");
            let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
            stream.write_all(head.as_bytes()).await?;
            stream.write_all(&message.payload).await?;
            let mut status = [0; 12];
            stream.read_exact(&mut status).await.map(|_| status)
        });
    }
    for response in requests.join_all().await {
        assert_eq!(&response.unwrap(), b"HTTP/1.1 202");
    }
    measured.drain("request bodies", count).await;
}

#[tokio::test]
async fn i34_check_says_how_many_messages_the_memory_lets_wait() {
    let config = || TestConfig::between("mqtt://a", "mqtt://b");
    for (queue, is_limit) in [("max_entries: 1000000", true), ("max_entries: 1000", false)] {
        let config = config().binding(format!("queue: {{ {queue} }}"));
        let installation = Installation::new(&config.top("limits: { memory: 64 MiB }"));
        let answer = stdout_of(&installation, "check FILE --verbose").await;
        assert_eq!(
            answer.contains("lets 516096 messages wait"),
            is_limit,
            "{answer}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i34_many_calls_of_the_api_at_once_stay_within_the_budget() {
    let options = Options {
        has_admin: true,
        ..Options::default()
    };
    let measured = Measured::start(options).await;
    measured.queue(2, |n| numbered("t/0/a", n, MIB)).await;
    let (admin, mut calls) = (measured.env.admin().0, tokio::task::JoinSet::new());
    let listed = measured.env.admin().get("/messages").await;
    let path = format!(
        "/messages/{}",
        listed["items"][0]["entry"].as_str().unwrap()
    );
    let upload = Arc::new(format!("{{\"ids\": [\"{}\"]}}", "x".repeat(MIB - 100)));
    // The answers together are over twice the limit, and so are the uploads with their parsed copies. A debug
    // build needs a second for each answer, and the last call must not reach the two minutes of the server.
    for number in 0..80 {
        let (path, upload) = (path.clone(), upload.clone());
        calls.spawn(async move {
            let (method, path, body, status) = match number % 4 {
                0 => ("GET", &*path, "", 200),
                _ => ("POST", "/dead-letters/redrive", &**upload, 422),
            };
            let client = crate::fixture::AdminClient(admin);
            let answer = client.try_ask_within(timeout(), method, path, body).await;
            assert_eq!(answer.unwrap().status, status);
        });
    }
    calls.join_all().await;
    let peak = measured.env.peak_memory_mib();
    assert!(peak < 64, "{peak} MiB");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i34_clients_that_do_not_read_get_few_exports_and_hold_up_no_other_call() {
    use tokio::io::AsyncWriteExt as _;
    let builder = Fixture::builder(|config| config.binding(crate::fixture::SHORT_DEFERRAL));
    let env = builder.with_admin().start_denying().await;
    env.publish((0..12).map(|n| numbered(&format!("bad/{n}"), n, MIB)))
        .await;
    env.until("all are dead letters", |it| it.dead_letters == 12)
        .await;
    let mut stalled = Vec::new();
    for (path, times) in [("dead-letters/export", 1), ("openapi.json", 100)].repeat(6) {
        let token = crate::fixture::TOKEN;
        let request = format!(
            "GET /api/v1/{path} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer {token}\r\n\r\n"
        );
        let stream = tokio::net::TcpStream::connect(("127.0.0.1", env.admin().0));
        let mut stream = BufReader::new(stream.await.unwrap());
        stream
            .write_all(request.repeat(times).as_bytes())
            .await
            .unwrap();
        let mut status = String::new();
        stream.read_line(&mut status).await.unwrap();
        stalled.push((stream, status));
    }
    let refused = stalled.iter().filter(|(_, status)| !status.contains("200"));
    assert_eq!(refused.count(), 2);
    env.admin().get("/bindings").await;
}
