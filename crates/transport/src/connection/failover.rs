//! Decides which broker of the list is next: the pure part of `connector`.
//!
//! A source reads one broker at a time, but messages can wait at each broker that has its session. So
//! unless the file has a `fail_back`, a source follows its messages (I43):
//!
//! - At another broker, it returns to the first one.
//! - If the first one is silent, it goes back to the broker that it has left. The publishers may have
//!   changed their broker too, and stayed there.
//! - A connection that also publishes leaves only a silent broker. The devices that send to it are most likely
//!   those that wait for its messages. It goes back only to a broker that had messages at the last stay.
//!
//! Each stay that brings no message makes the time until the next stay at that broker four times as long. At
//! the other broker, it also makes that next stay short.

use std::time::Duration;

use crate::{SessionConfig, SessionKind};

/// The time until a source changes to a broker that had messages at the last stay.
const SHORTEST_STAY: Duration = Duration::from_secs(5);
/// After this many empty stays at the first broker, the time until the next one no longer grows. It is 320 s then.
const MAX_BACKOFF_STEPS: u32 = 3;
/// After this many empty stays, a source no longer looks at the other broker. The last one follows a
/// silence of 21 minutes.
const MAX_EMPTY_STAYS: u32 = 5;

/// When a session leaves a broker that works.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailBack {
    Never,
    /// It returns to the first broker after this time.
    After(Duration),
    /// It follows its messages. `is_kept` says that a broker keeps them while the session is elsewhere.
    Following {
        is_kept: bool,
    },
}

/// A planned change of the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BrokerChange {
    pub(crate) due: Duration,
    pub(crate) to: usize,
}

/// The choice among several brokers, which are numbered by their position in the list. All instants
/// are times of [`bridge_core::Clock::monotonic`].
#[derive(Debug, Clone)]
pub(crate) struct Failover {
    count: usize,
    fail_back: FailBack,
    at: usize,
    /// How many brokers were tried since the last connection or the last complete round.
    tried: usize,
    /// When the session connected to the current broker, or when a change was last postponed.
    waits_since: Option<Duration>,
    /// The broker from which the session has last returned to the first one.
    left: Option<usize>,
    /// How many stays at the first broker have begun since its last message.
    empty_at_first: u32,
    /// The same for the other brokers.
    empty_at_other: u32,
    /// The number of received messages at the latest look.
    received: u64,
}

impl FailBack {
    pub(crate) const fn of(config: &SessionConfig, is_source: bool) -> Self {
        match config.brokers.fail_back {
            Some(after) => Self::After(after),
            None if is_source => Self::Following {
                is_kept: matches!(config.kind, SessionKind::Persistent { .. }),
            },
            None => Self::Never,
        }
    }
}

impl Failover {
    /// Begins with the first broker, which is the preferred one.
    pub(crate) const fn new(count: usize, fail_back: FailBack) -> Self {
        Self {
            count,
            fail_back,
            at: 0,
            tried: 0,
            waits_since: None,
            left: None,
            empty_at_first: 0,
            empty_at_other: 0,
            received: 0,
        }
    }

    /// The broker of the current connection, or of the next attempt.
    pub(crate) const fn at(&self) -> usize {
        self.at
    }

    /// Records that the session is connected.
    pub(crate) const fn connected(&mut self, now: Duration) {
        self.tried = 0;
        self.waits_since = Some(now);
    }

    /// Takes the number of messages that the session has received so far. Returns whether the current
    /// broker has sent one since the last call.
    pub(crate) const fn note_received(&mut self, received: u64) -> bool {
        if received == self.received {
            return false;
        }
        self.received = received;
        if self.at == 0 {
            self.empty_at_first = 0;
        } else {
            self.empty_at_other = 0;
        }
        true
    }

    /// Changes to the next broker, because this one has failed. Returns whether all brokers have been tried.
    pub(crate) const fn next(&mut self) -> bool {
        self.waits_since = None;
        if self.at == 0 {
            self.empty_at_first = 0;
            self.empty_at_other = 1;
        }
        self.at = if self.at + 1 < self.count {
            self.at + 1
        } else {
            0
        };
        self.tried += 1;
        let all = self.tried >= self.count;
        if all {
            self.tried = 0;
        }
        all
    }

    /// Whether the source would look at another broker, if it knew of one that keeps its session.
    pub(crate) const fn lacks_other(&self) -> bool {
        let is_kept = matches!(self.fail_back, FailBack::Following { is_kept: true });
        is_kept && self.count > 1 && self.left.is_none()
    }

    /// An earlier process has left a session at the broker `at`.
    pub(crate) const fn has_session_at(&mut self, at: usize) {
        self.left = Some(at);
        self.empty_at_other = 1;
    }

