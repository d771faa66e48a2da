//! The contract of a step: one thing that is done to a message on its way. For the design see
//! `docs/dev/design-steps.md`.

use std::any::Any;
use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;

use crate::{
    ArrivalTime, EventTime, Message, MessageId, PayloadFormat, Timestamp, Topic, UserProperties,
};

/// The most bytes of the text of a [`StepError`].
const MAX_ERROR_BYTES: usize = 500;
/// The most messages that the steps may make of one message, for one binding.
pub const MAX_PARTS: usize = 20_000;
/// The most bytes of these messages together.
pub const MAX_PART_BYTES: u64 = 16 << 20;

/// The work that all steps of a binding may spend on a received message with this many bytes. One unit is
/// about 10 ns. A large message may take longer, but a small one cannot.
pub fn work_budget(payload_bytes: usize) -> u64 {
    (2_000_000 + 640 * payload_bytes as u64).min(64_000_000)
}

/// Filters or changes messages.
///
/// A step only decides. The bridge counts, keeps the [state](StepState), and makes a dead letter of
/// the original message if a step fails or panics. A step never sees the empty message that clears
/// a retained message.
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

    /// Whether the step uses [`StepState::durable`].
    fn durability(&self) -> Durability {
        Durability::Volatile
    }

    /// Whether it may make several messages of one.
    fn splits(&self) -> bool {
        false
    }

    /// Whether it only makes JSON of another format, and needs no state for that. A search, an export and a delete
    /// then run it on the originals in the archive.
    fn decodes(&self) -> bool {
        false
    }

    /// Whether it may correct a result, by emitting another one with the same time. The results of such a step
    /// are sent only when its state is on disk, so that a crash takes back nothing that a destination has got.
    /// Other results wait for the disk too, but for at most a second, and not while it fails.
    fn revises_results(&self) -> bool {
        false
    }

    /// Whether it holds messages back in its durable state, to send them later: see [`DurableState::encode_message`].
    /// The deletion of a retained message deletes the keys that a message of its topic has saved last.
    fn holds_messages(&self) -> bool {
        false
    }

    /// Whether the step puts the time of arrival of `input` into its output. Then a resend has to repair that
    /// output if the clock of the bridge turns out to be wrong. An alarm says no, because a resend would raise it again.
    fn outputs_arrival(&self, input: &StepInput<'_>) -> bool {
        let _ = input;
        false
    }

    /// The place of a received message among those of its sender, if the step needs them in that order. The bridge
    /// then waits briefly for a message that another one has overtaken. It asks only steps with [`Durability::Lookup`].
    fn sequence_position(&self, message: &Message) -> Option<SequencePosition> {
        let _ = message;
        None
    }

    /// Distinguishes its durable state from that of other steps of its kind in one list. If this
    /// text changes, the step begins with an empty state.
    fn state_name(&self) -> &str {
        Default::default()
    }

    /// The timer of `key` has expired, at the time `now`. The key has no timer any more.
    ///
    /// # Errors
    /// The error is logged, and the changes of this call are undone.
    fn on_timer(
        &self,
        key: &[u8],
        now: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let _ = (key, now, state);
        Ok(())
    }

    /// The step gets no more messages, because its route or binding is retired. It emits the
    /// pending results of `key`. The key is deleted afterwards.
    ///
    /// # Errors
    /// The error is logged.
    fn on_end(&self, key: &[u8], state: &mut dyn DurableState) -> Result<(), StepError> {
        let _ = (key, state);
        Ok(())
    }

    /// The timer that the step would start for `key` now, if it has saved `value` there. A longer timer is from other
    /// settings, and is shortened.
    fn longest_timer(&self, key: &[u8], value: &Bytes) -> Option<Duration> {
        let _ = (key, value);
        None
    }

    /// The alarm that is raised now, if the step has saved `value` under `key` for one.
    fn raised_alarm(&self, key: &[u8], value: &[u8]) -> Option<RaisedAlarm> {
        let _ = (key, value);
        None
    }

    /// A digest of the files that the step has read when it was built. A reload compares it.
    fn files_digest(&self) -> &[u8] {
        &[]
    }
}

