//! Why a listener cannot start.

use std::net::SocketAddr;

use bridge_net::keys::KeyError;

/// A shorter token could be guessed.
pub(crate) const MIN_TOKEN_LENGTH: usize = 16;
/// A longer token does not fit into a header.
pub(crate) const MAX_TOKEN_LENGTH: usize = 4096;

/// Why a token of an example is refused, and what to do.
pub(crate) const PUBLISHED: &str = "this token is from a published example, so it lets nobody in";
pub(crate) const OWN_TOKEN: &str = "create one with `(umask 077; openssl rand -hex 32 > admin.token)`, and name that file in `token_file`";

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
    /// A file is unreadable, or the files do not contain a certificate with its key.
    #[error(transparent)]
    Keys(#[from] KeyError),
    /// The file contains no valid token.
    #[error("the token file cannot be used: {0}")]
    Token(InvalidToken),
    /// The token is in the documentation of an earlier release.
    #[error("{PUBLISHED}; {OWN_TOKEN}")]
    PublishedToken,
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
