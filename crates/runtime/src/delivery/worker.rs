//! The worker of a binding. It carries out the steps that its [lane](crate::delivery::lane) returns, and
//! reports the results to the lane. All decisions are made in the lane.
//!
//! At each wake-up it locks the lane once, reports all results that are there, and carries out all
//! steps that follow. Messages go to the sink in runs, and so do their acknowledgements to the source.

mod bundler;

use std::cell::LazyCell;
use std::collections::VecDeque;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, Answers, BoxFuture, DeliveryStore, LinkState, Move, MoveResult,
    Outgoing, Publication, Quantity, ReadLimit, RetainedKey, Seq, Sink, StoreError, StoreFuture,
    StoredEntry, StoredMessage, Timestamp, Topic, Unanswered, View,
};
use bridge_trail::Trail;
use futures_util::future::{FutureExt, OptionFuture, Shared};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::{consume_budget, unconstrained};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use self::bundler::Bundler;
use crate::delivery::binding::RunningBinding;
use crate::delivery::eviction::{self, RoomRequest};
use crate::delivery::lane::{Lane, LaneConfig, LaneEffect};
use crate::delivery::order::{DeferralId, EntryHandle};
use crate::delivery::policy::MessageMemory;
use crate::memory::Overdraft;
use crate::settlement::{SettledRun, SettlementToken};
use crate::steps::TIME_SLICE;

/// The most messages that go to the sink at once.
const MAX_RUN: usize = 64;

struct BindingWorker<'a> {
    binding: &'a RunningBinding,
    /// With `batch` on an MQTT binding, this is the bundler.
    sink: &'a dyn Sink,
    bundler: Option<&'a Bundler<'a>>,
    /// The state of the link that the lane knows.
    link: LinkState,
    /// The offers that the sink does not have yet, and the room that is left for further ones.
    run: Vec<Publication>,
    room: Quantity,
    /// A run that waits for free places in the window of the destination.
    admission: Option<BoxFuture<'a, ()>>,
    answers: Answers,
    store: &'a mut StoreRequests,
    /// The pending request for an overdraft. It is kept between wake-ups, so that the lane keeps
    /// its place among the waiting lanes.
    overdraft: Option<BoxFuture<'static, Option<Overdraft>>>,
    /// Results that the lane does not know yet.
    completed: Vec<Completion>,
}

/// The requests that the store has not answered. They outlive a change of the destination.
#[derive(Default)]
struct StoreRequests {
    /// In the order of the queue, in which the store also answers them.
    puts: VecDeque<(EntryHandle, StoreFuture<Seq>)>,
    others: FuturesUnordered<BoxFuture<'static, Completion>>,
    /// Set after a retained message has left the store. Completes when that is durable.
    flush: Option<Shared<StoreFuture<()>>>,
}

/// The result of an [`LaneEffect`].
enum Completion {
    Store(EntryHandle, Result<Option<Seq>, StoreError>),
    Defer(DeferralId, Result<(), StoreError>),
    /// For how many new dead letters room was made, and whether an old one was deleted.
    Evict(Result<usize, StoreError>, bool),
    /// The result of a read, and the permit that limits concurrent reads.
    Read(
        Result<Vec<StoredEntry>, StoreError>,
        Option<OwnedSemaphorePermit>,
    ),
    Memory(Overdraft),
    /// A delivered retained message can be acknowledged, because no older message can replace it
    /// any more. The token is `None` if the store has failed; the source then sends the message
    /// again.
    Retained(Option<SettlementToken>),
}

/// What the lane has just learnt from the sink.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reported {
    Nothing,
    Answers,
    /// The sink could not send a message. Nothing more is offered until the next wake-up.
    Unavailable,
}

/// Marks a binding as ended when its worker ends, even if the worker is aborted.
struct WorkerExitGuard<'a>(&'a RunningBinding);

impl Drop for WorkerExitGuard<'_> {
    fn drop(&mut self) {
        self.0.end();
    }
}

