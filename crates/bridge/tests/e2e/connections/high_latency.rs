//! A backlog on a long line.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bridge_testkit::{
    CutMode, MessageCollector, Mosquitto, Proxy, RawPublish, TestConfig, numbered,
};

use crate::fixture::{Bridge, TIMEOUT, publish, subscriber};

#[tokio::test]
#[ignore = "long suite: it measures the time of a reconnect"]
async fn a_backlog_crosses_a_high_latency_link_that_is_cut_ten_times() {
    const BACKLOG: u64 = 500;
    const WINDOW: u64 = 20;
    const CUTS: u64 = 10;
    let source = Mosquitto::start().await;
    let destination = Mosquitto::start().await;
    let collector = MessageCollector::start(destination.port(), "t/#").await;
    let mut line = Proxy::start(destination.port()).await;
    line.refuse().await;
    // Half of a round trip.
    line.delay(Duration::from_millis(75));
    let config =
        TestConfig::between(source.url(), line.url()).cloud(format!("max_in_flight: {WINDOW}"));
    let bridge = Bridge::builder(&config)
        .with_default_back_off()
        .start()
        .await;
    publish(source.port(), (0..BACKLOG).map(|n| numbered("t", n, 64))).await;
    bridge.queued(BACKLOG).await;

    line.accept().await;
    for cut in 1..=CUTS {
        collector.until(cut * 2 * WINDOW, TIMEOUT).await;
        line.cut(CutMode::Reset);
        let (before, began) = (collector.distinct(), Instant::now());
        collector.until(before + 1, TIMEOUT).await;
        let waited = began.elapsed();
        assert!(waited < Duration::from_secs(3), "{cut}: {waited:?}");
    }
    bridge.drained(BACKLOG).await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.distinct(), tally.out_of_order()), (BACKLOG, 0));
    let again = tally.duplicates();
    assert!(again <= CUTS * WINDOW, "{again} arrived again");
    let log = bridge.output();
    let mut errors = log.lines().filter(|line| line.contains("ERROR"));
    assert!(
        errors.all(|line| line.contains("destination_down")),
        "{log}"
    );
}

/// The time from the first to the last message of a backlog on 100 topics, at the subscriber.
async fn time_of_backlog(connections: u8) -> Duration {
    const BACKLOG: u64 = 8_000;
    let start = || {
        Mosquitto::builder()
            .config_line("max_queued_messages 100000")
            .start()
    };
    let (source, destination) = tokio::join!(start(), start());
    let mut receiver = subscriber(destination.port()).await;
    let mut line = Proxy::start(destination.port()).await;
    line.refuse().await;
    line.delay(Duration::from_millis(50));
    let config = TestConfig::between(source.url(), line.url());
    let bridge = Bridge::start(&config.cloud(format!("connections: {connections}"))).await;
    let message = |n: u64| RawPublish::new(format!("t/{}", n % 100), n.to_string());
    publish(source.port(), (0..BACKLOG).map(message)).await;
    bridge.queued(BACKLOG).await;

    line.accept().await;
    let (mut began, mut expected) = (None, BTreeMap::new());
    for _ in 0..BACKLOG {
        let message = receiver.recv(TIMEOUT).await.unwrap();
        began.get_or_insert_with(Instant::now);
        let number: u64 = message.text().parse().unwrap();
        let next = expected.insert(message.topic, number + 100);
        assert_eq!(number, next.unwrap_or(number % 100), "order of a topic");
    }
    began.unwrap().elapsed()
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn eight_connections_to_mosquitto_are_at_least_six_times_as_fast_as_one() {
    let (one, eight) = (time_of_backlog(1).await, time_of_backlog(8).await);
    println!("{eight:?} instead of {one:?}");
    assert!(eight * 6 <= one);
}
