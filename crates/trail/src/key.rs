//! The key of a message: the value by which people know it, such as the number of an order.

use std::sync::Arc;

use bridge_core::{InvalidJsonPointer, JsonPointer, Message};

/// Only this many bytes of a key are recorded and compared.
const MAX_KEY_BYTES: usize = 128;

/// Where the messages of a route have their key: `trail_key` in the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrailKey {
    /// In the first header (user property) with this name, in capital or small letters.
    Header(Arc<str>),
    /// In the payload, at the JSON pointer.
    Pointer(JsonPointer),
}

/// Why a text is not a [`TrailKey`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTrailKey {
    /// The text is empty.
    #[error("the name of a header must not be empty")]
    Empty,
    /// The text is a path of jq or of `JSONPath`.
    #[error("this looks like a path in the payload, but is not a JSON pointer")]
    OtherPath,
    /// The text is a template, but not one that a trail key can be.
    #[error("of all templates, only one `{{header[…]}}` or one `{{json[…]}}` is possible here")]
    OtherTemplate,
    /// The pointer is wrong.
    #[error(transparent)]
    Pointer(#[from] InvalidJsonPointer),
}

impl TrailKey {
    /// A text that begins with `/` is a JSON pointer. Any other text is the name of a header. Both may
    /// also be written as in a template: `{json[/order/id]}`, `{header[order-id]}`.
    ///
    /// # Errors
    /// The text is neither.
    pub fn parse(text: &str) -> Result<Self, InvalidTrailKey> {
        let placeholder = text.strip_suffix("]}").filter(|it| !it.contains('}'));
        match placeholder.and_then(|it| it.split_once('[')) {
            Some(("{json", pointer)) => Ok(Self::Pointer(JsonPointer::parse(pointer)?)),
            Some(("{header", name)) if !name.is_empty() => Ok(Self::Header(name.into())),
            _ if text.is_empty() => Err(InvalidTrailKey::Empty),
            _ if text.starts_with('/') => Ok(Self::Pointer(JsonPointer::parse(text)?)),
            _ if text.starts_with('{') => Err(InvalidTrailKey::OtherTemplate),
            _ if text.starts_with('.') || text.starts_with("$.") => Err(InvalidTrailKey::OtherPath),
            _ => Ok(Self::Header(text.into())),
        }
    }

    /// The key of `message`, if it has one.
    pub fn of(&self, message: &Message) -> Option<String> {
        match self {
            Self::Header(wanted) => {
                let mut headers = message.properties.user_properties.iter();
                let (_, value) = headers.find(|(name, _)| name.eq_ignore_ascii_case(wanted))?;
                recorded(value)
            }
            Self::Pointer(pointer) => in_payload(pointer, &message.payload),
        }
    }
}

/// The part of a key that is recorded and compared.
pub(crate) fn shortened(key: &str) -> &str {
    let mut prefixes = (0..=MAX_KEY_BYTES).rev().filter_map(|end| key.get(..end));
    if key.len() <= MAX_KEY_BYTES {
        return key;
    }
    prefixes.next().unwrap_or_default()
}

fn recorded(key: &str) -> Option<String> {
    (!key.is_empty()).then(|| shortened(key).to_owned())
}

/// The text or the number at a JSON pointer. A number keeps its digits as they are written.
pub(crate) fn in_payload(pointer: &JsonPointer, payload: &[u8]) -> Option<String> {
    let value = pointer.find_in_first(payload)?;
    match value.as_json().bytes().next()? {
        b'"' | b'-' | b'0'..=b'9' => recorded(&value.to_text().ok()?),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Topic;

    use super::*;

    fn key(setting: &str, payload: impl Into<Vec<u8>>) -> Option<String> {
        let mut message = Message::new(Topic::parse("t").unwrap(), payload.into());
        message.properties.user_properties = vec![("Order-Id".into(), "ORDER-1".into())].into();
        TrailKey::parse(setting).unwrap().of(&message)
    }

    #[test]
    fn a_key_is_a_header_or_a_text_or_a_number_in_the_payload() {
        let payload = r#"{"a/b": {"~": [1, "x\u00e4"]}, "n": 123456789012345678901234567890,
                          "o": {}, "null": null, "empty": ""}"#;
        for (setting, expected) in [
            ("order-id", Some("ORDER-1")),
            ("{header[order-id]}", Some("ORDER-1")),
            ("{json[/a~1b/~0/0]}", Some("1")),
            ("other", None),
            ("/a~1b/~0/1", Some("xä")),
            ("/a~1b/~0/0", Some("1")),
            ("/a~1b/~0/2", None),
            ("/n", Some("123456789012345678901234567890")),
            ("/n/deeper", None),
            ("/o", None),
            ("/null", None),
            ("/empty", None),
        ] {
            assert_eq!(key(setting, payload).as_deref(), expected, "{setting}");
        }
    }

    #[test]
    fn a_hostile_payload_has_a_short_key_or_none() {
        let (open, close) = ("[".repeat(200_000), "]".repeat(200_000));
        let deep = format!(r#"{{"deep": {open}{close}, "id": "A"}}"#);
        assert_eq!(key("/id", deep).as_deref(), Some("A"));
        assert_eq!(key("/0/0", open), None);
        assert_eq!(key("/id", [0xff, 0, b'{']), None);
        let digits = format!(r#"{{"id": {}}}"#, "9".repeat(200_000));
        assert_eq!(key("/id", digits), Some("9".repeat(128)));
        let long = format!(r#"{{"id": "x{}"}}"#, "ä".repeat(1_000));
        assert_eq!(key("/id", long).unwrap().len(), 127);
    }

    #[test]
    fn a_wrong_setting_is_refused() {
        for (text, error) in [
            ("", InvalidTrailKey::Empty),
            (".order.id", InvalidTrailKey::OtherPath),
            ("$.order.id", InvalidTrailKey::OtherPath),
            ("/a~b", InvalidJsonPointer::Escape.into()),
            ("{topic}", InvalidTrailKey::OtherTemplate),
            (&"/a".repeat(17), InvalidJsonPointer::TooDeep.into()),
        ] {
            assert_eq!(TrailKey::parse(text), Err(error));
        }
    }
}
