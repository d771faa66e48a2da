//! Writing the trail: adds blocks, begins new files, and deletes the oldest ones.

use std::collections::VecDeque;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bridge_config::types::{duration, size};
use bridge_core::Timestamp;
use schemars::JsonSchema;
use serde::Deserialize;
use tracing::error;

use crate::block::{self, PathDictionary, TrailBlock};
use crate::file::{self, BlockReader, ChainHash, NextBlock, TrailGap};
use crate::record::TrailRecord;

/// The trail is split into about this many files, so that its oldest part can be deleted.
const TARGET_FILE_COUNT: u32 = 16;
/// A new file begins when the paths of the current one have more text than this. The writer and
/// each search keep them in memory.
const MAX_DICTIONARY_BYTES: usize = 16 << 20;

/// The same permissions as for the journal: other users of the machine must not read the messages.
const FILE_MODE: u32 = 0o640;
const FOLDER_MODE: u32 = 0o750;

/// How much of the trail is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct TrailRetention {
    /// How long the record of a message is kept; a file is deleted when all its records are older.
    #[schemars(transform = duration("1h", "3650d"), extend("default" = "7d"))]
    pub keep: Duration,
    /// The disk space for the records; the bridge deletes the oldest ones first.
    #[schemars(transform = size("1 MiB", "1024 GiB"), extend("default" = "1 GiB"))]
    pub max_bytes: u64,
}

/// The only writer of a trail.
#[derive(Debug)]
pub struct TrailWriter {
    folder: PathBuf,
    limits: TrailRetention,
    /// The numbers and lengths of the finished files.
    complete: VecDeque<(u64, u64)>,
    current: Option<CurrentFile>,
    /// The chain of the last block.
    chain: ChainHash,
    /// The period without records before the next file.
    gap: Option<TrailGap>,
    /// Whether the previous run was killed.
    pub(crate) was_killed: bool,
}

#[derive(Debug)]
struct CurrentFile {
    file: File,
    number: u64,
    length: u64,
    paths: PathDictionary,
    /// The period without records that the header of the file contains.
    gap: Option<TrailGap>,
}

impl CurrentFile {
    /// Whether the file has no block yet.
    const fn is_empty(&self) -> bool {
        self.length <= file::HEADER as u64
    }

    /// Whether the file is still in `folder` and has not been shortened.
    fn is_in(&self, folder: &Path) -> io::Result<bool> {
        let own = self.file.metadata()?;
        Ok(match fs::metadata(file::path(folder, self.number)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => false,
            found => {
                let found = found?;
                found.ino() == own.ino() && found.dev() == own.dev() && own.len() >= self.length
            }
        })
    }
}

impl TrailWriter {
    /// Continues the trail in `folder`.
    ///
    /// # Errors
    ///
    /// Fails if the folder cannot be created, or if it or one of its files cannot be read.
    pub fn open(folder: &Path, limits: TrailRetention, now: Timestamp) -> io::Result<Self> {
        create_folder(folder)?;
        let mut complete = VecDeque::new();
        for number in file::list(folder)? {
            complete.push_back((number, fs::metadata(file::path(folder, number))?.len()));
        }
        let (chain, gap) = last_state(folder, &mut complete)?;
        let mut writer = Self {
            chain,
            gap,
            was_killed: gap.is_some_and(|gap| gap.was_killed),
            folder: folder.to_owned(),
            limits,
            complete,
            current: None,
        };
        writer.delete_old(now);
        // Begin a file now, so that the next run notices a kill even if nothing was recorded. If
        // this fails, the next write tries again.
        let _ = writer.begin(now);
        Ok(writer)
    }

    /// Writes `records` as one block. If this fails, the records are lost, and the next block
    /// contains their number.
    ///
    /// # Errors
    ///
    /// Fails if a new file cannot be created or the block cannot be written, for example on a full
    /// disk. The next call begins a new file.
    pub fn write(&mut self, records: &[TrailRecord], lost: u64, now: Timestamp) -> io::Result<()> {
        if self
            .current
            .as_ref()
            .is_some_and(|file| !file.is_empty() && self.is_full(file, now))
        {
            self.close();
        }
        let written = self.append(records, lost, now);
        if written.is_err() {
            self.close();
        }
        self.delete_old(now);
        written
    }

    /// Writes a block without records. It shows that no records are missing after the last one of
    /// this run. A run that has recorded nothing leaves no file.
    pub(crate) fn end(&mut self, lost: u64, now: Timestamp) -> io::Result<()> {
        if lost == 0 && self.current.as_ref().is_none_or(CurrentFile::is_empty) {
            self.close();
            return Ok(());
        }
        self.append(&[], lost, now)
    }

    fn is_full(&self, file: &CurrentFile, now: Timestamp) -> bool {
        let age = now.since(Timestamp::from_millis(file.number));
        file.length >= self.limits.max_bytes / u64::from(TARGET_FILE_COUNT)
            || age >= self.limits.keep / TARGET_FILE_COUNT
            || file.paths.bytes > MAX_DICTIONARY_BYTES
    }

