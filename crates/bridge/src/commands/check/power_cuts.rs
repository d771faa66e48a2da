//! What `check` says about a broker that loses its power together with the bridge. These are no warnings, because
//! a file cannot say whether the machine has a battery.

use bridge_core::Name;
use bridge_runtime::{BindingSpec, RouteSpec};
use bridge_service::{Config, Promise};
use bridge_transport_kit::Roles;

/// The notes for the routes with a broker on this machine.
pub(super) fn notes(config: &Config) -> Vec<String> {
    let (mut routes, mut exactly_once) = (Vec::new(), Vec::new());
    let local = |name: &Name| {
        let info = config.sessions.get(name)?.info(Roles::SOURCE);
        info.is_local.then_some(info)
    };
    for route in &config.routes {
        let source = local(&route.source);
        let is_at_risk = |binding: &BindingSpec| {
            (source.is_some() || local(&binding.sink).is_some())
                && Promise::of(config, route, binding) == Promise::ExactlyOnce
        };
        if route.bindings.iter().any(is_at_risk) {
            exactly_once.push(route.name.as_str());
        }
        if source.is_some() && config.shared_queue().is_none() && counts_duplicates(route) {
            routes.push(route.name.as_str());
        }
    }
    let notes = [
        (
            exactly_once,
            "a power cut takes the broker on this machine back to its last save, so messages of QoS 2 can then \
             be lost or arrive twice; only a battery prevents that",
        ),
        (
            routes,
            "after a power cut, the broker on this machine may send readings again as new ones; \
             `duplicates: drop` at `aggregate` or `alarm` counts them once",
        ),
    ];
    let notes = notes.into_iter().filter(|(names, _)| !names.is_empty());
    notes
        .map(|(names, text)| format!("{}: {text}", names.join(", ")))
        .collect()
}

/// Whether a step could recognise a repeated reading by its own time, but is told to count it.
fn counts_duplicates(route: &RouteSpec) -> bool {
    route.bindings.iter().any(|binding| {
        let mut timed = route
            .steps_of(binding)
            .skip_while(|it| it.id.kind() != "time");
        let first = timed.find(|it| ["aggregate", "alarm"].contains(&it.id.kind()));
        first.is_some_and(|it| {
            it.settings
                .get("duplicates")
                .is_some_and(|it| it == "count")
        })
    })
}
