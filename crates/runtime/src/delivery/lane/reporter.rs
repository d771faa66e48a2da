//! Tells the counters, the log, the trail, the taps and waiting callers what happens in a lane.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::secrets::withheld;
use bridge_core::{
    DeadLetterInfo, MessageId, Reason, Seq, StepId, StoreError, StoredMessage, Timestamp,
};
use bridge_trail::{DropPolicy, MessageOutcome};
use prometheus::IntCounter;
use tracing::{debug, error, info, warn};

use super::config::LaneConfig;
use super::watch::{WatchResult, Watchers};
use crate::delivery::lane::refusal_log::RefusalLog;
use crate::delivery::order::{DeliveryState, EntryOrigin, FaultKind, LaneEntry};
use crate::delivery::policy::DestinationFault;
use crate::delivery::refusals::Refusals;
use crate::steps::{StepCounts, StepRun};
use crate::telemetry::ages::AgeTracker;
use crate::telemetry::tap::TapEventKind;

/// A fault of an address, or a skipped drop, is logged again only after this time without one.
const REPEAT_LOG_INTERVAL: Duration = Duration::from_secs(120);
/// For this time after a `binding_live`, the log ignores a backlog. A binding at the limit of its rate falls behind
/// and catches up many times a second.
const LIVE_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// What a binding currently does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LanePhase {
    /// There is no connection. New messages are queued.
    LinkDown,
    /// The destination accepts no messages for now. New messages are queued.
    Overloaded,
    /// The binding sends messages from the queue.
    SendingQueue,
    /// The queue is empty. New messages are sent as soon as they arrive.
    Live,
    /// The binding stops sending, and waits for the answers to messages that it has sent.
    Recalling,
    /// The first message of the queue was refused for now, and waits for its retry.
    Blocked,
    /// An operator has paused the binding. New messages are queued.
    Paused,
}

impl LanePhase {
    /// The name of the phase in the API and in logs.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::LinkDown => "link_down",
            Self::Overloaded => "overloaded",
            Self::SendingQueue => "replaying",
            Self::Live => "live",
            Self::Recalling => "recalling",
            Self::Blocked => "blocked",
            Self::Paused => "paused",
        }
    }

    /// Whether messages of the queue are being sent.
    pub(crate) const fn sends(self) -> bool {
        matches!(self, Self::SendingQueue | Self::Live)
    }
}

/// What has happened in a lane since the start, as far as the conditions need to know it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LaneActivity {
    /// How many messages have reached the lane, from the source or as results of steps.
    pub(crate) arrivals: u64,
    pub(crate) arrived_bytes: u64,
    /// How many messages have come from the source, and when the latest one did. This includes those
    /// that the steps have dropped or merged.
    pub(crate) received: u64,
    pub(crate) last_received: Option<Timestamp>,
    /// How many messages were delivered, deferred or given up.
    pub(crate) verdicts: u64,
    /// The same, but the parts of a split count as one message.
    pub(crate) incoming: u64,
    /// The further parts of splits that have not reached the lane yet.
    awaited_parts: u64,
    /// How many messages the steps have dropped.
    pub(crate) filtered: u64,
    /// How many messages were delivered, were dropped by a policy, and became dead letters.
    pub(crate) delivered: u64,
    pub(crate) dropped: u64,
    /// The rate of the send window when the lane last fell back to QoS 0, and that monotonic time.
    pub(crate) qos_0_kept: Option<(u64, Duration)>,
    /// When a dead letter was last dropped for lack of room, on the monotonic clock.
    pub(crate) dead_letter_lost_at: Option<Duration>,
    pub(crate) dead_lettered: u64,
    /// When the latest message was delivered, on the monotonic clock.
    pub(crate) last_delivered: Option<Duration>,
    /// How many messages the destination has acknowledged.
    pub(crate) acknowledged: u64,
    /// The shortest time from an offer to its acknowledgement on the present connection.
    pub(crate) min_latency: Option<Duration>,
    /// The messages that were deferred or given up since the latest delivered one.
    pub(crate) refusals: Option<Refusals>,
    /// Consecutive messages on which a step has failed. The destination has not seen them.
    pub(crate) step_failures: Option<Refusals>,
    /// The latest refusal of a message that is deferred, with the text of the destination.
    pub(crate) last_deferral: Option<Refusals>,
    pub(crate) last_dead_letter: Option<Reason>,
    /// The policy of the latest dropped message, with the monotonic time.
    pub(crate) last_drop: Option<(DropPolicy, Duration)>,
    /// How many requests the store has answered.
    pub(crate) store_answers: u64,
    /// Why the latest write and the latest read have failed, until one succeeds.
    pub(crate) write_failure: Option<StoreError>,
    pub(crate) read_failure: Option<StoreError>,
    /// The latest write that found the disk full, with the monotonic time.
    pub(crate) disk_full: Option<(StoreError, Duration)>,
    /// Why a waiting message was skipped.
    pub(crate) unreadable: Option<StoreError>,
}

