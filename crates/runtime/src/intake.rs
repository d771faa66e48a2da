//! The intake of one source session: receives messages and gives them to the bindings of every
//! route that takes them.

mod bundles;
mod catch_up;
mod named_headers;
mod resequencer;
mod route_table;
mod steps;
mod taken;
mod timers;
mod unrouted;

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{
    Backoff, Clock, Delivery, DeliveryStore, DiscardReason, DiscardedMessage, FilterTrie,
    MarkOwnedError, Message, MessageId, MessageIds, Name, ReadLimit, Source, SourceWindow,
    StepArrivalKind, StoredMessage, Subscription, Timestamp, Topic, TopicFilter, UnsettledMessages,
};
use bridge_retained::RetainedOrder;
use bridge_trail::{MessageOutcome, MessagePath, PayloadDigest, Trail, TrailRecord};
use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::futures::Notified;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::warn;

use self::bundles::OpenBundle;
use self::route_table::RouteTable;
use self::steps::{StepArrival, StepDebt};
use self::taken::{TakenMessage, TakenMessages};
use crate::RouteSpec;
use crate::delivery::binding;
use crate::delivery::binding::RunningBinding;
use crate::delivery::lane::Lane;
use crate::memory::{ENTRY_OVERHEAD, RuntimeMemory};
use crate::settlement::window::{SyncDelay, SyncGroupTracker, WindowTracker};
use crate::settlement::{self, SettlementToken, Urgency};
use crate::telemetry::ages::ClockReading;
use crate::telemetry::metrics::SourceMetrics;
use crate::telemetry::tap::Taps;
use crate::topology::Topology;

/// The memory for the unsettled messages of one session has this many parts. Their size changes with
/// the number of sessions.
pub(crate) const UNSETTLED_PARTS: u32 = 64 * 1024;
/// The smallest message counts as this many parts, so that the number of messages is limited as
/// well.
const MIN_MESSAGE_PARTS: u32 = 16;

/// How often a substitute looks whether the queues have room again.
const ROOM_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How often the intake looks again while it waits for something that gives no signal.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The most that is taken from a source at once. A message counts once for each of its bindings.
const MAX_RUN: ReadLimit = ReadLimit {
    entries: 64,
    bytes: 64 << 10,
};

/// The subscriptions of one session, so that each of `routes` gets its messages.
///
/// A filter that another one covers is omitted. Otherwise a broker may send a message once for each
/// matching subscription (MQTT 5 §3.3.4), and the bridge would receive it twice.
pub fn subscriptions_of<'a>(routes: impl IntoIterator<Item = &'a RouteSpec>) -> Vec<Subscription> {
    // A subscription becomes `None` when a later one covers it.
    let mut kept: Vec<Option<Subscription>> = Vec::new();
    let mut places = FilterTrie::<usize>::default();
    'wanted: for wanted in routes.into_iter().flat_map(|route| &route.subscriptions) {
        let covers = |wide: &Subscription, narrow: &Subscription| {
            wide.filter.share_group() == narrow.filter.share_group()
                && wide.filter.covers(&narrow.filter)
        };
        let absorb = |wide: &mut Subscription, narrow: &Subscription| {
            wide.qos = wide.qos.max(narrow.qos);
            wide.no_local &= narrow.no_local;
        };
        let mut wanted = wanted.clone();
        for place in places.overlapping(&wanted.filter) {
            let Some(slot) = kept.get_mut(place) else {
                continue;
            };
            if let Some(wider) = slot.as_mut().filter(|other| covers(other, &wanted)) {
                absorb(wider, &wanted);
                continue 'wanted;
            }
            if let Some(covered) = slot.take_if(|other| covers(&wanted, other)) {
                absorb(&mut wanted, &covered);
            }
        }
        places.insert(&wanted.filter, kept.len());
        kept.push(Some(wanted));
    }
    kept.into_iter().flatten().collect()
}

