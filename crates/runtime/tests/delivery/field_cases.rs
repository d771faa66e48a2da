//! Failures that users have reported, each reproduced as it happened.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{Clock, ClockJumps, ManualClock, Timestamp};
use bridge_runtime::{
    DeadLetterFilter, DeliveryMode, EntryOutcome, OnDeadLettersFull, OnExpired, OnFull,
    RedriveOptions, RedriveVerdict, Selection,
};

use crate::fixture::{Fixture, Setup, SinkReply, wait_until};

const START: Timestamp = Timestamp::from_millis(1_764_486_000_000);

const fn holding(budget: Duration) -> DeliveryMode {
    DeliveryMode::DirectHold {
        send_retry_budget: budget,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_left_with_a_source_that_would_lose_it() {
    let clock = Arc::new(ManualClock::new(START));
    let fixture = Setup::new(holding(Duration::from_secs(5)))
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
    let fixture = Setup::new(holding(Duration::from_secs(60)))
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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

/// Refuses everything as not authorized while the switch is on.
fn deny(fixture: &Fixture) -> Arc<AtomicBool> {
    let denied = Arc::new(AtomicBool::new(true));
    let asked = denied.clone();
    fixture.sink().policy(move |_| {
        if asked.load(Ordering::SeqCst) {
            SinkReply::Refuse(0x87)
        } else {
            SinkReply::Accept
        }
    });
    denied
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_redrive_has_the_deferred_ones_before_it_offered_at_once() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    let denied = deny(&fixture);
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 1, 0)).await;
    fixture.source.arrive("t");
    fixture.waits(0, (0, 1, 1)).await;
    fixture.acknowledges(2).await;
    let control = fixture.runtime.control();
    let redrive = async || {
        let all = Selection::Matching {
            filter: DeadLetterFilter::default(),
            limit: 1,
        };
        let options = RedriveOptions {
            dry_run: false,
            wait: Some(Duration::from_secs(20)),
        };
        let mut results = control.redrive(all, options).await.unwrap();
        match results.remove(0).outcome {
            EntryOutcome::Moved { verdict, .. } => verdict,
            other => panic!("{other:?}"),
        }
    };
    denied.store(false, Ordering::SeqCst);
    assert_eq!(redrive().await, Some(RedriveVerdict::Delivered));
    assert_eq!(fixture.sink().accepted(), [0, 1]);
    fixture.ledger_balances(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_that_is_never_answered_holds_up_no_other() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive("silent");
    fixture.source.arrive_many(20, "t");
    fixture.acknowledges(21).await;
    // After such an end of the connection, only one message is sent at a time.
    fixture.sink().policy(|_| SinkReply::Cut);
    fixture.sink().connect();
    wait_until("the cut", || fixture.sink().offered() == 1).await;
    fixture.is_in(0, "link_down").await;
    fixture
        .sink()
        .policy(|message| match message.topic.as_str() {
            "silent" => SinkReply::Hold,
            _ => SinkReply::Accept,
        });
    fixture.sink().connect();
    wait_until("the others", || fixture.sink().accepted().len() == 20).await;
    assert_eq!(fixture.sink().held(), 1);
    assert_eq!(fixture.sink().connections(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clock_that_is_corrected_by_hours_expires_nothing() {
    let clock = Arc::new(ManualClock::new(START));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .clock(&clock)
        .start();
    for _ in 0..100 {
        fixture.source.arrive_with("t", |message| {
            message.properties.message_expiry = Some(3_600);
        });
    }
    fixture.acknowledges(100).await;
    clock.advance(Duration::from_secs(5));
    clock.set_wall(START.after(Duration::from_secs(6 * 3_600)));
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted().len(), 100);
    let left = fixture.sink().messages()[0].properties.message_expiry;
    assert_eq!(left, Some(3_595));
}

/// A clock that stands still, and knows these earlier jumps.
#[derive(Debug)]
struct Restarted(Timestamp, ClockJumps);

impl Clock for Restarted {
    fn wall(&self) -> Timestamp {
        self.0
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn jumps(&self) -> ClockJumps {
        self.1.clone()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_after_a_correction_of_the_clock_expires_nothing() {
    let after = |seconds| START.after(Duration::from_secs(seconds));
    let setup = || {
        Setup::new(DeliveryMode::StoreAndForward)
            .adjust(|spec| spec.queue.max_age = Some(Duration::from_secs(3_600)))
    };
    let fixture = setup().clock(&Arc::new(ManualClock::new(START))).start();
    for _ in 0..100 {
        fixture.source.arrive_with("t", |message| {
            message.properties.message_expiry = Some(3_600);
        });
    }
    fixture.acknowledges(100).await;
    let (_, data, _) = fixture.stop().await;

    let mut jumps = ClockJumps::default();
    jumps.record(after(5), after(6 * 3_600 + 5));
    let clock = Arc::new(Restarted(after(6 * 3_600 + 60), jumps));
    let fixture = setup().clock(&clock).data(data).start();
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted().len(), 100);
    let left = fixture.sink().messages()[0].properties.message_expiry;
    assert_eq!(left, Some(3_540), "the time without a bridge counts");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_has_waited_too_long_is_as_good_as_expired() {
    let hour = Duration::from_secs(3_600);
    let clock = Arc::new(ManualClock::new(START));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(move |spec| {
            spec.queue.max_age = Some(hour);
            spec.on_expired = OnExpired::DeadLetter;
        })
        .clock(&clock)
        .start();
    fixture.source.arrive_many(2, "t");
    fixture.acknowledges(2).await;
    clock.advance(hour / 2);
    fixture.source.arrive_many(1, "t");
    fixture.acknowledges(3).await;
    clock.advance(hour * 2 / 3);
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 2)).await;
    assert_eq!(fixture.sink().accepted(), [2]);
    assert_eq!(fixture.sink().messages()[0].properties.message_expiry, None);

    // A redriven message does not expire because of its old age.
    let all = Selection::Matching {
        filter: DeadLetterFilter::default(),
        limit: 10,
    };
    let control = fixture.runtime.control();
    let options = RedriveOptions::default();
    control.redrive(all, options).await.unwrap();
    wait_until("they are sent", || fixture.sink().accepted() == [2, 0, 1]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_has_waited_too_long_gives_its_room_to_what_arrives() {
    for on_full in [OnFull::DropNewest, OnFull::Backpressure, OnFull::DropOldest] {
        let clock = Arc::new(ManualClock::new(START));
        let hour = Duration::from_secs(3_600);
        let setup = Setup::new(DeliveryMode::StoreAndForward).adjust(move |spec| {
            spec.queue.max_entries = 3;
            spec.queue.on_full = on_full;
            spec.queue.max_age = Some(hour);
        });
        let fixture = setup.clock(&clock).start();
        fixture.source.arrive_many(3, "t");
        fixture.acknowledges(3).await;
        clock.advance(hour * 2);
        // The destination is away during the whole test.
        fixture.source.arrive_many(3, "t");
        fixture.acknowledges(6).await;
        fixture.sink().connect();
        fixture.waits(0, (0, 0, 0)).await;
        assert_eq!(fixture.sink().accepted(), [3, 4, 5], "{on_full:?}");
        let expired = fixture.metric("dropped_total", 0, Some(("policy", "expired")));
        assert_eq!(expired, 3, "{on_full:?}");
    }
}
