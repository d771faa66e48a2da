//! The broker's retained message of a topic is the newest one, in whatever order the answers arrive
//! (I08).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{Sink, Source};
use bridge_runtime::DeliveryMode;
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, name, wait_until};
use tokio::time::sleep;

/// Puts `count` retained messages of one topic into the queue.
async fn with_retained(count: u64) -> Fixture {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    for _ in 0..count {
        retained(&fixture);
    }
    let count = usize::try_from(count).unwrap();
    fixture.acknowledges(count).await;
    fixture
}

fn retained(fixture: &Fixture) -> u64 {
    fixture
        .source
        .arrive_with("state", |message| message.retain = true)
}

/// The payload that a broker would retain after all messages that this sink has accepted.
fn value(fixture: &Fixture) -> String {
    let messages = fixture.sink().messages();
    let last = messages.iter().rev().find(|message| message.retain);
    String::from_utf8_lossy(&last.unwrap().payload).into_owned()
}

/// Refuses the first `count` offers.
fn refuse_first(fixture: &Fixture, count: u32, code: u8) {
    let mut refusals = count;
    fixture.sink().policy(move |_| {
        if refusals > 0 {
            refusals -= 1;
            return SinkReply::Refuse(code);
        }
        SinkReply::Accept
    });
}

#[tokio::test(start_paused = true)]
async fn i08_a_message_overtaken_before_a_restart_is_not_retained() {
    for restarts in 1..3 {
        let mut fixture = with_retained(6).await;
        refuse_first(&fixture, 3, 0x87);
        fixture.go_live().await;
        fixture.waits(0, (0, 3, 0)).await;
        wait_until("quiet", || fixture.binding(0).open == 0).await;
        assert_eq!(fixture.sink().accepted(), [3, 4, 5]);
        for _ in 0..restarts {
            let (_, data, _) = fixture.stop().await;
            fixture = Setup::new(DeliveryMode::StoreAndForward).data(data).start();
            // After another refusal, the lane still knows that the message was overtaken.
            refuse_first(&fixture, 1, 0x87);
            fixture.sink().connect();
            fixture.is_in(0, "live").await;
            wait_until("refused once more", || fixture.sink().offered() == 1).await;
            wait_until("quiet", || fixture.binding(0).open == 0).await;
        }
        fixture.sink().cut();
        fixture.is_in(0, "link_down").await;
        fixture.sink().connect();
        wait_until("recovered", || fixture.sink().accepted() == [0, 1, 2]).await;
        let messages = fixture.sink().messages();
        assert!(messages.iter().all(|message| !message.retain));
        // New messages are newer than all of them.
        retained(&fixture);
        wait_until("the newest", || fixture.sink().accepted().len() == 4).await;
        assert_eq!(value(&fixture), "0", "the numbers start at 0 in each run");
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i08_a_newer_message_without_the_retain_flag_does_not_clear_that_of_an_older_one() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    retained(&fixture);
    fixture.source.arrive("state");
    fixture.acknowledges(2).await;
    refuse_first(&fixture, 1, 0x87);
    fixture.go_live().await;
    fixture.waits(0, (0, 1, 0)).await;
    assert_eq!(fixture.sink().accepted(), [1]);
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.sink().connect();
    wait_until("recovered", || fixture.sink().accepted() == [1, 0]).await;
    assert_eq!(value(&fixture), "0");
}

#[tokio::test(start_paused = true)]
async fn i08_a_message_refused_after_a_newer_one_was_accepted_is_not_retained() {
    for (code, deferred) in [(0x87, 1), (0x97, 0)] {
        let fixture = with_retained(2).await;
        let mut first = true;
        fixture.sink().policy(move |_| {
            if std::mem::take(&mut first) {
                SinkReply::Hold
            } else {
                SinkReply::Accept
            }
        });
        fixture.sink().connect();
        wait_until("the newer one is through", || {
            fixture.sink().accepted() == [1]
        })
        .await;
        fixture.sink().refuse_held(code);
        if deferred > 0 {
            fixture.waits(0, (0, deferred, 0)).await;
            fixture.sink().cut();
            fixture.is_in(0, "link_down").await;
            fixture.sink().connect();
        }
        wait_until("the older one too", || fixture.sink().accepted() == [1, 0]).await;
        assert_eq!(value(&fixture), "1", "0x{code:x}");
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i08_a_live_message_that_is_refused_for_now_and_overtaken_is_not_retained() {
    let fixture = with_retained(0).await;
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    retained(&fixture);
    wait_until("held", || fixture.sink().held() == 1).await;
    fixture.sink().policy(|_| SinkReply::Accept);
    retained(&fixture);
    wait_until("the newer one is through", || {
        fixture.sink().accepted() == [1]
    })
    .await;
    fixture.sink().refuse_held(0x97);
    wait_until("the older one too", || fixture.sink().accepted() == [1, 0]).await;
    assert_eq!(value(&fixture), "1");
    fixture.acknowledges(2).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_a_newer_retained_message_settles_only_after_the_older_one_is_stored_as_overtaken() {
    let fixture = with_retained(2).await;
    refuse_first(&fixture, 1, 0x87);
    fixture.store.fail(true);
    fixture.sink().connect();
    wait_until("the newer one is through", || {
        fixture.sink().accepted() == [1]
    })
    .await;
    wait_until("it was tried", || {
        fixture.metric("store_failures_total", 0, None) >= 5
    })
    .await;
    // If the process crashed now, both messages would be sent again, in order.
    assert_eq!(fixture.waiting(0), (2, 0, 0));
    assert_eq!(fixture.sink().offers(), [0, 1]);
    fixture.store.fail(false);
    fixture.waits(0, (0, 1, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_restore_follows_within_a_second_after_fetches_are_no_longer_interrupted() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    let (source, sink) = (&fixture.source, fixture.sink());
    source.interrupts_fetches.store(true, Ordering::SeqCst);
    sleep(Duration::from_secs(1)).await;
    sink.has_lost_state.store(true, Ordering::SeqCst);
    fixture.go_live().await;
    sleep(Duration::from_secs(45)).await;
    source.interrupts_fetches.store(false, Ordering::SeqCst);
    sleep(Duration::from_secs(1)).await;
    assert_eq!(source.completed_fetches.load(Ordering::SeqCst), 1);
}

/// The route keeps its queue, and a second route to the same session takes the topic `state`.
fn move_the_topic(fixture: &mut Fixture) {
    let mut first = Setup::new(DeliveryMode::StoreAndForward).route();
    let mut second = first.clone();
    first.subscriptions[0].filter = "other".parse().unwrap();
    second.name = name("second");
    second.subscriptions[0].filter = "state".parse().unwrap();
    second.bindings[0].queue_key = "second/b0@b0@test".parse().unwrap();
    let sources = [(name("source"), fixture.source.clone() as Arc<dyn Source>)];
    let sinks = [(name("b0"), fixture.sinks[0].clone() as Arc<dyn Sink>)];
    let routes = vec![first, second];
    fixture
        .runtime
        .change(routes, &sources.into(), sinks.into())
        .unwrap();
}

#[tokio::test(start_paused = true)]
async fn i44_an_older_message_of_another_route_does_not_replace_a_newer_one() {
    let mut fixture = with_retained(1).await;
    refuse_first(&fixture, 1, 0x87);
    fixture.go_live().await;
    fixture.waits(0, (0, 1, 0)).await;
    move_the_topic(&mut fixture);
    sleep(Duration::from_secs(1)).await;
    retained(&fixture);
    wait_until("the newer one", || fixture.sink().accepted() == [1]).await;
    sleep(Duration::from_secs(200)).await;
    assert_eq!(fixture.sink().accepted(), [1, 0]);
    assert_eq!(value(&fixture), "1");
}
