//! The sections `admin` and `monitor` of the configuration file.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use bridge_config::types::{Pairs, SecretFile};
use bridge_config::{ConfigErrors, Cursor, file, read_section};
use bridge_net::keys::Secret;
use bridge_net::settings::{CertificateSettings, listen_address};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::admin::AdminOptions;
use crate::auth::{AccessRole, NamedToken, Token, TokenOrigin};
use crate::error::{MAX_TOKEN_LENGTH, OWN_TOKEN, PUBLISHED};
use crate::listener::TlsFiles;

/// The name of the token in `token` or `token_file`.
const ADMIN: &str = "admin";
/// The admin API. Anyone with the role `admin` can read every message and change where messages go.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct AdminSection {
    /// Address and port; the default can be reached only from this machine.
    #[schemars(extend("default" = "127.0.0.1:8080"))]
    listen: String,
    /// A token with the name and the role `admin`, at least 16 characters; this, `token_file` or
    /// `tokens` is required.
    token: Option<Secret>,
    /// A file that contains the token; the bridge reads it again when it changes.
    token_file: Option<SecretFile>,
    /// A token for each person or program, by the name that the log and the trail show.
    tokens: Option<Pairs<TokenSection>>,
    /// The certificate and the key for encryption; the bridge reads the files again when they
    /// change; without this section, the API is not encrypted.
    tls: Option<CertificateSettings>,
    /// `true` accepts that tokens and messages cross a network unencrypted; without it, an address other
    /// than loopback needs `tls`.
    allow_plaintext_credentials: bool,
}

/// The token of one person or program.
#[derive(Debug, Deserialize, JsonSchema)]
struct TokenSection {
    /// What the token allows.
    role: AccessRole,
    /// The token, at least 16 characters; either this or `token_file` is required.
    token: Option<Secret>,
    /// A file that contains the token; the bridge reads it again when it changes.
    token_file: Option<SecretFile>,
}

/// The listener for probes and metrics. It needs no login and shows no secrets.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct MonitorSection {
    /// Address and port, for example 127.0.0.1:9090.
    listen: String,
}

/// How a program on this machine reaches the admin API.
#[derive(Debug)]
pub struct AdminAccess {
    /// The address of the listener.
    pub listen: SocketAddr,
    /// Whether the listener uses TLS.
    pub encrypted: bool,
    /// The token with the name `admin`. A command never takes the token of a person by itself.
    pub token: Option<AdminSecret>,
}

/// The token of the admin API, or where it is.
#[derive(Debug)]
pub enum AdminSecret {
    /// The token itself, from the configuration file.
    Text(Secret),
    /// The file that contains the token.
    File(PathBuf),
}

impl AdminSecret {
    /// Whether this is the token of a published example, which lets nobody in. An unreadable file has none.
    pub fn is_published(&self) -> bool {
        let is_published = |text: &str| Token::parse(text).is_ok_and(|token| token.is_published());
        match self {
            Self::Text(text) => is_published(text.expose()),
            Self::File(path) => file::read(path, MAX_TOKEN_LENGTH as u64)
                .is_ok_and(|bytes| file::secret_in(&bytes).is_ok_and(is_published)),
        }
    }
}

impl AdminSection {
    /// Checks the section.
    pub fn check(self, section: &Cursor<'_>) -> Option<AdminOptions> {
        let mut listen = listen_address(&section.at("listen"), &self.listen);
        if let Some(listen) = &mut listen
            && !listen.ip().to_canonical().is_loopback()
            && !section.has("tls")
            && !self.allow_plaintext_credentials
        {
            section.at("listen").must_choose(
                format_args!("the admin token would cross the network unencrypted to reach {listen}"),
                "add `tls`, or listen on 127.0.0.1; if a proxy adds TLS and the network behind it is safe, write `allow_plaintext_credentials: true` in `admin`",
            );
            listen.set_ip(std::net::Ipv4Addr::LOCALHOST.into());
        }
        let named = self.tokens.unwrap_or_default().0;
        if section.at("tokens").keys().next().is_none() {
            require_token(section);
        }
        let admin = token(section, self.token, self.token_file).map(|(origin, token)| {
            let (name, role) = (ADMIN.to_owned(), AccessRole::Admin);
            (NamedToken { name, role, origin }, token)
        });
        let mut tokens = Vec::from_iter(admin);
        for (name, settings) in named {
            let checked = settings.check(name, &section.at("tokens"), &tokens);
            tokens.extend(checked);
        }
        let tls = self.tls.and_then(|files| {
            let section = section.at("tls");
            if !section.has("key_file") {
                section.missing::<CertificateSettings, ()>("certificate_file");
            }
            files.check(&section)
        });
        Some(AdminOptions {
            listen: listen?,
            tokens: tokens.into_iter().map(|(named, _)| named).collect(),
            tls: tls.map(|files| TlsFiles {
                certificate: files.certificate,
                key: files.key,
            }),
        })
    }
}

