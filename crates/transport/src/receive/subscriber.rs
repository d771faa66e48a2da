//! Subscribes, ends stale subscriptions, and fetches retained messages: one state machine without I/O or locks.
//! For the design see `docs/dev/design-mqtt.md#the-subscriber`.
//!
//! The machine works through an agenda of [`AgendaItem`]s. A step changes the state, puts further steps at the front
//! of the agenda, or asks for an [`Action`]. The machine then [waits](Waiting) for the result of this action.
//! With an empty agenda, it looks for new work, or becomes idle. [`SubscriberShell`](super::subscriptions)
//! carries out the actions.
//!
//! ```text
//!   Load ─► Save ─► Plan ─► subscribe ─► end the stale ones ─► first fetch ─► Announce ─► idle
//!    ▲                          ▲                                                        │ │ │
//!    │                          └──────────────────── a refused filter is due ───────────┘ │ └─► a requested
//!    └──────────────────────────────── other subscriptions are wanted ─────────────────────┘     fetch
//! ```

mod arrivals;
mod fetching;
mod subscribing;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::num::NonZeroU32;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Backoff, ReasonCode, RetainedError, RetainedRequest, SourceState, Subscription, TopicFilter,
};
use bridge_mqtt::{ConnAck, Protocol, RetainHandling};
use bridge_retained::ReplayRule;

pub(super) use self::arrivals::ReceivedMessage;
use self::fetching::{FetchJob, FetchStep, UnsettledFetch};
use self::subscribing::{RegularRequest, SubscribeStep};
use super::subscribe::known_filters::FilterAudiences;
use super::subscribe::ledger::FilterLedger;
use super::subscribe::overlaps::Overlaps;
use super::subscribe::planner::SubscribePlanner;
use super::subscribe::status::SubscriptionStatus;
use super::values::backoff::FetchBackoff;
use super::values::fetched::Fetches;
use super::values::replays::ReplayTracker;
use crate::connection::close_cause::CloseCause;
use crate::connection::{DisconnectReason, SubscribeError};
use crate::{DesiredSubscriptions, SessionConfig};

/// How long the PINGRESP may be late after very many retained messages. Mosquitto drops it if they
/// have filled its output.
pub(super) const PING_TIMEOUT: Duration = Duration::from_secs(3);

/// Names a fetch, until its messages have settled.
pub(super) type FetchId = u64;

/// The subscriptions of one session, over all its connections.
#[derive(Debug)]
pub(super) struct SubscriberMachine {
    config: Arc<SessionConfig>,
    /// The delays between retries of refused subscriptions.
    resubscribe: Backoff,
    planner: SubscribePlanner,
    overlaps: Overlaps,
    /// The status that was reported last.
    status: SubscriptionStatus,
    /// The broker may still have subscriptions that are no longer wanted.
    has_stale: bool,
    /// The subscriptions that the broker certainly has, if it resumes the session.
    at_broker: Vec<Subscription>,
    /// The same from the run before, until the first attempt to connect has ended.
    at_stop: Vec<Subscription>,
    tracker: ReplayTracker,
    fetches: Fetches,
    backoff: FetchBackoff,
    /// When the broker last began to send the retained messages of a filter to all bindings.
    sent_to_all: BTreeMap<TopicFilter, Duration>,
    /// Set while replays that look like new messages may come on two-way topics.
    replays: Option<ReplayProgress>,
    requests: VecDeque<(FetchId, RetainedRequest)>,
    settlements: BTreeMap<FetchId, UnsettledFetch>,
    last_id: FetchId,
    connection: SubscriberConnection,
    line: LineFacts,
    effects: VecDeque<Effect>,
}

