//! Makes a [`Sink`] of a [`Sender`].

mod dispatcher;
mod isolated;
mod limits;
pub(crate) mod session;
mod suspects;
mod transfer;

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bridge_core::{
    BindingKey, BoxFuture, Clock, ConnectionLimits, LinkState, Outage, Permit, Publication, QoS,
    Quantity, ReconnectOutcome, Sink,
};
use futures_util::FutureExt as _;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};
use tokio::task::coop::unconstrained;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::dispatcher::{Dispatcher, OpenBatch};
use crate::transport::WINDOW;
use crate::transport::health::{Health, without_panic};
use crate::{
    BatchSession, BatchSlot, LinkFault, ReconnectDelay, Sender, SessionSettings, SessionStats,
    SessionWriter, Transport,
};

/// How long a close waits for answers.
const CLOSING: Duration = Duration::from_secs(2);

/// A transport with its settings, without their types.
trait DynTransport: std::fmt::Debug + Send + Sync {
    fn connect(&self) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>>;
}

impl<T: Transport> DynTransport for BatchSession<T> {
    fn connect(&self) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        self.transport.connect(self.settings.clone())
    }
}

/// A destination session: it connects, collects messages into batches, and waits after a fault.
///
/// It admits each message at once. The `max_in_flight` of the bindings limits how many wait here.
#[derive(Debug)]
pub struct BatchSink {
    driver: Arc<SinkDriver>,
    ended: CancellationToken,
    task: AbortOnDropHandle<()>,
}

#[derive(Debug)]
struct SinkDriver {
    session: Box<dyn DynTransport>,
    permit: Option<Arc<dyn Permit>>,
    health: Health,
    link: watch::Sender<LinkState>,
    dispatcher: Mutex<Dispatcher>,
    admitted: Notify,
    /// The right to have a second connection: see [`Self::send_isolated`].
    isolation: tokio::sync::Mutex<()>,
    delay: ReconnectDelay,
    closing: CancellationToken,
}

impl BatchSink {
    /// Starts to connect. With a `permit`, a batch is sent only while the permit is granted.
    pub fn start<T: Transport>(
        transport: &'static T,
        settings: Arc<SessionSettings<T::Options>>,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Self {
        let of_trials = settings.clone();
        let driver = Arc::new(SinkDriver {
            session: Box::new(BatchSession {
                transport,
                settings: settings.clone(),
            }),
            dispatcher: Mutex::new(Dispatcher::new(
                transport.description().batching,
                settings.answer_timeout / 2,
            )),
            admitted: Notify::new(),
            isolation: tokio::sync::Mutex::default(),
            permit,
            health: Health::new(settings, "writer", clock),
            link: watch::Sender::new(LinkState::Down),
            delay: ReconnectDelay::default(),
            closing: CancellationToken::new(),
        });
        let ended = CancellationToken::new();
        let (running, guard) = (driver.clone(), ended.clone().drop_guard());
        let task = AbortOnDropHandle::new(tokio::spawn(async move {
            let trial = || transport.try_login(of_trials.clone());
            tokio::select! {
                biased;
                () = running.run() => {}
                () = running.health.renew_credentials(trial) => {}
            }
            drop(guard);
        }));
        Self {
            driver,
            ended,
            task,
        }
    }
}

impl SessionWriter for BatchSink {
    fn stats(&self) -> SessionStats {
        self.driver.health.counts()
    }
}

impl Sink for BatchSink {
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()> {
        let (mut dispatcher, now) = (self.driver.dispatcher(), Instant::now());
        for publication in run {
            dispatcher.admit(publication, now);
        }
        drop(dispatcher);
        self.driver.admitted.notify_one();
        Box::pin(std::future::ready(()))
    }

    fn room(&self) -> Quantity {
        Quantity::MAX
    }

    fn recall(&self, binding: &BindingKey) {
        self.driver.dispatcher().recall(binding);
    }

    fn link(&self) -> LinkState {
        *self.driver.link.borrow()
    }

    fn outage(&self) -> Option<Outage> {
        self.driver.health.outage().filter(|_| !self.link().is_up())
    }

    fn transfer_time(&self) -> Duration {
        self.driver.dispatcher().transfer_time()
    }

