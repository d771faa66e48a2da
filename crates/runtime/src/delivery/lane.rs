//! A lane: the messages of one binding that have not settled, in order.
//!
//! A message has two states that are independent of each other. Its source is acknowledged at
//! `stored` or at `done`, whichever comes first. So the queue is a write-behind buffer (I31):
//!
//! ```text
//!   storage    in memory ──► being written ──► stored
//!   delivery   waiting, or parked with its key ◄──► in flight ──► done
//! ```
//!
//! [`Lane::next`] computes the next step anew each time and returns it as a value, and the
//! [worker](crate::delivery::worker) carries it out. So a missed event cannot leave a message waiting.
//!
//! The lane keeps the messages and their [order](crate::delivery::order), and carries out what its
//! [policies](crate::delivery::policy) decide. For the design see
//! `docs/dev/design-delivery.md`.

mod buffering;
mod config;
mod dead_letters;
mod exchanges;
mod lifecycle;
mod offering;
mod operator;
mod prefetcher;
mod reading;
pub(crate) mod refusal_log;
mod replacing;
mod reporter;
mod safeguards;
mod status;
mod steps;
mod store_writer;
mod storing;
mod timer;
mod unconfirmed;
mod verdict;
mod watch;

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    ClockJumps, DeadLetterInfo, DeferInfo, LinkState, Outgoing, Placement, Quantity, QueueDigest,
    ReadLimit, Reason, Seq, StoreUsage, StoredMessage, Timestamp, Topic, View,
};
use bridge_trail::DropPolicy;

pub use self::config::LaneConfig;
use self::dead_letters::Evictions;
use self::lifecycle::LaneLifecycle;
use self::prefetcher::Prefetcher;
use self::replacing::NewestEntries;
pub(crate) use self::reporter::LanePhase;
use self::reporter::Reporter;
pub(crate) use self::status::LaneStatus;
pub use self::status::{DeliveryProgress, Reachability};
use self::store_writer::StoreWriter;
use self::unconfirmed::UnconfirmedMessages;
pub(crate) use self::verdict::TOO_LARGE;
pub use self::watch::{WatchReceiver, WatchResult};
use crate::BindingSpec;
use crate::delivery::eviction::RoomRequest;
use crate::delivery::order::{
    DeferralId, Deferrals, DeliveryState, EntryGroup, EntryHandle, EntryOrigin, HeadStatus,
    KeyClass, LaneEntries, LaneEntry, Scheduler, StorageState,
};
use crate::delivery::policy::{
    Blame, BlameContext, ConnectionBlame, KeyMemory, LinkTracker, MessageMemory, PolicySettings,
    Qos0Fallback, Reconnected, RequestBlame, SendWindow, WritePolicy,
};
use crate::delivery::session::{SessionShare, SinkSession};
use crate::settlement::SettlementToken;
use crate::telemetry::ages::{AgeTracker, ClockReading};

/// Returns what the binding has in the store now.
pub(crate) type UsageFn<'a> = &'a dyn Fn() -> StoreUsage;

/// A step that the worker carries out for a lane.
#[derive(Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "a box would cost an allocation for each message"
)]
pub(crate) enum LaneEffect {
    /// Offer a message to the destination. The answer goes to [`Lane::answered`].
    Offer(EntryHandle, Outgoing),
    /// Put a message into the store. The answer goes to [`Lane::stored`].
    Put(EntryHandle, Arc<StoredMessage>, Placement),
    /// Move a stored message to the dead letters. The answer goes to [`Lane::stored`].
    DeadLetter(EntryHandle, Seq, DeadLetterInfo),
    /// Delete dead letters to make room for new ones. The answer goes to [`Lane::evicted`].
    Evict(RoomRequest),
    /// Defer a stored message, or update its deferral. The answer goes to [`Lane::deferral_saved`].
    Defer(DeferralId, DeferInfo),
    /// Let the store accept puts again after a failed one.
    Resume,
    /// Remove entries from the store. `retained` says whether one was sent as a retained message.
    Settle { done: Vec<Seq>, retained: bool },
    /// The binding has settled its part of the message.
    Acknowledge(SettlementToken),
    /// The destination has accepted a retained message. The pair is its topic and the time at which
    /// the bridge received it. The token is `None` if it was already settled when the message was
    /// stored.
    Retained((Topic, Timestamp), Option<SettlementToken>),
    /// Leave the message with the source, which delivers it again.
    Leave(SettlementToken),
    /// Read from the store. The answer goes to [`Lane::read`].
    Read(View, Option<Seq>, ReadLimit),
    /// Steps have run, which takes time. The worker may have to let other tasks run.
    StepsRan,
}

