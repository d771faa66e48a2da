//! Stands in for the settings in a program without PostgreSQL.

use std::fmt;

use bridge_net::credentials::CredentialStore;

/// The settings of a database. This program cannot connect to one, so the type has no value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PostgresSettings {}

impl PostgresSettings {
    /// The credentials in use.
    pub const fn credentials(&self) -> &CredentialStore {
        match *self {}
    }
}

impl fmt::Display for PostgresSettings {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {}
    }
}
