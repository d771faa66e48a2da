//! Sends one GET request of HTTP/1.1. The time and the size of the answer are limited, because
//! another service may answer.

use std::path::PathBuf;
use std::time::Duration;
use std::{fmt, io};

use bridge_dlq_admin::AdminSocket;
use bridge_net::TcpDialer;
use bridge_net::dial::{DialError, DialTarget};
use bridge_net::http::{HttpConnection, HttpError, read_body};
use bytes::Bytes;
use hyper::Request;

use crate::client::listener_url::ListenerUrl;

/// The largest answer that is read. Even with thousands of blocked bindings, a monitor sends less.
const MAX_BYTES: usize = 256 << 10;
/// How many characters of a body are shown.
const SHOWN: usize = 4_000;

/// Where a bridge answers probes.
#[derive(Debug)]
pub(super) enum ProbeTarget {
    Monitor(ListenerUrl),
    /// The socket in this data folder.
    Socket(PathBuf),
}

/// An answer.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ProbeResponse {
    pub(super) status: u16,
    /// The body, without control characters, and cut off after [`SHOWN`] characters.
    pub(super) body: String,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProbeError {
    #[error(transparent)]
    Connect(DialError),
    #[error(transparent)]
    Socket(io::Error),
    #[error("the connection failed: {0}")]
    Broken(HttpError),
    #[error("cannot start the request: {0}")]
    Runtime(io::Error),
    #[error("no complete answer within {0:?}")]
    Timeout(Duration),
    #[error("the answer is larger than {MAX_BYTES} bytes: something else listens there")]
    TooLarge,
    #[error("the answer is not HTTP: something else listens there")]
    NotHttp,
}

impl ProbeTarget {
    async fn connect(&self, timeout: Duration) -> Result<HttpConnection, ProbeError> {
        Ok(match self {
            Self::Monitor(monitor) => {
                let target = DialTarget {
                    address: &monitor.address,
                    tls: None,
                    proxy: None,
                    timeout,
                };
                let dialer = TcpDialer::with_addresses(monitor.known_addresses.clone());
                HttpConnection::open(&dialer, target).await?
            }
            Self::Socket(folder) => {
                let stream = AdminSocket::connect(folder).await;
                HttpConnection::over(stream.map_err(ProbeError::Socket)?, "localhost").await?
            }
        })
    }
}

impl fmt::Display for ProbeTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Monitor(monitor) => monitor.address.fmt(f),
            Self::Socket(folder) => AdminSocket::path(folder).display().fmt(f),
        }
    }
}

impl From<HttpError> for ProbeError {
    fn from(error: HttpError) -> Self {
        match error {
            HttpError::Dial(error) => Self::Connect(error),
            HttpError::TooLarge(_) => Self::TooLarge,
            HttpError::Connection(error) if error.is_parse() || error.is_incomplete_message() => {
                Self::NotHttp
            }
            error => Self::Broken(error),
        }
    }
}

