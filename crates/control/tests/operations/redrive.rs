//! Operations on dead letters: listing, redriving and deleting.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_control::{
    ControlError, DeadLetterFilter, EntryId, EntryOutcome, MatchCount, RedriveOptions,
    RedriveVerdict, Selection,
};
use bridge_core::{
    BindingKey, ManualClock, QoS, Reason, ReasonCode, Seq, Timestamp, TopicFilter, View,
};
use bridge_runtime::{DeliveryMode, OnDeadLettersFull, OnExpired, OnFull};
use bridge_runtime_fixture::{Setup, SinkReply, name, wait_until};
use bridge_testkit::TokioClock;

use crate::controlled::{Controlled, ShortCalls as _, StartControlled as _};
use crate::job::ended;

const WAIT: RedriveOptions = RedriveOptions {
    dry_run: false,
    wait: Some(Duration::from_secs(20)),
};
const NOW: RedriveOptions = RedriveOptions {
    dry_run: false,
    wait: None,
};

fn all() -> Selection {
    Selection::Matching {
        filter: DeadLetterFilter::default(),
        limit: 10_000,
    }
}

/// A route whose binding `n` refuses everything, with `count` dead letters there. They are refused
/// from the queue, so they keep the numbers of their arrival.
async fn with_dead_letters(setup: Setup, n: usize, count: usize) -> Controlled {
    let fixture = setup.start_controlled();
    fixture.sinks[n].policy(|_| SinkReply::Refuse(0x99));
    fixture.source.arrive_many(count, "t");
    fixture.acknowledges(count).await;
    fixture.go_live().await;
    fixture.waits(n, (0, 0, count as u64)).await;
    fixture
}

fn mended(fixture: &Controlled, n: usize) {
    fixture.sinks[n].policy(|_| SinkReply::Accept);
}

async fn ids(fixture: &Controlled) -> Vec<EntryId> {
    let control = fixture.control();
    let filter = DeadLetterFilter::default();
    let entries = control.list(&filter, 10_000, None).await.unwrap().entries;
    entries.into_iter().map(|entry| entry.entry_id).collect()
}

#[tokio::test(start_paused = true)]
async fn i22_a_redrive_reaches_the_binding_that_refused_and_no_other() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).bindings(3);
    let fixture = with_dead_letters(setup, 1, 3).await;
    mended(&fixture, 1);
    let control = fixture.control();
    let results = control.redrive(all(), WAIT).await.unwrap();
    assert_eq!(results.len(), 3);
    for result in &results {
        let EntryOutcome::Moved { verdict, .. } = &result.outcome else {
            panic!("{result:?}");
        };
        assert_eq!(*verdict, Some(RedriveVerdict::Delivered));
    }
    for n in 0..3 {
        assert_eq!(fixture.sinks[n].accepted(), [0, 1, 2], "binding {n}");
        fixture.ledger_balances(n).await;
    }
    let moved = Some(("outcome", "moved"));
    assert_eq!(fixture.metric("redrive_total", 1, moved), 3);
    assert_eq!(fixture.metric("redrive_total", 0, moved), 0);
}

