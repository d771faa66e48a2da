//! A segment of the trail: a header, followed by blocks.
//!
//! ```text
//! header  magic 8 │ number u64 │ chain 32 │ gap u64 │ killed u8 │ crc32c u32
//! block   len u32 │ chain 32 │ crc32c of the body u32 │ crc32c of these three u32 │ body
//! ```
//!
//! The chain of a block is the SHA-256 of the previous chain and the body. The header contains the
//! chain of the last block in the previous segment. So nobody can change or remove a block without
//! changing the chain of all later blocks.
//!
//! Each run of the bridge begins a new segment. If its chain already has records, the header
//! contains the time since which nothing was recorded, and whether the previous run was killed.

use std::io;

use bridge_core::Timestamp;
use bridge_core::codec::{ByteReader, DecodeError};

use crate::block::messages::MessageBlock;
use crate::block::{SIGNED, TrailBlock};
use crate::chain::ChainHash;
use crate::gap::{GapCause, TrailGap};
use crate::signing::{SigningKey, VerifyingKey};
use crate::storage::{BlockReplacement, TrailSegment, TrailStorage};
use crate::summary::SegmentSummary;

const MAGIC: &[u8; 8] = b"BRDGTRL2";
pub(crate) const HEADER: usize = 61;
/// The length of the part of a block before its body.
const BLOCK_PREFIX: usize = 44;
/// How much is read at once: little after a jump, and more while the reader goes on.
const READ_BYTES: (usize, usize) = (512, 1 << 20);
/// The highest length of a block. A damaged length must not cause a larger allocation.
const MAX_BLOCK_BYTES: usize = 1 << 30;

/// The header of segment `number`. Its first block follows `chain`, and `gap` is the period without
/// records before the segment.
pub(crate) fn header(number: u64, chain: ChainHash, gap: Option<&TrailGap>) -> Vec<u8> {
    let from = gap.map_or(0, |gap| gap.from.as_millis());
    let mut out = [
        &MAGIC[..],
        &number.to_le_bytes(),
        &chain.0,
        &from.to_le_bytes(),
    ]
    .concat();
    out.push(u8::from(
        gap.is_some_and(|gap| gap.cause == GapCause::Killed),
    ));
    out.extend_from_slice(&crc32c::crc32c(&out).to_le_bytes());
    out
}

/// The bytes of a block that follows `before`, and its chain.
pub(crate) fn frame(before: ChainHash, body: &[u8]) -> io::Result<(Vec<u8>, ChainHash)> {
    let chain = before.extend(body);
    Ok((frame_with(chain, body)?, chain))
}

fn frame_with(chain: ChainHash, body: &[u8]) -> io::Result<Vec<u8>> {
    let length = u32::try_from(body.len()).map_err(io::Error::other)?;
    let sum = crc32c::crc32c(body).to_le_bytes();
    let front = [&length.to_le_bytes()[..], &chain.0, &sum].concat();
    let sum = crc32c::crc32c(&front).to_le_bytes();
    Ok([&front[..], &sum, body].concat())
}

/// Adds a signature to the body of a block that follows `before`. Through `before`, it covers all
/// earlier blocks of the segment with this header.
pub(crate) fn sign(body: &mut Vec<u8>, header: &[u8], before: ChainHash, key: &SigningKey) {
    if let Some(kind) = body.first_mut() {
        *kind |= SIGNED;
    }
    let signature = key.sign(&statement(header, before, body));
    body.extend(signature);
}

/// The bytes that the signature of a block is made of.
fn statement(header: &[u8], before: ChainHash, unsigned: &[u8]) -> Vec<u8> {
    [b"mqtt-bridge block 1\n", header, &before.extend(unsigned).0].concat()
}

/// The summary of a segment without blocks.
pub(crate) fn empty_summary(number: u64, chain: ChainHash) -> SegmentSummary {
    SegmentSummary {
        length: HEADER as u64,
        chain,
        stamp: number,
        ..SegmentSummary::default()
    }
}

