//! Adds up the bindings of the replicas that share their queue.

use std::collections::BTreeMap;

use crate::types::{BindingView, MessageRates, MessageTotals, QueueSize, ReplicaRole};

/// The bindings of one replica, with its role.
pub(super) type ReplicaBindings = (Option<ReplicaRole>, Vec<BindingView>);

/// Each of the `own` bindings, with the numbers of all replicas. Its state is the worst one among the
/// replicas that send. The numbers of a silent replica still count, because its messages still wait.
pub(super) fn add_up(
    (role, own): ReplicaBindings,
    others: Vec<ReplicaBindings>,
) -> Vec<BindingView> {
    let sends = |role| {
        !matches!(
            role,
            Some(ReplicaRole::Standby | ReplicaRole::Left | ReplicaRole::Silent)
        )
    };
    let mut by_queue = BTreeMap::<_, Vec<_>>::new();
    for (role, bindings) in others {
        for binding in bindings {
            by_queue
                .entry(binding.queue_id.clone())
                .or_default()
                .push((sends(role), binding));
        }
    }
    let whole = own.into_iter().map(|mut sum| {
        let mut has_state = sends(role);
        for (sends, other) in by_queue.remove(&sum.queue_id).unwrap_or_default() {
            if sends && (!has_state || severity(&other.state) > severity(&sum.state)) {
                sum.state.clone_from(&other.state);
                has_state = true;
            }
            sum.blocked |= sends && other.blocked;
            add_numbers(&mut sum, other);
        }
        sum
    });
    whole.collect()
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
        (Some(role), vec![serde_json::from_value(binding).unwrap()])
    }

    /// The state, the queued messages and the age, as each of the replicas adds them up.
    fn at_each(all: &[ReplicaBindings]) -> Vec<(String, u64, u64)> {
        let at = |number| {
            let mut others = all.to_vec();
            let sum = add_up(others.remove(number), others).remove(0);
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
    fn a_replica_that_does_not_send_adds_its_messages_but_not_its_state() {
        let all = [
            replica(Standby, "link_down", 0),
            replica(Active, "live", 1),
            replica(Silent, "blocked", 2),
        ];
        assert_eq!(at_each(&all), vec![("live".to_owned(), 3, 2); 3]);
    }
}
