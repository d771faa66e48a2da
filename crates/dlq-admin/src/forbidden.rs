//! Records the calls that the role of a client does not allow, at a rate that cannot flood the trail.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_trail::Actor;

/// So many forbidden calls of one client are recorded one by one in each period. The others are counted.
const RECORDED_PER_PERIOD: u64 = 10;
const PERIOD: Duration = Duration::from_secs(60);

/// The clients with forbidden calls in their current period, by name. The configuration limits their number.
#[derive(Debug, Default)]
pub(crate) struct ForbiddenCalls(BTreeMap<String, ClientCalls>);

#[derive(Debug)]
struct ClientCalls {
    /// Who made the latest call.
    actor: Actor,
    /// When the period began, by the monotonic clock.
    since: Duration,
    count: u64,
}

impl ForbiddenCalls {
    /// Counts a call. Returns whether it gets a record of its own.
    pub(crate) fn add(&mut self, actor: Actor, now: Duration) -> bool {
        let calls = self.0.entry(actor.name.clone()).or_insert(ClientCalls {
            actor: actor.clone(),
            since: now,
            count: 0,
        });
        (calls.actor, calls.count) = (actor, calls.count + 1);
        calls.count <= RECORDED_PER_PERIOD
    }

    /// Ends the periods that are over at `now`, or all of them. Returns who has made how many calls without a record.
    pub(crate) fn take_unrecorded(&mut self, now: Option<Duration>) -> Vec<(Actor, u64)> {
        let is_over = |_: &String, calls: &mut ClientCalls| {
            now.is_none_or(|now| now.saturating_sub(calls.since) >= PERIOD)
        };
        let ended = self.0.extract_if(.., is_over).map(|(_, calls)| calls);
        ended
            .filter(|calls| calls.count > RECORDED_PER_PERIOD)
            .map(|calls| (calls.actor, calls.count - RECORDED_PER_PERIOD))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn actor(name: &str) -> Actor {
        Actor {
            name: name.to_owned(),
            via: "a token".to_owned(),
            role: None,
            peer: None,
            offline: false,
        }
    }

    #[test]
    fn a_flood_of_one_client_makes_eleven_records_a_minute_and_hides_no_other_client() {
        let (mut calls, second) = (ForbiddenCalls::default(), Duration::from_secs(1));
        let recorded = (0..1_000).filter(|_| calls.add(actor("eve"), second));
        assert_eq!(recorded.count(), 10);
        assert!(calls.add(actor("bob"), second));
        assert_eq!(calls.take_unrecorded(Some(PERIOD)), []);
        let unrecorded = calls.take_unrecorded(Some(PERIOD + second));
        assert_eq!(unrecorded, [(actor("eve"), 990)]);
        assert!(calls.add(actor("eve"), PERIOD + second));
    }
}
