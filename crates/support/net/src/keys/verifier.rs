//! Decides whether the certificate of a server is accepted. For the design see
//! `docs/dev/design-transports.md#certificates-from-tutorials`.
//!
//! The TLS library follows the rules of the public web. Brokers often have certificates from a
//! tutorial, which OpenSSL accepts and these rules do not: X.509 version 1, a name only in the
//! common name (CN), or self-signed and marked as an authority.

use std::sync::Arc;

use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{WebPkiServerVerifier, verify_server_name};
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
    verify_tls13_signature_with_raw_key,
};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime,
};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use x509_cert::Certificate;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::oid::db::rfc5280::{ID_CE_NAME_CONSTRAINTS, ID_CE_SUBJECT_ALT_NAME};
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::ext::pkix::BasicConstraints;
use x509_cert::spki::ObjectIdentifier;

use super::ServerExpiry;
use super::revocation::{CertificateFields, Revocations, is_signature};

/// The certificates that a client accepts.
#[derive(Debug)]
pub(super) enum Accepted {
    /// Those that the authorities of a file have issued, and those of the file themselves. There is no
    /// verifier if none of them [`may_issue`].
    IssuedBy(
        Option<Arc<WebPkiServerVerifier>>,
        Vec<CertificateDer<'static>>,
    ),
    /// Exactly these, under any name.
    Pinned(Vec<CertificateDer<'static>>),
    /// All of them.
    Any,
}

/// Checks the certificate of a server. The signatures of the handshake are always checked, so the
/// server must have the private key of its certificate.
#[derive(Debug)]
pub(super) struct CertificateVerifier {
    pub(super) accepted: Accepted,
    pub(super) revocations: Revocations,
    pub(super) expiry: ServerExpiry,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl CertificateVerifier {
    /// The second check of a certificate that the rules of the web reject with `rejection`. It
    /// passes only if the certificate is one of `trusted`, or if one of these has signed it directly.
    fn verify_legacy(
        presented: &CertificateDer<'_>,
        trusted: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        rejection: Error,
        now: UnixTime,
    ) -> Result<(), Error> {
        let Ok(certificate) = Certificate::from_der(presented) else {
            return Err(rejection);
        };
        let has_alt_names = has_extension(&certificate, ID_CE_SUBJECT_ALT_NAME);
        // The name is checked last, so this rejection means that all other checks have passed.
        let only_name_is_wrong = matches!(
            rejection,
            Error::InvalidCertificate(CertificateError::NotValidForNameContext { .. })
        );
        let is_legacy = certificate.tbs_certificate().extensions().is_none()
            || (only_name_is_wrong && !has_alt_names);
        let mut issuers = trusted.iter().filter(|issuer| may_issue(issuer));
        let is_trusted = trusted.contains(presented)
            || (is_legacy && issuers.any(|issuer| Self::has_signed(issuer, presented).is_some()));
        if !is_trusted {
            return Err(rejection);
        }
        check_dates(&certificate, now)?;
        if has_alt_names {
            return verify_server_name(&ParsedCertificate::try_from(presented)?, name);
        }
        let presented = common_names(&certificate);
        let is_name = |common: &String| common.eq_ignore_ascii_case(&name.to_str());
        if presented.iter().any(is_name) {
            return Ok(());
        }
        let expected = name.to_owned();
        Err(CertificateError::NotValidForNameContext {
            expected,
            presented,
        }
        .into())
    }

    /// `Some` if `issuer` has signed the certificate. An authority with name constraints does not
    /// count, because nothing here applies them to a common name.
    fn has_signed(issuer: &[u8], presented: &[u8]) -> Option<()> {
        let fields = CertificateFields::of(issuer)?;
        let signed = CertificateFields::of(presented)?.signed;
        let issuer = Certificate::from_der(issuer).ok()?;
        let certificate = Certificate::from_der(presented).ok()?;
        let may_sign = issuer.tbs_certificate().subject() == certificate.tbs_certificate().issuer()
            && !has_extension(&issuer, ID_CE_NAME_CONSTRAINTS);
        (may_sign && fields.has_signed(&signed)).then_some(())
    }
}

impl ServerCertVerifier for CertificateVerifier {
    fn verify_server_cert(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match &self.accepted {
            Accepted::IssuedBy(web, trusted) => {
                let verified = match web {
                    Some(web) => {
                        web.verify_server_cert(presented, intermediates, name, ocsp_response, now)
                    }
                    None => Err(CertificateError::UnknownIssuer.into()),
                };
                if let Err(rejection) = verified {
                    Self::verify_legacy(presented, trusted, name, rejection, now)?;
                }
                self.revocations.check(presented, intermediates)?;
                self.expiry.record(presented, intermediates, trusted);
            }
            Accepted::Pinned(pinned) if pinned.contains(presented) => {
                let certificate = Certificate::from_der(presented);
                check_dates(&certificate.or(Err(CertificateError::BadEncoding))?, now)?;
                self.expiry.record(presented, &[], &[]);
            }
            Accepted::Pinned(_) => {
                return Err(CertificateError::ApplicationVerificationFailure.into());
            }
            Accepted::Any => {}
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(key) = legacy_public_key(certificate) else {
            return verify_tls12_signature(message, certificate, signed, &self.algorithms);
        };
        let mut schemes = self.algorithms.mapping.iter();
        let is_valid = schemes.any(|(scheme, algorithms)| {
            *scheme == signed.scheme && is_signature(&key, algorithms, message, signed.signature())
        });
        let valid = is_valid.then(HandshakeSignatureValid::assertion);
        Ok(valid.ok_or(CertificateError::BadSignature)?)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match legacy_public_key(certificate) {
            Some(key) => {
                verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
            }
            None => verify_tls13_signature(message, certificate, signed, &self.algorithms),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Whether a trusted certificate may issue others. The TLS library does not look at `CA:FALSE` there.
pub(super) fn may_issue(certificate: &CertificateDer<'_>) -> bool {
    let certificate = Certificate::from_der(certificate);
    let constraints = certificate.and_then(|parsed| parsed.tbs_certificate().get_extension());
    !matches!(
        constraints,
        Ok(Some((_, BasicConstraints { ca: false, .. })))
    )
}

/// The public key of a certificate that the TLS library does not read, such as one of version 1.
pub(super) fn legacy_public_key(
    certificate: &CertificateDer<'_>,
) -> Option<SubjectPublicKeyInfoDer<'static>> {
    ParsedCertificate::try_from(certificate).err()?;
    public_key(&Certificate::from_der(certificate).ok()?)
}

fn public_key(certificate: &Certificate) -> Option<SubjectPublicKeyInfoDer<'static>> {
    let key = certificate.tbs_certificate().subject_public_key_info();
    key.to_der().ok().map(Into::into)
}

fn has_extension(certificate: &Certificate, id: ObjectIdentifier) -> bool {
    let mut extensions = certificate
        .tbs_certificate()
        .extensions()
        .into_iter()
        .flatten();
    extensions.any(|extension| extension.extn_id == id)
}

fn common_names(certificate: &Certificate) -> Vec<String> {
    let attributes = certificate.tbs_certificate().subject().iter();
    let names = attributes.filter(|attribute| attribute.oid == COMMON_NAME);
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    names.map(|name| text(name.value.value())).collect()
}

fn check_dates(certificate: &Certificate, now: UnixTime) -> Result<(), CertificateError> {
    let validity = certificate.tbs_certificate().validity();
    if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
        Err(CertificateError::NotValidYet)
    } else if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
        Err(CertificateError::Expired)
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio_rustls::rustls::pki_types::pem::PemObject as _;

    use super::*;

    const AUTHORITY: &str = "\
-----BEGIN CERTIFICATE-----
MIIBbjCCARWgAwIBAgIURvdMWvhZPIot26fP8GrPARnUmVkwCgYIKoZIzj0EAwIw
DTELMAkGA1UEAwwCY2EwHhcNMjcwMTAzMTEzNjQ1WhcNMjcwMjAyMTEzNjQ1WjAN
MQswCQYDVQQDDAJjYTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABOCTFShxQU3n
T+ZilPeDdoM6AAuuPp08lt/u/FGA7OubiI4m+kMiyuyn0TzLUAZJ6gtAYUl0apoS
FAl5zW15s8ejUzBRMB0GA1UdDgQWBBTkfZRwa6UwBR4hrFOunBjt1MdrtDAfBgNV
HSMEGDAWgBTkfZRwa6UwBR4hrFOunBjt1MdrtDAPBgNVHRMBAf8EBTADAQH/MAoG
CCqGSM49BAMCA0cAMEQCIEgddWxkUtGwHCGzupv5qQW46WDHXhQtz/ws6rIlD+x/
AiA2JHWg+yg+26QmC24cXi9zxx7FSwznus4Fi8YlV5V3ig==
-----END CERTIFICATE-----";
    /// Version 1, for `localhost`, from 2026 to 2036. RFC 5280 wants two digits for these years, but OpenSSL accepts four.
    const YEARS_OF_FOUR_DIGITS: &str = "\
-----BEGIN CERTIFICATE-----
MIIBHzCBxgIUQIBFeQeuysAHdQq9jlTo7kOttF8wCgYIKoZIzj0EAwIwDTELMAkG
A1UEAwwCY2EwIhgPMjAyNjAxMDEwMDAwMDBaGA8yMDM2MDEwMTAwMDAwMFowFDES
MBAGA1UEAwwJbG9jYWxob3N0MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE4JMV
KHFBTedP5mKU94N2gzoAC64+nTyW3+78UYDs65uIjib6QyLK7KfRPMtQBknqC0Bh
SXRqmhIUCXnNbXmzxzAKBggqhkjOPQQDAgNIADBFAiAvNcMvXBuhmzggd5BBTIE+
qqu9QAUK+/L8qVPYKQI/SAIhAI09n5h+zsrx8ZGTUXT9ciJF9A41Wm4XWeN/3ig8
hAiY
-----END CERTIFICATE-----";

    #[test]
    fn a_signature_is_checked_over_the_bytes_that_were_sent() {
        let read = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let verifier = CertificateVerifier {
            accepted: Accepted::IssuedBy(None, vec![read(AUTHORITY)]),
            revocations: Revocations::default(),
            expiry: ServerExpiry::default(),
            algorithms: crate::keys::crypto_provider().signature_verification_algorithms,
        };
        let verify = |certificate: &CertificateDer<'_>| {
            let name = ServerName::try_from("localhost").unwrap();
            let in_2030 = UnixTime::since_unix_epoch(Duration::from_secs(1_900_000_000));
            verifier.verify_server_cert(certificate, &[], &name, &[], in_2030)
        };
        let certificate = read(YEARS_OF_FOUR_DIGITS);
        verify(&certificate).unwrap();

        let mut forged = certificate.to_vec();
        let year = forged.windows(4).position(|text| text == b"2036").unwrap();
        forged[year + 3] = b'7';
        verify(&forged.into()).unwrap_err();
    }
}
