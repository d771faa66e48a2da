//! Sends many messages through the bridge while something is broken.

use std::hash::{BuildHasher as _, RandomState};
use std::time::{Duration, Instant};

use bridge_testkit::{
    Crossing, CrossingReport, CutMode, Disturbance, FeedLoad, Installation, MessageCollector,
    Mosquitto, Proxy, TestConfig, numbered,
};

use crate::setup::{BRIDGE, TIMEOUT, publish, until_drained, until_queued};

async fn crossing(messages: u64, delivery: &'static str, what: Disturbance) -> CrossingReport {
    let crossing = Crossing {
        program: BRIDGE.into(),
        load: FeedLoad {
            messages,
            size: 256,
        },
        delivery,
        disturbance: what,
    };
    let report = crossing.run().await;
    println!("{delivery}, {what:?}\n{report}");
    report
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_message_crosses_once_and_in_order() {
    crossing(20_000, "store_and_forward", Disturbance::None)
        .await
        .expect_all_once_and_in_order();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_message_crosses_an_outbox_once_and_in_order() {
    crossing(5_000, "outbox", Disturbance::None)
        .await
        .expect_all_once_and_in_order();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_message_crosses_while_the_destination_is_stopped() {
    let stopped = Disturbance::DestinationStopped(Duration::from_secs(2));
    crossing(10_000, "store_and_forward", stopped)
        .await
        .expect_all_and_in_order();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_message_crosses_while_the_destination_is_halted_beyond_the_keep_alive() {
    let paused = Disturbance::DestinationPaused(Duration::from_secs(3));
    crossing(10_000, "store_and_forward", paused)
        .await
        .expect_all_and_in_order();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_message_crosses_while_the_source_restarts() {
    crossing(10_000, "store_and_forward", Disturbance::SourceRestarted)
        .await
        .expect_all_and_in_order();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stop_in_order_under_load_loses_nothing() {
    let restarted = Disturbance::BridgeRestarted { rounds: 4 };
    crossing(10_000, "store_and_forward", restarted)
        .await
        .expect_all_and_in_order();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_lost_when_the_bridge_is_killed() {
    killed("store_and_forward").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_lost_when_a_bridge_with_an_outbox_is_killed() {
    killed("outbox").await;
}

/// Kills the bridge at random moments. The output of a failed run contains the seed.
async fn killed(delivery: &'static str) {
    let seed = RandomState::new().hash_one(0);
    let killed = Disturbance::BridgeKilled { rounds: 4, seed };
    crossing(5_000, delivery, killed)
        .await
        .expect_all_and_in_order();
}

#[tokio::test]
async fn a_backlog_crosses_a_long_line_that_is_cut_ten_times() {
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
    let installation = Installation::with(|port| {
        let (yaml, quick) = (config.to_yaml(port), "{ min: 20ms, max: 200ms }");
        assert!(yaml.contains(quick));
        // The default delays.
        yaml.replace(quick, "{}")
    });
    let bridge = installation.bridge(BRIDGE).start().await;
    publish(source.port(), (0..BACKLOG).map(|n| numbered("t", n, 64))).await;
    until_queued(&bridge, BACKLOG).await;

    line.accept().await;
    for cut in 1..=CUTS {
        collector.until(cut * 2 * WINDOW, TIMEOUT).await;
        line.cut(CutMode::Reset);
        let (before, began) = (collector.distinct(), Instant::now());
        collector.until(before + 1, TIMEOUT).await;
        let waited = began.elapsed();
        assert!(waited < Duration::from_secs(3), "{cut}: {waited:?}");
    }
    until_drained(&bridge, BACKLOG).await;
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
