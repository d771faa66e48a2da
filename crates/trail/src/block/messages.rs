//! A block of the archive holds received messages, in the order of their arrival.
//!
//! | field | encoding |
//! |---|---|
//! | number of messages, 0, number of lost ones, earliest and latest arrival | as in a block of [records](super::records) |
//! | numbers | packed; for each message its arrival (after the previous one), its id, the time of receipt (after its arrival), its flags, and the length of its payload |
//! | texts | packed; for each message its session (short), its topic (long), and its properties if it has any |
//! | payloads | packed |
//!
//! The columns are compressed with Zstandard.
//!
//! An erased message keeps its place among the numbers, with the QoS 3, and has neither texts nor a
//! payload. Zeros behind the columns keep the length of the block. So all positions stay valid.

use bridge_core::codec::{
    ByteReader, DecodeError, decode_properties, encode_properties, put_long, put_short, put_varint,
};
use bridge_core::{
    Bytes, Message, MessageId, Name, Properties, QoS, StoredMessage, Timestamp, Topic,
};

use super::columns::{
    Codec, CompressedBytes, IdCompressor, ZSTD_LEVEL, pack_tightly, put_difference, read_difference,
};
use super::records::BlockSummary;
use crate::text::TextSearch;

/// A block is full with this many messages or bytes. A reader has a whole block in memory.
const MAX_MESSAGES: usize = 8_192;
const MAX_BYTES: usize = 2 << 20;

/// The two lowest bits are the QoS.
const RETAIN: u8 = 0b0_0100;
const REPLAY: u8 = 0b0_1000;
const PROPERTIES: u8 = 0b1_0000;
const UNPACKED: u8 = 0b10_0000;
const REDELIVERED: u8 = 0b100_0000;
const UNMARKED: u8 = 0b1000_0000;
/// All flags of an erased message.
const ERASED: u8 = 0b11;

/// A block can compress worse without some of its messages. Then slower levels make it fit.
const ERASE_LEVELS: [i32; 4] = [ZSTD_LEVEL, 6, 13, 19];

/// How a message came to the bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReceiveKind {
    /// Somebody has published it.
    Published,
    /// Its source has delivered it again.
    Redelivered,
    /// Its source cannot tell whether it has delivered it before.
    Unmarked,
    /// It is a retained value that a subscription has caused.
    Replay,
    /// It was in a bundle.
    Unpacked,
}

/// A message as the bridge has received it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ArchivedMessage {
    /// Its id.
    pub id: MessageId,
    /// The id of the session that received it.
    pub session: Name,
    /// When it was received. Of two retained values of a topic, the newer one has the later time.
    pub received: Timestamp,
    /// How it came.
    pub kind: ReceiveKind,
    /// The message.
    pub message: Message,
}

/// The columns of a block that is not written yet.
#[derive(Debug, Default)]
pub(crate) struct MessageColumns {
    count: usize,
    span: Option<(Timestamp, Timestamp)>,
    previous_arrival: u64,
    ids: IdCompressor,
    numbers: Vec<u8>,
    texts: Vec<u8>,
    payloads: Vec<u8>,
}

/// A block whose columns are read only when they are needed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageBlock<'a> {
    pub(crate) summary: BlockSummary,
    /// The length of the columns, with the zeros behind them.
    room: usize,
    numbers: CompressedBytes<'a>,
    texts: CompressedBytes<'a>,
    payloads: CompressedBytes<'a>,
}

// === impl MessageColumns ===

impl MessageColumns {
    pub(crate) const fn bytes(&self) -> usize {
        self.numbers.len() + self.texts.len() + self.payloads.len()
    }

    pub(crate) const fn is_full(&self) -> bool {
        self.count >= MAX_MESSAGES || self.bytes() >= MAX_BYTES
    }

