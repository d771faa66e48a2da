//! Pulls the messages of each filter from its consumer, and acknowledges those that have settled.
//!
//! While a message waits in the bridge, the server is told that it is in progress. A message that was
//! lost with a connection comes again only after `ack_wait`. So a new connection waits as long if the
//! consumer has unacknowledged messages; otherwise newer ones would pass them (I08).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_nats::jetstream::consumer::Info;
use async_nats::{StatusCode, Subject};
use bridge_core::{BoxFuture, TopicFilter};
use bridge_transport_kit::{LinkFault, Receiver, RefusedFilters, SettleState, SourceInbox};
use futures_util::future::try_join_all;
use futures_util::{FutureExt as _, StreamExt as _};
use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::error;

use crate::connection::{NatsConnection, forbidden};
use crate::consumer::{DurableConsumer, UnreadableSubject};
use crate::{NatsSettings, mapping};

/// How long the server keeps a request for messages.
const PULL_EXPIRY: Duration = Duration::from_secs(1);
/// The time between two attempts to read a filter that the server refuses.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// The longest wait for lost messages. With a longer `ack_wait`, newer ones pass them.
const MAX_PAUSE: Duration = Duration::from_secs(30);
/// After this many connections that have brought the consumer no further, a message is suspected.
const MAX_FRUITLESS: u32 = 3;

pub(crate) struct NatsReceiver {
    settings: Arc<NatsSettings>,
    readers: Vec<FilterReader>,
}

struct FilterReader {
    filter: TopicFilter,
    subject: String,
    /// Whether the consumer has existed while this receiver ran.
    has_joined: bool,
    /// The connections in a row that have found lost messages, and have received none.
    fruitless: u32,
    /// The unacknowledged messages, with the subjects for their acknowledgements.
    unacknowledged: BTreeMap<MessagePosition, (Subject, Arc<SettleState>)>,
    /// The latest acknowledged messages. They come again if their acknowledgements were lost.
    acknowledged: BTreeSet<MessagePosition>,
}

/// Identifies a message, also if its stream was deleted and its sequence numbers have begun again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct MessagePosition {
    stored_at: u64,
    sequence: u64,
}

/// What one filter may use.
#[derive(Clone, Copy)]
struct ReadContext<'a> {
    nats: &'a NatsConnection,
    inbox: &'a SourceInbox,
    /// The number of filters, which share the room of the inbox.
    filters: usize,
}

// === impl NatsReceiver ===

impl NatsReceiver {
    pub(crate) fn new(settings: Arc<NatsSettings>, filters: &[TopicFilter]) -> Self {
        let reader = |filter: &TopicFilter| {
            Some(FilterReader {
                filter: filter.clone(),
                subject: mapping::filter_subject(filter)?,
                has_joined: false,
                fruitless: 0,
                unacknowledged: BTreeMap::new(),
                acknowledged: BTreeSet::new(),
            })
        };
        Self {
            settings,
            readers: filters.iter().filter_map(reader).collect(),
        }
    }

    async fn receive(&mut self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        let nats = &NatsConnection::open(&self.settings).await?;
        let filters = self.readers.len().max(1);
        let cx = ReadContext {
            nats,
            inbox,
            filters,
        };
        tokio::select! {
            ended = try_join_all(self.readers.iter_mut().map(|reader| reader.run(cx))) => ended?,
            fault = nats.lost() => return Err(fault),
        };
        let flushed = nats.wait(0, nats.client.flush()).await?;
        flushed.map_err(|_| nats.ended())
    }
}

impl Receiver for NatsReceiver {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.receive(inbox))
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(async {
            let (nats, mut refused) = (NatsConnection::open(&self.settings).await?, Vec::new());
            for reader in &self.readers {
                let why = DurableConsumer::find(&nats, &reader.subject).await?.err();
                refused.extend(why.map(|why| (reader.filter.clone(), why.to_string())));
            }
            Ok(refused)
        })
    }
}

// === impl FilterReader ===

impl FilterReader {
    /// Reads until the inbox is closed.
    async fn run(&mut self, cx: ReadContext<'_>) -> Result<(), LinkFault> {
        while !cx.inbox.is_closed() {
            self.acknowledge(cx).await?;
            let mut joined = self.join(cx).await?;
            // The request of a lost connection may still take messages.
            if joined.as_ref().is_ok_and(|info| info.num_waiting > 0) {
                sleep(PULL_EXPIRY * 5 / 4).await;
                joined = self.join(cx).await?;
            }
            let refusal = match joined {
                Ok(info) => self.read(cx, &info).await?,
                Err(why) => Some(why.to_string()),
            };
            if refusal.is_some() {
                cx.inbox.report_subscription(&self.filter, refusal);
            }
            tokio::select! {
                () = sleep(RETRY_INTERVAL) => {}
                () = cx.inbox.closed() => {}
            }
        }
        self.acknowledge(cx).await
    }

