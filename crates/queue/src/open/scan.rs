//! Reads the folder of a journal and finds damage. This changes nothing: the result contains a list
//! of repairs for [`crate::open::repair`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use bridge_core::{Exchanges, QueueDigest};

use crate::OpenError;
use crate::disk::head::HeadFile;
use crate::disk::{FileSystem, FolderLayout};
use crate::format::frame::{self, JournalFrame};
use crate::format::record::JournalRecord;
use crate::format::segment::{FRAMES_AT, Salt};
use crate::index::JournalIndex;
use crate::index::effect::effects;
use crate::index::entry::FrameLocation;
use crate::open::report::{Damage, DamageKind};
use crate::open::salvage::salvage;
use crate::options::io_error;
use crate::read::walk::{WalkItem, walk};
use crate::read::window::SegmentBuffer;
use crate::write::active::SegmentTail;

mod files;
use files::{SegmentFile, cancel_renames, open_all};

/// At most this many damaged bytes are searched for remains of records.
const MAX_SALVAGE_BYTES: usize = 16 << 20;

/// The result of a scan.
#[derive(Debug, Default)]
pub(crate) struct RecoveryScan {
    pub(crate) index: JournalIndex,
    /// The exchanges at the end of the latest segment that was read.
    pub(crate) exchanges: Exchanges,
    /// The number of the next record.
    pub(crate) next_seq: u64,
    pub(crate) records: u64,
    /// The end of the last segment, if more may be written there.
    pub(crate) tail: Option<SegmentTail>,
    /// Whether the last segment has an older version of the format. It is not continued.
    pub(crate) is_outdated: bool,
    /// Data that may be only in the memory of the operating system.
    pub(crate) uncommitted: Option<UncommittedTail>,
    pub(crate) findings: Vec<ScanFinding>,
    /// Files of retired segments that have not been deleted yet.
    pub(crate) retired_files: Vec<PathBuf>,
    /// The first number of each retired segment, according to the records.
    retired: BTreeSet<u64>,
    /// Files whose name differs from the number in their header, with their right name.
    pub(crate) renames: Vec<(PathBuf, PathBuf)>,
    /// The head of the journal.
    pub(crate) head: Option<HeadFile>,
}

/// The last batch of the last segment, unless the head says that it is durable. All earlier batches
/// are durable, because the journal writes a batch only after the one before is durable.
#[derive(Debug, Clone)]
pub(crate) struct UncommittedTail {
    pub(crate) first_seq: u64,
    pub(crate) range: Range<u64>,
}

/// A piece of damage and its repair.
#[derive(Debug)]
pub(crate) struct ScanFinding {
    pub(crate) damage: Damage,
    pub(crate) remedy: RepairAction,
}

/// How to repair a piece of damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RepairAction {
    None,
    /// Copy the bytes to the quarantine.
    Quarantine,
    /// Copy the bytes to the quarantine and cut the file before them.
    Truncate,
    /// Copy the bytes to the quarantine and put a `Gap` record with the number `seq` in their
    /// place.
    Fill {
        seq: u64,
        salt: Salt,
    },
    /// Move the whole file to the quarantine.
    MoveAway,
}

/// What is known about the end of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SegmentEnd {
    /// The segment ends before this number, according to a later segment.
    Known(u64),
    /// The next segment begins with this number, but this segment may end earlier.
    Before(u64),
    /// This is the last segment.
    Open,
}

impl SegmentEnd {
    const fn limit(self) -> u64 {
        match self {
            Self::Known(limit) | Self::Before(limit) => limit,
            Self::Open => u64::MAX,
        }
    }
}

/// The first number of each segment that should exist, and the number before which it ends, if
/// known.
type SegmentList = BTreeMap<u64, Option<u64>>;

