//! The sections `admin` and `monitor` of the configuration file.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use bridge_config::types::SecretFile;
use bridge_config::{ConfigErrors, Cursor, read_section};
use bridge_net::keys::Secret;
use bridge_net::settings::{CertificateSettings, listen_address};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::admin::AdminOptions;
use crate::auth::{Token, TokenOrigin};
use crate::listener::TlsFiles;

/// The admin API. Anyone who has its token can read every message and change where messages go.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct AdminSection {
    /// Address and port; the default can be reached only from this machine.
    #[schemars(extend("default" = "127.0.0.1:8080"))]
    listen: String,
    /// The password of the API, at least 16 characters; either this or `token_file` is required.
    token: Option<Secret>,
    /// A file that contains the token; the bridge reads it again when it changes.
    token_file: Option<SecretFile>,
    /// A file that contains a second token, which can only read.
    read_only_token_file: Option<SecretFile>,
    /// The certificate and the key for encryption; the bridge reads the files again when they
    /// change; without this section, the API is not encrypted.
    tls: Option<CertificateSettings>,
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
    /// The admin token.
    pub token: AdminSecret,
}

/// The token of the admin API, or where it is.
#[derive(Debug)]
pub enum AdminSecret {
    /// The token itself, from the configuration file.
    Text(Secret),
    /// The file that contains the token.
    File(PathBuf),
}

impl AdminSection {
    /// Checks the section.
    pub fn check(self, section: &Cursor<'_>) -> Option<AdminOptions> {
        let listen = listen_address(&section.at("listen"), &self.listen);
        if let Some(listen) = listen.filter(|listen| !listen.ip().to_canonical().is_loopback())
            && !section.has("tls")
        {
            section.at("listen").warn(
                format_args!("the admin token crosses the network unencrypted to reach {listen}"),
                "add `tls`, or listen on 127.0.0.1 behind a proxy that encrypts",
            );
        }
        let token = match (self.token_file, self.token) {
            (Some(file), _) => token_file(&section.at("token_file"), &file),
            (None, Some(text)) => {
                let remedy = "create one with `openssl rand -hex 32`";
                let token = section
                    .at("token")
                    .accept(Token::parse(text.expose()), remedy);
                token.map(TokenOrigin::Text)
            }
            (None, None) => no_token(section),
        };
        let read_only = self.read_only_token_file;
        let tls = self.tls.and_then(|files| {
            let section = section.at("tls");
            if !section.has("key_file") {
                section.missing::<CertificateSettings, ()>("certificate_file");
            }
            files.check(&section)
        });
        Some(AdminOptions {
            read_only_token: read_only
                .and_then(|file| token_file(&section.at("read_only_token_file"), &file)),
            listen: listen?,
            token: token?,
            tls: tls.map(|files| TlsFiles {
                certificate: files.certificate,
                key: files.key,
            }),
        })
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
            Some(Self {
                listen: listen_address(&section.at("listen"), &settings.listen)?,
                encrypted: section.has("tls"),
                token: token.or_else(|| no_token(section))?,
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
fn no_token<T>(section: &Cursor<'_>) -> Option<T> {
    if !section.has("token") && !section.has("token_file") {
        let remedy = "add `token_file`, a file with at least 16 characters";
        section.error("the admin API needs a token", remedy);
    }
    None
}

/// Checks the file. The bridge reads it again when it changes.
fn token_file(field: &Cursor<'_>, file: &SecretFile) -> Option<TokenOrigin> {
    match Token::parse(&field.accept_file(file.read())?) {
        Ok(_) => Some(TokenOrigin::File(file.path().to_owned())),
        Err(why) => field.reject_file(format_args!("cannot be used: {why}")),
    }
}
