//! The settings of a login: a password, a token, or a client of a token server.

use bridge_config::Cursor;
use bridge_config::types::SecretFile;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{PlaintextCredentials, TlsSettings, reject_url};
use crate::credentials::{ClientAuthentication, OAuth2Client, SecretSource};
use crate::keys::{Password, Secret};
use crate::url::HttpUrl;

/// The fields of which a session may have only one. A field `x` and its field `x_file` are checked elsewhere.
const SECRETS: [&[&str]; 5] = [
    &["password", "password_file"],
    &["token", "token_file"],
    &["credentials_file"],
    &["shared_access_key", "shared_access_key_file"],
    &["oauth2"],
];

/// A user name and a password.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct PasswordSettings {
    /// The user name.
    #[schemars(length(min = 1))]
    pub username: Option<String>,
    /// The password; write `${NAME}` to take it from the environment. A new value of that variable needs a restart, so
    /// use `password_file` for a password that you will renew.
    #[schemars(length(min = 1))]
    password: Option<Secret>,
    /// A file that contains the password; the bridge notices a change within seconds, and ignores a newline at its end.
    password_file: Option<SecretFile>,
}

/// The login of a session.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct LoginSettings {
    #[serde(flatten)]
    user: PasswordSettings,
    /// In place of a password or a token: the bridge gets tokens from a server, and renews them.
    oauth2: Option<OAuth2Settings>,
}

/// A token that needs no user name.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct TokenSettings {
    /// A token for the login, preferably from the environment: `${NAME}`.
    #[schemars(length(min = 1))]
    token: Option<Secret>,
    /// A file that contains the token; the bridge notices a change within seconds.
    token_file: Option<SecretFile>,
}

/// The client credentials grant of OAuth 2 (RFC 6749 §4.4).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct OAuth2Settings {
    /// The URL that issues tokens.
    #[schemars(length(min = 1))]
    token_url: String,
    /// The name under which the token server knows the bridge.
    #[schemars(length(min = 1))]
    client_id: String,
    /// The secret of the client, preferably from the environment: `${NAME}`.
    #[schemars(length(min = 1))]
    client_secret: Option<Secret>,
    /// A file that contains the secret of the client; the bridge notices a change within seconds.
    client_secret_file: Option<SecretFile>,
    /// How `client_id` and the secret are sent.
    #[schemars(extend("default" = "basic"))]
    client_authentication: ClientAuthentication,
    /// The scopes, separated by spaces.
    #[schemars(length(min = 1))]
    scope: Option<String>,
    /// The audience, which some servers require.
    #[schemars(length(min = 1))]
    audience: Option<String>,
    /// The encryption of the connection to the token server; the section `tls` of the session does not apply to it.
    tls: Option<TlsSettings>,
}

impl Password {
    /// The password of a field `x`, or of its field `x_file`.
    pub fn from_settings(text: Option<&Secret>, file: Option<&SecretFile>) -> Option<Self> {
        let file = file.map(|file| Self::File(file.path().to_owned()));
        file.or_else(|| text.cloned().map(Self::Text))
    }
}

impl PasswordSettings {
    /// The password, or its file.
    pub fn password(&self) -> Option<Password> {
        Password::from_settings(self.password.as_ref(), self.password_file.as_ref())
    }

    /// Checks a login whose password needs a user name, and whose texts have at most 65,535 bytes.
    pub fn check(&self, section: &Cursor<'_>) {
        let password = self.password.as_ref().map(Secret::expose);
        for (name, text) in [
            ("username", self.username.as_deref()),
            ("password", password),
        ] {
            if text.is_some_and(|text| text.len() > 65_535) {
                section
                    .at(name)
                    .error("this text has more than 65535 bytes", "");
            }
        }
        let mut keys = ["password", "password_file"]
            .into_iter()
            .map(|it| section.key(it));
        if let Some(key) = keys
            .find(Cursor::exists)
            .filter(|_| !section.has("username"))
        {
            key.error("there is a password, but no `username`", "add `username`");
        }
    }
}

