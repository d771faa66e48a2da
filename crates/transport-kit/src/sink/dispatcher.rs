//! Decides which of the admitted messages go into the next call. No I/O.
//!
//! Each binding has its own queue. A message passes older ones only if it has another key (I08).

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, BatchLimits, BindingKey, Outgoing, Publication, Reply, Topic,
    Unanswered,
};
use foldhash::fast::RandomState;
use slab::Slab;
use tokio::time::Instant;

use super::WINDOW;
use super::isolated::IsolatedKeys;
use super::limits::{CallLimits, CallStart};
use super::suspects::{CLEARED_AFTER, SuspectKeys};
use super::transfer::Transfer;
use crate::transport::CallReplies;
use crate::transport::health::shorten;
use crate::{BatchSlot, Batching};

/// The batches of a binding without the setting `batch`.
pub(super) const DEFAULT_BATCH: BatchLimits = BatchLimits {
    max_messages: WINDOW,
    max_bytes: 512 * 1024,
    linger: Duration::ZERO,
};
/// How many messages of one key are admitted, if each needs a call of its own. Without a limit, a
/// key that gets messages faster than it can send them would fill the window of its binding.
const MAX_PER_KEY: usize = 32;
/// With this many calls in the session, only a binding that has none may begin one.
const MAX_SESSION_CALLS: usize = 512;

type HashMap<K, V> = std::collections::HashMap<K, V, RandomState>;

/// An answer holds this until the lane has it. Meanwhile no message of the key is admitted: the lane has
/// offered it before it knew that an older one has to be sent again.
type KeyFence = Arc<()>;

/// The admitted messages of a session.
#[derive(Debug)]
pub(super) struct Dispatcher {
    batching: Batching,
    /// A call that takes longer is a sign of overload.
    slow_after: Duration,
    is_open: bool,
    queues: Vec<BindingQueue>,
    numbers: HashMap<Option<BindingKey>, usize>,
    /// The queue whose turn is next.
    turn: usize,
    calls: usize,
    transfer: Transfer,
}

/// The messages of one call, and where their answers go.
#[derive(Debug)]
pub(super) struct OpenBatch {
    pub(super) slots: Vec<BatchSlot>,
    /// For each slot, the number of its key.
    keys: Vec<usize>,
    pub(super) replies: CallReplies,
    /// The call has one message, which needs a connection of its own.
    pub(super) is_isolated: bool,
    /// The reason, if the other side has closed the shared connection during the call.
    pub(super) closed_by: Option<String>,
    bytes: u64,
    queue: usize,
    began: Instant,
    start: CallStart,
}

#[derive(Debug, Default)]
struct BindingQueue {
    /// Boxed, because a call takes messages from the middle.
    waiting: VecDeque<Box<SendRequest>>,
    /// The keys of the waiting messages, and of those in calls.
    keys: Slab<KeyTraffic>,
    numbers: HashMap<Topic, usize>,
    fences: HashMap<Topic, KeyFence>,
    calls: usize,
    /// With [`Batching::Pipelined`]: the calls that count.
    pipelines: HashMap<Pipeline, u16>,
    limits: CallLimits,
    suspects: SuspectKeys,
    isolated: IsolatedKeys,
    /// Counts the searches for a call.
    search: u64,
    /// Set while the next batch waits for more messages. Without it, each new message would cause a
    /// search through all that wait.
    lingering: Option<LingeringBatch>,
}

/// A batch that is not full.
#[derive(Debug)]
struct LingeringBatch {
    due: Instant,
    missing_messages: usize,
    missing_bytes: u64,
}

/// Calls that count together.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Pipeline {
    /// Set if each target has its own pipeline.
    target: Option<Topic>,
    has_suspects: bool,
}

#[derive(Debug)]
struct SendRequest {
    outgoing: Outgoing,
    reply: Reply,
    key: usize,
    since: Instant,
}

#[derive(Debug, Default)]
struct KeyTraffic {
    /// The messages that wait or are in calls.
    admitted: usize,
    in_calls: usize,
    /// A message has to be sent again, so the calls that have later ones must end first.
    is_broken: bool,
    /// See [`BatchSlot::is_suspect`].
    is_suspect: bool,
    /// The latest search that has left out a message of the key.
    skipped_in: u64,
}

// === impl Dispatcher ===

impl Dispatcher {
    pub(super) fn new(batching: Batching, slow_after: Duration) -> Self {
        Self {
            batching,
            slow_after,
            is_open: false,
            queues: Vec::new(),
            numbers: HashMap::default(),
            turn: 0,
            calls: 0,
            transfer: Transfer::default(),
        }
    }

