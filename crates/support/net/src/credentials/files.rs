//! The credentials that are in files, and the certificates that are trusted.
//!
//! If a changed file cannot be used, a part that the bridge presents keeps its old value. The trusted
//! certificates do not: without them, there is no new connection.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::PathBuf;
use std::time::Duration;

use rustls_native_certs::CertificateResult;
use tokio::time::Instant;
use tokio_rustls::rustls::ClientConfig;

use super::fallback::{Presented, TimedSecret};
use super::{CredentialSource, SecretSource};
use crate::keys::{FileContents, KeyError, KeyPair, Password, ServerExpiry, Tls, trusting};

/// How long the trust store of the system is used without a new look at it. It has too many files to read them
/// for each connection.
const STORE_MAX_AGE: Duration = Duration::from_secs(60);

/// The result of reading the files of one [`CredentialSource`].
#[derive(Debug, Clone, Default)]
pub(super) struct LoadedFiles {
    /// `None` until the files have been read.
    contents: Option<FileContents>,
    /// Other contents, which were seen only once. A file may still be being written.
    pub(super) unconfirmed: Option<FileContents>,
    /// The latest usable value of each part.
    pub(super) presented: Presented,
    /// The TLS settings without a client certificate.
    pub(super) trust: Option<ClientConfig>,
    pub(super) trust_version: u64,
    /// A hash of the trust store of the system, if `trust` is made from it, and when it was last read.
    store: Option<(u64, Instant)>,
    /// Why a file cannot be used.
    pub(super) error: Option<KeyError>,
    /// Whether there is no value in place of that file.
    pub(super) is_incomplete: bool,
}

impl CredentialSource {
    fn password(&self) -> Option<&Password> {
        match &self.secret {
            Some(SecretSource::Given(password)) => Some(password),
            Some(SecretSource::OAuth2(_)) | None => None,
        }
    }

    fn proxy_password(&self) -> Option<&Password> {
        Some(&self.proxy.as_ref()?.credentials.as_ref()?.1)
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        let passwords = self.password().into_iter().chain(self.proxy_password());
        let tls = self.tls.iter().flat_map(Tls::files);
        passwords.filter_map(Password::file).chain(tls)
    }
}

impl LoadedFiles {
    pub(super) const fn is_read(&self) -> bool {
        self.contents.is_some()
    }

    /// Whether the trust store of the system has to be read before the next connection.
    pub(super) fn is_store_due(&self, now: Instant) -> bool {
        self.store
            .is_some_and(|(_, read_at)| now.duration_since(read_at) >= STORE_MAX_AGE)
    }

    /// Changes whenever other certificates are trusted.
    pub(super) fn trust_id(&self) -> (u64, Option<u64>) {
        (self.trust_version, self.store.map(|(hash, _)| hash))
    }

    /// Reads the files, which blocks. With `needs_confirmation`, a change counts only when it is seen again.
    /// `read_store` reads the trust store of the system.
    pub(super) fn update(
        &mut self,
        source: &CredentialSource,
        server: &ServerExpiry,
        needs_confirmation: bool,
        now: Instant,
        read_store: impl Fn() -> CertificateResult,
    ) {
        if self.is_store_due(now)
            && let Some((hash, read_at)) = &mut self.store
        {
            *read_at = now;
            // The version stays, because an update of the system is no reason to close open connections.
            if *hash != hash_of(&read_store()) {
                self.trust = None;
            }
        }
        let contents = FileContents::read(source.files());
        let is_changed = self.contents.as_ref() != Some(&contents);
        let is_confirmed = self.unconfirmed.take().as_ref() == Some(&contents);
        if is_changed && needs_confirmation && !is_confirmed {
            self.unconfirmed = Some(contents);
        } else if is_changed || (source.tls.is_some() && self.trust.is_none()) {
            self.load(source, server, &contents, now, read_store);
            self.contents = Some(contents);
        }
    }

