//! What the connections of a reader do, from the first one until the session ends.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{SourceState, TopicFilter};
use bridge_mqtt::ConnAck;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::ack::AckSender;
use super::deletion::SessionDeletion;
use super::drain::SessionDrain;
use super::receiving::{DeliveryHandler, Reception};
use super::subscribe::known_filters::KnownFilters;
use super::subscribe::restart;
use super::subscriber::{BrokerFacts, SubscriberEvent};
use super::subscriptions::{BacklogProbe, SubscriberShell};
use crate::SessionConfig;
use crate::drop_counter::DropCounter;
use crate::publish::WriterRole;
use crate::retained::values_file;
use crate::session::{CloseReason, ConnectedBroker, MqttSession, SessionRole, only_when_woken};

/// How long a new connection waits for its subscriptions before it publishes.
const SUBSCRIBE_FIRST: Duration = Duration::from_secs(2);
/// How long a CONNECT waits for its record.
const SAVE_TIMEOUT: Duration = Duration::from_secs(1);
/// For how many seconds the broker keeps a persistent session that an ephemeral one has resumed.
const INHERITED_EXPIRY: u32 = 3600;

/// The task of a reader.
#[derive(Debug)]
pub(super) struct ReaderRole {
    pub(super) subscriptions: Arc<SubscriberShell>,
    pub(super) reception: Arc<Reception>,
    pub(super) acks: Arc<AckSender>,
    pub(super) writer: WriterRole,
    pub(super) known_filters: KnownFilters,
    pub(super) deletion: SessionDeletion,
    /// Cancelled when an orderly stop has begun and the broker does not keep the session.
    pub(super) draining: CancellationToken,
    /// Notified before a planned reconnect, if the broker does not keep the session.
    pub(super) reconnecting: Notify,
    /// The records of the retained topics are read, and no other replica has used the session since.
    pub(super) has_records: AtomicBool,
    /// See [`ReaderTuning::leave_pacing`](super::ReaderTuning::leave_pacing).
    pub(super) leave_pacing: Duration,
    pub(super) is_exclusive: bool,
}

impl ReaderRole {
    /// Runs the session until it has ended.
    pub(super) async fn run(self, session: MqttSession, cancel: CancellationToken) {
        let (subscriptions, known_filters) = (&self.subscriptions, &self.known_filters);
        // Another replica may change the subscriptions of an exclusive session until its lease ends.
        if !self.is_exclusive {
            known_filters.load().await;
            let wanted = subscriptions.wanted().subscriptions.clone();
            let at_stop = restart::take_subscriptions(self.config(), known_filters, wanted).await;
            subscriptions.subscriber().set_at_stop(at_stop);
            subscriptions.set_inherits(!self.reception.is_kept && !known_filters.is_empty());
        }
        let is_down = || subscriptions.state().get() == SourceState::Down;
        // The messages that the broker had for a lost connection are lost with it. So the drain is over,
        // even if the session connects again to publish.
        let drain_cut_off = async {
            self.draining.cancelled().await;
            let mut state = subscriptions.state().get();
            while state != SourceState::Down {
                state = subscriptions.state().changed(state).await;
            }
            self.reception.close();
            pending::<()>().await;
        };
        tokio::select! {
            biased;
            () = session.run(&self, cancel) => {}
            () = only_when_woken(drain_cut_off) => {}
            () = only_when_woken(known_filters.keep_adding(is_down)) => {}
        }
        // The next run has to learn of a lower QoS from its own SUBACK.
        if !self.is_exclusive && subscriptions.subscriber().status().downgraded.is_empty() {
            let granted = subscriptions.subscriber().at_broker().to_vec();
            restart::save_subscriptions(self.config(), known_filters, &granted).await;
        }
    }

    fn config(&self) -> &SessionConfig {
        &self.writer.0.config
    }

