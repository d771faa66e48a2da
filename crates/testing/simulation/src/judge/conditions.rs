//! I32: compares the conditions that the bridge has shown with what has happened.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_lease::LeaseSettings;
use bridge_runtime::{Condition, ConditionType, Severity};
use bridge_testkit::Exception;
use tokio::time::Instant;

use super::{Finding, Judge, SOON, Times, faults_at, key};
use crate::bridge::{Bridge, WINDOW};
use crate::plan::{Bottleneck, Plan, SOURCE, Trouble};

/// For how many seconds messages may stand still without a condition.
const MAX_SILENT_SECONDS: usize = 5;
/// The size of the large messages of a plan, in bytes.
const LARGE_PAYLOAD: usize = 20_000;
const SECOND: Duration = Duration::from_secs(1);

/// The conditions of all replicas, at each second at which all of them have answered.
pub(super) type ShownConditions = BTreeMap<Instant, Vec<Condition>>;

pub(super) fn shown_by(bridges: &[Bridge]) -> ShownConditions {
    let each = bridges.iter().map(Bridge::conditions);
    let all = each.reduce(|all, mut other| {
        let both = all.into_iter();
        both.filter_map(|(at, one)| Some((at, [one, other.remove(&at)?].concat())))
            .collect()
    });
    all.unwrap_or_default()
}

impl Judge<'_> {
    /// If a message waits, and the destination settles nothing for five seconds, a condition that can
    /// stop messages names the binding.
    pub(super) fn every_standstill_has_a_condition(&mut self, shown: &ShownConditions) {
        // A message that becomes a dead letter moves too, and that is a condition of its own.
        let settles = |code| code == 0 || super::verdicts::is_final(code);
        let settled = self
            .arrivals
            .iter()
            .filter(|one| one.code().is_some_and(settles));
        let moves: BTreeSet<Instant> = settled.flat_map(|one| [one.at, one.answered]).collect();
        // A message waits from its publication until it arrives. One that never arrives has expired,
        // was lost or was given up, and other promises are about those.
        // A retained one that was lost may still arrive with a later subscription.
        let histories = self.histories.values().filter(|one| !one.publish.retain);
        let waits = histories.filter_map(|history| {
            history.accepted()?;
            // For the bridge, a message that the broker acknowledges and drops has arrived.
            let first = history.offers.iter().find(|one| one.code() == Some(0))?;
            Some((history.published, history.acknowledged, first.at))
        });
        let waits: Vec<_> = waits.filter(|(from, _, to)| *to > *from + SECOND).collect();
        let (binding, redrives) = (
            key(self.binding),
            self.plan.has(|one| *one == Trouble::Redrive),
        );
        let explains = |condition: &Condition| {
            let affects = condition.bindings.is_empty() || condition.bindings.contains(&binding);
            affects
                && match condition.kind {
                    ConditionType::DeadLetters => redrives,
                    // Only in these worlds does one message need the line for so long.
                    ConditionType::CatchingUp | ConditionType::QueueGrowing => {
                        self.plan.bottleneck == Some(Bottleneck::LargeMessage)
                            && (condition.cause.iter()).any(|it| it.contains("long transfer"))
                    }
                    ConditionType::BindingPaused
                    | ConditionType::MessagesDeferred
                    | ConditionType::QueueBlocked
                    | ConditionType::QueueUnattended => true,
                    _ => condition.severity == Severity::Critical,
                }
        };
        // The seconds of a standstill, and how many of them in a row the bridge could have noticed.
        let (mut silent, mut noticeable, mut before) = (0, 0, self.times.begun);
        for (&at, conditions) in shown {
            let mut waiting = waits
                .iter()
                .filter(|(from, _, to)| (*from..*to).contains(&at));
            let stands_still = at == before + SECOND
                && moves.range(before..=at).next().is_none()
                && !conditions.iter().any(explains)
                && waiting.clone().next().is_some();
            let is_noticeable = stands_still
                && !self.lease_may_be_valid(at)
                && !self.looks_like_a_long_transfer(at, conditions)
                && waiting.any(|(_, acknowledged, _)| {
                    acknowledged.is_some_and(|then| then < at) || !self.source_is_silent(at)
                });
            silent = if stands_still { silent + 1 } else { 0 };
            noticeable = if is_noticeable { noticeable + 1 } else { 0 };
            before = at;
            if silent == MAX_SILENT_SECONDS + 1 || noticeable == MAX_SILENT_SECONDS + 1 {
                let after = at - self.times.begun;
                let seen = format_args!(
                    "nothing has moved for {silent} s after {after:?}, and no condition says why"
                );
                let excuse = (noticeable <= MAX_SILENT_SECONDS).then_some(Exception::ConditionLate);
                self.find_unless(excuse, "I32", seen);
            }
        }
    }

    /// The bridge cannot tell a silent line from a slow one while a large message is on its way. It says so.
    fn looks_like_a_long_transfer(&self, at: Instant, conditions: &[Condition]) -> bool {
        let mut causes = conditions.iter().flat_map(|it| &it.cause);
        let mut faults = self.during(at, Duration::ZERO);
        let mut large = (self.arrivals.iter()).filter(|it| it.payload.len() >= LARGE_PAYLOAD);
        causes.any(|it| it.contains("long transfer"))
            && faults.any(|it| it.silences(self.binding.host))
            && large.any(|it| it.at >= at)
    }

    /// The bridge cannot tell a source whose packets do not arrive from one without messages.
    fn source_is_silent(&self, at: Instant) -> bool {
        self.during(at, Duration::ZERO).any(|trouble| {
            let hides = matches!(
                trouble,
                Trouble::Held(..)
                    | Trouble::BrokerHalted(_)
                    | Trouble::Slow(..)
                    | Trouble::Throttled(..)
            );
            hides && trouble.host() == Some(SOURCE)
        })
    }

    /// Nobody can know that the holder of a lease has ended before its next renewal is due, and
    /// another replica has looked.
    fn lease_may_be_valid(&self, at: Instant) -> bool {
        let renewal = LeaseSettings::default().renew_interval();
        (self.plan.shared || self.plan.pair)
            && self
                .during(at, 2 * renewal + SECOND)
                .any(Trouble::ends_the_process)
    }

    fn during(&self, at: Instant, slack: Duration) -> impl Iterator<Item = &Trouble> {
        let after = at.saturating_duration_since(self.times.begun);
        faults_at(self.plan, after, slack)
    }
}

