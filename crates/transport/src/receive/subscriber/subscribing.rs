//! The steps that make the subscriptions at the broker equal to the wanted ones.
//!
//! The machine subscribes first, and then unsubscribes: a new filter may replace an old one, and no message
//! may be missed. If the broker has no room for both, the old filters go first.

use std::num::NonZeroU32;
use std::sync::Arc;

use bridge_core::{ReasonCode, SourceState, Subscription, TopicFilter};
use bridge_mqtt::{Protocol, RetainHandling};
use bridge_retained::ReplayRule;
use tracing::{info, warn};

use super::{
    Action, AgendaItem, Effect, FetchStep, NextAction, ReplayProgress, SubscribePurpose,
    SubscribeRound, SubscriberMachine, SubscriberTimer, UnsubscribePurpose, Waiting,
};
use crate::DesiredSubscriptions;
use crate::connection::MAX_FILTERS_PER_REQUEST;
use crate::receive::subscribe::known_filters::FilterAudiences;
use crate::receive::subscribe::ledger::ReplayPlan;
use crate::receive::subscribe::status::unsupported_code;
use crate::receive::values::fetched::REGULAR_IDENTIFIER;

/// The broker had no such subscription: MQTT 5 §3.11.3.
const NO_SUBSCRIPTION_EXISTED: ReasonCode = ReasonCode::new(0x11);
const UNSPECIFIED_ERROR: ReasonCode = ReasonCode::new(0x80);

#[derive(Debug)]
pub(super) enum SubscribeStep {
    /// Begins a round.
    Load,
    /// Saves the filters before the reader subscribes, so that a crash in between loses none.
    FirstSave,
    /// Finds the subscriptions to request. Those with these filters have to wait for their record.
    Plan(Vec<TopicFilter>),
    /// Ends the subscriptions of a fetch, or those that an interrupted one has left, from this index on.
    EndTemporary(usize),
    /// Ends the stale subscriptions, if the broker has no room for them beside the wanted ones.
    MakeRoom,
    /// Subscribes again where overlapping subscriptions have changed.
    RefreshIdentifiers,
    /// Requests the open subscriptions that are due.
    RequestOpen,
    /// Begins one of these requests.
    Request(Vec<Subscription>),
    /// Lets a shared subscription stand in for the first one, which belongs to the request.
    Substitute(Subscription, Vec<Subscription>),
    SendSubstitute(SubstituteRequest),
    /// Ends a subscription whose No Local option has to change.
    EndChanged(TopicFilter),
    /// Sends the packets of a request.
    SendRequest(Vec<Subscription>),
    /// Sends one SUBSCRIBE for regular subscriptions.
    Send(Vec<Subscription>, ReplayPlan),
    /// Records the answers to a request.
    Answered(Vec<Subscription>),
    /// Ends the stale subscriptions, if the new ones have taken their place.
    EndReplaced,
    EndStale(Vec<String>),
    /// So many subscriptions were stale. Counts those that have ended.
    CountEnded(u64),
    /// Reports what the broker has granted.
    Report,
    /// Announces that, unless a timer has done so, and plans the retry.
    Announce,
}

/// One SUBSCRIBE for regular subscriptions: those of the routes, which outlast a fetch.
#[derive(Debug)]
pub(super) struct RegularRequest {
    subscriptions: Vec<Subscription>,
    plan: ReplayPlan,
    /// The identifier that tells overlapping subscriptions apart.
    identifier: Option<NonZeroU32>,
}

#[derive(Debug)]
pub(super) struct SubstituteRequest {
    substitute: Subscription,
    asked: Subscription,
    request: Vec<Subscription>,
}

