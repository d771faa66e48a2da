//! A real MQTT session with a round trip of 100 ms to a broker that allows 20 unanswered messages:
//! several connections, and what the status names as the limit of a backlog.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::num::{NonZeroU16, NonZeroU32, NonZeroU64};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{BatchLimits, BoxFuture, OrderBy, QoS, Template, Topic, bundle};
use bridge_runtime::{BindingSpec, ConditionType, DeliveryMode};
use bridge_runtime_fixture::{Fixture, Setup, name, wait_until};
use bridge_testkit::{
    Behaviour, MemoryStream, Proxy, PublishReply, RawConnAck, RawPacket, RawProperty,
    ScriptedBroker, SeededRng, TokioClock,
};
use bridge_transport::{
    Address, BrokerAddress, Brokers, DesiredSubscriptions, Dialer, Duplex, Endpoint, Network,
    SessionConfig, StatusTopic,
};
use bridge_transport_kit::{Roles, Session as _, SessionUse, SessionWriter};
use tokio::time::{Instant, sleep, timeout};

const WINDOW: [RawProperty; 1] = [RawProperty::ReceiveMaximum(20)];

/// Connects to this port in memory.
#[derive(Debug)]
struct MemoryDialer(u16);

impl Dialer for MemoryDialer {
    fn dial(&self, _: &BrokerAddress) -> BoxFuture<'_, io::Result<Box<dyn Duplex>>> {
        Box::pin(async { Ok(Box::new(MemoryStream::connect(self.0)?) as Box<dyn Duplex>) })
    }
}

pub(crate) struct LongLine {
    pub(crate) broker: ScriptedBroker,
    pub(crate) line: Proxy,
    pub(crate) writer: Arc<dyn SessionWriter>,
    pub(crate) fixture: Fixture,
}

impl LongLine {
    /// The line refuses connections until [`Self::send_backlog`].
    pub(crate) async fn start(
        broker: ScriptedBroker,
        session: impl FnOnce(&mut SessionConfig),
        binding: fn(&mut BindingSpec),
    ) -> Self {
        Self::with_bindings(1, broker, session, binding).await
    }

    async fn with_bindings(
        count: usize,
        broker: ScriptedBroker,
        session: impl FnOnce(&mut SessionConfig),
        binding: fn(&mut BindingSpec),
    ) -> Self {
        let mut line = Proxy::start(broker.port()).await;
        line.delay(Duration::from_millis(50));
        line.refuse().await;
        let (host, port) = ("127.0.0.1".to_owned(), line.port());
        let brokers = Brokers::one(Endpoint::tcp(Address { host, port }));
        let mut config = SessionConfig::new(name("b0"), brokers, "up");
        config.network = Network::Embedded(Arc::new(MemoryDialer(port)));
        session(&mut config);
        let usage = SessionUse {
            exchanges: None,
            sends_qos_2: false,
            roles: Roles {
                source: false,
                destination: true,
            },
            wanted: DesiredSubscriptions::default(),
        };
        let writer = (config.start_writer(&usage, Arc::new(TokioClock::new()), None)).unwrap();
        let setup = Setup::new(DeliveryMode::StoreAndForward).adjust(move |spec| {
            (spec.max_in_flight, spec.qos) = (NonZeroU16::MAX, Some(QoS::AtLeastOnce));
            spec.sink = name("b0");
            binding(spec);
        });
        let fixture = setup.bindings(count).sink(writer.clone()).start();
        Self {
            broker,
            line,
            writer,
            fixture,
        }
    }

    async fn with_connections(broker: ScriptedBroker, count: u8) -> Self {
        Self::start(broker, |it| it.connections = count, |_| {}).await
    }

    /// Queues a message for each of these topic numbers, and then connects.
    pub(crate) async fn send_backlog(&mut self, topics: impl Iterator<Item = u64>) {
        for topic in topics {
            self.fixture.source.arrive(&format!("t/{topic}"));
        }
        sleep(Duration::from_secs(6)).await;
        self.line.accept().await;
        self.writer.reconnect_now();
        wait_until("connected", || self.writer.link().is_up()).await;
    }

    /// Waits for an empty queue, and returns how long that took.
    async fn drain(&self) -> Duration {
        let began = Instant::now();
        while self.fixture.depth(0) > 0 {
            assert!(
                began.elapsed().as_secs() < 120,
                "{:?}",
                self.fixture.binding(0)
            );
            sleep(Duration::from_millis(50)).await;
        }
        began.elapsed()
    }

