//! Reads files with certificates, private keys and revocation lists, as OpenSSL reads them (RFC 7468).

use tokio_rustls::rustls::pki_types::pem::{PemObject as _, SectionKind};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_cert::Certificate;
use x509_cert::der::Decode as _;

use super::revocation::RevocationList;

/// The object identifier of signed data, with which a file of PKCS #7 begins (RFC 2315 §14).
const SIGNED_DATA: [u8; 9] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x07, 0x02];

/// Everything that a file contains.
#[derive(Debug, Default)]
pub(crate) struct PemFile {
    pub(crate) certificates: Vec<CertificateDer<'static>>,
    pub(crate) keys: Vec<PrivateKeyDer<'static>>,
    pub(crate) revocations: Vec<RevocationList>,
    /// The labels of all blocks, also of those that are none of the above.
    pub(crate) labels: Vec<String>,
}

/// What is wrong with a file. The message follows its name, and `FILE` in a command stands for that name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum PemError {
    #[error("is {0}, not PEM; `{1}` converts it")]
    Format(&'static str, &'static str),
    #[error(
        "contains an encrypted private key; `openssl pkey -in FILE -out FILE.pem` removes its passphrase"
    )]
    Encrypted,
    #[error("contains both PEM and binary data; convert each part to PEM before you join them")]
    Mixed,
    #[error("contains a block that is cut off or damaged")]
    Damaged,
    #[error(
        "contains a revocation list that cannot be read; `openssl crl -in FILE -text` shows more"
    )]
    RevocationList,
    #[error("contains no certificate in PEM format")]
    NoCertificate,
    #[error("contains no private key in PEM format (PKCS #8, SEC 1 or PKCS #1)")]
    NoKey,
    #[error("contains several private keys; keep the one that belongs to the certificate")]
    SeveralKeys,
    #[error("contains no revocation list")]
    NoRevocationList,
}

impl PemError {
    /// The message, with the name of the `file` in its command.
    pub fn about(&self, file: impl std::fmt::Display) -> String {
        let mut name = file.to_string();
        if !name
            .chars()
            .all(|it| it.is_alphanumeric() || "/._-".contains(it))
        {
            name = format!("'{}'", name.replace('\'', r"'\''"));
        }
        self.to_string().replace("FILE", &name)
    }
}

impl PemFile {
    /// A revocation list may also be in DER, which is how authorities publish it.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, PemError> {
        let text = tidy(bytes);
        let lines = text.lines();
        let labels =
            lines.filter_map(|line| line.strip_prefix("-----BEGIN ")?.strip_suffix("-----"));
        let mut file = Self {
            labels: labels.map(str::to_owned).collect(),
            ..Self::default()
        };
        if text.matches("-----BEGIN").count() != file.labels.len()
            || text.matches("-----END").count() != file.labels.len()
        {
            return Err(PemError::Damaged);
        }
        if file.labels.is_empty() {
            file.revocations.extend(RevocationList::parse(bytes));
            let other = binary_format(bytes).filter(|_| file.revocations.is_empty());
            return other.map_or(Ok(file), Err);
        }
        if bytes.iter().any(|byte| *byte < b'\t') {
            return Err(PemError::Mixed);
        }
        if let Some(error) = file.labels.iter().find_map(|label| foreign_block(label)) {
            return Err(error);
        }
        if text.contains("Proc-Type: 4,ENCRYPTED") {
            return Err(PemError::Encrypted);
        }
        for block in <(SectionKind, Vec<u8>)>::pem_slice_iter(text.as_bytes()) {
            // The message of the parser is not shown, because it may contain a part of a key.
            match block.or(Err(PemError::Damaged))? {
                (SectionKind::Certificate, der) => file.certificates.push(der.into()),
                (SectionKind::Crl, der) => {
                    let list = RevocationList::parse(&der).ok_or(PemError::RevocationList)?;
                    file.revocations.push(list);
                }
                (kind, der) => file.keys.extend(PrivateKeyDer::from_pem(kind, der)),
            }
        }
        Ok(file)
    }

    /// Fails unless the file has a certificate.
    pub(crate) fn with_certificates(self) -> Result<Self, PemError> {
        let file = Some(self).filter(|file| !file.certificates.is_empty());
        file.ok_or(PemError::NoCertificate)
    }

    /// Fails unless the file has a revocation list.
    pub(crate) fn with_revocations(self) -> Result<Self, PemError> {
        let file = Some(self).filter(|file| !file.revocations.is_empty());
        file.ok_or(PemError::NoRevocationList)
    }

    /// The only private key of the file.
    pub(crate) fn key(&self) -> Result<&PrivateKeyDer<'static>, PemError> {
        match self.keys.as_slice() {
            [] => Err(PemError::NoKey),
            [key] => Ok(key),
            _ => Err(PemError::SeveralKeys),
        }
    }
}

/// The text without what editors and `cat` do to a file. The parser would skip such blocks in silence.
pub(super) fn tidy(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes).replace('\u{FEFF}', "");
    let text = text.replace("----------BEGIN", "-----\n-----BEGIN");
    let lines = text.split(['\n', '\r']).map(str::trim);
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.flat_map(|line| [line, "\n"]).collect()
}

fn foreign_block(label: &str) -> Option<PemError> {
    Some(match label {
        "ENCRYPTED PRIVATE KEY" => PemError::Encrypted,
        "TRUSTED CERTIFICATE" | "X509 CERTIFICATE" => PemError::Format(
            "in a form of OpenSSL",
            "openssl crl2pkcs7 -nocrl -certfile FILE | openssl pkcs7 -print_certs -out FILE.pem",
        ),
        "PKCS7" => PemError::Format(
            "PKCS #7",
            "openssl pkcs7 -in FILE -print_certs -out FILE.pem",
        ),
        _ => return None,
    })
}

/// The format of a file that has no block of PEM, if it is a known one.
fn binary_format(bytes: &[u8]) -> Option<PemError> {
    let head = bytes.get(..20).unwrap_or(bytes);
    let (name, command) = match bytes {
        [0xFF, 0xFE, ..] | [0xFE, 0xFF, ..] => {
            ("UTF-16", "iconv -f utf-16 -t ascii FILE > FILE.pem")
        }
        [0xFE, 0xED, 0xFE, 0xED, ..] => (
            "a Java key store",
            "(umask 077; keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 && openssl pkcs12 -in FILE.p12 -nodes -out FILE.pem)",
        ),
        _ if Certificate::from_der(bytes).is_ok() => (
            "a certificate in DER",
            "openssl x509 -inform der -in FILE -out FILE.pem",
        ),
        // The version of PKCS #12 is 3 (RFC 7292 §4).
        [0x30, 0x82, _, _, 2, 1, 3, ..] | [0x30, 0x80, 2, 1, 3, ..] => (
            "PKCS #12",
            "(umask 077; openssl pkcs12 -in FILE -nodes -out FILE.pem)",
        ),
        _ if head.windows(SIGNED_DATA.len()).any(|it| it == SIGNED_DATA) => (
            "PKCS #7",
            "openssl pkcs7 -inform der -in FILE -print_certs -out FILE.pem",
        ),
        _ if PrivateKeyDer::try_from(bytes).is_ok() => (
            "a private key in DER",
            "openssl pkey -inform der -in FILE -out FILE.pem",
        ),
        _ => return None,
    };
    Some(PemError::Format(name, command))
}
