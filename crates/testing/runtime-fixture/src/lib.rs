//! A runtime between a test source and test sinks, over a real journal. The tests of `bridge-runtime`
//! and of `bridge-control` share it.
//!
//! The functions return boxed futures, because each test program would compile an `async fn` again.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::missing_panics_doc,
    reason = "test code should fail loudly"
)]

pub mod steps;

mod sink;
mod source;
mod store;

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Backoff, BindingKey, Clock, DeliveryStore, ManualClock, Name, QoS, ReadLimit, Sink, Source,
    StoredEntry, Subscription, Template, TopicFilter, View,
};
use bridge_runtime::{
    BindingSpec, BindingStatus, CatchUp, DeadLetterBounds, DeferralSpec, DeliveryMode,
    OnDeadLettersFull, OnExpired, OnFull, QueueBounds, RetainPolicy, RouteSpec, Runtime,
    RuntimeParts,
};
use bridge_testkit::TokioClock;
use bridge_trail::{OutcomeKind, Trail, TrailQuery};
use futures_util::future::LocalBoxFuture;
use prometheus::Registry;

pub use self::sink::{SinkReply, TestSink};
pub use self::source::TestSource;
use self::store::TrailKeeper;
pub use self::store::{Disk, SwitchedStore};

/// The name with this text.
pub fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// The key under which the store has the messages of a binding.
pub fn queue_key(binding: &str) -> BindingKey {
    format!("route/{binding}@{binding}@test").parse().unwrap()
}

/// The key of a binding of the route.
pub fn key(binding: &str) -> BindingKey {
    BindingKey::new(name("route"), name(binding))
}

/// How long to wait for an expected event. A worker wakes after 30 s in any case (I11). This time
/// is shorter, so that a missing wake-up fails the test.
const TIMEOUT: Duration = Duration::from_secs(25);
/// How long a stop may wait for unsettled messages.
const DRAIN: Duration = Duration::from_secs(60);
/// A stop that only waits for the disk is shorter than this.
pub const NOT_WAITED: Duration = Duration::from_millis(100);

/// Waits until `condition` holds. `what` names it in the failure.
pub fn wait_until<'a>(
    what: &'a str,
    condition: impl FnMut() -> bool + 'a,
) -> LocalBoxFuture<'a, ()> {
    wait_until_boxed(what, Box::new(condition))
}

fn wait_until_boxed<'a>(
    what: &'a str,
    condition: Box<dyn FnMut() -> bool + 'a>,
) -> LocalBoxFuture<'a, ()> {
    Box::pin(bridge_testkit::wait_until(what, TIMEOUT, condition))
}

/// A route named `route` from `#` to one binding for each sink.
pub struct Fixture {
    /// The source of the route.
    pub source: Arc<TestSource>,
    /// The sink of each binding.
    pub sinks: Vec<Arc<TestSink>>,
    /// The store of the runtime.
    pub store: Arc<SwitchedStore>,
    /// The metrics.
    pub registry: Registry,
    /// The runtime under test.
    pub runtime: Runtime,
    /// The disk of the journal.
    pub data: Disk,
    /// The trail of this run.
    pub trail: Trail,
    _trail_keeper: TrailKeeper,
}

/// The settings of the fixture.
pub struct Setup {
    mode: DeliveryMode,
    bindings: usize,
    adjust: Box<dyn Fn(&mut BindingSpec)>,
    data: Disk,
    clock: Arc<dyn Clock>,
    sink: Option<Arc<dyn Sink>>,
}

impl Setup {
    /// One binding, on a simulated disk.
    pub fn new(mode: DeliveryMode) -> Self {
        Self {
            mode,
            bindings: 1,
            adjust: Box::new(|_| {}),
            data: Disk::simulated(),
            clock: Arc::new(TokioClock::new()),
            sink: None,
        }
    }

    /// Uses this many bindings, named `b0`, `b1` and so on.
    pub fn bindings(mut self, count: usize) -> Self {
        self.bindings = count;
        self
    }

