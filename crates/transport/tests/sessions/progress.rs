//! Deadlines measure progress: a narrow line is kept, and a silent one is replaced soon.

use std::time::Duration;

use bridge_core::{Answer, Backoff, QoS, Sink, Unanswered};
use bridge_testkit::{Behaviour, CutMode, Proxy, RawPublish, ScriptedBroker, wait_until};
use bridge_transport::SessionConfig;
use futures_util::future::join_all;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use crate::common::{
    DEADLINE, admit, code, config, message, publish, reader, subscribed, take, up, within, writer,
};
use crate::tls_and_websocket::{Path, Way};
use crate::world::accepting;

const SECOND: Duration = Duration::from_secs(1);
const WAYS: [Way; 4] = [Way::Plain, Way::Tls, Way::WebSocket, Way::SecureWebSocket];

/// A session whose keep-alive ends before the [`DEADLINE`] of a test.
fn short_keep_alive(port: u16) -> SessionConfig {
    SessionConfig {
        keep_alive: SECOND * 10,
        ..config(port, "w")
    }
}

#[tokio::test(start_paused = true)]
async fn a_message_may_take_longer_than_all_timeouts_to_reach_the_broker() {
    join_all(WAYS.map(async |way| {
        let broker = accepting();
        let path = Path::to(broker.port(), way).await;
        let mut settings = path.session("w");
        [
            settings.keep_alive,
            settings.answer_timeout,
            settings.write_timeout,
        ] = [SECOND; 3];
        let writer = writer(settings);
        path.proxy.bandwidth(Some(2_000_000));
        let answer = publish(&writer, message("t", vec![0; 1_000_000], QoS::AtLeastOnce)).await;
        assert!(!code(&answer).is_refusal(), "{way:?}");
    }))
    .await;
}

/// The message is a single TLS record or WebSocket message, and the SUBACK waits behind it.
#[tokio::test(start_paused = true)]
async fn a_message_may_take_longer_than_all_timeouts_to_come_from_the_broker() {
    join_all(WAYS.map(async |way| {
        let broker = ScriptedBroker::in_memory(|mut connection| async move {
            connection.accept(&[]).await;
            let subscribe = connection.expect_subscribe().await;
            connection
                .publish(RawPublish::new("t", vec![0; 16_000]).id(1))
                .await;
            connection.suback(subscribe.id, &[2]).await;
            connection.behave(&Behaviour::new()).await;
        });
        let path = Path::to(broker.port(), way).await;
        path.proxy.bandwidth(Some(32_000));
        let mut settings = path.session("r");
        (settings.keep_alive, settings.answer_timeout) = (SECOND, SECOND * 2);
        let reader = reader(settings, "t");
        assert_eq!(take(&reader).await.payload.len(), 16_000);
        subscribed(&reader).await;
        assert_eq!(reader.stats().connects, 1, "{way:?}");
    }))
    .await;
}

#[tokio::test(start_paused = true)]
async fn qos_0_waits_for_a_slow_network_and_is_confirmed_before_a_close() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    proxy.bandwidth(Some(800_000));
    let writer = writer(config(proxy.port(), "w"));
    for sent in 1..=400 {
        publish(&writer, message("t", vec![0; 1_000], QoS::AtMostOnce)).await;
        assert!(sent - broker.publish_count() < 250, "in buffers at {sent}");
    }
    within("it closes", writer.close()).await;
    assert_eq!((broker.publish_count(), broker.connections()), (400, 1));
    assert_eq!(writer.stats().unconfirmed_qos0, 0);
}

#[tokio::test(start_paused = true)]
async fn the_half_open_line_of_a_busy_source_is_replaced_long_before_the_keep_alive() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(config(proxy.port(), "r"), "t");
    subscribed(&reader).await;
    for id in 1..=50 {
        let packet = bridge_testkit::RawPacket::Publish(RawPublish::new("t", "x").id(id));
        broker.send_packet_to_all(&packet).await;
        take(&reader).await;
    }
    proxy.cut(CutMode::HalfOpen);
    let began = Instant::now();
    wait_until("it reconnects", DEADLINE, || reader.stats().connects == 2).await;
    assert_eq!(began.elapsed().as_secs(), 7);
}

#[tokio::test(start_paused = true)]
async fn qos_0_that_is_lost_on_a_half_open_line_is_counted() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(short_keep_alive(proxy.port()));
    for qos in [QoS::AtMostOnce, QoS::AtLeastOnce] {
        publish(&writer, message("t", "confirmed", qos)).await;
    }
    proxy.cut(CutMode::HalfOpen);
    within("it reconnects", async {
        let mut pace = interval(SECOND / 100);
        pace.set_missed_tick_behavior(MissedTickBehavior::Skip);
        while writer.stats().connects == 1 {
            pace.tick().await;
            publish(&writer, message("t", "x", QoS::AtMostOnce)).await;
        }
    })
    .await;
    within("it closes", writer.close()).await;
    let stats = writer.stats();
    let lost = stats.answered - broker.publish_count() as u64;
    assert!((1..300).contains(&lost), "{lost}");
    assert_eq!(stats.unconfirmed_qos0, lost);
}

#[tokio::test(start_paused = true)]
async fn a_half_open_destination_is_an_outage_and_no_fault_of_the_message() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(short_keep_alive(proxy.port()));
    up(&writer, 0).await;
    proxy.cut(CutMode::HalfOpen);
    let answer = admit(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(
        within("it ends", answer).await,
        Answer::Unanswered(Unanswered::Interrupted)
    );
    assert_eq!(writer.stats().answer_timeouts, 0);
}

#[tokio::test(start_paused = true)]
async fn i37_a_source_is_tried_every_second_but_tls_handshakes_slow_down_after_a_minute() {
    for (way, later) in [(Way::Plain, 100..=200), (Way::Tls, 9..=11)] {
        // A load balancer without its broker.
        let broker = ScriptedBroker::in_memory(|connection| async move { connection.close() });
        let path = Path::to(broker.port(), way).await;
        let _reader = reader(
            SessionConfig {
                backoff: Backoff::default(),
                ..path.session("r")
            },
            "t",
        );
        sleep(SECOND * 60).await;
        let in_first_minute = path.proxy.connections();
        sleep(SECOND * 100).await;
        let afterwards = path.proxy.connections() - in_first_minute;
        assert!(
            in_first_minute >= 55 && later.contains(&afterwards),
            "{way:?}: {in_first_minute}, {afterwards}"
        );
    }
}
