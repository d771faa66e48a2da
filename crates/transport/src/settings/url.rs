//! The URL of a broker.
//!
//! ```text
//!   mqtt://host[:port]          1883   TCP
//!   mqtts://host[:port]         8883   TLS
//!   ws://host[:port][/path]     80     WebSocket
//!   wss://host[:port][/path]    443    WebSocket in TLS
//!   mqtt+unix:///path                  a Unix socket
//! ```

use std::path::{Path, PathBuf};

use bridge_config::Cursor;
use bridge_net::settings::{reject_url, split_url};
use bridge_net::url::UrlError;

use crate::config::BrokerAddress;

/// The longest path of a Unix socket that the operating system supports, without the final zero
/// byte.
const MAX_UNIX_PATH: usize = 107;

/// The parts of the URL of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct BrokerUrl {
    pub(super) place: BrokerAddress,
    /// True for `mqtts` and `wss`.
    pub(super) encrypted: bool,
    /// For `ws` and `wss`: the path of the request.
    pub(super) websocket: Option<String>,
}

/// What is wrong with the URL of a broker. It never contains a part of a user name or password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum BrokerUrlError {
    Scheme(String),
    Path,
    UnixPath,
    UnixPathTooLong,
    Url(UrlError),
}

impl From<UrlError> for BrokerUrlError {
    fn from(error: UrlError) -> Self {
        Self::Url(error)
    }
}

/// Parses the URL in `field`, and reports what is wrong with it.
pub(super) fn check(field: &Cursor<'_>, text: &str) -> Option<BrokerUrl> {
    let error = match parse(text) {
        Ok(url) => return Some(url),
        Err(error) => error,
    };
    match error {
        BrokerUrlError::Scheme(scheme) => {
            let scheme = if field.has_variable() {
                field.shown()
            } else {
                scheme
            };
            let remedy = match scheme.as_str() {
                "tcp" | "mqtt+tcp" => "write mqtt://",
                "ssl" | "tls" | "mqtt+ssl" | "mqtt+tls" => "write mqtts://",
                "mqtt+ws" => "write ws://",
                "mqtt+wss" => "write wss://",
                "unix" => "write mqtt+unix:///path/of/the/socket",
                _ => {
                    "use mqtt://, mqtts://, ws://, wss:// or mqtt+unix:// for MQTT; or https://, amqp://, nats://, kafka://, redis://, postgres://, s3:// or file://"
                }
            };
            field.reject(format_args!("unknown scheme `{scheme}`"), remedy)
        }
        BrokerUrlError::Path => field.reject(
            "only the URL of a WebSocket can have a path",
            "write it like mqtt://broker.example.com:1883, without path or query",
        ),
        BrokerUrlError::UnixPath => field.reject(
            "a Unix socket has an absolute path, and no host",
            "write it like mqtt+unix:///run/mosquitto/mosquitto.sock",
        ),
        BrokerUrlError::UnixPathTooLong => field.reject(
            format_args!("the path of a Unix socket has at most {MAX_UNIX_PATH} bytes"),
            "use a shorter path: the operating system has this limit",
        ),
        BrokerUrlError::Url(UrlError::NoScheme) => field.reject(
            "the URL of a broker must begin with a scheme",
            "write it like mqtt://localhost:1883",
        ),
        BrokerUrlError::Url(error) => {
            let like = match error {
                UrlError::Brackets => "write it like mqtt://[::1]:1883",
                UrlError::RequestPath => {
                    "write it like wss://broker.example.com/mqtt; write characters outside of ASCII like %C3%A4"
                }
                _ => "write it like mqtt://broker.example.com:1883",
            };
            reject_url(field, error, like)
        }
    }
}

