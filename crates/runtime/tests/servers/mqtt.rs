//! Two real brokers, and a store that cannot keep dead letters for a while.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Backoff, BindingKey, DeliveryStore as _, Name, QoS, ReadLimit, Reason, ReasonCode, Sink,
    Source, SourceState, StoreError, Subscription, SystemClock, Template, TopicFilter, View,
};
use bridge_runtime::{
    BindingSpec, BindingStatus, CatchUp, DeadLetterBounds, DeferralSpec, DeliveryMode,
    OnDeadLettersFull, OnExpired, OnFull, QueueBounds, RetainPolicy, RouteSpec, Runtime,
    RuntimeParts,
};
use bridge_testkit::{MemoryStore, Mosquitto, RawClient, RawPublish, ScrapedMetrics, wait_until};
use bridge_transport::{
    Address, Brokers, Endpoint, MqttReader, MqttWriter, SessionConfig, WriterIdentity,
};
use prometheus::{Registry, TextEncoder};

const TIMEOUT: Duration = Duration::from_secs(60);
const READER: &str = "outage-reader";
/// The tests publish to `good` and `bad`. Only `good` is allowed.
const ACL: &str = "topic readwrite good\n";

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn session(broker: &Mosquitto, client_id: &str) -> SessionConfig {
    let address = Address {
        host: "127.0.0.1".to_owned(),
        port: broker.port(),
    };
    let endpoint = Brokers::one(Endpoint::tcp(address));
    SessionConfig::new(name("session"), endpoint, client_id)
}

fn subscription() -> Subscription {
    Subscription {
        filter: TopicFilter::parse("#").unwrap(),
        qos: QoS::AtLeastOnce,
        no_local: false,
    }
}

fn binding() -> BindingSpec {
    let (max_entries, max_bytes) = (1_000, 1 << 20);
    BindingSpec {
        name: name("binding"),
        sink: name("destination"),
        topic: Template::parse_topic("{topic}").unwrap(),
        qos: None,
        retain: RetainPolicy::Keep,
        max_in_flight: 50.try_into().unwrap(),
        queue: QueueBounds {
            max_entries,
            max_bytes,
            on_full: OnFull::Backpressure,
            max_age: None,
            qos0: bridge_runtime::Qos0Policy::Keep,
            keep: bridge_runtime::KeepPolicy::All,
        },
        deferral: DeferralSpec {
            window: Duration::from_secs(900),
            retry_interval: Duration::from_secs(120),
            max_entries,
            max_bytes,
        },
        dead_letters: DeadLetterBounds {
            max_entries,
            max_bytes,
            on_full: OnDeadLettersFull::DiscardNewest,
        },
        max_attempts: 5.try_into().unwrap(),
        on_expired: OnExpired::Drop,
        queue_key: "route/binding@destination@test".parse().unwrap(),
        retired: false,
        catch_up: CatchUp::default(),
        max_hops: None,
        envelope: bridge_core::Envelope::default(),
        response_topics: [].into(),
        steps: Vec::new(),
    }
}

/// A route between two Mosquitto brokers, with a store that fails when the test wants it.
struct Line {
    source: Mosquitto,
    _destination: Mosquitto,
    store: Arc<MemoryStore>,
    registry: Registry,
    runtime: Runtime,
    publisher: RawClient,
}

impl Line {
    async fn start() -> Self {
        let source = Mosquitto::start().await;
        let destination = Mosquitto::builder().acl(ACL).start().await;
        let clock = Arc::new(SystemClock::new());
        let reader = MqttReader::start(
            session(&source, READER),
            vec![subscription()],
            clock.clone(),
        );
        let writer = MqttWriter::start(
            session(&destination, "outage-writer"),
            WriterIdentity::ClientId,
            clock.clone(),
        );
        let store = Arc::new(MemoryStore::new());
        let registry = Registry::new();
        let runtime = Runtime::start(RuntimeParts {
            memory: bridge_core::MemoryBudget::default(),
            routes: vec![RouteSpec {
                name: name("route"),
                source: name("source"),
                subscriptions: vec![subscription()],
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
                bindings: vec![binding()],
            }],
            sources: BTreeMap::from([(name("source"), Arc::new(reader) as Arc<dyn Source>)]),
            sinks: BTreeMap::from([(name("destination"), Arc::new(writer) as Arc<dyn Sink>)]),
            store: store.clone(),
            clock,
            registry: registry.clone(),
            backoff: Backoff::try_new(Duration::from_millis(1), Duration::from_millis(2)).unwrap(),
            trail: bridge_runtime::Trail::default(),
            annotate: None,
        });
        let publisher = RawClient::connect(source.port(), "publisher")
            .await
            .unwrap();
        let line = Self {
            source,
            _destination: destination,
            store,
            registry,
            runtime: runtime.unwrap(),
            publisher,
        };
        wait_until("subscribed and live", TIMEOUT, || {
            let status = line.runtime.overview().status();
            let subscribed = status
                .sources
                .values()
                .all(|s| *s == SourceState::Subscribed);
            subscribed && line.status().state == "live"
        })
        .await;
        line
    }

