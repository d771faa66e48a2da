//! Selects messages by what they say: as they were received, decoded, or in one of their parts.

use std::collections::HashMap;
use std::sync::Arc;

use bridge_core::{
    ArrivalTime, BindingKey, Bytes, Message, Payload, Step, StepError, StepOutput, StoredMessage,
};
use bridge_runtime::{BindingSpec, RouteSpec, StepSpec};
use bridge_trail::{ArchivedMessage, PayloadDigest, TextSearch};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::parts::{DividedSteps, MessageParts, StepSubject, decodes_or_splits, divide_steps};
use crate::Control;

/// Selects messages by what they say. The default selects all.
#[derive(Debug, Clone, Default)]
pub struct ContentFilter {
    text: Option<TextSearch>,
    condition: Option<Arc<dyn Step>>,
    /// The routes that decode or split their messages.
    routes: Arc<[RouteSpec]>,
    looks_into_lists: bool,
    undecided: Arc<Mutex<UndecidedMessages>>,
}

/// The messages of which the filter could not say whether they match.
#[derive(Debug, Default)]
struct UndecidedMessages {
    /// On how many the condition has failed, and its first error.
    failures: (u64, Option<String>),
    doubtful: DoubtfulMessages,
}

/// The numbers of messages that do not match, but may still be meant.
#[derive(Debug, Default)]
pub(crate) struct DoubtfulMessages {
    /// They lack the text in their bytes, and are not text even after `decode`.
    pub(crate) not_text: u64,
    /// The condition is true for an object inside them, but no step makes a part of that object.
    pub(crate) with_matching_item: u64,
}

/// The parts that the steps of one binding make of an original.
#[derive(Debug)]
pub(crate) struct SplitOriginal {
    /// Whether the filter selects single parts, and not the original as a whole.
    pub(crate) is_separable: bool,
    /// The digest of each part as the store has it, and whether the part matches.
    pub(crate) parts: Vec<(PayloadDigest, bool)>,
    /// Whether a list in the original has more objects than there are parts, so that the split has left some out.
    pub(crate) omits_items: bool,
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
            routes: routes
                .filter(|it| has_step(it, decodes_or_splits))
                .cloned()
                .collect(),
            looks_into_lists: false,
            undecided: Arc::default(),
        }
    }
}

