//! Builds the TLS settings from PEM files.

use std::path::Path;
use std::sync::Arc;

use bridge_core::Timestamp;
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
use super::files::Contents;
use super::unverified::Unverified;
use super::{ClientCertificate, TlsVersion, Trust};
use super::{KeyError, Tls};

/// The TLS settings of a client, and when the client certificate expires.
pub fn client_config(
    tls: &Tls,
    contents: &Contents,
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
            .with_custom_certificate_verifier(Arc::new(Unverified::new(provider))),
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

/// The TLS settings of a listener. It shows the certificate of `tls`. If `tls` has a file of
/// authorities, each client needs a certificate from one of them.
pub fn server_config(tls: &Tls, contents: &Contents) -> Result<ServerConfig, KeyError> {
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
    ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(versions(tls))
        .map_err(KeyError::Tls)?
        .with_client_cert_verifier(clients)
        .with_single_cert(
            certificates(&own.certificate, contents)?,
            private_key(&own.key, contents)?,
        )
        .map_err(KeyError::Tls)
}

fn versions(tls: &Tls) -> &'static [&'static SupportedProtocolVersion] {
    static FROM_1_2: [&SupportedProtocolVersion; 2] = [&TLS13, &TLS12];
    static FROM_1_3: [&SupportedProtocolVersion; 1] = [&TLS13];
    match tls.minimum {
        TlsVersion::V1_2 => &FROM_1_2,
        TlsVersion::V1_3 => &FROM_1_3,
    }
}

fn private_key(path: &Path, contents: &Contents) -> Result<PrivateKeyDer<'static>, KeyError> {
    PrivateKeyDer::from_pem_slice(contents.of(path)?).map_err(|_| KeyError::NoKey {
        path: path.to_owned(),
    })
}

fn identified(
    builder: ConfigBuilder<ClientConfig, WantsClientCert>,
    client: &ClientCertificate,
    contents: &Contents,
) -> Result<(ClientConfig, Option<Timestamp>), KeyError> {
    let chain = certificates(&client.certificate, contents)?;
    let expiry = chain
        .first()
        .and_then(|certificate| expiry::of(certificate));
    let key = private_key(&client.key, contents)?;
    let usable = ring::default_provider()
        .key_provider
        .load_private_key(key.clone_key());
    usable.map_err(|error| KeyError::Key {
        path: client.key.clone(),
        error,
    })?;
    let config = builder.with_client_auth_cert(chain, key);
    let config = config.map_err(|error| match error {
        rustls::Error::InconsistentKeys(_) => KeyError::HalfPair {
            certificate: client.certificate.clone(),
            key: client.key.clone(),
        },
        error => KeyError::Certificate {
            path: client.certificate.clone(),
            error,
        },
    })?;
    Ok((config, expiry))
}

fn certificates(
    path: &Path,
    contents: &Contents,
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
fn roots(path: &Path, contents: &Contents) -> Result<RootCertStore, KeyError> {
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
