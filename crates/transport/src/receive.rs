//! The side of a session that receives messages.
//!
//! A persistent session is resumed, also after a restart of the process: the broker repeats all
//! unacknowledged messages. Messages are acknowledged explicitly, in the order of arrival, and only
//! on a connection on which they arrived. If the broker repeats a message that is still being
//! processed or is already settled, the reader recognises it and does not hand it out again.
//!
//! The connection of a reader can also publish: see [`MqttReader::writer`]. It stays open until the
//! reader and its writers are closed (decision 32).

mod ack;
mod backlog;
mod deletion;
mod discards;
mod drain;
mod drop_counter;
mod inbox;
mod receiving;
pub(crate) mod subscribe;
pub(crate) mod values;

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{
    Backoff, BoxFuture, Clock, Delivery, DiscardedMessage, FlowControl, Outage, Permit, ReadLimit,
    ReconnectOutcome, RetainedError, RetainedRequest, RetainedSource, Source, SourceConnection,
    SourceState, SourceWindow, StateStore, TopicFilter, UnsettledMessages,
};
use bridge_mqtt::ConnAck;
use bridge_transport_kit::{DesiredSubscriptions, SessionState};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use self::subscribe::{restart, subscribing};
use self::values::{contested, fetching, known_values};
use crate::connection::SharedClient;
use crate::dial::gate::WriterPermit;
use crate::link::Observable;
use crate::publish::{WriterRole, WriterShared};
use crate::role::ConnectionRole;
use crate::session::lifecycle::{SessionLifecycle, log_protocol};
use crate::session::task::SessionTask;
use crate::session::{CloseReason, ConnectedBroker, MqttSession, SessionRole, only_when_woken};
use crate::stats::Counters;
use crate::{MqttWriter, SessionConfig, SessionStats};

use ack::AckSender;
use deletion::SessionDeletion;
use discards::DiscardQueue;
use drop_counter::DropCounter;
use inbox::Inbox;
use receiving::DeliveryHandler;
use subscribe::known_filters::KnownFilters;
use subscribe::overlaps::Overlaps;
use subscribe::planner::SubscribePlanner;
use subscribe::stale::StaleSubscriptions;
use subscribe::subscribing::SubscriptionStatus;
pub(crate) use subscribe::subscribing::unsupported_code;
pub use subscribe::subscribing::{DowngradedSubscription, RefusedSubscription};
use values::contested::UnsavedTopics;
pub(crate) use values::fetched::respelled;
use values::state::RetainedFetcher;

/// How many QoS 0 messages may wait in the inbox.
const INBOX_MAX_QOS0: usize = 4096;
/// How many bytes may wait in the inbox until [`FlowControl::limit_memory`] is called. One
/// message may exceed the limit.
const INBOX_MAX_BYTES: u64 = 32 << 20;
/// How long a new connection waits for its subscriptions before it publishes.
const SUBSCRIBE_FIRST: Duration = Duration::from_secs(2);

/// For how many seconds the broker keeps a persistent session that an ephemeral one has resumed.
const INHERITED_EXPIRY: u32 = 3600;

/// The delays of a reader. The defaults are suitable for a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReaderTuning {
    /// How long a connection stays open, at least, before the reader reconnects so that the broker
    /// repeats the messages that were left.
    pub leave_pacing: Duration,
    /// The delays between retries of refused subscriptions.
    pub resubscribe: Backoff,
}

impl Default for ReaderTuning {
    fn default() -> Self {
        let (min, max) = (Duration::from_secs(30), Duration::from_secs(600));
        Self {
            leave_pacing: Duration::from_secs(5),
            #[expect(clippy::expect_used, reason = "two constants in the right order")]
            resubscribe: Backoff::try_new(min, max).expect("30 s is less than 10 min"),
        }
    }
}

/// The side of a session that receives messages.
///
/// A reader connects and reconnects by itself. When it is dropped, it stops without a DISCONNECT.
#[derive(Debug)]
pub struct MqttReader {
    shared: Arc<ReaderShared>,
    task: SessionTask,
    writer_permit: Arc<WriterPermit>,
}

