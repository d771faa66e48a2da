//! Connecting to the first host of a database that accepts writes.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bridge_core::BoxFuture;
use bridge_net::credentials::{Credentials, LoginError as _};
use bridge_net::dial::{DialError, Resolver};
use bridge_net::{Address, AnswerLimit, BoundedStream};
use tokio::net::{TcpStream, UnixStream};
use tokio_postgres::config::{Host, TargetSessionAttrs};
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{Config, NoTls, SimpleQueryMessage};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_util::either::Either;
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;

use crate::connection::{Connection, is_unavailable_feature, tagged};
use crate::error::{ConnectError, tls_error};
use crate::heartbeat::{GenerationTag, PingTarget};
use crate::settings::PostgresSettings;
use crate::socket;
use crate::timeline::{KnownTimelines, TimelineReporter};

/// How often each of several hosts is asked for its timeline.
const MONITOR_INTERVAL: Duration = Duration::from_secs(1);
/// How often a host is asked again if it has refused to tell its timeline.
const REFUSED_MONITOR_INTERVAL: Duration = Duration::from_secs(600);
/// How long a host may take to tell its timeline.
const MONITOR_TIMEOUT: Duration = Duration::from_secs(5);

/// The most bytes of one answer before the login has succeeded (I34).
const MAX_LOGIN_ANSWER: usize = 1 << 20;

type DatabaseStream = BoundedStream<Either<TcpStream, UnixStream>>;

/// Prepares a new connection for its requests.
pub trait Prepare: Sync {
    /// The time that this takes is a part of the time for the host.
    fn prepare<'a>(&'a self, client: &'a Connection) -> BoxFuture<'a, Result<(), ConnectError>>;
}

/// Nothing has to be prepared.
impl Prepare for () {
    fn prepare<'a>(&'a self, _: &'a Connection) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

/// Opens connections to one database, which may have several hosts.
#[derive(Debug)]
pub struct Connector {
    settings: PostgresSettings,
    resolver: Resolver,
    /// The most bytes of one answer after the login.
    max_answer: usize,
    /// Tries new credentials, from the first connection on.
    renewal: OnceLock<AbortOnDropHandle<()>>,
    /// The index of the host that the next connection tries first.
    begin_with: AtomicUsize,
}

/// The host to which a heartbeat sends its pings.
struct PingedHost {
    connector: Connector,
    host: Config,
}

impl Connector {
    /// For the database with these settings.
    pub fn new(settings: PostgresSettings) -> Self {
        Self {
            settings,
            resolver: Resolver::default(),
            max_answer: usize::MAX,
            renewal: OnceLock::new(),
            begin_with: AtomicUsize::new(0),
        }
    }

    /// Ends a connection on which one answer has more than `bytes`. Without this, the database is trusted after
    /// the login.
    #[must_use]
    pub const fn with_max_answer(mut self, bytes: usize) -> Self {
        self.max_answer = bytes;
        self
    }

    /// The settings.
    pub const fn settings(&self) -> &PostgresSettings {
        &self.settings
    }

