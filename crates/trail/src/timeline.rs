//! What has happened to the bridge itself: its incidents, and its counts of each minute.
//!
//! Both are events of the chain, so they last as long as the trail. The times without a running
//! bridge have no event: they are the gaps between the runs. For the design see
//! `docs/dev/design-operators.md#incidents-and-counts`.

use std::time::Duration;

use bridge_core::{ClockHistory, MessageId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::gap::{GapCause, TrailGap};

/// A shorter time without a running bridge is a restart, which is no reason for a warning.
const RESTART: Duration = Duration::from_secs(60);

/// A time that the clock has shown, with the period of the clock. So a later correction applies to it (I42).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedTime(u64, u32);

/// A condition of the bridge, or a time in which the bridge did not run.
///
/// The trail has several records of one condition, and the latest one counts. `T` is [`RecordedTime`] in the trail,
/// and the corrected time in an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident<T = Timestamp> {
    /// The type of the condition, or `bridge_stopped`, `bridge_killed` or `replica_killed`.
    pub kind: String,
    /// `critical`, `warning` or `info`: the highest severity that it has had.
    pub severity: String,
    /// When it began.
    pub since: T,
    /// When it ended, or when the process that had it ended; `None` while it lasts.
    pub until: Option<T>,
    /// What was wrong, in one sentence.
    pub summary: String,
    /// Why. It has no quotation of a server, which could be a part of a payload.
    pub cause: Option<String>,
    /// The sessions that it was about.
    pub sessions: Vec<String>,
    /// The bindings that it has affected, as `route/binding`. Empty if it was about none, or about very many.
    pub bindings: Vec<String>,
    /// The replica that had it, in a trail that replicas share.
    #[serde(skip)]
    pub replica: Option<String>,
}

/// What all bindings of one process have done in a period. A message counts once for each of its bindings.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MessageCounts {
    /// Messages from the sources, before the steps.
    pub received: u64,
    /// Messages that a step has dropped.
    pub filtered: u64,
    /// Messages that a destination has accepted.
    pub delivered: u64,
    /// Messages that a policy has dropped.
    pub dropped: u64,
    /// Messages that became dead letters.
    pub dead_lettered: u64,
    /// The most messages that were in the queues at one time.
    pub queued: u64,
    /// The same for deferred messages.
    pub deferred: u64,
    /// The same for dead letters.
    pub dead_letters: u64,
}

/// The result of [`Trail::incidents`](crate::Trail::incidents).
#[derive(Debug, Clone, Default)]
pub struct FoundIncidents {
    /// The one that began last comes first.
    pub incidents: Vec<Incident>,
    /// Whether earlier ones were left out.
    pub has_more: bool,
    /// Whether damaged blocks were skipped.
    pub is_damaged: bool,
}

// === impl RecordedTime ===

impl RecordedTime {
    /// A time that the clock has shown in this boot.
    pub fn new(shown: Timestamp, clock: &ClockHistory) -> Self {
        Self(shown.as_millis(), clock.period_at(shown))
    }

    pub(crate) fn corrected(self, clock: &ClockHistory) -> Timestamp {
        let id = MessageId::new(Timestamp::from_millis(self.0), [0; 10]);
        clock.arrival_of(id.with_clock_period(self.1)).time
    }
}

// === impl Incident ===

impl Incident<RecordedTime> {
    pub(crate) fn corrected(self, clock: &ClockHistory, replica: Option<String>) -> Incident {
        Incident {
            kind: self.kind,
            severity: self.severity,
            since: self.since.corrected(clock),
            until: self.until.map(|until| until.corrected(clock)),
            summary: self.summary,
            cause: self.cause,
            sessions: self.sessions,
            bindings: self.bindings,
            replica,
        }
    }
}

impl Incident {
    /// Whether it has lasted until `since` or longer, and has begun before `until`.
    pub fn overlaps(&self, since: Option<Timestamp>, until: Option<Timestamp>) -> bool {
        self.until
            .zip(since)
            .is_none_or(|(end, since)| end >= since)
            && until.is_none_or(|until| self.since < until)
    }

    /// The incident of a gap in which a process did not run.
    pub(crate) fn of_gap(gap: &TrailGap) -> Option<Self> {
        let until = gap.to;
        let is_restart = until.is_some_and(|until| until.since(gap.from) < RESTART);
        let (kind, severity, summary, replica) = match &gap.cause {
            GapCause::Stopped => (
                "bridge_stopped",
                if is_restart { "info" } else { "warning" },
                "the bridge did not run, or had nothing to record",
                None,
            ),
            GapCause::Killed => (
                "bridge_killed",
                "critical",
                "the bridge was killed or lost its power at some moment of this time",
                None,
            ),
            GapCause::SilentReplica(replica) => (
                "replica_killed",
                "critical",
                "a replica was killed, or could not write to the database",
                Some(replica.clone()),
            ),
            _ => return None,
        };
        Some(Self {
            kind: kind.to_owned(),
            severity: severity.to_owned(),
            since: gap.from,
            until: until.map(|until| until.max(gap.from)),
            summary: summary.to_owned(),
            cause: None,
            sessions: Vec::new(),
            bindings: Vec::new(),
            replica,
        })
    }
}

// === impl MessageCounts ===

impl MessageCounts {
    /// Adds the counts of other bindings or replicas in the same period.
    pub fn add(&mut self, other: &Self) {
        self.include(other, u64::saturating_add);
    }

    /// Adds the counts of a later period of the same bindings.
    pub fn extend(&mut self, later: &Self) {
        self.include(later, u64::max);
    }

    /// What has happened since the counts were `earlier`. A counter that is lower has begun again.
    #[must_use]
    pub fn since(mut self, mut earlier: Self) -> Self {
        for (now, earlier) in self.counters().into_iter().zip(earlier.counters()) {
            *now = now.checked_sub(*earlier).unwrap_or(*now);
        }
        self
    }

    fn include(&mut self, other: &Self, join_waiting: fn(u64, u64) -> u64) {
        for (own, more) in self.counters().into_iter().zip({ *other }.counters()) {
            *own = own.saturating_add(*more);
        }
        self.queued = join_waiting(self.queued, other.queued);
        self.deferred = join_waiting(self.deferred, other.deferred);
        self.dead_letters = join_waiting(self.dead_letters, other.dead_letters);
    }

    const fn counters(&mut self) -> [&mut u64; 5] {
        [
            &mut self.received,
            &mut self.filtered,
            &mut self.delivered,
            &mut self.dropped,
            &mut self.dead_lettered,
        ]
    }
}
