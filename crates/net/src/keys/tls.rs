//! Builds the TLS settings from PEM files.

use std::path::Path;
use std::sync::Arc;

use bridge_core::Timestamp;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::client::WantsClientCert;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{
    self, ClientConfig, ConfigBuilder, RootCertStore, ServerConfig, SupportedProtocolVersion,
};

use super::expiry;
use super::files::FileContents;
use super::unverified::NoVerifier;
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
    let builder: ConfigBuilder<_, WantsClientCert> = match &tls.trust {
        Trust::System => builder.with_root_certificates(system_roots()?),
        Trust::File(path) => builder.with_root_certificates(roots(path, contents)?),
        Trust::InsecureSkipVerify => builder
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(NoVerifier::new(provider))),
    };
    let (mut config, expiry) = match &tls.client {
        Some(client) => identified(builder, client, contents)?,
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
        Trust::File(path) => WebPkiClientVerifier::builder_with_provider(
            roots(path, contents)?.into(),
            Arc::clone(&provider),
        )
        .build()
        .map_err(|_| KeyError::NoCertificate { path: path.clone() })?,
        Trust::System | Trust::InsecureSkipVerify => WebPkiClientVerifier::no_client_auth(),
    };
    let (chain, key) = key_pair(own, contents)?;
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(versions(tls))
        .map_err(KeyError::Tls)?
        .with_client_cert_verifier(clients)
        .with_single_cert(chain, key)
        .map_err(|error| pair_error(own, error))?;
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

fn identified(
    builder: ConfigBuilder<ClientConfig, WantsClientCert>,
    client: &ClientCertificate,
    contents: &FileContents,
) -> Result<(ClientConfig, Option<Timestamp>), KeyError> {
    let (chain, key) = key_pair(client, contents)?;
    let expiry = chain.first().and_then(|first| expiry::of(first));
    let config = builder.with_client_auth_cert(chain, key);
    Ok((config.map_err(|error| pair_error(client, error))?, expiry))
}

fn key_pair(
    files: &ClientCertificate,
    contents: &FileContents,
) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), KeyError> {
    let chain = certificates(&files.certificate, contents)?;
    let path = files.key.clone();
    let Ok(key) = PrivateKeyDer::from_pem_slice(contents.of(&path)?) else {
        return Err(KeyError::NoKey { path });
    };
    ring::sign::any_supported_type(&key).map_err(|error| KeyError::Key { path, error })?;
    Ok((chain, key))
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
fn roots(path: &Path, contents: &FileContents) -> Result<RootCertStore, KeyError> {
    let mut store = RootCertStore::empty();
    for certificate in certificates(path, contents)? {
        store
            .add(certificate)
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
