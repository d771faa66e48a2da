//! The fields of a database in the configuration file.

use bridge_config::Cursor;
use bridge_config::types::{FilePath, SecretFile};
use bridge_net::keys::Secret;
use bridge_net::settings::CertificateSettings;
#[cfg(feature = "client")]
use bridge_net::settings::{PlaintextCredentials, check_authorities};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::PostgresSettings;
#[cfg(feature = "client")]
use crate::{DatabasePassword, InvalidPostgresUrl};

/// How the bridge connects to a PostgreSQL database.
#[derive(Debug, Deserialize, JsonSchema)]
#[cfg_attr(
    not(feature = "client"),
    allow(dead_code, reason = "the fields are in the schema of each build")
)]
pub struct DatabaseSection {
    /// The PostgreSQL database: `postgres://user@host:5432/database`; connections to other hosts are
    /// encrypted, unless the URL has sslmode=disable.
    #[schemars(length(min = 1))]
    url: Option<String>,
    /// The password for the database; write `${NAME}` to take it from the environment. A new value of that variable
    /// needs a restart, so use `password_file` for a password that you will renew.
    #[schemars(length(min = 1))]
    password: Option<Secret>,
    /// A file that contains the password for the database; the bridge reads it for each connection.
    password_file: Option<SecretFile>,
    /// A PEM file with the authorities that may have issued the certificate of the database; the
    /// default is those that the operating system trusts.
    ca_file: Option<FilePath>,
    #[serde(flatten)]
    certificate: CertificateSettings,
    /// `true` allows the bridge to send the password unencrypted over a network.
    allow_plaintext_credentials: bool,
}

impl DatabaseSection {
    /// Refuses the section, and names the missing feature.
    #[cfg(not(feature = "client"))]
    pub fn check(self, section: &Cursor<'_>) -> Option<PostgresSettings> {
        let remedy = bridge_config::feature_remedy("postgres");
        section.reject("this program was built without PostgreSQL", &remedy)
    }

    /// Checks the fields, which are in `section`.
    #[cfg(feature = "client")]
    pub fn check(self, section: &Cursor<'_>) -> Option<PostgresSettings> {
        let ca_file = self
            .ca_file
            .filter(|file| check_authorities(&section.at("ca_file"), file).is_some());
        let certificate = self.certificate.check(section);
        let url = self.url.or_else(|| section.missing::<Self, _>("url"))?;
        let field = section.at("url");
        let parsed = PostgresSettings::parse(&url).map_err(|error| match error {
            // The value of a variable is not shown.
            InvalidPostgresUrl::Part(_) | InvalidPostgresUrl::Unverified(_)
                if field.has_variable() =>
            {
                InvalidPostgresUrl::NoUrl
            }
            other => other,
        });
        let password = match (self.password_file, self.password) {
            (Some(file), _) => DatabasePassword::File(file.path().to_owned()),
            (None, Some(text)) => DatabasePassword::Text(text.expose().to_owned()),
            (None, None) => DatabasePassword::None,
        };
        let mut settings = field.accept(parsed, "")?.with_password(password);
        if let Some(file) = ca_file {
            settings = settings.with_ca_file(file.0);
        }
        if let Some(certificate) = certificate {
            settings = settings.with_client_certificate(certificate);
        }
        if !settings.is_encrypted() && section.is_valid() {
            for name in ["ca_file", "certificate_file"] {
                section.no_effect(name, "the connection to the database is not encrypted");
            }
        }
        if settings.sends_password_in_plain() {
            let credentials = PlaintextCredentials {
                at: field,
                to: settings.to_string(),
                remedy: "remove `sslmode=disable`",
            };
            credentials.report(section, self.allow_plaintext_credentials);
        }
        Some(settings)
    }
}
