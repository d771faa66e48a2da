//! The body of a block.
//!
//! | field | encoding |
//! |---|---|
//! | kind | one byte: 0 records, 1 event, 2 close, 3 messages, 4 seals; plus 128 if the block is signed |
//! | when it was written | varint, in milliseconds |
//! | stamp | varint; it counts from the time before it |
//! | content of *records* | see [`records`] |
//! | content of *event* | the position of the previous event in the segment or 0 (varint), and the bytes of the event |
//! | content of *close* | whether the run ends (one byte), the number of lost records (varint), and the filter of the segment's keys |
//! | content of *messages* | see [`messages`]; only the archive has this kind |
//! | content of *seals* | see [`seal`](crate::seal); only the trail has this kind |
//! | signature, if the block is signed | 64 bytes; see [`sign`](crate::segment::sign) |

mod columns;
pub(crate) mod messages;
pub(crate) mod records;

use bridge_core::Timestamp;
use bridge_core::codec::{ByteReader, DecodeError, put_varint};

use self::messages::{MessageBlock, MessageColumns};
use self::records::{PathDictionary, RecordBlock, RecordColumns};
use crate::seal::ArchiveRecord;

const RECORDS: u8 = 0;
const EVENT: u8 = 1;
const CLOSE: u8 = 2;
const MESSAGES: u8 = 3;
const SEALS: u8 = 4;
/// Added to the kind of a block that ends with a signature.
pub(crate) const SIGNED: u8 = 0x80;

/// A block. Reading it decompresses nothing.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TrailBlock<'a> {
    /// When it was written, by the clock of its writer.
    pub(crate) written: Timestamp,
    /// The same in milliseconds, but it never decreases within a chain, also if the clock was set
    /// back. It orders the blocks of different chains.
    pub(crate) stamp: u64,
    pub(crate) content: BlockContent<'a>,
}

/// What a block contains.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BlockContent<'a> {
    /// What became of messages.
    Records(RecordBlock<'a>),
    /// Received messages.
    Messages(MessageBlock<'a>),
    /// Records about the archive.
    Seals(&'a [u8]),
    /// Something else that belongs into the chain. The trail does not look into its bytes.
    Event { previous: u64, bytes: &'a [u8] },
    /// The last block of a segment that was finished properly.
    Close {
        /// Whether the bridge has stopped. Otherwise another segment follows at once.
        ends_run: bool,
        /// How many earlier records could not be written.
        lost: u64,
        key_filter: &'a [u8],
    },
}

/// The times of a block that is being written.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BlockEncoder {
    pub(crate) now: Timestamp,
    /// The stamp of the previous block.
    pub(crate) after: u64,
}

impl<'a> TrailBlock<'a> {
    /// The body without its signature, and the signature if there is one.
    pub(crate) fn split_signature(body: &[u8]) -> (&[u8], Option<&[u8; 64]>) {
        let is_signed = body.first().is_some_and(|kind| kind & SIGNED != 0);
        match body.split_last_chunk() {
            Some((rest, signature)) if is_signed => (rest, Some(signature)),
            _ => (body, None),
        }
    }

    pub(crate) fn read(body: &'a [u8]) -> Result<Self, DecodeError> {
        let mut reader = ByteReader::new(Self::split_signature(body).0);
        let (kind, written) = (reader.u8()?, reader.varint()?);
        let stamp = written.saturating_add(reader.varint()?);
        let content = match kind & !SIGNED {
            RECORDS => BlockContent::Records(RecordBlock::read(reader)?),
            MESSAGES => BlockContent::Messages(MessageBlock::read(reader)?),
            SEALS => BlockContent::Seals(reader.rest()),
            EVENT => BlockContent::Event {
                previous: reader.varint()?,
                bytes: reader.rest(),
            },
            CLOSE => BlockContent::Close {
                ends_run: reader.u8()? != 0,
                lost: reader.varint()?,
                key_filter: reader.rest(),
            },
            _ => return Err(DecodeError("the kind of a block is unknown")),
        };
        Ok(Self {
            written: Timestamp::from_millis(written),
            stamp,
            content,
        })
    }

    /// Whether the bridge stopped properly after this block.
    pub(crate) const fn ends_run(&self) -> bool {
        matches!(self.content, BlockContent::Close { ends_run: true, .. })
    }
}

impl BlockEncoder {
    fn begin(self, kind: u8) -> Vec<u8> {
        let (mut out, now) = (vec![kind], self.now.as_millis());
        put_varint(&mut out, now);
        put_varint(&mut out, self.after.saturating_sub(now));
        out
    }

    pub(crate) fn records(
        self,
        columns: &RecordColumns,
        lost: u64,
        paths: &mut PathDictionary,
    ) -> Vec<u8> {
        let mut out = self.begin(RECORDS);
        columns.encode(&mut out, lost, self.now, paths);
        out
    }

    pub(crate) fn messages(self, columns: &MessageColumns, lost: u64) -> Vec<u8> {
        let mut out = self.begin(MESSAGES);
        columns.encode(&mut out, lost, self.now);
        out
    }

    pub(crate) fn seals(self, records: &[ArchiveRecord]) -> Vec<u8> {
        let mut out = self.begin(SEALS);
        for record in records {
            record.write(&mut out);
        }
        out
    }

    pub(crate) fn event(self, previous: u64, bytes: &[u8]) -> Vec<u8> {
        let mut out = self.begin(EVENT);
        put_varint(&mut out, previous);
        out.extend_from_slice(bytes);
        out
    }

    pub(crate) fn close(self, ends_run: bool, lost: u64, key_filter: &[u8]) -> Vec<u8> {
        let mut out = self.begin(CLOSE);
        out.push(u8::from(ends_run));
        put_varint(&mut out, lost);
        out.extend_from_slice(key_filter);
        out
    }
}
