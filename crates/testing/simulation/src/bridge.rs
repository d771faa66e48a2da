//! The bridge of a world: the service that is shipped, with simulated clocks, network and disk. It
//! can be killed and started again.

mod changes;
mod two_way;

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_control::{Control, DeadLetterFilter, Redrive, RedriveOptions, Selection};
use bridge_core::{
    BindingKey, Clock as _, ClockHistory, MemoryState, Name, PluginSettings, QoS, QueueId, Store,
    Subscription, Template, TopicFilter, process_task,
};
use bridge_lease::{LeaseConfig, LeaseLocation, LeaseSettings};
use bridge_postgres::PostgresSettings;
use bridge_queue::simulation::{CrashPoint, JournalDriver, SimDisk};
use bridge_queue::{Journal, JournalBudget, JournalOptions};
use bridge_runtime::{
    BindingSpec, CatchUp, Condition, DeadLetterBounds, DeferralSpec, OnDeadLettersFull,
    QueueBounds, RetainPolicy, RouteSpec, RuntimeStatus,
};
use bridge_service::{
    Config, Environment, Identity, LogLevel, Mode, Observer, Registry, ReloadError, Service,
    SharedQueue, StoreConfig, Suffix,
};
use bridge_testkit::{ProtocolLevel, ScrapedMetrics, SeededRng};
use bridge_transport::{Address, Brokers, Endpoint, Network, SessionConfig, SessionKind};
use prometheus::TextEncoder;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::task::AbortOnDropHandle;

use crate::clock::{ProcessClock, SimClock};
use crate::database::{DatabaseLine, SimDatabase};
use crate::disk::{self, FreeSpace};
use crate::network::lease::{LeaseLine, PAIR, SimLeases};
use crate::network::state::StateLine;
use crate::network::{LIVES, SimNetwork, Uplink};
use crate::plan::{BACK, Binding, GroupSetup, Layout, Plan, ROUTES, SOURCE, TwoWayFile, set_steps};
use crate::server::SimServer;
use crate::storage::{SimJournal, SimStore};
use crate::surroundings::Surroundings;
use crate::trace::Trace;
pub use changes::ReloadAnswer;

/// The id of the bridge.
const BRIDGE_ID: &str = "bridge";
/// The name and the client id of the session that reads from the source.
pub const READER: &str = "from-source";
/// The beginning of the client ids of a spare replica.
pub const SPARE: &str = "spare-";
/// The filters. A single route has both, and two routes have one each.
const FILTERS: [&str; 2] = ["t/#", OTHER_FILTER];
/// The second filter. Only the messages of a second route match it.
pub const OTHER_FILTER: &str = "u/#";
/// The filters of a group.
pub const SHARED_FILTERS: [&str; 2] = ["$share/g/t/#", "$share/g/u/#"];
/// How long a refused message may be deferred.
pub const WINDOW: Duration = Duration::from_secs(900);
/// How often a deferred message is retried.
pub const RETRY_INTERVAL: Duration = Duration::from_secs(120);
/// The folder on the simulated disk.
const DATA_DIR: &str = "/data";
/// How often a journal may fail to open. A fault of the disk makes this many syncs fail.
const MOST_FAILURES: u32 = 5;
/// A process is killed within this many operations on the disk.
const MOST_OPERATIONS: u64 = 8;
/// How often the conditions are checked in a quiet world.
const QUIET_CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// How long an orderly stop may take, and how long a kill waits for a write.
pub const DRAIN: Duration = Duration::from_secs(10);

