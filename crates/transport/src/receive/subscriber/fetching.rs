//! The steps that ask the broker for its retained messages. For the design see
//! `docs/dev/design-mqtt.md#retained-messages`.
//!
//! ```text
//!   SUBSCRIBE (other spelling, QoS 0) ─► values ─► PINGRESP ─► UNSUBSCRIBE ─► PINGRESP
//!        └─ impossible, refused, or no value ─► the regular subscription is made again
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    FetchPurpose, FilterTrie, Name, QoS, ReasonCode, RetainedError, RetainedReplay,
    RetainedRequest, SourceWindow, Subscription, TopicFilter,
};
use bridge_mqtt::{Protocol, RetainHandling};
use bridge_retained::{ReplayCause, ReplayRule, USUAL_QUEUE_LIMIT};
use tracing::{info, warn};

use super::{
    Action, AgendaItem, Effect, FetchId, NextAction, SubscribePurpose, SubscribeStep,
    SubscriberMachine, SubscriberTimer, Waiting,
};
use crate::connection::{MAX_FILTERS_PER_REQUEST, SubscribeError};
use crate::receive::subscribe::ledger::ReplayPlan;
use crate::receive::values::fetched::{Fetch, respelled};

/// How long a session waits for its retained messages before it counts as subscribed, and
/// publishes.
const VALUES_FIRST: Duration = Duration::from_secs(1);
/// A replay without a mark at its end counts as complete after a pause of this length.
const PAUSE: Duration = Duration::from_millis(500);
/// Like [`PAUSE`], while other messages keep the session busy.
const BUSY_PAUSE: Duration = Duration::from_secs(5);
/// The queue of a resumed session counts as sent after a pause of this length.
const QUEUE_PAUSE: Duration = Duration::from_millis(100);
/// How many such pauses a SUBSCRIBE waits at most.
const MAX_QUEUE_PAUSES: u8 = 10;
/// The smallest window that brokers have by default. A backlog waits only behind a full window.
const SMALL_WINDOW: u64 = 20;
/// The largest one.
const LARGE_WINDOW: u64 = 100;
/// Published messages wait behind the retained messages. A fetch that takes longer than this is
/// reported.
const SLOW_FETCH: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) enum FetchStep {
    /// Fetches the retained messages that new subscriptions and bindings need.
    First,
    /// Finds the filters of a fetch, and has them saved, so that the next connection can end them.
    Prepare(Box<Fetch>),
    /// Lets this fetch be the latest one, with these subscriptions.
    Begin(Box<Fetch>, Vec<Subscription>),
    Send(Vec<Subscription>),
    /// The retained messages of one SUBSCRIBE have come.
    Received,
    /// Waits while more than this number of messages come. Some brokers send them in the background.
    AwaitRest(u64),
    Unsubscribe,
    /// The subscriptions of the fetch have ended.
    Ended,
    /// Renews the regular subscriptions for which the fetch has brought nothing.
    Renew,
    SendRenewal,
    AwaitRenewal,
    Renewed,
    Finish,
    /// Lets the queued messages of a resumed session arrive before a SUBSCRIBE whose replays are dropped.
    /// aedes keeps their retain flags, and would send the SUBACK amid them. The number is that of the
    /// pauses that are left.
    AwaitQueue(u8, Option<QuietSince>),
    /// Waits for the end of a replay whose last retained message has no mark. The wait began at this time.
    AwaitPause(Duration, Option<QuietSince>),
    /// The same for the replays of new two-way subscriptions, with pings, so that the session is ready sooner. The
    /// time is that of the latest replay.
    AwaitFirstReplays(Duration, Option<QuietSince>),
}

/// The line at the beginning of a pause.
#[derive(Debug, Clone, Copy)]
pub(super) struct QuietSince {
    /// How many messages or replays had arrived.
    arrived: u64,
    /// The broker sends the rest of its queue only when it has the acknowledgements.
    is_acknowledged: bool,
}

