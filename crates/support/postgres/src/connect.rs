//! Connecting to the first host of a database that accepts writes.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bridge_core::BoxFuture;
use bridge_net::Address;
use bridge_net::dial::{DialError, TcpDialer};
use bridge_net::keys::{KeyError, Password, Secret};
use tokio_postgres::config::{Host, TargetSessionAttrs};
use tokio_postgres::{Config, NoTls};
use tokio_postgres_rustls::MakeRustlsConnect;
use tracing::debug;

use crate::connection::{Connection, is_unavailable_feature, tagged};
use crate::error::{ConnectError, tls_error};
use crate::heartbeat::{GenerationTag, PingTarget};
use crate::settings::{DatabasePassword, PostgresSettings};
use crate::timeline::{KnownTimelines, TimelineReporter};

/// How often each of several hosts is asked for its timeline.
const MONITOR_INTERVAL: Duration = Duration::from_secs(1);
/// How often a host is asked again if it has refused to tell its timeline.
const REFUSED_MONITOR_INTERVAL: Duration = Duration::from_secs(600);
/// How long a host may take to tell its timeline.
const MONITOR_TIMEOUT: Duration = Duration::from_secs(5);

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
    dialer: TcpDialer,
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
            dialer: TcpDialer::default(),
            begin_with: AtomicUsize::new(0),
        }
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
            let (password, tls) = (
                read_password(&self.settings.password).await?,
                self.tls().await?,
            );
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
            for (step, mut host) in hosts.into_iter().enumerate() {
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
                if let Some(password) = &password {
                    host.password(password.expose());
                }
                let host = tagged(host, generation.tag());
                let opening = async {
                    let connection = tokio::select! {
                        opened = self.open_host(host, tls.as_ref(), within, share) => opened?,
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
    async fn open_for_monitor(&self, mut host: Config) -> Result<Connection, ConnectError> {
        let tls = self.tls().await?;
        if let Some(password) = read_password(&self.settings.password).await? {
            host.password(password.expose());
        }
        let (within, share) = (MONITOR_TIMEOUT, MONITOR_TIMEOUT);
        self.open_host(host, tls.as_ref(), within, share).await
    }

    async fn tls(&self) -> Result<Option<MakeRustlsConnect>, ConnectError> {
        if !self.settings.is_encrypted() {
            return Ok(None);
        }
        let config = self.dialer.tls_config(&self.settings.tls).await;
        let config = config
            .map_err(|error| unusable(&error, "correct ca_file, certificate_file or key_file"))?;
        Ok(Some(MakeRustlsConnect::new((*config).clone())))
    }

    /// Connects to the one host of `config`, whose addresses divide the time `share`. The library
    /// would look the name up in tokio's pool, where a DNS server that hangs blocks others. And it
    /// would wait for ever at an address that accepts the connection, but does not answer.
    fn open_host<'a>(
        &'a self,
        config: Config,
        tls: Option<&'a MakeRustlsConnect>,
        within: Duration,
        share: Duration,
    ) -> BoxFuture<'a, Result<Connection, ConnectError>> {
        Box::pin(async move {
            let ([Host::Tcp(host)], []) = (config.get_hosts(), config.get_hostaddrs()) else {
                return self.open(config, tls.cloned(), within).await;
            };
            let address = Address {
                host: host.clone(),
                port: 0,
            };
            let found = self.dialer.resolver().resolve(&address).await;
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
                match tokio::time::timeout(each, self.open(config, tls.cloned(), within)).await {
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
        tls: Option<MakeRustlsConnect>,
        within: Duration,
    ) -> Result<Connection, ConnectError> {
        if config.get_connect_timeout().is_none() {
            config.connect_timeout(within);
        }
        if config.get_tcp_user_timeout().is_none() {
            config.tcp_user_timeout(within);
        }
        let Some(tls) = tls else {
            return Ok(Connection::new(config.connect(NoTls).await?));
        };
        let connected = config.connect(tls).await.inspect_err(|error| {
            if matches!(tls_error(error), Some(DialError::UnknownIssuer)) {
                self.dialer.reload_trust_store();
            }
        });
        Ok(Connection::new(connected?))
    }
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

async fn read_password(password: &DatabasePassword) -> Result<Option<Secret>, ConnectError> {
    let remedy = "write the password into this file, and let the bridge's user read it";
    match password {
        DatabasePassword::None => Ok(None),
        DatabasePassword::Text(text) => Ok(Some(Secret::new(text.clone()))),
        DatabasePassword::File(path) => {
            let read = Password::File(path.clone()).read().await;
            read.map(Some).map_err(|error| unusable(&error, remedy))
        }
    }
}

fn unusable(error: &KeyError, remedy: &str) -> ConnectError {
    ConnectError::Unusable {
        why: error.to_string(),
        remedy: remedy.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_newline_at_the_end_of_a_file_is_no_part_of_the_password() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = async |text: &str| {
            std::fs::write(file.path(), text).unwrap();
            let read = read_password(&DatabasePassword::File(file.path().to_owned())).await;
            read.map(|password| password.unwrap().expose().to_owned())
        };
        for text in ["pass word", "pass word\n", "pass word\r\n"] {
            assert_eq!(read(text).await.unwrap(), "pass word", "{text:?}");
        }
        assert_eq!(read("pass\n\n").await.unwrap(), "pass\n");
        for text in ["", "\n", "\r\n"] {
            assert!(
                read(text)
                    .await
                    .unwrap_err()
                    .to_string()
                    .contains("is empty"),
                "{text:?}"
            );
        }
    }
}
