//! How the bridge reaches the brokers of a session: URLs, encryption, WebSocket and proxy.

use std::time::Duration;

use bridge_config::types::{Pairs, SecretFile, at_least_one, duration, one_or_list};
use bridge_config::{Cursor, is_credential_header};
use bridge_net::settings::{LoginSettings, PlaintextCredentials, server_key};
use bridge_transport_kit::ConnectionSection;
use schemars::JsonSchema;
use serde::Deserialize;

use super::url::{self, BrokerUrl};
use crate::config::{BrokerAddress, Brokers, Endpoint, Secret, WebSocket};

/// The headers that the request of a WebSocket has anyway.
const OWN_HEADERS: [&str; 3] = ["host", "upgrade", "connection"];

#[derive(Deserialize, JsonSchema)]
pub(super) struct BrokersSection {
    /// The URL of the broker, for example `mqtts://broker.example.com`; or a list of brokers that
    /// replace one another, the preferred one first.
    #[schemars(transform = at_least_one("URL"), transform = one_or_list)]
    url: Vec<String>,
    /// When the session has been connected to another broker of the list for this time, the bridge
    /// tries the first one again; without this field, a source returns after 5 s and looks for
    /// messages at both brokers, and a destination stays with a broker until the connection ends.
    #[schemars(transform = duration("1s", "30d"))]
    fail_back: Option<Duration>,
    /// The HTTP request that opens a `ws` or `wss` connection; its path is in the URL.
    websocket: WebSocketSection,
}

#[derive(Deserialize, JsonSchema)]
struct WebSocketSection {
    /// More headers of the request; secret values preferably from the environment: `${NAME}`.
    #[serde(default)]
    #[schemars(transform = at_least_one("header"))]
    headers: Pairs<Secret>,
    /// More headers of the request, with their values in files; the bridge reads these files when it
    /// reads this configuration.
    #[serde(default)]
    #[schemars(transform = at_least_one("header"))]
    header_files: Pairs<SecretFile>,
}

impl BrokersSection {
    pub(super) fn check(
        self,
        section: &Cursor<'_>,
        connection: ConnectionSection,
    ) -> Option<Brokers> {
        let list = section.at("url");
        let urls = self.url.iter().enumerate();
        let urls: Vec<_> = urls
            .map(|(index, text)| url::check(&list.item(index), text))
            .collect();
        let tls = connection.tls.map(|tls| tls.check(&section.at("tls")));
        let proxy = connection
            .proxy
            .and_then(|proxy| proxy.check(&section.at("proxy")));
        let headers = self.websocket.check(&section.at("websocket"));
        let urls: Vec<BrokerUrl> = urls.into_iter().collect::<Option<_>>()?;
        let has_host = |url: &BrokerUrl| matches!(url.place, BrokerAddress::Tcp(_));
        for (name, needed, is_there) in [
            (
                "tls",
                "a URL with `mqtts://` or `wss://`",
                urls.iter().any(|url| url.encrypted),
            ),
            (
                "websocket",
                "a URL with `ws://` or `wss://`",
                urls.iter().any(|url| url.websocket.is_some()),
            ),
            ("proxy", "a URL with a host", urls.iter().any(has_host)),
            ("fail_back", "a list of URLs", urls.len() > 1),
        ] {
            if section.has(name) && !is_there {
                let message = format!("`{name}` has no effect here: it needs {needed}");
                section
                    .key(name)
                    .error(message, &format!("write {needed}, or remove it"));
            }
        }
        let endpoint = |url: BrokerUrl| Endpoint {
            tls: url.encrypted.then(|| tls.clone().unwrap_or_default()),
            proxy: proxy.clone().filter(|_| has_host(&url)),
            websocket: url.websocket.map(|path| WebSocket {
                path,
                headers: headers.clone(),
            }),
            place: url.place,
        };
        let endpoints: Vec<Endpoint> = urls.into_iter().map(endpoint).collect();
        check_list(&list, &endpoints);
        check_secrecy(section, &endpoints, connection.allow_plaintext_credentials);
        let mut endpoints = endpoints.into_iter();
        Some(Brokers {
            first: endpoints.next()?,
            rest: endpoints.collect(),
            fail_back: self.fail_back,
        })
    }
}