    fn reconnect_now(&self) -> ReconnectOutcome {
        self.driver.delay.skip()
    }

    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState> {
        Box::pin(async move {
            let mut link = self.driver.link.subscribe();
            link.wait_for(|link| *link != seen)
                .await
                .map_or(LinkState::Down, |now| *now)
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.driver.closing.cancel();
            // The calls end after `CLOSING`. The abort is a fallback.
            if timeout(2 * CLOSING, self.ended.cancelled()).await.is_err() {
                self.task.abort();
            }
            self.driver.end_link(LinkState::Down);
        })
    }
}

impl SinkDriver {
    fn dispatcher(&self) -> MutexGuard<'_, Dispatcher> {
        self.dispatcher.lock()
    }

    /// Connects and sends until the sink is closed.
    async fn run(&self) {
        let mut kept = None;
        for epoch in 1.. {
            let connected = self.closing.run_until_cancelled(self.connect(kept.take()));
            let next_attempt = match connected.await {
                None => return,
                Some(Err(fault)) => self.interrupt(&fault),
                Some(Ok((sender, token))) => {
                    let next_attempt = self.serve(&*sender, epoch, token).await;
                    kept = (*self.link.borrow() == LinkState::Overloaded).then_some(sender);
                    next_attempt
                }
            };
            let delay = next_attempt.saturating_duration_since(Instant::now());
            tokio::select! {
                () = self.delay.wait(delay) => {}
                () = self.closing.cancelled() => return,
            }
        }
    }

    /// Waits for the permit, and connects unless a sender was `kept`. Also returns the token of the
    /// permit.
    async fn connect(
        &self,
        kept: Option<Box<dyn Sender>>,
    ) -> Result<(Box<dyn Sender>, Option<u64>), LinkFault> {
        if let Some(permit) = &self.permit {
            let mut seen = permit.now();
            while self.token().is_none() {
                seen = permit.changed(seen).await;
            }
        }
        let settings = &self.health.settings;
        let sender = match kept {
            Some(sender) => sender,
            None => {
                settings
                    .connect_in_time(without_panic(self.session.connect()))
                    .await?
            }
        };
        Ok((sender, self.token()))
    }

    /// The token of the permit, while the permit is granted.
    fn token(&self) -> Option<u64> {
        let now = self.health.clock.monotonic();
        self.permit
            .as_ref()
            .map_or(Some(0), |permit| permit.now().to_connect(now))
    }

    /// Sends batches until a fault or the close. Returns the time of the next attempt.
    async fn serve(&self, sender: &dyn Sender, epoch: u64, token: Option<u64>) -> Instant {
        let limits = ConnectionLimits {
            window: u16::MAX,
            connections: 1,
            maximum_packet_size: None,
            maximum_qos: QoS::ExactlyOnce,
            retain_available: false,
        };
        self.health.connected();
        self.dispatcher().open();
        self.link.send_replace(LinkState::Up {
            epoch,
            after_refusal: false,
            idle_for: Duration::ZERO,
            limits,
        });
        let (mut calls, mut lost) = (FuturesUnordered::new(), sender.lost());
        let mut next_attempt = loop {
            let next = self.dispatcher().next_call(Instant::now());
            let mut ended = None;
            let due = match next {
                Ok(batch) if token.is_none() || self.token() != token => {
                    let next_attempt = self.interrupt(&lease_has_run_out());
                    self.dispatcher().finish(batch, Instant::now());
                    break next_attempt;
                }
                Ok(batch) => {
                    // The call begins at once. If an earlier call failed before that, the sender could
                    // not know that these messages have to stay behind the failed ones (I08).
                    let mut call = Box::pin(self.send(batch, sender));
                    ended = unconstrained(&mut call).now_or_never();
                    if ended.is_none() {
                        calls.push(call);
                        continue;
                    }
                    None
                }
                Err(due) => due,
            };
            let next_ended = async {
                match ended {
                    Some(ended) => Some(ended),
                    None => calls.next().await,
                }
            };
            tokio::select! {
                biased;
                Some((batch, result)) = next_ended => {
                    if let Err(fault) = result {
                        let next_attempt = self.interrupt(&fault);
                        let mut dispatcher = self.dispatcher();
                        dispatcher.reduce(&batch);
                        dispatcher.finish(batch, Instant::now());
                        break next_attempt;
                    }
                    self.health.answered();
                    self.dispatcher().finish(batch, Instant::now());
                }
                fault = &mut lost => {
                    let next_attempt = self.interrupt(&fault);
                    calls.clear();
                    break next_attempt;
                }
                () = self.closing.cancelled() => {
                    self.end_link(LinkState::Down);
                    break Instant::now();
                }
                () = self.admitted.notified() => {}
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
            }
        };
        // Nobody polls it any more, so it must not keep a lock for which a call waits.
        drop(lost);
        // Further faults belong to the same outage, but may ask for a longer pause.
        while let Some((batch, result)) = calls.next().await {
            if let Err(
                fault @ LinkFault::Overloaded {
                    retry_after: Some(_),
                    ..
                },
            ) = result
            {
                next_attempt = next_attempt.max(self.interrupt(&fault));
            }
            self.dispatcher().finish(batch, Instant::now());
        }
        next_attempt
    }

