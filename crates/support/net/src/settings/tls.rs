//! The settings of TLS, and the checks of its certificate files.

use std::sync::Arc;

use bridge_config::types::{FilePath, at_least_one};
use bridge_config::{Cursor, Diagnostic, DiagnosticLevel};
use bridge_core::{Clock as _, SystemClock, Timestamp};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::sign::SigningKey;
use tokio_rustls::rustls::{Error, RootCertStore};
use x509_cert::der::Decode as _;

use crate::keys::{ClientCertificate, SUPPORTED_KEYS, Tls, TlsVersion, Trust, certified_key};

/// The largest file of certificates that is read. The list of an operating system has a quarter of
/// this size.
const MAX_BYTES: u64 = 1024 * 1024;

/// What to do about a certificate that is not valid now.
const RENEW: &str = "put a valid certificate into the file; if this one should be valid, correct the clock of this machine";

/// The encryption of a connection.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct TlsSettings {
    /// A PEM file with the authorities that may have issued the certificate of the server; the
    /// default is those that the operating system trusts.
    ca_file: Option<FilePath>,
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

/// The certificate that the bridge shows to the other side.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct CertificateSettings {
    /// A PEM file with the certificate of the bridge, followed by the intermediate certificates.
    certificate_file: Option<FilePath>,
    /// A PEM file with the private key of the certificate.
    key_file: Option<FilePath>,
}

impl TlsSettings {
    /// Checks the section `tls`.
    pub fn check(self, section: &Cursor<'_>) -> Tls {
        let mut trust = Trust::System;
        if let Some(file) = self.ca_file {
            check_authorities(&section.at("ca_file"), &file);
            trust = Trust::File(file.0);
        }
        if let Some(file) = self.pinned_certificate_file {
            let field = section.at("pinned_certificate_file");
            check_validity(&field, &file, "certificate");
            section.no_effect("ca_file", "only the pinned certificate is accepted");
            trust = Trust::Pinned(file.0);
        }
        if self.insecure_skip_verify {
            section.key("insecure_skip_verify").report(Diagnostic::new(
                DiagnosticLevel::SessionWarning,
                "every certificate is accepted: anyone on the network path can pretend to be the broker",
                "use `ca_file` instead, or `pinned_certificate_file` with the certificate of the broker",
            ));
            for field in ["ca_file", "pinned_certificate_file"] {
                section.no_effect(field, "`insecure_skip_verify` accepts any certificate");
            }
            trust = Trust::InsecureSkipVerify;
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
            trust,
            client: self.certificate.check(section),
            server_name: self.server_name,
            minimum: self.minimum_version,
            alpn: self.alpn,
        }
    }
}

impl CertificateSettings {
    /// Checks that both files belong together; `None` if `section` has none, or a wrong one.
    pub fn check(self, section: &Cursor<'_>) -> Option<ClientCertificate> {
        for (one, other) in [
            ("certificate_file", "key_file"),
            ("key_file", "certificate_file"),
        ] {
            if section.has(one) && !section.has(other) {
                let message = format!("`{one}` is set, but `{other}` is missing");
                return section.key(one).reject(message, &format!("add `{other}`"));
            }
        }
        let (certificate, key) = (self.certificate_file?, self.key_file?);
        let (certificate_field, key_field) =
            (section.at("certificate_file"), section.at("key_file"));
        let chain = certificates(&certificate_field, &certificate);
        let signing = private_key(&key_field, &key);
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
            Ok(()) => Some(ClientCertificate {
                certificate: certificate.0,
                key: key.0,
            }),
            Err(Error::InconsistentKeys(_)) => key_field.reject(
                "this key does not belong to the certificate of `certificate_file`",
                "use the key that belongs to the certificate",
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
) -> Option<Vec<CertificateDer<'static>>> {
    if file.is_withheld() {
        return Some(Vec::new());
    }
    let found = certificates(field, file)?;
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
pub fn check_authorities(field: &Cursor<'_>, file: &FilePath) -> Option<()> {
    let authorities = check_validity(field, file, "authority")?;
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

fn certificates(field: &Cursor<'_>, file: &FilePath) -> Option<Vec<CertificateDer<'static>>> {
    let bytes = field.accept_file(file.read(MAX_BYTES))?;
    match CertificateDer::pem_slice_iter(&bytes).collect::<Result<Vec<_>, _>>() {
        Ok(found) if !found.is_empty() => Some(found),
        Ok(_) => field.reject_file("contains no certificate in PEM format"),
        Err(error) => field.reject_file(format_args!("is not in PEM format: {error}")),
    }
}

fn private_key(field: &Cursor<'_>, file: &FilePath) -> Option<Arc<dyn SigningKey>> {
    let bytes = field.accept_file(file.read(MAX_BYTES))?;
    let is_encrypted = String::from_utf8_lossy(&bytes).contains("ENCRYPTED");
    field.reject_file(match PrivateKeyDer::from_pem_slice(&bytes) {
        Ok(key) => {
            let what = format!("contains a private key of an unsupported type; {SUPPORTED_KEYS}");
            return any_supported_type(&key)
                .ok()
                .or_else(|| field.reject_file(what));
        }
        Err(_) if is_encrypted => {
            "contains an encrypted private key: remove its passphrase with `openssl pkey`"
        }
        // The message of the parser is not shown, because it may contain a part of the key.
        Err(_) => "contains no private key in PEM format",
    })
}
