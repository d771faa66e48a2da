//! Publishes batches with confirms. Each call has a channel of its own.
//!
//! RabbitMQ refuses some messages by closing the channel. It does not say which message it was, and
//! the messages before it may be stored without a confirm. After such a close, a message of a class
//! that was not confirmed since is published alone, so that the next close has only one cause.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal};
use bridge_transport_kit::{BatchSlot, LinkFault, Rounds, Sender};
use futures_util::future::Either;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use lapin::message::BasicReturnMessage;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::protocol::AMQPSoftError;
use lapin::{BasicProperties, Channel, Confirmation};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::connection::{AmqpConnection, ChannelClose};
use crate::{AmqpBinding, AmqpSettings, MESSAGE_ID, properties};

/// For how long a close or a confirm says something about further messages.
const RECENT: Duration = Duration::from_mins(1);
/// At this number, the confirmed classes of an exchange are forgotten.
const MAX_CLASSES: usize = 50_000;
const NACK: &str = "basic.nack: a queue is full (`overflow: reject-publish`), or is not running";

pub(crate) struct AmqpSender {
    amqp: AmqpConnection,
    rounds: Rounds,
    exchanges: Mutex<HashMap<String, ExchangeHistory>>,
    idle: Mutex<Vec<Channel>>,
    /// The channels whose calls an alarm has ended. RabbitMQ still takes their messages after the
    /// alarm, and no newer message may pass them (I08).
    interrupted: tokio::sync::Mutex<Vec<Channel>>,
}

/// What the recent answers say about one exchange. No I/O.
#[derive(Debug, Default)]
struct ExchangeHistory {
    closed_at: Option<Instant>,
    confirmed_at: Option<Instant>,
    /// The [classes](Self::class) that were confirmed since a close with an unknown cause.
    confirmed: HashSet<u64>,
    hasher: RandomState,
}

// === impl AmqpSender ===

impl AmqpSender {
    pub(crate) async fn connect(settings: Arc<AmqpSettings>) -> Result<Self, LinkFault> {
        Ok(Self {
            // A message that no queue gets comes back, whatever its size.
            amqp: AmqpConnection::open(&settings).await?,
            idle: Mutex::default(),
            interrupted: tokio::sync::Mutex::default(),
            rounds: Rounds::default(),
            exchanges: Mutex::default(),
        })
    }

    async fn send_batch(&self, batch: &mut [BatchSlot]) -> Result<(), LinkFault> {
        let exchange = batch.first().map(|slot| exchange(&slot.outgoing));
        let exchange = exchange.unwrap_or_default().to_owned();
        let binding = batch
            .first()
            .and_then(|slot| slot.outgoing.settings.get::<AmqpBinding>());
        let (is_strict, began) = (binding.is_some_and(|it| it.strict_order), Instant::now());
        loop {
            let mut round = self.rounds.next(batch, is_strict, began);
            round.truncate(self.history(&exchange, |history, now| history.round_size(&round, now)));
            if round.is_empty() {
                return Ok(());
            }
            let close = self.send_round(&exchange, &mut round).await?;
            let for_all = self.history(&exchange, |it, now| it.record(&mut round, close, now));
            if let Some(answer) = for_all {
                answer_open(batch, &answer);
            }
        }
    }

    fn history<T>(&self, name: &str, read: impl FnOnce(&mut ExchangeHistory, Instant) -> T) -> T {
        let mut exchanges = self.exchanges.lock();
        read(exchanges.entry(name.into()).or_default(), Instant::now())
    }

    /// [Publishes](Self::publish) a round on a free channel.
    async fn send_round(
        &self,
        exchange: &str,
        round: &mut [&mut BatchSlot],
    ) -> Result<Option<ChannelClose>, LinkFault> {
        let channel = self.channel().await?;
        let result = self.publish(&channel, exchange, round).await;
        match result {
            Ok(None) => self.idle.lock().push(channel),
            Ok(Some(_)) => {}
            Err(_) => self.interrupted.lock().await.push(channel),
        }
        result
    }

    async fn channel(&self) -> Result<Channel, LinkFault> {
        self.amqp.check()?;
        let mut interrupted = self.interrupted.lock().await;
        while let Some(channel) = interrupted.last() {
            // The server answers after the messages of the channel. An error means that it is closed.
            let confirms = channel.confirm_select(ConfirmSelectOptions::default());
            let _ = self.amqp.wait(u64::MAX, confirms).await?;
            interrupted.pop();
        }
        drop(interrupted);
        if let Some(channel) = self.idle.lock().pop() {
            return Ok(channel);
        }
        let channel = self.amqp.channel().await?;
        let confirms = channel.confirm_select(ConfirmSelectOptions::default());
        self.amqp.request(confirms).await?;
        Ok(channel)
    }