    /// A close ends the call after [`CLOSING`], with the answers that it has by then. It ends the call
    /// at once if no lane waits for the answers: a stop has left the messages in the queue.
    async fn send(
        &self,
        mut batch: OpenBatch,
        sender: &dyn Sender,
    ) -> (OpenBatch, Result<(), LinkFault>) {
        for slot in &mut batch.slots {
            slot.closing = Some(self.closing.clone());
        }
        let abandoned = async {
            self.closing.cancelled().await;
            let unwanted = poll_fn(|cx| {
                let replies = batch.replies.lock();
                let mut open = replies.iter().flatten();
                if open.all(|reply| reply.poll_abandoned(cx).is_ready()) {
                    Poll::Ready(())
                } else {
                    Poll::Pending
                }
            });
            let _ = timeout(CLOSING, unwanted).await;
        };
        let sending = async {
            if batch.is_isolated
                && let Some(result) = Box::pin(self.send_isolated(&mut batch.slots)).await
            {
                return result;
            }
            let result = sender.send(&mut batch.slots).await;
            if let Err(LinkFault::Closed(why)) = &result {
                batch.closed_by = Some(why.clone());
            }
            result
        };
        let result = tokio::select! {
            biased;
            result = without_panic(sending) => result,
            () = abandoned => Ok(()),
        };
        (batch, result)
    }

    /// Sends a message that may end connections on a new one of its own, so that it ends no other call.
    /// It has failed if two such connections end on it while the shared one stays up. A cut of the line ends both.
    ///
    /// Returns `None` if there is no such connection, because the server may allow only one.
    async fn send_isolated(&self, slots: &mut [BatchSlot]) -> Option<Result<(), LinkFault>> {
        let _turn = self.isolation.lock().await;
        let (is_up, mut first_close) = (|| self.link.borrow().is_up(), None);
        while is_up() {
            let own = (self.health.settings).connect_in_time(self.session.connect());
            let own = own.await;
            if self.token().is_none() {
                return Some(Err(lease_has_run_out()));
            }
            let result = match own {
                _ if !is_up() => break,
                Ok(own) => own.send(slots).await,
                // After a close, this is an outage, which is no evidence against the message (I06).
                Err(_) => return first_close.map(|why| Err(LinkFault::Closed(why))),
            };
            match (result, &mut *slots) {
                (Err(LinkFault::Closed(_)), [slot]) if slot.answer.is_some() => break,
                (Err(LinkFault::Closed(why)), [slot]) if first_close.is_some() => {
                    slot.answer = is_up().then(|| isolated::failure(&why));
                    break;
                }
                (Err(LinkFault::Closed(why)), _) => first_close = Some(why),
                (result, _) => return Some(result),
            }
        }
        Some(Ok(()))
    }

    /// Changes the link after a fault. Returns the time of the next attempt.
    fn interrupt(&self, fault: &LinkFault) -> Instant {
        let delay = self.health.failed(fault);
        self.end_link(match fault {
            LinkFault::Unavailable(_) | LinkFault::Closed(_) => LinkState::Down,
            LinkFault::Overloaded { .. } => LinkState::Overloaded,
        });
        Instant::now() + delay
    }

    /// The link always changes before a message is told that it has no answer. Otherwise its lane
    /// would offer it again behind later messages.
    fn end_link(&self, link: LinkState) {
        self.link.send_replace(link);
        self.dispatcher().close();
    }
}

fn lease_has_run_out() -> LinkFault {
    LinkFault::unavailable("this replica did not renew its lease in time")
}
