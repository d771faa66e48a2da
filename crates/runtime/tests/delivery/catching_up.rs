//! `catch_up`: waiting messages are sent at a limited rate, and after new ones if the settings say
//! so.

use std::num::NonZeroU32;
use std::time::Duration;

use bridge_runtime::{CatchUpOrder, DeliveryMode};
use bridge_runtime_fixture::{Fixture, Setup, wait_until};
use tokio::time::sleep;

/// A bridge whose destination returns after a minute. `waiting` messages are in the queue.
async fn after_an_outage(waiting: usize, order: CatchUpOrder) -> Fixture {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(move |spec| {
            spec.catch_up.rate = NonZeroU32::new(50);
            spec.catch_up.order = order;
        })
        .start();
    fixture.source.arrive_many(waiting, "t");
    fixture.acknowledges(waiting).await;
    sleep(Duration::from_secs(60)).await;
    fixture.sink().connect();
    fixture
}

#[tokio::test(start_paused = true)]
async fn a_backlog_is_sent_in_order_at_the_catch_up_rate() {
    let fixture = after_an_outage(100, CatchUpOrder::OldestFirst).await;
    let accepted = || fixture.sink().accepted().len();
    // A message is sent every 20 ms. Wait 10 ms, so that each check falls between two messages.
    sleep(Duration::from_millis(10)).await;
    let began = accepted();
    assert!((1..=2).contains(&began), "{began}");
    for step in 1..=50 {
        sleep(Duration::from_millis(20)).await;
        assert_eq!(accepted(), began + step);
    }
    // New messages are sent after the waiting ones.
    fixture.source.arrive("t");
    wait_until("all", || accepted() == 101).await;
    assert_eq!(fixture.sink().accepted(), (0..=100).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn with_live_first_new_messages_pass_the_backlog_unless_they_are_retained() {
    let fixture = after_an_outage(20, CatchUpOrder::LiveFirst).await;
    wait_until("the first", || !fixture.sink().accepted().is_empty()).await;
    fixture.source.arrive_many(5, "t");
    wait_until("the live ones", || {
        fixture.sink().accepted().ends_with(&[20, 21, 22, 23, 24])
    })
    .await;
    assert!(fixture.sink().accepted().len() < 10);
    fixture
        .source
        .arrive_with("t", |message| message.retain = true);
    fixture.acknowledges(26).await;
    assert!(!fixture.sink().accepted().contains(&25));
    wait_until("all", || fixture.sink().accepted().len() == 26).await;
    assert_eq!(fixture.sink().accepted().last(), Some(&25));
    fixture.ledger_balances(0).await;
}
