//! Subscribes, and retries until the broker has granted every subscription.

use std::sync::{Arc, PoisonError};

use bridge_core::{QoS, ReasonCode, SourceState, Subscription, TopicFilter};
use bridge_mqtt::ConnAck;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{info, warn};

use super::Shared;
use super::Wanted;
use super::asking::Asking;
use super::leftovers::Leftovers;
use crate::connection::{Ending, NotGranted};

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
pub(super) struct SubscriptionStatus {
    pub(super) refused: Vec<RefusedSubscription>,
    pub(super) downgraded: Vec<DowngradedSubscription>,
}

/// Subscribes, retries refused subscriptions with growing delays, and ends subscriptions that are
/// no longer wanted. Returns only when the connection can no longer be used.
pub(super) async fn keep_subscribed(
    shared: &Shared,
    connack: &ConnAck,
    leftovers: &mut Leftovers<'_>,
) -> Ending {
    let mut changes = shared.wanted.subscribe();
    // The subscriptions that the broker has granted on this connection.
    let mut granted = Vec::new();
    loop {
        let wanted = changes.borrow_and_update().clone();
        leftovers.find(shared, Arc::clone(&wanted)).await;
        let asking = serve(
            shared,
            connack,
            leftovers,
            &wanted,
            &mut granted,
            &mut changes,
        );
        if let Some(ending) = asking.await {
            return ending;
        }
    }
}

/// Subscribes to the subscriptions that are wanted now, and keeps them. Returns `None` as soon as
/// other subscriptions are wanted.
async fn serve(
    shared: &Shared,
    connack: &ConnAck,
    leftovers: &mut Leftovers<'_>,
    wanted: &Arc<Wanted>,
    granted: &mut Vec<Subscription>,
    changes: &mut watch::Receiver<Arc<Wanted>>,
) -> Option<Ending> {
    // A subscription type that the broker does not support stays unsupported for the whole
    // connection.
    let mut never = Vec::new();
    let mut open = Vec::new();
    granted.retain(|known| wanted.subscriptions.contains(known));
    for subscription in wanted.subscriptions.clone() {
        match not_served(connack, &subscription.filter) {
            Some(code) => never.push(RefusedSubscription {
                subscription,
                code,
                by_closing: false,
            }),
            None if granted.contains(&subscription)
                && !leftovers.wants_retained(&subscription.filter) => {}
            None => open.push(subscription),
        }
    }
    // Keep the known refusals until the broker gives another answer.
    let mut standing = shared.standing().clone();
    let is_open = |subscription: &Subscription| open.contains(subscription);
    standing
        .refused
        .retain(|known| is_open(&known.subscription));
    standing
        .downgraded
        .retain(|known| is_open(&known.subscription) || granted.contains(&known.subscription));
    standing.refused.extend(never);
    let mut attempts = 0;
    loop {
        // Subscribe first, then unsubscribe: a new filter may replace an old one, and no message
        // may be missed.
        let asked = match ask_all(shared, leftovers, &mut open, &mut standing).await {
            Ok(()) => leftovers
                .end(shared)
                .await
                .map_err(|why| ("UNSUBSCRIBE", why)),
            refused => refused,
        };
        match asked {
            Ok(()) => {}
            // The connection itself reports why it has ended.
            Err((_, NotGranted::Ended)) => std::future::pending().await,
            Err((what, NotGranted::Unanswered)) => {
                let after = shared.config.answer_timeout;
                return Some(Ending::Unanswered { what, after });
            }
        }
        note(shared, &standing);
        let refused = standing.refused.iter().map(|known| &known.subscription);
        let refused: Vec<_> = refused.collect();
        let served = wanted.subscriptions.iter();
        *granted = served
            .filter(|one| !refused.contains(one))
            .cloned()
            .collect();
        shared.answered.send_replace(Arc::clone(wanted));
        shared.state.set(if refused.is_empty() {
            SourceState::Subscribed
        } else {
            SourceState::Connected
        });
        let again = async {
            if open.is_empty() && leftovers.is_empty() {
                std::future::pending::<()>().await;
            }
            attempts += 1;
            let mut delay = shared.tuning.resubscribe.delay(attempts, rand::random());
            if let Some(next) = shared.asking(|asking| asking.next(&open)) {
                delay = delay.min(next.saturating_sub(shared.clock.monotonic()));
            }
            sleep(delay).await;
        };
        tokio::select! {
            () = again => {}
            // This completes only when other subscriptions are wanted: the sender exists as long as
            // the reader.
            _ = changes.changed() => return None,
        }
    }
}

