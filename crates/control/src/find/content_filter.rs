//! Selects messages by what they say: as they were received, decoded, or in one of their parts.

use std::sync::Arc;

use bridge_core::{
    ArrivalTime, BindingKey, Bytes, Message, Payload, Step, StepError, StepOutput, StoredMessage,
};
use bridge_runtime::{BindingSpec, RouteSpec, StepSpec};
use bridge_trail::{ArchivedMessage, PayloadDigest, TextSearch};
use parking_lot::Mutex;

use super::parts::{MessageParts, StepSubject, divide_steps, reads};
use crate::Control;

/// Selects messages by what they say. The default selects all.
#[derive(Debug, Clone, Default)]
pub struct ContentFilter {
    text: Option<TextSearch>,
    condition: Option<Arc<dyn Step>>,
    /// The routes that decode or split their messages.
    routes: Arc<[RouteSpec]>,
    undecided: Arc<Mutex<UndecidedMessages>>,
}

/// The messages of which the filter could not say whether they match.
#[derive(Debug, Default)]
struct UndecidedMessages {
    /// On how many the condition has failed, and its first error.
    failures: (u64, Option<String>),
    /// How many lack the text in their bytes, and are not text even after `decode`.
    not_text: u64,
}

/// The parts that the steps of one binding make of an original.
#[derive(Debug)]
pub(crate) struct SplitOriginal {
    pub(crate) binding: BindingKey,
    /// Whether the filter selects single parts, and not the original as a whole.
    pub(crate) is_separable: bool,
    /// The digest of each part as the store has it, and whether the part matches.
    pub(crate) parts: Vec<(PayloadDigest, bool)>,
}

impl Control {
    /// Selects the messages that contain `text`, and that the step `condition` lets pass. A message also matches if it
    /// does so after a step of its route has decoded it, or if one of its parts does.
    pub fn content_filter(
        &self,
        text: Option<TextSearch>,
        condition: Option<Arc<dyn Step>>,
    ) -> ContentFilter {
        let topology = self.running().map(|it| it.runtime.topology.current());
        let routes = topology.iter().flat_map(|it| it.routes.iter());
        ContentFilter {
            text,
            condition,
            routes: routes.filter(|it| has_step(it, reads)).cloned().collect(),
            undecided: Arc::default(),
        }
    }
}

impl ContentFilter {
    /// The same filter, whose failures do not count for this one.
    pub(crate) fn with_own_failures(&self) -> Self {
        Self {
            undecided: Arc::default(),
            ..self.clone()
        }
    }

    /// Whether the filter selects all messages.
    pub const fn is_empty(&self) -> bool {
        self.text.is_none() && self.condition.is_none()
    }

    /// A text that the bytes of each matching original contain. A scan of the archive skips the others quickly.
    pub(super) fn text_in_bytes(&self) -> Option<TextSearch> {
        let decodes = |route| has_step(route, |step| step.decodes());
        self.text
            .clone()
            .filter(|_| !self.routes.iter().any(decodes))
    }

    pub(crate) fn matches_original(&self, original: &ArchivedMessage, at: ArrivalTime) -> bool {
        let routes = self.routes.iter().filter(|it| it.takes_archived(original));
        self.matches(routes, &original.message, at)
    }

    pub(super) fn matches_stored(
        &self,
        binding: &BindingKey,
        stored: &StoredMessage,
        at: ArrivalTime,
    ) -> bool {
        self.matches(
            self.route_before_steps(binding, stored),
            &stored.message,
            at,
        )
    }

    /// The payloads of a selected original for an export: the decoded message, or else its matching parts.
    pub(crate) fn payloads_of_original(&self, it: &ArchivedMessage, at: ArrivalTime) -> Vec<Bytes> {
        let routes = self.routes.iter().filter(|route| route.takes_archived(it));
        self.payloads(routes, &it.message, at)
    }

    /// Like [`Self::payloads_of_original`], for a waiting message or a dead letter.
    pub(crate) fn payloads_of_stored(
        &self,
        binding: &BindingKey,
        stored: &StoredMessage,
        at: ArrivalTime,
    ) -> Vec<Bytes> {
        self.payloads(
            self.route_before_steps(binding, stored),
            &stored.message,
            at,
        )
    }

    /// The parts of an original, for each binding that splits it.
    pub(crate) fn split(&self, original: &ArchivedMessage, at: ArrivalTime) -> Vec<SplitOriginal> {
        let subject = subject(&original.message, at);
        let routes = self.routes.iter().filter(|it| it.takes_archived(original));
        let bindings = routes.flat_map(|route| {
            let bindings = route.keys().zip(&route.bindings);
            bindings.map(move |(key, binding)| (key, divide_steps(route, binding)))
        });
        let splitting = bindings.filter(|(_, (steps, _))| steps.iter().any(|it| it.step.splits()));
        let split = |(binding, (steps, behind)): (_, (Vec<_>, Vec<_>))| {
            let found = self.read(subject, &steps);
            // A list contains each text of its parts, so only a condition can be about the list as a whole.
            let is_about_whole = self.condition.is_some() && found.whole_matches;
            let is_separable = found.has_matching_part() && !is_about_whole;
            let digest = |part| PayloadDigest::of(&subject.as_stored(&behind, part));
            let parts = found.parts.into_iter();
            SplitOriginal {
                binding,
                is_separable,
                parts: parts
                    .map(|(part, matches)| (digest(part), matches))
                    .collect(),
            }
        };
        splitting.map(split).collect()
    }