    /// There is a new connection, and no call is running.
    pub(super) fn open(&mut self) {
        (self.is_open, self.calls) = (true, 0);
        self.transfer = Transfer::default();
        for queue in &mut self.queues {
            *queue = BindingQueue {
                limits: std::mem::take(&mut queue.limits),
                suspects: std::mem::take(&mut queue.suspects),
                isolated: std::mem::take(&mut queue.isolated),
                fences: std::mem::take(&mut queue.fences),
                ..BindingQueue::default()
            };
            queue.limits.reconnected();
        }
    }

    /// Admits nothing more, and gives the waiting messages back.
    pub(super) fn close(&mut self) {
        self.is_open = false;
        for queue in &mut self.queues {
            queue.give_back(Unanswered::NeverSent, |_| true);
        }
    }

    /// Lets a message wait for its call, or answers why it cannot.
    pub(super) fn admit(&mut self, Publication { outgoing, reply }: Publication, now: Instant) {
        if !self.is_open {
            return reply.send(Err(AdmissionError::Unavailable));
        }
        let binding = outgoing.dispatch.as_ref().map(|it| it.binding.clone());
        let number = *self.numbers.entry(binding).or_insert_with(|| {
            self.queues.push(BindingQueue::default());
            self.queues.len() - 1
        });
        let is_single = limits(self.batching, &outgoing).max_messages == 1;
        let most = if is_single { MAX_PER_KEY } else { usize::MAX };
        if let Some(queue) = self.queues.get_mut(number) {
            queue.admit(outgoing, reply, most, now);
        }
    }

    pub(super) fn recall(&mut self, binding: &BindingKey) {
        let number = self.numbers.get(&Some(binding.clone()));
        if let Some(queue) = number.and_then(|number| self.queues.get_mut(*number)) {
            queue.give_back(Unanswered::Recalled, |_| true);
        }
    }

    /// Begins the next call. Otherwise returns when a batch is due that waits for more messages.
    pub(super) fn next_call(&mut self, now: Instant) -> Result<OpenBatch, Option<Instant>> {
        let mut due = None;
        for number in (self.turn..self.queues.len()).chain(0..self.turn) {
            let Some(queue) = self.queues.get_mut(number) else {
                continue;
            };
            let is_shared_fairly = self.calls < MAX_SESSION_CALLS || queue.calls == 0;
            let has_room = match self.batching {
                Batching::Ordered => self.calls == 0,
                Batching::Pipelined { .. } => is_shared_fairly,
                Batching::Parallel => is_shared_fairly && queue.calls < queue.limits.calls(),
            };
            if !has_room || queue.waiting.is_empty() {
                continue;
            }
            match queue.choose(self.batching, now) {
                Ok(chosen) => {
                    (self.turn, self.calls) = (number + 1, self.calls + 1);
                    let batch = queue.begin(&chosen, number, self.batching, now);
                    self.transfer.call_begins(batch.bytes, now);
                    return Ok(batch);
                }
                Err(at) => due = due.into_iter().chain(at).min(),
            }
        }
        Err(due)
    }

    /// See [`Sink::transfer_time`](bridge_core::Sink::transfer_time).
    pub(super) fn transfer_time(&self) -> Duration {
        self.transfer.time()
    }

    /// The link has failed during this call.
    pub(super) fn reduce(&mut self, batch: &OpenBatch) {
        for queue in &mut self.queues {
            queue.limits.link_failed(batch.bytes);
        }
    }

    /// Ends a call, and gives each of its messages its answer.
    pub(super) fn finish(&mut self, mut batch: OpenBatch, now: Instant) {
        self.calls = self.calls.saturating_sub(1);
        self.transfer.call_ends(batch.bytes, now);
        let is_slow = now >= batch.began + self.slow_after;
        if let Some(queue) = self.queues.get_mut(batch.queue) {
            // On a narrow line, batches must not grow until they time out again. Only calls of the same
            // binding count, because the others may be much faster.
            if self.is_open && !is_slow {
                let first = batch.slots.first().map(|slot| &slot.outgoing);
                let configured = first.map_or(DEFAULT_BATCH, |it| limits(self.batching, it));
                (queue.limits).ended_in_time(batch.bytes, configured.max_bytes, now);
            }
            // A request that fails quickly has other causes than its size, unless the server says so.
            let evidence = batch.slots.iter().filter_map(|slot| slot.size_evidence);
            for evidence in evidence.filter(|it| it.is_stated || is_slow) {
                queue.limits.too_large(evidence, now);
            }
            queue.adapt(&batch, is_slow);
            match (batch.slots.as_mut_slice(), &batch.closed_by) {
                ([slot], Some(why)) => queue.isolated.closed_on(slot, why),
                ([slot], None) if batch.is_isolated => queue.isolated.tried(slot),
                _ => {}
            }
            queue.finish(batch, self.batching);
        }
    }
}