/// Everything that remains when a bridge process ends, and the running process.
#[derive(Debug)]
pub struct Bridge {
    trace: Arc<Trace>,
    network: Arc<SimNetwork>,
    clock: Arc<SimClock>,
    /// When the machine was started, and what its latest process has recorded of the clock.
    booted: Instant,
    clock_history: ClockHistory,
    /// The number of the instance in a pair or a group.
    instance: u32,
    group: Option<GroupSetup>,
    /// Whether the instance shares a lease with another one.
    pair: bool,
    leases: Arc<SimLeases>,
    /// The database with the queue. Without it, the queue is in a journal on the disk.
    database: Option<Arc<SimDatabase>>,
    /// If set, all sessions but that of the source lead here.
    server: Option<Arc<SimServer>>,
    disk: SimDisk,
    space: Arc<FreeSpace>,
    /// The documents on the disk.
    documents: Arc<MemoryState>,
    journal: JournalOptions,
    disk_budget: Option<u64>,
    chance: SeededRng,
    /// The present file of a world with a two-way route.
    two_way: Option<TwoWayFile>,
    routes: Vec<RouteSpec>,
    session_ids: BTreeMap<Name, Name>,
    removed: BTreeSet<String>,
    longest_sync: Duration,
    /// See [`Plan::cache_limit`].
    cache_limit: Option<u64>,
    /// The metrics at some moments.
    samples: Vec<(Instant, ScrapedMetrics)>,
    /// The conditions at each whole second of the world in which a process ran.
    conditions: Arc<Mutex<BTreeMap<Instant, Vec<Condition>>>>,
    created: Instant,
    /// When the messages and the faults of the plan have ended, and the bridge has had time to recover.
    quiet_from: Instant,
    /// The writes that [`Self::writes`] does not count.
    earlier_writes: u64,
    sessions: BTreeMap<Name, SessionConfig>,
    /// When processes have ended.
    ends: Vec<Instant>,
    /// The conditions at the beginning of each orderly stop. The checks of each second end then.
    stops: Vec<(Instant, Vec<Condition>)>,
    /// Those of the ends that were kills.
    kills: Vec<Instant>,
    /// The deletes of the operator, each with the number of dead letters that the store has not answered for.
    deletes: Vec<(tokio::task::AbortHandle, Arc<AtomicU64>)>,
    life: u32,
    running: Option<RunningProcess>,
    /// How many messages the earlier processes have dropped because of a policy, by binding.
    dropped: BTreeMap<&'static str, u64>,
    bindings: Vec<&'static str>,
    /// The highest number of records that the disk has damaged.
    damaged: u64,
    /// The first damage that a journal reported although the disk was intact.
    unexplained: Option<String>,
}

#[derive(Debug)]
struct RunningProcess {
    service: Service,
    clock: Arc<ProcessClock>,
    uplink: Arc<Uplink>,
    /// The task that does the work of the journal's threads.
    journal: Option<AbortHandle>,
    /// The task that asks for the conditions.
    _asking: AbortOnDropHandle<()>,
}

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// The name or the id of a binding.
pub fn key(route: &str, binding: &str) -> BindingKey {
    BindingKey::new(name(route), name(binding))
}

/// The `bridge.instance_id` of an instance, which is also its hostname.
pub fn instance_id(instance: u32) -> String {
    format!("bridge-{instance}")
}

/// The client id of a member of a group, as with `client_id_suffix: hostname`.
pub fn member_client_id(base: &str, member: u32) -> String {
    format!("{base}-{}", instance_id(member))
}

fn queue_key(binding: BindingKey, session: &str) -> BindingKey {
    let (session, bridge) = (name(session), name(BRIDGE_ID));
    QueueId {
        binding,
        session,
        bridge,
    }
    .key()
}

fn protocol(protocol: ProtocolLevel) -> bridge_transport::Protocol {
    match protocol {
        ProtocolLevel::V311 => bridge_transport::Protocol::V311,
        ProtocolLevel::V5 => bridge_transport::Protocol::V5,
    }
}

fn session(host: &str, client_id: &str, speaks: ProtocolLevel) -> SessionConfig {
    let address = Address {
        host: host.to_owned(),
        port: 1883,
    };
    let brokers = Brokers::one(Endpoint::tcp(address));
    let mut config = SessionConfig::new(name(client_id), brokers, client_id);
    config.protocol = protocol(speaks);
    config.max_in_flight = config.protocol.default_window();
    config.drop_counter = bridge_transport::DropCounterTopic::usual();
    config.repairs_retained = true;
    config
}

/// The name of the session that a binding publishes to.
fn sink_of(binding: &Binding) -> String {
    if binding.own_session {
        format!("to-{}-{}", binding.host, binding.name)
    } else {
        format!("to-{}", binding.host)
    }
}

