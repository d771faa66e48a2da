//! Why a listener cannot start.

use std::net::SocketAddr;
use std::path::PathBuf;

use tokio_rustls::rustls;

/// A shorter token could be guessed.
pub(crate) const MIN_TOKEN_LENGTH: usize = 16;
/// A longer token does not fit into a header.
pub(crate) const MAX_TOKEN_LENGTH: usize = 4096;
/// The largest file that is read.
pub(crate) const MAX_FILE_BYTES: u64 = 1 << 20;

/// Why a listener cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The address cannot be used.
    #[error("cannot listen on {address} ({field}): is the port in use?")]
    Listen {
        /// The field of the configuration that contains the address.
        field: &'static str,
        /// The address.
        address: SocketAddr,
        /// The error of the operating system.
        #[source]
        error: std::io::Error,
    },
    /// The file of a token or of a certificate cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
}

/// Why a file cannot be used.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum FileError {
    /// The operating system cannot read it.
    #[error("cannot read {}: {error}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        error: String,
    },
    /// The file is too large.
    #[error("{} contains more than {MAX_FILE_BYTES} bytes", path.display())]
    TooLarge {
        /// The file.
        path: PathBuf,
    },
    /// The file contains no valid token.
    #[error("the token file cannot be used: {0}")]
    Token(InvalidToken),
    /// The files do not contain a certificate with its key.
    #[error("the files of the certificate cannot be used: {0}")]
    Tls(TlsError),
}

/// Why a text is not a valid token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidToken {
    /// It is so short that it can be guessed.
    #[error("a token has at least {MIN_TOKEN_LENGTH} characters, but this one has {0}")]
    TooShort(usize),
    /// It does not fit into a header.
    #[error("a token has at most {MAX_TOKEN_LENGTH} characters")]
    TooLong,
    /// It contains a space, a control character, or a character outside of ASCII.
    #[error("a token may only contain visible ASCII characters, and no spaces")]
    Character,
}

/// Why a certificate and a key cannot be used for TLS.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum TlsError {
    /// The file of the certificate contains no certificate.
    #[error("there is no certificate in PEM format")]
    NoCertificate,
    /// The file of the key contains no key.
    #[error("there is no private key in PEM format (PKCS #8, SEC 1 or PKCS #1)")]
    NoKey,
    /// They do not belong together, or cannot be used.
    #[error("the certificate and the key cannot be used together: {0}")]
    Unusable(rustls::Error),
}
