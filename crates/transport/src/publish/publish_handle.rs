//! Publishes on one connection: adapts each message to the limits of the broker, and waits for its
//! turn, for room on the line, and for a place in the window.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, ConnectionLimits, EntryKey, Message, Properties, Publication, QoS,
    Quantity, Reply, Unanswered, bundle,
};
use bridge_mqtt::PublishResult;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use tokio::time::timeout;
use tracing::warn;

use super::WriterShared;
use super::packet::{self, DowngradePolicies, Downgrades};
use super::turns::TurnQueue;
use crate::Protocol;
use crate::connection::{RecordedOffer, ResponseSlot, SharedClient, answer_of};
use crate::retained::echoes::{RetainedOffer, SessionRecords};
use crate::retained::observers::Repair;

/// The lane counts ages in whole milliseconds. It has to agree that a message has expired, or it would
/// offer that message again behind newer ones.
const EXPIRY_MARGIN: Duration = Duration::from_millis(10);

/// How often a message that waits for a packet id asks again, if the broker sends nothing.
const RESERVE_INTERVAL: Duration = Duration::from_millis(100);

/// The access to one connection for publishing.
#[derive(Debug)]
pub(super) struct PublishHandle {
    limits: ConnectionLimits,
    /// The free places in the window, given out in the order of the calls. Closed when the
    /// connection has ended.
    window_permits: Arc<Semaphore>,
    turns: TurnQueue,
    /// No more messages are accepted.
    closed: AtomicBool,
    /// The kinds of adaptation that were logged on this connection.
    logged_adaptations: Mutex<Downgrades>,
}

/// A message that the broker can take, and that waits for its place.
#[derive(Debug)]
struct AdaptedMessage {
    message: Message,
    reply: Reply,
    /// See [`Outgoing::expires_in`](bridge_core::Outgoing::expires_in).
    expires_in: Option<Duration>,
    /// Set if the store keeps the exchange of this message.
    entry: Option<EntryKey>,
    given_up: Downgrades,
    properties_lost: bool,
    /// Set for a retained message on a two-way topic.
    offer: Option<RetainedOffer>,
    repair: Option<Repair>,
}

/// Tells the callers that their messages were not sent, because the sink cannot send now.
pub(super) fn reply_unavailable(replies: impl IntoIterator<Item = Reply>) {
    for reply in replies {
        reply.send(Err(AdmissionError::Unavailable));
    }
}

/// The records of the session, if one of them has to be saved before `run` is published.
fn unsaved_records(
    shared: &WriterShared,
    run: &VecDeque<AdaptedMessage>,
) -> Option<SessionRecords> {
    let mut offers = run.iter().filter_map(|it| it.offer).peekable();
    let records = offers.peek().map(|_| shared.two_way().records().clone());
    records.filter(|it| !offers.all(|offer| it.is_saved(offer)))
}

impl AdaptedMessage {
    /// Records that the message is being sent. Returns who has to learn of its answer.
    fn record_sending(&self, shared: &WriterShared, now: Duration) -> Option<RecordedOffer> {
        if let Some(offer) = self.offer {
            shared.two_way().sending(offer);
            return Some(RecordedOffer::TwoWay(Arc::clone(&shared.two_way), offer));
        }
        if !self.message.retain {
            return None;
        }
        let read_back = shared.read_back.as_ref()?;
        let write = read_back.sending(&self.message, now)?;
        Some(RecordedOffer::Recent(Arc::clone(&read_back.writes), write))
    }

    /// Counts the expiry down (I08). An expired message goes back to the lane, which applies `on_expired`.
    fn after_wait(mut self, waited: Duration) -> Option<Self> {
        if self
            .expires_in
            .is_some_and(|it| waited > it + EXPIRY_MARGIN)
        {
            (self.reply).send(Ok(Answer::Unanswered(Unanswered::Recalled)));
            return None;
        }
        let seconds = waited.as_secs().try_into().unwrap_or(u32::MAX);
        let expiry = &mut self.message.properties.message_expiry;
        *expiry = expiry.map(|it| it.saturating_sub(seconds).max(1));
        Some(self)
    }
}

