//! The sessions, routes and bindings of a world whose configuration changes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::{DESTINATIONS, FirstRoute, SOURCE};
use crate::broker::matches;

/// The topics at the source.
pub const TOPICS: [&str; 4] = ["t/a/x", "t/a/y", "t/b/x", "t/b/y"];

/// One version of the configuration file. It has the sessions that its routes and bindings use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Layout {
    /// The routes. At least one is not retired.
    pub routes: Vec<LayoutRoute>,
    /// The client ids that the operator has given up.
    pub removed: BTreeSet<String>,
}

/// A session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LayoutSession {
    /// Its name.
    pub name: String,
    /// Its `id` in the file.
    pub session_id: String,
    /// The host of its broker.
    pub host: &'static str,
    /// Its client id.
    pub client_id: String,
}

/// A route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LayoutRoute {
    /// Its name.
    pub name: String,
    /// The session that it reads from.
    pub source: LayoutSession,
    /// The session that it has read from before.
    pub moved_from: Option<LayoutSession>,
    /// Its topic filters.
    pub filters: &'static [&'static str],
    /// Whether it is retired.
    pub retired: bool,
    /// Its bindings. At least one is not retired by a flag of its own.
    pub bindings: Vec<LayoutBinding>,
}

/// A binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LayoutBinding {
    /// Its name.
    pub name: String,
    /// Its id: a route and a binding.
    pub id: (String, String),
    /// The first level of its topics at the destination, which stands for the recipient. Routes with
    /// the same receiver never subscribe to the same topic.
    pub receiver: String,
    /// The session that it sends to.
    pub sink: LayoutSession,
    /// Whether it is retired.
    pub retired: bool,
}

/// The ids of a binding and of its session.
pub type LayoutQueue<'a> = (&'a (String, String), &'a str);

impl LayoutSession {
    /// A session whose id and client id are its name.
    pub fn new(name: &str, host: &'static str) -> Self {
        Self {
            name: name.to_owned(),
            session_id: name.to_owned(),
            host,
            client_id: name.to_owned(),
        }
    }
}

impl LayoutBinding {
    pub(super) fn new(route: &str, receiver: &str, sink: LayoutSession) -> Self {
        Self {
            name: receiver.to_owned(),
            id: (route.to_owned(), receiver.to_owned()),
            receiver: receiver.to_owned(),
            sink,
            retired: false,
        }
    }

    /// The ids that its queue belongs to.
    pub fn queue(&self) -> LayoutQueue<'_> {
        (&self.id, &self.sink.session_id)
    }
}

impl LayoutRoute {
    /// Whether a filter matches this topic.
    pub fn matches(&self, topic: &str) -> bool {
        self.filters.iter().any(|filter| matches(filter, topic))
    }

    /// The bindings that are not retired.
    pub fn active(&self) -> impl Iterator<Item = &LayoutBinding> {
        self.bindings.iter().filter(|binding| !binding.retired)
    }

    /// The binding that takes messages for a receiver.
    pub fn binding_to(&self, receiver: &str) -> Option<&LayoutBinding> {
        self.active().find(|binding| binding.receiver == receiver)
    }

    /// Whether both routes send to one receiver.
    pub fn shares_a_receiver(&self, other: &Self) -> bool {
        self.active()
            .any(|one| other.binding_to(&one.receiver).is_some())
    }

    /// The present source, and the former one.
    pub fn sources(&self) -> impl Iterator<Item = &LayoutSession> {
        [&self.source].into_iter().chain(&self.moved_from)
    }

    /// Whether one of its sources has this client id.
    pub fn reads(&self, client_id: &str) -> bool {
        self.sources().any(|source| source.client_id == client_id)
    }
}

impl Layout {
    /// The first version. The bindings send to the destinations in turn.
    pub fn new(routes: &[FirstRoute]) -> Self {
        let mut hosts = DESTINATIONS.into_iter().cycle();
        let routes = routes.iter().zip(["first", "second"]).map(|(route, name)| {
            let bindings = route.receivers.iter().zip(&mut hosts);
            let bindings = bindings
                .map(|(to, host)| LayoutBinding::new(name, to, LayoutSession::new(host, host)));
            LayoutRoute {
                name: name.to_owned(),
                source: LayoutSession::new(route.source, SOURCE),
                moved_from: None,
                filters: route.filters,
                retired: false,
                bindings: bindings.collect(),
            }
        });
        Self {
            routes: routes.collect(),
            removed: BTreeSet::new(),
        }
    }

