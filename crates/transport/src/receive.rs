//! The side of a session that receives messages.
//!
//! A persistent session is resumed, also after a restart of the process: the broker repeats all
//! unacknowledged messages. Messages are acknowledged explicitly, in the order of arrival, and only
//! on a connection on which they arrived. If the broker repeats a message that is still being
//! processed or is already settled, the reader recognises it and does not hand it out again.
//!
//! The connection of a reader can also publish: see [`MqttReader::writer`]. It stays open until the
//! reader and its writers are closed. For the design see
//! `docs/dev/design-mqtt.md#one-connection-for-both-directions`.

mod ack;
mod deletion;
mod discards;
mod drain;
mod inbox;
mod receiving;
mod role;
pub(crate) mod subscribe;
mod subscriber;
mod subscriptions;
pub(crate) mod values;

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bridge_core::{
    Backoff, BoxFuture, Clock, Delivery, DiscardedMessage, FlowControl, Outage, Permit, ReadLimit,
    ReconnectOutcome, RetainedError, RetainedRequest, RetainedSource, Source, SourceConnection,
    SourceState, SourceWindow, TopicFilter, TwoWayObserver, UnsettledMessages,
};
use bridge_transport_kit::{DesiredSubscriptions, SessionState};
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::connection::SharedClient;
use crate::dial::gate::WriterPermit;
use crate::drop_counter::DropCounter;
use crate::publish::{WriterRole, WriterShared};
use crate::retained::echoes::{SessionRecords, TwoWayTopics};
use crate::retained::one_way::OneWayTopics;
use crate::retained::values_file;
use crate::role::ConnectionRole;
use crate::session::MqttSession;
use crate::session::lifecycle::{SessionLifecycle, log_protocol};
use crate::session::task::SessionTask;
use crate::stats::Counters;
use crate::{MqttWriter, SessionConfig, SessionStats};

use ack::AckSender;
use deletion::SessionDeletion;
use discards::DiscardQueue;
use inbox::Inbox;
use receiving::Reception;
use role::ReaderRole;
use subscribe::known_filters::KnownFilters;
pub(crate) use subscribe::status::unsupported_code;
pub use subscribe::status::{DowngradedSubscription, RefusedSubscription};
use subscriber::SubscriberEvent;
use subscriptions::{BacklogProbe, SubscriberShell};
pub(crate) use values::fetched::respelled;

