//! The disk budget, the number of syncs, and what a stock Mosquitto drops as the source.

use std::fmt::Write as _;
use std::fs;
use std::ops::Range;
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, BridgeProcess, MessageCollector, Mosquitto, RawClient, RawPublish, numbered,
    wait_for,
};

use crate::fixture::{
    BridgeBuilder, DESTINATION, Fixture, SOURCE, TIMEOUT, eventually, publish, stdout_of,
};

const MIB: u64 = 1 << 20;
const BUDGET: &str = "limits: { disk: 16 MiB }";
/// Changes of the binding of `far`.
const EXPIRES: (&str, &str) = ("queue: { ", "queue: { max_age: 1s");
const KEEPS_EXPIRED: (&str, &str) = ("session: away,", "session: away, on_expired: dead_letter,");
/// A publisher waits for the bridge after this many messages, so that a busy machine does not overflow
/// the queue of the source.
const CHUNK: u64 = 250;

/// The route `live` goes to the healthy destination of the fixture. That of the route `far` is stopped.
struct TwoRoutes {
    env: Fixture,
    away: Mosquitto,
    live: MessageCollector,
    far: MessageCollector,
}

/// What differs between the tests.
#[derive(Default)]
struct Variant {
    top: &'static str,
    queue: &'static str,
    protocol: Option<&'static str>,
    window: Option<u16>,
    /// Lines for the source broker, and fields for its session.
    broker: &'static str,
    session: &'static str,
    volume_mib: Option<u64>,
}

impl TwoRoutes {
    async fn start(variant: Variant) -> Self {
        let mut source = Mosquitto::builder()
            .stock()
            .terse()
            .config_line(variant.broker);
        if let Some(window) = variant.window {
            source = source.max_inflight_messages(window);
        }
        let destination = || Mosquitto::builder().terse().max_queued_messages(100_000);
        let (source, cloud) = (source.start().await, destination().start().await);
        let mut away = destination().persistence(true).start().await;
        let live = MessageCollector::start(cloud.port(), "live/#").await;
        let far = MessageCollector::start(away.port(), "far/#").await;
        away.stop().await;
        let Variant {
            top,
            queue,
            session,
            ..
        } = &variant;
        let (protocol, away_url) = (variant.protocol.unwrap_or("5"), away.url());
        let mut builder = BridgeBuilder::from_yaml(&format!(
            "{top}
sessions:
  plant: {{ url: '{SOURCE}', client_id: bridge, protocol: '{protocol}', {session} }}
  cloud: {{ url: '{DESTINATION}', client_id: bridge }}
  away: {{ url: '{away_url}', client_id: bridge, reconnect: {{ min: 20ms, max: 200ms }} }}
routes:
  live:
    from: {{ session: plant, topics: ['live/#', 'long/#'] }}
    bindings: {{ out: {{ session: cloud }} }}
  far:
    from: {{ session: plant, topics: ['far/#'] }}
    bindings: {{ out: {{ session: away, queue: {{ {queue} }} }} }}
"
        ));
        if let Some(mib) = variant.volume_mib {
            builder = builder.on_volume(mib);
        }
        let env = builder.with_admin().between(source, cloud).await;
        env.until_status("subscribed").await;
        Self {
            env,
            away,
            live,
            far,
        }
    }

