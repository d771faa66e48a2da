//! Routes in opposite directions: sets No Local where a message would come back, and finds what
//! this means for the other routes of a session. See `docs/dev/design-mqtt.md#two-way-routes`.
//!
//! Two bindings are a two-way pair if they connect the same two sessions in opposite directions,
//! and would send a message back and forth for ever. `direction: both` only adds a route before
//! this, so it means the same as two routes that are written by hand.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{Name, Subscription, TopicShape};
use bridge_runtime::{BindingSpec, ResponseTopic, RouteSpec, subscriptions_of};
use bridge_transport_kit::{ConfiguredSession, NoLocal};

use super::loops;

/// A binding publishes topics that a route reads from the same session. Routes and bindings are
/// indexes.
#[derive(Debug)]
pub(super) struct TopicMatch {
    pub(super) publisher: usize,
    pub(super) binding: usize,
    pub(super) reader: usize,
    pub(super) topics: Vec<TopicShape>,
    /// The bindings of `reader` that are a two-way pair with `binding`.
    pub(super) ways_back: Vec<usize>,
}

/// The sessions between which routes go in both directions, if `has_no_local` is true for both.
pub(super) fn opposite_sessions(
    routes: &[&RouteSpec],
    has_no_local: impl Fn(&Name) -> bool,
) -> BTreeSet<Name> {
    let links = routes.iter().flat_map(|route| {
        let sinks = route.bindings.iter().map(|binding| &binding.sink);
        sinks.map(|sink| (&route.source, sink))
    });
    let links: BTreeSet<_> = links.collect();
    let opposite = links.iter().filter(|&&(from, to)| {
        from != to && links.contains(&(to, from)) && has_no_local(from) && has_no_local(to)
    });
    opposite.map(|&(from, _)| from.clone()).collect()
}

/// The topic matches at the sessions for which `has_no_local` is true.
pub(super) fn topic_matches(
    routes: &[&RouteSpec],
    has_no_local: impl Fn(&Name) -> bool,
) -> Vec<TopicMatch> {
    let shapes = |route: &RouteSpec| -> Vec<TopicShape> {
        let subscriptions = route.subscriptions.iter();
        subscriptions.map(|s| TopicShape::of(&s.filter)).collect()
    };
    let mut readers: BTreeMap<&Name, Vec<_>> = BTreeMap::new();
    for (index, route) in routes.iter().enumerate() {
        if has_no_local(&route.source) {
            let readers = readers.entry(&route.source).or_default();
            readers.push((index, *route, shapes(route)));
        }
    }
    let mut found = Vec::new();
    for (publisher, route) in routes.iter().enumerate() {
        let inputs: Vec<_> = route.filters().map(TopicShape::of).collect();
        for (binding, spec) in route.bindings.iter().enumerate() {
            let output = |input| {
                spec.published_topic()
                    .shape(input, &route.source, &route.name)
            };
            let outputs: Vec<_> = inputs.iter().filter_map(output).collect();
            for (reader, next, filters) in readers.get(&spec.sink).into_iter().flatten() {
                let topics: Vec<_> = outputs
                    .iter()
                    .flat_map(|output| filters.iter().filter_map(|f| f.intersection(output)))
                    .filter(|common| !next.except.iter().any(|filter| common.is_within(filter)))
                    .collect();
                if topics.is_empty() {
                    continue;
                }
                let bindings = next.bindings.iter().enumerate();
                let ways_back = bindings.filter(|(_, back)| {
                    has_no_local(&route.source) && is_pair([(route, spec), (next, back)])
                });
                found.push(TopicMatch {
                    publisher,
                    binding,
                    reader: *reader,
                    topics,
                    ways_back: ways_back.map(|(index, _)| index).collect(),
                });
            }
        }
    }
    found
}

fn is_pair(pair: [(&RouteSpec, &BindingSpec); 2]) -> bool {
    let [(there, out), (back, home)] = pair;
    if home.sink != there.source || out.sink == there.source {
        return false;
    }
    let brokers = [&there.source, &back.source].map(|name| (name.clone(), vec![name.to_string()]));
    let [there, back] = pair.map(|(route, binding)| RouteSpec {
        bindings: vec![binding.clone()],
        ..route.clone()
    });
    !loops::find(&[&there, &back], &brokers.into(), &|_, _| false).is_empty()
}