/// The state that ends with a connection.
#[derive(Debug)]
struct SubscriberConnection {
    waiting: Waiting,
    agenda: VecDeque<AgendaItem>,
    /// `None` until the connection may subscribe.
    broker: Option<BrokerFacts>,
    ledger: FilterLedger,
    round: SubscribeRound,
    job: Option<FetchJob>,
    /// The queued messages of a resumed session may still come before a SUBACK.
    is_resuming: bool,
    /// They may still come behind it too.
    may_have_backlog: bool,
    /// The session had records of retained topics when it connected, so it may leave out replays.
    had_records: bool,
    /// The broker has sent a subscription identifier.
    has_seen_identifier: bool,
    /// The filters whose retained messages this connection has fetched for all bindings.
    fetched_for_all: BTreeSet<TopicFilter>,
    /// A fetch has taken so long that the broker may have dropped published messages.
    was_slow: bool,
    /// A comparison has fetched, and has not ended. A reconnect would interrupt it.
    is_comparing: bool,
    /// A new two-way subscription brings replays that look like new messages.
    has_first_replays: bool,
    /// An [`SubscriberEvent::Changed`] has come since the last [`Action::Load`].
    must_load: bool,
    /// A refused UNSUBSCRIBE has been logged.
    logged_refusal: bool,
    /// An attempt to subscribe has ended on this connection.
    has_subscribed: bool,
}

/// The work on one version of the wanted subscriptions.
#[derive(Debug, Default)]
struct SubscribeRound {
    /// The subscriptions that the reader may make.
    wanted: Arc<DesiredSubscriptions>,
    granted: Vec<Subscription>,
    /// The subscriptions that are refused, or not requested yet.
    open: Vec<Subscription>,
    status: SubscriptionStatus,
    /// The codes for the filters of the present request.
    codes: Vec<ReasonCode>,
    /// How often the open subscriptions were requested again.
    retries: u32,
    is_retry_due: bool,
    /// The answers of the broker are not announced yet.
    must_announce: bool,
    /// The fetch for the new subscriptions, until its messages have settled.
    first_fetch: Option<FetchId>,
}

/// The broker of a connection.
#[derive(Debug, Clone)]
pub(super) struct BrokerFacts {
    pub(super) endpoint: String,
    pub(super) client_id: String,
    pub(super) connack: ConnAck,
    pub(super) has_bridge_bit: bool,
    /// Why the connection before has ended.
    pub(super) last_close: CloseCause,
}

