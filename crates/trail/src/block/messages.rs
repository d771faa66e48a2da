//! A block of the archive holds received messages, in the order of their arrival.
//!
//! | field | encoding |
//! |---|---|
//! | number of messages, 0, number of lost ones, earliest and latest arrival | as in a block of [records](super::records) |
//! | numbers | packed; for each message its arrival (after the previous one), its id, the time of receipt (after its arrival), its flags, and the length of its payload |
//! | texts | packed; for each message its session (short), its topic (long), and its properties if it has any |
//! | payloads | packed |
//! | erased messages, if there are any | for each run of them its length, and the number of other messages before it (varints); then zeros |
//!
//! The columns are compressed with Zstandard.
//!
//! An erased message keeps its numbers, and has neither texts nor a payload. The zeros keep the length
//! of the block. So all positions stay valid. A block can compress worse without some of its messages.
//! If its columns do not fit any more, they move to its *overflow*, which the storage keeps beside the
//! segment and which ends with their CRC-32C. The block then has three empty columns and this checksum.

use bridge_core::codec::{
    ByteReader, DecodeError, decode_properties, encode_properties, put_long, put_short, put_varint,
};
use bridge_core::{
    Bytes, Message, MessageId, Name, Properties, QoS, StoredMessage, Timestamp, Topic,
};

use super::columns::{
    CompressedBytes, IdCompressor, ZSTD_LEVEL, pack, pack_tightly, put_difference, read_difference,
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

/// Slower levels are tried before the columns move to the overflow.
const ERASE_LEVELS: [i32; 3] = [ZSTD_LEVEL, 6, 13];

/// How a message came to the bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReceiveKind {
    /// Somebody has published it.
    Published,
    /// Its source has delivered it again.
    Redelivered,
    /// Its source cannot tell whether it has delivered it before.
    Unmarked,
    /// It is a retained message that a subscription has caused.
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
    /// When it was received. Of two retained messages of a topic, the newer one has the later time.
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
    /// The length of the columns, with all that follows them.
    room: usize,
    /// Whether the columns are in the overflow.
    pub(crate) has_overflow: bool,
    numbers: CompressedBytes<'a>,
    texts: CompressedBytes<'a>,
    payloads: CompressedBytes<'a>,
    erased: &'a [u8],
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
            pack(out, column);
        }
    }
}

// === impl MessageBlock ===

impl<'a> MessageBlock<'a> {
    pub(super) fn read(mut reader: ByteReader<'a>) -> Result<Self, DecodeError> {
        let summary = BlockSummary::read(&mut reader)?;
        Self::with_columns(summary, reader.rest())
    }

    /// The whole block. `overflow` is its overflow, if it has one.
    pub(crate) fn with_overflow(self, overflow: &'a [u8]) -> Result<Self, DecodeError> {
        if !self.has_overflow {
            return Ok(self);
        }
        let (columns, _) = (overflow.split_last_chunk())
            .filter(|(columns, sum)| crc32c::crc32c(columns).to_le_bytes() == **sum)
            .ok_or(DecodeError("the overflow of a block is damaged"))?;
        Ok(Self {
            room: self.room,
            has_overflow: true,
            ..Self::with_columns(self.summary, columns)?
        })
    }

    fn with_columns(summary: BlockSummary, columns: &'a [u8]) -> Result<Self, DecodeError> {
        let mut reader = ByteReader::new(columns);
        Ok(Self {
            summary,
            room: columns.len(),
            // Each message has numbers, so their length is 0 only then.
            has_overflow: summary.records > 0 && columns.first() == Some(&0),
            numbers: CompressedBytes::read(&mut reader)?,
            texts: CompressedBytes::read(&mut reader)?,
            payloads: CompressedBytes::read(&mut reader)?,
            erased: reader.rest(),
        })
    }