    /// The routes that are not retired.
    pub fn active(&self) -> impl Iterator<Item = &LayoutRoute> {
        self.routes.iter().filter(|route| !route.retired)
    }

    /// The bindings of all routes.
    pub fn bindings(&self) -> impl Iterator<Item = &LayoutBinding> {
        self.routes.iter().flat_map(|route| &route.bindings)
    }

    /// Whether a binding has the ids of this queue.
    pub fn claims(&self, queue: LayoutQueue<'_>) -> bool {
        self.bindings().any(|binding| binding.queue() == queue)
    }

    /// The sessions, each once.
    pub fn sessions(&self) -> impl Iterator<Item = &LayoutSession> {
        let sources = self.routes.iter().flat_map(LayoutRoute::sources);
        let all = sources.chain(self.bindings().map(|binding| &binding.sink));
        let by_id: BTreeMap<_, _> = all.map(|session| (&session.session_id, session)).collect();
        by_id.into_values()
    }

    /// Whether something is retired or moves.
    pub fn is_in_transition(&self) -> bool {
        self.bindings().any(|binding| binding.retired)
            || self
                .routes
                .iter()
                .any(|route| route.retired || route.moved_from.is_some())
    }

    /// Whether a retired route and a moving one both take the backlog of a session for one receiver.
    pub fn doubles_a_backlog(&self) -> bool {
        let doubles = |retired: &LayoutRoute, moving: &LayoutRoute| {
            (moving.moved_from.as_ref()).is_some_and(|old| retired.reads(&old.client_id))
                && retired.name != moving.name
                && retired.shares_a_receiver(moving)
                && (TOPICS.iter()).any(|it| retired.matches(it) && moving.matches(it))
        };
        let mut retired = self.routes.iter().filter(|route| route.retired);
        retired.any(|retired| self.routes.iter().any(|moving| doubles(retired, moving)))
    }

    /// The route that subscribes to a topic for a receiver.
    pub fn route_for(&self, receiver: &str, topic: &str) -> Option<&LayoutRoute> {
        self.active()
            .find(|route| route.matches(topic) && route.binding_to(receiver).is_some())
    }

    /// The routes that take a message which arrives for this client id (rules 3 and 4).
    pub fn takers(&self, client_id: &str, topic: &str) -> Vec<&LayoutRoute> {
        let routes = self.routes.iter();
        let routes = routes.filter(|route| route.reads(client_id) && route.matches(topic));
        let is_subscribed = routes
            .clone()
            .any(|route| !route.retired && route.source.client_id == client_id);
        routes
            .filter(|route| !(route.retired && is_subscribed))
            .collect()
    }
}

impl fmt::Display for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flag = |retired| if retired { ", retired" } else { "" };
        for LayoutSession {
            name,
            session_id,
            client_id,
            ..
        } in self.sessions()
        {
            write!(
                f,
                "\n      session {name}: id {session_id}, client id {client_id}"
            )?;
        }
        for route in &self.routes {
            let (name, source, retired) = (&route.name, &route.source.name, flag(route.retired));
            write!(
                f,
                "\n      route {name}: {:?} from {source}{retired}",
                route.filters
            )?;
            if let Some(old) = &route.moved_from {
                write!(f, ", moved from {}", old.name)?;
            }
            for LayoutBinding {
                name,
                id,
                receiver,
                sink,
                retired,
            } in &route.bindings
            {
                let ((route, binding), sink, retired) = (id, &sink.name, flag(*retired));
                write!(
                    f,
                    "\n        {name}: id {route}/{binding}, to {receiver} by {sink}{retired}"
                )?;
            }
        }
        self.removed
            .iter()
            .try_for_each(|id| write!(f, "\n      removed {id}"))
    }
}