/// The times of a message when it leaves its binding.
#[derive(Debug, Clone, Copy)]
pub(super) struct OutcomeTimes {
    ended: Timestamp,
    /// The time since its arrival at the bridge.
    age: Duration,
    /// See [`durations`].
    took: Duration,
    queued: Option<Duration>,
}

impl OutcomeTimes {
    pub(super) fn of(entry: &LaneEntry, time: &AgeTracker) -> Self {
        let (took, queued) = durations(entry, time);
        Self {
            ended: time.now().wall,
            age: time.age(entry.message.arrived()),
            took,
            queued,
        }
    }
}

/// Reports for one lane, and remembers what the log has said.
#[derive(Debug)]
pub(super) struct Reporter {
    config: Arc<LaneConfig>,
    watchers: Watchers,
    refusal_log: RefusalLog,
    phase: LanePhase,
    /// Whether messages have had to wait since the log has said that the binding is live.
    has_waited: bool,
    /// The end of [`LIVE_LOG_INTERVAL`], on the monotonic clock.
    quiet_until: Duration,
    activity: LaneActivity,
    /// Set while the dead letters are full: how many of the messages that wait for room are already
    /// counted in the overflow metric.
    overflow: Option<u64>,
    /// The latest fault of an address, with the monotonic time.
    unavailable: Option<(Reason, Duration)>,
    /// The latest policy that has had to skip a message, with the monotonic time.
    skipped: Option<(DropPolicy, Duration)>,
    /// The counters of each step: dropped, merged, added and failed.
    steps: Vec<(StepId, [IntCounter; 4])>,
}

/// Logs a warning about a message, once for each topic and reason (I26).
macro_rules! warn_once {
    ($self:ident, $entry:ident, $reason:expr, $time:ident, event = $event:literal, $($rest:tt)+) => {
        let topic = &$entry.message.message.topic;
        if let Some(unnamed) = $self.refusal_log.refused(topic, $reason, $time.now().monotonic) {
            warn!(
                event = $event,
                binding = %$self.config.key,
                %topic,
                reason = %$reason,
                unnamed = (unnamed > 0).then_some(unnamed),
                $($rest)+
            );
        }
    };
}

impl Reporter {
    pub(super) fn new(config: Arc<LaneConfig>) -> Self {
        Self {
            refusal_log: RefusalLog::new(config.memory.keys.guaranteed()),
            steps: step_counters(&config),
            config,
            watchers: Watchers::default(),
            phase: LanePhase::LinkDown,
            has_waited: true,
            quiet_until: Duration::ZERO,
            activity: LaneActivity::default(),
            overflow: None,
            unavailable: None,
            skipped: None,
        }
    }

    pub(super) fn reconfigure(&mut self, config: Arc<LaneConfig>) {
        // Forget the refusals and step failures if their settings have changed, because the change
        // may have removed the cause.
        self.activity
            .refusals
            .take_if(|_| self.config.spec != config.spec);
        let steps = |config: &LaneConfig| config.steps.as_ref().map(|it| Arc::as_ptr(&it.route));
        (self.activity.step_failures).take_if(|_| steps(&self.config) != steps(&config));
        self.steps = step_counters(&config);
        self.config = config;
    }

    pub(super) const fn watchers(&mut self) -> &mut Watchers {
        &mut self.watchers
    }

    pub(super) const fn activity(&self) -> &LaneActivity {
        &self.activity
    }

    /// The next connection may take another line.
    pub(super) const fn link_changed(&mut self) {
        self.activity.min_latency = None;
    }