/// Parses the URL of a broker.
pub(super) fn parse(text: &str) -> Result<BrokerUrl, BrokerUrlError> {
    if let Some((scheme, path)) = text.split_once("://")
        && scheme.eq_ignore_ascii_case("mqtt+unix")
        && path.starts_with('/')
    {
        return Ok(BrokerUrl {
            place: BrokerAddress::Unix(unix(path)?),
            encrypted: false,
            websocket: None,
        });
    }
    let parts = split_url(text)?;
    let (encrypted, websocket, port) = match parts.scheme.as_str() {
        "mqtt" => (false, false, 1883),
        "mqtts" => (true, false, 8883),
        "ws" => (false, true, 80),
        "wss" => (true, true, 443),
        "mqtt+unix" => return Err(BrokerUrlError::UnixPath),
        _ => return Err(BrokerUrlError::Scheme(parts.scheme)),
    };
    let websocket = match (websocket, parts.rest) {
        (true, _) => Some(parts.request_path()?),
        (false, "" | "/") => None,
        (false, _) => return Err(BrokerUrlError::Path),
    };
    Ok(BrokerUrl {
        place: BrokerAddress::Tcp(parts.address(Some(port))?),
        encrypted,
        websocket,
    })
}

/// The path of a socket. Nothing in it is decoded.
fn unix(path: &str) -> Result<PathBuf, BrokerUrlError> {
    if path.len() > MAX_UNIX_PATH {
        return Err(BrokerUrlError::UnixPathTooLong);
    }
    if path.ends_with('/') || path.contains('\0') {
        return Err(BrokerUrlError::UnixPath);
    }
    // Removes repeated slashes, so that one socket always has the same path.
    Ok(Path::new(path).components().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Address;

    fn tcp(host: &str, port: u16) -> BrokerAddress {
        BrokerAddress::Tcp(Address {
            host: host.to_owned(),
            port,
        })
    }

    #[test]
    fn addresses_of_every_form_work() {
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
            assert_eq!(
                location.place,
                BrokerAddress::Unix(PathBuf::from(path)),
                "{url}"
            );
            assert!(!location.encrypted && location.websocket.is_none());
        }
    }

    #[test]
    fn what_is_wrong_with_a_url_is_told_apart() {
        use BrokerUrlError::{Path, Scheme, UnixPath, UnixPathTooLong, Url};
        use UrlError::{Brackets, Host, NoHost, NoScheme, Port, RequestPath, UserInfo};
        let long = format!("mqtt+unix:///{}", "x".repeat(107));
        for (url, problem) in [
            ("localhost:1883", Url(NoScheme)),
            ("tcp://x", Scheme("tcp".into())),
            ("SSL://x", Scheme("ssl".into())),
            ("unix:///run/x", Scheme("unix".into())),
            ("mqtt+unix://run/x", UnixPath),
            ("mqtt+unix://u:p@run/x", Url(UserInfo)),
            ("mqtt+unix:///run/", UnixPath),
            ("mqtt+unix:///", UnixPath),
            (long.as_str(), UnixPathTooLong),
            ("mqtt://u:p@x", Url(UserInfo)),
            ("mqtts://u:p@/%#@x", Url(UserInfo)),
            ("wss://x/u:p@y", Url(UserInfo)),
            ("mqtt://", Url(NoHost)),
            ("mqtt://:1883", Url(NoHost)),
            ("ws:///mqtt", Url(NoHost)),
            ("mqtt://::1", Url(Brackets)),
            ("mqtt://[::1", Url(Brackets)),
            ("mqtt://[fe80::1%25]", Url(Host("fe80::1%25".into()))),
            ("mqtt://[::g]", Url(Host("::g".into()))),
            ("mqtt://a b", Url(Host("a b".into()))),
            ("mqtt://010.0.0.256", Url(Host("010.0.0.256".into()))),
            ("mqtt://x:0", Url(Port("0".into()))),
            ("mqtt://x:65536", Url(Port("65536".into()))),
            ("mqtt://x:+1", Url(Port("+1".into()))),
            ("mqtt://[::1]1883", Url(Port("1883".into()))),
            ("mqtt://x/path", Path),
            ("mqtts://x?y", Path),
            ("ws://x/a b", Url(RequestPath)),
            ("ws://x/a#b", Url(RequestPath)),
            ("ws://x/ä", Url(RequestPath)),
        ] {
            assert_eq!(parse(url), Err(problem), "{url}");
        }
    }
}
