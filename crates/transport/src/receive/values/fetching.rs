//! Asks the broker for its retained values. For the design see
//! `docs/adr/0054-retained-values-have-a-subscription-of-their-own.md`.
//!
//! ```text
//!   SUBSCRIBE (other spelling, QoS 0) ─► values ─► PINGRESP ─► UNSUBSCRIBE ─► PINGRESP
//!        └─ impossible, refused, or no value ─► the live subscription is made again
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::pending;
use std::num::NonZeroU32;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{
    Acknowledge, FilterTrie, Message, QoS, RetainedError, RetainedReplay, RetainedRequest,
    SourceState, Subscription, TopicFilter,
};
use bridge_mqtt::{ConnAck, Protocol, RetainHandling};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::fetched::{FIRST_FETCH_IDENTIFIER, Fetch, respelled};
use super::replays::{Receivers, ReplayTracker, USUAL_QUEUE_LIMIT};
use crate::SessionConfig;
use crate::connection::SubscribeError;
use crate::receive::subscribe::planner::MAX_FILTERS_PER_REQUEST;
use crate::receive::subscribe::stale::StaleSubscriptions;
use crate::receive::subscribe::subscribing::{subscribe, subscribe_each};
use crate::receive::{ReaderShared, backlog};

/// A replay without a mark at its end counts as complete after a pause of this length.
const PAUSE: Duration = Duration::from_millis(500);
/// The same, while other messages keep the session busy.
const BUSY_PAUSE: Duration = Duration::from_secs(5);
/// The queue of a resumed session counts as sent after a pause of this length.
const QUEUE_PAUSE: Duration = Duration::from_millis(100);
/// How many such pauses a SUBSCRIBE waits at most.
const MAX_QUEUE_PAUSES: usize = 10;
/// How long the PINGRESP may be late after very many values. Mosquitto drops it if they have filled
/// its output.
pub(in crate::receive) const PING_TIMEOUT: Duration = Duration::from_secs(3);
/// The smallest window that brokers have by default. A backlog waits only behind a full window.
const SMALL_WINDOW: u64 = 20;
/// How often in a row a fetch may fail in the same way. A single failure may be the line's.
pub(in crate::receive) const MAX_FAILURES: u8 = 2;
/// The longest delay before an interrupted fetch is retried.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(4);
/// How long a connection has to last before a fetch, after so many closes on it. A line that breaks is
/// unlikely to hit all three attempts. After them, the fetch counts as denied.
const DELAYS_AFTER_CLOSES: [Duration; 3] = [
    Duration::ZERO,
    Duration::from_secs(1),
    Duration::from_secs(5),
];
/// After this time, a fetch that counts as denied gets one more attempt.
const DENIED_FOR: Duration = Duration::from_secs(600);
/// Live messages wait behind the values. A fetch that takes longer than this is reported.
const SLOW_FETCH: Duration = Duration::from_secs(3);

type FetchReply = oneshot::Sender<Result<u64, RetainedError>>;

/// What a SUBSCRIBE asks about retained values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::receive) enum ReplayPlan {
    /// The broker has the subscription, and sends no values.
    Existing,
    /// The subscription may be new, and then all bindings get its values.
    New,
    /// No binding wants the values, or a fetch brings them.
    Never,
    /// The broker sends the values on the live subscription.
    Plain(Receivers),
    /// Like [`Self::Plain`] for all bindings, in place of a fetch that leaves out known values.
    Renewal,
    /// The subscription exists only for the values.
    Fetch,
}

/// The state of a session that concerns retained values.
#[derive(Debug)]
pub(in crate::receive) struct RetainedFetcher {
    state: Mutex<FetcherState>,
    /// Notified when a request has arrived.
    due: Notify,
}

