//! Random messages for property tests, and their conversion to the types of the testkit.

use bridge_core::{Message, PayloadFormat, Properties, QoS, Topic, TopicFilter};
use bridge_testkit::codec::{self, RawProperty};
use bytes::Bytes;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

use crate::Protocol;

pub(crate) fn protocol() -> impl Strategy<Value = Protocol> {
    prop_oneof![Just(Protocol::V5), Just(Protocol::V311)]
}

pub(crate) fn qos() -> impl Strategy<Value = QoS> {
    (0_u8..3).prop_map(|level| QoS::from_u8(level).unwrap())
}

pub(crate) fn text() -> impl Strategy<Value = String> {
    // Some texts are so long that the length of the surrounding part needs more than one byte.
    prop_oneof![9 => "\\PC{0,20}", 1 => "[a-zü]{100,300}"]
}

pub(crate) fn data() -> impl Strategy<Value = Bytes> {
    // Large payloads are written without a copy, so they test another code path.
    let large = (any::<u8>(), 4_000_usize..5_000).prop_map(|(byte, size)| vec![byte; size]);
    prop_oneof![9 => vec(any::<u8>(), 0..40), 1 => large].prop_map(Bytes::from)
}

pub(crate) fn topic() -> impl Strategy<Value = Topic> {
    "[^+#\0]{1,20}".prop_map(|text| Topic::parse(&text).unwrap())
}

pub(crate) fn filter() -> impl Strategy<Value = TopicFilter> {
    let share = prop_oneof![Just(""), Just("$share/group/")];
    let last = prop_oneof![Just(""), Just("/#"), Just("/+/b")];
    (share, "[^+#/$\0]{1,20}", last).prop_map(|(share, text, last)| {
        TopicFilter::parse(&format!("{share}{text}{last}")).unwrap()
    })
}

prop_compose! {
    fn properties()(
        payload_format in option::of(prop_oneof![
            Just(PayloadFormat::Bytes),
            Just(PayloadFormat::Utf8),
        ]),
        message_expiry in option::of(any::<u32>()),
        content_type in option::of(text()),
        response_topic in option::of(topic()),
        correlation_data in option::of(data()),
        user_properties in vec((text(), text()), 0..4),
    ) -> Properties {
        Properties {
            payload_format,
            message_expiry,
            content_type,
            response_topic: response_topic.map(|topic| topic.as_str().to_owned()),
            correlation_data,
            user_properties: user_properties.into(),
        }
    }
}

prop_compose! {
    pub(crate) fn message()(
        topic in topic(),
        payload in data(),
        qos in qos(),
        retain in any::<bool>(),
        properties in properties(),
    ) -> Message {
        Message { topic, payload, qos, retain, properties }
    }
}

/// The part of a message that `protocol` can transport.
pub(crate) fn supported_part(protocol: Protocol, message: &Message) -> Message {
    let mut message = message.clone();
    if protocol == Protocol::V311 {
        message.properties = Properties::default();
    }
    message
}

pub(crate) const fn testkit_protocol(protocol: Protocol) -> codec::ProtocolLevel {
    match protocol {
        Protocol::V5 => codec::ProtocolLevel::V5,
        Protocol::V311 => codec::ProtocolLevel::V311,
    }
}

/// The PUBLISH that carries the message.
pub(crate) fn publish(message: &Message, packet_id: u16) -> codec::RawPublish {
    let from = message.properties.clone();
    let mut properties = Vec::new();
    properties.extend(
        from.payload_format
            .map(|format| RawProperty::PayloadFormat(format as u8)),
    );
    properties.extend(from.message_expiry.map(RawProperty::MessageExpiry));
    properties.extend(from.content_type.map(RawProperty::ContentType));
    properties.extend(from.response_topic.map(RawProperty::ResponseTopic));
    properties.extend(from.correlation_data.map(RawProperty::CorrelationData));
    properties.extend(
        from.user_properties
            .to_vec()
            .into_iter()
            .map(RawProperty::User),
    );
    codec::RawPublish {
        topic: message.topic.as_str().to_owned(),
        payload: message.payload.clone(),
        qos: message.qos as u8,
        retain: message.retain,
        dup: false,
        id: if message.qos == QoS::AtMostOnce {
            0
        } else {
            packet_id
        },
        properties,
    }
}
