//! Opens a TCP socket to a host name.

use std::io;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::{Deadline, DialError, RESOLVING, Resolver};
use crate::Address;

/// How often another handshake begins while an address does not answer.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Resolves the name and connects to the first of its addresses that answers.
///
/// The remaining time is divided among the remaining addresses, so that an address that does not
/// answer leaves time for the others.
pub(super) async fn connect(
    address: &Address,
    resolver: &Resolver,
    deadline: &Deadline,
) -> Result<TcpStream, DialError> {
    let found = deadline.run(RESOLVING, resolver.resolve(address)).await?;
    let mut last = DialError::NoAddress {
        host: address.host.clone(),
    };
    let began = Instant::now();
    for (tried, &at) in found.iter().enumerate() {
        let others = u32::try_from(found.len() - tried).unwrap_or(1);
        last = match timeout(
            deadline.left() / others,
            first_answer(|| TcpStream::connect(at)),
        )
        .await
        {
            Ok(Ok(stream)) => {
                configure_socket(&stream).map_err(DialError::Socket)?;
                deadline.took("connecting", began);
                return Ok(stream);
            }
            Ok(Err(error)) => DialError::Connect { at, error },
            Err(_) => DialError::Silent { at },
        };
    }
    deadline.took("connecting", began);
    Err(last)
}

/// The operating system repeats a lost SYN with growing delays, and so notices late that a line is
/// back. So short handshakes run beside the first one, which a slow line needs.
async fn first_answer<F: Future>(handshake: impl Fn() -> F) -> F::Output {
    let retries = async {
        // Between the repetitions of the first handshake, so that only one of them succeeds.
        sleep(RETRY_INTERVAL * 3 / 2).await;
        loop {
            if let Ok(answer) = timeout(RETRY_INTERVAL, handshake()).await {
                return answer;
            }
        }
    };
    tokio::select! {
        biased;
        answer = handshake() => answer,
        answer = retries => answer,
    }
}

fn configure_socket(stream: &TcpStream) -> io::Result<()> {
    // Without this limit the kernel takes megabytes at once, and writes show no progress. Some
    // sandboxes do not have the option; the connection works there too.
    #[cfg(target_os = "linux")]
    let _ = socket2::SockRef::from(stream).set_tcp_notsent_lowat(64 << 10);
    // Without this option, an acknowledgement could wait for the next packet.
    stream.set_nodelay(true)
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use crate::dial::DialTimings;
    use tokio::net::TcpListener;

    fn deadline() -> Deadline {
        Deadline::after(Duration::from_secs(10), &DialTimings::default())
    }

    fn address(host: &str, port: u16) -> Address {
        Address {
            host: host.to_owned(),
            port,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_line_that_returns_is_used_within_a_second_and_a_slow_one_gets_its_time() {
        for (back_after, round_trip, expected) in [(7_100, 100, 7_600), (0, 6_000, 6_000)] {
            let began = Instant::now();
            first_answer(|| async {
                if began.elapsed().as_millis() < back_after {
                    std::future::pending::<()>().await;
                }
                sleep(Duration::from_millis(round_trip)).await;
            })
            .await;
            assert_eq!(began.elapsed().as_millis(), expected);
        }
    }

    #[tokio::test]
    async fn names_numbers_and_trailing_dots_lead_to_a_socket() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        for host in ["127.0.0.1", "localhost", "localhost."] {
            // `localhost` may also have an IPv6 address, on which nobody listens.
            let stream = connect(&address(host, port), &Resolver::default(), &deadline())
                .await
                .expect(host);
            assert!(stream.nodelay().unwrap());
        }
    }

    #[tokio::test]
    async fn an_address_of_version_6_has_no_brackets() {
        let found = Resolver::default().resolve(&address("::1", 1883)).await;
        assert_eq!(found.unwrap(), ["[::1]:1883".parse().unwrap()]);
    }

    #[tokio::test]
    async fn a_scope_says_by_which_interface() {
        for scope in ["lo", "1"] {
            let found = Resolver::default()
                .resolve(&address(&format!("fe80::1%{scope}"), 8883))
                .await;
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
        let fault = connect(&nowhere, &Resolver::default(), &deadline())
            .await
            .unwrap_err();
        assert!(
            fault.to_string().contains("no-such-host.invalid"),
            "{fault}"
        );
    }

    #[tokio::test]
    async fn the_next_address_is_tried_if_one_refuses() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let here = listener.local_addr().unwrap();
        let unused = bridge_testkit::PortLease::take();
        let nobody = SocketAddr::from(([127, 0, 0, 1], unused.port()));
        let to = async |addresses| {
            connect(
                &address("broker", 1),
                &Resolver::fixed(addresses),
                &deadline(),
            )
            .await
        };
        let error = to(vec![nobody]).await.unwrap_err();
        assert!(matches!(error, DialError::Connect { at, .. } if at == nobody));
        assert_eq!(
            to(vec![nobody, here]).await.unwrap().peer_addr().unwrap(),
            here
        );
    }
}
