//! Decides whether entries wait for a replica, if the file has neither `min_replicas` nor `sentinel` (I43).
//!
//! An online replica counts, unless a `WAIT` at this primary has recently timed out. The entries of that
//! `WAIT` are sent again on a new connection, because the replica may have become the primary. Without
//! the pause, a slow replica would cause such repeats without end.

use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use redis::Value;
use tokio::time::Instant;

/// The time between two questions to a server while no replica counts.
const QUESTION_INTERVAL: Duration = Duration::from_millis(1_500);
/// How long no replica counts after a timeout. The pause doubles until a replica confirms entries again.
const FIRST_PAUSE: Duration = Duration::from_secs(60);
const LONGEST_PAUSE: Duration = Duration::from_secs(3_600);

/// What a session knows about the replicas of its server.
#[derive(Debug, Default)]
pub(crate) struct ReplicaWatch {
    next_question: NextQuestion,
    /// The replication id of the latest primary that had a replica.
    primary: String,
    pause: Option<Pause>,
    /// The latest warning since a replica has confirmed entries.
    warned: Option<Unconfirmed>,
}

/// The [`ReplicaWatch`] that all connections of a session share.
#[derive(Debug, Default)]
pub(crate) struct SharedReplicaWatch(Mutex<ReplicaWatch>);

/// What the replies to `INFO replication` and `WAIT 0 1` say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplicaReport<'a> {
    /// A replica is online at the primary with this replication id.
    Online(&'a str),
    NoReplica,
    /// The user may not run one of the commands, or the server does not know it.
    Refused,
    /// Another error, such as `BUSY`, which may pass.
    Failed,
}

/// What a connection does after a [`ReplicaReport`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplicaDecision {
    /// It waits for one replica for the rest of its life.
    Wait,
    Skip,
    SkipAndWarn(Unconfirmed),
}

/// Why entries count as delivered without a replica, although the server may have one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unconfirmed {
    TimedOut,
    Refused,
}

#[derive(Debug, Default)]
enum NextQuestion {
    #[default]
    Now,
    At(Instant),
    OnConnect,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    began: Instant,
    length: Duration,
}

// === impl ReplicaWatch ===

impl ReplicaWatch {
    /// Whether an open connection that waits for no replica should ask for a report. A new one always asks.
    pub(crate) fn is_question_due(&self, now: Instant) -> bool {
        match self.next_question {
            NextQuestion::Now => true,
            NextQuestion::At(time) => now >= time,
            NextQuestion::OnConnect => false,
        }
    }

    pub(crate) fn decide(&mut self, report: ReplicaReport<'_>, now: Instant) -> ReplicaDecision {
        self.next_question = match report {
            ReplicaReport::Failed => NextQuestion::Now,
            ReplicaReport::Refused => NextQuestion::OnConnect,
            ReplicaReport::Online(_) | ReplicaReport::NoReplica => {
                NextQuestion::At(now + QUESTION_INTERVAL)
            }
        };
        let primary = match report {
            ReplicaReport::Online(primary) => primary,
            ReplicaReport::Refused => return self.skip(Unconfirmed::Refused),
            ReplicaReport::NoReplica | ReplicaReport::Failed => return ReplicaDecision::Skip,
        };
        // A failover causes a timeout too, which says nothing about the replicas of the new primary.
        if self.primary != primary {
            primary.clone_into(&mut self.primary);
            self.pause = None;
        }
        match self.pause {
            Some(pause) if now < pause.began + pause.length => self.skip(Unconfirmed::TimedOut),
            _ => ReplicaDecision::Wait,
        }
    }

    /// A replica has confirmed entries.
    pub(crate) fn confirmed(&mut self) {
        self.pause = None;
        self.warned = None;
    }

    /// No replica has confirmed entries in time.
    pub(crate) fn timed_out(&mut self, now: Instant) {
        let length = match self.pause {
            Some(pause) => LONGEST_PAUSE.min(pause.length * 2),
            None => FIRST_PAUSE,
        };
        self.pause = Some(Pause { began: now, length });
    }

    fn skip(&mut self, why: Unconfirmed) -> ReplicaDecision {
        if self.warned.replace(why) == Some(why) {
            return ReplicaDecision::Skip;
        }
        ReplicaDecision::SkipAndWarn(why)
    }
}

// === impl SharedReplicaWatch ===

impl SharedReplicaWatch {
    pub(crate) fn lock(&self) -> MutexGuard<'_, ReplicaWatch> {
        self.0.lock()
    }
}

/// The watch is no setting, so a reload must not see a change in it.
impl PartialEq for SharedReplicaWatch {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for SharedReplicaWatch {}

// === impl ReplicaReport ===

impl<'a> ReplicaReport<'a> {
    pub(crate) fn of(replies: &'a [Value]) -> Self {
        match replies {
            [Value::BulkString(info), Value::Int(_)] => {
                str::from_utf8(info).map_or(Self::Failed, Self::of_info)
            }
            _ if replies.iter().any(is_refusal) => Self::Refused,
            _ => Self::Failed,
        }
    }

