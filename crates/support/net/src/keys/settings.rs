//! Where passwords and certificates come from.

use std::fmt;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Deserialize;

/// How a connection is encrypted, and how both sides prove their identity.
///
/// The files are read at each connect, and again when they change.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Tls {
    /// The certificates that are trusted to identify the server.
    pub trust: Trust,
    /// A file with revocation lists. It needs a list from the issuer of each certificate that is accepted.
    pub revocations: Option<PathBuf>,
    /// The client certificate, if the server asks for one.
    pub client: Option<ClientCertificate>,
    /// The name that the server's certificate must contain. The default is the host.
    pub server_name: Option<String>,
    /// The oldest version of TLS that is accepted.
    pub minimum: TlsVersion,
    /// The protocols to offer (ALPN), the preferred one first.
    pub alpn: Vec<String>,
}

impl Tls {
    /// All files.
    pub fn files(&self) -> impl Iterator<Item = &PathBuf> {
        let client = self.client.iter();
        let client = client.flat_map(|client| [&client.certificate, &client.key]);
        self.trust_files().chain(client)
    }

    pub(crate) fn alpn_protocols(&self) -> Vec<Vec<u8>> {
        self.alpn.iter().map(|name| name.clone().into()).collect()
    }

    /// The files that say which certificates of the other side are accepted.
    pub(crate) fn trust_files(&self) -> impl Iterator<Item = &PathBuf> {
        let trust = match &self.trust {
            Trust::File(path) | Trust::Pinned(path) => Some(path),
            Trust::System | Trust::InsecureSkipVerify => None,
        };
        trust.into_iter().chain(&self.revocations)
    }
}

/// How the certificate of a server is checked.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Trust {
    /// The certificates that the operating system trusts.
    #[default]
    System,
    /// Only the certificates of a PEM file, and those that they have issued.
    File(PathBuf),
    /// Exactly the certificates of a PEM file, under any name.
    Pinned(PathBuf),
    /// The certificate is not checked, so anyone on the network path can pose as the server.
    InsecureSkipVerify,
}

/// A client certificate: two PEM files that belong together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientCertificate {
    /// The certificate, followed by the certificates of its issuers.
    pub certificate: PathBuf,
    /// The private key of the certificate.
    pub key: PathBuf,
}

/// A version of TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Deserialize, JsonSchema)]
pub enum TlsVersion {
    /// TLS 1.2.
    #[serde(rename = "1.2")]
    #[default]
    V1_2,
    /// TLS 1.3.
    #[serde(rename = "1.3")]
    V1_3,
}

/// The source of a password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Password {
    /// From the configuration.
    Text(Secret),
    /// From a file, which is read at each connect, and again when it changes. A newline at its end
    /// is not part of the password.
    File(PathBuf),
}

/// A text that is never shown, neither by `Debug` nor in an error.
#[derive(Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[schemars(extend("writeOnly" = true))]
pub struct Secret(String);

impl Secret {
    /// Wraps a secret text.
    pub fn new(text: String) -> Self {
        Self(text)
    }

    /// The secret itself. Only use it to send it to the server.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("•••")
    }
}
