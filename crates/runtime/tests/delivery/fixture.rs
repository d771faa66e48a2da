//! A runtime between a test source and test sinks, over a real journal.

mod sink;
mod source;
mod store;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_control::{Control, Controller};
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
use prometheus::Registry;

pub(crate) use self::sink::{SinkReply, TestSink};
pub(crate) use self::source::TestSource;
use self::store::TrailKeeper;
pub(crate) use self::store::{Disk, SwitchedStore};

pub(crate) fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// The key under which the store has the messages of a binding.
pub(crate) fn queue_key(binding: &str) -> BindingKey {
    format!("route/{binding}@{binding}@test").parse().unwrap()
}

pub(crate) fn key(binding: &str) -> BindingKey {
    BindingKey::new(name("route"), name(binding))
}

/// How long to wait for an expected event. A worker wakes after 30 s in any case (I11). This time
/// is shorter, so that a missing wake-up fails the test.
const TIMEOUT: Duration = Duration::from_secs(25);
/// How long a stop may wait for unsettled messages.
const DRAIN: Duration = Duration::from_secs(60);
/// A stop that only waits for the disk is shorter than this.
pub(crate) const NOT_WAITED: Duration = Duration::from_millis(100);

pub(crate) async fn wait_until(what: &str, condition: impl FnMut() -> bool) {
    bridge_testkit::wait_until(what, TIMEOUT, condition).await;
}

/// A route named `route` from `#` to one binding for each sink.
pub(crate) struct Fixture {
    pub(crate) source: Arc<TestSource>,
    pub(crate) sinks: Vec<Arc<TestSink>>,
    pub(crate) store: Arc<SwitchedStore>,
    pub(crate) registry: Registry,
    pub(crate) runtime: Runtime,
    controller: Controller,
    pub(crate) data: Disk,
    pub(crate) trail: Trail,
    _trail_keeper: TrailKeeper,
}

/// The settings of the fixture.
pub(crate) struct Setup {
    mode: DeliveryMode,
    bindings: usize,
    adjust: Box<dyn Fn(&mut BindingSpec)>,
    data: Disk,
    clock: Arc<dyn Clock>,
    sink: Option<Arc<dyn Sink>>,
}

impl Setup {
    pub(crate) fn new(mode: DeliveryMode) -> Self {
        Self {
            mode,
            bindings: 1,
            adjust: Box::new(|_| {}),
            data: Disk::simulated(),
            clock: Arc::new(TokioClock::new()),
            sink: None,
        }
    }

    pub(crate) fn bindings(mut self, count: usize) -> Self {
        self.bindings = count;
        self
    }

    pub(crate) fn queue(self, max_entries: u64, on_full: OnFull) -> Self {
        self.adjust(move |spec| {
            spec.queue.max_entries = max_entries;
            spec.queue.on_full = on_full;
        })
    }

    pub(crate) fn adjust(mut self, adjust: impl Fn(&mut BindingSpec) + 'static) -> Self {
        self.adjust = Box::new(adjust);
        self
    }

    /// Uses a clock that the test controls.
    pub(crate) fn clock<C: Clock + 'static>(mut self, clock: &Arc<C>) -> Self {
        self.clock = clock.clone();
        self
    }

    /// Uses a clock that stands still, so that no message is written only because it waits (I31).
    pub(crate) fn stopped_clock(self) -> Self {
        self.clock(&Arc::new(ManualClock::new(TokioClock::START)))
    }

    /// Sends to this sink instead of the test sinks.
    pub(crate) fn sink(mut self, sink: Arc<dyn Sink>) -> Self {
        self.sink = Some(sink);
        self
    }

    /// Uses this disk, for example with the data of an earlier run.
    pub(crate) fn data(mut self, data: Disk) -> Self {
        self.data = data;
        self
    }

    /// The route that the fixture would start.
    pub(crate) fn route(&self) -> RouteSpec {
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

    pub(crate) fn start(self) -> Fixture {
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
            controller: Controller::new(runtime.handle().clone()),
            runtime,
            data,
            trail,
            _trail_keeper: keeper,
        }
    }
}

