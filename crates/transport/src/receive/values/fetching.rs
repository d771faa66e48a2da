//! Asks the broker for its retained messages. For the design see
//! `docs/src/design-mqtt.md#retained-messages`.
//!
//! ```text
//!   SUBSCRIBE (other spelling, QoS 0) ─► values ─► PINGRESP ─► UNSUBSCRIBE ─► PINGRESP
//!        └─ impossible, refused, or no value ─► the live subscription is made again
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::num::NonZeroU32;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{
    Acknowledge, FetchPurpose, FilterTrie, QoS, RetainedError, RetainedRequest, SourceState,
    Subscription, TopicFilter,
};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::fetched::{Fetch, respelled};
use super::replays::USUAL_QUEUE_LIMIT;
use super::state::{DELAYS_AFTER_CLOSES, FetchReply, MAX_FAILURES, PAUSE, ReplayPlan};
use crate::connection::SubscribeError;
use crate::receive::subscribe::planner::MAX_FILTERS_PER_REQUEST;
use crate::receive::subscribe::request::{subscribe, subscribe_each};
use crate::receive::subscribe::stale::StaleSubscriptions;
use crate::receive::{ReaderShared, backlog};

/// Like [`PAUSE`], while other messages keep the session busy.
const BUSY_PAUSE: Duration = Duration::from_secs(5);
/// The queue of a resumed session counts as sent after a pause of this length.
const QUEUE_PAUSE: Duration = Duration::from_millis(100);
/// How many such pauses a SUBSCRIBE waits at most.
const MAX_QUEUE_PAUSES: usize = 10;
/// How long the PINGRESP may be late after very many retained messages. Mosquitto drops it if they
/// have filled its output.
pub(in crate::receive) const PING_TIMEOUT: Duration = Duration::from_secs(3);
/// The smallest window that brokers have by default. A backlog waits only behind a full window.
const SMALL_WINDOW: u64 = 20;
/// Live messages wait behind the retained messages. A fetch that takes longer than this is
/// reported.
const SLOW_FETCH: Duration = Duration::from_secs(3);

/// A fetch that is due.
#[derive(Debug)]
pub(in crate::receive) enum FetchJob {
    Requested(RetainedRequest, FetchReply),
    /// The fetch with this identifier overtook a backlog. That backlog has now arrived, so the
    /// fetch is checked.
    Check(u32),
}

/// Fetches retained messages on one connection.
pub(in crate::receive) struct FetchRunner<'a, 'b> {
    pub(in crate::receive) shared: &'a ReaderShared,
    pub(in crate::receive) stale: &'a mut StaleSubscriptions<'b>,
    pub(in crate::receive) granted: &'a [Subscription],
}

/// Acknowledges a fetched message. The channel closes when all retained messages have settled, and
/// gets a message if one has not.
#[derive(Debug)]
pub(in crate::receive) struct FetchedAckHandle(pub(in crate::receive) Option<mpsc::Sender<()>>);

impl Acknowledge for FetchedAckHandle {
    fn settled(mut self: Box<Self>) {
        self.0 = None;
    }

    fn leave(self: Box<Self>) {}
}

impl Drop for FetchedAckHandle {
    fn drop(&mut self) {
        // One message is enough, and the connection may have ended.
        let _ = self.0.take().map(|unsettled| unsettled.try_send(()));
    }
}

/// The next job. The future can be dropped without missing one.
pub(in crate::receive) async fn next_job(shared: &ReaderShared) -> FetchJob {
    loop {
        let unchecked = {
            let mut state = shared.retained.lock();
            if let Some((request, reply)) = state.requests.pop_front() {
                return FetchJob::Requested(request, reply);
            }
            let mut all = state.fetches.iter();
            all.find_map(|(identifier, fetch)| fetch.needs_check().then_some(*identifier))
        };
        let check = async {
            let Some(identifier) = unchecked else {
                return pending().await;
            };
            backlog::settled(shared).await;
            FetchJob::Check(identifier)
        };
        tokio::select! {
            biased;
            () = shared.retained.due.notified() => {}
            job = check => return job,
        }
    }
}

