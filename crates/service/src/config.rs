//! The configuration file as a whole: its top level, and the rules between its parts. The other
//! settings are declared in the crates that use them. For the design see
//! `docs/dev/design-changes.md#reading-the-file`.

mod archive;
mod data_dir;
pub(crate) mod limits;
mod loops;
pub(crate) mod routes;
mod sessions;
pub(crate) mod steps;
pub(crate) mod store;
pub(crate) mod tables;
pub(crate) mod trials;
mod two_way;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::{FilePath, Sections, duration, or_off};
use bridge_config::{ConfigErrors, Cursor, OpenChoice, References, Schema, read_section};
use bridge_core::{BindingKey, MemoryBudget, Name};
use bridge_dlq_admin::{AdminOptions, AdminSection, MonitorSection};
use bridge_lease::{InvalidOwner, LeaseConfig, LeaseLocation, LeaseOwner, LeaseSection};
use bridge_runtime::{BindingSpec, RouteSection, RouteSpec};
use bridge_steps::TableSettings;
use bridge_transport_kit::{BridgeContext, Identity, Mode, Session, TransportProvider};
use schemars::JsonSchema;
use serde::Deserialize;

use self::archive::ArchiveSections;
use self::limits::LimitSettings;
use self::sessions::{SessionTable, TransportSchemas};
use self::steps::StepKind;
use self::store::{SharedQueue, StoreConfig, StoreKind};
use self::tables::LoadedTables;

/// A checked configuration.
#[derive(Debug, Clone)]
pub struct Config {
    /// The name of this bridge.
    pub bridge_id: Name,
    /// The name of this replica, if the file is one for several replicas: it has a lease, a shared queue,
    /// a client id with a suffix or the hostname, a `$share` filter or `bridge.instance_id`.
    pub replica: Option<String>,
    /// The folder for everything that the bridge stores.
    pub data_dir: PathBuf,
    /// The budgets as the file has them.
    pub limits: LimitSettings,
    /// `limits.memory`, or its default on this machine.
    pub memory: MemoryBudget,
    /// `limits.disk`, or its default for a journal in memory, in bytes. With `None`, only the volume limits the
    /// disk budget.
    pub disk_limit: Option<u64>,
    /// The store in which messages wait.
    pub store: StoreConfig,
    /// How much of the trail is kept; `None` if the trail is off.
    pub trail: Option<bridge_trail::TrailRetention>,
    /// How much the archive keeps; `None` if there is none.
    pub archive: Option<bridge_trail::TrailRetention>,
    /// The other settings of the trail.
    pub audit: bridge_trail::AuditSettings,
    /// The sessions, by their names.
    pub sessions: BTreeMap<Name, Arc<dyn Session>>,
    /// The client ids and the mode of each session that has them.
    pub identities: BTreeMap<Name, Identity>,
    /// The lease. It is always set if a session is exclusive.
    pub lease: Option<LeaseConfig>,
    /// The routes, in the order of the file.
    pub routes: Vec<RouteSpec>,
    /// The tables that expressions can read.
    pub tables: LoadedTables,
    /// The ids of the sessions, by their names: see [`Self::session_id`].
    pub session_ids: BTreeMap<Name, Name>,
    /// The ids whose removal the file confirms.
    pub removed: BTreeSet<String>,
    /// The settings of the admin API; `None` if it is off.
    pub admin: Option<AdminOptions>,
    /// The address of the listener for probes and metrics; `None` if it is off.
    pub monitor: Option<SocketAddr>,
    /// How long a stop waits for messages that are not settled yet.
    pub drain_timeout: Duration,
    /// How a changed configuration file is applied.
    pub reload: ReloadSettings,
    /// How many threads carry messages.
    pub threads: usize,
    /// What is logged, unless the command line sets another level.
    pub log_level: LogLevel,
    /// The number of tests in the file.
    pub tests: usize,
    /// The fields of the file that contain a variable or name a file.
    pub references: References,
    /// The choices that the file has left open. Only a bridge that has data starts with one.
    pub open_choices: Vec<OpenChoice>,
    /// The files that the fields name, by the paths of the fields.
    pub files: BTreeMap<String, PathBuf>,
    /// The file as JSON, with its variables unexpanded and its secrets masked.
    pub redacted: Arc<str>,
    /// Whether this replica leaves its group. No file sets this: the service does, and retires the routes.
    pub is_leaving: bool,
}

