//! What the bridge presents to a server: a password or a token, and a client certificate. For the design see
//! `docs/dev/design-transports.md#credentials`.
//!
//! ```text
//!   value, file ──► LoadedFiles ─┐
//!                                ├─► the newest credentials ─► Fallback ─► LoginAttempts ─► the server
//!   token server ─► TokenCache ──┘                                ▲              │
//!                                                                 └── accepted ──┘
//! ```
//!
//! Everything here is only in memory.

mod fallback;
mod files;
mod login;
mod store;

use std::fmt;
use std::sync::Arc;

use tokio::time::Instant;
use tokio_rustls::rustls::ClientConfig;

use self::fallback::Presented;
pub use self::login::oauth2::{ClientAuthentication, OAuth2Client};
pub use self::login::{Login, LoginAttempts};
pub use self::store::CredentialStore;
use crate::dial::HttpProxy;
use crate::keys::{KeyError, KeyPair, Password, Secret, Tls};

/// Where a password or a token comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretSource {
    /// From the configuration, or from a file.
    Given(Password),
    /// From a token server.
    OAuth2(Box<OAuth2Client>),
}

/// Where all credentials for one server come from.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct CredentialSource {
    /// The password or the token.
    pub secret: Option<SecretSource>,
    /// The encryption, with the client certificate.
    pub tls: Option<Tls>,
    /// The proxy, with its password. Requests for tokens use it too.
    pub proxy: Option<HttpProxy>,
}

/// The credentials for one attempt to log in.
#[derive(Debug, Clone)]
pub struct Credentials {
    presented: Presented,
    tls: Option<Arc<ClientConfig>>,
    /// Grows whenever a file with trusted or revoked certificates changes.
    trust_version: u64,
}

/// An error of an attempt to log in.
pub trait LoginError: fmt::Display + From<KeyError> {
    /// Whether other credentials might have worked. If this is not known, the answer is `true`.
    fn may_be_refusal(&self) -> bool;
}

/// Why credentials are not renewed. The old ones may still work.
#[derive(Debug, Clone, PartialEq)]
pub enum RenewalFault {
    /// A file has changed, and cannot be used.
    UnusableFile(KeyError),
    /// The token server gives no token.
    NoToken(KeyError),
    /// An attempt to log in with new credentials has failed.
    Refused {
        /// What is new, for example `password or token`.
        what: &'static str,
        /// The error of that attempt.
        reason: String,
    },
}

impl From<Password> for SecretSource {
    fn from(password: Password) -> Self {
        Self::Given(password)
    }
}

impl Credentials {
    /// The password or the token.
    pub fn secret(&self) -> Option<&Secret> {
        self.presented.secret.as_ref().map(|secret| &secret.value)
    }

    /// When the token must no longer be used; `None` if its lifetime is not known.
    pub fn expires_at(&self) -> Option<Instant> {
        self.presented.secret.as_ref()?.expires_at
    }

    /// The password for the proxy.
    pub const fn proxy_password(&self) -> Option<&Secret> {
        self.presented.proxy_password.as_ref()
    }

    /// The client certificate, for a library that has its own TLS.
    pub const fn certificate(&self) -> Option<&KeyPair> {
        self.presented.certificate.as_ref()
    }

    /// The TLS settings, with the client certificate.
    pub const fn tls(&self) -> Option<&Arc<ClientConfig>> {
        self.tls.as_ref()
    }

    /// Whether a connection that was opened with `other` could carry the secret of these credentials.
    pub fn has_same_connection(&self, other: &Self) -> bool {
        self.trust_version == other.trust_version
            && self.proxy_password() == other.proxy_password()
            && self.certificate() == other.certificate()
    }
}

impl PartialEq for Credentials {
    fn eq(&self, other: &Self) -> bool {
        self.has_same_connection(other) && self.presented == other.presented
    }
}

#[cfg(test)]
mod tests;
