//! The subscriptions that a reader should have. They may change while the reader is connected.

use std::collections::BTreeMap;

use bridge_core::{Subscription, TopicFilter};

/// The subscriptions that a session should have.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DesiredSubscriptions {
    /// The subscriptions.
    pub subscriptions: Vec<Subscription>,
    /// For each filter, the receivers of its messages, one line each. If a receiver is new, the
    /// reader subscribes again, so that the broker sends the retained messages once more.
    pub audiences: BTreeMap<String, String>,
}

impl From<Vec<Subscription>> for DesiredSubscriptions {
    fn from(subscriptions: Vec<Subscription>) -> Self {
        Self {
            subscriptions,
            audiences: BTreeMap::new(),
        }
    }
}

impl DesiredSubscriptions {
    /// The receivers of the messages for `filter`.
    pub fn audience(&self, filter: &str) -> String {
        self.audiences.get(filter).cloned().unwrap_or_default()
    }

    /// The topic filters.
    pub fn filters(&self) -> Vec<TopicFilter> {
        let subscriptions = self.subscriptions.iter();
        subscriptions.map(|asked| asked.filter.clone()).collect()
    }

    /// Whether the session takes part in a shared subscription.
    pub fn shares(&self) -> bool {
        let mut filters = self.subscriptions.iter().map(|asked| &asked.filter);
        filters.any(|filter| filter.share_group().is_some())
    }
}
