//! nginx, in front of an application that the test controls and in front of the bridge.

use std::fmt;
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::process::Command;
use tokio::task::JoinSet;

use super::{EndlessAnswer, ServerMessage, SystemUnderTest, SystemWithAnswers, SystemWithLogin};
use crate::acceptor::Acceptor;
use crate::program::{Server, installed};
use crate::{PortLease, Proxy, RawPublish, RequestHead, SeededRng, http, port};

type Handler = Box<dyn FnMut(&RequestHead, &str) -> String + Send>;

/// An HTTP server that answers as the test says, and remembers the requests that it has accepted.
pub struct HttpApp {
    port: PortLease,
    state: Arc<Mutex<HttpAppState>>,
    _acceptor: Acceptor,
}

struct HttpAppState {
    handler: Handler,
    accepted: Vec<(RequestHead, String)>,
    latency: Range<u64>,
    chance: SeededRng,
    /// The requests that have no response yet, and the most there have been.
    open: usize,
    peak: usize,
}

impl fmt::Debug for HttpApp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "HttpApp({})", self.port())
    }
}

impl HttpApp {
    /// Starts a server that accepts every request.
    pub async fn start() -> Self {
        let port = PortLease::take();
        let state = Arc::new(Mutex::new(HttpAppState {
            handler: Box::new(|_, _| "200 OK".to_owned()),
            accepted: Vec::new(),
            latency: 0..0,
            chance: SeededRng::new(1),
            open: 0,
            peak: 0,
        }));
        let shared = state.clone();
        let acceptor = Acceptor::start(port::listen(&port).await, move |stream| {
            let state = shared.clone();
            async move { serve(stream, &state).await }
        });
        Self {
            port,
            state,
            _acceptor: acceptor,
        }
    }

    /// The port.
    pub const fn port(&self) -> u16 {
        self.port.port()
    }

    /// `handler` gets the head and the body of each request. It returns the status with its phrase,
    /// any lines with headers, and after an empty line a body. An empty text closes the connection.
    pub fn answer(&self, handler: impl FnMut(&RequestHead, &str) -> String + Send + 'static) {
        self.state.lock().unwrap().handler = Box::new(handler);
    }

    /// Each request waits for a random number of milliseconds before the handler gets it.
    pub fn set_latency(&self, millis: Range<u64>) {
        self.state.lock().unwrap().latency = millis;
    }

    /// The highest number of requests that were open at a time.
    pub fn peak(&self) -> usize {
        self.state.lock().unwrap().peak
    }

    /// The requests that were answered with a 2xx, except `HEAD`.
    pub fn accepted(&self) -> Vec<(RequestHead, String)> {
        self.state.lock().unwrap().accepted.clone()
    }
}

async fn serve(stream: TcpStream, state: &Mutex<HttpAppState>) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);
    while let Some(head) = RequestHead::read(&mut stream).await? {
        let mut body = vec![
            0;
            head.header("content-length")
                .map_or(0, |length| length.parse().unwrap())
        ];
        stream.read_exact(&mut body).await?;
        let body = String::from_utf8_lossy(&body).into_owned();
        let latency = {
            let state = &mut *state.lock().unwrap();
            state.open += 1;
            state.peak = state.peak.max(state.open);
            let Range { start, end } = state.latency;
            start + state.chance.below(end - start + 1)
        };
        if latency > 0 {
            tokio::time::sleep(Duration::from_millis(latency)).await;
        }
        state.lock().unwrap().open -= 1;
        let answer = (state.lock().unwrap().handler)(&head, &body);
        if answer.is_empty() {
            break;
        }
        if answer.starts_with('2') && head.method != "HEAD" {
            state.lock().unwrap().accepted.push((head, body));
        }
        let (head, body) = answer.split_once("\n\n").unwrap_or((&answer, ""));
        let answer = format!(
            "HTTP/1.1 {}\r\ncontent-length: {}\r\n\r\n{body}",
            head.replace('\n', "\r\n"),
            body.len()
        );
        stream.write_all(answer.as_bytes()).await?;
    }
    Ok(())
}

/// A running nginx. It passes `/app/` to an [`HttpApp`] and `/bridge/` to the source of the bridge,
/// and answers `/discard` itself.
#[derive(Debug)]
pub struct Nginx {
    server: Server,
    command: Command,
    port: PortLease,
    proxy: Proxy,
    app: HttpApp,
    source: (PortLease, Proxy),
    client: JoinSet<()>,
    folder: TempDir,
}

impl Nginx {
    /// Halts the server (SIGSTOP), or resumes it.
    pub fn set_halted(&self, halted: bool) {
        self.server.set_halted(halted);
    }

