//! Judges the messages that never arrived.
//!
//! Only the source may lose a message, and only before the bridge has acknowledged it. The bridge
//! may miss as many messages as the plain subscriber. Each further one needs a fault that explains it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_testkit::Exception;

use super::{FlowJudge, MARGIN, SAVE_INTERVAL, SOURCE_WINDOW};
use crate::chaos::anomaly::Anomaly;
use crate::chaos::history::PublishRecord;
use crate::chaos::judge::Judgement;
use crate::chaos::plan::{FaultKind, TimedFault};
use crate::chaos::profile::{Node, OPERATED_BINDING};

/// How long a message may need from its publisher to the bridge on a healthy line.
const TRANSIT: Duration = Duration::from_millis(500);
/// The default of `max_sync_delay`.
const MAX_SYNC_DELAY: Duration = Duration::from_secs(1);
/// How long a silent line may keep the bridge from its source: the default of `connect_timeout`,
/// and two seconds until the next attempt.
const SILENT_SOURCE: Duration = Duration::from_secs(12);
/// How long a line that flaps may keep the bridge from its source: the two seconds of I17, and the
/// time to connect and to read the backlog.
const FLAPPING_SOURCE: Duration = Duration::from_secs(3);
/// How long the source may have to wait after the connections to a shared queue have fallen silent:
/// four seconds to notice it, and the time to replace them and to store the backlog.
const SILENT_DATABASE: Duration = Duration::from_secs(8);