/// See [`RetainedSource::fetch_retained`](bridge_core::RetainedSource::fetch_retained).
pub(in crate::receive) async fn request(
    shared: &ReaderShared,
    request: RetainedRequest,
) -> Result<u64, RetainedError> {
    let mut filters = request.filters.iter();
    if filters.all(|filter| filter.share_group().is_some()) {
        return Err(RetainedError::Shared);
    }
    let (done, result) = oneshot::channel();
    let (unsettled, mut left) = mpsc::channel(1);
    let awaits_settlement = request.purpose == FetchPurpose::Restore;
    {
        // A lost connection first sets the state to `Down`, and then answers the pending requests.
        // So checking the state under this lock leaves no request unanswered.
        let mut state = shared.retained.lock();
        if shared.state.get() == SourceState::Down {
            return Err(RetainedError::Disconnected);
        }
        state
            .requests
            .push_back((request, FetchReply { done, unsettled }));
    }
    shared.retained.due.notify_one();
    let settled = async {
        let result = result.await.ok()?;
        let is_left = result.is_ok() && awaits_settlement && left.recv().await.is_some();
        (!is_left).then_some(result)
    };
    let result = shared.closed.run_until_cancelled(settled).await.flatten();
    result.unwrap_or(Err(RetainedError::Interrupted))
}

// === impl FetchRunner ===

impl FetchRunner<'_, '_> {
    /// Fetches the retained messages that new subscriptions and bindings need. Returns the channel
    /// of their [`FetchedAckHandle`]s.
    pub(in crate::receive) async fn first_values(
        &mut self,
    ) -> Result<Option<mpsc::Receiver<()>>, SubscribeError> {
        let Some(fetch) = self.stale.take_fetch(self.granted) else {
            return Ok(None);
        };
        let (sender, unsettled) = mpsc::channel(1);
        self.shared.retained.lock().unsettled = Some(sender);
        let result = self.values(fetch).await;
        self.shared.retained.lock().unsettled = None;
        if self.has_given_up(result) {
            self.stale.served(self.shared).await;
        }
        result.map(|_| Some(unsettled))
    }

    pub(in crate::receive) async fn run(&mut self, job: FetchJob) -> Result<(), SubscribeError> {
        let retained = &self.shared.retained;
        match job {
            FetchJob::Requested(request, reply) => self.answer(request, reply).await,
            FetchJob::Check(identifier) => {
                let repeat = |fetch: &Fetch| fetch.repetition(self.granted);
                let repetition = retained.lock().fetches.get(&identifier).and_then(repeat);
                if let Some(repetition) = repetition {
                    self.fetch(repetition).await?;
                }
                retained.lock().fetches.remove(&identifier);
                Ok(())
            }
        }
    }

    async fn answer(
        &mut self,
        request: RetainedRequest,
        reply: FetchReply,
    ) -> Result<(), SubscribeError> {
        let (shared, retained) = (self.shared, &self.shared.retained);
        let wanted: FilterTrie<()> = request.filters.iter().map(|it| (it, ())).collect();
        if self.awaits_answer(&wanted) {
            // Some filters have no SUBACK yet. Fail, or the caller would take a partial result for
            // a complete one. The send fails only if the caller has stopped waiting.
            let _ = reply.done.send(Err(RetainedError::Disconnected));
            return Ok(());
        }
        let mut asked = self.granted.to_vec();
        asked.retain(|it| {
            it.filter.share_group().is_none() && !wanted.overlapping(&it.filter).is_empty()
        });
        let is_refused = asked.is_empty();
        if let Some(since) = request.unless_sent_since {
            asked.retain(|it| retained.lock().sent_to_all.get(&it.filter) < Some(&since));
        }
        let filters: BTreeSet<_> = asked.iter().map(|it| it.filter.clone()).collect();
        let dropped = shared.counters.dropped_qos0.get();
        let (mut result, FetchReply { done, unsettled }) = (Ok(0), reply);
        if !asked.is_empty() {
            // The limit of the broker may have been raised.
            let stalls = retained.lock().stalls.min(MAX_FAILURES - 1);
            retained.lock().stalls = stalls;
            let mut fetch = Fetch::new(asked, Some(request.bindings));
            fetch.takes_own = request.purpose != FetchPurpose::AfterBacklog;
            shared.writer.retained_echoes().take_all();
            retained.lock().unsettled = Some(unsettled);
            result = self.values(fetch).await;
            retained.lock().unsettled = None;
        }
        let is_unrecognised = retained
            .lock()
            .tracker
            .unrecognised()
            .any(|it| filters.contains(it));
        // The caller may have stopped waiting.
        let _ = done.send(match result {
            _ if is_refused => Err(RetainedError::Refused),
            _ if self.has_given_up(result) => Err(RetainedError::Incomplete {
                values: retained.lock().fetch().values,
            }),
            Ok(values) if dropped != shared.counters.dropped_qos0.get() => {
                Err(RetainedError::Incomplete { values })
            }
            Ok(values) if is_unrecognised => Err(RetainedError::Unrecognised { values }),
            Ok(values) => Ok(values),
            Err(_) => Err(RetainedError::Interrupted),
        });
        result.map(drop)
    }

