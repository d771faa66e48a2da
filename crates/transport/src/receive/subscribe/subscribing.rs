//! Subscribes, and retries until the broker has granted every subscription.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{QoS, ReasonCode, SourceState, Subscription, TopicFilter};
use bridge_mqtt::{ConnAck, Protocol};
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::planner::SubscribePlanner;
use super::request::subscribe_each;
use super::stale::StaleSubscriptions;
use crate::connection::{DisconnectReason, SubscribeError};
use crate::receive::values::fetching;
use crate::receive::values::fetching::FetchRunner;
use crate::receive::values::state::ReplayPlan;
use crate::receive::{DesiredSubscriptions, ReaderShared};

/// How long a session waits for its retained messages before it counts as subscribed, and
/// publishes.
const VALUES_FIRST: Duration = Duration::from_secs(1);

/// A subscription that the broker does not grant at the moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedSubscription {
    /// The requested subscription.
    pub subscription: Subscription,
    /// The reason code of the broker. It comes from the SUBACK, or from limits in the CONNACK.
    pub code: ReasonCode,
    /// The broker does not answer this subscription but closes the connection.
    pub by_closing: bool,
}

/// A subscription that the broker grants with a lower QoS than requested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DowngradedSubscription {
    /// The requested subscription.
    pub subscription: Subscription,
    /// The granted QoS.
    pub granted: QoS,
}

/// The subscriptions of a session that are not fully granted.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(in crate::receive) struct SubscriptionStatus {
    pub(in crate::receive) refused: Vec<RefusedSubscription>,
    pub(in crate::receive) downgraded: Vec<DowngradedSubscription>,
}

impl SubscriptionStatus {
    /// Whether all of `open` are known to be refused.
    fn covers(&self, open: &[Subscription]) -> bool {
        let mut open = open.iter();
        open.all(|one| self.refused.iter().any(|known| known.subscription == *one))
    }
}

/// Subscribes, retries refused subscriptions with growing delays, and ends subscriptions that are
/// no longer wanted. Returns only when the connection can no longer be used.
pub(in crate::receive) async fn keep_subscribed(
    shared: &ReaderShared,
    connack: &ConnAck,
    stale: &mut StaleSubscriptions<'_>,
) -> DisconnectReason {
    let mut changes = shared.wanted.subscribe();
    // The subscriptions that the broker has. On MQTT 3.1.1 they are not requested again, because
    // the broker would send all its retained messages.
    let mut granted = shared.retained.lock().broker_subscriptions.clone();
    granted.retain(|known| !changes.borrow().always_replayed.contains(&known.filter));
    loop {
        let wanted = changes.borrow_and_update().clone();
        shared.has_stale.store(true, Ordering::Relaxed);
        stale.find(shared, Arc::clone(&wanted)).await;
        shared.writer.retained_echoes().set_wanted(&wanted);
        set_wanted(shared, &wanted.subscriptions, &stale.filters());
        let wanted = stale.permitted(shared);
        let planner = serve(shared, connack, stale, &wanted, &mut granted, &mut changes);
        if let Some(disconnect_reason) = planner.await {
            return disconnect_reason;
        }
    }
}

/// Prepares the reader for the repeated messages that these subscriptions bring.
fn set_wanted(shared: &ReaderShared, wanted: &[Subscription], stale: &[TopicFilter]) {
    let mut retained = shared.retained.lock();
    let is_wanted = |filter: &TopicFilter| wanted.iter().any(|asked| asked.filter == *filter);
    retained.tracker.forget(|filter| !is_wanted(filter));
    retained.sent_to_all.retain(|filter, _| is_wanted(filter));
    retained
        .broker_subscriptions
        .retain(|known| wanted.contains(known));
    drop(retained);
    let mut overlaps = shared.overlaps();
    overlaps.set_wanted(wanted, stale);
    if let Some(filters) = overlaps.newly_unidentified() {
        warn!(
            event = "subscriptions_overlap",
            session = %shared.config.name,
            filters,
            "these filters overlap, and the broker has no subscription identifiers: if it sends a \
             message once for each filter, the bridge forwards each copy; use filters that do not \
             overlap"
        );
    }
}