#[tokio::test(start_paused = true)]
async fn a_binding_that_is_live_and_idle_delivers_a_redrive_at_once_in_every_mode() {
    for mode in [DeliveryMode::StoreAndForward, DeliveryMode::Outbox] {
        let fixture = Setup::new(mode).start_controlled();
        fixture.sink().policy(|_| SinkReply::Refuse(0x99));
        fixture.sink().connect();
        fixture.source.arrive("t");
        fixture.waits(0, (0, 0, 1)).await;
        fixture.acknowledges(1).await;
        fixture.source.arrive("t");
        fixture.waits(0, (0, 0, 2)).await;
        fixture.acknowledges(2).await;
        mended(&fixture, 0);
        let control = fixture.control();
        // This is much shorter than the timer that wakes a worker in any case.
        let options = RedriveOptions {
            wait: Some(Duration::from_secs(20)),
            ..NOW
        };
        for result in control.redrive(all(), options).await.unwrap() {
            let EntryOutcome::Moved { verdict, .. } = &result.outcome else {
                panic!("{result:?}");
            };
            assert_eq!(*verdict, Some(RedriveVerdict::Delivered), "{mode:?}");
        }
        fixture.source.arrive("t");
        fixture.acknowledges(3).await;
        fixture.waits(0, (0, 0, 0)).await;
        assert_eq!(fixture.sink().accepted(), [0, 1, 2]);
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i21_two_redrives_at_once_move_each_entry_once_and_both_say_so() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 1_000).await;
    mended(&fixture, 0);
    let ids = ids(&fixture).await;
    assert_eq!(ids.len(), 1_000);
    let redrive = || {
        let control = fixture.control();
        let ids = Selection::Ids(ids.clone());
        tokio::spawn(async move { control.redrive(ids, WAIT).await.unwrap() })
    };
    let both = [redrive(), redrive()];
    let mut moved = 0;
    let [one, other] = both;
    for (a, b) in one.await.unwrap().into_iter().zip(other.await.unwrap()) {
        assert_eq!(a.id, b.id);
        let (winner, loser) = match (&a.outcome, &b.outcome) {
            (EntryOutcome::Moved { .. }, _) => (a.outcome, b.outcome),
            _ => (b.outcome, a.outcome),
        };
        let EntryOutcome::Moved {
            message_id,
            verdict,
            ..
        } = winner
        else {
            panic!("neither moved it: {winner:?} and {loser:?}");
        };
        assert_eq!(verdict, Some(RedriveVerdict::Delivered));
        assert_eq!(loser, EntryOutcome::AlreadyRedriven { message_id });
        moved += 1;
    }
    assert_eq!(moved, 1_000);
    assert_eq!(fixture.sink().accepted(), (0..1_000).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i21_in_a_concurrent_redrive_and_delete_exactly_one_gets_each_entry() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 500).await;
    mended(&fixture, 0);
    let control = fixture.control();
    let ids = Selection::Ids(ids(&fixture).await);
    let redriving = control.redrive(ids.clone(), NOW);
    let (redriven, deleted) = tokio::join!(redriving, control.delete(ids));
    for (redriven, deleted) in redriven.unwrap().into_iter().zip(deleted.unwrap()) {
        assert_eq!(redriven.id, deleted.id);
        match (redriven.outcome, deleted.outcome) {
            (EntryOutcome::Moved { message_id, .. }, deleted) => {
                assert_eq!(deleted, EntryOutcome::AlreadyRedriven { message_id });
            }
            (redriven, deleted) => {
                assert_eq!(
                    (redriven, deleted),
                    (EntryOutcome::NotFound, EntryOutcome::Deleted)
                );
            }
        }
    }
    fixture.waits(0, (0, 0, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i13_a_redrive_is_not_refused_for_room_that_is_counted_twice() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).queue(20, OnFull::DropOldest);
    let fixture = with_dead_letters(setup, 0, 10).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    let mut ids = ids(&fixture).await;
    let redrive = |ids| {
        let control = fixture.control();
        tokio::spawn(async move { control.redrive(Selection::Ids(ids), NOW).await.unwrap() })
    };
    // Five messages are in the queue, but their room is still reserved.
    fixture.store.answer_moves(false);
    let first = redrive(ids.split_off(5));
    fixture.waits(0, (5, 0, 5)).await;
    let mut second = redrive(ids);
    let early = tokio::time::timeout(Duration::from_millis(100), &mut second);
    assert!(
        early.await.is_err(),
        "it does not wait for the first redrive"
    );
    fixture.store.answer_moves(true);
    for result in [first.await.unwrap(), second.await.unwrap()].concat() {
        assert_eq!(result.outcome.as_str(), "moved");
    }
    assert_eq!(fixture.waiting(0), (10, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_redrive_that_is_refused_again_says_so() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 1).await;
    let control = fixture.control();
    let mut before = ids(&fixture).await.remove(0);
    for redrives in 1..=3 {
        let old = control.get(&before).await.unwrap().unwrap();
        let ids = Selection::Ids(vec![before.clone()]);
        let result = control.redrive(ids, WAIT).await.unwrap().remove(0);
        let EntryOutcome::Moved {
            message_id,
            seq,
            verdict:
                Some(RedriveVerdict::Refused {
                    reason,
                    dead_letter,
                    ..
                }),
            ..
        } = result.outcome
        else {
            panic!("{result:?}");
        };
        assert_eq!(reason, Reason::Broker(ReasonCode::new(0x99)));
        assert_eq!(dead_letter.seq, seq);
        let new = control.get(&dead_letter).await.unwrap().unwrap();
        let cause = new.stored.cause.unwrap();
        assert_eq!(new.stored.id, message_id);
        assert_eq!((cause.id, cause.redrives), (old.stored.id, redrives));
        assert_eq!(control.get(&before).await.unwrap(), None);
        before = dead_letter;
    }
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_verdict_says_deferred_where_the_message_has_a_second_chance() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 2).await;
    fixture.sink().policy(|_| SinkReply::Refuse(0x87));
    let control = fixture.control();
    let results = control.redrive(all(), WAIT).await.unwrap();
    for result in results {
        let EntryOutcome::Moved { verdict, .. } = &result.outcome else {
            panic!("{result:?}");
        };
        assert_eq!(*verdict, Some(RedriveVerdict::Deferred));
    }
    fixture.waits(0, (0, 2, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_verdict_says_queued_while_the_link_is_down() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 1).await;
    mended(&fixture, 0);
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    let control = fixture.control();
    let options = RedriveOptions {
        wait: Some(Duration::from_millis(50)),
        ..NOW
    };
    let result = control.redrive(all(), options).await.unwrap().remove(0);
    let EntryOutcome::Moved { verdict, .. } = &result.outcome else {
        panic!("{result:?}");
    };
    assert_eq!(*verdict, Some(RedriveVerdict::Queued));
    assert_eq!(fixture.waiting(0), (1, 0, 0));
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), [0]);
}

