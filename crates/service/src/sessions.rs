//! Starts and closes the connections of a configuration. A reload keeps the connections whose
//! settings have not changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_core::{Clock, FilterTrie, Name, Permit, Sink, Source, Subscription};
use bridge_runtime::{ReplayPolicy, RouteSpec, Runtime, Symptom, subscriptions_of};
use bridge_transport_kit::{
    DesiredSubscriptions, Roles, SessionReader, SessionState, SessionUse, SessionWriter, Side,
    SkippedBy,
};
use futures_util::future::join_all;
use tokio::time::timeout;

use crate::config::Config;

/// How long a reload waits for a broker to answer to changed subscriptions.
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(2);

/// What the connections need beside their settings.
pub(crate) trait SessionSupport {
    /// The permit that an exclusive session needs before it connects; `None` for other sessions.
    fn permit(&self, is_exclusive: bool) -> Option<Arc<dyn Permit>>;

    /// Where a reader records its subscriptions.
    fn state(&self, is_exclusive: bool) -> SessionState;

    /// The subscriptions that a session should have at the moment.
    fn wanted(&self, config: &Config, name: &Name) -> DesiredSubscriptions;

    /// The reader without routes that is connected with the client id with which a session publishes.
    fn retired_with_writer(&self, config: &Config, name: &Name) -> Option<&Arc<dyn SessionReader>>;
}

/// The connections of the bridge.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    pub(crate) readers: BTreeMap<Name, Arc<dyn SessionReader>>,
    pub(crate) writers: BTreeMap<Name, Arc<dyn SessionWriter>>,
    /// Connections that are not in the current configuration, with their client ids. The runtime
    /// closes each one when it has no more messages to send.
    leaving: BTreeMap<Name, (Arc<dyn SessionWriter>, Option<String>)>,
    /// What is wrong with the handovers between the sessions.
    pub(crate) handover_symptoms: Arc<Mutex<Vec<Symptom>>>,
}

impl Sessions {
    /// Closes each connection whose settings change from `old` to `new`. Messages that it has
    /// received have up to `drain_timeout` to settle. The subscriptions of the readers in `needed` are
    /// used again, under another name or for a handover.
    pub(crate) async fn close_changed(
        &mut self,
        (old, new): (&Config, &Config),
        needed: &BTreeSet<Name>,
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
        // If no route reads from a session any more, the session unsubscribes first. Otherwise the
        // broker would continue to collect messages for it.
        let unused = reading.iter().filter(|name| !roles(new, name).source);
        let unused = unused.filter(|name| !needed.contains(*name));
        let unused = unused.filter_map(|name| self.readers.get(name));
        join_all(unused.map(|reader| resubscribe(&**reader, DesiredSubscriptions::default())))
            .await;
        runtime.end_sources(&reading, old.drain_timeout).await;
        self.readers.retain(|name, _| !reading.contains(name));
        for name in writing {
            let [_, client_id] = client_ids(old, &name);
            if let Some(writer) = self.writers.remove(&name) {
                self.leaving.insert(name, (writer, client_id));
            }
        }
        // Two connections with one client id would take over from each other. So a removed binding
        // loses its session when another session gets that client id, and its messages stay in the
        // queue.
        // A reader that stays takes no client id: the removed binding may use its connection.
        let taken = new.sessions.keys().flat_map(|name| {
            let [reader, writer] = client_ids(new, name);
            [reader.filter(|_| !self.readers.contains_key(name)), writer]
        });
        let taken: BTreeSet<String> = taken.flatten().collect();
        let mut replaced = Vec::new();
        self.leaving.retain(|name, (writer, client_id)| {
            let is_taken = client_id.as_ref().is_some_and(|id| taken.contains(id));
            if is_taken || roles(new, name).destination {
                replaced.push(writer.clone());
                return false;
            }
            // Forget the connections that the runtime has already closed.
            Arc::strong_count(writer) > 1
        });
        join_all(replaced.iter().map(|writer| writer.close())).await;
    }

    /// Starts the connections that do not exist yet. Connections that publish need the permit
    /// `publishing`, unless they are exclusive. This function is not async, so that a dropped start
    /// never leaves some sessions running.
    pub(crate) fn start_missing(
        &mut self,
        config: &Config,
        clock: &Arc<dyn Clock>,
        support: &dyn SessionSupport,
        publishing: Option<&Arc<dyn Permit>>,
    ) {
        for (name, session) in &config.sessions {
            let usage = SessionUse {
                roles: roles(config, name),
                wanted: support.wanted(config, name),
            };
            let is_exclusive = config.is_exclusive(name);
            let permit = support.permit(is_exclusive);
            if usage.roles.source && !self.readers.contains_key(name) {
                let state = support.state(is_exclusive);
                let reader = session.start_reader(&usage, clock.clone(), permit.clone(), state);
                self.readers
                    .extend(reader.map(|reader| (name.clone(), reader)));
            }
            if usage.roles.destination && !self.writers.contains_key(name) {
                let permit = permit.or_else(|| publishing.cloned());
                let reader = self.readers.get(name);
                let reader = reader.filter(|_| has_one_connection(config, name));
                let reader = reader.or_else(|| support.retired_with_writer(config, name));
                // A permit ends the connection after a halt, and an ephemeral session ends with it.
                // The bindings still send nothing from a queue that they have lost.
                let identity = config.identities.get(name);
                let is_ephemeral = identity.is_some_and(|it| it.mode == crate::Mode::Ephemeral);
                let shared = permit.clone().filter(|_| !is_ephemeral);
                let writer = reader.and_then(|reader| reader.writer(shared));
                let writer =
                    writer.unwrap_or_else(|| session.start_writer(&usage, clock.clone(), permit));
                self.writers.insert(name.clone(), writer);
            }
        }
    }

