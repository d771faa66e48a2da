//! Refuses `ordered_by` where it cannot make the brokers equal. For the design see
//! `docs/dev/design-mqtt.md#two-way-routes`.

use std::collections::BTreeMap;

use bridge_core::{Name, QoS};
use bridge_runtime::{RetainPolicy, RouteDirection, RouteSpec};
use bridge_transport_kit::{ConfiguredSession, NoLocal};

use super::{PendingRoute, SHARED};

pub(super) fn check(
    route: &PendingRoute<'_>,
    all: &[&RouteSpec],
    sessions: &BTreeMap<Name, ConfiguredSession>,
) {
    let spec = &route.spec;
    let (Some(field), Some(hub)) = (&route.ordered_by, &spec.ordered_by) else {
        return;
    };
    let refuse = |why: &str, remedy: &str| {
        field.error(format_args!("`ordered_by` cannot work here: {why}"), remedy);
    };
    if route.direction != RouteDirection::Both {
        return refuse(
            "the route has only one direction",
            "add `direction: both`, or remove `ordered_by`",
        );
    }
    let [binding] = &spec.bindings[..] else {
        return;
    };
    let ends @ [from, to] = [&spec.source, &binding.sink];
    let shared = spec
        .filters()
        .find_map(|it| it.share_group().and(Some(SHARED)));
    let echoes = ends.iter().find_map(|name| sessions.get(*name)?.echoes);
    let is_opposed = |other: &&&RouteSpec| {
        other.source == *from
            && other.bindings.iter().any(|it| it.sink == *to)
            && other.ordered_by.as_ref().is_some_and(|name| name != hub)
            && spec.filters().any(|filter| other.overlaps(filter))
    };
    if !ends.contains(&hub) {
        refuse(
            &format!("the route does not use the session `{hub}`"),
            &format!("name `{from}` or `{to}`; if several bridges share a broker, name that one"),
        );
    } else if sessions
        .get(hub)
        .is_some_and(|it| matches!(it.no_local, NoLocal::Always))
    {
        refuse(
            &format!("`{hub}` uses MQTT 3.1.1, in which the bridge cannot mark its messages"),
            "use `protocol: 5` in that session",
        );
    } else if let Some(cause) = echoes.or(shared) {
        refuse(cause.why, cause.remedy);
    } else if binding.retain != RetainPolicy::Keep {
        refuse("the binding changes the retain flag", "remove `retain`");
    } else if binding.qos == Some(QoS::AtMostOnce) {
        refuse(
            "with `qos: 0`, the binding can lose values",
            "remove `qos` from the binding",
        );
    } else if binding.max_hops.is_some_and(|hops| hops.get() == 1) {
        refuse(
            "a value needs a second hop to come back",
            "raise `max_hops`",
        );
    } else if let Some(other) = all.iter().find(is_opposed) {
        refuse(
            &format!(
                "`{}` lets the other broker order some of these topics",
                other.name
            ),
            "name the same session in both routes",
        );
    }
}