/// A condition is shown only while a fault can be its cause, and for as long after it as the bridge
/// needs to notice its end.
pub(super) fn every_condition_has_a_cause(
    plan: &Plan,
    shown: &ShownConditions,
    times: Times,
) -> Option<Finding> {
    shown.range(times.begun..).find_map(|(at, conditions)| {
        let after = *at - times.begun;
        // A refused filter is asked for again minutes later. Subscribing then takes a few round trips.
        let before = shown.range(..*at).next_back().into_iter();
        let was_denied =
            (before.flat_map(|(_, it)| it)).any(|it| it.kind == ConditionType::FilterDenied);
        let is_subscribing =
            |it: &Condition| was_denied && it.kind == ConditionType::SourceNotSubscribed;
        // A halted process learns of the end of a fault only when it runs again.
        let mut halts = plan.faults.iter().filter(|it| it.trouble == Trouble::Halt);
        let halt =
            halts.find(|it| (it.at + it.lasts..it.at + it.lasts + SOON / 6).contains(&after));
        let had_cause = |it: &Condition| halt.is_some_and(|halt| has_cause(plan, it, halt.at));
        let false_one = (conditions.iter())
            .find(|it| !has_cause(plan, it, after) && !had_cause(it) && !is_subscribing(it))?;
        Some(Finding::new(
            "I32",
            format!("after {after:?}, no fault is the cause of this condition: {false_one}"),
        ))
    })
}

