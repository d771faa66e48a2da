//! Tests of a journal without threads: the test does its work step by step.

use bridge_core::{DeliveryStore, Move, MoveResult, StoreFuture};

use super::random::Model;
use super::*;
use crate::simulation::{JournalDriver, NextWake};
use crate::testing::sim::{DiskOp, SimRng};

const SYNC: Duration = Duration::from_millis(3);

/// One run of a journal in the thread of the test.
pub(super) struct Life {
    pub(super) journal: Journal,
    steps: Option<JournalDriver>,
    now: Duration,
}

impl Life {
    fn begin(disk: &SimDisk) -> (Self, RecoveryReport) {
        Self::with(disk, small())
    }

    pub(super) fn with(disk: &SimDisk, options: JournalOptions) -> (Self, RecoveryReport) {
        let opened = Journal::open_in_steps(disk, &folder(), options);
        let (journal, steps, report) = opened.unwrap();
        let life = Self {
            journal,
            steps: Some(steps),
            now: Duration::ZERO,
        };
        (life, report)
    }

    /// Works until the disk is busy, or there is nothing to do now.
    fn step(&mut self) -> NextWake {
        loop {
            let rest = self.step_once();
            if rest != NextWake::Now {
                return rest;
            }
        }
    }

    fn step_once(&mut self) -> NextWake {
        self.steps
            .as_mut()
            .expect("a running process")
            .step(self.now)
    }

    /// Finishes the operation of the disk.
    fn complete_write(&mut self) {
        self.now += SYNC;
        self.steps
            .as_mut()
            .expect("a running process")
            .complete_write();
    }

    fn is_at_disk(&self) -> bool {
        let steps = self.steps.as_ref();
        steps.is_some_and(|steps| steps.unsynced_bytes().is_some())
    }

    /// Works until there is nothing to do now.
    pub(super) fn settle_down(&mut self) -> NextWake {
        loop {
            let rest = self.step();
            if !self.is_at_disk() {
                return rest;
            }
            self.complete_write();
        }
    }

    /// Works until a write of the journal fails. Returns `false` if there is nothing more to do
    /// before that.
    pub(super) fn fails_to_write(&mut self) -> bool {
        loop {
            let rest = self.step_once();
            if self.journal.stats().write_failures > 0 {
                return true;
            }
            if rest != NextWake::Now && !self.is_at_disk() {
                return false;
            }
            self.complete_write();
        }
    }

    pub(super) fn hear<T>(&mut self, pending: StoreFuture<T>) -> Result<T, StoreError> {
        self.settle_down();
        block_on(pending)
    }

    /// Works only until the answer is there. Other work stays unfinished.
    pub(super) fn hear_at_once<T>(&mut self, mut pending: StoreFuture<T>) -> Result<T, StoreError> {
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        loop {
            self.step();
            if let std::task::Poll::Ready(answer) = pending.as_mut().poll(&mut context) {
                return answer;
            }
            self.complete_write();
        }
    }

    pub(super) fn numbers(&mut self, view: View) -> Vec<u64> {
        let page = self.journal.read(&key(0), view, None, ALL);
        self.hear(page).unwrap().iter().map(number).collect()
    }
}

fn is_ready<T>(pending: &mut StoreFuture<T>) -> bool {
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    pending.as_mut().poll(&mut context).is_ready()
}

#[test]
fn i07_a_kill_and_a_power_cut_in_one_thread_lose_nothing_that_was_acknowledged() {
    let disk = SimDisk::new(5);
    let (mut life, _) = Life::begin(&disk);
    let first = life.journal.put(message(1), vec![queue(0)]);
    let first = life.hear(first).unwrap();

    // While the disk is busy with one message, others are stored, settled and read.
    let mut second = life.journal.put(message(2), vec![queue(0)]);
    life.step();
    assert!(life.is_at_disk() && !is_ready(&mut second));
    let third = life.journal.put(message(3), vec![queue(0)]);
    life.journal.settle(&key(0), &[first]);
    let mut page = life.journal.read(&key(0), View::Queue, None, ALL);
    life.step();
    assert!(is_ready(&mut page), "reading waits for the disk's syncs");
    life.complete_write();
    let third = life.hear(third).unwrap();
    let moved = life.journal.apply(Move::DeadLetter {
        binding: key(0),
        seq: third,
        info: given_up(),
    });
    assert_eq!(life.hear(moved), Ok(MoveResult::Done { seq: third }));
    assert_eq!(life.numbers(View::Queue), [2]);

    // Written data that is not durable survives the end of the process, but not always a power cut.
    drop(life.journal.put(message(4), vec![queue(0)]));
    life.step();
    assert!(life.is_at_disk());
    drop(life);
    let (mut life, report) = Life::begin(&disk);
    assert_eq!(report.damage, []);
    assert_eq!(life.numbers(View::Queue), [2, 4]);
    drop(life.journal.put(message(5), vec![queue(0)]));
    life.step();
    disk.cut_power();
    drop(life);
    let (mut life, report) = Life::begin(&disk);
    assert!(report.is_clean(), "{report:?}");
    let left = life.numbers(View::Queue);
    assert!(left == [2, 4] || left == [2, 4, 5], "{left:?}");
    assert_eq!(life.numbers(View::DeadLetters), [3]);
}

