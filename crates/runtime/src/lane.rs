//! A lane: the messages of one binding that have not settled, in order.
//!
//! One [`Entry`] owns a message from its arrival until it settles. The next step is always computed
//! anew from the entries, the link and the time: [`Lane::next`] returns it as a value, and the
//! [worker](crate::worker) carries it out. So a missed event cannot leave a message waiting.
//!
//! ```text
//!   arrived ──► ready ──► offered ──► accepted ──► settled
//!                 ▲ │        │ refused for good, or live
//!                 │ │        ├──────────► leaving ──► dead letter
//!    in the queue │ └─► leaving           │ refused by a policy
//!                 └───────┘               └──────► leaving ──► deferred ──► offered
//! ```

mod catching_up;
mod doubt;
mod entry;
mod lines;
mod notes;
mod offering;
mod operator;
mod reading;
mod settings;
mod standing;
mod storing;
mod trail;
mod verdict;
mod watch;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Backoff, BindingKey, DeferInfo, Link, MessageId, Outgoing, Placement, Quantity, ReadLimit,
    Reason, Seq, StoredMessage, Timestamp, Topic, Usage, View,
};
use bridge_trail::Trail;

pub(crate) use self::entry::Place;
use self::entry::{Entry, Index, State};
use self::lines::Lines;
use self::notes::Notes;
use self::reading::Reading;
pub(crate) use self::standing::{Phase, Standing};
use self::storing::StoreHealth;
use self::watch::Watchers;
pub(crate) use self::watch::{Fate, Watched};
use crate::ages::{Ages, Now};
use crate::announce::Announced;
use crate::held::HeadHeld;
use crate::metrics::BindingMetrics;
use crate::session::{Share, Turn};
use crate::settlement::Token;
use crate::tap::Taps;
use crate::{Annotate, BindingSpec, DeliveryMode, OnRemoved};

/// A lane looks for work at least this often, even if no event comes (I11).
const WAKE_UP: Duration = Duration::from_secs(30);
/// How long a message is sent alone before others may follow. A broker that refuses messages by
/// closing the connection does this at once.
const ALONE: Duration = Duration::from_secs(2);
/// If the connection ends within this time after a refusal, the lane takes the refusal as the
/// reason.
const AFTER_A_REFUSAL: Duration = Duration::from_secs(2);

/// The settings, metrics and back-off of a lane.
#[derive(Debug, Clone)]
pub(crate) struct Terms {
    pub(crate) key: BindingKey,
    pub(crate) spec: BindingSpec,
    pub(crate) mode: DeliveryMode,
    pub(crate) metrics: BindingMetrics,
    /// The delays between retries.
    pub(crate) backoff: Backoff,
    /// Whether other bindings read from the same source.
    pub(crate) shares_source: bool,
    /// Whether the source redelivers messages that are not acknowledged.
    pub(crate) redelivers: bool,
    /// The random numbers for the delays.
    pub(crate) random: fn() -> u32,
    /// Records what became of each message.
    pub(crate) trail: Trail,
    /// The open taps, which show messages as they pass.
    pub(crate) taps: Taps,
    /// Changes the user properties of each message that is sent.
    pub(crate) annotate: Option<Annotate>,
}

impl Terms {
    fn topic_of(&self, message: &StoredMessage) -> Topic {
        crate::mapping::topic(message, &self.key.route, &self.spec)
            .unwrap_or_else(|| message.message.topic.clone())
    }
}

/// A step that the worker carries out for a lane.
#[derive(Debug)]
pub(crate) enum Effect {
    /// Offer a message to the destination. The answer goes to [`Lane::answered`].
    Offer(Place, Outgoing),
    /// Put a message into the store, or move a message that is there. The answer goes to
    /// [`Lane::stored`].
    Store(Place, Arc<StoredMessage>, Placement),
    /// Store new information about a deferred message. The answer goes to [`Lane::noted`].
    Note(Seq, DeferInfo),
    /// Let the store accept puts again after a failed one.
    Resume,
    /// Remove an entry from the store.
    Settle(Seq),
    /// The binding has settled its part of the message.
    Acknowledge(Token),
    /// The destination has retained this message. Then the binding has settled its part of it.
    Retained(Arc<StoredMessage>, Option<Token>),
    /// Leave the message with the source, which delivers it again.
    Leave(Token),
    /// Read from the store. The answer goes to [`Lane::read`].
    Read(View, Option<Seq>, ReadLimit),
}

/// Why the first message of the queue waits.
#[derive(Debug)]
struct Blocked {
    id: MessageId,
    held: Arc<HeadHeld>,
    /// The monotonic instant of the next attempt.
    until: Duration,
}

