//! Reads one value out of a JSON payload.
//!
//! This builds no tree and does not recurse, and numbers stay text. So time and memory grow only with
//! the length of the payload, whatever the payload contains.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// Each level of a path reads a part of the payload once more.
const MAX_LEVELS: usize = 16;

/// The place of a value in a JSON document, written as in jq: `.order.id`, `.items[0]`,
/// `."unit-name"`. Cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JsonPath(Arc<[PathLevel]>);

/// One level of a [`JsonPath`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PathLevel {
    /// The field of an object.
    Field(String),
    /// The item of an array, counted from 0.
    Index(usize),
}

/// Why a text is not a [`JsonPath`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidJsonPath {
    /// The text names a field in another way. This has the same path as in jq.
    #[error("a field of the payload is written as in jq: `{0}`")]
    OtherSpelling(String),
    /// The text has something else than fields and indexes.
    #[error(
        "this is not the path of a field: write it like `.order.id` or `.items[0]`, and quote a \
         name that has other characters than ASCII letters, digits and `_`, as in `.\"unit-name\"`"
    )]
    Syntax,
    /// The path is too deep.
    #[error("a path may have at most {MAX_LEVELS} levels")]
    TooDeep,
}

/// A payload is not a JSON object or array. The error does not repeat the payload, which may be secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the payload is not a valid JSON object or array")]
pub struct NotJson;

/// A value as it is written in a payload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JsonText<'a>(&'a str);

impl JsonPath {
    /// Parses a path with at least one level.
    ///
    /// # Errors
    /// The text is no path, or has more than 16 levels.
    pub fn parse(text: &str) -> Result<Self, InvalidJsonPath> {
        match Self::parse_prefix(text)? {
            (path, "") => Ok(path),
            _ => Err(InvalidJsonPath::Syntax),
        }
    }

    /// Parses the path at the beginning of `text`, and returns the rest.
    pub(crate) fn parse_prefix(text: &str) -> Result<(Self, &str), InvalidJsonPath> {
        if !text.starts_with('.') {
            return Err(InvalidJsonPath::of_other_spelling(text));
        }
        let (mut levels, mut rest) = (Vec::new(), text);
        while rest.starts_with(['.', '[']) {
            let (level, after) = PathLevel::parse(rest).ok_or(InvalidJsonPath::Syntax)?;
            levels.push(level);
            rest = after;
        }
        if levels.len() > MAX_LEVELS {
            return Err(InvalidJsonPath::TooDeep);
        }
        Ok((Self(levels.into()), rest))
    }

    /// The levels, the outermost first.
    pub fn levels(&self) -> &[PathLevel] {
        &self.0
    }

    /// The value in `payload`; `None` if it is missing or `null`.
    ///
    /// # Errors
    /// The payload is not exactly one object or array.
    pub(crate) fn find<'a>(&self, payload: &'a [u8]) -> Result<Option<JsonText<'a>>, NotJson> {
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

impl PathLevel {
    /// Parses `.name`, `."name"`, `["name"]` or `[0]` at the beginning of `text`, and returns the rest.
    fn parse(text: &str) -> Option<(Self, &str)> {
        let text = text.strip_prefix('.').unwrap_or(text);
        let Some(inner) = text.strip_prefix('[') else {
            return Self::quoted(text).or_else(|| Self::word(text));
        };
        let index = || {
            let end = inner.find(|c: char| !c.is_ascii_digit())?;
            let (digits, rest) = inner.split_at_checked(end)?;
            Some((Self::Index(digits.parse().ok()?), rest))
        };
        let (level, rest) = Self::quoted(inner).or_else(index)?;
        Some((level, rest.strip_prefix(']')?))
    }

    fn quoted(text: &str) -> Option<(Self, &str)> {
        text.strip_prefix('"')?;
        let mut texts = serde_json::Deserializer::from_str(text).into_iter();
        let name = texts.next()?.ok()?;
        Some((Self::Field(name), text.get(texts.byte_offset()..)?))
    }

    fn word(text: &str) -> Option<(Self, &str)> {
        let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let (name, rest) = text.split_at_checked(end.unwrap_or(text.len()))?;
        name.starts_with(|c: char| !c.is_ascii_digit())
            .then(|| (Self::Field(name.to_owned()), rest))
    }
}

impl InvalidJsonPath {
    /// The error for a JSON pointer (RFC 6901), for `$.a`, or for names without a dot in front.
    fn of_other_spelling(text: &str) -> Self {
        let level = |name: &str| match PathLevel::word(name) {
            Some((_, "")) => format!(".{name}"),
            _ if name.parse::<usize>().is_ok() => format!("[{name}]"),
            _ => format!(".{}", serde_json::Value::from(name)),
        };
        let path: String = match text.strip_prefix('/') {
            Some(pointer) => {
                let unescaped = |name: &str| level(&name.replace("~1", "/").replace("~0", "~"));
                pointer.split('/').map(unescaped).collect()
            }
            None if text.is_empty() || text.contains(['[', '{']) => return Self::Syntax,
            None => text
                .trim_start_matches("$.")
                .split('.')
                .map(level)
                .collect(),
        };
        Self::OtherSpelling(format!(".{}", path.trim_start_matches('.')))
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
struct JsonChild<'a>(&'a PathLevel);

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
        let (wanted, mut at, mut found) = (self.0, 0, None);
        while let Some(element) = elements.next_element()? {
            if *wanted == PathLevel::Index(at) {
                found = Some(element);
            }
            at += 1;
        }
        Ok(found)
    }
}

/// Compares the name of a member without copying it.
struct NameIs<'a>(&'a PathLevel);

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
        Ok(matches!(self.0, PathLevel::Field(wanted) if wanted == name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_finds_what_jq_finds() {
        let payload = br#"{"a": {"b-c": [1, {"}|": 2}], "0": 3}, "_1": 4}"#;
        for (path, expected) in [
            ("._1", Some("4")),
            (r#".a."b-c"[0]"#, Some("1")),
            (r#".["a"]["b-c"].[1]."}|""#, Some("2")),
            (r#".a."0""#, Some("3")),
            (".a[0]", None),
            (r#".a."b-c"."0""#, None),
        ] {
            let found = JsonPath::parse(path).unwrap().find(payload).unwrap();
            assert_eq!(found.map(JsonText::as_json), expected, "{path}");
        }
    }

    #[test]
    fn what_jq_would_compute_is_no_path() {
        for text in [
            "", ".", "..a", ".a.", ".a-b", ".0", ".a[]", ".a[-1]", ".ä", ".a | .b", ".\"a",
        ] {
            assert_eq!(
                JsonPath::parse(text),
                Err(InvalidJsonPath::Syntax),
                "{text}"
            );
        }
    }

    #[test]
    fn another_spelling_is_refused_with_the_right_one() {
        for (text, right) in [
            ("/order/id", ".order.id"),
            ("/0/a~1b", r#".[0]."a/b""#),
            ("$.order.id", ".order.id"),
            ("meta.seq-no", r#".meta."seq-no""#),
        ] {
            let error = InvalidJsonPath::OtherSpelling(right.to_owned());
            assert_eq!(JsonPath::parse(text), Err(error));
            assert!(JsonPath::parse(right).is_ok(), "{right}");
        }
    }
}