    /// Whether a subscription for these filters is neither granted nor refused yet.
    fn awaits_answer(&self, filters: &FilterTrie<()>) -> bool {
        let wanted = self.shared.wanted.borrow().clone();
        let status = self.shared.subscription_status();
        wanted.subscriptions.iter().any(|it| {
            !filters.overlapping(&it.filter).is_empty()
                && !self.granted.contains(it)
                && status.refused.iter().all(|other| other.subscription != *it)
        })
    }

    fn has_given_up(&self, result: Result<u64, SubscribeError>) -> bool {
        result == Err(SubscribeError::Dropped) && self.shared.retained.lock().stalls >= MAX_FAILURES
    }

    /// Fetches the retained messages, or renews the live subscription. Returns how many messages
    /// have arrived.
    async fn values(&mut self, fetch: Fetch) -> Result<u64, SubscribeError> {
        let (shared, retained) = (self.shared, &self.shared.retained);
        let is_requested = fetch.receivers.is_some();
        let own_value_receivers = fetch.receivers.clone().filter(|_| fetch.takes_own);
        let skips_known = |it: &Subscription| !fetch.skips_known.overlapping(&it.filter).is_empty();
        let plan = if fetch.subscriptions.iter().all(skips_known) {
            ReplayPlan::Renewal
        } else {
            ReplayPlan::Plain(fetch.receivers.clone())
        };
        let mut again = self.fetch(fetch).await?;
        let is_denied = !again.is_empty();
        let (values, has_backlog) = {
            let mut state = retained.lock();
            let fetch = state.fetch();
            // A broker may grant the other spelling and send nothing for it.
            again.extend(
                fetch
                    .without_values()
                    .map(|it| (it.filter.clone(), it.clone())),
            );
            (fetch.values, fetch.passed_backlog)
        };
        if again.is_empty() {
            return Ok(values);
        }
        if retained.lock().tracker.flag_is_proof() {
            // Wait until an earlier replay has ended, or its remaining messages would be counted
            // for this one.
            await_pause(shared).await;
            retained.lock().is_resuming = false;
        }
        let arrived = || retained.lock().tracker.arrived();
        let (before, asked): (_, Vec<_>) = (arrived(), again.values().cloned().collect());
        for request in asked.chunks(MAX_FILTERS_PER_REQUEST) {
            if is_requested {
                let (mut echoes, now) = (shared.writer.retained_echoes(), shared.clock.monotonic());
                echoes.expect_own(
                    request,
                    own_value_receivers.clone().unwrap_or_default(),
                    now,
                );
            }
            subscribe_each(shared, request, &plan).await?;
        }
        if !is_denied {
            await_ping(shared, shared.acks.line.ping()).await?;
        }
        if is_requested && (is_denied || has_backlog || arrived() > before) {
            await_pause(shared).await;
        }
        if !is_denied && arrived() == before {
            // These filters have no retained messages, so later messages are live.
            retained.lock().tracker.forget(|it| again.contains_key(it));
        }
        Ok(values + arrived() - before)
    }

