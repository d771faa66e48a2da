//! The subscriptions that the broker refuses, or grants with a lower QoS.

use bridge_core::{Name, QoS, ReasonCode, Subscription, TopicFilter};
use bridge_mqtt::ConnAck;
use tracing::{info, warn};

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
    pub(in crate::receive) fn refuses(&self, subscription: &Subscription) -> bool {
        (self.refused.iter()).any(|known| known.subscription == *subscription)
    }

    /// Whether all of `open` are known to be refused.
    pub(in crate::receive) fn covers(&self, open: &[Subscription]) -> bool {
        open.iter().all(|one| self.refuses(one))
    }

    /// Records a refusal in place of an earlier one of the same filter.
    pub(in crate::receive) fn refuse(
        &mut self,
        subscription: Subscription,
        code: ReasonCode,
        by_closing: bool,
    ) {
        (self.refused).retain(|known| known.subscription.filter != subscription.filter);
        self.refused.push(RefusedSubscription {
            subscription,
            code,
            by_closing,
        });
    }

    /// Records the code of a SUBACK.
    pub(in crate::receive) fn answered(&mut self, subscription: Subscription, code: ReasonCode) {
        let filter = &subscription.filter;
        (self.refused).retain(|known| known.subscription.filter != *filter);
        (self.downgraded).retain(|known| known.subscription.filter != *filter);
        if code.is_refusal() {
            self.refuse(subscription, code, false);
        } else if let Some(granted) = QoS::from_u8(code.get()).filter(|it| *it < subscription.qos) {
            self.downgraded.push(DowngradedSubscription {
                subscription,
                granted,
            });
        }
    }

    /// Logs each subscription whose answer differs from that in `before`.
    pub(in crate::receive) fn log_changes(&self, before: &Self, session: &Name) {
        for refused in (self.refused.iter()).filter(|it| !before.refused.contains(it)) {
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
        for downgraded in (self.downgraded.iter()).filter(|it| !before.downgraded.contains(it)) {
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
        for old in (before.refused.iter()).filter(|old| !self.refuses(&old.subscription)) {
            info!(
                event = "subscription_granted",
                session = %session,
                filter = old.subscription.filter.as_str(),
                "the broker now grants a subscription that it had refused"
            );
        }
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
