//! The checked settings of a session.

use std::fmt;
use std::time::Duration;

use bridge_core::{Backoff, MemoryBudget, Name};
use bridge_net::IdleTimeout;
use bridge_net::TcpDialer;
use bridge_net::dial::{DialTarget, HttpProxy, MaybeTlsStream};
use tokio::time::timeout;

use crate::credentials::{CredentialSource, CredentialStore, Credentials, Login, SecretSource};
use crate::keys::{Secret, Tls};
use crate::{Address, LinkFault, UrlScheme};

/// The settings of one session. A reload reconnects the session if they change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionSettings<O: ?Sized = dyn fmt::Debug + Send + Sync> {
    /// The name of the session.
    pub name: Name,
    /// Its id, which stays the same when it is renamed.
    pub id: Name,
    /// The name of the bridge, which all its replicas have.
    pub bridge: Name,
    /// The name of this replica.
    pub instance: String,
    /// The memory that the bridge may use.
    pub memory: MemoryBudget,
    /// The URL.
    pub url: Url,
    /// The other URLs, if the session has a list. They have the same scheme.
    pub more_urls: Vec<Url>,
    /// The encryption, if the scheme means TLS.
    pub tls: Option<Tls>,
    /// The HTTP proxy, if the transport [supports one](crate::Description::proxy) and it is set.
    pub proxy: Option<HttpProxy>,
    /// Opens the connections of the session.
    pub dialer: TcpDialer,
    /// The credentials in use, which all connections of the session share: see [`Self::login`].
    pub credentials: CredentialStore,
    /// Whether credentials may cross a network unencrypted.
    pub allow_plaintext_credentials: bool,
    /// How long it may take to connect and log in.
    pub connect_timeout: Duration,
    /// How long the server may take for an answer.
    pub answer_timeout: Duration,
    /// The delays between attempts to connect.
    pub backoff: Backoff,
    /// How many received messages may be unsettled.
    pub receive_maximum: usize,
    /// Whether received messages are [restored](bridge_core::mqtt_header::restore) from their header.
    pub trusts_mqtt_header: bool,
    /// The transport's own fields.
    pub options: O,
}

/// The URL of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Url {
    /// The scheme.
    pub scheme: &'static UrlScheme,
    /// The host and the port. With the port 0, the host names a place that is no server: a bucket or a folder.
    pub address: Address,
    /// The path and the query, beginning with a slash. The path of a webhook is often its password.
    pub path: Secret,
}

impl fmt::Display for Url {
    /// The URL without its path.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.address {
            Address { host, port: 0 } => write!(f, "{}://{host}", self.scheme.name),
            address => write!(f, "{}://{address}", self.scheme.name),
        }
    }
}

impl<O> SessionSettings<O> {
    /// Settings for a program that has no configuration file.
    /// [`bridge_config::from_yaml`] makes `options` with their defaults.
    pub fn new(name: Name, scheme: &'static UrlScheme, address: Address, options: O) -> Self {
        Self {
            id: name.clone(),
            bridge: name.clone(),
            instance: name.to_string(),
            name,
            url: Url {
                scheme,
                address,
                path: Secret::new("/".to_owned()),
            },
            more_urls: Vec::new(),
            tls: scheme.encrypted.then(Tls::default),
            proxy: None,
            dialer: TcpDialer::default(),
            credentials: CredentialStore::default(),
            allow_plaintext_credentials: false,
            connect_timeout: Duration::from_secs(10),
            answer_timeout: Duration::from_secs(20),
            backoff: Backoff::default(),
            receive_maximum: 1_000,
            trusts_mqtt_header: false,
            memory: MemoryBudget::new(MemoryBudget::MIN),
            options,
        }
    }
}

impl<O: ?Sized> SessionSettings<O> {
    /// All URLs.
    pub fn urls(&self) -> impl Iterator<Item = &Url> {
        std::iter::once(&self.url).chain(&self.more_urls)
    }

