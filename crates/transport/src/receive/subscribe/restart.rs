//! Avoids a new SUBSCRIBE for the two-way routes of an MQTT 3.1.1 session after an orderly restart.
//!
//! After a SUBSCRIBE, the broker would send all its retained messages. With the bridge bit they
//! look like live messages, and they could replace newer retained messages at the other broker. So
//! a stop notes the subscriptions that the broker certainly has, and the next start removes the
//! note before it connects.

use bridge_core::Subscription;

use super::known_filters::{FilterAudiences, KnownFilters};
use crate::receive::ReaderShared;

/// What must not have changed about a subscription since the stop.
fn terms(shared: &ReaderShared, subscription: &Subscription) -> String {
    let config = &shared.config;
    let (brokers, protocol, bridge_bit) = (&config.brokers, config.protocol, config.bridge_bit);
    format!("{brokers} {protocol} {bridge_bit} {}", subscription.qos)
}

/// Removes the note of the last stop, and tells the reader which subscriptions it need not request.
pub(in crate::receive) async fn take_subscriptions(shared: &ReaderShared, known: &KnownFilters) {
    let noted = known.at(&known.note_key());
    known.save(&known.note_key(), FilterAudiences::new()).await;
    // The session may have run under another name since, and have ended a subscription.
    let brokers = shared.config.brokers.iter();
    let filters: FilterAudiences = brokers.flat_map(|it| known.at(&it.to_string())).collect();
    let mut wanted = shared.wanted.borrow().subscriptions.clone();
    wanted.retain(|asked| noted.get(asked.filter.as_str()) == Some(&terms(shared, asked)));
    wanted.retain(|asked| filters.contains_key(asked.filter.as_str()));
    shared.retained.lock().subscriptions_at_stop = wanted;
}

/// Saves the note. The session has ended.
pub(in crate::receive) async fn save_subscriptions(shared: &ReaderShared, known: &KnownFilters) {
    let config = &shared.config;
    // The next run has to learn of a lower QoS from its own SUBACK.
    let is_downgraded = !shared.subscription_status().downgraded.is_empty();
    if shared.session_expiry().is_none() || config.brokers.iter().count() > 1 || is_downgraded {
        return;
    }
    let granted = shared.retained.lock().broker_subscriptions.clone();
    let two_way = granted.iter().filter(|asked| asked.no_local);
    let entry = |asked: &Subscription| (asked.filter.as_str().to_owned(), terms(shared, asked));
    known
        .save(&known.note_key(), two_way.map(entry).collect())
        .await;
}