/// How a changed configuration file is applied.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct ReloadSettings {
    /// Whether the bridge by itself applies a file that was replaced by a rename or a swapped link; a
    /// file that was written in place always needs SIGHUP or `mqtt-bridge reload`.
    #[schemars(extend("default" = true))]
    pub watch: bool,
}

/// How much is logged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LogLevel {
    /// Failures.
    Error,
    /// Also problems that a person should look at.
    Warn,
    /// Also normal events.
    Info,
    /// Also the reasons for these events.
    Debug,
    /// Also every step.
    Trace,
}

/// Configuration of the bridge.
#[derive(Deserialize, JsonSchema)]
struct RootSection {
    /// The names of this bridge and of this replica.
    #[schemars(required)]
    bridge: Option<BridgeSection>,
    /// The folder for everything that the bridge stores, such as waiting messages; only one bridge
    /// may use it.
    #[schemars(required)]
    data_dir: Option<FilePath>,
    /// `true` accepts a `data_dir` in memory (tmpfs), whose messages do not outlive a reboot.
    allow_temporary_data_dir: bool,
    /// How much memory and disk space the bridge may use.
    limits: LimitSettings,
    /// Where messages wait: the name of one store, with its settings; without this section, they
    /// wait in the journal in `data_dir`.
    #[serde(rename = "store")]
    _store: Option<Sections>,
    /// The trail: a record of what happened to each message, without payloads; `off` turns it off.
    #[schemars(transform = or_off)]
    trail: Option<bridge_trail::TrailSection>,
    /// The archive: each received message as it came, for `find --text` and `resend`; without this
    /// section, only routes with a section of their own are archived.
    #[schemars(transform = or_off)]
    archive: Option<bridge_trail::ArchiveSection>,
    /// The connections to brokers and other systems; the scheme of `url` says which protocol a
    /// session uses.
    #[serde(rename = "sessions")]
    _sessions: Sections,
    /// Which messages go where.
    #[serde(rename = "routes")]
    _routes: Sections,
    /// Named files whose rows an expression can look up by key; they are reloaded like this file.
    #[serde(rename = "tables")]
    _tables: Option<Sections>,
    /// Confirms that you give messages up. To allow a reload that drops the messages of a binding or session, or leaves
    /// them behind, add its `id` here in the same edit. You can also list a client id that you no longer use; the bridge
    /// then stops reporting `session_left_behind` or `member_away` for it.
    #[serde(default)]
    removed: Vec<String>,
    /// Named tests of the steps; `mqtt-bridge check` runs them.
    #[serde(rename = "tests")]
    _tests: Option<Sections>,
    /// The admin API and the operator's page, which show the state of the bridge and manage dead
    /// letters; without this section, only commands on the same machine reach the bridge.
    admin: Option<AdminSection>,
    /// The lease that sessions with `session_mode: exclusive` need: one of several replicas holds it
    /// at a time, and only this replica connects these sessions.
    lease: Option<LeaseSection>,
    /// The listener for GET /livez, /readyz and /metrics; without this section, it is off.
    monitor: Option<MonitorSection>,
    /// How long a stop waits until all received messages are settled; messages that are not settled
    /// by then stay at the source, which sends them again after the next start; an ephemeral session
    /// would lose them, so the bridge settles its messages first.
    #[schemars(transform = duration("1s", "1h"), extend("default" = "30s"))]
    drain_timeout: Duration,
    /// How a changed configuration file is applied.
    reload: ReloadSettings,
    /// How many threads carry messages; one thread needs the least CPU time for each message; more
    /// threads help only if one core is always busy.
    #[schemars(range(min = 1, max = 256), extend("default" = 1))]
    threads: usize,
    /// What is logged; `--log` and `BRIDGE_LOG` take precedence.
    #[schemars(extend("default" = "info"))]
    log_level: LogLevel,
}