/// The running fetch, with the renewal that may follow it.
#[derive(Debug)]
pub(super) struct FetchJob {
    id: FetchId,
    reason: FetchReason,
    /// The filters of the fetch that the broker has granted.
    granted: BTreeSet<TopicFilter>,
    /// The regular subscriptions to renew.
    renewals: BTreeMap<TopicFilter, Subscription>,
    /// One of them could not be fetched with a subscription of its own.
    is_denied: bool,
    /// Messages may have waited at the broker, and the replays of a renewal come behind them.
    has_backlog: bool,
    /// How many replays had arrived on regular subscriptions before the renewal.
    replays_before: Option<u64>,
    /// The subscriptions of the fetch are ending. RabbitMQ still sends the copies that it had made for
    /// them, but without their identifier.
    is_unsubscribing: bool,
    /// No replay on a two-way topic was expected before this job.
    opens_replays: bool,
}

#[derive(Debug)]
enum FetchReason {
    First,
    Requested {
        purpose: FetchPurpose,
        /// See [`LineFacts::dropped_qos0`](super::LineFacts::dropped_qos0).
        dropped_before: u64,
    },
    /// The fetch with this identifier overtook a backlog. That backlog has now arrived, so the
    /// fetch is checked.
    Check(u32),
}

/// The messages of a fetch that have not settled.
#[derive(Debug, Default)]
pub(super) struct UnsettledFetch {
    open: u64,
    /// One of them will not settle.
    is_left: bool,
    /// The number of values to reply with when all have settled.
    reply: Option<u64>,
}

impl FetchStep {
    pub(super) const fn await_queue() -> Self {
        Self::AwaitQueue(MAX_QUEUE_PAUSES, None)
    }
}

impl FetchJob {
    pub(super) const fn is_denied(&self) -> bool {
        self.is_denied
    }

    pub(super) const fn is_unsubscribing(&self) -> bool {
        self.is_unsubscribing
    }
}

impl SubscriberMachine {
    pub(super) fn fetch_step(&mut self, step: FetchStep) -> Option<NextAction> {
        match step {
            FetchStep::First => self.first_fetch(),
            FetchStep::Prepare(fetch) => {
                let spellings = self.spellings(&fetch.subscriptions);
                self.connection.ledger.set_temporary(&spellings);
                let save = (!spellings.is_empty()).then_some(AgendaItem::Save);
                self.then(
                    save.into_iter()
                        .chain([FetchStep::Begin(fetch, spellings).into()]),
                );
            }
            FetchStep::Begin(fetch, spellings) => self.begin_fetch(*fetch, &spellings),
            FetchStep::Send(request) => return Some(self.send_fetch(request)),
            FetchStep::Received => self.fetch_received(),
            FetchStep::AwaitRest(before) => {
                let values = Some(self.fetches.values()).filter(|values| *values != before)?;
                let again = FetchStep::AwaitRest(values).into();
                self.then([AgendaItem::Sleep(QUEUE_PAUSE), AgendaItem::Ping, again]);
            }
            FetchStep::Unsubscribe => {
                let job = self.connection.job.as_mut()?;
                job.is_unsubscribing = !job.granted.is_empty();
                let ping = job.is_unsubscribing.then_some(AgendaItem::Ping);
                self.then(
                    [SubscribeStep::EndTemporary(0).into()]
                        .into_iter()
                        .chain(ping),
                );
            }
            FetchStep::Ended => self.fetch_ended(),
            FetchStep::Renew => self.renew(),
            FetchStep::SendRenewal => self.send_renewal(),
            FetchStep::AwaitRenewal => self.await_renewal(),
            FetchStep::Renewed => self.renewed(),
            FetchStep::Finish => self.finish_job(),
            FetchStep::AwaitQueue(left, before) => self.await_queue(left, before),
            FetchStep::AwaitPause(begun, before) => self.await_pause(begun, before),
            FetchStep::AwaitFirstReplays(latest, before) => {
                self.await_first_replays(latest, before);
            }
        }
        None
    }