/// Serves one binding until it is stopped or removed, and all its messages have settled.
pub(crate) async fn run(binding: Arc<RunningBinding>, stopping: CancellationToken) {
    let _over = WorkerExitGuard(&binding);
    let mut store = StoreRequests::default();
    while let Some(sink) = binding.sink() {
        let bundler = Bundler::new(&binding, &*sink);
        let worker = BindingWorker {
            binding: &binding,
            sink: bundler.as_ref().map_or(&*sink, |bundler| bundler),
            bundler: bundler.as_ref(),
            link: LinkState::Down,
            admission: None,
            run: Vec::new(),
            room: Quantity::default(),
            answers: Answers::for_new_sender(),
            store: &mut store,
            overdraft: None,
            completed: Vec::new(),
        };
        worker.serve(&stopping).await;
        if !binding.start_next_settings(stopping.is_cancelled()) {
            break;
        }
    }
    // Delivered retained messages may still wait for the store. Acknowledge them before the worker
    // ends.
    while let Some(completion) = store.others.next().await {
        if let Completion::Retained(Some(token)) = completion {
            token.settled();
        }
    }
}

impl<'a> BindingWorker<'a> {
    async fn serve(mut self, stopping: &CancellationToken) {
        let (binding, sink, bundler) = (self.binding, self.sink, self.bundler);
        let mut send_bundles = pin!(async {
            match bundler {
                Some(bundler) => bundler.run().await,
                None => pending().await,
            }
        });
        let mut change = sink.changed(self.link);
        let (mut timer, mut stop) = (pin!(sleep(Duration::ZERO)), pin!(stopping.cancelled()));
        loop {
            // Checked once per round. If a stop comes after this line, it ends the wait below.
            let stops = stopping.is_cancelled();
            let before = self.link;
            let Some(idle) = self.work(stops) else { return };
            if self.link != before {
                change = sink.changed(self.link);
            }
            // A running timer is only moved to an earlier time. Waking up too early is cheaper than
            // resetting the timer for each message.
            let deadline = Instant::now() + idle;
            if timer.is_elapsed() || deadline < timer.deadline() {
                timer.as_mut().reset(deadline);
            }
            tokio::select! {
                biased;
                // This comes first, so that the lane has the answers before it offers more.
                never = &mut send_bundles => match never {},
                () = poll_fn(|cx| self.poll_results(cx)) => {}
                _ = &mut change => change = sink.changed(self.link),
                () = binding.wake.notified() => {}
                () = &mut stop, if !stops => {}
                () = &mut timer => {}
            }
            consume_budget().await;
        }
    }

    /// Collects all results that are there. Ready if the lane may have a new step.
    fn poll_results(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        while let Some((handle, put)) = self.store.puts.front_mut()
            && let Poll::Ready(result) = unconstrained(put).poll_unpin(cx)
        {
            self.completed
                .push(Completion::Store(*handle, result.map(Some)));
            self.store.puts.pop_front();
        }
        while let Poll::Ready(Some(completion)) = self.store.others.poll_next_unpin(cx) {
            self.completed.push(completion);
        }
        if let Some(waiting) = &mut self.overdraft
            && let Poll::Ready(overdraft) = waiting.poll_unpin(cx)
        {
            self.completed.extend(overdraft.map(Completion::Memory));
            self.overdraft = None;
        }
        let admitted = self.admission.take_if(|run| run.poll_unpin(cx).is_ready());
        if admitted.is_none() && self.completed.is_empty() {
            self.answers.poll_ready(cx)
        } else {
            Poll::Ready(())
        }
    }