#[derive(Debug)]
struct ReaderShared {
    config: Arc<SessionConfig>,
    wanted: watch::Sender<Arc<DesiredSubscriptions>>,
    /// The latest subscriptions that the broker has completely answered.
    answered: watch::Sender<Arc<DesiredSubscriptions>>,
    /// Whether the session has a shared subscription.
    shares: Arc<AtomicBool>,
    tuning: ReaderTuning,
    clock: Arc<dyn Clock>,
    counters: Arc<Counters>,
    state: Observable<SourceState>,
    inbox: Inbox,
    discards: DiscardQueue,
    drop_counter: DropCounter,
    unsaved_topics: UnsavedTopics,
    acks: Arc<AckSender>,
    /// A message was left with the broker, and the next connection has not begun yet.
    leaving: AtomicBool,
    /// The broker may still have subscriptions that are no longer wanted.
    has_stale: AtomicBool,
    /// The session is ephemeral, but its client id was persistent before. The reader resumes that
    /// session until the messages that wait in it have settled.
    inherits: AtomicBool,
    deletion: SessionDeletion,
    planner: Mutex<SubscribePlanner>,
    overlaps: Mutex<Overlaps>,
    retained: RetainedFetcher,
    subscription_status: Mutex<SubscriptionStatus>,
    /// Cancelled when an orderly stop has begun and the broker does not keep the session.
    draining: CancellationToken,
    /// Notified before a planned reconnect, if the broker does not keep the session.
    reconnecting: Notify,
    /// Notified when a message has found no room, and stays with the broker.
    overflowed: Notify,
    /// Cancelled when the reader is closed. The connection may still publish.
    closed: CancellationToken,
    /// The publishing side of the connection.
    writer: Arc<WriterShared>,
}

impl MqttReader {
    /// Starts connecting and subscribing. Must be called within a tokio runtime.
    pub fn start(
        config: SessionConfig,
        wanted: impl Into<DesiredSubscriptions>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self::start_tuned(config, wanted, clock, ReaderTuning::default())
    }

    /// Like [`MqttReader::start`], with other delays.
    pub fn start_tuned(
        config: SessionConfig,
        wanted: impl Into<DesiredSubscriptions>,
        clock: Arc<dyn Clock>,
        tuning: ReaderTuning,
    ) -> Self {
        Self::start_with_state(
            config,
            wanted.into(),
            clock,
            tuning,
            None,
            SessionState::default(),
        )
    }

    /// Like [`MqttReader::start`], for an exclusive session, which only connects while `permit`
    /// permits it. Permit and reader must use the same clock.
    pub fn start_with_permit(
        config: SessionConfig,
        wanted: impl Into<DesiredSubscriptions>,
        clock: Arc<dyn Clock>,
        permit: Arc<dyn Permit>,
    ) -> Self {
        let (tuning, state) = (ReaderTuning::default(), SessionState::default());
        Self::start_with_state(config, wanted.into(), clock, tuning, Some(permit), state)
    }

    /// Like the other ways to start, but the reader records its subscriptions in `state`. So a later
    /// reader with the same client id can end those that it does not want.
    pub fn start_with_state(
        config: SessionConfig,
        wanted: DesiredSubscriptions,
        clock: Arc<dyn Clock>,
        tuning: ReaderTuning,
        permit: Option<Arc<dyn Permit>>,
        state: SessionState,
    ) -> Self {
        let config = Arc::new(config);
        let is_exclusive = permit.is_some();
        let counters = Arc::new(Counters::default());
        let takes_part = Arc::new(AtomicBool::new(wanted.shares()));
        let line = Arc::new(SharedClient::new(&config, Arc::clone(&clock)));
        let role = ConnectionRole::new(true);
        if !config.is_substitute {
            log_protocol(&config, &config.client_id, "reader");
        }
        let writer_permit = Arc::new(WriterPermit::default());
        let lifecycle = SessionLifecycle::new(
            Arc::clone(&config),
            config.client_id.clone(),
            role.clone(),
            Arc::clone(&clock),
            Arc::clone(&counters),
        )
        .sharing(Arc::clone(&takes_part));
        let session = MqttSession::new(
            Arc::clone(&line),
            lifecycle,
            Arc::clone(&clock),
            Arc::clone(&counters),
            Some(permit.unwrap_or_else(|| writer_permit.clone())),
        );
        let writer = WriterShared::new(
            Arc::clone(&config),
            Arc::clone(&counters),
            Arc::clone(&line),
            role.clone(),
        );
        writer.order().set_wanted(&wanted);
        let acks = AckSender {
            line,
            counters: Arc::clone(&counters),
            left: Notify::new(),
            delayed: Mutex::default(),
        };
        let mut overlaps = Overlaps::default();
        overlaps.set_wanted(&wanted.subscriptions, &[]);
        let shared = Arc::new(ReaderShared {
            overlaps: Mutex::new(overlaps),
            retained: RetainedFetcher::new(&config),
            planner: Mutex::new(SubscribePlanner::new(config.protocol, tuning.resubscribe)),
            config,
            answered: watch::Sender::default(),
            wanted: watch::Sender::new(Arc::new(wanted)),
            shares: takes_part,
            tuning,
            clock,
            counters,
            state: Observable::new(SourceState::Down),
            inbox: Inbox::new(INBOX_MAX_QOS0, INBOX_MAX_BYTES),
            discards: DiscardQueue::default(),
            drop_counter: DropCounter::new(Arc::clone(&state.own)),
            unsaved_topics: UnsavedTopics::default(),
            acks: Arc::new(acks),
            leaving: AtomicBool::new(false),
            has_stale: AtomicBool::new(true),
            inherits: AtomicBool::new(false),
            deletion: SessionDeletion::default(),
            subscription_status: Mutex::default(),
            draining: CancellationToken::new(),
            reconnecting: Notify::new(),
            overflowed: Notify::new(),
            closed: CancellationToken::new(),
            writer,
        });
        let clock = Arc::clone(&shared.clock);
        let task = SessionTask::spawn(shared.config.name.clone(), role, clock, |cancel| {
            run(Arc::clone(&shared), session, state, is_exclusive, cancel)
        });
        Self {
            shared,
            task,
            writer_permit,
        }
    }