/// What a step keeps across a restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durability {
    /// Nothing.
    Volatile,
    /// State for results, such as sums. The step sends results in place of its messages, so it also
    /// drops the clearing of a retained message.
    Results,
    /// State for reading later messages, such as their names and types. Its changes are kept also if the
    /// step fails on the message, because that message may have shown that the state is out of date.
    Lookup,
    /// State that the step can also keep in memory, at the price of forgetting it at a restart. The step gets no
    /// [`DurableState`] if replicas share its messages, and losing the state needs no confirmation.
    Optional,
}

/// The place of a message among those that one sender has numbered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SequencePosition {
    /// A digest of the sender's name.
    pub sender: u64,
    /// The number after 255 is 0. A message without a number ends the wait for earlier ones.
    pub number: Option<u8>,
    /// When it was sent, in any unit of the sender's clock.
    pub time: Option<u64>,
    /// Whether the sender begins to count anew with it.
    pub begins: bool,
}

/// How a message has come to the steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepArrivalKind {
    /// For the first time.
    First,
    /// The source says that it delivers it again, so the steps may have seen it: see [`DurableState::has_seen`].
    Repeated,
    /// Its source cannot tell whether it is new. Most such messages are.
    Unmarked,
    /// It is a retained message that the broker has sent because the bridge subscribed. It may be
    /// of any age.
    Replayed,
    /// An operator has redriven or injected it, for one binding. It is out of order, so its changes of
    /// the [`DurableState`] and its emitted results are discarded.
    Redriven,
}

/// The message that a step gets.
#[derive(Debug, Clone, Copy)]
pub struct StepInput<'a> {
    /// The topic at the source.
    pub topic: &'a Topic,
    /// The headers; in MQTT 5, the user properties. Of an HTTP request, only those that the routes of its
    /// source name.
    pub headers: &'a UserProperties,
    /// When the bridge received the message.
    pub received: ArrivalTime,
    /// Whether it is new, repeated or redriven.
    pub arrival: StepArrivalKind,
    /// The payload, as the step before has left it.
    pub payload: &'a Payload,
    /// Whether the message is a result that replaces an earlier one with its key and time, if there is one.
    pub is_revision: bool,
    /// Whether the message is the state of its topic: it has the retain flag, or a binding adds that flag.
    pub is_retained: bool,
    /// What is left of the [`work_budget`] of the received message, which the parts of a split share. A
    /// step whose work depends on the payload takes from it, and fails if it is used up.
    pub work_left: &'a Cell<u64>,
}

/// What a step does with a message.
#[derive(Debug, Clone)]
pub enum StepOutput {
    /// The message goes on unchanged.
    Pass,
    /// The message ends here.
    Drop,
    /// The message ends here, as a part of the result with this id, which the step emits later.
    Merge(MessageId),
    /// One message goes on for each of these payloads. No payload at all is a failure.
    Replace(Vec<Payload>),
}

/// The bytes of a message, and the value that a step has parsed from them. Clones share both.
#[derive(Clone)]
pub struct Payload {
    bytes: Bytes,
    parsed: Rc<OnceCell<Rc<dyn Any>>>,
    /// The reading's own time. Payloads that a step makes of this one inherit it.
    pub time: Option<EventTime>,
    /// The device's time is implausible, and `on_wrong_clock` is not set, so `aggregate` rejects this
    /// reading. Payloads that a step makes of this one inherit that.
    pub has_wrong_time: bool,
    /// The message expires at this time. Payloads that a step makes of this one inherit it.
    pub deadline: Option<EventTime>,
    /// The format of the bytes, if a step has written them.
    pub format: Option<OutputFormat>,
}

/// The format of a payload that a step has written. It corrects the content type of the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutputFormat {
    /// JSON.
    Json,
    /// Any other format, so the message loses its content type.
    Other,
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

    /// Reports a fault of `device`. The bridge shows it as a condition.
    fn report(&mut self, fault: DeviceFault, device: &str) {
        let _ = (fault, device);
    }

    /// The state that survives a restart.
    ///
    /// # Errors
    /// The [`Step::durability`] is volatile.
    fn durable(&mut self) -> Result<&mut dyn DurableState, StepError> {
        Err(StepError::new("the step has no durable state"))
    }
}

