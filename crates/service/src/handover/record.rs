//! What is recorded about each source session, and which bindings inherit its earlier topics. No I/O.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Name, TopicFilter};
use bridge_runtime::{RouteSpec, TopicSet};
use bridge_transport_kit::SessionInfo;
use serde::{Deserialize, Serialize};

/// One client id at one broker, and what it was read for. It has no secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SourceRecord {
    /// The latest name of the session.
    #[serde(with = "text")]
    pub(super) session: Name,
    pub(super) client_id: String,
    pub(super) servers: Vec<String>,
    /// How long the broker keeps the session; `None` if it is ephemeral.
    pub(super) expiry: Option<Duration>,
    /// The session may only connect with the lease (I18).
    #[serde(default)]
    pub(super) is_exclusive: bool,
    /// The only replica that may use the client id, if several share the record.
    pub(super) replica: Option<String>,
    /// The present routing. Without one, the session is retired.
    pub(super) feeds: Vec<Feed>,
    /// The earlier routing, for which the broker may still hold messages.
    pub(super) earlier: Vec<EarlierFeed>,
    /// The heirs no longer wait with their subscriptions.
    pub(super) caught_up: bool,
    /// The heirs no longer wait with their messages, so the earlier ones may arrive late.
    pub(super) overtaken: bool,
    /// Since when the earlier messages cannot be read, in milliseconds since 1970.
    pub(super) unreachable_since: Option<u64>,
}

/// The topics that one binding gets from a session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Feed {
    #[serde(with = "text")]
    pub(super) binding: BindingKey,
    #[serde(with = "StoredTopics")]
    pub(super) topics: TopicSet,
}

/// A feed that a session has lost, or lost in part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct EarlierFeed {
    pub(super) feed: Feed,
    /// The feeds of other sessions at the same broker that had the same topics at that time.
    pub(super) others: Vec<Feed>,
    /// The client ids of those sessions.
    #[serde(default)]
    pub(super) other_ids: Vec<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "TopicSet")]
struct StoredTopics {
    #[serde(with = "texts")]
    filters: Vec<TopicFilter>,
    #[serde(with = "texts")]
    except: Vec<TopicFilter>,
}

/// A route of the present configuration, with the facts about its source session.
#[derive(Debug)]
pub(super) struct SourcedRoute {
    pub(super) spec: RouteSpec,
    pub(super) topics: TopicSet,
    pub(super) source: SessionInfo,
}

/// A binding that now gets topics of an earlier feed from another session.
#[derive(Debug)]
pub(super) struct Heir {
    pub(super) binding: BindingKey,
    pub(super) route: Arc<SourcedRoute>,
    /// The topics of the earlier feed.
    pub(super) topics: TopicSet,
    /// The topics that the binding already had.
    pub(super) unless: Vec<TopicSet>,
}

impl SourceRecord {
    /// The record of a session with these routes; `None` if its protocol has no client ids.
    pub(super) fn new(
        session: &Name,
        is_exclusive: bool,
        routes: &[Arc<SourcedRoute>],
    ) -> Option<Self> {
        let own = routes.iter().filter(|it| it.spec.source == *session);
        let info = &own.clone().next()?.source;
        let feeds = own.flat_map(|route| {
            route.spec.keys().map(|binding| Feed {
                binding,
                topics: route.topics.clone(),
            })
        });
        Some(Self {
            session: session.clone(),
            client_id: info.reader_id.clone()?,
            servers: info.servers.clone(),
            expiry: info.session_expiry,
            is_exclusive,
            replica: None,
            feeds: feeds.collect(),
            earlier: Vec::new(),
            caught_up: false,
            overtaken: false,
            unreachable_since: None,
        })
    }

    pub(super) fn is_at(&self, servers: &[String]) -> bool {
        self.servers.iter().any(|server| servers.contains(server))
    }