impl PublishHandle {
    pub(super) fn new(limits: ConnectionLimits, window_permits: Arc<Semaphore>) -> Self {
        Self {
            limits,
            window_permits,
            turns: TurnQueue::default(),
            closed: AtomicBool::new(false),
            logged_adaptations: Mutex::default(),
        }
    }

    /// See [`Sink::room`](bridge_core::Sink::room).
    pub(super) fn room(&self, line: &SharedClient) -> Quantity {
        Quantity {
            entries: self.free_places(line) as u64,
            bytes: line.room(),
        }
    }

    /// Zero with declared rates, because each message waits for the limiter.
    fn free_places(&self, line: &SharedClient) -> usize {
        if line.limiter.is_active() {
            0
        } else {
            self.window_permits.available_permits()
        }
    }

    /// Publishes the messages in their order, as many at a time as the line and the window allow. The lane
    /// has offered them at the monotonic time `offered_at`.
    pub(super) async fn send(
        &self,
        shared: &WriterShared,
        run: Vec<Publication>,
        offered_at: Duration,
    ) {
        let too_slow_from = shared.line.too_slow_from();
        let adapted = (run.into_iter()).filter_map(|it| self.adapt(shared, it, too_slow_from));
        let mut run: VecDeque<_> = adapted.collect();
        self.await_records(shared, &run).await;
        while run.iter().any(|it| it.entry.is_some()) && !self.is_closed() {
            let count = self.reserve_ids(&shared.line, &run).await;
            let later = run.split_off(count);
            self.send_in_turn(shared, std::mem::replace(&mut run, later), offered_at)
                .await;
        }
        self.send_in_turn(shared, run, offered_at).await;
        if shared.config.exchanges.is_some()
            && let count @ 1.. = shared.line.with_client(|client, _| client.take_abandoned())
        {
            warn!(
                event = "exchanges_abandoned",
                session = %shared.config.name,
                count,
                "unfinished QoS 2 exchanges were given up, so their messages may arrive twice: no \
                 binding has continued them in time, or a newer retained message has passed them"
            );
        }
    }

    /// Gives packet ids to the stored messages of QoS 2, and waits until the store has them (I39). Returns how
    /// many messages of `run` may be published then.
    async fn reserve_ids(&self, line: &SharedClient, run: &VecDeque<AdaptedMessage>) -> usize {
        let heard = line.activity.notified();
        let (count, records) = line.with_client(|client, now| {
            let messages = run.iter().map(|it| (&it.message, it.entry));
            let count = if self.is_closed() {
                0
            } else {
                client.reserve(messages, now)
            };
            (count, client.sent_exchanges().cloned())
        });
        let Some(records) = records.filter(|_| count > 0) else {
            drop(timeout(RESERVE_INTERVAL, heard).await);
            return count;
        };
        let change = records.latest_change();
        let saved = poll_fn(|cx| {
            if records.saved_through(change, Some(cx)) < change {
                Poll::Pending
            } else {
                Poll::Ready(())
            }
        });
        tokio::select! {
            biased;
            () = saved => count,
            () = line.until(|_| self.is_closed()) => 0,
        }
    }

    /// Publishes messages when their turn has come, and as the line and the window allow.
    async fn send_in_turn(
        &self,
        shared: &WriterShared,
        mut run: VecDeque<AdaptedMessage>,
        offered_at: Duration,
    ) {
        let Some(sender) = run.front().map(|it| it.reply.sender()) else {
            return;
        };
        let bytes = run.iter().map(|it| it.message.size()).sum();
        let turn = self.turns.join(sender, bytes);
        while let Some(first) = run.front() {
            turn.first().await;
            let Some((mut places, _rate_turn)) =
                self.acquire_place(&shared.line, &first.message).await
            else {
                break;
            };
            if !turn.is_first() {
                continue;
            }
            let more = self.free_places(&shared.line).min(run.len() - 1);
            let permits = Arc::clone(&self.window_permits);
            if let Ok(more) = permits.try_acquire_many_owned(more.try_into().unwrap_or(0)) {
                places.merge(more);
            }
            if !self.publish(shared, &mut run, places, offered_at) {
                break;
            }
        }
        reply_unavailable(run.into_iter().map(|it| it.reply));
    }

