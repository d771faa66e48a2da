use std::sync::Arc;
use std::time::Duration;

use bridge_core::{ManualClock, Message, QoS};
use bridge_runtime::{DeliveryMode, OnDeadLettersFull, OnFull, Qos0Policy};
use bridge_runtime_fixture::{Setup, SinkReply, wait_until};
use bridge_testkit::TokioClock;
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn i13_a_full_queue_holds_the_source_back() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .queue(10, OnFull::Backpressure)
        .start();
    fixture.source.arrive_many(25, "t");
    fixture.acknowledges(10).await;
    wait_until("all were taken", || fixture.binding(0).open == 15).await;
    assert_eq!(fixture.depth(0), 10);
    assert_eq!(fixture.source.acknowledged(), (0..10).collect::<Vec<_>>());
    fixture.sink().connect();
    fixture.acknowledges(25).await;
    wait_until("all", || fixture.sink().accepted().len() == 25).await;
    assert_eq!(fixture.sink().accepted(), (0..25).collect::<Vec<_>>());
    assert_eq!(fixture.metric("dropped_total", 0, None), 0);
}

#[tokio::test(start_paused = true)]
async fn i13_drop_newest_counts_what_it_drops() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .queue(10, OnFull::DropNewest)
        .start();
    fixture.source.arrive_many(25, "t");
    fixture.acknowledges(25).await;
    assert_eq!(fixture.depth(0), 10);
    assert_eq!(
        fixture.metric("dropped_total", 0, Some(("policy", "drop_newest"))),
        15
    );
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), (0..10).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn drop_oldest_holds_its_limit_from_the_first_moment() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .queue(10, OnFull::DropOldest)
        .start();
    for _ in 0..50 {
        fixture.source.arrive("t");
        sleep(Duration::from_millis(1)).await;
        assert!(fixture.depth(0) <= 10, "{}", fixture.depth(0));
    }
    fixture.acknowledges(50).await;
    assert_eq!(fixture.depth(0), 10);
    assert_eq!(
        fixture.metric("dropped_total", 0, Some(("policy", "drop_oldest"))),
        40
    );
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), (40..50).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn while_the_store_fails_messages_wait_in_order_and_are_not_acknowledged() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(5, "t");
    fixture.acknowledges(5).await;
    fixture.store.fail(true);
    fixture.source.arrive_many(200, "t");
    wait_until("it was tried", || {
        fixture.metric("store_failures_total", 0, None) >= 5
    })
    .await;
    assert_eq!(fixture.source.acknowledged().len(), 5);
    assert_eq!(fixture.depth(0), 5);
    fixture.store.fail(false);
    fixture.acknowledges(205).await;
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), (0..205).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i20_a_dead_letter_waits_in_memory_until_it_can_be_written() {
    use bridge_runtime_fixture::SinkReply;
    for queued in [false, true] {
        let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
        fixture
            .sink()
            .policy(|message| match message.topic.as_str() {
                "bad" => SinkReply::Refuse(0x99),
                _ => SinkReply::Accept,
            });
        if queued {
            fixture.source.arrive("bad");
            fixture.source.arrive("good");
            fixture.acknowledges(2).await;
            fixture.store.fail(true);
            fixture.sink().connect();
        } else {
            fixture.go_live().await;
            fixture.store.fail(true);
            fixture.source.arrive("bad");
            fixture.source.arrive("good");
        }
        wait_until("good passes", || fixture.sink().accepted() == [1]).await;
        wait_until("it was tried", || {
            fixture.metric("store_failures_total", 0, None) >= 3
        })
        .await;
        assert_eq!(fixture.binding(0).usage.dead_letters.entries, 0);
        wait_until("it alone is held", || fixture.binding(0).open == 1).await;
        if !queued {
            assert_eq!(fixture.source.acknowledged(), [1]);
        }
        fixture.store.fail(false);
        wait_until("kept", || {
            fixture.binding(0).usage.dead_letters.entries == 1
        })
        .await;
        fixture.acknowledges(2).await;
        wait_until("quiet", || fixture.binding(0).open == 0).await;
        fixture.ledger_balances(0).await;
    }
}

fn at_most_once(message: &mut Message) {
    message.qos = QoS::AtMostOnce;
}

#[tokio::test(start_paused = true)]
async fn qos_0_is_dropped_and_counted_during_an_outage_unless_it_is_retained() {
    for mode in [DeliveryMode::StoreAndForward, DeliveryMode::Outbox] {
        let fixture = Setup::new(mode)
            .adjust(|spec| spec.queue.qos0 = Qos0Policy::Drop)
            .start();
        for _ in 0..50 {
            fixture.source.arrive_with("relay", at_most_once);
        }
        let reading = fixture.source.arrive("reading");
        let state = fixture.source.arrive_with("state", |message| {
            (message.qos, message.retain) = (QoS::AtMostOnce, true);
        });
        fixture.acknowledges(52).await;
        assert_eq!(fixture.depth(0), 2);
        fixture.sink().connect();
        wait_until("the queue", || fixture.sink().accepted().len() == 2).await;
        let live = fixture.source.arrive_with("relay", at_most_once);
        wait_until("all", || fixture.sink().accepted().len() == 3).await;
        assert_eq!(fixture.sink().accepted(), [reading, state, live]);
        let policy = Some(("policy", "drop_qos0"));
        assert_eq!(fixture.metric("dropped_total", 0, policy), 50);
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn qos_0_that_is_already_queued_does_not_outlast_an_outage() {
    let clock = Arc::new(ManualClock::new(TokioClock::START));
    let setup = || Setup::new(DeliveryMode::StoreAndForward).clock(&clock);
    let first = setup().start();
    first.source.arrive_with("relay", at_most_once);
    let reading = first.source.arrive("reading");
    first.acknowledges(2).await;
    let (_, data, _) = first.stop().await;

    clock.advance(Duration::from_secs(1));
    let second = setup()
        .adjust(|spec| spec.queue.qos0 = Qos0Policy::Drop)
        .data(data)
        .start();
    second.go_live().await;
    assert_eq!(second.sink().accepted(), [reading]);
    let policy = Some(("policy", "drop_qos0"));
    assert_eq!(second.metric("dropped_total", 0, policy), 1);
    second.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_refused_message_at_the_head_does_not_keep_the_oldest_from_being_dropped() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(|spec| {
            spec.queue.max_entries = 10;
            spec.queue.on_full = OnFull::DropOldest;
            spec.dead_letters.max_entries = 1;
            spec.dead_letters.on_full = OnDeadLettersFull::Hold;
        })
        .start();
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    fixture.source.arrive_many(2, "bad");
    fixture.acknowledges(2).await;
    fixture.sink().connect();
    fixture.waits(0, (1, 0, 1)).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.source.arrive_many(40, "t");
    fixture.acknowledges(42).await;
    assert_eq!(fixture.waiting(0), (10, 0, 1));
    let policy = Some(("policy", "drop_oldest"));
    assert_eq!(fixture.metric("dropped_total", 0, policy), 31);
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().connect();
    wait_until("the newest", || fixture.sink().accepted().len() == 9).await;
    assert_eq!(fixture.sink().accepted(), (33..42).collect::<Vec<_>>());
}