impl SubscriberMachine {
    pub(super) fn subscribe_step(&mut self, step: SubscribeStep) -> Option<NextAction> {
        match step {
            SubscribeStep::Load => {
                let broker = self.connection.broker.as_ref()?.endpoint.clone();
                self.has_stale = true;
                return Some((Waiting::Load, Action::Load { broker }));
            }
            SubscribeStep::FirstSave => return self.first_save(),
            SubscribeStep::Plan(unrecorded) => self.plan(&unrecorded),
            SubscribeStep::EndTemporary(from) => return self.end_temporary(from),
            SubscribeStep::MakeRoom => self.make_room(),
            SubscribeStep::RefreshIdentifiers => {
                let outdated = self.overlaps.outdated()?;
                let send = SubscribeStep::Send(vec![outdated], ReplayPlan::Existing);
                self.then([send, SubscribeStep::RefreshIdentifiers].map(AgendaItem::from));
            }
            SubscribeStep::RequestOpen => self.request_open(),
            SubscribeStep::Request(request) => self.begin_request(request),
            SubscribeStep::Substitute(asked, request) => self.substitute(asked, request),
            SubscribeStep::SendSubstitute(request) => return Some(self.send_substitute(request)),
            SubscribeStep::EndChanged(filter) => {
                let action = Action::Unsubscribe(vec![filter.to_string()]);
                return Some((
                    Waiting::UnsubAck(UnsubscribePurpose::Changed(filter)),
                    action,
                ));
            }
            SubscribeStep::SendRequest(request) => {
                let plan = self.connection.ledger.replay_plan(&request.first()?.filter);
                self.connection.round.codes.clear();
                let packets = self.packets(&request, &plan);
                self.then(
                    packets
                        .into_iter()
                        .chain([SubscribeStep::Answered(request).into()]),
                );
            }
            SubscribeStep::Send(subscriptions, plan) => return self.send(subscriptions, plan),
            SubscribeStep::Answered(request) => self.answered(request),
            SubscribeStep::EndReplaced => self.end_replaced(),
            SubscribeStep::EndStale(batch) => {
                let action = Action::Unsubscribe(batch.clone());
                return Some((Waiting::UnsubAck(UnsubscribePurpose::Stale(batch)), action));
            }
            SubscribeStep::CountEnded(count) => self.effects.push_back(Effect::CountEnded(count)),
            SubscribeStep::Report => self.report(),
            SubscribeStep::Announce => {
                self.announce();
                self.plan_retry();
            }
        }
        None
    }

    // === the beginning of a round ===

    pub(super) fn loaded(
        &mut self,
        wanted: Arc<DesiredSubscriptions>,
        mut recorded: FilterAudiences,
        is_complete: bool,
    ) {
        let is_first = !self.connection.ledger.has_compared();
        if is_first {
            // On MQTT 3.1.1, the subscriptions that the broker has are not requested again, because
            // the broker would send all its retained messages.
            let kept = self.at_broker.iter();
            let kept = kept.filter(|it| !wanted.always_replayed.contains(&it.filter));
            self.connection.round.granted = kept.cloned().collect();
        }
        if !self.line.keeps_subscriptions || (is_first && !self.has_session(recorded.is_empty())) {
            recorded.clear();
        }
        self.forget_first_fetch();
        (self.connection.ledger).compare(wanted, recorded, is_complete);
        self.then([SubscribeStep::FirstSave.into()]);
    }

    /// Whether the broker still has the recorded filters. Reports a session that is lost or unknown.
    fn has_session(&mut self, is_unrecorded: bool) -> bool {
        let Some(broker) = &self.connection.broker else {
            return false;
        };
        match (broker.connack.session_present, is_unrecorded) {
            // Another member's filters are not in the record of this one.
            (resumed, _) if self.config.is_substitute => {
                (self.effects).extend((!resumed).then_some(Effect::CountLostSession));
            }
            // aedes keeps no session without a subscription, and none was granted yet.
            (false, _)
                if broker.last_close.is_refused_subscription() && !self.planner.has_answers() => {}
            // Only count a broker that had the session: another broker in the list never had it.
            (false, false) => {
                self.effects.push_back(Effect::CountLostSession);
                warn!(
                    event = "session_lost",
                    session = %self.config.name,
                    client_id = broker.client_id,
                    broker = broker.endpoint,
                    "the broker has lost the session and the messages that it kept for it; \
                     subscribing again"
                );
            }
            (true, true) => info!(
                event = "session_unknown",
                session = %self.config.name,
                client_id = broker.client_id,
                broker = broker.endpoint,
                "the broker has a session with this client id that this bridge does not \
                 remember: if the session has topic filters that are not configured, their \
                 messages become dead letters, and a message that also matches a configured \
                 filter may arrive twice; after a switch from a bridge with the same filters, this is \
                 harmless; otherwise move the routes to a session with a new client id, with `from.moved_from`"
            ),
            (true, false) => return true,
            (false, true) => {}
        }
        false
    }

