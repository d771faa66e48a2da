//! How a session handles a real broker that comes and goes.

use bridge_core::{Sink, Source, SourceState};
use bridge_testkit::{Mosquitto, RawClient, RawPublish, wait_until};

use crate::common::{DEADLINE, config, subscribed, take, up, within, writer};
use crate::lines::Lines;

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
async fn a_refused_tcp_connection_is_logged_once_and_retried_until_it_works() {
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

#[tokio::test]
async fn a_broker_that_restarts_again_and_again_is_no_collision() {
    let mut broker = Mosquitto::start().await;
    let writer = writer(config(broker.port(), "w"));
    for epoch in 0..5 {
        up(&writer, epoch).await;
        let failures = writer.stats().connect_failures;
        broker.kill().await;
        wait_until("an attempt fails", DEADLINE, || {
            writer.stats().connect_failures > failures
        })
        .await;
        broker.restart().await;
    }
    up(&writer, 5).await;
    let stats = writer.stats();
    assert_eq!(
        (stats.connection_losses, stats.suspected_collisions),
        (5, 0)
    );
}
