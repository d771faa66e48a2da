//! The invariants whose other tests need a scripted broker, another server or much time, each between
//! two real Mosquittos. The gate demands a test in this program for every invariant.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, ClientOptions, Installation, Mosquitto, PortLease, RawPublish, TestConfig,
    wait_for, wait_until,
};
use serde_json::{Value, json};

use crate::admin::api::{self, Admin};
use crate::connections::denied_filters::assert_no_collision;
use crate::fixture::{
    BRIDGE, Line, TIMEOUT, asked, ledger, of_session, publish, until, until_drained, until_live,
};

const DENYING: &str = "topic read #\ntopic write open/#\n";

/// A live bridge to a broker that grants only `open/#`.
async fn denying(config: impl FnOnce(TestConfig) -> TestConfig) -> Line {
    let destination = Mosquitto::builder().acl(DENYING).start().await;
    Line::between(Mosquitto::start().await, destination, config).await
}

fn messages<const N: usize>(topics: [&str; N]) -> [RawPublish; N] {
    topics.map(|topic| RawPublish::new(topic, "x"))
}

async fn oldest_dead_letter(installation: &Installation) -> Value {
    let list = asked(installation, "dead-letters list DATA").await;
    list["dead_letters"]
        .as_array()
        .unwrap()
        .last()
        .unwrap()
        .clone()
}

fn acknowledgements(source: &Mosquitto) -> usize {
    source
        .log()
        .matches("Received PUBACK from bridge-plant")
        .count()
}

/// Fills the volume of the data folder with a file, and returns its path.
fn fill_the_volume(installation: &Installation) -> PathBuf {
    let filler = installation.data_dir().join("filler");
    let mut file = File::create(&filler).unwrap();
    while file.write_all(&[0; 16_384]).is_ok() {}
    filler
}

#[tokio::test]
async fn i03_from_the_queue_a_denied_message_is_deferred_and_another_code_is_final() {
    let destination = Mosquitto::builder().acl(DENYING).message_size_limit(100);
    let (source, destination) = tokio::join!(Mosquitto::start(), destination.start());
    let line = Line::between(source, destination, |it| it.route("delivery: outbox")).await;
    line.publish([RawPublish::new("open/large", vec![0; 200])])
        .await;
    line.publish(messages(["denied/1", "open/1"])).await;
    until(&line.bridge, "each has its verdict", |ledger| {
        (ledger.dead_letters, ledger.deferred, ledger.delivered) == (1, 1, 1)
    })
    .await;
    let letter = oldest_dead_letter(&line.installation).await;
    assert_eq!(letter["topic"], "open/large", "{letter}");
    assert!(letter["code"].as_u64() >= Some(0x80), "{letter}");
}

#[tokio::test]
async fn i05_a_packet_above_the_announced_limit_is_never_sent() {
    let destination = Mosquitto::builder().config_line("max_packet_size 1000");
    let (source, destination) = tokio::join!(Mosquitto::start(), destination.start());
    let line = Line::between(source, destination, |config| config).await;
    line.publish([
        RawPublish::new("large", vec![0; 2_000]),
        RawPublish::new("small", "x"),
    ])
    .await;
    let ledger = line.drained(2).await;
    assert_eq!((ledger.dead_letters, ledger.delivered), (1, 1), "{ledger}");
    let log = line.destination.log();
    assert_eq!(log.matches(" as bridge-cloud ").count(), 1, "{log}");
    assert!(!log.contains("'large'"), "{log}");
}

#[tokio::test]
async fn i05_on_qos_unavailable_decides_at_a_broker_that_has_only_qos_0() {
    for binding in ["qos: keep", "batch: { linger: 100ms }"] {
        for (policy, expected) in [
            ("downgrade_to_1", (3, 0)),
            ("refuse", (3, 0)),
            ("downgrade", (0, 3)),
        ] {
            let destination = Mosquitto::builder().config_line("max_qos 0").start().await;
            let setting = format!("on_qos_unavailable: {policy}");
            let config = |it: TestConfig| it.cloud(&setting).binding(binding);
            let line = Line::between(Mosquitto::start().await, destination, config).await;
            line.publish(messages(["a", "b", "c"])).await;
            let ledger = line.drained(3).await;
            let outcome = (ledger.dead_letters, ledger.delivered);
            assert_eq!(outcome, expected, "{binding}, {policy}: {ledger}");
        }
    }
}