/// The messages of one binding that have not settled.
pub(crate) struct Lane {
    config: Arc<LaneConfig>,
    queue: QueueDigest,
    session: Arc<SinkSession>,
    time: AgeTracker,
    lifecycle: LaneLifecycle,
    link: LinkTracker,
    // The messages and their order.
    entries: LaneEntries,
    scheduler: Scheduler,
    deferrals: Deferrals,
    head: HeadStatus,
    /// Only with `queue.keep: newest`.
    newest: Option<NewestEntries>,
    unconfirmed: UnconfirmedMessages,
    // The policies.
    settings: PolicySettings,
    blame: Box<dyn Blame>,
    window: SendWindow,
    qos0: Qos0Fallback,
    writes: WritePolicy,
    memory: MessageMemory,
    keys: KeyMemory,
    /// See [`StoreUsage::adopted`].
    adopted: Quantity,
    // Reads, writes and reports in progress.
    prefetcher: Prefetcher,
    writer: StoreWriter,
    evictions: Evictions,
    reporter: Reporter,
    effects: VecDeque<LaneEffect>,
}

impl fmt::Debug for Lane {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Lane({})", self.config.key)
    }
}

impl Lane {
    pub(crate) fn new(
        config: Arc<LaneConfig>,
        session: SessionShare,
        time: AgeTracker,
        usage: &StoreUsage,
    ) -> Self {
        Self {
            time,
            queue: QueueDigest::of(&config.spec.queue_key),
            lifecycle: LaneLifecycle::default(),
            link: LinkTracker::new(),
            memory: MessageMemory::new(&config.memory, session.session()),
            keys: KeyMemory::new(&config.memory),
            adopted: usage.adopted,
            session: session.session().clone(),
            settings: config.policy_settings(),
            blame: blame_for(&config, session),
            qos0: Qos0Fallback::default(),
            writes: WritePolicy::default(),
            entries: LaneEntries::default(),
            scheduler: Scheduler::default(),
            deferrals: Deferrals::default(),
            window: SendWindow::default(),
            head: HeadStatus::default(),
            newest: NewestEntries::of(&config),
            unconfirmed: UnconfirmedMessages::default(),
            prefetcher: Prefetcher::new(usage),
            writer: StoreWriter::default(),
            evictions: Evictions::default(),
            reporter: Reporter::new(config.clone()),
            effects: VecDeque::new(),
            config,
        }
    }

    pub(crate) const fn config(&self) -> &Arc<LaneConfig> {
        &self.config
    }

    pub(crate) const fn time(&self) -> &AgeTracker {
        &self.time
    }

    pub(crate) const fn entries(&self) -> &LaneEntries {
        &self.entries
    }

    pub(crate) const fn lifecycle(&mut self) -> &mut LaneLifecycle {
        &mut self.lifecycle
    }