/// Subscribes to the subscriptions that are wanted now, and keeps them. Returns `None` as soon as
/// other subscriptions are wanted, or the record of the old ones has been read.
async fn serve(
    shared: &ReaderShared,
    connack: &ConnAck,
    stale: &mut StaleSubscriptions<'_>,
    wanted: &Arc<DesiredSubscriptions>,
    granted: &mut Vec<Subscription>,
    changes: &mut watch::Receiver<Arc<DesiredSubscriptions>>,
) -> Option<DisconnectReason> {
    // A subscription type that the broker does not support stays unsupported for the whole
    // connection.
    let mut never = Vec::new();
    let mut open = Vec::new();
    granted.retain(|known| wanted.subscriptions.contains(known));
    for subscription in wanted.subscriptions.clone() {
        match unsupported_code(connack, &subscription.filter) {
            Some(code) => never.push(RefusedSubscription {
                subscription,
                code,
                by_closing: false,
            }),
            None if granted.contains(&subscription)
                && !stale.wants_retained(&subscription.filter) => {}
            None => open.push(subscription),
        }
    }
    // Keep the known refusals until the broker gives another answer.
    let mut status = shared.subscription_status().clone();
    let is_open = |subscription: &Subscription| open.contains(subscription);
    status.refused.retain(|known| is_open(&known.subscription));
    status
        .downgraded
        .retain(|known| is_open(&known.subscription) || granted.contains(&known.subscription));
    status.refused.extend(never);
    let (mut attempts, mut unsettled) = (0, Vec::new());
    loop {
        if let Err(failure) = exchange(shared, stale, wanted, &mut open, &mut status).await {
            return Some(disconnect_reason(shared, failure).await);
        }
        shared.has_stale.store(!stale.is_empty(), Ordering::Relaxed);
        update_status(shared, &status);
        let refused = status.refused.iter().map(|known| &known.subscription);
        let refused: Vec<_> = refused.collect();
        let served = wanted.subscriptions.iter();
        *granted = served
            .filter(|one| !refused.contains(one) && !open.contains(one))
            .cloned()
            .collect();
        if shared.config.protocol == Protocol::V311 {
            // Another member of a group may end the subscriptions while this one is disconnected.
            let kept = granted.iter().filter(|_| !wanted.shares());
            shared.retained.lock().broker_subscriptions = kept.cloned().collect();
        }
        let announce = || {
            if status.covers(&open) {
                shared.answered.send_replace(Arc::clone(wanted));
            } else {
                // Some filters wait for their turn. Publishing need not wait for them.
                shared.answered.send_modify(|_| {});
            }
            if attempts == 0 {
                shared.planner(|planner| planner.resubscribed(shared.clock.monotonic()));
            }
            shared.state.set(if refused.is_empty() && open.is_empty() {
                SourceState::Subscribed
            } else {
                SourceState::Connected
            });
        };
        let mut runner = FetchRunner {
            shared,
            stale,
            granted,
        };
        match first_values(&mut runner, announce).await {
            Ok(values) => unsettled.extend(values),
            Err(why) => return Some(disconnect_reason(shared, ("SUBSCRIBE", why)).await),
        }
        let is_done = open.is_empty() && (runner.stale.is_empty() || wanted.keeps_others);
        let again = async {
            if is_done {
                std::future::pending::<()>().await;
            }
            attempts += 1;
            let mut delay = shared.tuning.resubscribe.delay(attempts, rand::random());
            if let Some(next) = shared.planner(|planner| planner.next(&open)) {
                delay = delay.min(next.saturating_sub(shared.clock.monotonic()));
            }
            sleep(delay).await;
        };

        match serve_fetches(runner, &mut unsettled, changes, again).await {
            Ok(true) => {}
            Ok(false) => return None,
            Err(why) => return Some(disconnect_reason(shared, ("SUBSCRIBE", why)).await),
        }
    }
}

/// Fetches the retained messages of new subscriptions. Calls `announce` then, or after
/// [`VALUES_FIRST`].
async fn first_values(
    runner: &mut FetchRunner<'_, '_>,
    announce: impl FnOnce(),
) -> Result<Option<mpsc::Receiver<()>>, SubscribeError> {
    let mut values = pin!(runner.first_values());
    if let Ok(result) = timeout(VALUES_FIRST, &mut values).await {
        return result.inspect(|_| announce());
    }
    announce();
    values.await
}

/// Serves requests for retained messages. Returns `true` when `again` completes, and `false` when
/// other subscriptions are wanted, or the record of the old ones has been read.
async fn serve_fetches(
    mut runner: FetchRunner<'_, '_>,
    unsettled: &mut Vec<mpsc::Receiver<()>>,
    changes: &mut watch::Receiver<Arc<DesiredSubscriptions>>,
    again: impl Future<Output = ()>,
) -> Result<bool, SubscribeError> {
    let (shared, mut again) = (runner.shared, pin!(again));
    loop {
        let (record, awaits_values) = (runner.stale.record(), !unsettled.is_empty());
        // Reconnect after a slow fetch. When its output buffer is full, Mosquitto drops live
        // messages and then waits for their acknowledgements. Only a new connection brings them
        // again. It must not cause the next fetch.
        if !awaits_values
            && std::mem::take(&mut shared.retained.lock().was_slow)
            && changes.borrow().always_replayed.is_empty()
        {
            shared.acks.left.notify_one();
        }
        tokio::select! {
            biased;
            left = async { unsettled.last_mut()?.recv().await }, if awaits_values => {
                unsettled.pop();
                if left.is_some() {
                    // The next connection fetches the retained messages again.
                    runner.stale.not_served();
                    if shared.retained.lock().overflows_again(shared.counters.dropped_qos0.get()) {
                        fetching::log_incomplete(shared, None);
                    } else {
                        shared.acks.left.notify_one();
                    }
                } else if unsettled.is_empty() {
                    runner.stale.served(shared).await;
                }
            }
            // This completes only when other subscriptions are wanted: the sender exists as long
            // as the reader.
            _ = changes.changed() => return Ok(false),
            () = record.retry() => return Ok(false),
            () = &mut again => return Ok(true),
            job = fetching::next_job(shared) => runner.run(job).await?,
        }
    }
}

