//! The subscriptions that a reader should have. They may change while the reader is connected.

use std::collections::{BTreeMap, BTreeSet};

use bridge_core::{Subscription, TopicFilter};

/// The subscriptions that a session should have.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DesiredSubscriptions {
    /// The subscriptions.
    pub subscriptions: Vec<Subscription>,
    /// For each filter, the receivers of its messages, one line each. If a receiver is new, the
    /// reader subscribes again, so that the broker sends the retained messages once more.
    pub audiences: BTreeMap<String, String>,
    /// The filters with routes that skip the retained values that a subscription causes.
    pub skipped: BTreeMap<TopicFilter, SkippedBy>,
    /// The filters whose retained values are requested with each connection.
    pub always_replayed: BTreeSet<TopicFilter>,
}

/// Which of the routes behind a filter skip the retained values that a subscription causes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SkippedBy {
    /// No route.
    #[default]
    None,
    /// Some routes, but not all.
    Some,
    /// All routes.
    All,
}

impl From<Vec<Subscription>> for DesiredSubscriptions {
    fn from(subscriptions: Vec<Subscription>) -> Self {
        Self {
            subscriptions,
            audiences: BTreeMap::new(),
            skipped: BTreeMap::new(),
            always_replayed: BTreeSet::new(),
        }
    }
}

impl DesiredSubscriptions {
    /// The receivers of the messages for `filter`.
    pub fn audience(&self, filter: &str) -> String {
        self.audiences.get(filter).cloned().unwrap_or_default()
    }

    /// Which routes skip the retained values of `filter`.
    pub fn skipped_by(&self, filter: &TopicFilter) -> SkippedBy {
        self.skipped.get(filter).copied().unwrap_or_default()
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
