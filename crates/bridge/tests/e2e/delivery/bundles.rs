//! Bundles: one bridge packs the messages for a metered line, and another one unpacks them.

mod bandwidth;

use std::ops::Range;
use std::time::{Duration, Instant};

use bridge_core::bundle::{self, BundleReader};
use bridge_core::{Message, Timestamp, Topic};
use bridge_testkit::{
    Mosquitto, MosquittoBuilder, Proxy, RawClient, RawProperty, RawPublish, SeededRng, TestConfig,
    wait_for,
};

use crate::fixture::{Bridge, Fixture, TIMEOUT, publish, subscriber, take_down};
use crate::retained::repeats::expect_newer_message_last;

/// On MQTT 3.1.1, the file has to name a limit for bundles.
const HIGH_LIMIT: &str = "limits: { max_message_size: 4 MiB }";
const BATCH: &str = "batch: { max_messages: 100, linger: 100ms }";

/// A bridge that unpacks the bundles of the route `all`, and takes `sensors/#` from them.
async fn unpacker(config: TestConfig) -> Bridge {
    let unpack = "qos: 2, unpack: [sensors/#], except: [sensors/secret] }";
    let builder = Bridge::builder(&config.topics(&["bundles/all"]));
    builder.replace("qos: 2 }", unpack).start().await
}

fn numbered(numbers: Range<usize>) -> impl Iterator<Item = RawPublish> {
    numbers.map(|number| RawPublish::new(format!("sensors/{}", number % 7), number.to_string()))
}

/// The payload of a bundle with these messages.
fn packed(messages: impl IntoIterator<Item = RawPublish>) -> Vec<u8> {
    let message = |it: RawPublish| Message {
        retain: it.retain,
        ..Message::new(Topic::parse(&it.topic).unwrap(), it.payload)
    };
    let messages: Vec<_> = messages.into_iter().map(message).collect();
    let messages = messages.iter().map(|message| (message, Duration::ZERO));
    let bundle = bundle::pack(Topic::parse("b").unwrap(), Timestamp::default(), messages);
    bundle.unwrap().payload.to_vec()
}

/// Receives bundles until they have `count` messages. Returns the messages of each.
async fn bundles(subscriber: &mut RawClient, count: usize) -> Vec<Vec<Message>> {
    let mut all: Vec<Vec<_>> = Vec::new();
    while all.iter().map(Vec::len).sum::<usize>() < count {
        let received = subscriber.recv(TIMEOUT).await.unwrap();
        assert_eq!((received.qos, received.retain), (1, false));
        let bundle = Message::new(Topic::parse(&received.topic).unwrap(), received.payload);
        let messages = BundleReader::open(&bundle, Timestamp::default());
        all.push(messages.unwrap().collect());
    }
    all
}

/// Receives the `numbered` messages. Duplicates may come, but each first copy is in its place.
async fn expect_in_order(subscriber: &mut RawClient, numbers: Range<usize>) {
    let mut next = numbers.start;
    while next < numbers.end {
        let received = subscriber.recv(TIMEOUT).await.unwrap();
        let number: usize = received.text().parse().unwrap();
        assert!(number <= next, "{number} has come before {next}");
        next += usize::from(number == next);
    }
}