#[derive(Debug, Default)]
pub(in crate::receive) struct FetcherState {
    pub(in crate::receive) tracker: ReplayTracker,
    requests: VecDeque<(RetainedRequest, FetchReply)>,
    /// The subscriptions that the broker certainly has, if it resumes the session.
    pub(in crate::receive) broker_subscriptions: Vec<Subscription>,
    /// The same from the run before, until the first attempt to connect has ended.
    pub(in crate::receive) subscriptions_at_stop: Vec<Subscription>,
    /// The broker of this connection supports subscription identifiers and wildcards.
    pub(in crate::receive) can_fetch: bool,
    /// The latest replay is a [`ReplayPlan::Renewal`], so a value with our mark is only an echo.
    pub(in crate::receive) skips_own_values: bool,
    /// The queued messages of a resumed session may still come before a SUBACK.
    is_resuming: bool,
    /// The subscriptions of a fetch are ending. RabbitMQ still sends the copies that it had made for
    /// them, but without their identifier.
    pub(in crate::receive) is_unsubscribing: bool,
    /// The fetches that are not over, by identifier.
    fetches: BTreeMap<u32, Fetch>,
    fetch_number: u8,
    /// Each value of the running fetch gets a clone, see [`FetchedAckHandle`].
    pub(in crate::receive) unsettled: Option<mpsc::Sender<()>>,
    /// When the broker last began to send the values of a filter to all bindings.
    pub(in crate::receive) sent_to_all: BTreeMap<TopicFilter, Duration>,
    /// How many connections in a row have ended on a fetch that was not granted.
    closes: usize,
    /// How many connections in a row have ended on the UNSUBSCRIBE of a fetch.
    pub(in crate::receive) unsubscribe_closes: u8,
    /// When the latest fetch was requested.
    requested_at: Duration,
    /// How many fetches in a row have lost their PINGRESP.
    stalls: u8,
    /// How many fetches in a row have ended amid their values.
    interruptions: u32,
    /// A fetch on this connection has taken longer than [`SLOW_FETCH`].
    pub(in crate::receive) was_slow: bool,
    /// How many QoS 0 messages the reader had dropped when a fetch was last incomplete.
    dropped_qos0: u64,
}

/// A fetch that is due.
#[derive(Debug)]
pub(in crate::receive) enum FetchJob {
    Requested(RetainedRequest, FetchReply),
    /// The backlog that the fetch with this identifier has overtaken has arrived.
    Check(u32),
}

/// Fetches values on one connection.
pub(in crate::receive) struct FetchRunner<'a, 'b> {
    pub(in crate::receive) shared: &'a ReaderShared,
    pub(in crate::receive) stale: &'a mut StaleSubscriptions<'b>,
    pub(in crate::receive) granted: &'a [Subscription],
}

/// Acknowledges a fetched value. The channel closes when all values have settled, and gets a
/// message if one has not.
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

// === impl ReplayPlan ===

impl ReplayPlan {
    /// Records that `request` is about to be sent, and returns its option.
    pub(in crate::receive) fn begin(
        &self,
        shared: &ReaderShared,
        request: &[Subscription],
    ) -> RetainHandling {
        let (handling, receivers) = match self {
            Self::Existing => return RetainHandling::IfNew,
            Self::Never => return RetainHandling::Never,
            Self::Fetch => {
                shared.writer.retained_echoes().fetching();
                return RetainHandling::Fetch;
            }
            Self::New => (RetainHandling::IfNew, &None),
            Self::Plain(receivers) => (RetainHandling::Always, receivers),
            Self::Renewal => {
                shared
                    .writer
                    .retained_echoes()
                    .renewing(shared.clock.monotonic());
                (RetainHandling::Always, &None)
            }
        };
        let is_for_all = receivers.is_none() && !shared.writer.retained_echoes().expects_echoes();
        let (mut state, now) = (shared.retained.lock(), shared.clock.monotonic());
        state.skips_own_values = *self == Self::Renewal;
        for asked in request {
            state.tracker.request(&asked.filter, receivers.clone());
            if is_for_all && !(state.is_resuming && *self == Self::New) {
                state.sent_to_all.insert(asked.filter.clone(), now);
            }
        }
        if !(state.is_resuming && state.tracker.flag_is_proof()) {
            // A broker may send the values before the SUBACK (MQTT 3.1.1 §3.8.4).
            state.tracker.begin(true, now);
        }
        handling
    }
}

// === impl RetainedFetcher ===

impl RetainedFetcher {
    pub(in crate::receive) fn new(config: &SessionConfig) -> Self {
        let tracker = ReplayTracker::new(config.protocol == Protocol::V311 && !config.bridge_bit);
        let state = Mutex::new(FetcherState {
            tracker,
            ..FetcherState::default()
        });
        Self {
            state,
            due: Notify::new(),
        }
    }