impl LoginSettings {
    /// The user name.
    pub fn username(&self) -> Option<&str> {
        self.user.username.as_deref()
    }

    /// The fields `username` and `password`.
    pub const fn user(&self) -> &PasswordSettings {
        &self.user
    }

    /// Where the password comes from, or the token in its place.
    pub fn secret(&self) -> Option<SecretSource> {
        let oauth2 = self.oauth2.as_ref().and_then(OAuth2Settings::secret);
        oauth2.or_else(|| self.user.password().map(Into::into))
    }

    /// The key of the first field of `section` that has a secret, or else of `username`.
    pub fn first_key<'a>(section: &Cursor<'a>) -> Option<Cursor<'a>> {
        let names = SECRETS.into_iter().flatten().chain(&["username"]);
        names.map(|name| section.key(name)).find(Cursor::exists)
    }

    /// Checks that `section` has at most one secret, and checks `oauth2`.
    pub fn check_secret(&self, section: &Cursor<'_>) {
        OAuth2Settings::check(self.oauth2.as_ref(), section);
    }

    /// Like [`Self::check_secret`], for a protocol in which a password needs a user name.
    pub fn check(&self, section: &Cursor<'_>) {
        self.user.check(section);
        self.check_secret(section);
    }
}

impl TokenSettings {
    /// The token, or its file.
    pub fn token(&self) -> Option<Password> {
        Password::from_settings(self.token.as_ref(), self.token_file.as_ref())
    }

    /// The secret of a session that has these fields beside `login`.
    pub fn secret(&self, login: &LoginSettings) -> Option<SecretSource> {
        login.secret().or_else(|| self.token().map(Into::into))
    }
}

impl OAuth2Settings {
    /// The source of the tokens; `None` if [`Self::check`] reports an error.
    pub fn secret(&self) -> Option<SecretSource> {
        let mut url = HttpUrl::parse(&self.token_url).ok()?;
        if let Some((tls, settings)) = url.tls.as_mut().zip(self.tls.as_ref()) {
            *tls = settings.to_tls();
        }
        Some(SecretSource::OAuth2(Box::new(OAuth2Client {
            url,
            id: self.client_id.clone(),
            secret: self.client_secret()?,
            authentication: self.client_authentication,
            scope: self.scope.clone(),
            audience: self.audience.clone(),
        })))
    }

    /// Checks that `session` has at most one secret, and checks its section `oauth2`.
    pub fn check(settings: Option<&Self>, session: &Cursor<'_>) {
        let written = |names: &[&'static str]| names.iter().copied().find(|name| session.has(name));
        if let [first, second, ..] = *SECRETS.into_iter().filter_map(written).collect::<Vec<_>>() {
            let message = format!("`{first}` and `{second}` are two ways to log in");
            session.key(second).error(message, "keep one");
        }
        let (Some(settings), section) = (settings, session.at("oauth2")) else {
            return;
        };
        if settings.client_secret().is_none() {
            let remedy = "add `client_secret_file` or `client_secret`";
            session
                .key("oauth2")
                .error("the client has no secret", remedy);
        }
        if let Some(tls) = &settings.tls {
            tls.check(&section.at("tls"));
        }
        let field = section.at("token_url");
        match HttpUrl::parse(&settings.token_url) {
            Ok(url) if url.tls.is_some() => {}
            Ok(url) => {
                section.no_effect("tls", "`token_url` is not encrypted");
                if !url.address.is_loopback() || session.has("proxy") {
                    let credentials = PlaintextCredentials {
                        at: field,
                        to: "the token server".to_owned(),
                        remedy: "use https:// in `token_url`",
                    };
                    let is_allowed = session.at("allow_plaintext_credentials").peek();
                    credentials.report(session, is_allowed.eq_ignore_ascii_case("true"));
                }
            }
            Err(error) => {
                reject_url::<()>(
                    &field,
                    error,
                    "write it like https://login.example.com/token",
                );
            }
        }
    }

    fn client_secret(&self) -> Option<Password> {
        Password::from_settings(
            self.client_secret.as_ref(),
            self.client_secret_file.as_ref(),
        )
    }
}
