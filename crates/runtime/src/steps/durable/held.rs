//! A message that a step holds back, and the form in which the state keeps it. The state has its topic elsewhere.

use bridge_core::codec::{ByteReader, put_long, put_varint};
use bridge_core::{
    Bytes, EventTime, Message, Payload, PayloadFormat, QoS, StoredMessage, Timestamp, Topic,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::steps) struct HeldMessage {
    pub(super) message: Message,
    pub(super) received: Timestamp,
    /// The period of the clock that has shown `received`.
    pub(super) clock_period: u32,
    pub(super) own_time: Option<EventTime>,
    /// Whether it is one of several parts, which all have the headers of the received message.
    pub(super) is_part: bool,
}

impl HeldMessage {
    pub(in crate::steps) fn new(stored: &StoredMessage, is_part: bool) -> Self {
        Self {
            message: stored.message.clone(),
            received: stored.received,
            clock_period: stored.id.clock_period(),
            own_time: stored.own_time(),
            is_part,
        }
    }

    /// The same message, as the earlier steps have left it.
    pub(super) fn with_payload(&self, payload: &Payload) -> Self {
        let mut held = self.clone();
        payload.write_to(&mut held.message, held.received);
        held.own_time = payload.time;
        held
    }

    /// Numbers are varints, and bytes follow their length as u32. An optional field begins with the byte 1, or is
    /// only the byte 0.
    pub(super) fn encode(&self) -> Vec<u8> {
        let (message, properties) = (&self.message, &self.message.properties);
        let mut out = vec![
            message.qos as u8,
            message.retain.into(),
            self.is_part.into(),
        ];
        put_varint(&mut out, self.received.as_millis());
        put_varint(&mut out, self.clock_period.into());
        for number in [
            self.own_time.map(EventTime::as_nanos),
            properties.payload_format.map(|it| it as u64),
            properties.message_expiry.map(u64::from),
        ] {
            put_optional(&mut out, number, put_varint);
        }
        for bytes in [
            properties.content_type.as_deref().map(str::as_bytes),
            properties.response_topic.as_deref().map(str::as_bytes),
            properties.correlation_data.as_deref(),
        ] {
            put_optional(&mut out, bytes, put_long);
        }
        put_varint(&mut out, properties.user_properties.len() as u64);
        for (name, value) in properties.user_properties.iter() {
            put_long(&mut out, name.as_bytes());
            put_long(&mut out, value.as_bytes());
        }
        out.extend_from_slice(&message.payload);
        out
    }

    pub(super) fn decode(bytes: &[u8], topic: &Topic) -> Option<Self> {
        let from = &mut ByteReader::new(bytes);
        let [qos, retain, is_part] = from.array().ok()?;
        let mut held = Self {
            message: Message::new(topic.clone(), Bytes::new()),
            received: Timestamp::from_millis(from.varint().ok()?),
            clock_period: from.varint().ok()?.try_into().ok()?,
            own_time: None,
            is_part: is_part != 0,
        };
        held.message.qos = QoS::from_u8(qos)?;
        held.message.retain = retain != 0;
        let properties = &mut held.message.properties;
        let is_present = |from: &mut ByteReader<'_>| Some(from.u8().ok()? != 0);
        let text = |from: &mut ByteReader<'_>| String::from_utf8(from.long().ok()?.to_vec()).ok();
        if is_present(from)? {
            held.own_time = Some(EventTime::from_nanos(from.varint().ok()?));
        }
        if is_present(from)? {
            properties.payload_format = Some(match from.varint().ok()? {
                0 => PayloadFormat::Bytes,
                _ => PayloadFormat::Utf8,
            });
        }
        if is_present(from)? {
            properties.message_expiry = Some(from.varint().ok()?.try_into().ok()?);
        }
        if is_present(from)? {
            properties.content_type = Some(text(from)?);
        }
        if is_present(from)? {
            properties.response_topic = Some(text(from)?);
        }
        if is_present(from)? {
            properties.correlation_data = Some(Bytes::copy_from_slice(from.long().ok()?));
        }
        for _ in 0..from.varint().ok()? {
            properties.user_properties.push(&text(from)?, &text(from)?);
        }
        held.message.payload = Bytes::copy_from_slice(from.rest());
        Some(held)
    }
}

fn put_optional<T>(out: &mut Vec<u8>, value: Option<T>, put: impl FnOnce(&mut Vec<u8>, T)) {
    out.push(value.is_some().into());
    if let Some(value) = value {
        put(out, value);
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{Properties, UserProperties};

    use super::*;

    #[test]
    fn a_held_message_reads_back_with_and_without_its_optional_fields() {
        let topic = Topic::parse("t").unwrap();
        let plain = HeldMessage {
            message: Message::new(topic.clone(), "on"),
            received: Timestamp::from_millis(5),
            clock_period: 7,
            own_time: None,
            is_part: false,
        };
        let mut user_properties = UserProperties::default();
        user_properties.push("name", "value");
        let mut full = plain.clone();
        full.own_time = Some(EventTime::from_nanos(9));
        full.is_part = true;
        full.message.qos = QoS::AtMostOnce;
        full.message.retain = true;
        full.message.properties = Properties {
            payload_format: Some(PayloadFormat::Utf8),
            message_expiry: Some(60),
            content_type: Some("text/plain".into()),
            response_topic: Some("answers".into()),
            correlation_data: Some(Bytes::new()),
            user_properties,
        };
        for held in [plain, full] {
            let bytes = held.encode();
            assert_eq!(HeldMessage::decode(&bytes[..6], &topic), None);
            assert_eq!(HeldMessage::decode(&bytes, &topic), Some(held));
        }
    }
}