/// What a step has noticed of a device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeviceFault {
    /// The time of a reading cannot be right.
    WrongClock,
    /// A value of its counter is left out.
    Outlier,
    /// Its counter has begun again at 0.
    Reset,
}

/// What one step keeps across restarts, by key. Nothing is forgotten unless the step deletes it.
///
/// ```text
///  message ─► apply ─► changes and unsettled results are on disk ─► source is acknowledged
/// ```
///
/// The changes and the results of one message take effect together, and not at all if the step fails
/// on one of its parts. After a crash, a result may be sent twice.
pub trait DurableState {
    /// What the step has saved last under `key`. It may be from a step with other settings.
    fn load(&self, key: &[u8]) -> Option<Bytes>;

    /// Whether an equal message has changed this state before: one that came with the same topic and
    /// payload, and has the same own time. The latest 100,000 messages are remembered, together with their changes.
    ///
    /// For [`Durability::Results`], this is `false` for a message without a time of its own.
    fn has_seen(&self) -> bool;

    /// Saves `value` under `key`, and starts or removes the timer of the key. Saving the same value again
    /// needs a write only now and then, for its timer.
    ///
    /// A timer pauses while the source is away or behind, also across a restart. It expires only when the
    /// source has been read up to that moment.
    ///
    /// # Errors
    /// The memory budget has no room for it.
    fn save(&mut self, key: &[u8], value: Bytes, timer: Option<Duration>) -> Result<(), StepError>;

    /// Deletes `key` and its timer.
    fn delete(&mut self, key: &[u8]);

    /// An id for a result. It depends only on the route, the step, `name` and `time`.
    fn result_id(&self, name: &[u8], time: EventTime) -> MessageId;

    /// Sends a new message through the later steps. It has QoS 1, no headers, and the topic of the
    /// message; for a timer, that is the last message that has saved the key.
    fn emit(&mut self, id: MessageId, payload: Payload, basis: Option<ResultBasis>);

    /// The present message with `payload`, as bytes that the step can save. They have its QoS, its retain flag, its
    /// properties and its times. `None` unless the step [holds messages](Step::holds_messages), and for a timer.
    fn encode_message(&self, payload: &Payload) -> Option<Vec<u8>> {
        let _ = payload;
        None
    }

    /// Sends a message from [`Self::encode_message`] through the later steps, with the topic that [`Self::emit`]
    /// uses. No later message of the source can overtake it.
    fn release_message(&mut self, encoded: &[u8]) {
        let _ = encoded;
    }
}

/// Which readings a result depends on. A resend sends it only if the archive has all of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResultBasis {
    /// The own time of the earliest one.
    pub since: EventTime,
    /// For how much longer a reading may come and correct the result.
    pub lateness: Duration,
    /// Names its window in all revisions: the id of its first result.
    pub window: MessageId,
    /// The other windows whose readings give the values at the borders of this one.
    pub neighbours: BTreeSet<MessageId>,
}

/// An alarm that is raised now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaisedAlarm {
    /// What it is about, such as the topic of a sensor.
    pub key: String,
    /// Why it is raised: `condition` or `silence`.
    pub cause: &'static str,
    /// When it was raised; `None` for a silence that version 0.1.0 has raised.
    pub since: Option<EventTime>,
}

/// A value in a [`StepState`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remembered {
    /// The value.
    pub value: Bytes,
    /// How long ago the step remembered it, on the monotonic clock. For readings with a time of their own,
    /// it is the distance between these times, in either direction.
    pub age: Duration,
    /// The message for which the step remembered it may have become a dead letter, or a policy may have dropped it.
    pub is_undelivered: bool,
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

// === impl StepInput ===

