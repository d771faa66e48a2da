//! Finds the bindings for the messages of one session. No lookup iterates over all routes.

mod retained;

use std::collections::BTreeMap;
use std::sync::Arc;

use bridge_core::{
    BindingKey, Durability, Envelope, FilterTrie, Message, Name, RetainedRecords, SequencePosition,
    SourceExchange, Step, StepArrivalKind, StoredMessage, Topic, TopicFilter,
};
use bridge_trail::{ReceiveKind, TrailKey};

use super::named_headers;
use crate::delivery::binding::RunningBinding;
use crate::delivery::binding::in_one_order;
use crate::steps::{BindingSteps, EmittedResult, RouteState, RouteSteps};
use crate::telemetry::unrouted::UnroutedMessages;
use crate::topology::{DrainStage, RetirementProgress, Topology};
use crate::{ArchivePolicy, BindingSpec, RouteSpec, leads_to_partner, two_way_filters};

/// The routes of one session at one moment.
#[derive(Debug)]
pub(super) struct RouteTable {
    session: Name,
    /// The routes, each with its bindings.
    routes: Vec<(RouteSpec, Vec<Arc<RunningBinding>>)>,
    /// The indexes of the routes, under their filters and under their exceptions.
    filters: FilterTrie<usize>,
    exceptions: FilterTrie<usize>,
    /// The queues of the bindings that cross a two-way route, each with the filters on which it does.
    crossing: BTreeMap<BindingKey, Vec<TopicFilter>>,
    /// Whether a route takes only the backlog of the session.
    drains: bool,
    /// Whether a route moves to this session or away from it.
    has_moves: bool,
    moved_values: Arc<RetainedRecords>,
    unrouted: Arc<UnroutedMessages>,
    /// The index of the route of each queue. A binding may be renamed before this table is replaced.
    route_indexes: BTreeMap<BindingKey, usize>,
    /// Whether a route unpacks bundles.
    pub(super) unpacks: bool,
    /// Whether a binding retains messages that were not published as retained ones.
    retains_always: bool,
    /// Whether a route or a binding has steps.
    pub(super) has_steps: bool,
    /// The steps of each queue. A reload changes those of the bindings one after the other.
    steps: BTreeMap<BindingKey, BindingSteps>,
    /// The steps of each route that has durable ones, and the index of that route.
    durable: Vec<(Arc<RouteSteps>, usize)>,
    /// The steps that may need messages in the order of their sender, by the index of their route.
    ordering: BTreeMap<usize, Vec<Arc<dyn Step>>>,
    /// The retired bindings of these routes. They get no new messages, only the last results of
    /// their own steps.
    unfed: Vec<Arc<RunningBinding>>,
    /// All bindings that are retired, or whose route is.
    retired: Vec<Arc<RunningBinding>>,
    retirement: Arc<RetirementProgress>,
    /// The id of the session, if the archive keeps the messages of one of its routes.
    archived_as: Option<Name>,
    /// Whether the archive keeps all messages of the session.
    archives_all: bool,
    /// The `trail_key` for messages that no route takes. They probably have their key in the same
    /// field as the other messages of the session.
    pub(super) trail_key: Option<TrailKey>,
    /// The headers that the routes name, in the form of `forward_headers`.
    header_names: Vec<String>,
}