    /// Reports the results to the lane, and carries out all its steps. Returns how long to sleep if no
    /// event comes; `None` if the work on this lane has ended.
    fn work(&mut self, stops: bool) -> Option<Duration> {
        let binding = self.binding;
        let usage = &|| binding.usage();
        let mut lane = binding.lane();
        if stops {
            lane.lifecycle().stop(binding.clock.monotonic());
        }
        self.report_answers(&mut lane);
        for completion in self.completed.drain(..) {
            match completion {
                Completion::Store(handle, result) => lane.stored(handle, &result, usage),
                Completion::Defer(id, result) => lane.deferral_saved(&id, &result),
                Completion::Evict(admitted, has_deleted) => lane.evicted(&admitted, has_deleted),
                Completion::Read(page, _permit) => lane.read(page),
                Completion::Memory(overdraft) => lane.memory().add_overdraft(overdraft),
                Completion::Retained(token) => {
                    lane.flush_ended();
                    token.into_iter().for_each(SettlementToken::settled);
                }
            }
        }
        // Another replica may own the stored messages now.
        let owns_store =
            LazyCell::new(|| binding.store.queue_ownership().may_send(&binding.queue_key));
        let (mut is_available, mut settled) = (true, SettledRun::default());
        let (steps_end, mut yields) = (lane.now() + TIME_SLICE, false);
        let waits_for_trail = lane.config().trail.is_behind();
        loop {
            if is_available && self.run.is_empty() {
                // The lane has to know the current connection before it returns an offer, because
                // messages from an earlier connection go first.
                self.link = self.sink.link();
                lane.set_link(self.link);
            }
            let offers = is_available
                && !yields
                && !waits_for_trail
                && self.admission.is_none()
                && (!lane.has_stored_messages() || *owns_store);
            match lane.next(offers, usage) {
                None => match self.send(&mut lane) {
                    Reported::Nothing => break,
                    reported => is_available = reported != Reported::Unavailable,
                },
                Some(LaneEffect::Offer(handle, outgoing)) => {
                    is_available = self.offer(&mut lane, handle, outgoing) != Reported::Unavailable;
                }
                Some(LaneEffect::Put(handle, message, to)) => binding.put(handle, message, to),
                Some(LaneEffect::DeadLetter(handle, seq, info)) => {
                    let moved = binding.store.apply(Move::DeadLetter {
                        binding: binding.queue_key.clone(),
                        seq,
                        info,
                    });
                    self.track(moved, move |moved| {
                        Completion::Store(
                            handle,
                            moved.map(|moved| (moved != MoveResult::NotFound).then_some(seq)),
                        )
                    });
                }
                Some(LaneEffect::Defer(id @ (_, seq), info)) => {
                    let moved = binding.store.apply(Move::Defer {
                        binding: binding.queue_key.clone(),
                        seq,
                        info,
                    });
                    self.track(moved, |moved| Completion::Defer(id, moved.map(drop)));
                }
                Some(LaneEffect::Evict(request)) => self.evict(lane.config(), request),
                Some(LaneEffect::Read(view, after, limit)) => self.read(view, after, limit),
                Some(LaneEffect::Resume) => binding.store.resume(&binding.queue_key),
                Some(LaneEffect::Settle { done, retained }) => {
                    binding.store.settle(&binding.queue_key, &done);
                    if retained {
                        // The flush begins only when a message waits for it.
                        let store = binding.store.clone();
                        self.store.flush =
                            Some(async move { store.flush().await }.boxed().shared());
                    }
                }
                Some(LaneEffect::Acknowledge(token)) => settled.push(token),
                Some(LaneEffect::Retained((topic, received), token)) => {
                    self.retained(&mut lane, &topic, received, token);
                }
                Some(LaneEffect::Leave(token)) => {
                    // Leaving a message may make the source reconnect, so pass on the pending
                    // acknowledgements first.
                    drop(std::mem::take(&mut settled));
                    token.leave();
                }
                Some(LaneEffect::StepsRan) => {
                    yields = binding.clock.monotonic() >= steps_end;
                }
            }
        }
        drop(settled);
        lane.review_window(self.admission.is_some(), || self.is_window_full());
        if lane.take_recall() {
            self.sink.recall(&lane.config().key);
        }
        if let Some(bundler) = self.bundler {
            bundler.expect_more(self.admission.is_some() || lane.could_offer_more());
        }
        self.store.puts.extend(binding.take_puts());
        self.adjust_memory(lane.memory());
        lane.log_phase();
        let longest = if yields {
            TIME_SLICE
        } else if waits_for_trail {
            Trail::BEHIND_CHECK
        } else {
            Duration::MAX
        };
        if lane.has_ended() {
            lane.abandon_unconfirmed();
            return None;
        }
        let idle = lane.wakes_at().saturating_sub(binding.clock.monotonic());
        Some(idle.min(longest))
    }

