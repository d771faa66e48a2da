//! What a transport implements.

pub(crate) mod health;
pub(crate) mod inbox;
pub(crate) mod settings;

use std::fmt;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use bridge_config::{Cursor, Settings};
use bridge_core::{Answer, BoxFuture, Envelope, Outgoing, Reply, Topic, TopicFilter};
use bridge_net::IdleTimeout;
use bridge_net::dial::DialError;
use bridge_net::http::HttpError;
use parking_lot::Mutex;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use crate::credentials::LoginError;
use crate::keys::KeyError;
use crate::{Roles, RouteContext, SessionSettings, SourceInbox, TableReport, Url};

/// One protocol. The checks do no I/O: they run whenever the configuration is read.
pub trait Transport: Send + Sync + fmt::Debug + 'static {
    /// The fields of a session, beside those that every session has.
    type Options: Settings + PartialEq + fmt::Debug + Send + Sync;

    /// The fields of a binding, beside those that every binding has. A sender finds them in
    /// [`Outgoing::settings`]. The result of each [`TemplateText`](crate::TemplateText) is in
    /// [`Outgoing::parameters`]; in [pairs](bridge_config::types::Pairs), it has the name `<field>.<name>`.
    /// A field `batch` replaces the usual one; then [`Transport::add_defaults`] sets [`Envelope::batch`].
    type Binding: Settings + Serialize + PartialEq + Send + Sync;

    /// The name and the URL schemes of the transport.
    fn description(&self) -> &'static Description;

    /// Checks the rules between the fields of a session, and reports errors in `section`. Each field
    /// alone is already checked.
    fn check_session(
        &self,
        section: &Cursor<'_>,
        settings: &SessionSettings<Self::Options>,
        roles: Roles,
    ) {
        let _ = (section, settings, roles);
    }

    /// Whether clients and servers of this protocol put logins into headers of any name. Then a binding from or
    /// to this transport forwards only the headers that the file lists (I43).
    fn headers_carry_logins(&self) -> bool {
        false
    }

    /// Whether the [target](Description::target) is the path of a request or a file. Then it may have any characters,
    /// and the topic of an outgoing message is percent-encoded: see [`Template::into_path`](bridge_core::Template::into_path).
    fn target_is_path(&self) -> bool {
        false
    }

    /// Adds the headers and parameters that a binding has unless the file says otherwise.
    fn add_defaults(&self, envelope: &mut Envelope, route: &RouteContext<'_>) {
        let _ = (envelope, route);
    }

    /// Checks a binding. `example` is the result of its [target](Description::target) for a topic
    /// that its route takes.
    fn check_binding(&self, section: &Cursor<'_>, example: &Topic, envelope: &Envelope) {
        let _ = (section, example, envelope);
    }

    /// Checks a filter of a route that reads from this transport.
    fn check_filter(&self, item: &Cursor<'_>, filter: &TopicFilter) {
        let _ = (item, filter);
    }

    /// Checks the filters of all routes that read from one session, against each other and its fields.
    fn check_subscriptions(&self, options: &Self::Options, filters: &[(TopicFilter, Cursor<'_>)]) {
        let _ = (options, filters);
    }

    /// The part of the server that `url` selects, such as a database, unless it is the default one. No
    /// message gets from one part to another, so `check` looks for no loop there. Errors show this text.
    fn namespace(&self, url: &Url) -> Option<String> {
        let _ = url;
        None
    }

    /// The consumer group of a session, if the protocol has groups.
    fn group(&self, settings: &SessionSettings<Self::Options>) -> Option<String> {
        let _ = settings;
        None
    }

    /// Whether messages wait at the server while the bridge is not connected.
    fn keeps_messages(&self, settings: &SessionSettings<Self::Options>) -> bool {
        self.group(settings).is_some()
    }

    /// Whether the server can lose a message because its subscribers do not acknowledge. A binding from or to
    /// such a server promises only "at most once".
    fn is_at_most_once(&self) -> bool {
        false
    }

    /// What `mqtt-bridge check --connect` should say about things that it cannot check.
    fn advice(&self, roles: Roles) -> Option<&'static str> {
        let _ = roles;
        None
    }

    /// Connects to a destination and logs in. The caller limits the time.
    fn connect(
        &self,
        settings: Arc<SessionSettings<Self::Options>>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>>;

    /// Logs in on a second connection, and closes it. The kit calls this when the credentials have changed, so
    /// that a refusal shows while the session still works. `None` if only a message can test a login.
    fn try_login(
        &self,
        settings: Arc<SessionSettings<Self::Options>>,
    ) -> Option<BoxFuture<'_, Result<(), LinkFault>>> {
        Some(Box::pin(async { self.connect(settings).await.map(drop) }))
    }

    /// Creates a receiver, which does not connect yet. `None` if the transport is only a destination.
    fn receiver(
        &self,
        settings: Arc<SessionSettings<Self::Options>>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        let _ = (settings, filters);
        None
    }
}