    fn ledger<'a>(
        &'a self,
        route: &'a str,
        done: impl Fn(&BindingLedger) -> bool + 'a,
    ) -> impl Future<Output = BindingLedger> {
        self.env.until_at((route, "out"), route, done)
    }

    /// Publishes messages of `size` bytes for `far`, each followed by one for `live`, which has to
    /// arrive. Returns the most that the data folder has taken meanwhile.
    async fn outage(&self, numbers: Range<u64>, size: usize) -> u64 {
        let mut most = 0;
        for first in numbers.clone().step_by(usize::try_from(CHUNK).unwrap()) {
            let chunk = first..numbers.end.min(first + CHUNK);
            let pair = |number| [numbered("far", number, size), numbered("live", number, 64)];
            publish(self.env.source.port(), chunk.clone().flat_map(pair)).await;
            self.live.until(chunk.end, TIMEOUT).await;
            // Messages that are not stored yet count against the queue of the source too.
            self.ledger("far", |it| it.in_progress <= CHUNK / 2).await;
            most = most.max(self.taken("journal") + self.taken("trail") + MIB);
        }
        most
    }

    /// Healthy traffic that leaves about 10 kB in the trail for each message.
    async fn fill_the_trail(&self, messages: u64) {
        let mut random = 1_u64;
        let mut message = |_| {
            let mut topic = "long/".to_owned();
            for _ in 0..1_250 {
                random = random
                    .wrapping_mul(6_364_136_223_846_793_005)
                    .wrapping_add(1);
                write!(topic, "{:016x}", random ^ (random >> 29)).unwrap();
            }
            RawPublish::new(topic, "1")
        };
        for sent in (50..=messages).step_by(50) {
            let chunk: Vec<_> = (0..50).map(&mut message).collect();
            publish(self.env.source.port(), chunk).await;
            self.ledger("live", |ledger| ledger.delivered >= sent).await;
        }
    }

    /// The bytes of the files in a folder of the data folder.
    fn taken(&self, folder: &str) -> u64 {
        let files = fs::read_dir(self.env.installation.data_dir().join(folder)).unwrap();
        let files = files.flatten().flat_map(|file| file.metadata());
        files.map(|file| file.len()).sum()
    }

    /// Starts the bridge again after a kill, with these replacements in its configuration.
    async fn relaunch_with(&mut self, edits: &[(&str, &str)]) {
        for (old, new) in edits {
            self.env.replace(old, new);
        }
        self.env.bridge.start_again().await;
    }

    /// Another program takes all free space.
    fn fill_the_volume(&self) {
        let other = self.env.installation.data_dir().join("other");
        let filled = fs::write(other, vec![0; 32 << 20]).unwrap_err();
        assert_eq!(filled.kind(), std::io::ErrorKind::StorageFull);
    }

    /// Ends the outage. All messages of `far` that were not dropped have to arrive.
    async fn deliver(&mut self, numbers: Range<u64>) {
        self.away.restart().await;
        // A source with a window of 1 sends only about 40 messages a second.
        self.far
            .until(numbers.end - numbers.start, 3 * TIMEOUT)
            .await;
        let missing = self.far.tally().missing(numbers.end);
        assert_eq!(missing, (0..numbers.start).collect::<Vec<_>>());
    }
}

#[tokio::test]
async fn i34_a_dead_binding_drops_at_its_share_and_healthy_routes_go_on() {
    const SENT: u64 = 2_000;
    let mut two = TwoRoutes::start(Variant {
        top: BUDGET,
        queue: "on_full: drop_oldest",
        ..Variant::default()
    })
    .await;
    let most = two.outage(0..SENT, 20_000).await;
    assert!(most <= 16 * MIB, "{most} bytes");
    let ledger = two.ledger("far", |it| it.received == SENT).await;
    assert!(ledger.queued * 20_000 > 6 * MIB, "{ledger}");
    let cause = "its part of the budget (limits) is used up";
    let status = two.env.until_status(cause).await;
    assert!(status.contains("disk 16.0 MiB ("), "{status}");
    assert!(status.contains("at the present rate"), "{status}");
    two.deliver(ledger.dropped..SENT).await;
}

#[tokio::test]
async fn expired_messages_give_their_space_back_while_the_destination_is_away() {
    let two = TwoRoutes::start(Variant {
        top: BUDGET,
        queue: "max_age: 2s",
        ..Variant::default()
    })
    .await;
    two.outage(0..200, 20_000).await;
    two.ledger("far", |ledger| ledger.dropped == 200).await;
    eventually("the journal is small again", || two.taken("journal") < MIB).await;
}

#[tokio::test]
#[ignore = "long suite: it writes tens of megabytes, and waits for compactions"]
async fn deleting_purging_and_expiry_give_space_back_on_a_full_volume() {
    let frees = async |edits: &[(&str, &str)], command: Option<&str>| {
        let mut two = TwoRoutes::start(Variant {
            volume_mib: Some(32),
            ..Variant::default()
        })
        .await;
        two.outage(0..500, 20_000).await;
        two.ledger("far", |ledger| ledger.queued == 500).await;
        two.env.bridge.kill().await;
        if let Some(command) = command {
            two.relaunch_with(edits).await;
            if edits.contains(&KEEPS_EXPIRED) {
                two.ledger("far", |it| it.dead_letters == 500).await;
            }
            two.fill_the_volume();
            let done = two.env.ask(command).await;
            assert_eq!(done.code, 0, "{}", done.all());
        } else {
            two.fill_the_volume();
            two.relaunch_with(edits).await;
        }
        eventually("the journal is small again", || two.taken("journal") < MIB).await;
    };
    let replaced = ("{ out: { session: away", "{ new: { session: cloud");
    let delete = "delete --state dead_letter --yes";
    frees(&[EXPIRES, KEEPS_EXPIRED], Some(delete)).await;
    frees(&[replaced], Some("delete --binding far/out --yes")).await;
    frees(&[EXPIRES], None).await;
}

