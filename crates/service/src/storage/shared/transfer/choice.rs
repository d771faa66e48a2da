//! Decides which member gets a part of a backlog. This module does no I/O.

use std::time::Duration;

use bridge_core::{ReadLimit, StoreUsage};
use bridge_queue_postgres::{MemberShares, OtherOwner, SendState};
use bridge_runtime::operator::{DeliveryProgress, Reachability};
use tokio::time::Instant;

/// The most that one transfer moves. A member with fewer messages than this has caught up.
pub(super) const PAGE: ReadLimit = ReadLimit {
    entries: 10_000,
    bytes: 16 << 20,
};
/// A destination is unreachable if it has accepted nothing for this long. A reconnect takes less.
const UNREACHABLE_AFTER: Duration = Duration::from_secs(10);
/// A binding delivers after it has had a connection for this long. One attempt to connect takes less.
const DELIVERS_AFTER: Duration = Duration::from_secs(2);
/// For how long a binding remembers a [`RecentFailure`].
const FAILURE_MEMORY: Duration = Duration::from_secs(600);

/// What earlier looks at a binding have shown.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LinkHistory {
    last_delivered: Option<Duration>,
    /// Since when the binding has a connection, and is not halted.
    up_since: Option<Instant>,
    /// Since when messages fail or have no answer, and none was delivered.
    failing_since: Option<Instant>,
    /// With the time at which it ends.
    recent_failure: Option<(RecentFailure, Instant)>,
}

/// What a binding knows about a destination that was connected, but has taken nothing. Without this,
/// messages would go back and forth between the members, and each move resets their attempts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RecentFailure {
    /// The binding has given its messages away. It only looks healthy because none waits, so it takes
    /// no messages of other members.
    Failed,
    /// It has delivered a message since, so the fault may have been that of one message. It keeps its
    /// messages while it is connected.
    Recovered,
}

/// The messages that this replica has in one queue.
pub(super) struct LocalBacklog<'a> {
    /// The `bridge.instance_id` of this replica.
    pub(super) member: &'a str,
    /// The key of the binding in the notes.
    pub(super) queue: &'a str,
    pub(super) state: SendState,
    pub(super) waiting: u64,
    pub(super) shares: &'a MemberShares,
}

/// `to` gets up to `entries` messages, as those of `member`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TransferChoice<'a> {
    pub(super) to: &'a OtherOwner,
    pub(super) member: &'a str,
    pub(super) entries: u64,
}

impl LinkHistory {
    pub(super) fn observe(
        &mut self,
        progress: DeliveryProgress,
        usage: &StoreUsage,
        now: Instant,
    ) -> SendState {
        self.recent_failure.take_if(|(_, until)| *until <= now);
        if std::mem::replace(&mut self.last_delivered, progress.last_delivered)
            != progress.last_delivered
        {
            self.failing_since = None;
            if let Some((RecentFailure::Failed, _)) = self.recent_failure {
                self.recent_failure = Some((RecentFailure::Recovered, now + FAILURE_MEMORY));
            }
        }
        // For how long something has been true.
        let lasts = |since: &mut Option<Instant>, is_true: bool| {
            *since = is_true.then(|| since.unwrap_or(now));
            since.map(|since| now.duration_since(since))
        };
        let (path, recent_failure) = (
            progress.path,
            self.recent_failure
                .map(|(recent_failure, _)| recent_failure),
        );
        let is_up = matches!(path, Reachability::Open | Reachability::Unresponsive);
        let fails = matches!(path, Reachability::Down | Reachability::Unresponsive);
        let (up, failing) = (
            lasts(&mut self.up_since, is_up),
            lasts(&mut self.failing_since, fails),
        );
        if failing >= Some(UNREACHABLE_AFTER)
            && !(is_up && recent_failure == Some(RecentFailure::Recovered))
        {
            SendState::Unreachable
        } else if recent_failure == Some(RecentFailure::Failed)
            || up < Some(DELIVERS_AFTER)
            || failing >= Some(DELIVERS_AFTER)
        {
            SendState::NotDelivering
        } else if usage.waiting() < PAGE.entries as u64 && usage.queue.bytes < PAGE.bytes {
            SendState::CaughtUp
        } else {
            SendState::Backlogged
        }
    }

