//! A replica leaves its `$share` group: it runs its file as if the routes had `retired: true`. For
//! the design see `docs/dev/design-replicas.md#leaving-a-group`.

use bridge_core::Name;
use bridge_runtime::RouteSpec;
use bridge_transport_kit::Roles;

use crate::config::Config;
use crate::events::EventSession;

/// The client ids with which this replica is a member of a `$share` group.
pub(crate) fn member_ids(config: &Config) -> Vec<String> {
    let is_member = |name: &Name| {
        let mut routes = config.routes.iter().filter(|it| it.source == *name);
        routes.any(RouteSpec::is_shared)
    };
    let members = config.identities.iter().filter(|(name, _)| is_member(name));
    members.map(|(_, it)| it.client_id.clone()).collect()
}

/// One line for each source that may keep messages at another broker than the connected one, and one
/// if the replica cannot know whether another member stays.
pub(crate) fn leave_warnings(config: &Config) -> Vec<String> {
    let is_source = |name: &Name| {
        let mut routes = config.routes.iter();
        routes.any(|route| route.subscribes_at(name) || route.drains(name))
    };
    let sources = config.sessions.iter().filter(|(name, _)| is_source(name));
    let warnings = sources.filter_map(|(name, session)| {
        let info = session.info(Roles::SOURCE);
        (info.session_expiry.is_some() && info.servers.len() > 1).then(|| {
            format!(
                "session {name} has several brokers ({}), and only the connected one is emptied; \
                 unless they share their sessions, the others may still keep messages for this \
                 replica: for each of them, run the replica with only that `url`, and let it leave",
                info.servers.join(", ")
            )
        })
    });
    let may_be_last = config.shared_queue().is_none().then(|| {
        "if this was the last member, the broker keeps no new messages for the group; without a \
         shared queue a replica cannot know that, so check that another member runs"
            .to_owned()
    });
    warnings.chain(may_be_last).collect()
}

/// The configuration that a replica runs in place of `config` while it leaves.
///
/// The routes for the bridge's own events stay, because they report the progress. No session is
/// exclusive: the admin API refuses to let such a replica leave.
pub(crate) fn leaving(config: &Config) -> Config {
    let stays = |source: &Name| {
        let session = config.sessions.get(source);
        session.is_some_and(|it| it.downcast_ref::<EventSession>().is_some())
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
sessions:
  group: { url: 'mqtt://a', client_id: member }
  own: { url: 'mqtt://b', client_id: own }
  events: { url: 'bridge://events' }
  cloud: { url: 'mqtt://d', client_id: up }
routes:
  shared: { from: { session: group, topics: ['$share/g/a/#'] }, bindings: { out: { session: cloud } } }
  plain: { from: { session: own, topics: ['b/#'] }, bindings: { out: { session: cloud } } }
  health: { from: { session: events, topics: ['conditions/#'] }, bindings: { out: { session: cloud } } }
";

    #[test]
    fn only_a_session_with_a_shared_subscription_is_a_member() {
        assert_eq!(member_ids(&good(FILE)), ["member"]);
        assert_eq!(member_ids(&leaving(&good(FILE))), ["member"]);
    }

    #[test]
    fn the_routes_of_events_are_not_retired() {
        let routes = leaving(&good(FILE)).routes;
        let retired = routes.iter().filter(|route| route.retired);
        let retired: Vec<_> = retired.map(|route| route.name.as_str()).collect();
        assert_eq!(retired, ["shared", "plain"]);
    }

    #[test]
    fn only_a_source_with_several_brokers_has_a_warning_about_them() {
        let with_second = |url: &str| {
            let file = FILE.replace(url, &format!("[{url}, 'mqtt://spare']"));
            let mut warnings = leave_warnings(&leaving(&good(&file)));
            warnings.retain(|it| it.contains("several brokers"));
            warnings
        };
        assert!(with_second("'mqtt://d'").is_empty());
        let warnings = with_second("'mqtt://a'");
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].starts_with("session group has several brokers"));
    }

    #[cfg(feature = "postgres")]
    #[test]
    fn only_a_replica_without_a_shared_queue_warns_that_it_may_be_the_last_member() {
        let warnings = leave_warnings(&leaving(&good(FILE)));
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].starts_with("if this was the last member"));
        let shared = format!("{FILE}store: {{ postgres: {{ url: 'postgres://u@localhost/x' }} }}");
        assert!(leave_warnings(&leaving(&good(&shared))).is_empty());
    }
}
