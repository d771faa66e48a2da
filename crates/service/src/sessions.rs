//! Starts and closes the connections of a configuration. A reload keeps the connections whose
//! settings have not changed.

pub(crate) mod client_ids;
pub(crate) mod drain;
pub(crate) mod substitute;
pub(crate) mod value_recorder;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use bridge_core::{
    Clock, Exchanges, FilterTrie, Name, Permit, RetainedRecords, SessionExchanges, Sink, Source,
    StateStore, Subscription, TopicFilter,
};
use bridge_runtime::{
    EventHub, ReplayPolicy, RouteSpec, Runtime, leads_to_partner, subscriptions_of, two_way_filters,
};
use bridge_transport_kit::{
    DesiredSubscriptions, Roles, SessionReader, SessionState, SessionUse, SessionWriter, Side,
    SkippedBy,
};
use futures_util::future::join_all;
use tokio::time::timeout;

use self::client_ids::AfterClientIds;
use crate::config::Config;
use crate::events::EventSession;
use crate::promise::{keeps_exchanges, sends_qos_2};

/// How long a reload waits for a broker to answer to changed subscriptions.
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(2);

/// The connections of the bridge.
#[derive(Debug)]
pub(crate) struct Sessions {
    pub(crate) readers: BTreeMap<Name, Arc<dyn SessionReader>>,
    pub(crate) writers: BTreeMap<Name, Arc<dyn SessionWriter>>,
    /// Where the sessions have their records.
    pub(crate) state: Arc<dyn StateStore>,
    /// Where the exclusive sessions have them instead, if the lease has a store of its own.
    pub(crate) lease_state: Option<Arc<dyn StateStore>>,
    /// The records of the retained topics.
    pub(crate) retained: Arc<RetainedRecords>,
    /// The unfinished QoS 2 exchanges, if the store keeps them.
    pub(crate) exchanges: Option<Arc<Exchanges>>,
    /// The permit that exclusive sessions need before they connect.
    pub(crate) exclusive_permit: Option<Arc<dyn Permit>>,
    /// Whether the latest attempt to record the client ids in a shared store has failed.
    pub(crate) client_ids_are_behind: Arc<AtomicBool>,
}

impl Sessions {
    /// Closes each connection whose settings change from `old` to `new`. Messages that it has
    /// received have up to `drain_timeout` to settle. The broker keeps the messages of a persistent
    /// session that disconnects, until the file claims them again (I33).
    pub(crate) async fn close_changed(
        &mut self,
        old: &Config,
        new: &Config,
        runtime: &mut Runtime,
    ) {
        let changed = |side, names: Vec<&Name>| -> BTreeSet<Name> {
            let changed = names
                .into_iter()
                .filter(|name| !keeps(old, new, name, side));
            changed.cloned().collect()
        };
        let reading = changed(Side::Reader, self.readers.keys().collect());
        let writing = changed(Side::Writer, self.writers.keys().collect());
        // A connection that only publishes cannot keep subscriptions: it would start a new session.
        let only_publishes = Roles {
            source: false,
            destination: true,
        };
        let client_id =
            |config: &Config, name| Some(config.identities.get(name)?.client_id.clone());
        let ending = self.readers.iter().filter(|(name, _)| {
            roles(new, name) == only_publishes && client_id(old, *name) == client_id(new, *name)
        });
        let answers = ending.map(|(_, reader)| reader.resubscribe(DesiredSubscriptions::default()));
        let _ = timeout(SUBSCRIBE_TIMEOUT, join_all(answers)).await;
        runtime.end_sources(&reading, old.drain_timeout).await;
        self.readers.retain(|name, _| !reading.contains(name));
        let replaced: Vec<_> = writing
            .iter()
            .filter_map(|name| self.writers.remove(name))
            .collect();
        join_all(replaced.iter().map(|writer| writer.close())).await;
    }