/// Why the connection has to end after a request has failed.
async fn disconnect_reason(
    shared: &ReaderShared,
    (what, why): (&'static str, SubscribeError),
) -> DisconnectReason {
    let (what, after) = match why {
        // The connection itself reports why it has ended.
        SubscribeError::Ended => std::future::pending().await,
        SubscribeError::Unanswered => (what, shared.config.answer_timeout),
        SubscribeError::Dropped => ("PINGREQ", fetching::PING_TIMEOUT),
    };
    DisconnectReason::Unanswered { what, after }
}

/// Subscribes first, and then unsubscribes: a new filter may replace an old one, and no message may
/// be missed. If the broker has no room for both, the old filters go first.
async fn exchange(
    shared: &ReaderShared,
    stale: &mut StaleSubscriptions<'_>,
    wanted: &DesiredSubscriptions,
    open: &mut Vec<Subscription>,
    status: &mut SubscriptionStatus,
) -> Result<(), (&'static str, SubscribeError)> {
    let of_unsubscribe = |why| ("UNSUBSCRIBE", why);
    stale.end_temporary(shared).await.map_err(of_unsubscribe)?;
    let most = shared.config.limits.max_filters;
    let is_full = most.is_some_and(|most| wanted.subscriptions.len() + stale.len() > most);
    if is_full && !wanted.keeps_others {
        stale.unsubscribe(shared).await.map_err(of_unsubscribe)?;
    }
    subscribe_all(shared, stale, open, status).await?;
    // A refusal by closing is a guess, so the old filter has to bring these messages meanwhile (I36).
    let mut guessed = status.refused.iter().filter(|refused| refused.by_closing);
    let is_needed = guessed.any(|new| {
        stale
            .filters()
            .iter()
            .any(|old| old.overlaps(&new.subscription.filter))
    });
    if status.covers(open) && !wanted.keeps_others && !is_needed {
        stale.unsubscribe(shared).await.map_err(of_unsubscribe)?;
    }
    Ok(())
}

/// Requests the subscriptions in `open` that are due. Afterwards `open` contains only the refused
/// ones, and those that are not due.
async fn subscribe_all(
    shared: &ReaderShared,
    stale: &mut StaleSubscriptions<'_>,
    open: &mut Vec<Subscription>,
    status: &mut SubscriptionStatus,
) -> Result<(), (&'static str, SubscribeError)> {
    // No identifier may refer to a subscription that is about to change.
    refresh_identifiers(shared).await?;
    open.sort_by_cached_key(|asked| shared.overlaps().rank(asked));
    let now = shared.clock.monotonic();
    let requests = shared.planner(|planner| planner.requests(open, now));
    let mut again = Vec::new();
    for subscription in open.drain(..) {
        if shared.planner(|planner| planner.refuses(&subscription.filter)) {
            let filter = &subscription.filter;
            status
                .refused
                .retain(|known| known.subscription.filter != *filter);
            status.refused.push(RefusedSubscription {
                subscription: subscription.clone(),
                code: ReasonCode::new(0x80),
                by_closing: true,
            });
        }
        again.push(subscription);
    }
    // Publish the known refusals now: the remaining requests may take a while.
    update_status(shared, status);
    let planned = |request: Vec<Subscription>| {
        let plan = |asked: &Subscription| stale.replay_plan(shared, &asked.filter);
        let is_kept = |asked: &Subscription| !stale.is_changed(&asked.filter);
        let parts = request.chunk_by(|a, b| plan(a) == plan(b) && is_kept(a) && is_kept(b));
        parts.map(<[_]>::to_vec).collect::<Vec<_>>()
    };
    let requests: Vec<_> = requests.into_iter().flat_map(planned).collect();
    let mut asked = requests.iter().flatten();
    if asked.any(|asked| stale.drops_by_flag(shared, &asked.filter)) {
        fetching::await_queue(shared).await;
    }
    for request in requests {
        if request
            .iter()
            .any(|asked| stale.has_new_receivers(&asked.filter))
        {
            shared.writer.retained_echoes().take_all();
        }
        shared.planner(|planner| planner.sent(&request, shared.clock.monotonic()));
        stale.end_changed(shared, &request).await?;
        let Some(first) = request.first() else {
            continue;
        };
        let plan = stale.replay_plan(shared, &first.filter);
        let codes = subscribe_each(shared, &request, &plan).await;
        let codes = codes.map_err(|why| ("SUBSCRIBE", why))?;
        shared.planner(|planner| planner.answered(!codes.iter().any(|code| code.is_refusal())));
        let answers = request.iter().zip(&codes);
        let granted = answers.filter(|(_, code)| !code.is_refusal());
        stale
            .granted(shared, granted.map(|(asked, _)| &asked.filter))
            .await;
        for (subscription, code) in request.into_iter().zip(codes) {
            let filter = &subscription.filter;
            again.retain(|known| known.filter != *filter);
            status
                .refused
                .retain(|known| known.subscription.filter != *filter);
            status
                .downgraded
                .retain(|known| known.subscription.filter != *filter);
            if code.is_refusal() {
                again.push(subscription.clone());
                status.refused.push(RefusedSubscription {
                    subscription,
                    code,
                    by_closing: false,
                });
            } else if let Some(granted) = QoS::from_u8(code.get())
                && granted < subscription.qos
            {
                status.downgraded.push(DowngradedSubscription {
                    subscription,
                    granted,
                });
            }
        }
    }
    *open = again;
    refresh_identifiers(shared).await
}

/// Subscribes again where overlapping subscriptions have changed.
async fn refresh_identifiers(shared: &ReaderShared) -> Result<(), (&'static str, SubscribeError)> {
    loop {
        let Some(outdated) = shared.overlaps().outdated() else {
            return Ok(());
        };
        let answer = subscribe_each(shared, &[outdated], &ReplayPlan::Existing).await;
        answer.map_err(|why| ("SUBSCRIBE", why))?;
    }
}

/// The reason code for a filter type that the broker does not support according to its CONNACK. The
/// filter is not requested, because some brokers would close the connection.
pub(crate) fn unsupported_code(connack: &ConnAck, filter: &TopicFilter) -> Option<ReasonCode> {
    let wildcard = |level: &str| matches!(level, "+" | "#");
    if !connack.shared_available && filter.share_group().is_some() {
        return Some(ReasonCode::SHARED_SUBSCRIPTIONS_NOT_SUPPORTED);
    }
    (!connack.wildcards_available && filter.levels().any(wildcard))
        .then_some(ReasonCode::WILDCARD_SUBSCRIPTIONS_NOT_SUPPORTED)
}

impl ReaderShared {
    pub(in crate::receive) fn planner<T>(&self, f: impl FnOnce(&mut SubscribePlanner) -> T) -> T {
        f(&mut self.planner.lock())
    }
}

/// Publishes the state of the subscriptions, and logs each one whose answer has changed.
fn update_status(shared: &ReaderShared, status: &SubscriptionStatus) {
    let counters = &shared.counters;
    let count = |filters: usize| u64::try_from(filters).unwrap_or(u64::MAX);
    counters
        .refused_subscriptions
        .set(count(status.refused.len()));
    counters
        .downgraded_subscriptions
        .set(count(status.downgraded.len()));
    let before = std::mem::replace(&mut *shared.subscription_status(), status.clone());
    let session = &shared.config.name;
    for refused in status
        .refused
        .iter()
        .filter(|r| !before.refused.contains(r))
    {
        warn!(
            event = "subscription_refused",
            session = %session,
            filter = refused.subscription.filter.as_str(),
            reason = %refused.code,
            by_closing = refused.by_closing,
            "the broker refuses a subscription{}; retrying from time to time",
            if refused.by_closing { " (a guess: the connection closes on it)" } else { "" }
        );
    }
    let downgraded = status.downgraded.iter();
    for downgraded in downgraded.filter(|d| !before.downgraded.contains(d)) {
        warn!(
            event = "subscription_downgraded",
            session = %session,
            filter = downgraded.subscription.filter.as_str(),
            asked = %downgraded.subscription.qos,
            granted = %downgraded.granted,
            "the broker grants a subscription with a lower QoS than requested: it sends the \
             messages with at most this QoS"
        );
    }
    for old in &before.refused {
        let mut refused = status.refused.iter();
        if !refused.any(|new| new.subscription == old.subscription) {
            info!(
                event = "subscription_granted",
                session = %session,
                filter = old.subscription.filter.as_str(),
                "the broker now grants a subscription that it had refused"
            );
        }
    }
}
