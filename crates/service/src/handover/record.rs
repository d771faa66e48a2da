//! What is recorded about each source session, and which bindings get its earlier topics. No I/O.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Name, TopicFilter};
use bridge_runtime::{QueueNames, RouteSpec, TopicSet};
use bridge_transport_kit::SessionInfo;
use serde::{Deserialize, Serialize};

/// One client id or consumer group at one broker, and what it was read for. It has no secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SourceRecord {
    /// The latest name of the session.
    #[serde(with = "text")]
    pub(super) session: Name,
    pub(super) client_id: String,
    /// `client_id` is the name of a consumer group, whose messages are not handed over.
    #[serde(default)]
    pub(super) is_group: bool,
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
    /// The earlier routing, for which the broker may still have messages.
    pub(super) earlier: Vec<EarlierFeed>,
    /// The stage of the handover, if there is an earlier routing.
    #[serde(rename = "caught_up")]
    pub(super) stage: HandoverStage,
    /// Since when the earlier messages cannot be read, in milliseconds since 1970.
    pub(super) unreachable_since: Option<u64>,
}

/// How far a handover is. Only the end of the first stage is stored: a start repeats the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "bool", into = "bool")]
pub(super) enum HandoverStage {
    /// The old session delivers its backlog. The new sessions do not subscribe yet.
    CatchingUp,
    /// The new sessions subscribe, and hold back their messages.
    Subscribing,
    /// The old session unsubscribes, and delivers the rest.
    Draining,
    /// The new sessions fetch the retained values, because old messages have arrived late.
    Restoring,
}

impl From<bool> for HandoverStage {
    fn from(is_caught_up: bool) -> Self {
        if is_caught_up {
            Self::Subscribing
        } else {
            Self::CatchingUp
        }
    }
}

impl From<HandoverStage> for bool {
    fn from(stage: HandoverStage) -> Self {
        stage != HandoverStage::CatchingUp
    }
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
    /// The feeds of other sessions at the same broker that had the same topics at that time, also
    /// under the names of the bindings that were split from them.
    pub(super) others: Vec<Feed>,
    /// The client ids of those sessions.
    #[serde(default)]
    pub(super) other_ids: Vec<String>,
    /// The new sessions no longer wait for these messages, so they may arrive behind newer ones.
    #[serde(default)]
    pub(super) is_late: bool,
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
    /// A consumer group stands in the place of the client id.
    pub(super) source: SessionInfo,
}

/// A binding that now gets topics of an earlier feed from another session.
#[derive(Debug)]
pub(super) struct HandoverTarget {
    pub(super) binding: BindingKey,
    pub(super) route: Arc<SourcedRoute>,
    /// The index of the feed in [`SourceRecord::earlier`].
    feed: usize,
    /// The topics that the binding gets from the old session, as far as its route takes them.
    pub(super) topics: TopicSet,
    /// The topics that the binding does not need from the old session.
    pub(super) unless: Vec<TopicSet>,
}

impl SourcedRoute {
    /// All routes of a configuration. `info` returns the facts about a session.
    pub(super) fn all(
        routes: &[RouteSpec],
        info: impl Fn(&Name) -> Option<SessionInfo>,
    ) -> Vec<Arc<Self>> {
        let sourced = routes.iter().map(|route| {
            let mut source = info(&route.source).unwrap_or_default();
            if source.group.is_some() {
                (source.reader_id, source.servers) = (source.group.clone(), source.urls.clone());
            }
            Arc::new(Self {
                spec: route.clone(),
                topics: TopicSet::of(route),
                source,
            })
        });
        sourced.collect()
    }
}

impl SourceRecord {
    /// The record of a session with these routes; `None` if its protocol has neither client ids nor
    /// groups.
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
            is_group: info.group.is_some(),
            servers: info.servers.clone(),
            expiry: info.session_expiry,
            is_exclusive,
            replica: None,
            feeds: feeds.collect(),
            earlier: Vec::new(),
            stage: HandoverStage::Subscribing,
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

    /// Takes this session out of the records of a new configuration, if it is there. `before` has all
    /// records from before the change.
    pub(super) fn take_from(&self, present: &mut Vec<Self>, before: &[Self]) -> Option<Self> {
        // A broker can have several addresses.
        let may_be_same = |new: &Self| {
            (self.client_id == new.client_id && self.session == new.session)
                && !before.iter().any(|it| it.is_same(new))
        };
        let mut all = present.iter();
        let at = all.position(|new| self.is_same(new) || may_be_same(new))?;
        Some(present.remove(at))
    }

