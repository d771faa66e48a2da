//! Stopping the runtime with a source that loses unsettled messages.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnFull};
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, wait_until};
use tokio::time::Instant;

async fn is_emptied(setup: Setup) {
    let fixture = setup.start();
    fixture.go_live().await;
    fixture.source.loses();
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive_many(3, "t");
    wait_until("they are under way", || fixture.binding(0).open == 3).await;
    let before = fixture.source.acknowledged().len();
    let Fixture {
        runtime,
        source,
        sinks,
        data: _data,
        ..
    } = fixture;
    let overview = runtime.overview();
    let stop = tokio::spawn(runtime.shutdown(Duration::from_secs(30)));
    wait_until("it winds down", || source.winds_down.load(Ordering::SeqCst)).await;
    source.arrive_many(4, "t");
    wait_until("they are taken", || overview.status().bindings[0].open == 7).await;
    assert!(!stop.is_finished(), "no message has settled yet");
    sinks[0].policy(|_| SinkReply::Accept);
    sinks[0].release();
    wait_until("they settle", || source.acknowledged().len() == before + 7).await;
    assert!(!stop.is_finished(), "the source may deliver more");
    let last = source.arrive("t");
    source.finish();
    assert_eq!(stop.await.unwrap().unwrap().unsettled, 0);
    assert_eq!(source.acknowledged().last(), Some(&last));
    assert!(source.left().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_stop_drains_a_source_that_would_lose_unsettled_messages() {
    is_emptied(Setup::new(DeliveryMode::StoreAndForward)).await;
}

#[tokio::test(start_paused = true)]
async fn a_stop_drains_the_source_even_if_the_queue_is_full() {
    is_emptied(Setup::new(DeliveryMode::StoreAndForward).queue(1, OnFull::Backpressure)).await;
}

#[tokio::test(start_paused = true)]
async fn a_stop_ends_in_time_if_the_source_never_becomes_empty() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.go_live().await;
    fixture.source.loses();
    let asked = Instant::now();
    let stopped = fixture.runtime.shutdown(Duration::from_secs(5)).await;
    let took = asked.elapsed();
    // The source gets three quarters of the time.
    assert!((3_750..3_760).contains(&took.as_millis()), "{took:?}");
    assert!(fixture.source.winds_down.load(Ordering::SeqCst));
    assert_eq!(stopped.unwrap().unsettled, 0);
}

#[tokio::test(start_paused = true)]
async fn a_stop_takes_no_more_messages_from_a_source_that_keeps_them() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.go_live().await;
    let before = fixture.source.acknowledged();
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive("t");
    wait_until("it is under way", || fixture.sink().held() == 1).await;
    let Fixture {
        runtime,
        source,
        sinks,
        data: _data,
        ..
    } = fixture;
    let stop = tokio::spawn(runtime.shutdown(Duration::from_secs(30)));
    wait_until("it stops", || source.winds_down.load(Ordering::SeqCst)).await;
    source.arrive_many(4, "t");
    sinks[0].release();
    assert_eq!(stop.await.unwrap().unwrap().unsettled, 0);
    assert_eq!(source.acknowledged().len(), before.len() + 1);
}