#[tokio::test]
async fn i34_a_lowered_budget_costs_no_stored_message_and_no_binding_its_share() {
    let mut two = TwoRoutes::start(Variant {
        top: "limits: { disk: 64 MiB }",
        ..Variant::default()
    })
    .await;
    two.outage(0..1_000, 20_000).await;
    two.ledger("far", |ledger| ledger.queued == 1_000).await;
    two.env.bridge.kill().await;
    two.env.destination.stop().await;
    two.relaunch_with(&[("64 MiB", "16 MiB"), EXPIRES, KEEPS_EXPIRED])
        .await;
    let ledger = two.ledger("far", |ledger| ledger.queued == 0).await;
    assert_eq!(ledger.dropped, 0, "{ledger}");
    let messages = (0..100).map(|number| numbered("live", number, 20_000));
    publish(two.env.source.port(), messages).await;
    two.ledger("live", |ledger| ledger.queued >= 100).await;
}

#[tokio::test]
#[ignore = "long suite: it writes tens of megabytes, and waits for compactions"]
async fn i34_the_trail_gives_way_to_the_messages_of_an_outage() {
    let mut two = TwoRoutes::start(Variant {
        top: BUDGET,
        ..Variant::default()
    })
    .await;
    two.fill_the_trail(1_400).await;
    let has_trail = |bytes: Range<u64>| bytes.contains(&two.taken("trail"));
    eventually("the trail has what is free", || {
        has_trail(11 * MIB..14 * MIB)
    })
    .await;
    two.outage(0..1_000, 6_500).await;
    eventually("the trail is smaller", || has_trail(5 * MIB..8 * MIB)).await;
    // A rate needs records of at least a second, and a fast machine was done sooner.
    let checked = wait_for(
        "the check takes the rate from the trail",
        TIMEOUT,
        async || {
            publish(two.env.source.port(), [RawPublish::new("long/a", "1")]).await;
            let checked = stdout_of(&two.env.installation, "check FILE --verbose").await;
            checked
                .contains("latest rate in the trail")
                .then_some(checked)
        },
    )
    .await;
    assert!(checked.contains("disk 16.0 MiB ("), "{checked}");
    two.deliver(0..1_000).await;
    stdout_of(&two.env.installation, "trail verify DATA").await;
}

#[tokio::test]
#[ignore = "long suite: it writes tens of megabytes, and waits for compactions"]
async fn the_trail_gives_way_on_a_volume_that_another_program_has_filled() {
    let mut two = TwoRoutes::start(Variant {
        volume_mib: Some(24),
        ..Variant::default()
    })
    .await;
    two.fill_the_trail(1_000).await;
    eventually("the trail is written", || two.taken("trail") > 8 * MIB).await;
    two.env.bridge.kill().await;
    two.fill_the_volume();
    two.relaunch_with(&[]).await;
    two.outage(0..1_000, 2_000).await;
    two.deliver(0..1_000).await;
    stdout_of(&two.env.installation, "trail verify DATA").await;
}

async fn syncs(bridge: &BridgeProcess) -> u64 {
    let metrics = bridge.metrics().await;
    let count = metrics.whole("bridge_journal_sync_duration_seconds_count", &[]);
    count.unwrap()
}

/// How many messages [`syncs_in_a_second`] publishes.
const STEADY_MESSAGES: u64 = 1_300;

/// Publishes 100 messages/s. Returns the median of the syncs in a second, after the bridge has measured the rate.
///
/// If a busy machine halts the bridge, the source has a backlog. The bridge then delays no sync for a second, so a
/// sum over all seconds would measure the machine.
async fn syncs_in_a_second(env: &Fixture, message: impl Fn(u64) -> RawPublish) -> u64 {
    let client = RawClient::connect(env.source.port(), "publisher").await;
    let (mut client, mut totals) = (client.unwrap(), Vec::new());
    let mut ticks = tokio::time::interval(Duration::from_millis(10));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    for sent in 1..=STEADY_MESSAGES {
        ticks.tick().await;
        client.publish(message(sent - 1)).await.unwrap();
        if sent >= 600 && sent % 100 == 0 {
            totals.push(syncs(&env.bridge).await);
        }
    }
    let mut seconds: Vec<_> = totals.windows(2).map(|it| it[1] - it[0]).collect();
    println!("syncs in each second: {seconds:?}");
    seconds.sort_unstable();
    seconds[seconds.len() / 2]
}