    // === messages ===

    pub(super) fn arrived(&mut self, time: &AgeTracker, stored: &StoredMessage) {
        self.config.metrics.received.inc();
        self.activity.arrivals += 1;
        self.activity.arrived_bytes += stored.message.size();
        self.note_received(stored, time);
    }

    /// A result of a step does not count, because a timer also emits results while the source is silent.
    fn note_received(&mut self, stored: &StoredMessage, time: &AgeTracker) {
        if stored.emitted_by().is_none() {
            self.activity.received += 1;
            match self.activity.awaited_parts.checked_sub(1) {
                Some(left) => self.activity.awaited_parts = left,
                None => self.activity.incoming += 1,
            }
            self.activity.last_received = Some(time.now().wall);
        }
    }

    /// No step has failed on the message that has arrived.
    pub(super) fn steps_succeeded(&mut self) {
        self.activity.step_failures = None;
    }

    fn refused(&mut self, reason: Reason, reason_string: Option<&str>, time: &AgeTracker) {
        let series = match reason {
            Reason::StepFailed => &mut self.activity.step_failures,
            _ => &mut self.activity.refusals,
        };
        let (now, earlier) = (time.now().wall, series.as_ref());
        // A message that is deferred behind a refused one has no reason string of its own.
        let same = earlier.filter(|earlier| earlier.reason == reason);
        let detail = reason_string.or_else(|| same?.reason_string.as_deref());
        let refusals = Refusals::with_refusal(earlier, reason, detail.map(str::to_owned), now, now);
        *series = Some(refusals);
    }

    pub(super) fn queued(&self, entry: &LaneEntry, time: &AgeTracker) {
        if entry.origin == EntryOrigin::Source {
            self.config.metrics.queued.inc();
        }
        self.show(entry, TapEventKind::Queued, time);
    }

    /// The destination has taken a message. Its outcome is reported separately.
    pub(super) fn accepted(
        &mut self,
        entry: &LaneEntry,
        outcome: MessageOutcome,
        time: &AgeTracker,
    ) {
        self.activity.verdicts += 1;
        self.activity.delivered += 1;
        self.activity.last_delivered = Some(time.now().monotonic);
        self.activity.refusals = None;
        if let Some(offer) = entry.offer().filter(|_| outcome != MessageOutcome::Sent) {
            let latency = time.now().monotonic.saturating_sub(offer.at);
            let shortest = self.activity.min_latency.get_or_insert(latency);
            *shortest = latency.min(*shortest);
            self.activity.acknowledged += 1;
        }
        self.refusal_log
            .accepted(&entry.message.message.topic, time.now().monotonic);
    }

    pub(super) fn delivered(
        &mut self,
        entry: &LaneEntry,
        outcome: MessageOutcome,
        times: OutcomeTimes,
    ) {
        let metrics = &self.config.metrics;
        metrics.delivered(times.age, times.queued);
        match entry.origin {
            EntryOrigin::Source => metrics.published.inc(),
            EntryOrigin::Operator | EntryOrigin::Queue => metrics.sent_from_queue.inc(),
            EntryOrigin::Deferred => metrics.deferred_recovered.inc(),
        }
        self.record_at(entry, outcome, None, times);
        self.watchers
            .notify(entry.message.id, WatchResult::Delivered);
    }

    pub(super) fn dropped(&mut self, entry: &LaneEntry, policy: DropPolicy, time: &AgeTracker) {
        if policy == DropPolicy::DeadLettersFull {
            self.dead_letter_lost(time);
        } else if !matches!(
            policy,
            DropPolicy::Step(_) | DropPolicy::Skipped | DropPolicy::Purged | DropPolicy::Replaced
        ) {
            self.activity.dropped += 1;
            self.activity.last_drop = Some((policy, time.now().monotonic));
        }
        if entry.origin == EntryOrigin::Source
            && (entry.is_unsent() || policy == DropPolicy::Unconfirmed)
        {
            self.config.metrics.dropped_live(policy);
        } else {
            self.config.metrics.dropped_queued(policy);
        }
        if policy == DropPolicy::DeadLettersFull {
            self.overflow = self.overflow.map(|counted| counted.saturating_sub(1));
        } else if policy == DropPolicy::Expired {
            warn_once!(
                self, entry, Reason::Expired, time,
                event = "expired",
                message_id = %entry.message.id,
                "a message has expired and is dropped; `on_expired: dead_letter` keeps such \
                 messages; further ones of this topic are only counted"
            );
        }
        self.record(
            entry,
            (MessageOutcome::Dropped(policy), None, time.now().wall),
            time,
        );
        self.watchers
            .notify(entry.message.id, WatchResult::Dropped(policy));
    }

