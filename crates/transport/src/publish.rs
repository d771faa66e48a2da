//! The side of a session that publishes.
//!
//! When a connection ends, each admitted message without an answer gets the answer
//! [`Unanswered`](bridge_core::Unanswered) at once, and the caller has to send it again. So a
//! message that ends the connection is not repeated automatically, and no answer is delayed by an
//! outage. There is one exception: a QoS 2 exchange that has reached its PUBREL is finished on the
//! next connection, because the broker already has the message. If the caller publishes this
//! message again, it gets the answer of that exchange. With [`SessionConfig::exchanges`], the exchanges of
//! stored messages outlast the process too.

mod dependent;
mod packet;
pub(crate) mod pool;
mod publish_handle;
mod read_back;
mod turns;

use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{
    BindingKey, BoxFuture, Clock, LinkState, Outage, Permit, Publication, QoS, Quantity,
    ReconnectOutcome, SaveInterval, Sink,
};
use bridge_mqtt::{AckTicket, ConnectionParams, Publish};
use bridge_retained::{ReadBackResult, StateLossDetector};
use bridge_transport_kit::SessionState;
use parking_lot::{Mutex, MutexGuard};
use std::task::Context;
use tokio::sync::{Notify, OwnedSemaphorePermit};
use tokio::time::{sleep, timeout};

use crate::connection::{MessageHandler, SharedClient};
use crate::drop_counter::DropCounter;
use crate::link::LinkWatch;
use crate::retained::echoes::{SessionRecords, TwoWayTopics};
use crate::role::{ConnectionRole, WriterGuard};
use crate::session::lifecycle::{SessionLifecycle, log_protocol};
use crate::session::task::SessionTask;
use crate::session::{CloseReason, ConnectedBroker, MqttSession, SessionRole, only_when_woken};
use crate::stats::Counters;
use crate::{Protocol, SessionConfig, SessionKind, SessionStats};

use dependent::DependentRole;
use publish_handle::{PublishHandle, reply_unavailable};
use read_back::ReadBack;

/// How many seconds a broker keeps an ephemeral session that publishes, so that QoS 2 exchanges can be
/// finished.
const SESSION_EXPIRY: u32 = 300;
/// How long a SUBSCRIBE waits for the answers to published messages, and how long messages wait for
/// its SUBACK.
const PAUSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The client id with which a writer connects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriterIdentity {
    /// [`SessionConfig::client_id`]: the session only publishes.
    ClientId,
    /// [`SessionConfig::publisher_client_id`], if it is set: a [`MqttReader`](crate::MqttReader)
    /// uses the other client id.
    PublisherClientId,
}

/// The side of a session that publishes.
///
/// A writer connects and reconnects by itself. When it is dropped, it stops without a DISCONNECT.
#[derive(Debug)]
pub struct MqttWriter {
    shared: Arc<WriterShared>,
    task: SessionTask,
    /// `None` when the writer is closed.
    open: Mutex<Option<WriterGuard>>,
}

/// The publishing side of a connection.
#[derive(Debug)]
pub(crate) struct WriterShared {
    pub(crate) role: ConnectionRole,
    pub(crate) config: Arc<SessionConfig>,
    pub(crate) counters: Arc<Counters>,
    pub(crate) line: Arc<SharedClient>,
    pub(crate) drops: DropCounter,
    link: LinkWatch,
    state_loss: Mutex<StateLossDetector>,
    /// `None` if the session does not read its retained messages back. A reader could not tell them from the messages
    /// of its routes.
    read_back: Option<ReadBack>,
    /// The resumed session has subscriptions of an earlier use, so the next one has to be new.
    has_subscriptions: AtomicBool,
    found_subscriptions: Notify,
    /// Publishes on the current connection; `None` without a connection.
    publish_handle: Mutex<Option<Arc<PublishHandle>>>,
    two_way: Arc<Mutex<TwoWayTopics>>,
}

impl MqttWriter {
    /// Starts connecting. Must be called within a tokio runtime.
    pub fn start(config: SessionConfig, identity: WriterIdentity, clock: Arc<dyn Clock>) -> Self {
        Self::start_with_state(config, identity, clock, None, SessionState::default())
    }

    /// Like [`MqttWriter::start`], for a session that only connects while `permit` permits it.
    /// Permit and writer must use the same clock.
    pub fn start_with_permit(
        config: SessionConfig,
        identity: WriterIdentity,
        clock: Arc<dyn Clock>,
        permit: Arc<dyn Permit>,
    ) -> Self {
        let state = SessionState::default();
        Self::start_with_state(config, identity, clock, Some(permit), state)
    }

