//! Reads a journal without opening it. Nothing is locked, changed or repaired, so this works while
//! a bridge runs, and in a read-only folder.

use std::path::Path;
use std::sync::Arc;
use std::{fmt, io};

use bridge_core::{
    BindingKey, DeadLetterSelector, Placement, ReadFrom, ReadLimit, Seq, StoreUsage, StoredEntry,
    Timestamp, View,
};

use crate::OpenError;
use crate::disk::lock::{LockHolder, holder};
use crate::disk::{FileSystem, FolderLayout, OpenMode, RealFileSystem};
use crate::index::entry::{EntryLocation, FrameLocation};
use crate::index::{SlotId, seq_after};
use crate::inspect::{
    BindingInfo, CorruptEntry, Inspection, QuarantineFile, SegmentInfo, Verification, ViewInfo,
};
use crate::open::report::RecoveryReport;
use crate::open::scan::{RecoveryScan, scan};
use crate::options::io_error;
use crate::read::fetch::{
    FetchError, FrameAddress, FrameFetcher, reason_in, received_in, unreadable,
};

/// How many times the scan starts again if a running bridge deletes or shortens a segment during
/// the scan.
const ATTEMPTS: usize = 20;
/// The views in the order in which an entry moves through them.
const VIEWS: [View; 3] = [View::Queue, View::Deferred, View::DeadLetters];

/// The content of a journal at one moment.
pub struct JournalSnapshot {
    layout: FolderLayout,
    found: RecoveryScan,
    holder: LockHolder,
    quarantine: Vec<QuarantineFile>,
    fetcher: FrameFetcher,
}

impl fmt::Debug for JournalSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Snapshot")
            .field("folder", &self.layout.root())
            .field("holder", &self.holder)
            .finish_non_exhaustive()
    }
}

impl JournalSnapshot {
    /// Reads all segments of the journal in the data folder `folder`.
    ///
    /// # Errors
    ///
    /// Returns [`OpenError::Io`] if the folder has no journal or a file cannot be read, or
    /// [`OpenError::NewerFormat`] if a newer version wrote the journal. Damaged records are not an
    /// error: see [`Self::report`].
    pub fn of(folder: &Path) -> Result<Self, OpenError> {
        let layout = FolderLayout::new(folder);
        let journal = layout.journal();
        // Without this check, a wrong folder would look like an empty journal.
        std::fs::read_dir(&journal).map_err(|source| io_error("look into", &journal, source))?;
        Self::of_any(folder)
    }

    /// Whether the data folder `folder` has a journal.
    pub fn exists(folder: &Path) -> bool {
        FolderLayout::new(folder).journal().is_dir()
    }

    /// Reads a data folder that may have no journal, because the messages wait somewhere else.
    ///
    /// # Errors
    ///
    /// Returns [`OpenError::Io`] if a file cannot be read, or [`OpenError::NewerFormat`] if a newer
    /// version wrote the journal.
    pub fn of_any(folder: &Path) -> Result<Self, OpenError> {
        let layout = FolderLayout::new(folder);
        // Check this before reading. If a bridge starts after the check, it finds the same data as
        // this scan.
        let holder = holder(&layout.lock());
        Self::on(Arc::new(RealFileSystem::default()), folder, holder)
    }

    /// The process that works in a data folder. This reads no journal.
    pub fn holder_of(folder: &Path) -> LockHolder {
        holder(&FolderLayout::new(folder).lock())
    }

    pub(crate) fn on(
        disk: Arc<dyn FileSystem>,
        folder: &Path,
        holder: LockHolder,
    ) -> Result<Self, OpenError> {
        let layout = FolderLayout::new(folder);
        let mut attempt = 1;
        let found = loop {
            match scan(&*disk, &layout) {
                Err(OpenError::Io { source, .. })
                    if has_changed(source.kind()) && attempt < ATTEMPTS =>
                {
                    attempt += 1;
                }
                found => break found?,
            }
        };
        Ok(Self {
            quarantine: quarantine(&*disk, &layout)?,
            fetcher: FrameFetcher::new(disk, layout.clone()),
            layout,
            found,
            holder,
        })
    }

    /// The process that worked in the folder.
    pub const fn holder(&self) -> &LockHolder {
        &self.holder
    }

    /// Returns segments, views and damage.
    pub fn inspection(&self) -> Inspection {
        let index = &self.found.index;
        let segments = index.segments.iter().map(|segment| SegmentInfo {
            file: self.layout.segment(segment.first_seq),
            first_seq: segment.first_seq,
            bytes: segment.bytes,
            needed_bytes: segment.needed_bytes(),
        });
        let mut fetcher = self.fetcher.fork();
        let mut bindings: Vec<BindingInfo> = index
            .keys()
            .map(|(slot, key)| {
                let [queue, deferred, dead_letters] = self.views(&mut fetcher, slot);
                BindingInfo {
                    binding: key.clone(),
                    queue,
                    deferred,
                    first_refusal: self.first_refusal(&mut fetcher, slot),
                    dead_letters,
                }
            })
            .filter(|info| {
                let views = [info.queue, info.deferred, info.dead_letters];
                views.iter().any(|view| view.quantity.entries > 0)
            })
            .collect();
        bindings.sort_by(|a, b| a.binding.cmp(&b.binding));
        Inspection {
            segments: segments.collect(),
            bindings,
            report: self.report(),
            quarantine: self.quarantine.clone(),
        }
    }