/// Reads the journal under `layout`.
pub(crate) fn scan(
    disk: &dyn FileSystem,
    layout: &FolderLayout,
) -> Result<RecoveryScan, OpenError> {
    let mut scan = RecoveryScan {
        next_seq: 1,
        ..RecoveryScan::default()
    };
    let head = HeadFile::read(disk, layout);
    // The numbers of lost records are not used again.
    scan.next_seq = head.as_ref().map_or(1, |head| head.next.max(1));
    let mut files = open_all(disk, layout, head.as_ref(), &mut scan)?;
    let listed = newest_list(disk, &files)?;
    let mut unlisted = Vec::new();
    if let Some(listed) = &listed {
        let is_listed = |file: &SegmentFile| listed.contains_key(&file.header.first_seq);
        unlisted.extend(files.extract_if(.., |file| !is_listed(file)));
        cancel_renames(&mut scan, &unlisted);
        report_missing(layout, &files, listed, &mut scan);
    }
    let starts: Vec<u64> = files.iter().map(|file| file.header.first_seq).collect();
    for (number, file) in files.iter().enumerate() {
        let end = listed
            .as_ref()
            .and_then(|listed| *listed.get(&file.header.first_seq)?);
        // If the head names a newer segment, the segments after the last one are missing.
        let newest = head.as_ref().map(|head| head.segment);
        let newest = newest.filter(|newest| *newest > file.header.first_seq);
        let end = match (end, starts.get(number + 1).copied().or(newest)) {
            (Some(end), _) => SegmentEnd::Known(end),
            (None, Some(next)) => SegmentEnd::Before(next),
            (None, None) => SegmentEnd::Open,
        };
        let sure = head.as_ref().map_or(0, |head| head.next);
        read_segment(disk, file, end, sure, &mut scan)?;
    }
    scan.handle_unlisted(unlisted);
    scan_headerless(disk, &mut scan)?;
    if let Some(head) = head {
        report_newest_missing(layout, &files, &head, &mut scan);
        for finding in &mut scan.findings {
            let damage = &mut finding.damage;
            damage.known |= damage
                .first_lost
                .is_some_and(|first| head.reported.contains(&first));
        }
        scan.head = Some(head);
    }
    Ok(scan)
}

/// Returns the segments that should exist, from the newest readable list: the segments in that
/// list, the segment that contains it, and all later ones, without those that were retired since.
fn newest_list(
    disk: &dyn FileSystem,
    files: &[SegmentFile],
) -> Result<Option<SegmentList>, OpenError> {
    let mut retired = Vec::new();
    let mut newer = SegmentList::new();
    let mut next = None;
    for file in files.iter().rev() {
        let failed = |source| io_error("read", &file.path, source);
        let mut window = SegmentBuffer::open(disk, &file.path).map_err(failed)?;
        let mut list = None;
        walk(
            &mut window,
            &file.header,
            next.unwrap_or(u64::MAX),
            |step| {
                let WalkItem::Frame(_, frame) = step else {
                    return;
                };
                match JournalRecord::decode(&frame) {
                    Ok(JournalRecord::Segments(ranges, _)) => list = Some(ranges),
                    Ok(JournalRecord::Retire(seqs)) => retired.extend(seqs),
                    _ => {}
                }
            },
        )
        .map_err(failed)?;
        newer.insert(file.header.first_seq, next);
        next = Some(file.header.first_seq);
        if let Some(list) = list {
            newer.extend(list.into_iter().map(|range| (range.start, Some(range.end))));
            for seq in retired {
                newer.remove(&seq);
            }
            return Ok(Some(newer));
        }
    }
    Ok(None)
}

fn report_missing(
    layout: &FolderLayout,
    files: &[SegmentFile],
    listed: &SegmentList,
    scan: &mut RecoveryScan,
) {
    let there: BTreeSet<u64> = files.iter().map(|file| file.header.first_seq).collect();
    for (first_seq, end) in listed {
        if there.contains(first_seq) {
            continue;
        }
        let path = layout.segment(*first_seq);
        let lost = end.map_or(0, |end| end.saturating_sub(*first_seq));
        scan.report_missing_segment(&path, *first_seq, lost, end.is_none());
    }
}

/// Reports the newest segment as missing if the head names it and it does not exist. No list can
/// name it, because its own list is lost with it.
fn report_newest_missing(
    layout: &FolderLayout,
    files: &[SegmentFile],
    head: &HeadFile,
    scan: &mut RecoveryScan,
) {
    if files
        .iter()
        .any(|file| file.header.first_seq >= head.segment)
    {
        return;
    }
    let lost = head.next.saturating_sub(head.segment);
    // Other segments may be lost too, and no list of them is left.
    scan.report_missing_segment(&layout.segment(head.segment), head.segment, lost, true);
}

/// Guesses what the segments with a damaged header contained.
fn scan_headerless(disk: &dyn FileSystem, scan: &mut RecoveryScan) -> Result<(), OpenError> {
    let findings = scan.findings.iter_mut().map(|finding| &mut finding.damage);
    for damage in findings.filter(|damage| damage.kind == DamageKind::Header) {
        let failed = |source| io_error("read", &damage.segment, source);
        let mut window = SegmentBuffer::open(disk, &damage.segment).map_err(failed)?;
        let first = damage.first_lost.unwrap_or_default();
        let frames = window.get(FRAMES_AT, MAX_SALVAGE_BYTES).map_err(failed)?;
        damage.salvaged = salvage(frames, first..first.saturating_add(frames.len() as u64));
    }
    Ok(())
}