// === impl BindingQueue ===

impl BindingQueue {
    fn admit(&mut self, outgoing: Outgoing, reply: Reply, most_per_key: usize, since: Instant) {
        let name = outgoing.key();
        let is_up = |fence: &KeyFence| Arc::strong_count(fence) > 1;
        if self.fences.get(name).is_some_and(is_up) {
            return self.reply(name, reply, Answer::Unanswered(Unanswered::Recalled));
        }
        let number = self.numbers.entry(name.clone());
        let key = *number.or_insert_with(|| {
            self.keys.insert(KeyTraffic {
                is_suspect: self.suspects.contains(name),
                ..KeyTraffic::default()
            })
        });
        match self.keys.get_mut(key) {
            Some(traffic) if traffic.admitted < most_per_key && !traffic.is_full() => {
                traffic.admitted += 1;
            }
            _ => return reply.send(Err(AdmissionError::KeyBusy)),
        }
        let is_urgent =
            (outgoing.dispatch.as_ref()).is_some_and(|it| it.is_retry || it.fills_window);
        self.lingering.take_if(|batch| {
            batch.missing_messages = batch.missing_messages.saturating_sub(1);
            batch.missing_bytes = batch.missing_bytes.saturating_sub(outgoing.message.size());
            is_urgent || batch.missing_messages == 0 || batch.missing_bytes == 0
        });
        self.waiting.push_back(Box::new(SendRequest {
            outgoing,
            reply,
            key,
            since,
        }));
    }

    /// The positions of the messages for the next call, or when a batch is due.
    fn choose(&mut self, batching: Batching, now: Instant) -> Result<Vec<usize>, Option<Instant>> {
        self.lingering.take_if(|batch| batch.due <= now);
        if let Some(batch) = &self.lingering {
            return Err(Some(batch.due));
        }
        self.search += 1;
        let (mut chosen, mut bytes) = (Vec::new(), 0);
        let mut first: Option<(&SendRequest, BatchLimits)> = None;
        let (mut has_suspects, mut end_of_pause) = (false, None);
        let is_exclusive = matches!(
            batching,
            Batching::Parallel | Batching::Pipelined { calls: 1, .. }
        );
        for (position, request) in self.waiting.iter().enumerate() {
            let (outgoing, key) = (&request.outgoing, self.keys.get_mut(request.key));
            let Some(key) = key.filter(|key| key.skipped_in != self.search) else {
                continue;
            };
            let is_isolated = self.isolated.contains(outgoing);
            let resumes = is_isolated.then(|| request.since + self.isolated.pause(outgoing.key()));
            if let Some(resumes) = resumes.filter(|at| now < *at) {
                key.skipped_in = self.search;
                end_of_pause = end_of_pause.or(Some(resumes));
                continue;
            }
            let is_free = key.in_calls == 0
                || !(key.is_broken || key.is_suspect || is_isolated || is_exclusive);
            let fits = || match (first, batching) {
                (Some((first, _)), _) => {
                    !is_isolated
                        && key.is_suspect == has_suspects
                        && may_share(batching, &first.outgoing, outgoing)
                }
                (None, Batching::Pipelined { calls, .. }) => {
                    Pipeline::of(batching, outgoing, key.is_suspect)
                        .and_then(|pipeline| self.pipelines.get(&pipeline))
                        .is_none_or(|running| *running < calls)
                }
                (None, _) => true,
            };
            if !(is_free && fits()) {
                key.skipped_in = self.search;
                continue;
            }
            let (_, most) = *first.get_or_insert_with(|| (&**request, limits(batching, outgoing)));
            has_suspects = key.is_suspect;
            bytes += outgoing.message.size();
            if bytes > self.limits.bytes(most.max_bytes) && !chosen.is_empty() {
                return Ok(chosen);
            }
            chosen.push(position);
            if outgoing.is_retry()
                || is_isolated
                || chosen.len() >= most.max_messages.into()
                || (has_suspects && self.limits.is_full_of_suspects(chosen.len()))
            {
                return Ok(chosen);
            }
        }
        // The answers to a running call make room for further messages.
        let newest = self.waiting.back().filter(|_| self.calls == 0);
        let is_complete = newest
            .and_then(|request| request.outgoing.dispatch.as_ref())
            .is_some_and(|dispatch| dispatch.fills_window);
        let (first, most) = first.ok_or(end_of_pause)?;
        let due = first.since + most.linger;
        if is_complete || has_suspects || due <= now {
            return Ok(chosen);
        }
        // A retry is sent alone, so it has nothing to wait for.
        let is_alone = |key| self.keys.get(key).is_some_and(|it| it.admitted == 1);
        let mut waiting = self.waiting.iter();
        if let Some(retry) = waiting.position(|it| it.outgoing.is_retry() && is_alone(it.key)) {
            return Ok(vec![retry]);
        }
        self.lingering = Some(LingeringBatch {
            due,
            missing_messages: usize::from(most.max_messages) - chosen.len(),
            missing_bytes: self.limits.bytes(most.max_bytes).saturating_sub(bytes),
        });
        Err(Some(due))
    }