    pub(in crate::receive) fn lock(&self) -> MutexGuard<'_, FetcherState> {
        self.state.lock()
    }

    /// The broker has accepted a connection.
    pub(in crate::receive) fn connected(&self, connack: &ConnAck, repeats_all: bool) {
        let mut state = self.lock();
        let at_stop = std::mem::take(&mut state.subscriptions_at_stop);
        if !connack.session_present {
            state.broker_subscriptions.clear();
        } else if repeats_all {
            state.broker_subscriptions = at_stop;
        }
        state.is_resuming = connack.session_present;
        state.can_fetch = connack.subscription_ids_available && connack.wildcards_available;
    }

    /// The connection has ended, or the attempt to connect.
    pub(in crate::receive) fn disconnected(&self) {
        let mut state = self.lock();
        state.tracker.disconnected();
        state.was_slow = false;
        state.is_unsubscribing = false;
        let is_interrupted = |fetch: &Fetch| fetch.ended.is_none() && fetch.values > 0;
        state.interruptions += u32::from(state.fetches.values().any(is_interrupted));
        state
            .fetches
            .retain(|_, fetch| fetch.ended.is_some() && fetch.needs_check());
        for (_, done) in state.requests.drain(..) {
            // The caller may have stopped waiting.
            let _ = done.send(Err(RetainedError::Disconnected));
        }
    }
}

impl FetcherState {
    /// Records a message of a live subscription. Returns who gets it, if it is known to be a replay.
    pub(in crate::receive) fn live(
        &mut self,
        message: &Message,
        now: Duration,
    ) -> Option<RetainedReplay> {
        self.fetches.retain(|_, fetch| !fetch.is_over(now));
        for fetch in self.fetches.values_mut().filter(|_| message.retain) {
            fetch.live(message);
        }
        self.tracker.classify(message, now)
    }

    /// Records a message that has only identifiers of fetches. If it is a value to forward, this
    /// returns who gets it, and whether a known value of a two-way route is left out.
    pub(in crate::receive) fn fetched(
        &mut self,
        message: &Message,
        identifier: u32,
    ) -> Option<(RetainedReplay, bool)> {
        let fetch = self
            .fetches
            .get_mut(&identifier)
            .filter(|_| message.retain)?;
        let skips_known = !fetch.skips_known.matching(&message.topic).is_empty();
        Some((fetch.value(message)?, skips_known))
    }

    /// Whether the inbox had no room for a fetch, and not for the first time. A reconnect would only
    /// repeat that. `dropped` is the number of all dropped QoS 0 messages.
    pub(in crate::receive) fn overflows_again(&mut self, dropped: u64) -> bool {
        (1..dropped).contains(&std::mem::replace(&mut self.dropped_qos0, dropped))
    }

    /// How long the next fetch waits, because earlier ones have ended with their connections.
    fn next_delay(&mut self, now: Duration) -> Duration {
        if now >= self.requested_at + DENIED_FOR {
            self.closes = self.closes.min(DELAYS_AFTER_CLOSES.len() - 1);
        }
        let after_closes = DELAYS_AFTER_CLOSES.get(self.closes).copied();
        let after_interruptions = MAX_RETRY_DELAY.min(PAUSE * self.interruptions.saturating_sub(1));
        after_closes.unwrap_or_default().max(after_interruptions)
    }

    fn identifier(&self) -> u32 {
        FIRST_FETCH_IDENTIFIER + u32::from(self.fetch_number)
    }

    /// The latest fetch.
    fn fetch(&mut self) -> &mut Fetch {
        self.fetches.entry(self.identifier()).or_default()
    }
}

