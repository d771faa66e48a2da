//! Runs the steps of one binding on the archive, so that a resend gives the same results as the live path (I38).
//!
//! A window also depends on readings that the operator has not selected, and Sparkplug data on its birth. So the
//! steps get every message of the route, and the selection only decides which results are sent.

use std::collections::{BTreeMap, HashSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{
    Durability, EventTime, MemoryBudget, MessageId, ResultBasis, StepArrivalKind, StoredMessage,
    Timestamp,
};
use bridge_trail::{ReceiveKind, TrailGap};

use super::{StepResult, StepTrial, results_of};
use crate::steps::EmittedResult;
use crate::{BindingSpec, RouteSpec};

/// The corrections of this many windows are sent too. The earliest window is forgotten first.
const MAX_WINDOWS: usize = 500_000;

/// The steps of one binding during a resend.
#[derive(Debug)]
pub struct ResendTrial {
    trial: StepTrial,
    /// The periods in which the archive may lack messages, by the time of their arrival.
    gaps: Vec<(Timestamp, Timestamp)>,
    /// How far the clock of a device has been ahead at most.
    lead: Duration,
    /// The results that have a selected reading, and are not emitted yet.
    selected: HashSet<MessageId>,
    /// The selected windows that have had a result.
    windows: BTreeMap<MessageId, SelectedWindow>,
    withheld: u64,
}

#[derive(Debug, Default)]
struct SelectedWindow {
    /// If false, the window is selected only because its result depends on a reading of another
    /// window.
    has_selected_reading: bool,
    was_sent: bool,
    is_incomplete: bool,
}

impl ResendTrial {
    pub(crate) fn new(route: &RouteSpec, binding: &BindingSpec, budget: MemoryBudget) -> Self {
        Self {
            trial: StepTrial::within(route, binding, budget),
            gaps: Vec::new(),
            lead: Duration::ZERO,
            selected: HashSet::new(),
            windows: BTreeMap::new(),
            withheld: 0,
        }
    }

    /// Says that the archive may lack messages. No result is sent that could depend on them.
    pub fn add_gap(&mut self, gap: &TrailGap) {
        let to = gap.to.unwrap_or(Timestamp::from_millis(u64::MAX));
        self.gaps.push((gap.from, to));
    }

    /// Says that an operator has erased messages that arrived in this period, including both of its ends.
    pub fn add_erased(&mut self, (first, last): (Timestamp, Timestamp)) {
        self.gaps
            .push((first, last.after(Duration::from_millis(1))));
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
        self.pass_time(stored.received);
        let arrival = match kind {
            ReceiveKind::Published => StepArrivalKind::First,
            ReceiveKind::Redelivered => StepArrivalKind::Repeated,
            ReceiveKind::Unmarked | ReceiveKind::Unpacked => StepArrivalKind::Unmarked,
            ReceiveKind::Replay => StepArrivalKind::Replayed,
        };
        self.run_all(VecDeque::from([(stored, arrival, is_selected)]))
    }

    /// The archive has ended. Returns the results of the windows that have been idle for long enough at `now`.
    pub fn finish(&mut self, now: Timestamp) -> Vec<StepResult> {
        let mut results = Vec::new();
        while let Some(emitted) = self.trial.next_timer(now) {
            let waiting = emitted.into_iter().filter_map(|it| self.admit(it, false));
            let waiting = waiting.collect();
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
            self.gaps.retain(|(from, to)| from != to);
            self.gaps.push((before, before));
        }
        let mut table = state.table.lock();
        table.advance(now.since(before));
        if (self.gaps.iter()).any(|(from, to)| *from < now && before < *to) {
            let steps = route.durable.iter();
            for step in steps.filter(|it| it.spec.step.durability() == Durability::Lookup) {
                table.delete_all(&step.name);
            }
        }
    }

    fn run_all(
        &mut self,
        mut waiting: VecDeque<(StoredMessage, StepArrivalKind, bool)>,
    ) -> Vec<StepResult> {
        let mut results = Vec::new();
        while let Some((stored, arrival, is_selected)) = waiting.pop_front() {
            let (run, emitted) = self.trial.run(&stored, arrival);
            self.lead = self.lead.max(run.lead);
            if is_selected {
                self.selected.extend(&run.merged);
                results.extend(results_of(&stored, run));
            }
            waiting.extend(
                emitted
                    .into_iter()
                    .filter_map(|it| self.admit(it, is_selected)),
            );
        }
        results
    }

    /// The result for the later steps, and whether it is selected; `None` if it may be wrong. A result that is
    /// not about a window is selected if the message that has caused it is.
    fn admit(
        &mut self,
        result: EmittedResult,
        is_cause_selected: bool,
    ) -> Option<(StoredMessage, StepArrivalKind, bool)> {
        let stored = Arc::unwrap_or_clone(result.stored);
        let has_selected = self.selected.remove(&stored.id);
        let Some(basis) = result.basis else {
            return Some((stored, StepArrivalKind::First, is_cause_selected));
        };
        let is_touched = self.is_touched(&basis, stored.received);
        let follows_selected = basis.neighbours.iter().any(|id| {
            self.selected.contains(id)
                || self
                    .windows
                    .get(id)
                    .is_some_and(|it| it.has_selected_reading)
        });
        if !(has_selected || follows_selected || self.windows.contains_key(&basis.window)) {
            return (!is_touched).then_some((stored, StepArrivalKind::First, false));
        }
        if self.windows.len() >= MAX_WINDOWS {
            self.windows.pop_first();
        }
        let window = self.windows.entry(basis.window).or_default();
        window.has_selected_reading |= has_selected;
        self.withheld += u64::from(is_touched && !window.is_incomplete);
        window.is_incomplete |= is_touched;
        // Once a result of the window was sent, send its corrections too, even if a gap touches
        // them. They are still more accurate than the earlier result.
        window.was_sent |= !is_touched;
        window
            .was_sent
            .then_some((stored, StepArrivalKind::First, true))
    }

    /// Whether a gap may hide a reading of a result that is emitted at `now`.
    fn is_touched(&self, basis: &ResultBasis, now: Timestamp) -> bool {
        let (first, last) = (basis.since.before(self.lead), now.after(basis.lateness));
        let mut gaps = self.gaps.iter();
        gaps.any(|(from, to)| *from <= last && first < EventTime::from(*to))
    }
}
