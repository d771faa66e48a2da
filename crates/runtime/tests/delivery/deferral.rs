//! Deferred messages, as seen from outside the runtime.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::{Clock, ManualClock, Reason, ReasonCode, Timestamp, View};
use bridge_runtime::{ConditionType, DeliveryMode};
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, wait_until};
use bridge_testkit::TokioClock;
use tokio::time::sleep;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

fn clock() -> Arc<ManualClock> {
    Arc::new(ManualClock::new(Timestamp::from_millis(1_764_486_000_000)))
}

/// Refuses all topics that begin with `denied` while the switch is on.
fn deny(fixture: &Fixture) -> Arc<AtomicBool> {
    let denied = Arc::new(AtomicBool::new(true));
    let asked = denied.clone();
    fixture.sink().policy(move |message| {
        if message.topic.as_str().starts_with("denied") && asked.load(Ordering::SeqCst) {
            SinkReply::Refuse(0x87)
        } else {
            SinkReply::Accept
        }
    });
    denied
}

#[tokio::test(start_paused = true)]
async fn i02_behind_a_refused_head_8404_messages_arrive_in_the_same_pass() {
    for (code, deferred, dead) in [(0x87, 1, 0), (0x90, 0, 1)] {
        let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
        fixture.source.arrive("head");
        fixture.source.arrive_many(8_404, "audit");
        fixture.acknowledges(8_405).await;
        fixture
            .sink()
            .policy(move |message| match message.topic.as_str() {
                "head" => SinkReply::Refuse(code),
                _ => SinkReply::Accept,
            });
        fixture.go_live().await;
        assert_eq!(fixture.sink().accepted(), (1..8_405).collect::<Vec<_>>());
        assert_eq!(fixture.sink().offered(), 8_405, "in one pass");
        assert_eq!(fixture.sink().connections(), 1);
        fixture.waits(0, (0, deferred, dead)).await;
        assert!(!fixture.binding(0).blocked);
        assert_eq!(fixture.metric("queue_deferred_total", 0, None), deferred);
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i10_all_283_deferred_messages_arrive_when_the_acl_allows_them_four_minutes_later() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    let denied = deny(&fixture);
    for n in 0..2_830 {
        fixture
            .source
            .arrive(if n % 10 == 0 { "denied/new" } else { "old" });
    }
    fixture.acknowledges(2_830).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 283, 0)).await;
    let before = fixture.sink().offered();
    sleep(MINUTE * 4 + SECOND).await;
    // In four minutes there are two attempts, each with one message of the topic.
    assert_eq!(fixture.sink().offered() - before, 2);
    denied.store(false, Ordering::SeqCst);
    sleep(MINUTE * 2).await;
    fixture.waits(0, (0, 0, 0)).await;
    let accepted = fixture.sink().accepted();
    let recovered: Vec<u64> = accepted
        .into_iter()
        .filter(|n| n % 10 == 0 && *n < 2_830)
        .collect();
    assert_eq!(recovered, (0..283).map(|n| n * 10).collect::<Vec<_>>());
    let metric = |name| fixture.metric(name, 0, None);
    assert_eq!(metric("queue_deferred_total"), 283);
    assert_eq!(metric("queue_deferred_recovered_total"), 283);
    assert_eq!(metric("queue_dead_lettered_total"), 0);
    assert_eq!(fixture.sink().connections(), 1, "no reconnect was needed");
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i10_queued_messages_wait_behind_a_deferred_topic_but_live_ones_do_not() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .stopped_clock()
        .start();
    let denied = deny(&fixture);
    fixture.source.arrive("denied");
    fixture.source.arrive_many(100, "open");
    fixture.source.arrive("denied");
    fixture.acknowledges(102).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 2, 0)).await;
    for _ in 0..3 {
        fixture.source.arrive("denied");
        fixture.source.arrive("open");
    }
    fixture.acknowledges(108).await;
    fixture.waits(0, (0, 2, 3)).await;
    assert_eq!(fixture.binding(0).state, "live", "the others stay live");
    denied.store(false, Ordering::SeqCst);
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.source.arrive("denied");
    fixture.acknowledges(109).await;
    fixture.sink().connect();
    wait_until("all", || fixture.sink().accepted().len() == 106).await;
    let accepted = fixture.sink().accepted();
    let of_topic: Vec<u64> = accepted
        .into_iter()
        .filter(|n| [0, 101, 102, 104, 106, 108].contains(n))
        .collect();
    assert_eq!(of_topic, [0, 101, 108]);
    fixture.is_in(0, "live").await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_a_live_value_that_is_accepted_before_older_deferred_ones_stays_the_retained_one() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .stopped_clock()
        .start();
    let denied = deny(&fixture);
    let state = || {
        fixture
            .source
            .arrive_with("denied", |message| message.retain = true)
    };
    state();
    fixture.acknowledges(1).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 1, 0)).await;
    denied.store(false, Ordering::SeqCst);
    state();
    fixture.acknowledges(2).await;
    assert_eq!(fixture.sink().accepted(), [1]);
    // The order is also known after a restart.
    let (_, data, _) = fixture.stop().await;
    let fixture = Setup::new(DeliveryMode::StoreAndForward).data(data).start();
    fixture.sink().connect();
    wait_until("the older one", || fixture.sink().accepted() == [0]).await;
    assert!(!fixture.sink().messages()[0].retain);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_deferred_messages_go_before_the_queue_on_a_new_connection() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    let denied = deny(&fixture);
    fixture.source.arrive_many(10, "denied/a");
    fixture.acknowledges(10).await;
    fixture.go_live().await;
    wait_until("deferred", || fixture.waiting(0).1 == 10).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.source.arrive_many(10, "open");
    fixture.acknowledges(20).await;
    denied.store(false, Ordering::SeqCst);
    fixture.sink().connect();
    wait_until("all", || fixture.sink().accepted().len() == 20).await;
    assert_eq!(fixture.sink().accepted(), (0..20).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i32_the_condition_of_deferred_messages_has_its_cause_also_after_a_restart() {
    let clock = clock();
    let setup = || Setup::new(DeliveryMode::StoreAndForward).clock(&clock);
    let fixture = setup().start();
    deny(&fixture);
    fixture.source.arrive("denied");
    fixture.acknowledges(1).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 1, 0)).await;
    wait_until("quiet", || fixture.binding(0).open == 0).await;
    let (_, data, _) = fixture.stop().await;

    let fixture = setup().data(data).start();
    deny(&fixture);
    fixture.sink().connect();
    wait_until("the cause has the text of the broker", || {
        let conditions = fixture.runtime.overview().check().conditions;
        let mut deferred = conditions.iter();
        deferred.any(|it| {
            it.kind == ConditionType::MessagesDeferred && it.to_string().contains("because")
        })
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn i10_the_window_survives_a_restart_and_an_outage_gives_up_nothing() {
    let clock = clock();
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .clock(&clock)
        .start();
    deny(&fixture);
    fixture.source.arrive("denied");
    fixture.source.arrive("denied");
    fixture.acknowledges(2).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 2, 0)).await;
    wait_until("quiet", || fixture.binding(0).open == 0).await;
    let first = fixture.view(0, View::Deferred).await[0]
        .deferred
        .clone()
        .unwrap();
    let (_, data, _) = fixture.stop().await;

    // The destination is away for longer than the window, in this process and before it.
    clock.advance(MINUTE * 10);
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .clock(&clock)
        .data(data)
        .start();
    deny(&fixture);
    clock.advance(MINUTE * 60);
    fixture.source.arrive("other");
    fixture.acknowledges(1).await;
    assert_eq!(fixture.waiting(0), (1, 2, 0));
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 2)).await;
    let dead = fixture.view(0, View::DeadLetters).await;
    let info = dead[0].dead_letter.clone().unwrap();
    assert_eq!(info.reason, Reason::Broker(ReasonCode::NOT_AUTHORIZED));
    assert_eq!(info.reason_string.as_deref(), Some("because"));
    assert_eq!(info.first_refusal, first.first_refusal);
    assert_eq!(
        info.last_refusal.since(info.first_refusal),
        MINUTE * 70,
        "the refusal that decided"
    );
    assert_eq!(info.attempts, first.attempts + 1);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i10_the_retry_window_continues_after_a_restart() {
    let clock = Arc::new(TokioClock::new());
    let fixture = Setup::new(DeliveryMode::Outbox).clock(&clock).start();
    deny(&fixture);
    fixture.source.arrive("denied");
    fixture.acknowledges(1).await;
    fixture.sink().connect();
    fixture.waits(0, (0, 1, 0)).await;
    wait_until("quiet", || fixture.binding(0).open == 0).await;
    let (_, data, _) = fixture.stop().await;

    sleep(MINUTE * 10).await;
    let fixture = Setup::new(DeliveryMode::Outbox)
        .clock(&clock)
        .data(data)
        .start();
    deny(&fixture);
    fixture.sink().connect();
    wait_until("offered again", || fixture.sink().offered() == 1).await;
    wait_until("quiet", || fixture.binding(0).open == 0).await;
    assert_eq!(fixture.waiting(0), (0, 1, 0), "ten minutes are within it");
    // The attempts after 12 and 14 minutes are still within the retry window. The attempt after 16
    // minutes is not.
    sleep(MINUTE * 5 + SECOND * 59).await;
    assert_eq!(fixture.waiting(0), (0, 1, 0));
    sleep(SECOND * 2).await;
    assert_eq!(fixture.waiting(0), (0, 0, 1));
    assert_eq!(fixture.sink().offers(), [0; 4]);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_after_a_recovery_the_retained_message_is_the_newest_payload() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    // The access rules change during the window, so newer messages are accepted first.
    let mut refusals = 3;
    fixture.sink().policy(move |_| {
        if refusals > 0 {
            refusals -= 1;
            return SinkReply::Refuse(0x87);
        }
        SinkReply::Accept
    });
    for _ in 0..6 {
        fixture
            .source
            .arrive_with("state", |message| message.retain = true);
    }
    fixture.acknowledges(6).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 3, 0)).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.sink().connect();
    wait_until("recovered", || fixture.sink().accepted().len() == 6).await;
    assert_eq!(fixture.sink().accepted(), [3, 4, 5, 0, 1, 2]);
    let retained = fixture.sink().messages();
    let last = retained.iter().rev().find(|message| message.retain);
    assert_eq!(&*last.unwrap().payload, b"5");
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i13_a_message_that_cannot_be_deferred_for_lack_of_room_is_a_counted_dead_letter() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .stopped_clock()
        .adjust(|spec| spec.deferral.max_entries = 3)
        .start();
    deny(&fixture);
    fixture.source.arrive_many(5, "denied");
    fixture.source.arrive("open");
    fixture.acknowledges(6).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 3, 2)).await;
    fixture.source.arrive("denied");
    fixture.acknowledges(7).await;
    assert_eq!(fixture.waiting(0), (0, 3, 3));
    assert_eq!(fixture.metric("queue_deferred_overflow_total", 0, None), 2);
    assert_eq!(fixture.sink().accepted(), [5]);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i20_a_deferral_that_cannot_be_stored_is_retried_and_no_message_overtakes_it() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    let denied = deny(&fixture);
    fixture.source.arrive_many(3, "denied");
    fixture.source.arrive("open");
    fixture.acknowledges(4).await;
    fixture.store.fail(true);
    fixture.sink().connect();
    wait_until("open passes", || fixture.sink().accepted() == [3]).await;
    wait_until("it was tried", || {
        fixture.metric("store_failures_total", 0, None) >= 5
    })
    .await;
    assert_eq!(fixture.waiting(0), (3, 0, 0));
    denied.store(false, Ordering::SeqCst);
    fixture.source.arrive("denied");
    fixture.acknowledges(5).await;
    assert_eq!(
        fixture.sink().accepted(),
        [3, 4],
        "a live message does not wait"
    );
    fixture.store.fail(false);
    fixture.waits(0, (0, 3, 0)).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.sink().connect();
    wait_until("all", || fixture.sink().accepted() == [3, 4, 0, 1, 2]).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i03_each_reason_code_in_a_full_window_affects_only_its_own_message() {
    let code = Arc::new(AtomicU8::new(0));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(|spec| spec.max_in_flight = 100.try_into().unwrap())
        .start();
    let asked = code.clone();
    let mut refused_for_now = 0;
    fixture.sink().policy(move |message| {
        let code = asked.load(Ordering::SeqCst);
        if message.topic.as_str() != "odd" {
            return SinkReply::Accept;
        }
        if matches!(code, 0x91 | 0x97) {
            refused_for_now += 1;
            if refused_for_now % 3 == 0 {
                return SinkReply::Accept;
            }
        }
        SinkReply::Refuse(code)
    });
    let mut expected = Vec::new();
    let (mut deferred, mut dead) = (0, 0);
    for byte in 0..=u8::MAX {
        code.store(byte, Ordering::SeqCst);
        fixture.sink().cut();
        fixture.is_in(0, "link_down").await;
        for n in 0..100 {
            let topic = if n == 50 { "odd" } else { "even" };
            let number = fixture.source.arrive(topic);
            match byte {
                0x80.. if byte != 0x91 && byte != 0x97 && n == 50 => {}
                _ => expected.push(number),
            }
        }
        // The store counts a message before the binding knows that it is stored.
        wait_until("queued", || {
            fixture.depth(0) == 100 && fixture.binding(0).open == 0
        })
        .await;
        fixture.sink().connect();
        fixture.is_in(0, "live").await;
        match byte {
            0x87 => deferred += 1,
            0x91 | 0x97 => {}
            0x80.. => dead += 1,
            _ => {}
        }
        if byte == 0x87 {
            wait_until("deferred", || fixture.waiting(0).1 == deferred).await;
            // The next round retries this message on a new connection. It is then refused with
            // 0x88, and becomes a dead letter.
            deferred -= 1;
        }
        if byte == 0x88 {
            dead += 1;
        }
        fixture.waits(0, (0, u64::from(byte == 0x87), dead)).await;
    }
    let accepted = fixture.sink().accepted();
    let mut firsts = std::collections::HashSet::new();
    let accepted: Vec<u64> = accepted.into_iter().filter(|n| firsts.insert(*n)).collect();
    assert_eq!(accepted.len(), expected.len());
    assert_eq!(deferred, 0);
    let in_order = |numbers: &[u64]| numbers.is_sorted();
    let of = |odd: bool| -> Vec<u64> {
        let wanted = |n: &u64| (n % 100 == 50) == odd;
        accepted.iter().copied().filter(wanted).collect()
    };
    assert!(in_order(&of(true)) && in_order(&of(false)));
    assert_eq!(
        fixture.sink().connections(),
        256,
        "one connection for each code"
    );
    fixture.ledger_balances(0).await;
}