#[derive(Deserialize, JsonSchema)]
struct BridgeSection {
    /// The name of this bridge in logs and metrics.
    id: String,
    /// The name of this replica in the answers of the admin API, and as the holder of a lease; the
    /// default is the hostname.
    instance_id: Option<String>,
}

/// A binding with its route.
#[derive(Debug, Clone)]
pub(crate) struct RoutedBinding<'a> {
    pub(crate) name: BindingKey,
    pub(crate) route: &'a RouteSpec,
    pub(crate) spec: &'a BindingSpec,
}

impl Config {
    /// `data_dir` of the file at `path`, even if other parts of the file are wrong; `None` if it has none.
    ///
    /// # Errors
    /// The file cannot be read, or the field is wrong.
    pub fn read_data_dir(path: &Path) -> Result<Option<PathBuf>, ConfigErrors> {
        read_section(path, "data_dir", |field| {
            let path = field.value_of(&bridge_config::Schema::of::<FilePath>())?;
            Some(serde_json::from_value::<FilePath>(path).ok()?.0)
        })
    }

    /// The id of a session, which is its name by default.
    pub fn session_id<'a>(&'a self, name: &'a Name) -> &'a Name {
        self.session_ids.get(name).unwrap_or(name)
    }

    pub(crate) fn bindings(&self) -> impl Iterator<Item = RoutedBinding<'_>> {
        self.routes.iter().flat_map(|route| {
            let bindings = route.keys().zip(&route.bindings);
            bindings.map(move |(name, spec)| RoutedBinding { name, route, spec })
        })
    }

    /// The bindings by the keys of their queues.
    pub(crate) fn queues(&self) -> BTreeMap<&BindingKey, RoutedBinding<'_>> {
        self.bindings().map(|it| (&it.spec.queue_key, it)).collect()
    }

    /// The settings of the store, if it is a queue that replicas share.
    pub fn shared_queue(&self) -> Option<&SharedQueue> {
        self.store.settings.get()
    }

    /// Whether only one replica at a time connects this session.
    pub fn is_exclusive(&self, session: &Name) -> bool {
        let identity = self.identities.get(session);
        identity.is_some_and(|identity| identity.mode == Mode::Exclusive)
    }
}

impl LogLevel {
    /// The word in the configuration file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warn => "warn",
            Self::Info => "info",
            Self::Debug => "debug",
            Self::Trace => "trace",
        }
    }
}

impl BridgeSection {
    /// Checks the section, and returns the name of the bridge.
    fn check(self, section: &Cursor<'_>) -> Option<Name> {
        if let Some(Err(error)) = self.instance_id.as_deref().map(LeaseOwner::new) {
            let field = section.at("instance_id");
            match error {
                // The value of a variable is not shown.
                InvalidOwner::NotOneLine(_) => {
                    field.error(InvalidOwner::NotOneLine(field.shown()), "");
                }
                other => field.error(other, ""),
            }
        }
        section.at("id").name(&self.id)
    }
}

/// The name of this replica, which `section` needs for a lease.
pub(crate) fn lease_owner(section: &Cursor<'_>) -> Option<String> {
    let written = section.root().at("bridge").at("instance_id");
    if written.exists() {
        return Some(written.peek());
    }
    let name = section
        .host()
        .hostname()
        .map_err(|why| why.to_string())
        .and_then(|name| {
            let owner = LeaseOwner::new(name.as_str());
            owner.map(|_| name).map_err(|why| why.to_string())
        });
    let name = name.map_err(|why| format!("the name of this replica is not known: {why}"));
    section.accept(name, "set `bridge.instance_id`")
}

