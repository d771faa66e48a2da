//! The settings of a database connection: the database, the user and the encryption.

use std::fmt;
use std::path::PathBuf;

use bridge_net::Address;
use bridge_net::credentials::{CredentialSource, CredentialStore, Login, SecretSource};
use bridge_net::keys::{ClientCertificate, Tls, Trust};
use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, Host, SslMode, TargetSessionAttrs};

use crate::error::cause;
use crate::heartbeat::Heartbeats;
use crate::timeline::KnownTimelines;

/// How to reach a database.
#[derive(Clone, PartialEq, Eq)]
pub struct PostgresSettings {
    pub(crate) config: Config,
    pub(crate) password: Option<SecretSource>,
    pub(crate) tls: Tls,
    /// Clones share this, so a password that one of them has used is known to all.
    credentials: CredentialStore,
    /// Clones share this, so the lease, the queue and the trail use the same primary.
    pub(crate) timelines: KnownTimelines,
    /// Clones share this too, so their connections are replaced together.
    pub(crate) heartbeats: Heartbeats,
}

/// Why a text is not a valid URL of a database. The messages do not repeat the text, because it may
/// contain a password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPostgresUrl {
    /// The text is not a URL of PostgreSQL.
    #[error(
        "the URL of a PostgreSQL database has the form \
         postgres://user@host:5432/database?sslmode=require"
    )]
    NoUrl,
    /// A part of the URL is wrong.
    #[error("the URL of the database is wrong: {0}")]
    Part(String),
    /// The URL contains a password.
    #[error(
        "the URL must not contain a password, because the URL is shown and logged: \
         use password_file"
    )]
    Password,
    /// An `sslmode` that does not verify the server.
    #[error(
        "sslmode={0} would send the password to any server that answers: write sslmode=require, \
         which verifies the certificate of the server, or sslmode=disable on a network that you \
         trust"
    )]
    Unverified(String),
    /// A parameter that is set in another field, or is not supported.
    #[error("the URL must not contain {0}: {1}")]
    Elsewhere(&'static str, &'static str),
    /// The URL has no host.
    #[error("the URL of the database has no host: write it like postgres://user@host/database")]
    NoHost,
    /// The URL has no user.
    #[error("the URL of the database has no user: write it like postgres://user@host/database")]
    NoUser,
}

impl PostgresSettings {
    /// Parses `postgres://user@host:5432/database`. The URL may contain several hosts, and the
    /// parameters of `libpq`.
    ///
    /// Without `sslmode`, connections are encrypted, except over loopback and Unix sockets. An
    /// encrypted connection always verifies the certificate and its host name.
    ///
    /// # Errors
    /// The text is no PostgreSQL URL, or has a part that is not supported.
    pub fn parse(url: &str) -> Result<Self, InvalidPostgresUrl> {
        let rest = url
            .strip_prefix("postgres://")
            .or_else(|| url.strip_prefix("postgresql://"))
            .ok_or(InvalidPostgresUrl::NoUrl)?;
        let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (ssl_mode, others) = ssl_mode(query)?;
        let mut config: Config = format!("postgres://{place}?{}", others.join("&"))
            .parse()
            .map_err(|error| InvalidPostgresUrl::Part(cause(&error)))?;
        if config.get_password().is_some() {
            return Err(InvalidPostgresUrl::Password);
        }
        if config.get_user().is_none_or(str::is_empty) {
            return Err(InvalidPostgresUrl::NoUser);
        }
        if config.get_hosts().is_empty() {
            return Err(InvalidPostgresUrl::NoHost);
        }
        let binds_channel = config.get_channel_binding() == ChannelBinding::Require;
        if binds_channel && ssl_mode == Some(SslMode::Disable) {
            let why = "it needs encryption; remove sslmode=disable";
            return Err(InvalidPostgresUrl::Elsewhere(
                "channel_binding=require",
                why,
            ));
        }
        let near = is_local(&config);
        let ssl_mode = ssl_mode.unwrap_or(if near && !binds_channel {
            SslMode::Disable
        } else {
            SslMode::Require
        });
        config.ssl_mode(ssl_mode);
        // Only a server that accepts writes is of use. If there are several hosts, the next one is
        // tried.
        if config.get_target_session_attrs() == TargetSessionAttrs::Any {
            config.target_session_attrs(TargetSessionAttrs::ReadWrite);
        }
        if config.get_application_name().is_none() {
            config.application_name("bridge");
        }
        Ok(Self {
            config,
            password: None,
            credentials: CredentialStore::default(),
            tls: Tls {
                // `sslnegotiation=direct` needs this; the older negotiation ignores it.
                alpn: vec!["postgresql".to_owned()],
                ..Tls::default()
            },
            timelines: KnownTimelines::default(),
            heartbeats: Heartbeats::default(),
        })
    }

