//! Runs the steps of one binding on the archive, so that a resend gives the same results as the live path (I38).
//!
//! A window also depends on readings that the operator has not selected, and Sparkplug data on its birth. So the
//! steps get every message of the route, and the selection only decides which results are sent.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{
    ClockHistory, Durability, EventTime, MemoryBudget, MessageId, ResultBasis, StepArrivalKind,
    StoredMessage, Timestamp,
};
use bridge_trail::{GapCause, ReceiveKind, TrailGap};

use super::{StepResult, StepTrial, results_of};
use crate::steps::EmittedResult;
use crate::{BindingSpec, RouteSpec};

/// The corrections of this many windows are sent too. The earliest window is forgotten first.
const MAX_WINDOWS: usize = 500_000;
/// A kill can lose the messages of this last time from the archive.
const LOST_IN_A_KILL: Duration = Duration::from_secs(2);

/// The steps of one binding during a resend.
#[derive(Debug)]
pub struct ResendTrial {
    trial: StepTrial,
    clock: ClockHistory,
    gaps: Vec<ArchiveGap>,
    /// How far the clock of a device has been ahead at most.
    lead: Duration,
    /// The results that have a selected reading, and are not emitted yet.
    selected: HashMap<MessageId, ResendReason>,
    /// The selected windows that have had a result.
    windows: BTreeMap<MessageId, SelectedWindow>,
    withheld: u64,
    /// When the latest window that is repaired becomes final.
    final_at: Timestamp,
    /// The windows for which a repair has to wait: they have had no result, or their device has not closed them.
    awaited: BTreeSet<MessageId>,
}

/// A period in which the archive may lack messages, by the time of their arrival.
#[derive(Debug, Clone, Copy)]
struct ArchiveGap {
    from: Timestamp,
    to: Timestamp,
    is_of_kill: bool,
}

/// Why the results of a message are sent again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum ResendReason {
    /// They are not: the operator has not selected it.
    #[default]
    None,
    Requested,
    /// The message has arrived while the clock of the bridge was wrong. Its windows are sent despite the gap of a
    /// kill: the results that were sent earlier lack more readings than that gap hides (I42).
    Repair,
}

#[derive(Debug, Default)]
struct SelectedWindow {
    /// With `None`, the window is selected only because its result depends on a reading of another window.
    readings: ResendReason,
    was_sent: bool,
    is_incomplete: bool,
    end: WindowEnd,
}

/// What shows that a device has gone on behind a window.
#[derive(Debug, Default, PartialEq, Eq)]
enum WindowEnd {
    /// A reading in a later window has closed it.
    #[default]
    Closed,
    /// Nothing: its own last reading lies on its end, and has closed it. The device may be silent since.
    OwnReading,
    /// A later window has had a result that depends on it.
    Followed,
}

impl ResendTrial {
    pub(crate) fn new(
        route: &RouteSpec,
        binding: &BindingSpec,
        budget: MemoryBudget,
        clock: ClockHistory,
    ) -> Self {
        Self {
            trial: StepTrial::within(route, binding, budget),
            clock,
            gaps: Vec::new(),
            lead: Duration::ZERO,
            selected: HashMap::new(),
            windows: BTreeMap::new(),
            withheld: 0,
            final_at: Timestamp::default(),
            awaited: BTreeSet::new(),
        }
    }

    /// Says that the archive may lack messages. No result is sent that could depend on them.
    pub fn add_gap(&mut self, gap: &TrailGap) {
        let to = gap.to.unwrap_or(Timestamp::from_millis(u64::MAX));
        if matches!(gap.cause, GapCause::BeforeBeginning | GapCause::Retention) {
            // A clock that was behind has shown such times again, but the archive has those messages.
            let (_, to) = self
                .clock
                .possible_spans((to, to))
                .pop()
                .unwrap_or((to, to));
            let (from, is_of_kill) = (gap.from, false);
            return self.gaps.push(ArchiveGap {
                from,
                to,
                is_of_kill,
            });
        }
        // The clock may have been behind at the next start.
        let to = if to < gap.from {
            gap.from.after(LOST_IN_A_KILL)
        } else {
            to
        };
        self.add_span((gap.from, to), gap.cause == GapCause::Killed);
    }

