//! The shell of the [`SubscriberMachine`]: gives it the events, and carries out its effects.

mod backlog;

use std::collections::BTreeMap;
use std::future::pending;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{
    Acknowledge, Backoff, BoxFuture, Receipt, RetainedError, RetainedRequest, SourceState,
    TwoWayEvent,
};
use bridge_retained::USUAL_QUEUE_LIMIT;
use futures_util::future::OptionFuture;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{Sleep, sleep, timeout};

pub(super) use self::backlog::BacklogProbe;
use super::ack::AckSender;
use super::subscribe::known_filters::KnownFilters;
use super::subscriber::{
    Action, Effect, FetchId, IdleWait, LineFacts, PING_TIMEOUT, SubscriberEvent, SubscriberMachine,
    SubscriberTimer,
};
use crate::DesiredSubscriptions;
use crate::connection::{DisconnectReason, SubscribeError, SubscribeResponse};
use crate::link::Observable;
use crate::publish::WriterShared;
use crate::retained::one_way::OneWayTopics;

/// How often a wait for a ping looks whether retained messages still arrive.
const PING_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// A broker has this long to begin with its replays, or to go on with them.
const REPLAYS_END_AFTER: Duration = Duration::from_secs(2);

/// The subscriptions of a reader.
#[derive(Debug)]
pub(super) struct SubscriberShell {
    machine: Mutex<Machine>,
    /// Notified when the machine has an action or a timer for [`Self::run`].
    has_work: Notify,
    wanted: watch::Sender<Arc<DesiredSubscriptions>>,
    /// The latest subscriptions that the broker has completely answered.
    answered: watch::Sender<Arc<DesiredSubscriptions>>,
    state: Observable<SourceState>,
    /// The session is ephemeral, but its client id was persistent before. The reader resumes that
    /// session until the messages that wait in it have settled.
    inherits: AtomicBool,
    acks: Arc<AckSender>,
    writer: Arc<WriterShared>,
    one_way: Mutex<OneWayTopics>,
}

/// The state machine, and those of its effects that wait for the task of the connection.
#[derive(Debug)]
struct Machine {
    subscriber: SubscriberMachine,
    action: Option<Action>,
    timers: Vec<(SubscriberTimer, Duration)>,
    replies: BTreeMap<FetchId, oneshot::Sender<Result<u64, RetainedError>>>,
}

/// Tells a fetch whether one of its messages has settled.
#[derive(Debug)]
struct FetchedReceipt {
    subscriptions: Arc<SubscriberShell>,
    fetch: FetchId,
    is_left: bool,
}

// === impl SubscriberShell ===

impl SubscriberShell {
    pub(super) fn new(
        wanted: DesiredSubscriptions,
        resubscribe: Backoff,
        acks: Arc<AckSender>,
        writer: Arc<WriterShared>,
        mut one_way: OneWayTopics,
    ) -> Self {
        one_way.set_wanted(&wanted);
        writer.two_way().set_wanted(&wanted);
        let machine = Machine {
            subscriber: SubscriberMachine::new(Arc::clone(&writer.config), resubscribe, &wanted),
            action: None,
            timers: Vec::new(),
            replies: BTreeMap::new(),
        };
        Self {
            machine: Mutex::new(machine),
            has_work: Notify::new(),
            wanted: watch::Sender::new(Arc::new(wanted)),
            answered: watch::Sender::default(),
            state: Observable::new(SourceState::Down),
            inherits: AtomicBool::new(false),
            acks,
            writer,
            one_way: Mutex::new(one_way),
        }
    }

