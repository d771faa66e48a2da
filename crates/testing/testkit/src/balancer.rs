//! A load balancer for HTTP that gives each request to the next server.

use std::io;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};

/// Listens on 127.0.0.1 until it is dropped. It leaves out a server that refuses the connection.
#[derive(Debug)]
pub struct Balancer {
    port: u16,
    task: JoinHandle<()>,
}

impl Balancer {
    /// Balances between these ports of 127.0.0.1.
    pub async fn start(servers: Vec<u16>) -> Self {
        Self::at(0, servers).await
    }

    /// Like [`Self::start`], but listens at `port`.
    pub async fn at(port: u16, servers: Vec<u16>) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", port))
            .await
            .expect("a free port");
        let port = listener.local_addr().expect("it is bound").port();
        let task = tokio::spawn(async move {
            let (mut servers, mut requests) = (servers, JoinSet::new());
            while let Ok((client, _)) = listener.accept().await {
                servers.rotate_left(1);
                requests.spawn(relay(client, servers.clone()));
                while requests.try_join_next().is_some() {}
            }
        });
        Self { port, task }
    }

    /// The port at which it listens.
    pub const fn port(&self) -> u16 {
        self.port
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Passes one request on. The server closes the connection after it, so a browser opens a new one.
async fn relay(mut client: TcpStream, servers: Vec<u16>) -> io::Result<()> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(client.read_u8().await?);
    }
    let head = String::from_utf8_lossy(&head);
    let lines = head.trim_end().split("\r\n");
    let lines = lines.filter(|line| !line.to_ascii_lowercase().starts_with("connection:"));
    let head = lines
        .chain(["connection: close\r\n\r\n"])
        .collect::<Vec<_>>()
        .join("\r\n");
    for port in servers {
        if let Ok(mut server) = TcpStream::connect(("127.0.0.1", port)).await {
            server.write_all(head.as_bytes()).await?;
            return copy_bidirectional(&mut client, &mut server).await.map(drop);
        }
    }
    Ok(())
}