    /// The server of the URL, and how to connect to it.
    pub const fn dial_target(&self) -> DialTarget<'_> {
        DialTarget {
            address: &self.url.address,
            tls: self.tls.as_ref(),
            proxy: self.proxy.as_ref(),
            timeout: self.connect_timeout,
        }
    }

    /// Connects to the server of the URL, within `connect_timeout`. This is for a protocol without a [login](Self::login).
    ///
    /// # Errors
    /// The server cannot be reached, or the TLS handshake fails.
    pub async fn dial(&self) -> Result<MaybeTlsStream, LinkFault> {
        Ok(self.dialer.dial(self.dial_target()).await?)
    }

    /// The login with `secret` and with the client certificate of the session. [`Login::log_in`] renews both, and
    /// falls back to the last ones that worked.
    pub fn login(&self, secret: Option<SecretSource>) -> Login {
        self.login_for(CredentialStore::SERVER, secret)
    }

    /// Like [`Self::login`], for a session that has several secrets.
    pub fn login_for(&self, purpose: &'static str, secret: Option<SecretSource>) -> Login {
        let source = CredentialSource {
            secret,
            tls: self.tls.clone(),
            proxy: self.proxy.clone(),
        };
        self.credentials.login(purpose, source)
    }

    /// Connects to a server of the session, with `credentials` from `login`.
    ///
    /// # Errors
    /// The server cannot be reached, or the TLS handshake fails.
    pub async fn dial_at(
        &self,
        address: &Address,
        login: &Login,
        credentials: &Credentials,
    ) -> Result<MaybeTlsStream, LinkFault> {
        let target = DialTarget {
            address,
            ..self.dial_target()
        };
        Ok(self.dialer.dial_with(target, login, credentials).await?)
    }

    /// Whether a connection to `address` leaves this machine, also if only to the proxy.
    pub fn crosses_network(&self, address: &Address) -> bool {
        let proxy = self.proxy.as_ref();
        !address.is_loopback() || proxy.is_some_and(|proxy| !proxy.address.is_loopback())
    }

    /// Waits for `answer`, at most for `answer_timeout`.
    ///
    /// # Errors
    /// The time has run out.
    pub async fn with_timeout<T>(&self, answer: impl Future<Output = T>) -> Result<T, LinkFault> {
        let limit = self.answer_timeout;
        timeout(limit, answer)
            .await
            .map_err(|_| IdleTimeout(limit).into())
    }

    /// How long the answer to a request of this size may take. Buffers on the way hide how far the
    /// request has come, so each 32 KiB add one `answer_timeout`, up to eight. For the design see
    /// `docs/dev/design-mqtt.md#deadlines`.
    pub fn answer_timeout_for(&self, bytes: u64) -> Duration {
        let kib = u32::try_from(bytes >> 10).unwrap_or(u32::MAX).min(256);
        self.answer_timeout.saturating_mul(32 + kib) / 32
    }

    /// Connects to the first of the URLs that works. Each has an equal share of `connect_timeout`, and the
    /// last one ends a little before it.
    ///
    /// # Errors
    /// None works. With several URLs, the fault has the reason for each.
    pub async fn connect_to_any<'a, T, F: Future<Output = Result<T, LinkFault>>>(
        &'a self,
        connect: impl Fn(&'a Url) -> F,
    ) -> Result<T, LinkFault> {
        if self.more_urls.is_empty() {
            return self.connect_in_time(connect(&self.url)).await;
        }
        let count = u32::try_from(self.urls().count()).unwrap_or(u32::MAX);
        let (limit, mut reasons) = (self.connect_timeout * 9 / 10 / count, Vec::new());
        for url in self.urls() {
            match timeout(limit, connect(url)).await {
                Ok(Ok(connection)) => return Ok(connection),
                Ok(Err(fault)) => reasons.push(format!("{url}: {fault}")),
                Err(_) => reasons.push(format!("{url}: no connection within {limit:?}")),
            }
        }
        Err(LinkFault::Unavailable(reasons.join("; ")))
    }

    /// Waits for `connecting`, at most for `connect_timeout`.
    ///
    /// # Errors
    /// The time has run out, or `connecting` has failed.
    pub async fn connect_in_time<T>(
        &self,
        connecting: impl Future<Output = Result<T, LinkFault>>,
    ) -> Result<T, LinkFault> {
        let limit = self.connect_timeout;
        timeout(limit, connecting).await.map_err(|_| {
            LinkFault::Unavailable(format!("no connection within {limit:?} (connect_timeout)"))
        })?
    }
}