    /// Returns only how much was read and what is damaged. This is cheaper than
    /// [`Self::inspection`].
    pub fn report(&self) -> RecoveryReport {
        let damage = self.found.findings.iter();
        RecoveryReport {
            segments: self.found.index.segments.iter().len(),
            records: self.found.records,
            damage: damage.map(|finding| finding.damage.clone()).collect(),
        }
    }

    /// All bindings that the journal knows, by name, also those without messages.
    pub fn bindings(&self) -> Vec<BindingKey> {
        let keys = self.found.index.keys();
        let mut keys: Vec<BindingKey> = keys.map(|(_, key)| key.clone()).collect();
        keys.sort_unstable();
        keys
    }

    /// The numbers of the entries in one view, in order.
    pub fn entries(&self, binding: &BindingKey, view: View) -> Vec<Seq> {
        let index = &self.found.index;
        index.slot_of(binding).map_or_else(Vec::new, |slot| {
            let page = index.page(slot, view, 0, usize::MAX, u64::MAX);
            let seqs = page.into_iter().map(|(entry, _)| Seq::new(entry.seq));
            seqs.collect()
        })
    }

    /// Reads one entry from the disk. Returns `None` if the binding has no such entry, or if a
    /// running bridge has just moved it.
    pub fn read(&mut self, binding: &BindingKey, seq: Seq) -> Option<StoredEntry> {
        let slot = self.found.index.slot_of(binding)?;
        let (_, entry, info) = self.found.index.find(slot, seq.get())?;
        self.fetch(slot, entry, info)
    }

    /// Reads the entries of one view in order and passes each to `visit`, or `None` for an entry
    /// that a running bridge has just moved. Only one entry is in memory at a time.
    pub fn visit(
        &mut self,
        binding: &BindingKey,
        view: View,
        mut visit: impl FnMut(Seq, Option<StoredEntry>),
    ) {
        let Some(slot) = self.found.index.slot_of(binding) else {
            return;
        };
        let page = self.found.index.page(slot, view, 0, usize::MAX, u64::MAX);
        for (number, (entry, info)) in page.iter().enumerate() {
            if let Some(address) = FrameAddress::of(&self.found.index, entry.location) {
                let rest = page.iter().skip(number + 1);
                self.fetcher
                    .read_ahead(address, rest.map(|(entry, _)| entry.location));
            }
            let stored_entry = self.fetch(slot, *entry, *info);
            visit(Seq::new(entry.seq), stored_entry);
        }
    }

    /// The next entries of one view. The result is empty only if there are no more.
    pub(super) fn page(
        &mut self,
        binding: &BindingKey,
        view: View,
        mut after: Option<Seq>,
        limit: ReadLimit,
    ) -> Vec<StoredEntry> {
        let Some(slot) = self.found.index.slot_of(binding) else {
            return Vec::new();
        };
        loop {
            let index = &self.found.index;
            let page = index.page(slot, view, seq_after(after), limit.entries, limit.bytes);
            after = page.last().map(|(entry, _)| Seq::new(entry.seq));
            let stored_entry = self.fetch_all(slot, &page);
            // A running bridge may have moved all of them.
            if !stored_entry.is_empty() || page.is_empty() {
                return stored_entry;
            }
        }
    }

    /// The next dead letters.
    pub(super) fn dead_letters(
        &mut self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> Vec<StoredEntry> {
        let index = &self.found.index;
        let Some(slot) = index.slot_of(binding) else {
            return Vec::new();
        };
        let page = index.dead_letters(slot, which, from, limit.entries, limit.bytes);
        let mut stored_entry = self.fetch_all(slot, &page);
        if matches!(from, ReadFrom::Before(_)) {
            stored_entry.reverse();
        }
        stored_entry
    }

    pub(super) fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: &DeadLetterSelector,
    ) -> u64 {
        let index = &self.found.index;
        let slot = index.slot_of(binding);
        slot.map_or(0, |slot| index.count_dead_letters(slot, which))
    }

    /// The number and size of the messages of a binding.
    pub(super) fn usage(&self, binding: &BindingKey) -> StoreUsage {
        let index = &self.found.index;
        let Some(slot) = index.slot_of(binding) else {
            return StoreUsage::default();
        };
        let [queue, deferred, dead_letters] = index.quantities(slot);
        StoreUsage {
            queue,
            deferred,
            dead_letters,
            oldest: index.head(slot).map(|(_, head)| head.received),
            first: index.head(slot).map(|(seq, _)| Seq::new(seq)),
            ..StoreUsage::default()
        }
    }