    /// Publishes all messages, and then waits for their answers. Only a close or a fault leaves some
    /// without one.
    async fn publish(
        &self,
        channel: &Channel,
        exchange: &str,
        round: &mut [&mut BatchSlot],
    ) -> Result<Option<ChannelClose>, LinkFault> {
        let frame_max = self.amqp.connection.configuration().frame_max() as usize;
        let (mut sent, mut confirms) = (Vec::new(), FuturesUnordered::new());
        for slot in round {
            match properties::of(&slot.outgoing, frame_max) {
                Ok(properties) => {
                    // The server returns a message that it cannot route.
                    let size = slot.outgoing.message.payload.len();
                    (self.amqp.max_message_size).fetch_max(size, Ordering::Relaxed);
                    let (index, confirm) = (
                        sent.len(),
                        confirm(channel, exchange, &slot.outgoing, properties),
                    );
                    let mut confirm = Box::pin(confirm.map(move |result| (index, result)));
                    // This puts the message into the output of the channel, so the order is kept.
                    confirms.push(match (&mut confirm).now_or_never() {
                        Some(done) => Either::Left(std::future::ready(done)),
                        None => Either::Right(confirm),
                    });
                    sent.push(&mut **slot);
                }
                Err(answer) => slot.answer = Some(answer),
            }
        }
        let sizes = sent.iter().map(|slot| slot.outgoing.message.size());
        let (largest, mut confirmations) = (sizes.max().unwrap_or(0), Vec::new());
        let mut ended = Ok(None);
        loop {
            let next = match confirms.next().now_or_never() {
                Some(next) => Ok(next),
                None => self.amqp.wait(largest, confirms.next()).await,
            };
            match next {
                Ok(Some((index, Ok(confirmation)))) => confirmations.push((index, confirmation)),
                // A publish after the close fails without the reason of the close.
                Ok(Some((_, Err(_)))) if matches!(ended, Ok(Some(_))) => {}
                Ok(Some((_, Err(error)))) => ended = ChannelClose::of(&error).map(Some),
                Ok(None) => break,
                // The confirms so far prove nothing: see `answer`.
                Err(fault) => return Err(fault),
            }
        }
        answer(&mut sent, confirmations);
        ended
    }

    /// Publishes in a transaction that is never committed. RabbitMQ checks the exchange and the
    /// rights at once.
    async fn why_refused(&self, test: &Outgoing) -> Result<Option<String>, LinkFault> {
        if let Err(mut answer) = properties::of(test, usize::MAX) {
            return Ok(answer.detail_mut().cloned());
        }
        let channel = self.amqp.channel().await?;
        let trial = async {
            channel.tx_select().await?;
            let confirm = confirm(&channel, exchange(test), test, BasicProperties::default());
            confirm.await?;
            channel.tx_rollback().await
        };
        Ok(self
            .amqp
            .try_request(trial)
            .await?
            .err()
            .map(|close| close.detail))
    }
}

impl Sender for AmqpSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.send_batch(batch))
    }

    fn probe<'a>(&'a self, test: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        Box::pin(self.why_refused(test))
    }

    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        Box::pin(self.amqp.lost())
    }
}

// === impl ExchangeHistory ===

impl ExchangeHistory {
    /// Messages of one class have the same routing key, and about the same size.
    fn class(&self, slot: &BatchSlot) -> u64 {
        let message = &slot.outgoing.message;
        let size = message.payload.len().max(1_024).ilog2();
        self.hasher.hash_one((&message.topic, size))
    }

    /// How many messages of `round` may be published together.
    fn round_size(&self, round: &[&mut BatchSlot], now: Instant) -> usize {
        if !is_recent(self.closed_at, now) {
            return round.len();
        }
        let is_known = |slot: &&&mut BatchSlot| self.confirmed.contains(&self.class(slot));
        round.iter().take_while(is_known).count().max(1)
    }