    /// The next step; `None` if there is nothing to do before the next event or before
    /// [`Lane::wakes_at`]. Nothing is offered unless `offers` is true.
    pub(crate) fn next(&mut self, offers: bool, usage: UsageFn<'_>) -> Option<LaneEffect> {
        if self.effects.is_empty() {
            self.memory.forget_wanted();
            if self.adopted.entries > 0 {
                let usage = usage();
                self.adopted = usage.adopted;
                self.keys.set_usage(&usage);
            }
            self.review_excess(usage);
            self.leave_superseded();
            self.leave_after_reload();
            self.review_newest();
            self.review_live();
            self.offer_next(offers, usage);
        }
        // Choose a write only when no effect is pending. A pending effect may change the usage of
        // the store, which decides whether there is room.
        if self.effects.is_empty() {
            self.write_next(usage);
        }
        if self.effects.is_empty() {
            self.settle_retained();
        }
        self.effects.pop_front().or_else(|| {
            self.trim();
            let read = self.next_read();
            self.release_memory();
            read
        })
    }

    // === events ===

    /// Updates the time. `jumps` is for [`AgeTracker::inherit`], if the wall clock has jumped.
    pub(crate) fn advance_time(&mut self, now: ClockReading, jumps: impl FnOnce() -> ClockJumps) {
        self.scheduler.expire(now.monotonic);
        if self.time.advance(now) {
            self.time.inherit(jumps());
        }
    }

    /// Adds a message that has arrived. Returns whether the caller has to put it into the queue at
    /// once, in one record with other bindings. The answer to that put goes to [`Lane::stored`].
    pub(crate) fn arrive(
        &mut self,
        message: &Arc<StoredMessage>,
        token: SettlementToken,
        usage: UsageFn<'_>,
    ) -> (EntryHandle, bool) {
        self.reporter.arrived(&self.time, message);
        self.reporter.steps_succeeded();
        self.qos0.arrived();
        let number = self.entries.next_number();
        if token.source_waits() || self.config.stores_first(message) {
            self.writes.write_through(number);
        }
        let mut entry = self.new_entry(message.clone(), StorageState::Memory(number));
        (entry.origin, entry.token) = (EntryOrigin::Source, Some(token));
        if self.link.get() == LinkState::Down && self.config.spec.drops_in_outage(message) {
            let handle = self.entries.insert(entry);
            self.drop_message(handle, DropPolicy::Qos0);
            return (handle, false);
        }
        entry.live_first = self.passes_the_queue(message);
        let is_due = self.is_write_due(&entry);
        if let Some(token) = entry.token.as_mut().filter(|_| is_due) {
            // This message is acknowledged only after its write. It stops counting toward the
            // source's window, because early writes at other bindings would not speed that up.
            token.release_window();
        }
        let writes = is_due
            && !self.entries.has(EntryGroup::Unwritten)
            && self.writer.is_ready(self.now())
            && self.queue_has_room(entry.size(), usage);
        if writes {
            entry.begin_write();
            self.writer.requested();
        }
        (self.entries.insert(entry), writes)
    }

    /// Adds a message that has arrived, and turns it into a dead letter at once.
    pub(crate) fn arrive_failed(
        &mut self,
        message: &Arc<StoredMessage>,
        mut token: SettlementToken,
        reason: Reason,
        why: String,
    ) {
        self.reporter.arrived(&self.time, message);
        token.release_window();
        let number = self.entries.next_number();
        let mut entry = self.new_entry(message.clone(), StorageState::Memory(number));
        (entry.origin, entry.token) = (EntryOrigin::Source, Some(token));
        let handle = self.entries.insert(entry);
        self.give_up(handle, reason, Some(why));
    }

    /// The queue has entries from another replica now, which may be older than those that were read.
    pub(crate) fn rewind(&mut self, usage: &StoreUsage) {
        self.prefetcher.rewind();
        self.newest = NewestEntries::of(&self.config);
        self.adopted = usage.adopted;
    }

    /// Updates the state of the link.
    pub(crate) fn set_link(&mut self, link: LinkState) {
        if link == self.link.get() {
            return;
        }
        let now = self.now();
        self.reporter.link_changed();
        self.qos0 = Qos0Fallback::default();
        self.head.set_failed(
            self.has_queue()
                || self.entries.has(EntryGroup::Arrived)
                || self.entries.has(EntryGroup::Prefetched),
        );
        let (was_up, reconnected) = (self.link.get().is_up(), self.link.changed(link, now));
        if reconnected == Some(Reconnected::AfterOutage) {
            self.scheduler.retry_all_by(KeyClass::Safe, Duration::ZERO);
        }
        let cause = self.with_blame(|blame, cx| blame.link_changed(was_up, reconnected, cx));
        if let Some((key, reason)) = cause.filter(|(key, _)| !self.scheduler.closes(key)) {
            self.refuse_key(&key, reason, true);
        }
        if reconnected.is_some() {
            self.window.resume();
            self.head.retry_now();
        }
    }