/// The messages of one binding that have not settled.
pub(crate) struct Lane {
    terms: Arc<Terms>,
    now: Now,
    ages: Ages,
    share: Share,
    /// Held while a message is sent alone on its session, or waits for that.
    turn: Option<Turn>,
    /// The message that is sent alone, and how long the others wait for its answer.
    alone: Option<(Place, Duration)>,
    link: Link,
    /// When the connection was established, on the monotonic clock.
    connected: Duration,
    /// The number of the connection on which the current messages were sent.
    epoch: u64,
    /// Since when an operator has paused the binding.
    paused: Option<Timestamp>,
    /// Whether the messages in the store may be sent: another replica may own them now.
    owns: bool,
    /// The service stops, or the binding was removed: nothing more arrives, and messages in the
    /// store stay there.
    stopping: bool,
    /// Set if the binding was removed from the configuration.
    removed: Option<OnRemoved>,
    /// Nothing more is begun, because new settings take effect when no message is being sent.
    changing: bool,
    entries: BTreeMap<Place, Entry>,
    index: Index,
    next_number: u64,
    lines: Lines,
    notes: Notes,
    reading: Reading,
    store: StoreHealth,
    /// When the rate of `catch_up` allows the next message, on the monotonic clock.
    next_late: Duration,
    /// Room in the queue that is reserved for running redrives.
    redriving: Quantity,
    blocked: Option<Blocked>,
    /// How often the binding was blocked. A refusal belongs to the latest block if its message was
    /// offered before that block.
    round: u32,
    /// Whether the latest attempt to publish the first message failed (I12).
    head_failed: bool,
    /// Whether the destination was too slow, and still has to catch up.
    slow: bool,
    /// How many messages the session had accepted when a connection last ended on a message that
    /// was sent alone, and when that was.
    last_strike: (u64, Duration),
    /// The latest refusal if no message was accepted since: the topic, the reason and the time.
    refused: Option<(Topic, Reason, Duration)>,
    watchers: Watchers,
    announced: Announced,
    /// The phase that the log has reported last.
    logged_phase: Phase,
    /// Whether the log has reported last that new messages wait.
    logged_held: bool,
    /// How many messages without room among the dead letters have been counted.
    without_room: usize,
    /// Whether there was no room for the latest dead letter.
    dead_letters_full: bool,
    effects: VecDeque<Effect>,
}

impl fmt::Debug for Lane {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Lane({})", self.terms.key)
    }
}

impl Lane {
    pub(crate) fn new(terms: Arc<Terms>, share: Share, now: Now, usage: &Usage) -> Self {
        Self {
            ages: Ages::new(now),
            now,
            share,
            turn: None,
            alone: None,
            link: Link::Down,
            connected: Duration::ZERO,
            epoch: 0,
            paused: None,
            owns: true,
            stopping: false,
            removed: None,
            changing: false,
            entries: BTreeMap::new(),
            index: Index::default(),
            next_number: 0,
            lines: Lines::new(terms.spec.deferral),
            notes: Notes::default(),
            reading: Reading::new(usage),
            store: StoreHealth::default(),
            next_late: Duration::ZERO,
            redriving: Quantity::default(),
            blocked: None,
            round: 0,
            head_failed: usage.queue.entries > 0,
            slow: false,
            last_strike: (0, Duration::ZERO),
            refused: None,
            watchers: Watchers::default(),
            announced: Announced::default(),
            logged_phase: Phase::LinkDown,
            logged_held: true,
            without_room: 0,
            dead_letters_full: false,
            effects: VecDeque::new(),
            terms,
        }
    }

    /// Sets the jumps of the wall clock that happened before this lane was created.
    pub(crate) fn after_jumps(mut self, jumps: bridge_core::ClockJumps) -> Self {
        self.ages.inherit(jumps);
        self
    }

    /// Updates the time.
    pub(crate) fn pass(&mut self, now: Now) {
        self.now = now;
        self.ages.pass(now);
    }

    /// The next step; `None` if there is nothing to do before the next event or before
    /// [`Lane::wakes_at`]. If `offers` is false, the destination takes no message now, and nothing
    /// is offered.
    pub(crate) fn next(&mut self, offers: bool, usage: &dyn Fn() -> Usage) -> Option<Effect> {
        self.settle_accepted();
        self.leave_held_messages();
        self.effects
            .pop_front()
            .or_else(|| self.next_for_store(usage))
            // The previous step may have dropped a message to make room. Its effects are done
            // first.
            .or_else(|| self.effects.pop_front())
            .or_else(|| offers.then(|| self.next_offer(usage))?)
            .or_else(|| self.effects.pop_front())
            // Instead of being offered, a message may have to go to the store.
            .or_else(|| self.next_for_store(usage))
            .or_else(|| self.effects.pop_front())
            .or_else(|| self.next_read())
    }

