//! Judges the messages that arrived more than once.
//!
//! A fault explains copies only of the messages that were on their way during it. A lost connection
//! explains one window of them. When a bridge ends, it also explains copies of the messages that the
//! source has sent again, and of the messages whose delivery was not yet on disk.
//! A lost connection to the source explains one copy for each time that the source has sent a
//! message again.
//!
//! None of this explains a copy of QoS 2, while the brokers and the store keep their state (I39).

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_testkit::Exception;

use super::{FlowJudge, MARGIN, SAVE_INTERVAL, SOURCE_WINDOW, interruptions, lingers};
use crate::chaos::anomaly::Anomaly;
use crate::chaos::history::PublishRecord;
use crate::chaos::judge::Judgement;
use crate::chaos::plan::{FaultKind, TimedFault};
use crate::chaos::profile::Node;

/// A store records a delivery within 100 ms. The rest is for the sync.
const RECORD_DELAY: Duration = Duration::from_secs(1);

impl FlowJudge<'_> {
    pub(super) fn check_duplicates(&self, judgement: &mut Judgement) {
        let mut budgets: Vec<_> = self.faults.iter().map(|it| self.repeats(it)).collect();
        // Each interruption can cause a fetch of the retained messages, and its repetition.
        let max_replays = 2 * self.faults.iter().map(interruptions).sum::<u64>();
        let (mut previous, mut replays) = (BTreeMap::new(), BTreeMap::<usize, u64>::new());
        let mut explained = BTreeMap::<(usize, usize), u64>::new();
        let mut duplicates = BTreeMap::<usize, usize>::new();
        let mut newest = BTreeMap::<&str, usize>::new();
        for (number, receipt) in &self.arrivals {
            let sent = &self.published[*number];
            let newest = newest.entry(&sent.topic).or_default();
            *newest = (*newest).max(*number);
            let Some(before) = previous.insert(number, *receipt) else {
                continue;
            };
            let before = self.arrived_by(*number, before);
            let duplicates = duplicates.entry(*number).or_default();
            *duplicates += 1;
            let replays = replays.entry(*number).or_default();
            let is_repair = number == newest && self.may_repair(sent, receipt);
            let is_replay = (is_repair || self.may_replay(sent, receipt)) && *replays < max_replays;
            *replays += u64::from(is_replay);
            let mut excuse = is_replay.then_some(Exception::DuplicateRetainedReplay);
            let faults = self.faults.iter().enumerate();
            let may_explain = |fault: &TimedFault| {
                self.plan.profile.qos() < 2 || self.suspends_exactly_once(fault)
            };
            for (index, fault) in faults.filter(|(_, it)| may_explain(it)) {
                let (exception, left) = &mut budgets[index];
                let copies = explained.entry((*number, index)).or_default();
                let margin = MARGIN + self.plan.slack;
                let was_on_its_way = sent.at <= fault.end + lingers(fault) + self.plan.slack
                    && before.is_none_or(|at| self.unrecorded_since(fault) <= at + margin)
                    && receipt.at.is_none_or(|at| fault.start <= at);
                if excuse.is_some() || !was_on_its_way || *copies >= 2 * interruptions(fault) {
                    continue;
                }
                if !self.was_unacknowledged(*number, before, fault) {
                    if *left == 0 && !self.was_redelivered(*number, *duplicates, fault) {
                        continue;
                    }
                    *left = left.saturating_sub(1);
                }
                (excuse, *copies) = (Some(*exception), *copies + 1);
            }
            let message = self.describe(*number);
            let example = format_args!("{message}, and again at {:.1?}", receipt.at);
            judgement.record(Anomaly::Doubled, excuse, example);
        }
    }

    /// Whether I39 does not hold around `fault`: a broker or the store loses state, or two subscriptions overlap.
    fn suspends_exactly_once(&self, fault: &TimedFault) -> bool {
        let is_disk_full = |other: &TimedFault| {
            other.kind == FaultKind::DiskFull
                && other.start <= fault.end
                && fault.start <= other.end + RECORD_DELAY + self.plan.short_slack()
        };
        match fault.kind {
            FaultKind::Move => true,
            _ if self.ends_bridge(fault) => self.faults.iter().any(is_disk_full),
            kind => matches!(kind, FaultKind::Kill | FaultKind::Stop),
        }
    }

    /// Why `fault` can make duplicates, and how many beside those of [`Self::was_unacknowledged`].
    /// Those of [`Self::was_redelivered`] count towards that number, but may exceed it.
    fn repeats(&self, fault: &TimedFault) -> (Exception, u64) {
        let profile = self.plan.profile;
        let window = profile
            .window(self.flow.to)
            .max(profile.window(Node::Cloud));
        // The history shows only what an MQTT source has sent again.
        let unseen = if profile.is_mqtt(self.flow.from) {
            0
        } else {
            SOURCE_WINDOW
        };
        let (exception, each) = match fault.kind {
            FaultKind::Stop if fault.node.is_bridge() => {
                (Exception::DuplicateAfterStop, window + unseen)
            }
            FaultKind::Reload => (Exception::DuplicateAfterStop, window + SOURCE_WINDOW),
            FaultKind::Replace => (Exception::DuplicateDuringChange, 0),
            FaultKind::Move => {
                // Both sessions may get each message that is published meanwhile.
                let during = |sent: &&PublishRecord| (fault.start..fault.end).contains(&sent.at);
                let published = self.published.iter().filter(during).count();
                return (Exception::DuplicateDuringChange, published as u64 + window);
            }
            _ if self.ends_bridge(fault) => (Exception::DuplicateAfterKill, window + unseen),
            _ if fault.node == self.flow.from => {
                (Exception::DuplicateFromSource, window.max(SOURCE_WINDOW))
            }
            _ => (Exception::DuplicateAfterLostConnection, window),
        };
        (exception, each * interruptions(fault))
    }

    /// Whether `fault` can end a bridge, or its time as the active replica.
    fn ends_bridge(&self, fault: &TimedFault) -> bool {
        match fault.kind {
            _ if fault.node == Node::Database => true,
            FaultKind::Kill | FaultKind::Stop => fault.node.is_bridge(),
            FaultKind::Halt => fault.node.is_bridge() && self.plan.profile.has_replicas(),
            _ => false,
        }
    }

    /// Whether `fault` is at the source, and the source has repeated this message at least `times`
    /// times, the last time after `fault` began.
    fn was_redelivered(&self, number: usize, times: usize, fault: &TimedFault) -> bool {
        let sent = self.transfer(number).into_iter().flat_map(|it| &it.sent);
        fault.node == self.flow.from && sent.skip(times).any(|at| fault.start <= *at)
    }

    /// Whether `fault` has ended a bridge while the source or the store still had this message,
    /// which had last `arrived` at that time.
    fn was_unacknowledged(
        &self,
        number: usize,
        arrived: Option<Duration>,
        fault: &TimedFault,
    ) -> bool {
        let Some(transfer) = self.transfer(number).filter(|_| self.ends_bridge(fault)) else {
            return false;
        };
        // This is not limited to a window, because Mosquitto 2.0 exceeds the Receive Maximum.
        let is_repeated = transfer.sent.iter().skip(1).any(|at| fault.start <= *at);
        let since = self.unwritten_since(fault);
        let is_abrupt =
            fault.kind != FaultKind::Stop || fault.node == Node::Database || since < fault.start;
        // Any message may be in the store: the bridge also stores one whose answer is 50 ms late.
        let is_unrecorded =
            arrived.is_some_and(|at| since <= at + RECORD_DELAY + self.plan.short_slack());
        is_repeated || is_abrupt && is_unrecorded
    }

    /// Since when deliveries may be unknown to the bridge, its store or the source when `fault`
    /// begins: an earlier fault may have held up the answers, the writes or the acknowledgements.
    fn unrecorded_since(&self, fault: &TimedFault) -> Duration {
        let since = self.held_up_since(fault, |other| {
            !matches!(other.kind, FaultKind::Deny | FaultKind::Large) && !other.kind.is_operation()
        });
        // The source forgets the acknowledgements since its last save.
        since.saturating_sub(SAVE_INTERVAL * u32::from(self.is_power_cut(fault)))
    }
}
