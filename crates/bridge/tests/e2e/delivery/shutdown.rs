//! Stopping the bridge.

use std::collections::HashSet;
use std::time::Duration;

use bridge_testkit::{
    BridgeProcess, Installation, Mosquitto, RawPacket, RawPublish, ScriptedBroker, TestConfig,
    wait_for, wait_until,
};
use tokio::time::Instant;

use crate::fixture::{BRIDGE, Line, TIMEOUT, Withholding, ledger, publish, until, until_live};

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
    let installation = Installation::new(&config);
    let process = installation.bridge(BRIDGE).ready_path("/readyz?level=full");
    let mut bridge = process.start().await;
    signal(&bridge);
    let status = bridge.wait().await;
    assert_eq!(status.code(), Some(0), "{}", bridge.output());
    for broker in [&source, &destination] {
        wait_until("both say goodbye", TIMEOUT, || farewells(broker) == [0]).await;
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
    let line = Line::start(|config| config).await;
    for number in 1..=2 {
        line.bridge.sighup();
        wait_until("it is told", TIMEOUT, || {
            line.bridge.output().matches("config_reloaded").count() == number
        })
        .await;
        line.publish([RawPublish::new("t", "x")]).await;
        line.drained(number as u64).await;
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
    let (nobody, nothing) = (
        bridge_testkit::PortLease::take(),
        bridge_testkit::PortLease::take(),
    );
    let url = |port: u16| format!("mqtt://127.0.0.1:{port}");
    let config = TestConfig::between(url(nobody.port()), url(nothing.port()));
    let installation = Installation::new(&config);
    let mut bridge = installation
        .bridge(BRIDGE)
        .ready_path("/livez")
        .start()
        .await;
    bridge.sigterm();
    assert_eq!(bridge.wait().await.code(), Some(0), "{}", bridge.output());
}

/// The number of undelivered messages when the bridge is asked to stop.
const IN_FLIGHT: u64 = 436;

struct Busy {
    source: Mosquitto,
    destination: Withholding,
    _installation: Installation,
    bridge: BridgeProcess,
}

impl Busy {
    /// A bridge with 436 messages. Its queue has room for one, and 256 are sent and not answered.
    async fn start(drain_timeout: &str) -> Self {
        let source = Mosquitto::builder()
            .max_inflight_messages(1_000)
            .start()
            .await;
        let destination = Withholding::start().await;
        let config = TestConfig::between(source.url(), destination.broker.url())
            .top(format!("drain_timeout: {drain_timeout}"))
            .binding("queue: { max_entries: 1, on_full: backpressure }")
            .plant("receive_maximum: 1000")
            .cloud("max_in_flight: 256");
        let installation = Installation::new(&config);
        let bridge = installation.bridge(BRIDGE).start().await;
        until_live(&bridge, "all/out", 1).await;
        publish(source.port(), (0..IN_FLIGHT).map(message)).await;
        wait_for("all are under way", TIMEOUT, async || {
            let ledger = ledger(&bridge).await;
            let sent = destination.broker.publish_count();
            (ledger.received == IN_FLIGHT && ledger.queued == 1 && sent == 256).then_some(())
        })
        .await;
        Self {
            source,
            destination,
            _installation: installation,
            bridge,
        }
    }

    fn arrived(&self) -> Vec<String> {
        let arrived = self.destination.broker.publishes().into_iter();
        arrived
            .map(|received| received.publish.text().to_owned())
            .collect()
    }
}

fn message(number: u64) -> RawPublish {
    RawPublish::new("t", number.to_string())
}

#[tokio::test]
async fn messages_in_flight_settle_before_the_stop_and_the_rest_stay_at_the_source() {
    let mut busy = Busy::start("20s").await;
    busy.bridge.sigterm();
    wait_for("readiness falls", TIMEOUT, async || {
        let answer = busy.bridge.get("/readyz?level=live").await.unwrap();
        (answer.status == 503).then_some(())
    })
    .await;
    // The bridge accepts no new messages, so these stay at the source.
    publish(busy.source.port(), (IN_FLIGHT..IN_FLIGHT + 10).map(message)).await;
    assert_eq!(ledger(&busy.bridge).await.received, IN_FLIGHT);
    busy.destination.release().await;
    let status = busy.bridge.wait().await;
    assert_eq!(status.code(), Some(0), "{}", busy.bridge.output());
    let numbers = |to: u64| (0..to).map(|n| n.to_string()).collect::<Vec<_>>();
    // After its first second, a stop sends no message behind a queued one.
    let sent = busy.arrived().len() as u64;
    assert_eq!(busy.arrived(), numbers(sent), "once and in order");
    wait_until("it says goodbye", TIMEOUT, || {
        farewells(&busy.destination.broker) == [0]
    })
    .await;

    busy.bridge.relaunch();
    busy.bridge.ready().await;
    let after = until(&busy.bridge, "the rest is delivered", |ledger| {
        ledger.is_drained() && busy.arrived().contains(&(IN_FLIGHT + 9).to_string())
    })
    .await;
    let mut arrived = busy.arrived();
    // A stop waits at most two seconds for the answer to a queued message, and then leaves it in the queue.
    let doubled = arrived.len() as u64 - (IN_FLIGHT + 10);
    assert!(doubled <= after.carried_over.cast_unsigned(), "{after}");
    arrived.dedup();
    assert_eq!(arrived, numbers(IN_FLIGHT + 10), "nothing was lost");
}

#[tokio::test]
#[ignore = "long suite: it measures the time of a stop"]
async fn what_does_not_settle_in_time_stays_at_the_source() {
    let mut busy = Busy::start("1s").await;
    let asked = Instant::now();
    busy.bridge.sigterm();
    let status = busy.bridge.wait().await;
    assert_eq!(status.code(), Some(0), "{}", busy.bridge.output());
    assert!(
        asked.elapsed() < Duration::from_secs(10),
        "{:?}",
        asked.elapsed()
    );
    busy.destination.release().await;
    busy.bridge.relaunch();
    busy.bridge.ready().await;
    wait_until("all arrive", TIMEOUT, || {
        busy.arrived().iter().collect::<HashSet<_>>().len() as u64 == IN_FLIGHT
    })
    .await;
    until(&busy.bridge, "all is settled", |ledger| {
        ledger.is_drained() && ledger.received + ledger.carried_over.cast_unsigned() == IN_FLIGHT
    })
    .await;
}

#[tokio::test]
async fn a_second_signal_stops_at_once() {
    let mut busy = Busy::start("1h").await;
    busy.bridge.sigterm();
    wait_for("it is stopping", TIMEOUT, async || {
        let answer = busy.bridge.get("/readyz?level=live").await.unwrap();
        (answer.status == 503).then_some(())
    })
    .await;
    // Repeat the signal, because a second one within half a second is ignored.
    let status = wait_for("it has ended", TIMEOUT, async || {
        let ended = busy.bridge.try_wait();
        if ended.is_none() {
            busy.bridge.sigint();
        }
        ended
    })
    .await;
    assert_eq!(status.code(), Some(1), "{}", busy.bridge.output());
}