#[tokio::test(start_paused = true)]
async fn i23_a_caller_that_hangs_up_changes_nothing() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 500).await;
    mended(&fixture, 0);
    let control = fixture.control();
    let call = control.redrive(all(), NOW);
    // Polling the call once begins the redrive. Then the call is dropped.
    assert!(tokio::time::timeout(Duration::ZERO, call).await.is_err());
    fixture.waits(0, (0, 0, 0)).await;
    fixture.ledger_balances(0).await;
    assert_eq!(fixture.sink().accepted(), (0..500).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn i22_what_a_removed_binding_left_is_listed_kept_and_can_be_deleted() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).bindings(2);
    let fixture = with_dead_letters(setup, 1, 3).await;
    let (_, data, _) = fixture.stop().await;
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .data(data)
        .start_controlled();
    let control = fixture.control();
    let filter = DeadLetterFilter::default();
    let page = control.list(&filter, 10, None).await.unwrap();
    assert_eq!((page.entries.len(), page.total), (3, MatchCount::Exact(3)));
    assert!(page.entries.iter().all(|entry| !entry.configured));
    for options in [NOW, WAIT] {
        let results = control.redrive(all(), options).await.unwrap();
        let refused = |r: &bridge_control::EntryResult| r.outcome == EntryOutcome::BindingNotFound;
        assert!(results.len() == 3 && results.iter().all(refused));
    }
    let nothing = EntryId {
        binding: BindingKey::new(name("strange"), name("b1")),
        seq: Seq::new(1),
        tag: 1,
    };
    let result = control
        .redrive(Selection::Ids(vec![nothing]), NOW)
        .await
        .unwrap();
    assert_eq!(result[0].outcome, EntryOutcome::NotFound);
    let mut results = control.delete(all()).await.unwrap();
    assert!(results.iter().all(|r| r.outcome == EntryOutcome::Deleted));
    let ids = Selection::Ids(vec![results.remove(0).id]);
    let again = control.delete(ids).await.unwrap();
    assert_eq!(again[0].outcome, EntryOutcome::NotFound);
    assert_eq!(
        control.list(&filter, 10, None).await.unwrap().total,
        MatchCount::Exact(0)
    );
}

