//! Reports the settings of a binding that cannot do what their user expects, with this source or
//! destination.

use std::collections::BTreeMap;

use bridge_config::Cursor;
use bridge_core::{Name, OrderBy};
use bridge_runtime::{BindingSpec, CatchUpOrder, KeepPolicy, RouteSpec};
use bridge_transport::SessionConfig;
use bridge_transport_kit::{ConfiguredSession, Roles};

use super::PendingRoute;

/// The first level of each topic of Sparkplug B.
const SPARKPLUG: &str = "spBv1.0";

pub(super) fn check(route: &PendingRoute<'_>, sessions: &BTreeMap<Name, ConfiguredSession>) {
    for (binding, section) in route.spec.bindings.iter().zip(&route.bindings) {
        check_keep(binding, section);
        check_max_age(&route.spec, binding, section, sessions);
        check_order(&route.spec, binding, section, sessions);
    }
}

fn check_keep(binding: &BindingSpec, section: &Cursor<'_>) {
    if binding.queue.keep == KeepPolicy::All {
        return;
    }
    let field = section.at("queue").key("keep");
    if binding.envelope.order_by == Some(OrderBy::Nothing) {
        field.error(
            "`keep: newest` would replace nothing, because messages have no key with an empty `order_by`",
            "set `order_by` to what names a device, or remove it",
        );
    } else if binding.catch_up.order == CatchUpOrder::LiveFirst {
        field.error(
            "with `catch_up.order: live_first`, a waiting message could arrive after a newer one of its key",
            "remove `catch_up.order`",
        );
    }
}

/// `max_age` counts from the arrival at the bridge. A step that reads `$received` can compare it with a time
/// in the message, so such a route gets no warning.
fn check_max_age(
    route: &RouteSpec,
    binding: &BindingSpec,
    section: &Cursor<'_>,
    sessions: &BTreeMap<Name, ConfiguredSession>,
) {
    let (Some(max_age), Some(source)) = (binding.queue.max_age, sessions.get(&route.source)) else {
        return;
    };
    let info = source.session.info(Roles {
        source: true,
        destination: false,
    });
    let mut steps = route.steps_of(binding);
    let keeps_longer = info.keeps_messages || info.session_expiry.is_some_and(|it| it > max_age);
    if !keeps_longer || steps.any(|step| step.settings.to_string().contains("$received")) {
        return;
    }
    let name = &route.source;
    let of_mqtt = if info.session_expiry.is_some() {
        "; or let the publisher set a Message Expiry Interval, in place of `max_age`; or lower `session_expiry` of the source to `max_age`"
    } else {
        ""
    };
    section.at("queue").key("max_age").warn(
        format_args!(
            "`max_age` does not count the time that a message of `{}` waits at `{name}`, so an older one is delivered after an outage",
            route.name
        ),
        &format!(
            "for commands, put a deadline into the message, and add the step `filter: '$received < (.valid_until | tonumber)'`{of_mqtt}; see \"Commands that must not come late\" in the book"
        ),
    );
}

/// Sparkplug numbers the messages of a node across its topics, and a birth has to come before the data.
fn check_order(
    route: &RouteSpec,
    binding: &BindingSpec,
    section: &Cursor<'_>,
    sessions: &BTreeMap<Name, ConfiguredSession>,
) {
    let session = sessions.get(&binding.sink);
    let config = session.and_then(|it| it.session.downcast_ref::<SessionConfig>());
    let names_it = |topic: &str| topic.split('/').any(|level| level == SPARKPLUG);
    let is_sparkplug =
        names_it(binding.topic.as_str()) || route.filters().any(|filter| names_it(filter.as_str()));
    let mut steps = route.steps_of(binding);
    if config.is_some_and(|it| it.connections > 1)
        && is_sparkplug
        && binding.bundling().is_none()
        && !steps.any(|step| step.settings.to_string().contains("sparkplug"))
    {
        section.key("session").warn(
            format_args!(
                "Sparkplug needs the order between the topics of a node, but `{}` has several `connections`, which keep only the order of each topic",
                binding.sink
            ),
            "send these messages with a session that has one connection",
        );
    }
}
