//! Checks certificates against revocation lists (RFC 5280 §5).
//!
//! The TLS library reads neither lists nor certificates of version 1, which `openssl ca` makes unless it is told
//! otherwise. A list that is past its next update still counts, and the bridge shows a condition.

use std::collections::HashSet;

use bridge_core::Timestamp;
use tokio_rustls::rustls::CertificateError;
use tokio_rustls::rustls::pki_types::{
    CertificateDer, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer,
};
use webpki::RawPublicKeyEntity;
use x509_cert::der::Decode as _;
use x509_cert::ext::pkix::crl::{CrlDistributionPoints, IssuingDistributionPoint};
use x509_cert::ext::pkix::name::DistributionPointName;
use x509_parser::oid_registry::{
    OID_X509_EXT_CRL_DISTRIBUTION_POINTS, OID_X509_EXT_DELTA_CRL_INDICATOR,
    OID_X509_EXT_ISSUER_DISTRIBUTION_POINT,
};
use x509_parser::revocation_list::TbsCertList;
use x509_parser::time::ASN1Time;
use x509_parser::{parse_x509_certificate, parse_x509_crl};

/// The list of one authority.
#[derive(Debug, Clone)]
pub(crate) struct RevocationList {
    signed: SignedBytes,
    issuer: Vec<u8>,
    serials: HashSet<Vec<u8>>,
    scope: ListScope,
    /// When the authority has promised the next list.
    pub(crate) next_update: Option<Timestamp>,
}

/// The certificates of its authority for which a list is complete (RFC 5280 §5.2.4 and §5.2.5).
#[derive(Debug, Clone)]
enum ListScope {
    All,
    /// The authority splits its list. Each certificate names its part.
    Part(DistributionPointName),
    /// The list has only the changes since another list, or the name of its part cannot be read.
    Nothing,
}

/// The signed part of a certificate or a list, as it was sent. Encoding it again may change its dates.
#[derive(Debug, Clone)]
pub(super) struct SignedBytes {
    message: Vec<u8>,
    signature: Vec<u8>,
}

/// The lists that apply to the certificates of the other side.
#[derive(Debug, Default)]
pub(super) struct Revocations {
    pub(super) lists: Vec<RevocationList>,
    /// Whether a certificate is refused if no list is from its issuer.
    pub(super) must_cover: bool,
    /// The trusted certificates, among which the issuers are searched.
    pub(super) authorities: Vec<CertificateDer<'static>>,
}

/// The fields of a certificate, as they are encoded.
pub(super) struct CertificateFields<'a> {
    der: &'a [u8],
    pub(super) signed: SignedBytes,
    serial: &'a [u8],
    pub(super) issuer: &'a [u8],
    pub(super) subject: &'a [u8],
    public_key: &'a [u8],
    /// The value of the extension that names the parts of a split list.
    distribution_points: Option<&'a [u8]>,
    pub(super) not_after: Option<Timestamp>,
}

impl RevocationList {
    pub(super) fn parse(der: &[u8]) -> Option<Self> {
        let Ok(([], list)) = parse_x509_crl(der) else {
            return None;
        };
        let revoked = list.iter_revoked_certificates();
        Some(Self {
            signed: SignedBytes {
                message: list.tbs_cert_list.as_ref().to_vec(),
                signature: list.signature_value.data.to_vec(),
            },
            issuer: list.issuer().as_raw().to_vec(),
            serials: revoked.map(|it| it.raw_serial().to_vec()).collect(),
            scope: ListScope::of(&list.tbs_cert_list),
            next_update: list.next_update().and_then(timestamp),
        })
    }

    /// The name of the authority, as it is encoded.
    pub(super) fn issuer(&self) -> &[u8] {
        &self.issuer
    }

    /// Whether this list would have the certificate if that were revoked.
    fn covers(&self, certificate: &CertificateFields<'_>) -> bool {
        self.issuer == certificate.issuer
            && match &self.scope {
                ListScope::All => true,
                ListScope::Part(part) => certificate.names_part(part),
                ListScope::Nothing => false,
            }
    }

    fn revokes(&self, certificate: &CertificateFields<'_>) -> bool {
        self.issuer == certificate.issuer && self.serials.contains(certificate.serial)
    }
}

impl ListScope {
    fn of(list: &TbsCertList<'_>) -> Self {
        if list
            .find_extension(&OID_X509_EXT_DELTA_CRL_INDICATOR)
            .is_some()
        {
            return Self::Nothing;
        }
        let Some(extension) = list.find_extension(&OID_X509_EXT_ISSUER_DISTRIBUTION_POINT) else {
            return Self::All;
        };
        match IssuingDistributionPoint::from_der(extension.value) {
            Ok(point) => point.distribution_point.map_or(Self::All, Self::Part),
            Err(_) => Self::Nothing,
        }
    }
}

