//! Decides which filters to request next from a broker: the pure part of I27.
//!
//! Some brokers refuse a filter by closing the connection, which also ends the subscriptions to all
//! other filters. After such a close, the filters are requested one by one, beginning with those
//! that the broker has granted before. On MQTT 3.1.1 this is so from the beginning: if a SUBSCRIBE
//! contains several filters, aedes keeps a denied one, and closes each later connection because of
//! it. If the connection ends again on a single filter, this filter counts as refused. It is
//! reported, and requested again from time to time, which costs one connection each time.
//!
//! RabbitMQ 4 answers with a reason code and then closes. This counts like a close without an answer.
//!
//! Nothing flows while the session reconnects, so these requests are paced for all filters together:
//!
//! | request | when |
//! |---|---|
//! | filters that the broker has answered before | first, on every connection |
//! | a new filter, then one that has ended a single connection | at once, until [`START_BUDGET`] is spent; then after a pause in which the connection is used |
//! | a refused filter | after its own back-off, and one back-off after the last failed retry of any filter |
//! | the same, if the line may be the reason | after 5, 10 and 20 seconds of a connection, for all filters together |

use std::collections::{HashMap, HashSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use bridge_core::{Backoff, Subscription, TopicFilter};
use bridge_mqtt::Protocol;

use crate::connection::MAX_FILTERS_PER_REQUEST;
use crate::connection::close_cause::CloseCause;

/// After this many closed connections on a single filter, the filter counts as refused.
const CLOSES_UNTIL_REFUSED: u32 = 2;
/// The same for a filter that the broker has granted before. It is higher, because a network
/// failure is the more likely cause (I36).
const CLOSES_UNTIL_REVOKED: u32 = 4;
/// How often a shared subscription is requested that stands in for a filter during its replacement. A
/// broker may refuse it by closing the connection, or by not answering.
const MAX_SUBSTITUTE_ATTEMPTS: u32 = 3;
/// The longest pause before a filter that was granted before, until it counts as refused.
const MAX_PAUSE_BEFORE_GRANTED: Duration = Duration::from_secs(1);
/// If the network may be the reason for a refusal, the first retry comes after a connection has
/// lasted this long. The time doubles with each retry that fails, until it is above the end of this
/// range.
const EARLY_RETRY: RangeInclusive<Duration> = Duration::from_secs(5)..=Duration::from_secs(20);
/// For this time in total, connections may be lost on filters without a pause between them.
const START_BUDGET: Duration = Duration::from_secs(2);
/// The budget is renewed after this time without such a loss.
const BUDGET_RENEWED_AFTER: Duration = Duration::from_secs(60);
/// A lost connection counts with at most this time.
const MAX_COST: Duration = Duration::from_secs(5);
/// The pause before a new filter, as a multiple of the time that the last lost connection has cost.
/// It is short, because the broker may grant the filter.
const PAUSE_BEFORE_NEW: u32 = 2;
/// The same before a filter that has already ended a connection.
const PAUSE_BEFORE_SUSPECT: u32 = 4;

/// What is known about each filter, over all connections. All instants are times of the same
/// monotonic clock.
#[derive(Debug)]
pub(in crate::receive) struct SubscribePlanner {
    backoff: Backoff,
    /// The current broker. Another broker may grant a filter that this one refuses.
    broker: String,
    known: HashMap<(String, TopicFilter), FilterState>,
    /// The filters that a broker has granted.
    granted: HashSet<TopicFilter>,
    in_flight: Vec<TopicFilter>,
    /// For each filter that is being replaced: how often its replacement was requested.
    substitute_attempts: HashMap<TopicFilter, u32>,
    /// The filters of the last answered request with their states before it, if the answer was a refusal.
    refused: Vec<(TopicFilter, Option<FilterState>)>,
    /// When the latest request was sent.
    sent_at: Duration,
    one_by_one: bool,
    /// The time that lost connections have cost since the budget was renewed.
    spent: Duration,
    /// What the latest of them has cost; zero within the budget.
    cost: Duration,
    /// Since when the current connection has the filters that were answered before.
    served_since: Duration,
    /// No refused filter is requested before this time.
    next_retry: Duration,
    /// See [`EARLY_RETRY`].
    early_retry: Option<Duration>,
    /// Whether the broker has resumed the session on the latest connection.
    was_resumed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum FilterState {
    Answered,
    /// How many connections ended on this filter, and when to request it again.
    Closes(u32, Duration),
}

impl SubscribePlanner {
    /// `backoff` has the delays between requests for filters that a broker refuses by closing the
    /// connection.
    pub(in crate::receive) fn new(protocol: Protocol, again: Backoff) -> Self {
        Self {
            backoff: again,
            broker: String::new(),
            known: HashMap::new(),
            granted: HashSet::new(),
            in_flight: Vec::new(),
            substitute_attempts: HashMap::new(),
            refused: Vec::new(),
            sent_at: Duration::ZERO,
            one_by_one: protocol == Protocol::V311,
            spent: Duration::ZERO,
            cost: Duration::ZERO,
            served_since: Duration::ZERO,
            next_retry: Duration::ZERO,
            early_retry: None,
            was_resumed: false,
        }
    }

    fn known(&self, filter: &TopicFilter) -> Option<FilterState> {
        let key = (self.broker.clone(), filter.clone());
        self.known.get(&key).copied()
    }

    fn closes_until_refused(&self, filter: &TopicFilter) -> u32 {
        if self.granted.contains(filter) {
            CLOSES_UNTIL_REVOKED
        } else {
            CLOSES_UNTIL_REFUSED
        }
    }

    /// A connection to `broker` begins. `last_close` says why the last one has ended.
    pub(in crate::receive) fn connected(
        &mut self,
        broker: &str,
        last_close: CloseCause,
        now: Duration,
        random: u32,
    ) {
        let (mut in_flight, refused) = (
            std::mem::take(&mut self.in_flight),
            std::mem::take(&mut self.refused),
        );
        if last_close == CloseCause::RefusedFilter && !refused.is_empty() {
            in_flight.clear();
            for (filter, before) in refused {
                self.known
                    .extend(before.map(|state| ((self.broker.clone(), filter.clone()), state)));
                in_flight.push(filter);
            }
        }
        let closed = last_close.is_refused_subscription();
        if last_close.is_collision() {
            // The other client may have ended the connections that were blamed on filters.
            self.retry_now();
        }
        let mut filters = self.known.keys();
        let is_unexplained = matches!(
            last_close,
            CloseCause::LineBroke | CloseCause::SuspectedCollision
        );
        if is_unexplained && filters.any(|(_, filter)| self.refuses(filter)) {
            // The connection also fails without a SUBSCRIBE, so the network may have caused the
            // earlier closes too (I36).
            self.early_retry = Some(*EARLY_RETRY.start());
        }
        if !last_close.is_refusal() || now >= self.served_since + BUDGET_RENEWED_AFTER {
            (self.spent, self.cost) = (Duration::ZERO, Duration::ZERO);
        }
        if closed && !in_flight.is_empty() {
            let cost = now.saturating_sub(self.sent_at).min(MAX_COST);
            self.spent += cost;
            self.cost = cost * u32::from(self.spent > START_BUDGET);
        }
        let requested_after = self.sent_at.saturating_sub(self.served_since);
        self.served_since = now;
        match &in_flight[..] {
            [alone] if closed => {
                let times = match self.known(alone) {
                    Some(FilterState::Closes(times, _)) => times.saturating_add(1),
                    _ => 1,
                };
                let enough = self.closes_until_refused(alone);
                let wait = match times.checked_sub(enough) {
                    Some(more) => self.backoff.delay(more + 1, random),
                    None => Duration::ZERO,
                };
                if times > enough {
                    self.next_retry = now.saturating_add(self.backoff.delay(1, random));
                    // An earlier retry, for example after a suspected collision, does not count.
                    if let Some(pause) = self.early_retry.filter(|it| *it <= requested_after) {
                        self.early_retry = Some(pause * 2).filter(|it| EARLY_RETRY.contains(it));
                    }
                } else if times == enough && self.granted.contains(alone) {
                    self.early_retry = Some(*EARLY_RETRY.start());
                }
                let again = now.saturating_add(wait);
                let key = (self.broker.clone(), alone.clone());
                self.known.insert(key, FilterState::Closes(times, again));
            }
            [_, _, ..] if closed => {
                self.one_by_one = true;
                // The broker may have granted one of them before and deny it now.
                for filter in in_flight {
                    self.known.remove(&(self.broker.clone(), filter));
                }
            }
            _ => {}
        }
        broker.clone_into(&mut self.broker);
    }

    /// Records whether the broker has `resumed` the session. If it has just lost it, a filter that was
    /// refused on a wrong guess has no subscription any more, so it is requested at once (I36).
    pub(in crate::receive) fn session_began(&mut self, resumed: bool) {
        if std::mem::replace(&mut self.was_resumed, resumed) && !resumed {
            self.retry_now();
        }
    }

    /// When a filter may be requested; `None` if the broker has answered it before.
    fn due(&self, filter: &TopicFilter) -> Option<Duration> {
        let after = |pause: u32| self.served_since + self.cost * pause;
        Some(match self.known(filter) {
            Some(FilterState::Answered) => return None,
            _ if self.granted.contains(filter) && !self.refuses(filter) => {
                after(PAUSE_BEFORE_NEW).min(self.served_since + MAX_PAUSE_BEFORE_GRANTED)
            }
            None => after(PAUSE_BEFORE_NEW),
            Some(FilterState::Closes(times, _)) if times < CLOSES_UNTIL_REFUSED => {
                after(PAUSE_BEFORE_SUSPECT)
            }
            Some(FilterState::Closes(_, again)) => {
                let usual = after(PAUSE_BEFORE_SUSPECT).max(again).max(self.next_retry);
                let early = self.early_retry.map(|pause| self.served_since + pause);
                usual.min(early.unwrap_or(usual))
            }
        })
    }

    /// The requests to send at `now`, in order.
    pub(in crate::receive) fn requests(
        &self,
        open: &[Subscription],
        now: Duration,
    ) -> Vec<Vec<Subscription>> {
        let (mut answered, mut new, mut closing) = (Vec::new(), Vec::new(), Vec::new());
        for wanted in open.iter().cloned() {
            match self.known(&wanted.filter) {
                _ if self.due(&wanted.filter) > Some(now) => {}
                Some(FilterState::Answered) => answered.push(wanted),
                None => new.push(wanted),
                Some(FilterState::Closes(..)) => closing.push(wanted),
            }
        }
        // The first one may cost the connection, so the filters take turns. The few early retries go
        // to those that the broker has granted before.
        let is_later =
            |filter: &TopicFilter| self.early_retry.is_some() && !self.granted.contains(filter);
        closing.sort_by_cached_key(|it| (is_later(&it.filter), self.known(&it.filter)));
        let at_a_time = if self.one_by_one {
            1
        } else {
            MAX_FILTERS_PER_REQUEST
        };
        let answered = answered.chunks(MAX_FILTERS_PER_REQUEST);
        let requests = answered
            .chain(new.chunks(at_a_time))
            .chain(closing.chunks(1));
        requests.map(<[_]>::to_vec).collect()
    }

    /// Records that `request` is being sent.
    pub(in crate::receive) fn sent(&mut self, request: &[Subscription], now: Duration) {
        self.in_flight = request.iter().map(|wanted| wanted.filter.clone()).collect();
        self.sent_at = now;
    }

    /// Counts an attempt to subscribe to the replacement of `filter`. Returns `false` if none is left.
    pub(in crate::receive) fn try_replacement(&mut self, filter: &TopicFilter) -> bool {
        let attempts = self.substitute_attempts.entry(filter.clone()).or_default();
        *attempts = attempts.saturating_add(1);
        *attempts <= MAX_SUBSTITUTE_ATTEMPTS
    }

    /// Whether a request has no answer yet, or was refused.
    pub(in crate::receive) const fn may_cause_close(&self) -> bool {
        !self.in_flight.is_empty() || !self.refused.is_empty()
    }

    /// Whether the broker has answered a request for any filter.
    pub(in crate::receive) fn has_answers(&self) -> bool {
        let mut known = self.known.iter();
        known.any(|((broker, _), state)| *broker == self.broker && *state == FilterState::Answered)
    }

    /// Makes all refused filters due.
    fn retry_now(&mut self) {
        self.next_retry = Duration::ZERO;
        for state in self.known.values_mut() {
            if let FilterState::Closes(_, again) = state {
                *again = Duration::ZERO;
            }
        }
    }

    /// Records that the connection has the filters that were answered before. A pause begins now.
    pub(in crate::receive) const fn resubscribed(&mut self, now: Duration) {
        self.served_since = now;
    }

    /// Records the answer to the pending request. `granted` says that it refuses no filter.
    pub(in crate::receive) fn answered(&mut self, granted: bool) {
        let refused = self.in_flight.iter().filter(|_| !granted);
        self.refused = refused
            .map(|filter| (filter.clone(), self.known(filter)))
            .collect();
        if granted {
            if self.in_flight.iter().any(|filter| self.refuses(filter)) {
                // The access rules have changed, most likely for other filters too.
                self.retry_now();
            }
            self.granted.extend(self.in_flight.iter().cloned());
            self.substitute_attempts
                .retain(|filter, _| !self.in_flight.contains(filter));
        }
        let answered = self.in_flight.drain(..);
        let answered =
            answered.map(|filter| ((self.broker.clone(), filter), FilterState::Answered));
        self.known.extend(answered);
    }

    /// Whether the broker refuses a filter by closing the connection.
    pub(in crate::receive) fn refuses(&self, filter: &TopicFilter) -> bool {
        matches!(self.known(filter), Some(FilterState::Closes(times, _)) if times >= self.closes_until_refused(filter))
    }

    /// When to request the next filter in `open` that the broker has not answered.
    pub(in crate::receive) fn next(&self, open: &[Subscription]) -> Option<Duration> {
        let due = open.iter().filter_map(|wanted| self.due(&wanted.filter));
        due.min()
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::QoS;

    use super::CloseCause::*;
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn wanted(filters: &[String]) -> Vec<Subscription> {
        let wanted = filters.iter().map(|filter| Subscription {
            filter: TopicFilter::parse(filter).unwrap(),
            qos: QoS::AtLeastOnce,
            no_local: false,
        });
        wanted.collect()
    }

    /// Connects to a broker that closes the connection on each filter that begins with `denied`.
    /// Returns how many connections it takes until all other filters are granted and the denied
    /// ones are known.
    fn connections_until_settled(
        planner: &mut SubscribePlanner,
        open: &[Subscription],
        denied: &str,
    ) -> usize {
        let is_denied = |s: &Subscription| s.filter.as_str().starts_with(denied);
        'connection: for number in 0..1_000 {
            planner.connected("b", RefusedRequest, SECOND, 0);
            for request in planner.requests(open, SECOND) {
                planner.sent(&request, SECOND);
                if request.iter().any(is_denied) {
                    continue 'connection;
                }
                planner.answered(true);
            }
            return number;
        }
        panic!("it never ends");
    }

    #[test]
    fn i36_a_refused_filter_is_requested_at_once_when_the_broker_has_lost_the_session() {
        let again = Backoff::try_new(SECOND * 30, SECOND * 600).unwrap();
        let open = wanted(&["denied".to_owned()]);
        // If the broker never keeps the session, a refused filter must not be retried at each
        // reconnect: that would end every connection.
        for (before, now, is_due) in [
            (true, false, true),
            (true, true, false),
            (false, false, false),
        ] {
            let mut planner = SubscribePlanner::new(Protocol::V5, again);
            planner.session_began(before);
            connections_until_settled(&mut planner, &open, "denied");
            planner.session_began(now);
            assert_eq!(planner.requests(&open, SECOND).len(), usize::from(is_due));
        }
    }

    #[test]
    fn i27_each_filter_that_closes_the_connection_costs_two_and_then_only_itself() {
        let again = Backoff::try_new(SECOND * 30, SECOND * 600).unwrap();
        for denied in [0, 1, 10, 100] {
            let names = (0..denied).map(|n| format!("denied/{n}"));
            let names = names.chain((0..20).map(|n| format!("open/{n}")));
            let open = wanted(&names.collect::<Vec<_>>());
            let mut planner = SubscribePlanner::new(Protocol::V5, again);
            let connections = connections_until_settled(&mut planner, &open, "denied");
            assert!(connections <= 2 * denied + 1, "{denied}: {connections}");
            for wanted in &open {
                let refused = wanted.filter.as_str().starts_with("denied");
                assert_eq!(planner.refuses(&wanted.filter), refused);
            }
            assert_eq!(planner.next(&open).is_some(), denied > 0);
            // The denied filters are requested again one by one, and may be granted this time.
            let later = planner.requests(&open, SECOND * 100);
            assert!(later.iter().filter(|request| request.len() == 1).count() >= denied);
            for request in later {
                planner.sent(&request, SECOND);
                planner.answered(true);
            }
            assert!(open.iter().all(|wanted| !planner.refuses(&wanted.filter)));
        }
    }

    /// Connects for an hour to a broker that closes the connection on each filter that begins with
    /// `denied`. A new connection takes `cost`. Returns when the broker has closed connections, and
    /// when it has granted the last filter.
    fn an_hour(open: &[Subscription], cost: Duration) -> (Vec<Duration>, Duration) {
        let again = Backoff::try_new(SECOND * 30, SECOND * 600).unwrap();
        let mut planner = SubscribePlanner::new(Protocol::V311, again);
        let (mut now, mut closes, mut granted) = (Duration::ZERO, Vec::new(), None);
        planner.connected("b", LineBroke, now, 0);
        while now < SECOND * 3_600 {
            for request in planner.requests(open, now) {
                planner.sent(&request, now);
                if request[0].filter.as_str().starts_with("denied") {
                    closes.push(now);
                    now += cost;
                    planner.connected("b", RefusedRequest, now, 0);
                    break;
                }
                planner.answered(true);
                granted.get_or_insert(now);
            }
            now = now.max(planner.next(open).unwrap());
        }
        (closes, granted.unwrap())
    }

    #[test]
    fn a_granted_filter_is_found_soon_and_served_between_the_probes() {
        let cost = Duration::from_millis(400);
        for denied in [10, 100] {
            let names = (0..denied).map(|n| format!("denied/{n}"));
            let open = wanted(&names.chain(["open".to_owned()]).collect::<Vec<_>>());
            let (closes, granted) = an_hour(&open, cost);
            assert!(granted <= cost * 3 * denied, "{granted:?}");
            let (new, suspects) = (denied as usize, 2 * denied as usize);
            let served = |closes: &[Duration]| {
                let pauses = closes
                    .windows(2)
                    .map(|pair| pair[1].saturating_sub(pair[0] + cost));
                pauses.min().unwrap()
            };
            assert!(served(&closes[5..new]) >= cost * 2);
            assert!(served(&closes[new..suspects]) >= cost * 4);
            assert!(served(&closes[suspects..]) >= SECOND * 15);
        }
    }

    #[test]
    fn i27_a_filter_that_was_granted_and_is_denied_now_costs_only_itself() {
        let open = wanted(&["a", "b", "c"].map(str::to_owned));
        let mut planner =
            SubscribePlanner::new(Protocol::V5, Backoff::try_new(SECOND, SECOND).unwrap());
        assert_eq!(connections_until_settled(&mut planner, &open, "denied"), 0);
        planner.connected("b", LineBroke, SECOND, 0);
        let connections = connections_until_settled(&mut planner, &open, "b");
        assert!(connections <= 5, "{connections}");
        for wanted in &open {
            let refused = wanted.filter.as_str() == "b";
            assert_eq!(planner.refuses(&wanted.filter), refused);
        }
    }

    #[test]
    fn i36_a_granted_filter_is_requested_within_a_second_after_cuts_during_its_requests() {
        let open = wanted(&["a".to_owned()]);
        let mut planner = SubscribePlanner::new(
            Protocol::V5,
            Backoff::try_new(SECOND * 30, SECOND * 600).unwrap(),
        );
        connections_until_settled(&mut planner, &open, "denied");
        for cut in 1..CLOSES_UNTIL_REVOKED {
            let now = SECOND * 5 * cut;
            planner.sent(&open, now.saturating_sub(SECOND * 3));
            planner.connected("b", RefusedRequest, now, 0);
            assert_eq!(planner.requests(&open, now + SECOND).concat(), open);
        }
    }

    #[test]
    fn i36_a_filter_is_requested_soon_whenever_a_line_stops_flapping() {
        let open = wanted(&["a".to_owned()]);
        let backoff = Backoff::try_new(SECOND * 30, SECOND * 600).unwrap();
        for (was_granted, period, soon) in
            [(true, 2, 5), (false, 2, 5), (true, 8, 10), (true, 15, 20)]
        {
            for (cuts, break_cause) in
                (3..40).flat_map(|it| [(it, LineBroke), (it, SuspectedCollision)])
            {
                let (mut planner, mut now) = (SubscribePlanner::new(Protocol::V5, backoff), SECOND);
                planner.connected("b", LineBroke, now, 0);
                if was_granted {
                    connections_until_settled(&mut planner, &open, "denied");
                }
                // No SUBACK arrives before the next cut.
                for _ in 0..cuts {
                    let requested_at = planner.next(&open).unwrap_or(now).max(now);
                    now += SECOND * period;
                    let mut cause = break_cause;
                    if requested_at < now {
                        planner.sent(&open, requested_at);
                        cause = RefusedRequest;
                    }
                    planner.connected("b", cause, now, 0);
                }
                let requests = planner.requests(&open, now + SECOND * soon);
                assert_eq!(requests.concat(), open, "{cuts} cuts, every {period} s");
            }
        }
    }

    #[test]
    fn i27_a_line_that_breaks_costs_three_retries_however_many_filters_are_denied() {
        let open = wanted(&(0..20).map(|n| format!("denied/{n}")).collect::<Vec<_>>());
        let backoff = Backoff::try_new(SECOND * 600, SECOND * 600).unwrap();
        let mut planner = SubscribePlanner::new(Protocol::V5, backoff);
        connections_until_settled(&mut planner, &open, "denied");
        planner.connected("b", LineBroke, SECOND, 0);
        let mut retries = 0;
        while let Some(now) = planner.next(&open).filter(|at| *at < SECOND * 200) {
            planner.sent(&planner.requests(&open, now)[0], now);
            planner.connected("b", RefusedRequest, now, 0);
            retries += 1;
        }
        assert_eq!(retries, 3);
    }

    #[test]
    fn i36_an_early_retry_goes_to_a_filter_that_was_granted_before() {
        let open = wanted(&["denied/1", "denied/2", "open"].map(str::to_owned));
        let backoff = Backoff::try_new(SECOND * 600, SECOND * 600).unwrap();
        let mut planner = SubscribePlanner::new(Protocol::V311, backoff);
        connections_until_settled(&mut planner, &open, "denied");
        for _ in 0..CLOSES_UNTIL_REVOKED {
            planner.sent(&open[2..], SECOND);
            planner.connected("b", RefusedRequest, SECOND, 0);
        }
        assert_eq!(planner.requests(&open, SECOND * 6)[0], open[2..]);
    }

    #[test]
    fn i27_a_filter_that_one_broker_refuses_is_requested_from_another() {
        let mut planner =
            SubscribePlanner::new(Protocol::V5, Backoff::try_new(SECOND, SECOND).unwrap());
        let open = wanted(&["a".to_owned()]);
        planner.connected("first", LineBroke, SECOND, 0);
        for _ in 0..CLOSES_UNTIL_REFUSED {
            planner.sent(&open, SECOND);
            planner.connected("first", RefusedRequest, SECOND, 0);
        }
        assert!(planner.refuses(&open[0].filter));
        planner.connected("second", LineBroke, SECOND, 0);
        assert!(!planner.refuses(&open[0].filter));
        planner.connected("first", LineBroke, SECOND, 0);
        assert!(planner.refuses(&open[0].filter), "still known");
    }

    #[test]
    fn i27_a_connection_that_ends_for_another_reason_says_nothing_of_a_filter() {
        let mut planner =
            SubscribePlanner::new(Protocol::V5, Backoff::try_new(SECOND, SECOND).unwrap());
        let open = wanted(&["a".to_owned()]);
        for _ in 0..10 {
            planner.sent(&open, SECOND);
            planner.connected("b", LineBroke, SECOND, 0);
        }
        assert!(!planner.refuses(&open[0].filter));
        assert_eq!(planner.requests(&open, SECOND), [open]);
    }
}