    fn first_save(&mut self) -> Option<NextAction> {
        let mut filters = self.connection.ledger.wanted().filters();
        filters.retain(|_| self.config.kind.expiry_seconds().is_some());
        let save = self.save(Waiting::FirstSave, filters);
        if save.is_none() {
            self.then([SubscribeStep::Plan(Vec::new()).into()]);
        }
        save
    }

    fn plan(&mut self, unrecorded: &[TopicFilter]) {
        self.prepare_for_copies();
        let Some(broker) = &self.connection.broker else {
            return;
        };
        let ledger = &mut self.connection.ledger;
        let mut round = SubscribeRound {
            wanted: ledger.permitted(unrecorded),
            granted: std::mem::take(&mut self.connection.round.granted),
            status: self.status.clone(),
            ..SubscribeRound::default()
        };
        let wanted = &round.wanted.subscriptions;
        round.granted.retain(|known| wanted.contains(known));
        // A type of subscription that the broker does not support stays unsupported on this connection.
        let mut unsupported = Vec::new();
        for asked in wanted {
            match unsupported_code(&broker.connack, &asked.filter) {
                Some(code) => unsupported.push((asked.clone(), code)),
                None if round.granted.contains(asked) && !ledger.wants_retained(&asked.filter) => {}
                None => round.open.push(asked.clone()),
            }
        }
        // Keep the known refusals until the broker gives another answer.
        let (status, open, granted) = (&mut round.status, &round.open, &round.granted);
        status.refused.retain(|it| open.contains(&it.subscription));
        (status.downgraded)
            .retain(|it| open.contains(&it.subscription) || granted.contains(&it.subscription));
        for (asked, code) in unsupported {
            status.refuse(asked, code, false);
        }
        self.connection.round = round;
        self.exchange();
    }

    /// Prepares the reader for the repeated messages that the wanted subscriptions bring.
    fn prepare_for_copies(&mut self) {
        let ledger = &self.connection.ledger;
        let wanted = &ledger.wanted().subscriptions;
        let is_wanted = |filter: &TopicFilter| wanted.iter().any(|asked| asked.filter == *filter);
        self.tracker.forget(|filter| !is_wanted(filter));
        self.sent_to_all.retain(|filter, _| is_wanted(filter));
        self.at_broker.retain(|known| wanted.contains(known));
        self.overlaps.set_wanted(wanted, &ledger.stale_filters());
        if let Some(filters) = self.overlaps.newly_unidentified() {
            warn!(
                event = "subscriptions_overlap",
                session = %self.config.name,
                filters,
                "these filters overlap, and the broker has no subscription identifiers: if it sends a \
                 message once for each filter, the bridge forwards each copy; use filters that do not \
                 overlap"
            );
        }
    }

    /// One attempt to get the open subscriptions, and to end the stale ones.
    fn exchange(&mut self) {
        self.then([
            SubscribeStep::EndTemporary(0).into(),
            SubscribeStep::MakeRoom.into(),
            // No identifier may refer to a subscription that is about to change.
            SubscribeStep::RefreshIdentifiers.into(),
            SubscribeStep::RequestOpen.into(),
            SubscribeStep::RefreshIdentifiers.into(),
            SubscribeStep::EndReplaced.into(),
            SubscribeStep::Report.into(),
            FetchStep::First.into(),
            FetchStep::AwaitFirstReplays(self.line.now, None).into(),
            SubscribeStep::Announce.into(),
        ]);
    }

