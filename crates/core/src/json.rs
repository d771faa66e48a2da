//! Reads one value out of a JSON payload.
//!
//! This builds no tree and does not recurse, and numbers stay text. So time and memory grow only with
//! the length of the payload, whatever the payload contains.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// Each level of a pointer reads a part of the payload once more.
const MAX_LEVELS: usize = 16;

/// The place of a value in a JSON document, such as `/order/id` (RFC 6901). Cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JsonPointer(Arc<[String]>);

/// Why a text is not a [`JsonPointer`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidJsonPointer {
    /// The text does not begin with a slash.
    #[error("a JSON pointer has a `/` before each level, as in `/order/id`")]
    NoSlash,
    /// RFC 6901 §3.
    #[error("in a JSON pointer, `~` must be followed by 0 (for `~`) or 1 (for `/`)")]
    Escape,
    /// The pointer is too deep.
    #[error("a JSON pointer may have at most {MAX_LEVELS} levels")]
    TooDeep,
}

/// A payload is not a JSON object or array. The error does not repeat the payload, which may be secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the payload is not a valid JSON object or array")]
pub struct NotJson;

/// A value as it is written in a payload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JsonText<'a>(&'a str);

impl JsonPointer {
    /// Parses a pointer with at least one level.
    ///
    /// # Errors
    /// The text is no pointer, or has more than 16 levels.
    pub fn parse(text: &str) -> Result<Self, InvalidJsonPointer> {
        let levels = text.strip_prefix('/').ok_or(InvalidJsonPointer::NoSlash)?;
        let mut escapes = levels.split('~').skip(1);
        if !escapes.all(|rest| rest.starts_with(['0', '1'])) {
            return Err(InvalidJsonPointer::Escape);
        }
        if levels.split('/').count() > MAX_LEVELS {
            return Err(InvalidJsonPointer::TooDeep);
        }
        let unescape = |level: &str| level.replace("~1", "/").replace("~0", "~");
        Ok(Self(levels.split('/').map(unescape).collect()))
    }

    /// The value in `payload`; `None` if it is missing or `null`.
    ///
    /// # Errors
    /// The payload is not exactly one object or array.
    pub fn find<'a>(&self, payload: &'a [u8]) -> Result<Option<JsonText<'a>>, NotJson> {
        self.search(payload, true)
    }

    /// The value in the document with which `payload` begins. Any text may follow the document.
    pub fn find_in_first<'a>(&self, payload: &'a [u8]) -> Option<JsonText<'a>> {
        self.search(payload, false).ok().flatten()
    }

    fn search<'a>(&self, payload: &'a [u8], to_end: bool) -> Result<Option<JsonText<'a>>, NotJson> {
        let mut json = std::str::from_utf8(payload).map_err(|_| NotJson)?;
        json = json.strip_prefix('\u{feff}').unwrap_or(json);
        for (depth, level) in self.0.iter().enumerate() {
            if depth > 0 && !json.starts_with(['{', '[']) {
                return Ok(None);
            }
            let mut reader = serde_json::Deserializer::from_str(json);
            let child = reader.deserialize_any(JsonChild(level));
            match child.map_err(|_| NotJson)? {
                _ if to_end && reader.end().is_err() => return Err(NotJson),
                Some(child) => json = child.get(),
                None => return Ok(None),
            }
        }
        Ok((json != "null").then_some(JsonText(json)))
    }
}

impl<'a> JsonText<'a> {
    /// The value as JSON.
    pub const fn as_json(self) -> &'a str {
        self.0
    }

    /// A string without its quotes and escapes, or any other value as it is written.
    ///
    /// # Errors
    /// An escape of the string is half of a surrogate pair.
    pub fn to_text(self) -> Result<Cow<'a, str>, NotJson> {
        let quoted = self.0.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
        match quoted {
            Some(text) if text.contains('\\') => serde_json::from_str(self.0)
                .map(Cow::Owned)
                .map_err(|_| NotJson),
            text => Ok(Cow::Borrowed(text.unwrap_or(self.0))),
        }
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
