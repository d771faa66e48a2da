//! A trail in a folder: one file for each segment, and the file `catalog`.
//!
//! The catalog is replaced when a segment begins, is finished or is deleted. It has no summary of
//! the segment that still grows. A file that it does not list belongs to the trail nevertheless, so
//! a folder without a catalog can be read. An empty file `NUMBER.off` says that the bridge ran
//! without a trail after this segment. The file `reserve` only holds space. The file `replacement`
//! has new blocks of the archive while they are written over the old ones. The folder `NUMBER.overflow`
//! has a file for each block of this segment that has an overflow.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::{fmt, io};

use bridge_core::Timestamp;
use bridge_core::codec::{ByteReader, DecodeError, put_long, put_short, put_varint};

use crate::segment::HEADER;
use crate::storage::{BlockReplacement, TrailCatalog, TrailSegment, TrailStorage};
use crate::summary::SegmentSummary;

/// The same permissions as for the journal: other users of the machine must not read the messages.
const FILE_MODE: u32 = 0o640;
const CATALOG: &str = "catalog";
const RESERVE: &str = "reserve";
const REPLACEMENT: &str = "replacement";
/// Room for the block that waits on a full disk, the record of a deletion, and a new catalog.
const RESERVE_BYTES: u64 = 128 << 10;
const CATALOG_MAGIC: &[u8; 8] = b"BRDGTRC1";

/// The folder with the files of a trail. It is created with the first file.
#[derive(Debug, Clone)]
pub struct TrailFolder(PathBuf);

/// The content of the file `catalog`.
#[derive(Debug, Default)]
struct CatalogFile {
    deleted_until: Option<Timestamp>,
    segments: BTreeMap<u64, Option<SegmentSummary>>,
}

