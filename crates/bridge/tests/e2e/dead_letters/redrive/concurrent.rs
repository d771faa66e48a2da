//! Many redrives of the same dead letters at once, through cut connections and kills.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_testkit::{CutMode, Mosquitto, Proxy, SeededRng, wait_for};
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::checker::Sent;
use super::{Redrive, size};
use crate::fixture::{AdminClient, TIMEOUT};

/// The number of calls. Each of the two clients makes half of them.
const CALLS: usize = 200;
/// In addition, each client redrives the dead letters in groups of this size.
const FEW: usize = 20;
/// How often the bridge is killed.
const KILLS: usize = 2;
/// How often connections are cut before the last kill, and again after it.
const CUTS: usize = 4;
/// The pause between two checks, and before a failed call is repeated.
const PACE: Duration = Duration::from_millis(1);

/// The answer to a call.
struct Answer {
    /// How many kills there were before this answer.
    kills: usize,
    asked: usize,
    status: u16,
    body: Value,
    /// What the destination had received when the answer arrived.
    sent: Sent,
}

/// One of the clients, cheap to clone.
#[derive(Clone)]
struct Client {
    admin: AdminClient,
    /// Whether the calls wait for the results of the messages.
    waits: bool,
    destination: Arc<Mosquitto>,
    kills: Arc<AtomicUsize>,
    answers: Arc<Mutex<Vec<Answer>>>,
    moved_by_jobs: Arc<AtomicU64>,
}