    /// Like the other ways to start, but the writer records in `state` whether the broker shows its drop counter, and
    /// finds there which retained topics have had a message before.
    pub fn start_with_state(
        config: SessionConfig,
        identity: WriterIdentity,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
        state: SessionState,
    ) -> Self {
        Self::begin(config, identity, clock, permit, state, Vec::new())
    }

    /// The writer is connected only while all writers of `depends_on` are.
    fn begin(
        config: SessionConfig,
        identity: WriterIdentity,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
        state: SessionState,
        depends_on: Vec<Arc<WriterShared>>,
    ) -> Self {
        let config = Arc::new(config);
        let counters = Arc::new(Counters::default());
        let second = config.publisher_client_id.clone();
        let second = second.filter(|_| identity == WriterIdentity::PublisherClientId);
        let client_id = second.unwrap_or_else(|| config.client_id.clone());
        let line = Arc::new(SharedClient::new(&config, Arc::clone(&clock)));
        let role = ConnectionRole::new(false);
        let lifecycle = SessionLifecycle::new(
            Arc::clone(&config),
            client_id,
            role.clone(),
            Arc::clone(&clock),
            Arc::clone(&counters),
        );
        let session = MqttSession::new(
            Arc::clone(&line),
            lifecycle,
            Arc::clone(&clock),
            Arc::clone(&counters),
            permit,
        );
        // Each of several connections knows only its own topics.
        let read_back = (config.repairs_retained && config.connections == 1).then(|| {
            let records = SessionRecords::of(&state, &config.name, Arc::clone(&clock));
            ReadBack::new(records, &config)
        });
        // A connection that only publishes has no two-way topics.
        let records = SessionRecords {
            all: Arc::default(),
            session: 0,
            clock: Arc::clone(&clock),
        };
        let two_way = TwoWayTopics::new(records, String::new(), false);
        let drops = DropCounter::new(&config, &line, &counters, &clock, state.own, false);
        let shared = WriterShared::new(
            config,
            counters,
            line,
            role.clone(),
            two_way,
            drops,
            read_back,
        );
        let side = DependentRole::new(WriterRole(Arc::clone(&shared)), depends_on);
        let task = SessionTask::spawn(shared.config.name.clone(), role, clock, |cancel| {
            session.run(side, cancel)
        });
        Self::attach(shared, task)
    }

    /// A writer on the connections of `task`.
    pub(crate) fn attach(shared: Arc<WriterShared>, task: SessionTask) -> Self {
        log_protocol(&shared.config, &shared.counters.client_id(), "writer");
        let open = Mutex::new(Some(shared.role.add_writer()));
        Self { shared, task, open }
    }

    /// The client id of the connection: the configured one, or the one that the broker assigned if
    /// none is configured.
    pub fn client_id(&self) -> String {
        self.shared.counters.client_id()
    }

    /// The current values of the counters.
    pub fn stats(&self) -> SessionStats {
        self.shared.counters.snapshot()
    }
}

// === impl Sink for Writer ===

impl Sink for MqttWriter {
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()> {
        let now = self.shared.line.now();
        Box::pin(async move {
            match self.shared.publish_handle() {
                Some(publish_handle) => {
                    publish_handle.send(&self.shared, run, now).await;
                    self.shared.note_window(&publish_handle);
                }
                None => reply_unavailable(run.into_iter().map(|publication| publication.reply)),
            }
        })
    }

    fn room(&self) -> Quantity {
        let publish_handle = self.shared.publish_handle();
        publish_handle.map_or_else(Quantity::default, |it| it.room(&self.shared.line))
    }

    fn recall(&self, _: &BindingKey) {
        self.shared.line.request_confirmation();
    }

    fn transfer_time(&self) -> Duration {
        self.shared.line.transfer_time()
    }

    fn link(&self) -> LinkState {
        self.shared.link.get()
    }

    fn outage(&self) -> Option<Outage> {
        self.shared.counters.outage()
    }

    fn throttled_by(&self) -> Option<String> {
        self.shared.line.limiter.throttled_by(&self.shared.config)
    }

    fn describe_window(&self) -> Option<String> {
        let LinkState::Up { limits, .. } = self.link() else {
            return None;
        };
        Some((self.shared.config).describe_window(limits.window))
    }

    fn reconnect_now(&self) -> ReconnectOutcome {
        self.shared.line.delay.skip()
    }