    // === the three reasons for a fetch ===

    fn first_fetch(&mut self) {
        let (ledger, round) = (&mut self.connection.ledger, &self.connection.round);
        let due = ledger.take_to_fetch();
        let asked = round.granted.iter().filter(|it| due.contains(&it.filter));
        let mut fetch = Fetch::new(asked.cloned().collect(), None);
        if fetch.subscriptions.is_empty() {
            return;
        }
        let known = due.iter().filter(|it| ledger.has_same_receivers(it));
        fetch.skips_forwarded = known.map(|filter| (filter, ())).collect();
        let id = round.first_fetch.unwrap_or_else(|| self.new_id());
        self.connection.fetched_for_all.extend(due);
        self.connection.round.first_fetch = Some(id);
        (self.effects).push_back(Effect::Timer(SubscriberTimer::Announce, VALUES_FIRST));
        self.begin_job(id, FetchReason::First, fetch);
    }

    pub(super) fn request(&mut self, id: FetchId, request: RetainedRequest) -> bool {
        if matches!(self.connection.waiting, Waiting::Connection) {
            (self.effects).push_back(Effect::Reply(id, Err(RetainedError::Disconnected)));
        } else {
            self.requests.push_back((id, request));
        }
        false
    }

    /// Begins the oldest request, or answers it at once. Returns whether there was one.
    pub(super) fn serve_request(&mut self) -> bool {
        let Some((id, request)) = self.requests.pop_front() else {
            return false;
        };
        match self.subscriptions_for(&request) {
            Ok(asked) if !asked.is_empty() => {
                self.backoff.allow_one_more();
                let mut fetch = Fetch::new(asked, Some(request.bindings));
                if matches!(
                    request.purpose,
                    FetchPurpose::CatchUp | FetchPurpose::Compare
                ) {
                    let filters = fetch.subscriptions.iter().map(|it| (&it.filter, ()));
                    fetch.skips_forwarded = filters.collect();
                }
                self.connection.is_comparing |= request.purpose == FetchPurpose::Compare;
                fetch.written_since = request.written_since;
                fetch.purpose = Some(request.purpose);
                let reason = FetchReason::Requested {
                    purpose: request.purpose,
                    dropped_before: self.line.dropped_qos0,
                };
                self.begin_job(id, reason, fetch);
            }
            result => self.effects.push_back(Effect::Reply(id, result.map(|_| 0))),
        }
        true
    }

    /// The subscriptions whose retained messages `request` needs.
    fn subscriptions_for(
        &self,
        request: &RetainedRequest,
    ) -> Result<Vec<Subscription>, RetainedError> {
        let filters: FilterTrie<()> = request.filters.iter().map(|it| (it, ())).collect();
        let is_needed = |it: &&Subscription| !filters.overlapping(&it.filter).is_empty();
        let (granted, wanted) = (
            &self.connection.round.granted,
            self.connection.ledger.wanted(),
        );
        // If some filters have no SUBACK yet, the caller would take a partial result for a complete one.
        let mut needed = wanted.subscriptions.iter().filter(is_needed);
        if needed.any(|it| !granted.contains(it) && !self.status.refuses(it)) {
            return Err(RetainedError::Disconnected);
        }
        let asked = granted.iter().filter(is_needed);
        let mut asked: Vec<_> = (asked
            .filter(|it| it.filter.share_group().is_none())
            .cloned())
        .collect();
        if asked.is_empty() {
            return Err(RetainedError::Refused);
        }
        if let Some(since) = request.unless_sent_since {
            asked.retain(|it| self.sent_to_all.get(&it.filter) < Some(&since));
        }
        if request.purpose == FetchPurpose::CatchUp {
            asked.retain(|it| wanted.catching_up.contains(&it.filter));
            let ledger = &self.connection.ledger;
            asked.retain(|it| ledger.can_fetch() || ledger.catches_up_by_renewal(&it.filter));
            asked.retain(|it| !self.connection.fetched_for_all.contains(&it.filter));
        }
        Ok(asked)
    }