    /// Counts and records what the steps have done with a message that has arrived.
    pub(super) fn steps_ran(
        &mut self,
        original: &Arc<StoredMessage>,
        run: &StepRun,
        new_id: &dyn Fn() -> MessageId,
        time: &AgeTracker,
    ) {
        self.passed_steps(original, run, time);
        self.step_drops(original, run, run.payloads.is_empty(), new_id, time);
    }

    /// Counts the results of the steps, and records each message that a step has dropped or merged.
    /// If `keeps_id`, the first record has the id of the original; all others get new ids.
    pub(super) fn step_drops(
        &self,
        original: &Arc<StoredMessage>,
        run: &StepRun,
        mut keeps_id: bool,
        new_id: &dyn Fn() -> MessageId,
        time: &AgeTracker,
    ) {
        self.count_steps(&run.counts);
        for outcome in run.outcomes() {
            let mut dropped = original.clone();
            if !std::mem::take(&mut keeps_id) {
                let part = Arc::make_mut(&mut dropped);
                part.id = new_id();
                part.original = part.original.take().or_else(|| run.original.clone());
            }
            self.ended_in_step(&dropped, outcome, time);
        }
    }

    /// A message has been through the steps.
    fn passed_steps(&mut self, original: &StoredMessage, run: &StepRun, time: &AgeTracker) {
        self.activity.filtered += run.counts.iter().map(|it| it.dropped).sum::<u64>();
        if original.emitted_by().is_none() && run.failure.is_none() {
            self.activity.awaited_parts += run.payloads.len().saturating_sub(1) as u64;
        }
        if run.payloads.is_empty() && run.failure.is_none() {
            // The steps have filtered the message out. It still shows that the route receives
            // messages and that its steps work.
            self.note_received(original, time);
            self.steps_succeeded();
        }
    }

    fn count_steps(&self, all: &[StepCounts]) {
        for counts in all {
            let add = |[dropped, merged, added, failed]: &[IntCounter; 4]| {
                dropped.inc_by(counts.dropped);
                merged.inc_by(counts.merged);
                added.inc_by(counts.added);
                failed.inc_by(counts.failed);
            };
            match self.steps.iter().find(|(step, _)| *step == counts.step) {
                Some((_, counters)) => add(counters),
                // This step is new, and the lane still has its old settings, so it has no cached
                // counters for the step.
                None => add(&self.config.metrics.step(counts.step)),
            }
        }
    }

    pub(super) fn step_counts(&self) -> Vec<StepCounts> {
        let counts =
            |(step, [dropped, merged, added, failed]): &(StepId, [IntCounter; 4])| StepCounts {
                step: *step,
                dropped: dropped.get(),
                merged: merged.get(),
                added: added.get(),
                failed: failed.get(),
            };
        self.steps.iter().map(counts).collect()
    }

    fn ended_in_step(
        &self,
        message: &Arc<StoredMessage>,
        outcome: MessageOutcome,
        time: &AgeTracker,
    ) {
        let now = time.now().wall;
        if self.config.taps.are_open() {
            let event = TapEventKind::Ended(outcome);
            self.config.show(message, now, Duration::ZERO, None, event);
        }
        self.config
            .record(message, None, outcome, None, now, Duration::ZERO);
    }

    /// A message is retried after a fault.
    pub(super) fn retrying(
        &mut self,
        entry: &LaneEntry,
        fault: &DestinationFault,
        time: &AgeTracker,
    ) {
        let (reason, detail) = (fault.reason, fault.detail.as_deref());
        match (fault.kind, reason) {
            (FaultKind::Failure, _) => self.attempt_failed(entry, reason, detail, time),
            (_, Reason::Broker(_)) => self.refused_for_now(entry, reason, time),
            _ => self.address_unavailable(entry, reason, detail, time),
        }
    }

