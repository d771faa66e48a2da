//! A stored message as bytes. The fields that the index needs come first, at fixed offsets.

use std::sync::Arc;

use bridge_core::codec::{
    ByteReader, DecodeError, decode_properties, decode_single_properties, encode_properties,
    put_long, put_short,
};
use bridge_core::{
    EventTime, Message, MessageId, MessageStage, Name, OriginalRef, Properties, QoS, RedriveOrigin,
    StepId, StoredMessage, Timestamp, Topic, UserProperties,
};
use bytes::Bytes;

/// The fields of a message that the index needs. They can be read without decoding the rest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MessageHead {
    pub(crate) received: Timestamp,
    /// The size by [`Message::size`].
    pub(crate) size: u32,
}

impl MessageHead {
    pub(crate) fn of(stored: &StoredMessage) -> Self {
        Self {
            received: stored.received,
            // The store has already checked that the message is smaller than 4 GiB.
            size: u32::try_from(stored.message.size()).unwrap_or(u32::MAX),
        }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = ByteReader::new(bytes);
        let (received, content) = (Timestamp::from_millis(reader.u64()?), reader.u32()?);
        // Damage behind the head shows when the message is read.
        let pairs = count_pairs(&mut reader).unwrap_or_default();
        let overhead = pairs.saturating_mul(UserProperties::PAIR_OVERHEAD);
        let size = content.saturating_add(u32::try_from(overhead).unwrap_or(u32::MAX));
        Ok(Self { received, size })
    }
}

/// The size in the record. It leaves out the lengths of the user properties.
fn content_size(message: &Message) -> u64 {
    let pairs = message.properties.user_properties.len() as u64;
    message.size() - pairs * UserProperties::PAIR_OVERHEAD
}

/// The number of user properties. `reader` is at the id of the message.
fn count_pairs(reader: &mut ByteReader<'_>) -> Result<u64, DecodeError> {
    reader.array::<16>()?;
    let flags = reader.u8()?;
    if flags & PROPERTIES == 0 {
        return Ok(0);
    }
    decode_cause(reader, flags)?;
    decode_original(reader, flags)?;
    let (_session, _topic) = (reader.short()?, reader.long()?);
    decode_single_properties(reader)?;
    reader.varint()
}

const RETAIN: u8 = 0b0000_0100;
const CAUSE: u8 = 0b0000_1000;
const PROPERTIES: u8 = 0b0001_0000;
/// The number of redrives is stored. Without this flag, a message with a cause was redriven once.
const REDRIVES: u8 = 0b0010_0000;
const BEFORE_STEPS: u8 = 0b0100_0000;
const INVALID_BUNDLE: u8 = 0b1000_0000;
/// Both stages at once say that the original follows the cause. Its first byte has the stage.
const ORIGINAL: u8 = BEFORE_STEPS | INVALID_BUNDLE;
/// In the first byte of the original.
const RESENT: u8 = 0b0000_0001;
const OWN_TIME: u8 = 0b0000_0010;
const EMITTED: u8 = 0b0000_0100;
/// The own time is not a whole millisecond: a u32 with the further nanoseconds follows it.
const OWN_NANOS: u8 = 0b0000_1000;
/// The message has no original, and this byte only has the stage.
const ONLY_STAGE: u8 = 0b0001_0000;
/// This stage fits only into that byte.
const UNROUTED: u8 = BEFORE_STEPS | INVALID_BUNDLE;

/// Appends a message. The payload comes last and has no length field.
pub(crate) fn encode_message(out: &mut Vec<u8>, stored: &StoredMessage) {
    let message = &stored.message;
    let properties = &message.properties;
    out.extend_from_slice(&stored.received.as_millis().to_le_bytes());
    let size = u32::try_from(content_size(message)).unwrap_or(u32::MAX);
    out.extend_from_slice(&size.to_le_bytes());
    out.extend_from_slice(&stored.id.to_bytes());
    let has_properties = *properties != Properties::default();
    let flag = |set: bool, bit: u8| if set { bit } else { 0 };
    let stage = match stored.stage {
        MessageStage::Ready => 0,
        MessageStage::BeforeSteps => BEFORE_STEPS,
        MessageStage::InvalidBundle => INVALID_BUNDLE,
        MessageStage::Unrouted => UNROUTED,
    };
    out.push(
        message.qos as u8
            | flag(message.retain, RETAIN)
            | flag(stored.cause.is_some(), CAUSE)
            | flag(has_properties, PROPERTIES)
            | stage
            | flag(stored.original.is_some(), ORIGINAL)
            | flag(stored.cause.is_some_and(|c| c.redrives != 1), REDRIVES),
    );
    if let Some(RedriveOrigin { id, redrives }) = stored.cause {
        out.extend_from_slice(&id.to_bytes());
        if redrives != 1 {
            out.extend_from_slice(&redrives.to_le_bytes());
        }
    }
    if let Some(original) = &stored.original {
        let time = original.time.map(EventTime::to_parts);
        let nanos = time.map(|(_, nanos)| nanos).filter(|nanos| *nanos > 0);
        out.push(
            stage
                | flag(original.is_resent, RESENT)
                | flag(time.is_some(), OWN_TIME)
                | flag(nanos.is_some(), OWN_NANOS)
                | flag(original.emitted_by.is_some(), EMITTED),
        );
        out.extend_from_slice(&original.id.to_bytes());
        put_short(out, original.key.as_deref().unwrap_or_default().as_bytes());
        if let Some((millisecond, _)) = time {
            out.extend_from_slice(&millisecond.as_millis().to_le_bytes());
        }
        if let Some(nanos) = nanos {
            out.extend_from_slice(&nanos.to_le_bytes());
        }
        if let Some(step) = original.emitted_by {
            put_short(out, step.to_string().as_bytes());
        }
    } else if stage == UNROUTED {
        out.push(stage | ONLY_STAGE);
    }
    put_short(out, stored.session.as_str().as_bytes());
    put_long(out, message.topic.as_str().as_bytes());
    if has_properties {
        encode_properties(out, properties);
    }
    out.extend_from_slice(&message.payload);
}

