//! URLs of brokers, with one of five schemes, and URLs of proxies.
//!
//! ```text
//!   mqtt://host[:port]          1883   TCP
//!   mqtts://host[:port]         8883   TLS
//!   ws://host[:port][/path]     80     WebSocket
//!   wss://host[:port][/path]    443    WebSocket in TLS
//!   mqtt+unix:///path                  a Unix socket
//! ```

use std::path::{Path, PathBuf};

use bridge_net::url::UrlParts;
use bridge_transport::{Address, Place, Secret};
use bridge_transport_kit::{Url, UrlScheme};

use crate::problem::UrlProblem;

/// The longest path of a Unix socket that the operating system supports, without the final zero
/// byte.
const MAX_UNIX_PATH: usize = 107;

/// The parts of the URL of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Location {
    pub(super) place: Place,
    /// True for `mqtts` and `wss`.
    pub(super) encrypted: bool,
    /// For `ws` and `wss`: the path of the request.
    pub(super) websocket: Option<String>,
}

/// Parses the URL of a broker.
pub(super) fn parse(text: &str) -> Result<Location, UrlProblem> {
    if let Some((scheme, path)) = text.split_once("://")
        && scheme.eq_ignore_ascii_case("mqtt+unix")
        && path.starts_with('/')
    {
        return Ok(Location {
            place: Place::Unix(unix(path)?),
            encrypted: false,
            websocket: None,
        });
    }
    let parts = split(text)?;
    let (encrypted, websocket, port) = match parts.scheme.as_str() {
        "mqtt" => (false, false, 1883),
        "mqtts" => (true, false, 8883),
        "ws" => (false, true, 80),
        "wss" => (true, true, 443),
        "mqtt+unix" => return Err(UrlProblem::UnixPath),
        _ => return Err(UrlProblem::Scheme(parts.scheme)),
    };
    let websocket = match (websocket, parts.rest) {
        (true, _) => Some(parts.request_path()?),
        (false, "" | "/") => None,
        (false, _) => return Err(UrlProblem::Path),
    };
    Ok(Location {
        place: Place::Tcp(parts.address(Some(port))?),
        encrypted,
        websocket,
    })
}

/// Parses a URL of a transport other than MQTT. Its scheme is already known.
pub(super) fn other(text: &str, scheme: &'static UrlScheme) -> Result<Url, UrlProblem> {
    let parts = split(text)?;
    Ok(Url {
        scheme,
        address: parts.address(Some(scheme.port))?,
        path: Secret::new(parts.request_path()?),
    })
}

/// Parses the URL of an HTTP proxy.
pub(super) fn proxy(text: &str) -> Result<Address, UrlProblem> {
    match split(text) {
        Err(UrlProblem::UserInfo) => Err(UrlProblem::UserInfo),
        Ok(parts) if parts.scheme == "http" => match parts.rest {
            "" | "/" => Ok(parts.address(None)?),
            _ => Err(UrlProblem::ProxyPath),
        },
        _ => Err(UrlProblem::ProxyScheme),
    }
}

/// Refuses an `@` anywhere in the URL, because a password may contain a slash. This is the first
/// check, so that no later error can contain a part of a password.
fn split(text: &str) -> Result<UrlParts<'_>, UrlProblem> {
    let parts = UrlParts::split(text)?;
    if parts.rest.contains('@') {
        return Err(UrlProblem::UserInfo);
    }
    Ok(parts)
}