    async fn publish(&mut self, topic: &str) {
        let code = self.publisher.publish(RawPublish::new(topic, "x")).await;
        assert!(code.unwrap() < 0x80);
    }

    fn status(&self) -> BindingStatus {
        let status = self.runtime.overview().status();
        status.bindings.into_iter().next().unwrap()
    }

    fn metric(&self, name: &str) -> u64 {
        self.runtime.overview().refresh_metrics(&|_| false);
        let text = TextEncoder::new().encode_to_string(&self.registry.gather());
        let metrics = ScrapedMetrics::parse(&text.unwrap()).unwrap();
        metrics.whole(name, &[]).unwrap_or(0)
    }

    /// How many messages the source has an acknowledgement for.
    fn acknowledged(&self) -> usize {
        let line = format!("Received PUBACK from {READER}");
        self.source.log().matches(&line).count()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i20_the_mqtt_source_keeps_a_message_whose_dead_letter_cannot_be_written() {
    let mut line = Line::start().await;
    line.publish("good").await;
    wait_until("the first is acknowledged", TIMEOUT, || {
        line.acknowledged() == 1
    })
    .await;

    let outage = StoreError::Io {
        action: "write",
        place: "the dead letters".to_owned(),
        error: "outage".to_owned(),
    };
    line.store.set_failing(Some(outage));
    line.publish("bad").await;
    let rounds = "bridge_store_failures_total";
    for hundreds in 1..=5 {
        wait_until("written again and again", TIMEOUT, || {
            line.metric(rounds) >= hundreds * 100
        })
        .await;
        assert_eq!(line.status().open, 1, "held, and one of it");
        // The write of the dead letter has failed, and is not merely in progress.
        wait_until("shown as held", TIMEOUT, || {
            line.metric("bridge_dead_letters_held") == 1
        })
        .await;
        assert!(line.metric("bridge_counted_attempts") <= 1);
        assert_eq!(line.acknowledged(), 1, "nothing is acknowledged");
    }
    // An accepted message does not need the store, so it is delivered. Its acknowledgement has to
    // wait for the earlier message.
    line.publish("good").await;
    wait_until("the second arrives", TIMEOUT, || {
        line.metric("bridge_delivered_total") == 2
    })
    .await;
    assert_eq!(line.acknowledged(), 1, "in the order of arrival");

    line.store.set_failing(None);
    wait_until("all are acknowledged", TIMEOUT, || line.acknowledged() == 3).await;
    let key = "route/binding@destination@test"
        .parse::<BindingKey>()
        .unwrap();
    let limit = ReadLimit {
        entries: usize::MAX,
        bytes: u64::MAX,
    };
    let dead = line.store.read(&key, View::DeadLetters, None, limit);
    let dead = dead.await.unwrap();
    let reasons: Vec<_> = dead
        .iter()
        .filter_map(|dead| dead.dead_letter.as_ref())
        .collect();
    assert_eq!(reasons.len(), 1, "one dead letter");
    let denied = Reason::Broker(ReasonCode::NOT_AUTHORIZED);
    assert_eq!(
        (
            reasons.first().unwrap().reason,
            reasons.first().unwrap().attempts
        ),
        (denied, 1)
    );
    assert_eq!(line.status().open, 0);
    for gauge in ["bridge_counted_attempts", "bridge_dead_letters_held"] {
        assert_eq!(line.metric(gauge), 0, "{gauge}");
    }
    line.runtime.shutdown(Duration::from_secs(5)).await.unwrap();
}