fn spec(binding: &Binding) -> BindingSpec {
    let (max_entries, max_bytes) = (binding.max_entries, 1 << 30);
    BindingSpec {
        name: name(binding.name),
        sink: name(&sink_of(binding)),
        topic: Template::parse_topic(&format!("{}/{{topic}}", binding.name)).unwrap(),
        qos: binding.qos.map(|qos| match qos {
            1 => QoS::AtLeastOnce,
            _ => QoS::ExactlyOnce,
        }),
        retain: RetainPolicy::Keep,
        max_in_flight: binding.max_in_flight.try_into().unwrap(),
        queue: QueueBounds {
            max_entries,
            max_bytes,
            on_full: binding.on_full,
            max_age: None,
            qos0: bridge_runtime::Qos0Policy::Keep,
            keep: bridge_runtime::KeepPolicy::All,
        },
        deferral: DeferralSpec {
            window: WINDOW,
            retry_interval: RETRY_INTERVAL,
            max_entries: binding.max_deferred,
            max_bytes,
        },
        dead_letters: DeadLetterBounds {
            max_entries: binding.max_dead_letters,
            max_bytes,
            on_full: OnDeadLettersFull::default(),
        },
        max_attempts: 5.try_into().unwrap(),
        on_expired: binding.on_expired,
        queue_key: queue_key(key(binding.route, binding.name), &sink_of(binding)),
        retired: false,
        catch_up: CatchUp::default(),
        max_hops: None,
        envelope: bridge_core::Envelope {
            raises_qos_0: true,
            loop_mark: Some(format!("{}/{}", binding.route, binding.name)),
            ..bridge_core::Envelope::default()
        },
        response_topics: [].into(),
        steps: Vec::new(),
    }
}

fn route(
    plan: &Plan,
    called: &str,
    subscriptions: Vec<Subscription>,
    bindings: Vec<BindingSpec>,
) -> RouteSpec {
    RouteSpec {
        name: name(called),
        source: name(READER),
        moved_from: None,
        retired: false,
        subscriptions,
        except: Vec::new(),
        unpack: Vec::new(),
        retained_replays: bridge_runtime::ReplayPolicy::Auto,
        ordered_by: None,
        expect_every: None,
        trail_key: None,
        archive: bridge_runtime::ArchivePolicy::Off,
        source_id: None,
        steps: Vec::new(),
        mode: plan.mode,
        bindings,
    }
}

impl Bridge {
    /// A bridge that does not run yet. `instance` is 0 or 1 in a pair, or the number of a member.
    pub fn new(plan: &Plan, around: &Surroundings, instance: u32) -> Self {
        let spare = plan.spare && instance > 0;
        let filters = match plan.group {
            Some(_) => SHARED_FILTERS,
            None if spare => ["no/t", "no/u"],
            None => FILTERS,
        };
        let subscription = |filter| Subscription {
            filter: TopicFilter::parse(filter).unwrap(),
            // A route of QoS 2 does not catch up.
            qos: if plan.has_states() {
                QoS::AtLeastOnce
            } else {
                QoS::ExactlyOnce
            },
            no_local: false,
        };
        let subscriptions = filters.map(subscription);
        let single = plan
            .messages
            .iter()
            .all(|(_, one)| one.topic.starts_with("t/"));
        let subscriptions = subscriptions.chunks(if single { 2 } else { 1 });
        let routes = ROUTES.into_iter().zip(subscriptions);
        let routes = routes.map(|(route, subscriptions)| {
            let bindings = plan.bindings.iter().filter(|one| one.route == route);
            self::route(
                plan,
                route,
                subscriptions.to_vec(),
                bindings.map(spec).collect(),
            )
        });
        let mut source = session(SOURCE, READER, plan.source_protocol);
        source.bridge_bit = plan.has_states() && plan.source_protocol == ProtocolLevel::V311;
        if let Ok(most) = plan.receive_maximum.try_into() {
            source.receive_maximum = most;
        }
        if plan.ephemeral {
            source.kind = SessionKind::Ephemeral;
        }
        let mut sessions = BTreeMap::from([(source.name.clone(), source)]);
        for binding in &plan.bindings {
            let at = usize::from(binding.host != crate::plan::DESTINATIONS[0]);
            let sink = sink_of(binding);
            sessions.insert(
                name(&sink),
                SessionConfig {
                    connections: plan.connections.unwrap_or(1),
                    ..session(binding.host, &sink, plan.protocols[at])
                },
            );
        }
        let mut routes: Vec<_> = routes.filter(|route| !route.bindings.is_empty()).collect();
        for route in routes.iter_mut().filter(|_| plan.has_steps) {
            set_steps(route, false);
        }
        if let Some((meters, route)) = plan.meters.as_ref().zip(routes.first_mut()) {
            meters.set_steps(route);
        }
        if let Some(back) = &plan.way_back
            && let Some(forward) = plan.bindings.iter().find(|one| one.host == back.host)
        {
            let filter = if spare { "no/c" } else { "c/#" };
            routes.push(RouteSpec {
                name: name(BACK),
                source: name(&sink_of(forward)),
                subscriptions: vec![subscription(filter)],
                mode: bridge_runtime::DeliveryMode::StoreAndForward,
                bindings: vec![BindingSpec {
                    sink: name(READER),
                    queue_key: queue_key(key(BACK, back.binding.name), READER),
                    ..spec(&back.binding)
                }],
                ..routes[0].clone()
            });
        }
        for spec in routes.iter_mut().flat_map(|route| &mut route.bindings) {
            let Some(server) = plan.server else { break };
            (spec.envelope.order_by, spec.envelope.batch) =
                (Some(bridge_core::OrderBy::Topic), server.batch);
            (spec.envelope.fixed_address, spec.retain) =
                (server.fixed_address, RetainPolicy::Never);
            if server.fixed_address {
                spec.topic = Template::literal("all");
            }
        }
        for session in sessions.values_mut().filter(|_| spare) {
            session.client_id = format!("{SPARE}{}", session.client_id);
        }
        for session in sessions.values_mut().filter(|_| plan.group.is_some()) {
            session.client_id = member_client_id(&session.client_id, instance);
        }
        let mut bridge = Self {
            trace: Arc::clone(&around.trace),
            network: Arc::clone(&around.network),
            clock: Arc::clone(&around.clock),
            booted: Instant::now(),
            clock_history: ClockHistory::new(None),
            instance,
            group: plan.group,
            pair: plan.pair,
            leases: Arc::clone(&around.leases),
            database: plan.shared.then(|| Arc::clone(&around.database)),
            server: around.server.clone(),
            disk: SimDisk::new(plan.seed + u64::from(instance)),
            space: Arc::default(),
            documents: Arc::default(),
            journal: JournalOptions {
                segment_bytes: plan.segment_bytes,
                // A world writes so little data that otherwise no record would ever be copied.
                slack_bytes: 0,
                ..JournalOptions::default()
            },
            disk_budget: plan.disk_budget,
            chance: SeededRng::new(plan.seed),
            two_way: TwoWayFile::of(plan),
            routes,
            session_ids: BTreeMap::new(),
            removed: BTreeSet::new(),
            longest_sync: plan.longest_sync,
            cache_limit: plan.cache_limit,
            samples: Vec::new(),
            conditions: Arc::default(),
            created: Instant::now(),
            quiet_from: Instant::now() + plan.end() + 2 * QUIET_CHECK_INTERVAL,
            earlier_writes: 0,
            sessions,
            ends: Vec::new(),
            stops: Vec::new(),
            kills: Vec::new(),
            deletes: Vec::new(),
            life: instance * LIVES,
            running: None,
            dropped: BTreeMap::new(),
            bindings: plan.bindings.iter().map(|binding| binding.name).collect(),
            damaged: 0,
            unexplained: None,
        };
        bridge.read_two_way_file();
        if let Some(setup) = &plan.changes {
            bridge.configure(plan, &Layout::new(&setup.first));
            // The operator needs the conditions until the end.
            bridge.quiet_from += Duration::from_secs(3600);
        }
        bridge
    }

