//! Says how often the messages of a binding arrive (I39).

use std::fmt;

use bridge_core::{BindingKey, Name, QoS};
use bridge_runtime::{BindingSpec, CatchUpOrder, KeepPolicy, RouteSpec};
use bridge_transport_kit::Roles;

use crate::config::Config;

const LOWER_AT_BINDING: &str = "the binding has a lower `qos`";

/// How often a message that was published with the QoS of its route arrives at the destination of a binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Promise {
    /// A side uses QoS 0, or has no acknowledgements. The text says why, if the route asks for QoS 2.
    AtMostOnce(Option<String>),
    /// The text says why not exactly once, if the route asks for QoS 2.
    AtLeastOnce(Option<String>),
    /// Also after lost connections, stops, kills and failovers.
    ExactlyOnce,
}

impl Promise {
    /// The promise of a binding of `route`.
    pub fn of(config: &Config, route: &RouteSpec, binding: &BindingSpec) -> Self {
        let has_qos = |session| config.identities.contains_key(session);
        let received = asked_qos(route).filter(|_| has_qos(&route.source));
        let sent = binding
            .qos
            .filter(|_| has_qos(&binding.sink) && binding.bundling().is_none());
        let is_at_most_once = |name: &&Name| {
            let session = config.sessions.get(*name);
            session.is_some_and(|it| it.info(Roles::SOURCE).is_at_most_once)
        };
        if let Some(name) = [&route.source, &binding.sink]
            .into_iter()
            .find(is_at_most_once)
        {
            let asks_qos_2 = [received, sent].contains(&Some(QoS::ExactlyOnce));
            let why = asks_qos_2.then(|| format!("the session `{name}` has no acknowledgements"));
            return Self::AtMostOnce(why);
        }
        let lower_side = match (received, sent) {
            (Some(QoS::ExactlyOnce), _) => Some(LOWER_AT_BINDING.to_owned()),
            (Some(_), Some(QoS::ExactlyOnce)) => Some("`from.qos` is not 2".to_owned()),
            _ => None,
        };
        if [received, sent].contains(&Some(QoS::AtMostOnce)) {
            return Self::AtMostOnce(lower_side);
        }
        if received != Some(QoS::ExactlyOnce) {
            return Self::AtLeastOnce(lower_side);
        }
        let obstacle = obstacle_at(config, &route.source)
            .or_else(|| obstacle_of_binding(config, binding))
            .or_else(|| obstacle_of_route(route, binding).map(str::to_owned));
        obstacle.map_or(Self::ExactlyOnce, |why| Self::AtLeastOnce(Some(why)))
    }

    /// The promise of each binding, in the order of the configuration.
    pub fn of_all(config: &Config) -> impl Iterator<Item = (BindingKey, Self)> {
        config.routes.iter().flat_map(move |route| {
            let promises = route.bindings.iter().map(|it| Self::of(config, route, it));
            route.keys().zip(promises)
        })
    }

    /// The bindings that promise exactly once, and need QoS 2 of the broker of `session` for it.
    pub fn relying_on<'a>(
        config: &'a Config,
        session: &'a Name,
    ) -> impl Iterator<Item = BindingKey> {
        config.routes.iter().flat_map(move |route| {
            let bindings = route.keys().zip(&route.bindings);
            bindings.filter_map(move |(key, binding)| {
                let is_used = [&route.source, &binding.sink].contains(&session);
                (is_used && Self::of(config, route, binding) == Self::ExactlyOnce).then_some(key)
            })
        })
    }

    /// Why a route that asks for QoS 2 cannot have it.
    pub fn reason(&self) -> Option<&str> {
        match self {
            Self::AtMostOnce(why) | Self::AtLeastOnce(why) => why.as_deref(),
            Self::ExactlyOnce => None,
        }
    }

    /// The promise without its reason.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::AtMostOnce(_) => "at most once",
            Self::AtLeastOnce(_) => "at least once",
            Self::ExactlyOnce => "exactly once",
        }
    }
}

impl fmt::Display for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.reason() {
            Some(why) => write!(f, "{}, because {why}", self.as_str()),
            None => f.write_str(self.as_str()),
        }
    }
}

/// Whether the store keeps the QoS 2 exchanges of a session. That does not depend on steps or on a move, so such
/// an edit leaves the session connected.
pub(crate) fn keeps_exchanges(config: &Config, session: &Name) -> bool {
    let can_keep = |session: &Name| obstacle_at(config, session).is_none();
    let mut routes = config
        .routes
        .iter()
        .filter(|it| asked_qos(it) == Some(QoS::ExactlyOnce));
    routes.any(|route| {
        route.bindings.iter().any(|binding| {
            route.sources().any(|source| {
                (source == session || binding.sink == *session)
                    && can_keep(source)
                    && obstacle_of_binding(config, binding).is_none()
            })
        })
    })
}

/// Whether a binding can publish with QoS 2 to `session`.
pub(crate) fn sends_qos_2(config: &Config, session: &Name) -> bool {
    config.routes.iter().any(|route| {
        let mut bindings = route.bindings.iter();
        bindings
            .any(|it| it.sink == *session && it.qos.or(asked_qos(route)) == Some(QoS::ExactlyOnce))
    })
}

fn asked_qos(route: &RouteSpec) -> Option<QoS> {
    route.subscriptions.iter().map(|asked| asked.qos).max()
}

fn obstacle_at(config: &Config, name: &Name) -> Option<String> {
    let info = config.sessions.get(name).map(|it| it.info(Roles::SOURCE));
    let has_shared_queue = config.shared_queue().is_some();
    let why = match info.filter(|_| config.identities.contains_key(name)) {
        None => "is not MQTT",
        Some(info) => info.exactly_once_obstacle.or(
            match (config.is_exclusive(name), has_shared_queue) {
                (true, false) => Some(
                    "is exclusive, but the replicas do not share their queue with `store.postgres`",
                ),
                (false, true) => Some("has to be exclusive with `store.postgres`"),
                _ => None,
            },
        )?,
    };
    Some(format!("the session `{name}` {why}"))
}

fn obstacle_of_binding(config: &Config, binding: &BindingSpec) -> Option<String> {
    obstacle_at(config, &binding.sink).or_else(|| {
        let why = match binding.qos {
            _ if binding.bundling().is_some() => "the binding sends bundles",
            _ if binding.catch_up.order == CatchUpOrder::LiveFirst => {
                "the binding has `catch_up.order: live_first`"
            }
            _ if binding.queue.keep == KeepPolicy::Newest => "the binding has `queue.keep: newest`",
            Some(QoS::AtMostOnce | QoS::AtLeastOnce) => LOWER_AT_BINDING,
            Some(QoS::ExactlyOnce) | None => return None,
        };
        Some(why.to_owned())
    })
}

fn obstacle_of_route(route: &RouteSpec, binding: &BindingSpec) -> Option<&'static str> {
    if route.is_shared() {
        Some("the broker may give a message of a `$share` subscription to two replicas")
    } else if route.moved_from.is_some() {
        Some("both sessions can get a message while the route has `moved_from`")
    } else if !route.unpack.is_empty() {
        Some("the route unpacks bundles")
    } else if route.state_queue().is_some() {
        Some("a step of the route keeps state across restarts")
    } else if route.steps_of(binding).any(|it| it.step.splits()) {
        Some("a step splits the messages")
    } else {
        None
    }
}
