//! Makes a record of a message.

use std::borrow::Cow;

use bridge_core::{Outgoing, TemplateValue};
use bridge_transport_kit::headers;
use rdkafka::IntoOpaque;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::BaseRecord;

use crate::{NAME_RULE, is_topic_name, milliseconds, partition_number};

/// Why no cluster can accept the message (I05).
pub(crate) fn impossible(outgoing: &Outgoing) -> Option<String> {
    if !is_topic_name(outgoing.message.topic.as_str()) {
        return Some(format!("not sent: {NAME_RULE}"));
    }
    let timestamp = outgoing.parameter("timestamp");
    if timestamp.is_some_and(|text| !text.is_empty() && milliseconds(text).is_none()) {
        return Some(
            "not sent: `timestamp` gives neither milliseconds since 1970 nor a time in RFC 3339"
                .to_owned(),
        );
    }
    let partition = outgoing
        .parameter("partition")
        .filter(|text| !text.is_empty())?;
    partition_number(partition)
        .is_none()
        .then(|| format!("not sent: `{partition}` is not the number of a partition"))
}

/// An empty text means no key. A key of zero bytes arrives here in base64.
pub(crate) fn key(outgoing: &Outgoing) -> Option<Cow<'_, [u8]>> {
    match outgoing.value("key")? {
        value if value.as_bytes().is_empty() => None,
        TemplateValue::Text(text) => Some(headers::to_bytes(text)),
        value => Some(value.as_bytes().into()),
    }
}

pub(crate) fn of<'a, D: IntoOpaque>(
    outgoing: &'a Outgoing,
    key: Option<&'a [u8]>,
    delivery_opaque: D,
) -> BaseRecord<'a, [u8], [u8], D> {
    let message = &outgoing.message;
    let (mut all, mut is_tombstone) = (OwnedHeaders::new(), false);
    for (key, value) in headers::of(&message.properties) {
        is_tombstone |= key == crate::TOMBSTONE && message.payload.is_empty();
        all = all.insert(Header {
            key,
            value: Some(&*value),
        });
    }
    BaseRecord {
        topic: message.topic.as_str(),
        partition: partition(outgoing),
        payload: (!is_tombstone).then_some(&message.payload),
        key,
        timestamp: outgoing.parameter("timestamp").and_then(milliseconds),
        headers: Some(all),
        delivery_opaque,
    }
}

pub(crate) fn partition(outgoing: &Outgoing) -> Option<i32> {
    outgoing.parameter("partition").and_then(partition_number)
}
