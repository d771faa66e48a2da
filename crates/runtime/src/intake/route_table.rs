//! Where the messages of one session go. No question about a message walks through all routes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{FilterTrie, Name, RetainedReplay, Topic};
use bridge_trail::TrailKey;

use super::handover::{SourceHandovers, TopicSet};
use crate::binding::RunningBinding;
use crate::{ReplayPolicy, RetainPolicy, RouteSpec};

/// The routes of one session at one moment.
#[derive(Debug, Default)]
pub(super) struct RouteTable {
    /// The routes, each with its bindings.
    routes: Vec<(RouteSpec, Vec<Arc<RunningBinding>>)>,
    /// The indexes of the routes, under their filters and under their exceptions.
    filters: FilterTrie<usize>,
    exceptions: FilterTrie<usize>,
    handovers: SourceHandovers,
    /// The routes with [`ReplayPolicy::Skip`].
    skip_replays: BTreeSet<Name>,
    /// The routes that unpack bundles, each with the topics that it takes from them.
    unpacking: BTreeMap<Name, TopicSet>,
    /// Whether a binding retains messages that were not published as retained ones.
    pub(super) retains_always: bool,
    /// Whether a route or a binding has steps.
    pub(super) has_steps: bool,
    /// A message without a route probably has its key where the other messages of its session have
    /// theirs.
    pub(super) trail_key: Option<TrailKey>,
}

impl RouteTable {
    pub(super) fn new(
        routes: Vec<(RouteSpec, Vec<Arc<RunningBinding>>)>,
        handovers: SourceHandovers,
    ) -> Self {
        let (mut filters, mut exceptions) = (FilterTrie::default(), FilterTrie::default());
        for (index, (route, _)) in routes.iter().enumerate() {
            for asked in &route.subscriptions {
                filters.insert(&asked.filter, index);
            }
            for filter in &route.except {
                exceptions.insert(filter, index);
            }
        }
        // All routes that get messages from the session.
        let all = || {
            routes
                .iter()
                .map(|(route, _)| route)
                .chain(handovers.routes())
        };
        let skipping = all().filter(|route| route.retained_replays == ReplayPolicy::Skip);
        let skip_replays = skipping.map(|route| route.name.clone()).collect();
        let unpacking = all().filter(|route| !route.unpack.is_empty()).map(|route| {
            let (filters, except) = (route.unpack.clone(), route.except.clone());
            (route.name.clone(), TopicSet { filters, except })
        });
        let unpacking = unpacking.collect();
        let retains_always = all()
            .flat_map(|route| &route.bindings)
            .any(|binding| binding.retain == RetainPolicy::Always);
        let has_steps = all().any(RouteSpec::has_steps);
        let trail_key = all().find_map(|route| route.trail_key.clone());
        Self {
            routes,
            filters,
            exceptions,
            handovers,
            skip_replays,
            unpacking,
            retains_always,
            has_steps,
            trail_key,
        }
    }

    /// The routes that read from the session.
    pub(super) fn routes(&self) -> impl Iterator<Item = &RouteSpec> {
        self.routes.iter().map(|(route, _)| route)
    }

    /// Whether a message has to wait for other routes.
    pub(super) fn holds_back(&self, topic: &Topic) -> bool {
        self.handovers.holds_back(topic)
            || self.handovers.may_be_owed(topic)
            || (self.handovers.keeps_unrouted && self.bindings_for(topic).is_empty())
    }

    /// The bindings that get a message, in the order of the routes.
    pub(super) fn bindings_for(&self, topic: &Topic) -> Vec<Arc<RunningBinding>> {
        let (excepted, mut bindings) = (self.exceptions.matching(topic), Vec::new());
        for index in self.filters.matching(topic) {
            if let Some((_, of_route)) = self.routes.get(index)
                && excepted.binary_search(&index).is_err()
            {
                bindings.extend_from_slice(of_route);
            }
        }
        self.handovers.add_bindings(topic, &mut bindings);
        bindings
    }

    /// Removes the bindings of the routes that unpack bundles, and returns them.
    pub(super) fn take_unpacking(
        &self,
        bindings: &mut Vec<Arc<RunningBinding>>,
    ) -> Vec<Arc<RunningBinding>> {
        if self.unpacking.is_empty() {
            return Vec::new();
        }
        let unpacks = |it: &mut Arc<RunningBinding>| self.unpacking.contains_key(&it.key().route);
        bindings.extract_if(.., unpacks).collect()
    }

    /// Of the bindings for a bundle, keeps those that take a message with this topic from it.
    pub(super) fn keep_unpacking(&self, topic: &Topic, bindings: &mut Vec<Arc<RunningBinding>>) {
        bindings.retain(|binding| {
            let allowed = self.unpacking.get(&binding.key().route);
            allowed.is_some_and(|topics| topics.contains(topic))
        });
    }

    /// Removes the bindings that do not get a replay. Returns whether it counts as skipped.
    pub(super) fn keep_receivers(
        &self,
        replay: &RetainedReplay,
        bindings: &mut Vec<Arc<RunningBinding>>,
    ) -> bool {
        if let Some(requested) = &replay.bindings {
            bindings.retain(|binding| requested.contains(&binding.key()));
            return bindings.is_empty();
        }
        let before = bindings.len();
        bindings.retain(|binding| !self.skip_replays.contains(&binding.key().route));
        bindings.len() < before
    }
}
