//! Which trace a message belongs to, and which span in it is the bridge's.
//!
//! Both are computed from the stored message and the name of the binding. So the bridge remembers nothing for them, and
//! a restart changes nothing. <https://www.w3.org/TR/trace-context/> defines the two user properties.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use bridge_core::{BindingKey, StoredMessage, UserProperties};

const PARENT: &str = "traceparent";
const STATE: &str = "tracestate";
/// The bit of the flags that says that the spans of this trace are recorded.
const SAMPLED: u8 = 1;

/// The ids of the bridge's span for one message at one binding, as hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Context {
    pub(super) trace: String,
    pub(super) span: String,
    /// The span that sent the message to the bridge.
    pub(super) parent: Option<String>,
    flags: u8,
}

impl Context {
    /// The ids for `stored` at `binding`. If the sender names no trace, the id of the message is the id of a new one.
    pub(super) fn of(stored: &StoredMessage, binding: &BindingKey) -> Self {
        let mut hasher = DefaultHasher::new();
        (stored.id, binding).hash(&mut hasher);
        // An id of zeros is not valid.
        let span = format!("{:016x}", hasher.finish().max(1));
        match value(stored, PARENT).and_then(parse) {
            Some((trace, parent, flags)) => Self {
                trace: trace.to_owned(),
                span,
                parent: Some(parent.to_owned()),
                flags,
            },
            None => Self {
                trace: format!("{:032x}", u128::from_be_bytes(stored.id.to_bytes())),
                span,
                parent: None,
                flags: SAMPLED,
            },
        }
    }

    /// Whether the spans of this trace are recorded.
    pub(super) const fn is_sampled(&self) -> bool {
        self.flags & SAMPLED != 0
    }
}

/// Names the bridge's span in the user properties `pairs` of a message that goes to `binding`. So the spans of its
/// consumers become children of the bridge's span. A message whose trace is not recorded keeps its properties.
pub(crate) fn propagate(stored: &StoredMessage, binding: &BindingKey, pairs: &mut UserProperties) {
    let context = Context::of(stored, binding);
    if !context.is_sampled() {
        return;
    }
    // The state belongs to the trace of the sender.
    let is_new = context.parent.is_none();
    pairs.remove(|name| name == PARENT || (is_new && name == STATE));
    let Context {
        trace, span, flags, ..
    } = context;
    pairs.push(PARENT, &format!("00-{trace}-{span}-{flags:02x}"));
}

/// The state that the sender gave the trace, which the exported span repeats.
pub(super) fn state(stored: &StoredMessage) -> Option<&str> {
    value(stored, STATE)
}

fn value<'a>(stored: &'a StoredMessage, name: &str) -> Option<&'a str> {
    stored.message.properties.user_properties.get(name)
}

/// The trace, the span and the flags of a `traceparent`, if it is valid. Later versions may add fields at the end.
fn parse(text: &str) -> Option<(&str, &str, u8)> {
    let mut fields = text.split('-');
    let mut hex = |length| {
        let digits = |field: &&str| {
            let is_hex = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
            field.len() == length && field.bytes().all(is_hex)
        };
        fields.next().filter(digits)
    };
    let (version, trace, span, flags) = (hex(2)?, hex(32)?, hex(16)?, hex(2)?);
    let is_zero = |id: &str| id.bytes().all(|digit| digit == b'0');
    let has_more = fields.next().is_some();
    if version == "ff" || (version == "00" && has_more) || is_zero(trace) || is_zero(span) {
        return None;
    }
    Some((trace, span, u8::from_str_radix(flags, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use bridge_core::MessageStage;
    use bridge_core::{Message, MessageId, Name, Timestamp, Topic};

    use super::*;

    const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
    const SPAN: &str = "00f067aa0ba902b7";

    fn stored(pairs: &[(&str, &str)]) -> StoredMessage {
        let received = Timestamp::from_millis(1_764_486_000_000);
        let mut message = Message::new(Topic::parse("t").unwrap(), "x");
        let pairs = pairs.iter();
        message.properties.user_properties = pairs
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect();
        StoredMessage {
            id: MessageId::new(received, [7; 10]),
            cause: None,
            original: None,
            exchange: None,
            stage: MessageStage::Ready,
            session: Name::parse("plant").unwrap(),
            received,
            message,
        }
    }

    fn sent(stored: &StoredMessage, binding: &str) -> Vec<(String, String)> {
        let mut pairs = stored.message.properties.user_properties.clone();
        propagate(stored, &binding.parse().unwrap(), &mut pairs);
        pairs.to_vec()
    }

    #[test]
    fn a_message_without_a_trace_begins_one_that_has_its_id() {
        let stored = stored(&[("a", "1"), (STATE, "x=1")]);
        let [of_a, of_b] =
            ["all/a", "all/b"].map(|key| Context::of(&stored, &key.parse().unwrap()));
        assert_eq!(of_a.trace, stored.id.to_string().replace('-', ""));
        assert_eq!((&of_a.trace, &of_a.parent), (&of_b.trace, &None));
        assert_ne!(of_a.span, of_b.span);
        let named = format!("00-{}-{}-01", of_a.trace, of_a.span);
        let expected = [("a".to_owned(), "1".to_owned()), (PARENT.to_owned(), named)];
        assert_eq!(sent(&stored, "all/a"), expected);
    }

    #[test]
    fn a_trace_goes_on_with_its_state_and_flags() {
        let parent = format!("00-{TRACE}-{SPAN}-03");
        let stored = stored(&[(PARENT, &parent), (STATE, "x=1")]);
        let context = Context::of(&stored, &"all/a".parse().unwrap());
        assert_eq!(
            (&*context.trace, context.parent.as_deref()),
            (TRACE, Some(SPAN))
        );
        let named = format!("00-{TRACE}-{}-03", context.span);
        let expected = [
            (STATE.to_owned(), "x=1".to_owned()),
            (PARENT.to_owned(), named),
        ];
        assert_eq!(sent(&stored, "all/a"), expected);
    }

    #[test]
    fn a_trace_that_is_not_recorded_stays_as_it_is() {
        let parent = format!("00-{TRACE}-{SPAN}-00");
        let stored = stored(&[(PARENT, &parent)]);
        assert!(!Context::of(&stored, &"all/a".parse().unwrap()).is_sampled());
        assert_eq!(
            sent(&stored, "all/a"),
            stored.message.properties.user_properties.to_vec()
        );
    }

    #[test]
    fn only_a_valid_traceparent_counts() {
        let valid = format!("00-{TRACE}-{SPAN}-01");
        assert_eq!(parse(&valid), Some((TRACE, SPAN, 1)));
        assert_eq!(
            parse(&format!("cc-{TRACE}-{SPAN}-01-more")),
            Some((TRACE, SPAN, 1))
        );
        for wrong in [
            String::new(),
            valid.to_uppercase(),
            format!("{valid}-more"),
            format!("ff-{TRACE}-{SPAN}-01"),
            format!("00-{}-{SPAN}-01", "0".repeat(32)),
            format!("00-{TRACE}-{}-01", "0".repeat(16)),
            format!("00-{TRACE}-{SPAN}"),
            format!("00-{TRACE}-{SPAN}-1"),
            format!("00-{TRACE}é-{SPAN}-01"),
        ] {
            assert_eq!(parse(&wrong), None, "{wrong}");
        }
    }
}
