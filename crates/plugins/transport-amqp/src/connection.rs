//! One connection to RabbitMQ. `lapin` does not reconnect; the session does.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::{Duration, Instant};

use async_rs::util::RuntimeParts;
use async_rs::{Runtime, Tokio};
use bridge_transport_kit::credentials::{Credentials, Login};
use bridge_transport_kit::{IdleTimeout, LinkFault, Url};
use futures_util::{Stream, StreamExt as _};

use lapin::protocol::{AMQPErrorKind, AMQPSoftError};
use lapin::uri::{AMQPUri, SASLMechanism};
use lapin::{AsyncTcpStream, Channel, Connection, ConnectionProperties, ErrorKind, Event};
use parking_lot::Mutex;
use percent_encoding::percent_decode_str;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::compat::TokioAsyncReadCompatExt as _;
use tokio_util::task::AbortOnDropHandle;

use crate::frames::FrameRepair;
use crate::stream::{LastRead, LimitedStream, ReadBudget, SessionReactor};
use crate::{AmqpSettings, MAX_NAME};

/// How soon the session looks again whether an alarm has ended. That costs the server nothing.
const ALARM_PAUSE: Duration = Duration::from_secs(1);

/// How long the answer to a new secret is waited for.
const UPDATE_WAIT: Duration = Duration::from_secs(1);
/// RabbitMQ keeps a connection whose token has expired, and refuses each message with these words. Its code is
/// that of a forbidden routing key, but the fault is one of the login (I35).
const TOKEN_EXPIRED: &str = "token has expired";

pub(crate) struct AmqpConnection {
    pub(crate) settings: Arc<AmqpSettings>,
    pub(crate) connection: Arc<Connection>,
    pub(crate) read_budget: Arc<ReadBudget>,
    /// The largest message that the server may send, in bytes.
    pub(crate) max_message_size: Arc<AtomicUsize>,
    last_read: LastRead,
    /// Why the connection cannot be used at present.
    fault: watch::Receiver<Option<LinkFault>>,
    _events: AbortOnDropHandle<()>,
}

/// The server has closed a channel, and the connection goes on.
#[derive(Debug, Clone)]
pub(crate) struct ChannelClose {
    pub(crate) code: AMQPSoftError,
    pub(crate) detail: String,
}

impl AmqpConnection {
    pub(crate) async fn open(settings: &Arc<AmqpSettings>) -> Result<Self, LinkFault> {
        let login = &settings.login(settings.options.login.secret());
        let attempt = |credentials: Arc<Credentials>| {
            let open_at =
                move |url| Self::open_at(settings.clone(), url, login, credentials.clone());
            settings.connect_to_any(open_at)
        };
        login.log_in(attempt).await
    }

    async fn open_at(
        settings: Arc<AmqpSettings>,
        url: &Url,
        login: &Login,
        credentials: Arc<Credentials>,
    ) -> Result<Self, LinkFault> {
        let (uri, accepted) = (uri(&settings, url, &credentials), login.watch_accepted());
        let stream = settings.dial_at(&url.address, login, &credentials).await?;
        let read_budget = Arc::new(ReadBudget::new());
        let last_read = Arc::new(Mutex::new(Instant::now()));
        let max_message_size = Arc::new(AtomicUsize::new(
            settings.options.limit.bytes(settings.memory),
        ));
        let frames = FrameRepair::new(max_message_size.clone());
        let stream = LimitedStream::new(stream, frames, read_budget.clone(), last_read.clone());
        let stream = Mutex::new(Some(stream.compat()));
        let once = async move |_, _| {
            let stream = stream.lock().take().map(AsyncTcpStream::Plain);
            stream.ok_or_else(|| io::Error::from(io::ErrorKind::ConnectionAborted).into())
        };
        let tokio = Tokio::current();
        let runtime = Runtime::new(RuntimeParts::new(tokio.clone(), SessionReactor(tokio)));
        let name = format!("{} ({})", settings.bridge, settings.instance);
        let properties = ConnectionProperties::default().with_connection_name(name.into());
        let connecting = Connection::connector(uri, runtime, once, properties);
        let connection = connecting.await.map_err(|error| match error.kind() {
            ErrorKind::ProtocolError(_) => fault(&error),
            _ => LinkFault::Unavailable(format!(
                "{error}; is this the AMQP port, and does it need amqps:// or a client certificate?"
            )),
        })?;
        let (report, fault) = watch::channel(None);
        let (events, connection) = (connection.events_listener(), Arc::new(connection));
        let renewal = renew_secret(connection.clone(), login.clone(), credentials, accepted);
        let events = tokio::spawn(async move {
            tokio::select! {
                biased;
                () = follow(events, &report) => {}
                fault = renewal => drop(report.send_replace(Some(fault))),
            }
        });
        Ok(Self {
            settings,
            connection,
            read_budget,
            max_message_size,
            last_read,
            fault,
            _events: AbortOnDropHandle::new(events),
        })
    }

