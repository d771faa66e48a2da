//! The contract between the service and a session of any transport.

use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BoxFuture, Clock, MemoryState, Name, Outgoing, Permit, RetainedRecords, Sink, Source,
    SourceState, StateStore,
};

use crate::credentials::CredentialStore;
use crate::{DesiredSubscriptions, ProbeOptions, ProbeReport, SessionStats};

/// The checked settings of one session, from which its connections are started.
pub trait Session: Any + Send + Sync + fmt::Debug {
    /// The facts that operators see.
    fn info(&self, roles: Roles) -> SessionInfo;

    /// The credentials with which the connections log in.
    fn credentials(&self) -> Option<&CredentialStore> {
        None
    }

    /// Whether a reload can keep the connection of one side, if the session changes to `new`.
    fn keeps(&self, side: Side, usage: &SessionUse, new: (&dyn Session, &SessionUse)) -> bool;

    /// Starts the connection that reads. With a `permit`, it is connected only while the permit is
    /// granted. Returns `None` if the transport is only a destination.
    fn start_reader(
        &self,
        usage: &SessionUse,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
        state: SessionState,
    ) -> Option<Arc<dyn SessionReader>>;

    /// The settings with which this replica reads in the place of another member of its group, which
    /// has `client_id`. Such a reader ends with its first connection, because the member may have
    /// returned. `None` if the server keeps no messages for a client id.
    fn substitute(&self, client_id: &str) -> Option<Arc<dyn Session>> {
        let _ = client_id;
        None
    }

    /// Whether `new` certainly sends to the same server and account. Only `plan` asks this.
    fn has_same_recipient(&self, new: &dyn Session) -> bool {
        self.info(Roles::SOURCE).urls == new.info(Roles::SOURCE).urls
    }

    /// Starts the connection that writes. With a `permit`, it sends only while the permit is
    /// granted. Not called if the session [has one connection](SessionInfo::has_one_connection).
    /// Returns `None` if the transport is only a source.
    fn start_writer(
        &self,
        usage: &SessionUse,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Option<Arc<dyn SessionWriter>>;

    /// Like [`Self::start_writer`], for a writer that keeps documents in `state`. The service calls this one.
    fn start_writer_with_state(
        &self,
        usage: &SessionUse,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
        state: SessionState,
    ) -> Option<Arc<dyn SessionWriter>> {
        drop(state);
        self.start_writer(usage, clock, permit)
    }

    /// Tests whether the session can connect and read, without disturbing a running bridge. The
    /// messages in `tests` are sent only with [`ProbeOptions::publish`].
    fn probe<'a>(
        &'a self,
        usage: &'a SessionUse,
        tests: &'a [Outgoing],
        options: ProbeOptions,
    ) -> BoxFuture<'a, Vec<ProbeReport>>;
}

/// The connection that reads.
pub trait SessionReader: Source {
    /// The current values of the counters.
    fn stats(&self) -> SessionStats;

    /// A writer on the same connection, if the protocol allows this. The connection stays open until
    /// the reader and the writer are closed.
    fn writer(&self, permit: Option<Arc<dyn Permit>>) -> Option<Arc<dyn SessionWriter>> {
        let _ = permit;
        None
    }