    /// Says that an operator has erased messages that arrived in this period, including both of its ends.
    pub fn add_erased(&mut self, (first, last): (Timestamp, Timestamp)) {
        self.add_span((first, last.after(Duration::from_millis(1))), false);
    }

    fn add_span(&mut self, shown: (Timestamp, Timestamp), is_of_kill: bool) {
        let spans = self.clock.possible_spans(shown).into_iter();
        self.gaps.extend(spans.map(|(from, to)| ArchiveGap {
            from,
            to,
            is_of_kill,
        }));
    }

    /// Until when the running bridge can change a window that this resend repairs after a wrong clock, in words;
    /// `None` if it cannot any more. It would send its spoiled result again.
    pub fn repair_wait(&self, now: Timestamp) -> Option<String> {
        let is_last = |it: &SelectedWindow| {
            it.readings == ResendReason::Repair && it.end == WindowEnd::OwnReading
        };
        if !self.awaited.is_empty()
            || self.selected.values().any(|it| *it == ResendReason::Repair)
            || self.windows.values().any(is_last)
        {
            Some("when each device is past the window of the wrong clock, the window after it and their `lateness`".to_owned())
        } else {
            (self.final_at > now).then(|| format!("after {}", self.final_at))
        }
    }

    /// How many selected windows a gap has touched since the last call.
    pub fn take_withheld(&mut self) -> u64 {
        std::mem::take(&mut self.withheld)
    }

    /// Runs the steps on the next message of the archive. Returns what has to be sent: its own results if it
    /// `is_selected`, and those of windows that have a selected reading.
    pub fn receive(
        &mut self,
        stored: StoredMessage,
        kind: ReceiveKind,
        is_selected: bool,
    ) -> Vec<StepResult> {
        let received = self.clock.arrival(stored.id, stored.received);
        self.pass_time(received.for_comparison());
        let selected = match (is_selected, received.is_corrected) {
            (false, _) => ResendReason::None,
            (true, false) => ResendReason::Requested,
            (true, true) => ResendReason::Repair,
        };
        let arrival = match kind {
            ReceiveKind::Published => StepArrivalKind::First,
            ReceiveKind::Redelivered => StepArrivalKind::Repeated,
            ReceiveKind::Unmarked | ReceiveKind::Unpacked => StepArrivalKind::Unmarked,
            ReceiveKind::Replay => StepArrivalKind::Replayed,
        };
        self.run_all(VecDeque::from([(stored, arrival, selected)]))
    }

    /// The archive has ended. Returns the results of the windows that have been idle for long enough at `now`.
    pub fn finish(&mut self, now: Timestamp) -> Vec<StepResult> {
        let mut results = Vec::new();
        while let Some(emitted) = self.trial.next_timer(now) {
            let mut waiting = VecDeque::new();
            for result in emitted {
                let open = result.basis.as_ref().filter(|it| !it.neighbours.is_empty());
                let open = open.map(|it| it.window);
                waiting.extend(self.admit(result, ResendReason::None));
                // The device is silent. When it returns, the running bridge divides its increase anew.
                let is_repaired = |id: &MessageId| {
                    self.windows
                        .get(id)
                        .is_some_and(|it| it.readings == ResendReason::Repair)
                };
                self.awaited.extend(open.filter(is_repaired));
            }
            results.extend(self.run_all(waiting));
        }
        results
    }

    /// No timer runs here, because the archive does not say when the source was away.
    fn pass_time(&mut self, now: Timestamp) {
        let before = *self.trial.now.get_or_insert(now);
        self.trial.now = Some(now.max(before));
        let route = &self.trial.steps.route;
        let Some(state) = &route.state else { return };
        // A reading for which there was no memory is missing too.
        if state.refused.swap(0, Ordering::Relaxed) > 0 {
            self.gaps.retain(|gap| gap.from != gap.to);
            self.gaps.push(ArchiveGap {
                from: before,
                to: before,
                is_of_kill: false,
            });
        }
        let mut table = state.table.lock();
        table.advance(now.since(before));
        if (self.gaps.iter()).any(|gap| gap.from < now && before < gap.to) {
            let steps = route.durable.iter();
            for step in steps.filter(|it| it.spec.step.durability() == Durability::Lookup) {
                table.delete_all(&step.name);
            }
        }
    }