    /// Connects to the first host that can be written to and is no former primary. Several hosts
    /// share the time `within`
    /// equally. With a single host, the caller decides how long to wait. The first attempt goes to
    /// the host of the last success, or to the one after a host that did not answer in time.
    ///
    /// # Errors
    /// No host can be reached and written to in time, or the login is refused.
    pub fn connect<'a>(
        &'a self,
        within: Duration,
        prepare: &'a dyn Prepare,
    ) -> BoxFuture<'a, Result<Connection, ConnectError>> {
        Box::pin(async move {
            let attempt = |credentials| self.connect_with(credentials, within, prepare);
            let connection = self.settings.login().log_in(attempt).await?;
            self.renewal.get_or_init(|| {
                AbortOnDropHandle::new(tokio::spawn(renew(Self::new(self.settings.clone()))))
            });
            Ok(connection)
        })
    }

    fn connect_with<'a>(
        &'a self,
        credentials: Arc<Credentials>,
        within: Duration,
        prepare: &'a dyn Prepare,
    ) -> BoxFuture<'a, Result<Connection, ConnectError>> {
        Box::pin(async move {
            let mut hosts = self.settings.each_host();
            let count = hosts.len();
            let timelines = &self.settings.timelines;
            if count > 1 {
                timelines.monitor(hosts.clone(), |host, reporter| {
                    // The task must not keep `timelines`, which ends the task when it is dropped.
                    let mut settings = self.settings.clone();
                    settings.timelines = KnownTimelines::default();
                    tokio::spawn(monitor(Self::new(settings), host, reporter))
                });
            }
            let begin = self.begin_with.load(Ordering::Relaxed) % count.max(1);
            hosts.rotate_left(begin);
            let share = match u32::try_from(hosts.len()) {
                Ok(several @ 2..) => within / several,
                _ => Duration::MAX,
            };
            let mut failed = None;
            for (step, host) in hosts.into_iter().enumerate() {
                // Store this before the attempt: if the caller gives up, the code after the attempt
                // does not run.
                self.begin_with
                    .store((begin + step + 1) % count, Ordering::Relaxed);
                let position = (begin + step) % count;
                let generation = self
                    .settings
                    .heartbeats
                    .generation(position, &self.settings);
                let target = PingedHost {
                    connector: Self::new(self.settings.clone()),
                    host: host.clone(),
                };
                let host = tagged(host, generation.tag());
                let opening = async {
                    let connection = tokio::select! {
                        opened = self.open_host(host, &credentials, within, share) => opened?,
                        () = generation.ended() => return Err(ConnectError::Unreachable {
                            why: "the connections to the database have fallen silent".to_owned(),
                        }),
                    };
                    let pings = generation.keep_pinging(target);
                    let mut connection = connection.in_generation(generation, pings);
                    connection.track_timeline(timelines).await?;
                    timelines.all_asked().await;
                    connection.check_timeline()?;
                    prepare.prepare(&connection).await?;
                    Ok(connection)
                };
                match tokio::time::timeout(share, opening).await {
                    Ok(Ok(connection)) => {
                        self.begin_with.store(position, Ordering::Relaxed);
                        return Ok(connection);
                    }
                    // Prefer an error that a person has to correct over the timeout of another host.
                    Ok(Err(failure)) if !matches!(failed, Some(ConnectError::Unusable { .. })) => {
                        failed = Some(failure);
                    }
                    Ok(Err(_)) => {}
                    Err(_) => {
                        failed.get_or_insert(ConnectError::TimedOut { after: share });
                    }
                }
            }
            Err(failed.unwrap_or(ConnectError::Unreachable {
                why: "the URL has no host".to_owned(),
            }))
        })
    }

    /// Opens a connection that only observes `host`.
    fn open_for_monitor(&self, host: Config) -> BoxFuture<'_, Result<Connection, ConnectError>> {
        Box::pin(async move {
            let attempt = |credentials: Arc<Credentials>| {
                let host = host.clone();
                async move {
                    self.open_host(host, &credentials, MONITOR_TIMEOUT, MONITOR_TIMEOUT)
                        .await
                }
            };
            self.settings.login().log_in(attempt).await
        })
    }

    /// Connects to the one host of `config`, whose addresses divide the time `share`. The library
    /// would look the name up in tokio's pool, where a DNS server that hangs blocks others. And it
    /// would wait for ever at an address that accepts the connection, but does not answer.
    fn open_host<'a>(
        &'a self,
        config: Config,
        credentials: &'a Credentials,
        within: Duration,
        share: Duration,
    ) -> BoxFuture<'a, Result<Connection, ConnectError>> {
        Box::pin(async move {
            let ([Host::Tcp(host)], []) = (config.get_hosts(), config.get_hostaddrs()) else {
                return self.open(config, credentials, within).await;
            };
            let address = Address {
                host: host.clone(),
                port: 0,
            };
            let found = self.resolver.resolve(&address).await;
            let found = found.map_err(|error| ConnectError::Unreachable {
                why: error.to_string(),
            })?;
            let each = match u32::try_from(found.len()) {
                Ok(several @ 2..) => within.min(share) / several,
                _ => Duration::MAX,
            };
            let mut failed = ConnectError::TimedOut { after: each };
            for at in found {
                let mut config = config.clone();
                config.hostaddr(at.ip());
                match tokio::time::timeout(each, self.open(config, credentials, within)).await {
                    Ok(Ok(connection)) => return Ok(connection),
                    Ok(Err(error)) if !matches!(failed, ConnectError::Unusable { .. }) => {
                        failed = error;
                    }
                    Ok(Err(_)) | Err(_) => {}
                }
            }
            Err(failed)
        })
    }

    async fn open(
        &self,
        mut config: Config,
        credentials: &Credentials,
        within: Duration,
    ) -> Result<Connection, ConnectError> {
        let unreachable = |why: String| ConnectError::Unreachable { why };
        if let Some(password) = credentials.secret() {
            config.password(password.expose());
        }
        let socket = socket::open(&config, within).await;
        let socket = socket.map_err(|error| unreachable(error.to_string()))?;
        let (limit, stream) = AnswerLimit::apply(socket, MAX_LOGIN_ANSWER);
        let connection = if let Some(tls) = credentials.tls() {
            let name = match config.get_hosts() {
                [Host::Tcp(name)] => name,
                _ => "",
            };
            let mut maker = MakeRustlsConnect::new((**tls).clone());
            let Ok(tls) = MakeTlsConnect::<DatabaseStream>::make_tls_connect(&mut maker, name);
            Connection::new(config.connect_raw(stream, tls).await.inspect_err(|error| {
                if matches!(tls_error(error), Some(DialError::UnknownIssuer)) {
                    self.settings.login().reload_trust_store();
                }
            })?)
        } else {
            Connection::new(config.connect_raw(stream, NoTls).await?)
        };
        check_writes(&connection, config.get_target_session_attrs()).await?;
        limit.begin(self.max_answer);
        Ok(connection)
    }
}

