//! Asks the broker for its retained values: with a subscription, on request, and when the broker may
//! have dropped some. For the design see `docs/adr/0035-retained-values-are-fetched-again.md`.

use std::collections::{BTreeSet, VecDeque};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bridge_core::{
    FilterTrie, QoS, ReasonCode, RetainedError, RetainedRequest, SourceState, Subscription,
    TopicFilter,
};
use bridge_mqtt::{ConnAck, Protocol, RetainHandling};
use tokio::sync::{Notify, oneshot};
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::ReaderShared;
use super::replays::{Receivers, ReplayTracker, USUAL_QUEUE_LIMIT};
use crate::SessionConfig;
use crate::connection::{SharedClient, SubscribeError};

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
pub(super) const PING_TIMEOUT: Duration = Duration::from_secs(3);
/// After this many requests in a row with [`RetainHandling::AtQos0`] and without an answer, the
/// broker is taken for one that does not accept a filter twice.
const MAX_UNANSWERED: u8 = 2;
/// The Topic Alias Maximum in the CONNACK of Mosquitto, unless `max_topic_alias` changes it.
const MOSQUITTO_TOPIC_ALIASES: u16 = 10;

/// What a SUBSCRIBE asks about retained values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ReplayPlan {
    /// The broker has the subscription, and sends no values.
    Existing,
    /// The subscription is new, and all bindings get its values.
    New,
    /// No binding wants the values.
    Never,
    /// The broker sends the values as usual.
    Plain(Receivers),
    /// The broker sends the values with QoS 0, so that they can be told from live messages. The
    /// SUBSCRIBE names the filter twice, which is only known to be safe at Mosquitto.
    AtQos0(Receivers),
}

/// The state of a session that concerns retained values.
#[derive(Debug)]
pub(super) struct RetainedFetcher {
    state: Mutex<FetcherState>,
    /// Notified when a fetch may be due.
    due: Notify,
}

#[derive(Debug)]
pub(super) struct FetcherState {
    pub(super) tracker: ReplayTracker,
    requests: VecDeque<(RetainedRequest, oneshot::Sender<Result<u64, RetainedError>>)>,
    /// The subscriptions that the broker certainly has, if it resumes the session.
    pub(super) broker_subscriptions: Vec<Subscription>,
    /// The same from the run before, until the first attempt to connect has ended.
    pub(super) subscriptions_at_stop: Vec<Subscription>,
    /// The broker of this connection has answered the CONNECT like Mosquitto.
    is_like_mosquitto: bool,
    unanswered: u8,
}

/// A fetch that is due.
#[derive(Debug)]
pub(super) enum Fetch {
    /// The broker may have dropped values of this filter, which were meant for these bindings.
    Rest(TopicFilter, Receivers),
    Requested(RetainedRequest, oneshot::Sender<Result<u64, RetainedError>>),
}

// === impl ReplayPlan ===

impl ReplayPlan {
    /// The plan for a second SUBSCRIBE, if the broker may have taken only one of the two equal
    /// filters of a [`Self::AtQos0`]: the one without values, or the one with QoS 0.
    pub(super) fn repair(
        &self,
        shared: &ReaderShared,
        asked: &Subscription,
        code: ReasonCode,
    ) -> Option<Self> {
        let Self::AtQos0(receivers) = self else {
            return None;
        };
        let is_v5 = shared.config.protocol == Protocol::V5;
        if asked.qos == QoS::AtMostOnce || code.is_refusal() {
            None
        } else if is_v5 && !shared.retained.lock().tracker.knows_values(&asked.filter) {
            Some(Self::Plain(receivers.clone()))
        } else {
            let without_values = if is_v5 {
                Self::Never
            } else {
                Self::Plain(Some(Arc::default()))
            };
            (code == ReasonCode::SUCCESS).then_some(without_values)
        }
    }

    /// Whether the SUBSCRIBE names each filter once. Only such a packet may have several filters.
    pub(super) const fn is_plain(&self) -> bool {
        !matches!(self, Self::AtQos0(_))
    }

