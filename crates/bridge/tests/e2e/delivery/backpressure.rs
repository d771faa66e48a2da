//! Full queues and slow destinations: what waits at the source, and what is dropped.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use bridge_testkit::{
    ArrivalCounts, Behaviour, BridgeProcess, RawPublish, ScriptedBroker, TestConfig, numbered,
    wait_for,
};
use tokio::sync::watch;

use crate::fixture::{
    Bridge, Fixture, TIMEOUT, Withholding, acknowledgements, eventually, messages,
};

/// The largest memory use of a process, in MiB.
fn peak_memory(bridge: &BridgeProcess) -> u64 {
    let path = format!("/proc/{}/status", bridge.pid().unwrap());
    let status = std::fs::read_to_string(path).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = peak.unwrap().trim().trim_end_matches(" kB");
    kib.parse::<u64>().unwrap() >> 10
}

// This test needs several threads, so that the monitor is asked in time while the brokers carry
// 300 MiB.
#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
#[ignore = "long suite: it measures memory"]
async fn a_source_that_exceeds_its_window_is_slowed_down_and_all_messages_arrive() {
    const MESSAGES: u16 = 300;
    const MIB: usize = 1 << 20;
    let sent = Arc::new(AtomicU16::new(0));
    let sending = Arc::clone(&sent);
    let begin = watch::Sender::new(false);
    let may_begin = begin.subscribe();
    let source = ScriptedBroker::start(move |mut connection| {
        let sending = Arc::clone(&sending);
        let mut may_begin = may_begin.clone();
        async move {
            connection.accept(&[]).await;
            let subscribe = connection.expect_subscribe().await;
            connection.suback(subscribe.id, &[1]).await;
            may_begin.wait_for(|may| *may).await.unwrap();
            for id in 1..=MESSAGES {
                let message = numbered("t", u64::from(id - 1), MIB).id(id);
                connection.publish(message).await;
                sending.store(id, Ordering::SeqCst);
            }
            connection.behave(&Behaviour::new()).await;
        }
    })
    .await;
    let destination = Withholding::start().await;
    let config = TestConfig::between(source.url(), destination.broker.url())
        .plant("receive_maximum: 10")
        .cloud("answer_timeout: 10m")
        .cloud("write_timeout: 10m")
        .binding("queue: { max_entries: 10 }");
    let bridge = Bridge::start(&config).await;
    bridge.until_live("all/out", 1).await;
    begin.send_replace(true);
    let (mut before, mut looks) = (0, 0);
    eventually("the source cannot send any more", || {
        let now = sent.load(Ordering::SeqCst);
        looks = if now == before { looks + 1 } else { 0 };
        before = now;
        now > 10 && looks > 100
    })
    .await;
    assert!(
        sent.load(Ordering::SeqCst) < MESSAGES,
        "nothing held it back"
    );
    destination.release().await;
    bridge.drained(u64::from(MESSAGES)).await;
    let mut tally = ArrivalCounts::default();
    for received in destination.broker.publishes() {
        tally.record(&received.publish);
    }
    assert_eq!(tally.missing(u64::from(MESSAGES)), [0_u64; 0]);
    assert_eq!((tally.duplicates(), tally.out_of_order()), (0, 0));
    let peak = peak_memory(&bridge);
    assert!(peak < 220, "{peak} MiB for {MESSAGES} messages of 1 MiB");
}

#[tokio::test]
async fn i07_a_kill_loses_neither_the_stored_messages_nor_those_that_found_no_room() {
    let mut env = Fixture::start(|config| config.binding("queue: { max_entries: 2 }")).await;
    env.destination.stop().await;
    let sent = ["0", "1", "2", "3", "4"];
    env.publish(messages(&sent)).await;
    wait_for(
        "two are stored, and three have no room",
        TIMEOUT,
        async || {
            let ledger = env.ledger().await;
            let is_told = acknowledgements(&env.source, "bridge-plant") >= 2;
            (is_told && (ledger.queued, ledger.in_progress) == (2, 3)).then_some(())
        },
    )
    .await;
    env.bridge.kill().await;
    assert_eq!(acknowledgements(&env.source, "bridge-plant"), 2);

    env.destination.restart().await;
    let mut subscriber = env.subscriber().await;
    env.bridge.relaunch();
    let arrived = subscriber.collect(sent.len(), TIMEOUT).await.unwrap();
    let topics: Vec<_> = arrived.iter().map(|it| it.topic.as_str()).collect();
    assert_eq!(topics, sent);
}

#[tokio::test]
async fn i13_a_full_queue_counts_what_its_policy_drops() {
    let queue = "queue: { max_entries: 3, on_full: drop_oldest }";
    let mut env = Fixture::start(|config| config.binding(queue)).await;
    env.destination.stop().await;
    env.publish(messages(&["a"; 10])).await;
    env.until("three wait", |ledger| {
        (ledger.queued, ledger.dropped) == (3, 7)
    })
    .await;
    let metrics = env.metrics().await;
    assert_eq!(
        metrics.whole("bridge_dropped_total", &[("policy", "drop_oldest")]),
        Some(7)
    );
}

#[tokio::test]
async fn i28_pings_leave_while_a_full_queue_makes_the_source_wait() {
    let config = |it: TestConfig| {
        it.plant("keep_alive: 4s")
            .binding("queue: { max_entries: 2 }")
    };
    let mut env = Fixture::start(config).await;
    env.destination.stop().await;
    env.publish(vec![RawPublish::new("a", "x"); 500]).await;
    let pings = || {
        env.source
            .log()
            .matches("Received PINGREQ from bridge-plant")
            .count()
    };
    let before = pings();
    eventually("two pings have come", || pings() >= before + 2).await;
    assert_eq!(acknowledgements(&env.source, "bridge-plant"), 2);
    env.destination.restart().await;
    assert_eq!(env.drained(500).await.delivered, 500);
    assert_eq!(env.connects("plant").await, 1);
}

#[tokio::test]
async fn i31_the_source_does_not_wait_for_a_halted_destination() {
    const SENT: usize = 500;
    let env = Fixture::start(|config| config.cloud("answer_timeout: 10m")).await;
    env.until_live("all/out", 1).await;
    env.destination.pause();
    env.publish(vec![RawPublish::new("a", "x"); SENT]).await;
    eventually("all are acknowledged", || {
        acknowledgements(&env.source, "bridge-plant") == SENT
    })
    .await;
    assert_eq!(env.ledger().await.delivered, 0);

    env.destination.resume();
    assert_eq!(env.drained(SENT as u64).await.delivered, SENT as u64);
}