    async fn join(
        &mut self,
        cx: ReadContext<'_>,
    ) -> Result<Result<Info, UnreadableSubject>, LinkFault> {
        let consumer = match DurableConsumer::find(cx.nats, &self.subject).await? {
            Ok(consumer) => consumer,
            Err(why) => return Ok(Err(why)),
        };
        let is_lost = self.has_joined && consumer.info.is_none();
        let info = match consumer.info {
            Some(info) => Ok(info),
            None => consumer.create(cx.nats, is_lost).await?,
        };
        if is_lost && info.is_ok() {
            cx.inbox.count_lost_position();
            error!(event = "group_lost", session = %cx.nats.settings.name, stream = consumer.stream, "NATS no longer has the consumer, so messages may be lost or come again; check who deletes it, and the storage of the stream");
        }
        self.has_joined |= info.is_ok();
        Ok(info)
    }

    /// Returns when the inbox is closed, when the consumer may be gone, or with a refusal.
    async fn read(
        &mut self,
        cx: ReadContext<'_>,
        info: &Info,
    ) -> Result<Option<String>, LinkFault> {
        let ReadContext { nats, inbox, .. } = cx;
        let (reply, mut violations) = (nats.client.new_inbox(), nats.violations());
        let messages = nats.client.subscribe(reply.clone()).await;
        let mut messages = messages.map_err(|_| nats.ended())?;
        let next = nats.api(&format!(
            "CONSUMER.MSG.NEXT.{}.{}",
            info.stream_name, info.name
        ));
        let ack_wait = info.config.ack_wait;
        let mut awaits_redelivery = info.num_ack_pending > self.unacknowledged.len();
        let is_own = |subject: &str| subject.split('.').any(|token| token == info.name);
        let pause = (ack_wait.min(MAX_PAUSE) + PULL_EXPIRY * 5 / 4) * u32::from(awaits_redelivery);
        let (begin_at, mut progress_at) = (Instant::now() + pause, Instant::now());
        // The number of messages that the running request may still bring, and its latest sign of life.
        let (mut requested, mut heard_at) = (0_usize, Instant::now());
        let (mut is_confirmed, mut received) = (false, Vec::new());
        self.fruitless = if awaits_redelivery {
            self.fruitless.saturating_add(1)
        } else {
            0
        };
        if awaits_redelivery {
            let suspicion = (self.fruitless > MAX_FRUITLESS).then(|| unreadable(info));
            inbox.report_subscription(&self.filter, suspicion);
        }
        while !inbox.is_closed() {
            let (settled, now) = (inbox.next_settled(), Instant::now());
            self.acknowledge(cx).await?;
            if progress_at <= now {
                progress_at = now + (ack_wait / 3).max(PULL_EXPIRY / 10);
                for (subject, _) in self.unacknowledged.values() {
                    cx.publish(subject.clone(), "+WPI").await?;
                }
            }
            if requested == 0 && begin_at <= now {
                (requested, heard_at) = (self.pull(cx, info, &next, &reply).await?, now);
            }
            let wake_at = if now < begin_at {
                begin_at.min(progress_at)
            } else {
                progress_at
            };
            let message = tokio::select! {
                biased;
                message = messages.next() => message.ok_or_else(|| nats.ended())?,
                words = forbidden(&mut violations, is_own) => return words.map(Some),
                () = settled => continue,
                () = inbox.closed() => continue,
                () = sleep_until(wake_at) => continue,
                () = cx.silence(heard_at), if requested > 0 => {
                    // The answer comes after a large message that is still arriving.
                    let found = DurableConsumer::find(nats, &self.subject).await?;
                    if !found.is_ok_and(|consumer| consumer.info.is_some()) {
                        return Ok(None);
                    }
                    requested = 0;
                    continue;
                }
            };
            heard_at = Instant::now();
            let ready = std::iter::from_fn(|| messages.next().now_or_never().flatten());
            for message in std::iter::once(message).chain(ready) {
                // A stored message can have a status line too, but only it has a reply subject.
                match message.status.filter(|_| message.reply.is_none()) {
                    // The consumer is moving to another server. The next lookup tells if it is not.
                    Some(status) if is_moving(status, &message) => return Ok(None),
                    Some(status) if is_refusal(status, &message) => {
                        let words = message.description.unwrap_or_default();
                        return Ok(Some(format!("{status} {words}")));
                    }
                    Some(_) => requested = 0,
                    None => {
                        requested = requested.saturating_sub(1);
                        received.push(message);
                    }
                }
            }
            // The server returns lost messages in the order in which their time has run out.
            awaits_redelivery &= requested > 0;
            if !awaits_redelivery {
                received.sort_by_cached_key(|it| {
                    Some(MessagePosition::of(it.reply.as_ref()?)?.0.sequence)
                });
                for message in received.drain(..) {
                    self.fruitless = 0;
                    self.put(inbox, &message);
                }
            }
            if !awaits_redelivery && !std::mem::replace(&mut is_confirmed, true) {
                inbox.report_subscription(&self.filter, None);
            }
        }
        Ok(None)
    }

