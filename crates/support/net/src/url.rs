//! The parts of a URL.
//!
//! The crate `url` reads the host. It does not read the whole URL, because it refuses the scope of
//! an IPv6 address and rewrites paths, and the path of a webhook has to be sent as it is written.

use std::fmt;
use std::time::Duration;

use tokio_rustls::rustls::pki_types::DnsName;
use url::Host;

use crate::Address;
use crate::dial::DialTarget;
use crate::keys::{Secret, Tls};

/// A URL, split but not checked yet.
pub struct UrlParts<'a> {
    /// The scheme, in lower case.
    pub scheme: String,
    /// The text between `://` and the path.
    authority: &'a str,
    /// The text after the port.
    pub rest: &'a str,
}

/// A URL with `http://` or `https://`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpUrl {
    /// The host and the port.
    pub address: Address,
    /// For `https://`, the default settings of TLS.
    pub tls: Option<Tls>,
    /// The path and the query, beginning with a slash. They may contain a token.
    pub path: Secret,
}

/// What is wrong with a URL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum UrlError {
    #[error("a URL must begin with a scheme")]
    NoScheme,
    #[error("the URL must begin with http:// or https://")]
    NotHttp,
    #[error("a URL must not contain a user name or a password")]
    UserInfo,
    #[error("the URL has no host")]
    NoHost,
    #[error("`{0}` is not a host name or an IP address")]
    Host(String),
    #[error("an IPv6 address must be in brackets")]
    Brackets,
    #[error("the URL needs a port")]
    NoPort,
    #[error("`{0}` is not a port")]
    Port(String),
    #[error("the text after the port is not the path of a request")]
    RequestPath,
}

impl<'a> UrlParts<'a> {
    /// Splits a URL.
    ///
    /// # Errors
    /// If the text has no scheme, or has a user name before the host.
    pub fn split(text: &'a str) -> Result<Self, UrlError> {
        let (scheme, rest) = text.split_once("://").ok_or(UrlError::NoScheme)?;
        let (authority, rest) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        if authority.contains('@') {
            return Err(UrlError::UserInfo);
        }
        Ok(Self {
            scheme: scheme.to_ascii_lowercase(),
            authority,
            rest,
        })
    }

    /// The host and the port.
    ///
    /// # Errors
    /// If one of them is invalid, or if neither the URL nor the caller has a port.
    pub fn address(&self, default_port: Option<u16>) -> Result<Address, UrlError> {
        let (host, port) = if let Some(inner) = self.authority.strip_prefix('[') {
            let (inner, after) = inner.split_once(']').ok_or(UrlError::Brackets)?;
            let port = after.strip_prefix(':');
            if port.is_none() && !after.is_empty() {
                return Err(UrlError::Port(after.to_owned()));
            }
            (
                ipv6(inner).ok_or_else(|| UrlError::Host(inner.to_owned()))?,
                port,
            )
        } else {
            match self.authority.rsplit_once(':') {
                Some((host, _)) if host.contains(':') => return Err(UrlError::Brackets),
                Some((host, port)) => (name(host)?, Some(port)),
                None => (name(self.authority)?, None),
            }
        };
        let port = match port {
            None => default_port.ok_or(UrlError::NoPort)?,
            Some(text) => {
                let port = text
                    .parse()
                    .ok()
                    .filter(|port| *port > 0 && !text.starts_with('+'));
                port.ok_or_else(|| UrlError::Port(text.to_owned()))?
            }
        };
        Ok(Address { host, port })
    }

    /// The text after the port, as the path of an HTTP request (RFC 9112 §3.2.1).
    ///
    /// # Errors
    /// If it has a fragment, or a character that is not visible ASCII.
    pub fn request_path(&self) -> Result<String, UrlError> {
        if self
            .rest
            .bytes()
            .any(|b| !b.is_ascii_graphic() || b == b'#')
        {
            return Err(UrlError::RequestPath);
        }
        Ok(format!(
            "/{}",
            self.rest.strip_prefix('/').unwrap_or(self.rest)
        ))
    }
}

impl HttpUrl {
    /// Parses a URL.
    ///
    /// # Errors
    /// If a part is invalid, or if the URL has another scheme or a user name.
    pub fn parse(text: &str) -> Result<Self, UrlError> {
        let parts = UrlParts::split(text)?;
        let (tls, port) = match parts.scheme.as_str() {
            "http" => (None, 80),
            "https" => (Some(Tls::default()), 443),
            _ => return Err(UrlError::NotHttp),
        };
        Ok(Self {
            address: parts.address(Some(port))?,
            tls,
            path: Secret::new(parts.request_path()?),
        })
    }

    /// The server of the URL, without a proxy.
    pub const fn target(&self, timeout: Duration) -> DialTarget<'_> {
        DialTarget {
            address: &self.address,
            tls: self.tls.as_ref(),
            proxy: None,
            timeout,
        }
    }
}

impl fmt::Display for HttpUrl {
    /// The URL without its path.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        write!(f, "{scheme}://{}", self.address)
    }
}

/// An IPv6 address, its scope behind `%25` (RFC 6874) or a bare `%`.
fn ipv6(inner: &str) -> Option<String> {
    let Some((address, scope)) = inner.split_once('%') else {
        return inner
            .parse::<std::net::Ipv6Addr>()
            .ok()
            .map(|address| address.to_string());
    };
    let scope = scope.strip_prefix("25").unwrap_or(scope);
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    let address = ipv6(address).filter(|_| !scope.is_empty() && scope.chars().all(plain))?;
    Some(format!("{address}%{scope}"))
}

/// A host name or an IPv4 address. An international name gets its ASCII form.
fn name(host: &str) -> Result<String, UrlError> {
    match Host::parse(host) {
        _ if host.is_empty() => Err(UrlError::NoHost),
        // Browsers also read `010.1` as an address, but it is more likely a mistake.
        Ok(Host::Ipv4(address)) if address.to_string() == host => Ok(host.to_owned()),
        Ok(Host::Domain(ascii)) if !host.contains('%') && DnsName::try_from(&*ascii).is_ok() => {
            Ok(if host.is_ascii() {
                host.to_owned()
            } else {
                ascii
            })
        }
        _ => Err(UrlError::Host(host.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_stays_as_it_is_written() {
        let url = HttpUrl::parse("HTTPS://Example.com/a/../b@c?d='e'").unwrap();
        assert_eq!(url.to_string(), "https://Example.com:443");
        assert_eq!(url.path.expose(), "/a/../b@c?d='e'");
    }

    #[test]
    fn an_international_name_gets_its_ascii_form() {
        let url = HttpUrl::parse("http://köln.example").unwrap();
        assert_eq!(url.address.host, "xn--kln-sna.example");
    }

    #[test]
    fn hosts_that_only_browsers_accept_are_refused() {
        for host in [
            "010.0.0.1",
            "127.1",
            "0x7f000001",
            "a,b",
            "a..b",
            "-a",
            "%61",
        ] {
            let url = HttpUrl::parse(&format!("http://{host}"));
            assert_eq!(url, Err(UrlError::Host(host.to_owned())));
        }
    }
}