/// The routes of one session. They can be replaced while messages arrive.
#[derive(Debug)]
pub(crate) struct Router {
    routes: RwLock<RouteTable>,
    /// Wakes the intake, which marks the subscriptions of new routes as owned.
    replaced: Notify,
    replaced_for_timers: Notify,
}

impl Router {
    pub(crate) fn new(session: &Name, topology: &Topology) -> Self {
        let (routes, replaced) = (
            RwLock::new(RouteTable::new(session, topology)),
            Notify::new(),
        );
        replaced.notify_one();
        Self {
            routes,
            replaced,
            replaced_for_timers: Notify::new(),
        }
    }

    /// Replaces the routes. After this call, the bindings of the earlier routes get no more
    /// messages.
    pub(crate) fn set(&self, session: &Name, topology: &Topology) {
        let table = RouteTable::new(session, topology);
        *self.routes.write() = table;
        self.replaced.notify_one();
        self.replaced_for_timers.notify_one();
    }

    /// The current routes. They do not change while the guard exists.
    fn routes(&self) -> RwLockReadGuard<'_, RouteTable> {
        self.routes.read()
    }
}

/// The signals that stop all intakes.
#[derive(Debug, Clone, Default)]
pub(crate) struct IntakeStop {
    /// From now on, take no messages that their source keeps.
    pub(crate) begun: CancellationToken,
    /// From now on, take no messages at all.
    pub(crate) deadline_passed: CancellationToken,
}

impl IntakeStop {
    /// The signals for one intake. It also stops when all intakes stop.
    pub(crate) fn child(&self) -> Self {
        Self {
            begun: self.begun.child_token(),
            deadline_passed: self.deadline_passed.child_token(),
        }
    }
}

/// The intake of one session.
#[derive(Debug)]
pub(crate) struct Intake {
    pub(crate) session: Name,
    pub(crate) ids: MessageIds,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) source: Arc<dyn Source>,
    pub(crate) store: Arc<dyn DeliveryStore>,
    pub(crate) router: Arc<Router>,
    pub(crate) backoff: Backoff,
    pub(crate) metrics: SourceMetrics,
    pub(crate) unsettled: Arc<Semaphore>,
    pub(crate) memory: Arc<RuntimeMemory>,
    /// Records the messages that no binding gets, and has the archive.
    pub(crate) trail: Trail,
    pub(crate) taps: Taps,
    /// Whether the source is a [substitute](crate::SubstituteIntake) beside the session's own.
    pub(crate) is_substitute: bool,
    /// Signals that the intake has ended.
    pub(crate) _ended: DropGuard,
}

/// What the intake remembers from one message to the next.
#[derive(Default)]
struct IntakeState {
    order: RetainedOrder,
    window: WindowTracker,
    sync_groups: SyncGroupTracker,
    debt: StepDebt,
    /// `now` and `source_window` are read again whenever the intake may have waited.
    now: ClockReading,
    source_window: SourceWindow,
    /// The highest number of bindings that a message has had so far, and at least 1. It serves as
    /// an estimate, because memory is reserved before the message is routed.
    fan_out: usize,
}

/// The result of `work`; `None` if `stop` completes first.
async fn unless<T>(stop: impl Future<Output = ()>, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        () = stop => None,
        result = work => Some(result),
    }
}

impl Intake {
    /// Takes messages until the source is closed or `stop` is signalled. Returns the name of the
    /// session.
    ///
    /// Messages that are not taken stay with the source, and so do messages that never settle. If
    /// the source would lose them, the intake first empties it, as long as there is time.
    pub(crate) async fn run(self, stop: IntakeStop) -> Name {
        tokio::select! {
            biased;
            () = self.record_discarded() => {}
            _ = self.serve(&stop) => {}
            () = self.run_timers(), if !self.is_substitute => {}
            () = self.catch_up(), if !self.is_substitute => {}
        }
        self.store.resources().delay_puts(&self.session, None);
        unless(stop.deadline_passed.cancelled(), self.send_urgent_results()).await;
        self.session
    }

