//! Opens the segment files of a folder and reads their headers.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use super::{RecoveryScan, RepairAction};
use crate::OpenError;
use crate::disk::head::HeadFile;
use crate::disk::{FileSystem, FolderLayout, OpenMode};
use crate::format::frame;
use crate::format::segment::{self, FRAMES_AT, HeaderError, SegmentHeader};
use crate::open::report::{Damage, DamageKind};
use crate::options::io_error;

/// A segment file with a readable header.
#[derive(Debug)]
pub(super) struct SegmentFile {
    pub(super) path: PathBuf,
    pub(super) len: u64,
    pub(super) header: SegmentHeader,
    /// Whether it has an older version of the format.
    pub(super) is_outdated: bool,
}

/// Opens all segment files and sorts them by the numbers in their headers.
pub(super) fn open_all(
    disk: &dyn FileSystem,
    layout: &FolderLayout,
    head: Option<&HeadFile>,
    scan: &mut RecoveryScan,
) -> Result<Vec<SegmentFile>, OpenError> {
    let folder = layout.journal();
    let entries = disk
        .list(&folder)
        .map_err(|source| io_error("list", &folder, source))?;
    // If the power failed while a file was being renamed, it still has its temporary name.
    let number = |name: &String| Some((segment::seq_of_name(name)?, folder.join(name)));
    let mut named: Vec<(u64, PathBuf)> = entries.iter().filter_map(number).collect();
    named.sort_unstable();
    let older = named.len().saturating_sub(1);
    let last = named.last().map(|(first_seq, _)| *first_seq);
    let mut files: Vec<SegmentFile> = Vec::new();
    for (first_seq, path) in named {
        let (len, bytes) = read_head(disk, &path, older)?;
        // Whether the creation of this file may have been interrupted.
        let young = last == Some(first_seq)
            && is_torn_creation(len, older)
            && head.is_none_or(|head| head.segment < first_seq);
        let header = match SegmentHeader::find(&bytes) {
            // Nothing else was written to this file yet.
            Ok((header, both)) if young && !(both && has_list(&bytes, &header)) => {
                scan.add_finding(
                    Damage::found(DamageKind::TornTail, &path, 0..len),
                    RepairAction::MoveAway,
                );
                scan.next_seq = scan.next_seq.max(first_seq);
                continue;
            }
            Ok((header, both)) => {
                if !both {
                    let range = 0..FRAMES_AT as u64;
                    scan.add_finding(
                        Damage::found(DamageKind::HeaderCopy, &path, range),
                        RepairAction::None,
                    );
                }
                header
            }
            Err(HeaderError::Version(found)) => {
                return Err(OpenError::NewerFormat {
                    place: path,
                    found,
                    known: segment::VERSION,
                });
            }
            Err(HeaderError::Damaged) if young => {
                scan.add_finding(
                    Damage::found(DamageKind::TornTail, &path, 0..len),
                    RepairAction::MoveAway,
                );
                scan.next_seq = scan.next_seq.max(first_seq);
                continue;
            }
            Err(HeaderError::Damaged) => {
                // At least the list of segments is lost, which is the first record of every
                // segment.
                let damage = Damage::found(DamageKind::Header, &path, 0..len);
                scan.add_finding(damage.losing(first_seq, 1, true), RepairAction::MoveAway);
                // Do not reuse the numbers that this segment may have used.
                let used = len / frame::OVERHEAD as u64;
                scan.next_seq = scan.next_seq.max(first_seq.saturating_add(used));
                continue;
            }
        };
        let right = segment::path(&folder, header.first_seq);
        if right != path {
            scan.add_finding(
                Damage::found(DamageKind::Misnamed, &path, 0..0),
                RepairAction::None,
            );
            scan.renames.push((path.clone(), right));
        }
        files.push(SegmentFile {
            path,
            len,
            header,
            is_outdated: header.is_outdated_in(&bytes),
        });
    }
    files.sort_by_key(|file| file.header.first_seq);
    quarantine_duplicates(&mut files, scan);
    Ok(files)
}

/// Two files have the same header if somebody has copied a file. The one with the right name is
/// used; the others are set aside.
fn quarantine_duplicates(files: &mut Vec<SegmentFile>, scan: &mut RecoveryScan) {
    let mut seen = BTreeSet::new();
    let misnamed: BTreeSet<&PathBuf> = scan.renames.iter().map(|(from, _)| from).collect();
    files.sort_by_key(|file| (file.header.first_seq, misnamed.contains(&file.path)));
    let doubles = files.extract_if(.., |file| !seen.insert(file.header.first_seq));
    let doubles: Vec<SegmentFile> = doubles.collect();
    cancel_renames(scan, &doubles);
    for double in doubles {
        let damage = Damage::found(DamageKind::Misnamed, &double.path, 0..double.len);
        scan.add_finding(damage, RepairAction::MoveAway);
    }
}

/// Removes `files` from the list of renames, because they are moved away.
pub(super) fn cancel_renames(scan: &mut RecoveryScan, files: &[SegmentFile]) {
    let paths: BTreeSet<&PathBuf> = files.iter().map(|file| &file.path).collect();
    scan.renames.retain(|(from, _)| !paths.contains(from));
    scan.findings.retain(|finding| {
        let damage = &finding.damage;
        damage.kind != DamageKind::Misnamed || !paths.contains(&damage.segment)
    });
}

/// Whether a file of `len` bytes may be a new segment whose creation was interrupted. Such a file
/// is not longer than its header and the list of the `older` segments, so it contained nothing
/// else.
fn is_torn_creation(len: u64, older: usize) -> bool {
    let list = frame::OVERHEAD + 4 + 16 * older;
    len <= (FRAMES_AT + list) as u64
}

/// Whether the first frame, which is the list of segments, is complete.
fn has_list(head: &[u8], header: &SegmentHeader) -> bool {
    let frames = head.get(FRAMES_AT..).unwrap_or_default();
    frame::parse(frames, &header.salt).is_some()
}

/// Reads the length of a segment and its first bytes, up to the end of the list of segments.
fn read_head(
    disk: &dyn FileSystem,
    path: &Path,
    older: usize,
) -> Result<(u64, Vec<u8>), OpenError> {
    let read = || -> io::Result<(u64, Vec<u8>)> {
        let file = disk.open(path, OpenMode::Read)?;
        let len = file.len()?;
        let wanted = usize::try_from(len).unwrap_or(usize::MAX);
        let mut head = vec![0; wanted.min(FRAMES_AT + frame::OVERHEAD + 4 + 16 * older)];
        file.read_at(&mut head, 0)?;
        Ok((len, head))
    };
    read().map_err(|source| io_error("read", path, source))
}