    /// Asks for as many messages as there is room for, and returns their number.
    async fn pull(
        &self,
        cx: ReadContext<'_>,
        Info { config, .. }: &Info,
        next: &str,
        reply: &str,
    ) -> Result<usize, LinkFault> {
        let ReadContext {
            nats,
            inbox,
            filters,
        } = cx;
        let max_batch = usize::try_from(config.max_batch).ok().filter(|it| *it > 0);
        let share = (nats.settings.receive_maximum / filters).max(1);
        let room = share
            .saturating_sub(self.unacknowledged.len())
            .min(inbox.room());
        let batch = room.min(max_batch.unwrap_or(room));
        if batch > 0 {
            let memory = usize::try_from(inbox.memory_limit()).unwrap_or(usize::MAX) / filters;
            // The largest message has to fit, with its subjects.
            let max_bytes = memory.max(nats.client.max_payload() + (16 << 10));
            let body = json!({ "batch": batch, "max_bytes": max_bytes, "expires": PULL_EXPIRY.as_nanos() });
            let sent = (nats.client).publish_with_reply(
                next.to_owned(),
                reply.to_owned(),
                body.to_string().into(),
            );
            nats.wait(0, sent).await?.map_err(|_| nats.ended())?;
        }
        Ok(batch)
    }

    fn put(&mut self, inbox: &SourceInbox, received: &async_nats::Message) -> Option<()> {
        let subject = received.reply.clone()?;
        let (position, deliveries) = MessagePosition::of(&subject)?;
        let state = match self.unacknowledged.remove(&position) {
            Some((_, state)) => state,
            None if self.acknowledged.contains(&position) => SettleState::already_settled().into(),
            None => inbox.put(
                mapping::message(received, position.sequence)?,
                deliveries > 1,
            ),
        };
        self.unacknowledged.insert(position, (subject, state));
        Some(())
    }

    async fn acknowledge(&mut self, cx: ReadContext<'_>) -> Result<(), LinkFault> {
        let mut settled = Vec::new();
        self.unacknowledged.retain(|position, (subject, state)| {
            let is_settled = state.is_settled();
            settled.extend(is_settled.then(|| (*position, subject.clone())));
            !is_settled
        });
        self.acknowledged.extend(settled.iter().map(|it| it.0));
        while self.acknowledged.len() > 2 * cx.nats.settings.receive_maximum / cx.filters + 2 {
            self.acknowledged.pop_first();
        }
        for (_, subject) in settled {
            cx.publish(subject, "").await?;
        }
        Ok(())
    }
}

// === impl ReadContext ===

impl ReadContext<'_> {
    async fn publish(self, subject: Subject, payload: &'static str) -> Result<(), LinkFault> {
        let sent = self.nats.client.publish(subject, payload.into());
        self.nats
            .wait(0, sent)
            .await?
            .map_err(|_| self.nats.ended())
    }

    /// Completes when a request has had no answer for too long.
    async fn silence(self, heard_at: Instant) {
        sleep_until(heard_at + PULL_EXPIRY + self.nats.settings.answer_timeout / 4).await;
    }
}

// === impl MessagePosition ===

impl MessagePosition {
    /// Also returns how often the message was delivered. Both are in the subject for its acknowledgement,
    /// which may have two more tokens before them (ADR 15 of NATS).
    fn of(subject: &str) -> Option<(Self, u64)> {
        let skipped = if subject.split('.').count() == 9 {
            4
        } else {
            6
        };
        let mut numbers = subject.split('.').skip(skipped).map(|it| it.parse().ok());
        let (deliveries, sequence) = (numbers.next()??, numbers.next()??);
        let stored_at = numbers.nth(1)??;
        Some((
            Self {
                stored_at,
                sequence,
            },
            deliveries,
        ))
    }
}

fn is_moving(status: StatusCode, reply: &async_nats::Message) -> bool {
    status == StatusCode::NO_RESPONDERS || reply.description.as_deref() == Some("Leadership Change")
}

/// Whether a request for messages was refused, instead of just ending. 409 is the code of both, so
/// there only the words can tell.
fn is_refusal(status: StatusCode, reply: &async_nats::Message) -> bool {
    let words = reply.description.as_deref().unwrap_or_default();
    !matches!(status, StatusCode::TIMEOUT | StatusCode::NOT_FOUND)
        && !matches!(words, "Batch Completed" | "Message Size Exceeds MaxBytes")
}

/// The client ends the connection on a message that it cannot parse, and does not say so.
fn unreadable(info: &Info) -> String {
    format!(
        "each connection ends before the messages from {} on arrive; perhaps one has a subject or a header that is \
         not UTF-8, or a space in the name of a header: then remove it with `nats stream rmm {}`",
        info.ack_floor.stream_sequence + 1,
        info.stream_name
    )
}