    /// Waits until the records of the two-way topics in `run` are saved, or the connection has ended. So
    /// after a crash, the bridge knows each retained message that it may have published (I08).
    async fn await_records(&self, shared: &WriterShared, run: &VecDeque<AdaptedMessage>) {
        if let Some(records) = unsaved_records(shared, run) {
            tokio::select! {
                biased;
                () = records.all.saved() => {}
                () = shared.line.until(|_| self.is_closed()) => {}
            }
        }
    }

    /// Adapts a message to the limits of the broker, or refuses it (I05). It is not sent if it has at
    /// least `too_slow_from` bytes.
    fn adapt(
        &self,
        shared: &WriterShared,
        publication: Publication,
        too_slow_from: Option<u64>,
    ) -> Option<AdaptedMessage> {
        let (config, reply) = (&shared.config, publication.reply);
        let mut message = publication.outgoing.message;
        let repair = Repair::take_from(&mut message);
        if (repair.as_ref()).is_some_and(|it| !shared.two_way().permits(it, &message.topic)) {
            reply.send(Ok(Answer::Skipped));
            return None;
        }
        let mut properties_lost =
            config.protocol == Protocol::V311 && message.properties != Properties::default();
        if properties_lost {
            // A bundle has the properties of its messages in its payload.
            properties_lost = !bundle::is_bundle(&message.payload);
            message.properties = Properties::default();
        }
        let policies = DowngradePolicies {
            qos: config.qos_unavailable,
            retain: config.retain_unavailable,
        };
        let given_up = packet::adapt(&mut message, &self.limits, policies);
        let offer = shared.two_way().offer(&mut message);
        if let Err(why) = packet::check(config.protocol, &message, &self.limits) {
            if let Some(offer) = offer {
                shared.two_way().answered(offer, false);
            }
            reply.send(Err(AdmissionError::Refused(why)));
            return None;
        }
        if too_slow_from.is_some_and(|bytes| message.size() >= bytes) {
            reply.send(Ok(Answer::Unanswered(Unanswered::TooSlow)));
            return None;
        }
        let is_stored = config.exchanges.is_some() && message.qos == QoS::ExactlyOnce;
        Some(AdaptedMessage {
            entry: publication.outgoing.entry.filter(|_| is_stored),
            message,
            reply,
            expires_in: publication.outgoing.expires_in,
            given_up,
            properties_lost,
            offer,
            repair,
        })
    }