    fn backlog(&self) -> BacklogProbe<'_> {
        BacklogProbe {
            config: self.config(),
            subscriptions: &self.subscriptions,
            acks: &self.acks,
            inbox: &self.reception.inbox,
        }
    }

    fn drain<'a>(&'a self, connack: &'a ConnAck) -> SessionDrain<'a> {
        SessionDrain {
            config: self.config(),
            subscriptions: &self.subscriptions,
            line: &self.acks.line,
            connack,
        }
    }

    /// Waits for the records of the retained topics, which a two-way route needs before the first message.
    async fn load_records(&self) {
        let (wanted, session) = (self.subscriptions.wanted(), &self.writer.0);
        if !wanted.has_two_way() || self.has_records.load(Ordering::Relaxed) {
            return;
        }
        let records = session.two_way().records().clone();
        records.all.loaded().await;
        if let Some(file) = &self.config().values_file {
            values_file::take_values(&records, file, self.known_filters.store()).await;
        }
        if !wanted.ordered.is_empty() {
            values_file::take_contested(&records, self.known_filters.store()).await;
        }
        records.missing_sessions().unanswered(records.clock.wall());
        self.has_records.store(true, Ordering::Relaxed);
    }

    /// Records that a CONNECT follows, whose answer may be lost with the sign of a missing session.
    async fn record_connecting(&self) {
        if !(self.reception.is_kept && self.subscriptions.wanted().has_two_way()) {
            return;
        }
        let records = self.writer.0.two_way().records().clone();
        if records.missing_sessions().connecting(records.clock.wall()) {
            // A store that is away holds up no connection.
            let _ = timeout(SAVE_TIMEOUT, records.all.saved()).await;
        }
    }

    /// Subscribes, and completes when the connection has to be closed.
    async fn read(&self, broker: ConnectedBroker<'_>) -> CloseReason {
        let (acks, inbox) = (&self.acks, &self.reception.inbox);
        let inheritance = async {
            if self.subscriptions.inherits() {
                self.backlog().settled().await;
                self.end_inheritance().await;
            }
            pending().await
        };
        let not_before = Instant::now() + self.leave_pacing;
        let overflowed = async {
            acks.overflowed.notified().await;
            // The next connection brings these messages again, so there has to be room for them.
            inbox.wait_until_at_most(0).await;
            (acks.line.fully_acknowledged(self.config().answer_timeout)).await;
            sleep_until(not_before).await;
        };
        let left = async {
            acks.left.notified().await;
            if !self.reception.is_kept {
                // The broker does not keep the session, so it would not send the message again.
                pending::<()>().await;
            }
            acks.begin_leaving();
            inbox.forget_acknowledgeable();
            sleep_until(not_before).await;
        };
        tokio::select! {
            close_reason = self.subscribe(broker) => close_reason,
            close_reason = inheritance => close_reason,
            () = left => CloseReason::Reconnect,
            () = overflowed => CloseReason::Reconnect,
            () = self.deletion.reconnect_due(self.backlog().settled()) => CloseReason::Reconnect,
            () = self.subscriptions.until_wanted(|it| it.disconnects) => CloseReason::Closing,
        }
    }

    /// Keeps the subscriptions, and empties the session at a stop. Completes only if the broker does not answer.
    async fn subscribe(&self, broker: ConnectedBroker<'_>) -> CloseReason {
        let run = |first| (self.subscriptions).run(first, &self.known_filters, self.backlog());
        let start = SubscriberEvent::Start(BrokerFacts {
            endpoint: broker.endpoint.to_owned(),
            client_id: broker.client_id.to_owned(),
            connack: broker.connack.clone(),
            has_bridge_bit: broker.has_bridge_bit,
            last_close: broker.last_close,
        });
        tokio::select! {
            biased;
            () = self.draining.cancelled() => {}
            // The subscriptions of this connection end now, unless a stop comes first.
            () = self.reconnecting.notified() => self.draining.cancelled().await,
            Some(reason) = run(start) => return CloseReason::Useless(reason),
        }
        // The drain reports a broker that does not answer.
        let _ = run(SubscriberEvent::Drain).await;
        self.drain(broker.connack).run(Duration::MAX).await;
        self.end_inheritance().await;
        self.reception.inbox.close();
        pending().await
    }

    /// An inherited session is empty, so the next reader has nothing to resume.
    async fn end_inheritance(&self) {
        if self.subscriptions.set_inherits(false) {
            self.known_filters.clear().await;
        }
    }
}

impl SessionRole for &ReaderRole {
    type Receive = DeliveryHandler;

    fn session_expiry(&self, follows: bool) -> (u32, bool) {
        if !follows {
            // The next connection may find a session with messages, which Clean Start would delete.
            self.deletion.forget_progress();
        }
        if self.deletion.starts_clean() {
            return (0, false);
        }
        let inherited = self.subscriptions.inherits().then_some(INHERITED_EXPIRY);
        let keep = self.config().kind.expiry_seconds().or(inherited);
        (keep.unwrap_or_default(), keep.is_some())
    }