    pub(super) fn check_fetch(&mut self) {
        let Some((identifier, fetch)) = self.fetches.unchecked() else {
            return;
        };
        match fetch.repetition(&self.connection.round.granted) {
            Some(repetition) => {
                let id = self.new_id();
                self.begin_job(id, FetchReason::Check(identifier), repetition);
            }
            None => self.fetches.remove(identifier),
        }
    }

    fn begin_job(&mut self, id: FetchId, reason: FetchReason, fetch: Fetch) {
        self.settlements.entry(id).or_default();
        self.connection.job = Some(FetchJob {
            id,
            reason,
            granted: BTreeSet::new(),
            renewals: BTreeMap::new(),
            is_denied: false,
            has_backlog: false,
            replays_before: None,
            is_unsubscribing: false,
            opens_replays: self.replays.is_none(),
        });
        let delay = self.backoff.next_delay(self.line.now);
        self.then([
            AgendaItem::Sleep(delay),
            FetchStep::Prepare(Box::new(fetch)).into(),
            FetchStep::AwaitRest(0).into(),
            FetchStep::Unsubscribe.into(),
            FetchStep::Ended.into(),
            FetchStep::Renew.into(),
            FetchStep::Finish.into(),
        ]);
    }

    // === with subscriptions of its own ===

    /// The subscriptions that fetch the retained messages of `asked`, as far as they replace no
    /// other one.
    fn spellings(&self, asked: &[Subscription]) -> Vec<Subscription> {
        let (ledger, mut all) = (&self.connection.ledger, Vec::new());
        let taken = ledger.all_filters();
        let most = self.config.limits.max_filters.unwrap_or(usize::MAX);
        for regular in (asked.iter()).filter(|_| ledger.can_fetch() && self.backoff.may_subscribe())
        {
            let others = respelled(&regular.filter).unwrap_or_default();
            if taken.len() + all.len() + others.len() <= most
                && !others.iter().any(|it| taken.contains(it.as_str()))
            {
                all.extend(others.into_iter().map(|filter| Subscription {
                    filter,
                    qos: QoS::AtMostOnce,
                    no_local: regular.no_local,
                }));
            }
        }
        all
    }

    fn begin_fetch(&mut self, fetch: Fetch, spellings: &[Subscription]) {
        if fetch.receivers.is_none() && !fetch.is_repetition() {
            let filters = fetch.subscriptions.iter().map(|it| it.filter.clone());
            (self.sent_to_all).extend(filters.map(|filter| (filter, self.line.now)));
        }
        self.fetches.begin(fetch);
        let requests = spellings.chunks(MAX_FILTERS_PER_REQUEST);
        // If the broker drops the first PINGRESP with some retained messages, one answer stays missing.
        self.then(requests.flat_map(|it| {
            [
                FetchStep::Send(it.to_vec()).into(),
                AgendaItem::Ping,
                FetchStep::Received.into(),
            ]
        }));
    }

    fn send_fetch(&mut self, request: Vec<Subscription>) -> NextAction {
        self.backoff.requested(self.line.now);
        let action = Action::Subscribe {
            subscriptions: request.clone(),
            retained: RetainHandling::Fetch,
            identifier: NonZeroU32::new(self.fetches.identifier()),
        };
        let purpose = SubscribePurpose::Fetch(request, self.line.unacknowledged.start);
        (Waiting::SubAck(purpose), action)
    }

