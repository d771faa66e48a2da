//! The subscriptions that a reader should have. They may change while the reader is connected.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{BindingKey, Subscription, TopicFilter};

/// The subscriptions that a session should have.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DesiredSubscriptions {
    /// The subscriptions.
    pub subscriptions: Vec<Subscription>,
    /// For each filter, the receivers of its messages, one line each. If a receiver is new, the
    /// reader subscribes again, so that the broker sends the retained messages once more.
    pub audiences: BTreeMap<String, String>,
    /// The filters that a two-way route brings to a broker which can write them too. A retired route counts, because
    /// its backlog still crosses.
    pub paired: BTreeSet<TopicFilter>,
    /// The filters with routes that skip the retained messages that a subscription causes.
    pub skipped: BTreeMap<TopicFilter, SkippedBy>,
    /// The filters whose retained messages are requested with each connection.
    pub always_replayed: BTreeSet<TopicFilter>,
    /// The one-way filters whose changed retained messages are fetched after each gap.
    pub catching_up: BTreeSet<TopicFilter>,
    /// The filters of two-way routes whose order this broker decides. They have no No Local: the
    /// session recognises its own messages.
    pub ordered: BTreeSet<TopicFilter>,
    /// The bindings that carry this order to the other broker.
    pub ordered_bindings: Arc<[BindingKey]>,
    /// The other subscriptions that the broker has do not end yet, because another session has to
    /// take their messages first.
    pub keeps_others: bool,
    /// The filters of routes that are retired or have moved. They end even if no record has them.
    pub retired: Vec<TopicFilter>,
    /// The session has nothing more to read or to publish. It disconnects, and does not connect again
    /// until other subscriptions are wanted.
    pub disconnects: bool,
}

/// Which of the routes behind a filter skip the retained messages that a subscription causes.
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
            ..Self::default()
        }
    }
}

impl DesiredSubscriptions {
    /// The audience of a filter whose retained messages no binding gets. An empty text would stand for
    /// an unknown audience.
    pub const NO_AUDIENCE: &str = "nobody";
    /// The beginning of a line of an audience that names a topic filter of a route.
    pub const ROUTE_FILTER: &str = "+";

    /// Whether the audience of `filter` has a line that the `saved` audience lacks.
    pub fn has_new_audience(&self, filter: &str, saved: &str) -> bool {
        let now = self.audience(filter);
        !saved.is_empty()
            && !now
                .lines()
                .all(|line| saved.lines().any(|known| known == line))
    }

    /// The receivers of the messages for `filter`.
    pub fn audience(&self, filter: &str) -> String {
        self.audiences.get(filter).cloned().unwrap_or_default()
    }

    /// Which routes skip the retained messages of `filter`.
    pub fn skipped_by(&self, filter: &TopicFilter) -> SkippedBy {
        self.skipped.get(filter).copied().unwrap_or_default()
    }

    /// Whether the routes of a subscription do not take what the session itself publishes.
    pub fn is_two_way(&self, asked: &Subscription) -> bool {
        asked.no_local || self.ordered.contains(&asked.filter)
    }

    /// Whether the session has a two-way route, which may be retired.
    pub fn has_two_way(&self) -> bool {
        !self.paired.is_empty() || self.subscriptions.iter().any(|it| self.is_two_way(it))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_filter_of_a_route_is_a_new_audience() {
        let wanted = DesiredSubscriptions {
            audiences: [("#".to_owned(), "+r a\n+r b\nout".to_owned())].into(),
            ..DesiredSubscriptions::default()
        };
        assert!(wanted.has_new_audience("#", "+r a\nout"));
        assert!(wanted.has_new_audience("#", "other"));
        assert!(!wanted.has_new_audience("#", "+r b\n+r a\nout"));
    }
}
