//! The fields that declare a change: `id`, `retired` and `from.moved_from`. For the design see
//! `docs/dev/design-changes.md#changes-are-declared`.

use std::collections::{BTreeMap, BTreeSet};

use bridge_config::Cursor;
use bridge_core::{BindingKey, Name, QueueId};
use bridge_transport_kit::{ConfiguredSession, Mode};

use super::{PendingRoute, PendingRoutes, SessionTable};

/// Reads `route/binding`, or the name of a binding of `route`.
pub(super) fn binding_id(field: &Cursor<'_>, text: &str, route: &Name) -> Option<BindingKey> {
    let (route, binding) = text.split_once('/').unwrap_or((route.as_str(), text));
    Some(BindingKey::new(field.name(route)?, field.name(binding)?))
}

impl PendingRoutes<'_> {
    /// Completes the key of each queue, passes `retired` on from the sessions, and checks the moves.
    pub(in crate::config) fn apply_changes(
        &mut self,
        bridge: Option<&Name>,
        table: &SessionTable<'_>,
        sessions: &BTreeMap<Name, ConfiguredSession>,
    ) {
        let (session_ids, mut by_id) = (table.ids(), BTreeMap::new());
        for pending in &mut self.routes {
            pending.check_move(sessions);
            let route = &mut pending.spec;
            route.source_id =
                (session_ids.get(&route.source).cloned()).filter(|id| *id != route.source);
            for (binding, section) in route.bindings.iter_mut().zip(&pending.bindings) {
                binding.retired |= table.retired.contains(&binding.sink);
                if let Some((bridge, session)) = bridge.zip(session_ids.get(&binding.sink)) {
                    let id = QueueId {
                        binding: binding.queue_key.clone(),
                        session: session.clone(),
                        bridge: bridge.clone(),
                    };
                    binding.queue_key = id.key();
                }
                let name = BindingKey::new(route.name.clone(), binding.name.clone());
                if let Some(other) = by_id
                    .insert(binding.queue_key.clone(), name.clone())
                    .filter(|it| *it != name)
                {
                    section.error(
                        format_args!("the bindings `{other}` and `{name}` have the same id"),
                        "give the new one an `id` that no binding has had",
                    );
                }
                if binding.queue_key.to_string().len() > QueueId::MAX_LENGTH {
                    section.error(
                        "the ids of this binding, its session and the bridge are too long together",
                        "shorten one of them by four characters",
                    );
                }
            }
            route.retired |=
                table.retired.contains(&route.source) || route.bindings.iter().all(|it| it.retired);
            let sinks: BTreeSet<_> = route.bindings.iter().map(|it| &it.sink).collect();
            if sinks.len() > 1 && route.bindings.iter().all(|it| it.retired) {
                pending.source.error(
                    "all bindings of this route are retired, so it is unclear which recipient gets the messages that wait at the source",
                    "give the route `retired: true`, and take `retired` from the bindings (or their sessions) that get these messages",
                );
            }
            route.expect_every = route.expect_every.filter(|_| !route.retired);
        }
    }
}

impl PendingRoute<'_> {
    fn check_move(&self, sessions: &BTreeMap<Name, ConfiguredSession>) -> Option<()> {
        let (old, new) = (self.spec.moved_from.as_ref()?, &self.spec.source);
        let is_exclusive =
            |session: &ConfiguredSession| Some(session.identity.as_ref()?.mode == Mode::Exclusive);
        let (message, remedy) = match is_exclusive(sessions.get(old)?)
            .zip(is_exclusive(sessions.get(new)?))
        {
            _ if old == new => (
                "a route cannot move from its own session",
                "name the old session here, and the new one in `session`",
            ),
            None => (
                "`moved_from` needs two MQTT sessions",
                "add a route for the new session, and give the old route `retired: true`",
            ),
            _ if self.spec.subscriptions.iter().any(|it| it.no_local) => (
                "`moved_from` needs a one-way route: the old session would receive what the new one publishes",
                "give this route `retired: true`; when it is removable, change its session",
            ),
            Some((old, new)) if old != new => (
                "only one of the two sessions is exclusive, so a standby could not finish the move",
                "give both `session_mode: exclusive`, or neither",
            ),
            Some(_) => return Some(()),
        };
        self.source.at("moved_from").reject(message, remedy)
    }
}
