//! The fields of a database in the configuration file.

use bridge_config::Cursor;
use bridge_config::types::SecretFile;
use bridge_net::keys::Secret;
use bridge_net::settings::{AuthoritySettings, CertificateSettings, OAuth2Settings};
#[cfg(feature = "client")]
use bridge_net::{keys::Password, settings::PlaintextCredentials};
use schemars::JsonSchema;
use serde::Deserialize;

#[cfg(feature = "client")]
use crate::InvalidPostgresUrl;
use crate::PostgresSettings;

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
    /// A file that contains the password for the database; the bridge notices a change within seconds.
    password_file: Option<SecretFile>,
    /// In place of a password: the bridge gets tokens from a server, and sends them as the password.
    oauth2: Option<OAuth2Settings>,
    #[serde(flatten)]
    authorities: AuthoritySettings,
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
        let trusted = self.authorities.check(section);
        OAuth2Settings::check(self.oauth2.as_ref(), section);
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
        let password = Password::from_settings(self.password.as_ref(), self.password_file.as_ref());
        let token = self.oauth2.as_ref().and_then(OAuth2Settings::secret);
        let mut settings = field.accept(parsed, "")?;
        settings.password = token.or(password.map(Into::into));
        (settings.tls.trust, settings.tls.revocations) = (trusted.trust, trusted.revocations);
        settings.tls.client = certificate;
        if !settings.is_encrypted() && section.is_valid() {
            for name in ["ca_file", "crl_file", "certificate_file"] {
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