/// Reads the blocks of a segment, one after the other.
#[derive(Debug)]
pub(crate) struct BlockReader<'a> {
    storage: &'a dyn TrailStorage,
    number: u64,
    /// The position of the next block.
    pub(crate) at: u64,
    pub(crate) length: u64,
    /// `None` if the header was changed, or belongs to another segment.
    pub(crate) header: Option<TrailFileHeader>,
    /// The position and the length of the body of the latest block.
    body: (u64, usize),
    /// A part of the segment, with its position.
    window: (u64, Vec<u8>),
    read_ahead: usize,
}

/// The content of a header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TrailFileHeader {
    number: u64,
    /// The chain before the first block.
    pub(crate) before: ChainHash,
    /// The period without records before this segment.
    pub(crate) gap: Option<TrailGap>,
}

/// The end of a segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LastBlock {
    pub(crate) at: u64,
    /// The hash before the block.
    pub(crate) before: ChainHash,
    /// It covers `written`, so nobody can forge one for the other.
    pub(crate) hash: ChainHash,
    pub(crate) written: Timestamp,
    /// The number of records in the segment up to the block.
    pub(crate) records: u64,
}

/// What [`BlockReader::next`] has found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NextBlock {
    /// A complete block.
    Block {
        at: u64,
        chain: ChainHash,
    },
    /// Damaged bytes. The next intact block is behind them.
    Damaged {
        at: u64,
    },
    /// The segment ends within a block: its writer was killed, or is still writing.
    Unfinished {
        at: u64,
    },
    End,
}

impl<'a> BlockReader<'a> {
    /// Opens a segment. One with an incomplete header counts as not found: its writer was killed,
    /// or is still writing.
    pub(crate) fn open(storage: &'a dyn TrailStorage, segment: &TrailSegment) -> io::Result<Self> {
        let mut reader = Self {
            storage,
            number: segment.number,
            at: HEADER as u64,
            length: segment.length,
            header: None,
            body: (0, 0),
            window: (0, Vec::new()),
            read_ahead: READ_BYTES.0,
        };
        let bytes = reader.bytes(0, HEADER)?.first_chunk().copied();
        let bytes: [u8; HEADER] = bytes.ok_or(io::ErrorKind::NotFound)?;
        let header = read_header(&bytes).ok();
        reader.header = header.filter(|header| header.number == segment.number);
        Ok(reader)
    }

    /// `length` bytes from the position `at`, or fewer if the segment ends before.
    fn bytes(&mut self, at: u64, length: usize) -> io::Result<&[u8]> {
        let (start, window) = &mut self.window;
        let (end, window_end) = (at + length as u64, *start + window.len() as u64);
        if at < *start || end > window_end {
            let reach = self.read_ahead as u64;
            let is_near = end + reach >= *start && at <= window_end + reach;
            self.read_ahead = if is_near {
                (self.read_ahead * 4).min(READ_BYTES.1)
            } else {
                READ_BYTES.0
            };
            let most = length.max(self.read_ahead);
            // A search reads blocks backwards, and each of them forwards.
            *start = if at < *start {
                at.saturating_sub((most - length) as u64 * 3 / 4)
            } else {
                at
            };
            self.storage.read(self.number, *start, most, window)?;
        }
        Ok(self.in_window((at, length)))
    }

    fn in_window(&self, (at, length): (u64, usize)) -> &[u8] {
        let (start, window) = &self.window;
        let skipped = usize::try_from(at.wrapping_sub(*start)).unwrap_or(usize::MAX);
        let rest = window.get(skipped..).unwrap_or_default();
        rest.get(..length).unwrap_or(rest)
    }

