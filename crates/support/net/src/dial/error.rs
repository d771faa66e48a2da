//! Why a server cannot be reached, and what is likely to help.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio_rustls::rustls::{self, AlertDescription};

use crate::keys::KeyError;

/// The remedy for a certificate that cannot be verified through its authority.
const PIN: &str = "set tls.pinned_certificate_file to a copy of the certificate; `openssl s_client \
    -connect HOST:PORT </dev/null | openssl x509 -out server.pem` fetches it";

/// Why a connection attempt failed. The message names no setting: see [`DialError::with_remedy`].
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum DialError {
    #[error(transparent)]
    Keys(#[from] KeyError),

    // === the socket ===
    #[error("cannot resolve the name {host}: {error}")]
    Name { host: String, error: io::Error },
    #[error("the name {host} has no address")]
    NoAddress { host: String },
    #[error("cannot connect to {at}: {error}")]
    Connect { at: SocketAddr, error: io::Error },
    #[error("no answer from {at}; a firewall may block the connection")]
    Silent { at: SocketAddr },
    #[error("timed out after {within:?} while {doing}")]
    TimedOut {
        doing: &'static str,
        within: Duration,
    },
    #[error("{0}")]
    Socket(io::Error),

    // === another kind of server answers ===
    #[error("the server does not speak TLS")]
    NotTls,
    #[error("the connection was closed during the TLS handshake")]
    ClosedInHandshake,

    // === the server's certificate ===
    #[error("the server's certificate comes from an unknown authority")]
    UnknownIssuer,
    #[error("the server's certificate has expired; renew it, or correct the clock of this machine")]
    Expired,
    #[error("the server's certificate is not valid yet; check the clock of this machine")]
    NotValidYet,
    #[error("the server's certificate is not for this name{}", but_for(names))]
    WrongName { names: Vec<String> },
    #[error("the server's certificate, or that of its issuer, is revoked")]
    Revoked,
    #[error(
        "the bridge has no revocation list that the issuer of the server's certificate has signed"
    )]
    NoRevocationList,
    #[error("the server's certificate is not the pinned one")]
    NotPinned,
    #[error("the server's certificate is self-signed or that of an authority, and is not trusted")]
    SelfSigned,
    #[error(
        "the server's certificate is of X.509 version 1, and no authority of a CA file has issued \
         it directly"
    )]
    Version1,
    #[error(
        "the server's certificate is signed with an unsupported algorithm, such as SHA-1 or P-521"
    )]
    UnsupportedSignature,
    #[error(
        "a signature of the server or its authority is wrong, or its RSA key has less than 2048 bits"
    )]
    BadSignature,
    #[error("the extendedKeyUsage of the server's certificate lacks serverAuth")]
    NotForServers,
    #[error("the server's certificate cannot be used: {0}")]
    Certificate(String),
    #[error("{name:?} is not a valid server name")]
    ServerName { name: String },
    #[error("the server does not know this server name")]
    NameUnknown,

    // === our own certificate ===
    #[error("the server asks for a client certificate")]
    ClientCertificateWanted,
    #[error(
        "the server does not accept our client certificate ({0:?}); \
         it must be valid, and issued by an authority that the server trusts"
    )]
    ClientCertificateRefused(AlertDescription),
    #[error("the server refuses the TLS handshake")]
    HandshakeRefused,

    // === TLS otherwise ===
    #[error("server and bridge support no common TLS version or cipher ({0})")]
    TlsIncompatible(String),
    #[error("the server accepts none of the protocols in tls.alpn")]
    Alpn,
    #[error("TLS: {0}")]
    Tls(rustls::Error),

    // === the proxy ===
    #[error("the proxy: {0}")]
    ProxyUnreachable(Box<DialError>),
    #[error("the proxy requires a user name and a password (407)")]
    ProxyCredentialsWanted,
    #[error("the proxy refuses the user name or the password (407)")]
    ProxyCredentialsRefused,
    #[error("the proxy refuses to connect to the server (HTTP {status})")]
    ProxyRefused { status: u16 },
    #[error("the server is not an HTTP proxy")]
    ProxyNotHttp,
    #[error("the proxy closed the connection: {0}")]
    ProxyLost(io::Error),
}

impl DialError {
    /// The message for a session. Where the cause can be guessed, it says which setting may help.
    pub fn with_remedy(&self) -> String {
        let remedy = match self {
            Self::Connect { error, .. } if error.kind() == io::ErrorKind::ConnectionRefused => {
                "is the server running, and is this its port?"
            }
            Self::NotTls | Self::ClosedInHandshake => {
                "if this port does not use TLS, correct the scheme of the URL"
            }
            Self::UnknownIssuer => {
                "set tls.ca_file to a file with the certificate of that authority"
            }
            Self::WrongName { names } if names.is_empty() => PIN,
            Self::SelfSigned
            | Self::UnsupportedSignature
            | Self::NotForServers
            | Self::Certificate(_) => PIN,
            Self::Version1 => {
                return format!(
                    "{self}; set tls.ca_file to the certificate of its issuer, or {PIN}"
                );
            }
            Self::NoRevocationList => "add the list of that authority to tls.crl_file",
            Self::NotPinned => {
                "if it was renewed, add the new one to the file of tls.pinned_certificate_file"
            }
            Self::BadSignature => {
                "`openssl verify -CAfile ca.pem server.pem` shows whether tls.ca_file has the right \
                 authority; `openssl genrsa -out new.key 2048` makes a longer key"
            }
            Self::WrongName { .. } => {
                "use a name from the certificate in the URL or in tls.server_name"
            }
            Self::ServerName { .. } => {
                "set tls.server_name to a name from the server's certificate"
            }
            Self::NameUnknown => "set tls.server_name to one that it uses",
            Self::ClientCertificateWanted => "set tls.certificate_file and tls.key_file",
            Self::HandshakeRefused => {
                "it may require a client certificate (tls.certificate_file, tls.key_file), \
                 support none of our ciphers, or have a key that the bridge does not support, such as \
                 P-521; `openssl s_client -connect HOST:PORT` shows its key, and `openssl genpkey \
                 -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out new.key` makes a supported one"
            }
            Self::TlsIncompatible(_) => "see tls.minimum_version",
            Self::ProxyCredentialsWanted => "set proxy.username",
            Self::ProxyRefused { status: 403 | 405 } => "it may not permit this host and port",
            Self::ProxyRefused { status: 502..=504 } => "it cannot reach the server",
            _ => return self.to_string(),
        };
        format!("{self}; {remedy}")
    }
}

fn but_for(names: &[String]) -> String {
    let names: Vec<&str> = names.iter().map(|name| plain(name)).collect();
    if names.is_empty() {
        return ": it has no subjectAltName".to_owned();
    }
    format!(", but for {}", names.join(", "))
}

/// The plain name from a certificate. The TLS library shows it as `DnsName("…")`.
fn plain(shown: &str) -> &str {
    let inner = shown.split_once('(').map(|(_, rest)| rest);
    let inner = inner.and_then(|rest| rest.strip_suffix(')'));
    inner.unwrap_or(shown).trim_matches('"')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_a_certificate_are_shown_without_their_type() {
        let names = [
            "DnsName(\"a.example\")",
            "IpAddress(127.0.0.1)",
            "something else",
        ];
        let names = names.map(str::to_owned).to_vec();
        let said = DialError::WrongName { names }.with_remedy();
        assert!(
            said.contains("but for a.example, 127.0.0.1, something else;"),
            "{said}"
        );
    }
}
