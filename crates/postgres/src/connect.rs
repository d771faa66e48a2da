//! Connecting to the first host of a database that accepts writes.

use std::error::Error as _;
use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bridge_core::BoxFuture;
use bridge_net::Address;
use bridge_net::dial::{DialError, TcpDialer};
use bridge_net::keys::{KeyError, Password, Secret};
use tokio::task::JoinHandle;
use tokio_postgres::config::Host;
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::TlsStream;
use tokio_postgres::{Client, Config, NoTls, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;
use tracing::debug;

use crate::settings::{DatabasePassword, PostgresSettings};

/// A connection. Dropping it closes it and ends the request in flight.
#[derive(Debug)]
pub struct Connection {
    client: Client,
    driver: JoinHandle<()>,
}

impl Deref for Connection {
    type Target = Client;

    fn deref(&self) -> &Client {
        &self.client
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

/// Why there is no connection.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConnectError {
    /// The database may work again without help.
    #[error("{why}")]
    Unreachable {
        /// What went wrong.
        why: String,
    },
    /// A person has to correct something.
    #[error("{why}; {remedy}")]
    Unusable {
        /// What is wrong.
        why: String,
        /// What the person has to do.
        remedy: String,
    },
    /// The database did not answer in time.
    #[error("no answer within {after:?}")]
    TimedOut {
        /// How long this took.
        after: Duration,
    },
}

impl ConnectError {
    /// Translates an error of the database.
    pub fn of(error: &tokio_postgres::Error) -> Self {
        if let Some(tls) = tls_error(error) {
            let why = tls.with_remedy();
            return Self::Unreachable { why };
        }
        let why = cause(error);
        let remedy = match error.code() {
            _ if why.contains("channel binding") => {
                "if a proxy between the bridge and the database has a certificate of its own, add \
                 channel_binding=disable to the URL"
            }
            Some(code)
                if *code == SqlState::INVALID_PASSWORD
                    || *code == SqlState::INVALID_AUTHORIZATION_SPECIFICATION =>
            {
                "correct the user and the password, or pg_hba.conf"
            }
            Some(code) if *code == SqlState::INVALID_CATALOG_NAME => {
                "create the database, or correct its name"
            }
            _ => return Self::Unreachable { why },
        };
        let remedy = remedy.to_owned();
        Self::Unusable { why, remedy }
    }
}

impl From<tokio_postgres::Error> for ConnectError {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::of(&error)
    }
}

/// Prepares a new connection for its requests.
pub trait Prepare: Sync {
    /// The time that this takes is a part of the time for the host.
    fn prepare<'a>(&'a self, client: &'a Client) -> BoxFuture<'a, Result<(), ConnectError>>;
}

/// Nothing has to be prepared.
impl Prepare for () {
    fn prepare<'a>(&'a self, _: &'a Client) -> BoxFuture<'a, Result<(), ConnectError>> {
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

    /// Connects to the first host that can be written to. Several hosts share the time `within`
    /// equally. With a single host, the caller decides how long to wait. The first attempt goes to
    /// the host of the last success, or to the one after a host that did not answer in time.
    ///
    /// # Errors
    /// No host can be reached and written to in time, or the login is refused.
    pub async fn connect(
        &self,
        within: Duration,
        prepare: &dyn Prepare,
    ) -> Result<Connection, ConnectError> {
        let (password, tls) = (
            read_password(&self.settings.password).await?,
            self.tls().await?,
        );
        let mut hosts = self.settings.each_host();
        let count = hosts.len();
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
            if let Some(password) = &password {
                host.password(password.expose());
            }
            let opening = async {
                let connection = self.open_host(host, tls.as_ref(), within, share).await?;
                prepare.prepare(&connection.client).await?;
                Ok(connection)
            };
            match tokio::time::timeout(share, opening).await {
                Ok(Ok(connection)) => {
                    self.begin_with
                        .store((begin + step) % count, Ordering::Relaxed);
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
    async fn open_host(
        &self,
        config: Config,
        tls: Option<&MakeRustlsConnect>,
        within: Duration,
        share: Duration,
    ) -> Result<Connection, ConnectError> {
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
            return Ok(drive(config.connect(NoTls).await?));
        };
        let connected = config.connect(tls).await.inspect_err(|error| {
            if matches!(tls_error(error), Some(DialError::UnknownIssuer)) {
                self.dialer.reload_trust_store();
            }
        });
        Ok(drive(connected?))
    }
}

fn tls_error(error: &tokio_postgres::Error) -> Option<DialError> {
    DialError::of_tls(error.source()?.downcast_ref()?)
}

fn drive<T>((client, connection): (Client, tokio_postgres::Connection<Socket, T>)) -> Connection
where
    T: TlsStream + Unpin + Send + 'static,
{
    let driver = tokio::spawn(async move {
        if let Err(error) = connection.await {
            debug!(
                error = cause(&error),
                "the connection to the database ended"
            );
        }
    });
    Connection { client, driver }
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

/// The innermost cause of an error. The outer errors of this library only name the kind of error.
pub fn cause(error: &dyn std::error::Error) -> String {
    let mut error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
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
