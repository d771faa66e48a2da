//! What a change of the configuration means for waiting messages, and why a reload is refused
//! (rule 5 in `docs/src/changes.md`).

mod limits;

use std::collections::{BTreeMap, BTreeSet};

use bridge_core::{Durability, Name, QueueId, Store, StoreUsage, Subscription, Timestamp};
use bridge_dlq_admin::ReloadPlan;
use bridge_dlq_admin::types::{PlannedQueue, QueueFate};
use bridge_runtime::{
    BindingSpec, DurableStep, QueueNames, QueueRecord, RouteSpec, RuntimeStatus, doubled_backlogs,
};
use bridge_transport_kit::Roles;

use crate::config::routes::BACK;
use crate::config::{Config, RoutedBinding};
use crate::reload::difference::ConfigDiff;

/// The messages that a bridge has.
#[derive(Debug)]
pub struct StoredQueues<'a> {
    /// The store.
    pub store: &'a dyn Store,
    /// The queues that operators have reassigned.
    pub record: QueueRecord,
    /// The status, if the bridge runs. Otherwise the messages may be from any earlier configuration.
    pub status: Option<RuntimeStatus>,
    /// The time of day.
    pub now: Timestamp,
}

/// One reason against a reload.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Objection {
    /// What would happen, and what to write instead.
    text: String,
    /// The entry of `removed` that confirms it.
    id: String,
}

/// What a reload from `old` to `new` would do. Without `stored`, any queue may have messages, except
/// those that are retired.
pub async fn plan(old: &Config, new: &Config, stored: Option<&StoredQueues<'_>>) -> ReloadPlan {
    plan_with(&ConfigDiff::between(old, new), old, new, stored).await
}

pub(crate) async fn plan_with(
    difference: &ConfigDiff,
    old: &Config,
    new: &Config,
    stored: Option<&StoredQueues<'_>>,
) -> ReloadPlan {
    let (mut plan, before, after) = (difference.planned(), old.queues(), new.queues());
    let status = stored.and_then(|it| it.status.as_ref());
    let is_stopped = stored.is_some() && status.is_none();
    let names = QueueNames::new(
        &new.routes,
        stored.map_or(&QueueRecord::default(), |it| &it.record),
    );
    let mut usages: BTreeMap<_, StoreUsage> = before
        .keys()
        .map(|&it| (it.clone(), StoreUsage::default()))
        .collect();
    if let Some(StoredQueues { store, .. }) = stored {
        for key in store.bindings() {
            *usages.entry(names.whole(&key).clone()).or_default() += store.usage(&key);
        }
    }
    let mut objections = lost_sources(old, new, status);
    objections.extend(lost_shares(old, new));
    objections.extend(newly_doubled_backlogs(old, new, status));
    objections.extend(lost_steps(old, new, stored));
    for kept in new.routes.iter().filter_map(RouteSpec::state_queue) {
        usages.remove(&kept);
    }
    for (queue, usage) in &usages {
        let (earlier, later) = (before.get(queue), after.get(queue));
        let has_messages = usage.waiting() + usage.dead_letters.entries > 0;
        let (mut fate, mut dropped, mut objection) = (QueueFate::Orphaned, stored.map(|_| 0), None);
        if let Some(RoutedBinding { name, spec, .. }) = later {
            let redirects =
                earlier.is_some_and(|it| difference.redirects([old, new], it.spec, spec));
            fate = if redirects {
                QueueFate::Redirected
            } else {
                QueueFate::Kept
            };
            if limits::are_stricter(earlier.filter(|_| !is_stopped).map(|it| it.spec), spec) {
                if let Some(stored) = stored {
                    dropped = limits::count_dropped(stored, names.parts(queue), spec, usage).await;
                }
                if dropped != Some(0) {
                    let drop =
                        dropped.map_or("may drop".to_owned(), |count| format!("drop {count}"));
                    fate = QueueFate::Dropped;
                    objection = Some(format!(
                        "the new limits of {name} {drop} waiting messages: wait until they are delivered"
                    ));
                }
            }
        } else if let Some(earlier) = earlier {
            let remaining = status
                .and_then(|it| it.draining_bindings.get(&earlier.name))
                .map(String::as_str);
            objection = lost_binding(
                earlier,
                remaining.or(has_messages.then_some("it has messages")),
                old,
                new,
            );
        } else if is_stopped {
            objection = Some(format!(
                "no binding has the ids of the queue {queue} (binding@session@bridge): add one with `retired: true`"
            ));
        }
        let id = QueueId::binding_of(queue).to_string();
        // A retired binding is removed only when it is empty.
        let may_matter = fate == QueueFate::Redirected || objection.is_some();
        objections.extend(objection.map(|text| Objection { text, id }));
        if has_messages || (stored.is_none() && may_matter) {
            plan.queues.push(PlannedQueue {
                queue: queue.to_string(),
                binding: later.map(|it| it.name.to_string()),
                waiting: stored.map(|_| usage.waiting()),
                dead_letters: stored.map(|_| usage.dead_letters.entries),
                dropped,
                fate,
            });
        }
    }
    // An entry that was forgotten in the file must not confirm a later edit.
    objections.retain(|it| {
        !new.removed.contains(&it.id) || (old.removed.contains(&it.id) && !is_stopped)
    });
    let ids = objections.iter().map(|it| it.id.as_str()).collect();
    let confirmation = (!objections.is_empty()).then(|| how_to_confirm(ids, old, new));
    plan.refusals = objections
        .into_iter()
        .map(|it| it.text)
        .chain(confirmation)
        .chain(new.open_choices.iter().map(ToString::to_string))
        .collect();
    plan
}