    /// Starts the connections that do not exist yet. Connections that publish need the permit
    /// `publishing`, unless they are exclusive. This function is not async, so that a dropped start
    /// never leaves some sessions running.
    pub(crate) fn start_missing(
        &mut self,
        config: &Config,
        clock: &Arc<dyn Clock>,
        events: &EventHub,
        publishing: Option<&Arc<dyn Permit>>,
    ) {
        for (name, session) in &config.sessions {
            let (mut usage, permit) = (session_use(config, name), self.permit(config, name));
            let exchanges = self
                .exchanges
                .clone()
                .filter(|_| keeps_exchanges(config, name));
            let id = config.session_ids.get(name).unwrap_or(name);
            usage.exchanges = exchanges.map(|all| SessionExchanges::new(all, id));
            usage.sends_qos_2 = sends_qos_2(config, name);
            if usage.roles.source && !self.readers.contains_key(name) {
                let (mut own, other) = match self.lease_state.clone() {
                    Some(lease) if config.is_exclusive(name) => (lease, Some(self.state.clone())),
                    lease => (self.state.clone(), lease),
                };
                let is_shared = config.shared_queue().is_some()
                    || (config.is_exclusive(name) && self.lease_state.is_some());
                if is_shared {
                    let is_behind = self.client_ids_are_behind.clone();
                    own = Arc::new(AfterClientIds {
                        store: own,
                        is_behind,
                    });
                }
                let state = SessionState {
                    own,
                    other,
                    is_shared,
                    retained: self.retained.clone(),
                    id: config.session_ids.get(name).cloned(),
                };
                let reader = match session.downcast_ref::<EventSession>() {
                    Some(session) => {
                        let of_lease = self.lease_state.iter().map(|it| (it.clone(), true));
                        let stores = of_lease.chain([(self.state.clone(), is_shared)]);
                        Some(session.start(events, &usage, clock, stores))
                    }
                    None => session.start_reader(&usage, clock.clone(), permit.clone(), state),
                };
                self.readers
                    .extend(reader.map(|reader| (name.clone(), reader)));
            }
            if usage.roles.destination && !self.writers.contains_key(name) {
                let permit = permit.or_else(|| publishing.cloned());
                let reader = self.readers.get(name);
                let reader = reader.filter(|_| has_one_connection(config, name));
                // A permit ends the connection after a halt, and an ephemeral session ends with it.
                // The bindings still send nothing from a queue that they have lost.
                let identity = config.identities.get(name);
                let is_ephemeral = identity.is_some_and(|it| it.mode == crate::Mode::Ephemeral);
                let shared = permit.clone().filter(|_| !is_ephemeral);
                let writer = reader.and_then(|reader| reader.writer(shared));
                let writer = writer.or_else(|| {
                    let state = SessionState {
                        own: self.state.clone(),
                        other: None,
                        is_shared: config.shared_queue().is_some(),
                        retained: self.retained.clone(),
                        id: config.session_ids.get(name).cloned(),
                    };
                    session.start_writer_with_state(&usage, clock.clone(), permit, state)
                });
                self.writers
                    .extend(writer.map(|writer| (name.clone(), writer)));
            }
        }
    }

    /// The permit that a session needs before it connects, if it is exclusive.
    pub(crate) fn permit(&self, config: &Config, name: &Name) -> Option<Arc<dyn Permit>> {
        self.exclusive_permit
            .clone()
            .filter(|_| config.is_exclusive(name))
    }

    /// Changes the subscriptions, and waits a short time for the answers of the brokers. Without an
    /// answer, `/readyz` shows the session as not subscribed.
    pub(crate) async fn resubscribe(&self, config: &Config) {
        let answers = self
            .readers
            .iter()
            .map(|(name, reader)| reader.resubscribe(wanted(config, name)));
        let _ = timeout(SUBSCRIBE_TIMEOUT, join_all(answers)).await;
    }

    pub(crate) fn sources(&self) -> BTreeMap<Name, Arc<dyn Source>> {
        let readers = self.readers.iter();
        readers
            .map(|(name, reader)| (name.clone(), reader.clone() as _))
            .collect()
    }