/// What the machine needs to know about the world at an event.
#[derive(Debug, Clone, Default)]
pub(super) struct LineFacts {
    /// The time of the monotonic clock.
    pub(super) now: Duration,
    pub(super) random: u32,
    /// How many messages have arrived.
    pub(super) received: u64,
    /// The numbers of the messages that are not acknowledged yet.
    pub(super) unacknowledged: Range<u64>,
    /// The broker expects nothing more from the session.
    pub(super) is_acknowledged: bool,
    /// How many QoS 0 messages the reader has dropped.
    pub(super) dropped_qos0: u64,
    /// The broker keeps the subscriptions after this connection.
    pub(super) keeps_subscriptions: bool,
    /// The subscriptions that are wanted now.
    pub(super) wanted: Arc<DesiredSubscriptions>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReplayProgress {
    /// A known replay has come since the last [`SubscriberEvent::BacklogPassed`].
    Arriving,
    Quiet,
}

/// Something that has happened.
#[derive(Debug)]
pub(super) enum SubscriberEvent {
    /// An earlier process has left replays at the broker for these two-way filters.
    ReplaysInherited(Vec<TopicFilter>),
    /// The broker has accepted a connection.
    Connected {
        connack: ConnAck,
        /// No other client can have used the session since the last connection of this process.
        repeats_all: bool,
        /// See [`SubscriberConnection::had_records`].
        has_records: bool,
    },
    /// The connection may subscribe.
    Start(BrokerFacts),
    /// The session is about to be emptied. It only ends the subscriptions of a fetch.
    Drain,
    /// The connection has ended, or the attempt to connect. `is_uncertain` says that the broker may
    /// have begun a new session, although its CONNACK has not arrived.
    Disconnected { is_uncertain: bool },
    /// The result of [`Action::Load`].
    Loaded {
        wanted: Arc<DesiredSubscriptions>,
        recorded: FilterAudiences,
        /// Whether the record could be read.
        is_complete: bool,
    },
    /// The result of [`Action::Save`]: the filters that have to wait for their record.
    Saved { unrecorded: Vec<TopicFilter> },
    /// The packet of [`Action::Subscribe`] is being sent.
    Sending,
    /// The result of [`Action::Subscribe`] or [`Action::Unsubscribe`].
    Answered {
        codes: Vec<ReasonCode>,
        reason_string: Option<String>,
    },
    /// The end of [`Action::Ping`] or [`Action::Sleep`].
    Done,
    /// The broker has not answered.
    Failed(SubscribeError),
    /// Other subscriptions are wanted, or their record has been read.
    Changed,
    /// A result of [`Action::Idle`]: the messages that the broker had have settled.
    BacklogSettled,
    /// A result of [`Action::Idle`]: the messages that the broker had have arrived.
    BacklogPassed,
    /// A timer has expired.
    Timer(SubscriberTimer),
    /// Somebody asks for retained messages. The id is from [`Subscriber::new_id`].
    Request(FetchId, RetainedRequest),
    /// See [`RetainedSource::end_comparison`](bridge_core::RetainedSource::end_comparison).
    ComparisonEnded,
    /// A message of this fetch has settled, or was given up.
    Settled { fetch: FetchId, is_left: bool },
}

/// Something that the shell has to do.
#[derive(Debug)]
pub(super) enum Effect {
    /// Replaces the running action. Its result is the next event that moves the agenda.
    Action(Action),
    /// Starts a timer, or starts it again.
    Timer(SubscriberTimer, Duration),
    /// Sets the state of the source.
    State(SourceState),
    /// The session may publish. With a value, the broker has answered all these subscriptions.
    Announce(Option<Arc<DesiredSubscriptions>>),
    /// The result of an [`SubscriberEvent::Request`].
    Reply(FetchId, Result<u64, RetainedError>),
    /// Only a new connection brings some messages again.
    Reconnect,
    /// A regular subscription brings the retained messages of this two-way filter.
    ExpectReplays(TopicFilter, ReplayRule),
    /// These replays have all come.
    EndReplays,
    /// The replays of a new subscription or of a comparison have most likely come.
    EndCauses,
    /// A fetch has overflowed the broker.
    Overflowed,
    /// A resync has fetched all retained messages.
    Resynced,
    /// The numbers of refused and of downgraded subscriptions.
    CountStatus(usize, usize),
    /// The broker has lost the session.
    CountLostSession,
    /// So many stale subscriptions have ended.
    CountEnded(u64),
}

/// Work that takes time. Only one action runs at a time.
#[derive(Debug)]
pub(super) enum Action {
    /// Gets the wanted subscriptions, and the recorded filters of this broker.
    Load {
        broker: String,
    },
    /// Records the filters of this broker. The reader is about to subscribe to `to_subscribe`.
    Save {
        broker: String,
        filters: FilterAudiences,
        to_subscribe: Vec<TopicFilter>,
        /// The broker already has the subscriptions, so a wait for the store loses no message.
        may_wait: bool,
    },
    /// Sends a SUBSCRIBE while nothing is published.
    Subscribe {
        subscriptions: Vec<Subscription>,
        retained: RetainHandling,
        identifier: Option<NonZeroU32>,
    },
    Unsubscribe(Vec<String>),
    /// Waits for the answer to a ping, which comes behind the retained messages.
    Ping,
    Sleep(Duration),
    /// Waits for a change, and for what the fields name.
    Idle(IdleWait),
    /// The machine has nothing more to do on this connection. With a reason, the connection has to end.
    Stop(Option<DisconnectReason>),
}

/// What an idle machine waits for, beside a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct IdleWait {
    /// [`SubscriberEvent::BacklogSettled`], to check a fetch that has overtaken a backlog.
    pub(super) settled: bool,
    /// [`SubscriberEvent::BacklogPassed`], to end the replays.
    pub(super) passed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SubscriberTimer {
    /// The first fetch takes so long that the session should publish meanwhile.
    Announce,
    /// A subscription is to be requested or ended again.
    Retry,
}

/// The result that the machine waits for.
#[derive(Debug)]
enum Waiting {
    /// There is no connection.
    Connection,
    /// The connection may not subscribe yet, or not any more.
    Nothing,
    Load,
    Save,
    /// The save before the first SUBSCRIBE of a round.
    FirstSave,
    SubAck(SubscribePurpose),
    UnsubAck(UnsubscribePurpose),
    /// A ping or a pause.
    Done,
    Idle(IdleWait),
}

#[derive(Debug)]
enum SubscribePurpose {
    Regular(RegularRequest),
    /// A shared subscription stands in for the first of these, and the whole request follows.
    Substitute(Subscription, Vec<Subscription>),
    /// The subscriptions of a fetch, and the number of the oldest unacknowledged message before them.
    Fetch(Vec<Subscription>, u64),
}

#[derive(Debug)]
enum UnsubscribePurpose {
    Stale(Vec<String>),
    /// The subscription needs another No Local option.
    Changed(TopicFilter),
    /// A part of the subscriptions of a fetch.
    Temporary,
}

#[derive(Debug)]
enum AgendaItem {
    /// Records the filters that the broker may have.
    Save,
    Ping,
    Sleep(Duration),
    Stop(Option<DisconnectReason>),
    Subscribe(SubscribeStep),
    Fetch(FetchStep),
}

// === impl SubscriberMachine ===

impl SubscriberMachine {
    pub(super) fn new(
        config: Arc<SessionConfig>,
        resubscribe: Backoff,
        wanted: &DesiredSubscriptions,
    ) -> Self {
        let mut overlaps = Overlaps::default();
        overlaps.set_wanted(&wanted.subscriptions, &[]);
        Self {
            resubscribe,
            planner: SubscribePlanner::new(config.protocol, resubscribe),
            overlaps,
            status: SubscriptionStatus::default(),
            has_stale: true,
            at_broker: Vec::new(),
            at_stop: Vec::new(),
            tracker: ReplayTracker::new(config.protocol == Protocol::V311 && !config.bridge_bit),
            fetches: Fetches::default(),
            backoff: FetchBackoff::default(),
            sent_to_all: BTreeMap::new(),
            replays: None,
            requests: VecDeque::new(),
            settlements: BTreeMap::new(),
            last_id: 0,
            connection: SubscriberConnection::new(&config, None),
            line: LineFacts::default(),
            effects: VecDeque::new(),
            config,
        }
    }