    /// Whether a process is running.
    pub const fn runs(&self) -> bool {
        self.running.is_some()
    }

    /// Starts a process with the data that earlier processes have left on disk.
    pub async fn start(&mut self) {
        self.life += 1;
        self.trace
            .note("bridge", format_args!("life {} begins", self.life));
        let bound_by = self.pair.then(|| (self.leases.clone(), self.life));
        let uplink = Arc::new(Uplink {
            network: Arc::clone(&self.network),
            life: self.life,
            bound_by,
        });
        let clock = ProcessClock::new(Arc::clone(&self.clock), self.booted, &self.clock_history);
        let clock = Arc::new(clock);
        self.clock_history = clock.history().clone();
        let leases = Arc::new(LeaseLine {
            leases: self.leases.clone(),
            uplink: uplink.clone(),
        });
        let (store, journal) = if let Some(database) = self.database.clone() {
            let uplink = uplink.clone();
            let database = Arc::new(DatabaseLine { database, uplink });
            (SimStore::Shared(database, leases.clone()), None)
        } else {
            let (journal, work) = self.start_journal(&clock, &uplink).await;
            (SimStore::Journal(journal), Some(work))
        };
        let environment = Environment {
            registry: Registry::default().with_store(Arc::new(store)),
            clock: Some(clock.clone()),
            lease_store: Some(leases),
            checks_conditions: true,
            ..Environment::default()
        };
        let service = Service::start(self.config(&uplink), environment).await;
        let service = service.unwrap();
        self.running = Some(RunningProcess {
            _asking: self.ask_for_conditions(&service, clock.clone()),
            service,
            clock,
            uplink,
            journal,
        });
    }

