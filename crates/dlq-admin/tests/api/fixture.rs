//! A bridge of one route, `telemetry`, with the bindings `one`, `two` and `three`, and its admin
//! API on a port of its own.

use std::collections::BTreeMap;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use bridge_control::Controller;
use bridge_core::{Backoff, Clock, Name, QoS, Sink, Source, Subscription, SystemClock, Template};
use bridge_dlq_admin::{
    AccessRole, Admin, AdminOptions, BridgeInfo, LeaseStatus, ManagedBridge, NamedToken,
    SessionSummary, TlsFiles, Token, TokenOrigin,
};
use bridge_runtime::{
    BindingSpec, CatchUp, DeadLetterBounds, DeferralSpec, DeliveryMode, OnDeadLettersFull,
    OnExpired, OnFull, QueueBounds, RetainPolicy, RouteSpec, Runtime, RuntimeParts, RuntimeStatus,
    StatusReader,
};
use bridge_testkit::http::{self, Response};
use bridge_testkit::memory_broker::{MemoryBroker, MemoryBrokerOptions};
use bridge_testkit::{MemoryStore, SteadySink, wait_for};
use prometheus::Registry;
use prometheus::proto::MetricFamily;
use serde_json::Value;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tracing_subscriber::fmt::MakeWriter;

/// The admin token. It must not be in any log.
pub(crate) const TOKEN: &str = "swordfish-0123456789abcdef";
/// How long a test waits for something that must happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);
/// The names of the bindings, and of their sessions.
pub(crate) const BINDINGS: [&str; 3] = ["one", "two", "three"];

pub(crate) fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// The token of a role below `admin`.
pub(crate) fn token_of(role: AccessRole) -> String {
    format!("{TOKEN}-{role}")
}

fn tokens(admin: TokenOrigin) -> Vec<NamedToken> {
    let text = |role| TokenOrigin::Text(Token::parse(&token_of(role)).unwrap());
    let tokens = [
        ("admin", AccessRole::Admin, admin),
        ("olga", AccessRole::Operator, text(AccessRole::Operator)),
        ("rita", AccessRole::Reader, text(AccessRole::Reader)),
        ("vera", AccessRole::Viewer, text(AccessRole::Viewer)),
    ];
    let named = |(name, role, origin): (&str, _, _)| NamedToken {
        name: name.to_owned(),
        role,
        origin,
    };
    tokens.map(named).into()
}

/// Everything that all tests of this program log, down to the finest level.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }
    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for Log {
    type Writer = Self;
    fn make_writer(&'a self) -> Self {
        self.clone()
    }
}

static LOG: OnceLock<Log> = OnceLock::new();

fn listen_to_the_log() {
    LOG.get_or_init(|| {
        let log = Log::default();
        tracing_subscriber::fmt()
            .with_max_level(tracing::Level::TRACE)
            .with_ansi(false)
            .with_writer(log.clone())
            .init();
        log
    });
}

/// What was logged so far.
pub(crate) fn logged() -> String {
    let bytes = LOG.get().unwrap().0.lock().unwrap();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The lines of the audit log with that text in them.
pub(crate) fn audited(text: &str) -> Vec<String> {
    let lines = logged();
    lines
        .lines()
        .filter(|line| line.contains(" audit: ") && line.contains(text))
        .map(str::to_owned)
        .collect()
}

/// The bridge behind the API.
struct Behind {
    overview: StatusReader,
    registry: Registry,
    described: Arc<BridgeInfo>,
    stopping: AtomicBool,
    /// Makes the next call of `status` panic, like a defect.
    defect: AtomicBool,
    lease: Option<LeaseStatus>,
}

impl ManagedBridge for Behind {
    fn status(&self) -> Option<RuntimeStatus> {
        assert!(!self.defect.load(Ordering::SeqCst), "a defect on purpose");
        (!self.stopping.load(Ordering::SeqCst)).then(|| self.overview.status())
    }
    fn metrics(&self) -> Vec<MetricFamily> {
        self.overview.refresh_metrics(&|_| false);
        self.registry.gather()
    }
    fn described(&self) -> Arc<BridgeInfo> {
        self.described.clone()
    }
    fn lease(&self) -> Option<LeaseStatus> {
        self.lease.clone()
    }
}

/// The settings that a test can change.
pub(crate) struct Setup {
    pub(crate) token: TokenOrigin,
    pub(crate) tls: Option<TlsFiles>,
    pub(crate) lease: Option<LeaseStatus>,
    pub(crate) trail: bridge_runtime::Trail,
    /// The template for the topic at the binding `one`.
    pub(crate) topic: &'static str,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            token: TokenOrigin::Text(Token::parse(TOKEN).unwrap()),
            tls: None,
            lease: None,
            trail: bridge_runtime::Trail::default(),
            topic: "out/{topic}",
        }
    }
}