    fn attempt_failed(
        &mut self,
        entry: &LaneEntry,
        reason: Reason,
        detail: Option<&str>,
        time: &AgeTracker,
    ) {
        warn_once!(
            self,
            entry,
            reason,
            time,
            event = "attempt_failed",
            reason_string = detail.map(withheld),
            max_attempts = self.config.spec.max_attempts,
            "the destination has failed on a message; retrying, and later messages of its key wait"
        );
    }

    fn refused_for_now(&mut self, entry: &LaneEntry, reason: Reason, time: &AgeTracker) {
        warn_once!(
            self,
            entry,
            reason,
            time,
            event = "refused_for_now",
            "the broker refuses a message for now; retrying"
        );
    }

    /// The destination does not take a message for now, which is not the fault of the message.
    fn address_unavailable(
        &mut self,
        entry: &LaneEntry,
        reason: Reason,
        detail: Option<&str>,
        time: &AgeTracker,
    ) {
        // Such a fault often affects all topics, so it is logged for the binding.
        let now = time.now().monotonic;
        let before = self.unavailable.replace((reason, now));
        if before.is_none_or(|(known, at)| known != reason || now >= at + REPEAT_LOG_INTERVAL) {
            warn!(
                event = "address_unavailable",
                binding = %self.config.key,
                topic = %entry.message.message.topic,
                %reason,
                reason_string = detail.map(withheld),
                "the destination does not take messages of this binding for now; they wait, and \
                 spend no attempt"
            );
        }
    }

    /// `policy` skips a message whose QoS 2 exchange has begun.
    pub(super) fn must_finish(&mut self, policy: DropPolicy, time: &AgeTracker) {
        let now = time.now().monotonic;
        let before = self.skipped.replace((policy, now));
        if before.is_none_or(|(known, at)| known != policy || now >= at + REPEAT_LOG_INTERVAL) {
            warn!(
                event = "exchange_must_finish",
                binding = %self.config.key,
                policy = policy.as_str(),
                "some messages are sent although this policy would drop them: the destination may \
                 already have them, and MQTT cannot abort a QoS 2 exchange"
            );
        }
    }

    /// A message was refused, and is about to be deferred.
    pub(super) fn deferring(
        &mut self,
        entry: &LaneEntry,
        reason: Reason,
        reason_string: Option<&str>,
        time: &AgeTracker,
    ) {
        self.refused(reason, reason_string, time);
        self.note_deferral(reason, reason_string, time);
        warn_once!(
            self, entry, reason, time,
            event = "deferred",
            reason_string = reason_string.map(withheld),
            message_id = %entry.message.id,
            window = ?self.config.spec.deferral.window,
            "a message was refused; the bridge retries it until its window is over, and later \
             messages of its topic wait behind it; further refusals of this topic with the same \
             reason are only counted"
        );
    }

    /// A message is about to be deferred behind older ones of its key, without an offer.
    pub(super) fn deferring_behind(&mut self, reason: Reason, time: &AgeTracker) {
        self.refused(reason, None, time);
        let known = self.activity.last_deferral.as_ref();
        if known.is_none_or(|it| it.reason != reason) {
            self.note_deferral(reason, None, time);
        }
    }

    /// Records why messages are deferred.
    pub(super) fn note_deferral(
        &mut self,
        reason: Reason,
        reason_string: Option<&str>,
        time: &AgeTracker,
    ) {
        let now = time.now().wall;
        let text = reason_string.map(str::to_owned);
        self.activity.last_deferral = Some(Refusals::with_refusal(None, reason, text, now, now));
    }

    /// The store has moved a message to the deferred ones.
    pub(super) fn deferred(
        &mut self,
        message: &Arc<StoredMessage>,
        reason: Reason,
        time: &AgeTracker,
    ) {
        self.config.metrics.deferred.inc();
        self.activity.verdicts += 1;
        if self.config.taps.are_open() {
            let age = time.age(message.arrived());
            self.config.show(
                message,
                time.now().wall,
                age,
                Some(age),
                TapEventKind::Deferred(reason),
            );
        }
        self.watchers.deferred(message.id);
    }

