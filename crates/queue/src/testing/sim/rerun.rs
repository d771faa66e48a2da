//! Repeats the recorded operations of a disk one by one, with a possible power cut after each.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use super::{DirectoryOp, Inode, SimDisk, SimDiskState, SimRng, UnsyncedWrite, apply, write};

/// One recorded operation that changed the disk.
#[derive(Debug, Clone)]
pub(crate) enum DiskOp {
    Name(DirectoryOp),
    SyncFolder(PathBuf),
    Write(usize, usize, Vec<u8>),
    Cut(usize, usize),
    Sync(usize),
}

/// Which part of the data that was not durable survives a power cut.
#[derive(Debug, Clone, Copy)]
pub(crate) enum PowerCutMode {
    Nothing,
    Everything,
    /// Each page is there, missing or incomplete, depending on the seed.
    Torn(u64),
}

/// A disk on which recorded operations are repeated.
#[derive(Debug, Default)]
pub(crate) struct DiskRerun(SimDiskState);

impl DiskRerun {
    /// Repeats one operation.
    pub(crate) fn perform(&mut self, op: &DiskOp) {
        let sim = &mut self.0;
        match op {
            DiskOp::Name(naming) => {
                if let DirectoryOp::Create(_, inode) = naming {
                    assert_eq!(*inode, sim.inodes.len());
                    sim.inodes.push(Inode::default());
                }
                sim.name(naming.clone());
            }
            DiskOp::SyncFolder(folder) => sim.sync_names(folder),
            DiskOp::Write(inode, at, bytes) => {
                let inode = &mut sim.inodes[*inode];
                write(&mut inode.cached, *at, bytes);
                inode
                    .unsynced_writes
                    .push(UnsyncedWrite::Bytes(*at, bytes.clone()));
            }
            DiskOp::Cut(inode, len) => {
                let inode = &mut sim.inodes[*inode];
                inode.cached.resize(*len, 0);
                inode.unsynced_writes.push(UnsyncedWrite::Cut(*len));
            }
            DiskOp::Sync(inode) => sim.inodes[*inode].sync(),
        }
    }

    /// The disk after a power cut at this point.
    pub(crate) fn after(&self, cut: PowerCutMode) -> SimDisk {
        let sim = &self.0;
        let mut random = SimRng::new(match cut {
            PowerCutMode::Torn(seed) => seed,
            _ => 0,
        });
        let kept = match cut {
            PowerCutMode::Nothing => 0,
            PowerCutMode::Everything => sim.unsynced_directory_ops.len(),
            PowerCutMode::Torn(_) => {
                random.below(sim.unsynced_directory_ops.len() as u64 + 1) as usize
            }
        };
        let mut names = sim.durable_names.clone();
        for naming in &sim.unsynced_directory_ops[..kept] {
            apply(&mut names, naming);
        }
        let mut after = SimDiskState::default();
        for (path, inode) in names {
            let inode = &sim.inodes[inode];
            let bytes = match cut {
                PowerCutMode::Nothing => inode.durable.clone(),
                PowerCutMode::Everything => inode.cached.clone(),
                PowerCutMode::Torn(_) => inode.image(&mut random),
            };
            after.add(path, bytes);
        }
        SimDisk(Arc::new(Mutex::new(after)))
    }
}

impl SimDisk {
    /// Begins to record operations. The disk must be empty.
    pub(crate) fn record(&self) {
        self.sim().recorded = Some(Vec::new());
    }

    /// The number of recorded operations.
    pub(crate) fn recorded(&self) -> usize {
        self.sim().recorded.as_ref().map_or(0, Vec::len)
    }

    /// Ends the recording and returns it.
    pub(crate) fn recording(&self) -> Vec<DiskOp> {
        self.sim().recorded.take().unwrap_or_default()
    }
}
