//! The parts of a runtime for these tests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use bridge_core::{
    Backoff, BindingKey, BoxFuture, Clock, Delivery, DeliveryStore as _, MarkOwnedError, Message,
    Move, Name, Placement, QoS, ReadLimit, Sink, Source, SourceState, StoreError, StoredEntry,
    Subscription, Template, Timestamp, Topic, TopicFilter, View,
};
use bridge_runtime::{
    BindingSpec, CatchUp, DeadLetterBounds, DeferralSpec, DeliveryMode, OnDeadLettersFull,
    OnExpired, OnFull, QueueBounds, RetainPolicy, RouteSpec, Runtime, RuntimeParts,
};
use bridge_testkit::memory_broker::MemorySource;
use bridge_testkit::{FailingStore, MemoryStore, SteadySink, WriteKind};
use prometheus::Registry;

pub(crate) fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

pub(crate) fn asking(filter: &str) -> Subscription {
    Subscription {
        filter: TopicFilter::parse(filter).unwrap(),
        qos: QoS::AtLeastOnce,
        no_local: false,
    }
}

pub(crate) fn message(payload: &str) -> Message {
    Message::new(Topic::parse("t").unwrap(), payload.to_owned())
}

/// Tokio's paused time, which only advances when all tasks wait.
#[derive(Debug)]
pub(crate) struct PausedClock(tokio::time::Instant);

impl PausedClock {
    pub(crate) fn new() -> Self {
        Self(tokio::time::Instant::now())
    }
}

impl Clock for PausedClock {
    fn wall(&self) -> Timestamp {
        Timestamp::from_millis(1_764_486_000_000).after(self.0.elapsed())
    }
    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }
}

/// A source whose subscriptions are never marked as owned.
#[derive(Debug)]
pub(crate) struct Unmarked<S>(pub(crate) S);

/// A source whose server refuses the first calls that mark a subscription.
#[derive(Debug)]
pub(crate) struct Reluctant(pub(crate) MemorySource, pub(crate) AtomicI32);

impl Source for Reluctant {
    fn next(&self) -> BoxFuture<'_, Option<Delivery>> {
        assert!(
            self.1.load(Ordering::SeqCst) < 0,
            "a message is taken before the mark"
        );
        self.0.next()
    }
    fn mark_subscription_owned<'a>(
        &'a self,
        stream: &'a TopicFilter,
        group: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), MarkOwnedError>> {
        Box::pin(async move {
            tokio::time::sleep(Duration::from_secs(1)).await;
            if self.1.fetch_sub(1, Ordering::SeqCst) > 0 {
                return Err(MarkOwnedError::Server("not now".to_owned()));
            }
            self.0.mark_subscription_owned(stream, group).await
        })
    }
    fn state(&self) -> SourceState {
        self.0.state()
    }
    fn close(&self) -> BoxFuture<'_, ()> {
        self.0.close()
    }
}

impl<S: Source> Source for Unmarked<S> {
    fn next(&self) -> BoxFuture<'_, Option<Delivery>> {
        self.0.next()
    }
    fn state(&self) -> SourceState {
        self.0.state()
    }
    fn close(&self) -> BoxFuture<'_, ()> {
        self.0.close()
    }
}

/// A store in memory that cannot write dead letters.
pub(crate) type NoDeadLetterStore = FailingStore<MemoryStore>;

/// Creates a store that fails until `fail(false)` is called.
pub(crate) fn outage() -> NoDeadLetterStore {
    let store = FailingStore::new(MemoryStore::new(), |write| {
        let dead = match write {
            WriteKind::Put(to) => to
                .iter()
                .any(|to| matches!(to.placement, Placement::DeadLetter(_))),
            WriteKind::Move(change) => matches!(change, Move::DeadLetter { .. }),
            WriteKind::Flush => false,
        };
        dead.then(|| failure("the dead letters"))
    });
    store.fail(true);
    store
}

/// Like [`outage`], but the queue takes no message either. So the source has to keep each one.
pub(crate) fn outage_with_queue() -> NoDeadLetterStore {
    let store = FailingStore::new(MemoryStore::new(), |write| {
        matches!(write, WriteKind::Put(_)).then(|| failure("the store"))
    });
    store.fail(true);
    store
}

fn failure(place: &str) -> StoreError {
    StoreError::Io {
        action: "write",
        place: place.to_owned(),
        error: "outage".to_owned(),
    }
}

/// One route from `reader` to one binding.
pub(crate) struct Running {
    /// Fails on every message without a verdict, until `answer_with` is called.
    pub(crate) sink: Arc<SteadySink>,
    store: Arc<NoDeadLetterStore>,
    registry: Registry,
    runtime: Runtime,
}

impl Running {
    pub(crate) fn start(source: Arc<dyn Source>, store: Arc<NoDeadLetterStore>) -> Self {
        Self::adjusted(source, store, |_| {})
    }

