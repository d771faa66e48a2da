//! The rules for routes that take the bridge's own events.

use std::collections::BTreeMap;

use bridge_config::Cursor;
use bridge_core::{Envelope, Name, Template, TopicShape};
use bridge_runtime::{BindingSpec, DEAD_LETTER_EVENTS, DeliveryMode, RouteSpec};

use super::{PendingRoutes, loops};
use crate::events::URL;

/// Only `store_and_forward` sends without the disk.
pub(super) fn check_mode(route: &Cursor<'_>, mode: DeliveryMode) {
    if mode == DeliveryMode::Outbox {
        route.at("delivery").error(
            "with `outbox`, the event of a full disk would wait for that disk",
            "remove `delivery` from this route of events",
        );
    }
}

impl PendingRoutes<'_> {
    /// Reports copies of dead letters that reach another route. If that route made a dead letter of
    /// such a copy, each dead letter would cause the next one.
    pub(super) fn report_event_loops(
        &self,
        servers: &BTreeMap<Name, Vec<String>>,
        no_local: &dyn Fn(&Name, &TopicShape) -> bool,
    ) -> Option<()> {
        let is_events = |name: &Name| servers.get(name).is_some_and(|it| it == &[URL]);
        let events = servers.keys().find(|name| is_events(name))?;
        let mut specs: Vec<RouteSpec> = self.routes.iter().map(|it| it.spec.clone()).collect();
        for route in specs.iter_mut().filter(|route| !is_events(&route.source)) {
            let to_events = |binding: &BindingSpec| {
                let topic = format!(
                    "{DEAD_LETTER_EVENTS}/{}/{}/{{topic}}",
                    route.name, binding.name
                );
                Some(BindingSpec {
                    sink: events.clone(),
                    topic: Template::parse_topic(&topic).ok()?,
                    envelope: Envelope::default(),
                    ..binding.clone()
                })
            };
            let added: Vec<_> = route.bindings.iter().filter_map(to_events).collect();
            route.bindings.extend(added);
        }
        for found in loops::find(&specs.iter().collect::<Vec<_>>(), servers, no_local) {
            let mut round = found.bindings().filter_map(|key| self.binding(key));
            if let Some((.., section)) = round.find(|(route, ..)| is_events(&route.source)) {
                section.error(
                    format_args!("each dead letter could cause another one: {found}"),
                    "send the dead letters to topics that no route takes, or leave them out with `except`",
                );
            }
        }
        Some(())
    }
}