    pub(crate) fn sinks(&self) -> BTreeMap<Name, Arc<dyn Sink>> {
        let writers = self.writers.iter();
        writers
            .map(|(name, writer)| (name.clone(), writer.clone() as _))
            .collect()
    }
}

/// How the routes use a session.
pub(crate) fn roles(config: &Config, name: &Name) -> Roles {
    let mut bindings = config.routes.iter().flat_map(|route| &route.bindings);
    // Only a server with client ids has a backlog that ends. Others keep the position of the reader.
    let has_backlog = config.identities.contains_key(name);
    Roles {
        source: config
            .routes
            .iter()
            .any(|route| route.subscribes_at(name) || (has_backlog && route.drains(name))),
        destination: bindings.any(|binding| binding.sink == *name),
    }
}

/// Whether one connection of a session both reads and writes.
pub(crate) fn has_one_connection(config: &Config, name: &Name) -> bool {
    let session = config.sessions.get(name);
    session.is_some_and(|session| session.info(roles(config, name)).has_one_connection())
}

/// What the routes need of a session.
pub fn session_use(config: &Config, name: &Name) -> SessionUse {
    SessionUse {
        roles: roles(config, name),
        wanted: wanted(config, name),
        exchanges: None,
        sends_qos_2: false,
    }
}

/// Whether one side of a session stays as it is from `old` to `new`: unused, or with the same
/// connection.
pub(crate) fn keeps(old: &Config, new: &Config, name: &Name, side: Side) -> bool {
    let used = |config: &Config| {
        let usage = session_use(config, name);
        let is_used = match side {
            Side::Reader => usage.roles.source,
            Side::Writer => usage.roles.destination,
        };
        let session = config.sessions.get(name).filter(|_| is_used)?;
        Some((session.clone(), usage))
    };
    match (used(old), used(new)) {
        (Some((before, usage)), Some((after, new_usage))) => {
            old.is_exclusive(name) == new.is_exclusive(name)
                && keeps_exchanges(old, name) == keeps_exchanges(new, name)
                && before.keeps(side, &usage, (&*after, &new_usage))
        }
        (before, after) => before.is_none() && after.is_none(),
    }
}

/// The subscriptions of a session, and the bindings behind each topic filter.
pub(crate) fn wanted(config: &Config, name: &Name) -> DesiredSubscriptions {
    let routes: Vec<_> = config
        .routes
        .iter()
        .filter(|route| route.subscribes_at(name))
        .collect();
    let draining = || config.routes.iter().filter(|route| route.drains(name));
    let filters = routes.iter().zip(0..).flat_map(|(route, index)| {
        let wanted = route.subscriptions.iter();
        wanted.map(move |wanted| (&wanted.filter, index))
    });
    let filters: FilterTrie<usize> = filters.collect();
    let mut desired = DesiredSubscriptions {
        subscriptions: subscriptions_of(routes.iter().copied()),
        ordered_bindings: (routes.iter().filter(|route| is_ordered_by_source(route)))
            .flat_map(|route| route.keys())
            .collect(),
        paired: paired_filters(config, name),
        keeps_others: draining().any(|route| !route.retired),
        retired: draining()
            .flat_map(|route| &route.subscriptions)
            .map(|it| it.filter.clone())
            .collect(),
        ..DesiredSubscriptions::default()
    };
    for asked in &mut desired.subscriptions {
        // Of overlapping subscriptions, any one may be the one whose copy is taken.
        let fed = filters.overlapping(&asked.filter).into_iter();
        let fed: Vec<_> = fed.filter_map(|index| routes.get(index).copied()).collect();
        if asked.no_local && fed.iter().any(|route| is_ordered_by_source(route)) {
            asked.no_local = false;
            desired.ordered.insert(asked.filter.clone());
        }
        if fed
            .iter()
            .any(|route| route.retained_replays == ReplayPolicy::Always)
        {
            desired.always_replayed.insert(asked.filter.clone());
        } else if fed.iter().any(|route| route.catches_up())
            && !fed.iter().any(|route| route.is_two_way())
        {
            desired.catching_up.insert(asked.filter.clone());
        }
        desired
            .audiences
            .insert(asked.filter.to_string(), audience(asked, &fed));
        desired
            .skipped
            .extend(skipped_by(&fed).map(|by| (asked.filter.clone(), by)));
    }
    desired
}

