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
//! [worker](crate::worker) carries it out. So a missed event cannot leave a message waiting.
//!
//! Each field of [`Lane`] is a part with private fields. The modules `offering`, `verdict`, `faults`,
//! `storing`, `reading`, `buffering`, `operator`, `steps` and `status` connect the parts. For the design see
//! `docs/adr/0023-the-queue-is-a-write-behind-buffer.md`.

mod breaker;
mod buffering;
mod config;
mod deferrals;
mod entries;
mod entry;
mod faults;
mod head;
mod lifecycle;
mod link;
mod offering;
mod operator;
mod ordered;
mod oversized;
mod prefetcher;
mod reading;
mod reporter;
mod scheduler;
mod status;
mod steps;
mod store_writer;
mod storing;
mod verdict;
mod watch;
mod window;

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    DeadLetterInfo, DeferInfo, LinkState, Outgoing, Placement, ReadLimit, Reason, Seq, StoreUsage,
    StoredMessage, Timestamp, Topic, View,
};
use bridge_trail::DropPolicy;

use self::breaker::CircuitBreaker;
pub(crate) use self::breaker::{BindingHold, FaultKind};
use self::buffering::LaneMemory;
pub(crate) use self::config::LaneConfig;
pub(crate) use self::deferrals::DeferralId;
use self::deferrals::Deferrals;
pub(crate) use self::entries::EntryHandle;
use self::entries::{EntryGroup, LaneEntries};
use self::entry::{DeliveryState, EntryOrigin, LaneEntry, StorageState};
use self::head::HeadStatus;
use self::lifecycle::LaneLifecycle;
use self::link::{LinkTracker, Reconnected};
use self::prefetcher::Prefetcher;
pub(crate) use self::reporter::LanePhase;
use self::reporter::Reporter;
use self::scheduler::{KeyClass, Scheduler};
pub(crate) use self::status::LaneStatus;
use self::store_writer::StoreWriter;
pub(crate) use self::watch::{WatchReceiver, WatchResult};
use self::window::SendWindow;
use crate::ages::{AgeTracker, ClockReading};
use crate::session::SessionShare;
use crate::settlement::SettlementToken;

