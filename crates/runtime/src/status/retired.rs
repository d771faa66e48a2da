//! What is left to do for retired routes and bindings, for sessions that are drained, and for a
//! replica that leaves its group.

use std::collections::BTreeSet;

use bridge_core::StoreUsage;

use super::{LeaveFacts, RuntimeStatus, ServiceFacts};
use crate::reconcile::retirement::backlog;
use crate::status::diagnosis;
use crate::topology::{DrainStage, Topology};
use crate::{ConditionType, Symptom, doubled_backlogs};

const UNCERTAIN: &str = "the store may have messages that this replica cannot see";

/// Adds to `status` what can be removed, and returns a symptom for everything that is retired. The
/// sessions on standby are drained by another replica.
pub(crate) fn check(
    topology: &Topology,
    service: &ServiceFacts,
    status: &mut RuntimeStatus,
) -> Vec<Symptom> {
    const FETCHING: &str = "the retained messages are being fetched";
    const FINISHING: &str =
        "the retained messages are being fetched, or the store is recording the last deliveries";
    const NOT_EMPTY: &str =
        "its broker may still have messages, or has not ended a subscription yet";
    let (mut symptoms, standby) = (Vec::new(), &service.standby);
    let is_uncertain = is_store_uncertain(service);
    let mut unfinished = Vec::new();
    let sessions = topology.sources.keys();
    for session in sessions.filter(|name| topology.routes.iter().any(|it| it.drains(name))) {
        let remaining = match topology.retirement.stage(session) {
            _ if standby.contains(session) => None,
            DrainStage::Subscribed if service.leave.is_some() => Some(NOT_EMPTY),
            DrainStage::Subscribed => Some(
                "it stays subscribed until the new session has subscribed, and both are connected at \
                 the same time; if the broker allows one connection for each login, give the new \
                 session another login",
            ),
            DrainStage::Draining => Some(NOT_EMPTY),
            DrainStage::Fetching => Some(FETCHING),
            DrainStage::Recording => Some("it is empty, but the store has not recorded that yet"),
            DrainStage::Deleting => Some(
                "the replica deletes its session after ten seconds without a message; if messages keep coming, the broker has not ended a subscription",
            ),
            DrainStage::Drained | DrainStage::Closed => None,
        };
        status
            .draining_sources
            .extend(remaining.map(|_| session.clone()));
        unfinished.extend(remaining.map(|remaining| format!("source {session}: {remaining}")));
        let is_standby = standby.contains(session);
        let mut symptom = diagnosis::retired_source(session, remaining, is_standby);
        let is_in_use = topology.routes.iter().any(|it| it.subscribes_at(session));
        if remaining.is_none() && !is_standby && is_in_use {
            symptom = symptom.because("a guess, because other routes still read with this session");
        }
        if let Some(remaining) = remaining
            && let Some((_, [retired, moving])) =
                doubled_backlogs(&topology.routes).find(|(old, _)| *old == session)
        {
            symptom = symptom.because(format!(
                "routes {} and {} both deliver its backlog, so their destination gets it twice; {remaining}",
                retired.name, moving.name
            ));
        }
        symptoms.push(symptom);
    }
    for (route, spec, binding) in topology.retired() {
        let (dead, is_standby) = (
            binding.usage().dead_letters.entries,
            standby.contains(&route.source),
        );
        // A standby cannot fetch from an exclusive source.
        let is_fetched =
            !standby.is_empty() || topology.retirement.fetched.lock().contains(&spec.queue_key);
        let remaining = backlog(topology, route, binding, standby)
            .or_else(|| is_uncertain.then(|| UNCERTAIN.to_owned()))
            .or_else(|| dead_letters(dead))
            .or_else(|| (!is_fetched).then(|| FINISHING.to_owned()));
        status.draining_bindings.extend(
            remaining
                .clone()
                .map(|remaining| (binding.key(), remaining)),
        );
        symptoms.push(diagnosis::retired_binding(
            &binding.key(),
            remaining,
            is_standby,
        ));
    }
    let Some(leave) = service.leave else {
        return symptoms;
    };
    // Check the queues after the sources. Messages move from a source to a queue, so the other
    // order could miss them.
    unfinished.extend(unfinished_queues(topology, leave, status));
    unfinished.extend(is_uncertain.then(|| UNCERTAIN.to_owned()));
    unfinished.extend((!leave.has_begun).then(|| "the routes are not retired yet".to_owned()));
    // The other symptoms would advise to delete the routes from the file.
    let symptom = diagnosis::leaving_replica(unfinished.first());
    status.leave = Some(unfinished);
    vec![symptom]
}

/// The messages that would stay behind if this replica were removed now, one line for each queue.
fn unfinished_queues(
    topology: &Topology,
    leave: LeaveFacts,
    status: &RuntimeStatus,
) -> Vec<String> {
    // Other replicas deliver what stays in a shared store, so it does not delay this replica.
    let stored = |usage: &StoreUsage| {
        let waiting =
            (usage.waiting() > 0).then(|| format!("waiting messages: {}", usage.waiting()));
        let stored = waiting.or_else(|| dead_letters(usage.dead_letters.entries));
        stored.filter(|_| !leave.is_store_shared)
    };
    // A source that is not empty has its own line, so the bindings do not repeat it.
    let ignored = if status.draining_sources.is_empty() {
        BTreeSet::new()
    } else {
        topology.sources.keys().cloned().collect()
    };
    let bindings = topology.in_order().filter_map(|(route, spec, binding)| {
        let is_retired = route.retired || spec.retired;
        let backlog = is_retired.then(|| backlog(topology, route, binding, &ignored));
        let remaining = backlog.flatten().or_else(|| stored(&binding.usage()))?;
        Some(format!("binding {}: {remaining}", binding.key()))
    });
    let orphans = status.orphans.iter();
    let orphans = orphans
        .filter_map(|(key, usage)| Some(format!("orphaned queue {key}: {}", stored(usage)?)));
    bindings.chain(orphans).collect()
}

fn dead_letters(count: u64) -> Option<String> {
    (count > 0).then(|| format!("dead letters to redrive or delete: {count}"))
}

fn is_store_uncertain(service: &ServiceFacts) -> bool {
    service.is_store_unread
        || service.symptoms.iter().any(|it| {
            matches!(
                it.kind,
                ConditionType::StoreFailing | ConditionType::QueueUnattended
            )
        })
}
