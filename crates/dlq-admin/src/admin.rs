//! The admin listener: it brings together the API, the page, the login and the encryption.

use std::future::ready;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use bridge_core::{BindingKey, BoxFuture, Clock, Name, Replicas, Timestamp};
use bridge_net::http::ServerLimits;
use bridge_net::keys::{Reload, ServerCertificate};
use bridge_runtime::{BindingSpec, Control, RouteSpec, Status};
use prometheus::proto::MetricFamily;
use tokio::net::TcpListener;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{error, info, warn};

use crate::api;
use crate::api::configuration::Planned;
use crate::api::replicas::{self, Others};
use crate::auth::{Auth, TokenOrigin};
use crate::files::FileError;
use crate::guard;
use crate::history::History;
use crate::listener::{TlsFiles, bind, serve};
use crate::page;
use crate::problem::Problem;
use crate::rates::Rates;

/// How often the counters, and the files of tokens and certificates, are read again.
pub(crate) const PACE: Duration = Duration::from_secs(2);
/// How long a stop waits for running requests.
const GRACE: Duration = Duration::from_secs(10);
/// How long a stop then waits for changes without a client. They end soon, because the bridge has
/// stopped.
const LAST_ACTS: Duration = Duration::from_secs(1);
/// The limits of the connections. A long export is one request, and so is a redrive that waits for
/// its results.
const LIMITS: ServerLimits = ServerLimits {
    connections: 128,
    head: Duration::from_secs(10),
    stall: Duration::from_secs(30),
    lifetime: Duration::from_secs(10 * 60),
    last_request: Duration::from_secs(60 * 60),
    grace: GRACE,
    head_size: 32 << 10,
    half_close: false,
};

/// The settings of the admin API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdminOptions {
    /// The address of the listener.
    pub listen: SocketAddr,
    /// The admin token.
    pub token: TokenOrigin,
    /// The token that can only read.
    pub read_only_token: Option<TokenOrigin>,
    /// The certificate and the key; `None` if the API is not encrypted.
    pub tls: Option<TlsFiles>,
}

/// Why a listener cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The address cannot be used.
    #[error("cannot listen on {address} ({field}): is the port in use?")]
    Listen {
        /// The field of the configuration that contains the address.
        field: &'static str,
        /// The address.
        address: SocketAddr,
        /// The error of the operating system.
        #[source]
        error: std::io::Error,
    },
    /// The file of a token or of a certificate cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
}

/// What the listeners need to know about the bridge.
pub trait Observed: Send + Sync + 'static {
    /// The status of the bridge; `None` when it is stopping. It leaves out the sessions that a
    /// replica on standby does not connect.
    fn status(&self) -> Option<Status>;
    /// The current values of all metrics.
    fn metrics(&self) -> Vec<MetricFamily>;
    /// The parts of the bridge: its routes and its sessions.
    fn described(&self) -> Arc<Described>;
    /// The state of the lease; `None` if no session is exclusive.
    fn lease(&self) -> Option<LeaseFacts>;
    /// The replicas that share their store with this one.
    fn replicas(&self) -> Option<Arc<dyn Replicas>> {
        None
    }
    /// Whether the configuration file is in use. `None` without a file.
    fn configuration(&self) -> Option<ConfigurationFacts> {
        None
    }
    /// The latest events of the log, the oldest first.
    fn events(&self) -> Vec<LogEvent> {
        Vec::new()
    }
    /// Reads the configuration file again and applies the changes. Returns one line for each
    /// change.
    fn reload(&self) -> BoxFuture<'_, Result<Vec<String>, NotReloaded>> {
        Box::pin(ready(Err(NotReloaded::Stopping)))
    }
    /// Says what a reload would change if the configuration file contained this text.
    fn plan(&self, text: Vec<u8>) -> BoxFuture<'_, Result<Planned, NotReloaded>> {
        let _ = text;
        Box::pin(ready(Err(NotReloaded::Stopping)))
    }
}

/// An event of the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEvent {
    /// When it was logged.
    pub at: Timestamp,
    /// `error`, `warn` or `info`.
    pub level: &'static str,
    /// The name of the event.
    pub event: String,
    /// The message and the other fields.
    pub text: String,
}

/// Whether the configuration file is in use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigurationFacts {
    /// When the configuration that is in use was read.
    pub since: Timestamp,
    /// Why the current file is not in use, one line for each reason. Empty while it is in use.
    pub problems: Vec<String>,
}

/// Why a reload has changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotReloaded {
    /// The file cannot be used: a line for each reason.
    #[error("{}", .0.join("\n"))]
    Invalid(Vec<String>),
    /// The file changes fields that need a restart.
    #[error("this file needs a restart, because it changes {}", .0.join(", "))]
    NeedsRestart(Vec<&'static str>),
    /// The bridge stops.
    #[error("the bridge stops")]
    Stopping,
}

/// The state of the lease, as this replica knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseFacts {
    /// Whether this replica holds the lease. If not, it is on standby.
    pub active: bool,
    /// The replica that holds the lease, if it is known.
    pub holder: Option<LeaseHolder>,
}

impl LeaseFacts {
    /// The role of this replica in one word.
    pub(crate) const fn role(&self) -> &'static str {
        if self.active { "active" } else { "standby" }
    }
}

/// The replica that holds a lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseHolder {
    /// The name of the replica.
    pub owner: String,
    /// A number that grows each time a replica gets the lease.
    pub token: u64,
}

/// The parts of a bridge, without their current state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Described {
    /// Its name.
    pub bridge: Name,
    /// The version of the program.
    pub version: &'static str,
    /// Its routes, in the order of the configuration.
    pub routes: Vec<RouteSpec>,
    /// Its sessions.
    pub sessions: Vec<SessionFacts>,
}

