//! One connection to a NATS server. The client does not reconnect; the session does.

use std::error::Error as _;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_nats::jetstream::response::Response;
use async_nats::{
    Client, ConnectError, ConnectErrorKind, ConnectOptions, Event, Request, RequestErrorKind,
};
use bridge_transport_kit::credentials::Credentials;
use bridge_transport_kit::keys::Password;
use bridge_transport_kit::{DialError, IdleTimeout, LinkFault, Url};
use futures_util::FutureExt as _;
use futures_util::future::select_all;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::{broadcast, watch};
use tokio::time::{sleep, timeout};

use crate::NatsSettings;

/// No server has this address. The client has no setting that turns its reconnects off, and after
/// one it would send later messages without those that were lost with the connection (I08).
const NOWHERE: &str = "127.0.0.1:0";

/// A cluster drops requests to its API while it elects a leader. So a request without an answer is sent again
/// after this time, up to [`MAX_REQUESTS`] times. The first answer counts.
const REPEAT_INTERVAL: Duration = Duration::from_secs(2);
const MAX_REQUESTS: u32 = 8;

pub(crate) struct NatsConnection {
    pub(crate) settings: Arc<NatsSettings>,
    pub(crate) client: Client,
    violations: broadcast::Sender<Violation>,
    state: watch::Receiver<ConnectionState>,
}

/// The server has refused a subject, with these words. It gives no code, and no other answer.
#[derive(Debug, Clone)]
pub(crate) struct Violation(pub(crate) String);

/// Why the API of JetStream refuses a request.
#[derive(Debug)]
pub(crate) struct ApiRefusal {
    /// Set if the API has answered.
    pub(crate) code: Option<async_nats::jetstream::ErrorCode>,
    pub(crate) is_forbidden: bool,
    pub(crate) detail: String,
}

impl From<String> for ApiRefusal {
    fn from(detail: String) -> Self {
        Self {
            code: None,
            is_forbidden: false,
            detail,
        }
    }
}

#[derive(Debug, Default)]
struct ConnectionState {
    has_ended: bool,
    /// The last `-ERR`, which usually explains the close.
    last_error: Option<String>,
}

impl NatsConnection {
    pub(crate) async fn open(settings: &Arc<NatsSettings>) -> Result<Self, LinkFault> {
        let own = &settings.options;
        let file = Password::from_settings(None, own.credentials_file.as_ref());
        let login = settings.login(own.token.secret(&own.login).or(file.map(Into::into)));
        let attempt = |credentials: Arc<Credentials>| {
            settings.connect_to_any(move |url| {
                Self::open_at(settings.clone(), url, credentials.clone())
            })
        };
        Box::pin(login.log_in(attempt)).await
    }

    async fn open_at(
        settings: Arc<NatsSettings>,
        url: &Url,
        credentials: Arc<Credentials>,
    ) -> Result<Self, LinkFault> {
        let ((report, state), violations) = (
            watch::channel(ConnectionState::default()),
            broadcast::Sender::new(1_024),
        );
        let refused = violations.clone();
        let options = options(&settings, &credentials)?.event_callback(move |event| {
            match event {
                Event::ServerError(error) => {
                    let words = error.to_string();
                    let words = words.trim_start_matches("nats: ").to_owned();
                    if words.starts_with("Permissions Violation") {
                        // Nobody may be waiting for an answer.
                        let _ = refused.send(Violation(words));
                    } else {
                        report.send_modify(|state| state.last_error = Some(words));
                    }
                }
                Event::Disconnected | Event::Closed => report.send_modify(|it| it.has_ended = true),
                _ => {}
            }
            std::future::ready(())
        });
        let connecting = options.connect(url.address.to_string());
        let client = connecting.await.map_err(|error| connect_fault(&error))?;
        let pool = client.set_server_pool(NOWHERE).await;
        pool.map_err(LinkFault::unavailable)?;
        Ok(Self {
            settings,
            client,
            violations,
            state,
        })
    }

