//! Finds loops: routes and bindings that would send a message round in a circle for ever.
//!
//! The search follows the topics that a binding publishes, as a [`TopicShape`], into every route
//! that reads from the same broker, and then through the bindings of that route. Prefixes narrow
//! the shape on the way, so two brokers can be bridged in both directions as long as no message can
//! go back. Without a loop, a path enters a route at most once for each filter of the route, and
//! once more if a prefix is removed in the second round. A path that enters a route more often is a
//! loop, and so is a path that enters a route twice with the same topics.

use std::collections::{BTreeMap, HashSet};
use std::fmt;

use bridge_core::{BindingKey, Name, TopicShape};
use bridge_runtime::RouteSpec;

/// The search ends after this many steps, which limits its time. Real configurations need far
/// fewer.
const MAX_STEPS: usize = 50_000;

/// How many bindings a message may pass through in a row.
const MAX_HOPS: usize = 64;

/// A path that leads back to its beginning, or that does not end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Loop {
    /// The steps of one round: each binding, and what it publishes to which broker.
    steps: Vec<(BindingKey, String)>,
    /// The binding at which the loop is reported.
    pub(crate) closes: BindingKey,
    /// True if the path does not lead back, but passes through too many bindings.
    endless: bool,
}

impl Loop {
    /// The bindings of one round, in their order.
    pub(crate) fn bindings(&self) -> impl Iterator<Item = &BindingKey> {
        self.steps.iter().map(|(key, _)| key)
    }
}

impl fmt::Display for Loop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.endless {
            let closes = &self.closes;
            return write!(
                f,
                "it passes through {MAX_HOPS} bindings and reaches {closes}"
            );
        }
        for (binding, published) in &self.steps {
            write!(f, "{binding} publishes {published}, ")?;
        }
        match self.steps.first() {
            Some((first, _)) => write!(f, "which {} takes again", first.route),
            None => Ok(()),
        }
    }
}

/// Finds the loops of `routes`, one for each set of bindings. `brokers` has the brokers to which
/// each session may connect. A session can receive what another one publishes if both may connect
/// to the same broker. It also receives what it publishes itself, unless `no_local` is true for the
/// session and the topics.
pub(crate) fn find(
    routes: &[&RouteSpec],
    brokers: &BTreeMap<Name, Vec<String>>,
    no_local: &dyn Fn(&Name, &TopicShape) -> bool,
) -> Vec<Loop> {
    let mut search = Search {
        routes,
        brokers,
        no_local,
        readers: BTreeMap::new(),
        path: Vec::new(),
        entered: HashSet::new(),
        seen: HashSet::new(),
        steps: 0,
        found: Vec::new(),
    };
    let mut starts = Vec::new();
    for (index, route) in routes.iter().enumerate() {
        let Some(brokers) = brokers.get(&route.source) else {
            continue;
        };
        for subscription in &route.subscriptions {
            let taken = TopicShape::of(&subscription.filter);
            for broker in brokers {
                let readers = search.readers.entry(broker).or_default();
                readers.push((index, taken.clone()));
            }
            starts.push((index, taken));
        }
    }
    for (index, taken) in starts {
        search.enter(index, &taken);
    }
    search.found.sort_by(|a, b| a.closes.cmp(&b.closes));
    search.found
}

struct Search<'a> {
    routes: &'a [&'a RouteSpec],
    brokers: &'a BTreeMap<Name, Vec<String>>,
    no_local: &'a dyn Fn(&Name, &TopicShape) -> bool,
    /// For each broker: which route reads from it, and which topics.
    readers: BTreeMap<&'a String, Vec<(usize, TopicShape)>>,
    /// The bindings on the current path, each with the index of its route and what it published.
    path: Vec<(usize, BindingKey, String)>,
    /// The routes on the current path, each with the topics that it took.
    entered: HashSet<(usize, TopicShape)>,
    /// What has been followed to its end, or to a loop that was noted.
    seen: HashSet<(usize, TopicShape)>,
    steps: usize,
    found: Vec<Loop>,
}