    // === new settings, and the end ===

    /// Applies new settings that keep the topics and the destination.
    pub(crate) fn reconfigure(&mut self, config: Arc<LaneConfig>) {
        let before = std::mem::replace(&mut self.config, config);
        self.reporter.reconfigure(self.config.clone());
        self.settings = self.config.policy_settings();
        let keys = |spec: &BindingSpec| (spec.queue.keep, spec.retain);
        if keys(&before.spec) != keys(&self.config.spec) {
            self.newest = NewestEntries::of(&self.config);
        }
        // Messages that wait in the sink for their batch still have the old, longer `linger`.
        // Recall them, so that they are offered again with the new one.
        if self.config.spec.envelope.linger() < before.spec.envelope.linger() {
            self.window.pause_and_recall(self.now());
        }
        if before.spec.deferral != self.config.spec.deferral {
            for class in [KeyClass::Safe, KeyClass::Closing, KeyClass::Oversized] {
                self.scheduler.retry_all_by(class, self.next_retry());
            }
        }
    }

    pub(crate) const fn session(&self) -> &Arc<SinkSession> {
        &self.session
    }

    /// Starts again with new settings, after [`Lane::has_ended`]. Messages in the store are read
    /// again, and messages that are only in memory stay.
    pub(crate) fn restart(
        &mut self,
        config: Arc<LaneConfig>,
        session: SessionShare,
        usage: &StoreUsage,
    ) {
        (self.scheduler, self.deferrals, self.window, self.head) = Default::default();
        (self.link, self.session) = (LinkTracker::new(), session.session().clone());
        self.memory = MessageMemory::new(&config.memory, &self.session);
        self.keys = KeyMemory::new(&config.memory);
        self.blame = blame_for(&config, session);
        (self.prefetcher, self.adopted) = (Prefetcher::new(usage), usage.adopted);
        self.lifecycle.set_restarting(false);
        self.reconfigure(config);
        self.newest = NewestEntries::of(&self.config);
        self.entries.retain(|entry| {
            entry.topic = self.config.destination_topic(&entry.message);
            entry.order_key = self.config.order_key(&entry.message);
            (entry.retain, entry.failures, entry.live_first) = Default::default();
            if let DeliveryState::Retained = entry.delivery {
                // This retained message was delivered, but has not settled. It is sent again after
                // the older message of its topic, and so is counted as delivered twice. Count it as
                // carried over too, so that the ledger balances (I24).
                self.config.metrics.add_carried_over(1);
            }
            if let DeliveryState::Parked | DeliveryState::Retained = entry.delivery {
                entry.delivery = DeliveryState::Waiting;
            }
            // Stored entries are dropped here and read again. The exception is a message whose step
            // results are not stored yet: if it were read again, the steps would run twice (I21).
            entry.seq().is_none() || matches!(entry.delivery, DeliveryState::Done)
        });
    }

    /// Whether the worker is finished with this lane: every message has settled or is left with its
    /// source. For a restart, it is enough that the destination and the store have answered all
    /// requests.
    pub(crate) fn has_ended(&self) -> bool {
        let awaits_answers = self.stop_deadline().is_none_or(|at| self.now() < at);
        if (awaits_answers && self.is_sending()) || !self.writer.is_idle() {
            return false;
        }
        let reads = self.prefetcher.is_reading();
        if self.lifecycle.is_restarting() {
            // A deferral that is not saved yet is forgotten. Its message is read from the queue again.
            return !reads;
        }
        self.entries.are_all_stored()
            && if self.lifecycle.is_removed() {
                !reads
            } else {
                self.lifecycle.is_stopping() && !(awaits_answers && self.reads_at_stop())
            }
    }