/// Gets `path` from `target`. The `timeout` is for the
/// whole exchange, so that a server that sends slowly cannot take for ever.
pub(super) fn get(
    target: &ProbeTarget,
    path: &str,
    timeout: Duration,
) -> Result<ProbeResponse, ProbeError> {
    let exchange = async {
        let request = Request::get(path)
            .body(Bytes::new())
            .map_err(HttpError::from)?;
        let mut connection = target.connect(timeout).await?;
        let (mut response, mut body) = (connection.send(request, Duration::MAX).await?, Vec::new());
        read_body(response.body_mut(), &mut body, MAX_BYTES).await?;
        Ok(ProbeResponse {
            status: response.status().as_u16(),
            body: shown(&String::from_utf8_lossy(&body)),
        })
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let answer = runtime
        .map_err(ProbeError::Runtime)?
        .block_on(async { tokio::time::timeout(timeout, exchange).await });
    answer.map_err(|_| ProbeError::Timeout(timeout))?
}

fn shown(body: &str) -> String {
    let kept = |c: char| if c.is_control() && c != '\n' { '·' } else { c };
    body.trim().chars().take(SHOWN).map(kept).collect()
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::{SocketAddr, TcpListener, TcpStream};
    use std::thread::JoinHandle;

    use super::*;

    /// Starts a server that reads one request and then calls `act`. Returns its address.
    fn server(act: impl FnOnce(&mut TcpStream) + Send + 'static) -> (SocketAddr, JoinHandle<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let task = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                let mut byte = [0];
                stream.read_exact(&mut byte).unwrap();
                request.extend(byte);
            }
            act(&mut stream);
        });
        (address, task)
    }

    fn at(addresses: &[SocketAddr]) -> ProbeTarget {
        ProbeTarget::Monitor(ListenerUrl {
            known_addresses: addresses.to_vec(),
            ..ListenerUrl::of_listener(addresses[0], false)
        })
    }

    fn ask(
        time_limit: Duration,
        act: impl FnOnce(&mut TcpStream) + Send + 'static,
    ) -> Result<ProbeResponse, ProbeError> {
        let (address, task) = server(act);
        let answer = get(&at(&[address]), "/readyz", time_limit);
        task.join().unwrap();
        answer
    }

    const TIMEOUT: Duration = Duration::from_secs(20);

    fn says(text: &'static str) -> Result<ProbeResponse, ProbeError> {
        ask(TIMEOUT, move |stream| {
            stream.write_all(text.as_bytes()).unwrap();
        })
    }

    #[test]
    fn an_answer_is_its_status_and_its_body() {
        let answer = says("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 4\r\n\r\nwhy\n");
        let expected = ProbeResponse {
            status: 503,
            body: "why".to_owned(),
        };
        assert_eq!(answer.unwrap(), expected);
        // Without a length, the body goes up to the end. Control characters are replaced.
        let answer = says("HTTP/1.0 200 OK\r\n\r\n\x1b[31mred\x07");
        assert_eq!(answer.unwrap().body, "·[31mred·");
    }

    #[test]
    fn a_complete_answer_is_returned_while_the_connection_is_still_open() {
        let (hold, released) = std::sync::mpsc::channel::<()>();
        let (address, task) = server(move |stream| {
            let answer = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
            stream.write_all(answer.as_bytes()).unwrap();
            // The connection stays open until the answer has been taken.
            released.recv().unwrap_err();
        });
        let answer = get(&at(&[address]), "/", TIMEOUT);
        drop(hold);
        task.join().unwrap();
        assert_eq!(answer.unwrap().status, 200);
    }

    #[test]
    fn an_answer_that_is_not_http_is_an_error() {
        for text in [
            "\x20\x02\x00\x00",
            "SSH-2.0-x\r\n\r\n",
            "HTTP/1.1 2000 OK\r\n\r\n",
            "",
        ] {
            let answer = says(text);
            assert!(
                matches!(answer, Err(ProbeError::NotHttp)),
                "{text:?}: {answer:?}"
            );
        }
    }

    #[test]
    fn a_huge_answer_is_not_read_to_its_end() {
        let answer = ask(TIMEOUT, |stream| {
            let mut head = b"HTTP/1.1 200 OK\r\n\r\n".to_vec();
            head.resize(64 << 10, b'x');
            // Write until the client closes the connection.
            while stream.write_all(&head).is_ok() {}
        });
        assert!(matches!(answer, Err(ProbeError::TooLarge)), "{answer:?}");
    }

    #[test]
    fn a_server_that_sends_slowly_is_given_up_at_the_deadline() {
        let time_limit = Duration::from_millis(300);
        let answer = ask(time_limit, |stream| {
            stream.write_all(b"HTTP/1.1 200 OK\r\n").unwrap();
            let pause = Duration::from_millis(20);
            stream.set_read_timeout(Some(pause)).unwrap();
            // Write a byte now and then, until the client closes the connection.
            loop {
                let there = matches!(stream.read(&mut [0]), Err(error) if error.kind() == io::ErrorKind::WouldBlock);
                if !there || stream.write_all(b"x").is_err() {
                    break;
                }
            }
        });
        assert!(matches!(answer, Err(ProbeError::Timeout(_))), "{answer:?}");
    }

    #[test]
    fn the_first_address_that_accepts_a_connection_is_asked() {
        let lease = bridge_testkit::PortLease::take();
        let nobody = SocketAddr::from(([127, 0, 0, 1], lease.port()));
        let (address, task) = server(|stream| {
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\nready\n").unwrap();
        });
        let answer = get(&at(&[nobody, address]), "/", TIMEOUT);
        task.join().unwrap();
        assert_eq!(answer.unwrap().body, "ready");
        let refused = get(&at(&[nobody]), "/", TIMEOUT);
        assert!(
            matches!(refused, Err(ProbeError::Connect(_))),
            "{refused:?}"
        );
    }
}
