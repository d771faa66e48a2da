//! Keeps the [`ClockHistory`] of this machine in the file `clock` of the data folder.
//!
//! Stored messages have wall-clock times. Without this file, those that were stored before a
//! correction of the clock would keep their wrong times after a restart, and expire.
//!
//! The file has the boot time and the kernel's boot id, so a start also finds a jump that happened
//! while the bridge was down, or just before it was killed.

use std::future::ready;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use std::{fs, io};

use bridge_core::{
    BoxFuture, Clock, ClockHistory, Document, StateStore, StoreError, Stored, SystemClock,
    Timestamp,
};
use futures_util::FutureExt as _;
use tracing::warn;

use super::documents::DocumentFaults;

const FILE: &str = "clock";
/// Its content is the JSON of a [`ClockHistory`].
static DOCUMENT: Document<Vec<u8>> = Document::text(
    FILE,
    1,
    |text| {
        ClockHistory::resume(text.as_bytes(), None)
            .ok()
            .map(|_| text.into())
    },
    |json| String::from_utf8(json.clone()).ok(),
);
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

/// The files at the top of a data folder. Each call blocks, and its future is ready. Only the process that has
/// locked the folder writes, so nobody else can have changed a file.
#[derive(Debug)]
struct DataFiles(PathBuf);

impl TrackedClock {
    /// Reads the file in the data folder. Without a usable file, no earlier jumps are known.
    /// A bridge reports such a file when it begins to record.
    pub fn open(folder: &Path) -> Self {
        let boot_id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok();
        let boot_id = boot_id.as_deref().map(str::trim);
        let saved = blocking(DOCUMENT.read(&DataFiles(folder.to_owned())));
        let history = match saved {
            Ok(Stored::Found(json)) => ClockHistory::resume(&json, boot_id).ok(),
            Ok(Stored::Missing | Stored::Unreadable) => None,
            Err(error) => {
                warn!(event = "clock_file_failed", %error, "cannot read the file `clock` in data_dir; earlier jumps of the clock are unknown");
                None
            }
        };
        let history = history.unwrap_or_else(|| ClockHistory::new(boot_id));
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
    pub(crate) fn start(
        tracked: Arc<TrackedClock>,
        folder: &Path,
        faults: &DocumentFaults,
    ) -> io::Result<Self> {
        let files = faults.watch(Arc::new(DataFiles(folder.to_owned())));
        let (mut saved, mut failing) = (None, false);
        let mut save = move |history: &ClockHistory| {
            let Some((json, version)) = history.serialize_if_changed(saved) else {
                return;
            };
            match blocking(DOCUMENT.update(&*files, |_| (Some(json.clone()), ()))) {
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

impl DataFiles {
    fn error(&self, action: &'static str, name: &str, error: &io::Error) -> StoreError {
        StoreError::Io {
            action,
            place: self.0.join(name).display().to_string(),
            error: error.to_string(),
        }
    }
}

impl StateStore for DataFiles {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        use io::ErrorKind::{NotADirectory, NotFound};
        Box::pin(ready(match fs::read(self.0.join(name)) {
            Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
            // If the folder is no folder, the start fails and says so.
            Err(error) if matches!(error.kind(), NotFound | NotADirectory) => Ok(None),
            Err(error) => Err(self.error("read", name, &error)),
        }))
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        _: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        let path = self.0.join(name);
        let written = match new {
            Some(new) => bridge_files::replace(&path, new.as_bytes()),
            None => fs::remove_file(path),
        };
        let written = written.map_err(|error| self.error("write", name, &error));
        Box::pin(ready(written.map(|()| true)))
    }
}

/// The result of a call that uses only [`DataFiles`].
fn blocking<T>(call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    call.now_or_never().unwrap_or(Err(StoreError::Closed))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn a_start_replaces_a_damaged_file_and_stores_the_jump_that_it_finds() {
        let folder = tempfile::tempdir().unwrap();
        let (folder, path) = (folder.path(), folder.path().join(FILE));
        let faults = DocumentFaults::default();
        let run =
            || ClockRecorder::start(Arc::new(TrackedClock::open(folder)), folder, &faults).unwrap();
        fs::write(&path, "{").unwrap();
        drop(run());
        assert!(faults.symptom().is_some());
        let mut behind: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        behind["boot_time"] = (behind["boot_time"].as_i64().unwrap() - 6 * 3_600_000).into();
        fs::write(&path, behind.to_string()).unwrap();

        let _recorder = run();
        let jumps = TrackedClock::open(folder).history.jumps();
        let correction = jumps.correct(Timestamp::default()).as_millis();
        assert!(correction.abs_diff(6 * 3_600_000) <= 1_000, "{correction}");
    }
}