    /// Waits for the answer to a request of `bytes`, unless the server has an alarm. Moving bytes do not
    /// extend the time, because heartbeats also come while an answer is missing.
    pub(crate) async fn wait<T>(
        &self,
        bytes: u64,
        answer: impl Future<Output = T>,
    ) -> Result<T, LinkFault> {
        let limit = self.settings.answer_timeout_for(bytes);
        tokio::select! {
            biased;
            answer = timeout(limit, answer) => Ok(answer.map_err(|_| IdleTimeout(limit))?),
            fault = self.until(|_| true) => Err(fault),
        }
    }

    /// Waits for the answer to a method, which may close its channel.
    pub(crate) async fn try_request<T>(
        &self,
        method: impl Future<Output = lapin::Result<T>>,
    ) -> Result<Result<T, ChannelClose>, LinkFault> {
        match self.wait(0, method).await? {
            Ok(answer) => Ok(Ok(answer)),
            Err(error) => ChannelClose::of(&error).map(Err),
        }
    }

    /// Waits for the answer to a method that has to succeed.
    pub(crate) async fn request<T>(
        &self,
        method: impl Future<Output = lapin::Result<T>>,
    ) -> Result<T, LinkFault> {
        self.wait(0, method).await?.map_err(|error| fault(&error))
    }

    pub(crate) async fn channel(&self) -> Result<Channel, LinkFault> {
        self.request(self.connection.create_channel()).await
    }

    /// Fails if the connection is lost, or if the server has an alarm.
    pub(crate) fn check(&self) -> Result<(), LinkFault> {
        self.fault.borrow().clone().map_or(Ok(()), Err)
    }

    /// If the line has fallen silent: the latest time at which RabbitMQ gives up this connection.
    ///
    /// RabbitMQ does so at most three heartbeats after its last read. It sends something twice in each
    /// heartbeat, so the silence has begun at most half a heartbeat after our last read.
    pub(crate) fn server_timeout(&self) -> Option<Instant> {
        let heartbeat = Duration::from_secs(self.connection.configuration().heartbeat().into());
        let last_read = *self.last_read.lock();
        (last_read.elapsed() > heartbeat).then(|| last_read + heartbeat * 7 / 2)
    }

    pub(crate) async fn lost(&self) -> LinkFault {
        self.until(|fault| !matches!(fault, LinkFault::Overloaded { .. }))
            .await
    }

    async fn until(&self, is_wanted: fn(&LinkFault) -> bool) -> LinkFault {
        let mut faults = self.fault.clone();
        let fault = faults.wait_for(|fault| fault.as_ref().is_some_and(is_wanted));
        let fault = fault.await.ok().and_then(|fault| fault.clone());
        fault.unwrap_or_else(|| LinkFault::unavailable("the connection has ended"))
    }
}

impl Drop for AmqpConnection {
    fn drop(&mut self) {
        // The thread of `lapin` ends when it reads the answer to its close.
        self.read_budget.set(ReadBudget::UNLIMITED);
    }
}

