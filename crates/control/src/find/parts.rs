//! Reads a message as the steps of its binding do: decoded, and split into parts. It does no I/O.
//!
//! ```text
//!   as received ─► decode ─► the whole ─► split ─► parts ─► further steps ─► as stored
//! ```
//!
//! The steps get no state, and a step that drops a payload leaves it as it is. So a selection also finds a message
//! that a filter has dropped, because the archive has that message too.

use std::cell::Cell;

use bridge_core::{
    ArrivalTime, Bytes, MAX_PART_BYTES, MAX_PARTS, Message, Payload, Remembered, Step,
    StepArrivalKind, StepError, StepInput, StepOutput, StepState, work_budget,
};
use bridge_runtime::{BindingSpec, RouteSpec, StepSpec};

/// Says whether a payload matches.
pub(crate) type PayloadTest<'a> = &'a dyn Fn(&Payload) -> Result<bool, StepError>;

/// See [`divide_steps`].
pub(crate) type DividedSteps<'a> = (Vec<&'a StepSpec>, Vec<&'a StepSpec>);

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
    /// The error of the test on the whole, unless the test works on the parts of a split.
    pub(crate) whole_error: Option<StepError>,
    /// Why a split has not made all its parts.
    pub(crate) split_error: Option<StepError>,
    /// The error of the test on a part, unless the test is meant for the whole.
    pub(crate) part_error: Option<StepError>,
}

/// A payload on its way through the steps.
#[derive(Debug, Clone)]
struct Candidate {
    payload: Payload,
    /// Whether it is a matching part, or was made from one.
    matches: bool,
    /// Whether a step has dropped it. The later steps are not meant for it, so they may well fail.
    is_dropped: bool,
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
            is_retained: false,
            work_left,
        };
        step.apply(&input, &mut NoState)
    }

    /// What a step makes of a payload.
    fn advance(
        &self,
        step: &dyn Step,
        candidate: &Candidate,
        work: &Cell<u64>,
    ) -> Result<Vec<Candidate>, StepError> {
        let output = self.apply_within(step, &candidate.payload, work)?;
        let is_dropped = candidate.is_dropped || matches!(output, StepOutput::Drop);
        let payloads = match output {
            StepOutput::Replace(payloads) => payloads,
            _ => vec![candidate.payload.clone()],
        };
        let next = |mut payload: Payload| {
            payload.time = payload.time.or(candidate.payload.time);
            Candidate {
                payload,
                matches: candidate.matches,
                is_dropped,
            }
        };
        Ok(payloads.into_iter().map(next).collect())
    }

    /// Like [`Self::advance`], for a step that does not split. If it fails, the payload stays as it is.
    fn advance_one(&self, step: &dyn Step, candidate: Candidate, work: &Cell<u64>) -> Candidate {
        let next = self.advance(step, &candidate, work).unwrap_or_default();
        next.into_iter().next().unwrap_or(candidate)
    }

    /// Tests the payload as it was received, and after each step of `steps` that decodes or splits it.
    pub(crate) fn read(&self, steps: &[&StepSpec], test: PayloadTest<'_>) -> MessageParts {
        let first_split = steps.iter().position(|it| it.step.splits());
        let (before, from_split) = steps.split_at(first_split.unwrap_or(steps.len()));
        let work = Cell::new(work_budget(self.message.payload.len()));
        let mut whole = Candidate::new(Payload::new(self.message.payload.clone()));
        let (mut decoded, mut result) = (self.message.payload.clone(), test(&whole.payload));
        for StepSpec { step, .. } in before {
            whole = self.advance_one(&**step, whole, &work);
            if step.decodes() && *whole.payload.bytes() != decoded {
                decoded = whole.payload.bytes().clone();
                result = if result == Ok(true) {
                    result
                } else {
                    test(&whole.payload)
                };
            }
        }
        let mut found = MessageParts {
            whole: decoded,
            whole_matches: result == Ok(true),
            parts: Vec::new(),
            whole_error: result.err(),
            split_error: None,
            part_error: None,
        };
        let mut parts = Vec::from_iter(first_split.map(|_| whole));
        for spec in from_split {
            parts = self.advance_all(spec, &parts, &work, &mut found.split_error);
            if decodes_or_splits(&*spec.step) {
                found.test_parts(&mut parts, test);
            }
        }
        found.parts = parts
            .into_iter()
            .map(|it| (it.payload, it.matches))
            .collect();
        found
    }

    /// Runs a step on all parts. `error` gets the first reason why a split has not made all its parts.
    fn advance_all(
        &self,
        StepSpec { id, step, .. }: &StepSpec,
        parts: &[Candidate],
        work: &Cell<u64>,
        error: &mut Option<StepError>,
    ) -> Vec<Candidate> {
        let (mut next, mut bytes) = (Vec::new(), 0);
        for part in parts {
            let outputs = match self.advance(&**step, part, work) {
                Ok(outputs) => outputs,
                Err(_) if !step.splits() => vec![part.clone()],
                Err(_) if part.is_dropped => continue,
                Err(why) => {
                    error.get_or_insert(StepError::new(format_args!("{id}: {why}")));
                    continue;
                }
            };
            bytes += outputs
                .iter()
                .map(|it| it.payload.bytes().len() as u64)
                .sum::<u64>();
            next.extend(outputs);
            if next.len() > MAX_PARTS || bytes > MAX_PART_BYTES {
                error.get_or_insert(StepError::new(format_args!(
                    "{id}: there are too many parts"
                )));
                return Vec::new();
            }
        }
        next
    }

    /// What the `steps` behind the last `split` make of a part. The store has it like this, unless a step has dropped it.
    pub(crate) fn as_stored(&self, steps: &[&StepSpec], part: Payload) -> Bytes {
        let work = Cell::new(work_budget(part.bytes().len()));
        let advance = |part, spec: &&StepSpec| self.advance_one(&*spec.step, part, &work);
        steps
            .iter()
            .fold(Candidate::new(part), advance)
            .payload
            .bytes()
            .clone()
    }
}

impl Candidate {
    const fn new(payload: Payload) -> Self {
        Self {
            payload,
            matches: false,
            is_dropped: false,
        }
    }
}

// === impl MessageParts ===

impl MessageParts {
    /// Whether the message or one of its parts matches.
    pub(crate) fn matches(&self) -> bool {
        self.whole_matches || self.has_matching_part()
    }

    /// A test that fails on all parts is meant for the whole, unless it fails only because of what is in an object.
    fn test_parts(&mut self, parts: &mut [Candidate], test: PayloadTest<'_>) {
        let (mut works, mut error) = (false, None);
        for part in &mut *parts {
            match test(&part.payload) {
                Ok(matches) => (works, part.matches) = (true, part.matches || matches),
                Err(why) => error = error.or(Some(why)),
            }
        }
        let is_object = |part: &Candidate| part.payload.bytes().starts_with(b"{");
        if works || parts.iter().any(is_object) && test(&Payload::new("{}")).is_ok() {
            self.whole_error = None;
            self.part_error = self.part_error.take().or(error);
        }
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
pub(crate) fn decodes_or_splits(step: &dyn Step) -> bool {
    step.decodes() || step.splits()
}

/// The steps of a binding up to the last one that decodes or splits, and those behind it.
pub(crate) fn divide_steps<'a>(route: &'a RouteSpec, binding: &'a BindingSpec) -> DividedSteps<'a> {
    let mut steps: Vec<_> = route.steps_of(binding).collect();
    let last = steps.iter().rposition(|it| decodes_or_splits(&*it.step));
    let behind = steps.split_off(last.map_or(0, |at| at + 1));
    (steps, behind)
}
