//! The bodies of records: encoding and decoding.
//!
//! Every record contains the name of its binding, not a number. So a record keeps its meaning when
//! it is moved, or when other records are damaged.

use std::ops::Range;

use bridge_core::{
    DeadLetterInfo, DeferInfo, Placement, Reason, ReasonCode, Refusal, SourceExchange,
    StoredMessage, Timestamp,
};

use crate::format::frame::{JournalFrame, RecordKind};
use bridge_core::codec::{ByteReader, DecodeError, put_long, put_short, put_varint};

/// This bit in the number of the reason says that the destination has retained a newer message of
/// the topic.
const OVERTAKEN: u8 = 0x80;

mod message;
pub(crate) use message::{MessageHead, decode_message, encode_message};

/// The entries from `start` to `end`, including both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SeqRange {
    pub(crate) start: u64,
    pub(crate) end: u64,
}

/// One record, borrowed from its frame. The message stays encoded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum JournalRecord<'a> {
    /// A message and its places, from a put or a copy. `seq` is the number of its entries.
    Put {
        seq: u64,
        places: Vec<(&'a str, Placement)>,
        exchange: Option<SourceExchange>,
        message: &'a [u8],
    },
    Settle {
        binding: &'a str,
        ranges: Vec<SeqRange>,
    },
    Defer {
        binding: &'a str,
        seq: u64,
        info: DeferInfo,
    },
    DeadLetter {
        binding: &'a str,
        seq: u64,
        info: DeadLetterInfo,
    },
    /// The new entry has the number of the frame.
    Redrive {
        binding: &'a str,
        from: u64,
        message: &'a [u8],
    },
    Delete {
        binding: &'a str,
        seq: u64,
    },
    /// The older segments: for each, its first number and the first number behind it. And a
    /// [snapshot](bridge_core::Exchanges::snapshot) of the exchanges.
    Segments(Vec<Range<u64>>, &'a [u8]),
    /// [Changes](bridge_core::Exchanges::unsaved) of the exchanges.
    Exchanges(&'a [u8]),
    /// The first number of each retired segment.
    Retire(Vec<u64>),
    Gap,
}

impl<'a> JournalRecord<'a> {
    /// Decodes the record in a frame.
    pub(crate) fn decode(frame: &JournalFrame<'a>) -> Result<Self, DecodeError> {
        let mut reader = ByteReader::new(frame.body);
        let record = match frame.kind {
            RecordKind::Gap => return Ok(Self::Gap),
            RecordKind::Put => Self::decode_put(frame.seq, None, &mut reader)?,
            RecordKind::Receive => {
                let exchange = SourceExchange::decode(&mut reader)?;
                Self::decode_put(frame.seq, Some(exchange), &mut reader)?
            }
            RecordKind::Exchanges => Self::Exchanges(take_rest(&mut reader)?),
            RecordKind::Copy => {
                let seq = reader.u64()?;
                Self::decode_put(seq, None, &mut reader)?
            }
            RecordKind::Settle => Self::Settle {
                binding: binding(&mut reader)?,
                ranges: decode_ranges(&mut reader)?,
            },
            RecordKind::Defer => Self::Defer {
                binding: binding(&mut reader)?,
                seq: reader.u64()?,
                info: decode_defer(&mut reader)?,
            },
            RecordKind::DeadLetter => Self::DeadLetter {
                binding: binding(&mut reader)?,
                seq: reader.u64()?,
                info: decode_dead_letter(&mut reader)?,
            },
            RecordKind::Redrive => Self::Redrive {
                binding: binding(&mut reader)?,
                from: reader.u64()?,
                message: take_rest(&mut reader)?,
            },
            RecordKind::Delete => Self::Delete {
                binding: binding(&mut reader)?,
                seq: reader.u64()?,
            },
            RecordKind::Segments => {
                let bounds = decode_seqs(&mut reader)?;
                let pairs = bounds.as_chunks().0.iter();
                let older = pairs.map(|&[start, end]| start..end).collect();
                Self::Segments(older, take_rest(&mut reader)?)
            }
            RecordKind::Retire => Self::Retire(decode_seqs(&mut reader)?),
        };
        if reader.is_empty() {
            Ok(record)
        } else {
            Err(DecodeError("the record has extra bytes at its end"))
        }
    }

    fn decode_put(
        seq: u64,
        exchange: Option<SourceExchange>,
        reader: &mut ByteReader<'a>,
    ) -> Result<Self, DecodeError> {
        let count = reader.u16()?;
        let mut entry_locations = Vec::new();
        for _ in 0..count {
            let binding = binding(reader)?;
            let placement = match reader.u8()? {
                0 => Placement::Queue,
                1 => Placement::Deferred(decode_defer(reader)?),
                2 => Placement::DeadLetter(decode_dead_letter(reader)?),
                _ => return Err(DecodeError("the view is unknown")),
            };
            entry_locations.push((binding, placement));
        }
        Ok(Self::Put {
            seq,
            places: entry_locations,
            exchange,
            message: take_rest(reader)?,
        })
    }
}

/// Appends the places of a put. The caller appends the message after them.
pub(crate) fn encode_places<'p>(
    out: &mut Vec<u8>,
    places: impl ExactSizeIterator<Item = (&'p str, &'p Placement)>,
) {
    let count = u16::try_from(places.len()).unwrap_or(u16::MAX);
    out.extend_from_slice(&count.to_le_bytes());
    for (binding, placement) in places {
        put_short(out, binding.as_bytes());
        match placement {
            Placement::Queue => out.push(0),
            Placement::Deferred(info) => {
                out.push(1);
                encode_defer(out, info);
            }
            Placement::DeadLetter(info) => {
                out.push(2);
                encode_dead_letter(out, info);
            }
        }
    }
}

/// Appends the body of a settle. The `ranges` are in ascending order, with a gap between them.
pub(crate) fn encode_settle(out: &mut Vec<u8>, binding: &str, ranges: &[SeqRange]) {
    put_short(out, binding.as_bytes());
    put_varint(out, ranges.len() as u64);
    let mut from = 0;
    for range in ranges {
        put_varint(out, range.start.saturating_sub(from));
        put_varint(out, range.end.saturating_sub(range.start));
        from = range.end;
    }
}

/// Appends the body of a defer.
pub(crate) fn encode_deferral(out: &mut Vec<u8>, binding: &str, seq: u64, info: &DeferInfo) {
    encode_delete(out, binding, seq);
    encode_defer(out, info);
}

/// Appends the body of a dead letter.
pub(crate) fn encode_dead_letter_move(
    out: &mut Vec<u8>,
    binding: &str,
    seq: u64,
    info: &DeadLetterInfo,
) {
    encode_delete(out, binding, seq);
    encode_dead_letter(out, info);
}

/// Appends the body of a redrive.
pub(crate) fn encode_redrive(out: &mut Vec<u8>, binding: &str, from: u64, message: &StoredMessage) {
    encode_delete(out, binding, from);
    encode_message(out, message);
}

/// Appends the body of a delete.
pub(crate) fn encode_delete(out: &mut Vec<u8>, binding: &str, seq: u64) {
    put_short(out, binding.as_bytes());
    out.extend_from_slice(&seq.to_le_bytes());
}

/// Appends a list of numbers: the body of a `Retire` record. A `Segments` record has two numbers
/// for each segment.
pub(crate) fn encode_seqs(out: &mut Vec<u8>, seqs: &[u64]) {
    out.extend_from_slice(&u32::try_from(seqs.len()).unwrap_or(u32::MAX).to_le_bytes());
    for seq in seqs {
        out.extend_from_slice(&seq.to_le_bytes());
    }
}

pub(crate) fn decode_seqs(reader: &mut ByteReader<'_>) -> Result<Vec<u64>, DecodeError> {
    let count = reader.u32()?;
    let mut seqs = Vec::new();
    for _ in 0..count {
        seqs.push(reader.u64()?);
    }
    Ok(seqs)
}

fn take_rest<'a>(reader: &mut ByteReader<'a>) -> Result<&'a [u8], DecodeError> {
    let rest = reader.rest();
    reader.bytes(rest.len())
}