    /// Waits until a message may be published, and takes its place in the window. Returns `None` if the
    /// connection has ended.
    async fn acquire_place<'a>(
        &'a self,
        line: &'a SharedClient,
        message: &Message,
    ) -> Option<(OwnedSemaphorePermit, Option<SemaphorePermit<'a>>)> {
        loop {
            let heard = line.activity.notified();
            if self.is_closed() {
                return None;
            }
            match line.prepare_wait() {
                Some(Duration::ZERO) => break,
                Some(left) => drop(timeout(left, heard).await),
                None => heard.await,
            }
        }
        let rate_turn = self.rate_turn(line, message).await.ok()?;
        let place = Arc::clone(&self.window_permits)
            .acquire_owned()
            .await
            .ok()?;
        (!self.is_closed()).then_some((place, rate_turn))
    }

    fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire) || self.window_permits.is_closed()
    }

    /// Publishes the first messages of `run`, at most one for each place. Returns `false` if the
    /// connection has ended.
    fn publish(
        &self,
        shared: &WriterShared,
        run: &mut VecDeque<AdaptedMessage>,
        mut places: OwnedSemaphorePermit,
        offered_at: Duration,
    ) -> bool {
        let (line, counters) = (&shared.line, &shared.counters);
        line.with_client(|client, now| {
            // The connection that these places belong to may have ended in the meantime.
            while !self.window_permits.is_closed() {
                let place = places.split(1).filter(|_| client.room(now) > 0);
                let Some((place, next)) = place.and_then(|it| Some((it, run.pop_front()?))) else {
                    client.next_send_at(now);
                    return true;
                };
                let Some(next) = next.after_wait(now.saturating_sub(offered_at)) else {
                    continue;
                };
                let message = &next.message;
                // A client may have written the topic while the repair has waited for its record.
                let is_outdated = |it| !shared.two_way().permits(it, &message.topic);
                if next.repair.as_ref().is_some_and(is_outdated) {
                    next.reply.send(Ok(Answer::Skipped));
                    continue;
                }
                let retained = next.record_sending(shared, now).map(Box::new);
                if self.limits.maximum_qos == QoS::ExactlyOnce {
                    client.prepare(message, shared.config.sends_qos_2, now);
                }
                let claim = ResponseSlot::Message(next.reply, place, retained);
                let result = match next.entry {
                    Some(entry) => client.publish_stored(message, entry, claim, now),
                    None => client.publish(message, claim, now),
                };
                match result {
                    PublishResult::Sent => line.limiter.published(message),
                    PublishResult::Finished(claim, ack) => claim.complete(answer_of(ack), counters),
                    PublishResult::NotNow(claim) => {
                        if let ResponseSlot::Message(reply, ..) = claim {
                            reply_unavailable([reply]);
                        }
                        return false;
                    }
                }
                counters.admitted.add(1);
                counters.properties_lost.add(next.properties_lost.into());
                if next.given_up != Downgrades::default() {
                    self.count(shared, next.given_up);
                }
            }
            false
        })
    }

    /// Waits until the declared rates allow `message`, or until the connection has ended.
    async fn rate_turn<'a>(
        &self,
        line: &'a SharedClient,
        message: &Message,
    ) -> Result<Option<SemaphorePermit<'a>>, AdmissionError> {
        tokio::select! {
            biased;
            turn = line.limiter.publish_turn(message) => Ok(turn),
            () = line.until(|_| self.window_permits.is_closed()) => Err(AdmissionError::Unavailable),
        }
    }

    /// Counts how a message was adapted, and logs each kind once for each connection.
    fn count(&self, shared: &WriterShared, given_up: Downgrades) {
        let counters = &shared.counters;
        counters.qos_downgraded.add(given_up.qos.into());
        counters.retain_stripped.add(given_up.retain.into());
        let mut announced = self.logged_adaptations.lock();
        let new = Downgrades {
            qos: given_up.qos && !announced.qos,
            retain: given_up.retain && !announced.retain,
        };
        announced.qos |= new.qos;
        announced.retain |= new.retain;
        drop(announced);
        if new != Downgrades::default() {
            warn!(
                event = "message_adapted",
                session = %shared.config.name,
                broker = %shared.config.brokers,
                qos_downgraded = new.qos,
                retain_stripped = new.retain,
                "the broker does not support the QoS or the retain flag of some messages: as \
                 configured, they are sent with a lower QoS or without the flag, and counted"
            );
        }
    }

    /// Stops accepting messages.
    pub(super) fn close(&self) {
        self.closed.store(true, Ordering::Release);
    }

    /// Completes when all accepted messages are answered or confirmed, or when the connection has
    /// ended. Messages that a stop has left in the queue are not awaited.
    pub(super) async fn answered(&self, line: &SharedClient) {
        if line.is_abandoned() {
            return;
        }
        drop(self.whole_window().await);
        line.confirm_qos0().await;
    }

    /// Waits until no message is unanswered. Returns all places, or `None` if the connection has
    /// ended.
    pub(super) async fn whole_window(&self) -> Option<OwnedSemaphorePermit> {
        let places = u32::from(self.limits.window);
        let permits = Arc::clone(&self.window_permits);
        permits.acquire_many_owned(places).await.ok()
    }
}
