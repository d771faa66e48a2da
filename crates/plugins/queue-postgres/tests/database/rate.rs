//! How fast the store is, beside a bare INSERT of the same rows. For a machine with nothing else to
//! do: `cargo test --release -p bridge-queue-postgres --test database rate:: -- --ignored --nocapture`.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    reason = "helpers of measurements: failing loudly is what they are for"
)]

use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{
    BindingKey, Clock, DeliveryStore as _, Message, MessageId, MessageStage, Name, Placement,
    PutTarget, ReadLimit, StoredMessage, SystemClock, Timestamp, Topic, View,
};
use bridge_postgres::PostgresSettings;
use bridge_queue_postgres::{PostgresDatabase, QueueOwner, SharedStore};
use bridge_testkit::{Postgres, ScriptedPermit};
use tokio_postgres::NoTls;

/// The size of each payload.
const SIZE: usize = 256;
/// How many messages wait for their answer at a time, and how many rows a bare INSERT has.
const WINDOW: usize = 4_096;

async fn server() -> Postgres {
    let mut server = Postgres::start().await;
    for (name, value) in [
        ("fsync", "on"),
        ("shared_buffers", "256MB"),
        ("max_wal_size", "4GB"),
        ("autovacuum", "on"),
    ] {
        server.set(name, value).await;
    }
    server
}

async fn store(server: &Postgres) -> SharedStore {
    let settings = PostgresSettings::parse(&server.socket_url(Postgres::USER)).unwrap();
    let permit = Arc::new(ScriptedPermit::default());
    permit.grant(1, Duration::MAX, Duration::ZERO);
    let owner = QueueOwner {
        name: "rate".to_owned(),
        bridge: "rate".to_owned(),
        replica: "rate".to_owned(),
        exclusive: false,
        token: 0,
    };
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let store = SharedStore::new(
        Arc::new(PostgresDatabase::new(settings)),
        owner,
        permit,
        clock,
    );
    store.begin();
    store.opened().await;
    store
}

fn binding() -> BindingKey {
    BindingKey::new(
        Name::parse("route").unwrap(),
        Name::parse("binding").unwrap(),
    )
}

fn message(number: usize) -> Arc<StoredMessage> {
    let now = Timestamp::from_millis(1_700_000_000_000 + number as u64);
    let mut random = [0; 10];
    random[..8].copy_from_slice(&number.to_le_bytes());
    Arc::new(StoredMessage {
        id: MessageId::new(now, random),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: Name::parse("plant").unwrap(),
        received: now,
        message: Message::new(
            Topic::parse(&format!("sensors/{}", number % 100)).unwrap(),
            vec![u8::try_from(number % 256).unwrap(); SIZE],
        ),
    })
}

/// Puts messages with a full window. Returns the time and the median latency.
async fn fill(store: &SharedStore, messages: usize) -> (Duration, Duration) {
    let began = Instant::now();
    let mut latencies = Vec::with_capacity(messages);
    let mut open = std::collections::VecDeque::new();
    for number in 0..messages {
        let to = vec![PutTarget {
            binding: binding(),
            placement: Placement::Queue,
        }];
        open.push_back((Instant::now(), store.put(message(number), to)));
        if open.len() == WINDOW {
            let (put, pending) = open.pop_front().unwrap();
            pending.await.unwrap();
            latencies.push(put.elapsed());
        }
    }
    for (put, pending) in open {
        pending.await.unwrap();
        latencies.push(put.elapsed());
    }
    latencies.sort_unstable();
    (began.elapsed(), latencies[latencies.len() / 2])
}