/// Requests all subscriptions in `open`. Afterwards `open` contains only the refused ones.
async fn ask_all(
    shared: &Shared,
    leftovers: &mut Leftovers<'_>,
    open: &mut Vec<Subscription>,
    standing: &mut SubscriptionStatus,
) -> Result<(), (&'static str, NotGranted)> {
    let now = shared.clock.monotonic();
    let requests = shared.asking(|asking| asking.requests(open, now));
    let mut again = Vec::new();
    for subscription in open.drain(..) {
        if shared.asking(|asking| asking.refuses(&subscription.filter)) {
            let filter = &subscription.filter;
            standing
                .refused
                .retain(|known| known.subscription.filter != *filter);
            standing.refused.push(RefusedSubscription {
                subscription: subscription.clone(),
                code: ReasonCode::new(0x80),
                by_closing: true,
            });
            again.push(subscription);
        }
    }
    // Publish the known refusals now: the remaining requests may take a while.
    note(shared, standing);
    let requests = requests.into_iter().flat_map(|request| {
        let (again, new): (Vec<_>, Vec<_>) = request
            .into_iter()
            .partition(|asked| leftovers.wants_retained(&asked.filter));
        [(again, true), (new, false)]
    });
    let requests: Vec<_> = requests.filter(|(asked, _)| !asked.is_empty()).collect();
    for (request, retained) in requests {
        shared.asking(|asking| asking.asks(&request));
        let codes = ask(shared, &request, retained).await;
        let codes = codes.map_err(|why| ("SUBSCRIBE", why))?;
        shared.asking(Asking::answered);
        let answers = request.iter().zip(&codes);
        let granted = answers.filter(|(_, code)| !code.is_refusal());
        leftovers
            .granted(shared, granted.map(|(asked, _)| &asked.filter))
            .await;
        for (subscription, code) in request.into_iter().zip(codes) {
            let filter = &subscription.filter;
            again.retain(|known| known.filter != *filter);
            standing
                .refused
                .retain(|known| known.subscription.filter != *filter);
            standing
                .downgraded
                .retain(|known| known.subscription.filter != *filter);
            if code.is_refusal() {
                again.push(subscription.clone());
                standing.refused.push(RefusedSubscription {
                    subscription,
                    code,
                    by_closing: false,
                });
            } else if let Some(granted) = QoS::from_u8(code.get())
                && granted < subscription.qos
            {
                standing.downgraded.push(DowngradedSubscription {
                    subscription,
                    granted,
                });
            }
        }
    }
    *open = again;
    Ok(())
}

/// Sends one SUBSCRIBE and returns the codes of its SUBACK. The broker sends retained messages for
/// new subscriptions, and with `again` also for existing ones.
async fn ask(
    shared: &Shared,
    request: &[Subscription],
    again: bool,
) -> Result<Vec<ReasonCode>, NotGranted> {
    let line = &shared.acks.line;
    let answer = line.subscribe(request, again).ok_or(NotGranted::Ended)?;
    let answer = line
        .granted(answer, shared.config.answer_timeout)
        .await?
        .answer;
    if let Some(reason_string) = answer.reason_string {
        info!(
            event = "subscriptions_answered",
            session = %shared.config.name,
            reason_string,
            "the broker answered a subscription with a text"
        );
    }
    let mut codes = answer.codes;
    // If the SUBACK has too few codes, the rest counts as refused.
    codes.resize(request.len(), ReasonCode::new(0x80));
    Ok(codes)
}

/// The reason code for a filter type that the broker does not support according to its CONNACK. The
/// filter is not requested, because some brokers would close the connection.
pub(super) fn not_served(connack: &ConnAck, filter: &TopicFilter) -> Option<ReasonCode> {
    let wildcard = |level: &str| matches!(level, "+" | "#");
    if !connack.shared_available && filter.share_group().is_some() {
        return Some(ReasonCode::SHARED_SUBSCRIPTIONS_NOT_SUPPORTED);
    }
    (!connack.wildcards_available && filter.levels().any(wildcard))
        .then_some(ReasonCode::WILDCARD_SUBSCRIPTIONS_NOT_SUPPORTED)
}

impl Shared {
    pub(super) fn asking<T>(&self, f: impl FnOnce(&mut Asking) -> T) -> T {
        f(&mut self.asking.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Publishes the state of the subscriptions, and logs each one whose answer has changed.
fn note(shared: &Shared, standing: &SubscriptionStatus) {
    let counters = &shared.counters;
    let count = |filters: usize| u64::try_from(filters).unwrap_or(u64::MAX);
    counters
        .refused_subscriptions
        .set(count(standing.refused.len()));
    counters
        .downgraded_subscriptions
        .set(count(standing.downgraded.len()));
    let before = std::mem::replace(&mut *shared.standing(), standing.clone());
    let session = &shared.config.name;
    for refused in standing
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
            if refused.by_closing { " by closing the connection" } else { "" }
        );
    }
    let downgraded = standing.downgraded.iter();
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
        let mut refused = standing.refused.iter();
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
