//! A small queue that lets the source wait. It takes one message, and the others wait in memory.

use std::collections::BTreeSet;
use std::time::Duration;

use bridge_core::Name;
use bridge_runtime::{DeliveryMode, OnFull};
use bridge_runtime_fixture::{Fixture, NOT_WAITED, Setup, SinkReply, wait_until};

fn small_queue() -> Setup {
    Setup::new(DeliveryMode::StoreAndForward).queue(1, OnFull::Backpressure)
}

/// Delivers `count` messages, and waits until the first one is queued and the others wait in
/// memory.
async fn overflow(fixture: &Fixture, count: u64) {
    fixture.source.arrive_many(count.try_into().unwrap(), "t");
    fixture.acknowledges(1).await;
    wait_until("they are held", || fixture.binding(0).open == count - 1).await;
}

#[tokio::test(start_paused = true)]
async fn i07_a_full_queue_lets_the_source_wait_for_the_link() {
    let fixture = small_queue().start();
    overflow(&fixture, 20).await;
    assert_eq!(fixture.source.acknowledged(), [0]);
    fixture.sink().connect();
    fixture.acknowledges(20).await;
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), (0..20).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_messages_that_wait_in_memory_are_sent_again_in_order() {
    let fixture = small_queue().start();
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive_many(20, "t");
    wait_until("under way", || fixture.sink().held() == 20).await;
    fixture.sink().cut();
    fixture.source.arrive_many(5, "t");
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().connect();
    fixture.acknowledges(25).await;
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), (0..25).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_stop_leaves_with_the_source_what_the_queue_has_no_room_for() {
    let fixture = small_queue().start();
    overflow(&fixture, 5).await;
    let begun = tokio::time::Instant::now();
    let (source, _, unsettled) = fixture.stop().await;
    assert_eq!((source.acknowledged(), unsettled), (vec![0], 0));
    assert!(
        begun.elapsed() < NOT_WAITED,
        "the stop must not wait for the drain timeout"
    );
}

/// When another reader replaces a source, it gets the unsettled messages of the old one. The bridge
/// must not send them twice.
#[tokio::test(start_paused = true)]
async fn messages_redelivered_after_a_source_is_replaced_are_not_sent_twice() {
    let mut fixture = small_queue().start();
    overflow(&fixture, 5).await;
    let source = BTreeSet::from([Name::parse("source").unwrap()]);
    let timeout = Duration::from_millis(50);
    fixture.runtime.end_sources(&source, timeout).await;
    fixture.sink().connect();
    wait_until("they are left", || fixture.binding(0).open == 0).await;
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), [0]);
    assert_eq!(fixture.metric("left_at_source_total", 0, None), 4);
}
