//! Random schedules: a real writer or a real reader, with a broker and a network that fail in every
//! way. The tests check that each published message gets exactly one correct answer, that only
//! settled messages are acknowledged, that the order within a connection is kept, that no task
//! stays behind, and that the memory does not grow.
//!
//! They run in simulated time, on connections in memory. The seed decides the faults, but not the
//! jitter of the session, so a failure may need several runs to return.
//!
//! A failure shows its seeds; `SCHEDULE_SEED=<seed>` runs only that schedule.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "only for tests, which have to fail loudly"
)]

mod broker;
mod play;
mod reading;
mod rng;
#[path = "../sessions/world.rs"]
#[expect(dead_code, reason = "the schedules have their own scripts")]
mod world;

use std::ops::Range;
use std::panic::catch_unwind;
use std::time::Duration;

use play::Tally;
use tokio::runtime::Builder;

/// Seeds below this number test a writer, the others a reader.
const OF_A_WRITER: u64 = 1_000;
const SCHEDULES: u64 = 1_300;
/// The memory is first measured after this many schedules, half of them with a writer and half with
/// a reader.
const WARM: u64 = 300;

#[test]
fn schedules_end_each_future_once_and_with_the_truth_and_acknowledge_what_is_settled() {
    if let Ok(seed) = std::env::var("SCHEDULE_SEED") {
        println!("{:?}", run(seed.parse().expect("a number")));
        return;
    }
    run_all(OF_A_WRITER - 300..OF_A_WRITER + 100);
}

#[test]
#[ignore = "long suite: it measures the memory of the process"]
fn a_thousand_schedules_do_not_let_the_memory_grow() {
    run_all(OF_A_WRITER - WARM / 2..OF_A_WRITER + WARM / 2);
    let warm = bridge_testkit::resident_kib();
    run_all(0..SCHEDULES);
    let cold = bridge_testkit::resident_kib();
    assert!(
        cold < warm + 8 * 1024,
        "memory grew from {warm} to {cold} KiB"
    );
}

/// Runs the schedules of these seeds, and checks that they have seen each kind of result.
fn run_all(seeds: Range<u64>) {
    let (mut tally, mut failed) = (Tally::default(), Vec::new());
    let least = (OF_A_WRITER - seeds.start) / 50;
    for seed in seeds {
        match catch_unwind(|| run(seed)) {
            Ok(one) => tally += one,
            Err(_) => failed.push(seed),
        }
    }
    println!("{tally:?}");
    assert!(
        failed.is_empty(),
        "these seeds failed, see above: {failed:?}"
    );
    for count in [
        tally.refused,
        tally.may_have_been_sent,
        tally.never_sent,
        tally.lost,
    ] {
        assert!(
            count as u64 > least,
            "hardly seen, so hardly tested: {tally:?}"
        );
    }
}

/// Runs one schedule in its own runtime, and checks that no task is left.
fn run(seed: u64) -> Tally {
    let runtime = Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .unwrap();
    runtime.block_on(async {
        let tally = if seed < OF_A_WRITER {
            play::play(seed).await
        } else {
            reading::play(seed).await;
            Tally::default()
        };
        let metrics = runtime.metrics();
        bridge_testkit::wait_until("no task is left", Duration::from_secs(20), || {
            metrics.num_alive_tasks() == 0
        })
        .await;
        tally
    })
}