/// Sets No Local on each subscription through which a message of a two-way pair would come back.
/// `routes` read from one session, and `echoes` are the topics of these messages.
pub(super) fn set_no_local(routes: &mut [&mut RouteSpec], echoes: &[&TopicShape]) {
    let subscriptions = routes.iter_mut().flat_map(|route| &mut route.subscriptions);
    // The standard forbids the option in a shared subscription.
    let ordinary = subscriptions.filter(|asked| asked.filter.share_group().is_none());
    let (mut echoing, others): (Vec<_>, Vec<_>) =
        ordinary.partition(|asked| echoes.iter().any(|topics| intersects(asked, topics)));
    for asked in &mut echoing {
        asked.no_local = true;
    }
    // A covered filter has no subscription of its own.
    for asked in others {
        asked.no_local |= echoing.iter().any(|by| by.filter.covers(&asked.filter));
    }
}

fn intersects(asked: &Subscription, topics: &TopicShape) -> bool {
    TopicShape::of(&asked.filter).intersection(topics).is_some()
}

/// The subscriptions of the sessions with No Local or with a shared subscription. `no_local` says
/// whether the broker really leaves out the messages of the session.
pub(super) struct OwnMessages(BTreeMap<Name, Vec<(Subscription, TopicShape)>>);

impl OwnMessages {
    pub(super) fn of(routes: &[&RouteSpec], sessions: &BTreeMap<Name, ConfiguredSession>) -> Self {
        let of = |(name, session): (&Name, &ConfiguredSession)| {
            let routes = routes.iter().copied().filter(|route| route.source == *name);
            let is_shared = |asked: &Subscription| asked.filter.share_group().is_some();
            let has_no_local = |asked: &Subscription| match session.no_local {
                NoLocal::Unavailable => false,
                NoLocal::OnRequest => asked.no_local,
                NoLocal::Always => !is_shared(asked),
            };
            let mut all = routes.clone().flat_map(|route| &route.subscriptions);
            all.find(|asked| has_no_local(asked) || is_shared(asked))?;
            let subscriptions = subscriptions_of(routes).into_iter().map(|mut asked| {
                asked.no_local = has_no_local(&asked);
                let shape = TopicShape::of(&asked.filter);
                (asked, shape)
            });
            Some((name.clone(), subscriptions.collect()))
        };
        Self(sessions.iter().filter_map(of).collect())
    }

    /// Whether a subscription of `session` has No Local.
    pub(super) fn has_no_local(&self, session: &Name) -> bool {
        let mut subscriptions = self.0.get(session).into_iter().flatten();
        subscriptions.any(|(asked, _)| asked.no_local)
    }

    fn intersecting(
        &self,
        session: &Name,
        topics: &TopicShape,
    ) -> impl Iterator<Item = &Subscription> {
        let subscriptions = self.0.get(session).into_iter().flatten();
        subscriptions.filter_map(move |(asked, shape)| shape.intersection(topics).map(|_| asked))
    }

    /// One of these subscriptions through which `session` gets back its messages with these topics.
    pub(super) fn returning(&self, session: &Name, topics: &TopicShape) -> Option<Subscription> {
        let mut intersecting = self.intersecting(session, topics);
        intersecting.find(|asked| !asked.no_local).cloned()
    }

    /// Whether the broker leaves out some of the messages that `session` publishes to these topics.
    pub(super) fn are_left_out(&self, session: &Name, topics: &TopicShape) -> bool {
        let gets_all = |asked: &Subscription| !asked.no_local && topics.is_within(&asked.filter);
        self.intersecting(session, topics)
            .any(|asked| asked.no_local)
            && !self.intersecting(session, topics).any(gets_all)
    }
}

/// Tells each binding between two MQTT brokers which response topics a route carries back.
pub(super) fn set_response_topics(
    routes: &mut [RouteSpec],
    sessions: &BTreeMap<Name, ConfiguredSession>,
) {
    let same_broker = |a: &Name, b: &Name| {
        let brokers = |name| sessions.get(name).filter(|s| s.identity.is_some());
        let both = brokers(a).zip(brokers(b));
        both.is_some_and(|(a, b)| a.servers.iter().any(|server| b.servers.contains(server)))
    };
    let mut known: BTreeMap<(Name, Name), Arc<[ResponseTopic]>> = BTreeMap::new();
    for route in &*routes {
        let source = &route.source;
        for BindingSpec { sink, .. } in &route.bindings {
            // Within one broker, a response needs no route.
            let leading_back = routes
                .iter()
                .filter(|back| same_broker(&back.source, sink) && !same_broker(source, sink));
            let topics = leading_back.flat_map(|back| {
                let bindings = back.bindings.iter();
                let home = bindings.filter(|home| same_broker(&home.sink, source));
                home.flat_map(move |home| back.response_topics(home))
            });
            let entry = known.entry((source.clone(), sink.clone()));
            entry.or_insert_with(|| topics.collect());
        }
    }
    for route in routes {
        for binding in &mut route.bindings {
            let topics = known.get(&(route.source.clone(), binding.sink.clone()));
            binding.response_topics = topics.cloned().unwrap_or_default();
        }
    }
}
