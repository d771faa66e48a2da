//! A store that fails when a test tells it to.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use bridge_core::{
    BindingKey, DeadLetterSelector, DeliveryStore, Move, MoveResult, PutTarget, ReadFrom,
    ReadLimit, Reason, Seq, Store, StoreError, StoreFuture, StoreUsage, StoredEntry, StoredMessage,
    View,
};
use tokio::sync::{oneshot, watch};

/// A write request to a store.
#[derive(Debug, Clone, Copy)]
pub enum WriteKind<'a> {
    /// A message for these destinations.
    Put(&'a [PutTarget]),
    /// A move from one view to another.
    Move(&'a Move),
    /// A flush.
    Flush,
}

type FailureRule = Box<dyn Fn(WriteKind<'_>) -> Option<StoreError> + Send + Sync>;

/// Wraps another store. While failing is switched on, some or all writes fail. As the contract of
/// [`DeliveryStore::put`] says, a put does not overtake a failed one until its binding is resumed.
pub struct FailingStore<S> {
    store: S,
    failing: FailureRule,
    on: AtomicBool,
    failed: AtomicU64,
    puts: AtomicU64,
    moves: AtomicU64,
    behind: Mutex<BTreeSet<BindingKey>>,
    answering: watch::Sender<bool>,
    /// Moves up to this number are answered.
    answering_moves: watch::Sender<u64>,
    holding_next: Mutex<Option<oneshot::Receiver<()>>>,
    failing_moves: Mutex<Option<StoreError>>,
    failing_reads: Mutex<Option<StoreError>>,
    failing_entries: Mutex<Vec<Seq>>,
}

impl<S: Store> FailingStore<S> {
    /// Wraps `store`. While it has to [fail][Self::fail], each write for which `failing` returns an
    /// error fails with this error.
    pub fn new(
        store: S,
        failing: impl Fn(WriteKind<'_>) -> Option<StoreError> + Send + Sync + 'static,
    ) -> Self {
        Self {
            store,
            failing: Box::new(failing),
            on: AtomicBool::new(false),
            failed: AtomicU64::new(0),
            puts: AtomicU64::new(0),
            moves: AtomicU64::new(0),
            behind: Mutex::default(),
            answering: watch::Sender::new(true),
            answering_moves: watch::Sender::new(u64::MAX),
            holding_next: Mutex::default(),
            failing_moves: Mutex::default(),
            failing_reads: Mutex::default(),
            failing_entries: Mutex::default(),
        }
    }

    /// Switches failing on or off.
    pub fn fail(&self, failing: bool) {
        self.on.store(failing, Ordering::SeqCst);
    }

    /// If `answering` is false, puts are still carried out, but their answers wait until this is
    /// true again.
    pub fn answer(&self, answering: bool) {
        self.answering.send_replace(answering);
    }

    /// Holds the answer of the next put until the returned value is dropped. The put itself is
    /// carried out.
    #[must_use]
    pub fn hold_next(&self) -> oneshot::Sender<()> {
        let (held, until_dropped) = oneshot::channel();
        *self.holding_next.lock().unwrap() = Some(until_dropped);
        held
    }

    /// If `answering` is false, moves are still carried out, but their answers wait until this is
    /// true again.
    pub fn answer_moves(&self, answering: bool) {
        let most = if answering { u64::MAX } else { 0 };
        self.answer_moves_up_to(most);
    }

    /// Answers the first `most` moves, counted like [`Self::moves`]. Later moves are carried out,
    /// but their answers wait.
    pub fn answer_moves_up_to(&self, most: u64) {
        self.answering_moves.send_replace(most);
    }

    /// Makes moves fail with this error, or work again.
    pub fn fail_moves(&self, failure: Option<StoreError>) {
        *self.failing_moves.lock().unwrap() = failure;
    }

    /// Makes reads fail with this error, or work again.
    pub fn fail_reads(&self, failure: Option<StoreError>) {
        *self.failing_reads.lock().unwrap() = failure;
    }

    /// Makes these entries unreadable, as a disk does that fails on some of its blocks.
    pub fn fail_entries(&self, entries: &[Seq]) {
        *self.failing_entries.lock().unwrap() = entries.to_vec();
    }

    fn read_failure(&self) -> Option<StoreError> {
        self.failing_reads.lock().unwrap().clone()
    }

    /// How many writes have failed. A put that was refused only because an earlier one had failed
    /// does not count.
    pub fn failed(&self) -> u64 {
        self.failed.load(Ordering::SeqCst)
    }

    /// How many puts were passed on. Each is one record.
    pub fn puts(&self) -> u64 {
        self.puts.load(Ordering::SeqCst)
    }

    /// How many moves were passed on.
    pub fn moves(&self) -> u64 {
        self.moves.load(Ordering::SeqCst)
    }

    fn failure(&self, write: WriteKind<'_>) -> Option<StoreError> {
        let on = self.on.load(Ordering::SeqCst);
        let failure = on.then(|| (self.failing)(write)).flatten();
        self.failed
            .fetch_add(u64::from(failure.is_some()), Ordering::SeqCst);
        failure
    }
}

/// Returns the result of `made` as soon as `answering` has the wanted value.
fn answered<T: Send + 'static, S: Send + Sync + 'static>(
    made: StoreFuture<T>,
    answering: &watch::Sender<S>,
    wanted: impl FnMut(&S) -> bool + Send + 'static,
) -> StoreFuture<T> {
    let mut answering = answering.subscribe();
    Box::pin(async move {
        let made = made.await;
        // If the sender is gone, the test has ended and nothing holds the answer.
        let _ = answering.wait_for(wanted).await;
        made
    })
}

fn failed<T: Send + 'static>(failure: StoreError) -> StoreFuture<T> {
    Box::pin(async { Err(failure) })
}

impl<S: fmt::Debug> fmt::Debug for FailingStore<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FailingStore")
            .field("store", &self.store)
            .field("on", &self.on)
            .field("behind", &self.behind)
            .finish_non_exhaustive()
    }
}