    /// Takes the messages at these positions, which are sorted.
    fn begin(
        &mut self,
        chosen: &[usize],
        queue: usize,
        batching: Batching,
        began: Instant,
    ) -> OpenBatch {
        let mut batch = OpenBatch {
            slots: Vec::with_capacity(chosen.len()),
            keys: Vec::with_capacity(chosen.len()),
            replies: CallReplies::default(),
            is_isolated: false,
            closed_by: None,
            bytes: 0,
            queue,
            began,
            start: self.limits.begin(self.calls),
        };
        let (mut replies, mut skipped) = (Vec::with_capacity(chosen.len()), Vec::new());
        let end = chosen.last().map_or(0, |last| last + 1);
        for (position, request) in self.waiting.drain(..end).enumerate() {
            if chosen.get(batch.slots.len()) != Some(&position) {
                skipped.push(request);
                continue;
            }
            let mut slot = BatchSlot::from(request.outgoing);
            if let Some(key) = self.keys.get_mut(request.key) {
                key.in_calls += 1;
                slot.is_suspect = key.is_suspect;
            }
            batch.bytes += slot.outgoing.message.size();
            slot.reply = Some((batch.replies.clone(), replies.len()));
            replies.push(Some(request.reply));
            batch.keys.push(request.key);
            batch.slots.push(slot);
        }
        *batch.replies.lock() = replies;
        for request in skipped.into_iter().rev() {
            self.waiting.push_front(request);
        }
        batch.is_isolated =
            matches!(batch.slots.as_slice(), [only] if self.isolated.contains(&only.outgoing));
        self.calls += 1;
        if let Some(pipeline) = batch.pipeline(batching) {
            *self.pipelines.entry(pipeline).or_default() += 1;
        }
        batch
    }

    fn adapt(&mut self, batch: &OpenBatch, is_slow: bool) {
        let mut answers = batch.slots.iter().map(|slot| slot.answer.as_ref());
        let fault = answers.find(|answer| !answer.is_some_and(Answer::is_final));
        // A key that fails again and again says nothing about the load.
        let is_retry = batch.slots.iter().all(|slot| slot.outgoing.is_retry());
        match fault {
            None if is_slow => {}
            None => self.limits.succeeded(batch.start),
            Some(_) if is_retry && self.calls < self.limits.calls() => {}
            Some(Some(Answer::Overloaded { .. })) => self.limits.overloaded(batch.start),
            Some(_) if is_slow => self.limits.overloaded(batch.start),
            Some(_) => {}
        }
    }