    /// Limits each queue. This replaces an earlier [`Self::adjust`].
    pub fn queue(self, max_entries: u64, on_full: OnFull) -> Self {
        self.adjust(move |spec| {
            spec.queue.max_entries = max_entries;
            spec.queue.on_full = on_full;
        })
    }

    /// Changes the settings of each binding.
    pub fn adjust(mut self, adjust: impl Fn(&mut BindingSpec) + 'static) -> Self {
        self.adjust = Box::new(adjust);
        self
    }

    /// Uses a clock that the test controls.
    pub fn clock<C: Clock + 'static>(mut self, clock: &Arc<C>) -> Self {
        self.clock = clock.clone();
        self
    }

    /// Uses a clock that stands still, so that no message is written only because it waits (I31).
    pub fn stopped_clock(self) -> Self {
        self.clock(&Arc::new(ManualClock::new(TokioClock::START)))
    }

    /// Sends to this sink instead of the test sinks.
    pub fn sink(mut self, sink: Arc<dyn Sink>) -> Self {
        self.sink = Some(sink);
        self
    }

    /// Uses this disk, for example with the data of an earlier run.
    pub fn data(mut self, data: Disk) -> Self {
        self.data = data;
        self
    }

    /// The route that the fixture would start.
    pub fn route(&self) -> RouteSpec {
        let bindings = (0..self.bindings).map(|n| {
            let mut spec = BindingSpec {
                name: name(&format!("b{n}")),
                sink: name(&format!("b{n}")),
                topic: Template::parse_topic("{topic}").unwrap(),
                qos: None,
                retain: RetainPolicy::Keep,
                max_in_flight: 50.try_into().unwrap(),
                queue: QueueBounds {
                    max_entries: 1_000_000,
                    max_bytes: 1 << 30,
                    on_full: OnFull::Backpressure,
                    max_age: None,
                    qos0: bridge_runtime::Qos0Policy::Keep,
                    keep: bridge_runtime::KeepPolicy::All,
                },
                deferral: DeferralSpec {
                    window: Duration::from_secs(900),
                    retry_interval: Duration::from_secs(120),
                    max_entries: 100_000,
                    max_bytes: 1 << 30,
                },
                dead_letters: DeadLetterBounds {
                    max_entries: 100_000,
                    max_bytes: 1 << 30,
                    on_full: OnDeadLettersFull::DiscardNewest,
                },
                max_attempts: 5.try_into().unwrap(),
                on_expired: OnExpired::Drop,
                queue_key: queue_key(&format!("b{n}")),
                retired: false,
                catch_up: CatchUp::default(),
                max_hops: None,
                envelope: bridge_core::Envelope::default(),
                response_topics: [].into(),
                steps: Vec::new(),
            };
            (self.adjust)(&mut spec);
            spec
        });
        RouteSpec {
            name: name("route"),
            source: name("source"),
            subscriptions: vec![Subscription {
                filter: TopicFilter::parse("#").unwrap(),
                qos: QoS::AtLeastOnce,
                no_local: false,
            }],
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
            mode: self.mode,
            bindings: bindings.collect(),
        }
    }

    /// Starts the runtime. The sinks are not connected yet.
    pub fn start(self) -> Fixture {
        let route = self.route();
        let mut data = self.data;
        let store = Arc::new(data.open_store());
        let source = Arc::new(TestSource::new(self.clock.clone()));
        let sinks: Vec<_> = (0..self.bindings)
            .map(|_| Arc::new(TestSink::new()))
            .collect();
        let registry = Registry::new();
        let (trail, keeper) = data.open_trail(self.clock.clone());
        let as_sink = |(n, sink): (usize, &Arc<TestSink>)| {
            let own = sink.clone() as Arc<dyn Sink>;
            (name(&format!("b{n}")), self.sink.clone().unwrap_or(own))
        };
        let runtime = Runtime::start(RuntimeParts {
            memory: bridge_core::MemoryBudget::default(),
            routes: vec![route],
            sources: BTreeMap::from([(name("source"), source.clone() as Arc<dyn Source>)]),
            sinks: sinks.iter().enumerate().map(as_sink).collect(),
            store: store.clone(),
            clock: self.clock,
            registry: registry.clone(),
            // Shorter than in the service, so that many retries fit into `TIMEOUT`.
            backoff: Backoff::try_new(Duration::from_millis(20), Duration::from_millis(40))
                .unwrap(),
            trail: trail.clone(),
            annotate: None,
        })
        .unwrap();
        Fixture {
            source,
            sinks,
            store,
            registry,
            runtime,
            data,
            trail,
            _trail_keeper: keeper,
        }
    }
}