impl RouteTable {
    pub(super) fn new(session: &Name, topology: &Topology) -> Self {
        let routes = topology
            .routes
            .iter()
            .filter(|route| route.sources().any(|it| it == session));
        let routes = routes.map(|route| {
            let fed = route
                .keys()
                .zip(&route.bindings)
                .filter(|(_, spec)| route.feeds(spec));
            let mut fed: Vec<_> = fed
                .filter_map(|(key, _)| topology.bindings.get(&key).cloned())
                .collect();
            in_one_order(&mut fed);
            (route.clone(), fed)
        });
        let routes: Vec<_> = routes.collect();
        let (mut filters, mut exceptions) = (FilterTrie::default(), FilterTrie::default());
        for (index, (route, _)) in routes.iter().enumerate() {
            for asked in &route.subscriptions {
                filters.insert(&asked.filter, index);
            }
            for filter in &route.except {
                exceptions.insert(filter, index);
            }
        }
        let all = || routes.iter().map(|(route, _)| route);
        let crossing = all().flat_map(|route| {
            let bindings = route.bindings.iter();
            let crossing = bindings.filter(|it| leads_to_partner(&topology.routes, route, it));
            crossing.map(|it| {
                (
                    it.queue_key.clone(),
                    two_way_filters(route).cloned().collect(),
                )
            })
        });
        let route_indexes = all().zip(0..).flat_map(|(route, index)| {
            route
                .bindings
                .iter()
                .map(move |it| (it.queue_key.clone(), index))
        });
        let retains_always = all().any(RouteSpec::retains_always);
        let has_steps = all().any(RouteSpec::has_steps);
        let trail_key = all().find_map(|route| route.trail_key.clone());
        let mut header_names: Vec<_> = all().flat_map(named_headers::of_route).collect();
        header_names.sort_unstable();
        header_names.dedup();
        let mut own = all().filter(|route| route.source == *session);
        let id = own.find_map(|route| route.source_id.as_ref());
        let is_archived = all().any(|route| route.archive != ArchivePolicy::Off);
        let steps = routes
            .iter()
            .zip(0..)
            .filter_map(|((_, fed), index)| Some((fed.first()?.steps()?.route, index)));
        let fed = routes.iter().flat_map(|(_, fed)| fed);
        let bindings_that = |is_chosen: fn(&RouteSpec, &BindingSpec) -> bool| -> Vec<_> {
            let chosen = all().flat_map(|route| {
                let bindings = route.keys().zip(&route.bindings);
                bindings.filter(move |(_, spec)| is_chosen(route, spec))
            });
            let running = chosen.filter_map(|(key, _)| topology.bindings.get(&key).cloned());
            running.collect()
        };
        let ordering = all().zip(0..).filter_map(|(route, index)| {
            let own = route.bindings.iter().flat_map(|it| &it.steps);
            let steps = route.steps.iter().chain(own).map(|it| it.step.clone());
            let steps: Vec<_> = steps
                .filter(|it| it.durability() == Durability::Lookup)
                .collect();
            (!steps.is_empty()).then_some((index, steps))
        });
        let unfed = bindings_that(|route, spec| !route.feeds(spec));
        Self {
            steps: fed
                .chain(&unfed)
                .filter_map(|it| Some((it.queue_key.clone(), it.steps()?)))
                .collect(),
            unfed,
            ordering: ordering.collect(),
            retired: bindings_that(|route, spec| route.retired || spec.retired),
            retirement: topology.retirement.clone(),
            durable: steps.filter(|(steps, _)| steps.state.is_some()).collect(),
            session: session.clone(),
            archived_as: is_archived.then(|| id.unwrap_or(session).clone()),
            archives_all: all().all(|route| route.archive == ArchivePolicy::Bridge),
            drains: all().any(|route| route.drains(session)),
            has_moves: all().any(|route| route.moved_from.is_some()),
            unpacks: all().any(|route| !route.unpack.is_empty()),
            crossing: crossing.collect(),
            route_indexes: route_indexes.collect(),
            moved_values: topology.moved_values.clone(),
            unrouted: topology.unrouted.clone(),
            routes,
            filters,
            exceptions,
            retains_always,
            has_steps,
            trail_key,
            header_names,
        }
    }

    /// Removes the headers that no route names, and that the bridge itself does not work with.
    pub(super) fn remove_unnamed_headers(&self, message: &mut Message) {
        Envelope::keep_listed(&self.header_names, &mut message.properties.user_properties);
    }

    /// The routes that subscribe with the session.
    pub(super) fn routes(&self) -> impl Iterator<Item = &RouteSpec> {
        let routes = self.routes.iter().map(|(route, _)| route);
        routes.filter(|route| route.subscribes_at(&self.session))
    }

    /// Whether the queue of each binding is less than half full.
    pub(super) fn leave_room(&self) -> bool {
        let mut bindings = self.routes.iter().flat_map(|(_, fed)| fed);
        bindings.all(|binding| binding.leaves_room(0))
    }

    /// The steps of a binding; `None` if its route has none at all.
    pub(super) fn steps_of(&self, binding: &RunningBinding) -> Option<&BindingSteps> {
        self.steps.get(&binding.queue_key)
    }

    pub(super) fn states(&self) -> impl Iterator<Item = &Arc<RouteState>> {
        self.durable
            .iter()
            .filter_map(|(steps, _)| steps.state.as_ref())
    }

    pub(super) fn bindings(&self) -> impl Iterator<Item = &Arc<RunningBinding>> {
        self.routes.iter().flat_map(|(_, fed)| fed)
    }

