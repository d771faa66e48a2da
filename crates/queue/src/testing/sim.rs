//! A disk in memory for tests and simulators. It can tear writes, fill up, and report a sync that
//! did not happen. After a power cut, data that was not durable is there, missing, or incomplete.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::disk::{DiskFile, FileSystem, LockGuard, OpenMode};

mod file;
mod random;
mod rerun;
pub(crate) use random::SimRng;
pub(crate) use rerun::DiskOp;
#[cfg(test)]
pub(crate) use rerun::{DiskRerun, PowerCutMode};

const PAGE: usize = 4096;
const SECTOR: usize = 512;

#[derive(Debug, Clone)]
enum UnsyncedWrite {
    Bytes(usize, Vec<u8>),
    Cut(usize),
}

#[derive(Debug, Clone, Default)]
struct Inode {
    /// The content that a process sees.
    cached: Vec<u8>,
    /// The content that surely survives a power cut.
    durable: Vec<u8>,
    /// The writes since the last sync.
    unsynced_writes: Vec<UnsyncedWrite>,
}

#[derive(Debug, Clone)]
pub(crate) enum DirectoryOp {
    Create(PathBuf, usize),
    Remove(PathBuf),
    Rename(PathBuf, PathBuf),
}

#[derive(Debug, Default)]
struct SimDiskState {
    inodes: Vec<Inode>,
    names: BTreeMap<PathBuf, usize>,
    durable_names: BTreeMap<PathBuf, usize>,
    unsynced_directory_ops: Vec<DirectoryOp>,
    folders: BTreeSet<PathBuf>,
    /// The number of power cuts. A file that was open during one cannot be used any more.
    cuts: u64,
    /// The number of operations that changed something, or tried to.
    operations: u64,
    power_off_at: Option<u64>,
    power_off_on: Option<CrashPoint>,
    capacity: Option<u64>,
    failing_writes: u32,
    /// How many syncs succeed, and how many fail after them.
    failing_syncs: (u32, u32),
    failing_folder_syncs: u32,
    failing_cuts: u32,
    failing_removes: u32,
    unreadable: Option<PathBuf>,
    /// The new content of a file after it is opened next.
    grown: Option<(PathBuf, Vec<u8>)>,
    /// A function that runs when a file is opened next.
    on_open: Option<(PathBuf, OpenHook)>,
    random: SimRng,
    /// The operations, if they are recorded.
    recorded: Option<Vec<DiskOp>>,
    /// Whether syncs are slow.
    slow: bool,
    /// If set, syncs wait, and this many are let through.
    gate: Option<u32>,
    waiting: u32,
}

/// The last operation of a process before the power fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CrashPoint {
    /// A sync of a file. It fails, and randomly loses a part of the data.
    FailingSync,
    /// The operation before a sync of a folder.
    BeforeFolderSync,
}

/// A function that runs during an operation of somebody else.
struct OpenHook(Box<dyn FnOnce() + Send>);

impl fmt::Debug for OpenHook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Meanwhile")
    }
}

/// A disk in memory. Clones are the same disk.
///
/// Written data stays when the process ends. After [`SimDisk::cut_power`], each page that was not
/// durable is there, missing or incomplete, depending on the seed of the disk.
#[derive(Debug, Clone, Default)]
pub struct SimDisk(Arc<Mutex<SimDiskState>>);

#[derive(Debug)]
struct SimFile {
    disk: SimDisk,
    inode: usize,
    path: PathBuf,
    /// The number of power cuts when the file was opened.
    cuts: u64,
}

fn off() -> io::Error {
    io::Error::other("the power is off")
}

fn apply(names: &mut BTreeMap<PathBuf, usize>, naming: &DirectoryOp) {
    match naming {
        DirectoryOp::Create(path, inode) => {
            names.insert(path.clone(), *inode);
        }
        DirectoryOp::Remove(path) => {
            names.remove(path);
        }
        DirectoryOp::Rename(from, to) => {
            if let Some(inode) = names.remove(from) {
                names.insert(to.clone(), inode);
            }
        }
    }
}

