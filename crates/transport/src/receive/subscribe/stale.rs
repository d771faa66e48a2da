//! Handles the state that a broker keeps from an earlier connection: reports a lost session, and
//! ends subscriptions that are no longer configured, or that need another No Local option.

use std::collections::BTreeSet;
use std::sync::Arc;

use bridge_core::{ReasonCode, Subscription, TopicFilter};
use bridge_mqtt::{Protocol, RetainHandling};
use bridge_transport_kit::SkippedBy;
use tracing::{info, warn};

use super::known_filters::{FilterAudiences, KnownFilters};
use super::planner::MAX_FILTERS_PER_REQUEST;
use crate::connection::SubscribeError;
use crate::receive::values::fetched::Fetch;
use crate::receive::values::state::{MAX_FAILURES, ReplayPlan};
use crate::receive::{DesiredSubscriptions, ReaderShared};
use crate::session::ConnectedBroker;

/// The broker had no such subscription: MQTT 5 §3.11.3.
const NO_SUBSCRIPTION_EXISTED: ReasonCode = ReasonCode::new(0x11);

/// The end of the saved audience of a subscription that has No Local at the broker.
const NO_LOCAL: &str = "\nno_local";

/// The saved audience of a filter whose retained messages have not been requested yet.
const UNSERVED: &str = "unserved";

/// The saved audience of a filter that only fetches retained messages.
const TEMPORARY: &str = "temporary";

/// Subscriptions at the broker of one connection that are no longer wanted.
#[derive(Debug)]
pub(in crate::receive) struct StaleSubscriptions<'a> {
    known_filters: &'a KnownFilters,
    client_id: String,
    broker: String,
    /// The broker has resumed the session.
    resumed: bool,
    /// The broker has closed the last connection on a request.
    closed_on_request: bool,
    wanted: Arc<DesiredSubscriptions>,
    /// The filters that the broker may have, as saved on this connection.
    saved: Option<FilterAudiences>,
    filters: Vec<String>,
    /// Filters whose messages now go to more receivers than before, with their old audience. The
    /// new receivers have not received the retained messages yet.
    outdated: FilterAudiences,
    /// Filters that the broker does not have yet.
    new: BTreeSet<String>,
    /// The filters of a fetch that the broker may have.
    temporary: Vec<String>,
    /// Granted filters whose retained messages have to be fetched.
    to_fetch: BTreeSet<TopicFilter>,
    /// Filters whose fetched messages have not all settled.
    fetched: BTreeSet<TopicFilter>,
    /// The session is new or unknown, so a new filter does not mean new receivers.
    is_fresh: bool,
    /// The session was fresh, and its filters had to wait for their record.
    stays_fresh: bool,
    /// Filters that the broker may have with another No Local option than the wanted one.
    changed: BTreeSet<String>,
    /// The broker supports shared subscriptions.
    shared_available: bool,
    /// A refused UNSUBSCRIBE has been logged.
    logged_refusal: bool,
}

impl<'a> StaleSubscriptions<'a> {
    pub(in crate::receive) fn new(
        known_filters: &'a KnownFilters,
        broker: ConnectedBroker<'_>,
    ) -> Self {
        Self {
            known_filters,
            client_id: broker.client_id.to_owned(),
            broker: broker.endpoint.to_owned(),
            resumed: broker.connack.session_present,
            closed_on_request: broker.last_close.is_refused_subscription(),
            wanted: Arc::default(),
            saved: None,
            filters: Vec::new(),
            outdated: FilterAudiences::new(),
            new: BTreeSet::new(),
            temporary: Vec::new(),
            to_fetch: BTreeSet::new(),
            fetched: BTreeSet::new(),
            is_fresh: false,
            stays_fresh: false,
            changed: BTreeSet::new(),
            shared_available: broker.connack.shared_available,
            logged_refusal: false,
        }
    }

    pub(in crate::receive) const fn len(&self) -> usize {
        self.filters.len()
    }

    pub(in crate::receive) const fn is_empty(&self) -> bool {
        self.filters.is_empty()
    }

