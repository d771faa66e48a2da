//! Why the file of a token or of a certificate cannot be used.

use bridge_net::keys::KeyError;

use crate::auth::InvalidToken;

/// Why a file cannot be used.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum FileError {
    /// A file is unreadable, or the files do not contain a certificate with its key.
    #[error(transparent)]
    Keys(#[from] KeyError),
    /// The file contains no valid token.
    #[error("the token file cannot be used: {0}")]
    Token(InvalidToken),
}
