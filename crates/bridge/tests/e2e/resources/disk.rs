//! The disk budget, the number of syncs, and what a stock Mosquitto drops as the source.

use std::fmt::Write as _;
use std::fs;
use std::ops::Range;
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, BridgeProcess, Installation, MessageCollector, Mosquitto, PortLease, RawClient,
    RawPublish, numbered, wait_for, wait_until,
};
use tokio::process::Child;

use crate::admin::site::{TOKEN, ask};
use crate::fixture::{BRIDGE, TIMEOUT, publish, said};

const MIB: u64 = 1 << 20;
const BUDGET: &str = "limits: { disk: 16 MiB }";
/// Changes of the binding of `far`.
const EXPIRES: (&str, &str) = ("queue: { ", "queue: { max_age: 1s");
const KEEPS_EXPIRED: (&str, &str) = ("session: away,", "session: away, on_expired: dead_letter,");
/// A publisher waits for the bridge after this many messages, so that a busy machine does not overflow
/// the queue of the source.
const CHUNK: u64 = 250;

/// The route `live` has a healthy destination. That of the route `far` is stopped.
struct TwoRoutes {
    source: Mosquitto,
    cloud: Mosquitto,
    away: Mosquitto,
    live: MessageCollector,
    far: MessageCollector,
    admin: PortLease,
    bridge: BridgeProcess,
    installation: Installation,
    _volume: Option<Child>,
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
        let (admin, Variant { top, queue, .. }) = (PortLease::take(), &variant);
        let installation = Installation::with(|monitor| {
            format!(
                "bridge: {{ id: test }}
data_dir: data
{top}
monitor: {{ listen: '127.0.0.1:{monitor}' }}
admin: {{ listen: '127.0.0.1:{}', token_file: token }}
sessions:
  plant: {{ url: '{}', client_id: bridge, protocol: '{}', {} }}
  cloud: {{ url: '{}', client_id: bridge }}
  away: {{ url: '{}', client_id: bridge, reconnect: {{ min: 20ms, max: 200ms }} }}
routes:
  live:
    from: {{ session: plant, topics: ['live/#', 'long/#'] }}
    bindings: {{ out: {{ session: cloud }} }}
  far:
    from: {{ session: plant, topics: ['far/#'] }}
    bindings: {{ out: {{ session: away, queue: {{ {queue} }} }} }}
",
                admin.port(),
                source.url(),
                variant.protocol.unwrap_or("5"),
                variant.session,
                cloud.url(),
                away.url(),
            )
        });
        fs::write(installation.config_path().with_file_name("token"), TOKEN).unwrap();
        let volume = match variant.volume_mib {
            Some(size) => Some(installation.mount_volume(size).await),
            None => None,
        };
        let bridge = installation.bridge(BRIDGE).start().await;
        wait_for("the routes have subscribed", TIMEOUT, async || {
            let status = ask(&admin, &installation, "status").await.out;
            status.contains("subscribed").then_some(())
        })
        .await;
        Self {
            source,
            cloud,
            away,
            live,
            far,
            admin,
            bridge,
            installation,
            _volume: volume,
        }
    }

    async fn ledger(&self, route: &str, done: impl Fn(&BindingLedger) -> bool) -> BindingLedger {
        BindingLedger::until(&self.bridge, (route, "out"), route, TIMEOUT, done).await
    }

    /// Publishes messages of `size` bytes for `far`, each followed by one for `live`, which has to
    /// arrive. Returns the most that the data folder has taken meanwhile.
    async fn outage(&self, numbers: Range<u64>, size: usize) -> u64 {
        let mut most = 0;
        for first in numbers.clone().step_by(usize::try_from(CHUNK).unwrap()) {
            let chunk = first..numbers.end.min(first + CHUNK);
            let pair = |number| [numbered("far", number, size), numbered("live", number, 64)];
            publish(self.source.port(), chunk.clone().flat_map(pair)).await;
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
            publish(self.source.port(), chunk).await;
            self.ledger("live", |ledger| ledger.delivered >= sent).await;
        }
    }

    /// The bytes of the files in a folder of the data folder.
    fn taken(&self, folder: &str) -> u64 {
        let files = fs::read_dir(self.installation.data_dir().join(folder)).unwrap();
        let files = files.flatten().flat_map(|file| file.metadata());
        files.map(|file| file.len()).sum()
    }

    /// Starts the bridge again after a kill, with these replacements in its configuration.
    async fn relaunch_with(&mut self, edits: &[(&str, &str)]) {
        let file = self.installation.config_path();
        for (old, new) in edits {
            let text = fs::read_to_string(&file).unwrap();
            assert!(text.contains(old), "{old}");
            fs::write(&file, text.replace(old, new)).unwrap();
        }
        self.bridge.relaunch();
        self.bridge.ready().await;
    }

    /// Another program takes all free space.
    fn fill_the_volume(&self) {
        let other = self.installation.data_dir().join("other");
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
    let mut site = TwoRoutes::start(Variant {
        top: BUDGET,
        queue: "on_full: drop_oldest",
        ..Variant::default()
    })
    .await;
    let most = site.outage(0..SENT, 20_000).await;
    assert!(most <= 16 * MIB, "{most} bytes");
    let ledger = site.ledger("far", |it| it.received == SENT).await;
    assert!(ledger.queued * 20_000 > 6 * MIB, "{ledger}");
    let status = wait_for("the status names the budget", TIMEOUT, async || {
        let status = ask(&site.admin, &site.installation, "status").await.out;
        let cause = "its part of the budget (limits) is used up";
        status.contains(cause).then_some(status)
    })
    .await;
    assert!(status.contains("disk 16.0 MiB ("), "{status}");
    assert!(status.contains("at the present rate"), "{status}");
    site.deliver(ledger.dropped..SENT).await;
}

