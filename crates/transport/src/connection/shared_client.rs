//! The state that a session shares with its connection: the client, and a waker for the task that
//! transfers its bytes.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Context;
use std::time::Duration;

use bridge_core::{
    AckPacket, Answer, Clock, Confirmation, Message, Reply, SourceExchange, Subscription,
};
use bridge_mqtt::{Ack, AckKind, Client, PublishResult, RetainHandling, SubAck, Timeouts};
use bridge_retained::{RecentWrites, RetainedWrite};
use bridge_transport_kit::ReconnectDelay;
use futures_util::task::AtomicWaker;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::timeout;

use super::rate_limiter::RateLimiter;
use crate::SessionConfig;
use crate::retained::echoes::{RetainedOffer, TwoWayTopics};
use crate::stats::Counters;

/// One client of a broker, over all of its connections.
#[derive(Debug)]
pub(crate) struct SharedClient {
    client: Mutex<Client<ResponseSlot>>,
    clock: Arc<dyn Clock>,
    /// Wakes the task that transfers the bytes.
    pub(super) io_waker: AtomicWaker,
    /// Notified when an acknowledgement was given or a QoS 2 message was released.
    pub(super) progress: Notify,
    /// The wait before the next attempt to connect.
    pub(crate) delay: ReconnectDelay,
    /// The declared rates.
    pub(crate) limiter: RateLimiter,
    /// How many messages have arrived.
    pub(super) received_count: AtomicU64,
    /// How often a part of a packet has crossed the line, in either direction.
    pub(super) fragments: AtomicU64,
    /// Notified when the broker has sent something, and when the connection has ended.
    pub(crate) activity: Notify,
    /// Notified when the broker has accepted a renewed token.
    pub(super) authenticated: Notify,
    /// Whether the connection is being read at the moment.
    pub(crate) listening: AtomicBool,
}

/// The receiver of an answer from the broker.
#[derive(Debug)]
pub(crate) enum ResponseSlot {
    /// For a message that the session forwards, with its place in the window.
    Message(Reply, OwnedSemaphorePermit, Option<Box<RecordedOffer>>),
    /// For a status message, with its place in the window.
    Own(oneshot::Sender<Answer>, OwnedSemaphorePermit),
    /// For a SUBSCRIBE or UNSUBSCRIBE.
    Request(oneshot::Sender<SubscribeResponse>),
}

/// A retained message, and the record that waits for its answer.
#[derive(Debug)]
pub(crate) enum RecordedOffer {
    TwoWay(Arc<Mutex<TwoWayTopics>>, RetainedOffer),
    Recent(Arc<Mutex<RecentWrites>>, RetainedWrite),
}

/// A message of QoS 0 that was written, and that the broker may not have read yet.
#[derive(Debug)]
pub(super) struct UnconfirmedMessage(Confirmation, Option<Box<RecordedOffer>>);

/// The answer to a SUBSCRIBE or UNSUBSCRIBE.
#[derive(Debug)]
pub(crate) struct SubscribeResponse {
    pub(crate) answer: SubAck,
    /// How many messages had arrived before this answer.
    pub(crate) received_count: u64,
}

/// Why a SUBSCRIBE or UNSUBSCRIBE has no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SubscribeError {
    /// The connection has ended; it reports the reason itself.
    Ended,
    /// The broker does not answer.
    Unanswered,
    /// The broker has answered, but has dropped some of the retained messages and other packets.
    Dropped,
}

