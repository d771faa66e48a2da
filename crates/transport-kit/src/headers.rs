//! Converts between the properties of a message and the headers of other protocols.
//!
//! User properties are headers. The content type, the response topic and the correlation data are
//! the headers `content-type`, `response-topic` and `correlation-data`.

use std::borrow::Cow;

use bridge_core::escape::is_unfit_for_mqtt;
use bridge_core::{Properties, Topic};
use data_encoding::BASE64;

const CONTENT_TYPE: &str = "content-type";
const RESPONSE_TOPIC: &str = "response-topic";
const CORRELATION_DATA: &str = "correlation-data";

/// The headers for `properties`. A user property replaces another property of the same name.
pub fn of(properties: &Properties) -> impl Iterator<Item = (&str, Cow<'_, [u8]>)> {
    let pairs = &properties.user_properties;
    let named = [
        (
            CONTENT_TYPE,
            properties.content_type.as_deref().map(str::as_bytes),
        ),
        (
            RESPONSE_TOPIC,
            properties.response_topic.as_deref().map(str::as_bytes),
        ),
        (CORRELATION_DATA, properties.correlation_data.as_deref()),
    ];
    named
        .into_iter()
        .filter_map(|(name, value)| Some((name, Cow::Borrowed(value?))))
        .filter(|(name, _)| !pairs.iter().any(|(own, _)| own.eq_ignore_ascii_case(name)))
        .chain(pairs.iter().map(|(name, value)| (name, to_bytes(value))))
}

/// Adds a received header to `properties`.
pub fn add(properties: &mut Properties, name: &[u8], value: &[u8]) {
    let (name, text) = (to_text(name), to_text(value));
    match name.to_ascii_lowercase().as_str() {
        CONTENT_TYPE => properties.content_type = Some(text),
        // A broker closes the connection on a response topic that is not a topic.
        RESPONSE_TOPIC if Topic::parse(&text).is_ok() => properties.response_topic = Some(text),
        CORRELATION_DATA => properties.correlation_data = Some(value.to_vec().into()),
        _ => properties.user_properties.push(&name, &text),
    }
}

/// Sets a user property, and removes others of this name.
pub fn set(properties: &mut Properties, name: &str, value: impl AsRef<str>) {
    properties.user_properties.remove(|known| known == name);
    properties.user_properties.push(name, value.as_ref());
}

/// The bytes as text. If MQTT does not allow them in a text (MQTT 5 §1.5.4), the result is
/// `=?base64?…?=`.
pub fn to_text(bytes: &[u8]) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.contains(is_unfit_for_mqtt) => text.to_owned(),
        _ => to_base64(bytes),
    }
}

/// The bytes as `=?base64?…?=`.
pub fn to_base64(bytes: &[u8]) -> String {
    format!("=?base64?{}?=", BASE64.encode(bytes))
}

/// Reverses [`to_text`].
pub fn to_bytes(text: &str) -> Cow<'_, [u8]> {
    let encoded = text
        .strip_prefix("=?base64?")
        .and_then(|rest| rest.strip_suffix("?="));
    let decoded = encoded.and_then(|encoded| BASE64.decode(encoded.as_bytes()).ok());
    decoded.map_or(Cow::Borrowed(text.as_bytes()), Cow::Owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn any_bytes_of_a_header_come_back(value: Vec<u8>) {
            let mut properties = Properties::default();
            add(&mut properties, b"name", &value);
            assert!(!properties.user_properties.to_vec()[0].1.contains(char::is_control));
            assert_eq!(of(&properties).collect::<Vec<_>>(), [("name", value.into())]);
        }
    }
}