impl ChannelClose {
    /// Any other error is a fault of the connection.
    pub(crate) fn of(error: &lapin::Error) -> Result<Self, LinkFault> {
        if let ErrorKind::ProtocolError(reply) = error.kind()
            && let AMQPErrorKind::Soft(code) = reply.kind()
            && !reply.get_message().as_str().contains(TOKEN_EXPIRED)
        {
            return Ok(Self {
                code: code.clone(),
                detail: describe(error),
            });
        }
        Err(fault(error))
    }
}

/// The virtual host; `None` if the path is not one name. An empty path means `/`, as in most clients.
pub(crate) fn vhost(url: &Url) -> Option<String> {
    let path = url.path.expose().strip_prefix('/')?;
    let name = percent_decode_str(path).decode_utf8().ok()?;
    (!path.contains(['/', '?']) && name.len() <= MAX_NAME)
        .then(|| if name.is_empty() { "/" } else { &name }.to_owned())
}

/// The login and the virtual host. `lapin` does not use the address.
fn uri(settings: &AmqpSettings, url: &Url, credentials: &Credentials) -> AMQPUri {
    let mut uri = AMQPUri {
        vhost: vhost(url).unwrap_or_default(),
        ..AMQPUri::default()
    };
    // A connection that is silent for two such times counts as lost.
    uri.query.heartbeat = u16::try_from(settings.answer_timeout.as_secs().clamp(10, 120) / 2).ok();
    let (username, secret) = (settings.options.login.username(), credentials.secret());
    // RabbitMQ ignores the user name beside a token.
    if username.is_some() || secret.is_some() {
        (username.unwrap_or_default()).clone_into(&mut uri.authority.userinfo.username);
        uri.authority.userinfo.password =
            secret.map_or_else(String::new, |it| it.expose().to_owned());
    } else if credentials.certificate().is_some() {
        uri.query.auth_mechanism = Some(SASLMechanism::External);
    }
    uri
}

/// Gives the open connection each new secret that another login has shown to work. A wrong one would end the
/// connection. Returns when the token has expired, or when the server refuses the secret.
async fn renew_secret(
    connection: Arc<Connection>,
    login: Login,
    mut in_use: Arc<Credentials>,
    mut accepted: watch::Receiver<Option<Arc<Credentials>>>,
) -> LinkFault {
    loop {
        let next = tokio::select! {
            biased;
            Ok(()) = accepted.changed() => accepted.borrow().clone(),
            () = login.expired(&in_use) => return LinkFault::unavailable("the token has expired, and there is no new one"),
        };
        let Some(next) = next else { continue };
        if let Some(secret) = next.secret().filter(|it| Some(*it) != in_use.secret()) {
            let updating = connection.update_secret(secret.expose().into(), "renewed".into());
            // While the memory is full or the server has an alarm, the answer does not come.
            if let Ok(Err(error)) = timeout(UPDATE_WAIT, updating).await {
                return LinkFault::Unavailable(describe(&error));
            }
        }
        in_use = next;
    }
}

/// Reports alarms, and ends with the connection.
async fn follow(events: impl Stream<Item = Event>, report: &watch::Sender<Option<LinkFault>>) {
    let mut events = std::pin::pin!(events);
    while let Some(event) = events.next().await {
        match event {
            Event::ConnectionBlocked(reason) => {
                report.send_replace(Some(LinkFault::Overloaded {
                    detail: format!("RabbitMQ blocks all publishers: {reason}"),
                    retry_after: Some(ALARM_PAUSE),
                }));
            }
            Event::ConnectionUnblocked => drop(report.send_replace(None)),
            Event::Error(error) if !error.is_amqp_soft_error() => {
                report.send_replace(Some(fault(&error)));
                return;
            }
            _ => {}
        }
    }
}

fn fault(error: &lapin::Error) -> LinkFault {
    if error.is_amqp_soft_error() {
        return LinkFault::Unavailable(describe(error));
    }
    LinkFault::Closed(describe(error))
}

fn describe(error: &lapin::Error) -> String {
    match error.kind() {
        ErrorKind::ProtocolError(reply) => format!("{} {}", reply.get_id(), reply.get_message()),
        ErrorKind::IOError(error) => format!("the connection has ended: {error}"),
        _ => error.to_string(),
    }
}
