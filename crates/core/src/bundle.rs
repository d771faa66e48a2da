//! Bundles: many messages, compressed, in the payload of one. `docs/src/bundles.md` has the format as
//! a byte table, and `docs/dev/design-delivery.md#bundles` the design.

use std::time::Duration;

use bytes::Bytes;
use miniz_oxide::deflate::compress_to_vec_zlib;
use miniz_oxide::inflate::TINFLStatus;
use miniz_oxide::inflate::core::{DecompressorOxide, decompress, inflate_flags};

use crate::codec::{ByteReader, DecodeError, put_varint};
use crate::{Message, PayloadFormat, QoS, Timestamp, Topic, UserProperties};

/// The [parameter](crate::Envelope::parameters) of a binding that has the topic of its bundles.
pub const TOPIC_PARAMETER: &str = "batch.topic";
/// The largest size of the contents in bytes. A message of 4 MiB fits in, which each bridge takes.
pub const MAX_CONTENTS: usize = 5 << 20;
/// The highest number of messages in a bundle.
pub const MAX_MESSAGES: usize = 30_000;

const MAGIC: [u8; 3] = *b"MQB";
const VERSION: u8 = 1;
/// The expiry interval of a bundle in which a message expires, in seconds: ten years. An MQTT 5 broker
/// counts it down, which shows without a clock for how long the bundle has waited there.
const COUNTDOWN: u32 = 315_360_000;
/// Higher levels of deflate take much longer, and save less than 2 %.
const LEVEL: u8 = 6;

// The flags of a message.
const QOS: u64 = 0b11;
const RETAIN: u64 = 1 << 2;
const USER_PROPERTIES: u64 = 1 << 3;
const EXPIRY: u64 = 1 << 4;
const CONTENT_TYPE: u64 = 1 << 5;
const FORMAT_UTF8: u64 = 1 << 6;
const FORMAT_BYTES: u64 = 1 << 7;
const RESPONSE_TOPIC: u64 = 1 << 8;
const CORRELATION_DATA: u64 = 1 << 9;
const ALL_FLAGS: u64 = (1 << 10) - 1;

/// Why a payload cannot be unpacked, or why messages cannot be packed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BundleError {
    /// The payload does not begin like a bundle.
    #[error("the payload is not a bundle: does the sending binding have `batch`?")]
    NotABundle,
    /// The format has another version.
    #[error("the bundle has version {0}, but this bridge reads version {VERSION}: upgrade it")]
    Version(u8),
    /// The contents have this many bytes, which is more than [`MAX_CONTENTS`].
    #[error("the contents of the bundle have {0} bytes, but the limit is {MAX_CONTENTS}")]
    TooLarge(usize),
    /// There are more than [`MAX_MESSAGES`].
    #[error("the bundle has more than {MAX_MESSAGES} messages")]
    TooManyMessages,
    /// The bytes do not follow the format.
    #[error("the bundle is damaged: {0}")]
    Damaged(&'static str),
}

/// The messages of a valid bundle, in their order. Each one is decoded when it is taken, so that they
/// need no more memory than the contents.
pub struct BundleReader {
    contents: Vec<u8>,
    position: usize,
    left: usize,
    /// The seconds between packing and receiving.
    waited: u32,
}

impl From<DecodeError> for BundleError {
    fn from(DecodeError(why): DecodeError) -> Self {
        Self::Damaged(why)
    }
}

/// Whether a payload begins like a bundle.
pub fn is_bundle(payload: &[u8]) -> bool {
    payload.starts_with(&MAGIC)
}

/// Packs messages into one message with QoS 1. Each comes with the time that has passed since its expiry
/// interval was set.
///
/// # Errors
/// If the messages exceed [`MAX_CONTENTS`] or [`MAX_MESSAGES`].
pub fn pack<'a>(
    topic: Topic,
    now: Timestamp,
    messages: impl IntoIterator<Item = (&'a Message, Duration)>,
) -> Result<Message, BundleError> {
    let (mut contents, mut expires) = (Vec::new(), false);
    put_varint(&mut contents, now.as_millis());
    for (index, (message, waited)) in messages.into_iter().enumerate() {
        // This is checked first, so that a large payload is not copied.
        let size = usize::try_from(message.size()).unwrap_or(usize::MAX);
        if size > MAX_CONTENTS {
            return Err(BundleError::TooLarge(size));
        }
        if index == MAX_MESSAGES {
            return Err(BundleError::TooManyMessages);
        }
        put_message(&mut contents, message, seconds(waited));
        expires |= message.properties.message_expiry.is_some();
    }
    if contents.len() > MAX_CONTENTS {
        return Err(BundleError::TooLarge(contents.len()));
    }
    let mut bundle = Message::new(topic, compress(&contents));
    bundle.properties.message_expiry = expires.then_some(COUNTDOWN);
    Ok(bundle)
}