fn read_segment(
    disk: &dyn FileSystem,
    file: &SegmentFile,
    bound: SegmentEnd,
    sure: u64,
    scan: &mut RecoveryScan,
) -> Result<(), OpenError> {
    let failed = |source| io_error("read", &file.path, source);
    let mut window = SegmentBuffer::open(disk, &file.path).map_err(failed)?;
    let header = &file.header;
    // A running bridge may have written more since the file was opened.
    let file_len = file.len.max(window.len() as u64);
    let segments = &mut scan.index.segments;
    let id = segments.add(header.first_seq, header.salt, file_len);
    let path = &file.path;
    // Each segment begins with all exchanges.
    scan.exchanges = Exchanges::default();
    // The offset at which the journal may continue to write.
    let mut clean_end = Some(file_len);
    let mut whole = true;
    let mut holes: Vec<(Range<usize>, u64, u64)> = Vec::new();
    let mut last_batch = 0;
    let mut tail = None;
    let end = walk(&mut window, header, bound.limit(), |step| match step {
        WalkItem::Frame(at, frame) => {
            scan.records += 1;
            if frame.first {
                last_batch = at;
            }
            if scan.apply(id, at, &frame).is_err() {
                let range = at as u64..(at + frame.len) as u64;
                let damage = Damage::found(DamageKind::Unreadable, path, range);
                scan.add_finding(damage.losing(frame.seq, 1, false), RepairAction::Quarantine);
            }
        }
        WalkItem::Bad(range, seq, lost) => holes.push((range, seq, lost)),
        WalkItem::Void(at) => {
            clean_end = None;
            let range = at as u64..file_len;
            scan.add_finding(
                Damage::found(DamageKind::Abandoned, path, range),
                RepairAction::None,
            );
        }
        WalkItem::BadTail(at, expected) => tail = Some((at, expected)),
    })
    .map_err(failed)?;
    if let Some((at, expected)) = tail {
        let range = at as u64..file_len;
        let possible = (range.end - range.start).div_ceil(frame::OVERHEAD as u64);
        whole = false;
        clean_end = (bound == SegmentEnd::Open).then_some(at as u64);
        let (kind, lost, remedy) = match bound {
            // The head says that these records were complete.
            SegmentEnd::Open if expected < sure => {
                (DamageKind::Records, sure - expected, RepairAction::Truncate)
            }
            SegmentEnd::Open => (DamageKind::TornTail, 0, RepairAction::Truncate),
            SegmentEnd::Known(limit) | SegmentEnd::Before(limit) if limit <= expected => {
                (DamageKind::Abandoned, 0, RepairAction::None)
            }
            SegmentEnd::Known(limit) => (
                DamageKind::Records,
                limit - expected,
                RepairAction::Quarantine,
            ),
            SegmentEnd::Before(limit) => {
                let lost = (limit - expected).min(possible);
                (DamageKind::Records, lost, RepairAction::Quarantine)
            }
        };
        let damage = Damage {
            salvaged: salvage(
                window.get(at, MAX_SALVAGE_BYTES).map_err(failed)?,
                expected..u64::MAX,
            ),
            ..Damage::found(kind, path, range)
        };
        let uncertain = matches!(bound, SegmentEnd::Before(_));
        scan.add_finding(damage.losing(expected, lost, uncertain), remedy);
    }
    for (range, seq, lost) in holes {
        scan.exchanges.note_gap();
        let torn = bound == SegmentEnd::Open
            && range.start > last_batch
            && !range.is_empty()
            && seq >= sure;
        let bytes = window.get(range.start, range.len().min(MAX_SALVAGE_BYTES));
        let looks = salvage(bytes.map_err(failed)?, seq..seq + lost);
        let range = range.start as u64..range.end as u64;
        let (kind, remedy) = if torn {
            let salt = header.salt;
            (DamageKind::TornBatch, RepairAction::Fill { seq, salt })
        } else {
            (DamageKind::Records, RepairAction::Quarantine)
        };
        let damage = Damage {
            salvaged: looks,
            ..Damage::found(kind, path, range)
        };
        scan.add_finding(damage.losing(seq, lost, false), remedy);
    }
    scan.next_seq = scan.next_seq.max(end);
    match bound {
        SegmentEnd::Known(limit) => {
            if whole && end < limit {
                // Somebody has cut the file between two frames.
                report_truncated(path, file_len, end..limit, scan);
            }
            scan.index.segments.seal(limit);
        }
        SegmentEnd::Before(_) => scan.index.segments.seal(end),
        SegmentEnd::Open => {
            if whole && end < sure {
                report_truncated(path, file_len, end..sure, scan);
            }
            // The header was written together with the first batch.
            let start = if last_batch > FRAMES_AT {
                last_batch
            } else {
                0
            };
            let uncommitted = clean_end.filter(|_| end > sure);
            scan.uncommitted = uncommitted.map(|len| UncommittedTail {
                first_seq: header.first_seq,
                range: start as u64..len,
            });
            scan.is_outdated = file.is_outdated;
            // Do not continue this segment if a lost segment may have used the following numbers.
            let goes_on = scan.next_seq == end && !scan.is_outdated;
            scan.tail = clean_end.filter(|_| goes_on).map(|len| SegmentTail {
                first_seq: header.first_seq,
                salt: header.salt,
                len,
            });
            match &scan.tail {
                Some(tail) => scan.index.segments.grow(id, tail.len),
                None => scan.index.segments.seal(end),
            }
        }
    }
    Ok(())
}