    fn fetch_all(
        &mut self,
        slot: SlotId,
        page: &[(EntryLocation, Option<FrameLocation>)],
    ) -> Vec<StoredEntry> {
        let mut stored_entry = Vec::with_capacity(page.len());
        for (number, (entry, info)) in page.iter().enumerate() {
            if let Some(address) = FrameAddress::of(&self.found.index, entry.location) {
                let rest = page.iter().skip(number + 1);
                self.fetcher
                    .read_ahead(address, rest.map(|(entry, _)| entry.location));
            }
            stored_entry.extend(self.fetch(slot, *entry, *info));
        }
        stored_entry
    }

    /// Reads every entry of every view.
    pub fn verify(&mut self) -> Verification {
        let mut verification = Verification {
            inspection: self.inspection(),
            readable: 0,
            unreadable: Vec::new(),
            moved: 0,
        };
        for binding in self.bindings() {
            for view in VIEWS {
                self.visit(&binding, view, |seq, stored_entry| {
                    match stored_entry.map(|stored_entry| stored_entry.message) {
                        Some(Ok(_)) => verification.readable += 1,
                        None => verification.moved += 1,
                        Some(Err(error)) => verification.unreadable.push(CorruptEntry {
                            binding: binding.clone(),
                            view,
                            seq,
                            error,
                        }),
                    }
                });
            }
        }
        verification
    }

    fn views(&self, fetcher: &mut FrameFetcher, slot: SlotId) -> [ViewInfo; 3] {
        let index = &self.found.index;
        let [queue, deferred, dead] = index.quantities(slot);
        // A redriven message is at the end of the queue, but may be the oldest.
        let queued = index.queued(slot).map(|queued| queued.received).min();
        let mut held = |view, quantity| ViewInfo {
            quantity,
            oldest: self.oldest_received(fetcher, slot, view),
        };
        let (deferred, dead) = (
            held(View::Deferred, deferred),
            held(View::DeadLetters, dead),
        );
        let queue = ViewInfo {
            quantity: queue,
            oldest: queued,
        };
        [queue, deferred, dead]
    }

    /// The time at which the oldest entry of a view was received. This reads the entries from disk,
    /// because the index does not contain this time for deferred messages and dead letters.
    /// Unreadable entries are skipped.
    fn oldest_received(
        &self,
        fetcher: &mut FrameFetcher,
        slot: SlotId,
        view: View,
    ) -> Option<Timestamp> {
        let index = &self.found.index;
        let page = index.page(slot, view, 0, usize::MAX, u64::MAX);
        let received = page.iter().enumerate().filter_map(|(number, (entry, _))| {
            let address = FrameAddress::of(index, entry.location)?;
            let rest = page.iter().skip(number + 1);
            fetcher.read_ahead(address, rest.map(|(entry, _)| entry.location));
            fetcher.frame(address, received_in).ok()
        });
        received.min()
    }

    /// The earliest first refusal among the deferred messages of a binding. Unreadable entries are
    /// skipped.
    fn first_refusal(&self, fetcher: &mut FrameFetcher, slot: SlotId) -> Option<Timestamp> {
        let index = &self.found.index;
        let name = index.name(slot);
        let page = index.page(slot, View::Deferred, 0, usize::MAX, u64::MAX);
        let refused = page.iter().filter_map(|(_, info)| {
            let address = FrameAddress::of(index, (*info)?)?;
            match fetcher.frame(address, |frame| reason_in(frame, &name)) {
                Ok(Placement::Deferred(info)) => Some(info.first_refusal),
                Ok(_) | Err(_) => None,
            }
        });
        refused.min()
    }

    /// Reads an entry; `None` if a running bridge has just moved it.
    fn fetch(
        &mut self,
        slot: SlotId,
        entry: EntryLocation,
        info: Option<FrameLocation>,
    ) -> Option<StoredEntry> {
        let index = &self.found.index;
        let message = FrameAddress::of(index, entry.location)?;
        let reason = match info {
            Some(info) => Some(FrameAddress::of(index, info)?),
            None => None,
        };
        let name = index.name(slot);
        match self.fetcher.entry(&name, entry.seq, message, reason) {
            Ok(stored_entry) => Some(stored_entry),
            Err(FetchError::Gone) => None,
            Err(error) => {
                let error = error.into_store_error(&self.layout, entry.seq, Some(message));
                Some(unreadable(entry.seq, error))
            }
        }
    }
}

/// Whether the error means that a file has disappeared or has become shorter.
const fn has_changed(kind: io::ErrorKind) -> bool {
    matches!(kind, io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof)
}

fn quarantine(
    disk: &dyn FileSystem,
    layout: &FolderLayout,
) -> Result<Vec<QuarantineFile>, OpenError> {
    let folder = layout.quarantine();
    let mut names = disk
        .list(&folder)
        .map_err(|source| io_error("list", &folder, source))?;
    names.sort_unstable();
    let mut files = Vec::new();
    for name in names {
        let file = folder.join(name);
        let bytes = disk
            .open(&file, OpenMode::Read)
            .and_then(|file| file.len())
            .map_err(|source| io_error("look at", &file, source))?;
        files.push(QuarantineFile { file, bytes });
    }
    Ok(files)
}