    fn run_all(
        &mut self,
        mut waiting: VecDeque<(StoredMessage, StepArrivalKind, ResendReason)>,
    ) -> Vec<StepResult> {
        let mut results = Vec::new();
        while let Some((stored, arrival, selected)) = waiting.pop_front() {
            let received = self.clock.arrival(stored.id, stored.received);
            let (run, emitted) = self.trial.run((&stored, received), arrival);
            self.lead = self.lead.max(run.lead);
            if selected != ResendReason::None {
                for result in &run.merged {
                    let known = self.selected.entry(*result).or_default();
                    *known = selected.max(*known);
                }
                results.extend(results_of(&stored, run));
            }
            waiting.extend(
                emitted
                    .into_iter()
                    .filter_map(|it| self.admit(it, selected)),
            );
        }
        results
    }

    /// The result for the later steps, and whether it is selected; `None` if it may be wrong. A result that is
    /// not about a window is selected if the message that has caused it is.
    fn admit(
        &mut self,
        result: EmittedResult,
        cause: ResendReason,
    ) -> Option<(StoredMessage, StepArrivalKind, ResendReason)> {
        let stored = Arc::unwrap_or_clone(result.stored);
        let own = self.selected.remove(&stored.id).unwrap_or_default();
        let Some(basis) = result.basis else {
            return Some((stored, StepArrivalKind::First, cause));
        };
        let readings_of = |id| {
            let sent = self.windows.get(id).map(|it| it.readings);
            self.selected.get(id).copied().max(sent)
        };
        let related = basis
            .neighbours
            .iter()
            .chain([&basis.window])
            .filter_map(readings_of);
        // While the clock was wrong, a reading may have been counted in the window that it closes now.
        let closing = (cause == ResendReason::Repair).then_some(cause);
        let selected = related.chain(closing).fold(own, ResendReason::max);
        self.awaited.remove(&basis.window);
        if own == ResendReason::Repair {
            let later = basis.neighbours.iter().filter(|id| **id > basis.window);
            self.awaited
                .extend(later.filter(|id| !self.windows.contains_key(id)));
        }
        for earlier in basis.neighbours.range(..basis.window) {
            (self.windows.entry(*earlier)).and_modify(|it| it.end = WindowEnd::Followed);
        }
        let is_touched = self.is_touched(&basis, stored.received, selected);
        if selected == ResendReason::None && !self.windows.contains_key(&basis.window) {
            return (!is_touched).then_some((stored, StepArrivalKind::First, ResendReason::None));
        }
        if selected == ResendReason::Repair {
            self.final_at = self.final_at.max(stored.received.after(basis.lateness));
        }
        if self.windows.len() >= MAX_WINDOWS {
            self.windows.pop_first();
        }
        let window = self.windows.entry(basis.window).or_default();
        window.readings = window.readings.max(own);
        if window.end != WindowEnd::Followed {
            let has_own_end = basis.neighbours.contains(&basis.window);
            window.end = if has_own_end {
                WindowEnd::OwnReading
            } else {
                WindowEnd::Closed
            };
        }
        self.withheld += u64::from(is_touched && !window.is_incomplete);
        window.is_incomplete |= is_touched;
        // Once a result of the window was sent, send its corrections too, even if a gap touches
        // them. They are still more accurate than the earlier result.
        window.was_sent |= !is_touched;
        window
            .was_sent
            .then_some((stored, StepArrivalKind::First, ResendReason::Requested))
    }

    /// Whether a gap may hide a reading of a result that is emitted at `now`.
    fn is_touched(&self, basis: &ResultBasis, now: Timestamp, selected: ResendReason) -> bool {
        let (first, last) = (basis.since.before(self.lead), now.after(basis.lateness));
        let mut gaps =
            (self.gaps.iter()).filter(|gap| !gap.is_of_kill || selected != ResendReason::Repair);
        gaps.any(|gap| gap.from <= last && first < EventTime::from(gap.to))
    }
}
