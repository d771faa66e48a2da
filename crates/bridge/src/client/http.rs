//! An HTTP/1.1 client for the admin API. Each request has its own connection, and each step has a
//! deadline. The client follows no redirects.
//!
//! An address may lead to several replicas. Once an answer has covered only one of them, all further
//! requests are for that replica. The client repeats a request only if another replica has refused it for
//! this reason.

use std::cell::{Cell, RefCell};
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use bridge_dlq_admin::client::{JOB_HEADER, REPLICA_HEADER, SUDO_HEADER};
use bridge_dlq_admin::{AdminSocket, OfflineApi};
use bridge_net::TcpDialer;
use bridge_net::dial::{DialError, DialTarget, RESOLVING};
use bridge_net::http::{HttpConnection, HttpError};
use bridge_net::keys::{Tls, Trust};
use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::{HeaderMap, Method, Request, Response, StatusCode};
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use tokio::net::UnixStream;
use tokio::time::timeout;

use super::error::{ClientError, ProblemResponse, Target};
use super::token::AdminToken;
use crate::client::listener_url::ListenerUrl;
use crate::exit::FAILED as EXIT_SOME_NOT;
use crate::output;

/// How long it may take to connect and to set up TLS.
const CONNECT: Duration = Duration::from_secs(10);
/// The largest answer that is read into memory: twice an MQTT message of the largest size, in JSON.
const LARGEST: usize = 1 << 30;
/// The largest answer to a refused request.
const LARGEST_PROBLEM: usize = 64 << 10;
/// How long a request is repeated until it reaches its replica, and the pause between two attempts.
const REPEAT_TIMEOUT: Duration = Duration::from_secs(10);
const REPEAT_PAUSE: Duration = Duration::from_millis(10);

/// Sends requests of the admin API to one bridge, or to a data folder.
pub(crate) struct ApiConnection {
    target: Target,
    way: ApiTarget,
    time_limit: Duration,
    replica: ChosenReplica,
}

/// The replica that the requests of a command are for.
#[derive(Default)]
struct ChosenReplica {
    name: RefCell<Option<HeaderValue>>,
    /// Whether the output of the command names the replica itself.
    is_named: Cell<bool>,
}

/// How requests are sent.
enum ApiTarget {
    /// To a running bridge.
    Network {
        place: ListenerUrl,
        token: AdminToken,
        tls: Option<Box<Tls>>,
        dialer: TcpDialer,
    },
    /// To the socket of the bridge that uses this data folder.
    Socket(PathBuf),
    /// To the admin API inside this process, which works on a data folder.
    InProcess(Arc<OfflineApi>),
}

/// A complete answer.
#[derive(Debug)]
pub(crate) struct ApiResponse {
    /// 200, or 207 if something was not done.
    pub(crate) status: StatusCode,
    /// The JSON of the answer.
    pub(crate) body: Value,
}

impl ApiResponse {
    /// The exit status of the command that sent the request.
    pub(crate) fn exit_code(&self) -> ExitCode {
        ExitCode::from(if self.status == StatusCode::OK {
            0
        } else {
            EXIT_SOME_NOT
        })
    }
}

/// An answer that is read piece by piece.
pub(crate) struct ResponseStream<'a> {
    client: &'a ApiConnection,
    reply: ApiReply,
}

/// The head of an answer, and the rest of it.
struct ApiReply {
    status: StatusCode,
    job: Option<HeaderValue>,
    body: Incoming,
    /// The body ends with the connection.
    _connection: HttpConnection,
}

impl ApiConnection {
    pub(super) fn new(
        place: ListenerUrl,
        token: AdminToken,
        tls: Option<Tls>,
        time_limit: Duration,
    ) -> Self {
        Self {
            target: Target::Bridge(place.clone()),
            way: ApiTarget::Network {
                dialer: TcpDialer::with_addresses(place.known_addresses.clone()),
                place,
                token,
                tls: tls.map(Box::new),
            },
            time_limit,
            replica: ChosenReplica::default(),
        }
    }

    /// A client for the bridge that runs with the data folder `folder`.
    pub(super) fn at_socket(folder: PathBuf, time_limit: Duration) -> Self {
        Self {
            target: Target::Socket(folder.clone()),
            way: ApiTarget::Socket(folder),
            time_limit,
            replica: ChosenReplica::default(),
        }
    }