    /// A writer that publishes on the connection of this reader, which is not interrupted.
    ///
    /// From now on the connection needs `permit`, unless the reader has its own. Its token has to
    /// be 0, as for every session that is not exclusive.
    pub fn writer(&self, permit: Option<Arc<dyn Permit>>) -> MqttWriter {
        self.writer_permit.set(permit);
        MqttWriter::attach(Arc::clone(&self.shared.writer), self.task.share())
    }

    /// Changes the subscriptions without a reconnect: subscribes to new filters, and unsubscribes
    /// from those that are no longer wanted.
    pub fn set_subscriptions(&self, wanted: DesiredSubscriptions) {
        let shares = wanted.shares();
        self.shared.shares.store(shares, Ordering::Relaxed);
        self.shared.wanted.send_if_modified(|current| {
            let changed = **current != wanted;
            if changed {
                self.shared.writer.order().set_wanted(&wanted);
                *current = Arc::new(wanted);
            }
            changed
        });
    }

    /// Completes when the broker has granted or refused every subscription that is wanted now.
    pub async fn answered(&self) {
        let mut answered = self.shared.answered.subscribe();
        // The sender exists as long as the reader, so this cannot fail.
        let _ = answered.wait_for(|to| self.shared.is_wanted(to)).await;
    }

    /// Whether the reader is connected, and [`MqttReader::answered`] would complete at once.
    pub fn is_answered(&self) -> bool {
        self.shared.is_answered()
    }

    /// Completes when the broker has answered the subscriptions, and the messages that it held for
    /// the session at that time have settled.
    pub async fn backlog_settled(&self) {
        backlog::settled(&self.shared).await;
    }

    /// Lets the broker forget the session, after its messages have settled, and completes then. End
    /// the subscriptions first. The reader reconnects for this, and its later connections leave no session.
    pub async fn delete_session(&self) {
        self.shared.deletion.request().await;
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

    /// The subscriptions that the broker does not grant at the moment.
    pub fn refused_subscriptions(&self) -> Vec<RefusedSubscription> {
        self.shared.subscription_status().refused.clone()
    }

    /// The subscriptions that the broker currently grants with a lower QoS than requested.
    pub fn downgraded_subscriptions(&self) -> Vec<DowngradedSubscription> {
        self.shared.subscription_status().downgraded.clone()
    }

    /// Completes when the state differs from `seen`, and returns the new one.
    pub async fn state_changed(&self, seen: SourceState) -> SourceState {
        self.shared.state.changed(seen).await
    }
}

// === impl Source for Reader ===

impl Source for MqttReader {
    fn next(&self) -> BoxFuture<'_, Option<Delivery>> {
        Box::pin(self.shared.inbox.next())
    }

    fn take_ready(&self, run: &mut VecDeque<Delivery>, limit: ReadLimit) {
        self.shared.inbox.take_ready(run, limit);
    }