    /// The block that [`BlockReader::next`] has just found.
    pub(crate) fn block(&self) -> Result<TrailBlock<'_>, DecodeError> {
        TrailBlock::read(self.in_window(self.body))
    }

    /// The block at this position; `None` if there is no intact one.
    pub(crate) fn block_at(&mut self, at: u64) -> io::Result<Option<TrailBlock<'_>>> {
        self.at = at;
        Ok(match self.next()? {
            NextBlock::Block { .. } => self.block().ok(),
            _ => None,
        })
    }

    /// The overflow of `block`, which [`BlockReader::next`] has just found; empty if it has none.
    pub(crate) fn overflow(&self, block: &MessageBlock<'_>) -> io::Result<Vec<u8>> {
        if !block.has_overflow {
            return Ok(Vec::new());
        }
        (self.storage).overflow(self.number, self.body.0 - BLOCK_PREFIX as u64)
    }

    /// The body of the block that [`BlockReader::next`] has just found.
    pub(crate) fn body(&self) -> &[u8] {
        self.in_window(self.body)
    }

    /// What replaces the block that [`BlockReader::next`] has just found. `body` has the length of
    /// the old one. The block keeps its chain, so that the next block still follows it.
    pub(crate) fn replacement(
        &self,
        chain: ChainHash,
        (body, overflow): (Vec<u8>, Vec<u8>),
    ) -> io::Result<BlockReplacement> {
        let mut old_prefix = frame_with(chain, self.body())?;
        old_prefix.truncate(BLOCK_PREFIX);
        old_prefix.shrink_to_fit();
        Ok(BlockReplacement {
            at: self.body.0 - BLOCK_PREFIX as u64,
            old_prefix,
            bytes: frame_with(chain, &body)?,
            overflow,
        })
    }

    /// Finds the next block.
    pub(crate) fn next(&mut self) -> io::Result<NextBlock> {
        match self.read_next()? {
            // The window may have a part of a block from before it was replaced.
            NextBlock::Damaged { at } => {
                (self.at, self.window) = (at, (0, Vec::new()));
                self.read_next()
            }
            found => Ok(found),
        }
    }

    fn read_next(&mut self) -> io::Result<NextBlock> {
        let at = self.at;
        let left = usize::try_from(self.length.saturating_sub(at)).unwrap_or(usize::MAX);
        if left == 0 {
            return Ok(NextBlock::End);
        }
        self.at = self.length;
        let Some(front) = self.bytes(at, BLOCK_PREFIX.min(left))?.first_chunk() else {
            return Ok(NextBlock::Unfinished { at });
        };
        let Ok((length, chain, sum)) = read_prefix(front) else {
            let is_empty = self.find_next_block(at)?;
            // After a power cut, a file can end with zeros.
            return Ok(if is_empty {
                NextBlock::Unfinished { at }
            } else {
                NextBlock::Damaged { at }
            });
        };
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        if length > left - BLOCK_PREFIX || length > MAX_BLOCK_BYTES {
            return Ok(NextBlock::Unfinished { at });
        }
        self.body = (at + BLOCK_PREFIX as u64, length);
        self.at = self.body.0 + length as u64;
        Ok(if crc32c::crc32c(self.bytes(self.body.0, length)?) == sum {
            NextBlock::Block { at, chain }
        } else {
            NextBlock::Damaged { at }
        })
    }

    /// Searches for the next block after a damaged position. Returns whether there are only zeros
    /// up to the end of the segment.
    fn find_next_block(&mut self, mut at: u64) -> io::Result<bool> {
        let mut is_empty = true;
        loop {
            let left = usize::try_from(self.length.saturating_sub(at)).unwrap_or(usize::MAX);
            let bytes = self.bytes(at, left.min(READ_BYTES.1))?;
            if bytes.len() < BLOCK_PREFIX {
                return Ok(is_empty);
            }
            is_empty &= bytes.iter().all(|byte| *byte == 0);
            let mut fronts = bytes.windows(BLOCK_PREFIX).filter_map(<[u8]>::first_chunk);
            if let Some(found) = fronts.position(|front| read_prefix(front).is_ok()) {
                self.at = at + found as u64;
                return Ok(false);
            }
            // The next block may begin in the last bytes of this part.
            at += (bytes.len() - BLOCK_PREFIX + 1) as u64;
        }
    }

    /// Whether the latest block follows `before`.
    pub(crate) fn follows(&self, before: ChainHash, chain: ChainHash) -> bool {
        before.extend(self.in_window(self.body)) == chain
    }

    /// Whether one of `keys` has signed the block at this position, which follows `before` and has the hash `chain`.
    /// `None` if the block has no signature.
    pub(crate) fn is_signed(
        &mut self,
        at: u64,
        before: ChainHash,
        chain: ChainHash,
        keys: &[VerifyingKey],
    ) -> io::Result<Option<bool>> {
        let header = self.bytes(0, HEADER)?.to_vec();
        // The block is read again, and somebody may have swapped it since.
        if self.block_at(at)?.is_none() || !self.follows(before, chain) {
            return Ok(Some(false));
        }
        let (unsigned, signature) = TrailBlock::split_signature(self.in_window(self.body));
        let statement = statement(&header, before, unsigned);
        let has_signed = |it: &[u8; 64]| keys.iter().any(|key| key.has_signed(&statement, it));
        Ok(signature.map(has_signed))
    }

    /// The last block that follows the one before it.
    pub(crate) fn last_block(&mut self) -> io::Result<Option<LastBlock>> {
        let before = self.header.as_ref().map(|header| header.before);
        let (mut summary, mut last) =
            (empty_summary(self.number, before.unwrap_or_default()), None);
        loop {
            match self.next()? {
                NextBlock::Block { at, chain } => {
                    let before = summary.chain;
                    if let (true, Ok(block)) = (self.follows(before, chain), self.block()) {
                        summary.add(at, self.at, chain, &block);
                        last = Some(LastBlock {
                            at,
                            before,
                            hash: chain,
                            written: block.written.max(Timestamp::from_millis(block.stamp)),
                            records: summary.records,
                        });
                    }
                    summary.chain = chain;
                }
                NextBlock::Damaged { .. } => {}
                NextBlock::Unfinished { .. } | NextBlock::End => return Ok(last),
            }
        }
    }

    /// Passes each intact block with its position to `each`, from the first to the last. A block for
    /// which `each` fails counts as damaged.
    pub(crate) fn scan(
        &mut self,
        mut each: impl FnMut(u64, &TrailBlock<'_>) -> Result<(), DecodeError>,
    ) -> io::Result<SegmentSummary> {
        let before = self.header.as_ref().map(|header| header.before);
        let mut summary = empty_summary(self.number, before.unwrap_or_default());
        summary.damaged = u64::from(before.is_none());
        self.at = HEADER as u64;
        loop {
            match self.next()? {
                NextBlock::Block { at, chain } => {
                    let read = self.block().and_then(|block| {
                        summary.add(at, self.at, chain, &block);
                        each(at, &block)
                    });
                    summary.damaged += u64::from(read.is_err());
                }
                NextBlock::Damaged { .. } => summary.damaged += 1,
                NextBlock::Unfinished { .. } | NextBlock::End => return Ok(summary),
            }
        }
    }
}

