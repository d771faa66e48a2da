//! How a session handles a broker that comes and goes, or that grants only some subscriptions.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{Backoff, LinkState, QoS, Sink, Source, SourceState};
use bridge_testkit::{
    Behaviour, Mosquitto, RawClient, RawDisconnect, RawPublish, ScriptedBroker, wait_until,
};
use bridge_transport::{MqttReader, SessionConfig};

use crate::common::{
    DEADLINE, clock, code, config, message, publish, subscribed, subscription, take, up, within,
    writer,
};
use crate::logs::Lines;

/// A session with the default delays of the configuration.
fn with_long_backoff(mut config: SessionConfig) -> SessionConfig {
    let second = Duration::from_secs(1);
    config.backoff = Backoff::try_new(second, second * 60).unwrap();
    config
}

#[tokio::test]
async fn reconnect_now_connects_without_waiting_for_the_next_attempt() {
    let mut broker = Mosquitto::start().await;
    broker.stop().await;
    let mut config = config(broker.port(), "w");
    let hour = Duration::from_secs(3_600);
    config.backoff = Backoff::try_new(hour, hour).unwrap();
    let writer = writer(config);
    wait_until("it waits", DEADLINE, || {
        writer
            .outage()
            .is_some_and(|outage| outage.next_attempt.is_some())
    })
    .await;
    broker.restart().await;
    wait_until("it is connected", DEADLINE, || {
        writer.reconnect_now();
        writer.link().is_up()
    })
    .await;
}

#[tokio::test]
async fn a_connection_is_counted_by_the_time_at_which_it_can_be_used_and_as_long_as_it_can() {
    let broker = ScriptedBroker::accepting().await;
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

#[tokio::test]
async fn a_source_without_memory_is_subscribed_to_again_and_ready_only_then() {
    let lines = Lines::listen();
    let mut broker = Mosquitto::builder().persistence(false).start().await;
    let reader = crate::common::reader(config(broker.port(), "r"), "t");
    subscribed(&reader).await;
    broker.kill().await;
    wait_until("the reader notices", DEADLINE, || {
        reader.state() == SourceState::Down
    })
    .await;
    broker.restart().await;
    subscribed(&reader).await;
    // Ready means that the broker has granted the subscription, so a message that is published now
    // arrives.
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    source
        .publish(RawPublish::new("t", "x").qos(1))
        .await
        .unwrap();
    assert_eq!(take(&reader).await.payload, "x");
    let stats = reader.stats();
    assert_eq!(
        (stats.sessions_lost, stats.connection_losses, stats.connects),
        (1, 1, 2)
    );
    let lost = lines
        .names()
        .into_iter()
        .filter(|name| name == "session_lost");
    assert_eq!(lost.count(), 1);
}

#[tokio::test]
async fn a_reader_is_not_ready_before_the_suback_has_come() {
    let broker = ScriptedBroker::start(|mut connection| async move {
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
    })
    .await;
    let reader = crate::common::reader(config(broker.port(), "r"), "t");
    let early = crate::common::next(&reader).await;
    assert_eq!(reader.state(), SourceState::Connected);
    early.acknowledge.settled();
    subscribed(&reader).await;
}

#[tokio::test]
async fn a_refused_filter_is_named_while_the_other_runs() {
    let behaviour = Behaviour::new()
        .suback(|filter| if filter == "closed/#" { 0x87 } else { 1 })
        .after_subscribe([RawPublish::new("open/1", "x").qos(1).id(7)]);
    let broker = ScriptedBroker::behaving(behaviour).await;
    let filters = ["open/#", "closed/#"].map(|f| subscription(f, QoS::AtLeastOnce));
    let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
    assert_eq!(take(&reader).await.payload, "x");
    wait_until("it is known", DEADLINE, || !reader.refused().is_empty()).await;
    let refused: Vec<_> = reader
        .refused()
        .iter()
        .map(|(filter, _)| filter.to_string())
        .collect();
    assert_eq!(refused, ["closed/#"]);
    assert_eq!(reader.state(), SourceState::Connected);
    within("close", reader.close()).await;
}

#[tokio::test]
async fn a_broker_that_throws_out_at_once_is_not_hammered_and_other_sessions_go_on() {
    let taken_over = RawDisconnect {
        code: 0x8E,
        ..RawDisconnect::default()
    };
    let rude = Behaviour::new().leave_after(Duration::from_millis(50), taken_over);
    let rude = ScriptedBroker::behaving(rude).await;
    let kind = ScriptedBroker::accepting().await;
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

#[tokio::test]
async fn a_broker_that_refuses_tcp_is_one_line_and_found_when_it_is_there() {
    let lines = Lines::listen();
    let mut broker = Mosquitto::start().await;
    broker.kill().await;
    let writer = writer(config(broker.port(), "w"));
    wait_until("many attempts fail", DEADLINE, || {
        writer.stats().connect_failures >= 10
    })
    .await;
    broker.restart().await;
    up(&writer, 0).await;
    within("close", writer.close()).await;
    assert_eq!(
        lines.names(),
        [
            "session_connect_failed",
            "session_connected",
            "session_closed"
        ]
    );
}