#[tokio::test]
async fn i05_on_qos_unavailable_decides_at_a_broker_that_has_no_qos_2() {
    for (policy, expected) in [
        ("refuse", (3, 0)),
        ("downgrade_to_1", (0, 3)),
        ("downgrade", (0, 3)),
    ] {
        let destination = Mosquitto::builder().config_line("max_qos 1").start().await;
        let setting = format!("on_qos_unavailable: {policy}");
        let config = |it: TestConfig| it.cloud(&setting).binding("qos: 2");
        let line = Line::between(Mosquitto::start().await, destination, config).await;
        line.publish(messages(["a", "b", "c"])).await;
        let ledger = line.drained(3).await;
        assert_eq!(
            (ledger.dead_letters, ledger.delivered),
            expected,
            "{policy}"
        );
    }
}

#[tokio::test]
async fn i06_permitted_messages_pass_a_broker_that_closes_after_each_refusal() {
    // With an unlimited queue, Mosquitto 2.0.11 closes the connection after it has answered.
    let destination = Mosquitto::builder().acl(DENYING).max_queued_messages(0);
    let (source, destination) = tokio::join!(Mosquitto::start(), destination.start());
    let line = Line::between(source, destination, |it| it.route("delivery: outbox")).await;
    for round in 0..5 {
        line.publish(messages([&format!("denied/{round}"), "open/1", "open/2"]))
            .await;
    }
    until(&line.bridge, "only the denied ones wait", |ledger| {
        (ledger.delivered, ledger.deferred, ledger.dead_letters) == (10, 5, 0)
    })
    .await;
    let connects = of_session(&line.bridge, "bridge_session_connects_total", "cloud").await;
    assert!(connects > 1 || line.destination.version() != "2.0.11");
    assert_no_collision(&line.bridge);
}

#[tokio::test]
async fn i07_a_kill_loses_neither_the_stored_messages_nor_those_that_found_no_room() {
    let mut line = Line::start(|config| config.binding("queue: { max_entries: 2 }")).await;
    line.destination.stop().await;
    let sent = ["0", "1", "2", "3", "4"];
    line.publish(messages(sent)).await;
    wait_for(
        "two are stored, and three have no room",
        TIMEOUT,
        async || {
            let ledger = ledger(&line.bridge).await;
            let is_told = acknowledgements(&line.source) >= 2;
            (is_told && (ledger.queued, ledger.in_progress) == (2, 3)).then_some(())
        },
    )
    .await;
    line.bridge.kill().await;
    assert_eq!(acknowledgements(&line.source), 2);

    line.destination.restart().await;
    let mut subscriber = line.subscriber().await;
    line.bridge.relaunch();
    let arrived = subscriber.collect(sent.len(), TIMEOUT).await.unwrap();
    let topics: Vec<_> = arrived.iter().map(|it| it.topic.as_str()).collect();
    assert_eq!(topics, sent);
}

#[tokio::test]
async fn i11_a_reconnect_wakes_a_binding_although_no_message_arrives() {
    let mut line = Line::start(|config| config).await;
    line.destination.stop().await;
    line.publish(messages(["a"; 3])).await;
    line.queued(3).await;
    line.destination.restart().await;

    // After 30 seconds, the binding would wake without a reason.
    let (binding, limit) = (("all", "out"), Duration::from_secs(20));
    let is_sent = |ledger: &BindingLedger| ledger.delivered == 3;
    BindingLedger::until(&line.bridge, binding, "the queue is sent", limit, is_sent).await;
}