    /// Records the messages that the source could not deliver. Never returns.
    async fn record_discarded(&self) {
        loop {
            let DiscardedMessage {
                topic,
                size,
                received,
                reason,
                unreported,
            } = self.source.discarded().await;
            // The replacement character stands for a topic that is not known.
            if let Some(topic) = topic.or_else(|| Topic::parse("\u{fffd}").ok()) {
                let record = self.discard_record(self.new_id(received), topic, size, reason);
                self.trail.record_without_payload(record, unreported);
            }
        }
    }

    /// The id of a message that has just arrived at `received`.
    fn new_id(&self, received: Timestamp) -> MessageId {
        self.clock.history().stamp(self.ids.next(received))
    }

    /// The record of a message that no binding gets.
    fn discard_record(
        &self,
        id: MessageId,
        topic: Topic,
        size: u64,
        reason: DiscardReason,
    ) -> TrailRecord {
        TrailRecord {
            id,
            cause: None,
            original: None,
            is_resent: false,
            clock_period: None,
            message_path: MessagePath {
                binding: None,
                session: self.session.clone(),
                topic,
                sent_to: None,
            },
            ended: id.created_at(),
            took: Duration::ZERO,
            outcome: MessageOutcome::Discarded(reason),
            entry: None,
            size,
            digest: PayloadDigest::default(),
            key: None,
        }
    }

    /// Gives one message after the other to its bindings. Returns `None` at a stop, and when the source
    /// is closed.
    async fn serve(&self, stop: &IntakeStop) -> Option<()> {
        let is_resequencing = AtomicBool::new(false);
        let mut stopped = pin!(self.stopped(stop, &is_resequencing));
        let mut replaced = pin!(self.router.replaced.notified());
        let mut taken = TakenMessages::default();
        let mut state = IntakeState {
            fan_out: 1,
            ..IntakeState::default()
        };
        loop {
            // 1. Reserve the extra memory that the steps of the last message have used, and yield
            //    if they took long. During a stop, an open bundle is still finished if there is
            //    memory. Otherwise the source would redeliver the bundle, and its first messages
            //    would be sent twice.
            if state.debt.is_due() {
                if taken.bundle.is_some() && state.debt.fits(&self.unsettled) {
                    unless(stop.deadline_passed.cancelled(), self.pay(&mut state.debt)).await?;
                } else {
                    unless(&mut stopped, self.pay(&mut state.debt)).await?;
                }
            }

            // 2. Get the next message. One that its sender has numbered comes back from the resequencer.
            is_resequencing.store(!taken.resequencer.is_empty(), Ordering::Relaxed);
            taken.end_waits(&*self.clock, &stop.begun);
            let next = taken.next().await;
            let begins_run = next.is_none();
            let message = if let Some(message) = next {
                message
            } else {
                let deadline = taken.resequencer.deadline();
                let stall = deadline.and_then(|_| self.stall_deadline());
                let next = self.next(replaced.as_mut(), stall.into_iter().chain(deadline).min());
                match unless(&mut stopped, next).await? {
                    Some(delivery) => TakenMessage::plain(delivery),
                    None if taken.resequencer.is_empty() => return None,
                    None => {
                        taken
                            .resequencer
                            .expire(stall.map_or(Duration::ZERO, |_| Duration::MAX));
                        continue;
                    }
                }
            };
            if !message.is_in_order
                && let Some(position) = self
                    .router
                    .routes()
                    .sequence_position(message.routed_topic(), &message.delivery.message)
            {
                taken.put_in_order(message, position, self.clock.monotonic());
                continue;
            }
            let delivery = &message.delivery;

            // 3. Get its share of the memory. The semaphore is closed only after this intake has ended.
            let parts = self.parts_for(&delivery.message, state.fan_out);
            let free = (!begins_run).then(|| self.unsettled.clone().try_acquire_many_owned(parts));
            let free = free.and_then(Result::ok);
            let may_have_waited = free.is_none() || taken.bundle.is_some() || message.is_in_order;
            let share = if let Some(share) = free {
                share
            } else {
                let share = self.unsettled.clone().acquire_many_owned(parts);
                unless(&mut stopped, share).await?.ok()?
            };
            if may_have_waited {
                state.now = ClockReading::of(&*self.clock);
                state.source_window = self.source.flow_control().window();
            }

            // 4. Give it to its bindings.
            if delivery.redelivered && delivery.exchange.is_some() {
                unless(&mut stopped, self.until_first_copy_is_stored(delivery)).await?;
            }
            let routes = self.loaded_routes(stopped.as_mut()).await?;
            self.route(&routes, message, share, &mut taken.bundle, &mut state);

            // 5. Take the other messages that are ready. They go to the bindings without any wait,
            //    so the intake cannot be stopped, and no message can be left with the source, in
            //    between. This is skipped for steps and bundles, which may have to wait.
            if begins_run && !routes.has_steps && !routes.unpacks && !self.is_substitute {
                let limit = self.run_limit(state.fan_out);
                self.source.take_ready(&mut taken.run, limit);
                taken.run_length = taken.run.len();
            }
        }
    }