/// The path of a socket. Nothing in it is decoded.
fn unix(path: &str) -> Result<PathBuf, UrlProblem> {
    if path.len() > MAX_UNIX_PATH {
        return Err(UrlProblem::UnixPathTooLong);
    }
    if path.ends_with('/') || path.contains('\0') {
        return Err(UrlProblem::UnixPath);
    }
    // Removes repeated slashes, so that one socket always has the same path.
    Ok(Path::new(path).components().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tcp(host: &str, port: u16) -> Place {
        Place::Tcp(Address {
            host: host.to_owned(),
            port,
        })
    }

    #[test]
    fn case_23_addresses_of_every_form_work() {
        for (url, host, port) in [
            ("mqtt://localhost", "localhost", 1883),
            ("mqtt://localhost:1884", "localhost", 1884),
            ("MQTT://localhost/", "localhost", 1883),
            ("mqtt://[::1]:1883", "::1", 1883),
            ("mqtt://[::1]", "::1", 1883),
            ("mqtts://[fe80::1%25eth0]:8883", "fe80::1%eth0", 8883),
            ("mqtts://[fe80::1%25eth0]", "fe80::1%eth0", 8883),
            ("mqtt://[fe80::1%eth0]", "fe80::1%eth0", 1883),
            ("ws://[::1]/mqtt", "::1", 80),
            (
                "mqtt://broker.example.com.:1883",
                "broker.example.com.",
                1883,
            ),
            ("wss://broker.example.com./mqtt", "broker.example.com.", 443),
            ("mqtt://10.0.0.7", "10.0.0.7", 1883),
            ("mqtt://my_broker", "my_broker", 1883),
        ] {
            let place = parse(url).map(|location| location.place);
            assert_eq!(place, Ok(tcp(host, port)), "{url}");
        }
    }

    #[test]
    fn a_scheme_says_what_is_around_mqtt() {
        for (url, encrypted, websocket) in [
            ("mqtt://x", false, None),
            ("mqtts://x", true, None),
            ("ws://x", false, Some("/")),
            ("WSS://x", true, Some("/")),
            ("ws://x:80?a=b", false, Some("/?a=b")),
            ("wss://x/mqtt/v5?a=b", true, Some("/mqtt/v5?a=b")),
        ] {
            let location = parse(url).unwrap();
            assert_eq!(location.encrypted, encrypted, "{url}");
            assert_eq!(location.websocket.as_deref(), websocket, "{url}");
        }
    }

    #[test]
    fn a_unix_socket_has_one_path() {
        for (url, path) in [
            ("mqtt+unix:///run/mosquitto.sock", "/run/mosquitto.sock"),
            ("mqtt+unix:////run//./m@1 2%20", "/run/m@1 2%20"),
        ] {
            let location = parse(url).unwrap();
            assert_eq!(location.place, Place::Unix(PathBuf::from(path)), "{url}");
            assert!(!location.encrypted && location.websocket.is_none());
        }
    }

    #[test]
    fn what_is_wrong_with_a_url_is_told_apart() {
        use UrlProblem::{
            Brackets, Host, NoHost, NoScheme, Path, Port, RequestPath, Scheme, UnixPath,
            UnixPathTooLong, UserInfo,
        };
        let long = format!("mqtt+unix:///{}", "x".repeat(107));
        for (url, problem) in [
            ("localhost:1883", NoScheme),
            ("tcp://x", Scheme("tcp".into())),
            ("SSL://x", Scheme("ssl".into())),
            ("unix:///run/x", Scheme("unix".into())),
            ("mqtt+unix://run/x", UnixPath),
            ("mqtt+unix://u:p@run/x", UserInfo),
            ("mqtt+unix:///run/", UnixPath),
            ("mqtt+unix:///", UnixPath),
            (long.as_str(), UnixPathTooLong),
            ("mqtt://u:p@x", UserInfo),
            ("mqtts://u:p@/%#@x", UserInfo),
            ("wss://x/u:p@y", UserInfo),
            ("mqtt://", NoHost),
            ("mqtt://:1883", NoHost),
            ("ws:///mqtt", NoHost),
            ("mqtt://::1", Brackets),
            ("mqtt://[::1", Brackets),
            ("mqtt://[fe80::1%25]", Host("fe80::1%25".into())),
            ("mqtt://[::g]", Host("::g".into())),
            ("mqtt://a b", Host("a b".into())),
            ("mqtt://010.0.0.256", Host("010.0.0.256".into())),
            ("mqtt://x:0", Port("0".into())),
            ("mqtt://x:65536", Port("65536".into())),
            ("mqtt://x:+1", Port("+1".into())),
            ("mqtt://[::1]1883", Port("1883".into())),
            ("mqtt://x/path", Path),
            ("mqtts://x?y", Path),
            ("ws://x/a b", RequestPath),
            ("ws://x/a#b", RequestPath),
            ("ws://x/ä", RequestPath),
        ] {
            assert_eq!(parse(url), Err(problem), "{url}");
        }
    }

    #[test]
    fn a_proxy_has_a_port_and_nothing_behind_it() {
        use UrlProblem::{NoHost, ProxyPath, ProxyPort, ProxyScheme, UserInfo};
        let found = proxy("HTTP://[::1]:3128/").map(|address| address.to_string());
        assert_eq!(found, Ok("[::1]:3128".to_owned()));
        for (url, problem) in [
            ("proxy:3128", ProxyScheme),
            ("https://proxy:3128", ProxyScheme),
            ("http://proxy", ProxyPort),
            ("http://u:p@proxy:3128", UserInfo),
            ("http://proxy:3128/x", ProxyPath),
            ("http://:3128", NoHost),
        ] {
            assert_eq!(proxy(url), Err(problem), "{url}");
        }
    }
}
