//! The settings of TLS, and the checks of its certificate files.

use std::sync::Arc;

use bridge_config::types::{FilePath, at_least_one};
use bridge_config::{Cursor, Diagnostic, DiagnosticLevel};
use bridge_core::{Clock as _, SystemClock, Timestamp};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::sign::SigningKey;
use tokio_rustls::rustls::{Error, RootCertStore};
use x509_cert::der::Decode as _;

use crate::keys::{
    ClientCertificate, PemError, PemFile, SUPPORTED_KEYS, Tls, TlsVersion, Trust, certified_key,
};

/// The labels of the blocks that belong to a certificate, to a revocation list, and to a private key.
const CERTIFICATE: &[&str] = &["CERTIFICATE"];
const REVOCATION_LIST: &[&str] = &["X509 CRL"];
const PRIVATE_KEY: &[&str] = &[
    "PRIVATE KEY",
    "RSA PRIVATE KEY",
    "EC PRIVATE KEY",
    "EC PARAMETERS",
];

/// The largest file of certificates that is read. The list of an operating system has a quarter of
/// this size.
const MAX_BYTES: u64 = 1024 * 1024;

/// What to do about a certificate that is not valid now.
const RENEW: &str = "put a valid certificate into the file; if this one should be valid, correct the clock of this machine";

/// The encryption of a connection.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct TlsSettings {
    #[serde(flatten)]
    authorities: AuthoritySettings,
    /// Instead of `ca_file`: a PEM file with the certificate of the server itself; the bridge accepts
    /// only the certificates in this file, under any name.
    pinned_certificate_file: Option<FilePath>,
    #[serde(flatten)]
    certificate: CertificateSettings,
    /// The name that the certificate of the server must contain; the default is the host in the URL.
    server_name: Option<String>,
    /// The oldest TLS version that the bridge accepts.
    #[schemars(extend("default" = "1.2"))]
    minimum_version: TlsVersion,
    /// The protocols that the bridge offers (ALPN), the preferred one first.
    #[serde(default)]
    #[schemars(transform = at_least_one("protocol"))]
    alpn: Vec<String>,
    /// `true` accepts every certificate; then anyone on the network path can pretend to be the
    /// server.
    insecure_skip_verify: bool,
}

/// The certificates that the bridge accepts from the other side.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct AuthoritySettings {
    /// A PEM file with the authorities that may have issued the certificate of the other side; the
    /// default is those that the operating system trusts.
    ca_file: Option<FilePath>,
    /// A file with certificate revocation lists, in PEM or DER; the bridge refuses a certificate that is on a list,
    /// or whose issuer has no list in this file.
    crl_file: Option<FilePath>,
}

/// The certificate that the bridge shows to the other side.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct CertificateSettings {
    /// A PEM file with the certificate of the bridge, followed by the intermediate certificates.
    certificate_file: Option<FilePath>,
    /// A PEM file with the private key of the certificate.
    key_file: Option<FilePath>,
}

impl TlsSettings {
    /// The settings, without a check.
    pub fn to_tls(&self) -> Tls {
        let mut tls = Tls {
            client: self.certificate.files(),
            server_name: self.server_name.clone(),
            minimum: self.minimum_version,
            alpn: self.alpn.clone(),
            ..self.authorities.to_tls()
        };
        if let Some(file) = &self.pinned_certificate_file {
            tls.trust = Trust::Pinned(file.0.clone());
        }
        if self.insecure_skip_verify {
            tls.trust = Trust::InsecureSkipVerify;
        }
        tls
    }

    /// Checks the section `tls`.
    pub fn check(&self, section: &Cursor<'_>) -> Tls {
        self.authorities.check(section);
        if let Some(file) = &self.pinned_certificate_file {
            let field = section.at("pinned_certificate_file");
            check_validity(&field, file, "certificate", &[CERTIFICATE]);
            for name in ["ca_file", "crl_file"] {
                section.no_effect(name, "only the pinned certificate is accepted");
            }
        }
        if self.insecure_skip_verify {
            section.key("insecure_skip_verify").report(Diagnostic::new(
                DiagnosticLevel::SessionWarning,
                "every certificate is accepted: anyone on the network path can pretend to be the broker",
                "use `ca_file` instead, or `pinned_certificate_file` with the certificate of the broker",
            ));
            for field in ["ca_file", "crl_file", "pinned_certificate_file"] {
                section.no_effect(field, "`insecure_skip_verify` accepts any certificate");
            }
        }
        if let Some(Err(_)) = self.server_name.as_deref().map(ServerName::try_from) {
            let field = section.at("server_name");
            field.error(
                format_args!(
                    "`{}` is not a name that a certificate can contain",
                    field.shown()
                ),
                "write a host name or an IP address, without brackets and port",
            );
        }
        for (index, protocol) in self.alpn.iter().enumerate() {
            if !(1..=255).contains(&protocol.len()) {
                let item = section.at("alpn").item(index);
                item.error("an ALPN protocol has 1 to 255 bytes", "");
            }
        }
        Tls {
            client: self.certificate.check(section),
            ..self.to_tls()
        }
    }
}

impl AuthoritySettings {
    fn to_tls(&self) -> Tls {
        let path = |file: &Option<FilePath>| file.as_ref().map(|file| file.0.clone());
        Tls {
            trust: path(&self.ca_file).map_or(Trust::System, Trust::File),
            revocations: path(&self.crl_file),
            ..Tls::default()
        }
    }

    /// Checks both files. Returns TLS settings that have only these.
    pub fn check(&self, section: &Cursor<'_>) -> Tls {
        if let Some(file) = &self.ca_file {
            check_authorities(&section.at("ca_file"), file);
        }
        if let Some(file) = &self.crl_file {
            let is_shared = self.ca_file.as_ref() == Some(file);
            let used = [REVOCATION_LIST, if is_shared { CERTIFICATE } else { &[] }];
            read(
                &section.at("crl_file"),
                file,
                &used,
                PemFile::with_revocations,
            );
        }
        self.to_tls()
    }
}