impl Client {
    /// Redrives `ids`, and keeps the answer.
    async fn redrive(&self, ids: &[String]) {
        let body = json!({ "ids": ids }).to_string();
        let query = if self.waits { "?wait=20" } else { "" };
        let path = format!("/dead-letters/redrive{query}");
        let (status, body) = loop {
            let (status, answer) = until_answered(self.admin, &path, &body).await;
            if status != 202 {
                break (status, answer);
            }
            // On a busy machine, the call continues as a job, which only counts its moves.
            let moved = moves_of_job(self.admin, answer["id"].as_str().unwrap()).await;
            self.moved_by_jobs.fetch_add(moved, Ordering::SeqCst);
        };
        let answer = Answer {
            kills: self.kills.load(Ordering::SeqCst),
            asked: ids.len(),
            status,
            body,
            sent: Sent::read(&self.destination.log(), "bridge-cloud"),
        };
        self.answers.lock().unwrap().push(answer);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it makes 200 calls at once, with cuts at random times"]
async fn i21_of_200_redrives_of_the_same_dead_letters_exactly_one_moves_each_whatever_breaks() {
    let count = size("BRIDGE_REDRIVE_ENTRIES", 400);
    let mut redrive = Redrive::with_dead_letters(count).await;
    let letters = redrive.dead_letters().await;
    assert_eq!(letters.len(), count);
    let lines = [
        Proxy::start(redrive.env.admin().0).await,
        Proxy::start(redrive.env.admin().0).await,
    ];
    let kills = Arc::new(AtomicUsize::new(0));
    let answers = Arc::new(Mutex::new(Vec::new()));
    let moved_by_jobs = Arc::new(AtomicU64::new(0));
    let clients = [(0, false), (1, true)].map(|(line, waits): (usize, bool)| Client {
        admin: AdminClient(lines[line].port()),
        waits,
        destination: redrive.env.destination.clone(),
        kills: kills.clone(),
        answers: answers.clone(),
        moved_by_jobs: moved_by_jobs.clone(),
    });
    let ids: Arc<[String]> = letters.keys().cloned().collect();
    // Answers from before a kill must still be true after it. Before the first kill, the clients
    // may make only some of their calls, so that the kill comes in the middle, also on a fast
    // machine.
    let may_ask = Arc::new(Semaphore::new(count / FEW / 2));
    let mut small_calls = JoinSet::new();
    for client in clients.clone() {
        let (ids, may_ask) = (ids.clone(), may_ask.clone());
        small_calls.spawn(async move {
            for few in ids.chunks(FEW) {
                may_ask.acquire().await.unwrap().forget();
                client.redrive(few).await;
            }
        });
    }
    let mut chance = SeededRng::new(20);
    wait_for("an answer", TIMEOUT, async || {
        (!answers.lock().unwrap().is_empty()).then_some(())
    })
    .await;
    let left = redrive.kill().await;
    kills.fetch_add(1, Ordering::SeqCst);
    assert!(0 < left && left < count as u64, "{left} of {count}");
    redrive.env.start_again().await;

    let before = redrive.journal_bytes();
    let mut calls = JoinSet::new();
    for call in 0..CALLS {
        let (client, ids) = (clients[call % 2].clone(), ids.clone());
        calls.spawn(async move { client.redrive(&ids).await });
    }
    may_ask.add_permits(2 * count);
    let all_lines = [&lines[0], &lines[1], redrive.env.uplink()];
    // Look at the size of the journal, because the busy bridge would take too long to answer.
    cut_at_random(&all_lines, &mut chance, || redrive.journal_bytes() > before).await;
    let left = redrive.kill().await;
    kills.fetch_add(1, Ordering::SeqCst);
    redrive.env.start_again().await;
    println!("{left} were left after the last kill");
    // There are no more kills, so every call gets an answer.
    cut_at_random(&[redrive.env.uplink()], &mut chance, || {
        while let Some(ended) = calls.try_join_next() {
            ended.unwrap();
        }
        calls.is_empty()
    })
    .await;
    while let Some(ended) = small_calls.join_next().await {
        ended.unwrap();
    }
    redrive.all_came(count).await;
    let metrics = redrive.env.metrics().await;
    let moved = metrics.whole("bridge_redrive_total", &[("outcome", "moved")]);
    assert_eq!(moved.unwrap_or(0), left, "moves since the last kill");
    let answers = answers.lock().unwrap();
    assert!(answers.len() >= CALLS);
    let told = are_true(&answers, &letters) + moved_by_jobs.load(Ordering::SeqCst);
    assert!(told >= left, "{told} of {left} moves were told");
}

/// Repeats a call until it is answered. If the connection breaks, nobody knows what was done.
async fn until_answered(admin: AdminClient, path: &str, body: &str) -> (u16, Value) {
    let end = Instant::now() + 4 * TIMEOUT;
    loop {
        // A call without an answer may have moved some dead letters as well.
        let answer = admin.try_ask_within(4 * TIMEOUT, "POST", path, body).await;
        match answer {
            Ok(answer) if [200, 202, 207].contains(&answer.status) => {
                return (answer.status, serde_json::from_str(&answer.body).unwrap());
            }
            // Too many calls are running, or the bridge cannot serve yet.
            Ok(answer) => assert!([429, 503].contains(&answer.status), "{}", answer.body),
            Err(error) => assert!(Instant::now() < end, "no answer: {error}"),
        }
        sleep(PACE).await;
    }
}

/// How many dead letters the job has moved at its end. A kill ends it without a count.
async fn moves_of_job(admin: AdminClient, id: &str) -> u64 {
    let path = format!("/jobs/{id}");
    let end = Instant::now() + 4 * TIMEOUT;
    loop {
        match admin.try_ask_within(TIMEOUT, "GET", &path, "").await {
            Ok(answer) if answer.status == 404 => return 0,
            Ok(answer) if answer.status == 200 => {
                let job: Value = serde_json::from_str(&answer.body).unwrap();
                if job["state"] != "running" {
                    return job["done"].as_u64().unwrap();
                }
            }
            // The connection was cut, or the bridge cannot serve yet.
            _ => {}
        }
        assert!(Instant::now() < end, "the job {id} does not end");
        sleep(Duration::from_millis(100)).await;
    }
}

/// Cuts the connections at random moments until `enough` returns true.
async fn cut_at_random(lines: &[&Proxy], chance: &mut SeededRng, mut enough: impl FnMut() -> bool) {
    let end = Instant::now() + 4 * TIMEOUT;
    let mut next = Instant::now() + Duration::from_millis(chance.below(400));
    let mut made = 0;
    while !enough() {
        assert!(Instant::now() < end, "waited in vain");
        if made < CUTS && Instant::now() >= next {
            let how = [CutMode::Reset, CutMode::Finish][usize::from(chance.below(2) == 1)];
            let line = usize::try_from(chance.below(lines.len() as u64)).unwrap();
            lines[line].cut(how);
            made += 1;
            next += Duration::from_millis(20 + chance.below(800));
        }
        sleep(PACE).await;
    }
}

/// Checks that the answers agree with each other and with the received messages. Returns how many
/// moves they report.
fn are_true(answers: &[Answer], letters: &BTreeMap<String, String>) -> u64 {
    let mut moved: BTreeMap<&str, u32> = BTreeMap::new();
    let mut now: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for answer in answers {
        let results = answer.body["results"].as_array().unwrap();
        assert_eq!(results.len(), answer.asked);
        let mut of_this = 0;
        let sent = answer.sent.topics();
        for result in results {
            let text = |field: &str| result[field].as_str();
            let id = text("id").unwrap();
            let topic = letters[id].as_str();
            match text("outcome").unwrap() {
                "moved" => {
                    of_this += 1;
                    *moved.entry(id).or_default() += 1;
                    match text("verdict") {
                        Some("delivered") => assert!(sent.contains(topic), "{result}"),
                        None | Some("queued") => {}
                        Some(other) => panic!("{other}: {result}"),
                    }
                }
                "already_redriven" => {}
                // After a kill, the bridge does not remember earlier redrives.
                "not_found" => {
                    assert!(answer.kills > 0, "{result}");
                    continue;
                }
                other => panic!("{other}: {result}"),
            }
            now.entry(id)
                .or_default()
                .insert(text("message_id").unwrap());
        }
        assert_eq!(answer.body["moved"], of_this);
        let all = of_this == answer.asked;
        assert_eq!(answer.status, if all { 200 } else { 207 });
    }
    for (id, times) in &moved {
        assert_eq!(*times, 1, "{id} was moved by more than one");
    }
    for (id, told) in &now {
        assert_eq!(told.len(), 1, "{id} became {told:?}");
    }
    let before = answers.iter().filter(|answer| answer.kills < KILLS).count();
    let told = moved.len();
    println!("{told} moves were told, {before} answers came before the last kill");
    told as u64
}