impl Described {
    /// The binding with this key.
    pub(crate) fn binding(&self, key: &BindingKey) -> Option<&BindingSpec> {
        let route = self.routes.iter().find(|route| route.name == key.route)?;
        route
            .bindings
            .iter()
            .find(|binding| binding.name == key.binding)
    }
}

/// The facts about a session, without secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionFacts {
    /// Its name.
    pub name: Name,
    /// The URLs of its brokers.
    pub brokers: Vec<String>,
    /// The name of its transport.
    pub transport: &'static str,
    /// The version of MQTT; empty for other transports, like `mode`.
    pub protocol: String,
    /// The client id of the connection that reads, if there is one.
    pub reads_as: Option<String>,
    /// The client id of the connection that writes, if there is one.
    pub writes_as: Option<String>,
    /// What the broker keeps while the bridge is disconnected: `ephemeral` or `persistent`.
    pub mode: String,
}

/// What every call can use.
pub(crate) struct App {
    pub(crate) observed: Arc<dyn Observed>,
    pub(crate) control: Control,
    pub(crate) auth: Arc<Auth>,
    pub(crate) clock: Arc<dyn Clock>,
    rates: Mutex<Rates>,
    history: Mutex<History>,
    pub(crate) others: Others,
    /// The changes that have not ended yet, even if their client has disconnected.
    acts: TaskTracker,
}

impl App {
    pub(crate) fn new(
        observed: Arc<dyn Observed>,
        control: Control,
        auth: Arc<Auth>,
        clock: Arc<dyn Clock>,
    ) -> Arc<Self> {
        Arc::new(Self {
            observed,
            control,
            auth,
            clock,
            rates: Mutex::default(),
            history: Mutex::default(),
            others: Others::default(),
            acts: TaskTracker::new(),
        })
    }

    pub(crate) fn rates(&self) -> MutexGuard<'_, Rates> {
        self.rates.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until all changes have ended.
    pub(crate) async fn end(&self) {
        self.acts.close();
        self.acts.wait().await;
    }

    /// Runs a change in its own task. So the change ends, and the audit log gets its result, even
    /// if the client disconnects.
    pub(crate) async fn act<T: Send + 'static>(
        &self,
        act: impl Future<Output = Result<T, Problem>> + Send + 'static,
    ) -> Result<T, Problem> {
        self.acts.spawn(act).await.unwrap_or_else(|failure| {
            error!(event = "call_failed", error = %failure, "a defect; please report it");
            Err(Problem::defect())
        })
    }
}

/// A bound listener. A wrong address, token or certificate stops the start before anything else has
/// begun.
#[derive(Debug)]
pub struct Admin {
    listener: TcpListener,
    auth: Arc<Auth>,
    certificates: Option<Arc<ServerCertificate>>,
    clock: Arc<dyn Clock>,
}

impl Admin {
    /// Reads the files that `options` name, and binds the address.
    pub async fn bind(options: &AdminOptions, clock: Arc<dyn Clock>) -> Result<Self, StartError> {
        let auth = Auth::open(
            &options.token,
            options.read_only_token.as_ref(),
            clock.clone(),
        )?;
        let certificates = options.tls.as_ref().map(TlsFiles::open);
        let certificates = certificates.transpose()?.map(Arc::new);
        Ok(Self {
            listener: bind(options.listen, "admin.listen").await?,
            auth: Arc::new(auth),
            certificates,
            clock,
        })
    }

    /// The real address of the listener, even if the configured port is 0.
    pub fn address(&self) -> std::io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// Answers requests until `stop` is cancelled, and then until running requests have ended.
    pub async fn serve(
        self,
        observed: Arc<dyn Observed>,
        control: Control,
        stop: CancellationToken,
    ) {
        let app = App::new(observed, control, self.auth, self.clock);
        let routes: Router = guard::around(api::routes().merge(page::routes()), &app);
        let watching = watch(app.clone(), self.certificates.clone());
        let meeting = replicas::meet(&app);
        let serving = serve(self.listener, self.certificates, routes, LIMITS, stop);
        tokio::select! {
            () = serving => {}
            () = watching => {}
            () = meeting => {}
        }
        if timeout(LAST_ACTS, app.end()).await.is_err() {
            let acts = app.acts.len();
            warn!(
                event = "requests_cut_off",
                acts, "some changes did not end in time and were cut off"
            );
        }
    }
}

/// Reads the counters and the files at regular intervals.
async fn watch(app: Arc<App>, certificates: Option<Arc<ServerCertificate>>) {
    let mut ticks = interval(PACE);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let (app, certificates) = (app.clone(), certificates.clone());
        let looking = tokio::task::spawn_blocking(move || {
            let now = app.clock.monotonic();
            let metrics = app.observed.metrics();
            let totals = app.rates().look(now, &metrics);
            if let Some(status) = app.observed.status() {
                let now = (now, app.clock.wall());
                app.history().note(now, totals, &status);
            }
            app.auth.look();
            if let Some(certificates) = certificates {
                look_at(&certificates);
            }
        });
        if let Err(defect) = looking.await {
            error!(event = "admin_watch_failed", error = %defect, "a defect; please report it");
        }
    }
}

fn look_at(certificates: &ServerCertificate) {
    match certificates.reload() {
        Reload::Unchanged => {}
        Reload::Renewed => info!(
            event = "admin_certificate_renewed",
            "new connections use the new certificate"
        ),
        Reload::Unusable(why) => error!(
            event = "admin_certificate_unusable",
            error = %why,
            "the old certificate stays in use: correct the files of admin.tls"
        ),
    }
}