    /// The messages that contain `text`, or all of them, with their positions in the block.
    pub(crate) fn messages(
        &self,
        text: Option<&TextSearch>,
    ) -> Result<Vec<(usize, ArchivedMessage)>, DecodeError> {
        let texts = self.texts.unpack()?;
        let payloads = self.payloads.unpack()?;
        let is_in_texts = text.is_none_or(|text| text.is_in(&texts));
        if !is_in_texts && text.is_some_and(|text| !text.is_in(&payloads)) {
            return Ok(Vec::new());
        }
        let numbers = self.numbers.unpack()?;
        let [mut numbers, mut texts, mut payloads] =
            [&numbers, &texts, &payloads].map(|column| ByteReader::new(column));
        let (mut found, mut ids, mut arrived) = (Vec::new(), IdCompressor::default(), 0);
        for (at, is_erased) in self.erased()?.into_iter().enumerate() {
            arrived = read_difference(&mut numbers, arrived)?;
            let id = ids.read(&mut numbers, arrived)?;
            let received = Timestamp::from_millis(read_difference(&mut numbers, arrived)?);
            let (flags, length) = (numbers.u8()?, numbers.varint()?);
            if is_erased {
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

    /// The hash of this block if its body is `body`, and its overflow `overflow`. An overflow is replaced before its
    /// block, so the part of the body that only refers to it is left out.
    pub(crate) fn content_hash(&self, body: &[u8], overflow: &[u8]) -> blake3::Hash {
        let (head, columns) = body.split_at(body.len().saturating_sub(self.room));
        let columns = if overflow.is_empty() {
            columns
        } else {
            overflow
        };
        blake3::Hasher::new()
            .update(head)
            .update(columns)
            .finalize()
    }

    /// For each message, whether it is erased.
    pub(crate) fn erased(&self) -> Result<Vec<bool>, DecodeError> {
        let (mut erased, mut end) = (vec![false; self.summary.records], 0_usize);
        let mut reader = ByteReader::new(self.erased);
        while reader.rest().first().is_some_and(|length| *length > 0) {
            let mut next = || Ok(usize::try_from(reader.varint()?).unwrap_or(usize::MAX));
            let (length, start) = (next()?, end.saturating_add(next()?));
            end = start.saturating_add(length);
            let run = erased.get_mut(start..end);
            run.ok_or(DecodeError("an erased message is not in its block"))?
                .fill(true);
        }
        Ok(erased)
    }

    /// `body`, which is the body of this block, without the messages at the sorted positions
    /// `selected`. It has the same length. The second result is its overflow, or empty.
    pub(crate) fn without(
        &self,
        body: &[u8],
        selected: &[usize],
    ) -> Result<(Vec<u8>, Vec<u8>), DecodeError> {
        let (columns, erased) = self.columns_without(selected)?;
        let runs = encode_runs(&erased);
        let (mut packed, mut all) = (columns.each_ref().map(|_| None::<Vec<u8>>), Vec::new());
        for level in ERASE_LEVELS {
            for (column, shortest) in columns.iter().zip(&mut packed) {
                let candidates = shortest.take().into_iter();
                let candidates = candidates.chain([pack_tightly(column, level)]);
                *shortest = candidates.min_by_key(Vec::len);
            }
            all.clear();
            for part in packed.iter().flatten().chain([&runs]) {
                all.extend_from_slice(part);
            }
            if all.len() <= self.room || self.has_overflow {
                break;
            }
        }
        let mut overflow = Vec::new();
        // An overflow stays, because a reader may have seen the block that refers to it.
        if all.len() > self.room || self.has_overflow {
            let sum = crc32c::crc32c(&all).to_le_bytes();
            overflow = std::mem::replace(&mut all, [&[0; 6][..], &sum].concat());
            overflow.extend(sum);
        }
        let mut new = body.to_vec();
        new.truncate(body.len().saturating_sub(self.room));
        new.extend(all);
        new.resize(body.len(), 0);
        Ok((new, overflow))
    }

    /// Copies the bytes of the other messages as they are. Also returns which messages are erased then.
    fn columns_without(
        &self,
        selected: &[usize],
    ) -> Result<([Vec<u8>; 3], Vec<bool>), DecodeError> {
        let unpack = |column: CompressedBytes<'a>| column.unpack();
        let old = [
            unpack(self.numbers)?,
            unpack(self.texts)?,
            unpack(self.payloads)?,
        ];
        let [mut numbers, mut texts, mut payloads] = old.each_ref().map(|it| ByteReader::new(it));
        let mut new = [numbers.rest().to_vec(), Vec::new(), Vec::new()];
        let [_, new_texts, new_payloads] = &mut new;
        let (mut ids, mut erased) = (IdCompressor::default(), self.erased()?);
        for (at, is_erased) in erased.iter_mut().enumerate() {
            numbers.varint()?;
            ids.read(&mut numbers, 0)?;
            numbers.varint()?;
            let (flags, length) = (numbers.u8()?, numbers.varint()?);
            if *is_erased {
                continue;
            }
            let payload = payloads.bytes(usize::try_from(length).unwrap_or(usize::MAX))?;
            let before = texts.rest();
            texts.short()?;
            texts.long()?;
            if flags & PROPERTIES != 0 {
                decode_properties(&mut texts)?;
            }
            *is_erased = selected.binary_search(&at).is_ok();
            if !*is_erased {
                new_texts.extend_from_slice(before.split_at(before.len() - texts.rest().len()).0);
                new_payloads.extend_from_slice(payload);
            }
        }
        Ok((new, erased))
    }
}

fn encode_runs(erased: &[bool]) -> Vec<u8> {
    let (mut out, mut others) = (Vec::new(), 0);
    for run in erased.chunk_by(|one, next| one == next) {
        if run.first() == Some(&true) {
            put_varint(&mut out, run.len() as u64);
            put_varint(&mut out, others);
        } else {
            others = run.len() as u64;
        }
    }
    out
}
