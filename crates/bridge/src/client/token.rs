//! The admin token that a client sends.

use std::fmt;
use std::path::PathBuf;

use bridge_net::keys::Secret;

/// The environment variable with the token.
pub(super) const TOKEN: &str = "BRIDGE_ADMIN_TOKEN";

/// The admin token, and where it comes from.
#[derive(Debug)]
pub(super) struct AdminToken {
    pub(super) text: Secret,
    pub(super) source: TokenSource,
}

/// Where a token comes from. Messages show this, and never the token itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TokenSource {
    /// `--token-file`, or `token_file` of a configuration.
    File(PathBuf),
    /// `BRIDGE_ADMIN_TOKEN`.
    Environment,
    /// `token` of a configuration.
    Config(PathBuf),
}

impl fmt::Display for TokenSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "the token in {}", path.display()),
            Self::Environment => write!(f, "the token in {TOKEN}"),
            Self::Config(path) => write!(f, "`admin.token` of {}", path.display()),
        }
    }
}