    /// Asserts that the broker has got `count` messages, each topic in order and from one client id,
    /// and the newest message of each topic last.
    fn assert_in_order(&self, count: usize) {
        let (mut ids, mut seen, mut topics) = (BTreeMap::new(), BTreeSet::new(), BTreeMap::new());
        for (connection, packet) in self.broker.packets() {
            if let RawPacket::Connect(connect) = packet {
                ids.insert(connection, connect.client_id);
            } else if let RawPacket::Publish(publish) = packet {
                let (id, number) = (&ids[&connection], publish.text().parse::<u64>().unwrap());
                let (first_id, newest, last) =
                    topics.entry(publish.topic).or_insert((id.clone(), 0, 0));
                assert_eq!(first_id, id);
                assert!(
                    !seen.insert(number) || number >= *newest,
                    "{number} is late"
                );
                (*newest, *last) = (number.max(*newest), number);
            }
        }
        assert_eq!(seen.len(), count);
        assert!(topics.values().all(|(_, newest, last)| newest == last));
    }

    /// Sends a backlog for some seconds, in which it is the only condition. Returns its cause.
    async fn limit(mut self, backlog: u64) -> String {
        self.send_backlog((0..backlog).map(|n| n % 100)).await;
        let mut cause = None;
        for _ in 0..5 {
            sleep(Duration::from_secs(1)).await;
            let conditions = self.fixture.runtime.overview().check().conditions;
            let kinds: Vec<_> = conditions.iter().map(|it| it.kind).collect();
            assert_eq!(kinds, [ConditionType::CatchingUp], "{conditions:?}");
            cause.clone_from(&conditions[0].cause);
        }
        cause.unwrap_or_default()
    }
}

fn accepting() -> ScriptedBroker {
    ScriptedBroker::behaving_in_memory(Behaviour::new().connack(WINDOW))
}

#[tokio::test(start_paused = true)]
async fn eight_connections_drain_a_backlog_at_least_six_times_as_fast_as_one() {
    const BACKLOG: u64 = 10_000;
    let time = async |connections, topics: Vec<u64>| {
        let mut world = LongLine::with_connections(accepting(), connections).await;
        world.send_backlog(topics.iter().copied()).await;
        let time = world.drain().await;
        world.assert_in_order(topics.len());
        time
    };
    let mut random = SeededRng::new(1);
    let with_one = time(1, (0..BACKLOG).map(|n| n % 100).collect()).await;
    for (order, topics) in [
        ("in turn", (0..BACKLOG).map(|n| n % 100).collect()),
        (
            "at random",
            (0..BACKLOG).map(|_| random.below(100)).collect(),
        ),
        ("in bursts", (0..BACKLOG).map(|n| n / 100).collect()),
    ] {
        let with_eight = time(8, topics).await;
        println!("{order}: {with_eight:?} instead of {with_one:?}");
        assert!(with_eight * 6 <= with_one);
    }
}