    /// The binding has given messages away in this `state`.
    pub(super) fn transferred(&mut self, state: SendState, now: Instant) {
        if !state.delivers() && self.up_since.is_some() {
            self.recent_failure = Some((RecentFailure::Failed, now + FAILURE_MEMORY));
        }
    }
}

/// The next transfer of `backlog`, if one is due. `others` are in the order of their names.
///
/// 1. A member that runs gets back the messages that are held for it, if it delivers or nobody does.
///    So each queue is with its member again after a rollout.
/// 2. A member that cannot reach the destination gives its messages to one that has caught up.
pub(super) fn choose<'a>(
    backlog: &LocalBacklog<'a>,
    others: &'a [OtherOwner],
) -> Option<TransferChoice<'a>> {
    // Of several processes of one member, only the latest can be running.
    let is_latest = |other: &OtherOwner| {
        let mut later = others.iter().filter(|it| it.name > other.name);
        other.replica != backlog.member
            && !later.any(|it| it.replica == other.replica && !it.note.bindings.is_empty())
    };
    let peers = others.iter().filter(|other| is_latest(other));
    let peers = peers.filter_map(|other| Some((other, *other.note.bindings.get(backlog.queue)?)));
    let nobody_delivers = !backlog.state.delivers() && !peers.clone().any(|it| it.1.delivers());
    // A process that has not adopted its last transfer may be dead, and gets no further one.
    let mut free = peers.filter(|(peer, _)| {
        let mut transfers = others.iter().filter_map(OtherOwner::as_transfer);
        !transfers.any(|(to, _)| to == peer.name)
    });
    let returned = backlog.shares.iter().find_map(|(member, share)| {
        let (to, state) = free.clone().find(|(peer, _)| peer.replica == member)?;
        let entries = share.entries;
        (state.delivers() || nobody_delivers).then_some(TransferChoice {
            to,
            member,
            entries,
        })
    });
    match backlog.state {
        // These few messages are delivered sooner than they are moved.
        SendState::CaughtUp => None,
        SendState::Backlogged | SendState::NotDelivering => returned,
        SendState::Unreachable => returned.or_else(|| {
            let (to, _) = free.find(|(_, state)| *state == SendState::CaughtUp)?;
            let own = backlog
                .waiting
                .saturating_sub(backlog.shares.total().entries);
            let held = backlog
                .shares
                .iter()
                .map(|(member, it)| (member, it.entries));
            let mut shares = [(backlog.member, own)].into_iter().chain(held);
            let (member, entries) = shares.find(|(_, entries)| *entries > 0)?;
            Some(TransferChoice {
                to,
                member,
                entries,
            })
        }),
    }
}

#[cfg(test)]
mod tests {
    use Reachability::{Down, Open, Unresponsive};
    use SendState::{Backlogged, CaughtUp, NotDelivering, Unreachable};
    use bridge_core::Quantity;
    use bridge_queue_postgres::OwnerNote;

    use super::*;

    /// The process `name` of the member that its first letter names.
    fn process(name: &str, state: Option<SendState>) -> OtherOwner {
        let mut note = OwnerNote::default();
        note.bindings.extend(state.map(|it| ("r/b".to_owned(), it)));
        OtherOwner {
            name: name.to_owned(),
            replica: name[..1].to_owned(),
            note,
        }
    }

    /// The choice of member `a`, which has 30 messages, and holds `of_b` of them for member `b`.
    fn chosen(state: SendState, of_b: u64, others: &[OtherOwner]) -> String {
        let mut held = MemberShares::default();
        held.add(
            "b",
            Quantity {
                entries: of_b,
                bytes: 0,
            },
        );
        let backlog = LocalBacklog {
            member: "a",
            queue: "r/b",
            state,
            waiting: 30,
            shares: &held,
        };
        let text =
            |it: TransferChoice<'_>| format!("{} of {} to {}", it.entries, it.member, it.to.name);
        choose(&backlog, others).map_or_default(text)
    }

    fn group(b: SendState, c: SendState) -> [OtherOwner; 2] {
        [process("b1", Some(b)), process("c1", Some(c))]
    }