    /// Handles an event, and works until the machine has to wait. An event that the machine does not wait
    /// for changes nothing: it is the late result of an action that was replaced.
    pub(super) fn on_event(&mut self, event: SubscriberEvent, line: LineFacts) {
        self.line = line;
        let is_ready = match event {
            SubscriberEvent::ReplaysInherited(filters) => self.inherit_replays(filters),
            SubscriberEvent::Connected {
                connack,
                repeats_all,
                has_records,
            } => self.connected(&connack, repeats_all, has_records),
            SubscriberEvent::Start(broker) => self.start(broker),
            SubscriberEvent::Drain => self.drain(),
            SubscriberEvent::Disconnected { is_uncertain } => self.disconnected(is_uncertain),
            SubscriberEvent::Sending => self.sending(),
            SubscriberEvent::Changed => self.changed(),
            SubscriberEvent::Timer(timer) => self.timer(timer),
            SubscriberEvent::Request(id, request) => self.request(id, request),
            SubscriberEvent::ComparisonEnded => {
                self.connection.is_comparing = false;
                false
            }
            SubscriberEvent::Settled { fetch, is_left } => self.settled(fetch, is_left),
            result => self.complete(result),
        };
        if is_ready {
            self.connection.waiting = Waiting::Nothing;
        }
        if is_ready || matches!(self.connection.waiting, Waiting::Idle(_)) {
            self.advance();
        }
    }