/// Counts how often the clock is read.
#[derive(Debug)]
struct LookedAt {
    clock: ManualClock,
    looks: AtomicU64,
}

impl Clock for LookedAt {
    fn wall(&self) -> Timestamp {
        self.clock.wall()
    }
    fn monotonic(&self) -> Duration {
        self.looks.fetch_add(1, Ordering::SeqCst);
        self.clock.monotonic()
    }
}

#[tokio::test(start_paused = true)]
async fn a_sweep_that_is_due_waits_for_room_in_the_window_and_does_not_spin() {
    let clock = Arc::new(LookedAt {
        clock: ManualClock::new(Timestamp::from_millis(1_764_486_000_000)),
        looks: AtomicU64::new(0),
    });
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .clock(&clock)
        .start();
    deny(&fixture);
    fixture.source.arrive("denied");
    fixture.acknowledges(1).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 1, 0)).await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive_many(50, "t");
    wait_until("the window is full", || fixture.sink().held() == 50).await;
    clock.clock.advance(MINUTE * 2);
    fixture.source.arrive("t");
    fixture.acknowledges(52).await;
    let before = clock.looks.load(Ordering::SeqCst);
    // Nothing should happen, so the test can only wait for a while.
    sleep(Duration::from_millis(100)).await;
    let looks = clock.looks.load(Ordering::SeqCst) - before;
    assert!(looks < 100, "{looks} looks at the clock");
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().release();
    fixture.waits(0, (0, 0, 0)).await;
    fixture.ledger_balances(0).await;
}