    /// Sets the password, or the token in its place.
    pub fn with_password(mut self, password: impl Into<SecretSource>) -> Self {
        self.password = Some(password.into());
        self.credentials = CredentialStore::default();
        self
    }

    /// Trusts the authorities in this PEM file instead of those that the machine trusts.
    pub fn with_ca_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.tls.trust = Trust::File(path.into());
        self
    }

    /// Shows this certificate to the database. Its files are read for each connection.
    pub fn with_client_certificate(mut self, certificate: ClientCertificate) -> Self {
        self.tls.client = Some(certificate);
        self
    }

    /// The credentials in use.
    pub const fn credentials(&self) -> &CredentialStore {
        &self.credentials
    }

    pub(crate) fn login(&self) -> Login {
        let source = CredentialSource {
            secret: self.password.clone(),
            tls: self.is_encrypted().then(|| self.tls.clone()),
            proxy: None,
        };
        self.credentials.login(CredentialStore::SERVER, source)
    }

    /// The hosts with their ports. The host of a Unix socket is its folder.
    pub fn addresses(&self) -> Vec<Address> {
        let ports = self.config.get_ports();
        let address = |(at, host): (usize, &Host)| Address {
            host: match host {
                Host::Tcp(name) => name.clone(),
                Host::Unix(path) => path.display().to_string(),
            },
            port: ports.get(at).or(ports.first()).copied().unwrap_or(5_432),
        };
        self.config
            .get_hosts()
            .iter()
            .enumerate()
            .map(address)
            .collect()
    }

    /// One configuration for each host, so that each host gets its share of the time.
    pub(crate) fn each_host(&self) -> Vec<Config> {
        let (hosts, ports) = (self.config.get_hosts(), self.config.get_ports());
        let addresses = self.config.get_hostaddrs();
        let alone = |(at, host): (usize, &Host)| {
            let mut config = self.without_hosts();
            match host {
                Host::Tcp(name) => config.host(name),
                Host::Unix(path) => config.host_path(path),
            };
            if let Some(address) = addresses.get(at) {
                config.hostaddr(*address);
            }
            if let Some(port) = ports.get(at).or(ports.first()) {
                config.port(*port);
            }
            config
        };
        hosts.iter().enumerate().map(alone).collect()
    }

    fn without_hosts(&self) -> Config {
        let all = &self.config;
        let mut config = Config::new();
        config
            .ssl_mode(all.get_ssl_mode())
            .ssl_negotiation(all.get_ssl_negotiation())
            .channel_binding(all.get_channel_binding())
            .target_session_attrs(all.get_target_session_attrs())
            .keepalives(all.get_keepalives())
            .keepalives_idle(all.get_keepalives_idle());
        if let Some(user) = all.get_user() {
            config.user(user);
        }
        if let Some(database) = all.get_dbname() {
            config.dbname(database);
        }
        if let Some(options) = all.get_options() {
            config.options(options);
        }
        if let Some(name) = all.get_application_name() {
            config.application_name(name);
        }
        if let Some(timeout) = all.get_connect_timeout() {
            config.connect_timeout(*timeout);
        }
        if let Some(timeout) = all.get_tcp_user_timeout() {
            config.tcp_user_timeout(*timeout);
        }
        if let Some(interval) = all.get_keepalives_interval() {
            config.keepalives_interval(interval);
        }
        if let Some(retries) = all.get_keepalives_retries() {
            config.keepalives_retries(retries);
        }
        config
    }

    /// Whether the connection is encrypted.
    pub fn is_encrypted(&self) -> bool {
        self.config.get_ssl_mode() != SslMode::Disable
    }

    /// Whether a password would be sent unencrypted to another machine. Only the author of the
    /// configuration may allow this.
    pub(crate) fn sends_password_in_plain(&self) -> bool {
        !self.is_encrypted() && self.password.is_some() && !is_local(&self.config)
    }
}