    /// Checks once a second, as the service would, and less often in the quiet hours after the faults,
    /// which would take most of the time of a world. A halted process does not answer.
    fn ask_for_conditions(
        &self,
        service: &Service,
        clock: Arc<ProcessClock>,
    ) -> AbortOnDropHandle<()> {
        let (observer, seen) = (Arc::downgrade(&service.observer()), self.conditions.clone());
        let quiet_from = self.quiet_from;
        let mut at = self.created + Duration::from_secs(self.created.elapsed().as_secs());
        AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                at += if at < quiet_from {
                    Duration::from_secs(1)
                } else {
                    QUIET_CHECK_INTERVAL
                };
                sleep_until(at).await;
                let observer = observer.upgrade().filter(|_| !clock.is_halted());
                if let Some(status) = observer.and_then(|observer| observer.check()) {
                    seen.lock().unwrap().insert(at, status.conditions);
                }
            }
        }))
    }

    /// The conditions that the processes have shown, by time.
    pub fn conditions(&self) -> BTreeMap<Instant, Vec<Condition>> {
        self.conditions.lock().unwrap().clone()
    }

    /// The conditions that `status` shows at the beginning of each orderly stop.
    pub fn conditions_at_stops(&self) -> &[(Instant, Vec<Condition>)] {
        &self.stops
    }

    /// The present configuration, for the process that has `uplink`. The paths and the database in
    /// it are not used, because the environment replaces the stores.
    fn config(&self, uplink: &Arc<Uplink>) -> Config {
        let sessions = self.sessions.iter().map(|(name, session)| {
            if let Some(server) = self.server.as_ref().filter(|_| name.as_str() != READER) {
                return (
                    name.clone(),
                    server.session(name, uplink, session.keep_alive),
                );
            }
            let network = Network::Embedded(uplink.clone());
            let session = SessionConfig {
                network,
                values_file: None,
                ..session.clone()
            };
            (name.clone(), Arc::new(session) as _)
        });
        let brokers = self
            .sessions
            .values()
            .filter(|one| self.server.is_none() || one.name.as_str() == READER);
        let identities = brokers.map(|session| {
            let identity = Identity {
                mode: match session.kind {
                    _ if self.pair => Mode::Exclusive,
                    SessionKind::Ephemeral => Mode::Ephemeral,
                    SessionKind::Persistent { .. } => Mode::Persistent,
                },
                suffix: self.group.map(|_| Suffix::Hostname),
                client_id: session.client_id.clone(),
                // A spare is a replica with the same file, as with `client_id_suffix`.
                base_client_id: (session.client_id.trim_start_matches(SPARE))
                    .trim_end_matches(&member_client_id("", self.instance))
                    .to_owned(),
                publisher_client_id: None,
            };
            (session.name.clone(), identity)
        });
        let mut store = StoreConfig::default();
        if self.database.is_some() {
            store.settings = PluginSettings::new(SharedQueue {
                database: PostgresSettings::parse("postgres://bridge@database/bridge").unwrap(),
                instance_id: instance_id(self.instance),
                lease: LeaseSettings::default(),
                member_timeout: self
                    .group
                    .map_or(Duration::from_secs(30), |it| it.member_timeout),
            });
        }
        // A later run may find more deferred messages than it has room for.
        let factor = if self.life == 1 { 3 } else { 1 };
        let cache_limit = self.cache_limit.map_or(u64::MAX, |bytes| factor * bytes);
        Config {
            replica: self.group.map(|_| instance_id(self.instance)),
            bridge_id: name(BRIDGE_ID),
            data_dir: DATA_DIR.into(),
            limits: bridge_service::LimitSettings::default(),
            memory: bridge_core::MemoryBudget::default().with_cache_limit(cache_limit),
            disk_limit: None,
            session_ids: self.session_ids.clone(),
            files: std::collections::BTreeMap::new(),
            removed: self.removed.clone(),
            store,
            trail: None,
            archive: None,
            audit: bridge_trail::AuditSettings::default(),
            sessions: sessions.collect(),
            identities: identities.collect(),
            lease: self.pair.then(|| LeaseConfig {
                store: LeaseLocation::File(DATA_DIR.into()),
                name: name(PAIR),
                instance_id: instance_id(self.instance),
                settings: LeaseSettings::default(),
            }),
            routes: self.routes.clone(),
            tables: bridge_service::LoadedTables::default(),
            admin: None,
            monitor: None,
            drain_timeout: DRAIN,
            reload: bridge_service::ReloadSettings { watch: false },
            threads: 1,
            log_level: LogLevel::Info,
            tests: 0,
            references: bridge_service::References::default(),
            open_choices: Vec::new(),
            redacted: "{}".into(),
            is_leaving: false,
        }
    }

    /// Changes the configuration of a session, and reloads it if a process runs.
    pub async fn reload_session(&mut self, session: &str) {
        if let Some(config) = self.sessions.get_mut(&name(session)) {
            config.keep_alive += Duration::from_secs(1);
            self.reload().await;
        }
    }

    /// Changes the settings of a binding, and reloads them if a process runs.
    pub async fn reload_binding(&mut self, binding: &str) {
        let binding = name(binding);
        let mut bindings = self.routes.iter_mut().flat_map(|route| &mut route.bindings);
        let Some(spec) = bindings.find(|spec| spec.name == binding) else {
            return;
        };
        let window = if spec.max_in_flight.get() == 1 { 5 } else { 1 };
        spec.max_in_flight = window.try_into().unwrap();
        spec.deferral.retry_interval += Duration::from_secs(1);
        self.reload().await;
    }

    /// Retires all routes, and reloads them if a process runs.
    pub async fn retire_routes(&mut self) {
        for route in &mut self.routes {
            route.retired = true;
        }
        self.reload().await;
    }

    /// Corrects the step that fails, if the world has one, and reloads it if a process runs.
    pub async fn correct_steps(&mut self) {
        if let Some(route) = self.routes.iter_mut().find(|route| !route.steps.is_empty()) {
            set_steps(route, true);
            self.reload().await;
        }
    }

    async fn reload(&mut self) {
        self.try_reload(false)
            .await
            .expect("a reload that removes nothing");
    }

    async fn try_reload(&mut self, force: bool) -> Result<(), ReloadError> {
        let config = self.running.as_ref().map(|one| self.config(&one.uplink));
        let running = self.running.as_mut().filter(|one| !one.clock.is_halted());
        let Some((running, config)) = running.zip(config) else {
            return Ok(());
        };
        let changed = running.service.reload(config, force).await;
        self.trace
            .note("bridge", format_args!("reloads its settings: {changed:?}"));
        changed.map(drop)
    }

    /// Halts the process.
    pub fn halt(&self) {
        if let Some(running) = &self.running {
            running.clock.halt();
        }
    }

    /// Makes the process believe that less time has passed.
    pub fn hide(&self, time: Duration) {
        if let Some(running) = &self.running {
            running.clock.hide(time);
        }
    }

    /// Continues a halted process.
    pub fn go_on(&mut self) {
        if let Some(running) = &self.running {
            running.clock.go_on(&mut self.chance);
        }
    }

    async fn start_journal(
        &mut self,
        clock: &Arc<ProcessClock>,
        uplink: &Arc<Uplink>,
    ) -> (Arc<SimJournal>, AbortHandle) {
        self.fill_disk(self.space.is_full());
        let (journal, steps) = self.open_journal().await;
        if let Some(bytes) = self.disk_budget {
            let bindings = self.routes.iter().flat_map(|route| &route.bindings);
            let bindings: Vec<_> = bindings.map(|one| one.queue_key.clone()).collect();
            journal.set_budget(JournalBudget(bytes), u64::MAX, &bindings);
        }
        let chance = SeededRng::new(self.chance.below(u64::MAX));
        let mut work = Box::pin(disk::work(steps, clock.clone(), chance, self.longest_sync));
        let (disk, process) = (self.disk.clone(), clock.clone());
        // A kill turns the disk off. The process must not go on and react to the errors of the disk.
        let work = poll_fn(move |cx| {
            let polled = work.as_mut().poll(cx);
            if disk.is_off() {
                process.halt();
            }
            polled
        });
        let work = tokio::spawn(process_task(clock.clone(), work));
        let state = StateLine {
            documents: self.documents.clone(),
            host: self.space.clone(),
            uplink: uplink.clone(),
        };
        SimJournal::new(journal, Arc::new(state), work)
    }

    /// Lets the service follow the changes of a queue that replicas share. Never returns.
    pub async fn follow_store(&mut self) {
        let Some(running) = &mut self.running else {
            return std::future::pending().await;
        };
        let failure = process_task(running.clock.clone(), running.service.interrupted()).await;
        panic!("the service has failed: {}", failure.with_sources());
    }

    /// Opens the journal. If the disk fails at that moment, the process ends and is started again.
    async fn open_journal(&mut self) -> (Journal, JournalDriver) {
        let mut failures = 0;
        loop {
            let opened = Journal::open_in_steps(&self.disk, Path::new(DATA_DIR), self.journal);
            match opened {
                Ok((journal, steps, report)) => {
                    self.trace
                        .note("disk", format_args!("the journal is open: {report:?}"));
                    if self.damaged == 0 && !report.is_clean() {
                        self.unexplained = self.unexplained.take().or(Some(format!("{report:?}")));
                    }
                    return (journal, steps);
                }
                Err(error) => {
                    self.trace
                        .note("disk", format_args!("the journal does not open: {error}"));
                    failures += 1;
                    assert!(
                        failures <= MOST_FAILURES,
                        "the journal never opens: {error}"
                    );
                    sleep(Duration::from_secs(1)).await;
                }
            }
        }
    }

    /// Kills the process during its next write, or after a while if it writes nothing. Everything
    /// that it has not sent by then is never sent.
    pub async fn kill(&mut self) {
        if let Some(database) = self.database.clone() {
            let last = database.transactions() + 1 + self.chance.below(MOST_OPERATIONS);
            Self::wait_for(&|| database.transactions() >= last).await;
            // The transaction is on its way, or its answer.
            sleep(Duration::from_millis(self.chance.below(10))).await;
        } else {
            match self.chance.below(4) {
                0 => self.disk.power_off_on(CrashPoint::FailingSync),
                1 => self.disk.power_off_on(CrashPoint::BeforeFolderSync),
                _ => {
                    let last = self.disk.operations() + 1 + self.chance.below(MOST_OPERATIONS);
                    self.disk.power_off_at(last);
                }
            }
            Self::wait_for(&|| self.disk.is_off()).await;
            self.disk.power_on();
        }
        self.kill_now();
    }

    fn kill_now(&mut self) {
        self.kills.push(Instant::now());
        self.ends.push(Instant::now());
        self.trace
            .note("bridge", format_args!("life {} is killed", self.life));
        if let Some(metrics) = self.metrics() {
            self.count_dropped(&metrics);
        }
        // A deletion may be on disk before the process has counted it.
        for (task, in_flight) in self.deletes.drain(..) {
            task.abort();
            for binding in &self.bindings {
                *self.dropped.entry(binding).or_default() += in_flight.load(Ordering::Relaxed);
            }
        }
        self.network.end_process(self.life);
        if let Some(work) = self.running.take().and_then(|running| running.journal) {
            work.abort();
        }
    }

    async fn wait_for(writes: &(dyn Fn() -> bool + Sync)) {
        let writes = async {
            while !writes() {
                sleep(Duration::from_millis(1)).await;
            }
        };
        let _ = timeout(DRAIN, writes).await;
    }

    /// Cuts the power of the machine. Data that was not synced may be lost, complete or incomplete.
    /// With `damages`, a bit in an old file may change too.
    pub async fn cut_power(&mut self, damages: bool) {
        if self.runs() {
            self.kill().await;
        }
        self.disk.cut_power();
        self.booted = Instant::now();
        if damages {
            let file = self.disk.flip_bit();
            self.damaged += u64::from(file.is_some());
            self.trace
                .note("disk", format_args!("a bit has changed in {file:?}"));
        }
    }

    /// Stops the process in an orderly way.
    pub async fn stop(&mut self) {
        // The service logs how its stop has ended.
        self.stop_with(async |service| drop(service.shutdown().await))
            .await;
    }

    async fn stop_with(&mut self, stop: impl AsyncFnOnce(Service)) {
        self.trace
            .note("bridge", format_args!("life {} is stopped", self.life));
        // A halted process has to continue before it can stop.
        self.go_on();
        if let Some(running) = self.running.take() {
            let observer = running.service.observer();
            self.stops
                .push((Instant::now(), observer.snapshot().conditions));
            stop(running.service).await;
            self.ends.push(Instant::now());
            self.trace
                .note("bridge", format_args!("life {} has ended", self.life));
            // Messages that are dropped during the stop are counted too.
            self.count_dropped(&read(&observer));
        }
        self.network.end_process(self.life);
    }

    /// Fills the disk, or makes room again.
    pub fn fill_disk(&mut self, full: bool) {
        self.space.set_full(full);
        self.disk.set_capacity(full.then(|| self.disk.used()));
    }

    /// Lets the next syncs fail. Their data is not on disk then.
    pub fn fail_syncs(&self, count: u32) {
        self.disk.fail_syncs(count);
    }

    fn control(&self) -> Option<Control> {
        let running = self.running.as_ref();
        running.map(|running| running.service.control())
    }

    /// An operator pauses or resumes a binding, if a process runs.
    pub fn set_paused(&self, binding: &str, paused: bool) {
        let key = key(ROUTES[0], binding);
        if let Some(control) = self.control() {
            let done = if paused {
                control.pause(&key)
            } else {
                control.resume(&key)
            };
            let what = if paused { "pauses" } else { "resumes" };
            self.trace
                .note("operator", format_args!("{what} {binding}: {done:?}"));
        }
    }

    /// An operator starts a job that redrives all dead letters.
    pub fn redrive_all(&self) {
        if let Some(control) = self.control() {
            let redrive = Redrive {
                selection: Selection::All(DeadLetterFilter::default()),
                about: String::new(),
                options: RedriveOptions::default(),
            };
            let job = control
                .start_redrive(redrive, Arc::new(()))
                .map(|job| job.state);
            self.trace
                .note("operator", format_args!("redrive: {job:?}"));
        }
    }

    /// An operator deletes the dead letters, page by page. A real delete needs a thread, which a world cannot have.
    pub fn delete_all(&mut self) {
        let Some(control) = self.control() else {
            return;
        };
        self.trace
            .note("operator", format_args!("deletes the dead letters"));
        let in_flight = Arc::new(AtomicU64::new(0));
        let count = in_flight.clone();
        let task = tokio::spawn(async move {
            let (all, mut cursor) = (DeadLetterFilter::default(), None);
            while let Ok(page) = control.list(&all, 32, cursor.as_ref()).await {
                let ids: Vec<_> = page
                    .entries
                    .into_iter()
                    .map(|entry| entry.entry_id)
                    .collect();
                count.store(ids.len() as u64, Ordering::Relaxed);
                let deleted = control.delete_dead_letters(ids).await;
                count.store(0, Ordering::Relaxed);
                cursor = page.next.filter(|_| deleted.is_ok());
                if cursor.is_none() {
                    break;
                }
            }
        });
        self.deletes.push((task.abort_handle(), in_flight));
    }

    fn count_dropped(&mut self, metrics: &ScrapedMetrics) {
        for binding in &self.bindings {
            *self.dropped.entry(binding).or_default() += dropped(metrics, binding);
        }
    }

    /// How many messages may be missing at a binding. They were dropped because of a policy,
    /// deleted by an operator, or damaged on disk. All processes are counted together.
    pub fn dropped(&self, binding: &'static str) -> u64 {
        let now = self.metrics();
        let now = now.map_or(0, |metrics| dropped(&metrics, binding));
        self.dropped.get(binding).copied().unwrap_or(0) + now + self.damaged
    }

    /// The first damage that a journal reported although the disk was intact.
    pub fn unexplained_damage(&self) -> Option<&str> {
        self.unexplained.as_deref()
    }

    /// The metrics of the running process.
    pub fn metrics(&self) -> Option<ScrapedMetrics> {
        Some(read(&self.running.as_ref()?.service.observer()))
    }

    /// Keeps the metrics of this moment for the judge.
    pub fn sample(&mut self) {
        let sample = self.metrics().map(|metrics| (Instant::now(), metrics));
        self.samples.extend(sample);
    }

    /// The metrics that [`Self::sample`] has kept.
    pub fn samples(&self) -> &[(Instant, ScrapedMetrics)] {
        &self.samples
    }

    /// When processes were killed.
    pub fn kills(&self) -> &[Instant] {
        &self.kills
    }

    /// How many processes were started.
    pub const fn lives(&self) -> u32 {
        self.life - self.instance * LIVES
    }

    /// The number of operations on the disk, or of transactions in the database.
    pub fn writes(&self) -> u64 {
        let database = self.database.as_deref();
        database.map_or(self.disk.operations(), SimDatabase::transactions) - self.earlier_writes
    }

    /// Sets [`Self::writes`] to 0.
    pub fn count_writes_from_now(&mut self) {
        self.earlier_writes += self.writes();
    }

    /// The status of the running process.
    pub fn status(&self) -> Option<RuntimeStatus> {
        Some(self.running.as_ref()?.service.observer().snapshot())
    }

    /// The store of the running process.
    pub fn store(&self) -> Option<Arc<dyn Store>> {
        Some(self.running.as_ref()?.service.store())
    }
}

fn dropped(metrics: &ScrapedMetrics, binding: &str) -> u64 {
    let labels = [("binding", binding)];
    let counters = ["bridge_dropped_total", "bridge_dead_letters_deleted_total"];
    let counts = counters.map(|counter| metrics.whole(counter, &labels).unwrap_or(0));
    counts.iter().sum()
}

fn read(observer: &Observer) -> ScrapedMetrics {
    let text = TextEncoder::new().encode_to_string(&observer.metrics());
    ScrapedMetrics::parse(&text.expect("metrics as text")).expect("metrics that can be read")
}
