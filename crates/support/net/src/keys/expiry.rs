//! Reads when a certificate expires (RFC 5280 §4.1.2.5).

use std::path::PathBuf;

use bridge_core::Timestamp;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use x509_cert::Certificate;
use x509_cert::der::Decode as _;

use super::FileContents;

/// When the first certificate of a PEM file expires; `None` if the file cannot be read or has none.
/// This blocks.
pub fn certificate_expiry(path: &PathBuf) -> Option<Timestamp> {
    let contents = FileContents::read(std::iter::once(path));
    of(&CertificateDer::from_pem_slice(contents.of(path).ok()?).ok()?)
}

/// The instant at which the certificate (DER) expires; `None` if the bytes are not a certificate.
pub(super) fn of(certificate: &[u8]) -> Option<Timestamp> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let not_after = certificate.tbs_certificate().validity().not_after;
    let millis = not_after.to_unix_duration().as_millis();
    u64::try_from(millis).ok().map(Timestamp::from_millis)
}

#[cfg(test)]
mod tests {
    use bridge_testkit::CertificateAuthority;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn both_forms_of_time_are_read() {
        // From 2050 on, the year has four digits (RFC 5280 §4.1.2.5).
        let authority = CertificateAuthority::new();
        for (year, month, day) in [(1976, 1, 1), (2049, 12, 31), (2050, 1, 1)] {
            let certificate = authority.client_until("c", year, month, day).der();
            let expected = format!("{year}-{month:02}-{day:02}T00:00:00.000Z");
            assert_eq!(of(&certificate).unwrap().to_string(), expected);
        }
    }

    #[test]
    fn an_invalid_time_is_none() {
        let mut certificate = CertificateAuthority::new()
            .client_until("c", 2049, 12, 31)
            .der();
        let mut times = certificate.windows(13);
        let at = times.position(|time| time == b"491231000000Z").unwrap();
        for wrong in ["491331235959Z", "49123123595+Z", "4912312359590"] {
            certificate[at..at + 13].copy_from_slice(wrong.as_bytes());
            assert_eq!(of(&certificate), None, "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn bytes_that_are_no_certificate_are_none(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            prop_assert_eq!(of(&bytes), None);
        }
    }
}
