use std::time::Duration;

use bridge_core::{Reason, ReasonCode, View};
use bridge_runtime::{ConditionType, DeliveryMode};
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, wait_until};

fn numbers(range: std::ops::Range<u64>) -> Vec<u64> {
    range.collect()
}

/// The numbers in the order in which each was accepted for the first time.
fn first_times(accepted: &[u64]) -> Vec<u64> {
    let mut seen = std::collections::HashSet::new();
    accepted
        .iter()
        .copied()
        .filter(|n| seen.insert(*n))
        .collect()
}

#[tokio::test(start_paused = true)]
async fn what_waits_is_durable_acknowledged_and_delivered_in_order() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(3_000, "t");
    fixture.acknowledges(3_000).await;
    assert_eq!(fixture.depth(0), 3_000);
    assert!(fixture.binding(0).blocked);
    fixture.sink().connect();
    fixture.is_in(0, "live").await;
    assert_eq!(fixture.sink().accepted(), numbers(0..3_000));
    fixture.source.arrive_many(10, "t");
    fixture.acknowledges(3_010).await;
    assert_eq!(fixture.sink().accepted(), numbers(0..3_010));
    assert_eq!(fixture.metric("queue_replayed_total", 0, None), 3_000);
    assert!(!fixture.binding(0).blocked);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn what_was_in_flight_when_the_link_broke_comes_again_in_order() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.go_live().await;
    fixture.source.arrive_many(5, "t");
    fixture.acknowledges(5).await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive_many(20, "t");
    wait_until("under way", || fixture.sink().held() == 20).await;
    fixture.sink().cut();
    fixture.source.arrive_many(5, "t");
    fixture.acknowledges(30).await;
    assert_eq!(fixture.depth(0), 25);
    assert_eq!(fixture.metric("publish_unanswered_total", 0, None), 20);
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().connect();
    fixture.is_in(0, "live").await;
    assert_eq!(fixture.sink().accepted(), numbers(0..30));
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i02_a_refused_message_in_the_queue_costs_one_message() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive("bad");
    fixture.source.arrive_many(500, "good");
    fixture.source.arrive("bad");
    fixture.source.arrive_many(500, "good");
    fixture.acknowledges(1_002).await;
    fixture
        .sink()
        .policy(|message| match message.topic.as_str() {
            "bad" => SinkReply::Refuse(0x90),
            _ => SinkReply::Accept,
        });
    fixture.sink().connect();
    fixture.is_in(0, "live").await;
    let mut expected = numbers(1..501);
    expected.extend(502..1_002);
    assert_eq!(fixture.sink().accepted(), expected);
    // No message was offered twice.
    assert_eq!(fixture.sink().offered(), 1_002);
    wait_until("dead letters", || {
        fixture.binding(0).usage.dead_letters.entries == 2
    })
    .await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i03_a_refusal_for_now_keeps_the_head_and_blocks_visibly() {
    for code in [0x91, 0x97] {
        let fixture = Setup::new(DeliveryMode::Outbox).start();
        fixture.source.arrive_many(3, "t");
        fixture.acknowledges(3).await;
        fixture.sink().policy(move |_| SinkReply::Refuse(code));
        fixture.sink().connect();
        wait_until("blocked", || fixture.binding(0).state == "blocked").await;
        wait_until("tried again and again", || fixture.sink().offered() >= 9).await;
        assert_eq!(fixture.depth(0), 3);
        let status = fixture.binding(0);
        assert_eq!(status.usage.dead_letters.entries, 0);
        let cause = fixture
            .blocked()
            .and_then(|blocked| blocked.cause)
            .expect("it is told why");
        let reason = Reason::Broker(ReasonCode::new(code));
        assert!(
            cause.starts_with(&format!("{reason} ({code:#x}), “because”")),
            "{cause}"
        );
        fixture.sink().policy(|_| SinkReply::Accept);
        wait_until("drained", || fixture.depth(0) == 0).await;
        assert_eq!(fixture.sink().accepted(), [0, 1, 2]);
        assert!(!fixture.binding(0).blocked);
        assert_eq!(fixture.blocked(), None);
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i12_a_blocked_queue_and_an_idle_queue_have_different_statuses() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    assert!(!fixture.binding(0).blocked, "idle: nothing is queued");
    assert_eq!(fixture.metric("queue_blocked", 0, None), 0);
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    assert!(
        fixture.binding(0).blocked,
        "one message is queued and cannot be sent"
    );
    assert_eq!(fixture.metric("queue_blocked", 0, None), 1);
    fixture.go_live().await;
    assert!(!fixture.binding(0).blocked);
}

#[tokio::test(start_paused = true)]
async fn i12_a_queue_is_blocked_until_its_head_was_published_after_all() {
    let fixture = Setup::new(DeliveryMode::Outbox).start();
    fixture.source.arrive_many(3, "t");
    fixture.acknowledges(3).await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.sink().connect();
    wait_until("under way", || fixture.sink().held() == 3).await;
    assert_eq!(fixture.binding(0).state, "replaying");
    assert!(fixture.binding(0).blocked, "the latest attempt failed");
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().release();
    wait_until("published", || fixture.depth(0) == 0).await;
    assert!(!fixture.binding(0).blocked);
    // New messages are queued too, and have not been tried before.
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive("t");
    wait_until("under way", || fixture.sink().held() == 1).await;
    assert!(!fixture.binding(0).blocked);
}

#[tokio::test(start_paused = true)]
async fn an_outbox_stores_everything_and_acknowledges_what_is_durable() {
    let fixture = Setup::new(DeliveryMode::Outbox).start();
    fixture.sink().connect();
    fixture.source.arrive_many(1_000, "t");
    fixture.acknowledges(1_000).await;
    wait_until("delivered", || fixture.sink().accepted().len() == 1_000).await;
    assert_eq!(fixture.sink().accepted(), numbers(0..1_000));
    assert_eq!(fixture.store.puts(), 1_000);
    wait_until("drained", || fixture.depth(0) == 0).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_queue_drains_in_order_under_steady_traffic_and_becomes_live() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(2_000, "t");
    fixture.acknowledges(2_000).await;
    // The destination answers once in each round, so the queue needs many rounds.
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.sink().connect();
    let mut rounds = 0;
    while fixture.binding(0).state != "live" {
        fixture.source.arrive_many(5, "t");
        fixture.sink().release();
        rounds += 1;
        assert!(rounds < 20_000, "never live: {:?}", fixture.binding(0));
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    assert!(rounds >= 2_000 / 50, "{rounds}");
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().release();
    fixture.source.arrive_many(100, "t");
    let all = 2_000 + 5 * rounds + 100;
    fixture.acknowledges(all).await;
    assert_eq!(fixture.sink().accepted(), numbers(0..all as u64));
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn what_waits_survives_a_stop_and_goes_on_in_order() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(100, "t");
    fixture.acknowledges(100).await;
    let (_, data, unsettled) = fixture.stop().await;
    assert_eq!(unsettled, 0);
    let fixture = Setup::new(DeliveryMode::StoreAndForward).data(data).start();
    assert_eq!(fixture.depth(0), 100);
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), numbers(0..100));
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_message_that_expires_in_the_queue_goes_by_policy() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture
        .source
        .arrive_with("t", |message| message.properties.message_expiry = Some(1));
    fixture.source.arrive_with("t", |message| {
        message.properties.message_expiry = Some(1_000);
    });
    fixture.acknowledges(2).await;

    tokio::time::sleep(Duration::from_millis(2_100)).await;
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), [1]);
    let left = fixture.sink().messages()[0]
        .properties
        .message_expiry
        .unwrap();
    assert_eq!(left, 998);
    assert_eq!(
        fixture.metric("dropped_total", 0, Some(("policy", "expired"))),
        1
    );
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_link_that_breaks_in_the_middle_of_a_drain_resumes_at_the_head() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(1_000, "t");
    fixture.acknowledges(1_000).await;
    let mut until_cut = 137;
    fixture.sink().policy(move |_| {
        until_cut -= 1;
        if until_cut == 0 {
            until_cut = 137;
            return SinkReply::Cut;
        }
        SinkReply::Accept
    });
    wait_until("drained", || {
        if !bridge_core::Sink::link(fixture.sink()).is_up() {
            fixture.sink().connect();
        }
        fixture.depth(0) == 0
    })
    .await;
    let accepted = fixture.sink().accepted();
    assert!(
        accepted.len() < 1_000 + 8 * 50,
        "more than the windows were sent again"
    );
    assert!(first_times(&accepted) == numbers(0..1_000), "{accepted:?}");
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn messages_that_are_refused_for_now_together_are_one_attempt() {
    let fixture = Setup::new(DeliveryMode::Outbox).start();
    fixture.source.arrive_many(50, "t");
    fixture.acknowledges(50).await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.sink().connect();
    wait_until("under way", || fixture.sink().held() == 50).await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.sink().refuse_held(0x97);
    wait_until("offered again", || fixture.sink().held() == 1).await;
    let cause = fixture.blocked().expect("the first one is held up").cause;
    assert!(
        cause.as_ref().is_some_and(|cause| !cause.contains("times")),
        "{cause:?}"
    );
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().release();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), (0..50).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn i12_a_later_message_that_is_accepted_does_not_hide_why_the_first_one_waits() {
    let fixture = Setup::new(DeliveryMode::Outbox).start();
    fixture.source.arrive("busy");
    fixture.source.arrive_many(2, "t");
    fixture.acknowledges(3).await;
    fixture
        .sink()
        .policy(|message| match message.topic.as_str() {
            "busy" => SinkReply::Refuse(0x97),
            _ => SinkReply::Accept,
        });
    fixture.sink().connect();
    wait_until("the others are through", || fixture.depth(0) == 1).await;
    let status = fixture.binding(0);
    assert!(status.blocked && fixture.blocked().is_some(), "{status:?}");
}

