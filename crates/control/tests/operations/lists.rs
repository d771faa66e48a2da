//! Lists of many dead letters with several reasons and times.

use std::sync::Arc;
use std::time::Duration;

use bridge_control::{DeadLetterFilter, EntryId, JobState, MatchCount, RedriveOptions, Selection};
use bridge_core::{
    DeadLetterInfo, DeliveryStore, Message, MessageId, MessageStage, Placement, PutTarget, Reason,
    ReasonCode, Seq, StoredMessage, Timestamp, Topic, TopicFilter,
};
use bridge_runtime::DeliveryMode;
use bridge_runtime_fixture::{Disk, Setup, key, name, queue_key};

use crate::controlled::{Controlled, ShortCalls as _, StartControlled as _};
use crate::job::ended;

const REASONS: [Reason; 4] = [
    Reason::Expired,
    Reason::Broker(ReasonCode::NOT_AUTHORIZED),
    // Another reason with the same name.
    Reason::PacketTooLarge,
    Reason::Broker(ReasonCode::new(0x95)),
];

/// The properties of a dead letter that filters check.
#[derive(Debug)]
struct Known {
    id: EntryId,
    reason: Reason,
    at: Timestamp,
    topic: Topic,
}

/// Creates dead letters with all reasons at two bindings. They were given up in another order than
/// they arrived.
async fn filled(fixture: &Controlled, count: u64) -> Vec<Known> {
    let mut known = Vec::new();
    for number in 0..count {
        let binding = key(&format!("b{}", number % 2));
        let reason = REASONS[usize::try_from(number / 2 % 4).unwrap()];
        let at = Timestamp::from_millis(number * 7_919 % 101 * 100_000_000);
        let topic = Topic::parse(&format!("t/{}", number % 3)).unwrap();
        let stored = StoredMessage {
            id: MessageId::new(at, rand::random()),
            cause: None,
            original: None,
            exchange: None,
            stage: MessageStage::Ready,
            session: name("source"),
            received: Timestamp::from_millis(number),
            message: Message::new(topic.clone(), "x"),
        };
        let destination = PutTarget {
            binding: queue_key(binding.binding.as_str()),
            placement: Placement::DeadLetter(DeadLetterInfo {
                reason,
                reason_string: None,
                first_refusal: Timestamp::default(),
                last_refusal: at,
                attempts: 1,
            }),
        };
        let message = stored.id;
        let put = fixture.store.put(Arc::new(stored), vec![destination]);
        let seq = put.await.unwrap();
        known.push(Known {
            id: EntryId::new(&binding, seq, message),
            reason,
            at,
            topic,
        });
    }
    known
}

fn takes(filter: &DeadLetterFilter, known: &Known) -> bool {
    filter.matches_binding(&known.id.binding)
        && filter
            .reason
            .is_none_or(|reason| reason.as_str() == known.reason.as_str())
        && filter.since.is_none_or(|since| known.at >= since)
        && filter.until.is_none_or(|until| known.at < until)
        && filter.topics.matches_either(&known.topic, None)
}

/// Each filter alone, and all together.
fn filters() -> Vec<DeadLetterFilter> {
    let reasons = [None, Some(Reason::Expired), Some(Reason::PacketTooLarge)];
    let instants = [0, 1, 37, 101].map(|n| Some(Timestamp::from_millis(n * 100_000_000)));
    let instants: Vec<_> = [None].into_iter().chain(instants).collect();
    let mut filters = Vec::new();
    for binding in [None, Some(name("b1"))] {
        for reason in reasons {
            for since in &instants {
                for until in &instants {
                    filters.push(DeadLetterFilter {
                        binding: binding.clone(),
                        reason,
                        since: *since,
                        until: *until,
                        ..DeadLetterFilter::default()
                    });
                }
            }
        }
    }
    filters
}

