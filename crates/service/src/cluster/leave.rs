//! A replica leaves its `$share` group: it runs its file as if the routes had `retired: true`
//! (decision 74).

use bridge_core::Name;
use bridge_runtime::RouteSpec;

use crate::config::Config;
use crate::events::EventSession;

/// The client ids with which this replica is a member of a `$share` group.
pub(crate) fn member_ids(config: &Config) -> Vec<String> {
    let is_shared = |route: &RouteSpec| {
        let mut filters = route.subscriptions.iter().map(|it| &it.filter);
        filters.any(|filter| filter.share_group().is_some())
    };
    let is_member = |name: &Name| {
        let mut routes = config.routes.iter().filter(|it| it.source == *name);
        !config.is_exclusive(name) && routes.any(is_shared)
    };
    let members = config.identities.iter().filter(|(name, _)| is_member(name));
    members.map(|(_, it)| it.client_id.clone()).collect()
}

/// The configuration that a replica runs in place of `config` while it leaves.
///
/// An exclusive session belongs to all replicas, so its routes stay. The routes for the bridge's own
/// events stay too: they report the progress.
pub(crate) fn leaving(config: &Config) -> Config {
    let stays = |source: &Name| {
        let session = config.sessions.get(source);
        config.is_exclusive(source)
            || session.is_some_and(|it| it.downcast_ref::<EventSession>().is_some())
    };
    let mut leaving = config.clone();
    leaving.is_leaving = true;
    for route in leaving.routes.iter_mut().filter(|it| !stays(&it.source)) {
        (route.retired, route.expect_every) = (true, None);
    }
    leaving
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::tests::good;

    const FILE: &str = "
bridge: { id: b }
data_dir: data
lease: { store: file, path: lease }
sessions:
  group: { url: 'mqtt://a', client_id: member }
  own: { url: 'mqtt://b', client_id: own }
  pair: { url: 'mqtt://c', client_id: pair, session_mode: exclusive }
  events: { url: 'bridge://events' }
  cloud: { url: 'mqtt://d', client_id: up }
routes:
  shared: { from: { session: group, topics: ['$share/g/a/#'] }, bindings: { out: { session: cloud } } }
  plain: { from: { session: own, topics: ['b/#'] }, bindings: { out: { session: cloud } } }
  ordered: { from: { session: pair, topics: ['$share/g/c/#'] }, bindings: { out: { session: cloud } } }
  health: { from: { session: events, topics: ['conditions/#'] }, bindings: { out: { session: cloud } } }
";

    #[test]
    fn only_a_session_of_this_replica_with_a_shared_subscription_is_a_member() {
        assert_eq!(member_ids(&good(FILE)), ["member"]);
        assert_eq!(member_ids(&leaving(&good(FILE))), ["member"]);
    }

    #[test]
    fn the_routes_of_exclusive_sessions_and_of_events_are_not_retired() {
        let routes = leaving(&good(FILE)).routes;
        let retired = routes.iter().filter(|route| route.retired);
        let retired: Vec<_> = retired.map(|route| route.name.as_str()).collect();
        assert_eq!(retired, ["shared", "plain"]);
    }
}