    /// When to end all waits for swapped messages, if the source may be unable to send more. It is acknowledged in
    /// order, so one message that waits can fill its window.
    fn stall_deadline(&self) -> Option<Duration> {
        let window = self.source.flow_control().window();
        (window.in_use >= window.messages).then(|| self.clock.monotonic() + CHECK_INTERVAL)
    }

    /// Waits until no binding is storing an earlier copy of this message. Only then is it known which bindings
    /// need it (I39).
    async fn until_first_copy_is_stored(&self, repeat: &Delivery) {
        let is_storing = |it| self.router.routes().is_storing(&repeat.message.topic, it);
        while repeat.exchange.is_some_and(is_storing) {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// The routes, as soon as the state of their steps is loaded; `None` at a stop.
    async fn loaded_routes(
        &self,
        mut stopped: Pin<&mut impl Future<Output = ()>>,
    ) -> Option<RwLockReadGuard<'_, RouteTable>> {
        loop {
            let unloaded = {
                let routes = self.router.routes();
                match routes.unloaded_state() {
                    Some(unloaded) => unloaded,
                    None => return Some(routes),
                }
            };
            // A reload may remove the route meanwhile, so the routes are read again each second.
            let loaded = tokio::time::timeout(Duration::from_secs(1), unloaded.loaded());
            let _ = unless(&mut stopped, loaded).await?;
        }
    }

    /// Gives a message to the bindings of its routes. If it is a bundle, it becomes the open `bundle`.
    fn route(
        &self,
        routes: &RouteTable,
        message: TakenMessage,
        mut share: OwnedSemaphorePermit,
        bundle: &mut Option<OpenBundle>,
        state: &mut IntakeState,
    ) {
        let mut bindings = routes.bindings_for(message.routed_topic());
        let (is_unpacked, mut delivery) = (message.bundle_topic.is_some(), message.delivery);
        if !is_unpacked && self.source.headers_carry_logins() {
            routes.remove_unnamed_headers(&mut delivery.message);
        }
        let plain;
        if is_unpacked {
            routes.keep_unpacking(&delivery.message.topic, &mut bindings);
            // Each dropped message adds a record to the trail. Those of a bundle are not slowed by
            // the network, so the intake has to wait for the trail (I30).
            state.debt.has_dropped |= bindings.is_empty();
            plain = Some(delivery);
        } else {
            let opened;
            (plain, opened) =
                self.open_bundle(routes, delivery, &mut bindings, &mut share, &mut state.debt);
            if opened.is_some() {
                *bundle = opened;
            }
        }
        if let Some(delivery) = plain {
            let receivers = self.take(routes, (delivery, is_unpacked), bindings, share, state);
            state.fan_out = state.fan_out.max(receivers);
        }
    }

    /// The limit for [`Source::take_ready`]. Payloads and entries each get half of the free memory. The
    /// last message may exceed the limit.
    fn run_limit(&self, fan_out: usize) -> ReadLimit {
        let parts = self.unsettled.available_permits() as u64 / 2;
        let free = parts * self.memory.unsettled() / u64::from(UNSETTLED_PARTS);
        let entries =
            (free / ENTRY_OVERHEAD / fan_out as u64).min(parts / u64::from(MIN_MESSAGE_PARTS));
        ReadLimit {
            entries: (MAX_RUN.entries / fan_out).min(entries.try_into().unwrap_or(usize::MAX)),
            bytes: MAX_RUN.bytes.min(free / (1 + fan_out as u64)),
        }
    }

    /// How many of the [`UNSETTLED_PARTS`] a message needs. Each binding may have a topic of its own.
    fn parts_for(&self, message: &Message, bindings: usize) -> u32 {
        let at_binding = ENTRY_OVERHEAD + message.topic.as_str().len() as u64;
        let bytes = message.size() + bindings as u64 * at_binding;
        let parts = bytes.saturating_mul(UNSETTLED_PARTS.into()) / self.memory.unsettled();
        let parts = u32::try_from(parts).unwrap_or(u32::MAX);
        parts.clamp(MIN_MESSAGE_PARTS, UNSETTLED_PARTS)
    }

    /// The next message of the source. With a `deadline`, returns `None` at that time, and otherwise when the source is
    /// closed. Marks the subscriptions as owned at the start and after each change of routes.
    async fn next<'a>(
        &'a self,
        mut replaced: Pin<&mut Notified<'a>>,
        deadline: Option<Duration>,
    ) -> Option<Delivery> {
        let mut next = pin!(async {
            let arrival = async {
                while self.is_substitute && !self.router.routes().leave_room() {
                    tokio::time::sleep(ROOM_CHECK_INTERVAL).await;
                }
                self.source.next().await
            };
            let Some(deadline) = deadline else {
                return arrival.await;
            };
            tokio::select! {
                biased;
                Some(delivery) = arrival => Some(delivery),
                () = tokio::time::sleep(deadline.saturating_sub(self.clock.monotonic())) => None,
            }
        });
        loop {
            tokio::select! {
                biased;
                () = &mut replaced => replaced.set(self.router.replaced.notified()),
                delivery = &mut next => return delivery,
            }
            let mut failures: u32 = 0;
            while let Err((filter, error)) = self.mark_subscriptions().await {
                if failures == 0 {
                    warn!(
                        event = "subscription_not_owned",
                        session = %self.session,
                        %filter,
                        %error,
                        "the source cannot turn off its own limit for deliveries, so the bridge takes no messages from it; retrying"
                    );
                }
                failures = failures.saturating_add(1);
                tokio::time::sleep(self.backoff.delay(failures, rand::random())).await;
            }
        }
    }

