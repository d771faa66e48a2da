//! One client id over time: it connects, uses the connection until it ends, and connects again.
//!
//! ```text
//! ┌─► PermitGate ─► BrokerConnector ─► MqttConnection ─► run_connection ─► ReconnectPolicy ─┐
//! │   the lease     which broker       bytes             until it ends     how long to wait │
//! └─────────────────────────────────────────────────────────────────────────────────────────┘
//! ```
//!
//! A [`SessionRole`] says what the connection is used for. The role of a reader contains that of a
//! writer, so one connection can carry both directions.

pub(crate) mod lifecycle;
pub(crate) mod reconnect;
pub(crate) mod task;

use std::future::{pending, poll_fn};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use bridge_core::{
    Clock, ConnectionLimits, Permit, ReasonCode, SessionExchanges, StateStore, TopicFilter,
};
use bridge_mqtt::ConnAck;
use bridge_net::credentials::Credentials;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use self::lifecycle::SessionLifecycle;
use self::reconnect::LASTING_AFTER;
use crate::connection::close_cause::{CloseCause, CloseFacts, CloseHistory};
use crate::connection::connector::{BrokerConnector, ReconnectCause};
use crate::connection::status::StatusPublisher;
use crate::connection::{
    ConnAckInfo, ConnectOptions, DisconnectReason, MessageHandler, MqttConnection, SharedClient,
    WITH_WILL,
};
use crate::dial::gate::PermitGate;
use crate::drop_counter::DropCounter;
use crate::stats::Counters;
use crate::{Endpoint, SessionConfig};

/// How long the session waits for missing answers before it disconnects.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(5);
/// The same limit for a session that is being closed. Its bindings have waited before, and during a
/// stop no source is read.
const IN_FLIGHT_TIMEOUT_AT_CLOSE: Duration = Duration::from_secs(2);
/// How long a new connection waits for the trial of the drop counter (I36).
const TRIAL_TIMEOUT: Duration = Duration::from_secs(2);

/// The differences between a side that receives and a side that publishes.
pub(crate) trait SessionRole: Send + Sync {
    /// Receives the messages of a connection.
    type Receive: MessageHandler;

    /// How many seconds the broker keeps the session, and whether the next connection resumes it.
    /// `follows` says that no other client can have used the session since the last connection.
    fn session_expiry(&self, follows: bool) -> (u32, bool);

    /// Creates the receiver for the next connection.
    fn receive(&self) -> Self::Receive;

    /// The reader of the broker's drop counter.
    fn drop_counter(&self) -> &DropCounter;