    fn finish(&mut self, batch: OpenBatch, batching: Batching) {
        self.calls = self.calls.saturating_sub(1);
        self.lingering = None;
        if let Some(pipeline) = batch.pipeline(batching) {
            let left = self.pipelines.remove(&pipeline).filter(|calls| *calls > 1);
            self.pipelines
                .extend(left.map(|calls| (pipeline, calls - 1)));
        }
        if !self.fences.is_empty() {
            self.fences.retain(|_, fence| Arc::strong_count(fence) > 1);
        }
        let (mut broken, mut cleared) = (Vec::new(), 0);
        let replies = std::mem::take(&mut *batch.replies.lock());
        for ((slot, key), reply) in batch.slots.into_iter().zip(batch.keys).zip(replies) {
            let interrupted = Answer::Unanswered(Unanswered::Interrupted);
            let mut answer = slot.answer.unwrap_or(interrupted);
            answer.detail_mut().into_iter().for_each(shorten);
            if let Some(traffic) = self.keys.get_mut(key) {
                traffic.in_calls = traffic.in_calls.saturating_sub(1);
                traffic.is_broken =
                    traffic.in_calls > 0 && (traffic.is_broken || !answer.is_final());
                if slot.spoils_batch && limits(batching, &slot.outgoing).max_messages > 1 {
                    self.suspects.add(slot.outgoing.key());
                    self.limits.batch_failed();
                    cleared = 0;
                    let was_suspect = std::mem::replace(&mut traffic.is_suspect, true);
                    broken.extend((!was_suspect && traffic.is_full()).then_some(key));
                } else if traffic.is_suspect
                    && matches!(
                        answer,
                        Answer::Accepted | Answer::Skipped | Answer::NoSubscriber
                    )
                {
                    traffic.is_suspect = self.suspects.accepted(slot.outgoing.key());
                    cleared += 1;
                }
            }
            broken.extend((!answer.is_final()).then_some(key));
            self.release(key, slot.outgoing.key());
            if let Some(reply) = reply {
                self.reply(slot.outgoing.key(), reply, answer);
            }
        }
        self.limits.suspects_accepted(cleared);
        if !broken.is_empty() {
            broken.sort_unstable();
            self.give_back(Unanswered::Recalled, |key| {
                broken.binary_search(&key).is_ok()
            });
        }
    }

    /// Gives back the waiting messages of some keys.
    fn give_back(&mut self, why: Unanswered, is_wanted: impl Fn(usize) -> bool) {
        self.lingering = None;
        for request in std::mem::take(&mut self.waiting) {
            if is_wanted(request.key) {
                self.release(request.key, request.outgoing.key());
                self.reply(
                    request.outgoing.key(),
                    request.reply,
                    Answer::Unanswered(why),
                );
            } else {
                self.waiting.push_back(request);
            }
        }
    }

    /// A message has left. Its key is forgotten with its last message.
    fn release(&mut self, key: usize, name: &Topic) {
        match self.keys.get_mut(key) {
            Some(traffic) if traffic.admitted > 1 => traffic.admitted -= 1,
            _ => {
                self.keys.try_remove(key);
                self.numbers.remove(name);
            }
        }
    }

    fn reply(&mut self, key: &Topic, reply: Reply, answer: Answer) {
        let fence =
            (!answer.is_final()).then(|| self.fences.entry(key.clone()).or_default().clone());
        reply.send_guarded(answer, fence);
    }
}

// === impl KeyTraffic ===

impl KeyTraffic {
    /// A suspect may need a call for each message, and must not fill the window of its binding.
    fn is_full(&self) -> bool {
        self.is_suspect && self.admitted >= CLEARED_AFTER.into()
    }
}

// === impl OpenBatch ===

impl OpenBatch {
    fn pipeline(&self, batching: Batching) -> Option<Pipeline> {
        let first = self.slots.first()?;
        Pipeline::of(batching, &first.outgoing, first.is_suspect)
    }
}

// === impl Pipeline ===

impl Pipeline {
    /// The pipeline in which a call with this message counts, if any.
    fn of(batching: Batching, outgoing: &Outgoing, has_suspects: bool) -> Option<Self> {
        match batching {
            Batching::Pipelined { one_address, .. } if !outgoing.is_retry() => Some(Self {
                target: one_address.then(|| outgoing.message.topic.clone()),
                has_suspects,
            }),
            _ => None,
        }
    }
}

fn limits(batching: Batching, outgoing: &Outgoing) -> BatchLimits {
    let configured = outgoing.dispatch.as_ref().and_then(|it| it.batch);
    configured.unwrap_or(match batching {
        Batching::Parallel => BatchLimits {
            max_messages: 1,
            ..DEFAULT_BATCH
        },
        Batching::Ordered | Batching::Pipelined { .. } => DEFAULT_BATCH,
    })
}

/// Whether `other` may be in the call that begins with `first`.
fn may_share(batching: Batching, first: &Outgoing, other: &Outgoing) -> bool {
    let has_same_target = || first.message.topic == other.message.topic;
    !other.is_retry()
        && match batching {
            Batching::Ordered => true,
            Batching::Pipelined { one_address, .. } => !one_address || has_same_target(),
            Batching::Parallel => {
                let [ours, theirs] =
                    [first, other].map(|one| one.dispatch.as_ref().map(|it| &it.headers));
                has_same_target()
                    && first.settings == other.settings
                    && first.parameters == other.parameters
                    && ours == theirs
            }
        }
}

#[cfg(test)]
mod tests;
