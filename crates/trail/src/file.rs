//! A file of the trail: a header, followed by blocks.
//!
//! ```text
//! header  magic 8 │ number u64 │ chain 32 │ gap u64 │ killed u8 │ crc32c u32
//! block   len u32 │ chain 32 │ crc32c of the body u32 │ crc32c of these three u32 │ body
//! ```
//!
//! The chain of a block is the SHA-256 of the previous chain and the body. The header contains the
//! chain of the last block in the previous file. So nobody can change or remove a block without
//! changing the chain of all later blocks.
//!
//! Each run of the bridge begins a new file. If the trail already has records, the header contains
//! the time since which nothing was recorded, and whether the previous run was killed.

use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use bridge_core::Timestamp;
use bridge_core::codec::{ByteReader, DecodeError};

const MAGIC: &[u8; 8] = b"BRDGTRL1";
pub(crate) const HEADER: usize = 61;
/// The length of the part of a block before its body.
const BLOCK_PREFIX: usize = 44;
/// How much is read at once when blocks are read backwards.
const READ_BACK_BYTES: usize = 1 << 20;
/// The highest length of a block. A damaged length must not cause a larger allocation.
const MAX_BLOCK_BYTES: usize = 1 << 30;

/// The digest of a block and of all blocks before it.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct ChainHash([u8; 32]);

impl ChainHash {
    /// The chain after a block with this body.
    fn extend(self, body: &[u8]) -> Self {
        let mut context = ring::digest::Context::new(&ring::digest::SHA256);
        context.update(&self.0);
        context.update(body);
        Self(context.finish().as_ref().try_into().unwrap_or_default())
    }
}

impl fmt::Display for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A period in which nothing was recorded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TrailGap {
    /// When the recording ended.
    pub from: Timestamp,
    /// When it began again; `None` if it has not.
    pub to: Option<Timestamp>,
    /// Whether the bridge was killed. Then records of up to a second before `from` are missing too.
    pub was_killed: bool,
}

/// The header of file `number`. Its first block follows `chain`, and `gap` is the period without
/// records before the file.
pub(crate) fn header(number: u64, chain: ChainHash, gap: Option<TrailGap>) -> Vec<u8> {
    let from = gap.map_or(0, |gap| gap.from.as_millis());
    let mut out = [
        &MAGIC[..],
        &number.to_le_bytes(),
        &chain.0,
        &from.to_le_bytes(),
    ]
    .concat();
    out.push(u8::from(gap.is_some_and(|gap| gap.was_killed)));
    out.extend_from_slice(&crc32c::crc32c(&out).to_le_bytes());
    out
}

/// Appends a block to `out` and returns its chain.
pub(crate) fn append(out: &mut Vec<u8>, before: ChainHash, body: &[u8]) -> io::Result<ChainHash> {
    let length = u32::try_from(body.len()).map_err(io::Error::other)?;
    let chain = before.extend(body);
    let sum = crc32c::crc32c(body).to_le_bytes();
    let front = [&length.to_le_bytes()[..], &chain.0, &sum].concat();
    out.extend_from_slice(&front);
    out.extend_from_slice(&crc32c::crc32c(&front).to_le_bytes());
    out.extend_from_slice(body);
    Ok(chain)
}

/// The numbers of the files in a folder, oldest first. Files with other names are ignored.
pub(crate) fn list(folder: &Path) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        let found = entry.path();
        let stem = found.file_stem().and_then(|stem| stem.to_str());
        let number = stem.and_then(|stem| stem.parse().ok());
        let is_ours = |number: &u64| *number < u64::MAX && path(folder, *number) == found;
        if entry.file_type()?.is_file() {
            numbers.extend(number.filter(is_ours));
        }
    }
    numbers.sort_unstable();
    Ok(numbers)
}

/// The path of a file. Names sort by number.
pub(crate) fn path(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("{number:015}.trail"))
}

/// Reads the blocks of a file, one after the other.
#[derive(Debug)]
pub(crate) struct BlockReader {
    file: BufReader<File>,
    at: u64,
    pub(crate) length: u64,
    /// `None` if the header was changed, or belongs to another file.
    pub(crate) header: Option<TrailFileHeader>,
    /// The body of the latest block.
    pub(crate) body: Vec<u8>,
    /// A part of the file, with its position.
    window: (u64, Vec<u8>),
}

/// The content of a file header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TrailFileHeader {
    number: u64,
    /// The chain before the first block.
    pub(crate) before: ChainHash,
    /// The period without records before this file.
    pub(crate) gap: Option<TrailGap>,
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
    /// The file ends within a block: its writer was killed, or is still writing.
    Unfinished {
        at: u64,
    },
    End,
}