fn write(bytes: &mut Vec<u8>, at: usize, new: &[u8]) {
    if bytes.len() < at + new.len() {
        bytes.resize(at + new.len(), 0);
    }
    bytes[at..at + new.len()].copy_from_slice(new);
}

impl Inode {
    /// A possible content of the disk after a power cut: each page that was not synced is there,
    /// missing or incomplete.
    fn image(&self, random: &mut SimRng) -> Vec<u8> {
        if self.unsynced_writes.is_empty() {
            return self.durable.clone();
        }
        let mut image = self.durable.clone();
        for operation in &self.unsynced_writes {
            match operation {
                UnsyncedWrite::Cut(len) => {
                    if random.one_in(2) {
                        image.resize(*len, 0);
                    }
                }
                UnsyncedWrite::Bytes(at, bytes) => {
                    let mut from = 0;
                    while from < bytes.len() {
                        let to = bytes.len().min(((at + from) / PAGE + 1) * PAGE - at);
                        let page = &bytes[from..to];
                        match random.below(4) {
                            0 => {}
                            1 => {
                                let sectors = random.below((PAGE / SECTOR) as u64) as usize;
                                let part = page.len().min(sectors * SECTOR);
                                write(&mut image, at + from, &page[..part]);
                            }
                            _ => write(&mut image, at + from, page),
                        }
                        from = to;
                    }
                }
            }
        }
        image
    }

    fn sync(&mut self) {
        for operation in std::mem::take(&mut self.unsynced_writes) {
            match operation {
                UnsyncedWrite::Cut(len) => self.durable.resize(len, 0),
                UnsyncedWrite::Bytes(at, bytes) => write(&mut self.durable, at, &bytes),
            }
        }
    }
}

impl SimDiskState {
    /// Counts an operation. Fails if the power is off.
    fn operate(&mut self) -> io::Result<()> {
        self.operations += 1;
        match self.power_off_at {
            Some(at) if self.operations >= at => Err(off()),
            _ => Ok(()),
        }
    }

    fn is_off(&self) -> bool {
        self.power_off_at.is_some_and(|at| self.operations >= at)
    }

    /// Whether the power is to fail at this operation. If so, it fails now.
    fn goes_off_on(&mut self, fatal: CrashPoint) -> bool {
        let goes = self.power_off_on.take_if(|on| *on == fatal).is_some();
        if goes {
            self.power_off_at = Some(self.operations);
        }
        goes
    }

    fn room(&self) -> u64 {
        let used: usize = self
            .names
            .values()
            .map(|id| self.inodes[*id].cached.len())
            .sum();
        self.capacity
            .map_or(u64::MAX, |capacity| capacity.saturating_sub(used as u64))
    }

    fn note(&mut self, op: impl FnOnce() -> DiskOp) {
        if let Some(recorded) = &mut self.recorded {
            recorded.push(op());
        }
    }

    fn name(&mut self, naming: DirectoryOp) {
        self.note(|| DiskOp::Name(naming.clone()));
        apply(&mut self.names, &naming);
        self.unsynced_directory_ops.push(naming);
    }

    fn sync_names(&mut self, folder: &Path) {
        let namings = std::mem::take(&mut self.unsynced_directory_ops);
        let (here, elsewhere): (Vec<_>, Vec<_>) = namings.into_iter().partition(|naming| {
            let (DirectoryOp::Create(path, _)
            | DirectoryOp::Remove(path)
            | DirectoryOp::Rename(_, path)) = naming;
            path.parent() == Some(folder)
        });
        for naming in here {
            apply(&mut self.durable_names, &naming);
        }
        self.unsynced_directory_ops = elsewhere;
    }

    fn find(&self, path: &Path) -> io::Result<usize> {
        let found = self.names.get(path).copied();
        found.ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))
    }
}