/// The payload of a bundle with these contents, whether they are valid or not.
pub fn compress(contents: &[u8]) -> Vec<u8> {
    let length = u32::try_from(contents.len()).unwrap_or(u32::MAX);
    let stream = compress_to_vec_zlib(contents, LEVEL);
    [&MAGIC[..], &[VERSION], &length.to_le_bytes(), &stream].concat()
}

// === impl BundleReader ===

impl BundleReader {
    /// Checks a whole bundle that has arrived at `received`.
    ///
    /// # Errors
    /// If any part of it is invalid. Then none of its messages is used.
    pub fn open(bundle: &Message, received: Timestamp) -> Result<Self, BundleError> {
        let contents = inflate(&bundle.payload)?;
        let mut reader = ByteReader::new(&contents);
        let packed = Timestamp::from_millis(reader.varint()?);
        let (position, mut left) = (contents.len() - reader.rest().len(), 0);
        while !reader.is_empty() {
            if left == MAX_MESSAGES {
                return Err(BundleError::TooManyMessages);
            }
            read_message(&mut reader)?;
            left += 1;
        }
        // The clocks and the broker's expiry countdown both show how long the bundle has waited. A
        // clock may be wrong, and a broker may shorten an expiry interval, so use the shorter time.
        let countdown = bundle.properties.message_expiry;
        let at_broker = countdown.map_or(u32::MAX, |left| COUNTDOWN.saturating_sub(left));
        Ok(Self {
            contents,
            position,
            left,
            waited: seconds(received.since(packed)).min(at_broker),
        })
    }
}

impl Iterator for BundleReader {
    type Item = Message;

