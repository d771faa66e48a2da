//! Redriving many dead letters with jobs: what they move, what holds them up, and how
//! they end.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_control::{
    DeadLetterFilter, EntryOutcome, JobStall, JobState, JobStatus, RedriveAnswer, RedriveOptions,
    Selection,
};
use bridge_core::{ManualClock, Seq, StoreError, Timestamp};
use bridge_runtime::{DeliveryMode, OnFull};
use bridge_runtime_fixture::{NOT_WAITED, Setup, SinkReply, key, wait_until};
use tokio::time::Instant;

use crate::controlled::{Controlled, ShortCalls as _, StartControlled as _, redrive_of};

/// A binding that has refused `count` messages, and whose destination now accepts everything.
pub(crate) async fn refused(count: usize) -> Controlled {
    refused_by(Setup::new(DeliveryMode::StoreAndForward), count).await
}

pub(crate) async fn refused_by(setup: Setup, count: usize) -> Controlled {
    let fixture = setup.start_controlled();
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    // They are refused from the queue, so they keep the numbers of their arrival.
    fixture.source.arrive_many(count, "t");
    fixture.acknowledges(count).await;
    fixture.go_live().await;
    fixture.waits(0, (0, 0, count as u64)).await;
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture
}

pub(crate) async fn ended(fixture: &Controlled, job: &JobStatus) -> JobStatus {
    let control = fixture.control();
    let now = || control.job(job.id).unwrap().unwrap();
    wait_until("the job's end", || now().state != JobState::Running).await;
    now()
}

#[tokio::test(start_paused = true)]
async fn i21_a_job_redrives_each_entry_once_even_if_it_is_refused_again() {
    let fixture = refused(500).await;
    // Every third message is refused again.
    fixture.sink().policy(|message| {
        let number: u64 = std::str::from_utf8(&message.payload)
            .unwrap()
            .parse()
            .unwrap();
        if number.is_multiple_of(3) {
            SinkReply::Refuse(0x99)
        } else {
            SinkReply::Accept
        }
    });
    let control = fixture.control();
    let job = control.start_job(DeadLetterFilter::default()).unwrap();
    assert_eq!((job.among, &job.state), (500, &JobState::Running));
    let job = ended(&fixture, &job).await;
    assert_eq!(job.state, JobState::Done);
    assert_eq!((job.looked_at, job.matched, job.done), (500, 500, 500));
    assert!(job.failed.is_empty() && job.ended.is_some());
    fixture.waits(0, (0, 0, 167)).await;
    let expected: Vec<u64> = (0..500_u64).filter(|n| !n.is_multiple_of(3)).collect();
    assert_eq!(
        fixture.sink().accepted(),
        expected,
        "each message once, in order"
    );
    fixture.ledger_balances(0).await;
    assert_eq!(control.jobs().unwrap(), [job]);
}

/// Two bindings whose queues have room for ten messages, with 50 dead letters each. The second
/// destination accepts everything now; the first one has no connection any more.
async fn one_of_two_is_cut(clock: Option<&Arc<ManualClock>>) -> Controlled {
    let setup = Setup::new(DeliveryMode::StoreAndForward)
        .bindings(2)
        .queue(10, OnFull::DropNewest);
    let setup = match clock {
        Some(clock) => setup.clock(clock),
        None => setup,
    };
    let fixture = setup.start_controlled();
    for sink in &fixture.sinks {
        sink.policy(|_| SinkReply::Refuse(0x99));
    }
    fixture.go_live().await;
    // The messages arrive one by one. If they waited in memory for a second, they would go through
    // the queues, which have no room for all of them.
    for count in 1..=50 {
        fixture.source.arrive("t");
        fixture.acknowledges(count).await;
    }
    for n in 0..2 {
        fixture.waits(n, (0, 0, 50)).await;
        fixture.sinks[n].policy(|_| SinkReply::Accept);
    }
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture
}

fn begin(fixture: &Controlled) -> JobStatus {
    let control = fixture.control();
    let job = control.start_job(DeadLetterFilter::default());
    job.unwrap()
}

fn now(fixture: &Controlled, job: &JobStatus) -> JobStatus {
    fixture.control().job(job.id).unwrap().unwrap()
}