impl SharedClient {
    pub(crate) fn new(config: &SessionConfig, clock: Arc<dyn Clock>) -> Self {
        let window = config.max_in_flight.get();
        let client = Client::new(config.protocol, window, config.receive_maximum.get())
            .with_timeouts(Timeouts {
                answer: config.answer_timeout,
                write: config.write_timeout,
            });
        Self {
            client: Mutex::new(client),
            limiter: RateLimiter::new(config, Arc::clone(&clock)),
            clock,
            io_waker: AtomicWaker::new(),
            progress: Notify::new(),
            delay: ReconnectDelay::default(),
            received_count: AtomicU64::new(0),
            fragments: AtomicU64::new(0),
            activity: Notify::new(),
            authenticated: Notify::new(),
            listening: AtomicBool::new(true),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Client<ResponseSlot>> {
        self.client.lock()
    }

    pub(crate) fn now(&self) -> Duration {
        self.clock.monotonic()
    }

    /// Calls `act` with the client, and then wakes the connection to send the output.
    pub(crate) fn with_client<T>(
        &self,
        act: impl FnOnce(&mut Client<ResponseSlot>, Duration) -> T,
    ) -> T {
        let now = self.now();
        let result = act(&mut self.lock(), now);
        self.io_waker.wake();
        result
    }

    /// See [`Client::send_saved`].
    pub(super) fn send_saved(&self, cx: &Context<'_>) {
        if self.lock().send_saved(Some(cx), self.now()) {
            self.progress.notify_waiters();
        }
    }

    /// See [`Client::source_exchange`].
    pub(crate) fn source_exchange(&self, packet_id: u16) -> Option<SourceExchange> {
        self.lock().source_exchange(packet_id)
    }

    /// Publishes a status message. Returns the receiver of its answer, or `None` if the window is
    /// full.
    pub(crate) fn publish_status(
        &self,
        message: &Message,
        window_permits: &Arc<Semaphore>,
    ) -> Option<oneshot::Receiver<Answer>> {
        let place = Arc::clone(window_permits).try_acquire_owned().ok()?;
        self.publish_status_at(message, place)
    }

    /// Publishes a status message that already has its place in the window.
    pub(crate) fn publish_status_at(
        &self,
        message: &Message,
        place: OwnedSemaphorePermit,
    ) -> Option<oneshot::Receiver<Answer>> {
        let (claim, answer) = oneshot::channel();
        let published = self.with_client(|client, now| {
            client.publish(message, ResponseSlot::Own(claim, place), now)
        });
        self.limiter.published(message);
        matches!(published, PublishResult::Sent).then_some(answer)
    }

    /// Sends a SUBSCRIBE. Returns the receiver of the SUBACK, or `None` without a connection.
    /// With [`RetainHandling::Fetch`] a ping follows, whose answer comes behind the values.
    pub(crate) fn subscribe(
        &self,
        to: &[Subscription],
        retained: RetainHandling,
        identifier: Option<NonZeroU32>,
    ) -> Option<oneshot::Receiver<SubscribeResponse>> {
        let (claim, answer) = oneshot::channel();
        let claim = ResponseSlot::Request(claim);
        let asked = self.with_client(|client, now| {
            let asked = client.subscribe(to, retained, identifier, claim, now);
            if retained == RetainHandling::Fetch {
                client.ping(now);
            }
            asked
        });
        self.limiter.requested();
        asked.is_ok().then_some(answer)
    }

    /// Sends a ping, and returns how many this connection has sent.
    pub(crate) fn ping(&self) -> u64 {
        self.with_client(Client::ping);
        self.lock().pings().end
    }

    /// Sends an UNSUBSCRIBE. Returns the receiver of the UNSUBACK, or `None` without a connection.
    pub(crate) fn unsubscribe(
        &self,
        from: &[String],
    ) -> Option<oneshot::Receiver<SubscribeResponse>> {
        let (claim, answer) = oneshot::channel();
        let from: Vec<_> = from.iter().map(String::as_str).collect();
        let asked = self.with_client(|client, now| {
            client.unsubscribe(&from, ResponseSlot::Request(claim), now)
        });
        self.limiter.requested();
        asked.is_ok().then_some(answer)
    }

    /// Waits for a `condition` that a packet of the broker or the end of the connection makes true.
    pub(crate) async fn until(&self, condition: impl Fn(&Client<ResponseSlot>) -> bool) {
        loop {
            let heard = self.activity.notified();
            if condition(&self.lock()) {
                return;
            }
            heard.await;
        }
    }

    /// Whether messages are unanswered, and nobody waits for their answers any more.
    pub(crate) fn is_abandoned(&self) -> bool {
        let client = self.lock();
        let is_dropped = |claim: &ResponseSlot| matches!(claim, ResponseSlot::Message(to, ..) if to.is_abandoned());
        client.unanswered() > 0 && client.claims().all(is_dropped)
    }

    /// Returns how long a publisher has to wait, and may send a ping: see [`Client::next_send_at`].
    pub(crate) fn prepare_wait(&self) -> Option<Duration> {
        let now = self.now();
        let next = self.lock().next_send_at(now);
        if next != Some(now) {
            self.io_waker.wake();
        }
        next.map(|at| at.saturating_sub(now))
    }

    /// See [`Client::room`].
    pub(crate) fn room(&self) -> u64 {
        self.lock().room(self.now())
    }

    /// See [`Client::too_slow_from`].
    pub(crate) fn too_slow_from(&self) -> Option<u64> {
        self.lock().too_slow_from(self.now())
    }

    /// See [`Client::transfer_time`].
    pub(crate) fn transfer_time(&self) -> Duration {
        self.lock().transfer_time()
    }

    /// See [`Client::unconfirmed_qos0`].
    pub(crate) fn unconfirmed_qos0(&self) -> u64 {
        self.lock().unconfirmed_qos0()
    }

    /// Whether a publisher or a request waits for a packet of the broker.
    pub(crate) fn awaits_answer(&self) -> bool {
        let client = self.lock();
        client.unanswered() + client.requests() > 0 || client.unconfirmed_qos0() > 0
    }

    /// Completes when the broker has answered a ping behind everything that was sent, or when the
    /// connection has ended.
    pub(crate) async fn round_trip(&self) {
        self.with_client(Client::ping);
        self.until(Client::is_confirmed).await;
    }

    /// Completes when the broker has answered a new ping, or when the connection has ended.
    pub(crate) async fn ping_round_trip(&self) {
        let count = self.ping();
        // Without a connection nothing is unconfirmed, and the next one counts its pings from 0.
        self.until(|it| it.is_confirmed() || !it.pings().contains(&count.saturating_sub(1)))
            .await;
    }

    /// Asks the broker to confirm the QoS 0 messages.
    pub(crate) fn request_confirmation(&self) {
        self.with_client(Client::confirm_qos0);
    }

    /// Completes when the broker has confirmed all written QoS 0 messages, or when the connection
    /// has ended.
    pub(crate) async fn confirm_qos0(&self) {
        self.request_confirmation();
        self.until(|client| client.unconfirmed_qos0() == 0).await;
    }

    /// See [`Client::is_fully_acknowledged`].
    pub(crate) fn is_fully_acknowledged(&self) -> bool {
        self.lock().is_fully_acknowledged()
    }

    /// See [`Client::unacknowledged`].
    pub(crate) fn unacknowledged(&self) -> std::ops::Range<u64> {
        self.lock().unacknowledged()
    }

    /// Reports that an acknowledgement was given.
    pub(crate) fn notify_ack(&self) {
        self.progress.notify_waiters();
    }

    /// How many messages have arrived, including recognised repetitions.
    pub(crate) fn received_count(&self) -> u64 {
        self.received_count.load(Ordering::Acquire)
    }

    /// How often a part of a packet has crossed the line, in either direction.
    pub(crate) fn fragments(&self) -> u64 {
        self.fragments.load(Ordering::Relaxed)
    }

    /// Waits for the answer to a request. Fails if the connection has ended, or if there is no
    /// answer `within` the time limit while the connection is read and no messages arrive.
    pub(crate) async fn granted(
        &self,
        mut answer: oneshot::Receiver<SubscribeResponse>,
        within: Duration,
    ) -> Result<SubscribeResponse, SubscribeError> {
        const CHECKS: u32 = 10;
        let mut silent = 0;
        let arrived = || (self.received_count(), self.fragments());
        while silent < CHECKS {
            let before = arrived();
            match timeout(within / CHECKS, &mut answer).await {
                Ok(Ok(granted)) => return Ok(granted),
                Ok(Err(_)) => return Err(SubscribeError::Ended),
                // The request or its answer is behind a message, or there is no room to read it.
                Err(_) if arrived() != before || !self.listening.load(Ordering::Relaxed) => {
                    silent = 0;
                }
                Err(_) => silent += 1,
            }
        }
        Err(SubscribeError::Unanswered)
    }

    /// Completes when the broker expects nothing more from us: all messages are settled or left,
    /// acknowledged, and released. Returns `false` if none of them makes progress `within` the time
    /// limit.
    pub(crate) async fn fully_acknowledged(&self, within: Duration) -> bool {
        loop {
            let progress = self.progress.notified();
            if self.lock().is_fully_acknowledged() {
                return true;
            }
            if timeout(within, progress).await.is_err() {
                return false;
            }
        }
    }
}

impl ResponseSlot {
    /// Answers a message of QoS 0 that was written completely. Returns `None` for a status message.
    pub(super) fn written(self, counters: &Counters) -> Option<UnconfirmedMessage> {
        let (reply, offer) = self.release(&Answer::WRITTEN, counters)?;
        Some(UnconfirmedMessage(reply.written(), offer))
    }

    /// Passes the answer on, and frees the place in the window.
    pub(crate) fn complete(self, answer: Answer, counters: &Counters) {
        if let Some((reply, offer)) = self.release(&answer, counters) {
            if let (Some(offer), Answer::Answered { code, .. }) = (offer, &answer) {
                offer.answered(!code.is_refusal());
            }
            reply.send(Ok(answer));
        }
    }

    /// Frees the place in the window. Returns the reply and the offer of a forwarded message, which still
    /// need the answer.
    fn release(
        self,
        answer: &Answer,
        counters: &Counters,
    ) -> Option<(Reply, Option<Box<RecordedOffer>>)> {
        match self {
            Self::Message(reply, place, offer) => {
                counters.told(answer);
                drop(place);
                Some((reply, offer))
            }
            Self::Own(waiting, place) => {
                drop(place);
                // The receiver may have stopped waiting.
                let _ = waiting.send(answer.clone());
                None
            }
            Self::Request(_) => None,
        }
    }
}

impl RecordedOffer {
    fn answered(self, is_accepted: bool) {
        match self {
            Self::TwoWay(topics, offer) => topics.lock().answered(offer, is_accepted),
            Self::Recent(writes, write) if is_accepted => writes.lock().accepted(write),
            Self::Recent(..) => {}
        }
    }
}

impl UnconfirmedMessage {
    /// The broker has read the message. Without this call, its offer stays open, because it may never arrive.
    pub(super) fn confirm(self) {
        if let Some(offer) = self.1 {
            offer.answered(true);
        }
        self.0.confirm();
    }
}

/// Converts a broker's acknowledgement into the answer for the publisher.
pub(crate) fn answer_of(ack: Ack) -> Answer {
    Answer::Answered {
        by: match ack.kind {
            AckKind::PubRec => AckPacket::PubRec,
            AckKind::PubComp => AckPacket::PubComp,
            AckKind::PubAck | AckKind::PubRel => AckPacket::PubAck,
        },
        code: ack.code,
        reason_string: ack.reason_string,
    }
}