/// How a transport appears in the configuration file.
#[derive(Debug)]
pub struct Description {
    /// The name for people, for example `Redis Streams`.
    pub name: &'static str,
    /// A session belongs to the transport if its URL has one of these schemes.
    pub schemes: &'static [UrlScheme],
    /// Whether a session may have a list of URLs.
    pub several_urls: bool,
    /// Whether a session may have the section `proxy`. [`SessionSettings::dial`] uses it.
    pub proxy: bool,
    /// The field of a [binding](Transport::Binding) that says where a message goes, for example
    /// `stream`. It is a topic template, and its result is the topic of the [`Outgoing`] message.
    pub target: &'static str,
    /// How messages are given to [`Sender::send`].
    pub batching: Batching,
}

/// The scheme of a URL.
#[derive(Debug, PartialEq, Eq)]
pub struct UrlScheme {
    /// The text before `://`.
    pub name: &'static str,
    /// The default port.
    pub port: u16,
    /// Whether the scheme means TLS.
    pub encrypted: bool,
}

/// How messages are given to [`Sender::send`]. A call has the messages of only one binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Batching {
    /// Many messages in each call, and one call at a time. The bindings take turns.
    Ordered,
    /// Many messages in each call, and several calls at a time. The calls are first polled in their
    /// order, and a key may be in several of them. If a call leaves a message without a final answer,
    /// the sender has to stop the later messages of its key in the calls that have begun.
    Pipelined {
        /// How many calls a binding may have at a time. [Retries](Outgoing::is_retry) do not count, and
        /// calls with [suspects](BatchSlot::is_suspect) count apart. With 1, a key is in only one call.
        calls: u16,
        /// Whether a call has only one [target](Description::target). Then `calls` counts for each
        /// target, so that one that hangs delays no other.
        one_address: bool,
    },
    /// Many calls at a time, and fewer when the server is overloaded. A key is in only one of them.
    /// A call has one message, unless the binding has `batch`. Then its messages have the same
    /// target, the same parameters and the same `headers` of the binding.
    Parallel,
}

/// The default number of messages in one batch, and in flight for one binding.
pub(crate) const WINDOW: u16 = 1_000;

impl Batching {
    /// The default `max_in_flight` of a binding without `batch`.
    pub fn default_window(self) -> NonZeroU16 {
        let batches = match self {
            // The next batch is prepared while one is sent.
            Self::Pipelined { calls, .. } => calls.clamp(2, 4),
            Self::Ordered | Self::Parallel => 1,
        };
        NonZeroU16::MIN.saturating_add(batches * WINDOW - 1)
    }
}

/// A connection to a destination.
pub trait Sender: Send + Sync {
    /// Sends the messages in their order, and writes the answer of the destination into each slot.
    /// A message without an answer is sent again later, and spends no attempt. After an answer that
    /// is not [final](Answer::is_final), no later message of the same [key](Outgoing::key) may be
    /// stored. [`BatchParts`](crate::BatchParts) helps if the server answers a batch as a whole.
    /// If it cannot be stopped from storing later messages, [`Rounds`](crate::Rounds) makes that rare.
    ///
    /// Every wait needs a limit: see [`SessionSettings::with_timeout`].
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>>;

    /// Says why the server would refuse the address of `test`, for `mqtt-bridge check --connect`.
    /// This must not change the server. `None` if the address is good, or if only a message can tell.
    fn probe<'a>(&'a self, test: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        let _ = test;
        Box::pin(async { Ok(None) })
    }

    /// For a database: compares the table of a test message with its columns, and changes nothing.
    /// With a report, the test message is never sent.
    fn check_table<'a>(
        &'a self,
        test: &'a Outgoing,
    ) -> BoxFuture<'a, Result<Option<TableReport>, LinkFault>> {
        let _ = test;
        Box::pin(async { Ok(None) })
    }

    /// Completes when the connection is lost. With the default, only the next message finds this out.
    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        Box::pin(std::future::pending())
    }
}