    // === subscribing ===

    fn request_open(&mut self) {
        let round = &mut self.connection.round;
        (round.open).sort_by_cached_key(|asked| self.overlaps.rank(asked));
        for asked in (round.open.iter()).filter(|it| self.planner.refuses(&it.filter)) {
            round.status.refuse(asked.clone(), UNSPECIFIED_ERROR, true);
        }
        let due = self.planner.requests(&round.open, self.line.now);
        // Publish the known refusals now: the remaining requests may take a while.
        self.publish_status();
        let ledger = &self.connection.ledger;
        let are_alike = |a: &Subscription, b: &Subscription| {
            ledger.replay_plan(&a.filter) == ledger.replay_plan(&b.filter)
                && !(ledger.is_changed(&a.filter) || ledger.is_changed(&b.filter))
        };
        let waits = (due.iter().flatten()).any(|asked| ledger.drops_replays(&asked.filter));
        let requests = due.iter().flat_map(|request| request.chunk_by(are_alike));
        let requests = requests.map(|request| SubscribeStep::Request(request.to_vec()).into());
        let wait = waits.then(|| FetchStep::await_queue().into());
        let steps: Vec<_> = wait.into_iter().chain(requests).collect();
        self.then(steps);
    }

    /// Mosquitto 2.0 keeps the No Local option of an existing subscription, against MQTT 5 §3.8.4, and
    /// messages of two-way routes would go back and forth. So such a subscription ends first.
    fn begin_request(&mut self, request: Vec<Subscription>) {
        self.planner.sent(&request, self.line.now);
        let mut steps = Vec::new();
        for asked in (request.iter()).filter(|it| self.connection.ledger.is_changed(&it.filter)) {
            steps.push(SubscribeStep::Substitute(asked.clone(), request.clone()));
            steps.push(SubscribeStep::EndChanged(asked.filter.clone()));
        }
        steps.push(SubscribeStep::SendRequest(request));
        self.then(steps.into_iter().map(AgendaItem::from));
    }

    /// While a subscription is replaced, a shared subscription of this client alone receives the same
    /// topics, so that no message is missed. It ends like any other stale subscription.
    fn substitute(&mut self, asked: Subscription, request: Vec<Subscription>) {
        let Some(broker) = &self.connection.broker else {
            return;
        };
        let group = crc32c::crc32c(broker.client_id.as_bytes());
        let text = format!("$share/bridge-{group:08x}/{}", asked.filter);
        if broker.connack.shared_available
            && let Ok(filter) = TopicFilter::parse(&text)
            && self.planner.try_replacement(&asked.filter)
        {
            self.connection.ledger.add_stale(text);
            let substitute = Subscription {
                filter,
                qos: asked.qos.min(self.config.limits.highest_qos()),
                no_local: false,
            };
            if self.config.protocol == Protocol::V311 {
                self.begin_replays(std::slice::from_ref(&asked));
            }
            let request = SubstituteRequest {
                substitute,
                asked,
                request,
            };
            self.then([
                AgendaItem::Save,
                SubscribeStep::SendSubstitute(request).into(),
            ]);
        }
    }

    fn send_substitute(&mut self, request: SubstituteRequest) -> NextAction {
        let subscriptions = vec![request.substitute];
        // If the connection ends now, the planner must not blame the filters of the request.
        self.planner.sent(&subscriptions, self.line.now);
        let action = Action::Subscribe {
            subscriptions,
            retained: RetainHandling::Never,
            identifier: None,
        };
        let purpose = SubscribePurpose::Substitute(request.asked, request.request);
        (Waiting::SubAck(purpose), action)
    }