impl<S: Store> DeliveryStore for FailingStore<S> {
    fn put(&self, message: Arc<StoredMessage>, to: Vec<PutTarget>) -> StoreFuture<Seq> {
        let mut behind = self.behind.lock().unwrap();
        let failure = if to.iter().any(|to| behind.contains(&to.binding)) {
            Some(StoreError::Behind)
        } else {
            self.failure(WriteKind::Put(&to))
        };
        if let Some(failure) = failure {
            behind.extend(to.into_iter().map(|to| to.binding));
            return failed(failure);
        }
        self.puts.fetch_add(1, Ordering::SeqCst);
        let made = self.store.put(message, to);
        let made = answered(made, &self.answering, |answering| *answering);
        let Some(until_dropped) = self.holding_next.lock().unwrap().take() else {
            return made;
        };
        Box::pin(async move {
            let made = made.await;
            // Dropping the sender ends this with an error, which is the signal.
            let _ = until_dropped.await;
            made
        })
    }

    fn resume(&self, binding: &BindingKey) {
        self.behind.lock().unwrap().remove(binding);
        self.store.resume(binding);
    }

    fn settle(&self, binding: &BindingKey, done: &[Seq]) {
        self.store.settle(binding, done);
    }

    fn apply(&self, change: Move) -> StoreFuture<MoveResult> {
        let failure = self.failing_moves.lock().unwrap().clone();
        if let Some(failure) = failure.or_else(|| self.failure(WriteKind::Move(&change))) {
            return failed(failure);
        }
        let number = self.moves.fetch_add(1, Ordering::SeqCst) + 1;
        let made = self.store.apply(change);
        answered(made, &self.answering_moves, move |most| number <= *most)
    }

    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        if let Some(failure) = self.read_failure() {
            return failed(failure);
        }
        let page = self.store.read(binding, view, after, limit);
        let failing = self.failing_entries.lock().unwrap().clone();
        Box::pin(async move {
            let mut page = page.await?;
            for entry in page.iter_mut().filter(|it| failing.contains(&it.seq)) {
                entry.message = Err(StoreError::Io {
                    action: "read",
                    place: "the test".into(),
                    error: "input/output error".into(),
                });
            }
            Ok(page)
        })
    }

    fn usage(&self, binding: &BindingKey) -> StoreUsage {
        self.store.usage(binding)
    }

    fn flush(&self) -> StoreFuture<()> {
        match self.failure(WriteKind::Flush) {
            Some(failure) => failed(failure),
            None => self.store.flush(),
        }
    }
}

impl<S: Store> Store for FailingStore<S> {
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>> {
        match self.read_failure() {
            Some(failure) => failed(failure),
            None => self.store.read_dead_letters(binding, which, from, limit),
        }
    }

    fn count_dead_letters_by_reason(
        &self,
        binding: &BindingKey,
    ) -> StoreFuture<Vec<(Reason, u64)>> {
        match self.read_failure() {
            Some(failure) => failed(failure),
            None => self.store.count_dead_letters_by_reason(binding),
        }
    }

    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64> {
        match self.read_failure() {
            Some(failure) => failed(failure),
            None => self.store.count_dead_letters(binding, which),
        }
    }

    fn bindings(&self) -> Vec<BindingKey> {
        self.store.bindings()
    }

    fn scrub(&self) -> StoreFuture<Vec<String>> {
        self.store.scrub()
    }
}
