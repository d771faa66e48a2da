//! The properties of a message as bytes, for the journal and the archive.

use bytes::Bytes;

use super::{ByteReader, DecodeError, put_long, put_varint};
use crate::{PayloadFormat, Properties, UserProperties};

const EXPIRY: u8 = 0b0000_0001;
const CONTENT_TYPE: u8 = 0b0000_0010;
const RESPONSE_TOPIC: u8 = 0b0000_0100;
const CORRELATION: u8 = 0b0000_1000;
const FORMAT_BYTES: u8 = 0b0001_0000;
const FORMAT_UTF8: u8 = 0b0010_0000;

/// Appends the properties.
pub fn encode_properties(out: &mut Vec<u8>, properties: &Properties) {
    let flag = |set: bool, bit: u8| if set { bit } else { 0 };
    out.push(
        flag(properties.message_expiry.is_some(), EXPIRY)
            | flag(properties.content_type.is_some(), CONTENT_TYPE)
            | flag(properties.response_topic.is_some(), RESPONSE_TOPIC)
            | flag(properties.correlation_data.is_some(), CORRELATION)
            | match properties.payload_format {
                None => 0,
                Some(PayloadFormat::Bytes) => FORMAT_BYTES,
                Some(PayloadFormat::Utf8) => FORMAT_UTF8,
            },
    );
    if let Some(seconds) = properties.message_expiry {
        out.extend_from_slice(&seconds.to_le_bytes());
    }
    if let Some(text) = &properties.content_type {
        put_long(out, text.as_bytes());
    }
    if let Some(text) = &properties.response_topic {
        put_long(out, text.as_bytes());
    }
    if let Some(bytes) = &properties.correlation_data {
        put_long(out, bytes);
    }
    put_varint(out, properties.user_properties.len() as u64);
    for (name, value) in properties.user_properties.iter() {
        put_long(out, name.as_bytes());
        put_long(out, value.as_bytes());
    }
}

/// Decodes what [`encode_properties`] wrote.
///
/// # Errors
/// The bytes are not properties.
pub fn decode_properties(reader: &mut ByteReader<'_>) -> Result<Properties, DecodeError> {
    let mut properties = decode_single_properties(reader)?;
    for _ in 0..reader.varint()? {
        properties
            .user_properties
            .push(reader.text()?, reader.text()?);
    }
    Ok(properties)
}

/// Decodes the properties before the user properties, whose number follows as a varint.
///
/// # Errors
/// The bytes are not properties.
pub fn decode_single_properties(reader: &mut ByteReader<'_>) -> Result<Properties, DecodeError> {
    let flags = reader.u8()?;
    let has = |bit: u8| flags & bit != 0;
    let message_expiry = has(EXPIRY).then(|| reader.u32()).transpose()?;
    let mut text = |bit: u8| {
        has(bit)
            .then(|| reader.text().map(str::to_owned))
            .transpose()
    };
    let content_type = text(CONTENT_TYPE)?;
    let response_topic = text(RESPONSE_TOPIC)?;
    let correlation_data = has(CORRELATION)
        .then(|| reader.long().map(Bytes::copy_from_slice))
        .transpose()?;
    let payload_format = match (has(FORMAT_BYTES), has(FORMAT_UTF8)) {
        (false, false) => None,
        (true, false) => Some(PayloadFormat::Bytes),
        (false, true) => Some(PayloadFormat::Utf8),
        (true, true) => return Err(DecodeError("two payload formats at once")),
    };
    Ok(Properties {
        payload_format,
        message_expiry,
        content_type,
        response_topic,
        correlation_data,
        user_properties: UserProperties::default(),
    })
}
