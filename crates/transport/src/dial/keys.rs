//! The keys of a connection: password, proxy password and TLS settings. They are read from files
//! that other programs may renew.

use std::path::PathBuf;
use std::sync::Arc;

use bridge_core::Timestamp;
use tokio_rustls::rustls::ClientConfig;

use crate::{Credentials, Endpoint, Password, Secret, Tls};

pub(crate) use bridge_net::keys::KeyError;
use bridge_net::keys::{FileContents, KeyRing, client_config};

/// The keys for one endpoint, ready for use.
#[derive(Debug, Clone, Default)]
pub(crate) struct Keys {
    /// The password of the session.
    pub(crate) password: Option<Secret>,
    /// The password for the proxy.
    pub(crate) proxy_password: Option<Secret>,
    /// The TLS settings.
    pub(crate) tls: Option<Arc<ClientConfig>>,
    /// When the client certificate expires.
    pub(crate) certificate_expiry: Option<Timestamp>,
}

/// The configured sources of the keys of one endpoint.
#[derive(Debug, Clone)]
pub(crate) struct KeySources {
    password: Option<Password>,
    proxy_password: Option<Password>,
    tls: Option<Tls>,
}

impl KeySources {
    pub(crate) fn new(endpoint: &Endpoint, credentials: Option<&Credentials>) -> Self {
        let proxy = endpoint.proxy.as_ref();
        let proxy = proxy.and_then(|proxy| proxy.credentials.as_ref());
        Self {
            password: credentials.and_then(|credentials| credentials.password.clone()),
            proxy_password: proxy.map(|(_, password)| password.clone()),
            tls: endpoint.tls.clone(),
        }
    }

    /// The files that contain the keys.
    fn files(&self) -> impl Iterator<Item = &PathBuf> {
        let passwords = [&self.password, &self.proxy_password].into_iter();
        let passwords = passwords.filter_map(|password| match password {
            Some(Password::File(path)) => Some(path),
            Some(Password::Text(_)) | None => None,
        });
        passwords.chain(self.tls.iter().flat_map(Tls::files))
    }

    /// The keys, which are read when they are needed.
    pub(crate) fn into_ring(self) -> KeyRing<Keys> {
        let paths = self.files().cloned().collect();
        KeyRing::new(paths, self.tls.is_some(), move |contents| {
            self.build(contents)
        })
    }

    /// Builds the keys from the contents of the files.
    fn build(&self, contents: &FileContents) -> Result<Keys, KeyError> {
        let (tls, certificate_expiry) = match &self.tls {
            Some(tls) => {
                let (config, expiry) = client_config(tls, contents)?;
                (Some(Arc::new(config)), expiry)
            }
            None => (None, None),
        };
        Ok(Keys {
            password: password(self.password.as_ref(), contents)?,
            proxy_password: password(self.proxy_password.as_ref(), contents)?,
            tls,
            certificate_expiry,
        })
    }
}

fn password(
    password: Option<&Password>,
    contents: &FileContents,
) -> Result<Option<Secret>, KeyError> {
    password
        .map(|password| password.find_in(contents))
        .transpose()
}

#[cfg(test)]
mod renewal_tests;
#[cfg(test)]
mod tests;