#[tokio::test(start_paused = true)]
async fn i13_a_dead_letter_stays_if_its_redrive_finds_the_queue_full() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).queue(4, OnFull::DropOldest);
    let fixture = setup.start_controlled();
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    fixture.go_live().await;
    for count in 1..=5 {
        fixture.source.arrive("t");
        fixture.acknowledges(count).await;
    }
    fixture.waits(0, (0, 0, 5)).await;
    mended(&fixture, 0);
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    let control = fixture.control();
    let dry = RedriveOptions {
        dry_run: true,
        wait: None,
    };
    let words = |results: Vec<bridge_control::EntryResult>| -> Vec<_> {
        results.iter().map(|r| r.outcome.as_str()).collect()
    };
    let would = control.redrive(all(), dry).await.unwrap();
    assert_eq!(words(would), ["would_move"; 5]);
    assert_eq!(fixture.waiting(0), (0, 0, 5));
    let results = control.redrive(all(), NOW).await.unwrap();
    let full = "queue_full";
    assert_eq!(words(results), ["moved", "moved", full, full, full]);
    assert_eq!(fixture.waiting(0), (2, 0, 3));
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 3)).await;
    assert_eq!(
        fixture.sink().accepted(),
        [0, 1],
        "the oldest entry went first"
    );
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_an_expired_dead_letter_is_not_redriven_and_stays() {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(1_764_486_000_000)));
    let setup = Setup::new(DeliveryMode::StoreAndForward).clock(&clock);
    let fixture = setup.start_controlled();
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    fixture
        .source
        .arrive_with("t", |message| message.properties.message_expiry = Some(60));
    fixture.source.arrive("t");
    fixture.acknowledges(2).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 0, 2)).await;
    mended(&fixture, 0);
    clock.advance(Duration::from_secs(60));
    let control = fixture.control();
    let dry = RedriveOptions {
        dry_run: true,
        wait: None,
    };
    for (options, other) in [(dry, "would_move"), (NOW, "moved")] {
        let results = control.redrive(all(), options).await.unwrap();
        let words: Vec<_> = results.iter().map(|r| r.outcome.as_str()).collect();
        assert_eq!(words, ["expired", other]);
        assert!(!results[0].outcome.is_success());
    }
    fixture.waits(0, (0, 0, 1)).await;
    let job = control.start_job(DeadLetterFilter::default());
    let job = ended(&fixture, &job.unwrap()).await;
    assert_eq!((job.matched, job.done), (1, 0));
    assert_eq!(job.failed, [("expired", 1)].into());
    assert_eq!(fixture.waiting(0), (0, 0, 1));
    assert_eq!(fixture.sink().accepted(), [1]);
    fixture.ledger_balances(0).await;
    let deleted = control.delete(all()).await.unwrap();
    assert_eq!(deleted[0].outcome, EntryOutcome::Deleted);
}

