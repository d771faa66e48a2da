//! Starts and closes the connections of a configuration. A reload keeps the connections whose
//! settings have not changed.

mod side;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bridge_config::Config;
use bridge_core::{Clock, Name, Permit, Sink, Source, SourceState, Subscription, TopicFilter};
use bridge_runtime::{RouteSpec, Runtime, subscriptions_of};
use bridge_transport::{Wanted, WriterIdentity};
use futures_util::future::join_all;
use tokio::time::timeout;

use self::side::Side;
pub(crate) use self::side::{AnyReader, AnyWriter};

/// How long a reload waits for a broker to answer to changed subscriptions.
const ANSWERS: Duration = Duration::from_secs(2);

/// How every session connects. A session that both reads and writes is in both maps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Sides {
    pub(crate) reading: BTreeMap<Name, Side>,
    pub(crate) writing: BTreeMap<Name, Side>,
}

impl Sides {
    /// The sides of all sessions in the configuration.
    pub(crate) fn of(config: &Config) -> Self {
        let (sources, sinks) = (sources(config), sinks(config));
        let side = |name: &Name, session, identity| Side::Mqtt {
            session: Box::new(session),
            identity,
            exclusive: config.is_exclusive(name),
        };
        let reading = config.sessions.iter().filter_map(|(name, session)| {
            let mut session = session.clone();
            let filters = format!("{name}.filters");
            session.filters_file = Some(config.data_dir.join("sessions").join(filters));
            if sinks.contains(name) {
                // If a session has two connections, only the writing one publishes the status.
                session.status = None;
            }
            let reader = side(name, session, WriterIdentity::ClientId);
            sources.contains(name).then(|| (name.clone(), reader))
        });
        let writing = config.sessions.iter().filter_map(|(name, session)| {
            let identity = if sources.contains(name) {
                WriterIdentity::PublisherClientId
            } else {
                WriterIdentity::ClientId
            };
            let writer = side(name, session.clone(), identity);
            sinks.contains(name).then(|| (name.clone(), writer))
        });
        let mut sides = Self {
            reading: reading.collect(),
            writing: writing.collect(),
        };
        for (name, session) in &config.other_sessions {
            if sources.contains(name) {
                sides.reading.insert(
                    name.clone(),
                    Side::Other(session.clone(), filters(config, name)),
                );
            }
            if sinks.contains(name) {
                sides
                    .writing
                    .insert(name.clone(), Side::Other(session.clone(), Vec::new()));
            }
        }
        sides
    }

    /// The client ids of all connections.
    fn client_ids(&self) -> impl Iterator<Item = &str> {
        self.reading
            .values()
            .chain(self.writing.values())
            .filter_map(Side::client_id)
    }
}

/// The sessions that are read from.
pub(crate) fn sources(config: &Config) -> BTreeSet<&Name> {
    config.routes.iter().map(|route| &route.source).collect()
}

/// The sessions that are written to.
pub(crate) fn sinks(config: &Config) -> BTreeSet<&Name> {
    let routes = config.routes.iter();
    routes
        .flat_map(|route| route.bindings.iter().map(|binding| &binding.sink))
        .collect()
}

/// Returns the permit that an exclusive session needs before it connects. For other sessions, it
/// returns `None`.
pub(crate) type Permits<'a> = &'a (dyn Fn(&Name) -> Option<Arc<dyn Permit>> + Sync);

/// The connections of the bridge.
#[derive(Debug, Clone)]
pub(crate) struct Sessions {
    sides: Sides,
    pub(crate) readers: BTreeMap<Name, AnyReader>,
    pub(crate) writers: BTreeMap<Name, AnyWriter>,
    /// Sessions that are not in the current configuration. The runtime closes each one when it has
    /// no more messages to send.
    leaving: BTreeMap<Name, AnyWriter>,
}

impl Sessions {
    /// No connections.
    pub(crate) const fn none() -> Self {
        Self {
            sides: Sides {
                reading: BTreeMap::new(),
                writing: BTreeMap::new(),
            },
            readers: BTreeMap::new(),
            writers: BTreeMap::new(),
            leaving: BTreeMap::new(),
        }
    }

    /// Closes each session whose connection settings have changed. Messages that it has received
    /// have up to `patience` to settle.
    pub(crate) async fn close_changed(
        &mut self,
        config: &Config,
        runtime: &mut Runtime,
        patience: Duration,
    ) {
        let new = Sides::of(config);
        let changed = |old: &BTreeMap<Name, Side>, new: &BTreeMap<Name, Side>| {
            let changed = old
                .iter()
                .filter(|(name, side)| new.get(*name) != Some(side));
            changed.map(|(name, _)| name.clone()).collect()
        };
        let reading: BTreeSet<Name> = changed(&self.sides.reading, &new.reading);
        let writing: BTreeSet<Name> = changed(&self.sides.writing, &new.writing);
        // If no route reads from a session any more, the session unsubscribes first. Otherwise the
        // broker would continue to collect messages for it.
        let unused = reading
            .iter()
            .filter(|name| !new.reading.contains_key(*name));
        let unused = unused.filter_map(|name| self.readers.get(name));
        join_all(unused.map(|reader| ask(reader, Wanted::default()))).await;
        runtime.end_sources(&reading, patience).await;
        for name in reading {
            self.readers.remove(&name);
            self.sides.reading.remove(&name);
        }
        for name in writing {
            self.sides.writing.remove(&name);
            if let Some(writer) = self.writers.remove(&name) {
                self.leaving.insert(name, writer);
            }
        }
        // Two connections with one client id would take over from each other. So a removed binding
        // loses its session when another session gets that client id, and its messages stay in the
        // queue.
        let is_taken = |(name, writer): &(Name, AnyWriter)| {
            new.writing.contains_key(name) || new.client_ids().any(|id| writer.has_client_id(id))
        };
        let leaving = std::mem::take(&mut self.leaving).into_iter();
        let (again, leaving): (Vec<_>, Vec<_>) = leaving.partition(is_taken);
        self.leaving = leaving.into_iter().collect();
        join_all(
            again
                .iter()
                .map(|(_, writer)| async { writer.sink().close().await }),
        )
        .await;
        // Forget the sessions that the runtime has already closed.
        self.leaving.retain(|_, writer| writer.is_in_use());
    }