impl SimDisk {
    fn sim(&self) -> MutexGuard<'_, SimDiskState> {
        self.0.lock().unwrap()
    }

    /// An empty disk whose random decisions depend on `seed`.
    pub fn new(seed: u64) -> Self {
        let disk = Self::default();
        disk.sim().random = SimRng::new(seed);
        disk
    }

    /// Makes syncs slow, so that other things can happen during them.
    pub(crate) fn slow_down_syncs(&self) {
        self.sim().slow = true;
    }

    /// Makes syncs of segments wait until they are let through.
    pub(crate) fn close_gate(&self) {
        self.sim().gate = Some(0);
    }

    /// Lets one more sync through.
    pub(crate) fn let_one_through(&self) {
        if let Some(gate) = &mut self.sim().gate {
            *gate += 1;
        }
    }

    pub(crate) fn open_gate(&self) {
        self.sim().gate = None;
    }

    /// Waits until a sync waits at the gate.
    pub(crate) fn until_one_waits(&self) {
        let end = std::time::Instant::now() + std::time::Duration::from_secs(30);
        while self.sim().waiting == 0 {
            assert!(std::time::Instant::now() < end, "no sync is waiting");
            std::thread::yield_now();
        }
    }

    /// Waits until a sync may continue, and returns the disk.
    fn passed(&self) -> MutexGuard<'_, SimDiskState> {
        let mut sim = self.sim();
        if sim.slow {
            drop(sim);
            let start = std::time::Instant::now();
            while start.elapsed() < std::time::Duration::from_micros(100) {
                std::thread::yield_now();
            }
            sim = self.sim();
        }
        sim.waiting += 1;
        loop {
            match &mut sim.gate {
                None => break,
                Some(0) => {}
                Some(passes) => {
                    *passes -= 1;
                    break;
                }
            }
            drop(sim);
            std::thread::yield_now();
            sim = self.sim();
        }
        sim.waiting -= 1;
        sim
    }

    /// The number of operations that changed something, or tried to.
    pub fn operations(&self) -> u64 {
        self.sim().operations
    }

    /// Turns the power off at the operation with this number, which may be in the middle of a step.
    /// From then on, everything fails until [`SimDisk::cut_power`] is called.
    pub fn power_off_at(&self, operation: u64) {
        self.sim().power_off_at = Some(operation);
    }

    /// Turns the power off at the next operation of this kind, which a random number would seldom
    /// hit.
    pub fn power_off_on(&self, fatal: CrashPoint) {
        self.sim().power_off_on = Some(fatal);
    }

    /// Whether the power is off.
    pub fn is_off(&self) -> bool {
        self.sim().is_off()
    }

    /// Cancels a planned power failure, or turns the power on again. After a process was killed,
    /// the next one can use the disk.
    pub fn power_on(&self) {
        let mut sim = self.sim();
        (sim.power_off_at, sim.power_off_on) = (None, None);
    }

    /// Limits the size of the disk.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.sim().capacity = bytes;
    }

    /// The total size of all files.
    pub fn used(&self) -> u64 {
        u64::MAX - {
            let mut sim = self.sim();
            let capacity = sim.capacity.replace(u64::MAX);
            let room = sim.room();
            sim.capacity = capacity;
            room
        }
    }

    /// Makes the next `count` writes fail, with nothing written.
    pub fn fail_writes(&self, count: u32) {
        self.sim().failing_writes = count;
    }

    /// Makes the next `count` syncs of files fail and randomly lose a part of their data. The
    /// process still sees the data, and a later sync reports success.
    pub fn fail_syncs(&self, count: u32) {
        self.fail_syncs_after(0, count);
    }

    /// The same after `syncs` successful ones, because one step of the journal may sync several
    /// times.
    pub fn fail_syncs_after(&self, syncs: u32, count: u32) {
        self.sim().failing_syncs = (syncs, count);
    }

    /// Makes the next `count` syncs of folders fail.
    pub fn fail_folder_syncs(&self, count: u32) {
        self.sim().failing_folder_syncs = count;
    }

    /// Flips a bit in a file that is not the newest in its folder. Returns its path, if there is
    /// such a file.
    pub fn flip_bit(&self) -> Option<PathBuf> {
        let mut sim = self.sim();
        let is_old = |path: &Path, inode: usize| {
            let mut others = sim.names.iter();
            others.any(|(other, newer)| *newer > inode && other.parent() == path.parent())
        };
        let names = sim.names.iter();
        let old: Vec<(PathBuf, usize)> = names
            .filter(|(path, inode)| !sim.inodes[**inode].cached.is_empty() && is_old(path, **inode))
            .map(|(path, inode)| (path.clone(), *inode))
            .collect();
        let choice = sim.random.below(old.len() as u64) as usize;
        let (path, inode) = old.get(choice)?.clone();
        let len = sim.inodes[inode].cached.len();
        let bit = sim.random.below(8 * len as u64) as usize;
        let Inode {
            cached: seen,
            durable: safe,
            ..
        } = &mut sim.inodes[inode];
        for bytes in [seen, safe] {
            if let Some(byte) = bytes.get_mut(bit / 8) {
                *byte ^= 1 << (bit % 8);
            }
        }
        Some(path)
    }

    /// Cuts the power and turns it on again. Data that was not durable is there, missing or
    /// incomplete. Journals that are open on this disk cannot be used any more.
    pub fn cut_power(&self) {
        let seed = self.sim().random.below(u64::MAX);
        let after = std::mem::take(&mut *self.after_power_cut(seed).sim());
        let mut sim = self.sim();
        *sim = SimDiskState {
            cuts: sim.cuts + 1,
            capacity: sim.capacity,
            random: sim.random.clone(),
            ..after
        };
    }

    pub(crate) fn fail_cuts(&self, count: u32) {
        self.sim().failing_cuts = count;
    }

    pub(crate) fn fail_removes(&self, count: u32) {
        self.sim().failing_removes = count;
    }

    /// Makes reads of this file fail.
    pub(crate) fn make_unreadable(&self, path: Option<PathBuf>) {
        self.sim().unreadable = path;
    }

    /// Simulates another process that appends to a file right after it is opened next. The file
    /// then contains `bytes`.
    pub(crate) fn grow_once_opened(&self, path: &Path, bytes: Vec<u8>) {
        self.sim().grown = Some((path.to_owned(), bytes));
    }

    /// Runs `what` just before the file is opened next.
    pub(crate) fn on_open(&self, path: &Path, what: impl FnOnce() + Send + 'static) {
        self.sim().on_open = Some((path.to_owned(), OpenHook(Box::new(what))));
    }

    /// A copy of the disk as it could be after a power cut.
    pub(crate) fn after_power_cut(&self, seed: u64) -> Self {
        let mut random = SimRng::new(seed);
        let sim = self.sim();
        let mut names = sim.durable_names.clone();
        let kept = random.below(sim.unsynced_directory_ops.len() as u64 + 1) as usize;
        for naming in &sim.unsynced_directory_ops[..kept] {
            apply(&mut names, naming);
        }
        let mut after = SimDiskState {
            folders: sim.folders.clone(),
            ..SimDiskState::default()
        };
        for (path, inode) in names {
            let bytes = sim.inodes[inode].image(&mut random);
            after.add(path, bytes);
        }
        Self(Arc::new(Mutex::new(after)))
    }

    /// A separate disk with the current content of this one.
    pub(crate) fn copy(&self) -> Self {
        let sim = self.sim();
        let mut copy = SimDiskState::default();
        for (path, inode) in &sim.names {
            copy.add(path.clone(), sim.inodes[*inode].cached.clone());
        }
        Self(Arc::new(Mutex::new(copy)))
    }

    /// All files, as a process sees them.
    pub fn files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let sim = self.sim();
        let names = sim.names.iter();
        names
            .map(|(path, inode)| (path.clone(), sim.inodes[*inode].cached.clone()))
            .collect()
    }

    /// Writes a file durably, and replaces an old one.
    pub(crate) fn put(&self, path: &Path, bytes: Vec<u8>) {
        self.sim().add(path.to_owned(), bytes);
    }

    pub(crate) fn take(&self, path: &Path) {
        let mut sim = self.sim();
        sim.names.remove(path);
        sim.durable_names.remove(path);
    }
}