impl WebSocketSection {
    /// The valid headers.
    fn check(self, section: &Cursor<'_>) -> Vec<(String, Secret)> {
        let written = self
            .headers
            .0
            .into_iter()
            .map(|(name, value)| ("headers", name, value));
        let in_files = self.header_files.0.into_iter().filter_map(|(name, file)| {
            let value = section
                .at("header_files")
                .at(&name)
                .accept_file(file.read())?;
            Some(("header_files", name, Secret::new(value)))
        });
        let mut headers: Vec<(String, Secret)> = Vec::new();
        for (field, name, value) in written.chain(in_files) {
            let (key, lower) = (section.at(field).key(&name), name.to_ascii_lowercase());
            if !is_token(&name) {
                key.error(
                    "this is not the name of a header",
                    "a name has letters, digits and dashes, as in X-Tenant",
                );
            } else if OWN_HEADERS.contains(&lower.as_str()) || lower.starts_with("sec-websocket-") {
                key.error("the request already has this header", "remove it");
            } else if headers
                .iter()
                .any(|(other, _)| other.eq_ignore_ascii_case(&name))
            {
                key.error(
                    "this header appears twice",
                    "keep one of the two: upper and lower case are the same",
                );
            } else if is_field_value(value.expose()) {
                headers.push((name, value));
            } else {
                section.at(field).at(&name).error(
                    "the value of this header contains a character that is not allowed",
                    "use visible ASCII characters, without spaces or a newline at either end",
                );
            }
        }
        headers
    }
}

/// A text that is equal for all spellings of one broker.
pub(crate) fn broker_key(endpoint: &Endpoint) -> String {
    match &endpoint.place {
        BrokerAddress::Unix(path) => path.display().to_string(),
        BrokerAddress::Tcp(address) => server_key(address, endpoint.proxy.as_ref()),
    }
}

/// Whether this connection crosses a network unencrypted.
fn in_the_clear(endpoint: &Endpoint) -> bool {
    let (BrokerAddress::Tcp(address), None) = (&endpoint.place, &endpoint.tls) else {
        return false;
    };
    let proxy = endpoint.proxy.as_ref();
    !address.is_loopback() || proxy.is_some_and(|proxy| !proxy.address.is_loopback())
}

/// Reports a broker that is in the list twice, and an unencrypted broker next to encrypted ones.
fn check_list(list: &Cursor<'_>, endpoints: &[Endpoint]) {
    let mut seen = Vec::new();
    for (index, broker) in endpoints.iter().map(broker_key).enumerate() {
        if seen.contains(&broker) {
            list.item(index).error(
                format_args!("`{broker}` is in this list twice"),
                "remove it",
            );
        }
        seen.push(broker);
    }
    if endpoints.iter().any(|endpoint| endpoint.tls.is_some())
        && let Some((index, plain)) = endpoints.iter().enumerate().find(|(_, e)| in_the_clear(e))
    {
        list.item(index).warn(
            format_args!("`{plain}` is not encrypted, but others in this list are"),
            "encrypt this one as well: anyone who blocks the others can then read the messages",
        );
    }
}

