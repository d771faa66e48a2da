//! Makes a [`Sink`] of a [`Sender`].

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, AnswerFuture, BoxFuture, Clock, ConnectionLimits, LinkState, Outage,
    Outgoing, Permit, QoS, ReconnectOutcome, Sink, Unanswered,
};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::health::{Health, shorten, without_panic};
use crate::{
    BatchSession, BatchSlot, Batching, LinkFault, ReconnectDelay, Sender, SessionSettings,
    SessionStats, SessionWriter, Transport,
};

/// How many admitted messages may wait for their batch, and the largest number in one batch.
pub(crate) const WINDOW: u16 = 1_000;
/// Only a batch of one message has more bytes.
const BATCH_BYTES: u64 = 512 * 1024;
/// The largest number of calls at a time with [`Batching::Single`].
const CALLS: usize = 256;
/// How long a close waits for answers.
const CLOSING: Duration = Duration::from_secs(2);

type SendRequest = (Outgoing, oneshot::Sender<Answer>);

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
#[derive(Debug)]
pub struct BatchSink {
    driver: Arc<SinkDriver>,
    ended: CancellationToken,
    task: AbortOnDropHandle<()>,
}

#[derive(Debug)]
struct SinkDriver {
    session: Box<dyn DynTransport>,
    batching: Batching,
    permit: Option<Arc<dyn Permit>>,
    health: Health,
    /// The link, and while it is up the channel for messages. After a fault the channel is new, so
    /// that no waiting message overtakes an interrupted one.
    link: watch::Sender<(LinkState, Option<mpsc::Sender<SendRequest>>)>,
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
        let driver = Arc::new(SinkDriver {
            session: Box::new(BatchSession {
                transport,
                settings: settings.clone(),
            }),
            batching: transport.description().batching,
            permit,
            health: Health::new(settings, "writer", clock),
            link: watch::Sender::new((LinkState::Down, None)),
            delay: ReconnectDelay::default(),
            closing: CancellationToken::new(),
        });
        let ended = CancellationToken::new();
        let (running, guard) = (driver.clone(), ended.clone().drop_guard());
        let task = AbortOnDropHandle::new(tokio::spawn(async move {
            running.run().await;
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
    fn publish(&self, outgoing: Outgoing) -> BoxFuture<'_, Result<AnswerFuture, AdmissionError>> {
        let channel = self.driver.link.borrow().1.clone();
        Box::pin(async move {
            let (reply, answer) = oneshot::channel();
            let channel = channel.ok_or(AdmissionError::LinkDown)?;
            channel
                .send((outgoing, reply))
                .await
                .map_err(|_| AdmissionError::LinkDown)?;
            let interrupted = Answer::Unanswered(Unanswered::Interrupted);
            Ok(Box::pin(async { answer.await.unwrap_or(interrupted) }) as AnswerFuture)
        })
    }

    fn link(&self) -> LinkState {
        self.driver.link.borrow().0
    }

    fn outage(&self) -> Option<Outage> {
        self.driver.health.outage().filter(|_| !self.link().is_up())
    }

    fn reconnect_now(&self) -> ReconnectOutcome {
        self.driver.delay.skip()
    }

    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState> {
        Box::pin(async move {
            let mut link = self.driver.link.subscribe();
            link.wait_for(|(link, _)| *link != seen)
                .await
                .map_or(LinkState::Down, |now| now.0)
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.driver.closing.cancel();
            if timeout(CLOSING, self.ended.cancelled()).await.is_err() {
                self.task.abort();
            }
            self.driver.link.send_replace((LinkState::Down, None));
        })
    }
}

impl SinkDriver {
    /// Connects and sends until the sink is closed.
    async fn run(&self) {
        let (mut kept, mut batch_bytes) = (None, BATCH_BYTES);
        for epoch in 1.. {
            let connected = self.closing.run_until_cancelled(self.connect(kept.take()));
            let next_attempt = match connected.await {
                None => return,
                Some(Err(fault)) => self.interrupt(&fault),
                Some(Ok((sender, token))) => {
                    let next_attempt = self.serve(&*sender, epoch, token, &mut batch_bytes).await;
                    kept = Some(sender).filter(|_| self.link.borrow().0 == LinkState::Overloaded);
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
    ///
    /// `batch_bytes` shrinks with each fault and grows again with each answer: a slow line, or a
    /// server that is almost full, may accept a smaller batch.
    async fn serve(
        &self,
        sender: &dyn Sender,
        epoch: u64,
        token: Option<u64>,
        batch_bytes: &mut u64,
    ) -> Instant {
        let (batch_size, most_calls) = match self.batching {
            Batching::Ordered => (usize::from(WINDOW), 1),
            Batching::Single => (1, CALLS),
        };
        let limits = ConnectionLimits {
            window: WINDOW,
            maximum_packet_size: None,
            maximum_qos: QoS::ExactlyOnce,
            retain_available: false,
        };
        let (channel, mut requests) = mpsc::channel(WINDOW.into());
        let mut waiting = Vec::new();
        self.health.connected();
        self.link.send_replace((
            LinkState::Up {
                epoch,
                after_refusal: false,
                limits,
            },
            Some(channel),
        ));
        let (mut calls, mut lost) = (FuturesUnordered::new(), sender.lost());
        let mut grow_until = Instant::now();
        // The link always changes before a message is told that it has no answer. Otherwise its
        // lane would offer it again behind later messages.
        let mut next_attempt = loop {
            tokio::select! {
                biased;
                Some((batch, result)) = calls.next() => {
                    if let Err(fault) = result {
                        *batch_bytes /= 4;
                        let next_attempt = self.interrupt(&fault);
                        OpenBatch::reply(batch);
                        break next_attempt;
                    }
                    // On a narrow line, batches must not grow until they time out again.
                    if Instant::now() < grow_until {
                        *batch_bytes = BATCH_BYTES.min(*batch_bytes * 5 / 4 + 1_024);
                    }
                    self.health.answered();
                    OpenBatch::reply(batch);
                }
                fault = &mut lost => {
                    let next_attempt = self.interrupt(&fault);
                    calls.clear();
                    break next_attempt;
                }
                () = self.closing.cancelled() => {
                    self.link.send_replace((LinkState::Down, None));
                    break Instant::now();
                }
                () = fill(&mut waiting, &mut requests, batch_size), if calls.len() < most_calls => {
                    if token.is_none() || self.token() != token {
                        break self.interrupt(&LinkFault::unavailable("this replica did not renew its lease in time"));
                    }
                    grow_until = Instant::now() + self.health.settings.answer_timeout / 2;
                    calls.push(OpenBatch::take_from(&mut waiting, *batch_bytes).send(sender, &self.closing));
                }
            }
        };
        requests.close();
        while requests.recv_many(&mut waiting, WINDOW.into()).await > 0 {}
        for (_, reply) in waiting {
            // The lane may have ended.
            let _ = reply.send(Answer::Unanswered(Unanswered::NeverSent));
        }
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
            batch.reply();
        }
        next_attempt
    }

    /// Changes the link after a fault. Returns the time of the next attempt.
    fn interrupt(&self, fault: &LinkFault) -> Instant {
        let delay = self.health.failed(fault);
        let link = match fault {
            LinkFault::Unavailable(_) => LinkState::Down,
            LinkFault::Overloaded { .. } => LinkState::Overloaded,
        };
        self.link.send_replace((link, None));
        Instant::now() + delay
    }
}

/// Fills `waiting` up to `size` requests. Waits only while it is empty.
async fn fill(
    waiting: &mut Vec<SendRequest>,
    requests: &mut mpsc::Receiver<SendRequest>,
    size: usize,
) {
    if waiting.is_empty() || !requests.is_empty() {
        requests.recv_many(waiting, size - waiting.len()).await;
    }
}

/// The messages of one call, and where their answers go.
#[derive(Default)]
struct OpenBatch {
    slots: Vec<BatchSlot>,
    replies: Vec<oneshot::Sender<Answer>>,
}

impl OpenBatch {
    /// Takes the first requests, as many as fit.
    fn take_from(waiting: &mut Vec<SendRequest>, most_bytes: u64) -> Self {
        let (mut batch, mut bytes) = (Self::default(), 0);
        let fitting = waiting
            .iter()
            .take_while(|(outgoing, _)| {
                let is_first = bytes == 0;
                bytes += outgoing.message.size();
                is_first || bytes <= most_bytes
            })
            .count();
        for (outgoing, reply) in waiting.drain(..fitting) {
            batch.slots.push(BatchSlot {
                outgoing,
                answer: None,
            });
            batch.replies.push(reply);
        }
        batch
    }

    /// A close ends the call if nobody waits for its answers: a stop has left them in the queue.
    async fn send(
        mut self,
        sender: &dyn Sender,
        closing: &CancellationToken,
    ) -> (Self, Result<(), LinkFault>) {
        let abandoned = async {
            closing.cancelled().await;
            for reply in &mut self.replies {
                reply.closed().await;
            }
        };
        let result = tokio::select! {
            biased;
            result = without_panic(sender.send(&mut self.slots)) => result,
            () = abandoned => Ok(()),
        };
        (self, result)
    }

    fn reply(self) {
        for (slot, reply) in self.slots.into_iter().zip(self.replies) {
            let mut answer = slot
                .answer
                .unwrap_or(Answer::Unanswered(Unanswered::Interrupted));
            if let Answer::Refused(_, words)
            | Answer::Failed {
                detail: Some(words),
                ..
            } = &mut answer
            {
                shorten(words);
            }
            // The lane may have ended.
            let _ = reply.send(answer);
        }
    }
}