    /// A client for `offline`, the admin API inside this process, which works on `folder`.
    pub(crate) fn in_process(
        folder: PathBuf,
        offline: Arc<OfflineApi>,
        time_limit: Duration,
    ) -> Self {
        Self {
            target: Target::Folder(folder),
            way: ApiTarget::InProcess(offline),
            time_limit,
            replica: ChosenReplica::default(),
        }
    }

    /// The bridge or the folder that this client asks.
    pub(crate) const fn target(&self) -> &Target {
        &self.target
    }

    /// Whether the admin API is inside this process, so that its jobs end with this process.
    pub(crate) const fn is_in_process(&self) -> bool {
        matches!(self.way, ApiTarget::InProcess(_))
    }

    /// Lets the next request go to any replica. From now on, the command has to say itself which one has answered.
    pub(crate) fn choose_replica_anew(&self) {
        self.replica.name.take();
        self.replica.is_named.set(true);
    }

    /// Sends a GET request.
    pub(crate) async fn get(&self, path: &str) -> Result<ApiResponse, ClientError> {
        let request = self.request(Method::GET, path, None);
        self.whole(request, self.time_limit, false).await
    }

    /// Sends a POST request with JSON, for a change. The answer may take `longer` than usual.
    pub(crate) async fn post(
        &self,
        path: &str,
        body: &Value,
        longer: Duration,
    ) -> Result<ApiResponse, ClientError> {
        let body = ("application/json", Bytes::from(body.to_string()));
        self.change(Method::POST, path, Some(body), longer).await
    }

    /// Sends a request for a change, with any body. The answer may take `longer` than usual.
    pub(crate) async fn change(
        &self,
        method: Method,
        path: &str,
        body: Option<(&'static str, Bytes)>,
        longer: Duration,
    ) -> Result<ApiResponse, ClientError> {
        let request = self.request(method, path, body);
        self.whole(request, self.time_limit + longer, true).await
    }

    /// Asks what a reload with the configuration `file` would change.
    pub(crate) async fn plan(&self, file: Bytes) -> Result<ApiResponse, ClientError> {
        let body = Some(("application/yaml", file));
        let request = self.request(Method::POST, "/api/v1/config/plan", body);
        self.whole(request, self.time_limit, false).await
    }

    /// Sends a GET request, and returns the answer as a stream.
    pub(crate) async fn stream(&self, path: &str) -> Result<ResponseStream<'_>, ClientError> {
        let request = self.request(Method::GET, path, None);
        let reply = self.exchange(request, self.time_limit, false).await?;
        Ok(ResponseStream {
            client: self,
            reply,
        })
    }

    fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<(&'static str, Bytes)>,
    ) -> Request<Bytes> {
        let (media, body) = body.map_or((None, Bytes::new()), |(media, body)| (Some(media), body));
        let mut request = Request::new(body);
        *request.method_mut() = method;
        // The path is always valid: it consists of fixed text, checked names and encoded values.
        *request.uri_mut() = path.parse().unwrap_or_default();
        let headers = request.headers_mut();
        if let Some(media) = media {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media));
        }
        if let ApiTarget::Network { token, .. } = &self.way {
            let bearer = format!("Bearer {}", token.text.expose());
            if let Ok(mut bearer) = HeaderValue::try_from(bearer) {
                bearer.set_sensitive(true);
                headers.insert(header::AUTHORIZATION, bearer);
            }
        }
        if let (ApiTarget::Socket(_), Ok(caller)) = (&self.way, std::env::var("SUDO_USER"))
            && let Ok(caller) = HeaderValue::try_from(caller)
        {
            headers.insert(SUDO_HEADER, caller);
        }
        request
    }

    async fn whole(
        &self,
        request: Request<Bytes>,
        time_limit: Duration,
        changing: bool,
    ) -> Result<ApiResponse, ClientError> {
        let mut reply = self.exchange(request, time_limit, changing).await?;
        let bytes = self.collect(&mut reply.body, LARGEST, changing).await?;
        let status = reply.status;
        let body = serde_json::from_slice(&bytes);
        let body = body.map_err(|_| self.foreign(format!("{status}, but not with JSON")))?;
        Ok(ApiResponse { status, body })
    }

    /// Sends the request. Returns an error if the status does not mean success.
    async fn exchange(
        &self,
        mut request: Request<Bytes>,
        time_limit: Duration,
        changing: bool,
    ) -> Result<ApiReply, ClientError> {
        if let Some(replica) = self.replica.name.borrow().clone() {
            request.headers_mut().insert(REPLICA_HEADER, replica);
        }
        let began = std::time::Instant::now();
        let (response, connection) = loop {
            let mut connection = self.connect().await?;
            let response = connection.send(request.clone(), time_limit).await;
            let response = response.map_err(|error| self.broken(error, changing))?;
            let is_misdirected = response.status() == StatusCode::MISDIRECTED_REQUEST
                && is_problem(response.headers());
            if !is_misdirected || began.elapsed() >= REPEAT_TIMEOUT {
                break (response, connection);
            }
            tokio::time::sleep(REPEAT_PAUSE).await;
        };
        if let Some(replica) = response.headers().get(REPLICA_HEADER) {
            self.replica.choose(replica);
        }
        let status = response.status();
        if !status.is_success() {
            return Err(self.refusal(response, changing).await?);
        }
        Ok(ApiReply {
            status,
            job: response.headers().get(JOB_HEADER).cloned(),
            body: response.into_body(),
            _connection: connection,
        })
    }

    async fn refusal(
        &self,
        response: Response<Incoming>,
        changing: bool,
    ) -> Result<ClientError, ClientError> {
        let (head, mut body) = response.into_parts();
        if !is_problem(&head.headers) {
            return Ok(self.foreign(format!("{}", head.status)));
        }
        let bytes = self.collect(&mut body, LARGEST_PROBLEM, changing).await?;
        let problem = serde_json::from_slice::<ProblemResponse>(&bytes);
        let mut problem = problem.map_err(|_| self.foreign(format!("{}", head.status)))?;
        problem.status = head.status.as_u16();
        let after = head.headers.get(header::RETRY_AFTER);
        problem.retry_after = after.and_then(|value| value.to_str().ok()?.parse().ok());
        let token = match &self.way {
            ApiTarget::Network { token, .. } => Some(token.source.clone()),
            ApiTarget::Socket(_) | ApiTarget::InProcess(_) => None,
        };
        Ok(ClientError::Refused {
            target: self.target.clone(),
            problem: Box::new(problem),
            token,
        })
    }

    async fn collect(
        &self,
        body: &mut Incoming,
        most: usize,
        changing: bool,
    ) -> Result<Vec<u8>, ClientError> {
        let mut bytes = Vec::new();
        while let Some(piece) = self.next(body, changing).await? {
            if bytes.len() + piece.len() > most {
                return Err(self.foreign(format!("the answer has more than {most} bytes")));
            }
            bytes.extend_from_slice(&piece);
        }
        Ok(bytes)
    }

    async fn next(
        &self,
        body: &mut Incoming,
        changing: bool,
    ) -> Result<Option<Bytes>, ClientError> {
        loop {
            let frame = timeout(self.time_limit, body.frame()).await;
            let frame = frame.map_err(|_| ClientError::Timeout {
                target: self.target.clone(),
                time_limit: self.time_limit,
                changing,
            })?;
            let Some(frame) = frame else {
                return Ok(None);
            };
            let frame = frame.map_err(|error| self.broken(error.into(), changing))?;
            // Skip trailers.
            if let Ok(data) = frame.into_data() {
                return Ok(Some(data));
            }
        }
    }

    async fn connect(&self) -> Result<HttpConnection, ClientError> {
        let connection = match &self.way {
            ApiTarget::Socket(folder) => {
                HttpConnection::over(socket(folder).await?, "localhost").await
            }
            ApiTarget::InProcess(offline) => {
                HttpConnection::over(offline.connect(), "localhost").await
            }
            ApiTarget::Network {
                place, tls, dialer, ..
            } => {
                let target = DialTarget {
                    address: &place.address,
                    tls: tls.as_deref(),
                    proxy: None,
                    timeout: CONNECT,
                };
                HttpConnection::open(dialer, target).await
            }
        };
        connection.map_err(|error| self.broken(error, false))
    }

    fn broken(&self, error: HttpError, changing: bool) -> ClientError {
        let target = self.target.clone();
        let why = match (error, &self.way) {
            (HttpError::Dial(error), ApiTarget::Network { place, .. }) => {
                return unreachable(place.clone(), error);
            }
            (HttpError::Timeout(idle), _) => {
                return ClientError::Timeout {
                    target,
                    time_limit: idle.0,
                    changing,
                };
            }
            (HttpError::Connection(error), _) if error.is_parse() => {
                return self.foreign("it does not speak HTTP".to_owned());
            }
            (HttpError::Connection(error), _) => {
                let cause = std::error::Error::source(&error);
                cause.map_or_else(|| error.to_string(), ToString::to_string)
            }
            (error, _) => error.to_string(),
        };
        ClientError::Lost {
            target,
            why,
            changing,
        }
    }

    /// Reads a part of an answer. An error means that the bridge has another version.
    pub(crate) fn decode<'a, T, V>(&self, value: V) -> Result<T, ClientError>
    where
        T: Deserialize<'a>,
        V: Deserializer<'a, Error = serde_json::Error>,
    {
        let foreign = |error| self.foreign(format!("the answer has another format: {error}"));
        T::deserialize(value).map_err(foreign)
    }

    fn foreign(&self, why: String) -> ClientError {
        ClientError::UnexpectedResponse {
            target: self.target.clone(),
            why,
        }
    }
}