/// Reports credentials that would cross a network unencrypted.
fn check_secrecy(section: &Cursor<'_>, endpoints: &[Endpoint], is_allowed: bool) {
    let mut clear = endpoints.iter().filter(|endpoint| in_the_clear(endpoint));
    let login = LoginSettings::first_key(section).zip(clear.clone().next());
    let with_headers = clear.find(|endpoint| {
        let mut headers = endpoint
            .websocket
            .iter()
            .flat_map(|websocket| &websocket.headers);
        headers.any(|(name, _)| is_credential_header(name))
    });
    let headers = with_headers.map(|endpoint| (section.key("websocket"), endpoint));
    let to_brokers = login
        .into_iter()
        .chain(headers)
        .map(|(at, endpoint)| PlaintextCredentials {
            at,
            to: match &endpoint.place {
                BrokerAddress::Tcp(address) => format!("`{address}`"),
                BrokerAddress::Unix(path) => format!("`{}`", path.display()),
            },
            remedy: "use `mqtts://` or `wss://`",
        });
    let proxy = endpoints
        .iter()
        .find_map(|endpoint| endpoint.proxy.as_ref());
    for credentials in to_brokers.chain(PlaintextCredentials::of_proxy(section, proxy)) {
        credentials.report(section, is_allowed);
        if is_allowed {
            // One warning is enough.
            break;
        }
    }
}

/// RFC 9110 §5.6.2.
fn is_token(name: &str) -> bool {
    let sign = |b: u8| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b);
    !name.is_empty() && name.bytes().all(sign)
}

/// RFC 9110 §5.5, but only ASCII.
fn is_field_value(value: &str) -> bool {
    let is_allowed = |b: u8| b.is_ascii_graphic() || b == b' ' || b == b'\t';
    value.bytes().all(is_allowed) && value.trim() == value
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::HttpProxy;
    use bridge_net::settings::ProxySettings;

    fn endpoint(text: &str) -> Endpoint {
        let location = url::parse(text).unwrap();
        Endpoint {
            place: location.place,
            tls: location.encrypted.then(crate::Tls::default),
            websocket: None,
            proxy: None,
        }
    }

    fn through(text: &str, proxy: &str) -> Endpoint {
        let proxy = HttpProxy {
            address: ProxySettings::address(proxy).unwrap(),
            credentials: None,
        };
        Endpoint {
            proxy: Some(proxy),
            ..endpoint(text)
        }
    }

    #[test]
    fn one_broker_has_many_addresses() {
        let broker = |text| broker_key(&endpoint(text));
        assert_eq!(broker("mqtt://localhost"), broker("mqtt://127.0.0.1:1883"));
        assert_eq!(broker("mqtt://[::1]"), broker("mqtt://LOCALHOST."));
        assert_eq!(broker("mqtt://A.example."), broker("mqtt://a.example"));
        assert_eq!(broker("ws://a:1883/x"), broker("mqtt://a"));
        assert_eq!(broker("mqtt+unix:///a//b"), broker("mqtt+unix:///a/b"));
        assert_ne!(broker("mqtt://a"), broker("mqtt://a:1884"));
    }

    #[test]
    fn a_proxy_leads_to_the_same_broker_unless_that_is_local_to_it() {
        let proxy = "http://proxy:3128";
        let through = |text, proxy| broker_key(&through(text, proxy));
        assert_eq!(
            through("mqtt://a", proxy),
            broker_key(&endpoint("mqtt://a"))
        );
        assert_ne!(
            through("mqtt://localhost", proxy),
            broker_key(&endpoint("mqtt://localhost"))
        );
        assert_eq!(
            through("mqtt://localhost", "http://127.0.0.1:3128"),
            broker_key(&endpoint("mqtt://localhost"))
        );
    }

    #[test]
    fn what_crosses_a_network_unencrypted_is_known() {
        for (text, clear) in [
            ("mqtt://a", true),
            ("ws://a", true),
            ("mqtts://a", false),
            ("wss://a", false),
            ("mqtt://localhost", false),
            ("ws://[::1]", false),
            ("mqtt+unix:///run/x", false),
        ] {
            assert_eq!(in_the_clear(&endpoint(text)), clear, "{text}");
        }
        assert!(in_the_clear(&through("mqtt://localhost", "http://proxy:1")));
        assert!(!in_the_clear(&through(
            "mqtt://localhost",
            "http://[::1]:1"
        )));
        assert!(!in_the_clear(&through("mqtts://a", "http://proxy:1")));
    }
}
