//! The source broker refuses the topic filter of one route.

use std::time::Duration;

use bridge_testkit::{Installation, Mosquitto, ProtocolLevel};
use tokio::time::{Instant, sleep, timeout};

use crate::BRIDGE;
use crate::broker::Kind;
use crate::log::{blamed_on_a_collision, is_warned_of};
use crate::plan::{self, BEGINNING, LONGEST_MEDIAN};
use crate::traffic::{Publisher, Subscriber, shown};

/// How long the last messages may take to arrive.
const SETTLING: Duration = Duration::from_secs(10);
/// The time between two checks.
const PACE: Duration = Duration::from_millis(100);
const DENIED: &str = "denied/#";

/// Publishes messages for two of three routes. The topic filter of the third route is denied.
pub(crate) async fn permitted_routes_are_served_by(kind: Kind) {
    let broker = kind.start().await;
    let destination = Mosquitto::builder().terse().start().await;
    let installation = Installation::with(|monitor| {
        format!(
            r#"bridge: {{ id: refusals }}
data_dir: data
monitor: {{ listen: "127.0.0.1:{monitor}" }}
sessions:
  plant: {{ url: "mqtt://127.0.0.1:{}", client_id: refusals-plant, protocol: "{}" }}
  cloud: {{ url: "{}", client_id: refusals-cloud }}
routes:
  first:
    from: {{ session: plant, topics: ["permitted/0/#"], qos: 1 }}
    bindings: {{ out: {{ session: cloud }} }}
  forbidden:
    from: {{ session: plant, topics: ["{DENIED}"], qos: 1 }}
    bindings: {{ out: {{ session: cloud }} }}
  second:
    from: {{ session: plant, topics: ["permitted/1/#"], qos: 1 }}
    bindings: {{ out: {{ session: cloud }} }}
"#,
            broker.port,
            kind.version(),
            destination.url(),
        )
    });
    let mut bridge = installation.bridge(BRIDGE).spawn();
    bridge.first_metrics().await;
    let subscriber = Subscriber::start(destination.port(), ProtocolLevel::V5).await;
    let topics = ["permitted/0/x", "permitted/1/x"].map(str::to_owned);
    let protocol = kind.protocol();
    let mut publisher = Publisher::start(broker.port, protocol, topics.to_vec(), Vec::new()).await;

    // Messages that are published before the bridge has subscribed are lost.
    let began = Instant::now();
    let is_served = |publisher: &Publisher, route: usize| {
        let mut of_route = publisher.sent().iter().skip(route).step_by(topics.len());
        of_route.any(|sent| subscriber.arrival(sent.number).is_some())
    };
    while began.elapsed() < BEGINNING && !(is_served(&publisher, 0) && is_served(&publisher, 1)) {
        publisher.publish_for(PACE).await;
    }
    let beginning = began.elapsed();
    let first = publisher.sent().len();
    publisher.publish_for(plan::measured()).await;

    let measured = &publisher.sent()[first..];
    let settled = async {
        while !subscriber.has_all(measured) {
            sleep(PACE).await;
        }
    };
    // Ignore a timeout: the checks below find what is wrong.
    let _ = timeout(SETTLING, settled).await;

    let delays = subscriber.delays(measured);
    let missing = measured.iter();
    let missing = missing.filter(|sent| subscriber.arrival(sent.number).is_none());
    let missing = missing.count();
    let ready = bridge.get("/readyz").await.unwrap();
    let is_named_by_readyz = ready.status == 503 && ready.body.contains(DENIED);
    let log = bridge.output();
    // Shown when the test fails.
    println!("{log}");
    let is_named_by_log = is_warned_of(&log, DENIED);
    let word = |yes: bool| if yes { "yes" } else { "no" };
    plan::note(&format!(
        "| from {} | {} | {DENIED} | {} | {} | {missing} of {} | named by /readyz: {}, by the log: {} |",
        kind.name(),
        kind.version(),
        shown(delays.median),
        shown(delays.longest),
        measured.len(),
        word(is_named_by_readyz),
        word(is_named_by_log),
    ));

    let mut faults = Vec::new();
    if beginning >= BEGINNING {
        faults.push(format!(
            "not every permitted route was served within {BEGINNING:?}"
        ));
    }
    if delays.median.is_none_or(|median| median > LONGEST_MEDIAN) {
        let median = shown(delays.median);
        faults.push(format!(
            "the median delay of permitted messages is over {LONGEST_MEDIAN:?}: {median}"
        ));
    }
    if missing > 0 {
        faults.push(format!("{missing} permitted messages did not arrive"));
    }
    if !is_named_by_readyz {
        let (status, body) = (ready.status, ready.body);
        faults.push(format!("/readyz does not name {DENIED}: {status} {body}"));
    }
    if !is_named_by_log {
        faults.push(format!("no warning in the log names {DENIED}"));
    }
    faults.extend(blamed_on_a_collision(&log));
    assert!(faults.is_empty(), "{}:\n{}", kind.name(), faults.join("\n"));
}