    fn receive(&self) -> DeliveryHandler {
        DeliveryHandler::new(
            Arc::clone(&self.reception),
            Arc::clone(&self.subscriptions),
            Arc::clone(&self.acks),
            self.writer.receive(),
        )
    }

    fn drop_counter(&self) -> &DropCounter {
        self.writer.drop_counter()
    }

    fn subscribed(&self) -> impl Future<Output = ()> + Send {
        self.subscriptions.next_announcement()
    }

    fn filters(&self) -> Vec<TopicFilter> {
        self.subscriptions.wanted().filters()
    }

    /// Also completes when the session is draining and does not publish: the messages that the
    /// broker had for the old connection are lost with it.
    async fn finished(&self, cancel: &CancellationToken) {
        let drained = async {
            self.draining.cancelled().await;
            self.writer.0.role.until_publishes(false).await;
        };
        tokio::select! {
            () = cancel.cancelled() => {}
            () = drained => {}
        }
    }

    /// A full inbox delays the next connection, unless that connection is needed to publish.
    async fn ready(&self) {
        self.subscriptions.until_wanted(|it| !it.disconnects).await;
        // This may wait for the store, so it comes first: the filters can then be read too.
        self.load_records().await;
        self.record_connecting().await;
        self.known_filters.load().await;
        let replaying = self.known_filters.replaying(&self.subscriptions.wanted());
        (self.subscriptions).handle(SubscriberEvent::ReplaysInherited(replaying));
        let room = usize::from(self.config().receive_maximum.get());
        tokio::select! {
            biased;
            () = self.reception.inbox.wait_until_at_most(room) => {}
            () = self.writer.0.role.until_publishes(true) => {}
        }
    }

    async fn work(&self, broker: ConnectedBroker<'_>) -> CloseReason {
        let follows_refusal = broker.last_close.is_refusal();
        self.writer
            .0
            .two_way()
            .began(broker.endpoint, broker.connack, follows_refusal);
        let (answered, closed) = (
            self.subscriptions.next_announcement(),
            &self.reception.closed,
        );
        let reading = async {
            match closed
                .run_until_cancelled(Box::pin(self.read(broker)))
                .await
            {
                Some(close_reason) => close_reason,
                None => pending().await,
            }
        };
        let publishing = async {
            // Subscribe first, so that the responses to the first published messages are received.
            (closed.run_until_cancelled(timeout(SUBSCRIBE_FIRST, answered))).await;
            self.writer.work(broker).await
        };
        tokio::select! {
            biased;
            close_reason = reading => close_reason,
            close_reason = publishing => close_reason,
        }
    }

    async fn before_reconnect(&self, connack: &ConnAck) {
        if !self.reception.is_kept && !self.reception.closed.is_cancelled() {
            self.reconnecting.notify_waiters();
            self.drain(connack).before_reconnect().await;
        }
    }

    /// An ephemeral session is emptied in [`Self::before_reconnect`].
    async fn before_leaving_broker(&self) {
        if !self.reception.is_kept {
            return;
        }
        let leaving = async {
            while !self.backlog().caught_up().await {
                // The subscriptions have changed, or have no answer yet.
                self.subscriptions.until_answered().await;
            }
            // A message that is forwarded but not acknowledged would come again at the next stay.
            self.acks.begin_leaving();
            let timeout_for_acks = self.config().answer_timeout;
            // What has not settled by then stays with the broker.
            let _ = timeout(timeout_for_acks, self.reception.inbox.wait_until_at_most(0)).await;
            self.acks.line.fully_acknowledged(timeout_for_acks).await;
        };
        self.reception.closed.run_until_cancelled(leaving).await;
    }

    fn is_subscribing(&self) -> bool {
        self.subscriptions.subscriber().may_cause_close()
    }

    fn retire(&self) {
        self.subscriptions.state().set(SourceState::Down);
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
            self.drop_counter().forget();
            self.has_records.store(false, Ordering::Relaxed);
            self.subscriptions.one_way().start();
        }
        if self.reception.is_kept {
            self.reception.inbox.forget_acknowledgeable();
        }
    }
}

impl Drop for ReaderRole {
    /// Closes the inbox when the session is over, even if its task panics.
    fn drop(&mut self) {
        self.subscriptions.state().set(SourceState::Down);
        self.reception.close();
    }
}