#[tokio::test(start_paused = true)]
async fn a_store_that_fails_on_a_redrive_keeps_the_entry() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 2).await;
    mended(&fixture, 0);
    fixture.store.fail(true);
    let control = fixture.control();
    let results = control.redrive(all(), WAIT).await.unwrap();
    assert!(results.iter().all(|r| r.outcome.as_str() == "store_failed"));
    let results = control.delete(all()).await.unwrap();
    assert!(results.iter().all(|r| r.outcome.as_str() == "store_failed"));
    assert_eq!(fixture.waiting(0), (0, 0, 2));
    fixture.store.fail(false);
    let results = control.redrive(all(), WAIT).await.unwrap();
    assert!(results.iter().all(|r| r.outcome.is_success()));
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i24_the_ledger_balances_with_deletes() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 10).await;
    let control = fixture.control();
    let some = Selection::Matching {
        filter: DeadLetterFilter::default(),
        limit: 4,
    };
    control.delete(some).await.unwrap();
    assert_eq!(fixture.metric("dead_letters_deleted_total", 0, None), 4);
    fixture.ledger_balances(0).await;
    let (_, data, _) = fixture.stop().await;
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .data(data)
        .start_controlled();
    assert_eq!(fixture.metric("carried_over", 0, None), 6);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i21_a_redrive_survives_a_restart() {
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = with_dead_letters(setup, 0, 3).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    let control = fixture.control();
    let before = ids(&fixture).await;
    let one = Selection::Ids(vec![before[1].clone()]);
    control.redrive(one.clone(), NOW).await.unwrap();
    let (_, data, _) = fixture.stop().await;
    let stopped = control.redrive(one.clone(), NOW).await;
    assert_eq!(stopped, Err(ControlError::Stopping));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .data(data)
        .start_controlled();
    assert_eq!(fixture.waiting(0), (1, 0, 2));
    assert_eq!(ids(&fixture).await, [before[0].clone(), before[2].clone()]);
    // Only the old process knew the new message id, so the entry is not found.
    let again = fixture.control().redrive(one, NOW).await.unwrap();
    assert_eq!(again[0].outcome, EntryOutcome::NotFound);
    fixture.go_live().await;
    fixture.waits(0, (0, 0, 2)).await;
    assert_eq!(fixture.sink().accepted(), [1]);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn paging_continues_correctly_while_entries_are_added_and_removed() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).bindings(2);
    let fixture = setup.start_controlled();
    for sink in &fixture.sinks {
        sink.policy(|_| SinkReply::Refuse(0x99));
    }
    // Both bindings share one record for each message, so their entries have the same number.
    fixture.source.arrive_many(10, "t");
    fixture.acknowledges(10).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 0, 10)).await;
    fixture.waits(1, (0, 0, 10)).await;
    let control = fixture.control();
    let filter = DeadLetterFilter::default();
    let mut seen = Vec::new();
    let mut cursor = None;
    loop {
        let page = control.list(&filter, 3, cursor.as_ref()).await.unwrap();
        assert!(page.total.is_exact() && page.entries.len() <= 3);
        seen.extend(page.entries.into_iter().map(|entry| entry.entry_id));
        // An entry that was already listed is deleted, and a new one is added.
        let gone = Selection::Ids(vec![seen[seen.len() - 3].clone()]);
        assert!(control.delete(gone).await.unwrap()[0].outcome.is_success());
        let came = fixture.source.arrive("t") + 1;
        fixture.acknowledges(usize::try_from(came).unwrap()).await;
        let Some(next) = page.next else { break };
        let text = next.to_string();
        assert_eq!(text.parse(), Ok(next));
        cursor = Some(text.parse().unwrap());
    }
    assert_eq!(seen.len(), 20, "{seen:?}");
    let mut expected = seen.clone();
    expected.sort_by(|a, b| b.seq.cmp(&a.seq).then_with(|| a.binding.cmp(&b.binding)));
    expected.dedup();
    assert_eq!(seen, expected);
}

#[tokio::test(start_paused = true)]
async fn a_list_applies_its_filter() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .bindings(2)
        .start_controlled();
    for sink in &fixture.sinks {
        sink.policy(|message| match message.topic.as_str() {
            "good" => SinkReply::Accept,
            topic if topic.starts_with("a/") => SinkReply::Refuse(0x99),
            _ => SinkReply::Refuse(0x80),
        });
    }
    fixture.go_live().await;
    for topic in ["a/1", "b/1", "a/2", "good", "b/2"] {
        fixture
            .source
            .arrive_with(topic, |message| message.qos = QoS::ExactlyOnce);
    }
    fixture.acknowledges(5).await;
    fixture.ledger_balances(0).await;
    fixture.ledger_balances(1).await;
    fixture.waits(0, (0, 0, 4)).await;
    fixture.waits(1, (0, 0, 4)).await;
    let control = fixture.control();
    let of = async |filter: DeadLetterFilter| {
        let mut topics = Vec::new();
        let (mut cursor, mut total) = (None, None);
        loop {
            let page = control.list(&filter, 3, cursor.as_ref()).await.unwrap();
            assert!(total.is_none_or(|total| total == page.total));
            total = Some(page.total);
            let found = page.entries.into_iter();
            topics.extend(found.map(|entry| entry.topic.as_str().to_owned()));
            cursor = page.next;
            if cursor.is_none() {
                assert_eq!(total, Some(MatchCount::Exact(topics.len() as u64)));
                return topics;
            }
        }
    };
    let none = DeadLetterFilter::default;
    assert_eq!(of(none()).await.len(), 8);
    let binding = Some(name("b1"));
    let found = of(DeadLetterFilter { binding, ..none() }).await;
    assert_eq!(found, ["b/2", "a/2", "b/1", "a/1"]);
    let topics = TopicFilter::parse("a/+").unwrap().into();
    let mut found = of(DeadLetterFilter { topics, ..none() }).await;
    found.sort();
    assert_eq!(found, ["a/1", "a/1", "a/2", "a/2"]);
    let reason = Some("unspecified_error".parse().unwrap());
    let mut found = of(DeadLetterFilter { reason, ..none() }).await;
    found.sort();
    assert_eq!(found, ["b/1", "b/1", "b/2", "b/2"]);
    let dead = fixture.view(0, View::DeadLetters).await;
    let id = dead[2].message.as_ref().unwrap().id;
    let message_id = Some(id);
    let found = of(DeadLetterFilter {
        message_id,
        ..none()
    })
    .await;
    assert_eq!(found, ["a/2", "a/2"]);
    let instant = dead[2].dead_letter.as_ref().unwrap().last_refusal;
    let at = |since, until| DeadLetterFilter {
        since,
        until,
        ..none()
    };
    let (before, since) = (
        of(at(None, Some(instant))).await,
        of(at(Some(instant), None)).await,
    );
    assert_eq!(before.len() + since.len(), 8);
    assert!(since.contains(&"a/2".to_owned()));
    let route = Some(name("other"));
    assert!(of(DeadLetterFilter { route, ..none() }).await.is_empty());
}