    /// Whether the lane or an operator's purge has an entry of the store in memory.
    pub(crate) fn uses_stored_entries(&self) -> bool {
        self.prefetcher.has_operator_read() || self.entries.all().any(|it| it.seq().is_some())
    }

    /// Whether queued or deferred messages are still to be sent.
    pub(crate) fn has_stored_messages(&self) -> bool {
        self.has_queue()
            || self.deferrals.quantity().entries > 0
            || !self.prefetcher.knows_deferrals()
    }

    // === what the steps share ===

    pub(crate) fn now(&self) -> Duration {
        self.time.now().monotonic
    }

    fn with_blame<T>(
        &mut self,
        call: impl FnOnce(&mut dyn Blame, &mut BlameContext<'_>) -> T,
    ) -> T {
        let mut cx = BlameContext {
            settings: &self.settings,
            time: &self.time,
            link: &self.link,
            queue_waits: self.prefetcher.excess().is_some(),
            scheduler: &mut self.scheduler,
            window: &mut self.window,
        };
        call(&mut *self.blame, &mut cx)
    }

    /// Whether the destination owes an answer or a confirmation.
    fn is_sending(&self) -> bool {
        self.entries.has(EntryGroup::InFlight) || !self.unconfirmed.is_empty()
    }

    /// When a key that is refused now is retried.
    fn next_retry(&self) -> Duration {
        self.now()
            .saturating_add(self.config.spec.deferral.retry_interval)
    }

    fn new_entry(&self, message: Arc<StoredMessage>, storage: StorageState) -> LaneEntry {
        let topic = self.config.destination_topic(&message);
        LaneEntry {
            order_key: self.config.order_key(&message),
            ..LaneEntry::new(message, topic, storage, self.now())
        }
    }

    /// Called when a new message has to wait. If it is already stored, it counts as queued from now
    /// on.
    fn join_queue(&mut self, handle: EntryHandle) {
        if let Some(entry) = self
            .entries
            .get(handle)
            .filter(|entry| entry.seq().is_some() && entry.is_new())
        {
            self.reporter.queued(entry, &self.time);
            self.entries
                .update(handle, |entry| entry.origin = EntryOrigin::Queue);
        }
    }

    /// Whether messages of the queue wait, or are in flight on the queue path.
    fn has_queue(&self) -> bool {
        let is_queued = |group| {
            let first = self.entries.first(group);
            first.is_some_and(|(_, entry)| entry.origin == EntryOrigin::Queue)
        };
        self.prefetcher.is_behind()
            || self.scheduler.oldest_stored().is_some()
            || self.scheduler.next_refill().is_some()
            || [
                EntryGroup::Prefetched,
                EntryGroup::LiveFirst,
                EntryGroup::InFlight,
            ]
            .into_iter()
            .any(is_queued)
    }

    /// The time at which a stopping lane stops waiting for answers. The age of the oldest offer is
    /// ignored if messages wait in the sink for their key or their bundle, because the sink may
    /// only just have sent an old offer.
    fn stop_deadline(&self) -> Option<Duration> {
        let waits_in_sink = || self.config.orders_by_key() || self.config.spec.bundling().is_some();
        let oldest = self.entries.oldest_offer().filter(|_| !waits_in_sink());
        self.lifecycle.stop_deadline(oldest)
    }

    /// Whether the destination can take messages now, apart from the window.
    fn can_send(&self) -> bool {
        self.link.get().is_up()
            && self.lifecycle.paused().is_none()
            && self.window.retry_at() <= self.now()
    }
}

fn blame_for(config: &LaneConfig, session: SessionShare) -> Box<dyn Blame> {
    if config.orders_by_key() {
        Box::new(RequestBlame::default())
    } else {
        Box::new(ConnectionBlame::new(session))
    }
}

#[cfg(test)]
mod tests;