    fn state_lost(&self) -> Option<Duration> {
        self.shared.state_loss().lost()
    }

    fn restores_retained(&self) -> bool {
        self.shared.config.restore_retained
    }

    fn save_interval(&self) -> Option<SaveInterval> {
        let config = &self.shared.config;
        match config.save_interval {
            Some(interval) => Some(SaveInterval::Declared(interval)),
            None => config.repairs_retained.then_some(SaveInterval::Assumed),
        }
    }

    fn cut_off_at(&self) -> Option<Duration> {
        self.shared.state_loss().cut_off_at()
    }

    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState> {
        Box::pin(self.shared.link.changed(seen))
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.task.close().await;
            *self.open.lock() = None;
        })
    }
}

impl WriterShared {
    /// Do not lock the client while this is locked.
    pub(crate) fn two_way(&self) -> MutexGuard<'_, TwoWayTopics> {
        self.two_way.lock()
    }

    pub(crate) fn new(
        config: Arc<SessionConfig>,
        counters: Arc<Counters>,
        line: Arc<SharedClient>,
        role: ConnectionRole,
        two_way: TwoWayTopics,
        drops: DropCounter,
        read_back: Option<ReadBack>,
    ) -> Arc<Self> {
        let is_persistent = config.kind != SessionKind::Ephemeral;
        let brokers = config.brokers.iter().count();
        Arc::new(Self {
            read_back,
            state_loss: Mutex::new(StateLossDetector::new(is_persistent, brokers, line.now())),
            has_subscriptions: AtomicBool::new(false),
            found_subscriptions: Notify::new(),
            role,
            config,
            counters,
            line,
            drops,
            link: LinkWatch::new(LinkState::Down),
            two_way: Arc::new(Mutex::new(two_way)),
            publish_handle: Mutex::default(),
        })
    }

    /// Runs `request` while nothing is published, as far as [`PAUSE_TIMEOUT`] allows. So if the broker
    /// closes the connection, no message is suspected, and no filter is suspected because of a
    /// message.
    pub(crate) async fn while_paused<T>(&self, request: impl Future<Output = T>) -> T {
        let window = self.pause().await;
        let mut request = pin!(request);
        if let Ok(answer) = timeout(PAUSE_TIMEOUT, &mut request).await {
            return answer;
        }
        drop(window);
        request.await
    }

    /// Waits until the broker has answered all published messages and has kept the connection open.
    /// Nothing is published while the result exists.
    async fn pause(&self) -> Option<OwnedSemaphorePermit> {
        let publish_handle = self.publish_handle().filter(|_| self.role.publishes())?;
        let paused = async {
            let window = publish_handle.whole_window().await;
            self.line.round_trip().await;
            window
        };
        timeout(PAUSE_TIMEOUT, paused).await.ok().flatten()
    }

    /// Ends the subscriptions of a read-back, and tries once whether the broker allows one. Never returns.
    async fn prepare_read_backs(&self) -> ! {
        let Some(read_back) = &self.read_back else {
            pending().await
        };
        loop {
            read_back.unsubscribe(&self.line).await;
            read_back.trial_due(&self.line).await;
            self.while_paused(read_back.try_access(&self.line)).await;
        }
    }

    /// Tells the drop counter if the next message would have to wait.
    fn note_window(&self, publish_handle: &PublishHandle) {
        let room = publish_handle.room(&self.line);
        if room.entries == 0 || room.bytes == 0 {
            self.drops.note_full_window();
        }
    }

    fn state_loss(&self) -> MutexGuard<'_, StateLossDetector> {
        self.state_loss.lock()
    }

    fn publish_handle(&self) -> Option<Arc<PublishHandle>> {
        self.publish_handle.lock().clone()
    }

    fn set(&self, publish_handle: Option<Arc<PublishHandle>>) {
        *self.publish_handle.lock() = publish_handle;
    }
}

// === the session's side ===

#[derive(Debug)]
pub(crate) struct WriterRole(pub(crate) Arc<WriterShared>);

impl SessionRole for WriterRole {
    type Receive = WriterHandler;

