//! Notices when the wall clock is set, and remembers it in the file `clock` of the data folder.
//!
//! Stored messages have wall-clock times. Without this file, those that were stored before a
//! correction of the clock would look hours old after a restart, and expire.
//!
//! The wall clock minus the uptime is the boot time, which changes only when the clock is set. The
//! file has the boot time and the kernel's boot id, so a start also finds a jump that happened
//! while the bridge was down, or just before it was killed.

use std::fs::{self};
use std::io::{self};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, SyncSender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bridge_core::{Clock, ClockJumps, SystemClock, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tracing::warn;

const FILE: &str = "clock";
/// A smaller change of the boot time is not a jump: the two clocks are not read at the same time.
const TOLERANCE: Duration = Duration::from_secs(1);
/// The time between two checks.
const INTERVAL: Duration = Duration::from_secs(1);

/// The machine's clocks, with the jumps that this run and earlier ones have seen.
#[derive(Debug)]
pub struct TrackedClock {
    system: SystemClock,
    history: Mutex<ClockFile>,
}

/// Keeps the file up to date. Dropping it checks once more, and waits for the disk.
#[derive(Debug)]
pub(crate) struct ClockRecorder {
    stop: SyncSender<()>,
    thread: Option<JoinHandle<()>>,
}

/// The content of the file. Times are milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct ClockFile {
    boot_id: Option<String>,
    /// Negative if the clock was set to 1970 after the boot.
    boot_time: Option<i64>,
    /// The jumps of this boot. A jump backwards can take back only these.
    jumps: Vec<(u64, u64)>,
    #[serde(default)]
    jumps_of_earlier_boots: Vec<(u64, u64)>,
}

impl TrackedClock {
    /// Reads the file in the data folder. Without a usable file, no earlier jumps are known.
    pub fn open(folder: &Path) -> Self {
        let boot_id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok();
        let history = ClockFile::read(folder).unwrap_or_else(|error| {
            // If the folder is no folder, the start fails and says so.
            if !matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) {
                warn!(event = "clock_file_failed", %error, "cannot read the file `clock` in data_dir; earlier jumps of the clock are unknown");
            }
            ClockFile::default()
        });
        Self {
            system: SystemClock::new(),
            history: Mutex::new(history.resume(boot_id.as_deref().map(str::trim))),
        }
    }

    /// Looks for a new jump, and returns the history.
    fn check(&self) -> ClockFile {
        let mut history = self.history.lock();
        let (uptime, now) = loop {
            let (uptime, now) = (SystemClock::uptime(), self.wall());
            // A pause of this thread between the two readings would look like a jump.
            if SystemClock::uptime().saturating_sub(uptime) < TOLERANCE / 2 {
                break (uptime, now);
            }
        };
        if let Some(from) = history.observe(now, uptime) {
            warn!(event = "clock_jumped", %from, to = %now, "the clock of this machine was set; this does not make waiting messages older");
        }
        history.clone()
    }
}

impl Clock for TrackedClock {
    fn wall(&self) -> Timestamp {
        self.system.wall()
    }

    fn monotonic(&self) -> Duration {
        self.system.monotonic()
    }

    fn jumps(&self) -> ClockJumps {
        self.check().jumps()
    }
}

impl ClockRecorder {
    /// Records `tracked` in a locked data folder. The file is written before this returns, and then
    /// after each jump. A failed write is logged and tried again.
    pub(crate) fn start(tracked: Arc<TrackedClock>, folder: &Path) -> io::Result<Self> {
        let (mut saved, mut failing) = (ClockFile::read(folder).ok(), false);
        let folder = folder.to_owned();
        let mut save = move || {
            let history = tracked.check();
            if saved.as_ref() == Some(&history) {
                return;
            }
            match history.write(&folder) {
                Ok(()) => (saved, failing) = (Some(history), false),
                Err(_) if failing => {}
                Err(error) => {
                    failing = true;
                    warn!(event = "clock_file_failed", %error, "cannot write the file `clock` in data_dir; retrying");
                }
            }
        };
        save();
        let (stop, stopped) = mpsc::sync_channel(1);
        let thread = thread::Builder::new().name("clock".to_owned());
        let thread = Some(thread.spawn(move || {
            while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                save();
            }
            save();
        })?);
        Ok(Self { stop, thread })
    }
}