    /// Gets the retained messages with subscriptions of their own. Returns the live subscriptions
    /// for which that is not possible.
    async fn fetch(
        &mut self,
        fetch: Fetch,
    ) -> Result<BTreeMap<TopicFilter, Subscription>, SubscribeError> {
        let (shared, retained) = (self.shared, &self.shared.retained);
        let delay = retained.lock().next_delay(shared.clock.monotonic());
        if !delay.is_zero() {
            sleep(delay).await;
        }
        let (asked, is_for_all) = (fetch.subscriptions.clone(), fetch.receivers.is_none());
        let spellings = self.spellings(&asked);
        self.stale.add_temporary(shared, &spellings).await;
        {
            let (mut state, now) = (retained.lock(), shared.clock.monotonic());
            let is_replaced = |earlier: &Fetch| {
                !fetch.is_repetition()
                    && earlier.subscriptions == asked
                    && earlier.receivers == fetch.receivers
            };
            state
                .fetches
                .retain(|_, it| it.needs_check() && !is_replaced(it));
            state.fetch_number = state.fetch_number.wrapping_add(1);
            for asked in asked
                .iter()
                .filter(|_| is_for_all && !fetch.is_repetition())
            {
                state.sent_to_all.insert(asked.filter.clone(), now);
            }
            *state.fetch() = fetch;
        }
        let mut granted = BTreeSet::new();
        for request in spellings.chunks(MAX_FILTERS_PER_REQUEST) {
            granted.extend(subscribe_for_values(shared, request).await?);
        }
        // Some brokers send the retained messages in the background.
        let mut values = 0;
        while values != retained.lock().fetch().values {
            values = retained.lock().fetch().values;
            sleep(QUEUE_PAUSE).await;
            await_ping(shared, shared.acks.line.ping()).await?;
        }
        retained.lock().is_unsubscribing = !granted.is_empty();
        self.stale.end_temporary(shared).await?;
        if !granted.is_empty() {
            await_ping(shared, shared.acks.line.ping()).await?;
            retained.lock().is_unsubscribing = false;
        }
        let is_fetched = |filter: &TopicFilter| {
            respelled(filter).is_some_and(|all| all.iter().all(|it| granted.contains(it)))
        };
        let mut state = retained.lock();
        state.fetch().ended = Some(shared.clock.monotonic());
        state.tracker.forget(is_fetched);
        state.interruptions = 0;
        if values > 0 {
            state.stalls = 0;
        }
        let denied = asked.into_iter().filter(|it| !is_fetched(&it.filter));
        Ok(denied.map(|it| (it.filter.clone(), it)).collect())
    }

    /// The subscriptions that fetch the retained messages of `asked`, as far as they replace no
    /// other one.
    fn spellings(&self, asked: &[Subscription]) -> Vec<Subscription> {
        let (state, taken) = (self.shared.retained.lock(), self.stale.all_filters());
        if !state.can_fetch
            || state.closes >= DELAYS_AFTER_CLOSES.len()
            || state.stalls >= MAX_FAILURES
        {
            return Vec::new();
        }
        let most = self.shared.config.limits.max_filters.unwrap_or(usize::MAX);
        let mut all = Vec::new();
        for &Subscription {
            ref filter,
            no_local,
            ..
        } in asked
        {
            let (others, qos) = (respelled(filter).unwrap_or_default(), QoS::AtMostOnce);
            if taken.len() + all.len() + others.len() <= most
                && !others.iter().any(|it| taken.contains(it.as_str()))
            {
                all.extend(others.into_iter().map(|filter| Subscription {
                    filter,
                    qos,
                    no_local,
                }));
            }
        }
        all
    }
}