    /// `oldest` is the number of the oldest message that was unacknowledged before the SUBSCRIBE.
    pub(super) fn fetch_answered(
        &mut self,
        request: &[Subscription],
        codes: &[ReasonCode],
        oldest: u64,
    ) {
        let open = self.line.unacknowledged.end.saturating_sub(oldest);
        let may_be_full = open * 2 >= self.config.window(0).messages.min(SMALL_WINDOW);
        self.fetches.latest().passed_backlog |= may_be_full;
        if !codes.iter().any(|code| code.is_refusal()) {
            self.backoff.survived();
        }
        let Some(job) = &mut self.connection.job else {
            return;
        };
        for (asked, code) in request.iter().zip(codes) {
            if !code.is_refusal() {
                job.granted.insert(asked.filter.clone());
            } else if !self.fetches.latest().follows_each_gap() {
                info!(
                    event = "retained_fetch_refused",
                    session = %self.config.name,
                    filter = asked.filter.as_str(),
                    reason = %code,
                    "the broker refuses a filter that fetches retained messages; the bridge gets them \
                     with the filter of the route, where they look like new messages"
                );
            }
        }
    }

    fn fetch_received(&mut self) {
        self.backoff.survived();
        let took = self.line.now.saturating_sub(self.backoff.requested_at());
        let follows_each_gap = self.fetches.latest().follows_each_gap();
        // The reconnect after a slow routine fetch would cause the next one. So only a large one counts, and is the last.
        let least = if follows_each_gap {
            USUAL_QUEUE_LIMIT
        } else {
            1
        };
        if took > SLOW_FETCH && self.fetches.values() >= least {
            self.connection.was_slow = true;
            if follows_each_gap {
                self.effects.push_back(Effect::Overflowed);
            }
            warn!(
                event = "retained_fetch_slow",
                session = %self.config.name,
                seconds = took.as_secs(),
                "new messages have waited behind the retained messages; the broker has dropped some if its \
                 queue has no room for this time; raise its limit"
            );
        }
    }

    fn fetch_ended(&mut self) {
        let Some(job) = &mut self.connection.job else {
            return;
        };
        job.is_unsubscribing = false;
        let is_fetched = |filter: &TopicFilter| {
            respelled(filter).is_some_and(|all| all.iter().all(|it| job.granted.contains(it)))
        };
        self.tracker.forget(is_fetched);
        let fetch = self.fetches.latest();
        (fetch.ended, job.has_backlog) = (Some(self.line.now), fetch.passed_backlog);
        self.backoff.completed(fetch.values);
        // A renewal brings all retained messages as new ones. That is too much for each gap, unless the records
        // leave out the unchanged ones.
        let ledger = &self.connection.ledger;
        let may_renew = !fetch.purpose.is_some_and(FetchPurpose::is_routine)
            || (fetch.subscriptions.iter()).all(|it| ledger.catches_up_by_renewal(&it.filter));
        if may_renew && !fetch.is_repetition() {
            let denied = fetch
                .subscriptions
                .iter()
                .filter(|it| !is_fetched(&it.filter));
            job.is_denied = denied.clone().next().is_some();
            // A broker may grant the other spelling and send nothing for it.
            let renewals = denied.chain(fetch.without_values());
            job.renewals = renewals.map(|it| (it.filter.clone(), it.clone())).collect();
        }
    }

    // === with the regular subscriptions ===

    fn renew(&mut self) {
        if (self.connection.job.as_ref()).is_some_and(|job| !job.renewals.is_empty()) {
            // Wait until an earlier replay has ended, or its remaining messages would be counted
            // for this one.
            let pause = FetchStep::AwaitPause(self.line.now, None);
            let pause = (self.config.protocol == Protocol::V311).then_some(pause);
            let rest = [
                FetchStep::SendRenewal,
                FetchStep::AwaitRenewal,
                FetchStep::Renewed,
            ];
            self.then(pause.into_iter().chain(rest).map(AgendaItem::from));
        }
    }

    fn send_renewal(&mut self) {
        let Some(job) = &mut self.connection.job else {
            return;
        };
        self.connection.is_resuming &= !self.tracker.flag_is_proof();
        job.replays_before = Some(self.tracker.arrived());
        let ping = (!job.is_denied).then_some(AgendaItem::Ping);
        let asked: Vec<_> = job.renewals.values().cloned().collect();
        let plan = ReplayPlan::Plain(self.fetches.latest().receivers.clone());
        let requests = asked.chunks(MAX_FILTERS_PER_REQUEST);
        let steps: Vec<_> = (requests.flat_map(|it| self.packets(it, &plan))).collect();
        self.then(steps.into_iter().chain(ping));
    }