impl Drop for ClockRecorder {
    fn drop(&mut self) {
        // An error means that the thread has already ended.
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl ClockFile {
    /// Continues in a new process. The boot time is only of use if it belongs to the same boot.
    fn resume(mut self, boot_id: Option<&str>) -> Self {
        if boot_id.is_none() || boot_id != self.boot_id.as_deref() {
            self.boot_id = boot_id.map(str::to_owned);
            self.boot_time = None;
            self.jumps_of_earlier_boots = to_millis(&self.jumps());
            self.jumps.clear();
        }
        self
    }

    /// Takes a reading of both clocks. After a jump, returns the time that was expected.
    fn observe(&mut self, now: Timestamp, uptime: Duration) -> Option<Timestamp> {
        let uptime = u64::try_from(uptime.as_millis()).ok()?;
        let boot_time = now.as_millis().wrapping_sub(uptime).cast_signed();
        let known = *self.boot_time.get_or_insert(boot_time);
        if Duration::from_millis(known.abs_diff(boot_time)) <= TOLERANCE {
            return None;
        }
        let expected = Timestamp::from_millis(uptime.saturating_add_signed(known));
        let mut jumps = from_millis(&self.jumps);
        jumps.record(expected, now);
        self.jumps = to_millis(&jumps);
        self.boot_time = Some(boot_time);
        Some(expected)
    }

    fn jumps(&self) -> ClockJumps {
        from_millis(self.jumps_of_earlier_boots.iter().chain(&self.jumps))
    }

    fn read(folder: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(folder.join(FILE))?)?)
    }

    /// After a power cut, the file has the old content or the new one.
    fn write(&self, folder: &Path) -> io::Result<()> {
        bridge_files::replace(&folder.join(FILE), &serde_json::to_vec(self)?)
    }
}

fn from_millis<'a>(pairs: impl IntoIterator<Item = &'a (u64, u64)>) -> ClockJumps {
    let mut jumps = ClockJumps::default();
    for &(from, to) in pairs {
        jumps.record(Timestamp::from_millis(from), Timestamp::from_millis(to));
    }
    jumps
}

fn to_millis(jumps: &ClockJumps) -> Vec<(u64, u64)> {
    let millis = |(from, to): &(Timestamp, Timestamp)| (from.as_millis(), to.as_millis());
    jumps.as_slice().iter().map(millis).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    fn hour(hours: u32) -> Timestamp {
        Timestamp::default().after(hours * HOUR)
    }

    #[test]
    fn a_jump_is_found_after_a_restart_and_remembered_after_a_reboot() {
        let mut history = ClockFile::default().resume(Some("first"));
        assert_eq!(history.observe(hour(0), HOUR), None);
        assert_eq!(history.observe(hour(1), 2 * HOUR), None);
        history = history.resume(Some("first"));
        assert_eq!(history.observe(hour(8), 3 * HOUR), Some(hour(2)));
        assert_eq!(history.observe(hour(9), 4 * HOUR), None);
        for (boot_id, now) in [(Some("second"), 50), (None, 60), (None, 70)] {
            history = history.resume(boot_id);
            assert_eq!(
                history.observe(hour(now), HOUR),
                None,
                "time without power is not a jump"
            );
        }
        assert_eq!(history.jumps().correct(hour(1)), hour(7));
        // A jump backwards does not change the jumps of other boots.
        assert_eq!(history.observe(hour(65), HOUR), Some(hour(70)));
        assert_eq!(history.jumps().correct(hour(1)), hour(7));
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_start_replaces_a_damaged_file_and_stores_the_jump_that_it_finds() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        fs::write(folder.join(FILE), "{").unwrap();
        drop(ClockRecorder::start(Arc::new(TrackedClock::open(folder)), folder).unwrap());
        let mut behind = ClockFile::read(folder).unwrap();
        behind.boot_time = behind.boot_time.map(|time| time - 6 * 3_600_000);
        behind.write(folder).unwrap();

        let clock = Arc::new(TrackedClock::open(folder));
        let _recorder = ClockRecorder::start(clock.clone(), folder).unwrap();
        let correction = clock.jumps().correct(hour(0)).since(hour(0));
        assert!(correction.abs_diff(6 * HOUR) <= TOLERANCE, "{correction:?}");
        assert_eq!(ClockFile::read(folder).unwrap().jumps(), clock.jumps());
    }
}
