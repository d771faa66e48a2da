//! The settings that many connections have: login, proxy and TLS.

mod login;
mod tls;

use std::net::SocketAddr;

use bridge_config::Cursor;
use schemars::JsonSchema;
use serde::Deserialize;

pub use self::login::{LoginSettings, OAuth2Settings, PasswordSettings, TokenSettings};
pub use self::tls::{AuthoritySettings, CertificateSettings, TlsSettings};
use crate::Address;
use crate::dial::HttpProxy;
use crate::keys::{Password, Secret};
use crate::url::{UrlError, UrlParts};

/// What to do about [`UrlError::UserInfo`].
pub(crate) const USER_INFO_REMEDY: &str = "put them into `username` and `password_file` (or `password: \
                                    '${NAME}'`); write an @ in a path as %40";

/// An HTTP proxy that supports `CONNECT`.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct ProxySettings {
    /// The URL of the proxy, for example `http://proxy.example.com:3128`.
    url: String,
    #[serde(flatten)]
    login: PasswordSettings,
}

/// What is wrong with the URL of a proxy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ProxyUrlError {
    #[error("the URL of a proxy must begin with http://")]
    Scheme,
    #[error("the URL of a proxy needs a port")]
    NoPort,
    #[error("the URL of a proxy must end after the port")]
    Path,
    #[error(transparent)]
    Url(#[from] UrlError),
}

/// Credentials that would cross a network unencrypted.
#[derive(Debug)]
pub struct PlaintextCredentials<'a> {
    /// The field at which the error is shown.
    pub at: Cursor<'a>,
    /// Their receiver, for people.
    pub to: String,
    /// How to encrypt them.
    pub remedy: &'static str,
}

impl ProxySettings {
    /// Checks the section `proxy`.
    pub fn check(self, section: &Cursor<'_>) -> Option<HttpProxy> {
        self.login.check(section);
        let password = self.login.password();
        let login = self.login.username.map(|name| (name, password));
        // Basic authentication puts a colon between user name and password (RFC 7617 §2).
        if login.as_ref().is_some_and(|(name, _)| name.contains(':')) {
            let key = section.key("username");
            key.error("a user name for a proxy must not contain a colon", "");
        }
        let (url, like) = (
            section.at("url"),
            "write it like http://proxy.example.com:3128",
        );
        let address = match Self::address(&self.url) {
            Ok(address) => address,
            Err(ProxyUrlError::Url(error)) => return reject_url(&url, error, like),
            Err(error) => return url.reject(error, like),
        };
        let empty = || Password::Text(Secret::new(String::new()));
        Some(HttpProxy {
            address,
            credentials: login.map(|(name, password)| (name, password.unwrap_or_else(empty))),
        })
    }

    /// Parses the URL of a proxy.
    ///
    /// # Errors
    /// The URL is not `http://host:port`.
    pub fn address(url: &str) -> Result<Address, ProxyUrlError> {
        match split_url(url) {
            Err(UrlError::UserInfo) => Err(UrlError::UserInfo.into()),
            Ok(parts) if parts.scheme == "http" => match (parts.rest, parts.address(None)) {
                ("" | "/", Err(UrlError::NoPort)) => Err(ProxyUrlError::NoPort),
                ("" | "/", address) => Ok(address?),
                _ => Err(ProxyUrlError::Path),
            },
            _ => Err(ProxyUrlError::Scheme),
        }
    }
}

impl<'a> PlaintextCredentials<'a> {
    /// The login at the proxy of `session`. Basic authentication is not encrypted, even if the
    /// connection through the proxy is.
    pub fn of_proxy(session: &Cursor<'a>, proxy: Option<&HttpProxy>) -> Option<Self> {
        let proxy =
            proxy.filter(|proxy| proxy.credentials.is_some() && !proxy.address.is_loopback())?;
        Some(Self {
            at: session.key("proxy"),
            to: format!("the proxy `{}`", proxy.address),
            remedy: "use a proxy on this machine",
        })
    }

    /// Reports an error, or a warning if `section` has `allow_plaintext_credentials: true`.
    pub fn report(self, section: &Cursor<'_>, is_allowed: bool) {
        let (Self { at, to, remedy }, flag) = (self, section.key("allow_plaintext_credentials"));
        if is_allowed {
            let message = format!("the credentials cross the network unencrypted, to {to}");
            flag.warn(message, &format!("if possible, {remedy}"));
        } else if flag.is_valid() {
            at.error(
                format_args!("the credentials would cross the network unencrypted, to {to}"),
                &format!("{remedy}, or allow it with `allow_plaintext_credentials: true`"),
            );
        }
    }
}

/// Splits a URL of the configuration.
///
/// # Errors
/// The URL has no scheme, or has an `@` anywhere: a password may contain a slash. This is the first
/// check, so that no later error can contain a part of a password.
pub fn split_url(text: &str) -> Result<UrlParts<'_>, UrlError> {
    let parts = UrlParts::split(text)?;
    if parts.rest.contains('@') {
        return Err(UrlError::UserInfo);
    }
    Ok(parts)
}

/// Reports an error of the URL in `field` without the value of a variable, and returns `None`.
/// `like` is the remedy that shows a good URL.
pub fn reject_url<T>(field: &Cursor<'_>, error: UrlError, like: &str) -> Option<T> {
    let shown = |part| {
        if field.has_variable() {
            field.shown()
        } else {
            part
        }
    };
    match error {
        UrlError::UserInfo => field.reject(error, USER_INFO_REMEDY),
        UrlError::Port(port) => field.reject(
            UrlError::Port(shown(port)),
            "a port is a number from 1 to 65535",
        ),
        UrlError::Host(host) => field.reject(UrlError::Host(shown(host)), like),
        _ => field.reject(error, like),
    }
}

/// Parses the address of a listener in `field`.
pub fn listen_address(field: &Cursor<'_>, text: &str) -> Option<SocketAddr> {
    let message = format!("`{}` is not an address to listen on", field.shown());
    let address = text.parse().map_err(|_| message);
    let remedy = "write address and port, as in 127.0.0.1:9090 or [::]:9090";
    field.accept(address, remedy).filter(|_| field.is_valid())
}

/// A text that is equal for all spellings of one server. Two sessions that have such a text in
/// common use the same server. A host with two ports often has two servers.
pub fn server_key(address: &Address, proxy: Option<&HttpProxy>) -> String {
    let bare = |address: &Address| address.host.trim_end_matches('.').to_ascii_lowercase();
    match proxy.map(|proxy| &proxy.address) {
        _ if !address.is_loopback() => format!("{}:{}", bare(address), address.port),
        // For a proxy on another machine, `localhost` is that machine, not this one.
        Some(proxy) if !proxy.is_loopback() => {
            format!(
                "localhost:{} of {}:{}",
                address.port,
                bare(proxy),
                proxy.port
            )
        }
        _ => format!("localhost:{}", address.port),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_has_a_port_and_nothing_behind_it() {
        use ProxyUrlError::{NoPort, Path, Scheme, Url};
        let found = ProxySettings::address("HTTP://[::1]:3128/").map(|address| address.to_string());
        assert_eq!(found, Ok("[::1]:3128".to_owned()));
        for (url, error) in [
            ("proxy:3128", Scheme),
            ("https://proxy:3128", Scheme),
            ("http://proxy", NoPort),
            ("http://u:p@proxy:3128", Url(UrlError::UserInfo)),
            ("http://proxy:3128/x", Path),
            ("http://:3128", Url(UrlError::NoHost)),
        ] {
            assert_eq!(ProxySettings::address(url), Err(error), "{url}");
        }
    }
}
