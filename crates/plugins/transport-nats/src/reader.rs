//! Pulls the messages of one filter from one stream, and acknowledges those that have settled.
//!
//! While a message waits in the bridge, the server is told that it is in progress. A message that was
//! lost with a connection would come again only after `ack_wait`, behind newer ones. So a reader first
//! asks for all unacknowledged messages that it does not have (I08).

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use async_nats::jetstream::consumer::{DeliverPolicy, Info};
use async_nats::{StatusCode, Subject};
use bridge_transport_kit::{LinkFault, SavedPosition, SettleState, SourceInbox};
use futures_util::{FutureExt as _, StreamExt as _};
use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{error, warn};

use crate::connection::{NatsConnection, forbidden};
use crate::consumer::{DurableConsumer, UnreadableSubject, stream_info};
use crate::position::{ConsumerIdentity, Gap, StreamInfo, StreamPosition};
use crate::{NatsSettings, mapping};

/// How long the server keeps a request for messages.
const PULL_EXPIRY: Duration = Duration::from_secs(1);
/// The time between two attempts to read what the server refuses.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two looks at the position of the consumer.
const WATCH_INTERVAL: Duration = Duration::from_secs(3);
/// The server does not tell which messages are unacknowledged, so a reader asks for a range of sequence
/// numbers. The range has at most so many for each lost message, and [`MIN_RANGE`] more.
const RANGE_PER_MESSAGE: usize = 8;
const MIN_RANGE: usize = 1_000;

pub(crate) struct StreamReader {
    consumer: ConsumerWatcher,
    messages: ReceivedMessages,
}

/// What one reader may use.
#[derive(Clone, Copy)]
pub(crate) struct ReadContext<'a> {
    pub(crate) nats: &'a NatsConnection,
    pub(crate) inbox: &'a SourceInbox,
    /// How many equal shares the room of the inbox has.
    pub(crate) readers: usize,
    /// Takes the name of a stream, and why it cannot be read, if it cannot.
    pub(crate) report: &'a (dyn Fn(&str, Option<String>) + Sync),
}

/// Creates the consumer if it is missing, and follows its position.
struct ConsumerWatcher {
    stream: String,
    subject: String,
    /// Whether the first consumer skips the messages that the stream has.
    skips_old_messages: bool,
    position: SavedPosition<StreamPosition>,
    /// The user may not ask for the state of the stream.
    is_forbidden: bool,
    /// Whether the latest look has found a gap, so that a lasting loss is logged once.
    had_gap: bool,
}

#[derive(Default)]
struct ReceivedMessages {
    /// Messages that wait for older ones, before they go into the inbox.
    unsorted: Vec<async_nats::Message>,
    /// The unacknowledged messages, with the subjects for their acknowledgements. A message of an earlier
    /// consumer has no subject: the present consumer could take the acknowledgement for another message.
    unacknowledged: BTreeMap<MessagePosition, (Option<Subject>, Arc<SettleState>)>,
    /// The consumer that has delivered the latest messages.
    consumer: ConsumerIdentity,
    /// The latest acknowledged messages. They come again if their acknowledgements were lost.
    acknowledged: BTreeSet<MessagePosition>,
    /// The oldest unacknowledged message, from the request for lost ones until the server has answered.
    awaited: Option<u64>,
}

/// Identifies a message, also if its stream was deleted and its sequence numbers have begun again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct MessagePosition {
    stored_at: u64,
    sequence: u64,
}

// === impl StreamReader ===

impl StreamReader {
    pub(crate) fn new(
        settings: &NatsSettings,
        stream: &str,
        subject: &str,
        skips_old_messages: bool,
    ) -> Self {
        let group = settings.options.consumer.name(settings);
        Self {
            consumer: ConsumerWatcher {
                stream: stream.to_owned(),
                subject: subject.to_owned(),
                skips_old_messages,
                position: SavedPosition::new(settings, &format!("{group} {subject} {stream}")),
                is_forbidden: false,
                had_gap: false,
            },
            messages: ReceivedMessages::default(),
        }
    }