    // === what happens ===

    /// Adds a message that has arrived. Returns whether it should be stored at once, in one record
    /// with other bindings. The answer to that put goes to [`Lane::stored`].
    pub(crate) fn arrive(
        &mut self,
        message: &Arc<StoredMessage>,
        token: Token,
        usage: &dyn Fn() -> Usage,
    ) -> (Place, bool) {
        self.terms.metrics.received.inc();
        let place = Place::Arrived(self.number());
        let first = self.next_in_memory().is_none() && self.index.offered_live == 0;
        let entry = Entry::new(message.clone(), Some(token), self.now.monotonic);
        self.insert(place, entry);
        let stores = first
            && self.is_storing(usage)
            && self.store_is_ready()
            && self.queue_has_room(usage, message.message.size());
        if stores {
            self.ask(place, Placement::Queue);
        }
        (place, stores)
    }

    /// Updates the state of the link.
    pub(crate) fn link_is(&mut self, link: Link) {
        if link == self.link {
            return;
        }
        let now = self.now.monotonic;
        if self.link.is_up() {
            let recent = |at: &Duration| now.saturating_sub(*at) < AFTER_A_REFUSAL;
            self.refused = self.refused.take().filter(|(.., at)| recent(at));
        }
        let before = std::mem::replace(&mut self.link, link);
        // The queue could not be sent before this change.
        self.head_failed = true;
        let Link::Up { after_refusal, .. } = link else {
            return;
        };
        self.connected = now;
        if before == Link::Overloaded {
            // The destination is the same as before, so no retry is due earlier.
            return;
        }
        if let Some(blocked) = &mut self.blocked {
            blocked.until = now;
        }
        match self.refused.take() {
            Some((topic, reason, _)) if after_refusal => self.lines.close_on(&topic, reason, now),
            _ if after_refusal => {}
            _ => self.lines.reconnected(),
        }
    }

    /// Pauses or resumes sending. Returns whether this changes anything.
    pub(crate) fn pause(&mut self, paused: bool) -> bool {
        let is_new = self.paused.is_some() != paused;
        if is_new {
            self.paused = paused.then_some(self.now.wall);
        }
        is_new
    }

    /// Updates whether the messages in the store may be sent.
    pub(crate) const fn owns(&mut self, owns: bool) {
        self.owns = owns;
    }

    // === entries ===

    fn number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number
    }

    fn insert(&mut self, place: Place, entry: Entry) {
        self.index.count(place, &entry, true);
        self.entries.insert(place, entry);
    }

    fn remove(&mut self, place: Place) -> Option<Entry> {
        let entry = self.entries.remove(&place)?;
        self.index.count(place, &entry, false);
        if let Place::Stored(seq) = place {
            self.reading.gone(seq);
        }
        Some(entry)
    }

    /// Changes the state of an entry.
    fn turn_to(&mut self, place: Place, state: State) {
        if let Some(entry) = self.entries.get_mut(&place) {
            self.index.count(place, entry, false);
            entry.state = state;
            self.index.count(place, entry, true);
        }
    }

    /// The first arrived message that is neither being sent nor being stored.
    fn next_in_memory(&self) -> Option<Place> {
        let arrived = self.index.ready.range(Place::Arrived(0)..);
        arrived.copied().next()
    }

    /// Ends a message: removes it from the store, and reports to the source that it has settled. No
    /// other function does this.
    fn end(&mut self, place: Place) {
        let Some(mut entry) = self.remove(place) else {
            return;
        };
        // This comes before the settle, so that the store learns both together.
        let retained = matches!(entry.state, State::Accepted);
        if retained {
            let message = entry.message.clone();
            self.effects
                .push_back(Effect::Retained(message, entry.token.take()));
        }
        if let Place::Stored(seq) = place {
            self.effects.push_back(Effect::Settle(seq));
        }
        if let Some(token) = entry.token {
            self.effects.push_back(Effect::Acknowledge(token));
        }
    }

    /// The topic of a message at the destination. A broker refuses this topic, and the order of
    /// messages depends on it.
    fn topic_of(&self, message: &StoredMessage) -> Topic {
        self.terms.topic_of(message)
    }

    fn topic_at(&self, place: Place) -> Option<Topic> {
        let entry = self.entries.get(&place)?;
        Some(self.topic_of(&entry.message))
    }

    fn back_off(&self, failures: u32) -> Duration {
        self.terms.backoff.delay(failures, (self.terms.random)())
    }
}

#[cfg(test)]
mod tests;