    /// Changes the subscriptions at once. The future only waits until the server has answered or is
    /// not connected.
    /// The default is for transports that need a new connection for this: see [`Session::keeps`].
    fn resubscribe(&self, wanted: DesiredSubscriptions) -> BoxFuture<'_, ()> {
        let _ = wanted;
        Box::pin(async {})
    }

    /// Whether the reader is connected, and the server has granted or refused each subscription.
    fn is_answered(&self) -> bool {
        self.state() != SourceState::Down
    }

    /// Completes when the server has answered the subscriptions, and the messages that it held for
    /// the reader at that time have settled. New messages may arrive all the time.
    fn backlog_settled(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Lets the server forget the session of a reader without subscriptions, after its messages have
    /// settled. Completes when the server has done so. A dropped future does not withdraw the request.
    fn delete_session(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

/// Where a session records what its server keeps for it.
#[derive(Debug, Clone)]
pub struct SessionState {
    /// The store of the session: that of the lease if the session is exclusive.
    pub own: Arc<dyn StateStore>,
    /// The store that the session would have in the other mode. A record there moves to `own`.
    pub other: Option<Arc<dyn StateStore>>,
    /// Whether replicas share `own`. Then a reader subscribes to a filter only after it is recorded.
    pub is_shared: bool,
    /// The records of the retained topics of all sessions.
    pub retained: Arc<RetainedRecords>,
    /// The id under which these records have the session; `None` stands for its name.
    pub id: Option<Name>,
}

impl Default for SessionState {
    /// The record lasts as long as this value and its clones.
    fn default() -> Self {
        Self {
            own: Arc::new(MemoryState::default()),
            other: None,
            is_shared: false,
            retained: Arc::default(),
            id: None,
        }
    }
}

/// The connection that writes.
pub trait SessionWriter: Sink {
    /// The current values of the counters.
    fn stats(&self) -> SessionStats;
}

/// One direction of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// From the server to the bridge.
    Reader,
    /// From the bridge to the server.
    Writer,
}

/// How the routes use a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Roles {
    /// A route reads from the session.
    pub source: bool,
    /// A binding sends to the session.
    pub destination: bool,
}

impl Roles {
    /// A session that is only read.
    pub const SOURCE: Self = Self {
        source: true,
        destination: false,
    };
}

/// What the routes need of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionUse {
    /// Whether the session is read from, and written to.
    pub roles: Roles,
    /// The subscriptions; none unless the session is read from.
    pub wanted: DesiredSubscriptions,
    /// Where the store keeps the QoS 2 exchanges, if a binding with this session delivers exactly once.
    pub exchanges: Option<bridge_core::SessionExchanges>,
    /// Whether a binding can publish with QoS 2 to this session, also if it does not deliver exactly once.
    pub sends_qos_2: bool,
}

/// The facts about a session, without secrets.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SessionInfo {
    /// The name of the transport for people, for example `Redis Streams`.
    pub transport: &'static str,
    /// The URLs of the servers.
    pub urls: Vec<String>,
    /// The servers in a form that is equal for all URLs of one host and port; only if the protocol
    /// has client ids.
    pub servers: Vec<String>,
    /// How long the server keeps the session and its messages for a client id, if it does.
    pub session_expiry: Option<Duration>,
    /// The version of the protocol, if there is a choice.
    pub protocol: Option<String>,
    /// What the server keeps while the bridge is disconnected, if there is a choice.
    pub mode: Option<&'static str>,
    /// The client id of the connection that reads, if the protocol has client ids.
    pub reader_id: Option<String>,
    /// The client id of the connection that writes, if the protocol has client ids.
    pub writer_id: Option<String>,
    /// The consumer group, if the protocol has groups.
    pub group: Option<String>,
    /// Whether the server keeps messages for the bridge without a time limit, as in a queue or a stream.
    pub keeps_messages: bool,
    /// Whether nobody acknowledges a message of this session, so that a lost one is not sent again.
    pub is_at_most_once: bool,
    /// Whether messages have a QoS and a retain flag.
    pub has_qos: bool,
    /// Why messages of QoS 2 cannot arrive exactly once with this session, as the words behind its name.
    pub exactly_once_obstacle: Option<&'static str>,
    /// Whether its broker runs on the machine of the bridge, so that both lose their power together.
    pub is_local: bool,
    /// The preset and the declared limits that apply: fields with their values.
    pub limits: Vec<(&'static str, String)>,
}

impl SessionInfo {
    /// Whether one connection both reads and writes.
    pub fn has_one_connection(&self) -> bool {
        self.reader_id.is_some() && self.reader_id == self.writer_id
    }
}

impl dyn Session {
    /// The settings as their own type; `None` if they belong to another transport.
    pub fn downcast_ref<T: Session>(&self) -> Option<&T> {
        (self as &dyn Any).downcast_ref()
    }
}
