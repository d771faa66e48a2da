//! Deleting waiting messages of a running binding. The job has a thread of its own, so these tests
//! run in real time.

use std::sync::Arc;
use std::time::Duration;

use bridge_control::{ControlError, Deletion, JobState, JobStatus, MessageFilter};
use bridge_core::{ManualClock, TopicFilter};
use bridge_runtime::DeliveryMode;
use bridge_runtime_fixture::{Setup, SinkReply, wait_until};
use bridge_testkit::TokioClock;

use crate::controlled::{Controlled, StartControlled as _};
use crate::job::ended;

fn delete(fixture: &Controlled, topic: &str) -> Result<JobStatus, ControlError> {
    let mut filter = MessageFilter::default();
    filter.which.topics.filter = Some(TopicFilter::parse(topic).unwrap());
    let deletion = Deletion {
        filter,
        about: topic.to_owned(),
        keeps_archive: false,
        dry_run: false,
        role: bridge_control::DeleteRole::Whole(None),
    };
    fixture.control().delete_messages(deletion, Arc::new(()))
}

/// The even messages have the topic `keep`, and the odd ones `erase`.
async fn arrive_pairs(fixture: &Controlled, pairs: usize) {
    for _ in 0..pairs {
        fixture.source.arrive("keep");
        fixture.source.arrive("erase");
    }
    fixture.acknowledges(2 * pairs).await;
}

#[tokio::test]
async fn i24_a_message_is_delivered_or_deleted_while_its_queue_drains_and_never_both() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start_controlled();
    arrive_pairs(&fixture, 1_000).await;
    fixture.sink().connect();
    wait_until("the first are sent", || fixture.sink().offered() > 0).await;
    let job = ended(&fixture, &delete(&fixture, "erase").unwrap()).await;
    assert_eq!((&job.state, job.failed.len()), (&JobState::Done, 0));
    assert_eq!(job.looked_at, job.among, "the progress ends at 100 %");
    fixture.waits(0, (0, 0, 0)).await;
    let accepted = fixture.sink().accepted().into_iter();
    let (kept, too_late): (Vec<_>, Vec<_>) = accepted.partition(|it| it.is_multiple_of(2));
    assert_eq!(kept, (0..2_000).step_by(2).collect::<Vec<_>>());
    assert_eq!(too_late.len() as u64 + job.deleted.waiting, 1_000);
    fixture.ledger_balances(0).await;
}

#[tokio::test]
async fn a_message_that_is_delivered_after_the_read_is_not_deleted_too() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start_controlled();
    arrive_pairs(&fixture, 1).await;
    let binding = fixture
        .runtime
        .handle()
        .topology
        .binding(&bridge_runtime_fixture::key("b0"));
    let purge = bridge_runtime::operator::BindingPurge::begin(binding.unwrap());
    let page = fixture.view(0, bridge_core::View::Queue).await;
    assert!(purge.drop_entry(&page[0]));
    fixture.go_live().await;
    fixture.waits(0, (0, 0, 0)).await;
    assert!(!page.iter().any(|entry| purge.drop_entry(entry)));
    assert_eq!(fixture.sink().accepted(), [1]);
    fixture.ledger_balances(0).await;
}

#[tokio::test]
async fn deferred_messages_are_deleted_and_their_topic_flows_again() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start_controlled();
    fixture.sink().policy(|it| match it.topic.as_str() {
        "erase" => SinkReply::Refuse(0x87),
        _ => SinkReply::Accept,
    });
    arrive_pairs(&fixture, 5).await;
    fixture.sink().connect();
    fixture.waits(0, (0, 5, 0)).await;
    let job = ended(&fixture, &delete(&fixture, "erase").unwrap()).await;
    assert_eq!((job.state, job.deleted.waiting), (JobState::Done, 5));
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.source.arrive("erase");
    let expected = || fixture.sink().accepted() == [0, 2, 4, 6, 8, 10];
    wait_until("the new message", expected).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test]
async fn a_message_in_flight_is_reported_and_no_second_delete_runs_meanwhile() {
    let clock = Arc::new(ManualClock::new(TokioClock::START));
    let setup = Setup::new(DeliveryMode::StoreAndForward).clock(&clock);
    let setup = setup.adjust(|spec| spec.max_in_flight = 2.try_into().unwrap());
    let fixture = setup.start_controlled();
    fixture.sink().policy(|_| SinkReply::Hold);
    arrive_pairs(&fixture, 3).await;
    fixture.sink().connect();
    wait_until("two are in flight", || fixture.sink().held() == 2).await;
    let job = delete(&fixture, "erase").unwrap();
    fixture.waits(0, (4, 0, 0)).await;
    assert_eq!(delete(&fixture, "keep"), Err(ControlError::DeleteConflict));
    wait_until("its end", || {
        clock.advance(Duration::from_millis(500));
        fixture
            .control()
            .job(job.id)
            .unwrap()
            .unwrap()
            .ended
            .is_some()
    })
    .await;
    let job = ended(&fixture, &job).await;
    assert_eq!((job.matched, job.done), (3, 2));
    assert_eq!(job.failed, [("being_sent", 1)].into());
}