/// Sends one SUBSCRIBE of a fetch, and waits for its retained messages. Returns the granted
/// filters.
async fn subscribe_for_values(
    shared: &ReaderShared,
    request: &[Subscription],
) -> Result<Vec<TopicFilter>, SubscribeError> {
    let (line, retained) = (&shared.acks.line, &shared.retained);
    let (oldest, identifier) = (
        line.unacknowledged().start,
        NonZeroU32::new(retained.lock().identifier()),
    );
    // This future is dropped if the broker closes the connection.
    retained.lock().closes += 1;
    let requested_at = shared.clock.monotonic();
    retained.lock().requested_at = requested_at;
    let codes = subscribe(shared, request, &ReplayPlan::Fetch, identifier).await?;
    let open = line.unacknowledged().end.saturating_sub(oldest);
    let may_be_full = open * 2 >= shared.config.window(0).messages.min(SMALL_WINDOW);
    retained.lock().fetch().passed_backlog |= may_be_full;
    let mut granted = Vec::new();
    for (asked, code) in request.iter().zip(codes) {
        if code.is_refusal() {
            info!(
                event = "retained_fetch_refused",
                session = %shared.config.name,
                filter = asked.filter.as_str(),
                reason = %code,
                "the broker refuses a filter that fetches retained messages; the bridge gets them \
                 with the filter of the route, where they look like live messages"
            );
        } else {
            granted.push(asked.filter.clone());
        }
    }
    if granted.len() == request.len() {
        retained.lock().closes = 0;
    }
    // If the broker has dropped the first PINGRESP with some retained messages, one answer stays
    // missing.
    await_ping(shared, line.ping()).await?;
    retained.lock().closes = 0;
    let took = shared.clock.monotonic().saturating_sub(requested_at);
    if took > SLOW_FETCH && retained.lock().fetch().values > 0 {
        retained.lock().was_slow = true;
        warn!(
            event = "retained_fetch_slow",
            session = %shared.config.name,
            seconds = took.as_secs(),
            "live messages have waited behind the retained messages; the broker has dropped some if its \
             queue has no room for this time; raise its limit, and set drop_counter to see such losses"
        );
    }
    Ok(granted)
}

/// Waits until the broker has answered `count` pings.
async fn await_ping(shared: &ReaderShared, count: u64) -> Result<(), SubscribeError> {
    let line = &shared.acks.line;
    let values = || shared.retained.lock().fetch().values;
    let mut silence = Duration::ZERO;
    loop {
        let before = (values(), line.fragments());
        if timeout(PAUSE, line.until(|client| client.pings().start >= count))
            .await
            .is_ok()
        {
            return Ok(());
        }
        silence += PAUSE;
        if (values(), line.fragments()) != before || !line.listening.load(Ordering::Relaxed) {
            silence = Duration::ZERO;
        }
        let is_large = values() >= USUAL_QUEUE_LIMIT;
        if silence >= shared.config.answer_timeout || (is_large && silence >= PING_TIMEOUT) {
            // Other packets may be missing too, and only a new connection brings them again.
            log_incomplete(shared, None);
            let mut state = shared.retained.lock();
            state.stalls = state.stalls.saturating_add(1);
            return Err(SubscribeError::Dropped);
        }
    }
}

/// Lets the queued messages of a resumed session arrive before a SUBSCRIBE whose replays are dropped.
/// aedes keeps their retain flags, and would send the SUBACK amid them.
pub(in crate::receive) async fn await_queue(shared: &ReaderShared) {
    let line = &shared.acks.line;
    for _ in 0..MAX_QUEUE_PAUSES {
        let (before, is_idle) = (line.received_count(), line.is_fully_acknowledged());
        sleep(QUEUE_PAUSE).await;
        if is_idle && line.received_count() == before {
            return shared.retained.lock().tracker.drained();
        }
    }
}

/// Waits for the end of a replay whose last retained message has no mark.
async fn await_pause(shared: &ReaderShared) {
    let arrived = || shared.retained.lock().tracker.arrived();
    let start = shared.clock.monotonic();
    let waited = || shared.clock.monotonic().saturating_sub(start);
    while waited() < shared.config.answer_timeout {
        // The broker sends the rest of its queue only when it has the acknowledgements.
        let (before, is_idle) = (arrived(), shared.acks.line.is_fully_acknowledged());
        sleep(PAUSE).await;
        if arrived() == before && is_idle {
            return shared.retained.lock().tracker.drained();
        }
        if arrived() == before && waited() >= BUSY_PAUSE {
            return;
        }
    }
}

pub(in crate::receive) fn log_incomplete(shared: &ReaderShared, filter: Option<&TopicFilter>) {
    warn!(
        event = "retained_incomplete",
        session = %shared.config.name,
        filter = filter.map(TopicFilter::as_str),
        "the broker may have dropped retained messages, because they exceed its queue for the bridge; \
         with Mosquitto, raise max_queued_messages above their number, and then run \
         `mqtt-bridge resync ROUTE`"
    );
}