    /// Tells the source that only the lanes count attempts (I19).
    async fn mark_subscriptions(&self) -> Result<(), (TopicFilter, MarkOwnedError)> {
        let subscriptions = subscriptions_of(self.router.routes().routes());
        for Subscription { filter, .. } in subscriptions {
            let marked = self
                .source
                .mark_subscription_owned(&filter, filter.share_group())
                .await;
            marked.map_err(|error| (filter, error))?;
        }
        Ok(())
    }

    /// Returns when the intake should take nothing more. Messages that wait for their order go on first, because
    /// their source may not have them any more.
    async fn stopped(&self, stop: &IntakeStop, is_resequencing: &AtomicBool) {
        stop.begun.cancelled().await;
        while is_resequencing.load(Ordering::Relaxed) && !stop.deadline_passed.is_cancelled() {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        if self.source.begin_drain() == UnsettledMessages::Kept {
            return;
        }
        stop.deadline_passed.cancelled().await;
        warn!(
            event = "intake_cut_off",
            session = %self.session,
            "the broker does not keep this session, and the bridge could not receive all of its \
             messages before the time for the stop was over: the others are lost"
        );
    }

    fn is_short_of_memory(&self) -> bool {
        self.unsettled.available_permits() < UNSETTLED_PARTS as usize / 4
    }

    /// Returns how soon a new message has to be written, so that the source does not wait (I31). Also
    /// tells the store how long it may wait with the sync of this message and the next ones.
    fn urgency(
        &self,
        state: &mut IntakeState,
        stored: &StoredMessage,
        to: &[Arc<RunningBinding>],
    ) -> Urgency {
        let (is_short, id, message) = (self.is_short_of_memory(), stored.id, &stored.message);
        let waits = |lane: &Lane| lane.waits_for_sync() || lane.awaits_own_sync(stored);
        let is_urgent = || is_short || to.iter().any(|binding| waits(&binding.lock()));
        let mut source = state.source_window;
        if source.outage_sync_delay < source.max_sync_delay
            && to.iter().any(|binding| binding.lock().is_halted())
        {
            source.max_sync_delay = source.outage_sync_delay;
        }
        let time = (&self.clock, state.now.monotonic);
        let (urgency, delay) = state
            .window
            .arrive(message, (source, is_short), is_urgent, time);
        state.sync_groups.follow(delay, state.now.monotonic);
        let (store, session) = (self.store.resources(), &self.session);
        match delay {
            SyncDelay::Unchanged => {}
            SyncDelay::End => store.delay_puts(session, None),
            SyncDelay::Begin(delay) => store.delay_puts(session, Some((id, delay))),
            SyncDelay::Reschedule(delay) => store.reschedule_puts(session, delay),
        }
        urgency
    }

    /// Gives a message to its bindings, and returns their number.
    fn take(
        &self,
        routes: &RouteTable,
        (delivery, is_unpacked): (Delivery, bool),
        mut bindings: Vec<Arc<RunningBinding>>,
        mut share: OwnedSemaphorePermit,
        state: &mut IntakeState,
    ) -> usize {
        self.metrics.received.inc();
        if delivery.redelivered {
            self.metrics.redelivered.inc();
        }
        // The memory was reserved for the highest number of bindings so far. Give back the part
        // that this message does not need.
        let needed = self.parts_for(&delivery.message, bindings.len()) as usize;
        let surplus = share.num_permits().saturating_sub(needed);
        if surplus > 0 {
            drop(share.split(surplus));
        }
        let id = self.new_id(delivery.received);
        let keepers = if bindings.is_empty() {
            self.report_unrouted(routes, &delivery, id, is_unpacked)
        } else {
            &[]
        };
        let may_be_repeated = || routes.may_double(&bindings) || !self.source.marks_redeliveries();
        let kind = match delivery.replay {
            Some(_) => StepArrivalKind::Replayed,
            None if delivery.redelivered => StepArrivalKind::Repeated,
            None if may_be_repeated() => StepArrivalKind::Unmarked,
            None => StepArrivalKind::First,
        };
        let archived_as = routes.archived_as(&bindings, kind);
        let (session, received) = (self.session.clone(), delivery.received);
        let mut stored = StoredMessage::new(id, session, received, delivery.message);
        stored.exchange = delivery.exchange;
        let urgency = self.urgency(state, &stored, &bindings);
        if delivery.redelivered && delivery.exchange.is_some() {
            // Steps with a durable state need the repeat, because a crash may have lost their changes.
            let has_state = |it: &Arc<RunningBinding>| {
                routes
                    .steps_of(it)
                    .is_some_and(|steps| steps.route.state.is_some())
            };
            bindings.retain(|it| has_state(it) || !routes.has_stored(it, &stored));
        }
        let replay = delivery.replay.as_ref();
        if routes.apply_retained_rules(&mut stored, replay, &mut bindings, &mut state.order) {
            self.metrics.replays_skipped.inc();
        }
        let stored = Arc::new(stored);
        if let Some((session, kind)) = archived_as {
            self.trail.archive().keep(&stored, session, kind);
        }
        if !keepers.is_empty() {
            let tokens = settlement::tokens(delivery.acknowledge, share, keepers.len(), &urgency);
            unrouted::keep(&stored, keepers, tokens);
            return keepers.len();
        }
        if routes.has_steps && bindings.iter().any(|it| routes.steps_of(it).is_some()) {
            let sync_group = routes.states().next().and_then(|_| state.sync_groups.end());
            let arrival = StepArrival {
                sync_group: sync_group.as_ref(),
                stored: &stored,
                kind,
                is_requested: delivery.replay.is_some_and(|it| it.bindings.is_some()),
                urgency: &urgency,
            };
            self.receive_through_steps(
                routes,
                arrival,
                &bindings,
                (delivery.acknowledge, share),
                &mut state.debt,
            );
            return bindings.len();
        }
        routes.note_moved_value(&stored, &bindings);
        if bindings.len() == 1 {
            let token = SettlementToken::whole(delivery.acknowledge, share, urgency);
            binding::dispatch(&stored, &bindings, [token], state.now);
        } else {
            let tokens = settlement::tokens(delivery.acknowledge, share, bindings.len(), &urgency);
            binding::dispatch(&stored, &bindings, tokens, state.now);
        }
        bindings.len()
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::QoS;

    use super::*;
    use crate::{DeliveryMode, ReplayPolicy};

    fn route(filters: &[(&str, QoS)]) -> RouteSpec {
        let subscriptions = filters.iter().map(|(filter, qos)| Subscription {
            filter: TopicFilter::parse(filter).unwrap(),
            qos: *qos,
            no_local: false,
        });
        RouteSpec {
            name: Name::parse("r").unwrap(),
            source: Name::parse("s").unwrap(),
            subscriptions: subscriptions.collect(),
            moved_from: None,
            retired: false,
            except: Vec::new(),
            unpack: Vec::new(),
            retained_replays: ReplayPolicy::Forward,
            ordered_by: None,
            expect_every: None,
            trail_key: None,
            archive: crate::ArchivePolicy::Off,
            source_id: None,
            steps: Vec::new(),
            mode: DeliveryMode::StoreAndForward,
            bindings: Vec::new(),
        }
    }

    fn asked(routes: &[RouteSpec]) -> Vec<(String, QoS)> {
        let asked = subscriptions_of(routes).into_iter();
        asked.map(|s| (s.filter.to_string(), s.qos)).collect()
    }

    #[test]
    fn a_covered_filter_is_omitted_and_raises_the_qos_of_the_covering_one() {
        use QoS::{AtLeastOnce, AtMostOnce, ExactlyOnce};
        let one = route(&[("a/b", ExactlyOnce), ("c/+", AtMostOnce)]);
        let other = route(&[
            ("a/#", AtLeastOnce),
            ("c/+", AtLeastOnce),
            ("c/d", AtMostOnce),
        ]);
        assert_eq!(
            asked(&[one, other]),
            [("c/+".into(), AtLeastOnce), ("a/#".into(), ExactlyOnce)]
        );
    }

    #[test]
    fn a_shared_subscription_is_not_merged_with_an_ordinary_one() {
        let one = route(&[
            ("$share/g/a/#", QoS::AtLeastOnce),
            ("a/#", QoS::AtLeastOnce),
        ]);
        assert_eq!(asked(&[one]).len(), 2);
    }
}