    /// A message is about to become a dead letter.
    pub(super) fn given_up(&mut self, entry: &LaneEntry, info: &DeadLetterInfo, time: &AgeTracker) {
        match (entry.origin, info.reason) {
            (EntryOrigin::Source, Reason::StepFailed) => self.config.metrics.step_failed.inc(),
            (EntryOrigin::Source, _) => self.config.metrics.refused.inc(),
            _ => {}
        }
        self.activity.verdicts += 1;
        self.activity.dead_lettered += 1;
        self.activity.last_dead_letter = Some(info.reason);
        let says_nothing_of_destination = matches!(
            info.reason,
            Reason::GivenUpByOperator | Reason::Expired | Reason::Unrouted
        );
        if !says_nothing_of_destination {
            self.refused(info.reason, info.reason_string.as_deref(), time);
        }
        if info.reason == Reason::GivenUpByOperator {
            return info!(
                event = "given_up",
                binding = %self.config.key,
                topic = %entry.message.message.topic,
                message_id = %entry.message.id,
                "an operator has given up a waiting message; it is now a dead letter"
            );
        }
        if info.reason == Reason::StepFailed {
            warn_once!(
                self, entry, info.reason, time,
                event = "step_failed",
                message_id = %entry.message.id,
                "a step has failed on a message, which is kept as a dead letter with the error; \
                 further failures for this topic are only counted"
            );
            return;
        }
        warn_once!(
            self, entry, info.reason, time,
            event = "refused",
            reason_string = info.reason_string.as_deref().map(withheld),
            message_id = %entry.message.id,
            "a message cannot be delivered and is kept as a dead letter; further messages of this \
             topic with the same reason are only counted"
        );
    }

    /// The store has written the dead letter `seq`; `None` if another call had removed the message.
    pub(super) fn dead_lettered(&mut self, entry: &LaneEntry, seq: Option<Seq>, time: &AgeTracker) {
        let (Some(seq), DeliveryState::GivenUp { info, .. }) = (seq, &entry.delivery) else {
            return self.watchers.forget(entry.message.id);
        };
        if entry.origin != EntryOrigin::Operator {
            self.config.metrics.dead_lettered(info.reason);
        }
        self.record(
            entry,
            (
                MessageOutcome::DeadLetter(info.reason),
                Some(seq),
                info.last_refusal,
            ),
            time,
        );
        let config = &self.config;
        (config.events).dead_letter(
            (&config.key, seq),
            (&entry.message, &config.spec.envelope),
            entry.topic.as_ref(),
            info,
        );
        let id = entry.message.id;
        self.watchers
            .notify(id, WatchResult::Dead(seq, id, info.reason));
    }

    fn record(
        &self,
        entry: &LaneEntry,
        end: (MessageOutcome, Option<Seq>, Timestamp),
        time: &AgeTracker,
    ) {
        let (outcome, seq, ended) = end;
        let times = OutcomeTimes {
            ended,
            ..OutcomeTimes::of(entry, time)
        };
        self.record_at(entry, outcome, seq, times);
    }

    fn record_at(
        &self,
        entry: &LaneEntry,
        outcome: MessageOutcome,
        seq: Option<Seq>,
        times: OutcomeTimes,
    ) {
        let (
            message,
            OutcomeTimes {
                ended,
                took,
                queued,
                ..
            },
        ) = (&entry.message, times);
        if self.config.taps.are_open() {
            (self.config).show(message, ended, took, queued, TapEventKind::Ended(outcome));
        }
        (self.config).record(message, entry.topic.clone(), outcome, seq, ended, took);
    }

    fn show(&self, entry: &LaneEntry, event: TapEventKind, time: &AgeTracker) {
        if self.config.taps.are_open() {
            let (took, queued) = durations(entry, time);
            self.config
                .show(&entry.message, time.now().wall, took, queued, event);
        }
    }

    // === the store ===

    pub(super) const fn are_dead_letters_full(&self) -> bool {
        self.overflow.is_some()
    }

    /// Reports that `waiting` messages find no room in the dead letters. Each message is counted
    /// only once.
    pub(super) fn dead_letters_full(&mut self, waiting: u64) {
        let policy = self.config.spec.dead_letters.on_full;
        let counted = self.overflow.replace(waiting);
        for _ in counted.unwrap_or(0)..waiting {
            self.config.metrics.dead_letter_overflow(policy);
        }
    }

