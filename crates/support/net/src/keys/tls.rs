//! Builds the TLS settings from PEM files.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use bridge_core::Timestamp;
use rustls_native_certs::CertificateResult;
use tokio_rustls::rustls::client::{Resumption, WebPkiServerVerifier};
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{
    self, ClientConfig, InconsistentKeys, RootCertStore, SupportedProtocolVersion,
};

use super::revocation::Revocations;
use super::verifier::{Accepted, CertificateVerifier, legacy_public_key, may_issue};
use super::{
    ClientCertificate, FileContents, KeyError, PemFile, Secret, ServerExpiry, Tls, TlsVersion,
    Trust, crypto_provider, expiry, pem,
};

/// A certificate of the bridge with its private key.
#[derive(Clone)]
pub struct KeyPair {
    pair: Arc<CertifiedKey>,
    /// The files of the certificate and of the key.
    pem: Arc<(Secret, Secret)>,
}

impl KeyPair {
    pub(crate) fn read(
        files: &ClientCertificate,
        contents: &FileContents,
    ) -> Result<Self, KeyError> {
        let chain = contents.pem(&files.certificate, PemFile::with_certificates)?;
        let path = files.key.clone();
        let key = contents.pem(&path, |file| {
            Ok(ring::sign::any_supported_type(file.key()?))
        })?;
        let pair = certified_key(chain.certificates, key.or(Err(KeyError::Key { path }))?);
        let text = |path| Ok::<_, KeyError>(Secret::new(pem::tidy(contents.of(path)?)));
        Ok(Self {
            pair: Arc::new(pair.map_err(|error| pair_error(files, error))?),
            pem: Arc::new((text(&files.certificate)?, text(&files.key)?)),
        })
    }

    /// The certificates and the private key in PEM format.
    pub fn pem(&self) -> (&Secret, &Secret) {
        (&self.pem.0, &self.pem.1)
    }

    /// When the first certificate of the chain expires.
    pub(crate) fn expiry(&self) -> Option<Timestamp> {
        self.pair.cert.iter().filter_map(|it| expiry::of(it)).min()
    }

    /// Makes `config` show the certificate `own`.
    pub(crate) fn add_to(own: Option<&Self>, mut config: ClientConfig) -> ClientConfig {
        if let Some(own) = own {
            config.client_auth_cert_resolver = own.resolver();
        }
        // In a resumed session, the server would not look at the certificate.
        config.resumption = Resumption::default();
        config
    }

    pub(super) fn resolver(&self) -> Arc<SingleCertAndKey> {
        Arc::new(self.pair.clone().into())
    }
}

impl PartialEq for KeyPair {
    fn eq(&self, other: &Self) -> bool {
        self.pair.cert == other.pair.cert
    }
}

impl fmt::Debug for KeyPair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyPair").finish_non_exhaustive()
    }
}

impl Tls {
    /// Reads the files with authorities and revocation lists, which blocks.
    ///
    /// # Errors
    /// If one of them is unreadable or invalid.
    pub fn check_trust_files(&self) -> Result<(), KeyError> {
        revocations(self, &FileContents::read(self.trust_files())).map(drop)
    }
}

/// The TLS settings of a client, without its certificate. Each handshake is recorded in `server`. With
/// [`Trust::System`], this calls `read_store` for the trust store of the system.
pub(crate) fn trusting(
    tls: &Tls,
    contents: &FileContents,
    server: &ServerExpiry,
    read_store: impl FnOnce() -> CertificateResult,
) -> Result<ClientConfig, KeyError> {
    let provider = crypto_provider();
    let mut revocations = revocations(tls, contents)?;
    // This fails only without issuers.
    let web = |issuers: RootCertStore| {
        let web = WebPkiServerVerifier::builder_with_provider(issuers.into(), provider.clone());
        web.build().ok()
    };
    let accepted = match &tls.trust {
        Trust::System => {
            let (roots, all) = system_roots(read_store())?;
            if revocations.must_cover {
                revocations.authorities = all;
            }
            Accepted::IssuedBy(web(roots), Vec::new())
        }
        Trust::File(path) => {
            let trusted = revocations.authorities.clone();
            let issuers = roots(path, trusted.iter().filter(|one| may_issue(one)))?;
            Accepted::IssuedBy(web(issuers), trusted)
        }
        Trust::Pinned(path) => {
            Accepted::Pinned(contents.pem(path, PemFile::with_certificates)?.certificates)
        }
        Trust::InsecureSkipVerify => Accepted::Any,
    };
    let verifier = CertificateVerifier {
        accepted,
        revocations,
        expiry: server.clone(),
        algorithms: provider.signature_verification_algorithms,
    };
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(versions(tls))
        .map_err(KeyError::Tls)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.alpn_protocols = tls.alpn_protocols();
    Ok(config)
}

/// The authorities of the CA file, and the revocation lists of both files.
pub(super) fn revocations(tls: &Tls, contents: &FileContents) -> Result<Revocations, KeyError> {
    let mut file = match &tls.trust {
        Trust::File(path) => contents.pem(path, PemFile::with_certificates)?,
        _ => PemFile::default(),
    };
    if let Some(path) = &tls.revocations {
        let lists = contents.pem(path, PemFile::with_revocations)?.revocations;
        file.revocations.extend(lists);
    }
    Ok(Revocations {
        lists: file.revocations,
        must_cover: tls.revocations.is_some(),
        authorities: file.certificates,
    })
}

pub(super) fn versions(tls: &Tls) -> &'static [&'static SupportedProtocolVersion] {
    static FROM_1_2: [&SupportedProtocolVersion; 2] = [&TLS13, &TLS12];
    static FROM_1_3: [&SupportedProtocolVersion; 1] = [&TLS13];
    match tls.minimum {
        TlsVersion::V1_2 => &FROM_1_2,
        TlsVersion::V1_3 => &FROM_1_3,
    }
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

/// The trusted certificates of a file. An invalid one is an error, so that a mistake is noticed.
pub(super) fn roots<'a>(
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
fn system_roots(
    found: CertificateResult,
) -> Result<(RootCertStore, Vec<CertificateDer<'static>>), KeyError> {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(found.certs.clone());
    if store.is_empty() {
        let why = found.errors.first();
        return Err(KeyError::NoSystemTrust {
            why: why.map_or_else(String::new, |error| format!(" ({error})")),
        });
    }
    Ok((store, found.certs))
}
