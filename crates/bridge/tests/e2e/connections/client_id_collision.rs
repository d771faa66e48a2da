//! Two bridges use the same client id. This must do little harm, and the log must report it.
//!
//! A long test takes 20 seconds; `BRIDGE_COLLISION_SECONDS` sets another time.

use std::fs;
use std::time::Duration;

use bridge_testkit::{
    ClientOptions, MessageCollector, Mosquitto, Proxy, RawClient, TestConfig, numbered, wait_for,
};
use tokio::time::{Instant, sleep};

use crate::fixture::{Bridge, BridgeBuilder, Fixture, TIMEOUT, messages};

const SECONDS: &str = "BRIDGE_COLLISION_SECONDS";
/// Between two messages at the source.
const PACE: Duration = Duration::from_millis(50);
/// The longest penalty, and some time to connect in.
const LONGEST_PENALTY: Duration = Duration::from_secs(66);
/// The connections that collide.
const SESSIONS: [&str; 2] = ["plant", "cloud"];

const TAKEOVERS: &str = "bridge_session_takeover_total";
const SUSPECTED: &str = "bridge_session_collision_suspected_total";

/// How a broker ends the older of two connections.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Takeover {
    OnlyCloses,
    SaysSo,
}

/// Two bridges that differ only in their data folder. They have the default reconnect delays.
fn replicas(ports: [u16; 2]) -> [BridgeBuilder; 2] {
    let [plant, cloud] = ports.map(|port| format!("mqtt://127.0.0.1:{port}"));
    let config = TestConfig::between(plant, cloud).topics(&["t/#"]);
    [(); 2].map(|()| Bridge::builder(&config).with_default_back_off())
}

/// The processor time that a process has used.
fn used(bridge: &Bridge) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{}/stat", bridge.pid().unwrap())).unwrap();
    // The second field is the name of the program in parentheses, which may contain any character.
    let (_, fields) = stat.rsplit_once(')').unwrap();
    let fields: Vec<&str> = fields.split_whitespace().collect();
    let ticks: u64 = [fields[11], fields[12]]
        .map(|n| n.parse::<u64>().unwrap())
        .iter()
        .sum();
    // One tick is 10 ms, because USER_HZ is 100 on all supported machines.
    Duration::from_millis(ticks * 10)
}

async fn connected(bridge: &Bridge) -> bool {
    let metrics = bridge.metrics().await;
    SESSIONS.iter().all(|session| {
        metrics.whole("bridge_session_connected", &[("session", session)]) == Some(1)
    })
}

/// One more message every now and then.
struct Source {
    client: RawClient,
    published: u64,
}

impl Source {
    async fn feed(&mut self, lasts: Duration) {
        let end = Instant::now() + lasts;
        while Instant::now() < end {
            let message = numbered("t", self.published, 64);
            let code = self.client.publish(message).await.unwrap();
            assert!(code < 0x80);
            self.published += 1;
            sleep(PACE).await;
        }
    }
}