impl TokenSection {
    /// Checks the token with this name in `tokens`. `others` are the tokens before it.
    fn check(
        self,
        name: String,
        tokens: &Cursor<'_>,
        others: &[(NamedToken, Token)],
    ) -> Option<(NamedToken, Token)> {
        let (key, section) = (tokens.key(&name), tokens.at(&name));
        require_token(&section);
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-@".contains(c);
        if !(1..=64).contains(&name.len()) || !name.chars().all(is_allowed) {
            let remedy = "use up to 64 ASCII letters, digits, `.`, `_`, `-` and `@`";
            return key.reject("this is not a valid name for a token", remedy);
        }
        if others.iter().any(|(other, _)| other.name == name) {
            let why = "`token` or `token_file` already has this name";
            return key.reject(why, "use the name of a person or a program");
        }
        let (origin, token) = token(&section, self.token, self.token_file)?;
        if let Some((other, _)) = others.iter().find(|(_, other)| *other == token) {
            return key.reject(
                format_args!(
                    "`{}` has the same token, so the bridge cannot tell who acts",
                    other.name
                ),
                "create another one with `openssl rand -hex 32`",
            );
        }
        let role = self.role;
        Some((NamedToken { name, role, origin }, token))
    }
}

impl AdminAccess {
    /// How to reach the admin API of the configuration file at `path`, even if other parts of the
    /// file are wrong; `None` if the API is off. The file of the token is not read.
    ///
    /// # Errors
    /// The file cannot be read, or has no usable address and token.
    pub fn read(path: &Path) -> Result<Option<Self>, ConfigErrors> {
        read_section(path, "admin", |section| {
            let settings: AdminSection = section.parse()?;
            let file = settings
                .token_file
                .map(|file| AdminSecret::File(file.path().to_owned()));
            let token = file.or(settings.token.map(AdminSecret::Text));
            if !section.has("tokens") {
                require_token(section);
            }
            Some(Self {
                listen: listen_address(&section.at("listen"), &settings.listen)?,
                encrypted: section.has("tls"),
                token,
            })
        })
    }
}

impl MonitorSection {
    /// Checks the section, and returns the address of the listener.
    pub fn check(&self, section: &Cursor<'_>) -> Option<SocketAddr> {
        listen_address(&section.at("listen"), &self.listen)
    }

    /// Where the monitor of the configuration file at `path` listens; `None` if it is off. Other
    /// parts of the file may be wrong: the running bridge still uses the configuration that it has
    /// read before.
    ///
    /// # Errors
    /// The file cannot be read, or has no usable address.
    pub fn read_address(path: &Path) -> Result<Option<SocketAddr>, ConfigErrors> {
        read_section(path, "monitor", |section| {
            section.parse::<Self>()?.check(section)
        })
    }
}

/// Reports that the section has no token, unless it has a wrong one.
fn require_token(section: &Cursor<'_>) {
    if !section.has("token") && !section.has("token_file") {
        let remedy = "add `token_file`, a file with at least 16 characters";
        section.error("the admin API needs a token", remedy);
    }
}

/// Checks the fields `token` and `token_file` of `section`.
fn token(
    section: &Cursor<'_>,
    text: Option<Secret>,
    file: Option<SecretFile>,
) -> Option<(TokenOrigin, Token)> {
    let (field, (origin, token)) = if let Some(file) = file {
        let field = section.at("token_file");
        let read = token_file(&field, &file)?;
        (field, read)
    } else {
        let field = section.at("token");
        let remedy = "create one with `openssl rand -hex 32`";
        let token = field.accept(Token::parse(text?.expose()), remedy)?;
        (field, (TokenOrigin::Text(token.clone()), token))
    };
    if token.is_published() {
        // The log has no remedies, so the message says what to do.
        field.warn(format_args!("{PUBLISHED}; {OWN_TOKEN}"), "");
    }
    Some((origin, token))
}

/// Checks the file. The bridge reads it again when it changes.
fn token_file(field: &Cursor<'_>, file: &SecretFile) -> Option<(TokenOrigin, Token)> {
    match Token::parse(&field.accept_file(file.read())?) {
        Ok(token) => Some((TokenOrigin::File(file.path().to_owned()), token)),
        Err(why) => field.reject_file(format_args!("cannot be used: {why}")),
    }
}
