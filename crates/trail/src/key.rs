//! The key of a message: the value by which people know it, such as the number of an order.

use std::fmt;
use std::sync::Arc;

use bridge_core::Message;
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// Only this many bytes of a key are recorded and compared.
const MAX_KEY_BYTES: usize = 128;
/// Each level of a pointer reads a part of the payload once more.
const MAX_POINTER_LEVELS: usize = 16;

/// Where the messages of a route have their key: `trail_key` in the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrailKey {
    /// In the first header (user property) with this name, in capital or small letters.
    Header(Arc<str>),
    /// In the payload, at the JSON pointer with these levels (RFC 6901).
    Pointer(Arc<[String]>),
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
    /// RFC 6901 §3.
    #[error("in a JSON pointer, `~` must be followed by 0 (for `~`) or 1 (for `/`)")]
    Escape,
    /// The pointer is too deep.
    #[error("a JSON pointer may have at most {MAX_POINTER_LEVELS} levels")]
    TooDeep,
}

impl TrailKey {
    /// A text that begins with `/` is a JSON pointer. Any other text is the name of a header.
    ///
    /// # Errors
    /// The text is neither.
    pub fn parse(text: &str) -> Result<Self, InvalidTrailKey> {
        let Some(pointer) = text.strip_prefix('/') else {
            return match text {
                "" => Err(InvalidTrailKey::Empty),
                _ if text.starts_with('.') || text.starts_with("$.") => {
                    Err(InvalidTrailKey::OtherPath)
                }
                _ => Ok(Self::Header(text.into())),
            };
        };
        let mut escapes = pointer.split('~').skip(1);
        if !escapes.all(|rest| rest.starts_with(['0', '1'])) {
            return Err(InvalidTrailKey::Escape);
        }
        if pointer.split('/').count() > MAX_POINTER_LEVELS {
            return Err(InvalidTrailKey::TooDeep);
        }
        let unescape = |level: &str| level.replace("~1", "/").replace("~0", "~");
        Ok(Self::Pointer(pointer.split('/').map(unescape).collect()))
    }

    /// The key of `message`, if it has one.
    pub fn of(&self, message: &Message) -> Option<String> {
        match self {
            Self::Header(wanted) => {
                let mut headers = message.properties.user_properties.iter();
                let (_, value) = headers.find(|(name, _)| name.eq_ignore_ascii_case(wanted))?;
                recorded(value)
            }
            Self::Pointer(levels) => in_payload(levels, &message.payload),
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
///
/// This builds no tree and does not recurse. So its time and memory grow only with the length of
/// the payload, whatever the payload contains.
pub(crate) fn in_payload(levels: &[String], payload: &[u8]) -> Option<String> {
    let mut json = std::str::from_utf8(payload).ok()?;
    json = json.strip_prefix('\u{feff}').unwrap_or(json);
    for level in levels {
        let mut reader = serde_json::Deserializer::from_str(json);
        json = reader.deserialize_any(JsonChild(level)).ok()??.get();
    }
    match json.bytes().next()? {
        b'"' => recorded(&serde_json::from_str::<String>(json).ok()?),
        b'-' | b'0'..=b'9' => recorded(json),
        _ => None,
    }
}

/// Finds the member of an object with this name, or the element of an array with this index.
struct JsonChild<'a>(&'a str);

impl<'de> Visitor<'de> for JsonChild<'_> {
    type Value = Option<&'de RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some(is_wanted) = members.next_key_seed(NameIs(self.0))? {
            if is_wanted {
                found = Some(members.next_value()?);
            } else {
                members.next_value::<IgnoredAny>()?;
            }
        }
        Ok(found)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
        let (wanted, mut at, mut found) = (self.0.parse::<usize>().ok(), 0, None);
        while let Some(element) = elements.next_element()? {
            if wanted == Some(at) {
                found = Some(element);
            }
            at += 1;
        }
        Ok(found)
    }
}

/// Compares the name of a member without copying it.
struct NameIs<'a>(&'a str);

impl<'de> DeserializeSeed<'de> for NameIs<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, name: D) -> Result<bool, D::Error> {
        name.deserialize_str(self)
    }
}

impl Visitor<'_> for NameIs<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a member")
    }

    fn visit_str<E>(self, name: &str) -> Result<bool, E> {
        Ok(name == self.0)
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
            ("/a~b", InvalidTrailKey::Escape),
            (&"/a".repeat(17), InvalidTrailKey::TooDeep),
        ] {
            assert_eq!(TrailKey::parse(text), Err(error));
        }
    }
}