    /// The steps that send `request`. An overlapping subscription gets a packet of its own, because a
    /// packet has only one identifier.
    pub(super) fn packets(
        &mut self,
        request: &[Subscription],
        plan: &ReplayPlan,
    ) -> Vec<AgendaItem> {
        let brings_replays = matches!(plan, ReplayPlan::New | ReplayPlan::Plain(_));
        let save = (brings_replays && self.begin_replays(request)).then_some(AgendaItem::Save);
        let is_plain = |asked: &Subscription| self.overlaps.rank(asked).is_none();
        let packets = request.chunk_by(|a, b| is_plain(a) && is_plain(b));
        let packets = packets.map(|it| SubscribeStep::Send(it.to_vec(), plan.clone()).into());
        save.into_iter().chain(packets).collect()
    }

    fn send(&mut self, subscriptions: Vec<Subscription>, plan: ReplayPlan) -> Option<NextAction> {
        let identifier = self.overlaps.identifier(subscriptions.first()?);
        let regular = self
            .connection
            .ledger
            .can_fetch()
            .then_some(REGULAR_IDENTIFIER);
        let mut limited = subscriptions.clone();
        for asked in &mut limited {
            // AWS IoT Core does not answer a request for a QoS that it does not support.
            asked.qos = asked.qos.min(self.config.limits.highest_qos());
        }
        let action = Action::Subscribe {
            subscriptions: limited,
            retained: match plan {
                ReplayPlan::Existing | ReplayPlan::New => RetainHandling::IfNew,
                ReplayPlan::Never => RetainHandling::Never,
                ReplayPlan::Plain(_) => RetainHandling::Always,
            },
            identifier: identifier.or(regular),
        };
        let request = RegularRequest {
            subscriptions,
            plan,
            identifier,
        };
        Some((Waiting::SubAck(SubscribePurpose::Regular(request)), action))
    }

    /// The SUBSCRIBE leaves, so from now on its retained messages may come.
    pub(super) fn sending(&mut self) -> bool {
        let (subscriptions, receivers, may_exist) = match &self.connection.waiting {
            Waiting::SubAck(SubscribePurpose::Regular(request)) => match &request.plan {
                ReplayPlan::New => (request.subscriptions.clone(), None, true),
                ReplayPlan::Plain(to) => (request.subscriptions.clone(), to.clone(), false),
                ReplayPlan::Existing | ReplayPlan::Never => return false,
            },
            // Mosquitto 2.0.11 sends retained messages for a shared subscription too.
            Waiting::SubAck(SubscribePurpose::Substitute(asked, _))
                if self.config.protocol == Protocol::V311 =>
            {
                self.expect_replays(&asked.clone());
                return false;
            }
            _ => return false,
        };
        let (now, is_resuming) = (self.line.now, self.connection.is_resuming);
        // If a fetch has found nothing, its ping shows whether replays come, before a restore can ask.
        let is_checked = (self.connection.job.as_ref()).is_some_and(|job| !job.is_denied());
        let may_skip = self.connection.had_records && !is_checked;
        for asked in &subscriptions {
            let if_unchanged = self.replay_if_unchanged(asked);
            let skips_unchanged = if_unchanged.is_some();
            self.tracker
                .request(&asked.filter, receivers.clone(), if_unchanged);
            if self.connection.ledger.has_bridge_bit && !self.is_serving_request() {
                self.connection.fetched_for_all.insert(asked.filter.clone());
            }
            if self.expect_replays(asked) && may_skip {
                // The session may leave out some replays, so a restore needs a fetch of its own. A denied
                // fetch has counted itself too early.
                if self.connection.job.is_some() && receivers.is_none() {
                    self.sent_to_all.remove(&asked.filter);
                }
            } else if receivers.is_none() && !(skips_unchanged || (is_resuming && may_exist)) {
                self.sent_to_all.insert(asked.filter.clone(), now);
            }
        }
        if !(is_resuming && self.tracker.flag_is_proof()) {
            // A broker may send the retained messages before the SUBACK (MQTT 3.1.1 §3.8.4).
            self.tracker.begin(true, now);
        }
        false
    }

