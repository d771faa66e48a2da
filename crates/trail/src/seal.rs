//! What the trail records about the archive, so that its chain and its signature cover the archive
//! too. For the design see `docs/dev/design-storage.md#the-trail-covers-the-archive`.
//!
//! | record | encoding |
//! |---|---|
//! | seal | 0, the number of the segment (varint), the end of its last block (varint), and the chain of that block |
//! | erasure | 1, whether the block is as the bridge wrote it (one byte), its [`BlockDigest`], and the one after the erasure |
//! | expiry | 2, and the number of the segment (varint) |

use std::collections::{BTreeMap, HashSet};
use std::{fmt, io};

use bridge_core::codec::{ByteReader, DecodeError, put_varint};

use crate::chain::ChainHash;

const SEAL: u8 = 0;
const ERASURE: u8 = 1;
const EXPIRY: u8 = 2;

/// One statement of the trail about the archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArchiveRecord {
    /// The bridge has written a segment up to here.
    Seal { segment: u64, seal: Seal },
    /// An operator erases messages from a block. It is written before the block changes.
    Erasure(Erasure),
    /// The retention deletes a segment. It is written before the segment is deleted.
    Expiry { segment: u64 },
}

/// The change of one block by an erasure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Erasure {
    /// Whether the block was still as the bridge wrote it.
    pub(crate) is_first: bool,
    pub(crate) from: BlockDigest,
    pub(crate) to: BlockDigest,
}

/// The end of a block, and its chain, which covers all blocks before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Seal {
    pub(crate) end: u64,
    pub(crate) chain: ChainHash,
}

/// Identifies the content of a block together with its place in the chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct BlockDigest([u8; 16]);

/// The sum of the records of a trail about its archive.
#[derive(Debug, Default)]
pub(crate) struct ArchiveSeals {
    /// The latest seal of each segment.
    pub(crate) segments: BTreeMap<u64, Seal>,
    /// The end of the earliest seal of each segment that the trail still has.
    first_ends: BTreeMap<u64, u64>,
    /// The digests of genuine blocks after a recorded erasure.
    erased: HashSet<BlockDigest>,
    /// The digests of blocks before a recorded erasure.
    outdated: HashSet<BlockDigest>,
    /// Erasures from a block that is not known as genuine. The record for that may be in another chain.
    unproven: Vec<Erasure>,
    /// The highest segment that the retention has deleted. It deletes the oldest first.
    pub(crate) expired: Option<u64>,
    /// The trail has deleted its own records up to this time, in milliseconds.
    pub(crate) trail_deleted_until: u64,
    /// Whether the trail is damaged or was off, so that it may lack the record of an erasure.
    pub(crate) has_gaps: bool,
}

/// Takes the records about an archive.
pub(crate) trait ArchiveRecorder: fmt::Debug + Send + Sync {
    /// Queues a seal. Nothing waits for it.
    fn seal(&self, segment: u64, seal: Seal);

    /// Blocks the thread until the records are durable. After an error, they stay queued.
    fn record(&self, records: &[ArchiveRecord]) -> io::Result<()>;
}

// === impl ArchiveRecord ===

impl ArchiveRecord {
    /// Whether this record makes `earlier` unnecessary.
    pub(crate) fn replaces(&self, earlier: &Self) -> bool {
        match (self, earlier) {
            (Self::Seal { segment, .. }, Self::Seal { segment: other, .. }) => segment == other,
            _ => self == earlier,
        }
    }

    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Seal { segment, seal } => {
                out.push(SEAL);
                put_varint(out, *segment);
                put_varint(out, seal.end);
                out.extend(seal.chain.0);
            }
            Self::Erasure(erasure) => {
                out.extend([ERASURE, u8::from(erasure.is_first)]);
                out.extend(erasure.from.0);
                out.extend(erasure.to.0);
            }
            Self::Expiry { segment } => {
                out.push(EXPIRY);
                put_varint(out, *segment);
            }
        }
    }

    /// Reads the content of a block.
    pub(crate) fn read_all(bytes: &[u8]) -> Result<Vec<Self>, DecodeError> {
        let (mut reader, mut records) = (ByteReader::new(bytes), Vec::new());
        while !reader.is_empty() {
            records.push(match reader.u8()? {
                SEAL => Self::Seal {
                    segment: reader.varint()?,
                    seal: Seal {
                        end: reader.varint()?,
                        chain: ChainHash(reader.array()?),
                    },
                },
                ERASURE => Self::Erasure(Erasure {
                    is_first: reader.u8()? != 0,
                    from: BlockDigest(reader.array()?),
                    to: BlockDigest(reader.array()?),
                }),
                EXPIRY => Self::Expiry {
                    segment: reader.varint()?,
                },
                _ => return Err(DecodeError("a record about the archive is unknown")),
            });
        }
        Ok(records)
    }
}

// === impl BlockDigest ===

impl BlockDigest {
    /// The digest of a block that has the chain `chain` and follows `before`. `content` is from
    /// [`MessageBlock::content_hash`](crate::block::messages::MessageBlock::content_hash).
    pub(crate) fn new(before: ChainHash, chain: ChainHash, content: blake3::Hash) -> Self {
        let (mut hasher, mut digest) = (blake3::Hasher::new(), [0; 16]);
        hasher.update(&before.0).update(&chain.0);
        hasher.update(content.as_bytes());
        hasher.finalize_xof().fill(&mut digest);
        Self(digest)
    }
}

// === impl ArchiveSeals ===

impl ArchiveSeals {
    pub(crate) fn add(&mut self, record: ArchiveRecord) {
        match record {
            ArchiveRecord::Seal { segment, seal } => {
                let first = self.first_ends.entry(segment).or_insert(seal.end);
                *first = seal.end.min(*first);
                let latest = self.segments.entry(segment).or_insert(seal);
                if seal.end > latest.end {
                    *latest = seal;
                }
            }
            ArchiveRecord::Erasure(erasure) => {
                self.outdated.insert(erasure.from);
                if erasure.is_first || self.erased.contains(&erasure.from) {
                    self.erased.insert(erasure.to);
                } else {
                    self.unproven.push(erasure);
                }
            }
            ArchiveRecord::Expiry { segment } => self.expired = self.expired.max(Some(segment)),
        }
    }

    /// Call this after the last record. An erasure from a forged block does not make it genuine.
    pub(crate) fn prove_erasures(&mut self) {
        loop {
            let unproven = std::mem::take(&mut self.unproven);
            for &erasure in &unproven {
                self.add(ArchiveRecord::Erasure(erasure));
            }
            if self.unproven.len() == unproven.len() {
                return;
            }
        }
    }

    pub(crate) fn is_erased(&self, block: BlockDigest) -> bool {
        self.erased.contains(&block)
    }

    /// Whether the block still has messages that an erasure was about to remove. Either a crash has interrupted that
    /// erasure, or somebody has put an old copy back.
    pub(crate) fn is_outdated(&self, block: BlockDigest) -> bool {
        self.outdated.contains(&block)
    }

    /// Whether the trail may have deleted the record of an erasure from the block at this position. A block behind a
    /// seal is younger than that seal, and so are its erasures.
    pub(crate) fn records_may_be_deleted(&self, segment: u64, at: u64) -> bool {
        segment <= self.trail_deleted_until && Some(&at) < self.first_ends.get(&segment)
    }
}
