//! The key of a message: the value by which people know it, such as the number of an order.

use std::sync::Arc;

use bridge_core::{InvalidJsonPath, JsonPath, Message};

/// Only this many bytes of a key are recorded and compared.
const MAX_KEY_BYTES: usize = 128;

/// Where the messages of a route have their key: `trail_key` in the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrailKey {
    /// In the first header (user property) with this name, in capital or small letters.
    Header(Arc<str>),
    /// In the payload.
    Field(JsonPath),
}

/// Why a text is not a [`TrailKey`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTrailKey {
    /// The text is empty.
    #[error("the name of a header must not be empty")]
    Empty,
    /// The text is a template.
    #[error("this is a template, but only a field or a header is possible here")]
    Template,
    /// The path is wrong.
    #[error(transparent)]
    Path(#[from] InvalidJsonPath),
}

impl TrailKey {
    /// A text that begins with `.` is a field of the payload. Any other text is the name of a header.
    ///
    /// # Errors
    /// The text is neither.
    pub fn parse(text: &str) -> Result<Self, InvalidTrailKey> {
        match text.chars().next() {
            None => Err(InvalidTrailKey::Empty),
            Some('{') => Err(InvalidTrailKey::Template),
            Some(first) if matches!(first, '.' | '/') || text.starts_with("$.") => {
                Ok(Self::Field(JsonPath::parse(text)?))
            }
            Some(_) => Ok(Self::Header(text.into())),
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
            Self::Field(path) => in_payload(path, &message.payload),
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

/// The text or the number at `path`. A number keeps its digits as they are written.
pub(crate) fn in_payload(path: &JsonPath, payload: &[u8]) -> Option<String> {
    let value = path.find_in_first(payload)?;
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
            ("other", None),
            (r#"."a/b"."~"[1]"#, Some("xä")),
            (r#"."a/b"."~"[0]"#, Some("1")),
            (r#"."a/b"."~"[2]"#, None),
            (".n", Some("123456789012345678901234567890")),
            (".n.deeper", None),
            (".o", None),
            (".null", None),
            (".empty", None),
        ] {
            assert_eq!(key(setting, payload).as_deref(), expected, "{setting}");
        }
    }

    #[test]
    fn a_hostile_payload_has_a_short_key_or_none() {
        let (open, close) = ("[".repeat(200_000), "]".repeat(200_000));
        let deep = format!(r#"{{"deep": {open}{close}, "id": "A"}}"#);
        assert_eq!(key(".id", deep).as_deref(), Some("A"));
        assert_eq!(key(".[0][0]", open), None);
        assert_eq!(key(".id", [0xff, 0, b'{']), None);
        let digits = format!(r#"{{"id": {}}}"#, "9".repeat(200_000));
        assert_eq!(key(".id", digits), Some("9".repeat(128)));
        let long = format!(r#"{{"id": "x{}"}}"#, "ä".repeat(1_000));
        assert_eq!(key(".id", long).unwrap().len(), 127);
    }

    #[test]
    fn a_wrong_setting_is_refused() {
        for (text, error) in [
            ("", InvalidTrailKey::Empty),
            (
                "/order/id",
                InvalidJsonPath::OtherSpelling(".order.id".into()).into(),
            ),
            (
                "$.order",
                InvalidJsonPath::OtherSpelling(".order".into()).into(),
            ),
            ("{.a}", InvalidTrailKey::Template),
            (&".a".repeat(17), InvalidJsonPath::TooDeep.into()),
        ] {
            assert_eq!(TrailKey::parse(text), Err(error));
        }
    }
}
