//! A million messages of QoS 2 through 500 kills, stops and cuts. The README has the results.
//!
//! The messages are published in rounds. Each round has one fault, which comes when a random one of its messages
//! has arrived. So the plan is the same for each contender, however fast it is.

use std::time::{Duration, Instant};

use bridge_testkit::{
    CutMode, MessageCollector, Mosquitto, MosquittoBuilder, Proxy, RawClient, SeededRng,
    TestConfig, numbered,
};
use tokio::time::{sleep, timeout};

use crate::fixture::{Bridge, TIMEOUT, eventually};

const FAULTS: u64 = 500;
const MESSAGES_PER_FAULT: u64 = 2_000;
const MESSAGES: u64 = FAULTS * MESSAGES_PER_FAULT;

/// Two brokers, and the lines between them and the contender.
struct Course {
    source: Mosquitto,
    destination: Mosquitto,
    lines: [Proxy; 2],
}

/// The program between the brokers.
enum Contender {
    /// One bridge, or the replicas of a pair.
    Bridges(Vec<Bridge>),
    Mosquitto(Box<Mosquitto>),
}

/// What the final subscriber has counted.
#[derive(Debug, PartialEq, Eq)]
struct Outcome {
    lost: u64,
    doubled: u64,
    out_of_order: u64,
}

const FAULTLESS: Outcome = Outcome {
    lost: 0,
    doubled: 0,
    out_of_order: 0,
};

impl Course {
    async fn start(broker: MosquittoBuilder) -> Self {
        let broker = || broker.clone().terse().start();
        let (source, destination) = tokio::join!(broker(), broker());
        let lines = tokio::join!(
            Proxy::start(source.port()),
            Proxy::start(destination.port())
        );
        Self {
            source,
            destination,
            lines: lines.into(),
        }
    }

    fn config(&self) -> TestConfig {
        TestConfig::between(self.lines[0].url(), self.lines[1].url()).topics(&["t/#"])
    }

    /// Plays the plan. The contender must have subscribed.
    async fn run(&self, mut contender: Contender) -> Outcome {
        let collector = MessageCollector::start(self.destination.port(), "t/#").await;
        let publisher = RawClient::connect(self.source.port(), "publisher").await;
        let (mut publisher, mut rng, began) =
            (publisher.unwrap(), SeededRng::new(1), Instant::now());
        let arrival_of = async |number| {
            let has_arrived = async {
                while !collector.has_reached(number) {
                    sleep(Duration::from_millis(1)).await;
                }
            };
            let waited = timeout(4 * TIMEOUT, has_arrived).await;
            waited.unwrap_or_else(|_| panic!("message {number} does not arrive"));
        };
        for round in 0..FAULTS {
            let numbers = round * MESSAGES_PER_FAULT..(round + 1) * MESSAGES_PER_FAULT;
            let (awaited, kind) = (numbers.start + rng.below(MESSAGES_PER_FAULT), rng.below(4));
            let fault = async {
                arrival_of(awaited).await;
                match kind {
                    0 => self.lines[0].cut(CutMode::Reset),
                    1 => self.lines[1].cut(CutMode::Reset),
                    kind => contender.restart(kind == 2).await,
                }
            };
            let messages = numbers.map(|number| numbered("t", number, 64).qos(2));
            let (report, ()) = tokio::join!(publisher.publish_all(messages, 20), fault);
            report.expect_all_accepted();
            if round % 50 == 49 {
                println!("{} faults after {:.0?}", round + 1, began.elapsed());
            }
        }
        // This message follows all repeats.
        let last = numbered("t", MESSAGES, 64).qos(2);
        publisher.publish(last).await.unwrap();
        arrival_of(MESSAGES).await;
        collector.barrier().await;
        let tally = collector.tally();
        let outcome = Outcome {
            lost: tally.missing(MESSAGES).len() as u64,
            doubled: tally.duplicates(),
            out_of_order: tally.out_of_order(),
        };
        println!("{outcome:?}");
        outcome
    }
}

impl Contender {
    /// Kills or stops the process that carries the messages, and starts it again.
    async fn restart(&mut self, is_killed: bool) {
        match self {
            Self::Mosquitto(broker) => {
                if is_killed {
                    broker.kill().await;
                }
                broker.restart().await;
            }
            Self::Bridges(bridges) => {
                let is_second_active = match bridges.get(1) {
                    Some(second) => second.metric("bridge_lease_held", &[]).await == Some(1),
                    None => false,
                };
                let active = &mut bridges[usize::from(is_second_active)];
                if is_killed {
                    active.kill().await;
                } else {
                    active.stop().await;
                }
                active.start_again().await;
            }
        }
    }
}

#[tokio::test]
#[ignore = "long suite: it sends a million messages"]
async fn i39_a_million_messages_arrive_once_through_500_faults_with_a_journal() {
    let course = Course::start(Mosquitto::builder()).await;
    let bridge = Bridge::start(&course.config()).await;
    assert_eq!(
        course.run(Contender::Bridges(vec![bridge])).await,
        FAULTLESS
    );
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: it sends a million messages"]
async fn i39_a_million_messages_arrive_once_through_500_faults_with_a_pair() {
    let (course, database) = tokio::join!(
        Course::start(Mosquitto::builder()),
        bridge_testkit::Postgres::start()
    );
    let (url, password) = (database.url(), database.password_file());
    let store = format!(
        "url: '{url}', password_file: '{}', lease_ttl: 2s",
        password.display()
    );
    let config = (course
        .config()
        .top(format!("store: {{ postgres: {{ {store} }} }}")))
    .plant("session_mode: exclusive")
    .cloud("session_mode: exclusive");
    let replica = |name: &str| {
        let builder = Bridge::builder(&config).ready_at("started");
        builder
            .replace("id: test", &format!("id: test, instance_id: {name}"))
            .start()
    };
    let first = replica("a").await;
    first.until_readyz("full", 200).await;
    let pair = Contender::Bridges(vec![first, replica("b").await]);
    assert_eq!(course.run(pair).await, FAULTLESS);
}

/// This also shows that the plan can make a contender fail.
#[tokio::test]
#[ignore = "long suite: it sends a million messages"]
async fn mosquittos_bridge_loses_messages_in_the_same_500_faults() {
    // With the stock window of 20 at any of the three brokers, it stops for good within the first ten faults.
    let unlimited = Mosquitto::builder().max_inflight_messages(0);
    let course = Course::start(unlimited.clone()).await;
    let mut builder = unlimited.conda().terse().persistence(true);
    // It saves as often as a setting in seconds allows.
    builder = builder.config_line("autosave_interval 1");
    // With MQTT 5, it asks for no session expiry, so its brokers would keep nothing for it.
    for (line, direction) in course.lines.iter().zip(["in", "out"]) {
        builder = builder.config_line(format!(
            "connection {direction}\naddress 127.0.0.1:{}\nremote_clientid peer\nlocal_clientid {direction}\n\
             topic t/# {direction} 2\nbridge_protocol_version mqttv311\ncleansession false\n\
             notifications false\nrestart_timeout 1",
            line.port()
        ));
    }
    let broker = builder.start().await;
    // A CONNACK has 4 bytes, and a SUBACK 5.
    eventually("it has subscribed", || course.lines[0].bytes()[1] >= 4 + 5).await;
    let outcome = course.run(Contender::Mosquitto(Box::new(broker))).await;
    assert!(outcome.lost > 0, "{outcome:?}");
}