    /// Whether both are the same session at a broker.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.client_id == other.client_id && self.is_at(&other.servers)
    }

    /// Whether `other` is the same session, or may be: a broker can have several addresses.
    pub(super) fn continues_as(&self, other: &Self) -> bool {
        self.is_same(other) || (self.client_id == other.client_id && self.session == other.session)
    }

    pub(super) const fn is_retired(&self) -> bool {
        self.feeds.is_empty()
    }

    /// Whether the broker may hold messages for the session after a restart.
    pub(super) const fn outlasts_process(&self) -> bool {
        self.expiry.is_some() || !(self.earlier.is_empty() || self.is_retired())
    }

    /// The record after a change, and its heirs. `present` is the session in the new configuration, if routes read
    /// from it there, and `before` has all records from before the change.
    pub(super) fn changed(
        &self,
        present: Option<Self>,
        before: &[Self],
        routes: &[Arc<SourcedRoute>],
    ) -> (Self, Vec<Heir>) {
        let mut next = present.unwrap_or_else(|| Self {
            feeds: Vec::new(),
            ..self.clone()
        });
        let stays = |old: &Feed| {
            let mut feeds = next.feeds.iter();
            feeds.any(|new| new.binding == old.binding && new.topics.covers(&old.topics))
        };
        let lost = self.feeds.iter().filter(|old| !stays(old)).map(|feed| {
            let others = before
                .iter()
                .filter(|other| other.is_at(&self.servers) && other.client_id != self.client_id);
            let overlaps = |other: &&Feed| other.topics.overlaps(&feed.topics);
            let others = others.filter(|other| other.feeds.iter().any(|it| overlaps(&it)));
            let feeds = others.clone().flat_map(|other| &other.feeds);
            EarlierFeed {
                feed: feed.clone(),
                others: feeds.filter(overlaps).cloned().collect(),
                other_ids: others.map(|other| other.client_id.clone()).collect(),
            }
        });
        let mut earlier: Vec<_> = self.earlier.iter().cloned().chain(lost).collect();
        let mut heirs = Vec::new();
        earlier.retain(|earlier| {
            let before = heirs.len();
            heirs.extend(
                routes
                    .iter()
                    .flat_map(|route| next.heirs_in(route, earlier)),
            );
            heirs.len() > before
        });
        let goes_on = earlier.iter().any(|it| self.earlier.contains(it));
        next.earlier = earlier;
        next.overtaken = goes_on && self.overtaken;
        next.unreachable_since = self.unreachable_since.filter(|_| goes_on);
        next.caught_up = (goes_on && self.caught_up) || !next.serves(&heirs);
        (next, heirs)
    }

    /// The bindings of `route` that get the messages which the broker holds for `earlier`: the same
    /// binding, and any binding that is new to these topics of the same broker.
    fn heirs_in(&self, route: &Arc<SourcedRoute>, earlier: &EarlierFeed) -> Vec<Heir> {
        let topics = &earlier.feed.topics;
        let is_own = !self.is_retired() && route.spec.source == self.session;
        if is_own || !route.topics.overlaps(topics) {
            return Vec::new();
        }
        let heir = |binding: BindingKey| {
            let had = earlier
                .others
                .iter()
                .filter(|other| other.binding == binding);
            let unless: Vec<_> = had.map(|other| other.topics.clone()).collect();
            let had_all = |had: &TopicSet| had.covers(topics) || had.covers(&route.topics);
            let is_new = self.is_at(&route.source.servers) && !unless.iter().any(had_all);
            (binding == earlier.feed.binding || is_new).then(|| Heir {
                binding,
                route: route.clone(),
                topics: topics.clone(),
                unless,
            })
        };
        route.spec.keys().filter_map(heir).collect()
    }

    /// Whether the earlier subscriptions bring the heirs all their messages, so that the heirs can
    /// wait with their own.
    fn serves(&self, heirs: &[Heir]) -> bool {
        let is_served = |Heir { route, .. }: &Heir| {
            let mut earlier = self.earlier.iter();
            // A two-way route publishes nothing during the handover, so that has to be short.
            self.is_at(&route.source.servers)
                && route.spec.subscriptions.iter().all(|asked| !asked.no_local)
                && earlier.any(|earlier| earlier.feed.topics.covers(&route.topics))
        };
        // Such an heir or its session already gets some of the topics, which would have to wait.
        let had_topics = |Heir { binding, route, .. }: &Heir| {
            let id = route.source.reader_id.as_ref();
            self.earlier.iter().any(|earlier| {
                earlier.others.iter().any(|other| other.binding == *binding)
                    || id.is_some_and(|id| earlier.other_ids.contains(id))
            })
        };
        self.expiry.is_some() && heirs.iter().all(|it| is_served(it) && !had_topics(it))
    }

    /// Gives each binding its present name.
    pub(super) fn rename(&mut self, present: impl Fn(&BindingKey) -> BindingKey) {
        let earlier = self.earlier.iter_mut();
        let earlier = earlier.flat_map(|it| it.others.iter_mut().chain([&mut it.feed]));
        for feed in self.feeds.iter_mut().chain(earlier) {
            feed.binding = present(&feed.binding);
        }
    }

    /// Adds the stored routing of this retired session. [`Self::changed`] has to follow.
    pub(super) fn absorb(&mut self, mut stored: Self) {
        stored.feeds.retain(|old| {
            let mut known = self.earlier.iter().map(|it| &it.feed);
            !known.any(|it| it.binding == old.binding && it.topics.covers(&old.topics))
        });
        if !(stored.feeds.is_empty() && stored.earlier.is_empty()) {
            // Nobody has waited for these messages.
            (self.caught_up, self.overtaken) = (true, true);
        }
        self.feeds = stored.feeds;
        self.earlier.extend(stored.earlier);
    }

    /// Ends the handover.
    pub(super) fn forget_earlier(&mut self) {
        self.earlier.clear();
        (self.caught_up, self.overtaken, self.unreachable_since) = (false, false, None);
    }
}

/// A value as its text.
mod text {
    use std::fmt::Display;
    use std::str::FromStr;

    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(value: &impl Display, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(value)
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>, T: FromStr<Err: Display>>(
        from: D,
    ) -> Result<T, D::Error> {
        String::deserialize(from)?.parse().map_err(D::Error::custom)
    }
}

/// Topic filters as their texts.
mod texts {
    use bridge_core::TopicFilter;
    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(
        filters: &[TopicFilter],
        to: S,
    ) -> Result<S::Ok, S::Error> {
        to.collect_seq(filters.iter().map(TopicFilter::as_str))
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>>(
        from: D,
    ) -> Result<Vec<TopicFilter>, D::Error> {
        let texts = Vec::<String>::deserialize(from)?;
        let parsed = texts
            .iter()
            .map(|text| text.parse().map_err(D::Error::custom));
        parsed.collect()
    }
}
