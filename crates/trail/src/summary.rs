//! What the catalog knows about a segment, so that nobody has to read the segment for it.

use bridge_core::Timestamp;
use bridge_core::codec::{ByteReader, DecodeError, put_varint};

use crate::block::records::BlockSummary;
use crate::block::{BlockContent, TrailBlock};
use crate::chain::ChainHash;

/// The sum of the blocks of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SegmentSummary {
    /// The position after the last intact block.
    pub length: u64,
    /// The chain of the last block.
    pub chain: ChainHash,
    /// The number of records.
    pub records: u64,
    /// The earliest arrival and the latest end of its messages.
    pub span: Option<(Timestamp, Timestamp)>,
    /// The stamp of the last block.
    pub(crate) stamp: u64,
    /// How many of the messages may have been redriven.
    pub(crate) redriven: u64,
    /// How many records have a key.
    pub(crate) keys: u64,
    /// How many records could not be written.
    pub(crate) lost: u64,
    /// How many blocks were damaged when the summary was made.
    pub(crate) damaged: u64,
    /// The positions of the last event and of the closing block; 0 if there is none.
    pub(crate) last_event: u64,
    pub(crate) close: u64,
}

impl SegmentSummary {
    /// Adds the block between the positions `at` and `end`.
    pub(crate) fn add(&mut self, at: u64, end: u64, chain: ChainHash, block: &TrailBlock<'_>) {
        (self.length, self.chain, self.stamp) = (end, chain, block.stamp);
        match &block.content {
            BlockContent::Records(records) => {
                self.add_entries(records.summary);
                self.redriven = self.redriven.saturating_add(records.redriven);
                self.keys = self.keys.saturating_add(records.key_count);
            }
            BlockContent::Messages(messages) => self.add_entries(messages.summary),
            BlockContent::Seals(_) => {}
            BlockContent::Event { .. } => self.last_event = at,
            BlockContent::Close { lost, .. } => {
                self.close = at;
                self.lost = self.lost.saturating_add(*lost);
            }
        }
    }

    fn add_entries(&mut self, block: BlockSummary) {
        let (from, to) = self.span.unwrap_or((block.earliest, block.latest));
        self.span = Some((from.min(block.earliest), to.max(block.latest)));
        self.records += block.records as u64;
        self.lost = self.lost.saturating_add(block.lost);
    }

    /// Nothing in the segment is later than this.
    pub(crate) fn end(&self) -> Timestamp {
        let written = Timestamp::from_millis(self.stamp);
        self.span.map_or(written, |(_, latest)| latest.max(written))
    }

    /// The bytes that a storage keeps.
    pub fn to_bytes(&self) -> Vec<u8> {
        let (from, to) = self.span.unwrap_or_default();
        let mut out = self.chain.0.to_vec();
        for number in [
            self.length,
            self.records,
            from.as_millis(),
            to.as_millis(),
            self.stamp,
            self.redriven,
            self.keys,
            self.lost,
            self.damaged,
            self.last_event,
            self.close,
        ] {
            put_varint(&mut out, number);
        }
        out
    }

    /// Reads the result of [`SegmentSummary::to_bytes`].
    ///
    /// # Errors
    /// The bytes are not a summary.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = ByteReader::new(bytes);
        let chain = ChainHash(reader.array()?);
        let (length, records) = (reader.varint()?, reader.varint()?);
        let mut time = || reader.varint().map(Timestamp::from_millis);
        let span = (time()?, time()?);
        Ok(Self {
            length,
            chain,
            records,
            span: (records > 0).then_some(span),
            stamp: reader.varint()?,
            redriven: reader.varint()?,
            keys: reader.varint()?,
            lost: reader.varint()?,
            damaged: reader.varint()?,
            last_event: reader.varint()?,
            close: reader.varint()?,
        })
    }
}