    fn load(
        &mut self,
        source: &CredentialSource,
        server: &ServerExpiry,
        contents: &FileContents,
        now: Instant,
        read_store: impl FnOnce() -> CertificateResult,
    ) {
        let (presented, tls) = (&mut self.presented, source.tls.as_ref());
        let secret = source.password().map(|password| {
            Ok(TimedSecret {
                value: password.find_in(contents)?,
                expires_at: None,
            })
        });
        let proxy_password = source.proxy_password().map(|it| it.find_in(contents));
        let certificate = tls.and_then(|tls| tls.client.as_ref());
        let certificate = certificate.map(|files| KeyPair::read(files, contents));
        let is_same = |path: &PathBuf| {
            (self.contents.as_ref()).is_some_and(|old| old.of(path) == contents.of(path))
        };
        if !tls.is_none_or(|tls| tls.trust_files().all(is_same)) {
            (self.trust, self.trust_version) = (None, self.trust_version + 1);
        }
        let read_and_note = || {
            let found = read_store();
            self.store = Some((hash_of(&found), now));
            found
        };
        let trust = match tls {
            Some(tls) if self.trust.is_none() => {
                Some(trusting(tls, contents, server, read_and_note))
            }
            _ => None,
        };
        let errors = [
            renew(&mut self.trust, trust),
            renew(&mut presented.certificate, certificate),
            renew(&mut presented.secret, secret),
            renew(&mut presented.proxy_password, proxy_password),
        ];
        let errors = errors.into_iter().flatten();
        let worst = errors.min_by_key(|(_, has_old_value)| *has_old_value);
        self.is_incomplete = matches!(worst, Some((_, false)));
        self.error = worst.map(|(error, _)| error);
    }
}

fn hash_of(store: &CertificateResult) -> u64 {
    let mut hasher = DefaultHasher::new();
    for certificate in &store.certs {
        <[u8]>::hash(certificate, &mut hasher);
    }
    hasher.finish()
}

/// Gives `part` its new value. Otherwise returns the error, and whether `part` has an old value.
fn renew<T>(part: &mut Option<T>, new: Option<Result<T, KeyError>>) -> Option<(KeyError, bool)> {
    let error = new?.map(|value| *part = Some(value)).err()?;
    Some((error, part.is_some()))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bridge_testkit::{CertificateAuthority, CertifiedKeyFiles};
    use tokio_rustls::rustls::ServerConfig;
    use tokio_rustls::rustls::pki_types::pem::PemObject as _;
    use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
    use tokio_rustls::{TlsAcceptor, TlsConnector};

    use super::*;
    use crate::keys::crypto_provider;

    /// Whether a handshake with a server that has this certificate succeeds.
    async fn accepts(files: &LoadedFiles, server: &CertifiedKeyFiles) -> bool {
        let key = PrivateKeyDer::from_pem_file(&server.key).unwrap();
        let config = ServerConfig::builder_with_provider(crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![CertificateDer::from(server.der())], key)
            .unwrap();
        let acceptor = TlsAcceptor::from(Arc::new(config));
        let connector = TlsConnector::from(Arc::new(files.trust.clone().unwrap()));
        let name = ServerName::try_from("localhost").unwrap();
        let (near, far) = tokio::io::duplex(1 << 16);
        let (client, _) = tokio::join!(connector.connect(name, near), acceptor.accept(far));
        client.is_ok()
    }

    #[tokio::test]
    async fn an_authority_that_has_left_the_trust_store_is_refused_after_a_minute() {
        let (kept, removed) = (CertificateAuthority::new(), CertificateAuthority::new());
        let source = CredentialSource {
            tls: Some(Tls::default()),
            ..CredentialSource::default()
        };
        let start = Instant::now();
        let update = |files: &mut LoadedFiles, seconds: u64, all: &[&CertificateAuthority]| {
            let read_store = || {
                let mut found = CertificateResult::default();
                for authority in all {
                    let certificate = CertificateDer::from_pem_file(authority.certificate());
                    found.certs.push(certificate.unwrap());
                }
                found
            };
            let now = start + Duration::from_secs(seconds);
            files.update(&source, &ServerExpiry::default(), false, now, read_store);
        };
        let mut files = LoadedFiles::default();
        update(&mut files, 0, &[&kept, &removed]);
        let first = files.trust_id();
        update(&mut files, 60, &[&kept, &removed]);
        assert_eq!(files.trust_id(), first, "TLS sessions can still be resumed");
        assert!(accepts(&files, &removed.server()).await);

        update(&mut files, 120, &[&kept]);
        assert!(!accepts(&files, &removed.server()).await);
        assert!(accepts(&files, &kept.server()).await);
        assert_ne!(files.trust_id(), first, "no TLS session is resumed");
        assert_eq!(files.trust_version, first.0, "open connections stay");
    }
}