    pub(crate) fn push(&mut self, stored: &StoredMessage, session: &Name, kind: ReceiveKind) {
        let (id, received, message) = (stored.id, stored.received, &stored.message);
        let arrived = id.created_at();
        let (earliest, latest) = self.span.unwrap_or((arrived, arrived));
        self.span = Some((earliest.min(arrived), latest.max(arrived)));
        self.count += 1;
        let (numbers, arrived) = (&mut self.numbers, arrived.as_millis());
        put_difference(numbers, arrived, self.previous_arrival);
        self.previous_arrival = arrived;
        self.ids.write(numbers, id);
        put_difference(numbers, received.as_millis(), arrived);
        let has_properties = message.properties != Properties::default();
        let flag = |set: bool, bit: u8| if set { bit } else { 0 };
        numbers.push(
            message.qos as u8
                | flag(message.retain, RETAIN)
                | flag(kind == ReceiveKind::Replay, REPLAY)
                | flag(kind == ReceiveKind::Unpacked, UNPACKED)
                | flag(kind == ReceiveKind::Redelivered, REDELIVERED)
                | flag(kind == ReceiveKind::Unmarked, UNMARKED)
                | flag(has_properties, PROPERTIES),
        );
        put_varint(numbers, message.payload.len() as u64);
        put_short(&mut self.texts, session.as_str().as_bytes());
        put_long(&mut self.texts, message.topic.as_str().as_bytes());
        if has_properties {
            encode_properties(&mut self.texts, &message.properties);
        }
        self.payloads.extend_from_slice(&message.payload);
    }

    /// Appends the block. `lost` messages could not be archived since the previous one.
    pub(super) fn encode(&self, out: &mut Vec<u8>, lost: u64, now: Timestamp) {
        let (earliest, latest) = self.span.unwrap_or((now, now));
        let summary = BlockSummary {
            records: self.count,
            failed: 0,
            lost,
            earliest,
            latest,
        };
        summary.write(out);
        for column in [&self.numbers, &self.texts, &self.payloads] {
            Codec::Zstd.pack(out, column);
        }
    }
}

// === impl MessageBlock ===

impl<'a> MessageBlock<'a> {
    pub(super) fn read(mut reader: ByteReader<'a>) -> Result<Self, DecodeError> {
        let summary = BlockSummary::read(&mut reader)?;
        let columns = reader.rest();
        let mut reader = ByteReader::new(columns);
        Ok(Self {
            summary,
            room: columns.len(),
            numbers: CompressedBytes::read(&mut reader)?,
            texts: CompressedBytes::read(&mut reader)?,
            payloads: CompressedBytes::read(&mut reader)?,
        })
    }

    /// The messages that contain `text`, or all of them, with their positions in the block.
    pub(crate) fn messages(
        &self,
        text: Option<&TextSearch>,
    ) -> Result<Vec<(usize, ArchivedMessage)>, DecodeError> {
        let texts = self.texts.unpack(Codec::Zstd)?;
        let payloads = self.payloads.unpack(Codec::Zstd)?;
        let is_in_texts = text.is_none_or(|text| text.is_in(&texts));
        if !is_in_texts && text.is_some_and(|text| !text.is_in(&payloads)) {
            return Ok(Vec::new());
        }
        let numbers = self.numbers.unpack(Codec::Zstd)?;
        let [mut numbers, mut texts, mut payloads] =
            [&numbers, &texts, &payloads].map(|column| ByteReader::new(column));
        let (mut found, mut ids, mut arrived) = (Vec::new(), IdCompressor::default(), 0);
        for at in 0..self.summary.records {
            arrived = read_difference(&mut numbers, arrived)?;
            let id = ids.read(&mut numbers, arrived)?;
            let received = Timestamp::from_millis(read_difference(&mut numbers, arrived)?);
            let (flags, length) = (numbers.u8()?, numbers.varint()?);
            if flags == ERASED {
                continue;
            }
            let payload = payloads.bytes(usize::try_from(length).unwrap_or(usize::MAX))?;
            let (session, topic) = (texts.short()?, texts.long()?);
            let properties = match flags & PROPERTIES {
                0 => Properties::default(),
                _ => decode_properties(&mut texts)?,
            };
            if text.is_some_and(|text| !text.is_in_parts(topic, &properties, payload)) {
                continue;
            }
            let session = str::from_utf8(session).ok().and_then(|it| it.parse().ok());
            let archived = ArchivedMessage {
                id,
                session: session.ok_or(DecodeError("a name is invalid"))?,
                received,
                kind: match flags & (REPLAY | UNPACKED | REDELIVERED | UNMARKED) {
                    0 => ReceiveKind::Published,
                    REDELIVERED => ReceiveKind::Redelivered,
                    UNMARKED => ReceiveKind::Unmarked,
                    REPLAY => ReceiveKind::Replay,
                    _ => ReceiveKind::Unpacked,
                },
                message: Message {
                    topic: Topic::from_bytes(topic)
                        .map_err(|_| DecodeError("a topic is invalid"))?,
                    payload: Bytes::copy_from_slice(payload),
                    qos: QoS::from_u8(flags & 0b11).ok_or(DecodeError("a QoS is invalid"))?,
                    retain: flags & RETAIN != 0,
                    properties,
                },
            };
            found.push((at, archived));
        }
        Ok(found)
    }

