//! The state that a session shares with its connection: the client, and a waker for the task that
//! transfers its bytes.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bridge_core::{Acknowledgement, Answer, Clock, Message, ReasonCode, Subscription};
use bridge_mqtt::{Ack, AckKind, Client, Codes, Published, Timeouts};
use futures_util::task::AtomicWaker;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::timeout;

use crate::SessionConfig;
use crate::stats::Counters;

/// The window of a connection that receives: it only publishes its status.
const OF_A_READER: u16 = 16;

/// The client of one side of a session, over all of its connections.
#[derive(Debug)]
pub(crate) struct Line {
    client: Mutex<Client<Claim>>,
    clock: Arc<dyn Clock>,
    /// Wakes the task that transfers the bytes.
    pub(super) carrier: AtomicWaker,
    /// Notified when an acknowledgement was given or a QoS 2 message was released.
    pub(super) progress: Notify,
    /// Notified when the session should connect immediately.
    pub(crate) hurry: Notify,
    /// How many messages have arrived.
    pub(super) came: AtomicU64,
    /// How many reads have brought only a part of a packet.
    pub(super) fragments: AtomicU64,
    /// Notified when the broker has sent something, and when the connection has ended.
    pub(super) heard: Notify,
    /// Whether the connection is being read at the moment.
    pub(super) listening: AtomicBool,
}

/// The receiver of an answer from the broker.
#[derive(Debug)]
pub(crate) enum Claim {
    /// For a message that the session forwards, with its place in the window.
    Message(oneshot::Sender<Answer>, OwnedSemaphorePermit),
    /// For a status message, with its place in the window.
    Own(oneshot::Sender<Answer>, OwnedSemaphorePermit),
    /// For a SUBSCRIBE or UNSUBSCRIBE.
    Request(oneshot::Sender<Granted>),
}

/// The answer to a SUBSCRIBE or UNSUBSCRIBE.
#[derive(Debug)]
pub(crate) struct Granted {
    pub(crate) answer: Codes,
    /// How many messages had arrived before this answer.
    pub(crate) came: u64,
}

/// Why a SUBSCRIBE or UNSUBSCRIBE has no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NotGranted {
    /// The connection has ended; it reports the reason itself.
    Ended,
    /// The broker does not answer.
    Unanswered,
}

impl Line {
    /// For a connection that publishes.
    pub(crate) fn writing(config: &SessionConfig, clock: Arc<dyn Clock>) -> Self {
        Self::new(config, clock, config.max_in_flight.get())
    }

    /// For a connection that receives.
    pub(crate) fn reading(config: &SessionConfig, clock: Arc<dyn Clock>) -> Self {
        Self::new(config, clock, OF_A_READER)
    }

