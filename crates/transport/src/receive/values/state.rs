//! What a session knows about its retained messages, over all connections. Subscribing and fetching
//! both use it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Message, RetainedError, RetainedReplay, RetainedRequest, Subscription, TopicFilter,
};
use bridge_mqtt::{ConnAck, Protocol, RetainHandling};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, mpsc, oneshot};

use super::fetched::{FIRST_FETCH_IDENTIFIER, Fetch};
use super::replays::{Receivers, ReplayTracker};
use crate::SessionConfig;
use crate::receive::ReaderShared;

/// A replay without a mark at its end counts as complete after a pause of this length.
pub(super) const PAUSE: Duration = Duration::from_millis(500);
/// How often in a row a fetch may fail in the same way. The network may have caused a single
/// failure.
pub(in crate::receive) const MAX_FAILURES: u8 = 2;
/// The longest delay before an interrupted fetch is retried.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(4);
/// How long a connection has to last before a fetch, by the number of connections that have ended
/// during a fetch. Network failures are unlikely to hit all three attempts, so after them the fetch
/// counts as denied.
pub(super) const DELAYS_AFTER_CLOSES: [Duration; 3] = [
    Duration::ZERO,
    Duration::from_secs(1),
    Duration::from_secs(5),
];
/// After this time, a fetch that counts as denied gets one more attempt.
const DENIED_FOR: Duration = Duration::from_secs(600);

/// Where the result of a requested fetch goes.
#[derive(Debug)]
pub(in crate::receive) struct FetchReply {
    /// Gets the number of retained messages when they have arrived.
    pub(super) done: oneshot::Sender<Result<u64, RetainedError>>,
    /// See [`FetcherState::unsettled`].
    pub(super) unsettled: mpsc::Sender<()>,
}

/// What a SUBSCRIBE asks about retained messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::receive) enum ReplayPlan {
    /// The broker has the subscription, and sends no retained messages.
    Existing,
    /// The subscription may be new, and then all bindings get its retained messages.
    New,
    /// No binding wants the retained messages, or a fetch brings them.
    Never,
    /// The broker sends the retained messages on the live subscription.
    Plain(Receivers),
    /// Like [`Self::Plain`] for all bindings, in place of a fetch that leaves out known retained
    /// messages.
    Renewal,
    /// The subscription exists only for the retained messages.
    Fetch,
}

/// The state of a session that concerns retained messages.
#[derive(Debug)]
pub(in crate::receive) struct RetainedFetcher {
    state: Mutex<FetcherState>,
    /// Notified when a request has arrived.
    pub(super) due: Notify,
}

#[derive(Debug, Default)]
pub(in crate::receive) struct FetcherState {
    pub(in crate::receive) tracker: ReplayTracker,
    pub(super) requests: VecDeque<(RetainedRequest, FetchReply)>,
    /// The subscriptions that the broker certainly has, if it resumes the session.
    pub(in crate::receive) broker_subscriptions: Vec<Subscription>,
    /// The same from the run before, until the first attempt to connect has ended.
    pub(in crate::receive) subscriptions_at_stop: Vec<Subscription>,
    /// The broker of this connection supports subscription identifiers and wildcards.
    pub(in crate::receive) can_fetch: bool,
    /// The latest replay is a [`ReplayPlan::Renewal`], so a retained message with our mark is only
    /// an echo.
    pub(in crate::receive) skips_own_values: bool,
    /// The queued messages of a resumed session may still come before a SUBACK.
    pub(super) is_resuming: bool,
    /// The subscriptions of a fetch are ending. RabbitMQ still sends the copies that it had made for
    /// them, but without their identifier.
    pub(in crate::receive) is_unsubscribing: bool,
    /// The fetches that are not over, by identifier.
    pub(super) fetches: BTreeMap<u32, Fetch>,
    pub(super) fetch_number: u8,
    /// Each retained message of the running fetch gets a clone, see
    /// [`FetchedAckHandle`](super::fetching::FetchedAckHandle).
    pub(in crate::receive) unsettled: Option<mpsc::Sender<()>>,
    /// When the broker last began to send the retained messages of a filter to all bindings.
    pub(in crate::receive) sent_to_all: BTreeMap<TopicFilter, Duration>,
    /// How many connections in a row have ended on a fetch that was not granted.
    pub(super) closes: usize,
    /// How many connections in a row have ended on the UNSUBSCRIBE of a fetch.
    pub(in crate::receive) unsubscribe_closes: u8,
    /// When the latest fetch was requested.
    pub(super) requested_at: Duration,
    /// How many fetches in a row have lost their PINGRESP.
    pub(super) stalls: u8,
    /// How many fetches in a row have ended amid their retained messages.
    pub(super) interruptions: u32,
    /// A fetch on this connection has taken longer than `SLOW_FETCH`.
    pub(in crate::receive) was_slow: bool,
    /// How many QoS 0 messages the reader had dropped when a fetch was last incomplete.
    dropped_qos0: u64,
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
                shared.writer.retained_echoes().requesting();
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
        shared.writer.retained_echoes().requesting();
        // For a restore or a resync, `FetchRunner` has made this call, with the receivers.
        if receivers.as_ref().is_none_or(|it| it.is_empty()) {
            let (mut echoes, now) = (shared.writer.retained_echoes(), shared.clock.monotonic());
            echoes.expect_own(request, Arc::default(), now);
        }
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
            // A broker may send the retained messages before the SUBACK (MQTT 3.1.1 §3.8.4).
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
        state.unsettled = None;
        for (_, reply) in state.requests.drain(..) {
            // The caller may have stopped waiting.
            let _ = reply.done.send(Err(RetainedError::Disconnected));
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

    /// Records a message that has only identifiers of fetches. If it is a retained message to
    /// forward, this returns who gets it, and its fetch.
    pub(in crate::receive) fn fetched(
        &mut self,
        message: &Message,
        identifier: u32,
    ) -> Option<(RetainedReplay, &Fetch)> {
        let fetch = self
            .fetches
            .get_mut(&identifier)
            .filter(|_| message.retain)?;
        Some((fetch.value(message)?, fetch))
    }

    /// Whether the inbox had no room for a fetch, and not for the first time. A reconnect would only
    /// repeat that. `dropped` is the number of all dropped QoS 0 messages.
    pub(in crate::receive) fn overflows_again(&mut self, dropped: u64) -> bool {
        (1..dropped).contains(&std::mem::replace(&mut self.dropped_qos0, dropped))
    }

    /// How long the next fetch waits, because earlier ones have ended with their connections.
    pub(super) fn next_delay(&mut self, now: Duration) -> Duration {
        if now >= self.requested_at + DENIED_FOR {
            self.closes = self.closes.min(DELAYS_AFTER_CLOSES.len() - 1);
        }
        let after_closes = DELAYS_AFTER_CLOSES.get(self.closes).copied();
        let after_interruptions = MAX_RETRY_DELAY.min(PAUSE * self.interruptions.saturating_sub(1));
        after_closes.unwrap_or_default().max(after_interruptions)
    }

    pub(super) fn identifier(&self) -> u32 {
        FIRST_FETCH_IDENTIFIER + u32::from(self.fetch_number)
    }

    /// The latest fetch.
    pub(super) fn fetch(&mut self) -> &mut Fetch {
        self.fetches.entry(self.identifier()).or_default()
    }
}