    fn await_renewal(&mut self) {
        let Some(job) = &self.connection.job else {
            return;
        };
        let has_replays = job.replays_before != Some(self.tracker.arrived());
        let may_come = job.is_denied || has_replays || job.has_backlog;
        if may_come && matches!(job.reason, FetchReason::Requested { .. }) {
            self.then([FetchStep::AwaitPause(self.line.now, None).into()]);
        }
    }

    fn renewed(&mut self) {
        let Some(job) = &self.connection.job else {
            return;
        };
        if !job.is_denied && job.replays_before == Some(self.tracker.arrived()) {
            // These filters have no retained messages, so later messages are no replays.
            self.tracker.forget(|it| job.renewals.contains_key(it));
            // A backlog can still hide the replays of a broker that has sent nothing for the fetch.
            if job.opens_replays && self.replays.is_some() && !job.has_backlog {
                self.end_replays();
                self.then([AgendaItem::Save]);
            }
        }
    }

    /// What the bindings get of the known retained messages that the regular subscription for `filter` brings.
    pub(super) fn replay_rule(&mut self, filter: &TopicFilter) -> ReplayRule {
        let skips_forwarded = self.connection.ledger.has_same_receivers(filter);
        let job = self.connection.job.as_ref();
        // After a fetch that has found nothing, a message is most likely a new one.
        let has_replays = job.is_none_or(|job| job.is_denied);
        let mut rule = ReplayRule {
            skips_forwarded,
            ..ReplayRule::default()
        };
        if self.is_serving_request() {
            rule = self.fetches.latest().rule(false);
        } else if let Some(earlier) = self.connection.ledger.earlier_than(filter) {
            rule.cause = ReplayCause::NewSubscription(earlier);
            self.connection.has_first_replays |= has_replays;
        }
        if !has_replays {
            rule.cause = ReplayCause::Renewal;
        }
        rule
    }

    pub(super) fn is_serving_request(&self) -> bool {
        let job = self.connection.job.as_ref();
        job.is_some_and(|job| matches!(job.reason, FetchReason::Requested { .. }))
    }

    /// Who gets those replays of the regular subscription `asked` that the bindings have already; `None` if the
    /// records do not decide. Behind a backlog, they could drop a new message that repeats the state of its topic.
    pub(super) fn replay_if_unchanged(&mut self, asked: &Subscription) -> Option<RetainedReplay> {
        if !self.connection.ledger.catches_up_by_renewal(&asked.filter) {
            return None;
        }
        let nobody = RetainedReplay::new(Some(Arc::default()), asked.qos);
        if !self.is_serving_request() {
            let has_same_receivers = self.connection.ledger.has_same_receivers(&asked.filter);
            let can_match = self.connection.had_records && has_same_receivers;
            return (can_match && !self.connection.may_have_backlog).then_some(nobody);
        }
        let fetch = self.fetches.latest();
        if fetch.purpose == Some(FetchPurpose::CatchUp) {
            return Some(nobody);
        }
        Some(RetainedReplay {
            bindings: fetch.receivers.clone(),
            written_since: fetch.written_since,
            ..nobody
        })
    }

    fn await_queue(&mut self, left: u8, before: Option<QuietSince>) {
        let now = self.quiet_since(self.line.received);
        if before.is_some_and(|it| it.is_acknowledged && it.arrived == now.arrived) {
            self.tracker.drained();
            self.connection.may_have_backlog = false;
        } else if let Some(left) = left.checked_sub(1) {
            let again = FetchStep::AwaitQueue(left, Some(now));
            self.then([AgendaItem::Sleep(QUEUE_PAUSE), again.into()]);
        }
    }

