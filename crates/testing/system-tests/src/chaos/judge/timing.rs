//! Judges how soon the bridge reports a fault, and how soon it recovers.

use std::time::Duration;

use bridge_testkit::Exception;

use super::{Anomaly, Judgement};
use crate::chaos::history::RunHistory;
use crate::chaos::plan::{ChaosPlan, FaultKind, TimedFault};
use crate::chaos::profile::{Node, Profile};

/// The time to catch up after the last fault. It includes 22 s to give up a silent destination, or
/// 20 s for a takeover.
const RECOVERY: Duration = Duration::from_secs(45);
/// [`RECOVERY`] is enough for the backlog of faults that last this long.
const USUAL_LENGTH: Duration = Duration::from_secs(60);
/// The longest back-off: the default of `reconnect.max`, with its jitter.
const BACKOFF: Duration = Duration::from_secs(75);
/// How long a large message or a fetch from Kafka may keep a silent connection open.
const SILENT_CONNECTION: Duration = Duration::from_secs(180);
/// The time to report an outage: 7 s to notice a silent source, and the 5 s of I32.
const REPORT: Duration = Duration::from_secs(12);
/// These conditions tell of earlier events, and do not report an outage.
pub(super) const PAST_EVENTS: [&str; 11] = [
    "client_id_taken",
    "clock_behind",
    "clock_corrected",
    "connection_unstable",
    "counter_jumped",
    "dead_letters",
    "destination_loss",
    "messages_deferred",
    "messages_dropped",
    "source_loss",
    "trail_incomplete",
];
/// These conditions tell what an operator has done, and do not report an outage either.
const OPERATIONS: [&str; 3] = ["binding_paused", "removable", "retiring"];

/// The latest time at which any exception allows the bridge to recover.
pub(crate) fn recovery_deadline(plan: &ChaosPlan, history: &RunHistory) -> Duration {
    if let Some(limit) = plan.max_recovery {
        return history.end_of_faults() + limit + plan.slack;
    }
    let delays = delays(plan, history).map(|(until, _)| until);
    delays.fold(history.end_of_faults(), Duration::max) + recovery(plan, history) + plan.slack
}

/// The time to catch up. With `strict_order`, each topic sends one message for each round trip, which is only
/// a few times the rate of the publisher. So the backlog of longer faults needs more time.
fn recovery(plan: &ChaosPlan, history: &RunHistory) -> Duration {
    match plan.profile {
        Profile::Amqp | Profile::Nats => {
            RECOVERY + history.end_of_faults().saturating_sub(USUAL_LENGTH)
        }
        _ => RECOVERY,
    }
}

pub(super) fn check(plan: &ChaosPlan, history: &RunHistory, judgement: &mut Judgement) {
    if let Some(recovered) = history.recovered {
        let took = recovered.saturating_sub(history.end_of_faults());
        judgement.recovery = Some(took);
        let limit = plan.max_recovery.unwrap_or_else(|| recovery(plan, history)) + plan.slack;
        if took > limit {
            let excuse = delays(plan, history)
                .find(|(until, _)| plan.max_recovery.is_none() && recovered <= *until + limit);
            judgement.record(
                Anomaly::Slow,
                excuse.map(|(_, exception)| exception),
                format_args!("the recovery took {took:.1?}"),
            );
        }
    } else {
        judgement.record(
            Anomaly::Slow,
            None,
            "the receivers have not caught up after the faults",
        );
    }

    let outages = history
        .faults
        .iter()
        .filter(|fault| fault.kind.is_outage() && !fault.node.is_bridge());
    for outage in outages {
        // With two bridges, one report is enough. So each of them has to be running.
        let from = noticeable_from(outage, plan.profile, history) + REPORT + plan.short_slack();
        let until = from + Duration::from_secs(3);
        let away = |fault: &TimedFault| {
            (fault.node.is_bridge() || fault.node == Node::Database && fault != outage)
                && !fault.kind.is_operation()
                && fault.kind != FaultKind::OldClock
                && fault.start < until
                && outage.start < fault.end + REPORT
        };
        let statuses = history
            .statuses
            .iter()
            .filter(|status| (from..outage.end).contains(&status.at));
        let is_silent = statuses
            .flat_map(|status| &status.conditions)
            .all(|(kind, _)| PAST_EVENTS.iter().chain(&OPERATIONS).any(|it| it == kind));
        if until < outage.end && is_silent && !history.faults.iter().any(away) {
            judgement.record(
                Anomaly::Unreported,
                None,
                format_args!("no condition for `{outage}`"),
            );
        }
    }
}

/// From when the bridge can notice `outage`. A silent line or a halted server does not tell that it is gone,
/// and a paused binding sends nothing that could stay unanswered. The pause is the condition until it ends.
fn noticeable_from(outage: &TimedFault, profile: Profile, history: &RunHistory) -> Duration {
    let mut earlier = history.faults.iter().filter(|it| it.start <= outage.start);
    let pause = earlier
        .clone()
        .find(|it| it.kind == FaultKind::Pause && outage.start < it.end);
    // These have no lasting connection whose end could show the outage.
    let needs_request = matches!(profile, Profile::Http | Profile::S3);
    let is_silent = needs_request
        || outage.kind == FaultKind::Halt
        || earlier.any(|it| it.kind == FaultKind::HalfOpen && it.node == outage.node);
    match pause {
        Some(pause) if is_silent && outage.node == Node::Cloud => pause.end,
        _ => outage.start,
    }
}

/// Until when each exception may delay the recovery.
fn delays(plan: &ChaosPlan, history: &RunHistory) -> impl Iterator<Item = (Duration, Exception)> {
    let is_slow_to_notice = plan.profile == Profile::Kafka
        || history
            .faults
            .iter()
            .any(|fault| fault.kind == FaultKind::Large);
    let silent = history
        .faults
        .iter()
        .filter(move |fault| fault.kind == FaultKind::HalfOpen && is_slow_to_notice);
    let latest = history.end_of_faults() + BACKOFF;
    let until = move |(_, until): (Duration, Duration)| until.min(latest);
    // I17: a line that only flaps lets each attempt connect, so it is no reason for a long back-off.
    let only_flaps = history.faults.iter().all(|it| it.kind == FaultKind::Flap);
    (history
        .waits("destination_down")
        .filter(move |_| !only_flaps)
        .map(move |wait| (until(wait), Exception::DelayBackoff)))
    .chain(silent.map(|fault| {
        (
            fault.start + SILENT_CONNECTION,
            Exception::DelaySilentConnection,
        )
    }))
}