#[tokio::test(start_paused = true)]
async fn i08_each_topic_stays_in_order_when_single_connections_are_lost() {
    let closing = Behaviour::new()
        .connack(WINDOW)
        .reply(|it| match it.nth % 500 {
            499 => PublishReply::Close,
            _ => PublishReply::Accept,
        });
    let mut world =
        LongLine::with_connections(ScriptedBroker::behaving_in_memory(closing), 4).await;
    world.send_backlog((0..3_000).map(|n| n % 20)).await;
    world.drain().await;
    world.assert_in_order(3_000);
    let stats = world.writer.stats();
    assert!(stats.connection_losses >= 6, "{stats:?}");
    assert_eq!(stats.connects, 4 + stats.connection_losses);
    assert_eq!(world.fixture.waiting(0), (0, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn i06_a_topic_that_closes_one_of_several_connections_starves_no_other() {
    for sends_code in [false, true] {
        let broker = ScriptedBroker::in_memory(move |mut client| async move {
            client.accept(&WINDOW).await;
            while let Some(packet) = client.read_packet().await {
                match packet {
                    RawPacket::Publish(it) if it.topic != "t/13" => client.puback(it.id, 0).await,
                    RawPacket::Publish(it) if sends_code => {
                        return client.puback(it.id, 0x87).await;
                    }
                    RawPacket::PingReq => client.send_packet(&RawPacket::PingResp).await,
                    _ => return,
                }
            }
        });
        let mut world = LongLine::with_connections(broker, 4).await;
        world.send_backlog((0..3_000).map(|n| n % 20)).await;
        let (time, stats) = (world.drain().await, world.writer.stats());
        println!("{time:?}, {} closes", stats.connection_losses);
        assert_eq!(world.fixture.waiting(0), (0, 150, 0));
        assert!(time.as_secs() < 30 && stats.connection_losses <= 8);
        assert_eq!(stats.suspected_collisions, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_first_connection_has_the_status_and_a_session_that_it_empties_first() {
    let broker = ScriptedBroker::in_memory(|mut client| async move {
        let resumes = !client.expect_connect().await.clean_start;
        let connack = RawPacket::ConnAck(RawConnAck::with_session(resumes));
        client.send_packet(&connack).await;
        client.behave(&Behaviour::new()).await;
    });
    let session = |config: &mut SessionConfig| {
        config.connections = 3;
        config.status = Some(StatusTopic {
            topic: Topic::parse("status").unwrap(),
            online: Some("online".to_owned()),
            offline: "offline".to_owned(),
        });
    };
    let mut world = LongLine::start(broker, session, |_| {}).await;
    world.send_backlog(0..0).await;
    let connects = world.broker.connects();
    let seen = connects
        .iter()
        .map(|it| (it.client_id.as_str(), it.will.is_some(), it.clean_start));
    let expected = [
        ("up", true, false),
        ("up-c2", false, true),
        ("up-c3", false, true),
    ];
    assert_eq!(seen.collect::<BTreeSet<_>>(), BTreeSet::from(expected));
    assert_eq!(world.broker.publish_count(), 1);
    assert_eq!(world.writer.state_lost(), None);
    let packets = world.broker.packets();
    let has_released = packets
        .iter()
        .any(|(_, it)| matches!(it, RawPacket::Ack(_)));
    assert!(
        has_released,
        "the QoS 2 messages of an earlier process come first"
    );
}

#[tokio::test(start_paused = true)]
async fn i32_one_refused_connection_is_an_outage_that_names_its_client_id() {
    let two_clients = Behaviour::new().connacks(|number| RawConnAck {
        code: if number < 2 { 0 } else { 0x87 },
        ..RawConnAck::default()
    });
    let broker = ScriptedBroker::behaving_in_memory(two_clients);
    let mut world = LongLine::with_connections(broker, 3).await;
    world.line.accept().await;
    world.fixture.source.arrive("t");
    sleep(Duration::from_secs(10)).await;
    let condition = &world.fixture.runtime.overview().check().conditions[0];
    assert_eq!(condition.kind, ConditionType::DestinationDown);
    assert!(
        condition.to_string().contains("(client id up"),
        "{condition}"
    );
    assert!(!world.writer.stats().connected && world.broker.publish_count() == 0);
}

#[tokio::test(start_paused = true)]
async fn the_status_topic_says_online_only_while_all_connections_are_up() {
    let is_refused = Arc::new(AtomicBool::new(true));
    let refuses = is_refused.clone();
    let broker = ScriptedBroker::in_memory(move |mut client| {
        let refuses = refuses.clone();
        async move {
            let is_third = client.expect_connect().await.client_id == "up-c3";
            let ends = || is_third && refuses.load(Ordering::Relaxed);
            if !ends() {
                client.connack(&WINDOW).await;
            }
            while !ends() {
                match timeout(Duration::from_secs(1), client.read_packet()).await {
                    Ok(Some(RawPacket::Publish(it))) => client.puback(it.id, 0).await,
                    Ok(Some(RawPacket::PingReq)) => client.send_packet(&RawPacket::PingResp).await,
                    Ok(_) => return,
                    Err(_) => {}
                }
            }
        }
    });
    let with_status = |it: &mut SessionConfig| {
        it.connections = 3;
        it.status = Some(StatusTopic {
            topic: Topic::parse("status").unwrap(),
            online: Some("online".to_owned()),
            offline: "offline".to_owned(),
        });
    };
    let mut world = LongLine::start(broker, with_status, |_| {}).await;
    world.line.accept().await;
    let mut said = Vec::new();
    for refuses in [true, false, true, false] {
        is_refused.store(refuses, Ordering::Relaxed);
        world.writer.reconnect_now();
        sleep(Duration::from_secs(9)).await;
        let last = world.broker.publishes().pop();
        said.push(last.map_or(String::new(), |it| it.publish.text().to_owned()));
        let reason = world.writer.outage().map(|it| it.reason);
        assert_eq!(reason.is_some_and(|it| it.contains("up-c3")), refuses);
    }
    assert_eq!(said, ["", "online", "offline", "online"]);
}

#[tokio::test(start_paused = true)]
async fn the_status_names_the_window_or_the_rate_that_limits_a_backlog() {
    type Case = (fn(&mut SessionConfig), fn(&mut BindingSpec), &'static str);
    const FIVE: NonZeroU16 = NonZeroU16::new(5).unwrap();
    let cases: [Case; 8] = [
        (|_| {}, |_| {}, "at the broker, or set `connections`"),
        (
            |it| it.connections = 2,
            |_| {},
            "at the broker, or raise `connections`",
        ),
        (
            |it| it.max_in_flight = FIVE,
            |_| {},
            "max_in_flight of the session",
        ),
        (
            |_| {},
            |it| it.max_in_flight = FIVE,
            "raise its `max_in_flight`",
        ),
        (
            |_| {},
            |it| it.catch_up.rate = NonZeroU32::new(50),
            "catch_up.rate",
        ),
        (
            |_| {},
            |it| it.catch_up.rate = NonZeroU32::new(500),
            "Receive Maximum",
        ),
        (
            |it| it.limits.rate = NonZeroU32::new(500),
            |_| {},
            "Receive Maximum",
        ),
        (
            |it| (it.connections, it.limits.rate) = (2, NonZeroU32::new(50)),
            |_| {},
            "50 per second for each connection",
        ),
    ];
    for (session, binding, expected) in cases {
        let world = LongLine::start(accepting(), session, binding).await;
        let cause = world.limit(2_500).await;
        assert!(cause.contains(expected), "{expected}: {cause}");
    }
}

#[tokio::test(start_paused = true)]
async fn bindings_that_wait_behind_each_other_name_the_window_of_their_session() {
    let binding = |it: &mut BindingSpec| it.max_in_flight = NonZeroU16::new(15).unwrap();
    let world = LongLine::with_bindings(3, accepting(), |_| {}, binding).await;
    let cause = world.limit(1_000).await;
    assert!(cause.contains("Receive Maximum"), "{cause}");
}

#[tokio::test(start_paused = true)]
async fn the_status_names_the_window_of_a_binding_that_is_ordered_by_key_as_for_http() {
    let binding = |it: &mut BindingSpec| {
        it.envelope.order_by = Some(OrderBy::Topic);
        it.max_in_flight = NonZeroU16::new(5).unwrap();
    };
    let world = LongLine::start(accepting(), |_| {}, binding).await;
    let cause = world.limit(1_000).await;
    assert!(
        cause.contains("raise its `max_in_flight`") && cause.contains("`batch`"),
        "{cause}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_full_window_is_not_named_as_the_limit_if_the_bandwidth_is_low() {
    let world = LongLine::with_connections(accepting(), 1).await;
    world.line.bandwidth(Some(64_000));
    for _ in 0..300 {
        (world.fixture.source).arrive_with("t", |it| it.payload = vec![0; 500].into());
    }
    assert_eq!(world.limit(0).await, "");
}

#[tokio::test(start_paused = true)]
async fn connections_that_wait_long_for_their_bandwidth_are_not_stalled() {
    let session =
        |it: &mut SessionConfig| (it.connections, it.limits.bandwidth) = (2, NonZeroU64::new(100));
    let world = LongLine::start(accepting(), session, |_| {}).await;
    for _ in 0..10 {
        (world.fixture.source).arrive_with("t", |it| it.payload = vec![0; 1_000].into());
    }
    assert!(world.limit(0).await.contains("limits.bandwidth"));
}

#[tokio::test(start_paused = true)]
async fn a_backlog_of_bundles_that_waits_for_its_bandwidth_is_neither_stalled_nor_filling_up() {
    let session = |it: &mut SessionConfig| it.limits.bandwidth = NonZeroU64::new(200);
    let binding = |it: &mut BindingSpec| {
        let topic = (bundle::TOPIC_PARAMETER.to_owned(), Template::literal("b"));
        it.envelope.parameters.push(topic);
        it.envelope.batch = Some(BatchLimits {
            max_messages: 20,
            max_bytes: 1 << 20,
            linger: Duration::from_secs(1),
        });
    };
    let mut world = LongLine::start(accepting(), session, binding).await;
    let mut random = SeededRng::new(1);
    let mut arrive = |fixture: &Fixture| {
        let payload: Vec<_> = (0..100)
            .map(|_| u8::try_from(random.below(256)).unwrap())
            .collect();
        (fixture.source).arrive_with("t", |it| it.payload = payload.clone().into());
    };
    (0..200).for_each(|_| arrive(&world.fixture));
    sleep(Duration::from_secs(10)).await;
    world.line.accept().await;
    world.writer.reconnect_now();
    // Each check notes the length of the queue, and a running bridge checks once a second.
    for _ in 0..30 {
        world.fixture.runtime.overview().check();
        sleep(Duration::from_secs(1)).await;
    }
    for _ in 0..60 {
        arrive(&world.fixture);
        sleep(Duration::from_secs(1)).await;
        for condition in world.fixture.runtime.overview().check().conditions {
            assert_eq!(condition.kind, ConditionType::CatchingUp, "{condition:?}");
            assert!(!condition.summary.contains("will be full"), "{condition:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_status_names_the_window_also_if_the_topics_fill_only_some_connections() {
    for (topics, is_single) in [(&["t/0", "t/0", "t/1"][..], false), (&["t/0"], true)] {
        let world = LongLine::with_connections(accepting(), 8).await;
        for topic in topics.iter().cycle().take(2_500) {
            world.fixture.source.arrive(topic);
        }
        let cause = world.limit(0).await;
        assert!(cause.contains("Receive Maximum"), "{cause}");
        assert_eq!(cause.contains("a single topic"), is_single, "{cause}");
    }
}

#[tokio::test(start_paused = true)]
async fn i08_a_message_that_expires_in_the_buffer_of_its_connection_is_not_sent() {
    let mut world = LongLine::with_connections(accepting(), 2).await;
    // After this backlog, a buffer has room for about 200 messages.
    world.send_backlog((0..600).map(|_| 0)).await;
    world.drain().await;
    world.line.delay(Duration::from_secs(2));
    for _ in 0..150 {
        (world.fixture.source).arrive_with("t/0", |it| it.properties.message_expiry = Some(2));
    }
    sleep(Duration::from_secs(60)).await;
    assert_eq!(world.fixture.waiting(0), (0, 0, 0));
    // Only one full window was sent in time.
    assert_eq!(world.broker.publish_count(), 600 + 20);
}

#[tokio::test(start_paused = true)]
async fn a_message_that_exceeds_its_max_age_in_the_buffer_of_its_connection_is_not_sent() {
    let binding = |it: &mut BindingSpec| it.queue.max_age = Some(Duration::from_secs(3));
    let mut world = LongLine::start(accepting(), |it| it.connections = 2, binding).await;
    world.send_backlog(0..0).await;
    world.fixture.source.arrive_many(400, "t/0");
    sleep(Duration::from_millis(2_500)).await;
    assert_eq!(world.broker.publish_count(), 400);
    world.line.delay(Duration::from_secs(2));
    world.fixture.source.arrive_many(150, "t/0");
    sleep(Duration::from_secs(60)).await;
    assert_eq!(world.fixture.waiting(0), (0, 0, 0));
    assert_eq!(world.broker.publish_count(), 400 + 20);
}

/// This looks like a client id without rights, so the topics of that connection are deferred.
#[tokio::test(start_paused = true)]
async fn i36_a_connection_that_fails_on_every_message_for_a_while_costs_time_and_no_message() {
    let recovers_at = Instant::now() + Duration::from_secs(20);
    let broker = ScriptedBroker::in_memory(move |mut client| async move {
        let is_faulty = client.expect_connect().await.client_id == "up-c2";
        client
            .send_packet(&RawPacket::ConnAck(RawConnAck::default()))
            .await;
        let behaviour = Behaviour::new().reply(move |_| {
            if is_faulty && Instant::now() < recovers_at {
                PublishReply::Close
            } else {
                PublishReply::Accept
            }
        });
        client.behave(&behaviour).await;
    });
    let mut world = LongLine::with_connections(broker, 4).await;
    world.send_backlog((0..400).map(|n| n % 20)).await;
    sleep(Duration::from_secs(180)).await;
    assert_eq!(world.fixture.waiting(0), (0, 0, 0));
    world.assert_in_order(400);
}