/// One message of a batch.
#[derive(Debug)]
pub struct BatchSlot {
    /// The message.
    pub outgoing: Outgoing,
    /// The answer of the destination, as soon as it is known.
    pub answer: Option<Answer>,
    /// A message of its key has recently made a batch fail. Such a call has only suspects, and no other
    /// call has their keys. So a sender should not let other calls wait for it.
    pub is_suspect: bool,
    /// The server has refused this message, or has failed on it, when it was sent alone.
    pub(crate) spoils_batch: bool,
    /// Set at one message of a batch that has shown how large a request may be.
    pub(crate) size_evidence: Option<SizeEvidence>,
    /// Cancelled when the session closes. No further request should begin then.
    pub(crate) closing: Option<CancellationToken>,
    /// The replies of the call, and the position of this message in it.
    pub(crate) reply: Option<(CallReplies, usize)>,
}

/// Where the answers of one call go. A reply is `None` when it has been sent.
pub(crate) type CallReplies = Arc<Mutex<Vec<Option<Reply>>>>;

impl BatchSlot {
    /// Tells the lane now that the message was accepted, instead of at the end of the call.
    pub(crate) fn report_accepted(&self) {
        let reply = self.reply.as_ref();
        let reply = reply.and_then(|(replies, position)| replies.lock().get_mut(*position)?.take());
        if let Some(reply) = reply {
            reply.send(Ok(Answer::Accepted));
        }
    }
}

/// A request has failed, and the server has then accepted both of its halves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SizeEvidence {
    /// The size of the messages in the larger half.
    pub(crate) accepted_bytes: u64,
    /// The server has said that the request was too large.
    pub(crate) is_stated: bool,
    /// The request was itself the half of one that had failed.
    pub(crate) is_repeated: bool,
}

impl From<Outgoing> for BatchSlot {
    fn from(outgoing: Outgoing) -> Self {
        Self {
            outgoing,
            answer: None,
            is_suspect: false,
            spoils_batch: false,
            size_evidence: None,
            closing: None,
            reply: None,
        }
    }
}

/// The filters that a server refuses, each with the words of the server.
pub type RefusedFilters = Vec<(TopicFilter, String)>;

/// Reads from a source. It is kept across connections, so it can remember its unsettled messages.
pub trait Receiver: Send {
    /// Connects, calls [`SourceInbox::subscribed`], puts messages into `inbox` while there is room, and
    /// acknowledges those that have settled. Returns `Ok` when the inbox is closed, after the last
    /// acknowledgements. After a fault, it is called again.
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>>;

    /// Checks whether [`Receiver::run`] would work. This must not take a message, change the server
    /// or disturb a running bridge.
    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>>;
}

/// Why a whole server cannot be used now, so that all bindings of the session wait. One fault says
/// nothing about a message. A fault of one address is an [`Answer`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LinkFault {
    /// The server cannot be reached, or refuses the login. The session connects again later.
    #[error("{0}")]
    Unavailable(String),
    /// The other side has ended the connection. If this keeps happening on one message, the session finds
    /// that message, and it has [failed](Answer::Failed) (I37).
    ///
    /// Use this only if [`Transport::connect`] waits for an answer of the server. A proxy also accepts
    /// connections for a server that is down, and closes them at the first message.
    #[error("{0}")]
    Closed(String),
    /// The server is full, or limits the rate. The session keeps its [`Sender`], and pauses.
    #[error("{detail}")]
    Overloaded {
        /// What the server has said.
        detail: String,
        /// The pause that the server asks for.
        retry_after: Option<Duration>,
    },
}

impl LinkFault {
    /// The server is unavailable because of `error`.
    pub fn unavailable(error: impl fmt::Display) -> Self {
        Self::Unavailable(error.to_string())
    }
}

impl LoginError for LinkFault {
    fn may_be_refusal(&self) -> bool {
        !matches!(self, Self::Overloaded { .. })
    }
}

impl From<std::io::Error> for LinkFault {
    fn from(error: std::io::Error) -> Self {
        Self::unavailable(error)
    }
}

impl From<KeyError> for LinkFault {
    fn from(error: KeyError) -> Self {
        Self::unavailable(error)
    }
}

impl From<DialError> for LinkFault {
    fn from(error: DialError) -> Self {
        Self::Unavailable(error.with_remedy())
    }
}

impl From<IdleTimeout> for LinkFault {
    fn from(error: IdleTimeout) -> Self {
        Self::Unavailable(format!("{error} (answer_timeout)"))
    }
}

impl From<HttpError> for LinkFault {
    fn from(error: HttpError) -> Self {
        match error {
            HttpError::Dial(error) => error.into(),
            HttpError::Timeout(error) => error.into(),
            error => Self::unavailable(error),
        }
    }
}