#[test]
fn settles_are_written_when_they_are_due_and_a_closed_journal_ends() {
    let disk = SimDisk::default();
    let (mut life, _) = Life::begin(&disk);
    let put = life.journal.put(message(1), vec![queue(0)]);
    let seq = life.hear(put).unwrap();
    life.journal.settle(&key(0), &[seq]);
    let written = life.journal.stats().written_bytes;
    let NextWake::Until(Some(due)) = life.settle_down() else {
        panic!("nothing is due");
    };
    assert_eq!(due, life.now + small().settle_delay);
    assert_eq!(life.journal.stats().written_bytes, written);
    life.now = due;
    assert_eq!(life.settle_down(), NextWake::Until(None));
    assert!(life.journal.stats().written_bytes > written);
    life.journal.close();
    assert_eq!(life.settle_down(), NextWake::Never);
    let late = life.journal.put(message(2), vec![queue(0)]);
    assert_eq!(block_on(late), Err(StoreError::Closed));
}

#[test]
fn the_caller_of_steps_is_woken_for_puts_and_for_reads() {
    use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

    struct Count(AtomicU32);
    impl std::task::Wake for Count {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Relaxed);
        }
    }
    let (mut life, _) = Life::begin(&SimDisk::default());
    let count = Arc::new(Count(AtomicU32::new(0)));
    let put = life.journal.put(message(1), vec![queue(0)]);
    life.hear(put).unwrap();
    let steps = life.steps.as_ref().unwrap();
    steps.wake(&count.clone().into());
    drop(life.journal.put(message(2), vec![queue(0)]));
    assert_eq!(count.0.load(Relaxed), 1);
    drop(life.journal.read(&key(0), View::Queue, None, ALL));
    assert_eq!(count.0.load(Relaxed), 2);
}

/// The beginning of the next segment is written, and the head is updated, while the disk handles a
/// batch.
#[test]
fn a_message_that_begins_a_segment_waits_for_one_more_sync_and_not_for_four() {
    let disk = SimDisk::default();
    let (mut life, _) = Life::begin(&disk);
    let large = |number| message_of(number, vec![0; 17 << 10]);
    let first = life.journal.put(large(1), vec![queue(0)]);
    life.step();
    let second = life.journal.put(large(2), vec![queue(0)]);
    life.step();
    disk.record();
    life.complete_write();
    life.step();
    assert!(life.is_at_disk());
    let operations = disk.recording();
    let before = operations
        .iter()
        .take_while(|op| !matches!(op, DiskOp::Write(_, _, bytes) if bytes.len() > 17 << 10));
    let syncs = before.filter(|op| matches!(op, DiskOp::Sync(_) | DiskOp::SyncFolder(_)));
    assert_eq!(
        syncs.count(),
        2,
        "one for the first message, and one for the folder"
    );
    assert_eq!(segments(&disk).len(), 2);
    life.hear(first).unwrap();
    life.hear(second).unwrap();
}