impl BlockReader {
    /// Opens the file with this number. A file with an incomplete header counts as missing: its
    /// writer was killed, or is still writing.
    pub(crate) fn open(folder: &Path, number: u64) -> io::Result<Self> {
        let file = File::open(path(folder, number))?;
        let length = file.metadata()?.len();
        let mut file = BufReader::with_capacity(1 << 18, file);
        let mut bytes = [0; HEADER];
        match file.read_exact(&mut bytes) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(io::ErrorKind::NotFound.into());
            }
            other => other?,
        }
        let header = read_header(&bytes).ok();
        Ok(Self {
            file,
            at: HEADER as u64,
            length,
            header: header.filter(|header| header.number == number),
            body: Vec::new(),
            window: (0, Vec::new()),
        })
    }

    /// The body of a block that [`BlockReader::next`] has found earlier. This is fast if blocks are
    /// read backwards.
    pub(crate) fn body_at(&mut self, (at, length): (u64, usize)) -> io::Result<&[u8]> {
        let from = at + BLOCK_PREFIX as u64;
        let end = from + length as u64;
        let (start, window) = &mut self.window;
        if from < *start || end > *start + window.len() as u64 {
            let most = length.max(READ_BACK_BYTES) as u64;
            *start = end.saturating_sub(most);
            window.resize(usize::try_from(end - *start).unwrap_or(length), 0);
            self.file.get_ref().read_exact_at(window, *start)?;
        }
        let skipped = usize::try_from(from - *start).unwrap_or(usize::MAX);
        Ok(window
            .get(skipped..)
            .and_then(|rest| rest.get(..length))
            .unwrap_or_default())
    }

    /// Reads the next block into [`BlockReader::body`].
    pub(crate) fn next(&mut self) -> io::Result<NextBlock> {
        let at = self.at;
        let left = usize::try_from(self.length.saturating_sub(at)).unwrap_or(usize::MAX);
        if left == 0 {
            return Ok(NextBlock::End);
        }
        if left < BLOCK_PREFIX {
            self.at = self.length;
            return Ok(NextBlock::Unfinished { at });
        }
        let mut front = [0; BLOCK_PREFIX];
        self.file.read_exact(&mut front)?;
        let Ok((length, chain, sum)) = read_prefix(&front) else {
            let is_empty = self.find_next_block(at)?;
            // After a power cut, a file can end with zeros.
            return Ok(if is_empty {
                NextBlock::Unfinished { at }
            } else {
                NextBlock::Damaged { at }
            });
        };
        let body = usize::try_from(length).unwrap_or(usize::MAX);
        if body > left - BLOCK_PREFIX || body > MAX_BLOCK_BYTES {
            self.at = self.length;
            return Ok(NextBlock::Unfinished { at });
        }
        self.body.resize(body, 0);
        self.file.read_exact(&mut self.body)?;
        self.at = at + (BLOCK_PREFIX + body) as u64;
        Ok(if crc32c::crc32c(&self.body) == sum {
            NextBlock::Block { at, chain }
        } else {
            NextBlock::Damaged { at }
        })
    }

    /// Searches for the next block after a damaged position. Returns whether there are only zeros
    /// up to the end of the file.
    fn find_next_block(&mut self, mut at: u64) -> io::Result<bool> {
        let (mut is_empty, mut bytes) = (true, vec![0; READ_BACK_BYTES]);
        let next = loop {
            let left = usize::try_from(self.length - at).unwrap_or(usize::MAX);
            if left < BLOCK_PREFIX {
                break self.length;
            }
            bytes.truncate(left);
            self.file.get_ref().read_exact_at(&mut bytes, at)?;
            is_empty &= bytes.iter().all(|byte| *byte == 0);
            let mut fronts = bytes.windows(BLOCK_PREFIX).filter_map(<[u8]>::first_chunk);
            if let Some(found) = fronts.position(|front| read_prefix(front).is_ok()) {
                break at + found as u64;
            }
            // The next block may begin in the last bytes of this part.
            at += (bytes.len() - BLOCK_PREFIX + 1) as u64;
        };
        self.at = next;
        self.file.seek(SeekFrom::Start(next))?;
        Ok(is_empty)
    }

    /// Whether the latest block follows `before`.
    pub(crate) fn follows(&self, before: ChainHash, chain: ChainHash) -> bool {
        before.extend(&self.body) == chain
    }
}

fn read_header(bytes: &[u8; HEADER]) -> Result<TrailFileHeader, DecodeError> {
    let mut reader = ByteReader::new(bytes);
    let magic: [u8; 8] = reader.array()?;
    let (number, before) = (reader.u64()?, ChainHash(reader.array()?));
    let (from, [killed]) = (reader.u64()?, reader.array()?);
    let gap = (from > 0).then(|| TrailGap {
        from: Timestamp::from_millis(from),
        to: Some(Timestamp::from_millis(number)),
        was_killed: killed != 0,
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