    fn session_expiry(&self, follows: bool) -> (u32, bool) {
        let Self(shared) = self;
        if let SessionKind::Persistent { expiry } = shared.config.kind {
            // The session is resumed to learn whether the broker has lost its state.
            let expiry = u32::try_from(expiry.as_secs()).unwrap_or(u32::MAX);
            return (expiry, !shared.has_subscriptions.load(Ordering::Relaxed));
        }
        match shared.config.protocol {
            Protocol::V5 => {
                let unfinished = shared
                    .line
                    .with_client(|client, _| client.has_session_state());
                (SESSION_EXPIRY, follows && unfinished)
            }
            // MQTT 3.1.1 has no session expiry, so the broker could keep the session for ever.
            Protocol::V311 => (0, false),
        }
    }

    fn receive(&self) -> WriterHandler {
        WriterHandler {
            shared: Arc::clone(&self.0),
            resumed: false,
        }
    }

    fn drop_counter(&self) -> &DropCounter {
        &self.0.drops
    }

    async fn work(&self, broker: ConnectedBroker<'_>) -> CloseReason {
        let Self(shared) = self;
        if !broker.idle_test.is_zero() {
            sleep(broker.idle_test).await;
        }
        if shared.config.connections > 1 && broker.limits.maximum_qos == QoS::ExactlyOnce {
            // An earlier process may have left a QoS 2 message in this session, whose topic now takes
            // another connection. The broker has to publish it before the newer ones (I08).
            let is_releasing = shared.line.with_client(|client, now| {
                client.prepare_retained(now);
                client.is_releasing_unknown()
            });
            if is_releasing {
                shared.line.round_trip().await;
            }
        }
        let read_back = match &shared.read_back {
            Some(read_back) => read_back.check(&shared.line, broker.endpoint).await,
            None => ReadBackResult::Unknown,
        };
        let publish_handle = PublishHandle::new(broker.limits, Arc::clone(broker.window_permits));
        shared.set(Some(Arc::new(publish_handle)));
        shared
            .state_loss()
            .publishing(broker.endpoint, broker.last_close.is_refusal(), read_back);
        shared.link.set(LinkState::Up {
            epoch: broker.epoch,
            after_refusal: broker.last_close.is_refusal(),
            idle_for: broker.idle_test,
            limits: broker.limits,
        });
        let found_subscriptions = async {
            while !shared.has_subscriptions.load(Ordering::Relaxed) {
                shared.found_subscriptions.notified().await;
            }
        };
        tokio::select! {
            biased;
            () = found_subscriptions => CloseReason::Reconnect,
            never = only_when_woken(shared.prepare_read_backs()) => never,
        }
    }

    fn retire(&self) {
        let Self(shared) = self;
        if let Some(publish_handle) = shared.publish_handle() {
            publish_handle.close();
        }
        shared.state_loss().closing();
        shared.link.set(LinkState::Down);
    }

    async fn settled(&self) {
        if let Some(publish_handle) = self.0.publish_handle() {
            publish_handle.answered(&self.0.line).await;
        }
    }
}

/// The receiver of a connection that publishes. It is dropped when the connection has ended.
pub(crate) struct WriterHandler {
    shared: Arc<WriterShared>,
    /// The broker has resumed the session.
    resumed: bool,
}

impl WriterHandler {
    pub(crate) const fn session(&self) -> &Arc<WriterShared> {
        &self.shared
    }
}

impl MessageHandler for WriterHandler {
    const READS: bool = false;

    fn connected(&mut self, params: &ConnectionParams) {
        self.resumed = params.connack.session_present;
        self.shared.state_loss().connected(self.resumed);
        self.shared
            .has_subscriptions
            .store(false, Ordering::Relaxed);
    }

    fn has_room(&mut self, _: &mut Context<'_>) -> bool {
        true
    }

    /// Counts an unexpected message: the session has no subscriptions here.
    fn message(&mut self, publish: Publish, _: Option<AckTicket>) {
        let shared = &self.shared;
        if let Ok(message) = &publish.content {
            let read_back = shared.read_back.as_ref();
            if shared.drops.take(message, Vec::new)
                || read_back.is_some_and(|it| it.is_reply(message))
            {
                return;
            }
        }
        shared.counters.odd_packets.add(1);
        if self.resumed && shared.config.kind != SessionKind::Ephemeral {
            shared.has_subscriptions.store(true, Ordering::Relaxed);
            shared.found_subscriptions.notify_one();
        }
    }
}

impl Drop for WriterHandler {
    /// The link must be down before a publisher learns that its answer will not arrive.
    fn drop(&mut self) {
        let shared = &self.shared;
        let last_received = shared.line.with_client(|client, _| client.last_received());
        shared.state_loss().ended(last_received, shared.line.now());
        shared.set(None);
        shared.link.set(LinkState::Down);
    }
}