impl Fixture {
    pub(crate) fn control(&self) -> Control {
        self.controller.control()
    }

    /// Changes to this route, with the same source and sinks.
    pub(crate) fn reload(&mut self, route: &RouteSpec) {
        let sources = BTreeMap::from([(name("source"), self.source.clone() as Arc<dyn Source>)]);
        let sinks = (route.bindings.iter().zip(&self.sinks))
            .map(|(binding, sink)| (binding.sink.clone(), sink.clone() as Arc<dyn Sink>));
        let (routes, sinks) = (vec![route.clone()], sinks.collect());
        self.runtime.change(routes, &sources, sinks).unwrap();
    }

    pub(crate) fn sink(&self) -> &TestSink {
        &self.sinks[0]
    }

    pub(crate) fn binding(&self, n: usize) -> BindingStatus {
        self.runtime.overview().status().bindings[n].clone()
    }

    /// Why the first message of a queue is not sent.
    pub(crate) fn blocked(&self) -> Option<bridge_runtime::Condition> {
        let mut conditions = self.runtime.overview().status().conditions.into_iter();
        conditions.find(|one| one.kind == bridge_runtime::ConditionType::QueueBlocked)
    }

    pub(crate) fn depth(&self, n: usize) -> u64 {
        self.binding(n).usage.queue.entries
    }

    /// How many queued messages, deferred messages and dead letters a binding has.
    pub(crate) fn waiting(&self, n: usize) -> (u64, u64, u64) {
        let usage = self.binding(n).usage;
        let (queue, deferred) = (usage.queue.entries, usage.deferred.entries);
        (queue, deferred, usage.dead_letters.entries)
    }

    /// Waits until the binding has these numbers. On a timeout, it shows the current ones.
    pub(crate) async fn waits(&self, n: usize, expected: (u64, u64, u64)) {
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        while self.waiting(n) != expected {
            assert!(
                tokio::time::Instant::now() < deadline,
                "waited in vain for {expected:?}: {:?}",
                self.binding(n)
            );
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    /// All entries in one view of a binding.
    pub(crate) async fn view(&self, n: usize, view: View) -> Vec<StoredEntry> {
        let limit = ReadLimit {
            entries: usize::MAX,
            bytes: u64::MAX,
        };
        let key = queue_key(&format!("b{n}"));
        self.store.read(&key, view, None, limit).await.unwrap()
    }

    pub(crate) async fn is_in(&self, n: usize, state: &str) {
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        while self.binding(n).state != state {
            assert!(
                tokio::time::Instant::now() < deadline,
                "waited in vain for {state}: {:?}",
                self.binding(n)
            );
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    /// Connects every sink and waits until every binding is live.
    pub(crate) async fn go_live(&self) {
        for sink in &self.sinks {
            sink.connect();
        }
        for n in 0..self.sinks.len() {
            self.is_in(n, "live").await;
        }
    }

    pub(crate) async fn acknowledges(&self, count: usize) {
        wait_until("acknowledgements", || {
            self.source.acknowledged().len() >= count
        })
        .await;
    }

    /// The value of a metric of one binding, if necessary with one more label.
    pub(crate) fn metric(&self, metric: &str, binding: usize, label: Option<(&str, &str)>) -> u64 {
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
    pub(crate) async fn ledger_balances(&self, binding: usize) {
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
            let waiting = usage.queue.entries + usage.deferred.entries + usage.dead_letters.entries;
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
    pub(crate) async fn stop(mut self) -> (Arc<TestSource>, Disk, u64) {
        let stopped = self.runtime.shutdown(DRAIN).await.unwrap();
        drop((self.store, self.controller));
        self.data.closed().await;
        (self.source, self.data, stopped.unsettled)
    }
}