/// Inserts the same rows without anything else. Returns the time and the median time of an INSERT.
async fn bare(server: &Postgres, messages: usize) -> (Duration, Duration) {
    server
        .sql("CREATE TABLE bare (LIKE bridge_message INCLUDING ALL); GRANT ALL ON bare TO bridge")
        .await;
    let url = server.socket_url(Postgres::USER);
    let (client, connection) = tokio_postgres::connect(&url, NoTls).await.unwrap();
    tokio::spawn(connection);
    let statement = "INSERT INTO bare SELECT number, '{route/binding}', \
         md5(number::text)::uuid, NULL, NULL, 'plant', now(), 'sensors/' || number % 100, \
         payload, 1::int2, false, NULL, $3 FROM unnest($1::int8[], $2::bytea[]) AS new (number, payload)";
    let statement = client.prepare(statement).await.unwrap();
    let (began, mut latencies) = (Instant::now(), Vec::new());
    for first in (0..messages).step_by(WINDOW) {
        let rows = first..(first + WINDOW).min(messages);
        let numbers: Vec<i64> = rows.clone().map(|n| i64::try_from(n).unwrap()).collect();
        let payloads: Vec<Vec<u8>> = rows.map(|n| vec![(n % 256) as u8; SIZE]).collect();
        let asked = Instant::now();
        let size = i32::try_from(SIZE + 10).unwrap();
        client
            .execute(&statement, &[&numbers, &payloads, &size])
            .await
            .unwrap();
        latencies.push(asked.elapsed());
    }
    latencies.sort_unstable();
    let elapsed = began.elapsed();
    server.sql("DROP TABLE bare").await;
    (elapsed, latencies[latencies.len() / 2])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures a rate"]
async fn messages_per_second_beside_a_bare_insert() {
    const MESSAGES: usize = 200_000;
    let server = server().await;
    let store = store(&server).await;
    fill(&store, MESSAGES / 10).await;
    let mut ratios = Vec::new();
    for round in 0..5 {
        let (bare, insert) = bare(&server, MESSAGES).await;
        let (ours, latency) = fill(&store, MESSAGES).await;
        let ratio = bare.as_secs_f64() / ours.as_secs_f64();
        #[expect(clippy::cast_precision_loss, reason = "for people")]
        let rate = |took: Duration| MESSAGES as f64 / took.as_secs_f64();
        println!(
            "round {round}: bare {:.0}/s ({insert:.1?} for {WINDOW} rows), store {:.0}/s \
             ({latency:.1?} for a message with {WINDOW} before it), ratio {ratio:.2}",
            rate(bare),
            rate(ours)
        );
        ratios.push(ratio);
    }
    ratios.sort_by(f64::total_cmp);
    println!("median ratio {:.2}", ratios[ratios.len() / 2]);
    assert!(ratios[ratios.len() / 2] >= 0.5);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures a rate"]
async fn a_long_queue_drains_at_a_constant_rate() {
    let messages: usize = std::env::var("MESSAGES").map_or(5_000_000, |text| text.parse().unwrap());
    let server = server().await;
    let store = store(&server).await;
    let (filled, _) = fill(&store, messages).await;
    println!("filled in {filled:.0?}");
    let limit = ReadLimit {
        entries: 512,
        bytes: 4 << 20,
    };
    let (mut after, mut rates) = (None, Vec::new());
    for _ in 0..10 {
        let (began, mut read) = (Instant::now(), 0);
        while read < messages / 10 {
            let page = store
                .read(&binding(), View::Queue, after, limit)
                .await
                .unwrap();
            if page.is_empty() {
                break;
            }
            let seqs: Vec<_> = page.iter().map(|stored_entry| stored_entry.seq).collect();
            after = seqs.last().copied();
            read += seqs.len();
            store.settle(&binding(), &seqs);
        }
        #[expect(clippy::cast_precision_loss, reason = "for people")]
        let rate = read as f64 / began.elapsed().as_secs_f64();
        println!("{read} messages at {rate:.0}/s");
        rates.push(rate);
    }
    store.flush().await.unwrap();
    let blocks = server.sql("SELECT count(*) FROM bridge_block").await;
    println!("{blocks} blocks are left");
    let slowest = rates.iter().copied().fold(f64::MAX, f64::min);
    let fastest = rates.iter().copied().fold(0.0, f64::max);
    assert!(slowest > fastest / 2.0, "{rates:?}");
}
