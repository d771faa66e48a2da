//! The contract of a step: one thing that is done to a message on its way. For the design see
//! `docs/adr/0048-steps-run-before-the-store.md`.

use std::any::Any;
use std::cell::{Cell, OnceCell};
use std::fmt;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;

use crate::{Timestamp, Topic, UserProperties};

/// The most bytes of the text of a [`StepError`].
const MAX_ERROR_BYTES: usize = 500;

/// Filters or changes messages.
///
/// A step only decides. The bridge counts, keeps the [state](StepState), and makes a dead letter of
/// the original message if a step fails or panics. A step never sees the empty message that clears a
/// retained value.
///
/// Promises of an implementation:
/// - It does no I/O, and returns within milliseconds for any payload: all routes may share a thread.
/// - It keeps nothing about a message in itself. A message may be delivered again, and the bridge
///   can only undo what is in the [`StepState`].
pub trait Step: Send + Sync + fmt::Debug {
    /// Decides what becomes of one message.
    ///
    /// # Errors
    /// The step cannot process this message.
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError>;
}

/// The message that a step gets.
#[derive(Debug, Clone, Copy)]
pub struct StepInput<'a> {
    /// The topic at the source.
    pub topic: &'a Topic,
    /// The headers; in MQTT 5, the user properties.
    pub headers: &'a UserProperties,
    /// When the bridge received the message.
    pub received: Timestamp,
    /// The payload, as the step before has left it.
    pub payload: &'a Payload,
    /// The work that all steps have spent on the received message, also on the other parts of a
    /// split. It begins at 0. A step whose work depends on the payload adds to it, and fails above
    /// its limit.
    pub work: &'a Cell<u64>,
}

/// What a step does with a message.
#[derive(Debug, Clone)]
pub enum StepOutput {
    /// The message goes on unchanged.
    Pass,
    /// The message ends here.
    Drop,
    /// One message goes on for each of these payloads. No payload at all is a failure.
    Replace(Vec<Payload>),
}

/// The bytes of a message, and the value that a step has parsed from them. Clones share both.
#[derive(Clone)]
pub struct Payload {
    bytes: Bytes,
    parsed: Rc<OnceCell<Rc<dyn Any>>>,
}

/// What one step of the configuration remembers, by key.
///
/// The state is in memory and has a limit, so any key may be forgotten at any time. Then the step
/// should let the message pass. If a step drops a message after it has recalled an earlier one, the
/// source is acknowledged only when the earlier message has settled. If that message is left with
/// its source, the state forgets it.
pub trait StepState {
    /// What the step has remembered last under `key`.
    fn recall(&mut self, key: &[u8]) -> Option<Remembered>;

    /// Remembers `value` under `key`. A key of any length takes 16 bytes.
    fn remember(&mut self, key: &[u8], value: Bytes);
}

/// A value in a [`StepState`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remembered {
    /// The value.
    pub value: Bytes,
    /// How long ago the step remembered it, on the monotonic clock.
    pub age: Duration,
}

/// Why a step cannot process a message. The dead letter and the log show the text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct StepError(String);

/// What is wrong with the settings of a step.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct InvalidStep {
    /// The field; `None` for the settings as a whole.
    pub field: Option<&'static str>,
    /// The wrong bytes in the text of the field; `None` for the whole text.
    pub range: Option<Range<usize>>,
    /// What is wrong.
    pub message: String,
    /// What would be right; it may be empty.
    pub remedy: String,
}

/// Names a step in the configuration of one binding: `route.1.filter` is the first step of its
/// route, and `binding.2.on_change` is its own second step.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct StepId {
    of_binding: bool,
    position: u8,
    /// Filled up with zeros.
    kind: [u8; Self::MAX_KIND_BYTES],
}

// === impl Payload ===

impl Payload {
    /// A payload that no step has parsed yet.
    pub fn new(bytes: impl Into<Bytes>) -> Self {
        Self {
            bytes: bytes.into(),
            parsed: Rc::default(),
        }
    }