    fn discarded(&self) -> BoxFuture<'_, DiscardedMessage> {
        Box::pin(self.shared.discards.next())
    }

    fn state(&self) -> SourceState {
        let state = self.shared.state.get();
        if self.shared.closed.is_cancelled() {
            SourceState::Down
        } else if self.shared.is_wanted(&self.shared.answered.borrow()) {
            state
        } else {
            state.min(SourceState::Connected)
        }
    }

    fn redelivers(&self) -> bool {
        self.shared.session_expiry().is_some()
    }

    /// If the broker keeps the session, there is nothing to do.
    fn begin_drain(&self) -> UnsettledMessages {
        if self.shared.session_expiry().is_some() {
            return UnsettledMessages::Kept;
        }
        self.shared.draining.cancel();
        UnsettledMessages::Lost
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.shared.acks.end_delay();
            self.task.close().await;
            self.shared.close();
        })
    }

    fn connection(&self) -> &dyn SourceConnection {
        self
    }

    fn retained(&self) -> &dyn RetainedSource {
        self
    }

    fn flow_control(&self) -> &dyn FlowControl {
        self
    }
}

impl SourceConnection for MqttReader {
    fn caught_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { backlog::caught_up(self).await.is_some() })
    }

    fn round_trip(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let line = &self.shared.acks.line;
            let count = line.ping();
            // The wait also ends if the connection is lost. Then nothing is unconfirmed, and the
            // next connection counts its pings from 0.
            line.until(|client| {
                client.is_confirmed() || !client.pings().contains(&count.saturating_sub(1))
            })
            .await;
        })
    }

    fn outage(&self) -> Option<Outage> {
        self.shared.counters.outage()
    }

    fn reconnect_now(&self) -> ReconnectOutcome {
        self.shared.acks.line.delay.skip()
    }

    fn refused(&self) -> Vec<(TopicFilter, String)> {
        let status = self.shared.subscription_status();
        let refused = status.refused.iter();
        let reason = |refused: &RefusedSubscription| {
            if refused.by_closing {
                "the broker closes the connection".to_owned()
            } else {
                refused.code.to_string()
            }
        };
        refused
            .map(|one| (one.subscription.filter.clone(), reason(one)))
            .collect()
    }
}

impl RetainedSource for MqttReader {
    fn fetch_retained(
        &self,
        request: RetainedRequest,
    ) -> BoxFuture<'_, Result<u64, RetainedError>> {
        Box::pin(fetching::request(&self.shared, request))
    }

    fn unrecognised_replays(&self) -> Vec<TopicFilter> {
        let tracker = &self.shared.retained.lock().tracker;
        let filters = tracker.unrecognised().filter(|_| !tracker.flag_is_proof());
        filters.cloned().collect()
    }
}

impl FlowControl for MqttReader {
    fn limit_memory(&self, bytes: u64, reserve: u64) {
        self.shared.inbox.set_max_bytes(bytes, reserve);
    }

    fn window(&self) -> SourceWindow {
        let open = self.shared.acks.line.unacknowledged();
        let in_use = open.end.saturating_sub(open.start);
        self.shared.config.window(in_use)
    }
}

impl Drop for MqttReader {
    fn drop(&mut self) {
        self.shared.close();
    }
}

impl ReaderShared {
    /// Ends the reading side.
    fn close(&self) {
        self.closed.cancel();
        self.inbox.close();
        if self.session_expiry().is_some() {
            // The broker keeps these messages and sends them again.
            self.inbox.forget_acknowledgeable();
        }
    }

    /// How many seconds the broker keeps the session; `None` if it does not.
    fn session_expiry(&self) -> Option<u32> {
        self.config.kind.expiry_seconds()
    }

    fn is_wanted(&self, wanted: &Arc<DesiredSubscriptions>) -> bool {
        Arc::ptr_eq(wanted, &self.wanted.borrow())
    }

    fn is_answered(&self) -> bool {
        self.state.get() != SourceState::Down && self.is_wanted(&self.answered.borrow())
    }

    /// Completes when the wanted subscriptions meet `condition`.
    async fn until_wanted(&self, condition: impl Fn(&DesiredSubscriptions) -> bool) {
        let mut wanted = self.wanted.subscribe();
        // The sender exists as long as the reader, so this cannot fail.
        let _ = wanted.wait_for(|it| condition(it)).await;
    }

    /// Whether the broker keeps the subscriptions after this connection.
    fn keeps_subscriptions(&self) -> bool {
        self.session_expiry().is_some() || self.inherits.load(Ordering::Relaxed)
    }

    fn overlaps(&self) -> MutexGuard<'_, Overlaps> {
        self.overlaps.lock()
    }

    fn subscription_status(&self) -> MutexGuard<'_, SubscriptionStatus> {
        self.subscription_status.lock()
    }
}

