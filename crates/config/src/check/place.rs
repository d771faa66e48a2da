//! Finds out which sessions use the same broker, and which connections others can read, as far as
//! the URLs show it.

use bridge_transport::{Address, Brokers, Endpoint, Place};
use bridge_transport_kit::{SessionSettings, Url};

/// The addresses to which a session may connect. Two sessions that have an address in common use
/// the same broker. Two sessions that have none in common use different brokers: a host with two
/// ports often has two brokers.
pub(super) fn brokers(brokers: &Brokers) -> Vec<String> {
    let mut places: Vec<String> = Vec::new();
    for endpoint in brokers.iter() {
        let place = broker(endpoint);
        if !places.contains(&place) {
            places.push(place);
        }
    }
    places
}

/// Like `brokers`, for a session of another transport.
pub(super) fn servers(settings: &SessionSettings) -> Vec<String> {
    let place = |url: &Url| {
        let server = broker(&Endpoint::tcp(url.address.clone()));
        // A number selects a database. Other paths may be secret, and a place is shown in errors.
        match url.path.expose().trim_start_matches('/').parse::<u8>() {
            Ok(database @ 1..) => format!("{server}/{database}"),
            _ => server,
        }
    };
    settings.urls().map(place).collect()
}

/// The address of one broker.
pub(super) fn broker(endpoint: &Endpoint) -> String {
    let address = match &endpoint.place {
        Place::Unix(path) => return path.display().to_string(),
        Place::Tcp(address) => address,
    };
    let host = if address.is_loopback() {
        "localhost".to_owned()
    } else {
        bare(address)
    };
    let broker = format!("{host}:{}", address.port);
    match &endpoint.proxy {
        // For a proxy on another machine, `localhost` is that machine, not this one.
        Some(proxy) if address.is_loopback() && !proxy.address.is_loopback() => {
            format!(
                "{broker} of {}:{}",
                bare(&proxy.address),
                proxy.address.port
            )
        }
        _ => broker,
    }
}

/// Whether this connection crosses a network unencrypted.
pub(super) fn in_the_clear(endpoint: &Endpoint) -> bool {
    match (&endpoint.place, &endpoint.tls) {
        (Place::Unix(_), _) | (_, Some(_)) => false,
        (Place::Tcp(address), None) => {
            let proxy = endpoint.proxy.as_ref();
            !address.is_loopback() || proxy.is_some_and(|proxy| !proxy.address.is_loopback())
        }
    }
}

/// The host in lower case and without a final dot, so that all spellings are equal.
fn bare(address: &Address) -> String {
    address.host.trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::url;
    use bridge_transport::HttpProxy;

    fn endpoint(text: &str) -> Endpoint {
        let location = url::parse(text).unwrap();
        Endpoint {
            place: location.place,
            tls: location.encrypted.then(bridge_transport::Tls::default),
            websocket: None,
            proxy: None,
        }
    }

    fn through(text: &str, proxy: &str) -> Endpoint {
        let proxy = HttpProxy {
            address: url::proxy(proxy).unwrap(),
            credentials: None,
        };
        Endpoint {
            proxy: Some(proxy),
            ..endpoint(text)
        }
    }

    #[test]
    fn one_broker_has_many_addresses() {
        let broker = |text| broker(&endpoint(text));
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
        let through = |text, proxy| broker(&through(text, proxy));
        assert_eq!(through("mqtt://a", proxy), broker(&endpoint("mqtt://a")));
        assert_ne!(
            through("mqtt://localhost", proxy),
            broker(&endpoint("mqtt://localhost"))
        );
        assert_eq!(
            through("mqtt://localhost", "http://127.0.0.1:3128"),
            broker(&endpoint("mqtt://localhost"))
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