/// Reports that a segment of `len` bytes ends before records that it contained.
fn report_truncated(path: &Path, len: u64, missing: Range<u64>, scan: &mut RecoveryScan) {
    let lost = missing.end.saturating_sub(missing.start);
    let damage = Damage::found(DamageKind::Records, path, len..len);
    scan.add_finding(
        damage.losing(missing.start, lost, false),
        RepairAction::None,
    );
}

impl RecoveryScan {
    /// Handles the segments that no list names. If a record says that a segment was retired, it is
    /// deleted. Otherwise the segment may come from somewhere else and may be the only copy, so it
    /// is set aside.
    fn handle_unlisted(&mut self, unlisted: Vec<SegmentFile>) {
        for SegmentFile {
            path, len, header, ..
        } in unlisted
        {
            if self.retired.contains(&header.first_seq) {
                self.retired_files.push(path);
            } else {
                let damage = Damage::found(DamageKind::Stray, &path, 0..len);
                self.add_finding(damage, RepairAction::MoveAway);
            }
        }
    }

    fn apply(&mut self, id: u32, at: usize, frame: &JournalFrame<'_>) -> Result<(), ()> {
        let location = FrameLocation {
            segment: id,
            offset: u32::try_from(at).map_err(drop)?,
            len: u32::try_from(frame.len).map_err(drop)?,
        };
        let record = JournalRecord::decode(frame).map_err(drop)?;
        match &record {
            JournalRecord::Retire(seqs) => self.retired.extend(seqs),
            JournalRecord::Segments(_, bytes) | JournalRecord::Exchanges(bytes) => {
                self.exchanges.load(bytes).map_err(drop)?;
            }
            JournalRecord::Put {
                exchange: Some(exchange),
                places,
                ..
            } => {
                for (queue, _) in places {
                    self.exchanges
                        .load_stored(*exchange, QueueDigest::of_name(queue));
                }
            }
            _ => {}
        }
        let effects = effects(&mut self.index, frame.seq, location, &record).map_err(drop)?;
        for effect in effects {
            effect.apply(&mut self.index);
        }
        Ok(())
    }

    fn add_finding(&mut self, damage: Damage, remedy: RepairAction) {
        self.findings.push(ScanFinding { damage, remedy });
    }

    /// Reports that the segment at `path` is missing. If a damaged header was already reported for
    /// this segment, this adds what was lost.
    fn report_missing_segment(&mut self, path: &Path, first: u64, lost: u64, uncertain: bool) {
        let lost = lost.max(1);
        let found = self.findings.iter_mut().map(|finding| &mut finding.damage);
        match found.into_iter().find(|damage| damage.segment == path) {
            Some(damage) => {
                let damage_then = std::mem::replace(damage, Damage::found(damage.kind, path, 0..0));
                *damage = damage_then.losing(first, lost, uncertain);
            }
            None => self.add_finding(
                Damage::found(DamageKind::Missing, path, 0..0).losing(first, lost, uncertain),
                RepairAction::None,
            ),
        }
    }
}
