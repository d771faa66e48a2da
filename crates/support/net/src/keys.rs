//! Passwords and TLS settings. They are read from files that other programs may renew.

mod expiry;
mod files;
mod listener;
mod pem;
mod reload;
mod revocation;
mod settings;
mod tls;
mod verifier;

use std::path::PathBuf;
use std::sync::Arc;

use tokio_rustls::rustls;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

pub(crate) use expiry::ServerExpiry;
pub use expiry::{CertificateExpiry, CertificateKind};
pub use files::FileContents;
pub use listener::ServerCertificate;
pub use pem::PemError;
pub(crate) use pem::PemFile;
pub use reload::{Reload, Reloading};
pub use settings::{ClientCertificate, Password, Secret, Tls, TlsVersion, Trust};
pub use tls::KeyPair;
pub(crate) use tls::{certified_key, trusting};

/// The cryptography of all TLS connections. Its key exchanges are X25519, P-256 and P-384.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange; docs/dev/design-transports.md#tls says why it stays"
)]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    use ring::kx_group::{SECP256R1, SECP384R1, X25519};
    Arc::new(CryptoProvider {
        // A client begins with the first one. The library would begin with P-384, which needs more CPU,
        // and another round trip at a server that does not have it.
        kx_groups: vec![X25519, SECP256R1, SECP384R1],
        ..ring::default_provider()
    })
}

/// The keys that the TLS library supports, and how to make one.
pub(crate) const SUPPORTED_KEYS: &str = "supported are RSA with 2048 to 4096 bits, P-256, P-384 and \
    Ed25519; `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out new.key` makes a \
    new key, which needs a new certificate";

/// Why there are no usable credentials.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum KeyError {
    #[error("cannot read {}: {why}", path.display())]
    Unreadable { path: PathBuf, why: String },
    #[error("{} has more than {limit} bytes", path.display())]
    TooLarge { path: PathBuf, limit: u64 },
    #[error("{} contains no password: the file is empty", path.display())]
    Empty { path: PathBuf },
    #[error("the password in {} is not valid UTF-8", path.display())]
    NotText { path: PathBuf },
    #[error("{} {}", path.display(), error.about(path.display()))]
    Pem { path: PathBuf, error: PemError },
    #[error("the trusted certificates are being read again")]
    TrustNotRead,
    #[error("the key is not Base64")]
    NotBase64,
    #[error("no OAuth 2 token from {server}: {why}")]
    NoToken { server: String, why: String },
    #[error("the private key in {} has an unsupported type; {SUPPORTED_KEYS}", path.display())]
    Key { path: PathBuf },
    #[error(
        "the certificate in {} and the private key in {} do not belong together; \
         one may have been renewed and the other not yet",
        certificate.display(),
        key.display()
    )]
    KeyMismatch { certificate: PathBuf, key: PathBuf },
    #[error("the certificate in {} cannot be used: {error}", path.display())]
    Certificate { path: PathBuf, error: rustls::Error },
    #[error(
        "this machine has no trusted certificate authorities{why}; \
         install them, or name a CA file"
    )]
    NoSystemTrust { why: String },
    #[error("TLS cannot be set up: {0}")]
    Tls(rustls::Error),
    #[error("a defect prevented reading the credentials: {0}; please report it")]
    Defect(String),
}

impl Password {
    /// The file of the password, if it has one.
    pub const fn file(&self) -> Option<&PathBuf> {
        match self {
            Self::Text(_) => None,
            Self::File(path) => Some(path),
        }
    }

    /// The password. `contents` has to contain its file, if it has one.
    ///
    /// # Errors
    /// If the file is unreadable, empty or not UTF-8.
    pub fn find_in(&self, contents: &FileContents) -> Result<Secret, KeyError> {
        let path = match self {
            Self::Text(secret) => return Ok(secret.clone()),
            Self::File(path) => path,
        };
        let text = bridge_config::file::secret_in(contents.of(path)?);
        let text = text.map_err(|error| KeyError::of_file(path, error))?;
        Ok(Secret::new(text.to_owned()))
    }

    /// The current password.
    ///
    /// # Errors
    /// If the file is unreadable, empty or not UTF-8.
    pub async fn read(&self) -> Result<Secret, KeyError> {
        match self {
            Self::Text(secret) => Ok(secret.clone()),
            Self::File(path) => {
                // A disk may hang.
                let (password, path) = (self.clone(), path.clone());
                let read = move || password.find_in(&FileContents::read([&path].into_iter()));
                let done = tokio::task::spawn_blocking(read).await;
                done.map_err(|error| KeyError::Defect(error.to_string()))?
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_begins_with_the_key_exchange_x25519() {
        let first = crypto_provider().kx_groups[0].name();
        assert_eq!(first, rustls::NamedGroup::X25519);
    }
}