    /// The steps whose timers follow this session. A retired route receives no new messages, so it has none.
    pub(super) fn with_timers(&self) -> impl Iterator<Item = &RouteSteps> {
        let all = self.durable.iter().map(|(steps, _)| &**steps);
        all.filter(|steps| steps.spec.subscribes_at(&self.session))
    }

    /// The durable steps of the routes that read from this session, each with whether its route is retired
    /// and has got its last message.
    pub(super) fn with_ends(&self) -> impl Iterator<Item = (&RouteSteps, bool)> {
        let is_drained = |source| self.retirement.stage(source) >= DrainStage::Fetching;
        let all = self.durable.iter().map(|(steps, _)| &**steps);
        let own = all.filter(|steps| steps.spec.source == self.session);
        own.map(move |steps| {
            (
                steps,
                steps.spec.retired && steps.spec.sources().all(is_drained),
            )
        })
    }

    /// A durable state that is not loaded yet. Messages have to wait until it is.
    pub(super) fn unloaded_state(&self) -> Option<Arc<RouteState>> {
        self.states().find(|state| !state.is_loaded()).cloned()
    }

    /// The bindings that get a result: the one whose step has emitted it, or all of its route.
    pub(super) fn bindings_of(&self, result: &EmittedResult) -> Vec<Arc<RunningBinding>> {
        if let Some(queue) = &result.queue {
            let all = self.bindings().chain(&self.unfed);
            return all.filter(|it| it.queue_key == *queue).cloned().collect();
        }
        let state = &result.state;
        let has_it = |steps: &RouteSteps| {
            steps
                .state
                .as_ref()
                .is_some_and(|it| it.queue == state.queue)
        };
        let found = self.durable.iter().find(|(steps, _)| has_it(steps));
        let route = found.and_then(|(_, index)| self.routes.get(*index));
        route.map_or_default(|(_, fed)| fed.clone())
    }

    fn route_of(&self, binding: &RunningBinding) -> Option<&RouteSpec> {
        Some(
            &self
                .routes
                .get(*self.route_indexes.get(&binding.queue_key)?)?
                .0,
        )
    }

    /// The bindings that get a message, in the order of the routes.
    pub(super) fn bindings_for(&self, topic: &Topic) -> Vec<Arc<RunningBinding>> {
        let (matching, excepted) = (
            self.filters.matching(topic),
            self.exceptions.matching(topic),
        );
        let matching = matching.iter().filter_map(|index| {
            self.routes
                .get(*index)
                .filter(|_| excepted.binary_search(index).is_err())
        });
        // If another route still subscribes to this topic, the message may be new and not part of
        // the backlog. A retired route must not get it. A route that has moved does get it, and so
        // may get it from both sessions, because the bridge can only guess where the backlog ends
        // (I36).
        let may_be_new = self.drains
            && matching
                .clone()
                .any(|(route, _)| route.subscribes_at(&self.session));
        let mut bindings = Vec::new();
        for (route, of_route) in matching {
            if !may_be_new || !route.retired {
                bindings.extend_from_slice(of_route);
            }
        }
        bindings
    }

    /// The place of a message among those of its sender, if a step of its routes needs them in order.
    pub(super) fn sequence_position(
        &self,
        routed_topic: &Topic,
        message: &Message,
    ) -> Option<SequencePosition> {
        if self.ordering.is_empty() {
            return None;
        }
        let routes = self.filters.matching(routed_topic);
        let steps = routes.iter().filter_map(|index| self.ordering.get(index));
        steps
            .flatten()
            .find_map(|step| step.sequence_position(message))
    }

    /// Whether a binding is storing the first copy of a repeated message of QoS 2.
    pub(super) fn is_storing(&self, topic: &Topic, exchange: SourceExchange) -> bool {
        let present = self.bindings_for(topic);
        let mut all = present.iter().chain(&self.retired);
        all.any(|it| it.lock().is_storing(exchange))
    }

