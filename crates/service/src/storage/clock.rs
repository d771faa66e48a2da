//! Keeps the [`ClockHistory`] of this machine in the file `clock` of the data folder.
//!
//! Stored messages have wall-clock times. Without this file, those that were stored before a
//! correction of the clock would keep their wrong times after a restart, and expire.
//!
//! The file has the boot time and the kernel's boot id, so a start also finds a jump that happened
//! while the bridge was down, or just before it was killed.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use std::{fs, io};

use bridge_core::{Clock, ClockHistory, SystemClock, Timestamp};
use tracing::warn;

const FILE: &str = "clock";
/// A longer pause of a thread between its readings of the two clocks could look like a jump.
const MAX_PAUSE: Duration = Duration::from_millis(500);
/// The time between two checks.
const INTERVAL: Duration = Duration::from_secs(1);

/// The machine's clocks, with the history that this run and earlier ones have seen.
#[derive(Debug)]
pub struct TrackedClock {
    system: SystemClock,
    history: ClockHistory,
}

/// Keeps the file up to date. Dropping it checks once more, and waits for the disk.
#[derive(Debug)]
pub(crate) struct ClockRecorder {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl TrackedClock {
    /// Reads the file in the data folder. Without a usable file, no earlier jumps are known.
    pub fn open(folder: &Path) -> Self {
        let boot_id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok();
        let boot_id = boot_id.as_deref().map(str::trim);
        let saved = fs::read(folder.join(FILE));
        let history = saved.and_then(|saved| Ok(ClockHistory::resume(&saved, boot_id)?));
        let history = history.unwrap_or_else(|error| {
            // If the folder is no folder, the start fails and says so.
            if !matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) {
                warn!(event = "clock_file_failed", %error, "cannot read the file `clock` in data_dir; earlier jumps of the clock are unknown");
            }
            ClockHistory::new(boot_id)
        });
        Self {
            system: SystemClock::new(),
            history,
        }
    }

    fn wall_and_uptime(&self) -> (Timestamp, Duration) {
        loop {
            let (uptime, now) = (SystemClock::uptime(), self.wall());
            if SystemClock::uptime().saturating_sub(uptime) < MAX_PAUSE {
                return (now, uptime);
            }
        }
    }
}

impl Clock for TrackedClock {
    fn wall(&self) -> Timestamp {
        self.system.wall()
    }

    fn monotonic(&self) -> Duration {
        self.system.monotonic()
    }

    fn history(&self) -> &ClockHistory {
        if let Some((from, to)) = self
            .history
            .observe(|| self.wall_and_uptime(), rand::random)
        {
            warn!(event = "clock_jumped", %from, %to, "the clock of this machine was set; this does not make waiting messages older");
        }
        &self.history
    }
}

impl ClockRecorder {
    /// Records `tracked` in a locked data folder. The file is written before this returns, and then
    /// after each change of the history. A failed write is logged and tried again.
    pub(crate) fn start(tracked: Arc<TrackedClock>, folder: &Path) -> io::Result<Self> {
        let (mut saved, mut failing, path) = (None, false, folder.join(FILE));
        let mut save = move |history: &ClockHistory| {
            let Some((json, version)) = history.serialize_if_changed(saved) else {
                return;
            };
            // After a power cut, the file has the old content or the new one.
            match bridge_files::replace(&path, &json) {
                Ok(()) => (saved, failing) = (Some(version), false),
                Err(_) if failing => {}
                Err(error) => {
                    failing = true;
                    warn!(event = "clock_file_failed", %error, "cannot write the file `clock` in data_dir; retrying");
                }
            }
        };
        save(tracked.history());
        let stop = Arc::new(AtomicBool::new(false));
        let is_stopped = stop.clone();
        let thread = thread::Builder::new().name("clock".to_owned());
        let thread = Some(thread.spawn(move || {
            tracked.history.wake_on_change(thread::current());
            while !is_stopped.load(Ordering::Acquire) {
                save(tracked.history());
                thread::park_timeout(INTERVAL);
            }
            tracked.history().end();
            save(&tracked.history);
        })?);
        Ok(Self { stop, thread })
    }
}

impl Drop for ClockRecorder {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Release);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // A panic of the thread has already been logged.
            let _ = thread.join();
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn a_start_replaces_a_damaged_file_and_stores_the_jump_that_it_finds() {
        let folder = tempfile::tempdir().unwrap();
        let (folder, path) = (folder.path(), folder.path().join(FILE));
        let run = || ClockRecorder::start(Arc::new(TrackedClock::open(folder)), folder).unwrap();
        fs::write(&path, "{").unwrap();
        drop(run());
        let mut behind: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        behind["boot_time"] = (behind["boot_time"].as_i64().unwrap() - 6 * 3_600_000).into();
        fs::write(&path, behind.to_string()).unwrap();

        let _recorder = run();
        let jumps = TrackedClock::open(folder).history.jumps();
        let correction = jumps.correct(Timestamp::default()).as_millis();
        assert!(correction.abs_diff(6 * 3_600_000) <= 1_000, "{correction}");
    }
}