    /// A payload that was written from `value`, so that the next step need not parse it.
    pub fn with_parsed<T: 'static>(bytes: impl Into<Bytes>, value: T) -> Self {
        Self {
            bytes: bytes.into(),
            parsed: Rc::new(OnceCell::from(Rc::new(value) as Rc<dyn Any>)),
        }
    }

    /// The bytes.
    pub const fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The parsed payload. The first result is kept for all later steps that ask for the same type.
    ///
    /// # Errors
    /// The error of `parse`.
    pub fn parsed<T: 'static, E>(
        &self,
        parse: impl FnOnce(&Bytes) -> Result<T, E>,
    ) -> Result<Rc<T>, E> {
        if let Some(Ok(known)) = self.parsed.get().cloned().map(Rc::downcast) {
            return Ok(known);
        }
        let value = Rc::new(parse(&self.bytes)?);
        self.parsed.get_or_init(|| value.clone());
        Ok(value)
    }
}

impl fmt::Debug for Payload {
    /// Shows only the length: the payload may be large or secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Payload({} bytes)", self.bytes.len())
    }
}

// === impl StepError ===

impl StepError {
    /// An error with the first 500 bytes of `why`. Control characters become spaces.
    pub fn new(why: impl fmt::Display) -> Self {
        let mut text = String::new();
        for letter in why.to_string().chars() {
            if text.len() >= MAX_ERROR_BYTES {
                text.push('…');
                break;
            }
            text.push(if letter.is_control() { ' ' } else { letter });
        }
        Self(text)
    }
}

// === impl InvalidStep ===

impl InvalidStep {
    /// An error in the settings as a whole.
    pub fn new(message: impl fmt::Display, remedy: impl fmt::Display) -> Self {
        Self {
            field: None,
            range: None,
            message: message.to_string(),
            remedy: remedy.to_string(),
        }
    }

    /// The error is in this field.
    #[must_use]
    pub const fn in_field(mut self, field: &'static str) -> Self {
        self.field = Some(field);
        self
    }

    /// The error is in these bytes of the text.
    #[must_use]
    pub const fn at(mut self, range: Range<usize>) -> Self {
        self.range = Some(range);
        self
    }
}

// === impl StepId ===

impl StepId {
    /// An id keeps so many bytes of the name of a kind of step.
    pub(crate) const MAX_KIND_BYTES: usize = 20;

    /// The step at `position` in the list of a route or a binding; the first one has position 1.
    pub fn new(of_binding: bool, position: u8, name: &str) -> Self {
        let mut kind = [0; Self::MAX_KIND_BYTES];
        for (place, letter) in kind.iter_mut().zip(name.bytes().filter(u8::is_ascii)) {
            *place = letter;
        }
        Self {
            of_binding,
            position,
            kind,
        }
    }

    /// Reads the text that `Display` writes.
    pub fn parse(text: &str) -> Option<Self> {
        let (owner, rest) = text.split_once('.')?;
        let (position, kind) = rest.split_once('.')?;
        let id = Self::new(owner == "binding", position.parse().ok()?, kind);
        (id.to_string() == text).then_some(id)
    }
}

impl fmt::Display for StepId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let owner = if self.of_binding { "binding" } else { "route" };
        let kind = String::from_utf8_lossy(&self.kind);
        let kind = kind.trim_end_matches('\0');
        write!(f, "{owner}.{}.{kind}", self.position)
    }
}

impl fmt::Debug for StepId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_is_parsed_once_for_all_its_clones() {
        let (payload, calls) = (Payload::new("7"), Cell::new(0));
        let length = |bytes: &Bytes| {
            calls.set(calls.get() + 1);
            Ok::<_, ()>(bytes.len())
        };
        assert_eq!(payload.clone().parsed(length), Ok(Rc::new(1)));
        assert_eq!(payload.parsed(|_| Ok::<_, ()>('x')), Ok(Rc::new('x')));
        assert_eq!((payload.parsed(length), calls.get()), (Ok(Rc::new(1)), 1));
    }

    #[test]
    fn the_id_of_a_step_reads_back() {
        let id = StepId::new(true, 2, "on_change");
        assert_eq!(id.to_string(), "binding.2.on_change");
        assert_eq!(StepId::parse("binding.2.on_change"), Some(id));
        assert_eq!(StepId::parse("other.2.on_change"), None);
    }
}