    pub(crate) fn adjusted(
        source: Arc<dyn Source>,
        store: Arc<NoDeadLetterStore>,
        adjust: impl FnOnce(&mut BindingSpec),
    ) -> Self {
        let sink = Arc::new(SteadySink::default());
        sink.fail();
        let registry = Registry::new();
        let mut binding = BindingSpec {
            name: name("binding"),
            sink: name("writer"),
            topic: Template::parse_topic("{topic}").unwrap(),
            qos: None,
            retain: RetainPolicy::Keep,
            max_in_flight: 50.try_into().unwrap(),
            queue: QueueBounds {
                max_entries: 1_000,
                max_bytes: 1 << 20,
                on_full: OnFull::Backpressure,
                max_age: None,
                qos0: bridge_runtime::Qos0Policy::Keep,
                keep: bridge_runtime::KeepPolicy::All,
            },
            deferral: DeferralSpec {
                window: Duration::from_secs(900),
                retry_interval: Duration::from_secs(120),
                max_entries: 1_000,
                max_bytes: 1 << 20,
            },
            dead_letters: DeadLetterBounds {
                max_entries: 1_000,
                max_bytes: 1 << 20,
                on_full: OnDeadLettersFull::DiscardNewest,
            },
            max_attempts: 5.try_into().unwrap(),
            on_expired: OnExpired::Drop,
            queue_key: "route/binding@writer@test".parse().unwrap(),
            retired: false,
            catch_up: CatchUp::default(),
            max_hops: None,
            envelope: bridge_core::Envelope {
                order_by: Some(bridge_core::OrderBy::Topic),
                ..Default::default()
            },
            response_topics: [].into(),
            steps: Vec::new(),
        };
        adjust(&mut binding);
        let runtime = Runtime::start(RuntimeParts {
            memory: bridge_core::MemoryBudget::default(),
            routes: vec![RouteSpec {
                name: name("route"),
                source: name("reader"),
                subscriptions: vec![asking("t")],
                except: Vec::new(),
                unpack: Vec::new(),
                retained_replays: bridge_runtime::ReplayPolicy::Forward,
                ordered_by: None,
                expect_every: None,
                retired: false,
                moved_from: None,
                trail_key: None,
                archive: bridge_runtime::ArchivePolicy::Off,
                source_id: None,
                steps: Vec::new(),
                mode: DeliveryMode::StoreAndForward,
                bindings: vec![binding],
            }],
            sources: BTreeMap::from([(name("reader"), source)]),
            sinks: BTreeMap::from([(name("writer"), sink.clone() as Arc<dyn Sink>)]),
            store: store.clone(),
            clock: Arc::new(PausedClock::new()),
            registry: registry.clone(),
            backoff: Backoff::try_new(Duration::from_secs(1), Duration::from_secs(30)).unwrap(),
            trail: bridge_runtime::Trail::default(),
            annotate: None,
        });
        Self {
            sink,
            store,
            registry,
            runtime: runtime.unwrap(),
        }
    }

    /// Whether the binding is on the live path.
    pub(crate) fn is_live(&self) -> bool {
        self.runtime.overview().status().bindings[0].state == "live"
    }

    /// The number of messages that are not settled.
    pub(crate) fn open(&self) -> u64 {
        self.runtime.overview().status().bindings[0].open
    }

    /// The number of messages for which the worker counts attempts.
    pub(crate) fn counted(&self) -> u64 {
        self.metric("bridge_counted_attempts")
    }

    /// Whether a message waits because its dead letter cannot be written.
    pub(crate) fn holds_a_dead_letter(&self) -> bool {
        self.runtime.overview().status().bindings[0].held_dead_letters == 1
    }

    /// Leaves the messages in memory with the source, which delivers them again.
    pub(crate) fn leave(&self) {
        self.runtime.leave_unstored(&[name("route")].into());
    }

    /// How often a message was left with the source.
    pub(crate) fn left(&self) -> u64 {
        self.metric("bridge_left_at_source_total")
    }

    fn metric(&self, wanted: &str) -> u64 {
        self.runtime.overview().refresh_metrics(&|_| false);
        let families = self.registry.gather();
        let family = families.iter().find(|family| family.name() == wanted);
        let metrics = family.unwrap().get_metric().iter();
        let values = metrics.map(|m| m.get_counter().get_value() + m.get_gauge().get_value());
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        let value = values.sum::<f64>() as u64;
        value
    }

    pub(crate) async fn dead_letters(&self) -> Vec<StoredEntry> {
        let limit = ReadLimit {
            entries: usize::MAX,
            bytes: u64::MAX,
        };
        let key = "route/binding@writer@test".parse::<BindingKey>().unwrap();
        let read = self.store.read(&key, View::DeadLetters, None, limit);
        read.await.unwrap()
    }

    pub(crate) async fn stop(self) {
        self.runtime.shutdown(Duration::ZERO).await.unwrap();
    }
}