    /// The next change away from a broker that works, if there is one.
    pub(crate) fn planned_change(&self, publishes: bool) -> Option<BrokerChange> {
        let stay = |empty_stays| SHORTEST_STAY * 4_u32.pow(empty_stays);
        let (to, wait) = match self.fail_back {
            FailBack::After(wait) if self.at > 0 => (0, wait),
            FailBack::Following { .. } if self.at > 0 && self.empty_at_other > 1 => {
                (0, SHORTEST_STAY)
            }
            FailBack::Following { .. } if self.at > 0 => {
                (0, stay(self.empty_at_first.min(MAX_BACKOFF_STEPS)))
            }
            FailBack::Following { is_kept } => {
                // During each stay, an ephemeral session misses the messages of the first broker, and a
                // connection that publishes sends its messages to a broker where nobody may read them.
                let most = if is_kept && !publishes {
                    MAX_EMPTY_STAYS
                } else {
                    1
                };
                if self.empty_at_other >= most {
                    return None;
                }
                (self.left?, stay(self.empty_at_other))
            }
            _ => return None,
        };
        let due = self.waits_since?.saturating_add(wait);
        Some(BrokerChange { due, to })
    }

    /// Whether the planned change has to wait until the current broker is silent.
    pub(crate) const fn needs_silence(&self, publishes: bool) -> bool {
        matches!(self.fail_back, FailBack::Following { .. }) && (self.at == 0 || publishes)
    }

    /// Begins the wait for the planned change again.
    pub(crate) const fn postpone(&mut self, now: Duration) {
        self.waits_since = Some(now);
    }

    /// The broker `to` is used next.
    pub(crate) const fn change(&mut self, to: usize) {
        if to == 0 {
            self.left = Some(self.at);
            self.empty_at_first = self.empty_at_first.saturating_add(1);
        } else {
            self.empty_at_other = self.empty_at_other.saturating_add(1);
        }
        self.at = to;
        self.tried = 0;
        self.waits_since = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    #[test]
    fn the_next_broker_is_used_when_one_is_of_no_use_and_the_first_after_the_last() {
        let mut failover = Failover::new(3, FailBack::Never);
        let mut tried = Vec::new();
        for _ in 0..4 {
            let at = failover.at();
            tried.push((at, failover.next()));
        }
        assert_eq!(tried, [(0, false), (1, false), (2, true), (0, false)]);
    }

    #[test]
    fn each_connection_starts_a_new_round() {
        let mut failover = Failover::new(3, FailBack::Never);
        failover.next();
        failover.next();
        failover.connected(MINUTE);
        assert_eq!(failover.at(), 2, "the broker of the connection");
        assert!(!failover.next(), "the first of a round");
        assert!(!failover.next());
        assert!(failover.next(), "the third and last");
    }

    #[test]
    fn one_broker_alone_is_a_whole_round() {
        let mut failover = Failover::new(1, FailBack::Following { is_kept: true });
        failover.connected(MINUTE);
        assert_eq!(failover.planned_change(false), None);
        assert!(failover.next());
        assert_eq!(failover.at(), 0);
    }

    #[test]
    fn the_first_is_looked_for_again_when_asked_to() {
        let mut failover = Failover::new(2, FailBack::After(MINUTE));
        let due = |failover: &Failover| Some(failover.planned_change(false)?.due);
        failover.connected(MINUTE);
        assert_eq!(due(&failover), None, "it is the first");
        failover.next();
        assert_eq!(due(&failover), None, "there is no connection");
        failover.connected(MINUTE * 5);
        assert_eq!(due(&failover), Some(MINUTE * 6));
        failover.postpone(MINUTE * 6);
        assert_eq!(due(&failover), Some(MINUTE * 7));
        failover.change(0);
        failover.connected(MINUTE * 7);
        assert_eq!((failover.at(), due(&failover)), (0, None));
    }

    /// The seconds of the first stays after a failover, if only the broker `busy` has messages.
    fn stays(fail_back: FailBack, publishes: bool, busy: Option<usize>) -> Vec<u64> {
        let (mut failover, mut stays) = (Failover::new(2, fail_back), Vec::new());
        failover.next();
        for received in 1..=12 {
            failover.connected(Duration::ZERO);
            if busy == Some(failover.at()) {
                failover.note_received(received);
            }
            let Some(change) = failover.planned_change(publishes) else {
                break;
            };
            stays.push(change.due.as_secs());
            failover.change(change.to);
        }
        stays
    }

    #[test]
    fn a_destination_stays_with_a_broker_that_works() {
        assert_eq!(stays(FailBack::Never, true, None), [0_u64; 0]);
    }

    #[test]
    fn i43_a_source_spends_its_time_at_the_broker_that_has_the_messages() {
        for (is_kept, publishes) in [(true, false), (true, true), (false, false)] {
            let found = stays(FailBack::Following { is_kept }, publishes, Some(1));
            assert_eq!(found, [5, 5, 20, 5, 80, 5, 320, 5, 320, 5, 320, 5]);
        }
    }

    #[test]
    fn a_broker_that_had_messages_gets_the_time_to_send_one_again() {
        let mut failover = Failover::new(2, FailBack::Following { is_kept: false });
        failover.next();
        failover.note_received(1);
        failover.change(0);
        failover.change(1);
        failover.connected(Duration::ZERO);
        let change = failover.planned_change(false).unwrap();
        assert_eq!(change.due, 4 * SHORTEST_STAY);
    }

    #[test]
    fn a_source_without_messages_ends_at_the_first_broker() {
        let stays = |is_kept, publishes| stays(FailBack::Following { is_kept }, publishes, None);
        assert_eq!(stays(true, false), [5, 20, 5, 80, 5, 320, 5, 1_280, 5]);
        assert_eq!(stays(true, true), [5]);
        assert_eq!(stays(false, false), [5]);
    }
}