    /// On how many messages the condition has failed since the last call, and its first error.
    pub fn take_failures(&self) -> Option<(u64, String)> {
        let (count, first) = std::mem::take(&mut self.undecided.lock().failures);
        Some((count, first?))
    }

    /// How many messages since the last call lack the text in their bytes, and could not be read as text.
    pub(crate) fn take_not_text(&self) -> u64 {
        std::mem::take(&mut self.undecided.lock().not_text)
    }

    /// The route of a stored message, if its steps have not changed the payload, and could decode or split it.
    fn route_before_steps(
        &self,
        binding: &BindingKey,
        stored: &StoredMessage,
    ) -> impl Iterator<Item = &RouteSpec> {
        let is_unchanged = stored.emitted_by().is_none()
            && (!stored.stage.is_ready() || stored.original_id().is_none());
        let route = self.routes.iter().find(|it| it.name == binding.route);
        route.filter(|_| is_unchanged).into_iter()
    }

    fn matches<'a>(
        &self,
        routes: impl Iterator<Item = &'a RouteSpec>,
        message: &Message,
        at: ArrivalTime,
    ) -> bool {
        if self.is_empty() {
            return true;
        }
        // A split makes no new text.
        let is_needed =
            |route: &&RouteSpec| self.condition.is_some() || has_step(route, |it| it.decodes());
        let (mut failure, mut is_decided, mut is_text) = (None, false, false);
        for steps in ways_to_read(routes.filter(is_needed)) {
            let found = self.read(subject(message, at), &steps);
            if found.matches() {
                return true;
            }
            is_text |= str::from_utf8(&found.whole).is_ok();
            is_decided |= found.failure.is_none();
            failure = failure.or(found.failure);
        }
        if let Some(error) = failure.filter(|_| !is_decided) {
            let (count, first) = &mut self.undecided.lock().failures;
            *count += 1;
            first.get_or_insert_with(|| error.to_string());
        } else if self.text.is_some() && !is_text {
            self.undecided.lock().not_text += 1;
        }
        false
    }

    fn payloads<'a>(
        &self,
        routes: impl Iterator<Item = &'a RouteSpec>,
        message: &Message,
        at: ArrivalTime,
    ) -> Vec<Bytes> {
        for mut steps in ways_to_read(routes).filter(|steps| !steps.is_empty()) {
            if self.condition.is_none() {
                let first_split = steps.iter().position(|it| it.step.splits());
                steps.truncate(first_split.unwrap_or(steps.len()));
            }
            let found = self.read(subject(message, at), &steps);
            if found.whole_matches {
                return vec![found.whole];
            } else if found.matches() {
                let parts = found.parts.iter().filter(|(_, matches)| *matches);
                return parts.map(|(part, _)| part.bytes().clone()).collect();
            }
        }
        vec![message.payload.clone()]
    }

    fn read(&self, subject: StepSubject<'_>, steps: &[&StepSpec]) -> MessageParts {
        let test = |payload: &Payload| self.test(subject, payload);
        subject.read(steps, &test, self.condition.is_none())
    }

    fn test(&self, subject: StepSubject<'_>, payload: &Payload) -> Result<bool, StepError> {
        let has_text = |text: &TextSearch| text.matches_with(subject.message, payload.bytes());
        match &self.condition {
            _ if !self.text.as_ref().is_none_or(has_text) => Ok(false),
            Some(step) => Ok(matches!(subject.apply(&**step, payload)?, StepOutput::Pass)),
            None => Ok(true),
        }
    }
}

const fn subject(message: &Message, received: ArrivalTime) -> StepSubject<'_> {
    StepSubject { message, received }
}

fn has_step(route: &RouteSpec, is_wanted: impl Fn(&dyn Step) -> bool) -> bool {
    let own = route.bindings.iter().flat_map(|binding| &binding.steps);
    route.steps.iter().chain(own).any(|it| is_wanted(&*it.step))
}

/// Each different list of steps that decodes or splits a message of `routes`, or else one list without steps.
fn ways_to_read<'a>(
    routes: impl Iterator<Item = &'a RouteSpec>,
) -> impl Iterator<Item = Vec<&'a StepSpec>> {
    let mut ways = routes.flat_map(|route| {
        let has_own = |binding: &&BindingSpec| binding.steps.iter().any(|it| reads(&*it.step));
        let others = route.bindings.iter().skip(1).filter(has_own);
        let bindings = route.bindings.first().into_iter().chain(others);
        bindings.map(|binding| divide_steps(route, binding).0)
    });
    [ways.next().unwrap_or_default()].into_iter().chain(ways)
}