impl Fixture {
    /// Changes to this route, with the same source and sinks.
    pub fn reload(&mut self, route: &RouteSpec) {
        let sources = BTreeMap::from([(name("source"), self.source.clone() as Arc<dyn Source>)]);
        let sinks = (route.bindings.iter().zip(&self.sinks))
            .map(|(binding, sink)| (binding.sink.clone(), sink.clone() as Arc<dyn Sink>));
        let (routes, sinks) = (vec![route.clone()], sinks.collect());
        self.runtime.change(routes, &sources, sinks).unwrap();
    }

    /// The sink of the first binding.
    pub fn sink(&self) -> &TestSink {
        &self.sinks[0]
    }

    /// The status of a binding.
    pub fn binding(&self, n: usize) -> BindingStatus {
        self.runtime.overview().status().bindings[n].clone()
    }

    /// Why the first message of a queue is not sent.
    pub fn blocked(&self) -> Option<bridge_runtime::Condition> {
        let mut conditions = self.runtime.overview().status().conditions.into_iter();
        conditions.find(|one| one.kind == bridge_runtime::ConditionType::QueueBlocked)
    }

    /// How many messages are in the queue of a binding.
    pub fn depth(&self, n: usize) -> u64 {
        self.binding(n).usage.queue.entries
    }

    /// How many queued messages, deferred messages and dead letters a binding has.
    pub fn waiting(&self, n: usize) -> (u64, u64, u64) {
        let usage = self.binding(n).usage;
        let (queue, deferred) = (usage.queue.entries, usage.deferred.entries);
        (queue, deferred, usage.dead_letters.entries)
    }