impl Search<'_> {
    /// Follows topics of the shape `input` that route `index` takes.
    fn enter(&mut self, index: usize, input: &TopicShape) {
        let Some(route) = self.routes.get(index).copied() else {
            return;
        };
        let visit = (index, input.clone());
        if self.seen.contains(&visit) || self.steps >= MAX_STEPS {
            return;
        }
        self.steps += 1;
        let visits = self.path.iter().filter(|(visited, ..)| *visited == index);
        let round = self.entered.contains(&visit) || visits.count() > route.subscriptions.len();
        if round || self.path.len() >= MAX_HOPS {
            self.note(index, !round);
            return;
        }
        self.entered.insert(visit.clone());
        // A bundle may have all topics that the route allows, whatever its own topic is.
        let unpacked: Vec<_> = route.unpack.iter().map(TopicShape::of).collect();
        let inputs = unpacked.iter().chain(unpacked.is_empty().then_some(input));
        for (input, binding) in inputs.flat_map(|it| route.bindings.iter().map(move |b| (it, b))) {
            let brokers = self.brokers.get(&binding.sink);
            let Some(brokers) = brokers.filter(|_| !binding.envelope.is_routed_by_server) else {
                continue;
            };
            let Some(output) = binding
                .published_topic()
                .shape(input, &route.source, &route.name)
            else {
                continue;
            };
            let mut taken: Vec<(usize, TopicShape)> = Vec::new();
            for (next, filter) in brokers.iter().filter_map(|b| self.readers.get(b)).flatten() {
                // The brokers of one session have the same readers.
                if let Some(met) = filter.intersection(&output).map(|met| (*next, met))
                    && !self.leaves_out(&binding.sink, &met)
                    && !(brokers.len() > 1 && taken.contains(&met))
                {
                    taken.push(met);
                }
            }
            let key = BindingKey::new(route.name.clone(), binding.name.clone());
            let published = format!("`{output}` to {}", brokers.join(" or "));
            self.path.push((index, key, published));
            for (next, taken) in taken {
                self.enter(next, &taken);
            }
            self.path.pop();
        }
        self.entered.remove(&visit);
        self.seen.insert(visit);
    }

    /// Whether the route takes none of these topics from `publisher`, though one of its filters
    /// matches them: because of `except`, or because of No Local.
    fn leaves_out(&self, publisher: &Name, (route, topics): &(usize, TopicShape)) -> bool {
        self.routes.get(*route).is_some_and(|route| {
            route.except.iter().any(|filter| topics.is_within(filter))
                || (route.source == *publisher && (self.no_local)(publisher, topics))
        })
    }

    /// Notes the loop that has just come back to route `index`, or the path that does not end.
    fn note(&mut self, index: usize, endless: bool) {
        let mut visits = self.path.iter().enumerate();
        let mut visits = visits.by_ref().filter(|(_, (route, ..))| *route == index);
        let begin = visits.next().map_or(0, |(at, _)| at);
        let end = visits.next().map_or(self.path.len(), |(at, _)| at);
        let round = self.path.get(begin..end).unwrap_or_default();
        // The loop is reported at its last route in the file.
        let last = round.iter().max_by_key(|(route, ..)| *route);
        let Some(closes) = last.map(|(_, key, _)| key.clone()) else {
            return;
        };
        let steps: Vec<_> = round
            .iter()
            .map(|(_, key, published)| (key.clone(), published.clone()))
            .collect();
        let bindings = |l: &Loop| {
            let mut keys: Vec<_> = l.bindings().cloned().collect();
            keys.sort();
            keys
        };
        let found = Loop {
            steps,
            closes,
            endless,
        };
        if !self.found.iter().any(|l| bindings(l) == bindings(&found)) {
            self.found.push(found);
        }
    }
}

#[cfg(test)]
mod tests;