    /// Reads until the inbox is closed.
    ///
    /// The client ends its connection on a message that it cannot parse, and does not say so. So if a
    /// connection has ended before the lost messages came, the reader takes a connection of its own. If that
    /// ends again and again while the common one works, the stream is the cause.
    pub(crate) async fn run(&mut self, cx: ReadContext<'_>) -> Result<(), LinkFault> {
        let mut has_ended_before = false;
        while !cx.inbox.is_closed() {
            let own = if has_ended_before || self.messages.awaited.is_some() {
                NatsConnection::open(&cx.nats.settings).await.ok()
            } else {
                None
            };
            let nats = own.as_ref().unwrap_or(cx.nats);
            let refusal = match self.read(ReadContext { nats, ..cx }).await {
                Err(_) if own.is_some() => {
                    // This fails if the common connection has ended too.
                    let _ = self.consumer.find(cx.nats).await?;
                    let is_repeated = std::mem::replace(&mut has_ended_before, true);
                    let first = self.messages.awaited.filter(|_| is_repeated);
                    first.map(|first| unreadable(&self.consumer.stream, first))
                }
                ended => {
                    has_ended_before = false;
                    ended?
                }
            };
            if refusal.is_some() {
                (cx.report)(&self.consumer.stream, refusal);
            }
            pause(cx.inbox).await;
        }
        Ok(())
    }

    /// Returns when the inbox is closed, when the consumer may be gone, or with a refusal.
    async fn read(&mut self, cx: ReadContext<'_>) -> Result<Option<String>, LinkFault> {
        let Self { consumer, messages } = self;
        messages.put_unsorted(cx.inbox);
        let received = messages.newest();
        let mut joined = consumer.join(cx, received).await?;
        // The request of a lost connection may still take messages.
        if joined.as_ref().is_ok_and(|info| info.num_waiting > 0) {
            sleep(PULL_EXPIRY * 5 / 4).await;
            joined = consumer.join(cx, received).await?;
        }
        let info = match joined {
            Ok(info) => info,
            Err(why) => return Ok(Some(why.to_string())),
        };
        let refusal = tokio::select! {
            biased;
            ended = messages.receive(cx, &info) => ended?,
            gone = consumer.watch(cx) => return gone.map(|()| None),
        };
        if cx.inbox.is_closed() {
            messages.acknowledge(cx).await?;
            cx.confirm(&info).await?;
            consumer.look(cx).await?;
        }
        Ok(refusal)
    }
}

// === impl ConsumerWatcher ===

impl ConsumerWatcher {
    async fn find(
        &self,
        nats: &NatsConnection,
    ) -> Result<Result<DurableConsumer, UnreadableSubject>, LinkFault> {
        DurableConsumer::find(nats, &self.stream, &self.subject).await
    }

    /// `None` if the server does not tell.
    async fn stream(&mut self, nats: &NatsConnection) -> Result<Option<StreamInfo>, LinkFault> {
        if self.is_forbidden {
            return Ok(None);
        }
        let Some(stream) = nats.if_answered(stream_info(nats, &self.stream)).await? else {
            return Ok(None);
        };
        if let Err(refusal) = &stream
            && refusal.is_forbidden
        {
            self.is_forbidden = true;
            warn!(event = "gaps_not_watched", session = %nats.settings.name, stream = self.stream, reason = refusal.detail, "the bridge cannot see whether NATS deletes unread messages; allow `$JS.API.STREAM.INFO.*`, and restart");
        }
        Ok(stream.ok())
    }

    /// `received` is the sequence number of the newest message that the bridge has got.
    async fn join(
        &mut self,
        cx: ReadContext<'_>,
        received: u64,
    ) -> Result<Result<Info, UnreadableSubject>, LinkFault> {
        let stream = self.stream(cx.nats).await?;
        let consumer = match self.find(cx.nats).await? {
            Ok(consumer) => consumer,
            Err(why) => return Ok(Err(why)),
        };
        let info = match consumer.info {
            Some(info) => Ok(info),
            None => self.create(cx, &consumer, stream.as_ref()).await?,
        };
        if let Ok(info) = &info {
            self.record(cx, stream.as_ref(), info, Some(received)).await;
        }
        Ok(info)
    }

    async fn create(
        &mut self,
        cx: ReadContext<'_>,
        consumer: &DurableConsumer,
        stream: Option<&StreamInfo>,
    ) -> Result<Result<Info, UnreadableSubject>, LinkFault> {
        let before = match self.position.get(cx.inbox).await {
            Ok(Some(before)) => before,
            Ok(None) if self.skips_old_messages => {
                return consumer.create(cx.nats, DeliverPolicy::New).await;
            }
            _ => return consumer.create(cx.nats, DeliverPolicy::All).await,
        };
        if stream.is_none() && !self.is_forbidden {
            return Ok(Err(UnreadableSubject::UnknownState(self.stream.clone())));
        }
        let resumed = stream.and_then(|stream| before.resume(stream));
        let has_kept_messages =
            resumed.is_some() && !stream.is_some_and(StreamInfo::needs_consumer);
        let created = consumer
            .create(cx.nats, resumed.unwrap_or(DeliverPolicy::All))
            .await?;
        let (session, stream) = (&cx.nats.settings.name, &self.stream);
        match (&created, has_kept_messages) {
            (Err(_), _) => {}
            (Ok(_), true) => {
                warn!(event = "group_restored", %session, stream, "NATS no longer had the consumer, so the bridge has created it again and reads on; check who deletes it");
            }
            (Ok(_), false) => {
                cx.inbox.count_lost_position();
                error!(event = "group_lost", %session, stream, "NATS no longer has the consumer, so messages may be lost or come again; check who deletes it, and the storage of the stream");
            }
        }
        Ok(created)
    }

