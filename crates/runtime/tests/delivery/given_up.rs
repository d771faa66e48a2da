//! Dead letters, their bounds, and the counting of attempts.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{DeliveryStore, Reason, ReasonCode, StoredEntry, View};
use bridge_runtime::{DeliveryMode, OnDeadLettersFull};
use bridge_runtime_fixture::{Fixture, NOT_WAITED, Setup, SinkReply, queue_key, wait_until};

fn refuse_bad(fixture: &Fixture) {
    fixture
        .sink()
        .policy(|message| match message.topic.as_str() {
            "bad" => SinkReply::Refuse(0x99),
            _ => SinkReply::Accept,
        });
}

#[tokio::test(start_paused = true)]
async fn a_dead_letter_has_the_whole_message_and_all_that_is_known_of_its_refusal() {
    for queued in [false, true] {
        let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
        refuse_bad(&fixture);
        if !queued {
            fixture.go_live().await;
        }
        fixture.source.arrive_with("bad", |message| {
            message.retain = true;
            message.properties.content_type = Some("text/plain".into());
        });
        fixture.acknowledges(1).await;
        fixture.sink().connect();
        fixture.waits(0, (0, 0, 1)).await;
        let dead = fixture.view(0, View::DeadLetters).await;
        let stored = dead[0].message.as_ref().unwrap();
        assert_eq!(stored.session.as_str(), "source");
        assert_eq!(
            (&*stored.message.payload, stored.message.retain),
            (&b"0"[..], true)
        );
        let content = stored.message.properties.content_type.as_deref();
        assert_eq!(content, Some("text/plain"));
        let info = dead[0].dead_letter.as_ref().unwrap();
        assert_eq!(info.reason, Reason::Broker(ReasonCode::new(0x99)));
        assert_eq!(info.reason_string.as_deref(), Some("because"));
        assert_eq!((info.attempts, info.first_refusal), (1, info.last_refusal));
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i13_full_dead_letters_keep_the_first_and_count_the_others() {
    for queued in [false, true] {
        let fixture = Setup::new(DeliveryMode::StoreAndForward)
            .adjust(|spec| spec.dead_letters.max_entries = 3)
            .start();
        refuse_bad(&fixture);
        if !queued {
            fixture.go_live().await;
        }
        for _ in 0..10 {
            fixture.source.arrive("bad");
            fixture.source.arrive("good");
        }
        fixture.acknowledges(20).await;
        fixture.sink().connect();
        fixture.waits(0, (0, 0, 3)).await;
        fixture.is_in(0, "live").await;
        fixture.ledger_balances(0).await;
        let policy = Some(("policy", "discard_newest"));
        assert_eq!(fixture.metric("dead_letter_overflow_total", 0, policy), 7);
        let policy = Some(("policy", "dead_letters_full"));
        assert_eq!(fixture.metric("dropped_total", 0, policy), 7);
        let dead = fixture.view(0, View::DeadLetters).await;
        let kept: Vec<&[u8]> = dead
            .iter()
            .map(|entry| &*entry.message.as_ref().unwrap().message.payload)
            .collect();
        assert_eq!(kept, [b"0", b"2", b"4"]);
        assert_eq!(fixture.sink().accepted().len(), 10);
    }
}

#[tokio::test(start_paused = true)]
async fn i13_with_policy_hold_dead_letters_wait_until_there_is_room() {
    for queued in [false, true] {
        let fixture = Setup::new(DeliveryMode::StoreAndForward)
            .adjust(|spec| {
                spec.dead_letters.max_entries = 2;
                spec.dead_letters.on_full = OnDeadLettersFull::Hold;
            })
            .stopped_clock()
            .start();
        refuse_bad(&fixture);
        if queued {
            fixture.source.arrive_many(4, "bad");
            fixture.acknowledges(4).await;
            fixture.sink().connect();
        } else {
            fixture.go_live().await;
            fixture.source.arrive_many(4, "bad");
            fixture.acknowledges(2).await;
        }
        wait_until("held", || fixture.metric("dead_letters_held", 0, None) == 2).await;
        fixture.source.arrive("good");
        wait_until("others go on", || fixture.sink().accepted() == [4]).await;
        assert_eq!(fixture.waiting(0).2, 2);
        if !queued {
            wait_until("held is not settled", || {
                fixture.source.acknowledged() == [0, 1, 4]
            })
            .await;
        }
        // The operator makes room, and an event wakes the binding.
        for entry in fixture.view(0, View::DeadLetters).await {
            let binding = queue_key("b0");
            let seq = entry.seq;
            let delete = bridge_core::Move::Delete { binding, seq };
            fixture.store.apply(delete).await.unwrap();
        }
        fixture.source.arrive("good");
        fixture.waits(0, (0, 0, 2)).await;
        fixture.acknowledges(6).await;
        wait_until("none is held", || {
            fixture.metric("dead_letters_held", 0, None) == 0
        })
        .await;
        assert_eq!(fixture.metric("dropped_total", 0, None), 0);
        let (_, _, unsettled) = fixture.stop().await;
        assert_eq!(unsettled, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_stop_does_not_wait_for_room_among_the_dead_letters() {
    for queued in [false, true] {
        let fixture = Setup::new(DeliveryMode::StoreAndForward)
            .adjust(|spec| {
                spec.dead_letters.max_entries = 1;
                spec.dead_letters.on_full = OnDeadLettersFull::Hold;
            })
            .stopped_clock()
            .start();
        refuse_bad(&fixture);
        if !queued {
            fixture.go_live().await;
        }
        fixture.source.arrive_many(2, "bad");
        fixture.acknowledges(1).await;
        fixture.sink().connect();
        wait_until("held", || fixture.metric("dead_letters_held", 0, None) == 1).await;
        let begun = tokio::time::Instant::now();
        let (source, _, _) = fixture.stop().await;
        assert!(begun.elapsed() < NOT_WAITED);
        let expected: &[u64] = if queued { &[0, 1] } else { &[0] };
        assert_eq!(source.acknowledged(), expected);
    }
}

/// Only a destination that answers each request by itself fails without a verdict.
fn by_topic(spec: &mut bridge_runtime::BindingSpec) {
    spec.envelope.order_by = Some(bridge_core::OrderBy::Topic);
}

/// Fails on all messages of the topic `hard` while the switch is on.
fn fail_hard(fixture: &Fixture) -> Arc<AtomicBool> {
    let failing = Arc::new(AtomicBool::new(true));
    let asked = failing.clone();
    fixture.sink().policy(move |message| {
        if message.topic.as_str() == "hard" && asked.load(Ordering::SeqCst) {
            SinkReply::Fail
        } else {
            SinkReply::Accept
        }
    });
    failing
}

#[tokio::test(start_paused = true)]
async fn i19_a_message_that_fails_without_a_verdict_is_given_up_on_after_max_attempts() {
    for mode in [DeliveryMode::StoreAndForward, DeliveryMode::Outbox] {
        let fixture = Setup::new(mode)
            .adjust(|spec| {
                by_topic(spec);
                spec.deferral.window = Duration::ZERO;
            })
            .start();
        fail_hard(&fixture);
        fixture.source.arrive("easy");
        fixture.source.arrive("hard");
        fixture.source.arrive("easy");
        fixture.acknowledges(3).await;
        fixture.sink().connect();
        wait_until("given up", || fixture.waiting(0).2 == 1).await;
        wait_until("the others", || fixture.sink().accepted() == [0, 2]).await;
        let offers = fixture.sink().offers();
        assert_eq!(offers.iter().filter(|n| **n == 1).count(), 5, "{mode:?}");
        let dead = fixture.view(0, View::DeadLetters).await;
        let info = dead[0].dead_letter.as_ref().unwrap();
        assert_eq!((info.reason, info.attempts), (Reason::RetriesExhausted, 5));
        let detail = info.reason_string.as_deref();
        assert_eq!(detail, Some("destination_failed: 503"));
        assert!(info.first_refusal < info.last_refusal);
        wait_until("no count outlives its message", || {
            fixture.metric("counted_attempts", 0, None) == 0
        })
        .await;
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i19_after_a_temporary_failure_messages_arrive_in_order_and_the_count_is_reset() {
    let fixture = Setup::new(DeliveryMode::Outbox)
        .adjust(|spec| {
            by_topic(spec);
            spec.max_attempts = u32::MAX.try_into().unwrap();
        })
        .start();
    let failing = fail_hard(&fixture);
    fixture.sink().connect();
    for topic in ["easy", "hard", "easy"] {
        fixture.source.arrive(topic);
    }
    wait_until("tried again and again", || fixture.sink().offered() > 12).await;
    wait_until("counted", || {
        fixture.metric("counted_attempts", 0, None) == 1
    })
    .await;
    failing.store(false, Ordering::SeqCst);
    wait_until("all", || fixture.depth(0) == 0).await;
    let mut seen = std::collections::HashSet::new();
    let mut firsts = fixture.sink().accepted();
    firsts.retain(|n| seen.insert(*n));
    assert_eq!(firsts.iter().filter(|n| **n != 2).count(), 2);
    assert_eq!(fixture.waiting(0), (0, 0, 0));
    wait_until("forgotten", || {
        fixture.metric("counted_attempts", 0, None) == 0
    })
    .await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i19_a_failure_of_a_deferred_message_is_counted_until_the_message_settles() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(|spec| {
            by_topic(spec);
            spec.deferral.window = Duration::ZERO;
            spec.deferral.retry_interval = Duration::from_millis(5);
        })
        .start();
    fixture.source.arrive("denied");
    fixture.acknowledges(1).await;
    let mut offers = 0;
    fixture.sink().policy(move |_| {
        offers += 1;
        match offers {
            2 => SinkReply::Fail,
            _ => SinkReply::Refuse(0x87),
        }
    });
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 1)).await;
    let dead = fixture.view(0, View::DeadLetters).await;
    let info = dead[0].dead_letter.as_ref().unwrap();
    let denied = Reason::Broker(ReasonCode::new(0x87));
    assert_eq!((info.reason, info.attempts), (denied, 3));
    assert_eq!(fixture.sink().offered(), 3);
    wait_until("no count outlives its message", || {
        fixture.metric("counted_attempts", 0, None) == 0
    })
    .await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i20_retries_that_are_exhausted_while_the_store_fails_leave_one_dead_letter() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(|spec| {
            by_topic(spec);
            spec.deferral.window = Duration::ZERO;
        })
        .start();
    fail_hard(&fixture);
    fixture.source.arrive("hard");
    fixture.acknowledges(1).await;
    fixture.store.fail(true);
    fixture.sink().connect();
    wait_until("it cannot be kept", || {
        fixture.metric("store_failures_total", 0, None) >= 10
    })
    .await;
    assert_eq!(
        fixture.sink().offered(),
        5,
        "it is held, and not offered again"
    );
    assert_eq!(fixture.waiting(0), (1, 0, 0));
    fixture.store.fail(false);
    fixture.waits(0, (0, 0, 1)).await;
    assert_eq!(fixture.metric("counted_attempts", 0, None), 0);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i19_a_subscription_is_marked_as_owned_before_its_first_message() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    let is_marked = || !fixture.source.owned.lock().unwrap().is_empty();
    bridge_testkit::wait_until("the mark", std::time::Duration::from_secs(30), is_marked).await;
    assert_eq!(*fixture.source.owned.lock().unwrap(), ["#"]);
}

/// The worker receives the answers of the store and of the destination at the same time. Which one it
/// handles first is random, so the test has several rounds.
#[tokio::test(start_paused = true)]
async fn i20_after_the_store_recovers_a_new_dead_letter_does_not_overtake_a_waiting_one() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.go_live().await;
    let dead = async || {
        let dead = fixture.view(0, View::DeadLetters).await.into_iter();
        let payload = |entry: StoredEntry| entry.message.unwrap().message.payload.clone();
        dead.map(payload).collect::<Vec<_>>()
    };
    for round in 1..=30 {
        fixture.sink().policy(|_| SinkReply::Refuse(0x99));
        fixture.store.fail(true);
        fixture.source.arrive_many(3, "bad");
        wait_until("three are held", || {
            fixture.metric("dead_letters_held", 0, None) == 3
        })
        .await;
        fixture.sink().policy(|_| SinkReply::Hold);
        fixture.source.arrive("bad");
        wait_until("one is under way", || fixture.sink().held() == 1).await;
        let answer = fixture.store.hold_next();
        fixture.store.fail(false);
        let before = 4 * (round - 1);
        let timeout = Duration::from_secs(30);
        bridge_testkit::wait_for("the first is stored", timeout, async || {
            (dead().await.len() > before).then_some(())
        })
        .await;
        drop(answer);
        fixture.sink().refuse_held(0x99);
        fixture.acknowledges(4 * round).await;
        let expected: Vec<_> = (0..4 * round).map(|n| n.to_string()).collect();
        assert_eq!(dead().await, expected, "round {round}");
    }
    fixture.ledger_balances(0).await;
}