fn has_cause(plan: &Plan, condition: &Condition, after: Duration) -> bool {
    use ConditionType as Type;
    let within = |slack, such: &dyn Fn(&Trouble) -> bool| faults_at(plan, after, slack).any(such);
    let refuses =
        |trouble: &Trouble| matches!(trouble, Trouble::Denied(..) | Trouble::DeniedForGood(..));
    // A binding may need all its second chances to find out that a refusal has ended.
    let refusal = within(2 * WINDOW, &refuses);
    let restarts = |trouble: &Trouble| {
        trouble.ends_the_process()
            || *trouble == Trouble::Halt
            || (plan.shared || plan.pair) && trouble.affects_the_store()
    };
    let any_fault = refusal
        || plan.longest_sync > SECOND
        || within(SOON, &|_| true)
        || plan.bottleneck.is_some_and(|one| one != Bottleneck::None);
    // With a journal for each replica, a standby keeps its queue until it is active again.
    let is_stranded = plan.pair && !plan.shared && plan.has(restarts);
    match condition.kind {
        Type::DiskFull => within(SOON / 6, &|trouble| *trouble == Trouble::DiskFull),
        // A sync fails when it is made, which may be long after the fault has begun.
        Type::StoreFailing => {
            within(SOON, &|trouble| {
                trouble.affects_the_store() || restarts(trouble)
            }) || plan.has(|trouble| matches!(trouble, Trouble::SyncsFail(_)))
                || plan.longest_sync > SECOND
        }
        Type::NoActiveReplica => plan.pair && within(SOON, &restarts),
        Type::BindingPaused => within(SOON / 6, &|trouble| matches!(trouble, Trouble::Paused(_))),
        // The bridge cannot ask again while the source is away, or while it is halted itself.
        Type::FilterDenied => {
            plan.has(|trouble| matches!(trouble, Trouble::Ungranted(_)))
                && within(10 * SOON, &|trouble| {
                    matches!(trouble, Trouble::Ungranted(_) | Trouble::Halt)
                        || trouble.host() == Some(SOURCE)
                })
        }
        // I17: a line that breaks is no cause. Another client is, or another process of the bridge.
        Type::ClientIdTaken => {
            plan.has(|trouble| matches!(trouble, Trouble::TakenOver(_)) || restarts(trouble))
                || plan.pair
        }
        Type::ConnectionUnstable => {
            plan.has(|trouble| trouble.host().is_some() || restarts(trouble)) || any_fault
        }
        Type::SourceDown
        | Type::SourceNotSubscribed
        | Type::DestinationDown
        | Type::DestinationStalled
        | Type::SourceHeldUp
        | Type::QueueBlocked
        | Type::QueueGrowing
        | Type::CatchingUp => any_fault,
        Type::QueueFull => any_fault || is_stranded,
        // A deferred message outlasts its process, and is retried only when its replica sends again.
        Type::MessagesDeferred => {
            refusal
                || plan.bottleneck.is_some()
                || plan.has(refuses) && (is_stranded || within(2 * WINDOW, &restarts))
        }
        // These are about messages or counters, which other promises check.
        Type::DeadLetters | Type::DeadLettersFull | Type::MessagesDropped | Type::SourceLoss => {
            true
        }
        Type::DestinationRefusing => {
            refusal || plan.max_packet_size.is_some() || plan.bottleneck.is_some()
        }
        Type::Qos0Kept => plan.messages.iter().any(|(_, it)| it.qos == 0),
        Type::CounterJumped => plan.meters.is_some(),
        Type::ClockBehind | Type::ClockCorrected => {
            plan.has(|trouble| matches!(trouble, Trouble::Jump(_) | Trouble::GatewayPowerCut(_)))
        }
        Type::StoreDamaged => plan.has(|trouble| *trouble == Trouble::PowerCut(true)),
        Type::QueueUnattended => is_stranded || plan.shared && within(SOON, &restarts),
        Type::MemberAway => plan.spare && within(SOON, &restarts),
        Type::RetainedRecordsFull => plan.cache_limit.is_some(),
        // No world has a cause for these.
        Type::DestinationOverloaded
        | Type::DestinationLoss
        | Type::RouteSilent
        | Type::StepFailing
        | Type::StepMemoryFull
        | Type::WrongClock
        | Type::StoreNearlyFull
        | Type::TrailIncomplete
        | Type::QueueOrphaned
        | Type::MessagesUnrouted
        | Type::RequestsRefused
        | Type::ReplaysUnrecognised
        | Type::RetainedIncomplete
        | Type::RetainedDiffers
        | Type::QosLowered
        | Type::Retiring
        | Type::Removable
        | Type::Leaving
        | Type::SessionLeftBehind
        | Type::ChoiceMissing
        | Type::ReloadRejected
        | Type::ReloadWaiting
        | Type::CredentialsNotRenewed
        | Type::CertificateExpiring => false,
    }
}