    pub(super) fn subscribed(
        &mut self,
        purpose: SubscribePurpose,
        mut codes: Vec<ReasonCode>,
        reason_string: Option<&str>,
    ) {
        if let Some(reason_string) = reason_string {
            info!(
                event = "subscriptions_answered",
                session = %self.config.name,
                // This answer is about filters, and not about a message.
                text = self.config.credentials.mask(reason_string),
                "the broker answered a subscription with a text"
            );
        }
        // If the SUBACK has too few codes, the rest counts as refused.
        match purpose {
            SubscribePurpose::Regular(request) => {
                codes.resize(request.subscriptions.len(), UNSPECIFIED_ERROR);
                for (asked, code) in request.subscriptions.iter().zip(&codes) {
                    (self.overlaps).answered(asked, request.identifier, !code.is_refusal());
                }
                self.connection.round.codes.extend(codes);
            }
            SubscribePurpose::Substitute(_, request) => {
                (self.planner).answered(codes.first().is_some_and(|code| !code.is_refusal()));
                self.planner.sent(&request, self.line.now);
            }
            SubscribePurpose::Fetch(request, oldest) => {
                codes.resize(request.len(), UNSPECIFIED_ERROR);
                self.fetch_answered(&request, &codes, oldest);
            }
        }
    }

    fn answered(&mut self, request: Vec<Subscription>) {
        let (round, mut must_save) = (&mut self.connection.round, false);
        let codes = std::mem::take(&mut round.codes);
        (self.planner).answered(!codes.iter().any(|code| code.is_refusal()));
        for (asked, code) in request.into_iter().zip(codes) {
            round.open.retain(|known| known.filter != asked.filter);
            if code.is_refusal() {
                round.open.push(asked.clone());
            } else {
                must_save |= self.connection.ledger.granted(&asked.filter);
            }
            round.status.answered(asked, code);
        }
        self.then(must_save.then_some(AgendaItem::Save));
    }

    // === replays on two-way topics ===

    /// `request` is about to bring retained messages. Returns whether the record of the filters has to say
    /// so first, because they may wait at the broker until the next process connects.
    fn begin_replays(&mut self, request: &[Subscription]) -> bool {
        let wanted = self.connection.ledger.wanted();
        request.iter().any(|asked| wanted.is_two_way(asked))
            && self.replays.replace(ReplayProgress::Quiet).is_none()
    }

    /// Returns whether `asked` is two-way.
    fn expect_replays(&mut self, asked: &Subscription) -> bool {
        let is_two_way = self.connection.ledger.wanted().is_two_way(asked);
        if is_two_way {
            let rule = self.replay_rule(&asked.filter);
            (self.effects).push_back(Effect::ExpectReplays(asked.filter.clone(), rule));
        }
        is_two_way
    }

    pub(super) fn inherit_replays(&mut self, filters: Vec<TopicFilter>) -> bool {
        if self.replays.is_none() && !filters.is_empty() {
            self.replays = Some(ReplayProgress::Quiet);
            let rule = ReplayRule {
                skips_forwarded: true,
                ..ReplayRule::default()
            };
            let expect = |filter| Effect::ExpectReplays(filter, rule.clone());
            self.effects.extend(filters.into_iter().map(expect));
        }
        false
    }

    /// Some brokers send their retained messages in the background. So the replays are over only when a
    /// whole wait has brought none.
    pub(super) fn backlog_passed(&mut self) {
        match self.replays {
            Some(ReplayProgress::Arriving) => self.replays = Some(ReplayProgress::Quiet),
            Some(ReplayProgress::Quiet) => {
                self.end_replays();
                self.then([AgendaItem::Save]);
            }
            None => {}
        }
    }

    pub(super) fn end_replays(&mut self) {
        (self.effects).extend(self.replays.take().map(|_| Effect::EndReplays));
    }