    /// `body`, which is the body of this block, without the messages at the sorted positions
    /// `erased`. It has the same length. `None` if the other messages do not fit into that.
    pub(crate) fn without(
        &self,
        body: &[u8],
        erased: &[usize],
    ) -> Result<Option<Vec<u8>>, DecodeError> {
        let columns = self.columns_without(erased)?;
        let mut packed = columns.each_ref().map(|_| None::<Vec<u8>>);
        for level in ERASE_LEVELS {
            for (column, shortest) in columns.iter().zip(&mut packed) {
                let candidates = shortest.take().into_iter();
                let candidates = candidates.chain([pack_tightly(column, level)]);
                *shortest = candidates.min_by_key(Vec::len);
            }
            if packed.iter().flatten().map(Vec::len).sum::<usize>() <= self.room {
                let mut new = body.to_vec();
                new.truncate(body.len().saturating_sub(self.room));
                new.extend(packed.into_iter().flatten().flatten());
                new.resize(body.len(), 0);
                return Ok(Some(new));
            }
        }
        Ok(None)
    }

    /// Copies the bytes of the other messages as they are.
    fn columns_without(&self, erased: &[usize]) -> Result<[Vec<u8>; 3], DecodeError> {
        let unpack = |column: CompressedBytes<'a>| column.unpack(Codec::Zstd);
        let old = [
            unpack(self.numbers)?,
            unpack(self.texts)?,
            unpack(self.payloads)?,
        ];
        let [mut numbers, mut texts, mut payloads] = old.each_ref().map(|it| &**it);
        let [mut new_numbers, mut new_texts, mut new_payloads] = [const { Vec::new() }; 3];
        let mut ids = IdCompressor::default();
        for at in 0..self.summary.records {
            let (times_and_id, _) = take(&mut numbers, |it| {
                it.varint()?;
                ids.read(it, 0)?;
                it.varint()
            })?;
            new_numbers.extend_from_slice(times_and_id);
            let (rest, (flags, length)) = take(&mut numbers, |it| Ok((it.u8()?, it.varint()?)))?;
            let length = usize::try_from(length).unwrap_or(usize::MAX);
            let (payload, _) = take(&mut payloads, |it| it.bytes(length))?;
            let (text, ()) = take(&mut texts, |it| {
                if flags != ERASED {
                    it.short()?;
                    it.long()?;
                }
                if flags & PROPERTIES != 0 {
                    decode_properties(it)?;
                }
                Ok(())
            })?;
            if erased.binary_search(&at).is_ok() {
                new_numbers.extend([ERASED, 0]);
            } else {
                new_numbers.extend_from_slice(rest);
                new_texts.extend_from_slice(text);
                new_payloads.extend_from_slice(payload);
            }
        }
        Ok([new_numbers, new_texts, new_payloads])
    }
}

/// Reads from the beginning of `column`, and moves it on. Returns the bytes that were read too.
fn take<'a, T>(
    column: &mut &'a [u8],
    read: impl FnOnce(&mut ByteReader<'a>) -> Result<T, DecodeError>,
) -> Result<(&'a [u8], T), DecodeError> {
    let mut reader = ByteReader::new(column);
    let value = read(&mut reader)?;
    let (taken, rest) = column.split_at(column.len() - reader.rest().len());
    *column = rest;
    Ok((taken, value))
}