impl FlowJudge<'_> {
    pub(super) fn check_losses(&self, judgement: &mut Judgement) {
        let reference = self.history.servers[&self.flow.from].reference.as_ref();
        // Only a kill of the source explains a plain subscriber that has received nothing at all.
        let was_killed = self.has(FaultKind::Kill, self.flow.from);
        let reference = reference.filter(|got| was_killed || !got.is_empty());
        let due = self.published.iter().enumerate();
        let due =
            due.filter(|(number, sent)| sent.acknowledged && self.expected(*number).is_some());
        let is_missed = |number: usize| reference.is_some_and(|got| !got.contains(&number));
        let missed = due.clone().filter(|(number, _)| is_missed(*number));
        judgement.missed_by_plain_subscriber += missed.clone().count();
        let missed_at: BTreeSet<_> = missed.clone().map(|(_, sent)| sent.at).collect();
        // A full queue drops other messages for each subscriber. So the bridge may lose one message
        // for each one that only the plain subscriber has missed.
        let mut spare = missed.filter(|(number, _)| self.first.contains_key(number));
        let (margin, mut explained) = (self.loss_margin(), BTreeMap::<String, usize>::new());
        for (number, sent) in due.filter(|(number, _)| !self.first.contains_key(number)) {
            // The bridge also acknowledges a replay that it skips, of a message that the source has dropped.
            let may_be_skipped = self.flow.skips_replays && sent.retain && is_missed(number);
            if !may_be_skipped && let Some(at) = self.acknowledged_for_flow(number) {
                let message = self.describe(number);
                let example = format_args!("{message}, acknowledged by the bridge at {at:.1?}");
                judgement.record(Anomaly::Lost, None, example);
                continue;
            }
            let mut missed_nearby =
                missed_at.range(sent.at.saturating_sub(margin)..sent.at + margin);
            let excuse = self.source_loss().filter(|_| {
                if is_missed(number) || missed_nearby.next().is_some() && spare.next().is_some() {
                    return true;
                }
                let cause = (self.cause_of_loss(sent))
                    .or_else(|| self.power_cut_before_sync(number))
                    .or_else(|| self.flap_before_overflow(sent, &missed_at))
                    .or_else(|| self.impassable_message(sent, &missed_at));
                cause.is_some_and(|fault| {
                    *explained.entry(fault.to_string()).or_default() += 1;
                    true
                })
            });
            judgement.record(Anomaly::Lost, excuse, self.describe(number));
        }
        let (route, binding) = self.flow.binding;
        let explanations = explained.iter().map(|(fault, count)| {
            format!("{route}/{binding}: `{fault}` explains {count} losses that the plain subscriber did not have")
        });
        judgement.explanations.extend(explanations);
    }

    /// When a session that feeds this flow has acknowledged a message.
    fn acknowledged_for_flow(&self, number: usize) -> Option<Duration> {
        let transfer = self.transfer(number)?;
        if self.flow.binding.0 == OPERATED_BINDING.0 {
            transfer.acknowledged
        } else {
            transfer.acknowledged_by_first_session
        }
    }

    /// How the source can lose messages in this run, if it can.
    fn source_loss(&self) -> Option<Exception> {
        let was_killed = self.has(FaultKind::Kill, self.flow.from);
        let exception = Exception::first_of([
            (was_killed, Exception::SourceLostData),
            (self.can_overflow(), Exception::SourceQueueOverflow),
        ]);
        exception.filter(|_| self.plan.may_lose && self.plan.profile.is_mqtt(self.flow.from))
    }

    fn can_overflow(&self) -> bool {
        self.plan.stock_source && self.flow.from == Node::Plant
    }

    /// How far apart the bridge and the plain subscriber may lose messages for the same reason.
    fn loss_margin(&self) -> Duration {
        if self.has(FaultKind::Kill, self.flow.from) {
            return MARGIN;
        }
        // At a high rate, the whole queue of the source would fit into the usual margin.
        MARGIN.min(Duration::from_secs(SOURCE_WINDOW) / self.plan.rate)
    }

    /// The flap during which the bridge was halted or ended. The plain subscriber reconnects at once, so it had less
    /// waiting at the source then, and its queue has overflowed a moment after that of the bridge.
    fn flap_before_overflow(
        &self,
        sent: &PublishRecord,
        missed_at: &BTreeSet<Duration>,
    ) -> Option<&TimedFault> {
        let is_away = |fault: &&TimedFault| {
            fault.node.is_bridge()
                && matches!(
                    fault.kind,
                    FaultKind::Halt | FaultKind::Kill | FaultKind::Stop
                )
                && (fault.start..fault.end).contains(&sent.at)
        };
        let away = self
            .faults
            .iter()
            .find(is_away)
            .filter(|_| self.can_overflow())?;
        missed_at.range(sent.at..sent.at + FLAPPING_SOURCE).next()?;
        let mut flaps = self.faults_of(FaultKind::Flap, self.flow.from);
        flaps.find(|flap| (flap.start..flap.end).contains(&away.start))
    }

    /// The power cut that has come before the source has saved this message, and before the bridge had to sync it.
    fn power_cut_before_sync(&self, number: usize) -> Option<&TimedFault> {
        let published = self.published[number].at;
        let received = self
            .transfer(number)
            .and_then(|it| it.sent.first().copied());
        let mut cuts = self.faults_of(FaultKind::Kill, self.flow.from);
        cuts.find(|cut| {
            self.is_power_cut(cut)
                && (published..published + SAVE_INTERVAL).contains(&cut.start)
                && received
                    .is_none_or(|at| self.unwritten_since(cut) <= at + MAX_SYNC_DELAY + TRANSIT)
        })
    }

    /// The large message behind which `sent` had to wait, because the line broke before any client could receive it.
    /// It counts only if the plain subscriber had no session then, and so is no measure for this run.
    fn impassable_message(
        &self,
        sent: &PublishRecord,
        missed_at: &BTreeSet<Duration>,
    ) -> Option<&TimedFault> {
        let faults = |kind| self.faults_of(kind, self.flow.from);
        faults(FaultKind::Large).find(|large| {
            let lasts = |fault: &TimedFault| fault.start <= large.start && sent.at < fault.end;
            let blocks = |narrow: &TimedFault| {
                let transfer = Duration::from_secs((8 * large.amount).into()) / narrow.amount;
                let breaks =
                    |flap: &TimedFault| Duration::from_millis(flap.amount.into()) < transfer;
                faults(FaultKind::Flap).any(|flap| lasts(flap) && breaks(flap))
            };
            large.start <= sent.at
                && missed_at
                    .range(large.start..large.start + TRANSIT)
                    .next()
                    .is_some()
                && faults(FaultKind::Narrow).any(|narrow| lasts(narrow) && blocks(narrow))
        })
    }

    /// The fault that can have kept this message from the bridge, but not from the plain subscriber.
    fn cause_of_loss(&self, sent: &PublishRecord) -> Option<&TimedFault> {
        let is_within = |fault: &TimedFault, length: Duration| {
            (fault.start.saturating_sub(TRANSIT)..fault.start + length).contains(&sent.at)
        };
        let kills = || self.faults_of(FaultKind::Kill, self.flow.from);
        // The killed source had sent the message to only one of its subscribers.
        let kill = kills().find(|kill| is_within(kill, TRANSIT));
        // Only open connections fall silent, and the plain subscriber may have had none just then.
        let mut silences = self.faults_of(FaultKind::HalfOpen, self.flow.from);
        // The plain subscriber reconnects at once, and so has less waiting at the source when it is killed.
        let flap = self
            .faults_of(FaultKind::Flap, self.flow.from)
            .find(|flap| {
                let is_fatal =
                    |kill: &TimedFault| (sent.at..sent.at + FLAPPING_SOURCE).contains(&kill.start);
                is_within(flap, flap.length() + FLAPPING_SOURCE) && kills().any(is_fatal)
            });
        // The plain subscriber may have had no session yet when a large message began to block the narrow line.
        let mut large_messages = self.faults_of(FaultKind::Large, self.flow.from);
        let large = large_messages.find(|large| {
            self.faults_of(FaultKind::Narrow, self.flow.from)
                .any(|narrow| {
                    let transfer = Duration::from_secs((8 * large.amount).into()) / narrow.amount;
                    let blocked = sent.at..narrow.end.min(large.start + transfer);
                    narrow.start <= large.start
                        && large.start <= sent.at
                        && kills().any(|kill| blocked.contains(&kill.start))
                })
        });
        // Messages wait at the source while the bridge cannot store them. The plain subscriber needs no store.
        let mut silent_stores = self.faults_of(FaultKind::HalfOpen, Node::Database);
        let store = silent_stores.find(|silence| {
            let waited = sent.at..silence.start + SILENT_DATABASE;
            is_within(silence, SILENT_DATABASE) && kills().any(|kill| waited.contains(&kill.start))
        });
        kill.or(flap).or(large).or(store).or_else(|| {
            silences.find(|silence| {
                let is_fatal = |kill: &TimedFault| {
                    sent.at <= kill.end && kill.start < silence.start + SILENT_SOURCE
                };
                is_within(silence, SILENT_SOURCE) && (self.can_overflow() || kills().any(is_fatal))
            })
        })
    }
}
