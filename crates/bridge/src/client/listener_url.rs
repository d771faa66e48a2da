//! The address of a listener of a running bridge, from a URL or from the configuration.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use bridge_net::Address;
use bridge_net::url::HttpUrl;

/// The address of a listener: `monitor` or `admin`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListenerUrl {
    /// Whether the listener uses TLS.
    pub(crate) encrypted: bool,
    /// The host and the port.
    pub(crate) address: Address,
    /// The IP addresses, in the order in which they are tried. Empty if the host name has to be
    /// looked up.
    pub(crate) known_addresses: Vec<SocketAddr>,
}

impl ListenerUrl {
    /// Parses `http://host:port` or `https://host:port`. The port may be left out, and a slash may
    /// follow. Returns `None` for anything else.
    pub(crate) fn of_url(url: &str) -> Option<Self> {
        let url = HttpUrl::parse(url).ok()?;
        (url.path.expose() == "/").then(|| Self {
            encrypted: url.tls.is_some(),
            address: url.address,
            known_addresses: Vec::new(),
        })
    }

    /// The address at which this machine reaches its own listener. A listener on all addresses is
    /// reached on the loopback. For `[::]` this is IPv6 first and then IPv4, because IPv6 may be
    /// switched off.
    pub(crate) fn of_listener(listen: SocketAddr, encrypted: bool) -> Self {
        let at = |ip: IpAddr| SocketAddr::new(ip, listen.port());
        let (first, rest) = match listen.ip() {
            IpAddr::V4(ip) if ip.is_unspecified() => (Ipv4Addr::LOCALHOST.into(), None),
            IpAddr::V6(ip) if ip.is_unspecified() => (
                Ipv6Addr::LOCALHOST.into(),
                Some(at(Ipv4Addr::LOCALHOST.into())),
            ),
            ip => (ip, None),
        };
        Self {
            encrypted,
            address: Address {
                host: first.to_string(),
                port: listen.port(),
            },
            known_addresses: [at(first)].into_iter().chain(rest).collect(),
        }
    }

    /// The host as in a certificate: without brackets.
    pub(crate) fn server_name(&self) -> &str {
        &self.address.host
    }
}

impl fmt::Display for ListenerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.encrypted { "https" } else { "http" };
        write!(f, "{scheme}://{}", self.address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_on_all_addresses_is_asked_on_the_loopback() {
        let asked = |listen: &str| -> Vec<String> {
            let place = ListenerUrl::of_listener(listen.parse().unwrap(), false);
            let addresses = place.known_addresses;
            addresses.iter().map(ToString::to_string).collect()
        };
        assert_eq!(asked("0.0.0.0:9090"), ["127.0.0.1:9090"]);
        assert_eq!(asked("[::]:9090"), ["[::1]:9090", "127.0.0.1:9090"]);
        assert_eq!(asked("127.0.0.2:9090"), ["127.0.0.2:9090"]);
        assert_eq!(asked("[::1]:9090"), ["[::1]:9090"]);
    }

    #[test]
    fn a_url_names_a_host_and_nothing_else() {
        let shown = |url: &str| ListenerUrl::of_url(url).unwrap().to_string();
        assert_eq!(shown("http://127.0.0.1:9090"), "http://127.0.0.1:9090");
        assert_eq!(shown("http://[::1]:9090/"), "http://[::1]:9090");
        assert_eq!(shown("http://[::1]"), "http://[::1]:80");
        assert_eq!(shown("http://127.0.0.1"), "http://127.0.0.1:80");
        assert_eq!(shown("https://bridge.local/"), "https://bridge.local:443");
        for wrong in [
            "127.0.0.1:9090",
            "ftp://127.0.0.1:9090",
            "http://",
            "http:///",
            "http://:80",
            "http://127.0.0.1:9090/readyz",
            "http://user@127.0.0.1",
            "http://127.0.0.1:9090\r\nx: y",
            "http://127.0.0.1:http",
            "http://::1:9090x",
            "http://::1:9090",
            "http://[::g]:1",
        ] {
            assert_eq!(ListenerUrl::of_url(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn a_certificate_names_an_address_without_brackets() {
        let place = ListenerUrl::of_url("https://[::1]:8443").unwrap();
        assert_eq!(place.server_name(), "::1");
        assert_eq!(place.address.to_string(), "[::1]:8443");
    }
}
