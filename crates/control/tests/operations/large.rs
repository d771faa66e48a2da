//! What pages and jobs cost with large numbers of dead letters. They measure real time.
//! The numbers in the book come from `cargo xtask bench dead-letters`.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bridge_control::{
    Control, ControlError, DeadLetterFilter, DeleteRole, Deletion, JobState, JobStatus, MatchCount,
    MessageFilter, MessageState,
};
use bridge_core::{
    DeadLetterInfo, DeliveryStore, Message, MessageId, MessageStage, Placement, PutTarget, Reason,
    ReasonCode, StoredMessage, Timestamp, Topic, TopicFilter,
};
use bridge_runtime::DeliveryMode;
use bridge_runtime_fixture::{Disk, Setup, name, queue_key, wait_until};

use crate::controlled::{Controlled, ShortCalls as _, StartControlled as _};

/// Puts `count` dead letters of 256 bytes into each of `bindings` bindings, one per second, with
/// four reasons in turn.
async fn fill(fixture: &Controlled, bindings: usize, count: u64) {
    let destination = |binding: usize, number: u64| {
        let at = Timestamp::from_millis(number * 1_000);
        let code = 0x97 + u8::try_from(number % 4).unwrap();
        let info = DeadLetterInfo {
            // The oldest dead letter has its own reason.
            reason: match number {
                0 => Reason::TopicInvalid,
                _ => Reason::Broker(ReasonCode::new(code)),
            },
            reason_string: None,
            first_refusal: at,
            last_refusal: at,
            attempts: 1,
        };
        PutTarget {
            binding: queue_key(&format!("b{binding}")),
            placement: Placement::DeadLetter(info),
        }
    };
    for binding in 0..bindings {
        for begin in (0..count).step_by(10_000) {
            let puts = (begin..count.min(begin + 10_000)).map(|number| {
                let topic = Topic::parse(&format!("old/{}", number % 1_000)).unwrap();
                let mut payload = b"0".repeat(256);
                payload[255] = b'0' + u8::try_from(number % 10).unwrap();
                let stored = StoredMessage {
                    id: MessageId::new(Timestamp::from_millis(number), rand::random()),
                    cause: None,
                    original: None,
                    exchange: None,
                    stage: MessageStage::Ready,
                    session: name("source"),
                    received: Timestamp::from_millis(number),
                    message: Message::new(topic, payload),
                };
                let to = vec![destination(binding, number)];
                fixture.store.put(Arc::new(stored), to)
            });
            for put in puts.collect::<Vec<_>>() {
                put.await.unwrap();
            }
        }
    }
}

/// A list that begins in the middle of one of two bindings.
const MIDDLE: &str = "none, from the middle";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures a latency with a million entries"]
async fn a_page_of_a_million_dead_letters_takes_less_than_50_ms() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .bindings(2)
        .data(Disk::real())
        .start_controlled();
    fill(&fixture, 2, 500_000).await;
    let control = fixture.control();
    let none = DeadLetterFilter::default;
    let filters = [
        ("none", none()),
        (MIDDLE, none()),
        (
            "reason that the oldest alone have",
            DeadLetterFilter {
                reason: Some(Reason::TopicInvalid),
                ..none()
            },
        ),
        (
            "binding",
            DeadLetterFilter {
                binding: Some(name("b0")),
                ..none()
            },
        ),
        (
            "topic",
            DeadLetterFilter {
                topics: TopicFilter::parse("old/7").unwrap().into(),
                ..none()
            },
        ),
        (
            "reason that none has",
            DeadLetterFilter {
                reason: Some(Reason::Expired),
                ..none()
            },
        ),
        (
            "reason that a quarter has",
            DeadLetterFilter {
                reason: Some(Reason::Broker(ReasonCode::new(0x99))),
                ..none()
            },
        ),
        (
            "the older half",
            DeadLetterFilter {
                until: Some(Timestamp::from_millis(250_000_000)),
                ..none()
            },
        ),
        (
            "binding, reason and an hour",
            DeadLetterFilter {
                binding: Some(name("b0")),
                reason: Some(Reason::Broker(ReasonCode::new(0x99))),
                since: Some(Timestamp::from_millis(100_000_000)),
                until: Some(Timestamp::from_millis(103_600_000)),
                ..none()
            },
        ),
        (
            "topic and an hour",
            DeadLetterFilter {
                topics: TopicFilter::parse("old/7").unwrap().into(),
                since: Some(Timestamp::from_millis(100_000_000)),
                until: Some(Timestamp::from_millis(103_600_000)),
                ..none()
            },
        ),
    ];
    let mut worst = Duration::ZERO;
    for (what, filter) in filters {
        let (mut times, mut entries) = (Vec::new(), 0);
        let mut cursor = (what == MIDDLE).then(|| "route~b1~750000~00000000~0".parse().unwrap());
        let mut total = MatchCount::AtLeast(0);
        for _ in 0..50 {
            let began = Instant::now();
            let page = control.list(&filter, 100, cursor.as_ref()).await.unwrap();
            times.push(began.elapsed());
            entries += page.entries.len();
            total = page.total;
            cursor = page.next;
        }
        times.sort();
        println!(
            "{what}: 50 pages, {entries} entries, median {:?}, longest {:?}, {total:?}",
            times[25], times[49]
        );
        assert!(
            total.is_exact() || !filter.topics.is_empty(),
            "{what}: {total:?}"
        );
        let began = Instant::now();
        let all = control.total(&filter, Duration::from_secs(20)).await;
        let all = all.unwrap();
        println!("{what}: {all:?} after {:?}", began.elapsed());
        assert!(all.is_exact(), "{what}: {all:?}");
        worst = worst.max(times[47]);
    }
    assert!(worst < Duration::from_millis(50), "{worst:?}");
}