/// How many QoS 0 messages may wait in the inbox.
const INBOX_MAX_QOS0: usize = 4096;
/// How many bytes may wait in the inbox until [`FlowControl::limit_memory`] is called. One
/// message may exceed the limit.
const INBOX_MAX_BYTES: u64 = 32 << 20;
/// How long a reader that closes waits for the records on which its last acknowledgements depend.
const LAST_SAVE_TIMEOUT: Duration = Duration::from_secs(1);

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
    subscriptions: Arc<SubscriberShell>,
    reception: Arc<Reception>,
    acks: Arc<AckSender>,
    /// The connection, with its publishing side.
    session: Arc<WriterShared>,
    /// Whether the session has a shared subscription.
    shares: Arc<AtomicBool>,
    deletion: SessionDeletion,
    /// Cancelled when an orderly stop has begun and the broker does not keep the session.
    draining: CancellationToken,
    task: SessionTask,
    writer_permit: Arc<WriterPermit>,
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
        let shares = Arc::new(AtomicBool::new(wanted.shares()));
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
        .sharing(Arc::clone(&shares));
        let connections = MqttSession::new(
            Arc::clone(&line),
            lifecycle,
            Arc::clone(&clock),
            Arc::clone(&counters),
            Some(permit.unwrap_or_else(|| writer_permit.clone())),
        )
        .with_store(state.own.clone());
        let records = SessionRecords::of(&state, &config.name, Arc::clone(&clock));
        let one_way = OneWayTopics::new(&records, is_exclusive);
        let mut two_way = TwoWayTopics::new(records, config.client_id.clone(), is_exclusive);
        two_way.may_lack_flags = config.protocol == bridge_mqtt::Protocol::V311;
        let acks = Arc::new(AckSender::new(Arc::clone(&line), Arc::clone(&counters)));
        let drops = DropCounter::new(&config, &line, &counters, &clock, state.own.clone(), true);
        let session = WriterShared::new(config, counters, line, role.clone(), two_way, drops, None);
        let subscriptions = SubscriberShell::new(
            wanted,
            tuning.resubscribe,
            acks.clone(),
            session.clone(),
            one_way,
        );
        let subscriptions = Arc::new(subscriptions);
        let reception = Arc::new(Reception {
            inbox: Inbox::new(INBOX_MAX_QOS0, INBOX_MAX_BYTES),
            discards: DiscardQueue::default(),
            clock: Arc::clone(&clock),
            closed: CancellationToken::new(),
            is_kept: session.config.kind.expiry_seconds().is_some(),
        });
        let (deletion, draining) = (SessionDeletion::default(), CancellationToken::new());
        let side = ReaderRole {
            subscriptions: subscriptions.clone(),
            reception: reception.clone(),
            acks: acks.clone(),
            writer: WriterRole(session.clone()),
            known_filters: KnownFilters::new(session.config.clone(), state),
            deletion: deletion.clone(),
            draining: draining.clone(),
            reconnecting: Notify::new(),
            has_records: AtomicBool::new(false),
            leave_pacing: tuning.leave_pacing,
            is_exclusive,
        };
        let task = SessionTask::spawn(session.config.name.clone(), role, clock, |cancel| {
            side.run(connections, cancel)
        });
        Self {
            subscriptions,
            reception,
            acks,
            session,
            shares,
            deletion,
            draining,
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
        MqttWriter::attach(Arc::clone(&self.session), self.task.share())
    }

    /// Changes the subscriptions without a reconnect: subscribes to new filters, and unsubscribes
    /// from those that are no longer wanted.
    pub fn set_subscriptions(&self, wanted: DesiredSubscriptions) {
        self.shares.store(wanted.shares(), Ordering::Relaxed);
        self.subscriptions.set_wanted(wanted);
    }

    /// Completes when the broker has granted or refused every subscription that is wanted now.
    pub async fn answered(&self) {
        self.subscriptions.until_answered().await;
    }

    /// Whether the reader is connected, and [`MqttReader::answered`] would complete at once.
    pub fn is_answered(&self) -> bool {
        self.subscriptions.is_answered()
    }

    /// Completes when the broker has answered the subscriptions, and the messages that it held for
    /// the session at that time have settled.
    pub async fn backlog_settled(&self) {
        self.backlog().settled().await;
    }

    /// Lets the broker forget the session, after its messages have settled, and completes then. End
    /// the subscriptions first. The reader reconnects for this, and its later connections leave no session.
    pub async fn delete_session(&self) {
        self.deletion.request().await;
    }

    /// The client id of the connection: the configured one, or the one that the broker assigned if
    /// none is configured.
    pub fn client_id(&self) -> String {
        self.session.counters.client_id()
    }

    /// The current values of the counters.
    pub fn stats(&self) -> SessionStats {
        self.session.counters.snapshot()
    }

    /// The subscriptions that the broker does not grant at the moment.
    pub fn refused_subscriptions(&self) -> Vec<RefusedSubscription> {
        self.subscriptions.subscriber().status().refused.clone()
    }

    /// The subscriptions that the broker currently grants with a lower QoS than requested.
    pub fn downgraded_subscriptions(&self) -> Vec<DowngradedSubscription> {
        self.subscriptions.subscriber().status().downgraded.clone()
    }

    /// Completes when the state differs from `seen`, and returns the new one.
    pub async fn state_changed(&self, seen: SourceState) -> SourceState {
        self.subscriptions.state().changed(seen).await
    }

    /// The content of a [`SessionConfig::values_file`] with the two-way retained messages that have arrived.
    pub fn values_file(&self) -> Vec<u8> {
        let records = self.session.two_way().records().clone();
        values_file::encode(&records)
    }

    fn backlog(&self) -> BacklogProbe<'_> {
        BacklogProbe {
            config: &self.session.config,
            subscriptions: &self.subscriptions,
            acks: &self.acks,
            inbox: &self.reception.inbox,
        }
    }
}

