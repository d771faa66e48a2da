//! When the certificates expire that the bridge depends on (RFC 5280 §4.1.2.5).

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock as _, SystemClock, Timestamp};
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_rustls::rustls::pki_types::CertificateDer;

use super::FileContents;
use super::revocation::CertificateFields;

/// From this long before it expires, a certificate needs attention.
const EXPIRY_NOTICE: Duration = Duration::from_hours(14 * 24);
/// The same for a revocation list. Many authorities publish one each day or each week.
const LIST_NOTICE: Duration = Duration::from_hours(1);
/// How often a server is asked again for a certificate that needs attention.
const HANDSHAKE_INTERVAL: Duration = Duration::from_hours(24);
/// How many issuers of a certificate are followed.
const MAX_DEPTH: usize = 6;

/// When something expires that a TLS connection needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CertificateExpiry {
    /// What expires.
    pub kind: CertificateKind,
    /// When it expires.
    pub at: Timestamp,
}

/// What a certificate is used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CertificateKind {
    /// The certificate of the bridge. It ends with the first one of its chain.
    Own,
    /// An earlier certificate of the bridge, which is still in use because the new one has not worked.
    Replaced,
    /// A file of authorities. It ends with its last certificate, because it often keeps old ones.
    Authority,
    /// A file of pinned certificates. It ends with its last one.
    Pinned,
    /// A file of revocation lists. It ends when the first of its authorities should have published the next list.
    RevocationList,
    /// The certificate of the server at the latest handshake. It ends with the first one of its chain.
    Server,
    /// The same for the token server.
    TokenServer,
}

/// When the certificate of a server expires, and when that was seen. Clones share this.
#[derive(Debug, Clone, Default)]
pub(crate) struct ServerExpiry(Arc<Mutex<Option<(Timestamp, Instant)>>>);

impl CertificateKind {
    /// The kind of the file in a field of the configuration; `None` if it has no certificates.
    pub fn of_field(name: &str) -> Option<Self> {
        match name {
            "certificate_file" => Some(Self::Own),
            "ca_file" => Some(Self::Authority),
            "pinned_certificate_file" => Some(Self::Pinned),
            "crl_file" => Some(Self::RevocationList),
            _ => None,
        }
    }

    /// From this long before its end, it needs attention.
    pub const fn notice(self) -> Duration {
        match self {
            Self::RevocationList => LIST_NOTICE,
            _ => EXPIRY_NOTICE,
        }
    }

    /// The name in the metric.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Own => "own",
            Self::Replaced => "replaced",
            Self::Authority => "authority",
            Self::Pinned => "pinned",
            Self::RevocationList => "revocation_list",
            Self::Server => "server",
            Self::TokenServer => "token_server",
        }
    }

    /// When a file of this kind expires, and its revocation lists. Empty if it cannot be read. This blocks.
    pub fn read(self, path: &PathBuf) -> Vec<CertificateExpiry> {
        let contents = FileContents::read(std::iter::once(path));
        let file = contents.pem(path, Ok).unwrap_or_default();
        let ends = file.certificates.iter().filter_map(|it| of(it));
        let mut lists = HashMap::new();
        for list in &file.revocations {
            let latest: &mut Option<_> = lists.entry(list.issuer()).or_default();
            *latest = list.next_update.max(*latest);
        }
        let lists = (Self::RevocationList, lists.into_values().flatten().min());
        let all = match self {
            Self::Authority => vec![(self, ends.max()), lists],
            Self::Pinned => vec![(self, ends.max())],
            Self::RevocationList => vec![lists],
            _ => vec![(self, ends.min())],
        };
        let known = |(kind, at): (_, Option<_>)| Some(CertificateExpiry { kind, at: at? });
        all.into_iter().filter_map(known).collect()
    }
}

impl ServerExpiry {
    /// Records the certificate that a server has `presented`. Its issuers count as far as they lead to `trusted`
    /// ones. Without those they do not, because public servers also send expired issuers for old clients.
    pub(super) fn record(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        trusted: &[CertificateDer<'_>],
    ) {
        let Some(mut certificate) = CertificateFields::of(presented) else {
            return;
        };
        let mut end = certificate.not_after;
        for _ in (0..MAX_DEPTH).take_while(|_| !trusted.is_empty()) {
            let anchor = latest_named(trusted, certificate.issuer);
            let is_last = anchor.is_some();
            let Some(issuer) = anchor.or_else(|| latest_named(intermediates, certificate.issuer))
            else {
                break;
            };
            (end, certificate) = (end.into_iter().chain(issuer.not_after).min(), issuer);
            if is_last {
                break;
            }
        }
        *self.0.lock() = end.map(|end| (end, Instant::now()));
    }

    pub(crate) fn get(&self) -> Option<Timestamp> {
        self.0.lock().map(|(end, _)| end)
    }

    /// Whether the certificate needs attention, and has not been seen for a day. Then that day begins again.
    pub(crate) fn take_due(&self) -> bool {
        let mut seen = self.0.lock();
        let due = seen.as_mut().filter(|(end, at)| {
            at.elapsed() >= HANDSHAKE_INTERVAL
                && end.since(SystemClock::new().wall()) < EXPIRY_NOTICE
        });
        due.map(|(_, at)| *at = Instant::now()).is_some()
    }
}

/// Of the certificates for `subject`, the one that expires last.
fn latest_named<'a>(
    all: &'a [CertificateDer<'_>],
    subject: &[u8],
) -> Option<CertificateFields<'a>> {
    let all = all.iter().filter_map(|it| CertificateFields::of(it));
    all.filter(|it| it.subject == subject)
        .max_by_key(|it| it.not_after)
}

/// The instant at which the certificate (DER) expires; `None` if the bytes are not a certificate.
pub(super) fn of(certificate: &[u8]) -> Option<Timestamp> {
    CertificateFields::of(certificate)?.not_after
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