async fn collide(takeover: Takeover, ports: [u16; 2]) {
    let seconds = std::env::var(SECONDS).map_or(20, |text| text.parse().unwrap());
    let lasts = Duration::from_secs(seconds);
    let [one, other] = replicas(ports);
    let collector = MessageCollector::start(ports[1], "t/#").await;
    let client = RawClient::connect(ports[0], "source").await.unwrap();
    let mut source = Source {
        client,
        published: 0,
    };
    let one = one.start().await;
    let mut other = other.spawn();
    other.first_metrics().await;

    let before = [used(&one), used(&other)];
    let half = lasts / 2;
    source.feed(half).await;
    let at_half = collector.distinct();
    source.feed(half).await;
    let after = [used(&one), used(&other)];
    assert!(collector.distinct() > at_half, "delivery goes on");
    println!(
        "{} of {} delivered, {at_half} in the first half",
        collector.distinct(),
        source.published
    );

    let minutes = seconds.div_ceil(60);
    for (bridge, (before, after)) in [&one, &other]
        .into_iter()
        .zip(before.into_iter().zip(after))
    {
        let busy = after.saturating_sub(before);
        assert!(busy < lasts / 10, "{busy:?} of {lasts:?}");
        for session in SESSIONS {
            let connects = bridge.connects(session).await;
            let takeovers = bridge.of_session(TAKEOVERS, session).await;
            let suspected = bridge.of_session(SUSPECTED, session).await;
            println!(
                "{session}: {connects} connects, {takeovers} takeovers, {suspected} suspected; {busy:?} CPU"
            );
            // On a mere suspicion, the bridges take turns, for at least a second each.
            let most = match takeover {
                Takeover::OnlyCloses => seconds + 4,
                Takeover::SaysSo => 8 * minutes,
            };
            assert!((2..=most).contains(&connects), "{session}: {connects}");
            if takeover == Takeover::OnlyCloses {
                assert_eq!(takeovers, 0, "{session}");
                // On the writing connection, the bridge may suspect a message that was sent alone
                // instead of a collision.
                assert!(suspected >= 1 || session == "cloud", "{session}");
            } else {
                assert!(takeovers >= 2, "{session}: {takeovers}");
            }
        }
        let event = match takeover {
            Takeover::OnlyCloses => "session_collision_suspected",
            Takeover::SaysSo => "session_taken_over",
        };
        let log = bridge.output();
        for said in [
            event,
            "two replicas run with the same client_id",
            "client_id_suffix: hostname",
        ] {
            assert!(log.contains(said), "{said}: {log}");
        }
    }

    // Stop the bridge that is connected. The other one connects when its penalty is over.
    let reads = one.of_session("bridge_session_connected", "plant").await == 1;
    let (mut stops, mut stays) = if reads { (one, other) } else { (other, one) };
    stops.stop().await;
    let began = Instant::now();
    wait_for("the other is connected", LONGEST_PENALTY, async || {
        connected(&stays).await.then_some(())
    })
    .await;
    println!("there again after {:?}", began.elapsed());
    source.feed(Duration::from_secs(1)).await;
    wait_for("all of its own is delivered", TIMEOUT, async || {
        let metrics = stays.metrics().await;
        (metrics.whole("bridge_queue_depth", &[]) == Some(0)).then_some(())
    })
    .await;
    // The first bridge may still have messages in its own queue.
    stays.stop().await;
    stops.relaunch();
    collector.until(source.published, TIMEOUT).await;
}