    /// Starts the connections that do not exist yet. Connections that publish need the permit
    /// `publishing`, unless they are exclusive. This function is not async, so that a dropped start
    /// never leaves some sessions running.
    pub(crate) fn start_missing(
        &mut self,
        config: &Config,
        clock: &Arc<dyn Clock>,
        permits: Permits<'_>,
        publishing: Option<&Arc<dyn Permit>>,
    ) {
        let sides = Sides::of(config);
        for (name, side) in &sides.reading {
            if !self.readers.contains_key(name) {
                let reader =
                    side.clone()
                        .start_reader(wanted(config, name), clock.clone(), permits(name));
                self.readers
                    .extend(reader.map(|reader| (name.clone(), reader)));
            }
        }
        for (name, side) in &sides.writing {
            if !self.writers.contains_key(name) {
                let permit = permits(name).or_else(|| publishing.cloned());
                self.writers.insert(
                    name.clone(),
                    side.clone().start_writer(clock.clone(), permit),
                );
            }
        }
        self.sides = sides;
    }

    /// Subscribes every source session to the topic filters of its routes, and waits a short time
    /// for the answers.
    pub(crate) async fn subscribe(&self, config: &Config) {
        let readers = self.readers.iter();
        join_all(readers.map(|(name, reader)| ask(reader, wanted(config, name)))).await;
    }

    pub(crate) fn sources(&self) -> BTreeMap<Name, Arc<dyn Source>> {
        self.readers
            .iter()
            .map(|(name, reader)| (name.clone(), reader.source()))
            .collect()
    }

    pub(crate) fn sinks(&self) -> BTreeMap<Name, Arc<dyn Sink>> {
        self.writers
            .iter()
            .map(|(name, writer)| (name.clone(), writer.sink()))
            .collect()
    }
}

/// Changes the subscriptions of an MQTT session. If the session is connected, waits a short time for the
/// answer of the broker.
async fn ask(reader: &AnyReader, wanted: Wanted) {
    let AnyReader::Mqtt(reader) = reader else {
        return;
    };
    reader.want(wanted);
    if reader.state() != SourceState::Down {
        // Without an answer the reload continues, and `/readyz` shows the session as not
        // subscribed.
        let _ = timeout(ANSWERS, reader.answered()).await;
    }
}

/// The subscriptions of a session, and the bindings behind each topic filter.
pub(crate) fn wanted(config: &Config, name: &Name) -> Wanted {
    let routes = config.routes.iter().filter(|route| route.source == *name);
    let subscriptions = subscriptions_of(routes.clone());
    Wanted {
        audiences: audiences(&subscriptions, &routes),
        subscriptions,
    }
}

/// The filters that a session reads.
pub(crate) fn filters(config: &Config, name: &Name) -> Vec<TopicFilter> {
    let subscriptions = wanted(config, name).subscriptions.into_iter();
    subscriptions.map(|asked| asked.filter).collect()
}

/// For each topic filter, the bindings that get its messages, one line each. If a line is new, the
/// session subscribes again, so that the broker sends the retained messages once more.
fn audiences<'a>(
    subscriptions: &[Subscription],
    routes: &(impl Iterator<Item = &'a RouteSpec> + Clone),
) -> BTreeMap<String, String> {
    let of = |asked: &Subscription| {
        let takes = |route: &&RouteSpec| {
            let mut wanted = route.subscriptions.iter();
            wanted.any(|wanted| asked.filter.covers(&wanted.filter))
        };
        let bindings = routes.clone().filter(takes).flat_map(|route| {
            // `except` is part of the line: after a change, the binding needs the retained messages
            // that `except` has left out before.
            let except = route.except.iter().map(|filter| format!(" -{filter}"));
            let except: String = except.collect();
            let bindings = route.bindings.iter();
            bindings.map(move |binding| {
                format!("{} {} {}{except}", binding.sink, binding.topic, route.name)
            })
        });
        let bindings: BTreeSet<_> = bindings.collect();
        bindings.into_iter().collect::<Vec<_>>().join("\n")
    };
    let audiences = subscriptions.iter();
    audiences
        .map(|asked| (asked.filter.as_str().to_owned(), of(asked)))
        .collect()
}