impl ChosenReplica {
    /// Says once that the command concerns only this replica, before the command prints its answer.
    fn choose(&self, name: &HeaderValue) {
        if self.name.replace(Some(name.clone())).is_none() && !self.is_named.get() {
            let name = output::escape(&String::from_utf8_lossy(name.as_bytes()));
            // A closed stderr must not hide the result of a change.
            let _ = output::eprint(format!("this command covers only replica {name}\n"));
        }
    }
}

impl ResponseStream<'_> {
    /// The id of the job that writes the answer, if there is one.
    pub(crate) fn job(&self) -> Option<&str> {
        self.reply.job.as_ref()?.to_str().ok()
    }

    /// The next piece, or `None` at the end. A connection that ends earlier is an error.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, ClientError> {
        self.client.next(&mut self.reply.body, false).await
    }
}

/// Connects to the bridge that runs with the data folder `folder`.
async fn socket(folder: &Path) -> Result<UnixStream, ClientError> {
    let connected = AdminSocket::connect(folder).await;
    connected.map_err(|error| ClientError::Socket {
        folder: folder.to_owned(),
        error,
    })
}

fn unreachable(place: ListenerUrl, error: DialError) -> ClientError {
    match error {
        DialError::Name { error, .. } => ClientError::Host { place, error },
        DialError::Connect { at, error } => ClientError::Connect {
            place,
            address: at,
            error,
        },
        DialError::Silent { at } => ClientError::Connect {
            place,
            address: at,
            error: io::ErrorKind::TimedOut.into(),
        },
        DialError::NoAddress { .. }
        | DialError::TimedOut {
            doing: RESOLVING, ..
        } => ClientError::Host {
            place,
            error: io::Error::other(error),
        },
        error => ClientError::Tls {
            place,
            error: io::Error::other(error),
        },
    }
}

fn is_problem(headers: &HeaderMap) -> bool {
    let media = headers.get(header::CONTENT_TYPE);
    media.is_some_and(|media| media.as_bytes().starts_with(b"application/problem+json"))
}

/// TLS that trusts the certificates in `ca`, or else those that the operating system trusts.
pub(crate) fn tls(ca: Option<&Path>, crl: Option<&Path>) -> anyhow::Result<Tls> {
    let tls = Tls {
        trust: ca.map_or(Trust::System, |ca| Trust::File(ca.to_owned())),
        revocations: crl.map(Path::to_owned),
        ..Tls::default()
    };
    // A wrong file is reported before any connection is tried.
    tls.check_trust_files()?;
    Ok(tls)
}

#[cfg(test)]
mod tests;
