//! Adds up the bindings of the replicas that share their queue.

use std::collections::BTreeMap;

use crate::types::{BindingView, MessageRates, MessageTotals, QueueSize, ReplicaRole};

/// The bindings of one replica, with its role.
pub(super) type ReplicaBindings = (ReplicaRole, Vec<BindingView>);

/// The bindings of all `replicas`, each with the numbers of all, in the order of their first appearance.
/// The state of a binding is the worst one among the replicas that send.
///
/// The numbers of a silent replica still count, because its messages still wait. But the queue of a route
/// that `is_exclusive` has moved to the active replica, if there is one.
pub(super) fn add_up(
    replicas: Vec<ReplicaBindings>,
    is_exclusive: impl Fn(&str) -> bool,
) -> Vec<BindingView> {
    let has_active = replicas
        .iter()
        .any(|(role, _)| *role == ReplicaRole::Active);
    // Each sum says whether its state is that of a replica that sends.
    let mut sums = Vec::<(BindingView, bool)>::new();
    // During a rollout, a queue can have two names, and a name can have two queues.
    let (mut by_queue, mut by_name) = (BTreeMap::new(), BTreeMap::new());
    for (role, bindings) in replicas {
        let is_silent = role == ReplicaRole::Silent;
        let sends = !is_silent && !matches!(role, ReplicaRole::Standby | ReplicaRole::Left);
        for other in bindings {
            if is_silent && has_active && is_exclusive(&other.route) {
                continue;
            }
            let name = (other.route.clone(), other.binding.clone());
            let known = by_queue.get(&other.queue_id).or_else(|| by_name.get(&name));
            let Some((sum, has_state)) = known.and_then(|at: &usize| sums.get_mut(*at)) else {
                by_queue.insert(other.queue_id.clone(), sums.len());
                by_name.insert(name, sums.len());
                sums.push((other, sends));
                continue;
            };
            if sends && (!*has_state || severity(&other.state) > severity(&sum.state)) {
                sum.state.clone_from(&other.state);
                *has_state = true;
            }
            sum.blocked |= sends && other.blocked;
            add_numbers(sum, other);
        }
    }
    sums.into_iter().map(|(sum, _)| sum).collect()
}

/// Orders states. Among the bad ones the name decides, so that each replica chooses the same.
fn severity(state: &str) -> (u8, &str) {
    let rank = match state {
        "live" => 0,
        "replaying" => 1,
        _ => 2,
    };
    (rank, state)
}

fn add_numbers(sum: &mut BindingView, other: BindingView) {
    let add = |sum: &mut QueueSize, other: &QueueSize| {
        sum.entries = sum.entries.saturating_add(other.entries);
        sum.bytes = sum.bytes.saturating_add(other.bytes);
    };
    add(&mut sum.queue, &other.queue);
    add(&mut sum.deferred, &other.deferred);
    add(&mut sum.dead_letters, &other.dead_letters);
    sum.oldest_seconds = sum.oldest_seconds.max(other.oldest_seconds);
    sum.in_progress += other.in_progress;
    sum.held_dead_letters += other.held_dead_letters;
    if let Some(other) = other.rates {
        let rates = sum.rates.get_or_insert_with(MessageRates::default);
        rates.incoming += other.incoming;
        rates.received += other.received;
        rates.delivered += other.delivered;
        rates.replayed += other.replayed;
        rates.dead_lettered += other.dead_lettered;
        rates.dropped += other.dropped;
    }
    if let Some(other) = other.totals {
        let totals = sum.totals.get_or_insert_with(MessageTotals::default);
        totals.received += other.received;
        totals.delivered += other.delivered;
        totals.replayed += other.replayed;
        totals.dead_lettered += other.dead_lettered;
        totals.dropped += other.dropped;
    }
    for other in other.steps {
        if let Some(step) = sum.steps.iter_mut().find(|it| it.step == other.step) {
            step.input += other.input;
            step.output += other.output;
            step.dropped += other.dropped;
            step.merged += other.merged;
            step.added += other.added;
            step.failed += other.failed;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::types::ReplicaRole::{Active, Member, Silent, Standby};

    fn replica(role: ReplicaRole, state: &str, queued: u64) -> ReplicaBindings {
        let size = |entries| json!({ "entries": entries, "bytes": 0 });
        let binding = json!({
            "route": "r", "binding": "b", "queue_id": "r/b@s@x", "session": "s", "topic": "t",
            "state": state, "paused": false, "blocked": false,
            "queue": size(queued), "deferred": size(0), "dead_letters": size(0),
            "oldest_seconds": queued, "in_progress": 0, "held_dead_letters": 0,
        });
        (role, vec![serde_json::from_value(binding).unwrap()])
    }

    /// The state, the queued messages and the age, as each of the replicas adds them up.
    fn at_each(all: &[ReplicaBindings]) -> Vec<(String, u64, u64)> {
        let at = |number| {
            let mut all = all.to_vec();
            all.rotate_left(number);
            let sum = add_up(all, |_| false).remove(0);
            (sum.state, sum.queue.entries, sum.oldest_seconds)
        };
        (0..all.len()).map(at).collect()
    }

    #[test]
    fn each_member_shows_the_same_sums_and_the_worst_state() {
        let all = [
            replica(Member, "live", 0),
            replica(Member, "link_down", 7),
            replica(Member, "blocked", 2),
        ];
        assert_eq!(at_each(&all), vec![("link_down".to_owned(), 9, 7); 3]);
    }

    #[test]
    fn a_binding_that_only_another_replica_has_is_listed() {
        let mut newer = replica(Member, "live", 7);
        (newer.1[0].binding, newer.1[0].queue_id) = ("new".to_owned(), "r/new@s@x".to_owned());
        let sums = add_up(
            vec![replica(Member, "live", 1), newer.clone(), newer],
            |_| false,
        );
        let sums: Vec<_> = sums
            .iter()
            .map(|it| (&*it.binding, it.queue.entries))
            .collect();
        assert_eq!(sums, [("b", 1), ("new", 14)]);
    }

    #[test]
    fn the_queue_of_a_pair_counts_once_before_and_after_a_takeover() {
        for successor in [replica(Standby, "live", 0), replica(Active, "live", 5)] {
            let sums = add_up(vec![successor, replica(Silent, "live", 5)], |_| true);
            assert_eq!(sums[0].queue.entries, 5);
        }
    }

    #[test]
    fn a_replica_that_does_not_send_adds_its_messages_but_not_its_state() {
        let all = [
            replica(Standby, "link_down", 0),
            replica(Active, "live", 1),
            replica(Silent, "blocked", 2),
        ];
        assert_eq!(at_each(&all), vec![("live".to_owned(), 3, 2); 3]);
    }
}