    fn next(&mut self) -> Option<Message> {
        self.left = self.left.checked_sub(1)?;
        let mut reader = ByteReader::new(self.contents.get(self.position..)?);
        // `open` has read the same bytes without an error.
        let mut message = read_message(&mut reader).ok()?;
        self.position = self.contents.len() - reader.rest().len();
        if let Some(expiry) = &mut message.properties.message_expiry {
            *expiry = expiry.saturating_sub(self.waited);
        }
        Some(message)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for BundleReader {}

impl std::fmt::Debug for BundleReader {
    /// Shows no contents: payloads may be secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "BundleReader({} messages)", self.left)
    }
}

// === bytes ===

/// The contents of a bundle. No more bytes are written than the header announces.
fn inflate(payload: &[u8]) -> Result<Vec<u8>, BundleError> {
    let header = payload.strip_prefix(&MAGIC);
    let mut reader = ByteReader::new(header.ok_or(BundleError::NotABundle)?);
    match reader.u8()? {
        VERSION => {}
        other => return Err(BundleError::Version(other)),
    }
    let length = reader.u32()? as usize;
    if length > MAX_CONTENTS {
        return Err(BundleError::TooLarge(length));
    }
    let (stream, mut contents) = (reader.rest(), vec![0; length]);
    let flags = inflate_flags::TINFL_FLAG_PARSE_ZLIB_HEADER
        | inflate_flags::TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF;
    let mut state = Box::<DecompressorOxide>::default();
    let why = match decompress(&mut state, stream, &mut contents, 0, flags) {
        (TINFLStatus::Done, _, written) if written < length => "it is shorter than its header says",
        (TINFLStatus::Done, read, _) if read < stream.len() => "bytes follow its end",
        (TINFLStatus::Done, ..) => return Ok(contents),
        (TINFLStatus::HasMoreOutput, ..) => "it is longer than its header says",
        (TINFLStatus::Adler32Mismatch, ..) => "its checksum is wrong",
        _ => "it cannot be decompressed",
    };
    Err(BundleError::Damaged(why))
}

fn put_message(out: &mut Vec<u8>, message: &Message, waited: u32) {
    let properties = &message.properties;
    let (format, pairs) = (properties.payload_format, &properties.user_properties);
    let flags = [
        (RETAIN, message.retain),
        (USER_PROPERTIES, !pairs.is_empty()),
        (EXPIRY, properties.message_expiry.is_some()),
        (CONTENT_TYPE, properties.content_type.is_some()),
        (FORMAT_UTF8, format == Some(PayloadFormat::Utf8)),
        (FORMAT_BYTES, format == Some(PayloadFormat::Bytes)),
        (RESPONSE_TOPIC, properties.response_topic.is_some()),
        (CORRELATION_DATA, properties.correlation_data.is_some()),
    ];
    let flags = flags.map(|(flag, is_set)| flag * u64::from(is_set));
    put_varint(out, message.qos as u64 + flags.iter().sum::<u64>());
    put_bytes(out, message.topic.as_str().as_bytes());
    if let Some(expiry) = properties.message_expiry {
        put_varint(out, expiry.saturating_sub(waited).into());
    }
    let texts = [&properties.content_type, &properties.response_topic];
    for text in texts.into_iter().flatten() {
        put_bytes(out, text.as_bytes());
    }
    if let Some(data) = &properties.correlation_data {
        put_bytes(out, data);
    }
    if !pairs.is_empty() {
        put_varint(out, pairs.len() as u64);
    }
    for (name, value) in pairs.iter() {
        put_bytes(out, name.as_bytes());
        put_bytes(out, value.as_bytes());
    }
    put_bytes(out, &message.payload);
}

/// The message gets copies of its bytes, so that it does not keep the whole contents in memory.
fn read_message(reader: &mut ByteReader<'_>) -> Result<Message, DecodeError> {
    let flags = reader.varint()?;
    let has = |flag| flags & flag != 0;
    let qos = u8::try_from(flags & QOS).ok().and_then(QoS::from_u8);
    let qos = qos.filter(|_| flags <= ALL_FLAGS && !(has(FORMAT_UTF8) && has(FORMAT_BYTES)));
    let qos = qos.ok_or(DecodeError("the flags of a message are invalid"))?;
    let topic = Topic::from_bytes(read_bytes(reader)?);
    let topic = topic.map_err(|_| DecodeError("the topic of a message is invalid"))?;
    let mut message = Message::new(topic, Bytes::new());
    (message.qos, message.retain) = (qos, has(RETAIN));
    let properties = &mut message.properties;
    properties.payload_format = (has(FORMAT_UTF8).then_some(PayloadFormat::Utf8))
        .or(has(FORMAT_BYTES).then_some(PayloadFormat::Bytes));
    if has(EXPIRY) {
        let expiry = u32::try_from(reader.varint()?);
        properties.message_expiry = Some(expiry.map_err(|_| DecodeError("a number is too large"))?);
    }
    if has(CONTENT_TYPE) {
        properties.content_type = Some(read_text(reader)?.to_owned());
    }
    if has(RESPONSE_TOPIC) {
        properties.response_topic = Some(read_text(reader)?.to_owned());
    }
    if has(CORRELATION_DATA) {
        properties.correlation_data = Some(Bytes::copy_from_slice(read_bytes(reader)?));
    }
    if has(USER_PROPERTIES) {
        let count = reader.varint()?;
        // An empty pair has two bytes here, but more in memory.
        if count > MAX_CONTENTS as u64 / UserProperties::PAIR_OVERHEAD {
            return Err(DecodeError("a message has too many user properties"));
        }
        for _ in 0..count {
            let (name, value) = (read_text(reader)?, read_text(reader)?);
            properties.user_properties.push(name, value);
        }
    }
    message.payload = Bytes::copy_from_slice(read_bytes(reader)?);
    Ok(message)
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

fn read_bytes<'a>(reader: &mut ByteReader<'a>) -> Result<&'a [u8], DecodeError> {
    let length = reader.varint()?;
    reader.bytes(usize::try_from(length).unwrap_or(usize::MAX))
}

fn read_text<'a>(reader: &mut ByteReader<'a>) -> Result<&'a str, DecodeError> {
    std::str::from_utf8(read_bytes(reader)?).map_err(|_| DecodeError("a text is not UTF-8"))
}

fn seconds(time: Duration) -> u32 {
    u32::try_from(time.as_secs()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests;