/// A new run with ten queued messages. The disk cannot read those at the `failing` positions.
async fn with_unreadable(failing: std::ops::Range<usize>) -> Fixture {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(10, "t");
    fixture.acknowledges(10).await;
    let (_, data, _) = fixture.stop().await;
    let fixture = Setup::new(DeliveryMode::StoreAndForward).data(data).start();
    let queue = fixture.view(0, View::Queue).await;
    let failing: Vec<_> = queue[failing].iter().map(|entry| entry.seq).collect();
    fixture.store.fail_entries(&failing);
    fixture.sink().connect();
    fixture
}

fn has_condition(fixture: &Fixture, kind: ConditionType) -> bool {
    let conditions = fixture.runtime.overview().status().conditions;
    conditions.iter().any(|one| one.kind == kind)
}

#[tokio::test(start_paused = true)]
async fn i08_no_message_passes_one_that_the_disk_cannot_read_for_a_while() {
    for failing in [3..4, 3..10] {
        let fixture = with_unreadable(failing).await;
        tokio::time::sleep(Duration::from_secs(50)).await;
        assert_eq!(fixture.sink().accepted(), numbers(0..3));
        assert!(has_condition(&fixture, ConditionType::StoreFailing));
        fixture.store.fail_entries(&[]);
        fixture.is_in(0, "live").await;
        assert_eq!(fixture.sink().accepted(), numbers(0..10));
    }
}

#[tokio::test(start_paused = true)]
async fn i11_messages_in_a_bad_block_of_the_disk_hold_the_queue_for_one_minute() {
    for failing in [3..5, 9..10, 0..10] {
        let fixture = with_unreadable(failing.clone()).await;
        tokio::time::sleep(Duration::from_secs(61)).await;
        let readable = (0..10).filter(|n| !failing.contains(n)).map(|n| n as u64);
        assert_eq!(fixture.sink().accepted(), readable.collect::<Vec<_>>());
        assert!(has_condition(&fixture, ConditionType::StoreDamaged));
        assert_eq!(fixture.depth(0), failing.len() as u64, "they stay stored");
    }
}