    /// Whether the session of `target` still waits for the messages of this session.
    pub(super) fn is_awaited_by(&self, target: &HandoverTarget) -> bool {
        self.earlier.get(target.feed).is_some_and(|it| !it.is_late)
    }

    /// Whether any new session still waits for the messages of this one.
    pub(super) fn is_awaited(&self) -> bool {
        self.earlier.iter().any(|it| !it.is_late)
    }

    /// Whether topics return to this session in `next`, while the broker may have older messages for it
    /// than for the session that had them in between.
    pub(super) fn is_overtaken_in(&self, next: &Self) -> bool {
        let has = |record: &Self, old: &Feed| {
            let mut feeds = record.feeds.iter();
            feeds.any(|it| it.binding == old.binding && it.topics.covers(&old.topics))
        };
        let mut awaited = self.earlier.iter().filter(|it| !it.is_late);
        self.stage != HandoverStage::CatchingUp
            && awaited.any(|it| has(next, &it.feed) && !has(self, &it.feed))
    }

    /// Lets the new sessions go on without waiting for this one.
    pub(super) fn stop_waiting(&mut self) {
        self.stage = self.stage.max(HandoverStage::Subscribing);
        for earlier in &mut self.earlier {
            earlier.is_late = true;
        }
    }

    pub(super) const fn is_retired(&self) -> bool {
        self.feeds.is_empty()
    }

    /// Whether the broker may have messages for the session after a restart.
    pub(super) const fn outlasts_process(&self) -> bool {
        self.is_group || self.expiry.is_some() || !(self.earlier.is_empty() || self.is_retired())
    }

