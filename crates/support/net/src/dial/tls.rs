//! TLS over a connected socket.

use std::io;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{
    AlertDescription, CertificateError, ClientConfig, Error, InvalidMessage,
};

use super::{Deadline, DialError};
use crate::keys::{KeyError, Tls};

/// Does the TLS handshake with the server `host`. `config` is from the credentials that were made for `tls`.
///
/// # Errors
/// If one side does not accept the other, or if the handshake does not end in time.
pub async fn encrypt<S: AsyncRead + AsyncWrite + Unpin>(
    socket: S,
    host: &str,
    tls: &Tls,
    config: Option<&Arc<ClientConfig>>,
    deadline: &Deadline,
) -> Result<TlsStream<S>, DialError> {
    let name = server_name(host, tls)?;
    let missing = || KeyError::Defect("the credentials are not for TLS".to_owned());
    let mut config = config.ok_or_else(missing)?.clone();
    // The brokers of one session may need different protocols.
    if config.alpn_protocols != tls.alpn_protocols() {
        Arc::make_mut(&mut config).alpn_protocols = tls.alpn_protocols();
    }
    let handshake = async {
        let stream = TlsConnector::from(config).connect(name, socket).await;
        stream.map_err(|error| match DialError::of_tls(&error) {
            Some(error) => error,
            None if is_closed(&error) => DialError::ClosedInHandshake,
            None => DialError::Socket(error),
        })
    };
    deadline.run("doing the TLS handshake", handshake).await
}

/// The name that the server's certificate must contain.
fn server_name(host: &str, tls: &Tls) -> Result<ServerName<'static>, DialError> {
    let name = bare_host(tls.server_name.as_deref().unwrap_or(host));
    ServerName::try_from(name.to_owned()).map_err(|_| DialError::ServerName {
        name: name.to_owned(),
    })
}

/// A host name without brackets, without the scope (which only this machine knows), and without a
/// trailing dot.
pub fn bare_host(host: &str) -> &str {
    let host = host.strip_prefix('[').unwrap_or(host);
    let host = host.strip_suffix(']').unwrap_or(host);
    let host = host.split_once('%').map_or(host, |(address, _)| address);
    host.strip_suffix('.').unwrap_or(host)
}

/// Whether the error means that the other side has closed the connection.
pub fn is_closed(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(
        error.kind(),
        UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe
    )
}

impl DialError {
    /// Explains an error of a TLS stream; `None` if it is not a TLS error. With TLS 1.3, a refused
    /// client certificate is an error of the first read.
    pub fn of_tls(error: &io::Error) -> Option<Self> {
        let error = error.get_ref()?.downcast_ref::<Error>()?;
        Some(match error {
            Error::InvalidCertificate(error) => certificate_error(error),
            Error::AlertReceived(alert) => alert_error(*alert),
            Error::InvalidMessage(InvalidMessage::InvalidContentType) => Self::NotTls,
            Error::PeerIncompatible(why) => Self::TlsIncompatible(format!("{why:?}")),
            error => Self::Tls(error.clone()),
        })
    }
}

fn certificate_error(error: &CertificateError) -> DialError {
    match error {
        CertificateError::UnknownIssuer => DialError::UnknownIssuer,
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => DialError::Expired,
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            DialError::NotValidYet
        }
        CertificateError::NotValidForName => DialError::WrongName { names: Vec::new() },
        CertificateError::NotValidForNameContext { presented, .. } => DialError::WrongName {
            names: presented.clone(),
        },
        CertificateError::ApplicationVerificationFailure => DialError::NotPinned,
        CertificateError::Revoked => DialError::Revoked,
        CertificateError::UnknownRevocationStatus => DialError::NoRevocationList,
        CertificateError::BadSignature => DialError::BadSignature,
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            DialError::NotForServers
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            DialError::UnsupportedSignature
        }
        CertificateError::Other(other) => match other.0.downcast_ref() {
            Some(webpki::Error::CaUsedAsEndEntity) => DialError::SelfSigned,
            Some(webpki::Error::UnsupportedCertVersion) => DialError::Version1,
            _ => DialError::Certificate(other.to_string()),
        },
        error => DialError::Certificate(error.to_string()),
    }
}

fn alert_error(alert: AlertDescription) -> DialError {
    use AlertDescription as Alert;
    match alert {
        Alert::CertificateRequired | Alert::NoCertificate => DialError::ClientCertificateWanted,
        Alert::BadCertificate
        | Alert::UnsupportedCertificate
        | Alert::CertificateRevoked
        | Alert::CertificateExpired
        | Alert::CertificateUnknown
        | Alert::UnknownCA
        | Alert::AccessDenied => DialError::ClientCertificateRefused(alert),
        // With TLS 1.2, OpenSSL also sends this alert if a client certificate is missing.
        Alert::HandshakeFailure => DialError::HandshakeRefused,
        Alert::ProtocolVersion | Alert::InsufficientSecurity => {
            DialError::TlsIncompatible(format!("{alert:?}"))
        }
        Alert::NoApplicationProtocol => DialError::Alpn,
        Alert::UnrecognisedName => DialError::NameUnknown,
        alert => DialError::Tls(Error::AlertReceived(alert)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(host: &str, configured: Option<&str>) -> String {
        let tls = Tls {
            server_name: configured.map(str::to_owned),
            ..Tls::default()
        };
        match server_name(host, &tls) {
            Ok(name) => name.to_str().into_owned(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn the_server_name_has_no_brackets_no_scope_and_no_trailing_dot() {
        assert_eq!(name("::1", None), "::1");
        assert_eq!(name("fe80::1%eth0", None), "fe80::1");
        assert_eq!(name("10.0.0.7", None), "10.0.0.7");
        assert_eq!(name("mqtt.example.com.", None), "mqtt.example.com");
        assert_eq!(name("10.0.0.7", Some("plant.example.")), "plant.example");
        assert_eq!(name("plant.example", Some("[fe80::1%2]")), "fe80::1");
    }

    #[test]
    fn an_invalid_server_name_is_in_the_error() {
        assert_eq!(
            name("h", Some("not a name")),
            "\"not a name\" is not a valid server name"
        );
    }
}