fn how_to_confirm<'a>(mut ids: BTreeSet<&'a str>, old: &Config, new: &'a Config) -> String {
    let in_file = if let Some(used) = ids.iter().find(|id| old.removed.contains(**id)) {
        format!(
            "first apply a file without {used} in `removed`: an entry confirms only the edit that adds it"
        )
    } else {
        ids.extend(new.removed.iter().map(String::as_str));
        format!(
            "add `removed: [{}]` to the file",
            Vec::from_iter(ids).join(", ")
        )
    };
    format!("to confirm this instead, run `mqtt-bridge reload --force`, or {in_file}")
}

/// The objection to a file in which no binding has the queue of `binding`. `remaining` says why this queue
/// is not empty.
fn lost_binding(
    binding: &RoutedBinding<'_>,
    remaining: Option<&str>,
    old: &Config,
    new: &Config,
) -> Option<String> {
    let RoutedBinding { name, route, spec } = binding;
    let (id, session) = (
        QueueId::binding_of(&spec.queue_key),
        old.session_id(&spec.sink),
    );
    if route.retired || spec.retired {
        return Some(format!(
            "binding {name} is retired, but not removable yet ({}): wait, or keep it in the file",
            remaining?
        ));
    }
    if old.bridge_id != new.bridge_id {
        return Some(format!(
            "the queue of {name} belongs to the bridge id {}: first give the binding `retired: true`",
            old.bridge_id
        ));
    }
    let has_id = new
        .bindings()
        .any(|it| QueueId::binding_of(&it.spec.queue_key) == id);
    let has_session = new.sessions.keys().any(|it| new.session_id(it) == session);
    let mut lines = vec![if has_id {
        format!(
            "binding {name} would send to another session, but its queue belongs to session {session}: keep it as it was with `retired: true`, and add a binding with another name"
        )
    } else {
        format!(
            "binding {name} would be removed, and its queue orphaned: keep it with `retired: true` until it is removable"
        )
    }];
    // The way back of a route has no place in the file.
    if (!has_id || has_session) && spec.name.as_str() != BACK {
        lines.push(format!(
            "if it or its route has a new name, add `id: {id}` to the binding"
        ));
    }
    if !has_session {
        lines.push(format!(
            "if its session is the same recipient under a new name, add `id: {session}` to the session"
        ));
    }
    Some(lines.join("; "))
}

/// The objections to a file that lacks a durable step of `old`, if its route may have a state.
fn lost_steps(old: &Config, new: &Config, stored: Option<&StoredQueues<'_>>) -> Vec<Objection> {
    let (mut objections, status) = (Vec::new(), stored.and_then(|it| it.status.as_ref()));
    // The steps of a removable binding have sent their last results, whatever the other steps of its route have.
    let is_removable = |spec: &BindingSpec| {
        let binding = old
            .bindings()
            .find(|it| it.spec.queue_key == spec.queue_key);
        spec.retired
            && binding
                .zip(status)
                .is_some_and(|(it, status)| !status.draining_bindings.contains_key(&it.name))
    };
    for (route, queue) in old
        .routes
        .iter()
        .filter_map(|it| Some((it, it.state_queue()?)))
    {
        let later = new
            .routes
            .iter()
            .find(|it| it.state_queue().as_ref() == Some(&queue));
        let kept = later.map_or_default(RouteSpec::durable_steps);
        let binding_of = |step: &DurableStep| route.bindings.get(step.binding?);
        let mut steps = (route.durable_steps().into_iter())
            .filter(|step| step.spec.step.durability() != Durability::Optional)
            .filter(|step| !binding_of(step).is_some_and(is_removable));
        if let Some(lost) = steps.find(|step| !kept.iter().any(|it| it.name == step.name))
            && stored.is_none_or(|it| it.store.usage(&queue).waiting() > 0)
        {
            objections.push(Objection {
                text: format!(
                    "the step {} of route {} would lose its state: keep it with its `id` and `key`; after a rename, give the bindings their old `id`",
                    lost.spec.id, route.name
                ),
                id: QueueId::binding_of(&queue).to_string(),
            });
        }
    }
    objections
}

