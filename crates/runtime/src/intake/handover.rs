//! What the intakes do while topics move from one source session to another (decision 38).

use std::sync::Arc;

use bridge_core::{BindingKey, Name, Source, Topic, TopicFilter};

use crate::RouteSpec;
use crate::binding::RunningBinding;
use crate::topology::Topology;

/// The topics that match one of `filters` and none of `except`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicSet {
    /// The topics.
    pub filters: Vec<TopicFilter>,
    /// The exceptions.
    pub except: Vec<TopicFilter>,
}

impl TopicSet {
    /// The topics that a route takes.
    pub fn of(route: &RouteSpec) -> Self {
        let filters = route.subscriptions.iter().map(|asked| asked.filter.clone());
        Self {
            filters: filters.collect(),
            except: route.except.clone(),
        }
    }

    /// Whether the set has this topic.
    pub fn contains(&self, topic: &Topic) -> bool {
        let matches = |filter: &TopicFilter| filter.matches(topic);
        self.filters.iter().any(matches) && !self.except.iter().any(matches)
    }

    /// Whether the sets may have a common topic. The answer `false` is certain.
    pub fn overlaps(&self, other: &Self) -> bool {
        let common = |own: &TopicFilter, other: &TopicFilter| own.intersection(other);
        let is_taken = |common: TopicFilter| {
            let mut except = self.except.iter().chain(&other.except);
            !except.any(|except| except.covers(&common))
        };
        self.filters.iter().any(|own| {
            let mut filters = other.filters.iter();
            filters.any(|other| common(own, other).is_some_and(is_taken))
        })
    }

    /// Whether this set has all topics of `other`, with the same share groups. The answer `true` is
    /// certain.
    pub fn covers(&self, other: &Self) -> bool {
        let is_covered = |filter: &TopicFilter| {
            let mut own = self.filters.iter();
            own.any(|own| own.share_group() == filter.share_group() && own.covers(filter))
        };
        let left_out = Self {
            filters: self.except.clone(),
            except: Vec::new(),
        };
        other.filters.iter().all(is_covered) && !left_out.overlaps(other)
    }
}

/// Messages that a source still receives for an earlier configuration, and a binding that gets them
/// although its route reads from another session.
#[derive(Debug, Clone)]
pub struct Handover {
    /// The source with the earlier subscriptions.
    pub from: Arc<dyn Source>,
    /// The binding. It only gets the topics that its route takes.
    pub to: BindingKey,
    /// The topics for which the source may still have messages.
    pub topics: TopicSet,
    /// The topics that the binding does not need from this source.
    pub unless: Vec<TopicSet>,
    /// The session of the route holds back the same topics, because `from` has older messages (I08).
    pub is_awaited: bool,
}

/// All handovers of a bridge.
#[derive(Debug, Clone, Default)]
pub struct HandoverPlan {
    /// The known handovers.
    pub handovers: Vec<Handover>,
    /// There may be more. So a message that no route takes waits, if its source would keep it.
    pub is_incomplete: bool,
    /// Sources, each with a route that it may have served earlier. While the plan is incomplete, the
    /// messages that this route takes wait in the same way.
    pub possible: Vec<(Arc<dyn Source>, Name)>,
}

/// The handovers in which one source takes part, each with the route of its binding.
#[derive(Debug, Default)]
pub(crate) struct SourceHandovers {
    outgoing: Vec<(Handover, RouteSpec, Arc<RunningBinding>)>,
    incoming: Vec<(Handover, RouteSpec)>,
    pub(super) keeps_unrouted: bool,
    /// The routes of other sessions that this source may have served earlier.
    possible: Vec<RouteSpec>,
}

impl SourceHandovers {
    /// `name` is the name by which routes read from `source`, if any do.
    pub(crate) fn new(
        plan: &HandoverPlan,
        topology: &Topology,
        (name, source): (Option<&Name>, &Arc<dyn Source>),
    ) -> Self {
        let mut own = Self {
            keeps_unrouted: plan.is_incomplete && source.redelivers(),
            ..Self::default()
        };
        for (from, route) in &plan.possible {
            if own.keeps_unrouted && Arc::ptr_eq(from, source) {
                let found = topology.routes.iter().find(|it| it.name == *route);
                own.possible.extend(found.cloned());
            }
        }
        for handover in &plan.handovers {
            let mut routes = topology.routes.iter();
            let route = routes.find(|route| route.name == handover.to.route);
            let Some((route, binding)) = route.zip(topology.bindings.get(&handover.to)) else {
                continue;
            };
            if Arc::ptr_eq(&handover.from, source) {
                own.outgoing
                    .push((handover.clone(), route.clone(), binding.clone()));
            } else if handover.is_awaited && name == Some(&route.source) {
                own.incoming.push((handover.clone(), route.clone()));
            }
        }
        own
    }

    /// Whether a message has to wait until another source has delivered its older ones.
    pub(super) fn holds_back(&self, topic: &Topic) -> bool {
        let mut incoming = self.incoming.iter();
        incoming.any(|(handover, route)| handover.moves(route, topic))
    }

    /// Whether a route of another session may need a message from this source, and would not get it.
    pub(super) fn may_be_owed(&self, topic: &Topic) -> bool {
        let gets_it = |route: &RouteSpec| {
            self.outgoing.iter().any(|(handover, known, _)| {
                known.name == route.name && handover.moves(known, topic)
            })
        };
        let mut possible = self.possible.iter();
        possible.any(|route| route.receives(topic) && !gets_it(route))
    }

    /// Adds the bindings that get a message under the earlier routing.
    pub(super) fn add_bindings(&self, topic: &Topic, bindings: &mut Vec<Arc<RunningBinding>>) {
        for (handover, route, binding) in &self.outgoing {
            if handover.moves(route, topic) && bindings.iter().all(|it| !Arc::ptr_eq(it, binding)) {
                bindings.push(binding.clone());
            }
        }
    }

    /// The routes of other sessions that get messages from this source.
    pub(super) fn routes(&self) -> impl Iterator<Item = &RouteSpec> + Clone {
        self.outgoing.iter().map(|(_, route, _)| route)
    }
}

impl Handover {
    fn moves(&self, route: &RouteSpec, topic: &Topic) -> bool {
        self.topics.contains(topic)
            && route.receives(topic)
            && !self.unless.iter().any(|topics| topics.contains(topic))
    }
}