    /// Do not lock the client or the state machine while this is locked.
    pub(super) fn one_way(&self) -> MutexGuard<'_, OneWayTopics> {
        self.one_way.lock()
    }

    /// The state machine, for the calls that have no effects. Do not lock the client meanwhile.
    pub(super) fn subscriber(&self) -> MappedMutexGuard<'_, SubscriberMachine> {
        MutexGuard::map(self.machine.lock(), |machine| &mut machine.subscriber)
    }

    pub(super) fn wanted(&self) -> Arc<DesiredSubscriptions> {
        self.wanted.borrow().clone()
    }

    pub(super) fn set_wanted(&self, wanted: DesiredSubscriptions) {
        self.wanted.send_if_modified(|current| {
            let changed = **current != wanted;
            if changed {
                self.writer.two_way().set_wanted(&wanted);
                self.one_way().set_wanted(&wanted);
                *current = Arc::new(wanted);
            }
            changed
        });
    }

    /// Completes when the wanted subscriptions meet `condition`.
    pub(super) async fn until_wanted(&self, condition: impl Fn(&DesiredSubscriptions) -> bool) {
        // `self` has the sender, so this cannot fail.
        let _ = self.wanted.subscribe().wait_for(|it| condition(it)).await;
    }

    /// The state of the connection, whatever is wanted now.
    pub(super) const fn state(&self) -> &Observable<SourceState> {
        &self.state
    }

    /// Whether the reader is connected, and the broker has granted or refused every wanted subscription.
    pub(super) fn is_answered(&self) -> bool {
        self.state.get() != SourceState::Down && self.is_wanted(&self.answered.borrow())
    }

    /// Completes when the broker has granted or refused every subscription that is wanted now.
    pub(super) async fn until_answered(&self) {
        // `self` has the sender, so this cannot fail.
        let _ = self
            .answered
            .subscribe()
            .wait_for(|it| self.is_wanted(it))
            .await;
    }

    /// Completes when the broker has answered the next subscriptions that are due.
    pub(super) fn next_announcement(&self) -> impl Future<Output = ()> + use<> {
        let mut answered = self.answered.subscribe();
        async move { drop(answered.changed().await) }
    }

    pub(super) fn inherits(&self) -> bool {
        self.inherits.load(Ordering::Relaxed)
    }

    /// Returns the value before.
    pub(super) fn set_inherits(&self, inherits: bool) -> bool {
        self.inherits.swap(inherits, Ordering::Relaxed)
    }

    /// See [`RetainedSource::fetch_retained`](bridge_core::RetainedSource::fetch_retained).
    pub(super) async fn fetch(&self, request: RetainedRequest) -> Result<u64, RetainedError> {
        if (request.filters.iter()).all(|filter| filter.share_group().is_some()) {
            return Err(RetainedError::Shared);
        }
        if self.state.get() == SourceState::Down {
            return Err(RetainedError::Disconnected);
        }
        if request.purpose.is_routine() && self.one_way().has_overflowed() {
            return Ok(0);
        }
        let (reply, result) = oneshot::channel();
        let id = self.subscriber().new_id();
        self.machine.lock().replies.insert(id, reply);
        self.handle(SubscriberEvent::Request(id, request));
        result.await.unwrap_or(Err(RetainedError::Interrupted))
    }

    /// The right to acknowledge a message of this fetch. If it is dropped, the message counts as left.
    pub(super) fn receipt(self: &Arc<Self>, fetch: FetchId) -> Receipt {
        Receipt::new(FetchedReceipt {
            subscriptions: Arc::clone(self),
            fetch,
            is_left: true,
        })
    }

    /// Gives an event to the machine, and carries out the effects that take no time.
    pub(super) fn handle(&self, event: SubscriberEvent) {
        let (line, counters) = (self.line_facts(), &self.writer.counters);
        let count = |filters: usize| u64::try_from(filters).unwrap_or(u64::MAX);
        let mut machine = self.machine.lock();
        machine.subscriber.on_event(event, line);
        while let Some(effect) = machine.subscriber.next_effect() {
            match effect {
                Effect::Action(action) => machine.action = Some(action),
                Effect::Timer(timer, after) => machine.timers.push((timer, after)),
                Effect::State(state) => self.state.set(state),
                Effect::Announce(Some(answered)) => drop(self.answered.send_replace(answered)),
                Effect::Announce(None) => self.answered.send_modify(|_| {}),
                Effect::Reply(id, result) => {
                    // The caller may have stopped waiting.
                    let _ = machine.replies.remove(&id).map(|it| it.send(result));
                }
                Effect::Reconnect => self.acks.left.notify_one(),
                Effect::ExpectReplays(filter, rule) => {
                    self.writer.two_way().expect_replays(&filter, rule);
                }
                Effect::EndReplays => self.writer.two_way().end_replays(),
                Effect::EndCauses => self.writer.two_way().end_causes(),
                Effect::Overflowed => self.one_way().set_overflowed(true),
                Effect::Resynced => {
                    self.one_way().set_overflowed(false);
                    (self.writer.two_way().observers).notify(TwoWayEvent::Resynced);
                }
                Effect::CountStatus(refused, downgraded) => {
                    counters.refused_subscriptions.set(count(refused));
                    counters.downgraded_subscriptions.set(count(downgraded));
                }
                Effect::CountLostSession => counters.sessions_lost.add(1),
                Effect::CountEnded(ended) => counters.leftover_subscriptions.add(ended),
            }
        }
        if machine.action.is_some() || !machine.timers.is_empty() {
            self.has_work.notify_one();
        }
    }

    /// Gives the machine its `first` event, and carries out its actions until it stops. Returns why the
    /// connection has to end, if it has to.
    pub(super) async fn run(
        &self,
        first: SubscriberEvent,
        record: &KnownFilters,
        backlog: BacklogProbe<'_>,
    ) -> Option<DisconnectReason> {
        let mut running: BoxFuture<'_, SubscriberEvent> = Box::pin(pending());
        let (mut announce, mut retry) = (None, None);
        let (mut event, mut loaded) = (Some(first), self.wanted());
        self.take_work();
        loop {
            if let Some(event) = event {
                self.handle(event);
            }
            let (action, timers) = self.take_work();
            for (timer, after) in timers {
                *match timer {
                    SubscriberTimer::Announce => &mut announce,
                    SubscriberTimer::Retry => &mut retry,
                } = Some(Box::pin(sleep(after)));
            }
            match action {
                Some(Action::Stop(reason)) => return reason,
                Some(action) => {
                    if matches!(action, Action::Load { .. }) {
                        loaded = self.wanted();
                    }
                    running = Box::pin(self.perform(action, loaded.clone(), record, backlog));
                }
                None => {}
            }
            event = tokio::select! {
                biased;
                () = self.has_work.notified() => None,
                result = &mut running => {
                    running = Box::pin(pending());
                    Some(result)
                }
                Some(()) = expired(&mut announce) => Some(SubscriberEvent::Timer(SubscriberTimer::Announce)),
                Some(()) = expired(&mut retry) => Some(SubscriberEvent::Timer(SubscriberTimer::Retry)),
            };
        }
    }

    fn take_work(&self) -> (Option<Action>, Vec<(SubscriberTimer, Duration)>) {
        let mut machine = self.machine.lock();
        (machine.action.take(), std::mem::take(&mut machine.timers))
    }

    /// Carries out an action, and returns its result. `wanted` is from the latest [`Action::Load`].
    async fn perform(
        &self,
        action: Action,
        wanted: Arc<DesiredSubscriptions>,
        record: &KnownFilters,
        backlog: BacklogProbe<'_>,
    ) -> SubscriberEvent {
        let line = &self.acks.line;
        match action {
            Action::Load { broker } => SubscriberEvent::Loaded {
                wanted,
                recorded: record.at(&broker),
                is_complete: record.is_current(),
            },
            Action::Save {
                broker,
                filters,
                to_subscribe: mut unrecorded,
                may_wait,
            } => {
                record.save(&broker, filters).await;
                if may_wait {
                    record.until_replays_are_recorded(&broker).await;
                }
                unrecorded.retain(|filter| !record.permits(&broker, filter.as_str()));
                unrecorded.extend(record.unrecorded_ends(&broker));
                SubscriberEvent::Saved { unrecorded }
            }
            Action::Subscribe {
                subscriptions,
                retained,
                identifier,
            } => {
                line.limiter.request_turn().await;
                let exchange = async {
                    self.handle(SubscriberEvent::Sending);
                    (self.answer(line.subscribe(&subscriptions, retained, identifier))).await
                };
                self.writer.while_paused(exchange).await
            }
            Action::Unsubscribe(filters) => {
                line.limiter.request_turn().await;
                self.answer(line.unsubscribe(&filters)).await
            }
            Action::Ping => self.ping().await,
            Action::Sleep(time) => {
                sleep(time).await;
                SubscriberEvent::Done
            }
            Action::Idle(wait) => self.idle(wait, &wanted, record, backlog).await,
            Action::Stop(_) => pending().await,
        }
    }

    async fn answer(
        &self,
        request: Option<oneshot::Receiver<SubscribeResponse>>,
    ) -> SubscriberEvent {
        let Some(request) = request else {
            return SubscriberEvent::Failed(SubscribeError::Ended);
        };
        let within = self.writer.config.answer_timeout;
        match self.acks.line.granted(request, within).await {
            Ok(SubscribeResponse { answer, .. }) => SubscriberEvent::Answered {
                codes: answer.codes,
                reason_string: answer.reason_string,
            },
            Err(why) => SubscriberEvent::Failed(why),
        }
    }

    /// Waits until the broker has answered all pings, for as long as retained messages arrive.
    async fn ping(&self) -> SubscriberEvent {
        let line = &self.acks.line;
        let (count, mut silence) = (line.ping(), Duration::ZERO);
        let progress = || (self.subscriber().fetched_values(), line.fragments());
        loop {
            let (before, answered) = (progress(), line.until(|it| it.pings().start >= count));
            if timeout(PING_CHECK_INTERVAL, answered).await.is_ok() {
                return SubscriberEvent::Done;
            }
            silence += PING_CHECK_INTERVAL;
            if progress() != before || !line.listening.load(Ordering::Relaxed) {
                silence = Duration::ZERO;
            }
            let is_large = before.0 >= USUAL_QUEUE_LIMIT;
            if silence >= self.writer.config.answer_timeout || (is_large && silence >= PING_TIMEOUT)
            {
                return SubscriberEvent::Failed(SubscribeError::Dropped);
            }
        }
    }

    async fn idle(
        &self,
        wait: IdleWait,
        loaded: &DesiredSubscriptions,
        record: &KnownFilters,
        backlog: BacklogProbe<'_>,
    ) -> SubscriberEvent {
        let passed = async {
            sleep(REPLAYS_END_AFTER).await;
            while !backlog.caught_up().await {
                sleep(REPLAYS_END_AFTER).await;
            }
            // The broker sends an unacknowledged replay again, also to the next process.
            backlog.acknowledged().await;
        };
        tokio::select! {
            biased;
            () = self.until_wanted(|wanted| !std::ptr::eq(wanted, loaded)) => SubscriberEvent::Changed,
            () = record.retry() => SubscriberEvent::Changed,
            () = backlog.settled(), if wait.settled => SubscriberEvent::BacklogSettled,
            () = passed, if wait.passed => SubscriberEvent::BacklogPassed,
        }
    }

    fn is_wanted(&self, wanted: &Arc<DesiredSubscriptions>) -> bool {
        Arc::ptr_eq(wanted, &self.wanted.borrow())
    }

    fn line_facts(&self) -> LineFacts {
        let (line, config) = (&self.acks.line, &self.writer.config);
        let counters = &self.writer.counters;
        LineFacts {
            now: line.now(),
            random: rand::random(),
            received: line.received_count(),
            unacknowledged: line.unacknowledged(),
            is_acknowledged: line.is_fully_acknowledged(),
            dropped_qos0: counters.dropped_qos0.get() + counters.dropped_replays.get(),
            keeps_subscriptions: config.kind.expiry_seconds().is_some() || self.inherits(),
            wanted: self.wanted(),
        }
    }
}

/// Completes when the timer has expired, and removes it. Returns `None` at once if there is no timer.
async fn expired(timer: &mut Option<Pin<Box<Sleep>>>) -> Option<()> {
    OptionFuture::from(timer.as_mut()).await?;
    timer.take().map(drop)
}

// === impl FetchedReceipt ===

impl Acknowledge for FetchedReceipt {
    fn settled(mut self: Box<Self>) {
        self.is_left = false;
    }

    fn leave(self: Box<Self>) {}
}

impl Drop for FetchedReceipt {
    fn drop(&mut self) {
        let (fetch, is_left) = (self.fetch, self.is_left);
        self.subscriptions
            .handle(SubscriberEvent::Settled { fetch, is_left });
    }
}