// === the session's side ===

async fn run(
    shared: Arc<ReaderShared>,
    session: MqttSession,
    state: SessionState,
    is_exclusive: bool,
    cancel: CancellationToken,
) {
    let _over = InboxCloseGuard(Arc::clone(&shared));
    let store = Arc::clone(&state.own);
    let known_filters = KnownFilters::new(Arc::clone(&shared.config), state);
    // Another replica may change the subscriptions of an exclusive session until its lease ends.
    if !is_exclusive {
        known_filters.load().await;
        restart::take_subscriptions(&shared, &known_filters).await;
        let inherits = shared.session_expiry().is_none() && !known_filters.is_empty();
        shared.inherits.store(inherits, Ordering::Relaxed);
    }
    // Other replicas use an exclusive session too, so a file of this one would be outdated.
    let values_file = shared
        .config
        .values_file
        .as_deref()
        .filter(|_| !is_exclusive);
    if let Some(file) = values_file {
        known_values::load(&shared, file).await;
    }
    let side = ReaderRole {
        shared: Arc::clone(&shared),
        known_filters: &known_filters,
        store: &store,
        is_exclusive,
        writer: WriterRole(Arc::clone(&shared.writer)),
    };
    // The messages that the broker had for a lost connection are lost with it. So the drain is over,
    // even if the session connects again to publish.
    let drain_cut_off = async {
        shared.draining.cancelled().await;
        let mut state = shared.state.get();
        while state != SourceState::Down {
            state = shared.state.changed(state).await;
        }
        shared.close();
        pending::<()>().await;
    };
    let ended = CancellationToken::new();
    let running = async {
        tokio::select! {
            biased;
            () = session.run(side, cancel) => {}
            () = only_when_woken(drain_cut_off) => {}
            () = only_when_woken(known_filters.keep_adding(|| shared.state.get() == SourceState::Down)) => {}
        }
        ended.cancel();
    };
    let saving = async {
        if let Some(file) = values_file {
            known_values::keep_saved(&shared, file, &ended).await;
        }
    };
    tokio::join!(
        running,
        only_when_woken(saving),
        only_when_woken(contested::keep_saved(&shared, &store, &ended))
    );
    if !is_exclusive {
        restart::save_subscriptions(&shared, &known_filters).await;
    }
}

/// Closes the inbox when the session is over, even if its task panics.
struct InboxCloseGuard(Arc<ReaderShared>);

impl Drop for InboxCloseGuard {
    fn drop(&mut self) {
        let Self(shared) = self;
        shared.state.set(SourceState::Down);
        shared.close();
    }
}

#[derive(Debug)]
struct ReaderRole<'a> {
    shared: Arc<ReaderShared>,
    known_filters: &'a KnownFilters,
    store: &'a Arc<dyn StateStore>,
    is_exclusive: bool,
    writer: WriterRole,
}

impl ReaderRole<'_> {
    /// Subscribes, and completes when the connection has to be closed.
    async fn read(&self, broker: ConnectedBroker<'_>) -> CloseReason {
        let shared = &self.shared;
        let now = shared.clock.monotonic();
        shared.planner(|planner| {
            planner.connected(broker.endpoint, broker.last_close, now, rand::random());
            planner.session_began(broker.connack.session_present);
        });
        let mut stale = StaleSubscriptions::new(self.known_filters, broker);
        let inheritance = async {
            if shared.inherits.load(Ordering::Relaxed) {
                backlog::settled(shared).await;
                shared.inherits.store(false, Ordering::Relaxed);
                self.known_filters.clear().await;
            }
            pending().await
        };
        let subscribed = async {
            tokio::select! {
                biased;
                () = shared.draining.cancelled() => {}
                // The subscriptions of this connection end now, unless a stop comes first.
                () = shared.reconnecting.notified() => shared.draining.cancelled().await,
                never = shared.drop_counter.watch(shared, broker.endpoint) => match never {},
                disconnect_reason = subscribing::keep_subscribed(shared, broker.connack, &mut stale) => {
                    return CloseReason::Useless(disconnect_reason);
                }
            }
            // The drain reports a broker that does not answer.
            let _ = stale.end_temporary(shared).await;
            drain::drain_session(shared, broker.connack, Duration::MAX).await;
            // An inherited session is empty now too, so the next reader has nothing to resume.
            if shared.inherits.swap(false, Ordering::Relaxed) {
                self.known_filters.clear().await;
            }
            shared.inbox.close();
            pending().await
        };
        let not_before = Instant::now() + shared.tuning.leave_pacing;
        let overflowed = async {
            shared.overflowed.notified().await;
            // The next connection brings these messages again, so there has to be room for them.
            shared.inbox.wait_until_at_most(0).await;
            shared
                .acks
                .line
                .fully_acknowledged(shared.config.answer_timeout)
                .await;
            sleep_until(not_before).await;
        };
        let left = async {
            shared.acks.left.notified().await;
            if shared.session_expiry().is_none() {
                // The broker does not keep the session, so it would not send the message again.
                pending::<()>().await;
            }
            shared.leaving.store(true, Ordering::Relaxed);
            shared.inbox.forget_acknowledgeable();
            sleep_until(not_before).await;
        };
        tokio::select! {
            close_reason = subscribed => close_reason,
            close_reason = inheritance => close_reason,
            () = left => CloseReason::Reconnect,
            () = overflowed => CloseReason::Reconnect,
            () = shared.deletion.reconnect_due(backlog::settled(shared)) => CloseReason::Reconnect,
            () = shared.until_wanted(|it| it.disconnects) => CloseReason::Closing,
        }
    }
}