fn binding<'a>(reader: &mut ByteReader<'a>) -> Result<&'a str, DecodeError> {
    let text =
        std::str::from_utf8(reader.short()?).map_err(|_| DecodeError("a name is not UTF-8"))?;
    Ok(text)
}

fn decode_ranges(reader: &mut ByteReader<'_>) -> Result<Vec<SeqRange>, DecodeError> {
    let count = reader.varint()?;
    let mut ranges = Vec::new();
    let mut from = 0_u64;
    for _ in 0..count {
        let too_large = DecodeError("the end of a range is too large");
        let start = from.checked_add(reader.varint()?).ok_or(too_large)?;
        let end = start.checked_add(reader.varint()?).ok_or(too_large)?;
        ranges.push(SeqRange { start, end });
        from = end;
    }
    Ok(ranges)
}

fn encode_defer(out: &mut Vec<u8>, info: &DeferInfo) {
    encode_refusals(
        out,
        if info.overtaken { OVERTAKEN } else { 0 },
        info.reason,
        info.first_refusal,
        info.last_refusal,
        info.attempts,
    );
}

fn decode_defer(reader: &mut ByteReader<'_>) -> Result<DeferInfo, DecodeError> {
    let [tag, code] = reader.array()?;
    Ok(DeferInfo {
        overtaken: tag & OVERTAKEN != 0,
        reason: decode_reason([tag & !OVERTAKEN, code])?,
        first_refusal: Timestamp::from_millis(reader.u64()?),
        last_refusal: Timestamp::from_millis(reader.u64()?),
        attempts: reader.u32()?,
    })
}

