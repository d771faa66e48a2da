//! Problems with the URL of a broker or a proxy, and with the headers of a WebSocket.

use bridge_net::url::UrlError;

/// What is wrong with a URL. It never contains a part of a user name or password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UrlProblem {
    #[error("the URL of a broker must begin with a scheme")]
    NoScheme,
    #[error("unknown scheme `{0}`")]
    Scheme(String),
    #[error("a URL must not contain a user name or a password")]
    UserInfo,
    #[error("the URL has no host")]
    NoHost,
    #[error("`{0}` is not a host name or an IP address")]
    Host(String),
    #[error("an IPv6 address must be in brackets")]
    Brackets,
    #[error("`{0}` is not a port")]
    Port(String),
    #[error("only the URL of a WebSocket can have a path")]
    Path,
    #[error("the text after the port is not the path of a request")]
    RequestPath,
    #[error("a Unix socket has an absolute path, and no host")]
    UnixPath,
    #[error("the path of a Unix socket has at most 107 bytes")]
    UnixPathTooLong,
    #[error("the URL of a proxy must begin with http://")]
    ProxyScheme,
    #[error("the URL of a proxy needs a port")]
    ProxyPort,
    #[error("the URL of a proxy must end after the port")]
    ProxyPath,
}

impl From<UrlError> for UrlProblem {
    fn from(error: UrlError) -> Self {
        match error {
            UrlError::NoScheme | UrlError::NotHttp => Self::NoScheme,
            UrlError::UserInfo => Self::UserInfo,
            UrlError::NoHost => Self::NoHost,
            UrlError::Host(host) => Self::Host(host),
            UrlError::Brackets => Self::Brackets,
            UrlError::NoPort => Self::ProxyPort,
            UrlError::Port(port) => Self::Port(port),
            UrlError::RequestPath => Self::RequestPath,
        }
    }
}

impl UrlProblem {
    /// The same problem, but it quotes only `shown`: the value of a variable is not shown.
    pub(crate) fn quoting(self, shown: &str) -> Self {
        match self {
            Self::Scheme(_) => Self::Scheme(shown.to_owned()),
            Self::Host(_) => Self::Host(shown.to_owned()),
            Self::Port(_) => Self::Port(shown.to_owned()),
            other => other,
        }
    }

    pub(super) fn remedy(&self) -> String {
        match self {
            Self::NoScheme => "write it like mqtt://localhost:1883",
            Self::Scheme(scheme) => match scheme.as_str() {
                "tcp" | "mqtt+tcp" => "write mqtt://",
                "ssl" | "tls" | "mqtt+ssl" | "mqtt+tls" => "write mqtts://",
                "mqtt+ws" => "write ws://",
                "mqtt+wss" => "write wss://",
                "unix" => "write mqtt+unix:///path/of/the/socket",
                _ => "use mqtt://, mqtts://, ws://, wss:// or mqtt+unix:// for MQTT; or https://, kafka:// or redis://",
            },
            Self::UserInfo => {
                "put them into `username` and `password_file` (or `password: ${NAME}`); write an @ \
                 in a path as %40"
            }
            Self::NoHost | Self::Host(_) => "write it like mqtt://broker.example.com:1883",
            Self::Brackets => "write it like mqtt://[::1]:1883",
            Self::Port(_) => "a port is a number from 1 to 65535",
            Self::Path => "write it like mqtt://broker.example.com:1883, without path or query",
            Self::RequestPath => {
                "write it like wss://broker.example.com/mqtt; write characters outside of ASCII like %C3%A4"
            }
            Self::UnixPath => "write it like mqtt+unix:///run/mosquitto/mosquitto.sock",
            Self::UnixPathTooLong => "use a shorter path: the operating system has this limit",
            Self::ProxyScheme | Self::ProxyPort | Self::ProxyPath => {
                "write it like http://proxy.example.com:3128"
            }
        }
        .to_owned()
    }
}

/// The receiver of credentials that are sent unencrypted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Exposed {
    #[error("`{0}`")]
    Broker(String),
    #[error("`{0}`")]
    Server(String),
    #[error("the proxy `{0}`")]
    Proxy(String),
    #[error("{0}")]
    Database(String),
}

/// What is wrong with a header. It never contains the value of the header.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum HeaderProblem {
    #[error("this is not the name of a header")]
    Name,
    #[error("the request already has this header")]
    Own,
    #[error("this header appears twice")]
    Twice,
    #[error("the value of this header contains a character that is not allowed")]
    Value,
}

impl HeaderProblem {
    pub(super) const fn remedy(self) -> &'static str {
        match self {
            Self::Name => "a name has letters, digits and dashes, as in X-Tenant",
            Self::Own => "remove it",
            Self::Twice => "keep one of the two: upper and lower case are the same",
            Self::Value => {
                "use visible ASCII characters, without spaces or a newline at either end"
            }
        }
    }
}
