//! One connection carries both directions. Its broker refuses some of the published messages, and
//! one topic filter.

use std::time::Duration;

use bridge_testkit::{Installation, Mosquitto, ProtocolLevel};
use tokio::time::{Instant, sleep, timeout};

use crate::BRIDGE;
use crate::broker::Kind;
use crate::log::{blamed_on_a_collision, is_warned_of};
use crate::places::Places;
use crate::plan::{self, BEGINNING, LONGEST_MEDIAN};
use crate::traffic::{Publisher, Sent, Subscriber, shown};

/// After the last message was published: how long it may take until all are delivered or found
/// refused.
const SETTLING: Duration = Duration::from_secs(15);
/// The time between two checks.
const PACE: Duration = Duration::from_millis(100);
const DENIED_FILTER: &str = "denied/commands/#";

/// Publishes at both brokers. Neither a message nor a filter may be blamed for the other's refusal.
pub(crate) async fn both_directions_flow(kind: Kind) {
    let mut faults = Vec::new();
    for denied in plan::denied_topics() {
        faults.extend(run(kind, denied).await);
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

fn installation(kind: Kind, plant: u16, cloud: u16) -> Installation {
    let version = kind.version();
    Installation::with(|monitor| {
        format!(
            r#"bridge: {{ id: refusals }}
data_dir: data
monitor: {{ listen: "127.0.0.1:{monitor}" }}
sessions:
  plant: {{ url: "mqtt://127.0.0.1:{plant}", client_id: refusals-plant }}
  cloud: {{ url: "mqtt://127.0.0.1:{cloud}", client_id: refusals-cloud, protocol: "{version}" }}
routes:
  up:
    from: {{ session: plant, topics: ["permitted/up/#", "denied/up/#"], qos: 1 }}
    bindings: {{ out: {{ session: cloud }} }}
  down:
    from: {{ session: cloud, topics: ["permitted/down/#"], qos: 1 }}
    bindings: {{ out: {{ session: plant }} }}
  forbidden:
    from: {{ session: cloud, topics: ["{DENIED_FILTER}"], qos: 1 }}
    bindings: {{ out: {{ session: plant }} }}
"#
        )
    })
}

/// Does one run with this number of denied topics, and returns the faults.
async fn run(kind: Kind, denied: usize) -> Vec<String> {
    let (cloud, protocol) = (kind.start().await, kind.protocol());
    let plant = Mosquitto::builder().terse().start().await;
    let installation = installation(kind, plant.port(), cloud.port);
    let mut bridge = installation.bridge(BRIDGE).spawn();
    bridge.first_metrics().await;
    // The denied filter is the last one, so the others are granted by then.
    let has_asked = || is_warned_of(&bridge.output(), DENIED_FILTER);
    bridge_testkit::wait_until("the filter is found denied", SETTLING, has_asked).await;
    // The denied filter keeps the bridge from being ready, so look at the conditions of the other source.
    bridge_testkit::wait_for("the plant has granted its filters", SETTLING, async || {
        let conditions = bridge.get("/readyz").await.ok()?.body;
        (!conditions.contains("plant")).then_some(())
    })
    .await;
    let at_cloud = Subscriber::of("permitted/up/#", cloud.port, protocol).await;
    let at_plant = Subscriber::of("permitted/down/#", plant.port(), ProtocolLevel::V5).await;
    let topics = |kind: &str, count| (0..count).map(|n| format!("{kind}/{n}")).collect();
    let (permitted, refused) = (topics("permitted/up", 5), topics("denied/up", denied));
    let mut up = Publisher::start(plant.port(), ProtocolLevel::V5, permitted, refused).await;
    let mut down = Publisher::start(
        cloud.port,
        protocol,
        topics("permitted/down", 5),
        Vec::new(),
    )
    .await;
    let (began, lasts) = (Instant::now(), BEGINNING + plan::measured());
    tokio::join!(up.publish_for(lasts), down.publish_for(lasts));

    let (refused, permitted): (Vec<&Sent>, Vec<&Sent>) =
        up.sent().iter().partition(|sent| sent.is_denied);
    let directions = [
        ("to", &at_cloud, permitted),
        ("from", &at_plant, down.sent().iter().collect()),
    ];
    let are_found_out = |places: &Places| {
        let mut refused = refused.iter();
        !kind.shows_refusals() || refused.all(|sent| places.place(sent.number).is_found_out())
    };
    let settled = async {
        let has_all = |(_, subscriber, sent): &(_, &Subscriber, Vec<&Sent>)| {
            subscriber.has_all(sent.iter().copied())
        };
        while !(directions.iter().all(has_all)
            && are_found_out(&Places::of(&installation.data_dir())))
        {
            sleep(PACE).await;
        }
    };
    // Ignore a timeout: the checks below find what is wrong.
    let _ = timeout(SETTLING, settled).await;

    let places = Places::of(&installation.data_dir());
    let became = places.count(refused.iter().map(|sent| sent.number));
    let mut faults = Vec::new();
    for (direction, subscriber, sent) in &directions {
        let measured = sent.iter().filter(|sent| sent.at >= began + BEGINNING);
        let delays = subscriber.delays(measured.copied());
        let lost = sent
            .iter()
            .filter(|sent| subscriber.arrival(sent.number).is_none());
        let numbers: Vec<_> = lost.map(|sent| sent.number).collect();
        let (lost, median) = (numbers.len(), shown(delays.median));
        plan::note(&format!(
            "| one connection, {direction} {} | {} | {denied} | {median} | {} | {lost} of {} | {became} |",
            kind.name(),
            kind.version(),
            shown(delays.longest),
            sent.len(),
        ));
        if lost > 0 || delays.median.is_none_or(|median| median > LONGEST_MEDIAN) {
            faults.push(format!(
                "{direction} the broker: lost {numbers:?}, median delay {median}"
            ));
        }
    }
    if !are_found_out(&places) {
        faults.push(format!("not every denied message was found out: {became}"));
    }
    let log = bridge.output();
    let mut refusals = log
        .lines()
        .filter(|line| line.contains("subscription_refused"));
    if let Some(line) = refusals.find(|line| !line.contains(DENIED_FILTER)) {
        faults.push(format!("a granted filter is blamed: {line}"));
    }
    faults.extend(blamed_on_a_collision(&log));
    if !faults.is_empty() {
        // Shown when the test fails.
        println!("{log}");
    }
    let name = format!("{}, {denied} denied topics", kind.name());
    let named = faults.iter().map(|fault| format!("{name}: {fault}"));
    named.collect()
}