/// See [`DesiredSubscriptions::paired`].
fn paired_filters(config: &Config, name: &Name) -> BTreeSet<TopicFilter> {
    let is_paired = |route: &&RouteSpec| {
        let mut bindings = route.bindings.iter();
        route.source == *name && bindings.any(|it| leads_to_partner(&config.routes, route, it))
    };
    let routes = config.routes.iter().filter(is_paired);
    routes.flat_map(two_way_filters).cloned().collect()
}

fn is_ordered_by_source(route: &RouteSpec) -> bool {
    route.ordered_by.as_ref() == Some(&route.source)
}

/// Which of the bindings that a subscription feeds skip its retained messages, if any.
fn skipped_by(fed: &[&RouteSpec]) -> Option<SkippedBy> {
    if !fed.iter().any(|route| route.skips_replays()) {
        None
    } else if fed.iter().any(|route| route.takes_replays()) {
        Some(SkippedBy::Some)
    } else {
        Some(SkippedBy::All)
    }
}

/// The bindings and route filters that get the messages of a subscription, one line each. If a line
/// is new, the session subscribes again, so that the broker sends the retained messages once more.
fn audience(asked: &Subscription, fed: &[&RouteSpec]) -> String {
    let bindings = fed.iter().flat_map(|route| {
        // `except` is part of the line: after a change, the binding needs the retained messages
        // that `except` has left out before.
        let except = route.except.iter().map(|filter| format!(" -{filter}"));
        let except: String = except.collect();
        // The lines have ids, so that a rename changes nothing.
        let bindings = route
            .bindings
            .iter()
            .filter(|binding| !binding.retired && route.replays_to(binding));
        bindings.flat_map(move |binding| {
            let route_id = &binding.queue_key.route;
            let sink = binding.sink_id();
            // A new filter of a route may have no subscription of its own.
            let filters = route.subscriptions.iter().map(|wanted| &wanted.filter);
            let filters = filters.filter(|filter| filter.overlaps(&asked.filter));
            let prefix = DesiredSubscriptions::ROUTE_FILTER;
            let lines = filters.map(move |filter| format!("{prefix}{route_id} {filter}"));
            // The brokers may differ when `ordered_by` is added.
            let lines = lines.chain(is_ordered_by_source(route).then(|| format!("={route_id}")));
            lines.chain([format!("{sink} {} {route_id}{except}", binding.topic)])
        })
    });
    let bindings: BTreeSet<_> = bindings.collect();
    if bindings.is_empty() {
        return DesiredSubscriptions::NO_AUDIENCE.to_owned();
    }
    bindings.into_iter().collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{References, Registry};

    #[test]
    fn i08_a_route_that_leads_elsewhere_is_no_partner() {
        let text = "bridge: { id: b }
data_dir: data
sessions:
  plant: { url: 'mqtt://plant', client_id: b }
  cloud: { url: 'mqtt://cloud', client_id: b }
  third: { url: 'mqtt://third', client_id: b }
routes:
  both: { direction: both, from: { session: plant, topics: [a/#] }, bindings: { out: { session: cloud } } }
  copy: { from: { session: cloud, topics: [a/#], no_local: true }, bindings: { out: { session: third } } }
";
        let references = References::default();
        let config =
            Registry::default().parse_for(text.to_owned().into(), Path::new("b.yaml"), &references);
        let paired = wanted(&config.unwrap(), &Name::parse("cloud").unwrap()).paired;
        assert_eq!(Vec::from_iter(paired), ["a/#".parse().unwrap()]);
    }
}
