//! Redriving and deleting dead letters while the bridge does not run.

use std::sync::Arc;

use bridge_control::{
    Control, Controller, DeadLetterFilter, EntryOutcome, JobState, JobStatus, RedriveOptions,
    Selection,
};
use bridge_core::{DeliveryStore, View};
use bridge_queue::Journal;
use bridge_runtime::{DeliveryMode, OfflineRuntime, OnFull, RouteSpec, Trail};
use bridge_runtime_fixture::{Disk, Setup, SinkReply, key, name, queue_key};
use bridge_testkit::TokioClock;

use crate::controlled::ShortCalls as _;

const MODE: DeliveryMode = DeliveryMode::StoreAndForward;

/// A folder with the data of two bindings. Both have given up messages 0 to 2, and messages 3 and 4
/// wait.
async fn a_folder() -> Disk {
    let fixture = Setup::new(MODE).bindings(2).start();
    for sink in &fixture.sinks {
        sink.policy(|_| SinkReply::Refuse(0x99));
    }
    fixture.go_live().await;
    fixture.source.arrive_many(3, "t");
    fixture.acknowledges(3).await;
    for (n, sink) in fixture.sinks.iter().enumerate() {
        sink.cut();
        fixture.is_in(n, "link_down").await;
    }
    fixture.source.arrive_many(2, "t");
    fixture.acknowledges(5).await;
    fixture.stop().await.1
}

struct AtRest {
    runtime: OfflineRuntime,
    controller: Controller,
}

impl AtRest {
    fn control(&self) -> Control {
        self.controller.control()
    }

    async fn end(self) -> Result<(), bridge_core::StoreError> {
        self.runtime.end().await
    }
}

fn at_rest(data: &mut Disk, route: RouteSpec) -> (AtRest, Arc<Journal>) {
    let journal = Arc::new(data.open());
    let clock = Arc::new(TokioClock::new());
    let runtime = OfflineRuntime::open(&[route], journal.clone(), clock, Trail::default()).unwrap();
    let controller = Controller::new(runtime.handle().clone());
    (
        AtRest {
            runtime,
            controller,
        },
        journal,
    )
}

fn words(results: &[bridge_control::EntryResult]) -> Vec<&'static str> {
    let words = results.iter().map(|result| result.outcome.as_str());
    words.collect()
}

async fn ended(at_rest: &AtRest, filter: DeadLetterFilter) -> JobStatus {
    let control = at_rest.control();
    let id = control.start_job(filter).unwrap().id;
    let deadline = tokio::time::Instant::now() + std::time::Duration::from_secs(20);
    loop {
        let job = control.job(id).unwrap().unwrap();
        if job.state != JobState::Running {
            return job;
        }
        assert!(
            tokio::time::Instant::now() < deadline,
            "it is still running: {job:?}"
        );
        tokio::time::sleep(std::time::Duration::from_millis(2)).await;
    }
}

fn of(binding: &str) -> DeadLetterFilter {
    DeadLetterFilter {
        binding: Some(key(binding).binding),
        ..DeadLetterFilter::default()
    }
}

fn matching(filter: DeadLetterFilter) -> Selection {
    let limit = 100;
    Selection::Matching { filter, limit }
}

#[tokio::test(start_paused = true)]
async fn i21_an_offline_redrive_is_delivered_after_the_queued_messages() {
    let mut data = a_folder().await;
    let (at_rest, journal) = at_rest(&mut data, Setup::new(MODE).bindings(2).route());
    let control = at_rest.control();
    let dry = RedriveOptions {
        dry_run: true,
        ..RedriveOptions::default()
    };
    let all = matching(of("b0"));
    let would = control.redrive(all.clone(), dry).await.unwrap();
    assert_eq!(words(&would), ["would_move"; 3]);
    let options = RedriveOptions::default();
    let moved = control.redrive(all, options).await.unwrap();
    assert_eq!(words(&moved), ["moved"; 3]);
    let ids = Selection::Ids(moved.iter().map(|result| result.id.clone()).collect());
    let again = control.redrive(ids, options).await.unwrap();
    assert_eq!(words(&again), ["already_redriven"; 3]);
    at_rest.end().await.unwrap();
    drop(journal);

    let fixture = Setup::new(MODE).bindings(2).data(data).start();
    fixture.go_live().await;
    fixture.waits(0, (0, 0, 0)).await;
    fixture.waits(1, (0, 0, 3)).await;
    assert_eq!(fixture.sinks[0].accepted(), [3, 4, 0, 1, 2]);
    assert_eq!(fixture.sinks[1].accepted(), [3, 4], "i22");
    fixture.ledger_balances(0).await;
    fixture.ledger_balances(1).await;
}

#[tokio::test(start_paused = true)]
async fn i13_an_offline_job_respects_the_queue_bounds_and_does_not_wait_for_room() {
    let mut data = a_folder().await;
    // A job leaves half of the bounds for new messages.
    let route = Setup::new(MODE).bindings(2).adjust(|spec| {
        spec.queue.max_entries = if spec.name == name("b0") { 8 } else { 9 };
        spec.queue.on_full = OnFull::DropOldest;
    });
    let (at_rest, journal) = at_rest(&mut data, route.route());
    let options = RedriveOptions::default();
    let control = at_rest.control();
    let results = control.redrive(matching(of("b0")), options).await.unwrap();
    assert_eq!(words(&results), ["moved", "moved", "queue_full"]);
    let job = ended(&at_rest, of("b1")).await;
    assert_eq!((job.state, job.done), (JobState::Done, 2));
    assert_eq!(job.failed, [("queue_full", 1)].into());
    for binding in ["b0", "b1"] {
        let usage = journal.usage(&queue_key(binding));
        assert_eq!((usage.queue.entries, usage.dead_letters.entries), (4, 1));
    }
    at_rest.end().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn i22_dead_letters_of_a_removed_binding_can_be_deleted_offline_but_not_redriven() {
    let mut data = a_folder().await;
    let (at_rest, journal) = at_rest(&mut data, Setup::new(MODE).route());
    let options = RedriveOptions::default();
    let all = matching(DeadLetterFilter::default());
    let results = at_rest.control().redrive(all, options).await.unwrap();
    assert_eq!(results.len(), 6);
    for result in results {
        let gone = result.id.binding == key("b1");
        assert_eq!(gone, result.outcome == EntryOutcome::BindingNotFound);
    }
    let deleted = at_rest.control().delete(matching(of("b1"))).await.unwrap();
    assert_eq!(words(&deleted), ["deleted"; 3]);
    at_rest.end().await.unwrap();
    assert_eq!(journal.usage(&queue_key("b1")).dead_letters.entries, 0);
    let limit = bridge_core::ReadLimit {
        entries: 9,
        bytes: u64::MAX,
    };
    let queue = journal
        .read(&queue_key("b0"), View::Queue, None, limit)
        .await;
    assert_eq!(queue.unwrap().len(), 5);
}
