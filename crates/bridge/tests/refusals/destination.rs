//! The destination broker refuses some of the published messages.

use std::time::Duration;

use bridge_testkit::{Installation, Mosquitto, ProtocolLevel};
use tokio::time::{Instant, sleep, timeout};

use crate::BRIDGE;
use crate::broker::Kind;
use crate::log::blamed_on_a_collision;
use crate::places::{Place, Places};
use crate::plan::{self, BEGINNING, LONGEST_MEDIAN};
use crate::traffic::{Publisher, Sent, Subscriber, shown};

/// After the last message was published: how long it may take until all are delivered or found
/// refused.
const SETTLING: Duration = Duration::from_secs(15);
/// The time between two checks.
const PACE: Duration = Duration::from_millis(100);
const PERMITTED_TOPICS: usize = 5;

/// Publishes permitted and denied messages at a source, and a bridge sends them to the broker.
pub(crate) async fn permitted_messages_reach(kind: Kind) {
    let mut faults = Vec::new();
    for denied in plan::denied_topics() {
        faults.extend(run(kind, denied).await);
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Does one run with this number of denied topics, and returns the faults.
async fn run(kind: Kind, denied: usize) -> Vec<String> {
    let broker = kind.start().await;
    let source = Mosquitto::builder().terse().start().await;
    let installation = Installation::with(|monitor| {
        format!(
            r#"bridge: {{ id: refusals }}
data_dir: data
monitor: {{ listen: "127.0.0.1:{monitor}" }}
sessions:
  plant: {{ url: "{}", client_id: refusals-plant }}
  cloud: {{ url: "mqtt://127.0.0.1:{}", client_id: refusals-cloud, protocol: "{}" }}
routes:
  all:
    from: {{ session: plant, topics: ["permitted/#", "denied/#"], qos: 1 }}
    bindings: {{ out: {{ session: cloud }} }}
"#,
            source.url(),
            broker.port,
            kind.version(),
        )
    });
    let process = installation.bridge(BRIDGE).ready_path("/readyz?level=full");
    let bridge = process.start().await;
    let subscriber = Subscriber::start(broker.port, kind.protocol()).await;
    let topics = |kind: &str, count| (0..count).map(|n| format!("{kind}/{n}")).collect();
    let permitted = topics("permitted", PERMITTED_TOPICS);
    let denied_topics = topics("denied", denied);
    let mut publisher =
        Publisher::start(source.port(), ProtocolLevel::V5, permitted, denied_topics).await;
    let began = Instant::now();
    publisher.publish_for(BEGINNING + plan::measured()).await;

    let (refused, permitted): (Vec<&Sent>, Vec<&Sent>) =
        publisher.sent().iter().partition(|sent| sent.is_denied);
    let folder = installation.data_dir();
    let has_its_place = |place: Place| !kind.shows_refusals() || place.is_found_out();
    let settled = async {
        loop {
            let places = Places::of(&folder);
            let mut refused = refused.iter();
            if subscriber.has_all(permitted.iter().copied())
                && refused.all(|sent| has_its_place(places.place(sent.number)))
            {
                break;
            }
            sleep(PACE).await;
        }
    };
    // Ignore a timeout: the checks below find what is wrong.
    let _ = timeout(SETTLING, settled).await;

    let places = Places::of(&folder);
    let measured = permitted.iter().copied();
    let delays = subscriber.delays(measured.filter(|sent| sent.at >= began + BEGINNING));
    let lost = permitted.iter().map(|sent| sent.number);
    let lost: Vec<_> = lost
        .filter(|number| subscriber.arrival(*number).is_none())
        .collect();
    let became = places.count(refused.iter().map(|sent| sent.number));
    plan::note(&format!(
        "| {} | {} | {denied} | {} | {} | {} of {} | {became} |",
        kind.name(),
        kind.version(),
        shown(delays.median),
        shown(delays.longest),
        lost.len(),
        permitted.len(),
    ));

    let mut faults = Vec::new();
    if delays.median.is_none_or(|median| median > LONGEST_MEDIAN) {
        let median = shown(delays.median);
        faults.push(format!(
            "the median delay of permitted messages is over {LONGEST_MEDIAN:?}: {median}"
        ));
    }
    if !lost.is_empty() {
        let (count, places) = (lost.len(), places.count(lost));
        faults.push(format!(
            "{count} permitted messages did not arrive: {places}"
        ));
    }
    let mut refused = refused.iter();
    if !refused.all(|sent| has_its_place(places.place(sent.number))) {
        faults.push(format!("not every denied message was found out: {became}"));
    }
    faults.extend(blamed_on_a_collision(&bridge.output()));
    if !faults.is_empty() {
        // Shown when the test fails.
        println!("{}", bridge.output());
    }
    let name = format!("{}, {denied} denied topics", kind.name());
    let named = faults.iter().map(|fault| format!("{name}: {fault}"));
    named.collect()
}