    /// The violations from now on.
    pub(crate) fn violations(&self) -> broadcast::Receiver<Violation> {
        self.violations.subscribe()
    }

    /// The subject of a request to the API of JetStream.
    pub(crate) fn api(&self, path: &str) -> String {
        match &self.settings.options.domain {
            Some(domain) => format!("$JS.{domain}.API.{path}"),
            None => format!("$JS.API.{path}"),
        }
    }

    pub(crate) async fn request<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &(impl Serialize + Sync),
    ) -> Result<Result<T, ApiRefusal>, LinkFault> {
        let refusal = |code, detail: String| {
            Ok(Err(ApiRefusal {
                code,
                ..ApiRefusal::from(detail)
            }))
        };
        let body = serde_json::to_vec(body).map_err(LinkFault::unavailable)?;
        let subject = self.api(path);
        let mut attempts = Vec::new();
        for number in 0..MAX_REQUESTS {
            let request = self.round_trip(&subject, body.clone());
            attempts.push(Box::pin(sleep(REPEAT_INTERVAL * number).then(|()| request)));
        }
        let reply = select_all(attempts).await.0?;
        match reply.map(|reply| serde_json::from_slice(&reply.payload)) {
            Ok(Ok(Response::Ok(value))) => Ok(Ok(value)),
            Ok(Ok(Response::Err { error })) => refusal(Some(error.error_code()), error.to_string()),
            Ok(Err(error)) => refusal(None, format!("the answer to {subject} is invalid: {error}")),
            Err(refusal) => Ok(Err(refusal)),
        }
    }

    /// For a lookup that the bridge can do without. Nobody answers it while a cluster elects a leader, and that
    /// must not end the connection (I28).
    pub(crate) async fn if_answered<T>(
        &self,
        lookup: impl Future<Output = Result<T, LinkFault>>,
    ) -> Result<Option<T>, LinkFault> {
        timeout(self.settings.answer_timeout / 4, lookup)
            .await
            .ok()
            .transpose()
    }

    /// Publishes a message, and waits for the reply.
    pub(crate) async fn round_trip(
        &self,
        subject: &str,
        payload: Vec<u8>,
    ) -> Result<Result<async_nats::Message, ApiRefusal>, LinkFault> {
        let mut violations = self.violations();
        let request = Request::new().payload(payload.into()).timeout(None);
        let reply = tokio::select! {
            reply = self.wait(0, self.client.send_request(subject.to_owned(), request)) => reply?,
            words = forbidden(&mut violations, |it| it == subject) => {
                return Ok(Err(ApiRefusal { is_forbidden: true, ..words?.into() }));
            }
        };
        match reply {
            Ok(reply) => Ok(Ok(reply)),
            Err(error) if error.kind() == RequestErrorKind::NoResponders => Ok(Err(format!(
                "503 no responders for {subject}: is JetStream enabled for this account and `domain`?"
            ).into())),
            Err(_) => Err(self.ended()),
        }
    }

    /// The names of the streams that take messages of `subject`.
    pub(crate) async fn streams(
        &self,
        subject: &str,
    ) -> Result<Result<Vec<String>, ApiRefusal>, LinkFault> {
        #[derive(Deserialize)]
        struct Names {
            streams: Option<Vec<String>>,
        }
        let body = serde_json::json!({ "subject": subject });
        let names = self.request::<Names>("STREAM.NAMES", &body).await?;
        Ok(names.map(|names| names.streams.unwrap_or_default()))
    }

    /// Waits for the answer to a request of `bytes`. The time begins again while bytes arrive, which
    /// may be those of a large message, but at most eight times.
    pub(crate) async fn wait<T>(
        &self,
        bytes: u64,
        answer: impl Future<Output = T>,
    ) -> Result<T, LinkFault> {
        let (limit, mut answer) = (self.settings.answer_timeout_for(bytes), pin!(answer));
        for _ in 0..=8 {
            let before = self.received_bytes();
            tokio::select! {
                biased;
                answer = timeout(limit, &mut answer) => match answer {
                    Ok(answer) => return Ok(answer),
                    // Pings have fewer bytes.
                    Err(_) if self.received_bytes() > before + 1_024 => {}
                    Err(_) => break,
                },
                fault = self.lost() => return Err(fault),
            }
        }
        Err(IdleTimeout(limit).into())
    }

    fn received_bytes(&self) -> u64 {
        self.client.statistics().in_bytes.load(Ordering::Relaxed)
    }

    pub(crate) async fn lost(&self) -> LinkFault {
        // An error means that the client has ended too.
        let _ = self.state.clone().wait_for(|state| state.has_ended).await;
        self.ended()
    }

    pub(crate) fn ended(&self) -> LinkFault {
        LinkFault::Closed(match &self.state.borrow().last_error {
            Some(words) => format!("the connection has ended; the last error was: {words}"),
            None => "the connection has ended".to_owned(),
        })
    }
}