impl SessionRole for ReaderRole<'_> {
    type Receive = DeliveryHandler;

    fn session_expiry(&self, follows: bool) -> (u32, bool) {
        if !follows {
            // The next connection may find a session with messages, which Clean Start would delete.
            self.shared.deletion.forget_progress();
        }
        if self.shared.deletion.starts_clean() {
            return (0, false);
        }
        let inherits = self.shared.inherits.load(Ordering::Relaxed);
        let inherited = inherits.then_some(INHERITED_EXPIRY);
        let keep = self.shared.session_expiry().or(inherited);
        (keep.unwrap_or_default(), keep.is_some())
    }

    fn receive(&self) -> DeliveryHandler {
        DeliveryHandler::new(Arc::clone(&self.shared), self.writer.receive())
    }

    /// Also completes when the session is draining and does not publish: the messages that the
    /// broker had for the old connection are lost with it.
    async fn finished(&self, cancel: &CancellationToken) {
        let drained = async {
            self.shared.draining.cancelled().await;
            self.shared.writer.role.until_publishes(false).await;
        };
        tokio::select! {
            () = cancel.cancelled() => {}
            () = drained => {}
        }
    }

    /// A full inbox delays the next connection, unless that connection is needed to publish.
    async fn ready(&self) {
        self.shared.until_wanted(|it| !it.disconnects).await;
        self.known_filters.load().await;
        contested::load(&self.shared, self.store).await;
        let room = usize::from(self.shared.config.receive_maximum.get());
        tokio::select! {
            biased;
            () = self.shared.inbox.wait_until_at_most(room) => {}
            () = self.shared.writer.role.until_publishes(true) => {}
        }
    }

    async fn work(&self, broker: ConnectedBroker<'_>) -> CloseReason {
        let mut answered = self.shared.answered.subscribe();
        let reading = async {
            match self
                .shared
                .closed
                .run_until_cancelled(Box::pin(self.read(broker)))
                .await
            {
                Some(close_reason) => close_reason,
                None => pending().await,
            }
        };
        let publishing = async {
            // Subscribe first, so that the responses to the first published messages are received.
            let first = timeout(SUBSCRIBE_FIRST, answered.changed());
            self.shared.closed.run_until_cancelled(first).await;
            self.writer.work(broker).await
        };
        tokio::select! {
            biased;
            close_reason = reading => close_reason,
            close_reason = publishing => close_reason,
        }
    }

    async fn before_reconnect(&self, connack: &ConnAck) {
        if self.shared.session_expiry().is_none() && !self.shared.closed.is_cancelled() {
            drain::before_reconnect(&self.shared, connack).await;
        }
    }

    fn is_subscribing(&self) -> bool {
        self.shared.planner(|planner| planner.may_cause_close())
    }

    fn retire(&self) {
        self.shared.state.set(SourceState::Down);
        self.writer.retire();
    }

    async fn settled(&self) {
        self.writer.settled().await;
    }

    /// Another client may have used the session. Waiting QoS 1 and 2 messages are dropped, because
    /// the broker sends them again.
    fn forget(&self) {
        if self.is_exclusive {
            self.known_filters.mark_outdated();
            self.shared.writer.order().mark_outdated();
        }
        if self.shared.session_expiry().is_some() {
            self.shared.inbox.forget_acknowledgeable();
        }
    }
}