/// Refuses everything as not authorized while the switch is on.
fn deny(fixture: &Controlled) -> Arc<AtomicBool> {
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

#[tokio::test(start_paused = true)]
async fn a_redrive_retries_the_deferred_messages_of_its_topic_at_once() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start_controlled();
    let denied = deny(&fixture);
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 1, 0)).await;
    fixture.source.arrive("t");
    fixture.waits(0, (0, 1, 1)).await;
    fixture.acknowledges(2).await;
    let control = fixture.control();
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

#[tokio::test(start_paused = true)]
async fn i13_about_a_thousand_dead_letters_wait_for_room_and_deleting_some_lets_them_in() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(|spec| {
            spec.dead_letters.max_entries = 1;
            spec.dead_letters.on_full = OnDeadLettersFull::Hold;
        })
        .start_controlled();
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    fixture.source.arrive_many(3_000, "bad");
    fixture.acknowledges(3_000).await;
    fixture.sink().connect();
    let held = || fixture.metric("dead_letters_held", 0, None);
    wait_until("held", || {
        let kept = fixture.waiting(0) == (2_999, 0, 1);
        kept && held() >= 1_024 && fixture.binding(0).open == held()
    })
    .await;
    // The messages that were in flight when the limit was reached wait for room too.
    let most = 1_024 + 50;
    assert!(held() <= most, "{}", held());
    let control = fixture.control();
    for gone in 1..=100 {
        let all = Selection::Matching {
            filter: DeadLetterFilter::default(),
            limit: 1,
        };
        assert_eq!(control.delete(all).await.unwrap().len(), 1);
        // Nothing else happens at the binding.
        fixture.waits(0, (2_999 - gone, 0, 1)).await;
    }
    assert!(held() <= most, "{}", held());
    let (_, _, unsettled) = fixture.stop().await;
    assert_eq!(unsettled, 0);
}

#[tokio::test(start_paused = true)]
async fn a_redriven_message_does_not_expire_because_of_its_old_age() {
    let hour = Duration::from_secs(3_600);
    let clock = Arc::new(ManualClock::new(TokioClock::START));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(move |spec| {
            spec.queue.max_age = Some(hour);
            spec.on_expired = OnExpired::DeadLetter;
        })
        .clock(&clock)
        .start_controlled();
    fixture.source.arrive_many(2, "t");
    fixture.acknowledges(2).await;
    clock.advance(hour * 2);
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 2)).await;
    fixture.control().redrive(all(), NOW).await.unwrap();
    wait_until("they are sent", || fixture.sink().accepted() == [0, 1]).await;
}