impl TrailFolder {
    /// The trail in `folder`.
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self(folder.into())
    }

    /// The path of a file. Names sort by number.
    pub(crate) fn path(&self, number: u64) -> PathBuf {
        self.0.join(format!("{number:015}.trail"))
    }

    fn overflows(&self, number: u64) -> PathBuf {
        self.path(number).with_extension("overflow")
    }

    /// Writes the overflows before the blocks that refer to them. A kill may leave one that no block
    /// refers to, so the next replacement of that block removes it.
    fn write_overflows(&self, number: u64, blocks: &[BlockReplacement]) -> io::Result<()> {
        let folder = self.overflows(number);
        for block in blocks {
            let path = folder.join(block.at.to_string());
            if block.overflow.is_empty() {
                for left in [path.with_extension("new"), path] {
                    if existing(fs::remove_file(left))?.is_some() {
                        File::open(&folder)?.sync_all()?;
                    }
                }
            } else {
                bridge_files::create_folder(&folder)?;
                bridge_files::replace(&path, &block.overflow)?;
            }
        }
        // The retention may have deleted the segment meanwhile.
        if !self.path(number).try_exists()? {
            existing(fs::remove_dir_all(folder))?;
        }
        Ok(())
    }

    fn off_marker(&self, number: u64) -> PathBuf {
        self.path(number).with_extension("off")
    }

    /// Notes that the bridge now runs without a trail, so that later searches name this gap. Does
    /// nothing if the trail has no block.
    ///
    /// # Errors
    /// The folder cannot be read or written.
    pub fn mark_off(&self) -> io::Result<()> {
        let mut files = self.files()?.into_iter();
        let Some((last, _)) = files.rfind(|(_, file)| file.len() > HEADER as u64) else {
            return Ok(());
        };
        self.create_file(&self.off_marker(last), OpenOptions::new().create(true))?;
        File::open(&self.0)?.sync_all()
    }

    /// When a file of the trail was last written, if there is one.
    ///
    /// # Errors
    /// The folder cannot be read.
    pub fn last_written(&self) -> io::Result<Option<std::time::SystemTime>> {
        let files = self.files()?.into_values();
        Ok(files.filter_map(|file| file.modified().ok()).max())
    }

    /// The files of the trail by their numbers. Files with other names are ignored.
    fn files(&self) -> io::Result<BTreeMap<u64, fs::Metadata>> {
        let mut files = BTreeMap::new();
        for entry in existing(self.0.read_dir())?.into_iter().flatten() {
            let entry = entry?;
            let found = entry.path();
            let stem = found.file_stem().and_then(|stem| stem.to_str());
            let number = stem.and_then(|stem| stem.parse().ok());
            let is_ours = |number: &u64| *number < u64::MAX && self.path(*number) == found;
            if let Some(number) = number.filter(is_ours)
                && let Some(file) = existing(entry.metadata())?.filter(fs::Metadata::is_file)
            {
                files.insert(number, file);
            }
        }
        Ok(files)
    }

    /// A damaged catalog counts as none: a search then reads all files.
    fn load(&self) -> io::Result<CatalogFile> {
        let bytes = existing(fs::read(self.0.join(CATALOG)))?;
        let catalog = bytes.and_then(|bytes| CatalogFile::decode(&bytes).ok());
        Ok(catalog.unwrap_or_default())
    }

    /// Replaces the catalog atomically, and syncs the folder.
    fn change(&self, change: impl FnOnce(&mut CatalogFile)) -> io::Result<()> {
        let mut catalog = self.load()?;
        for number in self.files()?.into_keys() {
            catalog.segments.entry(number).or_default();
        }
        change(&mut catalog);
        self.create_folder()?;
        bridge_files::replace(&self.0.join(CATALOG), &catalog.encode())
    }

    /// The first half of [`TrailStorage::replace`]. From now on, a torn write of a block can be repeated.
    pub(crate) fn prepare(&self, number: u64, blocks: &[BlockReplacement]) -> io::Result<()> {
        let mut out = Vec::new();
        put_varint(&mut out, number);
        for block in blocks {
            put_varint(&mut out, block.at);
            put_long(&mut out, &block.bytes);
        }
        out.extend_from_slice(&crc32c::crc32c(&out).to_le_bytes());
        let mut options = OpenOptions::new();
        let mut file = self.create_file(&self.0.join(REPLACEMENT), options.create_new(true))?;
        let written = file.write_all(&out).and_then(|()| file.sync_data());
        (written.and_then(|()| File::open(&self.0)?.sync_all())).inspect_err(|_| {
            // No block has changed. If the file stays, `recover` removes it or completes it.
            let _ = fs::remove_file(self.0.join(REPLACEMENT));
        })
    }

    /// Writes the blocks of the file `replacement` into their segment. An incomplete file has changed
    /// no block yet, and is ignored.
    fn write_blocks(&self, replacement: &[u8]) -> io::Result<()> {
        let Some((bytes, _)) = (replacement.split_last_chunk()).filter(|(bytes, sum)| {
            !bytes.is_empty() && crc32c::crc32c(bytes).to_le_bytes() == **sum
        }) else {
            return Ok(());
        };
        let mut reader = ByteReader::new(bytes);
        let path = self.path(reader.varint().map_err(io::Error::other)?);
        // The retention may have deleted the segment.
        let Some(file) = existing(OpenOptions::new().write(true).open(path))? else {
            return Ok(());
        };
        while !reader.is_empty() {
            let at = reader.varint().map_err(io::Error::other)?;
            file.write_all_at(reader.long().map_err(io::Error::other)?, at)?;
        }
        file.sync_data()
    }

    fn create_folder(&self) -> io::Result<()> {
        // `AlreadyExists` would say that the number of the segment is taken.
        bridge_files::create_folder(&self.0).map_err(|error| match error.kind() {
            io::ErrorKind::AlreadyExists => io::ErrorKind::NotADirectory.into(),
            _ => error,
        })
    }

    fn create_file(&self, path: &Path, options: &mut OpenOptions) -> io::Result<File> {
        self.create_folder()?;
        options.write(true).mode(FILE_MODE).open(path)
    }
}

impl TrailStorage for TrailFolder {
    fn catalog(&self) -> io::Result<TrailCatalog> {
        // The writer lists a file after it has created it, and unlists it before it deletes it. So a
        // file is missing only if it is listed before and after the folder is read.
        let (before, files, mut listed) = (self.load()?, self.files()?, self.load()?);
        let is_there = |number: &u64| files.contains_key(number);
        listed
            .segments
            .retain(|number, _| is_there(number) || before.segments.contains_key(number));
        for (number, summary) in &mut listed.segments {
            // The file may have been finished after its length was read.
            *summary = before.segments.get(number).copied().flatten();
        }
        for number in files.keys() {
            listed.segments.entry(*number).or_default();
        }
        let segment = |(number, summary)| TrailSegment {
            number,
            length: files.get(&number).map_or(0, fs::Metadata::len),
            is_missing: !is_there(&number),
            precedes_trail_off: self.off_marker(number).exists(),
            summary,
            ..TrailSegment::default()
        };
        Ok(TrailCatalog {
            segments: listed.segments.into_iter().map(segment).collect(),
            deleted_until: listed.deleted_until,
            local_until: None,
        })
    }

    fn read(&self, number: u64, at: u64, length: usize, into: &mut Vec<u8>) -> io::Result<()> {
        let mut file = File::open(self.path(number))?;
        file.seek(SeekFrom::Start(at))?;
        into.clear();
        into.reserve(length);
        file.take(length as u64).read_to_end(into).map(drop)
    }

