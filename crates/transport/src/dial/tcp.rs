//! Opens a TCP socket to a host name.

use std::io;
use std::net::SocketAddr;

use bridge_transport_kit::configure_socket;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::{Deadline, Fault};
use crate::Address;

/// Resolves the name and connects to the first of its addresses that answers.
///
/// The remaining time is divided among the remaining addresses, so that an address that does not
/// answer leaves time for the others.
pub(super) async fn connect(
    address: &Address,
    deadline: &Deadline,
    resolve: impl AsyncFnOnce(&str, u16) -> io::Result<Vec<SocketAddr>>,
) -> Result<TcpStream, Fault> {
    let host = &address.host;
    let found = deadline.run("resolving the name", async {
        let found = resolve(host, address.port).await;
        found.map_err(|source| Fault::Name {
            host: host.clone(),
            source,
        })
    });
    let found = found.await?;
    let mut last = Fault::NoAddress { host: host.clone() };
    let began = Instant::now();
    for (tried, &at) in found.iter().enumerate() {
        let others = u32::try_from(found.len() - tried).unwrap_or(1);
        last = match timeout(deadline.left() / others, TcpStream::connect(at)).await {
            Ok(Ok(stream)) => {
                configure_socket(&stream).map_err(Fault::Socket)?;
                deadline.took("connecting", began);
                return Ok(stream);
            }
            Ok(Err(source)) => Fault::Connect { at, source },
            Err(_) => Fault::Silent { at },
        };
    }
    deadline.took("connecting", began);
    Err(last)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use super::*;
    use crate::dial::{Resolver, Steps};
    use tokio::net::TcpListener;

    async fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        Resolver::default().resolve(host, port).await
    }

    fn deadline() -> Deadline {
        Deadline::after(Duration::from_secs(10), &Steps::default())
    }

    fn address(host: &str, port: u16) -> Address {
        Address {
            host: host.to_owned(),
            port,
        }
    }

    #[tokio::test]
    async fn names_numbers_and_trailing_dots_lead_to_a_socket() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        for host in ["127.0.0.1", "localhost", "localhost."] {
            // `localhost` may also have an IPv6 address, on which nobody listens.
            let stream = connect(&address(host, port), &deadline(), resolve)
                .await
                .expect(host);
            assert!(stream.nodelay().unwrap());
        }
    }

    #[tokio::test]
    async fn case_23_an_ipv6_address_has_no_brackets() {
        // Skip the test on a machine without IPv6.
        let Ok(listener) = TcpListener::bind("[::1]:0").await else {
            return;
        };
        let port = listener.local_addr().unwrap().port();
        connect(&address("::1", port), &deadline(), resolve)
            .await
            .unwrap();
    }

    #[tokio::test]
    async fn case_23_a_scope_says_by_which_interface() {
        for scope in ["lo", "1"] {
            let found = resolve(&format!("fe80::1%{scope}"), 8883).await;
            let [SocketAddr::V6(found)] = found.as_deref().unwrap() else {
                panic!("{found:?}");
            };
            assert_eq!(found.ip().to_string(), "fe80::1");
            assert_eq!(found.scope_id(), 1, "lo is the first interface");
        }
    }

    #[tokio::test]
    async fn the_error_for_an_unknown_host_contains_its_name() {
        let nowhere = address("no-such-host.invalid", 1883);
        let fault = connect(&nowhere, &deadline(), resolve).await.unwrap_err();
        assert!(
            fault.to_string().contains("no-such-host.invalid"),
            "{fault}"
        );
    }

    #[tokio::test]
    async fn each_attempt_resolves_the_name_again() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let here = listener.local_addr().unwrap();
        let gone = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let nobody = gone.local_addr().unwrap();
        drop(gone);
        let asked = AtomicUsize::new(0);
        let moving = async |_: &str, _: u16| {
            Ok(match asked.fetch_add(1, Ordering::Relaxed) {
                0 => vec![nobody],
                _ => vec![here],
            })
        };
        let broker = address("broker", 1883);
        let fault = connect(&broker, &deadline(), moving).await.unwrap_err();
        assert!(matches!(fault, Fault::Connect { at, .. } if at == nobody));
        let stream = connect(&broker, &deadline(), moving).await.unwrap();
        assert_eq!(stream.peer_addr().unwrap(), here);
    }

    #[tokio::test]
    async fn the_next_address_is_tried_if_one_refuses() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let here = listener.local_addr().unwrap();
        let gone = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let nobody = gone.local_addr().unwrap();
        drop(gone);
        let both = async |_: &str, _: u16| Ok(vec![nobody, here]);
        let stream = connect(&address("broker", 1), &deadline(), both).await;
        assert_eq!(stream.unwrap().peer_addr().unwrap(), here);
        let none = async |_: &str, _: u16| Ok(Vec::new());
        let fault = connect(&address("broker", 1), &deadline(), none).await;
        assert!(matches!(fault.unwrap_err(), Fault::NoAddress { .. }));
    }
}
