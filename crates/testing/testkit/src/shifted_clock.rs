//! A wall clock that a test can set for one process, as NTP sets that of a gateway.
//!
//! libfaketime would also shift the times of files and of timed waits, and notices a new time only after seconds.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::time::UNIX_EPOCH;

use serde_json::Value;
use tempfile::TempDir;

use crate::BridgeProcessBuilder;
use crate::program::compile_library;

/// The wall clock of the processes that are [started with it](Self::apply_to). They have to be linked dynamically.
#[derive(Debug)]
pub struct ShiftedClock {
    folder: TempDir,
    /// The seconds that are added to the clock of the machine.
    shift: File,
}

impl ShiftedClock {
    /// A clock that shows these seconds since 1970 now. This compiles a small library with `cc`.
    pub fn showing(seconds: i64) -> Self {
        let folder = tempfile::tempdir().unwrap();
        compile_library(folder.path(), "clock", include_str!("shifted_clock.c"));
        let shift = File::options()
            .read(true)
            .write(true)
            .create_new(true)
            .open(folder.path().join("shift"));
        let clock = Self {
            shift: shift.unwrap(),
            folder,
        };
        clock.set(seconds);
        clock
    }

    /// Lets a process use this clock.
    pub fn apply_to(&self, process: BridgeProcessBuilder) -> BridgeProcessBuilder {
        let path = |name| self.folder.path().join(name);
        process
            .env("LD_PRELOAD", path("clock.so"))
            .env("SHIFTED_CLOCK", path("shift"))
    }

    /// Sets the clock to these seconds since 1970.
    pub fn set(&self, seconds: i64) {
        let real = UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed();
        self.shift
            .write_all_at(&(seconds - real).to_ne_bytes(), 0)
            .unwrap();
    }

    /// Sets the clock forward or back.
    pub fn jump(&self, seconds: i64) {
        let mut shift = [0; 8];
        self.shift.read_exact_at(&mut shift, 0).unwrap();
        let shift = i64::from_ne_bytes(shift) + seconds;
        self.shift.write_all_at(&shift.to_ne_bytes(), 0).unwrap();
    }

    /// Lets the next bridge with this data folder believe that the machine has booted again.
    pub fn reboot(data_dir: &Path) {
        let path = data_dir.join("clock");
        let mut file: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        file["boot_id"] = "an earlier boot".into();
        // The disk may be full, so the file must not need new space.
        let file = format!("{:<1$}", file.to_string(), fs::read(&path).unwrap().len());
        let opened = File::options().write(true).open(path).unwrap();
        opened.write_all_at(file.as_bytes(), 0).unwrap();
    }
}