impl CertificateSettings {
    fn files(&self) -> Option<ClientCertificate> {
        Some(ClientCertificate {
            certificate: self.certificate_file.clone()?.0,
            key: self.key_file.clone()?.0,
        })
    }

    /// Checks that both files belong together; `None` if `section` has none, or a wrong one.
    pub fn check(&self, section: &Cursor<'_>) -> Option<ClientCertificate> {
        for (one, other) in [
            ("certificate_file", "key_file"),
            ("key_file", "certificate_file"),
        ] {
            if section.has(one) && !section.has(other) {
                let message = format!("`{one}` is set, but `{other}` is missing");
                return section.key(one).reject(message, &format!("add `{other}`"));
            }
        }
        let (certificate, key) = (self.certificate_file.as_ref()?, self.key_file.as_ref()?);
        let (certificate_field, key_field) =
            (section.at("certificate_file"), section.at("key_file"));
        // The certificate and its key are often in one file, of which a copy may be the other one.
        let used = [CERTIFICATE, PRIVATE_KEY];
        let chain = read(
            &certificate_field,
            certificate,
            &used,
            PemFile::with_certificates,
        );
        let chain = chain.map(|file| file.certificates);
        let signing = private_key(&key_field, key);
        if let Some(why) = chain.iter().flatten().find_map(outside_validity) {
            certificate_field.warn(
                format_args!(
                    "a certificate in `{}` {why}: the other side will refuse it",
                    certificate_field.shown()
                ),
                RENEW,
            );
        }
        let keys_match = if certificate.is_withheld() || key.is_withheld() {
            Ok(())
        } else {
            certified_key(chain?, signing?).map(drop)
        };
        match keys_match {
            Ok(()) => self.files(),
            Err(Error::InconsistentKeys(_)) => key_field.reject(
                "this key does not belong to the certificate of `certificate_file`",
                "use the key that belongs to the certificate; in a chain, that certificate has to be the first one",
            ),
            Err(error) => certificate_field.reject_file(format_args!(
                "contains no certificate that can be used: {error}"
            )),
        }
    }
}

/// The certificates of a file. Warns if none is valid now: a file often keeps an old certificate
/// beside the new one.
fn check_validity(
    field: &Cursor<'_>,
    file: &FilePath,
    noun: &str,
    used: &[&[&str]],
) -> Option<Vec<CertificateDer<'static>>> {
    if file.is_withheld() {
        return Some(Vec::new());
    }
    let found = read(field, file, used, PemFile::with_certificates)?.certificates;
    let invalid: Option<Vec<_>> = found.iter().map(outside_validity).collect();
    if let Some(why) = invalid.as_ref().and_then(|all| all.first()) {
        let message = format!(
            "no {noun} in `{}` is valid now: the first one {why}",
            field.shown()
        );
        field.warn(message, RENEW);
    }
    Some(found)
}

/// Checks the file with certificates of authorities that `field` names.
fn check_authorities(field: &Cursor<'_>, file: &FilePath) -> Option<()> {
    let authorities = check_validity(field, file, "authority", &[CERTIFICATE, REVOCATION_LIST])?;
    let mut store = RootCertStore::empty();
    for (number, certificate) in (1..).zip(authorities) {
        if let Err(error) = store.add(certificate) {
            let what =
                format!("contains a certificate that cannot be used, number {number}: {error}");
            return field.reject_file(what);
        }
    }
    Some(())
}

/// Why a certificate is not valid now. This is no error: the rest of the bridge can work, and the
/// file is read again when it is renewed.
fn outside_validity(certificate: &CertificateDer<'_>) -> Option<String> {
    let certificate = x509_cert::Certificate::from_der(certificate).ok()?;
    let validity = certificate.tbs_certificate().validity();
    let [from, until] = [validity.not_before, validity.not_after]
        .map(|time| Timestamp::from_millis(time.to_unix_duration().as_secs() * 1_000));
    match SystemClock::new().wall() {
        now if now > until => Some(format!("expired at {until}")),
        now if now < from => Some(format!("is not valid before {from}")),
        _ => None,
    }
}

/// Reads a file, and lets `take` find in it what it needs. Warns of a block that has none of the labels in `used`.
fn read<T>(
    field: &Cursor<'_>,
    file: &FilePath,
    used: &[&[&str]],
    take: impl FnOnce(PemFile) -> Result<T, PemError>,
) -> Option<T> {
    let mut labels = Vec::new();
    let parsed = PemFile::parse(&field.accept_file(file.read(MAX_BYTES))?);
    let found = parsed
        .inspect(|file| labels.clone_from(&file.labels))
        .and_then(take);
    let found = found.map_or_else(|error| field.reject_file(error.about(field.shown())), Some)?;
    if let Some(label) = labels
        .iter()
        .find(|it| !used.concat().contains(&it.as_str()))
    {
        field.warn(
            format_args!("the bridge does not use the block `{label:.40}` in `{}`", field.shown()),
            "remove it from this file; a revocation list belongs into `crl_file`, and a private key into `key_file`",
        );
    }
    Some(found)
}

fn private_key(field: &Cursor<'_>, file: &FilePath) -> Option<Arc<dyn SigningKey>> {
    let used = [CERTIFICATE, PRIVATE_KEY];
    let key = read(field, file, &used, |file| {
        Ok(any_supported_type(file.key()?))
    })?;
    let what = format!("contains a private key of an unsupported type; {SUPPORTED_KEYS}");
    key.ok().or_else(|| field.reject_file(what))
}