    fn await_pause(&mut self, begun: Duration, before: Option<QuietSince>) {
        let (now, waited) = (
            self.quiet_since(self.tracker.arrived()),
            self.line.now.saturating_sub(begun),
        );
        match before.filter(|it| it.arrived == now.arrived) {
            Some(before) if before.is_acknowledged => self.tracker.drained(),
            Some(_) if waited >= BUSY_PAUSE => {}
            _ if waited >= self.config.answer_timeout => {}
            _ => self.then([
                AgendaItem::Sleep(PAUSE),
                FetchStep::AwaitPause(begun, Some(now)).into(),
            ]),
        }
    }

    fn await_first_replays(&mut self, latest: Duration, before: Option<QuietSince>) {
        if !self.connection.has_first_replays {
            return;
        }
        let open = &self.line.unacknowledged;
        let now = QuietSince {
            arrived: self.tracker.arrived(),
            is_acknowledged: open.end.saturating_sub(open.start) < SourceWindow::SMALLEST,
        };
        let (latest, pause) = match before.filter(|it| it.arrived == now.arrived) {
            Some(before) if before.is_acknowledged || self.line.now >= latest + BUSY_PAUSE => {
                self.connection.has_first_replays = false;
                return self.effects.push_back(Effect::EndCauses);
            }
            Some(_) => (latest, QUEUE_PAUSE),
            None => (self.line.now, Duration::ZERO),
        };
        let again = FetchStep::AwaitFirstReplays(latest, Some(now));
        self.then([AgendaItem::Sleep(pause), AgendaItem::Ping, again.into()]);
    }

    const fn quiet_since(&self, arrived: u64) -> QuietSince {
        QuietSince {
            arrived,
            is_acknowledged: self.line.is_acknowledged,
        }
    }

    // === the end of a job ===

    fn finish_job(&mut self) {
        let Some(job) = self.connection.job.take() else {
            return;
        };
        let (purpose, dropped_before) = match job.reason {
            FetchReason::First => return,
            FetchReason::Check(identifier) => {
                self.settlements.remove(&job.id);
                return self.fetches.remove(identifier);
            }
            FetchReason::Requested {
                purpose,
                dropped_before,
            } => (purpose, dropped_before),
        };
        let renewed = (job.replays_before).map_or(0, |before| self.tracker.arrived() - before);
        let fetch = self.fetches.latest();
        let values = fetch.values + renewed;
        // The records recognise the replays of a filter that catches up.
        let is_asked = |filter: &TopicFilter| {
            fetch.subscriptions.iter().any(|it| it.filter == *filter)
                && !self.connection.ledger.catches_up_by_renewal(filter)
        };
        let result = if dropped_before != self.line.dropped_qos0 {
            Err(RetainedError::Incomplete { values })
        } else if self.tracker.unrecognised().any(is_asked) {
            Err(RetainedError::Unrecognised { values })
        } else if purpose.is_routine() && self.backoff.is_denial_in_doubt() {
            Err(RetainedError::Interrupted)
        } else if matches!(purpose, FetchPurpose::Restore | FetchPurpose::Precaution) {
            self.settlements.entry(job.id).or_default().reply = Some(values);
            return self.reply_if_settled(job.id);
        } else {
            Ok(values)
        };
        // A broker with the usual limit sends that many replays, and those that fit into its window.
        let is_cut_off = (USUAL_QUEUE_LIMIT..=USUAL_QUEUE_LIMIT + LARGE_WINDOW).contains(&renewed);
        let has_arrived = matches!(result, Ok(_) | Err(RetainedError::Unrecognised { .. }));
        match purpose {
            FetchPurpose::Resync if has_arrived && !is_cut_off => {
                self.effects.push_back(Effect::Resynced);
            }
            FetchPurpose::Compare | FetchPurpose::CatchUp | FetchPurpose::Precaution => {
                self.effects.push_back(Effect::EndCauses);
                if is_cut_off {
                    self.effects.push_back(Effect::Overflowed);
                }
            }
            _ => {}
        }
        self.reply(job.id, result);
    }