impl Revocations {
    /// Checks a certificate that is otherwise accepted, and those that have issued it.
    pub(super) fn check(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
    ) -> Result<(), CertificateError> {
        if self.lists.is_empty() {
            return Ok(());
        }
        let own = CertificateFields::of(presented).ok_or(CertificateError::BadEncoding)?;
        let sent = intermediates.iter().map(|it| CertificateFields::of(it));
        let mut others = sent
            .collect::<Option<Vec<_>>>()
            .ok_or(CertificateError::BadEncoding)?;
        others.extend(
            self.authorities
                .iter()
                .filter_map(|it| CertificateFields::of(it)),
        );
        let mut issuers = others.iter().filter(|it| it.subject == own.issuer);
        let mut lists = self.lists.iter().filter(|list| list.covers(&own));
        if self.is_revoked(&own, &others) {
            return Err(CertificateError::Revoked);
        }
        // Lists are often fetched without TLS, so only one with the signature of the issuer shows that it is not revoked.
        let is_covered = !self.must_cover
            || (issuers.find(|issuer| issuer.has_signed(&own.signed)))
                .is_some_and(|issuer| lists.any(|list| issuer.has_signed(&list.signed)));
        is_covered
            .then_some(())
            .ok_or(CertificateError::UnknownRevocationStatus)
    }

    /// Whether a list has the certificate, or any of `others` that leads to it by signatures.
    fn is_revoked(&self, own: &CertificateFields<'_>, others: &[CertificateFields<'_>]) -> bool {
        let (mut open, mut seen) = (vec![own], HashSet::new());
        while let Some(certificate) = open.pop() {
            if self.lists.iter().any(|list| list.revokes(certificate)) {
                return true;
            }
            let issuers = others.iter().filter(|it| it.subject == certificate.issuer);
            open.extend(
                issuers.filter(|it| it.has_signed(&certificate.signed) && seen.insert(it.der)),
            );
        }
        false
    }
}

impl<'a> CertificateFields<'a> {
    /// RFC 5280 §4.1.
    pub(super) fn of(der: &'a [u8]) -> Option<Self> {
        let Ok(([], certificate)) = parse_x509_certificate(der) else {
            return None;
        };
        let fields = &certificate.tbs_certificate;
        let points = fields.get_extension_unique(&OID_X509_EXT_CRL_DISTRIBUTION_POINTS);
        Some(Self {
            der,
            signed: SignedBytes {
                message: fields.as_ref().to_vec(),
                signature: certificate.signature_value.data.to_vec(),
            },
            serial: fields.raw_serial(),
            issuer: fields.issuer.as_raw(),
            subject: fields.subject.as_raw(),
            public_key: fields.subject_pki.raw,
            distribution_points: points.ok().flatten().map(|it| it.value),
            not_after: timestamp(fields.validity.not_after),
        })
    }

    /// Whether the key of this certificate has signed another certificate, or a list.
    pub(super) fn has_signed(&self, signed: &SignedBytes) -> bool {
        let algorithms = super::crypto_provider()
            .signature_verification_algorithms
            .all;
        is_signature(
            &self.public_key.into(),
            algorithms,
            &signed.message,
            &signed.signature,
        )
    }

    /// Whether this certificate has one of the names of a part of a split list (RFC 5280 §6.3.3).
    fn names_part(&self, part: &DistributionPointName) -> bool {
        use DistributionPointName::FullName;

        let Some(Ok(points)) = self
            .distribution_points
            .map(CrlDistributionPoints::from_der)
        else {
            return false;
        };
        let mut own = points
            .0
            .iter()
            .filter_map(|it| it.distribution_point.as_ref());
        own.any(|own| match (own, part) {
            (FullName(own), FullName(names)) => own.iter().any(|name| names.contains(name)),
            _ => own == part,
        })
    }
}

pub(super) fn is_signature(
    key: &SubjectPublicKeyInfoDer<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    RawPublicKeyEntity::try_from(key).is_ok_and(|key| {
        let mut algorithms = algorithms.iter();
        algorithms.any(|one| key.verify_signature(*one, message, signature).is_ok())
    })
}

fn timestamp(time: ASN1Time) -> Option<Timestamp> {
    let seconds = u64::try_from(time.timestamp()).ok()?;
    Some(Timestamp::from_millis(seconds.saturating_mul(1_000)))
}