/// The latencies of messages that arrive every 2 ms until `end` returns true.
async fn latencies(fixture: &Controlled, mut end: impl FnMut(usize) -> bool) -> Vec<Duration> {
    let seen: Arc<Mutex<Vec<(u64, Instant)>>> = Arc::default();
    let note = seen.clone();
    fixture.sink().policy(move |message| {
        if message.topic.as_str() == "live" {
            let number = std::str::from_utf8(&message.payload)
                .unwrap()
                .parse()
                .unwrap();
            note.lock().unwrap().push((number, Instant::now()));
        }
        bridge_runtime_fixture::SinkReply::Accept
    });
    let mut sent = Vec::new();
    while !end(sent.len()) {
        let at = Instant::now();
        sent.push((fixture.source.arrive("live"), at));
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    wait_until("all there", || seen.lock().unwrap().len() >= sent.len()).await;
    let seen = seen.lock().unwrap();
    let mut times: Vec<Duration> = sent
        .iter()
        .map(|(number, at)| {
            let came = seen.iter().find(|(seen, _)| seen == number).unwrap();
            came.1.saturating_duration_since(*at)
        })
        .collect();
    times.sort();
    times
}

/// The time within which this percentage of messages arrived.
fn at(times: &[Duration], percent: usize) -> Duration {
    times[(times.len() * percent / 100).min(times.len() - 1)]
}

fn say(what: &str, times: &[Duration]) {
    let [p50, p90, p99, longest] = [50, 90, 99, 100].map(|percent| at(times, percent));
    let count = times.len();
    println!(
        "{what}: {count} new messages, p50 {p50:?}, p90 {p90:?}, p99 {p99:?}, longest {longest:?}"
    );
}

/// Measures how a job with 100,000 dead letters affects new messages.
async fn beside_a_job(start: impl FnOnce(&Control) -> Result<JobStatus, ControlError>) {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .data(Disk::real())
        .start_controlled();
    fill(&fixture, 1, 100_000).await;
    fixture.go_live().await;
    let before = latencies(&fixture, |sent| sent >= 1_000).await;
    say("without a job", &before);
    let control = fixture.control();
    let began = Instant::now();
    let job = start(&control).unwrap();
    let during = latencies(&fixture, |_| {
        control.job(job.id).unwrap().unwrap().state != JobState::Running
    })
    .await;
    say("with a job", &during);
    let ratio = |percent| at(&during, percent).as_secs_f64() / at(&before, percent).as_secs_f64();
    println!(
        "with a job / without: p50 {:.2}, p90 {:.2}, p99 {:.2}",
        ratio(50),
        ratio(90),
        ratio(99)
    );
    let job = control.job(job.id).unwrap().unwrap();
    let took = began.elapsed();
    let rate = Duration::from_secs(job.done).as_secs_f64() / took.as_secs_f64();
    println!("{} done in {took:?}, {rate:.0} a second", job.done);
    assert_eq!((job.state, job.done), (JobState::Done, 100_000));
    fixture.waits(0, (0, 0, 0)).await;
    let p99 = at(&during, 99);
    assert!(p99 < Duration::from_millis(250), "{p99:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures a latency beside a job of 100,000 entries"]
async fn a_job_of_100_000_redrives_leaves_new_traffic_its_latency() {
    beside_a_job(|control| control.start_job(DeadLetterFilter::default())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures a latency beside a job of 100,000 entries"]
async fn a_job_of_100_000_deletes_leaves_new_traffic_its_latency() {
    let deletion = Deletion {
        filter: MessageFilter {
            state: Some(MessageState::DeadLetter),
            ..MessageFilter::default()
        },
        about: "dead letters".to_owned(),
        keeps_archive: true,
        dry_run: false,
        role: DeleteRole::Whole(None),
    };
    beside_a_job(|control| control.delete_messages(deletion, std::sync::Arc::new(()))).await;
}