    /// Returns when the consumer may be gone.
    async fn watch(&mut self, cx: ReadContext<'_>) -> Result<(), LinkFault> {
        loop {
            sleep(WATCH_INTERVAL).await;
            if !self.look(cx).await? {
                return Ok(());
            }
        }
    }

    /// Records the position of the consumer. Returns whether the consumer can be used.
    async fn look(&mut self, cx: ReadContext<'_>) -> Result<bool, LinkFault> {
        let stream = self.stream(cx.nats).await?;
        let Some(found) = cx.nats.if_answered(self.find(cx.nats)).await? else {
            return Ok(true);
        };
        let Some(info) = found.ok().and_then(|it| it.info) else {
            return Ok(false);
        };
        self.record(cx, stream.as_ref(), &info, None).await;
        Ok(true)
    }

    async fn record(
        &mut self,
        cx: ReadContext<'_>,
        stream: Option<&StreamInfo>,
        info: &Info,
        received: Option<u64>,
    ) {
        let mut position = self
            .position
            .get(cx.inbox)
            .await
            .ok()
            .flatten()
            .unwrap_or_default();
        let gap =
            stream.and_then(|stream| position.advance((stream, info), &self.subject, received));
        let (session, stream) = (&cx.nats.settings.name, &self.stream);
        let (entries, are_ours) = match gap {
            Some(Gap::Certain(entries)) => {
                cx.inbox.count_deleted(entries);
                (entries, "all")
            }
            Some(Gap::Possible(entries)) => {
                cx.inbox.count_possible_gap();
                (entries, "unknown")
            }
            None => (0, "none"),
        };
        if !std::mem::replace(&mut self.had_gap, gap.is_some()) && gap.is_some() {
            error!(event = "entries_trimmed", %session, stream, entries, matching_the_filter = are_ours, "NATS has deleted messages before the bridge had read them; raise the limits of the stream");
        }
        self.position.set(cx.inbox, position).await;
    }
}

// === impl ReceivedMessages ===