impl SimDiskState {
    fn add(&mut self, path: PathBuf, bytes: Vec<u8>) {
        let inode = self.inodes.len();
        self.inodes.push(Inode {
            cached: bytes.clone(),
            durable: bytes,
            unsynced_writes: Vec::new(),
        });
        let folders = path.ancestors().skip(1);
        self.folders.extend(folders.map(Path::to_owned));
        self.names.insert(path.clone(), inode);
        self.durable_names.insert(path, inode);
    }

    fn is_segment(&self, inode: usize) -> bool {
        let mut names = self.names.iter().filter(|(_, named)| **named == inode);
        names.any(|(path, _)| path.extension().is_some_and(|it| it == "log"))
    }

    fn must_have_folder_of(&self, path: &Path) -> io::Result<()> {
        let there = path.parent().is_some_and(|it| self.folders.contains(it));
        there.then_some(()).ok_or(io::ErrorKind::NotFound.into())
    }
}

impl FileSystem for SimDisk {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        let mut sim = self.sim();
        if sim.folders.contains(folder) {
            return Ok(());
        }
        sim.operate()?;
        if sim.room() == 0 {
            return Err(io::ErrorKind::StorageFull.into());
        }
        // Folders are durable at once, because their creator always syncs the parent.
        sim.folders.extend(folder.ancestors().map(Path::to_owned));
        Ok(())
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        let sim = self.sim();
        let inside = sim
            .names
            .keys()
            .filter(|path| path.parent() == Some(folder));
        let name = |path: &PathBuf| Some(path.file_name()?.to_str()?.to_owned());
        Ok(inside.filter_map(name).collect())
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let mut sim = self.sim();
        sim.operate()?;
        if sim.names.contains_key(path) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        sim.must_have_folder_of(path)?;
        if sim.room() == 0 {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let inode = sim.inodes.len();
        sim.inodes.push(Inode::default());
        sim.name(DirectoryOp::Create(path.to_owned(), inode));
        drop(sim);
        self.open(path, OpenMode::Write)
    }