    /// The record after a change, and its targets. `present` is the session in the new
    /// configuration, if routes read from it there. `before` has all records from before the change.
    pub(super) fn changed(
        &self,
        present: Option<Self>,
        before: &[Self],
        routes: &[Arc<SourcedRoute>],
        names: &QueueNames,
    ) -> (Self, Vec<HandoverTarget>) {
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
            let mut feeds: Vec<_> = feeds.filter(overlaps).cloned().collect();
            feeds.extend(inherited_feeds(feed, &feeds, routes, names));
            EarlierFeed {
                feed: feed.clone(),
                others: feeds,
                other_ids: others.map(|other| other.client_id.clone()).collect(),
                is_late: false,
            }
        });
        let lost: Vec<_> = lost.collect();
        let (mut targets, mut may_catch_up) = (Vec::new(), true);
        (next.earlier, next.unreachable_since) = (Vec::new(), None);
        for (index, earlier) in self.earlier.iter().chain(&lost).enumerate() {
            let found = routes
                .iter()
                .flat_map(|route| next.targets_in(route, earlier, routes));
            let found: Vec<_> = found.collect();
            if found.is_empty() {
                continue;
            }
            if index < self.earlier.len() {
                next.unreachable_since = self.unreachable_since;
                // Sessions that have subscribed and hold back messages must not wait long.
                may_catch_up &= earlier.is_late || self.stage == HandoverStage::CatchingUp;
            }
            targets.extend(found);
            next.earlier.push(earlier.clone());
        }
        next.stage = if may_catch_up && next.is_awaited() && next.serves(&targets) {
            HandoverStage::CatchingUp
        } else {
            HandoverStage::Subscribing
        };
        (next, targets)
    }

    /// The bindings of `route` that get the messages which the broker has for `earlier`: the same
    /// binding, and any binding that is new to these topics of the same broker. `earlier` becomes the
    /// next earlier feed of this record.
    fn targets_in(
        &self,
        route: &Arc<SourcedRoute>,
        earlier: &EarlierFeed,
        routes: &[Arc<SourcedRoute>],
    ) -> Vec<HandoverTarget> {
        let (topics, id) = (&earlier.feed.topics, route.source.reader_id.as_ref());
        let is_own = |route: &SourcedRoute| !self.is_retired() && route.spec.source == self.session;
        let is_at_broker = self.is_at(&route.source.servers);
        let is_same_group = self.is_group && is_at_broker && id == Some(&self.client_id);
        if is_own(route) || is_same_group || !route.topics.overlaps(topics) {
            return Vec::new();
        }
        // Another binding does not replace the earlier one for the topics that this one still takes.
        // It gets them only if they move to its session, which has no copies of its own.
        let has_copies = id.is_some_and(|id| earlier.other_ids.contains(id));
        let kept = routes.iter().find(|it| {
            (has_copies || is_own(it)) && it.spec.keys().any(|key| key == earlier.feed.binding)
        });
        let target = |binding: BindingKey| {
            let is_same = binding == earlier.feed.binding;
            let had = earlier.others.iter().filter(|it| it.binding == binding);
            let kept = kept.filter(|_| !is_same).map(|it| &it.topics);
            let unless: Vec<_> = had.map(|it| &it.topics).chain(kept).cloned().collect();
            let has_all = |had: &TopicSet| had.covers(topics) || had.covers(&route.topics);
            // The route may have been widened while its record could not be saved.
            let may_be_widened = is_same && is_at_broker && self.is_retired();
            (is_same || (is_at_broker && !unless.iter().any(has_all))).then(|| HandoverTarget {
                binding,
                route: route.clone(),
                feed: self.earlier.len(),
                topics: if may_be_widened {
                    &route.topics
                } else {
                    topics
                }
                .clone(),
                unless,
            })
        };
        route.spec.keys().filter_map(target).collect()
    }

    /// Whether the earlier subscriptions bring the targets that wait all their messages, so that their
    /// sessions can subscribe later.
    fn serves(&self, targets: &[HandoverTarget]) -> bool {
        let awaited = || self.earlier.iter().filter(|it| !it.is_late);
        let is_served = |HandoverTarget { route, .. }: &HandoverTarget| {
            // A two-way route publishes nothing during the handover, so that has to be short.
            self.is_at(&route.source.servers)
                && route.spec.subscriptions.iter().all(|asked| !asked.no_local)
                && awaited().any(|earlier| earlier.feed.topics.covers(&route.topics))
        };
        // Such a target or its session already gets some of the topics, which would have to wait.
        let had_topics = |HandoverTarget { binding, route, .. }: &HandoverTarget| {
            let id = route.source.reader_id.as_ref();
            awaited().any(|earlier| {
                earlier.others.iter().any(|other| other.binding == *binding)
                    || id.is_some_and(|id| earlier.other_ids.contains(id))
            })
        };
        let mut waiting = targets.iter().filter(|it| self.is_awaited_by(it));
        self.expiry.is_some() && waiting.all(|it| is_served(it) && !had_topics(it))
    }

    /// Gives each binding its present name.
    pub(super) fn rename(&mut self, present: impl Fn(&BindingKey) -> BindingKey) {
        let earlier = self.earlier.iter_mut();
        let earlier = earlier.flat_map(|it| it.others.iter_mut().chain([&mut it.feed]));
        for feed in self.feeds.iter_mut().chain(earlier) {
            feed.binding = present(&feed.binding);
        }
    }

    /// Adds the stored routing of this retired session. [`Self::changed`] has to follow. Returns
    /// whether there was any.
    pub(super) fn absorb(&mut self, mut stored: Self) -> bool {
        stored.feeds.retain(|old| {
            let mut known = self.earlier.iter().map(|it| &it.feed);
            !known.any(|it| it.binding == old.binding && it.topics.covers(&old.topics))
        });
        let has_more = !(stored.feeds.is_empty() && stored.earlier.is_empty());
        self.feeds = stored.feeds;
        self.earlier.extend(stored.earlier);
        has_more
    }

    /// Ends the handover.
    pub(super) fn forget_earlier(&mut self) {
        self.earlier.clear();
        (self.stage, self.unreachable_since) = (HandoverStage::Subscribing, None);
    }
}

/// The parts of `others` that a split gives to other bindings in this change. Such a binding gets the
/// backlog of its predecessor, and copies from the session of `lost` would overtake it (I08).
fn inherited_feeds(
    lost: &Feed,
    others: &[Feed],
    routes: &[Arc<SourcedRoute>],
    names: &QueueNames,
) -> Vec<Feed> {
    let stays = |old: &Feed| {
        let mut covering = routes.iter().filter(|it| it.topics.covers(&old.topics));
        covering.any(|it| it.spec.keys().any(|key| key == old.binding))
    };
    let needs_backlog = |key: &_| *key == lost.binding || names.succeeds(key, &lost.binding);
    let inherited = others.iter().filter(|old| !stays(old)).flat_map(|old| {
        let keys = routes.iter().flat_map(|route| route.spec.keys());
        let successors =
            keys.filter(|key| names.succeeds(key, &old.binding) && !needs_backlog(key));
        successors.map(|binding| Feed {
            binding,
            topics: old.topics.clone(),
        })
    });
    inherited.collect()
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
