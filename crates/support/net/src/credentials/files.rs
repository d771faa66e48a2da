//! The credentials that are in files, and the certificates that are trusted.
//!
//! If a changed file cannot be used, a part that the bridge presents keeps its old value. The trusted
//! certificates do not: without them, there is no new connection.

use std::path::PathBuf;

use tokio_rustls::rustls::ClientConfig;

use super::fallback::{Presented, TimedSecret};
use super::{CredentialSource, SecretSource};
use crate::keys::{FileContents, KeyError, KeyPair, Password, ServerExpiry, Tls, trusting};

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

    /// Reads the files, which blocks. With `needs_confirmation`, a change counts only when it is seen again.
    pub(super) fn update(
        &mut self,
        source: &CredentialSource,
        server: &ServerExpiry,
        needs_confirmation: bool,
    ) {
        let contents = FileContents::read(source.files());
        let is_changed = self.contents.as_ref() != Some(&contents);
        let is_confirmed = self.unconfirmed.take().as_ref() == Some(&contents);
        if is_changed && needs_confirmation && !is_confirmed {
            self.unconfirmed = Some(contents);
        } else if is_changed || (source.tls.is_some() && self.trust.is_none()) {
            self.load(source, server, &contents);
            self.contents = Some(contents);
        }
    }

    fn load(&mut self, source: &CredentialSource, server: &ServerExpiry, contents: &FileContents) {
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
        let trust = tls.filter(|_| self.trust.is_none());
        let errors = [
            renew(
                &mut self.trust,
                trust.map(|tls| trusting(tls, contents, server)),
            ),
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

/// Gives `part` its new value. Otherwise returns the error, and whether `part` has an old value.
fn renew<T>(part: &mut Option<T>, new: Option<Result<T, KeyError>>) -> Option<(KeyError, bool)> {
    let error = new?.map(|value| *part = Some(value)).err()?;
    Some((error, part.is_some()))
}
