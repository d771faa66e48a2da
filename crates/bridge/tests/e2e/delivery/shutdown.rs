//! Stopping the bridge.

use std::collections::HashSet;
use std::time::Duration;

use bridge_testkit::{
    BridgeProcess, Mosquitto, PortLease, RawPacket, RawPublish, ScriptedBroker, TestConfig,
    wait_for,
};
use tokio::time::Instant;

use crate::fixture::{Bridge, Fixture, TIMEOUT, Withholding, eventually};

/// The numbers of the connections on which the bridge has sent DISCONNECT.
fn farewells(broker: &ScriptedBroker) -> Vec<usize> {
    let packets = broker.packets().into_iter();
    packets
        .filter_map(|(connection, packet)| match packet {
            RawPacket::Disconnect(disconnect) if disconnect.code == 0 => Some(connection),
            _ => None,
        })
        .collect()
}

async fn ends_in_good_order(signal: impl Fn(&BridgeProcess)) {
    let source = ScriptedBroker::accepting().await;
    let destination = ScriptedBroker::accepting().await;
    // The test fails if an idle bridge waits for this time.
    let config = TestConfig::between(source.url(), destination.url()).top("drain_timeout: 1h");
    let mut bridge = Bridge::builder(&config).ready_at("full").start().await;
    signal(&bridge);
    let status = bridge.wait().await;
    assert_eq!(status.code(), Some(0), "{}", bridge.output());
    for broker in [&source, &destination] {
        eventually("both say goodbye", || farewells(broker) == [0]).await;
        assert_eq!(broker.connections(), 1);
    }
}

#[tokio::test]
async fn sigterm_ends_the_service_gracefully() {
    ends_in_good_order(BridgeProcess::sigterm).await;
}

#[tokio::test]
async fn sigint_ends_the_service_gracefully() {
    ends_in_good_order(BridgeProcess::sigint).await;
}

#[tokio::test]
async fn sighup_stops_nothing_and_has_the_configuration_read_again() {
    let env = Fixture::start(|config| config).await;
    for number in 1..=2 {
        env.bridge.sighup();
        eventually("it is told", || env.logged("config_reloaded") == number).await;
        env.publish([RawPublish::new("t", "x")]).await;
        env.drained(number as u64).await;
    }
}

#[tokio::test]
async fn two_signals_at_the_same_time_count_as_one() {
    ends_in_good_order(|bridge| {
        // The halted bridge receives both signals at once when it continues.
        bridge.pause();
        bridge.sigterm();
        bridge.sigint();
        bridge.resume();
    })
    .await;
}

#[tokio::test]
async fn a_service_that_never_got_a_connection_ends_as_well() {
    let (nobody, nothing) = (PortLease::take(), PortLease::take());
    let url = |port: u16| format!("mqtt://127.0.0.1:{port}");
    let config = TestConfig::between(url(nobody.port()), url(nothing.port()));
    let builder = Bridge::builder(&config).process(|it| it.ready_path("/livez"));
    let mut bridge = builder.start().await;
    bridge.sigterm();
    assert_eq!(bridge.wait().await.code(), Some(0), "{}", bridge.output());
}

/// The number of undelivered messages when the bridge is asked to stop.
const IN_FLIGHT: u64 = 436;

/// A bridge with 436 messages. Its queue has room for one, and 256 are sent and not answered.
async fn busy(drain_timeout: &str) -> Fixture<Mosquitto, Withholding> {
    let source = Mosquitto::builder()
        .max_inflight_messages(1_000)
        .start()
        .await;
    let builder = Fixture::builder(|config| {
        config
            .top(format!("drain_timeout: {drain_timeout}"))
            .binding("queue: { max_entries: 1, on_full: backpressure }")
            .plant("receive_maximum: 1000")
            .cloud("max_in_flight: 256")
    });
    let env = builder.between(source, Withholding::start().await).await;
    env.until_live("all/out", 1).await;
    env.publish((0..IN_FLIGHT).map(message)).await;
    wait_for("all are in flight", TIMEOUT, async || {
        let ledger = env.ledger().await;
        let sent = env.destination.broker.publish_count();
        (ledger.received == IN_FLIGHT && ledger.queued == 1 && sent == 256).then_some(())
    })
    .await;
    env
}

fn payloads(destination: &Withholding) -> Vec<String> {
    let arrived = destination.broker.publishes().into_iter();
    arrived.map(|it| it.publish.text().to_owned()).collect()
}

fn message(number: u64) -> RawPublish {
    RawPublish::new("t", number.to_string())
}

#[tokio::test]
async fn messages_in_flight_settle_before_the_stop_and_the_rest_stay_at_the_source() {
    let mut env = busy("20s").await;
    env.bridge.sigterm();
    env.until_readyz("live", 503).await;
    // The bridge accepts no new messages, so these stay at the source.
    env.publish((IN_FLIGHT..IN_FLIGHT + 10).map(message)).await;
    assert_eq!(env.ledger().await.received, IN_FLIGHT);
    env.destination.release().await;
    let status = env.bridge.wait().await;
    assert_eq!(status.code(), Some(0), "{}", env.output());
    let numbers = |to: u64| (0..to).map(|n| n.to_string()).collect::<Vec<_>>();
    // After its first second, a stop sends no message behind a queued one.
    let sent = payloads(&env.destination).len() as u64;
    assert_eq!(
        payloads(&env.destination),
        numbers(sent),
        "once and in order"
    );
    eventually("it says goodbye", || {
        farewells(&env.destination.broker) == [0]
    })
    .await;

    env.bridge.start_again().await;
    let after = env
        .until("the rest is delivered", |ledger| {
            ledger.is_drained() && payloads(&env.destination).contains(&(IN_FLIGHT + 9).to_string())
        })
        .await;
    let mut arrived = payloads(&env.destination);
    // A stop waits at most two seconds for the answer to a queued message, and then leaves it in the queue.
    let doubled = arrived.len() as u64 - (IN_FLIGHT + 10);
    assert!(doubled <= after.carried_over.cast_unsigned(), "{after}");
    arrived.dedup();
    assert_eq!(arrived, numbers(IN_FLIGHT + 10), "nothing was lost");
}

#[tokio::test]
#[ignore = "long suite: it measures the time of a stop"]
async fn what_does_not_settle_in_time_stays_at_the_source() {
    let mut env = busy("1s").await;
    let asked = Instant::now();
    env.bridge.sigterm();
    let status = env.bridge.wait().await;
    assert_eq!(status.code(), Some(0), "{}", env.output());
    assert!(
        asked.elapsed() < Duration::from_secs(10),
        "{:?}",
        asked.elapsed()
    );
    env.destination.release().await;
    env.bridge.start_again().await;
    eventually("all arrive", || {
        payloads(&env.destination)
            .iter()
            .collect::<HashSet<_>>()
            .len() as u64
            == IN_FLIGHT
    })
    .await;
    env.until("all is settled", |ledger| {
        ledger.is_drained() && ledger.received + ledger.carried_over.cast_unsigned() == IN_FLIGHT
    })
    .await;
}

#[tokio::test]
async fn a_second_signal_stops_at_once() {
    let mut env = busy("1h").await;
    env.bridge.sigterm();
    env.until_readyz("live", 503).await;
    // Repeat the signal, because a second one within half a second is ignored.
    let status = wait_for("it has ended", TIMEOUT, async || {
        let ended = env.bridge.try_wait();
        if ended.is_none() {
            env.bridge.sigint();
        }
        ended
    })
    .await;
    assert_eq!(status.code(), Some(1), "{}", env.output());
}