#[tokio::test]
async fn i08_messages_leave_a_bundle_with_their_flags_properties_expiry_and_order() {
    let properties = [
        RawProperty::PayloadFormat(1),
        RawProperty::ContentType("text/plain".to_owned()),
        RawProperty::ResponseTopic("answers/7".to_owned()),
        RawProperty::CorrelationData(vec![0, 255].into()),
        RawProperty::user("unit", "K"),
    ];
    let first = RawPublish {
        properties: properties.to_vec(),
        ..RawPublish::new("sensors/a", "1")
    };
    let sent = [
        first.with(RawProperty::MessageExpiry(60)),
        RawPublish::new("sensors/b", "2").qos(0),
        RawPublish::new("sensors/c", "3").retained(),
        RawPublish::new("sensors/c", "").retained(),
        RawPublish::new("sensors/d", "5").qos(2).retained(),
    ];
    let on = async |protocol: &str| {
        let protocol = format!("protocol: {protocol}");
        // The broker in the middle supports neither QoS 2 nor retained messages.
        let middle = Mosquitto::builder().config_line("retain_available false");
        let (middle, home) = (middle.config_line("max_qos 1"), Mosquitto::start().await);
        let env = Fixture::to(middle, |config| {
            let config = config.cloud(&protocol).cloud(HIGH_LIMIT);
            config.binding("batch: { linger: 2s }")
        })
        .await;
        let config = TestConfig::between(env.destination.url(), home.url());
        let _far = unpacker(config.plant(&protocol).binding("qos: keep")).await;
        let mut subscriber = subscriber(home.port()).await;
        let mut publisher = RawClient::connect(env.source.port(), "p").await.unwrap();
        for message in sent.clone() {
            publisher.publish(message).await.unwrap();
        }
        let got = subscriber.collect(sent.len(), TIMEOUT).await.unwrap();
        let facts = |it: &RawPublish| (it.topic.clone(), it.payload.clone(), it.qos, it.retain);
        let got_facts: Vec<_> = got.iter().map(facts).collect();
        assert_eq!(got_facts, sent.each_ref().map(facts), "{protocol}");
        let got = &got[0].properties;
        assert!(properties.iter().all(|it| got.contains(it)), "{got:?}");
        let has_waited = |it: &RawProperty| matches!(it, RawProperty::MessageExpiry(40..=58));
        assert!(got.iter().any(has_waited), "{protocol}: {got:?}");
        assert_eq!(env.drained(5).await.delivered, 5);
        let metrics = env.metrics().await;
        let of_cloud = |name| metrics.whole(name, &[("session", "cloud")]);
        assert_eq!(of_cloud("bridge_session_published_total"), Some(1));
        assert_eq!(
            of_cloud(r#"bridge_session_adapted_total{reason="properties_lost"}"#),
            Some(0)
        );
    };
    tokio::join!(on("5"), on("3.1.1"));
}

#[tokio::test]
async fn i05_bundles_shrink_to_the_limit_of_the_broker_however_it_says_so() {
    let mut rng = SeededRng::new(1);
    let mut noise = |length| -> Vec<u8> {
        let byte = |_| u8::try_from(rng.below(256)).unwrap();
        (0..length).map(byte).collect()
    };
    let reading = |_| RawPublish::new("sensors/a", noise(100));
    let sent: Vec<_> = (0..300).map(reading).collect();
    let too_large = RawPublish::new("sensors/large", noise(4_000));
    let with = async |broker: MosquittoBuilder, protocol: &str, large: Option<RawPublish>| {
        let env = Fixture::to(broker, |config| {
            let config = config.cloud(format!("protocol: {protocol}"));
            config.cloud(HIGH_LIMIT).binding(BATCH)
        })
        .await;
        let mut subscriber = env.subscriber().await;
        let mut all = sent.clone();
        all.splice(150..150, large.clone());
        env.publish(all.clone()).await;
        let bundles = bundles(&mut subscriber, sent.len()).await;
        let got = bundles.iter().flatten().map(|it| &it.payload);
        assert!(got.eq(sent.iter().map(|it| &it.payload)), "{protocol}");
        assert!(bundles.len() < 60, "{} bundles", bundles.len());
        let ledger = env.drained(all.len() as u64).await;
        assert_eq!(ledger.dead_letters, u64::from(large.is_some()), "{ledger}");
    };
    let packets = || Mosquitto::builder().config_line("max_packet_size 3000");
    let payloads = Mosquitto::builder().message_size_limit(3_000);
    tokio::join!(
        // The broker announces its limit; refuses with 0x95; closes the connection.
        with(packets(), "5", Some(too_large.clone())),
        with(payloads, "5", Some(too_large.clone())),
        with(packets(), "3.1.1", None),
    );
}

#[tokio::test]
async fn i43_bundles_wait_in_the_queue_until_the_bridge_that_unpacks_them_has_started() {
    let [plant, cloud, home] = [(); 3].map(|()| Mosquitto::start());
    let (plant, cloud, home) = tokio::join!(plant, cloud, home);
    let config = TestConfig::between(plant.url(), cloud.url()).binding(BATCH);
    let near = Bridge::start(&config).await;
    let mut subscriber = subscriber(home.port()).await;
    let retained = numbered(48..49).map(RawPublish::retained);
    // Mosquitto forwards QoS 2 only at its PUBREL, so a later message of QoS 1 would pass it.
    let exactly_once = numbered(49..50).map(|it| it.qos(2));
    let sent = numbered(0..48).chain(retained).chain(exactly_once);
    publish(plant.port(), sent).await;

    near.until_status("start the bridge that unpacks").await;
    let ledger = near.until("all are queued", |it| it.queued == 50).await;
    assert_eq!((ledger.delivered, ledger.dead_letters), (0, 0), "{ledger}");

    let _far = unpacker(TestConfig::between(cloud.url(), home.url())).await;
    expect_in_order(&mut subscriber, 0..50).await;
    let ledger = near.drained(50).await;
    assert_eq!((ledger.delivered, ledger.dead_letters), (50, 0), "{ledger}");
    near.until_metric("bridge_conditions", &[], 0).await;
}

#[tokio::test]
async fn i21_each_message_of_a_refused_bundle_is_kept_and_can_be_redriven() {
    let cloud = Mosquitto::builder().acl("topic read #").start().await;
    let plant = Mosquitto::start().await;
    // One bundle has all messages. Those behind a refused bundle would wait in the queue, and so be deferred.
    let batch = "batch: { max_messages: 50, linger: 1m }";
    let config = TestConfig::between(plant.url(), cloud.url()).binding(batch);
    let bridge = Bridge::start(&config).await;
    bridge.until_live("all/out", 1).await;
    let mut subscriber = subscriber(cloud.port()).await;
    publish(plant.port(), numbered(0..50)).await;
    bridge
        .until("all are kept", |it| it.dead_letters == 50)
        .await;
    cloud.reload("topic readwrite #").await;
    bridge
        .run("dead-letters redrive --reason not_authorized --yes")
        .await;
    let got = bundles(&mut subscriber, 50).await.concat();
    let got = got.into_iter().map(|it| it.payload);
    assert!(got.eq(numbered(0..50).map(|it| it.payload)));
}

#[tokio::test]
#[ignore = "long suite: it waits 4.5 s for a condition that must not come"]
async fn i32_a_bundle_that_lingers_is_no_condition_and_a_stop_sends_it() {
    let mut env = Fixture::start(|config| config.binding("batch: { linger: 1m }")).await;
    let mut subscriber = env.subscriber().await;
    env.publish(numbered(0..3)).await;
    let began = Instant::now();
    wait_for("a stall would be reported", TIMEOUT, async || {
        let conditions = env.metric("bridge_conditions", &[]).await;
        assert_eq!(conditions, Some(0), "{}", env.stderr());
        (began.elapsed() > Duration::from_millis(4_500)).then_some(())
    })
    .await;
    env.bridge.sigterm();
    assert_eq!(bundles(&mut subscriber, 3).await.len(), 1);
    assert!(env.bridge.wait().await.success());
    env.bridge.start_again().await;
    assert_eq!(env.drained(0).await.carried_over, 0);
}

#[tokio::test]
async fn i25_a_bad_bundle_is_one_dead_letter_and_no_bundle_gets_around_the_topics_of_its_route() {
    let (cloud, home) = (Mosquitto::start().await, Mosquitto::start().await);
    // A second route takes what `all` does not allow, and a third one the bundles as they are.
    let others = "  commands: { from: { session: plant, topics: [commands/#] }, bindings: { out: { session: cloud } } }
  archive: { from: { session: plant, topics: [bundles/all] }, bindings: { out: { session: cloud } } }";
    let config = TestConfig::between(cloud.url(), home.url()).binding(format!("\n{others}"));
    let bridge = unpacker(config).await;
    let mut subscriber = subscriber(home.port()).await;
    let good = packed(numbered(0..3));
    let bomb = bundle::compress(&vec![0; 64 << 20]);
    let mut lying_bomb = bomb.clone();
    lying_bomb[4..8].copy_from_slice(&1_000_u32.to_le_bytes());
    let mut flipped = good.clone();
    flipped[20] ^= 1;
    let cut = good[..good.len() - 1].to_vec();
    let bad = [b"text".to_vec(), cut, flipped, bomb, lying_bomb];
    let forbidden = ["commands/open", "sensors/secret", "bundles/all"];
    let forbidden = forbidden.map(|topic| RawPublish::new(topic, good.clone()));
    let mixed = packed(forbidden.into_iter().chain(numbered(3..5)));
    let all: Vec<_> = bad.into_iter().chain([good, mixed]).collect();
    let sent = all
        .iter()
        .map(|it| RawPublish::new("bundles/all", it.clone()));
    publish(cloud.port(), sent).await;

    let ledger = bridge.drained(10).await;
    assert_eq!((ledger.delivered, ledger.dead_letters), (5, 5), "{ledger}");
    let got = subscriber.collect(12, TIMEOUT).await.unwrap();
    let (archived, unpacked): (Vec<_>, Vec<_>) =
        got.iter().partition(|it| it.topic == "bundles/all");
    assert!(archived.iter().map(|it| &it.payload).eq(&all));
    let texts: Vec<_> = unpacked.iter().map(|it| it.text()).collect();
    assert_eq!(texts, ["0", "1", "2", "3", "4"]);
    let metrics = bridge.metrics().await;
    assert_eq!(metrics.whole("bridge_source_unrouted_total", &[]), Some(3));
    let letters = bridge.run("dead-letters list --json").await;
    assert!(letters.contains("67108864 bytes"), "{letters}");

    // A redrive does not send the bundle as it is.
    bridge
        .run("dead-letters redrive --reason invalid_bundle --yes")
        .await;
    let after = bridge.drained(10).await;
    assert_eq!((after.delivered, after.dead_letters), (5, 5), "{after}");
}

#[tokio::test]
async fn i07_a_bundle_stays_with_its_source_until_all_of_its_messages_have_settled() {
    let (cloud, home) = (Mosquitto::start().await, Mosquitto::start().await);
    let mut way_home = Proxy::start(home.port()).await;
    let config = TestConfig::between(cloud.url(), way_home.url());
    let mut bridge = unpacker(config.binding("queue: { max_entries: 10 }")).await;
    let mut subscriber = subscriber(home.port()).await;
    take_down(&mut way_home).await;
    // The memory of a source has room for fewer messages.
    let bundle = RawPublish::new("bundles/all", packed(numbered(0..5_000)));
    publish(cloud.port(), [bundle]).await;
    bridge.until_metric("bridge_queue_depth", &[], 10).await;
    bridge.kill().await;
    way_home.accept().await;
    bridge.relaunch();
    expect_in_order(&mut subscriber, 0..5_000).await;
}

#[tokio::test]
async fn i08_a_repeated_bundle_leaves_no_older_retained_message() {
    let bundle = |it: RawPublish| RawPublish::new("bundles/all", packed([it.retained()]));
    expect_newer_message_last(unpacker, bundle).await;
}

#[tokio::test]
async fn i07_kills_of_both_bridges_and_an_outage_lose_no_message_of_a_bundle() {
    let [plant, cloud, home] = [(); 3].map(|()| Mosquitto::start());
    let (plant, cloud, home) = tokio::join!(plant, cloud, home);
    let mut line = Proxy::start(cloud.port()).await;
    let config = TestConfig::between(plant.url(), line.url()).binding(BATCH);
    let mut near = Bridge::start(&config).await;
    let mut far = unpacker(TestConfig::between(cloud.url(), home.url())).await;
    let mut subscriber = subscriber(home.port()).await;

    // Each kill comes while the last messages are on their way.
    for (round, bridge) in [&mut near, &mut far].into_iter().enumerate() {
        publish(plant.port(), numbered(round * 550..(round + 1) * 550)).await;
        expect_in_order(&mut subscriber, round * 550..round * 550 + 1).await;
        bridge.kill().await;
        bridge.relaunch();
        expect_in_order(&mut subscriber, round * 550 + 1..(round + 1) * 550).await;
        bridge.ready().await;
    }

    // The line breaks in the middle of a bundle, and the bridge is killed during the outage.
    line.refuse().await;
    line.cut_after(200);
    publish(plant.port(), numbered(1_100..2_100)).await;
    near.until("they are queued", |it| it.queued >= 900).await;
    near.kill().await;
    line.accept().await;
    near.relaunch();
    expect_in_order(&mut subscriber, 1_100..2_100).await;
    near.ready().await;
    assert_eq!(near.drained(0).await.dead_letters, 0);
    assert!(near.run("status").await.contains("  sent  "));
    let status = near.json("status").await;
    let sessions = &status["sessions"];
    assert_eq!(sessions[0]["name"], "cloud");
    let sent = sessions[0]["sent_bytes"].as_u64().unwrap();
    assert!(sent < 12_000, "the backlog has left in bundles: {sessions}");
}
