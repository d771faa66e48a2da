//! Repairs the problems that a scan found: sets damaged bytes aside, cuts an incomplete end, and
//! deletes retired segments. If a crash interrupts a step, the next start repeats it.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tracing::{error, info, warn};

use crate::OpenError;
use crate::disk::head::HeadFile;
use crate::disk::{DiskFile, FileSystem, FolderLayout, OpenMode, is_full, replace_file};
use crate::format::frame::{self, RecordKind};
use crate::format::segment::{self, Salt};
use crate::open::report::{Damage, DamageKind, RecoveryReport};
use crate::open::scan::{RecoveryScan, RepairAction, ScanFinding, UncommittedTail};
use crate::options::io_error;

/// Repairs the folder and returns a report.
pub(crate) fn repair(
    disk: &dyn FileSystem,
    layout: &FolderLayout,
    scan: &mut RecoveryScan,
) -> Result<RecoveryReport, OpenError> {
    let folder = layout.journal();
    for path in &scan.retired_files {
        remove(disk, path).map_err(|source| io_error("remove", path, source))?;
    }
    let mut report = RecoveryReport {
        segments: scan.index.segments.iter().len(),
        records: scan.records,
        damage: Vec::new(),
    };
    let mut quarantine = Quarantine::new(disk, layout);
    for finding in scan.findings.drain(..) {
        let place = finding.damage.segment.clone();
        let damage = apply_repair(disk, &mut quarantine, finding, &scan.renames)
            .map_err(|source| io_error("set aside damaged data of", &place, source))?;
        log_damage(&damage);
        report.damage.push(damage);
    }
    quarantine
        .sync()
        .map_err(|source| io_error("sync", &layout.quarantine(), source))?;
    rename_all(disk, &folder, &scan.renames)?;
    // Do this even if nothing was repaired: a killed process may have left a segment whose name is
    // not durable.
    disk.sync_folder(&folder)
        .map_err(|source| io_error("sync", &folder, source))?;
    if let Some(tail) = &scan.uncommitted {
        let path = layout.segment(tail.first_seq);
        rewrite_tail(disk, &path, tail)
            .map_err(|source| io_error("rewrite the last batch of", &path, source))?;
    }
    record_losses(disk, layout, scan, &report);
    info!(
        event = "journal_opened",
        folder = %folder.display(),
        segments = report.segments,
        records = report.records,
        "the journal is open"
    );
    Ok(report)
}

/// Writes the missing pieces into the head, so that the next start does not report them as new. If
/// the head is missing too, this creates a new one.
fn record_losses(
    disk: &dyn FileSystem,
    layout: &FolderLayout,
    scan: &RecoveryScan,
    report: &RecoveryReport,
) {
    let missing = report
        .damage
        .iter()
        .filter(|damage| damage.lost_records > 0);
    let reported: Vec<u64> = missing.filter_map(|damage| damage.first_lost).collect();
    let newest = scan.index.segments.last().map(|segment| segment.first_seq);
    let head = scan.head.clone().unwrap_or_default();
    let new = HeadFile {
        segment: head.segment.max(newest.unwrap_or_default()),
        next: head.next.max(newest.unwrap_or_default()),
        reported,
    };
    if Some(&new) != scan.head.as_ref() && (!new.reported.is_empty() || newest > Some(head.segment))
    {
        new.write_or_log(disk, layout);
    }
}

/// Rewrites data that an earlier process may have left only in the memory of the operating system.
/// A sync alone is not enough: after a failed sync, the operating system believes that data is
/// written which is not on the disk.
fn rewrite_tail(disk: &dyn FileSystem, path: &Path, tail: &UncommittedTail) -> io::Result<()> {
    let file = disk.open(path, OpenMode::Write)?;
    let piece = DamagedRange {
        file: file.clone(),
        range: tail.range.clone(),
    };
    match piece.visit(|at, bytes| file.write_at(bytes, tail.range.start + at)) {
        // Some file systems need new space for this. A full disk must not keep the bridge from
        // starting.
        Err(error) if !is_full(&error) => Err(error),
        _ => file.sync(),
    }
}