/// Applies `target_session_attrs`, which the library does only with its own sockets.
async fn check_writes(
    connection: &Connection,
    wanted: TargetSessionAttrs,
) -> Result<(), ConnectError> {
    let (unwanted, why) = match wanted {
        TargetSessionAttrs::ReadWrite => ("on", "database does not allow writes"),
        TargetSessionAttrs::ReadOnly => ("off", "database is not read only"),
        _ => return Ok(()),
    };
    let answer = connection
        .client()
        .simple_query("SHOW transaction_read_only")
        .await?;
    let is_unwanted = |message: &SimpleQueryMessage| matches!(message, SimpleQueryMessage::Row(row) if row.try_get(0).ok().flatten() == Some(unwanted));
    if answer.iter().any(is_unwanted) {
        return Err(ConnectError::Unreachable {
            why: why.to_owned(),
        });
    }
    Ok(())
}

/// Tries new credentials at the first host that answers.
async fn renew(connector: Connector) {
    let trial = || async {
        let mut refusal = None;
        for mut host in connector.settings.each_host() {
            host.target_session_attrs(TargetSessionAttrs::Any);
            match tokio::time::timeout(MONITOR_TIMEOUT, connector.open_for_monitor(host)).await {
                Ok(Ok(_)) => return Some(Ok(())),
                Ok(Err(error)) if error.may_be_refusal() => refusal = Some(Err(error)),
                _ => {}
            }
        }
        refusal
    };
    connector.settings.credentials().keep_renewing(trial).await;
}

impl PingTarget for PingedHost {
    type Connection = Connection;

    async fn open(&self, tag: GenerationTag) -> Option<Connection> {
        let host = tagged(self.host.clone(), tag);
        let opened = self.connector.open_for_monitor(host).await;
        let opened = opened.inspect_err(|error| debug!(%error, "no connection for the heartbeat"));
        let mut connection = opened.ok()?;
        // This also finds out whether the server has the functions that end abandoned transactions.
        let timelines = &self.connector.settings.timelines;
        connection.track_timeline(timelines).await.ok()?;
        Some(connection)
    }

    async fn ping(&self, connection: &Connection, abandoned: &[GenerationTag]) -> Option<bool> {
        connection.ping(abandoned).await.ok()
    }
}

/// Asks one host for its timeline again and again, also if it is a standby. So a promotion is
/// noticed although the former primary still answers.
async fn monitor(connector: Connector, mut host: Config, mut reporter: TimelineReporter) {
    host.target_session_attrs(TargetSessionAttrs::Any);
    let mut kept: Option<Connection> = None;
    loop {
        let mut pause = MONITOR_INTERVAL;
        let asking = async {
            let connection = if let Some(connection) = kept.take() {
                connection
            } else {
                connector.open_for_monitor(host.clone()).await?
            };
            let timeline = connection.ask_timeline().await;
            if !connection.is_closed() {
                kept = Some(connection);
            }
            if timeline.as_ref().is_err_and(is_unavailable_feature) {
                // Each attempt is an error in the log of the server.
                pause = REFUSED_MONITOR_INTERVAL;
            }
            Ok(timeline?)
        };
        let after = MONITOR_TIMEOUT;
        let answer = tokio::time::timeout(after, asking).await;
        let answer = answer.unwrap_or(Err(ConnectError::TimedOut { after }));
        // Hosts may be down. The requests of the bridge report it if no host can be used.
        reporter.report(answer.unwrap_or_else(|error| {
            debug!(%error, host = ?host.get_hosts(), "a host does not tell its timeline");
            None
        }));
        tokio::time::sleep(pause).await;
    }
}