    #[test]
    fn i41_a_member_without_a_connection_gives_its_backlog_to_one_that_has_caught_up() {
        assert_eq!(
            chosen(Unreachable, 0, &group(Backlogged, CaughtUp)),
            "30 of a to c1"
        );
        assert_eq!(
            chosen(Unreachable, 10, &group(Unreachable, CaughtUp)),
            "20 of a to c1"
        );
        assert_eq!(
            chosen(Unreachable, 30, &group(Unreachable, CaughtUp)),
            "30 of b to c1"
        );
        assert_eq!(chosen(NotDelivering, 0, &group(CaughtUp, CaughtUp)), "");
    }

    #[test]
    fn i41_nothing_moves_if_no_member_can_deliver() {
        assert_eq!(
            chosen(Unreachable, 0, &group(Unreachable, NotDelivering)),
            ""
        );
    }

    #[test]
    fn i41_a_member_gets_its_messages_back_unless_only_others_deliver() {
        assert_eq!(
            chosen(Unreachable, 10, &group(NotDelivering, Unreachable)),
            "10 of b to b1"
        );
        assert_eq!(
            chosen(Backlogged, 10, &group(Backlogged, Backlogged)),
            "10 of b to b1"
        );
        assert_eq!(chosen(Backlogged, 10, &group(Unreachable, Backlogged)), "");
        assert_eq!(chosen(Unreachable, 10, &group(Unreachable, Backlogged)), "");
    }

    #[test]
    fn a_process_that_may_be_gone_gets_nothing() {
        let earlier = [
            process("a0", Some(CaughtUp)),
            process("b0", Some(CaughtUp)),
            process("b1", Some(Unreachable)),
        ];
        assert_eq!(chosen(Unreachable, 0, &earlier), "");
        let not_taken = [process("b1", Some(CaughtUp)), process("for:b1/a", None)];
        assert_eq!(chosen(Unreachable, 0, &not_taken), "");
        assert_eq!(chosen(Unreachable, 10, &[process("b1", None)]), "");
    }

    /// The states after these looks: each has the second, the path, and the second of the last delivery.
    /// An unreachable binding gives its messages away.
    fn states<const N: usize>(looks: [(u64, Reachability, u64); N]) -> [SendState; N] {
        let (start, mut history) = (Instant::now(), LinkHistory::default());
        looks.map(|(second, path, delivered)| {
            let progress = DeliveryProgress {
                last_delivered: Some(Duration::from_secs(delivered)),
                awaits_answers: false,
                path,
            };
            let now = start + Duration::from_secs(second);
            let state = history.observe(progress, &StoreUsage::default(), now);
            if state == Unreachable {
                history.transferred(state, now);
            }
            state
        })
    }

    #[test]
    fn a_short_loss_of_the_connection_or_a_short_connection_changes_nothing() {
        let outage = states([(0, Open, 0), (2, Open, 0), (3, Down, 0), (12, Down, 0)]);
        assert_eq!(
            outage,
            [NotDelivering, CaughtUp, NotDelivering, NotDelivering]
        );
        let recovery = states([(0, Down, 0), (10, Down, 0), (11, Open, 0), (13, Open, 0)]);
        assert_eq!(
            recovery,
            [NotDelivering, Unreachable, NotDelivering, CaughtUp]
        );
    }

    #[test]
    fn i41_a_destination_that_is_connected_and_takes_nothing_is_unreachable_until_it_takes_a_message()
     {
        let [_, stalled, emptied, accepted] = states([
            (0, Unresponsive, 0),
            (10, Unresponsive, 0),
            (20, Open, 0),
            (21, Open, 21),
        ]);
        assert_eq!(
            [stalled, emptied, accepted],
            [Unreachable, NotDelivering, CaughtUp]
        );
        let [_, busy] = states([(0, Unresponsive, 0), (10, Unresponsive, 9)]);
        assert_eq!(busy, CaughtUp);
    }

    #[test]
    fn i11_a_message_that_returns_to_a_healthy_member_stays_there_for_its_attempts() {
        let [.., stays, moves] = states([
            (0, Unresponsive, 0),
            (10, Unresponsive, 0),
            (20, Unresponsive, 19),
            (600, Unresponsive, 19),
            (620, Unresponsive, 19),
        ]);
        assert_eq!([stays, moves], [NotDelivering, Unreachable]);
    }
}
