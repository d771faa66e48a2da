//! One file of the simulated disk.

use std::io;
use std::sync::MutexGuard;

use super::{CrashPoint, DiskOp, SimDiskState, SimFile, SimRng, UnsyncedWrite, off, write};
use crate::disk::DiskFile;

impl SimFile {
    /// The disk, or an error if the power was cut since this file was opened.
    fn sim(&self) -> io::Result<MutexGuard<'_, SimDiskState>> {
        self.still_open(self.disk.sim())
    }

    fn still_open<'a>(
        &self,
        sim: MutexGuard<'a, SimDiskState>,
    ) -> io::Result<MutexGuard<'a, SimDiskState>> {
        if sim.cuts == self.cuts {
            Ok(sim)
        } else {
            Err(off())
        }
    }
}

impl DiskFile for SimFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.sim()?.inodes[self.inode].cached.len() as u64)
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let sim = self.sim()?;
        if sim.is_off() {
            return Err(off());
        }
        if sim.unreadable.as_ref() == Some(&self.path) {
            return Err(io::Error::other("a bad sector"));
        }
        let seen = &sim.inodes[self.inode].cached;
        let from = offset as usize;
        let bytes = seen
            .get(from..from + buffer.len())
            .ok_or(io::ErrorKind::UnexpectedEof)?;
        buffer.copy_from_slice(bytes);
        Ok(())
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut sim = self.sim()?;
        let was_off = sim.is_off();
        let powered = sim.operate();
        if was_off {
            return powered;
        }
        if sim.failing_writes > 0 {
            sim.failing_writes -= 1;
            return Err(io::Error::other("a failing disk"));
        }
        let at = offset as usize;
        let end = sim.inodes[self.inode].cached.len();
        assert!(at <= end, "a hole between {end} and {at}");
        let grows = (at + bytes.len()).saturating_sub(sim.inodes[self.inode].cached.len()) as u64;
        let short = grows.saturating_sub(sim.room()) as usize;
        // If the power fails during a write, any part of it may be written.
        let written = &bytes[..bytes.len() - short];
        sim.note(|| DiskOp::Write(self.inode, at, written.to_vec()));
        let inode = &mut sim.inodes[self.inode];
        write(&mut inode.cached, at, written);
        inode
            .unsynced_writes
            .push(UnsyncedWrite::Bytes(at, written.to_vec()));
        powered?;
        if short > 0 {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    fn truncate(&self, len: u64) -> io::Result<()> {
        let mut sim = self.sim()?;
        sim.operate()?;
        if sim.failing_cuts > 0 {
            sim.failing_cuts -= 1;
            return Err(io::Error::other("no cut"));
        }
        sim.note(|| DiskOp::Cut(self.inode, len as usize));
        let inode = &mut sim.inodes[self.inode];
        inode.cached.resize(len as usize, 0);
        inode.unsynced_writes.push(UnsyncedWrite::Cut(len as usize));
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let is_segment = self.disk.sim().is_segment(self.inode);
        let mut sim = self.still_open(if is_segment {
            self.disk.passed()
        } else {
            self.disk.sim()
        })?;
        sim.operate()?;
        if sim.goes_off_on(CrashPoint::FailingSync) {
            sim.failing_syncs = (0, 1);
        }
        let (well, failing) = &mut sim.failing_syncs;
        if *well > 0 {
            *well -= 1;
        } else if *failing > 0 {
            *failing -= 1;
            let mut random = SimRng::new(sim.random.below(u64::MAX));
            let inode = &mut sim.inodes[self.inode];
            // The pages are marked as clean: a later sync reports success without writing them.
            inode.durable = inode.image(&mut random);
            inode.unsynced_writes.clear();
            return Err(io::Error::other("a failing disk"));
        }
        sim.note(|| DiskOp::Sync(self.inode));
        sim.inodes[self.inode].sync();
        Ok(())
    }

    fn allocate(&self, len: u64) -> io::Result<()> {
        // A deleted file stays in memory. A journal on a full disk tries this many thousand times.
        if len > self.len()?.saturating_add(self.sim()?.room()) {
            self.write_at(&[], 0)?;
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.write_at(&vec![0; len as usize], 0)
    }
}