/// The running bridge with its API.
pub(crate) struct Fixture {
    pub(crate) port: u16,
    pub(crate) sinks: BTreeMap<&'static str, Arc<SteadySink>>,
    broker: MemoryBroker,
    behind: Arc<Behind>,
    stop: CancellationToken,
    serving: JoinHandle<()>,
    runtime: Option<Runtime>,
    _controller: Controller,
}

fn binding(name_of: &str) -> BindingSpec {
    BindingSpec {
        name: name(name_of),
        sink: name(name_of),
        topic: Template::parse_topic("out/{topic}").unwrap(),
        qos: None,
        retain: RetainPolicy::Keep,
        max_in_flight: 50.try_into().unwrap(),
        queue: QueueBounds {
            max_entries: 100_000,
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
        queue_key: format!("telemetry/{name_of}@{name_of}@test")
            .parse()
            .unwrap(),
        retired: false,
        catch_up: CatchUp::default(),
        max_hops: None,
        envelope: bridge_core::Envelope::default(),
        response_topics: [].into(),
        steps: Vec::new(),
    }
}

fn facts(name_of: &str, reads: bool) -> SessionSummary {
    SessionSummary {
        is_exclusive: false,
        name: name(name_of),
        brokers: vec![format!("mqtt://{name_of}:1883")],
        transport: "MQTT",
        protocol: "5".to_owned(),
        reads_as: reads.then(|| format!("bridge-{name_of}")),
        writes_as: (!reads).then(|| format!("bridge-{name_of}")),
        mode: "persistent".to_owned(),
    }
}

impl Fixture {
    pub(crate) async fn start() -> Self {
        Self::with(Setup::default()).await
    }

    pub(crate) async fn with(setup: Setup) -> Self {
        listen_to_the_log();
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let broker = MemoryBroker::new(MemoryBrokerOptions::default(), clock.clone());
        let asked = Subscription {
            filter: "#".parse().unwrap(),
            qos: QoS::AtLeastOnce,
            no_local: false,
        };
        let source: Arc<dyn Source> =
            Arc::new(broker.source(name("plant"), std::slice::from_ref(&asked)));
        let sinks: BTreeMap<_, _> = BINDINGS
            .into_iter()
            .map(|binding| (binding, Arc::new(SteadySink::default())))
            .collect();
        let mut bindings: Vec<_> = BINDINGS.into_iter().map(binding).collect();
        bindings[0].topic = Template::parse_topic(setup.topic).unwrap();
        let route = RouteSpec {
            name: name("telemetry"),
            source: name("plant"),
            subscriptions: vec![asked],
            except: Vec::new(),
            unpack: Vec::new(),
            steps: Vec::new(),
            retained_replays: bridge_runtime::ReplayPolicy::Forward,
            ordered_by: None,
            expect_every: None,
            retired: false,
            moved_from: None,
            trail_key: Some(bridge_trail::TrailKey::parse(".order").unwrap()),
            archive: bridge_runtime::ArchivePolicy::Off,
            source_id: None,
            mode: DeliveryMode::StoreAndForward,
            bindings,
        };
        let registry = Registry::new();
        let second = Duration::from_millis(1);
        let dynamic = sinks.iter().map(|(binding, sink)| {
            let sink: Arc<dyn Sink> = sink.clone();
            (name(binding), sink)
        });
        let runtime = Runtime::start(RuntimeParts {
            memory: bridge_core::MemoryBudget::default(),
            routes: vec![route.clone()],
            sources: BTreeMap::from([(name("plant"), source)]),
            sinks: dynamic.collect(),
            store: Arc::new(MemoryStore::new()),
            clock: clock.clone(),
            registry: registry.clone(),
            backoff: Backoff::try_new(second, 20 * second).unwrap(),
            trail: setup.trail,
            annotate: None,
        })
        .unwrap();
        let sessions = BINDINGS.map(|binding| facts(binding, false));
        let behind = Arc::new(Behind {
            overview: runtime.overview(),
            registry,
            described: Arc::new(BridgeInfo {
                bridge: name("test"),
                replica: None,
                has_shared_queue: false,
                version: "0.0.0",
                routes: vec![route],
                promises: [].into(),
                sessions: std::iter::once(facts("plant", true))
                    .chain(sessions)
                    .collect(),
            }),
            stopping: AtomicBool::new(false),
            defect: AtomicBool::new(false),
            lease: setup.lease,
        });
        let options = AdminOptions {
            listen: "127.0.0.1:0".parse().unwrap(),
            tokens: tokens(setup.token),
            tls: setup.tls,
        };
        let admin = Admin::bind(&options, clock).await.unwrap();
        let port = admin.address().unwrap().port();
        let stop = CancellationToken::new();
        let controller = Controller::new(runtime.handle().clone());
        let serving = tokio::spawn(admin.serve(behind.clone(), controller.control(), stop.clone()));
        Self {
            port,
            sinks,
            broker,
            behind,
            stop,
            serving,
            runtime: Some(runtime),
            _controller: controller,
        }
    }

    /// From now on, the bridge says that it is stopping.
    pub(crate) fn is_stopping(&self) {
        self.behind.stopping.store(true, Ordering::SeqCst);
    }

    /// Stops the runtime behind the API, while the bridge does not yet say that it is stopping.
    pub(crate) async fn stop_what_is_behind(&mut self) {
        let runtime = self.runtime.take().unwrap();
        runtime.shutdown(TIMEOUT).await.unwrap();
    }

    /// Switches a defect on or off, which affects every call.
    pub(crate) fn has_a_defect(&self, defect: bool) {
        self.behind.defect.store(defect, Ordering::SeqCst);
    }

    /// Publishes at the source.
    pub(crate) async fn publish(&self, topic: &str, payload: &str) {
        let sink = self.broker.sink(name("publisher"));
        let message = bridge_core::Message::new(topic.parse().unwrap(), payload.to_owned());
        let admitted = sink.publish(message.into()).await.ok().unwrap();
        admitted.await;
    }

    /// Sends a request without a token.
    pub(crate) async fn anonymous(&self, method: &str, path: &str) -> Response {
        http::request(self.port, method, path, &[], "")
            .await
            .unwrap()
    }

    /// Sends a request with the token.
    pub(crate) async fn ask(&self, method: &str, path: &str) -> Response {
        self.send(method, path, &[], "").await
    }

    /// Sends a request with the token, more headers and a body.
    pub(crate) async fn send(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Response {
        let bearer = format!("Bearer {TOKEN}");
        let mut all = vec![("authorization", bearer.as_str())];
        all.extend_from_slice(headers);
        http::request(self.port, method, path, &all, body)
            .await
            .unwrap()
    }

    /// Sends a request with the token of a role, and a JSON body.
    pub(crate) async fn ask_as(
        &self,
        role: AccessRole,
        method: &str,
        path: &str,
        body: &str,
    ) -> Response {
        let bearer = match role {
            AccessRole::Admin => format!("Bearer {TOKEN}"),
            role => format!("Bearer {}", token_of(role)),
        };
        let headers = [
            ("authorization", bearer.as_str()),
            ("content-type", "application/json"),
        ];
        http::request(self.port, method, path, &headers, body)
            .await
            .unwrap()
    }

    /// Sends a request with the token and a JSON body.
    pub(crate) async fn post(&self, path: &str, body: &str) -> Response {
        let json = [("content-type", "application/json")];
        self.send("POST", path, &json, body).await
    }

    /// The answer to a `GET`, which must succeed.
    pub(crate) async fn get(&self, path: &str) -> Value {
        let response = self.ask("GET", path).await;
        assert_eq!(response.status, 200, "{path}: {}", response.body);
        json(&response)
    }

    /// Waits until a binding meets `condition`, and returns its view.
    pub(crate) async fn binding_until(
        &self,
        binding: &str,
        what: &str,
        condition: impl Fn(&Value) -> bool,
    ) -> Value {
        wait_for(what, TIMEOUT, async || {
            let all = self.get("/api/v1/bindings").await;
            let mut items = all["items"].as_array().unwrap().iter();
            let found = items.find(|item| item["binding"] == binding).unwrap();
            condition(found).then(|| found.clone())
        })
        .await
    }

    /// Stops the API, and waits until it has stopped.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        self.serving.await.unwrap();
        if let Some(runtime) = self.runtime {
            runtime.shutdown(TIMEOUT).await.unwrap();
        }
    }
}

pub(crate) fn json(response: &Response) -> Value {
    let media = response.header("content-type");
    assert_eq!(media, Some("application/json"), "{response:?}");
    serde_json::from_str(&response.body).unwrap()
}

/// Checks that `response` is a problem with this status and of this kind, and returns it.
pub(crate) fn problem(response: &Response, status: u16, kind: &str) -> Value {
    assert_eq!(response.status, status, "{response:?}");
    let media = response.header("content-type");
    assert_eq!(media, Some("application/problem+json"), "{response:?}");
    let problem: Value = serde_json::from_str(&response.body).unwrap();
    assert_eq!(problem["type"], format!("urn:bridge:problem:{kind}"));
    assert_eq!(problem["status"], status);
    for field in ["title", "detail"] {
        let text = problem[field].as_str().unwrap();
        assert!(!text.is_empty(), "{problem}");
    }
    problem
}
