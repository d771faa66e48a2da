//! Writes a trail with many messages and searches it:
//! `cargo run -p bridge-trail --release --example week -- FOLDER MILLIONS RATE [keys]`. With 0 millions it only searches
//! an existing trail.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::similar_names,
    reason = "a measurement that is run by hand"
)]

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{BindingKey, MessageId, Name, Timestamp, Topic, TopicFilter};
use bridge_trail::{
    MessageOutcome, MessagePath, OutcomeKind, PayloadDigest, Trail, TrailFolder, TrailQuery,
    TrailRecord, TrailRetention, VerifyOptions, verify,
};

/// The key of message `n`. Keys are not in order, so that they do not compress unusually well.
fn key(n: u64) -> String {
    format!("ORDER-{:08}", n * 48_271 % 99_999_989)
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut args = std::env::args().skip(1);
    let folder = PathBuf::from(args.next().ok_or("FOLDER")?);
    let millions: u64 = args.next().ok_or("MILLIONS")?.parse()?;
    let rate: u64 = args.next().ok_or("RATE")?.parse()?;
    let has_keys = args.next().is_some();
    let storage = Arc::new(TrailFolder::new(&folder));
    let name = |text: &str| Name::parse(text);
    let paths = (0..1_000)
        .map(|n| {
            Ok(MessagePath {
                binding: Some(BindingKey::new(name("telemetry")?, name("cloud")?)),
                session: name("plant")?,
                topic: Topic::parse(&format!("hall-{}/machine-{n}/temperature", n % 10))?,
                sent_to: Some(Topic::parse(&format!(
                    "plants/7/hall-{}/machine-{n}/temperature",
                    n % 10
                ))?),
            })
        })
        .collect::<Result<Vec<MessagePath>, Box<dyn std::error::Error>>>()?;
    let mut random = 1_u64;
    let mut next = || {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        random >> 33
    };
    let limits = TrailRetention {
        keep: Duration::from_secs(30 * 86_400),
        max_bytes: 8 << 30,
    };
    let start = 1_764_486_000_000;
    let count = millions * 1_000_000;
    let began = Instant::now();
    let mut writer = bridge_trail::testing::TrailWriter::open(
        storage.clone(),
        limits,
        bridge_trail::AuditOptions::default(),
        Timestamp::from_millis(start),
    )?;
    let mut n = 0;
    let rare = MessagePath {
        topic: Topic::parse("rare/one")?,
        ..paths[0].clone()
    };
    while n < count {
        let records: Vec<TrailRecord> = (0..rate)
            .map(|i| {
                let at = Timestamp::from_millis(start + (n + i) * 1_000 / rate);
                let mut rest = [7; 10];
                rest[6..].copy_from_slice(&((n + i) as u32).to_be_bytes());
                let took = Duration::from_micros(200 + next() % 1_500);
                TrailRecord {
                    id: MessageId::new(at, rest),
                    cause: None,
                    original: None,
                    is_resent: false,
                    clock_period: None,
                    message_path: if n + i == 1_234_567 {
                        rare.clone()
                    } else {
                        paths[(next() % 1_000) as usize].clone()
                    },
                    ended: at.after(took),
                    took,
                    outcome: MessageOutcome::Delivered,
                    entry: None,
                    size: 18 + next() % 8,
                    digest: PayloadDigest::of(&next().to_le_bytes()),
                    key: has_keys.then(|| key(n + i)),
                }
            })
            .collect();
        n += rate;
        let now = records[records.len() - 1].ended;
        writer.write(records, 0, now)?;
    }
    let size: u64 = std::fs::read_dir(&folder)?
        .map(|f| f.unwrap().metadata().unwrap().len())
        .sum();
    println!(
        "{count} records in {:?}: {:.2} bytes each",
        began.elapsed(),
        size as f64 / count as f64
    );
    let trail = Trail::reading(storage.clone(), false);
    for (what, filter) in [
        ("one of 1,000 topics", "hall-7/machine-7/temperature"),
        ("a rare topic", "rare/#"),
        ("no such topic", "nothing/#"),
    ] {
        let began = Instant::now();
        let query = TrailQuery {
            topics: TopicFilter::parse(filter)?.into(),
            ..TrailQuery::default()
        };
        let found = trail.search(&query, 100)?;
        println!(
            "{what}: {} found in {:?}",
            found.records.len(),
            began.elapsed()
        );
    }
    for (what, key, digest) in [
        ("an old key", Some(key(7)), None),
        ("a key in the middle", Some(key(9_876_543)), None),
        ("no such key", Some("ORDER-X".to_owned()), None),
        ("no such payload", None, Some(PayloadDigest::of(b""))),
    ] {
        let began = Instant::now();
        let query = TrailQuery {
            key,
            digest,
            ..TrailQuery::default()
        };
        let found = trail.search(&query, 100)?;
        assert!(found.next.is_none(), "the search is not complete");
        println!(
            "{what}: {} found in {:?}",
            found.records.len(),
            began.elapsed()
        );
    }
    let began = Instant::now();
    let failed = TrailQuery {
        end: Some(OutcomeKind::DeadLetter),
        ..TrailQuery::default()
    };
    let found = trail.search(&failed, 100)?;
    println!(
        "not delivered: {} found in {:?}",
        found.records.len(),
        began.elapsed()
    );
    let began = Instant::now();
    let verified = verify(&*storage, &VerifyOptions::default())?;
    println!(
        "verified {} records in {:?}",
        verified.records,
        began.elapsed()
    );
    Ok(())
}