impl ReceivedMessages {
    /// Returns when the inbox is closed, when the consumer may be gone, or with a refusal.
    async fn receive(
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
        let is_own = |subject: &str| subject.split('.').any(|token| token == info.name);
        let mut lost = self.ask_for_lost(cx, info).await?;
        // The number of messages that the running request may still bring, and its latest sign of life.
        let (mut requested, mut heard_at) = (0_usize, Instant::now());
        let (mut progress_at, mut is_confirmed) = (Instant::now(), false);
        let mut confirm = || {
            if !std::mem::replace(&mut is_confirmed, true) {
                (cx.report)(&info.stream_name, None);
            }
        };
        while !inbox.is_closed() {
            let (settled, now) = (inbox.next_settled(), Instant::now());
            self.acknowledge(cx).await?;
            if progress_at <= now {
                progress_at = now + (info.config.ack_wait / 3).max(PULL_EXPIRY / 10);
                for subject in self.unacknowledged.values().filter_map(|it| it.0.as_ref()) {
                    cx.publish(subject.clone(), "+WPI").await?;
                }
            }
            if requested == 0 {
                self.put_unsorted(inbox);
                (requested, heard_at) = (self.pull(cx, info, &next, &reply).await?, now);
            }
            if requested == 0 {
                confirm();
            }
            let message = tokio::select! {
                biased;
                message = messages.next() => message.ok_or_else(|| nats.ended())?,
                fault = nats.lost() => return Err(fault),
                words = forbidden(&mut violations, is_own) => return words.map(Some),
                () = settled => continue,
                () = inbox.closed() => continue,
                () = sleep_until(progress_at) => continue,
                () = cx.silence(heard_at), if requested > 0 => {
                    // This answer comes after a large message that is still arriving.
                    cx.confirm(info).await?;
                    requested = 0;
                    continue;
                }
            };
            (heard_at, self.awaited) = (Instant::now(), None);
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
                        self.unsorted.push(message);
                    }
                }
            }
            // The server returns lost messages whose time has run out before the other ones.
            if requested == 0 || self.unsorted.len() >= lost {
                lost = 0;
                self.put_unsorted(inbox);
            }
            confirm();
        }
        Ok(None)
    }

    /// Lets the server deliver the unacknowledged messages that this reader does not have, and returns
    /// their number. The server ignores the request for any other message. Another replica may have some of
    /// them, which then arrive twice.
    async fn ask_for_lost(&mut self, cx: ReadContext<'_>, info: &Info) -> Result<usize, LinkFault> {
        let before = std::mem::replace(&mut self.consumer, ConsumerIdentity::of(info));
        if !before.is_same(self.consumer) {
            self.unacknowledged.values_mut().for_each(|it| it.0 = None);
        }
        let held = self.unacknowledged.iter().filter(|(_, it)| it.0.is_some());
        let held: HashSet<_> = held.map(|(position, _)| position.sequence).collect();
        let lost = info.num_ack_pending.saturating_sub(held.len());
        let range =
            info.ack_floor.stream_sequence.saturating_add(1)..=info.delivered.stream_sequence;
        self.awaited = (lost > 0).then(|| *range.start());
        if lost > 0 {
            // Lost messages are usually the newest ones.
            let most = MIN_RANGE + lost.saturating_mul(RANGE_PER_MESSAGE);
            let newest: Vec<_> = range
                .rev()
                .filter(|it| !held.contains(it))
                .take(most)
                .collect();
            for sequence in newest.into_iter().rev() {
                cx.publish(ack_subject(info, sequence).into(), "-NAK")
                    .await?;
            }
            cx.confirm(info).await?;
        }
        Ok(lost)
    }

    /// The sequence number of the newest message so far; 0 after a start.
    fn newest(&self) -> u64 {
        let held = self.unacknowledged.keys().next_back();
        held.max(self.acknowledged.last())
            .map_or(0, |it| it.sequence)
    }

    fn put_unsorted(&mut self, inbox: &SourceInbox) {
        let mut messages = std::mem::take(&mut self.unsorted);
        messages.sort_by_cached_key(|it| Some(MessagePosition::of(it.reply.as_ref()?)?.0.sequence));
        for message in &messages {
            self.put(inbox, message);
        }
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
            readers,
            ..
        } = cx;
        let max_batch = usize::try_from(config.max_batch).ok().filter(|it| *it > 0);
        let share = (nats.settings.receive_maximum / readers).max(1);
        let room = share
            .saturating_sub(self.unacknowledged.len())
            .min(inbox.room());
        let batch = room.min(max_batch.unwrap_or(room));
        if batch > 0 {
            let memory = usize::try_from(inbox.memory_limit()).unwrap_or(usize::MAX) / readers;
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
        self.unacknowledged.insert(position, (Some(subject), state));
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
        while self.acknowledged.len() > 2 * cx.nats.settings.receive_maximum / cx.readers + 2 {
            self.acknowledged.pop_first();
        }
        for subject in settled.into_iter().filter_map(|it| it.1) {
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

    /// Waits until the consumer has processed all earlier acknowledgements.
    async fn confirm(self, info: &Info) -> Result<(), LinkFault> {
        // No message has this number. If the server refuses this, it refuses the next request too.
        let (subject, payload) = (ack_subject(info, 1 << 62), b"+WPI".to_vec());
        self.nats.round_trip(&subject, payload).await.map(drop)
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

/// The subject for the acknowledgement of a message that has not arrived (ADR 15 of NATS).
fn ack_subject(info: &Info, sequence: u64) -> String {
    let (stream, name, delivery) = (
        &info.stream_name,
        &info.name,
        info.delivered.consumer_sequence,
    );
    format!("$JS.ACK.{stream}.{name}.1.{sequence}.{delivery}.0.0")
}

/// Waits before the next attempt to read, unless the inbox is closed.
pub(crate) async fn pause(inbox: &SourceInbox) {
    tokio::select! {
        () = sleep(RETRY_INTERVAL) => {}
        () = inbox.closed() => {}
    }
}

fn unreadable(stream: &str, first: u64) -> String {
    format!(
        "only the connection that reads the stream `{stream}` ends, before the messages from {first} on arrive; \
         perhaps one has a subject or a header that is not UTF-8, or a space in the name of a header: \
         then remove it with `nats stream rmm {stream}`"
    )
}