    /// The port of the server itself.
    pub const fn port(&self) -> u16 {
        self.port.port()
    }
}

impl SystemWithLogin for Nginx {
    const LOGIN_REFUSAL: &str = "401";

    fn rotating_login(&self, file: &str) -> String {
        format!("url: '{}', token_file: '{file}'", self.destination().0)
    }

    async fn set_password(&mut self, password: &str) {
        let expected = format!("Bearer {password}");
        self.app.answer(move |head, _| {
            let is_known = head.header("authorization") == Some(&expected);
            if is_known {
                "200 OK"
            } else {
                "401 Unauthorized"
            }
            .to_owned()
        });
    }
}

impl SystemWithAnswers for Nginx {
    const URL: &str = "http://127.0.0.1:PORT";
    const ENDLESS_ANSWERS: &[EndlessAnswer] = &[
        EndlessAnswer::after(b"HTTP/1.1 200 OK\r\nname: "),
        EndlessAnswer::after(b"HTTP/1.1 200 OK\r\n\r\n"),
        EndlessAnswer::after(b"HTTP/1.1 400 No\r\ncontent-length: 2000000000\r\n\r\n"),
    ];
}

impl SystemUnderTest for Nginx {
    const BINDING: &str = "path: '{topic}', forward_headers: [unit, key]";
    const UNACKNOWLEDGED: u64 = 1;
    const REFUSAL: (&str, &str) = ("too_large", "413 Request Entity Too Large");

    async fn start() -> Self {
        let (port, source, folder) = (
            PortLease::take(),
            PortLease::take(),
            TempDir::new().unwrap(),
        );
        let (app, to_bridge) = (HttpApp::start().await, Proxy::start(source.port()).await);
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path tmp;"))
            .concat();
        let config = format!(
            "daemon off; master_process off; pid pid; events {{ worker_connections 1000; }}\n\
             http {{ access_log off; client_max_body_size 4k; {temporary}\n\
             server {{ listen 127.0.0.1:{};\n\
             if ($remote_user = nobody) {{ return 401; }}\n\
             location /app/ {{ proxy_pass http://127.0.0.1:{}/; }}\n\
             location /bridge/ {{ proxy_pass http://127.0.0.1:{}/; }}\n\
             location /discard {{ return 200; }} }} }}\n",
            port.port(),
            app.port(),
            to_bridge.port(),
        );
        std::fs::write(folder.path().join("nginx.conf"), config).unwrap();
        let mut command = installed("nginx");
        command
            .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
            .arg(folder.path());
        let server = Server::listening(&mut command, &folder.path().join("log"), port.port()).await;
        Self {
            server,
            command,
            proxy: Proxy::start(port.port()).await,
            port,
            app,
            source: (source, to_bridge),
            client: JoinSet::new(),
            folder,
        }
    }

    fn destination(&self) -> (String, &Proxy) {
        (
            format!("http://127.0.0.1:{}/app/", self.proxy.port()),
            &self.proxy,
        )
    }

    fn source(&self) -> (String, &Proxy) {
        (
            format!("http://127.0.0.1:{}", self.source.0.port()),
            &self.source.1,
        )
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("numbers", "bad".repeat(2_000))
    }

    async fn kill(&mut self) {
        self.server.kill().await;
    }

    async fn restart(&mut self) {
        self.server = Server::listening(
            &mut self.command,
            &self.folder.path().join("log"),
            self.port.port(),
        )
        .await;
    }

    async fn set_full(&self, full: bool) {
        self.app.answer(move |_, _| {
            if full {
                "507 Insufficient Storage"
            } else {
                "200 OK"
            }
            .to_owned()
        });
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        self.app.answer(move |head, _| {
            let is_missing = missing && head.target.ends_with(topic);
            if is_missing {
                "404 Not Found"
            } else {
                "200 OK"
            }
            .to_owned()
        });
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        let accepted = self.app.accepted().into_iter();
        accepted
            .filter(|(head, _)| head.target.ends_with(topic))
            .map(|(head, payload)| ServerMessage {
                payload,
                headers: head.headers.into_iter().collect(),
            })
            .collect()
    }

    /// A client repeats each request with its idempotency key until the answer is 202.
    async fn feed(&mut self, numbers: Range<u64>) {
        std::mem::take(&mut self.client).join_all().await;
        let port = self.port();
        self.client.spawn(async move {
            for number in numbers.map(|number| number.to_string()) {
                let headers = [("unit", "K"), ("idempotency-key", number.as_str())];
                while !http::request(port, "POST", "/bridge/numbers", &headers, &number)
                    .await
                    .is_ok_and(|answer| answer.status == 202)
                {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            }
        });
    }
}
