//! The header that carries an MQTT message through a system that has no topics, retain flag or expiry.
//! Its value is JSON, in ASCII:
//!
//! ```text
//! {"topic":"s/Living room","retain":true,"expires_at":1772373787120,"user_properties":[["unit","K"]]}
//! ```

use std::borrow::Cow;
use std::fmt::Write as _;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::escape::is_unfit_for_mqtt;
use crate::{Message, PayloadFormat, Properties, Timestamp, Topic};

/// The name of the header.
pub const NAME: &str = "mqtt-message";
/// The header in which [`restore`] leaves the original topic. The topic of the message stays that of its
/// queue or stream, because the routes are chosen by it.
pub const TOPIC: &str = "mqtt-topic";

/// What a binding does about the header.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum HeaderPolicy {
    /// Nothing. At an MQTT broker, it is a user property like any other.
    #[default]
    Ignore,
    /// The binding removes a user property with this name, so that a publisher cannot forge the header.
    Remove,
    /// The binding adds the header.
    Add,
}

#[derive(Serialize, Deserialize)]
struct MqttHeader<'a> {
    topic: Cow<'a, str>,
    retain: bool,
    /// In milliseconds since 1970, so that the time in the other system counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    is_utf8: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    content_type: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    response_topic: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    correlation_data: Option<Cow<'a, [u8]>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    user_properties: Vec<(Cow<'a, str>, Cow<'a, str>)>,
}

/// The value of the header for a message that is sent at `now`.
pub fn value(topic: &Topic, retain: bool, properties: &Properties, now: Timestamp) -> String {
    let end = |seconds: u32| now.after(Duration::from_secs(seconds.into())).as_millis();
    let pairs = properties.user_properties.iter();
    let header = MqttHeader {
        topic: topic.as_str().into(),
        retain,
        expires_at: properties.message_expiry.map(end),
        is_utf8: properties
            .payload_format
            .map(|it| it == PayloadFormat::Utf8),
        content_type: properties.content_type.as_deref().map(Cow::Borrowed),
        response_topic: properties.response_topic.as_deref().map(Cow::Borrowed),
        correlation_data: properties.correlation_data.as_deref().map(Cow::Borrowed),
        user_properties: pairs
            .map(|(name, value)| (name.into(), value.into()))
            .collect(),
    };
    // These types always have a JSON form.
    let json = serde_json::to_string(&header).unwrap_or_default();
    let mut ascii = String::with_capacity(json.len());
    for unit in json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte @ b' '..=b'~') => ascii.push(byte.into()),
            // Writing into a String cannot fail.
            _ => {
                let _ = write!(ascii, "\\u{unit:04x}");
            }
        }
    }
    ascii
}

/// Gives a message that was received at `now` the retain flag and the properties from its header, and the
/// header [`TOPIC`]. A message without a valid header only loses a header [`TOPIC`] of its own.
///
/// A property on which a broker may close the connection is left out (MQTT 5 §1.5.4).
pub fn restore(message: &mut Message, now: Timestamp) {
    // A publisher must not choose the topic with a property of its own.
    let is_topic = |name: &str| name.eq_ignore_ascii_case(TOPIC);
    message.properties.user_properties.remove(is_topic);
    let header = message.properties.user_properties.get(NAME);
    let header = header.and_then(|json| serde_json::from_str::<MqttHeader<'_>>(json).ok());
    let Some(header) = header.filter(|it| is_fit_topic(&it.topic)) else {
        return;
    };
    let seconds_left = |end: u64| {
        let left = end.saturating_sub(now.as_millis()).div_ceil(1_000);
        u32::try_from(left).unwrap_or(u32::MAX)
    };
    let format = |is_utf8| {
        if is_utf8 {
            PayloadFormat::Utf8
        } else {
            PayloadFormat::Bytes
        }
    };
    let pairs = header.user_properties.into_iter();
    let pairs = pairs.filter(|(name, value)| is_fit(name) && is_fit(value) && !is_topic(name));
    let user_properties = pairs.chain([(TOPIC.into(), header.topic)]).collect();
    message.retain = header.retain;
    message.properties = Properties {
        payload_format: header.is_utf8.map(format),
        message_expiry: header.expires_at.map(seconds_left),
        content_type: header
            .content_type
            .filter(|it| is_fit(it))
            .map(Cow::into_owned),
        response_topic: header
            .response_topic
            .filter(|it| is_fit_topic(it))
            .map(Cow::into_owned),
        correlation_data: header.correlation_data.map(|it| it.into_owned().into()),
        user_properties,
    };
}

fn is_fit(text: &str) -> bool {
    !text.contains(is_unfit_for_mqtt)
}

fn is_fit_topic(text: &str) -> bool {
    is_fit(text) && Topic::parse(text).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(header: &str, after_ms: u64) -> Message {
        let mut message = Message::new(Topic::parse("queue").unwrap(), "x");
        message.properties.user_properties.push(TOPIC, "forged");
        message.properties.user_properties.push(NAME, header);
        restore(&mut message, Timestamp::from_millis(after_ms));
        message
    }

    fn sent(properties: &Properties) -> String {
        let topic = Topic::parse("a/ é😀 /").unwrap();
        value(&topic, true, properties, Timestamp::from_millis(0))
    }

    #[test]
    fn i08_the_expiry_counts_down_in_the_other_system() {
        let header = sent(&Properties {
            message_expiry: Some(10),
            ..Properties::default()
        });
        let left = [0, 4_000, 60_000].map(|ms| received(&header, ms).properties.message_expiry);
        assert_eq!(left, [10, 6, 0].map(Some));
    }

    #[test]
    fn a_publisher_cannot_choose_another_topic_with_a_property() {
        let mut properties = Properties::default();
        properties.user_properties.push("MQTT-Topic", "commands");
        let header = sent(&properties);
        assert!(header.is_ascii());
        let pairs = received(&header, 0).properties.user_properties;
        assert!(pairs.iter().eq([(TOPIC, "a/ é😀 /")]));
    }

    #[test]
    fn i05_a_property_on_which_a_broker_would_close_the_connection_is_left_out() {
        let header =
            r#"{"topic":"a","retain":true,"response_topic":"","user_properties":[["a","\n"]]}"#;
        let properties = received(header, 0).properties;
        assert!(properties.user_properties.iter().eq([(TOPIC, "a")]));
        assert_eq!(properties.response_topic, None);
    }

    #[test]
    fn an_invalid_header_gives_no_topic() {
        for header in ["nonsense", r#"{"topic":"a/+","retain":true}"#] {
            let message = received(header, 0);
            assert!(!message.retain, "{header}");
            assert!(
                message
                    .properties
                    .user_properties
                    .iter()
                    .eq([(NAME, header)])
            );
        }
    }
}