impl fmt::Display for PostgresSettings {
    /// Writes host, port and database, but no secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PostgreSQL at ")?;
        let ports = self.config.get_ports();
        for (at, host) in self.config.get_hosts().iter().enumerate() {
            let port = ports.get(at).or(ports.first()).copied().unwrap_or(5_432);
            if at > 0 {
                f.write_str(",")?;
            }
            match host {
                Host::Tcp(host) => write!(f, "{host}:{port}")?,
                Host::Unix(path) => write!(f, "{}/.s.PGSQL.{port}", path.display())?,
            }
        }
        let user = self.config.get_user().unwrap_or_default();
        write!(f, "/{}", self.config.get_dbname().unwrap_or(user))
    }
}

impl fmt::Debug for PostgresSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PostgresSettings")
            .field("at", &self.to_string())
            .field("user", &self.config.get_user())
            .field("encrypted", &self.is_encrypted())
            .field("password", &self.password)
            .field("tls", &self.tls)
            .finish_non_exhaustive()
    }
}

/// Takes `sslmode` out of the query, because the library does not know all modes. Returns the mode
/// and the other parameters.
fn ssl_mode(query: &str) -> Result<(Option<SslMode>, Vec<&str>), InvalidPostgresUrl> {
    let mut mode = None;
    let mut others = Vec::new();
    for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
        let (key, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        match (key, value) {
            ("sslmode", "disable") => mode = Some(SslMode::Disable),
            ("sslmode", "require" | "verify-full") => mode = Some(SslMode::Require),
            ("sslmode", "allow" | "prefer" | "verify-ca") => {
                return Err(InvalidPostgresUrl::Unverified(value.to_owned()));
            }
            ("sslmode", _) => {
                let why = "sslmode must be disable, require or verify-full";
                return Err(InvalidPostgresUrl::Part(why.to_owned()));
            }
            ("sslrootcert", _) => {
                let remedy = "set ca_file";
                return Err(InvalidPostgresUrl::Elsewhere("sslrootcert", remedy));
            }
            ("password", _) => return Err(InvalidPostgresUrl::Password),
            ("sslcert" | "sslkey", _) => {
                let remedy = "set certificate_file and key_file";
                return Err(InvalidPostgresUrl::Elsewhere("sslcert", remedy));
            }
            _ => others.push(parameter),
        }
    }
    Ok((mode, others))
}

/// Whether all connections stay on this machine. `hostaddr` says where a connection really goes.
fn is_local(config: &Config) -> bool {
    let addresses = config.get_hostaddrs();
    config.get_hosts().iter().all(is_near) && addresses.iter().all(std::net::IpAddr::is_loopback)
}

fn is_near(host: &Host) -> bool {
    match host {
        Host::Unix(_) => true,
        Host::Tcp(host) => {
            let bare = host.trim_start_matches('[').trim_end_matches(']');
            host == "localhost"
                || bare
                    .parse::<std::net::IpAddr>()
                    .is_ok_and(|address| address.is_loopback())
        }
    }
}

#[cfg(test)]
mod tests {
    use bridge_net::keys::{Password, Secret};

    use super::*;

