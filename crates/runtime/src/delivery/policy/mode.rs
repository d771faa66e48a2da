//! What a delivery mode means for a lane. No other part of the lane knows the modes.

use std::time::Duration;

use crate::DeliveryMode;
use crate::delivery::order::{EntryGroup, EntryHandle, EntryOrigin, LaneEntries, Scheduler};
use crate::settlement::SettlementToken;

/// The rules of a delivery mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ModePolicy {
    pub(crate) writes: WriteRule,
    /// Whether a message that has to wait can go to the store. If not, it is neither deferred nor
    /// passed by other keys, because the waiting messages would fill the window of the source.
    pub(crate) stores_waiting: bool,
    /// Whether further messages arrive while one waits. If not, blame cannot wait for the evidence
    /// that they give.
    pub(crate) expects_evidence: bool,
    /// A probe is due at the latest when the connection is this old (I36).
    pub(crate) max_probe_delay: Option<Duration>,
    /// How long a message may wait in memory, before it is left with its source.
    pub(crate) leave_after: Option<Duration>,
}

/// When a message is written; see [`WritePolicy`](super::WritePolicy).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteRule {
    /// Before it is sent.
    First,
    /// If it is not delivered soon.
    Behind,
    /// Only if a redelivery would duplicate it, or its key is under lasting suspicion.
    LastResort,
}

impl From<DeliveryMode> for ModePolicy {
    fn from(mode: DeliveryMode) -> Self {
        let storing = |writes| Self {
            writes,
            stores_waiting: true,
            expects_evidence: true,
            max_probe_delay: None,
            leave_after: None,
        };
        match mode {
            DeliveryMode::StoreAndForward => storing(WriteRule::Behind),
            DeliveryMode::Outbox => storing(WriteRule::First),
            DeliveryMode::DirectHold { send_retry_budget } => Self {
                writes: WriteRule::LastResort,
                stores_waiting: false,
                expects_evidence: false,
                max_probe_delay: Some(Duration::from_secs(1)),
                leave_after: Some(send_retry_budget),
            },
        }
    }
}

impl ModePolicy {
    /// Whether a message may be sent before it is stored.
    pub(crate) fn sends_unstored(&self) -> bool {
        self.writes != WriteRule::First
    }

    /// Whether a stop still sends new messages that are stored. They were written only so that the
    /// source could go on.
    pub(crate) fn sends_at_stop(&self) -> bool {
        self.writes == WriteRule::Behind
    }

    /// Whether a refused message that is not stored is deferred. A suspected refusal always is (I36).
    pub(crate) const fn defers_unstored(&self, is_guess: bool) -> bool {
        self.stores_waiting || is_guess
    }

    /// The messages that have waited too long, if the destination takes none. `by_key` says that the
    /// destination keeps only the order of each key.
    pub(crate) fn overdue(
        &self,
        entries: &LaneEntries,
        scheduler: &Scheduler,
        by_key: bool,
        now: Duration,
    ) -> Vec<EntryHandle> {
        // Later messages are left together with an earlier one. Otherwise they would overtake it.
        let (mut is_over, mut left) = (false, Vec::new());
        let unwritten = entries.of(EntryGroup::Unwritten);
        for (handle, entry) in unwritten.filter(|(_, entry)| entry.is_unsent()) {
            is_over |= self.leave_after.is_some_and(|it| entry.since + it <= now);
            // The evidence against a suspect would be lost, and a message that has failed would never
            // reach `max_attempts`. If another binding has left the message, the source redelivers it,
            // and the attempts are counted on that copy.
            let token = entry.token.as_ref();
            let stays = token.is_some_and(SettlementToken::is_shared)
                || (entry.failures.is_some() && !token.is_some_and(SettlementToken::is_left))
                || entry.origin == EntryOrigin::Operator
                || scheduler.evidence(entry.key()).is_some();
            // With several keys, a later message with the key of a left one may be behind one that stays.
            if is_over && !stays {
                left.push(handle);
            } else if left.is_empty() || !by_key {
                break;
            }
        }
        left
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::delivery::order::FailedAttempts;
    use crate::delivery::policy::fixture::{DIRECT_HOLD, arrived, at};

    #[test]
    fn i08_direct_hold_leaves_later_messages_together_with_an_overdue_one() {
        let (mut entries, scheduler) = (LaneEntries::default(), Scheduler::default());
        let handles = [0, 9_000].map(|millis| arrived(&mut entries, "a", at(millis)));
        let overdue = |mode, millis| {
            ModePolicy::from(mode).overdue(&entries, &scheduler, false, at(millis).monotonic)
        };
        assert_eq!(overdue(DIRECT_HOLD, 9_999), []);
        assert_eq!(overdue(DIRECT_HOLD, 10_000), handles);
        assert_eq!(overdue(DeliveryMode::StoreAndForward, 99_000), []);
    }

    #[test]
    fn i19_direct_hold_keeps_a_message_whose_attempts_it_counts() {
        let (mut entries, scheduler) = (LaneEntries::default(), Scheduler::default());
        let [first, failed, last] = ["a", "b", "c"].map(|key| arrived(&mut entries, key, at(0)));
        entries.update(failed, |entry| {
            entry.failures = Some(FailedAttempts::new(1, at(0).wall));
        });
        let (mode, now) = (ModePolicy::from(DIRECT_HOLD), at(10_000).monotonic);
        assert_eq!(mode.overdue(&entries, &scheduler, false, now), [first]);
        assert_eq!(mode.overdue(&entries, &scheduler, true, now), [first, last]);
    }
}