    fn new(config: &SessionConfig, clock: Arc<dyn Clock>, window: u16) -> Self {
        let client = Client::new(config.protocol, window, config.receive_maximum.get())
            .with_timeouts(Timeouts {
                answer: config.answer_timeout,
                write: config.write_timeout,
            });
        Self {
            client: Mutex::new(client),
            clock,
            carrier: AtomicWaker::new(),
            progress: Notify::new(),
            hurry: Notify::new(),
            came: AtomicU64::new(0),
            fragments: AtomicU64::new(0),
            heard: Notify::new(),
            listening: AtomicBool::new(true),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Client<Claim>> {
        self.client.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn now(&self) -> Duration {
        self.clock.monotonic()
    }

    /// Calls `act` with the client, and then wakes the connection to send the output.
    pub(crate) fn with_client<T>(&self, act: impl FnOnce(&mut Client<Claim>, Duration) -> T) -> T {
        let now = self.now();
        let result = act(&mut self.lock(), now);
        self.carrier.wake();
        result
    }

    /// Publishes a status message. Returns the receiver of its answer, or `None` if the window is
    /// full.
    pub(crate) fn announce(
        &self,
        message: &Message,
        places: &Arc<Semaphore>,
    ) -> Option<oneshot::Receiver<Answer>> {
        let place = Arc::clone(places).try_acquire_owned().ok()?;
        let (claim, answer) = oneshot::channel();
        let published =
            self.with_client(|client, now| client.publish(message, Claim::Own(claim, place), now));
        matches!(published, Published::Sent).then_some(answer)
    }

    /// Sends a SUBSCRIBE. Returns the receiver of the SUBACK, or `None` without a connection. With
    /// `again` the broker also sends the retained messages of existing subscriptions.
    pub(crate) fn subscribe(
        &self,
        to: &[Subscription],
        again: bool,
    ) -> Option<oneshot::Receiver<Granted>> {
        let (claim, answer) = oneshot::channel();
        let claim = Claim::Request(claim);
        let asked = self.with_client(|client, now| client.subscribe(to, again, claim, now));
        asked.is_ok().then_some(answer)
    }

    /// Sends an UNSUBSCRIBE. Returns the receiver of the UNSUBACK, or `None` without a connection.
    pub(crate) fn unsubscribe(&self, from: &[String]) -> Option<oneshot::Receiver<Granted>> {
        let (claim, answer) = oneshot::channel();
        let from: Vec<_> = from.iter().map(String::as_str).collect();
        let asked =
            self.with_client(|client, now| client.unsubscribe(&from, Claim::Request(claim), now));
        asked.is_ok().then_some(answer)
    }

    /// Waits for a `condition` that a packet of the broker or the end of the connection makes true.
    pub(crate) async fn until(&self, condition: impl Fn(&Client<Claim>) -> bool) {
        loop {
            let heard = self.heard.notified();
            if condition(&self.lock()) {
                return;
            }
            heard.await;
        }
    }

    /// Whether messages are unanswered, and nobody waits for their answers any more.
    pub(crate) fn is_abandoned(&self) -> bool {
        let client = self.lock();
        let is_dropped = |claim: &Claim| matches!(claim, Claim::Message(to, _) if to.is_closed());
        client.unanswered() > 0 && client.claims().all(is_dropped)
    }

    /// See [`Client::is_congested`].
    pub(crate) fn is_congested(&self) -> bool {
        self.lock().is_congested()
    }

    /// Completes when the broker has confirmed all written QoS 0 messages, or when the connection
    /// has ended.
    pub(crate) async fn confirm_qos0(&self) {
        self.with_client(|client, now| {
            if client.unconfirmed_qos0() > 0 {
                client.ping(now);
            }
        });
        self.until(|client| client.unconfirmed_qos0() == 0).await;
    }

    /// Reports that an acknowledgement was given.
    pub(crate) fn gave(&self) {
        self.progress.notify_waiters();
    }

    /// How many messages have arrived, including recognised repetitions.
    pub(crate) fn came(&self) -> u64 {
        self.came.load(Ordering::Acquire)
    }

    /// Waits for the answer to a request. Fails if the connection has ended, or if there is no
    /// answer `within` the time limit while the connection is read and no messages arrive.
    pub(crate) async fn granted(
        &self,
        mut answer: oneshot::Receiver<Granted>,
        within: Duration,
    ) -> Result<Granted, NotGranted> {
        let arrived = || (self.came(), self.fragments.load(Ordering::Relaxed));
        loop {
            let before = arrived();
            match timeout(within, &mut answer).await {
                Ok(Ok(granted)) => return Ok(granted),
                Ok(Err(_)) => return Err(NotGranted::Ended),
                // Messages arrive before the answer, or there is no room to read it. Keep waiting.
                Err(_) if arrived() != before || !self.listening.load(Ordering::Relaxed) => {}
                Err(_) => return Err(NotGranted::Unanswered),
            }
        }
    }

    /// Completes when the broker expects nothing more from us: all messages are settled or left,
    /// acknowledged, and released. Returns `false` if none of them makes progress `within` the time
    /// limit.
    pub(crate) async fn owes_nothing(&self, within: Duration) -> bool {
        loop {
            let progress = self.progress.notified();
            if self.lock().owes_nothing() {
                return true;
            }
            if timeout(within, progress).await.is_err() {
                return false;
            }
        }
    }
}

impl Claim {
    /// Passes the answer on, and frees the place in the window.
    pub(crate) fn told(self, answer: Answer, counters: &Counters) {
        let (waiting, place) = match self {
            Self::Message(waiting, place) => {
                counters.told(&answer);
                (waiting, place)
            }
            Self::Own(waiting, place) => (waiting, place),
            Self::Request(_) => return,
        };
        drop(place);
        // The receiver may have stopped waiting.
        let _ = waiting.send(answer);
    }
}

/// The answer for a QoS 0 message that was written completely.
pub(super) const WRITTEN: Answer = Answer::Answered {
    by: Acknowledgement::Written,
    code: ReasonCode::SUCCESS,
    reason_string: None,
};

/// Converts a broker's acknowledgement into the answer for the publisher.
pub(crate) fn answer_of(ack: Ack) -> Answer {
    Answer::Answered {
        by: match ack.kind {
            AckKind::PubRec => Acknowledgement::PubRec,
            AckKind::PubComp => Acknowledgement::PubComp,
            AckKind::PubAck | AckKind::PubRel => Acknowledgement::PubAck,
        },
        code: ack.code,
        reason_string: ack.reason_string,
    }
}