#[tokio::test(start_paused = true)]
async fn every_page_is_full_and_its_total_exact_by_reason_time_and_binding() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).bindings(2);
    let fixture = setup.start_controlled();
    let known = filled(&fixture, 120).await;
    let control = fixture.control();
    for filter in filters() {
        let taken = known.iter().rev().filter(|known| takes(&filter, known));
        let taken: Vec<&EntryId> = taken.map(|known| &known.id).collect();
        let mut pages = taken.chunks(25);
        let mut cursor = None;
        loop {
            let page = control.list(&filter, 25, cursor.as_ref()).await.unwrap();
            let total = control.total(&filter, Duration::ZERO).await;
            assert_eq!(total, Ok(page.total), "{filter:?}");
            assert_eq!(
                page.total,
                MatchCount::Exact(taken.len() as u64),
                "{filter:?}"
            );
            let found = page.entries.iter().map(|entry| &entry.entry_id);
            let expected = pages.next().unwrap_or_default();
            assert!(found.eq(expected.iter().copied()), "{filter:?}");
            cursor = page.next;
            if cursor.is_none() {
                assert_eq!(pages.next(), None, "{filter:?}");
                break;
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn added_and_removed_dead_letters_change_the_total_of_their_reason() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .bindings(2)
        .start_controlled();
    let mut known = filled(&fixture, 40).await;
    let control = fixture.control();
    let filter = DeadLetterFilter {
        reason: Some(Reason::Expired),
        ..DeadLetterFilter::default()
    };
    let total = async || control.list(&filter, 1, None).await.unwrap().total;
    assert_eq!(total().await, MatchCount::Exact(10));
    known.retain(|known| known.reason == Reason::Expired);
    let gone = known.drain(..3).map(|known| known.id).collect();
    control.delete(Selection::Ids(gone)).await.unwrap();
    assert_eq!(total().await, MatchCount::Exact(7));
    let one = Selection::Ids(vec![known[0].id.clone()]);
    let redriven = control
        .redrive(one, RedriveOptions::default())
        .await
        .unwrap();
    assert!(redriven[0].outcome.is_success());
    assert_eq!(total().await, MatchCount::Exact(6));
    filled(&fixture, 8).await;
    assert_eq!(total().await, MatchCount::Exact(8));
}

#[tokio::test(start_paused = true)]
async fn a_job_for_one_reason_reads_no_other_dead_letters() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .bindings(2)
        .start_controlled();
    filled(&fixture, 80).await;
    let control = fixture.control();
    let filter = DeadLetterFilter {
        reason: Some(Reason::Expired),
        ..DeadLetterFilter::default()
    };
    let job = control.start_job(filter).unwrap();
    let job = ended(&fixture, &job).await;
    assert_eq!(job.state, JobState::Done);
    assert_eq!(
        (job.among, job.looked_at, job.matched, job.done),
        (20, 20, 20, 20)
    );
    let left = control.list(&DeadLetterFilter::default(), 1, None).await;
    assert_eq!(left.unwrap().total, MatchCount::Exact(60));
}

#[tokio::test(start_paused = true)]
async fn a_topic_search_reads_only_dead_letters_with_the_given_reason() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .bindings(2)
        .start_controlled();
    let known = filled(&fixture, 80).await;
    let control = fixture.control();
    let filter = DeadLetterFilter {
        reason: Some(Reason::PacketTooLarge),
        topics: TopicFilter::parse("t/1").unwrap().into(),
        ..DeadLetterFilter::default()
    };
    let page = control.list(&filter, 100, None).await.unwrap();
    let taken = known.iter().rev().filter(|known| takes(&filter, known));
    let taken: Vec<Seq> = taken.map(|known| known.id.seq).collect();
    let all = control.total(&filter, Duration::from_secs(20)).await;
    assert_eq!(all, Ok(MatchCount::Exact(taken.len() as u64)));
    let no_time = control.total(&filter, Duration::ZERO).await;
    assert_eq!(no_time, Ok(MatchCount::AtLeast(0)));
    let found: Vec<Seq> = page
        .entries
        .iter()
        .map(|entry| entry.entry_id.seq)
        .collect();
    assert_eq!(found, taken);
    assert_eq!(page.total, MatchCount::Exact(taken.len() as u64));
}

/// Makes the disk lose all messages in the journal.
fn lose_all(fixture: &Controlled) {
    let Disk::Real(folder) = &fixture.data else {
        unreachable!("the test has a real disk")
    };
    let segments = std::fs::read_dir(folder.path().join("journal")).unwrap();
    for segment in segments {
        let path = segment.unwrap().path();
        let header = std::fs::read(&path).unwrap()[..8192].to_vec();
        let len = std::fs::metadata(&path).unwrap().len();
        let file = std::fs::OpenOptions::new().write(true).open(&path).unwrap();
        let lost = usize::try_from(len).unwrap() - header.len();
        std::os::unix::fs::FileExt::write_all_at(&file, &vec![0xaa; lost], 8192).unwrap();
    }
}

/// This test damages real files. Nothing in it depends on time.
#[tokio::test]
async fn a_page_has_no_more_entries_than_were_asked_for_when_none_can_be_read() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .data(Disk::real())
        .bindings(2)
        .start_controlled();
    let known = filled(&fixture, 60).await;
    lose_all(&fixture);
    let control = fixture.control();
    let by_topic = DeadLetterFilter {
        topics: TopicFilter::parse("t/#").unwrap().into(),
        ..DeadLetterFilter::default()
    };
    for filter in [DeadLetterFilter::default(), by_topic] {
        let (mut found, mut cursor) = (Vec::new(), None);
        loop {
            let page = control.list(&filter, 25, cursor.as_ref()).await.unwrap();
            assert!(page.entries.is_empty());
            assert!(page.unreadable.len() <= 25, "{}", page.unreadable.len());
            found.extend(page.unreadable);
            cursor = page.next;
            if cursor.is_none() {
                break;
            }
        }
        // The tag is in the message, which cannot be read.
        let expected = known.iter().rev().map(|known| EntryId {
            tag: 0,
            ..known.id.clone()
        });
        assert!(found.into_iter().eq(expected), "{filter:?}");
    }
}
