//! Builds the TLS settings from PEM files.

use std::path::Path;
use std::sync::Arc;

use bridge_core::Timestamp;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{
    self, ClientConfig, InconsistentKeys, RootCertStore, ServerConfig, SupportedProtocolVersion,
};

use super::expiry;
use super::files::FileContents;
use super::verifier::{Accepted, CertificateVerifier, legacy_public_key, may_issue};
use super::{ClientCertificate, TlsVersion, Trust};
use super::{KeyError, Reloading, Tls};

/// The certificate of an HTTP server, which is read again when its files change.
pub type ServerCertificate = Reloading<TlsAcceptor, KeyError>;

impl ServerCertificate {
    /// Reads the files of `tls`, which blocks. If `tls` has a file of authorities, each client needs
    /// a certificate from one of them.
    ///
    /// # Errors
    /// If a file is unreadable or invalid, or if the certificate and the key do not belong together.
    pub fn read(tls: Tls) -> Result<Self, KeyError> {
        Self::open(tls.files().cloned().collect(), move |contents| {
            Ok(Arc::new(server_config(&tls, contents)?).into())
        })
    }
}

/// The TLS settings of a client, and when the client certificate expires. With
/// [`Trust::System`], this blocks while it reads the trust store.
///
/// # Errors
/// If a file is unreadable or invalid, or if the system trusts no authority.
pub fn client_config(
    tls: &Tls,
    contents: &FileContents,
) -> Result<(ClientConfig, Option<Timestamp>), KeyError> {
    let provider = Arc::new(ring::default_provider());
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(versions(tls))
        .map_err(KeyError::Tls)?;
    let accepted = match &tls.trust {
        Trust::System => None,
        Trust::File(path) => {
            let trusted = certificates(path, contents)?;
            let issuers = roots(path, trusted.iter().filter(|one| may_issue(one)))?.into();
            let web = WebPkiServerVerifier::builder_with_provider(issuers, Arc::clone(&provider));
            // This fails only without issuers.
            Some(Accepted::IssuedBy(web.build().ok(), trusted))
        }
        Trust::Pinned(path) => Some(Accepted::Pinned(certificates(path, contents)?)),
        Trust::InsecureSkipVerify => Some(Accepted::Any),
    };
    let builder = match accepted {
        None => builder.with_root_certificates(system_roots()?),
        Some(accepted) => builder
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(CertificateVerifier {
                accepted,
                algorithms: provider.signature_verification_algorithms,
            })),
    };
    let (mut config, expiry) = match &tls.client {
        Some(client) => {
            let own = key_pair(client, contents)?;
            let expiry = own.cert.first().and_then(|first| expiry::of(first));
            let own = Arc::new(SingleCertAndKey::from(own));
            (builder.with_client_cert_resolver(own), expiry)
        }
        None => (builder.with_no_client_auth(), None),
    };
    config.alpn_protocols = tls
        .alpn
        .iter()
        .map(|name| name.as_bytes().to_vec())
        .collect();
    Ok((config, expiry))
}

fn server_config(tls: &Tls, contents: &FileContents) -> Result<ServerConfig, KeyError> {
    let own = tls
        .client
        .as_ref()
        .ok_or(KeyError::Tls(rustls::Error::NoCertificatesPresented))?;
    let provider = Arc::new(ring::default_provider());
    let clients = match &tls.trust {
        Trust::File(path) | Trust::Pinned(path) => WebPkiClientVerifier::builder_with_provider(
            roots(path, &certificates(path, contents)?)?.into(),
            Arc::clone(&provider),
        )
        .build()
        .map_err(|_| KeyError::NoCertificate { path: path.clone() })?,
        Trust::System | Trust::InsecureSkipVerify => WebPkiClientVerifier::no_client_auth(),
    };
    let own = Arc::new(SingleCertAndKey::from(key_pair(own, contents)?));
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(versions(tls))
        .map_err(KeyError::Tls)?
        .with_client_cert_verifier(clients)
        .with_cert_resolver(own);
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(config)
}

fn versions(tls: &Tls) -> &'static [&'static SupportedProtocolVersion] {
    static FROM_1_2: [&SupportedProtocolVersion; 2] = [&TLS13, &TLS12];
    static FROM_1_3: [&SupportedProtocolVersion; 1] = [&TLS13];
    match tls.minimum {
        TlsVersion::V1_2 => &FROM_1_2,
        TlsVersion::V1_3 => &FROM_1_3,
    }
}

fn key_pair(files: &ClientCertificate, contents: &FileContents) -> Result<CertifiedKey, KeyError> {
    let chain = certificates(&files.certificate, contents)?;
    let path = files.key.clone();
    let Ok(key) = PrivateKeyDer::from_pem_slice(contents.of(&path)?) else {
        return Err(KeyError::NoKey { path });
    };
    let key = ring::sign::any_supported_type(&key).or(Err(KeyError::Key { path }))?;
    certified_key(chain, key).map_err(|error| pair_error(files, error))
}

/// A certificate with its key, if they belong together. The certificate may be of X.509 version 1.
pub(crate) fn certified_key(
    chain: Vec<CertificateDer<'static>>,
    key: Arc<dyn SigningKey>,
) -> Result<CertifiedKey, rustls::Error> {
    let pair = CertifiedKey::new(chain, key);
    match legacy_public_key(pair.end_entity_cert()?) {
        None => pair.keys_match()?,
        Some(public) if pair.key.public_key().as_ref() == Some(&public) => {}
        Some(_) => return Err(InconsistentKeys::KeyMismatch.into()),
    }
    Ok(pair)
}

fn pair_error(files: &ClientCertificate, error: rustls::Error) -> KeyError {
    match error {
        rustls::Error::InconsistentKeys(_) => KeyError::KeyMismatch {
            certificate: files.certificate.clone(),
            key: files.key.clone(),
        },
        error => KeyError::Certificate {
            path: files.certificate.clone(),
            error,
        },
    }
}

fn certificates(
    path: &Path,
    contents: &FileContents,
) -> Result<Vec<CertificateDer<'static>>, KeyError> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(contents.of(path)?).collect();
    match found {
        Ok(found) if !found.is_empty() => Ok(found),
        Ok(_) | Err(_) => Err(KeyError::NoCertificate {
            path: path.to_owned(),
        }),
    }
}

/// The trusted certificates of a file. An invalid one is an error, so that a mistake is noticed.
fn roots<'a>(
    path: &Path,
    certificates: impl IntoIterator<Item = &'a CertificateDer<'static>>,
) -> Result<RootCertStore, KeyError> {
    let mut store = RootCertStore::empty();
    for certificate in certificates {
        store
            .add(certificate.clone())
            .map_err(|error| KeyError::Certificate {
                path: path.to_owned(),
                error,
            })?;
    }
    Ok(store)
}

/// The trusted certificates of this machine. Invalid ones are skipped.
fn system_roots() -> Result<RootCertStore, KeyError> {
    let found = rustls_native_certs::load_native_certs();
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(found.certs);
    if store.is_empty() {
        let why = found.errors.first();
        return Err(KeyError::NoSystemTrust {
            why: why.map_or_else(String::new, |error| format!(" ({error})")),
        });
    }
    Ok(store)
}
