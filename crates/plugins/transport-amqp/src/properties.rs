//! Converts between the properties of a message and those of AMQP. No I/O.

use bridge_core::{Answer, Message, Outgoing, Refusal, Topic};
use bridge_transport_kit::headers;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::Value;

use crate::{MAX_NAME, MESSAGE_ID};

const PERSISTENT: u8 = 2;
/// More than the bytes of a header frame without the headers.
const FRAME_OVERHEAD: usize = 1_280;
/// The longest `expiration` that all versions of RabbitMQ take, in milliseconds.
const MAX_EXPIRATION: u64 = u32::MAX as u64;

/// The properties for `outgoing`, or why it can never be published (I05). They have to fit into one
/// frame of `frame_max` bytes; otherwise the server closes the connection.
pub(crate) fn of(outgoing: &Outgoing, frame_max: usize) -> Result<BasicProperties, Answer> {
    let message = &outgoing.message;
    if message.topic.as_str().len() > MAX_NAME {
        let detail = format!("not sent: the routing key has more than {MAX_NAME} bytes");
        return Err(Answer::Refused(Refusal::Rejected, detail));
    }
    let mut properties = BasicProperties::default().with_delivery_mode(PERSISTENT);
    if let Some(id) = outgoing.parameter(MESSAGE_ID) {
        properties = properties.with_message_id(id.into());
    }
    let expiration = message.properties.message_expiry;
    let expiration = expiration.map(|seconds| u64::from(seconds) * 1_000);
    if let Some(milliseconds) = expiration.filter(|it| *it <= MAX_EXPIRATION) {
        properties = properties.with_expiration(milliseconds.to_string().into());
    }
    let (mut table, mut bytes) = (FieldTable::default(), FRAME_OVERHEAD);
    for (name, value) in headers::of(&message.properties) {
        let text = std::str::from_utf8(&value).ok();
        // `lapin` ends the connection on a property with NUL. In a header, it can send any bytes.
        let is_short = |text: &&str| text.len() <= MAX_NAME && !text.contains('\0');
        properties = match (name, text.filter(is_short)) {
            ("content-type", Some(text)) => properties.with_content_type(text.into()),
            ("content-encoding", Some(text)) => properties.with_content_encoding(text.into()),
            ("correlation-data", Some(text)) => properties.with_correlation_id(text.into()),
            _ => {
                bytes += name.len() + value.len() + 6;
                let value = match text {
                    Some(text) => AMQPValue::LongString(text.into()),
                    None => AMQPValue::ByteArray(value.to_vec().into()),
                };
                // RabbitMQ takes these two as further routing keys, and refuses them as text.
                let name = match name {
                    "CC" => "amqp-cc",
                    "BCC" => "amqp-bcc",
                    other => other
                        .get(..other.floor_char_boundary(MAX_NAME))
                        .unwrap_or_default(),
                };
                table.insert(name.into(), value);
                properties
            }
        };
    }
    if bytes > frame_max {
        let detail = format!("not sent: the headers do not fit into a frame of {frame_max} bytes");
        return Err(Answer::Refused(Refusal::TooLarge, detail));
    }
    Ok(properties.with_headers(table))
}

/// The message for a delivery from `queue`.
pub(crate) fn message(queue: Topic, delivery: Delivery) -> Message {
    let (from, mut message) = (&delivery.properties, Message::new(queue, delivery.data));
    let to = &mut message.properties;
    for (name, value) in from.headers().iter().flat_map(FieldTable::inner) {
        let name = name.as_str().as_bytes();
        match value {
            AMQPValue::LongString(text) => headers::add(to, name, text.as_bytes()),
            AMQPValue::ByteArray(bytes) => headers::add(to, name, bytes.as_slice()),
            other => headers::add(to, name, json(other).to_string().as_bytes()),
        }
    }
    let (exchange, routing_key) = (Some(delivery.exchange), Some(delivery.routing_key));
    let priority = from.priority().map(|it| it.to_string().into());
    let timestamp = from.timestamp().map(|it| it.to_string().into());
    for (name, value) in [
        ("content-type", from.content_type()),
        ("content-encoding", from.content_encoding()),
        ("correlation-data", from.correlation_id()),
        ("amqp-message-id", from.message_id()),
        ("amqp-reply-to", from.reply_to()),
        ("amqp-type", from.kind()),
        ("amqp-app-id", from.app_id()),
        ("amqp-priority", &priority),
        ("amqp-timestamp", &timestamp),
        ("amqp-exchange", &exchange),
        ("amqp-routing-key", &routing_key),
    ] {
        if let Some(value) = value {
            to.user_properties.remove(|known| known == name);
            headers::add(to, name.as_bytes(), &headers::to_bytes(value.as_str()));
        }
    }
    let expiration = from.expiration().as_ref();
    let milliseconds = expiration.and_then(|text| text.as_str().parse::<u64>().ok());
    to.message_expiry = milliseconds.and_then(|it| it.div_ceil(1_000).max(1).try_into().ok());
    message
}

fn json(value: &AMQPValue) -> Value {
    match value {
        AMQPValue::Boolean(value) => (*value).into(),
        AMQPValue::ShortShortInt(number) => (*number).into(),
        AMQPValue::ShortShortUInt(number) => (*number).into(),
        AMQPValue::ShortInt(number) => (*number).into(),
        AMQPValue::ShortUInt(number) => (*number).into(),
        AMQPValue::LongInt(number) => (*number).into(),
        AMQPValue::LongUInt(number) => (*number).into(),
        AMQPValue::LongLongInt(number) => (*number).into(),
        AMQPValue::Timestamp(seconds) => (*seconds).into(),
        AMQPValue::Float(number) => (*number).into(),
        AMQPValue::Double(number) => (*number).into(),
        AMQPValue::DecimalValue(it) => (f64::from(it.value) / 10_f64.powi(it.scale.into())).into(),
        AMQPValue::ShortString(text) => text.as_str().into(),
        AMQPValue::LongString(text) => headers::to_text(text.as_bytes()).into(),
        AMQPValue::ByteArray(bytes) => headers::to_text(bytes.as_slice()).into(),
        AMQPValue::FieldArray(items) => items.as_slice().iter().map(json).collect(),
        AMQPValue::FieldTable(table) => (table.inner().iter())
            .map(|(name, value)| (name.as_str(), json(value)))
            .collect(),
        AMQPValue::Void => Value::Null,
    }
}