impl Violation {
    /// The subject that the user may not publish to. Without the right to subscribe to its inbox, it
    /// gets no answer at all.
    pub(crate) fn subject(&self) -> Result<String, LinkFault> {
        match self.0.split_once("Publish to ") {
            Some((_, quoted)) => Ok(serde_json::from_str(quoted).unwrap_or_default()),
            None => Err(LinkFault::Unavailable(format!(
                "{}; allow it, or set `inbox_prefix`",
                self.0
            ))),
        }
    }
}

/// Completes with the words of the server when it refuses one of the wanted subjects.
pub(crate) async fn forbidden(
    violations: &mut broadcast::Receiver<Violation>,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<String, LinkFault> {
    loop {
        // The connection has the sender, so an error only means that some were missed.
        if let Ok(violation) = violations.recv().await
            && is_wanted(&violation.subject()?)
        {
            return Ok(violation.0);
        }
    }
}

fn options(
    settings: &NatsSettings,
    credentials: &Credentials,
) -> Result<ConnectOptions, LinkFault> {
    let own = &settings.options;
    let mut options = ConnectOptions::new()
        .name(format!("{} ({})", settings.bridge, settings.instance))
        .custom_inbox_prefix(&own.inbox_prefix)
        .connection_timeout(settings.connect_timeout)
        // The client gives up after three pings, and they wait behind a large message.
        .ping_interval(settings.answer_timeout_for(u64::MAX) / 3)
        .ignore_discovered_servers()
        .max_reconnects(1);
    if let Some((tls, config)) = settings.tls.as_ref().zip(credentials.tls()) {
        options = options
            .require_tls(true)
            .tls_client_config((**config).clone());
        if let Some(name) = &tls.server_name {
            options = options.tls_server_name(name);
        }
        if own.tls_first {
            options = options.tls_first();
        }
    }
    let secret = credentials.secret().map(|it| it.expose().to_owned());
    match (own.login.username(), secret) {
        (Some(name), password) => {
            Ok(options.user_and_password(name.to_owned(), password.unwrap_or_default()))
        }
        (None, Some(token)) if own.credentials_file.is_none() => Ok(options.token(token)),
        (None, Some(seed)) if seed.starts_with("SU") => Ok(options.nkey(seed.trim().to_owned())),
        (None, Some(text)) => options.credentials(&format!("{text}\n")).map_err(|error| {
            LinkFault::Unavailable(format!("`credentials_file` cannot be used: {error}"))
        }),
        (None, None) => Ok(options),
    }
}

fn connect_fault(error: &ConnectError) -> LinkFault {
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    let mut causes = causes.filter_map(|cause| cause.downcast_ref::<io::Error>());
    match causes.find_map(DialError::of_tls) {
        Some(error) => error.into(),
        None => LinkFault::Unavailable(match error.kind() {
            ConnectErrorKind::AuthorizationViolation => {
                "authorization violation; check `credentials_file`, `token` or `username`"
                    .to_owned()
            }
            _ => format!(
                "{error}; is the server running, is this its port, and does it need natss://?"
            ),
        }),
    }
}