    fn refused(url: &str) -> String {
        PostgresSettings::parse(url).unwrap_err().to_string()
    }

    #[test]
    fn a_local_name_with_a_remote_address_is_encrypted() {
        let encrypted = |url| PostgresSettings::parse(url).unwrap().is_encrypted();
        assert!(!encrypted("postgres://bridge@localhost/bridge"));
        assert!(encrypted(
            "postgres://bridge@localhost/bridge?hostaddr=192.0.2.1"
        ));
    }

    #[test]
    fn a_password_in_the_url_is_refused_with_the_remedy_and_never_repeated() {
        for url in [
            "postgres://bridge:s3cr3t@db/leases",
            "postgres://bridge@db/leases?password=s3cr3t",
        ] {
            let error = refused(url);
            assert!(error.contains("password_file"), "{error}");
            assert!(!error.contains("s3cr3t"), "{error}");
        }
    }

    #[test]
    fn connections_to_other_machines_are_encrypted_by_default() {
        for (url, encrypted) in [
            ("postgres://bridge@db.example.com/leases", true),
            (
                "postgres://bridge@db.example.com/leases?sslmode=verify-full",
                true,
            ),
            (
                "postgresql://bridge@db.example.com/leases?sslmode=disable",
                false,
            ),
            ("postgres://bridge@127.0.0.1:5433/leases", false),
            ("postgres://bridge@localhost/leases?sslmode=require", true),
            (
                "postgres://bridge@localhost/leases?channel_binding=require",
                true,
            ),
            ("postgres://bridge@%2Frun%2Fpostgresql/leases", false),
            ("postgres://bridge@localhost,db.example.com/leases", true),
        ] {
            let settings = PostgresSettings::parse(url).unwrap();
            assert_eq!(settings.is_encrypted(), encrypted, "{url}");
        }
    }

    #[test]
    fn an_sslmode_that_does_not_verify_the_server_is_refused() {
        for mode in ["allow", "prefer", "verify-ca"] {
            let error = refused(&format!("postgres://u@db/x?sslmode={mode}"));
            assert!(error.contains("write sslmode=require"), "{error}");
        }
    }

    #[test]
    fn i25_an_invalid_url_is_refused_with_the_reason() {
        for (url, said) in [
            ("mysql://db/x", "has the form postgres://"),
            ("postgres://db/x", "has no user"),
            ("postgres://u@/x", "has no host"),
            ("postgres://u@db/x?sslmode=on", "sslmode must be"),
            ("postgres://u@db/x?sslrootcert=/ca.pem", "set ca_file"),
            ("postgres://u@db/x?nonsense=1", "nonsense"),
            ("postgres://u@db:port/x", "the URL of the database is wrong"),
            ("postgres://u@db/x?sslkey=/k.pem", "set certificate_file"),
            (
                "postgres://u@db/x?channel_binding=require&sslmode=disable",
                "needs encryption",
            ),
        ] {
            let error = refused(url);
            assert!(error.contains(said), "{url}: {error}");
        }
    }

    #[test]
    fn neither_display_nor_debug_shows_a_password() {
        let settings = PostgresSettings::parse("postgres://bridge@a:1,b:2/leases").unwrap();
        let settings = settings.with_password(Password::Text(Secret::new("s3cr3t".to_owned())));
        assert_eq!(settings.to_string(), "PostgreSQL at a:1,b:2/leases");
        assert!(!format!("{settings:?}").contains("s3cr3t"));
    }

    #[test]
    fn an_unencrypted_password_to_another_machine_is_detected() {
        let settings = |url| {
            let settings = PostgresSettings::parse(url).unwrap();
            settings.with_password(Password::File("/run/secrets/db".into()))
        };
        assert!(settings("postgres://u@db/x?sslmode=disable").sends_password_in_plain());
        assert!(!settings("postgres://u@db/x").sends_password_in_plain());
        assert!(!settings("postgres://u@localhost/x").sends_password_in_plain());
    }
}
