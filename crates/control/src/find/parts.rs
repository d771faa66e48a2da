//! Reads a message as the steps of its binding do: decoded, and split into parts. It does no I/O.
//!
//! ```text
//!   as received ─► decode ─► the whole ─► split ─► parts ─► further steps ─► as stored
//! ```
//!
//! The steps get no state, and a step that drops a payload or fails on it leaves it as it is. So a selection also
//! finds a message that a filter has dropped, because the archive has that message too.

use std::cell::Cell;

use bridge_core::{
    ArrivalTime, Bytes, MAX_PARTS, Message, Payload, Remembered, Step, StepArrivalKind, StepError,
    StepInput, StepOutput, StepState, work_budget,
};
use bridge_runtime::{BindingSpec, RouteSpec, StepSpec};

/// The most bytes of the parts of one message, as in the live steps.
const MAX_PART_BYTES: usize = 16 << 20;

/// A message on which steps without state can run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StepSubject<'a> {
    pub(crate) message: &'a Message,
    pub(crate) received: ArrivalTime,
}

/// What a test of payloads has found in a message and in its parts.
#[derive(Debug)]
pub(crate) struct MessageParts {
    /// The payload after the last `decode` that comes before any `split`.
    pub(crate) whole: Bytes,
    /// Whether the message matches before it is split.
    pub(crate) whole_matches: bool,
    /// Each part, and whether it matches. There are none without a `split`.
    pub(crate) parts: Vec<(Payload, bool)>,
    /// The first error of the test, if it works neither on the whole message nor on all parts of a split.
    pub(crate) failure: Option<StepError>,
}

/// The steps remember nothing.
struct NoState;

// === impl StepSubject ===

impl StepSubject<'_> {
    /// Runs one step on a payload of the message.
    pub(crate) fn apply(
        &self,
        step: &dyn Step,
        payload: &Payload,
    ) -> Result<StepOutput, StepError> {
        let work = Cell::new(work_budget(payload.bytes().len()));
        self.apply_within(step, payload, &work)
    }

    fn apply_within(
        &self,
        step: &dyn Step,
        payload: &Payload,
        work_left: &Cell<u64>,
    ) -> Result<StepOutput, StepError> {
        let input = StepInput {
            topic: &self.message.topic,
            headers: &self.message.properties.user_properties,
            received: self.received,
            arrival: StepArrivalKind::First,
            payload,
            is_revision: false,
            work_left,
        };
        step.apply(&input, &mut NoState)
    }

    /// The payloads that a step makes of one; `None` if it makes no new ones.
    fn outputs(
        &self,
        step: &dyn Step,
        payload: &Payload,
        work: &Cell<u64>,
    ) -> Option<Vec<Payload>> {
        let Ok(StepOutput::Replace(mut outputs)) = self.apply_within(step, payload, work) else {
            return None;
        };
        for output in &mut outputs {
            output.time = output.time.or(payload.time);
        }
        Some(outputs)
    }

    /// Tests the payload as it was received, and after each step of `steps` that decodes or splits it. If `narrows`, a
    /// part inherits no match from the payload that it was split from, provided that another such part matches.
    pub(crate) fn read(
        &self,
        steps: &[&StepSpec],
        test: &dyn Fn(&Payload) -> Result<bool, StepError>,
        narrows: bool,
    ) -> MessageParts {
        let raw = Payload::new(self.message.payload.clone());
        let first = test(&raw);
        let mut found = MessageParts {
            whole: raw.bytes().clone(),
            whole_matches: first == Ok(true),
            parts: Vec::new(),
            failure: first.err(),
        };
        let work = Cell::new(work_budget(raw.bytes().len()));
        let (mut payloads, mut is_split) = (vec![(raw, false)], false);
        for StepSpec { step, .. } in steps {
            let (mut next, mut bytes, mut errors) = (Vec::new(), 0, Vec::new());
            let mut is_tested = false;
            for (payload, matches) in &payloads {
                let Some(outputs) = self.outputs(&**step, payload, &work) else {
                    next.push((payload.clone(), *matches));
                    continue;
                };
                bytes += outputs.iter().map(|it| it.bytes().len()).sum::<usize>();
                if next.len() + outputs.len() > MAX_PARTS || bytes > MAX_PART_BYTES {
                    // The live steps have failed on this message, so it has no parts.
                    return found;
                }
                is_split |= step.splits();
                is_tested |= reads(&**step);
                let mut passes =
                    |it| reads(&**step) && test(it).map_err(|e| errors.push(e)) == Ok(true);
                let own: Vec<_> = outputs.iter().map(&mut passes).collect();
                let inherits = *matches && !(narrows && own.contains(&true));
                next.extend(
                    outputs
                        .into_iter()
                        .zip(own.into_iter().map(|it| it || inherits)),
                );
            }
            if is_tested {
                // The error on the decoded payload says more than the one on its bytes.
                let error = errors.into_iter().next();
                found.failure = found.failure.and(error);
            }
            if is_tested
                && !is_split
                && let Some((payload, matches)) = next.first_mut()
            {
                found.whole = payload.bytes().clone();
                found.whole_matches |= std::mem::take(matches);
            }
            payloads = next;
        }
        found.parts = if is_split { payloads } else { Vec::new() };
        found
    }

    /// What the `steps` behind the last `split` make of a part. The store has it like this, unless a step has dropped it.
    pub(crate) fn as_stored(&self, steps: &[&StepSpec], part: Payload) -> Bytes {
        let work = Cell::new(work_budget(part.bytes().len()));
        let changed = steps.iter().fold(part, |payload, spec| {
            let outputs = self.outputs(&*spec.step, &payload, &work);
            outputs
                .and_then(|it| it.into_iter().next())
                .unwrap_or(payload)
        });
        changed.bytes().clone()
    }
}

// === impl MessageParts ===

impl MessageParts {
    /// Whether the message or one of its parts matches.
    pub(crate) fn matches(&self) -> bool {
        self.whole_matches || self.has_matching_part()
    }

    pub(crate) fn has_matching_part(&self) -> bool {
        self.parts.iter().any(|(_, matches)| *matches)
    }
}

impl StepState for NoState {
    fn recall(&mut self, _: &[u8]) -> Option<Remembered> {
        None
    }

    fn remember(&mut self, _: &[u8], _: Bytes) {}
}

/// Whether a selection looks at the outputs of `step`.
pub(crate) fn reads(step: &dyn Step) -> bool {
    step.decodes() || step.splits()
}

/// The steps of a binding up to the last one that decodes or splits, and those behind it.
pub(crate) fn divide_steps<'a>(
    route: &'a RouteSpec,
    binding: &'a BindingSpec,
) -> (Vec<&'a StepSpec>, Vec<&'a StepSpec>) {
    let mut steps: Vec<_> = route.steps_of(binding).collect();
    let last = steps.iter().rposition(|it| reads(&*it.step));
    let behind = steps.split_off(last.map_or(0, |at| at + 1));
    (steps, behind)
}