    /// Waits until the binding has these numbers. On a timeout, it shows the current ones.
    pub fn waits(&self, n: usize, expected: (u64, u64, u64)) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            let deadline = tokio::time::Instant::now() + TIMEOUT;
            while self.waiting(n) != expected {
                assert!(
                    tokio::time::Instant::now() < deadline,
                    "waited in vain for {expected:?}: {:?}",
                    self.binding(n)
                );
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        })
    }

    /// All entries in one view of a binding.
    pub fn view(&self, n: usize, view: View) -> LocalBoxFuture<'_, Vec<StoredEntry>> {
        Box::pin(async move {
            let limit = ReadLimit {
                entries: usize::MAX,
                bytes: u64::MAX,
            };
            let key = queue_key(&format!("b{n}"));
            self.store.read(&key, view, None, limit).await.unwrap()
        })
    }

    /// Waits until a binding is in this state.
    pub fn is_in<'a>(&'a self, n: usize, state: &'a str) -> LocalBoxFuture<'a, ()> {
        Box::pin(async move {
            let deadline = tokio::time::Instant::now() + TIMEOUT;
            while self.binding(n).state != state {
                assert!(
                    tokio::time::Instant::now() < deadline,
                    "waited in vain for {state}: {:?}",
                    self.binding(n)
                );
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        })
    }

    /// Connects every sink and waits until every binding is live.
    pub fn go_live(&self) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            for sink in &self.sinks {
                sink.connect();
            }
            for n in 0..self.sinks.len() {
                self.is_in(n, "live").await;
            }
        })
    }

    /// Waits until at least `count` messages are acknowledged to the source.
    pub fn acknowledges(&self, count: usize) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            wait_until("acknowledgements", || {
                self.source.acknowledged().len() >= count
            })
            .await;
        })
    }

    /// The value of a metric of one binding, if necessary with one more label.
    pub fn metric(&self, metric: &str, binding: usize, label: Option<(&str, &str)>) -> u64 {
        self.runtime.overview().refresh_metrics(&|_| false);
        let families = self.registry.gather();
        let Some(family) = families
            .iter()
            .find(|f| f.name() == format!("bridge_{metric}"))
        else {
            return 0;
        };
        let binding = format!("b{binding}");
        let wanted = |m: &&prometheus::proto::Metric| {
            let has = |name: &str, value: &str| {
                m.get_label()
                    .iter()
                    .any(|l| l.name() == name && l.value() == value)
            };
            has("binding", &binding) && label.is_none_or(|(name, value)| has(name, value))
        };
        let values = family
            .get_metric()
            .iter()
            .filter(wanted)
            .map(|m| m.get_counter().get_value() + m.get_gauge().get_value());
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        let value = values.sum::<f64>() as u64;
        value
    }

    /// I24: every message of the binding is in exactly one place, and the trail says the same.
    /// Messages may still be on their way, so this retries until all numbers agree.
    pub fn ledger_balances(&self, binding: usize) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            let deadline = tokio::time::Instant::now() + TIMEOUT;
            let of = |metric| self.metric(metric, binding, None);
            loop {
                let status = self.binding(binding);
                let usage = status.usage;
                let came = of("received_total")
                    + of("carried_over")
                    + of("injected_total")
                    + of("dead_letters_imported_total");
                let went = of("delivered_total")
                    + of("dropped_total")
                    + of("left_at_source_total")
                    + of("dead_letters_deleted_total");
                let waiting =
                    usage.queue.entries + usage.deferred.entries + usage.dead_letters.entries;
                let balances = status.open == 0 && came == went + waiting;
                let difference = if balances {
                    self.trail_difference(binding).await
                } else {
                    Some(format!("{came} came, {went} went, {status:?}"))
                };
                let Some(difference) = difference else {
                    return;
                };
                assert!(
                    tokio::time::Instant::now() < deadline,
                    "the ledger of binding {binding} does not balance: {difference}"
                );
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        })
    }

    /// Describes an outcome for which the trail and the counters disagree, if there is one.
    async fn trail_difference(&self, binding: usize) -> Option<String> {
        self.trail.flush().await;
        let of = |metric| self.metric(metric, binding, None);
        for (end, counted) in [
            (OutcomeKind::Delivered, of("delivered_total")),
            (
                OutcomeKind::Dropped,
                of("dropped_total") + of("step_dropped_total"),
            ),
            (
                OutcomeKind::DeadLetter,
                of("queue_dead_lettered_total") + of("dead_letters_imported_total"),
            ),
        ] {
            let query = TrailQuery {
                binding: Some(name(&format!("b{binding}"))),
                end: Some(end),
                ..TrailQuery::default()
            };
            let found = self.trail.search(&query, usize::MAX).unwrap().records.len();
            if found as u64 != counted {
                return Some(format!("{end:?}: {found} in the trail, {counted} counted"));
            }
        }
        None
    }

    /// Stops the runtime and returns the data for another run.
    pub fn stop(self) -> LocalBoxFuture<'static, (Arc<TestSource>, Disk, u64)> {
        self.stop_and_drop(Box::new(()))
    }

    /// Like [`Self::stop`]. `user` keeps the store open, and is dropped when the runtime has stopped.
    pub fn stop_and_drop(
        mut self,
        user: Box<dyn Any>,
    ) -> LocalBoxFuture<'static, (Arc<TestSource>, Disk, u64)> {
        Box::pin(async move {
            let stopped = self.runtime.shutdown(DRAIN).await.unwrap();
            drop((self.store, user));
            self.data.closed().await;
            (self.source, self.data, stopped.unsettled)
        })
    }
}