    // === unsubscribing ===

    fn end_temporary(&mut self, from: usize) -> Option<NextAction> {
        let temporary = self.connection.ledger.temporary();
        let batch = temporary.iter().skip(from).take(MAX_FILTERS_PER_REQUEST);
        let batch: Vec<_> = batch.cloned().collect();
        if !batch.is_empty() && self.backoff.try_unsubscribe() {
            self.then([SubscribeStep::EndTemporary(from + batch.len()).into()]);
            let waiting = Waiting::UnsubAck(UnsubscribePurpose::Temporary);
            return Some((waiting, Action::Unsubscribe(batch)));
        }
        if !temporary.is_empty() {
            self.connection.ledger.set_temporary(&[]);
            self.then([AgendaItem::Save]);
        }
        None
    }

    fn make_room(&mut self) {
        let (wanted, ledger) = (&self.connection.round.wanted, &self.connection.ledger);
        let needed = wanted.subscriptions.len() + ledger.stale().len();
        if (self.config.limits.max_filters).is_some_and(|most| needed > most) {
            self.end_stale();
        }
    }

    fn end_replaced(&mut self) {
        let (round, stale) = (
            &self.connection.round,
            self.connection.ledger.stale_filters(),
        );
        // A refusal by closing is a guess, so the old filter has to bring these messages meanwhile (I36).
        let mut guessed = round.status.refused.iter().filter(|it| it.by_closing);
        let is_needed =
            guessed.any(|new| stale.iter().any(|it| it.overlaps(&new.subscription.filter)));
        if round.status.covers(&round.open) && !is_needed {
            self.end_stale();
        }
    }

    /// If the broker refuses to end a subscription, the next retry asks again.
    fn end_stale(&mut self) {
        let stale = self.connection.ledger.stale();
        if !(stale.is_empty() || self.connection.round.wanted.keeps_others) {
            let batches = stale.chunks(MAX_FILTERS_PER_REQUEST);
            let steps: Vec<_> =
                (batches.map(|it| SubscribeStep::EndStale(it.to_vec()).into())).collect();
            self.then(steps);
        }
    }

    pub(super) fn unsubscribed(
        &mut self,
        purpose: UnsubscribePurpose,
        codes: &[ReasonCode],
        reason_string: Option<&str>,
    ) {
        // On MQTT 3.1.1 an UNSUBACK has no codes and always means success.
        let mut codes = (codes.iter().copied()).chain(std::iter::repeat(ReasonCode::SUCCESS));
        match purpose {
            // If the broker keeps one of these, the reader drops its copies.
            UnsubscribePurpose::Temporary => self.backoff.unsubscribed(),
            UnsubscribePurpose::Changed(filter) => {
                self.changed_ended(&filter, codes.next().unwrap_or(ReasonCode::SUCCESS));
            }
            UnsubscribePurpose::Stale(batch) => {
                let answers = batch.iter().zip(codes);
                let ended = answers.map(|(it, code)| self.stale_ended(it, code, reason_string));
                let count = ended.map(u64::from).sum();
                // Count them last: the counter then shows that the filters are also removed from the record.
                self.then([AgendaItem::Save, SubscribeStep::CountEnded(count).into()]);
            }
        }
    }

    fn changed_ended(&mut self, filter: &TopicFilter, code: ReasonCode) {
        let session = &self.config.name;
        if code == NO_SUBSCRIPTION_EXISTED {
            self.connection.ledger.was_missing(filter);
        } else if code.is_refusal() {
            warn!(
                event = "subscription_not_replaced",
                %session,
                filter = filter.as_str(),
                reason = %code,
                "the broker does not end a subscription whose No Local option has to change; \
                 if it keeps the old option, give the session a new client_id while its topics are quiet"
            );
        } else {
            info!(
                event = "subscription_replaced",
                %session,
                filter = filter.as_str(),
                "ending a subscription and making it again, to change its No Local option"
            );
        }
    }