    /// Records that `request` is about to be sent, and returns its option.
    pub(super) fn begin(&self, shared: &ReaderShared, request: &[Subscription]) -> RetainHandling {
        let (handling, receivers) = match self {
            Self::Existing => return RetainHandling::IfNew,
            Self::Never => return RetainHandling::Never,
            Self::New => (RetainHandling::IfNew, &None),
            Self::Plain(receivers) => (RetainHandling::Always, receivers),
            Self::AtQos0(receivers) => (RetainHandling::AtQos0, receivers),
        };
        let at_qos0 = handling == RetainHandling::AtQos0;
        let mut state = shared.retained.lock();
        state.unanswered = state.unanswered.saturating_add(at_qos0.into());
        for asked in request {
            state.tracker.request(asked, receivers.clone(), at_qos0);
        }
        handling
    }
}

// === impl RetainedFetcher ===

impl RetainedFetcher {
    pub(super) fn new(config: &SessionConfig) -> Self {
        Self {
            state: Mutex::new(FetcherState {
                tracker: ReplayTracker::new(config.protocol, config.bridge_bit),
                requests: VecDeque::new(),
                broker_subscriptions: Vec::new(),
                subscriptions_at_stop: Vec::new(),
                is_like_mosquitto: false,
                unanswered: 0,
            }),
            due: Notify::new(),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, FetcherState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The broker has accepted a connection.
    pub(super) fn connected(&self, config: &SessionConfig, connack: &ConnAck, repeats_all: bool) {
        let mut state = self.lock();
        let at_stop = std::mem::take(&mut state.subscriptions_at_stop);
        if !connack.session_present {
            state.broker_subscriptions.clear();
        } else if repeats_all {
            state.broker_subscriptions = at_stop;
        }
        state.is_like_mosquitto = config.preset.is_none()
            && match config.protocol {
                Protocol::V311 => config.bridge_bit,
                Protocol::V5 => {
                    connack.topic_alias_maximum == MOSQUITTO_TOPIC_ALIASES
                        && connack.subscription_ids_available
                }
            };
    }

    /// Whether the broker of this connection has answered the CONNECT like Mosquitto.
    pub(super) fn is_like_mosquitto(&self) -> bool {
        self.lock().is_like_mosquitto
    }

    /// The plan for values that only `receivers` need. Where the plain form cannot tell them from
    /// live messages, all bindings get them.
    pub(super) fn plan_for(&self, receivers: Receivers) -> ReplayPlan {
        let state = self.lock();
        if state.is_like_mosquitto && state.unanswered < MAX_UNANSWERED {
            ReplayPlan::AtQos0(receivers)
        } else {
            ReplayPlan::Plain(receivers)
        }
    }

    /// A retained message has arrived.
    pub(super) fn notify_if_cut(&self) {
        if self.lock().tracker.maybe_cut().is_some() {
            self.due.notify_one();
        }
    }

    /// The connection has ended, or the attempt to connect.
    pub(super) fn disconnected(&self, now: Duration) {
        let mut state = self.lock();
        state.tracker.disconnected(now);
        for (_, done) in state.requests.drain(..) {
            // The caller may have stopped waiting.
            let _ = done.send(Err(RetainedError::Disconnected));
        }
    }

    /// The next fetch. The future can be dropped without missing one.
    pub(super) async fn next(&self, line: &SharedClient) -> Fetch {
        let mut idle_since = None;
        loop {
            let (now, is_idle) = (line.now(), line.is_fully_acknowledged());
            let is_cut = {
                let mut state = self.lock();
                if let Some((cut, receivers, last_at)) = state.tracker.maybe_cut() {
                    // The broker sends the rest of its queue only when it has the acknowledgements.
                    let is_over = idle_since.is_some_and(|idle| last_at <= idle);
                    if is_over || now >= last_at + BUSY_PAUSE || !state.requests.is_empty() {
                        return Fetch::Rest(cut.clone(), receivers.clone());
                    }
                    true
                } else if let Some((request, done)) = state.requests.pop_front() {
                    return Fetch::Requested(request, done);
                } else {
                    false
                }
            };
            idle_since = (is_cut && is_idle).then_some(now);
            if is_cut {
                sleep(PAUSE).await;
            } else {
                self.due.notified().await;
            }
        }
    }
}

/// See [`Source::fetch_retained`](bridge_core::Source::fetch_retained).
pub(super) async fn request(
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

/// Waits for the values behind the SUBACK of a [`ReplayPlan::AtQos0`].
pub(super) async fn await_values(
    shared: &ReaderShared,
    filter: &TopicFilter,
) -> Result<(), SubscribeError> {
    let line = &shared.acks.line;
    shared.retained.lock().unanswered = 0;
    let arrived = || shared.retained.lock().tracker.progress(filter).arrived;
    let progress = || (arrived(), line.fragments());
    let mut silence = Duration::ZERO;
    loop {
        let before = progress();
        let ended = line.until(|_| !shared.retained.lock().tracker.awaits_ping());
        if timeout(PAUSE, ended).await.is_ok() {
            return match shared.state.get() {
                SourceState::Down => Err(SubscribeError::Ended),
                SourceState::Connected | SourceState::Subscribed => Ok(()),
            };
        }
        silence += PAUSE;
        if progress() != before || !line.listening.load(Ordering::Relaxed) {
            silence = Duration::ZERO;
        }
        if arrived() >= USUAL_QUEUE_LIMIT && silence >= PING_TIMEOUT {
            // Other packets may be missing too, and only a new connection brings them again.
            shared.retained.lock().tracker.ping_answered();
            return Err(SubscribeError::Dropped);
        }
        if silence >= shared.config.answer_timeout {
            return Err(SubscribeError::Unanswered);
        }
    }
}

// === impl Fetch ===

impl Fetch {
    /// Fetches the values. `subscribe` subscribes again to one of the `granted` subscriptions, and
    /// returns whether the broker has granted it. `places` has the indexes of `granted`.
    pub(super) async fn run<F: Future<Output = Result<bool, SubscribeError>>>(
        self,
        shared: &ReaderShared,
        granted: &[Subscription],
        places: &FilterTrie<usize>,
        subscribe: impl Fn(Subscription, ReplayPlan) -> F,
    ) -> Result<(), SubscribeError> {
        match self {
            Self::Rest(cut, receivers) => {
                let asked = granted.iter().find(|asked| asked.filter == cut);
                let Some(asked) = asked.filter(|_| may_fetch_rest(shared)) else {
                    shared.retained.lock().tracker.give_up(&cut);
                    return Ok(());
                };
                let dropped = shared.counters.dropped_qos0.get();
                let result = subscribe(asked.clone(), ReplayPlan::AtQos0(receivers)).await;
                let is_complete = result.is_ok() && dropped == shared.counters.dropped_qos0.get();
                if !matches!(result, Err(SubscribeError::Ended)) {
                    log_rest(shared, &cut, is_complete);
                }
                result.map(drop)
            }
            Self::Requested(request, done) => {
                let mut values = 0;
                let found = overlapping(granted, places, &request.filters);
                let result = fetch(shared, &found, &request, subscribe, &mut values).await;
                // The caller may have stopped waiting.
                let _ = done.send(match result {
                    Ok(result) => result,
                    Err(SubscribeError::Dropped) => Err(RetainedError::Incomplete { values }),
                    Err(_) => Err(RetainedError::Interrupted),
                });
                result.map(drop)
            }
        }
    }
}

/// The `granted` subscriptions that may overlap one of `filters`, in their order.
fn overlapping(
    granted: &[Subscription],
    places: &FilterTrie<usize>,
    filters: &[TopicFilter],
) -> Vec<Subscription> {
    let found = filters.iter().flat_map(|filter| places.overlapping(filter));
    let found: BTreeSet<usize> = found.collect();
    let found = found.into_iter().filter_map(|place| granted.get(place));
    found.cloned().collect()
}

/// Fetches the values of a request, and counts them in `values`.
async fn fetch<F: Future<Output = Result<bool, SubscribeError>>>(
    shared: &ReaderShared,
    granted: &[Subscription],
    request: &RetainedRequest,
    subscribe: impl Fn(Subscription, ReplayPlan) -> F,
    values: &mut u64,
) -> Result<Result<u64, RetainedError>, SubscribeError> {
    let dropped = shared.counters.dropped_qos0.get();
    let mut is_granted = false;
    // Of overlapping subscriptions, any one may be the one whose copy is taken.
    for asked in granted {
        let filter = &asked.filter;
        let mut wanted = request.filters.iter();
        if filter.share_group().is_some() || !wanted.any(|wanted| wanted.overlaps(filter)) {
            continue;
        }
        let is_sent = |since| shared.retained.lock().tracker.is_sent_since(filter, since);
        if request.unless_sent_since.is_some_and(is_sent) {
            is_granted = true;
            continue;
        }
        let receivers = Some(request.bindings.clone());
        let plan = shared.retained.plan_for(receivers.clone());
        if shared.retained.lock().tracker.undrained() > 0 {
            // The rest of an earlier replay would be taken for this one.
            await_pause(shared, filter).await;
        }
        shared.writer.retained_echoes().take_all();
        let result = subscribe(asked.clone(), plan).await;
        let new = || shared.retained.lock().tracker.progress(filter).new;
        if result == Ok(true) && !shared.retained.lock().tracker.was_marked(filter) {
            await_pause(shared, filter).await;
        }
        *values += new();
        is_granted |= result?;
        let is_this = |(cut, to, _): (&_, &_, _)| cut == filter && to == &receivers;
        let is_cut = shared
            .retained
            .lock()
            .tracker
            .maybe_cut()
            .is_some_and(is_this);
        if is_cut && may_fetch_rest(shared) {
            let result = subscribe(asked.clone(), ReplayPlan::AtQos0(receivers)).await;
            *values += new();
            result?;
        }
    }
    Ok(if !is_granted {
        Err(RetainedError::Refused)
    } else if dropped != shared.counters.dropped_qos0.get() {
        Err(RetainedError::Incomplete { values: *values })
    } else {
        Ok(*values)
    })
}

/// Whether a replay that has reached the queue limit of Mosquitto is repeated with QoS 0.
fn may_fetch_rest(shared: &ReaderShared) -> bool {
    shared.config.preset.is_none() && shared.retained.lock().unanswered < MAX_UNANSWERED
}

/// Lets the queued messages of a resumed session arrive before a SUBSCRIBE whose replays are dropped.
/// aedes keeps their retain flags, and would send the SUBACK amid them.
pub(super) async fn await_queue(shared: &ReaderShared) {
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
async fn await_pause(shared: &ReaderShared, filter: &TopicFilter) {
    let arrived = || {
        let tracker = &shared.retained.lock().tracker;
        (tracker.progress(filter).arrived, tracker.undrained())
    };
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

fn log_rest(shared: &ReaderShared, filter: &TopicFilter, is_complete: bool) {
    let values = shared.retained.lock().tracker.progress(filter).new;
    let has_gaps = shared.retained.lock().tracker.has_gaps(filter);
    let (session, filter) = (&shared.config.name, filter.as_str());
    if !is_complete || has_gaps {
        warn!(
            event = "retained_incomplete",
            %session,
            filter,
            "not all retained values of this filter have arrived; with Mosquitto, raise \
             max_queued_messages above their number, and then run `mqtt-bridge resync ROUTE`"
        );
    } else if values > 0 {
        warn!(
            event = "retained_over_queue_limit",
            %session,
            filter,
            values,
            "the broker has dropped retained values, and perhaps live messages, because its queue \
             for the bridge was full; the bridge has fetched further values with QoS 0, but on a slow \
             line some may still be missing; with Mosquitto, raise max_queued_messages above the \
             number of retained values, and then run `mqtt-bridge resync ROUTE`"
        );
    }
}