    /// Completes when the broker has answered the subscriptions that follow this call.
    fn subscribed(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// The topic filters of the routes.
    fn filters(&self) -> Vec<TopicFilter> {
        Vec::new()
    }

    /// Completes when the session must not connect again.
    fn finished(&self, cancel: &CancellationToken) -> impl Future<Output = ()> + Send {
        async { cancel.cancelled().await }
    }

    /// Completes when the session may connect.
    fn ready(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Uses an open connection. Completes only when the connection has to be closed.
    fn work(&self, broker: ConnectedBroker<'_>) -> impl Future<Output = CloseReason> + Send {
        let _ = broker;
        pending()
    }

    /// Prepares an open connection for a planned reconnect, so that as few messages as
    /// possible are lost.
    fn before_reconnect(&self, connack: &ConnAck) -> impl Future<Output = ()> + Send {
        let _ = connack;
        async {}
    }

    /// Completes when no message that the broker has now would stay behind with it.
    fn before_leaving_broker(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Whether a SUBSCRIBE has no answer yet.
    fn is_subscribing(&self) -> bool {
        false
    }

    /// Stops accepting new work for the connection.
    fn retire(&self);

    /// Completes when all work in progress is done.
    fn settled(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Forgets the state of the session, because another client may have used it.
    fn forget(&self) {}
}

/// The broker of an open connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConnectedBroker<'a> {
    /// The address of the broker.
    pub(crate) endpoint: &'a str,
    /// The client id of the connection.
    pub(crate) client_id: &'a str,
    /// The CONNACK.
    pub(crate) connack: &'a ConnAck,
    /// The limits of the broker.
    pub(crate) limits: ConnectionLimits,
    /// The free places in the window.
    pub(crate) window_permits: &'a Arc<Semaphore>,
    /// The number of this connection within the session.
    pub(crate) epoch: u64,
    /// Whether the broker has accepted the bridge bit.
    pub(crate) has_bridge_bit: bool,
    /// Why the last connection has ended.
    pub(crate) last_close: CloseCause,
    /// For how long the connection publishes nothing; usually zero.
    pub(crate) idle_test: Duration,
}

/// Why the session closes an open connection.
#[derive(Debug)]
pub(crate) enum CloseReason {
    /// The connection can no longer be used.
    Useless(DisconnectReason),
    /// The session will reconnect to the same broker immediately: to use new credentials or its will, or to
    /// receive again the messages that were left.
    Reconnect,
    /// The session is no longer permitted to connect.
    SteppingDown,
    /// The session stops, or changes to another broker.
    Closing,
}

/// One client of a broker, with the state that outlives its connections.
#[derive(Debug)]
pub(crate) struct MqttSession {
    config: Arc<SessionConfig>,
    line: Arc<SharedClient>,
    lifecycle: SessionLifecycle,
    connector: BrokerConnector,
    gate: PermitGate,
    /// The broker of the last connection, as long as no other client can have used the session
    /// since.
    last_broker: Option<Endpoint>,
    closes: CloseHistory,
    /// The stored QoS 2 exchanges, as the latest connection has used them.
    exchanges: Option<SessionExchanges>,
}

impl MqttSession {
    pub(crate) fn new(
        line: Arc<SharedClient>,
        lifecycle: SessionLifecycle,
        clock: Arc<dyn Clock>,
        counters: Arc<Counters>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Self {
        let (config, role) = (Arc::clone(lifecycle.config()), lifecycle.role().clone());
        let exclusive = permit.as_ref().is_some_and(|permit| permit.is_exclusive());
        let lifecycle = lifecycle.exclusive(exclusive);
        Self {
            gate: PermitGate::new(
                config.name.clone(),
                role.clone(),
                permit,
                Arc::clone(&clock),
            ),
            connector: BrokerConnector::new(Arc::clone(&config), role, clock, counters),
            exchanges: config.exchanges.clone(),
            config,
            line,
            lifecycle,
            last_broker: None,
            closes: CloseHistory::default(),
        }
    }

    /// See [`BrokerConnector::set_store`].
    pub(crate) fn with_store(mut self, state: Arc<dyn StateStore>) -> Self {
        self.connector.set_store(state);
        self
    }

    /// Connects and reconnects until `side` has finished.
    pub(crate) async fn run<S: SessionRole>(mut self, side: S, cancel: CancellationToken) {
        loop {
            let pass = tokio::select! {
                () = side.finished(&cancel) => return,
                pass = self.gate.admitted(|| self.lifecycle.record_waiting_for_lease()) => pass,
            };
            self.lifecycle.record_attempt();
            if !pass.follows(self.connector.pass()) {
                self.last_broker = None;
                side.forget();
            }
            self.connector.admitted(pass.clone());
            let opened = tokio::select! {
                () = side.finished(&cancel) => return,
                () = pass.revoked() => continue,
                opened = self.open(&side) => opened,
            };
            let broker = self.connector.endpoint().clone();
            self.line.limiter.attempted();
            let delay = match opened {
                Ok((connection, connack_info, credentials)) => {
                    self.connector.connected();
                    self.lifecycle.connected(&broker, &connack_info);
                    let (disconnect_reason, facts) = self
                        .run_connection(&side, connection, connack_info, credentials, &cancel)
                        .await;
                    if self.config.is_substitute {
                        return;
                    }
                    self.close_connection(&side, &broker, &disconnect_reason, facts)
                }
                Err(reason) if self.connector.falls_back(&reason) => continue,
                Err(disconnect_reason) => {
                    // The broker is not available, and may behave differently when it returns.
                    self.closes = CloseHistory::default();
                    side.drop_counter().connect_failed();
                    let all = self.connector.failed();
                    self.lifecycle.failed(&broker, &disconnect_reason, all)
                }
            };
            let is_takeover = self.closes.latest() == CloseCause::Takeover;
            tokio::select! {
                biased;
                () = side.finished(&cancel) => return,
                () = self.line.delay.wait_damped(delay), if is_takeover => {}
                () = self.line.delay.wait(delay), if !is_takeover => {}
            }
        }
    }

    async fn open<S: SessionRole>(
        &mut self,
        side: &S,
    ) -> Result<(MqttConnection<S::Receive>, ConnAckInfo, Arc<Credentials>), DisconnectReason> {
        side.ready().await;
        self.connector.login().reload().await;
        let (mut attempts, mut first) = (self.connector.login().attempts().await?, None);
        loop {
            let credentials = attempts.current().clone();
            match self.open_with(side, &credentials).await {
                Ok((connection, connack_info)) => {
                    attempts.accepted();
                    return Ok((connection, connack_info, credentials));
                }
                Err(reason) if reason.may_concern_the_login() && attempts.failed(&reason) => {
                    self.line.limiter.attempted();
                    first.get_or_insert(reason);
                }
                Err(reason) => return Err(first.unwrap_or(reason)),
            }
        }
    }

    async fn open_with<S: SessionRole>(
        &mut self,
        side: &S,
        credentials: &Credentials,
    ) -> Result<(MqttConnection<S::Receive>, ConnAckInfo), DisconnectReason> {
        self.load_exchanges(<S::Receive>::READS).await;
        let limiter = &self.line.limiter;
        limiter.connect_turn().await;
        if let Some(birth) = self.lifecycle.status().and_then(StatusPublisher::birth) {
            // The birth message is sent as soon as the broker has answered.
            drop(limiter.publish_turn(&birth).await);
        }
        let follows = self.last_broker.as_ref() == Some(self.connector.endpoint());
        let (session_expiry, resumes) = side.session_expiry(follows);
        let opening = ConnectOptions {
            client_id: self.lifecycle.client_id(),
            clean_start: !resumes,
            session_expiry,
            follows,
            status: self.lifecycle.status(),
        };
        MqttConnection::open(
            &self.line,
            opening,
            &self.connector,
            credentials,
            side.receive(),
        )
        .await
    }

    /// Waits until the store has the QoS 2 exchanges of the session, and gives them to the client.
    async fn load_exchanges(&mut self, reads: bool) {
        let Some(exchanges) = self.exchanges.clone() else {
            return;
        };
        let peer = format!(
            "{} {}",
            self.connector.endpoint(),
            self.lifecycle.client_id()
        );
        let exchanges = Some(exchanges.connecting(&peer).await);
        let publishes = !reads || self.config.publisher_client_id.is_none();
        let [received, sent] = [reads, publishes].map(|uses| exchanges.clone().filter(|_| uses));
        (self.line).with_client(|client, _| client.use_exchanges(received, sent));
        self.exchanges = exchanges;
    }

    /// Uses a connection until it has ended.
    async fn run_connection<S: SessionRole>(
        &mut self,
        side: &S,
        mut connection: MqttConnection<S::Receive>,
        connack_info: ConnAckInfo,
        credentials: Arc<Credentials>,
        cancel: &CancellationToken,
    ) -> (DisconnectReason, CloseFacts) {
        let ConnAckInfo {
            connack,
            limits,
            birth,
        } = connack_info;
        let Self {
            config,
            line,
            lifecycle,
            connector,
            closes,
            exchanges,
            ..
        } = self;
        if closes.has_closes() {
            connection.confirm_acks();
        }
        let pass = connector.pass().clone();
        let status = lifecycle.status();
        let address = connector.endpoint().clone();
        let endpoint = address.to_string();
        let window_permits = Arc::clone(connection.window_permits());
        let broker = ConnectedBroker {
            endpoint: &endpoint,
            client_id: lifecycle.client_id(),
            connack: &connack,
            limits,
            window_permits: &window_permits,
            epoch: lifecycle.epoch(),
            has_bridge_bit: connector.sets_bridge_bit(),
            last_close: closes.latest(),
            idle_test: closes.idle_test(),
        };
        let born = AtomicBool::new(birth.is_none());
        let working = async {
            if let (Some(status), Some(birth)) = (status, birth) {
                // Wait for the answer to the birth message before other work begins. If the
                // connection ends now, the birth message is the reason.
                status.await_birth_ack(config, birth).await;
                born.store(true, Ordering::Relaxed);
            }
            work(side, &address, broker).await
        };
        let reporting = async {
            if let Some(status) = status {
                status
                    .repeat_birth(config, line, &window_permits, &limits)
                    .await;
            }
            pending::<()>().await;
        };
        let renewal = async {
            let due = async {
                let renewal = tokio::select! {
                    biased;
                    cause = connector.reconnect_due(line, credentials) => match cause {
                        ReconnectCause::Credentials => CloseReason::Reconnect,
                        ReconnectCause::Broker(to) => {
                            connector.change_broker(to);
                            side.before_leaving_broker().await;
                            CloseReason::Closing
                        }
                    },
                    () = StatusPublisher::will_due(status) => CloseReason::Reconnect,
                };
                side.before_reconnect(&connack).await;
                renewal
            };
            tokio::select! {
                biased;
                () = side.finished(cancel) => pending().await,
                renewal = due => renewal,
            }
        };
        let unloaded = poll_fn(|cx| {
            exchanges
                .as_ref()
                .map_or(Poll::Pending, |it| it.poll_unloaded(cx))
        });
        let closing = async {
            tokio::select! {
                () = only_when_woken(unloaded) => CloseReason::Reconnect,
                close_reason = working => close_reason,
                () = reporting => CloseReason::Closing,
                () = pass.revoked() => CloseReason::SteppingDown,
                close_reason = renewal => close_reason,
                () = cancel.cancelled() => CloseReason::Closing,
            }
        };
        let close_reason = tokio::select! {
            disconnect_reason = connection.run() => {
                // The replica that now holds the lease has taken over the session.
                let disconnect_reason = if pass.is_revoked() { DisconnectReason::SteppedDown } else { disconnect_reason };
                let mut facts = connection.facts();
                facts.birth_in_flight = !born.load(Ordering::Relaxed);
                return (disconnect_reason, facts);
            }
            close_reason = only_when_woken(closing) => close_reason,
        };
        if let CloseReason::Useless(disconnect_reason) = close_reason {
            return (disconnect_reason, CloseFacts::default());
        }
        // Publishers should now wait for the next connection instead of trying this one again and
        // again.
        side.retire();
        let mut answer_timeout = config.answer_timeout.min(IN_FLIGHT_TIMEOUT);
        if matches!(close_reason, CloseReason::SteppingDown) {
            answer_timeout = answer_timeout.min(pass.time_left() / 2);
        } else if matches!(close_reason, CloseReason::Closing) {
            answer_timeout = answer_timeout.min(IN_FLIGHT_TIMEOUT_AT_CLOSE);
        }
        // Messages without an answer by then are reported as unanswered.
        let settled = timeout(answer_timeout, side.settled());
        if let Err(disconnect_reason) = connection.run_during(settled).await {
            let disconnect_reason = match close_reason {
                CloseReason::SteppingDown => DisconnectReason::SteppedDown,
                _ => disconnect_reason,
            };
            return (disconnect_reason, connection.facts());
        }
        let offline_status = status.map(|status| status.offline(&limits));
        match close_reason {
            CloseReason::SteppingDown => {
                connection.step_down(offline_status).await;
                return (DisconnectReason::SteppedDown, CloseFacts::default());
            }
            CloseReason::Reconnect
                if status.is_some_and(|status| status.min_session_expiry().is_some()) =>
            {
                // Keep the will, in case the next connection fails.
                connection.disconnect(None, WITH_WILL).await;
            }
            CloseReason::Reconnect | CloseReason::Closing | CloseReason::Useless(_) => {
                connection
                    .disconnect(offline_status, ReasonCode::SUCCESS)
                    .await;
            }
        }
        (DisconnectReason::Closed, CloseFacts::default())
    }

    /// Handles the end of a connection. Returns the delay before the next attempt.
    fn close_connection<S: SessionRole>(
        &mut self,
        side: &S,
        broker: &Endpoint,
        disconnect_reason: &DisconnectReason,
        mut facts: CloseFacts,
    ) -> Duration {
        if side.drop_counter().connection_ended(disconnect_reason) {
            // Go on as if the session had closed the connection itself.
            let (reason, facts) = (DisconnectReason::Closed, CloseFacts::default());
            self.connector.ended(&reason, CloseCause::Stated, false);
            self.last_broker = Some(broker.clone());
            return self
                .lifecycle
                .ended(broker, &reason, CloseCause::Stated, &facts);
        }
        let stepped_down = matches!(disconnect_reason, DisconnectReason::SteppedDown);
        if stepped_down {
            side.forget();
        }
        if disconnect_reason.is_takeover() {
            self.gate.on_takeover();
            self.line.with_client(|client, _| client.taken_over());
        }
        let uptime = self.lifecycle.uptime();
        let cause = self.closes.explain(disconnect_reason, &facts, uptime);
        // The reader and the bindings pace what costs a connection. A back-off would only keep out the
        // messages of the granted filters (I27).
        facts.made_progress |= (cause == CloseCause::RefusedMessage && facts.subscribed)
            || (cause.is_refused_subscription() && side.is_subscribing());
        let has_worked = facts.made_progress || uptime >= LASTING_AFTER;
        self.connector.ended(disconnect_reason, cause, has_worked);
        let delay = self
            .lifecycle
            .ended(broker, disconnect_reason, cause, &facts);
        let ours = !cause.is_collision() && !stepped_down;
        self.last_broker = ours.then(|| broker.clone());
        delay
    }
}

/// Lets `side` use the connection to `address`, and reads the drop counter meanwhile.
async fn work(
    side: &impl SessionRole,
    address: &Endpoint,
    broker: ConnectedBroker<'_>,
) -> CloseReason {
    let tried = CancellationToken::new();
    let trial = tried.clone().drop_guard();
    let counting = side
        .drop_counter()
        .watch(address, trial, side.subscribed(), || side.filters());
    let working = async {
        // A broker that is slow to answer must not delay the messages for long.
        let _ = timeout(TRIAL_TIMEOUT, tried.cancelled()).await;
        side.work(broker).await
    };
    tokio::select! {
        biased;
        never = Box::pin(counting) => never,
        close_reason = working => close_reason,
    }
}

/// Gives `future` a waker of its own. The task of a session wakes for each packet, and would otherwise
/// poll dozens of futures each time that wait for rare events.
pub(crate) fn only_when_woken<F: Future>(future: F) -> impl Future<Output = F::Output> {
    let mut alone: FuturesUnordered<_> = std::iter::once(future).collect();
    async move { alone.select_next_some().await }
}