    fn create(&self, number: u64, header: &[u8], _: &SegmentSummary) -> io::Result<()> {
        let path = self.path(number);
        let mut file = self.create_file(&path, OpenOptions::new().create_new(true))?;
        let written = file.write_all(header).and_then(|()| file.sync_data());
        written.and_then(|()| self.change(|_| ())).inspect_err(|_| {
            // The next attempt creates another file. If this one stays, it has no records.
            let _ = fs::remove_file(&path);
        })
    }

    fn append(&self, number: u64, bytes: &[u8], summary: &SegmentSummary) -> io::Result<()> {
        let at = summary.length.saturating_sub(bytes.len() as u64);
        let file = OpenOptions::new().write(true).open(self.path(number))?;
        if file.metadata()?.len() < at {
            return Err(io::ErrorKind::NotFound.into());
        }
        file.write_all_at(bytes, at)?;
        file.sync_data()
    }

    fn finish(&self, number: u64, summary: &SegmentSummary, _: bool) -> io::Result<()> {
        self.change(|catalog| {
            catalog.segments.insert(number, Some(*summary));
        })
    }

    fn delete(&self, number: u64, until: Option<Timestamp>) -> io::Result<()> {
        let unlist = || {
            self.change(|catalog| {
                catalog.segments.remove(&number);
                catalog.deleted_until = catalog.deleted_until.max(until);
            })
        };
        let unlisted = unlist();
        // Before the segment, so that a kill leaves none, and after it, because a replacement may run.
        existing(fs::remove_dir_all(self.overflows(number)))?;
        existing(fs::remove_file(self.path(number)))?;
        existing(fs::remove_dir_all(self.overflows(number)))?;
        existing(fs::remove_file(self.off_marker(number)))?;
        // On a full disk, there is room for the catalog only now.
        unlisted.or_else(|_| unlist())
    }

    fn replace(&self, number: u64, blocks: &[BlockReplacement]) -> io::Result<()> {
        // Only the process that has locked the data folder gets here, so no block has changed.
        self.write_overflows(number, blocks)?;
        self.prepare(number, blocks)?;
        self.recover()
    }

    fn overflow(&self, number: u64, at: u64) -> io::Result<Vec<u8>> {
        let path = self.overflows(number).join(at.to_string());
        existing(fs::read(path)).map(Option::unwrap_or_default)
    }

    fn recover(&self) -> io::Result<()> {
        let path = self.0.join(REPLACEMENT);
        let Some(replacement) = existing(fs::read(&path))? else {
            return Ok(());
        };
        self.write_blocks(&replacement)?;
        fs::remove_file(path)?;
        File::open(&self.0)?.sync_all()
    }

    fn take_reserve(&self) {
        let path = self.0.join(RESERVE);
        let taken = fs::metadata(&path).map_or(0, |file| file.len());
        if taken < RESERVE_BYTES {
            let mut zeros = io::repeat(0).take(RESERVE_BYTES - taken);
            let file = self.create_file(&path, OpenOptions::new().create(true).append(true));
            // The writer tries again later, and reports a disk that fails when it writes records.
            let _ = file.and_then(|mut file| io::copy(&mut zeros, &mut file));
        }
    }

    fn release_reserve(&self) -> bool {
        // The sync makes the space available at once.
        fs::remove_file(self.0.join(RESERVE))
            .and_then(|()| File::open(&self.0)?.sync_all())
            .is_ok()
    }

    fn describe(&self, number: u64) -> String {
        self.path(number).display().to_string()
    }

    fn chain(&self) -> &'static str {
        ""
    }
}

impl fmt::Display for TrailFolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.display().fmt(f)
    }
}

impl CatalogFile {
    fn encode(&self) -> Vec<u8> {
        let mut out = CATALOG_MAGIC.to_vec();
        put_varint(&mut out, self.deleted_until.map_or(0, Timestamp::as_millis));
        for (number, summary) in &self.segments {
            put_varint(&mut out, *number);
            put_short(&mut out, &summary.map_or(Vec::new(), |it| it.to_bytes()));
        }
        out.extend_from_slice(&crc32c::crc32c(&out).to_le_bytes());
        out
    }

    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let damaged = DecodeError("the catalog is damaged");
        let (bytes, sum) = bytes.split_last_chunk().ok_or(damaged)?;
        let mut reader = ByteReader::new(bytes);
        if crc32c::crc32c(bytes).to_le_bytes() != *sum || reader.array()? != *CATALOG_MAGIC {
            return Err(damaged);
        }
        let until = reader.varint()?;
        let mut segments = BTreeMap::new();
        while !reader.is_empty() {
            let number = reader.varint()?;
            segments.insert(number, SegmentSummary::from_bytes(reader.short()?).ok());
        }
        Ok(Self {
            deleted_until: (until > 0).then_some(Timestamp::from_millis(until)),
            segments,
        })
    }
}

/// `None` in place of the error that a file does not exist.
fn existing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}
