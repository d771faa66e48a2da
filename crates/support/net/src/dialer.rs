//! Opens connections with all steps of [`dial`](crate::dial), and with the current certificates and passwords.

use std::net::SocketAddr;
use std::sync::Arc;

use bridge_core::BoxFuture;
use parking_lot::Mutex;

use crate::credentials::{CredentialSource, Credentials, Login};
use crate::dial::{DialError, DialTarget, MaybeTlsStream, Resolver};
use crate::http::{HttpConnection, HttpError};

/// Opens connections. A dialer and its clones share running DNS look-ups and TLS configurations.
///
/// All dialers are equal, so that settings that contain one can be compared.
#[derive(Debug, Clone, Default)]
pub struct TcpDialer {
    resolver: Resolver,
    logins: Arc<Mutex<Vec<Login>>>,
}

impl PartialEq for TcpDialer {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for TcpDialer {}

impl TcpDialer {
    /// A dialer that tries these addresses, whatever the host is. If there are none, it looks the
    /// host up.
    pub fn with_addresses(addresses: Vec<SocketAddr>) -> Self {
        Self {
            resolver: Resolver::fixed(addresses),
            logins: Arc::default(),
        }
    }

    /// The resolver, for a library that opens its sockets itself.
    pub const fn resolver(&self) -> &Resolver {
        &self.resolver
    }

    /// Connects to a server, with the files of `target` as they are now.
    ///
    /// # Errors
    /// If a file of `target` cannot be used, or if a step fails or does not end in time.
    pub fn dial<'a>(
        &'a self,
        target: DialTarget<'a>,
    ) -> BoxFuture<'a, Result<MaybeTlsStream, DialError>> {
        Box::pin(async move {
            let (login, deadline) = (self.login(target), target.deadline());
            let reading = async { Ok::<_, DialError>(login.current().await?) };
            let credentials = deadline.run("reading the credentials", reading).await?;
            login
                .dial(target, &self.resolver, &credentials, &deadline)
                .await
        })
    }

    /// Connects to a server with `credentials`, which `login` has made for the same TLS settings and proxy.
    ///
    /// # Errors
    /// If a step fails or does not end in time.
    pub fn dial_with<'a>(
        &'a self,
        target: DialTarget<'a>,
        login: &'a Login,
        credentials: &'a Credentials,
    ) -> BoxFuture<'a, Result<MaybeTlsStream, DialError>> {
        Box::pin(async move {
            login
                .dial(target, &self.resolver, credentials, &target.deadline())
                .await
        })
    }

    /// The login for `target`. It is kept, so that the trust store of the system is not loaded for each connection.
    fn login(&self, target: DialTarget<'_>) -> Login {
        let source = CredentialSource {
            secret: None,
            tls: target.tls.cloned(),
            proxy: target.proxy.cloned(),
        };
        let mut logins = self.logins.lock();
        let known = logins.iter().find(|login| *login.source() == source);
        known.cloned().unwrap_or_else(|| {
            let login = Login::new(source);
            logins.push(login.clone());
            login
        })
    }
}

impl HttpConnection {
    /// Connects to a server.
    ///
    /// # Errors
    /// Those of [`TcpDialer::dial`].
    pub fn open<'a>(
        dialer: &'a TcpDialer,
        target: DialTarget<'a>,
    ) -> BoxFuture<'a, Result<Self, HttpError>> {
        Box::pin(async move { Self::to(target, dialer.dial(target).await?).await })
    }
}