#[tokio::test]
async fn expired_messages_give_their_space_back_while_the_destination_is_away() {
    let site = TwoRoutes::start(Variant {
        top: BUDGET,
        queue: "max_age: 2s",
        ..Variant::default()
    })
    .await;
    site.outage(0..200, 20_000).await;
    site.ledger("far", |ledger| ledger.dropped == 200).await;
    wait_until("the journal is small again", TIMEOUT, || {
        site.taken("journal") < MIB
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: it writes tens of megabytes, and waits for compactions"]
async fn deleting_purging_and_expiry_give_space_back_on_a_full_volume() {
    let frees = async |edits: &[(&str, &str)], command: Option<&str>| {
        let mut site = TwoRoutes::start(Variant {
            volume_mib: Some(32),
            ..Variant::default()
        })
        .await;
        site.outage(0..500, 20_000).await;
        site.ledger("far", |ledger| ledger.queued == 500).await;
        site.bridge.kill().await;
        if let Some(command) = command {
            site.relaunch_with(edits).await;
            if edits.contains(&KEEPS_EXPIRED) {
                site.ledger("far", |it| it.dead_letters == 500).await;
            }
            site.fill_the_volume();
            let done = ask(&site.admin, &site.installation, command).await;
            assert_eq!(done.code, 0, "{}", done.all());
        } else {
            site.fill_the_volume();
            site.relaunch_with(edits).await;
        }
        wait_until("the journal is small again", TIMEOUT, || {
            site.taken("journal") < MIB
        })
        .await;
    };
    let replaced = ("{ out: { session: away", "{ new: { session: cloud");
    let delete = "delete --state dead_letter --yes";
    frees(&[EXPIRES, KEEPS_EXPIRED], Some(delete)).await;
    frees(&[replaced], Some("delete --binding far/out --yes")).await;
    frees(&[EXPIRES], None).await;
}

#[tokio::test]
async fn i34_a_lowered_budget_costs_no_stored_message_and_no_binding_its_share() {
    let mut site = TwoRoutes::start(Variant {
        top: "limits: { disk: 64 MiB }",
        ..Variant::default()
    })
    .await;
    site.outage(0..1_000, 20_000).await;
    site.ledger("far", |ledger| ledger.queued == 1_000).await;
    site.bridge.kill().await;
    site.cloud.stop().await;
    site.relaunch_with(&[("64 MiB", "16 MiB"), EXPIRES, KEEPS_EXPIRED])
        .await;
    let ledger = site.ledger("far", |ledger| ledger.queued == 0).await;
    assert_eq!(ledger.dropped, 0, "{ledger}");
    let messages = (0..100).map(|number| numbered("live", number, 20_000));
    publish(site.source.port(), messages).await;
    site.ledger("live", |ledger| ledger.queued >= 100).await;
}

#[tokio::test]
#[ignore = "long suite: it writes tens of megabytes, and waits for compactions"]
async fn i34_the_trail_gives_way_to_the_messages_of_an_outage() {
    let mut site = TwoRoutes::start(Variant {
        top: BUDGET,
        ..Variant::default()
    })
    .await;
    site.fill_the_trail(1_400).await;
    let has_trail = |bytes: Range<u64>| bytes.contains(&site.taken("trail"));
    wait_until("the trail has what is free", TIMEOUT, || {
        has_trail(11 * MIB..14 * MIB)
    })
    .await;
    site.outage(0..1_000, 6_500).await;
    wait_until("the trail is smaller", TIMEOUT, || {
        has_trail(5 * MIB..8 * MIB)
    })
    .await;
    let file = site.installation.config_path();
    // A rate needs records of at least a second, and a fast machine was done sooner.
    let checked = wait_for(
        "the check takes the rate from the trail",
        TIMEOUT,
        async || {
            publish(site.source.port(), [RawPublish::new("long/a", "1")]).await;
            let checked = said(&site.installation, &format!("check {}", file.display())).await;
            checked
                .contains("latest rate in the trail")
                .then_some(checked)
        },
    )
    .await;
    assert!(checked.contains("disk 16.0 MiB ("), "{checked}");
    site.deliver(0..1_000).await;
    said(&site.installation, "trail verify DATA").await;
}

#[tokio::test]
#[ignore = "long suite: it writes tens of megabytes, and waits for compactions"]
async fn the_trail_gives_way_on_a_volume_that_another_program_has_filled() {
    let mut site = TwoRoutes::start(Variant {
        volume_mib: Some(24),
        ..Variant::default()
    })
    .await;
    site.fill_the_trail(1_000).await;
    wait_until("the trail is written", TIMEOUT, || {
        site.taken("trail") > 8 * MIB
    })
    .await;
    site.bridge.kill().await;
    site.fill_the_volume();
    site.relaunch_with(&[]).await;
    site.outage(0..1_000, 2_000).await;
    site.deliver(0..1_000).await;
    said(&site.installation, "trail verify DATA").await;
}

/// Publishes 100 messages/s in an outage. Returns the syncs for the last 300 of them.
async fn syncs_in_an_outage(variant: Variant) -> u64 {
    const SENT: u64 = 900;
    let mut site = TwoRoutes::start(variant).await;
    let client = RawClient::connect(site.source.port(), "publisher").await;
    let (mut client, mut before) = (client.unwrap(), 0);
    let mut ticks = tokio::time::interval(Duration::from_millis(10));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let syncs = async |bridge: &BridgeProcess| {
        let metrics = bridge.metrics().await;
        metrics
            .whole("bridge_journal_sync_duration_seconds_count", &[])
            .unwrap()
    };
    for number in 0..SENT {
        ticks.tick().await;
        client.publish(numbered("far", number, 100)).await.unwrap();
        if number == SENT - 300 {
            before = syncs(&site.bridge).await;
        }
    }
    let syncs = syncs(&site.bridge).await - before;
    // Some messages wait for their sync now. They must not have been acknowledged (I07).
    site.bridge.kill().await;
    site.bridge.relaunch();
    site.deliver(0..SENT).await;
    syncs
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn an_outage_syncs_as_rarely_as_the_window_of_the_source_allows() {
    let on_3_1_1 = |window| Variant {
        protocol: Some("3.1.1"),
        window,
        ..Variant::default()
    };
    let (large, stock, single) = tokio::join!(
        syncs_in_an_outage(Variant::default()),
        syncs_in_an_outage(on_3_1_1(None)),
        syncs_in_an_outage(on_3_1_1(Some(1))),
    );
    // A busy machine may pause the publisher, after which some messages have syncs of their own.
    assert!(large <= 30 && stock <= 100, "{large} and {stock} syncs");
    // With a window of 1, the source gets one message through for each sync, as fast as the disk is.
    assert!(single >= 30, "{single} syncs");
}

#[tokio::test]
#[ignore = "long suite: its broker drops messages if the bridge gets no core for 200 ms"]
async fn i36_late_syncs_lose_nothing_at_a_source_that_drops_above_64_kib() {
    const SENT: u64 = 80;
    let mut site = TwoRoutes::start(Variant {
        broker: "max_inflight_bytes 65536\nmax_queued_bytes 1",
        ..Variant::default()
    })
    .await;
    let mut ticks = tokio::time::interval(Duration::from_millis(100));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    for number in 0..SENT {
        ticks.tick().await;
        publish(site.source.port(), [numbered("far", number, 16_000)]).await;
    }
    site.deliver(0..SENT).await;
}

#[tokio::test]
async fn i29_what_the_source_drops_while_the_bridge_is_off_is_a_condition() {
    let mut site = TwoRoutes::start(Variant {
        broker: "sys_interval 1",
        session: "drop_counter: $SYS/broker/publish/messages/dropped",
        ..Variant::default()
    })
    .await;
    wait_until("the counter is saved", TIMEOUT, || {
        let files = fs::read_dir(site.installation.data_dir().join("state"));
        let mut names = files
            .into_iter()
            .flatten()
            .flatten()
            .map(|it| it.file_name());
        names.any(|name| name.to_string_lossy().starts_with("dropped-"))
    })
    .await;
    site.bridge.sigterm();
    site.bridge.wait().await;
    let messages = (0..3_000).map(|number| numbered("live", number, 64));
    publish(site.source.port(), messages).await;
    site.bridge.relaunch();
    site.live.until(1_000, TIMEOUT).await;
    wait_for("the loss is a condition", TIMEOUT, async || {
        let status = ask(&site.admin, &site.installation, "status").await.out;
        // The full queue may also drop the first value of the counter.
        let says = |count| status.contains(&format!("up to {count} may be lost"));
        (says(2_000) || says(2_001)).then_some(())
    })
    .await;
}