/// The syncs in a second while the destination is away.
async fn syncs_in_an_outage(variant: Variant) -> u64 {
    let mut two = TwoRoutes::start(variant).await;
    let syncs = syncs_in_a_second(&two.env, |number| numbered("far", number, 100)).await;
    // Some messages wait for their sync now. They must not have been acknowledged (I07).
    two.env.bridge.kill().await;
    two.env.bridge.relaunch();
    two.deliver(0..STEADY_MESSAGES).await;
    syncs
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn an_outage_syncs_as_rarely_as_the_window_of_the_source_allows() {
    let saving = || Variant {
        session: "max_sync_delay: 1s",
        ..Variant::default()
    };
    let on_3_1_1 = |window| Variant {
        protocol: Some("3.1.1"),
        window,
        ..saving()
    };
    let (large, stock, single) = tokio::join!(
        syncs_in_an_outage(saving()),
        syncs_in_an_outage(on_3_1_1(None)),
        syncs_in_an_outage(on_3_1_1(Some(1))),
    );
    assert!(large <= 10 && stock <= 33, "{large} and {stock} syncs");
    // With a window of 1, the source gets one message through for each sync, as fast as the disk is.
    assert!(single >= 10, "{single} syncs");
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn i43_the_messages_of_a_local_source_are_synced_within_100_ms_in_an_outage() {
    let syncs = syncs_in_an_outage(Variant::default()).await;
    assert!((8..=33).contains(&syncs), "{syncs} syncs");
}

/// The syncs in a second for the readings of three meters, with these fields at the source session.
async fn syncs_of_a_durable_step(step: &str, session: &str) -> u64 {
    let yaml = format!(
        "sessions:
  plant: {{ url: '{SOURCE}', client_id: bridge, {session} }}
  cloud: {{ url: '{DESTINATION}', client_id: bridge }}
routes:
  all:
    from: {{ session: plant, topics: ['t/#'] }}
    steps: [time: $received, {step}]
    bindings: {{ out: {{ session: cloud }} }}
"
    );
    let (source, cloud) = tokio::join!(Mosquitto::builder().stock().start(), Mosquitto::start());
    let env = BridgeBuilder::from_yaml(&yaml).between(source, cloud).await;
    let reading = |number: u64| RawPublish::new(format!("t/{}", number % 3), number.to_string());
    syncs_in_a_second(&env, reading).await
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn the_state_of_a_step_is_synced_as_rarely_as_max_sync_delay_allows() {
    let sum = "aggregate: { every: 1d, value: ., kind: counter }";
    let (usual, short, none, of_alarms) = tokio::join!(
        syncs_of_a_durable_step(sum, ""),
        syncs_of_a_durable_step(sum, "max_sync_delay: 100ms"),
        syncs_of_a_durable_step(sum, "max_sync_delay: 0s"),
        syncs_of_a_durable_step("alarm: { raise: '. % 18 < 9' }", ""),
    );
    assert!(of_alarms > 13, "{of_alarms} syncs for 33 changes of alarms");
    assert!(
        usual <= 6 && (7..=33).contains(&short) && none > 33,
        "{usual}, {short} and {none} syncs"
    );
}

#[tokio::test]
#[ignore = "long suite: its broker drops messages if the bridge gets no core for 200 ms"]
async fn i36_late_syncs_lose_nothing_at_a_source_that_drops_above_64_kib() {
    const SENT: u64 = 80;
    let mut two = TwoRoutes::start(Variant {
        broker: "max_inflight_bytes 65536\nmax_queued_bytes 1",
        ..Variant::default()
    })
    .await;
    let mut ticks = tokio::time::interval(Duration::from_millis(100));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    for number in 0..SENT {
        ticks.tick().await;
        publish(two.env.source.port(), [numbered("far", number, 16_000)]).await;
    }
    two.deliver(0..SENT).await;
}

#[tokio::test]
async fn i29_i43_what_the_source_drops_while_the_bridge_is_off_is_a_condition() {
    let mut two = TwoRoutes::start(Variant {
        broker: "sys_interval 1",
        ..Variant::default()
    })
    .await;
    eventually("the counter is saved", || {
        let files = fs::read_dir(two.env.installation.data_dir().join("state"));
        let mut names = files
            .into_iter()
            .flatten()
            .flatten()
            .map(|it| it.file_name());
        names.any(|name| name.to_string_lossy().starts_with("dropped-"))
    })
    .await;
    two.env.bridge.stop().await;
    let messages = (0..3_000).map(|number| numbered("live", number, 64));
    publish(two.env.source.port(), messages).await;
    two.env.bridge.relaunch();
    two.live.until(1_000, TIMEOUT).await;
    wait_for("the loss is a condition", TIMEOUT, async || {
        let status = two.env.ask("status").await.out;
        // The full queue may also drop the first value of the counter.
        let says = |count| status.contains(&format!("up to {count} may be lost"));
        (says(2_000) || says(2_001)).then_some(())
    })
    .await;
}