    /// Whether `binding` has stored the first copy of a repeated message of QoS 2, or a retired binding has done so
    /// in its place (I39).
    pub(super) fn has_stored(&self, binding: &Arc<RunningBinding>, repeat: &StoredMessage) -> bool {
        let has_stored =
            |it: &RunningBinding| repeat.exchange.is_some_and(|id| it.lock().has_stored(id));
        // Two bindings publish the same message if all of this is equal.
        let result = |it: &RunningBinding| {
            let (config, route) = (it.config(), self.route_of(it)?);
            let steps = route.steps_of(&config.spec).map(|it| it.settings.clone());
            let topic = config.spec.destination_topic(repeat, &config.key.route)?;
            Some((config.spec.sink.clone(), topic, steps.collect::<Vec<_>>()))
        };
        let is_retired = || self.retired.iter().any(|it| Arc::ptr_eq(it, binding));
        let mut predecessors = self.retired.iter().filter(|old| has_stored(old));
        has_stored(binding)
            || (predecessors.any(|old| result(old).is_some_and(|it| Some(it) == result(binding)))
                && !is_retired())
    }

    /// The id of the session, if the archive keeps a message for these bindings.
    pub(super) fn archived_as(
        &self,
        bindings: &[Arc<RunningBinding>],
        arrival: StepArrivalKind,
    ) -> Option<(&Name, ReceiveKind)> {
        let session = self.archived_as.as_ref()?;
        let routes = || bindings.iter().filter_map(|binding| self.route_of(binding));
        let kind = match arrival {
            _ if self.unpack_for(bindings) => ReceiveKind::Unpacked,
            StepArrivalKind::Replayed => ReceiveKind::Replay,
            StepArrivalKind::Repeated => ReceiveKind::Redelivered,
            StepArrivalKind::Unmarked => ReceiveKind::Unmarked,
            StepArrivalKind::First | StepArrivalKind::Redriven => ReceiveKind::Published,
        };
        let is_kept = self.archives_all || routes().any(|it| it.archive != ArchivePolicy::Off);
        is_kept.then_some((session, kind))
    }

    /// Whether a message for these bindings may come twice without a mark: from both sessions of a move, or in
    /// a bundle that its sender has repeated.
    pub(super) fn may_double(&self, bindings: &[Arc<RunningBinding>]) -> bool {
        let mut routes = bindings.iter().filter_map(|binding| self.route_of(binding));
        (self.has_moves && routes.any(|it| it.moved_from.is_some())) || self.unpack_for(bindings)
    }

    fn unpack_for(&self, bindings: &[Arc<RunningBinding>]) -> bool {
        let mut routes = bindings.iter().filter_map(|binding| self.route_of(binding));
        self.unpacks && routes.any(|route| !route.unpack.is_empty())
    }

    /// Reports a message that no route takes, and returns the bindings that keep it as a dead letter: those of
    /// the route whose filter is most like its topic. None keeps a topic that `except` leaves out.
    pub(super) fn report_unrouted(&self, topic: &Topic) -> &[Arc<RunningBinding>] {
        if !self.exceptions.matching(topic).is_empty() {
            return &[];
        }
        self.unrouted.add(&self.session, topic);
        // Of equal routes, `max_by_key` takes the last one.
        let routes = self.routes.iter().rev().filter(|(_, fed)| !fed.is_empty());
        let nearest = routes.max_by_key(|(route, _)| {
            let levels = route.filters().map(|filter| matching_levels(filter, topic));
            (!route.retired, levels.max())
        });
        nearest.map_or_default(|(_, bindings)| bindings.as_slice())
    }

    /// Removes the bindings of the routes that unpack bundles, and returns them.
    pub(super) fn take_unpacking(
        &self,
        bindings: &mut Vec<Arc<RunningBinding>>,
    ) -> Vec<Arc<RunningBinding>> {
        if !self.unpacks {
            return Vec::new();
        }
        let unpacks = |it: &mut Arc<RunningBinding>| {
            self.route_of(it)
                .is_some_and(|route| !route.unpack.is_empty())
        };
        bindings.extract_if(.., unpacks).collect()
    }

    /// Of the bindings for a bundle, keeps those that take a message with this topic from it.
    pub(super) fn keep_unpacking(&self, topic: &Topic, bindings: &mut Vec<Arc<RunningBinding>>) {
        bindings.retain(|binding| {
            self.route_of(binding)
                .is_some_and(|route| !route.unpack.is_empty() && route.matches(topic))
        });
    }
}

/// How many of the first levels of `topic` match `filter`. An invalid message counts with its own topic.
fn matching_levels(filter: &TopicFilter, topic: &Topic) -> usize {
    let text = topic.as_str();
    let levels = text
        .strip_prefix(Topic::INVALID_PREFIX)
        .unwrap_or(text)
        .split('/');
    let pairs = filter.levels().zip(levels);
    pairs
        .take_while(|(wanted, level)| wanted == level || matches!(*wanted, "+" | "#"))
        .count()
}
