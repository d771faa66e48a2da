//! The errors of a database, in words for operators.

use std::error::Error as _;
use std::time::Duration;

use bridge_core::secrets::quote;
use bridge_net::credentials::LoginError;
use bridge_net::dial::DialError;
use bridge_net::keys::KeyError;
use tokio_postgres::error::SqlState;

/// Why there is no connection.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConnectError {
    /// The database may work again without help.
    #[error("{why}")]
    Unreachable {
        /// What went wrong.
        why: String,
    },
    /// A person has to correct something.
    #[error("{why}; {remedy}")]
    Unusable {
        /// What is wrong.
        why: String,
        /// What the person has to do.
        remedy: String,
    },
    /// The database did not answer in time.
    #[error("no answer within {after:?}")]
    TimedOut {
        /// How long this took.
        after: Duration,
    },
}

impl ConnectError {
    /// Translates an error of the database.
    pub fn of(error: &tokio_postgres::Error) -> Self {
        if let Some(tls) = tls_error(error) {
            let why = tls.with_remedy();
            return Self::Unreachable { why };
        }
        let why = cause(error);
        let remedy = match error.code() {
            _ if why.contains("channel binding") => {
                "if a proxy between the bridge and the database has a certificate of its own, add \
                 channel_binding=disable to the URL"
            }
            Some(code)
                if *code == SqlState::INVALID_PASSWORD
                    || *code == SqlState::INVALID_AUTHORIZATION_SPECIFICATION =>
            {
                "correct the user and the password, or pg_hba.conf"
            }
            Some(code) if *code == SqlState::INVALID_CATALOG_NAME => {
                "create the database, or correct its name"
            }
            _ => return Self::Unreachable { why },
        };
        let remedy = remedy.to_owned();
        Self::Unusable { why, remedy }
    }
}

impl From<KeyError> for ConnectError {
    fn from(error: KeyError) -> Self {
        let why = error.to_string();
        let remedy = match error {
            KeyError::NoToken { .. } => return Self::Unreachable { why },
            KeyError::Unreadable { .. } | KeyError::Empty { .. } => {
                "write this file, and let the bridge's user read it"
            }
            _ => "correct the files of the database in the configuration",
        };
        let remedy = remedy.to_owned();
        Self::Unusable { why, remedy }
    }
}

impl LoginError for ConnectError {
    fn may_be_refusal(&self) -> bool {
        !matches!(self, Self::TimedOut { .. })
    }
}

impl From<tokio_postgres::Error> for ConnectError {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::of(&error)
    }
}

/// The innermost cause of an error. The outer errors of this library only name the kind of error.
pub fn cause(error: &dyn std::error::Error) -> String {
    let mut error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    let text = error.to_string();
    // The detail of an error may repeat a whole row.
    match text.split_once("\nDETAIL: ") {
        Some((message, detail)) => format!("{message}: {}", quote(detail)),
        None => text,
    }
}

pub(crate) fn tls_error(error: &tokio_postgres::Error) -> Option<DialError> {
    DialError::of_tls(error.source()?.downcast_ref()?)
}