    fn append(&mut self, records: &[TrailRecord], lost: u64, now: Timestamp) -> io::Result<()> {
        if let Some(current) = &self.current
            && !current.is_in(&self.folder)?
        {
            error!(
                event = "trail_deleted",
                folder = %self.folder.display(),
                "somebody has deleted, moved or shortened the current file of the trail: its \
                 records are missing; a new file begins"
            );
            self.current = None;
        }
        if self.current.is_none() {
            self.begin(now)?;
        }
        let Some(current) = &mut self.current else {
            return Ok(());
        };
        let mut bytes = Vec::new();
        let body = block::encode(records, lost, now, &mut current.paths);
        let chain = file::append(&mut bytes, self.chain, &body)?;
        current.file.write_all(&bytes)?;
        current.file.sync_data()?;
        current.length += bytes.len() as u64;
        self.chain = chain;
        Ok(())
    }

    /// Begins a new file.
    fn begin(&mut self, now: Timestamp) -> io::Result<()> {
        // Numbers increase even if the clock was set back.
        let next = self.complete.back().map_or(0, |(number, _)| number + 1);
        let mut number = now.as_millis().max(next);
        create_folder(&self.folder)?;
        let mut options = OpenOptions::new();
        let options = options.write(true).create_new(true).mode(FILE_MODE);
        let file = loop {
            match options.open(file::path(&self.folder, number)) {
                // This file exists already. Somebody may have emptied it.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
                opened => break opened?,
            }
        };
        let mut current = CurrentFile {
            file,
            number,
            length: file::HEADER as u64,
            paths: PathDictionary::default(),
            gap: self.gap.take(),
        };
        let header = file::header(number, self.chain, current.gap);
        let written = current.file.write_all(&header);
        let written = written.and_then(|()| current.file.sync_data());
        self.current = Some(current);
        if let Err(error) = written.and_then(|()| File::open(&self.folder)?.sync_all()) {
            self.close();
            return Err(error);
        }
        Ok(())
    }

    /// Finishes the current file. Removes incomplete bytes that a failed write has left at its end.
    fn close(&mut self) {
        let Some(current) = self.current.take() else {
            return;
        };
        if current.is_empty() {
            // The next attempt creates another file. If removing this one fails, a search ignores
            // it.
            let _ = fs::remove_file(file::path(&self.folder, current.number));
            self.gap = current.gap;
            return;
        }
        let _ = current.file.set_len(current.length);
        self.complete.push_back((current.number, current.length));
    }

    pub(crate) fn delete_old(&mut self, now: Timestamp) {
        let current = self.current.as_ref().map(|file| (file.number, file.length));
        loop {
            let bytes: u64 = self
                .complete
                .iter()
                .chain(&current)
                .map(|(_, length)| length)
                .sum();
            // Everything in a file is older than the next file.
            let next = self.complete.iter().chain(&current).nth(1);
            let is_old = next.is_some_and(|(number, _)| {
                now.since(Timestamp::from_millis(*number)) > self.limits.keep
            });
            if !is_old && bytes <= self.limits.max_bytes {
                return;
            }
            let Some((number, _)) = self.complete.pop_front() else {
                return;
            };
            if let Err(error) = fs::remove_file(file::path(&self.folder, number)) {
                tracing::warn!(
                    event = "trail_not_deleted",
                    number,
                    %error,
                    "cannot delete an old file of the trail"
                );
            }
        }
    }
}

/// Returns the chain of the last intact block, and since when nothing was recorded. Removes files
/// without a block, which were left by killed runs. Keeps damaged files as evidence.
fn last_state(
    folder: &Path,
    files: &mut VecDeque<(u64, u64)>,
) -> io::Result<(ChainHash, Option<TrailGap>)> {
    let mut killed = None;
    while let Some((number, _)) = files.back().copied() {
        let mut blocks = match BlockReader::open(folder, number) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            blocks => Some(blocks?),
        };
        let header = blocks.as_ref().map(|blocks| blocks.header);
        let mut is_damaged = header == Some(None);
        let mut last = None;
        while let Some(blocks) = &mut blocks {
            match blocks.next()? {
                NextBlock::Block { chain, .. } => {
                    let summary = TrailBlock::read(&blocks.body).map(|block| block.summary);
                    last = Some((chain, summary));
                }
                NextBlock::Damaged { .. } => is_damaged = true,
                NextBlock::Unfinished { .. } | NextBlock::End => break,
            }
        }
        if let Some((chain, summary)) = last {
            let gap = summary.ok().map(|summary| TrailGap {
                from: summary.latest,
                to: None,
                was_killed: killed.is_some() || summary.records > 0,
            });
            return Ok((chain, gap));
        }
        if is_damaged {
            let before = header.flatten().map(|header| header.before);
            return Ok((before.unwrap_or_default(), None));
        }
        killed = Some(TrailGap {
            from: Timestamp::from_millis(number),
            to: None,
            was_killed: true,
        });
        fs::remove_file(file::path(folder, number))?;
        files.pop_back();
    }
    Ok((ChainHash::default(), killed))
}

fn create_folder(folder: &Path) -> io::Result<()> {
    DirBuilder::new()
        .recursive(true)
        .mode(FOLDER_MODE)
        .create(folder)
}