    /// A request of the running job has no answer.
    pub(super) fn fail_job(&mut self, why: SubscribeError) {
        if why == SubscribeError::Dropped {
            // Other packets may be missing too, and only a new connection brings them again.
            log_incomplete(&self.config.name, None);
            self.backoff.stalled();
        }
        if why != SubscribeError::Dropped || !self.backoff.has_given_up() {
            return self.abort_job(RetainedError::Interrupted);
        }
        if (self.connection.job.as_ref()).is_some_and(|it| matches!(it.reason, FetchReason::First))
        {
            self.connection.ledger.served();
            self.then([AgendaItem::Save]);
        }
        let values = self.fetches.values();
        // Without any retained message, a dead line is the more likely cause.
        if values > 0 {
            self.effects.push_back(Effect::Overflowed);
        }
        self.abort_job(RetainedError::Incomplete { values });
    }

    pub(super) fn abort_job(&mut self, error: RetainedError) {
        match self.connection.job.take().map(|job| (job.id, job.reason)) {
            Some((id, FetchReason::Requested { .. })) => self.reply(id, Err(error)),
            Some((id, _)) => drop(self.settlements.remove(&id)),
            None => {}
        }
    }

    fn reply(&mut self, id: FetchId, result: Result<u64, RetainedError>) {
        self.settlements.remove(&id);
        self.effects.push_back(Effect::Reply(id, result));
    }

    // === the settlement of the fetched messages ===

    /// Counts a message of the running job, and returns the id for its [`SubscriberEvent::Settled`](super::SubscriberEvent).
    pub(super) fn count_unsettled(&mut self) -> Option<FetchId> {
        let id = self.connection.job.as_ref()?.id;
        self.settlements.get_mut(&id)?.open += 1;
        Some(id)
    }

    pub(super) fn settled(&mut self, id: FetchId, is_left: bool) -> bool {
        if let Some(settlement) = self.settlements.get_mut(&id) {
            settlement.open = settlement.open.saturating_sub(1);
            settlement.is_left |= is_left;
            self.reply_if_settled(id);
        }
        false
    }

    fn reply_if_settled(&mut self, id: FetchId) {
        let Some(settlement) = self.settlements.get(&id) else {
            return;
        };
        match settlement.reply {
            Some(_) if settlement.is_left => self.reply(id, Err(RetainedError::Interrupted)),
            Some(values) if settlement.open == 0 => self.reply(id, Ok(values)),
            _ => {}
        }
    }

    /// Records the end of the first fetch, if its messages have settled or one was left. Returns whether so.
    pub(super) fn finish_first_fetch(&mut self) -> bool {
        let first = self.connection.round.first_fetch;
        let settlement = first.and_then(|id| self.settlements.get(&id));
        let Some(settlement) = settlement.filter(|it| it.is_left || it.open == 0) else {
            return false;
        };
        if settlement.is_left {
            // The next connection fetches the retained messages again.
            self.connection.ledger.not_served();
            if self.backoff.overflows_again(self.line.dropped_qos0) {
                log_incomplete(&self.config.name, None);
                // The reconnect after a slow fetch would repeat this one for ever.
                self.connection.was_slow = false;
            } else {
                self.effects.push_back(Effect::Reconnect);
            }
        } else {
            self.connection.ledger.served();
            self.then([AgendaItem::Save]);
        }
        self.forget_first_fetch();
        true
    }

    pub(super) fn forget_first_fetch(&mut self) {
        if let Some(id) = self.connection.round.first_fetch.take() {
            self.settlements.remove(&id);
        }
    }
}

pub(super) fn log_incomplete(session: &Name, filter: Option<&TopicFilter>) {
    warn!(
        event = "retained_incomplete",
        %session,
        filter = filter.map(TopicFilter::as_str),
        "the broker may have dropped retained messages, because they exceed its queue for the bridge; \
         with Mosquitto, raise max_queued_messages above their number, and then run \
         `mqtt-bridge resync ROUTE`"
    );
}