    fn open(&self, path: &Path, _: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let on_open = self.sim().on_open.take_if(|(other, _)| other == path);
        if let Some((_, OpenHook(what))) = on_open {
            what();
        }
        let mut sim = self.sim();
        let inode = sim.find(path)?;
        if let Some((_, bytes)) = sim.grown.take_if(|(grown, _)| grown == path) {
            sim.add(path.to_owned(), bytes);
        }
        let cuts = sim.cuts;
        drop(sim);
        Ok(Arc::new(SimFile {
            disk: self.clone(),
            inode,
            path: path.to_owned(),
            cuts,
        }))
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut sim = self.sim();
        sim.operate()?;
        sim.find(path)?;
        if sim.failing_removes > 0 {
            sim.failing_removes -= 1;
            return Err(io::Error::other("no removal"));
        }
        sim.name(DirectoryOp::Remove(path.to_owned()));
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut sim = self.sim();
        sim.operate()?;
        sim.find(from)?;
        sim.must_have_folder_of(to)?;
        sim.name(DirectoryOp::Rename(from.to_owned(), to.to_owned()));
        Ok(())
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        let mut sim = self.sim();
        sim.goes_off_on(CrashPoint::BeforeFolderSync);
        sim.operate()?;
        if sim.failing_folder_syncs > 0 {
            sim.failing_folder_syncs -= 1;
            return Err(io::Error::other("a failing disk"));
        }
        sim.note(|| DiskOp::SyncFolder(folder.to_owned()));
        sim.sync_names(folder);
        Ok(())
    }

    /// There is only one process, so the lock is always free.
    fn lock(&self, _: &Path) -> io::Result<Box<dyn LockGuard>> {
        Ok(Box::new(NoLock))
    }
}

#[derive(Debug)]
struct NoLock;

impl LockGuard for NoLock {}
