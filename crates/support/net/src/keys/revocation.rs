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
use x509_cert::der::{AnyRef, Decode as _, Reader as _, SliceReader};
use x509_cert::time::Time;

const INTEGER: u8 = 0x02;
const SEQUENCE: u8 = 0x30;
/// The tag of the version of a certificate.
const VERSION: u8 = 0xA0;
/// The tag of the extensions of a list, and of the name of a distribution point.
const FIRST_OPTION: u8 = 0xA0;
/// The object identifiers of two extensions, with their tags and lengths (RFC 5280 §5.2.4 and §5.2.5).
const DELTA_INDICATOR: &[u8] = &[6, 3, 0x55, 0x1D, 27];
const DISTRIBUTION_POINT: &[u8] = &[6, 3, 0x55, 0x1D, 28];

/// The list of one authority.
#[derive(Debug, Clone)]
pub(crate) struct RevocationList {
    der: Vec<u8>,
    issuer: Vec<u8>,
    serials: HashSet<Vec<u8>>,
    /// Whether it has only the changes since another list.
    is_delta: bool,
    /// If the authority splits its list: the address of this part, as it is encoded. Each certificate names its part.
    part: Option<Vec<u8>>,
    /// When the authority has promised the next list.
    pub(crate) next_update: Option<Timestamp>,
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
    serial: &'a [u8],
    pub(super) issuer: &'a [u8],
    pub(super) subject: &'a [u8],
    public_key: &'a [u8],
    pub(super) not_after: Option<Timestamp>,
}

impl RevocationList {
    pub(super) fn parse(der: &[u8]) -> Option<Self> {
        let fields = elements(elements(der)?.first()?)?;
        let mut fields = fields.into_iter().skip_while(|it| has_tag(it, INTEGER));
        let issuer = fields.nth(1)?.to_vec();
        time(fields.next()?)?;
        let rest: Vec<_> = fields.collect();
        let entries = rest.iter().find(|it| has_tag(it, SEQUENCE));
        let entries = entries.map_or(Some(Vec::new()), |it| elements(it))?;
        let serial = |entry| Some(elements(entry)?.first()?.to_vec());
        let extensions = rest.iter().find(|it| has_tag(it, FIRST_OPTION));
        let extensions = extensions.map_or(Some(Vec::new()), |it| elements(content(it)?))?;
        let extensions: Vec<_> = extensions
            .into_iter()
            .map(elements)
            .collect::<Option<_>>()?;
        let extension = |id| extensions.iter().find(|it| it.first() == Some(&id))?.last();
        Some(Self {
            is_delta: extension(DELTA_INDICATOR).is_some(),
            part: extension(DISTRIBUTION_POINT).and_then(|it| first_address(it)),
            der: der.to_vec(),
            issuer,
            serials: entries.into_iter().map(serial).collect::<Option<_>>()?,
            next_update: rest.first().and_then(|it| time(it)),
        })
    }

    /// The name of the authority, as it is encoded.
    pub(super) fn issuer(&self) -> &[u8] {
        &self.issuer
    }

    /// Whether this list would have the certificate if that were revoked.
    fn covers(&self, certificate: &CertificateFields<'_>) -> bool {
        let names_part = |part: &Vec<u8>| certificate.der.windows(part.len()).any(|it| it == part);
        self.issuer == certificate.issuer
            && !self.is_delta
            && self.part.as_ref().is_none_or(names_part)
    }

    fn revokes(&self, certificate: &CertificateFields<'_>) -> bool {
        self.issuer == certificate.issuer && self.serials.contains(certificate.serial)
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
            || (issuers.find(|issuer| issuer.has_signed(own.der)))
                .is_some_and(|issuer| lists.any(|list| issuer.has_signed(&list.der)));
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
            open.extend(issuers.filter(|it| it.has_signed(certificate.der) && seen.insert(it.der)));
        }
        false
    }
}

impl<'a> CertificateFields<'a> {
    /// RFC 5280 §4.1.
    pub(super) fn of(der: &'a [u8]) -> Option<Self> {
        let mut fields = elements(elements(der)?.first()?)?;
        fields.retain(|it| !has_tag(it, VERSION));
        let &[serial, _, issuer, validity, subject, public_key] = fields.first_chunk()?;
        Some(Self {
            der,
            serial,
            issuer,
            subject,
            public_key,
            not_after: elements(validity)?.last().and_then(|it| time(it)),
        })
    }

    /// Whether the key of this certificate has signed another certificate, or a list. The signature covers the
    /// first field as it was sent. Encoding that again may change its dates.
    pub(super) fn has_signed(&self, der: &[u8]) -> bool {
        let verify = || {
            let &[message, _, signature] = elements(der)?.first_chunk()?;
            let signature = AnyRef::from_der(signature).ok()?.value().get(1..)?;
            let algorithms = super::crypto_provider()
                .signature_verification_algorithms
                .all;
            Some(is_signature(
                &self.public_key.into(),
                algorithms,
                message,
                signature,
            ))
        };
        verify() == Some(true)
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

/// The first name in the value of the extension `issuingDistributionPoint`.
fn first_address(value: &[u8]) -> Option<Vec<u8>> {
    let point = *elements(content(value)?)?.first()?;
    let names = content(content(point).filter(|_| has_tag(point, FIRST_OPTION))?)?;
    Some(SliceReader::new(names).ok()?.tlv_bytes().ok()?.to_vec())
}

fn content(element: &[u8]) -> Option<&[u8]> {
    Some(AnyRef::from_der(element).ok()?.value())
}

/// The elements of a sequence, each with its tag and its length.
fn elements(sequence: &[u8]) -> Option<Vec<&[u8]>> {
    let (mut reader, mut all) = (SliceReader::new(content(sequence)?).ok()?, Vec::new());
    while !reader.is_finished() {
        all.push(reader.tlv_bytes().ok()?);
    }
    has_tag(sequence, SEQUENCE).then_some(all)
}

fn has_tag(element: &[u8], tag: u8) -> bool {
    element.first() == Some(&tag)
}

fn time(element: &[u8]) -> Option<Timestamp> {
    let millis = Time::from_der(element).ok()?.to_unix_duration().as_millis();
    u64::try_from(millis).ok().map(Timestamp::from_millis)
}