    /// The next thing that the shell has to do.
    pub(super) fn next_effect(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// The id for an [`SubscriberEvent::Request`].
    pub(super) const fn new_id(&mut self) -> FetchId {
        self.last_id += 1;
        self.last_id
    }

    pub(super) const fn status(&self) -> &SubscriptionStatus {
        &self.status
    }

    /// Whether the broker may still have subscriptions that are no longer wanted.
    pub(super) const fn has_stale(&self) -> bool {
        self.has_stale
    }

    /// Whether the broker of this connection can send its retained messages so that only the changes are forwarded.
    pub(super) const fn can_catch_up(&self) -> bool {
        self.connection.ledger.can_fetch() || self.connection.ledger.has_bridge_bit
    }

    /// Whether a SUBSCRIBE has no answer yet, or was refused.
    pub(super) const fn may_cause_close(&self) -> bool {
        self.planner.may_cause_close()
    }

    /// The subscriptions that the broker certainly has.
    pub(super) fn at_broker(&self) -> &[Subscription] {
        &self.at_broker
    }

    /// The session ends its subscriptions by itself.
    pub(super) fn forget_subscriptions(&mut self) {
        self.at_broker.clear();
    }

    /// The run before has left these subscriptions at the broker.
    pub(super) fn set_at_stop(&mut self, subscriptions: Vec<Subscription>) {
        self.at_stop = subscriptions;
    }

    // The methods for events return whether the agenda may go on.

    fn connected(&mut self, connack: &ConnAck, repeats_all: bool, has_records: bool) -> bool {
        let at_stop = std::mem::take(&mut self.at_stop);
        if !connack.session_present {
            self.at_broker.clear();
            self.end_replays();
        } else if repeats_all {
            self.at_broker = at_stop;
        }
        (self.overlaps).connected(connack.subscription_ids_available, connack.session_present);
        self.connection = SubscriberConnection::new(&self.config, Some(connack));
        self.connection.had_records = has_records;
        self.effects
            .push_back(Effect::State(SourceState::Connected));
        false
    }

    fn start(&mut self, broker: BrokerFacts) -> bool {
        if !matches!(self.connection.waiting, Waiting::Nothing) || self.connection.broker.is_some()
        {
            return false;
        }
        let LineFacts { now, random, .. } = self.line;
        (self.planner).connected(&broker.endpoint, broker.last_close, now, random);
        self.planner.session_began(broker.connack.session_present);
        let is_v311 = self.config.protocol == Protocol::V311;
        self.tracker
            .set_flag_is_proof(is_v311 && !broker.has_bridge_bit);
        self.connection.ledger.has_bridge_bit = is_v311 && broker.has_bridge_bit;
        self.connection.broker = Some(broker);
        self.then([SubscribeStep::Load.into()]);
        true
    }

    fn drain(&mut self) -> bool {
        if matches!(self.connection.waiting, Waiting::Connection) {
            return false;
        }
        self.abort_job(RetainedError::Interrupted);
        self.connection.agenda = [
            SubscribeStep::EndTemporary(0).into(),
            AgendaItem::Stop(None),
        ]
        .into();
        true
    }

    fn disconnected(&mut self, is_uncertain: bool) -> bool {
        self.effects.push_back(Effect::State(SourceState::Down));
        if is_uncertain {
            self.at_broker.clear();
            self.at_stop.clear();
        }
        self.tracker.disconnected();
        if self.fetches.disconnected() {
            self.backoff.interrupted();
        }
        self.abort_job(RetainedError::Interrupted);
        self.forget_first_fetch();
        let unanswered = self.requests.drain(..);
        let replies = unanswered.map(|(id, _)| Effect::Reply(id, Err(RetainedError::Disconnected)));
        self.effects.extend(replies);
        self.connection = SubscriberConnection::new(&self.config, None);
        false
    }

    const fn changed(&mut self) -> bool {
        self.connection.must_load = true;
        false
    }

    fn timer(&mut self, timer: SubscriberTimer) -> bool {
        match timer {
            SubscriberTimer::Announce => self.announce(),
            SubscriberTimer::Retry => self.connection.round.is_retry_due = true,
        }
        false
    }

    /// Handles the result of an action.
    fn complete(&mut self, result: SubscriberEvent) -> bool {
        let waiting = std::mem::replace(&mut self.connection.waiting, Waiting::Nothing);
        match (waiting, result) {
            (
                Waiting::Load,
                SubscriberEvent::Loaded {
                    wanted,
                    recorded,
                    is_complete,
                },
            ) => self.loaded(wanted, recorded, is_complete),
            (Waiting::FirstSave, SubscriberEvent::Saved { unrecorded }) => {
                self.then([SubscribeStep::Plan(unrecorded).into()]);
            }
            (Waiting::Save, SubscriberEvent::Saved { .. })
            | (Waiting::Done, SubscriberEvent::Done) => {}
            (
                Waiting::SubAck(purpose),
                SubscriberEvent::Answered {
                    codes,
                    reason_string,
                },
            ) => self.subscribed(purpose, codes, reason_string.as_deref()),
            (
                Waiting::UnsubAck(purpose),
                SubscriberEvent::Answered {
                    codes,
                    reason_string,
                },
            ) => self.unsubscribed(purpose, &codes, reason_string.as_deref()),
            (Waiting::SubAck(_) | Waiting::Done, SubscriberEvent::Failed(why)) => {
                self.fail("SUBSCRIBE", why);
            }
            (Waiting::UnsubAck(_), SubscriberEvent::Failed(why)) => self.fail("UNSUBSCRIBE", why),
            (Waiting::Idle(_), SubscriberEvent::BacklogSettled) => self.check_fetch(),
            (Waiting::Idle(_), SubscriberEvent::BacklogPassed) => self.backlog_passed(),
            (waiting, _) => {
                self.connection.waiting = waiting;
                return false;
            }
        }
        true
    }

    /// A request has no answer, so the connection is of no more use.
    fn fail(&mut self, what: &'static str, why: SubscribeError) {
        let (what, after) = match why {
            SubscribeError::Dropped => ("PINGREQ", PING_TIMEOUT),
            SubscribeError::Ended | SubscribeError::Unanswered => {
                (what, self.config.answer_timeout)
            }
        };
        // If the connection has ended, it reports the reason itself.
        let reason =
            (why != SubscribeError::Ended).then_some(DisconnectReason::Unanswered { what, after });
        self.connection.agenda = [AgendaItem::Stop(reason)].into();
        self.fail_job(why);
    }

    /// Works through the agenda until the machine has to wait.
    fn advance(&mut self) {
        loop {
            let Some(step) = self.connection.agenda.pop_front() else {
                if self.find_work() {
                    continue;
                }
                return self.idle();
            };
            let next = match step {
                AgendaItem::Save => self.save(Waiting::Save, Vec::new()),
                AgendaItem::Ping => Some((Waiting::Done, Action::Ping)),
                AgendaItem::Sleep(time) if time.is_zero() => None,
                AgendaItem::Sleep(time) => Some((Waiting::Done, Action::Sleep(time))),
                AgendaItem::Stop(reason) => Some((Waiting::Nothing, Action::Stop(reason))),
                AgendaItem::Subscribe(step) => self.subscribe_step(step),
                AgendaItem::Fetch(step) => self.fetch_step(step),
            };
            if let Some((waiting, action)) = next {
                self.connection.waiting = waiting;
                return self.effects.push_back(Effect::Action(action));
            }
        }
    }

    /// Fills the empty agenda, if something is due. Returns whether to look again.
    fn find_work(&mut self) -> bool {
        self.finish_first_fetch() || self.reload() || self.retry() || self.serve_request()
    }

    /// Begins a new round if other subscriptions are wanted. No request is served with the old ones.
    fn reload(&mut self) -> bool {
        let is_due = std::mem::take(&mut self.connection.must_load)
            || !Arc::ptr_eq(&self.line.wanted, self.connection.ledger.wanted());
        self.then(is_due.then(|| SubscribeStep::Load.into()));
        is_due
    }

    fn idle(&mut self) {
        let round = &self.connection.round;
        // When its output buffer is full, Mosquitto drops published messages and then waits for their
        // acknowledgements. Only a new connection brings them again. It must not cause the next fetch.
        if round.first_fetch.is_none()
            && !self.connection.is_comparing
            && std::mem::take(&mut self.connection.was_slow)
            && round.wanted.always_replayed.is_empty()
        {
            self.effects.push_back(Effect::Reconnect);
        }
        let wait = IdleWait {
            settled: self.fetches.unchecked().is_some(),
            passed: self.replays.is_some(),
        };
        if !matches!(self.connection.waiting, Waiting::Idle(running) if running == wait) {
            self.connection.waiting = Waiting::Idle(wait);
            self.effects.push_back(Effect::Action(Action::Idle(wait)));
        }
    }

    /// Puts `steps` at the front of the agenda.
    fn then(&mut self, steps: impl IntoIterator<Item = AgendaItem>) {
        let steps: Vec<_> = steps.into_iter().collect();
        for step in steps.into_iter().rev() {
            self.connection.agenda.push_front(step);
        }
    }

    /// The action that records the filters, if the broker keeps them.
    fn save(&mut self, waiting: Waiting, to_subscribe: Vec<TopicFilter>) -> Option<NextAction> {
        let filters = self.connection.ledger.record(self.replays.is_some());
        let broker = self.connection.broker.as_ref()?;
        let action = Action::Save {
            broker: broker.endpoint.clone(),
            may_wait: broker.connack.session_present || self.connection.has_subscribed,
            filters,
            to_subscribe,
        };
        self.line.keeps_subscriptions.then_some((waiting, action))
    }
}

/// An action, and what the machine waits for meanwhile.
type NextAction = (Waiting, Action);

// === impl SubscriberConnection ===

impl SubscriberConnection {
    /// The state after `connack`, or without a connection.
    fn new(config: &Arc<SessionConfig>, connack: Option<&ConnAck>) -> Self {
        let resumed = connack.is_some_and(|it| it.session_present);
        let can_fetch =
            connack.is_some_and(|it| it.subscription_ids_available && it.wildcards_available);
        Self {
            waiting: connack.map_or(Waiting::Connection, |_| Waiting::Nothing),
            agenda: VecDeque::new(),
            broker: None,
            ledger: FilterLedger::new(Arc::clone(config), resumed, can_fetch),
            round: SubscribeRound::default(),
            job: None,
            is_resuming: resumed,
            may_have_backlog: resumed,
            had_records: false,
            has_seen_identifier: false,
            fetched_for_all: BTreeSet::new(),
            was_slow: false,
            is_comparing: false,
            has_first_replays: false,
            must_load: false,
            logged_refusal: false,
            has_subscribed: false,
        }
    }
}

impl From<SubscribeStep> for AgendaItem {
    fn from(step: SubscribeStep) -> Self {
        Self::Subscribe(step)
    }
}

impl From<FetchStep> for AgendaItem {
    fn from(step: FetchStep) -> Self {
        Self::Fetch(step)
    }
}