/// Waits until the job is held up at exactly these bindings, for these reasons.
async fn is_held_up(fixture: &Controlled, job: &JobStatus, expected: &[(&str, &str)]) {
    let expected: BTreeMap<_, _> = expected.iter().map(|(name, by)| (key(name), *by)).collect();
    wait_until("what holds it up", || {
        let held = now(fixture, job).held_up.into_iter();
        held.map(|(key, held)| (key, held.by.as_str()))
            .collect::<BTreeMap<_, _>>()
            == expected
    })
    .await;
}

fn counts(job: &JobStatus) -> (u64, u64, u64, u64) {
    (job.among, job.looked_at, job.matched, job.done)
}

#[tokio::test(start_paused = true)]
async fn a_job_goes_on_at_other_bindings_while_one_is_held_up_and_comes_back() {
    let fixture = one_of_two_is_cut(None).await;
    let job = begin(&fixture);
    is_held_up(&fixture, &job, &[("b0", "queue_full")]).await;
    fixture.waits(1, (0, 0, 0)).await;
    assert_eq!(fixture.sinks[1].accepted(), (0..50).collect::<Vec<_>>());
    // The other half of the queue is reserved for new messages.
    assert_eq!(fixture.waiting(0), (5, 0, 45));
    fixture.source.arrive_many(5, "t");
    fixture.acknowledges(55).await;
    assert_eq!(fixture.waiting(0), (10, 0, 45));
    assert_eq!(fixture.metric("dropped_total", 0, None), 0);
    fixture.sink().connect();
    let job = ended(&fixture, &job).await;
    assert_eq!(job.state, JobState::Done, "{job:?}");
    assert_eq!(counts(&job), (100, 100, 100, 100));
    assert!(job.failed.is_empty() && job.held_up.is_empty(), "{job:?}");
    let before = (0..5).chain(50..55);
    let expected: Vec<u64> = before.chain(5..50).collect();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), expected);
    for n in 0..2 {
        fixture.ledger_balances(n).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_skips_entries_after_ten_minutes_without_progress_and_counts_them_by_reason() {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(1_764_486_000_000)));
    let fixture = one_of_two_is_cut(Some(&clock)).await;
    let job = begin(&fixture);
    let held_up = || now(&fixture, &job).held_up.remove(&key("b0"));
    wait_until("the first is held up", || held_up().is_some()).await;
    let JobStall { by, since } = held_up().unwrap();
    assert_eq!(by, EntryOutcome::QueueFull);
    assert_eq!(since, Timestamp::from_millis(1_764_486_000_000));
    // The queue of the other binding is full at times too, but never for ten minutes.
    let mut left = Duration::from_secs(599);
    wait_until("the other one is done", || {
        let step = left.min(Duration::from_millis(10));
        clock.advance(step);
        left -= step;
        now(&fixture, &job).done == 55
    })
    .await;
    clock.advance(left);
    assert_eq!(now(&fixture, &job).state, JobState::Running);
    wait_until("its end", || {
        clock.advance(Duration::from_secs(1));
        now(&fixture, &job).state != JobState::Running
    })
    .await;
    let job = now(&fixture, &job);
    assert_eq!(job.state, JobState::Done);
    assert_eq!(counts(&job), (100, 100, 100, 55));
    assert_eq!(job.failed, BTreeMap::from([("queue_full", 45)]));
    assert_eq!(fixture.waiting(0), (5, 0, 45));
    let full = Some(("outcome", "queue_full"));
    assert_eq!(fixture.metric("redrive_total", 0, full), 45);
    for n in 0..2 {
        fixture.ledger_balances(n).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_store_that_fails_for_a_while_is_waited_for() {
    let fixture = refused(100).await;
    fixture.store.fail(true);
    let job = begin(&fixture);
    is_held_up(&fixture, &job, &[("b0", "store_failed")]).await;
    assert_eq!(now(&fixture, &job).failed, BTreeMap::new());
    fixture.store.fail(false);
    let job = ended(&fixture, &job).await;
    assert_eq!(
        (&job.state, counts(&job)),
        (&JobState::Done, (100, 100, 100, 100))
    );
    assert!(job.failed.is_empty() && job.held_up.is_empty(), "{job:?}");
    fixture.waits(0, (0, 0, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn an_entry_that_the_store_can_never_move_is_counted_at_once() {
    let fixture = refused(100).await;
    let damaged = StoreError::Damaged {
        seq: Seq::new(1),
        place: "the test".into(),
    };
    fixture.store.fail_moves(Some(damaged));
    let job = ended(&fixture, &begin(&fixture)).await;
    assert_eq!(
        (&job.state, counts(&job)),
        (&JobState::Done, (100, 100, 100, 0))
    );
    assert_eq!(job.failed, BTreeMap::from([("store_failed", 100)]));
    fixture.store.fail_moves(None);
    assert_eq!(fixture.waiting(0), (0, 0, 100));
}

#[tokio::test(start_paused = true)]
async fn a_job_survives_a_short_read_failure_and_fails_after_a_long_one() {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(1_764_486_000_000)));
    let fixture = one_of_two_is_cut(Some(&clock)).await;
    let broken = StoreError::Io {
        action: "read",
        place: "the test".into(),
        error: "no".into(),
    };
    let both = [("b0", "store_failed"), ("b1", "store_failed")];
    fixture.store.fail_reads(Some(broken.clone()));
    let job = begin(&fixture);
    is_held_up(&fixture, &job, &both).await;
    fixture.store.fail_reads(None);
    fixture.sink().connect();
    let passes = || {
        clock.advance(Duration::from_millis(100));
        now(&fixture, &job).state != JobState::Running
    };
    wait_until("its end", passes).await;
    let job = now(&fixture, &job);
    assert_eq!(
        (&job.state, counts(&job)),
        (&JobState::Done, (100, 100, 100, 100))
    );

    let fixture = one_of_two_is_cut(Some(&clock)).await;
    fixture.store.fail_reads(Some(broken.clone()));
    let job = begin(&fixture);
    is_held_up(&fixture, &job, &both).await;
    wait_until("its end", || {
        clock.advance(Duration::from_secs(60));
        now(&fixture, &job).state != JobState::Running
    })
    .await;
    let job = now(&fixture, &job);
    assert_eq!(job.state, JobState::Failed(broken.into()));
    assert_eq!(counts(&job), (100, 0, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_job_that_is_held_up_can_be_cancelled() {
    let fixture = one_of_two_is_cut(None).await;
    let job = begin(&fixture);
    fixture.waits(0, (5, 0, 45)).await;
    fixture.waits(1, (0, 0, 0)).await;
    is_held_up(&fixture, &job, &[("b0", "queue_full")]).await;
    let control = fixture.control();
    let running = control.cancel_job(job.id).unwrap().unwrap();
    assert_eq!(running.state, JobState::Running);
    let job = ended(&fixture, &job).await;
    assert_eq!((&job.state, job.done), (&JobState::Cancelled, 55));
    assert!(job.held_up.is_empty());
    assert_eq!(fixture.waiting(0), (5, 0, 45));
    let rest = control
        .delete(Selection::All(DeadLetterFilter::default()))
        .await;
    assert_eq!(rest.unwrap().len(), 45);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_job_on_a_disk_that_does_not_answer_can_be_cancelled() {
    let fixture = refused(100).await;
    fixture.store.answer_moves(false);
    let job = begin(&fixture);
    wait_until("it has read", || now(&fixture, &job).matched == 100).await;
    fixture.control().cancel_job(job.id).unwrap();
    let job = ended(&fixture, &job).await;
    assert_eq!((&job.state, job.done), (&JobState::Cancelled, 0));
    // The store has not answered, so it is unknown whether these entries were moved.
    let unanswered = job.failed.get("unanswered");
    assert!(unanswered.is_some_and(|count| *count > 0), "{job:?}");
    fixture.store.answer_moves(true);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_job_that_is_cancelled_counts_what_was_answered_of_its_last_batch() {
    let fixture = refused(100).await;
    let before = fixture.store.moves();
    fixture.store.answer_moves_up_to(before + 10);
    let job = begin(&fixture);
    wait_until("a batch is asked for, and ten are answered", || {
        let moved = Some(("outcome", "moved"));
        let answered = fixture.metric("redrive_total", 0, moved);
        (fixture.store.moves(), answered) == (before + 32, 10)
    })
    .await;
    fixture.control().cancel_job(job.id).unwrap();
    let job = ended(&fixture, &job).await;
    assert_eq!((&job.state, job.done), (&JobState::Cancelled, 10));
    assert_eq!(job.failed, BTreeMap::from([("unanswered", 22)]), "{job:?}");
    // These entries are moved, and no others.
    fixture.store.answer_moves(true);
    fixture.waits(0, (0, 0, 68)).await;
    assert_eq!(fixture.sink().accepted(), (0..32).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
    assert_eq!(fixture.store.moves(), before + 32);
}

#[tokio::test(start_paused = true)]
async fn a_stop_does_not_wait_for_a_job_that_is_held_up() {
    let fixture = one_of_two_is_cut(None).await;
    let job = begin(&fixture);
    is_held_up(&fixture, &job, &[("b0", "queue_full")]).await;
    let begun = Instant::now();
    let (_, _, unsettled) = fixture.stop().await;
    assert_eq!(unsettled, 0);
    assert!(begun.elapsed() < NOT_WAITED, "{:?}", begun.elapsed());
}

#[tokio::test(start_paused = true)]
async fn messages_that_arrive_during_a_job_bypass_the_queue_and_keep_their_order() {
    let fixture = refused_by(
        Setup::new(DeliveryMode::StoreAndForward).stopped_clock(),
        500,
    )
    .await;
    let job = begin(&fixture);
    let mut arrived = Vec::new();
    while now(&fixture, &job).state == JobState::Running {
        arrived.push(fixture.source.arrive("live"));
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    fixture.acknowledges(500 + arrived.len()).await;
    fixture.waits(0, (0, 0, 0)).await;
    let accepted = fixture.sink().accepted();
    let (redriven, live): (Vec<u64>, Vec<u64>) = accepted.iter().partition(|n| **n < 500);
    assert_eq!(redriven, (0..500).collect::<Vec<_>>());
    assert_eq!(live, arrived);
    // All 500 messages went through the queue when they first arrived.
    let queued = Some(("outcome", "queued"));
    assert_eq!(fixture.metric("publish_total", 0, queued), 500);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn messages_that_arrive_during_a_large_redrive_go_through_the_queue() {
    let fixture = refused(1_000).await;
    // The first redriven messages stay unanswered, and the others make the queue long.
    fixture.sink().policy(|_| SinkReply::Hold);
    let control = fixture.control();
    control.pause(&key("b0")).unwrap();
    let all = Selection::Matching {
        filter: DeadLetterFilter::default(),
        limit: 1_000,
    };
    let redriven = control.redrive(all, RedriveOptions::default()).await;
    assert_eq!(redriven.unwrap().len(), 1_000);
    control.resume(&key("b0")).unwrap();
    wait_until("the first are sent", || fixture.sink().offered() > 1_000).await;
    // The source is acknowledged although the destination accepts nothing.
    fixture.source.arrive_many(3, "live");
    fixture.acknowledges(1_003).await;
    assert_eq!(fixture.waiting(0), (1_003, 0, 0));
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().release();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), (0..1_003).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

async fn call(fixture: &Controlled) -> RedriveAnswer {
    let (control, all) = (fixture.control(), redrive_of(DeadLetterFilter::default()));
    control
        .redrive_or_start_job(all, Arc::new(()))
        .await
        .unwrap()
}

#[tokio::test(start_paused = true)]
async fn i23_a_call_waits_for_room_only_where_the_destination_takes_messages() {
    let fixture = one_of_two_is_cut(None).await;

    let RedriveAnswer::Ended { results, .. } = call(&fixture).await else {
        panic!("it has become a job");
    };

    let mut counts = BTreeMap::new();
    for result in results {
        let name = format!("{} {}", result.id.binding.binding, result.outcome.as_str());
        *counts.entry(name).or_insert(0) += 1;
    }
    let expected = [("b0 moved", 5), ("b0 queue_full", 45), ("b1 moved", 50)];
    assert_eq!(
        counts,
        expected
            .map(|(name, count)| (name.to_owned(), count))
            .into()
    );
    assert_eq!(fixture.control().jobs().unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn i21_a_call_that_takes_long_continues_as_a_job_and_moves_each_entry_once() {
    let fixture = refused(100).await;
    fixture.store.answer_moves_up_to(fixture.store.moves() + 40);

    let RedriveAnswer::Job(job) = call(&fixture).await else {
        panic!("the call has not waited for the store");
    };

    assert_eq!(now(&fixture, &job).done, 32);
    fixture.store.answer_moves(true);
    let job = ended(&fixture, &job).await;
    assert_eq!(
        (job.state_name(), job.done, job.outcomes.delivered),
        ("done", 100, 100)
    );
    assert_eq!(fixture.sink().accepted(), (0..100).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i41_a_call_for_more_dead_letters_than_it_can_list_leaves_none_out() {
    let count = bridge_control::MAX_PER_CALL + 1;
    let fixture = refused(count).await;

    let RedriveAnswer::Job(job) = call(&fixture).await else {
        panic!("the call has ended");
    };

    assert_eq!(ended(&fixture, &job).await.done, count as u64);
}
