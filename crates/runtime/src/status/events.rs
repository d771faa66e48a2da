//! Decides which results of a status check become events. Problems that affect only the routes of
//! events are left out, because each such event could cause the next one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_core::{BindingKey, LinkState, Name, RaisedAlarm, SourceState, StoreUsage, Topic};

use super::RuntimeStatus;
use crate::telemetry::condition::{Condition, ConditionKey};
use crate::telemetry::events::{EventSource, STATUS_EVENT, SinkConnection, StatusFacts};
use crate::topology::{DrainStage, Topology};
use crate::{ReplayPolicy, RouteSpec};

/// Gives `source` the present conditions, the status and the states of the sessions. `is_events` says whether a
/// session is a source of events.
pub(super) fn feed(
    source: &Arc<EventSource>,
    is_events: &dyn Fn(&Name) -> bool,
    topology: &Topology,
    status: &RuntimeStatus,
    mut conditions: BTreeMap<ConditionKey, Condition>,
    alarms: &dyn Fn() -> Vec<(Name, RaisedAlarm)>,
) {
    let routes = topology.routes.iter();
    let (of_events, others): (Vec<_>, Vec<_>) = routes.partition(|it| is_events(&it.source));
    let is_of_events = |key: &BindingKey| of_events.iter().any(|route| route.name == key.route);
    conditions.retain(|_, it| it.bindings.is_empty() || !it.bindings.iter().all(is_of_events));
    source.set_conditions(&conditions, status.is_standby);

    let of_source = of_events.iter().filter(|it| it.source == *source.session());
    let takers: Vec<_> = of_source.clone().filter(|it| takes_status(it)).collect();
    if !takers.is_empty() {
        let is_empty = |key: &BindingKey| {
            let mut all = status.bindings.iter();
            all.any(|it| it.key == *key && it.usage.waiting() == 0 && !it.paused)
        };
        let ready = takers
            .iter()
            .flat_map(|it| connections(it, topology, status));
        let carriers = status.bindings.iter().filter(|it| !is_of_events(&it.key));
        let mut usage = StoreUsage::default();
        for one in carriers.map(|it| &it.usage).chain(status.orphans.values()) {
            usage += *one;
        }
        let facts = StatusFacts {
            conditions: &conditions,
            usage,
            is_standby: status.is_standby,
            alarms: &|| {
                let mut alarms = alarms();
                alarms.retain(|(route, _)| of_events.iter().all(|it| it.name != *route));
                alarms
            },
        };
        let all = takers.iter().map(|it| it.bindings.len()).sum();
        source.set_status(
            &facts,
            ready.filter(|(key, _)| is_empty(key)).collect(),
            all,
        );
    }

    let sinks = others
        .iter()
        .flat_map(|route| &route.bindings)
        .map(|it| &it.sink);
    let sessions: BTreeSet<_> = others
        .iter()
        .map(|route| &route.source)
        .chain(sinks)
        .collect();
    // A session that waits for the lease has no state here. The active replica publishes it.
    let connected = sessions.into_iter().filter_map(|name| {
        let reads = status.sources.get(name).map(|it| *it != SourceState::Down);
        let reads =
            reads.or((topology.retirement.stage(name) == DrainStage::Closed).then_some(false));
        let writes = status.sinks.get(name).map(|it| *it != LinkState::Down);
        Some((name.clone(), reads.into_iter().chain(writes).min()?))
    });
    let own = of_source.filter(|route| route.retained_replays != ReplayPolicy::Skip);
    let receivers = own.flat_map(|route| connections(route, topology, status));
    source.set_sessions(connected.collect(), receivers.collect());
}

fn takes_status(route: &RouteSpec) -> bool {
    let is_taken = |topic: Topic| {
        route
            .subscriptions
            .iter()
            .any(|it| it.filter.matches(&topic))
            && !route.except.iter().any(|it| it.matches(&topic))
    };
    !route.retired && Topic::parse(STATUS_EVENT).is_ok_and(is_taken)
}

/// The connection of each binding of `route` that is connected. Only the connections of MQTT are
/// told apart, because only they have a will, which replaces a state.
fn connections<'a>(
    route: &'a RouteSpec,
    topology: &'a Topology,
    status: &'a RuntimeStatus,
) -> impl Iterator<Item = (BindingKey, Option<SinkConnection>)> {
    route.keys().zip(&route.bindings).filter_map(|(key, spec)| {
        if spec.envelope.order_by.is_some() {
            return Some((key, None));
        }
        let LinkState::Up { epoch, .. } = *status.sinks.get(&spec.sink)? else {
            return None;
        };
        let sink = Arc::downgrade(topology.sinks.get(&spec.sink)?);
        Some((key, Some(SinkConnection { sink, epoch })))
    })
}