fn read_header(bytes: &[u8; HEADER]) -> Result<TrailFileHeader, DecodeError> {
    let mut reader = ByteReader::new(bytes);
    let magic: [u8; 8] = reader.array()?;
    let (number, before) = (reader.u64()?, ChainHash(reader.array()?));
    let (from, killed) = (reader.u64()?, reader.u8()?);
    let gap = (from > 0).then(|| TrailGap {
        from: Timestamp::from_millis(from),
        to: Some(Timestamp::from_millis(number.max(from))),
        cause: match killed {
            0 => GapCause::Stopped,
            _ => GapCause::Killed,
        },
    });
    let covered = bytes.get(..HEADER - 4).unwrap_or_default();
    if magic != *MAGIC || reader.u32()? != crc32c::crc32c(covered) {
        return Err(DecodeError("the file does not belong to a trail"));
    }
    Ok(TrailFileHeader {
        number,
        before,
        gap,
    })
}

fn read_prefix(bytes: &[u8; BLOCK_PREFIX]) -> Result<(u32, ChainHash, u32), DecodeError> {
    let mut reader = ByteReader::new(bytes);
    let front = (reader.u32()?, ChainHash(reader.array()?), reader.u32()?);
    let covered = bytes.get(..BLOCK_PREFIX - 4).unwrap_or_default();
    if reader.u32()? != crc32c::crc32c(covered) {
        return Err(DecodeError("the front of a block was changed"));
    }
    Ok(front)
}
