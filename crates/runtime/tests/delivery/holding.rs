use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{ManualClock, Name, Timestamp};
use bridge_runtime::DeliveryMode;

use crate::fixture::{NOT_WAITED, Setup, SinkReply, wait_until};

const START: Timestamp = Timestamp::from_millis(1_764_486_000_000);

fn holding(budget: Duration) -> Setup {
    Setup::new(DeliveryMode::DirectHold {
        send_retry_budget: budget,
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn direct_hold_waits_for_the_link_and_never_stores() {
    let fixture = holding(Duration::from_secs(60)).start();
    fixture.source.arrive_many(20, "t");
    wait_until("held", || fixture.binding(0).open == 20).await;
    assert!(fixture.source.acknowledged().is_empty());
    fixture.sink().connect();
    fixture.acknowledges(20).await;
    assert_eq!(fixture.sink().accepted(), (0..20).collect::<Vec<_>>());
    assert_eq!(fixture.store.puts(), 0);
    fixture.ledger_balances(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn direct_hold_sends_again_what_was_lost_in_order() {
    let fixture = holding(Duration::from_secs(60)).start();
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive_many(20, "t");
    wait_until("under way", || fixture.sink().held() == 20).await;
    fixture.sink().cut();
    fixture.source.arrive_many(5, "t");
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().connect();
    fixture.acknowledges(25).await;
    assert_eq!(fixture.sink().accepted(), (0..25).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn direct_hold_leaves_with_the_source_what_it_cannot_deliver_in_time() {
    let fixture = holding(Duration::from_millis(100)).start();
    fixture.source.arrive_many(3, "t");
    wait_until("left", || fixture.source.left().len() == 3).await;
    assert!(fixture.source.acknowledged().is_empty());
    assert_eq!(fixture.depth(0), 0);
    assert_eq!(fixture.metric("left_at_source_total", 0, None), 3);
    fixture.ledger_balances(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn direct_hold_keeps_a_dead_letter_of_what_is_refused_for_good() {
    let fixture = holding(Duration::from_secs(60)).start();
    fixture.sink().policy(|_| SinkReply::Refuse(0x87));
    fixture.go_live().await;
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    assert_eq!(fixture.binding(0).usage.dead_letters.entries, 1);
    fixture.ledger_balances(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stop_leaves_with_the_source_what_is_held_directly() {
    let fixture = holding(Duration::from_secs(60)).start();
    fixture.source.arrive_many(5, "t");
    wait_until("held", || fixture.binding(0).open == 5).await;
    let begun = std::time::Instant::now();
    let (source, _, unsettled) = fixture.stop().await;
    assert_eq!((source.acknowledged(), unsettled), (vec![], 0));
    assert!(
        begun.elapsed() < NOT_WAITED,
        "the stop must not wait for the drain timeout"
    );
}

/// When another reader replaces a source, it gets the unsettled messages of the old one. The bridge
/// must not send them twice.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_source_that_is_left_delivers_again_is_not_sent_twice() {
    let mut fixture = holding(Duration::from_secs(600)).start();
    fixture.source.arrive_many(5, "t");
    wait_until("they are held", || fixture.binding(0).open == 5).await;
    let source = BTreeSet::from([Name::parse("source").unwrap()]);
    let timeout = Duration::from_millis(50);
    fixture.runtime.end_sources(&source, timeout).await;
    fixture.sink().connect();
    wait_until("they are left", || fixture.binding(0).open == 0).await;
    assert_eq!(fixture.sink().accepted(), [0_u64; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_left_with_a_source_that_would_lose_it() {
    let clock = Arc::new(ManualClock::new(START));
    let fixture = holding(Duration::from_secs(5))
        .clock(&clock)
        .ephemeral()
        .start();
    fixture.source.arrive_many(100, "t");
    wait_until("held", || fixture.binding(0).open == 100).await;
    clock.advance(Duration::from_secs(12));
    fixture.sink().connect();
    fixture.acknowledges(100).await;
    assert_eq!(fixture.sink().accepted(), (0..100).collect::<Vec<_>>());
    assert!(fixture.source.left().is_empty());
    fixture.ledger_balances(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_destination_that_is_away_neither_doubles_nor_holds_up_the_other_one() {
    let clock = Arc::new(ManualClock::new(START));
    let fixture = holding(Duration::from_secs(60))
        .clock(&clock)
        .bindings(2)
        .start();
    fixture.sinks[0].connect();
    fixture.is_in(0, "live").await;
    for round in 1..=5 {
        fixture.source.arrive_many(10, "t");
        wait_until("the healthy one has them", || {
            fixture.sinks[0].accepted().len() == round * 10
        })
        .await;
        clock.advance(Duration::from_secs(40));
        fixture.acknowledges(round * 10).await;
    }
    assert!(fixture.source.left().is_empty());
    fixture.sinks[1].connect();
    fixture.waits(1, (0, 0, 0)).await;
    for sink in &fixture.sinks {
        assert_eq!(
            sink.accepted(),
            (0..50).collect::<Vec<_>>(),
            "each message once"
        );
    }
    fixture.ledger_balances(1).await;
}
