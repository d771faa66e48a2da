//! What is left to do for retired routes and bindings, and for sessions that are drained.

use super::{RuntimeStatus, ServiceFacts};
use crate::reconcile::retirement::backlog;
use crate::status::diagnosis;
use crate::topology::{DrainStage, Topology};
use crate::{ConditionType, Symptom};

/// Adds to `status` what can be removed, and returns a symptom for everything that is retired. The
/// sessions on standby are drained by another replica.
pub(crate) fn check(
    topology: &Topology,
    service: &ServiceFacts,
    status: &mut RuntimeStatus,
) -> Vec<Symptom> {
    const FETCHING: &str = "the retained values are being fetched";
    let (mut symptoms, standby) = (Vec::new(), &service.standby);
    let is_uncertain = service.is_store_unread
        || service.symptoms.iter().any(|it| {
            matches!(
                it.kind,
                ConditionType::StoreFailing | ConditionType::QueueUnattended
            )
        });
    let sessions = topology.sources.keys();
    for session in sessions.filter(|name| topology.routes.iter().any(|it| it.drains(name))) {
        let remaining = match topology.retirement.stage(session) {
            _ if standby.contains(session) => None,
            DrainStage::Subscribed => Some(
                "it stays subscribed until the new session has subscribed, and both are connected at \
                 the same time; if the broker allows one connection for each login, give the new \
                 session another login",
            ),
            DrainStage::Draining => Some("its broker may still have messages"),
            DrainStage::Fetching => Some(FETCHING),
            DrainStage::Recording => Some("it is empty, but the store has not recorded that yet"),
            DrainStage::Drained | DrainStage::Closed => None,
        };
        status
            .draining_sources
            .extend(remaining.map(|_| session.clone()));
        let is_standby = standby.contains(session);
        let mut symptom = diagnosis::retired_source(session, remaining, is_standby);
        let is_in_use = topology.routes.iter().any(|it| it.subscribes_at(session));
        if remaining.is_none() && !is_standby && is_in_use {
            symptom = symptom.because("a guess, because other routes still read with this session");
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
            .or_else(|| {
                is_uncertain
                    .then(|| "the store may have messages that this replica cannot see".to_owned())
            })
            .or_else(|| (dead > 0).then(|| format!("dead letters to redrive or delete: {dead}")))
            .or_else(|| (!is_fetched).then(|| FETCHING.to_owned()));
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
    symptoms
}
