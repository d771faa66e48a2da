//! Measures how many messages per second the journal stores, by size, on the disk of the target
//! folder. This is a measurement and not a test of correctness.
//!
//! ```console
//! $ cargo test --release -p bridge-queue --test disk rate:: -- --ignored --nocapture
//! ```

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{
    BindingKey, DeliveryStore, Message, MessageId, MessageStage, Name, Placement, PutTarget,
    StoredMessage, Timestamp, Topic,
};
use bridge_queue::{Journal, JournalOptions};
use futures_executor::block_on;

/// How many messages wait for the disk at the same time.
const OPEN: usize = 64;
const ROUND: Duration = Duration::from_secs(1);
const ROUNDS: usize = 5;
const SIZES: [usize; 3] = [256, 64 << 10, 1 << 20];

/// Messages per second. Each message is settled when it is stored.
fn rate(size: usize) -> f64 {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (journal, _) = Journal::open(folder.path(), JournalOptions::default()).unwrap();
    let binding: BindingKey = "route/binding".parse().unwrap();
    let message = Arc::new(StoredMessage {
        id: MessageId::from_bytes([1; 16]),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: Name::parse("plant").unwrap(),
        received: Timestamp::from_millis(1),
        message: Message::new(Topic::parse("t").unwrap(), vec![7; size]),
    });
    let mut open = VecDeque::new();
    let mut stored = 0_u32;
    let start = Instant::now();
    while start.elapsed() < ROUND {
        while open.len() < OPEN {
            let to = PutTarget {
                binding: binding.clone(),
                placement: Placement::Queue,
            };
            open.push_back(journal.put(message.clone(), vec![to]));
        }
        let seq = block_on(open.pop_front().unwrap()).unwrap();
        journal.settle(&binding, &[seq]);
        stored += 1;
    }
    f64::from(stored) / start.elapsed().as_secs_f64()
}

#[test]
#[ignore = "long suite: it measures a rate"]
fn messages_per_second_by_size() {
    let mut rates = SIZES.map(|_| Vec::new());
    for _ in 0..ROUNDS {
        for (rates, size) in rates.iter_mut().zip(SIZES) {
            rates.push(rate(size));
        }
    }
    for (mut rates, size) in rates.into_iter().zip(SIZES) {
        rates.sort_by(f64::total_cmp);
        println!(
            "{size:>8} bytes: {:>8.0} messages/s, {rates:.0?}",
            rates[ROUNDS / 2]
        );
    }
}