/// The next job. The future can be dropped without missing one.
pub(in crate::receive) async fn next_job(shared: &ReaderShared) -> FetchJob {
    loop {
        let unchecked = {
            let mut state = shared.retained.lock();
            if let Some((request, done)) = state.requests.pop_front() {
                return FetchJob::Requested(request, done);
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

/// See [`Source::fetch_retained`](bridge_core::Source::fetch_retained).
pub(in crate::receive) async fn request(
    shared: &ReaderShared,
    request: RetainedRequest,
) -> Result<u64, RetainedError> {
    let mut filters = request.filters.iter();
    if filters.all(|filter| filter.share_group().is_some()) {
        return Err(RetainedError::Shared);
    }
    let (done, result) = oneshot::channel();
    {
        // The state is down before the requests of a lost connection are answered.
        let mut state = shared.retained.lock();
        if shared.state.get() == SourceState::Down {
            return Err(RetainedError::Disconnected);
        }
        state.requests.push_back((request, done));
    }
    shared.retained.due.notify_one();
    let result = shared.closed.run_until_cancelled(result).await;
    let result = result.and_then(Result::ok);
    result.unwrap_or(Err(RetainedError::Interrupted))
}

// === impl FetchRunner ===

impl FetchRunner<'_, '_> {
    /// Fetches the values that new subscriptions and bindings need. Returns the channel of their
    /// [`FetchedAckHandle`]s.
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
            FetchJob::Requested(request, done) => self.answer(request, done).await,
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
        done: FetchReply,
    ) -> Result<(), SubscribeError> {
        let (shared, retained) = (self.shared, &self.shared.retained);
        let wanted: FilterTrie<()> = request.filters.iter().map(|it| (it, ())).collect();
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
        let mut result = Ok(0);
        if !asked.is_empty() {
            // The limit of the broker may have been raised.
            let stalls = retained.lock().stalls.min(MAX_FAILURES - 1);
            retained.lock().stalls = stalls;
            shared.writer.retained_echoes().take_all();
            result = self.values(Fetch::new(asked, Some(request.bindings))).await;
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

    fn has_given_up(&self, result: Result<u64, SubscribeError>) -> bool {
        result == Err(SubscribeError::Dropped) && self.shared.retained.lock().stalls >= MAX_FAILURES
    }

    /// Fetches the values, or renews the live subscription. Returns the number of values.
    async fn values(&mut self, fetch: Fetch) -> Result<u64, SubscribeError> {
        let (shared, retained) = (self.shared, &self.shared.retained);
        let is_requested = fetch.receivers.is_some();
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
            // The rest of an earlier replay would be taken for this one.
            await_pause(shared).await;
            retained.lock().is_resuming = false;
        }
        let arrived = || retained.lock().tracker.arrived();
        let (before, asked): (_, Vec<_>) = (arrived(), again.values().cloned().collect());
        for request in asked.chunks(MAX_FILTERS_PER_REQUEST) {
            subscribe_each(shared, request, &plan).await?;
        }
        if !is_denied {
            await_ping(shared, shared.acks.line.ping()).await?;
        }
        if is_requested && (is_denied || has_backlog || arrived() > before) {
            await_pause(shared).await;
        }
        if !is_denied && arrived() == before {
            // These filters have no values, so later messages are live.
            retained.lock().tracker.forget(|it| again.contains_key(it));
        }
        Ok(values + arrived() - before)
    }

    /// Gets the values with subscriptions of their own. Returns the live subscriptions for which
    /// that is not possible.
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
        // Some brokers send the values in the background.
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

    /// The subscriptions that fetch the values of `asked`, as far as they replace no other one.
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

/// Sends one SUBSCRIBE of a fetch, and waits for its values. Returns the granted filters.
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
                "the broker refuses a filter that fetches retained values; the bridge gets them \
                 with the filter of the route, where they look like live messages"
            );
        } else {
            granted.push(asked.filter.clone());
        }
    }
    if granted.len() == request.len() {
        retained.lock().closes = 0;
    }
    // If the broker has dropped the first PINGRESP with some values, one answer stays missing.
    await_ping(shared, line.ping()).await?;
    retained.lock().closes = 0;
    let took = shared.clock.monotonic().saturating_sub(requested_at);
    if took > SLOW_FETCH && retained.lock().fetch().values > 0 {
        retained.lock().was_slow = true;
        warn!(
            event = "retained_fetch_slow",
            session = %shared.config.name,
            seconds = took.as_secs(),
            "live messages have waited behind the retained values; the broker has dropped some if its \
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

/// Waits for the end of a replay whose last value has no mark.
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
        "the broker may have dropped retained values, because they exceed its queue for the bridge; \
         with Mosquitto, raise max_queued_messages above their number, and then run \
         `mqtt-bridge resync ROUTE`"
    );
}