/// Decodes a message that [`encode_message`] wrote.
pub(crate) fn decode_message(bytes: &[u8]) -> Result<StoredMessage, DecodeError> {
    let mut reader = ByteReader::new(bytes);
    let received = Timestamp::from_millis(reader.u64()?);
    let size = reader.u32()?;
    let id = MessageId::from_bytes(reader.array()?);
    let flags = reader.u8()?;
    let cause = decode_cause(&mut reader, flags)?;
    let (stage, original) = decode_original(&mut reader, flags)?;
    let session = std::str::from_utf8(reader.short()?)
        .ok()
        .and_then(|text| Name::parse(text).ok())
        .ok_or(DecodeError("the name of the session is invalid"))?;
    let topic =
        Topic::from_bytes(reader.long()?).map_err(|_| DecodeError("the topic is invalid"))?;
    let properties = if flags & PROPERTIES == 0 {
        Properties::default()
    } else {
        decode_properties(&mut reader)?
    };
    let message = Message {
        topic,
        payload: Bytes::copy_from_slice(reader.rest()),
        qos: QoS::from_u8(flags & 0b11).ok_or(DecodeError("the QoS is invalid"))?,
        retain: flags & RETAIN != 0,
        properties,
    };
    if content_size(&message) != u64::from(size) {
        return Err(DecodeError("the size of the message is wrong"));
    }
    Ok(StoredMessage {
        id,
        cause,
        original: original.map(Arc::new),
        exchange: None,
        stage: match stage & (BEFORE_STEPS | INVALID_BUNDLE) {
            0 => MessageStage::Ready,
            BEFORE_STEPS => MessageStage::BeforeSteps,
            INVALID_BUNDLE => MessageStage::InvalidBundle,
            _ => MessageStage::Unrouted,
        },
        session,
        received,
        message,
    })
}

fn decode_cause(
    reader: &mut ByteReader<'_>,
    flags: u8,
) -> Result<Option<RedriveOrigin>, DecodeError> {
    Ok(match (flags & CAUSE != 0, flags & REDRIVES != 0) {
        (false, false) => None,
        (false, true) => return Err(DecodeError("a number of redrives without a cause")),
        (true, counted) => Some(RedriveOrigin {
            id: MessageId::from_bytes(reader.array()?),
            redrives: if counted { reader.u32()? } else { 1 },
        }),
    })
}

/// Returns the byte with the stage, and the original.
fn decode_original(
    reader: &mut ByteReader<'_>,
    flags: u8,
) -> Result<(u8, Option<OriginalRef>), DecodeError> {
    if flags & ORIGINAL != ORIGINAL {
        return Ok((flags, None));
    }
    let flags = reader.u8()?;
    if flags & ONLY_STAGE != 0 {
        return Ok((flags, None));
    }
    let id = MessageId::from_bytes(reader.array()?);
    let key = str::from_utf8(reader.short()?).map_err(|_| DecodeError("a key is not UTF-8"))?;
    let time = (flags & OWN_TIME != 0).then(|| reader.u64()).transpose()?;
    let nanos = (flags & OWN_NANOS != 0).then(|| reader.u32()).transpose()?;
    let step = (flags & EMITTED != 0).then(|| reader.short()).transpose()?;
    let step = step.map(|name| {
        let step = str::from_utf8(name).ok().and_then(StepId::parse);
        step.ok_or(DecodeError("the name of a step is invalid"))
    });
    let original = OriginalRef {
        time: time.map(|it| EventTime::from_parts(Timestamp::from_millis(it), nanos.unwrap_or(0))),
        emitted_by: step.transpose()?,
        id,
        key: (!key.is_empty()).then(|| key.to_owned()),
        is_resent: flags & RESENT != 0,
    };
    Ok((flags, Some(original)))
}