    /// Starts the connection that a removed binding needs for its waiting messages. `None` if the
    /// configuration does not have the session, or if an earlier connection has not closed yet.
    pub(crate) fn start_leaving(
        &mut self,
        (config, name): (&Config, &Name),
        clock: &Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Option<Arc<dyn Sink>> {
        let earlier = self.leaving.get(name);
        let is_open = earlier.is_some_and(|(writer, _)| Arc::strong_count(writer) > 1);
        let session = config.sessions.get(name).filter(|_| !is_open)?;
        let mut usage = session_use(config, name);
        usage.roles.destination = true;
        let info = session.info(usage.roles);
        let reader = self.readers.get(name).filter(|_| info.has_one_connection());
        let writer = reader.and_then(|reader| reader.writer(permit.clone()));
        let writer = writer.unwrap_or_else(|| session.start_writer(&usage, clock.clone(), permit));
        self.leaving
            .insert(name.clone(), (writer.clone(), info.writer_id));
        Some(writer)
    }

    /// Waits a short time until the brokers have answered the subscriptions.
    pub(crate) fn subscribed(
        &self,
        config: &Config,
        support: &dyn SessionSupport,
    ) -> impl Future<Output = ()> + use<> {
        let waits = self.readers.iter().map(|(name, reader)| {
            let (reader, wanted) = (reader.clone(), support.wanted(config, name));
            async move { resubscribe(&*reader, wanted).await }
        });
        let all = join_all(waits);
        async { drop(all.await) }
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

/// Without an answer the reload continues, and `/readyz` shows the session as not subscribed.
async fn resubscribe(reader: &dyn SessionReader, wanted: DesiredSubscriptions) {
    let _ = timeout(SUBSCRIBE_TIMEOUT, reader.resubscribe(wanted)).await;
}

/// How the routes use a session.
pub(crate) fn roles(config: &Config, name: &Name) -> Roles {
    let mut bindings = config.routes.iter().flat_map(|route| &route.bindings);
    Roles {
        source: config.routes.iter().any(|route| route.source == *name),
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
        wanted: wanted(config.routes.iter(), name),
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
                && before.keeps(side, &usage, (&*after, &new_usage))
        }
        (before, after) => before.is_none() && after.is_none(),
    }
}

/// The client ids of the connections that read and write.
fn client_ids(config: &Config, name: &Name) -> [Option<String>; 2] {
    let session = config.sessions.get(name);
    let info = session.map(|session| session.info(roles(config, name)));
    info.map_or([None, None], |info| [info.reader_id, info.writer_id])
}

/// The subscriptions of a session, and the bindings behind each topic filter.
pub(crate) fn wanted<'a>(
    routes: impl Iterator<Item = &'a RouteSpec>,
    name: &Name,
) -> DesiredSubscriptions {
    let routes: Vec<_> = routes.filter(|route| route.source == *name).collect();
    let filters = routes.iter().zip(0..).flat_map(|(route, index)| {
        let wanted = route.subscriptions.iter();
        wanted.map(move |wanted| (&wanted.filter, index))
    });
    let filters: FilterTrie<usize> = filters.collect();
    let mut desired = DesiredSubscriptions {
        subscriptions: subscriptions_of(routes.iter().copied()),
        ..DesiredSubscriptions::default()
    };
    for asked in &desired.subscriptions {
        // Of overlapping subscriptions, any one may be the one whose copy is taken.
        let fed = filters.overlapping(&asked.filter).into_iter();
        let fed: Vec<_> = fed.filter_map(|index| routes.get(index).copied()).collect();
        if fed
            .iter()
            .any(|route| route.retained_replays == ReplayPolicy::Always)
        {
            desired.always_replayed.insert(asked.filter.clone());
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

fn skips_replays(route: &RouteSpec) -> bool {
    route.retained_replays == ReplayPolicy::Skip
}

/// Which of the routes that a subscription feeds skip its retained values, if any.
fn skipped_by(fed: &[&RouteSpec]) -> Option<SkippedBy> {
    match fed.iter().filter(|route| skips_replays(route)).count() {
        0 => None,
        count if count == fed.len() => Some(SkippedBy::All),
        _ => Some(SkippedBy::Some),
    }
}

/// The bindings and route filters that get the messages of a subscription, one line each. If a line
/// is new, the session subscribes again, so that the broker sends the retained messages once more.
fn audience(asked: &Subscription, fed: &[&RouteSpec]) -> String {
    let bindings = fed
        .iter()
        .filter(|route| !skips_replays(route))
        .flat_map(|route| {
            // `except` is part of the line: after a change, the binding needs the retained messages
            // that `except` has left out before.
            let except = route.except.iter().map(|filter| format!(" -{filter}"));
            let except: String = except.collect();
            let bindings = route.bindings.iter().map(move |binding| {
                format!("{} {} {}{except}", binding.sink, binding.topic, route.name)
            });
            // A new filter of a route may have no subscription of its own.
            let filters = route.subscriptions.iter().map(|wanted| &wanted.filter);
            let filters = filters.filter(|filter| filter.overlaps(&asked.filter));
            let prefix = DesiredSubscriptions::ROUTE_FILTER;
            bindings.chain(filters.map(move |filter| format!("{prefix}{} {filter}", route.name)))
        });
    let bindings: BTreeSet<_> = bindings.collect();
    if bindings.is_empty() {
        return DesiredSubscriptions::NO_AUDIENCE.to_owned();
    }
    bindings.into_iter().collect::<Vec<_>>().join("\n")
}