    /// Whether the sink waits for a place in its window, and not for the line or a declared rate.
    fn is_window_full(&self) -> bool {
        let room = self.sink.room();
        room.entries == 0 && room.bytes > 0 && self.sink.throttled_by().is_none()
    }

    /// Requests an overdraft if the lane needs one, and frees the unused capacity of the lists
    /// after a burst.
    fn adjust_memory(&mut self, memory: &MessageMemory) {
        if memory.needs_overdraft() != self.overdraft.is_some() {
            self.overdraft = memory
                .needs_overdraft()
                .then(|| memory.wait_for_overdraft());
        }
        self.completed.shrink_to(memory.idle_capacity());
        self.answers.shrink_to(memory.idle_capacity());
        if self.store.puts.is_empty() {
            self.store.puts.shrink_to(memory.idle_capacity());
        }
    }

    fn read(&self, view: View, after: Option<Seq>, limit: ReadLimit) {
        let (store, key) = (self.binding.store.clone(), self.binding.queue_key.clone());
        self.store.others.push(Box::pin(async move {
            let permit = store.memory.reads.clone().acquire_owned().await.ok();
            Completion::Read(store.read(&key, view, after, limit).await, permit)
        }));
    }

    fn evict(&self, config: &Arc<LaneConfig>, request: RoomRequest) {
        let (store, key) = (self.binding.store.clone(), self.binding.queue_key.clone());
        let (config, clock) = (config.clone(), self.binding.clock.clone());
        self.store.others.push(Box::pin(async move {
            let mut has_deleted = false;
            let report = |entry: &StoredEntry| {
                has_deleted = true;
                config.record_evicted(entry, clock.wall());
            };
            let admitted = eviction::evict(&*store, &key, request, report).await;
            Completion::Evict(admitted, has_deleted)
        }));
    }