/// The objections to routes that no longer read from a source that keeps messages for them.
fn lost_sources(old: &Config, new: &Config, status: Option<&RuntimeStatus>) -> BTreeSet<Objection> {
    let route_of: BTreeMap<_, _> = new
        .bindings()
        .map(|it| (QueueId::binding_of(&it.spec.queue_key), it.route))
        .collect();
    let info = |config: &Config, name: &Name| Some(config.sessions.get(name)?.info(Roles::SOURCE));
    let objection = |route: &RouteSpec, source: &Name| {
        let known =
            info(old, source).filter(|it| it.session_expiry.is_some() || it.group.is_some())?;
        let (id, name) = (old.session_id(source), &route.name);
        let has_group = |other: &Name| {
            known.group.is_some()
                && info(new, other)
                    .is_some_and(|it| it.group == known.group && it.urls == known.urls)
        };
        let reads = |route: &RouteSpec| {
            route.sources().any(|it| new.session_id(it) == id) || has_group(&route.source)
        };
        let later = route
            .bindings
            .iter()
            .filter_map(|it| route_of.get(&QueueId::binding_of(&it.queue_key)));
        let is_taken = |asked: &Subscription| {
            let readers = new.routes.iter().filter(|it| reads(it));
            let mut filters = readers.flat_map(|it| &it.subscriptions);
            filters.any(|it| it.filter.covers(&asked.filter))
        };
        // A retired route needs its topics to take the messages that the broker still has for it.
        let keeps_topics = !route.retired || route.subscriptions.iter().all(is_taken);
        let remedy = match later.clone().count() {
            _ if keeps_topics && later.copied().all(reads) && new.routes.iter().any(reads) => {
                return None;
            }
            _ if route.drains(source) => {
                status.filter(|it| it.draining_sources.contains(source))?;
                "wait until the source is removable".to_owned()
            }
            1.. if known.group.is_none() => {
                format!("keep the session, and add `moved_from: {source}` to `from`")
            }
            _ => "keep the route as it was, with `retired: true`".to_owned(),
        };
        let mut lines = vec![format!(
            "route {name} would leave its messages at source {source}: {remedy}"
        )];
        if new.sessions.keys().all(|it| new.session_id(it) != id) {
            lines.push(format!(
                "if the session has a new name, add `id: {id}` to it"
            ));
        }
        Some(Objection {
            text: lines.join("; "),
            id: id.to_string(),
        })
    };
    let routes = old.routes.iter();
    routes
        .flat_map(|route| {
            route
                .sources()
                .filter_map(|source| objection(route, source))
        })
        .collect()
}

/// The objections to a retired route and a moving one that would both deliver the backlog of a session.
fn newly_doubled_backlogs(
    old: &Config,
    new: &Config,
    status: Option<&RuntimeStatus>,
) -> BTreeSet<Objection> {
    // Names may change, so a route is known by the queue of its first binding.
    let queues = |routes: [&RouteSpec; 2]| {
        let first = routes.into_iter().filter_map(|it| it.bindings.first());
        first
            .map(|it| it.queue_key.clone())
            .collect::<BTreeSet<_>>()
    };
    let before: BTreeSet<_> = doubled_backlogs(&old.routes)
        .map(|(_, routes)| queues(routes))
        .collect();
    let is_drained = |id: &Name| {
        let mut left = old.routes.iter().filter_map(|it| it.moved_from.as_ref());
        let left = left.find(|it| old.session_id(it) == id);
        left.is_some_and(|name| status.is_none_or(|it| !it.draining_sources.contains(name)))
    };
    let objection = |(source, routes @ [retired, moving]): (&Name, [&RouteSpec; 2])| {
        let id = new.session_id(source);
        (!before.contains(&queues(routes)) && !is_drained(id)).then(|| Objection {
            text: format!(
                "routes {} and {} would both deliver the backlog of source {source}, so their destination would get it twice: finish the move before you replace the route, or delete the retired route before you move the source",
                retired.name, moving.name
            ),
            id: id.to_string(),
        })
    };
    doubled_backlogs(&new.routes)
        .filter_map(objection)
        .collect()
}

/// The objections to another client id for a persistent member of a `$share` group. The session with the old
/// one would stay in the group.
fn lost_shares(old: &Config, new: &Config) -> BTreeSet<Objection> {
    let objection = |route: &RouteSpec| {
        let (name, id) = (&route.source, old.session_id(&route.source));
        let before = old.sessions.get(name)?.info(Roles::SOURCE);
        before.session_expiry?;
        let later = new.sessions.keys().find(|it| new.session_id(it) == id)?;
        let client_id = &old.identities.get(name)?.client_id;
        // Another session may have the old client id now, if it reads at the same broker.
        let has_broker = |other: &Name| {
            let info = new.sessions.get(other).map(|it| it.info(Roles::SOURCE));
            info.is_some_and(|it| it.servers.iter().any(|it| before.servers.contains(it)))
        };
        let is_kept = (new.identities.iter())
            .any(|(other, it)| it.client_id == *client_id && (other == later || has_broker(other)));
        (!is_kept).then(|| Objection {
            text: format!(
                "session {later} would get another client id, but the broker would go on giving the old one a share of the new messages: keep the session, add a new one, and add `moved_from: {later}` to `from`"
            ),
            id: id.to_string(),
        })
    };
    let members = old.routes.iter().filter(|it| !it.retired && it.is_shared());
    members.filter_map(objection).collect()
}

#[cfg(test)]
mod tests;