impl StepInput<'_> {
    /// The reading's own time, or else when it was received.
    pub fn time(&self) -> EventTime {
        self.payload.time.unwrap_or(self.received.time.into())
    }

    /// The latest own time that a reading may have. There is no limit while the clock of the bridge is known to be
    /// behind (I42).
    pub fn latest_plausible(&self) -> EventTime {
        match self.received.estimate {
            Some(_) => EventTime::from_nanos(u64::MAX),
            None => EventTime::from(self.received.time).after(EventTime::MAX_AHEAD),
        }
    }

    /// Whether the reading has another time than that of its arrival.
    pub fn has_own_time(&self) -> bool {
        self.time() != self.received.time.into()
    }
}

// === impl Payload ===

impl Payload {
    /// A payload that no step has parsed yet.
    pub fn new(bytes: impl Into<Bytes>) -> Self {
        Self {
            bytes: bytes.into(),
            parsed: Rc::default(),
            time: None,
            has_wrong_time: false,
            deadline: None,
            format: None,
        }
    }

    /// A payload that was written from `value`, so that the next step need not parse it.
    pub fn with_parsed<T: 'static>(bytes: impl Into<Bytes>, value: T) -> Self {
        Self {
            parsed: Rc::new(OnceCell::from(Rc::new(value) as Rc<dyn Any>)),
            ..Self::new(bytes)
        }
    }

    /// The same payload, which a step has written in this format.
    #[must_use]
    pub const fn in_format(mut self, format: OutputFormat) -> Self {
        self.format = Some(format);
        self
    }

    /// Takes over what the earlier steps have found out about `input`, of which a step has made this payload.
    pub fn inherit(&mut self, input: &Self) {
        self.time = self.time.or(input.time);
        self.has_wrong_time |= input.has_wrong_time;
        self.deadline = self.deadline.or(input.deadline);
        self.format = self.format.or(input.format);
    }

    /// Makes this the payload of a message that has arrived at `received`, and corrects the properties that
    /// describe it.
    pub fn write_to(&self, message: &mut Message, received: Timestamp) {
        message.payload = self.bytes.clone();
        let properties = &mut message.properties;
        match (self.format, &mut properties.content_type) {
            (Some(OutputFormat::Json), Some(name)) if !is_json_type(name) => {
                "application/json".clone_into(name);
            }
            (Some(OutputFormat::Other), name) => *name = None,
            _ => {}
        }
        // A broker may refuse a payload that is not what its format says (MQTT 5 §3.3.2.3.2).
        if properties.payload_format == Some(PayloadFormat::Utf8)
            && str::from_utf8(&self.bytes).is_err()
        {
            properties.payload_format = None;
        }
        if let Some(deadline) = self.deadline {
            // An expiry has whole seconds, and must not end after the deadline.
            let left = u32::try_from(deadline.since(received.into()).as_secs()).unwrap_or(u32::MAX);
            let earlier = properties.message_expiry.unwrap_or(u32::MAX);
            properties.message_expiry = Some(left.min(earlier));
        }
    }

    /// The same payload with a time of its own.
    #[must_use]
    pub const fn at(mut self, time: EventTime) -> Self {
        self.time = Some(time);
        self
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

/// Whether a content type names JSON in UTF-8, as `application/json` and `application/geo+json` do.
fn is_json_type(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let (media_type, parameters) = name.split_once(';').unwrap_or((&name, ""));
    let media_type = media_type.trim();
    (media_type == "application/json" || media_type.ends_with("+json"))
        && (!parameters.contains("charset") || parameters.contains("utf-8"))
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
    /// An id keeps this many bytes of the name of a kind of step.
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

    /// Names the state of a step, wherever the step is in its list. The position is 1 if the step
    /// [holds messages](Step::holds_messages), and otherwise 0.
    pub fn of_state(of_binding: bool, holds_messages: bool, name: &str) -> Self {
        Self::new(of_binding, holds_messages.into(), name)
    }

    /// For an id from [`Self::of_state`]: whether the step holds messages.
    pub const fn holds_messages(self) -> bool {
        self.position == 1
    }

    /// Whether the step is in the list of a binding.
    pub const fn is_of_binding(self) -> bool {
        self.of_binding
    }

    /// The name of its kind.
    pub fn kind(&self) -> &str {
        str::from_utf8(&self.kind)
            .unwrap_or_default()
            .trim_end_matches('\0')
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
        write!(f, "{owner}.{}.{}", self.position, self.kind())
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