#[tokio::test]
async fn i12_a_queue_is_blocked_only_while_its_destination_is_away() {
    let mut line = Line::start(|config| config).await;
    let blocked = async |line: &Line| {
        line.bridge
            .metrics()
            .await
            .whole("bridge_queue_blocked", &[])
    };
    line.destination.stop().await;
    assert_eq!(blocked(&line).await, Some(0), "an empty queue");
    line.publish(messages(["a"])).await;
    wait_for("the queue is blocked", TIMEOUT, async || {
        (blocked(&line).await == Some(1)).then_some(())
    })
    .await;
    line.destination.restart().await;
    line.drained(1).await;
    wait_for("the queue is not blocked", TIMEOUT, async || {
        (blocked(&line).await == Some(0)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn i13_a_full_queue_counts_what_its_policy_drops() {
    let queue = "queue: { max_entries: 3, on_full: drop_oldest }";
    let mut line = Line::start(|config| config.binding(queue)).await;
    line.destination.stop().await;
    line.publish(messages(["a"; 10])).await;
    until(&line.bridge, "three wait", |ledger| {
        (ledger.queued, ledger.dropped) == (3, 7)
    })
    .await;
    let metrics = line.bridge.metrics().await;
    assert_eq!(
        metrics.whole("bridge_dropped_total", &[("policy", "drop_oldest")]),
        Some(7)
    );
}

#[tokio::test]
async fn i14_a_full_volume_makes_the_source_wait_and_loses_nothing() {
    let (source, mut destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let installation = Installation::new(&TestConfig::between(source.url(), destination.url()));
    destination.stop().await;
    let _volume = installation.mount_volume(64).await;
    let bridge = installation.bridge(BRIDGE).start().await;
    let filler = fill_the_volume(&installation);

    // It is too large for the space that the journal has allocated in advance.
    publish(source.port(), [RawPublish::new("a", vec![0; 3 << 20])]).await;
    wait_until("the message cannot be stored", TIMEOUT, || {
        bridge.stderr().contains("disk_full")
    })
    .await;
    assert_eq!(acknowledgements(&source), 0);

    fs::remove_file(filler).unwrap();
    wait_until("it is acknowledged", TIMEOUT, || {
        acknowledgements(&source) == 1
    })
    .await;
    destination.restart().await;
    assert_eq!(until_drained(&bridge, 1).await.delivered, 1);
}

#[tokio::test]
async fn i14_a_damaged_record_is_reported_and_costs_no_other_message() {
    let mut line = Line::start(|config| config).await;
    line.destination.stop().await;
    let sent = ["the first", "the second", "the third"];
    line.publish(sent.map(|text| RawPublish::new("a", text)))
        .await;
    line.queued(3).await;
    line.bridge.sigterm();
    assert!(line.bridge.wait().await.success());

    let files = fs::read_dir(line.installation.data_dir().join("journal")).unwrap();
    let segment = files.map(|file| file.unwrap().path()).min().unwrap();
    let mut bytes = fs::read(&segment).unwrap();
    let place = bytes.windows(10).position(|text| text == b"the second");
    bytes[place.unwrap()] ^= 1;
    fs::write(segment, bytes).unwrap();

    line.destination.restart().await;
    let mut subscriber = line.subscriber().await;
    line.bridge.relaunch();
    for text in [sent[0], sent[2]] {
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), text);
    }
    wait_until("the damage is reported", TIMEOUT, || {
        line.bridge.stderr().contains("the journal was damaged")
    })
    .await;
}

#[tokio::test]
async fn i16_an_exclusive_session_with_a_suffix_never_connects() {
    let broker = Mosquitto::start().await;
    let config = TestConfig::between(broker.url(), broker.url()).topics(&["a/#"]);
    let config = config
        .binding("add_prefix: b/")
        .plant("session_mode: exclusive");
    let installation = Installation::new(&config.plant("client_id_suffix: nonce"));
    let mut bridge = installation.bridge(BRIDGE).spawn();
    assert_eq!(bridge.wait().await.code(), Some(1));
    assert!(
        bridge.stderr().contains("client_id_suffix"),
        "{}",
        bridge.output()
    );
    assert!(!broker.log().contains("bridge-plant"), "{}", broker.log());
}

#[tokio::test]
async fn i17_a_client_that_takes_the_client_id_again_and_again_is_named_and_costs_no_message() {
    let line = Line::start(|config| config).await;
    let mut subscriber = line.subscriber().await;
    let connects = || of_session(&line.bridge, "bridge_session_connects_total", "plant");
    // A newer Mosquitto states the reason, and 2.0.11 only closes the connection.
    let hint = "two replicas run with the same client_id";
    for takeovers in 1..=4 {
        let options = ClientOptions::new("bridge-plant").resumed(Duration::from_secs(3_600));
        let _other = options.connect(line.source.port()).await.unwrap();
        wait_for("the bridge has returned", TIMEOUT, async || {
            let is_ready = line.bridge.get("/readyz").await.unwrap().status == 200;
            (is_ready && connects().await > takeovers).then_some(())
        })
        .await;
        if takeovers == 1 {
            assert!(!line.bridge.stderr().contains(hint), "once is no mistake");
        }
    }
    wait_until("the log names the mistake", TIMEOUT, || {
        line.bridge.stderr().contains(hint)
    })
    .await;

    line.publish(messages(["a"])).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "a");
}

#[tokio::test]
async fn i19_the_attempts_of_a_dead_letter_are_the_refusals_of_the_broker() {
    let deferred = "deferred: { window: 2s, retry_interval: 1s }";
    let line = denying(|config| config.route("delivery: outbox").binding(deferred)).await;
    line.publish(messages(["denied/1"])).await;
    until(&line.bridge, "it is given up", |ledger| {
        ledger.dead_letters == 1
    })
    .await;
    let refusals = line.destination.log().matches("Denied PUBLISH").count();
    assert!(refusals > 1, "it had a second chance");
    let letter = oldest_dead_letter(&line.installation).await;
    assert_eq!(letter["attempts"], refusals, "{letter}");
    assert_eq!(line.source.log().matches("Sending PUBLISH").count(), 1);
}

#[tokio::test]
async fn i20_a_refused_message_stays_with_its_source_while_the_volume_is_full() {
    let (source, destination) = tokio::join!(
        Mosquitto::start(),
        Mosquitto::builder().acl(DENYING).start()
    );
    let installation = Installation::new(&TestConfig::between(source.url(), destination.url()));
    let _volume = installation.mount_volume(64).await;
    let bridge = installation.bridge(BRIDGE).start().await;
    until_live(&bridge, "all/out", 1).await;
    let filler = fill_the_volume(&installation);
    // It is too large for the space that the journal has allocated in advance.
    publish(
        source.port(),
        [RawPublish::new("denied/1", vec![0; 3 << 20])],
    )
    .await;
    wait_until(
        "the message is refused and cannot be stored",
        TIMEOUT,
        || destination.log().contains("Denied PUBLISH") && bridge.stderr().contains("disk_full"),
    )
    .await;
    assert_eq!(acknowledgements(&source), 0);
    fs::remove_file(filler).unwrap();
    wait_until("it is acknowledged", TIMEOUT, || {
        acknowledgements(&source) == 1
    })
    .await;
    let has_its_place = |ledger: &BindingLedger| ledger.dead_letters + ledger.deferred == 1;
    until(&bridge, "it is stored once", has_its_place).await;
}

#[tokio::test]
async fn i23_a_redrive_that_moves_only_some_answers_207() {
    let (source, destination) = tokio::join!(
        Mosquitto::start(),
        Mosquitto::builder().acl(DENYING).start()
    );
    let port = PortLease::take();
    let installation = api::installation(&source, &[("out", &destination)], &port);
    let (bridge, admin) = (
        installation.bridge(BRIDGE).start().await,
        Admin(port.port()),
    );
    publish(source.port(), messages(["t/1", "t/2"])).await;
    until(&bridge, "both are given up", |ledger| {
        ledger.dead_letters == 2
    })
    .await;
    destination.reload("topic readwrite #\n").await;
    let letters = admin.get("/dead-letters").await;
    let ids = [0, 1].map(|index| &letters["items"][index]["id"]);
    // The second request names the first dead letter again.
    for (ids, status) in [(&ids[..1], 200), (&ids[..], 207)] {
        let body = json!({ "ids": ids }).to_string();
        let response = admin.ask("POST", "/dead-letters/redrive", &body).await;
        assert_eq!(response.status, status, "{}", response.body);
        let answer: Value = serde_json::from_str(&response.body).unwrap();
        assert_eq!(answer["moved"], 1, "{answer}");
        assert_eq!(answer["results"].as_array().unwrap().len(), ids.len());
    }
}

#[tokio::test]
async fn i26_many_refusals_of_a_topic_are_one_line_of_the_log() {
    // A busy machine may queue a message before its refusal comes.
    let deferred = "deferred: { window: 1s, retry_interval: 1s }";
    let line = denying(|config| config.binding(deferred)).await;
    until_live(&line.bridge, "all/out", 1).await;
    line.publish(messages(["denied/1"; 20])).await;
    line.publish(messages(["denied/2"])).await;
    until(&line.bridge, "all are given up", |it| it.dead_letters == 21).await;
    let naming = |topic| {
        let log = line.bridge.stderr();
        log.lines()
            .filter(|line| line.contains("\"refused\"") && line.contains(topic))
            .count()
    };
    wait_until("the last refusal is logged", TIMEOUT, || {
        naming("denied/2") == 1
    })
    .await;
    assert_eq!(naming("denied/1"), 1, "{}", line.bridge.output());
}

#[tokio::test]
async fn i27_a_denied_filter_is_named_and_costs_no_other_filter() {
    let (source, destination) = tokio::join!(
        Mosquitto::builder().denying("denied").start(),
        Mosquitto::start()
    );
    let config = TestConfig::between(source.url(), destination.url());
    let installation = Installation::new(&config.topics(&["denied/#", "open/#"]));
    let bridge = installation.bridge(BRIDGE).spawn();
    wait_for("/readyz names the filter", TIMEOUT, async || {
        let ready = bridge.get("/readyz").await.ok()?;
        let is_subscribed = source.log().contains("bridge-plant 2 open/#");
        (is_subscribed && ready.body.contains("denied/#")).then_some(())
    })
    .await;
    publish(source.port(), messages(["open/1"])).await;
    until(&bridge, "it is delivered", |ledger| ledger.delivered == 1).await;
    assert_eq!(bridge.get("/readyz").await.unwrap().status, 503);
    wait_until("the log names the filter", TIMEOUT, || {
        let log = bridge.stderr();
        log.lines()
            .any(|line| line.contains("subscription_refused") && line.contains("denied/#"))
    })
    .await;
}

#[tokio::test]
async fn i28_pings_leave_while_a_full_queue_makes_the_source_wait() {
    let config = |it: TestConfig| {
        it.plant("keep_alive: 4s")
            .binding("queue: { max_entries: 2 }")
    };
    let mut line = Line::start(config).await;
    line.destination.stop().await;
    line.publish(vec![RawPublish::new("a", "x"); 500]).await;
    let pings = || {
        line.source
            .log()
            .matches("Received PINGREQ from bridge-plant")
            .count()
    };
    let before = pings();
    wait_until("two pings have come", TIMEOUT, || pings() >= before + 2).await;
    assert_eq!(acknowledgements(&line.source), 2);
    line.destination.restart().await;
    assert_eq!(line.drained(500).await.delivered, 500);
    assert_eq!(
        of_session(&line.bridge, "bridge_session_connects_total", "plant").await,
        1
    );
}

#[tokio::test]
async fn i31_the_source_does_not_wait_for_a_halted_destination() {
    const SENT: usize = 500;
    let line = Line::start(|config| config.cloud("answer_timeout: 10m")).await;
    until_live(&line.bridge, "all/out", 1).await;
    line.destination.pause();
    line.publish(vec![RawPublish::new("a", "x"); SENT]).await;
    wait_until("all are acknowledged", TIMEOUT, || {
        acknowledgements(&line.source) == SENT
    })
    .await;
    assert_eq!(ledger(&line.bridge).await.delivered, 0);

    line.destination.resume();
    assert_eq!(line.drained(SENT as u64).await.delivered, SENT as u64);
}

#[tokio::test]
async fn i35_a_failed_login_at_a_broker_makes_no_dead_letter() {
    let destination = Mosquitto::builder().users([("bridge", "old")]);
    let (source, destination) = tokio::join!(Mosquitto::start(), destination.start());
    let login = |it: TestConfig| it.cloud("username: bridge").cloud("password: new");
    let line = Line::between(source, destination, login).await;
    line.publish(messages(["a"; 10])).await;
    line.queued(10).await;
    let failures = || line.destination.log().matches("Sending CONNACK").count();
    let before = failures();
    wait_until("the login fails again", TIMEOUT, || failures() > before).await;
    assert_eq!(ledger(&line.bridge).await.dead_letters, 0);
    line.destination.set_users(&[("bridge", "new")]).await;
    assert_eq!(line.drained(10).await.delivered, 10);
}