    fn of_info(info: &'a str) -> Self {
        let is_online = |line: &str| {
            line.starts_with("slave") && line.split([':', ',']).any(|it| it == "state=online")
        };
        if !info.lines().any(is_online) {
            return Self::NoReplica;
        }
        let id = info
            .lines()
            .find_map(|line| line.strip_prefix("master_replid:"));
        Self::Online(id.unwrap_or_default())
    }
}

// === impl Unconfirmed ===

impl Unconfirmed {
    pub(crate) const fn reason(self) -> &'static str {
        match self {
            Self::TimedOut => "the replica has not confirmed entries in time",
            Self::Refused => "the server refuses INFO or WAIT; allow `+info +wait`",
        }
    }
}

fn is_refusal(reply: &Value) -> bool {
    let Value::ServerError(error) = reply else {
        return false;
    };
    // An unknown command has no code of its own.
    let details = error.details().unwrap_or_default();
    error.code() == "NOPERM" || details.starts_with("unknown command")
}

#[cfg(test)]
mod tests {
    use super::ReplicaDecision::{Skip, SkipAndWarn, Wait};
    use super::ReplicaReport::{Failed, NoReplica, Online, Refused};
    use super::*;

    enum Step {
        Report(ReplicaReport<'static>, ReplicaDecision),
        Due(bool),
        Timeout,
        Confirmation,
    }

    #[test]
    fn i43_an_online_replica_counts_unless_a_wait_has_recently_timed_out() {
        use Step::{Confirmation, Due, Report, Timeout};
        let (start, mut watch) = (Instant::now(), ReplicaWatch::default());
        let slow = SkipAndWarn(Unconfirmed::TimedOut);
        let steps = [
            (0, Report(NoReplica, Skip)),
            (1, Due(false)),
            (2, Due(true)),
            (2, Report(Failed, Skip)),
            (2, Due(true)),
            (2, Report(Online("a"), Wait)),
            // The pause doubles, and there is one warning.
            (10, Timeout),
            (11, Report(Online("a"), slow)),
            (69, Report(Online("a"), Skip)),
            (70, Report(Online("a"), Wait)),
            (80, Timeout),
            (199, Report(Online("a"), Skip)),
            (200, Report(Online("a"), Wait)),
            // After a confirmation, both begin anew.
            (200, Confirmation),
            (210, Timeout),
            (269, Report(Online("a"), slow)),
            (270, Report(Online("a"), Wait)),
            // The replica of a new primary counts at once.
            (280, Timeout),
            (281, Report(Online("b"), Wait)),
            // After a refusal, only a new connection asks.
            (290, Report(Refused, SkipAndWarn(Unconfirmed::Refused))),
            (900, Due(false)),
            (900, Report(Refused, Skip)),
            (910, Report(Online("b"), Wait)),
        ];
        for (row, (second, step)) in steps.into_iter().enumerate() {
            let now = start + Duration::from_secs(second);
            match step {
                Report(report, then) => assert_eq!(watch.decide(report, now), then, "row {row}"),
                Due(is_due) => assert_eq!(watch.is_question_due(now), is_due, "row {row}"),
                Timeout => watch.timed_out(now),
                Confirmation => watch.confirmed(),
            }
        }
    }

    #[test]
    fn a_pause_lasts_at_most_an_hour() {
        let (now, mut watch) = (Instant::now(), ReplicaWatch::default());
        assert_eq!(watch.decide(Online("a"), now), Wait);
        for _ in 0..100 {
            watch.timed_out(now);
        }
        let after = |seconds| now + Duration::from_secs(seconds);
        assert_ne!(watch.decide(Online("a"), after(3_599)), Wait);
        assert_eq!(watch.decide(Online("a"), after(3_600)), Wait);
    }

    #[test]
    fn only_a_forbidden_or_unknown_command_is_a_refusal() {
        let reply =
            |line: &str| redis::parse_redis_value(format!("{line}\r\n").as_bytes()).unwrap();
        let info = |state: &str| {
            let text = format!(
                "role:master\r\nslave0:ip=10.0.0.1,state={state},offset=7,lag=9\r\n\
                 master_replid:a\r\nmaster_replid2:b\r\n"
            );
            Value::BulkString(text.into_bytes())
        };
        for (replies, report) in [
            ([info("online"), reply(":0")], Online("a")),
            ([info("wait_bgsave"), reply(":0")], NoReplica),
            ([info("online"), reply("-NOPERM no")], Refused),
            ([reply("-ERR unknown command 'INFO'"), reply(":1")], Refused),
            ([info("online"), reply("-BUSY a script runs")], Failed),
            ([reply("-ERR try later"), reply(":1")], Failed),
        ] {
            assert_eq!(ReplicaReport::of(&replies), report, "{replies:?}");
        }
    }
}
