//! An HTTP proxy that only opens tunnels (CONNECT).

use std::collections::HashMap;
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::{AsyncWriteExt, copy_bidirectional};
use tokio::net::TcpStream;

use crate::acceptor::Acceptor;
use crate::http_head::RequestHead;
use crate::port::{self, PortLease};

/// A proxy on 127.0.0.1. On drop, all its connections are closed.
#[derive(Debug)]
pub struct TunnelProxy {
    lease: PortLease,
    shared: Arc<TunnelProxyShared>,
    _acceptor: Acceptor,
}

#[derive(Debug, Default)]
struct TunnelProxyShared {
    rules: Mutex<TunnelRules>,
    requests: Mutex<Vec<RequestHead>>,
}

#[derive(Debug, Default)]
struct TunnelRules {
    /// The local ports for targets whose host name only the proxy knows.
    hosts: HashMap<String, u16>,
    authorization: Option<String>,
    /// A fixed answer that is sent instead of opening a tunnel.
    answer: Option<Vec<u8>>,
}

impl TunnelProxy {
    /// Starts a proxy that opens a tunnel to any target.
    ///
    /// # Panics
    /// If the port cannot be bound.
    pub async fn start() -> Self {
        let lease = PortLease::take();
        let listener = port::listen(&lease).await;
        let shared = Arc::new(TunnelProxyShared::default());
        let of_task = Arc::clone(&shared);
        let acceptor = Acceptor::start(listener, move |client| {
            let shared = Arc::clone(&of_task);
            async move { shared.serve(client).await }
        });
        Self {
            lease,
            shared,
            _acceptor: acceptor,
        }
    }

    /// The port to connect to.
    pub const fn port(&self) -> u16 {
        self.lease.port()
    }

    /// Makes tunnels to `target` (host and port) lead to the local port `to`. Only the proxy knows
    /// this host name.
    pub fn lead(&self, target: &str, to: u16) {
        self.shared.rules.lock().hosts.insert(target.to_owned(), to);
    }

    /// Requires this value of `Proxy-Authorization` (for example `Basic dTpw`), and answers 407
    /// without it.
    pub fn require(&self, authorization: &str) {
        self.shared.rules.lock().authorization = Some(authorization.to_owned());
    }

    /// From now on, answers with these bytes and closes the connection. With `None`, opens tunnels
    /// again.
    pub fn answer_with(&self, answer: Option<&[u8]>) {
        self.shared.rules.lock().answer = answer.map(<[u8]>::to_vec);
    }

    /// The requests so far.
    pub fn requests(&self) -> Vec<RequestHead> {
        self.shared.requests.lock().clone()
    }
}

impl TunnelProxyShared {
    async fn serve(&self, mut client: TcpStream) -> io::Result<()> {
        let Some(request) = RequestHead::read(&mut client).await? else {
            return Ok(());
        };
        self.requests.lock().push(request.clone());
        if let Some(answer) = self.refusal(&request) {
            client.write_all(&answer).await?;
            return client.shutdown().await;
        }
        let known = self.rules.lock().hosts.get(&request.target).copied();
        let connected = match known {
            Some(port) => TcpStream::connect(("127.0.0.1", port)).await,
            None => TcpStream::connect(&request.target).await,
        };
        let Ok(mut server) = connected else {
            client.write_all(&head("502 Bad Gateway")).await?;
            return client.shutdown().await;
        };
        server.set_nodelay(true)?;
        client
            .write_all(&head("200 Connection established"))
            .await?;
        copy_bidirectional(&mut client, &mut server).await?;
        Ok(())
    }

    fn refusal(&self, request: &RequestHead) -> Option<Vec<u8>> {
        let rules = self.rules.lock();
        if let Some(answer) = &rules.answer {
            return Some(answer.clone());
        }
        if request.method != "CONNECT" {
            return Some(head("405 Method Not Allowed"));
        }
        let wanted = rules.authorization.as_deref();
        if wanted.is_some() && request.header("proxy-authorization") != wanted {
            return Some(head("407 Proxy Authentication Required"));
        }
        None
    }
}

/// An answer without a body.
fn head(status: &str) -> Vec<u8> {
    format!("HTTP/1.1 {status}\r\n\r\n").into_bytes()
}