    pub(super) const fn qos_0_kept(&mut self, window_rate: u64, now: Duration) {
        self.activity.qos_0_kept = Some((window_rate, now));
    }

    /// A new or an old dead letter was dropped, because there was no room.
    pub(super) fn dead_letter_lost(&mut self, time: &AgeTracker) {
        self.activity.dropped += 1;
        self.activity.dead_letter_lost_at = Some(time.now().monotonic);
    }

    pub(super) fn dead_letter_fits(&mut self) {
        self.overflow = self
            .overflow
            .filter(|counted| *counted > 1)
            .map(|counted| counted - 1);
    }

    /// The store has answered a write. `has_failed` says whether an earlier failure has not been
    /// resolved yet.
    pub(super) fn write_answered(
        &mut self,
        failure: Option<&StoreError>,
        has_failed: bool,
        now: Duration,
    ) {
        if let Some(full @ StoreError::Full { .. }) = failure {
            self.activity.disk_full = Some((full.clone(), now));
        }
        self.activity.store_answers += 1;
        self.config
            .metrics
            .store_failures
            .inc_by(failure.is_some().into());
        match failure {
            Some(StoreError::Behind) => {}
            None if has_failed => {}
            _ => self.activity.write_failure = failure.cloned(),
        }
    }

    pub(super) fn store_refused(&self, failure: &StoreError) {
        error!(
            event = "store_refused",
            binding = %self.config.key,
            error = %failure,
            "the store can never hold this message, so it is dropped"
        );
    }

    pub(super) const fn flush_answered(&mut self) {
        self.activity.store_answers += 1;
    }

    pub(super) fn read_answered(&mut self, failure: Option<&StoreError>) {
        self.activity.store_answers += 1;
        self.activity.read_failure = failure.cloned();
    }

    pub(super) fn unreadable(&mut self, seq: Seq, failure: &StoreError) {
        self.activity.unreadable = Some(failure.clone());
        error!(
            event = "unreadable",
            binding = %self.config.key,
            seq = seq.get(),
            error = %failure,
            "cannot read a waiting message; it stays in the store, and the others are sent"
        );
    }

    // === the binding ===

    /// Messages wait in the queue although the binding sends.
    pub(super) fn slow(&mut self, now: Duration) {
        self.phase = LanePhase::SendingQueue;
        self.has_waited |= now >= self.quiet_until;
    }

    pub(super) fn phase(&mut self, phase: LanePhase, now: Duration) {
        if std::mem::replace(&mut self.phase, phase) == phase {
            return;
        }
        self.has_waited |= matches!(
            phase,
            LanePhase::LinkDown | LanePhase::Blocked | LanePhase::Paused
        );
        if phase == LanePhase::Live && std::mem::take(&mut self.has_waited) {
            self.quiet_until = now + LIVE_LOG_INTERVAL;
            info!(
                event = "binding_live",
                binding = %self.config.key,
                "new messages are sent as soon as they arrive"
            );
        } else {
            debug!(event = "binding_state", binding = %self.config.key, state = phase.as_str());
        }
    }
}

/// Creates the counters of all steps at zero, so that a rate computed from them includes the first
/// increment.
fn step_counters(config: &LaneConfig) -> Vec<(StepId, [IntCounter; 4])> {
    let routes = config.steps.iter().map(|steps| &steps.route.spec);
    let steps = routes.flat_map(|route| route.steps_of(&config.spec));
    (steps.map(|step| (step.id, config.metrics.step(step.id)))).collect()
}

/// How long the binding has had a message, and how long the message waited in the queue before its
/// latest offer, if it waited there.
pub(super) fn durations(entry: &LaneEntry, time: &AgeTracker) -> (Duration, Option<Duration>) {
    let now = time.now().monotonic;
    if entry.is_new() {
        return (now.saturating_sub(entry.since), None);
    }
    // The message may have arrived before this process started.
    let age = time.age(entry.message.arrived());
    let in_flight = entry
        .offer()
        .map_or(Duration::ZERO, |offer| now.saturating_sub(offer.at));
    (age, Some(age.saturating_sub(in_flight)))
}