    /// Filters that cover the subscriptions that are no longer wanted, also unknown ones.
    pub(in crate::receive) fn filters(&self) -> Vec<TopicFilter> {
        let unknown = (self.resumed && !self.known_filters.is_current()).then_some("#");
        let filters = self.filters.iter().map(String::as_str).chain(unknown);
        filters.filter_map(|text| text.parse().ok()).collect()
    }

    pub(in crate::receive) const fn record(&self) -> &'a KnownFilters {
        self.known_filters
    }

    /// Finds the subscriptions that are no longer wanted, and saves the filters that the broker
    /// will have. This happens before the reader subscribes, so that a crash in between loses no
    /// filter.
    pub(in crate::receive) async fn find(
        &mut self,
        shared: &ReaderShared,
        wanted: Arc<DesiredSubscriptions>,
    ) {
        self.wanted = wanted;
        let is_first = self.saved.is_none();
        let mut known_filters = match self.saved.take() {
            // The record may have been read since.
            Some(saved) if shared.keeps_subscriptions() => {
                let recorded = self.known_filters.at(&self.broker);
                recorded.into_iter().chain(saved).collect()
            }
            Some(saved) => saved,
            None if shared.keeps_subscriptions() => self.of_an_earlier_connection(shared),
            None => FilterAudiences::new(),
        };
        let temporary = known_filters
            .iter()
            .filter(|(_, audience)| *audience == TEMPORARY);
        self.temporary
            .extend(temporary.map(|(filter, _)| filter.clone()));
        known_filters.retain(|_, audience| audience != TEMPORARY);
        self.is_fresh = is_first && known_filters.is_empty();
        let is_unknown = self.is_fresh && self.resumed;
        self.is_fresh |= self.stays_fresh;
        if is_unknown {
            shared
                .writer
                .retained_echoes()
                .connected(false, shared.clock.monotonic());
        }
        self.not_served();
        self.changed.clear();
        for asked in &self.wanted.subscriptions {
            let filter = asked.filter.as_str();
            // In MQTT 5, the broker itself knows whether an unknown session has the filter.
            let is_v5 = shared.config.protocol == Protocol::V5;
            if !(known_filters.contains_key(filter) || (is_unknown && is_v5)) {
                self.new.insert(filter.to_owned());
            }
            let had = known_filters.get_mut(filter).map(|audience| {
                let length = audience.strip_suffix(NO_LOCAL).map(str::len);
                length
                    .inspect(|length| audience.truncate(*length))
                    .is_some()
            });
            if had.or(is_unknown.then_some(false)) == Some(!has_no_local(shared, asked)) {
                self.changed.insert(filter.to_owned());
            }
        }
        let is_wanted = |filter: &String| {
            let mut wanted = self.wanted.subscriptions.iter();
            wanted.any(|subscription| subscription.filter.as_str() == filter)
        };
        let (still, left): (FilterAudiences, FilterAudiences) = known_filters
            .into_iter()
            .partition(|(filter, _)| is_wanted(filter));
        self.filters = left.into_keys().collect();
        if is_first && self.resumed {
            // An earlier process may have subscribed while it could not write the record.
            let retired = self.wanted.retired.iter().map(ToString::to_string);
            self.filters
                .extend(retired.filter(|filter| !is_wanted(filter)));
            self.filters.sort_unstable();
            self.filters.dedup();
        }
        self.outdated = still;
        self.outdated
            .retain(|filter, saved| self.wanted.has_new_audience(filter, saved));
        self.save(shared).await;
    }

    /// The subscriptions of the latest [`Self::find`] that the reader may make now. If some have to
    /// wait for their record, the old ones stay.
    pub(in crate::receive) fn permitted(
        &mut self,
        shared: &ReaderShared,
    ) -> Arc<DesiredSubscriptions> {
        let is_permitted = |asked: &Subscription| {
            shared.session_expiry().is_none()
                || self
                    .known_filters
                    .permits(&self.broker, asked.filter.as_str())
        };
        let is_complete = self.wanted.subscriptions.iter().all(is_permitted);
        self.stays_fresh = self.is_fresh && !is_complete;
        if is_complete {
            return Arc::clone(&self.wanted);
        }
        let mut part = DesiredSubscriptions::clone(&self.wanted);
        part.subscriptions.retain(is_permitted);
        part.keeps_others = true;
        Arc::new(part)
    }

    /// The filters that the broker still has from an earlier connection.
    fn of_an_earlier_connection(&self, shared: &ReaderShared) -> FilterAudiences {
        let known_filters = self.known_filters.at(&self.broker);
        match (self.resumed, known_filters.is_empty()) {
            // Another member's filters are not in the record of this one.
            (resumed, _) if shared.config.is_substitute => {
                shared.counters.sessions_lost.add((!resumed).into());
            }
            // aedes keeps no session without a subscription, and none was granted yet.
            (false, _) if self.closed_on_request && !shared.planner(|p| p.has_answers()) => {}
            (false, false) => {
                // Only count a broker that had the session: another broker in the list never had
                // it.
                shared.counters.sessions_lost.add(1);
                warn!(
                    event = "session_lost",
                    session = %shared.config.name,
                    client_id = self.client_id,
                    broker = self.broker,
                    "the broker has lost the session and the messages that it kept for it; \
                     subscribing again"
                );
            }
            (true, true) => info!(
                event = "session_unknown",
                session = %shared.config.name,
                client_id = self.client_id,
                broker = self.broker,
                "the broker has a session with this client id that this bridge does not \
                 remember: if the session has topic filters that are not configured, their \
                 messages are acknowledged and dropped, and a message that also matches a configured \
                 filter may arrive twice; after a switch from a bridge with the same filters, this is \
                 harmless; otherwise move the routes to a session with a new client id, with `from.moved_from`"
            ),
            (true, false) => return known_filters,
            (false, true) => {}
        }
        FilterAudiences::new()
    }

    async fn save(&mut self, shared: &ReaderShared) {
        let wanted = self.wanted.subscriptions.iter();
        let wanted = wanted.map(|subscription| {
            let filter = subscription.filter.as_str();
            let unserved = self.is_unserved(shared, &subscription.filter);
            let audience = self.outdated.get(filter).cloned();
            let audience = audience.or_else(|| unserved.then(|| UNSERVED.to_owned()));
            let mut audience = audience.unwrap_or_else(|| self.wanted.audience(filter));
            if has_no_local(shared, subscription) != self.changed.contains(filter) {
                audience.push_str(NO_LOCAL);
            }
            (filter.to_owned(), audience)
        });
        let left = self.filters.iter().cloned();
        let known_filters: FilterAudiences = wanted
            .chain(left.map(|filter| (filter, String::new())))
            .chain(
                self.temporary
                    .iter()
                    .map(|it| (it.clone(), TEMPORARY.to_owned())),
            )
            .collect();
        self.saved = Some(known_filters.clone());
        if shared.keeps_subscriptions() {
            self.known_filters.save(&self.broker, known_filters).await;
        }
    }

    /// Whether the broker has to send the retained messages for `filter` again, although it already
    /// has the subscription.
    pub(in crate::receive) fn wants_retained(&self, filter: &TopicFilter) -> bool {
        self.outdated.contains_key(filter.as_str())
    }

    /// Whether `filter` has new receivers. They need all retained messages, including those that
    /// the bridge has forwarded before.
    pub(in crate::receive) fn has_new_receivers(&self, filter: &TopicFilter) -> bool {
        self.outdated
            .get(filter.as_str())
            .is_some_and(|saved| saved != UNSERVED)
    }

    /// Whether a fetch has to follow the SUBSCRIBE for `filter`.
    fn needs_fetch(&self, shared: &ReaderShared, filter: &TopicFilter) -> bool {
        (self.new.contains(filter.as_str())
            || self.wants_retained(filter)
            || self.wanted.always_replayed.contains(filter))
            && filter.share_group().is_none()
            && self.wanted.skipped_by(filter) != SkippedBy::All
            && shared.retained.lock().can_fetch
    }

    /// The fetch for the subscriptions that were granted since the last call.
    pub(in crate::receive) fn take_fetch(&mut self, granted: &[Subscription]) -> Option<Fetch> {
        let due = std::mem::take(&mut self.to_fetch);
        let asked = granted.iter().filter(|asked| due.contains(&asked.filter));
        let mut fetch = Fetch::new(asked.cloned().collect(), None);
        for filter in &due {
            if self.is_fresh
                || !(self.new.contains(filter.as_str()) || self.has_new_receivers(filter))
            {
                fetch.skips_known.insert(filter, ());
            }
        }
        self.fetched.extend(due);
        (!fetch.subscriptions.is_empty()).then_some(fetch)
    }

    /// Records that the fetched messages have settled. No broker sends them again after a crash.
    pub(in crate::receive) async fn served(&mut self, shared: &ReaderShared) {
        for filter in std::mem::take(&mut self.fetched) {
            self.new.remove(filter.as_str());
            self.outdated.remove(filter.as_str());
        }
        self.save(shared).await;
    }

    /// The record keeps saying that the fetched messages are needed.
    pub(in crate::receive) fn not_served(&mut self) {
        self.fetched.clear();
    }

    /// The filters that the broker may have.
    pub(in crate::receive) fn all_filters(&self) -> BTreeSet<&str> {
        let wanted = self
            .wanted
            .subscriptions
            .iter()
            .map(|it| it.filter.as_str());
        wanted
            .chain(self.filters.iter().map(String::as_str))
            .collect()
    }

    /// Saves the filters of a fetch, so that the next connection ends them if this one cannot.
    pub(in crate::receive) async fn add_temporary(
        &mut self,
        shared: &ReaderShared,
        all: &[Subscription],
    ) {
        self.temporary = all.iter().map(|it| it.filter.to_string()).collect();
        if !all.is_empty() {
            self.save(shared).await;
        }
    }

    /// Ends the subscriptions of a fetch, or those that an interrupted one has left.
    pub(in crate::receive) async fn end_temporary(
        &mut self,
        shared: &ReaderShared,
    ) -> Result<(), SubscribeError> {
        let line = &shared.acks.line;
        for batch in self.temporary.chunks(MAX_FILTERS_PER_REQUEST) {
            // A broker that closes on these filters must not do so for ever.
            let closes = std::mem::take(&mut shared.retained.lock().unsubscribe_closes);
            if closes >= MAX_FAILURES {
                break;
            }
            shared.retained.lock().unsubscribe_closes = closes + 1;
            line.limiter.request_turn().await;
            let answer = line.unsubscribe(batch).ok_or(SubscribeError::Ended)?;
            // If the broker keeps one, the reader drops its copies.
            line.granted(answer, shared.config.answer_timeout).await?;
            shared.retained.lock().unsubscribe_closes = 0;
        }
        if !std::mem::take(&mut self.temporary).is_empty() {
            self.save(shared).await;
        }
        Ok(())
    }

    /// Whether the record has to say that a filter is new, because the broker cannot be asked.
    fn is_unserved(&self, shared: &ReaderShared, filter: &TopicFilter) -> bool {
        self.new.contains(filter.as_str())
            && (shared.config.protocol == Protocol::V311 || self.needs_fetch(shared, filter))
    }

    /// What the SUBSCRIBE for `filter` asks about retained messages.
    pub(in crate::receive) fn replay_plan(
        &self,
        shared: &ReaderShared,
        filter: &TopicFilter,
    ) -> ReplayPlan {
        let is_outdated =
            self.wants_retained(filter) || self.wanted.always_replayed.contains(filter);
        // The broker has the subscription, and all bindings have got its retained messages.
        let is_served = !is_outdated && !self.new.contains(filter.as_str());
        let skipped_by = self.wanted.skipped_by(filter);
        let receivers = (is_served || skipped_by == SkippedBy::All).then(Arc::default);
        match (shared.config.protocol, skipped_by) {
            _ if filter.share_group().is_some() => ReplayPlan::Existing,
            _ if self.needs_fetch(shared, filter) => ReplayPlan::Never,
            (Protocol::V5, SkippedBy::All) => ReplayPlan::Never,
            // After the UNSUBSCRIBE, the broker takes the subscription for a new one.
            (Protocol::V5, _) if is_served && self.is_changed(filter) => ReplayPlan::Never,
            (Protocol::V5, SkippedBy::None) if is_served && self.is_fresh => ReplayPlan::New,
            (Protocol::V5, _) if is_served => ReplayPlan::Existing,
            (Protocol::V5, _) if !is_outdated => ReplayPlan::New,
            _ => ReplayPlan::Plain(receivers),
        }
    }

    /// Whether the session is resumed, and the retain flag will decide that messages for `filter` are
    /// dropped as replays.
    pub(in crate::receive) fn drops_by_flag(
        &self,
        shared: &ReaderShared,
        filter: &TopicFilter,
    ) -> bool {
        self.resumed
            && shared.config.protocol == Protocol::V311
            && !shared.config.bridge_bit
            && matches!(self.replay_plan(shared, filter), ReplayPlan::Plain(Some(_)))
    }

    /// Whether [`Self::end_changed`] ends the subscription, which may change its replay plan.
    pub(in crate::receive) fn is_changed(&self, filter: &TopicFilter) -> bool {
        self.changed.contains(filter.as_str())
    }

    /// Records that the broker has granted these subscriptions.
    pub(in crate::receive) async fn granted(
        &mut self,
        shared: &ReaderShared,
        filters: impl Iterator<Item = &TopicFilter>,
    ) {
        let before = self.outdated.len() + self.changed.len() + self.new.len();
        for filter in filters {
            if self.needs_fetch(shared, filter) {
                self.to_fetch.insert(filter.clone());
            } else {
                self.new.remove(filter.as_str());
                self.outdated.remove(filter.as_str());
            }
            self.changed.remove(filter.as_str());
        }
        if self.outdated.len() + self.changed.len() + self.new.len() < before {
            self.save(shared).await;
        }
    }

    /// Ends the subscriptions of `request` whose No Local option has to change, just before they are
    /// requested again. Mosquitto 2.0 keeps the option of an existing subscription, against MQTT 5
    /// §3.8.4, and messages of two-way routes would go back and forth.
    ///
    /// Meanwhile a shared subscription of this client alone receives the same topics, so that no
    /// message is missed. It ends like any other stale subscription.
    pub(in crate::receive) async fn end_changed(
        &mut self,
        shared: &ReaderShared,
        request: &[Subscription],
    ) -> Result<(), (&'static str, SubscribeError)> {
        let (line, timeout) = (&shared.acks.line, shared.config.answer_timeout);
        let answered = async |what, request: Option<_>| {
            let request = request.ok_or((what, SubscribeError::Ended))?;
            let response = line.granted(request, timeout).await;
            let codes = response.map_err(|why| (what, why))?.answer.codes;
            Ok(codes.first().copied())
        };
        for asked in request {
            let filter = asked.filter.as_str();
            if !self.changed.contains(filter) {
                continue;
            }
            let group = crc32c::crc32c(self.client_id.as_bytes());
            let replacement = format!("$share/bridge-{group:08x}/{filter}");
            if self.shared_available
                && let Ok(parsed) = TopicFilter::parse(&replacement)
                && shared.planner(|planner| planner.try_replacement(&asked.filter))
            {
                if !self.filters.contains(&replacement) {
                    self.filters.push(replacement);
                    self.save(shared).await;
                }
                let replacement = [Subscription {
                    filter: parsed,
                    qos: asked.qos.min(shared.config.limits.highest_qos()),
                    no_local: false,
                }];
                line.limiter.request_turn().await;
                // Mosquitto 2.0.11 would send retained messages for a shared subscription too.
                if shared.config.protocol == Protocol::V311 {
                    let mut echoes = shared.writer.retained_echoes();
                    let now = shared.clock.monotonic();
                    echoes.expect_own(std::slice::from_ref(asked), Arc::default(), now);
                    echoes.expect_twice();
                }
                // If the connection ends now, the planner must not blame the filters of `request`.
                shared.planner(|planner| planner.sent(&replacement, shared.clock.monotonic()));
                let exchange = async {
                    let answer = line.subscribe(&replacement, RetainHandling::Never, None);
                    answered("SUBSCRIBE", answer).await
                };
                let code = shared.writer.while_paused(exchange).await?;
                shared.planner(|planner| {
                    planner.answered(code.is_some_and(|code| !code.is_refusal()));
                    planner.sent(request, shared.clock.monotonic());
                });
            }
            let session = &shared.config.name;
            line.limiter.request_turn().await;
            match answered("UNSUBSCRIBE", line.unsubscribe(&[filter.to_owned()])).await? {
                Some(NO_SUBSCRIPTION_EXISTED) => {
                    self.new.insert(filter.to_owned());
                }
                Some(code) if code.is_refusal() => warn!(
                    event = "subscription_not_replaced",
                    %session,
                    filter,
                    reason = %code,
                    "the broker does not end a subscription whose No Local option has to change; \
                     if it keeps the old option, give the session a new client_id while its topics are quiet"
                ),
                _ => info!(
                    event = "subscription_replaced",
                    %session,
                    filter,
                    "ending a subscription and making it again, to change its No Local option"
                ),
            }
        }
        Ok(())
    }

    /// Asks the broker to end these subscriptions. If it refuses one, the reader asks again later.
    pub(in crate::receive) async fn unsubscribe(
        &mut self,
        shared: &ReaderShared,
    ) -> Result<(), SubscribeError> {
        if self.filters.is_empty() {
            return Ok(());
        }
        let (mut refused, mut ended) = (Vec::new(), 0);
        let result = self
            .send_unsubscribe(shared, &mut refused, &mut ended)
            .await;
        if result.is_ok() {
            self.filters = refused;
            self.save(shared).await;
        }
        // Count them last: the counter then shows that the filters are also removed from the record.
        shared.counters.leftover_subscriptions.add(ended);
        result
    }

    async fn send_unsubscribe(
        &mut self,
        shared: &ReaderShared,
        refused: &mut Vec<String>,
        ended: &mut u64,
    ) -> Result<(), SubscribeError> {
        let line = &shared.acks.line;
        for batch in self.filters.chunks(MAX_FILTERS_PER_REQUEST) {
            line.limiter.request_turn().await;
            let answer = line.unsubscribe(batch).ok_or(SubscribeError::Ended)?;
            let answer = line
                .granted(answer, shared.config.answer_timeout)
                .await?
                .answer;
            let reason_string = answer.reason_string;
            // On MQTT 3.1.1 an UNSUBACK has no codes and always means success.
            let done = std::iter::repeat(ReasonCode::SUCCESS);
            for (filter, code) in batch.iter().zip(answer.codes.into_iter().chain(done)) {
                if code == ReasonCode::SUCCESS && shared.config.is_substitute {
                    info!(
                        event = "member_unsubscribed",
                        session = %shared.config.name,
                        client_id = self.client_id,
                        filter,
                        "the broker gives no new messages of this filter to the absent member"
                    );
                } else if code == ReasonCode::SUCCESS {
                    *ended += 1;
                    info!(
                        event = "leftover_subscription_ended",
                        session = %shared.config.name,
                        filter,
                        reason_string = reason_string,
                        "unsubscribed from a topic filter that no route uses any more"
                    );
                } else if code != NO_SUBSCRIPTION_EXISTED {
                    refused.push(filter.clone());
                    if !std::mem::replace(&mut self.logged_refusal, true) {
                        warn!(
                            event = "leftover_subscription_kept",
                            session = %shared.config.name,
                            filter,
                            reason = %code,
                            reason_string = reason_string,
                            "the broker does not end a subscription of an earlier configuration; \
                             retrying from time to time, and dropping its messages"
                        );
                    }
                }
            }
        }
        Ok(())
    }
}

/// Whether the broker leaves out the messages of this client for `subscription`.
fn has_no_local(shared: &ReaderShared, subscription: &Subscription) -> bool {
    let is_requested = match shared.config.protocol {
        Protocol::V5 => subscription.no_local,
        Protocol::V311 => shared.config.bridge_bit,
    };
    is_requested && subscription.filter.share_group().is_none()
}