/// Runs a journal three times on one disk. Each run ends after some steps by a kill or a power cut.
/// Returns the operations of the disk, without the bytes.
fn lives(seed: u64) -> Vec<(u8, usize, usize)> {
    let mut random = SimRng::new(seed);
    let disk = SimDisk::new(seed);
    disk.record();
    let mut model = Model::default();
    let mut done = Vec::new();
    for _ in 0..3 {
        let (mut life, report) = Life::begin(&disk);
        assert!(report.is_clean(), "seed {seed}: {report:?}");
        let mut left = random.below(200);
        let mut chance = SimRng::new(random.below(u64::MAX));
        while life.steps.is_some() {
            let Life {
                journal,
                steps,
                now,
            } = &mut life;
            model.burst_and(journal, &mut random, || {
                while let Some(working) = steps {
                    if left == 0 {
                        *steps = None;
                        return;
                    }
                    left -= 1;
                    *now += Duration::from_micros(500);
                    if working.unsynced_bytes().is_some() && chance.one_in(2) {
                        working.complete_write();
                    }
                    let rest = working.step(*now);
                    if rest != NextWake::Now && working.unsynced_bytes().is_none() {
                        return;
                    }
                }
            });
        }
        drop(life);
        done.extend(disk.recording().iter().map(shape));
        if random.one_in(2) {
            disk.cut_power();
        }
        disk.record();
        let (journal, report) = open(&disk.copy());
        assert!(report.is_clean(), "seed {seed}: {report:?}");
        model.check(&journal, seed);
    }
    done
}

fn shape(op: &DiskOp) -> (u8, usize, usize) {
    match op {
        DiskOp::Name(_) => (0, 0, 0),
        DiskOp::SyncFolder(_) => (1, 0, 0),
        DiskOp::Write(inode, at, bytes) => (2, *inode, at + bytes.len()),
        DiskOp::Cut(inode, len) => (3, *inode, *len),
        DiskOp::Sync(inode) => (4, *inode, 0),
    }
}

#[test]
fn i07_random_runs_in_one_thread_agree_with_a_model_and_are_reproducible() {
    many_lives(20);
}

#[test]
#[ignore = "long suite: it takes 200 runs"]
fn i07_random_runs_in_one_thread_agree_with_a_model_in_200_runs() {
    many_lives(200);
}

fn many_lives(runs: u64) {
    for seed in 0..runs {
        let done = lives(seed);
        if seed < runs / 10 {
            assert_eq!(lives(seed), done, "seed {seed} does something else");
        }
    }
}

#[test]
fn the_time_of_delayed_puts_can_be_changed_in_both_directions() {
    let (mut life, _) = Life::with(&SimDisk::default(), JournalOptions::default());
    let (session, second) = (message(0).session.clone(), Duration::from_secs(1));
    let delay = Some((id(0), second));
    life.journal.resources().delay_puts(&session, delay);
    let mut put = life.journal.put(message(0), vec![queue(0)]);
    for delay in [second / 10, second * 2, second / 10] {
        life.now += second / 20;
        life.journal.resources().reschedule_puts(&session, delay);
        assert_eq!(life.settle_down(), NextWake::Until(Some(life.now + delay)));
        assert!(!is_ready(&mut put));
    }
    life.now += second / 10;
    life.settle_down();
    assert!(is_ready(&mut put));
}

#[test]
fn i07_delayed_puts_and_settles_share_one_sync_and_are_answered_only_after_it() {
    let (mut life, _) = Life::with(&SimDisk::default(), JournalOptions::default());
    let first = life.journal.put(message(0), vec![queue(0)]);
    let (first, session) = (life.hear(first).unwrap(), message(0).session.clone());
    let (before, delay) = (life.journal.stats().syncs, Duration::from_secs(1));
    life.journal
        .resources()
        .delay_puts(&session, Some((id(1), delay)));
    life.journal.settle(&key(0), &[first]);
    let (mut puts, due) = (Vec::new(), life.now + delay);
    for number in 1..10 {
        puts.push(life.journal.put(message(number), vec![queue(0)]));
        assert_eq!(life.settle_down(), NextWake::Until(Some(due)));
        life.now += delay / 9 + Duration::from_micros(1);
    }
    life.step();
    assert!(life.is_at_disk() && !puts.iter_mut().any(is_ready));
    life.settle_down();
    assert!(puts.iter_mut().all(is_ready));
    assert_eq!(life.journal.stats().syncs, before + 1);

    // The caller can end the wait, and so does every other request.
    let mut put = life.journal.put(message(10), vec![queue(0)]);
    life.journal
        .resources()
        .delay_puts(&session, Some((id(11), delay)));
    life.settle_down();
    assert!(is_ready(&mut put));
    let mut put = life.journal.put(message(11), vec![queue(0)]);
    drop(life.journal.flush());
    life.settle_down();
    assert!(is_ready(&mut put));
    // A message of an earlier group may be put late, when the window of its source is full.
    let mut late = life.journal.put(message(10), vec![queue(1)]);
    life.settle_down();
    assert!(is_ready(&mut late));
}