    /// Takes note of the answers, and answers the message that has caused the close if it was alone.
    /// Returns the answer for the rest of the batch, if the close is about the exchange.
    fn record(
        &mut self,
        round: &mut [&mut BatchSlot],
        close: Option<ChannelClose>,
        now: Instant,
    ) -> Option<Answer> {
        let Some(ChannelClose { code, detail }) = close else {
            let is_published = |slot: &&&mut BatchSlot| match &slot.answer {
                Some(answer @ Answer::Refused(..)) => !answer.is_final(),
                _ => true,
            };
            for slot in round.iter().filter(is_published) {
                self.confirmed_at = Some(now);
                if is_recent(self.closed_at, now) && self.confirmed.len() < MAX_CLASSES {
                    self.confirmed.insert(self.class(slot));
                }
            }
            return None;
        };
        if code == AMQPSoftError::NOTFOUND {
            return Some(Answer::Unavailable(detail));
        }
        let [slot] = round else {
            self.closed_at = Some(now);
            self.confirmed.clear();
            return None;
        };
        // A retry is alone anyway.
        if !slot.outgoing.is_retry() {
            self.closed_at = Some(now);
        }
        self.confirmed.remove(&self.class(slot));
        let is_permitted = is_recent(self.confirmed_at, now);
        slot.answer = Some(match code {
            AMQPSoftError::PRECONDITIONFAILED => Answer::Refused(Refusal::Rejected, detail),
            AMQPSoftError::CONTENTTOOLARGE => Answer::Refused(Refusal::TooLarge, detail),
            // The code is the same for a forbidden exchange, which must make no dead letters (I35).
            AMQPSoftError::ACCESSREFUSED if is_permitted => {
                Answer::Refused(Refusal::Forbidden, detail)
            }
            _ => Answer::Unavailable(detail),
        });
        None
    }
}

fn answer_open(batch: &mut [BatchSlot], answer: &Answer) {
    for slot in batch.iter_mut().filter(|slot| slot.answer.is_none()) {
        slot.answer = Some(answer.clone());
    }
}

fn is_recent(at: Option<Instant>, now: Instant) -> bool {
    at.is_some_and(|at| now < at + RECENT)
}

fn exchange(outgoing: &Outgoing) -> &str {
    let binding = outgoing.settings.get::<AmqpBinding>();
    binding.map_or("", |binding| &binding.exchange)
}

/// Publishes the message when it is first polled.
fn confirm<'a>(
    channel: &'a Channel,
    exchange: &str,
    outgoing: &Outgoing,
    properties: BasicProperties,
) -> impl Future<Output = lapin::Result<Confirmation>> + use<'a> {
    let options = BasicPublishOptions {
        mandatory: true,
        ..BasicPublishOptions::default()
    };
    let (exchange, key) = (exchange.into(), outgoing.message.topic.as_str().into());
    let payload = outgoing.message.payload.clone();
    async move {
        let published = channel.basic_publish(exchange, key, options, &payload, properties);
        published.await?.await
    }
}

/// Answers the messages that have a confirmation, by their positions in `sent`.
fn answer(sent: &mut [&mut BatchSlot], confirmations: Vec<(usize, Confirmation)>) {
    let acks: Vec<_> = (confirmations
        .iter()
        .map(|(index, it)| (*index, it.is_ack())))
    .collect();
    // `lapin` attaches a returned message to the next confirm, which may be that of another message.
    let returned = confirmations
        .into_iter()
        .filter_map(|it| it.1.take_message());
    let returned: HashMap<_, _> = returned.map(|it| (id_of(&it), it)).collect();
    // If confirms are missing, one of them may have the return of a confirmed message.
    if acks.len() < sent.len() && !returned.is_empty() {
        return;
    }
    for (index, is_ack) in acks {
        let Some(slot) = sent.get_mut(index) else {
            continue;
        };
        let id = slot.outgoing.parameter(MESSAGE_ID).unwrap_or_default();
        slot.answer = Some(match returned.get(id) {
            Some(it) => Answer::Refused(
                Refusal::NotFound,
                format!(
                    "{} {}: no queue gets the routing key `{}` from the exchange `{}`",
                    it.reply_code, it.reply_text, it.routing_key, it.exchange
                ),
            ),
            None if is_ack => Answer::Accepted,
            None => Answer::Overloaded {
                detail: NACK.to_owned(),
                retry_after: None,
            },
        });
    }
}

fn id_of(returned: &BasicReturnMessage) -> String {
    let id = returned.properties.message_id().as_ref();
    id.map_or_default(ToString::to_string)
}
