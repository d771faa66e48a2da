//! How a session handles a broker that comes and goes, or that grants only some subscriptions.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Backoff, LinkState, QoS, Sink, Source, SourceState};
use bridge_testkit::{Behaviour, Proxy, RawDisconnect, RawPublish, ScriptedBroker, wait_until};
use bridge_transport::{MqttReader, SessionConfig};
use tokio::time::Instant;

use crate::common::{
    DEADLINE, code, config, message, publish, subscribed, subscription, take, up, within, writer,
};
use crate::world::{accepting, behaving, clock};

/// A session with the default delays of the configuration.
fn with_long_backoff(mut config: SessionConfig) -> SessionConfig {
    let second = Duration::from_secs(1);
    config.backoff = Backoff::try_new(second, second * 60).unwrap();
    config
}

#[tokio::test(start_paused = true)]
async fn reconnect_now_connects_without_waiting_for_the_next_attempt() {
    let broker = accepting();
    let mut proxy = Proxy::start(broker.port()).await;
    proxy.refuse().await;
    let mut config = config(proxy.port(), "w");
    let hour = Duration::from_secs(3_600);
    config.backoff = Backoff::try_new(hour, hour).unwrap();
    let writer = writer(config);
    wait_until("it waits", DEADLINE, || {
        writer
            .outage()
            .is_some_and(|outage| outage.next_attempt.is_some())
    })
    .await;
    proxy.accept().await;
    let began = Instant::now();
    writer.reconnect_now();
    up(&writer, 0).await;
    assert_eq!(began.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_connection_is_counted_by_the_time_at_which_it_can_be_used_and_as_long_as_it_can() {
    let broker = accepting();
    let writer = Arc::new(writer(config(broker.port(), "w")));
    let waiting = Arc::clone(&writer);
    // Another task is the first to learn of the connection.
    let heard = tokio::spawn(async move {
        let link = waiting.changed(LinkState::Down).await;
        (link, waiting.stats())
    });
    let (link, stats) = within("a connection", heard).await.unwrap();
    assert_eq!((stats.connected, stats.connects), (true, 1));
    broker.close_all();
    within("its end", writer.changed(link)).await;
    wait_until("that it has ended", DEADLINE, || !writer.stats().connected).await;
}

#[tokio::test(start_paused = true)]
async fn a_reader_is_not_ready_before_the_suback_has_come() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let subscribe = connection.expect_subscribe().await;
        // Another packet arrives first, and only then the SUBACK.
        let early = RawPublish::new("t", "early").qos(1).id(1);
        connection.publish(early).await;
        connection
            .expect_ack(bridge_testkit::RawAckKind::PubAck)
            .await;
        connection.suback(subscribe.id, &[1]).await;
        connection.behave(&Behaviour::new()).await;
    });
    let reader = crate::common::reader(config(broker.port(), "r"), "t");
    let early = crate::common::next(&reader).await;
    assert_eq!(reader.state(), SourceState::Connected);
    early.acknowledge.settled();
    subscribed(&reader).await;
}

#[tokio::test(start_paused = true)]
async fn a_refused_filter_is_named_while_the_other_runs() {
    let behaviour = Behaviour::new()
        .suback(|filter| if filter == "closed/#" { 0x87 } else { 1 })
        .after_subscribe([RawPublish::new("open/1", "x").qos(1).id(7)]);
    let broker = behaving(behaviour);
    let filters = ["open/#", "closed/#"].map(|f| subscription(f, QoS::AtLeastOnce));
    let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
    assert_eq!(take(&reader).await.payload, "x");
    wait_until("it is known", DEADLINE, || {
        !reader.connection().refused().is_empty()
    })
    .await;
    let refused: Vec<_> = reader
        .connection()
        .refused()
        .iter()
        .map(|(filter, _)| filter.to_string())
        .collect();
    assert_eq!(refused, ["closed/#"]);
    assert_eq!(reader.state(), SourceState::Connected);
    within("close", reader.close()).await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_disconnects_at_once_is_retried_with_back_off_and_other_sessions_go_on() {
    let taken_over = RawDisconnect {
        code: 0x8E,
        ..RawDisconnect::default()
    };
    let rude = Behaviour::new().leave_after(Duration::from_millis(50), taken_over);
    let rude = behaving(rude);
    let kind = accepting();
    let thrown_out = writer(with_long_backoff(config(rude.port(), "w")));
    let other = writer(with_long_backoff(config(kind.port(), "o")));
    up(&other, 0).await;
    let began = Instant::now();
    while began.elapsed() < Duration::from_secs(6) {
        let answer = publish(&other, message("t", "x", QoS::AtLeastOnce)).await;
        assert!(!code(&answer).is_refusal());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    // The attempts are at once, then after 0.5 to 1 s, 1 to 2 s, and 2 to 4 s.
    let connects = rude.connections();
    assert!((3..=4).contains(&connects), "{connects} connects");
    assert!(thrown_out.stats().takeovers >= 3);
    let stats = other.stats();
    assert_eq!((stats.connects, stats.connection_losses), (1, 0));
    assert_eq!(kind.connections(), 1);
}