/// Renames the files in two steps, because two files may have each other's names: first all get a
/// temporary name, then their final one.
fn rename_all(
    disk: &dyn FileSystem,
    folder: &Path,
    renames: &[(PathBuf, PathBuf)],
) -> Result<(), OpenError> {
    if renames.is_empty() {
        return Ok(());
    }
    let names = disk
        .list(folder)
        .map_err(|source| io_error("list", folder, source))?;
    let mut taken: BTreeSet<PathBuf> = names.iter().map(|name| folder.join(name)).collect();
    let mut moves = Vec::with_capacity(renames.len());
    for (from, to) in renames {
        let aside = segment::temporary_path(from, &taken);
        disk.rename(from, &aside)
            .map_err(|source| io_error("rename", from, source))?;
        taken.insert(aside.clone());
        moves.push((aside, to));
    }
    for (aside, to) in moves {
        disk.rename(&aside, to)
            .map_err(|source| io_error("rename", to, source))?;
    }
    Ok(())
}

fn remove(disk: &dyn FileSystem, path: &Path) -> io::Result<()> {
    match disk.remove(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// The folder for damaged bytes. Its content is listed only once.
struct Quarantine<'a> {
    disk: &'a dyn FileSystem,
    layout: &'a FolderLayout,
    folder: PathBuf,
    /// The names in the folder, if already listed.
    names: Option<BTreeSet<String>>,
    /// Whether files were moved here since the last sync.
    moved: bool,
}

impl<'a> Quarantine<'a> {
    fn new(disk: &'a dyn FileSystem, layout: &'a FolderLayout) -> Self {
        Self {
            disk,
            layout,
            folder: layout.quarantine(),
            names: None,
            moved: false,
        }
    }

    /// The names in the folder, which is created if it does not exist. If the disk is too full for
    /// that, the folder of the journal is used instead; a file that was set aside is not mistaken
    /// for a segment there, because its name is different.
    fn names(&mut self) -> io::Result<&mut BTreeSet<String>> {
        let names = if let Some(names) = self.names.take() {
            names
        } else {
            match self.disk.create_folder(&self.folder) {
                Err(error) if is_full(&error) => self.folder = self.layout.journal(),
                made => made.and_then(|()| self.disk.sync_folder(self.layout.root()))?,
            }
            self.disk.list(&self.folder)?.into_iter().collect()
        };
        Ok(self.names.insert(names))
    }

    /// Moves a whole file into the quarantine.
    fn take(&mut self, file: &Path, stem: &str) -> io::Result<PathBuf> {
        let names = self.names()?;
        let name = (0..=names.len())
            .map(|number| format!("{stem}-whole-{number}.bad"))
            .find(|name| !names.contains(name))
            .unwrap_or_else(|| stem.to_owned());
        names.insert(name.clone());
        let place = self.folder.join(name);
        self.disk.rename(file, &place)?;
        self.moved = true;
        Ok(place)
    }

    /// Copies bytes into the quarantine under a name. Returns whether they were already there, and
    /// whether they are there now.
    fn keep(&mut self, name: &str, piece: &DamagedRange) -> io::Result<(bool, bool)> {
        if self.names()?.contains(name) {
            return Ok((true, true));
        }
        let copy = |file: &dyn DiskFile| piece.visit(|at, bytes| file.write_at(bytes, at));
        match replace_file(self.disk, &self.folder.join(name), copy) {
            Ok(_) => {
                self.names()?.insert(name.to_owned());
                Ok((false, true))
            }
            // A full disk must not keep the bridge from starting: only a running bridge can empty
            // its queues.
            Err(error) if is_full(&error) => Ok((false, false)),
            Err(error) => Err(error),
        }
    }

    /// Makes the moves into the quarantine durable.
    fn sync(&self) -> io::Result<()> {
        if self.moved {
            self.disk.sync_folder(&self.folder)?;
        }
        Ok(())
    }
}

fn apply_repair(
    disk: &dyn FileSystem,
    quarantine: &mut Quarantine<'_>,
    finding: ScanFinding,
    renames: &[(PathBuf, PathBuf)],
) -> io::Result<Damage> {
    let ScanFinding { mut damage, remedy } = finding;
    if remedy == RepairAction::None {
        return Ok(damage);
    }
    // Use the final name of the segment, so that the next start recognises the same damage.
    let moving = renames.iter().find(|(from, _)| *from == damage.segment);
    let stem = moving
        .map_or(&damage.segment, |(_, to)| to)
        .file_stem()
        .map_or_else(String::new, |stem| stem.to_string_lossy().into_owned());
    if remedy == RepairAction::MoveAway {
        damage.quarantine = Some(quarantine.take(&damage.segment, &stem)?);
        return Ok(damage);
    }
    let piece = DamagedRange::of(disk, &damage)?;
    let crc = piece.checksum()?;
    let name = format!("{stem}-{}-{}-{crc:08x}.bad", damage.offset, damage.bytes);
    let (known, kept) = quarantine.keep(&name, &piece)?;
    damage.known |= known;
    if let RepairAction::Fill { seq, salt } = remedy {
        fill(disk, &damage, seq, &salt)?;
    }
    // Bytes that may contain durable records are cut off only if a copy exists.
    if remedy == RepairAction::Truncate && (kept || damage.lost_records == 0) {
        let file = disk.open(&damage.segment, OpenMode::Write)?;
        file.truncate(damage.offset)?;
        file.sync()?;
    }
    damage.quarantine = kept.then(|| quarantine.folder.join(name));
    Ok(damage)
}

/// A range of damaged bytes. It is read in pieces, because the file may be huge. A hole at the end
/// is left out.
struct DamagedRange {
    file: Arc<dyn DiskFile>,
    range: Range<u64>,
}

impl DamagedRange {
    fn of(disk: &dyn FileSystem, damage: &Damage) -> io::Result<Self> {
        let file = disk.open(&damage.segment, OpenMode::Read)?;
        let end = damage.offset.saturating_add(damage.bytes);
        let data = file.data_end(end)?.max(damage.offset);
        Ok(Self {
            file,
            range: damage.offset..data,
        })
    }

    fn checksum(&self) -> io::Result<u32> {
        let mut crc = 0;
        self.visit(|_, bytes| {
            crc = crc32c::crc32c_append(crc, bytes);
            Ok(())
        })?;
        Ok(crc)
    }

    /// Passes the bytes to `visit` piece by piece, with the offset of each piece in the range.
    fn visit(&self, mut visit: impl FnMut(u64, &[u8]) -> io::Result<()>) -> io::Result<()> {
        const CHUNK: u64 = 1 << 20;
        let mut bytes = Vec::new();
        let mut at = self.range.start;
        while at < self.range.end {
            let count = (self.range.end - at).min(CHUNK);
            bytes.resize(usize::try_from(count).map_err(io::Error::other)?, 0);
            self.file.read_at(&mut bytes, at)?;
            visit(at - self.range.start, &bytes)?;
            at += count;
        }
        Ok(())
    }
}

/// Turns damaged bytes into a `Gap` record by writing a frame header in front of them. If there are
/// too few bytes for that, they stay unchanged.
fn fill(disk: &dyn FileSystem, damage: &Damage, seq: u64, salt: &Salt) -> io::Result<()> {
    const FRONT: u64 = frame::OVERHEAD as u64;
    let Some(len) = damage.bytes.checked_sub(FRONT) else {
        return Ok(());
    };
    let file = disk.open(&damage.segment, OpenMode::Write)?;
    let start = damage.offset + FRONT;
    let body = DamagedRange {
        file: file.clone(),
        range: start..start + len,
    };
    let len = usize::try_from(len).map_err(io::Error::other)?;
    let front = frame::front(salt, seq, RecordKind::Gap, len, body.checksum()?);
    file.write_at(&front, damage.offset)?;
    file.sync()
}

fn log_damage(damage: &Damage) {
    match damage.kind {
        DamageKind::TornTail | DamageKind::Abandoned => info!(
            event = "journal_tail_dropped",
            damage = %damage,
            "the last write to a segment was incomplete; no acknowledged message is affected"
        ),
        _ if damage.known => info!(
            event = "journal_damage_known",
            damage = %damage,
            "a segment still contains damage that was reported at an earlier start"
        ),
        DamageKind::TornBatch => warn!(
            event = "journal_batch_torn",
            damage = %damage,
            lost_records = damage.lost_records,
            "the last batch before the crash is incomplete; no acknowledged message is affected, \
             unless the disk itself has damaged this batch"
        ),
        DamageKind::HeaderCopy | DamageKind::Misnamed => warn!(
            event = "journal_repaired",
            damage = %damage,
            "the journal was damaged, but nothing is lost; check the disk"
        ),
        DamageKind::Stray => error!(
            event = "journal_stray_segment",
            damage = %damage,
            "found a segment that does not belong to this journal, and set it aside; check whether \
             somebody copied it from another data folder or a backup"
        ),
        _ => error!(
            event = "journal_damaged",
            damage = %damage,
            lost_records = damage.lost_records,
            looks_like = describe_records(damage),
            "the journal is damaged; unreadable data was set aside and the rest is used; \
             check the disk"
        ),
    }
}

/// Describes the first few records that the damaged bytes may have contained.
fn describe_records(damage: &Damage) -> Option<String> {
    let first = damage.salvaged.iter().take(4);
    let looks: Vec<String> = first.map(ToString::to_string).collect();
    (!looks.is_empty()).then(|| looks.join(", "))
}