/// A lane looks for work at least this often, even if no event comes (I11).
const MAX_IDLE: Duration = Duration::from_secs(30);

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
    /// Defer a stored message, or update its deferral. The answer goes to [`Lane::deferral_saved`].
    Defer(DeferralId, DeferInfo),
    /// Let the store accept puts again after a failed one.
    Resume,
    /// Remove entries from the store. `retained` says whether one was sent as a retained message.
    Settle { done: Vec<Seq>, retained: bool },
    /// The binding has settled its part of the message.
    Acknowledge(SettlementToken),
    /// The destination has retained, under this topic, the message that was received at this time.
    /// Without a token, the message was stored.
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
    time: AgeTracker,
    lifecycle: LaneLifecycle,
    link: LinkTracker,
    session: SessionShare,
    entries: LaneEntries,
    scheduler: Scheduler,
    deferrals: Deferrals,
    window: SendWindow,
    breaker: CircuitBreaker,
    head: HeadStatus,
    prefetcher: Prefetcher,
    writer: StoreWriter,
    reporter: Reporter,
    memory: LaneMemory,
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
            lifecycle: LaneLifecycle::default(),
            link: LinkTracker::new(),
            memory: LaneMemory::new(&config.memory, session.memory()),
            session,
            entries: LaneEntries::default(),
            scheduler: Scheduler::default(),
            deferrals: Deferrals::default(),
            window: SendWindow::default(),
            breaker: CircuitBreaker::default(),
            head: HeadStatus::default(),
            prefetcher: Prefetcher::new(usage),
            writer: StoreWriter::default(),
            reporter: Reporter::new(config.clone()),
            effects: VecDeque::new(),
            config,
        }
    }

    pub(crate) const fn config(&self) -> &Arc<LaneConfig> {
        &self.config
    }

    pub(crate) const fn lifecycle(&mut self) -> &mut LaneLifecycle {
        &mut self.lifecycle
    }

    /// The next step; `None` if there is nothing to do before the next event or before
    /// [`Lane::wakes_at`]. Nothing is offered unless `offers` is true.
    pub(crate) fn next(&mut self, offers: bool, usage: UsageFn<'_>) -> Option<LaneEffect> {
        if self.effects.is_empty() {
            self.memory.forget_wanted();
            self.review_excess(usage);
            self.leave_held_messages();
            self.offer_next(offers, usage);
        }
        // The usage of the store is right only after the earlier effects.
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

    /// When to call [`Lane::next`] again if no event comes, on the monotonic clock.
    pub(crate) fn wakes_at(&self) -> Duration {
        let now = self.now();
        let times = self.write_times().chain(self.offer_times());
        let times = times
            .chain([self.prefetcher.retry_at()])
            .chain(self.stop_deadline());
        times
            .filter(|at| *at > now)
            .fold(now + MAX_IDLE, Duration::min)
    }

    // === events ===

    /// Updates the time. Returns whether the wall clock has jumped.
    pub(crate) fn advance_time(&mut self, now: ClockReading) -> bool {
        self.scheduler.expire(now.monotonic);
        self.time.advance(now)
    }

    /// See [`AgeTracker::inherit`].
    pub(crate) fn inherit(&mut self, jumps: bridge_core::ClockJumps) {
        self.time.inherit(jumps);
    }

    /// Adds a message that has arrived. Returns whether the caller has to put it into the queue at
    /// once, in one record with other bindings. The answer to that put goes to [`Lane::stored`].
    pub(crate) fn arrive(
        &mut self,
        message: &Arc<StoredMessage>,
        mut token: SettlementToken,
        usage: UsageFn<'_>,
    ) -> (EntryHandle, bool) {
        self.reporter.arrived(&self.time, message.message.size());
        let number = self.entries.next_number();
        if token.source_waits() {
            self.writer.write_through(number);
        }
        if self.config.is_direct_hold() {
            // Other bindings cannot end this wait by writing their messages.
            token.release_window();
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
            // The source waits for the store now, so other bindings cannot help it by writing.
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

    /// Adds a message that has arrived, and gives it up.
    pub(crate) fn arrive_failed(
        &mut self,
        message: &Arc<StoredMessage>,
        mut token: SettlementToken,
        reason: Reason,
        why: String,
    ) {
        self.reporter.arrived(&self.time, message.message.size());
        token.release_window();
        let number = self.entries.next_number();
        let mut entry = self.new_entry(message.clone(), StorageState::Memory(number));
        (entry.origin, entry.token) = (EntryOrigin::Source, Some(token));
        let handle = self.entries.insert(entry);
        self.give_up(handle, reason, Some(why));
    }

    /// Updates the state of the link.
    pub(crate) fn set_link(&mut self, link: LinkState) {
        if link == self.link.get() {
            return;
        }
        let now = self.now();
        self.head
            .set_failed(self.has_queue() || self.entries.has(EntryGroup::Arrived));
        match self.link.changed(link, now) {
            None => return,
            Some(Reconnected::AfterOutage) => {
                self.scheduler.retry_all_by(KeyClass::Safe, Duration::ZERO);
            }
            Some(Reconnected::AfterRefusal(Some((key, reason, at)))) => {
                self.session
                    .detector(|detector| detector.connection_spent(at));
                if self
                    .scheduler
                    .refusal(&key)
                    .is_none_or(|known| !known.closes)
                {
                    self.refuse_key(&key, reason, true);
                }
            }
            Some(Reconnected::AfterRefusal(None)) => {}
        }
        self.session
            .detector(|detector| detector.reconnected(self.link.up_since()));
        self.window.resume();
        self.head.retry_now();
    }

    // === new settings, and the end ===

    /// Applies new settings that keep the topics and the destination.
    pub(crate) fn reconfigure(&mut self, config: Arc<LaneConfig>) {
        let before = std::mem::replace(&mut self.config, config);
        self.reporter.reconfigure(self.config.clone());
        if before.spec.deferral != self.config.spec.deferral {
            for class in [KeyClass::Safe, KeyClass::Closing, KeyClass::Oversized] {
                self.scheduler.retry_all_by(class, self.next_retry());
            }
        }
    }

    pub(crate) const fn session(&self) -> &SessionShare {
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
        self.memory = LaneMemory::new(&config.memory, session.memory());
        self.breaker = CircuitBreaker::default();
        (self.link, self.session) = (LinkTracker::new(), session);
        self.prefetcher = Prefetcher::new(usage);
        self.lifecycle.set_restarting(false);
        self.reconfigure(config);
        self.entries.retain(|entry| {
            entry.topic = self.config.destination_topic(&entry.message);
            entry.order_key = self.config.order_key(&entry.message);
            (entry.retain, entry.failures, entry.live_first) = Default::default();
            if let DeliveryState::Retained = entry.delivery {
                // It is sent again after the older value, and so counts as delivered twice (I24).
                self.config.metrics.add_carried_over(1);
            }
            if let DeliveryState::Parked | DeliveryState::Retained = entry.delivery {
                entry.delivery = DeliveryState::Waiting;
            }
            entry.seq().is_none()
        });
    }

    /// Whether the work on the lane has ended: every message has settled or is left with its
    /// source. Before a restart, it is enough that no answer is missing.
    pub(crate) fn has_ended(&self) -> bool {
        let awaits_answers = self.stop_deadline().is_none_or(|at| self.now() < at);
        if (awaits_answers && self.entries.has(EntryGroup::InFlight)) || !self.writer.is_idle() {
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

    /// A message has to wait. If it is stored, it is a message of the queue from now on.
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

    /// Whether messages of the queue wait, or are in flight on the replay path.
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

    /// When the oldest message in flight was offered.
    fn oldest_offer(&self) -> Option<Duration> {
        let (_, entry) = self.entries.first(EntryGroup::InFlight)?;
        entry.offer().map(|offer| offer.at)
    }

    /// When a stop does not wait for answers any more. An offer may be old although its request is
    /// new, if the message has waited in the sink for its key or for its bundle.
    fn stop_deadline(&self) -> Option<Duration> {
        let waits_in_sink = || self.config.orders_by_key() || self.config.spec.bundling().is_some();
        let oldest = self.oldest_offer().filter(|_| !waits_in_sink());
        self.lifecycle.stop_deadline(oldest)
    }

    /// Whether the destination can take messages now, apart from the window.
    fn can_send(&self) -> bool {
        self.link.get().is_up()
            && self.lifecycle.paused().is_none()
            && self.window.retry_at() <= self.now()
    }
}

#[cfg(test)]
mod tests;