impl ContentFilter {
    /// The same filter, whose failures do not count for this one.
    pub(crate) fn with_own_failures(&self) -> Self {
        Self {
            looks_into_lists: false,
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

    pub(crate) fn matches_stored(
        &self,
        binding: &BindingKey,
        stored: &StoredMessage,
        at: ArrivalTime,
    ) -> bool {
        // A binding that does not decode has the payload of one that does.
        let route = self.routes.iter().filter(|it| it.name == binding.route);
        self.matches(
            route.filter(|_| is_as_received(stored)),
            &stored.message,
            at,
        )
    }

    /// The payloads of a selected message for an export, as the bindings read it for which `reads_it` is true. These are the parts of a split
    /// if `wants_parts`, or if the filter matches only some parts. Otherwise it is the decoded message.
    /// The error says why a split has not made all parts, unless [`Self::take_failures`] has that.
    pub(crate) fn payloads(
        &self,
        subject: StepSubject<'_>,
        reads_it: &dyn Fn(&RouteSpec, &BindingKey) -> bool,
        wants_parts: bool,
    ) -> (Vec<Bytes>, Option<StepError>) {
        let (mut whole, mut parts, mut error) = (None, Vec::new(), None);
        for (_, (steps, _)) in self.bindings(reads_it).filter(|(_, it)| !it.0.is_empty()) {
            let found = self.read(subject, &steps);
            let has_some =
                found.has_matching_part() && (self.condition.is_none() || !found.whole_matches);
            if !found.parts.is_empty() && (wants_parts || has_some && self.condition.is_some()) {
                let own = found
                    .parts
                    .iter()
                    .filter(|(_, it)| *it || !has_some && found.whole_matches);
                add_new_parts(&mut parts, own.map(|(part, _)| part.bytes().clone()));
            }
            if wants_parts && (self.condition.is_none() || found.whole_matches) {
                error = error.or(found.split_error);
            }
            whole.get_or_insert(found.whole);
        }
        if parts.is_empty() && error.is_none() {
            parts.push(whole.unwrap_or_else(|| subject.message.payload.clone()));
        }
        (parts, error)
    }

    /// The wanted bindings of the routes that decode or split, each with its [divided](divide_steps) steps.
    fn bindings<'a>(
        &'a self,
        is_wanted: &'a dyn Fn(&RouteSpec, &BindingKey) -> bool,
    ) -> impl Iterator<Item = (BindingKey, DividedSteps<'a>)> {
        self.routes.iter().flat_map(move |route| {
            let bindings = route.keys().zip(&route.bindings);
            let wanted = bindings.filter(move |(key, _)| is_wanted(route, key));
            wanted.map(move |(key, binding)| (key, divide_steps(route, binding)))
        })
    }

    /// The parts of an original, for each binding that splits it.
    pub(crate) fn split(&self, original: &ArchivedMessage, at: ArrivalTime) -> Vec<SplitOriginal> {
        let subject = subject(&original.message, at);
        let takes = |route: &RouteSpec, _: &BindingKey| route.takes_archived(original);
        let bindings = self.bindings(&takes);
        let splitting = bindings.filter(|(_, (steps, _))| steps.iter().any(|it| it.step.splits()));
        let split = |(_, (steps, behind)): (_, DividedSteps<'_>)| {
            let found = self.read(subject, &steps);
            let is_separable = found.has_matching_part() && !self.is_about_whole(&found);
            let digest = |part| PayloadDigest::of(&subject.as_stored(&behind, part));
            let omits_items = is_separable && longest_list(&found.whole) > found.parts.len();
            let parts = found.parts.into_iter();
            SplitOriginal {
                is_separable,
                omits_items,
                parts: parts
                    .map(|(part, matches)| (digest(part), matches))
                    .collect(),
            }
        };
        splitting.map(split).collect()
    }

    /// Whether the filter matches something outside the parts of a list, which may then concern all of them.
    fn is_about_whole(&self, found: &MessageParts) -> bool {
        match &self.text {
            // A list contains each text of its parts.
            Some(text) if self.condition.is_none() => {
                let in_parts = found
                    .parts
                    .iter()
                    .map(|(part, _)| text.count_in(part.bytes()));
                text.count_in(&found.whole) != in_parts.sum::<usize>()
            }
            _ => found.whole_matches,
        }
    }

    /// On how many messages the condition has failed since the last call, and its first error.
    pub fn take_failures(&self) -> Option<(u64, String)> {
        let (count, first) = std::mem::take(&mut self.undecided.lock().failures);
        Some((count, first?))
    }

    /// The same filter, which also looks into the lists of the messages that it does not select: see [`Self::take_doubts`].
    pub(crate) fn with_doubts(self) -> Self {
        Self {
            looks_into_lists: true,
            ..self
        }
    }

    /// The messages since the last call that do not match, but may still be meant.
    pub(crate) fn take_doubts(&self) -> DoubtfulMessages {
        std::mem::take(&mut self.undecided.lock().doubtful)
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
        let subject = subject(message, at);
        let chains = step_chains(routes.filter(is_needed));
        let found: Vec<_> = chains.map(|steps| self.read(subject, &steps)).collect();
        let matches = found.iter().any(MessageParts::matches);
        let of_parts = found
            .iter()
            .filter(|it| !it.whole_matches)
            .find_map(|it| it.split_error.as_ref().or(it.part_error.as_ref()));
        let of_whole: Option<Vec<_>> = found.iter().map(|it| it.whole_error.as_ref()).collect();
        let of_whole = of_whole.and_then(|mut all| all.pop()).filter(|_| !matches);
        if let Some(error) = of_parts.filter(|_| self.condition.is_some()).or(of_whole) {
            let (count, first) = &mut self.undecided.lock().failures;
            *count += 1;
            first.get_or_insert_with(|| error.to_string());
        } else if !matches && self.looks_into_lists {
            let mut wholes = found.iter().map(|it| &it.whole);
            let is_binary =
                self.text.is_some() && wholes.clone().all(|it| str::from_utf8(it).is_err());
            let has_item = !is_binary && wholes.any(|it| self.matches_item_of(subject, it));
            let doubtful = &mut self.undecided.lock().doubtful;
            doubtful.not_text += u64::from(is_binary);
            doubtful.with_matching_item += u64::from(has_item);
        }
        matches
    }

    /// Whether the condition is true for an object inside `payload`. A condition that is true for `{}` says
    /// nothing about such an object.
    fn matches_item_of(&self, subject: StepSubject<'_>, payload: &[u8]) -> bool {
        let is_true =
            |item: &Value| self.test(subject, &Payload::new(item.to_string())) == Ok(true);
        if self.condition.is_none() || !payload.iter().skip(1).any(|byte| *byte == b'{') {
            return false;
        }
        let document: Value = serde_json::from_slice(payload).unwrap_or_default();
        let mut objects = inner_values(&document).filter(|it| it.is_object());
        objects.any(is_true) && !is_true(&json!({}))
    }

    fn read(&self, subject: StepSubject<'_>, steps: &[&StepSpec]) -> MessageParts {
        subject.read(steps, &|payload| self.test(subject, payload))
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

/// All values inside a document, at any depth.
fn inner_values(document: &Value) -> impl Iterator<Item = &Value> {
    let mut left = vec![document];
    let all = std::iter::from_fn(move || {
        let value = left.pop()?;
        left.extend(value.as_array().into_iter().flatten());
        left.extend(value.as_object().into_iter().flat_map(|it| it.values()));
        Some(value)
    });
    all.skip(1)
}

/// The most objects that one list in a payload of JSON has.
fn longest_list(payload: &[u8]) -> usize {
    let document: Value = serde_json::from_slice(payload).unwrap_or_default();
    let lists = inner_values(&document)
        .chain([&document])
        .filter_map(Value::as_array);
    let objects = lists.map(|list| list.iter().filter(|it| it.is_object()).count());
    objects.max().unwrap_or_default()
}

/// Adds the parts of one binding that the `known` ones of other bindings lack. A list may well have a part twice.
fn add_new_parts(known: &mut Vec<Bytes>, parts: impl Iterator<Item = Bytes>) {
    let mut unused = HashMap::<Bytes, usize>::new();
    for part in &*known {
        *unused.entry(part.clone()).or_default() += 1;
    }
    for part in parts {
        match unused.get_mut(&part) {
            Some(count @ 1..) => *count -= 1,
            _ => known.push(part),
        }
    }
}

/// Whether no step has changed the payload of a stored message.
pub(crate) fn is_as_received(stored: &StoredMessage) -> bool {
    stored.emitted_by().is_none() && (!stored.stage.is_ready() || stored.original_id().is_none())
}

const fn subject(message: &Message, received: ArrivalTime) -> StepSubject<'_> {
    StepSubject { message, received }
}

fn has_step(route: &RouteSpec, is_wanted: impl Fn(&dyn Step) -> bool) -> bool {
    let own = route.bindings.iter().flat_map(|binding| &binding.steps);
    route.steps.iter().chain(own).any(|it| is_wanted(&*it.step))
}

/// Each different list of steps that decodes or splits a message of `routes`, or else one list without steps.
fn step_chains<'a>(
    routes: impl Iterator<Item = &'a RouteSpec>,
) -> impl Iterator<Item = Vec<&'a StepSpec>> {
    let mut chains = routes.flat_map(|route| {
        let has_own =
            |binding: &&BindingSpec| binding.steps.iter().any(|it| decodes_or_splits(&*it.step));
        let others = route.bindings.iter().skip(1).filter(has_own);
        let bindings = route.bindings.first().into_iter().chain(others);
        bindings.map(|binding| divide_steps(route, binding).0)
    });
    [chains.next().unwrap_or_default()]
        .into_iter()
        .chain(chains)
}