#[tokio::test]
#[ignore = "long suite: it measures processor time and reconnects for 20 s"]
async fn i17_two_bridges_with_one_client_id_at_mosquitto_do_little_harm_and_are_loud() {
    let source = Mosquitto::start().await;
    let destination = Mosquitto::start().await;
    collide(Takeover::OnlyCloses, [source.port(), destination.port()]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs a newer Mosquitto"]
async fn i17_two_bridges_with_one_client_id_at_conda_mosquitto_which_says_so_do_little_harm_and_are_loud()
 {
    let source = Mosquitto::builder().conda().start().await;
    let destination = Mosquitto::builder().conda().start().await;
    collide(Takeover::SaysSo, [source.port(), destination.port()]).await;
}

/// The destinations of [`a_collision_on_a_busy_line_with_latency_is_named_and_slowed`]: the
/// name, the protocol, and the QoS.
const BUSY: [(&str, &str, u8); 5] = [
    ("v5", "5", 1),
    ("v311", "3.1.1", 1),
    ("qos0", "5", 0),
    // These sessions also read.
    ("both", "5", 1),
    ("both0", "5", 0),
];

fn busy_replica(name: &str, plant: &str, cloud: &str) -> BridgeBuilder {
    let (mut sessions, mut bindings) = (Vec::new(), Vec::new());
    for (session, protocol, qos) in BUSY {
        sessions.push(format!(
            r#"  {session}: {{ url: "{cloud}", client_id: {session}, protocol: {protocol} }}"#
        ));
        bindings.push(format!(
            r#"      {session}: {{ session: {session}, qos: {qos}, topic: "{session}/{{topic}}" }}"#
        ));
    }
    let (sessions, bindings) = (sessions.join("\n"), bindings.join("\n"));
    BridgeBuilder::new(&|monitor| {
        format!(
            r#"bridge: {{ id: {name} }}
data_dir: data
monitor: {{ listen: "127.0.0.1:{monitor}" }}
sessions:
  plant: {{ url: "{plant}", client_id: {name} }}
{sessions}
routes:
  up:
    from: {{ session: plant, topics: ["t/#"] }}
    bindings:
{bindings}
  down:
    from: {{ session: both, topics: ["commands/#"] }}
    bindings: {{ plant: {{ session: plant }} }}
  down0:
    from: {{ session: both0, topics: ["commands/#"] }}
    bindings: {{ plant: {{ session: plant }} }}
"#
        )
    })
}

#[tokio::test]
#[ignore = "long suite: it measures the delays between reconnects"]
async fn a_collision_on_a_busy_line_with_latency_is_named_and_slowed() {
    let (plant, cloud) = (Mosquitto::start().await, Mosquitto::start().await);
    let line = Proxy::start(cloud.port()).await;
    line.delay(Duration::from_millis(20));
    let [one, other] = ["one", "other"].map(|name| busy_replica(name, &plant.url(), &line.url()));
    let one = one.start().await;
    let mut source = RawClient::connect(plant.port(), "source").await.unwrap();
    let feeding = tokio::spawn(async move {
        let mut pace = tokio::time::interval(Duration::from_millis(20));
        for number in 0..u64::MAX {
            pace.tick().await;
            source.publish(numbered("t", number, 64)).await.unwrap();
        }
    });
    let mut other = other.spawn();
    other.first_metrics().await;

    let began = Instant::now();
    let mut naming = Vec::new();
    for (session, ..) in BUSY {
        let what = format!("{session} is named");
        let bridge = wait_for(&what, TIMEOUT * 6, async || {
            sleep(PACE * 5).await;
            for bridge in [&one, &other] {
                if bridge.of_session(SUSPECTED, session).await >= 2 {
                    return Some(bridge);
                }
            }
            None
        });
        naming.push((session, bridge.await));
    }
    println!("all are named after {:?}", began.elapsed());
    feeding.abort();
    for (session, bridge) in naming {
        let condition = format!("new connections of session {session} have ended again and again:");
        bridge.until_logged(&condition, 1).await;
        let log = bridge.output();
        let delays: Vec<u64> = (log.lines())
            .filter(|line| line.contains("session_collision_suspected"))
            .filter(|line| line.contains(&format!("session={session} ")))
            .filter_map(|line| line.split("reconnect_in_ms=").nth(1)?.split(' ').next())
            .map(|millis| millis.parse().unwrap())
            .collect();
        let connects = bridge.connects(session).await;
        println!("{session}: {connects} connects, delays {delays:?}");
        let longest = if session.starts_with("both") {
            1_000
        } else {
            2_000
        };
        let is_as_promised = delays.iter().all(|delay| (1_000..=longest).contains(delay));
        assert!(is_as_promised, "{session}: {delays:?}");
        // The bridges take turns until the slowest session is named, so only the rate has a limit.
        let most = 50 + 2 * began.elapsed().as_secs();
        assert!(connects <= most, "{session}: {connects}");
    }
    for bridge in [&one, &other] {
        let dead_letters = bridge.metric("bridge_dead_letters", &[]).await;
        assert_eq!(dead_letters, Some(0), "{}", bridge.output());
    }
}

#[tokio::test]
async fn i17_a_client_that_takes_the_client_id_again_and_again_is_named_and_costs_no_message() {
    let env = Fixture::start(|config| config).await;
    let mut subscriber = env.subscriber().await;
    let connects = || env.connects("plant");
    // A newer Mosquitto states the reason, and 2.0.11 only closes the connection.
    let hint = "two replicas run with the same client_id";
    for takeovers in 1..=4 {
        let options = ClientOptions::new("bridge-plant").resumed(Duration::from_secs(3_600));
        let _other = options.connect(env.source.port()).await.unwrap();
        wait_for("the bridge has returned", TIMEOUT, async || {
            let is_ready = env.get("/readyz").await.unwrap().status == 200;
            (is_ready && connects().await > takeovers).then_some(())
        })
        .await;
        if takeovers == 1 {
            assert!(!env.stderr().contains(hint), "once is no mistake");
        }
    }
    env.until_logged(hint, 1).await;

    env.publish(messages(&["a"])).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "a");
}