fn encode_dead_letter(out: &mut Vec<u8>, info: &DeadLetterInfo) {
    encode_refusals(
        out,
        0,
        info.reason,
        info.first_refusal,
        info.last_refusal,
        info.attempts,
    );
    out.push(u8::from(info.reason_string.is_some()));
    if let Some(text) = &info.reason_string {
        put_long(out, text.as_bytes());
    }
}

fn decode_dead_letter(reader: &mut ByteReader<'_>) -> Result<DeadLetterInfo, DecodeError> {
    let DeferInfo {
        reason,
        first_refusal,
        last_refusal,
        attempts,
        overtaken,
    } = decode_defer(reader)?;
    if overtaken {
        return Err(DecodeError(
            "a dead letter has the flag of a deferred message",
        ));
    }
    let reason_string = match reader.u8()? {
        0 => None,
        1 => Some(reader.text()?.to_owned()),
        _ => return Err(DecodeError("the flag of the reason string is invalid")),
    };
    Ok(DeadLetterInfo {
        reason,
        reason_string,
        first_refusal,
        last_refusal,
        attempts,
    })
}

fn encode_refusals(
    out: &mut Vec<u8>,
    flags: u8,
    reason: Reason,
    first: Timestamp,
    last: Timestamp,
    attempts: u32,
) {
    let [tag, code] = encode_reason(reason);
    out.extend_from_slice(&[tag | flags, code]);
    out.extend_from_slice(&first.as_millis().to_le_bytes());
    out.extend_from_slice(&last.as_millis().to_le_bytes());
    out.extend_from_slice(&attempts.to_le_bytes());
}

const fn encode_reason(reason: Reason) -> [u8; 2] {
    match reason {
        Reason::Broker(code) => [0, code.get()],
        Reason::PacketTooLarge => [1, 0],
        Reason::TopicInvalid => [2, 0],
        Reason::RetainUnavailable => [3, 0],
        Reason::QosUnavailable => [4, 0],
        Reason::SuspectedRefusal => [5, 0],
        Reason::Expired => [6, 0],
        Reason::StepFailed => [7, 0],
        Reason::RetriesExhausted => [8, 0],
        Reason::BindingRemoved => [9, 0],
        Reason::TooManyHops => [10, 0],
        Reason::GivenUpByOperator => [11, 0],
        Reason::Refused(Refusal::Forbidden) => [12, 0],
        Reason::Refused(Refusal::NotFound) => [13, 0],
        Reason::Refused(Refusal::TooLarge) => [14, 0],
        Reason::Refused(Refusal::Rejected) => [15, 0],
        Reason::DestinationFailed => [16, 0],
        Reason::InvalidBundle => [17, 0],
        Reason::SuspectedTooLarge => [18, 0],
        Reason::Unrouted => [19, 0],
        Reason::ClockCorrected => [20, 0],
    }
}

fn decode_reason([tag, code]: [u8; 2]) -> Result<Reason, DecodeError> {
    let mut all = std::iter::once(Reason::Broker(ReasonCode::new(code))).chain(Reason::local());
    all.find(|reason| matches!(encode_reason(*reason), [it, _] if it == tag))
        .ok_or(DecodeError("the reason is unknown"))
}

/// Combines the numbers into as few ranges as possible, in ascending order.
pub(crate) fn ranges_of(mut seqs: Vec<u64>) -> Vec<SeqRange> {
    seqs.sort_unstable();
    let mut ranges: Vec<SeqRange> = Vec::new();
    for seq in seqs {
        match ranges.last_mut() {
            Some(last) if seq <= last.end.saturating_add(1) => last.end = last.end.max(seq),
            _ => ranges.push(SeqRange {
                start: seq,
                end: seq,
            }),
        }
    }
    ranges
}

#[cfg(test)]
mod tests;
