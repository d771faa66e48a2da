//! Avoids a new SUBSCRIBE for the two-way routes of an MQTT 3.1.1 session after an orderly restart.
//!
//! After a SUBSCRIBE, the broker would send all its retained messages. With the bridge bit they
//! look like new messages, and they could replace newer retained messages at the other broker. So
//! a stop notes the subscriptions that the broker certainly has, and the next start removes the
//! note before it connects.

use bridge_core::Subscription;

use super::known_filters::{FilterAudiences, KnownFilters};
use crate::SessionConfig;

/// What must not have changed about a subscription since the stop.
fn terms(config: &SessionConfig, subscription: &Subscription) -> String {
    let (brokers, protocol, bridge_bit) = (&config.brokers, config.protocol, config.bridge_bit);
    format!("{brokers} {protocol} {bridge_bit} {}", subscription.qos)
}

/// Removes the note of the last stop. Returns those of `wanted` that the reader need not request.
pub(in crate::receive) async fn take_subscriptions(
    config: &SessionConfig,
    known: &KnownFilters,
    mut wanted: Vec<Subscription>,
) -> Vec<Subscription> {
    let noted = known.at(&known.note_key());
    known.save(&known.note_key(), FilterAudiences::new()).await;
    // The session may have run under another name since, and have ended a subscription.
    let brokers = config.brokers.iter();
    let filters: FilterAudiences = brokers.flat_map(|it| known.at(&it.to_string())).collect();
    wanted.retain(|asked| noted.get(asked.filter.as_str()) == Some(&terms(config, asked)));
    wanted.retain(|asked| filters.contains_key(asked.filter.as_str()));
    wanted
}

/// Saves the note with the `granted` subscriptions. The session has ended.
pub(in crate::receive) async fn save_subscriptions(
    config: &SessionConfig,
    known: &KnownFilters,
    granted: &[Subscription],
) {
    if config.kind.expiry_seconds().is_none() || config.brokers.iter().count() > 1 {
        return;
    }
    let two_way = granted.iter().filter(|asked| asked.no_local);
    let entry = |asked: &Subscription| (asked.filter.as_str().to_owned(), terms(config, asked));
    known
        .save(&known.note_key(), two_way.map(entry).collect())
        .await;
}