    fn track<T: 'static>(
        &self,
        request: StoreFuture<T>,
        completion: impl FnOnce(Result<T, StoreError>) -> Completion + Send + 'static,
    ) {
        self.store.others.push(Box::pin(request.map(completion)));
    }

    /// Adds a message to the run, and sends the run if it is complete.
    fn offer(&mut self, lane: &mut Lane, handle: EntryHandle, mut outgoing: Outgoing) -> Reported {
        let (store, key) = (&self.binding.store, &self.binding.queue_key);
        let mut lookup = None;
        if outgoing.message.retain {
            let newer = |topic: &Topic, message: &StoredMessage| {
                store.retained_store().has_newer(key, topic, message) || {
                    lookup = store.retained_store().look_up_newer(key, topic, message);
                    false
                }
            };
            // Other destinations keep no message for a topic, so two bindings write to different places there.
            let retains =
                matches!(self.link, LinkState::Up { limits, .. } if limits.retain_available);
            let place = (key, &outgoing.message.topic);
            let at_session = |message: &StoredMessage, is_live| {
                retains && store.offer_value(place, message, is_live, &*self.binding.clock)
            };
            outgoing.message.retain = !lane.is_overtaken(handle, newer, at_session);
        }
        if let Some(has_newer) = lookup.filter(|_| outgoing.message.retain) {
            let (sink, link, store, key) = (self.sink, self.link, store.clone(), key.clone());
            let reported = self.send(lane);
            if reported != Reported::Nothing {
                // The sink has just answered other messages. An older message of this key may have
                // to be retried now, so take this offer back and let the lane choose again.
                lane.answered(handle, Ok(Answer::Unanswered(Unanswered::Recalled)));
                return reported;
            }
            let (earlier, reply) = (self.admission.take(), self.answers.reply(handle.tag()));
            let admission = async move {
                OptionFuture::from(earlier).await;
                let has_newer = has_newer.await.ok();
                // Do not send if the connection has changed during the lookup: older unanswered
                // messages have to be sent again first.
                match has_newer
                    .filter(|_| sink.link() == link && store.queue_ownership().may_send(&key))
                {
                    Some(has_newer) => outgoing.message.retain = !has_newer,
                    None => return reply.send(Err(AdmissionError::Unavailable)),
                }
                sink.send(vec![Publication { outgoing, reply }]).await;
            };
            return self.admit(lane, Box::pin(admission));
        }
        let reply = self.answers.reply(handle.tag());
        if self.run.is_empty() {
            self.room = self.sink.room();
        }
        self.room = (self.room).saturating_sub(Quantity::one(outgoing.message.size()));
        self.run.push(Publication { outgoing, reply });
        if self.room.entries > 0 && self.room.bytes > 0 && self.run.len() < MAX_RUN {
            return Reported::Nothing;
        }
        self.send(lane)
    }

    /// Gives the run to the sink.
    fn send(&mut self, lane: &mut Lane) -> Reported {
        if self.run.is_empty() {
            return Reported::Nothing;
        }
        let admission = self.sink.send(std::mem::take(&mut self.run));
        self.admit(lane, admission)
    }

    /// Starts to hand messages to the sink. The messages that the sink rejects are reported to the
    /// lane at once, because later messages could otherwise overtake them.
    fn admit(&mut self, lane: &mut Lane, mut admission: BoxFuture<'a, ()>) -> Reported {
        if (&mut admission).now_or_never().is_none() {
            self.admission = Some(admission);
        }
        self.report_answers(lane)
    }

    /// Gives the lane the answers that are there.
    fn report_answers(&mut self, lane: &mut Lane) -> Reported {
        let mut reported = Reported::Nothing;
        for (tag, result) in self.answers.take() {
            if result == Err(AdmissionError::Unavailable) {
                reported = Reported::Unavailable;
            } else if reported == Reported::Nothing {
                reported = Reported::Answers;
            }
            lane.answered(EntryHandle::of_tag(tag), result);
        }
        for (number, was_read) in self.answers.take_confirmations() {
            lane.confirmed(number, was_read);
        }
        reported
    }

    /// The destination has retained a message. Its source is acknowledged when neither another
    /// replica nor a restart can replace it with an older message from the store (I08).
    fn retained(
        &mut self,
        lane: &mut Lane,
        topic: &Topic,
        received: Timestamp,
        token: Option<SettlementToken>,
    ) {
        let (store, key) = (&self.binding.store, &self.binding.queue_key);
        let now = self.binding.clock.wall();
        if self.sink.save_interval().is_some() {
            // A crash of the destination may lose this message, so the record is always needed.
            (store.retained).note(RetainedKey::of_queue(key, topic), received, now);
        }
        let shared = store.retained_store().retained(key, topic, received, now);
        self.store.flush.take_if(|flush| flush.peek().is_some());
        match (token, shared, &self.store.flush) {
            (None, ..) => return,
            (Some(token), Some(shared), _) => self.track(shared, |done| {
                Completion::Retained(done.ok().map(|()| token))
            }),
            // Acknowledge even if the flush fails, so that a failing disk does not stop the
            // live path.
            (Some(token), None, Some(flush)) => {
                self.track(flush.clone().boxed(), |_| Completion::Retained(Some(token)));
            }
            (Some(token), None, None) => return token.settled(),
        }
        lane.flush_began();
    }
}