    /// Returns whether the subscription counts as a leftover that has ended.
    fn stale_ended(&mut self, filter: &str, code: ReasonCode, reason_string: Option<&str>) -> bool {
        let (session, connection) = (&self.config.name, &mut self.connection);
        if code != ReasonCode::SUCCESS && code != NO_SUBSCRIPTION_EXISTED {
            if !std::mem::replace(&mut connection.logged_refusal, true) {
                warn!(
                    event = "leftover_subscription_kept",
                    %session,
                    filter,
                    reason = %code,
                    reason_string,
                    "the broker does not end a subscription of an earlier configuration; \
                     retrying from time to time, and dropping its messages"
                );
            }
            return false;
        }
        connection.ledger.ended(filter);
        if code == ReasonCode::SUCCESS && self.config.is_substitute {
            info!(
                event = "member_unsubscribed",
                %session,
                client_id = connection.broker.as_ref().map(|it| &it.client_id),
                filter,
                "the broker gives no new messages of this filter to the absent member"
            );
        } else if code == ReasonCode::SUCCESS {
            info!(
                event = "leftover_subscription_ended",
                %session,
                filter,
                reason_string,
                "unsubscribed from a topic filter that no route uses any more"
            );
            return true;
        }
        false
    }

    // === the end of an attempt ===

    fn report(&mut self) {
        self.connection.has_subscribed = true;
        self.has_stale = !self.connection.ledger.stale().is_empty();
        self.publish_status();
        let round = &mut self.connection.round;
        let granted = round.wanted.subscriptions.iter();
        let granted = granted.filter(|it| !round.status.refuses(it) && !round.open.contains(it));
        round.granted = granted.cloned().collect();
        round.must_announce = true;
        if self.config.protocol == Protocol::V311 {
            // Another member of a group may end the subscriptions while this one is disconnected.
            let kept = round.granted.iter().filter(|_| !round.wanted.shares());
            self.at_broker = kept.cloned().collect();
        }
    }

    fn publish_status(&mut self) {
        let status = self.connection.round.status.clone();
        status.log_changes(&self.status, &self.config.name);
        let count = Effect::CountStatus(status.refused.len(), status.downgraded.len());
        self.effects.push_back(count);
        self.status = status;
    }

    pub(super) fn announce(&mut self) {
        let round = &mut self.connection.round;
        if !std::mem::take(&mut round.must_announce) {
            return;
        }
        // Publishing need not wait for filters that wait for their turn.
        let answered = (round.status.covers(&round.open)).then(|| Arc::clone(&round.wanted));
        let state = if round.status.refused.is_empty() && round.open.is_empty() {
            SourceState::Subscribed
        } else {
            SourceState::Connected
        };
        (self.effects).extend([Effect::Announce(answered), Effect::State(state)]);
        if round.retries == 0 {
            self.planner.resubscribed(self.line.now);
        }
    }

    fn plan_retry(&mut self) {
        let is_needed = self.needs_retry();
        let round = &mut self.connection.round;
        round.is_retry_due = false;
        if is_needed {
            round.retries += 1;
            let delay = self.resubscribe.delay(round.retries, self.line.random);
            let next = self.planner.next(&round.open);
            let delay = next.map_or(delay, |it| delay.min(it.saturating_sub(self.line.now)));
            self.effects
                .push_back(Effect::Timer(SubscriberTimer::Retry, delay));
        }
    }

    fn needs_retry(&self) -> bool {
        let (round, ledger) = (&self.connection.round, &self.connection.ledger);
        !(round.open.is_empty() && (ledger.stale().is_empty() || round.wanted.keeps_others))
    }

    /// Begins the next attempt, if it is due. Returns whether it is.
    pub(super) fn retry(&mut self) -> bool {
        let is_due = std::mem::take(&mut self.connection.round.is_retry_due) && self.needs_retry();
        if is_due {
            self.exchange();
        }
        is_due
    }
}