/// The fields of the whole file.
pub(crate) fn schema(
    transports: &[&'static dyn TransportProvider],
    stores: &[StoreKind],
    steps: &[StepKind],
) -> Schema {
    let step = steps::schema(steps);
    let (sessions, bindings): (Vec<_>, Vec<_>) = transports
        .iter()
        .map(|transport| {
            let schemas = TransportSchemas::of(*transport);
            (
                schemas.session.with_schemes(&transport.schemes()),
                schemas.binding.with_list_of("steps", &step),
            )
        })
        .unzip();
    Schema::of::<RootSection>()
        .with_choice("store", &store::schema(stores))
        .with_sections("sessions", sessions)
        .with_sections(
            "routes",
            [Schema::of::<RouteSection>()
                .with_list_of("steps", &step)
                .with_sections("bindings", bindings)],
        )
        .with_sections("tables", [Schema::of::<TableSettings>()])
        .with_sections("tests", [Schema::of::<trials::TestSection>()])
}

/// Reads the whole file. The last of `transports` gets the sessions whose scheme is unknown.
pub(crate) fn read(
    root: &Cursor<'_>,
    transports: &[&'static dyn TransportProvider],
    stores: &[StoreKind],
    steps: &[StepKind],
) -> Option<Config> {
    let fields: RootSection = root.parse()?;
    let bridge_id = fields
        .bridge
        .and_then(|bridge| bridge.check(&root.at("bridge")));
    let admin = fields
        .admin
        .and_then(|admin| admin.check(&root.at("admin")));
    let monitor = fields
        .monitor
        .and_then(|monitor| monitor.check(&root.at("monitor")));
    if let Some((admin, monitor)) = admin.as_ref().zip(monitor)
        && admin.listen == monitor
        && monitor.port() != 0
    {
        let field = root.at("monitor").at("listen");
        field.error(
            "the admin API already listens at this address",
            "choose another port",
        );
    }
    let trail = fields.trail.map(|trail| trail.check(&root.at("trail")));
    let (trail, audit) = trail.unzip();
    let store = store::read(root, stores);
    let shared_queue = store
        .as_ref()
        .and_then(|store| store.settings.get::<SharedQueue>());
    let mut is_journal_in_memory = false;
    if let Some(folder) = &fields.data_dir {
        let has_journal = store
            .as_ref()
            .is_none_or(|store| store.name == store::JOURNAL);
        data_dir::check(&root.at("data_dir"), folder, has_journal);
        if has_journal {
            let is_accepted = fields.allow_temporary_data_dir;
            is_journal_in_memory =
                data_dir::check_in_memory(&root.at("data_dir"), folder, is_accepted);
        }
    }
    let data_dir = fields.data_dir.map_or_default(|folder| folder.0);

    let schemas: Vec<_> = transports
        .iter()
        .map(|transport| TransportSchemas::of(*transport))
        .collect();
    let mut table = SessionTable::open(&root.at("sessions"), &schemas)?;
    let mut archives = ArchiveSections::new(root, fields.archive);
    let memory = fields.limits.memory_budget(root);
    let disk_limit = fields.limits.disk_limit(root, is_journal_in_memory);
    let tables = tables::read(&root.at("tables"), memory);
    let steps: Vec<_> = steps
        .iter()
        .map(|kind| kind.with_tables(&tables.content))
        .collect();
    let mut routes = routes::read(&root.at("routes"), &mut table, &steps, &mut archives);
    let archive = archives.retention(trail.is_some() || !root.at("trail").is_valid());
    if let (Some(trail), Some(archive)) = (&trail, &archive) {
        archive::warn_of_short_trail(&root.at("trail"), trail, archive);
    }
    let instance = Some(root.at("bridge").at("instance_id").peek()).filter(|id| !id.is_empty());
    let instance = instance.or_else(|| root.host().hostname().ok());
    let instance = instance.unwrap_or_else(|| root.host().nonce().digits().to_owned());
    let bridge = BridgeContext {
        id: bridge_id.as_ref(),
        instance: &instance,
        data_dir: &data_dir,
        has_shared_store: shared_queue.is_some(),
        memory,
    };
    let sessions = table.read(&bridge);
    routes.apply_changes(bridge_id.as_ref(), &table, &sessions);
    routes.check_durable_steps(&sessions, shared_queue.is_some());
    let routes = routes::connect(routes, &sessions, &bridge);

    let identities = sessions
        .iter()
        .filter_map(|(name, session)| Some((name.clone(), session.identity.clone()?)));
    let identities: BTreeMap<_, _> = identities.collect();
    let exclusive = identities
        .iter()
        .filter(|(_, identity)| identity.mode == Mode::Exclusive);
    let exclusive: Vec<&Name> = exclusive.map(|(name, _)| name).collect();
    let lease = if let Some(queue) = shared_queue {
        let name = bridge_id.clone().filter(|_| !exclusive.is_empty());
        name.map(|name| LeaseConfig {
            name,
            instance_id: queue.instance_id.clone(),
            settings: queue.lease,
            store: LeaseLocation::Postgres(Box::new(queue.database.clone())),
        })
    } else {
        if store.is_some() {
            check_lease_use(root, &exclusive, sessions.len());
        }
        let section = root.at("lease");
        fields
            .lease
            .and_then(|lease| lease.check(&section, bridge_id.as_ref(), lease_owner(&section)))
    };
    // A client id such as `plant-${HOSTNAME}`.
    let has_instance_in_id = identities.keys().any(|name| {
        let client_id = root.at("sessions").at(name.as_str()).at("client_id");
        client_id.has_variable() && client_id.peek().contains(&instance)
    });
    let is_for_replicas = lease.is_some()
        || has_instance_in_id
        || shared_queue.is_some()
        || identities.values().any(|it| it.suffix.is_some())
        || routes.iter().any(RouteSpec::is_shared)
        || root.at("bridge").has("instance_id");
    Some(Config {
        bridge_id: bridge_id?,
        replica: is_for_replicas.then_some(instance),
        data_dir,
        limits: fields.limits,
        memory,
        disk_limit,
        store: store?,
        trail,
        archive,
        audit: audit.unwrap_or_default(),
        sessions: sessions
            .into_iter()
            .map(|(name, checked)| (name, checked.session))
            .collect(),
        identities,
        lease,
        routes,
        tables,
        session_ids: table.ids(),
        removed: fields.removed.into_iter().collect(),
        admin,
        monitor,
        drain_timeout: fields.drain_timeout,
        reload: fields.reload,
        threads: fields.threads,
        log_level: fields.log_level,
        tests: root.at("tests").keys().count(),
        references: References::default(),
        open_choices: Vec::new(),
        files: root.files(),
        redacted: root.redacted().to_string().into(),
        is_leaving: false,
    })
}

/// Reports exclusive sessions without a lease, and a lease without exclusive sessions.
fn check_lease_use(root: &Cursor<'_>, exclusive: &[&Name], valid_sessions: usize) {
    let sessions = root.at("sessions");
    if exclusive.is_empty() && valid_sessions == sessions.keys().count() {
        root.no_effect("lease", "no session has `session_mode: exclusive`");
    }
    for name in exclusive.iter().filter(|_| !root.has("lease")) {
        sessions.at(name.as_str()).key("session_mode").error(
            "an exclusive session needs a lease, but there is no section `lease`",
            "add the section `lease`, as in `lease: { store: file, path: /var/lib/shared/bridge.lease }`; \
             or use `persistent`, and run only one replica",
        );
    }
}

#[cfg(test)]
pub(crate) mod tests;