// === impl Source for Reader ===

impl Source for MqttReader {
    fn next(&self) -> BoxFuture<'_, Option<Delivery>> {
        Box::pin(self.reception.inbox.next())
    }

    fn take_ready(&self, run: &mut VecDeque<Delivery>, limit: ReadLimit) {
        self.reception.inbox.take_ready(run, limit);
    }

    fn discarded(&self) -> BoxFuture<'_, DiscardedMessage> {
        Box::pin(self.reception.discards.next())
    }

    fn state(&self) -> SourceState {
        let state = self.subscriptions.state().get();
        if self.reception.closed.is_cancelled() {
            SourceState::Down
        } else if self.subscriptions.is_answered() {
            state
        } else {
            state.min(SourceState::Connected)
        }
    }

    fn redelivers(&self) -> bool {
        self.reception.is_kept
    }

    /// If the broker keeps the session, there is nothing to do.
    fn begin_drain(&self) -> UnsettledMessages {
        if self.reception.is_kept {
            return UnsettledMessages::Kept;
        }
        self.draining.cancel();
        UnsettledMessages::Lost
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if self.subscriptions.wanted().has_two_way() {
                let saved = self.session.two_way().records().all.saved();
                // Without its acknowledgement, a message comes again.
                let _ = timeout(LAST_SAVE_TIMEOUT, saved).await;
            }
            self.acks.end_delay();
            self.task.close().await;
            self.reception.close();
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
        Box::pin(self.backlog().caught_up())
    }

    fn round_trip(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.acks.line.ping_round_trip())
    }

    fn outage(&self) -> Option<Outage> {
        self.session.counters.outage()
    }

    fn reconnect_now(&self) -> ReconnectOutcome {
        self.acks.line.delay.skip()
    }

    fn refused(&self) -> Vec<(TopicFilter, String)> {
        let subscriber = self.subscriptions.subscriber();
        let refused = subscriber.status().refused.iter();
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
        Box::pin(async {
            let result = self.subscriptions.fetch(request);
            let result = self.reception.closed.run_until_cancelled(result).await;
            result.unwrap_or(Err(RetainedError::Interrupted))
        })
    }

    fn connected_after(&self, earlier: Option<u64>) -> BoxFuture<'_, u64> {
        Box::pin(async move {
            let records = Arc::clone(&self.session.two_way().records().all);
            records.loaded().await;
            loop {
                let announced = self.subscriptions.next_announcement();
                let connection = self.session.counters.connects.get();
                let can_catch_up = self.subscriptions.subscriber().can_catch_up();
                if can_catch_up && Some(connection) != earlier && self.subscriptions.is_answered() {
                    return connection;
                }
                announced.await;
            }
        })
    }

    fn observe(&self, observer: Weak<dyn TwoWayObserver>) {
        self.session.two_way().observers.add(observer);
    }

    fn end_comparison(&self) {
        self.subscriptions.handle(SubscriberEvent::ComparisonEnded);
    }

    fn has_overflowed(&self) -> bool {
        self.subscriptions.one_way().has_overflowed()
    }

    fn unrecognised_replays(&self) -> Vec<TopicFilter> {
        self.subscriptions.subscriber().unrecognised_replays()
    }
}

impl FlowControl for MqttReader {
    fn limit_memory(&self, bytes: u64, reserve: u64) {
        self.reception.inbox.set_max_bytes(bytes, reserve);
    }

    fn window(&self) -> SourceWindow {
        let open = self.acks.line.unacknowledged();
        let in_use = open.end.saturating_sub(open.start);
        let window = self.session.config.window(in_use);
        // Messages that wait for a sync take at most half of the window.
        if in_use * 4 >= window.messages * 3 {
            self.session.drops.note_source_backlog();
        }
        window
    }
}

impl Drop for MqttReader {
    fn drop(&mut self) {
        self.reception.close();
    }
}
